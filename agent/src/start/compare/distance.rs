//! Compares the WAL of the data with that of the archive.

use std::path::{Path, PathBuf};

use anyhow::{Result, bail, ensure};
use multigres_agent::wal::{self, Position, WalFile};

use crate::paths::STANDBY_SIGNAL;
use crate::postgres::data;
use crate::repository::Repository;
use crate::repository::archive::Archived;
use crate::system::files::Files;
use crate::system::programs::{Run, find, in_english};
use crate::system::sha1;

/// The first bytes of a segment say how it continues the one before.
const HEADER: u64 = 24;

/// Data that lacks a part of the newest segment of the archive.
pub struct Distance<'a> {
    pub newest: Archived,
    /// The newest segment that the data has begun.
    pub last: Option<WalFile>,
    repository: &'a Repository,
    directory: &'a Path,
}

impl<'a> Distance<'a> {
    /// None if the data has all of the archive.
    pub fn to(newest: Archived, repository: &'a Repository, directory: &'a Path) -> Result<Option<Self>> {
        let last = data::last_segment()?;
        let differs = || {
            let own =
                data::has_segment(newest.file)?.then(|| data::path_of(newest.file).bytes()).transpose()?;
            Ok(own.is_some_and(|own| sha1(&own) != newest.checksum))
        };
        let is_behind = is_behind(last, newest.file, STANDBY_SIGNAL.has()?, differs)?;
        Ok(is_behind.then_some(Self { newest, last, repository, directory }))
    }

    fn get(&self, file: WalFile) -> Result<PathBuf> {
        let copy = self.directory.join("file");
        self.directory.make_directory()?;
        ensure!(self.repository.get(file, &copy)?, "the archive has no {file}");
        Ok(copy)
    }

    /// The position at which the archive leaves the timeline of a segment: None if it does not, and 0 if it never had it.
    fn fork(&self, last: WalFile) -> Result<Option<Position>> {
        if self.newest.file.timeline == last.timeline {
            return Ok(None);
        }
        let history = wal::history(&self.get(WalFile::history(self.newest.file.timeline))?.text()?);
        Ok(Some(history.get(&last.timeline).copied().unwrap_or_default()))
    }

    /// True if the archive is known to have the whole of the last segment, on its timeline.
    pub fn has_more_of_timeline(&self) -> bool {
        self.last
            .is_some_and(|last| self.fork(last).is_ok_and(|fork| fork.is_none_or(|fork| fork >= last.end())))
    }

    /// True if the archive continues the WAL of the data, and false if the data has other WAL. None if the archive cannot tell.
    pub fn is_continued(&self) -> Result<Option<bool>> {
        let Some(last) = self.last else { return Ok(None) };
        let difference = self.fork(last).and_then(|fork| match fork {
            Some(fork) if fork < last.end() => Ok(Some(fork)),
            _ => data::differs_at(last, &self.get(last)?),
        });
        Ok(match difference.inspect_err(|error| warn!("{error:#}")) {
            Err(_) => None,
            Ok(None) => Some(true),
            Ok(Some(position)) => {
                Some(position.0 >= last.start().0 + HEADER && !data::goes_beyond(last, position)?)
            }
        })
    }
}

/// True if data whose last segment is this lacks a part of the newest one of the archive. A standby that has gone beyond that one
/// may have other bytes after its last record.
fn is_behind(
    last: Option<WalFile>,
    newest: WalFile,
    is_standby: bool,
    differs: impl FnOnce() -> Result<bool>,
) -> Result<bool> {
    match last {
        Some(last) if last.timeline > newest.timeline || (last > newest && is_standby) => Ok(false),
        Some(last) if last >= newest => differs(),
        _ => Ok(true),
    }
}

/// True if the WAL of the data is known to end before a position.
pub fn ends_before(position: Position) -> Result<bool> {
    let Some(last) = data::last_segment()?.filter(|last| position > last.start()) else { return Ok(false) };
    if position > last.end() {
        return Ok(true);
    } else if find("pg_waldump").next().is_none() {
        return Ok(false);
    }
    let ended = in_english("pg_waldump")
        .args(["--quiet", &format!("--end={position}")])
        .arg(data::path_of(last))
        .ended()?;
    match ended.said() {
        _ if ended.code == 0 => Ok(false),
        said if said.contains("error in WAL record") => Ok(true),
        // No record begins in this part of the segment.
        said if said.contains("could not find a valid record") => Ok(false),
        said => bail!("cannot read segment {last}: {said}"),
    }
}

#[cfg(test)]
mod tests {
    use anyhow::Context;

    use super::*;

    #[test]
    fn data_is_behind_unless_it_has_the_newest_archived_segment_or_a_later_timeline() {
        let segment = |(timeline, number)| WalFile { timeline, segment: Some(number) };
        for (last, is_standby, differs, expected) in [
            (None, false, None, Some(true)),
            (Some((2, 4)), false, None, Some(true)),
            (Some((1, 9)), true, None, Some(true)),
            (Some((3, 1)), false, None, Some(false)),
            (Some((2, 5)), true, Some(false), Some(false)),
            (Some((2, 5)), true, Some(true), Some(true)),
            (Some((2, 5)), true, None, None),
            (Some((2, 6)), true, Some(true), Some(false)),
            (Some((2, 6)), false, Some(true), Some(true)),
            (Some((2, 6)), false, None, None),
        ] {
            let found =
                is_behind(last.map(segment), segment((2, 5)), is_standby, || differs.context("unknown"));
            assert_eq!(found.ok(), expected, "{last:?} {is_standby} {differs:?}");
        }
    }
}
