//! The lines that the agent prints for the operator, which reads them in the log of a container or in its last words.
//!
//! Pods and Jobs outlive their operator, so a released line never changes.

use std::fmt;

/// The result of a recovery that has found an empty repository.
pub const NO_BACKUPS: &str = "the repository is empty";
/// The beginning of the line with which a recovery asks for a larger volume.
pub const NEEDS_BYTES: &str = "needs-bytes=";

/// A step during which PostgreSQL answers no query.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub enum Step {
    /// The replay of WAL after a start.
    Recovery,
    /// A run of `pg_rewind`.
    Rewind,
    /// The checkpoint before a shutdown.
    Checkpoint,
    /// A shutdown.
    Shutdown,
}

/// The state of a step that has not ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Advance {
    /// The step.
    pub step: Step,
    /// Its beginning, in seconds since 1970.
    pub began: i64,
    /// The second of its last progress.
    pub advanced: i64,
    /// The bytes that are done, or 0 if that is unknown.
    pub bytes: i64,
    /// All bytes, or 0 if that is unknown.
    pub total: i64,
}

/// The size and the use of a file system.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Space {
    /// Bytes of a block.
    pub block: i64,
    /// Number of all blocks.
    pub all: i64,
    /// Number of the free ones.
    pub free: i64,
    /// Number of those that are not reserved for root.
    pub available: i64,
}

impl Space {
    /// Reads the four numbers.
    pub fn parse(line: &str) -> Option<Self> {
        let [block, all, free, available] = numbers(line)?;
        Some(Self { block, all, free, available })
    }

    /// The bytes that can still be written.
    pub fn room(self) -> i64 {
        self.block.saturating_mul(self.available)
    }

    /// The bytes of the whole.
    pub fn size(self) -> i64 {
        self.block.saturating_mul(self.all)
    }
}

impl fmt::Display for Space {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {} {}", self.block, self.all, self.free, self.available)
    }
}

/// The end of a server that nobody has stopped.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct End {
    /// Its time, in seconds since 1970.
    pub at: i64,
    /// Its cause.
    pub cause: Cause,
}

/// The reason why a server has ended, or has not started.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Cause {
    /// The kernel has killed one of its processes, because the container lacked memory.
    Memory,
    /// PostgreSQL has said why.
    Message {
        /// Its words.
        text: String,
        /// Its advice.
        hint: Option<String>,
        /// True if a new pod would meet the same cause.
        lasts: bool,
    },
    /// Its log has no reason.
    Unknown,
}

/// A line in the log of PostgreSQL's container. The lines of PostgreSQL begin with another word, so no client can write one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Report {
    /// A step goes on.
    Advance(Advance),
    /// The step that began at this time has ended.
    Ended(i64),
    /// The data cannot be rewound, for this reason.
    Unrewindable(String),
    /// The data volume at a start. If it is full, no server runs that the operator could ask.
    Space(Space),
    /// The server before this start has failed.
    Failed(End),
}

impl Report {
    /// The reports in a log.
    pub fn all(log: &str) -> impl DoubleEndedIterator<Item = Self> {
        log.lines().filter_map(Self::parse)
    }

    fn parse(line: &str) -> Option<Self> {
        let (word, rest) = line.strip_prefix("multigres: ")?.split_once(' ')?;
        Some(match word {
            "ended" => Self::Ended(rest.parse().ok()?),
            "unrewindable" => Self::Unrewindable(rest.to_owned()),
            "failed" => Self::Failed(serde_json::from_str(rest).ok()?),
            "space" => Self::Space(Space::parse(rest)?),
            _ => {
                let [began, advanced, bytes, total] = numbers(rest)?;
                Self::Advance(Advance { step: word.parse().ok()?, began, advanced, bytes, total })
            }
        })
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Advance(Advance { step, began, advanced, bytes, total }) => {
                write!(f, "multigres: {step} {began} {advanced} {bytes} {total}")
            }
            Self::Ended(began) => write!(f, "multigres: ended {began}"),
            Self::Unrewindable(why) => write!(f, "multigres: unrewindable {why}"),
            Self::Space(space) => write!(f, "multigres: space {space}"),
            Self::Failed(end) => write!(f, "multigres: failed {}", serde_json::json!(end)),
        }
    }
}

/// How far pgBackRest has copied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Progress {
    /// The bytes that are done.
    pub bytes: i64,
    /// The size of the database.
    pub total: i64,
    /// The seconds since it began.
    pub seconds: i64,
}

impl Progress {
    /// The last progress in a log.
    pub fn last(log: &str) -> Option<Self> {
        let [bytes, total, seconds] =
            numbers(log.lines().rev().find_map(|line| line.strip_prefix("progress "))?)?;
        Some(Self { bytes, total, seconds })
    }
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "progress {} {} {}", self.bytes, self.total, self.seconds)
    }
}

/// Reads so many numbers, none of which is negative.
fn numbers<const N: usize>(line: &str) -> Option<[i64; N]> {
    let numbers = line.split(' ').map(|word| word.parse().ok().filter(|number| *number >= 0));
    numbers.collect::<Option<Vec<i64>>>()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_lines_are_read_and_written_as_they_were() {
        let lines = [
            "multigres: rewind 7 2 20 40",
            "multigres: ended 7",
            "multigres: unrewindable it lacks WAL",
            "multigres: space 4096 100 30 20",
            r#"multigres: failed {"at":7,"cause":"Memory"}"#,
        ];
        for line in lines {
            assert_eq!(Report::parse(line).unwrap().to_string(), line);
            assert_eq!(Report::parse(&format!("postgresql:{line}")), None);
        }
        assert_eq!(Report::parse("multigres: rewind 7 2 20"), None, "a log may end within a line");
        assert_eq!(
            Progress::last("progress 1 2 3\nprogress 4 5 6\nlog").unwrap().to_string(),
            "progress 4 5 6"
        );
        assert_eq!(Progress::last("progress 1 2 -3"), None, "the clock was set back");
    }
}
