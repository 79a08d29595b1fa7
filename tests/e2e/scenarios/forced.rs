//! A rollout that a user forces, because the shard has no primary.

use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::api::ListParams;
use multigres_crds::labels;
use multigres_crds::v1alpha1::Truth;
use multigres_operator::build::ports::POOLER_GRPC;
use testbed::Node;
use tokio::time::{sleep, timeout};

use super::rollout::{all_are_replaced, mentions, primary_was_last, untouched};
use super::stranded::recruit;
use crate::bench::{Bench, operator_addresses};
use crate::cluster::{Cluster, INTERVAL, PATIENCE, Seen};
use crate::consensus::Consensus;
use crate::episode::Episode;

/// Texts in the manifest: orchestrators that run on any node, and those that no node can run.
const ANYWHERE: &str = "orchestrator: {spec: {image:";
const NOWHERE: &str =
    "orchestrator: {spec: {placement: {nodeSelector: {example.com/for: orchestrators}}, image:";
/// Texts in the manifest: the old and the new resources of the poolers.
const RESOURCES: (&str, &str) = (
    "multipooler: {resources: {requests: {cpu: 10m, memory: 32Mi}}}",
    "multipooler: {resources: {requests: {cpu: 11m, memory: 32Mi}}}",
);
/// Text in the manifest: a field of the spec that always exists.
const TOPOLOGY: &str = "\n  globalTopoServer:";
/// Longest time until the status names the field that forces a rollout. The operator waits for five minutes.
const ADVISED: Duration = Duration::from_mins(8);

/// The primary steps down while no orchestrator runs and the operator reaches no standby, so no other one is elected. New
/// resources reach no instance until the rollout is forced. Then they are replaced one after another, the former primary last.
pub async fn a_rollout_without_a_primary_is_forced(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    cluster.change(&[(ANYWHERE, NOWHERE)]).await?;
    no_orchestrator_runs(cluster).await?;
    let before = cluster.see().await?;
    let episode = Episode::begin(cluster, "a forced rollout without a primary");
    hide_standbys(node, &before).await?;
    let forced = force(cluster, node, &before).await;
    node.exec(Command::new("nft").arg("delete table ip hidden")).await?;
    let forced = forced?;
    cluster.change(&[(NOWHERE, ANYWHERE), (&forced, TOPOLOGY)]).await?;
    episode.end(cluster).await
}

/// Lets the operator reach no pooler except that of the primary. This includes those of later pods.
async fn hide_standbys(node: &Node, seen: &Seen) -> anyhow::Result<()> {
    let primary = seen.primary().and_then(|pod| seen.pod(pod)?.status.as_ref()?.pod_ip.as_deref());
    let primary = primary.context("the primary has no address")?;
    let replicas = operator_addresses(node).await?;
    let rules = format!(
        "add table ip hidden
         add chain ip hidden forward {{ type filter hook forward priority -100; }}
         add rule ip hidden forward ip saddr {replicas} ip daddr != {primary} tcp dport {POOLER_GRPC} drop"
    );
    node.exec(Command::new("nft").arg(rules)).await.map(drop)
}

/// Makes the primary step down, and forces a rollout. Returns the text in the manifest that does so.
async fn force(cluster: &mut Cluster, node: &Node, before: &Seen) -> anyhow::Result<String> {
    let primary = before.primary().context("there is a primary")?;
    let rule = Consensus::ask(cluster).await?.number;
    recruit(node, &cluster.report, &cluster.manifest, primary, rule).await?;
    cluster.until("no writes are served", |seen| seen.database().serving_writes == Truth::False).await?;

    cluster.change(&[RESOURCES]).await?;
    let names_field = |seen: &Seen| mentions(seen, "spec.forceRolloutAt");
    let seen =
        cluster.within(ADVISED, "the status names the field that forces a rollout", names_field).await?;
    let replaced = untouched(before, &seen, false);
    ensure!(replaced.is_empty(), "replaced without a primary: {replaced:?}");

    let now = Timestamp::now().strftime("%FT%TZ");
    let forced = format!("\n  forceRolloutAt: \"{now}\"{TOPOLOGY}");
    cluster.change(&[(TOPOLOGY, &forced)]).await?;
    all_are_replaced(cluster, before).await?;
    let has_ended = |seen: &Seen| seen.cluster.status.as_ref().is_some_and(|status| status.rollout.is_none());
    let after = cluster.until("the rollout has ended", has_ended).await?;
    primary_was_last(before, &after)?;
    Ok(forced)
}

/// Waits until no orchestrator pod can be scheduled.
async fn no_orchestrator_runs(cluster: &Cluster) -> anyhow::Result<()> {
    let orchestrators = format!("{}={}", labels::COMPONENT, labels::Component::MultiOrch.as_str());
    let (pods, orchestrators) = (cluster.api::<Pod>(), ListParams::default().labels(&orchestrators));
    let runs =
        |pod: &Pod| pod.status.as_ref().is_none_or(|status| status.phase.as_deref() != Some("Pending"));
    let ended = async {
        while pods.list(&orchestrators).await?.iter().any(runs) {
            sleep(INTERVAL).await;
        }
        anyhow::Ok(())
    };
    timeout(PATIENCE, ended).await.context("an orchestrator still runs")?
}
