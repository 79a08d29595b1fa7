//! The start of pgctld: `live/instance.sh` runs it, with variables as its settings.

use k8s_openapi::api::core::v1::{Container, Probe};
use multigres_crds::v1alpha1::{MultiShardSpec, ShardPool};

use super::parameters::CONFIGURATION_PATH;
use super::{direct, hang, key_reload, pgbackrest, scripts};
use crate::build::container::{env, http_get, with_readiness_interval};
use crate::build::ports::PGCTLD_HTTP;
use crate::build::volume::PGCTLD_SOCKET;

/// Variable with the path of PostgreSQL's log, whose lines the script also writes to the output of its container.
pub const LOG_VARIABLE: &str = "POSTGRESQL_LOG";
/// Its value. The log is outside of the data, and so of the backups.
const LOG: &str = "/data/postgresql.log";

/// Gives the container of pgctld the script and its settings. The script watches PostgreSQL, so the probes only ask pgctld.
pub fn start(mut container: Container, shard: &MultiShardSpec, pool: &ShardPool) -> Container {
    let settings = [
        ("READINESS_SOCKET", Some(PGCTLD_SOCKET)),
        (LOG_VARIABLE, Some(LOG)),
        ("SERVER_CERTIFICATE", direct::certificate_path(shard)),
        ("BACKUP_CERTIFICATE", Some(pgbackrest::CERTIFICATE_PATH)),
        ("BUCKET_KEYS", key_reload::volume(shard).map(|_| key_reload::KEYS_PATH)),
        ("SLOTS_DATABASE", pool.slot_failover.then_some(&shard.database)),
    ];
    let settings = settings.into_iter().filter_map(|(name, value)| Some(env(name, value?)));
    container.env.get_or_insert_default().extend(settings);
    let script = ["sh".to_owned(), format!("{CONFIGURATION_PATH}/{}", scripts::ENTRY)];
    container.command.get_or_insert_default().splice(..0, script);
    // The script notices a change after up to two seconds, so one failure less finds it as early as an exec probe.
    let ready =
        Probe { failure_threshold: Some(2), ..with_readiness_interval(http_get("/ready", PGCTLD_HTTP)) };
    Container { liveness_probe: Some(hang::server(PGCTLD_HTTP)), readiness_probe: Some(ready), ..container }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::Command;

    #[test]
    fn pgbackrest_listens_on_ipv6_if_the_pod_has_such_an_address() {
        let (start, _) = include_str!("../../pod/live/instance.sh").split_once("\nfi\n").unwrap();
        let start = start.replace("/proc/net/", "");
        let script = format!("{start}\nfi\necho \"$PGBACKREST_TLS_SERVER_ADDRESS\"");
        for (network, expected) in [("0000", "\n"), ("fe80", "\n"), ("fd00", "::\n"), ("2001", "::\n")] {
            let directory = tempfile::tempdir().unwrap();
            fs::write(directory.path().join("if_inet6"), format!("{network:0<31}1 02 40\n")).unwrap();
            let mut shell = Command::new("sh");
            shell.args(["-c", &script]).arg(super::scripts::beside_library(directory.path()));
            assert_eq!(
                shell.current_dir(&directory).output().unwrap().stdout,
                expected.as_bytes(),
                "{network}"
            );
        }
    }
}
