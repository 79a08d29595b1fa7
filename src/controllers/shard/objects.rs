//! Applies the objects of a shard, as far as its decision and its state allow.

use multigres_crds::kind::StoredObject;
use multigres_crds::labels::{self, Labels};
use multigres_crds::names;
use multigres_crds::v1alpha1::{ImportStatus, MultiShard};
use multigres_planner::shard::{Action, Decision, Pool, ShardState};

use super::clients::{certificates, routes, shard_map};
use super::inspection::reload;
use super::logins::{self, superuser};
use super::observe::Seen;
use super::restore::{self, RestoreReport, drill, recovery, rehearsal};
use super::{Context, backups, import};
use crate::apply::OwnerReference;
use crate::build::{bucket_mark, compare, disruption_budget, first_copy};
use crate::controllers::child::objects::apply as apply_all;
use crate::controllers::child::wanted::Wanted;
use crate::controllers::child::{Pass, closed, tenant, volumes};
use crate::observe::{ObjectKey, Observed};

/// Applies the Secrets that pods need, the workloads, and the Jobs of imports, restores and drills.
pub async fn apply(
    shard: &MultiShard,
    cx: &Context,
    pass: &mut Pass<'_>,
    seen: &Seen,
    decision: &Decision,
) -> (RestoreReport, Option<ImportStatus>) {
    let (owner, troubles, wanted) = (OwnerReference::to(shard), &mut pass.result.troubles, &mut pass.wanted);
    if shard.spec.paused {
        let restore = RestoreReport { recovered: recovery::recorded(shard), ..restore::while_paused(shard) };
        return (restore, import::while_paused(shard, cx, &seen.state, troubles).await);
    }
    let import = import::plan(shard, cx, &seen.state, wanted).await;
    troubles.extend(certificates::ensure(shard, cx).await);
    let is_open = !closed::is_closed(shard, cx) && !import::is_unfinished(import.as_ref());
    let has_clients = is_open && !certificates::lacks_authority(shard, cx);
    let wait = decision.password_wait.as_ref();
    let may_start =
        superuser::ensure(shard, cx, &seen.password, &seen.pods, wait, has_clients, troubles).await;
    troubles.extend(logins::ensure_monitor(shard, cx, &owner).await);
    keep_instances(shard, cx, &seen.state, decision, wanted);
    let restore = recovery::plan(shard, cx, seen.sizes.clone(), wanted).await;
    let drill = drill::plan(shard, cx, wanted).await;
    rehearsal::keep(shard, cx, wanted);
    shard_map::pass_on(shard, cx, wanted).await;
    reload::hold_unproven(shard, cx, &seen.state, seen.configuration.as_ref(), &mut wanted.manifests).await;
    // Fake nodes run no script.
    if !cx.topology.is_absent() {
        let retained = volumes::retained(shard, cx, pass.built);
        let has_data = volumes::has_retained_data(shard, cx, &retained);
        first_copy::name_retained(shard, &retained, has_data, &mut wanted.manifests);
        if let Some(pod) = cx.memory.with(shard, |known| known.planner.replaceable().map(str::to_owned)) {
            first_copy::name_replaceable(shard, &pod, &mut wanted.manifests);
        }
        let reached = cx.memory.with(shard, |known| known.planner.reached(&seen.state));
        compare::name_reached(shard, &reached, &cx.environment, &mut wanted.manifests);
        if let Ok(tenant) = tenant::of(cx, shard).await {
            bucket_mark::add_script(shard, &tenant.owner_of_backups(), &mut wanted.manifests);
        }
    }
    if backups::foreign_prefix(shard, cx).is_some() {
        wanted.hold_new_pods(|key| cx.objects.get(key));
    }
    keep_former_backups(shard, cx, wanted);
    // A reader without data would initialize a new shard, because it does not share the locks of the voters.
    if !cx.topology.is_absent() && !seen.state.roles.is_led() {
        let readers = shard.spec.pools.iter().filter(|pool| pool.has_readers());
        let sets: Vec<String> = readers.map(|pool| shard.spec.names().pool(&pool.name)).collect();
        wanted.hold_new_pods_of(|manifest| sets.contains(&manifest.name), |key| cx.objects.get(key));
    }
    if !may_start {
        // A volume without a password would look as if the password of its data was lost.
        wanted.hold(&["StatefulSet", "PersistentVolumeClaim"]);
    }
    routes::keep_primary(shard, cx, wanted);
    seen.server.restrict(wanted);
    pass.apply(shard, cx).await;
    seen.server.note_applied(shard, cx, pass);
    // A drill that cannot start must not block anything else.
    drill::note_attempt(shard, cx, &apply_all(shard, cx, &drill).await.troubles).await;
    (restore, import)
}

/// Keeps the volumes that have older backups. Their server stays while instances may still use it.
fn keep_former_backups(shard: &MultiShard, cx: &Context, wanted: &mut Wanted) {
    let objects = cx.objects.controlled_by(shard.uid_str());
    let instances = Labels::of_shard(&shard.spec.names()).selector();
    let pods = cx.objects.labeled(shard.namespace_str(), "Pod", &instances);
    let is_kept = |(key, object): &(ObjectKey, Observed)| {
        if object.has_label(labels::COMPONENT, labels::REPOSITORY_COMPONENT) {
            return pods.iter().any(|(_, pod)| pod.has_label(labels::REPOSITORY, &key.name));
        }
        key.kind == "PersistentVolumeClaim" && names::is_backup_claim(&key.name)
    };
    wanted.kept.extend(objects.into_iter().filter(is_kept).map(|(key, _)| key));
}

/// Keeps the instances that may not be removed yet, with their objects and the disruption budget that protects them.
fn keep_instances(
    shard: &MultiShard,
    cx: &Context,
    state: &ShardState,
    decision: &Decision,
    wanted: &mut Wanted,
) {
    let service = |pod: String| ObjectKey::new("Service", shard.namespace_str(), &pod);
    wanted.kept.extend(state.pod_names().into_iter().map(service));
    let is_populated = |pool: &&Pool| state.existing(pool) > 0 || state.pods_of(pool).next().is_some();
    for pool in state.pools.iter().filter(|pool| pool.leftover).filter(is_populated) {
        let objects = cx.objects.controlled_by(shard.uid_str()).into_iter();
        wanted.kept.extend(
            objects.filter(|(_, object)| object.has_label(labels::POOL, &pool.name)).map(|(key, _)| key),
        );
    }
    let is_changing = state.has_work() || state.pools.iter().any(|pool| state.defers_growth(pool));
    let awaits_voter = shard.is_initialized() && state.awaits_voter();
    for manifest in &mut wanted.manifests {
        let is_set_of = |pool: &&Pool| manifest.resource.kind == "StatefulSet" && manifest.name == pool.set;
        let replicas = state.pools.iter().find(is_set_of).and_then(|pool| match &decision.action {
            // Only the action removes the instance, once all objects are applied.
            Some(Action::Shrink { pool: name, .. }) if *name == pool.name => Some(state.existing(pool)),
            _ => decision.replicas.get(&pool.name).copied(),
        });
        if let Some(replicas) = replicas.filter(|_| is_changing) {
            manifest.set_replicas(replicas);
        } else if manifest.resource.kind == "PodDisruptionBudget" && (is_changing || awaits_voter) {
            // The budget allows one instance to be missing. So with one more, it allows no eviction.
            *manifest = disruption_budget(shard, state.expected() + i32::from(awaits_voter));
        }
    }
}
