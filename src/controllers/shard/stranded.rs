//! Frees shards that their orchestrators leave without a working primary.
//!
//! One cause is an abandoned failover. When an orchestrator considers a primary dead, it recruits the standbys for
//! the next term. They stop following, and promise not to follow a primary of a lower term. If the new primary then
//! fails to start while the old one still runs, the promise never ends (Multigres v0.1.0): the standbys refuse the
//! old primary, and the orchestrators elect no other one, because the old one is reachable. The promise ends when
//! the primary writes a newer rule, or when there is another primary.
//!
//! The other cause is a fault of the primary that the orchestrators do not notice (Multigres v0.1.0). PostgreSQL with
//! a full volume may accept connections but open no session. After a slow promotion, the pooler may refuse all
//! queries. If only PostgreSQL were ended, its pooler would start it again before they elect another primary. So the
//! pod is evicted, and the operator has the next primary elected at once.

pub mod memory;

use std::time::Instant;

use kube::Resource;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Reason;

use super::rollout;
use crate::controllers::child::topology;
use crate::controllers::child::wanted::ChildPlan;
use crate::controllers::context::Context;
use crate::events::EventReason;
use crate::observe::ObjectKey;
use crate::rollout::stranded::{EvictionCause, FreeingStep};
use crate::status::Trouble;
use crate::topology::{HiddenFault, Role, Roles};

/// Frees a shard that has been stuck for long enough, one step at a time. A failed step is planned again.
pub async fn free(shard: &MultiShard, cx: &Context, roles: &Roles, plan: &ChildPlan) {
    let uid = shard.uid_str();
    let is_calm = is_calm(shard, cx, roles, plan);
    let step = cx.stranded.step(uid, roles, shard.spec.durability_policy, is_calm, Instant::now());
    let about = shard.object_ref(&());
    match step {
        Some(FreeingStep::Remove { pod, id }) => match topology::remove_from_cohort(shard, cx, &id).await {
            Ok(()) => {
                let note = format!(
                    "Removed standby {pod} from the cohort, so that it can rejoin after an unfinished failover"
                );
                cx.events.of_pod(&about, &pod, EventReason::StandbyFreed, note).await;
            }
            Err(trouble) => tracing::warn!(pod, trouble.message, "could not free a stranded standby"),
        },
        Some(FreeingStep::Evict { primary, cause }) => replace_primary(shard, cx, &primary, cause).await,
        None => {}
    }
}

/// True if no standby is being replaced. A rollout that only waits does not matter: it waits for a primary that
/// serves, and would otherwise wait forever.
fn is_calm(shard: &MultiShard, cx: &Context, roles: &Roles, plan: &ChildPlan) -> bool {
    let namespace = shard.namespace_str();
    let mut standbys =
        roles.members.iter().filter(|(_, member)| member.in_cohort && member.role != Some(Role::Primary));
    plan.rollout.step.is_none() && standbys.all(|(pod, _)| cx.living_pod(namespace, pod).is_some())
}

/// Evicts or deletes the pod of a primary. A failed attempt is repeated after some seconds.
async fn replace_primary(shard: &MultiShard, cx: &Context, primary: &str, cause: EvictionCause) {
    let uid = shard.uid_str();
    let key = ObjectKey::new("Pod", shard.namespace_str(), primary);
    let Some(pod) = cx.objects.get(&key) else { return };
    if pod.deleting {
        // The pod is already terminating, for example because the answer to an eviction was lost.
        return cx.stranded.note_eviction(uid, Instant::now());
    }
    match end_pod(shard, cx, primary, &pod.uid).await {
        Ok(Some((reason, ended))) => {
            cx.stranded.note_eviction(uid, Instant::now());
            let why = match cause {
                EvictionCause::AbandonedFailover => {
                    "an abandoned failover left no standby that follows it, and no write is acknowledged"
                }
                EvictionCause::Fault(HiddenFault::FullVolume) => {
                    "its data volume is full, and PostgreSQL opens no session; request a larger volume"
                }
                EvictionCause::Fault(HiddenFault::UnfinishedPromotion) => {
                    "its promotion did not finish, and its pooler refuses queries"
                }
            };
            let note = format!("{ended} pod {primary} of the primary: {why}");
            cx.events.of_pod(&shard.object_ref(&()), primary, reason, note).await;
        }
        Ok(None) => {}
        Err(trouble) => {
            tracing::warn!(pod = primary, trouble.message, "could not evict the pod of the primary");
        }
    }
}

/// Evicts a pod, or deletes it if the disruption budget refuses. The budget counts ready pods, and PostgreSQL of a
/// stranded standby is often down. A deletion loses no acknowledged write, and the volume stays.
///
/// Returns the reason and the first word of the Event, or None if the pod is already gone.
async fn end_pod(
    shard: &MultiShard,
    cx: &Context,
    pod: &str,
    uid: &str,
) -> Result<Option<(EventReason, &'static str)>, Trouble> {
    match rollout::evict(shard, cx, pod, uid).await {
        Err(trouble) if trouble.reason == Reason::AwaitingDisruptionBudget => {
            let deleted = rollout::delete(shard, cx, pod, uid).await?;
            Ok(deleted.then_some((EventReason::PodDeleted, "Deleted")))
        }
        evicted => Ok(evicted?.then_some((EventReason::PodEvicted, "Evicted"))),
    }
}
