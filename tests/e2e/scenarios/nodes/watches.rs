//! The watches with which gateways and orchestrators follow the topology. A lost one causes no error.

use std::time::Instant;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use multigres_crds::labels::{self, Component};
use testbed::Node;

use crate::cluster::{Cluster, INTERVAL, PATIENCE};
use crate::metrics::scrape;

const METRICS_PORT: u16 = 2381;
const WATCHES: &str = "etcd_debugging_mvcc_watcher_total ";

/// Number of watches that the members of etcd serve.
pub async fn count(node: &Node, cluster: &Cluster) -> anyhow::Result<u32> {
    let members =
        ListParams::default().labels(&format!("{}={}", labels::COMPONENT, Component::Etcd.as_str()));
    let mut total = 0;
    for pod in cluster.api::<Pod>().list(&members).await? {
        let address = pod.status.and_then(|status| status.pod_ip).context("a member has no address")?;
        let metrics = scrape(node.forward(address.parse()?, METRICS_PORT)?).await?;
        let line = metrics.lines().find_map(|line| line.strip_prefix(WATCHES));
        total += line.context("etcd counts no watches")?.parse::<u32>()?;
    }
    ensure!(total > 0, "nothing watches the topology");
    Ok(total)
}

/// Waits until there are as many watches as before.
pub async fn until(node: &Node, cluster: &Cluster, before: u32) -> anyhow::Result<()> {
    let began = Instant::now();
    loop {
        let now = count(node, cluster).await?;
        if now >= before {
            return Ok(());
        }
        ensure!(began.elapsed() < PATIENCE, "only {now} of {before} watches of the topology are left");
        tokio::time::sleep(INTERVAL * 8).await;
    }
}
