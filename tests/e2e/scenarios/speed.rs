//! A benchmark of what users feel: clusters of revision 5, whose pods are those of 2c53765c, in turns with the newest.

use std::fs;
use std::time::{Duration, Instant};

use anyhow::ensure;
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use multigres_crds::revision::{NEWEST, REVISION_5};
use tokio::time::sleep;

use super::failover::{another_term, primary};
use super::handover::{NAMESPACE, next_turn, request};
use super::replicas::restarts;
use super::sizing::median;
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::Cluster;
use crate::connection::Connection;
use crate::consensus::Consensus;
use crate::soak;

const FIGURES: [&str; 5] = [
    "from apply to the first write, s",
    "without writes while the primary moves, s",
    "CPU of the idle machine, millicores",
    "`pgbench -S` through a gateway, 1/s",
    "CPU of the machine for each of these, µs",
];
const IDLE: Duration = Duration::from_secs(30);
const LOAD: Duration = Duration::from_secs(15);

pub async fn revisions_are_compared(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let mut runs = [Vec::new(), Vec::new()];
    for _ in 0..soak::repeats() {
        for (revision, runs) in [REVISION_5, NEWEST].into_iter().zip(&mut runs) {
            runs.push(measure(bench, revision).await?);
            delete_namespace(&bench.node, NAMESPACE).await?;
        }
    }
    for (index, figure) in FIGURES.iter().enumerate() {
        let [old, new] = runs.each_ref().map(|runs| median(runs.iter().map(|run| run[index]).collect()));
        bench
            .report
            .note(&format!("{figure}: {old:.1} with revision 5, {new:.1} with {NEWEST}: {:.2}", new / old));
    }
    Ok(())
}

async fn measure(bench: &Bench, revision: i32) -> anyhow::Result<[f64; FIGURES.len()]> {
    let mut manifest = two_cells().within(NAMESPACE);
    manifest.text =
        manifest.text.replacen("\nspec:\n", &format!("\nspec:\n  workloadRevision: {revision}\n"), 1);
    let cluster = Cluster::online(&bench.node, &bench.report, manifest).await?;
    let pods = cluster.api::<Pod>().list(&ListParams::default()).await?;
    ensure!(pods.iter().all(|pod| restarts(pod) == 0), "a container has crashed while the cluster started");
    let mut pauses = Vec::new();
    for _ in 0..3 {
        pauses.push(pause(&cluster, revision).await?.as_secs_f64());
    }
    cluster.report.note(&format!("pauses: {pauses:.1?}"));
    cluster.journal.stop();

    let primary = primary(&cluster).await?;
    let (machine, began) = (machine_cpu()?, Instant::now());
    sleep(IDLE).await;
    let idle = (machine_cpu()? - machine) * 1e3 / began.elapsed().as_secs_f64();

    cluster.local_pgbench(&primary, &["--initialize"]).await?;
    let host = Connection::made(cluster.client(), &cluster.manifest).await?.host;
    let url = format!("postgresql://postgres@{host}/{}", cluster.manifest.database);
    let machine = machine_cpu()?;
    let rate =
        cluster.rate(&primary, &url, &["-nS", "--client=8", &format!("--time={}", LOAD.as_secs())]).await?;
    let each = (machine_cpu()? - machine) * 1e6 / (rate * LOAD.as_secs_f64());
    Ok([cluster.first_write.as_secs_f64(), median(pauses), idle, rate, each])
}

/// Moves the primary as the operator of a revision does, and returns the time without writes.
async fn pause(cluster: &Cluster, revision: i32) -> anyhow::Result<Duration> {
    let (from, to) = next_turn(cluster).await?;
    let former = Consensus::ask(cluster).await?;
    cluster.journal.mark();
    if revision == REVISION_5 {
        cluster.show(&["delete", "pod", &from, "--wait=false"]).await?;
    } else {
        request(cluster, &from, &to).await?;
    }
    another_term(cluster, &former).await?;
    cluster.advance(20).await?;
    cluster.settled().await?;
    Ok(cluster.journal.record().longest.length)
}

/// Seconds for which the machine has run programs. Probes cost most outside of their container.
fn machine_cpu() -> anyhow::Result<f64> {
    let stat = fs::read_to_string("/proc/stat")?;
    let ticks: Vec<f64> =
        stat.split_whitespace().skip(1).take(7).map(str::parse).collect::<Result<_, _>>()?;
    // The fourth and fifth number are idle times.
    Ok((ticks.iter().sum::<f64>() - ticks[3] - ticks[4]) / 100.0)
}
