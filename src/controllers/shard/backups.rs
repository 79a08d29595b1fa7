//! Backups of shards: collects the input of the planner, executes its result, and reports the status.
//!
//! A step is taken while the shard is reconciled, like the steps of a rollout, so the two never happen at the same
//! time. Long operations run in the background (`tasks.rs`).

pub mod memory;

mod leader;
mod mark;
mod readers;
mod records;
mod schedules;
mod tasks;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::runtime::reflector::ObjectRef;
use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{
    BackupStatus, BackupType, DrillResult, MultiShard, MultigresBackup, MultigresBackupStatus, ShardBackup,
    Truth, condition,
};
use multigres_planner::Reason;
use multigres_planner::backup::limit::FullBackup;
use multigres_planner::backup::{
    BackupPlan, BackupRequest, BackupSource, BackupStep, BackupView, BackupWait, Rollout, abandoned, expiry,
    kind, part, plan, taken,
};
use tokio::time::Instant;

use self::memory::{DueWork, KnownBackups};
use self::readers::has_reader;
use self::records::{Records, is_about, key};
use self::schedules::{follow, schedules, time};
use self::tasks::{Order, TaskContext};
use super::drill;
use crate::controllers::child::wanted::ChildPlan;
use crate::controllers::child::{topology, volumes};
use crate::controllers::context::Context;
use crate::events::EventReason;
use crate::metrics::ShardGauges;
use crate::observe::ObjectKey;
use crate::rollout::RolloutStep;
use crate::status::backups::{BACKED_UP, Health};
use crate::status::{ConditionState, Trouble};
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

/// The pod that takes a backup of a shard, started by this process or an earlier one. No pod of the shard may be
/// disrupted in the meantime.
pub fn under_way(shard: &MultiShard, cx: &Context) -> Option<String> {
    let now = cx.clock.now().0;
    let pod = requests(shard, cx).iter().find_map(|request| request.taken_by(now).map(str::to_owned));
    pod.or_else(|| cx.backups.taking(shard.uid_str()))
}

/// Takes the next step of a shard's backups, if there is one, and reports their status.
pub async fn reconcile(
    shard: &MultiShard,
    cx: &Context,
    plan: &ChildPlan,
    roles: &Roles,
    expected: &BTreeSet<String>,
) -> BackupReport {
    check_archive(shard, cx, roles).await;
    let before = shard.status.as_ref().and_then(|status| status.backup.as_ref());
    let mut next = before.and_then(|backup| backup.next_scheduled.as_ref()).map(|next| next.0);
    // Runs that are due while the cluster is paused are made up afterwards.
    if !shard.spec.paused {
        next = if shard.spec.leads_database() { follow(shard, cx, next).await } else { None };
    }
    let view = view(shard, cx, plan, roles, expected);
    if !shard.spec.paused {
        step(shard, cx, &view, roles).await;
    }
    let report = report(shard, cx, &view.requests, next);
    announce(shard, cx, &report.condition).await;
    report
}

/// Publishes an Event when the condition reports a problem that has no Event of its own.
async fn announce(shard: &MultiShard, cx: &Context, current: &ConditionState) {
    let status = shard.status.as_ref();
    let recorded = status.and_then(|status| condition(&status.conditions, BACKED_UP));
    let recorded = recorded.map(|recorded| recorded.reason.as_str());
    let is_news = cx.reported_backups.is_news(shard.uid_str(), recorded, Some(current.reason.as_str()));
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
    if roles.primary.is_none() || !cx.backups.known(uid, |known| known.archive.begin_check()) {
        return;
    }
    let Some(global) = access(shard, cx).await else { return };
    match cx.topology.failed_segment(&global, &shard.spec).await {
        Ok(failed) => cx.backups.known(uid, |known| known.archive.record_check(failed, Instant::now())),
        Err(error) => tracing::debug!(%error, "the archive is not known"),
    }
}

async fn step(shard: &MultiShard, cx: &Context, view: &BackupView, roles: &Roles) {
    let uid = shard.uid_str();
    let wait = stranger(shard, cx).map(|Trouble { reason, message, .. }| BackupWait {
        reason,
        message: message.trim_end_matches('.').to_owned(),
    });
    let is_own = wait.is_none();
    let planned = if is_own { plan(view, cx.clock.now().0) } else { BackupPlan { step: None, wait } };
    if cx.backups.note_wait(uid, planned.wait) {
        for request in &view.requests {
            if let Some((reference, _)) = record(cx, &request.record) {
                cx.stores.backups.waker.wake(reference);
            }
        }
    }
    let takes = matches!(planned.step, Some(BackupStep::Take { .. }));
    if view.is_busy || mark::check(shard, cx, roles, takes).await {
        return;
    }
    match planned.step {
        Some(step) => execute_step(shard, cx, roles, &step).await,
        None if is_own && view.is_led && view.requests.is_empty() => maintain(shard, cx, view, roles).await,
        None => {}
    }
}

/// Executes the planned step for a MultigresBackup.
async fn execute_step(shard: &MultiShard, cx: &Context, roles: &Roles, step: &BackupStep) {
    let (BackupStep::Find { record: uid, .. }
    | BackupStep::Take { record: uid, .. }
    | BackupStep::GiveUp { record: uid }) = step;
    let (pod, from_primary) = match step {
        BackupStep::Take { pod, from_primary, .. } => (pod.as_str(), *from_primary),
        BackupStep::Find { pod, .. } => (pod.as_str(), false),
        BackupStep::GiveUp { .. } => ("", false),
    };
    let Some((reference, record)) = record(cx, uid) else { return };
    let pooler = roles.members.get(pod).map(|member| Id::from(&member.id)).unwrap_or_default();
    let order = Order { record, reference, uid: uid.clone(), pod: pod.to_owned(), pooler, from_primary };
    let Some(context) = task_context(shard, cx).await else { return };
    // A standby needs its primary to start and to finish a backup.
    let pods: Vec<&str> = [pod].into_iter().chain(roles.primary.as_deref()).collect();
    let is_backup = matches!(step, BackupStep::Take { .. });
    let Some(task) = cx.backups.begin(shard, &pods, is_backup) else { return };
    match step {
        BackupStep::Take { .. } => context.clone().run(task, context.take(order)),
        BackupStep::Find { .. } => context.clone().run(task, context.find(order)),
        BackupStep::GiveUp { .. } => context.clone().run(task, context.give_up(order)),
    }
}

/// Lists the backups from time to time, and removes those beyond the retention. This blocks the pooler, so a
/// standby does it, and only while no other operation on the shard is running.
async fn maintain(shard: &MultiShard, cx: &Context, view: &BackupView, roles: &Roles) {
    let uid = shard.uid_str();
    let Some(standby) = view.instances.iter().find(|instance| instance.follows && instance.lives) else {
        return;
    };
    let DueWork { lists, expires } = cx.backups.known(uid, |known| known.due_work(view.rollout));
    let expires = expires.and_then(|backups| surplus(shard, cx, &backups));
    if !lists && expires.is_none() {
        return;
    }
    if expires.is_some() && (mark::check(shard, cx, roles, true).await || !mark::is_confirmed(shard, cx)) {
        return;
    }
    let Some(context) = task_context(shard, cx).await else { return };
    let pods: Vec<&str> = [standby.pod.as_str()].into_iter().chain(roles.primary.as_deref()).collect();
    let Some(task) = cx.backups.begin(shard, &pods, false) else { return };
    match expires {
        Some(expiry) => context.clone().run(task, context.expire(pooler(roles, &standby.pod), expiry)),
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

fn pooler(roles: &Roles, pod: &str) -> Id {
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
        backups: cx.backups.clone(),
        events: cx.events.clone(),
        fence: cx.fence.clone(),
    })
}

/// The unfinished MultigresBackup with this uid.
fn record(cx: &Context, uid: &str) -> Option<(ObjectRef<MultigresBackup>, Arc<MultigresBackup>)> {
    let open = cx.backups.open_records().into_iter();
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
    cx.backups.open_records().into_iter().filter_map(request).collect()
}

/// The input of the planner.
fn view(
    shard: &MultiShard,
    cx: &Context,
    plan: &ChildPlan,
    roles: &Roles,
    expected: &BTreeSet<String>,
) -> BackupView {
    let uid = shard.uid_str();
    let namespace = shard.namespace_str();
    let pod = |name: &String| cx.objects.get(&ObjectKey::new("Pod", namespace, name));
    let unaware = cx.backups.known(uid, |known| known.unaware.clone());
    let instance = |name: &String| {
        let member = roles.members.get(name);
        let leads = roles.primary.as_ref() == Some(name);
        BackupSource {
            pod: name.clone(),
            lives: cx.living_pod(namespace, name).is_some(),
            answers: member.is_some_and(|member| member.role.is_some()),
            leads,
            follows: !leads && roles.has_joined(name),
            is_unaware: unaware.get(name).is_some_and(|said| said.elapsed() < UNAWARE_FOR),
        }
    };
    let instances: Vec<BackupSource> = expected.iter().map(instance).collect();
    // A pod counts as being replaced once its eviction was accepted. A backup does not wait for a planned eviction,
    // because a user's disruption budget may refuse it forever.
    let is_stepping = matches!(plan.rollout.step, Some(RolloutStep::Remove { .. }))
        || expected
            .iter()
            .filter_map(pod)
            .any(|pod| cx.ended_pods.contains(&pod.uid) || pod.is_ending(cx.clock.now().0));
    let is_whole = instances.iter().all(|instance| instance.lives && (instance.leads || instance.follows));
    let is_settled = plan.is_settled
        && is_whole
        && volumes::growing(shard, cx).is_none()
        && cx.lost.under_repair(uid).is_none();
    BackupView {
        requests: requests(shard, cx),
        is_busy: cx.backups.is_busy(uid),
        rollout: match (is_stepping, is_settled) {
            (true, _) => Rollout::Steps,
            (false, false) => Rollout::Waits,
            (false, true) => Rollout::Idle,
        },
        is_led: roles.primary.is_some() && roles.serving_writes == Truth::True,
        from_standbys: shard.spec.is_backed_up_by_standbys() && plan.is_settled,
        instances,
    }
}

/// Reads the times at which earlier backups of the shard ended or failed from the MultigresBackups, once per
/// process.
fn load_records(shard: &MultiShard, cx: &Context) {
    let uid = shard.uid_str();
    if cx.backups.known(uid, |known| std::mem::replace(&mut known.is_begun, true)) {
        return;
    }
    let (key, now) = (key(shard), cx.clock.now().0);
    for record in schedules::records(shard, cx) {
        cx.backups.note_record(&record);
        let parts = record.status.iter().flat_map(|status| &status.shards).filter(|part| key.is_of(part));
        for part @ ShardBackup { backup_id, completion_time, .. } in parts {
            // A later time is from a clock that was ahead.
            let ended = completion_time.as_ref().map(|time| time.0).filter(|ended| *ended <= now);
            let Some(ended) = ended else { continue };
            cx.backups.known(uid, |known| {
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
    status.last_drill = cx.drills.last(shard);
    let (uid, now) = (shard.uid_str(), cx.clock.now().0);
    let (failed_segment, is_unknown, last_full, size) = cx.backups.known(uid, |known| {
        known.correct_clock(now);
        add_observations(&mut status, known, now);
        let newest = known.listed.as_ref().and_then(|backups| backups.last());
        let failed = known.archive.failing(FAILING).map(str::to_owned);
        let is_unknown = known.archive.is_unknown(FAILING);
        (failed, is_unknown, known.last_full, newest.map_or(0, |newest| newest.size))
    });
    let still_fails = archive_failed(shard).filter(|_| is_unknown);
    let archive_fails = failed_segment.is_some() || still_fails.is_some();
    cx.backups.publish(uid, gauges(shard, &status, size, archive_fails));
    // A run without a MultigresBackup, because the cluster is paused or the API server refused the object.
    let overdue = next_scheduled.filter(|next| *next <= now);
    let (written, schedules): (Vec<_>, Vec<_>) = schedules(shard).into_iter().unzip();
    let has_drills = shard.spec.backup.drill.is_some();
    let refused_drill = cx.drills.refusal(uid).filter(|_| has_drills);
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
