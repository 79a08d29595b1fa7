//! Replaces an orchestrator that keeps its connection to an etcd member whose node has died.
//!
//! Multigres v0.1.0 does not connect again after a timeout, and the kernel repeats a request for about 15 minutes. Meanwhile,
//! the orchestrator is not ready, because its probe reads from etcd.

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;
use kube::api::ApiResource;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiOrch, READY, Truth, condition};

use crate::controllers::child::{Child, Context, pods, topology};
use crate::events::EventReason;
use crate::observe::ObjectKey;
use crate::status::Trouble;

/// Time for which an orchestrator may stay unready. An election needs no etcd, and the one that the same failure has caused
/// has usually ended by then.
const PATIENCE: SignedDuration = SignedDuration::from_mins(1);

/// Deletes a pod that has lost the topology, if the operator reaches it. The next one goes only after the successor has become
/// ready: a new orchestrator without etcd knows no pooler, whereas the former one could still elect a primary.
pub async fn replace(orch: &MultiOrch, cx: &Context) -> Result<(), Trouble> {
    let (spec, now) = (&orch.spec, cx.clock.now().0);
    let not_ready = condition(orch.conditions(), READY).filter(|ready| ready.status == "False");
    let has_lasted =
        not_ready.is_some_and(|ready| now.duration_since(ready.last_transition_time.0) >= PATIENCE);
    if spec.paused || !has_lasted {
        return Ok(());
    }
    let pods = pods::list(cx, orch.namespace_str(), spec.labels().selector()).await.unwrap_or_default();
    let desired = orch.status.as_ref().map_or(0, |status| status.desired_replicas);
    let Some(pod) = next(&pods, desired, now) else { return Ok(()) };
    let global = topology::access(cx, orch, &spec.global_topology).await?;
    if cx.components.servers.reachable(&global).await != Truth::True {
        return Ok(());
    }
    let (name, uid) = (pod.name_any(), pod.uid().unwrap_or_default());
    let key = ObjectKey::new("Pod", orch.namespace_str(), &name);
    cx.applier.delete_identified(&ApiResource::erase::<Pod>(&()), &key, &uid).await?;
    let note = format!("Pod {name} was deleted: it has lost its connection to etcd");
    cx.events.of_pod(orch, &name, EventReason::PodDeleted, note).await;
    Ok(())
}

/// The pod to delete. None while another one is being replaced.
fn next(pods: &[Pod], desired: i32, now: Timestamp) -> Option<&Pod> {
    let is_old = |time: Timestamp| now.duration_since(time) >= PATIENCE;
    let is_being_replaced = |pod: &Pod| match &pod.metadata.deletion_timestamp {
        // A pod on a dead node terminates without end.
        Some(deadline) => !is_old(deadline.0),
        None => {
            unready(pod).is_some() && unready_since(pod).is_none()
                || !pod.creation_timestamp().is_some_and(|time| is_old(time.0))
        }
    };
    let is_complete = usize::try_from(desired).is_ok_and(|desired| pods.len() >= desired);
    let cut_off = pods.iter().find(|pod| unready_since(pod).is_some_and(is_old));
    cut_off.filter(|_| is_complete && !pods.iter().any(is_being_replaced))
}

/// The time since which the kubelet says that the container is not ready.
fn unready(pod: &Pod) -> Option<Timestamp> {
    let mut conditions = pod.status.as_ref()?.conditions.iter().flatten();
    let condition = conditions.find(|one| one.type_ == "ContainersReady" && one.status == "False")?;
    Some(condition.last_transition_time.as_ref()?.0)
}

/// The time at which the kubelet found that a running container had stopped being ready. None for one that never was,
/// because a new pod would not be either, and for a pod that only seems unready because its node does not answer.
fn unready_since(pod: &Pod) -> Option<Timestamp> {
    let status = pod.status.as_ref().filter(|_| pod.metadata.deletion_timestamp.is_none())?;
    let started =
        status.container_statuses.as_ref()?.first()?.state.as_ref()?.running.as_ref()?.started_at.as_ref()?;
    unready(pod).filter(|since| *since > started.0)
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    const FIRST: &str = "2026-01-01T00:00:00Z";
    const LATER: &str = "2026-01-01T00:05:00Z";
    const JUST: &str = "2026-01-01T00:09:30Z";
    const NOW: &str = "2026-01-01T00:10:00Z";

    /// A pod whose container runs since `started`, and whose condition is false since `since`.
    fn pod(started: &str, (type_, since): (&str, &str), deleted: Option<&str>) -> Pod {
        let container = json!({
            "name": "multiorch", "image": "i", "imageID": "", "ready": false, "restartCount": 0,
            "state": {"running": {"startedAt": started}},
        });
        let condition = json!({"type": type_, "status": "False", "lastTransitionTime": since});
        let pod = json!({
            "metadata": {"creationTimestamp": started, "deletionTimestamp": deleted},
            "status": {"conditions": [condition], "containerStatuses": [container]},
        });
        from_value(pod).unwrap()
    }

    #[test]
    fn pods_that_were_ready_are_replaced_one_after_another() {
        let cut_off = || pod(FIRST, ("ContainersReady", LATER), None);
        let on_dead_node = |deleted| pod(FIRST, ("Ready", LATER), deleted);
        let never_ready = || pod(LATER, ("ContainersReady", LATER), None);
        for (what, pods, expected) in [
            ("two are cut off", vec![cut_off(), cut_off()], true),
            ("not for long", vec![pod(FIRST, ("ContainersReady", JUST), None), on_dead_node(None)], false),
            ("none was ready", vec![never_ready(), never_ready()], false),
            ("the other node is dead", vec![cut_off(), on_dead_node(None)], true),
            ("it has been dead for long", vec![cut_off(), on_dead_node(Some(LATER))], true),
            ("the other terminates", vec![cut_off(), on_dead_node(Some(NOW))], false),
            ("the other is gone", vec![cut_off()], false),
            ("the other is new", vec![cut_off(), pod(JUST, ("Ready", JUST), None)], false),
            ("its successor is not ready", vec![cut_off(), never_ready()], false),
        ] {
            assert_eq!(next(&pods, 2, NOW.parse().unwrap()).is_some(), expected, "{what}");
        }
    }
}
