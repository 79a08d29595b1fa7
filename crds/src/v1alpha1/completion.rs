//! Completes a spec whenever it is read, so that no default is stored inside of lists. Only specs that a release has refused
//! are changed.

mod claims;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::*;
use crate::defaults;
use crate::resolve::is_managed;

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
        place_pools(&mut spec);
        claims::complete(&mut spec);
        if spec.has_only_needed_components() {
            spec.cells.templates.iter_mut().for_each(keep_inside);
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

/// Puts the pools without a cell into the only one, which is added if there is none.
fn place_pools(spec: &mut MultigresClusterSpec) {
    let mut is_wanted = spec.has_only_needed_components();
    let mut places = Vec::new();
    for database in databases(&mut spec.databases) {
        let has_no_pools = database.pools.is_empty() && database.table_groups.is_empty();
        is_wanted |= has_no_pools
            && (database.cells.is_empty() || database.cells.iter().any(|it| it == defaults::CELL));
        places.extend(database.pools.iter_mut().map(|entry| &mut entry.cell));
        places.extend(full_pools(&mut database.table_groups).map(|pool| &mut pool.cell));
    }
    is_wanted |= places.iter().any(|cell| ["", defaults::CELL].contains(&&***cell));
    let cells = &mut spec.cells;
    if is_wanted && cells.templates.is_empty() && is_managed(cells.managed) {
        cells.templates.push(CellTemplate { name: defaults::CELL.to_owned(), ..CellTemplate::default() });
    }
    if let [only] = cells.templates.as_slice() {
        for cell in places.into_iter().filter(|cell| cell.is_empty()) {
            *cell = only.name.as_str().into();
        }
        for database in databases(&mut spec.databases).filter(|it| it.is_short() && it.cells.is_empty()) {
            database.cells.push(only.name.clone());
        }
    }
}

/// Lets no other field of a gateway choose the type of its Service.
fn keep_inside(cell: &mut CellTemplate) {
    if let Some(gateway) = &mut cell.spec.multi_gateway {
        gateway.service.get_or_insert_default().type_.get_or_insert(ServiceType::ClusterIP);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json, to_value};

    use super::*;

    fn read(database: &Value, cells: &Value) -> MultigresClusterSpec {
        let templates = json!([{"name": "app", "spec": database}]);
        let databases = json!({"connection": "Direct", "onlyNeededComponents": true, "templates": templates});
        from_value(json!({"cells": cells, "databases": databases})).unwrap()
    }

    #[test]
    fn each_longer_form_means_the_same_and_survives_a_round_trip() {
        let short = read(&json!({"storage": "10Gi"}), &json!({}));
        let size = json!({"requests": {"storage": "10Gi"}});
        let pool = json!({"replicas": 3, "dataVolumeClaimTemplate": {"resources": size}});
        let shards = |spec| crate::resolve::children(&MultigresCluster::new("c", spec)).shards;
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
            assert_eq!(shards(read(&database, &cells)), shards(short.clone()), "{database}");
        }
        assert_eq!(from_value::<MultigresClusterSpec>(to_value(&short).unwrap()).unwrap(), short);
    }

    /// The name, cell and number of instances of each pool.
    fn pools_of(database: &Value, cells: &[&str]) -> String {
        let templates: Vec<Value> = cells.iter().map(|name| json!({"name": name})).collect();
        let spec = read(database, &json!({"templates": templates}));
        let database = &spec.database("app").unwrap().spec;
        assert_eq!(from_value::<MultigresClusterSpec>(to_value(&spec).unwrap()).unwrap(), spec);
        let pools = crate::resolve::table_groups(database).remove(0).pools;
        let pools =
            pools.iter().map(|pool| format!("{} {} {}", pool.name, pool.cell, pool.fields.replicas()));
        pools.collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn instances_and_read_replicas_are_dealt_out_to_the_cells() {
        for (database, cells, expected) in [
            (json!({"instances": 3, "readReplicas": 0}), &[][..], "main-primary main 3"),
            (json!({"instances": 3, "readReplicas": 2}), &[], "main-primary main 3, main-readOnly main 2"),
            (json!({"instances": 3, "readReplicas": 1}), &["a"], "a-primary a 3, a-readOnly a 1"),
            (json!({"instances": 3, "cells": ["b", "a", "b"]}), &["a", "b"], "b-primary b 2, a-replica a 1"),
            (
                json!({"instances": 2, "cells": ["a", "b", "c"]}),
                &["a", "b", "c"],
                "a-primary a 1, b-replica b 1",
            ),
            (
                json!({"instances": 4, "readReplicas": 1, "cells": ["a", "b"]}),
                &["a", "b"],
                "a-primary a 2, b-replica b 2, a-readOnly a 1",
            ),
        ] {
            assert_eq!(pools_of(&database, cells), expected, "{database}");
        }
    }

    #[test]
    fn the_class_reaches_every_volume_that_names_none() {
        let classes = |backup: Value| {
            let database = json!({"storage": "1Gi", "storageClassName": "fast", "backup": backup});
            let spec = read(&database, &json!({}));
            let children = crate::resolve::children(&MultigresCluster::new("c", spec));
            let (etcd, shard) = (children.topo_server.unwrap().spec, &children.shards[0].spec);
            let backups = &shard.backup.filesystem.as_ref().unwrap().volume_claim_template;
            [&shard.pools[0].data_volume_claim_template, &etcd.data_volume_claim_template, backups].map(
                |claim| {
                    assert!(claim.resources.requests.storage.is_some() && !claim.access_modes.is_empty());
                    claim.storage_class_name.clone().unwrap_or_default()
                },
            )
        };
        let claim = |claim: Value| json!({"filesystem": {"volumeClaimTemplate": claim}});
        assert_eq!(classes(json!(null)), ["fast"; 3]);
        assert_eq!(classes(json!({"filesystem": {"persistentVolumeName": "former"}})), ["fast"; 3]);
        assert_eq!(classes(claim(json!({"storageClassName": "cheap"}))), ["fast", "fast", "cheap"]);
        assert_eq!(classes(claim(json!({"accessModes": ["ReadWriteMany"]}))), ["fast", "fast", ""]);
    }
}
