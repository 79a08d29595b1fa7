//! Notices at once that the primary of a shard has failed, and holds the election that the planner decides on.

use std::net::SocketAddr;
use std::sync::Arc;

use kube::Resource;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::roles::{Roles, Vacancy};
use tokio_util::task::AbortOnDropHandle;

use super::routes::PrimaryService;
use super::task::{Running, Task};
use crate::build::ports::POOLER_GRPC;
use crate::controllers::child::topology;
use crate::controllers::runtime::context::Context;
use crate::events::EventReason;
use crate::metrics::ShardFacts;
use crate::observe::ObjectKey;
use crate::status::Trouble;
use crate::topology::{ElectionOrder, Id};

/// The last known primary of a shard.
#[derive(Default)]
pub struct Primary {
    /// Its pod and its term.
    known: Option<(String, Option<i64>)>,
    /// The address that is probed, and the task that does so.
    probe: Option<(SocketAddr, AbortOnDropHandle<()>)>,
    /// The last term whose failover was announced.
    announced: Option<i64>,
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
pub async fn record_primary(cx: &Context, shard: &MultiShard, roles: &Roles) {
    let Some(primary) = &roles.primary else { return };
    probe(cx, shard, primary);
    let recorded = shard.status.as_ref().and_then(|status| status.primary.as_deref());
    if let Some(former) = cx.shards.with(shard, |known| known.primary.replace(recorded, primary, roles.term))
    {
        let note = format!("Pod {primary} became the primary; before, it was {former}");
        cx.events.of_pod(&shard.object_ref(&()), primary, EventReason::PrimaryChanged, note).await;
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
        topology.until_unreachable(address).await;
        waker.wake(object);
    };
    cx.shards.with(shard, |known| {
        known.primary.probe.take_if(|(probed, task)| *probed != address || task.is_finished());
        known.primary.probe.get_or_insert_with(|| (address, AbortOnDropHandle::new(tokio::spawn(watch))));
    });
}

/// Holds an election in the background. Without a vacancy, that of the half-promoted pod `to` is repeated.
pub async fn elect(
    shard: &MultiShard,
    cx: &Arc<Context>,
    roles: &Roles,
    vacancy: Option<&Vacancy>,
    to: &str,
) -> Result<(), Trouble> {
    let global = topology::of_shard(shard, cx).await?;
    let running = cx.fence.is_open().then(|| Running::begin(shard, cx, Task::Handover));
    let Some(running) = running.flatten() else { return Ok(()) };
    let order = ElectionOrder { vacancy: vacancy.cloned(), to: to.to_owned(), at: cx.clock.now().0 };
    let former = vacancy.and_then(|vacancy| roles.members.get(&vacancy.primary));
    let lost = former.filter(|former| former.is_lost).map(|former| Id::from(&former.id));
    let clients = PrimaryService(shard.clone(), cx.clone());
    cx.shards.tasks.spawn(async move {
        let PrimaryService(shard, cx) = &clients;
        let result = cx.topology.elect(&global, &shard.spec, &order, &clients).await;
        // This ends the statements that wait for the lost primary. After a failure, the next pass does it.
        if let (Ok(Some(_)), Some(lost)) = (&result, lost) {
            drop(cx.topology.reconnect_gateways(&global, &lost).await);
        }
        drop(running);
        if let Err(why) = result {
            let note = format!("No primary was elected: {why}. The operator tries again");
            tracing::warn!(note, "an election failed");
            cx.events.warning(&shard.object_ref(&()), EventReason::ElectionFailed, note).await;
        }
    });
    announce(shard, cx, vacancy, to).await;
    Ok(())
}

async fn announce(shard: &MultiShard, cx: &Context, vacancy: Option<&Vacancy>, to: &str) {
    let about = shard.object_ref(&());
    let Some(Vacancy { primary, term, failure, .. }) = vacancy else {
        let note =
            format!("The promotion of pod {to} was not finished, so the operator repeats its election");
        return cx.events.warning(&about, EventReason::HandoverFailed, note).await;
    };
    if cx.shards.with(shard, |known| known.primary.announced.replace(*term)) != Some(*term) {
        cx.shards.facts.update(shard.uid_str(), ShardFacts::count_failover);
        let note = format!("The operator elects a primary in place of pod {primary}: {failure}");
        tracing::info!(note, "took a step");
        cx.events.once(&about, EventReason::FailoverTriggered, note).await;
    }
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
