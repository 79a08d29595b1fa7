//! The operator is upgraded from an earlier release, while users change clusters and a client writes. Only
//! `make upgrade FROM=COMMIT` runs these scenarios.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::ensure;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::ListParams;
use multigres_crds::migration::{FORMAT, privileged_roles};
use multigres_crds::v1alpha1::{MultigresBackup, MultigresBackupStatus, UpgradePhase};
use multigres_operator::build::{self, Environment};
use serde_json::{Value, json};
use testbed::{Image, Node};
use tokio::time::sleep;

use super::backups::{backed_up, completed, request};
use super::elections::each_pooler_uses_it;
use super::failover::{another_primary, kill_instance, primary};
use super::ports::are_closed;
use super::replicas::{SOME, are_replaced, restarts};
use super::repository::{journal_is_restored, keep_journal};
use super::restore::read;
use crate::bench::{Bench, OPERATOR, OPERATOR_IMAGE, SHARED_BACKUPS, two_cells};
use crate::buckets::serve_buckets;
use crate::cluster::{Cluster, Manifest, PATIENCE, Seen};
use crate::connection::Connection;
use crate::episode::Episode;
use crate::report::Report;
use crate::reviews::Reviews;

/// Image of this build, beside that of the earlier one.
const NEW_IMAGE: &str = "localhost/multigres/multigres-operator:new";
/// A location of backups for the reviewed cluster, which the first release demands beside the schedules of later ones.
const BACKUP: &str = "  backup: {s3: {bucket: backups, region: eu-central-1}}\n";
/// Time in which the operator would have started to replace pods.
pub const QUIET: Duration = Duration::from_secs(15);

/// Path of the earlier build, which `make upgrade` sets.
pub fn earlier_build() -> Option<PathBuf> {
    std::env::var_os("UPGRADE_FROM").filter(|path| !path.is_empty()).map(PathBuf::from)
}

/// True if the API of the earlier build has a field.
pub fn earlier_build_knows(field: &str) -> bool {
    earlier_build().is_none_or(|build| output(&build, &["crds"]).is_ok_and(|crds| crds.contains(field)))
}

/// An untouched cluster gets today's pods and defaults under writes, and a backup. Pods restart only if the status has
/// announced that. The manifest still applies, and a time from before the upgrade is restored.
pub async fn a_cluster_gets_todays_pods(bench: &mut Bench) -> anyhow::Result<()> {
    let (node, report) = (&bench.node, &bench.report);
    let cluster = Cluster::online(node, report, untouched()).await?;
    if earlier_build_knows("MultigresBackup") {
        completed(&cluster, &request(&cluster, "of-the-release", json!({"type": "full"})).await?).await?;
    }
    let rows = keep_journal(&cluster).await?;
    let (moment, before) = (Timestamp::now(), pods(&cluster).await?);
    let reviews = Reviews::start(node.client(), &format!("{}{BACKUP}", cluster.manifest.text))?;
    reviews.advance(SOME).await?;

    let episode = Episode::begin(&cluster, "the operator upgraded");
    upgrade_operator(node, report).await?;
    reviews.advance(SOME).await?;
    let failed = reviews.failed(report, "while the operator was upgraded").count;
    ensure!(failed == 0, "{failed} reviews failed");
    drop(reviews);
    let is_migrated = |seen: &Seen| seen.cluster.status.as_ref().is_some_and(|it| it.format == Some(FORMAT));
    if phase(&cluster.until("the cluster is migrated", is_migrated).await?).is_some() {
        has_ended(&cluster).await?;
    } else {
        sleep(QUIET).await;
        ensure!(pods(&cluster).await? == before, "pods restarted, although no upgrade was announced");
        report.note("the cluster has today's pods already, and none has restarted");
    }
    episode.end(&cluster).await?;
    has_todays_pods(node, &cluster).await?;
    let connection = Connection::made(&node.client(), &cluster.manifest).await?;
    ensure!(
        connection.own_service().ends_with("-primary"),
        "the Secret leads to {}",
        connection.own_service()
    );
    ensure!(!cluster.show(&["get", "networkpolicies", "-o", "name"]).await?.is_empty(), "the ports are open");
    backed_up(&cluster).await?;

    let generation = cluster.see().await?.cluster.metadata.generation;
    cluster.apply_again().await?;
    ensure!(
        cluster.see().await?.cluster.metadata.generation == generation,
        "the manifest has changed the cluster"
    );
    cluster.journal.stop();
    // Without a rollout, nothing has archived the moment yet.
    read(&cluster, "select pg_switch_wal()").await?;
    serve_buckets(&node.kubectl(), report).await?;
    journal_is_restored(node, &cluster, &format!("time: \"{moment}\""), rows).await
}

/// While the window is closed, no pod restarts, and a failover, a drain and a backup work.
pub async fn a_closed_window_restarts_nothing(bench: &mut Bench) -> anyhow::Result<()> {
    let (node, report) = (&bench.node, &bench.report);
    let mut manifest = untouched();
    if earlier_build_knows("rehearse") {
        // A new cluster of that release has today's pods, so nothing would wait.
        manifest.text = manifest.text.replacen("\nspec:\n", "\nspec:\n  workloadRevision: 8\n", 1);
    }
    let mut cluster = Cluster::online(node, report, manifest).await?;
    // The first releases have no windows. UPGRADING.md has the same way.
    cluster.change(&[("\nspec:\n", "\nspec:\n  paused: true\n")]).await?;
    cluster.until("the shard is paused", |seen| seen.shard().is_some_and(|shard| shard.spec.paused)).await?;
    let before = pods(&cluster).await?;
    let episode = Episode::begin(&cluster, "the operator upgraded outside of the window").disrupting_none();
    upgrade_operator(node, report).await?;
    cluster.until("the pause blocks the upgrade", |seen| phase(seen) == Some(UpgradePhase::Blocked)).await?;
    let window = "  changes: {windows: [{cron: \"0 0 29 2 *\", duration: 1m}]}\n";
    cluster.change(&[("  paused: true\n", window)]).await?;
    a_privileged_role_blocks(&cluster).await?;
    let waits = |seen: &Seen| phase(seen) == Some(UpgradePhase::AwaitingWindow) && seen.is_settled();
    let seen = cluster.until("the upgrade waits for its window", waits).await?;
    report.note(&format!("{:?}", seen.cluster.status.and_then(|status| status.changes)));
    completed(&cluster, &request(&cluster, "while-it-waits", json!({"type": "full"})).await?).await?;
    sleep(QUIET).await;
    episode.end(&cluster).await?;
    ensure!(pods(&cluster).await? == before, "pods restarted outside of the window");

    let (former, episode) =
        (primary(&cluster).await?, Episode::begin(&cluster, "a failover while the upgrade waits"));
    let machine = cluster.kubectl(&["get", "nodes", "-o", "name"]).await?;
    cluster.show(&["cordon", machine.trim()]).await?;
    kill_instance(&cluster, node, &former).await?;
    cluster.show(&["delete", "pod", &former, "--now"]).await?;
    another_primary(&cluster, &former).await?;
    cluster.show(&["uncordon", machine.trim()]).await?;
    episode.end(&cluster).await?;

    let (drained, episode) =
        (primary(&cluster).await?, Episode::begin(&cluster, "a drain while the upgrade waits"));
    let only = format!("--pod-selector=statefulset.kubernetes.io/pod-name={drained}");
    cluster.show(&["drain", machine.trim(), &only, "--delete-emptydir-data", "--timeout=4m"]).await?;
    another_primary(&cluster, &drained).await?;
    cluster.show(&["uncordon", machine.trim()]).await?;
    episode.end(&cluster).await?;
    cluster.until("the upgrade still waits", waits).await?;
    let mut others = [before, pods(&cluster).await?];
    for pods in &mut others {
        pods.retain(|name, _| *name != former && *name != drained);
    }
    ensure!(others[0] == others[1], "other pods restarted outside of the window: {others:?}");

    let episode = Episode::begin(&cluster, "the window removed");
    cluster.change(&[(window, "")]).await?;
    has_ended(&cluster).await?;
    episode.end(&cluster).await?;
    has_todays_pods(node, &cluster).await
}

/// A role that would become a superuser in today's pods is named, until it has lost its user mapping.
async fn a_privileged_role_blocks(cluster: &Cluster) -> anyhow::Result<()> {
    if cluster.see().await?.shard().is_none_or(|shard| privileged_roles(&shard.spec).is_none()) {
        return Ok(());
    }
    let mapping = "create role reporter; create foreign data wrapper w; create server s foreign data wrapper w; \
                   create user mapping for reporter server s options (password_required 'false')";
    read(cluster, mapping).await?;
    let names_it = |seen: &Seen| {
        let upgrade = seen.cluster.status.as_ref().and_then(|status| status.upgrade.as_ref());
        upgrade.is_some_and(|it| it.phase == UpgradePhase::Blocked && it.message.contains(": reporter."))
    };
    cluster.until("the role blocks the upgrade", names_it).await?;
    read(cluster, "drop user mapping for reporter server s").await.map(drop)
}

/// The release's manifest opens the volumes that the release has retained.
pub async fn retained_volumes_open(bench: &mut Bench) -> anyhow::Result<()> {
    let (node, report) = (&bench.node, &bench.report);
    let cluster = Cluster::online(node, report, untouched()).await?;
    cluster.advance(100).await?;
    let rows = keep_journal(&cluster).await?;
    cluster.journal.stop();
    cluster.show(&["delete", "multigrescluster", cluster.manifest.cluster]).await?;
    cluster.kubectl(&["wait", "--for=delete", "pod", "--all", "--timeout=4m"]).await?;
    drop(cluster);
    upgrade_operator(node, report).await?;
    let cluster = Cluster::applied(node, report, untouched()).await?;
    let kept = read(&cluster, "select count(*) from kept").await?;
    ensure!(kept.split_whitespace().any(|word| word == rows.to_string()), "not {rows} rows: {kept}");
    backed_up(&cluster).await?;
    has_todays_pods(node, &cluster).await
}

/// The sample with the defaults of the release.
fn untouched() -> Manifest {
    let sample = two_cells();
    Manifest { text: sample.text.replace(SHARED_BACKUPS, ""), ..sample }
}

/// Takes the steps of UPGRADING.md.
pub async fn upgrade_operator(node: &Node, report: &Report) -> anyhow::Result<()> {
    node.load(vec![Image::operator(OPERATOR.into()).tagged("new")]).await?;
    let apply = ["apply", "--server-side", "--force-conflicts", "-f", "-"];
    for printed in [&["crds"][..], &["manifests", "--image", NEW_IMAGE]] {
        let applied = node.kubectl().must_with_stdin(apply, &output(Path::new(OPERATOR), printed)?).await?;
        report.command(
            &format!("multigres-operator {} | kubectl {}", printed.join(" "), apply.join(" ")),
            &applied,
        );
    }
    are_replaced(node, report).await
}

fn phase(seen: &Seen) -> Option<UpgradePhase> {
    Some(seen.cluster.status.as_ref()?.upgrade.as_ref()?.phase)
}

/// Waits for the end of an upgrade, and checks that its backup began after the last instance was replaced.
async fn has_ended(cluster: &Cluster) -> anyhow::Result<()> {
    let seen = cluster.within(3 * PATIENCE, "the upgrade has ended", |seen| phase(seen).is_none()).await?;
    let newest = seen.pods.iter().filter_map(ResourceExt::creation_timestamp).max();
    let records = cluster.api::<MultigresBackup>().list(&ListParams::default()).await?;
    let is_last = |record: &MultigresBackup| {
        let status = record.status.as_ref().filter(|status| MultigresBackupStatus::is_complete(status));
        record.name_any().contains("-upgrade-") && status.is_some_and(|status| status.start_time >= newest)
    };
    ensure!(records.iter().any(is_last), "no backup follows the rollout: {:?}", records.items);
    Ok(())
}

/// Checks that each workload of the stored cluster has its pods, with the programs and arguments that this build renders,
/// that their ports are closed, and that the data has got the role of the poolers.
async fn has_todays_pods(node: &Node, cluster: &Cluster) -> anyhow::Result<()> {
    let programs = |spec: &Value| -> Vec<Value> {
        let containers =
            ["initContainers", "containers"].into_iter().filter_map(|list| spec[list].as_array()).flatten();
        containers.map(|it| json!([it["name"], it["image"], it["command"], it["args"]])).collect()
    };
    let pods = cluster.api::<Pod>().list(&ListParams::default()).await?;
    // Pods that had an agent keep its image.
    let agent_image = if earlier_build().is_some() { NEW_IMAGE } else { OPERATOR_IMAGE }.to_owned();
    let environment = Environment { agent_image, ..Environment::default() };
    for workload in build::render(&cluster.see().await?.cluster, &environment) {
        let Some((template, replicas)) = workload.pod_template().zip(workload.replicas()) else { continue };
        let is_todays = |pod: &&Pod| {
            pod.name_any().starts_with(&workload.name)
                && programs(&json!(pod.spec)) == programs(&template["spec"])
        };
        let found = i32::try_from(pods.iter().filter(is_todays).count())?;
        ensure!(found == replicas, "{found} of the {replicas} pods of {} are today's", workload.name);
    }
    are_closed(node, cluster).await?;
    each_pooler_uses_it(cluster).await
}

/// Output of a build of the operator.
pub fn output(binary: &Path, args: &[&str]) -> anyhow::Result<String> {
    let output = Command::new(binary).args(args).output()?;
    ensure!(output.status.success(), "{output:?}");
    Ok(String::from_utf8(output.stdout)?)
}

/// The pods of a cluster with their uids and the number of their restarts.
pub async fn pods(cluster: &Cluster) -> anyhow::Result<BTreeMap<String, (Option<String>, i32)>> {
    let pods = cluster.api::<Pod>().list(&ListParams::default()).await?;
    Ok(pods.iter().map(|pod| (pod.name_any(), (pod.uid(), restarts(pod)))).collect())
}
