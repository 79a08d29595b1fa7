//! The start of pgctld, which the agent runs.

use k8s_openapi::api::core::v1::{Container, Probe};
use multigres_agent::settings::Instance;
use multigres_crds::v1alpha1::{MultiShardSpec, ShardPool};

use super::{hang, recovery};
use crate::build::agent;
use crate::build::container::{env, http_get, with_readiness_interval};
use crate::build::ports::PGCTLD_HTTP;

/// Variable with the path of PostgreSQL's log, whose lines are also in the output of a container that has the variable.
pub const LOG_VARIABLE: &str = "POSTGRESQL_LOG";
/// Its value. The log is outside of the data, and so of the backups.
const LOG: &str = "/data/postgresql.log";

/// Gives the container of pgctld the agent and its settings. The agent watches PostgreSQL, so the probes only ask pgctld.
pub fn start(mut container: Container, shard: &MultiShardSpec, pool: &ShardPool) -> Container {
    let settings = Instance {
        wal_processes: recovery::wal_processes(pool),
        slots_database: pool.slot_failover.then(|| shard.database.clone()),
    };
    container.env.get_or_insert_default().extend([env(LOG_VARIABLE, LOG), agent::settings(&settings)]);
    // The agent notices a change after up to two seconds, so one failure less finds it as early as an exec probe.
    let ready =
        Probe { failure_threshold: Some(2), ..with_readiness_interval(http_get("/ready", PGCTLD_HTTP)) };
    Container {
        liveness_probe: Some(hang::server(PGCTLD_HTTP)),
        readiness_probe: Some(ready),
        ..agent::supervising(container, "instance")
    }
}
