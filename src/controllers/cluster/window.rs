//! Keeps a disruptive change of the spec from the children until a window opens, and until its new images have passed
//! their rehearsals.
//!
//! The children keep their former spec meanwhile. So their controllers repair them as always, and a pod that is lost
//! returns as it was. A change that has begun is not stopped by the end of its window.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{self, Children};
use multigres_crds::v1alpha1::{
    ChangePolicy, ChangesStatus, Connection, DatabaseRole, MultiShard, MultiShardSpec, MultigresCluster,
    Rehearsal, RetentionPolicy, ShardPool, VolumeClaimTemplate,
};
use multigres_crds::{children_by, labels};
use multigres_webhooks::knowledge::impact::{Severity, readable};

use super::{Context, kept_parts};
use crate::build::Environment;
use crate::controllers::child::Child;
use crate::controllers::runtime::stores::find;
use crate::impact::{ImpactCalculator, adopt};

/// Replaces the desired children by those that may be applied now, and returns the status of the changes.
pub fn hold(cluster: &MultigresCluster, cx: &Context, children: &mut Children) -> Option<ChangesStatus> {
    let running = |wanted: &Children| running(cluster, cx, wanted);
    let awaits = |shard: &MultiShard, rehearsal: &Rehearsal| {
        find(&cx.stores.shards, Some(shard)).is_none_or(|cached| cached.awaits(rehearsal))
    };
    decide(cluster, running, awaits, &cx.environment, cx.clock.now().0, children)
}

/// The children that a cluster controls, or adopts for the wanted ones.
pub fn running(cluster: &MultigresCluster, cx: &Context, wanted: &Children) -> Children {
    let mut existing = cx.stores.controlled_children(cluster);
    let all =
        children_by!(K => cx.stores.of::<K>().of_cluster(cluster).into_iter().map(Arc::unwrap_or_clone));
    adopt(&mut existing, wanted, &all);
    existing
}

/// The children while the wanted ones wait, and the disruptions that wait. None if there are no such disruptions.
pub fn postponed(
    cluster: &MultigresCluster,
    environment: &Environment,
    running: &Children,
    wanted: &Children,
) -> Option<(Children, Vec<String>)> {
    let held = meanwhile(cluster, running, wanted);
    let waiting = disruptions(cluster, environment, &held, wanted);
    (!waiting.is_empty()).then_some((held, waiting))
}

fn disruptions(
    cluster: &MultigresCluster,
    environment: &Environment,
    held: &Children,
    wanted: &Children,
) -> Vec<String> {
    let calculator = ImpactCalculator { environment: environment.clone() };
    let all = calculator.between(held.clone(), wanted.clone(), cluster).into_iter();
    readable(all.filter(|consequence| consequence.severity >= Severity::Disruptive))
}

/// The decision of [`hold`]. `running` is the result of [`running`] for some desired children.
/// `awaits` is true while a shard has not passed a rehearsal.
pub fn decide(
    cluster: &MultigresCluster,
    running: impl FnOnce(&Children) -> Children,
    awaits: impl Fn(&MultiShard, &Rehearsal) -> bool,
    environment: &Environment,
    now: Timestamp,
    children: &mut Children,
) -> Option<ChangesStatus> {
    let policy =
        cluster.spec.changes.as_ref().filter(|policy| !policy.windows.is_empty() || cluster.rehearses())?;
    let recorded = cluster.status.as_ref().and_then(|status| status.changes.clone());
    if super::paused(cluster) {
        // If nothing seemed to wait, a cluster that breaks during the pause would take an untried image for its repair.
        let is_untried = |shard: &MultiShard| shard.spec.pods.rehearsals.iter().any(|one| awaits(shard, one));
        let still_waits = cluster.rehearses() && running(children).shards.iter().any(is_untried);
        let mut recorded = recorded?;
        if !still_waits {
            recorded.waiting.clear();
        }
        return Some(ChangesStatus { next_window: None, ..recorded });
    }
    let window = policy.next_window(now);
    if may_wait(cluster, policy) && (window.is_some() || cluster.rehearses()) {
        let running = running(children);
        let mut held = meanwhile(cluster, &running, children);
        let untried = request_rehearsals(cluster, &running, children, &mut held, awaits);
        let mut waiting = Vec::new();
        if window.is_some() || untried.is_some() {
            waiting = disruptions(cluster, environment, &held, children);
        }
        let next_window = window.filter(|_| !waiting.is_empty()).map(Time);
        if waiting.is_empty() {
            // A new pool restarts nothing, but one of its instances may become the primary.
            waiting.extend(untried.map(|image| format!("new instances get image {image}")));
        }
        if !waiting.is_empty() {
            *children = held;
            return Some(ChangesStatus { waiting, next_window, ..recorded.unwrap_or_default() });
        }
    }
    let (started_generation, start_at) = (cluster.metadata.generation, policy.start_at.clone());
    Some(ChangesStatus { started_generation, start_at, ..ChangesStatus::default() })
}

/// Gives the held shards the rehearsals that their wanted specs need. Returns the first image that has not passed.
fn request_rehearsals(
    cluster: &MultigresCluster,
    running: &Children,
    wanted: &Children,
    held: &mut Children,
    awaits: impl Fn(&MultiShard, &Rehearsal) -> bool,
) -> Option<String> {
    for shard in &mut held.shards {
        let wanted = wanted.shards.iter().find(|wanted| wanted.metadata.name == shard.metadata.name);
        shard.spec.pods.rehearsals =
            wanted.map_or_default(|wanted| cluster.rehearsals(&running.shards, wanted));
    }
    let untried =
        held.shards.iter().find_map(|shard| shard.spec.pods.rehearsals.iter().find(|one| awaits(shard, one)));
    untried.map(|rehearsal| rehearsal.image.clone())
}

/// Time until the window for which changes wait.
pub fn opens_in(changes: Option<&ChangesStatus>, now: Timestamp) -> Option<Duration> {
    let left = changes?.next_window.as_ref()?.0.duration_since(now).try_into().unwrap_or_default();
    Some(Duration::from_secs(1).max(left))
}

/// True if the current spec has not begun to take effect, and is not urgent.
fn may_wait(cluster: &MultigresCluster, policy: &ChangePolicy) -> bool {
    let Some(status) = &cluster.status else { return false };
    let started = status.changes.as_ref().and_then(|changes| changes.started_generation);
    started != cluster.metadata.generation && !policy.is_urgent(Some(status))
}

/// The existing children with the changes that cannot wait and disrupt nothing, and those that are missing.
pub fn meanwhile(cluster: &MultigresCluster, existing: &Children, wanted: &Children) -> Children {
    let mut held = children_by!(K => existing_and_missing::<K>(cluster, existing, wanted));
    // Any part may be about to leave with the promise that its volumes stay. So `whenDeleted` is only lowered.
    let policy = resolve::retention(&cluster.spec);
    let lower = |own: &mut RetentionPolicy| {
        *own = RetentionPolicy { when_deleted: Some(own.deleted().on_leaving(policy.deleted())), ..policy };
    };
    for etcd in held.topo_server.iter_mut().chain(&mut held.cell_topo_servers) {
        lower(&mut etcd.spec.persistent_volume_claim_retention_policy);
        etcd.spec.pods.replace_lost_members = cluster.spec.replaces_lost_members();
    }
    for shard in &mut held.shards {
        lower(&mut shard.spec.persistent_volume_claim_retention_policy);
        let wanted = wanted.shards.iter().find(|wanted| wanted.metadata.name == shard.metadata.name);
        advance_import(&mut shard.spec, wanted.map(|wanted| &wanted.spec));
        if let Some(wanted) = wanted {
            advance(&mut shard.spec, &wanted.spec);
        }
    }
    for cell in &mut held.cells {
        let wanted = wanted.cells.iter().find(|wanted| wanted.metadata.name == cell.metadata.name);
        let replicas = &mut cell.spec.multi_gateway.replicas;
        *replicas = wanted.map_or(0, |wanted| wanted.spec.multi_gateway.replicas).max(*replicas);
    }
    for orch in held.orchs_mut() {
        let mut all = wanted.orch.iter().chain(&wanted.unit_orchs);
        match all.find(|wanted| wanted.metadata.name == orch.metadata.name) {
            // Without databases, it has no pods.
            Some(wanted) if orch.spec.databases.is_empty() => orch.spec.clone_from(&wanted.spec),
            Some(wanted) if wanted.spec.bring_up_cell.is_none() => orch.spec.bring_up_cell = None,
            _ => {}
        }
    }
    held
}

/// Children of a section that is no longer managed are left out, because their release disrupts nothing.
fn existing_and_missing<K: Child>(
    cluster: &MultigresCluster,
    existing: &Children,
    wanted: &Children,
) -> Vec<K> {
    let is_managed = |child: &&K| {
        let is_of_cell = K::CHILD_KIND == ChildKind::TopoServer && child.labels().contains_key(labels::CELL);
        resolve::section_is_managed(
            &cluster.spec,
            if is_of_cell { ChildKind::MultiCell } else { K::CHILD_KIND },
        )
    };
    let mut children: Vec<K> = existing.all::<K>().filter(is_managed).cloned().collect();
    for child in &mut children {
        *child.meta_mut() = kept_parts::desired(child);
    }
    let names: HashSet<String> = children.iter().map(ResourceExt::name_any).collect();
    children.extend(wanted.all::<K>().filter(|child| !names.contains(&child.name_any())).cloned());
    children
}

/// Gives a shard more instances, larger volumes, its roles and further databases, the times and the retention of its
/// backups, and the requests of people.
fn advance(shard: &mut MultiShardSpec, wanted: &MultiShardSpec) {
    let log_sizes =
        |pools: &[ShardPool]| resolve::log_sizes(pools.iter().map(|pool| &pool.data_volume_claim_template));
    let sizes = log_sizes(&shard.pools);
    for pool in &mut shard.pools {
        if let Some(wanted) = wanted.pools.iter().find(|wanted| wanted.name == pool.name) {
            // A single instance restarts before it gets standbys.
            if !shard.durability_policy.is_single() {
                pool.replicas = pool.replicas.max(wanted.replicas);
            }
            grow(&mut pool.data_volume_claim_template, &wanted.data_volume_claim_template);
        }
    }
    // Parameters that follow the volumes restart nothing only as long as they do so.
    for ((name, before), (_, after)) in sizes.into_iter().zip(log_sizes(&shard.pools)) {
        if let Some(value) = shard.parameters.get_mut(name).filter(|value| **value == before) {
            *value = after;
        }
    }
    if let Some((volume, wanted)) = shard.backup.filesystem.as_mut().zip(wanted.backup.filesystem.as_ref())
        && volume.name == wanted.name
    {
        grow(&mut volume.volume_claim_template, &wanted.volume_claim_template);
    }
    let roles = roles_meanwhile(shard, wanted);
    if let Some(record) = shard.database_record.as_mut().filter(|_| wanted.database_record.is_some()) {
        record.roles = roles;
        record.owners_act_as = wanted.database_record.as_ref().and_then(|wanted| wanted.owners_act_as);
    }
    // The first further databases wait if the instances must restart for them.
    if !shard.further_databases.is_empty() || shard.is_direct() {
        shard.further_databases.clone_from(&wanted.further_databases);
    }
    shard.connection_secret.clone_from(&wanted.connection_secret);
    shard.backup.if_exists = wanted.backup.if_exists;
    shard.backup.take_over_from.clone_from(&wanted.backup.take_over_from);
    shard.backup.accept_gap_at.clone_from(&wanted.backup.accept_gap_at);
    shard.backup.schedules.clone_from(&wanted.backup.schedules);
    shard.backup.retention.clone_from(&wanted.backup.retention);
    shard.backup.drill.clone_from(&wanted.backup.drill);
    shard.drill_at.clone_from(&wanted.drill_at);
    shard.switchover.clone_from(&wanted.switchover);
    shard.force_rollout_at.clone_from(&wanted.force_rollout_at);
    shard.replace_lost_instances = wanted.replace_lost_instances;
    shard.accept_collation_change = wanted.accept_collation_change;
}

/// Passes on the changes of an import, except a new cutover. A cutover that has left the spec is withdrawn, also if its
/// database has left too.
fn advance_import(shard: &mut MultiShardSpec, wanted: Option<&MultiShardSpec>) {
    let former = shard.import_from.take();
    shard.import_from.clone_from(wanted.map_or(&former, |wanted| &wanted.import_from));
    if let Some(from) = &mut shard.import_from
        && (wanted.is_none() || from.starts_cutover(former.as_deref()))
    {
        from.cutover = None;
    }
}

/// The wanted roles of a shard, each with its present `connection`. A new one waits if the instances must restart for it.
fn roles_meanwhile(shard: &MultiShardSpec, wanted: &MultiShardSpec) -> Vec<DatabaseRole> {
    let meanwhile = |role: &DatabaseRole| {
        let present = shard.roles().iter().find(|present| present.name == role.name);
        let connection =
            present.map_or_else(|| wanted.connection_of(&role.name), |present| present.connection);
        (shard.is_direct() || connection != Some(Connection::Direct))
            .then(|| DatabaseRole { connection, ..role.clone() })
    };
    wanted.roles().iter().filter_map(meanwhile).collect()
}

fn grow(volume: &mut VolumeClaimTemplate, wanted: &VolumeClaimTemplate) {
    let size = |volume: &VolumeClaimTemplate| volume.resources.requests.storage.as_ref()?.value();
    if size(wanted) > size(volume) {
        volume.resources.requests.storage.clone_from(&wanted.resources.requests.storage);
    }
    volume.grow_up_to.clone_from(&wanted.grow_up_to);
}

#[cfg(test)]
mod tests;
