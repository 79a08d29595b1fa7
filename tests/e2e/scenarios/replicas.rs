//! The operator's replicas are replaced and killed while users change clusters.

use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::{Api, ListParams};
use kube::runtime::wait::await_condition;
use testbed::Node;
use tokio::time::timeout;

use crate::bench::{Bench, OPERATOR_NAMESPACE, operator_is_scaled};
use crate::cluster::{PATIENCE, is_ready};
use crate::episode::Episode;
use crate::exits::Exits;
use crate::report::Report;
use crate::reviews::Reviews;

const DEPLOYMENT: &str = "deployment/multigres-operator";
/// Number of reviews that is enough to reach each replica.
pub const SOME: usize = 100;
/// Longest time for which reviews may fail after a replica was killed.
const OUTAGE: Duration = Duration::from_secs(30);

/// No review fails while replicas are replaced. After a replica was killed, reviews may fail until its container
/// has restarted or the API servers no longer use it.
pub async fn replicas_are_replaced_and_killed(bench: &mut Bench) -> anyhow::Result<()> {
    let exits = bench.exits.clone();
    let (cluster, node) = bench.cluster().await?;
    let report = &cluster.report;
    let reviews = Reviews::start(node.client(), &cluster.manifest.text)?;
    reviews.advance(SOME).await?;
    let episode = Episode::begin(cluster, "the operator's replicas replaced, and killed").disrupting_none();
    roll_out(node, report, &["restart", DEPLOYMENT]).await?;
    are_replaced(node, report).await?;
    reviews.advance(SOME).await?;
    let failed = reviews.failed(report, "while replicas were replaced").count;
    ensure!(failed == 0, "{failed} reviews failed while replicas were replaced");

    let pods: Api<Pod> = Api::namespaced(node.client(), OPERATOR_NAMESPACE);
    for pod in pods.list(&ListParams::default()).await? {
        report.command(&format!("kill -KILL # the operator in {}", pod.name_any()), "");
        kill(&exits, node, &pods, &pod).await?;
        operator_is_scaled(node).await?;
        let outage = reviews.failed(report, "until it was back").lasted;
        ensure!(outage <= OUTAGE, "reviews failed for {outage:?} after a replica was killed");
        reviews.advance(SOME).await?;
        let failed = reviews.failed(report, "after that").count;
        ensure!(failed == 0, "{failed} reviews failed although all replicas are ready");
    }
    episode.end(cluster).await
}

/// Waits until all replicas are ready with the newest template.
pub async fn are_replaced(node: &Node, report: &Report) -> anyhow::Result<()> {
    roll_out(node, report, &["status", DEPLOYMENT, "--timeout=4m"]).await?;
    operator_is_scaled(node).await
}

async fn roll_out(node: &Node, report: &Report, action: &[&str]) -> anyhow::Result<()> {
    let command = [&["-n", OPERATOR_NAMESPACE, "rollout"], action].concat();
    report.command(&format!("kubectl {}", command.join(" ")), &node.kubectl().must(&command).await?);
    Ok(())
}

/// Kills a replica, and waits until its container has restarted and is ready.
async fn kill(exits: &Exits, node: &Node, pods: &Api<Pod>, pod: &Pod) -> anyhow::Result<()> {
    let (name, before) = (pod.name_any(), restarts(pod));
    exits.kill(node, pod).await?;
    let is_back = |pod: Option<&Pod>| pod.is_some_and(|pod| restarts(pod) > before && is_ready(pod));
    let back = await_condition(pods.clone(), &name, is_back);
    timeout(PATIENCE, back).await.context("the replica is not started again")??;
    Ok(())
}

/// Number of container restarts of a pod.
pub fn restarts(pod: &Pod) -> i32 {
    let status = pod.status.iter();
    let containers = status.flat_map(|status| {
        let all = [&status.init_container_statuses, &status.container_statuses];
        all.into_iter().flatten().flatten()
    });
    containers.map(|container| container.restart_count).sum()
}
