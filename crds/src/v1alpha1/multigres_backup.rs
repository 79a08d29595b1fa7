//! `MultigresBackup`: one backup of a database, over all its shards.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::backup::BackupType;
use super::status::{CopyProgress, is_true};

/// One backup of a database, over all its shards.
#[derive(CustomResource, Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[kube(
    group = "multigres.com",
    version = "v1alpha1",
    kind = "MultigresBackup",
    plural = "multigresbackups",
    shortname = "mgb",
    category = "multigres",
    namespaced,
    status = "MultigresBackupStatus",
    derive = "PartialEq",
    doc = "One backup of a database, over all its shards.",
    printcolumn(name = "Cluster", type_ = "string", json_path = ".spec.cluster"),
    printcolumn(name = "Database", type_ = "string", json_path = ".spec.database"),
    printcolumn(name = "Type", type_ = "string", json_path = ".spec.type"),
    printcolumn(
        name = "Complete",
        type_ = "string",
        json_path = ".status.conditions[?(@.type=='Complete')].status"
    ),
    printcolumn(
        name = "Failed",
        type_ = "string",
        json_path = ".status.conditions[?(@.type=='Failed')].status"
    ),
    printcolumn(
        name = "Recoverable from",
        type_ = "string",
        json_path = ".status.recoverableFrom",
        priority = 1
    ),
    printcolumn(
        name = "Backup ID",
        type_ = "string",
        json_path = ".status.shards[0].backupId",
        priority = 1
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("self == oldSelf", "a backup cannot be changed; create another one"))]
pub struct MultigresBackupSpec {
    /// The cluster of the database, in the same namespace.
    #[schemars(length(min = 1, max = 63))]
    pub cluster: String,
    /// Name of the database.
    #[schemars(length(min = 1, max = 63))]
    pub database: String,
    /// `full`, `differential` (what changed since the last full backup) or `incremental` (since the last backup).
    /// Default: `full`.
    #[serde(default, rename = "type")]
    pub type_: BackupType,
    /// Applies when this object is deleted. `Retain` keeps the backup until it expires. `Expire` removes it, and all
    /// backups that build on it. Default: `Retain`.
    #[serde(default)]
    pub reclaim_policy: BackupReclaimPolicy,
    /// Takes the backup from the primary, even if a standby could take it. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub force_primary: Option<bool>,
    /// Starts a new repository for each shard that has lost its own. An existing one is kept. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_repository: Option<bool>,
    /// The schedule of the backup. Only the operator sets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 32))]
    pub schedule: Option<String>,
}

/// Treatment of a backup's data when its object is deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum BackupReclaimPolicy {
    #[default]
    Retain,
    Expire,
}

impl BackupReclaimPolicy {
    /// The API's spelling.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Retain => "Retain",
            Self::Expire => "Expire",
        }
    }
}

/// Status of a MultigresBackup.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct MultigresBackupStatus {
    /// Generation of the spec that this status describes, or -1 before the first reconciliation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Complete, Failed, Reconciling and Stalled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".to_string()]))]
    pub conditions: Vec<Condition>,
    /// Start of the first shard's backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start_time: Option<Time>,
    /// End of the last shard's backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub completion_time: Option<Time>,
    /// The earliest moment to which the database can be restored from this backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recoverable_from: Option<Time>,
    /// The backup of each shard.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1280))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["tableGroup".to_string(), "shard".to_string()]))]
    pub shards: Vec<ShardBackup>,
}

impl MultigresBackupStatus {
    /// Condition that is true once every shard has its backup.
    pub const COMPLETE: &str = "Complete";
    /// Condition that is true once the backup of a shard has failed permanently.
    pub const FAILED: &str = "Failed";

    /// True once every shard has its backup.
    pub fn is_complete(&self) -> bool {
        is_true(&self.conditions, Self::COMPLETE)
    }

    /// True once the backup has succeeded or failed.
    pub fn has_ended(&self) -> bool {
        self.is_complete() || is_true(&self.conditions, Self::FAILED)
    }
}

/// The backup of one shard.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ShardBackup {
    /// Name of the table group.
    pub table_group: String,
    /// Key range of the shard.
    pub shard: String,
    /// ID of the backup job in Multigres.
    #[serde(default)]
    pub job_id: String,
    /// Name of the backup in the repository, once it exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup_id: Option<String>,
    /// The pod that the backup is taken from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pooler: Option<String>,
    /// True if the primary took the backup.
    #[serde(default)]
    pub from_primary: bool,
    /// Size of the database, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub size_bytes: Option<i64>,
    /// WAL position at which the backup ended.
    #[serde(default, skip_serializing_if = "Option::is_none", rename = "stopLSN")]
    pub stop_lsn: Option<String>,
    /// True once the checksum of every file is verified.
    #[serde(default)]
    pub verified: bool,
    /// Progress of the running backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<CopyProgress>,
    /// Reason why there is no backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Start of the backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start_time: Option<Time>,
    /// End of the backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub completion_time: Option<Time>,
}
