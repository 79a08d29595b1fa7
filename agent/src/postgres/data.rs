//! Reads the data of an instance, whose server need not run.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use anyhow::{Context, Result, bail};
use multigres_agent::wal::{self, History, Position, WalFile};

use crate::paths::{ARCHIVE_STATUS, BACKUP_LABEL, DATA, SLOTS, WAL};
use crate::system::files::Files;
use crate::system::programs::{Run, in_english};

/// The output of `pg_controldata`.
pub struct Control(String);

impl Control {
    pub fn read() -> Result<Self> {
        in_english("pg_controldata").arg(&*DATA).answer().map(Self).context("cannot read the control file")
    }

    pub fn get<T: FromStr>(&self, name: &str) -> Result<T> {
        let value =
            self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')?.trim().parse().ok());
        value.with_context(|| format!("cannot read {name:?} in the control file"))
    }

    pub fn position(&self, name: &str) -> Result<Position> {
        Position::parse(&self.get::<String>(name)?).with_context(|| format!("{name:?} is not a position"))
    }
}

pub fn major() -> Result<u32> {
    DATA.join("PG_VERSION").text()?.trim().parse().context("cannot read the version of the data")
}

/// True while data from a backup or a rewind is not consistent yet.
pub fn is_restoring() -> Result<bool> {
    Ok(BACKUP_LABEL.has()? || Control::read()?.position("Backup start location")? != Position(0))
}

/// True if the data last came from a rewind.
pub fn is_rewound() -> Result<bool> {
    let label = if BACKUP_LABEL.has()? { BACKUP_LABEL.clone() } else { BACKUP_LABEL.with("old") };
    label.has_line("BACKUP METHOD: pg_rewind")
}

pub fn path_of(file: WalFile) -> PathBuf {
    WAL.join(file.to_string())
}

/// The files in `pg_wal`, the newest last.
fn files() -> Result<impl DoubleEndedIterator<Item = WalFile>> {
    Ok(WAL.names()?.into_iter().filter_map(|name| WalFile::parse(&name)))
}

/// The history files, the newest last. The first timeline has none.
pub fn histories() -> Result<Vec<WalFile>> {
    Ok(files()?.filter(|file| file.segment.is_none()).collect())
}

/// The files that are named like segments, the newest last.
pub fn segments() -> Result<Vec<WalFile>> {
    Ok(files()?.filter(|file| file.segment.is_some()).collect())
}

pub fn history(file: WalFile) -> Result<History> {
    let text = std::fs::read(path_of(file)).with_context(|| format!("cannot read {file}"))?;
    Ok(wal::history(&String::from_utf8_lossy(&text)))
}

/// The file that tells if the archiver is `ready` or `done` with another.
pub fn status_of(file: WalFile, state: &str) -> PathBuf {
    ARCHIVE_STATUS.join(format!("{file}.{state}"))
}

/// The files with which the archiver is `ready` or `done`, the newest last.
pub fn with_status(state: &str) -> Result<Vec<WalFile>> {
    let file = |name: &String| WalFile::parse(name.strip_suffix(state)?.strip_suffix('.')?);
    Ok(ARCHIVE_STATUS.names()?.iter().filter_map(file).collect())
}

/// True if `pg_wal` has this segment. A file that waits to be used again has another position in its header.
pub fn has_segment(segment: WalFile) -> Result<bool> {
    let (path, mut address) = (path_of(segment), [0; 8]);
    if !path.has_content()? {
        return Ok(false);
    }
    File::open(path)
        .and_then(|file| file.read_at(&mut address, 8))
        .with_context(|| format!("cannot read {segment}"))?;
    Ok(u64::from_ne_bytes(address) == segment.start().0)
}

/// The newest segment that the data has begun.
pub fn last_segment() -> Result<Option<WalFile>> {
    for segment in segments()?.into_iter().rev() {
        if has_segment(segment)? {
            return Ok(Some(segment));
        }
    }
    Ok(None)
}

/// True if this instance's own copy of a segment has a record from a position on.
pub fn goes_beyond(segment: WalFile, position: Position) -> Result<bool> {
    let path = path_of(segment);
    if !path.has()? {
        return Ok(false);
    }
    let ended =
        in_english("pg_waldump").arg(format!("--start={position}")).arg("--limit=1").arg(path).ended()?;
    let said = ended.said();
    // The WAL ends before that position or within its record, or the file was never written. The code is that of any error.
    let ends = ["could not find", "error in WAL record", "WAL segment size"]
        .iter()
        .any(|words| said.contains(words));
    match ended.code {
        _ if said.contains("rmgr:") => Ok(true),
        0 => Ok(false),
        1 if ends => Ok(false),
        _ => bail!("cannot read segment {segment}: {said}"),
    }
}

/// The position at which a file first differs from this instance's copy of a segment. None if they are equal.
pub fn differs_at(segment: WalFile, other: &Path) -> Result<Option<Position>> {
    let (own, other) = (path_of(segment).bytes()?, other.bytes()?);
    match own.iter().zip(&other).position(|(own, other)| own != other) {
        Some(offset) => Ok(Some(Position(segment.start().0 + offset as u64))),
        None if own.len() == other.len() && !own.is_empty() => Ok(None),
        None => bail!("a copy of segment {segment} is incomplete"),
    }
}

/// Marks the slots as those of a primary. The operator drops them once the instance follows another one.
pub fn mark_slots() -> Result<()> {
    let slots = SLOTS.names()?.into_iter().map(|name| SLOTS.join(name));
    slots.filter(|slot| slot.is_dir()).try_for_each(|slot| slot.join("of-primary").touch())
}
