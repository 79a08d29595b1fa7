//! New databases whose bucket cannot be used.

use anyhow::ensure;
use testbed::Node;

use super::restore::{delete, manifest, until_condition_contains, without_drills};
use crate::bench::Bench;
use crate::buckets::{SECRET_KEY, files, serve_buckets, write_keys};
use crate::cluster::{Cluster, Manifest, create_namespace};
use crate::report::Report;

const NAMESPACE: &str = "multigres";
/// Name of the cluster that starts in the end, and of the Secret with its keys.
const NAME: &str = "own-bucket";

/// A new database reports a bucket that is missing, is read-only, refuses its keys or has other backups, and writes
/// nothing. It starts by itself after the keys were corrected.
pub async fn an_unusable_bucket_is_reported(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let (node, report, kubectl) = (&bench.node, &bench.report, bench.node.kubectl());
    create_namespace(node, NAMESPACE).await?;
    serve_buckets(&kubectl, report).await?;
    for (name, change, problem) in [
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
    delete(cluster).await?;

    let of_cluster = format!("multigres.com/cluster={NAME}");
    let gone = ["-n", NAMESPACE, "wait", "--for=delete", "pod,pvc", "-l", &of_cluster, "--timeout=4m"];
    kubectl.must(gone).await?;
    is_refused(node, report, &manifest(), "has the backups of another database").await?;
    // The next cluster of the bench creates the namespace itself.
    bench.discard_cluster().await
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
fn new_database(name: &'static str, (from, to): (&str, &str)) -> Manifest {
    const RESTORE: &str = "        restoreFrom:\n          cluster: two-cells\n          database: users_db\n          target: {}\n";
    let manifest = without_drills(manifest(name, ""));
    Manifest { text: manifest.text.replace(RESTORE, "").replace(from, to), ..manifest }
}
