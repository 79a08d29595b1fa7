//! The answer of `pgbackrest info`, without the references between backups, which grow with the square of their number.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The content of a repository.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Info {
    /// One entry with its state.
    pub repo: Vec<Repository>,
    /// The databases that have used it, the newest last.
    pub db: Vec<Database>,
    /// The WAL of each.
    pub archive: Vec<Archive>,
    /// The backups, the newest last.
    pub backup: Vec<Backup>,
}

/// A repository.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Repository {
    /// Its state.
    pub status: Status,
}

/// The state of a repository, as pgBackRest prints it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// A number that [`Info::state`] explains.
    pub code: u8,
    /// Words for people.
    pub message: String,
}

/// The state of a repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// It has backups, of which one may have damaged pages.
    WithBackups,
    /// It was created, but has no backup.
    WithoutBackups,
    /// It was never created.
    Absent,
    /// It has directories, but no index.
    WithoutIndex,
    /// Its encryption key is wrong or missing, or its index is damaged.
    Undecipherable,
    /// It cannot be read for another reason.
    Unreadable,
}

impl Info {
    /// The state of the repository.
    pub fn state(&self) -> State {
        match self.repo.first().map(|repository| repository.status.code) {
            Some(0 | 6) => State::WithBackups,
            Some(2) => State::WithoutBackups,
            Some(1) => State::Absent,
            Some(3) => State::WithoutIndex,
            // These are the names of types of errors. pgBackRest gives them all the same code.
            _ if ["CryptoError", "FormatError"].iter().any(|name| self.message().contains(name)) => {
                State::Undecipherable
            }
            _ => State::Unreadable,
        }
    }

    /// The state in words.
    pub fn message(&self) -> &str {
        self.repo.first().map_or("", |repository| &repository.status.message)
    }
}

/// A database that has used a repository.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Database {
    /// Its system identifier.
    pub system_id: u64,
}

/// The WAL of a database.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Archive {
    /// Name of the newest segment.
    pub max: Option<String>,
}

/// A backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Backup {
    /// Its name.
    pub label: String,
    /// The name of the backup that it builds on.
    pub prior: Option<String>,
    /// True if it has damaged pages.
    pub error: Option<bool>,
    /// Its annotations.
    pub annotation: Option<BTreeMap<String, String>>,
    /// Its sizes.
    pub info: Sizes,
    /// Its first and its last segment.
    pub archive: Span<String>,
    /// Its first and its last position.
    pub lsn: Span<String>,
    /// Its beginning and its end, in seconds since 1970.
    pub timestamp: Span<i64>,
}

impl Backup {
    /// The value of an annotation.
    pub fn annotated(&self, name: &str) -> Option<&str> {
        self.annotation.as_ref()?.get(name).map(String::as_str)
    }

    /// The id of the job that has taken it.
    pub fn job(&self) -> &str {
        self.annotated("job_id").unwrap_or_default()
    }

    /// True if none of its pages was damaged.
    pub fn is_complete(&self) -> bool {
        self.error != Some(true)
    }
}

/// The sizes of a backup, in bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Sizes {
    /// The size of its database.
    pub size: u64,
    /// Its size in the repository.
    pub repository: Stored,
}

/// The size of a backup in the repository.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Stored {
    /// The bytes that no earlier backup has.
    pub delta: u64,
}

/// A beginning and an end.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span<T> {
    /// The beginning.
    pub start: Option<T>,
    /// The end.
    pub stop: Option<T>,
}
