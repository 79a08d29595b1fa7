//! The manifest of `docs/pooling.md`, beside the cluster of the README.

use std::time::Instant;

use anyhow::{Context, ensure};
use serde_json::json;
use testbed::{Image, Node, NodeOptions};
use tokio_postgres::Client;

use super::checks::{self, Checks};
use super::{drop_tables, rows_of_tools};
use crate::bench::Bench;
use crate::cluster::{Cluster, PATIENCE, POSTGRES, create_namespace, patiently};
use crate::connection::Connection;
use crate::journal::{Gateway, Journal, column};
use crate::scenarios::failover::{another_primary, primary};
use crate::scenarios::handover::{next_turn, request};
use crate::scenarios::logins::{finish, written};
use crate::scenarios::network_policies::{self, STRANGER, start_foreign_pod};
use crate::scenarios::nodes::{short_form, workers};

const PAGE: &str = include_str!("../../../../docs/pooling.md");
/// The name of each object of the manifest.
const POOLER: &str = "demo-app-pooler";
const ROLE: &str = "web";
/// Has what a shell, sed or the files of PgBouncer could take for syntax.
const PASSWORD: &str = " a\"b\"\" 'c' $(d) `e` \\n & ;f #g %h=ü\n\"i";

/// One node, with the images of the README and that of PgBouncer.
pub fn with_pgbouncer() -> NodeOptions {
    let images = [workers().images, vec![Image::pgctld(), Image::pgbouncer()]].concat();
    NodeOptions { images, ..NodeOptions::default() }
}

/// The tools use the manifest with the superuser's Secret. All other clients use it as it stands, after three switchovers.
pub async fn pgbouncer_pools_as_its_page_says(bench: &mut Bench) -> anyhow::Result<()> {
    checks::install(&checks::PARTS)?;
    let (node, manifest) = (&mut bench.node, short_form()?);
    create_namespace(node, manifest.namespace).await?;
    let cluster = &Cluster::applied(node, &bench.report, manifest).await?;
    let host = format!("{POOLER}.{}.svc", cluster.manifest.namespace);
    let pooled = |secret: &Connection, key: &str| secret.keys[key].replace(&secret.keys["host"], &host);

    let superuser = Connection::made(cluster.client(), &cluster.manifest).await?;
    apply(cluster, node, &superuser).await?;
    other_namespaces_are_refused(cluster, node, &host).await?;
    let uri = pooled(&superuser, "uri");
    let tools = rows_of_tools(cluster, &[&uri]).await?;
    // PostgreSQL itself has fewer connections.
    let pod = cluster.see().await?.standby().context("no standby")?;
    cluster.rate(&pod, &uri, &["-nS", "--protocol=prepared", "--client=300", "--transactions=5"]).await?;
    drop_tables(cluster).await?;

    let owner = Connection::of_role(cluster.client(), &cluster.manifest, ROLE).await?;
    apply(cluster, node, &owner).await?;
    let port = node.forward_service(cluster.manifest.namespace, POOLER, POSTGRES).await?;
    let login = |user, database, secret: &Connection| {
        let login = Gateway::new(port, database, secret.keys["password"].clone()).of(user, "pooled");
        login.verifying(&secret.keys["ca.crt"], &host)
    };
    let database = cluster.manifest.database;
    is_refused(login("postgres", database, &superuser)?, "authentication failed").await?;
    is_refused(login(ROLE, "postgres", &owner)?, "no such database").await?;
    is_refused(login(ROLE, "pgbouncer", &owner)?, "not allowed").await?;

    let (first, direct) = (login(ROLE, database, &owner)?, owner.own_service());
    let direct = node.forward_service(cluster.manifest.namespace, &direct, POSTGRES).await?;
    let session = patiently(|| first.connect()).await?;
    switch_over(cluster, first.clone(), first.at(direct).of(ROLE, "direct")).await?;
    is_served(&session).await.context("an idle session after the switchovers")?;
    cluster.ready().await?;
    drop_tables(cluster).await?;
    let checks =
        Checks::run(cluster, node, [&pooled(&owner, "uri"), &pooled(&owner, "jdbcUri")], "*").await?;

    let (patch, began) = (json!({"stringData": {"password": PASSWORD}}).to_string(), Instant::now());
    cluster.kubectl(&["patch", "secret", &owner.secret, "-p", &patch]).await?;
    let changed = Gateway::new(port, database, PASSWORD.to_owned()).of(ROLE, "pooled");
    let changed = changed.verifying(&owner.keys["ca.crt"], &host)?;
    patiently(|| changed.connect()).await?;
    cluster.report.time("From a changed password to PgBouncer", began.elapsed());
    is_refused(login(ROLE, database, &owner)?, "authentication failed").await?;

    // PgBouncer must log in to PostgreSQL with the new password too.
    let end =
        format!("select pg_terminate_backend(pid, 5000) from pg_stat_activity where usename = '{ROLE}'");
    cluster.local_sql(&primary(cluster).await?, &end).await?;
    is_served(&session).await.context("an idle session after a change of the password")?;

    let rows = tools + &checks::rows(&[checks]);
    ensure!(PAGE.contains(&rows), "docs/pooling.md must have these rows:\n{rows}");
    Ok(())
}

/// The blocks of YAML of the page.
fn blocks() -> impl Iterator<Item = &'static str> {
    PAGE.split("```").filter_map(|block| Some(block.strip_prefix("yaml")?.split_once('\n')?.1))
}

/// Applies the manifest with the testbed's image and the name of a Secret, and waits until only its pods run.
async fn apply(cluster: &Cluster, node: &Node, secret: &Connection) -> anyhow::Result<()> {
    let manifest = blocks().next().context("no manifest")?;
    let image = manifest.lines().find_map(|line| line.trim().strip_prefix("image: ")).context("no image")?;
    let manifest = manifest
        .replace(image, "localhost/multigres/pgbouncer:debian")
        .replace("demo-app-web-connection", &secret.secret);
    let former = cluster.kubectl(&["get", "pods", "-l", &format!("app={POOLER}"), "-o", "name"]).await?;
    node.kubectl().must_with_stdin(["-n", cluster.manifest.namespace, "apply", "-f", "-"], &manifest).await?;
    cluster.show(&["rollout", "status", "deployment", POOLER, "--timeout=4m"]).await?;
    for pod in former.lines() {
        cluster.kubectl(&["wait", pod, "--for=delete", "--timeout=4m"]).await?;
    }
    Ok(())
}

/// From here on, NetworkPolicies are enforced, and the cluster admits the clients that the page names.
async fn other_namespaces_are_refused(cluster: &Cluster, node: &mut Node, host: &str) -> anyhow::Result<()> {
    let kubectl = node.kubectl();
    let clients = blocks().find(|block| block.contains("networkPolicy:")).context("no clients")?;
    cluster
        .show(&["patch", "multigrescluster", cluster.manifest.cluster, "--type=merge", "-p", clients])
        .await?;
    start_foreign_pod(node, &kubectl).await?;
    let ask = ["-n", network_policies::NAMESPACE, "exec", STRANGER, "--", "pg_isready", "--host", host];
    patiently(|| kubectl.must(ask)).await?;
    node.enforce_network_policies().await?;
    patiently(|| async {
        let answer = kubectl.run(ask).await?.stdout;
        ensure!(answer.contains("no response"), "a pod of another namespace gets: {answer}");
        Ok(())
    })
    .await
}

/// Checks that a session of PgBouncer still reaches PostgreSQL, and with TLS.
async fn is_served(session: &Client) -> anyhow::Result<()> {
    let is_encrypted = column(session, "select ssl from pg_stat_ssl where pid = pg_backend_pid()").await?;
    ensure!(is_encrypted == ["t"], "PgBouncer connects without TLS");
    Ok(())
}

async fn is_refused(login: Gateway, words: &str) -> anyhow::Result<()> {
    let refusal = login.within(PATIENCE).connect().await.err();
    let refusal = format!("{:#}", refusal.with_context(|| format!("a session instead of {words:?}"))?);
    ensure!(refusal.contains(words), "{refusal} instead of {words:?}");
    Ok(())
}

/// Makes each instance the primary in turn, and reports the pauses of two clients.
async fn switch_over(cluster: &Cluster, pooled: Gateway, direct: Gateway) -> anyhow::Result<()> {
    let clients = [("through PgBouncer", Journal::start(pooled)), ("directly", Journal::start(direct))];
    for (_, journal) in &clients {
        written(cluster, journal).await?;
    }
    for _ in 0..3 {
        let (from, to) = next_turn(cluster).await?;
        for (_, journal) in &clients {
            journal.mark();
        }
        request(cluster, &from, &to).await?;
        another_primary(cluster, &from).await?;
        for (way, journal) in &clients {
            written(cluster, journal).await?;
            cluster.report.time(&format!("The pause of writes {way}"), journal.record().longest.length);
        }
    }
    for (way, journal) in clients {
        finish(cluster, journal, &format!("the client that writes {way}")).await?;
    }
    Ok(())
}
