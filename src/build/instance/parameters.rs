//! Parameters of PostgreSQL.
//!
//! Multigres v0.1.0 configures PostgreSQL only when it creates the data of a shard, and all instances restore this
//! configuration from a backup. So pgctld runs the agent in place of PostgreSQL's `pg_ctl`, which includes the
//! parameters from the ConfigMap of the shard each time a server starts.

use multigres_crds::parameter::find;
use multigres_crds::resolve::{MAX_CONNECTIONS, log_sizes, reserved_connections};
use multigres_crds::v1alpha1::{MultiShardSpec, StringMap};
use multigres_webhooks::rules::is_reloadable;

/// Mount path of a shard's ConfigMap.
pub const CONFIGURATION_PATH: &str = "/etc/pgctld";
/// Key of the parameters in it.
pub const FILE: &str = "postgresql.conf";
/// A client whose node has died loses its session and its locks after a minute, instead of two hours.
const KEEPALIVES: [(&str, &str); 3] =
    [("tcp_keepalives_idle", "30"), ("tcp_keepalives_interval", "10"), ("tcp_keepalives_count", "3")];
/// For an orchestrator, a standby hears its primary until three of these intervals have passed without a message.
const STATUS_INTERVAL: (&str, &str) = ("wal_receiver_status_interval", "3s");
/// PostgreSQL's own default. That of Multigres logs each statement that sets a password.
const NO_STATEMENTS: (&str, &str) = ("log_statement", "none");

/// The parameters of a shard, and those that nodes, elections, passwords and direct clients make necessary.
fn with_those_of_operator(shard: &MultiShardSpec) -> StringMap {
    let mut parameters = shard.parameters.clone();
    let defaults = KEEPALIVES.into_iter().filter(|_| shard.is_direct());
    let defaults = defaults.chain([STATUS_INTERVAL, NO_STATEMENTS, huge_pages(shard)]);
    for (name, value) in defaults.filter(|(name, _)| find(&shard.parameters, name).is_none()) {
        parameters.insert(name.to_owned(), value.to_owned());
    }
    if shard.is_direct() {
        // Admission lets users reserve only fewer.
        let reserved = reserved_connections(MAX_CONNECTIONS.among(&parameters));
        parameters.insert("superuser_reserved_connections".to_owned(), reserved.to_string());
    }
    parameters
}

/// A server dies of a bus error if it finds huge pages that its container may not use.
fn huge_pages(shard: &MultiShardSpec) -> (&'static str, &'static str) {
    let mut limits = shard.pools.iter().map(|pool| &pool.postgres.resources.limits);
    let are_requested = limits.all(|limits| limits.iter().any(|(name, _)| name.starts_with("hugepages-")));
    ("huge_pages", if are_requested { "try" } else { "off" })
}

/// All parameters of a shard, as a file.
pub fn all(shard: &MultiShardSpec) -> String {
    configuration(&with_those_of_operator(shard))
}

/// The parameters as PostgreSQL reads them.
pub fn configuration(parameters: &StringMap) -> String {
    let line = |(name, value): (&String, &String)| {
        format!("{name} = '{}'\n", value.replace('\\', r"\\").replace('\'', "''"))
    };
    parameters.iter().map(line).collect()
}

/// True if a change of this parameter restarts the instances of a shard.
pub fn needs_restart(parameter: &str) -> bool {
    // The agent turns that one off by an option, unless the file has it.
    !is_reloadable(parameter) || parameter.eq_ignore_ascii_case("restart_after_crash")
}

/// The parameters whose change restarts the instances. The sizes of the WAL that are derived from the sizes of the
/// volumes never do.
pub fn read_at_start(shard: &MultiShardSpec) -> String {
    let log = log_sizes(shard.pools.iter().map(|pool| &pool.data_volume_claim_template));
    let mut parameters = with_those_of_operator(shard);
    parameters.retain(|name, value| {
        needs_restart(name) && !log.iter().any(|(sized, size)| name == sized && value == size)
    });
    configuration(&parameters)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameter_values_are_quoted() {
        let parameters = [("a", "1GB"), ("b", r"it's C:\"), ("c.d", "")];
        let parameters = parameters.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        assert_eq!(configuration(&parameters), "a = '1GB'\nb = 'it''s C:\\\\'\nc.d = ''\n");
    }

    #[test]
    fn statements_are_logged_only_if_the_user_says_so() {
        let cluster = serde_saphyr::from_str(include_str!("../../../tests/samples/two-cells.yaml")).unwrap();
        let mut shard = multigres_crds::resolve::shards(&cluster).next().unwrap().spec;
        assert!(all(&shard).contains("log_statement = 'none'\n"));
        assert!(!read_at_start(&shard).contains("log_statement"), "running instances get it by a reload");
        shard.parameters.insert("Log_Statement".to_owned(), "ddl".to_owned());
        assert!(!all(&shard).contains("'none'"));
    }
}
