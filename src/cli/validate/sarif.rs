//! Prints findings as SARIF 2.1.0, with the parts that code scanning uses.

use std::collections::BTreeMap;
use std::path::{Component, Path};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_sarif::sarif::{
    self, ArtifactLocation, Location, PhysicalLocation, Region, ReportingConfiguration, ReportingDescriptor,
    ResultLevel, Run, Sarif, ToolComponent,
};

use super::judgment::{Judgment, Remark, Severity};
use super::{CheckedInput, rules};

const SCHEMA: &str =
    "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json";

/// Characters that must be escaped in a URI path.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// All findings as one run.
pub fn log(review: &CheckedInput) -> Sarif {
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
    let driver = ToolComponent::builder()
        .name(env!("CARGO_PKG_NAME"))
        .version(env!("CARGO_PKG_VERSION"))
        .information_uri(env!("CARGO_PKG_REPOSITORY"))
        .rules(levels.iter().map(|(&id, &level)| rule(id, level)).collect::<Vec<_>>())
        .build();
    let run =
        Run::builder().tool(driver).column_kind("unicodeCodePoints").results(results.collect::<Vec<_>>());
    Sarif::builder().schema(SCHEMA).version("2.1.0").runs(vec![run.build()]).build()
}

fn rule(id: &'static str, level: Severity) -> ReportingDescriptor {
    ReportingDescriptor::builder()
        .id(id)
        .short_description(&rules::summary(id).to_owned())
        .help_uri(rules::help(id))
        .default_configuration(ReportingConfiguration::builder().level(level.as_str()).build())
        .build()
}

fn result(judgment: &Judgment, finding: &Remark<'_>, rule_index: usize) -> sarif::Result {
    let file = ArtifactLocation::builder().uri(uri(Path::new(&judgment.file.name))).build();
    let region = finding.span.map(|span| {
        Region::builder()
            .start_line(number(span.line))
            .start_column(number(span.column))
            .end_line(number(span.line))
            .end_column(number(span.end_column(&judgment.file.text)))
            .build()
    });
    let location = PhysicalLocation { region, ..PhysicalLocation::builder().artifact_location(file).build() };
    sarif::Result::builder()
        .rule_id(finding.id)
        .rule_index(number(rule_index))
        .level(match finding.level {
            Severity::Error => ResultLevel::Error,
            Severity::Warning => ResultLevel::Warning,
        })
        .message(&finding.message.to_string())
        .locations(vec![Location::builder().physical_location(location).build()])
        .build()
}

fn number(position: impl TryInto<i64>) -> i64 {
    position.try_into().unwrap_or(i64::MAX)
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
