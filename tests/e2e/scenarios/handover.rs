//! Planned changes of the primary, during which no statement fails.

use anyhow::{Context, ensure};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use serde_json::json;

use super::failover::{another_primary, primary};
use super::readers::READERS;
use super::rollout::rolled_out;
use crate::bench::{Bench, STAYS, delete_namespace, two_cells};
use crate::cluster::{Cluster, Manifest, Seen};
use crate::episode::Episode;
use crate::patients::Patients;
use crate::soak;

pub const NAMESPACE: &str = "handovers";

pub async fn the_primary_moves_without_a_failed_statement(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let episode = Episode::begin(cluster, "switchovers in a row");
    switch_in_turns(cluster, soak::repeats().max(3)).await?;
    episode.end(cluster).await
}

/// Makes each instance that can lead the primary in turn, while patient clients write.
pub async fn switch_in_turns(cluster: &Cluster, times: usize) -> anyhow::Result<()> {
    let patients = Patients::start(cluster.journal.gateway()).await?;
    for _ in 0..times {
        let (from, to) = next_turn(cluster).await?;
        request(cluster, &from, &to).await?;
        let successor = another_primary(cluster, &from).await?;
        ensure!(successor.primary() == Some(&to), "{:?} leads instead of {to}", successor.primary());
        cluster.advance(20).await?;
    }
    patients.finish(&cluster.report, &format!("{times} switchovers")).await.map(drop)
}

/// The primary and the voter after it, once the cluster is Ready.
pub async fn next_turn(cluster: &Cluster) -> anyhow::Result<(String, String)> {
    let seen = cluster.until("the cluster is Ready", |seen| seen.is("Ready", "True")).await?;
    let from = seen.primary().context("nobody leads")?;
    let voters = seen.pods.iter().map(ResourceExt::name_any).filter(|pod| !pod.contains(READERS));
    Ok((from.to_owned(), voters.cycle().skip_while(|pod| pod != from).nth(1).context("no standby")?))
}

pub async fn request(cluster: &Cluster, from: &str, to: &str) -> anyhow::Result<()> {
    let request = json!({"spec": {"switchover": {"at": Time(Timestamp::now()), "from": from, "to": to}}});
    let (name, request) = (cluster.manifest.cluster, request.to_string());
    cluster.show(&["patch", "multigrescluster", name, "--type=merge", "-p", &request]).await.map(drop)
}

/// Two voters in two cells hand over beside a stalled consumer of changes. They are rolled out although they are only two,
/// and the primary returns to its preferred cell.
pub async fn two_voters_are_rolled_out(bench: &mut Bench) -> anyhow::Result<()> {
    let pools = [("replica", "us-east-1", "east"), ("replica", "us-west-2", "west")];
    let mut cluster =
        Cluster::online(&bench.node, &bench.report, with_pools("MULTI_CELL_AT_LEAST_2", &pools)).await?;
    let episode = Episode::begin(&cluster, "switchovers between two voters");
    stall_a_consumer(&cluster).await?;
    switch_in_turns(&cluster, soak::repeats().max(4)).await?;
    episode.end(&cluster).await?;

    let patients = Patients::start(cluster.journal.gateway()).await?;
    rolled_out(&mut cluster, "a rollout of two voters", &[("cpu: 20m", "cpu: 25m")]).await?;
    let cell = |seen: &Seen| seen.shard()?.status.clone()?.primary_cell;
    let other = if cell(&cluster.settled().await?).as_deref() == Some("us-east-1") {
        "us-west-2"
    } else {
        "us-east-1"
    };
    cluster.change(&[(STAYS, &format!("primaryPreference: {{cells: [{other}], afterSeconds: 10}}"))]).await?;
    cluster.until("the primary is in its cell", |seen| cell(seen).as_deref() == Some(other)).await?;
    cluster.advance(20).await?;
    patients.finish(&cluster.report, "a rollout of two voters, and a failback").await?;
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
}

/// Starts a consumer of the primary's changes that confirms none. With two voters, nobody else could end the wait for it.
async fn stall_a_consumer(cluster: &Cluster) -> anyhow::Result<()> {
    const STALL: &str = r#"PGPASSWORD=$(cat "$POSTGRES_PASSWORD_FILE"); export PGPASSWORD
        pg_recvlogical --dbname="$0" --slot=stalled --create-slot
        pg_recvlogical --dbname="$0" --slot=stalled --start --no-loop --file=/dev/null >/dev/null 2>&1 &
        until psql -XAt "$0" -c 'select active from pg_replication_slots' | grep -q t; do kill -0 $!; sleep 1; done
        kill -STOP $!"#;
    cluster.exec(&primary(cluster).await?, &["sh", "-ec", STALL, &cluster.local_url()]).await.map(drop)
}

/// The sample with a durability policy, and with pools of one instance: their types, cells and names.
pub fn with_pools(policy: &str, pools: &[(&str, &str, &str)]) -> Manifest {
    let sample = two_cells().within(NAMESPACE);
    let head = sample.text.split("        pools:\n").next().unwrap_or_default();
    let rest = "dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, \
                postgres: {resources: {requests: {cpu: 20m}}}, multipooler: {resources: {requests: {cpu: 10m}}}";
    let pool = |(type_, cell, name): &(&str, &str, &str)| {
        format!("{{type: {type_}, cell: {cell}, name: {name}, {rest}}}")
    };
    let pools = pools.iter().map(pool).collect::<Vec<_>>().join(", ");
    let text = format!(
        "{head}        durabilityPolicy: {policy}
        tableGroups:
        - {{name: default, partitioning: {{shards: 1}}, shardTemplate: {{pools: [{pools}]}}}}
"
    );
    Manifest { text, ..sample }
}
