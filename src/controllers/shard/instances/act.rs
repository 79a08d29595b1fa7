//! Carries out the arbiter's action. No other code evicts or deletes an instance, or changes a cohort.

use std::time::Duration;

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::api::{Api, ApiResource, DeleteParams, Preconditions};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, Retention};
use multigres_planner::Reason;
use multigres_planner::shard::{Action, Cause, Decision, Departure, Outcome, ShardState};
use multigres_planner::times::HURRIED_CHECKPOINT;
use tokio::time::sleep;

use super::nodes::Nodes;
use super::task::Running;
use super::{Task, commits, failover, long_steps};
use crate::build::{Manifest, ShardFacts, shard_objects};
use crate::client;
use crate::components::{Access, HandoverOrder, POSTPONED, PoolerId};
use crate::controllers::child::termination::terminates;
use crate::controllers::child::{Pass, objects, topology, volumes};
use crate::controllers::child::{agent, upgrade};
use crate::controllers::shard::clients::routes;
use crate::controllers::shard::logins::superuser::{self, Review};
use crate::controllers::shard::observe::Seen;
use crate::controllers::shard::{Context, backups};
use crate::events::EventReason;
use crate::metrics::RepairKind;
use crate::observe::ObjectKey;
use crate::status::Trouble;

/// Grace period of a deadlocked pod, in seconds. Its pooler cannot shut down, and would use up the usual minute. The
/// first request must have it, because a kubelet that has begun to stop a container keeps its time.
const DEADLOCKED_GRACE: u32 = 1;

/// Takes the action of a decision, and tells the planner its outcome. Returns true if it was done. The status shows why a step
/// of a rollout failed. A repair is only tried again.
pub async fn attempt(
    shard: &MultiShard,
    cx: &Context,
    pass: &mut Pass<'_>,
    seen: &mut Seen,
    decision: &Decision,
) -> bool {
    let Some(action) = &decision.action else { return false };
    let actor = Actor { shard, cx, state: &seen.state, nodes: &seen.nodes, facts: &seen.facts };
    if let Some(slots) = &decision.lost_slots {
        let pod = &slots.pod;
        let note = format!(
            "Pod {pod} becomes the primary without a copy of {slots}; their consumers must start anew"
        );
        actor.warn(EventReason::SlotDropped, note).await;
    }
    let result = if pass.has_failed() {
        Ok(Outcome::Failed)
    } else {
        actor.take(action, &mut seen.password, &pass.wanted.manifests).await
    };
    let outcome = result.clone().unwrap_or(Outcome::Failed);
    cx.memory.with(shard, |known| known.planner.note(action, outcome, cx.clock.moment()));
    match (action, result) {
        (_, Ok(_)) => {}
        (_, Err(trouble)) if action.is_planned() => pass.result.troubles.push(trouble),
        (Action::Recreate { pod, .. }, Err(trouble)) => {
            let note = format!("Pod {pod} is lost and was not replaced: {}", trouble.message);
            actor.warn(EventReason::InstanceNotReplaced, note).await;
        }
        (_, Err(trouble)) => tracing::warn!(trouble.message, "an instance is not repaired yet"),
    }
    outcome == Outcome::Done
}

/// Removes the poolers of instances that have left from the cohort and the topology.
pub async fn deregister(shard: &MultiShard, cx: &Context, seen: &Seen, departures: &[Departure]) {
    let actor = Actor { shard, cx, state: &seen.state, nodes: &seen.nodes, facts: &seen.facts };
    for departure in departures {
        if let Err(trouble) = actor.deregister(departure).await {
            tracing::warn!(trouble.message, "a pooler was not removed from the topology");
        }
    }
}

struct Actor<'a> {
    shard: &'a MultiShard,
    cx: &'a Context,
    state: &'a ShardState,
    nodes: &'a Nodes,
    facts: &'a ShardFacts,
}

impl Actor<'_> {
    async fn take(
        &self,
        action: &Action,
        password: &mut Review,
        wanted: &[Manifest],
    ) -> Result<Outcome, Trouble> {
        let Self { shard, cx, state, .. } = self;
        // The API server also answers with a conflict if a pod stays, so only an accepted call proves its end.
        let mut has_ended = true;
        match action {
            Action::End { pod, uid, cause } => has_ended = self.end(pod, uid, cause).await?,
            Action::HandOver { from, to, cause } => self.hand_over(from, to, cause).await?,
            Action::Elect { vacancy, to } => {
                failover::elect(shard, cx, &state.roles, Some(vacancy), to).await?;
            }
            Action::Reelect(pod) => failover::elect(shard, cx, &state.roles, None, pod).await?,
            Action::Follow(pod) => self.point_standby(pod).await?,
            Action::Admit(pod) => {
                let (global, id) = self.pooler(pod).await?;
                topology::written(global.add_to_cohort(&shard.spec, &id).await)?;
                tracing::info!(pod, "added a standby to the cohort");
            }
            Action::Free(pod) => {
                self.leave_cohort(pod).await?;
                let note = format!(
                    "Removed standby {pod} from the cohort, so that it can rejoin after an unfinished failover"
                );
                self.tell(pod, EventReason::StandbyFreed, note).await;
            }
            Action::Rewind(pod) => self.rewind(pod).await?,
            Action::Recreate { pod, uid } => has_ended = self.recreate(pod, uid).await?,
            Action::KeepVolume { pod, why } => {
                let note = format!(
                    "Pod {pod} cannot follow the primary, but its volume is not recreated, because {why}"
                );
                self.warn(EventReason::InstanceNotReplaced, note).await;
            }
            Action::ChangePassword => return Ok(superuser::apply_change(shard, cx, password).await),
            Action::Move(pods) => {
                for (pod, uid) in pods {
                    if self.delete(pod, uid, None).await? {
                        let note = format!("Deleted pod {pod}: {}", action.why());
                        self.tell(pod, EventReason::PodDeleted, note).await;
                    } else {
                        has_ended = false;
                    }
                }
            }
            Action::LeaveCohort(pod) => {
                self.leave_cohort(pod).await.map_err(|trouble| Trouble {
                    message: format!("pod {pod} stays until it has left the cohort: {}", trouble.message),
                    ..trouble
                })?;
                let note = format!("Removed pod {pod} from the cohort: {}", action.why());
                self.tell(pod, EventReason::CohortMemberRemoved, note).await;
            }
            Action::Shrink { pool, replicas, .. } => {
                if !self.shrink(pool, *replicas, wanted).await? {
                    return Ok(Outcome::Failed);
                }
                let note = format!("Scaled pool {pool} down to {replicas}: {}", action.why());
                tracing::info!(note, "took a step");
                cx.events.normal(*shard, EventReason::ScaledDown, note).await;
            }
            Action::Backup(step) => backups::start(shard, cx, &state.roles, step).await,
        }
        Ok(if has_ended { Outcome::Done } else { Outcome::Failed })
    }

    /// Ends a pod. Its StatefulSet creates a new one on the same volume.
    async fn end(&self, pod: &str, uid: &str, cause: &Cause) -> Result<bool, Trouble> {
        let grace = (*cause == Cause::Deadlocked).then_some(DEADLOCKED_GRACE);
        let evicted = if cause.is_idle() { None } else { Some(self.evict(pod, uid, grace).await) };
        // The budget is closed until each voter follows, so it must not protect the pod that keeps it closed.
        let is_awaited =
            self.shard.is_initialized() && self.state.awaits_voter() && !self.state.roles.has_caught_up(pod);
        let is_needed = cause.deposes() || cause.restarts() || is_awaited;
        let is_overruled =
            |trouble: &Trouble| is_needed && trouble.reason == Reason::AwaitingDisruptionBudget;
        let (has_ended, reason, verb) =
            match evicted.filter(|evicted| !evicted.as_ref().is_err_and(is_overruled)) {
                Some(evicted) => (evicted?, EventReason::PodEvicted, "Evicted"),
                None => (self.delete(pod, uid, grace).await?, EventReason::PodDeleted, "Deleted"),
            };
        if has_ended {
            if cause.restarts() {
                self.cx.metrics.repaired(RepairKind::Restarted);
            }
            let whose = if cause.deposes() { " of the primary" } else { "" };
            let why = if self.cx.memory.with(self.shard, |known| known.planner.replaceable() == Some(pod)) {
                "no rewind has worked, so a backup replaces its data. Its diverged WAL stays in /data/rewound"
                    .to_owned()
            } else if let Some(moved) = self.nodes.spread.next.as_ref().filter(|_| *cause == Cause::Misplaced)
            {
                moved.note(self.shard, self.cx);
                moved.why()
            } else if commits::hung_uid(self.shard, self.cx).as_deref() == Some(uid) {
                commits::HANGS.to_owned()
            } else {
                cause.to_string()
            };
            self.tell(pod, reason, format!("{verb} pod {pod}{whose}: {why}")).await;
        }
        Ok(has_ended)
    }

    /// Hands the primary over in the background, so that the status stays true if that takes long.
    async fn hand_over(&self, from: &str, to: &str, cause: &Cause) -> Result<(), Trouble> {
        let Self { shard, cx, .. } = *self;
        let global = topology::of_shard(shard, cx).await?;
        let Some(running) = Running::begin(shard, cx, Task::Handover) else { return Ok(()) };
        let order = HandoverOrder { from: from.to_owned(), to: to.to_owned(), at: cx.clock.now().0 };
        let (objects, pod) = (cx.objects.clone(), ObjectKey::new("Pod", shard.namespace_str(), from));
        let hurry = async move {
            while objects.get(&pod).is_some_and(|pod| !pod.deleting) {
                sleep(Duration::from_secs(1)).await;
            }
            sleep(HURRIED_CHECKPOINT).await;
        };
        let clients = routes::PrimaryService(shard.clone(), cx.clone());
        cx.memory.tasks.spawn(async move {
            let routes::PrimaryService(shard, cx) = &clients;
            let result = global.hand_over(&shard.spec, &order, Box::pin(hurry), &clients).await;
            if result.as_ref().is_err_and(|why| why == POSTPONED) {
                cx.memory.with(shard, |known| known.planner.note_postponed_handover());
            }
            drop(running);
            if let Err(why) = result {
                let note = format!("The switchover from pod {} to {} failed: {why}", order.from, order.to);
                tracing::warn!(note, "a handover failed");
                cx.events.warning(shard, EventReason::HandoverFailed, note).await;
            }
        });
        let note = format!("Switchover from pod {from} to {to}: {cause}");
        tracing::info!(note, "took a step");
        // A merged Event would keep the reason of an earlier handover.
        cx.events.once(shard, EventReason::HandoverStarted, note).await;
        Ok(())
    }

    /// Tells a standby about its primary in the background, because one that was a primary is rewound first.
    async fn point_standby(&self, pod: &str) -> Result<(), Trouble> {
        let Self { shard, cx, .. } = *self;
        let (global, id) = self.pooler(pod).await?;
        let Some(running) = Running::begin(shard, cx, Task::Repair(pod.to_owned())) else { return Ok(()) };
        let (spec, pod) = (shard.spec.clone(), pod.to_owned());
        cx.memory.tasks.spawn(async move {
            if let Err(error) = global.point_standby(&spec, &id).await {
                tracing::warn!(%error, pod, "a standby was not told about its primary");
            }
            drop(running);
        });
        Ok(())
    }

    /// Rewinds an instance in the background, because this compares all of its data.
    async fn rewind(&self, pod: &str) -> Result<(), Trouble> {
        let Self { shard, cx, state, .. } = *self;
        let (global, id) = self.pooler(pod).await?;
        let Some(uid) = state.living(pod).map(|pod| pod.uid.clone()) else { return Ok(()) };
        let Some(running) = Running::begin(shard, cx, Task::Repair(pod.to_owned())) else { return Ok(()) };
        let (tasks, cx) = (&cx.memory.tasks, cx.clone());
        let (shard, pod) = (shard.clone(), pod.to_owned());
        tracing::info!(pod, "the instance does not follow the primary; rewinding it");
        tasks.spawn(async move {
            let result = global.rewind_pooler(&shard.spec, &id).await;
            let is_supported = !result.as_ref().is_err_and(crate::components::Error::is_unimplemented);
            cx.memory.with(&shard, |known| known.planner.note_rewind(&uid, is_supported, cx.clock.moment()));
            drop(running);
            match result {
                Ok(has_discarded) => {
                    cx.metrics.repaired(RepairKind::Rewound);
                    let repair = if has_discarded { "rewound to it" } else { "restarted without a rewind" };
                    let note = format!("Pod {pod} did not follow the primary and was {repair}");
                    cx.events.of_pod(&shard, &pod, EventReason::InstanceRewound, note).await;
                }
                Err(error) if is_supported => {
                    long_steps::explain_rewind(&shard, &cx, &pod, error.to_string()).await;
                }
                Err(_) => {}
            }
        });
        Ok(())
    }

    /// Deletes the volume and the pod of an instance. It leaves the cohort first, so that nothing depends on its data.
    /// If this process ends between two steps, the next one finds the instance still lost or already being restored.
    async fn recreate(&self, pod: &str, uid: &str) -> Result<bool, Trouble> {
        self.leave_cohort(pod).await?;
        let lost = self.nodes.lost.iter().find(|lost| lost.pod_uid == uid);
        let claim = volumes::data_claim(self.shard, self.cx, pod);
        if let Some((key, claim)) =
            claim.filter(|(_, claim)| lost.is_none_or(|lost| lost.claim_uid == claim.uid))
        {
            self.cx.applier.delete(&ApiResource::erase::<PersistentVolumeClaim>(&()), &key, &claim).await?;
        }
        let has_ended = self.delete(pod, uid, None).await?;
        self.cx.metrics.repaired(RepairKind::Replaced);
        tracing::warn!(pod, "recreating a lost instance");
        let note = match lost {
            Some(lost) => format!("{}, so pod {pod} gets a new one from the backup", lost.loss()),
            None => format!(
                "Pod {pod} did not follow the primary after a rewind; its volume is recreated from the backup"
            ),
        };
        self.warn(EventReason::InstanceReplaced, note).await;
        Ok(has_ended)
    }

    /// Lowers the replicas of a pool's StatefulSet. Returns false if the pass holds that StatefulSet back.
    async fn shrink(&self, pool: &str, replicas: i32, wanted: &[Manifest]) -> Result<bool, Trouble> {
        let Some(pool) = self.state.pools.iter().find(|known| known.name == pool) else { return Ok(false) };
        let key = ObjectKey::new("StatefulSet", self.shard.namespace_str(), &pool.set);
        if wanted.iter().any(|manifest| manifest.key() == key) {
            let mut facts = self.facts.clone();
            facts.replicas.insert(pool.name.clone(), replicas);
            let mut built = shard_objects(self.shard, &agent::environment(self.shard, self.cx), &facts);
            let keeps = upgrade::keeps(self.shard, self.cx, &built);
            built.retain(|it| it.key() == key);
            let mut applied = objects::apply_keeping(self.shard, self.cx, &built, keeps).await;
            return applied.troubles.pop().map_or(Ok(true), Err);
        }
        // A pool that has left the spec has no manifest.
        let Some(set) =
            self.cx.objects.get(&key).filter(|set| pool.leftover && replicas < set.workload.desired)
        else {
            return Ok(pool.leftover);
        };
        // The StatefulSet must have the lower policy first.
        if set.data_owner.is_none()
            || self.shard.spec.persistent_volume_claim_retention_policy.deleted() != Retention::Retain
        {
            self.cx.applier.scale(&key, &set, replicas).await?;
        }
        Ok(true)
    }

    async fn deregister(&self, departure: &Departure) -> Result<(), Trouble> {
        match departure {
            Departure::Gone(pod) => {
                let (global, id) = self.pooler(pod).await?;
                let removed = global.remove_pooler(&self.shard.spec, &id).await;
                removed.map_err(|error| topology::trouble(&error))?;
                let note = format!("The pooler of pod {pod} was removed from the topology");
                self.tell(pod, EventReason::PoolerRemoved, note).await;
            }
            Departure::Former(id) => {
                let global = topology::of_shard(self.shard, self.cx).await?;
                let removed = global.remove_pooler(&self.shard.spec, id).await;
                removed.map_err(|error| topology::trouble(&error))?;
            }
            Departure::Ended(pod) => {
                self.leave_cohort(pod).await?;
                let note =
                    format!("Removed pod {pod} from the cohort: it terminates and is not wanted any more");
                self.tell(pod, EventReason::CohortMemberRemoved, note).await;
            }
        }
        Ok(())
    }

    /// Removes the pooler of a pod from the cohort, so that the primary no longer counts its copies.
    async fn leave_cohort(&self, pod: &str) -> Result<(), Trouble> {
        let (global, id) = self.pooler(pod).await?;
        let removed = global.remove_from_cohort(&self.shard.spec, &id).await;
        removed.map_err(|error| topology::trouble(&error))
    }

    /// Access to the topology, and the id of the pooler of a pod.
    async fn pooler(&self, pod: &str) -> Result<(Access, PoolerId), Trouble> {
        Ok((topology::of_shard(self.shard, self.cx).await?, backups::pooler(&self.state.roles, pod)))
    }

    /// Evicts the pod with this uid, if its disruption budget allows. Returns true if it terminates because of this call.
    async fn evict(&self, pod: &str, uid: &str, grace: Option<u32>) -> Result<bool, Trouble> {
        terminates(pod, client::evict(&self.pods(), pod, uid, grace).await)
    }

    /// Deletes the pod with this uid. Returns true if it terminates because of this call.
    async fn delete(&self, pod: &str, uid: &str, grace: Option<u32>) -> Result<bool, Trouble> {
        let preconditions = Some(Preconditions { uid: Some(uid.to_owned()), resource_version: None });
        let options = DeleteParams { preconditions, grace_period_seconds: grace, ..DeleteParams::default() };
        terminates(pod, self.pods().delete(pod, &options).await.map(drop))
    }

    fn pods(&self) -> Api<Pod> {
        Api::namespaced(self.cx.client.clone(), self.shard.namespace_str())
    }

    async fn tell(&self, pod: &str, reason: EventReason, note: String) {
        tracing::info!(note, "took a step");
        self.cx.events.of_pod(self.shard, pod, reason, note).await;
    }

    async fn warn(&self, reason: EventReason, note: String) {
        self.cx.events.warning(self.shard, reason, note).await;
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn no_other_controller_disrupts_instances() {
        crate::sources::each(|name, text| {
            if name.starts_with("src/controllers") && name != "src/controllers/shard/instances/act.rs" {
                for call in [
                    "evict(",
                    "remove_from_cohort(",
                    "remove_pooler(",
                    "rewind_pooler(",
                    "hand_over(",
                    ".scale(",
                ] {
                    let is_of_etcd = name.starts_with("src/controllers/topo_server") && call == "evict(";
                    assert!(is_of_etcd || !text.contains(call), "{name} calls {call}");
                }
            }
        });
    }
}
