//! Defines rules, their input, and the macro that declares them.

use multigres_crds::v1alpha1::MultigresBackup;

use crate::engine::child::ChildView;
use crate::engine::fields::FieldChecks;
use crate::engine::findings::Reporter;
use crate::engine::view::View;
use crate::knowledge::lookup::Lookup;

/// The input of rules for clusters.
pub struct ClusterContext<'a> {
    /// The new cluster.
    pub new: View<'a>,
    /// The previous cluster, for an update.
    pub old: Option<View<'a>>,
    /// Access to other objects.
    pub lookup: &'a dyn Lookup,
}

/// The input of rules for standalone children.
pub struct ChildContext<'a> {
    /// The new child.
    pub new: ChildView<'a>,
    /// The previous child, for an update.
    pub old: Option<ChildView<'a>>,
    /// Access to other objects.
    pub lookup: &'a dyn Lookup,
}

/// The input of rules for MultigresBackups.
pub struct BackupContext<'a> {
    /// The new MultigresBackup.
    pub new: &'a MultigresBackup,
    /// The previous MultigresBackup, for an update.
    pub old: Option<&'a MultigresBackup>,
    /// Access to other objects.
    pub lookup: &'a dyn Lookup,
}

/// A rule for clusters, standalone children, or MultigresBackups.
pub struct Rule {
    /// Identifier in the documentation.
    pub id: &'static str,
    /// True if the CRD enforces it too, so that it holds even without the webhooks.
    pub in_crd: bool,
    pub(crate) summary: &'static str,
    pub(crate) checks: Checks,
}

/// A check of a cluster.
pub(crate) type ClusterCheck = fn(&ClusterContext<'_>, &mut Reporter<'_>);
/// A check of a standalone child.
pub(crate) type ChildCheck = fn(&ChildContext<'_>, &mut Reporter<'_>);

/// A check of a MultigresBackup.
pub(crate) type BackupCheck = fn(&BackupContext<'_>, &mut Reporter<'_>);

/// The checks of a rule, by the object that they apply to.
#[derive(Clone, Copy)]
pub(crate) struct Checks {
    /// Checks of blocks in clusters and standalone children.
    pub fields: FieldChecks,
    /// The check of clusters.
    pub cluster: Option<ClusterCheck>,
    /// The check of standalone children.
    pub child: Option<ChildCheck>,
    /// The check of MultigresBackups.
    pub multigres_backup: Option<BackupCheck>,
}

impl Checks {
    pub const NONE: Self =
        Self { fields: FieldChecks::NONE, cluster: None, child: None, multigres_backup: None };
}

impl Rule {
    /// The rule in one sentence.
    pub fn summary(&self) -> &'static str {
        self.summary.trim()
    }
}

/// Declares a rule with its checks: first those of blocks in braces, then those of clusters, children and backups.
/// The doc comment is also the summary, which appears in `docs/admission.md`.
macro_rules! rule {
    // The rule needs more than its context has, so the judge calls it.
    ($(#[doc = $summary:literal])+ $id:ident = {}) => {
        rule!(@ $id, false, [], $($summary),+);
    };
    ($(#[doc = $summary:literal])+ $id:ident = $($checks:tt)+) => {
        rule!(@ $id, false, [$($checks)+], $($summary),+);
    };
    ($(#[doc = $summary:literal])+ $id:ident in the CRD = $($checks:tt)+) => {
        rule!(@ $id, true, [$($checks)+], $($summary),+);
    };
    (@ $id:ident, $in_crd:literal, [
        $({ $($block:ident: $field_check:path),+ $(,)? })? $(,)? $($of:ident: $check:path),* $(,)?
    ], $($summary:literal),+) => {
        $(#[doc = $summary])+
        #[allow(clippy::needless_update, reason = "a rule may check every field there is")]
        pub(crate) const $id: $crate::engine::rule::Rule = $crate::engine::rule::Rule {
            id: stringify!($id),
            in_crd: $in_crd,
            summary: concat!($($summary),+),
            checks: $crate::engine::rule::Checks {
                $(fields: $crate::engine::fields::FieldChecks {
                    $($block: Some($field_check),)+
                    ..$crate::engine::fields::FieldChecks::NONE
                },)?
                $($of: Some($check),)*
                ..$crate::engine::rule::Checks::NONE
            },
        };
    };
}
pub(crate) use rule;

/// A rule about requests, for example about the users who may send them.
pub struct Guard {
    /// Identifier in the documentation.
    pub id: &'static str,
    summary: &'static str,
}

impl Guard {
    pub(crate) const fn new(id: &'static str, summary: &'static str) -> Self {
        Self { id, summary }
    }

    /// The rule in one sentence.
    pub fn summary(&self) -> &'static str {
        self.summary
    }
}
