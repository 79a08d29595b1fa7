//! Gathers the facts from which the objects of a shard are built, and applies those that are not held.

use std::collections::BTreeMap;

use multigres_agent::wal::Position;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{ImportStatus, MultiShard, ShardPool};
use multigres_crds::{labels, names};
use multigres_planner::shard::{Action, Decision, Pool, ShardState};

use super::clients::{certificates, routes, shard_map};
use super::inspection::reload;
use super::instances::silence;
use super::logins::{self, superuser};
use super::observe::Seen;
use super::restore::{self, RestoreReport, drill, recovery, rehearsal};
use super::versions;
use super::{Context, backups, import};
use crate::apply::OwnerReference;
use crate::build::{Manifest, ShardFacts, shard_objects};
use crate::controllers::child::objects::apply as apply_all;
use crate::controllers::child::wanted::{Holds, Wanted, adds_pods, present};
use crate::controllers::child::{Child, Pass, agent, closed, tenant, volumes};
use crate::observe::{ObjectKey, Observed};

/// Applies the Secrets that pods need, the workloads, and the Jobs of imports, restores and drills.
pub async fn apply(
    shard: &MultiShard,
    cx: &Context,
    pass: &mut Pass<'_>,
    seen: &mut Seen,
    decision: &Decision,
) -> (RestoreReport, Option<ImportStatus>) {
    let (owner, troubles) = (OwnerReference::to(shard), &mut pass.result.troubles);
    if shard.spec.paused {
        let restore = RestoreReport { recovered: recovery::recorded(shard), ..restore::while_paused(shard) };
        return (restore, import::while_paused(shard, cx, &seen.state, troubles).await);
    }
    let (mut jobs, mut holds) = (Wanted::all(&[]), Holds::default());
    let import = import::plan(shard, cx, &seen.state, &mut jobs).await;
    troubles.extend(certificates::ensure(shard, cx).await);
    let is_open = !closed::is_closed(shard, cx) && !import::is_unfinished(import.as_ref());
    let has_clients = is_open && !certificates::lacks_authority(shard, cx);
    let wait = decision.password_wait.as_ref();
    if !superuser::ensure(shard, cx, &seen.password, &seen.pods, wait, has_clients, troubles).await {
        // A volume without a password would look as if the password of its data was lost.
        holds.kinds.extend(["StatefulSet", "PersistentVolumeClaim"]);
    }
    troubles.extend(logins::ensure_monitor(shard, cx, &owner).await);
    let restore = recovery::plan(shard, cx, seen.sizes.clone(), &mut jobs, &mut holds).await;
    let drill = drill::plan(shard, cx, &mut jobs).await;
    rehearsal::keep(shard, cx, &mut jobs);
    restore::replace_outdated_jobs(shard, cx, &mut jobs).await;
    if shard.spec.is_published() {
        versions::take_over(shard, cx, pass.built, &mut holds).await;
        shard_map::pass_on(shard, cx, &mut holds).await;
    }
    holds.kinds.extend(seen.server.is_kept().then_some("Deployment"));

    let growth = Growth {
        is_stopped: pass.is_stopped() || backups::foreign_prefix(shard, cx).is_some(),
        readers_wait: !cx.components.is_absent() && !seen.state.roles.is_led(),
    };
    let (mut replicas, budget) = sizes(shard, &seen.state, decision);
    for (pool, present) in growth.limits(shard, cx, pass.built) {
        let wanted = replicas.entry(pool.name.clone()).or_insert(pool.replicas);
        *wanted = present.min(*wanted);
    }
    seen.facts = ShardFacts {
        replicas,
        budget,
        configuration: reload::proven(shard, cx, &seen.state, seen.configuration.as_ref()).await,
        leader: silence::leader(shard, cx, &seen.state),
        server_images: seen.server.images(),
        ..about_data(shard, cx, &seen.state, pass.built).await
    };
    // The Service may move during each wait.
    seen.facts.primary = routes::of_primary(shard, cx, &mut holds);

    let mut manifests = shard_objects(shard, &agent::environment(shard, cx), &seen.facts);
    // A shard has no instances until it has its data.
    manifests.retain(|it| restore.trouble.is_none() || it.resource.kind != "StatefulSet");
    manifests.append(&mut jobs.manifests);
    holds.objects.extend(growth.withheld(shard, cx, &manifests));
    let kept =
        [jobs.kept, of_leaving_instances(shard, cx, &seen.state), of_former_backups(shard, cx)].concat();
    pass.wanted = Wanted { manifests, kept }.except(&holds);
    pass.apply(shard, cx).await;
    seen.server.note_applied(shard, cx, pass);
    // A drill that cannot start must not block anything else.
    drill::note_attempt(shard, cx, &apply_all(shard, cx, &drill).await.troubles).await;
    (restore, import)
}

/// The reasons for which a shard gets no further pods and volumes. Those that exist are still updated and replaced.
struct Growth {
    is_stopped: bool,
    /// A reader without data would initialize a new shard, because it does not share the locks of the voters.
    readers_wait: bool,
}

impl Growth {
    fn holds(&self, shard: &MultiShard, manifest: &Manifest) -> bool {
        let has_readers = pool_of(shard, manifest).is_some_and(ShardPool::has_readers);
        adds_pods(manifest) && (self.is_stopped || (self.readers_wait && has_readers))
    }

    /// The pools that must not grow, with their present replicas.
    fn limits<'s>(
        &self,
        shard: &'s MultiShard,
        cx: &Context,
        built: &[Manifest],
    ) -> Vec<(&'s ShardPool, i32)> {
        let held = built.iter().filter(|it| self.holds(shard, it));
        held.filter_map(|set| pool_of(shard, set).zip(present(set, |key| cx.objects.get(key)))).collect()
    }

    /// The objects that must not be created.
    fn withheld(&self, shard: &MultiShard, cx: &Context, manifests: &[Manifest]) -> Vec<ObjectKey> {
        let held = manifests.iter().filter(|it| self.holds(shard, it));
        held.filter(|it| present(it, |key| cx.objects.get(key)).is_none()).map(Manifest::key).collect()
    }
}

/// The pool of a StatefulSet.
fn pool_of<'s>(shard: &'s MultiShard, set: &Manifest) -> Option<&'s ShardPool> {
    let name = set.label(labels::POOL).filter(|_| set.resource.kind == "StatefulSet")?;
    shard.spec.pools.iter().find(|pool| pool.name == name)
}

/// The facts by which a starting instance judges its data. Fake nodes run no agent.
async fn about_data(shard: &MultiShard, cx: &Context, state: &ShardState, built: &[Manifest]) -> ShardFacts {
    if cx.components.is_absent() {
        return ShardFacts::default();
    }
    let retained = volumes::retained(shard, cx, built);
    let reached = cx.memory.with(shard, |known| known.planner.reached(state));
    ShardFacts {
        has_other_versions: !super::versions::others(shard, cx).is_empty(),
        has_retained_data: volumes::has_retained_data(shard, cx, &retained),
        retained,
        replaceable: cx.memory.with(shard, |known| known.planner.replaceable().map(str::to_owned)),
        reached: reached.into_iter().map(|(pod, bytes)| (pod, Position(bytes))).collect(),
        owner: tenant::of(cx, shard).await.ok().map(|tenant| tenant.owner_of_backups().to_string()),
        ..ShardFacts::default()
    }
}

/// The replicas of the pools and the instances of the disruption budget, while instances may not be added or removed yet.
fn sizes(
    shard: &MultiShard,
    state: &ShardState,
    decision: &Decision,
) -> (BTreeMap<String, i32>, Option<i32>) {
    let is_changing = state.has_work() || state.pools.iter().any(|pool| state.defers_growth(pool));
    let awaits_voter = shard.is_initialized() && state.awaits_voter();
    let replicas = |pool: &Pool| match &decision.action {
        // Only the action removes the instance, once all objects are applied.
        Some(Action::Shrink { pool: name, .. }) if *name == pool.name => Some(state.existing(pool)),
        _ => decision.replicas.get(&pool.name).copied(),
    };
    let pools = state.pools.iter().filter(|_| is_changing);
    // The budget allows one instance to be missing. So with one more, it allows no eviction.
    let budget = (is_changing || awaits_voter).then(|| state.expected() + i32::from(awaits_voter));
    (pools.filter_map(|pool| Some((pool.name.clone(), replicas(pool)?))).collect(), budget)
}

/// The volumes that have older backups. Their server stays while instances may still use it.
fn of_former_backups(shard: &MultiShard, cx: &Context) -> Vec<ObjectKey> {
    let pods = shard.instances(cx);
    let is_kept = |(key, object): &(ObjectKey, Observed)| {
        if object.has_label(labels::COMPONENT, labels::REPOSITORY_COMPONENT) {
            return pods.iter().any(|(_, pod)| pod.has_label(labels::REPOSITORY, &key.name));
        }
        key.kind == "PersistentVolumeClaim" && names::is_backup_claim(&key.name)
    };
    cx.objects.controlled_by(shard.uid_str()).into_iter().filter(is_kept).map(|(key, _)| key).collect()
}

/// The objects of the instances that may not be removed yet.
fn of_leaving_instances(shard: &MultiShard, cx: &Context, state: &ShardState) -> Vec<ObjectKey> {
    let service = |pod: String| ObjectKey::new("Service", shard.namespace_str(), &pod);
    let mut kept: Vec<ObjectKey> = state.pod_names().into_iter().map(service).collect();
    let is_populated = |pool: &&Pool| state.existing(pool) > 0 || state.pods_of(pool).next().is_some();
    for pool in state.pools.iter().filter(|pool| pool.leftover).filter(is_populated) {
        let objects = cx.objects.controlled_by(shard.uid_str()).into_iter();
        kept.extend(objects.filter(|(_, it)| it.has_label(labels::POOL, &pool.name)).map(|(key, _)| key));
    }
    kept
}
