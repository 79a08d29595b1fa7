//! Backups of shards: their part of the snapshot, the steps that the planner chooses, and their upkeep.
//! Long operations run in the background (`tasks.rs`).

pub mod kept;
pub mod lost_volume;
pub mod memory;

mod archive;
mod autoscalers;
pub mod leftovers;
mod mark;
mod readers;
mod records;
mod report;
mod repository;
mod schedules;
mod server;
mod tasks;

use std::sync::Arc;

use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{
    BackupType, MultiShard, MultigresBackup, MultigresBackupStatus, Truth, condition,
};
use multigres_planner::backup::part;
use multigres_planner::backup::survey::{Chain, Fault};
use multigres_planner::shard::{Activity, BackupRequest, BackupStep, Backups, Decision, ShardState};
use multigres_planner::upkeep::repository::Found;

use self::readers::{has_reader, is_copying};
use self::records::{is_about, key};
use self::report::{announce, report};
use self::schedules::follow;
use self::tasks::{Order, TaskContext};
use super::Context;
use crate::components::{Access, Expiry, PoolerId, Roles};
use crate::controllers::child::{topology, upgrade};
use crate::status::ConditionState;
use crate::status::backups::BACKED_UP;

pub use self::archive::check as check_archive;
pub use self::mark::{foreign_prefix, is_confirmed, stranger};
pub use self::report::BackupReport;
pub use self::schedules::ensure;
pub use self::server::{ServerPlan, plan as plan_server};

/// The state of a shard's backups, for the planner.
pub fn observe(shard: &MultiShard, cx: &Context, roles: &Roles) -> Backups {
    repository::observe(shard, cx, roles);
    let now = cx.clock.moment();
    // A task that ends in between has then changed its request, or still counts as running.
    let backups = cx.memory.backups.known(shard, |known| Backups {
        task: known.task(),
        // pgBackRest cannot reach both a primary and a repository on other hosts.
        from_standbys: !shard.spec.backup.is_served() && !upgrade::has_old_pods(shard, cx),
        restorable: known
            .repository
            .restorable(now)
            .filter(|result| !is_moving(shard) && (result.is_err() || known.coverage.proves_restore)),
        backlog: known.archive.backlog(now),
        is_urgent: known
            .repository
            .found
            .as_ref()
            .is_some_and(|found| found.needs_backup() || lacks_election(shard, found)),
        is_moving: is_moving(shard),
        is_misled: known.repository.current().is_some_and(|found| matches!(found.chain, Chain::Misled(_))),
        requests: Vec::new(),
    });
    Backups { requests: requests(shard, cx), ..backups }
}

/// True if a shard that has or gets elections has no backup from after its first one.
fn lacks_election(shard: &MultiShard, found: &Found) -> bool {
    found.lacks_election() && shard.spec.wants_standbys()
}

/// True until the location in the spec has a backup, if the shard had another one.
pub fn is_moving(shard: &MultiShard) -> bool {
    shard.spec.former_repository(shard.status.as_ref()).is_some()
}

/// Follows the schedules, maintains the repository, and reports the status.
pub async fn keep_up(
    shard: &MultiShard,
    cx: &Context,
    state: &ShardState,
    decision: &Decision,
) -> BackupReport {
    repository::survey(shard, cx, state).await;
    let before = shard.status.as_ref().and_then(|status| status.backup.as_ref());
    let mut next = before.and_then(|backup| backup.next_scheduled.as_ref()).map(|next| next.0);
    // Runs that are due while the cluster is paused are made up afterwards.
    if !shard.spec.paused {
        next = if shard.spec.leads_database() && shard.spec.is_published() {
            follow(shard, cx, next).await
        } else {
            None
        };
        if cx.memory.backups.note_wait(shard.uid_str(), decision.backup_wait.clone()) {
            for open in state.backups.requests.iter().filter_map(|request| record(cx, &request.record)) {
                cx.stores.backups.waker.wake(ObjectRef::from_obj(&*open));
            }
        }
        if upgrade::awaits_backup(shard, cx) {
            // A full backup would let the oldest one expire.
            ensure(shard, cx, &upgrade::backup_occasion(), BackupType::Incremental).await;
        }
        if let Err(error) = Box::pin(autoscalers::hold_off(shard, cx, state)).await {
            tracing::debug!(error = crate::api_error::message(&error), "cannot read a volume");
        }
        maintain(shard, cx, state, decision.activity).await;
    }
    let mut report = report(shard, cx, state, next);
    Box::pin(kept::offer(shard, cx, &mut report.status)).await;
    announce(shard, cx, &report.condition).await;
    report
}

/// Starts a step for a MultigresBackup, unless the owner of the prefix must be checked first.
pub async fn start(shard: &MultiShard, cx: &Context, roles: &Roles, step: &BackupStep) {
    if mark::check(shard, cx, roles, matches!(step, BackupStep::Take { .. })).await {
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
    let Some(record) = record(cx, uid) else { return };
    let order = Order { record, pod: pod.to_owned(), roles: roles.clone(), from_primary };
    let Some(context) = task_context(shard, cx).await else { return };
    // A standby needs its primary to start and to finish a backup.
    let pods: Vec<&str> = [pod].into_iter().chain(roles.primary.as_deref()).collect();
    let Some(task) = cx.memory.backups.begin(shard, &pods, !pod.is_empty()) else { return };
    match step {
        BackupStep::Take { .. } => task.run(cx.fence.clone(), context.take(order)),
        BackupStep::Find { .. } => task.run(cx.fence.clone(), context.find(order)),
        BackupStep::GiveUp { .. } => task.run(cx.fence.clone(), context.give_up(order)),
    }
}

/// Closes a gap, or removes the backups beyond the retention, while no other work on the backups is due.
async fn maintain(shard: &MultiShard, cx: &Context, state: &ShardState, activity: Activity) {
    let roles = &state.roles;
    if cx.memory.backups.known(shard, |known| known.task().is_some())
        || mark::check(shard, cx, roles, false).await
    {
        return;
    }
    let is_free = state.foreign.is_none() && roles.is_led() && state.backups.requests.is_empty();
    let (found, may_expire) = cx.memory.backups.known(shard, |known| {
        (known.repository.current(), known.repository.may_expire(activity, is_copying(shard), state.now))
    });
    let Some((primary, found)) = roles.primary.as_ref().zip(found).filter(|_| is_free) else { return };
    let is_new_volume = lost_volume::is_unused(shard, cx);
    let wanted = cx.memory.backups.known(shard, |known| {
        known.repository.note_new_volume(is_new_volume);
        known.repository.wanted(&found, &known.archive, state)
    });
    if let Some(type_) = wanted
        && schedules::request_for(shard, cx, type_, &found).await
    {
        cx.memory.backups.known(shard, |known| known.repository.requested = Some(state.now));
        if is_new_volume
            && shard.spec.pods.replaced_backup_claims == 0
            && found.survey.fault == Some(Fault::Missing)
        {
            lost_volume::announce_deletion(shard, cx).await;
        }
    }
    if may_expire
        && !is_moving(shard)
        && let Some(expiry) = surplus(shard, cx, &found)
        && !has_reader(shard, cx).await
        && !mark::check(shard, cx, roles, true).await
        && mark::is_confirmed(shard, cx)
        && let Some(context) = task_context(shard, cx).await
        && let Some(task) = cx.memory.backups.begin(shard, &[primary], false)
    {
        cx.memory.backups.known(shard, |known| known.repository.note_expiry(&expiry));
        task.run(cx.fence.clone(), context.expire(pooler(roles, primary), expiry, found));
    }
}

/// The backups that should be removed, if there are any.
fn surplus(shard: &MultiShard, cx: &Context, found: &Found) -> Option<Expiry> {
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
    found.surplus(jobs, failed, since, shard.spec.backup.retention(), cx.clock.now().0)
}

/// The id of the pooler of a pod.
pub fn pooler(roles: &Roles, pod: &str) -> PoolerId {
    roles.members.get(pod).map_or_default(|member| member.id.clone())
}

/// Access to the topology of a shard.
async fn access(shard: &MultiShard, cx: &Context) -> Option<Access> {
    let global = topology::of_shard(shard, cx).await;
    global.inspect_err(|trouble| tracing::warn!(trouble.message, "backups wait")).ok()
}

async fn task_context(shard: &MultiShard, cx: &Context) -> Option<TaskContext> {
    let global = access(shard, cx).await?;
    Some(TaskContext { cx: cx.clone(), global, shard: Box::new(shard.clone()), key: key(shard) })
}

/// The unfinished MultigresBackup with this uid.
fn record(cx: &Context, uid: &str) -> Option<Arc<MultigresBackup>> {
    let open = cx.memory.backups.open_records().into_iter();
    open.filter_map(|reference| cx.stores.backups.get(&reference)).find(|record| record.uid_str() == uid)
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
            created: record.creation_timestamp().map_or_default(|created| created.0),
            begun: status.and_then(|status| status.start_time.as_ref()).map(|begun| begun.0),
            from_primary: [record.spec.force_primary, record.spec.new_repository].contains(&Some(true)),
            part: part.cloned(),
        })
    };
    cx.memory.backups.open_records().into_iter().filter_map(request).collect()
}

/// Reads the unfinished MultigresBackups of the shard, and the time of its last failure, once per process.
fn load_records(shard: &MultiShard, cx: &Context) {
    if cx.memory.backups.known(shard, |known| std::mem::replace(&mut known.is_begun, true)) {
        return;
    }
    let (key, now) = (key(shard), cx.clock.now().0);
    for record in schedules::records(shard, cx) {
        cx.memory.backups.note_record(&record);
        let parts = record.status.iter().flat_map(|status| &status.shards).filter(|part| key.is_of(part));
        let failures =
            parts.filter(|part| part.backup_id.is_none()).filter_map(|part| part.completion_time.as_ref());
        // A later time is from a clock that was ahead.
        let failed = failures.map(|time| time.0).filter(|failed| *failed <= now).max();
        cx.memory.backups.known(shard, |known| known.failed = known.failed.max(failed));
    }
}

/// The condition in the status, which an earlier process may have written.
fn recorded(shard: &MultiShard) -> Option<ConditionState> {
    let said = condition(&shard.status.as_ref()?.conditions, BACKED_UP)?;
    let status = [Truth::True, Truth::False].into_iter().find(|truth| truth.as_str() == said.status)?;
    Some(ConditionState::new(BACKED_UP, status, said.reason.parse().ok()?, &said.message))
}
