//! The status of a `MultiShard`.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::backup::RestoreRepository;
use super::import::ImportStatus;
use super::primaries::SwitchoverStatus;
use super::rehearsal::RehearsalStatus;
use super::status::{BackupStatus, CopyProgress, ReadSecret, RolloutStatus, Truth};
use super::volumes::VolumeUse;
use crate::quantity::Quantity;

/// Status of a MultiShard.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct MultiShardStatus {
    /// Generation of the spec that this status describes, or -1 before the first reconciliation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Ready, Progressing, Reconciling, Stalled, and others if they apply.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".to_string()]))]
    pub conditions: Vec<Condition>,
    /// Number of instances that the spec asks for.
    #[serde(default)]
    #[schemars(range(min = 0))]
    pub desired_instances: i32,
    /// Number of instances whose PostgreSQL accepts connections.
    #[serde(default)]
    #[schemars(range(min = 0))]
    pub ready_instances: i32,
    /// `True` only if the shard has a primary that serves writes.
    #[serde(default)]
    pub serving_writes: Truth,
    /// `True` permanently once the shard has been initialized with data, and `False` only if it is certain that it
    /// has not. While it is `False`, immutable fields can be corrected.
    #[serde(default)]
    pub initialized: Truth,
    /// True while clients are kept out of a new shard, until it has a backup from after its first election.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub closed: Option<bool>,
    /// The pod of the primary, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub primary: Option<String>,
    /// The cell of the primary, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub primary_cell: Option<String>,
    /// Each pool, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub pools: BTreeMap<String, PoolStatus>,
    /// Backups of this shard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<BackupStatus>,
    /// The location of these backups. While the repository moves, it is the former one, until the new one has a backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repository: Option<RestoreRepository>,
    /// The PVC that has replaced a lost backup volume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup_claim: Option<String>,
    /// Progress from a single instance to several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_standbys: Option<super::FirstStandbys>,
    /// The pods that copy a backup to their volume, by name: new instances, and that of a restore.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub copies: BTreeMap<String, CopyProgress>,
    /// Progress of `importFrom`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub import: Option<ImportStatus>,
    /// The schema with which an upgrade may have made the database read-only. The operator drops it if the shard serves again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fence: Option<String>,
    /// The place in a bucket that names this data version as the one that serves. Empty once it was replaced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub serving_mark: Option<String>,
    /// Roles for applications and for the PostgreSQL exporter that can log in.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1101))]
    pub roles: Vec<String>,
    /// Version of the password Secret for which pods are replaced. Absent until a changed password needs new pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_version: Option<String>,
    /// The Secret with the credentials of the bucket with the backups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bucket_credentials: Option<ReadSecret>,
    /// The Secret with the certificate that the components of the cluster present to each other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub internal_certificate: Option<ReadSecret>,
    /// Progress of the current rollout. Absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<RolloutStatus>,
    /// The state of `spec.switchover`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub switchover: Option<SwitchoverStatus>,
    /// Digest of the parameters and the rules for logins that all instances were last seen with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub configuration: Option<String>,
    /// The data volume of each instance, by the name of its pod.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub volumes: BTreeMap<String, VolumeUse>,
    /// The data of each voter, by the name of its pod. An instance whose data is older than this votes like a new copy.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub known_data: BTreeMap<String, KnownData>,
    /// The version of each collation that the primary uses: `libc`, and `icu:LOCALE`. A pod with another one does not start.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub collations: BTreeMap<String, String>,
    /// The files of the repository that no longer have their checksums.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub damage: Option<RepositoryDamage>,
    /// The sizes that data volumes have reached by `growUpTo`, by the name of their pool. New volumes get them too.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub grown_volumes: BTreeMap<String, Quantity>,
    /// The logical replication slots of the primary, at most 100. A new primary has only the `followingSlots`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub logical_slots: Vec<String>,
    /// The logical slots of which each instance that can become the primary has a copy. See `slotFailover`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub following_slots: Vec<String>,
    /// The entries of `spec.pods.rehearsals` that have begun.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20))]
    pub rehearsals: Vec<RehearsalStatus>,
}

/// Damaged files of a repository. Each stays listed until it expires, or is read as sound again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RepositoryDamage {
    /// Segments of WAL, and files of backups as `LABEL/PATH`. If there are 1000, no older WAL counts as sound.
    #[schemars(length(max = 1000))]
    pub files: Vec<String>,
    /// The operator takes a backup that is later than this one.
    pub after_backup: String,
}

/// The data that an instance was last seen with.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KnownData {
    /// The uid of its PVC.
    pub claim_uid: String,
    /// The bytes of WAL that it has replayed as a standby. Absent while it serves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<i64>")]
    pub replayed_bytes: Option<u64>,
}

/// A pool of instances.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PoolStatus {
    /// Number of instances that the spec asks for.
    #[serde(default)]
    #[schemars(range(min = 0))]
    pub desired_instances: i32,
    /// Number of instances whose PostgreSQL accepts connections.
    #[serde(default)]
    #[schemars(range(min = 0))]
    pub ready_instances: i32,
}
