//! Drops the replication slot of a database that is deleted during its import. It would fill the disk of the source.

use std::time::Duration;

use k8s_openapi::api::batch::v1::Job;
use kube::api::ApiResource;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{ImportStatus, MultiShard};
use multigres_planner::import::{Task, may_have_slot};

use super::{Importer, recorded};
use crate::api_error;
use crate::apply::{ApplyError, Cached, OwnerReference};
use crate::build::import::{DELETION_SECONDS, Import};
use crate::build::job::REQUEST;
use crate::controllers::child::finalizer::{self, IMPORT_FINALIZER};
use crate::controllers::shard::Context;
use crate::events::EventReason;

/// Gives a shard the finalizer while its source may have a slot. After an error, the next pass tries again.
pub async fn guard_slot(shard: &MultiShard, cx: &Context, status: Option<&ImportStatus>) {
    let is_wanted = status.is_some_and(|status| may_have_slot(shard.spec.import_from.as_deref(), status));
    if !shard.spec.paused
        && let Err(error) = finalizer::set(shard, cx, IMPORT_FINALIZER, is_wanted).await
    {
        tracing::info!(error = api_error::message(&error), "the finalizer of the import is not updated yet");
    }
}

/// Takes the next step for a shard that is being deleted. Returns true if the deletion may go on.
pub async fn release_source(shard: &MultiShard, cx: &Context, waited: Duration) -> bool {
    let status = recorded(shard);
    if status.is_some_and(|status| status.step.is_final()) {
        return true;
    }
    let is_late = waited.as_secs() > u64::from(DELETION_SECONDS);
    let is_dropped = Importer::of(shard, cx).drop_slot().await.or(is_late.then_some(false));
    if is_dropped == Some(false) {
        let slot = status.and_then(|status| status.slot.as_deref()).unwrap_or("multigres_import_*");
        let note = format!(
            "The source of the import may still have slot {slot}, which fills its disk. Drop the slot there, and the \
             publication and the schema of that name"
        );
        tracing::warn!(note, "an import was deleted without its slot");
        cx.events.warning(shard, EventReason::ImportSlotLeft, note).await;
    }
    is_dropped.is_some()
}

impl Importer<'_> {
    /// Replaces the Job by one that releases the source. Tells if that has succeeded, or None while it still can.
    async fn drop_slot(&self) -> Option<bool> {
        let Self { shard, cx, .. } = *self;
        if let Some(job) = &self.job {
            if job.has_label(REQUEST, shard.uid_str()) {
                return job.job.as_deref()?.ended.map(|(_, has_succeeded)| has_succeeded);
            }
            cx.applier.delete(&ApiResource::erase::<Job>(&()), &self.key("Job"), job).await.ok()?;
            return None;
        }
        if !self.has_no_pods().await {
            return None;
        }
        // The spec may name another source by now, or none.
        let record = self.read().await.ok().and_then(|found| found.record);
        let from = record.as_ref().map(|record| &record.from).or(shard.spec.import_from.as_deref())?;
        let sources = self.sources(from);
        if from.secret_ref.is_none() && sources.is_empty() {
            return Some(false);
        }
        let import = Import { shard, from, source: sources.first().map(AsRef::as_ref), task: Task::Release };
        let applied = cx
            .applier
            .ensure(&import.job(&cx.environment)?, &OwnerReference::to(shard), Cached::Absent)
            .await;
        matches!(applied, Err(ApplyError::NamespaceTerminating(_))).then_some(false)
    }
}
