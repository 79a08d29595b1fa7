//! Recovers from the loss of all data in etcd. Components register only when they start, and their watches miss the
//! changes of a new etcd (Multigres v0.1.0). So the operator registers the poolers, whose databases keep running, and
//! restarts the gateways and orchestrators.

use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiCell, MultiOrch, MultiShard};

use super::child::{Context, ContextWith, topology};
use crate::build::pooler_host;
use crate::events::EventReason;
use crate::per_object::PerObject;
use crate::status::Trouble;

/// The times at which cells found their topology empty, until their statuses have them.
pub type LostAt = PerObject<String>;

/// Registers the poolers of these pods.
pub async fn register_poolers(shard: &MultiShard, cx: &Context, pods: &[String]) -> Result<(), Trouble> {
    if pods.is_empty() {
        return Ok(());
    }
    // The poolers need the records of their cells, whose loss no watch reports.
    for cell in cx.stores.cells.state() {
        if cell.namespace_str() == shard.namespace_str() && cell.spec.cluster == shard.spec.cluster {
            cx.stores.cells.waker.wake(ObjectRef::from_obj(&*cell));
        }
    }
    let (global, mut result) = (topology::of_shard(shard, cx).await?, Ok(()));
    for pod in pods {
        let hostname = pooler_host(pod, shard.namespace_str(), &cx.environment);
        match topology::written(global.register_pooler(&shard.spec, hostname).await) {
            Ok(true) => {
                let note =
                    format!("The topology had lost the pooler of pod {pod}, which is registered again");
                cx.events.warning(shard, EventReason::PoolerRegistered, note).await;
            }
            Ok(false) => {}
            Err(trouble) => result = Err(trouble),
        }
    }
    result
}

/// The time at which a cell found the topology empty, unless its status has that time. `is_lost` is true if it has just
/// done so.
pub fn unrecorded(cell: &MultiCell, cx: &ContextWith<LostAt>, is_lost: bool) -> Option<String> {
    if is_lost {
        cx.memory.insert(cell.uid_str(), format!("{:.0}", cx.clock.now().0));
    }
    cx.memory.get(cell.uid_str()).filter(|time| recorded(cell).as_ref() != Some(time))
}

/// Triggers the orchestrators of a cell once after a loss. Its status must have the time, because they read it there.
pub fn wake_orchestrators(cell: &MultiCell, cx: &ContextWith<LostAt>) {
    if cx.memory.remove(cell.uid_str()).is_some() {
        for orch in cx.stores.orch.state().iter().filter(|orch| share_a_root(orch, cell)) {
            cx.stores.orch.waker.wake(ObjectRef::from_obj(&**orch));
        }
    }
}

/// The time of the last loss in the status of a cell.
pub fn recorded(cell: &MultiCell) -> Option<String> {
    cell.status.as_ref()?.topology_lost_at.clone()
}

/// The last time at which a cell of these orchestrators found the topology empty.
pub fn lost_at(orch: &MultiOrch, cx: &Context) -> Option<String> {
    cx.stores
        .cells
        .state()
        .iter()
        .filter(|cell| share_a_root(orch, cell))
        .filter_map(|cell| recorded(cell))
        .max()
}

fn share_a_root(orch: &MultiOrch, cell: &MultiCell) -> bool {
    orch.namespace_str() == cell.namespace_str() && orch.spec.global_topology == cell.spec.global_topology
}
