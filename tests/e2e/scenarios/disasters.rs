//! A cluster comes back from its bucket, or from its volumes, with the same manifest.

use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Secret;
use kube::Api;
use kube::api::{ObjectMeta, PostParams};
use multigres_crds::v1alpha1::{MultiShard, RECOVERED, condition};
use testbed::Node;

use super::backups::backed_up;
use super::failover::primary;
use super::repository::{copy_of, in_a_bucket};
use super::restore::{archive, has_words, read};
use crate::bench::{Bench, SHARED_BACKUPS, STAYS, delete_namespace, two_cells};
use crate::buckets::{BUCKET, serve_buckets};
use crate::cluster::{Cluster, Manifest, create_namespace, patiently};
use crate::connection::Connection;

pub const NAMESPACE: &str = "disaster";
/// The namespace of the S3 server, which outlasts the disasters.
const ELSEWHERE: &str = "multigres";
pub const KEY: &str = "correct horse battery staple";
const SECRET_ROW: &str = "a row that nobody may read";
/// The bucket after the first scenario, which the second one begins with.
const SAVED: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/bucket");
pub const ROWS: &str = "select count(*) from kept";
pub const NOW: &str = r#"select to_char(now() at time zone 'utc', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')"#;

pub fn manifest() -> Manifest {
    let manifest = in_a_bucket("phoenix").within(NAMESPACE);
    let settings = "          ifExists: Restore\n          compression: none\n          s3:\n            \
                    encryptionKeySecretRef: {name: encryption, key: key}\n";
    Manifest { text: manifest.text.replace("          s3:\n", settings), ..manifest }
}

/// Creates the namespace with what a team keeps outside of it.
pub async fn prepare(node: &Node, namespace: &str, key: &str) -> anyhow::Result<()> {
    create_namespace(node, namespace).await?;
    for name in ["s3-keys", "s3-ca"] {
        let found = Api::<Secret>::namespaced(node.client(), ELSEWHERE).get(name).await?;
        let copy =
            Secret { metadata: ObjectMeta { name: Some(name.to_owned()), ..ObjectMeta::default() }, ..found };
        Api::namespaced(node.client(), namespace).create(&PostParams::default(), &copy).await?;
    }
    write_key(node, namespace, key).await
}

/// Writes `key` into the Secret `encryption`.
pub async fn write_key(node: &Node, namespace: &str, key: &str) -> anyhow::Result<()> {
    let secret = serde_json::json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"name": "encryption", "namespace": namespace}, "stringData": {"key": key},
    });
    node.kubectl().must_with_stdin(["apply", "-f", "-"], &secret.to_string()).await.map(drop)
}

/// Waits until a condition of the shard has some words, and returns its message.
pub async fn until_said(node: &Node, words: &str) -> anyhow::Result<String> {
    patiently(|| async {
        let shards = Api::<MultiShard>::namespaced(node.client(), NAMESPACE)
            .list(&kube::api::ListParams::default())
            .await?;
        let said: Vec<String> = shards
            .into_iter()
            .filter_map(|shard| shard.status)
            .flat_map(|it| it.conditions)
            .map(|it| it.message)
            .collect();
        said.iter().find(|message| message.contains(words)).cloned().with_context(|| format!("{said:?}"))
    })
    .await
}

/// Adds a hundred rows, and waits until they are archived.
pub async fn write(cluster: &Cluster) -> anyhow::Result<()> {
    let pod = primary(cluster).await?;
    let rows = format!(
        "create table if not exists kept (words text); insert into kept select '{SECRET_ROW}' from generate_series(1, 100)"
    );
    cluster.local_sql(&pod, &rows).await?;
    archive(cluster, &pod).await?;
    backed_up(cluster).await.map(drop)
}

pub async fn has_come_back(cluster: &Cluster, rows: usize) -> anyhow::Result<()> {
    let (found, status) = (read(cluster, ROWS).await?, cluster.see().await?.shard_status());
    ensure!(has_words(&found, &[rows]), "not {rows} rows: {found}");
    let said = condition(&status.conditions, RECOVERED).context("the shard lacks the condition Recovered")?;
    cluster.report.note(&said.message);
    ensure!(said.status == "True" && said.message.contains("WAL to 20"), "{said:?}");
    Ok(())
}

async fn lose(bench: &Bench, cluster: Cluster) -> anyhow::Result<()> {
    drop(cluster);
    lose_namespace(&bench.node).await
}

pub async fn lose_namespace(node: &Node) -> anyhow::Result<()> {
    node.kubectl().must(["delete", "namespace", NAMESPACE, "--wait=false"]).await?;
    node.kubectl().must(["-n", NAMESPACE, "delete", "pods", "--all", "--now", "--wait=false"]).await?;
    delete_namespace(node, NAMESPACE).await?;
    // The controller of StatefulSets would create claims in the next namespace of this name, from its cache.
    tokio::time::sleep(Duration::from_secs(8)).await;
    Ok(())
}

pub async fn with_bucket(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    create_namespace(&bench.node, ELSEWHERE).await?;
    serve_buckets(&bench.node.kubectl(), &bench.report).await
}

pub async fn in_bucket(node: &Node, script: &str) -> anyhow::Result<String> {
    node.kubectl()
        .must(["-n", ELSEWHERE, "exec", "s3", "--", "sh", "-ec", &format!("cd {BUCKET}; {script}")])
        .await
}

/// The namespace is lost twice. The second time, it first gets a wrong key.
pub async fn the_same_manifest_finds_its_backups(bench: &mut Bench) -> anyhow::Result<()> {
    with_bucket(bench).await?;
    let (node, report) = (&bench.node, &bench.report);
    prepare(node, NAMESPACE, KEY).await?;
    let cluster = Cluster::applied(node, report, manifest()).await?;
    write(&cluster).await?;
    let time = read(&cluster, NOW)
        .await?
        .split_whitespace()
        .find(|word| word.ends_with('Z'))
        .context("no time")?
        .to_owned();
    write(&cluster).await?;
    lose(bench, cluster).await?;

    prepare(node, NAMESPACE, KEY).await?;
    let cluster = Cluster::applied(node, report, manifest()).await?;
    has_come_back(&cluster, 200).await?;
    write(&cluster).await?;
    lose(bench, cluster).await?;

    prepare(node, NAMESPACE, "another key").await?;
    let corrected = async {
        report.note(&until_said(node, "the encryption key is wrong").await?);
        write_key(node, NAMESPACE, KEY).await
    };
    let (cluster, ()) = tokio::try_join!(Cluster::applied(node, report, manifest()), corrected)?;
    has_come_back(&cluster, 300).await?;
    backed_up(&cluster).await?;

    let copy = copy_of(&cluster, &format!("time: \"{time}\"")).within(NAMESPACE);
    let found = read(&Cluster::serving(node, report, copy).await?, ROWS).await?;
    ensure!(has_words(&found, &[100]), "not the rows from before {time}: {found}");
    // The copy is not encrypted, but compressed. So the name of a file shows that the search works.
    let readable =
        in_bucket(node, &format!("grep -rl -e '{SECRET_ROW}' -e PG_VERSION . | cut -d / -f 2 | sort -u"))
            .await?;
    ensure!(readable.trim() == "copy", "these can be read: {readable}");

    lose(bench, cluster).await?;
    in_bucket(node, "rm -r copy").await?;
    drop(std::fs::remove_dir_all(SAVED));
    node.kubectl().must(["cp", &format!("{ELSEWHERE}/s3:{BUCKET}"), SAVED]).await?;
    bench.discard_cluster().await
}

/// It needs the bucket of the former scenario. In the end, the cluster loses its mark as the former one has.
pub async fn another_control_plane_takes_over(bench: &mut Bench) -> anyhow::Result<()> {
    const WAITING: &str = "select count(*) from pg_ls_archive_statusdir() where name like '%.ready'";
    with_bucket(bench).await?;
    let (node, report, kubectl) = (&bench.node, &bench.report, bench.node.kubectl());
    let copied =
        kubectl.must(["cp", &format!("{SAVED}/phoenix"), &format!("{ELSEWHERE}/s3:{BUCKET}/phoenix")]).await;
    copied.context("run the_same_manifest_finds_its_backups first")?;
    // An owner that has archived lately would get some minutes to answer.
    in_bucket(node, "find . -type f -exec touch -d '10 minutes ago' {} +").await?;
    prepare(node, NAMESPACE, KEY).await?;
    let mut manifest = manifest();
    kubectl.must_with_stdin(["apply", "-f", "-"], &manifest.text).await?;
    let said = until_said(node, "takeOverFrom").await?;
    report.note(&said);
    let field =
        said.split_once("backup.").and_then(|(_, rest)| rest.split(';').next()).context("no field")?;
    manifest.text =
        manifest.text.replace("ifExists: Restore", &format!("ifExists: Restore\n          {field}"));
    let cluster = Cluster::applied(node, report, manifest).await?;
    has_come_back(&cluster, 300).await?;
    until_said(node, "has not answered").await?;
    write(&cluster).await?;

    in_bucket(node, "cd phoenix/orders/multigres/owner; mv ./* disaster_phoenix_elsewhere").await?;
    tokio::time::sleep(Duration::from_secs(31)).await;
    let files = || in_bucket(node, "find phoenix -type f | wc -l");
    let before = files().await?;
    read(&cluster, "select pg_switch_wal()").await?;
    report.note(&until_said(node, "disaster_phoenix_elsewhere").await?);
    ensure!(
        files().await? == before && !has_words(&read(&cluster, WAITING).await?, &[0]),
        "it still archives"
    );
    Ok(())
}

/// The cluster is deleted three times: alone, without its objects as for Velero, and with all Secrets.
pub async fn volumes_are_enough(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let (node, report) = (&bench.node, &bench.report);
    let manifest = || {
        let sample = two_cells().within(NAMESPACE);
        let role = format!("{STAYS}\n        roles: [{{name: web, access: owner}}]");
        Manifest { text: sample.text.replace(STAYS, &role).replace(SHARED_BACKUPS, ""), ..sample }
    };
    let password = async |cluster: &Cluster| {
        anyhow::Ok(Connection::of_role(cluster.client(), &cluster.manifest, "web").await?.password)
    };
    let mut cluster = Cluster::online(node, report, manifest()).await?;
    write(&cluster).await?;
    let first = password(&cluster).await?;
    let instances = ["wait", "--for=delete", "pods", "-l", "multigres.com/cluster", "--timeout=4m"];
    for is_orphaned in [false, true] {
        cluster.journal.retire();
        if is_orphaned {
            let kinds = "multigrescluster,multishard,multicell,multiorch,multiadmin,toposerver";
            cluster.show(&["delete", kinds, "--all", "--cascade=orphan"]).await?;
        } else {
            cluster.show(&["delete", "multigrescluster", "--all", "--cascade=foreground"]).await?;
            cluster.kubectl(&instances).await?;
        }
        cluster = Cluster::applied(node, report, manifest()).await?;
        ensure!(has_words(&read(&cluster, ROWS).await?, &[100]) && password(&cluster).await? == first);
    }

    cluster.journal.retire();
    cluster.show(&["delete", "multigrescluster", "--all", "--cascade=foreground"]).await?;
    cluster.kubectl(&instances).await?;
    cluster.show(&["delete", "secrets", "--all"]).await?;
    let reset = async {
        let said = until_said(node, "docs/disasters.md").await?;
        let name = said.split(' ').nth(1).context("it names no Secret")?;
        cluster
            .show(&[
                "create",
                "secret",
                "generic",
                name,
                "--from-literal=password=a-new-one",
                "--from-literal=reset=true",
            ])
            .await
    };
    let (again, _) = tokio::try_join!(Cluster::applied(node, report, manifest()), reset)?;
    ensure!(has_words(&read(&again, ROWS).await?, &[100]), "rows are lost");
    drop(cluster);
    lose(bench, again).await
}
