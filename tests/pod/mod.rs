//! Runs the live scripts of `src/pod/` with stubs in place of PostgreSQL and pgBackRest.

mod checks;
mod guards;
mod log;
mod reload;
mod reports;
mod slots;
mod stored;

use std::fs;
use std::process::Command;

use serde::Deserialize;
use serde::de::DeserializeOwned;

const HERE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/pod");

/// Output and errors of a script that runs after `prelude.sh`. All its processes end with it, as in a container.
fn run(script: &str, variables: &[(&str, &str)]) -> (String, String) {
    let directory = tempfile::tempdir().unwrap();
    let output = Command::new("timeout")
        .args(["--signal=KILL", "60", "sh", "-c"])
        .arg(format!("trap 'kill -KILL 0' EXIT; . \"$HERE/prelude.sh\"\n{script}"))
        .envs([("HERE", HERE), ("LIVE", concat!(env!("CARGO_MANIFEST_DIR"), "/src/pod/live"))])
        .envs(variables.iter().copied())
        .current_dir(&directory)
        .output()
        .unwrap();
    [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned()).into()
}

fn table<T: DeserializeOwned>(file: &str) -> Vec<T> {
    serde_saphyr::from_str(&fs::read_to_string(format!("{HERE}/{file}")).unwrap()).unwrap()
}

/// A script, and what it prints.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    name: String,
    setup: String,
    script: String,
    prints: String,
}

fn check(file: &str) {
    for Case { name, setup, script, prints } in table(file) {
        let (output, errors) = run(&format!("{setup}\n{script}"), &[]);
        assert_eq!(output.split_whitespace().collect::<Vec<_>>().join(" "), prints, "{name}: {errors}");
    }
}

#[test]
fn the_entry_script_watches_postgresql_and_passes_on_changed_secrets() {
    check("instance.yaml");
}

#[test]
fn long_steps_report_their_progress_and_need_nobody() {
    check("steps.yaml");
}

#[test]
fn background_scripts_log_their_errors_without_a_flood_or_a_password() {
    check("errors.yaml");
}

#[test]
fn wal_moves_in_parallel_and_only_complete_transfers_count() {
    check("archive.yaml");
}

#[test]
fn data_that_is_older_than_the_archive_serves_nobody() {
    check("compare.yaml");
}

#[test]
fn a_former_owner_refuses_clients_and_archives_their_last_commit() {
    check("takeover.yaml");
}

#[test]
fn initdb_uses_no_huge_pages() {
    check("initdb.yaml");
}

/// Runs the scene in a directory with the data of a server. Returns what it prints, and its errors if it fails.
fn play(server: &crate::postgres::Server, scene: &str) -> String {
    let mut shell = server.command("/bin/sh");
    shell.arg(format!("{HERE}/{scene}/scene.sh"));
    shell.envs([("SOURCE", concat!(env!("CARGO_MANIFEST_DIR"), "/src")), ("PATH", &server.path())]);
    let output = shell.output().unwrap();
    let errors = if output.status.success() { &[][..] } else { &output.stderr };
    String::from_utf8_lossy(&[&output.stdout, errors].concat()).into_owned()
}
