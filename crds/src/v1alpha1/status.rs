//! Status of a MultigresCluster, and parts that the status of several kinds has. Every status is a pure function of
//! observations, so that the status of an idle cluster never changes.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::changes::{ChangesStatus, UpgradeStatus};
use super::import::ImportStatus;
use super::unit::ShardAddress;

/// An observed fact. `Unknown` until it has been observed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum Truth {
    True,
    False,
    #[default]
    Unknown,
}

impl Truth {
    /// The Kubernetes spelling.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::True => "True",
            Self::False => "False",
            Self::Unknown => "Unknown",
        }
    }

    /// True if any value is true, otherwise unknown if any is unknown. False if there are no values.
    pub fn any(truths: impl IntoIterator<Item = Self>) -> Self {
        truths.into_iter().fold(Self::False, |any, truth| match (any, truth) {
            (Self::True, _) | (_, Self::True) => Self::True,
            (Self::Unknown, _) | (_, Self::Unknown) => Self::Unknown,
            (Self::False, Self::False) => Self::False,
        })
    }

    /// False if any value is false, otherwise unknown if any is unknown. True if there are no values.
    pub fn all(truths: impl IntoIterator<Item = Self>) -> Self {
        truths.into_iter().fold(Self::True, |all, truth| match (all, truth) {
            (Self::False, _) | (_, Self::False) => Self::False,
            (Self::Unknown, _) | (_, Self::Unknown) => Self::Unknown,
            (Self::True, Self::True) => Self::True,
        })
    }
}

impl From<bool> for Truth {
    fn from(value: bool) -> Self {
        if value { Self::True } else { Self::False }
    }
}

/// Condition that is true while everything in the spec serves and is up to date.
pub const READY: &str = "Ready";
/// Condition of a cluster that is true while its clients are served.
pub const AVAILABLE: &str = "Available";
/// Condition that is true while work is left.
pub const PROGRESSING: &str = "Progressing";
/// Condition that is true while the operator cannot continue until a person acts.
pub const STALLED: &str = "Stalled";
/// Type of the condition that is true once an object that is to run no pod has none.
pub const HIBERNATED: &str = "Hibernated";
/// Condition of a cell, and of its cluster, that is true if the certificate of its gateway expires soon.
pub const CERTIFICATE_EXPIRING: &str = "CertificateExpiring";
/// Condition of a cluster that is true while its gateways can send a client to another database than the one it names.
pub const SHARED_GATEWAYS: &str = "SharedGateways";
/// Condition that is true while a change or the renewal of a certificate waits for a window.
pub const CHANGES_WAITING: &str = "ChangesWaiting";
/// Condition that is true while a component is of another version of Multigres than the operator supports.
pub const VERSION_MISMATCH: &str = "VersionMismatch";
/// Condition that is true while PostgreSQL sorts text by another version of its collation than the data was written with.
pub const COLLATION_CHANGED: &str = "CollationChanged";
/// Condition that is true for an hour after a server of PostgreSQL has ended without being stopped.
pub const POSTGRES_CRASHED: &str = "PostgresCrashed";
/// Type of the condition about values of `ALTER SYSTEM` that differ from the spec.
pub const PARAMETERS_OVERRIDDEN: &str = "ParametersOverridden";
/// Condition that is true while a subscription confirms rows to its publisher before a standby has them.
pub const SUBSCRIPTIONS_AT_RISK: &str = "SubscriptionsAtRisk";
/// Condition that is true while transactions are read-only by default.
pub const READ_ONLY: &str = "ReadOnly";
/// Condition that is true while a standby has much WAL left to replay.
pub const STANDBY_BEHIND: &str = "StandbyBehind";
/// Condition that is true while an instance has few connections left.
pub const CONNECTIONS_FILLING: &str = "ConnectionsFilling";
/// Condition that is true while a transaction has been open for long.
pub const LONG_TRANSACTION: &str = "LongTransaction";
/// Condition that is true while a database has old transaction ids or multixacts.
pub const WRAPAROUND_RISK: &str = "WraparoundRisk";
/// Condition that is true while a data volume is nearly full.
pub const VOLUME_FILLING: &str = "VolumeFilling";
/// Condition that is true while the loss of one node would end the quorum of a shard or of an etcd.
pub const DEPENDS_ON_ONE_NODE: &str = "DependsOnOneNode";
/// Condition that is true while a Secret has the hash of a password in place of the password.
pub const PASSWORD_IS_HASH: &str = "PasswordIsHash";

/// The condition of a type.
pub fn condition<'c>(conditions: &'c [Condition], type_: &str) -> Option<&'c Condition> {
    conditions.iter().find(|condition| condition.type_ == type_)
}

/// True if the condition of a type is `True`.
pub fn is_true(conditions: &[Condition], type_: &str) -> bool {
    condition(conditions, type_).is_some_and(|it| it.status == "True")
}

/// Status of a MultigresCluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct MultigresClusterStatus {
    /// Generation of the spec that this status describes, or -1 before the first reconciliation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Ready, Available, Progressing, Reconciling, Stalled, and others if they apply.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".to_string()]))]
    pub conditions: Vec<Condition>,
    /// The facts that `kubectl get` shows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<ClusterSummary>,
    /// The global topology.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub global_topo_server: Option<GlobalTopoServerStatus>,
    /// Each cell, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub cells: BTreeMap<String, CellStatus>,
    /// Each database, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub databases: BTreeMap<String, DatabaseStatus>,
    /// The admin server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admin: Option<AdminStatus>,
    /// The orchestrator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub orchestrator: Option<OrchestratorStatus>,
    /// The objects that the operator created from the cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 70_000))]
    pub children: Vec<ChildReference>,
    /// Progress of the current rollout. Absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<RolloutStatus>,
    /// The changes that wait. Absent without `spec.changes`, unless an upgrade waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changes: Option<ChangesStatus>,
    /// The rollout that follows an upgrade of the operator. Absent once it has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<UpgradeStatus>,
    /// The stage of a cluster whose components do not all demand TLS. Absent once they do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub internal_tls: Option<TlsStage>,
    /// Format in which the operator stores the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub format: Option<i32>,
}

/// The stages in which the components of a cluster get TLS, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum TlsStage {
    Off,
    Etcd,
    Instances,
    Closing,
}

/// The facts about a cluster that `kubectl get` shows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClusterSummary {
    /// Number of ready instances and of those that the spec asks for, such as `5/6`.
    #[serde(default)]
    pub instances: String,
    /// `True` only if every database serves writes. Absent without databases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub writes: Option<Truth>,
    /// The cell of the primary, if it is known. If there are primaries in several cells, all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub primary_cell: Option<String>,
    /// Tag of Multigres' image. If gateways and poolers have several, all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
}

/// The global topology.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GlobalTopoServerStatus {
    /// The etcd that stores the topology.
    #[serde(default)]
    pub etcd: EtcdStatus,
}

/// The etcd of a topology.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EtcdStatus {
    /// `True` if a quorum of its members is ready (managed), or if it answers (external).
    #[serde(default)]
    pub available: Truth,
}

/// A cell.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CellStatus {
    /// `True` if a gateway pod is ready.
    #[serde(default)]
    pub gateway_available: Truth,
    /// `True` if the cell's own topology server answers; absent if the cell uses the global one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topo_server_available: Option<Truth>,
}

/// A database.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DatabaseStatus {
    /// Number of instances that the spec asks for, over all shards.
    #[serde(default)]
    #[schemars(range(min = 0))]
    pub desired_instances: i32,
    /// Number of instances whose PostgreSQL accepts connections.
    #[serde(default)]
    #[schemars(range(min = 0))]
    pub ready_instances: i32,
    /// `True` only if every shard has a primary that serves writes.
    #[serde(default)]
    pub serving_writes: Truth,
    /// `True` permanently once any shard has been initialized with data, and `False` only if it is certain that
    /// none has. While it is `False`, immutable fields can be corrected.
    #[serde(default)]
    pub initialized: Truth,
    /// The shard map: the address of each shard for clients.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1280))]
    pub shards: Vec<ShardAddress>,
    /// Backups, over all shards.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<BackupStatus>,
    /// The versions of the data, once there are several or one is restored. Of the former ones, the last replaced is first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub data_versions: Vec<super::DataVersion>,
    /// The highest `dataVersion` so far. New data needs a higher one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub highest_data_version: Option<i32>,
    /// Progress of `importFrom`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub import: Option<ImportStatus>,
    /// The logical replication slots of its primaries, at most 100. A new primary has only the `followingSlots`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub logical_slots: Vec<String>,
    /// The logical slots of which each instance that can become the primary has a copy. See `slotFailover`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub following_slots: Vec<String>,
}

/// Backups, as far as they were observed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BackupStatus {
    /// End of the last successful backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_successful: Option<Time>,
    /// End of the last failed backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_failed: Option<Time>,
    /// Number of backups that can be restored, of all types.
    #[serde(default)]
    #[schemars(range(min = 0))]
    pub count: i32,
    /// End times of the full backups that are kept, latest first. At most 100 are listed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub full: Vec<Time>,
    /// Start of the range in `recoverable` that reaches the present. Absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earliest_recoverable: Option<Time>,
    /// The times to which the data can be restored, oldest first. The WAL archive has gaps between them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub recoverable: Vec<RecoverableRange>,
    /// Time of the next scheduled backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_scheduled: Option<Time>,
    /// The last restore test.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_drill: Option<DrillStatus>,
    /// Backup volumes that are away, or that were replaced meanwhile. Each is kept until you delete its PVC.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub kept_volumes: Vec<KeptVolume>,
}

/// A volume with earlier backups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KeptVolume {
    /// The name of its PVC.
    pub claim: String,
    /// True if it was replaced, and its node is back. Its times can then be restored.
    #[serde(default)]
    pub returned: bool,
    /// The times that it had when it went away.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub times: Vec<RecoverableRange>,
}

/// Times without a gap in the WAL archive. Both ends can be restored.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RecoverableRange {
    /// The first time.
    pub from: Time,
    /// The last time. Absent while the range grows, because WAL is archived.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
}

/// Progress of a backup, of a restore, or of the first copy of an instance.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CopyProgress {
    /// Time of the observation.
    pub time: Time,
    /// Bytes of the database that are done.
    #[schemars(range(min = 0))]
    pub bytes: i64,
    /// Size of the database, in bytes.
    #[schemars(range(min = 0))]
    pub total_bytes: i64,
    /// Average rate of this attempt.
    #[schemars(range(min = 0))]
    pub bytes_per_second: i64,
    /// Estimated seconds until completion. Absent until something is copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub seconds_left: Option<i64>,
}

/// A finished restore test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DrillStatus {
    /// End of the test.
    pub time: Time,
    /// `Passed` if the backup was restored and started, and all checks succeeded.
    pub result: DrillResult,
    /// Duration in seconds. A restore takes about as long.
    #[schemars(range(min = 0))]
    pub seconds: i32,
    /// The step that failed, and the reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

/// Result of a restore test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum DrillResult {
    Passed,
    Failed,
}

impl DrillResult {
    /// The API's spelling.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Passed => "Passed",
            Self::Failed => "Failed",
        }
    }
}

/// The admin server.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AdminStatus {
    /// `True` if a pod is ready.
    #[serde(default)]
    pub available: Truth,
    /// The Service of the admin server.
    #[serde(default)]
    pub service_name: String,
}

/// The orchestrator.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct OrchestratorStatus {
    /// `True` if a pod is ready in every cell.
    #[serde(default)]
    pub available: Truth,
}

/// An object that the operator created from a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct ChildReference {
    /// Kind of the object.
    pub kind: String,
    /// Name of the object.
    pub name: String,
}

/// Progress of a rollout.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RolloutStatus {
    /// Pods that match the spec.
    #[serde(default)]
    #[schemars(range(min = 0))]
    pub updated: i32,
    /// All pods.
    #[serde(default)]
    #[schemars(range(min = 0))]
    pub total: i32,
    /// Reason why the next step waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting_for: Option<String>,
}

/// A Secret that pods read only when they start.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReadSecret {
    /// Name of the Secret.
    #[serde(default)]
    pub name: String,
    /// Digest of the content that the operator read last.
    #[serde(default)]
    pub digest: String,
    /// The digest for which pods are replaced. Absent until the content changes for the first time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renewed: Option<String>,
    /// Expiry of the certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires: Option<Time>,
}
