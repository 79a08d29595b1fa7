//! Decides which children of a cluster get TLS now. Pure.
//!
//! A component of Multigres speaks either TLS or plain text, so the order matters:
//!
//! 1. `Etcd`: each managed etcd learns to serve both. All other children keep their specs.
//! 2. `Instances`, in each topology root: the orchestrators stop, because they would take some poolers for dead. The instances
//!    are replaced as in any rollout, and the operator calls each in its own way. The gateways follow the primary, and the
//!    orchestrators return after the last instance.
//! 3. `Closing`: once no client needs plain text, etcd stops serving it.
//!
//! A child that has TLS never loses it.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, ObjectMeta};
use kube::ResourceExt;
use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{ChildType, Children};
use multigres_crds::v1alpha1::{
    LocalObjectReference, MultiOrch, MultiShard, PROGRESSING, PodSettings, TlsStage, TopoServer,
    TopologyReference, TopologyTls, Truth, condition,
};

use crate::status::TlsState;

/// The state of a cluster without TLS.
pub const OFF: TlsState = TlsState { stage: TlsStage::Off, message: None, needs_person: false };

/// The beginning of the message while TLS waits for an import, and afterwards for a window.
pub const AFTER_IMPORT: &str = "The components get TLS after the import";

/// The facts about a cluster whose spec asks for TLS.
#[derive(Default)]
pub struct Facts {
    /// The stage in its status.
    pub recorded: Option<TlsStage>,
    /// The children that exist, with their statuses.
    pub observed: Children,
    /// The children while a change waits.
    pub held: Children,
    /// The etcds whose volumes may have stored URLs without TLS.
    pub plain_volumes: Vec<String>,
    pub plain_pods: Vec<PlainPod>,
    /// A section whose children the operator does not manage.
    pub unmanaged: Option<ChildKind>,
    /// A shard whose import holds up a switchover in the cluster.
    pub importer: Option<String>,
    /// True if TLS has waited for an import that has ended, and the window is closed.
    pub awaits_window: bool,
    /// Another cluster that uses its etcd without a certificate.
    pub neighbor: Option<String>,
}

/// A pod of Multigres without the certificate.
pub struct PlainPod {
    pub name: String,
    /// The topology root that it uses.
    pub root: String,
    pub is_instance: bool,
    pub is_orchestrator: bool,
}

pub fn is_plain(pods: &PodSettings) -> bool {
    pods.internal_tls_secret_ref.is_none()
}

/// Removes the cluster's own certificate from a topology.
pub fn forget(topology: &mut TopologyReference, own: &LocalObjectReference) {
    topology.tls.take_if(|tls| *tls == TopologyTls::of(own));
}

/// Turns the wanted children into those of the present stage. Returns None once no stage is left.
pub fn decide(facts: &Facts, children: &mut Children) -> Option<TlsState> {
    let mut unready = None;
    for etcd in etcds(children).filter(|etcd| !is_plain(&etcd.spec.pods)) {
        let running = same(&facts.observed, etcd);
        etcd.spec.accepts_plain_text = match running {
            Some(running) => running.spec.demanded_certificate().is_none(),
            None => facts.plain_volumes.contains(&etcd.name_any()) || peers(&facts.observed).any(is_plain),
        };
        if etcd.spec.accepts_plain_text && !running.is_some_and(is_ready_for_tls) {
            unready = Some(etcd.name_any());
        }
    }
    let has_plain_etcd = facts.observed.topo_server.as_ref().is_some_and(|etcd| is_plain(&etcd.spec.pods));
    let unmanaged = facts.unmanaged.filter(|_| has_plain_etcd || peers(&facts.observed).any(is_plain));
    // The orchestrators would be away for as long as the import lasts.
    let importer = facts.importer.as_ref().map(|it| format!("{AFTER_IMPORT} of MultiShard {it}."));
    let importer = importer.or(facts.awaits_window.then(|| format!("{AFTER_IMPORT}, in the next window.")));
    let importer = importer.filter(|_| all(&facts.observed).all(is_plain));
    if peers(children).any(is_plain) || unmanaged.is_some() || importer.is_some() {
        // The change waits, as for a window. New children must reach those that run.
        stay_plain(facts, children, Kept::AsWanted);
        etcds(children).for_each(|etcd| etcd.spec.accepts_plain_text &= !is_plain(&etcd.spec.pods));
        let begun = facts.recorded.filter(|_| all(&facts.observed).any(|pods| !is_plain(pods)));
        let message = unmanaged.map(|kind| {
            format!(
                "The components accept clients without credentials, because the operator cannot give TLS to children that it does \
                 not manage. Let it manage spec.{} until they have TLS.",
                kind.section()
            )
        });
        let message = message.or(importer);
        return Some(TlsState { stage: begun.unwrap_or(TlsStage::Off), message, needs_person: true });
    }
    let waits_for_etcd =
        unready.map(|etcd| format!("The members of TopoServer {etcd} restart in turn, to serve TLS too."));
    if let Some(message) = &waits_for_etcd
        && peers(&facts.observed).next().is_some()
        && peers(&facts.observed).all(is_plain)
    {
        stay_plain(facts, children, Kept::AsRunning);
        return state(TlsStage::Etcd, format!("{message} Other changes that restart pods wait for that."));
    }
    if let Some(message) = instances(facts, children) {
        return state(TlsStage::Instances, message);
    }
    close(facts, children, waits_for_etcd)
}

#[expect(clippy::unnecessary_wraps, reason = "it is the result of a decision")]
fn state(stage: TlsStage, message: String) -> Option<TlsState> {
    Some(TlsState { stage, message: Some(message), needs_person: false })
}

/// Ends plain text in etcd once no client needs it. `waits_for_etcd` is the message while a member lacks TLS.
fn close(facts: &Facts, children: &mut Children, waits_for_etcd: Option<String>) -> Option<TlsState> {
    let closing =
        || state(TlsStage::Closing, "The members of etcd restart in turn, without plain text.".to_owned());
    if !etcds(children).any(|etcd| etcd.spec.accepts_plain_text) {
        let restarts = |etcd: &TopoServer| {
            etcd.status
                .as_ref()
                .is_none_or(|it| !is_at_rest(&etcd.metadata, it.observed_generation, &it.conditions))
        };
        return closing()
            .filter(|_| facts.recorded == Some(TlsStage::Closing) && facts.observed.all().any(restarts));
    }
    if let Some(message) = waits_for_etcd {
        return state(TlsStage::Closing, message);
    }
    let standalone =
        facts.observed.admin.as_ref().filter(|admin| children.admin.is_none() && is_plain(&admin.spec.pods));
    let step = match (&facts.neighbor, standalone) {
        (Some(other), _) => {
            Some(format!("MultigresCluster {other} uses it without TLS. Give that cluster its certificate"))
        }
        (_, Some(admin)) => Some(format!(
            "MultiAdmin {} has no certificate. Give it the cluster's, or delete it",
            admin.name_any()
        )),
        _ => None,
    };
    if let Some(step) = step {
        let message = Some(format!("etcd accepts clients without credentials, because {step}."));
        return Some(TlsState { stage: TlsStage::Closing, message, needs_person: true });
    }
    if let Some(pod) = facts.plain_pods.first() {
        return state(
            TlsStage::Closing,
            format!("etcd accepts plain text until pod {} has ended.", pod.name),
        );
    }
    // The next pass sees the new specs of the others, whose pods may not have changed yet.
    if peers(&facts.observed).any(is_plain) {
        return state(TlsStage::Closing, "etcd accepts plain text until all components have TLS.".to_owned());
    }
    // An instance that is still starting needs the topology, which fewer than three members cannot keep up while they restart.
    let is_down = |shard: &&MultiShard| {
        shard.is_initialized() && shard.status.as_ref().is_some_and(|it| it.serving_writes != Truth::True)
    };
    if let Some(shard) = facts.observed.shards.iter().find(is_down)
        && etcds(children).any(|etcd| etcd.spec.replicas < 3)
    {
        let message = format!("etcd accepts plain text until MultiShard {} serves writes.", shard.name_any());
        return state(TlsStage::Closing, message);
    }
    etcds(children).for_each(|etcd| etcd.spec.accepts_plain_text = false);
    closing()
}

/// Orders the children of each root. Returns what the first root with plain instances waits for.
fn instances(facts: &Facts, children: &mut Children) -> Option<String> {
    let Facts { observed, held, plain_pods, .. } = facts;
    let root_of = |shard: &MultiShard| shard.spec.global_topology.root_path.clone();
    let shards_in =
        |root: &str| observed.shards.iter().filter(|shard| root_of(shard) == root).collect::<Vec<_>>();
    let is_mixed = |root: &str| {
        shards_in(root).iter().any(|shard| is_plain(&shard.spec.pods))
            || plain_pods.iter().any(|pod| pod.is_instance && pod.root == root)
    };
    // Only an orchestrator initializes a shard.
    let is_new = |root: &str| {
        shards_in(root).iter().any(|shard| is_plain(&shard.spec.pods) && !shard.is_initialized())
    };
    let is_orchestrated = |root: &str| {
        observed
            .all::<MultiOrch>()
            .any(|orch| orch.spec.global_topology.root_path == root && orch.spec.has_pods())
            || plain_pods.iter().any(|pod| pod.is_orchestrator && pod.root == root)
    };
    let has_switched = |shard: &&MultiShard| {
        let primary = shard.status.as_ref().and_then(|status| status.primary.as_ref());
        !is_plain(&shard.spec.pods)
            && primary.is_some_and(|primary| plain_pods.iter().all(|pod| pod.name != *primary))
    };

    let mut waits = Vec::new();
    for orch in children.orchs_mut() {
        let root = orch.spec.global_topology.root_path.clone();
        if is_new(&root) {
            strip(&mut orch.spec.pods, [&mut orch.spec.global_topology]);
        } else if is_mixed(&root) {
            orch.spec.replicas = 0;
        }
    }
    for shard in &mut children.shards {
        let Some(running) = same(observed, shard).filter(|running| is_plain(&running.spec.pods)) else {
            continue;
        };
        let (root, name) = (root_of(running), shard.name_any());
        if is_new(&root) {
            strip(&mut shard.spec.pods, [&mut shard.spec.global_topology]);
            waits.push(format!("MultiShard {name} gets TLS once it has data."));
        } else {
            waits.push(format!("MultiShard {name} gets TLS once its orchestrators have stopped."));
            if is_orchestrated(&root) {
                keep(held, shard);
            }
        }
    }
    for cell in &mut children.cells {
        let root = cell.spec.global_topology.root_path.clone();
        let running = same(observed, cell);
        if running.is_some_and(|running| !is_plain(&running.spec.pods))
            || !is_mixed(&root)
            || shards_in(&root).iter().all(has_switched)
        {
            continue;
        }
        // Poolers with TLS already need the record that this field changes.
        let plain_topology = cell.spec.plain_topology;
        if !is_new(&root) {
            keep(held, cell);
        }
        strip(&mut cell.spec.pods, [&mut cell.spec.global_topology, &mut cell.spec.topology]);
        cell.spec.plain_topology = plain_topology;
    }
    let pod = plain_pods.iter().find(|pod| pod.is_instance);
    let replaced = pod.map(|pod| {
        format!(
            "The instances get TLS in a rollout, and pod {} has none yet. The operator elects meanwhile.",
            pod.name
        )
    });
    waits.into_iter().next().or(replaced)
}

/// The spec with which an existing child stays without TLS.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kept {
    /// The wanted one, also for etcd.
    AsWanted,
    /// The one that it has, so that its pods are replaced only once. etcd goes ahead.
    AsRunning,
}

/// Takes TLS from all children that do not have it yet.
fn stay_plain(facts: &Facts, children: &mut Children, kept: Kept) {
    macro_rules! stay {
        ($children:expr $(, $topology:ident)*) => {
            for child in $children {
                if same(&facts.observed, child).is_none_or(|running| is_plain(&running.spec.pods)) {
                    if kept == Kept::AsRunning {
                        keep(&facts.held, child);
                    }
                    strip(&mut child.spec.pods, [$(&mut child.spec.$topology),*]);
                }
            }
        };
    }
    if kept == Kept::AsWanted {
        stay!(etcds(children));
    }
    stay!(&mut children.admin, global_topology);
    stay!(children.orchs_mut(), global_topology);
    stay!(&mut children.cells, global_topology, topology);
    stay!(&mut children.shards, global_topology);
}

fn strip<const N: usize>(pods: &mut PodSettings, topologies: [&mut TopologyReference; N]) {
    let Some(own) = pods.internal_tls_secret_ref.take() else { return };
    for topology in topologies {
        forget(topology, &own);
    }
}

fn keep<K: ChildType + ResourceExt + Clone + 'static>(held: &Children, child: &mut K) {
    if let Some(held) = same(held, child) {
        child.clone_from(held);
    }
}

fn same<'c, K: ChildType + ResourceExt + 'static>(children: &'c Children, child: &K) -> Option<&'c K> {
    children.all::<K>().find(|other| other.meta().name == child.meta().name)
}

/// True if an object has a status of its present spec, and is not progressing.
pub fn is_at_rest(metadata: &ObjectMeta, observed: Option<i64>, conditions: &[Condition]) -> bool {
    observed == metadata.generation
        && condition(conditions, PROGRESSING).is_some_and(|it| it.status == "False")
}

fn is_ready_for_tls(etcd: &TopoServer) -> bool {
    etcd.status
        .as_ref()
        .is_some_and(|status| status.ready_for_tls && status.observed_generation == etcd.metadata.generation)
}

fn etcds(children: &mut Children) -> impl Iterator<Item = &mut TopoServer> {
    children.topo_server.iter_mut().chain(&mut children.cell_topo_servers)
}

/// The settings of the components that call each other.
fn peers(children: &Children) -> impl Iterator<Item = &PodSettings> {
    let orchs = children.all::<MultiOrch>().map(|orch| &orch.spec.pods);
    let cells = children.cells.iter().map(|cell| &cell.spec.pods);
    orchs.chain(cells).chain(children.shards.iter().map(|shard| &shard.spec.pods))
}

/// The same, with those of etcd.
fn all(children: &Children) -> impl Iterator<Item = &PodSettings> {
    peers(children).chain(children.all::<TopoServer>().map(|etcd| &etcd.spec.pods))
}

#[cfg(test)]
mod tests;
