use serde_json::{Value, json};

use super::*;
use crate::engine::testing::create;
use crate::testing::{Edit, FULL, edit};

const OWN: &str = "spec.databases.templates[1].spec.postgresql.parameters";

fn shared(parameters: &Value) -> Vec<Edit> {
    vec![edit("/spec/databases", "/postgresql", json!({"parameters": parameters}))]
}

fn own(parameters: &Value) -> Vec<Edit> {
    vec![edit(FULL, "/spec/postgresql", json!({"parameters": parameters}))]
}

/// Edits after which the full database has another image.
fn on(image: &str, mut edits: Vec<Edit>) -> Vec<Edit> {
    edits.push(edit(FULL, "/spec/images", json!({"postgres": image})));
    edits
}

#[test]
fn parameter_names_are_checked() {
    let later = || json!({"file_extend_method": "write_zeros"});
    let removed = || json!({"old_snapshot_threshold": "1h"});
    create(
        "P01",
        &[
            (vec![], &[]),
            (shared(&json!({"work_mem": "x", "port": "1"})), &[]),
            (shared(&json!({"work_men": "16MB"})), &[&format!("NotSupported {SHARED}[work_men]")]),
            (own(&json!({"Work_Mem": "16MB", "Port": "1"})), &[]),
            (
                own(&json!({"JIT": "on", "jit": "off"})),
                &[
                    "\"JIT\" is the same parameter as \"jit\"; keep one",
                    "\"jit\" is the same parameter as \"JIT\"; keep one",
                ],
            ),
            (own(&json!({"a.b$c": "1"})), &[&format!("NotSupported {OWN}[a.b$c]")]),
            (
                on("pgvector/pgvector:pg16", own(&json!({"transaction_timeout": "0"}))),
                &[&format!("NotSupported {OWN}[transaction_timeout]")],
            ),
            (on("postgres:17.8", own(&later())), &[]),
            (own(&later()), &[]),
            (
                on("ghcr.io/multigres/pgctld:v0.1.0", own(&later())),
                &[&format!("NotSupported {OWN}[file_extend_method]")],
            ),
            (
                on("postgres:17", own(&later())),
                &["file_extend_method needs PostgreSQL 17.8; check that image \"postgres:17\" has it"],
            ),
            (own(&json!({"timezone": "UTC", "datestyle": "iso", "IntervalStyle": "postgres"})), &[]),
            (own(&json!({"wal_segment_size": "16MB"})), &[&format!("NotSupported {OWN}[wal_segment_size]")]),
            // The default image has PostgreSQL 17.
            (own(&removed()), &[&format!("NotSupported {OWN}[old_snapshot_threshold]")]),
            (on("postgres:16.2", own(&removed())), &[]),
            (
                on("postgres:16.2", shared(&removed())),
                &[&format!("NotSupported {SHARED}[old_snapshot_threshold]")],
            ),
            (own(&json!({"pg_stat_statements.Max": "1"})), &[]),
            (
                own(&json!({"pg_stat_statements.trak": "all"})),
                &[
                    "its extension has no parameter \"pg_stat_statements.trak\"; did you mean \"pg_stat_statements.track\"?",
                ],
            ),
            (own(&json!({"cron.timezone": "UTC"})), &[]),
            (own(&json!({"a.b.c": "1"})), &[&format!("NotSupported {OWN}[a.b.c]")]),
            (vec![edit("/spec/databases", "/postgresql", json!({"parameters": {"x": 1}}))], &[]),
        ],
    );
}

#[test]
fn parameter_values_are_checked() {
    create(
        "P02",
        &[
            (own(&json!({"work_mem": "16MB", "jit": "off", "port": "x", "a.b": ""})), &[]),
            (own(&json!({"work_mem": "16M"})), &[&format!("Invalid {OWN}[work_mem]")]),
            (
                own(&json!({"pg_stat_statements.max": "1"})),
                &["pg_stat_statements.max: \"1\" is too low; use at least 100"],
            ),
            (own(&json!({"log_statement_stats": "on", "log_parser_stats": "off"})), &[]),
            (
                [shared(&json!({"log_statement_stats": "on"})), own(&json!({"log_parser_stats": "t"}))]
                    .concat(),
                &[&format!("Invalid {OWN}[log_parser_stats]")],
            ),
            (own(&json!({"a.b": "x\ny"})), &[&format!("Invalid {OWN}[a.b]")]),
            (shared(&json!({"max_connections": "many"})), &[&format!("Invalid {SHARED}[max_connections]")]),
            (own(&json!({"max_connections": 100})), &[]),
        ],
    );
}

#[test]
fn values_that_multigres_cannot_have_are_rejected() {
    let huge_pages = || own(&json!({"huge_pages": "on"}));
    let resources = json!({"resources": {"limits": {"hugepages-2Mi": "1Gi", "memory": "1Gi"}}});
    let with_pages = |pool: usize| {
        vec![edit(
            FULL,
            &format!("/spec/tableGroups/0/shardTemplate/pools/{pool}/postgres"),
            resources.clone(),
        )]
    };
    let no_pages = format!("Invalid {OWN}[huge_pages]");
    create(
        "P08",
        &[
            (own(&json!({"timezone": "Mars"})), &[&format!("Invalid {OWN}[timezone]")]),
            (own(&json!({"max_connections": "many"})), &[]),
            (huge_pages(), &[&no_pages]),
            ([huge_pages(), with_pages(0)].concat(), &[&no_pages]),
            ([huge_pages(), with_pages(0), with_pages(1)].concat(), &[]),
        ],
    );
}

#[test]
fn values_without_their_apparent_effect_cause_a_warning() {
    let isolation = "transaction_isolation has no effect here; did you mean default_transaction_isolation?";
    create(
        "W39",
        &[
            (own(&json!({"transaction_isolation": "serializable"})), &[isolation]),
            (
                own(&json!({"sync_replication_slots": "on"})),
                &[
                    "sync_replication_slots has no effect, because slotFailover decides if slots follow the primary; remove it",
                ],
            ),
            (
                own(&json!({"work_mem": "016MB"})),
                &["work_mem: 016 is octal, and means 14; remove the leading 0"],
            ),
            (own(&json!({"log_file_mode": "0640", "random_page_cost": "010", "work_mem": "07MB"})), &[]),
        ],
    );
}

#[test]
fn commits_without_fsync_cause_a_warning() {
    let lost =
        "fsync is off: if a node crashes, its data is damaged, and confirmed commits may be lost; remove it";
    create(
        "W31",
        &[
            (own(&json!({"fsync": "on"})), &[]),
            (own(&json!({"fsync": "Off"})), &[lost]),
            (shared(&json!({"fsync": "0"})), &[lost]),
        ],
    );
}

#[test]
fn parameters_managed_by_multigres_are_found() {
    for (name, expected) in [
        ("port", Some("pgctld")),
        ("synchronous_commit", Some("multipooler")),
        ("ssl", Some("pgctld")),
        ("ssl_ciphers", Some("pgctld")),
        ("password_encryption", Some("pgctld")),
        ("hot_standby_feedback", None),
        ("recovery_prefetch", None),
        ("work_mem", None),
    ] {
        assert_eq!(owner(name), expected, "{name}");
    }
    let known = |name: &str| {
        Server::of(Some(19)).names().chain(Server::of(Some(15)).names()).any(|known| known.starts_with(name))
    };
    for (name, _) in OWNED {
        assert!(known(name), "{name}");
    }
    create("P03", &[(own(&json!({"port": "1"})), &[&format!("Forbidden {OWN}[port]")])]);
}

#[test]
fn libraries_and_locales_missing_in_the_image_are_rejected() {
    let preload = |libraries: &str| own(&json!({"shared_preload_libraries": libraries}));
    let refused = format!("Invalid {OWN}[shared_preload_libraries]");
    let timescale = || on("timescale/timescaledb:2.17.2-pg17", preload("timescaledb"));
    let pool =
        edit(FULL, "/spec/tableGroups/0/shardTemplate/pools/1/postgres", json!({"image": "postgres:17"}));
    let messages = |locale: &str| own(&json!({"lc_messages": locale}));
    create(
        "P07",
        &[
            (preload("pg_stat_statements, \"auto_explain\", $libdir/pg_prewarm"), &[]),
            (preload("auto_explain.so, /usr/lib/postgresql/17/lib/pg_prewarm"), &[]),
            (preload(""), &[]),
            (preload("pg_stat_statements,timescaledb"), &[&refused]),
            (on("docker.io/library/postgres:17", preload("pg_cron")), &[&refused]),
            (timescale(), &[]),
            // One of the pools has an official image.
            ([timescale(), vec![pool]].concat(), &[&refused]),
            (
                own(&json!({"local_preload_libraries": "auto_explain"})),
                &[&format!("Invalid {OWN}[local_preload_libraries]")],
            ),
            (own(&json!({"search_path": "timescaledb"})), &[]),
            (messages("en_US.utf-8"), &[]),
            (messages("de_DE.UTF-8"), &[&format!("Invalid {OWN}[lc_messages]")]),
            (on("example.com/postgres:17", messages("de_DE.UTF-8")), &[]),
        ],
    );
    create("P02", &[(messages("C"), &[]), (messages(""), &[&format!("Invalid {OWN}[lc_messages]")])]);
}
