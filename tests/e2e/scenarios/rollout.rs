//! Rollouts replace one instance at a time, the primary last, and stop if a new pod does not work.

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use multigres_operator::build::agent;
use tokio::time::{sleep, timeout};

use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::{Cluster, INTERVAL, Manifest, PATIENCE, Seen, create_namespace, is_ready};
use crate::consensus::Consensus;
use crate::episode::Episode;
use crate::patients::Patients;

/// Namespace of a cluster that is never Ready.
pub const NAMESPACE: &str = "exporters";
/// Image that replaces the exporter: it runs, but does nothing.
const IDLE: &str = "localhost/multigres/pause:1";
/// Image of the exporter.
pub const EXPORTER: &str = "localhost/multigres/exporter:v0.19.0";

/// Number of writes to wait for, so that a second disruption would be noticed.
const A_WHILE: i64 = 500;

/// An image that does not exist disrupts only one standby, and no write fails. The rollout continues with an
/// existing image.
pub async fn a_missing_image_disrupts_only_one_instance(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let before = cluster.see().await?;
    let episode = Episode::begin(cluster, "an image that does not exist");
    cluster.change(&[("/pgctld:v0.1.0\"", "/pgctld:missing\"")]).await?;
    let seen = cluster.until("an instance waits for its image", |seen| waiting(seen).is_some()).await?;
    let pod = waiting(&seen).context("it was just seen")?;
    cluster.until("the status names the pod", |seen| mentions(seen, &pod)).await?;
    cluster.advance(A_WHILE).await?;
    let seen = cluster.see().await?;
    ensure!(seen.primary() == before.primary(), "the primary was taken");
    let touched = untouched(&before, &seen, false);
    ensure!(touched.len() == 1, "replaced: {touched:?}");
    episode.so_far(cluster).await?;

    let episode = Episode::begin(cluster, "an existing image again");
    cluster.change(&[("/pgctld:missing\"", "/pgctld:v0.1.0\"")]).await?;
    episode.end(cluster).await?;
    let touched = untouched(&seen, &cluster.see().await?, false);
    ensure!(touched == [pod], "replaced: {touched:?}");
    Ok(())
}

/// The change of the manifest that adds an exporter to the database.
pub fn exporter(image: &str) -> (&'static str, String) {
    const DATABASE: &str = "    - name: users_db\n      spec:\n";
    (DATABASE, format!("{DATABASE}        postgresExporter: {{enabled: true, image: \"{image}\"}}\n"))
}

/// No instance was ever ready, because the image of the exporter does not exist. Since PostgreSQL works, the
/// instances are replaced one at a time, the primary last.
pub async fn an_exporter_that_never_ran_is_replaced(bench: &mut Bench) -> anyhow::Result<()> {
    let sample = two_cells().within(NAMESPACE);
    let missing = "localhost/multigres/exporter:missing";
    let (database, exporter) = exporter(missing);
    ensure!(sample.text.contains(database));
    let manifest = Manifest { text: sample.text.replace(database, &exporter), ..sample };
    create_namespace(&bench.node, NAMESPACE).await?;
    let mut cluster = Cluster::serving(&bench.node, &bench.report, manifest).await?;
    let all_follow = async {
        while Consensus::ask(&cluster).await?.members < 3 {
            sleep(INTERVAL).await;
        }
        anyhow::Ok(())
    };
    timeout(PATIENCE, all_follow).await.context("not all instances follow")??;
    let seen = cluster.see().await?;
    ensure!(seen.pods.len() == 3 && !seen.pods.iter().any(is_ready), "an exporter without an image runs");
    let changes = [(missing, IDLE)];
    Box::pin(rolled_out(&mut cluster, "an exporter with an existing image", &changes)).await?;
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
}

pub async fn a_new_image_is_rolled_out(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let images = [
        ("/pgctld:v0.1.0\"", "/pgctld:v0.1.0-b\""),
        (
            "multiPooler: \"localhost/multigres/multigres:v0.1.0\"",
            "multiPooler: \"localhost/multigres/multigres:v0.1.0-b\"",
        ),
    ];
    let patients = Patients::start(cluster.journal.gateway()).await?;
    Box::pin(rolled_out(cluster, "new images of postgres and pooler", &images)).await?;
    patients.finish(&cluster.report, "a rollout").await?;
    let seen = cluster.see().await?;
    let wrong: Vec<_> = seen
        .pods
        .iter()
        .filter(|pod| !images_of(pod).all(|image| image.ends_with(":v0.1.0-b")))
        .map(ResourceExt::name_any)
        .collect();
    ensure!(wrong.is_empty(), "without the new image: {wrong:?}");
    Ok(())
}

/// New resources are rolled out together with `restartedAt`, which also restarts all other components.
pub async fn new_resources_are_rolled_out(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let changes = [
        ("{requests: {cpu: 20m, memory: 64Mi}}", "{requests: {cpu: 25m, memory: 64Mi}}"),
        (
            "\nspec:\n  globalTopoServer:",
            "\nspec:\n  restartedAt: \"2026-01-01T00:00:00Z\"\n  globalTopoServer:",
        ),
    ];
    Box::pin(rolled_out(cluster, "new resources of postgres, and a restart of everything", &changes)).await
}

/// Changes the manifest, and waits until every instance is replaced, the primary last.
pub async fn rolled_out(cluster: &mut Cluster, what: &str, changes: &[(&str, &str)]) -> anyhow::Result<()> {
    let before = cluster.see().await?;
    cluster.change(changes).await?;
    let episode = Episode::begin(cluster, what);
    all_are_replaced(cluster, &before).await?;
    episode.end(cluster).await?;
    primary_was_last(&before, &cluster.see().await?)
}

/// Waits until every instance was replaced.
pub async fn all_are_replaced(cluster: &Cluster, before: &Seen) -> anyhow::Result<()> {
    let mut left = before.pods.len();
    while left > 0 {
        let is_replaced = |seen: &Seen| untouched(before, seen, true).len() < left;
        let seen = cluster.until("another instance was replaced", is_replaced).await?;
        left = untouched(before, &seen, true).len();
    }
    Ok(())
}

/// Fails if another instance was replaced after the primary.
pub fn primary_was_last(before: &Seen, after: &Seen) -> anyhow::Result<()> {
    let primary = before.primary().context("there was a primary")?;
    let newest = after.pods.iter().max_by_key(|pod| pod.metadata.creation_timestamp.clone());
    let newest = newest.map_or_default(ResourceExt::name_any);
    ensure!(newest == primary, "the primary was {primary}, but {newest} was replaced last");
    Ok(())
}

/// Pods that are the same as before if `same` is true, otherwise the replaced ones.
pub fn untouched(before: &Seen, now: &Seen, same: bool) -> Vec<String> {
    let is_same = |pod: &&Pod| now.pod(&pod.name_any()).and_then(ResourceExt::uid) == pod.uid();
    before.pods.iter().filter(|pod| is_same(pod) == same).map(ResourceExt::name_any).collect()
}

/// The pod that waits for its image.
fn waiting(seen: &Seen) -> Option<String> {
    let waits = |pod: &&Pod| {
        let status = pod.status.as_ref();
        let containers = status.and_then(|status| status.init_container_statuses.as_ref());
        containers.into_iter().flatten().any(|container| {
            let waiting = container.state.as_ref().and_then(|state| state.waiting.as_ref());
            waiting
                .and_then(|waiting| waiting.reason.as_deref())
                .is_some_and(|reason| reason.contains("Image"))
        })
    };
    seen.pods.iter().find(waits).map(ResourceExt::name_any)
}

/// True if the status mentions a pod or a field.
pub fn mentions(seen: &Seen, name: &str) -> bool {
    let status = seen.cluster.status.as_ref();
    let waiting_for = status.and_then(|status| status.rollout.as_ref()?.waiting_for.clone());
    let messages =
        status.into_iter().flat_map(|status| &status.conditions).map(|condition| &condition.message);
    messages.chain(&waiting_for).any(|message| message.contains(name))
}

fn images_of(pod: &Pod) -> impl Iterator<Item = &str> {
    let spec = pod.spec.as_ref();
    let containers =
        spec.into_iter().flat_map(|spec| spec.init_containers.iter().flatten().chain(&spec.containers));
    containers.filter(|it| it.name != agent::INSTALL).filter_map(|container| container.image.as_deref())
}
