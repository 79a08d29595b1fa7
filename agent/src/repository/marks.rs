//! The marks of a prefix in a bucket, which name the cluster that owns it.
//!
//! A mark is a directory `owner/NAMESPACE_CLUSTER_KUBERNETES` with entries. Buckets are not asked to compare and swap: each
//! contender writes its own entry, looks again, and withdraws if it sees another owner. So at most one of them stays.
//!
//! In a takeover from `OLD`, the mark of the new owner gets these entries, each with a random suffix:
//!
//! | entry | meaning |
//! |---|---|
//! | `from-OLD-pending` | It has proven a restore, and asks for the prefix. `OLD` may still take it back. |
//! | `closing-OLD` | `OLD` refuses clients. |
//! | `closed-OLD` | `OLD` has archived all their commits. |
//! | `from-OLD` | The new owner writes to the repository. |

use std::time::Duration;

use anyhow::Result;

/// A prefix in a bucket, and the time that passes while its owner waits.
pub trait Prefix {
    /// Its path, for people.
    fn place(&self) -> &str;
    /// True if it has the directories of pgBackRest.
    fn has_backups(&self) -> Result<bool>;
    /// The names in a directory below which a file exists.
    fn used(&self, directory: &str) -> Result<Vec<String>>;
    /// Writes an entry whose name begins with `kind` into a mark. Returns its name.
    fn enter(&self, mark: &str, kind: &str) -> Result<String>;
    /// Removes a file, or a directory with its files.
    fn remove(&self, path: &str) -> Result<()>;
    /// The time of a file, by the clock of the bucket.
    fn time_of(&self, path: &str) -> Result<i64>;
    /// The same for the newest archived segment.
    fn last_archived(&self) -> Result<Option<i64>>;
    /// Pauses, and returns the time since this value was made.
    fn wait(&self, time: Duration) -> Duration;

    fn entries(&self, mark: &str) -> Result<Vec<String>> {
        self.used(&format!("owner/{mark}"))
    }

    fn marks(&self, owner: &str, former: Option<&str>) -> Result<Marks> {
        Ok(Marks::among(&self.used("owner")?, owner, former))
    }

    /// How far a mark has taken the prefix from an owner.
    fn takeover(&self, mark: &str, from: &str) -> Result<Option<Takeover>> {
        Ok(Takeover::among(&self.entries(mark)?, from))
    }
}

/// The marks of a prefix, as one cluster sees them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Marks {
    /// Its most complete mark.
    pub own: Option<String>,
    /// The mark that it may replace.
    pub former: Option<String>,
    /// Any other.
    pub stranger: Option<String>,
}

impl Marks {
    fn among(names: &[String], owner: &str, former: Option<&str>) -> Self {
        let mut marks = Self::default();
        for name in names {
            // Anybody who can write to the bucket chooses these names, and they get into the status.
            let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "._-".contains(letter);
            let mark: String =
                name.chars().take(200).map(|letter| if is_plain(letter) { letter } else { '?' }).collect();
            if mark == owner || incomplete(&mark) == owner {
                marks.own = Some(owner.to_owned());
            } else if mark == incomplete(owner) {
                marks.own.get_or_insert(mark);
            } else if Some(&*mark) == former {
                marks.former = Some(mark);
            } else {
                marks.stranger = Some(mark);
            }
        }
        marks
    }
}

/// The mark of a cluster whose operator does not know its Kubernetes.
fn incomplete(mark: &str) -> String {
    format!("{}_", mark.rsplit_once('_').map_or(mark, |(cluster, _)| cluster))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Takeover {
    Pending,
    Done,
}

impl Takeover {
    fn among(entries: &[String], owner: &str) -> Option<Self> {
        let starts = [owner.to_owned(), incomplete(owner)].map(|from| format!("from-{from}-"));
        let rests =
            entries.iter().filter_map(|entry| starts.iter().find_map(|start| entry.strip_prefix(start)));
        rests.map(|rest| if rest.starts_with("pending-") { Self::Pending } else { Self::Done }).max()
    }
}

/// True if an owner has given an answer, such as `closed`.
pub fn has_answer(entries: &[String], answer: &str, owner: &str) -> bool {
    entries.iter().any(|entry| entry.starts_with(&format!("{answer}-{owner}-")))
}
