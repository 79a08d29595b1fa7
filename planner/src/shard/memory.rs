//! Everything that the planner remembers about a shard. It may be lost when the process ends: the next one waits again.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::time::Duration;

use multigres_crds::v1alpha1::KnownData;

use super::depose::Faults;
use super::election::Interregnum;
use super::handover::Tenure;
use super::reached::Reached;
use super::repair::{self, Losses};
use super::repoint_standby::Told;
use super::steady_status::Proven;
use super::work::{Steps, Work};
use super::{Action, Outcome, Pool, ShardState, rejoin};
use crate::Moment;
use crate::times::FRESH;

/// The memory of a shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShardMemory {
    /// Uids of the pods that the operator has ended, until an observation shows it.
    ended: BTreeSet<String>,
    /// Actions that have failed and are still proposed, in the order of their last attempts.
    failed: Vec<Action>,
    /// Pools that the operator has shrunk, until an observation shows that their StatefulSets have ended the pods.
    shrunk: BTreeSet<String>,
    /// Moment since which no primary has served writes.
    unled_since: Option<Moment>,
    /// The term and subterm of the last primary.
    rule: Option<(i64, i64)>,
    /// Moment at which the cohort was last seen to change within a term.
    cohort_changed: Option<Moment>,
    /// True if an instance waits for a new volume in place of a lost one.
    pub(super) has_lost_volumes: bool,
    /// Uids of the voters that have caught up since they began to follow.
    steady: BTreeSet<String>,
    /// Moment since which a handover has waited for copies of slots.
    pub(super) awaits_slots: Option<Moment>,
    reached: Reached,
    pub(super) faults: Faults,
    pub(super) interregnum: Interregnum,
    pub(super) losses: Losses,
    pub(super) proven: Proven,
    pub(super) steps: Steps,
    pub(super) tenure: Tenure,
    pub(super) told: Told,
}

impl ShardMemory {
    /// Remembers the outcome of an action.
    pub fn note(&mut self, action: &Action, outcome: Outcome, now: Moment) {
        self.failed.retain(|failed| failed != action);
        match outcome {
            Outcome::Done => self.ended.extend(action.ended().into_iter().cloned()),
            Outcome::Failed => self.failed.push(action.clone()),
        }
        if let Action::Shrink { pool, .. } = action {
            self.shrunk.insert(pool.clone());
        }
        self.faults.note(action, outcome, now);
        self.losses.note(action, outcome, now);
        self.interregnum.note(action, now);
        self.told.note(action, now);
        if outcome == Outcome::Done {
            self.tenure.note(action, now);
        }
    }

    /// Remembers the end of the rewind of the pod with this uid, successful or not. `is_supported` is false if its
    /// pooler lacks the call, because it rewinds its instance itself.
    pub fn note_rewind(&mut self, uid: &str, is_supported: bool, now: Moment) {
        self.losses.note_rewind(uid, is_supported, now);
    }

    /// Remembers what the pod with this uid works on.
    pub fn note_work(&mut self, uid: &str, work: Work, now: Moment) {
        self.steps.note(uid, work, now);
    }

    /// True if the pod with this uid has a step that makes progress.
    pub fn is_working(&self, uid: &str, now: Moment) -> bool {
        self.steps.is_working(uid, now)
    }

    /// Remembers that a pod has diverged and could not be rewound, and that its successor could replace the data.
    pub fn note_unrewindable(&mut self, pod: &str, now: Moment) {
        self.losses.in_place.note_failure(pod, now);
    }

    /// The instance whose next pod may replace its data with a backup.
    pub fn replaceable(&self) -> Option<&str> {
        self.losses.in_place.permitted()
    }

    /// The standbys that do not serve, each with the bytes of WAL that its data has unless it was rolled back.
    pub fn reached(&self, shard: &ShardState) -> Vec<(String, u64)> {
        self.reached.of_absent(shard)
    }

    /// The value of `status.knownData`.
    pub fn known_data(&self, shard: &ShardState) -> BTreeMap<String, KnownData> {
        self.reached.record(shard)
    }

    /// Remembers that the last handover has not begun, because its checkpoint is still running. That is no failed attempt.
    pub fn note_postponed_handover(&mut self) {
        self.tenure.postpone();
    }

    /// True if a volume is about to be deleted, so that the next observation must look for a complete backup.
    pub fn needs_backup(&self, now: Moment) -> bool {
        self.losses.is_recreation_due(now)
            || self.has_lost_volumes
            || self.losses.unmended.is_some()
            || self.losses.in_place.has_failures()
    }

    /// Remembers an observation, and adds the ends of pods that it does not show yet.
    pub(super) fn update(&mut self, shard: &mut ShardState) {
        let lives = |uid: &String| shard.pods.iter().any(|pod| pod.uid == *uid && !pod.terminating);
        for action in mem::take(&mut self.failed) {
            // The answer to an eviction may have been lost.
            let ended = action.ended();
            if ended.is_empty() || ended.into_iter().any(lives) {
                self.failed.push(action);
            } else {
                self.note(&action, Outcome::Done, shard.now);
            }
        }
        self.ended.retain(lives);
        for pod in &mut shard.pods {
            pod.terminating |= self.ended.contains(&pod.uid);
        }
        self.shrunk.retain(|pool| {
            shard.pods.iter().any(|pod| pod.pool == *pool && !pod.terminating && shard.is_leaving(pod))
        });
        self.unled_since = (!shard.roles.is_led()).then(|| self.unled_since.unwrap_or(shard.now));
        if let Some(term) = shard.roles.term {
            let before = self.rule.replace((term, shard.roles.subterm));
            if before.is_some_and(|before| before.0 == term && before.1 != shard.roles.subterm) {
                self.cohort_changed = Some(shard.now);
            }
        }
        shard.has_new_cohort = !shard.now.is_due(self.cohort_changed, FRESH);
        shard.is_rejoining =
            rejoin::catches_up(shard, &mut self.steady) || rejoin::is_rejoining(shard, self.cohort_changed);
        self.tenure.update(shard);
        self.interregnum.update(shard);
        self.told.update(shard);
        self.reached.update(shard);
        self.steps.update(shard);
        // While a person works on a paused shard, no fault begins.
        if shard.is_paused {
            self.losses.restart_countdown();
        } else {
            self.faults.update(shard);
            repair::update(&mut self.losses, shard, &self.steps);
        }
    }

    /// The replicas of a pool's StatefulSet. If a removal were taken back at once, its pod would seem to stay, although
    /// it may already be ending.
    pub(super) fn replicas(&self, shard: &ShardState, pool: &Pool) -> i32 {
        if self.shrunk.contains(&pool.name) { shard.existing(pool) } else { shard.replicas(pool) }
    }

    pub(super) fn without_primary(&self, now: Moment) -> Duration {
        now.since(self.unled_since.unwrap_or(now))
    }

    /// Chooses the first proposal that interrupts no step. One that has failed goes to the end of the line, because it may be refused forever,
    /// for example by a user's disruption budget.
    pub(super) fn choose(
        &mut self,
        shard: &ShardState,
        proposals: impl IntoIterator<Item = Option<Action>>,
    ) -> Option<Action> {
        let proposals: Vec<Action> = proposals
            .into_iter()
            .flatten()
            .filter(|action| self.steps.interrupted_by(action, shard).is_none())
            .collect();
        self.failed.retain(|failed| proposals.contains(failed));
        proposals.into_iter().min_by_key(|action| self.failed.iter().position(|failed| failed == action))
    }
}
