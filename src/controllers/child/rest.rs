//! Stops the pods of a child that hibernates or whose data is replaced, and starts them again.
//!
//! Only the replicas of its workloads change. So it wakes as it was, and its controller takes no stop for a failure.

use kube::api::ApiResource;
use multigres_crds::kind::StoredObject;
use multigres_crds::labels::AWAKE_REPLICAS;
use multigres_crds::v1alpha1::{HIBERNATED, PROGRESSING, READY, STALLED};
use multigres_planner::Reason;

use super::objects::workload_kinds;
use super::{Child, Context, ContextWith};
use crate::observe::{ObjectKey, Observed};
use crate::status::{ConditionState, Trouble};

/// The workloads and the unfinished Jobs of a child.
fn workloads(child: &impl Child, cx: &Context) -> Vec<(ApiResource, ObjectKey, Observed)> {
    let has_pods = |(key, seen): &(ObjectKey, Observed)| match key.kind.as_str() {
        "Job" => seen.job.as_ref().is_none_or(|job| job.ended.is_none()),
        kind => ["StatefulSet", "Deployment"].contains(&kind),
    };
    let owned =
        cx.objects.controlled_by(child.uid_str()).into_iter().filter(|it| has_pods(it) && !it.1.deleting);
    let with_resource = |(key, seen): (ObjectKey, Observed)| {
        Some((workload_kinds().into_iter().find(|resource| resource.kind == key.kind)?, key, seen))
    };
    owned.filter_map(with_resource).collect()
}

fn is_marked(seen: &Observed) -> bool {
    seen.labels.get(AWAKE_REPLICAS).is_some()
}

/// True if a child is to stop now. Pods without a StatefulSet must first get it back.
pub fn is_due(child: &impl Child, cx: &Context) -> bool {
    child.rests() && child.instances(cx).iter().all(|(_, pod)| pod.owner.is_some() || pod.deleting)
}

/// Gives the workloads of a child their pods back. True while the caches show one that is stopped.
pub async fn wake(child: &impl Child, cx: &Context) -> Result<bool, Trouble> {
    let is_stopped = |(_, seen): &(ObjectKey, Observed)| is_marked(seen);
    if child.paused() || child.rests() || !cx.objects.controlled_by(child.uid_str()).iter().any(is_stopped) {
        return Ok(false);
    }
    let stopped: Vec<_> = workloads(child, cx).into_iter().filter(|(.., seen)| is_marked(seen)).collect();
    for (resource, key, seen) in &stopped {
        cx.applier.start(resource, key, seen).await?;
    }
    Ok(!stopped.is_empty())
}

/// Takes the next step. Returns what has yet to stop, if anything has.
pub async fn stop<K: Child>(child: &K, cx: &ContextWith<K::Memory>) -> Result<Option<String>, Trouble> {
    let (all, instances) = (workloads(child, cx), child.instances(cx));
    let runs = |key: &ObjectKey, seen: &Observed| {
        !is_marked(seen) || (key.kind != "Job" && seen.workload.desired > 0)
    };
    let has_instances = all.iter().any(|(_, key, seen)| key.kind == "StatefulSet" && runs(key, seen));
    if has_instances && !child.paused() {
        child.before_stop(cx).await;
    }
    for (resource, key, seen) in all.iter().filter(|(_, key, seen)| runs(key, seen) && !child.paused()) {
        // The server of the backups takes the last WAL.
        if key.kind != "Deployment" || (!has_instances && instances.is_empty()) {
            cx.applier.stop(resource, key, seen).await?;
        }
    }
    child.forget(cx);
    let has_pods = |key: &ObjectKey, seen: &Observed| {
        key.kind != "Job" && (!seen.workload.current || seen.workload.existing > 0)
    };
    let mut left =
        all.iter().filter(|(_, key, seen)| runs(key, seen) || has_pods(key, seen)).map(|(_, key, _)| key);
    let first = instances.first().map(|(pod, _)| pod).or_else(|| left.next());
    Ok(first.map(|key| format!("{key} has not stopped yet. If its node is lost, delete that Node.")))
}

/// The conditions of an object that stops or wakes, with the reason and the message of its next step. One that has stopped has no
/// `Ready`: True would be wrong, and GitOps tools would wait for the end of False.
pub fn conditions(step: Option<(Reason, String)>) -> Vec<ConditionState> {
    let is_busy = step.is_some();
    let (reason, message) =
        step.unwrap_or_else(|| (Reason::Stopped, "No pod runs, and the data is kept.".to_owned()));
    let statuses =
        [(HIBERNATED, !is_busy), (PROGRESSING, is_busy), ("Reconciling", is_busy), (STALLED, false)];
    let all = statuses.into_iter().chain(is_busy.then_some((READY, false)));
    all.map(|(type_, status)| ConditionState::new(type_, status, reason, &message)).collect()
}
