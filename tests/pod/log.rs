//! Runs the filters of logs: that of an instance with real PostgreSQL, and that of a gateway.

use std::fs;

use multigres_crds::resolve;
use multigres_operator::build::{Build, Environment};
use serde_json::{Value, json};

use crate::postgres::Server;

const PASSWORD: &str = "hunter2";

#[test]
fn no_statement_brings_a_password_into_the_log_of_postgresql() {
    for server in ["15", "18"].into_iter().filter_map(Server::new) {
        let log = super::play(&server, "log");
        let leaks: Vec<&str> = log.lines().filter(|line| line.contains(PASSWORD)).collect();
        assert!(leaks.is_empty(), "{}: {leaks:#?}", server.version);
        for kept in [
            "ERROR:  role \"one\" already exists\n",
            "it's postgres@postgres STATEMENT:  create role one login password [hidden]\n",
            "ERROR:  syntax error at or near [hidden]\n",
            "STATEMENT:  select 'plain' from absent;\n",
            "ERROR:  syntax error at or near \"selec\"",
            "ERROR:  password authentication failed for user \"app\"\n",
            "ERROR:  long\n",
            "select the_end",
        ] {
            assert!(log.contains(kept), "{}: {kept:?} is not in {log}", server.version);
        }
    }
}

/// The records have the form of those of Multigres v0.1.0.
#[test]
fn a_gateway_logs_no_statement_and_ends_as_without_its_filter() {
    let cluster = serde_saphyr::from_str(include_str!("../samples/two-cells.yaml")).unwrap();
    let built = resolve::children(&cluster).cells[0].workloads(&Environment::default());
    let command = &built[0].pod_template().unwrap()["spec"]["containers"][0]["command"];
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
    fs::write(&file, records.map(|record| format!("{record}\n")).concat()).unwrap();
    let script = r#"
        stub gateway 'trap "echo \\\"stopped\\\"; exit 4" TERM; cat "$RECORDS"; while :; do sleep 0.01; done'
        sh -c "$(printf %s "$ENTRY" | sed "s|/dev/shm|$ROOT|g")" gateway gateway >log &
        await grep -qs closed log; kill $!; wait $!; echo $? >>log; cat log"#;
    let variables = [("ENTRY", command[2].as_str().unwrap()), ("RECORDS", file.path().to_str().unwrap())];
    let (log, errors) = super::run(script, &variables);
    let lines: Vec<Value> = log.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(lines, expected, "{errors}");
}
