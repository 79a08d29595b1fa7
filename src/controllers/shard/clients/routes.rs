//! Moves the Services of direct clients to the primary and to the standbys.
//!
//! They also move while a shard is paused, because its clients would otherwise not survive a failover.

use std::collections::BTreeSet;
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::v1alpha1::{ImportStatus, MultiCell, MultiShard};
use multigres_planner::Moment;
use multigres_planner::shard::{PrimaryRoute, ShardState};
use tokio::time::timeout;

use crate::apply::ApplyError;
use crate::build::routes::{self, NO_POD};
use crate::components::{DirectClients, Roles};
use crate::controllers::child::closed::is_closed;
use crate::controllers::child::topology;
use crate::controllers::child::wanted::Holds;
use crate::controllers::shard::observe::Seen;
use crate::controllers::shard::{Context, import};
use crate::observe::{ObjectKey, Observed};
use crate::status::Trouble;

/// Longest time for which a handover or a failover waits for the API server. The next pass makes up for a missed move.
const MOVE: Duration = Duration::from_secs(2);
/// Time within which all nodes know that a Service has moved.
const PROPAGATION: Duration = Duration::from_secs(3);

/// Moves both Services according to the snapshot of a pass. They lead nowhere while a new shard is closed, and until an import has ended.
pub async fn follow(
    shard: &MultiShard,
    cx: &Context,
    seen: &Seen,
    import: Option<&ImportStatus>,
) -> Option<Trouble> {
    if !has_clients(shard, cx, import) {
        return None;
    }
    let primary = follow_primary(shard, cx, &seen.state.roles, seen.asked).await;
    end_stray_sessions(shard, cx, &seen.state.roles).await;
    primary.and(follow_standbys(shard, cx, &seen.state).await).as_ref().err().map(Trouble::from)
}

/// Moves the Service of the primary according to roles that were asked for at a moment, without waiting for a pass.
pub async fn hurry(shard: &MultiShard, cx: &Context, roles: &Roles, asked: Moment) {
    attempt(shard, cx, follow_primary(shard, cx, roles, asked)).await;
}

/// The Service of a shard's primary, for a handover.
pub struct PrimaryService(pub MultiShard, pub Context);

#[async_trait]
impl DirectClients for PrimaryService {
    async fn lead_to(&self, pod: Option<&str>) {
        let Self(shard, cx) = self;
        attempt(shard, cx, move_to(shard, cx, pod)).await;
    }
}

/// The pod to which the Service of the primary leads. The Service is left alone while work in the background may move it.
pub fn of_primary(shard: &MultiShard, cx: &Context, holds: &mut Holds) -> Option<String> {
    if !shard.spec.is_direct() {
        cx.memory.with(shard, |known| known.clients.primary_route = None);
        return None;
    }
    if cx.memory.hands_over(shard) && service(shard, cx).is_some() {
        holds.objects.push(key(shard));
        return None;
    }
    with_route(shard, cx, |route| route.pod.clone())
}

/// Lets the Services of the gateways follow a shard that has closed or opened.
pub fn wake_gateways(shard: &MultiShard, cx: &Context) {
    let is_closed = is_closed(shard, cx);
    if cx.memory.with(shard, |known| mem::replace(&mut known.clients.was_closed, is_closed)) != is_closed {
        let is_near = |cell: &&Arc<MultiCell>| {
            cell.namespace_str() == shard.namespace_str() && cell.spec.cluster == shard.spec.cluster
        };
        for cell in cx.stores.cells.state().iter().filter(is_near) {
            cx.stores.cells.waker.wake(ObjectRef::from_obj(&**cell));
        }
    }
}

fn has_clients(shard: &MultiShard, cx: &Context, import: Option<&ImportStatus>) -> bool {
    let is_unreported = import.is_none() && shard.spec.import_from.is_some();
    shard.spec.is_direct()
        && shard.spec.is_published()
        && !is_closed(shard, cx)
        && !is_unreported
        && !import::is_unfinished(import)
}

async fn attempt(shard: &MultiShard, cx: &Context, moved: impl Future<Output = Result<(), ApplyError>>) {
    if has_clients(shard, cx, import::recorded(shard)) && !matches!(timeout(MOVE, moved).await, Ok(Ok(()))) {
        tracing::warn!(service = %key(shard), "the Service of the primary has not moved yet");
    }
}

async fn follow_primary(
    shard: &MultiShard,
    cx: &Context,
    roles: &Roles,
    asked: Moment,
) -> Result<(), ApplyError> {
    let hands_over = cx.memory.hands_over(shard);
    let (next, before) =
        with_route(shard, cx, |route| (route.after(roles, asked, hands_over), route.pod.clone()));
    if next.pod != before {
        move_to(shard, cx, next.pod.as_deref()).await?;
    }
    with_route(shard, cx, |route| route.term = next.term);
    Ok(())
}

async fn move_to(shard: &MultiShard, cx: &Context, pod: Option<&str>) -> Result<(), ApplyError> {
    // A missing Service is created with its pod.
    if let Some(service) = service(shard, cx) {
        cx.applier.select(&routes::primary(shard, pod), &service).await?;
        tracing::info!(pod = pod.unwrap_or(NO_POD), "moved the Service of the primary");
    }
    let now = cx.clock.moment();
    let former = with_route(shard, cx, |route| {
        route.moved = Some(now);
        mem::replace(&mut route.pod, pod.map(str::to_owned))
    });
    cx.memory.with(shard, |known| {
        known.clients.former_primaries.extend(former.map(|former| (former, now)));
        known.clients.former_primaries.retain(|left, _| Some(left.as_str()) != pod);
    });
    Ok(())
}

/// Ends the sessions that have reached a former primary through the Service. If it had restarted as a standby by then, the
/// pools of clients would keep them, and could never write.
async fn end_stray_sessions(shard: &MultiShard, cx: &Context, roles: &Roles) {
    for (pod, left) in cx.memory.with(shard, |known| known.clients.former_primaries.clone()) {
        if let Some(age) = cx.clock.moment().since(left).checked_sub(PROPAGATION)
            && let Some(member) = roles.members.get(&pod).filter(|member| member.streaming)
            && let Ok(global) = topology::of_shard(shard, cx).await
            && global.end_sessions(&member.id, age).await.is_ok()
        {
            cx.memory.with(shard, |known| known.clients.former_primaries.remove(&pod));
        }
    }
}

async fn follow_standbys(shard: &MultiShard, cx: &Context, state: &ShardState) -> Result<(), ApplyError> {
    let key = |pod: &str| ObjectKey::new("Pod", shard.namespace_str(), pod);
    let serves = |pod: &String| {
        cx.objects.get(&key(pod)).is_some_and(|pod| pod.has_label(labels::SERVES_READS, "true"))
    };
    let current: BTreeSet<String> = state.pods.iter().map(|pod| pod.name.clone()).filter(serves).collect();
    let chosen = cx.memory.with(shard, |known| {
        let mut chosen = known.clients.read_routes.choose(state, &current);
        chosen.retain(|pod| !known.inspection.has_other_order(pod));
        chosen
    });
    // New pods get the label first, so that the Service is not empty in between.
    for pod in chosen.difference(&current).chain(current.difference(&chosen)) {
        cx.applier.label_pod(&key(pod), labels::SERVES_READS, chosen.contains(pod).then_some("true")).await?;
    }
    Ok(())
}

/// Reads or changes the state of the primary's Service. A new process begins with the pod that the Service names.
fn with_route<T>(shard: &MultiShard, cx: &Context, change: impl FnOnce(&mut PrimaryRoute) -> T) -> T {
    let named =
        service(shard, cx).and_then(|service| service.labels.get(labels::PRIMARY).map(ToString::to_string));
    let first = PrimaryRoute { pod: named.filter(|pod| pod != NO_POD), ..PrimaryRoute::default() };
    cx.memory.with(shard, |known| change(known.clients.primary_route.get_or_insert(first)))
}

/// The Service of the primary, unless another object owns its name.
fn service(shard: &MultiShard, cx: &Context) -> Option<Observed> {
    let is_own =
        |service: &Observed| service.has_labels(&labels::Labels::of_shard(&shard.spec.names()).selector());
    cx.objects.get(&key(shard)).filter(is_own)
}

fn key(shard: &MultiShard) -> ObjectKey {
    ObjectKey::new("Service", shard.namespace_str(), &shard.spec.names().primary())
}
