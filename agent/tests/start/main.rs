//! What happens to a volume before its instance starts, and how WAL and marks move between an instance and its repository.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

#[path = "../common/mod.rs"]
mod common;
mod postgresql;

use common::check;

#[test]
fn each_guard_refuses_whichever_of_its_calls_fails() {
    common::guards::check("start/guards.yaml", "spy");
}

#[test]
fn only_an_empty_and_writable_bucket_passes() {
    check("start/bucket.yaml");
}

#[test]
fn only_missing_or_unfinished_data_is_copied() {
    check("start/copy.yaml");
}

#[test]
fn data_that_is_older_than_the_archive_serves_nobody() {
    check("start/compare.yaml");
}

#[test]
fn only_data_with_all_commits_becomes_the_primary() {
    check("start/single.yaml");
}

#[test]
fn wal_is_pushed_in_parallel_and_only_complete_transfers_count() {
    check("start/archive.yaml");
}

#[test]
fn a_server_gets_only_wal_that_cannot_make_it_diverge() {
    check("start/restore.yaml");
}

#[test]
fn only_complete_segments_are_fetched_ahead() {
    check("start/prefetch.yaml");
}

#[test]
fn a_former_owner_refuses_clients_and_archives_their_last_commit() {
    check("start/takeover.yaml");
}
