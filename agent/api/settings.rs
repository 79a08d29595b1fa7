//! The settings of a container, which stay as they are for as long as its pod exists.

use serde::{Deserialize, Serialize};

use crate::facts::{FirstBackup, FirstRule};

/// The environment variable with the settings, as JSON.
pub const VARIABLE: &str = "MULTIGRES_AGENT";

/// The settings of the container of PostgreSQL.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Instance {
    /// Number of segments that may be archived or fetched at once.
    pub wal_processes: u8,
    /// The main database, if logical slots follow the primary.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slots_database: Option<String>,
}

/// The settings of a container that restores a backup, or takes the first one of the restored data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Restore {
    /// Its work.
    pub part: Part,
    /// Number of segments that may be fetched at once.
    pub wal_processes: u8,
    /// The memory that it has requested.
    pub memory_bytes: Option<i64>,
    /// The data versions in the bucket. A restore reads the one that has served last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub versions: Option<crate::calls::Versions>,
    /// The version of a shard that comes back. It must be that one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub own_version: Option<i32>,
}

/// The work of a container of a restore.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
#[strum(serialize_all = "lowercase")]
pub enum Part {
    /// Turns a backup and the WAL of the source into the data of a new shard. It has only the repository of the source.
    Data(Target, Adoption),
    /// Takes the first backup of that shard, from which its instances start. It has only the repository of the shard.
    Backup(FirstBackup),
    /// Like `Data`, for a shard that comes back from its own repository. It ends early if that is empty.
    Recover {
        /// The changes to the data.
        adoption: Adoption,
        /// The position from which WAL may be missing.
        accepted_gap: Option<String>,
        /// True if the operator can give the Job a larger volume.
        may_grow: bool,
    },
    /// Like `Backup`, for such a shard. It removes nothing that was there.
    Resume {
        /// The backup.
        backup: FirstBackup,
        /// True if the operator can give the Job a larger volume.
        may_grow: bool,
    },
    /// Restores the newest backup with all WAL, and reads all data once.
    Drill,
    /// A drill with a new image. It starts with these lines of parameters, and also loads all libraries.
    Rehearse(String),
}

/// The point to which data is restored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Target {
    /// The end of the archive.
    #[default]
    End,
    /// Just before a time, in the notation of PostgreSQL.
    Time(String),
    /// A position in the WAL.
    Lsn(String),
    /// A restore point.
    Name(String),
    /// The end of a backup.
    Backup(String),
}

/// The changes that make restored data that of a shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Adoption {
    /// Name of the main database in the backup.
    pub source_database: String,
    /// Its new name.
    pub database: String,
    /// The new rule of the consensus.
    pub rule: FirstRule,
    /// Statements that give the superusers their settings.
    pub statements: String,
    /// The digest of `restoreFrom`.
    pub request: Option<String>,
}

/// The work of an import's Job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Task {
    /// Check the source and copy it. A logical import then follows it without end.
    Copy,
    /// Fence the source, and take over from it.
    Cutover,
    /// Remove the subscription, and everything that the import has added to the source.
    Release,
}

/// The progress of an import.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    /// A dump is restored. After an interruption, the copy starts again.
    #[default]
    Copying,
    /// The dump is complete.
    Copied,
    /// The subscription copies the tables.
    Syncing,
    /// The subscription has copied all tables, and applies changes.
    Following,
    /// The source may be fenced. The cutover can still be undone.
    CuttingOver,
    /// The copy has everything, and the source stays fenced.
    Finishing,
    /// The database belongs to its clients.
    Imported,
    /// The same, but the copy may be incomplete.
    Abandoned,
}

/// The settings of an import's Job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "the choices are independent")]
pub struct Import {
    /// Its work.
    pub task: Task,
    /// The fields of `importFrom` that identify the data.
    pub request: serde_json::Value,
    /// True if a subscription follows the source.
    pub is_logical: bool,
    /// True if the encoding and the locale may differ from those of the source.
    pub converts: bool,
    /// False if only the numbers of rows are compared.
    pub checksums: bool,
    /// True if the source may change during a dump.
    pub accepts_changes: bool,
    /// Name of the new database.
    pub database: String,
    /// Host names of its voters.
    pub target_hosts: Vec<String>,
    /// Its declared roles.
    pub roles: Vec<String>,
    /// Size of its smallest volume.
    pub volume_bytes: i64,
    /// Name of the source's database, unless its Secret has it.
    pub source_database: Option<String>,
    /// Host names of the source's voters, if it is a database of this operator.
    pub source_hosts: Vec<String>,
    /// Statements that create the roles and the settings of the new database.
    pub statements: String,
    /// Seconds without progress after which the import has failed.
    pub patience: i64,
    /// Set if the new database is being deleted: the slot that its status had, or an empty text.
    pub last_slot: Option<String>,
}
