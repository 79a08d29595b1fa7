//! Metrics for Prometheus.

mod backups;
mod clusters;
mod health;
mod objects;
mod queue;

use std::fmt;
use std::sync::atomic::AtomicU64;
use std::time::{Duration, SystemTime};

use multigres_crds::kind::Kind;
use multigres_webhooks::wire::metrics::ReviewAnswer;
use multigres_webhooks::wire::review::Operation;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::text::encode;
use prometheus_client::encoding::{DescriptorEncoder, EncodeLabelSet, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::{Registry, Unit};

use crate::per_object::{Gathered, Memories, PerObject};

pub use backups::ShardGauges;
pub use clusters::{ShardFacts, Watched};
pub use queue::QueuedObject;

/// Label for requests that cannot be parsed.
const UNKNOWN: &str = "unknown";

type Durations<L> = Family<L, Histogram, fn() -> Histogram>;

/// All metrics of the operator.
///
/// Labels only have values that are known in the code. Values from requests never become labels: otherwise, anyone
/// who can reach the webhooks could fill the memory.
#[derive(Debug)]
pub struct Metrics {
    registry: Registry,
    reviews: Family<ReviewLabels, Counter>,
    denials: Family<Denied, Counter>,
    review_durations: Durations<PhaseLabels>,
    reconcile_durations: Durations<Reconciled>,
    reconcile_errors: Family<Failure, Counter>,
    writes: Family<Write, Counter>,
    api_requests: ApiRequests,
    repairs: Family<Repaired, Counter>,
    tls_failures: Counter,
    expiry: Family<Certificate, Gauge<f64, AtomicU64>>,
    secret_readable: Gauge,
    memories: Gathered<Memories>,
    backups: Gathered<PerObject<ShardGauges>>,
    clusters: Gathered<Watched>,
    queues: Gathered<PerObject<QueuedObject>>,
}

/// Counts the requests to the API server.
#[derive(Clone, Debug, Default)]
pub struct ApiRequests(Family<ApiRequest, Counter>);

impl ApiRequests {
    /// Counts a request. Without a response, the code is 0.
    pub fn count(&self, verb: &'static str, code: u16) {
        self.0.get_or_create(&ApiRequest { verb, code }).inc();
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ApiRequest {
    verb: &'static str,
    code: u16,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ReviewLabels {
    phase: &'static str,
    kind: &'static str,
    operation: &'static str,
    code: u16,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Denied {
    rule: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct PhaseLabels {
    phase: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Reconciled {
    kind: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Failure {
    kind: &'static str,
    category: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Write {
    kind: String,
    verb: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Repaired {
    how: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Certificate {
    certificate: &'static str,
}

/// A certificate of the webhooks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CertificateKind {
    /// The authority, which signs.
    Authority,
    /// The certificate that the webhooks present.
    Serving,
}

/// Repair of an instance that did not follow its primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RepairKind {
    /// The pod was restarted, because PostgreSQL accepted no connections.
    Restarted,
    /// WAL that the primary does not have was discarded.
    Rewound,
    /// The volume was replaced.
    Replaced,
}

impl Metrics {
    /// Metrics without observations.
    pub fn new() -> Self {
        let mut metrics = Self {
            registry: Registry::with_prefix("multigres_operator"),
            reviews: Family::default(),
            denials: Family::default(),
            // From the tens of microseconds of a small review to the seconds after which the API server gives up.
            review_durations: Family::new_with_constructor(|| {
                Histogram::new(exponential_buckets(0.000_025, 2.0, 18))
            }),
            reconcile_durations: Family::new_with_constructor(|| {
                Histogram::new(exponential_buckets(0.005, 2.0, 13))
            }),
            reconcile_errors: Family::default(),
            writes: Family::default(),
            api_requests: ApiRequests::default(),
            repairs: Family::default(),
            tls_failures: Counter::default(),
            expiry: Family::default(),
            secret_readable: Gauge::default(),
            memories: Gathered::default(),
            backups: Gathered::default(),
            clusters: Gathered::default(),
            queues: Gathered::default(),
        };
        metrics.register();
        metrics
    }

    fn register(&mut self) {
        let registry = &mut self.registry;
        registry.register(
            "build",
            "The operator's version",
            Info::new([("version", env!("CARGO_PKG_VERSION"))]),
        );
        registry.register(
            "admission_reviews",
            "Reviews answered, by the code of the answer",
            self.reviews.clone(),
        );
        registry.register(
            "admission_denials",
            "Denied reviews, by the id of each rule that was violated, or by the group of rules",
            self.denials.clone(),
        );
        registry.register_with_unit(
            "admission_review_duration",
            "Time from a review to its answer",
            Unit::Seconds,
            self.review_durations.clone(),
        );
        registry.register_with_unit(
            "reconcile_duration",
            "Time that one reconciliation of an object took",
            Unit::Seconds,
            self.reconcile_durations.clone(),
        );
        registry.register(
            "reconcile_errors",
            "Reconciliations that failed, by cause",
            self.reconcile_errors.clone(),
        );
        registry.register(
            "writes",
            "Requests that change objects; a converged cluster causes none",
            self.writes.clone(),
        );
        registry.register(
            "api_requests",
            "Requests to the API server, by the code of the response; without a response, the code is 0",
            self.api_requests.0.clone(),
        );
        registry.register(
            "instance_repairs",
            "Repairs of instances that did not follow their primary: restarted, rewound or replaced",
            self.repairs.clone(),
        );
        registry.register(
            "tls_failures",
            "Connections that ended in the TLS handshake",
            self.tls_failures.clone(),
        );
        registry.register(
            "certificate_expiry_timestamp_seconds",
            "Time at which a certificate of the webhooks expires",
            self.expiry.clone(),
        );
        registry.register(
            "certificate_secret_readable",
            "0 if the Secret of the webhooks' certificates exists but cannot be read; otherwise 1",
            self.secret_readable.clone(),
        );
        registry.register_collector(Box::new(self.memories.clone()));
        registry.register_collector(Box::new(self.backups.clone()));
        registry.register_collector(Box::new(self.clusters.clone()));
        registry.register_collector(Box::new(self.queues.clone()));
    }

    /// All metrics as OpenMetrics text.
    pub fn encode(&self) -> Result<String, fmt::Error> {
        let mut text = String::new();
        encode(&mut text, &self.registry)?;
        Ok(text)
    }

    /// Counts a reconciliation. An error has a category.
    pub fn reconciled(&self, kind: &'static str, took: Duration, result: Result<(), &'static str>) {
        self.reconcile_durations.get_or_create(&Reconciled { kind }).observe(took.as_secs_f64());
        if let Err(category) = result {
            self.failed(kind, category);
        }
    }

    /// Counts a reconciliation that did not reach its goal.
    pub fn failed(&self, kind: &'static str, category: &'static str) {
        self.reconcile_errors.get_or_create(&Failure { kind, category }).inc();
    }

    /// Counts the requests of a client.
    pub fn api_requests(&self) -> ApiRequests {
        self.api_requests.clone()
    }

    /// Counts a write of an object. The verb is `create`, `update`, `delete` or similar.
    pub fn wrote(&self, kind: &str, verb: &'static str) {
        self.writes.get_or_create(&Write { kind: kind.to_owned(), verb }).inc();
    }

    /// Counts the repair of an instance.
    pub fn repaired(&self, how: RepairKind) {
        let how = match how {
            RepairKind::Restarted => "restarted",
            RepairKind::Rewound => "rewound",
            RepairKind::Replaced => "replaced",
        };
        self.repairs.get_or_create(&Repaired { how }).inc();
    }

    /// Sets the time at which a certificate expires.
    pub fn expires(&self, which: CertificateKind, at: SystemTime) {
        let certificate = match which {
            CertificateKind::Authority => "authority",
            CertificateKind::Serving => "serving",
        };
        let seconds = at.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs_f64();
        self.expiry.get_or_create(&Certificate { certificate }).set(seconds);
    }

    /// Sets if the Secret of the certificates can be read.
    pub fn secret_is_readable(&self, readable: bool) {
        self.secret_readable.set(readable.into());
    }

    /// The memories whose entries are counted. Each engine adds its own.
    pub fn memories(&self) -> &Gathered<Memories> {
        &self.memories
    }

    /// Metrics of the backups of all shards.
    pub fn backups(&self) -> &Gathered<PerObject<ShardGauges>> {
        &self.backups
    }

    /// Metrics of all clusters.
    pub fn clusters(&self) -> &Gathered<Watched> {
        &self.clusters
    }

    /// Metrics of the controllers' queues.
    pub fn queues(&self) -> &Gathered<PerObject<QueuedObject>> {
        &self.queues
    }

    /// Counter of failed TLS handshakes.
    pub(crate) fn tls_failures(&self) -> Counter {
        self.tls_failures.clone()
    }
}

impl multigres_webhooks::wire::metrics::Metrics for Metrics {
    fn answered(&self, observation: ReviewAnswer) {
        let ReviewAnswer { phase, kind, operation, code, duration } = observation;
        let phase = phase.as_str();
        let (kind, operation) =
            (kind.map_or(UNKNOWN, Kind::as_str), operation.map_or(UNKNOWN, Operation::as_str));
        self.reviews.get_or_create(&ReviewLabels { phase, kind, operation, code }).inc();
        self.review_durations.get_or_create(&PhaseLabels { phase }).observe(duration.as_secs_f64());
    }

    fn denied(&self, rule: &'static str) {
        self.denials.get_or_create(&Denied { rule }).inc();
    }
}

impl Collector for Gathered<Memories> {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let help = "Objects about which the operator keeps state in memory, by type of state";
        let mut family = encoder.encode_descriptor("remembered", help, None, MetricType::Gauge)?;
        for (memory, count) in self.counts() {
            let gauge = ConstGauge::new(i64::try_from(count).unwrap_or(i64::MAX));
            gauge.encode(family.encode_family(&[("memory", memory)])?)?;
        }
        Ok(())
    }
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests;
