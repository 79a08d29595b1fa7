//! `MultiShard`: the pools of PostgreSQL instances that hold one key range.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::backup::{Backup, RestoreClaim, RestoreFrom, RestoreRepository, S3Backup};
use super::common::*;
use super::connection::{Connection, PrimaryService};
use super::databases::{FurtherDatabase, PoolType};
use super::gateway::GatewayTls;
use super::import::ImportFrom;
use super::logins::{HbaRule, SecretMetadata};
use super::pods::*;
use super::postgresql::{Extension, Initdb};
use super::primaries::{PrimaryPreference, Switchover};
use super::roles::{DatabaseRole, OwnersActAs};
use super::shard_status::MultiShardStatus;
use super::status::Truth;
use super::unit::{ShardAddress, Unit};
use super::volumes::{RetentionPolicy, VolumeClaimTemplate};
use crate::{defaults, names};

/// A single instance may get standbys, and lose them until they are enlisted. Otherwise, the durability policy may be corrected only as long as the status says that
/// there is no data.
const POLICY_STAYS: &str = "!has(self.spec.durabilityPolicy) || !has(oldSelf.spec.durabilityPolicy) \
    || self.spec.durabilityPolicy == oldSelf.spec.durabilityPolicy \
    || oldSelf.spec.durabilityPolicy == 'AT_LEAST_1' && self.spec.durabilityPolicy == 'AT_LEAST_2' \
    || self.spec.durabilityPolicy == 'AT_LEAST_1' && has(oldSelf.status) && (has(oldSelf.status.firstStandbys) \
    ? oldSelf.status.firstStandbys.step in ['Restarting', 'Copying'] \
    : has(oldSelf.status.desiredInstances) && oldSelf.status.desiredInstances == 1) \
    || has(oldSelf.status) && has(oldSelf.status.initialized) && oldSelf.status.initialized == 'False'";

/// The pools of PostgreSQL instances that hold one key range of a table group.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[kube(
    group = "multigres.com",
    version = "v1alpha1",
    kind = "MultiShard",
    plural = "multishards",
    shortname = "mgs",
    category = "multigres",
    namespaced,
    status = "MultiShardStatus",
    derive = "PartialEq",
    validation = Rule::new(POLICY_STAYS)
        .message("durabilityPolicy cannot be changed: it is read at bootstrap only")
        .field_path(".spec.durabilityPolicy"),
    doc = "The pools of PostgreSQL instances that hold one key range of a table group.",
    printcolumn(name = "Cluster", type_ = "string", json_path = ".spec.cluster"),
    printcolumn(name = "Database", type_ = "string", json_path = ".spec.database"),
    printcolumn(name = "Group", type_ = "string", json_path = ".spec.tableGroup"),
    printcolumn(name = "Shard", type_ = "string", json_path = ".spec.shard"),
    printcolumn(name = "Ready", type_ = "integer", json_path = ".status.readyInstances"),
    printcolumn(name = "Desired", type_ = "integer", json_path = ".status.desiredInstances"),
    printcolumn(name = "Writes", type_ = "string", json_path = ".status.servingWrites"),
    printcolumn(name = "Primary", type_ = "string", json_path = ".status.primary", priority = 1),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
pub struct MultiShardSpec {
    /// The cluster that this belongs to.
    #[schemars(length(min = 1, max = 63))]
    #[x_kube(validation = ("self == oldSelf", "cluster cannot be changed"))]
    pub cluster: String,
    /// Name of the database.
    #[schemars(length(min = 1, max = 63))]
    #[x_kube(validation = ("self == oldSelf", "database cannot be changed"))]
    pub database: String,
    /// Name of the table group.
    #[schemars(length(min = 1, max = 25))]
    #[x_kube(validation = ("self == oldSelf", "tableGroup cannot be changed"))]
    pub table_group: String,
    /// Key range of the shard, for example `0-inf` or `80-inf`.
    #[schemars(length(min = 1, max = 16))]
    #[x_kube(validation = ("self == oldSelf", "shard cannot be changed"))]
    pub shard: String,
    /// The `dataVersion` of the database. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 2, max = 999_999))]
    pub data_version: Option<i32>,
    /// `Next`: the shard gets its data, but no clients. `Former`: it is replaced, and runs no pod. Absent while it serves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standing: Option<super::Standing>,
    /// True if the shard has a topology root, gateways and orchestrators of its own. Its poolers then run as the shard
    /// `0-inf` of the table group `default`, the only one that Multigres v0.1.0 serves.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unit: bool,
    /// The global topology.
    pub global_topology: TopologyReference,
    /// The Database record of the topology, the connection Secrets and the roles. Every unit has one. Of the
    /// shards of a database in one topology root, only one has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database_record: Option<DatabaseRecord>,
    /// Number of copies that a commit waits for. Multigres reads it when the shard is bootstrapped.
    #[serde(default)]
    pub durability_policy: DurabilityPolicy,
    /// The password of the superuser `postgres`.
    pub password: Password,
    /// Backups of this shard. Only the leading shard of a database uses the schedules.
    pub backup: Backup,
    /// The backup from which the shard is restored. Ignored once the shard has data.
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
    /// Retention of data and backup volumes.
    #[serde(default)]
    pub persistent_volume_claim_retention_policy: RetentionPolicy,
    /// Replaces an instance's volume if `pg_rewind` cannot repair it, and the local volumes of deleted or
    /// out-of-service nodes. A lost backup PVC is kept.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replace_lost_instances: bool,
    /// Lets instances start with an image that sorts text in another order, and rebuild the indexes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accept_collation_change: Option<bool>,
    /// The Prometheus exporter in each instance, if it is enabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub postgres_exporter: Option<ResolvedContainer>,
    /// Parameters of PostgreSQL, by name. Multigres sets the others.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 512))]
    pub parameters: StringMap,
    /// The pools of instances.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".to_string()]))]
    pub pools: Vec<ShardPool>,
    /// Settings that all pods of the cluster share.
    #[serde(default)]
    pub pods: PodSettings,
    /// While true, the operator writes nothing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
    /// For one hour from this time, allows a rollout although no primary is known. It begins after five minutes
    /// without a primary, and replaces one pod at a time, only while every instance is ready. It also ends a wait with `AwaitingRoom`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub force_rollout_at: Option<Time>,
    /// The instances to which the primary returns after a failover. Default: the pool in
    /// `pools[].primary`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub primary_preference: Option<Box<PrimaryPreference>>,
    /// Requests one restore test at this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drill_at: Option<Time>,
    /// A requested switchover.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub switchover: Option<Box<Switchover>>,
    /// If present, clients may connect to PostgreSQL itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub direct_access: Option<ShardAccess>,
    /// The server to which the connection Secrets lead, unless a role names another. Default: `Gateway`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<Connection>,
    /// The Service that leads to the primary. It also exists if the shard or a role has `connection: Direct`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub primary_service: Option<Box<PrimaryService>>,
}

/// Type of the condition that tells if a shard was restored from its own backups.
pub const RECOVERED: &str = "Recovered";

impl MultiShard {
    /// True if the status says that the shard has data.
    pub fn is_initialized(&self) -> bool {
        self.status.as_ref().is_some_and(|status| status.initialized == Truth::True)
    }

    /// The address in the superuser's connection Secret, if the shard has one.
    pub fn address(&self) -> Option<ShardAddress> {
        let gateway = self.spec.address()?;
        if self.spec.connection != Some(Connection::Direct) {
            return Some(gateway);
        }
        let host = self.host(&self.spec.names().primary());
        Some(ShardAddress { host, port: defaults::POSTGRES_PORT, ..gateway })
    }

    /// DNS name of one of the shard's Services.
    pub fn host(&self, service: &str) -> String {
        format!("{service}.{}.svc", self.metadata.namespace.as_deref().unwrap_or_default())
    }
}

impl MultiShardSpec {
    /// True if the shard has the role with which the PostgreSQL exporter logs in.
    pub fn has_monitor(&self) -> bool {
        self.postgres_exporter.is_some()
    }

    /// True if logical replication slots can follow the primary.
    pub fn has_slot_failover(&self) -> bool {
        self.voting_pools().any(|pool| pool.slot_failover)
    }

    /// The pools whose instances vote.
    pub fn voting_pools(&self) -> impl Iterator<Item = &ShardPool> {
        self.pools.iter().filter(|pool| !pool.has_readers())
    }

    /// True if the primary returns to a pool.
    pub fn prefers(&self, pool: &ShardPool) -> bool {
        match self.primary_preference.as_deref() {
            None => pool.primary_preferred,
            Some(PrimaryPreference { cells, pools, .. }) if cells.is_empty() && pools.is_empty() => {
                pool.primary_preferred
            }
            Some(PrimaryPreference { cells, pools, .. }) => {
                cells.contains(&pool.cell) || pools.contains(&pool.name)
            }
        }
    }

    /// The pool that an instance with this name would belong to, and its ordinal.
    pub fn place_of(&self, pod: &str) -> Option<(&ShardPool, i32)> {
        let (set, ordinal) = pod.rsplit_once('-')?;
        Some((self.pools.iter().find(|pool| self.names().pool(&pool.name) == set)?, ordinal.parse().ok()?))
    }
}

/// Connections to the PostgreSQL of a shard without a gateway.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShardAccess {
    /// TLS for PostgreSQL clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<GatewayTls>,
}

/// Settings that exist once for a database in a topology root.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct DatabaseRecord {
    /// The cells of the database.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    pub cells: Vec<String>,
    /// DNS name of the gateway in the connection Secret.
    #[schemars(length(min = 1, max = 253))]
    pub host: String,
    /// Port of the gateway in the connection Secret.
    #[schemars(range(min = 1, max = 65535))]
    pub port: i32,
    /// Port of the gateway for reads from standbys, in the connection Secrets. Absent if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub reads_port: Option<i32>,
    /// True if the gateway requires TLS. The connection Secrets then have the `sslmode` `require`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tls: bool,
    /// True if no gateway runs. The connection Secrets then name none.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_gateway: bool,
    /// True while an upgrade restarts the instances for direct clients. The connection Secrets still lead to the gateway.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_direct: bool,
    /// Roles for applications.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".to_string()]))]
    pub roles: Vec<DatabaseRole>,
    /// The role that owners' sessions use. Default: `Group`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owners_act_as: Option<OwnersActAs>,
    /// The shard that leads the database: it runs the schedules, and generates the passwords of the roles. Absent for
    /// that shard itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lead: Option<Box<Unit>>,
    /// All shards of the database, for the ConfigMap with the shard map. Set only for the leading shard of a database
    /// that has other shards than the one of the table group `default`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1280))]
    pub shards: Vec<ShardAddress>,
}

/// Location of the superuser's password.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Password {
    /// The Secret and its key.
    pub secret_key_ref: SecretKeyReference,
    /// Makes the operator create the Secret once, with a random password.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub generated: bool,
}

/// A pool of instances with all values resolved.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ShardPool {
    /// Name of the pool, unique in the shard.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    /// The cell that the pool runs in.
    #[schemars(length(min = 1, max = 63))]
    pub cell: String,
    /// `replica`: its instances can become the primary. `readOnly`: they are read replicas, for which commits do not
    /// wait.
    #[serde(rename = "type")]
    pub type_: PoolType,
    /// Prefers this pool for the primary, unless `primaryPreference` names others.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub primary_preferred: bool,
    /// Keeps copies of the logical replication slots with the option `failover`. Set it in all pools that vote, or in none.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub slot_failover: bool,
    /// Number of instances.
    #[schemars(range(min = 0, max = 100))]
    pub replicas: i32,
    /// The data volume of each instance.
    pub data_volume_claim_template: VolumeClaimTemplate,
    /// The PostgreSQL container.
    pub postgres: ResolvedContainer,
    /// Image whose pgctld and pgBackRest run in the PostgreSQL image. Absent if that one has its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub pgctld_image: Option<String>,
    /// The pooler container.
    pub multi_pooler: ResolvedContainer,
    /// Scheduling constraints of the instances.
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
    /// Service account of the pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub service_account_name: Option<String>,
}

impl ShardPool {
    /// True if the instances are read replicas: the orchestrators do not see them, so they neither vote nor lead.
    pub fn has_readers(&self) -> bool {
        self.type_ == PoolType::ReadOnly
    }
}

impl MultiShardSpec {
    /// True unless the shard is to keep a single instance.
    pub fn wants_standbys(&self) -> bool {
        !self.durability_policy.is_single() || self.pods.single_instance_pool.is_some()
    }

    /// Names of the shard's objects.
    pub fn names(&self) -> names::Shard<'_> {
        names::Shard {
            cluster: &self.cluster,
            database: &self.database,
            table_group: &self.table_group,
            shard: &self.shard,
            version: self.version(),
        }
    }

    /// The shard as Multigres knows it. Every unit is the only shard of the table group `default` there.
    pub fn in_multigres(&self) -> names::Shard<'_> {
        if self.unit { self.names().of_default_group() } else { self.names() }
    }

    /// The shard after which the connection Secrets and the prefix of the backups are named. The shards of a database
    /// that are not units share those of the table group `default`.
    pub fn published_as(&self) -> names::Shard<'_> {
        if self.unit { self.names() } else { self.names().of_default_group() }
    }

    /// Prefix of the keys of the shard's backups in a bucket.
    pub fn backup_prefix(&self, s3: &S3Backup) -> String {
        s3.shard_prefix(&self.published_as())
    }

    fn backup_names(&self) -> names::ShardBase {
        self.backup.volume_name().map_or_else(|| self.names().base(), |name| self.names().volume_base(name))
    }

    /// Name of the claim of the backup volume.
    pub fn backup_claim(&self) -> String {
        names::backup_claim(&self.first_backup_claim(), self.pods.replaced_backup_claims)
    }

    /// Name of that claim until a lost volume is replaced.
    pub fn first_backup_claim(&self) -> String {
        self.backup_names().backup().to_owned()
    }

    /// Name of the Deployment and the Service that serve that volume, if any do.
    pub fn backup_server(&self) -> Option<String> {
        self.backup.is_served().then(|| self.backup_names().repository().to_owned())
    }

    /// The location in which the shard should have its backups.
    pub fn repository(&self) -> RestoreRepository {
        let claim = || RestoreClaim {
            name: self.backup_claim(),
            path: None,
            encryption_key_secret_ref: self.backup.encryption_key().cloned().map(Box::new),
        };
        RestoreRepository { s3: self.backup.s3.clone(), claim: self.backup.s3.is_none().then(claim) }
    }

    /// True if the shard must not begin without backups in its own location.
    pub fn requires_backups(&self) -> bool {
        self.backup.if_exists == Some(super::IfExists::Require)
            && self.restore_from.is_none()
            && self.import_from.is_none()
    }

    /// The location that still has the backups of the shard, if they are moving to that of this spec.
    pub fn former_repository<'s>(
        &self,
        status: Option<&'s MultiShardStatus>,
    ) -> Option<&'s RestoreRepository> {
        status?.repository.as_ref().filter(|former| match (&former.s3, &self.backup.s3) {
            (Some(former), Some(wanted)) => !former.is_same_place(wanted),
            (None, None) => former.claim.as_ref().is_some_and(|claim| {
                names::backup_claim_number(&self.first_backup_claim(), &claim.name).is_none()
            }),
            _ => true,
        })
    }

    /// True for the shard that does what is done once for its database.
    pub fn leads_database(&self) -> bool {
        self.database_record.as_ref().is_some_and(|record| record.lead.is_none())
    }

    /// True if Multigres v0.1.0 can run the shard's poolers.
    pub fn can_serve(&self) -> bool {
        self.in_multigres().is_default()
    }

    /// The address of the shard's gateway, if it has one. [`MultiShard::address`] is the one for clients.
    pub fn address(&self) -> Option<ShardAddress> {
        let record = self.database_record.as_ref().filter(|_| self.can_serve())?;
        Some(ShardAddress {
            table_group: self.table_group.clone(),
            key_range: self.shard.clone(),
            host: record.host.clone(),
            port: record.port,
            secret: self.published_as().connection(),
        })
    }
}
