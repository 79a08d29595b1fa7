//! Reads a share of the repository again, because its storage can damage a file long after it was verified.
//!
//! Each call reads the newest WAL, and goes on with a round through all WAL and one through all backups, from the newest file back.

use std::path::Path;

use anyhow::{Result, ensure};
use multigres_agent::calls::Reread;
use multigres_agent::info::{Info, State};
use multigres_agent::wal::SEGMENT;
use serde::{Deserialize, Serialize};

use super::stored::{self, MANIFEST, Mismatch};
use crate::paths::VOLUME;
use crate::repository::archive::Archived;
use crate::repository::{Failure, Repository, code_of};
use crate::system::files::Files;
use crate::system::{now, sha1};

/// The most new segments of a call, and the most old ones.
const SEGMENTS: usize = 16;
/// The most files of backups in a call.
const FILES: usize = 64;
/// The number of calls in a week, which read all backups. A call reads more if that is less than [`BYTES`].
const SHARES: u64 = 7 * 24 * 12;
const BYTES: u64 = 32 << 20;
/// Seconds after which a round begins again without a new backup.
const DAY: i64 = 24 * 3600;
/// The code of pgBackRest for a file that does not exist.
const MISSING: i32 = 55;
/// Its codes for a file that cannot be unpacked, transferred, opened, read or decrypted.
const UNREADABLE: [i32; 5] = [29, 39, 41, 42, 95];
/// A name after all others.
const TOP: &str = "~";

#[derive(Default, Serialize, Deserialize)]
struct Memory {
    /// The newest segment that was read.
    newest: String,
    wal: Round,
    backups: Round,
}

#[derive(Default, Serialize, Deserialize)]
struct Round {
    /// The last file that was read. None once the round has ended.
    last: Option<String>,
    /// Its beginning, and the newest backup at that time.
    began: (i64, String),
}

impl Round {
    /// The name before which the round goes on. One that has ended waits for a new backup, or for a day.
    fn resume(&mut self, backup: &str, now: i64) -> Option<String> {
        if self.last.is_none() && (self.began.1 != backup || (now - self.began.0).abs() >= DAY) {
            *self = Self { last: Some(TOP.to_owned()), began: (now, backup.to_owned()) };
        }
        self.last.take()
    }
}

pub fn run(repository: &Repository, directory: &Path) -> Result<Reread> {
    let (info, file, mut read) = (repository.info()?, directory.join(".rounds.json"), Reread::new());
    let Some(backup) = info.backup.last() else { return Ok(read) };
    let mut memory: Memory = serde_json::from_slice(&file.bytes()?).unwrap_or_default();

    // pgBackRest reports a copy without room like a segment that it cannot read.
    ensure!(VOLUME.space()?.room().cast_unsigned() > 8 * SEGMENT, "the data volume is too full");
    let name = |segment: &Archived| segment.file.to_string();
    let mut segments = repository.archived_before(TOP, SEGMENTS)?;
    segments.retain(|segment| name(segment) > memory.newest);
    memory.newest = segments.first().map_or(memory.newest, name);
    if let Some(last) = memory.wal.resume(&backup.label, now()) {
        let old = repository.archived_before(&last, SEGMENTS)?;
        memory.wal.last = old.get(SEGMENTS - 1).map(name);
        segments.extend(old);
    }
    segments.sort_by_key(|segment| segment.file);
    segments.dedup();
    for segment in segments {
        let verdict = judge(repository, || check_segment(repository, &segment, &directory.join("segment")))?;
        read.extend(verdict.map(|is_sound| (name(&segment), is_sound)));
    }
    if let Some(last) = memory.backups.resume(&backup.label, now()) {
        memory.backups.last = read_backups(repository, &info, &last, &mut read)?;
    }
    file.replace(serde_json::to_vec(&memory)?)?;
    Ok(read)
}

/// Reads the files before the `last` one. Returns the one after which its share is used up.
fn read_backups(
    repository: &Repository,
    info: &Info,
    last: &str,
    read: &mut Reread,
) -> Result<Option<String>> {
    let all: u64 = info.backup.iter().map(|backup| backup.info.repository.delta).sum();
    let (mut bytes, mut files) = (BYTES.max(all / SHARES), FILES);
    // A label with a slash would sort after those that build on it.
    let (last_label, last_path) = last.split_once('/').unwrap_or((last, ""));
    for label in
        info.backup.iter().rev().map(|backup| backup.label.as_str()).filter(|label| *label <= last_label)
    {
        let mut stored = None;
        let has_manifest =
            judge(repository, || stored::list(repository, label).map(|files| stored = Some(files)))?;
        read.extend(has_manifest.map(|is_sound| (format!("{label}/{MANIFEST}"), is_sound)));
        let rest =
            stored.iter().flatten().rev().filter(|(path, _)| label < last_label || path.as_str() < last_path);
        for (path, parts) in rest {
            let name = format!("{label}/{path}");
            let verdict = judge(repository, || stored::check_file(repository, label, path, parts))?;
            read.extend(verdict.map(|is_sound| (name.clone(), is_sound)));
            (bytes, files) = (bytes.saturating_sub(parts.iter().map(|(_, size, _)| size).sum()), files - 1);
            if bytes == 0 || files == 0 {
                return Ok(Some(name));
            }
        }
    }
    Ok(None)
}

/// True if a file is sound. None if it is gone, which is a matter for the surveys. It is damaged if two readings fail, while the
/// index can be read after each. So the fault is not that of the network or of the keys.
fn judge(repository: &Repository, mut check: impl FnMut() -> Result<()>) -> Result<Option<bool>> {
    for _ in 0..2 {
        let Err(error) = check() else { return Ok(Some(true)) };
        let is_of_file =
            error.is::<Mismatch>() || code_of(&error).is_some_and(|code| UNREADABLE.contains(&code));
        if code_of(&error) == Some(MISSING) {
            return Ok(None);
        } else if !is_of_file || repository.info()?.state() != State::WithBackups {
            return Err(error);
        }
    }
    Ok(Some(false))
}

/// pgBackRest does not compare a segment that it fetches with the checksum in its name.
fn check_segment(
    repository: &Repository,
    Archived { file, checksum, .. }: &Archived,
    copy: &Path,
) -> Result<()> {
    let content = repository.get(*file, copy).and_then(|exists| exists.then(|| copy.bytes()).transpose());
    copy.remove()?;
    let content = content?.ok_or(Failure { code: MISSING, cause: format!("the archive has no {file}") })?;
    ensure!(sha1(&content) == *checksum, Mismatch);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_round_ends_before_the_next_begins_after_a_backup_or_a_day() {
        let mut round = Round::default();
        assert_eq!(round.resume("1F", 0).as_deref(), Some(TOP));
        round.last = Some("b".to_owned());
        assert_eq!(round.resume("2F", 2 * DAY).as_deref(), Some("b"));
        assert_eq!(round.resume("2F", 2 * DAY).as_deref(), Some(TOP));
        assert_eq!(round.resume("2F", 3 * DAY - 1), None);
        assert_eq!(round.resume("2F", 3 * DAY).as_deref(), Some(TOP));
    }
}
