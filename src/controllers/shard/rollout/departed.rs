//! Deregisters poolers whose instances were removed permanently. Only the operator knows that they will not return.

use std::sync::Arc;

use kube::runtime::reflector::ObjectRef;
use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiCell, MultiShard, MultigresCluster, Truth};

use super::Expected;
use crate::controllers::child::topology;
use crate::controllers::context::Context;
use crate::events::EventReason;
use crate::status::Trouble;
use crate::topology::{Access, Id, PoolerState, Roles};

/// State of a pooler that will not return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Departure {
    /// Its pod is gone.
    Gone,
    /// It has exited, but its pod is still terminating. If its node is lost, this lasts until a person intervenes.
    Ended,
}

/// Removes poolers that will not return from the topology. A failure is retried at the next reconciliation.
pub async fn deregister_removed_poolers(
    shard: &MultiShard,
    cx: &Context,
    roles: &Roles,
    expected: &Expected,
) {
    // Only a primary can remove them from the cohort.
    if roles.serving_writes != Truth::True {
        return;
    }
    let about = shard.object_ref(&());
    for (pod, member) in &roles.members {
        let Some(departure) = departure(pod, member, expected) else { continue };
        match remove(shard, cx, &(&member.id).into(), departure).await {
            Ok(()) => {
                let (reason, note) = departure.event(pod);
                cx.events.of_pod(&about, pod, reason, note).await;
            }
            Err(trouble) => tracing::warn!(pod, trouble.message, "not removed from the topology"),
        }
    }
}

/// A pod whose pooler is registered in a cell. None if the whole cluster is being deleted. Shards that are being
/// deleted do not count.
pub async fn registered_in(cell: &MultiCell, cx: &Context, global: &Access) -> Option<String> {
    if is_deleted_with_cluster(cell, cx) {
        return None;
    }
    for shard in cx.stores.shards.state() {
        let belongs = shard.namespace() == cell.namespace()
            && shard.spec.cluster == cell.spec.cluster
            && shard.spec.global_topology.root_path == cell.spec.global_topology.root_path;
        if !belongs || shard.meta().deletion_timestamp.is_some() {
            continue;
        }
        // The topology lists the poolers even if the credentials to ask them are missing.
        let access = topology::of_shard(&shard, cx).await.unwrap_or_else(|_| global.clone());
        let roles = cx.topology.roles(&access, &shard.spec).await;
        let found = roles.members.into_iter().find(|(_, member)| member.id.cell == cell.spec.cell);
        if let Some((pod, _)) = found {
            return Some(pod);
        }
    }
    None
}

/// True if the cluster that controls a cell is gone or being deleted.
fn is_deleted_with_cluster(cell: &MultiCell, cx: &Context) -> bool {
    let Some(owner) = cell.owner_references().iter().find(|owner| owner.controller == Some(true)) else {
        return false;
    };
    let cluster = ObjectRef::new(&owner.name).within(cell.namespace_str());
    let is_living = |cluster: Arc<MultigresCluster>| {
        cluster.uid().as_ref() == Some(&owner.uid) && cluster.meta().deletion_timestamp.is_none()
    };
    !cx.stores.clusters.get(&cluster).is_some_and(is_living)
}

fn departure(pod: &str, member: &PoolerState, expected: &Expected) -> Option<Departure> {
    if !expected.names.contains(pod) {
        return Some(Departure::Gone);
    }
    // While PostgreSQL runs, orchestrators would add the pooler to the cohort again.
    let has_ended = member.role.is_none() && expected.leaving.contains(pod);
    (has_ended && member.in_cohort).then_some(Departure::Ended)
}

/// Removes a pooler from the cohort, and also its record if its pod is gone. While the pod exists, the operator
/// needs the record to notice if the pooler joins the cohort again.
async fn remove(shard: &MultiShard, cx: &Context, pooler: &Id, departure: Departure) -> Result<(), Trouble> {
    if departure == Departure::Ended {
        return topology::remove_from_cohort(shard, cx, pooler).await;
    }
    let global = topology::of_shard(shard, cx).await?;
    let removed = cx.topology.remove_pooler(&global, &shard.spec, pooler).await;
    removed.map_err(|error| topology::trouble(&error))
}

impl Departure {
    /// Reason and note of the Event.
    fn event(self, pod: &str) -> (EventReason, String) {
        match self {
            Self::Gone => {
                (EventReason::PoolerRemoved, format!("The pooler of pod {pod} was removed from the topology"))
            }
            Self::Ended => (
                EventReason::CohortMemberRemoved,
                format!("Removed pod {pod} from the cohort: it terminates and is not wanted any more"),
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::topology::Role;

    #[test]
    fn a_pooler_is_deregistered_once_its_pod_is_gone_or_has_ended() {
        let names =
            |names: &[&str]| -> BTreeSet<String> { names.iter().map(|name| (*name).to_owned()).collect() };
        let expected = Expected { names: names(&["a-0", "a-3"]), leaving: names(&["a-3"]), ready: 1 };
        let member = |role, in_cohort| PoolerState { role, in_cohort, ..PoolerState::default() };
        for (pod, member, departs) in [
            ("a-0", member(Some(Role::Standby), true), None),
            ("a-0", member(None, true), None),
            ("a-3", member(Some(Role::Standby), true), None),
            ("a-3", member(None, true), Some(Departure::Ended)),
            ("a-3", member(None, false), None),
            ("a-4", member(None, true), Some(Departure::Gone)),
            ("a-4", member(None, false), Some(Departure::Gone)),
        ] {
            assert_eq!(departure(pod, &member, &expected), departs, "{pod} {member:?}");
        }
    }
}
