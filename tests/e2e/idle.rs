//! Clusters without a client. Their condition is read from their status and from their poolers.

use anyhow::Context;
use futures::FutureExt;
use futures::future::BoxFuture;
use kube::Client;
use kube::api::Api;
use multigres_crds::v1alpha1::{MultigresCluster, MultigresClusterStatus, Truth};
use testbed::Node;
use tokio::time::{sleep, timeout};

use crate::cluster::{INTERVAL, Manifest, PATIENCE, create_namespace};
use crate::components::Components;
use crate::consensus::Consensus;
use crate::report::Report;

/// Instances of the sample's database.
const INSTANCES: usize = 3;

/// Applies a manifest in a new namespace, and waits until everything is Ready.
pub async fn apply_and_wait(node: &Node, report: &Report, manifest: &Manifest) -> anyhow::Result<()> {
    create_namespace(node, manifest.namespace).await?;
    let applied = node.kubectl().must_with_stdin(["apply", "-f", "-"], &manifest.text).await?;
    report.command(&format!("kubectl apply -f {}", manifest.file), &applied);
    until_ready(&node.client(), manifest).await
}

/// Waits until everything is Ready.
pub async fn until_ready(client: &Client, manifest: &Manifest) -> anyhow::Result<()> {
    until("the cluster is Ready", || is_ready(client, manifest).boxed()).await
}

async fn is_ready(client: &Client, manifest: &Manifest) -> Option<()> {
    let status = status(client, manifest).await?;
    let mut conditions = status.conditions.iter();
    conditions.any(|one| one.type_ == "Ready" && one.status == "True").then_some(())
}

/// The status, if it describes the current spec.
pub async fn status(client: &Client, manifest: &Manifest) -> Option<MultigresClusterStatus> {
    let clusters: Api<MultigresCluster> = Api::namespaced(client.clone(), manifest.namespace);
    let cluster = clusters.get(manifest.cluster).await.ok()?;
    let generation = cluster.metadata.generation;
    cluster.status.filter(|status| status.observed_generation == generation)
}

/// Waits until all instances of a database follow a leader other than the pod `than`.
pub async fn until_led(
    components: &Components,
    database: &Manifest,
    than: &str,
) -> anyhow::Result<Consensus> {
    let is_led = |consensus: &Consensus| {
        let is_other = consensus.leader.as_ref().is_some_and(|leader| leader != than);
        is_other && consensus.members == INSTANCES
    };
    let attempt =
        || Consensus::of_database(components, database).map(move |seen| seen.ok().filter(is_led)).boxed();
    until(&format!("{} has a leader", database.database), attempt).await
}

/// Waits until a database serves writes under a later rule than `after`.
pub async fn until_served(
    components: &Components,
    database: &Manifest,
    after: (i64, i64),
) -> anyhow::Result<Consensus> {
    let attempt = || is_served(components, database, after).boxed();
    until(&format!("{} serves writes again", database.database), attempt).await
}

async fn is_served(components: &Components, database: &Manifest, after: (i64, i64)) -> Option<Consensus> {
    let consensus = Consensus::of_database(components, database).await.ok()?;
    let status = status(&components.client, database).await?;
    let serves = status.databases.get(database.database)?.serving_writes == Truth::True;
    (serves && consensus.number > after).then_some(consensus)
}

/// Waits until an attempt has a result.
pub async fn until<'a, T>(what: &str, attempt: impl Fn() -> BoxFuture<'a, Option<T>>) -> anyhow::Result<T> {
    let tries = async {
        loop {
            if let Some(answer) = attempt().await {
                return answer;
            }
            sleep(INTERVAL).await;
        }
    };
    timeout(PATIENCE, tries).await.with_context(|| format!("not in {PATIENCE:?}: {what}"))
}
