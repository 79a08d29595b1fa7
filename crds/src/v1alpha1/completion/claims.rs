//! Completes volume claims, field by field.

use super::{databases, full_pools};
use crate::defaults;
use crate::quantity::Quantity;
use crate::resolve::topology_is_managed;
use crate::v1alpha1::*;

/// Adds what the claims lack.
pub(super) fn complete(spec: &mut MultigresClusterSpec) {
    let class = spec.shared_class().map(str::to_owned);
    of_etcds(spec, class.as_ref());
    of_backups(spec, class.as_ref());
    for database in databases(&mut spec.databases) {
        for entry in &mut database.pools {
            let primary = entry.primary.as_mut().and_then(|pool| pool.data_volume_claim_template.as_mut());
            let size = primary.and_then(|claim| fill(claim, None, None).resources.requests.storage.as_ref());
            if let Some(claim) =
                entry.replica.as_mut().and_then(|pool| pool.data_volume_claim_template.as_mut())
            {
                fill(claim, size, None);
            }
        }
        for pool in full_pools(&mut database.table_groups) {
            if let Some(claim) = &mut pool.data_volume_claim_template {
                fill(claim, None, None);
            }
        }
    }
}

fn of_etcds(spec: &mut MultigresClusterSpec, class: Option<&String>) {
    if class.is_some() && topology_is_managed(spec) {
        spec.global_topo_server.managed_spec.get_or_insert_default();
    }
    let global =
        spec.global_topo_server.managed_spec.iter_mut().map(|etcd| &mut etcd.data_volume_claim_template);
    let of_cells = spec.cells.templates.iter_mut().filter_map(|cell| {
        Some(&mut cell.spec.topo_server.as_mut()?.managed_spec.as_mut()?.data_volume_claim_template)
    });
    let size = Quantity::from(defaults::ETCD_STORAGE);
    for claim in global.chain(of_cells).filter(|claim| claim.is_some() || class.is_some()) {
        fill(claim.get_or_insert_default(), Some(&size), class);
    }
}

fn of_backups(spec: &mut MultigresClusterSpec, class: Option<&String>) {
    // A class for data seldom offers the `ReadWriteMany` that a volume without a server needs.
    if let Some(section) = spec.databases.as_mut().filter(|it| it.backup_server != Some(false)) {
        section.backup_storage_class_name = section.backup_storage_class_name.take().or(class.cloned());
    }
    let section = spec.databases.as_ref();
    let class = section.and_then(|it| it.backup_storage_class_name.clone());
    let size = section.and_then(|it| it.backup_volume_size.clone());
    let size = size.unwrap_or_else(|| defaults::BACKUP_STORAGE.into());
    let own = databases(&mut spec.databases).map(|database| &mut database.backup);
    for volume in own.chain([&mut spec.backup]).filter_map(|backup| backup.as_mut()?.filesystem.as_mut()) {
        let claim = &mut volume.volume_claim_template;
        if claim.access_modes.is_empty() {
            volume.server.get_or_insert(true);
        }
        let is_shared = claim.access_modes.contains(&AccessMode::ReadWriteMany);
        fill(claim, Some(&size), class.as_ref().filter(|_| !is_shared));
    }
}

fn fill<'c>(
    claim: &'c mut VolumeClaimTemplate,
    size: Option<&Quantity>,
    class: Option<&String>,
) -> &'c VolumeClaimTemplate {
    if claim.access_modes.is_empty() {
        claim.access_modes = AccessMode::ReadWriteOnce.into();
    }
    let storage = &mut claim.resources.requests.storage;
    *storage = storage.take().or_else(|| size.cloned());
    claim.storage_class_name = claim.storage_class_name.take().or_else(|| class.cloned());
    claim
}
