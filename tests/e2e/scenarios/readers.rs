//! Instances that serve reads and never lead.

use std::time::Duration;

use anyhow::{Context, ensure};
use kube::ResourceExt;
use testbed::Node;
use tokio::time::{sleep, timeout};

use super::failover::{kill_instance, primary};
use super::handover::{NAMESPACE, switch_in_turns, with_pools};
use crate::bench::{Bench, delete_namespace};
use crate::cluster::{Cluster, PATIENCE, Seen};
use crate::connection::Connection;
use crate::consensus::Consensus;
use crate::episode::Episode;
use crate::soak;

/// Name of the pool.
pub const READERS: &str = "reports";
const QUERIES: usize = 10;

pub async fn a_reader_follows_each_primary(bench: &mut Bench) -> anyhow::Result<()> {
    let pools = [
        ("replica", "us-east-1", "first"),
        ("replica", "us-east-1", "second"),
        ("replica", "us-west-2", "third"),
        ("readOnly", "us-west-2", READERS),
    ];
    let cluster = Cluster::online(&bench.node, &bench.report, with_pools("AT_LEAST_2", &pools)).await?;
    switch_in_turns(&cluster, 1).await?;
    only_the_reader_reads(&cluster).await?;
    a_lagging_reader_is_dropped(&cluster).await?;
    let episode = Episode::begin(&cluster, "failovers beside a reader").disrupting_all();
    let (mut failovers, mut returns) = (0, 0);
    while failovers < soak::repeats() {
        if lose_the_primary(&cluster, &bench.node).await? {
            failovers += 1;
        } else {
            returns += 1;
        }
        ensure!(returns <= failovers + 3, "the primary is always back before an election");
        follows_without_a_vote(&cluster).await?;
    }
    only_the_reader_reads(&cluster).await?;
    episode.end(&cluster).await?;
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
}

/// Returns true after an election. A primary that is back before it goes on in its term.
async fn lose_the_primary(cluster: &Cluster, node: &Node) -> anyhow::Result<bool> {
    let (former, before) = (primary(cluster).await?, Consensus::ask(cluster).await?);
    let uid = |seen: &Seen| seen.pod(&former).and_then(ResourceExt::uid);
    let killed = uid(&cluster.see().await?);
    kill_instance(cluster, node, &former).await?;
    cluster.show(&["delete", "pod", &former, "--grace-period=1", "--wait=false"]).await?;
    cluster.until("the pod is gone", |seen| uid(seen) != killed).await?;
    cluster.advance(5).await?;
    cluster.settled().await?;
    Ok(Consensus::ask(cluster).await?.number.0 > before.number.0)
}

/// The reader has all writes, and commits do not count it. Returns its pod.
async fn follows_without_a_vote(cluster: &Cluster) -> anyhow::Result<String> {
    // This also compares the size of the cohort with the number of voters.
    let seen = cluster.settled().await?;
    let reader = seen.pods.iter().map(ResourceExt::name_any).find(|pod| pod.contains(READERS));
    let reader = reader.context("no reader")?;
    cluster.copied_to(&reader).await?;
    let voters =
        cluster.local_sql(seen.primary().context("nobody leads")?, "show synchronous_standby_names").await?;
    ensure!(voters.contains("us-") && !voters.contains("-RO"), "{voters}");
    Ok(reader)
}

/// The reader gets all reads, although a standby is nearer.
async fn only_the_reader_reads(cluster: &Cluster) -> anyhow::Result<()> {
    let reader = follows_without_a_vote(cluster).await?;
    // Gateways learn the lag of an instance every five seconds.
    sleep(Duration::from_secs(6)).await;
    let answers = answers_of(cluster, &reader).await?;
    ensure!(answers == QUERIES, "the reader answered {answers} of {QUERIES} queries");
    Ok(())
}

/// Standbys take over while the reader replays nothing.
async fn a_lagging_reader_is_dropped(cluster: &Cluster) -> anyhow::Result<()> {
    let reader = follows_without_a_vote(cluster).await?;
    cluster.local_sql(&reader, "select pg_wal_replay_pause()").await?;
    let dropped = async {
        while answers_of(cluster, &reader).await? > 0 {
            sleep(Duration::from_secs(2)).await;
        }
        anyhow::Ok(())
    };
    timeout(PATIENCE, dropped).await.context("the reader still gets queries")??;
    cluster.local_sql(&reader, "select pg_wal_replay_resume()").await.map(drop)
}

/// Sends queries to the port for reads, each in a new session, and counts those that a pod answers. None may fail.
async fn answers_of(cluster: &Cluster, pod: &str) -> anyhow::Result<usize> {
    const STARTED: &str = "select pg_postmaster_start_time()";
    let uri = Connection::made(cluster.client(), &cluster.manifest).await?.reads.context("no uri_ro")?;
    let ask = format!(r#"for _ in $(seq {QUERIES}); do psql -XAt "$0" -c "{STARTED}"; done"#);
    let answers = cluster.exec(pod, &["sh", "-ec", &ask, &uri]).await?;
    let own = cluster.local_sql(pod, STARTED).await?;
    Ok(answers.lines().filter(|started| own.contains(started)).count())
}
