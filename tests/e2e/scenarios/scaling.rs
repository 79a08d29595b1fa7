//! A pool that grows and shrinks.

use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::ResourceExt;
use kube::api::ListParams;
use multigres_crds::{labels, names};

use super::handover::request;
use crate::bench::Bench;
use crate::cluster::{Cluster, PATIENCE};
use crate::episode::Episode;
use crate::patients::Patients;

/// A new instance joins automatically. After its removal, no component remembers it, and the other instances are
/// not disrupted.
pub async fn a_pool_grows_and_shrinks(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let episode = Episode::begin(cluster, "a pool scaled from one replica to two").disrupting_none();
    cluster.change(&[("replica: {replicas: 1}", "replica: {replicas: 2}")]).await?;
    cluster.until("four instances are wanted", |seen| seen.database().desired_instances == 4).await?;
    episode.end(cluster).await?;
    ensure!(registered(cluster).await?.len() == 4, "{:?}", registered(cluster).await?);
    ensure!(budget(cluster).await? == 3, "the disruption budget was not raised");

    let before = cluster.see().await?;
    for pod in &before.pods {
        cluster.copied_to(&pod.name_any()).await?;
    }
    let episode = Episode::begin(cluster, "the pool scaled back to one replica");
    cluster.change(&[("replica: {replicas: 2}", "replica: {replicas: 1}")]).await?;
    cluster.until("three instances are wanted", |seen| seen.database().desired_instances == 3).await?;
    episode.end(cluster).await?;
    let after = cluster.see().await?;
    let gone: Vec<_> =
        before.pods.iter().map(ResourceExt::name_any).filter(|pod| after.pod(pod).is_none()).collect();
    ensure!(gone.len() == 1 && gone[0].ends_with("-1"), "removed: {gone:?}");
    ensure!(budget(cluster).await? == 2, "the disruption budget was not lowered");
    tokio::time::timeout(PATIENCE, until_deregistered(cluster))
        .await
        .context("the pooler is still in the topology")?
}

/// The primary hands over before its instance is removed.
pub async fn a_primary_is_scaled_away(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let (one, two) = ("replica: {replicas: 1}", "replica: {replicas: 2}");
    let before = cluster.settled().await?;
    cluster.change(&[(one, two)]).await?;
    cluster.until("four instances are wanted", |seen| seen.database().desired_instances == 4).await?;
    let seen = cluster.settled().await?;
    let added = seen.pods.iter().map(ResourceExt::name_any).find(|pod| before.pod(pod).is_none());
    let (from, added) = (seen.primary().context("nobody leads")?, added.context("no pod was added")?);
    request(cluster, from, &added).await?;
    cluster.until("the new instance leads", |seen| seen.primary() == Some(&added)).await?;

    let episode = Episode::begin(cluster, "the primary removed from its pool");
    let patients = Patients::start(cluster.journal.gateway()).await?;
    cluster.change(&[(two, one)]).await?;
    cluster.until("its pod is gone", |seen| seen.pod(&added).is_none()).await?;
    patients.finish(&cluster.report, "the removal of the primary").await?;
    episode.end(cluster).await
}

/// Waits until only the remaining poolers are registered.
async fn until_deregistered(cluster: &Cluster) -> anyhow::Result<()> {
    while registered(cluster).await?.len() > 3 {
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    Ok(())
}

/// The registered poolers.
async fn registered(cluster: &Cluster) -> anyhow::Result<Vec<String>> {
    let keys = cluster.components.keys(&names::Etcd::of(cluster.manifest.cluster, None)).await?;
    Ok(keys.into_iter().filter(|key| key.ends_with("/Pooler")).collect())
}

/// Number of instances that the disruption budget requires.
async fn budget(cluster: &Cluster) -> anyhow::Result<i32> {
    let shard = ListParams::default().labels(labels::SHARD);
    let budgets = cluster.api::<PodDisruptionBudget>().list(&shard).await?;
    let minimum = |budget: &PodDisruptionBudget| match budget.spec.as_ref()?.min_available {
        Some(k8s_openapi::apimachinery::pkg::util::intstr::IntOrString::Int(pods)) => Some(pods),
        _ => None,
    };
    Ok(budgets.iter().find_map(minimum).unwrap_or_default())
}
