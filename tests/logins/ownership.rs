//! An owner of ours is an owner as in any PostgreSQL, and the others keep their rights to its objects.

use super::*;

const WORK: &str = concat!("bash ", env!("CARGO_MANIFEST_DIR"), "/tests/logins/ownership/work.sh");

fn roles(owners: &[&str]) -> Value {
    let owners =
        owners.iter().map(|name| json!({"name": name, "access": "owner", "attributes": ["createdb"]}));
    let others =
        [json!({"name": "writer", "access": "readWrite"}), json!({"name": "reader", "access": "readOnly"})];
    owners.chain(others).collect()
}

/// Checks the rights of the writer and the reader to a new table in a new schema.
async fn assert_shared(instance: &Instance, database: &str, creator: &str, schema: &str) {
    let create = format!("create schema {schema}; create table {schema}.t (id serial, v int)");
    assert!(instance.can(creator, database, &create).await, "{create}");
    let write = format!("insert into {schema}.t (v) values (1)");
    assert!(instance.can("writer", database, &write).await, "{schema}");
    assert!(!instance.can("reader", database, &write).await, "{schema}");
    assert!(!instance.can("writer", database, &format!("drop table {schema}.t")).await, "{schema}");
    let dump = instance.run("reader", &format!("pg_dump --schema={schema} {database}")).unwrap();
    assert!(dump.contains("1\t1\n") && dump.contains("setval"), "{dump}");
}

#[tokio::test]
async fn ordinary_work_gives_the_same_results_as_in_a_plain_postgresql() {
    for version in ["15.18", "17.10", "18.6"] {
        let ours = Instance::with(version, json!({"roles": roles(&["web"])})).await;
        let plain = Instance::plain(version, ours.shard.clone()).await;
        value(
            &plain.admin().await,
            &format!("create role web login createdb; alter database \"{MAIN}\" owner to web"),
        )
        .await;
        let expected = plain.run("web", WORK).unwrap();
        assert!(expected.contains("CREATE TABLE public.orders"), "{expected}");
        assert_eq!(ours.run("web", WORK).unwrap(), expected, "{version}");
        // The work ends with `DROP OWNED`.
        assert_shared(&ours, MAIN, "web", "later").await;
        assert_shared(&ours, MAIN, "postgres", "of_admin").await;
    }
}

#[tokio::test]
async fn owners_share_their_objects_whenever_they_come_and_go() {
    let fields = |owners: &[&str]| json!({"roles": roles(owners), "furtherDatabases": [{"name": "wiki", "roles": roles(owners)}]});
    let instance = Instance::with("17.10", fields(&["first"])).await;
    let mut tables = Vec::new();
    instance.run("first", "createdb private").unwrap();
    for owners in [&["first"][..], &["first", "second"], &["second"], &["third"]] {
        converge(&instance.admin().await, &shard("Themselves", fields(owners)).spec).await;
        for creator in owners {
            tables.push(format!("s{}", tables.len()));
            for database in [MAIN, "wiki"] {
                assert_shared(&instance, database, creator, tables.last().unwrap()).await;
                let rows = format!(
                    "create aggregate {}.rows(*) (sfunc = int8inc, stype = int8, initcond = 0)",
                    tables.last().unwrap()
                );
                assert!(instance.can(creator, database, &rows).await, "{rows}");
            }
        }
        for (owner, database) in owners.iter().flat_map(|owner| [(owner, MAIN), (owner, "wiki")]) {
            let change = |schema: &String| {
                format!("comment on schema {schema} is 'a'; alter table {schema}.t owner to {owner};")
            };
            let changes: String = tables.iter().map(change).collect();
            assert!(instance.can(owner, database, &changes).await, "{owner} of {owners:?} in {database}");
        }
    }
    let owner = "select datdba::regrole from pg_database where datname = 'private'";
    assert_eq!(value(&instance.admin().await, owner).await, "first");
}

#[tokio::test]
async fn a_database_that_is_created_again_gets_its_rights_back() {
    for owners_act_as in ["Themselves", "Group"] {
        let fields = json!({"furtherDatabases": [{"name": "wiki", "roles": roles(&["web"])}]});
        let instance = Instance::with("17.10", json!({})).await;
        let spec = shard(owners_act_as, fields).spec;
        converge(&instance.admin().await, &spec).await;
        instance
            .run(
                "web",
                "dropdb wiki; createdb wiki; psql -Xc 'create table early (id serial)' wiki; psql -Xl",
            )
            .unwrap();
        converge(&instance.admin().await, &spec).await;
        assert!(instance.can("reader", "wiki", "table early; table early_id_seq").await, "{owners_act_as}");
        assert_shared(&instance, "wiki", "web", "later").await;
        assert!(
            instance.login("manual", "wiki").await.is_none() && instance.login("web", MAIN).await.is_none()
        );
    }
}

#[tokio::test]
async fn a_stored_cluster_gets_working_dumps_and_changes_its_owners_only_on_request() {
    let fields = || json!({"roles": roles(&["web"])});
    let instance = Instance::plain("17.10", shard("Group", fields())).await;
    let admin = instance.admin().await;
    // Earlier releases gave readers no sequences.
    let access = multigres_planner::logins::ACCESS
        .replace("select on sequences to multigres_read_only", "select on tables to multigres_read_only");
    value(&admin, &format!("{MULTIGRES}; {access}")).await;
    value(&admin, "set role multigres_owner; create table old (id serial); create table salary (); revoke all on salary from multigres_read_only; reset role").await;
    for (owners_act_as, role) in
        [("Group", "multigres_owner\n"), ("Themselves", "web\n"), ("Group", "multigres_owner\n")]
    {
        converge(&admin, &shard(owners_act_as, fields()).spec).await;
        assert_eq!(instance.run("web", "psql -XAtc 'select current_user'").unwrap(), role);
        instance.run("web", "psql -Xc 'create table if not exists own ()' -c 'alter table own set unlogged' -c 'alter table old set unlogged'").unwrap();
        assert_eq!(
            value(&admin, "select concat(relowner::regrole, E'\\n') from pg_class where relname = 'old'")
                .await,
            role
        );
        assert!(!instance.can("reader", MAIN, "table salary").await, "{owners_act_as}");
        instance.run("reader", "pg_dump --exclude-table=salary").unwrap();
        instance.run("web", "vacuumdb -q; pg_dump -Fc -T salary -f own.dump; pg_restore --clean --exit-on-error -d $PGDATABASE own.dump").unwrap();
    }
    assert_shared(&instance, MAIN, "postgres", "of_admin").await;
}
