//! Plans the next step of a shard's backups.
//!
//! A backup is a detached process in the pod of an instance, which the operator polls. It outlives the process that
//! started it. A shard has one backup at a time, and each attempt is recorded before it starts. A recorded attempt that
//! this process does not follow, because another process started it or the connection broke, is followed to its end
//! before anything else starts. So a MultigresBackup never gets two backups.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::ShardBackup;

use super::{Action, BackupWait, ShardState};
use crate::backup::limit::{is_overdue, since};
pub use crate::times::SILENCE;

/// Time for which a backup waits for a rollout. After that, the two alternate, because the rollout is slow or
/// stuck.
pub const ROLLOUT_TIMEOUT: Duration = Duration::from_mins(30);

/// The backups of a shard.
#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct Backups {
    /// The unfinished requests, in any order.
    pub requests: Vec<BackupRequest>,
    /// The work of an instance for which this process waits.
    pub task: Option<BackupTask>,
    /// True if the pod template lets standbys take backups.
    pub from_standbys: bool,
    /// True if nothing recent can be restored, so that backups come before rollouts and switchovers.
    pub is_urgent: bool,
    /// True until another location of the backups has its first one.
    pub is_moving: bool,
    /// True if the archive has a later timeline than the present primary.
    pub is_misled: bool,
    /// Number of WAL files that the primary has yet to archive. None if there are none, or if it has made no progress with
    /// them for ten minutes.
    pub backlog: Option<u32>,
    /// An error with the reason if no volume could be restored. None without a fresh survey.
    pub restorable: Option<Result<(), String>>,
}

/// The work of an instance on the backups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupTask {
    /// This pod takes a backup.
    Take(String),
    /// It expires backups, or checks their mark. No disruption waits for this.
    Other,
}

/// Progress of changes to a shard's pods.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Activity {
    /// No changes are pending.
    #[default]
    Idle,
    /// Changes are pending, or an instance does not work.
    Waits,
    /// A pod terminates, or the primary is being handed over.
    Steps,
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

    /// The time at which an attempt was last seen running, even if it was interrupted since.
    fn last_seen(&self) -> Option<Timestamp> {
        Some(self.part.as_ref()?.progress.as_ref()?.time.0)
    }

    /// The pod that may be taking the backup, and must not be disrupted. None after [`SILENCE`]: the pod may have to be
    /// replaced before it answers again. A sign of life further in the future does not count, because its time comes
    /// from a clock that was ahead.
    fn taken_by(&self, now: Timestamp) -> Option<&str> {
        let (pod, started) = self.attempt()?;
        let alive = self.last_seen().map_or(started, |seen| seen.max(started));
        (now.duration_since(alive).unsigned_abs() <= SILENCE).then_some(pod)
    }
}

/// A step for one MultigresBackup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupStep {
    /// Ask a pod for the result of an attempt for which no process waits. One that still runs is followed to its end.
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

impl Backups {
    /// True if an instance that starts from the newest backup can catch up.
    pub(super) fn can_be_copied(&self) -> bool {
        self.restorable == Some(Ok(())) && !(self.is_urgent || self.is_moving || self.is_misled)
    }

    /// The pod that takes a backup, started by this process or an earlier one.
    pub(crate) fn source(&self, now: Timestamp) -> Option<&str> {
        let own = if let Some(BackupTask::Take(pod)) = &self.task { Some(pod.as_str()) } else { None };
        self.requests.iter().find_map(|request| request.taken_by(now)).or(own)
    }
}

impl Activity {
    pub(super) fn of(shard: &ShardState) -> Self {
        let is_whole =
            || shard.pod_names().iter().all(|pod| shard.living(pod).is_some() && shard.roles.has_joined(pod));
        if shard.handovers.is_under_way || shard.pods.iter().any(|pod| pod.terminating && !pod.is_overdue) {
            Self::Steps
        } else if shard.is_settled() && shard.growth.is_none() && shard.rewinding.is_none() && is_whole() {
            Self::Idle
        } else {
            Self::Waits
        }
    }
}

/// Proposes the next step for the requests, or says what they wait for. None if there are no requests.
pub(super) fn propose(shard: &ShardState, activity: Activity) -> Option<Result<Action, BackupWait>> {
    let requests = &shard.backups.requests;
    let can_wait = |request: &BackupRequest| !(shard.backups.is_urgent && request.from_primary);
    let first =
        requests.iter().min_by_key(|request| (can_wait(request), request.created, &request.record))?;
    let attempted = requests.iter().find_map(|request| Some((request, request.attempt()?.0)));
    let step = if let Some((reason, message)) = &shard.foreign {
        Err(BackupWait::Foreign { reason: *reason, message: message.trim_end_matches('.').to_owned() })
    } else if shard.backups.task.is_some() {
        Err(BackupWait::Busy)
    } else if let Some((request, pod)) = attempted {
        find(shard, request, pod)
    } else if first.last_seen().or(first.begun).is_some_and(|at| is_overdue(at, shard.time))
        && first.part.is_some()
    {
        Ok(BackupStep::GiveUp { record: first.record.clone() })
    } else if shard.is_server_away {
        Err(BackupWait::ServerAway)
    } else {
        take(shard, first, activity)
    };
    Some(step.map(Action::Backup))
}

/// Names of the voters whose poolers answer, with the primary last.
fn answering(shard: &ShardState) -> Vec<&String> {
    let members = shard.roles.members.iter().filter(|(_, member)| !member.is_reader);
    let members = members.filter(|(pod, member)| member.role.is_some() && shard.living(pod).is_some());
    let mut pods: Vec<&String> = members.map(|(pod, _)| pod).collect();
    pods.sort_by_key(|pod| shard.roles.primary.as_ref() == Some(pod));
    pods
}

/// Asks for the result of an attempt. While the pod of this attempt exists but does not answer, it may still be
/// taking the backup, so this waits for it, for [`SILENCE`] at most.
fn find(shard: &ShardState, request: &BackupRequest, pod: &str) -> Result<BackupStep, BackupWait> {
    let answering = answering(shard);
    let asked = answering.iter().find(|answers| **answers == pod);
    if asked.is_none() && shard.living(pod).is_some() && request.taken_by(shard.time).is_some() {
        return Err(BackupWait::Silent { pod: pod.to_owned() });
    }
    // Any other pod answers that the attempt is over.
    let pod = asked.or(answering.first()).ok_or(BackupWait::NoPooler)?;
    Ok(BackupStep::Find { record: request.record.clone(), pod: (*pod).clone() })
}

fn take(shard: &ShardState, request: &BackupRequest, activity: Activity) -> Result<BackupStep, BackupWait> {
    match activity {
        Activity::Steps => return Err(BackupWait::Step),
        Activity::Waits
            if !shard.backups.is_urgent && since(request.created, shard.time) <= ROLLOUT_TIMEOUT =>
        {
            return Err(BackupWait::Rollout);
        }
        _ if !shard.roles.is_led() => return Err(BackupWait::NoPrimary),
        _ => {}
    }
    let leads = |pod: &String| shard.roles.primary.as_ref() == Some(pod);
    let joined = answering(shard).into_iter().filter(|pod| shard.roles.has_joined(pod));
    let (primary, standbys): (Vec<&String>, Vec<&String>) = joined.partition(|pod| leads(pod));
    let from_primary = request.from_primary
        || !(shard.backups.from_standbys && shard.is_settled())
        || shard.pod_names().iter().all(|pod| leads(pod) || shard.roles.is_reader(pod));
    let pod = if from_primary { primary.first() } else { standbys.first() }.ok_or(BackupWait::NoStandby)?;
    Ok(BackupStep::Take { record: request.record.clone(), pod: (*pod).clone(), from_primary })
}
