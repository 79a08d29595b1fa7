//! The result of the Job that looks for a shard's own backups, from the message that `src/pod/jobs/recovery.sh` leaves.

use crate::build::restore::NO_BACKUPS;
use crate::fields::values;

const NEEDS_BYTES: &str = "needs-bytes";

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
        let needed = values(message, NEEDS_BYTES).find_map(|bytes| bytes.parse::<i64>().ok());
        let is_text = |line: &&str| values(line, NEEDS_BYTES).next().is_none();
        Self {
            text: message.lines().filter(is_text).collect::<Vec<_>>().join("\n"),
            is_empty: message == NO_BACKUPS,
            needed_bytes: needed.map(|bytes| ((bytes >> 20) + 1) << 20),
        }
    }
}
