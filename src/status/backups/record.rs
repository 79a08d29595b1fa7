//! Computes the status of a MultigresBackup from its parts.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use multigres_crds::v1alpha1::{MultigresBackup, MultigresBackupStatus, ShardBackup};
use multigres_planner::Reason;
use multigres_planner::backup::limit::is_overdue;
use multigres_planner::backup::part::{ShardId, failed, has_ended};
use multigres_planner::shard::BackupWait;
use multigres_webhooks::report::quote;

use crate::status::{ConditionState, conditions};

/// The status of a MultigresBackup, computed from the parts of its shards. A finished MultigresBackup keeps its
/// status.
pub fn status(
    record: &MultigresBackup,
    parts: Vec<ShardBackup>,
    shards: &[ShardId],
    wait: Option<&BackupWait>,
    now: &Time,
) -> MultigresBackupStatus {
    let before = record.status.clone().unwrap_or_default();
    if before.has_ended() {
        return before;
    }
    let is_done = |shard: &ShardId| parts.iter().any(|part| shard.is_of(part) && has_ended(part));
    let error = parts.iter().find_map(|part| Some((part, part.error.as_ref()?)));
    let end = if shards.is_empty() {
        let created = record.creation_timestamp().unwrap_or_else(|| now.clone());
        is_overdue(created.0, now.0).then(|| Err(unknown_database(record)))
    } else if shards.iter().all(is_done) {
        Some(error.map_or(Ok(()), |(part, error)| {
            Err(format!("Shard {}/{}: {error}", part.table_group, part.shard))
        }))
    } else {
        None
    };
    let completed = parts.iter().filter_map(|part| part.completion_time.clone()).max();
    let completed = end.is_some().then(|| completed.unwrap_or_else(|| now.clone()));
    let begun = parts.iter().filter_map(|part| part.start_time.clone()).min();
    let current = condition_states(end.as_ref(), progress(record, &parts, shards, wait));
    let generation = record.metadata.generation;
    MultigresBackupStatus {
        observed_generation: generation,
        conditions: conditions(&before.conditions, generation, now, current),
        start_time: before.start_time.or(begun),
        // A database can be restored once its last shard has a backup.
        recoverable_from: completed.clone().filter(|_| end == Some(Ok(()))),
        completion_time: completed,
        shards: parts,
    }
}

/// True if an unfinished MultigresBackup also serves the next run of its schedule. It does not once a shard is done, because
/// that shard would get no further backup while another one cannot take any.
pub fn serves_next_run(record: &MultigresBackup) -> bool {
    record.status.as_ref().is_none_or(|status| !status.has_ended() && !status.shards.iter().any(has_ended))
}

/// The failed part of a shard that neither has its backup nor takes it, although the next run is due.
pub fn overtaken(
    record: &MultigresBackup,
    parts: &[ShardBackup],
    shard: &ShardId,
    now: Timestamp,
) -> Option<ShardBackup> {
    let part = parts.iter().find(|part| shard.is_of(part)).cloned();
    let part = part.unwrap_or_else(|| shard.unbegun(shard.job(record)));
    let why = "the next run was due before the shard could take the backup".to_owned();
    (!has_ended(&part) && part.pooler.is_none()).then(|| failed(&part, why, now))
}

/// The current activity, or what a person must do.
enum Progress {
    Reconciling(Reason, String),
    Stalled(Reason, String),
}

fn progress(
    record: &MultigresBackup,
    parts: &[ShardBackup],
    shards: &[ShardId],
    wait: Option<&BackupWait>,
) -> Progress {
    if shards.is_empty() {
        return Progress::Stalled(Reason::UnknownDatabase, unknown_database(record));
    }
    let running = parts.iter().filter(|part| !has_ended(part)).find_map(|part| part.pooler.as_ref());
    match (running, wait) {
        (Some(pod), _) => {
            Progress::Reconciling(Reason::BackupRunning, format!("Pod {pod} takes the backup."))
        }
        (None, Some(wait)) => Progress::Reconciling(wait.reason(), format!("Waiting: {wait}.")),
        (None, None) => {
            Progress::Reconciling(Reason::Reconciling, "The backup is about to begin.".to_owned())
        }
    }
}

fn unknown_database(record: &MultigresBackup) -> String {
    format!("Cluster {} has no database {}.", quote(&record.spec.cluster), quote(&record.spec.database))
}

fn condition_states(end: Option<&Result<(), String>>, progress: Progress) -> Vec<ConditionState> {
    let all = |complete: bool, failed: bool, reason, message: &str| {
        [("Complete", complete), ("Failed", failed)]
            .map(|(type_, holds)| ConditionState::new(type_, holds, reason, message))
    };
    let is = |type_, status: bool, reason, message: &str| ConditionState::new(type_, status, reason, message);
    let over = || {
        let message = "The backup has ended.";
        ["Reconciling", "Stalled"].map(|type_| is(type_, false, Reason::Reconciled, message))
    };
    match (end, progress) {
        (Some(Ok(())), _) => {
            [all(true, false, Reason::BackupComplete, "Every shard has its backup."), over()].concat()
        }
        (Some(Err(error)), _) => [all(false, true, Reason::BackupFailed, error), over()].concat(),
        (None, Progress::Reconciling(reason, message)) => {
            let stalled = is("Stalled", false, Reason::Reconciled, "Nothing blocks the backup.");
            [
                all(false, false, reason, &message).to_vec(),
                vec![is("Reconciling", true, reason, &message), stalled],
            ]
            .concat()
        }
        (None, Progress::Stalled(reason, message)) => {
            let both = [("Reconciling", false), ("Stalled", true)];
            let both = both.map(|(type_, status)| is(type_, status, reason, &message));
            [all(false, false, reason, &message), both].concat()
        }
    }
}

#[cfg(test)]
mod tests {
    use multigres_crds::v1alpha1::BackupReclaimPolicy;
    use serde_json::json;

    use multigres_planner::backup::part::{self, Attempt};

    use super::*;
    use crate::components::StoredBackup;

    fn at(text: &str) -> Time {
        Time(text.parse().unwrap())
    }

    fn record() -> MultigresBackup {
        serde_json::from_value(json!({
            "apiVersion": "multigres.com/v1alpha1",
            "kind": "MultigresBackup",
            "metadata": { "name": "b", "uid": "b", "creationTimestamp": "2026-11-30T02:00:00Z", "generation": 1 },
            "spec": { "cluster": "c", "database": "orders" },
        }))
        .unwrap()
    }

    fn shards() -> [ShardId; 2] {
        ["0-80", "80-inf"].map(|shard| ShardId { table_group: "default".to_owned(), shard: shard.to_owned() })
    }

    /// The conditions that are true, with their reasons.
    fn truths(status: &MultigresBackupStatus) -> Vec<(&str, &str)> {
        let conditions = status.conditions.iter().filter(|condition| condition.status == "True");
        conditions.map(|condition| (condition.type_.as_str(), condition.reason.as_str())).collect()
    }

    fn begun(shard: &ShardId) -> ShardBackup {
        let now = at("2026-11-30T02:00:05Z").0;
        shard.begin(shard.job(&record()), Attempt { pod: "p-1", from_primary: false, now })
    }

    #[test]
    fn a_shard_that_cannot_be_backed_up_does_not_stop_the_schedule_of_the_others() {
        let (mut record, [first, second]) = (record(), shards());
        let now = at("2026-12-01T02:00:00Z");
        let done = part::completed(&begun(&first), &StoredBackup { ended: now.0, ..StoredBackup::default() });
        assert!(serves_next_run(&record));
        for (parts, serves) in [(vec![begun(&first)], true), (vec![done.clone()], false)] {
            record.status = Some(status(&record, parts, &shards(), None, &now));
            assert_eq!(serves_next_run(&record), serves);
        }
        let of = |parts: &[ShardBackup], shard| overtaken(&record, parts, shard, now.0);
        let parts = [done.clone(), begun(&second)];
        assert_eq!([of(&parts, &first), of(&parts, &second)], [None, None]);
        assert!(of(&[part::interrupted(&begun(&second))], &second).is_some());
        let parts = vec![done, of(&[], &second).unwrap()];
        assert_eq!(truths(&status(&record, parts, &shards(), None, &now)), [("Failed", "BackupFailed")]);
    }

    #[test]
    fn a_record_is_complete_when_every_shard_has_its_backup() {
        let (record, [first, second]) = (record(), shards());
        let now = at("2026-11-30T02:10:00Z");
        let of = |parts: Vec<ShardBackup>| status(&record, parts, &shards(), None, &now);
        let done = |shard: &ShardId, time: &str| {
            part::completed(&begun(shard), &StoredBackup { ended: at(time).0, ..StoredBackup::default() })
        };
        let failed = |shard: &ShardId| part::failed(&begun(shard), "no space".to_owned(), now.0);
        assert_eq!(truths(&of(vec![])), [("Reconciling", "Reconciling")]);
        assert_eq!(truths(&of(vec![begun(&first)])), [("Reconciling", "BackupRunning")]);
        let one = of(vec![done(&first, "2026-11-30T02:05:00Z")]);
        assert_eq!((truths(&one), &one.completion_time), (vec![("Reconciling", "Reconciling")], &None));
        // A failure is reported once the other shard has finished too.
        assert_eq!(truths(&of(vec![failed(&first), begun(&second)])), [("Reconciling", "BackupRunning")]);
        let times = ["2026-11-30T02:05:00Z", "2026-11-30T02:07:00Z"];
        let both = of(vec![done(&first, times[0]), done(&second, times[1])]);
        assert_eq!(truths(&both), [("Complete", "BackupComplete")]);
        assert!(both.is_complete() && both.start_time == Some(at("2026-11-30T02:00:05Z")));
        assert_eq!(
            (&both.recoverable_from, &both.completion_time),
            (&Some(at(times[1])), &Some(at(times[1])))
        );
        let half = of(vec![done(&first, times[0]), failed(&second)]);
        assert_eq!((truths(&half), &half.recoverable_from), (vec![("Failed", "BackupFailed")], &None));
        assert!(half.conditions[1].message.contains("default/80-inf: no space"), "{half:?}");
        // A shard that is added later does not affect it.
        let ended = MultigresBackup { status: Some(both.clone()), ..record.clone() };
        assert_eq!(status(&ended, vec![], &shards(), None, &at("2026-12-30T00:00:00Z")), both);
    }

    #[test]
    fn the_job_id_contains_the_reclaim_policy() {
        let [shard, other] = shards();
        let (kept, mut expendable) = (record(), record());
        expendable.spec.reclaim_policy = BackupReclaimPolicy::Expire;
        assert_eq!(part::expendable(&shard.job(&kept)), None);
        assert_eq!(part::expendable(&shard.job(&expendable)), Some(at("2026-11-30T02:00:00Z").0));
        assert_ne!(shard.job(&kept), other.job(&kept));
        assert!(shard.job(&kept).starts_with("20261130-020000.000000_"));
        for job in ["", "_expire", "20261130-020000.000000_abc", "é_expire"] {
            assert_eq!(part::expendable(job), None, "{job}");
        }
    }

    #[test]
    fn the_status_of_a_record_shows_the_reason_for_waiting() {
        let wait = BackupWait::Step;
        let now = at("2026-11-30T02:10:00Z");
        let status_ = status(&record(), vec![], &shards(), Some(&wait), &now);
        assert_eq!(truths(&status_), [("Reconciling", "AwaitingRollout")]);
        let unknown = status(&record(), vec![], &[], None, &now);
        assert_eq!(truths(&unknown), [("Stalled", "UnknownDatabase")]);
        let given_up = status(&record(), vec![], &[], None, &at("2026-12-01T02:10:00Z"));
        assert_eq!(truths(&given_up), [("Failed", "BackupFailed")]);
    }
}
