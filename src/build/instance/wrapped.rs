//! The start of pgctld in revisions 1 to 7, which wrap its command and its probes in frozen scripts. Do not change it.

use k8s_openapi::api::core::v1::{Container, Probe};
use multigres_crds::revision::Feature;
use multigres_crds::v1alpha1::{MultiShardSpec, ShardPool};

use super::{
    checks, direct, hang, initdb, key_reload, own_image, parameters, pgbackrest, pgpass, pooler_role,
    server_log,
};
use crate::build::container::{exec, http_get, with_liveness_interval, with_readiness_interval};
use crate::build::ports::{PGCTLD_HTTP, POSTGRES};
use crate::build::volume::{PASSWORD_FILE, PGCTLD_SOCKET, PGDATA, SOCKET_DIR};

/// Gives the container of pgctld its probes and scripts.
pub fn start(mut container: Container, shard: &MultiShardSpec, pool: &ShardPool) -> Container {
    let port_text = POSTGRES.to_string();
    let accepts_connections = exec(&["pg_isready", "-h", SOCKET_DIR, "-p", &port_text, "-q"]);
    container.readiness_probe = Some(with_readiness_interval(accepts_connections));
    container.liveness_probe = Some(liveness(shard, pool));
    if shard.pods.has(Feature::Watchdog) {
        let cheap = if shard.pods.has(Feature::CheapChecks) { checks::PRELUDE } else { "" };
        let prelude = [initdb::default_locale(&shard.pods), cheap].concat();
        container = hang::with_watchdog(container, &prelude, PGCTLD_SOCKET, SOCKET_DIR, &port_text);
    }
    if shard.pods.has(Feature::ContainerLog) {
        container = server_log::with_copy(container);
    }
    parameters::with_script(shard, container)
}

/// The liveness probe of pgctld. It also updates the password file and the keys of the bucket, and reloads
/// certificates.
fn liveness(shard: &MultiShardSpec, pool: &ShardPool) -> Probe {
    let port = POSTGRES.to_string();
    let certificate = direct::certificate_path(shard);
    let mut probe = if shard.pods.has(Feature::HangProbes) || certificate.is_some() {
        hang::postgresql(SOCKET_DIR, &port, PGDATA)
    } else {
        with_liveness_interval(http_get("/live", PGCTLD_HTTP))
    };
    if shard.pods.has(Feature::PoolerRole) {
        probe = pooler_role::updating(probe, PASSWORD_FILE, &port);
    } else if shard.pods.has(Feature::PasswordReload) {
        probe = pgpass::updating(probe, PASSWORD_FILE, SOCKET_DIR, &port);
    }
    if shard.is_backed_up_by_standbys() {
        probe = pgbackrest::reloading(probe, own_image::pgbackrest_server(pool));
    }
    if let Some(path) = certificate {
        probe = direct::reloading(probe, path);
    }
    if key_reload::volume(shard).is_some() {
        probe = key_reload::updating(probe);
    }
    if shard.pods.has(Feature::CheapChecks) {
        probe = checks::resting(probe);
    }
    probe
}
