//! Metrics of the controllers' queues.

use std::fmt;
use std::time::Duration;

use multigres_crds::kind::Kind;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::metrics::MetricType::Gauge;
use tokio::time::Instant;

use super::objects::{self, ObjectFamily, ObjectLabels};
use crate::per_object::{Gathered, PerObject};

/// An object that waits for its reconciliation.
#[derive(Clone, Copy, Debug)]
pub struct QueuedObject {
    kind: Kind,
    since: Instant,
}

impl PerObject<QueuedObject> {
    /// Marks an object as waiting. If it waits already, its waiting time continues.
    pub fn enqueue(&self, kind: Kind, uid: &str) {
        let now = || QueuedObject { kind, since: Instant::now() };
        self.lock().entry(uid.to_owned()).or_insert_with(now);
    }
}

/// The objects of a kind that wait, by the time for which they have waited.
type Queue = Vec<Duration>;

const FAMILIES: [ObjectFamily<Queue>; 2] = [
    (
        "queue_depth",
        "Objects of a kind that were changed and wait for their reconciliation",
        Gauge,
        |queue| i64::try_from(queue.len()).ok(),
    ),
    (
        "queue_oldest_seconds",
        "Time for which the first of them has waited; 0 if there is none",
        Gauge,
        |queue| Some(queue.iter().max().map_or(0, |waited| waited.as_secs().cast_signed())),
    ),
];

impl Collector for Gathered<PerObject<QueuedObject>> {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let objects = self.values();
        let queue = |kind: Kind| -> (ObjectLabels, Queue) {
            let waiting = objects.iter().filter(|object| object.kind == kind);
            let labels = vec![("kind", kind.as_str().to_owned())];
            (labels, waiting.map(|object| object.since.elapsed()).collect())
        };
        objects::encode(&mut encoder, &FAMILIES, &Kind::ALL.map(queue))
    }
}
