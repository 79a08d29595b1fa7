//! Moves the instances of a shard that has become a unit to its own topology root.
//!
//! They are replaced all at once. Orchestrators see only the poolers of one root, so a rollout would split the shard.

use kube::Resource;
use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Reason;

use super::{delete, pods};
use crate::controllers::context::Context;
use crate::events::EventReason;
use crate::observe::{ObjectKey, Observed};
use crate::status::Trouble;

/// The pods of a unit that still run in the cluster's own root.
fn left_behind(shard: &MultiShard, cx: &Context) -> Vec<(ObjectKey, Observed)> {
    let mut pods = if shard.spec.unit { pods(shard, cx) } else { Vec::new() };
    pods.retain(|(_, pod)| !pod.has_label(labels::UNIT, "true"));
    pods
}

/// Reason and message while the shard moves.
pub fn moving(shard: &MultiShard, cx: &Context) -> Option<(Reason, String)> {
    let (pod, _) = left_behind(shard, cx).into_iter().next()?;
    let message = if has_orchestrator(shard, cx) {
        format!(
            "pod {} is replaced together with all other instances, to move to the shard's own gateways",
            pod.name
        )
    } else {
        "the instances move to the shard's own gateways as soon as one of its orchestrators is ready"
            .to_owned()
    };
    Some((Reason::SeparatingDatabases, message))
}

/// Deletes the pods that are left behind, once their successors can elect a primary. Returns true while there are any.
pub async fn move_instances(shard: &MultiShard, cx: &Context) -> Result<bool, Trouble> {
    let pods = left_behind(shard, cx);
    if pods.is_empty() || !has_orchestrator(shard, cx) || !has_new_templates(shard, cx) {
        return Ok(!pods.is_empty());
    }
    for (key, pod) in pods.iter().filter(|(_, pod)| !pod.deleting && !cx.ended_pods.contains(&pod.uid)) {
        if delete(shard, cx, &key.name, &pod.uid).await? {
            let note = format!("Deleted pod {}: its shard moves to gateways of its own", key.name);
            cx.events.of_pod(&shard.object_ref(&()), &key.name, EventReason::PodDeleted, note).await;
        }
    }
    Ok(true)
}

fn has_orchestrator(shard: &MultiShard, cx: &Context) -> bool {
    let found = cx.stores.orch.find(|orch| {
        orch.namespace_str() == shard.namespace_str()
            && orch.spec.cluster == shard.spec.cluster
            && orch.spec.global_topology.root_path == shard.spec.global_topology.root_path
            && orch.status.as_ref().is_some_and(|status| status.ready_replicas > 0)
    });
    found.is_some()
}

/// True if the StatefulSets would create pods in the shard's own root.
fn has_new_templates(shard: &MultiShard, cx: &Context) -> bool {
    shard.spec.pools.iter().all(|pool| {
        let key = ObjectKey::new("StatefulSet", shard.namespace_str(), &shard.spec.names().pool(&pool.name));
        cx.observed(&key).is_some_and(|set| set.workload.current && set.has_label(labels::UNIT, "true"))
    })
}
