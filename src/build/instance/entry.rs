//! The start of pgctld: `live/instance.sh` runs it, with variables as its settings.

use k8s_openapi::api::core::v1::Container;
use multigres_crds::v1alpha1::{MultiShardSpec, ShardPool};

use super::parameters::CONFIGURATION_PATH;
use super::{direct, hang, key_reload, pgbackrest, scripts, server_log};
use crate::build::container::env;
use crate::build::volume::PGCTLD_SOCKET;

/// Gives the container of pgctld its probes, the script and its settings.
pub fn start(mut container: Container, shard: &MultiShardSpec, pool: &ShardPool) -> Container {
    let settings = [
        ("READINESS_SOCKET", Some(PGCTLD_SOCKET)),
        (server_log::LOG_VARIABLE, Some(server_log::FILE)),
        ("SERVER_CERTIFICATE", direct::certificate_path(shard)),
        ("BACKUP_CERTIFICATE", shard.is_backed_up_by_standbys().then_some(pgbackrest::CERTIFICATE_PATH)),
        ("BUCKET_KEYS", key_reload::volume(shard).map(|_| key_reload::KEYS_PATH)),
        ("SLOTS_DATABASE", pool.slot_failover.then_some(&shard.database)),
    ];
    let settings = settings.into_iter().filter_map(|(name, value)| Some(env(name, value?)));
    container.env.get_or_insert_default().extend(settings);
    hang::watched_by(["sh".to_owned(), format!("{CONFIGURATION_PATH}/{}", scripts::ENTRY)], container)
}
