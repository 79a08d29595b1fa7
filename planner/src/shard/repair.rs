//! Repairs an instance that does not follow the primary. One that has never been a member is only restarted.
//!
//! - **Restart**: if PostgreSQL accepts no connections, the pod is restarted first. Its pooler may wait for a
//!   PostgreSQL that was killed while it hung, and never start another one (Multigres v0.1.0). If there is no
//!   primary, each instance whose PostgreSQL does not run is restarted: its pooler waits for a rewind to a primary,
//!   and the other instances are too few to elect one. A pooler that stops PostgreSQL for a rewind can deadlock
//!   with its own monitor, while its probes pass. It is restarted too, and so is a primary whose commits hang. A server
//!   that fails for a cause that a new pod would meet again is not.
//! - **Rewind**: an instance with WAL that its primary does not have cannot follow, and Multigres v0.1.0 does not
//!   notice this once PostgreSQL runs as a standby. A rewind discards that WAL.
//! - **Restore in place**: if the rewind of a diverged instance fails again and again. See `in_place`.
//! - **Recreate**: if a rewind does not help and the user allows it, the volume is deleted, and a new one is
//!   restored from the backup and the archive.
//!
//! No remedy loses an acknowledged commit. The election of the primary reached every pair of instances that could
//! have acknowledged a commit, so the primary has all of them. Commits that only the lost instance has were never
//! acknowledged.

use std::collections::BTreeMap;
use std::time::Duration;

use super::in_place::InPlace;
use super::nodes::is_spare;
use super::work::Steps;
use super::{Action, Cause, Outcome, Pod, Purpose, ShardMemory, ShardState, may_go};
use crate::Moment;
use crate::roles::PoolerState;
use crate::times::LOST_AFTER;

/// Longest time for which an instance that has caught up with the archive does not count as lost. One that still does not
/// stream probably cannot reach its primary.
const CATCH_UP_TIMEOUT: Duration = Duration::from_hours(6);
/// Time after which a pooler that is locked up counts as deadlocked. It holds the lock while it closes its connections.
const DEADLOCKED_AFTER: Duration = Duration::from_secs(20);
/// The same for a deposed primary, for which a second observation suffices. Its pod serves nobody, and the gateways end the
/// statements that would make it slow to close its connections.
const DEPOSED_DEADLOCKED_AFTER: Duration = Duration::from_secs(3);
/// Time after which an instance is restarted again, if it has not followed in the meantime.
const RESTART_AGAIN: Duration = Duration::from_mins(10);
/// Time after which a rewind is tried again.
const REWIND_AGAIN: Duration = Duration::from_mins(5);
/// Time for which everything else must be healthy before a volume is deleted.
const RECREATE_AFTER: Duration = Duration::from_mins(5);
/// Longest time for which poolers that are too busy to answer do not restart that countdown.
const MAX_DOUBT: Duration = Duration::from_secs(30);

/// The instances that do not follow, and the remedies that were tried.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Losses {
    /// By the uid of the pod.
    absences: BTreeMap<String, Absence>,
    candidate: Option<Candidate>,
    pub(super) in_place: InPlace,
    /// The pod whose volume would be deleted if the user allowed it.
    pub(super) unmended: Option<String>,
    /// The recent restarts, by the name of the pod.
    restarted: BTreeMap<String, Moment>,
}

/// The instance whose volume would be deleted next.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Candidate {
    /// Uid of its pod.
    uid: String,
    since: Moment,
    /// Moment of the last observation that allowed the deletion.
    confirmed: Moment,
}

impl Candidate {
    /// True if an observation that does not confirm it only lacks facts. The pooler of a lost instance is often slow,
    /// because it tries to start PostgreSQL again and again.
    fn is_only_doubted(&self, shard: &ShardState) -> bool {
        let roles = &shard.roles;
        shard.now.since(self.confirmed) < MAX_DOUBT
            && (shard.first_unseen().is_some() || roles.members.values().any(|member| member.unsure))
            && shard
                .pods
                .iter()
                .all(|pod| pod.is_overdue || (!pod.terminating && (pod.serving || pod.uid == self.uid)))
    }
}

/// An instance that does not follow.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Absence {
    /// Moment of the first observation, of the first known WAL position, or of the last one that was far behind.
    begun: Moment,
    /// Moment since which the instance has neither streamed nor made progress.
    since: Moment,
    /// Moment of the last observation, if its pooler did not answer then.
    silent: Option<Moment>,
    /// The last known position up to which it has replayed WAL.
    replayed: String,
    /// Moment since which its pooler has been locked up.
    locked_up: Option<Moment>,
    /// Moment since which its pooler has reported that PostgreSQL does not run.
    stopped: Option<Moment>,
    /// End of the last rewind.
    rewound: Option<Moment>,
    /// True if the pooler rewinds its instance itself.
    rewinds_itself: bool,
    /// True if its data volume is full.
    is_full: bool,
}

impl Absence {
    /// Leaves out the time in which the pooler did not answer. After an outage of its node, an instance needs as long to
    /// follow as after any other start.
    fn note_answer(&mut self, is_silent: bool, now: Moment) {
        if let Some(silent) = self.silent {
            self.since = Moment(self.since.0 + now.since(silent));
        }
        self.silent = is_silent.then_some(now);
    }

    /// Gives an instance whose volume has room again as long to follow as after any other start.
    fn note_space(&mut self, is_full: bool, now: Moment) {
        if self.is_full && !is_full {
            self.since = now;
        }
        self.is_full = is_full;
    }

    /// Stores how far the instance has replayed WAL. After a long absence, it replays the archive before it
    /// streams, and is not lost in the meantime.
    fn note_progress(&mut self, PoolerState { replayed, is_behind, .. }: &PoolerState, now: Moment) {
        if replayed.is_empty() || *replayed == self.replayed {
            return;
        }
        if self.replayed.is_empty() || *is_behind {
            self.begun = now;
        }
        replayed.clone_into(&mut self.replayed);
        if now.since(self.begun) < CATCH_UP_TIMEOUT {
            self.since = now;
        }
    }
}

impl Losses {
    pub(super) fn note(&mut self, action: &Action, outcome: Outcome, now: Moment) {
        self.in_place.note(action, outcome);
        match action {
            Action::End { pod, cause, .. } if cause.restarts() && outcome == Outcome::Done => {
                self.restarted.insert(pod.clone(), now);
            }
            Action::KeepVolume { .. } => self.restart_countdown(),
            _ => {}
        }
    }

    pub(super) fn restart_countdown(&mut self) {
        self.candidate = None;
    }

    pub(super) fn note_rewind(&mut self, uid: &str, is_supported: bool, now: Moment) {
        if let Some(absence) = self.absences.get_mut(uid) {
            (absence.rewound, absence.rewinds_itself) = (is_supported.then_some(now), !is_supported);
        }
    }

    pub(super) fn is_recreation_due(&self, now: Moment) -> bool {
        self.candidate.as_ref().is_some_and(|candidate| now.since(candidate.since) >= RECREATE_AFTER)
    }

    /// The instances that have not followed for a while.
    fn absent<'s>(
        &'s self,
        shard: &'s ShardState,
    ) -> impl Iterator<Item = (&'s Pod, &'s PoolerState, &'s Absence)> {
        let absent = not_following(shard)
            .filter_map(|(pod, member)| Some((pod, member, self.absences.get(&pod.uid)?)));
        absent.filter(|(_, _, absence)| shard.now.since(absence.since) >= LOST_AFTER)
    }

    /// The absent instances that are repaired here. Other modules see to those that are locked out or stranded.
    fn broken<'s>(
        &'s self,
        shard: &'s ShardState,
    ) -> impl Iterator<Item = (&'s Pod, &'s PoolerState, &'s Absence)> {
        self.absent(shard).filter(|(_, member, _)| !member.locked_out && !member.abandoned)
    }

    /// The lost member, if it may be repaired.
    fn lost<'s>(&'s self, shard: &'s ShardState) -> Option<(&'s Pod, &'s Absence)> {
        let (pod, _, absence) = self.broken(shard).find(|(_, member, _)| member.has_taken_part)?;
        may_go(shard, &pod.name, Purpose::Rewind).is_ok().then_some((pod, absence))
    }

    /// The lost member, if a rewind has not helped, and the shard can do without its data.
    fn beyond_rewind<'s>(&'s self, shard: &'s ShardState) -> Option<&'s Pod> {
        let (pod, absence) = self.lost(shard).filter(|(pod, _)| !self.in_place.awaits(pod))?;
        absence.rewound.filter(|at| shard.now.since(*at) >= LOST_AFTER)?;
        may_go(shard, &pod.name, Purpose::Recreate).is_ok().then_some(pod)
    }
}

fn not_following(shard: &ShardState) -> impl Iterator<Item = (&Pod, &PoolerState)> {
    let members = shard.roles.members.iter().filter(|(_, member)| !member.is_up_to_date());
    members.filter_map(|(pod, member)| Some((shard.living(pod)?, member)))
}

/// Remembers an observation.
pub(super) fn update(losses: &mut Losses, shard: &ShardState, steps: &Steps) {
    let now = shard.now;
    // An instance that is missing only because the topology does not answer keeps its times.
    if shard.first_unseen().is_none() {
        losses.absences.retain(|uid, _| not_following(shard).any(|(pod, _)| pod.uid == *uid));
    }
    for (pod, member) in not_following(shard) {
        let new = || Absence { begun: now, since: now, ..Absence::default() };
        let absence = losses.absences.entry(pod.uid.clone()).or_insert_with(new);
        // A busy pooler omits its facts, while the kubelet sees that PostgreSQL answers.
        let is_busy = member.unsure && !member.stopped && pod.serving;
        absence.note_answer(is_busy || shard.roles.is_silent(&pod.name), now);
        absence.note_space(shard.full_volumes.contains(&pod.name), now);
        absence.note_progress(member, now);
        absence.since = absence.since.max(steps.advanced(&pod.uid).unwrap_or_default());
        // A crash recovery would begin anew after a restart, and no other instance takes over.
        let follows_another = shard.roles.primary.as_ref().is_some_and(|primary| *primary != pod.name);
        if shard.durability.is_single() && !follows_another && (member.is_recovering || !member.stopped) {
            absence.since = now;
        }
        absence.locked_up = member.is_locked_up.then(|| absence.locked_up.unwrap_or(now));
        absence.stopped = member.stopped.then(|| absence.stopped.unwrap_or(now));
    }
    losses.restarted.retain(|pod, at| {
        let has_helped = shard.roles.members.get(pod).is_some_and(PoolerState::is_up_to_date);
        // After a long shutdown or rewind, another restart would always come before the volume is replaced.
        let absence = shard.living(pod).and_then(|pod| losses.absences.get(&pod.uid));
        let is_on_its_way = shard.may_recreate
            && shard.pod_names().contains(pod)
            && absence.is_none_or(|absence| now.since(absence.since) < RESTART_AGAIN);
        if has_helped { now.since(*at) < LOST_AFTER } else { now.since(*at) < RESTART_AGAIN || is_on_its_way }
    });
    let lost = losses.lost(shard).map(|(pod, _)| pod.name.clone());
    losses.in_place.update(shard, lost.as_deref());
    let lost = losses.beyond_rewind(shard);
    let confirmed = lost.filter(|_| shard.may_recreate).map(|pod| pod.uid.clone());
    losses.unmended = lost.filter(|_| !shard.may_recreate).map(|pod| pod.name.clone());
    let known = losses.candidate.take();
    losses.candidate = match confirmed {
        Some(uid) => {
            let since = known.filter(|known| known.uid == uid).map_or(now, |known| known.since);
            Some(Candidate { uid, since, confirmed: now })
        }
        None => known.filter(|known| known.is_only_doubted(shard)),
    };
}

/// The instance that needs a new volume, if the user does not let the operator delete the old one.
pub(super) fn left_to_a_person(shard: &ShardState, memory: &ShardMemory) -> Option<String> {
    memory.losses.unmended.clone().filter(|_| shard.backups.can_be_copied())
}

/// Proposes to restart a deadlocked pooler, or a hung primary. A handover or a rewind may be waiting for it.
pub(super) fn of_deadlocked(shard: &ShardState, memory: &ShardMemory) -> Option<Action> {
    let losses = &memory.losses;
    let is_due = |(pod, member): &(&Pod, &PoolerState)| {
        let patience = if member.is_deposed { DEPOSED_DEADLOCKED_AFTER } else { DEADLOCKED_AFTER };
        let locked_up = losses.absences.get(&pod.uid).and_then(|absence| absence.locked_up);
        locked_up.is_some_and(|since| shard.now.since(since) >= patience)
            && may_go(shard, &pod.name, Purpose::Revive).is_ok()
    };
    let pod = not_following(shard).find(is_due).map(|(pod, _)| pod).or_else(|| hung(shard, memory))?;
    Some(Action::end(pod, Cause::Deadlocked))
}

/// The hung primary, if it is due. It ends before the election, because an orchestrator that still reaches it would try to repair
/// its successor. If the others cannot take over, a restart helps less, so its disk gets more time.
fn hung<'s>(shard: &'s ShardState, memory: &ShardMemory) -> Option<&'s Pod> {
    let pod = shard.pods.iter().find(|pod| shard.hung.as_ref() == Some(&pod.uid) && !pod.terminating)?;
    let is_due = shard.has_copies_without(&pod.name)
        || shard.roles.primary.as_ref().is_some_and(|primary| *primary != pod.name)
        || memory.without_primary(shard.now) >= LOST_AFTER;
    (is_due && may_go(shard, &pod.name, Purpose::Revive).is_ok()).then_some(pod)
}

/// Proposes to restart a standby whose pooler refuses queries. A pooler stops serving when it is demoted. If the demotion then
/// fails, as on a full volume, it can follow the next primary and still never serve again (Multigres v0.1.0).
pub(super) fn of_refusing(shard: &ShardState) -> Option<Action> {
    let pod = shard.pods.iter().find(|pod| shard.refusing.as_ref() == Some(&pod.uid))?;
    is_spare(shard, pod).then(|| Action::end(pod, Cause::Deadlocked))
}

/// Proposes a remedy, if an instance needs one.
pub(super) fn propose(shard: &ShardState, ShardMemory { losses, .. }: &ShardMemory) -> Option<Action> {
    let may_restart = |pod: &Pod, purpose| {
        !losses.restarted.contains_key(&pod.name)
            && !shard.full_volumes.contains(&pod.name)
            && (pod.outdated.is_some() || !shard.failing.contains(&pod.name))
            && may_go(shard, &pod.name, purpose).is_ok()
    };
    if needs_revival(shard, losses) {
        let is_due =
            |(pod, member, _): &(&Pod, &PoolerState, _)| member.stopped && may_restart(pod, Purpose::Revive);
        return losses.absent(shard).find(is_due).map(|(pod, ..)| Action::end(pod, Cause::Stopped));
    }
    // A new instance has nothing to rewind. Its first copy may have taken hours, so only the time after that counts.
    let never_started = losses.broken(shard).find(|(pod, member, absence)| {
        !member.has_taken_part
            && absence.stopped.is_some_and(|since| shard.now.since(since) >= LOST_AFTER)
            && may_restart(pod, Purpose::Restart)
    });
    if let Some((pod, ..)) = never_started {
        return Some(Action::end(pod, Cause::Silent));
    }
    let (lost, absence) = losses.lost(shard)?;
    if losses.in_place.awaits(lost) {
        return losses.in_place.propose(shard, lost);
    }
    let pod = lost.name.clone();
    // A pooler that waits for its dead PostgreSQL never answers a rewind, which would then hold up its restart.
    if !lost.ready && shard.full_volumes.contains(&pod) {
        return None;
    }
    if !lost.ready && may_restart(lost, Purpose::Restart) {
        return Some(Action::end(lost, Cause::Silent));
    }
    if let Some(candidate) = &losses.candidate {
        let is_due = candidate.confirmed == shard.now && losses.is_recreation_due(shard.now);
        return match shard.backups.restorable.clone().filter(|_| is_due)? {
            Ok(()) => Some(Action::Recreate { pod, uid: lost.uid.clone() }),
            Err(why) => Some(Action::KeepVolume { pod, why }),
        };
    }
    (!absence.rewinds_itself && shard.now.is_due(absence.rewound, REWIND_AGAIN))
        .then_some(Action::Rewind(pod))
}

/// True if the shard certainly has no working primary, and the last restarted instance had the time to recover. An
/// instance that does not answer may be the primary. But if a running standby has followed nobody for a while, the last
/// primary has failed.
fn needs_revival(shard: &ShardState, losses: &Losses) -> bool {
    let roles = &shard.roles;
    let follows_nobody = || {
        !roles.members.values().any(PoolerState::is_up_to_date)
            && losses.absent(shard).any(|(_, member, _)| member.role.is_some() && !member.stopped)
    };
    !roles.is_led()
        && losses.restarted.values().all(|at| shard.now.since(*at) >= LOST_AFTER)
        && (shard.first_unseen().is_none() || follows_nobody())
}
