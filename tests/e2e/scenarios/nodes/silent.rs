//! A worker falls silent. The status says so long before Kubernetes does, and its primary serves nobody.

use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use testbed::{Direction, NodeFault, Peers};
use tokio::time::sleep;

use super::faults::{worker_of, worker_of_primary};
use super::{CLIENTS, WORKERS, layouts};
use crate::bench::{Bench, operator_is_scaled};
use crate::cluster::{Seen, patiently};
use crate::scenarios::backups::leading_pod;
use crate::scenarios::fences::OLDEST_READ;
use crate::scenarios::repository::server;

/// Each worker but that of the operator's leader dies in turn. Kubernetes notices that after 50 s.
pub async fn a_dead_node_is_named(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = layouts::quick_start(bench).await?;
    let leader = worker_of(&bench.node, &patiently(|| leading_pod(&bench.node)).await?)?;
    for victim in WORKERS.into_iter().filter(|worker| *worker != leader) {
        cluster.ready().await?;
        let has_backups = worker_of(&bench.node, &server(&cluster).await?)? == victim;
        let (name, began) = (format!("node {}", bench.node.workers()[victim].name()), Instant::now());
        bench.node.fail(victim, NodeFault::Killed).await?;
        let names = |seen: &Seen, type_| {
            seen.condition(type_)
                .is_some_and(|(_, reason, said)| reason == "NoAnswer" && said.contains(&name))
        };
        let is_named = |seen: &Seen| names(seen, "Ready") && names(seen, "BackedUp") == has_backups;
        let seen = cluster.within(Duration::from_secs(40), "the status names the node", is_named).await?;
        bench.report.time("From the death of a node to its name in the status", began.elapsed());
        bench.report.note(&format!("{:?} {:?}", seen.condition("Ready"), seen.condition("BackedUp")));
        let serves = |seen: &Seen| names(seen, "Ready") && seen.is("Available", "True");
        cluster.until("the others serve, and the node is still named", serves).await?;
        bench.node.bring_back(victim).await?;
        operator_is_scaled(&bench.node).await?;
    }
    cluster.ready().await?;
    bench.exits.excuse();
    Ok(())
}

/// A client on the primary's worker goes on reading. Between the nodes alone, only the operator can tell that primary.
pub async fn a_primary_without_its_network_closes(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, clients) = layouts::quick_start(bench).await?;
    for fault in [NodeFault::CutOff(Peers::OtherNodes, Direction::Both), NodeFault::Frozen] {
        let victim = worker_of_primary(&bench.node, &cluster).await?;
        let former = cluster.see().await?.primary().context("nobody leads")?.to_owned();
        bench.node.fail(victim, fault).await?;
        cluster.until("another primary", |seen| seen.primary().is_some_and(|pod| pod != former)).await?;
        sleep(2 * OLDEST_READ).await;
        let reads = clients.direct_reads();
        ensure!(reads.oldest < OLDEST_READ, "a node {fault}: {reads:?}");
        bench.node.bring_back(victim).await?;
        clients.until_steady(&CLIENTS).await?;
        operator_is_scaled(&bench.node).await?;
        bench
            .report
            .note(&format!("a node {fault}: {reads:?}; after its return: {:?}", clients.direct_reads()));
    }
    bench.exits.excuse();
    let anomalies = clients.anomalies().await?;
    ensure!(anomalies.is_empty(), "{anomalies:?}");
    Ok(())
}
