//! Metrics of databases' backups.

use std::collections::BTreeMap;
use std::fmt;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::metrics::MetricType::Gauge;

use super::objects::{self, ObjectFamily, ObjectLabels};
use crate::per_object::{Gathered, PerObject};

/// Namespace, cluster and name of a database.
pub type DatabaseLabels = [String; 3];

/// Metrics of one shard's backups.
#[derive(Clone, Debug, Default)]
pub struct ShardGauges {
    /// The database of the shard.
    pub database: DatabaseLabels,
    /// End of the last successful backup, in seconds since 1970. 0 if there is none.
    pub last_success: i64,
    /// Uncompressed bytes of data in the newest backup.
    pub size: i64,
    /// Number of backups that can be restored.
    pub count: i64,
    /// Duration of the last successful drill, in seconds.
    pub drill: Option<i64>,
    /// True if WAL cannot be archived.
    pub archive_fails: bool,
    /// True if the backup volume will soon be full.
    pub fills_up: bool,
}

/// Each value combines the shards of a database.
const FAMILIES: [ObjectFamily<Vec<ShardGauges>>; 6] = [
    ("backup_last_success_timestamp_seconds", "End of the last successful backup", Gauge, |shards| {
        shards.iter().map(|shard| shard.last_success).min()
    }),
    ("backup_size_bytes", "Size of the data in the newest backup, uncompressed", Gauge, |shards| {
        Some(shards.iter().map(|shard| shard.size).sum())
    }),
    ("backups", "Backups that can be restored", Gauge, |shards| shards.iter().map(|shard| shard.count).min()),
    ("backup_drill_seconds", "Duration of the last passed restore test", Gauge, |shards| {
        shards.iter().filter_map(|shard| shard.drill).max()
    }),
    ("archive_failing", "1 if PostgreSQL cannot archive its WAL; else 0", Gauge, |shards| {
        Some(shards.iter().any(|shard| shard.archive_fails).into())
    }),
    (
        "backup_volume_filling",
        "1 if a backup volume is nearly full, or will be within three days; else 0",
        Gauge,
        |shards| Some(shards.iter().any(|shard| shard.fills_up).into()),
    ),
];

impl Collector for Gathered<PerObject<ShardGauges>> {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut databases: BTreeMap<DatabaseLabels, Vec<ShardGauges>> = BTreeMap::new();
        for shard in self.values() {
            databases.entry(shard.database.clone()).or_default().push(shard);
        }
        let labeled = |(names, shards): (DatabaseLabels, _)| -> (ObjectLabels, Vec<ShardGauges>) {
            (["namespace", "cluster", "database"].into_iter().zip(names).collect(), shards)
        };
        let databases: Vec<_> = databases.into_iter().map(labeled).collect();
        objects::encode(&mut encoder, &FAMILIES, &databases)
    }
}
