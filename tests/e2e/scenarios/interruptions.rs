//! Handovers that lose the operator or the successor, or that a drain interrupts, and aborted rewinds.

use std::time::Duration;

use anyhow::{Context, ensure};
use futures::future::select_ok;
use futures::{AsyncBufReadExt, TryStreamExt};
use k8s_openapi::api::core::v1::Pod;
use kube::api::{ListParams, LogParams};
use kube::{Api, ResourceExt};
use testbed::{Node, Process};
use tokio::time::{sleep, timeout};

use super::failover::{another_primary, container, first_processes, postmaster};
use super::handover::{next_turn, request};
use crate::bench::{Bench, OPERATOR_NAMESPACE, operator_is_scaled};
use crate::cluster::{Cluster, PATIENCE, Seen};
use crate::episode::Episode;
use crate::patients::Patients;

/// The lines that the operator logs before the steps of a handover.
const STEPS: [&str; 4] =
    ["recruiting the primary", "recruiting the standbys", "promoting", "rewinding the former primary"];

pub async fn the_operator_is_killed_in_each_step(bench: &mut Bench) -> anyhow::Result<()> {
    let exits = bench.exits.clone();
    let (cluster, node) = bench.cluster().await?;
    for step in STEPS {
        let episode = Episode::begin(cluster, &format!("the operator killed while {step}")).disrupting_all();
        let (from, to) = next_turn(cluster).await?;
        let replica = until_step(node, step, request(cluster, &from, &to)).await?;
        exits.kill(node, &replica).await?;
        recover(cluster, episode).await?;
        // The kubelet would delay each further restart for longer.
        node.kubectl().must(["-n", OPERATOR_NAMESPACE, "delete", "pod", &replica.name_any()]).await?;
        operator_is_scaled(node).await?;
    }
    Ok(())
}

pub async fn the_successor_is_killed_in_each_step(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    for step in STEPS {
        let episode = Episode::begin(cluster, &format!("the successor killed while {step}")).disrupting_all();
        let (from, to) = next_turn(cluster).await?;
        let processes = first_processes(cluster, node, &to).await?;
        until_step(node, step, request(cluster, &from, &to)).await?;
        for process in processes {
            node.signal("KILL", &process).await?;
        }
        recover(cluster, episode).await?;
    }
    Ok(())
}

/// The checkpoint of a switchover would take longer than a terminating pod waits.
pub async fn a_drain_ends_the_wait_for_a_checkpoint(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let (from, to) = next_turn(cluster).await?;
    let postgres = container(&cluster.api::<Pod>().get(&from).await?, "pgctld")?;
    let episode = Episode::begin(cluster, "the primary's pod deleted during a slow checkpoint");
    let patients = Patients::start(cluster.journal.gateway()).await?;
    let pid = node.stop_first(&postgres, "^postgres:.*checkpointer").await?;
    let drain = async {
        request(cluster, &from, &to).await?;
        sleep(Duration::from_secs(5)).await;
        cluster.show(&["delete", "pod", &from, "--wait=false"]).await.map(drop)
    };
    until_step(node, STEPS[0], drain).await?;
    node.signal("CONT", &Process { pid, parent: 0, name: String::new() }).await?;
    let successor = another_primary(cluster, &from).await?;
    ensure!(successor.primary() == Some(&to), "{:?} leads instead of {to}", successor.primary());
    patients.finish(&cluster.report, "a drain during a checkpoint").await?;
    episode.end(cluster).await
}

/// A standby is left as by a rewind that has lost its source.
pub async fn an_aborted_rewind_is_replaced_by_a_copy(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    // For some seconds after a pod was replaced, one orchestrator removes it from the cohort while the other adds it.
    sleep(Duration::from_secs(20)).await;
    let standby = cluster.settled().await?.standby().context("no standby")?;
    let pod = cluster.api::<Pod>().get(&standby).await?;
    let server = postmaster(&node.processes(&container(&pod, "pgctld")?).await?).context("no postmaster")?;
    let episode = Episode::begin(cluster, "a rewind aborted");
    cluster.exec(&standby, &["sh", "-c", ": >/data/pg_data.rewind && : >/data/pg_data/pg_hba.conf"]).await?;
    node.signal("QUIT", &server).await?;
    let is_new = |seen: &Seen| seen.pod(&standby).is_some_and(|new| new.uid() != pod.uid());
    cluster.until("the pod is restarted", is_new).await?;
    episode.end(cluster).await?;
    cluster.copied_to(&standby).await
}

/// Causes a handover, and returns the replica of the operator as soon as it begins a step.
async fn until_step(
    node: &Node,
    step: &str,
    cause: impl Future<Output = anyhow::Result<()>>,
) -> anyhow::Result<Pod> {
    let pods: Api<Pod> = Api::namespaced(node.client(), OPERATOR_NAMESPACE);
    let from_now = LogParams { follow: true, tail_lines: Some(0), ..LogParams::default() };
    let (line, mut replicas) = (&format!("handover: {step}"), Vec::new());
    for pod in pods.list(&ListParams::default()).await? {
        let mut log = Box::pin(pods.log_stream(&pod.name_any(), &from_now).await?).lines();
        replicas.push(Box::pin(async move {
            while !log.try_next().await?.context("the log has ended")?.contains(line) {}
            anyhow::Ok(pod)
        }));
    }
    cause.await?;
    Ok(timeout(PATIENCE, select_ok(replicas)).await.context("the step does not begin")??.0)
}

/// Waits until the request has ended in one way or another, and the shard serves again.
async fn recover(cluster: &Cluster, episode: Episode) -> anyhow::Result<()> {
    cluster.advance(100).await?;
    let has_ended = |seen: &Seen| {
        let state = seen.shard()?.status.as_ref()?.switchover.as_ref()?;
        Some(state.ended && state.at == seen.cluster.spec.switchover.as_ref()?.at)
    };
    cluster.until("the request has ended", |seen| has_ended(seen) == Some(true)).await?;
    episode.end(cluster).await
}
