//! Compact texts, lists and maps for the API. They exist only for speed.
//!
//! A large cluster has thousands of names, amounts and access modes. Here they are stored inline or in short lists:
//! the amounts of a container take one allocation instead of five, and each pool takes five fewer.
//! `CommonPrefix` saves an allocation for each name.
//!
//! To remove a type, let it contain a `String`, a `BTreeMap` or a `Vec`, and drop `compact_str`, `litemap` or
//! `smallvec`. Nothing else changes, because these crates occur only in private fields. To
//! remove `CommonPrefix`, which `names` uses, let its method return a new `String`.

use std::fmt::{self, Display, Write};
use std::ops::Deref;

use compact_str::{CompactString, ToCompactString};
use litemap::LiteMap;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

/// A string that is stored inline if it is short, as nearly all names and quantities are.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ShortString(CompactString);

impl ShortString {
    /// Joins the parts.
    pub fn concat(parts: &[&str]) -> Self {
        Self(parts.iter().copied().collect())
    }
}

impl Deref for ShortString {
    type Target = str;

    #[inline]
    fn deref(&self) -> &str {
        &self.0
    }
}

impl Display for ShortString {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl From<&str> for ShortString {
    #[inline]
    fn from(text: &str) -> Self {
        Self(text.into())
    }
}

impl From<i64> for ShortString {
    fn from(number: i64) -> Self {
        Self(number.to_compact_string())
    }
}

impl From<u64> for ShortString {
    fn from(number: u64) -> Self {
        Self(number.to_compact_string())
    }
}

/// A map with texts as keys, stored as a sorted list. A large cluster has thousands of maps with two or three entries,
/// and lists take a third of the memory of trees.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ShortMap<V>(LiteMap<CompactString, V>);

impl<V> ShortMap<V> {
    /// True if there is no entry.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The value of a key.
    pub fn get(&self, key: &str) -> Option<&V> {
        self.0.get(key)
    }

    /// Sets the value of a key.
    pub fn set(&mut self, key: &str, value: impl Into<V>) {
        self.0.insert(key.into(), value.into());
    }

    /// Keeps only the entries with some keys.
    pub fn retain(&mut self, keeps: impl Fn(&str) -> bool) {
        self.0.retain(|key, _| keeps(key));
    }

    /// All entries, sorted by key.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &V)> {
        self.0.iter().map(|(key, value)| (key.as_str(), value))
    }
}

/// A list that is stored inline if it has at most four items.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ShortList<T>(SmallVec<T, 4>);

impl<T> ShortList<T> {
    /// True if there is no item.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<T> Default for ShortList<T> {
    fn default() -> Self {
        Self(SmallVec::new())
    }
}

impl<T> Deref for ShortList<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T> From<T> for ShortList<T> {
    fn from(item: T) -> Self {
        Self(SmallVec::from_iter([item]))
    }
}

/// The common beginning of several texts. They are written into the same buffer, one after the other.
#[derive(Clone, Debug)]
pub(crate) struct CommonPrefix {
    text: String,
    length: usize,
}

impl CommonPrefix {
    pub fn new(prefix: String) -> Self {
        Self { length: prefix.len(), text: prefix }
    }

    /// The prefix followed by `end`. The next call overwrites the text.
    pub fn with(&mut self, end: impl Display) -> &str {
        self.text.truncate(self.length);
        // Writing to a string cannot fail.
        let _ = write!(self.text, "{end}");
        &self.text
    }
}
