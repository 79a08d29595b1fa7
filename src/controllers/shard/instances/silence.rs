//! Finds the instances that do not answer, and the other silent pods of their nodes. No watch reports a dead node for most of a minute.
//!
//! A task waits for each silent pooler, so that no other call has to.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use futures::future::{join, join_all};
use k8s_openapi::api::core::v1;
use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Reason;
use multigres_planner::roles::PoolerId;
use multigres_planner::shard::ShardState;
use serde_json::json;
use tokio_util::task::AbortOnDropHandle;

use crate::build::ports::POOLER_GRPC;
use crate::components::is_unreachable;
use crate::controllers::child::{pods, topology};
use crate::controllers::shard::Context;
use crate::observe::{ObjectKey, Observed};
use crate::status::Trouble;

/// Intervals of the probes of a primary and of a standby.
const INTERVALS: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(3)];
/// The annotation of a silent pod with the term of the primary.
const TERM: &str = "multigres.com/term";
/// The most pods of a node that a message names.
const NAMED: usize = 10;

/// What is known about the pooler at one address.
pub struct Probe {
    address: SocketAddr,
    node: String,
    /// The task that waits until it accepts no connection, with its interval.
    alarm: Option<(Duration, AbortOnDropHandle<()>)>,
    /// The task that waits for its answer, once a pass has missed it.
    follower: Option<AbortOnDropHandle<()>>,
    /// The other pods of the cluster on its node that do not answer. The server of this shard's backups has true.
    neighbors: BTreeMap<String, bool>,
    /// The last term that its pod was told.
    told: Option<i64>,
}

/// Begins the probes that the roles of a pass call for, and ends those of former pods.
pub fn watch(shard: &MultiShard, cx: &Context, state: &ShardState, pods: &[(ObjectKey, Observed)]) {
    let place = |(key, pod): &(ObjectKey, Observed)| {
        let instance = pod.instance.as_ref()?;
        let address = SocketAddr::from((instance.ip?, u16::try_from(POOLER_GRPC).ok()?));
        Some((key.name.to_string(), (address, instance.placement.node.clone().unwrap_or_default())))
    };
    let places: BTreeMap<String, (SocketAddr, String)> = pods.iter().filter_map(place).collect();
    cx.memory.with(shard, |known| {
        let probes = &mut known.instances.probes;
        let is_former = |pod: &String, probe: &mut Probe| {
            places.get(pod).is_none_or(|(address, _)| *address != probe.address)
        };
        for (pod, _) in probes.extract_if(.., is_former) {
            topology::note_silence(shard, cx, &pod, None);
        }
        for (pod, (address, node)) in places {
            let Some(member) = state.roles.members.get(&pod) else { continue };
            let new = || Probe {
                address,
                node,
                alarm: None,
                follower: None,
                neighbors: BTreeMap::new(),
                told: None,
            };
            let probe = probes.entry(pod.clone()).or_insert_with(new);
            let follows =
                || follow(shard.clone(), cx.clone(), pod.clone(), member.id.clone(), probe.node.clone());
            if state.roles.is_silent(&pod) {
                probe.follower.take_if(|task| task.is_finished());
                probe.follower.get_or_insert_with(|| AbortOnDropHandle::new(tokio::spawn(follows())));
            } else if member.role.is_some() {
                let interval = INTERVALS[usize::from(state.roles.primary.as_ref() != Some(&pod))];
                probe.alarm.take_if(|(used, task)| *used != interval || task.is_finished());
                probe
                    .alarm
                    .get_or_insert_with(|| (interval, alarm(shard, cx, (address, interval), follows())));
            }
        }
    });
}

/// Triggers a pass as soon as a pooler accepts no connection, and follows it without waiting for that pass.
fn alarm(
    shard: &MultiShard,
    cx: &Context,
    (address, interval): (SocketAddr, Duration),
    follower: impl Future<Output = ()> + Send + 'static,
) -> AbortOnDropHandle<()> {
    let (topology, waker, object) =
        (cx.components.clone(), cx.stores.shards.waker.clone(), ObjectRef::from_obj(shard));
    AbortOnDropHandle::new(tokio::spawn(async move {
        topology.consensus.until_unreachable(address, interval).await;
        waker.wake(object);
        follower.await;
    }))
}

async fn follow(shard: MultiShard, cx: Context, pod: String, id: PoolerId, node: String) {
    let Ok(global) = topology::of_shard(&shard, &cx).await else { return };
    let record = |silence| {
        if topology::note_silence(&shard, &cx, &pod, silence) {
            cx.stores.shards.waker.wake(ObjectRef::from_obj(&shard));
        }
    };
    let (began, has_begun) = tokio::sync::oneshot::channel();
    let mut began = Some(began);
    let pooler = async move {
        let tell = |silence| {
            began.take().map(|began| began.send(()));
            record(Some(silence));
        };
        global.follow_silence(&id, tell).await;
        record(None);
    };
    let others = async {
        let neighbors =
            if has_begun.await.is_ok() { silent_on(&shard, &cx, &node).await } else { BTreeMap::new() };
        let is_news = !neighbors.is_empty();
        cx.memory.with(&shard, |known| {
            known.instances.probes.get_mut(&pod).map(|probe| probe.neighbors = neighbors)
        });
        if is_news {
            cx.stores.shards.waker.wake(ObjectRef::from_obj(&shard));
        }
    };
    join(pooler, others).await;
}

/// The pods of the cluster on a node that no connection reaches.
async fn silent_on(shard: &MultiShard, cx: &Context, node: &str) -> BTreeMap<String, bool> {
    let of_cluster = [(labels::CLUSTER.to_owned(), shard.spec.cluster.clone())].into();
    let all = pods::list(cx, shard.namespace_str(), of_cluster).await.unwrap_or_default();
    let server = shard.spec.backup_server();
    let probe = async |pod: &v1::Pod| {
        let status = pod.status.as_ref().filter(|it| it.phase.as_deref() == Some("Running"))?;
        let port = pod.spec.as_ref()?.containers.first()?.ports.as_ref()?.first()?.container_port;
        let address = SocketAddr::new(status.pod_ip.as_ref()?.parse().ok()?, port.try_into().ok()?);
        let is_server = server.is_some() && pod.labels().get(labels::REPOSITORY) == server.as_ref();
        is_unreachable(address).await.then(|| (pod.name_any(), is_server))
    };
    let near = all.iter().filter(|pod| pods::node_of(pod).is_some_and(|it| it == node));
    join_all(near.map(probe)).await.into_iter().flatten().collect()
}

/// The primary and its term, while an instance does not answer. That one may still take itself for the primary.
pub fn leader(shard: &MultiShard, cx: &Context, state: &ShardState) -> Option<(String, i64)> {
    state
        .roles
        .primary
        .clone()
        .zip(state.roles.term)
        .filter(|_| !topology::silent_poolers(shard, cx).is_empty())
}

/// Makes the kubelets of the silent pods pass the [`leader`] on at once. They update a ConfigMap whenever its pod changes.
pub async fn tell_term(shard: &MultiShard, cx: &Context, leader: Option<&(String, i64)>) {
    let Some(&(_, term)) = leader else { return };
    for pod in topology::silent_poolers(shard, cx).into_keys() {
        let note = |known: &mut Probe| known.told.replace(term) != Some(term);
        if cx.memory.with(shard, |known| known.instances.probes.get_mut(&pod).is_some_and(note)) {
            let key = ObjectKey::new("Pod", shard.namespace_str(), &pod);
            // Without it, the kubelet takes a minute.
            drop(cx.applier.annotate_pod(&key, json!({ TERM: term.to_string() })).await);
        }
    }
}

/// The silent pods of each node with a silent instance.
fn by_node(shard: &MultiShard, cx: &Context) -> BTreeMap<String, BTreeMap<String, bool>> {
    let (silent, mut nodes) = (topology::silent_poolers(shard, cx), BTreeMap::<_, BTreeMap<_, _>>::new());
    // Kubernetes has noticed a pod that terminates.
    let stays = |pod: &str| {
        cx.objects.get(&ObjectKey::new("Pod", shard.namespace_str(), pod)).is_some_and(|it| !it.deleting)
    };
    let silent: Vec<String> = silent.into_keys().filter(|pod| stays(pod)).collect();
    cx.memory.with(shard, |known| {
        for (pod, probe) in known.instances.probes.iter().filter(|(pod, _)| silent.contains(pod)) {
            let pods = nodes.entry(probe.node.clone()).or_default();
            pods.extend(probe.neighbors.clone().into_iter().chain([(pod.clone(), false)]));
        }
    });
    nodes
}

/// The problem of a shard with silent instances.
pub fn trouble(shard: &MultiShard, cx: &Context, state: &ShardState) -> Option<Trouble> {
    let (nodes, roles) = (by_node(shard, cx), &state.roles);
    let on_node = |(node, pods): (&String, &BTreeMap<String, bool>)| {
        format!(
            "On node {node}, no answer comes from {}.",
            Vec::from_iter(pods.keys().take(NAMED).cloned()).join(", ")
        )
    };
    let writes = if roles.is_led() {
        "The other instances serve writes"
    } else if roles.vacancy.is_some() || state.handovers.is_under_way {
        "Writes wait for an election"
    } else if roles.primary.is_some() {
        "Writes wait for a standby"
    } else {
        "No primary answers, and the instances that do cannot elect one"
    };
    let backups = if of_backups(shard, cx).is_some() { ", and backups wait for their server" } else { "" };
    let nodes = Vec::from_iter(nodes.iter().map(on_node)).join(" ");
    let message = format!("{nodes} {writes}{backups}. Check the node and its network.");
    (!nodes.is_empty()).then(|| Trouble::passing(Reason::NoAnswer, message))
}

/// The problem of backups whose server is among the silent pods.
pub fn of_backups(shard: &MultiShard, cx: &Context) -> Option<(Reason, String)> {
    by_node(shard, cx).into_iter().find_map(|(node, pods)| {
        let (pod, _) = pods.into_iter().find(|(_, is_server)| *is_server)?;
        let message = format!("The server of the backups, pod {pod} on node {node}, does not answer. No WAL is archived. Check the node.");
        Some((Reason::NoAnswer, message))
    })
}
