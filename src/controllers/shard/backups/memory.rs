//! State of backups: running tasks, and the last observation of repositories and archives.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, MultigresBackup, MultigresBackupStatus};
use multigres_planner::Moment;
use multigres_planner::shard::{Activity, BackupTask, BackupWait, ROLLOUT_TIMEOUT};
use tokio_util::sync::CancellationToken;

use super::archive::Archive;
use super::mark::Mark;
use super::repository::Repository;
use crate::controllers::runtime::stores::Waker;
use crate::memory::{Gathered, Memories, PerObject};
use crate::metrics::ShardGauges;
use crate::observe::{Change, ObjectKey};

/// Time after which a failed expiry is repeated.
const EXPIRY_INTERVAL: Duration = Duration::from_mins(5);
/// Number of times that a backup is taken again after a failure that may pass.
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
    /// The task that an instance executes for this process.
    task: Option<RunningTask>,
    /// Reason why a requested backup does not start.
    wait: Option<BackupWait>,
    /// The surveys of the repository.
    pub repository: Repository,
    /// Time at which expiring backups last failed.
    pub expiry_failed: Option<Moment>,
    /// Time since which changes to the pods have been waiting.
    held_up: Option<Moment>,
    /// Time since which restores in other namespaces have delayed the retention.
    pub far_readers: Option<Timestamp>,
    /// Time of the last failure.
    pub failed: Option<Timestamp>,
    /// The last job that was repeated, and how often this happened.
    repeated: Option<(String, usize)>,
    /// True once the existing MultigresBackups have been read.
    pub is_begun: bool,
    /// State of the WAL archive.
    pub archive: Archive,
    /// The mark of the prefix, if the backups are in a bucket.
    pub mark: Mark,
}

impl KnownBackups {
    /// The task that an instance executes for this process.
    pub fn task(&self) -> Option<BackupTask> {
        let task = self.task.as_ref()?;
        let source = task.pods.first().filter(|_| task.is_backup);
        Some(source.map_or(BackupTask::Other, |pod| BackupTask::Take(pod.name.to_string())))
    }

    /// True if backups may be expired now. A rollout comes first, but only for a limited time: it may wait for an
    /// instance that is lost for good, and the archive would grow until its volume is full. A new instance
    /// may take as long as it makes progress, because it would have to begin again without its backup.
    pub fn may_expire(&mut self, activity: Activity, is_copying: bool, now: Moment) -> bool {
        let is_quiet = match activity {
            Activity::Idle => {
                self.held_up = None;
                true
            }
            Activity::Waits => now.since(*self.held_up.get_or_insert(now)) > ROLLOUT_TIMEOUT,
            Activity::Steps => false,
        };
        is_quiet && !is_copying && now.is_due(self.expiry_failed, EXPIRY_INTERVAL)
    }

    /// True if a job may be tried again after a failure that may pass. Each call counts as one.
    pub fn may_repeat(&mut self, job: &str) -> bool {
        let before = self.repeated.as_ref().filter(|(last, _)| last == job).map_or(0, |(_, ends)| *ends);
        self.repeated = Some((job.to_owned(), before + 1));
        before < REPEATS
    }
}

/// A task that an instance executes.
#[derive(Clone)]
struct RunningTask {
    /// True if the task takes a backup. No pod of the shard may be disrupted in the meantime.
    is_backup: bool,
    /// Pods that the task needs.
    pods: Vec<ObjectKey>,
    stop: CancellationToken,
}

/// Handle of a task. Dropping it ends the task, also after a panic.
pub struct TaskHandle {
    backups: Arc<Backups>,
    shard: ObjectRef<MultiShard>,
    uid: String,
    /// Cancelled when the task should be given up, because the pod of the pooler or of the primary is terminating.
    pub stop: CancellationToken,
}

impl Drop for TaskHandle {
    fn drop(&mut self) {
        self.backups.shards.update(&self.uid, |known| known.task = None);
        self.backups.waker.wake(self.shard.clone());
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
    pub fn begin(self: &Arc<Self>, shard: &MultiShard, pods: &[&str], is_backup: bool) -> Option<TaskHandle> {
        let (uid, namespace) = (shard.uid().unwrap_or_default(), shard.namespace_str());
        let stop = CancellationToken::new();
        let pods = pods.iter().map(|pod| ObjectKey::new("Pod", namespace, pod)).collect();
        let running = RunningTask { is_backup, pods, stop: stop.clone() };
        let begun = self.shards.update(&uid, |known| {
            let is_free = known.task.is_none();
            known.task.get_or_insert(running);
            is_free
        });
        begun.then(|| TaskHandle { backups: self.clone(), shard: ObjectRef::from_obj(shard), uid, stop })
    }

    /// Cancels the tasks that need a pod which has started to terminate.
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
        let mut known = KnownBackups::default();
        let mut tidies = |activity, at| known.may_expire(activity, false, minute(at));
        assert!(tidies(Activity::Idle, 0));
        assert!(!tidies(Activity::Waits, 0) && !tidies(Activity::Steps, 0) && !tidies(Activity::Waits, 30));
        assert!(tidies(Activity::Waits, 31) && !tidies(Activity::Steps, 31));
        // Another rollout gets the full time again.
        assert!(tidies(Activity::Idle, 31) && !tidies(Activity::Waits, 31));
    }

    #[test]
    fn backups_wait_for_a_first_copy_of_any_length() {
        let mut known = KnownBackups::default();
        for (at, is_copying, expires) in [(0, true, false), (600, true, false), (601, false, true)] {
            assert_eq!(known.may_expire(Activity::Waits, is_copying, minute(at)), expires, "{at}");
        }
    }

    #[test]
    fn a_failed_expiry_is_retried_after_an_interval() {
        let mut known = KnownBackups { expiry_failed: Some(minute(0)), ..KnownBackups::default() };
        assert_eq!([4, 5].map(|at| known.may_expire(Activity::Idle, false, minute(at))), [false, true]);
    }

    #[test]
    fn an_interrupted_backup_is_repeated_a_limited_number_of_times() {
        let mut known = KnownBackups::default();
        let mut repeats = |job| {
            std::iter::repeat_with(|| known.may_repeat(job)).take_while(|may_repeat| *may_repeat).count()
        };
        assert_eq!([repeats("first"), repeats("second")], [REPEATS, REPEATS]);
    }
}
