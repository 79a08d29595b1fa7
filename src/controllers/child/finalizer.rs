//! Removes the record of a child from an external topology before the child is deleted.
//!
//! A topology server that the operator manages is deleted with the cluster, or kept together with the data that it
//! describes. An external one may serve other clusters too. So a child with a record in an external topology gets a
//! finalizer, which keeps it until the record is removed, but only for a limited time. A second finalizer does the same
//! for the replication slot of an import.

use std::time::Duration;

use kube::ResourceExt;
use kube::api::Patch;
use multigres_crds::address::is_managed_etcd;
use multigres_crds::kind::StoredObject;
use multigres_planner::Reason;
use serde_json::json;

use super::{Child, Context, ContextWith, topology};
use crate::api_error;
use crate::apply::patch_params;
use crate::events::EventReason;
use crate::status::Trouble;

/// Keeps a child until its record is removed.
pub const FINALIZER: &str = "multigres.com/topology";
/// Keeps a shard until the slot of its import is dropped.
pub const IMPORT_FINALIZER: &str = "multigres.com/import";

/// Longest time for which an unreachable topology delays a deletion.
const RECORD_TIMEOUT: Duration = Duration::from_mins(1);
/// Interval of the attempts to remove the record and the finalizer.
pub const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// Adds the finalizer to a child that has a record in an external topology.
pub async fn add_finalizer<K: Child>(child: &K, cx: &Context) -> Result<(), Trouble> {
    let namespace = child.namespace_str();
    let external = child
        .topology_record()
        .is_some_and(|root| !is_managed_etcd(&root.address, child.cluster(), namespace));
    if !external {
        return Ok(());
    }
    set(child, cx, FINALIZER, true).await.map_err(|error| {
        Trouble::passing(
            Reason::ApiServerUnreachable,
            format!("finalizer of {}: {}", child.name_any(), api_error::message(&error)),
        )
    })
}

/// Progress of the finalization.
#[derive(Debug, PartialEq, Eq)]
pub enum Finalization {
    /// The finalizer is removed.
    Done,
    /// The API server refused to remove the finalizer, or the slot of an import is being dropped. Try again.
    Again,
    /// The record is not removed yet. Try again.
    Waits(Trouble),
}

/// Removes the record of a child that is being deleted, if possible, and then the finalizer.
pub async fn finalize<K: Child>(child: &K, cx: &ContextWith<K::Memory>) -> Finalization {
    if !has_finalizer(child) && !has(child, IMPORT_FINALIZER) {
        return Finalization::Done;
    }
    let (uid, now, deletions) = (child.uid_str(), cx.clock.moment(), &cx.base.memory.deletions);
    let is_first = !deletions.contains(uid);
    let waited = now.since(*deletions.lock().entry(uid.to_owned()).or_insert(now));
    if has(child, IMPORT_FINALIZER) {
        // The status has the name of the slot, so it is not written meanwhile.
        if child.release_source(cx, waited).await
            && remove(child, cx, IMPORT_FINALIZER).await == Finalization::Done
        {
            deletions.remove(uid);
        }
        return Finalization::Again;
    }
    if let Err(trouble) = remove_record(child, cx).await {
        if waited <= RECORD_TIMEOUT {
            let trouble = explain_wait(child, &trouble);
            if is_first {
                cx.events.warning(child, EventReason::DeletionWaits, trouble.message.clone()).await;
            }
            return Finalization::Waits(trouble);
        }
        let note = format!("The record in the topology was not removed: {}", trouble.message);
        cx.events.warning(child, EventReason::TopologyRecordLeft, note).await;
    }
    remove(child, cx, FINALIZER).await
}

async fn remove<K: Child>(child: &K, cx: &Context, finalizer: &str) -> Finalization {
    match set(child, cx, finalizer, false).await {
        Ok(()) => Finalization::Done,
        Err(kube::Error::Api(status)) if status.code == 404 => Finalization::Done,
        Err(error) => {
            let error = api_error::message(&error);
            tracing::warn!(child = child.name_any(), %error, "the finalizer could not be removed; trying again");
            Finalization::Again
        }
    }
}

/// Explains why the deletion waits, and names the command that ends the wait.
fn explain_wait<K: Child>(child: &K, trouble: &Trouble) -> Trouble {
    let (name, namespace) = (child.name_any(), child.namespace_str());
    let message = format!(
        "The deletion waits, for at most a minute, until the record in the topology is removed: {}. To delete the object at \
         once and leave the record behind, run: {}",
        trouble.message.trim_end_matches('.'),
        removal_command(&K::kind(&()).to_lowercase(), namespace, &name)
    );
    Trouble::passing(trouble.reason, message)
}

/// The command that removes all finalizers of a child. `docs/deletion.md` documents it too.
fn removal_command(kind: &str, namespace: &str, name: &str) -> String {
    format!(
        r#"kubectl -n {namespace} patch {kind} {name} --type=merge -p '{{"metadata":{{"finalizers":null}}}}'"#
    )
}

async fn remove_record<K: Child>(child: &K, cx: &Context) -> Result<(), Trouble> {
    let Some(root) = child.topology_record() else { return Ok(()) };
    let global = topology::access(cx, child, root).await?;
    topology::written(child.remove_record(cx, &global).await)?;
    release_roots(child, cx).await
}

/// Removes the marks of a child that is being deleted, unless other records still need them. The root of a cell may not
/// answer, which must not delay the deletion.
async fn release_roots<K: Child>(child: &K, cx: &Context) -> Result<(), Trouble> {
    for (index, root) in child.roots().iter().enumerate() {
        let released = async {
            let access = topology::access(cx, child, root).await?;
            topology::written(access.release_root().await)
        };
        match released.await {
            Err(trouble) if index > 0 => {
                tracing::warn!(trouble.message, "the mark of a root was not removed");
            }
            result => result?,
        }
    }
    Ok(())
}

/// True if the record of a child is removed from an external topology before the child is deleted.
pub fn has_finalizer<K: Child>(child: &K) -> bool {
    has(child, FINALIZER)
}

fn has<K: Child>(child: &K, finalizer: &str) -> bool {
    child.finalizers().iter().any(|name| name == finalizer)
}

/// Adds or removes a finalizer, unless the child is as wanted.
pub async fn set<K: Child>(child: &K, cx: &Context, finalizer: &str, is_wanted: bool) -> kube::Result<()> {
    if has(child, finalizer) == is_wanted {
        return Ok(());
    }
    let mut finalizers = child.finalizers().to_vec();
    finalizers.retain(|name| name != finalizer);
    finalizers.extend(is_wanted.then(|| finalizer.to_owned()));
    let api = cx.api::<K>(child.namespace_str());
    // Write the whole list, and only if it has not changed since it was read.
    let patch =
        json!({ "metadata": { "resourceVersion": child.resource_version(), "finalizers": finalizers } });
    api.patch(&child.name_any(), &patch_params(), &Patch::Merge(patch)).await.map(|_| ())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_blocked_deletion_explains_how_to_remove_the_finalizer() {
        let topology = json!({"address": "etcd:2379", "rootPath": "/r"});
        let cell: multigres_crds::v1alpha1::MultiCell = serde_json::from_value(json!({
            "metadata": {"name": "c-a", "namespace": "ns"},
            "spec": {"cluster": "c", "cell": "a", "globalTopology": topology, "topology": topology,
                     "multiGateway": {"image": "i", "replicas": 1}},
        }))
        .unwrap();
        let message = "etcd:2379 does not answer.".to_owned();
        let trouble = Trouble::lasting(Reason::TopologyUnreachable, message);
        let Trouble { reason, message, lasting } = explain_wait(&cell, &trouble);
        assert_eq!((reason, lasting), (Reason::TopologyUnreachable, false));
        let command =
            r#"kubectl -n ns patch multicell c-a --type=merge -p '{"metadata":{"finalizers":null}}'"#;
        assert!(message.contains("etcd:2379 does not answer. To delete the object at once"), "{message}");
        assert!(message.ends_with(command), "{message}");
    }
}
