//! Builds the objects of a `MultiShard`: a StatefulSet of PostgreSQL instances for each pool, and the objects that
//! the pools share.
//!
//! A pool is a StatefulSet, and a shard is not, because pools differ in cell, image, resources and volumes. The strategy is
//! `OnDelete`, or all pools of a shard would replace pods at the same time.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetSpec, StatefulSetUpdateStrategy};
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Service, ServicePort};
use kube::ResourceExt;
use kube::api::ObjectMeta;
use multigres_agent::wal::Position;
use multigres_crds::labels::{self, Labels};
use multigres_crds::names;
use multigres_crds::v1alpha1::{AccessMode, MultiShard, MultiShardSpec, MultiShardStatus, ShardPool};

use super::instance::pooler::{self, Pooler};
use super::instance::reload::{self, Configuration};
use super::instance::{facts, pooler_role};
use super::object::{
    POD_NAME, headless_service, metadata, one_may_be_missing, selector, service, service_port,
    with_not_ready_pods,
};
use super::pod::{annotate, keep_together, renewed, spread_without};
use super::ports::{PGBACKREST, POOLER_GRPC, POOLER_HTTP, POSTGRES};
use super::{
    Build, Environment, Manifest, Ownership, backup_server, internal_tls, network_policy, routes, shard_map,
    volume,
};

/// What a running operator knows about a shard, beyond its spec and its status. By default, that is nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShardFacts {
    /// The replicas of the pools that may not have those of the spec yet.
    pub replicas: BTreeMap<String, i32>,
    /// The number of instances that the disruption budget counts on, if it is not that of the spec.
    pub budget: Option<i32>,
    /// The pod to which the Service of the primary leads.
    pub primary: Option<String>,
    /// The configuration that stays until an instance has taken that of the spec.
    pub configuration: Option<Configuration>,
    /// The images of the backup volume's server, while the instances differ in theirs.
    pub server_images: Option<[String; 2]>,
    /// The pods whose volumes are older than the shard.
    pub retained: Vec<String>,
    /// True if one of these volumes has served.
    pub has_retained_data: bool,
    /// True if the database has another data version.
    pub has_other_versions: bool,
    /// The pod whose data the shard can do without.
    pub replaceable: Option<String>,
    /// The WAL that the data of each absent pod has, unless it was rolled back.
    pub reached: BTreeMap<String, Position>,
    /// The name of the cluster in the marks of a bucket.
    pub owner: Option<String>,
    /// The pod of the primary and its term, while another instance does not answer.
    pub leader: Option<(String, i64)>,
}

/// All objects of a shard except its Jobs, in the order in which they must be applied.
pub fn shard_objects(resource: &MultiShard, env: &Environment, known: &ShardFacts) -> Vec<Manifest> {
    let (spec, shard) = (&resource.spec, ShardBuilder::of(resource));
    let metadata = shard.metadata(shard.names().name());
    let (labels, cluster, pods) = (&shard.labels, &spec.cluster, &spec.pods);
    let policy = if spec.has_direct_access() {
        network_policy::clients_policy(metadata.clone(), labels, cluster, pods, env, vec![POSTGRES])
    } else {
        network_policy::policy(metadata.clone(), labels, cluster, pods, env)
    };
    let mut manifests: Vec<Manifest> = policy.into_iter().collect();
    manifests.push(Manifest::new(&shard.configuration(resource, env, known)));
    manifests.extend(shard_map::config_map(resource).filter(|_| spec.is_published()));
    manifests.extend(shard.backup_volume());
    manifests.extend(backup_server::manifests(spec, &shard.namespace, env, known.server_images.as_ref()));
    // All pools have one budget, because two budgets for the same pod block every eviction.
    let instances = known.budget.unwrap_or_else(|| spec.pools.iter().map(|pool| pool.replicas).sum());
    manifests.push(Manifest::new(&one_may_be_missing(metadata, labels.selector(), instances)));
    if spec.is_direct() && spec.is_published() {
        manifests.extend([routes::primary(resource, known.primary.as_deref()), routes::standbys(resource)]);
    }
    if spec.has_direct_access() && spec.is_published() && spec.version() > 1 {
        manifests.extend(routes::first_names(resource));
    }
    for pool in &spec.pools {
        let replicas = known.replicas.get(&pool.name).copied().unwrap_or(pool.replicas);
        let pool = PoolBuilder::of(&shard, pool);
        manifests.push(Manifest::new(&pool.service()));
        manifests.extend(pool.instance_services());
        manifests.push(Manifest::new(&pool.stateful_set(env, replicas)));
    }
    manifests
}

impl Build for MultiShard {
    fn build(&self, env: &Environment) -> Vec<Manifest> {
        shard_objects(self, env, &ShardFacts::default())
    }

    fn workloads(&self, env: &Environment) -> Vec<Manifest> {
        let shard = ShardBuilder::of(self);
        let set = |pool| Manifest::new(&PoolBuilder::of(&shard, pool).stateful_set(env, pool.replicas));
        let server = backup_server::manifests(&self.spec, &shard.namespace, env, None).pop();
        self.spec.pools.iter().map(set).chain(shard.backup_volume()).chain(server).collect()
    }
}

fn ports() -> Vec<ServicePort> {
    [("http", POOLER_HTTP), ("grpc", POOLER_GRPC), ("postgres", POSTGRES), ("pgbackrest", PGBACKREST)]
        .map(|(name, port)| service_port(name, port, port))
        .into()
}

/// True if the instances must run on one node, because only one can mount the backup volume. The scheduler does not know
/// this of a network disk. Pools whose placements may keep them apart are left to these.
fn shares_a_node(shard: &MultiShardSpec) -> bool {
    let Some(filesystem) = &shard.backup.filesystem else { return false };
    let placement = |pool: &ShardPool| pool.placement.as_deref().cloned().unwrap_or_default();
    let first = shard.pools.first().map_or_default(placement);
    let may_share = |pool: &ShardPool| {
        let own = placement(pool);
        (&own.zone, &own.node_selector, &own.affinity) == (&first.zone, &first.node_selector, &first.affinity)
            && own.affinity.is_none_or(|affinity| affinity.pod_anti_affinity.is_none())
    };
    !shard.backup.is_served()
        && !filesystem.volume_claim_template.access_modes.contains(&AccessMode::ReadWriteMany)
        && shard.pools.iter().all(may_share)
}

struct ShardBuilder<'a> {
    spec: &'a MultiShardSpec,
    status: Option<&'a MultiShardStatus>,
    namespace: String,
    labels: Labels,
}

impl<'a> ShardBuilder<'a> {
    fn of(shard: &'a MultiShard) -> Self {
        let spec = &shard.spec;
        let labels = Labels::of_shard(&spec.names());
        Self { spec, status: shard.status.as_ref(), namespace: shard.namespace().unwrap_or_default(), labels }
    }

    fn names(&self) -> names::Shard<'_> {
        self.spec.names()
    }

    fn metadata(&self, name: String) -> ObjectMeta {
        metadata(name, &self.namespace, self.labels.object(), &self.spec.pods.object_labels)
    }

    /// The configuration of PostgreSQL, and the facts for the agents.
    fn configuration(&self, shard: &MultiShard, env: &Environment, known: &ShardFacts) -> ConfigMap {
        // This is plain data, so serialization cannot fail.
        let facts = serde_json::to_string_pretty(&facts::of(shard, env, known)).unwrap_or_default();
        let files = reload::files(known.configuration.clone().unwrap_or_else(|| reload::wanted(self.spec)));
        let files = files.into_iter().chain([
            (pooler::PG_HBA_FILE, pooler::PG_HBA.to_owned()),
            pooler_role::file(),
            (multigres_agent::facts::FILE, facts),
        ]);
        ConfigMap {
            metadata: self.metadata(self.names().pg_hba()),
            data: Some(files.map(|(name, text)| (name.to_owned(), text)).collect()),
            ..ConfigMap::default()
        }
    }

    /// The backup volume, if backups are stored on one. It is kept as long as the data of the shard.
    fn backup_volume(&self) -> Option<Manifest> {
        let filesystem = self.spec.backup.filesystem.as_ref()?;
        let mut claim: PersistentVolumeClaim =
            volume::claim(self.metadata(self.spec.backup_claim()), &filesystem.volume_claim_template);
        // The named volume is the lost one, if the claim replaces another.
        claim.spec.get_or_insert_default().volume_name =
            filesystem.persistent_volume_name.clone().filter(|_| self.spec.pods.replaced_backup_claims == 0);
        let ownership = Ownership::of_data(self.spec.persistent_volume_claim_retention_policy);
        Some(Manifest::new(&claim).owned(ownership))
    }
}

struct PoolBuilder<'a> {
    shard: &'a ShardBuilder<'a>,
    spec: &'a ShardPool,
    /// Labels for selectors. They contain only names, because the selector of a StatefulSet cannot change.
    identity: Labels,
    /// The labels of `identity`, and those that may change, such as the cell and the type of the pool.
    labels: Labels,
}

impl<'a> PoolBuilder<'a> {
    fn of(shard: &'a ShardBuilder<'a>, spec: &'a ShardPool) -> Self {
        let identity = shard.labels.clone().with(labels::POOL, &spec.name);
        let labels = identity
            .clone()
            .with(labels::CELL, &spec.cell)
            .with(labels::POOL_TYPE, spec.type_.as_str())
            .with(labels::AWAITS_HANDOVER, "true")
            .with(labels::POOLER_ROLE, "true");
        let labels = if shard.spec.unit { labels.with(labels::UNIT, "true") } else { labels };
        Self { shard, spec, identity, labels }
    }

    fn metadata(&self, name: String) -> ObjectMeta {
        metadata(name, &self.shard.namespace, self.labels.object(), &self.shard.spec.pods.object_labels)
    }

    /// The headless Service that gives the pods of a StatefulSet their names.
    fn service(&self) -> Service {
        let metadata = self.metadata(self.shard.names().pool_headless(&self.spec.name));
        headless_service(metadata, self.identity.selector(), ports())
    }

    /// One Service for each instance, whose address stays the same when the pod is replaced. Orchestrators and
    /// gateways resolve a name at most every 30 s (`MinResolutionInterval` of grpc-go), and would otherwise call the
    /// old pod for that long.
    fn instance_services(&self) -> impl Iterator<Item = Manifest> {
        let set = self.shard.names().pool(&self.spec.name);
        (0..self.spec.replicas).map(move |ordinal| {
            let name = names::instance(&set, ordinal);
            let mut selector = self.identity.selector();
            selector.insert(POD_NAME.to_owned(), name.clone());
            let service = service(self.metadata(name), selector, ports());
            Manifest::new(&with_not_ready_pods(service))
        })
    }

    fn stateful_set(&self, env: &Environment, replicas: i32) -> StatefulSet {
        let (shard, names) = (self.shard.spec, self.shard.names());
        let claim = ObjectMeta {
            name: Some(volume::DATA.to_owned()),
            labels: Some(self.identity.object()),
            ..ObjectMeta::default()
        };
        let pooler = Pooler {
            shard,
            pool: self.spec,
            namespace: &self.shard.namespace,
            labels: &self.labels,
            spread: self.shard.labels.selector(),
            env,
        };
        let mut template = pooler.template();
        if let Some(server) = shard.backup_server() {
            let labels = template.metadata.get_or_insert_default().labels.get_or_insert_default();
            labels.insert(labels::REPOSITORY.to_owned(), server);
        }
        // Otherwise, a node with a reader is as full as one with a voter, and two voters end up on one node.
        if self.spec.has_readers() {
            let labels = template.metadata.get_or_insert_default().labels.get_or_insert_default();
            labels.insert(labels::READ_ONLY.to_owned(), "true".to_owned());
        } else {
            spread_without(template.spec.get_or_insert_default(), labels::READ_ONLY);
        }
        if shares_a_node(shard) {
            keep_together(template.spec.get_or_insert_default(), self.shard.labels.selector());
        }
        if let Some(status) = self.shard.status {
            annotate(&mut template, renewed::PASSWORD, status.password_version.as_ref());
            internal_tls::annotate_renewal(&mut template, status.internal_certificate.as_ref());
        }
        StatefulSet {
            metadata: self.metadata(names.pool(&self.spec.name)),
            spec: Some(StatefulSetSpec {
                replicas: Some(replicas),
                selector: selector(self.identity.selector()),
                service_name: Some(names.pool_headless(&self.spec.name)),
                // An instance becomes ready only after a quorum of instances has created and restored the first
                // backup.
                pod_management_policy: Some("Parallel".to_owned()),
                // The operator itself replaces the pods, because the order depends on their roles.
                update_strategy: Some(StatefulSetUpdateStrategy {
                    type_: Some("OnDelete".to_owned()),
                    rolling_update: None,
                }),
                template,
                volume_claim_templates: Some(vec![volume::claim(
                    claim,
                    &volume::data_claim(self.spec, self.shard.status),
                )]),
                persistent_volume_claim_retention_policy: Some(volume::retention(
                    shard.persistent_volume_claim_retention_policy,
                )),
                ..StatefulSetSpec::default()
            }),
            status: None,
        }
    }
}
