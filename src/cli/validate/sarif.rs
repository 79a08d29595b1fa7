//! Prints findings as SARIF 2.1.0, with the parts that code scanning uses.

use std::collections::BTreeMap;
use std::path::{Component, Path};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use super::judgment::{Judgment, Remark, Severity};
use super::{CheckedInput, rules};

const SCHEMA: &str =
    "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json";

/// Characters that must be escaped in a URI path.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// All findings as one run.
pub fn log(review: &CheckedInput) -> Value {
    let mut levels: BTreeMap<&'static str, Severity> = BTreeMap::new();
    for finding in review.judgments.iter().flat_map(Judgment::findings) {
        let level = levels.entry(finding.id).or_insert(finding.level);
        *level = finding.level.min(*level);
    }
    let index = |id| levels.keys().position(|other| *other == id).unwrap_or_default();
    let findings = review
        .judgments
        .iter()
        .flat_map(|judgment| judgment.findings().map(move |finding| (judgment, finding)));
    let results = findings.map(|(judgment, finding)| result(judgment, &finding, index(finding.id)));
    let driver = json!({
        "informationUri": env!("CARGO_PKG_REPOSITORY"),
        "name": env!("CARGO_PKG_NAME"),
        "rules": levels.iter().map(|(&id, &level)| rule(id, level)).collect::<Value>(),
        "version": env!("CARGO_PKG_VERSION"),
    });
    let run = json!({ "columnKind": "unicodeCodePoints", "results": results.collect::<Value>(), "tool": { "driver": driver } });
    json!({ "$schema": SCHEMA, "runs": [run], "version": "2.1.0" })
}

fn rule(id: &'static str, level: Severity) -> Value {
    json!({
        "defaultConfiguration": { "level": level.as_str() },
        "helpUri": rules::help(id),
        "id": id,
        "shortDescription": { "text": rules::summary(id) },
    })
}

fn result(judgment: &Judgment, finding: &Remark<'_>, rule_index: usize) -> Value {
    let mut location = json!({ "artifactLocation": { "uri": uri(Path::new(&judgment.file.name)) } });
    if let Some(span) = finding.span {
        let end = span.end_column(&judgment.file.text);
        location["region"] = json!({ "endColumn": end, "endLine": span.line, "startColumn": span.column, "startLine": span.line });
    }
    json!({
        "level": finding.level.as_str(),
        "locations": [{ "physicalLocation": location }],
        "message": { "text": finding.message },
        "ruleId": finding.id,
        "ruleIndex": rule_index,
    })
}

/// The URI of a file. Relative paths stay relative to the working directory, as code scanning expects.
fn uri(path: &Path) -> String {
    let steps = path.components().filter_map(|component| match component {
        Component::Normal(step) => Some(utf8_percent_encode(&step.to_string_lossy(), ESCAPED).to_string()),
        Component::ParentDir => Some("..".to_owned()),
        Component::Prefix(_) | Component::RootDir | Component::CurDir => None,
    });
    let steps: Vec<String> = steps.collect();
    format!("{}{}", if path.is_absolute() { "file:///" } else { "" }, steps.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_converted_to_uris() {
        for (path, expected) in [
            ("clusters/a.yaml", "clusters/a.yaml"),
            ("./a b.yaml", "a%20b.yaml"),
            ("../é:1.yaml", "../%C3%A9%3A1.yaml"),
            ("/tmp/a.yaml", "file:///tmp/a.yaml"),
            ("-", "-"),
        ] {
            assert_eq!(uri(Path::new(path)), expected);
        }
    }
}
