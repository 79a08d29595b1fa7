//! Metrics of clusters, their cells and their shards, which are read from the caches at each scrape.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use kube::runtime::reflector::Store;
use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{
    MultiCell, MultiShard, MultiShardStatus, MultigresCluster, MultigresClusterStatus, Truth,
};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType::{Counter, Gauge, Info};
use prometheus_client::metrics::gauge::ConstGauge;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::health;
use super::objects::{self, ObjectFamily, ObjectLabels};
use crate::leader_election::Fence;
use crate::per_object::{Gathered, PerObject};
use crate::status::health::Figures;
use crate::status::space::Usage;

/// The sources of an engine's metrics.
#[derive(Clone, Debug)]
pub struct Watched {
    /// The cached clusters.
    pub clusters: Store<MultigresCluster>,
    /// The cached cells.
    pub cells: Store<MultiCell>,
    /// The cached shards.
    pub shards: Store<MultiShard>,
    /// Facts about the shards.
    pub facts: PerObject<ShardFacts>,
    /// Times at which the certificates expire that the components of a cluster present to each other.
    pub internal_certificates: PerObject<SystemTime>,
    /// Cancelled once all caches are complete.
    pub complete: CancellationToken,
    /// Open while this replica leads.
    pub fence: Fence,
}

/// Facts about a shard that its status does not contain, collected since this replica became the leader.
#[derive(Clone, Debug, Default)]
pub struct ShardFacts {
    /// Instances that have every commit. None if their number is unknown.
    joined: Option<i64>,
    /// Failovers that the operator has triggered.
    failovers: i64,
    /// True if the primary was ever seen to serve writes.
    has_served: bool,
    /// Start of the current outage.
    down_since: Option<Instant>,
    /// Duration of all earlier outages.
    down: Duration,
    /// Time at which the certificate for backups expires.
    certificate_expiry: Option<SystemTime>,
    /// The data volumes, by the names of their pods.
    pub volumes: BTreeMap<String, Usage>,
    /// The health of the instances, by the names of their pods.
    pub figures: BTreeMap<String, Figures>,
}

impl ShardFacts {
    /// Stores an observation: the number of instances that have joined, if it is known, if a primary serves writes, and
    /// if all instances are ready. While it is unknown if writes are served, an outage neither begins nor ends.
    pub fn observe(&mut self, joined: Option<usize>, serving_writes: Truth, all_ready: bool) {
        self.joined = joined.and_then(|joined| i64::try_from(joined).ok());
        match serves(serving_writes, all_ready) {
            Truth::True => {
                self.has_served = true;
                self.down += self.down_since.take().map_or(Duration::ZERO, |since| since.elapsed());
            }
            Truth::False if self.has_served => {
                self.down_since.get_or_insert_with(Instant::now);
            }
            Truth::False | Truth::Unknown => {}
        }
    }

    /// Counts a failover.
    pub fn count_failover(&mut self) {
        self.failovers += 1;
    }

    /// Stores the time at which the certificate for backups expires.
    pub fn certificate_expires(&mut self, at: Option<SystemTime>) {
        self.certificate_expiry = at;
    }

    /// Duration of all outages so far.
    fn outage(&self) -> Duration {
        self.down + self.down_since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}

/// True if a shard serves writes. If that is unknown while an instance is down, it counts as an outage, because this
/// instance may be the primary.
fn serves(serving_writes: Truth, all_ready: bool) -> Truth {
    match serving_writes {
        Truth::Unknown if !all_ready => Truth::False,
        observed => observed,
    }
}

/// 1 if something is true, 0 if it is false, and nothing if it is unknown.
fn known(truth: Truth) -> Option<i64> {
    match truth {
        Truth::True => Some(1),
        Truth::False => Some(0),
        Truth::Unknown => None,
    }
}

/// Seconds since 1970.
fn timestamp(at: SystemTime) -> Option<i64> {
    Some(at.duration_since(SystemTime::UNIX_EPOCH).ok()?.as_secs().cast_signed())
}

/// A cluster, and the expiry of the certificate that its components present to each other.
struct ObservedCluster {
    resource: Arc<MultigresCluster>,
    internal_certificate: Option<SystemTime>,
}

impl ObservedCluster {
    fn status(&self) -> Option<&MultigresClusterStatus> {
        self.resource.status.as_ref()
    }
}

/// A shard with its facts.
struct ObservedShard {
    resource: Arc<MultiShard>,
    facts: ShardFacts,
}

impl ObservedShard {
    fn status(&self) -> Option<&MultiShardStatus> {
        self.resource.status.as_ref()
    }

    /// The status, if the shard has data. A shard that is being created or restored cannot serve yet.
    fn status_with_data(&self) -> Option<&MultiShardStatus> {
        self.status().filter(|status| status.initialized == Truth::True)
    }

    /// True if the shard serves writes. None if it has no data.
    fn serves(&self) -> Option<Truth> {
        let status = self.status_with_data()?;
        Some(serves(status.serving_writes, status.ready_instances >= status.desired_instances))
    }
}

const OF_CLUSTERS: [ObjectFamily<ObservedCluster>; 5] = [
    (
        "cluster_spec_pending",
        "1 while the operator has not reconciled the newest spec of a cluster; else 0",
        Gauge,
        |cluster| {
            let observed = cluster.status().and_then(|status| status.observed_generation);
            Some((observed != cluster.resource.metadata.generation).into())
        },
    ),
    (
        "rollout_pods",
        "All pods of a cluster in a rollout; the condition Progressing has the reason for which it waits",
        Gauge,
        |cluster| Some(cluster.status()?.rollout.as_ref()?.total.into()),
    ),
    ("rollout_pods_updated", "Pods of a cluster in a rollout that are up to date", Gauge, |cluster| {
        Some(cluster.status()?.rollout.as_ref()?.updated.into())
    }),
    (
        "topology_available",
        "1 if the topology server of a cluster serves, so that failovers are possible; else 0. Absent if it is unknown",
        Gauge,
        |cluster| known(cluster.status()?.global_topo_server.as_ref()?.etcd.available),
    ),
    (
        "internal_certificate_expiry_timestamp_seconds",
        "Earliest time at which a certificate may expire that the components of a cluster present to each other",
        Gauge,
        |cluster| timestamp(cluster.internal_certificate?),
    ),
];

const OF_CELLS: [ObjectFamily<Arc<MultiCell>>; 2] = [
    (
        "gateway_available",
        "1 if a gateway of a cell is ready, so that clients can connect; else 0. Absent if the spec asks for none",
        Gauge,
        |cell| {
            let status = cell.status.as_ref().filter(|_| cell.spec.multi_gateway.replicas > 0);
            known(status?.gateway_available)
        },
    ),
    (
        "gateway_certificate_expiry_timestamp_seconds",
        "Time at which the certificate of a gateway expires",
        Gauge,
        |cell| {
            cell.spec.multi_gateway.tls.as_ref()?;
            Some(cell.status.as_ref()?.certificate.as_ref()?.expires.as_ref()?.0.as_second())
        },
    ),
];

const OF_SHARDS: [ObjectFamily<ObservedShard>; 8] = [
    ("instances_desired", "Instances that the spec asks for", Gauge, |shard| {
        Some(shard.status()?.desired_instances.into())
    }),
    ("instances_ready", "Instances whose PostgreSQL accepts connections", Gauge, |shard| {
        Some(shard.status()?.ready_instances.into())
    }),
    (
        "serving_writes",
        "1 if a primary serves writes; else 0. Absent if it is unknown, and for shards without data",
        Gauge,
        |shard| known(shard.serves()?),
    ),
    (
        "serving_writes_unknown",
        "1 if all instances are ready, but it is unknown if a primary serves writes; else 0. Only for shards that have data",
        Gauge,
        |shard| Some((shard.serves()? == Truth::Unknown).into()),
    ),
    (
        "replication_members_joined",
        "The primary and the standbys that acknowledge its writes. Only for shards that have data",
        Gauge,
        |shard| shard.status_with_data().and(shard.facts.joined),
    ),
    ("failovers_triggered", "Failovers for which the operator began an election", Counter, |shard| {
        Some(shard.facts.failovers)
    }),
    (
        "write_outage_seconds",
        "Time without a primary that serves writes, after there was one",
        Counter,
        |shard| Some(shard.facts.outage().as_secs().cast_signed()),
    ),
    (
        "backup_certificate_expiry_timestamp_seconds",
        "Time at which the certificate of a shard expires that its instances use for backups",
        Gauge,
        |shard| timestamp(shard.facts.certificate_expiry?),
    ),
];

const OF_VOLUMES: [ObjectFamily<Usage>; 4] = [
    ("data_volume_size_bytes", "Size of the file system of an instance", Gauge, |volume| Some(volume.size)),
    ("data_volume_used_bytes", "The part of it that is used", Gauge, |volume| Some(volume.used)),
    ("data_volume_unarchived_bytes", "WAL on it that waits for the archive", Gauge, |volume| {
        Some(volume.unarchived)
    }),
    ("data_volume_slot_bytes", "WAL on it that replication slots keep", Gauge, |volume| {
        Some(volume.slot.as_ref().map_or(0, |(_, bytes)| *bytes))
    }),
];

/// Families whose labels contain all information.
const CONDITIONS: [ObjectFamily<()>; 1] =
    [("cluster_condition", "Conditions of a cluster, as labels; always 1", Gauge, |()| Some(1))];
const PRIMARIES: [ObjectFamily<()>; 1] = [("primary", "Pod of a shard's primary", Info, |()| Some(1))];

impl Collector for Gathered<Watched> {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut engines = self.all();
        let leads = engines.iter().any(|engine| engine.fence.is_open());
        let is_synced = !engines.is_empty() && engines.iter().all(|engine| engine.complete.is_cancelled());
        for (name, help, value) in [
            ("leader", "1 if this replica leads, so that it reconciles the clusters; else 0", leads),
            ("caches_synced", "1 if the caches of this replica are complete; else 0", is_synced),
        ] {
            let family = encoder.encode_descriptor(name, help, None, Gauge)?;
            ConstGauge::new(i64::from(value)).encode(family)?;
        }
        // All replicas have the caches. Only one reports, so that a sum counts nothing twice.
        if !leads {
            engines.clear();
        }
        let clusters: Vec<_> = engines.iter().flat_map(clusters).collect();
        let conditions: Vec<_> = clusters.iter().flat_map(conditions).collect();
        let cells: Vec<_> = engines.iter().flat_map(cells).collect();
        let shards: Vec<_> = engines.iter().flat_map(shards).collect();
        let primaries: Vec<_> = shards.iter().filter_map(primary).collect();
        objects::encode(&mut encoder, &OF_CLUSTERS, &clusters)?;
        objects::encode(&mut encoder, &CONDITIONS, &conditions)?;
        objects::encode(&mut encoder, &OF_CELLS, &cells)?;
        objects::encode(&mut encoder, &OF_SHARDS, &shards)?;
        objects::encode(&mut encoder, &OF_VOLUMES, &shards.iter().flat_map(volumes).collect::<Vec<_>>())?;
        health::encode(&mut encoder, shards.iter().map(|(labels, shard)| (labels, &shard.facts.figures)))?;
        objects::encode(&mut encoder, &PRIMARIES, &primaries)
    }
}

/// The clusters of an engine, except those that are being deleted.
fn clusters(engine: &Watched) -> Vec<(ObjectLabels, ObservedCluster)> {
    let clusters = engine.clusters.state().into_iter().filter(|cluster| exists(cluster.as_ref()));
    let labeled = clusters.map(|resource| {
        let labels = labels(resource.as_ref(), &resource.name_any());
        let internal_certificate = engine.internal_certificates.get(resource.uid_str());
        (labels, ObservedCluster { resource, internal_certificate })
    });
    labeled.collect()
}

fn conditions((labels, cluster): &(ObjectLabels, ObservedCluster)) -> Vec<(ObjectLabels, ())> {
    let conditions = cluster.status().into_iter().flat_map(|status| &status.conditions);
    let labeled = conditions.map(|condition| {
        let own = [("type", &condition.type_), ("status", &condition.status), ("reason", &condition.reason)];
        let own = own.into_iter().map(|(name, value)| (name, value.clone()));
        let labels: ObjectLabels = labels.iter().cloned().chain(own).collect();
        (labels, ())
    });
    labeled.collect()
}

/// The cells of an engine, except those that are being deleted. Those of a unit have the labels of its shard too.
fn cells(engine: &Watched) -> Vec<(ObjectLabels, Arc<MultiCell>)> {
    let cells =
        engine.cells.state().into_iter().filter(|cell| exists(cell.as_ref()) && !cell.spec.pods.hibernated);
    let labeled = cells.map(|cell| {
        let mut labels = labels(cell.as_ref(), &cell.spec.cluster);
        labels.push(("cell", cell.spec.cell.clone()));
        if let Some(unit) = &cell.spec.unit {
            labels.extend([
                ("database", unit.database.clone()),
                ("shard", unit.names(&cell.spec.cluster).name()),
            ]);
        }
        (labels, cell)
    });
    labeled.collect()
}

/// The shards of an engine that are to serve clients.
fn shards(engine: &Watched) -> Vec<(ObjectLabels, ObservedShard)> {
    let serves = |shard: &Arc<MultiShard>| shard.spec.is_published() && !shard.spec.rests();
    let shards = engine.shards.state().into_iter().filter(|shard| exists(shard.as_ref()) && serves(shard));
    let labeled = shards.map(|resource| {
        let mut labels = labels(resource.as_ref(), &resource.spec.cluster);
        labels.extend([("database", resource.spec.database.clone()), ("shard", resource.name_any())]);
        let facts = engine.facts.get(resource.uid_str()).unwrap_or_default();
        (labels, ObservedShard { resource, facts })
    });
    labeled.collect()
}

fn primary((labels, shard): &(ObjectLabels, ObservedShard)) -> Option<(ObjectLabels, ())> {
    let pod = shard.status()?.primary.clone()?;
    Some((labels.iter().cloned().chain([("pod", pod)]).collect(), ()))
}

fn volumes((labels, shard): &(ObjectLabels, ObservedShard)) -> Vec<(ObjectLabels, Usage)> {
    let of_pod = |pod: &String| labels.iter().cloned().chain([("pod", pod.clone())]).collect();
    shard.facts.volumes.iter().map(|(pod, usage)| (of_pod(pod), usage.clone())).collect()
}

fn exists(object: &impl Resource) -> bool {
    object.meta().deletion_timestamp.is_none()
}

fn labels(object: &impl Resource, cluster: &str) -> ObjectLabels {
    vec![("namespace", object.namespace().unwrap_or_default()), ("cluster", cluster.to_owned())]
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_outage_lasts_until_the_next_primary_serves_writes() {
        const SECOND: Duration = Duration::from_secs(1);
        let mut facts = ShardFacts::default();
        for (serving_writes, all_ready, outage) in [
            // A shard that is being created has no outage.
            (Truth::False, false, 0),
            (Truth::True, false, 0),
            (Truth::Unknown, true, 0),
            (Truth::False, true, 0),
            (Truth::Unknown, true, 1),
            (Truth::True, true, 2),
            (Truth::True, true, 2),
            // The instance that is down may be the primary.
            (Truth::Unknown, false, 2),
        ] {
            facts.observe(Some(2), serving_writes, all_ready);
            assert_eq!(facts.outage(), SECOND * outage, "{serving_writes:?}");
            advance(SECOND).await;
        }
        advance(SECOND * 2).await;
        assert_eq!((facts.outage(), facts.joined), (SECOND * 5, Some(2)));
    }
}
