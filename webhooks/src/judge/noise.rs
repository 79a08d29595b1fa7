//! Leaves out the warnings that a user already knows.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use multigres_crds::labels::ACKNOWLEDGE;

use crate::document::Document;
use crate::engine::rule_set::{Checked, RuleSet};
use crate::knowledge::lookup::Lookup;
use crate::report::{Warning, quote};
use crate::rules::{DANGERS, RETIRED, RULES, WARNINGS, acknowledged};

/// The warnings about an update, without those that an update without any change would cause too. Warnings about
/// danger to data or missing fixes stay.
pub(super) fn news<T: Checked>(
    mut warnings: Vec<Warning>,
    old: Option<&Document<'_, T>>,
    lookup: &dyn Lookup,
) -> Vec<Warning> {
    let Some(old) = old.filter(|_| !warnings.is_empty()) else { return warnings };
    let may_be_known = |id| !DANGERS.contains(&id) && warnings.iter().any(|warning| warning.rule == Some(id));
    let rules = RuleSet::of(RULES.iter().chain(WARNINGS).filter(|rule| may_be_known(rule.id)));
    let known = T::findings(&rules, old, Some(old), lookup).warnings;
    warnings.retain(|new| !known.iter().any(|known| known.rule == new.rule && known.message == new.message));
    warnings
}

/// The warnings without those of the rules that the object's annotation names.
pub(super) fn without_acknowledged(mut warnings: Vec<Warning>, metadata: &ObjectMeta) -> Vec<Warning> {
    for id in acknowledged(metadata) {
        warnings.retain(|warning| !warning.rule.is_some_and(|rule| rule.eq_ignore_ascii_case(id)));
    }
    warnings
}

/// The same, with a warning if the annotation names something else.
pub(super) fn unacknowledged(warnings: Vec<Warning>, metadata: &ObjectMeta) -> Vec<Warning> {
    let mut warnings = without_acknowledged(warnings, metadata);
    let is_rule = |id: &str| {
        RULES.iter().chain(WARNINGS).map(|rule| rule.id).chain(RETIRED).any(|it| it.eq_ignore_ascii_case(id))
    };
    let unknown = acknowledged(metadata).find(|id| !is_rule(id));
    warnings.extend(unknown.map(|id| Warning {
        rule: None,
        field: Some(format!("metadata.annotations[{ACKNOWLEDGE}]")),
        message: format!(
            "{ACKNOWLEDGE}: {} is not the id of a rule; use for example \"W10, W35\"",
            quote(id)
        ),
    }));
    warnings
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::{Value, json};

    use super::*;
    use crate::judge::{self, Context};
    use crate::testing::{SHORT, decode, edit, edited, small};

    fn warned(new: &Value, old: Option<&Value>) -> BTreeSet<&'static str> {
        let old = old.map(|old| decode(&old.to_string()));
        let report = judge::cluster(&decode(&new.to_string()), old.as_ref(), &Context::OFFLINE);
        report.warnings.iter().map(|warning| warning.rule.unwrap_or("none")).collect()
    }

    /// The small cluster with a load balancer that is open to everybody.
    fn open() -> Value {
        edited(small(), &[edit(SHORT, "/spec/primaryService", json!({"type": "LoadBalancer"}))])
    }

    #[test]
    fn an_update_repeats_only_warnings_about_data() {
        let old = edited(open(), &[edit(SHORT, "/spec/postgresql", json!({"parameters": {"fsync": "off"}}))]);
        assert!(warned(&old, None).is_superset(&["W10", "W31"].into()));
        let paused = edited(old.clone(), &[edit("/spec", "/paused", json!(true))]);
        assert_eq!(warned(&paused, Some(&old)), ["W23", "W31"].into());
        let floating = edited(old.clone(), &[edit(SHORT, "/spec/postgresExporter", json!({"image": "x"}))]);
        assert_eq!(warned(&floating, Some(&old)), ["W02", "W23", "W31"].into());
    }

    #[test]
    fn an_annotation_acknowledges_warnings() {
        let with =
            |ids: &str| edited(open(), &[edit("/metadata", "/annotations", json!({ACKNOWLEDGE: ids}))]);
        let all = warned(&open(), None);
        assert_eq!(&all - &warned(&with("w10, W06,W31"), None), ["W06", "W10"].into());
        assert_eq!(warned(&with(&RETIRED.join(",")), None), all);
        assert_eq!(&warned(&with("W1O"), None) - &all, ["none"].into());
    }
}
