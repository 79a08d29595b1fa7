//! A primary is deposed while its clients wait, and returns.

use std::time::Instant;

use anyhow::{Context, bail, ensure};
use kube::ResourceExt;
use testbed::Node;

use super::faults::Step::{Silence, Up, Writes};
use super::faults::Voter::{First, Primary};
use super::faults::{PATIENT, Trial};
use super::report_pauses;
use crate::bench::Bench;
use crate::cluster::{Cluster, patiently};
use crate::scenarios::failover::another_primary;

/// The operator and the gateways reach the primary all the time, but its standbys and the orchestrators do not.
pub async fn a_deposed_primary_holds_up_no_statement(bench: &mut Bench) -> anyhow::Result<()> {
    const PEERS: &str = "multigres.com/component in (multiorch, multipooler)";
    let trial = Trial::begin(bench, "the primary is cut off from its standbys").await?;
    let cluster = trial.cluster;
    let peers =
        cluster.kubectl(&["get", "pods", "-l", PEERS, "-o", "jsonpath={.items[*].status.podIP}"]).await?;
    let peers = format!("{{ {} }}", peers.trim().replace(' ', ", "));
    let clients = trial.clients().await?;
    trial.run(&[Writes]).await?;
    let began = Instant::now();
    trial.drop_packets(Primary, &format!("ip saddr {peers}"), &format!("ip daddr {peers}")).await?;
    cluster.until("Ready is not True", |seen| !seen.is("Ready", "True")).await?;
    let stream = trial.sql(First, "select status || ' ' || sender_host from pg_stat_wal_receiver").await?;
    another_primary(cluster, trial.pod(Primary)).await?;
    let steady = clients.until_steady(&PATIENT).await;
    report_pauses(&cluster.report, &clients, began);
    let is_early = stream.starts_with(&format!("streaming {}", trial.pod(Primary)));
    trial.end_after(&[Up(Primary)]).await?;
    steady.context("kept sessions wait in the deposed primary")?;
    ensure!(is_early, "the cluster was Ready until the standbys gave up their silent streams");
    let anomalies = clients.anomalies().await?;
    ensure!(anomalies.is_empty(), "{anomalies:?}");
    Ok(())
}

/// A pooler with an open transaction deadlocks in three of five rewinds, so this is repeated until one has.
pub async fn a_deadlocked_primary_is_replaced(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    for _ in 0..10 {
        let seen = cluster.ready().await?;
        let former = seen.primary().context("no primary")?;
        let session = cluster.journal.gateway().connect().await?;
        session.batch_execute("begin; select 1").await?;
        silence_the_primary(cluster, node).await?;
        if cluster.see().await?.pod(former).map(ResourceExt::uid) != seen.pod(former).map(ResourceExt::uid) {
            return Ok(());
        }
    }
    bail!("no pooler has deadlocked")
}

pub async fn kept_sessions_leave_a_silent_primary(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    silence_the_primary(cluster, node).await
}

/// Sessions that never time out write again while the former primary is still silent. It has WAL that nobody else has,
/// which its rewind keeps and reports.
pub async fn silence_the_primary(cluster: &Cluster, node: &Node) -> anyhow::Result<()> {
    const OWN_WAL: &str =
        "set synchronous_commit = local; select pg_logical_emit_message(true, 'own', 'own')";
    let trial = Trial::of(cluster, node, "the primary's network dies").await?;
    let former = trial.pod(Primary).to_owned();
    let (segments, events) = (kept_segments(cluster, &former).await?, discards(cluster).await?);
    let clients = trial.clients().await?;
    trial.run(&[Writes]).await?;
    let began = Instant::now();
    trial.run(&[Silence(Primary)]).await?;
    trial.sql(Primary, OWN_WAL).await?;
    another_primary(cluster, &former).await?;
    trial.run(&[Writes]).await?;
    let steady = clients.until_steady(&PATIENT).await;
    report_pauses(&cluster.report, &clients, began);
    steady.context("kept sessions wait for the former primary")?;
    let successor = cluster.see().await?.primary().map(str::to_owned);
    trial.end_after(&[Up(Primary)]).await?;
    ensure!(cluster.ready().await?.primary() == successor.as_deref(), "{successor:?} was deposed too");
    let anomalies = clients.anomalies().await?;
    ensure!(anomalies.is_empty(), "{anomalies:?}");

    let kept = kept_segments(cluster, &former).await?;
    ensure!(kept.lines().any(|path| !segments.contains(path)), "the rewind of {former} has kept no WAL");
    patiently(|| async {
        let all = discards(cluster).await?;
        let is_reported = all.lines().any(|event| event.contains("/data/rewound") && !events.contains(event));
        ensure!(is_reported, "no new Event says where the discarded WAL is: {all}");
        Ok(())
    })
    .await
}

/// The paths of the WAL segments that rewinds have kept.
async fn kept_segments(cluster: &Cluster, pod: &str) -> anyhow::Result<String> {
    const LIST: &str = "find /data/rewound/*/ -type f -size +0 | grep -E '/[0-9A-F]{24}$' || true";
    cluster.shell_beside_postgres(pod, LIST).await
}

/// The versions and messages of the shard's Events about discarded WAL.
async fn discards(cluster: &Cluster) -> anyhow::Result<String> {
    const WHICH: &str = "reason=WalDiscarded,involvedObject.kind=MultiShard";
    const LINES: &str = r#"jsonpath={range .items[*]}{.metadata.resourceVersion} {.message}{"\n"}{end}"#;
    cluster.kubectl(&["get", "events", "--field-selector", WHICH, "-o", LINES]).await
}
