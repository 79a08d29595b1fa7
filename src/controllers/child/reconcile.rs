//! Reconciles a child of any kind: builds its objects, runs the pass of its kind, and writes the status.

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use kube::ResourceExt;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::ReadSecret;
use multigres_planner::Reason;

use super::finalizer::{self, Finalization};
use super::objects::{Application, apply_keeping, prune_objects};
use super::rest;
use super::roots::{self, Standing};
use super::volumes::retention::Holder;
use super::wanted::Wanted;
use super::{
    Child, Context, ContextWith, Report, StatusParts, agent, lost_image, pods, startup_secrets, upgrade,
};
use crate::build::Manifest;
use crate::components::RecordWrite;
use crate::controllers::runtime::context::Error;
use crate::controllers::runtime::controller::Controlled;
use crate::controllers::runtime::intervals::{FAST_POLL_INTERVAL, POLL_INTERVAL, cache_poll};
use crate::events::EventReason;
use crate::observe::ObjectKey;
use crate::status::{Circumstances, ConditionState, Survey, Trouble, child_conditions, conditions};
use multigres_crds::v1alpha1::{IMPORTED, RECOVERED};

impl<K: Child> Controlled for K {
    type Context = ContextWith<K::Memory>;

    async fn reconcile(self: Arc<Self>, cx: Self::Context) -> Result<Option<Duration>, Error> {
        if let Some(left) = self.awaits_spec(&cx) {
            return Ok(Some(left));
        }
        reconcile(self.completed(&cx).as_ref(), &cx).await
    }
}

/// The objects of a child during a reconciliation.
pub struct Pass<'a> {
    /// The manifests as they were built.
    pub built: &'a [Manifest],
    /// The objects to apply. The pass of a kind may restrict them first.
    pub wanted: Wanted,
    /// The result so far.
    pub result: Application,
    /// Tells if the topology record was created, updated or left as it was.
    pub record: RecordWrite,
    standing: Standing,
    /// False while the deletion of an object could take volumes along that must stay.
    may_prune: bool,
}

impl Pass<'_> {
    /// Writes the topology record, applies the wanted objects and deletes the others, unless the child is paused. If
    /// one object fails, the others are still applied.
    pub async fn apply<K: Child>(&mut self, child: &K, cx: &Context) {
        if child.paused() {
            return;
        }
        let unrecorded = match &self.standing {
            Standing::Owner => ensure_record(child, cx).await.map(|write| self.record = write).err(),
            Standing::Unverified(trouble) | Standing::Stopped(trouble) => Some(trouble.clone()),
        };
        let is_stopped = self.is_stopped();
        if is_stopped || (unrecorded.is_some() && child.awaits_record(cx)) {
            self.wanted.hold_new_pods(|key| cx.objects.get(key));
        }
        let keeps = upgrade::keeps(child, cx, &self.wanted.manifests);
        let mut troubles = mem::take(&mut self.result.troubles);
        self.result = apply_keeping(child, cx, &self.wanted.manifests, keeps).await;
        troubles.append(&mut self.result.troubles);
        if self.may_prune {
            troubles.extend(prune_objects(cx, &self.wanted, child.uid_str()).await);
        }
        if let Some(trouble) = unrecorded {
            troubles.insert(if is_stopped { 0 } else { troubles.len() }, trouble);
        }
        self.result.troubles = troubles;
    }

    /// True if the child gets no new pods, because its root in the topology is not its own.
    pub fn is_stopped(&self) -> bool {
        matches!(self.standing, Standing::Stopped(_))
    }

    /// True if an object that creates or protects pods differs from the spec. No planned step is taken then.
    pub fn has_failed(&self) -> bool {
        const KINDS: [&str; 4] = ["StatefulSet", "ConfigMap", "PersistentVolumeClaim", "PodDisruptionBudget"];
        self.result.failed.iter().any(|key| KINDS.contains(&key.kind.as_str()))
    }
}

async fn reconcile<K: Child>(child: &K, cx: &ContextWith<K::Memory>) -> Result<Option<Duration>, Error> {
    if child.meta().deletion_timestamp.is_some() {
        return finalize(child, cx).await;
    }
    let built = child.manifests(cx, &agent::environment(child, cx));
    if rest::is_due(child, cx) {
        return stop(child, cx, &built).await;
    } else if rest::wake(child, cx).await.inspect_err(|it| tracing::warn!(it.message, "not started"))
        != Ok(false)
    {
        return Ok(Some(FAST_POLL_INTERVAL));
    }
    let standing = if child.paused() { Standing::Owner } else { roots::claim(child, cx).await };
    let unsecured = match Holder::of(cx, &ObjectKey::of(child)) {
        Some(holder) => holder.secure(cx).await.err(),
        None => None,
    };
    let mut pass = Pass {
        built: &built,
        wanted: Wanted::all(&built),
        result: Application::default(),
        record: RecordWrite::Unchanged,
        standing,
        may_prune: unsecured.is_none(),
    };
    pass.result.troubles.extend(unsecured);
    let (findings, mut report) = child.pass(cx, &mut pass).await;
    let Application { troubles, immutable, uncached, .. } = pass.result;
    // Others may write the objects of a paused child, so the cache may never show the operator's last write.
    let mut survey =
        Survey::of(&built, |key| if child.paused() { cx.objects.get(key) } else { cx.observed(key) });
    survey.missing.retain(|key| !uncached.contains(key));
    let certificate = startup_secrets::internal_certificate(child, cx, &mut report).await;
    if let Some(field) = immutable.first() {
        let message = format!("{field} cannot be changed in place, so it keeps its value.");
        report.conditions.push(ConditionState::new("ImmutableField", true, Reason::ImmutableField, message));
    }
    // If two problems have the same reason, the observed one has more details.
    let is_seen = |trouble: &&Trouble| report.troubles.iter().any(|seen| seen.reason == trouble.reason);
    report.troubles =
        troubles.iter().filter(|trouble| !is_seen(trouble)).chain(&report.troubles).cloned().collect();
    let waiting: Vec<_> = built.iter().filter_map(|manifest| pods::waiting_workload(cx, manifest)).collect();
    report.troubles.extend(lost_image::replace(child, cx, &waiting).await.err());
    pods::report_obstacle(child, cx, waiting, &mut report).await;
    let poll = report.next_poll;
    let status_delay = write_status(child, cx, &survey, findings, report, certificate).await?;
    let next_poll = [poll, status_delay, cache_poll(&uncached)].into_iter().flatten().min();
    Ok(Some(cx.next_reconciliation(K::KIND, child.uid_str(), &troubles, next_poll)))
}

/// Stops the pods of a child. Its objects stay as they are.
async fn stop<K: Child>(
    child: &K,
    cx: &ContextWith<K::Memory>,
    built: &[Manifest],
) -> Result<Option<Duration>, Error> {
    let stopped = async {
        if let Some(holder) = Holder::of(cx, &ObjectKey::of(child)) {
            holder.secure(cx).await?;
        }
        rest::stop(child, cx).await
    };
    let left = stopped.await.unwrap_or_else(|trouble| Some(trouble.message));
    let (poll, observed_generation) = (left.as_ref().map(|_| POLL_INTERVAL), child.meta().generation);
    let current = rest::conditions(left.map(|left| (Reason::Stopping, left)));
    let mut conditions = conditions(child.conditions(), observed_generation, &cx.clock.now(), current);
    // They are the only record of where the data has come from.
    let origins = ["Restored", RECOVERED, IMPORTED];
    conditions.extend(child.conditions().iter().filter(|it| origins.contains(&it.type_.as_str())).cloned());
    let internal_certificate = child.internal_certificate().cloned();
    let parts = StatusParts { observed_generation, conditions, internal_certificate, waiting_for: None };
    let status = child.status_from(&Survey::of(built, |_| None), child.lasting_findings(), parts);
    Ok(cx.write_status(child, child.status(), &status).await?.or(poll))
}

/// Removes the topology record and the finalizer of a child that is being deleted. Garbage collection deletes its
/// objects, also without the operator.
async fn finalize<K: Child>(child: &K, cx: &ContextWith<K::Memory>) -> Result<Option<Duration>, Error> {
    match finalizer::finalize(child, cx).await {
        Finalization::Done => Ok(None),
        Finalization::Again => Ok(Some(finalizer::RETRY_INTERVAL)),
        Finalization::Waits(trouble) => {
            let manifests = child.manifests(cx, &agent::environment(child, cx));
            let survey = Survey::of(&manifests, |key| cx.objects.get(key));
            let report = Report { troubles: vec![trouble], ..Report::default() };
            write_status(child, cx, &survey, K::Findings::default(), report, None).await?;
            Ok(Some(finalizer::RETRY_INTERVAL))
        }
    }
}

/// Writes the child's topology record, and publishes an Event if it had other values.
async fn ensure_record<K: Child>(child: &K, cx: &Context) -> Result<RecordWrite, Trouble> {
    let write = child.ensure_record(cx).await?;
    match write {
        RecordWrite::Unchanged => {}
        RecordWrite::Created => tracing::info!("created the topology record"),
        RecordWrite::Updated => {
            let note = format!("The topology record of {} was updated", child.name_any());
            let reason = EventReason::TopologyRecordWritten;
            cx.events.normal(child, reason, note).await;
        }
    }
    Ok(write)
}

/// Writes the status of a child. Returns the time until the next attempt if the write is delayed.
async fn write_status<K: Child>(
    child: &K,
    cx: &Context,
    survey: &Survey,
    findings: K::Findings,
    Report { troubles, requirements, awaits, conditions: others, .. }: Report,
    internal_certificate: Option<ReadSecret>,
) -> Result<Option<Duration>, Error> {
    let waiting_for = awaits.as_ref().map(|(_, why)| why.clone());
    let mut current =
        child_conditions(survey, &Circumstances { troubles, requirements, awaits, paused: child.paused() });
    current.extend(others);
    let observed_generation = child.meta().generation;
    let conditions = conditions(child.conditions(), observed_generation, &cx.clock.now(), current);
    let parts = StatusParts { observed_generation, conditions, internal_certificate, waiting_for };
    cx.write_status(child, child.status(), &child.status_from(survey, findings, parts)).await
}
