//! The benchmark of a failover. It also runs on earlier builds.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::ListParams;
use testbed::NodeFault;
use tokio::time::{sleep, timeout};

use super::faults::{make_primary, worker_of, worker_of_primary};
use super::layouts;
use crate::bench::{Bench, operator_is_scaled};
use crate::cluster::patiently;
use crate::history::Clients;
use crate::scenarios::backups::leading_pod;
use crate::soak;

/// Longest time for which a node stays down. A pause of this length has not ended.
const DOWN: Duration = Duration::from_mins(1);

/// The primary's node dies under two clients of a gateway on another node. One opens new sessions, and one keeps its own.
/// In every third round, the operator's leader dies with that node.
pub async fn the_pause_is_measured(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = layouts::one_cell(bench).await?;
    for round in 1..=soak::rounds(3) {
        let seen = cluster.settled().await?;
        let leader = patiently(|| leading_pod(&bench.node)).await?;
        let (leader, leader_dies) = (worker_of(&bench.node, &leader).ok(), round % 3 == 0);
        let fitting =
            seen.pods.iter().filter(|pod| (worker_of(&bench.node, pod).ok() == leader) == leader_dies);
        if let Some(pod) = fitting.map(ResourceExt::name_any).min_by_key(|pod| seen.primary() != Some(pod)) {
            make_primary(&cluster, &pod).await?;
        }
        cluster.settled().await?;
        let victim = worker_of_primary(&bench.node, &cluster).await?;
        bench.report.note(&format!("the operator's leader dies too: {}", leader == Some(victim)));
        let gateways = ListParams::default().labels("multigres.com/component=multigateway");
        let gateways = cluster.api::<Pod>().list(&gateways).await?;
        let spared = |pod: &Pod| {
            let worker = worker_of(&bench.node, pod).ok().filter(|worker| *worker != victim)?;
            Some((worker, address(pod)?))
        };
        let (worker, address) = gateways.iter().find_map(spared).context("no gateway is spared")?;
        let gateway = cluster.journal.gateway().at(bench.node.workers_mut()[worker].forward(address)?);
        let clients = Clients::with_patient(vec![gateway; 2], &[1]).await?;
        clients.until_steady(&[0, 1]).await?;

        let began = Instant::now();
        bench.node.fail(victim, NodeFault::Killed).await?;
        sleep(Duration::from_secs(3)).await;
        drop(timeout(DOWN, clients.until_steady(&[0, 1])).await);
        bench.report.time("New sessions without writes", clients.longest_pause(&[0], began));
        bench.report.time("Kept sessions without writes", clients.longest_pause(&[1], began));
        bench.node.bring_back(victim).await?;
        operator_is_scaled(&bench.node).await?;
        bench.exits.excuse();
        let anomalies = clients.anomalies().await?;
        ensure!(anomalies.is_empty(), "{anomalies:?}");
    }
    Ok(())
}

fn address(gateway: &Pod) -> Option<SocketAddr> {
    let mut ports = gateway.spec.as_ref()?.containers.first()?.ports.iter().flatten();
    let port = ports.find(|port| port.name.as_deref() == Some("postgres"))?.container_port;
    Some(SocketAddr::new(gateway.status.as_ref()?.pod_ip.as_ref()?.parse().ok()?, port.try_into().ok()?))
}
