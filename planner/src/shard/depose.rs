//! Replaces a primary that serves no writes, if its orchestrators do not.
//!
//! One cause is an abandoned failover. When an orchestrator considers a primary dead, it recruits the standbys for
//! the next term. They stop following, and promise not to follow a primary of a lower term. If the new primary then
//! fails to start while the old one still runs, the promise never ends (Multigres v0.1.0): the standbys refuse the
//! old primary, and the orchestrators elect no other one, because the old one is reachable. The promise ends when
//! the primary writes a newer rule, or when there is another primary.
//!
//! The other cause is a [`HiddenFault`]. If only PostgreSQL were ended, its pooler would start it again before another
//! primary is elected. So the pod is ended, unless it can still hand over. In both cases, the standbys have every
//! acknowledged write.
//!
//! A promotion that loses its caller can also leave an instance that is no standby, and has no rule as the primary. The
//! orchestrators elect nobody while it runs. So the operator repeats its election.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Action, Cause, Outcome, Pod, Purpose, ShardMemory, ShardState, may_go};
use crate::Moment;
use crate::roles::{HiddenFault, PoolerState, Role};
use crate::times::{ABANDONED_AFTER, DIVERGED_AFTER, PROMOTION_TIMEOUT, REPLACE_AFTER};

/// Time after which a primary with a full volume is replaced. PostgreSQL may free some space when it restarts.
const FULL_AFTER: Duration = Duration::from_secs(30);
/// Time after which a fault that is no longer observed counts as over. Orchestrators of earlier releases rewind a stranded
/// standby again and again, which can hide its fault for some seconds.
const RECOVERED: Duration = Duration::from_secs(20);
/// Minimum time between two evictions of a shard's primary.
const EVICTION_INTERVAL: Duration = Duration::from_mins(5);
/// Minimum time between two attempts to evict a primary.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// The periods of the faults that keep a shard from serving writes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Faults {
    /// The period in which each standby has been stranded.
    stranded: BTreeMap<String, Period>,
    /// The period without writes.
    silent: Option<Period>,
    /// The period in which the primary has had a hidden fault.
    hidden: Option<(HiddenFault, Period)>,
    /// The half-promoted instance, and the period since it became one, or since the last attempt.
    half_promoted: Option<(String, Period)>,
    /// The earliest moment for the next eviction of a primary.
    next_eviction: Moment,
}

/// A period in which something was observed repeatedly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Period {
    first: Moment,
    last: Moment,
}

impl Period {
    /// The period so far, extended to now.
    fn until(known: Option<Self>, now: Moment) -> Self {
        Self { first: known.map_or(now, |known| known.first), last: now }
    }
}

impl Faults {
    pub(super) fn update(&mut self, ShardState { roles, now, .. }: &ShardState) {
        let lasts = |period: &Period| now.since(period.last) <= RECOVERED;
        for (pod, _) in roles.members.iter().filter(|(_, member)| member.abandoned) {
            self.stranded.insert(pod.clone(), Period::until(self.stranded.get(pod).copied(), *now));
        }
        self.stranded.retain(|pod, period| roles.members.contains_key(pod) && lasts(period));
        if !roles.is_led() {
            self.silent = Some(Period::until(self.silent, *now));
        }
        self.silent = self.silent.filter(|period| !self.stranded.is_empty() && lasts(period));
        if let Some(fault) = roles.hidden_fault() {
            let known = self.hidden.filter(|(known, _)| *known == fault).map(|(_, period)| period);
            self.hidden = Some((fault, Period::until(known, *now)));
        }
        self.hidden = self.hidden.filter(|(_, period)| lasts(period));
        if let Some((pod, _)) = roles.members.iter().find(|(_, member)| member.is_half_promoted) {
            let known = self.half_promoted.take().filter(|(known, _)| known == pod).map(|(_, period)| period);
            self.half_promoted = Some((pod.clone(), Period::until(known, *now)));
        }
        self.half_promoted.take_if(|(_, period)| roles.is_led() || !lasts(period));
    }

    /// After an action, the affected standby or the next primary gets some time.
    pub(super) fn note(&mut self, action: &Action, outcome: Outcome, now: Moment) {
        match action {
            Action::Free(pod) => drop(self.stranded.insert(pod.clone(), Period::until(None, now))),
            Action::Reelect(_) => self.half_promoted = None,
            Action::End { cause, .. } if cause.deposes() => {
                let pause = if outcome == Outcome::Done { EVICTION_INTERVAL } else { RETRY_INTERVAL };
                self.next_eviction = Moment(now.0 + pause);
            }
            _ => {}
        }
    }

    /// Time for which the primary has had a hidden fault. None if it does not have it now: another instance may be the
    /// primary by now.
    pub(super) fn duration_of(&self, fault: HiddenFault, shard: &ShardState) -> Option<Duration> {
        let (_, period) = self.hidden.filter(|(known, _)| *known == fault)?;
        (shard.roles.hidden_fault() == Some(fault)).then(|| shard.now.since(period.first))
    }

    /// True if a standby has been stranded for so long that its failover was abandoned.
    pub(super) fn is_abandoned(&self, pod: &str, now: Moment) -> bool {
        self.stranded.get(pod).is_some_and(|period| now.since(period.first) >= ABANDONED_AFTER)
    }
}

/// Proposes to elect an instance again whose promotion was abandoned.
pub(super) fn of_half_promoted(shard: &ShardState, memory: &ShardMemory) -> Option<Action> {
    let (pod, period) =
        memory.faults.half_promoted.as_ref().filter(|(_, period)| period.last == shard.now)?;
    may_go(shard, pod, Purpose::Reelect).ok()?;
    (shard.now.since(period.first) >= ABANDONED_AFTER).then(|| Action::Reelect(pod.clone()))
}

/// Proposes to restart a single instance that runs, but does not lead. Only its start makes it the primary.
fn of_single(shard: &ShardState, memory: &ShardMemory) -> Option<Action> {
    let fault = HiddenFault::UnfinishedPromotion;
    let stuck = shard.roles.members.iter().filter(|(_, member)| {
        !member.unsure && (member.hidden_fault == Some(fault) || member.role == Some(Role::Standby))
    });
    // While it gets its first standbys, it is the first instance of the preferred pool.
    let is_later = |pod: &&Pod| (pod.ordinal, !shard.pool_of(pod).is_some_and(|pool| pool.is_preferred));
    let pod = stuck.filter_map(|(name, _)| shard.living(name)).min_by_key(is_later)?;
    may_go(shard, &pod.name, Purpose::Depose).ok()?;
    // It also looks like this during its first backup.
    let is_due = pod.ready_for.min(memory.without_primary(shard.now)) >= EVICTION_INTERVAL
        && shard.now >= memory.faults.next_eviction;
    is_due.then(|| Action::end(pod, Cause::Fault(fault)))
}

/// Proposes to end the pod of the primary.
pub(super) fn propose(shard: &ShardState, memory: &ShardMemory) -> Option<Action> {
    if shard.durability.is_single() {
        return of_single(shard, memory);
    }
    let primary = shard.living(shard.roles.primary.as_ref()?)?;
    let works = shard.roles.is_led() && shard.has_copies_without("");
    if works || shard.now < memory.faults.next_eviction {
        return None;
    }
    let cause = cause(shard, &memory.faults)?;
    let has_room = |pod: &Pod| !(shard.full_volumes.contains(&pod.name) || shard.roles.is_reader(&pod.name));
    if cause == Cause::Fault(HiddenFault::FullVolume) && !shard.pods.iter().any(has_room) {
        return None;
    }
    may_go(shard, &primary.name, Purpose::Depose).ok()?;
    Some(Action::end(primary, cause))
}

fn cause(shard @ ShardState { roles, now, .. }: &ShardState, faults: &Faults) -> Option<Cause> {
    let standbys =
        roles.members.iter().filter(|(_, member)| member.in_cohort && member.role != Some(Role::Primary));
    let is_silent_for = |time| faults.silent.is_some_and(|period| now.since(period.first) >= time);
    let is_hopeless = |(pod, member): (&String, &PoolerState)| {
        faults.is_abandoned(pod, *now) || !member.streaming && !member.unsure && is_silent_for(DIVERGED_AFTER)
    };
    let is_stuck = standbys.clone().any(|(_, member)| member.abandoned) && standbys.clone().all(is_hopeless);
    if is_stuck && is_silent_for(REPLACE_AFTER) {
        return Some(Cause::Abandoned);
    }
    let fault = roles.hidden_fault()?;
    let mut streaming = standbys.map(|(_, member)| member.streaming);
    let any_streams = streaming.clone().any(|streams| streams);
    let (can_elect, replace_after) = match fault {
        // An election needs all members of the cohort except one, and this primary takes part in none.
        HiddenFault::FullVolume => (any_streams && streaming.all(|streams| streams), FULL_AFTER),
        HiddenFault::UnfinishedPromotion => (any_streams, PROMOTION_TIMEOUT),
    };
    (can_elect && faults.duration_of(fault, shard)? >= replace_after).then_some(Cause::Fault(fault))
}
