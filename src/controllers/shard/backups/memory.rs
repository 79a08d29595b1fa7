//! State of backups: running tasks, and the last observation of repositories and archives.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, MultigresBackup, MultigresBackupStatus};
use multigres_planner::Moment;
use multigres_planner::backup::limit::FullBackup;
use multigres_planner::shard::{Activity, BackupTask, BackupWait, ROLLOUT_TIMEOUT};
use tokio_util::sync::CancellationToken;

use super::mark::Mark;
use crate::controllers::runtime::stores::Waker;
use crate::memory::{Gathered, Memories, PerObject};
use crate::metrics::ShardGauges;
use crate::observe::{Change, ObjectKey};
use crate::topology::StoredBackup;

/// Interval at which the WAL archive is checked.
const ARCHIVE_INTERVAL: Duration = Duration::from_mins(1);
/// Interval at which backups are listed, which blocks the pooler.
const LIST_INTERVAL: Duration = Duration::from_mins(5);
/// Number of times that a backup is taken again after its pgBackRest was terminated.
const REPEATS: usize = 2;

/// State of the backups of each shard, and the unfinished MultigresBackups.
pub struct Backups {
    shards: PerObject<KnownBackups>,
    open: PerObject<ObjectRef<MultigresBackup>>,
    gauges: PerObject<ShardGauges>,
    waker: Waker<MultiShard>,
}

/// State of the backups of a shard.
#[derive(Default)]
pub struct KnownBackups {
    /// The task that a pooler executes for this process.
    task: Option<RunningTask>,
    /// Reason why a requested backup does not start.
    wait: Option<BackupWait>,
    /// The backups in the repository.
    pub listed: Option<Vec<StoredBackup>>,
    /// Time of the last attempt to list the backups. None if they have changed since.
    pub list_tried: Option<Moment>,
    /// Time at which expiring backups last failed.
    pub expiry_failed: Option<Moment>,
    /// Time since which changes to the pods have been waiting.
    held_up: Option<Moment>,
    /// Times at which backups ended, by id.
    pub ends: BTreeMap<String, Timestamp>,
    /// The last full backup that this process, or an earlier one, waited for.
    pub last_full: Option<FullBackup>,
    /// Time of the last failure.
    pub failed: Option<Timestamp>,
    /// The last job whose pgBackRest was terminated, and how often this happened.
    told_to_end: Option<(String, usize)>,
    /// Pods whose poolers did not know their primary, and when they reported this.
    pub unaware: BTreeMap<String, Moment>,
    /// True once the existing MultigresBackups have been read.
    pub is_begun: bool,
    /// State of the WAL archive.
    pub archive: Archive,
    /// The mark of the prefix, if the backups are in a bucket.
    pub mark: Mark,
}

/// The work that is due on a repository.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct DueWork {
    /// True if the backups must be listed.
    pub lists: bool,
    /// The known backups, if surplus ones may be expired now.
    pub expires: Option<Vec<StoredBackup>>,
}

impl KnownBackups {
    /// The task that a pooler executes for this process.
    pub fn task(&self) -> Option<BackupTask> {
        let task = self.task.as_ref()?;
        let source = task.pods.first().filter(|_| task.is_backup);
        Some(source.map_or(BackupTask::Other, |pod| BackupTask::Take(pod.name.to_string())))
    }

    /// Returns the work that is due now. A rollout comes first, but only for a limited time: it may wait for an
    /// instance that is lost for good, and the archive would grow until its volume is full.
    pub fn due_work(&mut self, activity: Activity, now: Moment) -> DueWork {
        let is_quiet = match activity {
            Activity::Idle => {
                self.held_up = None;
                true
            }
            Activity::Waits => now.since(*self.held_up.get_or_insert(now)) > ROLLOUT_TIMEOUT,
            Activity::Steps => false,
        };
        let interval = if self.listed.is_some() { LIST_INTERVAL } else { ARCHIVE_INTERVAL };
        let lists = is_quiet && now.is_due(self.list_tried, interval);
        let may_expire = is_quiet && !lists && now.is_due(self.expiry_failed, LIST_INTERVAL);
        let expires = self.listed.as_ref().filter(|_| may_expire);
        DueWork { lists, expires: expires.cloned() }
    }

    /// Moves times from a clock that was ahead to `now`, because they would hide later results.
    pub fn correct_clock(&mut self, now: Timestamp) {
        self.ends.values_mut().for_each(|ended| *ended = (*ended).min(now));
        self.failed = self.failed.map(|failed| failed.min(now));
    }

    /// True if a job may be tried again after its pgBackRest was terminated. Each call counts as one termination.
    pub fn may_repeat(&mut self, job: &str) -> bool {
        let before = self.told_to_end.as_ref().filter(|(last, _)| last == job).map_or(0, |(_, ends)| *ends);
        self.told_to_end = Some((job.to_owned(), before + 1));
        before < REPEATS
    }
}

/// State of a shard's WAL archive.
#[derive(Clone, Debug, Default)]
pub struct Archive {
    /// Time of the last attempt to check it.
    tried: Option<Moment>,
    /// Time of the last check that succeeded.
    pub seen: Option<Moment>,
    /// The segment that cannot be archived, and the time since which archiving has failed.
    pub failed: Option<(String, Moment)>,
}

/// A task that a pooler executes.
#[derive(Clone)]
struct RunningTask {
    /// True if the task takes a backup. No pod of the shard may be disrupted in the meantime.
    is_backup: bool,
    /// Pods that the task needs.
    pods: Vec<ObjectKey>,
    stop: CancellationToken,
}

/// Handle of a pooler's task. Dropping it ends the task, also after a panic.
pub struct PoolerTask {
    backups: Arc<Backups>,
    shard: ObjectRef<MultiShard>,
    uid: String,
    /// Cancelled when the task should be given up, because the pod of the pooler or of the primary is terminating.
    pub stop: CancellationToken,
}

impl Drop for PoolerTask {
    fn drop(&mut self) {
        self.backups.shards.update(&self.uid, |known| known.task = None);
        self.backups.waker.wake(self.shard.clone());
    }
}

impl Archive {
    /// True if the caller must check the archive now. A check that fails is not repeated at once.
    pub fn begin_check(&mut self, now: Moment) -> bool {
        let begins = now.is_due(self.tried, ARCHIVE_INTERVAL);
        if begins {
            self.tried = Some(now);
        }
        begins
    }

    /// Records the result of a check: the segment that cannot be archived, if any.
    pub fn record_check(&mut self, failed: Option<String>, now: Moment) {
        self.seen = Some(now);
        let since = self.failed.as_ref().map_or(now, |(_, since)| *since);
        self.failed = failed.map(|segment| (segment, since));
    }

    /// The segment that cannot be archived, if this has lasted longer than the given time. PostgreSQL retries every
    /// minute.
    pub fn failing(&self, longer_than: Duration, now: Moment) -> Option<&str> {
        self.failed
            .as_ref()
            .filter(|(_, since)| now.since(*since) >= longer_than)
            .map(|(segment, _)| segment.as_str())
    }

    /// True until the archive was checked for long enough to know if WAL is archived.
    pub fn is_unknown(&self, longer_than: Duration, now: Moment) -> bool {
        self.seen.is_none() || (self.failed.is_some() && self.failing(longer_than, now).is_none())
    }
}

impl Backups {
    /// Creates an empty memory. The waker triggers the reconciliation of a shard when its task has ended.
    pub fn new(
        memories: &Memories,
        waker: Waker<MultiShard>,
        gauges: &Gathered<PerObject<ShardGauges>>,
    ) -> Self {
        let own = PerObject::new(memories, "backup gauges");
        gauges.add(own.clone());
        let (shards, open) = (PerObject::new(memories, "backups"), PerObject::new(memories, "records"));
        Self { shards, open, gauges: own, waker }
    }

    /// Sets the gauges of a shard.
    pub fn publish(&self, shard: &str, gauges: ShardGauges) {
        self.gauges.insert(shard, gauges);
    }

    /// Remembers an unfinished MultigresBackup, or forgets a finished one.
    pub fn note_record(&self, record: &MultigresBackup) {
        let uid = record.uid_str();
        if record.status.as_ref().is_some_and(MultigresBackupStatus::has_ended) {
            self.open.remove(uid);
        } else {
            self.open.insert(uid, ObjectRef::from_obj(record));
        }
    }

    /// The unfinished MultigresBackups.
    pub fn open_records(&self) -> Vec<ObjectRef<MultigresBackup>> {
        self.open.lock().values().cloned().collect()
    }

    /// Reads or changes the state of a shard.
    pub fn known<T>(&self, shard: &str, read: impl FnOnce(&mut KnownBackups) -> T) -> T {
        self.shards.update(shard, read)
    }

    /// Stores the reason why no backup of a shard starts. Returns true if it is a new one.
    pub fn note_wait(&self, shard: &str, wait: Option<BackupWait>) -> bool {
        self.shards.update(shard, |known| {
            let is_new = known.wait != wait;
            known.wait = wait;
            is_new
        })
    }

    /// Reason why no backup of a shard starts.
    pub fn wait(&self, shard: &str) -> Option<BackupWait> {
        self.shards.lock().get(shard)?.wait.clone()
    }

    /// Starts a task, unless the shard already has one. The task is cancelled when one of the pods terminates.
    pub fn begin(self: &Arc<Self>, shard: &MultiShard, pods: &[&str], is_backup: bool) -> Option<PoolerTask> {
        let (uid, namespace) = (shard.uid().unwrap_or_default(), shard.namespace_str());
        let stop = CancellationToken::new();
        let pods = pods.iter().map(|pod| ObjectKey::new("Pod", namespace, pod)).collect();
        let running = RunningTask { is_backup, pods, stop: stop.clone() };
        let begun = self.shards.update(&uid, |known| {
            let is_free = known.task.is_none();
            known.task.get_or_insert(running);
            is_free
        });
        begun.then(|| PoolerTask { backups: self.clone(), shard: ObjectRef::from_obj(shard), uid, stop })
    }

    /// Cancels the tasks that need a pod which has started to terminate. A pooler that takes a backup can neither
    /// stop nor be promoted.
    pub fn on_change(&self, change: &Change) {
        if change.key.kind != "Pod" || !change.ends() {
            return;
        }
        let shards = self.shards.lock();
        let tasks = shards.values().filter_map(|known| known.task.as_ref());
        tasks.filter(|task| task.pods.contains(&change.key)).for_each(|task| task.stop.cancel());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minute(minute: u64) -> Moment {
        Moment(Duration::from_mins(minute))
    }

    #[test]
    fn backups_expire_even_if_a_rollout_is_stuck() {
        let mut known = KnownBackups { listed: Some(Vec::new()), ..KnownBackups::default() };
        let mut tidies = |activity, at| {
            known.list_tried = Some(minute(at));
            known.due_work(activity, minute(at)).expires.is_some()
        };
        assert!(tidies(Activity::Idle, 0));
        assert!(!tidies(Activity::Waits, 0) && !tidies(Activity::Steps, 0) && !tidies(Activity::Waits, 30));
        assert!(tidies(Activity::Waits, 31) && !tidies(Activity::Steps, 31));
        // Another rollout gets the full time again.
        assert!(tidies(Activity::Idle, 31) && !tidies(Activity::Waits, 31));
    }

    #[test]
    fn a_failed_expiry_is_retried_after_an_interval() {
        let mut known = KnownBackups { listed: Some(Vec::new()), ..KnownBackups::default() };
        (known.list_tried, known.expiry_failed) = (Some(minute(4)), Some(minute(0)));
        assert_eq!(known.due_work(Activity::Idle, minute(4)).expires, None);
        assert_eq!(known.due_work(Activity::Idle, minute(5)).expires, Some(Vec::new()));
    }

    #[test]
    fn a_failed_check_of_the_archive_is_retried_after_an_interval() {
        let mut archive = Archive::default();
        assert!(archive.begin_check(minute(0)));
        assert!(!archive.begin_check(minute(0)) && archive.is_unknown(ARCHIVE_INTERVAL, minute(0)));
        assert!(archive.begin_check(minute(1)));
    }

    #[test]
    fn an_interrupted_backup_is_repeated_a_limited_number_of_times() {
        let mut known = KnownBackups::default();
        let mut repeats = |job| {
            std::iter::repeat_with(|| known.may_repeat(job)).take_while(|may_repeat| *may_repeat).count()
        };
        assert_eq!([repeats("first"), repeats("second")], [REPEATS, REPEATS]);
    }

    #[test]
    fn a_failing_archive_is_reported_after_a_while() {
        let mut archive = Archive::default();
        let state = |archive: &Archive, at| {
            let (limit, now) = (Duration::from_mins(1), minute(at));
            (archive.is_unknown(limit, now), archive.failing(limit, now) == Some("1"))
        };
        assert_eq!(state(&archive, 0), (true, false));
        archive.record_check(Some("1".to_owned()), minute(0));
        assert_eq!([state(&archive, 0), state(&archive, 1)], [(true, false), (false, true)]);
        archive.record_check(None, minute(1));
        assert_eq!(state(&archive, 1), (false, false));
    }
}
