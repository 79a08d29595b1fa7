//! Notices at once that the primary of a shard has changed or failed.

use std::net::SocketAddr;

use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::roles::Roles;
use tokio_util::task::AbortOnDropHandle;

use crate::build::ports::POOLER_GRPC;
use crate::controllers::shard::Context;
use crate::events::EventReason;
use crate::observe::ObjectKey;

/// The last known primary of a shard.
#[derive(Default)]
pub struct Primary {
    /// Its pod and its term.
    known: Option<(String, Option<i64>)>,
    /// The address that is probed, and the task that does so.
    probe: Option<(SocketAddr, AbortOnDropHandle<()>)>,
}

impl Primary {
    /// Stores the primary. Returns the former one if it was another pod. `recorded` is the primary in the status, which
    /// counts only before the first observation by this process.
    fn replace(&mut self, recorded: Option<&str>, primary: &str, term: Option<i64>) -> Option<String> {
        // An observation of an earlier term is out of date.
        if self.known.as_ref().is_some_and(|(_, known)| term <= *known) {
            return None;
        }
        let before = self.known.replace((primary.to_owned(), term)).map(|(pod, _)| pod);
        before.or_else(|| recorded.map(str::to_owned)).filter(|former| former != primary)
    }
}

/// Watches the primary of a shard, and publishes an Event if it has changed.
pub async fn watch(shard: &MultiShard, cx: &Context, roles: &Roles) {
    let Some(primary) = &roles.primary else { return };
    probe(cx, shard, primary);
    let recorded = shard.status.as_ref().and_then(|status| status.primary.as_deref());
    if let Some(former) =
        cx.memory.with(shard, |known| known.instances.primary.replace(recorded, primary, roles.term))
    {
        let note = format!("Pod {primary} became the primary; before, it was {former}");
        cx.events.of_pod(shard, primary, EventReason::PrimaryChanged, note).await;
    }
}

/// Triggers a pass as soon as a pod accepts no connection. No watch reports a lost node for most of a minute.
fn probe(cx: &Context, shard: &MultiShard, pod: &str) {
    let ip =
        cx.objects.get(&ObjectKey::new("Pod", shard.namespace_str(), pod)).and_then(|pod| pod.instance?.ip);
    let Some(address) = ip.zip(u16::try_from(POOLER_GRPC).ok()).map(SocketAddr::from) else { return };
    let (topology, waker, object) =
        (cx.topology.clone(), cx.stores.shards.waker.clone(), ObjectRef::from_obj(shard));
    let watch = async move {
        topology.consensus.until_unreachable(address).await;
        waker.wake(object);
    };
    cx.memory.with(shard, |known| {
        known.instances.primary.probe.take_if(|(probed, task)| *probed != address || task.is_finished());
        known
            .instances
            .primary
            .probe
            .get_or_insert_with(|| (address, AbortOnDropHandle::new(tokio::spawn(watch))));
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_change_of_the_primary_is_reported_once() {
        let mut known = Primary::default();
        for (recorded, primary, term, expected) in [
            (None, "a", 1, None),
            (None, "a", 1, None),
            (Some("a"), "b", 2, Some("a")),
            // The cached status is out of date.
            (Some("a"), "b", 2, None),
            (Some("b"), "a", 1, None),
            (Some("b"), "b", 3, None),
            (Some("b"), "a", 4, Some("b")),
        ] {
            let former = known.replace(recorded, primary, Some(term));
            assert_eq!(former.as_deref(), expected, "{primary} in term {term}");
        }
        // The operator was restarted.
        for (primary, expected) in [("b", Some("a")), ("a", None)] {
            assert_eq!(Primary::default().replace(Some("a"), primary, Some(7)).as_deref(), expected);
        }
    }
}
