//! The pod of a pool: PostgreSQL, managed by pgctld, and multipooler.

use k8s_openapi::api::core::v1::{Container, EnvVar, PodTemplateSpec, Volume, VolumeMount};
use multigres_crds::labels::Labels;
use multigres_crds::quantity::Quantity;
use multigres_crds::resolve::{MAX_CONNECTIONS, pooled_connections};
use multigres_crds::v1alpha1::{MultiShardSpec, ResolvedContainer, SecretKeyReference, ShardPool, StringMap};
use multigres_crds::{defaults, names};
use multigres_planner::logins::MONITOR;

use super::parameters::{self, CONFIGURATION_PATH};
use super::{
    bucket_check, direct, entry, first_copy, hang, initdb, key_reload, own_image, pgbackrest, pooler_role,
    recovery, reload, spare_keys, user_name,
};
use crate::build::container::{ComponentContainer, NO_PROFILER, container, env, http_get, literal, port};
use crate::build::digest::digest;
use crate::build::observability::{with_metrics, with_pgctld_metrics};
use crate::build::pod::{Pod, annotate};
use crate::build::ports::{
    EXPORTER_METRICS, PGBACKREST, PGBACKREST_OF_POOLERS, PGCTLD_GRPC, PGCTLD_HTTP, POOLER_GRPC, POOLER_HTTP,
    POSTGRES,
};
use crate::build::repository::Repository;
use crate::build::volume::{
    BACKUP_PATH, BACKUPS, CONFIGURATION, DATA, PASSWORD, PASSWORD_FILE, PASSWORD_PATH, PGCTLD_SOCKET, PGDATA,
    POOLER_DIR, SOCKET_DIR,
};
use crate::build::{Environment, agent, internal_tls, pre_stop, repository, topology, volume};

/// Key of the `pg_hba.conf` template in its ConfigMap.
pub const PG_HBA_FILE: &str = "pg_hba_template.conf";
/// Permissions to connect to PostgreSQL. Multigres' own template allows replication only from the same host. initdb
/// reads this file, and from then on it is part of the data and its backups.
pub const PG_HBA: &str = "\
# TYPE  DATABASE        USER            ADDRESS         METHOD
local   all             all                             scram-sha-256
local   replication     all                             scram-sha-256
host    replication     all             0.0.0.0/0       scram-sha-256
host    all             all             0.0.0.0/0       scram-sha-256
host    replication     all             ::0/0           scram-sha-256
host    all             all             ::0/0           scram-sha-256
";

/// Annotation with a digest of the configuration that PostgreSQL reads at startup.
const CONFIGURATION_DIGEST: &str = "multigres.com/configuration";
/// Annotation with the container for `kubectl logs` and `kubectl exec`.
pub const DEFAULT_CONTAINER: &str = "kubectl.kubernetes.io/default-container";

/// Path of pgctld in an image that has it.
const PGCTLD: &str = "/usr/local/bin/pgctld";
/// Name of the volume with the password of the exporter.
const MONITOR_PASSWORD: &str = "monitor-password";
const SHARED_MEMORY: &str = "shared-memory";
/// Limit of shared memory if PostgreSQL has no memory limit.
const SHARED_MEMORY_LIMIT: &str = "1Gi";
/// By default, a pooler ends a transaction 30 s after its last statement began, and has a fifth of its connections for
/// transactions. Some limit must stay, because nothing else ends those of a gateway that has died.
const TRANSACTIONS: [&str; 2] =
    ["--connpool-user-reserved-inactivity-timeout=24h", "--connpool-reserved-ratio=0.5"];
/// Seconds for a terminating instance. It uses more than a minute only while a shutdown or rewind advances.
const LONG_GRACE: i64 = 3600;

/// The pods of one pool.
pub struct Pooler<'a> {
    /// The shard.
    pub shard: &'a MultiShardSpec,
    /// The pool.
    pub pool: &'a ShardPool,
    /// Namespace of both.
    pub namespace: &'a str,
    /// Labels of the pods.
    pub labels: &'a Labels,
    /// Labels of all pods of the shard.
    pub spread: StringMap,
    /// Settings of the operator.
    pub env: &'a Environment,
}

impl<'a> Pooler<'a> {
    /// Builds the pod template. Its digest of the configuration changes when PostgreSQL must be restarted.
    pub fn template(self) -> PodTemplateSpec {
        let configuration = digest(&[PG_HBA, &parameters::read_at_start(self.shard)].concat());
        let (pool, settings) = (self.pool, &self.shard.pods);
        let agent_image = self.env.agent_image_of(&self.shard.names().pool(&pool.name));
        let mut template = self.pod().template();
        user_name::add(&mut template, pool, settings);
        agent::install(&mut template, agent_image);
        template.spec.get_or_insert_default().termination_grace_period_seconds = Some(LONG_GRACE);
        annotate(&mut template, CONFIGURATION_DIGEST, Some(&configuration));
        let chosen = pool.pod_annotations.get(DEFAULT_CONTAINER);
        annotate(&mut template, DEFAULT_CONTAINER, chosen.or(Some(&"pgctld".to_owned())));
        template
    }

    /// Builds the pod. pgctld is a sidecar, so it stops last: multipooler shuts down PostgreSQL through pgctld,
    /// which does not do this itself when it ends.
    fn pod(self) -> Pod<'a> {
        let (pool, settings) = (self.pool, &self.shard.pods);
        let exporter = self.shard.postgres_exporter.as_ref().map(|exporter| self.exporter(exporter));
        let init_containers = own_image::init_containers(pool)
            .into_iter()
            .chain(own_image::assumption_check(pool, PGCTLD))
            .chain(initdb::check(self.shard, pool))
            .chain(bucket_check::init_container(self.shard, pool))
            .chain([first_copy::init_container(self.shard, pool, &self.repository())]);
        Pod {
            settings,
            placement: pool.placement.as_deref(),
            custom_labels: &pool.pod_labels,
            custom_annotations: &pool.pod_annotations,
            service_account: pool.service_account_name.as_ref(),
            sidecars: init_containers.chain([with_pgctld_metrics(self.pgctld(), settings)]).collect(),
            containers: std::iter::once(with_metrics(self.multipooler(), settings)).chain(exporter).collect(),
            volumes: self.volumes(),
            labels: self.labels,
            spread: self.spread,
        }
    }

    /// The container of pgctld, which is ready while PostgreSQL accepts connections. Multipooler is ready as soon as it
    /// serves gRPC. The startup probe cannot wait for PostgreSQL, which only multipooler starts.
    fn pgctld(&self) -> Container {
        let mut startup = http_get("/live", PGCTLD_HTTP);
        startup.period_seconds = Some(1);
        startup.failure_threshold = Some(60);
        let mut args = vec![
            "server".to_owned(),
            format!("--pooler-dir={POOLER_DIR}"),
            format!("--http-port={PGCTLD_HTTP}"),
            NO_PROFILER.to_owned(),
            format!("--grpc-port={PGCTLD_GRPC}"),
            format!("--pg-port={POSTGRES}"),
            format!("--pg-database={}", self.shard.database),
            format!("--grpc-socket-file={PGCTLD_SOCKET}"),
            format!("--pg-hba-template={CONFIGURATION_PATH}/{PG_HBA_FILE}"),
            // pgctld executes the commands of any client that can connect, but only the pooler in the same pod
            // needs it.
            "--grpc-bind-address=127.0.0.1".to_owned(),
            format!("--pg-initdb-args={}", literal(&initdb::arguments(self.shard).join(" "))),
            format!("--pg-initdb-sql-files={CONFIGURATION_PATH}/{}", pooler_role::FILE),
        ];
        args.extend(pgbackrest::server_args());
        let mut mounts = self.shared_mounts();
        mounts.push(volume::mount_read_only(CONFIGURATION, CONFIGURATION_PATH));
        mounts.push(volume::mount(SHARED_MEMORY, "/dev/shm"));
        mounts.extend(direct::mount(self.shard));
        mounts.extend(key_reload::volume(self.shard).map(|(_, mount)| mount));
        mounts.extend(spare_keys::volumes(self.shard).map(|(_, mount)| mount));
        let ports = vec![
            port("postgres", POSTGRES),
            port("pgctld-http", PGCTLD_HTTP),
            port("pgctld-grpc", PGCTLD_GRPC),
            port("pgbackrest", PGBACKREST),
        ];
        let is_copied = self.pool.pgctld_image.is_some();
        let program = if is_copied { own_image::PGCTLD } else { PGCTLD };
        let container = Container {
            restart_policy: Some("Always".to_owned()),
            command: Some(vec![program.to_owned()]),
            args: Some(args),
            env: Some(self.shared_env(PGBACKREST)),
            ports: Some(ports),
            startup_probe: Some(startup),
            volume_mounts: Some(mounts),
            ..container("pgctld", &self.pool.postgres.image, &self.pool.postgres.resources)
        };
        let container = entry::start(container, self.shard, self.pool);
        own_image::with_programs(self.pool, reload::in_pgctld(container))
    }

    fn multipooler(&self) -> Container {
        let (names, in_multigres) = (self.shard.names(), self.shard.in_multigres());
        let hostname = pooler_host("$(POD_NAME)", self.namespace, self.env);
        let connections =
            pooled_connections(MAX_CONNECTIONS.among(&self.shard.parameters), self.shard.is_direct());
        let (cell, topology) = if self.pool.has_readers() {
            (names::readers_cell(&self.pool.cell), topology::of_readers(&self.shard.global_topology))
        } else {
            (self.pool.cell.clone(), self.shard.global_topology.clone())
        };
        let mut args = vec![
            format!("--cell={cell}"),
            format!("--database={}", self.shard.database),
            format!("--table-group={}", in_multigres.table_group),
            format!("--shard={}", in_multigres.shard),
            format!("--service-id={}-$(POD_INDEX)", names.pooler_service_id(&self.pool.name)),
            format!("--pooler-dir={POOLER_DIR}"),
            format!("--pgctld-addr=localhost:{PGCTLD_GRPC}"),
            format!("--pg-port={POSTGRES}"),
            format!("--socket-file={SOCKET_DIR}/.s.PGSQL.{POSTGRES}"),
            format!("--grpc-socket-file={POOLER_DIR}/multipooler.sock"),
            format!("--connpool-global-capacity={connections}"),
            "--service-map=grpc-pooler".to_owned(),
        ];
        args.extend(pgbackrest::client_args());
        args.extend(TRANSACTIONS.map(str::to_owned));
        // Each role keeps this many connections from the others, even if it is idle.
        args.push("--connpool-min-capacity-per-user=4".to_owned());
        let multipooler = ComponentContainer {
            name: "multipooler",
            image: &self.pool.multi_pooler.image,
            resources: &self.pool.multi_pooler.resources,
            topology: &topology,
            http: POOLER_HTTP,
            grpc: POOLER_GRPC,
            hostname: &hostname,
            args,
        };
        let mut container = agent::supervising(multipooler.container(), "pooler");
        container.liveness_probe = Some(hang::server(POOLER_HTTP));
        if self.shard.wants_standbys() {
            container.lifecycle = Some(pre_stop::pooler());
        }
        let env = container.env.get_or_insert_default();
        env.extend(self.shared_env(PGBACKREST_OF_POOLERS));
        env.extend([recovery::archive_timeout(), pgbackrest::no_expiry()]);
        container.volume_mounts.get_or_insert_default().extend(self.shared_mounts());
        internal_tls::server(container, &self.shard.pods)
    }

    /// The limit of shared memory, which equals the memory limit of PostgreSQL.
    fn shared_memory_limit(&self) -> Quantity {
        let limit = self.pool.postgres.resources.limits.get("memory");
        limit.cloned().unwrap_or_else(|| SHARED_MEMORY_LIMIT.into())
    }

    /// The container of the PostgreSQL exporter. It has no probes, because its failure must not take an instance
    /// out of service. Until its role exists in PostgreSQL, it reports that it cannot log in.
    fn exporter(&self, exporter: &ResolvedContainer) -> Container {
        let uri = format!("localhost:{POSTGRES}/{}?sslmode=disable", self.shard.database);
        Container {
            env: Some(vec![
                env("DATA_SOURCE_URI", &uri),
                env("DATA_SOURCE_USER", MONITOR),
                env("DATA_SOURCE_PASS_FILE", PASSWORD_FILE),
            ]),
            ports: Some(vec![port("metrics", EXPORTER_METRICS)]),
            volume_mounts: Some(vec![volume::mount_read_only(MONITOR_PASSWORD, PASSWORD_PATH)]),
            ..container("postgres-exporter", &exporter.image, &exporter.resources)
        }
    }

    fn repository(&self) -> Repository {
        Repository::for_writers(self.shard, self.namespace, self.env)
    }

    /// Environment variables that pgctld and multipooler share, except for the `port` of the server of their backups.
    fn shared_env(&self, port: i32) -> Vec<EnvVar> {
        let mut shared = vec![env("PGDATA", PGDATA), env("POSTGRES_PASSWORD_FILE", PASSWORD_FILE)];
        shared.extend(self.repository().overrides(self.shard, port));
        shared.extend(pgbackrest::compression(self.shard));
        shared
    }

    /// Volume mounts that pgctld and multipooler share.
    fn shared_mounts(&self) -> Vec<VolumeMount> {
        let backups = self.repository().claim().map(|_| volume::mount(BACKUPS, BACKUP_PATH));
        let password = volume::mount_read_only(PASSWORD, PASSWORD_PATH);
        let authority = repository::authority(self.shard).map(|(_, mount)| mount);
        let always = [volume::mount(DATA, POOLER_DIR), password];
        always.into_iter().chain(backups).chain([pgbackrest::certificate_mount()]).chain(authority).collect()
    }

    fn volumes(&self) -> Vec<Volume> {
        let names = self.shard.names();
        let mut volumes = vec![
            volume::config_map(CONFIGURATION, names.pg_hba()),
            volume::secret_key(PASSWORD, &self.shard.password.secret_key_ref, "password"),
            // The default of 64 MiB is too small for parallel queries.
            volume::memory(SHARED_MEMORY, Some(&self.shared_memory_limit())),
        ];
        volumes.extend(self.repository().claim().map(|claim| volume::claimed(BACKUPS, claim.clone())));
        volumes.push(pgbackrest::certificate_volume(self.shard, self.namespace, self.env));
        if self.shard.postgres_exporter.is_some() {
            let password =
                SecretKeyReference { name: names.monitor(), key: defaults::PASSWORD_KEY.to_owned() };
            volumes.push(volume::optional_secret_key(MONITOR_PASSWORD, &password, "password"));
        }
        volumes.extend(key_reload::volume(self.shard).map(|(volume, _)| volume));
        volumes.extend(repository::authority(self.shard).map(|(volume, _)| volume));
        volumes.push(reload::volume());
        volumes.extend(spare_keys::volumes(self.shard).map(|(volume, _)| volume));
        volumes.extend(own_image::volume(self.pool));
        volumes.extend(direct::volume(self.shard));
        volumes.extend(topology::volumes(&self.shard.global_topology));
        volumes.extend(internal_tls::volume(&self.shard.pods));
        volumes
    }
}

/// Host name of a pod's pooler. It is that of the instance's Service, because gateways do not notice when a pooler's
/// address changes.
pub fn pooler_host(pod: &str, namespace: &str, env: &Environment) -> String {
    format!("{pod}.{namespace}.svc.{}", env.cluster_domain)
}
