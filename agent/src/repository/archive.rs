//! Finds the newest WAL in the archive, without listing all of it.

use anyhow::Result;
use multigres_agent::wal::WalFile;

use super::Repository;

pub const ROOT: &str = "archive/multigres";

/// A segment in the archive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Archived {
    pub file: WalFile,
    /// The SHA-1 of its content.
    pub checksum: String,
    /// The time at which it was written, by the clock of the repository.
    pub time: i64,
}

/// Reads the name of a file in the archive, and its checksum. An interrupted upload leaves one with a further suffix.
pub fn parse(name: &str) -> Option<(WalFile, &str)> {
    let (file, rest) = name.split_once('-').unwrap_or((name, ""));
    let (checksum, compression) = rest.split_once('.').unwrap_or((rest, ""));
    WalFile::parse(file).filter(|_| !compression.contains('.') && compression != "tmp").zip(Some(checksum))
}

/// True for the name of the directory of one database, such as `17-1`.
pub fn is_version(name: &str) -> bool {
    name.split_once('-').is_some_and(|(major, id)| [major, id].iter().all(|it| it.parse::<u32>().is_ok()))
}

/// True for the name of a directory of 256 segments.
pub fn is_directory(name: &str) -> bool {
    name.len() == 16 && u64::from_str_radix(name, 16).is_ok()
}

impl Repository {
    fn versions(&self) -> Result<impl Iterator<Item = String>> {
        Ok(self
            .list(ROOT)?
            .into_keys()
            .rev()
            .filter(|name| is_version(name))
            .map(|name| format!("{ROOT}/{name}")))
    }

    pub fn newest_archived(&self) -> Result<Option<Archived>> {
        Ok(self.archived_before("~", 1)?.pop())
    }

    /// So many segments whose names are before this one, the newest first. An interrupted push may leave a directory without one.
    pub fn archived_before(&self, name: &str, count: usize) -> Result<Vec<Archived>> {
        let (repository, mut found) = (self.clone().with("IO_TIMEOUT", "10"), Vec::new());
        for version in repository.versions()? {
            for directory in
                repository.list(&version)?.keys().rev().filter(|it| is_directory(it) && it.as_str() < name)
            {
                let entries = repository.list(&format!("{version}/{directory}"))?;
                let segments = entries.iter().rev().filter(|(other, _)| other.as_str() < name).filter_map(
                    |(name, entry)| {
                        parse(name).map(|(file, checksum)| Archived {
                            file,
                            checksum: checksum.to_owned(),
                            time: entry.time,
                        })
                    },
                );
                found.extend(segments.take(count - found.len()));
                if found.len() == count {
                    return Ok(found);
                }
            }
        }
        Ok(found)
    }

    pub fn has_history(&self, timeline: u32) -> Result<bool> {
        let repository = self.clone().with("IO_TIMEOUT", "10");
        for version in repository.versions()? {
            if repository.list(&version)?.contains_key(&WalFile::history(timeline).to_string()) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_complete_segments_and_histories_count() {
        for (suffix, counts) in [
            ("-ab.zst", true),
            ("-ab", true),
            ("-ab.zst.pgbackrest.tmp", false),
            ("-ab.pgbackrest.tmp", false),
            (".partial-ab.zst", false),
            (".00000028.backup", false),
        ] {
            let expected = counts.then_some((WalFile { timeline: 1, segment: Some(255) }, "ab"));
            assert_eq!(parse(&format!("0000000100000000000000FF{suffix}")), expected, "{suffix}");
        }
        assert_eq!(parse("00000002.history"), Some((WalFile::history(2), "")));
        assert_eq!(parse("00000002.history.pgbackrest.tmp"), None);
    }
}
