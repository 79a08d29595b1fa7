//! Reads the log of a recovery. PostgreSQL tells only there why one has ended, and it is made to write English.

use std::path::Path;

use anyhow::Result;

use super::Ending;
use crate::postgres::last_error;
use crate::system::files::Files;

const LAST_COMMIT: &str = "last completed transaction was at log time ";

pub struct Log(pub String);

impl Log {
    pub fn read(file: &Path) -> Result<Self> {
        file.text().map(Self)
    }

    pub fn last_commit(&self) -> Option<String> {
        self.0.lines().rev().find_map(|line| Some(line.split_once(LAST_COMMIT)?.1.to_owned()))
    }

    /// The lines that a later part of the same recovery may not repeat.
    pub fn commits(&self) -> String {
        self.0.split_inclusive('\n').filter(|line| line.contains(LAST_COMMIT)).collect()
    }

    fn restored(&self) -> impl DoubleEndedIterator<Item = &str> {
        self.0.lines().filter_map(|line| line.split_once("restored log file \"")?.1.split('"').next())
    }

    pub fn last_restored(&self) -> Option<String> {
        self.restored().next_back().map(str::to_owned)
    }

    pub fn has_restored(&self, name: &str) -> bool {
        self.restored().any(|restored| restored == name)
    }

    /// Why WAL was not replayed. PostgreSQL treats WAL that it cannot fetch or read as the end of the WAL.
    pub fn unread(&self) -> Option<String> {
        // The name of a restore point may look like an error.
        let names_point = |line: &str| {
            let message = line.split_once("LOG:").map_or("", |(_, message)| message.trim_start());
            ["starting point-in-time recovery to \"", "recovery stopping at restore point \""]
                .iter()
                .any(|it| message.starts_with(it))
        };
        let lines = || self.0.lines().filter(|line| !names_point(line));
        if let Some(error) = lines().rfind(|line| line.contains(" ERROR: [")) {
            return Some(format!(
                "WAL cannot be fetched: {}",
                last_error(error.trim_start()).unwrap_or_default()
            ));
        }
        // Only zeros are a real end: an abandoned timeline ends with them.
        let is_damage = |message: &&str| {
            ["invalid ", "incorrect ", "unexpected ", "out-of-sequence "]
                .iter()
                .any(|word| message.contains(word))
                && !message.ends_with("got 0")
                && !message.contains("magic number 0000 ")
        };
        let messages =
            lines().filter_map(|line| Some(line.split_once("LOG: ")?.1.trim_start())).filter(is_damage);
        Some(messages.map(|message| format!("WAL is damaged: {message}")).collect::<Vec<_>>().join("\n"))
            .filter(|it| !it.is_empty())
    }

    /// The reason why the server has exited. `has_others` is true if it may try another backup.
    pub fn ending(&self, has_others: bool) -> Ending {
        let why = self.unread().or_else(|| last_error(&self.0));
        match why.unwrap_or_else(|| "PostgreSQL has exited without an error message".to_owned()) {
            why if has_others && self.0.contains("WAL ends before end of online backup") => {
                Ending::Unusable(why)
            }
            why if why == "recovery ended before configured recovery target was reached" => Ending::Unreached,
            why => Ending::Failed(why),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_zeros_are_the_end_of_the_wal() {
        for (line, expected) in [
            ("LOG:  invalid record length at 0/3000100: expected at least 24, got 0", None),
            ("LOG:  invalid magic number 0000 in WAL segment 1", None),
            ("LOG:  starting point-in-time recovery to \"invalid ERROR: [x\"", None),
            ("LOG:  recovery stopping at restore point \"unexpected x\", time 1", None),
            (
                "LOG:  incorrect resource manager data checksum in record",
                Some("WAL is damaged: incorrect resource"),
            ),
            ("LOG:  invalid magic number 1234 in WAL segment 1", Some("WAL is damaged: invalid magic")),
            ("P00  ERROR: [039]: 403", Some("WAL cannot be fetched: 403")),
        ] {
            let unread = Log(format!("[7] LOG:  redo starts\n[7] {line}\n")).unread();
            assert_eq!(unread.is_some(), expected.is_some(), "{line}");
            assert!(unread.unwrap_or_default().starts_with(expected.unwrap_or_default()), "{line}");
        }
    }
}
