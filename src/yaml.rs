//! Reads and writes YAML as Kubernetes' tools do.

mod merge;
pub mod parse;
mod scalar;
pub mod source;

use std::io::{self, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_saphyr::ser_options;

/// Reads a text with at most one document. An empty text is read as null.
///
/// # Errors
/// If the text is not YAML, has several documents, or does not match the type.
pub fn read<T: DeserializeOwned>(text: &str) -> io::Result<T> {
    let documents = parse::read(text).map_err(|error| match error.span {
        Some(span) => io::Error::other(format!("line {}: {}", span.line, error.message)),
        None => io::Error::other(error.message),
    })?;
    let value = match &documents[..] {
        [] => Value::Null,
        [document] => document.value(),
        _ => return Err(io::Error::other("the text has several documents; keep only one")),
    };
    Ok(serde_json::from_value(value)?)
}

/// Writes objects as one stream of documents.
///
/// kubectl reads YAML 1.1, in which an unquoted `yes`, `012` or `1_000` is not a string. So strings are quoted for
/// both versions of YAML.
pub fn write(objects: &[impl Serialize], out: &mut impl Write) -> io::Result<()> {
    // Keep text without line breaks on one line, so that it can be searched for.
    let options = ser_options! { folded_wrap_chars: usize::MAX };
    let text = serde_saphyr::to_string_multiple_with_options(objects, options).map_err(io::Error::other)?;
    out.write_all(text.as_bytes())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn written(objects: &[Value]) -> String {
        let mut out = Vec::new();
        write(objects, &mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn each_object_is_a_document() {
        let objects = [json!({"kind": "A", "list": [{"a": 1}, {}]}), json!({"kind": "B", "empty": []})];
        assert_eq!(written(&objects), "kind: A\nlist:\n- a: 1\n- {}\n---\nkind: B\nempty: []\n");
    }

    #[test]
    fn strings_that_look_like_other_types_are_quoted() {
        for text in [
            "yes",
            "No",
            "on",
            "OFF",
            "y",
            "n",
            "true",
            "null",
            "~",
            "",
            "1",
            "012",
            "0o12",
            "0x1f",
            "1_000",
            "1e3",
            "1.5",
            ".inf",
            "12:30:45",
            "2026-01-01",
            "-",
            "? a",
            ": a",
            "a: b",
            "a #b",
            "#a",
            "*a",
            "&a",
            "!a",
            "@a",
            "`a`",
            "%a",
            "[a",
            "{a",
            "'",
            "\"",
            " a",
            "a ",
            "a\tb",
            "- a",
            "<<",
            "=",
        ] {
            let yaml = written(&[json!({ "key": text })]);
            let value = yaml.strip_prefix("key: ").unwrap();
            assert!(value.starts_with(['"', '\'']), "{text:?} is written as {yaml}");
            assert_eq!(serde_saphyr::from_str::<Value>(&yaml).unwrap(), json!({ "key": text }), "{yaml}");
        }
    }

    #[test]
    fn ordinary_strings_are_not_quoted() {
        for text in ["0.0.0.0:9443", "a/b:v1", "10Gi", "100m", "multigres.com/cluster", "http://a?b=c", "a b"]
        {
            assert_eq!(written(&[json!({ "key": text })]), format!("key: {text}\n"));
        }
    }

    #[test]
    fn line_breaks_in_strings_are_kept() {
        let long = "word ".repeat(50) + "end";
        let text = "local all all trust\nhost all all scram-sha-256\n";
        assert_eq!(written(&[json!({ "key": long })]).lines().count(), 1);
        let yaml = written(&[json!({ "key": text })]);
        assert_eq!(yaml, "key: |\n  local all all trust\n  host all all scram-sha-256\n");
    }
}
