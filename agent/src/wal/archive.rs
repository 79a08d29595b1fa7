//! PostgreSQL's `archive_command`. If more segments wait, it pushes several at once, and marks the others as done.
//!
//! pgBackRest's asynchronous mode does not fit. Its daemon outlives the server, so it reads files that a rewind replaces. It
//! keeps old keys for a whole backlog, needs room on a full volume, and acknowledges a file that is queued again without a push.

use std::process::Child;

use anyhow::{Result, ensure};
use multigres_agent::wal::{History, WalFile};

use crate::paths::{PREFETCHED, VOLUME};
use crate::postgres::data;
use crate::repository::{OTHER_CHECKSUM, Repository, hand_over};
use crate::system::files::Files;
use crate::system::programs::{Run, code, program};
use crate::system::variable;

pub fn run(processes: u8, path: &str) -> Result<i32> {
    hand_over::check_owner()?;
    // Only a standby has use for these.
    let _ = PREFETCHED.remove();
    let name = path.rsplit('/').next().unwrap_or(path);
    let further = backlog(name, processes, |segment| data::status_of(segment, "ready").has())?;
    let mut repository = Repository::of_instance();
    if !further.is_empty() && variable("PGBACKREST_COMPRESS_TYPE").is_none_or(|it| it == "zst") {
        repository = repository.with("COMPRESS_LEVEL", "1");
    }
    let paths =
        [path.to_owned()].into_iter().chain(further.iter().map(|segment| format!("pg_wal/{segment}")));
    let push = |path: String| repository.command(&["archive-push", &path]).stdout(std::io::stderr()).start();
    let pushes: Vec<Result<Child>> = paths.map(push).collect();
    let codes = pushes.into_iter().map(|push| Ok(code(push?.wait()?))).collect::<Vec<Result<i32>>>();
    let mut codes = codes.into_iter();

    // All files after a failed one stay in the queue. So a survey can tell them from those after a gap.
    match codes.next().transpose()?.unwrap_or(1) {
        0 => {}
        OTHER_CHECKSUM if is_superfluous(name).inspect_err(|error| warn!("{error:#}")).unwrap_or(false) => {
            warn!("{name} is skipped: the archive has a different copy, and restores do not need this one");
        }
        // PostgreSQL would not count a higher code as a failure.
        code => return Ok(if code <= 125 { code } else { 1 }),
    }
    for (segment, _) in further.into_iter().zip(codes).take_while(|(_, code)| matches!(code, Ok(0))) {
        if data::status_of(segment, "ready").rename(&data::status_of(segment, "done")).is_err() {
            break;
        }
    }
    Ok(0)
}

/// The segments that are pushed together with a file. The newest one is left to PostgreSQL, so that `pg_stat_archiver` shows it.
fn backlog(name: &str, processes: u8, waits: impl Fn(WalFile) -> Result<bool>) -> Result<Vec<WalFile>> {
    let (mut further, Some(asked)) = (Vec::new(), WalFile::parse_segment(name)) else {
        return Ok(Vec::new());
    };
    for segment in (1..processes).map(|count| asked.after(count.into())) {
        if !waits(segment)? || !waits(segment.after(1))? {
            break;
        }
        further.push(segment);
    }
    Ok(further)
}

/// True if a file is of an earlier timeline, and restores can do with the different copy that the archive has. Rewinds and
/// promotions leave such files, with other bytes after their last record. Each would stop the archive for good.
fn is_superfluous(name: &str) -> Result<bool> {
    let segment = WalFile::parse_segment(name.trim_end_matches(".partial"));
    let Some((segment, newest)) =
        segment.zip(data::histories()?.pop()).filter(|(it, own)| it.timeline < own.timeline)
    else {
        return Ok(false);
    };
    let history = data::history(newest)?;
    ensure!(!history.is_empty(), "{newest} names no timeline");
    if name.len() > 24 || !is_replayed(segment, &history) {
        return Ok(true);
    }
    let directory = VOLUME.join("archived-copy");
    directory.make_directory()?;
    let is_covered = has_all_records(segment, &directory.join(name));
    directory.remove().and(is_covered)
}

/// True if a restore of this history reads a segment. A later timeline has its own copy of the one in which it begins.
fn is_replayed(segment: WalFile, history: &History) -> bool {
    history.get(&segment.timeline).is_some_and(|left| *left >= segment.end())
}

/// True if the archived copy is complete, and has each record of this instance's.
fn has_all_records(segment: WalFile, copy: &std::path::Path) -> Result<bool> {
    ensure!(Repository::of_instance().get(segment, copy)?, "the archive has no {segment}");
    program("pg_waldump").arg("--quiet").arg(copy).answer()?;
    data::differs_at(segment, copy)?.map_or(Ok(false), |position| Ok(!data::goes_beyond(segment, position)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backlog_is_pushed_up_to_a_gap_or_to_its_newest_segment() {
        let segment = |number| WalFile { timeline: 1, segment: Some(number) };
        for (asked, processes, waiting, expected) in [
            (254, 3, &[255, 256, 257, 258][..], &[255, 256][..]),
            (1, 3, &[2, 3, 5, 6], &[2]),
            (3, 3, &[5, 6], &[]),
            (1, 1, &[2, 3, 4], &[]),
            (1, 0, &[2, 3, 4], &[]),
        ] {
            let waits = |file| Ok(waiting.iter().any(|number| segment(*number) == file));
            let further = backlog(&segment(asked).to_string(), processes, waits).unwrap();
            assert_eq!(further, Vec::from_iter(expected.iter().copied().map(segment)), "{asked} {waiting:?}");
        }
        assert_eq!(backlog("00000002.history", 8, |_| Ok(true)).unwrap(), []);
    }
}
