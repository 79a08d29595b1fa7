//! Many small databases on the same instances.

use anyhow::{Context, ensure};
use kube::ResourceExt;

use super::backups::full_backup;
use super::failover::another_primary;
use super::handover::{next_turn, request};
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::{Cluster, Manifest, Seen};
use crate::connection::Connection;

pub const NAMESPACE: &str = "further";
const POOLS: &str = "        pools:\n";
const FURTHER: usize = 20;
const FIELDS: &str = "        roles: [{name: app-0, access: owner}]
        extensions: [{name: citext}]
        pgHba: [{type: hostnossl, method: reject}, {type: local, method: scram-sha-256}]
";

/// Two instances, with further fields of their database.
fn manifest(cluster: &'static str, fields: &str) -> Manifest {
    let sample = two_cells().within(NAMESPACE);
    let text = sample.text.split("        - cell: us-west-2").next().unwrap_or_default();
    let lines: Vec<&str> = text.split_inclusive('\n').filter(|line| !line.contains("us-west-2")).collect();
    let text = lines.concat().replace("two-cells", cluster).replace("users_db", "web-shop");
    Manifest {
        cluster,
        database: "web-shop",
        text: text.replace(POOLS, &[FIELDS, fields, POOLS].concat()),
        ..sample
    }
}

fn list(count: usize) -> String {
    let entry = |n| {
        format!("{{name: db-{n}, roles: [{{name: app-{n}, access: owner}}], extensions: [{{name: citext}}]}}")
    };
    format!("        furtherDatabases: [{}]\n", (1..=count).map(entry).collect::<Vec<_>>().join(", "))
}

/// Waits for `Ready`, and then tries the Secret of each database once.
async fn check(cluster: &Cluster, count: usize, statement: &str) -> anyhow::Result<Seen> {
    let is_current = |seen: &Seen| seen.shard_status().roles.len() == count + 1 && seen.is("Ready", "True");
    cluster.until("the roles are those of the spec", is_current).await?;
    let seen = cluster.ready().await?;
    cluster.secret_leads_to_primary(&seen).await?;
    let gateway = Connection::made(cluster.client(), &cluster.manifest).await?.host;
    let mut uris = Vec::new();
    for n in 0..=count {
        uris.push(uri(cluster, n).await?);
    }
    let mut command =
        vec!["sh", "-c", include_str!("further_databases.sh"), "check", gateway.as_str(), statement];
    command.extend(uris.iter().map(String::as_str));
    cluster.exec(&seen.standby().context("there is no standby")?, &command).await?;
    Ok(seen)
}

async fn uri(cluster: &Cluster, n: usize) -> anyhow::Result<String> {
    let mut secret = Connection::of_role(cluster.client(), &cluster.manifest, &format!("app-{n}")).await?;
    secret.keys.remove("uri").context("the Secret has no URI")
}

/// The last database has its row, and its role cannot log in.
async fn check_locked(cluster: &Cluster, seen: &Seen) -> anyhow::Result<()> {
    let url = format!("postgresql://postgres@/db-{FURTHER}?host=/data/pg_sockets");
    let query = format!("select name, rolcanlogin from notes, pg_roles where rolname = 'app-{FURTHER}'");
    let found =
        cluster.exec(seen.primary().context("nobody leads")?, &["psql", &url, "-XAtc", &query]).await?;
    ensure!(found.trim() == format!("db-{FURTHER}|f"), "the removed database answers {found:?}");
    Ok(())
}

/// Each of 21 databases admits only its own role, also after a switchover and a restore. Neither adding nor removing one
/// restarts anything.
pub async fn many_databases_share_two_instances(bench: &mut Bench) -> anyhow::Result<()> {
    const CREATE: &str = "create table notes as select current_database()::text::citext as name";
    const WRITE: &str = "update notes set name = name";
    let mut cluster = Cluster::online(&bench.node, &bench.report, manifest("apps", "")).await?;
    let pods = |seen: &Seen| seen.pods.iter().map(ResourceExt::uid).collect::<Vec<_>>();
    let before = pods(&cluster.see().await?);
    let (all, fewer) = (list(FURTHER), list(FURTHER - 1));
    cluster.change(&[(POOLS, &format!("{all}{POOLS}"))]).await?;
    let seen = check(&cluster, FURTHER, CREATE).await?;
    ensure!(before.len() == 2 && pods(&seen) == before, "new databases have replaced a pod");

    let (from, to) = next_turn(&cluster).await?;
    request(&cluster, &from, &to).await?;
    another_primary(&cluster, &from).await?;
    cluster.advance(5).await?;
    let before = pods(&check(&cluster, FURTHER, WRITE).await?);
    full_backup(&cluster, "of-all").await?;

    // The manifest of the copy does not list the last database at first.
    let copy = manifest("copy", &format!("{fewer}        restoreFrom: {{cluster: apps}}\n"));
    let mut copy = Cluster::applied(&bench.node, &bench.report, copy).await?;
    check_locked(&copy, &copy.see().await?).await?;
    copy.change(&[(&fewer, &all)]).await?;
    cluster.change(&[(&all, &fewer)]).await?;
    check(&copy, FURTHER, WRITE).await?;
    let seen = cluster.until("the role has left", |seen| seen.shard_status().roles.len() == FURTHER).await?;
    check_locked(&cluster, &seen).await?;
    ensure!(pods(&seen) == before, "the removal has replaced a pod");
    drop((cluster, copy));
    delete_namespace(&bench.node, NAMESPACE).await
}
