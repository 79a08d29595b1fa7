//! The rollout that gives a cluster the pod templates and resolved values of this operator.
//!
//! The children of an earlier release keep their specs, like those of a change that waits for its window. The rollout
//! begins once no step of a person is missing, the upgrade is approved, a window is open, and no other cluster has the
//! turn. It ends with a backup of each shard. `phase.rs` decides, and this file gathers the facts.

mod phase;

use std::collections::BTreeSet;

use kube::ResourceExt;
use kube::api::ApiResource;
use multigres_crds::kind::{ChildKind, StoredObject};
use multigres_crds::resolve::Children;
use multigres_crds::v1alpha1::{ChangesStatus, MultiShard, MultigresCluster, UpgradePhase, UpgradeStatus};
use multigres_crds::{migration, with_child_type};
use serde_json::json;

use self::phase::Obstacle;
use super::{Context, window};
use crate::controllers::child::tenant::InCluster;
use crate::controllers::child::{Child, topology, upgrade};
use crate::controllers::runtime::stores;
use crate::observe::ObjectKey;
use crate::status::Trouble;

/// Writes the former values into the spec of a cluster that an earlier release has stored. Returns the cluster with them,
/// also if the write has failed. None if nothing is missing.
pub async fn migrate(
    cluster: &MultigresCluster,
    cx: &Context,
) -> Option<(MultigresCluster, Option<Trouble>)> {
    let values = migration::is_unmigrated(cluster).then(|| migration::former_values(cluster))?;
    if values == json!({}) {
        return None;
    }
    let mut migrated = json!(cluster);
    json_patch::merge(&mut migrated["spec"], &values);
    let patch = json!({"metadata": {"resourceVersion": cluster.resource_version()}, "spec": values});
    let resource = ApiResource::erase::<MultigresCluster>(&());
    let (object, trouble) = match cx.applier.add_defaults(&resource, &ObjectKey::of(cluster), patch).await {
        Ok(stored) => {
            tracing::info!(%values, "wrote the former values into the spec");
            (stored, None)
        }
        Err(error) => (migrated, Some(Trouble::from(&error))),
    };
    Some((serde_json::from_value(object).ok()?, trouble))
}

/// Replaces the desired children by those that may be applied now. Returns the changes that wait, and the upgrade.
pub async fn hold(
    cluster: &MultigresCluster,
    cx: &Context,
    children: &mut Children,
) -> (Option<ChangesStatus>, Option<UpgradeStatus>) {
    let recorded = cluster.status.as_ref().and_then(|status| status.upgrade.as_ref());
    // The children are copied only for a cluster that may need an upgrade.
    let running = has_earlier_children(cluster, cx).then(|| window::running(cluster, cx, children));
    let waiting =
        running.as_ref().and_then(|running| window::postponed(cluster, &cx.environment, running, children));
    let (Some(running), Some((mut held, waiting))) = (running, waiting) else {
        let upgrade =
            recorded.and_then(|recorded| phase::after(cluster, recorded, || lacks_backup(cluster, cx)));
        if upgrade.as_ref().is_some_and(|upgrade| upgrade.phase == UpgradePhase::RollingOut) {
            keep_gateway_in_secrets(&window::running(cluster, cx, children), children);
        }
        give_up_turn(cluster, cx, upgrade.as_ref());
        return (window::hold(cluster, cx, children), upgrade);
    };
    let obstacle = obstacle(cluster, cx, &running, children).await;
    let now = cx.clock.now().0;
    let mut upgrade = phase::before(cluster, obstacle, now, || take_turn(cluster, cx));
    let changes = if upgrade.waits() {
        if migration::shares_gateways(&cluster.spec, &running.shards) {
            // It is not known yet which databases become units.
            held.unit_orchs.clear();
            held.cells.retain(|cell| cell.spec.unit.is_none());
            held.shards.retain(|shard| !shard.spec.unit);
        }
        *children = held;
        Some(phase::waiting(cluster, &upgrade, waiting, now))
    } else {
        keep_gateway_in_secrets(&running, children);
        let changes = window::hold(cluster, cx, children);
        if changes.as_ref().is_some_and(ChangesStatus::are_waiting) {
            // A later change of the spec waits for its rehearsal or its window, and has a condition of its own.
            upgrade.phase = UpgradePhase::AwaitingWindow;
        }
        changes.or_else(|| Some(phase::waiting(cluster, &upgrade, Vec::new(), now)))
    };
    give_up_turn(cluster, cx, Some(&upgrade));
    (changes, Some(upgrade))
}

fn has_earlier_children(cluster: &MultigresCluster, cx: &Context) -> bool {
    ChildKind::ALL.into_iter().any(|kind| {
        with_child_type!(kind, K => cx.stores.of::<K>().of_cluster(cluster).iter().any(|child| {
            migration::is_earlier(&child.spec.pods) && !child.is_standalone()
        }))
    })
}

/// The first step that a person must take before the pods can be replaced.
async fn obstacle(
    cluster: &MultigresCluster,
    cx: &Context,
    running: &Children,
    wanted: &Children,
) -> Obstacle {
    if migration::shares_gateways(&cluster.spec, &running.shards) {
        return Obstacle::Step(migration::CHOOSE_DATABASE.to_owned());
    }
    let mut found = Obstacle::None;
    for shard in &running.shards {
        let Some(wanted) = same(wanted, shard) else { continue };
        let pods = shard.instances(cx);
        let nodes: BTreeSet<_> =
            pods.iter().filter_map(|(_, pod)| pod.instance.as_ref()?.placement.node.as_ref()).collect();
        if let Some(step) = migration::step_for_backups(&shard.spec, &wanted.spec, nodes.len()) {
            return Obstacle::Step(step);
        }
        // The running children have no status.
        let has_data = stores::find(&cx.stores.shards, Some(shard)).is_some_and(|it| it.is_initialized());
        let Some(query) = migration::privileged_roles(&shard.spec).filter(|_| has_data) else { continue };
        match topology::execute(shard, cx, query.to_owned())
            .await
            .map(|roles| roles.filter(|it| !it.is_empty()))
        {
            Ok(Some(roles)) => {
                return Obstacle::Step(migration::step_for_roles(&shard.spec.database, &roles));
            }
            Ok(None) => {}
            Err(_) => found = Obstacle::Unknown,
        }
    }
    found
}

fn same<'c>(children: &'c Children, shard: &MultiShard) -> Option<&'c MultiShard> {
    children.shards.iter().find(|other| other.metadata.name == shard.metadata.name)
}

/// Lets the Secrets lead to a gateway for as long as the instances restart for their first direct clients.
fn keep_gateway_in_secrets(running: &Children, wanted: &mut Children) {
    for shard in &mut wanted.shards {
        let was_indirect = same(running, shard).is_some_and(|MultiShard { spec, .. }| {
            !spec.is_direct() || spec.database_record.as_ref().is_some_and(|record| record.awaits_direct)
        });
        let becomes_direct = was_indirect && shard.spec.is_direct();
        if let Some(record) = &mut shard.spec.database_record {
            record.awaits_direct = becomes_direct && !record.without_gateway;
        }
    }
}

/// A shard with data that lacks the backup with which the upgrade ends.
fn lacks_backup(cluster: &MultigresCluster, cx: &Context) -> Option<String> {
    stores::controlled(&cx.stores.shards, cluster)
        .iter()
        .find(|shard| shard.is_initialized() && shard.spec.is_published() && !upgrade::has_backup(shard, cx))
        .map(ResourceExt::name_any)
}

/// Takes the turn, or returns the cluster that has it. A paused cluster has none, because its rollout stands still.
fn take_turn(cluster: &MultigresCluster, cx: &Context) -> Option<String> {
    let mut turns = cx.memory.turns.lock();
    let holder = cx.stores.clusters.find(|other| {
        let phase = other.status.as_ref().and_then(|status| Some(status.upgrade.as_ref()?.phase));
        other.uid_str() != cluster.uid_str()
            && !super::paused(other)
            && !other.spec.is_hibernated()
            && other.metadata.deletion_timestamp.is_none()
            && (turns.contains_key(other.uid_str()) || phase == Some(UpgradePhase::RollingOut))
    });
    if holder.is_none() {
        turns.insert(cluster.uid_str().to_owned(), ());
    }
    holder.map(|other| format!("{}/{}", other.namespace_str(), other.name_any()))
}

fn give_up_turn(cluster: &MultigresCluster, cx: &Context, upgrade: Option<&UpgradeStatus>) {
    if upgrade.is_none_or(|upgrade| upgrade.phase != UpgradePhase::RollingOut) {
        cx.memory.turns.remove(cluster.uid_str());
    }
}
