//! A cluster takes the bucket over from one that serves writes.

use std::time::Duration;

use anyhow::{Context, ensure};
use multigres_crds::v1alpha1::Truth;
use tokio::time::sleep;

use super::disasters::{
    KEY, NAMESPACE, has_come_back, in_bucket, lose_namespace, manifest, prepare, until_said, with_bucket,
    write,
};
use super::failover::primary;
use super::restore::{has_words, read};
use super::snapshots::{remove, waits};
use crate::bench::Bench;
use crate::buckets::lock_bucket;
use crate::cluster::{Cluster, Manifest, PATIENCE, Seen, patiently};

/// The namespace of the former owner.
pub const FORMER: &str = "former-owner";

fn taking(from: &str) -> Manifest {
    let manifest = manifest();
    let text = manifest
        .text
        .replace("ifExists: Restore", &format!("ifExists: Restore\n          takeOverFrom: {from}"));
    Manifest { text, ..manifest }
}

fn refuses(seen: &Seen) -> bool {
    seen.database().serving_writes == Truth::False
        && seen
            .condition("Stalled")
            .is_some_and(|(_, reason, said)| reason == "ForeignBackups" && said.contains("refuses clients"))
}

pub async fn a_takeover_loses_no_write(bench: &mut Bench) -> anyhow::Result<()> {
    with_bucket(bench).await?;
    takes_over(bench).await?;
    bench.discard_cluster().await
}

/// MinIO keeps listing a mark that was deleted. The new owner then loses its namespace, and comes back without a takeover.
pub async fn a_locked_bucket_is_taken_over(bench: &mut Bench) -> anyhow::Result<()> {
    with_bucket(bench).await?;
    lock_bucket(&bench.node).await?;
    takes_over(bench).await?;
    lose_namespace(&bench.node).await?;
    prepare(&bench.node, NAMESPACE, KEY).await?;
    let cluster = Cluster::applied(&bench.node, &bench.report, manifest()).await?;
    has_come_back(&cluster, 100).await?;
    write(&cluster).await?;
    drop(cluster);
    bench.discard_cluster().await
}

/// The first attempt names an empty prefix. After the takeover, the former owner fails over.
async fn takes_over(bench: &Bench) -> anyhow::Result<()> {
    let (node, report) = (&bench.node, &bench.report);
    prepare(node, FORMER, KEY).await?;
    prepare(node, NAMESPACE, KEY).await?;
    // Admission refuses a prefix that it knows from another cluster, so this one has another name for the server.
    let elsewhere = manifest().within(FORMER);
    let text = elsewhere.text.replace("s3.multigres.svc", "s3-again.multigres.svc");
    let former = Cluster::applied(node, report, Manifest { text, ..elsewhere }).await?;
    write(&former).await?;
    let said = waits(node, &manifest(), "takeOverFrom").await?;
    let mark =
        said.split_once("takeOverFrom: ").and_then(|(_, rest)| rest.split(';').next()).context("no mark")?;
    let delete = ["-n", NAMESPACE, "delete", "multigrescluster", "phoenix", "--cascade=foreground"];
    node.kubectl().must(delete).await?;
    let mistyped =
        taking(mark).text.replace("bucket: backups\n", "bucket: backups\n            keyPrefix: typo\n");
    report.note(
        &waits(node, &Manifest { text: mistyped, ..manifest() }, "neither backups nor the mark").await?,
    );
    node.kubectl().must(delete).await?;

    // An idle database archives, and so looks at the marks, only every five minutes.
    let archives = async {
        loop {
            sleep(Duration::from_secs(5)).await;
            if let Ok(pod) = primary(&former).await {
                drop(former.local_sql(&pod, "select pg_switch_wal()").await);
            }
        }
    };
    node.kubectl().must_with_stdin(["apply", "-f", "-"], &taking(mark).text).await?;
    let said = tokio::select! {
        said = until_said(node, "Restored from its own") => said?,
        () = archives => unreachable!(),
    };
    report.note(&said);
    ensure!(!said.contains("missing"), "{said}");
    let rows = former.journal.acknowledged();
    let seen = former.until("the former owner says that it refuses clients", refuses).await?;

    let leader = seen.primary().context("the former owner has no primary")?;
    former.show(&["delete", "pod", leader]).await?;
    former
        .until("another pod refuses clients", |seen| {
            refuses(seen) && seen.primary().is_some_and(|pod| pod != leader)
        })
        .await?;
    sleep(Duration::from_secs(5)).await;
    ensure!(former.journal.acknowledged() == rows, "the former owner has served after the takeover");
    remove(&former).await?;

    // The client of the new cluster would write the same numbers again.
    let kubectl = node.kubectl();
    kubectl
        .must(["-n", NAMESPACE, "wait", "multigrescluster/phoenix", "--for=condition=Ready", "--timeout=4m"])
        .await?;
    let pod = kubectl
        .must(["-n", NAMESPACE, "get", "multishard", "-o", "jsonpath={.items[0].status.primary}"])
        .await?;
    let count = format!("select count(*) from journal where number >= 0 and number < {rows}");
    let psql =
        ["psql", "-h", "/data/pg_sockets", "-U", "postgres", "-d", former.manifest.database, "-c", &count];
    let found =
        kubectl.must([&["-n", NAMESPACE, "exec", &pod, "-c", "pgctld", "--"][..], &psql].concat()).await?;
    ensure!(
        rows > 100 && has_words(&found, &[usize::try_from(rows)?]),
        "not {rows} acknowledged rows: {found}"
    );
    report.note(&format!("the new owner has all {rows} acknowledged rows"));
    Ok(())
}

/// A cluster asks for the bucket, and is deleted before it serves. The owner takes the bucket back.
pub async fn an_unfinished_takeover_is_taken_back(bench: &mut Bench) -> anyhow::Result<()> {
    with_bucket(bench).await?;
    let (node, report) = (&bench.node, &bench.report);
    prepare(node, NAMESPACE, KEY).await?;
    let mut cluster = Cluster::applied(node, report, manifest()).await?;
    write(&cluster).await?;
    // The test takes the steps of the other cluster's Job.
    let ask = "cd phoenix/orders/multigres/owner; own=$(ls); mkdir -p other_phoenix_1/from-$own-pending-a; \
               touch other_phoenix_1/from-$own-pending-a/file";
    in_bucket(node, ask).await?;
    sleep(Duration::from_secs(31)).await;
    read(&cluster, "select pg_switch_wal()").await?;
    cluster.until("the owner refuses clients", refuses).await?;
    patiently(|| in_bucket(node, "cd phoenix/orders/multigres/owner; ls -d other_*/closed-*")).await?;
    in_bucket(node, "rm -r phoenix/orders/multigres/owner/disaster_*").await?;
    report.note(&until_said(node, "takeOverFrom: other_phoenix_1").await?);
    cluster
        .change(&[("ifExists: Restore", "ifExists: Restore\n          takeOverFrom: other_phoenix_1")])
        .await?;
    cluster.advance(10).await?;
    cluster.settled().await?;
    write(&cluster).await?;
    let lost = cluster.journal.lost(PATIENCE).await?;
    ensure!(lost.is_empty(), "these writes are lost: {lost:?}");
    drop(cluster);
    bench.discard_cluster().await
}
