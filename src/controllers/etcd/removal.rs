//! Prepares the deletion of a cell's etcd that the spec no longer contains.
//!
//! The instances of the cell leave their cohorts through their registrations in it. And a record of the cell would lead
//! to an etcd that never answers, so that the roles of all shards would stay unknown.

use kube::ResourceExt;
use multigres_crds::kind::{ChildKind, StoredObject};
use multigres_crds::v1alpha1::{MultiCell, MultiCellSpec, MultigresCluster, TopologyReference};
use multigres_crds::{address, labels, names, resolve};

use crate::controllers::child::Child;
use crate::controllers::context::Context;
use crate::controllers::topology;
use crate::reason::Reason;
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
    // Each topology root has a record of the cell, beside that of any other.
    let other = templates.first().map(|template| &template.name).filter(|_| !stays);
    let address =
        address::of_etcd(&names::Etcd::of(&cluster.name_any(), Some(cell)), cluster.namespace_str());
    let cells = resolve::children_without_shards(cluster).cells.into_iter();
    for other in cells.filter(|wanted| Some(&wanted.spec.cell) == other) {
        // A record is removed only if it has the expected content.
        let root_path = resolve::cell_root(&other.spec.global_topology.root_path, cell);
        let topology = TopologyReference { address: address.clone(), root_path, tls: None };
        let removed =
            MultiCell { spec: MultiCellSpec { cell: cell.to_owned(), topology, ..other.spec }, ..other };
        let global = topology::access(cx, cluster, &removed.spec.global_topology).await?;
        topology::written(removed.remove_record(cx, &global).await)?;
    }
    Ok(())
}
