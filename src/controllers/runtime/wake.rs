//! Triggers the controllers that depend on a changed object.

use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::{ChildKind, Kind};
use multigres_crds::labels;
use multigres_crds::v1alpha1::MultigresCluster;

use super::stores::{Resources, Stores};
use crate::observe::{Change, ObjectKey, Objects, Observed};

/// Triggers the controllers that created the object or report about it.
pub fn wake(stores: &Stores, change: &Change, objects: &Objects) {
    // The controller that creates a Secret needs no trigger, and the new Secret would also trigger all other shards
    // of the database.
    let is_new_secret = change.key.kind == "Secret" && change.before.is_none();
    if change.before == change.after || is_new_secret {
        return;
    }
    let observed = || change.before.iter().chain(&change.after);
    for owner in observed().filter_map(|observed| observed.owner.as_ref()) {
        if let Some(kind) = Kind::named(&owner.kind) {
            stores.wake(kind, &change.key.namespace, &owner.name);
        }
        // The Secrets of a cluster have the certificate that the pods of all its children present.
        if change.key.kind == "Secret" && Kind::named(&owner.kind) == Some(Kind::Cluster) {
            for (child, _) in objects.controlled_by(&owner.uid) {
                if let Some(kind) = Kind::named(&child.kind) {
                    stores.wake(kind, &child.namespace, &child.name);
                }
            }
        }
    }
    let by_labels = |observed: &&Observed| observed.owner.is_none() || change.key.kind == "Pod";
    for observed in observed().filter(by_labels) {
        wake_by_labels(stores, &change.key, observed, objects);
    }
}

/// Triggers the controller for each cluster that wants a PodMonitor.
pub fn wake_monitored(clusters: &Resources<MultigresCluster>) {
    for cluster in clusters.state() {
        if cluster.spec.pod_monitor().is_some() {
            clusters.waker.wake(ObjectRef::from_obj(&*cluster));
        }
    }
}

/// Triggers the controllers of objects without a controlling child: standalone children, volumes that outlive their
/// shard, instances of a shard, and Secrets of a database.
fn wake_by_labels(stores: &Stores, key: &ObjectKey, observed: &Observed, objects: &Objects) {
    const SHARD: Kind = Kind::Child(ChildKind::MultiShard);
    let Some(cluster) = observed.labels.get(labels::CLUSTER) else { return };
    if !matches!(key.kind.as_str(), "Pod" | "Secret") {
        stores.wake(Kind::Cluster, &key.namespace, cluster);
    }
    let identity: &[&str] = match key.kind.as_str() {
        "PersistentVolumeClaim" | "Pod" => &[labels::DATABASE, labels::TABLE_GROUP, labels::SHARD],
        "Secret" => &[labels::DATABASE],
        _ => return,
    };
    let is_concerned = |candidate: &ObjectKey, other: &Observed| {
        candidate.kind == SHARD.as_str()
            && identity.iter().all(|key| other.labels.get(*key) == observed.labels.get(*key))
    };
    for (shard, _) in objects.of_cluster(&key.namespace, cluster, is_concerned) {
        stores.wake(SHARD, &shard.namespace, &shard.name);
    }
}
