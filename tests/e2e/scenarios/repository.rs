//! Repositories that are unfinished, are lost, or move.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt;
use kube::api::ListParams;
use kube::runtime::wait::await_condition;
use multigres_crds::labels;
use multigres_crds::v1alpha1::{DrillResult, MultiShard};
use serde_json::json;
use testbed::{Node, Plugin};
use tokio::time::timeout;

use super::backups::{backed_up, ended, full_backup, request, set_backup, until_only_backup};
use super::disasters::{KEY, write_key};
use super::failover::primary;
use super::new_bucket::new_database;
use super::plugin::run;
use super::restore::{archive, bucket, delete, drill, has_words, manifest, read, without_drills};
use super::rollout::all_are_replaced;
use super::volumes::lose_volume;
use crate::bench::{Bench, OPERATOR, SHARED_BACKUPS, STAYS, in_databases};
use crate::buckets::{files, serve_buckets};
use crate::cluster::{Cluster, Manifest, PATIENCE, Seen, create_namespace, patiently};
use crate::episode::Episode;
use crate::throttle::Throttle;

/// The first backup of a new shard is killed, which leaves a repository for data that no longer exists.
pub async fn an_interrupted_first_backup_is_repeated(bench: &mut Bench) -> anyhow::Result<()> {
    const KILL: &str = "kill -9 $(grep -lsxz 'backup:loca[l]' /proc/[0-9]*/cmdline | cut -d / -f 3)";
    for manifest in [on_a_volume("interrupted"), in_a_bucket("interrupted")] {
        clear_for(bench, &manifest).await?;
        let (node, report) = (&bench.node, &bench.report);
        let interrupt = async {
            let mut throttle = Throttle::start(node, "backup", 1)?;
            throttle.applies().await?;
            node.exec(Command::new("sh").args(["-c", KILL])).await
        };
        let (cluster, _) = tokio::try_join!(Cluster::applied(node, report, manifest), interrupt)?;
        let log = cluster.kubectl(&["logs", "-l", labels::POOL, "-c", "multipooler", "--tail=-1"]).await?;
        ensure!(log.contains("stanza-create failed"), "no pooler has met the unfinished repository");
        backed_up(&cluster).await?;
    }
    bench.discard_cluster().await
}

/// All backups are deleted, while `backup.info` still lists them. The next regular survey notices it.
pub async fn a_deleted_backup_is_replaced(bench: &mut Bench) -> anyhow::Result<()> {
    let cluster = alone(bench, on_a_volume("deleted")).await?;
    let before = backed_up(&cluster).await?.backups().full;
    cluster.shell_beside_postgres(&primary(&cluster).await?, "rm -r /backups/backup/multigres/*F").await?;
    let lost = cluster.within(2 * PATIENCE, "ArchiveGap", |seen| seen.shard_reports("ArchiveGap")).await?;
    ensure!(lost.backups().recoverable.is_empty(), "deleted backups are offered: {:?}", lost.backups());
    let after = backed_up(&cluster).await?.backups().full;
    ensure!(after.len() == 1 && !before.contains(&after[0]), "not one new backup: {before:?}, {after:?}");

    // A new primary checks the repository at once.
    let leader = primary(&cluster).await?;
    cluster.shell_beside_postgres(&leader, "rm /backups/backup/multigres/*F/pg_data/PG_VERSION*").await?;
    cluster.show(&["delete", "pod", &leader, "--wait=false"]).await?;
    let lacks_files =
        |seen: &Seen| seen.shard_status().conditions.iter().any(|one| one.message.contains("lacks files"));
    cluster.until("the backup lacks files", lacks_files).await?;
    let second = backed_up(&cluster).await?.backups().full;
    ensure!(second.len() == 1 && second != after, "not one new backup: {after:?}, {second:?}");
    all_rows_are_restored(&bench.node, &cluster).await?;
    drop(cluster);
    bench.discard_cluster().await
}

/// An emptied repository is reported, and a new instance does not start it with an empty database. The plugin starts
/// it again from the running database.
pub async fn a_lost_repository_is_started_again(bench: &mut Bench) -> anyhow::Result<()> {
    let cluster = alone(bench, on_a_volume("emptied")).await?;
    full_backup(&cluster, "before-the-loss").await?;
    let seen = backed_up(&cluster).await?;
    let (leader, standby) = seen.primary().zip(seen.standby()).context("no primary and standby")?;
    let episode = Episode::begin(&cluster, "the repository and the volume of a standby lost");
    cluster.show(&["exec", leader, "-c", "multipooler", "--", "sh", "-c", "rm -rf /backups/*"]).await?;
    cluster.local_sql(leader, "select pg_switch_wal()").await?;
    let lost = cluster.until("RepositoryMissing", |seen| seen.shard_reports("RepositoryMissing")).await?;
    ensure!(lost.backups().recoverable.is_empty(), "lost backups are offered: {:?}", lost.backups());

    lose_volume(&cluster, &standby).await?;
    started_only_on_request(&bench.node, &cluster, leader).await?;
    episode.end(&cluster).await?;
    cluster.copied_to(&standby).await?;
    all_rows_are_restored(&bench.node, &cluster).await?;
    drop(cluster);
    bench.discard_cluster().await
}

/// The same holds if the cluster is created again, so that no status tells that the other volumes have data.
pub async fn a_cluster_is_created_again_without_its_repository(bench: &mut Bench) -> anyhow::Result<()> {
    let mut manifest = on_a_volume("retained");
    manifest.text = manifest.text.replace("whenDeleted: Delete", "whenDeleted: Retain");
    let cluster = alone(bench, manifest).await?;
    let seen = backed_up(&cluster).await?;
    let (leader, standby) = seen.primary().zip(seen.standby()).context("no primary and standby")?;
    let rows = keep_journal(&cluster).await?;
    let claims = [format!("data-{standby}"), seen.shard().context("no shard")?.spec.names().backup()];
    cluster.show(&["delete", "multigrescluster", "retained", "--cascade=foreground"]).await?;
    cluster.show(&["delete", "pvc", &claims[0], &claims[1]]).await?;
    drop(cluster);
    let cluster = Cluster::serving(&bench.node, &bench.report, on_a_volume("retained")).await?;
    started_only_on_request(&bench.node, &cluster, leader).await?;
    cluster.settled().await?;
    let kept = cluster.local_sql(&standby, "select count(*) from kept").await?;
    ensure!(has_words(&kept, &[rows]), "{standby} has not {rows} rows: {kept}");
    drop(cluster);
    bench.discard_cluster().await
}

/// An instance without data fails, and the repository stays empty until the plugin starts it. `pod` has data.
async fn started_only_on_request(node: &Node, cluster: &Cluster, pod: &str) -> anyhow::Result<()> {
    cluster.until("CopyFailed", |seen| seen.shard_reports("CopyFailed")).await?;
    let written = cluster.exec(pod, &["find", "/backups", "-name", "*.info"]).await?;
    ensure!(written.trim().is_empty(), "a repository was started without a request: {written}");
    let plugin = Plugin::new("multigres", Path::new(OPERATOR), node.kubeconfig())?;
    let database = format!("{}/orders", cluster.manifest.cluster);
    let started = async { run(cluster, &plugin, &["backup", &database, "--new-repository"]).await };
    timeout(PATIENCE, started).await.context("the backup into a new repository does not end")?.map(drop)
}

/// Backups move from a volume to a bucket, whose name is wrong at first. Something can be restored all the time.
pub async fn backups_move_to_a_bucket(bench: &mut Bench) -> anyhow::Result<()> {
    let mut cluster = alone(bench, on_a_volume("moved")).await?;
    full_backup(&cluster, "before-the-move").await?;
    let seen = backed_up(&cluster).await?;
    let shard = seen.shard().context("there is a shard")?;
    let (name, volume) = (shard.name_any(), shard.spec.names().backup());
    let episode = Episode::begin(&cluster, "backups moved from a volume to a bucket");
    let emptied = await_condition(cluster.api::<MultiShard>(), &name, offers_nothing);
    tokio::select! {
        shard = emptied => bail!("nothing could be restored during the move: {:?}", shard?.map(|shard| shard.status)),
        moved = move_backups(&mut cluster) => moved?,
    }
    episode.end(&cluster).await?;
    let stored = files(&bench.node.kubectl(), "moved").await?;
    ensure!(stored.contains("backup.manifest"), "the bucket has no backup: {stored}");
    let former = cluster.api::<PersistentVolumeClaim>().get_opt(&volume).await?;
    ensure!(former.is_some_and(|claim| claim.metadata.deletion_timestamp.is_none()), "{volume} was deleted");
    all_rows_are_restored(&bench.node, &cluster).await?;
    drop(cluster);
    bench.discard_cluster().await
}

/// The server first gets the volume that the instances have shared, with its backups. The next volume is encrypted, and grows
/// by itself. NetworkPolicies are enforced all the time.
pub async fn backups_move_to_a_server_and_another_class(bench: &mut Bench) -> anyhow::Result<()> {
    const SERVED: &str = "    backupServer: true\n";
    const FILLS: &str = "create table filler as select sha512(i::text::bytea) || sha512(('-' || i)::bytea) from generate_series(1, 390000) i";
    bench.node.enforce_network_policies().await?;
    let mut cluster = alone(bench, on_a_volume("served")).await?;
    let first = backed_up(&cluster).await?.backups().recoverable;
    let episode = Episode::begin(&cluster, "backups get a server");
    let before = cluster.see().await?;
    cluster.change(&[(SHARED_BACKUPS, SERVED)]).await?;
    all_are_replaced(&cluster, &before).await?;
    episode.end(&cluster).await?;
    ensure!(
        backed_up(&cluster).await?.backups().recoverable[0].from == first[0].from,
        "earlier times are lost"
    );
    set_backup(&mut cluster, "retention: {full: 1}").await?;
    let part = full_backup(&cluster, "through-the-server").await?;
    until_only_backup(&cluster, &part).await?;

    let claim = "{storageClassName: limited, growUpTo: 1Gi, resources: {requests: {storage: 64Mi}}}";
    let episode = Episode::begin(&cluster, "backups move to another class");
    write_key(&bench.node, cluster.manifest.namespace, KEY).await?;
    let key = "encryptionKeySecretRef: {name: encryption, key: key}";
    let location = format!("filesystem: {{name: other, {key}, volumeClaimTemplate: {claim}}}");
    set_backup(&mut cluster, &location).await?;
    let has_moved = |seen: &Seen| {
        let claim = seen.shard_status().repository.and_then(|it| it.claim);
        claim.is_some_and(|it| {
            seen.shard().is_some_and(|shard| {
                shard.spec.backup.volume_name().is_some() && it.name == shard.spec.backup_claim()
            })
        })
    };
    let seen = cluster.within(2 * PATIENCE, "status.repository names the volume", has_moved).await?;
    episode.end(&cluster).await?;
    let spec = &seen.shard().context("there is a shard")?.spec;
    let objects = cluster.kubectl(&["get", "pvc,deployments", "-o", "name"]).await?;
    ensure!(
        objects.contains(&spec.names().backup()) && objects.matches("-repository").count() == 1,
        "{objects}"
    );
    cluster.local_sql(&primary(&cluster).await?, FILLS).await?;
    patiently(|| async {
        let size = cluster
            .kubectl(&["get", "pvc", &spec.backup_claim(), "-o", "jsonpath={.status.capacity.storage}"])
            .await?;
        ensure!(size != "64Mi", "the backup volume does not grow");
        Ok(())
    })
    .await?;
    set_backup(&mut cluster, &format!("{location}, drill: {{cron: '* * * * *'}}")).await?;
    drill(&cluster, "passed", |drill| drill.result == DrillResult::Passed).await?;
    set_backup(&mut cluster, &location).await?;
    all_rows_are_restored(&bench.node, &cluster).await?;
    depends_on_its_key(&bench.node, &cluster).await
}

/// The pod that serves the backup volume.
pub async fn server(cluster: &Cluster) -> anyhow::Result<Pod> {
    let selector = format!("{}={}", labels::COMPONENT, labels::REPOSITORY_COMPONENT);
    let pods = cluster.api::<Pod>().list(&ListParams::default().labels(&selector)).await?;
    pods.into_iter().next().context("no pod serves the backups")
}

/// The files of a served volume are encrypted, and the status names a key that was changed.
async fn depends_on_its_key(node: &Node, cluster: &Cluster) -> anyhow::Result<()> {
    const BEGINNINGS: &str =
        "find /backups -type f -size +0 -exec sh -c 'head -c 8 $0; echo' {} ';' | sort -u";
    let server = server(cluster).await?.name_any();
    let beginnings = cluster.kubectl(&["exec", &server, "--", "sh", "-c", BEGINNINGS]).await?;
    ensure!(beginnings.trim() == "Salted__", "not all files are encrypted: {beginnings}");

    write_key(node, cluster.manifest.namespace, "another key").await?;
    let names_it = |seen: &Seen| {
        seen.condition("BackedUp").is_some_and(|(status, _, said)| status == "False" && said.contains(" key"))
    };
    // The repository is checked after each backup. The kubelet may not have updated the file of the key by then.
    for attempt in 0.. {
        let name =
            request(cluster, &format!("with-the-former-key-{attempt}"), json!({"type": "full"})).await?;
        ended(cluster, &name).await?;
        if let Ok(seen) = cluster.within(Duration::from_secs(15), "the key is named", names_it).await {
            cluster.report.note(seen.condition("BackedUp").unwrap_or_default().2);
            break;
        }
        ensure!(attempt < 5, "the status does not name the changed key");
    }
    Ok(())
}

async fn move_backups(cluster: &mut Cluster) -> anyhow::Result<()> {
    let (good, bad) = ("bucket: backups", "bucket: absent");
    let location = format!("{STAYS}\n        backup: {{{}}}", bucket("s3-keys").replace(good, bad));
    let before = cluster.see().await?;
    cluster.change(&[(STAYS, &location)]).await?;
    cluster.until("BucketUnusable", |seen| seen.shard_reports("BucketUnusable")).await?;
    cluster.advance(250).await?;
    let stopped = cluster.see().await?;
    let replaced: Vec<String> = before
        .pods
        .iter()
        .filter(|pod| stopped.pods.iter().all(|now| now.uid() != pod.uid()))
        .map(ResourceExt::name_any)
        .collect();
    ensure!(
        replaced.len() == 1 && stopped.primary() == before.primary(),
        "not only one standby was replaced: {replaced:?}"
    );
    ensure!(!is_in_bucket(&stopped), "status.repository names a bucket that does not exist");

    cluster.change(&[(bad, good)]).await?;
    cluster.within(2 * PATIENCE, "status.repository names the bucket", is_in_bucket).await?;
    backed_up(cluster).await.map(drop)
}

fn offers_nothing(shard: Option<&MultiShard>) -> bool {
    let backups = shard.and_then(|shard| shard.status.as_ref()?.backup.as_ref());
    backups.is_none_or(|backups| backups.recoverable.is_empty())
}

fn is_in_bucket(seen: &Seen) -> bool {
    seen.shard_status().repository.is_some_and(|repository| repository.s3.is_some())
}

/// Restores another cluster without a target, which must have all writes that were acknowledged so far.
async fn all_rows_are_restored(node: &Node, source: &Cluster) -> anyhow::Result<()> {
    let rows = keep_journal(source).await?;
    archive(source, &primary(source).await?).await?;
    backed_up(source).await?;
    journal_is_restored(node, source, "", rows).await
}

/// Copies the acknowledged rows to another table, and returns their number. The client of a restored cluster would write
/// missing rows of the journal again.
pub async fn keep_journal(cluster: &Cluster) -> anyhow::Result<usize> {
    let rows = cluster.journal.acknowledged();
    let keep = format!("create table kept as select * from journal where number >= 0 and number < {rows}");
    cluster.local_sql(&primary(cluster).await?, &keep).await?;
    Ok(usize::try_from(rows)?)
}

/// Restores another cluster, checks that it has the rows of [`keep_journal`], and deletes it.
pub async fn journal_is_restored(
    node: &Node,
    source: &Cluster,
    target: &str,
    rows: usize,
) -> anyhow::Result<()> {
    let copy = Cluster::serving(node, &source.report, copy_of(source, target)).await?;
    let kept = read(&copy, "select count(*) from kept").await?;
    ensure!(has_words(&kept, &[rows]), "the restored database has not {rows} rows: {kept}");
    source.report.note(&format!("the restored database has all {rows} rows"));
    delete(copy).await?;
    source
        .kubectl(&["wait", "--for=delete", "pod,pdb", "-l", "multigres.com/cluster=copy", "--timeout=4m"])
        .await
        .map(drop)
}

/// A cluster that is restored from another one to a target.
pub fn copy_of(source: &Cluster, target: &str) -> Manifest {
    let copy = without_drills(manifest("copy", target));
    let text =
        copy.text.replace("two-cells", source.manifest.cluster).replace("users_db", source.manifest.database);
    Manifest { text, ..copy }
}

/// Replaces all clusters by this one and an S3 server. The caller must discard them, because the next cluster of the
/// bench creates the namespace itself.
pub async fn alone(bench: &mut Bench, manifest: Manifest) -> anyhow::Result<Cluster> {
    clear_for(bench, &manifest).await?;
    Cluster::applied(&bench.node, &bench.report, manifest).await
}

async fn clear_for(bench: &mut Bench, manifest: &Manifest) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    create_namespace(&bench.node, manifest.namespace).await?;
    serve_buckets(&bench.node.kubectl(), &bench.report).await
}

/// A cluster with three instances, and backups in a bucket.
pub fn in_a_bucket(name: &'static str) -> Manifest {
    let manifest = new_database(name, ("replica: {replicas: 1}", "replica: {replicas: 2}"));
    let text = manifest.text.replace("        pools:\n", &format!("        {STAYS}\n        pools:\n"));
    // The tests ask the poolers through it.
    let admin = include_str!("../../samples/two-cells.yaml")
        .lines()
        .find(|line| line.starts_with("  admin:"))
        .unwrap();
    Manifest { text: text.replace("  admin: {managed: false}", admin), ..manifest }
}

/// A cluster with three instances, and backups on a volume.
pub fn on_a_volume(name: &'static str) -> Manifest {
    let mut manifest = in_a_bucket(name);
    let location = manifest.text.find("backup:\n").unwrap()..manifest.text.find(STAYS).unwrap();
    manifest.text.replace_range(location, "");
    manifest.text = in_databases(&manifest.text, SHARED_BACKUPS);
    manifest
}
