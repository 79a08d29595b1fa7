//! Logs that are kept after a test run, for checks of the whole run.
//!
//! The directory of a control plane is removed at its end, and a shared control plane ends only with the process.
//! So the logs for later checks are written to another directory from the start.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

use crate::state::absent_is_fine;

/// The logs of a test program.
#[derive(Debug)]
pub struct Evidence {
    directory: PathBuf,
    count: AtomicU32,
}

impl Evidence {
    /// The directory for the logs of `program` below `root`. Its previous logs are removed, except those of runs with
    /// another value of the environment variable `EVIDENCE_OF`.
    pub fn of(root: &Path, program: &str) -> io::Result<Self> {
        let directory =
            root.join(program).with_extension(std::env::var_os("EVIDENCE_OF").unwrap_or_default());
        absent_is_fine(fs::remove_dir_all(&directory))?;
        fs::create_dir_all(&directory)?;
        Ok(Self { directory, count: AtomicU32::new(0) })
    }

    /// The path for a new log, which is named after the program that writes it.
    pub fn log(&self, writer: &str) -> PathBuf {
        let number = self.count.fetch_add(1, Ordering::Relaxed);
        self.directory.join(format!("{number}.{writer}.log"))
    }
}

/// All logs below `root` that were written by `writer`.
pub fn logs(root: &Path, writer: &str) -> io::Result<Vec<PathBuf>> {
    let mut logs = Vec::new();
    for program in fs::read_dir(root)? {
        for log in fs::read_dir(program?.path())? {
            logs.push(log?.path());
        }
    }
    let ending = format!(".{writer}.log");
    logs.retain(|log| log.to_string_lossy().ends_with(&ending));
    logs.sort();
    Ok(logs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_run_of_a_test_program_replaces_its_old_logs() {
        let root = tempfile::tempdir().unwrap();
        let first = Evidence::of(root.path(), "one").unwrap();
        for writer in ["audit", "operator", "audit"] {
            fs::write(first.log(writer), "").unwrap();
        }
        fs::write(Evidence::of(root.path(), "other").unwrap().log("audit"), "").unwrap();
        assert_eq!(logs(root.path(), "audit").unwrap().len(), 3);
        assert_eq!(logs(root.path(), "operator").unwrap(), [root.path().join("one/1.operator.log")]);
        Evidence::of(root.path(), "one").unwrap();
        assert_eq!(logs(root.path(), "audit").unwrap(), [root.path().join("other/0.audit.log")]);
    }
}
