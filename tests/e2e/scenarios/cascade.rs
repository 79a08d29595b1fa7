//! A standby that streams from another standby. Orchestrators take it for healthy, but it acknowledges no commit.

use anyhow::{Context, ensure};
use kube::ResourceExt;

use crate::bench::Bench;
use crate::cluster::Seen;
use crate::episode::Episode;

/// A standby starts with the address of the other one, as if it had missed a handover.
pub async fn a_standby_that_missed_a_handover_follows_the_primary(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let before = cluster.see().await?;
    let primary = before.primary().context("there is a primary")?;
    let mut standbys = before.pods.iter().filter(|pod| pod.name_any() != primary);
    let (pod, other) = standbys.next().zip(standbys.next()).context("there are two standbys")?;
    let (name, other) = (pod.name_any(), other.name_any());
    let episode = Episode::begin(cluster, "a standby streams from another one");
    let edit = format!(
        "cd /data/pg_data && sed -i 's/host={primary}[.]/host={other}./' postgresql.auto.conf && cat postgresql.auto.conf"
    );
    let settings = cluster.shell_beside_postgres(&name, &edit).await?;
    ensure!(settings.contains(&other), "the source was not changed: {settings}");
    cluster.show(&["delete", "pod", &name]).await?;
    let is_replaced = |seen: &Seen| seen.pod(&name).is_some_and(|new| new.uid() != pod.uid());
    cluster.until("the standby has a new pod", is_replaced).await?;
    cluster.until("the cluster is not Ready", |seen| !seen.is("Ready", "True")).await?;
    cluster.ready().await?;
    let source = cluster.local_sql(&name, "select sender_host from pg_stat_wal_receiver").await?;
    ensure!(source.contains(primary), "the cluster is Ready, but {name} streams from {source}");
    episode.end(cluster).await
}
