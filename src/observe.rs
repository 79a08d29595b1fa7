//! Small projections of the operator's objects, which watches keep up to date.
//!
//! A cluster consists of about forty-five objects, and the memory should suffice for a thousand clusters. So a
//! projection has only what decisions need, and stores short strings inline. Everything else is reduced to a digest,
//! which shows if the object has changed since it was last compared in full.

mod autoscalers;
mod classes;
mod cluster_index;
mod instance;
mod job;
mod placement;
mod projection;
mod received;
mod watch;

use std::borrow::Borrow;
use std::collections::hash_map::Entry;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::hash::Hash;
use std::sync::Arc;

use compact_str::CompactString;
use kube::{Resource, ResourceExt};
use multigres_crds::kind::{ChildKind, StoredObject};
use multigres_crds::labels;
use multigres_crds::v1alpha1::StringMap;
use parking_lot::{RwLock, RwLockReadGuard};

use crate::per_object::Entries;

pub use classes::Classes;
pub use cluster_index::ClusterIndex;
pub use instance::{COPY_DATA, FailedCheck, Instance, NO_IMAGE};
pub use placement::PodPlacement;
pub use projection::{Agent, Observed, Owner, Workload, content};
pub use received::Received;
pub use watch::{LAST_APPLIED, Scope, observe_objects, observe_optional, observe_resources};
pub(crate) use watch::{WATCH_SECONDS, watch_backoff};

/// Identifies an object.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ObjectKey {
    /// Kind of the object. All kinds that the operator creates have different names.
    pub(crate) kind: CompactString,
    /// Namespace of the object.
    pub(crate) namespace: CompactString,
    /// Name of the object.
    pub(crate) name: CompactString,
}

impl ObjectKey {
    /// The key of an object.
    pub fn new(kind: &str, namespace: &str, name: &str) -> Self {
        Self { kind: kind.into(), namespace: namespace.into(), name: name.into() }
    }

    /// The key of a typed object.
    pub fn of<K: Resource<DynamicType = ()>>(object: &K) -> Self {
        Self::new(&K::kind(&()), object.namespace_str(), &object.name_any())
    }
}

impl std::fmt::Display for ObjectKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.kind, self.name)
    }
}

/// A change of an object.
#[derive(Clone, Debug)]
pub struct Change {
    /// The object.
    pub key: ObjectKey,
    /// The previous state, if it was known.
    pub before: Option<Observed>,
    /// The new state, if the object still exists.
    pub after: Option<Observed>,
}

impl Change {
    /// True if the previous object is being deleted, is gone, or was replaced by another one with the same name.
    pub fn ends(&self) -> bool {
        let lives = |object: &Observed| !object.deleting;
        let Some(before) = self.before.as_ref().filter(|object| lives(object)) else { return false };
        !self.after.as_ref().is_some_and(|after| lives(after) && after.uid == before.uid)
    }
}

/// All objects with a cluster's label, indexed by cluster and by controller.
#[derive(Debug, Default)]
pub struct Objects(RwLock<Index>);

#[derive(Debug, Default)]
struct Index {
    /// Kinds whose initial list is complete.
    complete: HashSet<String>,
    /// True for each kind of another operator that the API server has. Kinds that have not been requested are missing.
    served: HashMap<String, bool>,
    /// In boxes, because up to half of a large map is empty.
    objects: HashMap<Arc<ObjectKey>, Box<Observed>>,
    /// By namespace and cluster, because most queries are about one cluster.
    clusters: Groups<(CompactString, CompactString)>,
    /// By the uid of the controller.
    controlled: Groups<CompactString>,
    /// The number of children that each cluster controls, by namespace and cluster. The name is empty for children
    /// without a cluster.
    children: HashMap<CompactString, HashMap<CompactString, usize>>,
}

/// Sets of objects that share a key.
#[derive(Debug)]
struct Groups<K>(HashMap<K, BTreeSet<Arc<ObjectKey>>>);

impl Objects {
    /// The projection of an object.
    pub fn get(&self, key: &ObjectKey) -> Option<Observed> {
        self.read().objects.get(key).map(|object| Observed::clone(object))
    }

    /// The objects of a cluster that satisfy a condition.
    pub fn of_cluster(
        &self,
        namespace: &str,
        cluster: &str,
        matches: impl Fn(&ObjectKey, &Observed) -> bool,
    ) -> Vec<(ObjectKey, Observed)> {
        let index = self.read();
        let cluster = (namespace.into(), cluster.into());
        index
            .group(&index.clusters, &cluster)
            .filter(|(key, object)| matches(key, object))
            .map(|(key, object)| (key.clone(), object.clone()))
            .collect()
    }

    /// Objects of a kind that have all of these labels. Only objects with a cluster's label are watched.
    pub fn labeled(&self, namespace: &str, kind: &str, wanted: &StringMap) -> Vec<(ObjectKey, Observed)> {
        let Some(cluster) = wanted.get(labels::CLUSTER) else { return Vec::new() };
        self.of_cluster(namespace, cluster, |key, object| key.kind == kind && object.has_labels(wanted))
    }

    /// True if the initial list of a kind is complete. Before that, a missing object means nothing.
    pub fn is_complete(&self, kind: &str) -> bool {
        self.read().complete.contains(kind)
    }

    fn mark_complete(&self, kind: &str) {
        self.0.write().complete.insert(kind.to_owned());
    }

    /// True if the API server has a kind that belongs to another operator. None if it has not answered yet.
    pub fn is_served(&self, kind: &str) -> Option<bool> {
        self.read().served.get(kind).copied()
    }

    fn note_served(&self, kind: &str, is_served: bool) {
        self.0.write().served.insert(kind.to_owned(), is_served);
    }

    fn mark_absent(&self, kind: &str) {
        self.note_served(kind, false);
        self.0.write().complete.remove(kind);
    }

    /// The objects that an owner controls.
    pub fn controlled_by(&self, uid: &str) -> Vec<(ObjectKey, Observed)> {
        let index = self.read();
        let objects = index.group(&index.controlled, uid);
        objects.map(|(key, object)| (key.clone(), object.clone())).collect()
    }

    /// True if a namespace has children that this cluster does not control.
    pub fn has_others_children(&self, namespace: &str, cluster: &str) -> bool {
        let index = self.read();
        index
            .children
            .get(namespace)
            .is_some_and(|by_cluster| by_cluster.keys().any(|other| other != cluster))
    }

    /// Stores the new state of an object.
    fn put(&self, key: ObjectKey, after: Observed) -> Change {
        let mut index = self.0.write();
        let before = index.remove(&key);
        let after = index.with_shared_parts(after);
        index.insert(key.clone(), after.clone());
        Change { key, before, after: Some(after) }
    }

    /// Removes a deleted object.
    fn remove(&self, key: ObjectKey) -> Change {
        let before = self.0.write().remove(&key);
        Change { key, before, after: None }
    }

    /// The known objects of a kind.
    fn keys_of(&self, kind: &str) -> Vec<ObjectKey> {
        let index = self.read();
        index.objects.keys().filter(|key| key.kind == kind).map(|key| ObjectKey::clone(key)).collect()
    }

    /// The uids of all known objects.
    pub fn uids(&self) -> HashSet<String> {
        self.read().objects.values().map(|object| object.uid.clone()).collect()
    }

    fn read(&self) -> RwLockReadGuard<'_, Index> {
        self.0.read()
    }
}

/// Watches remove deleted objects, so there is nothing to do here except count.
impl Entries for Objects {
    fn forget(&self, _: &str) {}

    fn keep_only(&self, _: &dyn Fn(&str) -> bool) {}

    fn count(&self) -> usize {
        let index = self.read();
        index.objects.len() + index.clusters.0.len() + index.controlled.0.len() + index.children.len()
    }
}

impl Index {
    fn group<'a, K, Q>(
        &'a self,
        groups: &'a Groups<K>,
        of: &Q,
    ) -> impl Iterator<Item = (&'a ObjectKey, &'a Observed)>
    where
        K: Borrow<Q> + Eq + Hash,
        Q: Eq + Hash + ?Sized,
    {
        let keys = groups.0.get(of).into_iter().flatten();
        keys.filter_map(|key| Some((&**key, &**self.objects.get(key)?)))
    }

    /// Lets an object share its controller and its labels with another object of the same controller. Most have the
    /// same, and they would take half of the memory of a projection.
    fn with_shared_parts(&self, mut object: Observed) -> Observed {
        let Some(owner) = object.owner.clone() else { return object };
        let siblings = || self.group(&self.controlled, owner.uid.as_str()).map(|(_, sibling)| sibling);
        let with_owner = siblings().find(|sibling| sibling.owner.as_ref() == Some(&owner));
        let with_labels = siblings().find(|sibling| sibling.labels == object.labels);
        if let Some(sibling) = with_owner {
            object.owner.clone_from(&sibling.owner);
        }
        if let Some(sibling) = with_labels {
            object.labels = sibling.labels.clone();
        }
        object
    }

    fn insert(&mut self, key: ObjectKey, object: Observed) {
        let key = Arc::new(key);
        if ChildKind::named(&key.kind).is_some() {
            let children = self.children.entry(key.namespace.clone()).or_default();
            *children.entry(object.cluster_in_control().into()).or_default() += 1;
        }
        if let Some(owner) = &object.owner {
            self.controlled.insert(owner.uid.clone(), &key);
        }
        if let Some(cluster) = object.labels.get(labels::CLUSTER) {
            self.clusters.insert((key.namespace.clone(), cluster.clone()), &key);
        }
        self.objects.insert(key, Box::new(object));
    }

    fn remove(&mut self, key: &ObjectKey) -> Option<Observed> {
        let removed = self.objects.remove(key)?;
        if ChildKind::named(&key.kind).is_some()
            && let Entry::Occupied(mut children) = self.children.entry(key.namespace.clone())
        {
            let cluster = removed.cluster_in_control();
            let left = children.get().get(cluster).map_or(0, |count| count - 1);
            if left > 0 {
                children.get_mut().insert(cluster.into(), left);
            } else {
                children.get_mut().remove(cluster);
            }
            if children.get().is_empty() {
                children.remove();
            }
        }
        if let Some(owner) = &removed.owner {
            self.controlled.remove(&owner.uid, key);
        }
        if let Some(cluster) = removed.labels.get(labels::CLUSTER) {
            self.clusters.remove(&(key.namespace.clone(), cluster.clone()), key);
        }
        Some(*removed)
    }
}

impl<K> Default for Groups<K> {
    fn default() -> Self {
        Self(HashMap::new())
    }
}

impl<K: Eq + Hash> Groups<K> {
    fn insert(&mut self, group: K, key: &Arc<ObjectKey>) {
        self.0.entry(group).or_default().insert(key.clone());
    }

    fn remove(&mut self, group: &K, key: &ObjectKey) {
        if let Some(keys) = self.0.get_mut(group) {
            keys.remove(key);
            if keys.is_empty() {
                self.0.remove(group);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn object(cluster: &str, owner: &str) -> Observed {
        let owner = json!({"controller": true, "kind": "MultiCell", "name": "o", "uid": owner});
        Observed::project(&json!({
            "kind": "Service",
            "metadata": {"labels": {labels::CLUSTER: cluster}, "ownerReferences": [owner]},
        }))
    }

    #[test]
    fn objects_are_found_by_cluster_label_and_owner() {
        let known = Objects::default();
        let key = |name: &str| ObjectKey::new("Service", "ns", name);
        let of = |cluster: &str| -> Vec<String> {
            let found = known.of_cluster("ns", cluster, |_, _| true).into_iter();
            found.map(|(key, _)| key.name.to_string()).collect()
        };
        known.put(key("a"), object("one", "1"));
        known.put(key("b"), object("one", "2"));
        known.put(key("c"), object("other", "1"));
        assert_eq!((of("one"), of("other")), (vec!["a".to_owned(), "b".to_owned()], vec!["c".to_owned()]));
        assert_eq!(known.controlled_by("1").len(), 2);
        assert!(known.of_cluster("elsewhere", "one", |_, _| true).is_empty());
        assert!(known.of_cluster("ns", "one", |key, _| key.name == "z").is_empty());

        // When an object changes, it may leave a group.
        known.put(key("a"), object("other", "2"));
        known.remove(key("c"));
        assert_eq!((of("one"), of("other")), (vec!["b".to_owned()], vec!["a".to_owned()]));
        assert_eq!(known.controlled_by("2").len(), 2);
        assert!(known.controlled_by("1").is_empty() && known.get(&key("c")).is_none());
        for name in ["a", "b"] {
            known.remove(key(name));
        }
        let index = known.read();
        assert!(index.objects.is_empty() && index.clusters.0.is_empty() && index.controlled.0.is_empty());
    }

    #[test]
    fn objects_of_one_controller_share_equal_parts() {
        let known = Objects::default();
        let put = |name: &str, cluster: &str, owner: &str| {
            let key = ObjectKey::new("Service", "ns", name);
            known.put(key.clone(), object(cluster, owner));
            known.get(&key).unwrap()
        };
        let first = put("a", "one", "1");
        for (cluster, owner, has_same_owner, has_same_labels) in
            [("one", "1", true, true), ("other", "1", true, false), ("one", "2", false, false)]
        {
            let second = put("b", cluster, owner);
            let owners = [&first, &second].map(|object| object.owner.as_ref().unwrap());
            assert!(owners[1].uid == owner && second.has_label(labels::CLUSTER, cluster));
            assert_eq!(Arc::ptr_eq(owners[0], owners[1]), has_same_owner, "{cluster} {owner}");
            assert_eq!(Arc::ptr_eq(&first.labels, &second.labels), has_same_labels, "{cluster} {owner}");
        }
    }

    #[test]
    fn children_are_found_by_their_controlling_cluster() {
        let known = Objects::default();
        let key = |name: &str| ObjectKey::new("MultiCell", "ns", name);
        let child = |kind: &str, name: &str| {
            let owner = json!({"controller": true, "kind": kind, "name": name, "uid": "u"});
            Observed::project(&json!({"kind": "MultiCell", "metadata": {"ownerReferences": [owner]}}))
        };
        let others = |cluster: &str| known.has_others_children("ns", cluster);
        assert!(!others("c"));
        known.put(key("a"), child("MultigresCluster", "c"));
        known.put(key("b"), child("MultigresCluster", "c"));
        known.put(ObjectKey::new("Service", "ns", "s"), child("MultigresCluster", "d"));
        assert!(!others("c") && others("d") && !known.has_others_children("elsewhere", "d"));
        // A child whose controller is not a cluster.
        known.put(key("b"), child("Other", "c"));
        assert!(others("c"));
        known.remove(key("b"));
        assert!(!others("c") && others("d"));
        known.remove(key("a"));
        assert!(!others("d") && known.read().children.is_empty());
    }
}
