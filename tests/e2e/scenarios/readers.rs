//! Instances that serve reads and never lead.

use std::time::Duration;

use anyhow::{Context, ensure};
use kube::ResourceExt;
use tokio::time::sleep;

use super::failover::{another_term, kill_instance, primary};
use super::handover::{NAMESPACE, switch_in_turns, with_pools};
use crate::bench::{Bench, delete_namespace};
use crate::cluster::Cluster;
use crate::connection::Connection;
use crate::consensus::Consensus;
use crate::episode::Episode;
use crate::soak;

/// Name of the pool.
pub const READERS: &str = "reports";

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
    let episode = Episode::begin(&cluster, "failovers beside a reader").disrupting_all();
    for _ in 0..soak::repeats() {
        let (former, before) = (primary(&cluster).await?, Consensus::ask(&cluster).await?);
        kill_instance(&cluster, &bench.node, &former).await?;
        cluster.show(&["delete", "pod", &former, "--grace-period=1", "--wait=false"]).await?;
        another_term(&cluster, &before).await?;
        cluster.advance(5).await?;
        follows_without_a_vote(&cluster).await?;
    }
    only_the_reader_reads(&cluster).await?;
    episode.end(&cluster).await?;
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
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
    let uri = Connection::made(cluster.client(), &cluster.manifest).await?.reads.context("no uri_ro")?;
    let ask = r#"for _ in $(seq 10); do psql -XAt "$0" -c "select pg_postmaster_start_time()"; done"#;
    let answers = cluster.exec(&reader, &["sh", "-c", ask, &uri]).await?;
    let own = cluster.local_sql(&reader, "select pg_postmaster_start_time()").await?;
    ensure!(answers.lines().filter(|started| own.contains(started)).count() == 10, "{answers} and {own}");
    Ok(())
}
