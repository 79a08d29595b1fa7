//! A database of over 5 GB with its default parameters, under pgbench and bulk loads.

use std::convert::Infallible;
use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use serde_json::json;
use testbed::Node;
use tokio::time::{sleep, timeout};

use super::{COPIED, RECOVERY, REWIND, events, slowly};
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::{Cluster, Manifest, Seen};
use crate::episode::Episode;
use crate::scenarios::elections::faults::Step::{Crash, Down, Up, Writes};
use crate::scenarios::elections::faults::Voter::Primary;
use crate::scenarios::elections::faults::{Trial, VOTERS, bulk};
use crate::scenarios::failover::primary;

pub const NAMESPACE: &str = "large";
const THROTTLED: Duration = Duration::from_secs(185);
const HEALING: Duration = Duration::from_mins(15);
/// Adds half a gigabyte.
const BALLAST: &str = "create table if not exists ballast (filler text); \
                       insert into ballast select repeat(md5(i::text), 60) from generate_series(1, 262144) i";

pub async fn a_large_busy_database_heals(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let cluster = Cluster::online(&bench.node, &bench.report, manifest()).await?;
    let first = primary(&cluster).await?;
    cluster.local_pgbench(&first, &["--initialize", "--scale=10"]).await?;
    for _ in 0..10 {
        cluster.local_sql(&first, BALLAST).await?;
    }
    let size = cluster.local_sql(&first, "select pg_database_size(current_database())").await?;
    let bytes: u64 =
        size.split_whitespace().find_map(|word| word.parse().ok()).context("psql shows no size")?;
    bench.report.note(&format!("the database has {} MiB", bytes >> 20));
    ensure!(bytes >= 5 << 30, "the database is too small");
    let (copied, mut rounds) = (copies(&cluster).await?, 0);
    tokio::select! {
        healed = Box::pin(suffer(&cluster, &bench.node)) => healed?,
        never = work(&cluster, &mut rounds) => match never {},
    }
    bench.report.note(&format!("{rounds} rounds of pgbench and a bulk load have succeeded"));
    ensure!(rounds > 3, "the database was not busy");
    ensure!(copies(&cluster).await? == copied, "an instance was copied from a backup");
    let ended = events(&cluster, "PodEvicted").await? + &events(&cluster, "PodDeleted").await?;
    ensure!(!ended.contains("for a minute"), "an instance was taken for lost: {ended}");
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
}

/// The sample, with 1Gi of memory and volumes of 20Gi on the disk.
fn manifest() -> Manifest {
    let manifest = two_cells().within(NAMESPACE);
    let text = manifest
        .text
        .replace("storageClassName: limited, ", "")
        .replace("1000Mi", "20Gi")
        .replace("64Mi", "1Gi");
    Manifest { text, ..manifest }
}

async fn copies(cluster: &Cluster) -> anyhow::Result<Vec<String>> {
    let mut times = Vec::new();
    for pod in cluster.see().await?.pods {
        times.push(cluster.shell_beside_postgres(&pod.metadata.name.unwrap_or_default(), COPIED).await?);
    }
    Ok(times)
}

/// Runs pgbench beside a bulk load of 50 MB, again and again, and counts the rounds that succeed.
async fn work(cluster: &Cluster, rounds: &mut u32) -> Infallible {
    loop {
        let round = async {
            let (seen, load) = (cluster.see().await?, bulk(45_000));
            let pod = seen.primary().unwrap_or("none");
            let options = ["--no-vacuum", "--client=4", "--rate=100", "--time=10"];
            tokio::try_join!(cluster.local_pgbench(pod, &options), cluster.local_sql(pod, &load))
        };
        match timeout(Duration::from_mins(1), round).await {
            Ok(Ok(_)) => *rounds += 1,
            _ => sleep(Duration::from_secs(2)).await,
        }
    }
}

async fn suffer(cluster: &Cluster, node: &Node) -> anyhow::Result<()> {
    let healed = || cluster.within(HEALING, "the cluster has healed", Seen::is_settled);
    let episode = Episode::begin(cluster, "a rollout of a large database");
    let restart = json!({"spec": {"restartedAt": Time(Timestamp::now())}}).to_string();
    cluster
        .show(&["patch", "multigrescluster", cluster.manifest.cluster, "--type=merge", "-p", &restart])
        .await?;
    healed().await?;
    episode.end(cluster).await?;

    let trial = Trial::of(cluster, node, "the primary of a large database dies, and returns").await?;
    trial.sql(Primary, BALLAST).await?;
    trial.run(&[Down(Primary), Writes]).await?;
    tokio::try_join!(slowly(&trial, REWIND, THROTTLED), trial.run(&[Up(Primary)]))?;
    healed().await?;
    trial.end_after(&[]).await?;

    let trial = Trial::of(cluster, node, "all instances of a large database crash").await?;
    trial.sql(Primary, "checkpoint").await?;
    trial.sql(Primary, BALLAST).await?;
    let crashes = VOTERS.map(Crash);
    tokio::try_join!(slowly(&trial, RECOVERY, THROTTLED), trial.run(&crashes))?;
    healed().await?;
    trial.end_after(&[]).await
}
