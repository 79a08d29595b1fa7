//! Rules for new children whose name already exists.
//!
//! A cluster adopts an existing child with its name if nobody controls it. Changes to the child are announced. If a
//! field would have to change that is immutable, the cluster is refused.

mod returns;

use std::collections::{HashMap, HashSet};

use multigres_crds::kind::{ChildKind, Kind};
use multigres_crds::resolve::{self, Children, each_child};
use multigres_crds::v1alpha1::{MultiShardSpec, UpgradeStatus};
use multigres_crds::with_child_type;
use serde_json::{Value, from_value, to_value};

use crate::document::Document;
use crate::document::path::{FieldPath, Path};
use crate::document::schema::Strictness;
use crate::engine::child::ChildObject;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::rule_set::Checked;
use crate::json::{self, Json};
use crate::knowledge::lookup::{Existing, Known};
use crate::report::{Cause, Reason, display, quote};
use crate::rules::child_protection::edits::{FieldStep, Steps, changed_fields};
use crate::rules::child_protection::source::{FieldSource, TemplateItem};
use crate::rules::initdb::Settings;

/// Number of differences of a child that are listed. The others are only counted.
const TOLD: usize = 5;

rule!(
    /// A cluster adopts an existing child only if the child is its own and no immutable field would have to change.
    /// The same holds for a database or a pool that returns while its removal waits. No section is released while an
    /// upgrade of the operator waits, because its pods would restart at once.
    U10 = cluster: adoptions
);

fn adoptions(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    returns::check(cx, report);
    releases(cx, report);
    let found = existing(cx);
    if found.is_empty() {
        return;
    }
    let children = resolve::children(cx.new.cluster);
    for (kind, name, existing) in found {
        let Some(desired) = desired(&children, kind, &name) else { continue };
        let adoption = Adoption { cx, kind, name, existing, desired };
        match adoption.owner() {
            CurrentOwner::Nobody => adoption.compare(report),
            CurrentOwner::Itself => {}
            CurrentOwner::Other(other) => adoption.refuse(&other, report),
        }
    }
}

fn releases(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = &cx.old else { return };
    if !old
        .cluster
        .status
        .as_ref()
        .and_then(|status| status.upgrade.as_ref())
        .is_some_and(UpgradeStatus::waits)
    {
        return;
    }
    for kind in ChildKind::ALL {
        if resolve::section_is_managed(old.spec(), kind) && !resolve::section_is_managed(cx.new.spec(), kind)
        {
            let path = FieldPath::default().fields(&format!("spec.{}.managed", kind.section()));
            let message = "the released pods would restart at once; let the upgrade begin first, as status.upgrade describes";
            report.error(path, Reason::Forbidden, false, message);
        }
    }
}

/// The existing children that the cluster would adopt.
fn existing(cx: &ClusterContext<'_>) -> Vec<(ChildKind, String, Existing)> {
    let metadata = &cx.new.cluster.metadata;
    let namespace = metadata.namespace.as_deref().unwrap_or_default();
    let name = metadata.name.as_deref().unwrap_or_default();
    // Children that the cluster already controls are not adopted.
    if matches!(cx.lookup.has_others_children(namespace, name), Known::Yes(false)) {
        return Vec::new();
    }
    let mut expected: HashMap<_, HashSet<String>> = HashMap::new();
    if let Some(old) = &cx.old {
        each_child(old.cluster, &mut |kind, name| {
            expected.entry(kind).or_default().insert(name.to_owned());
        });
    }
    let mut found = Vec::new();
    each_child(cx.new.cluster, &mut |kind, name| {
        if !expected.get(&kind).is_some_and(|names| names.contains(name))
            && let Known::Yes(Some(existing)) = cx.lookup.child(kind, namespace, name)
        {
            found.push((kind, name.to_owned(), existing));
        }
    });
    found.sort_by(|(_, one, _), (_, other, _)| one.cmp(other));
    found
}

/// The child as the cluster wants it.
pub(super) fn desired(children: &Children, kind: ChildKind, name: &str) -> Option<Value> {
    with_child_type!(kind, K => {
        let child = children.all::<K>().find(|child| child.metadata.name.as_deref() == Some(name))?;
        to_value(child).ok()
    })
}

/// Owner of a child.
enum CurrentOwner {
    /// The child has no owner and can be adopted.
    Nobody,
    /// The child belongs to this cluster, or to a deleted one with the same name, and will be deleted with it.
    Itself,
    Other(String),
}

/// An existing child, and its desired state.
struct Adoption<'a> {
    cx: &'a ClusterContext<'a>,
    kind: ChildKind,
    name: String,
    existing: Existing,
    desired: Value,
}

impl Adoption<'_> {
    fn owner(&self) -> CurrentOwner {
        let cluster = self.cx.new.cluster.metadata.name.as_deref().unwrap_or_default();
        let of = self.existing.spec["cluster"].as_str().unwrap_or_default();
        match &self.existing.controller {
            Some(owner) if owner.kind == Kind::Cluster.as_str() && owner.name == cluster => {
                CurrentOwner::Itself
            }
            Some(owner) => CurrentOwner::Other(format!("{} {}", owner.kind, quote(&owner.name))),
            None if of == cluster => CurrentOwner::Nobody,
            None => CurrentOwner::Other(format!("{} {}", Kind::Cluster.as_str(), quote(of))),
        }
    }

    fn refuse(&self, other: &str, report: &mut Reporter<'_>) {
        let child = self.subject();
        let message = format!("{child} exists and belongs to {other}; choose another name, or delete it");
        report.error(self.template(), Reason::Forbidden, format!("{child} {other}"), message);
    }

    fn compare(&self, report: &mut Reporter<'_>) {
        let mut findings = self.conflicts();
        if self.kind == ChildKind::MultiShard
            && let [Ok(old), Ok(new)] = [&self.existing.spec, &self.desired["spec"]]
                .map(|spec| from_value::<MultiShardSpec>(spec.clone()))
        {
            findings.extend(other_initdb(&old, &new));
        }
        for cause in &findings {
            let path = self.in_cluster(&FieldPath::parse(&cause.field)).unwrap_or_else(|| self.template());
            let message = format!("{} exists, and its {} {}", self.subject(), cause.field, cause.message);
            report.error(path, cause.reason, &cause.message, message);
        }
        let refused: HashSet<&str> = findings.iter().map(|cause| cause.field.as_str()).collect();
        report_changes(self.kind, &self.name, &self.existing.spec, &self.desired["spec"], &refused, report);
    }

    /// Errors that the child would have as an update of the existing one, but not as a new object.
    fn conflicts(&self) -> Vec<Cause> {
        let mut existing = self.desired.clone();
        existing["spec"] = self.existing.spec.clone();
        let conflicts = with_child_type!(self.kind, K => conflicts::<K>);
        json::of(&self.desired, |new| json::of(&existing, |old| conflicts(new, old, self.cx)))
    }

    /// The field of the cluster from which a field of the child is derived.
    fn in_cluster(&self, field: &FieldPath) -> Option<FieldPath> {
        let names = field.names();
        let steps: Vec<FieldStep<'_>> = names
            .iter()
            .skip(1)
            .map(|name| match name.parse() {
                Ok(index) => FieldStep::Item(index),
                Err(_) => FieldStep::Field(name),
            })
            .collect();
        self.source().of(&steps).map(|path| FieldPath::parse(&path))
    }

    /// The part of the cluster from which the child is derived.
    fn template(&self) -> FieldPath {
        match self.source().template() {
            Some(TemplateItem { list, index: Some(index), name }) => {
                FieldPath::from(&Path::new(list).item(index, name).field("name"))
            }
            Some(TemplateItem { list, .. }) => FieldPath::from(&Path::new(list)),
            None => FieldPath::default().fields(&format!("spec.{}.managed", self.kind.section())),
        }
    }

    fn source(&self) -> FieldSource<'_> {
        FieldSource { kind: self.kind, spec: &self.desired["spec"], cluster: Some(self.cx.new.cluster) }
    }

    fn subject(&self) -> String {
        format!("{} {}", self.kind.as_str(), quote(&self.name))
    }
}

/// Warns about the changes to a child, except those of the fields in `but`.
pub(super) fn report_changes(
    kind: ChildKind,
    name: &str,
    live: &Value,
    template: &Value,
    but: &HashSet<&str>,
    report: &mut Reporter<'_>,
) {
    let at = |value: &'_ Value, path: &[FieldStep<'_>]| -> String {
        let found = path.iter().try_fold(value, |value, step| match step {
            FieldStep::Field(name) => value.get(name),
            FieldStep::Item(index) => value.get(index),
        });
        found.map_or_else(|| "none".to_owned(), display)
    };
    let kind = kind.as_str();
    let changes: Vec<String> = changed_fields(live, template)
        .iter()
        .map(|path| (format!("spec{}", Steps(path)), at(live, path), at(template, path)))
        .filter(|(field, ..)| !but.contains(field.as_str()))
        .map(|(field, live, template)| format!("{kind} {} {field}: {live} → {template}", quote(name)))
        .collect();
    let more = changes.len().saturating_sub(TOLD);
    changes.into_iter().take(TOLD).for_each(|change| report.warn(change));
    if more > 0 {
        report.warn(format!("{kind} {}: {more} more fields change", quote(name)));
    }
}

/// The error if the data of a shard was created with other settings than it is to have.
fn other_initdb(old: &MultiShardSpec, new: &MultiShardSpec) -> Option<Cause> {
    let [was, is] = [old, new].map(|shard| Settings::in_shard(shard.initdb.as_deref(), old));
    (was != is).then(|| {
        Cause::new(Reason::Forbidden, "spec.initdb", "cannot be changed; set it back, or use another name")
    })
}

fn conflicts<T: ChildObject>(new: Json<'_>, old: Json<'_>, cx: &ClusterContext<'_>) -> Vec<Cause> {
    let decode = |json| Document::<T>::decode(json, Strictness::Server).ok();
    let Some((new, old)) = decode(new).zip(decode(old)) else { return Vec::new() };
    let found = |old| Checked::findings(super::errors(), &new, old, cx.lookup);
    let anyway = found(None).fingerprints();
    let errors = found(Some(&old)).errors.into_iter();
    errors
        .filter(|finding| !anyway.contains(&finding.fingerprint()))
        .map(|finding| finding.located.cause)
        .collect()
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
    use serde_json::json;

    use super::*;
    use crate::engine::testing::found;
    use crate::knowledge::lookup::Lookup;
    use crate::testing::reviews::children;
    use crate::testing::{Edit, edit, edited, small, volume};

    /// A lookup with a single existing child.
    struct There(ChildKind, String, Existing);

    impl There {
        /// The first child of a kind of the small cluster, with some edits.
        fn with(kind: ChildKind, edits: &[Edit]) -> Self {
            let child = edited(children(kind, &serde_json::from_value(small()).unwrap()).remove(0), edits);
            let name = child["metadata"]["name"].as_str().unwrap().to_owned();
            Self(kind, name, Existing { controller: None, spec: child["spec"].clone() })
        }

        fn controlled_by(mut self, kind: &str, name: &str) -> Self {
            let (kind, name) = (kind.to_owned(), name.to_owned());
            self.2.controller = Some(OwnerReference { kind, name, ..OwnerReference::default() });
            self
        }
    }

    impl Lookup for There {
        fn child(&self, kind: ChildKind, namespace: &str, name: &str) -> Known<Option<Existing>> {
            let is_this = kind == self.0 && namespace == "ns" && name == self.1;
            Known::Yes(is_this.then(|| self.2.clone()))
        }
    }

    #[test]
    fn an_adopted_shard_keeps_its_initdb_in_any_spelling() {
        for (initdb, is_refused) in [(json!({"encoding": "utf-8"}), false), (json!({"locale": "C"}), true)] {
            let there = There::with(ChildKind::MultiShard, &[edit("/spec", "/initdb", initdb)]);
            let findings = found("U10", &small(), None, &there);
            assert_eq!(findings.iter().any(|one| one.starts_with("Forbidden")), is_refused, "{findings:?}");
        }
    }

    #[test]
    fn adoption_rejects_children_of_others_and_lists_changes() {
        use ChildKind::*;
        let spec = |field: &str, value: Value| [edit("/spec", field, value)];
        let name: &[&str] = &["Forbidden spec.cells.templates[0].name"];
        for (there, expected) in [
            (There::with(MultiCell, &[]), &[][..]),
            (There::with(MultiCell, &spec("/cluster", json!("other"))), name),
            (There::with(MultiCell, &[]).controlled_by("MultigresCluster", "other"), name),
            (There::with(MultiCell, &[]).controlled_by("Deployment", "c"), name),
            (There::with(MultiCell, &[]).controlled_by("MultigresCluster", "c"), &[]),
            (There::with(MultiAdmin, &spec("/cluster", json!("other"))), &["Forbidden spec.admin.managed"]),
            (
                There::with(MultiShard, &spec("/cluster", json!("other"))),
                &["Forbidden spec.databases.templates[0].name"],
            ),
            // Mutable fields are changed.
            (
                There::with(MultiCell, &spec("/multiGateway/replicas", json!(5))),
                &["MultiCell \"c-a\" spec.multiGateway.replicas: 5 → 0"],
            ),
            (
                There::with(MultiCell, &spec("/podLabels", json!({"a": "b"}))),
                &["MultiCell \"c-a\" spec.podLabels: {…} → none"],
            ),
            (
                There::with(TopoServer, &spec("/replicas", json!(5))),
                &["TopoServer \"c-etcd\" spec.replicas: 5 → 3"],
            ),
            // For an immutable field, the error names the field of the cluster.
            (
                There::with(MultiShard, &spec("/pools/0/dataVolumeClaimTemplate", volume("20Gi"))),
                &[
                    "Forbidden spec.databases.templates[0].spec.pools[0].primary.dataVolumeClaimTemplate.resources.requests.storage",
                ],
            ),
            (
                There::with(MultiShard, &spec("/durabilityPolicy", json!("MULTI_CELL_AT_LEAST_2"))),
                &["Invalid spec.databases.templates[0].spec.durabilityPolicy"],
            ),
            (
                There::with(MultiShard, &spec("/pools/0/replicas", json!(10))),
                &["Forbidden spec.databases.templates[0].spec.pools[0].primary.replicas"],
            ),
            (
                There::with(MultiCell, &spec("/topology/rootPath", json!("/elsewhere"))),
                &["Forbidden spec.cells.templates[0].spec.topoServer.external.rootPath"],
            ),
        ] {
            assert_eq!(found("U10", &small(), None, &there), expected, "{:?}", there.2);
            // If the cluster already wanted the child before, the operator corrects it.
            assert!(found("U10", &small(), Some(&small()), &there).is_empty());
            let section = match there.0 {
                TopoServer => edit("/spec/globalTopoServer", "/managed", json!(false)),
                MultiAdmin => edit("/spec", "/admin", json!({"managed": false})),
                MultiOrch => edit("/spec", "/orchestrator", json!({"managed": false})),
                MultiCell => edit("/spec/cells", "/managed", json!(false)),
                MultiShard => edit("/spec/databases", "/managed", json!(false)),
            };
            let unmanaged = edited(small(), &[section]);
            assert_eq!(found("U10", &small(), Some(&unmanaged), &there), expected, "{:?}", there.2);
            assert!(found("U10", &unmanaged, Some(&small()), &there).is_empty(), "{:?}", there.2);
            let at =
                |phase: &str| edited(small(), &[edit("", "/status", json!({"upgrade": {"phase": phase}}))]);
            let refusal = format!("Forbidden spec.{}.managed", there.0.section());
            assert_eq!(found("U10", &unmanaged, Some(&at("AwaitingWindow")), &there), [refusal]);
            assert!(found("U10", &unmanaged, Some(&at("RollingOut")), &there).is_empty());
        }
    }
}
