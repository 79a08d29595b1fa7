//! Puts the state of an import into words.

use multigres_crds::v1alpha1::{IMPORTED, ImportStatus, ImportStep};
use multigres_planner::Reason;
use multigres_planner::import::{Found, Stage, Task};

use crate::status::{ConditionState, Trouble};

/// The result of a pass.
#[derive(Debug)]
pub enum Progress {
    /// A Job runs or is about to. The text says why its last pod has failed or does not start.
    Runs(Task, Option<String>),
    /// The Job has failed permanently, with this message.
    Failed(Option<String>),
    /// The source is a database with this number of shards.
    NoSource(usize),
    AwaitsBackup,
    /// The last Job is being deleted.
    Stops,
    Ended(Stage),
    Ignored,
    /// The data is from backups or volumes, and not the result of `importFrom`.
    OfOtherRequest,
}

/// The reason why a pass takes no step.
pub enum Obstacle {
    /// The shard lacks a primary, or its first pods are being replaced.
    Pods,
    /// The record cannot be read or written, with this message.
    Sql(String),
}

/// The status after a pass without a step.
pub fn waiting(before: Option<&ImportStatus>, obstacle: &Obstacle) -> ImportStatus {
    // That message says how to lift the fence.
    if let Some(before) = before.filter(|before| before.step == ImportStep::CuttingOver) {
        return before.clone();
    }
    let message = match obstacle {
        Obstacle::Pods => "The import waits until the new database has its pods and a primary.".to_owned(),
        Obstacle::Sql(why) => {
            format!("The import waits for the new database: {}.", why.trim_end_matches('.'))
        }
    };
    ImportStatus { step: ImportStep::Waiting, message, ..before.cloned().unwrap_or_default() }
}

pub fn status(job: &str, found: &Found, is_backed_up: bool, progress: Progress) -> ImportStatus {
    let stage = found.record.as_ref().map(|record| record.stage);
    let record = found.record.clone().unwrap_or_default();
    let (step, mut message) = match &progress {
        Progress::Runs(Task::Copy, _) if record.is_stalled() => (
            ImportStep::Failed,
            "The import makes no progress. It continues if you remove the cause.".to_owned(),
        ),
        Progress::Runs(task, _) => running(*task, stage, is_backed_up),
        Progress::AwaitsBackup => running(Task::Copy, stage, false),
        Progress::Stops => (ImportStep::Stopping, "The Job of the import ends.".to_owned()),
        Progress::Failed(why) => {
            let why = why.as_deref().unwrap_or("see the logs of the Job's pods");
            (
                ImportStep::Failed,
                format!(
                    "The import has stopped: {why}. Remove the cause, and delete Job {job} to try again."
                ),
            )
        }
        Progress::NoSource(shards) => {
            let problem = if *shards == 0 { "does not exist" } else { "has several shards" };
            (ImportStep::Failed, format!("The source {problem}. Correct importFrom."))
        }
        Progress::Ended(Stage::Imported) => (ImportStep::Done, "The import is complete.".to_owned()),
        Progress::Ended(_) => {
            (ImportStep::Abandoned, "The import was abandoned, so the data may be incomplete.".to_owned())
        }
        Progress::OfOtherRequest => {
            let message = "The database already has earlier data, which is not the result of this importFrom. To import \
                           anew, give it another name. To keep the data, remove importFrom.";
            return ImportStatus {
                step: ImportStep::Failed,
                message: message.to_owned(),
                ..ImportStatus::default()
            };
        }
        Progress::Ignored => {
            let message = "The database had tables before importFrom was read, and keeps them. To import, add a database of another name.";
            (ImportStep::Ignored, message.to_owned())
        }
    };
    let failure = if let Progress::Runs(_, failure) = progress { failure } else { None };
    // A subscription that runs has got over the failures of earlier pods.
    let failure = failure
        .filter(|_| !matches!(stage, Some(Stage::Syncing | Stage::Following)) || record.lag_bytes.is_none());
    let retained_bytes = record.retained_bytes.filter(|_| record.slot.is_some());
    let amount = retained_bytes
        .filter(|_| step == ImportStep::Failed)
        .map_or_default(|bytes| format!("at least {} MiB of ", bytes / (1 << 20)));
    let sentences = [
        record.leftovers,
        record.remark,
        failure.map(|why| format!("An attempt has failed and is repeated: {why}.")),
        record.slot.as_ref().map(|slot| {
            format!("Slot {slot} keeps {amount}WAL in the source; to drop it, remove importFrom.")
        }),
    ];
    for sentence in sentences.into_iter().flatten() {
        message = format!("{message} {sentence}");
    }
    let copied_tables = match stage {
        Some(Stage::Copied | Stage::Finishing | Stage::Imported) => record.tables,
        Some(Stage::Syncing | Stage::Following | Stage::CuttingOver) => Some(found.copied_tables),
        Some(Stage::Copying | Stage::Abandoned) | None => None,
    };
    ImportStatus {
        step,
        message,
        tables: record.tables,
        copied_tables,
        bytes: stage.map(|_| found.bytes),
        total_bytes: record.total_bytes,
        lag_bytes: record.lag_bytes,
        slot: record.slot,
        retained_bytes,
        differences: record.differences,
    }
}

/// Removes the advice about `importFrom`, which the manifest of an upgrade does not have.
pub fn of_upgrade(status: ImportStatus) -> ImportStatus {
    let changes = [
        ("remove importFrom", "set dataVersion back"),
        ("To let it take over, set importFrom.cutover.", "It takes over once its instances are ready."),
        ("add them to importFrom.exclude.extensions", "drop them"),
        (", or use importFrom.exclude", ""),
    ];
    let message = changes.iter().fold(status.message, |message, (from, to)| message.replace(from, to));
    // The operator lifts the fence of a version that serves again.
    let manual = [". To lift this fence", " and run there"].iter().find_map(|advice| message.find(advice));
    ImportStatus {
        message: manual.map_or_else(|| message.clone(), |at| format!("{}.", &message[..at])),
        ..status
    }
}

fn running(task: Task, stage: Option<Stage>, is_backed_up: bool) -> (ImportStep, String) {
    let (step, message) = match (task, stage) {
        (Task::Release, _) => (ImportStep::Stopping, "The subscription and its slot are being removed."),
        (Task::Cutover, _) => (ImportStep::CuttingOver, "The copy takes over from its source."),
        (Task::Copy, None) => (ImportStep::Checking, "The source is being checked."),
        (Task::Copy, Some(Stage::Copying | Stage::Syncing)) => {
            (ImportStep::Copying, "The data is being copied.")
        }
        (Task::Copy, Some(Stage::Copied)) => (ImportStep::BackingUp, "The copy is being backed up."),
        (Task::Copy, Some(Stage::Following)) if !is_backed_up => {
            (ImportStep::BackingUp, "The copy is being backed up.")
        }
        (Task::Copy, _) => (
            ImportStep::Following,
            "The copy follows its source. To let it take over, set importFrom.cutover.",
        ),
    };
    (step, message.to_owned())
}

fn reason(step: ImportStep) -> Reason {
    match step {
        ImportStep::Done => Reason::Imported,
        ImportStep::Abandoned => Reason::ImportAbandoned,
        ImportStep::Ignored => Reason::HasData,
        ImportStep::Failed => Reason::ImportFailed,
        _ => Reason::Importing,
    }
}

/// The condition `Imported`.
pub fn condition(status: &ImportStatus) -> ConditionState {
    ConditionState::new(
        IMPORTED,
        status.step == ImportStep::Done,
        reason(status.step),
        status.message.clone(),
    )
}

/// The reason why the shard is not Ready.
pub fn trouble(status: &ImportStatus) -> Option<Trouble> {
    let (reason, lasting) = (reason(status.step), status.step == ImportStep::Failed);
    (!status.step.is_final()).then(|| Trouble { reason, message: status.message.clone(), lasting })
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn a_waiting_import_shows_the_error_unless_the_source_may_be_fenced() {
        let error = Obstacle::Sql("disk full.".to_owned());
        let at = |step| ImportStatus { step, message: "Lift it.".to_owned(), ..ImportStatus::default() };
        let message = |step| waiting(Some(&at(step)), &error).message;
        assert_eq!(message(ImportStep::Following), "The import waits for the new database: disk full.");
        assert_eq!(message(ImportStep::CuttingOver), "Lift it.");
    }

    #[test]
    fn an_import_without_progress_fails_with_its_cause_and_its_wal() {
        for (seconds, step, words) in [
            (119, ImportStep::Following, "No key. Slot s keeps WAL"),
            (120, ImportStep::Failed, "No key. Slot s keeps at least 3 MiB of WAL"),
        ] {
            let record = json!({"stage": "Following", "slot": "s", "remark": "No key.", "stalledSeconds": seconds,
                "retainedBytes": 3_200_000});
            let found = Found { record: from_value(record).unwrap(), ..Found::default() };
            let status = status("j", &found, true, Progress::Runs(Task::Copy, None));
            assert!(status.step == step && status.message.contains(words), "{status:?}");
        }
    }

    #[test]
    fn a_shard_is_ready_only_after_its_import_and_stalled_only_by_a_failure() {
        let record =
            json!({"stage": "Following", "slot": "s", "tables": 3, "lagBytes": 8, "remark": "Slow."});
        let found: Found =
            from_value(json!({"record": record, "hasTables": true, "bytes": 9, "copiedTables": 3})).unwrap();
        let why = || Some("check the source: no".to_owned());
        for (progress, is_backed_up, step, lasting, words) in [
            (
                Progress::Runs(Task::Copy, why()),
                false,
                ImportStep::BackingUp,
                Some(false),
                "backed up. Slow. Slot s keeps",
            ),
            (
                Progress::Runs(Task::Copy, None),
                true,
                ImportStep::Following,
                Some(false),
                "set importFrom.cutover",
            ),
            (
                Progress::Failed(why()),
                true,
                ImportStep::Failed,
                Some(true),
                "source: no. Remove the cause, and delete Job j ",
            ),
            (Progress::NoSource(2), true, ImportStep::Failed, Some(true), "has several shards"),
            (Progress::Ended(Stage::Abandoned), true, ImportStep::Abandoned, None, "may be incomplete"),
            (Progress::Ended(Stage::Imported), true, ImportStep::Done, None, "is complete"),
        ] {
            let status = status("j", &found, is_backed_up, progress);
            assert_eq!((status.step, trouble(&status).map(|trouble| trouble.lasting)), (step, lasting));
            assert!(status.message.contains(words), "{}", status.message);
            assert_eq!((status.copied_tables, status.bytes, status.lag_bytes), (Some(3), Some(9), Some(8)));
        }
    }
}
