//! Settings for the archive of an instance.

use k8s_openapi::api::core::v1::EnvVar;
use multigres_crds::quantity::Quantity;
use multigres_crds::v1alpha1::ShardPool;

use crate::build::container::env;

/// Makes an instance that is created from a backup archive its WAL at least every five minutes. Otherwise a quiet database
/// could not be restored to a recent time, because PostgreSQL archives only full segments.
pub fn archive_timeout() -> EnvVar {
    env("PGBACKREST_RECOVERY_OPTION", "archive_timeout=5min")
}

/// The number of segments that the agent may move at once. The processes count toward the memory limit of PostgreSQL.
pub fn wal_processes(pool: &ShardPool) -> u8 {
    const MOST: u8 = 8;
    const MEMORY_FOR_EACH: i64 = 256 << 20;
    let limit = pool.postgres.resources.limits.get("memory").and_then(Quantity::bytes);
    limit
        .and_then(|limit| u8::try_from(limit / MEMORY_FOR_EACH).ok())
        .map_or(MOST, |count| count.clamp(1, MOST))
}
