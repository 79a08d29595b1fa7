//! Follows a long step to its end. PostgreSQL answers no query meanwhile, so the operator reads the progress in the log of the
//! container.

mod activity;

use std::fs::{File, OpenOptions};
use std::os::fd::AsFd;
use std::os::unix::process::parent_id;
use std::path::Path;

use anyhow::Result;
use multigres_agent::reports::{Advance, Report, Step};
use multigres_agent::wal::Position;

use self::activity::{Activity, Pace};
use crate::paths::{REWIND_LOG, UNREWINDABLE};
use crate::postgres::{data, server};
use crate::system::errors::Errors;
use crate::system::files::Files;
use crate::system::processes::works_in_data;
use crate::system::programs::{Run, agent};
use crate::system::{now, pause};

/// Seconds without progress after which rewound data counts as unusable.
const HOPELESS: u32 = 30;

/// The log of the container. pgctld keeps the output of most programs for itself.
pub fn container_log() -> Option<File> {
    let is_pgctld =
        Path::new(&format!("/proc/{}/comm", parent_id())).text().is_ok_and(|name| name == "pgctld\n");
    is_pgctld.then(|| OpenOptions::new().append(true).open(format!("/proc/{}/fd/1", parent_id())).ok())?
}

/// Lets another process report a step that begins now. The step itself matters more than its report.
pub fn announce(step: Step, log: Option<impl AsFd>) {
    let Some(log) = log else { return };
    if let (Ok(output), Ok(errors)) = (log.as_fd().try_clone_to_owned(), log.as_fd().try_clone_to_owned()) {
        let mut follower = agent(&["follow", &step.to_string(), &std::process::id().to_string()]);
        let _ = follower.current_dir("/").stdout(output).stderr(errors).start();
    }
}

/// Prints the progress of a step. A checkpoint ends with the process `caller`.
pub fn report(step: Step, caller: u32) -> Result<i32> {
    let (mut follower, mut errors) = (Follower::new(step, caller), Errors::of("follow"));
    let (mut began, mut elapsed, mut is_after_rewind) = (None, 0, false);
    let mut told = 0;
    while let Some(pace) = follower.next_second()? {
        if !pace.is_due() {
            continue;
        }
        // On busy cores, a round takes more than a second.
        let began = *began.get_or_insert_with(|| now() - i64::from(pace.second));
        if std::mem::replace(&mut told, pace.advanced) != pace.advanced {
            elapsed = now() - began;
        }
        let (bytes, total) = errors.note(sizes(step, &pace)).flatten().unwrap_or_default();
        say!("{}", Report::Advance(Advance { step, began, advanced: elapsed, bytes, total }));
        let lacks_wal = || Ok(data::is_rewound()? && data::is_restoring()?);
        if step == Step::Recovery && errors.note(lacks_wal()) == Some(true) {
            is_after_rewind = true;
            if pace.still() >= HOPELESS {
                errors.note(give_up(
                    "the rewound data does not get the WAL that it needs to start",
                    &mut std::io::stdout(),
                ));
            }
        }
    }
    if let Some(began) = began {
        say!("{}", Report::Ended(began));
    }
    if is_after_rewind && server::is_ready()? {
        UNREWINDABLE.remove()?;
    }
    Ok(0)
}

/// Waits for the end of a step. False once that has stood still for so many seconds.
pub fn outlast(step: Step, patience: u32) -> Result<bool> {
    let mut follower = Follower::new(step, 0);
    while let Some(pace) = follower.next_second()? {
        if pace.still() >= patience {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Lets the operator replace the data, and tells it why.
pub fn give_up(why: &str, log: &mut impl std::io::Write) -> Result<()> {
    UNREWINDABLE.put("")?;
    crate::system::write_line(log, format_args!("{}", Report::Unrewindable(why.to_owned())));
    Ok(())
}

struct Follower {
    step: Step,
    caller: u32,
    /// The postmaster whose step it is.
    server: Option<i32>,
    pace: Pace,
}

impl Follower {
    fn new(step: Step, caller: u32) -> Self {
        Self { step, caller, server: None, pace: Pace::default() }
    }

    /// The state after the next second in which the step can be judged. None as soon as it has ended.
    fn next_second(&mut self) -> Result<Option<Pace>> {
        loop {
            for _ in 0..20 {
                if !self.is_running()? {
                    return Ok(None);
                }
                pause(50);
            }
            let has_begun = self.step != Step::Recovery || self.server.is_some();
            if self.pace.note(Activity::measure(self.step)?, has_begun) {
                return Ok(Some(self.pace.clone()));
            }
        }
    }

    fn is_running(&mut self) -> Result<bool> {
        let postmaster = match self.step {
            Step::Rewind => return works_in_data("pg_rewind"),
            Step::Checkpoint => return Path::new(&format!("/proc/{}", self.caller)).has(),
            Step::Recovery | Step::Shutdown => server::postmaster()?,
        };
        let Some(postmaster) = postmaster else {
            // A server needs some time until it has written its file.
            return Ok(self.step == Step::Recovery && self.server.is_none() && self.pace.second < 10);
        };
        let is_same = *self.server.get_or_insert(postmaster) == postmaster;
        Ok(is_same && (self.step == Step::Shutdown || !(server::is_ready()? || server::is_stopping()?)))
    }
}

/// The bytes that are done, and all bytes.
fn sizes(step: Step, pace: &Pace) -> Result<Option<(i64, i64)>> {
    Ok(match step {
        Step::Recovery => {
            let written = |segment| data::path_of(segment).modified().ok();
            let newest = data::segments()?.into_iter().max_by_key(|segment| written(*segment));
            pace.replayed.zip(newest).map(|((first, reached), newest)| {
                let since = |position: Position| position.0.saturating_sub(first.0).cast_signed();
                (since(reached), since(newest.end()))
            })
        }
        Step::Rewind => REWIND_LOG.tail(512)?.lines().rev().take(3).find_map(|line| {
            let (copied, all) = line.trim_start().split_once(" kB ")?.0.split_once('/')?;
            Some((copied.parse::<i64>().ok()? << 10, all.parse::<i64>().ok()? << 10))
        }),
        Step::Checkpoint | Step::Shutdown => None,
    })
}
