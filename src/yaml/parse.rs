//! Parses YAML and JSON with the position of each value.
//!
//! The parser resolves anchors and aliases. The position of a value is where it is *defined*, because this is where
//! its author must change it. Merge keys, duplicate keys and scalars are read like kubectl does
//! ([`merge`](super::merge)).

use multigres_webhooks::document::schema::odd_space;
use serde_json::{Map, Value};
use serde_saphyr::budget::BudgetBreach;
use serde_saphyr::{
    DuplicateKeyPolicy, Error, MergeKeyPolicy, MessageFormatter, Options, UserMessageFormatter,
};

use super::merge;
use super::source::{Node, Span, Unreadable};

const MAX_DEPTH: usize = 64;
/// Maximum number of keys and values that the anchors of a text have together, with their own aliases expanded.
const MAX_ANCHORED: usize = 100_000;

/// Reads all documents of a text, except empty ones.
///
/// # Errors
/// If the text is not YAML.
pub fn read(text: &str) -> Result<Vec<Node>, Unreadable> {
    merge::refuse_divisions(text)?;
    documents(text).or_else(|error| objects(text).ok_or(error)?)
}

fn documents(text: &str) -> Result<Vec<Node>, Unreadable> {
    merge::refuse_breaks(text)?;
    let nodes: Vec<Node> = serde_saphyr::from_multiple_with_options(text, options()).map_err(|error| {
        let error = error.without_snippet();
        let span = error.location().map(|location| Span::of_error(location, text));
        let message = match cause(error) {
            Error::Budget { breach: BudgetBreach::Depth { .. }, .. } => {
                format!("is nested more than {MAX_DEPTH} levels deep; check the indentation and the brackets")
            }
            Error::Budget { .. } => {
                "is too large with its aliases expanded; use fewer aliases within anchors".to_owned()
            }
            _ => UserMessageFormatter.format_message(error).into_owned(),
        };
        after_odd_space(text, span.as_ref()).unwrap_or(Unreadable { message, span })
    })?;
    nodes.into_iter().map(|node| merge::as_kubectl(node, text)).collect()
}

/// The cause of an error, if a space that YAML takes for a letter stands outside of the values in its line or an earlier one.
fn after_odd_space(text: &str, error: Option<&Span>) -> Option<Unreadable> {
    let mut end = 0;
    let mut lines = text.split_inclusive('\n').take(error?.line.try_into().ok()?).map(|line| {
        end += line.len();
        (end - line.len(), line)
    });
    lines.find_map(|(start, line)| {
        let (at, message) = odd_space(line)?;
        let before = line[..at].trim_start_matches([' ', '-']).trim_end();
        (before.is_empty() || (before.ends_with(':') && !before.contains([' ', '#']))).then(|| Unreadable {
            message: format!("the line {message}"),
            span: Some(Span::at(start + at, text)),
        })
    })
}

/// An error without the aliases in which it occurred.
fn cause(error: &Error) -> &Error {
    if let Error::AliasError { error, .. } = error { cause(error) } else { error }
}

/// The objects of a text with several JSON objects in a row, as printed by `jq`. kubectl accepts this too.
fn objects(text: &str) -> Option<Result<Vec<Node>, Unreadable>> {
    let mut nodes = Vec::new();
    let mut objects = serde_json::Deserializer::from_str(text).into_iter::<Map<String, Value>>();
    let mut start = 0;
    while let Some(object) = objects.next() {
        object.ok()?;
        let end = objects.byte_offset();
        let base = Span::at(start, text);
        match documents(&text[start..end]) {
            Ok(read) => nodes.extend(read.into_iter().map(|node| node.moved(&base))),
            Err(error) => {
                return Some(Err(Unreadable { span: error.span.map(|span| span.moved(&base)), ..error }));
            }
        }
        start = end;
    }
    Some(Ok(nodes))
}

/// Options for YAML 1.1, like kubectl.
///
/// The size of a text is not limited, because it is already in memory. Only the expansion of aliases is limited, by
/// how much they repeat.
fn options() -> Options {
    serde_saphyr::options! {
        legacy_octal_numbers: true,
        merge_keys: MergeKeyPolicy::AsOrdinary,
        duplicate_keys: DuplicateKeyPolicy::PassThrough,
        budget: serde_saphyr::budget! {
            max_depth: MAX_DEPTH,
            max_recorded_anchor_events: MAX_ANCHORED,
            max_events: usize::MAX,
            max_nodes: usize::MAX,
            max_documents: usize::MAX,
            max_anchors: usize::MAX,
            max_aliases: usize::MAX,
            max_merge_keys: usize::MAX,
            enforce_alias_anchor_ratio: false,
        },
    }
}

#[cfg(test)]
mod tests;
