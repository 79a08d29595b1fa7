//! Further databases, attributes and rules of `pg_hba.conf`, as a real PostgreSQL judges them.

mod backlog;
mod ownership;
mod reserve;
mod rights;
mod roles;
mod shard_keys;
mod subscriptions;
mod tables;

use std::collections::BTreeMap;
use std::fs;
use std::net::Ipv4Addr;
use std::process::Command;

use multigres_agent::rules::General;
use multigres_crds::resolve;
use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec};
use multigres_operator::build::{Build, Environment};
use multigres_planner::consensus_tables::concealment;
use multigres_planner::logins::backlog::{Obstacle, batch, databases};
use multigres_planner::logins::{Declared, FoundRole, POOLER, ROLES, RolePlan, further, plan, protection};
use serde_json::{Value, from_value, json};
use tokio_postgres::{Client, Config, NoTls, SimpleQueryMessage};

use crate::postgres::{Running, Server};

const MAIN: &str = "web-shop";
const MULTIGRES: &str = include_str!("ownership/multigres.sql");

struct Instance {
    running: Running,
    server: Server,
    port: u16,
    shard: MultiShard,
}

impl Instance {
    /// A server with the databases of the sample, and a role that the operator does not know.
    async fn start(version: &'static str) -> Self {
        let cluster = serde_saphyr::from_str(include_str!("../samples/further-databases.yaml")).unwrap();
        let mut instance = Self::plain(version, resolve::shards(&cluster).next().unwrap()).await;
        instance.shard.spec.further_databases[0].initdb = None;
        let client = instance.admin().await;
        value(&client, MULTIGRES).await;
        converge(&client, &MultiShardSpec { further_databases: Vec::new(), ..instance.shard.spec.clone() })
            .await;
        for database in &instance.shard.spec.further_databases {
            value(&client, &further::provide(MAIN, database, false)).await;
            assert!(instance.login("manual", &database.name).await.is_none(), "a new database is closed");
        }
        converge(&client, &instance.shard.spec).await;
        instance
    }

    /// A server of a new cluster whose database has these fields.
    async fn with(version: &'static str, fields: Value) -> Self {
        let instance = Self::plain(version, shard("Themselves", fields)).await;
        value(&instance.admin().await, MULTIGRES).await;
        converge(&instance.admin().await, &instance.shard.spec).await;
        instance
    }

    /// A server that the operator has not touched.
    async fn plain(version: &'static str, shard: MultiShard) -> Self {
        let (server, port) = (Server::new(version), testbed::free_port(Ipv4Addr::LOCALHOST.into()).unwrap());
        let (running, client) = server.start(&listening(port)).await.unwrap();
        value(&client, &format!("create database \"{MAIN}\"")).await;
        value(&client, "alter role postgres password 'word'; create role manual login").await;
        Self { running, server, port, shard }
    }

    async fn admin(&self) -> Client {
        self.login("postgres", MAIN).await.unwrap()
    }

    /// Runs a script in which libpq leads to the main database. Returns its output, or its errors if it fails.
    fn run(&self, role: &str, script: &str) -> Result<String, String> {
        let mut command = Command::new("bash");
        command.args(["-ec", script]).current_dir(self.server.host()).env("PATH", self.server.path());
        command.envs([("PGHOST", "127.0.0.1"), ("PGUSER", role), ("PGDATABASE", MAIN), ("LC_ALL", "C")]);
        let output = command.env("PGPORT", self.port.to_string()).output().unwrap();
        let [printed, errors] = [output.stdout, output.stderr].map(|text| String::from_utf8(text).unwrap());
        if output.status.success() { Ok(printed) } else { Err(printed + &errors) }
    }

    /// True if a role can run statements in a database.
    async fn can(&self, role: &str, database: &str, statements: &str) -> bool {
        let Some(client) = self.login(role, database).await else { return false };
        client.batch_execute(statements).await.is_ok()
    }

    async fn login(&self, role: &str, database: &str) -> Option<Client> {
        let mut config = Config::new();
        config.host("127.0.0.1").port(self.port).user(role).password("word").dbname(database);
        let (client, connection) = config.connect(NoTls).await.ok()?;
        tokio::spawn(connection);
        Some(client)
    }

    /// The databases that admit a role.
    async fn open_to(&self, role: &str) -> Vec<&'static str> {
        let mut open = Vec::new();
        for database in [MAIN, "git", "team-wiki", "postgres", "template1"] {
            open.extend(self.login(role, database).await.map(|_| database));
        }
        open
    }

    /// The answer that a pooler gives to a gateway.
    async fn passes_gateway(&self, role: &str) -> bool {
        let query = format!(
            "SELECT (rolvaliduntil IS NULL OR rolvaliduntil > now()) FROM pg_catalog.pg_authid WHERE rolname = '{role}'"
        );
        value(&self.login(POOLER, MAIN).await.unwrap(), &query).await == "t"
    }
}

fn listening(port: u16) -> String {
    format!("listen_addresses = '127.0.0.1'\nport = {port}\n")
}

async fn value(client: &Client, statements: &str) -> String {
    let messages = client.simple_query(statements).await.unwrap();
    let first = messages.iter().find_map(|message| match message {
        SimpleQueryMessage::Row(row) => row.get(0),
        _ => None,
    });
    first.unwrap_or_default().to_owned()
}

/// The shard of a cluster whose database has these fields.
fn shard(owners_act_as: &str, mut fields: Value) -> MultiShard {
    fields["pools"] = json!([{"cell": "a", "primary": {"replicas": 3}}]);
    let databases = json!({"connection": "Direct", "ownersActAs": owners_act_as, "templates": [{"name": MAIN, "spec": fields}]});
    let spec = json!({
        "globalTopoServer": {"rootPath": "/m"}, "cells": {"templates": [{"name": "a", "spec": {}}]},
        "databases": databases,
    });
    resolve::shards(&from_value(json!({"metadata": {"name": "c", "namespace": "n"}, "spec": spec})).unwrap())
        .next()
        .unwrap()
}

/// Applies the further databases and the roles, also to the objects. A second pass must change nothing.
async fn converge(client: &Client, spec: &MultiShardSpec) {
    declare(client, spec).await;
    assert_eq!(work_off(client).await, []);
    for statements in [protection(spec), concealment()] {
        assert_eq!(
            value(client, &format!("{statements}; select pg_current_xact_id_if_assigned() is not null"))
                .await,
            "f"
        );
    }
}

/// Runs batches until each database is finished or has an obstacle.
async fn work_off(client: &Client) -> Vec<Obstacle> {
    let mut obstacles = BTreeMap::new();
    loop {
        let due: Vec<String> = serde_json::from_str(&value(client, &databases()).await).unwrap();
        let Some(database) = due.into_iter().find(|database| !obstacles.contains_key(database)) else {
            return obstacles.into_values().collect();
        };
        let request = if database == MAIN { batch() } else { further::elsewhere(&[(&database, &batch())]) };
        if let Err(error) = client.batch_execute(&request).await {
            let obstacle = Obstacle::of(error.as_db_error().unwrap().message());
            obstacles.insert(database, obstacle.unwrap_or_else(|| panic!("{error:?}")));
        }
    }
}

/// Applies the further databases and the roles, and leaves the objects as they are.
async fn declare(client: &Client, spec: &MultiShardSpec) {
    let existing: BTreeMap<String, further::Found> =
        serde_json::from_str(&value(client, &further::survey()).await).unwrap();
    for database in &spec.further_databases {
        let found = existing.get(&database.name);
        if !found.is_some_and(|found| found.is_complete(&database.name)) {
            value(client, &further::provide(MAIN, database, found.is_some())).await;
        }
    }
    let names: Vec<&str> = spec.further_databases.iter().map(|database| database.name.as_str()).collect();
    for request in further::keep_rights(spec, &names) {
        value(client, &request).await;
    }
    let wanted =
        spec.all_roles().map(|role| Declared::of(spec, role, role.can_log_in().then(|| "word".to_owned())));
    let wanted: Vec<_> = wanted.collect();
    let planned = async || {
        let found: Vec<FoundRole> = serde_json::from_str(&value(client, ROLES).await).unwrap();
        // Sessions take a moment to end.
        plan(&wanted, &found.into_iter().map(|role| FoundRole { sessions: 0, ..role }).collect::<Vec<_>>())
    };
    value(client, &planned().await.request(&protection(spec))).await;
    assert_eq!(planned().await, RolePlan::default());
    value(client, &concealment()).await;
}

#[tokio::test]
async fn each_role_reaches_only_its_own_database() {
    for version in ["15.18", "18.6"] {
        let instance = Instance::start(version).await;
        let (admin, mut spec) =
            (instance.login("postgres", MAIN).await.unwrap(), instance.shard.spec.clone());
        let wiki = instance.login("wiki", "team-wiki").await.unwrap();
        value(&wiki, "create database scratch").await;
        value(
            &wiki,
            "create table pages as select 1; grant connect on database \"team-wiki\" to public, git",
        )
        .await;
        converge(&admin, &spec).await;
        let of_main = [MAIN, "postgres", "template1"];
        for (role, open) in [
            ("shop", &of_main[..]),
            ("manual", &of_main[..]),
            ("git", &["git"][..]),
            // It has `createdb`.
            ("wiki", &["team-wiki", "postgres"][..]),
        ] {
            assert_eq!(instance.open_to(role).await, open, "{role}");
            assert_eq!(instance.passes_gateway(role).await, open.contains(&MAIN), "{role}");
            assert_eq!(instance.login(role, "scratch").await.is_some(), role == "wiki", "{role}");
        }
        let reader = instance.login("wiki-search", "team-wiki").await.unwrap();
        assert_eq!(value(&reader, "table pages").await, "1");
        assert!(reader.batch_execute("delete from pages").await.is_err());

        // Two roles change places, and the wiki leaves.
        std::mem::swap(
            &mut spec.database_record.as_mut().unwrap().roles,
            &mut spec.further_databases[0].roles,
        );
        spec.further_databases.pop();
        converge(&admin, &spec).await;
        assert_eq!(instance.open_to("shop").await, ["git"]);
        assert_eq!(instance.open_to("git").await, [MAIN, "postgres"]);
        assert!(instance.passes_gateway("git").await && !instance.passes_gateway("shop").await);
        assert!(instance.open_to("wiki").await.is_empty());
        value(&admin, &further::elsewhere(&[("team-wiki", r"select *, '$0 ''\ %s' from public.pages")]))
            .await;
        assert_eq!(value(&admin, further::OUTPUT).await, "1|$0 '\\ %s\n");
        let error = admin.batch_execute(&further::elsewhere(&[("git", "select 1 / 0")])).await.unwrap_err();
        assert!(error.as_db_error().unwrap().message().contains("division by zero"), "{error:?}");
    }
}

#[tokio::test]
async fn no_indirect_right_keeps_another_database_open() {
    let instance = Instance::start("17.10").await;
    let admin = instance.login("postgres", MAIN).await.unwrap();
    for opening in [
        "grant pg_monitor to git",
        r#"alter database "web-shop" owner to git"#,
        r#"grant connect on database "team-wiki" to wiki with grant option;
        set local role wiki; grant connect on database "team-wiki" to public, git"#,
        r#"grant connect on database "team-wiki" to shop with grant option;
        set local role shop; grant connect on database "team-wiki" to git"#,
    ] {
        value(&admin, opening).await;
        assert!(value(&admin, &further::survey()).await.contains(&further::owner("git")));
        assert_eq!(instance.open_to("git").await, ["git"], "{opening}");
        assert_eq!(instance.open_to("wiki").await, ["team-wiki", "postgres"], "{opening}");
        let owner = "select datdba::regrole from pg_database where datname = current_database()";
        assert_eq!(value(&admin, owner).await, "multigres_owner", "{opening}");
        converge(&admin, &instance.shard.spec).await;
    }
}

#[tokio::test]
async fn own_rules_neither_lock_out_the_components_nor_open_a_database() {
    let Instance { running, server, port, mut shard } = Instance::start("17.10").await;
    drop(running);
    let rules = json!([
        {"type": "host", "roles": ["git"], "address": "127.0.0.0/8", "method": "scram-sha-256"},
        {"type": "host", "roles": ["wiki"], "address": "fd00::/8", "method": "scram-sha-256"},
        {"type": "hostssl", "method": "scram-sha-256"},
        {"type": "host", "databases": [MAIN, "git"], "roles": ["shop", "a\" all trust\n"], "method": "scram-sha-256"},
        {"type": "hostnossl", "method": "reject"},
        {"type": "local", "method": "reject"},
    ]);
    shard.spec.pg_hba = from_value(rules).unwrap();
    let manifests = shard.build(&Environment::default());
    let files = manifests.iter().find(|manifest| manifest.name == shard.spec.names().pg_hba()).unwrap();
    let general =
        General { rules: fs::read_to_string(server.file("pg_hba.conf")).unwrap(), needs_tls: false };
    let rules = general.after(files.body["data"]["pg_hba_own.conf"].as_str().unwrap());
    fs::write(server.file("../pg_hba.conf"), rules).unwrap();
    let configuration = format!("{}hba_file = '{}/pg_hba.conf'\n", listening(port), server.host());
    let (running, admin) = server.start(&configuration).await.unwrap();
    let instance = Instance { running, server, port, shard };
    assert_eq!(instance.open_to("git").await, ["git"]);
    assert_eq!(instance.open_to("shop").await, [MAIN]);
    assert!(instance.open_to("wiki").await.is_empty());
    value(
        &admin,
        "create role multigres_monitor login password 'word' in role pg_monitor;
        create role multigres_import login password 'word' in role multigres_owner; alter role shop replication",
    )
    .await;
    value(&instance.login("postgres", MAIN).await.unwrap(), &protection(&instance.shard.spec)).await;
    for role in ["postgres", POOLER, "multigres_monitor", "multigres_import"] {
        assert!(instance.login(role, MAIN).await.is_some(), "{role}");
    }
    let check =
        Config::new().host_path(instance.server.host()).port(port).user("pg_isready").connect(NoTls).await;
    assert!(
        check.is_err_and(|error| error.as_db_error().is_none()),
        "a check is only asked for its password"
    );
    for way in ["host=127.0.0.1 replication=true".to_owned(), format!("host={}", instance.server.host())] {
        for role in [POOLER, "shop"] {
            let address = format!("{way} port={port} dbname={MAIN} user={role} password=word");
            let output = instance
                .server
                .command("psql")
                .args([address.as_str(), "-Xc", "SHOW port"])
                .output()
                .unwrap();
            assert_eq!(output.status.success(), role == POOLER, "{address}: {output:?}");
        }
    }
}
