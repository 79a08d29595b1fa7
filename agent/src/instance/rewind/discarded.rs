//! Saves the WAL that a rewind is about to remove.

use anyhow::{Context, Result};
use multigres_agent::wal::Position;

use crate::paths::{DISCARDED_WAL, UNREWINDABLE};
use crate::postgres::data;
use crate::repository::{OTHER_CHECKSUM, Repository, code_of};
use crate::system::files::Files;
use crate::system::programs::seconds;

/// The WAL that so many rewinds have discarded is kept, up to the first segments of each.
const REWINDS: usize = 3;
const SEGMENTS: usize = 8;
/// The room that is left for the rewind itself.
const ROOM: i64 = 257 << 20;

/// Copies the WAL after a fork, and leaves a notice for the operator.
pub fn keep(fork: Position, timeline: u32) -> Result<()> {
    let notice = DISCARDED_WAL.join("notice");
    // Further attempts would push the WAL of earlier rewinds out.
    if UNREWINDABLE.has()? && notice.text()?.contains(&format!("after {fork} ")) {
        return Ok(());
    }
    for old in DISCARDED_WAL.names()?.iter().rev().filter(|name| name.ends_with('Z')).skip(REWINDS - 1) {
        DISCARDED_WAL.join(old).remove()?;
    }
    let directory = DISCARDED_WAL.join(jiff::Timestamp::now().strftime("%Y%m%dT%H%M%SZ").to_string());
    directory.make_directory()?;
    let (mut found, mut kept) = (0, 0);
    // The control file does not tell where the WAL ends, because a standby may have more than it has replayed.
    for segment in data::segments()?.into_iter().filter(|it| it.timeline >= timeline && it.end() > fork) {
        if !data::has_segment(segment)? {
            continue;
        }
        found += 1;
        if kept < SEGMENTS && DISCARDED_WAL.space()?.room() >= ROOM {
            let copy = directory.join(segment.to_string());
            std::fs::copy(data::path_of(segment), &copy).with_context(|| format!("cannot keep {segment}"))?;
            copy.sync()?;
            kept += 1;
        }
    }
    notice.put(format!(
        "after {fork} on timeline {timeline}; {} has {kept} of its {found} segments\n",
        directory.display()
    ))
}

/// Archives the segments before a fork that this primary had left to do. Its successor never does, the rewind may remove them,
/// and the start after it needs them. A repository that fails stops no rewind.
pub fn archive_until(fork: Position) -> Result<()> {
    let repository = Repository::of_instance().within(seconds(20));
    for segment in
        data::with_status("ready")?.into_iter().filter(|it| it.segment.is_some() && it.end() <= fork)
    {
        match repository.push(segment) {
            Ok(()) => data::status_of(segment, "ready").rename(&data::status_of(segment, "done"))?,
            Err(error) if code_of(&error) == Some(OTHER_CHECKSUM) => {}
            Err(_) => break,
        }
    }
    Ok(())
}
