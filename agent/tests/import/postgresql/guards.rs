//! The proof of a copy, and the protection of its source.

use std::fs;
use std::time::{Duration, Instant};

use multigres_planner::import::{Stage, Task};
use serde_json::json;

use self::Fault::{Exit, Script, Variable};
use super::ends::{Ends, SOURCE, SQL};
use super::{FENCES, REFUSED, TRACES, follow, is_at, order};

const ERROR: &str = "select 1 / 0;";

/// Something that goes wrong in a step.
#[derive(Clone, Copy, Debug)]
enum Fault {
    /// A program does nothing, and ends with this code.
    Exit(&'static str, i32),
    /// psql runs these statements in place of a file, and ends.
    Script(&'static str, &'static str),
    /// A variable of psql has another value.
    Variable(&'static str),
}

/// Runs a task, which must end in the step that has the fault.
fn fails(ends: &Ends, task: Task, (step, fault): (&str, Fault)) {
    let (program, commands) = match fault {
        Exit(program, code) => (program, format!("exit {code}")),
        Script(name, statements) => {
            let replace = format!(
                r#"while IFS= read -r line || [ -n "$line" ]; do
                    [ "$line" != "$first" ] || line='{statements} \quit'
                    printf '%s\n' "$line"
                done"#
            );
            ("psql", format!("read -r first <'{SQL}/{name}.sql'; exec < <({replace})"))
        }
        Variable(assignment) => ("psql", format!(r#"set -- "$@" "--set={assignment}""#)),
    };
    let current = format!("$(grep '^import: ' '{}' | tail -n 1)", ends.file("log").display());
    let file =
        ends.intercept(program, &format!("if [ \"{current}\" = 'import: {step}' ]; then {commands}; fi"));
    let (_, words) = ends.run(task).expect_err(step);
    assert!(words.starts_with(&format!("{step}: ")), "{fault:?}: {words}");
    fs::remove_file(file).unwrap();
}

#[tokio::test]
async fn a_dump_is_not_accepted_if_a_program_fails() {
    let ends = Ends::start("Dump").await;
    for fault in [
        ("dump the schema", Exit("pg_dump", 1)),
        ("restore the schema", Exit("pg_restore", 1)),
        ("rehearse", Script("definitions", "")),
        ("compare the copy", Script("sums", "")),
        ("compare the copy", Exit("psql", 0)),
        ("look for changes of the source", Exit("psql", 0)),
    ] {
        fails(&ends, Task::Copy, fault);
        assert!(is_at(&ends, Stage::Copying), "{fault:?}");
    }
}

#[tokio::test]
async fn a_dump_whose_source_changes_counts_only_if_that_is_accepted() {
    let mut ends = Ends::start("Dump").await;
    // The change comes after the snapshot, before each restore of rows.
    let change = ends.file("change.sql");
    let psql =
        format!("psql -Xq -h {} -U postgres -d '{SOURCE}' -f {}", ends.source.host(), change.display());
    ends.intercept("pg_restore", &format!("case $* in *--section=data*) PGOPTIONS= {psql} ;; esac"));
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
    ends.settings.accepts_changes = true;
    ends.run(Task::Copy).unwrap();
    assert!(is_at(&ends, Stage::Copied));
}

#[tokio::test]
async fn a_statement_that_is_not_restored_shows_no_password() {
    let mut ends = Ends::start("Dump").await;
    ends.reset("Dump");
    ends.at_source(
        "create schema far; create type far.login as (id int); create function feed(far.login) returns text language sql
        as $$ select 'password=hunter2' ||\n'hunter2' $$",
    );
    ends.settings.request["exclude"] = json!({"schemas": ["far"]});
    let (_, words) = ends.run(Task::Copy).unwrap_err();
    for text in [words, ends.log()] {
        assert!(text.contains("CREATE FUNCTION public.feed") && !text.contains("hunter2"), "{text}");
    }
}

#[tokio::test]
async fn the_source_stays_in_service_if_a_program_fails() {
    let ends = Ends::start("Logical").await;
    ends.at_source("set role mover; create table keyless as select 1 as v");
    for fault in [
        ("check the source", Script("check", ERROR)),
        // PostgreSQL itself tells that it would refuse updates.
        ("subscribe", Variable("unpublishable=select 0::oid as oid, '' as name, '' as reason where false")),
    ] {
        fails(&ends, Task::Copy, fault);
        assert_eq!(ends.at_source(TRACES), "0", "{fault:?}");
    }
    follow(&ends);
    for fault in [
        ("compare the schemas", Script("definitions", "")),
        ("compare the rows", Script("sums", ERROR)),
        ("compare the rows", Script("sums", "")),
        ("wait for the last changes", Script("catch_up", "")),
        ("copy the remaining tables", Script("transfer", ERROR)),
        ("set the sequences", Script("sequences", "")),
    ] {
        fails(&ends, Task::Cutover, fault);
        assert!(is_at(&ends, Stage::CuttingOver) && order(&ends).is_ok(), "{fault:?}");
    }
}

#[tokio::test]
async fn checksums_notice_a_value_of_each_kind_and_counts_do_not() {
    let mut ends = Ends::start("Logical").await;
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

    ends.settings.checksums = false;
    ends.run(Task::Cutover).unwrap();
    assert!(ends.record().unwrap().differences.concat().contains("only by their number"));
}

#[tokio::test]
async fn a_stalled_import_tells_its_cause_and_drops_its_slot_when_it_is_deleted() {
    let mut ends = Ends::start("Logical").await;
    follow(&ends);
    ends.at_target("insert into events values (0)");
    ends.at_source("insert into events values (0)");
    let record = ends.stall();
    assert!(record.retained_bytes > Some(0) && record.remark.unwrap().contains("duplicate key"));
    ends.settings.patience = 2;
    let (code, words) = ends.run(Task::Cutover).unwrap_err();
    assert!(code == REFUSED && words.contains("duplicate key"), "{words}");

    ends.settings.last_slot = record.slot;
    (ends.settings.target_hosts, ends.settings.source_hosts) = (vec![ends.absent()], vec![ends.absent()]);
    assert!(ends.run(Task::Release).unwrap_err().1.contains("may still have a slot"));
    ends.settings.source_hosts.clear();
    ends.run(Task::Release).unwrap();
    assert_eq!([ends.at_source(TRACES), ends.at_source(FENCES)], ["0", "0"]);
}

#[tokio::test]
async fn an_import_that_began_without_a_rehearsal_finishes() {
    let ends = Ends::start("Logical").await;
    follow(&ends);
    ends.target_script(&fs::read_to_string(format!("{SQL}/resume.sql")).unwrap());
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
    let mut ends = Ends::start("Logical").await;
    ends.reset("Logical");
    (ends.settings.source_hosts, ends.settings.roles) = (vec![ends.source.host().to_owned()], Vec::new());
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
    let mut ends = Ends::start("Dump").await;
    ends.reset("Dump");
    ends.settings.volume_bytes = i64::MAX;
    ends.source_script(include_str!("../bench.sql"));
    let (mut copy, mut proof, mut last) = (Duration::ZERO, Duration::ZERO, Instant::now());
    let job = ends.spawn(Task::Copy);
    ends.until("the Job ends", || {
        match ends.log().lines().rev().find_map(|line| line.strip_prefix("import: ")).unwrap_or_default() {
            "dump the source" | "restore the dump" => copy += last.elapsed(),
            "sum up the source" | "compare the copy" | "look for changes of the source" => {
                proof += last.elapsed();
            }
            _ => {}
        }
        last = Instant::now();
        ends.file("dev/termination-log").exists()
    });
    ends.finish(job).unwrap();
    testbed::report(&format!(
        "import: copy {copy:.1?}, proof {proof:.1?}, ratio {:.2}",
        proof.div_duration_f64(copy)
    ));
}
