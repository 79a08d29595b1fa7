//! Fetches the next segments in the background, while a server asks for one after another.
//!
//! Only complete segments are kept. Each other answer comes from a request of the caller, with its time limit and exit code. In
//! pgBackRest's asynchronous mode before 2.59, a request can time out behind those for a former timeline, which ends a
//! recovery early.

use std::fs::File;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result};
use multigres_agent::wal::{SEGMENT, WalFile};

use crate::paths::{DATA, POSTMASTER, PREFETCHED};
use crate::repository::Repository;
use crate::system::files::{Files, lock};
use crate::system::programs::{Run, agent, seconds};

/// Segments for which the volume must have room.
const ROOM: u64 = 64;

/// Moves a segment that was fetched ahead to the target. False if there is none within the limit.
pub fn take(asked: WalFile, target: &Path, processes: u8, limit: Option<Duration>) -> Result<bool> {
    // Nothing is taken from an earlier server, which may have had other data or another repository.
    let server = POSTMASTER.text()?;
    let (pid, started) = server.lines().next().zip(server.lines().nth(2)).context("no server runs")?;
    let spool = PREFETCHED.join(format!("{pid}-{started}"));
    let at = |segment: WalFile| spool.join(segment.to_string());
    let last = WalFile::parse(&spool.join("asked").text()?);
    let previous = last.filter(|last| last.after(1) == asked);
    if last != Some(asked) && previous.is_none() {
        PREFETCHED.remove()?;
        spool.make_directory()?;
    }
    spool.join("asked").put(asked.to_string())?;

    // A repeated request neither starts a download, nor waits again for one that may hang.
    if let Some(previous) = previous {
        let room = DATA.space().map_or(0, |space| space.room().cast_unsigned());
        ahead(asked, processes, room).try_for_each(|segment| start(segment, &spool))?;
        at(previous).remove().and(at(previous).with("lock").remove())?;
        if !at(asked).has()? {
            lock(&at(asked).with("lock").appender()?, File::try_lock, limit.unwrap_or(Duration::MAX))?;
        }
    }
    Ok(at(asked).rename(target).is_ok())
}

/// The segments that are fetched after one, to a volume with room for so many bytes.
fn ahead(asked: WalFile, processes: u8, room: u64) -> impl Iterator<Item = WalFile> {
    (1..=processes).filter(move |_| room / SEGMENT >= ROOM).map(move |count| asked.after(count.into()))
}

/// Starts to fetch a segment, unless that was tried. The new process has the lock as its input, and so holds it until it ends.
fn start(segment: WalFile, spool: &Path) -> Result<()> {
    let path = spool.join(segment.to_string());
    if let Ok(lock) = File::create_new(path.with("lock")) {
        lock.try_lock()?;
        let mut download = agent(&["prefetch", &segment.to_string(), &path.to_string_lossy()]);
        // The caller meets each error again.
        download.stdin(lock).stdout(Stdio::null()).stderr(Stdio::null()).start()?;
    }
    Ok(())
}

pub fn download(name: &str, path: &str) -> Result<i32> {
    let part = format!("{path}.{}", std::process::id());
    let code = Repository::of_instance().command(&["archive-get", name, &part]).passing(seconds(60))?;
    if code == 0 { Path::new(&part).rename(path.as_ref()) } else { Path::new(&part).remove() }.map(|()| code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_fetched_ahead_to_a_volume_with_little_room() {
        let asked = WalFile { timeline: 1, segment: Some(4) };
        for (room, expected) in [(1 << 30, &[5, 6][..]), ((1 << 30) - 1, &[]), (0, &[])] {
            assert_eq!(Vec::from_iter(ahead(asked, 2, room).filter_map(|it| it.segment)), expected, "{room}");
        }
    }
}
