//! New databases whose bucket cannot be used, and the marks of prefixes.

use std::time::Duration;

use anyhow::ensure;
use multigres_crds::v1alpha1::MultigresBackupStatus;
use serde_json::json;
use testbed::{Kubectl, Node};
use tokio::time::sleep;

use super::backups::{ended, request};
use super::restore::{delete, manifest, until_condition_contains, without_drills};
use crate::bench::Bench;
use crate::buckets::{BUCKET, SECRET_KEY, files, serve_buckets, write_keys};
use crate::cluster::{Cluster, Manifest, Seen, create_namespace};
use crate::report::Report;

const NAMESPACE: &str = "multigres";
/// Name of the cluster that starts in the end, and of the Secret with its keys.
const NAME: &str = "own-bucket";
/// The mark of a cluster in another namespace.
const STRANGER: &str = "elsewhere_shop_1";
/// Time after which a backup needs another check of the mark.
const FRESH: Duration = Duration::from_mins(1);

/// A new database reports a bucket that is missing, is read-only, refuses its keys or has other backups or a mark, and
/// writes nothing. It starts by itself after the keys were corrected.
pub async fn an_unusable_bucket_is_reported(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let (node, report, kubectl) = (&bench.node, &bench.report, bench.node.kubectl());
    create_namespace(node, NAMESPACE).await?;
    serve_buckets(&kubectl, report).await?;
    in_marks(&kubectl, "marked", &hand_over()).await?;
    for (name, change, problem) in [
        ("marked", ("", ""), "is marked as the repository of elsewhere_shop_1"),
        ("missing", ("bucket: backups", "bucket: absent"), "cannot be read: HTTP request failed with 404"),
        ("read-only", (":7070", ":7071"), "cannot be written: HTTP request failed with 403"),
    ] {
        is_refused(node, report, &new_database(name, change), problem).await?;
        kubectl.must(["-n", NAMESPACE, "delete", "multigrescluster", name]).await?;
    }

    let manifest = || new_database(NAME, ("s3-keys", NAME));
    write_keys(&kubectl, NAME, "wrong").await?;
    is_refused(node, report, &manifest(), "cannot be read: HTTP request failed with 403").await?;
    write_keys(&kubectl, NAME, SECRET_KEY).await?;
    report.note("the Secret has the right keys now");
    let cluster = Cluster::serving(node, report, manifest()).await?;
    cluster.until("the cluster is Ready", |seen| seen.is("Ready", "True")).await?;
    backups_follow_the_mark(&kubectl, &cluster).await?;
    delete(cluster).await?;

    let of_cluster = format!("multigres.com/cluster={NAME}");
    let gone = ["-n", NAMESPACE, "wait", "--for=delete", "pod,pvc", "-l", &of_cluster, "--timeout=4m"];
    kubectl.must(gone).await?;
    is_refused(node, report, &manifest(), "has the backups of another database").await?;
    // The next cluster of the bench creates the namespace itself.
    bench.discard_cluster().await
}

/// A running database stops its backups and its archive when its prefix has a foreign mark, but serves. Once the prefix has no
/// mark, it marks it again without a restart.
async fn backups_follow_the_mark(kubectl: &Kubectl, cluster: &Cluster) -> anyhow::Result<()> {
    let identity =
        kubectl.must(["get", "namespace", "kube-system", "-o", "jsonpath={.metadata.uid}"]).await?;
    let own = format!("{NAMESPACE}_{NAME}_{identity}");
    // Each instance has written an entry before it started.
    let entries = in_marks(kubectl, NAME, &format!("ls {own}")).await?;
    ensure!(entries.lines().count() == 2, "the instances have not marked the prefix: {entries}");
    in_marks(kubectl, NAME, &hand_over()).await?;
    sleep(FRESH).await;

    let is_foreign =
        |seen: &Seen| seen.condition("BackedUp").is_some_and(|(_, reason, _)| reason == "ForeignBackups");
    let record = request(cluster, "after-the-handover", json!({"type": "full"})).await?;
    let seen = cluster.until("the backups are foreign", is_foreign).await?;
    cluster.report.note(&format!("{:?}", seen.condition("Stalled")));
    let before = files(kubectl, NAME).await?;
    cluster.local_sql(seen.primary().unwrap_or_default(), "select pg_switch_wal()").await?;
    cluster.advance(200).await?;
    let after = files(kubectl, NAME).await?;
    let added: Vec<&str> = after.lines().filter(|file| !before.contains(file)).collect();
    ensure!(added.is_empty(), "it writes to a foreign prefix: {added:?}");

    in_marks(kubectl, NAME, "rm -r ./*").await?;
    let record = ended(cluster, &record).await?;
    ensure!(record.status.as_ref().is_some_and(MultigresBackupStatus::is_complete), "{record:?}");
    let marks = in_marks(kubectl, NAME, "ls").await?;
    ensure!(marks.trim() == own, "the primary has not marked the prefix: {marks}");
    Ok(())
}

/// The commands that leave only the mark of a stranger.
fn hand_over() -> String {
    format!("rm -rf ./* && mkdir {STRANGER} && touch {STRANGER}/by-hand")
}

/// Runs commands in the directory with the marks of a cluster's database.
async fn in_marks(kubectl: &Kubectl, cluster: &str, commands: &str) -> anyhow::Result<String> {
    let marks = format!("{BUCKET}/{cluster}/orders/multigres/owner");
    let script = format!("mkdir -p {marks} && cd {marks} && {commands}");
    kubectl.must(["-n", NAMESPACE, "exec", "s3", "--", "sh", "-c", &script]).await
}

/// Creates a cluster, and checks that it reports a problem without changing the bucket.
async fn is_refused(node: &Node, report: &Report, manifest: &Manifest, problem: &str) -> anyhow::Result<()> {
    let (kubectl, name) = (node.kubectl(), manifest.cluster);
    let before = files(&kubectl, name).await?;
    let output = kubectl.must_with_stdin(["apply", "-f", "-"], &manifest.text).await?;
    report.command(&format!("kubectl apply -f {name}.yaml"), &output);
    until_condition_contains(node, report, (name, "Stalled"), problem).await?;
    let after = files(&kubectl, name).await?;
    ensure!(after == before, "the bucket was changed: {before}{after}");
    Ok(())
}

/// A cluster with an empty database, and a replacement in its settings for the bucket.
pub fn new_database(name: &'static str, (from, to): (&str, &str)) -> Manifest {
    const RESTORE: &str = "        restoreFrom:\n          cluster: two-cells\n          database: users_db\n          target: {}\n";
    let manifest = without_drills(manifest(name, ""));
    Manifest { text: manifest.text.replace(RESTORE, "").replace(from, to), ..manifest }
}
