//! Liveness probes that restart a hanging PostgreSQL or pooler.
//!
//! A process that hangs keeps its connections and its role, and is not replaced until its container is stopped. The
//! kubelet or the watchdog does this after about 20 seconds. Neither interrupts a crash recovery, however long it takes.

use k8s_openapi::api::core::v1::{Container, Probe};

use crate::build::container::{exec, http_get, with_readiness_interval};
use crate::build::ports::PGCTLD_HTTP;

/// Fails if the postmaster exists but does not answer.
const HANG: &str = include_str!("../../pod/frozen/hang.sh");

const WATCHDOG: &str = include_str!("../../pod/frozen/watchdog.sh");

/// Replaces the exec probes of pgctld's container by a loop in it, which runs the command of the liveness probe.
/// Its shell first runs `prelude`.
pub fn with_watchdog(
    container: Container,
    prelude: &str,
    socket: &str,
    sockets: &str,
    port: &str,
) -> Container {
    let check = container.liveness_probe.clone().and_then(|probe| probe.exec?.command).unwrap_or_default();
    let script = [prelude, WATCHDOG].concat();
    let watchdog =
        ["sh", "-c", &script, "watchdog", socket, sockets, port, &check.len().to_string()].map(str::to_owned);
    watched_by(watchdog.into_iter().chain(check), container)
}

/// Lets a script that watches PostgreSQL run the command of pgctld's container. The probes then only ask pgctld.
pub fn watched_by(script: impl IntoIterator<Item = String>, container: Container) -> Container {
    let command = script.into_iter().chain(container.command.into_iter().flatten());
    // The loop notices a change after up to two seconds, so one failure less finds it as early as an exec probe.
    let ready =
        Probe { failure_threshold: Some(2), ..with_readiness_interval(http_get("/ready", PGCTLD_HTTP)) };
    Container {
        command: Some(command.collect()),
        liveness_probe: Some(server(PGCTLD_HTTP)),
        readiness_probe: Some(ready),
        ..container
    }
}

/// Liveness probe for PostgreSQL, in the container of pgctld.
pub fn postgresql(sockets: &str, port: &str, data: &str) -> Probe {
    Probe {
        period_seconds: Some(5),
        // Longer than `pg_isready` takes, so that a busy node alone causes no failure.
        timeout_seconds: Some(10),
        failure_threshold: Some(4),
        // A stopped process does not react to SIGTERM.
        termination_grace_period_seconds: Some(5),
        ..exec(&["sh", "-c", HANG, "hang", sockets, port, data])
    }
}

/// Liveness probe for the pooler or pgctld.
pub fn server(port: i32) -> Probe {
    Probe {
        period_seconds: Some(5),
        timeout_seconds: Some(5),
        failure_threshold: Some(4),
        termination_grace_period_seconds: Some(10),
        ..http_get("/live", port)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;
    use std::path::Path;
    use std::process::{Child, Command};

    use super::*;

    /// Starts a process with this name.
    fn process(directory: &Path, name: &str) -> Child {
        let program = directory.join(name);
        std::os::unix::fs::symlink("/bin/sleep", &program).unwrap();
        Command::new(program).arg("60").spawn().unwrap()
    }

    /// Exit code of the probe for this exit code of `pg_isready` and this first line of `postmaster.pid`.
    fn probed(answer: i32, pid: Option<&str>) -> Option<i32> {
        let directory = tempfile::tempdir().unwrap();
        let pg_isready = directory.path().join("pg_isready");
        fs::write(&pg_isready, format!("#!/bin/sh\nexit {answer}\n")).unwrap();
        fs::set_permissions(&pg_isready, fs::Permissions::from_mode(0o755)).unwrap();
        if let Some(pid) = pid {
            fs::write(directory.path().join("postmaster.pid"), format!("{pid}\n/data/pg_data\n")).unwrap();
        }
        let data = directory.path().to_str().unwrap();
        let probe = postgresql("/sockets", "5432", data);
        let command = probe.exec.unwrap().command.unwrap();
        let path = format!("{data}:{}", std::env::var("PATH").unwrap());
        let output = Command::new(&command[0]).args(&command[1..]).env("PATH", path).output().unwrap();
        assert!(output.stderr.is_empty(), "{output:?}");
        output.status.code()
    }

    #[test]
    fn the_liveness_probe_fails_only_for_a_running_postmaster_that_hangs() {
        let [directory, elsewhere] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let (mut postmaster, mut other) =
            (process(directory.path(), "postgres"), process(directory.path(), "another"));
        // A zombie process.
        let mut ended = process(elsewhere.path(), "postgres");
        ended.kill().unwrap();
        let [living, another, zombie] = [postmaster.id(), other.id(), ended.id()].map(|pid| pid.to_string());
        let negative = format!("-{living}");
        for (what, answer, pid, expected) in [
            ("it answers", 0, Some(&living), 0),
            ("it starts, recovers or shuts down", 1, Some(&living), 0),
            ("it hangs", 2, Some(&living), 1),
            ("it was not asked", 3, Some(&living), 0),
            ("the file is missing", 2, None, 0),
            ("the file is empty", 2, Some(&String::new()), 0),
            ("single-user mode", 2, Some(&negative), 0),
            ("the number is another process's", 2, Some(&another), 0),
            ("it has ended", 2, Some(&zombie), 0),
            ("the process has ended", 2, Some(&"4194305".to_owned()), 0),
        ] {
            assert_eq!(probed(answer, pid.map(String::as_str)), Some(expected), "{what}");
        }
        for child in [&mut postmaster, &mut other] {
            child.kill().unwrap();
            child.wait().unwrap();
        }
        ended.wait().unwrap();
    }

    /// Each check takes the next result from a file. Pauses are short, and a shell stands in for pgctld.
    #[test]
    fn the_watchdog_shows_readiness_and_ends_pgctld_after_four_failures_in_a_row() {
        const PGCTLD: &str = r#"trap 'wc -l <checks; kill -KILL 0' TERM
            await() { until [ -e "$1" ]; do sleep 0.01; done; echo "$1"; }
            touch socket; await socket.hidden
            touch accepts; await socket
            rm accepts; await socket.hidden
            printf '%s\n' 1 1 1 0 1 1 1 1 0 >new; mv new results; await nothing"#;
        const CHECK: &str =
            r#"[ -e results ] || exit 0; echo >>checks; exit "$(sed -n "$(wc -l <checks)p" results)""#;
        assert_eq!(watched(PGCTLD, CHECK).0, "socket.hidden\nsocket\nsocket.hidden\n8\n");
    }

    #[test]
    fn the_watchdog_stays_the_parent_of_pgctld_and_passes_on_signals_and_its_exit_code() {
        assert_eq!(watched("exit 3", "true"), (String::new(), Some(3)));
        // Official images of PostgreSQL are stopped with SIGINT.
        for signal in ["TERM", "INT"] {
            let pgctld = format!(
                r#"trap 'sleep 0.1; echo stopped; exit 4' TERM
                touch socket; until [ -e socket.hidden ]; do sleep 0.01; done
                kill -{signal} "$PPID"; while :; do sleep 0.01; done"#
            );
            assert_eq!(watched(&pgctld, "true"), ("stopped\n".to_owned(), Some(4)), "{signal}");
        }
    }

    #[test]
    fn pgbackrest_listens_on_ipv6_if_the_pod_has_such_an_address() {
        let (start, _) = WATCHDOG.split_once("\nfi\n").unwrap();
        let start = start.replace("/proc/net/", "");
        let script = format!("{start}\nfi\necho \"$PGBACKREST_TLS_SERVER_ADDRESS\"");
        for (network, expected) in [("0000", "\n"), ("fe80", "\n"), ("fd00", "::\n"), ("2001", "::\n")] {
            let directory = tempfile::tempdir().unwrap();
            fs::write(directory.path().join("if_inet6"), format!("{network:0<31}1 02 40\n")).unwrap();
            let mut shell = Command::new("sh");
            shell.args(["-c", &script, "watchdog", "socket", "/s", "5432", "0"]).current_dir(&directory);
            assert_eq!(shell.output().unwrap().stdout, expected.as_bytes(), "{network}");
        }
    }

    /// Output and exit code of the watchdog with these scripts. Its loops end with it, as in a container.
    fn watched(pgctld: &str, check: &str) -> (String, Option<i32>) {
        let container = Container {
            command: Some(["sh", "-c", pgctld].map(str::to_owned).into()),
            liveness_probe: Some(exec(&["sh", "-c", check])),
            ..Container::default()
        };
        let mut command = with_watchdog(container, "", "socket", "/s", "5432").command.unwrap();
        command[2].insert_str(0, "pg_isready() { [ -e accepts ]; }; sleep() { command sleep \"0.0$1\"; }\n");
        // It would race with the trap.
        command[2] = command[2].replace("-KILL", "-0");
        let directory = tempfile::tempdir().unwrap();
        let mut timeout = Command::new("timeout");
        timeout.args(["60", "sh", "-c", r#""$@"; echo $? >code; kill -KILL 0"#, "container"]).args(command);
        let output = timeout.current_dir(&directory).output().unwrap();
        let code = fs::read_to_string(directory.path().join("code")).unwrap_or_default();
        (String::from_utf8_lossy(&output.stdout).into_owned(), code.trim().parse().ok())
    }

    /// A restart needs at least twenty seconds without an answer, even on a busy node.
    #[test]
    fn liveness_probes_tolerate_at_least_20_seconds() {
        for probe in [postgresql("/s", "5432", "/d"), server(1)] {
            assert!(probe.period_seconds.unwrap() * probe.failure_threshold.unwrap() >= 20);
        }
    }
}
