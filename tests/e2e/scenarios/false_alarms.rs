//! A healthy database looks broken for a while, and no repair begins.

use std::time::{Duration, Instant};

use anyhow::ensure;
use futures::future::try_join_all;
use kube::ResourceExt;
use tokio::time::sleep;

use super::failover::primary;
use crate::bench::Bench;
use crate::cluster::{Cluster, Seen};
use crate::episode::Episode;

fn uids(seen: &Seen) -> Vec<Option<String>> {
    seen.pods.iter().map(ResourceExt::uid).collect()
}

/// Stops all processes of PostgreSQL in these pods for a time. A container may end meanwhile.
async fn stall(cluster: &Cluster, pods: &[String], time: Duration) -> anyhow::Result<()> {
    // The postmaster may start a process while the first signal is sent.
    let stop = "pkill -STOP -x postgres; pkill -STOP -x postgres";
    try_join_all(pods.iter().map(|pod| cluster.shell_beside_postgres(pod, stop))).await?;
    sleep(time).await;
    for pod in pods {
        drop(cluster.shell_beside_postgres(pod, "pkill -CONT -x postgres").await);
    }
    Ok(())
}

/// The first lock makes the poolers repeat an old position, and the second one is in the way of the test commit. A short stall of
/// the standbys starts such a test in any case.
pub async fn a_primary_behind_locks_stays(bench: &mut Bench) -> anyhow::Result<()> {
    const LOCK: &str = "begin; lock multigres.current_rule, pg_largeobject; select pg_sleep(75); commit";
    let (cluster, _) = bench.cluster().await?;
    let (leader, before) = (primary(cluster).await?, cluster.see().await?);
    let standbys: Vec<String> =
        before.pods.iter().map(ResourceExt::name_any).filter(|pod| *pod != leader).collect();
    let episode =
        Episode::begin(cluster, "locks on the tables of the poolers and of the test commit").disrupting_all();
    let alarm = async {
        sleep(Duration::from_secs(3)).await;
        stall(cluster, &standbys, Duration::from_secs(6)).await?;
        cluster.advance(20).await?;
        cluster.until("the lock ends", |seen| seen.shard_reports("CommitsHang")).await
    };
    tokio::select! {
        locked = cluster.local_sql(&leader, LOCK) => drop(locked?),
        seen = alarm => anyhow::bail!("a lock raises an alarm: {:?}", seen?.condition("Ready")),
    }
    episode.end(cluster).await?;
    let after = cluster.see().await?;
    ensure!(uids(&after) == uids(&before) && after.primary() == Some(&leader), "an instance was replaced");
    Ok(())
}

/// Shared storage stalls for longer than the watchdogs wait. Each server starts again in its pod. Only a former primary whose pooler
/// deadlocks afterwards may get a new one.
pub async fn a_stall_of_all_volumes_passes(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let before = cluster.see().await?;
    let pods: Vec<String> = before.pods.iter().map(ResourceExt::name_any).collect();
    let evictions = async || {
        let notes = cluster.kubectl(&["get", "events", "-o", "custom-columns=:.message"]).await?;
        anyhow::Ok(Vec::from_iter(
            notes.lines().filter(|note| note.contains(" for a minute")).map(str::to_owned),
        ))
    };
    let earlier = evictions().await?;
    let episode = Episode::begin(cluster, "all instances stall for 45 s").disrupting_all();
    // While their own sessions still answer, the poolers ask for a start, and are told that the server runs already.
    let first = r#"read -r pid <"$PGDATA/postmaster.pid"; kill -s STOP "$pid"; sleep 12"#;
    try_join_all(pods.iter().map(|pod| cluster.shell_beside_postgres(pod, first))).await?;
    stall(cluster, &pods, Duration::from_secs(33)).await?;
    let ended = Instant::now();
    cluster.advance(1).await?;
    cluster.report.time("From the end of the stall to the next write", ended.elapsed());
    let after = cluster.ready().await?;
    cluster.report.time("From the end of the stall to Ready", ended.elapsed());
    episode.end(cluster).await?;
    let replaced = uids(&after).into_iter().filter(|uid| !uids(&before).contains(uid)).count();
    let now = evictions().await?;
    ensure!(
        replaced <= 1 && now.len() == earlier.len(),
        "{replaced} instances have needed new pods: {now:?}"
    );
    Ok(())
}
