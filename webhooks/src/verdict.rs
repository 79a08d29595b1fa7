//! Decisions of admission, independent of the API server's format.

use std::collections::BTreeSet;

use json_patch::Patch;

use crate::report::{Cause, Report};

/// The decision about a request.
#[derive(Clone, Debug, PartialEq)]
pub struct Verdict {
    /// The decision itself.
    pub outcome: Decision,
    /// Warnings for the user, the most important first.
    pub warnings: Vec<String>,
    /// The group of rules that decided.
    pub decided_by: RuleGroup,
    /// Number of fields that got a default.
    pub defaulted: usize,
}

/// The result of a request.
#[derive(Clone, Debug, PartialEq)]
pub enum Decision {
    /// The request is allowed, with these changes to the object.
    Allowed(Patch),
    /// The request is denied.
    Denied(Denial),
}

/// Reason why a request is denied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Denial {
    /// The object violates rules. Contains all errors.
    Invalid(Vec<Cause>),
    /// The user may not make this request, or not now. The message says what to do instead.
    Forbidden {
        /// The message.
        message: String,
        /// The affected fields, if there are any.
        causes: Vec<Cause>,
    },
    /// This server does not handle such requests.
    BadRequest(String),
    /// The decision took too long.
    Timeout,
}

/// The group of rules that decided a request, for an audit annotation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RuleGroup {
    /// The format of a review.
    Review,
    /// Users that may always write: the operator and Kubernetes' own controllers.
    Exemption,
    /// Updates of objects that are being deleted are always allowed.
    Termination,
    /// The defaults of a cluster, and its schema.
    Defaulting,
    /// The rules of a cluster.
    Cluster,
    /// Protection of a cluster against deletion.
    DeletionProtection,
    /// Protection of managed children against edits.
    ChildProtection,
    /// The rules of a child.
    Child,
    /// The rules of a backup.
    Backup,
    /// Only the metadata changed.
    Metadata,
}

impl RuleGroup {
    /// Value of the annotation.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Review => "review",
            Self::Exemption => "exemption",
            Self::Termination => "termination",
            Self::Defaulting => "defaulting",
            Self::Cluster => "cluster",
            Self::DeletionProtection => "deletion-protection",
            Self::ChildProtection => "child-protection",
            Self::Child => "child",
            Self::Backup => "backup",
            Self::Metadata => "metadata",
        }
    }
}

impl Verdict {
    /// Allows the request without changes.
    pub fn allow(decided_by: RuleGroup) -> Self {
        Self { outcome: Decision::Allowed(Patch::default()), warnings: Vec::new(), decided_by, defaulted: 0 }
    }

    /// Denies the request.
    pub fn deny(decided_by: RuleGroup, denial: Denial) -> Self {
        Self { outcome: Decision::Denied(denial), ..Self::allow(decided_by) }
    }

    /// Allows the request unless the report contains errors.
    pub fn judge(decided_by: RuleGroup, report: Report) -> Self {
        let verdict = match report.errors {
            errors if errors.is_empty() => Self::allow(decided_by),
            errors => Self::deny(decided_by, Denial::Invalid(errors)),
        };
        let warnings = report.warnings.into_iter().map(|warning| warning.message).collect();
        Self { warnings, ..verdict }
    }

    /// True if the request is allowed.
    pub fn allowed(&self) -> bool {
        matches!(self.outcome, Decision::Allowed(_))
    }

    /// The ids of the rules that deny the request. The group of rules stands for errors without an id.
    pub fn denied_by(&self) -> BTreeSet<&'static str> {
        let group = self.decided_by.as_str();
        match &self.outcome {
            Decision::Allowed(_) => BTreeSet::new(),
            Decision::Denied(Denial::Invalid(causes) | Denial::Forbidden { causes, .. })
                if !causes.is_empty() =>
            {
                causes.iter().map(|cause| cause.rule.unwrap_or(group)).collect()
            }
            Decision::Denied(_) => BTreeSet::from([group]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::Reason;

    #[test]
    fn a_denial_names_each_rule_once() {
        let cause = |rule| Cause { rule, ..Cause::new(Reason::Invalid, "spec", "is wrong") };
        let message = || "no".to_owned();
        for (denial, expected) in [
            (
                Denial::Invalid(vec![cause(Some("C05")), cause(None), cause(Some("C05"))]),
                &["C05", "cluster"][..],
            ),
            (Denial::Forbidden { message: message(), causes: vec![cause(Some("K02"))] }, &["K02"]),
            (Denial::Forbidden { message: message(), causes: Vec::new() }, &["cluster"]),
            (Denial::Timeout, &["cluster"]),
        ] {
            let rules = Verdict::deny(RuleGroup::Cluster, denial).denied_by();
            assert!(rules.iter().eq(expected), "{rules:?}");
        }
        assert!(Verdict::allow(RuleGroup::Cluster).denied_by().is_empty());
    }
}
