//! Findings of rules.

use std::collections::{BTreeMap, HashSet};
use std::fmt::Display;

use crate::document::path::{FieldPath, PathSet};
use crate::document::schema::Violation;
use crate::report::{Cause, Reason, Report, Warning, and_more};

/// An error and its path.
#[derive(Clone, Debug)]
pub(crate) struct Located {
    pub path: FieldPath,
    pub cause: Cause,
}

impl From<Violation> for Located {
    fn from(violation: Violation) -> Self {
        Self { path: violation.path.clone(), cause: violation.into() }
    }
}

/// An error that a rule has found.
#[derive(Clone, Debug)]
pub(crate) struct Finding {
    pub located: Located,
    rule: &'static str,
    offending: String,
}

/// Identifies a finding across two versions of an object: rule, path by name, offending value.
pub(crate) type Fingerprint = (&'static str, String, String);

impl Finding {
    pub fn fingerprint(&self) -> Fingerprint {
        (self.rule, self.located.path.by_name(), self.offending.clone())
    }
}

/// All findings of the rules.
#[derive(Debug, Default)]
pub struct Findings {
    pub(crate) errors: Vec<Finding>,
    pub(crate) warnings: Vec<Warning>,
    /// Warnings that several fields may cause, by rule and text: the first field, and the number of others.
    repeated: BTreeMap<(&'static str, String), (FieldPath, usize)>,
}

impl Findings {
    /// Adds the repeated warnings to the others, in the order of these rules. Call it once all rules have run.
    pub(crate) fn completed(mut self, rules: &[&'static str]) -> Self {
        if self.repeated.is_empty() {
            return self;
        }
        for ((rule, text), (field, others)) in std::mem::take(&mut self.repeated) {
            let message = with_field(&text, &field, others);
            self.warnings.push(Warning { rule: Some(rule), field: Some(field.to_string()), message });
        }
        self.warnings.sort_by_cached_key(|warning| rules.iter().position(|rule| warning.rule == Some(rule)));
        self
    }

    /// Fingerprints of the findings.
    pub(crate) fn fingerprints(&self) -> HashSet<Fingerprint> {
        self.errors.iter().map(Finding::fingerprint).collect()
    }

    pub(crate) fn of<'f>(&'f mut self, rule: &'static str, unknown: &'f PathSet) -> Reporter<'f> {
        Reporter { findings: self, rule, unknown }
    }
}

/// Collects the findings of one rule.
pub struct Reporter<'f> {
    findings: &'f mut Findings,
    rule: &'static str,
    unknown: &'f PathSet,
}

impl Reporter<'_> {
    /// Reports an error at a path, unless the value there is unknown. `offending` is the wrong value, which
    /// distinguishes old errors from new ones. The message says what is wrong and what to do.
    pub fn error(
        &mut self,
        path: impl Into<FieldPath>,
        reason: Reason,
        offending: impl Display,
        message: impl Into<String>,
    ) {
        let path = path.into();
        let is_known = self.unknown.is_empty() || !self.unknown.touches(&path);
        let is_repeated = |found: &Finding| found.rule == self.rule && found.located.path == path;
        if is_known && !self.findings.errors.last().is_some_and(is_repeated) {
            let cause = Cause { rule: Some(self.rule), ..Cause::new(reason, path.to_string(), message) };
            let located = Located { path, cause };
            self.findings.errors.push(Finding { located, rule: self.rule, offending: offending.to_string() });
        }
    }

    /// Reports a warning, which should have at most 120 characters.
    pub fn warn(&mut self, message: impl Into<String>) {
        self.add_warning(None, message.into());
    }

    /// Reports a warning about a field, which the message should name.
    pub fn warn_of(&mut self, field: &FieldPath, message: impl Into<String>) {
        self.add_warning(Some(field.to_string()), message.into());
    }

    /// Reports a warning that several fields may cause. It appears once, with the first field and the number of others.
    pub fn warn_once(&mut self, field: impl Into<FieldPath>, message: String) {
        let entry = self.findings.repeated.entry((self.rule, message));
        entry.and_modify(|(_, others)| *others += 1).or_insert_with(|| (field.into(), 0));
    }

    fn add_warning(&mut self, field: Option<String>, message: String) {
        self.findings.warnings.push(Warning { rule: Some(self.rule), field, message });
    }
}

/// Appends the first affected field to a warning, and the number of others. Names replace a path that is too long.
fn with_field(warning: &str, field: &FieldPath, others: usize) -> String {
    let with = |field: &str| format!("{warning} ({field}{})", and_more(others));
    let (text, place) = (with(&field.to_string()), field.in_words().0);
    if text.chars().count() <= Report::MAX_WARNING || place.is_empty() { text } else { with(&place) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_names_its_field_in_120_characters() {
        let field =
            |field: &str| FieldPath::parse("spec.databases.templates").item(0, "ledger").fields(field);
        let long = field("spec.postgresExporter.resources.limits.memory");
        let short = field("spec.backup");
        let doubt = "is less than a byte; did you mean \"512Mi\", or is it a number of bytes";
        for (path, others, expected) in [
            (&short, 0, format!("{doubt} (spec.databases.templates[0].spec.backup)")),
            (&long, 0, format!("{doubt} (ledger postgresExporter)")),
            (&long, 1, format!("{doubt} (ledger postgresExporter and 1 more)")),
        ] {
            assert_eq!(with_field(doubt, path, others), expected);
        }
    }
}
