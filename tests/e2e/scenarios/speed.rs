//! A benchmark of what users feel.

use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use serde_json::json;
use tokio::time::sleep;

use super::backups::{completed, request as request_backup};
use super::copies::fill;
use super::failover::{another_term, container, postmaster, primary};
use super::handover::{NAMESPACE, next_turn, request};
use super::replicas::restarts;
use super::repository::{alone, copy_of, on_a_volume};
use super::sizing::median;
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::Cluster;
use crate::connection::Connection;
use crate::consensus::Consensus;
use crate::soak;

const FIGURES: [&str; 7] = [
    "from apply to the first write, s",
    "from apply to Ready, s",
    "without writes after a killed postmaster, s",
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
    let began = Instant::now();
    let cluster = Cluster::online(&bench.node, &bench.report, two_cells().within(NAMESPACE)).await?;
    let ready = began.elapsed().as_secs_f64();
    let pods = cluster.api::<Pod>().list(&ListParams::default()).await?;
    ensure!(pods.iter().all(|pod| restarts(pod) == 0), "a container has crashed while the cluster started");
    let (mut pauses, mut crashes) = (Vec::new(), Vec::new());
    for _ in 0..3 {
        crashes.push(crash(bench, &cluster).await?.as_secs_f64());
        pauses.push(pause(&cluster).await?.as_secs_f64());
    }
    cluster.report.note(&format!("pauses of switchovers: {pauses:.1?}, of crashes: {crashes:.1?}"));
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
    Ok([cluster.first_write.as_secs_f64(), ready, median(crashes), median(pauses), idle, rate, each])
}

/// Takes full backups of 300 MB, and restores another cluster from the last one.
pub async fn copies_are_timed(bench: &mut Bench) -> anyhow::Result<()> {
    let source = alone(bench, on_a_volume("large")).await?;
    fill(&source, 100, 3_000).await?;
    let mut backups = Vec::new();
    for turn in 0..3 {
        let began = Instant::now();
        completed(&source, &request_backup(&source, &format!("turn-{turn}"), json!({"type": "full"})).await?)
            .await?;
        backups.push(began.elapsed().as_secs_f64());
    }
    bench.report.note(&format!("from the request of a backup to its end, s: {backups:.1?}"));
    let copy = Cluster::serving(&bench.node, &bench.report, copy_of(&source, "")).await?;
    bench.report.note(&format!(
        "from apply of a restore to the first write, s: {:.1}",
        copy.first_write.as_secs_f64()
    ));
    drop((source, copy));
    bench.discard_cluster().await
}

/// Kills the primary's postmaster, and returns the time without writes.
async fn crash(bench: &Bench, cluster: &Cluster) -> anyhow::Result<Duration> {
    let pod = cluster.api::<Pod>().get(&primary(cluster).await?).await?;
    let processes = bench.node.processes(&container(&pod, "pgctld")?).await?;
    cluster.journal.mark();
    bench.node.signal("KILL", &postmaster(&processes).context("no postmaster")?).await?;
    cluster.advance(20).await?;
    cluster.settled().await?;
    Ok(cluster.journal.record().longest.length)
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
