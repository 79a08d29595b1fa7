//! Gives TLS to the components of a cluster that has run without it. `stages.rs` decides, and this file gathers the facts.
//!
//! Each pass derives the stage from the children and the pods that exist, so any interruption is harmless.

mod stages;

use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use kube::{Api, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::labels::{self, Component};
use multigres_crds::resolve::{self, Children};
use multigres_crds::v1alpha1::{MultigresCluster, TlsStage, TopoServer, TopologyReference};
use multigres_crds::{address, children_by};
use multigres_planner::Reason;
use serde_json::json;

use self::stages::{Facts, PlainPod};
use super::{Context, window};
use crate::api_error;
use crate::controllers::runtime::intervals::POLL_INTERVAL;
use crate::controllers::shard::import::importer;
use crate::observe::Observed;
use crate::status::{TlsState, Trouble};

/// Interval of the passes while a stage waits for pods, of which only those of instances are watched.
const INTERVAL: Duration = Duration::from_secs(3);

/// Replaces the desired children by those of the present stage. The state is None if all components demand TLS. With a
/// problem, the children must not be applied.
pub async fn advance(
    cluster: &MultigresCluster,
    cx: &Context,
    children: &mut Children,
) -> (Option<TlsState>, Option<Trouble>) {
    if resolve::internal_tls(cluster).is_none() {
        return (Some(stages::OFF), None);
    }
    let etcds = children.all::<TopoServer>().filter(|etcd| has_plain_volumes(etcd, cx));
    let plain_volumes: Vec<String> = etcds.map(ResourceExt::name_any).collect();
    if recorded(cluster).is_none() && plain_volumes.is_empty() && !has_plain_children(cluster, cx) {
        return (None, None);
    }
    let unchanged = Some(TlsState { stage: recorded(cluster).unwrap_or(TlsStage::Off), ..stages::OFF });
    if super::paused(cluster) {
        return (unchanged.as_ref().map(while_paused), None);
    }
    let plain_pods = match plain_pods(cluster, cx).await {
        Ok(pods) => pods,
        Err(error) => {
            let message = format!("pods: {}", api_error::message(&error));
            return (unchanged, Some(Trouble::passing(Reason::ApiServerUnreachable, message)));
        }
    };
    let running = window::running(cluster, cx, children);
    let facts = Facts {
        recorded: recorded(cluster),
        held: window::meanwhile(cluster, &running, children),
        observed: children_by!(K => cx.stores.of::<K>().of_cluster(cluster).iter().map(|child| child.as_ref().clone())),
        plain_volumes,
        plain_pods,
        unmanaged: resolve::unmanaged_peer(cluster),
        importer: cx.stores.shards.of_cluster(cluster).iter().find_map(|shard| importer(shard, cx)),
        awaits_window: awaits_window(cluster, cx),
        neighbor: plain_neighbor(cluster, cx),
    };
    (stages::decide(&facts, children), None)
}

/// True if the status says that TLS waits for an import, no window is open, and nobody has asked for a start since.
fn awaits_window(cluster: &MultigresCluster, cx: &Context) -> bool {
    let (status, now) = (cluster.status.as_ref(), cx.clock.now().0);
    status
        .is_some_and(|status| status.conditions.iter().any(|it| it.message.starts_with(stages::AFTER_IMPORT)))
        && cluster
            .spec
            .changes
            .as_ref()
            .is_some_and(|it| it.next_window(now).is_some() && !it.is_start_requested(status))
}

fn while_paused(state: &TlsState) -> TlsState {
    let risk = if state.stage == TlsStage::Instances {
        " No orchestrator runs, so nobody replaces a failed primary."
    } else {
        ""
    };
    let message =
        format!("The components get TLS once the pause has ended.{risk} Use kubectl multigres resume.");
    TlsState { message: Some(message), needs_person: true, stage: state.stage }
}

/// Time until the next pass.
pub fn next_poll(state: &TlsState) -> Option<Duration> {
    state.message.as_ref().map(|_| if state.needs_person { POLL_INTERVAL } else { INTERVAL })
}

/// The global topology, as the operator can reach it now.
pub fn global_topology(cluster: &MultigresCluster) -> TopologyReference {
    let mut topology = resolve::global_topology(cluster);
    if let Some(own) =
        resolve::etcd_tls(cluster).filter(|_| recorded(cluster).is_some_and(|it| it <= TlsStage::Etcd))
    {
        stages::forget(&mut topology, &own);
    }
    topology
}

fn recorded(cluster: &MultigresCluster) -> Option<TlsStage> {
    cluster.status.as_ref()?.internal_tls
}

/// The admin is left out, because nothing needs it, and a cell's etcd, because it may have no TLS for good.
fn has_plain_children(cluster: &MultigresCluster, cx: &Context) -> bool {
    let stores = &cx.stores;
    stores.topo_server.of_cluster(cluster).iter().any(|etcd| {
        etcd.spec.accepts_plain_text
            || (etcd.spec.cell.is_none() && etcd.spec.demanded_certificate().is_none())
    }) || stores.orch.of_cluster(cluster).iter().any(|orch| stages::is_plain(&orch.spec.pods))
        || stores.cells.of_cluster(cluster).iter().any(|cell| stages::is_plain(&cell.spec.pods))
        || stores.shards.of_cluster(cluster).iter().any(|shard| stages::is_plain(&shard.spec.pods))
}

/// True if an etcd is to have TLS, and its members may have stored URLs without it.
fn has_plain_volumes(etcd: &TopoServer, cx: &Context) -> bool {
    let claims =
        cx.objects.labeled(etcd.namespace_str(), "PersistentVolumeClaim", &etcd.spec.labels().selector());
    let mut claims = claims.iter().filter(|(_, claim)| !claim.deleting).peekable();
    !stages::is_plain(&etcd.spec.pods)
        && claims.peek().is_some()
        && !claims.any(|(_, claim)| claim.has_label(labels::INTERNAL_TLS, "true"))
}

/// The pods of Multigres that run without the certificate, or are about to.
async fn plain_pods(cluster: &MultigresCluster, cx: &Context) -> kube::Result<Vec<PlainPod>> {
    let params = ListParams::default()
        .labels(&format!("{}={}", labels::CLUSTER, cluster.name_any()))
        .fields("status.phase!=Failed,status.phase!=Succeeded");
    let pods = Api::<Pod>::namespaced(cx.client.clone(), cluster.namespace_str()).list(&params).await?;
    let plain = |pod: &Pod| {
        let seen = Observed::project(&json!(pod));
        let is = |component: Component| seen.has_label(labels::COMPONENT, component.as_str());
        let (is_instance, is_orchestrator) =
            (is(Component::MultiPooler), is(Component::MultiOrch) || is(Component::UnitOrch));
        let root = seen.instance.filter(|instance| instance.is_plain)?.root?;
        Some(PlainPod { name: pod.name_any(), root, is_instance, is_orchestrator })
    };
    Ok(pods.iter().filter_map(plain).collect())
}

/// True if the pods of a cluster are those of its spec.
fn has_rolled_out(cluster: &MultigresCluster) -> bool {
    cluster.status.as_ref().is_some_and(|status| {
        stages::is_at_rest(&cluster.metadata, status.observed_generation, &status.conditions)
            && !status.has_waiting_changes()
    }) && !super::paused(cluster)
}

/// Another cluster that uses the etcd of this one, and whose pods may lack a certificate.
fn plain_neighbor(cluster: &MultigresCluster, cx: &Context) -> Option<String> {
    let own = resolve::global_endpoints(cluster);
    let neighbor = cx.stores.clusters.find(|other| {
        let cells = other
            .spec
            .cells
            .templates
            .iter()
            .filter_map(|cell| cell.spec.topo_server.as_ref()?.external.as_ref());
        let mut used = resolve::global_endpoints(other);
        used.extend(cells.flat_map(|external| address::endpoints(&external.address, other.namespace_str())));
        let written =
            other.spec.global_topo_server.external.as_ref().and_then(|external| external.tls.as_ref());
        other.uid_str() != cluster.uid_str()
            && (written.is_none_or(|tls| tls.client_cert_secret_ref.is_none()) || !has_rolled_out(other))
            && !used.is_disjoint(&own)
    })?;
    Some(format!("{}/{}", neighbor.namespace_str(), neighbor.name_any()))
}
