//! The manifest of the proposal with its own images, and common images of PostgreSQL.

use anyhow::{Context, ensure};
use testbed::Image;

use super::backups::full_backup;
use super::external::{self, run_etcd};
use super::failover::primary;
use super::parameters::knows_what_is_committed;
use super::restore;
use super::rollout::rolled_out;
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::buckets::{SECRET_KEY, end_buckets, files, serve_buckets};
use crate::cluster::{Cluster, Manifest, Seen};
use crate::episode::Episode;

/// Domain of the external topology server in the manifest.
pub const DOMAIN: &str = "my-domain.com";

/// The manifest comes online with smaller sizes. Then an image that lacks a program disrupts only one instance, and
/// the status names the program. A newer minor version is rolled out without a lost write.
pub async fn the_proposals_manifest_comes_online(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    delete_namespace(&bench.node, external::ETCD).await?;
    run_etcd(bench).await?;
    let images = vec![
        Image::etcd().named("quay.io/coreos/etcd:v3.5.17"),
        Image::multigres().named("docker.io/multigres/multigres:latest"),
        Image::pgctld().named("ghcr.io/multigres/pgctld:v0.1.0"),
        Image::postgres_15("15.3"),
        Image::postgres_15("15.3-incomplete").without("usr/lib/postgresql/15/bin/.wh.pg_rewind"),
        Image::postgres_15_updated("15.4"),
    ];
    bench.node.load(images).await?;
    let mut cluster = Cluster::online(&bench.node, &bench.report, manifest()).await?;
    cluster.show(&["get", "multigres"]).await?;
    let before = version(&cluster).await?;
    ensure!(before.contains(" 15."), "{before}");
    knows_what_is_committed(&cluster).await?;

    let episode = Episode::begin(&cluster, "an image without pg_rewind");
    cluster.change(&[("postgres: postgres:15.3\n", "postgres: postgres:15.3-incomplete\n")]).await?;
    let seen = cluster.until("the status names what is missing", names_pg_rewind).await?;
    let (.., message) = seen.condition("Stalled").context("it was just seen")?;
    bench.report.note(message);
    episode.so_far(&cluster).await?;

    let update = [("postgres: postgres:15.3-incomplete\n", "postgres: postgres:15.4\n")];
    Box::pin(rolled_out(&mut cluster, "a minor update of PostgreSQL", &update)).await?;
    let after = version(&cluster).await?;
    ensure!(after.contains(" 15."), "{after}");
    if before == after {
        bench
            .report
            .note("Debian has no security update of PostgreSQL 15: both images have the same version");
    }
    let namespace = cluster.manifest.namespace;
    drop(cluster);
    delete_namespace(&bench.node, namespace).await?;
    delete_namespace(&bench.node, external::ETCD).await
}

pub async fn postgresql_15_of_an_official_image_runs(bench: &mut Bench) -> anyhow::Result<()> {
    an_official_image_runs(bench, 15, Image::postgres_15).await
}

pub async fn postgresql_17_of_an_official_image_runs(bench: &mut Bench) -> anyhow::Result<()> {
    an_official_image_runs(bench, 17, Image::postgres_17).await
}

pub async fn postgresql_18_of_an_official_image_runs(bench: &mut Bench) -> anyhow::Result<()> {
    an_official_image_runs(bench, 18, Image::postgres_18).await
}

/// The sample with two cells, but with the official image of PostgreSQL instead of the one that contains pgctld.
async fn an_official_image_runs(
    bench: &mut Bench,
    major: u8,
    image: fn(&str) -> Image,
) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    bench.node.load(vec![image(&format!("{major}.5"))]).await?;
    let manifest = with_image(two_cells(), &format!("postgres:{major}.5"))?;
    let cluster = Cluster::online(&bench.node, &bench.report, manifest).await?;
    let version = version(&cluster).await?;
    ensure!(version.contains(&format!(" {major}.")), "{version}");
    knows_what_is_committed(&cluster).await?;
    Episode::begin(&cluster, &format!("PostgreSQL {major} of an official image"))
        .disrupting_none()
        .end(&cluster)
        .await?;
    super::handover::switch_in_turns(&cluster, 3).await?;
    let namespace = cluster.manifest.namespace;
    drop(cluster);
    delete_namespace(&bench.node, namespace).await
}

fn with_image(sample: Manifest, image: &str) -> anyhow::Result<Manifest> {
    let combined = "postgres: \"localhost/multigres/pgctld:v0.1.0\"";
    ensure!(sample.text.contains(combined));
    let own = format!("postgres: \"{image}\", pgctld: \"localhost/multigres/pgctld:v0.1.0\"");
    Ok(Manifest { text: sample.text.replace(combined, &own), ..sample })
}

/// A database with such an image changes its compression. It is then restored from its older backup and both kinds of WAL,
/// with an image that lacks the locale, and with a bucket whose Secret has its own key names.
pub async fn an_image_of_cloudnativepg_runs(bench: &mut Bench) -> anyhow::Result<()> {
    const IMAGE: &str = "ghcr.io/cloudnative-pg/postgresql:15.5";
    bench.discard_cluster().await?;
    let (node, report, kubectl) = (&bench.node, &bench.report, bench.node.kubectl());
    let minimal = Image::cloudnative_15("15.5-minimal").without_compiled_locale();
    node.load(vec![Image::cloudnative_15("15.5"), minimal]).await?;
    let mut source = Cluster::online(node, report, with_image(two_cells(), IMAGE)?).await?;
    let change = [("\nspec:\n", "\nspec:\n  backup: {compression: lz4}\n")];
    Box::pin(rolled_out(&mut source, "another compression", &change)).await?;
    let pod = primary(&source).await?;
    source.local_sql(&pod, "create table facts as select current_setting('server_encoding')").await?;
    restore::archive(&source, &pod).await?;
    let wal = source.shell_beside_postgres(&pod, "ls -R /backups/archive").await?;
    ensure!(wal.contains(".zst") && wal.contains(".lz4"), "{wal}");

    serve_buckets(&kubectl, report).await?;
    let key = format!("--from-literal=key={SECRET_KEY}");
    source.kubectl(&["create", "secret", "generic", "own", "--from-literal=id=multigres", &key]).await?;
    let mut copy =
        with_image(restore::without_drills(restore::manifest("copy", "")), &format!("{IMAGE}-minimal"))?;
    let keys = "{name: own}\n            credentialsKeys: {accessKeyId: id, secretAccessKey: key}";
    copy.text = copy
        .text
        .replace("{name: s3-keys}", keys)
        .replace("\nspec:\n", "\nspec:\n  backup: {compression: gzip}\n");
    let copy = Cluster::serving(node, report, copy).await?;
    let facts = restore::read(&copy, "select current_setting || ' ' || least('B', 'a') from facts").await?;
    ensure!(facts.contains("UTF8 a"), "{facts}");
    let pod = primary(&copy).await?;
    let locales = copy.shell_beside_postgres(&pod, "ls /usr/lib/locale").await?;
    ensure!(locales.contains("en_US.utf8") && !locales.contains("locale-archive"), "{locales}");
    let segment = restore::archive(&copy, &pod).await?;
    full_backup(&copy, "with-gzip").await?;
    let stored = files(&kubectl, "copy").await?;
    let is_gzip = stored.lines().any(|file| file.contains(&segment) && file.contains(".gz"));
    ensure!(is_gzip && !stored.contains(".zst"), "{stored}");
    // The Job of the restore has taken one backup, and an instance another.
    ensure!(stored.matches("/backup_label.gz").count() >= 2, "{stored}");
    restore::delete(copy).await?;
    end_buckets(&kubectl).await?;
    let namespace = source.manifest.namespace;
    drop(source);
    delete_namespace(node, namespace).await
}

fn manifest() -> Manifest {
    Manifest {
        file: "proposal-cluster.yaml",
        namespace: "multigres",
        cluster: "example-multigres-cluster",
        database: "users_db",
        text: sized(include_str!("../../samples/proposal-cluster.yaml")),
        password: None,
    }
}

/// The manifest with smaller sizes for one node.
pub fn sized(manifest: &str) -> String {
    let mut is_limit = false;
    let line = |line: &str| {
        let (indent, field) = line.split_at(line.len() - line.trim_start().len());
        let name = field.split(':').next().unwrap_or_default();
        if matches!(name, "requests" | "limits") {
            is_limit = name == "limits";
        }
        let size = match (name, is_limit) {
            ("cpu", false) => "10m",
            ("cpu", true) => "2",
            ("memory", false) => "32Mi",
            ("memory", true) => "512Mi",
            ("storage", _) => "2Gi",
            _ => return format!("{line}\n"),
        };
        format!("{indent}{name}: \"{size}\"\n")
    };
    manifest.lines().map(line).collect()
}

/// Version of PostgreSQL according to the server.
async fn version(cluster: &Cluster) -> anyhow::Result<String> {
    let seen = cluster.see().await?;
    let pod = seen.standby().context("there is a standby")?;
    cluster.psql(&pod, "select version()").await
}

/// True if the status names the missing program.
fn names_pg_rewind(seen: &Seen) -> bool {
    seen.condition("Stalled").is_some_and(|(status, reason, message)| {
        status == "True" && reason == "ImageUnsuitable" && message.contains("it lacks pg_rewind")
    })
}
