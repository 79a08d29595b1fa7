//! The clients and caches that all controllers share.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use kube::api::{Api, ApiResource, Patch, PatchParams};
use kube::{Client, Resource, ResourceExt};
use multigres_crds::kind::{Kind, StoredObject};
use multigres_planner::Reason;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::sync::OnceCell;

use super::backoff::Backoffs;
use super::intervals::{RESYNC_INTERVAL, retry};
use super::statuses::{Statuses, printable};
use super::stores::Stores;
use crate::api_error;
use crate::apply::{Applier, ApplyError, Outcome, OwnerReference, patch_params};
use crate::build::Environment;
use crate::client::{ServerClock, timed_out};
use crate::clock::Clock;
use crate::components::Components;
use crate::events::Events;
use crate::leader_election::Fence;
use crate::metrics::{Metrics, QueuedObject};
use crate::observe::{Change, ClusterIndex, ObjectKey, Objects, Observed, Received};
use crate::per_object::{Memories, PerObject};
use crate::status::{Trouble, is_starting};

/// The clients and caches that all controllers share.
pub struct Context {
    /// The API server, as the operator.
    pub client: Client,
    /// Open while this replica leads. Background tasks stop when it closes.
    pub fence: Fence,
    /// Writes objects.
    pub applier: Applier,
    /// The observed objects.
    pub objects: Arc<Objects>,
    /// The custom resources.
    pub stores: Stores,
    /// The footprints of all clusters.
    pub cluster_index: Arc<ClusterIndex>,
    /// Settings that apply to everything that is built.
    pub environment: Environment,
    /// Identity of the Kubernetes cluster, once it was needed.
    pub kubernetes: OnceCell<String>,
    /// The running components of Multigres.
    pub components: Components,
    /// The clock.
    pub clock: Clock,
    /// The clock of the API server.
    pub server_clock: ServerClock,
    /// Publishes Events.
    pub events: Events,
    /// The metrics.
    pub metrics: Arc<Metrics>,
    /// Registry of all state about objects, through which deleted objects are forgotten.
    pub(crate) memories: Memories,
    pub(crate) backoffs: Backoffs,
    pub(crate) statuses: Statuses,
    /// Objects that wait for their reconciliation.
    pub(crate) queue: PerObject<QueuedObject>,
}

/// A context with the memory of one more layer of controllers. The layers below get `base`, and never see this memory.
pub struct Layer<C, M> {
    pub base: C,
    pub memory: M,
}

impl<C: Clone, M> Layer<C, M> {
    pub fn over(base: &C, memory: M) -> Arc<Self> {
        Arc::new(Self { base: base.clone(), memory })
    }
}

impl<C, M> Deref for Layer<C, M> {
    type Target = C;

    fn deref(&self) -> &C {
        &self.base
    }
}

/// Field manager of status writes, separate from that of other writes.
pub const STATUS_MANAGER: &str = "multigres-operator-status";

/// Reason why a reconciliation was aborted.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The status could not be written.
    #[error("status of {0}: {text}", text = api_error::message(.1))]
    Status(String, #[source] Box<kube::Error>),
    /// The API server did not answer in time.
    #[error("status of {0}: the API server did not answer in time")]
    StatusTimedOut(String),
}

impl Context {
    /// Forgets an object that was deleted, or replaced by another one with the same name.
    pub fn forget_gone(&self, change: &Change) {
        let Some(before) = &change.before else { return };
        if change.after.as_ref().is_none_or(|after| after.uid != before.uid) {
            self.memories.forget(&before.uid);
            if let Some(owner) = &before.owner {
                self.applier.record_loss(&owner.uid);
            }
        }
    }

    /// Forgets all objects that no longer exist.
    pub fn sweep(&self) {
        let existing = self.objects.uids();
        self.memories.sweep(|uid| existing.contains(uid));
    }

    /// The cached state of an object. The status of a workload is ignored if it may be older than our last write.
    pub fn observed(&self, key: &ObjectKey) -> Option<Observed> {
        let mut observed = self.objects.get(key)?;
        observed.workload.current &= self.applier.is_shown(key, &observed);
        Some(observed)
    }

    /// The API of a kind, for writes whose answers are not needed, and therefore not parsed.
    pub fn api<K: Resource<DynamicType = ()>>(&self, namespace: &str) -> Api<Received> {
        Api::namespaced_with(self.client.clone(), namespace, &ApiResource::erase::<K>(&()))
    }

    /// Removes an owner from an object, so that another one can take it over.
    pub async fn remove_owner<K>(&self, key: &ObjectKey, owner: &str) -> kube::Result<()>
    where
        K: Resource<DynamicType = ()>,
    {
        let patch = json!({"metadata": {"ownerReferences": [{"$patch": "delete", "uid": owner}]}});
        self.api::<K>(&key.namespace)
            .patch(&key.name, &patch_params(), &Patch::Strategic(patch))
            .await
            .map(drop)
    }

    /// Writes a status, unless it equals both the cached one and the one that was written last. Comparing only with
    /// the cache is not enough, because it may not contain the last write yet. Returns the time until the next
    /// attempt if the write is delayed, because the status contains no important change.
    pub async fn write_status<K, S>(
        &self,
        object: &K,
        before: Option<&S>,
        status: &S,
    ) -> Result<Option<Duration>, Error>
    where
        K: Resource<DynamicType = ()>,
        S: Serialize,
    {
        let uid = object.uid_str();
        let (before, status) = (before.map_or(Value::Null, printable), printable(status));
        if before == status && self.statuses.last_is(uid, &status) {
            self.statuses.record_current(uid);
            return Ok(None);
        }
        let can_wait =
            self.statuses.can_wait(uid, &before, &status) || self.is_first_of_start(object, &before, &status);
        if can_wait && let Some(wait) = self.statuses.delay(uid) {
            return Ok(Some(wait));
        }
        let (name, namespace) = (object.name_any(), object.namespace_str());
        let patch = json!({
            "apiVersion": K::api_version(&()), "kind": K::kind(&()),
            // With the uid, the write fails if the object was replaced by another one with the same name.
            "metadata": { "name": name, "uid": object.uid() },
            "status": &status,
        });
        let params = PatchParams::apply(STATUS_MANAGER).force();
        let patch = Patch::Apply(&patch);
        match self.api::<K>(namespace).patch_status(&name, &params, &patch).await {
            Err(error) if timed_out(&error) => Err(Error::StatusTimedOut(name)),
            Err(kube::Error::Api(status)) if status.code == 404 || status.code == 409 => Ok(None),
            Err(error) => Err(Error::Status(name, Box::new(error))),
            Ok(_) => {
                self.statuses.record_written(uid, &status);
                Ok(None)
            }
        }
    }

    /// True for the first status of a new child whose pods are starting. It can wait, because the status of the
    /// cluster says the same. Often the pods are ready in time, and a single write is enough.
    fn is_first_of_start<K: Resource>(&self, child: &K, before: &Value, status: &Value) -> bool {
        // The API server creates objects with a status without conditions.
        before["conditions"].is_null() && self.statuses.is_new_child(child) && is_starting(status)
    }

    /// Time until the next reconciliation: a retry after problems, which are counted, and the next poll otherwise.
    pub fn next_reconciliation(
        &self,
        kind: Kind,
        uid: &str,
        troubles: &[Trouble],
        next_poll: Option<Duration>,
    ) -> Duration {
        let Some(trouble) = troubles.first() else {
            self.backoffs.reset(uid);
            return next_poll.unwrap_or(RESYNC_INTERVAL);
        };
        self.metrics.failed(kind.as_str(), trouble.reason.as_str());
        retry(self.backoffs.next(uid), next_poll)
    }
}

impl Outcome {
    /// Counts the write, if there was one.
    pub fn count(&self, metrics: &Metrics, kind: &str) {
        match self {
            Self::Unchanged => {}
            Self::Created => metrics.wrote(kind, "create"),
            Self::Updated => metrics.wrote(kind, "update"),
            Self::Reverted(_) => metrics.wrote(kind, "put-back"),
        }
    }
}

impl OwnerReference {
    /// A reference to a custom resource.
    pub fn to<K: Resource<DynamicType = ()>>(object: &K) -> Self {
        Self {
            api_version: K::api_version(&()).into_owned(),
            kind: K::kind(&()).into_owned(),
            name: object.name_any(),
            uid: object.uid().unwrap_or_default(),
        }
    }
}

impl From<ApplyError> for Trouble {
    fn from(error: ApplyError) -> Self {
        Self::from(&error)
    }
}

impl From<&ApplyError> for Trouble {
    fn from(error: &ApplyError) -> Self {
        let (reason, lasting) = match error {
            ApplyError::NameTaken(_) => (Reason::NameTaken, true),
            ApplyError::Deleting(_) | ApplyError::NamespaceTerminating(_) => {
                (Reason::AwaitingDeletion, false)
            }
            ApplyError::RevertedByOthers { .. } => (Reason::ApplyFailed, true),
            ApplyError::TimedOut(_) => (Reason::ApiServerUnreachable, false),
            ApplyError::Api { source, .. } => match source.as_ref() {
                kube::Error::Api(status) if [400, 403, 413, 422].contains(&status.code) => {
                    (Reason::ApplyFailed, true)
                }
                kube::Error::Api(status) if status.code == 409 => (Reason::Conflict, false),
                // The API server refuses the object itself, so retrying soon does not help.
                kube::Error::Api(status) if status.code == 500 && !api_error::may_pass(status) => {
                    (Reason::ApplyFailed, true)
                }
                _ => (Reason::ApiServerUnreachable, false),
            },
        };
        Self { reason, message: error.to_string(), lasting }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_are_lasting_only_if_a_retry_cannot_help() {
        let refusal = |code: u16, message: &str| {
            let status =
                kube::core::Status { code, message: message.to_owned(), ..kube::core::Status::default() };
            let key = crate::observe::ObjectKey::new("StatefulSet", "n", "a");
            Trouble::from(&ApplyError::Api { key, source: Box::new(kube::Error::Api(Box::new(status))) })
        };
        let duplicate = ".spec.template.spec.imagePullSecrets: duplicate entries for key [name=\"a\"]";
        for (code, message, reason, lasting) in [
            (422, "x is invalid", Reason::ApplyFailed, true),
            (409, "was modified", Reason::Conflict, false),
            (500, duplicate, Reason::ApplyFailed, true),
            (413, "Request entity too large: limit is 3145728", Reason::ApplyFailed, true),
            (500, "etcdserver: request is too large", Reason::ApplyFailed, true),
            (
                500,
                "rpc error: code = ResourceExhausted desc = trying to send message larger than max (2097177 vs. 2097152)",
                Reason::ApplyFailed,
                true,
            ),
            (500, "", Reason::ApiServerUnreachable, false),
            (
                500,
                "Internal error occurred: failed calling webhook \"x\": timed out",
                Reason::ApiServerUnreachable,
                false,
            ),
            (
                500,
                "rpc error: code = Unavailable desc = etcdserver: leader changed",
                Reason::ApiServerUnreachable,
                false,
            ),
            (503, "shutting down", Reason::ApiServerUnreachable, false),
        ] {
            let trouble = refusal(code, message);
            assert_eq!((trouble.reason, trouble.lasting), (reason, lasting), "{code} {message}");
        }
    }
}
