//! Imports a database. A pod may end at any point: the next one continues from the record in the new database
//! (`planner/src/import.rs`).
//!
//! The statements are scripts for psql, which reaches the source as `pg_dump` does. Passwords are only in files in memory and in
//! the environment. Values from the source reach the target as variables of psql, never as statements.

/// The script with a name.
macro_rules! sql {
    ($($name:literal),+) => { concat!($(include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/src/jobs/import/sql/", $name, ".sql"))),+) };
}

mod attempts;
mod copy;
mod cutover;
mod dump;
mod fence;
mod follow;
mod proof;
mod record;
mod sessions;
mod source;

use anyhow::{Result, bail};
use multigres_agent::settings::{Import, Stage, Task};
use serde_json::json;

use self::source::Source;
use super::Steps;
use crate::system::{pause, settings};

/// An import, and what its Job knows so far.
struct Job<'a> {
    settings: &'a Import,
    steps: &'a Steps,
    source: Source,
    /// Name of the slot, the publication and the fence in the source. It is empty until there are any.
    slot: String,
    /// The version of the source. Imports that an earlier release has begun have none.
    version: Option<u32>,
    /// True if the owners and the grants of the source are copied.
    keeps_rights: bool,
    /// The answer to `profile.sql`.
    profile: String,
    checksums: bool,
    /// The snapshot in which scripts with the prelude see the source.
    snapshot: Option<String>,
    /// The errors of statements that PostgreSQL has refused for good.
    errors: Vec<String>,
}

pub fn run() -> Result<i32> {
    let (settings, steps): (Import, _) = (settings()?, Steps::begin("import")?);
    let work = |source| {
        let mut job = Job {
            settings: &settings,
            steps: &steps,
            source,
            slot: String::new(),
            version: None,
            keeps_rights: false,
            profile: "{}".to_owned(),
            checksums: settings.checksums,
            snapshot: None,
            errors: Vec::new(),
        };
        job.work().map(|()| String::new())
    };
    steps.end(Source::read(&settings).and_then(work))
}

/// The work of a Job.
#[derive(Debug, PartialEq, Eq)]
enum Plan {
    Nothing,
    Complete,
    Abandon,
    CutOver,
    Refuse,
    Follow,
    /// Take a cutover back, and follow again.
    Return,
    Copy,
}

/// `is_same` is true if the record is that of the Job's request.
fn plan(task: Task, stage: Option<Stage>, is_same: bool) -> Plan {
    match (task, stage, is_same) {
        (_, Some(Stage::Imported | Stage::Abandoned), _) | (Task::Copy, Some(Stage::Copied), true) => {
            Plan::Nothing
        }
        (_, Some(Stage::Finishing), _) => Plan::Complete,
        (Task::Release, ..) => Plan::Abandon,
        (Task::Cutover, Some(Stage::Following | Stage::CuttingOver), true) => Plan::CutOver,
        (Task::Cutover, ..) => Plan::Refuse,
        (Task::Copy, Some(Stage::Syncing | Stage::Following), true) => Plan::Follow,
        (Task::Copy, Some(Stage::CuttingOver), true) => Plan::Return,
        (Task::Copy, ..) => Plan::Copy,
    }
}

impl Job<'_> {
    fn step<T>(&mut self, name: &'static str, work: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        self.steps.run(name, || work(self))
    }

    fn work(&mut self) -> Result<()> {
        if let Some(slot) = &self.settings.last_slot {
            return self.step("release the source", |job| job.forsake(slot));
        }
        let record = loop {
            match self.record() {
                // The source may be fenced, so a cutover never gives up on its target.
                Err(_) if self.settings.task == Task::Cutover => pause(2000),
                record => break record?,
            }
        };
        (self.slot, self.version) = (record.slot.unwrap_or_default(), record.version);
        self.keeps_rights = record.keeps_rights.unwrap_or(false);
        match plan(self.settings.task, record.stage, record.from == self.settings.request) {
            Plan::Nothing => Ok(()),
            Plan::Complete => self.step("remove the subscription", |job| job.complete()),
            Plan::Abandon => {
                self.step("release the source", Self::release)?;
                self.step("leave the copy usable", |job| job.abandon())
            }
            Plan::CutOver => {
                self.step("begin the cutover", Self::cut_over)?;
                self.step("remove the subscription", |job| job.complete())
            }
            Plan::Refuse => bail!("the copy does not follow the source"),
            Plan::Follow => self.step("follow the source", Self::follow),
            Plan::Return => {
                self.note(&json!({"stage": Stage::Following}), "")?;
                self.step("follow the source", Self::follow)
            }
            Plan::Copy => self.copy(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_job_continues_from_the_record_and_never_repeats_an_import_that_has_ended() {
        use Plan::{Abandon, Complete, Copy, CutOver, Follow, Nothing, Refuse, Return};
        for (stage, is_same, expected) in [
            (None, false, [Copy, Refuse, Abandon]),
            (Some(Stage::Copying), true, [Copy, Refuse, Abandon]),
            (Some(Stage::Copied), true, [Nothing, Refuse, Abandon]),
            (Some(Stage::Copied), false, [Copy, Refuse, Abandon]),
            (Some(Stage::Syncing), true, [Follow, Refuse, Abandon]),
            (Some(Stage::Following), true, [Follow, CutOver, Abandon]),
            (Some(Stage::Following), false, [Copy, Refuse, Abandon]),
            (Some(Stage::CuttingOver), true, [Return, CutOver, Abandon]),
            (Some(Stage::Finishing), false, [Complete, Complete, Complete]),
            (Some(Stage::Imported), false, [Nothing, Nothing, Nothing]),
            (Some(Stage::Abandoned), false, [Nothing, Nothing, Nothing]),
        ] {
            assert_eq!(
                [Task::Copy, Task::Cutover, Task::Release].map(|task| plan(task, stage, is_same)),
                expected,
                "{stage:?}"
            );
        }
    }
}
