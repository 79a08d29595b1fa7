//! The tables of Multigres are out of sight and out of reach, and can be created again.

use multigres_crds::v1alpha1::DurabilityPolicy;
use multigres_planner::consensus_tables::reconstruction;
use multigres_planner::roles::PoolerId;

use super::*;

/// The rows and the definitions in the schema.
const STATE: &str = "select string_agg(line, ' ' order by line) from (
    select it::text from multigres.current_rule it union all select it::text from multigres.heartbeat it
    union all select it::text from multigres.shard it
    union all select concat(oid, relname, relowner, relnatts) from pg_class where relnamespace = 'multigres'::regnamespace
    union all select concat(oid, conname) from pg_constraint where connamespace = 'multigres'::regnamespace
    union all select concat(oid, tgenabled, deptype) from pg_trigger join pg_depend on (classid, objid) = (pg_trigger.tableoid, oid)
      where tgname like 'guard%'
    union all select concat(oid, proname) from pg_proc where pronamespace = 'multigres'::regnamespace) lines (line)";
const RULE: &str = "select concat_ws(' ', coordinator_term, leader_subterm, leader_id, cohort_members) from multigres.current_rule";
/// Dumps of an earlier release, of a cluster with other instances.
const FOREIGN: &str = "createdb other; export PGDATABASE=other; psql -Xqc \"$MULTIGRES\" -c 'create table orders as select 7 as v' \
    -c \"update multigres.current_rule set coordinator_term = 9, leader_id = 'b_0'\"
    pg_dump -Fc -f old.dump; pg_dump --clean --if-exists -f old.sql; pg_dump --data-only --disable-triggers -f rows.sql
    pg_dump --data-only --inserts -n multigres -f inserts.sql";

async fn with_dumps(version: &'static str) -> Instance {
    let roles = json!([{"name": "web", "access": "owner", "memberOf": ["pg_write_all_data"]}, {"name": "cdc", "access": "readOnly", "attributes": ["replication"]}]);
    let instance = Instance::with(version, json!({"roles": roles})).await;
    instance
        .run("postgres", &format!("MULTIGRES={}; {FOREIGN}", multigres_planner::shell::quote(MULTIGRES)))
        .unwrap();
    instance
}

#[tokio::test]
async fn no_restore_and_no_statement_changes_them() {
    for version in ["15.18", "18.6"] {
        let instance = with_dumps(version).await;
        let admin = instance.admin().await;
        assert_eq!(value(&admin, RULE).await, "3 1 a_0 {a_0,a_1}");
        let before = value(&admin, STATE).await;
        for (role, command) in [
            ("web", "pg_restore --clean --no-owner -d $PGDATABASE old.dump"),
            ("postgres", "pg_restore --clean -j 2 -d $PGDATABASE old.dump"),
            ("postgres", "psql -Xf old.sql"),
            (
                "postgres",
                "PGOPTIONS=-csession_replication_role=replica psql -Xf old.sql -f rows.sql -f inserts.sql",
            ),
            ("postgres", "pg_dumpall --clean --globals-only | psql -X"),
        ] {
            drop(instance.run(role, command));
            assert_eq!(value(&admin, STATE).await, before, "{command}");
            assert_eq!(value(&admin, "select max(v) from orders").await, "7", "{command}");
        }
        instance
            .run("web", "psql -Xc 'set multigres.maintenance = on; delete from multigres.current_rule'")
            .unwrap();
        for statement in [
            "drop schema multigres cascade",
            "drop extension plpgsql cascade",
            "drop table multigres.heartbeat",
            "drop trigger guard_rows on multigres.current_rule",
            "alter trigger guard_rows on multigres.current_rule no depends on extension plpgsql",
            "drop function multigres.pg_last_wal_replay_lsn",
            "drop role multigres_pooler",
            "truncate multigres.current_rule",
            "delete from multigres.current_rule",
            "update multigres.heartbeat set ts = 0",
            "alter table multigres.heartbeat set schema public",
            "alter table multigres.heartbeat rename ts to other",
            "alter table multigres.heartbeat owner to web",
            "alter schema multigres rename to other",
        ] {
            drop(admin.batch_execute(statement).await);
            assert_eq!(value(&admin, STATE).await, before, "{statement}");
        }
        instance
            .run("postgres", "reindexdb; vacuumdb -q --full --all; pg_amcheck --install-missing")
            .unwrap();
        // Poolers still write, with and without their own role.
        assert_eq!(admin.execute("update multigres.heartbeat set ts = $1", &[&2_i64]).await.unwrap(), 1);
        let pooler = instance.login(POOLER, MAIN).await.unwrap();
        assert_eq!(value(&pooler, "update multigres.heartbeat set ts = ts + 1 returning ts").await, "3");
    }
}

#[tokio::test]
async fn dumps_and_publications_leave_them_out() {
    let instance = with_dumps("17.10").await;
    let admin = instance.admin().await;
    value(&admin, "create table orders (id serial primary key); insert into orders default values; create publication every for all tables").await;
    for role in ["postgres", "web", "cdc"] {
        let dump = instance.run(role, "pg_dump").unwrap();
        assert!(
            dump.contains("COPY public.orders") && !dump.contains("multigres.") && !dump.contains("TRIGGER"),
            "{dump}"
        );
    }
    assert!(
        instance.can("cdc", MAIN, "table multigres.heartbeat").await
            && !instance.can("web", MAIN, "table multigres.heartbeat").await
    );

    let subscriber = Instance::plain("17.10", instance.shard.clone()).await;
    let source = format!("host=127.0.0.1 port={} user=cdc dbname={MAIN}", instance.port);
    let subscribe = format!(
        "pg_dump -sxO --no-publications '{source}' | psql -X; psql -Xc \"create subscription copy connection '{source}' publication every\""
    );
    subscriber.run("postgres", &subscribe).unwrap();
    value(
        &instance.login(POOLER, MAIN).await.unwrap(),
        "update multigres.heartbeat set ts = 2; insert into public.orders default values",
    )
    .await;
    let copied = "for _ in $(seq 600); do psql -XAtc 'select count(*) from orders' | grep -x 2 && exit; sleep 0.1; done; false";
    assert!(subscriber.run("postgres", copied).is_ok(), "{}", subscriber.server.log());
}

/// The triggers that migra compares: all that are neither internal nor tied to an extension.
const COMPARED: &str = "select count(*) from pg_trigger it where not tgisinternal and not exists (select from pg_depend \
    where (classid, objid, refclassid) = (it.tableoid, it.oid, 'pg_extension'::regclass))";

#[tokio::test]
async fn a_comparison_of_schemas_sees_no_guard() {
    for version in ["15.18", "18.6"] {
        let instance = Instance::with(version, json!({})).await;
        let (admin, reader) = (instance.admin().await, instance.admin().await);
        assert_eq!(value(&admin, COMPARED).await, "0");
        // The guards of an earlier release, while a consumer copies the table.
        let earlier = "set local multigres.maintenance = on; \
            alter trigger guard_rows on multigres.heartbeat no depends on extension plpgsql";
        value(&admin, earlier).await;
        assert_eq!(value(&admin, COMPARED).await, "1");
        value(&reader, "begin; table multigres.heartbeat").await;
        value(&admin, &format!("set lock_timeout = '1s'; {}", concealment())).await;
        assert_eq!(value(&admin, COMPARED).await, "0");
        assert!(!instance.run("postgres", "pg_dump --clean").unwrap().contains("guard"), "{version}");
    }
}

#[tokio::test]
async fn tables_that_cannot_be_replaced_are_still_guarded() {
    for obstacle in [
        "create view beats as table multigres.heartbeat",
        "alter table multigres.heartbeat add later int default 1",
    ] {
        let instance = Instance::plain("17.10", shard("Group", json!({}))).await;
        let admin = instance.admin().await;
        value(&admin, &format!("{MULTIGRES}; {obstacle}")).await;
        let rows = "select to_json(it) from multigres.heartbeat it";
        let before = value(&admin, rows).await;
        value(&admin, &concealment()).await;
        let next = value(&admin, "select pg_current_xact_id()::text::int8 + 1").await;
        value(&admin, &concealment()).await;
        assert_eq!(value(&admin, "select pg_current_xact_id()").await, next, "the attempt is repeated");
        value(&admin, "delete from multigres.heartbeat").await;
        assert_eq!(value(&admin, rows).await, before, "{obstacle}");
        assert!(!instance.run("postgres", "pg_dump").unwrap().contains("TABLE multigres"), "{obstacle}");
    }
}

#[tokio::test]
async fn a_new_database_gets_them_again_whatever_was_restored_into_it() {
    let instance = with_dumps("17.10").await;
    let cohort = ["0", "1"].map(|name| PoolerId { cell: "a".to_owned(), name: name.to_owned() });
    for restore in
        ["", "pg_restore -d $PGDATABASE old.dump", "pg_restore -U web --no-owner -d $PGDATABASE old.dump"]
    {
        instance
            .run(
                "postgres",
                &format!("dropdb --force $PGDATABASE; createdb --owner=web $PGDATABASE; {restore}"),
            )
            .unwrap();
        let admin = instance.admin().await;
        value(&admin, &reconstruction((9, 2), &cohort[1], &cohort, DurabilityPolicy::AtLeast2)).await;
        value(&admin, &reconstruction((9, 1), &cohort[0], &cohort, DurabilityPolicy::AtLeast2)).await;
        converge(&admin, &instance.shard.spec).await;
        assert_eq!(value(&admin, RULE).await, "9 2 a_1 {a_0,a_1}", "{restore}");
        assert!(!instance.can("web", MAIN, "create table multigres.own ()").await, "{restore}");
        assert!(
            instance.can("web", MAIN, "create table new ()").await
                && instance.can("cdc", MAIN, "table new").await
        );
    }
}
