//! Decides the next step of an import.
//!
//! Its state is a [`Record`] in the new database: the comment of the role `multigres_import`. So it follows the data
//! through failovers, restarts of the operator and the loss of the status, and a finished import is never repeated.

pub use multigres_agent::settings::{Stage, Task};
use multigres_crds::v1alpha1::{ImportFrom, ImportStatus, ImportStep};
use postgres_protocol::escape::escape_literal;
use serde::{Deserialize, Serialize};

/// Query whose result is a [`Found`] as JSON.
pub const STATE: &str = include_str!("import/state.sql");

/// Time without progress after which an import has failed. A failover at either end takes less.
pub const PATIENCE_SECONDS: i64 = 120;

/// The state of the new database.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Found {
    /// None until a check has passed.
    pub record: Option<Record>,
    /// True if the database has tables.
    pub has_tables: bool,
    /// Size of the database.
    pub bytes: i64,
    /// Number of tables whose first copy the subscription has finished.
    pub copied_tables: i64,
}

/// The Job's notes about an import.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Record {
    /// The request that the data belongs to.
    pub from: ImportFrom,
    /// The progress.
    pub stage: Stage,
    /// Name of the slot, the publication and the fence in the source. It is recorded before they are created.
    pub slot: Option<String>,
    /// The end of the first copy, in seconds since 1970.
    pub copied: Option<i64>,
    /// Number of tables in the source.
    pub tables: Option<i64>,
    /// Size of the source.
    pub total_bytes: Option<i64>,
    /// WAL of the source that is not applied yet.
    pub lag_bytes: Option<i64>,
    /// Sentences for the status: a current problem, or the result.
    pub remark: Option<String>,
    /// Sentences about what could not be removed from a source.
    pub leftovers: Option<String>,
    /// WAL that the slot keeps in the source.
    pub retained_bytes: Option<i64>,
    /// Time from the first to the latest problem since the subscription made progress. The remark has the cause.
    pub stalled_seconds: Option<i64>,
    /// Sentences about the intended differences from the source.
    pub differences: Vec<String>,
    /// True while triggers, checks or row security may be turned off in the copy.
    pub suspended: bool,
}

impl Record {
    /// True if an import that has ended is the one that `wanted` asks for. A logical one ends only with its cutover.
    pub fn fulfills(&self, wanted: &ImportFrom) -> bool {
        wanted.request() == self.from
            && (self.stage != Stage::Imported || !wanted.is_logical() || wanted.cuts_over())
    }

    /// True if the subscription has had problems and no progress for too long.
    pub fn is_stalled(&self) -> bool {
        matches!(self.stage, Stage::Syncing | Stage::Following)
            && self.stalled_seconds.is_some_and(|seconds| seconds >= PATIENCE_SECONDS)
    }
}

/// True if the source has a slot, or may get one before the status shows it.
pub fn may_have_slot(wanted: Option<&ImportFrom>, status: &ImportStatus) -> bool {
    let is_starting = matches!(status.step, ImportStep::Checking | ImportStep::Copying);
    status.slot.is_some() || (is_starting && wanted.is_some_and(ImportFrom::is_logical))
}

/// The next step.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Next<'a> {
    /// Run a Job.
    Run(Task, &'a ImportFrom),
    /// Wait for the backup of a dump.
    AwaitBackup,
    /// Record this last stage, once no Job runs.
    End(Stage),
    /// The last stage is recorded.
    Ended(Stage),
    /// The database has data of its own.
    Ignore,
}

/// Decides the next step. `is_backed_up` is true if a backup has the first copy.
pub fn next<'a>(wanted: Option<&'a ImportFrom>, found: &'a Found, is_backed_up: bool) -> Next<'a> {
    let Some(record) = &found.record else {
        return match wanted {
            None => Next::End(Stage::Abandoned),
            Some(_) if found.has_tables => Next::Ignore,
            Some(from) => Next::Run(Task::Copy, from),
        };
    };
    let is_other = wanted.is_some_and(|from| from.request() != record.from);
    match (record.stage, wanted) {
        (stage @ (Stage::Imported | Stage::Abandoned), _) => Next::Ended(stage),
        (Stage::Finishing, _) => Next::Run(Task::Cutover, &record.from),
        (Stage::Copied, _) if !is_other && is_backed_up => Next::End(Stage::Imported),
        (Stage::Copied, _) if !is_other => Next::AwaitBackup,
        _ if (record.slot.is_some() || record.suspended) && (is_other || wanted.is_none()) => {
            Next::Run(Task::Release, &record.from)
        }
        (_, None) => Next::End(Stage::Abandoned),
        (Stage::Following, Some(from)) if from.cuts_over() && is_backed_up => Next::Run(Task::Cutover, from),
        (Stage::CuttingOver, Some(from)) if from.cuts_over() => Next::Run(Task::Cutover, from),
        (_, Some(from)) => Next::Run(Task::Copy, from),
    }
}

/// The statements that record the last stage.
pub fn end(record: &Record, stage: Stage) -> String {
    // This is plain data, so serialization cannot fail.
    let record = serde_json::to_string(&Record { stage, ..record.clone() }).unwrap_or_default();
    format!(
        "alter role multigres_import nologin; comment on role multigres_import is {}",
        escape_literal(&record)
    )
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    fn request(method: &str, cluster: &str, cutover: bool) -> ImportFrom {
        from_value(json!({"method": method, "cluster": cluster, "cutover": cutover})).unwrap()
    }

    fn at(stage: Stage, from: &ImportFrom) -> Found {
        let has_slot = from.is_logical() && stage != Stage::Copying;
        let record =
            Record { from: from.request(), stage, slot: has_slot.then(String::new), ..Record::default() };
        Found { record: Some(record), has_tables: true, ..Found::default() }
    }

    #[test]
    fn a_dump_ends_after_its_backup() {
        let (dump, other) = (request("Dump", "a", false), request("Dump", "b", false));
        let (empty, used) = (Found::default(), Found { has_tables: true, ..Found::default() });
        let (copying, copied) = (at(Stage::Copying, &dump), at(Stage::Copied, &dump));
        for (wanted, found, is_backed_up, expected) in [
            (Some(&dump), &empty, false, Next::Run(Task::Copy, &dump)),
            (Some(&dump), &used, false, Next::Ignore),
            (Some(&dump), &copying, true, Next::Run(Task::Copy, &dump)),
            (Some(&dump), &copied, false, Next::AwaitBackup),
            (Some(&dump), &copied, true, Next::End(Stage::Imported)),
            (Some(&other), &copied, true, Next::Run(Task::Copy, &other)),
            (None, &copied, true, Next::End(Stage::Imported)),
            (None, &copying, false, Next::End(Stage::Abandoned)),
            (None, &empty, false, Next::End(Stage::Abandoned)),
        ] {
            assert_eq!(next(wanted, found, is_backed_up), expected, "{wanted:?} {found:?}");
        }
    }

    #[test]
    fn a_cutover_needs_a_backup_and_can_be_undone_until_it_finishes() {
        let [follows, cuts, other] = [("a", false), ("a", true), ("b", true)]
            .map(|(cluster, cutover)| request("Logical", cluster, cutover));
        let former = follows.request();
        for (wanted, stage, is_backed_up, expected) in [
            (Some(&cuts), Stage::Syncing, true, Next::Run(Task::Copy, &cuts)),
            (Some(&cuts), Stage::Following, false, Next::Run(Task::Copy, &cuts)),
            (Some(&follows), Stage::Following, true, Next::Run(Task::Copy, &follows)),
            (Some(&cuts), Stage::Following, true, Next::Run(Task::Cutover, &cuts)),
            (Some(&cuts), Stage::CuttingOver, false, Next::Run(Task::Cutover, &cuts)),
            (Some(&follows), Stage::CuttingOver, true, Next::Run(Task::Copy, &follows)),
            (None, Stage::CuttingOver, true, Next::Run(Task::Release, &former)),
            (Some(&other), Stage::Following, true, Next::Run(Task::Release, &former)),
            (Some(&other), Stage::Copying, true, Next::Run(Task::Copy, &other)),
            (None, Stage::Finishing, false, Next::Run(Task::Cutover, &former)),
        ] {
            assert_eq!(next(wanted, &at(stage, &follows), is_backed_up), expected, "{wanted:?} {stage:?}");
        }
    }

    #[test]
    fn an_abandoned_dump_gets_back_its_row_security() {
        let dump = request("Dump", "a", false).request();
        let mut found = at(Stage::Copying, &dump);
        found.record.as_mut().unwrap().suspended = true;
        assert_eq!(next(None, &found, false), Next::Run(Task::Release, &dump));
    }

    #[test]
    fn only_a_logical_import_that_has_begun_may_have_a_slot() {
        let (dump, logical) = (request("Dump", "a", false), request("Logical", "a", false));
        for (wanted, step, slot, expected) in [
            (Some(&dump), ImportStep::Copying, None, false),
            (Some(&logical), ImportStep::Copying, None, true),
            (Some(&logical), ImportStep::Failed, None, false),
            (Some(&logical), ImportStep::Done, None, false),
            (None, ImportStep::Stopping, Some(String::new()), true),
        ] {
            let status = ImportStatus { step, slot, ..ImportStatus::default() };
            assert_eq!(may_have_slot(wanted, &status), expected, "{wanted:?} {step:?}");
        }
    }

    #[test]
    fn no_request_touches_a_database_that_clients_have() {
        let (dump, other) = (request("Dump", "a", false), request("Logical", "b", true));
        for stage in [Stage::Imported, Stage::Abandoned] {
            for wanted in [None, Some(&dump), Some(&other)] {
                assert_eq!(next(wanted, &at(stage, &dump), false), Next::Ended(stage));
            }
        }
    }
}
