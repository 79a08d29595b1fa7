//! Recovers from the loss of all data in etcd. Components register only when they start, and their watches miss the
//! changes of a new etcd (Multigres v0.1.0). So the operator registers the poolers, whose databases keep running, and
//! restarts the gateways and orchestrators.

use kube::Resource;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiCell, MultiOrch, MultiShard};

use super::child::{Context, ContextWith, topology};
use crate::build::pooler_host;
use crate::events::EventReason;
use crate::memory::PerObject;
use crate::status::Trouble;

/// The times at which cells found their topology empty, until their statuses have them.
pub type LostAt = PerObject<String>;

/// Registers the poolers of these pods.
pub async fn register_poolers(shard: &MultiShard, cx: &Context, pods: &[String]) -> Result<(), Trouble> {
    if pods.is_empty() || cx.topology.is_absent() {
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
                cx.events.warning(&shard.object_ref(&()), EventReason::PoolerRegistered, note).await;
            }
            Ok(false) => {}
            Err(trouble) => result = Err(trouble),
        }
    }
    result
}

/// The last time at which a cell found the topology empty, and true if its status does not have that time yet. `is_lost`
/// is true if it has just done so.
pub fn note(cell: &MultiCell, cx: &ContextWith<LostAt>, is_lost: bool) -> (Option<String>, bool) {
    let stored = cell.status.as_ref().and_then(|status| status.topology_lost_at.clone());
    let mut noted = cx.memory.lock();
    if is_lost {
        noted.insert(cell.uid_str().to_owned(), format!("{:.0}", cx.clock.now().0));
    }
    match noted.get(cell.uid_str()) {
        Some(time) if stored.as_ref() != Some(time) => return (Some(time.clone()), true),
        Some(_) => drop(noted.remove(cell.uid_str())),
        None => return (stored, false),
    }
    for orch in cx.stores.orch.state().iter().filter(|orch| share_a_root(orch, cell)) {
        cx.stores.orch.waker.wake(ObjectRef::from_obj(&**orch));
    }
    (stored, false)
}

/// The last time at which a cell of these orchestrators found the topology empty.
pub fn lost_at(orch: &MultiOrch, cx: &Context) -> Option<String> {
    let cells = cx.stores.cells.state();
    let own = cells.iter().filter(|cell| share_a_root(orch, cell));
    own.filter_map(|cell| cell.status.as_ref()?.topology_lost_at.clone()).max()
}

fn share_a_root(orch: &MultiOrch, cell: &MultiCell) -> bool {
    orch.namespace_str() == cell.namespace_str() && orch.spec.global_topology == cell.spec.global_topology
}
