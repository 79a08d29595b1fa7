//! Backups of shards: their part of the snapshot, the steps that the planner chooses, their upkeep, and their status.
//! Long operations run in the background (`tasks.rs`).

pub mod memory;

mod leader;
mod mark;
mod readers;
mod records;
mod schedules;
mod tasks;

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::runtime::reflector::ObjectRef;
use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{
    BackupStatus, BackupType, DrillResult, MultiShard, MultigresBackup, MultigresBackupStatus, ShardBackup,
    condition,
};
use multigres_planner::Reason;
use multigres_planner::backup::limit::FullBackup;
use multigres_planner::backup::{abandoned, expiry, kind, part, taken};
use multigres_planner::shard::{Activity, BackupRequest, BackupStep, BackupWait, Backups, ShardState};

use self::memory::{DueWork, KnownBackups};
use self::readers::has_reader;
use self::records::{Records, is_about, key};
use self::schedules::{follow, schedules, time};
use self::tasks::{Order, TaskContext};
use super::drill;
use crate::controllers::child::topology;
use crate::controllers::context::Context;
use crate::events::EventReason;
use crate::metrics::ShardGauges;
use crate::status::ConditionState;
use crate::status::backups::{BACKED_UP, Health};
use crate::topology::{Access, Expiry, Id, Roles, StoredBackup};

pub use self::mark::{foreign_prefix, stranger};

/// Time for which archiving must have failed before it is reported. PostgreSQL retries after a minute.
const FAILING: Duration = Duration::from_secs(90);
/// Time for which no backup is requested from a standby that did not know its primary.
const UNAWARE_FOR: Duration = Duration::from_mins(10);
/// Maximum number of full backups in the status.
const MAX_LISTED: usize = 100;

/// Status of a shard's backups.
pub struct BackupReport {
    pub status: BackupStatus,
    pub condition: ConditionState,
}

/// The state of a shard's backups, for the planner.
pub fn observe(shard: &MultiShard, cx: &Context) -> Backups {
    // A task that ends in between has then changed its request, or still counts as running.
    let (task, mut unaware) =
        cx.shards.backups.known(shard.uid_str(), |known| (known.task(), known.unaware.clone()));
    unaware.retain(|_, said| cx.clock.moment().since(*said) < UNAWARE_FOR);
    Backups {
        requests: requests(shard, cx),
        task,
        from_standbys: shard.spec.is_backed_up_by_standbys(),
        unaware: unaware.into_keys().collect(),
        restorable: None,
    }
}

/// Follows the schedules, maintains the repository, and reports the status. `wait` is the reason why no requested
/// backup starts.
pub async fn keep_up(
    shard: &MultiShard,
    cx: &Context,
    state: &ShardState,
    wait: Option<BackupWait>,
    activity: Activity,
) -> BackupReport {
    check_archive(shard, cx, &state.roles).await;
    let before = shard.status.as_ref().and_then(|status| status.backup.as_ref());
    let mut next = before.and_then(|backup| backup.next_scheduled.as_ref()).map(|next| next.0);
    // Runs that are due while the cluster is paused are made up afterwards.
    if !shard.spec.paused {
        next = if shard.spec.leads_database() { follow(shard, cx, next).await } else { None };
        if cx.shards.backups.note_wait(shard.uid_str(), wait) {
            for (reference, _) in
                state.backups.requests.iter().filter_map(|request| record(cx, &request.record))
            {
                cx.stores.backups.waker.wake(reference);
            }
        }
        maintain(shard, cx, state, activity).await;
    }
    let report = report(shard, cx, &state.backups.requests, next);
    announce(shard, cx, &report.condition).await;
    report
}

/// Publishes an Event when the condition reports a problem that has no Event of its own.
async fn announce(shard: &MultiShard, cx: &Context, current: &ConditionState) {
    let status = shard.status.as_ref();
    let recorded = status.and_then(|status| condition(&status.conditions, BACKED_UP));
    let recorded = recorded.map(|recorded| recorded.reason.as_str());
    let is_news =
        cx.shards.with(shard, |known| known.backed_up.is_news(recorded, Some(current.reason.as_str())));
    let reason = match current.reason {
        Reason::ArchiveFailing => EventReason::ArchiveFailing,
        Reason::BackupStale => EventReason::BackupStale,
        _ => return,
    };
    if is_news {
        cx.events.warning(&shard.object_ref(&()), reason, current.message.clone()).await;
    }
}

/// Asks the primary once a minute if it can archive its WAL, even during other operations on the shard. Unlike the
/// tasks, this does not block the pooler.
async fn check_archive(shard: &MultiShard, cx: &Context, roles: &Roles) {
    let uid = shard.uid_str();
    if roles.primary.is_none()
        || !cx.shards.backups.known(uid, |known| known.archive.begin_check(cx.clock.moment()))
    {
        return;
    }
    let Some(global) = access(shard, cx).await else { return };
    match cx.topology.failed_segment(&global, &shard.spec).await {
        Ok(failed) => {
            cx.shards.backups.known(uid, |known| known.archive.record_check(failed, cx.clock.moment()));
        }
        Err(error) => tracing::debug!(%error, "the archive is not known"),
    }
}

/// Starts a step for a MultigresBackup, unless the owner of the prefix must be checked first.
pub async fn start(shard: &MultiShard, cx: &Context, roles: &Roles, step: &BackupStep) {
    let is_backup = matches!(step, BackupStep::Take { .. });
    if mark::check(shard, cx, roles, is_backup).await {
        return;
    }
    let (BackupStep::Find { record: uid, .. }
    | BackupStep::Take { record: uid, .. }
    | BackupStep::GiveUp { record: uid }) = step;
    let (pod, from_primary) = match step {
        BackupStep::Take { pod, from_primary, .. } => (pod.as_str(), *from_primary),
        BackupStep::Find { pod, .. } => (pod.as_str(), false),
        BackupStep::GiveUp { .. } => ("", false),
    };
    let Some((reference, record)) = record(cx, uid) else { return };
    let pooler = pooler(roles, pod);
    let order = Order { record, reference, uid: uid.clone(), pod: pod.to_owned(), pooler, from_primary };
    let Some(context) = task_context(shard, cx).await else { return };
    // A standby needs its primary to start and to finish a backup.
    let pods: Vec<&str> = [pod].into_iter().chain(roles.primary.as_deref()).collect();
    let Some(task) = cx.shards.backups.begin(shard, &pods, is_backup) else { return };
    match step {
        BackupStep::Take { .. } => context.clone().run(task, context.take(order)),
        BackupStep::Find { .. } => context.clone().run(task, context.find(order)),
        BackupStep::GiveUp { .. } => context.clone().run(task, context.give_up(order)),
    }
}

/// Lists the backups from time to time, and removes those beyond the retention. This blocks the pooler, so a
/// standby does it, and only while no other operation on the shard is running.
async fn maintain(shard: &MultiShard, cx: &Context, state: &ShardState, activity: Activity) {
    let (uid, roles) = (shard.uid_str(), &state.roles);
    if cx.shards.backups.known(uid, |known| known.task().is_some())
        || mark::check(shard, cx, roles, false).await
    {
        return;
    }
    let is_free = state.foreign.is_none() && roles.is_led() && state.backups.requests.is_empty();
    let follows = |pod: &&String| {
        roles.primary.as_ref() != Some(pod) && roles.has_joined(pod) && state.living(pod).is_some()
    };
    let Some(standby) = roles.members.keys().find(follows).filter(|_| is_free) else { return };
    let DueWork { lists, expires } =
        cx.shards.backups.known(uid, |known| known.due_work(activity, cx.clock.moment()));
    let expires = expires.and_then(|backups| surplus(shard, cx, &backups));
    if !lists && expires.is_none() {
        return;
    }
    if expires.is_some() && (mark::check(shard, cx, roles, true).await || !mark::is_confirmed(shard, cx)) {
        return;
    }
    let Some(context) = task_context(shard, cx).await else { return };
    let pods: Vec<&str> = [standby.as_str()].into_iter().chain(roles.primary.as_deref()).collect();
    let Some(task) = cx.shards.backups.begin(shard, &pods, false) else { return };
    match expires {
        Some(expiry) => context.clone().run(task, context.expire(pooler(roles, standby), expiry)),
        None => context.clone().run(task, context.list()),
    }
}

/// The backups that should be removed, if there are any and no Job reads them.
fn surplus(shard: &MultiShard, cx: &Context, backups: &[StoredBackup]) -> Option<Expiry> {
    let since = shard.creation_timestamp()?.0;
    let key = key(shard);
    let jobs = || schedules::records(shard, cx).iter().map(|record| key.job(record)).collect();
    let failed = || {
        let records = schedules::records(shard, cx);
        let parts =
            records.iter().filter_map(|record| record.status.as_ref()).flat_map(|status| &status.shards);
        let failed = parts.filter(|part| key.is_of(part) && part.error.is_some());
        failed.map(|part| part.job_id.clone()).collect()
    };
    let surplus = abandoned(backups, jobs, failed, since);
    let surplus = surplus.or_else(|| expiry(backups, failed, shard.spec.backup.retention()));
    surplus.filter(|_| !has_reader(shard, cx))
}

/// The id of the pooler of a pod.
pub fn pooler(roles: &Roles, pod: &str) -> Id {
    roles.members.get(pod).map(|member| Id::from(&member.id)).unwrap_or_default()
}

/// Access to the topology of a shard.
async fn access(shard: &MultiShard, cx: &Context) -> Option<Access> {
    let global = topology::of_shard(shard, cx).await;
    global.inspect_err(|trouble| tracing::warn!(trouble.message, "backups wait")).ok()
}

async fn task_context(shard: &MultiShard, cx: &Context) -> Option<TaskContext> {
    Some(TaskContext {
        topology: cx.topology.clone(),
        global: access(shard, cx).await?,
        shard: shard.spec.clone(),
        uid: shard.uid().unwrap_or_default(),
        key: key(shard),
        about: shard.object_ref(&()),
        records: Records::of(cx),
        backups: cx.shards.backups.clone(),
        events: cx.events.clone(),
        fence: cx.fence.clone(),
    })
}

/// The unfinished MultigresBackup with this uid.
fn record(cx: &Context, uid: &str) -> Option<(ObjectRef<MultigresBackup>, Arc<MultigresBackup>)> {
    let open = cx.shards.backups.open_records().into_iter();
    open.filter_map(|reference| Some((reference.clone(), cx.stores.backups.get(&reference)?)))
        .find(|(_, record)| record.uid().as_deref() == Some(uid))
}

/// The unfinished MultigresBackups that still need a backup of this shard.
fn requests(shard: &MultiShard, cx: &Context) -> Vec<BackupRequest> {
    load_records(shard, cx);
    let key = key(shard);
    let request = |reference: ObjectRef<MultigresBackup>| {
        let record = cx.stores.backups.get(&reference)?;
        let status = record.status.as_ref();
        let part = status.and_then(|status| status.shards.iter().find(|part| key.is_of(part)));
        let is_open = !status.is_some_and(MultigresBackupStatus::has_ended)
            && !part.is_some_and(part::has_ended)
            && record.metadata.deletion_timestamp.is_none();
        (is_open && is_about(&record, shard)).then(|| BackupRequest {
            record: record.uid().unwrap_or_default(),
            created: record.creation_timestamp().map(|created| created.0).unwrap_or_default(),
            begun: status.and_then(|status| status.start_time.as_ref()).map(|begun| begun.0),
            from_primary: record.spec.force_primary == Some(true),
            part: part.cloned(),
        })
    };
    cx.shards.backups.open_records().into_iter().filter_map(request).collect()
}

/// Reads the times at which earlier backups of the shard ended or failed from the MultigresBackups, once per
/// process.
fn load_records(shard: &MultiShard, cx: &Context) {
    let uid = shard.uid_str();
    if cx.shards.backups.known(uid, |known| std::mem::replace(&mut known.is_begun, true)) {
        return;
    }
    let (key, now) = (key(shard), cx.clock.now().0);
    for record in schedules::records(shard, cx) {
        cx.shards.backups.note_record(&record);
        let parts = record.status.iter().flat_map(|status| &status.shards).filter(|part| key.is_of(part));
        for part @ ShardBackup { backup_id, completion_time, .. } in parts {
            // A later time is from a clock that was ahead.
            let ended = completion_time.as_ref().map(|time| time.0).filter(|ended| *ended <= now);
            let Some(ended) = ended else { continue };
            cx.shards.backups.known(uid, |known| {
                known.last_full = known.last_full.max(FullBackup::of(part));
                match backup_id {
                    Some(id) => drop(known.ends.insert(id.clone(), ended)),
                    None => known.failed = known.failed.max(Some(ended)),
                }
            });
        }
    }
}

/// The status of a shard's backups. Values that this process has not observed yet are kept.
fn report(
    shard: &MultiShard,
    cx: &Context,
    requests: &[BackupRequest],
    next_scheduled: Option<Timestamp>,
) -> BackupReport {
    let mut status = shard.status.as_ref().and_then(|status| status.backup.clone()).unwrap_or_default();
    status.next_scheduled = next_scheduled.map(time);
    status.last_drill = drill::last(shard, cx);
    let (uid, now) = (shard.uid_str(), cx.clock.now().0);
    let (failed_segment, is_unknown, last_full, size) = cx.shards.backups.known(uid, |known| {
        known.correct_clock(now);
        add_observations(&mut status, known, now);
        let newest = known.listed.as_ref().and_then(|backups| backups.last());
        let failed = known.archive.failing(FAILING, cx.clock.moment()).map(str::to_owned);
        let is_unknown = known.archive.is_unknown(FAILING, cx.clock.moment());
        (failed, is_unknown, known.last_full, newest.map_or(0, |newest| newest.size))
    });
    let still_fails = archive_failed(shard).filter(|_| is_unknown);
    let archive_fails = failed_segment.is_some() || still_fails.is_some();
    cx.shards.backups.publish(uid, gauges(shard, &status, size, archive_fails));
    // A run without a MultigresBackup, because the cluster is paused or the API server refused the object.
    let overdue = next_scheduled.filter(|next| *next <= now);
    let (written, schedules): (Vec<_>, Vec<_>) = schedules(shard).into_iter().unzip();
    let has_drills = shard.spec.backup.drill.is_some();
    let refused_drill = cx.shards.with(shard, |known| known.drill_refusal.clone()).filter(|_| has_drills);
    let health = Health {
        backups: &status,
        schedules: &schedules,
        bounds_archive: written.iter().any(|schedule| schedule.type_ == BackupType::Full),
        awaited_since: requests.iter().map(|request| request.created).chain(overdue).min(),
        last_drill: status.last_drill.as_ref().filter(|_| has_drills),
        refused_drill: refused_drill.as_deref(),
        stuck_drill: drill::stuck(shard, cx),
        full_takes: last_full.and_then(|full| full.nears_bound(size)),
        failed_segment: failed_segment.as_deref(),
        now,
    };
    let foreign = stranger(shard, cx)
        .map(|trouble| ConditionState::new(BACKED_UP, false, trouble.reason, trouble.message));
    BackupReport { condition: foreign.or(still_fails).unwrap_or_else(|| health.condition()), status }
}

/// Adds the backups that this process has observed to a status. Times after `now` are from a clock that was ahead,
/// and must not hide later results.
fn add_observations(status: &mut BackupStatus, known: &KnownBackups, now: Timestamp) {
    let ended = |id: &str| known.ends.get(id).copied().or_else(|| taken(id));
    let past = |recorded: Option<Time>| recorded.map(|recorded| recorded.min(time(now)));
    status.last_successful = past(status.last_successful.take());
    status.last_failed = past(status.last_failed.take());
    if let Some(backups) = &known.listed {
        let complete = || backups.iter().filter(|backup| backup.complete);
        let full = complete().filter(|backup| kind(&backup.id) == Some(BackupType::Full));
        let full: Vec<_> = full.rev().filter_map(|backup| ended(&backup.id)).map(time).collect();
        status.count = i32::try_from(complete().count()).unwrap_or(i32::MAX);
        status.earliest_recoverable = full.last().cloned();
        let ends = complete().filter_map(|backup| ended(&backup.id)).filter(|ended| *ended <= now);
        status.last_successful = status.last_successful.take().max(ends.max().map(time));
        status.full = full.into_iter().take(MAX_LISTED).collect();
    }
    let newest = known.ends.values().max().copied().map(time);
    status.last_successful = status.last_successful.take().max(newest);
    status.last_failed = status.last_failed.take().max(known.failed.map(time));
}

/// The condition from the status, if it reports that archiving fails. An earlier process may have detected this.
fn archive_failed(shard: &MultiShard) -> Option<ConditionState> {
    let said = condition(&shard.status.as_ref()?.conditions, BACKED_UP)?;
    let fails = said.reason == Reason::ArchiveFailing.as_str();
    fails.then(|| ConditionState::new(BACKED_UP, false, Reason::ArchiveFailing, said.message.clone()))
}

fn gauges(shard: &MultiShard, status: &BackupStatus, size: u64, archive_fails: bool) -> ShardGauges {
    let passed = status.last_drill.as_ref().filter(|drill| drill.result == DrillResult::Passed);
    let (cluster, database) = (shard.spec.cluster.clone(), shard.spec.database.clone());
    ShardGauges {
        database: [shard.namespace().unwrap_or_default(), cluster, database],
        last_success: status.last_successful.as_ref().map_or(0, |time| time.0.as_second()),
        size: i64::try_from(size).unwrap_or(i64::MAX),
        count: status.count.into(),
        drill: passed.map(|drill| drill.seconds.into()),
        archive_fails,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_was_ahead_does_not_hide_later_failures() {
        let at = |text: &str| -> Timestamp { format!("2026-11-{text}:00Z").parse().unwrap() };
        let (id, ahead) = ("20261129-020003F", at("30T02:00"));
        let mut known = KnownBackups::default();
        known.ends.insert(id.to_owned(), ahead);
        let mut status = BackupStatus { last_successful: Some(time(ahead)), ..BackupStatus::default() };
        let mut observe = |known: &mut KnownBackups, now| {
            known.correct_clock(now);
            add_observations(&mut status, known, now);
            (status.last_successful.clone(), status.last_failed.clone())
        };
        let corrected = at("29T03:00");
        assert_eq!(observe(&mut known, corrected), (Some(time(corrected)), None));
        known.failed = Some(at("29T04:00"));
        // The corrected time stays, so that the status does not change all the time.
        let expected = (Some(time(corrected)), Some(time(at("29T04:00"))));
        assert_eq!(observe(&mut known, at("29T05:00")), expected);
        // The repository has a backup whose name is from the future.
        let stored =
            StoredBackup { id: "20261130-020003F".to_owned(), complete: true, ..StoredBackup::default() };
        known.listed = Some(vec![stored]);
        assert_eq!(observe(&mut known, at("29T05:00")), expected);
    }
}
