//! The container of PostgreSQL, the programs that the agent stands in for, and the smaller containers.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

#[path = "../common/mod.rs"]
mod common;
mod postgresql;

use serde_json::{Value, json};

use self::common::{check, check_at_once, run};

#[test]
fn the_first_process_watches_postgresql_and_ends_it_in_order() {
    check_at_once("instance/entry.yaml");
}

#[test]
fn the_watchdog_passes_on_changed_secrets() {
    check_at_once("instance/secrets.yaml");
}

#[test]
fn long_steps_report_their_progress_and_are_awaited_while_they_advance() {
    check_at_once("instance/steps.yaml");
}

#[test]
fn a_start_prepares_the_data_and_gives_the_server_its_settings() {
    check("instance/pg_ctl.yaml");
}

#[test]
fn the_small_programs_of_pgctld_are_cheap_and_safe() {
    check("instance/status.yaml");
}

#[test]
fn a_rewind_discards_no_acknowledged_commit_and_leaves_usable_data_or_says_so() {
    check("instance/rewind.yaml");
}

#[test]
fn images_are_checked_and_the_smaller_containers_end_in_order() {
    check_at_once("instance/containers.yaml");
}

#[test]
fn each_guard_refuses_whichever_of_its_calls_fails() {
    common::guards::check("instance/guards.yaml", common::guards::SPY);
}

/// The records have the form of those of Multigres v0.1.0.
#[test]
fn a_gateway_logs_no_statement_and_ends_as_without_its_filter() {
    let statement = "alter role \"a\\\" password\n'hunter2'";
    let error = "syntax error at or near \"hunter2\"";
    let other = json!({"level": "WARN", "msg": "health stream error", "error": "desc = \"closed\""});
    let records = [
        json!({"msg": "query execution failed", "query": statement, "error": error, "user": "app"}),
        json!({"msg": "query execution failed", "plan": format!("Plan{{original={statement:?}}}")}),
        json!({"msg": "portal query planning failed", "query": statement.repeat(50_000)}),
        json!({"msg": "query completed", "error": "ERROR: runs 'hunter2'", "sqlstate": "P0001"}),
        other.clone(),
    ];
    let expected = [
        json!({"msg": "query execution failed", "error": "syntax error at or near [hidden]", "user": "app"}),
        json!({"msg": "query execution failed"}),
        json!({"msg": "portal query planning failed"}),
        json!({"msg": "query completed", "error": "ERROR: runs [hidden]", "sqlstate": "P0001"}),
        other,
        json!("stopped"),
        json!(4),
    ];
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, records.map(|record| format!("{record}\n")).concat()).unwrap();
    let script = r#"
        stub gateway 'trap "echo \\\"stopped\\\"; exit 4" TERM; cat "$RECORDS"; while :; do sleep 0.01; done'
        multigres-agent gateway gateway >log &
        await grep -qs closed log; kill $!; wait $!; echo $? >>log; cat log"#;
    let (log, errors) = run(script, &[("RECORDS", file.path().to_str().unwrap())]);
    let lines: Vec<Value> = log.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(lines, expected, "{errors}");
}
