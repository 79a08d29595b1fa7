//! A consumer of changes keeps its slot, wherever the primary moves.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::api::PostParams;
use serde_json::json;

use super::elections::faults::Trial;
use super::elections::random_faults;
use super::failover::primary;
use super::handover::NAMESPACE;
use super::rollout::rolled_out;
use crate::bench::{Bench, SHARED_BACKUPS, STAYS, delete_namespace, two_cells};
use crate::cluster::{Cluster, Seen, patiently};
use crate::connection::Connection;
use crate::journal::column;
use crate::soak;

const SLOT: &str = "select pg_create_logical_replication_slot('changes', 'test_decoding', failover => true), \
    pg_create_logical_replication_slot('local', 'test_decoding')";
const CONSUME: &str = r#"touch /tmp/changes; while sleep 1; do
    pg_recvlogical --dbname="$URI&connect_timeout=2&keepalives_idle=2&keepalives_interval=1&keepalives_count=2&tcp_user_timeout=5000" \
        --slot=changes --start --no-loop --status-interval=1 --fsync-interval=1 --file=/tmp/changes
done"#;
const ROWS: &str =
    r"sed -n 's/^table public.journal: INSERT: number[^:]*:\([0-9][0-9]*\).*/\1/p' /tmp/changes";

pub async fn a_consumer_follows_the_primary(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let mut manifest = two_cells().within(NAMESPACE);
    manifest.text = manifest
        .text
        .replace(STAYS, &format!("{STAYS}\n        slotFailover: true"))
        .replace(SHARED_BACKUPS, "");
    let mut cluster = Cluster::online(&bench.node, &bench.report, manifest).await?;
    cluster.local_sql(&primary(&cluster).await?, SLOT).await?;
    let first = cluster.journal.acknowledged() + 2;
    start_consumer(&cluster).await?;
    let seen = until_copied(&cluster).await?;
    ensure!(seen.database().logical_slots == ["changes", "local"], "{:?}", seen.database());

    let cell = |seen: &Seen| seen.shard_status().primary_cell;
    rolled_out(&mut cluster, "a rollout beside a consumer", &[("cpu: 20m", "cpu: 25m")]).await?;
    has_all_rows(&cluster, first).await?;
    let other = if cell(&cluster.settled().await?).as_deref() == Some("us-east-1") {
        "us-west-2"
    } else {
        "us-east-1"
    };
    let preference = format!("primaryPreference: {{cells: [{other}], afterSeconds: 10}}");
    cluster.change(&[(STAYS, &preference)]).await?;
    cluster.until("the primary is in its cell", |seen| cell(seen).as_deref() == Some(other)).await?;
    cluster.change(&[(&preference, STAYS)]).await?;
    has_all_rows(&cluster, first).await?;

    for seed in (soak::first_seed()..).take(soak::rounds(1)) {
        until_copied(&cluster).await?;
        let steps = random_faults(seed, false)?;
        let round = format!("SEED={seed}: {steps:?}");
        bench.report.note(&round);
        let trial = Trial::of(&cluster, &bench.node, &format!("a consumer, SEED={seed}")).await?;
        trial.end_after(&steps).await.with_context(|| round.clone())?;
        has_all_rows(&cluster, first).await.context(round)?;
    }
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
}

async fn start_consumer(cluster: &Cluster) -> anyhow::Result<()> {
    let seen = cluster.see().await?;
    let image = &seen.shard().context("there is a shard")?.spec.pools[0].postgres.image;
    let secret = Connection::made(cluster.client(), &cluster.manifest).await?.secret;
    let pod = json!({"metadata": {"name": "consumer"}, "spec": {"terminationGracePeriodSeconds": 0, "containers": [{
        "name": "consumer", "image": image, "command": ["sh", "-c", CONSUME],
        "env": [{"name": "URI", "valueFrom": {"secretKeyRef": {"name": secret, "key": "uri_direct"}}}],
    }]}});
    cluster.api::<Pod>().create(&PostParams::default(), &serde_json::from_value(pod)?).await?;
    Ok(())
}

async fn until_copied(cluster: &Cluster) -> anyhow::Result<Seen> {
    let has_copies = |seen: &Seen| seen.is_settled() && seen.database().following_slots == ["changes"];
    cluster.within(Duration::from_mins(3), "each voter has a copy of the slot", has_copies).await
}

/// The consumer has each row from the number `first` on, and no other.
async fn has_all_rows(cluster: &Cluster, first: i64) -> anyhow::Result<()> {
    let last = cluster.journal.acknowledged() - 1;
    let consumed = patiently(|| async {
        let rows = cluster.kubectl(&["exec", "consumer", "--", "sh", "-c", ROWS]).await?;
        let rows: Vec<i64> = rows.lines().map(str::parse).collect::<Result<_, _>>()?;
        let log = cluster.kubectl(&["logs", "consumer", "--tail=5"]).await?;
        ensure!(rows.iter().any(|row| *row > last), "the consumer stalls: {log}");
        Ok(rows)
    });
    let consumed = consumed.await?;
    let session = cluster.journal.gateway().connect().await?;
    let query = format!("select number::text from journal where number between {first} and {last}");
    let table: BTreeSet<i64> =
        column(&session, &query).await?.iter().map(|row| row.parse()).collect::<Result<_, _>>()?;
    let got: Vec<i64> = consumed.into_iter().filter(|row| (first..=last).contains(row)).collect();
    let distinct: BTreeSet<i64> = got.iter().copied().collect();
    ensure!(
        distinct == table,
        "they differ in {:?}",
        distinct.symmetric_difference(&table).collect::<Vec<_>>()
    );
    cluster.report.note(&format!(
        "the consumer has all {} rows, {} twice",
        table.len(),
        got.len() - table.len()
    ));
    Ok(())
}
