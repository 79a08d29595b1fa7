//! Follows backups and expiries, each in a background task.
//!
//! A task is cancelled when this process loses leadership, or when a pod that it needs terminates. The instance goes on
//! with its work, and the next reconciliation of the shard finds out what happened.

use std::sync::Arc;
use std::time::Duration;

use kube::runtime::events::EventType;
use kube::runtime::reflector::ObjectRef;
use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, MultigresBackup, ShardBackup, Truth};
use multigres_planner::Moment;
use multigres_planner::backup::limit::is_overdue;
use multigres_planner::backup::part::{self, Attempt, ShardId};
use multigres_planner::times::LOOK_INTERVALS;
use multigres_planner::upkeep::repository::{Found, OUTDATED};
use tokio::time::{sleep, timeout};

use super::readers::has_reader;
use super::{pooler, records, server};
use crate::api_error;
use crate::components::{
    Access, BackupOrder, Expiry, PoolerId, Recheck, Roles, Run, StoredBackup, SurveyOrder,
};
use crate::controllers::runtime::intervals::POLL_INTERVAL;
use crate::controllers::shard::Context;
use crate::events::EventReason;
use crate::status::progress;

/// Shortest and longest time between two writes of the progress. It grows with the duration of the backup.
const PROGRESS_INTERVALS: (Duration, Duration) = (Duration::from_secs(4), Duration::from_mins(1));
/// Time after which a backup is ended if its shard has no primary, so that it delays no repair.
const UNLED: Duration = Duration::from_mins(1);
/// Parts of errors that may pass: a lock, a lost connection to PostgreSQL or to the other instance, and a signal.
const PASSING: [&str; 6] = ["[050]", "[056]", "[057]", "[063]", "terminated unexpectedly", "with code 137"];
/// The same for a connection to the server of a volume that has broken or was refused.
const DISCONNECTED: [&str; 4] = ["[039]", "[042]", "[049]", "[101]"];
/// Pause before a backup is repeated after such an error.
const REPEAT_INTERVAL: Duration = Duration::from_secs(10);

/// A shard, and everything that its tasks need.
pub struct TaskContext {
    pub cx: Context,
    pub global: Access,
    pub shard: Box<MultiShard>,
    pub key: ShardId,
}

/// A backup that a MultigresBackup requests.
pub struct Order {
    pub record: Arc<MultigresBackup>,
    pub pod: String,
    /// The roles for which it was planned.
    pub roles: Roles,
    pub from_primary: bool,
}

impl Order {
    /// The recorded attempt. Its id has the term, because a backup cannot end on another primary.
    fn attempt(&self, part: &ShardBackup, term: Option<i64>) -> BackupOrder {
        let began = part.start_time.as_ref().map_or(0, |time| time.0.as_second());
        let primary = self.roles.primary.as_ref().filter(|_| !self.from_primary);
        BackupOrder {
            pooler: pooler(&self.roles, &self.pod),
            primary: primary.map(|primary| pooler(&self.roles, primary)),
            type_: self.record.spec.type_,
            job: part.job_id.clone(),
            attempt: format!("{} {began} {}", part.job_id, term.unwrap_or_default()),
            creates_repository: self.record.spec.new_repository == Some(true),
        }
    }
}

/// The reason why a verified backup counts as failed. pgBackRest completes one even if pages of the data are damaged.
fn damage(StoredBackup { id, complete, .. }: &StoredBackup) -> Option<String> {
    (!complete).then(|| {
        format!("backup {id} contains damaged pages; `pgbackrest --set={id} info` lists their files")
    })
}

/// True if an error may pass. The operator learns of a dead server later than pgBackRest, or not at all if it restarts too.
fn may_pass(why: &str, is_served: bool) -> bool {
    PASSING.iter().chain(DISCONNECTED.iter().filter(|_| is_served)).any(|error| why.contains(error))
}

impl TaskContext {
    /// Lets an instance take a backup. The attempt is recorded first, so that another process can follow it.
    pub async fn take(self, order: Order) {
        let now = self.cx.clock.now().0;
        let attempt = Attempt { pod: &order.pod, from_primary: order.from_primary, now };
        let begun = self.key.begin(self.key.job(&order.record), attempt);
        let written = self.write(&order, |parts| replace(parts, begun.clone())).await;
        // The MultigresBackup has finished or was deleted, or the attempt could not be recorded.
        if !written.is_some_and(|record| self.is_open(&record)) {
            return;
        }
        let (pod, type_) = (&order.pod, order.record.spec.type_.as_str());
        tracing::info!(record = order.record.name_any(), pod, type_, "a backup begins");
        let attempt = order.attempt(&begun, order.roles.term);
        if let Err(error) =
            self.cx.components.backups.begin_backup(&self.global, &self.shard.spec, &attempt).await
        {
            tracing::warn!(record = order.record.name_any(), %error, "the backup may not have begun");
            sleep(REPEAT_INTERVAL).await;
        }
        self.follow(&order, &begun).await;
    }

    /// Follows an attempt that no task waits for.
    pub async fn find(self, order: Order) {
        // The cache may show an earlier attempt, and a look at that would end the current one.
        let Ok(Some(record)) = records::read(&self.cx, &order.record).await else {
            return sleep(LOOK_INTERVALS.0).await;
        };
        let mut parts = record.status.iter().flat_map(|status| &status.shards);
        match parts.find(|part| self.key.is_of(part) && !part::has_ended(part)) {
            Some(part) => self.follow(&order, part).await,
            None => sleep(LOOK_INTERVALS.0).await,
        }
    }

    /// Records the progress and the result of an attempt. If the instance does not answer, the planner decides again.
    async fn follow(&self, order: &Order, part: &ShardBackup) {
        let (clock, name) = (self.cx.clock, order.record.name_any());
        let began = clock.moment();
        let (mut led, mut written) = (began, began);
        // Each pooler runs several programs for its status, which slows the copy. So a running one needs no new roles.
        let mut known: Option<Roles> = None;
        loop {
            sleep((clock.moment().since(began) / 5).clamp(LOOK_INTERVALS.0, LOOK_INTERVALS.1)).await;
            let recent = known.take().filter(|_| clock.moment().since(led) < POLL_INTERVAL);
            let is_fresh = recent.is_none();
            let roles = match recent {
                Some(roles) => roles,
                None => self.cx.components.poolers.roles(&self.global, &self.shard.spec).await,
            };
            let now = clock.moment();
            // Busy poolers may not prove that writes are served.
            let is_led = roles.is_led()
                || (roles.primary.is_some() && roles.term.is_some() && roles.serving_writes != Truth::False);
            if is_led && is_fresh {
                led = now;
            } else if !is_led && now.since(led) < UNLED {
                continue;
            }
            let record = self.cx.stores.backups.get(&ObjectRef::from_obj(&*order.record));
            let mut attempt = order.attempt(part, roles.term);
            if !is_led || record.is_none_or(|record| record.uid_str() != order.record.uid_str()) {
                "cancelled".clone_into(&mut attempt.attempt);
            }
            match self.cx.components.backups.look_at_backup(&self.global, &attempt).await {
                Ok(Run::Running(copied)) => {
                    known = Some(roles);
                    if now.since(written)
                        >= (now.since(began) / 20).clamp(PROGRESS_INTERVALS.0, PROGRESS_INTERVALS.1)
                    {
                        written = now;
                        let progress = copied.map(|copied| progress::at(copied, clock.now()));
                        let advance =
                            |part: &ShardBackup| ShardBackup { progress: progress.clone(), ..part.clone() };
                        self.write(order, |parts| self.change(parts, advance)).await;
                    }
                    continue;
                }
                Ok(Run::Done(backup)) => return self.complete(order, &backup).await,
                // A failover may be the cause.
                _ if !is_fresh => continue,
                Ok(Run::Failed(why)) => {
                    tracing::warn!(record = name, why, "no backup");
                    if !self.may_repeat(&part.job_id, &why, began) {
                        return self.fail(order, why).await;
                    }
                    sleep(REPEAT_INTERVAL).await;
                }
                Ok(Run::Absent) => {}
                Err(error) => {
                    let alive =
                        part.progress.as_ref().map(|progress| &progress.time).or(part.start_time.as_ref());
                    if written == began && alive.is_some_and(|alive| is_overdue(alive.0, clock.now().0)) {
                        return self
                            .fail(order, format!("it is not known if there is a backup: {error}"))
                            .await;
                    }
                    return tracing::info!(record = name, %error, "the state of its backup is not known");
                }
            }
            tracing::info!(record = name, "its backup was interrupted");
            self.write(order, |parts| self.change(parts, part::interrupted)).await;
            return;
        }
    }

    /// True if a backup that has failed is taken again. This task has followed it since `began`.
    fn may_repeat(&self, job: &str, why: &str, began: Moment) -> bool {
        let is_down = server::is_down(&self.shard, &self.cx);
        let may_pass = may_pass(why, self.shard.spec.backup.is_served());
        self.cx.memory.backups.known(&self.shard, |known| {
            // Any error can follow from that, such as a failed verification.
            let has_lost_server = is_down || known.server.away.is_some_and(|away| away >= began);
            (has_lost_server || may_pass) && known.may_repeat(job, has_lost_server)
        })
    }

    /// Marks a backup as failed because it was interrupted for too long.
    pub async fn give_up(self, order: Order) {
        let why =
            "it was interrupted, and could not be taken within six hours; the Events of the pods tell why";
        self.fail(&order, why.to_owned()).await;
    }

    async fn complete(&self, order: &Order, backup: &StoredBackup) {
        self.cx.memory.backups.known(&self.shard, |known| known.repository.note_change());
        if let Some(why) = damage(backup) {
            return self.fail(order, why).await;
        }
        if self.write(order, |parts| self.change(parts, |part| part::completed(part, backup))).await.is_none()
        {
            return;
        }
        let note = format!("Backup {} was taken for MultigresBackup {}", backup.id, order.record.name_any());
        let record = order.record.object_ref(&());
        self.cx.events.with(EventType::Normal, &*self.shard, record, EventReason::BackupTaken, note).await;
    }

    async fn fail(&self, order: &Order, why: String) {
        let now = self.cx.clock.now().0;
        let failed = |part: &ShardBackup| part::failed(part, why.clone(), now);
        if self.write(order, |parts| self.change(parts, failed)).await.is_none() {
            return;
        }
        self.cx.memory.backups.known(&self.shard, |known| {
            known.failed = Some(now);
            known.repository.note_change();
        });
        let note = format!("The backup for MultigresBackup {} failed: {why}", order.record.name_any());
        let record = order.record.object_ref(&());
        self.cx.events.with(EventType::Warning, &*self.shard, record, EventReason::BackupFailed, note).await;
    }

    /// Writes the status of the MultigresBackup, and triggers its reconciliation.
    async fn write(
        &self,
        order: &Order,
        change: impl Fn(&mut Vec<ShardBackup>) + Sync,
    ) -> Option<MultigresBackup> {
        let written = records::update(&self.cx, &order.record, None, change).await;
        self.cx.stores.backups.waker.wake(ObjectRef::from_obj(&*order.record));
        let record = order.record.name_any();
        written.inspect_err(|error| tracing::warn!(record, "{}", api_error::chain(error))).ok().flatten()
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

    /// Lets the primary expire backups, if they are still as they were found. That survey may only have remembered them.
    pub async fn expire(self, primary: PoolerId, expiry: Expiry, found: Arc<Found>) {
        let order = SurveyOrder {
            primary: primary.clone(),
            grows: true,
            mends: false,
            commits: found.survey.commits.clone(),
            recheck: Recheck::Expiry,
            damage: self.cx.memory.backups.known(&self.shard, |known| known.repository.damage.clone()),
        };
        let again = timeout(OUTDATED, self.global.survey(&self.shard.spec, &order)).await;
        let is_same = again.ok().and_then(Result::ok).is_some_and(|(survey, _)| {
            survey.backups == found.survey.backups && survey.chain() == found.chain
        });
        if !is_same || has_reader(&self.shard, &self.cx).await {
            return tracing::info!(shard = self.shard.name_any(), "the retention waits for another survey");
        }
        let expired = self.global.expire_backups(&primary, &expiry).await;
        let failed = expired.is_err().then(|| self.cx.clock.moment());
        self.cx.memory.backups.known(&self.shard, |known| known.repository.expiry_failed = failed);
        if let Err(error) = expired {
            let note = format!("Old backups could not be removed: {error}");
            return self.cx.events.warning(&*self.shard, EventReason::BackupsNotExpired, note).await;
        }
        // Kubernetes merges these Events and keeps the first note, so the note names no backup.
        let ShardId { table_group, shard } = &self.key;
        let note = format!("Backups of shard {table_group}/{shard} were removed by the retention");
        self.cx.events.normal(&*self.shard, EventReason::BackupsExpired, note).await;
    }
}

fn replace(parts: &mut Vec<ShardBackup>, part: ShardBackup) {
    let is_same = |other: &ShardBackup| other.table_group == part.table_group && other.shard == part.shard;
    match parts.iter_mut().find(|other| is_same(other)) {
        Some(other) if part::has_ended(other) => {}
        Some(other) => *other = part,
        None => parts.push(part),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broken_connection_passes_only_with_a_server() {
        let broken =
            "[101]: raised from local-4 protocol: TLS error [1:167772454] unexpected eof while reading";
        assert_eq!([true, false].map(|is_served| may_pass(broken, is_served)), [true, false]);
        assert!(!may_pass("[064]: unable to write: No space left on device", true));
    }

    #[test]
    fn a_backup_with_damaged_pages_counts_as_failed() {
        let stored = |complete| StoredBackup { id: "1F".to_owned(), complete, ..StoredBackup::default() };
        assert_eq!(damage(&stored(true)), None);
        let why = damage(&stored(false)).unwrap();
        assert!(why.contains("damaged pages") && why.contains("--set=1F"), "{why}");
    }
}
