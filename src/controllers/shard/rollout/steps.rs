//! Executes the steps of a rollout.

use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, DeleteParams, Preconditions};
use kube::core::Status;
use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Reason;

use super::moving::move_instances;
use crate::controllers::child::topology;
use crate::controllers::child::wanted::ChildPlan;
use crate::controllers::context::Context;
use crate::events::EventReason;
use crate::rollout::RolloutStep;
use crate::status::Trouble;
use crate::{api_error, client};

/// Executes the planned step, if there is one.
pub async fn execute_step(shard: &MultiShard, cx: &Context, plan: &ChildPlan) -> Result<(), Trouble> {
    if move_instances(shard, cx).await? {
        return Ok(());
    }
    shrink_leftovers(cx, plan).await?;
    let Some(step) = &plan.rollout.step else { return Ok(()) };
    let taken = match step {
        RolloutStep::Evict { pod, uid, .. } => evict(shard, cx, pod, uid).await?,
        RolloutStep::Delete { pod, uid, .. } => delete(shard, cx, pod, uid).await?,
        RolloutStep::RemoveFromCohort { pod, .. } => remove_from_cohort(shard, cx, plan, pod).await?,
        // The replicas were already applied with the manifests.
        RolloutStep::Remove { .. } => true,
    };
    if taken {
        publish(shard, cx, step).await;
    }
    Ok(())
}

async fn publish(shard: &MultiShard, cx: &Context, step: &RolloutStep) {
    tracing::info!(shard = shard.name_any(), %step, "took a step");
    let about = shard.object_ref(&());
    match step {
        RolloutStep::Evict { pod, .. } => {
            cx.events.of_pod(&about, pod, EventReason::PodEvicted, step.to_string()).await;
        }
        RolloutStep::Delete { pod, .. } => {
            cx.events.of_pod(&about, pod, EventReason::PodDeleted, step.to_string()).await;
        }
        RolloutStep::RemoveFromCohort { pod, .. } => {
            let reason = EventReason::CohortMemberRemoved;
            cx.events.of_pod(&about, pod, reason, step.to_string()).await;
        }
        RolloutStep::Remove { .. } => {
            cx.events.normal(&about, EventReason::ScaledDown, step.to_string()).await;
        }
    }
}

/// Removes the pooler of a pod from the cohort. If this fails, the instance stays, and the step is planned again.
async fn remove_from_cohort(
    shard: &MultiShard,
    cx: &Context,
    plan: &ChildPlan,
    pod: &str,
) -> Result<bool, Trouble> {
    let Some(member) = plan.roles.as_ref().and_then(|roles| roles.members.get(pod)) else { return Ok(false) };
    let removed = topology::remove_from_cohort(shard, cx, &(&member.id).into()).await;
    removed.map_err(|trouble| Trouble {
        message: format!("pod {pod} stays until it has left the cohort: {}", trouble.message),
        ..trouble
    })?;
    Ok(true)
}

/// Scales down the workloads of removed pools, which no longer have a manifest.
async fn shrink_leftovers(cx: &Context, plan: &ChildPlan) -> Result<(), Trouble> {
    for key in plan.kept.iter().filter(|key| key.kind == "StatefulSet") {
        let Some(set) = cx.objects.get(key) else { continue };
        let planned = set.labels.get(labels::POOL).and_then(|pool| plan.rollout.replicas.get(pool.as_str()));
        if let Some(replicas) = planned.filter(|replicas| **replicas < set.workload.desired) {
            cx.applier.scale(key, &set, *replicas).await?;
        }
    }
    Ok(())
}

/// Evicts the pod with this uid. An eviction respects the disruption budget, so that no other pod is disrupted at
/// the same time. Returns true if the pod terminates because of this call.
pub async fn evict(shard: &MultiShard, cx: &Context, pod: &str, uid: &str) -> Result<bool, Trouble> {
    check_termination(cx, uid, pod, client::evict(&pods(shard, cx), pod, uid).await)
}

/// Deletes the pod with this uid. Returns true if it terminates because of this call.
pub async fn delete(shard: &MultiShard, cx: &Context, pod: &str, uid: &str) -> Result<bool, Trouble> {
    // A new pod may have the same name by now.
    let preconditions = Preconditions { uid: Some(uid.to_owned()), resource_version: None };
    let only = DeleteParams { preconditions: Some(preconditions), ..DeleteParams::default() };
    check_termination(cx, uid, pod, pods(shard, cx).delete(pod, &only).await.map(|_| ()))
}

fn pods(shard: &MultiShard, cx: &Context) -> Api<Pod> {
    Api::namespaced(cx.client.clone(), shard.namespace_str())
}

/// True if the pod terminates because of this call.
fn check_termination(cx: &Context, uid: &str, pod: &str, result: kube::Result<()>) -> Result<bool, Trouble> {
    let trouble = |reason, message| Trouble { reason, message, lasting: false };
    match result {
        Ok(()) => {
            cx.ended_pods.insert(uid);
            Ok(true)
        }
        // The pod is already gone or replaced. The caches will show it.
        Err(kube::Error::Api(status)) if status.code == 404 || status.code == 409 => Ok(false),
        Err(kube::Error::Api(status)) if is_refused_by_budget(&status) => {
            let message = format!("pod {pod} cannot be evicted yet: {}", status.message);
            Err(trouble(Reason::AwaitingDisruptionBudget, message))
        }
        Err(error) => {
            Err(trouble(Reason::ApiServerUnreachable, format!("pod {pod}: {}", api_error::message(&error))))
        }
    }
}

/// True if a disruption budget refuses an eviction for now, or if the pod has several budgets. Kubernetes evicts no
/// pod that has several, and reports this as an internal error.
fn is_refused_by_budget(status: &Status) -> bool {
    status.code == 429 || (status.code == 500 && status.message.contains("more than one PodDisruptionBudget"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_disruption_budget_refuses_evictions() {
        let several = "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.";
        for (code, message, expected) in [
            (429, "Cannot evict pod as it would violate the pod's disruption budget.", true),
            (500, several, true),
            (500, "etcdserver: leader changed", false),
            (503, "", false),
        ] {
            let status = Status { code, message: message.to_owned(), ..Status::default() };
            assert_eq!(is_refused_by_budget(&status), expected, "{code} {message}");
        }
    }
}
