//! A role gets only the rights that its spec declares.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context, ensure};
use multigres_crds::v1alpha1::{DatabaseRole, DrillResult};
use multigres_planner::logins::{protection, set_password};
use serde_json::json;
use testbed::{Node, Plugin};
use tokio::process::Command;
use tokio_postgres::error::SqlState;

use super::failover::primary;
use super::logins::set_roles;
use super::restore::{archive, delete, manifest};
use crate::bench::{Bench, OPERATOR};
use crate::buckets::{end_buckets, serve_buckets};
use crate::cluster::{Cluster, POSTGRES, POSTGRES_LOG, Seen};
use crate::connection::Connection;
use crate::episode::Episode;
use crate::journal::Gateway;

const OWNER: &str = "tenant";
/// A role that exists before the spec names it.
const LEGACY: &str = "legacy";
/// The error of the owner's code.
const TRAPPED: &str = "ran code of the owner";

/// Shadows the built-in objects whose names are `NAMES`, and the operators of common types.
const SHADOWS: &str = include_str!("privileges/shadows.sql");
/// Settings with which sessions in the database would use these objects, or could not work.
const SETTINGS: [(&str, &str); 7] = [
    ("search_path", "postgres, public, pg_catalog"),
    ("role", "multigres_owner"),
    ("standard_conforming_strings", "off"),
    ("synchronous_commit", "off"),
    ("default_transaction_read_only", "on"),
    ("DateStyle", "German"),
    ("statement_timeout", "1"),
];

/// The owner of a database shadows every name in the operator's SQL, and changes the settings of the database. The
/// operator and the plugin still work, and run none of its code. With a lower access, its open session loses its rights.
pub async fn an_owner_gets_only_what_it_declares(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let episode = Episode::begin(cluster, "an owner shadows built-in names").disrupting_none();
    let admin = Admin { cluster, pod: primary(cluster).await? };
    declare(cluster, &[(OWNER, "owner")]).await?;
    let connection = Connection::of_role(cluster.client(), &cluster.manifest, OWNER).await?;
    let port = node.forward_service(cluster.manifest.namespace, &connection.service, POSTGRES).await?;
    let password = connection.password.context("the Secret has no password")?;
    let owner = Gateway::new(port, cluster.manifest.database, password).of(OWNER, "unused");
    let session = owner.connect().await?;
    session.batch_execute("create table public.kept ()").await?;
    admin
        .run(&format!("create role {LEGACY} login createrole replication in role pg_write_all_data"))
        .await?;

    shadow(&admin).await?;
    the_guard_refuses_foreign_keys(&admin).await?;
    the_plugin_reads_the_lag(cluster, node).await?;
    declare(cluster, &[(OWNER, "readOnly"), (LEGACY, "readOnly")]).await?;
    let rights = format!(
        "select rolcreaterole, rolreplication, pg_has_role(oid, 'pg_write_all_data', 'member') from pg_roles \
         where rolname = '{LEGACY}'"
    );
    ensure!(admin.run(&rights).await? == "f|f|f", "{LEGACY} has kept rights");
    admin.run(&alter_database(cluster, "reset all")).await?;
    // The first attempt may only find that its connection has ended.
    ensure!(session.batch_execute("drop table public.kept").await.is_err(), "a former owner dropped a table");
    let dropped = owner.connect().await?.batch_execute("drop table public.kept").await;
    let refusal = dropped.err().and_then(|error| error.code().cloned());
    ensure!(
        refusal == Some(SqlState::INSUFFICIENT_PRIVILEGE),
        "a former owner's attempt ends with {refusal:?}"
    );

    admin.run(&set_password("postgres", "set by hand")).await?;
    declare(cluster, &[]).await?;
    // The socket asks for no password.
    let login = r#"PGPASSWORD=$(cat "$POSTGRES_PASSWORD_FILE") psql -Xw -h 127.0.0.1 -U postgres -c select"#;
    cluster
        .shell_beside_postgres(&admin.pod, login)
        .await
        .context("the password of the superuser was not reverted")?;
    admin
        .run(&format!(
            "drop schema postgres, multigres_shard cascade; drop table public.kept; drop role {LEGACY}"
        ))
        .await?;
    no_code_of_the_owner_ran(cluster).await?;
    episode.end(cluster).await
}

/// A restore and a drill work with the backup of such a database, even if its superuser has no settings of its own.
pub async fn shadowed_names_are_restored_safely(bench: &mut Bench) -> anyhow::Result<()> {
    let (source, _) = bench.cluster().await?;
    let pod = primary(source).await?;
    let admin = Admin { cluster: source, pod: pod.clone() };
    declare(source, &[(OWNER, "owner")]).await?;
    shadow(&admin).await?;
    // The source gets the settings back at once, so that it keeps working.
    let shard = source.see().await?.shard().context("there is a shard")?.spec.clone();
    let unprotected = format!(
        "alter role postgres in database {} reset all; commit; select pg_create_restore_point('unprotected'); {}",
        source.manifest.database,
        protection(&shard)
    );
    admin.run(&unprotected).await?;
    admin.run(&format!("{}; drop schema postgres cascade", alter_database(source, "reset all"))).await?;
    declare(source, &[]).await?;
    archive(source, &pod).await?;

    let (node, report) = (&bench.node, &bench.report);
    serve_buckets(&node.kubectl(), report).await?;
    let restored = Cluster::serving(node, report, manifest("shadowed", "name: unprotected")).await?;
    let admin = Admin { cluster: &restored, pod: primary(&restored).await? };
    admin.run("select 'postgres.trap'::regproc").await.context("the restored database has no shadows")?;
    let drill = |seen: &Seen| seen.shard()?.status.as_ref()?.backup.as_ref()?.last_drill.clone();
    let drilled = drill(&restored.until("a drill has ended", |seen| drill(seen).is_some()).await?);
    ensure!(drilled.as_ref().is_some_and(|drill| drill.result == DrillResult::Passed), "{drilled:?}");
    no_code_of_the_owner_ran(&restored).await?;
    delete(restored).await?;
    end_buckets(&node.kubectl()).await
}

async fn no_code_of_the_owner_ran(cluster: &Cluster) -> anyhow::Result<()> {
    for pod in cluster.see().await?.pods {
        let pod = pod.metadata.name.unwrap_or_default();
        let search = format!(r#"grep -A5 "$0" {POSTGRES_LOG} || [ $? = 1 ]"#);
        let found = cluster.exec(&pod, &["sh", "-c", &search, TRAPPED]).await?;
        ensure!(found.trim().is_empty(), "the superuser in {pod}: {found}");
    }
    Ok(())
}

/// Acts as the owner, and lets the poolers open sessions with its settings.
async fn shadow(admin: &Admin<'_>) -> anyhow::Result<()> {
    let names = names_in_statements()?.into_iter().collect::<Vec<_>>().join(",");
    let settings =
        SETTINGS.map(|(name, value)| alter_database(admin.cluster, &format!("set {name} = {value}")));
    let shadows = SHADOWS.replace("NAMES", &names);
    let become_owner = format!("set session authorization {OWNER}; set role multigres_owner");
    let count = admin.run(&format!("{become_owner}; {}; {shadows}", settings.join("; "))).await?;
    admin
        .cluster
        .report
        .note(&format!("the owner has shadowed {count} functions, operators, views and types"));

    // The shadows work.
    for (name, statement) in [
        ("pg_sleep", "select pg_sleep(0.2)"),
        ("pg_stat_archiver", "select from pg_stat_archiver"),
        ("operator", "select 'a'::pg_catalog.name !~ 'b'"),
        ("int8", "select 1::int8"),
    ] {
        let caught = format!(
            "set search_path = postgres, pg_catalog; do $$ begin execute $s${statement}$s$; raise 'not shadowed' using errcode = 'P0002'; \
             exception when raise_exception then null; end $$"
        );
        admin.run(&caught).await.with_context(|| format!("{name} is not shadowed"))?;
    }
    let shown = SETTINGS.map(|(name, _)| format!("pg_catalog.current_setting('{name}')")).join(", ");
    let own = admin.as_client(&format!("select {shown}")).await?;
    ensure!(own == r#""$user", public|none|on|on|off|ISO, MDY|0"#, "the superuser has the settings {own}");
    let end = "select count(pg_terminate_backend(pid)) from pg_stat_activity \
               where usename in ('postgres', 'multigres_pooler') and backend_type = 'client backend' and state = 'idle'";
    admin.run(end).await.map(drop)
}

/// The guard of a shard works with any search path, although the owner has created its schema first.
async fn the_guard_refuses_foreign_keys(admin: &Admin<'_>) -> anyhow::Result<()> {
    let mut shard = admin.cluster.see().await?.shard().context("there is a shard")?.spec.clone();
    "80-inf".clone_into(&mut shard.shard);
    let as_owner = format!("set session authorization {OWNER}; set search_path = postgres, pg_catalog");
    let fake =
        "create or replace function multigres_shard.owns(key pg_catalog.text) returns boolean return true";
    admin.run(&format!("{as_owner}; create schema multigres_shard; {fake}")).await?;
    admin.run(&protection(&shard)).await?;
    for statement in [fake, "drop schema multigres_shard cascade", "create table multigres_shard.own ()"] {
        ensure!(admin.run(&format!("{as_owner}; {statement}")).await.is_err(), "the owner can {statement}");
    }
    // The SHA-256 of `1` begins with 6b, and that of `2` with d4. Outside of a transaction, the operator could put the
    // shard's real range back first.
    let check = "select multigres_shard.owns('1'), multigres_shard.owns('2')";
    let owned = admin.run(&format!("{}; {as_owner}; {check}", protection(&shard))).await?;
    ensure!(owned == "f|t", "the guard of 80-inf says {owned}");
    let renamed = admin.run("select nspname from pg_namespace where nspname ~ '^multigres_shard_'").await?;
    admin.run(&format!("drop schema {renamed} cascade")).await.map(drop)
}

async fn the_plugin_reads_the_lag(cluster: &Cluster, node: &Node) -> anyhow::Result<()> {
    let plugin = Plugin::new("multigres", Path::new(OPERATOR), node.kubeconfig())?;
    let mut command =
        plugin.command(["status", "-n", cluster.manifest.namespace, cluster.manifest.cluster])?;
    command.stdin(Stdio::null());
    let output = Command::from(command).output().await?;
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    ensure!(printed.contains("lag") && !printed.contains("replication lag:"), "{printed}");
    Ok(())
}

/// Sets the roles of the spec, and waits until exactly these can log in, apart from that of the exporter.
async fn declare(cluster: &Cluster, roles: &[(&str, &str)]) -> anyhow::Result<()> {
    let wanted =
        json!(roles.iter().map(|(name, access)| json!({"name": name, "access": access})).collect::<Vec<_>>());
    set_roles(cluster, wanted.clone()).await?;
    let wanted: Vec<DatabaseRole> = serde_json::from_value(wanted)?;
    let is_applied = |seen: &Seen| {
        seen.shard().and_then(|shard| Some((shard, shard.status.as_ref()?))).is_some_and(|(shard, status)| {
            let applications = status.roles.iter().filter(|role| !role.starts_with("multigres_"));
            shard.spec.database_record.as_ref().is_some_and(|record| record.roles == wanted)
                && status.observed_generation == shard.metadata.generation
                && applications.collect::<BTreeSet<_>>() == wanted.iter().map(|role| &role.name).collect()
        })
    };
    cluster.until("the roles match the spec", is_applied).await.map(drop)
}

fn alter_database(cluster: &Cluster, action: &str) -> String {
    format!("alter database {} {action}", cluster.manifest.database)
}

/// The built-in names in the operator's SQL. A unit test ensures that each statement qualifies all of them.
fn names_in_statements() -> anyhow::Result<BTreeSet<String>> {
    let (mut names, mut paths) =
        (BTreeSet::new(), vec![PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/src"))]);
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            for entry in fs::read_dir(path)? {
                paths.push(entry?.path());
            }
        } else {
            let text = fs::read_to_string(path)?;
            for rest in text.split("pg_catalog.").skip(1) {
                names.insert(rest.chars().take_while(|c| c.is_ascii_alphanumeric() || *c == '_').collect());
            }
        }
    }
    names.remove("");
    Ok(names)
}

/// The superuser at the primary.
struct Admin<'a> {
    cluster: &'a Cluster,
    pod: String,
}

impl Admin<'_> {
    /// Runs statements with a safe search path. Returns the values of their results.
    async fn run(&self, statements: &str) -> anyhow::Result<String> {
        self.as_client(&format!("set search_path = pg_catalog; {statements}")).await
    }

    /// Runs statements with the settings that any client of the superuser gets.
    async fn as_client(&self, statements: &str) -> anyhow::Result<String> {
        let psql = r#"PGPASSWORD=$(cat "$POSTGRES_PASSWORD_FILE") psql -XqAt -h /data/pg_sockets -U postgres -d "$0" -c "$1""#;
        let command = ["sh", "-c", psql, self.cluster.manifest.database, statements];
        Ok(self.cluster.exec(&self.pod, &command).await?.trim().to_owned())
    }
}
