//! Keeps PostgreSQL's log out of its data and its backups, and copies it to the log of its container.

use k8s_openapi::api::core::v1::Container;

use crate::build::container::env;

/// Variable with the path of PostgreSQL's log, in containers that copy it to their output.
pub const LOG_VARIABLE: &str = "POSTGRESQL_LOG";
/// Its value.
pub const FILE: &str = "/data/postgresql.log";
const SCRIPT: &str = include_str!("../../pod/frozen/server_log.sh");

/// Extends the container of pgctld. The script that runs in place of `pg_ctl` reads the variable.
pub fn with_copy(mut container: Container) -> Container {
    container.env.get_or_insert_default().push(env(LOG_VARIABLE, FILE));
    let script = ["sh", "-c", SCRIPT, "log"].map(str::to_owned);
    let command = script.into_iter().chain(container.command.into_iter().flatten());
    Container { command: Some(command.collect()), ..container }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::Command;

    use super::*;

    #[test]
    fn only_new_lines_are_copied_and_a_full_log_is_emptied() {
        const SERVER: &str = r#"exec >>log
            say() { echo "$1"; until grep -q "$1" output; do sleep 0.01; done; }
            say first; touch rotate
            while [ -s log ]; do sleep 0.01; done
            say second; kill -KILL 0"#;
        const SLEEP: &str = "sleep() { until [ -e rotate ]; do command sleep 0.01; done; rm rotate; }\n";
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        let old = "old\n".repeat(4 << 20);
        fs::write(at("log"), &old).unwrap();
        // `timeout` gives the processes a group of their own.
        Command::new("timeout")
            .args(["60", "sh", "-c", &[SLEEP, SCRIPT].concat(), "log", "sh", "-c", SERVER])
            .env(LOG_VARIABLE, "log")
            .current_dir(&directory)
            .stdout(fs::File::create(at("output")).unwrap())
            .status()
            .unwrap();
        let read = |name: &str| fs::read_to_string(at(name)).unwrap();
        assert_eq!(read("output"), "postgresql:first\npostgresql:second\n");
        assert_eq!(read("log"), "second\n");
        assert_eq!(read("log.1").strip_prefix(old.as_str()), Some("first\n"));
    }
}
