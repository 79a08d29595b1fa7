//! A managed etcd for a cell.

use anyhow::ensure;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use multigres_crds::names;
use multigres_crds::v1alpha1::{TopoServer, Truth};

use super::failover::{another_primary, primary};
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::{Cluster, Manifest, PATIENCE, Seen, create_namespace};

pub const NAMESPACE: &str = "cell-etcd";
/// The cell with the etcd.
const CELL: &str = "us-east-1";
/// A further cell with an etcd, and without instances.
const SPARE: &str = "    - {name: spare, spec: {multiGateway: {replicas: 0, service: {type: ClusterIP}}, topoServer: \
                     {managedSpec: {replicas: 1, resources: {requests: {cpu: 10m, memory: 32Mi}}}}}}\n";

/// With internal TLS, the instances of a cell register in its etcd only, and fail over. A member that lost its volume is
/// replaced. A cell that is removed leaves neither its etcd nor its record behind.
pub async fn a_cell_runs_on_its_own_etcd(bench: &mut Bench) -> anyhow::Result<()> {
    create_namespace(&bench.node, NAMESPACE).await?;
    let mut cluster = Cluster::serving(&bench.node, &bench.report, manifest()).await?;
    ready(&cluster).await?;
    let [global, own] = [None, Some(CELL)].map(|cell| names::Etcd::of(cluster.manifest.cluster, cell));
    for (etcd, poolers) in [(&own, [2, 0]), (&global, [0, 1])] {
        let keys = keys(&cluster, etcd).await?;
        let found = [CELL, "us-west-2"].map(|cell| keys.matches(&format!("/{cell}/poolers/")).count());
        ensure!(found == poolers, "{}: {keys}", etcd.name());
    }

    let former = primary(&cluster).await?;
    cluster.show(&["delete", "pod", &former, "--wait=false"]).await?;
    another_primary(&cluster, &former).await?;
    cluster.advance(5).await?;
    ready(&cluster).await?;

    let member = names::instance(own.name(), 1);
    cluster.show(&["delete", "pvc", &format!("data-{member}"), "--wait=false"]).await?;
    cluster.show(&["delete", "pod", &member]).await?;
    cluster.until("a member is missing", |seen| seen.is("Ready", "False")).await?;
    ready(&cluster).await?;
    let status = cluster.api::<TopoServer>().get(own.name()).await?.status.unwrap_or_default();
    ensure!(status.ready_replicas == 3, "{status:?}");

    ensure!(keys(&cluster, &global).await?.contains("/cells/spare/"), "the spare cell has no record");
    cluster.change(&[(SPARE, "")]).await?;
    let spare = format!("toposerver/{}", names::Etcd::of(cluster.manifest.cluster, Some("spare")).name());
    cluster.show(&["wait", "--for=delete", &spare, "--timeout=4m"]).await?;
    // The certificate loses the names of that etcd, so all pods are replaced.
    let is_new = |pod: &Pod| pod.annotations().contains_key("multigres.com/internal-certificate");
    let is_renewed = |seen: &Seen| seen.pods.len() == 3 && seen.pods.iter().all(is_new);
    cluster.within(2 * PATIENCE, "the instances have the new certificate", is_renewed).await?;
    ready(&cluster).await?;
    ensure!(
        !keys(&cluster, &global).await?.contains("/cells/spare/"),
        "the record of the spare cell is left"
    );
    cluster.advance(5).await?;
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
}

fn manifest() -> Manifest {
    let sample = two_cells().within(NAMESPACE);
    let (cell, databases) = (format!("{{name: {CELL}, spec: {{"), "  databases:\n");
    let etcd = "topoServer: {managedSpec: {resources: {requests: {cpu: 10m, memory: 32Mi}}}}, ";
    let text = sample
        .text
        .replace(&cell, &format!("{cell}{etcd}"))
        .replace(databases, &format!("{SPARE}{databases}"));
    Manifest { text, ..sample }
}

/// Waits until the cluster is Ready, and reports the etcd of the cell as available.
async fn ready(cluster: &Cluster) -> anyhow::Result<()> {
    let is_ready = |seen: &Seen| {
        seen.cluster.status.as_ref().is_some_and(|status| {
            status.observed_generation == seen.cluster.metadata.generation
                && status.cells.get(CELL).is_some_and(|cell| cell.topo_server_available == Some(Truth::True))
        }) && seen.is("Ready", "True")
            && seen.database().ready_instances == 3
    };
    cluster.until("the cluster is Ready", is_ready).await.map(drop)
}

/// The keys of an etcd, one on each line.
async fn keys(cluster: &Cluster, etcd: &names::Etcd) -> anyhow::Result<String> {
    Ok(cluster.components.keys(etcd).await?.join("\n"))
}
