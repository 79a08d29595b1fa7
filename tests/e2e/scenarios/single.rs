//! A database with one instance, from the smallest manifest of the docs.

use anyhow::{Context, ensure};
use kube::ResourceExt;
use multigres_crds::labels::SERVES_READS;
use serde_json::json;

use super::backups::{backed_up, completed, request};
use super::restore::{archive, has_words, read};
use super::snapshots::{ROLL_BACK, SNAPSHOT};
use crate::bench::{Bench, delete_namespace, with_wanted_postgresql};
use crate::cluster::{Cluster, Manifest, Seen, create_namespace};
use crate::episode::Episode;

pub const NAMESPACE: &str = "preview";
/// Fails unless the server holds its lock, and then kills it.
const LOCKED_AND_KILLED: &str =
    "flock -n /data/single.lock true; [ $? = 1 ] && kill -KILL $(head -n 1 /data/pg_data/postmaster.pid)";

/// The instance loses its pod, is restarted and backed up, gets an older volume, and loses it. Its rows are then restored to three instances.
pub async fn one_instance_restarts_and_becomes_three(bench: &mut Bench) -> anyhow::Result<()> {
    let (node, report) = (&bench.node, &bench.report);
    create_namespace(node, NAMESPACE).await?;
    let mut small = Cluster::serving(node, report, manifest("small", &[])?).await?;
    let seen = small.ready().await?;
    backed_up(&small).await?;
    let pod = seen.primary().context("nobody leads")?;
    small.local_sql(pod, "create table kept as select generate_series(1, 100)").await?;

    let episode = Episode::begin(&small, "the only instance is deleted, restarted and killed");
    small.show(&["delete", "pod", pod, "--wait=false"]).await?;
    let second = replaced(&small, &seen, pod).await?;
    small.change(&[("cpu: 20m", "cpu: 25m")]).await?;
    replaced(&small, &second, pod).await?;
    small.shell_beside_postgres(pod, LOCKED_AND_KILLED).await?;
    small.advance(1).await?;
    small.ready().await?;
    episode.so_far(&small).await?;

    request(&small, "of-one", json!({"type": "incremental"})).await?;
    completed(&small, "of-one").await?;
    backed_up(&small).await?;
    small.shell_beside_postgres(pod, SNAPSHOT).await?;
    small.local_sql(pod, "insert into kept select generate_series(101, 150)").await?;
    archive(&small, pod).await?;
    small.journal.retire();
    small.shell_beside_postgres(pod, &format!("cd /data; pkill -STOP -x postgres; {ROLL_BACK}")).await?;
    small.show(&["delete", "pod", pod, "--now"]).await?;
    let says = |seen: &Seen, words: &str| {
        seen.is("Stalled", "True")
            && !seen.is("Ready", "True")
            && seen.shard_status().conditions.iter().any(|one| one.message.contains(words))
    };
    small.until("the status reports the older volume", |seen| says(seen, "rolled back")).await?;
    small.change(&[("        pools:", "        backup: {ifExists: Restore}\n        pools:")]).await?;
    small.ready().await?;
    let found = read(&small, "select count(*) from kept").await?;
    ensure!(has_words(&found, &[150]), "the volume has not caught up: {found}");
    archive(&small, pod).await?;
    small.show(&["delete", "--wait=false", &format!("pvc/data-{pod}"), &format!("pod/{pod}")]).await?;
    small.until("the status reports the lost volume", |seen| says(seen, "has lost its data")).await?;

    let volume = "{accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}";
    let source = format!(
        "restoreFrom: {{cluster: small}}\n        backup: {{filesystem: {{volumeClaimTemplate: {volume}}}}}"
    );
    let three = [
        ("durabilityPolicy: AT_LEAST_1", source.as_str()),
        ("  replicas: 1\n", "  replicas: 3\n"),
        ("orchestrator: {spec: {replicas: 0", "orchestrator: {spec: {replicas: 1"),
    ];
    let large = Cluster::serving(node, report, manifest("large", &three)?).await?;
    ensure!(large.ready().await?.pods.len() == 3, "it has not three instances");
    let sql = "select count(*), (select count(*) from pg_stat_replication where sync_priority > 0) from kept";
    let found = read(&large, sql).await?;
    ensure!(has_words(&found, &[150, 2]), "not 150 rows and two synchronous standbys: {found}");
    ensure!(small.see().await?.is("Ready", "False"), "a copy of the backup is served");

    small.kubectl(&["delete", "namespace", NAMESPACE, "--wait=false"]).await?;
    small.kubectl(&["delete", "pods", "--all", "--now", "--wait=false"]).await?;
    drop((small, large));
    delete_namespace(node, NAMESPACE).await
}

/// Waits until the instance has another pod, which serves reads and writes.
async fn replaced(cluster: &Cluster, before: &Seen, pod: &str) -> anyhow::Result<Seen> {
    let former = before.pod(pod).and_then(ResourceExt::uid);
    let is_new = |seen: &Seen| {
        seen.pod(pod).is_some_and(|pod| pod.uid() != former && pod.labels().contains_key(SERVES_READS))
    };
    cluster.until("a new pod serves reads", is_new).await?;
    cluster.advance(1).await?;
    cluster.ready().await
}

/// The manifest with the images of the node, requests that fit on it, and further changes.
pub fn manifest(cluster: &'static str, changes: &[(&str, &str)]) -> anyhow::Result<Manifest> {
    const IMAGE: &str = "\"localhost/multigres/multigres:v0.1.0\"";
    const SMALL: &str = "resources: {requests: {cpu: 10m, memory: 32Mi}}";
    const POSTGRES: &str = "postgres: {resources: {requests: {cpu: 20m, memory: 64Mi}}}";
    let mut text = include_str!("../single.yaml").replace("small", cluster);
    for (after, added) in [
        ("managedSpec: {", format!("image: \"localhost/multigres/etcd:v3.6.18\", {SMALL}, ")),
        ("{spec: {replicas: 0", format!(", image: {IMAGE}, {SMALL}")),
        ("cells:\n", format!("    multiGatewayImage: {IMAGE}\n")),
        ("multiGateway: {", format!("{SMALL}, ")),
        (
            "databases:\n",
            format!(
                "    images: {{postgres: \"localhost/multigres/pgctld:v0.1.0\", multiPooler: {IMAGE}}}\n"
            ),
        ),
        ("primary:\n", format!("            {POSTGRES}\n            multiPooler: {{{SMALL}}}\n")),
    ] {
        ensure!(text.contains(after), "{after:?} is not in the manifest");
        text = text.replace(after, &format!("{after}{added}"));
    }
    let text = changes.iter().fold(with_wanted_postgresql(&text), |text, (from, to)| text.replace(from, to));
    Ok(Manifest { file: "single.yaml", namespace: NAMESPACE, cluster, database: "app", text, password: None })
}
