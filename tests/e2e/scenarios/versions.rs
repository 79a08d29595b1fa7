//! The data of a database is replaced under its name, and a cluster hibernates.

mod application;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use multigres_crds::defaults;
use multigres_crds::v1alpha1::{ImportFrom, MultiShard};

use testbed::{Image, NodeOptions, Plugin};
use tokio::time::sleep;

use self::application::{Application, sql};
use super::backups::leading_pod;
use super::disasters::{KEY, NAMESPACE, lose_namespace, prepare, with_bucket};
use super::{nodes, plugin};
use crate::bench::{Bench, OPERATOR, OPERATOR_NAMESPACE, delete_namespace};
use crate::cluster::{Cluster, INTERVAL, Manifest, Seen, patiently};

pub const STAGING: &str = "staging";
/// A copy with its backups takes this long on busy cores.
const COPY: Duration = Duration::from_mins(20);
pub const BUCKET: &str = "{bucket: backups, region: us-east-1, endpoint: 'https://s3.multigres.svc:7070', \
    credentialsSecretRef: {name: s3-keys}, caSecretRef: {name: s3-ca}, encryptionKeySecretRef: {name: encryption, key: key}}";
const FIRST: &str = "        # edits\n";
const UPGRADED: &str = "        images: {postgres: 'postgres:18'}\n";

pub fn workers() -> NodeOptions {
    let mut options = nodes::workers();
    options.images.push(Image::postgres_18("18"));
    options
}

pub fn one_node() -> NodeOptions {
    NodeOptions { workers: Vec::new(), ..workers() }
}

/// The README's manifest with a bucket.
fn manifest(namespace: &'static str, cluster: &'static str, instances: u8, more: &str) -> Manifest {
    let text = format!(
        "apiVersion: multigres.com/v1alpha1\nkind: MultigresCluster\nmetadata: {{name: {cluster}, namespace: {namespace}}}\nspec:\n  \
         backup: {{ifExists: Restore, s3: {BUCKET}}}\n  databases:\n    templates:\n    - name: app\n      spec:\n        \
         instances: {instances}\n        storage: 10Gi\n        resources: {{requests: {{cpu: 20m, memory: 256Mi}}}}\n        \
         roles: [{{name: web, access: owner}}]\n{FIRST}{more}"
    );
    Manifest { file: "demo.yaml", namespace, cluster, database: "app", text, password: None }
}

/// Without the client of the tests.
pub async fn quiet(bench: &Bench, manifest: Manifest) -> anyhow::Result<Cluster> {
    let cluster = Cluster::serving(&bench.node, &bench.report, manifest).await?;
    cluster.journal.retire();
    cluster.ready().await?;
    Ok(cluster)
}

/// Replaces the lines after the comment in the manifest.
async fn ask(cluster: &mut Cluster, lines: &str) -> anyhow::Result<()> {
    let former = format!("{FIRST}{}", cluster.manifest.text.split_once(FIRST).context("no comment")?.1);
    cluster.change(&[(&former, &format!("{FIRST}{lines}"))]).await
}

fn restored(version: i32, time: Timestamp) -> String {
    format!("        dataVersion: {version}\n        restoreFrom: {{target: {{time: '{time:.6}'}}}}\n")
}

fn serves(seen: &Seen, version: i32) -> bool {
    seen.is_settled() && seen.shards.iter().all(|it| it.spec.is_published() == (it.spec.version() == version))
}

/// Waits until a version serves. With `kills`, the operator's leader is killed after each step.
async fn exchange(bench: &Bench, cluster: &Cluster, version: i32, kills: bool) -> anyhow::Result<Seen> {
    let step = |shard: &MultiShard| {
        let cuts_over = shard.spec.import_from.as_deref().is_some_and(ImportFrom::cuts_over);
        (shard.spec.version(), shard.spec.standing, shard.is_stopped(), shard.is_initialized(), cuts_over)
    };
    let (began, mut last) = (Instant::now(), Vec::new());
    loop {
        let seen = cluster
            .until("a step", |seen| {
                serves(seen, version)
                    || seen.shards.iter().map(step).ne(last.iter().copied())
                    || began.elapsed() > COPY
            })
            .await;
        let Ok(seen) = seen else {
            ensure!(
                began.elapsed() < COPY && !cluster.see().await?.is("Stalled", "True"),
                "{:?}",
                cluster.see().await?.condition("Ready")
            );
            continue;
        };
        ensure!(began.elapsed() < COPY, "{:?}", seen.condition("Ready"));
        if serves(&seen, version) {
            ensure!(seen.shards.len() > 1, "the former version is not kept");
            bench
                .report
                .time(&format!("Until dataVersion {version} serves, and all is Ready"), began.elapsed());
            return Ok(seen);
        }
        last = seen.shards.iter().map(step).collect();
        bench.report.note(&format!("{last:?}"));
        if kills {
            let killed = patiently(|| async {
                let pod = leading_pod(&bench.node).await?;
                nodes::kill_replica(&bench.node, &pod).await.map(|()| pod.name_any())
            });
            // The kubelet would delay each further restart for longer.
            bench.node.kubectl().must(["-n", OPERATOR_NAMESPACE, "delete", "pod", &killed.await?]).await?;
            bench.exits.excuse();
        }
        sleep(INTERVAL).await;
    }
}

async fn hibernate(cluster: &mut Cluster) -> anyhow::Result<()> {
    let began = Instant::now();
    cluster.change(&[("\nspec:\n", "\nspec:\n  hibernated: true\n")]).await?;
    let seen = cluster.until("it hibernates", |seen| seen.is("Hibernated", "True")).await?;
    cluster.report.time("Until it hibernates", began.elapsed());
    ensure!(
        seen.condition("Ready").is_none() && seen.is("Reconciling", "False"),
        "{:?}",
        seen.cluster.status
    );
    let pods = cluster
        .kubectl(&[
            "get",
            "pods",
            "-l",
            "multigres.com/cluster",
            "--field-selector=status.phase!=Succeeded",
            "-o",
            "name",
        ])
        .await?;
    ensure!(pods.is_empty(), "these still run: {pods}");
    Ok(())
}

async fn wake(cluster: &mut Cluster) -> anyhow::Result<()> {
    let began = Instant::now();
    cluster.change(&[("  hibernated: true\n", "")]).await?;
    cluster.ready().await?;
    cluster.report.time("Until it is Ready again", began.elapsed());
    Ok(())
}

/// The operator is killed at each step. In the end, the namespace is lost while the cluster sleeps.
pub async fn an_application_outlives_its_data(bench: &mut Bench) -> anyhow::Result<()> {
    with_bucket(bench).await?;
    prepare(&bench.node, NAMESPACE, KEY).await?;
    let mut cluster = quiet(bench, manifest(NAMESPACE, "demo", 3, "")).await?;
    let app = Application::start(&bench.node, &cluster, defaults::POSTGRES_IMAGE).await?;

    let moment = Timestamp::now();
    sql(&cluster, "delete from orders").await?;
    ask(&mut cluster, &restored(2, moment)).await?;
    let seen = exchange(bench, &cluster, 2, true).await?;
    ensure!(
        seen.database().data_versions[0].origin.as_ref().is_some_and(|it| it.contains("WAL to 20")),
        "{:?}",
        seen.database()
    );
    let attempts = cluster.kubectl(&["get", "jobs", "-o", "jsonpath={.items[*].status.failed}"]).await?;
    ensure!(attempts.trim().is_empty(), "the first attempt has failed");
    let left = app.lacks_one_range(&cluster, 0).await?;
    ensure!(
        (left.time - moment.as_duration().as_secs_f64()).abs() < 2.0,
        "the restore to {moment} lacks {left:?}"
    );

    // Its standbys need the password that the superuser has got meanwhile.
    let secret = &seen.shards[0].spec.password.secret_key_ref.name;
    cluster.kubectl(&["patch", "secret", secret, "-p", r#"{"stringData": {"password": "another"}}"#]).await?;
    patiently(|| async {
        let told = cluster
            .kubectl(&["get", "secret", "demo-app-connection", "-o", "jsonpath={.data.password}"])
            .await?;
        ensure!(told == "YW5vdGhlcg==", "the password has not changed");
        Ok(())
    })
    .await?;

    // The first version lacks what was deleted, and what was written to the second one.
    ask(&mut cluster, "").await?;
    exchange(bench, &cluster, 1, true).await?;
    let undone = app.lacks_one_range(&cluster, left.first + 20).await?;
    let next = app.acknowledged(&cluster).await?.into_keys().find(|number| *number > left.last);
    ensure!(Some(undone.first) == next, "the versions lack {left:?} and {undone:?}");

    ask(&mut cluster, &format!("        dataVersion: 3\n{UPGRADED}")).await?;
    let seen = exchange(bench, &cluster, 3, true).await?;
    ensure!(
        sql(&cluster, "select current_setting('server_version_num')::int / 10000").await? == "18",
        "it is not upgraded"
    );
    app.lacks_nothing(&cluster, undone.last).await?;
    bench.report.note(&format!("{:?}", seen.database().data_versions));
    cluster
        .until("the oldest version is removed", |seen| {
            seen.shards.iter().map(|it| it.spec.version()).collect::<Vec<_>>() == [1, 3]
        })
        .await?;

    hibernate(&mut cluster).await?;
    wake(&mut cluster).await?;
    app.lacks_nothing(&cluster, undone.last).await?;
    app.is_untouched(&cluster).await?;

    hibernate(&mut cluster).await?;
    let written = app.acknowledged(&cluster).await?;
    let last = Manifest {
        text: cluster.manifest.text.replace("  hibernated: true\n", ""),
        ..manifest(NAMESPACE, "demo", 3, "")
    };
    drop(cluster);
    lose_namespace(&bench.node).await?;
    prepare(&bench.node, NAMESPACE, KEY).await?;
    let cluster = quiet(bench, last).await?;
    let missing = application::lost(&cluster, &written, undone.last).await?;
    ensure!(missing.is_empty(), "the bucket lacks {missing:?}");
    Ok(())
}

/// Its source is in another namespace, and gets a second version between two refreshes. An upgrade of the source is taken back.
pub async fn staging_is_refreshed_by_one_line(bench: &mut Bench) -> anyhow::Result<()> {
    const LAST: &str = "select max(number) from releases";
    with_bucket(bench).await?;
    for namespace in [NAMESPACE, STAGING] {
        prepare(&bench.node, namespace, KEY).await?;
    }
    let mut source = quiet(bench, manifest(NAMESPACE, "demo", 1, "")).await?;
    let release = async |source: &Cluster, number: i32| {
        sql(source, &format!("create table if not exists releases (number int primary key); insert into releases values ({number})")).await?;
        let segment = sql(source, "select pg_walfile_name(pg_switch_wal() - 1)").await?;
        let is_archived =
            format!("select 1 / count(*) from pg_stat_archiver where last_archived_wal >= '{segment}'");
        patiently(|| sql(source, &is_archived)).await.map(drop)
    };
    release(&source, 1).await?;
    let from = format!("        restoreFrom: {{cluster: demo, repository: {{s3: {BUCKET}}}}}\n");
    let mut copy = quiet(bench, manifest(STAGING, "copy", 1, &from)).await?;
    ensure!(sql(&copy, LAST).await? == "1", "the first copy is wrong");

    let moment = Timestamp::now();
    ask(&mut source, &restored(2, moment)).await?;
    exchange(bench, &source, 2, false).await?;
    release(&source, 2).await?;
    ask(&mut copy, &format!("{from}        dataVersion: 2\n")).await?;
    let seen = exchange(bench, &copy, 2, false).await?;
    bench.report.note(&format!("{:?}", seen.database().data_versions));
    ensure!(sql(&copy, LAST).await? == "2", "the copy has the former data of its source");

    // `restoreFrom` stays in the manifest.
    ask(&mut source, &format!("{}{UPGRADED}", restored(3, moment))).await?;
    exchange(bench, &source, 3, false).await?;
    ask(&mut source, &restored(2, moment)).await?;
    exchange(bench, &source, 2, false).await?;
    sql(&source, "insert into releases values (3)").await.context("the former version is still read-only")?;

    drop((source, copy));
    delete_namespace(&bench.node, STAGING).await?;
    lose_namespace(&bench.node).await?;
    prepare(&bench.node, NAMESPACE, KEY).await?;
    bench
        .node
        .kubectl()
        .must_with_stdin(["apply", "-f", "-"], &manifest(NAMESPACE, "demo", 1, "").text)
        .await?;
    bench.report.note(&super::disasters::until_said(&bench.node, "again with dataVersion: 2").await?);
    Ok(())
}

/// The backups are on volumes, the client uses a gateway, and the plugin makes the edit.
pub async fn gateways_follow_a_restore_and_a_hibernation(bench: &mut Bench) -> anyhow::Result<()> {
    let mut manifest = nodes::short_form()?;
    manifest.text = manifest.text.replace(
        "\nspec:\n",
        "\nspec:\n  persistentVolumeClaimRetentionPolicy: {whenScaled: Delete, whenDeleted: Delete}\n",
    );
    manifest.text = manifest.text.replace("  databases:\n", "  databases:\n    connection: Gateway\n");
    manifest.text += "        resources: {requests: {cpu: 20m, memory: 256Mi}}\n";
    crate::cluster::create_namespace(&bench.node, manifest.namespace).await?;
    let mut cluster = Cluster::serving(&bench.node, &bench.report, manifest).await?;
    cluster.ready().await?;
    cluster.journal.retire();
    let write = async |cluster: &Cluster, words: &str| {
        let statement =
            format!("create table if not exists notes (words text); insert into notes values ('{words}')");
        patiently(|| async {
            Ok(cluster.journal.gateway().connect().await?.batch_execute(&statement).await?)
        })
        .await
    };
    let notes = "select string_agg(distinct words, ' ') from notes";
    write(&cluster, "a").await?;
    let moment = format!("{:.6}", Timestamp::now());
    write(&cluster, "mistake").await?;
    let tool = Plugin::new("multigres", Path::new(OPERATOR), bench.node.kubeconfig())?;
    let said = plugin::run(&cluster, &tool, &["restore", "demo", "--time", &moment, "--yes"]).await?;
    ensure!(said.contains("dataVersion: 2") && said.contains("its data is replaced"), "{said}");
    cluster.manifest.text += &restored(2, moment.parse()?);
    exchange(bench, &cluster, 2, false).await?;
    write(&cluster, "b").await?;
    plugin::run(&cluster, &tool, &["status", "demo"]).await?;

    let claims = async |cluster: &Cluster| {
        cluster
            .kubectl(&["get", "pvc", "-l", "multigres.com/pool", "-o", "jsonpath={.items[*].metadata.uid}"])
            .await
    };
    let before = claims(&cluster).await?;
    hibernate(&mut cluster).await?;
    plugin::run(&cluster, &tool, &["status", "demo"]).await?;
    wake(&mut cluster).await?;
    write(&cluster, "c").await?;
    ensure!(claims(&cluster).await? == before && before.split(' ').count() == 6, "the volumes were {before}");
    ensure!(sql(&cluster, notes).await? == "a b c", "{}", sql(&cluster, notes).await?);
    let names: Vec<String> = cluster.see().await?.pods.iter().map(ResourceExt::name_any).collect();
    ensure!(names.iter().all(|name| name.contains("-v2-")), "{names:?}");
    Ok(())
}

/// `MEGABYTES` is the size of the data.
pub async fn the_pause_of_an_upgrade_is_measured(bench: &mut Bench) -> anyhow::Result<()> {
    let megabytes: u32 = std::env::var("MEGABYTES").map_or(Ok(200), |it| it.parse())?;
    with_bucket(bench).await?;
    prepare(&bench.node, NAMESPACE, KEY).await?;
    let mut cluster = quiet(bench, manifest(NAMESPACE, "demo", 3, "")).await?;
    let ballast = format!(
        "create table ballast (number int primary key, words text); insert into ballast select i, repeat(md5(i::text), 60) from generate_series(1, {megabytes} * 512) i"
    );
    sql(&cluster, &ballast).await?;
    let app = Application::start(&bench.node, &cluster, defaults::POSTGRES_IMAGE).await?;
    ask(&mut cluster, &format!("        dataVersion: 2\n{UPGRADED}")).await?;
    exchange(bench, &cluster, 2, false).await?;
    app.lacks_nothing(&cluster, 0).await?;
    bench.report.time(
        &format!("The longest pause of writes in an upgrade of {megabytes} MB"),
        app.longest_pause(&cluster).await?,
    );
    Ok(())
}
