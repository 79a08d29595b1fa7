//! Chooses the one action of a pass.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{
    Action, Activity, Answer, BackupWait, Departure, MissingSlots, ShardMemory, ShardState, Wait, backup,
    cohort, depose, election, handover, hold, nodes, password, repair, repoint_standby, rollout,
};
use crate::roles::Roles;

/// The result of [`decide`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Decision {
    /// The action to take. Its outcome must be passed to [`ShardMemory::note`].
    pub action: Option<Action>,
    /// Reason why there is no action, although one is due.
    pub hold: Option<Wait>,
    /// The slots that the action leaves behind, because it has waited long enough for their copies.
    pub lost_slots: Option<MissingSlots>,
    /// Poolers that will not return. Removing them disrupts nothing.
    pub departures: Vec<Departure>,
    /// Pods that serve, although the topology has no record of their pooler.
    pub unregistered: Vec<String>,
    /// Replicas that are safe now for each pool's StatefulSet. Pools grow at once, but shrink by one instance at a
    /// time.
    pub replicas: BTreeMap<String, i32>,
    /// Reason why the pods do not match the spec yet.
    pub rollout_wait: Option<Wait>,
    /// Reason why PostgreSQL does not get a changed password.
    pub password_wait: Option<Wait>,
    /// Reason why no requested backup starts.
    pub backup_wait: Option<BackupWait>,
    /// The state of a requested switchover.
    pub switchover: Option<Answer>,
    /// An instance that no rewind has mended, and whose volume only a person may delete. That is safe now.
    pub beyond_repair: Option<String>,
    /// Progress of changes to the pods, which the upkeep of backups must not disturb.
    pub activity: Activity,
    /// The last proven roles, if the status should show them because a pooler is too busy to answer.
    pub proven_roles: Option<Roles>,
    /// Time for which no primary has served writes.
    pub without_primary: Duration,
}

/// Decides what happens to a shard now. It does no I/O, and takes the time from `shard`.
///
/// # Flow
///
/// 1. `memory` takes in the observation, and completes `shard` with what one observation cannot show. For example, it marks the
///    pods that the operator has just ended as terminating.
/// 2. Each topic, such as elections, repairs or the rollout, proposes at most one action. A topic asks [`may_go`](super::may_go)
///    before it proposes to disrupt an instance.
/// 3. The first proposal in the order of precedence wins. One that has failed goes to the end, so that it blocks no other.
/// 4. A lost consensus, an unread log or missing slots can hold the winner back. No other action then takes its place, and
///    [`Decision::hold`] says why.
///
/// # Guarantees
///
/// - A decision has at most one action. A paused shard gets none. During a handover, only a deadlocked pod is ended.
/// - An action disrupts at most one instance, and gives up no copy that the durability policy needs. There are two exceptions:
///   a single instance, or one of only two voters, is replaced while writes wait, and [`Action::Move`] ends all instances.
/// - No action interrupts a recovery, a rewind or a first copy that makes progress.
/// - Once faults stop, repeated passes bring the shard to its spec, unless it needs a person.
///
/// The random world in `tests/world.rs` checks these in histories of edits and faults.
///
/// # Duties of the caller
///
/// Keep one `memory` for each shard. An empty one is safe, as after a restart of the operator. Take the action and no other, and
/// pass its outcome to [`ShardMemory::note`] before the next call.
pub fn decide(shard: &mut ShardState, memory: &mut ShardMemory) -> Decision {
    memory.update(shard);
    memory.has_lost_volumes = !shard.lost_volumes.is_empty();
    if shard.is_consensus_lost {
        memory.losses.in_place.withdraw();
    }
    let mut decision = choose(shard, memory);
    decision.hold = hold::of(decision.action.as_ref(), shard, &mut memory.awaits_slots);
    decision.action.take_if(|_| decision.hold.is_some());
    // The results below follow from the action, so they come after the last word on it.
    if let Some(Action::Shrink { pool, replicas, .. }) = &decision.action {
        decision.replicas.insert(pool.clone(), *replicas);
    }
    decision.lost_slots = decision.action.as_ref().and_then(|action| hold::slots_left_by(action, shard));
    decision
}

/// Chooses among the proposals, and says why the others wait.
fn choose(shard: &ShardState, memory: &mut ShardMemory) -> Decision {
    let pools = shard.pools.iter();
    let mut decision = Decision {
        replicas: pools.map(|pool| (pool.name.clone(), memory.replicas(shard, pool))).collect(),
        activity: Activity::of(shard),
        proven_roles: memory.proven.keep(shard),
        without_primary: memory.without_primary(shard.now),
        rollout_wait: rollout::moving(shard),
        ..Decision::default()
    };
    if shard.is_paused {
        return decision;
    }
    let (answer, switchover) = handover::requested(shard, memory).unzip();
    decision.switchover = answer;
    // The roles are changing, so nothing can be concluded from them.
    if shard.handovers.is_under_way {
        decision.action = repair::of_deadlocked(shard, memory)
            .filter(|action| memory.steps.interrupted_by(action, shard).is_none());
        decision.rollout_wait = shard.has_work().then_some(Wait::Handover);
        decision.backup_wait = backup::propose(shard, decision.activity).map(|_| BackupWait::Step);
        return decision;
    }
    let rollout = rollout::propose(shard, decision.without_primary);
    let rollout = rollout.map(|step| {
        let step = handover::instead_of(shard, memory, step?)?;
        memory.steps.interrupted_by(&step, shard).cloned().map_or(Ok(step), |pod| Err(Wait::NotReady(pod)))
    });
    let (password, backup) = (password::propose(shard), backup::propose(shard, decision.activity));

    // The order of precedence. Writes come first, then copies, then what people have asked for. A rollout comes before
    // a backup that is not urgent, but lets one start in each pass in which it has no step, once that has waited for long.
    decision.action = memory.choose(
        shard,
        [
            election::propose(shard, memory),
            repair::of_deadlocked(shard, memory),
            depose::of_half_promoted(shard, memory),
            depose::propose(shard, memory),
            handover::of_refusing(shard, memory),
            handover::of_terminating(shard, memory),
            cohort::propose(shard, memory),
            repoint_standby::propose(shard, memory),
            repair::propose(shard, memory),
            nodes::replacement(shard),
            handover::to_later_timeline(shard, memory),
            password.clone().and_then(Result::ok),
            backup.clone().and_then(Result::ok).filter(|_| shard.backups.is_urgent),
            rollout.clone().and_then(Result::ok),
            repair::of_refusing(shard),
            switchover.flatten(),
            backup.clone().and_then(Result::ok),
            handover::to_preferred(shard, memory),
            nodes::relocation(shard),
        ],
    );

    decision.beyond_repair = repair::left_to_a_person(shard, memory);
    decision.departures = cohort::departures(shard);
    decision.unregistered = cohort::unregistered(shard);
    let step = rollout.map(|step| step.map_or_else(|wait| wait, Wait::Step));
    decision.rollout_wait = decision.rollout_wait.or(step);
    decision.password_wait = password.and_then(Result::err);
    decision.backup_wait = match backup {
        Some(Ok(backup)) => (decision.action != Some(backup)).then_some(BackupWait::Step),
        wait => wait.and_then(Result::err),
    };
    decision
}
