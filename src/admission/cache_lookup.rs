//! Lets the rules of admission read other objects from the operator's caches.

use std::collections::BTreeSet;
use std::sync::Arc;

use k8s_openapi::jiff::Timestamp;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::{Resource, ResourceExt};
use multigres_crds::kind::{ChildKind, Kind, StoredObject};
use multigres_crds::resolve::{ChildType, Children};
use multigres_crds::v1alpha1::{MultigresBackup, MultigresCluster, StringMap};
use multigres_crds::{children_by, with_child_type};
use multigres_webhooks::knowledge::footprint::{Footprint, Neighbor};
use multigres_webhooks::knowledge::lookup::{Claim, Existing, Known, Lookup, StorageClass};
use serde::Serialize;

use crate::build::POD_MONITOR;
use crate::clock::time_of_day;
use crate::controllers::Caches;
use crate::observe::{Classes, ClusterIndex};

/// Answers the rules' questions from the operator's caches.
pub(super) struct CacheLookup {
    pub caches: Vec<Caches>,
    pub cluster_index: Arc<ClusterIndex>,
    pub classes: Arc<Classes>,
}

impl CacheLookup {
    /// True if all caches of a kind are complete.
    fn knows(&self, kind: &str) -> bool {
        self.caches.iter().all(|caches| caches.objects.is_complete(kind))
    }
}

impl Lookup for CacheLookup {
    fn synced(&self) -> bool {
        self.knows("MultigresCluster")
    }

    fn cluster(&self, namespace: &str, name: &str) -> Option<Arc<MultigresCluster>> {
        let reference = ObjectRef::new(name).within(namespace);
        self.caches.iter().find_map(|caches| caches.stores.clusters.get(&reference))
    }

    fn cluster_names(&self, namespace: &str) -> Known<BTreeSet<String>> {
        if !self.synced() {
            return Known::NotYet;
        }
        let all = self.caches.iter().flat_map(|caches| caches.stores.clusters.state());
        let here = all.filter(|cluster| cluster.namespace().as_deref() == Some(namespace));
        Known::Yes(here.map(|cluster| cluster.name_any()).collect())
    }

    fn neighbors(&self, of: &Footprint) -> Known<Vec<Arc<Neighbor>>> {
        if !self.synced() {
            return Known::NotYet;
        }
        Known::Yes(self.cluster_index.neighbors(of))
    }

    fn child(&self, kind: ChildKind, namespace: &str, name: &str) -> Known<Option<Existing>> {
        if !self.knows(kind.as_str()) {
            return Known::NotYet;
        }
        let find =
            |caches: &Caches| with_child_type!(kind, K => existing(caches.stores.of::<K>(), namespace, name));
        Known::Yes(self.caches.iter().find_map(find))
    }

    fn controlled_children(&self, cluster: &MultigresCluster) -> Known<Children> {
        if !ChildKind::ALL.iter().all(|kind| self.knows(kind.as_str())) {
            return Known::NotYet;
        }
        let reference = ObjectRef::from_obj(cluster);
        let mut stores = self.caches.iter().map(|caches| &caches.stores);
        let of_namespace = stores.find(|stores| stores.clusters.get(&reference).is_some());
        of_namespace.map_or(Known::NotYet, |stores| Known::Yes(stores.controlled_children(cluster)))
    }

    fn children(&self, namespace: &str, cluster: &str) -> Known<Children> {
        if !ChildKind::ALL.iter().all(|kind| self.knows(kind.as_str())) {
            return Known::NotYet;
        }
        Known::Yes(children_by!(K => {
            let all = self.caches.iter().flat_map(|caches| caches.stores.of::<K>().state());
            let own = all.filter(|child| child.cluster() == cluster && child.namespace_str() == namespace);
            own.map(Arc::unwrap_or_clone)
        }))
    }

    fn has_others_children(&self, namespace: &str, cluster: &str) -> Known<bool> {
        if !ChildKind::ALL.iter().all(|kind| self.knows(kind.as_str())) {
            return Known::NotYet;
        }
        Known::Yes(self.caches.iter().any(|caches| caches.objects.has_others_children(namespace, cluster)))
    }

    fn cells(&self, namespace: &str, cluster: &str) -> Known<BTreeSet<String>> {
        if !self.knows(ChildKind::MultiCell.as_str()) {
            return Known::NotYet;
        }
        let all = self.caches.iter().flat_map(|caches| caches.stores.cells.state());
        let of_cluster =
            all.filter(|cell| cell.spec.cluster == cluster && cell.namespace().as_deref() == Some(namespace));
        Known::Yes(
            of_cluster.filter(|cell| cell.spec.unit.is_none()).map(|cell| cell.spec.cell.clone()).collect(),
        )
    }

    fn databases(&self, namespace: &str, cluster: &str) -> Known<BTreeSet<String>> {
        if !self.synced() || !self.knows(ChildKind::MultiShard.as_str()) {
            return Known::NotYet;
        }
        let all = self.caches.iter().flat_map(|caches| caches.stores.shards.state());
        let of_cluster = all
            .filter(|shard| shard.spec.cluster == cluster && shard.namespace().as_deref() == Some(namespace));
        Known::Yes(of_cluster.map(|shard| shard.spec.database.clone()).collect())
    }

    fn backups(&self, namespace: &str, cluster: &str, database: &str) -> Known<Vec<Arc<MultigresBackup>>> {
        if !self.knows(Kind::Backup.as_str()) {
            return Known::NotYet;
        }
        let all = self.caches.iter().flat_map(|caches| caches.stores.backups.state());
        let is_of = |backup: &Arc<MultigresBackup>| {
            backup.spec.cluster == cluster
                && backup.spec.database == database
                && backup.namespace().as_deref() == Some(namespace)
        };
        Known::Yes(all.filter(is_of).collect())
    }

    fn now(&self) -> Known<Timestamp> {
        Known::Yes(time_of_day())
    }

    fn has_topo_server(&self, namespace: &str, cluster: &str) -> Known<bool> {
        if !self.knows(ChildKind::TopoServer.as_str()) {
            return Known::NotYet;
        }
        let all = self.caches.iter().flat_map(|caches| caches.stores.topo_server.state());
        let mut global = all.filter(|etcd| etcd.spec.cell.is_none());
        Known::Yes(global.any(|etcd| etcd.spec.cluster == cluster && etcd.namespace_str() == namespace))
    }

    fn storage_classes(&self) -> Known<Vec<StorageClass>> {
        self.classes.storage()
    }

    fn priority_classes(&self) -> Known<BTreeSet<String>> {
        self.classes.priority()
    }

    fn has_pod_monitors(&self) -> Known<bool> {
        // All caches have the same API server.
        let served = self.caches.iter().find_map(|caches| caches.objects.is_served(POD_MONITOR));
        served.map_or(Known::NotYet, Known::Yes)
    }

    fn claims(&self, namespace: &str, of: &StringMap) -> Known<Vec<Claim>> {
        const KIND: &str = "PersistentVolumeClaim";
        if !self.knows(KIND) {
            return Known::NotYet;
        }
        let found = self.caches.iter().flat_map(|caches| caches.objects.labeled(namespace, KIND, of));
        Known::Yes(found.filter_map(|(_, object)| object.claim.map(|claim| *claim)).collect())
    }
}

/// The cached state of a child.
fn existing<K>(store: &Store<K>, namespace: &str, name: &str) -> Option<Existing>
where
    K: Resource<DynamicType = ()> + Clone + Serialize,
{
    let object = store.get(&ObjectRef::new(name).within(namespace))?;
    let owners = object.meta().owner_references.iter().flatten();
    let controller = owners.into_iter().find(|owner| owner.controller == Some(true)).cloned();
    let spec = serde_json::to_value(object.as_ref()).ok()?.get_mut("spec")?.take();
    Some(Existing { controller, spec })
}
