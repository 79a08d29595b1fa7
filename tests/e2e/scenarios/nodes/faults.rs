//! The faults and planned changes of a series.

use std::fmt;

use anyhow::Context;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{Api, ListParams};
use testbed::{Direction, Node, NodeFault, Peers};

use crate::bench::OPERATOR_NAMESPACE;
use crate::cluster::Cluster;
use crate::scenarios::failover::container;
use crate::scenarios::handover;
use crate::scenarios::rollout::all_are_replaced;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    Node(NodeFault),
    Drains,
    Rollout,
    OperatorKilled,
}

pub const FAULTS: [Fault; 10] = [
    Fault::Node(NodeFault::Killed),
    Fault::Node(NodeFault::Frozen),
    Fault::Node(NodeFault::CutOff(Peers::All, Direction::Both)),
    Fault::Node(NodeFault::CutOff(Peers::All, Direction::Inbound)),
    Fault::Node(NodeFault::CutOff(Peers::All, Direction::Outbound)),
    Fault::Node(NodeFault::CutOff(Peers::ApiServer, Direction::Both)),
    Fault::Node(NodeFault::CutOff(Peers::OtherNodes, Direction::Both)),
    Fault::Drains,
    Fault::Rollout,
    Fault::OperatorKilled,
];

/// Index of the worker on which a pod runs.
pub fn worker_of(node: &Node, pod: &Pod) -> anyhow::Result<usize> {
    let name = pod.spec.as_ref().and_then(|spec| spec.node_name.as_deref());
    let worker = node.workers().iter().position(|worker| Some(worker.name()) == name);
    worker.with_context(|| format!("pod {} runs on no worker", pod.name_any()))
}

/// Index of the worker on which the primary runs, once the cluster is Ready.
pub async fn worker_of_primary(node: &Node, cluster: &Cluster) -> anyhow::Result<usize> {
    let seen = cluster.ready().await?;
    worker_of(node, seen.primary().and_then(|pod| seen.pod(pod)).context("no primary")?)
}

/// Requests a switchover to a pod, unless it is the primary.
pub async fn make_primary(cluster: &Cluster, pod: &str) -> anyhow::Result<()> {
    let (from, _) = handover::next_turn(cluster).await?;
    if from != pod {
        handover::request(cluster, &from, pod).await?;
    }
    cluster.until("the pod is the primary", |seen| seen.primary() == Some(pod)).await.map(drop)
}

/// Drains one worker after another, as an upgrade of the nodes does. Only disruption budgets make it wait.
pub async fn drain_all(node: &Node, cluster: &Cluster, first: usize) -> anyhow::Result<()> {
    for worker in node.workers().iter().cycle().skip(first).take(node.workers().len()) {
        cluster.show(&["drain", worker.name(), "--delete-emptydir-data", "--timeout=6m"]).await?;
        cluster.show(&["uncordon", worker.name()]).await?;
    }
    Ok(())
}

/// Restarts all components, and waits until the instances are replaced.
pub async fn roll_out(cluster: &Cluster) -> anyhow::Result<()> {
    let before = cluster.see().await?;
    let patch = format!(r#"{{"spec":{{"restartedAt":"{:.0}"}}}}"#, Timestamp::now());
    cluster
        .show(&["patch", "multigrescluster", cluster.manifest.cluster, "--type=merge", "-p", &patch])
        .await?;
    all_are_replaced(cluster, &before).await
}

/// Kills a replica of the operator with SIGKILL.
pub async fn kill_replica(node: &Node, pod: &Pod) -> anyhow::Result<()> {
    node.workers()[worker_of(node, pod)?].kill_container(&container(pod, "operator")?).await
}

/// Kills all replicas of the operator with SIGKILL.
pub async fn kill_operator(node: &Node) -> anyhow::Result<()> {
    for pod in Api::<Pod>::namespaced(node.client(), OPERATOR_NAMESPACE).list(&ListParams::default()).await? {
        kill_replica(node, &pod).await?;
    }
    Ok(())
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(fault) => write!(f, "a node {fault}"),
            Self::Drains => f.write_str("all nodes drained in turn"),
            Self::Rollout => f.write_str("all components restarted"),
            Self::OperatorKilled => f.write_str("all replicas of the operator killed"),
        }
    }
}
