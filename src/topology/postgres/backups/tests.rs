//! Tests the scripts of surveys and backups with replacements of the programs that they call.

use std::fs;
use std::process::Command;

use multigres_crds::v1alpha1::BackupType;
use multigres_planner::backup::survey::{Chain, Fault, Survey};
use multigres_planner::backup::wal::WalFile;
use serde_json::json;

use super::listing::Listing;
use crate::status::backups::repository::problem;

/// Creates a primary and its programs. `$PROGRAM` runs `$FAULT` first.
const SETUP: &str = r#"mkdir -p bin data/pgbackrest pg_wal/archive_status
touch data/pgbackrest/pgbackrest.conf
printf '#!/bin/sh\n' | tee bin/pgbackrest bin/pg_controldata >"bin/$PROGRAM"
echo 'echo "P00   WARN: configuration file contains invalid option"' >>bin/pgbackrest
echo "$FAULT" >>"bin/$PROGRAM"
echo 'echo Database system identifier: 7' >>bin/pg_controldata
echo 'case $* in *info) cat info ;; *.manifest) echo . ;; *archive*) cat wal ;; *) cat files ;; esac' >>bin/pgbackrest
echo '{"17-1":{},"0000000100000000":{},"000000010000000000000002":{"size":1}}' >wal
echo '{".":{"type":"path"},"backup.manifest":{"size":9,"time":1},"bundle/1":{"size":1,"time":1},"bundle/2":{"size":3,"time":1}}' >files
chmod +x bin/*
PATH=$PWD/bin:$PATH PGDATA=.
"#;

fn survey(program: &str, fault: &str) -> Survey {
    let backups = [("1F", None), ("2F", None), ("2F_3I", Some("2F"))].map(|(label, prior)| {
        json!({
            "error": false, "label": label, "prior": prior, "timestamp": {"stop": 9},
            "archive": {"stop": "000000010000000000000002"}, "lsn": {"start": "0/2000028", "stop": "0/2000120"},
            "info": {"size": 8, "repository": {"delta": 4}},
        })
    });
    let info = json!([{"repo": [{"status": {"code": 0}}], "db": [{"system-id": 7}], "backup": backups}]);
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("info"), info.to_string()).unwrap();
    let script = [
        SETUP,
        include_str!("../../../pod/live/backups/prelude.sh"),
        include_str!("../../../pod/live/backups/survey.sh"),
    ]
    .concat();
    let output = Command::new("bash")
        .args(["-c", &script.replace("/data", "data"), "survey", "00000001.history"])
        .envs([("PROGRAM", program), ("FAULT", fault)])
        .current_dir(&directory)
        .output()
        .unwrap();
    let current = WalFile { timeline: 1, segment: Some(3) };
    Listing(str::from_utf8(&output.stdout).unwrap()).survey(current, !output.status.success())
}

#[test]
fn a_backup_without_its_manifest_is_lost_and_reported() {
    for (deleted, lost, chain) in
        [("none", 0, Chain::Whole), ("1F", 1, Chain::Whole), ("2F", 2, Chain::NoBackup)]
    {
        let survey = survey("pgbackrest", &format!("case $* in */{deleted}/*) exit ;; esac"));
        let count = survey.backups.iter().filter(|backup| backup.is_lost).count();
        assert_eq!((count, survey.chain()), (lost, chain), "{survey:?}");
        let is_named = problem(&survey, chain, false).map(|(_, message)| message.contains(deleted));
        assert_eq!(is_named, (lost > 0).then_some(true), "{deleted}");
    }
}

#[test]
fn a_backup_that_lacks_bytes_does_not_count_and_is_no_base_of_another() {
    for (short, complete, needs_full) in
        [("none", 3, false), ("1F", 2, false), ("2F", 1, true), ("2F_3I", 2, true)]
    {
        let survey =
            survey("pgbackrest", &format!("case $* in */{short}) exec sed s/:3,/:2,/ files ;; esac"));
        assert_eq!(survey.backups.iter().filter(|backup| backup.complete).count(), complete, "{survey:?}");
        let is_told = problem(&survey, survey.chain(), false)
            .is_some_and(|(_, message)| message.contains("lacks files"));
        let effects = [is_told, survey.ranges(true).is_empty(), survey.closing_type() == BackupType::Full];
        assert_eq!(effects, [needs_full; 3], "{short}");
    }
}

#[test]
fn no_backup_counts_as_found_or_as_lost_if_a_program_fails() {
    let failures = ["bash", "find", "pg_controldata", "pgbackrest", "sed", "sort", "tr", "xargs"]
        .map(|name| (name, "exit 1"));
    for (program, fault) in failures.into_iter().chain([
        ("pgbackrest", "case $* in */2F/*) exit 39 ;; esac"),
        ("pgbackrest", "case $* in */2F/*) echo .; kill -KILL $$ ;; esac"),
        ("pgbackrest", "case $* in */2F/*) echo unexpected; exit ;; esac"),
        ("pgbackrest", "case $* in *archive*) exit 39 ;; esac"),
        ("pgbackrest", "case $* in */2F) exit 39 ;; esac"),
        ("pgbackrest", "case $* in */2F) exec head -c 88 files ;; esac"),
        ("xargs", "cat >/dev/null"),
    ]) {
        let survey = survey(program, fault);
        assert!(matches!(survey.fault, Some(Fault::Unusable(_))), "{program}: {fault}: {survey:?}");
        assert_eq!((survey.ranges(true), survey.backups), (vec![], vec![]), "{program}: {fault}");
    }
}

#[test]
fn a_backup_is_repeated_only_for_the_first_checkpoint_of_a_primary() {
    const PGBACKREST: &str = r#"case $* in
        *backup) read -r code && echo "ERROR: $code" >&2 && exit "$code"; echo 'new backup label = 1F' ;;
        *verify) echo 'backup: 1F, status: valid' ;;
    esac; exit"#;
    for (codes, errors) in [("58", ""), ("58 58", "ERROR: 58\n"), ("39", "ERROR: 39\n")] {
        let directory = tempfile::tempdir().unwrap();
        let input = format!("exec < <(printf '%s\\n' {codes})\n");
        let script = [
            SETUP,
            &input,
            include_str!("../../../pod/live/backups/prelude.sh"),
            include_str!("../../../pod/live/backups/backup.sh"),
        ]
        .concat();
        let output = Command::new("bash")
            .args(["-c", &script, "backup", "job", "false"])
            .envs([("PROGRAM", "pgbackrest"), ("FAULT", PGBACKREST)])
            .current_dir(&directory)
            .output()
            .unwrap();
        assert_eq!(
            (output.status.success(), str::from_utf8(&output.stderr).unwrap()),
            (errors.is_empty(), errors)
        );
    }
}

fn passes(test: &str, script: &str) {
    let directory = tempfile::tempdir().unwrap();
    let output = Command::new("bash")
        .args(["-c", test])
        .env("SCRIPT", [include_str!("../../../pod/live/backups/prelude.sh"), script].concat())
        .current_dir(&directory)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
}

#[test]
fn an_incremental_backup_reads_only_its_own_files_again() {
    passes(
        include_str!("../../../../tests/pod/backups/new_files.sh"),
        include_str!("../../../pod/live/backups/backup.sh"),
    );
}

#[test]
fn a_large_repository_is_listed_in_turns_and_forgotten_when_it_changes() {
    passes(
        include_str!("../../../../tests/pod/backups/large_repository.sh"),
        include_str!("../../../pod/live/backups/survey.sh"),
    );
}
