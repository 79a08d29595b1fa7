//! Keeps all parts of a protected cluster that its spec no longer contains. Admission refuses such a spec, so this
//! matters only if admission was bypassed.

use std::collections::BTreeSet;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt;
use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{self, Children};
use multigres_crds::v1alpha1::{
    MultiCell, MultiCellSpec, MultiOrch, MultiOrchSpec, MultiShard, MultiShardSpec, MultigresCluster,
    TopoServer, TopoServerSpec,
};
use multigres_planner::Reason;

use crate::controllers::child::Child;
use crate::controllers::runtime::stores::{Stores, controlled};
use crate::observe::ObjectKey;
use crate::status::Trouble;

/// Prefixes of the labels that the operator sets on children.
const OWN_PREFIXES: [&str; 2] = ["app.kubernetes.io/", "multigres.com/"];

/// Objects that are kept although the spec no longer contains them.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Kept {
    /// Whole children.
    children: BTreeSet<ObjectKey>,
    /// Pools of shards that the spec still contains, with the name of the shard.
    pools: BTreeSet<(String, String)>,
}

/// Adds everything that a protected cluster would lose to its desired children, and adapts the other children so
/// that they continue to serve it. So the kept objects are paused, resumed, repaired and reported like all others.
pub fn keep(cluster: &MultigresCluster, stores: &Stores, children: &mut Children) -> Kept {
    let mut kept = Kept::default();
    if cluster.spec.deletion_protection != Some(true) {
        return kept;
    }
    let paused = cluster.spec.paused.unwrap_or(false);
    if resolve::section_is_managed(&cluster.spec, ChildKind::MultiShard) {
        for shard in controlled(&stores.shards, cluster) {
            // `versions.rs` keeps these.
            if cluster
                .spec
                .database(&shard.spec.database)
                .is_some_and(|it| it.spec.version() != shard.spec.version())
            {
                continue;
            }
            let has_same_name = |wanted: &&mut MultiShard| wanted.name_any() == shard.name_any();
            if let Some(wanted) = children.shards.iter_mut().find(has_same_name) {
                keep_pools(wanted, &shard, &mut kept);
            } else {
                kept.children.insert(ObjectKey::of(&shard));
                let spec = MultiShardSpec { paused, ..shard.spec.clone() };
                children.shards.push(MultiShard { metadata: desired(&shard), spec, status: None });
            }
        }
    }
    let orchs = controlled(&stores.orch, cluster);
    if resolve::section_is_managed(&cluster.spec, ChildKind::MultiOrch) {
        keep_orchs(&orchs, children, paused);
    }
    if resolve::section_is_managed(&cluster.spec, ChildKind::MultiCell) {
        for cell in controlled(&stores.cells, cluster) {
            let root = &cell.spec.global_topology.root_path;
            let is_removed = !cluster.spec.cells.templates.iter().any(|wanted| wanted.name == cell.spec.cell);
            if children.cells.iter().any(|wanted| wanted.name_any() == cell.name_any())
                || in_root(&children.shards, root).next().is_none()
                || (is_removed && !is_used(&cell.spec.cell, in_root(&children.shards, root)))
            {
                continue;
            }
            // The gateways of a unit are reported with its shard.
            if is_removed {
                kept.children.insert(ObjectKey::of(&cell));
                keep_etcd(&controlled(&stores.topo_server, cluster), children, &cell.spec.cell, paused);
            }
            let is_of_root = |orch: &MultiOrch| orch.spec.global_topology.root_path == *root;
            let existing = orchs.iter().find(|orch| is_of_root(orch));
            keep_cell(children.orchs_mut().find(|orch| is_of_root(orch)), existing, &cell.spec.cell);
            let spec = MultiCellSpec { paused, ..cell.spec.clone() };
            children.cells.push(MultiCell { metadata: desired(&cell), spec, status: None });
        }
    }
    kept
}

/// The condition that reports the kept objects.
pub fn trouble(kept: &Kept) -> Option<Trouble> {
    let children = kept.children.iter().map(ToString::to_string);
    let pools = kept.pools.iter().map(|(shard, pool)| format!("pool {pool} of MultiShard {shard}"));
    let parts: Vec<String> = children.chain(pools).collect();
    if parts.is_empty() {
        return None;
    }
    let message = format!(
        "{} would be removed, because the spec no longer contains it, but spec.deletionProtection is true. Add it to the \
         spec again, or set spec.deletionProtection to false to have it removed.",
        parts.join(", ")
    );
    Some(Trouble::lasting(Reason::TurndownBlocked, message))
}

/// True if a cell has instances. A cell is protected only because of them.
fn is_used<'s>(cell: &str, shards: impl Iterator<Item = &'s MultiShard>) -> bool {
    shards.flat_map(|shard| &shard.spec.pools).any(|pool| pool.cell == cell)
}

fn in_root<'s>(shards: &'s [MultiShard], root: &'s str) -> impl Iterator<Item = &'s MultiShard> {
    shards.iter().filter(move |shard| shard.spec.global_topology.root_path == root)
}

/// The metadata with which a child is created: its name, and the labels that the operator sets.
pub fn desired<K: Child>(child: &K) -> ObjectMeta {
    let is_own = |key: &String| OWN_PREFIXES.iter().any(|prefix| key.starts_with(prefix));
    let labels =
        child.labels().iter().filter(|(key, _)| is_own(key) || child.pods().object_labels.contains_key(*key));
    ObjectMeta {
        name: child.meta().name.clone(),
        namespace: child.namespace(),
        labels: Some(labels.map(|(key, value)| (key.clone(), value.clone())).collect()),
        ..ObjectMeta::default()
    }
}

fn keep_pools(wanted: &mut MultiShard, existing: &MultiShard, kept: &mut Kept) {
    for pool in &existing.spec.pools {
        if !wanted.spec.pools.iter().any(|other| other.name == pool.name) {
            wanted.spec.pools.push(pool.clone());
            kept.pools.insert((existing.name_any(), pool.name.clone()));
        }
    }
}

/// Makes the orchestrators continue to manage the shards that are kept.
fn keep_orchs(existing: &[MultiOrch], children: &mut Children, paused: bool) {
    if let Some(MultiOrch { spec, .. }) = &mut children.orch {
        for shard in children.shards.iter().filter(|shard| !shard.spec.unit) {
            if !spec.databases.contains(&shard.spec.database) {
                spec.databases.push(shard.spec.database.clone());
            }
        }
    }
    for orch in existing.iter().filter(|orch| orch.spec.unit.is_some()) {
        let is_wanted = children.unit_orchs.iter().any(|wanted| wanted.spec.unit == orch.spec.unit);
        if !is_wanted && in_root(&children.shards, &orch.spec.global_topology.root_path).next().is_some() {
            let spec = MultiOrchSpec { paused, bring_up_cell: None, ..orch.spec.clone() };
            children.unit_orchs.push(MultiOrch { metadata: desired(orch), spec, status: None });
        }
    }
}

/// Keeps the etcd of a cell, if it has one.
fn keep_etcd(existing: &[TopoServer], children: &mut Children, cell: &str, paused: bool) {
    let is_of_cell = |server: &&TopoServer| server.spec.cell.as_deref() == Some(cell);
    let is_wanted = children.cell_topo_servers.iter().any(|server| is_of_cell(&server));
    if let Some(server) = existing.iter().find(is_of_cell).filter(|_| !is_wanted) {
        let spec = TopoServerSpec { paused, ..server.spec.clone() };
        children.cell_topo_servers.push(TopoServer { metadata: desired(server), spec, status: None });
    }
}

/// Makes an orchestrator continue to run in a cell.
fn keep_cell(orch: Option<&mut MultiOrch>, existing: Option<&MultiOrch>, cell: &str) {
    let before = existing.and_then(|orch| orch.spec.cells.iter().find(|other| other.name == cell));
    if let (Some(orch), Some(before)) = (orch, before)
        && !orch.spec.cells.iter().any(|other| other.name == cell)
    {
        orch.spec.cells.push(before.clone());
    }
}

#[cfg(test)]
mod tests {
    use multigres_crds::v1alpha1::MultiOrchSpec;

    use kube::runtime::reflector;
    use kube::runtime::watcher::Event;
    use multigres_crds::kind::HasKind;
    use serde::Serialize;
    use serde::de::DeserializeOwned;
    use serde_json::json;
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::controllers::runtime::stores::{Resources, Waker};

    const SAMPLE: &str = include_str!("../../../tests/samples/two-cells.yaml");

    fn store<K>(cluster: &MultigresCluster, children: &[K]) -> Resources<K>
    where
        K: HasKind + Clone + DeserializeOwned + Serialize + 'static,
    {
        let (store, mut writer) = reflector::store();
        for child in children {
            let mut child = child.clone();
            let owner = json!([{"apiVersion": "v1", "kind": "MultigresCluster", "name": cluster.name_any(),
                "uid": cluster.uid(), "controller": true}]);
            child.meta_mut().owner_references = serde_json::from_value(owner).unwrap();
            writer.apply_watcher_event(&Event::Apply(child));
        }
        std::mem::forget(writer);
        Resources { store, waker: Waker::for_tests(&CancellationToken::new()).0 }
    }

    /// The kept objects and the desired children, after an edit of the sample cluster.
    fn kept(edit: impl Fn(&mut MultigresCluster)) -> (Kept, Children) {
        kept_since(|_| {}, edit)
    }

    /// Like `kept`, but the sample cluster is also edited before its children are created.
    fn kept_since(
        prepare: impl Fn(&mut MultigresCluster),
        edit: impl Fn(&mut MultigresCluster),
    ) -> (Kept, Children) {
        let mut cluster: MultigresCluster = serde_saphyr::from_str(SAMPLE).unwrap();
        prepare(&mut cluster);
        cluster.metadata.uid = Some("u".to_owned());
        cluster.spec.deletion_protection = Some(true);
        let before = resolve::children(&cluster);
        let stores = Stores {
            clusters: store(&cluster, std::slice::from_ref(&cluster)),
            backups: store(&cluster, &[]),
            topo_server: store(&cluster, &[]),
            admin: store(&cluster, &[]),
            orch: store(&cluster, &before.all().cloned().collect::<Vec<MultiOrch>>()),
            cells: store(&cluster, &before.cells),
            shards: store(&cluster, &before.shards),
        };
        edit(&mut cluster);
        let mut children = resolve::children(&cluster);
        let kept = keep(&cluster, &stores, &mut children);
        (kept, children)
    }

    #[test]
    fn a_protected_cluster_keeps_all_removed_parts() {
        let (nothing, before) = kept(|_| {});
        assert_eq!((nothing, trouble(&Kept::default())), (Kept::default(), None));
        // A cluster that is left with one cell gets a spare orchestrator.
        let orch = before.orch.as_ref().map(|orch| MultiOrchSpec { replicas: 2, ..orch.spec.clone() });

        let remove_all = |cluster: &mut MultigresCluster| {
            cluster.spec.databases = None;
            cluster.spec.cells.templates.pop();
        };
        let (all, after) = kept(remove_all);
        let shards = before.shards.iter().map(ObjectKey::of);
        let expected: BTreeSet<ObjectKey> = shards.chain(before.cells.last().map(ObjectKey::of)).collect();
        assert!(expected.len() >= 2);
        assert_eq!(all.children, expected);
        assert_eq!(after.orch.map(|orch| orch.spec), orch, "orchestrators run where and for what they did");
        assert_eq!(after.shards, before.shards, "the databases stay as they are");
        assert_eq!(after.cells, before.cells, "the cells stay as they are");
        let problem = trouble(&all).unwrap();
        assert_eq!((problem.reason, problem.lasting), (Reason::TurndownBlocked, true));
        assert!(expected.iter().all(|key| problem.message.contains(&key.to_string())), "{}", problem.message);

        let paused = |cluster: &mut MultigresCluster| {
            remove_all(cluster);
            cluster.spec.paused = Some(true);
        };
        assert!(kept(paused).1.shards.iter().all(|shard| shard.spec.paused), "paused with their cluster");

        let unprotected = |cluster: &mut MultigresCluster| {
            remove_all(cluster);
            cluster.spec.deletion_protection = Some(false);
        };
        assert_eq!(kept(unprotected).0, Kept::default());
        let released = |cluster: &mut MultigresCluster| {
            cluster.spec.databases.as_mut().unwrap().managed = Some(false);
        };
        assert_eq!(kept(released).0, Kept::default(), "a release removes nothing");
    }

    #[test]
    fn a_kept_unit_keeps_its_gateways_and_orchestrators() {
        let with_unit = |cluster: &mut MultigresCluster| {
            cluster.spec.databases.as_mut().unwrap().default_database = Some("another".to_owned());
        };
        let (_, before) = kept_since(with_unit, |_| {});
        assert_eq!((before.unit_orchs.len(), before.cells.len()), (1, 4));
        let (kept, after) =
            kept_since(with_unit, |cluster| cluster.spec.databases.as_mut().unwrap().templates.clear());
        assert_eq!(kept.children, before.shards.iter().map(ObjectKey::of).collect());
        assert_eq!((after.orch, after.unit_orchs), (before.orch, before.unit_orchs));
        assert_eq!((after.cells, after.shards), (before.cells, before.shards));
    }

    #[test]
    fn a_cell_without_instances_is_not_kept() {
        let spare = |cluster: &mut MultigresCluster| {
            let mut cell = cluster.spec.cells.templates[0].clone();
            cell.name = "spare".to_owned();
            cluster.spec.cells.templates.push(cell);
        };
        let without = |cluster: &mut MultigresCluster| drop(cluster.spec.cells.templates.pop());
        assert_eq!(kept_since(spare, without).0, Kept::default());
    }

    #[test]
    fn removed_pools_are_kept_in_a_protected_cluster() {
        let (_, before) = kept(|_| {});
        let (pools, after) = kept(|cluster| {
            let database = &mut cluster.spec.databases.as_mut().unwrap().templates[0];
            database.spec.pools.pop();
        });
        assert!(!pools.pools.is_empty() && pools.children.is_empty(), "{pools:?}");
        let names = |children: &Children| {
            let pools = children.shards[0].spec.pools.iter().map(|pool| pool.name.clone());
            pools.collect::<BTreeSet<String>>()
        };
        assert_eq!(names(&after), names(&before));
        assert!(trouble(&pools).unwrap().message.contains("pool "));
    }
}
