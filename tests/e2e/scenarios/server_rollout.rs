//! The server of a backup volume in drains and rollouts.

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::EvictParams;
use testbed::Image;

use super::backups::{backed_up, completed, throttled};
use super::failover::primary;
use super::repository::{alone, on_a_volume, server};
use super::restore::archive;
use super::rollout::{all_are_replaced, mentions};
use crate::bench::{Bench, SHARED_BACKUPS};
use crate::cluster::{Cluster, Seen, is_ready, patiently};
use crate::episode::Episode;

const OTHER_PGBACKREST: (&str, &str) = ("/pgctld:v0.1.0\"", "/pgctld:other-pgbackrest\"");

/// A backup loses its server, an image is mistyped, and another pgBackRest is rolled out.
pub async fn the_archive_outlasts_changes_of_its_server(bench: &mut Bench) -> anyhow::Result<()> {
    const POOLER: &str = "multiPooler: \"localhost/multigres/multigres:v0.1.0\"";
    const TYPO: &str = "multiPooler: \"localhost/multigres/multigres:v0.1.O\"";
    let mut cluster = served(bench, "server-rollout").await?;
    let (held, _) = throttled(&cluster, &bench.node, "beside-a-drain", 0).await?;
    let evicted = until_spared(&cluster).await?.name_any();
    cluster.api::<Pod>().evict(&evicted, &EvictParams::default()).await?;
    cluster.kubectl(&["wait", "--for=delete", "pod", &evicted, "--timeout=1m"]).await?;
    drop(held);
    completed(&cluster, "beside-a-drain").await?;
    cluster.until("the status lists that backup", |seen| seen.backups().full.len() == 2).await?;
    let running = until_spared(&cluster).await?;

    let before = backed_up(&cluster).await?;
    let episode = Episode::begin(&cluster, "a mistyped image, and then another pgBackRest");
    cluster.change(&[(POOLER, TYPO)]).await?;
    cluster.until("the status names the image", |seen| mentions(seen, "v0.1.O")).await?;
    archive(&cluster, &primary(&cluster).await?).await?;
    ensure!(server(&cluster).await?.uid() == running.uid(), "a missing image has replaced the server");

    cluster.change(&[(TYPO, POOLER), OTHER_PGBACKREST]).await?;
    let is_new = |pod: &Pod| has_other_pgbackrest(pod) && is_ready(pod);
    cluster.until("a standby has the new image", |seen| seen.pods.iter().any(is_new)).await?;
    archive(&cluster, &primary(&cluster).await?).await?;
    ensure!(server(&cluster).await?.uid() == running.uid(), "the server was replaced before the primary");
    ends_without_a_gap(&cluster, &before).await?;
    episode.end(&cluster).await?;
    drop(cluster);
    bench.discard_cluster().await
}

/// The rollout waits for the new instance, which can copy a backup only from a server of its own version.
pub async fn a_new_instance_copies_with_another_pgbackrest(bench: &mut Bench) -> anyhow::Result<()> {
    let mut cluster = served(bench, "server-loan").await?;
    let before = backed_up(&cluster).await?;
    cluster.change(&[OTHER_PGBACKREST, ("replica: {replicas: 2}", "replica: {replicas: 3}")]).await?;
    let has_copied = |seen: &Seen| seen.pods.iter().filter(|pod| is_ready(pod)).count() == 4;
    cluster.until("the new instance is ready", has_copied).await?;
    // The server must return to the primary for this.
    let leader = before.primary().context("there was a primary")?;
    archive(&cluster, leader).await?;
    ensure!(primary(&cluster).await? == leader, "the primary has handed over before it has archived");
    ends_without_a_gap(&cluster, &before).await?;
    drop(cluster);
    bench.discard_cluster().await
}

async fn served(bench: &mut Bench, name: &'static str) -> anyhow::Result<Cluster> {
    bench.node.load(vec![Image::pgctld_with_other_pgbackrest()]).await?;
    let mut manifest = on_a_volume(name);
    manifest.text = manifest.text.replace(SHARED_BACKUPS, "    backupServer: true\n");
    alone(bench, manifest).await
}

/// Waits until autoscalers spare the server, whose volume is a local one.
async fn until_spared(cluster: &Cluster) -> anyhow::Result<Pod> {
    patiently(|| async {
        let pod = server(cluster).await?;
        let annotations = pod.annotations();
        ensure!(annotations.contains_key("karpenter.sh/do-not-disrupt"), "{annotations:?}");
        Ok(pod)
    })
    .await
}

fn has_other_pgbackrest(pod: &Pod) -> bool {
    let containers = pod.spec.iter().flat_map(|it| it.init_containers.iter().flatten().chain(&it.containers));
    containers.filter_map(|container| container.image.as_ref()).any(|it| it.ends_with(":other-pgbackrest"))
}

/// Waits for the end of the rollout. The recovery window must be the same single range, without a further backup.
async fn ends_without_a_gap(cluster: &Cluster, before: &Seen) -> anyhow::Result<()> {
    all_are_replaced(cluster, before).await?;
    cluster.settled().await?;
    let version =
        cluster.kubectl(&["exec", &server(cluster).await?.name_any(), "--", "pgbackrest", "version"]).await?;
    ensure!(version.contains("pgBackRest 2.9"), "the server has {version}");
    archive(cluster, &primary(cluster).await?).await?;
    let (before, after) = (before.backups(), backed_up(cluster).await?.backups());
    let first = before.recoverable.last().context("nothing could be restored")?;
    ensure!(
        after.recoverable.last() == Some(first) && after.count == before.count,
        "the archive has a gap: {before:?}, and now {after:?}"
    );
    Ok(())
}
