//! Default values of fields that are numbers or texts: images, sizes, ports.

/// Image of etcd.
pub const ETCD_IMAGE: &str = "gcr.io/etcd-development/etcd:v3.6.18";
/// Image of multiadmin, multiorch, multigateway and multipooler.
pub const MULTIGRES_IMAGE: &str = "ghcr.io/multigres/multigres:v0.1.0";
/// Image of PostgreSQL. Its major version and its release of Debian must stay: a manifest without an image has to open
/// its volumes and backups, and find the same order of text.
pub const POSTGRES_IMAGE: &str = "docker.io/library/postgres:17.12-trixie";
/// Image with pgctld and pgBackRest, which also run in PostgreSQL images that lack them.
pub const PGCTLD_IMAGE: &str = "ghcr.io/multigres/pgctld:v0.1.0";
/// Image of the Prometheus exporter.
pub const POSTGRES_EXPORTER_IMAGE: &str = "quay.io/prometheuscommunity/postgres-exporter:v0.19.0";

/// Namespace of the operator.
pub const OPERATOR_NAMESPACE: &str = "multigres-system";

/// Number of members of a managed etcd.
pub const ETCD_REPLICAS: i32 = 3;
/// Number of pods of an admin server that runs.
pub const ADMIN_REPLICAS: i32 = 1;
/// Number of orchestrators in each cell.
pub const ORCH_REPLICAS: i32 = 1;
/// Number of orchestrators in the only cell of a cluster: one must outlive the primary's node.
pub const SINGLE_CELL_ORCH_REPLICAS: i32 = 2;
/// Number of gateways in each cell that has any.
pub const GATEWAY_REPLICAS: i32 = 2;
/// Number of instances of a pool.
pub const POOL_REPLICAS: i32 = 1;

/// Seconds for which a terminating gateway waits for its sessions.
pub const DRAIN_SECONDS: i32 = 60;
/// Seconds for which a shard must be healthy before its primary moves to a preferred pool.
pub const FAILBACK_SECONDS: i32 = 300;

/// Size of etcd's volumes.
pub const ETCD_STORAGE: &str = "10Gi";
/// Size of a shard's backup volume, unless the cluster has a `backupVolumeSize`.
pub const BACKUP_STORAGE: &str = "10Gi";
/// Time of the default backup.
pub const BACKUP_CRON: &str = "0 2 * * *";

/// Number of full backups to keep, which is also Multigres' own default.
pub const FULL_BACKUPS: i32 = 7;
/// Number of differential backups to keep, which is also Multigres' own default.
pub const DIFFERENTIAL_BACKUPS: i32 = 1;

/// Table group of the `pools` form, and the only one that Multigres v0.1.0 serves.
pub const TABLE_GROUP: &str = "default";
/// Key range of a table group's only shard, and the only one that Multigres v0.1.0 serves.
pub const ALL_KEYS: &str = "0-inf";
/// Key of the generated password in its Secret.
pub const PASSWORD_KEY: &str = "password";

/// Port of etcd's clients.
pub const ETCD_CLIENT_PORT: i32 = 2379;
/// Port between the members of etcd.
pub const ETCD_PEER_PORT: i32 = 2380;
/// Port of PostgreSQL clients on a gateway's Service.
pub const GATEWAY_SERVICE_PORT: i32 = 5432;
/// Port of clients on a gateway's Service that read from standbys.
pub const GATEWAY_READS_PORT: i32 = 5433;
/// Port of PostgreSQL, and of the Services that lead to it without a gateway.
pub const POSTGRES_PORT: i32 = 5432;
/// Root of the topology in a managed etcd.
pub const ROOT_PATH: &str = "/multigres/global";
/// Name of the cell of a cluster that names none.
pub const CELL: &str = "main";
/// Instances of a database that has only `storage`.
pub const INSTANCES: i32 = 3;
/// Size of the volume of an etcd member in a cluster that names no cell.
pub const SMALL_ETCD_STORAGE: &str = "1Gi";
/// Number of replaced data versions that a database keeps.
pub const KEPT_DATA_VERSIONS: i32 = 1;
