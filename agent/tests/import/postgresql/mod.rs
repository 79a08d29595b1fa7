//! Whole imports, also with failures at either end.

mod cases;
mod ends;
mod guards;

use std::os::unix::fs::PermissionsExt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};
use std::{fs, iter, thread};

use multigres_agent::REFUSED;
use multigres_certs::Authority;
use multigres_planner::import::{Stage, Task, end};

use self::ends::{Ends, PASSWORD, SOURCE, psql};

/// Number of the things that an import adds to its source.
const TRACES: &str =
    "select (select count(*) from pg_replication_slots) + (select count(*) from pg_publication)";
const FENCES: &str = "select count(*) from pg_namespace where nspname ~ '^multigres_import'";

fn is_at(ends: &Ends, stage: Stage) -> bool {
    ends.record().is_some_and(|record| record.stage == stage)
}

fn follow(ends: &Ends) {
    ends.copy().unwrap();
    assert!(is_at(ends, Stage::Following));
}

/// Inserts an order as a driver does that overrides a read-only default. Returns its id.
fn order(ends: &Ends) -> Result<String, String> {
    psql(
        &ends.source,
        "app",
        SOURCE,
        &["-c", "begin read write; insert into orders default values returning id; commit"],
    )
}

#[tokio::test]
async fn a_dump_is_restored_for_the_declared_roles() {
    let ends = Ends::start("Dump").await;
    ends.at_source("set role mover; select lo_from_bytea(77, 'large')");
    ends.run(Task::Copy).unwrap();
    let record = ends.record().unwrap();
    assert_eq!((record.stage, record.tables), (Stage::Copied, Some(4)));

    // A pod that died before its end leaves data that the next one removes.
    ends.at_target(&end(&record, Stage::Copying));
    ends.run(Task::Copy).unwrap();
    ends.assert_equal_data();
    let facts = "select (select tableowner from pg_tables where tablename = 'orders'), lo_get(77) = 'large',
        has_table_privilege('multigres_read_write', 'orders', 'insert'), has_table_privilege('multigres_read_only', 'events', 'select'),
        has_function_privilege('app', 'secret()', 'execute'), has_function_privilege('multigres_read_only', 'secret()', 'execute'),
        (select count(*) from pg_roles where rolcanlogin)";
    assert_eq!(ends.at_target(facts), "multigres_owner|t|t|t|t|f|1");

    ends.at_target(&end(&record, Stage::Imported));
    ends.at_target("delete from events");
    ends.run(Task::Copy).unwrap();
    assert_eq!(ends.at_target("select count(*) from events"), "0");
}

#[tokio::test]
async fn the_check_reports_all_problems_before_anything_is_copied() {
    let mut ends = Ends::start("Logical").await;
    ends.set_key("password", "wrong");
    let (code, words) = ends.run(Task::Copy).unwrap_err();
    assert!(
        code != REFUSED && words.contains("no connection") && words.contains("authentication failed"),
        "{words}"
    );

    ends.set_key("password", PASSWORD);
    ends.at_source(
        "create table keyless with (fillfactor = 10) as select repeat('x', 800) from generate_series(1, 2500);
        create unlogged table fleeting (id int primary key); insert into fleeting values (1); select lo_create(0);
        create extension adminpack; create policy other on orders to mover using (true); alter role mover noreplication;
        revoke pg_signal_backend from mover; create function low(int) returns int language internal as 'int4abs';
        update pg_database set datcollate = 'POSIX' where datname = current_database()",
    );
    ends.restart_source("wal_level = replica").await;
    ends.settings.volume_bytes = 1 << 20;
    let (code, words) = ends.run(Task::Copy).unwrap_err();
    assert_eq!(code, REFUSED, "{words}");
    for problem in [
        "cannot read public.fleeting, public.keyless;",
        "does not own public.fleeting, public.keyless;",
        "replicated for public.fleeting (unlogged), public.keyless (no replica identity);",
        "Large objects",
        "wal_level is not logical",
        "lacks the extensions adminpack;",
        "name the roles mover;",
        "give the user REPLICATION",
        "could not fence",
        "can create function public.low;",
        r#""collation": "POSIX""#,
        "a data volume only 1024 kB",
    ] {
        assert!(words.contains(problem), "{problem:?} is not in: {words}");
    }
    assert!(ends.record().is_none());
    assert_eq!(ends.at_source(TRACES), "0");
}

#[tokio::test]
async fn a_cutover_under_writes_loses_none() {
    let ends = Ends::start("Logical").await;
    let has_ended = AtomicBool::new(false);
    let acknowledged: Vec<String> = thread::scope(|scope| {
        let write = || {
            iter::from_fn(|| (!has_ended.load(Ordering::Relaxed)).then(|| order(&ends))).flatten().collect()
        };
        let writers = [scope.spawn(write), scope.spawn(write)];
        let moved = scope.spawn(|| {
            follow(&ends);
            // A new primary has no password for the source.
            fs::remove_file(ends.file("dev/shm/source.pgpass")).unwrap();
            ends.at_source("select pg_terminate_backend(active_pid) from pg_replication_slots");
            let first = ends.spawn(Task::Cutover);
            ends.until("the fence closes", || ends.log().contains("wait for the last changes"));
            drop(first);
            ends.run(Task::Cutover).unwrap();
        });
        let result = moved.join();
        has_ended.store(true, Ordering::Relaxed);
        result.unwrap();
        writers.into_iter().flat_map(|writer| -> Vec<String> { writer.join().unwrap() }).collect()
    });
    let kept =
        ends.at_target(&format!("select count(*) from orders where id in ({})", acknowledged.join(",")));
    assert_eq!(kept, acknowledged.len().to_string());
    ends.assert_equal_data();
    assert!(order(&ends).unwrap_err().contains("read-only"));
    assert_eq!([ends.at_source(TRACES), ends.at_target("select count(*) from pg_subscription")], ["0", "0"]);
    assert!(!ends.file("dev/shm/source.pgpass").exists());
    let record = ends.record().unwrap();
    for text in [ends.log(), ends.target.log(), ends.source.log(), format!("{record:?}")] {
        assert!(!text.contains("se:cr") && !text.contains(r"se\:cr"), "{text}");
    }

    assert_eq!(record.stage, Stage::Imported);
    let remark = record.remark.unwrap();
    let statements = remark.split_once("run there: ").unwrap().1.split_terminator(';');
    psql(
        &ends.source,
        "postgres",
        SOURCE,
        &statements.flat_map(|statement| ["-c", statement]).collect::<Vec<_>>(),
    )
    .unwrap();
    order(&ends).unwrap();
}

#[tokio::test]
async fn the_oldest_source_is_imported_by_a_job_that_dies_in_every_step() {
    let ends = Ends::start_between("12.3", "17.10", "Logical").await;
    let copy = [
        "check the source",
        "prepare the database",
        "dump the schema",
        "restore the schema",
        "rehearse",
        "subscribe",
    ];
    for step in copy {
        drop(ends.spawn_until(Task::Copy, step));
        order(&ends).unwrap();
    }
    follow(&ends);
    let cutover = include_str!("../../../src/jobs/import/cutover.rs").split(".step(\"").skip(1);
    assert!(cutover.clone().count() > 10);
    for step in cutover.map(|rest| rest.split_once('"').unwrap().0).chain(["remove the subscription"]) {
        drop(ends.spawn_until(Task::Cutover, step));
        // The copy must have this order too, unless the fence refuses it.
        let _ = order(&ends);
    }
    ends.run(Task::Cutover).unwrap();
    assert!(is_at(&ends, Stage::Imported) && order(&ends).is_err());
    assert_eq!(ends.at_source(TRACES), "0");
    ends.assert_equal_data();
}

#[tokio::test]
async fn after_a_failover_the_cutover_finds_a_skipped_update() {
    let mut ends = Ends::start("Logical").await;
    ends.settings.checksums = false;
    let first_copy = ends.spawn_until(Task::Copy, "follow the source");
    ends.until("the subscription runs", || ends.record().unwrap().lag_bytes.is_some());
    ends.fail_over().await;
    ends.until("the copy follows", || is_at(&ends, Stage::Following));
    drop(first_copy);
    ends.at_target("update events set note = note || '.' where id = 7");
    let (code, words) = ends.run(Task::Cutover).unwrap_err();
    assert!(code == REFUSED && words.contains("than in the source: public.events_all."), "{words}");

    ends.at_source("update events set note = 'new' where id = 7");
    // This keeps the cutover in its last steps, behind the fence.
    let holder = ends.hold("alter sequence orders_id_seq cache 1").await;
    let cutover = ends.spawn_until(Task::Cutover, "set the sequences");
    assert!(order(&ends).is_err());
    ends.fail_over().await;
    drop(holder);
    assert!(ends.finish(cutover).is_err());
    order(&ends).unwrap();
    ends.run(Task::Cutover).unwrap();
    ends.assert_equal_data();
}

#[tokio::test]
async fn a_source_must_have_a_certificate_of_its_ca() {
    let mut ends = Ends::start("Logical").await;
    let now = SystemTime::now();
    let [own, other] = [(); 2].map(|()| Authority::generate(now, Duration::from_hours(24)).unwrap());
    let server = own.issue(&["127.41.0.1".try_into().unwrap()], now, multigres_certs::LEAF_LIFETIME).unwrap();
    fs::write(ends.source.file("server.crt"), server.certificate_pem()).unwrap();
    fs::write(ends.source.file("server.key"), server.key_pem()).unwrap();
    fs::set_permissions(ends.source.file("server.key"), fs::Permissions::from_mode(0o600)).unwrap();
    // No other test uses this address.
    ends.restart_source("ssl = on\nlisten_addresses = '127.41.0.1'").await;
    ends.set_key("host", "127.41.0.1");
    ends.set_key("ca.crt", other.credentials().certificate_pem());
    let (_, words) = ends.run(Task::Copy).unwrap_err();
    assert!(words.contains("certificate verify failed"), "{words}");

    ends.set_key("ca.crt", own.credentials().certificate_pem());
    follow(&ends);
    ends.run(Task::Cutover).unwrap();
    ends.assert_equal_data();
}

#[tokio::test]
async fn text_is_converted_to_the_encoding_of_the_copy() {
    let mut ends = Ends::start("Logical").await;
    let recreate =
        ["-c", "drop database users_db", "-c", "create database users_db encoding LATIN1 template template0"];
    psql(&ends.target, "postgres", "postgres", &recreate).unwrap();
    ends.settings.converts = true;
    follow(&ends);
    ends.fail_over().await;
    ends.at_source("insert into events values (0, 'é')");
    ends.run(Task::Cutover).unwrap();
    assert_eq!(ends.at_target(r#"select text, note from "Odd Names"."a|b'c", events where id = 0"#), "ü|é");
}

#[tokio::test]
async fn a_copy_that_differs_does_not_take_over_and_can_be_given_up() {
    let ends = Ends::start("Logical").await;
    follow(&ends);
    ends.at_target("delete from events where id = 7");
    let (code, words) = ends.run(Task::Cutover).unwrap_err();
    assert!(code == REFUSED && words.contains("than in the source: public.events_all."), "{words}");
    assert_eq!(ends.at_source(FENCES), "0");
    order(&ends).unwrap();

    // An error is no reason to copy again.
    let view = "create materialized view share as select 1 / (count(*) - 499) as part from events";
    ends.at_source(&format!("set role mover; {view}"));
    ends.at_target(&format!("{view} with no data"));
    assert!(
        ends.run(Task::Cutover).unwrap_err().1.contains("division by zero")
            && is_at(&ends, Stage::CuttingOver)
    );

    ends.at_source(
        "set role mover; create table late (id int primary key);
        create table newer (like guarded including all); drop table guarded; alter table newer rename to guarded",
    );
    let (_, words) = ends.run(Task::Cutover).unwrap_err();
    assert!(
        words.contains("has changed: table public.late,") && words.contains("on public.guarded"),
        "{words}"
    );

    ends.at_source(words.split_once("run in the source: ").unwrap().1);
    assert!(ends.run(Task::Copy).unwrap_err().1.contains("the copy starts again"));
    follow(&ends);
    assert_eq!(ends.at_target("select (select count(*) from events), (select count(*) from late)"), "500|0");

    ends.run(Task::Release).unwrap();
    let record = ends.record().unwrap();
    assert_eq!((ends.at_source(TRACES).as_str(), record.slot, record.leftovers), ("0", None, None));

    follow(&ends);
    ends.set_key("host", &ends.absent());
    ends.run(Task::Release).unwrap();
    assert_eq!(ends.at_target("insert into orders default values returning id"), "2002");
    assert!(
        ends.record()
            .unwrap()
            .leftovers
            .unwrap()
            .contains("SELECT pg_drop_replication_slot('multigres_import_")
    );
}

#[tokio::test]
async fn the_copy_starts_again_if_the_slot_of_a_table_is_lost() {
    let ends = Ends::start("Logical").await;
    follow(&ends);
    let slot = ends.record().unwrap().slot.unwrap();
    let of_table = slot.replace("multigres_import", "pg_1_sync_1");
    ends.at_source(&format!("select pg_create_physical_replication_slot('{of_table}', true)"));
    for _ in 0..6 {
        ends.at_source("select pg_logical_emit_message(true, 'a', 'b'), pg_switch_wal()");
    }
    ends.until("the subscription needs no former segment", || {
        ends.at_source("checkpoint");
        let kept = format!("select pg_current_wal_lsn() - restart_lsn < 1e6 from pg_replication_slots where slot_name = '{slot}'");
        ends.at_source(&kept) == "t"
    });
    ends.at_source("alter system set max_slot_wal_keep_size = '32MB'");
    ends.at_source("select pg_reload_conf()");
    ends.until("only the slot of the table is lost", || {
        ends.at_source("checkpoint");
        ends.at_source("select slot_name from pg_replication_slots where wal_status = 'lost'") == of_table
    });
    assert!(ends.run(Task::Copy).unwrap_err().1.contains("the copy starts again"));
    follow(&ends);
}
