//! Reads Kubernetes' OpenAPI schemas: fields, map values, list items and list keys.

use std::collections::BTreeMap;

use k8s_openapi::jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;

/// Treatment of unknown fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strictness {
    /// Ignore them, because the API server has already removed them.
    Server,
    /// Report them, because nobody else does, like `kubectl --validate`.
    Offline,
}

/// The keywords of a schema that admission reads. The type of `k8s_openapi` has all keywords, and would take 10 MB for
/// the schemas of all kinds.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct OpenApi {
    #[serde(rename = "type")]
    pub type_: Option<String>,
    pub nullable: bool,
    #[serde(rename = "enum")]
    pub options: Option<Vec<Value>>,
    /// In boxes, because a map reserves memory for eleven values.
    pub properties: BTreeMap<String, Box<OpenApi>>,
    pub required: Vec<String>,
    /// The schema of a map's values.
    #[serde(rename = "additionalProperties")]
    pub values: Option<Box<OpenApi>>,
    pub items: Option<Box<OpenApi>>,
    pub max_items: Option<usize>,
    pub minimum: Option<f64>,
    #[serde(rename = "x-kubernetes-list-map-keys")]
    list_keys: Vec<String>,
}

impl OpenApi {
    /// The schema of a field, map value or list item.
    pub fn child(&self, name: &str) -> Option<&Self> {
        self.property(name).or(self.items.as_deref())
    }

    /// The schema of a field or map value.
    pub fn property(&self, name: &str) -> Option<&Self> {
        self.properties.get(name).or(self.values.as_ref()).map(Box::as_ref)
    }

    /// The field that identifies the items of a list.
    pub fn list_key(&self) -> Option<&str> {
        self.list_keys.first().map(String::as_str)
    }
}

/// True if both the API server and the types accept a text as date-time.
pub(crate) fn is_date_time(text: &str) -> bool {
    // The types would also accept a leap second, a time without seconds, other offsets, and the name of a zone.
    let fits = |text: &str, pattern: &str| {
        let is_like = |(c, pattern): (u8, u8)| match pattern {
            b'd' => c.is_ascii_digit(),
            _ => c.eq_ignore_ascii_case(&pattern),
        };
        text.len() == pattern.len() && text.bytes().zip(pattern.bytes()).all(is_like)
    };
    let Some((time, rest)) = text.split_at_checked(19) else { return false };
    let offset = rest.trim_start_matches(|c: char| c.is_ascii_digit() || matches!(c, '.' | ','));
    fits(time, "dddd-dd-ddTdd:dd:dd")
        && ["Z", "+dd:dd", "-dd:dd"].iter().any(|pattern| fits(offset, pattern))
        && &time[17..] < "60"
        && text.parse::<Timestamp>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_ends_with_its_offset() {
        for (end, expected) in [
            ("Z", true),
            (".5z", true),
            ("-05:30", true),
            ("", false),
            ("+0530", false),
            ("+05:30:00", false),
            ("+05:30[Asia/Kolkata]", false),
            ("Z[UTC]", false),
        ] {
            assert_eq!(is_date_time(&format!("2026-01-02T03:04:05{end}")), expected, "{end}");
        }
    }
}
