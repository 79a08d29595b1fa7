//! Finds the outdated instances whose new pods would find no room, in a quota or on the nodes. What the operator cannot read
//! holds up no rollout.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{LimitRange, Pod, PodSpec, ResourceQuota};
use kube::ResourceExt;
use kube::api::ListParams;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Moment;
use multigres_planner::shard::ShardState;
use serde::Deserialize;

use crate::build::Manifest;
use crate::controllers::child::nodes::Bound;
use crate::controllers::child::spread::MEASURED_NODES;
use crate::controllers::child::{nodes, pods};
use crate::controllers::shard::Context;
use crate::nodes::room::Change;
use crate::observe::ObjectKey;
use crate::status::obstacle::claims_of;

/// Time for which an answer is kept.
const INTERVAL: Duration = Duration::from_secs(5);

/// The last result of [`lacking`].
#[derive(Clone)]
pub struct Reading {
    /// The generation of the shard, and its outdated pods.
    of: (Option<i64>, Vec<String>),
    at: Moment,
    lacking: BTreeMap<String, String>,
}

/// The objects that decide if a pod fits.
struct Namespace {
    quotas: Vec<ResourceQuota>,
    has_defaults: bool,
    /// The pods of the cluster.
    pods: Vec<Pod>,
}

/// The outdated pods that must keep running, each with the cause and what to do.
pub async fn lacking(
    shard: &MultiShard,
    cx: &Context,
    built: &[Manifest],
    state: &ShardState,
) -> BTreeMap<String, String> {
    let outdated =
        || state.pods.iter().filter(|pod| pod.outdated.is_some() && pod.running && !state.is_paused);
    let of = (shard.metadata.generation, outdated().map(|pod| pod.name.clone()).collect::<Vec<_>>());
    let last = cx.memory.with(shard, |known| known.instances.room.take());
    let reading = match last {
        _ if of.1.is_empty() => return BTreeMap::new(),
        Some(last) if last.of == of && state.now.since(last.at) < INTERVAL => last,
        _ => {
            let (namespace, mut lacking) = (Namespace::read(shard, cx).await, BTreeMap::new());
            for pod in outdated() {
                let set = shard.spec.names().pool(&pod.pool);
                let set = built.iter().find(|it| it.resource.kind == "StatefulSet" && it.name == set);
                let new = set.and_then(|set| PodSpec::deserialize(&set.pod_template()?["spec"]).ok());
                let old = namespace.pods.iter().find(|it| it.name_any() == pod.name);
                if let Some((old, new)) = old.zip(new) {
                    lacking.extend(
                        namespace.obstacle(shard, cx, old, new).await.map(|why| (pod.name.clone(), why)),
                    );
                }
            }
            Reading { of, at: state.now, lacking }
        }
    };
    cx.memory.with(shard, |known| known.instances.room.insert(reading).lacking.clone())
}

impl Namespace {
    async fn read(shard: &MultiShard, cx: &Context) -> Self {
        let (namespace, all) = (shard.namespace_str(), ListParams::default());
        let (quotas, pods) = tokio::join!(
            pods::read::<ResourceQuota>(cx, namespace, &all),
            pods::list(cx, namespace, labels::of_cluster(&shard.spec.cluster))
        );
        let quotas = quotas.unwrap_or_default();
        let has_defaults = !quotas.is_empty()
            && pods::read::<LimitRange>(cx, namespace, &all).await.is_none_or(|it| !it.is_empty());
        Self { quotas, has_defaults, pods: pods.unwrap_or_default() }
    }

    async fn obstacle(
        &self,
        shard: &MultiShard,
        cx: &Context,
        pod: &Pod,
        mut new: PodSpec,
    ) -> Option<String> {
        let old = pod.spec.as_ref()?;
        // The platform may add tolerations to each pod.
        new.tolerations.get_or_insert_default().extend(old.tolerations.iter().flatten().cloned());
        let first_standbys =
            shard.spec.pods.single_instance_pool.as_ref().and_then(|_| wanted_instances(shard, cx));
        let change =
            Change { old, new: &new, count: first_standbys.unwrap_or(1), has_defaults: self.has_defaults };
        let refusal = |change: Change<'_>| {
            self.quotas.iter().find_map(|quota| Some((quota.name_any(), change.refused_by(quota)?)))
        };
        if let Some((quota, resource)) = refusal(change) {
            return Some(format!(
                "ResourceQuota {quota} has too little of {resource} for this change. Raise it, or take the change back"
            ));
        }
        let is_contested = first_standbys.is_some() || refusal(Change { count: 2, ..change }).is_some();
        if let Some(rival) = is_contested.then(|| rival(shard, cx)).flatten() {
            return Some(format!(
                "{rival} lacks pods, which could take its place. Make room for those, or take the change back"
            ));
        }
        let advice =
            "no node has room for its new pod. Make room, add or uncordon a node, or take the change back";
        (self.has_node(shard, cx, pod, change).await == Some(false)).then(|| advice.to_owned())
    }

    /// True if a node can take the new pod, beside the pods of the cluster that wait for one. None if that is not known.
    async fn has_node(
        &self,
        shard: &MultiShard,
        cx: &Context,
        pod: &Pod,
        change: Change<'_>,
    ) -> Option<bool> {
        let volumes = volumes_of(shard, cx, pod).await;
        // Only a pod that waits makes an autoscaler add a node. No write waits for one of three voters.
        let voters: i32 = shard.spec.voting_pools().map(|pool| pool.replicas).sum();
        if voters > 2 && !volumes.iter().any(|it| it.is_local) {
            return None;
        }
        let nodes = nodes::list(cx).await.filter(|nodes| !nodes.is_empty())?;
        let mut possible: Vec<_> = nodes.iter().filter(|node| node.admits(change.new)).collect();
        possible.retain(|node| volumes.iter().all(|it| node.reaches(&it.volume)));
        let is_own = |name: &String| pods::node_of(pod) == Some(name);
        possible.sort_by_key(|node| !is_own(&node.name));
        for (index, node) in possible.iter().enumerate() {
            let mut waiting = Vec::new();
            for other in self.pods.iter().filter(|other| pods::node_of(other).is_none()) {
                let reaches = volumes_of(shard, cx, other).await.iter().all(|it| node.reaches(&it.volume));
                waiting.extend(other.spec.as_ref().filter(|spec| reaches && node.admits(spec)));
            }
            if index >= MEASURED_NODES || (is_own(&node.name) && waiting.is_empty() && !change.grows()) {
                return Some(true);
            }
            let running =
                nodes::pods_on(cx, &node.name).await.into_iter().filter(|other| other.uid() != pod.uid());
            let mut others: Vec<_> = running.filter_map(|other| other.spec).collect();
            // The scheduler makes room at the cost of a lower priority.
            others.retain(|other| other.priority >= change.old.priority);
            waiting.retain(|other| other.priority >= change.old.priority && node.has_room(other, &others));
            others.extend(waiting.into_iter().cloned());
            if node.has_room(change.new, &others) {
                return Some(true);
            }
        }
        Some(false)
    }
}

/// The volumes of a pod, as far as they are known.
async fn volumes_of(shard: &MultiShard, cx: &Context, pod: &Pod) -> Vec<Arc<Bound>> {
    let mut volumes = Vec::new();
    for claim in claims_of(pod) {
        volumes.extend(nodes::bound(shard, cx, claim).await.ok().flatten());
    }
    volumes
}

/// The instances that the stored spec asks for, also those that a single instance does not get yet.
fn wanted_instances(shard: &MultiShard, cx: &Context) -> Option<i32> {
    let stored = cx.stores.shards.get(&ObjectRef::from_obj(shard))?;
    let all: i32 = stored.spec.pools.iter().map(|pool| pool.replicas).sum();
    let begun: i32 = shard.spec.pools.iter().map(|pool| pool.replicas).sum();
    Some(all - begun + 1)
}

/// A part of the cluster whose pods do not all exist yet.
fn rival(shard: &MultiShard, cx: &Context) -> Option<String> {
    let (namespace, cluster) = (shard.namespace_str(), &shard.spec.cluster);
    let server = shard.spec.backup_server().map(|name| ObjectKey::new("Deployment", namespace, &name));
    let lacking = cx.objects.of_cluster(namespace, cluster, |key, seen| {
        let is_workload = key.kind == "Deployment" || key.kind == "StatefulSet";
        is_workload && (!seen.workload.current || seen.workload.existing < seen.workload.desired)
    });
    let workload =
        server.filter(|key| cx.objects.get(key).is_none()).or(lacking.into_iter().next().map(|(key, _)| key));
    // An etcd adds one member after the other.
    let etcd = cx.stores.topo_server.find(|etcd| {
        let members = etcd.status.as_ref().and_then(|status| status.members);
        etcd.namespace_str() == namespace
            && etcd.spec.cluster == *cluster
            && members.is_some_and(|it| it < etcd.spec.replicas)
    });
    workload.map(|key| key.to_string()).or(etcd.map(|etcd| format!("TopoServer {}", etcd.name_any())))
}
