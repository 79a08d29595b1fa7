//! Replaces and removes instances, one at a time: first those that serve nothing, and the primary last. StatefulSets
//! cannot do this, because each replaces its pods without regard to their roles and to the other pools.

use std::time::Duration;

use k8s_openapi::jiff::SignedDuration;
use multigres_crds::names;

use super::state::Membership;
use super::{Action, Cause, NewRoot, Pod, Pool, Purpose, ShardState, Wait, may_go};
use crate::roles::Role;

/// Time without a primary after which a person may force the rollout.
const PRIMARY_TIMEOUT: Duration = Duration::from_mins(5);
/// Time for which `spec.forceRolloutAt` is valid. So a value that stays in a manifest does not affect a later
/// rollout.
const FORCED_FOR: SignedDuration = SignedDuration::from_hours(1);

/// Proposes the next step, or says what it waits for. None if the pods match the spec.
pub(super) fn propose(shard: &ShardState, without_primary: Duration) -> Option<Result<Action, Wait>> {
    if moving(shard).is_some() {
        return move_all(shard).map(Ok);
    }
    idle_step(shard).or_else(|| {
        let may_be_forced = without_primary >= PRIMARY_TIMEOUT;
        if may_be_forced && is_forced(shard) {
            return forced_step(shard);
        }
        Some(serving_step(shard)?.map_err(|wait| match wait {
            Wait::NoPrimary { .. } => {
                Wait::NoPrimary { can_be_forced: may_be_forced && shard.outdated().count() > 0 }
            }
            wait => wait,
        }))
    })
}

/// The reason to wait while the instances move to another topology root.
pub(super) fn moving(shard: &ShardState) -> Option<Wait> {
    let pod = shard.pods.iter().find(|pod| pod.is_left_behind)?;
    Some(Wait::Move(pod.name.clone(), shard.new_root))
}

fn move_all(shard: &ShardState) -> Option<Action> {
    let goes = |pod: &&Pod| {
        pod.is_left_behind && !pod.terminating && may_go(shard, &pod.name, Purpose::Move).is_ok()
    };
    let pods: Vec<_> =
        shard.pods.iter().filter(goes).map(|pod| (pod.name.clone(), pod.uid.clone())).collect();
    (shard.new_root == NewRoot::Ready && !pods.is_empty()).then_some(Action::Move(pods))
}

/// The first possible step on an instance that serves nothing, or else the reason why the first one waits.
fn idle_step(shard: &ShardState) -> Option<Result<Action, Wait>> {
    // Orchestrators could add a running member to the cohort again right after it has left.
    let may_rejoin = |pod: &Pod| pod.running && shard.roles.is_in_cohort(&pod.name);
    // The standbys that a single instance was about to get have no copies that count.
    let is_unused = |pod: &Pod| shard.durability.is_single() && shard.membership(pod) == Membership::Detached;
    let is_dead =
        |pod: &Pod| is_stopped(shard, pod) || is_unused(pod) || (is_idle(shard, pod) && !may_rejoin(pod));
    let dead = shard.surplus().into_iter().filter(|(_, pod)| pod.is_none_or(is_dead));
    let removals = dead.map(|(pool, pod)| {
        let name =
            pod.map_or_else(|| names::instance(&pool.set, shard.existing(pool) - 1), |pod| pod.name.clone());
        match may_go(shard, &name, Purpose::RemoveIdle) {
            Err(Wait::NoPrimary { .. } | Wait::Copies(_)) => Err(too_few(shard, pool)),
            Err(wait) => Err(wait),
            // It would be missing in each election.
            Ok(()) if shard.roles.is_in_cohort(&name) => Ok(Action::LeaveCohort(name)),
            Ok(()) => Ok(remove(shard, pool, pod)),
        }
    });
    // No other instance takes over from a single one, and the new template may be what it needs to start.
    let is_down_alone = |pod: &Pod| shard.durability.is_single() && !pod.serving && !shard.roles.is_led();
    let replacements =
        shard.outdated().filter(|(pod, _)| is_idle(shard, pod) || is_down_alone(pod)).map(|(pod, why)| {
            may_go(shard, &pod.name, Purpose::ReplaceIdle)
                .map(|()| Action::end(pod, Cause::Idle(why.clone())))
        });
    removals.chain(replacements).min_by_key(Result::is_err)
}

/// The step that disrupts least. At the same cost, removals come first, so that a pod is not replaced before it is
/// removed. Voters become readers after the others, which may bring the votes that this needs.
fn serving_step(shard: &ShardState) -> Option<Result<Action, Wait>> {
    let removals = shard.surplus().into_iter().filter_map(|(pool, pod)| {
        let pod = pod?;
        Some(if shard.membership(pod) == Membership::Primary && !pool.is_orphaned() {
            (pod, Purpose::Replace, Action::end(pod, Cause::Surplus))
        } else {
            (pod, Purpose::Remove, remove(shard, pool, Some(pod)))
        })
    });
    let replacements = shard
        .outdated()
        .map(|(pod, why)| (pod, Purpose::Replace, Action::end(pod, Cause::Outdated(why.clone()))));
    let (pod, purpose, action) = removals.chain(replacements).min_by_key(|(pod, purpose, _)| {
        (cost(shard, pod), *purpose == Purpose::Replace && shard.loses_its_vote(pod))
    })?;
    let is_replaced = matches!(action, Action::End { cause: Cause::Outdated(_), .. });
    // A surplus primary goes, because an import knows only the instances that the spec asks for.
    let is_held = is_replaced && shard.membership(pod) == Membership::Primary;
    if let Some(importer) = shard.importer.as_ref().filter(|_| is_held) {
        return Some(Err(Wait::Import(importer.clone())));
    }
    if is_replaced && shard.is_stale {
        return Some(Err(Wait::NewSpec));
    }
    if let Some(why) = shard.lacks_room.get(&pod.name).filter(|_| is_replaced && !is_forced(shard)) {
        return Some(Err(Wait::Room { pod: pod.name.clone(), why: why.clone() }));
    }
    Some(may_go(shard, &pod.name, purpose).map(|()| action))
}

/// Continues the rollout without a known primary. This never removes instances, so all volumes stay.
fn forced_step(shard: &ShardState) -> Option<Result<Action, Wait>> {
    let order = |pod: &Pod| (shard.loses_its_vote(pod), cost(shard, pod));
    if let Some((pod, _)) = shard.outdated().min_by_key(|(pod, _)| order(pod)) {
        return Some(may_go(shard, &pod.name, Purpose::Force).map(|()| Action::end(pod, Cause::Forced)));
    }
    shard.surplus().first().map(|(pool, _)| Err(too_few(shard, pool)))
}

fn is_forced(shard: &ShardState) -> bool {
    let age = shard.forced_at.map(|at| shard.time.duration_since(at));
    age.is_some_and(|age| (SignedDuration::ZERO..FORCED_FOR).contains(&age))
}

/// Removes the last instance of a pool. If the pool has no StatefulSet, the given pod is ended.
fn remove(shard: &ShardState, pool: &Pool, pod: Option<&Pod>) -> Action {
    if let Some(pod) = pod.filter(|_| pool.is_orphaned()) {
        let is_idle = is_idle(shard, pod) || is_stopped(shard, pod);
        return Action::end(pod, Cause::Orphaned { pool: pool.name.clone(), is_idle });
    }
    Action::Shrink { pool: pool.name.clone(), replicas: shard.existing(pool) - 1, desired: pool.desired }
}

fn too_few(shard: &ShardState, pool: &Pool) -> Wait {
    Wait::Shrink { pool: pool.name.clone(), existing: shard.existing(pool), desired: pool.desired }
}

/// True if a pod can be deleted without losing anything: its serving containers do not run, or the topology knows that
/// it has no role.
///
/// A primary or joined standby has just answered, so it does serve, whatever Kubernetes reports about its containers.
/// A pod that is only not ready may still be the primary, for example if its node is disconnected.
fn is_idle(shard: &ShardState, pod: &Pod) -> bool {
    let is_detached = shard.roles.is_led() && shard.membership(pod) == Membership::Detached;
    !pod.terminating && !pod.ready && !shard.roles.has_joined(&pod.name) && (!pod.running || is_detached)
}

/// True if PostgreSQL of a pod does not run, perhaps permanently: its data may be corrupt, or its disk full. This is a
/// reason to remove a surplus instance, but not to replace an outdated one, because an orchestrator may be rewinding
/// it. False for a primary, because it may be the only one with the newest commits.
fn is_stopped(shard: &ShardState, pod: &Pod) -> bool {
    let member = shard.roles.members.get(&pod.name);
    !pod.ready
        && !pod.terminating
        && member.is_some_and(|member| member.stopped && member.role != Some(Role::Primary))
}

/// Cost of disrupting an instance. The primary costs most: its absence stops all writes.
fn cost(shard: &ShardState, pod: &Pod) -> u8 {
    match shard.membership(pod) {
        Membership::Detached => 0,
        // It may keep the disruption budget closed for the others.
        Membership::Joined if !shard.roles.has_caught_up(&pod.name) => 0,
        Membership::Joined | Membership::Unknown => 1,
        Membership::Primary => 2,
    }
}
