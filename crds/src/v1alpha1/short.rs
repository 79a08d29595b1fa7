//! Writes out what a short manifest leaves out, whenever a spec is read. So all other code knows only the long forms, and
//! nothing is stored inside of lists. Only specs that a release has refused are changed.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::*;
use crate::defaults;
use crate::resolve::{connection, is_managed, is_single};
use crate::revision::Feature;

impl Serialize for MultigresClusterSpec {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for MultigresClusterSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut spec = Self::deserialize(deserializer)?;
        let topology = &mut spec.global_topo_server;
        if topology.root_path.is_empty() && topology.external.is_none() {
            defaults::ROOT_PATH.clone_into(&mut topology.root_path);
        }
        databases(&mut spec.databases).for_each(add_pool);
        place_pools(&mut spec);
        add_access_modes(&mut spec);
        if has_only_needed(&spec) {
            leave_out_components(&mut spec);
        }
        Ok(spec)
    }
}

fn databases(section: &mut Option<DatabasesSection>) -> impl Iterator<Item = &mut DatabaseTemplateSpec> {
    section.iter_mut().flat_map(|section| &mut section.templates).map(|template| &mut template.spec)
}

fn full_pools(groups: &mut [TableGroup]) -> impl Iterator<Item = &mut Pool> {
    groups.iter_mut().flat_map(|group| &mut group.shard_template.pools)
}

/// Turns `instances` and `storage` into a pool. Beside other pools, they stay, and admission refuses them.
fn add_pool(database: &mut DatabaseTemplateSpec) {
    let is_short = database.instances.is_some() || database.storage.is_some();
    if !is_short || !database.pools.is_empty() || !database.table_groups.is_empty() {
        return;
    }
    let replicas = database.instances.take().unwrap_or(defaults::INSTANCES);
    if replicas == 1 {
        database.durability_policy.get_or_insert(DurabilityPolicy::AtLeast1);
    }
    let mut claim = VolumeClaimTemplate::default();
    claim.resources.requests.storage = database.storage.take();
    let pool = ShortPool {
        replicas: Some(replicas),
        data_volume_claim_template: Some(claim),
        ..ShortPool::default()
    };
    database.pools.push(CellPools { primary: Some(pool), ..CellPools::default() });
}

/// Puts the pools without a cell into the only one, which is added if there is none.
fn place_pools(spec: &mut MultigresClusterSpec) {
    let mut is_wanted = has_only_needed(spec);
    let mut places = Vec::new();
    for database in databases(&mut spec.databases) {
        places.extend(database.pools.iter_mut().map(|entry| &mut entry.cell));
        places.extend(full_pools(&mut database.table_groups).map(|pool| &mut pool.cell));
    }
    is_wanted |= places.iter().any(|cell| ["", defaults::CELL].contains(&&***cell));
    let cells = &mut spec.cells;
    if is_wanted && cells.templates.is_empty() && is_managed(cells.managed) {
        cells.templates.push(CellTemplate { name: defaults::CELL.to_owned(), ..CellTemplate::default() });
        keep_inside(&mut cells.templates[0]);
    }
    if let [only] = cells.templates.as_slice() {
        for cell in places.into_iter().filter(|cell| cell.is_empty()) {
            *cell = only.name.as_str().into();
        }
    }
}

fn has_only_needed(spec: &MultigresClusterSpec) -> bool {
    spec.databases.as_ref().is_some_and(|it| it.only_needed_components == Some(true))
}

fn keep_inside(cell: &mut CellTemplate) {
    let service = cell.spec.multi_gateway.get_or_insert_default().service.get_or_insert_default();
    service.type_.get_or_insert(ServiceType::ClusterIP);
}

fn add_access_modes(spec: &mut MultigresClusterSpec) {
    let can_serve = Feature::BackupServer.is_in(spec.workload_revision);
    let complete = |claim: &mut VolumeClaimTemplate| {
        let is_missing = claim.access_modes.is_empty();
        if is_missing {
            claim.access_modes = AccessMode::ReadWriteOnce.into();
        }
        is_missing
    };
    let of_backups = |backup: &mut Option<Backup>| {
        if let Some(volume) = backup.as_mut().and_then(|backup| backup.filesystem.as_mut())
            && complete(&mut volume.volume_claim_template)
            && can_serve
        {
            volume.server.get_or_insert(true);
        }
    };
    of_backups(&mut spec.backup);
    let global =
        spec.global_topo_server.managed_spec.iter_mut().map(|etcd| &mut etcd.data_volume_claim_template);
    let of_cells = spec.cells.templates.iter_mut().filter_map(|cell| {
        Some(&mut cell.spec.topo_server.as_mut()?.managed_spec.as_mut()?.data_volume_claim_template)
    });
    for claim in global.chain(of_cells).flatten() {
        complete(claim);
    }
    for database in databases(&mut spec.databases) {
        of_backups(&mut database.backup);
        let short =
            database.pools.iter_mut().flat_map(|entry| entry.primary.iter_mut().chain(&mut entry.replica));
        let short = short.map(|pool| &mut pool.data_volume_claim_template);
        let full = full_pools(&mut database.table_groups).map(|pool| &mut pool.data_volume_claim_template);
        for claim in short.chain(full).flatten() {
            complete(claim);
        }
    }
}

fn leave_out_components(spec: &mut MultigresClusterSpec) {
    let all = || spec.databases.iter().flat_map(|section| &section.templates).map(|template| &template.spec);
    let needs_gateways = all().any(|it| Connection::Gateway.is_used(connection(spec, it), &it.roles));
    let needs_orchestrators = !all().all(is_single);
    let admin = spec.admin.get_or_insert_default();
    if is_managed(admin.managed) {
        admin.spec.get_or_insert_default().replicas.get_or_insert(0);
    }
    let orchestrator = spec.orchestrator.get_or_insert_default();
    if is_managed(orchestrator.managed) && !needs_orchestrators {
        orchestrator.spec.get_or_insert_default().replicas.get_or_insert(0);
    }
    for cell in &mut spec.cells.templates {
        keep_inside(cell);
        let gateway = cell.spec.multi_gateway.get_or_insert_default();
        if !needs_gateways && gateway.autoscaled != Some(true) {
            gateway.replicas.get_or_insert(0);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json, to_value};

    use super::*;

    fn read(database: &Value, cells: &Value) -> MultigresClusterSpec {
        let templates = json!([{"name": "app", "spec": database}]);
        let databases = json!({"connection": "Direct", "onlyNeededComponents": true, "templates": templates});
        from_value(json!({"workloadRevision": 8, "cells": cells, "databases": databases})).unwrap()
    }

    #[test]
    fn each_longer_form_means_the_same_and_survives_a_round_trip() {
        let short = read(&json!({"storage": "10Gi"}), &json!({}));
        let size = json!({"requests": {"storage": "10Gi"}});
        let pool = json!({"replicas": 3, "dataVolumeClaimTemplate": {"resources": size}});
        let mut whole = pool.clone();
        whole["dataVolumeClaimTemplate"]["accessModes"] = json!(["ReadWriteOnce"]);
        for (database, cells) in [
            (json!({"instances": 3, "storage": "10Gi"}), json!({})),
            (json!({"pools": [{"primary": pool}]}), json!({})),
            (json!({"pools": [{"cell": "main", "primary": pool}]}), json!({})),
            (
                json!({"pools": [{"cell": "main", "primary": whole}]}),
                json!({"templates": [{"name": "main"}]}),
            ),
        ] {
            assert_eq!(read(&database, &cells), short, "{database}");
        }
        assert_eq!(from_value::<MultigresClusterSpec>(to_value(&short).unwrap()).unwrap(), short);
    }

    #[test]
    fn only_needed_components_run() {
        let role = json!([{"name": "web", "access": "owner", "connection": "Gateway"}]);
        for (database, expected) in [
            (json!({"storage": "1Gi"}), [Some(0), None, Some(0)]),
            (json!({"storage": "1Gi", "instances": 1}), [Some(0); 3]),
            (json!({"storage": "1Gi", "roles": role}), [Some(0), None, None]),
        ] {
            let spec = read(&database, &json!({}));
            let admin = spec.admin.and_then(|it| it.spec?.replicas);
            let orchestrators = spec.orchestrator.and_then(|it| it.spec?.replicas);
            let gateways = spec.cells.templates[0].spec.multi_gateway.as_ref().unwrap().replicas;
            assert_eq!([admin, orchestrators, gateways], expected, "{database}");
        }
    }
}
