//! Prepares the deletion of a cell's etcd that the spec no longer contains.
//!
//! The instances of the cell leave their cohorts through their registrations in it. And a record of the cell would lead
//! to an etcd that never answers, so that the roles of all shards would stay unknown.

use kube::ResourceExt;
use multigres_crds::kind::{ChildKind, StoredObject};
use multigres_crds::v1alpha1::{MultiCell, MultiCellSpec, MultigresCluster};
use multigres_crds::{address, labels, names, resolve};
use multigres_planner::Reason;

use super::{Context, tls_rollout};
use crate::components::Error;
use crate::controllers::child::topology;
use crate::controllers::stateless::registered_in;
use crate::status::Trouble;

/// Succeeds once nothing uses the etcd of a cell. If the cell itself is removed, removes its records.
pub async fn prepare(cluster: &MultigresCluster, cx: &Context, cell: &str) -> Result<(), Trouble> {
    let templates = &cluster.spec.cells.templates;
    let stays = templates.iter().any(|template| template.name == cell);
    let users = cx.objects.of_cluster(cluster.namespace_str(), &cluster.name_any(), |key, object| {
        // A MultiCell would write its record again.
        let writes_record = !stays && key.kind == ChildKind::MultiCell.as_str();
        let is_instance = key.kind == "Pod" && object.labels.get(labels::POOL).is_some();
        object.has_label(labels::CELL, cell) && (is_instance || writes_record)
    });
    if let Some(user) = users.iter().map(|(key, _)| key.to_string()).min() {
        let message = format!("The etcd of cell {cell} is deleted after {user}.");
        return Err(Trouble::passing(Reason::Reconciling, message));
    }
    if stays {
        return Ok(());
    }
    // Each topology root has a record of the cell, beside that of any other.
    let cells = resolve::children_without_shards(cluster).cells.into_iter();
    for other in cells.filter(|other| templates.first().is_some_and(|first| first.name == other.spec.cell)) {
        let removed = MultiCell { spec: MultiCellSpec { cell: cell.to_owned(), ..other.spec }, ..other };
        let root = topology::access(cx, cluster, &removed.spec.global_topology).await?;
        if let Some(pod) = registered_in(&removed, cx, &root).await {
            return topology::written(Err(Error::InUse { pod, cell: cell.to_owned() }));
        }
    }
    let address =
        address::of_etcd(&names::Etcd::of(&cluster.name_any(), Some(cell)), cluster.namespace_str());
    let global = topology::access(cx, cluster, &tls_rollout::global_topology(cluster)).await?;
    topology::written(global.forget_etcd(&address).await)
}
