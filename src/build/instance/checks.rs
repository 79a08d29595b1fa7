//! Makes the checks of an idle PostgreSQL cheaper. Each answer still comes from a new connection.
//!
//! The shell scripts run PostgreSQL's own programs if the image has no Perl. Only pods of an earlier release call the
//! tasks `watch` and `rest`, until their rollout replaces them.

/// Name and content of the script in the ConfigMap of a shard.
pub const FILE: (&str, &str) = ("checks.pl", include_str!("../../pod/live/checks.pl"));

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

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
