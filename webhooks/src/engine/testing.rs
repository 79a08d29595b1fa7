//! Helpers to test single rules with tables of examples.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{self, ChildType};
use multigres_crds::v1alpha1::{MultigresBackup, MultigresCluster, StringMap};
use multigres_crds::{children_by, labels};
use serde_json::Value;

use crate::document::Document;
use crate::document::path::FieldPath;
use crate::document::schema::Strictness;
use crate::engine::child::ChildObject;
use crate::engine::findings::{Finding, Findings};
use crate::engine::rule::Rule;
use crate::engine::rule_set::{Checked, RuleSet};
use crate::knowledge::lookup::{Claim, Existing, Known, Lookup, Offline};
use crate::rules::{RULES, WARNINGS};
use crate::testing::reviews::children;
use crate::testing::{Edit, decode, edited, parsed, small};

fn rule(id: &str) -> &'static Rule {
    RULES.iter().chain(WARNINGS).find(|rule| rule.id == id).unwrap()
}

/// Reason and field of each error of a rule, followed by its warnings.
pub fn found(id: &str, new: &Value, old: Option<&Value>, lookup: &dyn Lookup) -> Vec<String> {
    let (new, old) = (new.to_string(), old.map(Value::to_string));
    let (new, old) = (decode(&new), old.as_deref().map(decode));
    summaries(MultigresCluster::findings(&RuleSet::of([rule(id)]), &new, old.as_ref(), lookup))
}

/// The messages of a rule's errors in an update, as lines. The edits are those of [`update`].
pub fn refusals(id: &str, before: &[Edit], edits: &[Edit]) -> String {
    let old = edited(small(), before);
    let (old, new) = (old.to_string(), edited(old, edits).to_string());
    let (old, new) = (decode(&old), decode(&new));
    let found = MultigresCluster::findings(&RuleSet::of([rule(id)]), &new, Some(&old), &Offline);
    found.errors.into_iter().map(|finding| finding.located.cause.message).collect::<Vec<_>>().join("\n")
}

/// Like `found`, for a standalone child.
pub fn found_in_child<T: ChildObject>(
    id: &str,
    new: &Value,
    old: Option<&Value>,
    lookup: &dyn Lookup,
) -> Vec<String> {
    summaries(T::findings(
        &RuleSet::of([rule(id)]),
        &decode_child(new),
        old.map(decode_child).as_ref(),
        lookup,
    ))
}

/// Like `found`, for a MultigresBackup.
pub fn found_in_backup(id: &str, new: &Value, old: Option<&Value>, lookup: &dyn Lookup) -> Vec<String> {
    let decode = |backup: &Value| Document::decode(parsed(backup), Strictness::Server).unwrap();
    summaries(MultigresBackup::findings(
        &RuleSet::of([rule(id)]),
        &decode(new),
        old.map(decode).as_ref(),
        lookup,
    ))
}

fn summaries(found: Findings) -> Vec<String> {
    for Finding { located, .. } in &found.errors {
        // A step with several fields would look the same, but matches no other path.
        assert_eq!(located.path.names(), FieldPath::parse(&located.cause.field).names());
    }
    let errors = found.errors.into_iter().map(|finding| finding.located.cause);
    let errors =
        errors.map(|cause| format!("{} {}", &cause.reason.as_str()["FieldValue".len()..], cause.field));
    errors.chain(found.warnings.into_iter().map(|warning| warning.message)).collect()
}

/// Checks a rule's findings in the small cluster after some edits.
pub fn create(id: &str, table: &[(Vec<Edit>, &[&str])]) {
    for (edits, expected) in table {
        let new = edited(small(), edits);
        assert_eq!(found(id, &new, None, &Offline), *expected, "{id} {edits:?}");
    }
}

/// Checks a rule's findings in an update of the small cluster. The first edits create the old version, and the second
/// ones change it to the new version.
pub fn update(id: &str, table: &[(Vec<Edit>, Vec<Edit>, &[&str])]) {
    for (before, edits, expected) in table {
        let old = edited(small(), before);
        let new = edited(old.clone(), edits);
        assert_eq!(found(id, &new, Some(&old), &Offline), *expected, "{id} {before:?} {edits:?}");
        assert!(found(id, &old, Some(&old), &Offline).is_empty(), "{id} {before:?}: nothing changed");
    }
}

/// Decodes a child.
pub fn decode_child<T: ChildObject>(child: impl Display) -> Document<'static, T> {
    Document::decode(parsed(child), Strictness::Server).unwrap()
}

/// A lookup that knows only these children.
#[derive(Default)]
pub struct Children(Vec<(ChildKind, Value)>);

impl Children {
    pub fn of(children: impl Iterator<Item = (ChildKind, Value)>) -> Self {
        Self(children.collect())
    }

    /// The children of some kinds of a cluster.
    pub fn of_cluster(cluster: &Value, kinds: &[ChildKind]) -> Self {
        let cluster = serde_json::from_value(cluster.clone()).unwrap();
        let of_kind =
            |&kind: &ChildKind| children(kind, &cluster).into_iter().map(move |child| (kind, child));
        Self::of(kinds.iter().flat_map(of_kind))
    }
}

impl Lookup for Children {
    fn child(&self, kind: ChildKind, _: &str, name: &str) -> Known<Option<Existing>> {
        let is_it = |(of, child): &&(ChildKind, Value)| *of == kind && child["metadata"]["name"] == name;
        let spec =
            |(_, child): &(ChildKind, Value)| Existing { controller: None, spec: child["spec"].clone() };
        Known::Yes(self.0.iter().find(is_it).map(spec))
    }

    fn children(&self, _: &str, _: &str) -> Known<resolve::Children> {
        Known::Yes(children_by!(K => {
            let of_kind = self.0.iter().filter(|(kind, _)| *kind == K::CHILD_KIND);
            of_kind.map(|(_, child)| serde_json::from_value::<K>(child.clone()).unwrap())
        }))
    }

    fn cells(&self, _: &str, cluster: &str) -> Known<BTreeSet<String>> {
        let cells =
            self.0.iter().filter(|(kind, _)| *kind == ChildKind::MultiCell).map(|(_, child)| &child["spec"]);
        let of_cluster = cells.filter(|spec| spec["cluster"] == cluster && spec["unit"].is_null());
        Known::Yes(of_cluster.filter_map(|spec| spec["cell"].as_str().map(str::to_owned)).collect())
    }

    fn has_topo_server(&self, _: &str, cluster: &str) -> Known<bool> {
        let is_it = |(kind, child): &(ChildKind, Value)| {
            *kind == ChildKind::TopoServer && child["spec"]["cluster"] == cluster
        };
        Known::Yes(self.0.iter().any(is_it))
    }
}

/// A lookup that knows only these clusters and backups in namespace `ns`, and this time.
#[derive(Default)]
pub struct Recorded {
    pub clusters: Vec<Arc<MultigresCluster>>,
    pub backups: Vec<Arc<MultigresBackup>>,
    pub now: Option<Timestamp>,
}

impl Lookup for Recorded {
    fn cluster(&self, _: &str, name: &str) -> Option<Arc<MultigresCluster>> {
        self.clusters.iter().find(|cluster| cluster.metadata.name.as_deref() == Some(name)).cloned()
    }

    fn cluster_names(&self, _: &str) -> Known<BTreeSet<String>> {
        Known::Yes(self.clusters.iter().filter_map(|cluster| cluster.metadata.name.clone()).collect())
    }

    fn databases(&self, _: &str, _: &str) -> Known<BTreeSet<String>> {
        Known::Yes(BTreeSet::new())
    }

    fn backups(&self, _: &str, cluster: &str, database: &str) -> Known<Vec<Arc<MultigresBackup>>> {
        let is_of = |backup: &&Arc<MultigresBackup>| {
            backup.spec.cluster == cluster && backup.spec.database == database
        };
        Known::Yes(self.backups.iter().filter(is_of).cloned().collect())
    }

    fn now(&self) -> Known<Timestamp> {
        self.now.map_or(Known::NotYet, Known::Yes)
    }
}

/// A lookup that knows only these claims of the small cluster.
pub struct Claims(pub Known<Vec<Claim>>);

impl Lookup for Claims {
    fn claims(&self, namespace: &str, of: &StringMap) -> Known<Vec<Claim>> {
        assert_eq!((namespace, of[labels::CLUSTER].as_str()), ("ns", "c"));
        self.0.clone()
    }
}
