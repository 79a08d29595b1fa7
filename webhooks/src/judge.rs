//! Checks an object with its schema and all rules.
//!
//! For an update, errors that the old object already had become warnings. Errors are sorted by their position in
//! the object. The server and the commands `validate` and `render` use the same functions.

pub mod anew;
mod noise;
mod other_operator;

use std::collections::HashSet;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::Resource;
use multigres_crds::v1alpha1::MultigresCluster;

use crate::document::path::{PathSet, in_document_order};
use crate::document::{self, Document, SchemaViolations};
use crate::engine::findings::{Findings, Fingerprint, Located};
use crate::engine::rule_set::Checked;
use crate::knowledge::impact::Impact;
use crate::knowledge::lookup::{Lookup, Offline};
use crate::report::{Report, Warning, wrap};
use crate::rules::{self, changes, forced_syncs};

/// Information that rules can use in addition to the object.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    /// Access to other objects.
    pub lookup: &'a dyn Lookup,
    /// Computes the consequences of a change, if possible.
    pub impact: Option<&'a dyn Impact>,
}

impl Context<'_> {
    /// No information, for use outside of a cluster.
    pub const OFFLINE: Context<'static> = Context { lookup: &Offline, impact: None };
}

/// Checks a cluster. For an update, `old` is the previous version.
pub fn cluster(
    new: &Document<'_, MultigresCluster>,
    old: Option<&Document<'_, MultigresCluster>>,
    cx: &Context<'_>,
) -> Report {
    if old.is_some_and(|old| is_being_deleted(&old.object)) {
        return Report::default();
    }
    let mut sorted = Sorted::from(document::check_schema(new, old));
    let (mut consequences, mut advice) = (Vec::new(), Vec::new());
    // If only the metadata changes, the spec is not checked.
    if old.is_none_or(|old| old.object.spec != new.object.spec) {
        let applied = rules::for_cluster(&new.object.spec, old.map(|old| &old.object.spec));
        let found = MultigresCluster::findings(applied, new, old, cx.lookup);
        let before =
            || MultigresCluster::findings(rules::errors(), old?, None, cx.lookup).fingerprints().into();
        advice = noise::news(sorted.extend(found, before), old, cx.lookup);
        if let Some(old) = old.filter(|_| sorted.errors.is_empty()) {
            consequences = judge_change(&old.object, &new.object, cx, &mut sorted.errors);
        } else if sorted.errors.is_empty() {
            sorted.errors.extend(changes::unapproved_creation(&new.object, cx.lookup));
        }
    }
    let mut report = sorted.report(new, consequences, advice);
    if !report.errors.is_empty() {
        report.errors.splice(..0, other_operator::cause(&new.written()));
    }
    report
}

/// The warnings about an update that changes only the metadata of a cluster.
pub(crate) fn metadata_warnings(metadata: &ObjectMeta) -> Vec<Warning> {
    let warning = |message: &str| Warning {
        rule: Some(forced_syncs::W50.id),
        field: None,
        message: message.to_owned(),
    };
    noise::unacknowledged(Vec::from_iter(forced_syncs::danger(metadata).map(warning)), metadata)
}

/// The consequences of a valid update, and when they begin. Adds an error if they lack approval.
fn judge_change(
    old: &MultigresCluster,
    new: &MultigresCluster,
    cx: &Context<'_>,
    errors: &mut Vec<Located>,
) -> Vec<String> {
    let plan = cx.impact.map_or_default(|impact| impact.assess(old, new, cx.lookup));
    errors.extend(changes::unapproved(old, new, &plan, cx.lookup));
    let mut lines = plan.lines;
    lines.extend(changes::timing(old, new, plan.needs_window, cx.lookup));
    lines.extend(plan.is_incomplete.then(|| {
        "what runs or waits is unknown here, so more may happen; to see it, use kubectl multigres plan"
            .to_owned()
    }));
    lines
}

/// Checks a standalone child or a MultigresBackup. For an update, `old` is the previous version.
pub fn object<T: Checked>(new: &Document<'_, T>, old: Option<&Document<'_, T>>, cx: &Context<'_>) -> Report {
    if old.is_some_and(|old| is_being_deleted(&old.object)) {
        return Report::default();
    }
    let mut sorted = Sorted::from(document::check_schema(new, old));
    let found = T::findings(rules::all(), new, old, cx.lookup);
    let before = || T::findings(rules::errors(), old?, None, cx.lookup).fingerprints().into();
    let advice = noise::news(sorted.extend(found, before), old, cx.lookup);
    sorted.report(new, Vec::new(), advice)
}

/// True if the API server will call the validating webhook for the object. If not, the mutating webhook must report
/// all errors.
pub fn reaches_validation<T: Checked>(new: &Document<'_, T>, old: Option<&Document<'_, T>>) -> bool {
    let is_found = || !T::findings(rules::in_crd(), new, old, &Offline).errors.is_empty();
    old.is_some_and(|old| is_being_deleted(&old.object))
        || document::check_schema(new, old).new.is_empty() && (old.is_none() || !is_found())
}

fn is_being_deleted<T: Resource>(object: &T) -> bool {
    object.meta().deletion_timestamp.is_some()
}

/// Errors, split into new ones and those that the old object already had.
#[derive(Default)]
struct Sorted {
    errors: Vec<Located>,
    /// Errors that the old object already had.
    kept: Vec<Located>,
    /// Paths with schema errors, which need no further error.
    schema_errors: PathSet,
}

impl From<SchemaViolations> for Sorted {
    fn from(violations: SchemaViolations) -> Self {
        let mut schema_errors = PathSet::default();
        for violation in violations.new.iter().chain(&violations.kept) {
            schema_errors.insert(&violation.path);
        }
        let located = |violations: Vec<_>| violations.into_iter().map(Located::from).collect();
        Self { errors: located(violations.new), kept: located(violations.kept), schema_errors }
    }
}

impl Sorted {
    /// Adds the findings of rules. Errors that also existed `before` become warnings. Returns the warnings of the
    /// rules.
    fn extend(
        &mut self,
        found: Findings,
        before: impl FnOnce() -> Option<HashSet<Fingerprint>>,
    ) -> Vec<Warning> {
        let before = if found.errors.is_empty() { None } else { before() }.unwrap_or_default();
        for finding in found.errors {
            if self.schema_errors.covers(&finding.located.path) {
                continue;
            }
            let list =
                if before.contains(&finding.fingerprint()) { &mut self.kept } else { &mut self.errors };
            list.push(finding.located);
        }
        found.warnings
    }

    /// The report: errors in document order, and then as warnings the consequences, the old errors, and the warnings
    /// of the rules.
    fn report<T: Resource>(
        self,
        new: &Document<'_, T>,
        consequences: Vec<String>,
        advice: Vec<Warning>,
    ) -> Report {
        let consequences =
            consequences.into_iter().map(|message| Warning { rule: None, field: None, message });
        let (mut errors, mut kept) = (self.errors, self.kept);
        if !errors.is_empty() || !kept.is_empty() {
            let written = new.written();
            [errors, kept] =
                [errors, kept].map(|all| in_document_order(all, &written, |one: &Located| &one.path));
        }
        let warnings = consequences.chain(kept.into_iter().map(old_error)).chain(advice).collect();
        Report {
            errors: errors.into_iter().map(|located| located.cause).collect(),
            warnings: wrapped(noise::unacknowledged(warnings, new.object.meta())),
        }
    }
}

/// Maximum length of a path before the text of a warning.
const MAX_PATH: usize = Report::MAX_WARNING / 2;

/// An error that the old object already had, as a warning. If it is too long, names replace a long path.
fn old_error(Located { path, cause }: Located) -> Warning {
    let text = cause.to_string();
    let is_long = text.chars().count() > Report::MAX_WARNING && cause.field.chars().count() > MAX_PATH;
    let message = match path.in_words() {
        (place, field) if is_long && !place.is_empty() => format!("{place} {field}: {}", cause.message),
        _ => text,
    };
    Warning { rule: cause.rule, field: Some(cause.field), message }
}

/// Continues each warning that is too long for clients in further ones.
fn wrapped(warnings: Vec<Warning>) -> Vec<Warning> {
    if warnings.iter().all(|warning| warning.message.len() <= Report::MAX_WARNING) {
        return warnings;
    }
    let lines = |warning: Warning| {
        wrap(&warning.message).into_iter().map(move |message| Warning { message, ..warning.clone() })
    };
    warnings.into_iter().flat_map(lines).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::path::{FieldPath, Path};
    use crate::report::{Cause, Reason};

    #[test]
    fn a_warning_about_an_old_error_shortens_a_long_path() {
        let path = Path::new("spec.databases.templates");
        let (path, problem) = (path.item(0, "ledger"), "\"b c\" is not a valid label value");
        let path = path.field("spec.pools");
        let path = path.item(1, "zone-a");
        let path = path.field("replica.podLabels");
        let path = FieldPath::from(&path.key("team"));
        for (advice, expected) in [
            ("", format!("{path}: {problem}")),
            (
                "; use at most 63 letters and digits",
                format!(
                    "ledger, zone-a replica podLabels[team]: {problem}; use at most 63 letters and digits"
                ),
            ),
        ] {
            let cause = Cause::new(Reason::Invalid, path.to_string(), format!("{problem}{advice}"));
            let warning = old_error(Located { path: path.clone(), cause });
            assert_eq!((warning.message, warning.field), (expected, Some(path.to_string())));
        }
    }
}
