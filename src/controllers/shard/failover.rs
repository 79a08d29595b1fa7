//! Speeds up failovers: when the pod of a shard's primary terminates or cannot be reached, the operator calls multiorch.
//!
//! Without a call, multiorch notices the failure too, but then waits some seconds in case the primary returns. A call
//! only skips this wait: multiorch decides by its own observations if the primary has failed, and elects the next one.

mod calls;
pub mod memory;

use std::sync::Arc;
use std::time::Duration;

use kube::runtime::reflector::ObjectRef;
use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::v1alpha1::{MultiShard, Truth};
use multigres_planner::succession::lsn;
use parking_lot::Mutex;
use tokio::time::{sleep, timeout};

use self::calls::{CALL_INTERVAL, ElectionState, Failover, call_until_led, election};
use self::memory::{Leader, UnderWay};
use super::{observe, routes};
use crate::controllers::child::topology;
use crate::controllers::context::Context;
use crate::events::EventReason;
use crate::metrics::ShardFacts;
use crate::observe::{Change, ObjectKey, Observed};
use crate::topology::{Access, Roles};

/// Time after which a terminating pod no longer waits for a handover.
const HELD: Duration = Duration::from_secs(45);

/// Records the primary of a shard, and publishes an Event if it has changed. If no primary is known, the last one
/// is kept.
pub async fn record_primary(cx: &Context, shard: &MultiShard, roles: &Roles) {
    remember_leader(cx, shard, roles);
    let Some(primary) = &roles.primary else { return };
    let recorded = shard.status.as_ref().and_then(|status| status.primary.as_deref());
    let uid = shard.uid_str();
    if let Some(former) = cx.shards.failovers.former_primary(uid, recorded, primary, roles.term) {
        let note = format!("Pod {primary} became the primary; before, it was {former}");
        let about = shard.object_ref(&());
        cx.events.of_pod(&about, primary, EventReason::PrimaryChanged, note).await;
    }
}

fn remember_leader(cx: &Context, shard: &MultiShard, roles: &Roles) {
    let (Some(pod), Some(cell)) = (&roles.primary, roles.primary_cell()) else { return };
    let pod = ObjectKey::new("Pod", shard.namespace_str(), pod);
    let Some(Observed { uid, .. }) = cx.objects.get(&pod) else { return };
    let shard_uid = shard.uid().unwrap_or_default();
    let shard = ObjectRef::from_obj(shard);
    let leader =
        Leader { shard, shard_uid, cell: cell.to_owned(), term: roles.term, promised: roles.promised };
    let mut leaders = cx.shards.failovers.leaders.lock();
    leaders.retain(|pod, known| known.shard != leader.shard || *pod == uid);
    leaders.insert(uid, leader);
}

/// Starts a failover if the pod of a primary has started to terminate, and this replica still leads.
pub fn on_change(cx: &Arc<Context>, change: &Change) {
    if change.key.kind != "Pod" || !change.ends() || !cx.fence.is_open() {
        return;
    }
    let Some(leader) = change.before.as_ref().and_then(|pod| cx.shards.failovers.leaders.get(&pod.uid))
    else {
        return;
    };
    let recovery = recover(cx.clone(), leader.clone(), change.key.clone());
    start(cx, leader, recovery);
}

/// Starts a failover if the primary accepts no connection although its pod runs, as when its node is lost. This happens
/// once until a primary is seen again.
pub fn on_roles(cx: &Arc<Context>, shard: &MultiShard, roles: &Roles) {
    let (uid, hurried) = (shard.uid_str(), &cx.shards.failovers.hurried);
    if roles.primary.is_some() {
        hurried.remove(uid);
    }
    let Some((name, term)) = &roles.lost_primary else { return };
    let pod = ObjectKey::new("Pod", shard.namespace_str(), name);
    let runs = cx
        .objects
        .get(&pod)
        .filter(|pod| !pod.deleting)
        .and_then(|pod| pod.instance)
        .is_some_and(|pod| pod.running);
    if runs && !shard.spec.paused && cx.fence.is_open() && hurried.insert(uid, ()).is_none() {
        let leader = Leader {
            shard: ObjectRef::from_obj(shard),
            shard_uid: uid.to_owned(),
            cell: roles.members.get(name).map(|member| member.id.cell.clone()).unwrap_or_default(),
            term: Some(*term),
            promised: roles.promised,
        };
        start(cx, leader.clone(), recover_lost(cx.clone(), shard.clone(), leader, pod));
    }
}

/// Runs a failover in the background, unless its shard has one.
fn start(cx: &Arc<Context>, leader: Leader, recovery: impl Future<Output = ()> + Send + 'static) {
    if cx.shards.failovers.under_way.insert(&leader.shard_uid, ()).is_none() {
        let cx = cx.clone();
        tokio::spawn(async move {
            let _under_way = UnderWay { failovers: &cx.shards.failovers, leader: &leader };
            tokio::select! {
                () = recovery => {}
                () = cx.fence.clone().closed() => tracing::info!("stopped the calls for a failover: leadership was lost"),
            }
        });
    }
}

/// Calls an orchestrator while the primary cannot be reached, and shows no other sign of life.
async fn recover_lost(cx: Arc<Context>, shard: MultiShard, leader: Leader, pod: ObjectKey) {
    let Ok(global) = topology::of_shard(&shard, &cx).await else { return };
    tracing::info!(pod = %pod.name, "the primary accepts no connection; multiorch is told");
    let note =
        format!("Pod {} of the primary accepts no connection; multiorch was asked to check it", pod.name);
    let about = shard.object_ref(&());
    let told = cx.events.of_pod(&about, &pod.name, EventReason::FailoverTriggered, note);
    // The orchestrators of its own cell may be lost with it.
    let mut cells = cells(&shard, &leader.cell);
    cells.rotate_left(1);
    let failover = async {
        tokio::select! {
            () = sign_of_life(&cx, &shard, &global, &pod) => {}
            () = run_failover(&cx, &shard, &leader, &pod, cells) => {}
        }
    };
    tokio::join!(failover, told);
}

/// Waits until a primary answers, the kubelet restarts a container of the lost one, or a standby replays more WAL. A
/// primary writes a heartbeat each second, so only the operator is cut off from it in the last case.
async fn sign_of_life(cx: &Context, shard: &MultiShard, global: &Access, pod: &ObjectKey) {
    let mut before = Roles::default();
    loop {
        let staying = cx.objects.get(pod).filter(|pod| !pod.deleting).and_then(|pod| pod.instance);
        let roles = follow_roles(cx, shard, global).await;
        let replays = roles.members.iter().any(|(pod, now)| {
            let then = before.members.get(pod).and_then(|then| lsn(&then.replayed));
            then.is_some() && lsn(&now.replayed) > then
        });
        if roles.primary.is_some() || replays || staying.is_some_and(|pod| !pod.running) {
            return;
        }
        before = roles;
        sleep(CALL_INTERVAL).await;
    }
}

/// Calls an orchestrator until it has replaced the primary.
async fn recover(cx: Arc<Context>, leader: Leader, pod: ObjectKey) {
    if let Some(shard) = cx.stores.shards.get(&leader.shard) {
        if timeout(HELD, is_handed_over(&cx, &shard, &leader, &pod)).await == Ok(true) {
            return;
        }
        cx.shards.facts.update(&leader.shard_uid, ShardFacts::count_failover);
        tracing::info!(pod = %pod.name, "the pod of the primary is terminating; multiorch is told");
        let note = format!(
            "Pod {} of the primary is terminating; multiorch was asked to elect another one",
            pod.name
        );
        // Publish the Event in the background, so that it does not delay the failover.
        let about = shard.object_ref(&());
        let told = cx.events.of_pod(&about, &pod.name, EventReason::FailoverTriggered, note);
        tokio::join!(run_failover(&cx, &shard, &leader, &pod, cells(&shard, &leader.cell)), told);
    }
}

/// Waits while a terminating primary still serves or hands over, because an orchestrator that is called would compete
/// with the handover. True if the shard has a new primary by then.
async fn is_handed_over(cx: &Context, shard: &MultiShard, leader: &Leader, pod: &ObjectKey) -> bool {
    let waits = |pod: Observed| pod.deleting && pod.has_label(labels::AWAITS_HANDOVER, "true");
    let is_under_way = || cx.shards.hands_over(shard);
    while cx.objects.get(pod).is_some_and(waits) || is_under_way() {
        let Ok(global) = topology::of_shard(shard, cx).await else { break };
        let was_under_way = is_under_way();
        let roles = follow_roles(cx, shard, &global).await;
        if election(leader, &roles) == ElectionState::Won {
            return roles.primary.as_deref() != Some(pod.name.as_str());
        }
        if !roles.is_led() && !was_under_way && !is_under_way() {
            break;
        }
        sleep(CALL_INTERVAL).await;
    }
    false
}

/// Asks for the roles, and leads direct clients to a new primary at once.
async fn follow_roles(cx: &Context, shard: &MultiShard, global: &Access) -> Roles {
    let asked = cx.clock.moment();
    let roles = cx.topology.roles(global, &shard.spec).await;
    routes::hurry(shard, cx, &roles, asked).await;
    roles
}

async fn run_failover(
    cx: &Context,
    shard: &MultiShard,
    leader: &Leader,
    pod: &ObjectKey,
    cells: Vec<String>,
) {
    let global = match topology::of_shard(shard, cx).await {
        Ok(global) => global,
        Err(trouble) => return tracing::warn!(trouble.message, "cannot request a failover"),
    };
    let ending = cx.objects.get(pod).map(|pod| pod.uid);
    let failover = ShardFailover { cx, shard, leader, pod, ending, global, cells: Mutex::new(cells) };
    let started = cx.clock.moment();
    let end = call_until_led(&failover).await;
    let elapsed = cx.clock.moment().since(started);
    tracing::info!(shard = shard.name_any(), %end, ?elapsed, "multiorch was told");
}

/// Implements [`Failover`] with the running components of a shard.
struct ShardFailover<'a> {
    cx: &'a Context,
    shard: &'a MultiShard,
    leader: &'a Leader,
    pod: &'a ObjectKey,
    /// Uid of the terminating pod, unless it is already gone.
    ending: Option<String>,
    global: Access,
    /// The cells whose orchestrators can be called, beginning with the one that answered last. The orchestrator of
    /// another cell might replace the primary that this one elects.
    cells: Mutex<Vec<String>>,
}

impl Failover for ShardFailover<'_> {
    async fn election(&self) -> ElectionState {
        election(self.leader, &follow_roles(self.cx, self.shard, &self.global).await)
    }

    fn is_gone(&self) -> bool {
        self.ending.is_none() || self.cx.objects.get(self.pod).map(|pod| pod.uid) != self.ending
    }

    fn initializing(&self) -> Option<String> {
        let shards = self.cx.stores.shards.state();
        let is_initializing = |other: &&Arc<MultiShard>| {
            is_initializing(other, self.shard) && has_running_pod(&observe::pods(other, self.cx))
        };
        shards.iter().find(is_initializing).map(|other| other.name_any())
    }

    async fn trigger(&self) -> Option<Vec<String>> {
        // A primary that seemed to have ended may only have been busy.
        if self.cx.shards.hands_over(self.shard) {
            return None;
        }
        let cells = self.cells.lock().clone();
        for (index, cell) in cells.iter().enumerate() {
            match self.cx.topology.trigger_recovery(&self.global, cell).await {
                Ok(problems) => {
                    self.cells.lock().swap(0, index);
                    return problems;
                }
                Err(error) => tracing::debug!(%error, cell, "cannot request a failover from an orchestrator"),
            }
        }
        None
    }
}

/// True if a pod of a shard runs. Otherwise the shard cannot get a primary now, because it is being restored, or
/// because its pods do not start.
fn has_running_pod(pods: &[(ObjectKey, Observed)]) -> bool {
    pods.iter().any(|(_, pod)| pod.instance.as_ref().is_some_and(|instance| instance.running))
}

/// True if both shards have the same orchestrators, and `candidate` is not known to have ever had data.
fn is_initializing(candidate: &MultiShard, of: &MultiShard) -> bool {
    let initialized = candidate.status.as_ref().map(|status| status.initialized).unwrap_or_default();
    candidate.namespace() == of.namespace()
        && candidate.spec.cluster == of.spec.cluster
        && candidate.spec.global_topology.root_path == of.spec.global_topology.root_path
        && candidate.uid() != of.uid()
        && candidate.meta().deletion_timestamp.is_none()
        && initialized != Truth::True
}

/// The cells of a shard, beginning with that of its primary.
fn cells(shard: &MultiShard, first: &str) -> Vec<String> {
    let mut cells = vec![first.to_owned()];
    for pool in &shard.spec.pools {
        if !cells.contains(&pool.cell) {
            cells.push(pool.cell.clone());
        }
    }
    cells
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn pod(uid: &str, deleting: bool) -> Observed {
        let mut metadata = json!({ "uid": uid });
        if deleting {
            metadata["deletionTimestamp"] = "2026-01-01T00:00:00Z".into();
        }
        Observed::project(&json!({ "kind": "Pod", "metadata": metadata }))
    }

    #[test]
    fn only_a_deleted_or_terminating_pod_starts_a_failover() {
        let change = |before, after| Change { key: ObjectKey::new("Pod", "n", "p"), before, after }.ends();
        let (alive, terminating) = (|| Some(pod("1", false)), || Some(pod("1", true)));
        assert!(change(alive(), terminating()));
        assert!(change(alive(), None));
        assert!(change(alive(), Some(pod("2", false))));
        for (before, after) in
            [(alive(), alive()), (terminating(), terminating()), (terminating(), None), (None, alive())]
        {
            assert!(!change(before, after));
        }
    }

    #[test]
    fn an_election_needs_a_running_pod() {
        let pod = |state: &str| {
            let status = |name: &str| json!({ "name": name, "state": { state: {} } });
            let statuses = [status("pgctld"), status("multipooler")];
            let pod = json!({ "kind": "Pod", "status": { "containerStatuses": statuses } });
            (ObjectKey::new("Pod", "n", state), Observed::project(&pod))
        };
        assert!(!has_running_pod(&[]));
        assert!(!has_running_pod(&[pod("waiting")]));
        assert!(has_running_pod(&[pod("waiting"), pod("running")]));
    }

    #[test]
    fn another_shard_without_data_counts_as_being_initialized() {
        let shard = |namespace: &str, cluster: &str, uid: &str, initialized: &str| -> MultiShard {
            serde_json::from_value(json!({
                "apiVersion": "multigres.com/v1alpha1",
                "kind": "MultiShard",
                "metadata": { "name": uid, "namespace": namespace, "uid": uid },
                "spec": {
                    "cluster": cluster, "database": uid, "tableGroup": "default", "shard": "0-inf",
                    "globalTopology": { "address": "etcd:2379", "rootPath": "/m" },
                    "password": { "secretKeyRef": { "name": "s", "key": "k" } },
                    "backup": {},
                },
                "status": { "initialized": initialized },
            }))
            .unwrap()
        };
        let this = shard("ns", "c", "1", "Unknown");
        for (other, expected) in [
            (shard("ns", "c", "2", "False"), true),
            (shard("ns", "c", "2", "Unknown"), true),
            (shard("ns", "c", "2", "True"), false),
            (shard("ns", "c", "1", "False"), false),
            (shard("ns", "d", "2", "False"), false),
            (shard("other", "c", "2", "False"), false),
        ] {
            assert_eq!(is_initializing(&other, &this), expected, "{other:?}");
        }
    }
}
