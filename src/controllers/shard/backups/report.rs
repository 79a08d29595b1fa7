//! The status of a shard's backups, with its Events and metrics.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use multigres_crds::kind::StoredObject;
use multigres_crds::schedule;
use multigres_crds::v1alpha1::{
    BackupStatus, BackupType, DrillResult, MultiShard, READY, RecoverableRange, RepositoryDamage,
    RestoreRepository, Truth, condition,
};
use multigres_planner::Reason;
use multigres_planner::backup::StoredBackup;
use multigres_planner::backup::survey::{Fault, Survey};
use multigres_planner::shard::ShardState;
use multigres_planner::upkeep::repository::Found;

use super::schedules::{schedules, time};
use super::{archive, is_moving, kept, recorded, server, stranger};
use crate::components::Mode;
use crate::controllers::shard::Context;
use crate::controllers::shard::instances::silence;
use crate::controllers::shard::restore::drill;
use crate::events::EventReason;
use crate::metrics::ShardGauges;
use crate::status::ConditionState;
use crate::status::backups::{BACKED_UP, Health, MAX_LISTED, repository, set_ranges};

/// Status of a shard's backups.
pub struct BackupReport {
    pub status: BackupStatus,
    pub condition: ConditionState,
    /// True until a new shard has a backup from after its first election.
    pub awaits_first: bool,
    /// True if such a backup was found.
    pub has_election: bool,
    /// Their location. None while it is not that of the spec yet.
    pub repository: Option<RestoreRepository>,
    pub damage: Option<RepositoryDamage>,
}

/// Publishes an Event when the condition reports a problem that has no Event of its own.
pub async fn announce(shard: &MultiShard, cx: &Context, current: &ConditionState) {
    let status = shard.status.as_ref();
    let recorded = status.and_then(|status| condition(&status.conditions, BACKED_UP));
    let recorded = recorded.map(|recorded| recorded.reason.as_str());
    let is_news = cx
        .memory
        .backups
        .known(shard, |known| known.backed_up.is_news(recorded, Some(current.reason.as_str())));
    let reason = match current.reason {
        Reason::ArchiveFailing => EventReason::ArchiveFailing,
        Reason::BackupStale => EventReason::BackupStale,
        Reason::ArchiveGap => EventReason::ArchiveGap,
        _ => return,
    };
    if is_news {
        cx.events.warning(shard, reason, current.message.clone()).await;
    }
}

/// The status of a shard's backups. Values that this process has not observed yet are kept.
pub fn report(
    shard: &MultiShard,
    cx: &Context,
    state: &ShardState,
    next_scheduled: Option<Timestamp>,
) -> BackupReport {
    let requests = &state.backups.requests;
    let mut status = shard.status.as_ref().and_then(|status| status.backup.clone()).unwrap_or_default();
    status.next_scheduled = next_scheduled.map(time);
    status.last_drill = drill::last(shard, cx);
    let (uid, now, moment) = (shard.uid_str(), cx.clock.now().0, cx.clock.moment());
    let primary = shard.status.as_ref().and_then(|status| status.primary.as_deref());
    let (found, is_current, is_in_doubt, archive_failure) = cx.memory.backups.known(shard, |known| {
        add_failure(&mut status, &mut known.failed, now);
        let (repository, failure) = (&known.repository, archive::failure(&known.archive, shard, moment));
        (
            repository.found.clone(),
            repository.current().is_some(),
            repository.is_in_doubt(primary, moment),
            failure,
        )
    });
    let base = found.as_ref().and_then(|found| found.base()).filter(|_| is_current && requests.is_empty());
    // A later failure may be that of its verification.
    let has_arrived = base.is_some_and(|base| status.last_failed < Some(time(base.ended)));
    let is_leaving = is_moving(shard) && !has_arrived;
    note_absence(shard, cx, found.as_deref(), &mut status);
    // Restores read the former location until then.
    if let Some(found) = found.as_ref().filter(|found| found.survey.is_former == is_leaving) {
        add_contents(&mut status, &found.survey.backups, found.ranges.clone(), now);
    }
    let said = recorded(shard);
    let was = |reason| said.as_ref().is_some_and(|said| said.reason == reason);
    let fills_up =
        found.as_ref().map_or(was(Reason::BackupVolumeFilling), |found| fills_up(shard, &found.survey, now));
    let damage = cx.memory.backups.known(shard, |known| known.repository.damage.clone());
    let problem = match &found {
        Some(found) => repository::damaged(&damage, &found.survey)
            .or_else(|| repository::problem(&found.survey, found.chain, is_leaving)),
        None => said.clone().and_then(repository::recorded_problem),
    };
    let awaits_first = awaits_first(shard, cx, found.as_deref(), said.as_ref());
    let problem = problem.filter(|(reason, _)| !(awaits_first && *reason == Reason::CheckingRepository));
    let problem = silence::of_backups(shard, cx).or(server::problem(shard, cx, state)).or(problem);
    let size = found.as_ref().and_then(|found| found.survey.backups.last()).map_or(0, |newest| newest.size);
    let archive_fails = archive_failure.is_some();
    cx.memory.backups.publish(uid, ShardGauges { archive_fails, fills_up, ..gauges(shard, &status, size) });
    // A run without a MultigresBackup, because the cluster is paused or the API server refused the object.
    let overdue = next_scheduled.filter(|next| *next <= now);
    let (written, schedules): (Vec<_>, Vec<_>) = schedules(shard).into_iter().unzip();
    let has_drills = shard.spec.backup.drill.is_some() || shard.spec.drill_at.is_some();
    let refused_drill = drill::refusal(shard, cx).filter(|_| has_drills);
    let health = Health {
        backups: &status,
        schedules: &schedules,
        bounds_archive: written.iter().any(|schedule| schedule.type_ == BackupType::Full),
        awaited_since: requests.iter().map(|request| request.created).chain(overdue).min(),
        last_drill: status.last_drill.as_ref().filter(|_| has_drills),
        refused_drill: refused_drill.as_deref(),
        stuck_drill: drill::stuck(shard, cx),
        archive_failure: archive_failure.as_deref(),
        repository: problem.as_ref(),
        is_in_doubt: is_in_doubt || (found.is_none() && said.is_none_or(|said| said.status != Truth::True)),
        awaits_first,
        fills_up,
        now,
    };
    let foreign = stranger(shard, cx)
        .map(|trouble| ConditionState::new(BACKED_UP, false, trouble.reason, trouble.message));
    let condition = foreign.unwrap_or_else(|| health.condition());
    BackupReport {
        condition,
        awaits_first,
        has_election: found.is_some_and(|found| found.has_election()),
        status,
        damage: damage.recorded(),
        repository: (!is_leaving).then(|| shard.spec.repository()),
    }
}

/// Keeps the times of a backup volume that cannot be read, or has just been replaced.
fn note_absence(shard: &MultiShard, cx: &Context, found: Option<&Found>, status: &mut BackupStatus) {
    let stored = shard.status.as_ref().and_then(|status| status.repository.as_ref()?.claim.as_ref());
    let Some(claim) = stored.filter(|_| shard.spec.backup.is_served() && !is_moving(shard)) else { return };
    let is_away = found.map(|found| matches!(found.survey.fault, Some(Fault::Unusable(_))));
    if is_away == Some(true) || claim.name != shard.spec.backup_claim() {
        let complete_at = cx.memory.backups.known(shard, |known| known.archive.complete_at);
        kept::record(
            status,
            &claim.name,
            complete_at.map(|at| cx.clock.now().0 - cx.clock.moment().since(at)),
        );
    } else if is_away == Some(false) {
        status.kept_volumes.retain(|kept| kept.claim != claim.name);
    }
}

/// True while a new shard lacks a backup from after its first election. `said` is the stored condition.
fn awaits_first(
    shard: &MultiShard,
    cx: &Context,
    found: Option<&Found>,
    said: Option<&ConditionState>,
) -> bool {
    // Only real instances take backups.
    let has_elections = cx.components.mode == Mode::Online && !shard.spec.durability_policy.is_single();
    let is_lacking = found.is_none_or(Found::lacks_election);
    let ready = shard.status.as_ref().and_then(|status| condition(&status.conditions, READY));
    let was_held = ready.is_some_and(|ready| ready.reason == Reason::AwaitingFirstBackup.as_str());
    cx.memory.backups.known(shard, |known| {
        // Another problem may take the place of the reason, such as the failure of that backup.
        known.is_new |= was_held || said.is_none_or(|said| said.reason == Reason::AwaitingFirstBackup);
        known.is_new &= is_lacking || found.is_some_and(|found| found.survey.fault.is_some());
        has_elections && known.is_new && is_lacking
    })
}

fn fills_up(shard: &MultiShard, survey: &Survey, now: Timestamp) -> bool {
    survey.space.is_some_and(|space| {
        let full = schedules(shard).into_iter().filter(|(written, _)| written.type_ == BackupType::Full);
        let full: Vec<_> = full.map(|(_, schedule)| schedule).collect();
        let runs = schedule::runs(&full, now).map(|(_, run)| run);
        space.fills_up(&survey.backups, shard.spec.backup.retention(), runs, now)
    })
}

/// Adds the last failure to a status. Times after `now` are from a clock that was ahead, and must not hide later results.
fn add_failure(status: &mut BackupStatus, failed: &mut Option<Timestamp>, now: Timestamp) {
    let past = |recorded: Option<Time>| recorded.map(|recorded| recorded.min(time(now)));
    *failed = failed.map(|failed| failed.min(now));
    status.last_successful = past(status.last_successful.take());
    status.last_failed = past(status.last_failed.take()).max(failed.map(time));
}

fn add_contents(
    status: &mut BackupStatus,
    backups: &[StoredBackup],
    ranges: Vec<RecoverableRange>,
    now: Timestamp,
) {
    let complete = || backups.iter().rev().filter(|backup| backup.complete);
    status.count = i32::try_from(complete().count()).unwrap_or(i32::MAX);
    status.full = complete()
        .filter(|backup| backup.is_full())
        .map(|backup| time(backup.ended))
        .take(MAX_LISTED)
        .collect();
    let last = complete().map(|backup| backup.ended).filter(|ended| *ended <= now).max();
    status.last_successful = status.last_successful.take().max(last.map(time));
    set_ranges(status, ranges);
}

fn gauges(shard: &MultiShard, status: &BackupStatus, size: u64) -> ShardGauges {
    let passed = status.last_drill.as_ref().filter(|drill| drill.result == DrillResult::Passed);
    let (cluster, database) = (shard.spec.cluster.clone(), shard.spec.database.clone());
    ShardGauges {
        database: [shard.namespace().unwrap_or_default(), cluster, database],
        last_success: status.last_successful.as_ref().map_or(0, |time| time.0.as_second()),
        size: i64::try_from(size).unwrap_or(i64::MAX),
        count: status.count.into(),
        drill: passed.map(|drill| drill.seconds.into()),
        ..ShardGauges::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_was_ahead_does_not_hide_later_failures() {
        let at = |text: &str| -> Timestamp { format!("2026-11-{text}:00Z").parse().unwrap() };
        let (ahead, corrected) = (at("30T02:00"), at("29T03:00"));
        let backups = [StoredBackup { ended: ahead, complete: true, ..StoredBackup::default() }];
        let mut status = BackupStatus { last_successful: Some(time(ahead)), ..BackupStatus::default() };
        let mut observe = |mut failed, now| {
            add_failure(&mut status, &mut failed, now);
            add_contents(&mut status, &backups, Vec::new(), now);
            (status.last_successful.clone(), status.last_failed.clone())
        };
        assert_eq!(observe(None, corrected), (Some(time(corrected)), None));
        // The corrected time stays, so that the status does not change all the time.
        let expected = (Some(time(corrected)), Some(time(at("29T04:00"))));
        assert_eq!(observe(Some(at("29T04:00")), at("29T05:00")), expected);
    }
}
