//! Operations of poolers that take minutes, such as backups. Each runs in a background task.
//!
//! A task is cancelled when this process loses leadership, when a pod that it needs terminates, or when the shard
//! loses its primary. The pooler then aborts its work, and the next reconciliation of the shard finds out what
//! happened.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::jiff::Timestamp;
use kube::Resource;
use kube::runtime::events::EventType;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::v1alpha1::{MultiShardSpec, MultigresBackup, ShardBackup, Truth};
use multigres_planner::backup::limit::{self, FullBackup, is_overdue};
use multigres_planner::backup::part::{self, Attempt, ShardId};
use tokio::time::sleep;

use super::leader;
use super::memory::{Backups, PoolerTask};
use super::records::{Records, in_words};
use crate::election::Fence;
use crate::events::{EventReason, Events};
use crate::topology::{Access, BackupOrder, Error, Expiry, Id, Roles, StoredBackup, Topology};

/// Error of a standby whose pooler was restarted after the last election. Multigres v0.1.0 does not inform it about
/// its primary until the next election, so it cannot take a backup.
const UNAWARE: &str = "primary host/port not configured";
/// Error of a pooler that does not find its successful backup in the repository. The repository could not be read,
/// or has two backups of the job.
const NOT_FOUND: &str = "failed to find backup by annotations";
/// Pause after a pooler could not tell if a backup exists.
const FIND_INTERVAL: Duration = Duration::from_secs(10);

/// A shard, and everything that its tasks need.
#[derive(Clone)]
pub struct TaskContext {
    pub topology: Arc<dyn Topology>,
    pub global: Access,
    pub shard: MultiShardSpec,
    /// Uid of the shard.
    pub uid: String,
    pub key: ShardId,
    pub about: ObjectReference,
    pub records: Records,
    pub backups: Arc<Backups>,
    pub events: Events,
    pub fence: Fence,
}

/// A backup that a MultigresBackup requests.
pub struct Order {
    pub record: Arc<MultigresBackup>,
    pub reference: ObjectRef<MultigresBackup>,
    pub uid: String,
    pub pod: String,
    pub pooler: Id,
    pub from_primary: bool,
}

impl Order {
    /// True if the backup has been waiting for so long that it counts as failed.
    fn is_old(&self, now: Timestamp) -> bool {
        let begun = self.record.status.as_ref().and_then(|status| status.start_time.as_ref());
        begun.is_some_and(|begun| is_overdue(begun.0, now))
    }
}

/// Result of an attempt.
enum TaskOutcome {
    Done(StoredBackup),
    Failed(String),
    /// Unknown: the next reconciliation finds out.
    Open,
}

impl From<StoredBackup> for TaskOutcome {
    /// pgBackRest completes a backup even if pages of the data are damaged, and Multigres v0.1.0 reports it as
    /// successful.
    fn from(backup: StoredBackup) -> Self {
        if backup.complete {
            return Self::Done(backup);
        }
        Self::Failed(format!(
            "backup {} contains damaged pages; `pgbackrest --set={} info` lists their files",
            backup.id, backup.id
        ))
    }
}

impl TaskContext {
    /// Runs a task until it ends, this process loses leadership, or a pod that the task needs terminates.
    pub fn run(self, task: PoolerTask, work: impl Future<Output = ()> + Send + 'static) {
        let fence = self.fence;
        tokio::spawn(async move {
            let stop = task.stop.clone();
            tokio::select! {
                () = work => {}
                () = stop.cancelled() => tracing::info!("canceled a backup task: its pod is terminating"),
                () = fence.closed() => tracing::info!("canceled a backup task: leadership was lost"),
            }
            drop(task);
        });
    }

    /// Lets a pooler take a backup. The attempt is recorded first, so that another process can ask the pooler about
    /// it.
    pub async fn take(self, order: Order) {
        let now = self.records.clock.now().0;
        let attempt = Attempt { pod: &order.pod, from_primary: order.from_primary, now };
        let begun = self.key.begin(self.key.job(&order.record), attempt);
        let written = self.write(&order, |parts| replace(parts, begun.clone())).await;
        // The MultigresBackup has finished or was deleted, or the attempt could not be recorded.
        if !written.is_some_and(|record| self.is_open(&record)) {
            return;
        }
        let (pod, type_) = (&order.pod, order.record.spec.type_.as_str());
        tracing::info!(record = order.reference.name, pod, type_, "a backup begins");
        let before = self.topology.roles(&self.global, &self.shard).await;
        let outcome = self.while_led(before.term, self.back_up(&order, &begun.job_id, &before)).await;
        self.record_outcome(&order, outcome.unwrap_or(TaskOutcome::Open), true).await;
    }

    /// Waits for the work of a pooler. Returns None if the shard loses its primary in the meantime, or gets one
    /// with a later term than `term`.
    async fn while_led<T>(&self, term: Option<i64>, work: impl Future<Output = T>) -> Option<T> {
        let result = leader::while_led(self.topology.as_ref(), &self.global, &self.shard, term, work).await;
        if result.is_none() {
            tracing::info!(shard = self.about.name, "canceled a backup task: the shard has no primary");
        }
        result
    }

    /// Records the result of an attempt.
    async fn record_outcome(&self, order: &Order, outcome: TaskOutcome, is_verified: bool) {
        match outcome {
            TaskOutcome::Done(backup) => self.complete(order, &backup, is_verified).await,
            TaskOutcome::Failed(why) => self.fail(order, why).await,
            TaskOutcome::Open => {}
        }
    }

    async fn back_up(&self, order: &Order, job: &str, before: &Roles) -> TaskOutcome {
        let (pooler, from_primary) = (order.pooler.clone(), order.from_primary);
        let type_ = order.record.spec.type_.as_str();
        let backup = BackupOrder { pooler, from_primary, type_, job: job.to_owned() };
        let began = self.records.clock.moment();
        let error = match self.topology.back_up(&self.global, &backup).await {
            Ok(id) => {
                let found = self.topology.find_backup(&self.global, &order.pooler, job).await;
                let unseen = StoredBackup { id, from_primary, complete: true, ..StoredBackup::default() };
                return found.ok().flatten().unwrap_or(unseen).into();
            }
            Err(error) => error,
        };
        tracing::warn!(record = order.reference.name, why = error.why(), "no backup");
        // If the primary has changed in the meantime, the backup failed because of that, and is taken again.
        let now = self.topology.roles(&self.global, &self.shard).await;
        let is_led = is_led_as_before(order, before, &now);
        if error.why().contains(UNAWARE) {
            self.backups.known(&self.uid, |known| {
                known.unaware.insert(order.pod.clone(), self.records.clock.moment())
            });
            return TaskOutcome::Open;
        }
        let may_repeat = || self.backups.known(&self.uid, |known| known.may_repeat(job));
        match error {
            Error::Refused { why, .. } if is_led => {
                refused(&why, self.records.clock.moment().since(began), may_repeat)
            }
            _ => TaskOutcome::Open,
        }
    }

    /// Asks a pooler for the result of an attempt that no task waits for.
    pub async fn find(self, order: Order) {
        let Some(job) = order
            .record
            .status
            .iter()
            .flat_map(|status| &status.shards)
            .find_map(|part| self.key.is_of(part).then(|| part.job_id.clone()))
        else {
            return;
        };
        let found = self.topology.find_backup(&self.global, &order.pooler, &job);
        let Some(found) = self.while_led(None, found).await else { return };
        match found {
            Ok(Some(backup)) => self.record_outcome(&order, backup.into(), false).await,
            Ok(None) => {
                let name = &order.reference.name;
                tracing::info!(record = name, "its backup was interrupted and is taken again");
                let _ = self.write(&order, |parts| self.change(parts, part::interrupted)).await;
            }
            Err(Error::Refused { why, .. }) if order.is_old(self.records.clock.now().0) => {
                self.fail(&order, format!("it is not known if there is a backup: {}", cause(&why))).await;
            }
            Err(error) => {
                tracing::debug!(%error, "it is not known yet if there is a backup");
                // The end of this task triggers the next attempt.
                sleep(FIND_INTERVAL).await;
            }
        }
    }

    /// Marks a backup as failed because it was interrupted for too long.
    pub async fn give_up(self, order: Order) {
        let why =
            "it was interrupted, and could not be taken within six hours; the Events of the pods tell why";
        self.fail(&order, why.to_owned()).await;
    }

    async fn complete(&self, order: &Order, backup: &StoredBackup, is_verified: bool) {
        let now = self.records.clock.now().0;
        let done = |part: &ShardBackup| part::completed(part, backup, is_verified, now);
        let Some(written) = self.write(order, |parts| self.change(parts, done)).await else { return };
        let mut parts = written.status.iter().flat_map(|status| &status.shards);
        let full = parts.find(|part| self.key.is_of(part)).and_then(FullBackup::of);
        let last_full = self.backups.known(&self.uid, |known| {
            known.ends.insert(backup.id.clone(), now);
            known.list_tried = None;
            known.last_full = full.or(known.last_full);
            known.last_full
        });
        let note = format!("Backup {} was taken for MultigresBackup {}", backup.id, order.reference.name);
        let record = order.record.object_ref(&());
        self.events.with(EventType::Normal, &self.about, record, EventReason::BackupTaken, note).await;
        if let Some(takes) = last_full.and_then(|full| full.nears_bound(backup.size)) {
            self.events.warning(&self.about, EventReason::BackupSlow, limit::warning(takes)).await;
        }
    }

    async fn fail(&self, order: &Order, why: String) {
        let now = self.records.clock.now().0;
        let failed = |part: &ShardBackup| part::failed(part, why.clone(), now);
        if self.write(order, |parts| self.change(parts, failed)).await.is_none() {
            return;
        }
        self.backups.known(&self.uid, |known| known.failed = Some(now));
        let note = format!("The backup for MultigresBackup {} failed: {why}", order.reference.name);
        let record = order.record.object_ref(&());
        self.events.with(EventType::Warning, &self.about, record, EventReason::BackupFailed, note).await;
    }

    /// Writes the status of the MultigresBackup, and triggers its reconciliation.
    async fn write(
        &self,
        order: &Order,
        change: impl Fn(&mut Vec<ShardBackup>) + Sync,
    ) -> Option<MultigresBackup> {
        let written = self.records.update(&order.reference, &order.uid, None, change).await;
        self.records.stores.backups.waker.wake(order.reference.clone());
        written
            .inspect_err(|error| tracing::warn!(record = order.reference.name, "{}", in_words(error)))
            .ok()
            .flatten()
    }

    fn change(&self, parts: &mut [ShardBackup], change: impl Fn(&ShardBackup) -> ShardBackup) {
        if let Some(part) = parts.iter_mut().find(|part| self.key.is_of(part) && !part::has_ended(part)) {
            *part = change(part);
        }
    }

    fn is_open(&self, record: &MultigresBackup) -> bool {
        let mut parts = record.status.iter().flat_map(|status| &status.shards);
        record.metadata.deletion_timestamp.is_none()
            && parts.any(|part| self.key.is_of(part) && !part::has_ended(part))
    }

    /// Lists the backups in the repository.
    pub async fn list(self) {
        self.backups.known(&self.uid, |known| known.list_tried = Some(self.records.clock.moment()));
        let listed = self.topology.backups(&self.global, &self.shard);
        let Some(listed) = self.while_led(None, listed).await else { return };
        match listed {
            // Multigres v0.1.0 also returns an empty list if it cannot read the repository. The repository has at
            // least one backup, because the instances of the shard were created from it.
            Ok(backups) if backups.is_empty() => tracing::debug!("the repository cannot be read"),
            Ok(backups) => self.backups.known(&self.uid, |known| {
                known.ends.retain(|id, _| backups.iter().any(|backup| backup.id == *id));
                known.listed = Some(backups);
            }),
            Err(error) => tracing::debug!(%error, "the backups are not known"),
        }
    }

    /// Lets a pooler expire backups.
    pub async fn expire(self, pooler: Id, expiry: Expiry) {
        // The backups must be listed again, even if the expiry is cancelled.
        self.backups.known(&self.uid, |known| known.list_tried = None);
        let expired = self.topology.expire_backups(&self.global, &pooler, &expiry);
        let Some(expired) = self.while_led(None, expired).await else { return };
        match expired {
            Ok(gone) => {
                self.backups.known(&self.uid, |known| known.expiry_failed = None);
                if !gone.is_empty() {
                    tracing::info!(backups = gone.join(", "), "the retention removed backups");
                    // Kubernetes merges these Events and keeps the first note, so the note names no backup.
                    let ShardId { table_group, shard } = &self.key;
                    let note =
                        format!("Backups of shard {table_group}/{shard} were removed by the retention");
                    self.events.normal(&self.about, EventReason::BackupsExpired, note).await;
                }
            }
            Err(error) => {
                self.backups
                    .known(&self.uid, |known| known.expiry_failed = Some(self.records.clock.moment()));
                let note = format!("Old backups could not be removed: {}", cause(error.why()));
                self.events.warning(&self.about, EventReason::BackupsNotExpired, note).await;
            }
        }
    }
}

/// The outcome of a backup that a pooler refused after the time `took`, although the primary is still the same.
fn refused(why: &str, took: Duration, may_repeat: impl FnOnce() -> bool) -> TaskOutcome {
    match limit::exceeded(why, took) {
        Some(why) => TaskOutcome::Failed(why),
        // A pooler terminates pgBackRest if it loses its connection to etcd for a moment.
        None if (limit::was_told_to_end(why) || why.contains(NOT_FOUND)) && may_repeat() => TaskOutcome::Open,
        None => TaskOutcome::Failed(cause(why)),
    }
}

/// True if the shard still has the primary that it had when a pod was asked for a backup, and the pod still has its
/// role. The term is compared too, because a new primary may serve within seconds.
fn is_led_as_before(order: &Order, before: &Roles, now: &Roles) -> bool {
    now.serving_writes == Truth::True
        && now.term == before.term.or(now.term)
        && now.primary.as_ref().is_some_and(|primary| (*primary == order.pod) == order.from_primary)
}

fn replace(parts: &mut Vec<ShardBackup>, part: ShardBackup) {
    let is_same = |other: &ShardBackup| other.table_group == part.table_group && other.shard == part.shard;
    match parts.iter_mut().find(|other| is_same(other)) {
        Some(other) if part::has_ended(other) => {}
        Some(other) => *other = part,
        None => parts.push(part),
    }
}

/// Extracts the cause from the output of pgBackRest, which poolers return as a whole: the first line with an error.
fn cause(output: &str) -> String {
    let error = output.lines().find_map(|line| line.split_once("ERROR: ").map(|(_, error)| error));
    let text = error.unwrap_or_else(|| output.lines().next().unwrap_or_default()).trim();
    text.chars().take(500).collect()
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use multigres_crds::v1alpha1::{MultigresBackupSpec, MultigresBackupStatus};

    use super::*;
    use multigres_planner::backup::limit::GIVE_UP;

    fn order(pod: &str, from_primary: bool) -> Order {
        Order {
            record: Arc::new(MultigresBackup::new("r", MultigresBackupSpec::default())),
            reference: ObjectRef::new("r"),
            uid: String::new(),
            pod: pod.to_owned(),
            pooler: Id::default(),
            from_primary,
        }
    }

    #[test]
    fn a_backup_without_an_answer_fails_after_a_timeout() {
        let begun: Timestamp = "2026-11-30T02:00:00Z".parse().unwrap();
        let mut record = MultigresBackup::new("r", MultigresBackupSpec::default());
        let status =
            MultigresBackupStatus { start_time: Some(Time(begun)), ..MultigresBackupStatus::default() };
        record.status = Some(status);
        let order = Order { record: Arc::new(record), ..order("a", false) };
        assert!(!order.is_old(begun + GIVE_UP) && order.is_old(begun + GIVE_UP + Duration::from_secs(1)));
    }

    #[test]
    fn a_backup_with_damaged_pages_counts_as_failed() {
        let stored = |complete| StoredBackup { id: "1F".to_owned(), complete, ..StoredBackup::default() };
        assert!(matches!(TaskOutcome::from(stored(true)), TaskOutcome::Done(backup) if backup.id == "1F"));
        let TaskOutcome::Failed(why) = TaskOutcome::from(stored(false)) else {
            panic!("it is told as sound")
        };
        assert!(why.contains("damaged pages") && why.contains("--set=1F"), "{why}");
    }

    #[test]
    fn a_backup_with_an_unknown_result_does_not_fail_at_once() {
        let failed =
            |why: &str| format!("pgbackrest backup failed: exit status 63\nOutput: P00  ERROR: [063]: {why}");
        let (asked, full) = (failed("terminated on signal [SIGTERM]"), failed("no space left on device"));
        let twice = format!("{NOT_FOUND}: found 2 backups with job_id=j, expected 1\nBackup output: ");
        for (why, minutes, may_repeat, expected) in [
            (&asked, 5, true, None),
            (&asked, 5, false, Some("[063]: terminated on signal [SIGTERM]")),
            (&asked, 30, true, Some("the backup took more than the 30 min that Multigres v0.1.0 gives it")),
            (&full, 5, true, Some("[063]: no space left on device")),
            (&twice, 5, true, None),
            (&twice, 5, false, Some(twice.lines().next().unwrap_or_default())),
        ] {
            let reason = match refused(why, Duration::from_mins(minutes), || may_repeat) {
                TaskOutcome::Failed(reason) => Some(reason),
                TaskOutcome::Open | TaskOutcome::Done(_) => None,
            };
            assert_eq!(reason.as_deref(), expected, "{why} after {minutes} min");
        }
    }

    #[test]
    fn a_failover_that_has_finished_is_still_noticed() {
        let led = |primary: &str, term| Roles {
            primary: Some(primary.to_owned()),
            term,
            serving_writes: Truth::True,
            ..Roles::default()
        };
        let before = led("a", Some(3));
        for (order, before, now, expected) in [
            (order("b", false), &before, led("a", Some(3)), true),
            (order("a", true), &before, led("a", Some(3)), true),
            (order("b", false), &Roles::default(), led("a", Some(3)), true),
            (order("b", false), &before, Roles::default(), false),
            (order("b", false), &before, led("c", Some(4)), false),
            // It was promoted just before the request, and refuses to take a backup as a primary.
            (order("b", false), &led("b", Some(4)), led("b", Some(4)), false),
        ] {
            assert_eq!(is_led_as_before(&order, before, &now), expected, "{} {now:?}", order.pod);
        }
    }

    #[test]
    fn the_cause_of_a_failure_is_one_line_of_the_output() {
        let output = "pgbackrest backup failed: exit status 56\nOutput: 2026-11-30 02:00:00.123 P00   INFO: backup \
                      command begin 2.55.1: --no-log-timestamp\n2026-11-30 02:00:01.000 P00  ERROR: [056]: unable to \
                      find primary cluster - cannot proceed\n                    HINT: are all available clusters in \
                      recovery?\n2026-11-30 02:00:01.000 P00   INFO: backup command end: aborted with exception [056]";
        assert_eq!(cause(output), "[056]: unable to find primary cluster - cannot proceed");
        assert_eq!(cause("type is required"), "type is required");
        assert_eq!(cause(""), "");
    }
}
