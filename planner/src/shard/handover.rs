//! Moves the primary without a failed statement: before its pod is replaced or removed, while it terminates, on
//! request, and to a preferred pool.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::Switchover;

use super::{Action, Activity, Cause, Pod, Purpose, ShardMemory, ShardState, Wait, hold, may_go};
use crate::Moment;
use crate::roles::HiddenFault;

/// Number of attempts after which a handover counts as impossible.
const ATTEMPTS: u32 = 3;
/// Time between two attempts.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// Time after which a primary that refuses queries hands over. A promotion that still runs ends first.
const RESIGN_AFTER: Duration = Duration::from_secs(10);
/// Time after which failed attempts are forgotten.
const FORGOTTEN: Duration = Duration::from_mins(10);
/// Time for which a request is valid. So one that stays in a manifest does not affect a later primary.
const REQUESTED_FOR: Duration = Duration::from_mins(5);
/// Time without a move to a preferred pool after which the next one waits no longer than the first.
const CALM: Duration = Duration::from_hours(24);
/// Time between two handovers for a later timeline. Another cluster may be writing to the repository.
const TIMELINE_INTERVAL: Duration = Duration::from_mins(30);
/// Time in which the kubelets give running pods a changed password. Until then, a standby cannot follow another primary.
const PASSWORD_SPREADS: Duration = Duration::from_secs(100);

/// The planned changes of a shard's primary.
#[derive(Clone, Debug, Default)]
pub struct Handovers {
    /// True if this process is carrying one out.
    pub is_under_way: bool,
    /// A request that has not ended.
    pub request: Option<Switchover>,
    /// Time for which the shard must be healthy before its primary moves to a preferred pool.
    pub failback_after: Duration,
}

/// The state of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// True if nothing more is done for it.
    pub has_ended: bool,
    /// Its result, or the reason why it waits.
    pub message: String,
}

/// The history of a shard's primary.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Tenure {
    /// The last known primary, and its term.
    primary: Option<(String, Option<i64>)>,
    healthy_since: Option<Moment>,
    /// The reason for which this primary has tried to hand over, and the attempts.
    attempts: Option<(Cause, Attempts)>,
    /// True if the last of them has only waited for its checkpoint.
    is_postponed: bool,
    /// The attempts to move a primary to a preferred pool.
    failbacks: Option<Attempts>,
    /// Moment of the last handover for a later timeline.
    left_timeline: Option<Moment>,
    password_changed: Option<Moment>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Attempts {
    count: u32,
    last: Moment,
}

impl Attempts {
    fn one_more(before: Option<Self>, now: Moment) -> Self {
        Self { count: before.map_or(0, |before| before.count) + 1, last: now }
    }
}

impl Tenure {
    pub(super) fn update(&mut self, shard: &ShardState) {
        let (roles, now) = (&shard.roles, shard.now);
        let current = roles.primary.clone().map(|pod| (pod, roles.term));
        if let Some(current) = current.filter(|current| self.primary.as_ref() != Some(current))
            && let Some((former, _)) = self.primary.replace(current)
        {
            (self.healthy_since, self.is_postponed) = (None, false);
            self.attempts.take_if(|_| roles.primary != Some(former));
        }
        let is_healthy = roles.is_led() && !shard.is_paused && Activity::of(shard) == Activity::Idle;
        self.healthy_since = is_healthy.then(|| self.healthy_since.unwrap_or(now));
        self.attempts.take_if(|(_, attempts)| now.since(attempts.last) >= FORGOTTEN);
        self.failbacks.take_if(|attempts| now.since(attempts.last) >= CALM);
    }

    pub(super) fn note(&mut self, action: &Action, now: Moment) {
        if *action == Action::ChangePassword {
            self.password_changed = Some(now);
        }
        let Action::HandOver { cause, .. } = action else { return };
        self.is_postponed = false;
        if *cause == Cause::Timeline {
            self.left_timeline = Some(now);
        }
        self.attempts = Some((cause.clone(), Attempts::one_more(self.attempts_for(cause), now)));
        if *cause == Cause::NotPreferred {
            (self.failbacks, self.healthy_since) = (Some(Attempts::one_more(self.failbacks, now)), None);
        }
    }

    pub(super) fn postpone(&mut self) {
        self.is_postponed = true;
        if let Some((_, attempts)) = &mut self.attempts {
            attempts.count = attempts.count.saturating_sub(1);
        }
    }

    fn attempts_for(&self, cause: &Cause) -> Option<Attempts> {
        self.attempts.as_ref().filter(|(tried, _)| tried == cause).map(|(_, attempts)| *attempts)
    }
}

/// Proposes a handover while the terminating pod of the primary waits for one.
pub(super) fn of_terminating(shard: &ShardState, memory: &ShardMemory) -> Option<Action> {
    let from = primary(shard).filter(|pod| pod.terminating && pod.awaits_handover)?;
    may_go(shard, &from.name, Purpose::Drain).ok()?;
    attempt(shard, memory, None, Cause::Drained)?.ok()
}

/// Proposes a handover if only the pooler of the primary refuses queries, as after a handover whose operator died.
pub(super) fn of_refusing(shard: &ShardState, memory: &ShardMemory) -> Option<Action> {
    let fault = HiddenFault::UnfinishedPromotion;
    memory.faults.duration_of(fault, shard).filter(|lasted| *lasted >= RESIGN_AFTER)?;
    let from = primary(shard).filter(|pod| !pod.terminating)?;
    may_go(shard, &from.name, Purpose::Resign).ok()?;
    attempt(shard, memory, None, Cause::Fault(fault))?.ok()
}

/// Turns the eviction of a primary into a handover, if one is possible. The pod is then evicted as a standby.
pub(super) fn instead_of(shard: &ShardState, memory: &ShardMemory, step: Action) -> Result<Action, Wait> {
    match step {
        Action::End { pod, uid, cause }
            if shard.roles.is_led() && shard.roles.primary.as_ref() == Some(&pod) =>
        {
            let eviction = Action::End { pod, uid, cause: Cause::Unhanded(Box::new(cause.clone())) };
            attempt(shard, memory, None, cause).unwrap_or(Ok(eviction))
        }
        step => Ok(step),
    }
}

/// The state of the request, and the action for it.
pub(super) fn requested(shard: &ShardState, memory: &ShardMemory) -> Option<(Answer, Option<Action>)> {
    let request = shard.handovers.request.as_ref()?;
    let ended = |message: String| Some((Answer { has_ended: true, message }, None));
    let step = match primary(shard).filter(|_| shard.roles.is_led()) {
        _ if shard.durability.is_single() => return ended("the shard has only one instance".to_owned()),
        _ if shard.handovers.is_under_way => Some(Err(Wait::Handover)),
        Some(pod) if pod.name != request.from => return ended(format!("pod {} is the primary", pod.name)),
        Some(pod) => switch(shard, memory, pod, request.to.as_deref(), request.at.0),
        None => Some(Err(Wait::NoPrimary { can_be_forced: false })),
    };
    let Some(step) = step else {
        return ended("no switchover to this pod is possible; see the Events of the shard".to_owned());
    };
    let message = step.clone().map_or_else(|wait| wait, Wait::Step).to_string();
    let goes_on = shard.handovers.is_under_way || (memory.tenure.is_postponed && step.is_ok());
    if shard.time.duration_since(request.at.0).unsigned_abs() > REQUESTED_FOR && !goes_on {
        let why = step.err().map_or_else(|| "check the time in it".to_owned(), |wait| wait.to_string());
        return ended(format!("the request was not carried out within five minutes: {why}"));
    }
    Some((Answer { has_ended: false, message }, step.ok()))
}

/// The step for a request. An eviction cannot choose the successor, so there is none if that must be a certain pod.
fn switch(
    shard: &ShardState,
    memory: &ShardMemory,
    from: &Pod,
    to: Option<&str>,
    at: Timestamp,
) -> Option<Result<Action, Wait>> {
    let unsettled = (!shard.is_settled()).then_some(Wait::Rollout);
    if let Some(wait) = may_go(shard, &from.name, Purpose::Switch).err().or(unsettled) {
        return Some(Err(wait));
    }
    let eviction = || Action::end(from, Cause::Unhanded(Box::new(Cause::Requested(at))));
    attempt(shard, memory, to, Cause::Requested(at))
        .or_else(|| to.is_none().then(|| may_go(shard, &from.name, Purpose::Replace).map(|()| eviction())))
}

/// Proposes to move the primary to a preferred pool. Each move doubles the wait for the next one, so that a pool
/// which fails again and again does not interrupt the shard each time.
pub(super) fn to_preferred(shard: &ShardState, memory: &ShardMemory) -> Option<Action> {
    let stays = shard.is_window_closed || shard.importer.is_some() || hold::slots_prevent_failback(shard);
    let from = primary(shard).filter(|pod| !stays && !is_preferred(shard, pod))?;
    let moves = memory.tenure.failbacks.map_or(0, |attempts| attempts.count);
    let wait = shard.handovers.failback_after.saturating_mul(2_u32.saturating_pow(moves));
    memory.tenure.healthy_since.filter(|since| shard.now.since(*since) >= wait)?;
    may_go(shard, &from.name, Purpose::Switch).ok()?;
    let to = successor(shard, from, None).filter(|pod| is_preferred(shard, pod))?;
    attempt(shard, memory, Some(&to.name), Cause::NotPreferred)?.ok()
}

/// Proposes a handover if an abandoned promotion has left a later timeline in the archive. The successor begins one after it.
pub(super) fn to_later_timeline(shard: &ShardState, memory: &ShardMemory) -> Option<Action> {
    let is_due = shard.backups.is_misled
        && shard.foreign.is_none()
        && shard.importer.is_none()
        && shard.now.is_due(memory.tenure.left_timeline, TIMELINE_INTERVAL);
    may_go(shard, &primary(shard).filter(|_| is_due)?.name, Purpose::Switch).ok()?;
    attempt(shard, memory, None, Cause::Timeline)?.ok()
}

/// The next attempt at a handover, or the reason why it waits. None if a handover is impossible.
fn attempt(
    shard: &ShardState,
    ShardMemory { tenure, .. }: &ShardMemory,
    to: Option<&str>,
    cause: Cause,
) -> Option<Result<Action, Wait>> {
    // A handover restarts PostgreSQL, and a pooler with an old password could not connect to it again.
    let from = primary(shard).filter(|pod| !pod.has_old_password)?;
    let to = successor(shard, from, to)?;
    let attempts = tenure.attempts_for(&cause);
    if !shard.now.is_due(attempts.map(|attempts| attempts.last), RETRY_INTERVAL) {
        return Some(Err(Wait::JustElected));
    }
    if !cause.is_urgent() && !shard.now.is_due(tenure.password_changed, PASSWORD_SPREADS) {
        return Some(Err(Wait::NewPassword));
    }
    // An attempt would be refused, and an eviction would stop writes until the WAL is replayed.
    if is_behind(shard, to) {
        return Some(Err(Wait::Behind(to.name.clone())));
    }
    let handover = Action::HandOver { from: from.name.clone(), to: to.name.clone(), cause };
    attempts.is_none_or(|attempts| attempts.count < ATTEMPTS).then_some(Ok(handover))
}

/// The best standby that stays and may lead, or the chosen one if it is such a standby.
fn successor<'s>(shard: &'s ShardState, from: &Pod, chosen: Option<&str>) -> Option<&'s Pod> {
    let may_lead = |pod: &&Pod| {
        pod.name != from.name
            && chosen.is_none_or(|chosen| chosen == pod.name)
            && shard.is_full_member(pod)
            && !pod.has_old_password
            && shard.pool_of(pod).is_some_and(|pool| !pool.is_read_only && pod.ordinal < pool.desired)
    };
    let rank = |pod: &&Pod| {
        (is_behind(shard, pod), pod.outdated.is_some(), !is_preferred(shard, pod), pod.cell != from.cell)
    };
    shard.voters().filter(may_lead).min_by_key(rank)
}

fn primary(shard: &ShardState) -> Option<&Pod> {
    shard.pods.iter().find(|pod| shard.roles.primary.as_ref() == Some(&pod.name))
}

fn is_behind(shard: &ShardState, pod: &Pod) -> bool {
    shard.roles.members.get(&pod.name).is_some_and(|member| member.is_behind)
}

fn is_preferred(shard: &ShardState, pod: &Pod) -> bool {
    shard.pool_of(pod).is_some_and(|pool| pool.is_preferred)
}
