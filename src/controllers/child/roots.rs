//! Keeps a child out of a topology root that belongs to another cluster.

use multigres_crds::address::is_managed_etcd;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::TopologyReference;
use multigres_planner::Reason;

use super::{Child, Context, finalizer, tenant, topology};
use crate::status::Trouble;

/// The rights of a child in its roots.
#[derive(Debug)]
pub enum Standing {
    /// It may write its record and start pods.
    Owner,
    /// It may start pods, but its record has to wait.
    Unverified(Trouble),
    /// It may do neither.
    Stopped(Trouble),
}

/// Checks the owners of a child's roots. A child with a record also marks them, because it can remove the mark again.
pub async fn claim<K: Child>(child: &K, cx: &Context) -> Standing {
    let (uid, namespace) = (child.uid_str(), child.namespace_str());
    let has_record = child.topology_record().is_some();
    let mut roots = child.roots();
    roots.retain(|root| has_record || !is_managed_etcd(&root.address, child.cluster(), namespace));
    if roots.is_empty() {
        return Standing::Owner;
    }
    // New pods need the identity of the Kubernetes cluster to mark their backups.
    let tenant = match tenant::of(cx, child).await {
        Ok(tenant) => tenant,
        Err(trouble) => return Standing::Stopped(trouble),
    };
    // Without the finalizer, a deletion would leave the record and the mark behind.
    let finalizer = finalizer::add_finalizer(child, cx).await;
    for root in &roots {
        let result = match finalizer.clone() {
            Ok(()) => claim_root(child, cx, root, has_record).await,
            failed => failed,
        };
        let Err(trouble) = result else { continue };
        if trouble.reason == Reason::ForeignTopology {
            cx.memory.foreign_roots.insert(uid, trouble.clone());
        }
        if let Some(foreign) = cx.memory.foreign_roots.get(uid) {
            return Standing::Stopped(foreign);
        }
        // The first pods would register wherever the root leads. An etcd in the namespace may start together with them.
        if !tenant.has_address(&root.address) && !has_workloads(uid, cx) {
            return Standing::Stopped(trouble);
        }
        if has_record {
            return Standing::Unverified(trouble);
        }
    }
    cx.memory.foreign_roots.remove(uid);
    Standing::Owner
}

/// The problem if the last check found that a root of a child belongs to another cluster.
pub fn foreign(child: &impl Child, cx: &Context) -> Option<Trouble> {
    cx.memory.foreign_roots.get(child.uid_str())
}

async fn claim_root<K: Child>(
    child: &K,
    cx: &Context,
    root: &TopologyReference,
    marks: bool,
) -> Result<(), Trouble> {
    let access = topology::access(cx, child, root).await?;
    let result = if marks {
        cx.components.records.claim_root(&access)
    } else {
        cx.components.records.check_root(&access)
    };
    topology::written(result.await)
}

/// True if a child has started pods.
pub fn has_workloads(uid: &str, cx: &Context) -> bool {
    let objects = cx.objects.controlled_by(uid);
    objects.iter().any(|(key, _)| ["StatefulSet", "Deployment"].contains(&key.kind.as_str()))
}
