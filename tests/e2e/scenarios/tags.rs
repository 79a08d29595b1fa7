//! The operator gets another tag with the same agent, and the former tag is deleted.

use std::path::Path;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::ListParams;
use multigres_crds::labels;
use testbed::Node;
use tokio::time::sleep;

use super::replicas::are_replaced;
use super::upgrade::{QUIET, output, pods};
use crate::bench::{Bench, OPERATOR, OPERATOR_IMAGE, two_cells};
use crate::cluster::{Cluster, Seen, is_ready};
use crate::report::Report;

/// A tag that only the node has, so it cannot be pulled again.
const FORMER_IMAGE: &str = "localhost/multigres/multigres-operator:former";

/// No pod restarts for a new tag. Later pods start although the former image is gone, and still no other pod restarts.
pub async fn a_new_tag_restarts_nothing(bench: &mut Bench) -> anyhow::Result<()> {
    let (node, report) = (&bench.node, &bench.report);
    node.images(&["tag", OPERATOR_IMAGE, FORMER_IMAGE]).await?;
    install(node, report, FORMER_IMAGE).await?;
    let cluster = Cluster::online(node, report, two_cells()).await?;
    let mut before = pods(&cluster).await?;
    install(node, report, OPERATOR_IMAGE).await?;
    sleep(QUIET).await;
    ensure!(pods(&cluster).await? == before, "pods restarted for a new tag");

    node.images(&["remove", FORMER_IMAGE]).await?;
    let gateways = ListParams::default().labels(&format!("{}=multigateway", labels::COMPONENT));
    let gateway = cluster.api::<Pod>().list(&gateways).await?.items.pop().context("no gateway runs")?;
    let standby = cluster.see().await?.standby().context("no standby runs")?;
    let (uid, _) = before.remove(&standby).context("the standby is new")?;
    before.remove(&gateway.name_any());
    cluster.show(&["delete", "pod", &standby, &gateway.name_any()]).await?;
    let is_back = |seen: &Seen| seen.pod(&standby).is_some_and(|pod| pod.uid() != uid && is_ready(pod));
    cluster.until("the standby is back", is_back).await?;
    cluster.settled().await?;
    let returned = pods(&cluster).await?;
    sleep(QUIET).await;
    ensure!(pods(&cluster).await? == returned, "a pod with the present image was replaced");
    ensure!(before.iter().all(|(name, pod)| returned.get(name) == Some(pod)), "other pods restarted");
    let images =
        cluster.show(&["get", "pod", &standby, "-o", "jsonpath={.spec.initContainers[0].image}"]).await?;
    ensure!(images.trim() == OPERATOR_IMAGE, "the standby has copied the agent from {images}");
    Ok(())
}

async fn install(node: &Node, report: &Report, image: &str) -> anyhow::Result<()> {
    let print = ["manifests", "--image", image, "--values", testbed::CHANGE_OWNERS];
    node.kubectl().must_with_stdin(["apply", "-f", "-"], &output(Path::new(OPERATOR), &print)?).await?;
    report.command(&format!("multigres-operator manifests --image {image} | kubectl apply -f -"), "");
    are_replaced(node, report).await
}
