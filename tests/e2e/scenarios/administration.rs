//! No ordinary administration breaks a cluster. A failover follows each step.

use anyhow::{Context, ensure};

use super::direct::owner;
use super::elections::faults::Step::{Down, Writes};
use super::elections::faults::Trial;
use super::elections::faults::Voter::{First, Primary};
use super::failover::primary;
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::{Cluster, Seen, patiently};

pub const NAMESPACE: &str = "administered";

/// Runs a step of the script beside the primary.
async fn administer(cluster: &Cluster, pod: &str, step: &str, uri: &str) -> anyhow::Result<()> {
    let script = std::fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/e2e/scenarios/administration.sh"
    ))?;
    let database = format!("PGDATABASE={}", cluster.manifest.database);
    let tables = concat!("MULTIGRES=", include_str!("../../logins/ownership/multigres.sql"));
    let command = ["env", &database, tables, "bash", "-c", &script, "bash", step, uri];
    cluster.exec(pod, &command).await.map(drop).with_context(|| format!("in the step {step}"))
}

pub async fn restores_and_settings_stop_no_failover(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let uri = owner(cluster).await?.keys.remove("uri").context("the Secret has no URI")?;
    for step in ["as_owner", "as_superuser", "reset_all"] {
        let trial = Trial::of(cluster, node, &format!("a failover after {step}")).await?;
        if step == "reset_all" {
            trial.sql(First, "alter system reset all").await?;
            trial.sql(First, "select pg_reload_conf()").await?;
        }
        administer(cluster, trial.pod(Primary), step, &uri).await?;
        if step == "reset_all" {
            let is_named = |seen: &Seen| {
                seen.condition("ParametersOverridden").is_some_and(|it| it.2.contains("work_mem = '7MB'"))
            };
            cluster.until("the status names the value", is_named).await?;
            trial.sql(Primary, "alter system reset work_mem").await?;
            cluster
                .until("no value differs", |seen| seen.condition("ParametersOverridden").is_none())
                .await?;
            trial.until_true(First, "select current_setting('restore_command') <> ''").await?;
        }
        cluster.ready().await?;
        trial.end_after(&[Writes, Down(Primary), Writes]).await?;
    }
    cluster.local_sql(&primary(cluster).await?, "drop table orders").await.map(drop)
}

/// First, the command of the status creates the database. Then a dump with foreign tables follows the loss at once.
pub async fn a_dropped_database_gets_its_consensus_back(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let manifest = || two_cells().within(NAMESPACE);
    let mut cluster = Cluster::online(&bench.node, &bench.report, manifest()).await?;
    for step in ["drop", "replace"] {
        let (pod, seen) = (primary(&cluster).await?, cluster.see().await?);
        administer(&cluster, &pod, step, "").await?;
        if step == "drop" {
            let is_stalled = |seen: &Seen| {
                seen.is("Stalled", "True") && seen.is("Ready", "False") && seen.is("Available", "False")
            };
            let stalled = cluster.until("a person is asked", is_stalled).await?;
            let message = stalled.condition("Stalled").unwrap_or_default().2;
            let (_, command) =
                message.split_once(&format!("{pod} -c pgctld -- ")).context(message.to_owned())?;
            cluster.shell_beside_postgres(&pod, command).await?;
        }
        let is_back = |now: &Seen| now.is_settled() && !now.shard_reports("ConsensusLost");
        let back = cluster.until("the tables are back", is_back).await?;
        let uids = |seen: &Seen| seen.pods.iter().map(|pod| pod.metadata.uid.clone()).collect::<Vec<_>>();
        ensure!(uids(&back) == uids(&seen), "a pod was replaced");
        // The rows of its client are gone. An election that has waited for the tables may move the primary now.
        cluster.journal.retire();
        let empty =
            || async { cluster.local_sql(&primary(&cluster).await?, "drop table if exists journal").await };
        patiently(empty).await?;
        drop(cluster);
        cluster = Cluster::applied(&bench.node, &bench.report, manifest()).await?;
        let trial = Trial::of(&cluster, &bench.node, &format!("a failover after {step}")).await?;
        trial.end_after(&[Writes, Down(Primary), Writes]).await?;
    }
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
}
