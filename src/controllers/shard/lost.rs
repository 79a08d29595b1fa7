//! Repairs instances that no longer follow their primary.
//!
//! A pure function (`src/rollout/lost.rs`) plans each step from the current observations and from the times that
//! this process remembers. These times may be lost when the process ends: the next one waits again.

pub mod memory;

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::Resource;
use kube::api::ApiResource;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, Truth};
use tokio::time::Instant;

use self::memory::RepairOutcome;
use super::rollout;
use crate::controllers::child::wanted::ChildPlan;
use crate::controllers::child::{topology, volumes};
use crate::controllers::context::Context;
use crate::events::EventReason;
use crate::metrics::RepairKind;
use crate::observe::ObjectKey;
use crate::rollout::lost::{Follower, Remedy, Situation};
use crate::status::Trouble;
use crate::topology::{Access, Id, PoolerState, Role, Roles};

/// An instance that needs a repair.
struct LostInstance {
    pod: String,
    uid: String,
    id: Id,
}

/// Takes at most one step to repair an instance of a shard. A failed step is retried.
pub async fn repair(
    shard: &MultiShard,
    cx: &Context,
    plan: &ChildPlan,
    roles: &Roles,
    expected: &BTreeSet<String>,
) {
    let uid = shard.uid_str();
    let situation = situation(shard, cx, plan, roles, expected);
    let Some(remedy) = cx.lost.plan(uid, situation, Instant::now()) else { return };
    let (Remedy::Restart(pod_uid) | Remedy::Rewind(pod_uid) | Remedy::Replace(pod_uid)) = &remedy;
    let Some(lost) = find(shard, cx, roles, pod_uid) else { return };
    let global = match topology::of_shard(shard, cx).await {
        Ok(global) => global,
        Err(trouble) => {
            return tracing::warn!(trouble.message, pod = lost.pod, "a lost instance is not repaired yet");
        }
    };
    match &remedy {
        Remedy::Restart(_) => restart(shard, cx, &lost, roles.serving_writes == Truth::True).await,
        Remedy::Rewind(_) => rewind(shard, cx, global, lost),
        Remedy::Replace(_) => {
            if !is_restorable(shard, cx, &global, &lost).await {
                // All conditions for a replacement must hold for the whole time again.
                cx.lost.restart_countdown(uid);
                return;
            }
            // Listing the backups takes so long that other instances may have failed in the meantime.
            let roles = cx.topology.roles(&global, &shard.spec).await;
            let situation = self::situation(shard, cx, plan, &roles, expected);
            if cx.lost.plan(uid, situation, Instant::now()).as_ref() == Some(&remedy) {
                replace(shard, cx, &lost).await;
            }
        }
    }
}

/// The observed input of the planner. The remembered times are added later.
fn situation(
    shard: &MultiShard,
    cx: &Context,
    plan: &ChildPlan,
    roles: &Roles,
    expected: &BTreeSet<String>,
) -> Situation {
    let pods = living_pods(shard, cx, expected);
    let instance = |(pod, member): (&String, &PoolerState)| {
        let uid = pods.get(pod.as_str());
        Follower {
            answers: member.role.is_some(),
            is_primary: member.role == Some(Role::Primary) && !member.stopped,
            is_streaming: member.streaming,
            replayed: member.replayed.clone(),
            in_cohort: member.in_cohort,
            // Other code handles the instances that are excluded here.
            is_member: member.has_taken_part && !member.locked_out && !member.abandoned && uid.is_some(),
            cell: member.id.cell.clone(),
            is_silent: uid.is_some_and(|uid| !accepts_connections(shard, cx, pod, uid)),
            is_stopped: member.stopped,
            restarted: cx.lost.restarted(shard.uid_str(), pod),
            uid: uid.unwrap_or(pod).clone(),
            ..Follower::default()
        }
    };
    Situation {
        serving: roles.primary.is_some() && roles.serving_writes == Truth::True,
        all_answered: roles.unseen.is_empty(),
        pods_stable: plan.rollout.step.is_none()
            && pods.len() == expected.len()
            && volumes::growing(shard, cx).is_none()
            && cx.lost.under_repair(shard.uid_str()).is_none(),
        may_replace: shard.spec.replace_lost_instances,
        durability: shard.spec.durability_policy,
        instances: roles.members.iter().map(instance).collect(),
        replacement_candidate: None,
    }
}

/// The living pods of a shard, with their uids.
fn living_pods<'e>(
    shard: &MultiShard,
    cx: &Context,
    expected: &'e BTreeSet<String>,
) -> BTreeMap<&'e str, String> {
    let namespace = shard.namespace_str();
    let living = |name: &'e String| Some((name.as_str(), cx.living_pod(namespace, name)?.uid));
    expected.iter().filter_map(living).collect()
}

/// Finds the instance whose pod has this uid.
fn find(shard: &MultiShard, cx: &Context, roles: &Roles, uid: &str) -> Option<LostInstance> {
    let namespace = shard.namespace_str();
    let has_uid = |pod: &String| {
        let observed = cx.objects.get(&ObjectKey::new("Pod", namespace, pod));
        observed.is_some_and(|observed| observed.uid == uid)
    };
    let (pod, member) = roles.members.iter().find(|(pod, _)| has_uid(pod))?;
    Some(LostInstance { pod: pod.clone(), uid: uid.to_owned(), id: (&member.id).into() })
}

/// True if the pod is ready, or if it was replaced by another one with the same name.
fn accepts_connections(shard: &MultiShard, cx: &Context, pod: &str, uid: &str) -> bool {
    let key = ObjectKey::new("Pod", shard.namespace_str(), pod);
    let observed = cx.objects.get(&key).filter(|observed| observed.uid == uid);
    observed.is_none_or(|observed| observed.instance.is_some_and(|instance| instance.ready))
}

/// Evicts the pod of an instance. The new pod starts a new pooler on the same volume.
async fn restart(shard: &MultiShard, cx: &Context, lost: &LostInstance, has_primary: bool) {
    let about = shard.object_ref(&());
    match rollout::evict(shard, cx, &lost.pod, &lost.uid).await {
        Ok(true) => {
            cx.lost.note_restart(shard.uid_str(), &lost.pod);
            cx.metrics.repaired(RepairKind::Restarted);
            tracing::info!(pod = lost.pod, "PostgreSQL accepts no connections; evicting the pod");
            let why = if has_primary {
                "has accepted no connections for a minute, while all other instances do"
            } else {
                "has not run for a minute, and without it no primary is elected"
            };
            let note = format!("Evicted pod {}: its PostgreSQL {why}", lost.pod);
            cx.events.of_pod(&about, &lost.pod, EventReason::PodEvicted, note).await;
        }
        Ok(false) => {}
        Err(trouble) => {
            tracing::warn!(trouble.message, pod = lost.pod, "a lost instance is not repaired yet");
        }
    }
}

/// Rewinds an instance in the background, because this compares all of its data.
fn rewind(shard: &MultiShard, cx: &Context, global: Access, lost: LostInstance) {
    if cx.rewinds.is_closed() {
        return;
    }
    let Some(repair) = cx.lost.begin(shard, &lost.pod, &lost.uid) else { return };
    let (topology, events, metrics) = (cx.topology.clone(), cx.events.clone(), cx.metrics.clone());
    let (spec, about) = (shard.spec.clone(), shard.object_ref(&()));
    tracing::info!(pod = lost.pod, "the instance does not follow the primary; rewinding it");
    cx.rewinds.spawn(async move {
        let LostInstance { pod, id, .. } = &lost;
        let result = topology.rewind_pooler(&global, &spec, id).await;
        match result {
            Ok(()) => {
                repair.end(RepairOutcome::Ended);
                metrics.repaired(RepairKind::Rewound);
                let note = format!("Pod {pod} did not follow the primary and was rewound to it");
                events.of_pod(&about, pod, EventReason::InstanceRewound, note).await;
            }
            // A pooler without this method rewinds its instance itself.
            Err(error) if error.is_unimplemented() => repair.end(RepairOutcome::Unsupported),
            Err(error) => {
                repair.end(RepairOutcome::Ended);
                let note = format!("Pod {pod} does not follow the primary and could not be rewound: {error}");
                events.warning(&about, EventReason::RewindFailed, note).await;
            }
        }
    });
}

/// True if the volume can be restored from a backup.
async fn is_restorable(shard: &MultiShard, cx: &Context, global: &Access, lost: &LostInstance) -> bool {
    let why = match cx.topology.backups(global, &shard.spec).await {
        Ok(backups) if backups.iter().any(|backup| backup.complete) => return true,
        Ok(_) => "no backup of its shard is complete".to_owned(),
        Err(error) => format!("the backups of its shard cannot be listed: {error}"),
    };
    let note =
        format!("Pod {} cannot follow the primary, but its volume is not recreated, because {why}", lost.pod);
    cx.events.warning(&shard.object_ref(&()), EventReason::InstanceNotReplaced, note).await;
    false
}

/// Replaces an instance, and publishes the result. If this process ends between two steps, the next process finds
/// the instance still lost or already being restored, and repeating a step changes nothing.
async fn replace(shard: &MultiShard, cx: &Context, lost: &LostInstance) {
    let about = shard.object_ref(&());
    if let Err(trouble) = delete_instance(shard, cx, lost).await {
        let note = format!("Pod {} is lost and was not replaced: {}", lost.pod, trouble.message);
        cx.events.warning(&about, EventReason::InstanceNotReplaced, note).await;
        return;
    }
    cx.metrics.repaired(RepairKind::Replaced);
    tracing::warn!(pod = lost.pod, "recreating a lost instance");
    let note = format!(
        "Pod {} did not follow the primary after a rewind; its volume is recreated from the backup",
        lost.pod
    );
    cx.events.warning(&about, EventReason::InstanceReplaced, note).await;
}

/// Deletes the volume and the pod of an instance. It is first removed from the primary's cohort, so that nothing
/// depends on its data.
async fn delete_instance(shard: &MultiShard, cx: &Context, lost: &LostInstance) -> Result<(), Trouble> {
    topology::remove_from_cohort(shard, cx, &lost.id).await?;
    if let Some((key, claim)) = volumes::data_claim(shard, cx, &lost.pod) {
        let kind = ApiResource::erase::<PersistentVolumeClaim>(&());
        cx.applier.delete(&kind, &key, &claim).await?;
    }
    rollout::delete(shard, cx, &lost.pod, &lost.uid).await.map(drop)
}
