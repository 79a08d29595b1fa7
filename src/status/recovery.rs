//! The result of the Job that looks for a shard's own backups, from the message that its agent leaves.

use multigres_agent::reports::{NEEDS_BYTES, NO_BACKUPS};

/// The fields of a Job's message, and the rest.
#[derive(Debug, PartialEq, Eq)]
pub struct Outcome {
    /// The sentences, which are only for people.
    pub text: String,
    /// True if the repository has no backups.
    pub is_empty: bool,
    /// The size of a volume for the backup, in whole mebibytes, if that of the Job is too small.
    pub needed_bytes: Option<i64>,
}

impl Outcome {
    /// Reads a termination message.
    pub fn read(message: &str) -> Self {
        let needed = message.lines().find_map(|line| line.strip_prefix(NEEDS_BYTES)?.parse::<i64>().ok());
        let is_text = |line: &&str| !line.starts_with(NEEDS_BYTES);
        Self {
            text: message.lines().filter(is_text).collect::<Vec<_>>().join("\n"),
            is_empty: message == NO_BACKUPS,
            needed_bytes: needed.map(|bytes| ((bytes >> 20) + 1) << 20),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_messages_are_read() {
        for (message, text, is_empty, needed_bytes) in [
            ("the repository is empty", "the repository is empty", true, None),
            ("backup 1F", "backup 1F", false, None),
            ("no room\nneeds-bytes=1048577", "no room", false, Some(2 << 20)),
        ] {
            assert_eq!(Outcome::read(message), Outcome { text: text.to_owned(), is_empty, needed_bytes });
        }
    }
}
