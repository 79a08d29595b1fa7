//! Tests the scripts of surveys and backups with replacements of the programs that they call.

use std::fs;
use std::process::Command;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::BackupType;
use multigres_planner::backup::space::Space;
use multigres_planner::backup::survey::{Chain, Fault, Survey};
use multigres_planner::backup::wal::{Position, WalFile};
use serde_json::{Value, json};

use super::SURVEY;
use super::listing::{Coverage, Listing};
use super::task::cause;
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

const BACKUP: &str = include_str!("../../../pod/live/backups/backup.sh");

/// The answer of `pgbackrest info` for a repository with this status, and with three backups of this database.
fn info(code: u8, system: u8, annotation: &Value) -> Value {
    let backups = [("1F", None), ("2F", None), ("2F_3I", Some("2F"))].map(|(label, prior)| {
        json!({
            "annotation": annotation, "error": false, "label": label, "prior": prior, "timestamp": {"stop": 9},
            "archive": {"stop": "000000010000000000000002"}, "lsn": {"start": "0/2000028", "stop": "0/2000120"},
            "info": {"size": 8, "repository": {"delta": 4}},
        })
    });
    let status = json!({"code": code, "message": "unable to load:\n403\nrequest 17"});
    json!([{"repo": [{"status": status}], "db": [{"system-id": system}], "backup": backups}])
}

/// Runs a script as a task does. Returns its output, and true if it has failed.
fn run(script: &str, arguments: &[&str], info: &Value, (program, fault): (&str, &str)) -> (String, bool) {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("info"), format!("{info}\n")).unwrap();
    let script =
        [SETUP, "exec 2>&1\n", include_str!("../../../pod/live/backups/prelude.sh"), script].concat();
    let output = Command::new("bash")
        .args(["-c", &script.replace("/data", "data"), "script"])
        .args(arguments)
        .envs([("PROGRAM", program), ("FAULT", fault)])
        .current_dir(&directory)
        .output()
        .unwrap();
    (String::from_utf8(output.stdout).unwrap(), !output.status.success())
}

fn survey_of(info: &Value, fault: (&str, &str)) -> Survey {
    let (output, has_failed) = run(SURVEY, &["00000001.history"], info, fault);
    Listing(&output).survey(WalFile { timeline: 1, segment: Some(3) }, has_failed)
}

fn survey(program: &str, fault: &str) -> Survey {
    survey_of(&info(0, 7, &json!({})), (program, fault))
}

#[test]
fn a_survey_tells_the_place_the_space_and_the_wal_of_the_primary() {
    let cluster = serde_saphyr::from_str(include_str!("../../../../tests/samples/two-cells.yaml")).unwrap();
    let mut shard = multigres_crds::resolve::shards(&cluster).next().unwrap().spec;
    shard.backup =
        serde_json::from_value(json!({"s3": {"bucket": "b", "region": "r", "endpoint": "e"}})).unwrap();
    let prefix = shard.backup_prefix(shard.backup.s3.as_ref().unwrap());
    let in_bucket = format!("s3-bucket=b s3-region=r s3-endpoint=e path=/{prefix}/multigres");
    for (settings, space) in [(&*in_bucket, None), ("type=posix", Some(Space { free: 50, archive: 1 }))] {
        let script = format!(
            r#"printf 'repo1-%s\n' {settings} >"$PGBACKREST_CONFIG"; printf '1\t0/40000A0\tno target\n' >pg_wal/00000002.history
            touch pg_wal/archive_status/00000001000000000000000{{3.done,4.ready}}
            {SURVEY}"#
        );
        let (output, has_failed) =
            run(&script, &["00000002.history"], &info(0, 7, &json!({})), ("stat", "echo 10 9 6 5"));
        let (listing, name) = (Listing(&output), |segment| WalFile { timeline: 1, segment: Some(segment) });
        let survey = listing.survey(WalFile { timeline: 2, segment: Some(4) }, has_failed);
        assert_eq!((survey.fault, survey.space), (None, space), "{output}");
        assert_eq!(Vec::from_iter(survey.ancestors), [(1, Position::parse("0/40000A0").unwrap())]);
        let files = [survey.archived, survey.kept, survey.queued].map(|files| Vec::from_iter(files.0));
        assert_eq!(files, [2, 3, 4].map(|at| vec![(name(at), name(at))]));
        assert_eq!(listing.is_of(&shard), space.is_none());
        assert_eq!(listing.coverage(), Coverage { is_partial: false, proves_restore: true });
    }
}

#[test]
fn an_expiry_leaves_old_wal_to_later_surveys() {
    let many = r#"case $* in *17-1) printf '{".":{}'; printf ',"00000001%08X":{}' $(seq 33); echo '}'; exit ;; esac"#;
    let (output, _) =
        run(SURVEY, &["00000001.history", "expiry"], &info(0, 7, &json!({})), ("pgbackrest", many));
    assert!(Listing(&output).coverage().is_partial, "{output}");
}

#[test]
fn a_backup_that_has_failed_its_verification_offers_no_time() {
    let survey = survey_of(&info(0, 7, &json!({"unreadable": "true"})), ("pgbackrest", ""));
    assert_eq!((survey.chain(), survey.ranges(true)), (Chain::NoBackup, vec![]));
}

#[test]
fn only_a_complete_listing_of_the_own_database_offers_times() {
    let good = survey("pgbackrest", "");
    assert_eq!((good.chain(), good.ranges(true)[0].from.0.as_second()), (Chain::Whole, 10));
    let (unusable, fails) = (
        |why: &str| Fault::Unusable(why.to_owned()),
        "case $* in *-ls*) echo 'ERROR: [053]: no list' >&2; exit 53 ;; esac",
    );
    for (code, system, listing, fault) in [
        (1, 7, fails, Fault::Missing),
        (99, 7, fails, unusable("unable to load: 403")),
        (0, 8, "", unusable("it has the backups of another database")),
        (0, 7, fails, unusable("[053]: no list")),
    ] {
        let survey = survey_of(&info(code, system, &json!({})), ("pgbackrest", listing));
        assert_eq!((survey.ranges(true), survey.fault), (vec![], Some(fault)));
    }
}

#[test]
fn a_backup_ends_with_the_list_of_all_backups_or_with_the_cause_of_its_failure() {
    let backup = |status: &str| {
        let verify = format!("case $* in *verify) echo 'backup: 2F_3I, status: {status}'; exit ;; esac");
        run(BACKUP, &["j", "false"], &info(0, 7, &json!({"job_id": "j"})), ("pgbackrest", &verify))
    };
    let (output, has_failed) = backup("valid");
    let newest = Listing(&output).backups().unwrap().pop().unwrap();
    assert_eq!((has_failed, &*newest.id, &*newest.job), (false, "2F_3I", "j"), "{output}");
    let (output, has_failed) = backup("invalid");
    assert!(has_failed && cause(&output).starts_with("backup 2F_3I cannot be read again"), "{output}");
}

#[test]
fn the_last_commit_is_that_of_the_first_segment_that_has_one() {
    let commits =
        r"case $* in */b) printf 'desc: COMMIT 2026-11-30 14:03:0%s.250000 UTC\n' 1 2 ;; esac; exit 1";
    let script =
        ["pgbackrest() { touch \"$3\"; }\n", include_str!("../../../pod/live/backups/last_commit.sh")]
            .concat();
    let (output, has_failed) = run(&script, &["a", "b", "c"], &Value::Null, ("pg_waldump", commits));
    let expected = Timestamp::from_millisecond(1_796_047_382_250).ok();
    assert_eq!((has_failed, output.trim().parse().ok()), (false, expected), "{output}");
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
        let script = [SETUP, &input, include_str!("../../../pod/live/backups/prelude.sh"), BACKUP].concat();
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
    passes(include_str!("../../../../tests/pod/backups/new_files.sh"), BACKUP);
}

#[test]
fn a_large_repository_is_listed_in_turns_and_forgotten_when_it_changes() {
    passes(
        include_str!("../../../../tests/pod/backups/large_repository.sh"),
        include_str!("../../../pod/live/backups/survey.sh"),
    );
}
