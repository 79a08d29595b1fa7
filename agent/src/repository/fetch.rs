//! Copies a backup to the data volume, and tells how far a copy has come.

use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use anyhow::Result;
use multigres_agent::reports::Progress;

use super::{Failure, Repository, cause};
use crate::paths::DATA;
use crate::system::files::Files;
use crate::system::now;
use crate::system::programs::Run;

pub const LOG: &str = "multigres-restore.log";

impl Repository {
    /// Copies a backup or its missing part, and prints the progress. The log is in `directory`. Returns the name of the backup.
    pub fn fetch(&self, directory: &Path, options: &[&str]) -> Result<String> {
        let (log, began) = (directory.join(LOG), now());
        log.put("")?;
        // pgBackRest resumes only in a directory that it recognizes.
        if !DATA.join("PG_VERSION").has()? && !DATA.join("backup.manifest").has()? {
            DATA.remove()?;
        }
        let (running, ended) = channel::<()>();
        let (repository, read) = (self.clone(), directory.to_owned());
        std::thread::spawn(move || {
            let mut total = None;
            while ended.recv_timeout(Duration::from_secs(5)) == Err(RecvTimeoutError::Timeout) {
                total = total.or_else(|| repository.size_of(&fetched(&read).ok()?));
                if let Some(total) = total {
                    say!("{}", progress(&read.join(LOG), total, began));
                }
            }
        });
        let mut restore =
            self.command(&[&["--delta", "--log-level-file=detail"], options, &["restore"]].concat());
        let code = restore.env("PGBACKREST_LOG_PATH", directory).passing(None)?;
        drop(running);
        if code != 0 {
            let cause = cause(&log.tail(1 << 16)?)
                .unwrap_or_else(|| format!("pgBackRest has ended with code {code}"));
            return Err(Failure { code, cause }.into());
        }
        fetched(directory)
    }

    fn size_of(&self, label: &str) -> Option<i64> {
        self.info().ok()?.backup.iter().find(|backup| backup.label == label)?.info.size.try_into().ok()
    }
}

/// The name of the backup that the last copy has chosen.
pub fn fetched(directory: &Path) -> Result<String> {
    use std::io::BufRead;
    let log = std::io::BufReader::new(std::fs::File::open(directory.join(LOG))?);
    let name = |line: String| Some(line.split_once("restore backup set ")?.1.split(',').next()?.to_owned());
    Ok(log.lines().map_while(Result::ok).find_map(name).unwrap_or_default())
}

/// How far pgBackRest has copied a database of a size, from its log at the level `detail`.
pub fn progress(log: &Path, total: i64, began: i64) -> Progress {
    let share = share(&log.tail(1 << 16).unwrap_or_default());
    let bytes = i128::from(total) * i128::from(share) / 10_000;
    Progress { bytes: bytes.try_into().unwrap_or(total), total, seconds: now() - began }
}

/// The last percentage in a log, in hundredths.
fn share(log: &str) -> u16 {
    let of_line = |line: &str| line.rsplit_once("%)")?.0.rsplit_once(", ")?.1.replace('.', "").parse().ok();
    log.lines().rev().find_map(of_line).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_share_is_that_of_the_last_file() {
        let log = "restore file a (8KB, 0.50%) checksum 1\nrestore file b, c (bundle 1/0, 8KB, 25.07%)\nsync path (a)\n";
        assert_eq!((super::share(log), super::share("begin")), (2507, 0));
    }
}
