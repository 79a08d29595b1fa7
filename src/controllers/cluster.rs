//! Reconciles a cluster: applies, releases or deletes its children, and summarizes their status.

mod bring_up;
mod cell_etcd;
mod hibernation;
mod internal_tls;
mod kept_parts;
mod leading_shard;
#[cfg(test)]
mod series;
mod shared_gateways;
mod stalled;
mod tls_rollout;
mod upgrade;
mod versions;
mod volumes;
mod window;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;
use kube::runtime::watcher::Event;
use multigres_certs::PeerSecrets;
use multigres_crds::kind::{ChildKind, Kind, StoredObject};
use multigres_crds::resolve::{self, ChildType, Children};
use multigres_crds::v1alpha1::*;
use multigres_crds::{children_by, labels};
use multigres_planner::{Moment, Reason};
use multigres_webhooks::knowledge::footprint::{Conflict, Neighbor};
use serde_json::json;

use super::child::objects::{Application, apply};
use super::child::{ContextWith, finalizer, topology};
use super::runtime::context::Error;
use super::runtime::controller::Controlled;
use super::runtime::intervals::{POLL_INTERVAL, RESYNC_INTERVAL, cache_poll};
use super::runtime::reported::Reported;
use super::runtime::stores::{StoredKind, Stores, find};
use crate::build::{self, Manifest, POD_MONITOR};
use crate::events::EventReason;
use crate::observe::{ClusterIndex, ObjectKey, Observed};
use crate::per_object::{Memories, PerObject};
use crate::status::{ClusterView, Trouble, cluster_status, conditions};

pub type Context = ContextWith<Memory>;

/// The state of the controller of clusters.
pub struct Memory {
    clusters: PerObject<Remembered>,
    /// Orchestrators whose startup is complete. The caches may not show it yet.
    bring_ups: PerObject<()>,
    /// The time at which the certificate of the components of each cluster expires, for metrics.
    pub certificate_expiry: PerObject<SystemTime>,
    /// Clusters whose upgrade has begun to roll out. Their cached statuses may not show it yet.
    turns: PerObject<()>,
}

/// The state about one cluster.
#[derive(Default)]
struct Remembered {
    /// The reason for which it was last reported as stalled.
    stall: Reported,
    /// The generation in which its own topology root had no registration of a unit.
    clean_root: Option<i64>,
    /// The certificate of its components and the authority, and when they were last valid.
    internal_tls: Option<(PeerSecrets, Moment)>,
}

impl Memory {
    pub fn new(memories: &Memories) -> Self {
        Self {
            clusters: PerObject::new(memories, "clusters"),
            bring_ups: PerObject::new(memories, "bring-ups"),
            certificate_expiry: PerObject::new(memories, "internal expiry"),
            turns: PerObject::new(memories, "turns"),
        }
    }

    /// Reads or changes the state about a cluster.
    fn with<T>(&self, cluster: &MultigresCluster, change: impl FnOnce(&mut Remembered) -> T) -> T {
        self.clusters.update(cluster.uid_str(), change)
    }
}

impl Controlled for MultigresCluster {
    type Context = Context;

    async fn reconcile(self: Arc<Self>, cx: Context) -> Result<Option<Duration>, Error> {
        Box::pin(reconcile(self, cx)).await
    }

    fn follow(clusters: Arc<ClusterIndex>) -> impl FnMut(&Event<Self>) + Send + 'static {
        clusters.follow()
    }
}

/// Reconciles the children of a cluster, and writes its status.
async fn reconcile(cluster: Arc<MultigresCluster>, cx: Context) -> Result<Option<Duration>, Error> {
    let uid = cluster.uid().unwrap_or_default();
    if cluster.metadata.deletion_timestamp.is_some() {
        // Garbage collection deletes the children, also without the operator.
        return Ok(None);
    }
    let (cluster, unmigrated) = match upgrade::migrate(&cluster, &cx).await {
        Some((migrated, trouble)) => (Arc::new(migrated), trouble),
        None => (cluster, None),
    };
    if !paused(&cluster) && hibernation::is_due(&cluster, &cx) {
        return Box::pin(hibernation::reconcile(&cluster, &cx, unmigrated.is_none())).await;
    }
    let mut children = resolve::children(&cluster);
    let bring_up_ends =
        if paused(&cluster) { None } else { bring_up::limit_to_one_cell(&cluster, &cx, &mut children).await };
    leading_shard::keep(&cx, &mut children.shards);
    let kept = kept_parts::keep(&cluster, &cx.stores, &mut children);
    let (changes, upgrade) = upgrade::hold(&cluster, &cx, &mut children).await;
    let (tls, unstaged) = tls_rollout::advance(&cluster, &cx, &mut children).await;
    let unsecured = volumes::defer_delete(&cx, &mut children.shards).await;
    let waits = changes.as_ref().is_some_and(ChangesStatus::are_waiting);
    let versions = Box::pin(versions::arrange(&cluster, &cx, &mut children, !waits)).await;
    let mut troubles = conflicts(&cluster, &cx.cluster_index);
    troubles.extend(unstaged);
    let versions = versions.map_err(|trouble| troubles.push(trouble)).unwrap_or_default();
    // A version that is replaced learns that first.
    let mut manifests = build::manifests(&versions.aside);
    let aside = manifests.len();
    manifests.extend(build::manifests(&children));
    manifests.extend(build::pod_monitor(&cluster));
    let mut applied = Application::default();
    if paused(&cluster) {
        applied = pause_children(&cluster, &cx, &uid).await;
        troubles.append(&mut applied.troubles);
    } else if troubles.is_empty() {
        let held = if waits { &children.cell_topo_servers[..] } else { &[] };
        if tls.as_ref().is_none_or(|tls| tls.stage != TlsStage::Off) {
            troubles.extend(internal_tls::ensure(&cluster, held, upgrade.as_ref(), &cx).await.err());
        }
        if troubles.is_empty() || internal_tls::may_start(&cluster, &cx) {
            // Before all PodMonitors are known, an existing one would seem to be missing. Afterwards, the cluster
            // is reconciled again.
            let monitors_known = cx.objects.is_complete(POD_MONITOR);
            let may_be_applied =
                |manifest: &&Manifest| monitors_known || manifest.resource.kind != POD_MONITOR;
            applied = apply(cluster.as_ref(), &cx, manifests.iter().filter(may_be_applied)).await;
            troubles.append(&mut applied.troubles);
            troubles.extend(prune(&cluster, &cx, &manifests, &uid).await);
            troubles.extend(kept_parts::trouble(&kept));
            troubles.extend(unsecured);
        }
    }
    let mut view = view(&cluster, &cx, &children, &manifests[aside..], &troubles, &applied).await;
    let exchange_poll = (!versions.troubles.is_empty()).then_some(POLL_INTERVAL);
    view.troubles.extend(versions.troubles);
    view.versions = versions.statuses;
    let manages_shards = resolve::section_is_managed(&cluster.spec, ChildKind::MultiShard);
    let shards = if manages_shards { &children.shards } else { &view.children.shards };
    let sharing = shared_gateways::reconcile(&cluster, &cx, shards).await;
    view.troubles.extend(sharing.trouble);
    let window_opens =
        window::opens_in(changes.as_ref(), cx.clock.now().0).map(|left| left.min(RESYNC_INTERVAL));
    // No watch of the cluster reports its turn, its approval or its last backup.
    let upgrade_poll = upgrade.is_some().then_some(POLL_INTERVAL);
    let tls_poll = tls.as_ref().and_then(tls_rollout::next_poll);
    view.tls = tls;
    (view.changes, view.upgrade, view.is_unmigrated) = (changes, upgrade, unmigrated.is_some());
    view.troubles.extend(unmigrated);
    let status_delay = write_status(&cluster, &cx, &view).await?;
    // Changes of an external etcd trigger no reconciliation, so it is polled.
    let external_poll = (!view.topology_managed).then_some(POLL_INTERVAL);
    let cache_poll = cache_poll(&applied.uncached);
    let polls = [
        external_poll,
        bring_up_ends,
        sharing.next_poll,
        window_opens,
        upgrade_poll,
        tls_poll,
        exchange_poll,
        status_delay,
        cache_poll,
    ];
    let next_poll = polls.into_iter().flatten().min();
    Ok(Some(cx.next_reconciliation(Kind::Cluster, &uid, &troubles, next_poll)))
}

fn paused(cluster: &MultigresCluster) -> bool {
    cluster.spec.paused.unwrap_or(false)
}

/// Finds conflicts with an older cluster. Admission refuses them, but it cannot see two clusters that are created
/// at the same moment. In this case, the younger one gets no children.
fn conflicts(cluster: &MultigresCluster, cluster_index: &ClusterIndex) -> Vec<Trouble> {
    let own = Neighbor::of(cluster);
    let others = cluster_index.neighbors(&own.footprint).into_iter();
    let older = others.filter(|other| own.footprint.is_younger_than(&other.footprint));
    let trouble = |other: Arc<Neighbor>| {
        let other_name = format!("MultigresCluster {}/{}", other.footprint.namespace, other.footprint.name);
        let (reason, message) = match own.conflict(&other)? {
            Conflict::Topology => (
                Reason::TopologyConflict,
                format!(
                    "{other_name} is older and uses the same topology; rootPath cannot be changed, so create this \
                     cluster again with another one"
                ),
            ),
            Conflict::Name => (
                Reason::NameTaken,
                format!(
                    "{other_name} is older and creates objects with the same names; create this cluster again with \
                     another name"
                ),
            ),
        };
        Some(Trouble::lasting(reason, message))
    };
    older.filter_map(trouble).collect()
}

/// Pauses the children of a paused cluster, and passes on only `Retain` and the withdrawal of a cutover.
async fn pause_children(cluster: &MultigresCluster, cx: &Context, uid: &str) -> Application {
    let mut result = Application::default();
    for (key, _) in cx.objects.controlled_by(uid) {
        let Some(kind) = ChildKind::named(&key.kind) else { continue };
        let mut fields = volumes::retaining(cluster, kind).unwrap_or_default();
        fields["paused"] = json!(true);
        if kind == ChildKind::MultiShard
            && let Some(shard) = cx.stores.shards.get(&ObjectRef::new(&key.name).within(&key.namespace))
            && is_withdrawn(cluster, &shard.spec)
        {
            fields["importFrom"] = json!({ "cutover": null });
        }
        match cx.applier.amend(&kind.resource(), &key, uid, "pause", fields).await {
            Ok(version) => result.versions.extend(version.map(|version| (key, version))),
            Err(error) => result.troubles.push(Trouble::from(&error)),
        }
    }
    result
}

/// True if a shard has a cutover that the spec of its cluster no longer asks for.
fn is_withdrawn(cluster: &MultigresCluster, shard: &MultiShardSpec) -> bool {
    let wanted =
        cluster.spec.database(&shard.database).and_then(|database| database.spec.import_from.as_deref());
    shard.import_from.as_deref().is_some_and(|from| from.starts_cutover(wanted))
}

/// Deletes objects that the cluster controls but no longer wants. Children whose section is no longer managed are
/// released instead.
async fn prune(cluster: &MultigresCluster, cx: &Context, manifests: &[Manifest], uid: &str) -> Vec<Trouble> {
    let mut troubles = Vec::new();
    let wanted: Vec<ObjectKey> = manifests.iter().map(Manifest::key).collect();
    cx.applier.keep_only(uid, &wanted);
    for (key, observed) in cx.objects.controlled_by(uid) {
        let child = ChildKind::named(&key.kind);
        let is_ours = child.is_some() || key.kind == POD_MONITOR;
        if !is_ours || observed.deleting || wanted.contains(&key) {
            continue;
        }
        let result = if let Some(kind) = child {
            release_or_delete(cluster, cx, kind, &key, &observed, uid).await
        } else {
            let deleted = cx.applier.delete(&build::pod_monitors(), &key, &observed).await;
            deleted.map_err(|error| Trouble::from(&error))
        };
        troubles.extend(result.err());
    }
    troubles
}

async fn release_or_delete(
    cluster: &MultigresCluster,
    cx: &Context,
    kind: ChildKind,
    key: &ObjectKey,
    observed: &Observed,
    uid: &str,
) -> Result<(), Trouble> {
    let resource = kind.resource();
    // The etcd of a cell belongs to the section of the cells.
    let etcd_of = observed.labels.get(labels::CELL).filter(|_| kind == ChildKind::TopoServer);
    let is_managed =
        resolve::section_is_managed(&cluster.spec, etcd_of.map_or(kind, |_| ChildKind::MultiCell));
    if is_managed && !volumes::may_delete(cluster, cx, kind, key).await? {
        return Ok(());
    }
    if let Some(cell) = etcd_of.filter(|_| is_managed) {
        cell_etcd::prepare(cluster, cx, cell).await?;
    }
    if is_managed && kind == ChildKind::MultiCell && has_registered_instances(cx, key) {
        return Ok(());
    }
    let (reason, note, result) = if is_managed {
        let note = format!(
            "Deleted {key}, which the spec no longer contains; its volumes are kept unless persistentVolumeClaimRetentionPolicy says otherwise"
        );
        (EventReason::Deleted, note, cx.applier.delete(&resource, key, observed).await)
    } else {
        let note = format!("Released {key}: the operator no longer manages it, and you can edit it");
        (EventReason::Released, note, cx.applier.release(&resource, key, uid).await)
    };
    result.map_err(|error| Trouble::from(&error))?;
    cx.events.once(cluster, reason, note).await;
    Ok(())
}

/// True if a cell still has instances, and its deletion would remove its record from an external topology. Without
/// the record, other components would not find these instances, although the cohorts of their shards contain them.
/// The cell is deleted soon after its last instance, because a cluster with an external topology is polled.
fn has_registered_instances(cx: &Context, cell: &ObjectKey) -> bool {
    let cell = cx.stores.cells.get(&ObjectRef::new(&cell.name).within(&cell.namespace));
    let Some(cell) = cell.filter(|cell| finalizer::has_finalizer(&**cell)) else { return false };
    let is_in_root = |object: &Observed| match &cell.spec.unit {
        Some(unit) => {
            let place = [
                (labels::DATABASE, &unit.database),
                (labels::TABLE_GROUP, &unit.table_group),
                (labels::SHARD, &unit.names("").label()),
            ];
            place.iter().all(|(key, value)| object.has_label(key, value))
        }
        None => !object.has_label(labels::UNIT, "true"),
    };
    let is_instance = |key: &ObjectKey, object: &Observed| {
        ["StatefulSet", "Pod"].contains(&key.kind.as_str())
            && object.has_label(labels::CELL, &cell.spec.cell)
            && is_in_root(object)
    };
    let namespace = cell.namespace().unwrap_or_default();
    !cx.objects.of_cluster(&namespace, &cell.spec.cluster, is_instance).is_empty()
}

/// Writes the status of a cluster. Returns the time until the next attempt if the write is delayed.
async fn write_status(
    cluster: &MultigresCluster,
    cx: &Context,
    view: &ClusterView,
) -> Result<Option<Duration>, Error> {
    let (mut status, facts) = cluster_status(view);
    let before = cluster.status.as_ref();
    status.observed_generation = cluster.metadata.generation;
    let earlier = before.map_or(&[][..], |status| &status.conditions);
    status.conditions = conditions(earlier, cluster.metadata.generation, &cx.clock.now(), facts);
    let wait = cx.write_status(cluster, before, &status).await?;
    stalled::publish(cluster, cx, earlier, &status.conditions).await;
    Ok(wait)
}

/// Collects the facts from which the status is computed.
async fn view(
    cluster: &MultigresCluster,
    cx: &Context,
    children: &Children,
    manifests: &[Manifest],
    troubles: &[Trouble],
    applied: &Application,
) -> ClusterView {
    let topology_managed = resolve::topology_is_managed(&cluster.spec);
    let (external_topology, out_of_space) = if topology_managed {
        (Truth::Unknown, None)
    } else {
        topology::observe_external(cx, cluster, &tls_rollout::global_topology(cluster)).await
    };
    let existing = ExistingChildren { cluster, stores: &cx.stores, desired: children, applied };
    let is_missing = |key: &ObjectKey| cx.objects.get(key).is_none() && !applied.uncached.contains(key);
    let keys = manifests.iter().map(Manifest::key).filter(|key| ChildKind::named(&key.kind).is_some());
    let missing = keys.filter(is_missing);
    let own_cells = children.cells.iter().filter(|cell| cell.spec.unit.is_none());
    ClusterView {
        topology_managed,
        external_topology,
        children: children_by!(K => existing.all::<K>()),
        expected_cells: own_cells.map(|cell| cell.spec.cell.clone()).collect(),
        expected_databases: expected_databases(children),
        initialized_databases: initialized_databases(cluster),
        missing: missing.map(|key| ChildReference { kind: key.kind.into(), name: key.name.into() }).collect(),
        troubles: troubles.iter().cloned().chain(out_of_space).collect(),
        paused: paused(cluster),
        ..ClusterView::default()
    }
}

/// The databases whose status says that they were initialized.
fn initialized_databases(cluster: &MultigresCluster) -> BTreeSet<String> {
    let databases = cluster.status.iter().flat_map(|status| &status.databases);
    databases
        .filter(|(_, database)| database.initialized == Truth::True)
        .map(|(name, _)| name.clone())
        .collect()
}

fn expected_databases(children: &Children) -> BTreeMap<String, i32> {
    let mut databases = BTreeMap::new();
    for shard in &children.shards {
        let instances: i32 = shard.spec.pools.iter().map(|pool| pool.replicas).sum();
        *databases.entry(shard.spec.database.clone()).or_default() += instances;
    }
    databases
}

/// Finds the children of a cluster that exist.
struct ExistingChildren<'a> {
    cluster: &'a MultigresCluster,
    stores: &'a Stores,
    /// The children of the managed sections.
    desired: &'a Children,
    /// The writes that the caches may not show yet.
    applied: &'a Application,
}

impl ExistingChildren<'_> {
    /// The children of a managed section, or otherwise the standalone children of the cluster, which may have any
    /// name. A standalone topology server is observed as an external one.
    fn all<K: ChildType + StoredKind + Clone>(&self) -> Vec<K> {
        if K::CHILD_KIND == ChildKind::TopoServer
            || resolve::section_is_managed(&self.cluster.spec, K::CHILD_KIND)
        {
            return self.desired();
        }
        let cached = self.stores.of::<K>().of_cluster(self.cluster);
        let mut children: Vec<K> = cached.iter().map(|child| child.as_ref().clone()).collect();
        children.sort_by_key(ResourceExt::name_any);
        children
    }

    fn desired<K: ChildType + StoredKind + Clone>(&self) -> Vec<K> {
        self.desired.all::<K>().filter_map(|child| self.cached(child)).collect()
    }

    /// The cached state of a child. If the child was just created and is not cached yet, its desired state. The
    /// generation is the newest known one, so that a status from before an update does not count as current.
    fn cached<K: StoredKind + Clone>(&self, child: &K) -> Option<K> {
        let key = ObjectKey::of(child);
        let live = self.applied.versions.get(&key);
        let is_same_object = |found: &K| live.is_none_or(|live| live.uid == found.uid_str());
        let created = || (live.is_some() || self.applied.uncached.contains(&key)).then(|| child.clone());
        let mut found = find(self.stores.of::<K>(), Some(child)).filter(is_same_object).or_else(created)?;
        let generation = live.map_or(Some(1), |live| live.generation);
        found.meta_mut().generation = found.meta().generation.max(generation);
        Some(found)
    }
}
