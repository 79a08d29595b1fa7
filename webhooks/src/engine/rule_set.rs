//! A set of rules, sorted once by what they check. So each object is traversed only once, whatever the number of
//! rules.

use multigres_crds::kind::HasKind;
use multigres_crds::v1alpha1::{MultigresBackup, MultigresCluster};

use crate::document::Document;
use crate::document::path::PathSet;
use crate::engine::child::{ChildObject, ChildView};
use crate::engine::fields::{ChecksByField, Fields};
use crate::engine::findings::Findings;
use crate::engine::rule::{
    BackupCheck, BackupContext, ChildCheck, ChildContext, ClusterCheck, ClusterContext, Rule,
};
use crate::engine::view::View;
use crate::knowledge::lookup::Lookup;

/// Rules by what they check, with their ids.
pub struct RuleSet {
    ids: Vec<&'static str>,
    fields: ChecksByField,
    cluster: Vec<(&'static str, ClusterCheck)>,
    child: Vec<(&'static str, ChildCheck)>,
    backup: Vec<(&'static str, BackupCheck)>,
}

impl RuleSet {
    /// Sorts rules by what they check.
    pub fn of<'r>(rules: impl IntoIterator<Item = &'r Rule>) -> Self {
        let mut set = Self {
            ids: Vec::new(),
            fields: ChecksByField::default(),
            cluster: Vec::new(),
            child: Vec::new(),
            backup: Vec::new(),
        };
        for Rule { id, checks, .. } in rules {
            set.ids.push(id);
            set.fields.add(id, &checks.fields);
            set.cluster.extend(checks.cluster.map(|check| (*id, check)));
            set.child.extend(checks.child.map(|check| (*id, check)));
            set.backup.extend(checks.multigres_backup.map(|check| (*id, check)));
        }
        set
    }

    fn of_fields<'a>(&self, object: &impl Fields<'a>, unknown: &PathSet) -> Findings {
        let mut findings = Findings::default();
        if !self.fields.is_empty() {
            object.each_field(&mut |path, field| self.fields.check(path, field, unknown, &mut findings));
        }
        findings
    }
}

/// An object that rules check.
pub trait Checked: HasKind + Sized {
    /// Applies rules to an object. For an update, `old` is the previous version.
    fn findings(
        rules: &RuleSet,
        new: &Document<'_, Self>,
        old: Option<&Document<'_, Self>>,
        lookup: &dyn Lookup,
    ) -> Findings;
}

impl Checked for MultigresCluster {
    fn findings(
        rules: &RuleSet,
        new: &Document<'_, Self>,
        old: Option<&Document<'_, Self>>,
        lookup: &dyn Lookup,
    ) -> Findings {
        let cx = ClusterContext {
            new: View::of(&new.object, new.unknown()),
            old: old.map(|old| View::of(&old.object, old.unknown())),
            lookup,
        };
        let mut findings = rules.of_fields(&cx.new, new.unknown());
        for (rule, check) in &rules.cluster {
            check(&cx, &mut findings.of(rule, new.unknown()));
        }
        findings.completed(&rules.ids)
    }
}

impl Checked for MultigresBackup {
    fn findings(
        rules: &RuleSet,
        new: &Document<'_, Self>,
        old: Option<&Document<'_, Self>>,
        lookup: &dyn Lookup,
    ) -> Findings {
        let cx = BackupContext { new: &new.object, old: old.map(|old| &old.object), lookup };
        let mut findings = Findings::default();
        for (rule, check) in &rules.backup {
            check(&cx, &mut findings.of(rule, new.unknown()));
        }
        findings.completed(&rules.ids)
    }
}

impl<T: ChildObject> Checked for T {
    fn findings(
        rules: &RuleSet,
        new: &Document<'_, Self>,
        old: Option<&Document<'_, Self>>,
        lookup: &dyn Lookup,
    ) -> Findings {
        let cx = ChildContext { new: ChildView::of(new), old: old.map(ChildView::of), lookup };
        let mut findings = rules.of_fields(&cx.new.spec, new.unknown());
        for (rule, check) in &rules.child {
            check(&cx, &mut findings.of(rule, new.unknown()));
        }
        findings.completed(&rules.ids)
    }
}
