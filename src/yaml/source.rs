//! Values with their positions in a text.

use std::fmt;
use std::ops::Range;

use multigres_webhooks::document::path::FieldPath;
use serde::Serialize;
use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_saphyr::{Location, Spanned};

/// A part of a text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Span {
    /// Line number, from 1.
    pub line: u64,
    /// Position of its first character in the line, from 1.
    pub column: u64,
    /// Byte range. For a list or map in block style, empty or the range of the first key.
    #[serde(skip)]
    pub bytes: Range<usize>,
}

/// A value and its position.
#[derive(Clone, Debug)]
pub struct Node {
    pub(super) span: Span,
    pub(super) content: Content,
}

#[derive(Clone, Debug)]
pub(super) enum Content {
    Scalar(Value),
    List(Vec<Node>),
    Map(Vec<(Key, Node)>),
}

#[derive(Clone, Debug)]
pub(super) struct Key {
    pub(super) name: String,
    pub(super) span: Span,
}

/// The node to which a path leads, or the last node on it that exists.
#[derive(Clone, Copy, Debug)]
pub struct FoundNode<'n> {
    /// The last node that exists.
    node: &'n Node,
    /// The key of this node, if its parent is a map.
    pub(super) key: Option<&'n Span>,
    /// True if the whole path exists.
    complete: bool,
}

/// Reason why a text cannot be read, and the position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreadable {
    /// The problem.
    pub message: String,
    /// The position, if known.
    pub span: Option<Span>,
}

impl Span {
    /// The position of a byte.
    pub fn at(offset: usize, text: &str) -> Self {
        let before = text.get(..offset).unwrap_or(text);
        let last = before.rsplit('\n').next().unwrap_or_default();
        Self {
            line: number(before.matches('\n').count()) + 1,
            column: number(last.chars().count()) + 1,
            bytes: before.len()..before.len(),
        }
    }

    /// The part of the span on its first line.
    #[must_use]
    pub fn first_line(&self, text: &str) -> Self {
        let piece = text.get(self.bytes.clone()).unwrap_or_default();
        let length = piece.lines().next().unwrap_or_default().len();
        Self { bytes: self.bytes.start..self.bytes.start + length, ..self.clone() }
    }

    /// Position of the character after the span, in its line.
    pub fn end_column(&self, text: &str) -> u64 {
        self.column + number(text.get(self.bytes.clone()).unwrap_or_default().chars().count())
    }

    /// Converts the span from a part of a text that starts at `base` to the whole text.
    pub(super) fn moved(self, base: &Self) -> Self {
        let (start, first) = (base.bytes.start, self.line == 1);
        Self {
            line: self.line + base.line - 1,
            column: if first { self.column + base.column - 1 } else { self.column },
            bytes: self.bytes.start + start..self.bytes.end + start,
        }
    }

    /// The span of an error. Some errors of the parser have no byte offset.
    pub(super) fn of_error(location: Location, text: &str) -> Self {
        let offset = |characters: u64| {
            let index = usize::try_from(characters).unwrap_or(usize::MAX);
            text.char_indices().nth(index).map_or(text.len(), |(offset, _)| offset)
        };
        let span = location.span();
        let bytes = offset(span.offset())..offset(span.offset().saturating_add(span.len()));
        Self { bytes, ..Self::from(location) }
    }
}

fn number(count: usize) -> u64 {
    u64::try_from(count).unwrap_or(u64::MAX)
}

impl From<Location> for Span {
    fn from(location: Location) -> Self {
        let byte = |number: Option<u64>| number.and_then(|byte| usize::try_from(byte).ok()).unwrap_or(0);
        let (start, length) = (byte(location.span().byte_offset()), byte(location.span().byte_len()));
        Self { line: location.line(), column: location.column(), bytes: start..start + length }
    }
}

impl Node {
    /// A map in block style has the position of its first key.
    pub(super) fn new(span: Span, content: Content) -> Self {
        let first = match &content {
            Content::Map(entries) => entries.first().map(|(key, _)| &key.span),
            Content::Scalar(_) | Content::List(_) => None,
        };
        let first = first.filter(|first| first.bytes.start == span.bytes.start);
        Self { span: first.cloned().unwrap_or(span), content }
    }

    pub(super) fn moved(self, base: &Span) -> Self {
        let content = match self.content {
            Content::Scalar(value) => Content::Scalar(value),
            Content::List(items) => Content::List(items.into_iter().map(|item| item.moved(base)).collect()),
            Content::Map(entries) => {
                let key = |key: Key| Key { span: key.span.moved(base), ..key };
                Content::Map(entries.into_iter().map(|(name, node)| (key(name), node.moved(base))).collect())
            }
        };
        Self { span: self.span.moved(base), content }
    }

    /// Position of the node.
    pub fn span(&self) -> &Span {
        &self.span
    }

    /// The value without positions.
    pub fn value(&self) -> Value {
        match &self.content {
            Content::Scalar(value) => value.clone(),
            Content::List(items) => items.iter().map(Self::value).collect(),
            Content::Map(entries) => {
                Value::Object(entries.iter().map(|(key, node)| (key.name.clone(), node.value())).collect())
            }
        }
    }

    /// The items of a list.
    pub fn items(&self) -> Option<&[Self]> {
        match &self.content {
            Content::List(items) => Some(items),
            Content::Scalar(_) | Content::Map(_) => None,
        }
    }

    /// Follows a path as far as it exists.
    pub fn follow(&self, path: &FieldPath) -> FoundNode<'_> {
        let mut found = FoundNode { node: self, key: None, complete: true };
        for name in path.names() {
            let Some((key, node)) = found.node.step(&name) else {
                return FoundNode { complete: false, ..found };
            };
            found = FoundNode { node, key, complete: true };
        }
        found
    }

    fn step(&self, name: &str) -> Option<(Option<&Span>, &Self)> {
        match &self.content {
            Content::Scalar(_) => None,
            Content::List(items) => Some((None, items.get(name.parse::<usize>().ok()?)?)),
            Content::Map(entries) => {
                let (key, node) = entries.iter().find(|(key, _)| key.name == name)?;
                Some((Some(&key.span), node))
            }
        }
    }
}

impl<'n> FoundNode<'n> {
    /// The node, if the whole path exists.
    pub fn node(&self) -> Option<&'n Node> {
        self.complete.then_some(self.node)
    }

    /// The position for a message: the value if it is on one line, otherwise its key. For a missing field, the key of
    /// its parent.
    pub fn span(&self) -> &'n Span {
        let node = self.node;
        let is_written = matches!(node.content, Content::Scalar(_)) && !node.span.bytes.is_empty();
        if self.complete && is_written { &node.span } else { self.name() }
    }

    /// The position for a message about the field's name.
    pub fn name(&self) -> &'n Span {
        self.key.unwrap_or(&self.node.span)
    }
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Spanned { value, defined, .. } = Spanned::deserialize(deserializer)?;
        Ok(Self::new(defined.into(), value))
    }
}

impl<'de> Deserialize<'de> for Key {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Spanned { value: name, defined, .. } = Spanned::deserialize(deserializer)?;
        Ok(Self { name, span: defined.into() })
    }
}

impl<'de> Deserialize<'de> for Content {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ContentVisitor)
    }
}

struct ContentVisitor;

impl<'de> Visitor<'de> for ContentVisitor {
    type Value = Content;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value that JSON has as well")
    }

    fn visit_unit<E>(self) -> Result<Content, E> {
        Ok(Content::Scalar(Value::Null))
    }

    fn visit_bool<E>(self, value: bool) -> Result<Content, E> {
        Ok(Content::Scalar(value.into()))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Content, E> {
        Ok(Content::Scalar(value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Content, E> {
        Ok(Content::Scalar(value.into()))
    }

    #[expect(clippy::cast_precision_loss, reason = "kubectl rounds such a number too")]
    fn visit_i128<E>(self, value: i128) -> Result<Content, E> {
        Ok(Content::Scalar((value as f64).into()))
    }

    #[expect(clippy::cast_precision_loss, reason = "kubectl rounds such a number too")]
    fn visit_u128<E>(self, value: u128) -> Result<Content, E> {
        Ok(Content::Scalar((value as f64).into()))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Content, E> {
        Ok(Content::Scalar(value.into()))
    }

    fn visit_str<E>(self, value: &str) -> Result<Content, E> {
        Ok(Content::Scalar(value.into()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Content, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = access.next_element()? {
            items.push(item);
        }
        Ok(Content::List(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Content, A::Error> {
        let mut entries = Vec::new();
        while let Some(entry) = access.next_entry()? {
            entries.push(entry);
        }
        Ok(Content::Map(entries))
    }
}
