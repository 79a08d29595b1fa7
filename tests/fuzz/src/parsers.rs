//! Properties of the parsers of texts and records.

use std::str::from_utf8;

use multigres_crds::{address, quantity};
use multigres_operator::components::desired::{CELL, DATABASE};
use multigres_operator::components::merge::merge;
use multigres_operator::components::proto::multigres::{Cell, Database, MultiPooler};
use multigres_webhooks::document::path::{FieldPath, PathSet};
use prost::Message;
use serde_json::Value;

/// The sign, leading zeros, and trailing zeros after the point have only their usual effect on a quantity.
pub fn quantity(data: &[u8]) {
    let Ok(text) = from_utf8(data) else { return };
    let value = quantity::parse(text).map(|nanos| nanos.0);
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    if unsigned.starts_with(['+', '-']) {
        return assert_eq!(value, None);
    }
    let positive = quantity::parse(unsigned).map(|nanos| nanos.0);
    assert!(positive.is_none_or(|nanos| nanos >= 0));
    assert_eq!(value, positive.map(|nanos| if text.starts_with('-') { -nanos } else { nanos }));
    let spelled = |text: String| quantity::parse(&text).map(|nanos| nanos.0);
    if unsigned.starts_with(|c: char| c.is_ascii_digit()) {
        assert_eq!(spelled(format!("0{unsigned}")), positive);
    }
    if let (Some((whole, rest)), Some(_)) = (unsigned.split_once('.'), positive) {
        let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
        let (fraction, suffix) = rest.split_at(digits);
        assert_eq!(spelled(format!("{whole}.{fraction}0{suffix}")), positive);
    }
}

/// Parsing a displayed field path returns the same path, which can be followed in any document.
pub fn path(data: &[u8]) {
    let Ok(text) = from_utf8(data) else { return };
    let path = FieldPath::parse(text);
    let displayed = path.to_string();
    assert_eq!(FieldPath::parse(&displayed).to_string(), displayed);
    assert!(path.parent().names().len() <= path.names().len());
    let mut set = PathSet::default();
    set.insert(&path);
    assert!(set.covers(&path) && set.touches(&path) && set.touches(&path.parent()));
    // The document is a text without fields, so only the empty path leads to a value.
    let document = Value::String(displayed.clone());
    assert_eq!(path.find(&document).is_some(), path.names().is_empty());
}

/// Parsing a displayed etcd address returns the same address.
pub fn address(data: &[u8]) {
    let Ok(text) = from_utf8(data) else { return };
    match address::parse(text) {
        Ok(endpoints) => {
            let displayed: Vec<String> = endpoints.iter().map(ToString::to_string).collect();
            assert_eq!(address::parse(&displayed.join(",")).as_ref(), Ok(&endpoints));
            assert!(address::endpoints(text, "ns").len() <= endpoints.len());
        }
        Err(error) => assert!(!error.to_string().is_empty()),
    }
}

/// Updates of topology records. The first byte of the input determines the end of the existing record and the start
/// of the desired one.
pub fn record(data: &[u8]) {
    let Some((at, rest)) = data.split_first() else { return };
    let (existing, desired) = rest.split_at(usize::from(*at).min(rest.len()));
    for owned in [CELL, DATABASE] {
        if let Ok(Some(merged)) = merge(existing, desired, owned) {
            assert_eq!(merge(&merged, desired, owned), Ok(None), "a second time something is left to do");
            assert_eq!(merge(&merged, &merged, owned), Ok(None));
        }
    }
    is_read_as_written::<Cell>(existing);
    is_read_as_written::<Database>(existing);
    if let Some(pooler) = is_read_as_written::<MultiPooler>(existing) {
        assert!(pooler.hostname.starts_with(pooler.pod()));
    }
}

fn is_read_as_written<M: Message + Default + PartialEq + std::fmt::Debug>(bytes: &[u8]) -> Option<M> {
    let message = M::decode(bytes).ok()?;
    let again = M::decode(message.encode_to_vec().as_slice());
    assert!(again.as_ref() == Ok(&message), "{message:?} is written as {again:?}");
    Some(message)
}
