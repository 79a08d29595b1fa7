//! The worker with the backups is away, and nobody tells the operator if it returns.

use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use testbed::{NodeFault, Volumes};
use tokio::time::sleep;

use super::super::faults::worker_of;
use super::super::{layouts, quick_start};
use super::whole::{are_kept, claims, data_claims, eventually};
use super::{OUT_OF_SERVICE, Proof, Run, pods_on};
use crate::bench::Bench;
use crate::cluster::{Cluster, Manifest, Seen};
use crate::scenarios::repository::server;

/// Starts the cluster beside a spare worker. Returns the worker of the backups, and their claim.
async fn start(bench: &mut Bench) -> anyhow::Result<(Run<'_>, usize, String)> {
    let mut run = Run::start(bench, Volumes::Local, layouts::short_form()?).await?;
    run.add_spare().await?;
    let server = server(&run.cluster).await?;
    let victim = worker_of(&run.bench.node, &server)?;
    Ok((run, victim, claim_of(&server).context("the server has no claim")?))
}

fn claim_of(pod: &Pod) -> Option<String> {
    let mut volumes = pod.spec.as_ref()?.volumes.iter().flatten();
    volumes.find_map(|volume| Some(volume.persistent_volume_claim.as_ref()?.claim_name.clone()))
}

/// The worker is tainted, as by a cloud provider, and then deleted, as before a new join.
pub async fn a_stopped_machine_has_lost_nothing(bench: &mut Bench) -> anyhow::Result<()> {
    let (run, victim, _) = start(bench).await?;
    let (before, earliest) =
        (claims(&run.cluster).await?, run.cluster.see().await?.backups().earliest_recoverable);
    for proof in [Proof::OutOfService, Proof::Deleted] {
        run.bench.node.fail(victim, NodeFault::Killed).await?;
        run.declare(victim, proof).await?;
        sleep(Duration::from_secs(75)).await;
        are_kept(&run.cluster, &before, &[]).await?;
        let waits = |seen: &Seen| {
            seen.condition("Ready").is_some_and(|(.., said)| said.contains("if the node stays away"))
        };
        run.cluster.until("Ready says that the node is awaited", waits).await?;
        run.bench.node.bring_back(victim).await?;
        if proof == Proof::OutOfService {
            run.cluster.show(&["taint", "node", run.name(victim), &format!("{OUT_OF_SERVICE}-")]).await?;
        }
        run.heals().await?;
        let (now, backups) = (claims(&run.cluster).await?, run.cluster.see().await?.backups());
        ensure!(now == before, "the claims have changed from {before:?} to {now:?}");
        ensure!(backups.earliest_recoverable == earliest && backups.kept_volumes.is_empty(), "{backups:?}");
    }
    run.bench.exits.excuse();
    eventually(|| async {
        let pod = server(&run.cluster).await?;
        ensure!(
            pod.annotations().contains_key("karpenter.sh/do-not-disrupt"),
            "autoscalers may evict the server"
        );
        Ok(())
    })
    .await
}

/// The cluster heals by itself. When the worker returns after all, an earlier time is restored from its volume.
pub async fn a_node_that_stays_away_is_replaced(bench: &mut Bench) -> anyhow::Result<()> {
    let (run, victim, claim) = start(bench).await?;
    let earliest = run.cluster.see().await?.backups().earliest_recoverable.context("no time is offered")?;
    run.bench.node.fail(victim, NodeFault::Killed).await?;
    run.declare(victim, Proof::Deleted).await?;
    let is_replaced = |seen: &Seen| seen.shard_status().backup_claim.is_some();
    run.cluster.within(Duration::from_mins(20), "the backups have a new claim", is_replaced).await?;
    run.heals().await?;
    let backups = run.cluster.see().await?.backups();
    let is_kept = matches!(&backups.kept_volumes[..], [kept] if kept.claim == claim && !kept.returned);
    ensure!(is_kept && backups.recoverable.len() == 1, "{backups:?}");

    run.bench.node.bring_back(victim).await?;
    let is_offered =
        |seen: &Seen| seen.backups().recoverable.first().is_some_and(|range| range.from == earliest);
    run.cluster.until("the earlier times are offered", is_offered).await?;
    let short = layouts::short_form()?;
    let source = format!(
        "instances: 1\n        restoreFrom: {{cluster: demo, target: {{time: \"{:.6}\"}}}}",
        earliest.0
    );
    let text = short.text.replace("name: demo", "name: copy").replace("instances: 3", &source);
    Cluster::applied(&run.bench.node, &run.bench.report, Manifest { cluster: "copy", text, ..short }).await?;
    run.bench.exits.excuse();
    Ok(())
}

/// TopoLVM deletes the claims of a deleted Node.
pub async fn claims_go_with_their_node(bench: &mut Bench) -> anyhow::Result<()> {
    let (mut run, victim, claim) = start(bench).await?;
    let pods = pods_on(&run.bench.node, victim).await?;
    run.remove(victim, Proof::Deleted).await?;
    for claim in data_claims(&pods).iter().chain([&claim]) {
        run.cluster.show(&["delete", "pvc", claim, "--wait=false"]).await?;
    }
    run.cluster.show(&["delete", "pods", "--field-selector=spec.nodeName="]).await?;
    run.heals().await?;
    let told =
        run.cluster.kubectl(&["get", "events", "--field-selector=reason=BackupVolumeReplaced"]).await?;
    ensure!(told.contains(&claim), "no Event names the claim: {told}");
    run.bench.exits.excuse();
    quick_start::all_rows_are_restored(run.bench, &run.cluster, run.clients).await
}
