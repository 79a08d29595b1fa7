//! Roles of applications, which connect with the data in their Secrets.

use anyhow::{Context, ensure};
use serde_json::{Value, json};

use crate::bench::Bench;
use crate::cluster::{Cluster, PATIENCE, POSTGRES, Seen};
use crate::connection::Connection;
use crate::episode::Episode;
use crate::journal::{Gateway, Journal, Record};

const ROLE: &str = "app";
const TABLE: &str = "journal_of_app";
/// Number of further writes that a step waits for.
const WRITES: i64 = 300;

/// An application creates a table with its new role, and writes to it while the password of the role is replaced.
/// After the removal of the role, it can no longer log in.
pub async fn a_role_writes_while_its_password_changes(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let episode = Episode::begin(cluster, "a role created, and its password replaced").disrupting_none();
    set_roles(cluster, json!([{"name": ROLE, "access": "owner"}])).await?;
    let connection = Connection::of_role(cluster.client(), &cluster.manifest, ROLE).await?;
    let former = connection.password.context("the Secret has no password")?;
    let port = node.forward_service(cluster.manifest.namespace, &connection.service, POSTGRES).await?;
    let gateway =
        |password: &str| Gateway::new(port, cluster.manifest.database, password.to_owned()).of(ROLE, TABLE);
    let journal = Journal::start(gateway(&former));
    written(cluster, &journal).await?;

    cluster.show(&["delete", "secret", &connection.secret]).await?;
    let connection = Connection::of_role(cluster.client(), &cluster.manifest, ROLE).await?;
    let password = connection.password.context("the new Secret has no password")?;
    ensure!(password != former, "the password is the same");
    if let Err(error) = gateway(&password).connect().await {
        let is_refused = format!("{error:#}").contains("password");
        ensure!(!is_refused, "PostgreSQL refuses the password of the new Secret: {error:#}");
    }
    journal.use_password(password.clone());
    written(cluster, &journal).await?;
    ensure!(gateway(&former).connect().await.is_err(), "the former password is still accepted");
    finish(cluster, journal, "the role").await?;

    set_roles(cluster, json!([])).await?;
    // The exporter may have a role too.
    let is_locked = |seen: &Seen| {
        let status = seen.shard().and_then(|shard| shard.status.as_ref());
        status.is_some_and(|status| !status.roles.iter().any(|role| role == ROLE))
    };
    cluster.until("the role is locked", is_locked).await?;
    ensure!(gateway(&password).connect().await.is_err(), "the removed role can still log in");
    episode.end(cluster).await
}

/// Sets the roles of the first database.
pub async fn set_roles(cluster: &Cluster, roles: Value) -> anyhow::Result<()> {
    let patch = json!([{"op": "add", "path": "/spec/databases/templates/0/spec/roles", "value": roles}]);
    let (name, patch) = (cluster.manifest.cluster, patch.to_string());
    cluster.show(&["patch", "multigrescluster", name, "--type=json", "-p", &patch]).await.map(drop)
}

/// Waits until another client has made more writes.
pub async fn written(cluster: &Cluster, journal: &Journal) -> anyhow::Result<()> {
    let until = journal.acknowledged() + WRITES;
    let written = cluster.until("the other client writes", |_| journal.acknowledged() >= until).await;
    written.map(drop).with_context(|| format!("{:?}", journal.record()))
}

/// Ends another client, adds its errors to the report, and checks that none of its writes was lost.
pub async fn finish(cluster: &Cluster, journal: Journal, client: &str) -> anyhow::Result<Record> {
    let record = journal.record();
    for (error, count) in &record.failures {
        cluster.report.note(&format!("{client}, {count} times: {error}"));
    }
    let lost = journal.lost(PATIENCE).await?;
    ensure!(lost.is_empty(), "{client} wrote these in vain: {lost:?}");
    drop(journal);
    Ok(record)
}
