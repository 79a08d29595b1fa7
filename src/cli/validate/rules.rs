//! Identifiers of findings, and their explanations.

use multigres_webhooks::rules::{GUARDS, RULES, WARNINGS};

use crate::install::MANUAL;

/// A file that cannot be used.
pub const UNUSABLE: &str = "Unusable";
/// A warning without a rule. With `--strict`, also the reason of errors that would be warnings.
pub const NOTICE: &str = "Notice";
/// An object that appears twice.
pub const REPEATED: &str = "Repeated";
/// Fields that identify another object.
pub const EXPORTED: &str = "Exported";
/// A null field that must have a value.
pub const NULL: &str = "Null";
/// A manifest with the wrong API group.
pub const SKIPPED: &str = "Skipped";
/// A cluster that only the old manifests have.
pub const REMOVED: &str = "Removed";
/// Removal of a cluster with deletion protection.
pub const PROTECTED: &str = "U12";

/// A one-line explanation of an identifier.
pub fn summary(id: &str) -> &'static str {
    if let Some(summary) = of_admission(id) {
        return summary;
    }
    match id {
        UNUSABLE => "A file exists, is readable, and is valid YAML.",
        NOTICE => "Consequences of a change, and violations of the schema that existed before it.",
        REPEATED => "A file has each object once.",
        EXPORTED => "A manifest must not contain metadata that the API server sets.",
        NULL => "A field without a value is absent.",
        REMOVED => "A cluster keeps its name and its namespace, or it loses its data.",
        SKIPPED => "A manifest of a kind of this API has the API's group.",
        _ => "A manifest matches the schema of its kind.",
    }
}

/// Link to the documentation of an identifier.
pub fn help(id: &str) -> String {
    if of_admission(id).is_some() {
        format!("{MANUAL}admission.md#{}", id.to_lowercase())
    } else {
        format!("{MANUAL}validate.md")
    }
}

/// The summary of a rule of admission.
fn of_admission(id: &str) -> Option<&'static str> {
    let rules = RULES.iter().chain(WARNINGS).map(|rule| (rule.id, rule.summary()));
    let mut all = rules.chain(GUARDS.iter().map(|guard| (guard.id, guard.summary())));
    all.find(|(other, _)| *other == id).map(|(_, summary)| summary)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rule_id_has_a_summary_and_a_help_link() {
        for id in [PROTECTED, "K02", "C09", "W01"] {
            assert!(help(id).ends_with(&format!("/docs/admission.md#{}", id.to_lowercase())), "{id}");
            assert_ne!(summary(id), summary("of the schema"), "{id}");
        }
        assert!(help(SKIPPED).ends_with("/docs/validate.md"));
    }
}
