//! Reconciles a child of any kind: build, plan, apply, prune, observe, write the status.

use std::sync::Arc;
use std::time::Duration;

use kube::ResourceExt;
use multigres_crds::kind::StoredObject;
use multigres_planner::Reason;

use super::finalizer::{self, Finalization};
use super::objects::{Application, apply, prune_objects};
use super::roots::{self, Standing};
use super::wanted::ChildPlan;
use super::{Child, Observation, Prepared, StatusParts, startup_secrets};
use crate::apply::OwnerReference;
use crate::build::Manifest;
use crate::controllers::context::{Context, Error};
use crate::controllers::runtime::controller::Controlled;
use crate::controllers::runtime::intervals::cache_poll;
use crate::controllers::shard::drill;
use crate::events::EventReason;
use crate::observe::ObjectKey;
use crate::status::{Circumstances, ConditionState, Survey, Trouble, child_conditions, conditions};
use crate::topology::RecordWrite;

impl<K: Child> Controlled for K {
    async fn reconcile(self: Arc<Self>, cx: Arc<Context>) -> Result<Option<Duration>, Error> {
        reconcile(self, cx).await
    }
}

/// Reconciles a child: its objects, its topology record, its pods, and finally its status.
async fn reconcile<K: Child>(child: Arc<K>, cx: Arc<Context>) -> Result<Option<Duration>, Error> {
    let uid = child.uid_str();
    if child.meta().deletion_timestamp.is_some() {
        // Garbage collection deletes the objects, also without the operator.
        return finalize(child.as_ref(), &cx).await;
    }
    let manifests = child.build(&cx.environment);
    let (plan, application) = if child.paused() {
        (ChildPlan::unrestricted(&manifests), Application::default())
    } else {
        let standing = roots::claim(child.as_ref(), &cx).await;
        let mut plan = child.plan(&cx, &manifests).await;
        if let Standing::Stopped(_) = standing {
            plan.hold_new_pods(|key| cx.objects.get(key));
        }
        let application = reconcile_objects(child.as_ref(), &cx, &plan, standing).await;
        (plan, application)
    };
    let Application { troubles, immutable, uncached, .. } = application;
    // Others may write the objects of a paused child, so the cache may never show the operator's last write.
    let mut survey =
        Survey::of(&manifests, |key| if child.paused() { cx.objects.get(key) } else { cx.observed(key) });
    survey.missing.retain(|key| !uncached.contains(key));
    let mut observation = child.observe(&cx, &plan).await;
    startup_secrets::observe_internal(child.as_ref(), &cx, &mut observation).await;
    let poll = observation.next_poll;
    let status_delay = write_status(child.as_ref(), &cx, &survey, observation, &troubles, &immutable).await?;
    let next_poll = [poll, status_delay, cache_poll(&uncached)].into_iter().flatten().min();
    Ok(Some(cx.next_reconciliation(K::KIND, uid, &troubles, next_poll)))
}

/// Reconciles the objects of a child. If one fails, only the objects that depend on it are held back.
async fn reconcile_objects<K: Child>(
    child: &K,
    cx: &Context,
    plan: &ChildPlan,
    standing: Standing,
) -> Application {
    let owner = OwnerReference::to(child);
    let Prepared { mut troubles, may_start, may_replace } = child.prepare(cx, &owner).await;
    let may_be_applied = |manifest: &&Manifest| may_start || !holds_data(manifest);
    let mut application = apply(child, cx, plan.manifests.iter().filter(may_be_applied)).await;
    troubles.append(&mut application.troubles);
    // A drill that cannot start must not block anything else.
    if !plan.drill.is_empty() {
        let attempt = apply(child, cx, &plan.drill).await;
        drill::note_attempt(child, cx, &attempt.troubles).await;
    }
    troubles.extend(prune_objects(cx, plan, &owner.uid).await);
    match standing {
        Standing::Owner => troubles.extend(ensure_record(child, cx).await),
        Standing::Unverified(trouble) => troubles.push(trouble),
        Standing::Stopped(trouble) => troubles.insert(0, trouble),
    }
    if may_start && may_replace && !application.failed.iter().any(makes_pods) {
        troubles.extend(child.execute_step(cx, plan).await.err());
    }
    Application { troubles, ..application }
}

/// True for volumes and for objects that create them. A volume without a password would look as if the password of
/// its data was lost.
fn holds_data(manifest: &Manifest) -> bool {
    ["StatefulSet", "PersistentVolumeClaim"].contains(&manifest.resource.kind.as_str())
}

/// True if an object creates or protects pods. No pod is replaced while such an object differs from the spec.
fn makes_pods(key: &ObjectKey) -> bool {
    ["StatefulSet", "ConfigMap", "PersistentVolumeClaim", "PodDisruptionBudget"].contains(&key.kind.as_str())
}

/// Removes the topology record and the finalizer of a child that is being deleted. Garbage collection deletes its
/// objects, also without the operator.
async fn finalize<K: Child>(child: &K, cx: &Context) -> Result<Option<Duration>, Error> {
    match finalizer::finalize(child, cx).await {
        Finalization::Done => Ok(None),
        Finalization::Again => Ok(Some(finalizer::RETRY_INTERVAL)),
        Finalization::Waits(trouble) => {
            let manifests = child.build(&cx.environment);
            let survey = Survey::of(&manifests, |key| cx.objects.get(key));
            write_status(child, cx, &survey, Observation::default(), &[trouble], &[]).await?;
            Ok(Some(finalizer::RETRY_INTERVAL))
        }
    }
}

/// Writes the child's topology record, and publishes an Event if it had other values.
async fn ensure_record<K: Child>(child: &K, cx: &Context) -> Option<Trouble> {
    match child.ensure_record(cx).await {
        Ok(RecordWrite::Unchanged) => {}
        Ok(RecordWrite::Created) => tracing::info!("created the topology record"),
        Ok(RecordWrite::Updated) => {
            let note = format!("The topology record of {} was updated", child.name_any());
            let reason = EventReason::TopologyRecordWritten;
            cx.events.normal(&child.object_ref(&()), reason, note).await;
        }
        Err(trouble) => return Some(trouble),
    }
    None
}

/// Writes the status of a child. Returns the time until the next attempt if the write is delayed.
async fn write_status<K: Child>(
    child: &K,
    cx: &Context,
    survey: &Survey,
    observation: Observation,
    troubles: &[Trouble],
    immutable: &[String],
) -> Result<Option<Duration>, Error> {
    // If two problems have the same reason, the observed one has more details.
    let is_seen = |trouble: &&Trouble| observation.troubles.iter().any(|seen| seen.reason == trouble.reason);
    let others = troubles.iter().filter(|trouble| !is_seen(trouble));
    let circumstances = Circumstances {
        troubles: others.chain(&observation.troubles).cloned().collect(),
        requirements: observation.requirements.clone(),
        awaits: observation.awaits.clone(),
        paused: child.paused(),
    };
    let mut current = child_conditions(survey, &circumstances);
    current.extend(observation.conditions.iter().cloned());
    if let Some(field) = immutable.first() {
        let message = format!("{field} cannot be changed in place, so it keeps its value.");
        current.push(ConditionState::new("ImmutableField", true, Reason::ImmutableField, message));
    }
    let generation = child.meta().generation;
    let parts = StatusParts {
        observed_generation: generation,
        conditions: conditions(child.conditions(), generation, &cx.clock.now(), current),
        internal_certificate: observation.internal_certificate.clone(),
    };
    let status = child.status_from(survey, &observation, parts);
    cx.write_status(child, child.status(), &status).await
}
