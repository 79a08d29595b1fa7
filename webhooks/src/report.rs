//! The result of checking an object.

use std::borrow::Cow;
use std::fmt;

use serde_json::Value;

/// All errors and warnings about an object.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// Errors in document order. The object is valid if there are none.
    pub errors: Vec<Cause>,
    /// Warnings for the author, the most important first.
    pub warnings: Vec<Warning>,
}

/// A warning.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    /// The rule that caused it. None for consequences of a change, and for the API server's own checks.
    pub rule: Option<&'static str>,
    /// Path of the field, if the warning is about one. The text may name it in a shorter form.
    pub field: Option<String>,
    /// The text.
    pub message: String,
}

/// An error, as in `details.causes` of a Kubernetes Status.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cause {
    /// Type of the error, as defined by the API server.
    pub reason: Reason,
    /// Path of the field with indices: `spec.cells.templates[0].name`.
    pub field: String,
    /// Says what is wrong and what to do. Does not repeat the field, because kubectl prints it too.
    pub message: String,
    /// The violated rule. None for errors that belong to no rule, such as those that the API server itself would
    /// report.
    pub rule: Option<&'static str>,
}

/// Types of errors (`k8s.io/apimachinery/pkg/apis/meta/v1`, `CauseType`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are Kubernetes' own")]
pub enum Reason {
    Required,
    Duplicate,
    Invalid,
    NotSupported,
    Forbidden,
    TooLong,
    TooMany,
    TypeInvalid,
    NotFound,
}

impl Reason {
    const ALL: [Self; 9] = [
        Self::Required,
        Self::Duplicate,
        Self::Invalid,
        Self::NotSupported,
        Self::Forbidden,
        Self::TooLong,
        Self::TooMany,
        Self::TypeInvalid,
        Self::NotFound,
    ];

    /// The type with this name in the API.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|reason| reason.as_str() == name)
    }

    /// Name of the type in the API.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Required => "FieldValueRequired",
            Self::Duplicate => "FieldValueDuplicate",
            Self::Invalid => "FieldValueInvalid",
            Self::NotSupported => "FieldValueNotSupported",
            Self::Forbidden => "FieldValueForbidden",
            Self::TooLong => "FieldValueTooLong",
            Self::TooMany => "FieldValueTooMany",
            Self::TypeInvalid => "FieldValueTypeInvalid",
            Self::NotFound => "FieldValueNotFound",
        }
    }
}

impl Cause {
    /// Creates an error that belongs to no rule.
    pub fn new(reason: Reason, field: impl Into<String>, message: impl Into<String>) -> Self {
        Self { reason, field: field.into(), message: message.into(), rule: None }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.field, self.message)
    }
}

impl Report {
    /// Maximum number of errors in a response. The others are only counted.
    pub const MAX_CAUSES: usize = 50;
    /// Maximum length of a warning that clients show in full.
    pub const MAX_WARNING: usize = 120;
    /// Maximum number of warnings in a response, because an API server passes on only 4 KiB of them.
    pub const MAX_WARNINGS: usize = 30;
}

/// If a warning begins with a path, at least this number of characters remains for the text after it.
const MIN_WORDS: usize = 40;

/// Maximum length of a user's text in a message.
const MAX_QUOTED: usize = 128;

/// Puts a text into quotation marks, and shortens it if needed.
pub fn quote(text: &str) -> String {
    match text.char_indices().nth(MAX_QUOTED) {
        Some((end, _)) => format!("{:?}", format!("{}…", &text[..end])),
        None => format!("{text:?}"),
    }
}

/// Formats a value as JSON, and shortens it if needed.
pub fn display(value: &Value) -> String {
    match value {
        Value::String(text) => quote(text),
        Value::Object(_) => "{…}".to_owned(),
        Value::Array(_) => "[…]".to_owned(),
        Value::Null | Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

/// Splits a warning into lines of at most [`Report::MAX_WARNING`] characters, between clauses if possible. Only a
/// word that fills a line by itself is shortened.
pub fn wrap(text: &str) -> Vec<String> {
    let (mut lines, mut rest) = (Vec::new(), text.trim());
    while let Some((limit, _)) = rest.char_indices().nth(Report::MAX_WARNING) {
        let after = |mark: &str| Some(rest[..limit].rfind(mark)? + 1).filter(|end| *end >= MIN_WORDS);
        let between_words = || rest[..limit].rfind(' ').or_else(|| rest.find(' '));
        let end = ["; ", ": ", ", "].into_iter().find_map(after).or_else(between_words).unwrap_or(rest.len());
        lines.push(fit(rest[..end].trim_end(), Report::MAX_WARNING).into_owned());
        rest = rest[end..].trim_start();
    }
    lines.extend((!rest.is_empty()).then(|| rest.to_owned()));
    lines
}

/// Shortens a warning to `most` characters by removing words from its end. If the warning ends with a path, the path
/// is shortened from its beginning instead, because its end names the field.
pub fn fit(text: &str, most: usize) -> Cow<'_, str> {
    let excess = text.chars().count().saturating_sub(most);
    if excess == 0 {
        return text.into();
    }
    let is_path = |word: &&str| word.contains('.') && word.contains('[');
    let longest = text.split(' ').filter(is_path).max_by_key(|word| word.len());
    let shorter = longest.and_then(|word| {
        let leads = text.starts_with(word);
        let spare = if leads { (word.chars().count() + MIN_WORDS).saturating_sub(most) } else { excess };
        let path = word.trim_start_matches('(');
        let rest = without_first_parts(path, spare).filter(|_| spare > 0)?;
        let open = &word[..word.len() - path.len()];
        Some(text.replacen(word, &format!("{open}…{rest}"), 1))
    });
    let text = shorter.map_or(Cow::Borrowed(text), Cow::Owned);
    if text.chars().count() <= most {
        return text;
    }
    let mut words = String::new();
    for word in text.split_inclusive(' ') {
        if words.chars().count() + word.trim_end().chars().count() + 1 > most {
            break;
        }
        words.push_str(word);
    }
    // A single long word is cut anywhere.
    if words.is_empty() {
        return text.chars().take(most.saturating_sub(1)).chain(['…']).collect();
    }
    Cow::Owned(words.trim_end().to_owned() + "…")
}

/// Shortens a path by at least this many characters, by removing whole parts from its beginning. Keeps at least the
/// last part.
fn without_first_parts(path: &str, characters: usize) -> Option<&str> {
    let (mut depth, mut last) = (0_usize, None);
    for (index, c) in path.char_indices() {
        match c {
            '[' => depth += 1,
            ']' => depth = depth.saturating_sub(1),
            '.' if depth == 0 => {
                let rest = &path[index + 1..];
                if path[..index].chars().count() >= characters {
                    return Some(rest);
                }
                last = Some(rest);
            }
            _ => {}
        }
    }
    last
}

/// Shortens a text to `most` characters.
pub fn shorten(text: &str, most: usize) -> Cow<'_, str> {
    if text.len() <= most || text.chars().count() <= most {
        return text.into();
    }
    text.chars().take(most.saturating_sub(1)).chain(['…']).collect()
}

/// Formats the number of further items, if there are any.
pub(crate) fn and_more(others: usize) -> String {
    match others {
        0 => String::new(),
        others => format!(" and {others} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_are_shortened_between_words_and_path_segments() {
        let path = "spec.databases.templates[0].spec.tableGroups[0].shardTemplate.pools[1].resources.requests[a.b/cpu]";
        for (text, most, expected) in [
            ("short", 10, "short"),
            ("one two three", 10, "one two…"),
            ("abcdefghijkl", 5, "abcd…"),
            (&format!("is too small ({path})"), 60, "is too small (…pools[1].resources.requests[a.b/cpu])"),
            (&format!("{path}: is too small for it"), 140, &format!("{path}: is too small for it")),
            (
                &format!("{path}: is too small {}", "for it ".repeat(9)),
                140,
                &format!("{path}: is too small for it for it for it for…"),
            ),
            (&format!("{path}: is too small for it"), 60, "…requests[a.b/cpu]: is too small for it"),
            (&format!("{path}: is too small for it"), 30, "…requests[a.b/cpu]: is too…"),
        ] {
            assert_eq!(fit(text, most), expected);
            assert!(fit(text, most).chars().count() <= most);
        }
    }

    #[test]
    fn a_long_warning_continues_after_a_clause() {
        let [problem, remedy] = ["is wrong ".repeat(9) + "today;", "change it ".repeat(9) + "now"];
        assert_eq!(wrap(&format!("{problem} {remedy}")), [problem, remedy]);
    }

    proptest::proptest! {
        #[test]
        fn a_wrapped_warning_loses_no_word(text in "([a-zé;:,]{1,40} ){0,20}") {
            let lines = wrap(&text);
            proptest::prop_assert!(lines.iter().all(|line| (1..=Report::MAX_WARNING).contains(&line.chars().count())));
            proptest::prop_assert_eq!(lines.join(" "), text.trim());
        }

        #[test]
        fn shortened_texts_respect_the_limit(text in "[a-z.\\[\\] é(]{0,80}", most in 1..60_usize) {
            proptest::prop_assert!(fit(&text, most).chars().count() <= most);
        }
    }
}
