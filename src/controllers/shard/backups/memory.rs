//! State of backups: running tasks, and the last observation of repositories and archives.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, MultigresBackup, MultigresBackupStatus};
use multigres_planner::backup::limit::FullBackup;
use multigres_planner::backup::{BackupWait, ROLLOUT_TIMEOUT, Rollout};
use tokio::time::Instant;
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
    pub list_tried: Option<Instant>,
    /// Time at which expiring backups last failed.
    pub expiry_failed: Option<Instant>,
    /// Time since which changes to the pods have been waiting.
    held_up: Option<Instant>,
    /// Times at which backups ended, by id.
    pub ends: BTreeMap<String, Timestamp>,
    /// The last full backup that this process, or an earlier one, waited for.
    pub last_full: Option<FullBackup>,
    /// Time of the last failure.
    pub failed: Option<Timestamp>,
    /// The last job whose pgBackRest was terminated, and how often this happened.
    told_to_end: Option<(String, usize)>,
    /// Pods whose poolers did not know their primary, and when they reported this.
    pub unaware: BTreeMap<String, Instant>,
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
    /// Returns the work that is due now. A rollout comes first, but only for a limited time: it may wait for an
    /// instance that is lost for good, and the archive would grow until its volume is full.
    pub fn due_work(&mut self, rollout: Rollout) -> DueWork {
        let is_quiet = match rollout {
            Rollout::Idle => {
                self.held_up = None;
                true
            }
            Rollout::Waits => self.held_up.get_or_insert_with(Instant::now).elapsed() > ROLLOUT_TIMEOUT,
            Rollout::Steps => false,
        };
        let interval = if self.listed.is_some() { LIST_INTERVAL } else { ARCHIVE_INTERVAL };
        let lists = is_quiet && is_due(self.list_tried, interval);
        let may_expire = is_quiet && !lists && is_due(self.expiry_failed, LIST_INTERVAL);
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

/// True if something was never tried, or not within the last interval.
fn is_due(tried: Option<Instant>, interval: Duration) -> bool {
    tried.is_none_or(|tried| tried.elapsed() >= interval)
}

/// State of a shard's WAL archive.
#[derive(Clone, Debug, Default)]
pub struct Archive {
    /// Time of the last attempt to check it.
    tried: Option<Instant>,
    /// Time of the last check that succeeded.
    pub seen: Option<Instant>,
    /// The segment that cannot be archived, and the time since which archiving has failed.
    pub failed: Option<(String, Instant)>,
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
    pub fn begin_check(&mut self) -> bool {
        let begins = is_due(self.tried, ARCHIVE_INTERVAL);
        if begins {
            self.tried = Some(Instant::now());
        }
        begins
    }

    /// Records the result of a check: the segment that cannot be archived, if any.
    pub fn record_check(&mut self, failed: Option<String>, now: Instant) {
        self.seen = Some(now);
        let since = self.failed.as_ref().map_or(now, |(_, since)| *since);
        self.failed = failed.map(|segment| (segment, since));
    }

    /// The segment that cannot be archived, if this has lasted longer than the given time. PostgreSQL retries every
    /// minute.
    pub fn failing(&self, longer_than: Duration) -> Option<&str> {
        self.failed
            .as_ref()
            .filter(|(_, since)| since.elapsed() >= longer_than)
            .map(|(segment, _)| segment.as_str())
    }

    /// True until the archive was checked for long enough to know if WAL is archived.
    pub fn is_unknown(&self, longer_than: Duration) -> bool {
        self.seen.is_none() || (self.failed.is_some() && self.failing(longer_than).is_none())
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

    /// True if a pooler of the shard executes a task for this process.
    pub fn is_busy(&self, shard: &str) -> bool {
        self.shards.lock().get(shard).is_some_and(|known| known.task.is_some())
    }

    /// The pod of a shard that takes a backup for this process.
    pub fn taking(&self, shard: &str) -> Option<String> {
        let shards = self.shards.lock();
        let task = shards.get(shard)?.task.as_ref().filter(|task| task.is_backup)?;
        Some(task.pods.first()?.name.to_string())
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
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn backups_expire_even_if_a_rollout_is_stuck() {
        let mut known = KnownBackups { listed: Some(Vec::new()), ..KnownBackups::default() };
        let mut tidies = |rollout| {
            known.list_tried = Some(Instant::now());
            known.due_work(rollout).expires.is_some()
        };
        assert!(tidies(Rollout::Idle));
        assert!(!tidies(Rollout::Waits) && !tidies(Rollout::Steps));
        advance(ROLLOUT_TIMEOUT).await;
        assert!(!tidies(Rollout::Waits));
        advance(Duration::from_secs(1)).await;
        assert!(tidies(Rollout::Waits) && !tidies(Rollout::Steps));
        // Another rollout gets the full time again.
        assert!(tidies(Rollout::Idle) && !tidies(Rollout::Waits));
    }

    #[tokio::test(start_paused = true)]
    async fn a_failed_expiry_is_retried_after_an_interval() {
        let mut known = KnownBackups { listed: Some(Vec::new()), ..KnownBackups::default() };
        (known.list_tried, known.expiry_failed) = (Some(Instant::now()), Some(Instant::now()));
        assert_eq!(known.due_work(Rollout::Idle).expires, None);
        advance(LIST_INTERVAL).await;
        known.list_tried = Some(Instant::now());
        assert_eq!(known.due_work(Rollout::Idle).expires, Some(Vec::new()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_failed_check_of_the_archive_is_retried_after_an_interval() {
        let mut archive = Archive::default();
        assert!(archive.begin_check());
        assert!(!archive.begin_check() && archive.is_unknown(ARCHIVE_INTERVAL));
        advance(ARCHIVE_INTERVAL).await;
        assert!(archive.begin_check());
    }

    #[test]
    fn an_interrupted_backup_is_repeated_a_limited_number_of_times() {
        let mut known = KnownBackups::default();
        let mut repeats = |job| {
            std::iter::repeat_with(|| known.may_repeat(job)).take_while(|may_repeat| *may_repeat).count()
        };
        assert_eq!([repeats("first"), repeats("second")], [REPEATS, REPEATS]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_failing_archive_is_reported_after_a_while() {
        let (mut archive, minute) = (Archive::default(), Duration::from_mins(1));
        assert!(archive.is_unknown(minute));
        archive.record_check(Some("1".to_owned()), Instant::now());
        assert!(archive.is_unknown(minute) && archive.failing(minute).is_none());
        advance(minute).await;
        assert!(!archive.is_unknown(minute) && archive.failing(minute) == Some("1"));
        archive.record_check(None, Instant::now());
        assert!(!archive.is_unknown(minute) && archive.failing(minute).is_none());
    }
}
