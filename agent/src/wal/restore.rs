//! PostgreSQL's `restore_command`. `plan` decides what a server may get from the archive, and this file gets it.
//!
//! While it runs, an instance is not promoted, and streams nothing. So a standby with consistent data does not wait for a
//! repository that hangs, and it asks nobody for WAL that it has itself.

mod plan;

use std::cell::Cell;
use std::fs::OpenOptions;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use multigres_agent::wal::{self, History, Position, SEGMENT, WalFile};

use self::plan::{Instance, Plan, State};
use super::prefetch;
use crate::instance::consensus;
use crate::paths::{
    ARCHIVE_PATIENCE, ARCHIVE_TIMEOUT, BACKUP_LABEL, BACKUP_SETTINGS, COPIED, DATA, DATA_SETTINGS,
    LAST_START, OWN_SEGMENTS, RECOVERY_SIGNAL,
};
use crate::postgres::settings::{PRIMARY, STANDBYS, Stored, effective};
use crate::postgres::{data, server};
use crate::repository::{Repository, hand_over};
use crate::system::files::Files;
use crate::system::outcome::Stop;
use crate::system::programs::{KILLED, Run, program};

/// The exit code for a file that the archive lacks.
const MISSING: i32 = 1;
/// Seconds that the repository gets at first.
const FIRST_LIMIT: u64 = 3;
/// After a failure, the repository is left alone for a round of PostgreSQL's attempts.
const REST: u64 = 7;

/// The file is not given to the server, for this reason.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct LeftOut(String);

pub fn run(processes: u8, name: &str, target: &str) -> Result<i32> {
    let request = Request { processes, target: target.as_ref(), is_consistent: Cell::new(None) };
    request.serve(name).or_else(|error| {
        if error.is::<LeftOut>() {
            warn!("{name} is left out: {error}");
            return Ok(MISSING);
        }
        // A standby asks again. Any other recovery takes a code below 126 for the end of the archive.
        let code = if RECOVERY_SIGNAL.has().unwrap_or(true) { 255 } else { MISSING };
        Err(Stop { code, why: format!("{error:#}") }.into())
    })
}

struct Request<'a> {
    processes: u8,
    target: &'a Path,
    /// The answer costs a process.
    is_consistent: Cell<Option<bool>>,
}

impl Request<'_> {
    fn serve(&self, name: &str) -> Result<i32> {
        let (is_rewound, stored) = (data::is_rewound()?, Stored::read()?);
        if BACKUP_LABEL.has()? && !is_rewound {
            COPIED.touch()?;
            COPIED.sync()?;
        }
        let state = State {
            is_member: consensus::promised_term()? > 0 && self.is_consistent()?,
            is_rewound,
            is_open: server::is_ready()?,
            has_primary: stored.is_set(PRIMARY),
            has_standbys: stored.is_set(STANDBYS),
        };
        match plan::plan(WalFile::parse(name), state, self)? {
            Plan::Own => Ok(MISSING),
            Plan::LeaveOut(why) => Err(LeftOut(why.to_owned()).into()),
            Plan::Fetch => self.fetch(name),
            Plan::FetchForPromotion(history) => self.fetch_history(history),
            Plan::Cut(bytes) => self.fetch_part(name, bytes),
        }
    }

    fn is_consistent(&self) -> Result<bool> {
        let answer = match self.is_consistent.get() {
            Some(known) => known,
            None => server::is_ready()? || !data::is_restoring()?,
        };
        self.is_consistent.set(Some(answer));
        Ok(answer)
    }

    /// The seconds that the repository gets. None if the server cannot go on without it.
    fn limit(&self, is_history: bool) -> Result<Option<u64>> {
        if RECOVERY_SIGNAL.has()? || !self.is_consistent()? {
            return Ok(None);
        }
        let is_slow = !is_history && ARCHIVE_PATIENCE.is_newer(30)?;
        Ok(Some(ARCHIVE_PATIENCE.text()?.trim().parse().ok().filter(|_| is_slow).unwrap_or(FIRST_LIMIT)))
    }

    /// Returns the code of pgBackRest. Its notes about the repository may fail on a full volume.
    fn fetch(&self, name: &str) -> Result<i32> {
        // The first server of a new shard starts before its pooler has described the repository.
        if LAST_START.has()? && !BACKUP_SETTINGS.has()? {
            return Ok(MISSING);
        }
        let is_history = WalFile::parse(name).is_some_and(|file| file.segment.is_none());
        let Some(seconds) = self.limit(is_history)? else { return self.download(name, None) };
        if ARCHIVE_TIMEOUT.is_newer(REST)? {
            return Err(LeftOut("the repository has just failed".to_owned()).into());
        }
        let code = self.download(name, Some(Duration::from_secs(seconds)))?;
        match code {
            // A repository that is only slow gets more time, until the instance has caught up.
            0 if seconds != FIRST_LIMIT => drop(ARCHIVE_PATIENCE.touch()),
            0 | MISSING => {}
            _ => drop(ARCHIVE_TIMEOUT.touch()),
        }
        if code != KILLED {
            return Ok(code);
        } else if !is_history {
            let _ = ARCHIVE_PATIENCE.put(format!("{}\n", if seconds < 96 { seconds * 2 } else { seconds }));
        }
        Err(LeftOut(format!("the repository has not delivered it in {seconds} s")).into())
    }

    fn download(&self, name: &str, limit: Option<Duration>) -> Result<i32> {
        let began = Instant::now();
        let segment = WalFile::parse_segment(name).filter(|_| self.processes > 1);
        if segment.is_some_and(|it| prefetch::take(it, self.target, self.processes, limit).unwrap_or(false)) {
            return Ok(0);
        }
        match limit.map(|limit| limit.saturating_sub(began.elapsed())) {
            Some(Duration::ZERO) => Ok(KILLED),
            left => Repository::of_instance()
                .command(&["archive-get", name, &self.target.to_string_lossy()])
                .passing(left),
        }
    }

    fn fetch_history(&self, history: WalFile) -> Result<i32> {
        if !ARCHIVE_TIMEOUT.is_newer(REST)? && !hand_over::look().unwrap_or(true) {
            let _ = ARCHIVE_TIMEOUT.touch();
        }
        let code = self.fetch(&history.to_string())?;
        if code == 0 {
            // PostgreSQL keeps no history of a timeline that it skips. But standbys ask for each, and cannot stream without it.
            let _ = self.target.bytes().and_then(|content| data::path_of(history).replace(content));
        }
        Ok(code)
    }

    /// Fetches a segment, and keeps only its first bytes.
    fn fetch_part(&self, name: &str, bytes: u64) -> Result<i32> {
        // The new primary archives its part of the segment under the second name. This may be the only copy.
        let whole = self.fetch(name)?;
        let part = if whole == 0 { 0 } else { self.fetch(&format!("{name}.partial"))? };
        if part != 0 {
            // After a failed request, the segment does not count as missing.
            return Ok(whole.max(part));
        }
        warn!("segment {name} ends after {bytes} bytes, where the timeline was left");
        let file = OpenOptions::new().write(true).open(self.target)?;
        file.set_len(bytes).and_then(|()| file.set_len(SEGMENT)).context("cannot cut the segment")?;
        Ok(0)
    }
}

impl Instance for Request<'_> {
    fn has_file(&self, file: WalFile) -> Result<bool> {
        data::path_of(file).has()
    }

    /// PostgreSQL opens a segment up to three times in one start. If it asks more often, its copy is incomplete.
    fn prefers_own(&self, segment: WalFile) -> Result<bool> {
        if RECOVERY_SIGNAL.has()? || !data::has_segment(segment)? {
            return Ok(false);
        }
        let (name, started) = (segment.to_string(), DATA.join("postmaster.opts").modified()?);
        let count = || {
            if OWN_SEGMENTS.modified()? <= started {
                OWN_SEGMENTS.put("")?;
            }
            let is_early = OWN_SEGMENTS.text()?.lines().filter(|line| *line == name).count() < 3;
            if is_early { OWN_SEGMENTS.append(format!("{name}\n")).map(|()| true) } else { Ok(false) }
        };
        // On a full volume, nothing can be counted.
        Ok(count().unwrap_or(false))
    }

    fn has_new_history(&self) -> Result<bool> {
        data::histories()?.pop().map_or(Ok(false), |newest| data::path_of(newest).is_newer(5))
    }

    fn own_history(&self) -> Result<History> {
        data::histories()?.pop().map_or_else(|| Ok(History::new()), data::history)
    }

    /// Only libpq knows all forms of `primary_conninfo`, and the protocol of replication.
    fn history_of_primary(&self) -> Result<History> {
        let primary = format!("{} replication=true", effective(PRIMARY, &DATA_SETTINGS)?);
        let ask = |command| {
            program("psql")
                .env("PGCONNECT_TIMEOUT", "5")
                .args(["-XwAt", "-d", &primary, "-c", command])
                .answer()
        };
        let system = ask("IDENTIFY_SYSTEM")?;
        let mut fields = system.split('|').skip(1);
        let (timeline, position) =
            (fields.next().and_then(|it| it.parse().ok()), fields.next().and_then(Position::parse));
        let (timeline, position): (u32, _) =
            timeline.zip(position).context("the primary names no position")?;
        let file = if timeline == 1 { String::new() } else { ask(&format!("TIMELINE_HISTORY {timeline}"))? };
        let mut history = wal::history(file.split_once('|').map_or("", |(_, content)| content));
        history.insert(timeline, Position(position.segment() * SEGMENT));
        Ok(history)
    }

    fn goes_beyond(&self, segment: WalFile, position: Position) -> Result<bool> {
        data::goes_beyond(segment, position)
    }
}
