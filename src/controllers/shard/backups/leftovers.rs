//! Deletes the MultigresBackups of databases that no longer exist. Their data stays in the repository.
//!
//! An owner reference would not do: a deletion in the foreground would remove a MultigresBackup while its shard still
//! runs, and that shard would then apply `reclaimPolicy: Expire`.

use std::time::Duration;

use kube::ResourceExt;
use kube::api::{Api, DeleteParams, ObjectMeta, Preconditions};
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::{ChildKind, StoredObject};
use multigres_crds::v1alpha1::{MultiShard, MultigresBackup};

use crate::api_error;
use crate::controllers::shard::Context;
use crate::observe::Change;

/// Time after which a failed deletion is repeated.
const RETRY: Duration = Duration::from_mins(1);

/// Triggers the MultigresBackups of a namespace when one of its shards is gone.
pub fn on_change(cx: &Context, change: &Change) {
    if change.after.is_none() && change.key.kind == ChildKind::MultiShard.as_str() {
        for record in cx.stores.backups.state().iter().filter(|it| it.namespace_str() == change.key.namespace)
        {
            cx.stores.backups.waker.wake(ObjectRef::from_obj(&**record));
        }
    }
}

/// Deletes a finished MultigresBackup if its database is gone. Returns the time until the next attempt.
pub async fn remove(record: &MultigresBackup, cx: &Context) -> Option<Duration> {
    (is_leftover(record, cx) && !delete(record, cx).await).then_some(RETRY)
}

/// True if neither a cluster nor a shard has had the database since the backup.
fn is_leftover(record: &MultigresBackup, cx: &Context) -> bool {
    let (spec, Some(status)) = (&record.spec, &record.status) else { return false };
    // A person must be able to read why a request has reached no shard.
    if spec.schedule.is_none() && status.shards.is_empty() {
        return false;
    }
    // A later cluster may go on with the repository. Only this record tells its retention that a backup there is unsound.
    if status.shards.iter().any(|part| part.error.is_some() && !part.job_id.is_empty()) {
        return false;
    }
    // A record may be older than its shard. Its creation has the clock of the API server, unlike its end.
    let taken = record.creation_timestamp().max(status.completion_time.clone());
    let was_there = |meta: &ObjectMeta| meta.creation_timestamp <= taken;
    let has_it = |shard: &MultiShard| {
        (shard.namespace_str(), &shard.spec.cluster, &shard.spec.database)
            == (record.namespace_str(), &spec.cluster, &spec.database)
            && was_there(&shard.metadata)
    };
    let cluster = cx.stores.clusters.get(&ObjectRef::new(&spec.cluster).within(record.namespace_str()));
    let is_wanted = cluster.is_some_and(|it| {
        was_there(&it.metadata)
            && it.metadata.deletion_timestamp.is_none()
            && it.spec.database(&spec.database).is_some()
    });
    !is_wanted && cx.stores.shards.find(has_it).is_none()
}

/// Deletes a MultigresBackup, but no later one with its name. Returns true if it is gone.
pub async fn delete(record: &MultigresBackup, cx: &Context) -> bool {
    let preconditions = Preconditions { uid: record.uid(), resource_version: None };
    let params = DeleteParams { preconditions: Some(preconditions), ..DeleteParams::default() };
    let records = Api::<MultigresBackup>::namespaced(cx.client.clone(), record.namespace_str());
    match records.delete(&record.name_any(), &params).await {
        Ok(_) => cx.metrics.wrote("MultigresBackup", "delete"),
        Err(kube::Error::Api(status)) if status.is_not_found() => {}
        Err(error) => {
            tracing::debug!(record = record.name_any(), error = api_error::message(&error), "not deleted");
            return false;
        }
    }
    true
}
