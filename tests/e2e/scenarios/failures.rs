//! Failures of components around a database, and the status in the meantime.

use std::net::IpAddr;
use std::time::Duration;

use anyhow::Context;
use k8s_openapi::api::core::v1::Pod;
use multigres_crds::v1alpha1::Truth;

use testbed::Node;

use super::failover::primary;
use crate::bench::{Bench, operator_is_scaled};
use crate::cluster::{Cluster, Seen, is_ready};
use crate::episode::Episode;
use crate::report::Report;

/// Long enough for leases and sessions in etcd to expire.
const OUTAGE: Duration = Duration::from_mins(1);
/// Number of writes to wait for.
pub const A_WHILE: i64 = 500;

/// etcd is unreachable. The primary stays, and writes continue. The status reports as unknown what the operator
/// cannot observe.
pub async fn databases_survive_an_outage_of_etcd(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let etcd = cluster.api::<Pod>().get(&format!("{}-etcd-0", cluster.manifest.cluster)).await?;
    let address = etcd.status.and_then(|status| status.pod_ip).context("etcd has no address")?;
    let address: IpAddr = address.parse()?;
    let episode = Episode::begin(cluster, "etcd unreachable for a minute").disrupting_none();
    node.cut_off(address).await?;
    cluster.report.command("# etcd is cut off", "");
    let over = tokio::time::sleep(OUTAGE);
    let noticed = cluster.until("the status says that it is not known", status_is_unknown).await;
    over.await;
    node.reconnect().await?;
    cluster.report.command("# etcd is reached again", "");
    noticed?;
    episode.end(cluster).await
}

/// etcd loses all data. No instance restarts, the other components do, and the next failover needs no operator.
pub async fn databases_survive_the_loss_of_etcd(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let episode = Episode::begin(cluster, "all data of etcd lost").disrupting_none();
    let of_etcd = "--selector=multigres.com/component=etcd";
    cluster.show(&["delete", "pvc", of_etcd, "--wait=false"]).await?;
    cluster.show(&["delete", "pod", of_etcd]).await?;
    let others = "--selector=multigres.com/component in (multigateway,multiorch)";
    let is_restarted =
        r"--for=jsonpath={.spec.template.metadata.annotations.multigres\.com/topology-lost-at}";
    cluster.show(&["wait", "deployments,statefulsets", others, is_restarted, "--timeout=4m"]).await?;
    cluster.show(&["rollout", "status", "deployments,statefulsets", others, "--timeout=4m"]).await?;
    episode.end(cluster).await?;
    fails_over_without_the_operator(cluster, node).await
}

fn status_is_unknown(seen: &Seen) -> bool {
    seen.database().serving_writes != Truth::True && !seen.is("Ready", "True")
}

/// Multigres fails over by itself. Without the operator, it first waits for a grace period, in which the old
/// primary may come back.
pub async fn a_failover_works_without_the_operator(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    fails_over_without_the_operator(cluster, node).await
}

async fn fails_over_without_the_operator(cluster: &Cluster, node: &Node) -> anyhow::Result<()> {
    let primary = primary(cluster).await?;
    scale_operator(node, &cluster.report, 0).await?;
    let episode = Episode::begin(cluster, "the primary's pod deleted, without the operator");
    cluster.show(&["delete", "pod", &primary, "--wait=false"]).await?;
    let not_ready = |seen: &Seen| seen.pod(&primary).is_none_or(|pod| !is_ready(pod));
    cluster.until("the primary is gone", not_ready).await?;
    cluster.advance(200).await?;
    cluster.report.note("writes are taken again");
    scale_operator(node, &cluster.report, 2).await?;
    episode.end(cluster).await
}

pub async fn scale_operator(node: &Node, report: &Report, replicas: i32) -> anyhow::Result<()> {
    let replicas = format!("--replicas={replicas}");
    let scale = ["-n", "multigres-system", "scale", "deployment/multigres-operator", &replicas];
    let output = node.kubectl().must(scale).await?;
    report.command(&format!("kubectl {}", scale.join(" ")), &output);
    operator_is_scaled(node).await?;
    report.note("done");
    Ok(())
}

/// Containers continue to run without the kubelet. After its restart, it reports them as not ready until it has
/// probed them.
pub async fn databases_survive_a_kubelet_restart(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let episode = Episode::begin(cluster, "the kubelet killed and started again").disrupting_all();
    node.restart_kubelet().await?;
    cluster.report.command("kill -9 kubelet; kubelet …", "");
    cluster.advance(A_WHILE).await?;
    episode.end(cluster).await
}
