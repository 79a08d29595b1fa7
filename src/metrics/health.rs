//! Metrics of PostgreSQL's health. A value that is unknown is absent.

use std::collections::BTreeMap;
use std::fmt;

use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::metrics::MetricType::Gauge;

use super::objects::{self, ObjectFamily, ObjectLabels};
use crate::components::Ages;
use crate::status::health::Figures;

const OF_INSTANCES: [ObjectFamily<Figures>; 5] = [
    ("replay_lag_bytes", "WAL of the primary that a standby has left to replay", Gauge, |it| it.lag_bytes),
    (
        "replay_lag_seconds",
        "Age of the last commit that a standby shows; 0 if it has replayed all WAL",
        Gauge,
        |it| it.lag_seconds,
    ),
    ("connections_used", "Sessions of clients and poolers in an instance", Gauge, |it| {
        Some(it.health.connections)
    }),
    ("connections_limit", "Sessions from which an instance admits only superusers", Gauge, |it| {
        Some(it.health.connection_limit)
    }),
    (
        "oldest_transaction_seconds",
        "Time for which the oldest transaction of an instance has been open, or prepared",
        Gauge,
        |it| Some(it.health.oldest_transaction.as_ref()?.0),
    ),
];

const OF_DATABASES: [ObjectFamily<Ages>; 2] = [
    (
        "transaction_id_age",
        "Age of the oldest transaction id in each of the 100 oldest databases of a shard's PostgreSQL",
        Gauge,
        |ages| Some(ages.transaction_ids),
    ),
    ("multixact_age", "Age of the oldest multixact in each of these databases", Gauge, |ages| {
        Some(ages.multixacts)
    }),
];

/// Encodes the figures of shards, which have them by the names of their pods.
pub(super) fn encode<'a>(
    encoder: &mut DescriptorEncoder<'_>,
    shards: impl Iterator<Item = (&'a ObjectLabels, &'a BTreeMap<String, Figures>)>,
) -> fmt::Result {
    let (mut instances, mut databases) = (Vec::new(), Vec::new());
    for (labels, pods) in shards {
        let with = |name, value: String| labels.iter().cloned().chain([(name, value)]).collect();
        instances.extend(pods.iter().map(|(pod, figures)| (with("pod", pod.clone()), figures.clone())));
        // A former primary may still report the same databases.
        let ages: BTreeMap<String, Ages> = pods.values().flat_map(|it| it.health.ages.clone()).collect();
        databases.extend(ages.into_iter().map(|(name, ages)| (with("datname", name), ages)));
    }
    objects::encode(encoder, &OF_INSTANCES, &instances)?;
    objects::encode(encoder, &OF_DATABASES, &databases)
}
