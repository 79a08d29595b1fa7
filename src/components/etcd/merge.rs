//! Changes records without losing unknown fields.
//!
//! Decoding a message drops the fields that the operator does not know, but newer components may have added some. So
//! changes are made to the encoded fields.

use std::collections::BTreeMap;

use prost::encoding::{
    DecodeContext, WireType, decode_key, decode_varint, encode_key, encode_varint, skip_field,
};

/// The fields of a message that the operator owns, by number.
pub type WireFields = &'static [(u32, Owned)];

/// The part of a field that the operator owns.
#[derive(Clone, Copy, Debug)]
pub enum Owned {
    /// The whole field, with every occurrence.
    Value,
    /// The listed fields of the nested message.
    Message(WireFields),
}

/// The existing bytes are not a valid message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it is not a protobuf message")]
pub struct MalformedMessage;

/// Replaces the owned fields of an existing record by the desired ones, and keeps all others. Returns None if nothing
/// changes.
pub fn merge(
    existing: &[u8],
    desired: &[u8],
    owned: WireFields,
) -> Result<Option<Vec<u8>>, MalformedMessage> {
    let (mut merged, desired) = (by_number(existing)?, by_number(desired)?);
    let mut changed = false;
    for (number, part) in owned {
        let next = match (part, merged.get(number), desired.get(number)) {
            (_, found, wanted) if found == wanted => continue,
            (Owned::Message(fields), Some(found), Some(wanted)) => {
                match merge(&body(found)?, &body(wanted)?, fields)? {
                    Some(body) => Some(message(*number, &body)),
                    None => continue,
                }
            }
            (_, _, wanted) => wanted.cloned(),
        };
        match next {
            Some(field) => merged.insert(*number, field),
            None => merged.remove(number),
        };
        changed = true;
    }
    Ok(changed.then(|| merged.into_values().flatten().collect()))
}

/// The encoded fields by number. Occurrences of the same field stay in their order.
fn by_number(mut bytes: &[u8]) -> Result<BTreeMap<u32, Vec<u8>>, MalformedMessage> {
    let mut fields: BTreeMap<u32, Vec<u8>> = BTreeMap::new();
    while !bytes.is_empty() {
        let start = bytes;
        let (number, wire_type) = decode_key(&mut bytes).map_err(|_| MalformedMessage)?;
        skip_field(wire_type, number, &mut bytes, DecodeContext::default()).map_err(|_| MalformedMessage)?;
        let length = start.len() - bytes.len();
        fields.entry(number).or_default().extend_from_slice(&start[..length]);
    }
    Ok(fields)
}

/// The message in a field. If the field is repeated, its occurrences are parts of one message.
fn body(mut field: &[u8]) -> Result<Vec<u8>, MalformedMessage> {
    let mut body = Vec::new();
    while !field.is_empty() {
        let (_, wire_type) = decode_key(&mut field).map_err(|_| MalformedMessage)?;
        if wire_type != WireType::LengthDelimited {
            return Err(MalformedMessage);
        }
        let length = decode_varint(&mut field).map_err(|_| MalformedMessage)?;
        let length = usize::try_from(length).map_err(|_| MalformedMessage)?;
        let (part, rest) = field.split_at_checked(length).ok_or(MalformedMessage)?;
        body.extend_from_slice(part);
        field = rest;
    }
    Ok(body)
}

fn message(number: u32, body: &[u8]) -> Vec<u8> {
    let mut field = Vec::with_capacity(body.len() + 8);
    encode_key(number, WireType::LengthDelimited, &mut field);
    encode_varint(body.len() as u64, &mut field);
    field.extend_from_slice(body);
    field
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Field 1 is owned, and field 1 of the message in field 2. Others own the rest.
    const OWNED: WireFields = &[(1, Owned::Value), (2, Owned::Message(&[(1, Owned::Value)]))];

    fn number(field: u32, value: u64) -> Vec<u8> {
        let mut bytes = Vec::new();
        encode_key(field, WireType::Varint, &mut bytes);
        encode_varint(value, &mut bytes);
        bytes
    }

    #[test]
    fn owned_fields_get_the_desired_values() {
        for (case, existing, desired, expected) in [
            ("the same", number(1, 7), number(1, 7), None),
            ("changed", number(1, 7), number(1, 8), Some(number(1, 8))),
            ("added", vec![], number(1, 8), Some(number(1, 8))),
            ("removed", number(1, 7), vec![], Some(vec![])),
            ("twice", [number(1, 7), number(1, 8)].concat(), number(1, 8), Some(number(1, 8))),
            ("of others", number(3, 7), vec![], None),
            (
                "beside others",
                [number(3, 1), number(1, 7)].concat(),
                number(1, 8),
                Some([number(1, 8), number(3, 1)].concat()),
            ),
            ("in another order", [number(3, 1), number(1, 7)].concat(), number(1, 7), None),
            (
                "within",
                message(2, &[number(1, 7), number(9, 1)].concat()),
                message(2, &number(1, 8)),
                Some(message(2, &[number(1, 8), number(9, 1)].concat())),
            ),
            (
                "beside others within",
                message(2, &[number(9, 1), number(1, 7)].concat()),
                message(2, &number(1, 7)),
                None,
            ),
            (
                "in parts",
                [message(2, &number(9, 1)), message(2, &number(1, 7))].concat(),
                message(2, &number(1, 8)),
                Some(message(2, &[number(1, 8), number(9, 1)].concat())),
            ),
            ("removed as a whole", message(2, &number(9, 1)), vec![], Some(vec![])),
        ] {
            assert_eq!(merge(&existing, &desired, OWNED), Ok(expected), "{case}");
        }
    }

    #[test]
    fn malformed_messages_are_not_overwritten() {
        for bytes in [&b"\xff"[..], b"\x0a\x05ab", b"\x08", b"\x0f"] {
            assert_eq!(merge(bytes, &number(1, 1), OWNED), Err(MalformedMessage), "{bytes:?}");
        }
        assert_eq!(merge(&number(2, 7), &message(2, &number(1, 1)), OWNED), Err(MalformedMessage));
    }

    fn any_fields() -> impl Strategy<Value = Vec<u8>> {
        let inner = proptest::collection::vec((1..4_u32, any::<u64>()), 0..4);
        let field = prop_oneof![
            (1..6_u32, any::<u64>())
                .prop_filter("a message", |(field, _)| *field != 2)
                .prop_map(|(f, v)| number(f, v)),
            inner.prop_map(|fields| message(
                2,
                &fields.iter().flat_map(|(f, v)| number(*f, *v)).collect::<Vec<_>>()
            )),
            (3..6_u32, proptest::collection::vec(any::<u8>(), 0..6)).prop_map(|(f, body)| message(f, &body)),
        ];
        proptest::collection::vec(field, 0..8).prop_map(|fields| fields.concat())
    }

    proptest! {
        #[test]
        fn fields_of_others_are_kept(existing in any_fields(), desired in any_fields()) {
            let Some(merged) = merge(&existing, &desired, OWNED)? else { return Ok(()) };
            prop_assert_eq!(merge(&merged, &desired, OWNED)?, None, "a second time nothing is left to do");
            let (before, after, wanted) = (by_number(&existing)?, by_number(&merged)?, by_number(&desired)?);
            for field in 3..6 {
                prop_assert_eq!(before.get(&field), after.get(&field));
            }
            prop_assert_eq!(after.get(&1), wanted.get(&1));
            if let (Some(before), Some(after)) = (before.get(&2), after.get(&2)) {
                let theirs = |field: &[u8]| Ok::<_, MalformedMessage>(by_number(&body(field)?)?.split_off(&2));
                prop_assert_eq!(theirs(before)?, theirs(after)?);
            }
        }

        #[test]
        fn malformed_records_cause_no_panic(existing in proptest::collection::vec(any::<u8>(), 0..40)) {
            let _ = merge(&existing, &number(1, 1), OWNED);
        }
    }
}
