//! The proof of a copy, and the protection of its source.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, Instant};

use multigres_crds::v1alpha1::ImportVerification;
use multigres_planner::import::{Stage, Task};
use serde_json::{from_value, json};

use super::ends::{Ends, SOURCE};
use super::{FENCES, REFUSED, TRACES, follow, is_at, order};

const ERROR: &str = "select 1 / 0;";

/// Runs a task, which must end in `step`. There, the program `broken` exits with the code `how`. If `broken` is the variable
/// of an SQL file, `how` replaces its statements.
fn fails(ends: &mut Ends, task: Task, (step, broken, how): (&str, &'static str, &str)) {
    let program = ends.file("bin").join(broken);
    let steps = ends.file("import/step");
    let script = format!(
        "#!/bin/sh\nread -r step <{}\n[ \"$step\" != '{step}' ] || [ \"$1\" = {0} ] || exit {how}\nPATH=${{PATH#*:}} exec {broken} \"$@\"\n",
        steps.display()
    );
    fs::write(&program, script).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    ends.variables = vec![(broken, how.to_owned())];
    let (_, words) = ends.run(task).expect_err(broken);
    assert!(words.starts_with(&format!("{step}: ")), "{broken}: {words}");
    ends.variables.clear();
    fs::remove_file(program).unwrap();
}

#[tokio::test]
async fn a_dump_is_not_accepted_if_a_program_fails() {
    let Some(mut ends) = Ends::start("Dump").await else { return };
    for fault in [
        ("dump the schema", "pg_dump", "1"),
        ("restore the schema", "pg_restore", "1"),
        ("rehearse", "SQL_DEFINITIONS", ""),
        ("rehearse", "sed", "1"),
        ("compare the copy", "SQL_SUMS", ""),
        ("compare the copy", "psql", "0"),
        ("look for changes of the source", "psql", "0"),
    ] {
        fails(&mut ends, Task::Copy, fault);
        assert!(is_at(&ends, Stage::Copying), "{fault:?}");
    }
}

#[tokio::test]
async fn a_dump_whose_source_changes_counts_only_if_that_is_accepted() {
    let Some(mut ends) = Ends::start("Dump").await else { return };
    // The change comes after the snapshot, before each restore of rows.
    let (program, change) = (ends.file("bin/pg_restore"), ends.file("change.sql"));
    let script = format!(
        "#!/bin/sh\ncase $* in *--section=data*) PGOPTIONS= psql -Xq -h {} -U postgres -d '{SOURCE}' -f {} ;; esac\n\
         PATH=${{PATH#*:}} exec pg_restore \"$@\"\n",
        ends.source.host(),
        change.display()
    );
    fs::write(&program, script).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    for (statement, name) in [
        ("set role mover; create view late as select 1", "public.late"),
        ("update events set note = note || '.' where id = 7", "began: public.events_all."),
    ] {
        fs::write(&change, format!("set default_transaction_read_only = off; {statement}")).unwrap();
        let (code, words) = ends.run(Task::Copy).unwrap_err();
        assert!(
            code == REFUSED && words.contains("the source has changed") && words.contains(name),
            "{words}"
        );
        assert!(is_at(&ends, Stage::Copying));
    }
    ends.shard.spec.import_from.as_mut().unwrap().accept_changes = Some(true);
    ends.run(Task::Copy).unwrap();
    assert!(is_at(&ends, Stage::Copied));
}

#[tokio::test]
async fn a_statement_that_is_not_restored_shows_no_password() {
    let Some(mut ends) = Ends::start("Dump").await else { return };
    ends.reset("Dump");
    ends.at_source(
        "create schema far; create type far.login as (id int); create function feed(far.login) returns text language sql
        as $$ select 'password=hunter2' ||\n'hunter2' $$",
    );
    ends.shard.spec.import_from.as_mut().unwrap().exclude = from_value(json!({"schemas": ["far"]})).unwrap();
    let (_, words) = ends.run(Task::Copy).unwrap_err();
    for text in [words, ends.log()] {
        assert!(text.contains("CREATE FUNCTION public.feed") && !text.contains("hunter2"), "{text}");
    }
}

#[tokio::test]
async fn the_source_stays_in_service_if_a_program_fails() {
    let Some(mut ends) = Ends::start("Logical").await else { return };
    ends.at_source("set role mover; create table keyless as select 1 as v");
    for fault in [
        ("check the source", "SQL_CHECK", ERROR),
        // PostgreSQL itself tells that it would refuse updates.
        ("subscribe", "SQL_UNPUBLISHABLE", "select 0::oid as oid, '' as name, '' as reason where false"),
    ] {
        fails(&mut ends, Task::Copy, fault);
        assert_eq!(ends.at_source(TRACES), "0", "{fault:?}");
    }
    follow(&ends);
    for fault in [
        ("compare the schemas", "SQL_DEFINITIONS", ""),
        ("compare the schemas", "sort", "1"),
        ("compare the rows", "SQL_SUMS", ERROR),
        ("compare the rows", "comm", "1"),
        ("copy the remaining tables", "cat", "1"),
        ("set the sequences", "SQL_SEQUENCES", ""),
    ] {
        fails(&mut ends, Task::Cutover, fault);
        assert!(is_at(&ends, Stage::CuttingOver) && order(&ends).is_ok(), "{fault:?}");
    }
}

#[tokio::test]
async fn checksums_notice_a_value_of_each_kind_and_counts_do_not() {
    let Some(mut ends) = Ends::start("Logical").await else { return };
    let kinds = [
        ("int4", "1", "2"),
        ("int8", "0", "4294967297"),
        ("bool", "false", "null"),
        ("text", "''", "null"),
        ("date", "'2020-01-01'", "'2020-01-02'"),
        ("numeric", "1.0", "1.00"),
    ];
    for (kind, a, b) in kinds {
        ends.at_source(&format!(
            "set role mover; create table of_{kind} (id int primary key, a {kind}, b {kind});
            insert into of_{kind} values (1, {a}, {b}), (2, {b}, {a})"
        ));
    }
    follow(&ends);
    for (kind, ..) in kinds {
        ends.at_target(&format!("update of_{kind} set a = b, b = a"));
    }
    let (_, words) = ends.run(Task::Cutover).unwrap_err();
    assert!(kinds.iter().all(|(kind, ..)| words.contains(&format!("public.of_{kind}"))), "{words}");

    ends.shard.spec.import_from.as_mut().unwrap().verify = Some(ImportVerification::Counts);
    ends.run(Task::Cutover).unwrap();
    assert!(ends.record().unwrap().differences.concat().contains("only by their number"));
}

#[tokio::test]
async fn a_stalled_import_tells_its_cause_and_drops_its_slot_when_it_is_deleted() {
    let Some(mut ends) = Ends::start("Logical").await else { return };
    follow(&ends);
    ends.at_target("insert into events values (0)");
    ends.at_source("insert into events values (0)");
    let record = ends.stall();
    assert!(record.retained_bytes > Some(0) && record.remark.unwrap().contains("duplicate key"));
    ends.variables = vec![("PATIENCE", "2".to_owned())];
    let (code, words) = ends.run(Task::Cutover).unwrap_err();
    assert!(code == REFUSED && words.contains("duplicate key"), "{words}");

    ends.shard.metadata.deletion_timestamp = from_value(json!("2020-01-01T00:00:00Z")).unwrap();
    ends.shard.status = from_value(json!({"import": {"slot": record.slot}})).unwrap();
    ends.variables = ["TARGET_HOSTS", "SOURCE_HOSTS"].map(|name| (name, "/absent".to_owned())).to_vec();
    assert!(ends.run(Task::Release).unwrap_err().1.contains("may still have a slot"));
    ends.variables.pop();
    ends.run(Task::Release).unwrap();
    assert_eq!([ends.at_source(TRACES), ends.at_source(FENCES)], ["0", "0"]);
}

#[tokio::test]
async fn an_import_that_began_without_a_rehearsal_finishes() {
    let Some(ends) = Ends::start("Logical").await else { return };
    follow(&ends);
    ends.target_script(include_str!("../../src/pod/jobs/import/sql/resume.sql"));
    ends.target_script(
        r"select format('comment on role multigres_import is %L', shobj_description('multigres_import'::regrole, 'pg_authid')::jsonb
            - '{suspended,version,keepsRights,differences,stalledSeconds,retainedBytes}'::text[]) \gexec",
    );
    ends.at_target("alter table orders add extra int");
    assert!(ends.run(Task::Cutover).unwrap_err().1.contains("column public.orders.extra"));
    ends.at_target("alter table orders drop extra");
    ends.run(Task::Cutover).unwrap();
    ends.assert_equal_data();
}

#[tokio::test]
async fn an_upgrade_without_roles_leaves_everything_to_the_superuser() {
    let Some(mut ends) = Ends::start("Logical").await else { return };
    ends.reset("Logical");
    ends.variables = vec![("SOURCE_HOSTS", ends.source.host().to_owned()), ("ROLES", String::new())];
    ends.source_script(
        r#"create table t (id serial primary key); alter database :"DBNAME" set search_path = a, public"#,
    );
    follow(&ends);
    ends.run(Task::Cutover).unwrap();
    let [source, copy] = ends.contents(
        "reset all; select current_setting('search_path'), relowner, to_regrole('multigres_owner') from pg_class where relname = 't'",
    );
    assert_eq!(source, copy);
}

#[tokio::test]
#[ignore = "a benchmark: docs/import.md has its command"]
async fn the_proof_is_timed_against_the_copy() {
    let Some(mut ends) = Ends::start("Dump").await else { return };
    ends.reset("Dump");
    ends.source_script(include_str!("bench.sql"));
    let (mut copy, mut proof, mut last) = (Duration::ZERO, Duration::ZERO, Instant::now());
    let job = ends.spawn(Task::Copy);
    ends.until("the Job ends", || {
        match fs::read_to_string(ends.file("import/step")).unwrap_or_default().trim() {
            "dump the source" | "restore the dump" => copy += last.elapsed(),
            "sum up the source" | "compare the copy" | "look for changes of the source" => {
                proof += last.elapsed();
            }
            _ => {}
        }
        last = Instant::now();
        ends.file("words").exists()
    });
    ends.finish(job).unwrap();
    testbed::report(&format!(
        "import: copy {copy:.1?}, proof {proof:.1?}, ratio {:.2}",
        proof.div_duration_f64(copy)
    ));
}
