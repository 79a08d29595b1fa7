//! The Jobs of restores, and the work that the operator begins beside a running PostgreSQL: backups and surveys.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

#[path = "../common/mod.rs"]
mod common;

#[test]
fn a_first_backup_removes_only_what_earlier_pods_have_left() {
    common::check("backups/first_backup.yaml");
}

#[test]
fn a_restore_counts_only_if_it_has_reached_its_target() {
    common::check("backups/replay.yaml");
}

#[test]
fn a_recovery_returns_all_that_is_archived_or_says_what_it_needs() {
    common::check("backups/recovery.yaml");
}

#[test]
fn work_outlives_its_call_until_another_attempt_ends_it() {
    common::check("backups/places.yaml");
}

#[test]
fn a_backup_counts_only_if_it_can_be_read_again() {
    common::check("backups/backup.yaml");
}

#[test]
fn a_survey_reports_only_what_it_has_listed() {
    common::check("backups/survey.yaml");
}

mod postgresql {
    use super::common::postgres::Server;
    use super::common::{TESTS, play};

    /// Compares the output of a scene with the lines in it that begin with `#>`.
    fn check(scene: &str) {
        let server = Server::new("17.10");
        let script = std::fs::read_to_string(format!("{TESTS}/{scene}")).unwrap();
        let expected: Vec<&str> = script.lines().filter_map(|line| line.strip_prefix("#> ")).collect();
        assert_eq!(play(&server, scene).lines().collect::<Vec<_>>(), expected);
    }

    #[test]
    fn the_checks_name_a_missing_library_and_a_misordered_index() {
        check("backups/checks.sh");
    }

    #[test]
    fn a_backup_on_a_standby_awaits_no_timed_restartpoint() {
        check("backups/restartpoint.sh");
    }

    #[test]
    fn restored_data_becomes_that_of_a_new_shard() {
        check("backups/adoption.sh");
    }
}
