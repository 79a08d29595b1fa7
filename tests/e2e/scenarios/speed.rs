//! A benchmark of what users feel.

use std::fs;
use std::time::{Duration, Instant};

use anyhow::ensure;
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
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

pub async fn the_speed_is_measured(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let mut runs = Vec::new();
    for _ in 0..soak::repeats() {
        runs.push(measure(bench).await?);
        delete_namespace(&bench.node, NAMESPACE).await?;
    }
    for (index, figure) in FIGURES.iter().enumerate() {
        let value = median(runs.iter().map(|run| run[index]).collect());
        bench.report.note(&format!("{figure}: {value:.1}"));
    }
    Ok(())
}

async fn measure(bench: &Bench) -> anyhow::Result<[f64; FIGURES.len()]> {
    let cluster = Cluster::online(&bench.node, &bench.report, two_cells().within(NAMESPACE)).await?;
    let pods = cluster.api::<Pod>().list(&ListParams::default()).await?;
    ensure!(pods.iter().all(|pod| restarts(pod) == 0), "a container has crashed while the cluster started");
    let mut pauses = Vec::new();
    for _ in 0..3 {
        pauses.push(pause(&cluster).await?.as_secs_f64());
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

/// Moves the primary, and returns the time without writes.
async fn pause(cluster: &Cluster) -> anyhow::Result<Duration> {
    let (from, to) = next_turn(cluster).await?;
    let former = Consensus::ask(cluster).await?;
    cluster.journal.mark();
    request(cluster, &from, &to).await?;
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
