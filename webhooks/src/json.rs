//! JSON that is tokenized once, and can then be read several times and in parts.
//!
//! simd-json splits the text into tokens with SIMD instructions. Each value is a sequence of tokens, so it can be
//! skipped at no cost. The reader of simd-json can only read a whole text. The one in this module reads any value.

use std::slice::Iter;

use serde::de::value::Error;
use serde::de::{
    Deserialize, DeserializeSeed, Deserializer, Error as _, IntoDeserializer, MapAccess, SeqAccess, Visitor,
};
use serde::forward_to_deserialize_any;
use serde_json::Value;
use simd_json::{Buffers, Tape};
pub(crate) use simd_json::{Node as Token, StaticNode as Scalar};

/// Maximum nesting depth. Reading is recursive, so this limits the size of the stack.
const MAX_DEPTH: u8 = 128;

/// A tokenized text.
#[derive(Debug)]
pub struct Parsed<'a>(Tape<'a>);

impl<'a> Parsed<'a> {
    /// Tokenizes a text. Escapes are resolved in place.
    ///
    /// # Errors
    /// If the text is not JSON, or contains a number or character that cannot be represented.
    pub fn parse(text: &'a mut [u8]) -> Result<Self, simd_json::Error> {
        // Tokenizing is not recursive, so a value that is only skipped may have any depth.
        let mut buffers = Buffers::with_max_depth(text.len(), usize::MAX);
        simd_json::to_tape_with_buffers(text, &mut buffers).map(Self)
    }

    /// The root value.
    pub fn json(&self) -> Json<'_> {
        Json(&self.0.0)
    }
}

/// A value within a tokenized text.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Json<'a>(&'a [Token<'a>]);

impl<'a> Json<'a> {
    /// Null, for use instead of a missing value.
    pub const NULL: Json<'static> = Json(&[Token::Static(Scalar::Null)]);

    /// True for null.
    pub fn is_null(self) -> bool {
        self == Self::NULL
    }

    /// True for a map.
    pub fn is_map(self) -> bool {
        matches!(self.0, [Token::Object { .. }, ..])
    }

    /// The value, if it is a string.
    pub fn text(self) -> Option<&'a str> {
        match *self.0 {
            [Token::String(text)] => Some(text),
            _ => None,
        }
    }

    /// The value, if it is a boolean.
    pub fn flag(self) -> Option<bool> {
        match *self.0 {
            [Token::Static(Scalar::Bool(flag))] => Some(flag),
            _ => None,
        }
    }

    /// The value at a path of field names.
    pub fn at(self, path: &[&str]) -> Option<Self> {
        path.iter().try_fold(self, |json, name| json.field(name))
    }

    /// A field of a map. If the field occurs several times, the last one, as with other parsers.
    pub fn field(self, name: &str) -> Option<Self> {
        let [Token::Object { len, .. }, rest @ ..] = self.0 else { return None };
        let (mut rest, mut found) = (rest, None);
        for _ in 0..*len {
            let (key, after) = rest.split_first()?;
            let (value, after) = after.split_at_checked(size(after)?)?;
            if matches!(key, Token::String(key) if *key == name) {
                found = Some(Self(value));
            }
            rest = after;
        }
        found
    }

    /// The items of a list. None for other values.
    pub(crate) fn items(self) -> impl Iterator<Item = Self> {
        let mut rest = if let [Token::Array { .. }, rest @ ..] = self.0 { rest } else { &[] };
        std::iter::from_fn(move || {
            let (item, after) = rest.split_at_checked(size(rest)?)?;
            rest = after;
            Some(Self(item))
        })
    }

    /// Deserializes the value.
    ///
    /// # Errors
    /// If the value does not match the type.
    pub fn read<T: Deserialize<'a>>(self) -> Result<T, Error> {
        T::deserialize(&mut self.reader())
    }

    /// Converts the value to a `Value`.
    ///
    /// # Errors
    /// If it is nested too deeply.
    pub fn value(self) -> Result<Value, Error> {
        self.read()
    }

    /// A deserializer for the value.
    pub fn reader(self) -> Reader<'a> {
        Reader { tokens: self.0.iter(), depth: MAX_DEPTH }
    }

    /// The tokens of this value, beginning with the list or map itself.
    pub(crate) fn tokens(self) -> Iter<'a, Token<'a>> {
        self.0.iter()
    }
}

/// Calls `read` with a value, as if it had been parsed from text.
pub fn of<R>(value: &Value, read: impl FnOnce(Json<'_>) -> R) -> R {
    let mut text = value.to_string().into_bytes();
    // This cannot fail, because tokens can represent every `Value`.
    let parsed = Parsed::parse(&mut text);
    read(parsed.as_ref().map_or(Json::NULL, Parsed::json))
}

/// Number of tokens of the first value.
pub(crate) fn size(tokens: &[Token<'_>]) -> Option<usize> {
    match tokens.first()? {
        Token::Array { count, .. } | Token::Object { count, .. } => Some(count + 1),
        Token::String(_) | Token::Static(_) => Some(1),
    }
}

/// The remaining tokens.
#[derive(Debug)]
pub struct Reader<'a> {
    tokens: Iter<'a, Token<'a>>,
    depth: u8,
}

impl<'a> Reader<'a> {
    fn next(&mut self) -> Result<&'a Token<'a>, Error> {
        self.tokens.next().ok_or_else(|| Error::custom("unexpected end"))
    }

    fn skip(&mut self) -> Result<(), Error> {
        let end = size(self.tokens.as_slice()).and_then(|size| self.tokens.nth(size - 1));
        end.map(|_| ()).ok_or_else(|| Error::custom("unexpected end"))
    }

    /// Reads the content of a list or map.
    fn within<T>(
        &mut self,
        left: usize,
        read: impl FnOnce(Within<'_, 'a>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let depth = self.depth;
        self.depth = depth.checked_sub(1).ok_or_else(|| Error::custom("nested too deep"))?;
        let value = read(Within { reader: self, left })?;
        self.depth = depth;
        Ok(value)
    }
}

impl<'de> Deserializer<'de> for &mut Reader<'de> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match *self.next()? {
            Token::String(text) => visitor.visit_borrowed_str(text),
            Token::Array { len, .. } => self.within(len, |list| visitor.visit_seq(list)),
            Token::Object { len, .. } => self.within(len, |map| visitor.visit_map(map)),
            Token::Static(Scalar::Null) => visitor.visit_unit(),
            Token::Static(Scalar::Bool(flag)) => visitor.visit_bool(flag),
            Token::Static(Scalar::I64(number)) => visitor.visit_i64(number),
            Token::Static(Scalar::U64(number)) => visitor.visit_u64(number),
            Token::Static(Scalar::F64(number)) => visitor.visit_f64(number),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if let Some(Token::Static(Scalar::Null)) = self.tokens.as_slice().first() {
            self.next()?;
            return visitor.visit_none();
        }
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    /// In Kubernetes, all enums are strings.
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_enum(<&str>::deserialize(self)?.into_deserializer())
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.skip()?;
        visitor.visit_unit()
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit unit_struct seq
        tuple tuple_struct map struct identifier
    }
}

/// The remaining content of a list or map.
struct Within<'r, 'a> {
    reader: &'r mut Reader<'a>,
    left: usize,
}

impl<'de> Within<'_, 'de> {
    fn next<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        seed.deserialize(&mut *self.reader).map(Some)
    }
}

impl<'de> SeqAccess<'de> for Within<'_, 'de> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        self.next(seed)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.left)
    }
}

impl<'de> MapAccess<'de> for Within<'_, 'de> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        self.next(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(&mut *self.reader)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.left)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde::de::IgnoredAny;
    use serde_json::json;

    use super::*;
    use crate::testing::parsed;

    fn any_value() -> impl Strategy<Value = Value> {
        let scalar = prop_oneof![
            Just(Value::Null),
            any::<bool>().prop_map(Value::from),
            any::<i64>().prop_map(Value::from),
            any::<u64>().prop_map(Value::from),
            (-1e15_f64..1e15).prop_map(Value::from),
            any::<String>().prop_map(Value::from),
        ];
        scalar.prop_recursive(4, 64, 6, |inner| {
            prop_oneof![
                proptest::collection::vec(inner.clone(), 0..6).prop_map(Value::from),
                proptest::collection::btree_map(any::<String>(), inner, 0..6)
                    .prop_map(|fields| Value::Object(fields.into_iter().collect())),
            ]
        })
    }

    proptest! {
        #[test]
        fn a_parsed_value_equals_the_written_one(value in any_value()) {
            prop_assert_eq!(of(&value, |json| json.value().unwrap()), value);
        }

        #[test]
        fn a_field_is_found_among_others(value in any_value(), other in any_value()) {
            let map = json!({"a": other, "b": value, "c": other});
            of(&map, |json| {
                assert_eq!(json.field("b").unwrap().value().unwrap(), value);
                assert!(json.field("d").is_none());
                let within = json.field("a").unwrap().field("b").map(|json| json.value().unwrap());
                assert_eq!(within.as_ref(), other.get("b"));
            });
        }

        #[test]
        fn parsing_any_text_causes_no_panic(text in ".{0,64}") {
            if let Ok(parsed) = Parsed::parse(&mut text.into_bytes()) {
                let _ = parsed.json().value();
            }
        }
    }

    #[test]
    fn the_last_of_duplicate_fields_wins() {
        assert_eq!(parsed(r#"{"a":1,"a":[2]}"#).field("a").unwrap().value().unwrap(), json!([2]));
    }

    /// Only reading needs stack for each level, not skipping.
    #[test]
    fn deeply_nested_values_are_rejected() {
        for (depth, is_read) in [(100, true), (100_000, false)] {
            for (open, close) in [("[", "]"), (r#"{"a":"#, "}")] {
                let json = parsed([&open.repeat(depth), "1", &close.repeat(depth)].concat());
                assert_eq!(json.value().is_ok(), is_read, "{depth}");
                assert!(json.read::<IgnoredAny>().is_ok());
            }
        }
    }
}
