//! Makes the checks of an idle PostgreSQL cheaper. Each answer still comes from a new connection.
//!
//! The shell scripts run PostgreSQL's own programs if the image has no Perl, or the ConfigMap is of an older revision.

use k8s_openapi::api::core::v1::Probe;

use crate::build::container::with_script_before;

/// Name and content of the script in the ConfigMap of a shard.
pub const FILE: (&str, &str) = ("checks.pl", include_str!("../../pod/live/checks.pl"));
/// Lines before the watchdog, with which it uses the script.
pub const PRELUDE: &str = include_str!("../../pod/frozen/checks/prelude.sh");

/// Lets the watchdog's command wait until the instance is not ready, or a file in its arguments changes.
pub fn resting(probe: Probe) -> Probe {
    with_script_before(probe, "rest", include_str!("../../pod/frozen/checks/rest.sh"), &[])
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_failed_check_ends_the_rest_even_if_the_socket_cannot_be_hidden() {
        let directory = tempfile::tempdir().unwrap();
        let script = r#"print "$ARGV[0]:", -e ($ARGV[1] || 'watched') ? 'rests ' : 'wakes '; exit 2"#;
        std::fs::write(directory.path().join(FILE.0), script).unwrap();
        let run =
            [PRELUDE, "socket=.; pg_isready && exit\n", include_str!("../../pod/frozen/checks/rest.sh")]
                .concat();
        let run = run.replace("/dev/shm/", "").replace("/etc/pgctld/", "");
        let output = Command::new("sh").args(["-c", &run]).current_dir(&directory).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stdout), "watch:rests rest:wakes ");
    }

    #[test]
    fn the_watchdog_rests_until_it_has_a_reason_or_a_minute_has_passed() {
        // Each pause prints a dot, and the third one causes the event.
        const CLOCK: &str =
            "use subs 'sleep'; sub sleep { print '.'; system $ENV{EVENT} if ++$pauses == 3 }\n";
        const RUN: &str = r#"mkdir secret own; touch -d 2020-01-01 watched own/file own secret
            perl -e "$0" rest watched "$PWD/secret" "$PWD/own/file" "$PWD/absent" 5432"#;
        for (event, pauses) in [
            ("touch other", 60),
            ("rm watched", 3),
            ("ln -s new secret/..data", 3),
            ("echo >own/file", 3),
            ("touch own/file.new; rm own/file.new", 3),
        ] {
            let directory = tempfile::tempdir().unwrap();
            let mut shell = Command::new("sh");
            shell.args(["-c", RUN, &[CLOCK, FILE.1].concat()]).env("EVENT", event).current_dir(&directory);
            assert_eq!(shell.output().unwrap().stdout.len(), pauses, "{event}");
        }
    }
}
