//! The databases of a cluster, as a user writes them: by `instances`, by cell in `pools`, or by table group and shard.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::backup::{Backup, RestoreFrom};
use super::common::*;
use super::connection::{Connection, PrimaryService};
use super::gateway::GatewayTls;
use super::import::ImportFrom;
use super::logins::{HbaRule, SecretMetadata};
use super::pods::*;
use super::postgresql::{Extension, Initdb, PostgresqlSettings};
use super::primaries::PrimaryPreference;
use super::roles::{DatabaseRole, OwnersActAs};
use super::unit::UnitGateway;
use super::volumes::VolumeClaimTemplate;
use crate::ShortString;
use crate::quantity::Quantity;

/// The databases of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct DatabasesSection {
    /// If true, the operator creates and manages MultiShards from the templates. Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub managed: Option<bool>,
    /// The database that the gateways of the cells serve, if its table group `default` has one shard. Every other
    /// shard gets gateways and orchestrators of its own. Default: the first such database. Cannot be changed once
    /// there is data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    // The schema does not allow null, which would keep the mutating webhook from setting the field.
    #[schemars(with = "String", length(min = 1, max = 63))]
    pub default_database: Option<String>,
    /// `Direct`: connection Secrets lead to PostgreSQL itself. `Gateway`: they lead to a gateway, which pools sessions,
    /// but can give wrong results; see docs/clients.md. Default: `Direct`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    // The schema does not allow null, for the same reason.
    #[schemars(with = "Connection")]
    pub connection: Option<Connection>,
    /// `Themselves`: the sessions of a role with `access: owner` act as that role, as in any PostgreSQL. `Group`: they act as
    /// the group of all owners. Default: `Themselves`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "OwnersActAs")]
    pub owners_act_as: Option<OwnersActAs>,
    /// Images of every database, unless it has its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub images: Option<DatabaseImages>,
    /// Configuration of PostgreSQL in every database, except for what a database sets itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub postgresql: Option<PostgresqlSettings>,
    /// Size of each shard's backup volume, in databases without `backup.filesystem` or `backup.s3`. It may grow, never
    /// shrink. Default: 10Gi. A new cluster gets more if its largest data volume and its retention need it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup_volume_size: Option<Quantity>,
    /// Grows the default backup volume as it fills, up to what the data volumes, their `growUpTo` and the retention
    /// need. Default: true, unless `backupVolumeSize` is set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    pub backup_volume_follows_data: Option<bool>,
    /// The StorageClass of the default backup volume. Cannot be changed later. Default: the `storageClassName` of the
    /// default database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253))]
    pub backup_storage_class_name: Option<String>,
    /// Serves the default backup volume from a separate pod, so that `ReadWriteOnce` is enough. Otherwise, it needs
    /// `ReadWriteMany`. Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    pub backup_server: Option<bool>,
    /// Replaces an instance's volume if `pg_rewind` cannot repair it, and the local volumes of deleted or
    /// out-of-service nodes. Instances and members of etcd get new volumes while the others have all data. Lost backups
    /// start anew on another PVC. The former one is kept. Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    pub replace_lost_instances: Option<bool>,
    /// Changes some defaults: only `replicas` starts an admin server or gateways that no Secret needs, only `service.type`
    /// exposes gateways, and a cell has one orchestrator. A new cluster gets true if it has no `cells.templates`, or a
    /// database with `cells`. Default otherwise: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    pub only_needed_components: Option<bool>,
    /// One template per database.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".to_string()]))]
    pub templates: Vec<DatabaseTemplate>,
}

/// Images of the containers of a pooler pod.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DatabaseImages {
    /// Image with PostgreSQL: a Debian-based one such as `postgres:17.12`, or one that has pgBackRest and pgctld too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub postgres: Option<String>,
    /// Major version of PostgreSQL in the images whose tags do not show it. Only admission reads it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 10, max = 99))]
    pub postgres_major: Option<i32>,
    /// Image whose pgctld and pgBackRest run in the PostgreSQL image. Ignored for a PostgreSQL image that comes from the
    /// same repository or is named `pgctld`, because it has its own. Default: the shared `postgres`
    /// image if its name contains `pgctld` or `multigres`, and otherwise the pgctld image of Multigres.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub pgctld: Option<String>,
    /// Image of multipooler.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub multi_pooler: Option<String>,
    /// Alternative spelling of `multiPooler`. Do not set both.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub multipooler: Option<String>,
    /// Image of the Prometheus exporter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub postgres_exporter: Option<String>,
}

impl DatabaseImages {
    /// The pooler's image under either spelling.
    pub fn pooler(&self) -> Option<&String> {
        self.multi_pooler.as_ref().or(self.multipooler.as_ref())
    }
}

/// Template of a database.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DatabaseTemplate {
    /// Name of the database in PostgreSQL, unique in the cluster.
    #[schemars(length(max = 63))]
    pub name: String,
    /// The database's settings.
    pub spec: DatabaseTemplateSpec,
}

/// Settings of a database. Exactly one of `storage`, `pools` and `tableGroups` is set.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct DatabaseTemplateSpec {
    /// Number of instances of a database with `storage`. One is a single instance, without failover. It can become
    /// several later, but not the reverse. Default: 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100))]
    pub instances: Option<i32>,
    /// Size of the data volume of each instance, for example `10Gi`. It may grow later, never shrink.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage: Option<Quantity>,
    /// The StorageClass of the data volumes of a database with `storage`. That of the default database also applies to
    /// the volumes of etcd and backups. Cannot be changed later. Default: that of Kubernetes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253))]
    pub storage_class_name: Option<String>,
    /// With `storage`: the operator grows data volumes by half whenever one is 80% full, up to this size.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grow_up_to: Option<Quantity>,
    /// CPU and memory of PostgreSQL in each instance of a database with `storage`. Default: requests of 250m and 512Mi.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourceRequirements>,
    /// Number of read replicas of a database with `storage`. They never become the primary, and commits do not wait for
    /// them. Default: 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 100))]
    pub read_replicas: Option<i32>,
    /// The cells over which the instances of a database with `storage` are spread, in turn. The primary is preferred in the
    /// first one. Default: the only cell.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 10), inner(length(min = 1, max = 63)))]
    pub cells: Vec<String>,
    /// Scheduling constraints of the instances of a database with `storage`. Absent fields come from the cell's
    /// placement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placement: Option<Box<Placement>>,
    /// Labels of the pods of a database with `storage`, in addition to the operator's own.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_labels: StringMap,
    /// Annotations of the pods of a database with `storage`.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_annotations: StringMap,
    /// Service account of the pods of a database with `storage`, for example for access to S3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub service_account_name: Option<String>,
    /// Images of this database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub images: Option<DatabaseImages>,
    /// Configuration of PostgreSQL in this database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub postgresql: Option<PostgresqlSettings>,
    /// Number of copies that a commit waits for. Default: `AT_LEAST_2`. `AT_LEAST_1` is for exactly one instance,
    /// without failover. Once there is data, it can change only from `AT_LEAST_1` to `AT_LEAST_2`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub durability_policy: Option<DurabilityPolicy>,
    /// The password of the superuser `postgres`. Default: a random one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_secret_ref: Option<SecretKeyReference>,
    /// Roles for applications, each with a connection Secret. Removing an entry disables its login, but keeps the role.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".to_string()]))]
    pub roles: Vec<DatabaseRole>,
    /// Backups of this database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<Backup>,
    /// Raise it to replace the data under the same name: by `restoreFrom`, or by a copy in a later major version of
    /// PostgreSQL. Set it back to return to the former data. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 999_999))]
    pub data_version: Option<i32>,
    /// Number of replaced data versions that stay, without pods. Older ones are removed. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 10))]
    pub kept_data_versions: Option<i32>,
    /// The backup from which a new database or a new `dataVersion` is restored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore_from: Option<Box<RestoreFrom>>,
    /// A running PostgreSQL to import into the new database. Connection Secrets appear after the import.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub import_from: Option<Box<ImportFrom>>,
    /// Encoding and locale. Cannot be changed once there is data. A restored database has those of its backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub initdb: Option<Box<Initdb>>,
    /// Extensions that the operator creates and updates. Removing an entry does not drop it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".to_string()]))]
    pub extensions: Vec<Extension>,
    /// Further databases on the same instances, which only direct clients reach. Removing an entry keeps the database,
    /// but its roles cannot log in.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".to_string()]))]
    pub further_databases: Vec<FurtherDatabase>,
    /// Rules of `pg_hba.conf` for all roles but `postgres` and the operator's own. The first match decides; without one, a
    /// password is enough. A change applies to new sessions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub pg_hba: Vec<HbaRule>,
    /// Labels and annotations of the superuser's connection Secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection_secret: Option<Box<SecretMetadata>>,
    /// Replaces an instance's volume if `pg_rewind` cannot repair it, and the local volumes of deleted or
    /// out-of-service nodes. Instances get new volumes one at a time, while the others have all data. Lost backups
    /// start anew on another PVC. The former one is kept. Default: `databases.replaceLostInstances`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replace_lost_instances: Option<bool>,
    /// Lets instances start with an image that sorts text in another order. Clients are then kept out from the switchover
    /// until the indexes are rebuilt. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accept_collation_change: Option<bool>,
    /// Lets logical replication slots with the option `failover` follow the primary. Needs PostgreSQL 17. A
    /// change restarts the instances. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slot_failover: Option<bool>,
    /// The Prometheus exporter in each instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub postgres_exporter: Option<PostgresExporter>,
    /// The gateways that each shard has in each cell. The shard that the gateways of the cells serve has none; see
    /// `defaultDatabase`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gateway: Option<Box<UnitGateway>>,
    /// The server to which the connection Secrets and the shard map of this database lead. Default: `Gateway` if
    /// `directAccess.enabled` is false, and otherwise `databases.connection`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<Connection>,
    /// The Service that leads to the primary of each shard. It exists if the database or a role has `connection: Direct`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub primary_service: Option<Box<PrimaryService>>,
    /// Your own certificate for direct clients, with the name `*.NAMESPACE.svc`. Setting it restarts the instances.
    /// Default: `multiGateway.tls` of the primary's cell, or else a certificate of the operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<GatewayTls>,
    /// Direct connections to a database with `connection: Gateway`: for dumps, replication and bulk loads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub direct_access: Option<DirectAccess>,
    /// The instances to which the primary returns after a failover. Default: the pool in
    /// `pools[].primary`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub primary_preference: Option<Box<PrimaryPreference>>,
    /// The pools of each cell, for a database with one shard. Set either this or `tableGroups`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20))]
    pub pools: Vec<CellPools>,
    /// The table groups and their shards. Set either this or `pools`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".to_string()]))]
    pub table_groups: Vec<TableGroup>,
}

/// A database that shares the PostgreSQL of another one.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
pub struct FurtherDatabase {
    /// Name of the database in PostgreSQL.
    #[schemars(length(max = 63))]
    pub name: String,
    /// Roles that can connect only to the databases that list them. The first entry of a role has its settings, and its
    /// connection Secret leads to that database.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 10))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".to_string()]))]
    pub roles: Vec<DatabaseRole>,
    /// Extensions that the operator creates and updates in this database.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".to_string()]))]
    pub extensions: Vec<Extension>,
    /// Encoding and locale with which the operator creates this database. Cannot be changed. Default: those of the main one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub initdb: Option<Box<Initdb>>,
}

/// Connections to PostgreSQL without a gateway.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DirectAccess {
    /// Adds the address of the instances to the connection Secrets, and lets the clients of the gateways connect to
    /// it. If the database or its gateways have `tls`, the instances restart to get the certificate. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
}

/// The Prometheus exporter in each instance.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PostgresExporter {
    /// Runs the exporter in each instance. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// Image of the exporter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// CPU and memory of the exporter. Default: requests of 10m and 32Mi.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourceRequirements>,
}

/// The pools of one cell. An instance of either pool can become the primary.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CellPools {
    /// The cell that the pools run in. Default: the only one.
    #[serde(default)]
    #[schemars(with = "String", length(max = 63))]
    pub cell: ShortString,
    /// The pool in which the primary should run. Set it in exactly one entry. See `primaryPreference`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub primary: Option<ShortPool>,
    /// A pool of standbys. It inherits absent fields, except `replicas`, from `primary` of the same entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replica: Option<ShortPool>,
}

/// A pool in `pools` of a database.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ShortPool {
    /// Number of instances. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 100))]
    pub replicas: Option<i32>,
    /// The data volume of each instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_volume_claim_template: Option<VolumeClaimTemplate>,
    /// The PostgreSQL container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub postgres: Option<Container>,
    /// The pooler container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub multi_pooler: Option<Container>,
    /// Alternative spelling of `multiPooler`. Do not set both.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub multipooler: Option<Box<Container>>,
    /// Scheduling constraints of the instances. Absent fields come from the cell's placement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placement: Option<Box<Placement>>,
    /// Labels of the pods, in addition to the operator's own.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_labels: StringMap,
    /// Annotations of the pods.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_annotations: StringMap,
    /// Service account of the pods, for example for access to S3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub service_account_name: Option<String>,
}

impl ShortPool {
    /// The pooler container under either spelling.
    pub fn pooler(&self) -> Option<&Container> {
        self.multi_pooler.as_ref().or(self.multipooler.as_deref())
    }
}

/// An entry of `tableGroups`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TableGroup {
    /// Name of the table group, unique in the database.
    #[schemars(length(max = 25))]
    pub name: String,
    /// Partitioning of the table group into shards.
    pub partitioning: Partitioning,
    /// Settings of each shard.
    pub shard_template: ShardTemplate,
}

/// Partitioning of a table group into shards.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Partitioning {
    /// Number of shards, of equal key ranges. Cannot be changed once there is data.
    #[schemars(range(min = 1, max = 64))]
    pub shards: i32,
}

/// Settings of each shard of a table group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShardTemplate {
    /// The pools of each shard.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20))]
    pub pools: Vec<Pool>,
}

/// Type of a pool.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum PoolType {
    #[default]
    Replica,
    ReadOnly,
}

impl PoolType {
    /// The API's spelling.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Replica => "replica",
            Self::ReadOnly => "readOnly",
        }
    }
}

// The fields of `ShortPool` are repeated, not flattened: `serde` loses the path of an error inside a flattened struct,
// and the schema is the same.
/// A pool of a table group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Pool {
    // A large cluster has thousands of pools, so fields that few of them have are in a `Box`.
    /// Name of the pool, unique in the shard. Default: `<cell>-<type>`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub name: Option<String>,
    /// `replica`: its instances can become the primary. `readOnly`: they are read replicas, for which commits do not
    /// wait.
    #[serde(rename = "type")]
    pub type_: PoolType,
    /// The cell that the pool runs in. Default: the only one.
    #[serde(default)]
    #[schemars(with = "String", length(max = 63))]
    pub cell: ShortString,
    /// Number of instances in each shard. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 100))]
    pub replicas: Option<i32>,
    /// The data volume of each instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_volume_claim_template: Option<VolumeClaimTemplate>,
    /// The PostgreSQL container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub postgres: Option<Container>,
    /// The pooler container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub multi_pooler: Option<Container>,
    /// Alternative spelling of `multiPooler`. Do not set both.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub multipooler: Option<Box<Container>>,
    /// Scheduling constraints of the instances. Absent fields come from the cell's placement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placement: Option<Box<Placement>>,
    /// Labels of the pods, in addition to the operator's own.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_labels: StringMap,
    /// Annotations of the pods.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_annotations: StringMap,
    /// Service account of the pods, for example for access to S3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub service_account_name: Option<String>,
}

impl Pool {
    /// The pool's name, or the derived one if it has none.
    pub fn resolved_name(&self) -> ShortString {
        let default = || ShortString::concat(&[&self.cell, "-", self.type_.as_str()]);
        self.name.as_deref().map_or_else(default, ShortString::from)
    }
}

impl Connection {
    /// True if the superuser or one of the roles of a database connects in this way.
    pub fn is_used(self, of_database: Self, roles: &[DatabaseRole]) -> bool {
        of_database == self || roles.iter().any(|role| role.connection == Some(self))
    }
}
