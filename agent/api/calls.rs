//! The calls that the operator makes to the agent beside a running PostgreSQL.
//!
//! The server starts the agent with `COPY TO PROGRAM`. Its input is a [`Call`] as JSON, in base64. Its output is a
//! `Result<T, String>` as JSON, whose `T` each call names.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::facts::{Claim, Order};
use crate::info::Info;
use crate::reports::{Progress, Space};
use crate::wal::{History, WalFile, WalFiles};

/// A request that ends within seconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Call {
    /// Begins some work, in place of what runs in its place. Answers with a [`Run`].
    Start(Attempt, Work),
    /// Answers with the [`Run`] of an attempt, and ends any other one in its place.
    Look(Attempt),
    /// Answers with the [`Volumes`]. It writes to none.
    Measure {
        /// True if the volume of the backups is measured too.
        backups: bool,
    },
    /// Saves the synchronous standbys in a file that `ALTER SYSTEM RESET` does not change.
    KeepStandbys,
    /// Marks the prefix in the bucket. Answers with `Option<String>`: what to do, if another cluster owns it.
    Mark(Claim),
    /// Refuses clients or admits them again, as the marks of the bucket demand of the cluster with this name.
    FollowTakeover(String),
    /// Makes the server use a configuration. Answers with `Option<String>`: its reason, if it refuses a part of it.
    Reload(Configuration),
    /// Makes a single instance an ordinary member of its cohort, in this term.
    Join(i64),
    /// Answers with the [`Collations`] of all databases.
    Collations,
    /// Lets a primary archive all commits so far, and one more. Answers with false if that takes too long.
    Archive {
        /// True if its pod is about to stop. It then first refuses clients, for a minute.
        closes: bool,
    },
    /// Notes in the bucket that a data version serves.
    Serve(Versions, i32),
}

/// The data versions of a shard in a bucket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Versions {
    /// The prefix of the first one.
    pub prefix: String,
}

impl Versions {
    /// The path of the repository of a version.
    pub fn path(&self, version: i32) -> String {
        let later = if version > 1 { format!("/versions/{version}") } else { String::new() };
        format!("/{}{later}/multigres", self.prefix)
    }
}

/// The collations that the databases of an instance use.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Collations {
    /// Their versions in its image.
    pub order: Order,
    /// The databases whose indexes were built with others.
    pub outdated: Vec<String>,
}

/// The parameters and the rules for logins of a shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Configuration {
    /// The value of `multigres_operator.configuration`: a digest of what needs a restart, a slash, and one of everything.
    pub digest: String,
    /// The file with the parameters, which includes that one.
    pub parameters: String,
    /// The file with the user's rules.
    pub rules: String,
}

/// One run of some work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// The name of its place, which has room for one.
    pub place: String,
    /// Its id.
    pub id: String,
}

/// Work that outlives its call, and goes on for half an hour after each look at it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Work {
    /// Takes the backup of a job, unless an earlier attempt has, and verifies it. Its result is an [`Info`].
    Backup {
        /// The id by which the backup can be found.
        job: String,
        /// True if a missing repository is created.
        creates: bool,
        /// Options of `pgbackrest backup`.
        options: Vec<String>,
    },
    /// Compares the repository with the WAL of a primary on this timeline. Its result is a [`Listing`].
    Survey(u32, Recheck),
    /// Makes PostgreSQL archive these files again.
    Queue(Vec<WalFile>),
    /// Its result is an `Option<String>`: the time of the last commit in the first of these archived segments that has one.
    LastCommit(Vec<WalFile>),
    /// Runs `pgbackrest expire` with these options.
    Expire(Vec<String>),
    /// Reads the next share of the repository again. Its result is a [`Reread`].
    Reread,
}

/// For each file that was read again, true if it is sound. A file of a backup is named `LABEL/PATH`.
pub type Reread = BTreeMap<String, bool>;

/// The part of a large repository that a survey lists again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Recheck {
    /// Some backups and some WAL, in turn.
    #[default]
    InTurn,
    /// Also all full backups, those that build on the last one, and the WAL since the newest one. Older WAL that is not
    /// known yet is left to later surveys.
    Expiry,
    /// The same, and all WAL that is not known yet.
    Restore,
}

/// The state of an attempt.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Run<T> {
    /// It was not started, or it was killed.
    Absent,
    /// It runs, and may be copying.
    Running(Option<Progress>),
    /// It has succeeded.
    Done(T),
    /// It has failed, for this reason.
    Failed(String),
}

/// The volumes of an instance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Volumes {
    /// The volume of its data.
    pub data: Space,
    /// None if that of the backups was not asked for, or has not answered.
    pub backups: Option<Space>,
}

/// A primary and its repository.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listing {
    /// The place of the repository that the primary uses.
    pub place: Place,
    /// The system identifier of the primary.
    pub system: u64,
    /// The ancestors of its timeline.
    pub ancestors: History,
    /// The files that wait for the archiver. They are listed first, because they move to the archive.
    pub queued: WalFiles,
    /// The files that it has archived, and still has.
    pub kept: WalFiles,
    /// The index of the repository, or why it is unknown.
    pub info: Result<Info, String>,
    /// The files of the repository, or why they are unknown.
    pub contents: Result<Contents, String>,
}

/// The place of a repository.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    /// Its path on a volume or in a bucket.
    pub path: Option<String>,
    /// The bucket.
    pub bucket: Option<String>,
    /// The region of the bucket.
    pub region: Option<String>,
    /// The server of the bucket.
    pub endpoint: Option<String>,
    /// The name that the spec gives the volume.
    pub volume: Option<String>,
}

/// The files of a repository.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contents {
    /// The files of each backup in the index.
    pub backups: BTreeMap<String, BackupFiles>,
    /// The archived WAL.
    pub archived: WalFiles,
    /// Its size.
    pub archived_bytes: u64,
    /// The free bytes of a volume.
    pub room: Option<u64>,
    /// The part that was listed.
    pub coverage: Coverage,
}

/// The files of a backup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupFiles {
    /// False if it is lost.
    pub has_manifest: bool,
    /// The size of its other files.
    pub bytes: u64,
}

/// The part of a repository that a survey has seen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    /// True if WAL before the newest backup is left to the next survey. Its times are not offered until then.
    pub is_partial: bool,
    /// True if it has listed all that a new instance reads, and remembered none of it.
    pub proves_restore: bool,
}
