//! Makes the checks of an idle PostgreSQL cheaper. Each answer still comes from a new connection.
//!
//! The shell scripts run PostgreSQL's own programs if the image has no Perl, or the ConfigMap is of an older revision.

use k8s_openapi::api::core::v1::Probe;

use super::container::with_script_before;

/// Name and content of the script in the ConfigMap of a shard.
pub const FILE: (&str, &str) = ("checks.pl", include_str!("checks/checks.pl"));
/// Lines before the watchdog, with which it uses the script.
pub const PRELUDE: &str = include_str!("checks/prelude.sh");

/// Lets the watchdog's command wait until the instance is not ready, or a file in its arguments changes.
pub fn resting(probe: Probe, socket: &str) -> Probe {
    with_script_before(probe, "rest", include_str!("checks/rest.sh"), &[socket])
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn the_watchdog_rests_until_it_has_a_reason_or_a_minute_has_passed() {
        // Each pause prints a dot, and the third one causes the event.
        const CLOCK: &str =
            "use subs 'sleep'; sub sleep { print '.'; system $ENV{EVENT} if ++$pauses == 3 }\n";
        const RUN: &str = r#"mkdir secret own; touch -d 2020-01-01 socket own/file own secret
            perl -e "$0" rest socket "$PWD/secret" "$PWD/own/file" "$PWD/absent" 5432"#;
        for (event, pauses) in [
            ("touch other", 60),
            ("rm socket", 3),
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
