//! Plans the next step of a shard's backups.
//!
//! Multigres v0.1.0 aborts a backup when another one of the shard starts, or when its caller stops waiting. So a
//! shard has one backup at a time, and each attempt is recorded before it starts. If an attempt is recorded that
//! this process does not wait for, because another process started it or the connection broke, the pooler is first
//! asked about its result. The pooler answers only after the backup has ended. So a MultigresBackup never gets two
//! backups.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::ShardBackup;

use crate::Reason;

/// Longest duration of a backup. Multigres v0.1.0 limits the backup itself to 30 minutes, and its verification to 10.
pub const LONGEST_BACKUP: Duration = Duration::from_mins(45);
/// Time for which a backup waits for a rollout. After that, the two alternate, because the rollout is slow or
/// stuck.
pub const ROLLOUT_TIMEOUT: Duration = Duration::from_mins(30);
/// Time after which a backup that is interrupted again and again fails.
pub const GIVE_UP: Duration = Duration::from_hours(6);

/// A shard, and the MultigresBackups that request a backup of it.
#[derive(Clone, Debug, Default)]
pub struct BackupView {
    /// The unfinished requests, in any order.
    pub requests: Vec<BackupRequest>,
    /// True if this process waits for a pooler that takes or looks for a backup.
    pub is_busy: bool,
    /// Progress of changes to the pods.
    pub rollout: Rollout,
    /// True if a primary is known and serves writes.
    pub is_led: bool,
    /// True if standbys can take backups, because all pods have the template for it.
    pub from_standbys: bool,
    /// The instances.
    pub instances: Vec<BackupSource>,
}

/// Progress of changes to a shard's pods.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Rollout {
    /// No changes are pending.
    #[default]
    Idle,
    /// Changes are pending, but cannot be made now.
    Waits,
    /// A pod is being replaced or removed.
    Steps,
}

/// An instance of a shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct BackupSource {
    /// Name of the pod.
    pub pod: String,
    /// True if the pod exists and is not terminating.
    pub lives: bool,
    /// True if the pooler answers.
    pub answers: bool,
    /// True if this is the primary.
    pub leads: bool,
    /// True if it follows the primary as a full member.
    pub follows: bool,
    /// True if the pooler does not know the primary, so that it cannot take a backup.
    pub is_unaware: bool,
}

/// A request for a backup of the shard.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct BackupRequest {
    /// Uid of the MultigresBackup.
    pub record: String,
    /// Creation time of the MultigresBackup.
    pub created: Timestamp,
    /// Start time of the first backup that was taken for the MultigresBackup, of any shard.
    pub begun: Option<Timestamp>,
    /// True if the primary must take the backup, even if a standby could.
    pub from_primary: bool,
    /// The part of the status that describes this shard.
    pub part: Option<ShardBackup>,
}

impl BackupRequest {
    /// The pod and time of the last attempt. None if there is no attempt whose result is unknown.
    fn attempt(&self) -> Option<(&str, Timestamp)> {
        let part = self.part.as_ref()?;
        Some((part.pooler.as_deref()?, part.start_time.as_ref()?.0))
    }

    /// The pod that may be taking the backup, and must not be disrupted. None once the longest time that a backup
    /// can take has passed: the pod may have to be replaced before it answers again. An attempt that began further
    /// in the future does not count, because its time comes from a clock that was ahead.
    pub fn taken_by(&self, now: Timestamp) -> Option<&str> {
        let is_recent = |at: Timestamp| now.duration_since(at).unsigned_abs() <= LONGEST_BACKUP;
        self.attempt().filter(|(_, at)| is_recent(*at)).map(|(pod, _)| pod)
    }
}

/// Time since a moment. Zero if the moment is in the future, because it comes from the clock of another machine.
pub(super) fn since(moment: Timestamp, now: Timestamp) -> Duration {
    now.duration_since(moment).try_into().unwrap_or_default()
}

/// True if an incomplete backup has taken so long that it fails. `begun` is the start of its first attempt, or the
/// creation of its MultigresBackup if there was none.
pub fn is_overdue(begun: Timestamp, now: Timestamp) -> bool {
    since(begun, now) > GIVE_UP
}

/// A step for one MultigresBackup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupStep {
    /// Ask a pod for the result of an attempt for which no process waits.
    Find {
        /// Uid of the MultigresBackup.
        record: String,
        /// The pod to ask.
        pod: String,
    },
    /// Tell a pod to take the backup.
    Take {
        /// Uid of the MultigresBackup.
        record: String,
        /// The pod.
        pod: String,
        /// True if the pod is the primary.
        from_primary: bool,
    },
    /// Mark the backup as failed, because it was interrupted for too long.
    GiveUp {
        /// Uid of the MultigresBackup.
        record: String,
    },
}

/// Reason why no backup starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupWait {
    /// Machine-readable reason.
    pub reason: Reason,
    /// Human-readable explanation.
    pub message: String,
}

/// The result of the planner: a step, or a reason to wait. Neither if no backup is requested.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BackupPlan {
    /// The next step.
    pub step: Option<BackupStep>,
    /// Reason why the requests have to wait.
    pub wait: Option<BackupWait>,
}

impl From<Result<BackupStep, BackupWait>> for BackupPlan {
    fn from(result: Result<BackupStep, BackupWait>) -> Self {
        match result {
            Ok(step) => Self { step: Some(step), wait: None },
            Err(wait) => Self { step: None, wait: Some(wait) },
        }
    }
}

/// Plans the next step of a shard's backups.
pub fn plan(shard: &BackupView, now: Timestamp) -> BackupPlan {
    let first = shard.requests.iter().min_by_key(|request| (request.created, &request.record));
    let Some(first) = first else { return BackupPlan::default() };
    if shard.is_busy {
        return Err(wait(Reason::AwaitingBackup, "a backup of the shard is being taken")).into();
    }
    let attempted = shard.requests.iter().find_map(|request| Some((request, request.attempt()?)));
    if let Some((request, (pod, _))) = attempted {
        return shard.find(request, pod, now).into();
    }
    if first.begun.is_some_and(|begun| is_overdue(begun, now)) && first.part.is_some() {
        return Ok(BackupStep::GiveUp { record: first.record.clone() }).into();
    }
    shard.take(first, now).into()
}

impl BackupView {
    /// True if a pooler may be taking a backup, so that no pod of the shard may be disrupted.
    pub fn is_backed_up(&self, now: Timestamp) -> bool {
        self.is_busy || self.requests.iter().any(|request| request.taken_by(now).is_some())
    }

    /// Asks for the result of an attempt. While the pod of this attempt exists but does not answer, it may still be
    /// taking the backup, so this waits for it, up to the longest time that a backup can take.
    fn find(&self, request: &BackupRequest, pod: &str, now: Timestamp) -> Result<BackupStep, BackupWait> {
        let of = |instance: &BackupSource| BackupStep::Find {
            record: request.record.clone(),
            pod: instance.pod.clone(),
        };
        let asked = self.instances.iter().find(|instance| instance.pod == pod);
        if let Some(asked) = asked.filter(|asked| asked.lives && asked.answers) {
            return Ok(of(asked));
        }
        if asked.is_some_and(|asked| asked.lives) && request.taken_by(now).is_some() {
            let message = format!("pod {pod} was taking a backup and does not answer");
            return Err(wait(Reason::AwaitingBackup, message));
        }
        // All instances use the same repository. Prefer a standby, because the pooler can do nothing else while it
        // answers.
        let others = self.instances.iter().filter(|instance| instance.lives && instance.answers);
        let other = others.min_by_key(|instance| instance.leads);
        other.map(of).ok_or_else(|| wait(Reason::TopologyUnknown, "no pooler answers"))
    }

    fn take(&self, request: &BackupRequest, now: Timestamp) -> Result<BackupStep, BackupWait> {
        match self.rollout {
            Rollout::Steps => {
                return Err(wait(Reason::AwaitingRollout, "a pod of the shard is being replaced"));
            }
            Rollout::Waits if since(request.created, now) <= ROLLOUT_TIMEOUT => {
                return Err(wait(Reason::AwaitingRollout, "pods of the shard must be replaced first"));
            }
            Rollout::Waits | Rollout::Idle => {}
        }
        if !self.is_led {
            return Err(wait(Reason::NotServingWrites, "no primary serves writes"));
        }
        let usable = || self.instances.iter().filter(|instance| instance.lives && instance.answers);
        let standbys = || usable().filter(|instance| instance.follows && !instance.leads);
        let standby = || standbys().find(|instance| !instance.is_unaware);
        let alone = self.instances.iter().all(|instance| instance.leads);
        let is_for_leader = alone || (standby().is_none() && standbys().next().is_some());
        let source = if request.from_primary || !self.from_standbys || is_for_leader {
            usable().find(|instance| instance.leads)
        } else {
            standby()
        };
        let source = source.ok_or_else(|| wait(Reason::NotReplicating, "no standby follows the primary"))?;
        Ok(BackupStep::Take {
            record: request.record.clone(),
            pod: source.pod.clone(),
            from_primary: source.leads,
        })
    }
}

fn wait(reason: Reason, message: impl Into<String>) -> BackupWait {
    BackupWait { reason, message: message.into() }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

    use super::*;

    fn now() -> Timestamp {
        "2026-11-30T02:00:00Z".parse().unwrap()
    }

    fn ago(time: Duration) -> Timestamp {
        now() - time
    }

    /// A shard with a primary, two standbys and one request.
    fn shard() -> BackupView {
        let instance = |pod: &str, leads| BackupSource {
            pod: pod.to_owned(),
            lives: true,
            answers: true,
            leads,
            follows: !leads,
            is_unaware: false,
        };
        let request = BackupRequest {
            record: "r".to_owned(),
            created: ago(Duration::from_secs(5)),
            ..BackupRequest::default()
        };
        BackupView {
            requests: vec![request],
            is_led: true,
            from_standbys: true,
            instances: vec![instance("a", true), instance("b", false), instance("c", false)],
            ..BackupView::default()
        }
    }

    /// The same shard after an attempt on this pod for which no process waits.
    fn attempted(pod: &str, ago_: Duration) -> BackupView {
        let mut shard = shard();
        let part = ShardBackup {
            pooler: Some(pod.to_owned()),
            start_time: Some(Time(ago(ago_))),
            ..ShardBackup::default()
        };
        (shard.requests[0].part, shard.requests[0].begun) = (Some(part), Some(ago(ago_)));
        shard
    }

    fn outcome(mut shard: BackupView, change: impl FnOnce(&mut BackupView)) -> String {
        change(&mut shard);
        match plan(&shard, now()) {
            BackupPlan { step: Some(BackupStep::Take { record, pod, from_primary }), wait: None } => {
                format!("{record} from {pod}{}", if from_primary { ", which leads" } else { "" })
            }
            BackupPlan { step: Some(BackupStep::Find { record, pod }), wait: None } => {
                format!("ask {pod} for {record}")
            }
            BackupPlan { step: Some(BackupStep::GiveUp { record }), wait: None } => {
                format!("give {record} up")
            }
            BackupPlan { step: None, wait: Some(wait) } => wait.reason.as_str().to_owned(),
            BackupPlan { step: None, wait: None } => "nothing".to_owned(),
            both => panic!("{both:?}"),
        }
    }

    #[test]
    fn backups_prefer_standbys() {
        assert_eq!(outcome(shard(), |_| {}), "r from b");
        for (change, expected) in [
            ((|shard| shard.requests.clear()) as fn(&mut BackupView), "nothing"),
            (|shard| shard.instances[1].follows = false, "r from c"),
            (|shard| shard.instances[1].lives = false, "r from c"),
            (|shard| shard.instances[1].answers = false, "r from c"),
            (|shard| shard.requests[0].from_primary = true, "r from a, which leads"),
            (|shard| shard.from_standbys = false, "r from a, which leads"),
            (|shard| shard.instances.truncate(1), "r from a, which leads"),
            (|shard| shard.instances[1].is_unaware = true, "r from c"),
            (
                |shard| shard.instances[1..].iter_mut().for_each(|standby| standby.is_unaware = true),
                "r from a, which leads",
            ),
            (|shard| shard.instances.iter_mut().for_each(|pod| pod.follows = false), "NotReplicating"),
            (|shard| shard.is_led = false, "NotServingWrites"),
            (|shard| shard.is_busy = true, "AwaitingBackup"),
        ] {
            assert_eq!(outcome(shard(), change), expected);
        }
    }

    #[test]
    fn the_oldest_request_is_served_first() {
        let add = |created: Duration| {
            move |shard: &mut BackupView| {
                let request = BackupRequest {
                    record: "s".to_owned(),
                    created: ago(created),
                    ..BackupRequest::default()
                };
                shard.requests.push(request);
            }
        };
        assert_eq!(outcome(shard(), add(Duration::from_secs(4))), "r from b");
        assert_eq!(outcome(shard(), add(Duration::from_secs(6))), "s from b");
        // The result of the earlier attempt is requested before anything else starts.
        assert_eq!(outcome(attempted("c", ROLLOUT_TIMEOUT), add(Duration::from_hours(1))), "ask c for r");
    }

    #[test]
    fn a_backup_waits_for_a_rollout_until_a_timeout() {
        let waited = |rollout, time: Duration| {
            outcome(shard(), |shard| {
                (shard.rollout, shard.requests[0].created) = (rollout, ago(time));
            })
        };
        for rollout in [Rollout::Steps, Rollout::Waits] {
            assert_eq!(waited(rollout, ROLLOUT_TIMEOUT), "AwaitingRollout");
        }
        let long = ROLLOUT_TIMEOUT + Duration::from_secs(1);
        assert_eq!(waited(Rollout::Steps, long), "AwaitingRollout");
        assert_eq!(waited(Rollout::Waits, long), "r from b");
    }

    #[test]
    fn an_interrupted_attempt_is_looked_up_before_another_one_begins() {
        let minute = Duration::from_mins(1);
        assert_eq!(outcome(attempted("b", minute), |_| {}), "ask b for r");
        assert_eq!(
            outcome(attempted("b", minute), |shard| shard.instances[1].answers = false),
            "AwaitingBackup"
        );
        let long = LONGEST_BACKUP + minute;
        assert_eq!(outcome(attempted("b", long), |shard| shard.instances[1].answers = false), "ask c for r");
        for gone in [(|shard| shard.instances[1].lives = false) as fn(&mut BackupView), |shard| {
            drop(shard.instances.remove(1));
        }] {
            assert_eq!(outcome(attempted("b", minute), gone), "ask c for r");
        }
        let silent = |shard: &mut BackupView| {
            shard.instances[1].lives = false;
            shard.instances.iter_mut().for_each(|pod| pod.answers = false);
        };
        assert_eq!(outcome(attempted("b", minute), silent), "TopologyUnknown");
        assert!(attempted("b", minute).is_backed_up(now()) && !shard().is_backed_up(now()));
        assert!(!attempted("b", long).is_backed_up(now()));
        let taken_by = |shard: BackupView| shard.requests[0].taken_by(now()).map(str::to_owned);
        assert_eq!(taken_by(attempted("b", LONGEST_BACKUP)).as_deref(), Some("b"));
        assert_eq!(taken_by(attempted("b", long)), None);
        let mut ahead = attempted("b", minute);
        ahead.requests[0].part.as_mut().unwrap().start_time = Some(Time(now() + long));
        assert_eq!(taken_by(ahead), None);
    }

    #[test]
    fn an_interrupted_backup_is_retried_until_a_timeout() {
        let interrupted = |time: Duration| {
            outcome(attempted("b", time), |shard| {
                let part = shard.requests[0].part.as_mut().unwrap();
                part.pooler = None;
            })
        };
        assert_eq!(interrupted(GIVE_UP), "r from b");
        assert_eq!(interrupted(GIVE_UP + Duration::from_secs(1)), "give r up");
    }
}
