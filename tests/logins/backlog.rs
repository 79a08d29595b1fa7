//! The operator changes the owners and rights of many objects, and clients go on working.

use std::cell::Cell;

use multigres_planner::logins::LOCK_TIMEOUT;
use tokio_postgres::error::SqlState;

use super::*;

/// Makes a transaction old enough that the operator does not wait for its locks.
const AGE: &str = "select pg_sleep(1.1)";

fn with_roles(roles: &[(&str, &str)]) -> Value {
    let roles: Vec<Value> =
        roles.iter().map(|(name, access)| json!({"name": name, "access": access})).collect();
    json!({"roles": roles, "furtherDatabases": [{"name": "wiki", "roles": roles}]})
}

fn spec(roles: &[(&str, &str)]) -> MultiShardSpec {
    shard("Themselves", with_roles(roles)).spec
}

/// A session with the operator's timeout.
async fn operator(instance: &Instance) -> Client {
    let admin = instance.admin().await;
    value(&admin, &format!("set lock_timeout = '{LOCK_TIMEOUT}'")).await;
    admin
}

/// The objects of a role in the database of a session.
async fn owned(client: &Client, role: &str) -> String {
    let query = format!(
        "select string_agg((pg_identify_object(classid, objid, 0)).identity, ' ' order by objid) from pg_shdepend \
         where (refobjid, deptype) = ('{role}'::regrole, 'o') and classid <> 'pg_default_acl'::regclass \
         and dbid = (select oid from pg_database where datname = current_database())"
    );
    value(client, &query).await
}

#[tokio::test]
async fn ten_thousand_tables_get_a_second_owner_beside_a_long_reader() {
    let instance = Instance::with("17.10", with_roles(&[("first", "owner"), ("old", "readOnly")])).await;
    let (admin, first) = (operator(&instance).await, instance.login("first", MAIN).await.unwrap());
    let tables = "do $$ begin for n in 1..10000 loop execute format('create table t%s (v int)', n); commit; end loop; end $$";
    value(&first, tables).await;
    value(&first, "create view news as table t1").await;
    let reader = instance.login("first", MAIN).await.unwrap();
    let process = value(&reader, &format!("begin; select pg_backend_pid(); table t5000; {AGE}")).await;

    value(&first, "set lock_timeout = '1s'").await;
    let is_done = Cell::new(false);
    let client = async {
        while !is_done.get() {
            for table in ["t1", "t4999", "t5000", "t10000"] {
                value(&first, &format!("insert into {table} values (1); select pg_sleep(0.01)")).await;
            }
        }
    };
    let change = async {
        declare(&admin, &spec(&[("first", "owner"), ("second", "owner")])).await;
        assert!(
            instance.login("old", MAIN).await.is_none() && instance.login("second", MAIN).await.is_some()
        );
        // A write of the client may be in the way too.
        for _ in 0..3 {
            assert_eq!(work_off(&admin).await.len(), 1);
        }
        assert_eq!(owned(&admin, "first").await, "public.t5000 public.news");
        let obstacle = work_off(&admin).await.remove(0);
        assert_eq!((obstacle.name.as_str(), obstacle.process), ("public.t5000", process.parse().ok()));
        assert!(instance.can("second", MAIN, "alter table t9999 add w int").await);
        is_done.set(true);
    };
    tokio::join!(client, change);

    let next = value(&admin, "select pg_current_xact_id()::text::int8 + 1").await;
    assert_eq!(work_off(&admin).await.len(), 1);
    assert_eq!(value(&admin, "select pg_current_xact_id()").await, next, "waiting causes writes");
    value(&reader, "commit").await;
    assert_eq!(work_off(&admin).await, []);
    assert_eq!(owned(&admin, "first").await, "");
}

#[tokio::test]
async fn a_former_owner_loses_each_kind_of_object_once_it_is_free() {
    for (version, database) in [("15.18", MAIN), ("18.6", "wiki")] {
        let instance = Instance::with(version, with_roles(&[("web", "owner")])).await;
        let (admin, inside) =
            (operator(&instance).await, instance.login("postgres", database).await.unwrap());
        let objects = include_str!("ownership/work.sh").split("<<'SQL'\n").nth(1).unwrap();
        let objects = objects.split("\nSQL\n").next().unwrap();
        let more = r#"create table "%s ""'" (id serial); create function secret() returns int security definer return 1;
            create aggregate rows(*) (sfunc = int8inc, stype = int8, initcond = 0); create text search dictionary plain (template = simple);
            alter default privileges grant select on tables to public"#;
        let script = format!("psql -Xq -v ON_ERROR_STOP=1 {database} <<'SQL'\n{objects}\n{more}\nSQL");
        instance.run("web", &script).unwrap();
        let refusal = "create function refuse() returns event_trigger language plpgsql as 'begin raise division_by_zero; end'; \
            create event trigger frozen on ddl_command_start when tag in ('ALTER TABLE') execute function refuse()";
        value(&inside, refusal).await;
        // Only the sequence is locked, so the operator finds that out by its timeout.
        let holder = instance.login("postgres", database).await.unwrap();
        value(&holder, "begin; select nextval('orders_id_seq')").await;

        declare(&admin, &spec(&[("web", "readWrite")])).await;
        let obstacle = work_off(&admin).await.remove(0);
        assert_eq!((obstacle.name.as_str(), obstacle.error, obstacle.others), ("public.orders", None, 0));
        assert_eq!(
            owned(&inside, "web").await,
            "citext public.orders_id_seq public.orders_lines_seq public.orders"
        );
        // It can neither keep its objects nor give them to another role.
        let web = instance.login("web", database).await.unwrap();
        let own_settings = format!("alter role web in database \"{database}\"");
        value(&web, &format!("{own_settings} reset all")).await;
        for change in ["reset multigres.heir", "set multigres.heir = manual"] {
            let refusal = web.batch_execute(&format!("{own_settings} {change}")).await.unwrap_err();
            assert_eq!(refusal.code(), Some(&SqlState::INSUFFICIENT_PRIVILEGE), "{change}");
        }
        value(&holder, "commit").await;
        assert_eq!(work_off(&admin).await, []);
        assert_eq!(owned(&inside, "web").await, "");

        let all = owned(&inside, &value(&inside, OWNERS).await).await;
        converge(&admin, &spec(&[("web", "owner")])).await;
        assert_eq!(owned(&inside, "web").await, all);
        assert!(value(&inside, OWNERS).await.starts_with("multigres_owner"));
    }
}

const OWNERS: &str = "select datdba::regrole from pg_database where datname = current_database()";

#[tokio::test]
async fn a_change_of_owners_can_be_taken_back_halfway() {
    let fields = || json!({"roles": [{"name": "web", "access": "owner"}]});
    let instance = Instance::plain("17.10", shard("Group", fields())).await;
    let (admin, reader) = (operator(&instance).await, instance.admin().await);
    value(&admin, MULTIGRES).await;
    converge(&admin, &instance.shard.spec).await;
    assert!(
        instance
            .can("web", MAIN, "create table held (); create table free (); create view news as table free")
            .await
    );
    value(&reader, &format!("begin; table held; {AGE}")).await;
    declare(&admin, &shard("Themselves", fields()).spec).await;
    assert_eq!(work_off(&admin).await.len(), 1);
    assert_eq!(owned(&admin, "web").await, "public.free public.news");
    converge(&admin, &instance.shard.spec).await;
    assert_eq!(owned(&admin, "multigres_owner").await, "public.held public.free public.news");
}

#[tokio::test]
async fn the_first_roles_do_not_wait_for_a_migration() {
    let instance = Instance::with("17.10", json!({})).await;
    let (admin, migration) = (operator(&instance).await, instance.admin().await);
    value(&admin, "create schema shop; create table held (); create table shop.orders (id serial); create table salary ()").await;
    value(&migration, "begin; alter table held add v int").await;
    declare(&admin, &spec(&[("web", "readWrite")])).await;
    assert_eq!(work_off(&admin).await.remove(0).name, "public.held");
    assert!(instance.can("web", MAIN, "insert into shop.orders default values; table salary").await);

    value(&admin, "create table later (); revoke all on salary, later from multigres_read_only").await;
    value(&migration, "commit").await;
    assert_eq!(work_off(&admin).await, []);
    for (table, is_open) in
        [("held", true), ("salary", false), ("later", false), ("multigres.heartbeat", false)]
    {
        assert_eq!(instance.can("web", MAIN, &format!("table {table}")).await, is_open, "{table}");
    }
}

#[tokio::test]
async fn an_owner_that_leaves_a_database_leaves_its_objects() {
    let instance = Instance::with("17.10", with_roles(&[("web", "owner")])).await;
    assert!(
        instance
            .can(
                "web",
                "wiki",
                "create table pages (); alter default privileges grant select on tables to public"
            )
            .await
    );
    let mut fields = with_roles(&[("web", "owner")]);
    fields["furtherDatabases"][0]["roles"][0]["name"] = "editor".into();
    converge(&instance.admin().await, &shard("Themselves", fields).spec).await;
    assert!(instance.can("editor", "wiki", "drop table pages").await);
}

#[tokio::test]
async fn a_former_owner_keeps_what_is_not_part_of_the_database() {
    let instance = Instance::with("17.10", with_roles(&[("web", "owner")])).await;
    let (admin, wiki) = (operator(&instance).await, instance.login("postgres", "wiki").await.unwrap());
    for (client, name) in [(&admin, "near"), (&wiki, "far")] {
        let create = format!(
            "create subscription {name} connection 'host=/nowhere password=word' publication p \
             with (connect = false, slot_name = none); alter subscription {name} owner to web"
        );
        value(client, &create).await;
    }
    let mut fields = with_roles(&[("web", "owner")]);
    fields["roles"][0]["access"] = "readWrite".into();
    declare(&admin, &shard("Themselves", fields).spec).await;
    let web = instance.login("web", MAIN).await.unwrap();
    value(&web, "create temporary table scratch as select 1").await;
    assert_eq!(work_off(&admin).await, []);
    assert_eq!(value(&web, "table scratch").await, "1");
    let owners = "select string_agg(subowner::regrole::text, ' ' order by subname) from pg_subscription";
    assert_eq!(value(&admin, owners).await, "web multigres_owner");
}

#[tokio::test]
async fn an_owner_that_becomes_a_superuser_halfway_keeps_its_objects() {
    let instance = Instance::with("17.10", with_roles(&[("first", "owner")])).await;
    let admin = operator(&instance).await;
    assert!(instance.can("first", MAIN, "create table kept ()").await);
    declare(&admin, &spec(&[("first", "owner"), ("second", "owner")])).await;
    value(&admin, "alter role first superuser").await;
    assert_eq!(work_off(&admin).await, []);
    assert_eq!(owned(&admin, "first").await, "public.kept");
}

#[tokio::test]
async fn a_second_owner_gets_the_tables_of_a_running_migration() {
    let instance = Instance::with("17.10", with_roles(&[("first", "owner")])).await;
    let (admin, migration) = (operator(&instance).await, instance.login("first", MAIN).await.unwrap());
    let process = value(&migration, "begin; select pg_backend_pid(); create table unseen ()").await;
    declare(&admin, &spec(&[("first", "owner"), ("second", "owner")])).await;
    // Later transactions do not count, or a busy owner would keep the note for ever.
    let later = instance.login("first", MAIN).await.unwrap();
    value(&later, "begin; select lo_create(0)").await;
    let obstacle = work_off(&admin).await.remove(0);
    assert_eq!((obstacle.name.as_str(), obstacle.process), ("first", process.parse().ok()));
    value(&migration, "commit").await;
    assert_eq!(work_off(&admin).await, []);
    assert!(instance.can("second", MAIN, "drop table unseen").await);
}
