//! State of backups: running tasks, and the last observation of repositories and archives.

use std::sync::Arc;

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, MultigresBackup, MultigresBackupStatus};
use multigres_planner::Moment;
use multigres_planner::shard::{BackupTask, BackupWait};
use multigres_planner::upkeep::archive::Archive;
use multigres_planner::upkeep::repository::Repository;
use multigres_planner::upkeep::server::{Loan, Template};
use tokio_util::sync::CancellationToken;

use super::mark::Mark;
use crate::components::Coverage;
use crate::controllers::runtime::reported::Reported;
use crate::controllers::runtime::stores::Waker;
use crate::leader_election::Fence;
use crate::metrics::ShardGauges;
use crate::observe::{Change, ObjectKey};
use crate::per_object::{Gathered, Memories, PerObject};

/// Number of times that a backup is taken again after a failure that may pass.
const REPEATS: usize = 2;
/// The same after it has lost its server, which a drain of all nodes may move several times.
const REPEATS_WITHOUT_SERVER: usize = 10;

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
    /// How much the last one has seen.
    pub coverage: Coverage,
    /// Time since which restores in other namespaces have delayed the retention.
    pub far_readers: Option<Timestamp>,
    /// Moment at which a Job that has read the backups for over a day was seen to advance.
    pub slow_reader: Option<Moment>,
    /// Time of the last failure.
    pub failed: Option<Timestamp>,
    /// The last job that was repeated, and how often this happened.
    repeated: Option<(String, usize)>,
    /// True once the existing MultigresBackups have been read.
    pub is_begun: bool,
    /// True once the damage in the status is known.
    pub has_read_status: bool,
    /// True from the first data of the shard until it has a backup from after its first election.
    pub is_new: bool,
    /// State of the WAL archive.
    pub archive: Archive,
    /// The mark of the prefix, if the backups are in a bucket.
    pub mark: Mark,
    /// Reason of the condition `BackedUp`.
    pub backed_up: Reported,
    /// The server of the backup volume.
    pub server: KnownServer,
}

/// State of the server of a backup volume.
#[derive(Default)]
pub struct KnownServer {
    /// Its template, with the digest of its Deployment and the generation of the shard at the comparison.
    pub compared: Option<((u64, Option<i64>), Template)>,
    /// The generation of the shard that its StatefulSets have.
    pub applied: Option<i64>,
    /// True if the last attempt to replace it has failed.
    pub has_failed: bool,
    /// Moment at which it was last seen away.
    pub away: Option<Moment>,
    /// True if its pod has the annotations against autoscalers, and the moment at which that was seen.
    pub annotated: Option<(bool, Moment)>,
    pub loan: Loan,
}

impl KnownBackups {
    /// The task that an instance executes for this process.
    pub fn task(&self) -> Option<BackupTask> {
        let task = self.task.as_ref()?;
        let source = task.pods.first().filter(|_| task.is_backup);
        Some(source.map_or(BackupTask::Other, |pod| BackupTask::Take(pod.name.to_string())))
    }

    /// True if a job may be tried again after a failure that may pass. Each call counts as one.
    pub fn may_repeat(&mut self, job: &str, has_lost_server: bool) -> bool {
        let before = self.repeated.as_ref().filter(|(last, _)| last == job).map_or(0, |(_, ends)| *ends);
        self.repeated = Some((job.to_owned(), before + 1));
        before < if has_lost_server { REPEATS_WITHOUT_SERVER } else { REPEATS }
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
    stop: CancellationToken,
}

impl TaskHandle {
    /// Runs the task until it ends, this process loses leadership, or a pod that it needs terminates.
    pub fn run(self, fence: Fence, work: impl Future<Output = ()> + Send + 'static) {
        tokio::spawn(async move {
            tokio::select! {
                () = work => {}
                () = self.stop.cancelled() => tracing::info!("canceled a backup task: its pod is terminating"),
                () = fence.closed() => tracing::info!("canceled a backup task: leadership was lost"),
            }
            drop(self);
        });
    }
}

impl Drop for TaskHandle {
    fn drop(&mut self) {
        self.backups.shards.update(&self.uid, |known| known.task = None);
        self.backups.waker.wake(self.shard.clone());
    }
}

impl Backups {
    /// Forgets a shard.
    pub fn forget(&self, uid: &str) {
        self.shards.remove(uid);
        self.gauges.remove(uid);
    }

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
    pub fn known<T>(&self, shard: &MultiShard, read: impl FnOnce(&mut KnownBackups) -> T) -> T {
        self.shards.update(shard.uid_str(), read)
    }

    /// Stores the reason why no backup of a shard starts. Returns true if it is a new one.
    pub fn note_wait(&self, shard: &str, wait: Option<BackupWait>) -> bool {
        self.shards.update(shard, |known| std::mem::replace(&mut known.wait, wait) != known.wait)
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

    #[test]
    fn an_interrupted_backup_is_repeated_a_limited_number_of_times() {
        let mut known = KnownBackups::default();
        let mut repeats = |job, has_lost_server| {
            std::iter::repeat_with(|| known.may_repeat(job, has_lost_server))
                .take_while(|may_repeat| *may_repeat)
                .count()
        };
        assert_eq!([repeats("first", false), repeats("second", true)], [REPEATS, REPEATS_WITHOUT_SERVER]);
    }
}
