//! Planned changes of the primary, during which no statement fails.

use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use serde_json::json;
use tokio::time::sleep;

use super::failover::another_primary;
use super::rollout::rolled_out;
use crate::bench::{Bench, STAYS, delete_namespace, two_cells};
use crate::cluster::{Cluster, Manifest};
use crate::connection::Connection;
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
        let seen = cluster.until("the cluster is Ready", |seen| seen.is("Ready", "True")).await?;
        let from = seen.primary().context("nobody leads")?;
        let voters = seen.pods.iter().map(ResourceExt::name_any).filter(|pod| !pod.contains("reports"));
        let to = voters.cycle().skip_while(|pod| pod != from).nth(1).context("no standby")?;
        let request = json!({"spec": {"switchover": {"at": Time(Timestamp::now()), "from": from, "to": to}}});
        let (name, request) = (cluster.manifest.cluster, request.to_string());
        cluster.show(&["patch", "multigrescluster", name, "--type=merge", "-p", &request]).await?;
        let successor = another_primary(cluster, from).await?;
        ensure!(successor.primary() == Some(&to), "{:?} leads instead of {to}", successor.primary());
        cluster.advance(20).await?;
    }
    patients.finish(&cluster.report, &format!("{times} switchovers")).await.map(drop)
}

/// Two voters in two cells and a reader. The reader follows each primary and answers the reads, but never votes. The
/// voters are rolled out although they are only two, and the primary returns to its preferred cell.
pub async fn two_voters_and_a_reader_are_rolled_out(bench: &mut Bench) -> anyhow::Result<()> {
    let mut cluster = Cluster::online(&bench.node, &bench.report, pair_with_reader()).await?;
    let episode = Episode::begin(&cluster, "switchovers between two voters");
    for _ in 0..soak::repeats().max(2) {
        switch_in_turns(&cluster, 1).await?;
        only_the_reader_reads(&cluster).await?;
    }
    episode.end(&cluster).await?;

    let patients = Patients::start(cluster.journal.gateway()).await?;
    rolled_out(&mut cluster, "a rollout of two voters", &[("cpu: 20m", "cpu: 25m")]).await?;
    let former = cluster.settled().await?.shard().and_then(|shard| shard.status.clone()?.primary_cell);
    let other = if former.as_deref() == Some("us-east-1") { "us-west-2" } else { "us-east-1" };
    cluster.change(&[(STAYS, &format!("primaryPreference: {{cells: [{other}], afterSeconds: 10}}"))]).await?;
    cluster
        .until("the primary is in its cell", |seen| seen.primary().is_some_and(|pod| pod.contains(other)))
        .await?;
    only_the_reader_reads(&cluster).await?;
    patients.finish(&cluster.report, "a rollout of two voters, and a failback").await?;
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
}

fn pair_with_reader() -> Manifest {
    let sample = two_cells().within(NAMESPACE);
    let head = sample.text.split("        pools:\n").next().unwrap_or_default();
    let rest = "dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, \
                postgres: {resources: {requests: {cpu: 20m}}}, multipooler: {resources: {requests: {cpu: 10m}}}";
    let text = format!(
        "{head}        durabilityPolicy: MULTI_CELL_AT_LEAST_2
        tableGroups:
        - name: default
          partitioning: {{shards: 1}}
          shardTemplate:
            pools:
            - {{type: replica, cell: us-east-1, name: us-east-1, {rest}}}
            - {{type: replica, cell: us-west-2, name: us-west-2, {rest}}}
            - {{type: readOnly, cell: us-west-2, name: reports, {rest}}}
"
    );
    Manifest { text, ..sample }
}

/// The reader has all writes, and gets all reads, although a standby is nearer. Commits do not count it.
async fn only_the_reader_reads(cluster: &Cluster) -> anyhow::Result<()> {
    let seen = cluster.settled().await?;
    let primary = seen.primary().context("nobody leads")?;
    let reader = seen.pods.iter().find(|pod| pod.name_any().contains("reports")).context("no reader")?;
    cluster.copied_to(&reader.name_any()).await?;
    let voters = cluster.local_sql(primary, "show synchronous_standby_names").await?;
    ensure!(voters.contains("us-") && !voters.contains("-RO"), "{voters}");
    // Gateways learn the lag of an instance every five seconds.
    sleep(Duration::from_secs(6)).await;
    let uri = Connection::made(cluster.client(), &cluster.manifest).await?.reads.context("no uri_ro")?;
    let ask = r#"for _ in $(seq 10); do psql -XAt "$0" -c "select pg_postmaster_start_time()"; done"#;
    let answers = cluster.exec(primary, &["sh", "-c", ask, &uri]).await?;
    let own = cluster.local_sql(&reader.name_any(), "select pg_postmaster_start_time()").await?;
    ensure!(answers.lines().filter(|started| own.contains(started)).count() == 10, "{answers} and {own}");
    Ok(())
}

/// The direct address leads to the primary wherever that is, and serves the programs that gateways refuse.
pub async fn clients_reach_postgresql_directly(bench: &mut Bench) -> anyhow::Result<()> {
    const CLIENTS: &str = r#"set -e
        psql -XAt "$0" -c 'select pg_is_in_recovery()'
        pg_dump --table=journal "$0" | grep -c '^COPY public.journal'
        pg_recvlogical --dbname="$0" --slot=changes --create-slot
        pg_recvlogical --dbname="$0" --slot=changes --drop-slot"#;
    let (cluster, _) = bench.cluster().await?;
    let direct = format!("{STAYS}\n        directAccess: {{enabled: true}}");
    let episode = Episode::begin(cluster, "direct access, and a statement of 32 s").disrupting_none();
    let session = cluster.journal.gateway().connect().await?;
    let slow = tokio::spawn(async move { session.batch_execute("select pg_sleep(32)").await });
    cluster.change(&[(STAYS, &direct)]).await?;
    let seen = cluster.settled().await?;
    let uri = Connection::made(cluster.client(), &cluster.manifest).await?.direct.context("no uri_direct")?;
    let client = seen.standby().context("no standby")?;
    let output = cluster.exec(&client, &["sh", "-c", CLIENTS, &uri]).await?;
    ensure!(output == "f\n1\n", "{output}");
    cluster.change(&[(&direct, STAYS)]).await?;
    slow.await?.context("the gateway limits statements")?;
    episode.end(cluster).await
}
