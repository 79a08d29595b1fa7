//! Keeps the lead of a database with a shard that has data, and passes the shard map on to the next one.
//!
//! The leading shard runs the schedules and generates the passwords of roles. A new table group can be the first by
//! name, and its shard may wait long for a node or a volume.

use std::mem;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::Patch;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, Truth, Unit};
use multigres_crds::{labels, names};
use serde_json::json;

use crate::apply::patch_params;
use crate::controllers::child::secrets::other_shards;
use crate::controllers::child::wanted::ChildPlan;
use crate::controllers::context::Context;
use crate::controllers::runtime::stores::find;
use crate::observe::ObjectKey;

/// Leaves the lead of each database where it is, until the next leading shard is initialized.
pub fn keep(cx: &Context, shards: &mut [MultiShard]) {
    // Without a topology client, no shard is ever initialized.
    if cx.topology.is_absent() {
        return;
    }
    for database in shards.chunk_by_mut(|one, other| one.spec.database == other.spec.database) {
        if database.len() > 1 {
            keep_in(database, |shard| find(&cx.stores.shards, Some(shard)));
        }
    }
}

fn keep_in(database: &mut [MultiShard], live: impl Fn(&MultiShard) -> Option<MultiShard>) {
    let initialized = |shard: &MultiShard| {
        live(shard)
            .filter(|live| live.status.as_ref().is_some_and(|status| status.initialized == Truth::True))
    };
    // Without units, only one shard has a record.
    if database.iter().any(|shard| shard.spec.database_record.is_none()) {
        return;
    }
    let next = database.iter().position(|shard| shard.spec.leads_database());
    let Some(next) = next.filter(|next| initialized(&database[*next]).is_none()) else { return };
    let leads = |shard: &MultiShard| initialized(shard).is_some_and(|live| live.spec.leads_database());
    let Some(current) = database.iter().position(leads) else { return };
    let lead = Unit::of(&database[current].spec.names());
    let mut map = database[next].spec.database_record.as_mut().map(|record| mem::take(&mut record.shards));
    for (index, shard) in database.iter_mut().enumerate() {
        let Some(record) = &mut shard.spec.database_record else { continue };
        record.lead = (index != current).then(|| Box::new(lead.clone()));
        if index == current {
            record.shards = map.take().unwrap_or_default();
        }
    }
}

/// Leaves the ConfigMap with the shard map to its owner until the next leading shard takes it. Pods of applications
/// mount it, and could not start without it.
pub async fn pass_map_on(shard: &MultiShard, cx: &Context, plan: &mut ChildPlan) {
    let name = names::shard_map(&shard.spec.cluster, &shard.spec.database);
    let key = ObjectKey::new("ConfigMap", shard.namespace_str(), &name);
    let place = [(labels::CLUSTER, &shard.spec.cluster), (labels::DATABASE, &shard.spec.database)];
    let map = cx.objects.get(&key).filter(|map| place.iter().all(|(key, value)| map.has_label(key, value)));
    let Some(owner) = map.and_then(|map| map.owner) else { return };
    let is_owner = owner.uid == shard.uid_str();
    if has_map(shard) == is_owner {
        return;
    }
    let others = other_shards(shard, cx);
    if is_owner {
        plan.kept.extend((!others.is_empty()).then_some(key));
        return;
    }
    let is_held = others.iter().any(|other| owner.uid == other.uid_str() && has_map(other));
    let patch = json!({"metadata": {"ownerReferences": [{"$patch": "delete", "uid": owner.uid.as_str()}]}});
    let (api, patch) = (cx.api::<ConfigMap>(shard.namespace_str()), Patch::Strategic(patch));
    if is_held || api.patch(&name, &patch_params(), &patch).await.is_err() {
        plan.manifests.retain(|manifest| manifest.key() != key);
    }
}

fn has_map(shard: &MultiShard) -> bool {
    shard.spec.database_record.as_ref().is_some_and(|record| !record.shards.is_empty())
}

#[cfg(test)]
mod tests {
    use multigres_crds::resolve;
    use multigres_crds::v1alpha1::MultigresCluster;

    use super::*;

    /// The shards of the sample, with its table group `default` under a name.
    fn shards(first_group: Option<&str>) -> Vec<MultiShard> {
        let sample = include_str!("../../../tests/samples/tablegroups-cluster.yaml");
        let mut cluster: MultigresCluster = serde_saphyr::from_str(sample).unwrap();
        let databases = cluster.spec.databases.as_mut().unwrap();
        databases.default_database = Some("production_db".to_owned());
        let groups = &mut databases.templates[0].spec.table_groups;
        match first_group {
            Some(name) => name.clone_into(&mut groups[0].name),
            None => drop(groups.remove(0)),
        }
        resolve::shards(&cluster).collect()
    }

    /// The leading shard and the length of its map, while these shards are initialized.
    fn lead(group: &str, initialized: &[MultiShard]) -> (String, usize) {
        let mut wanted = shards(Some(group));
        keep_in(&mut wanted, |shard| {
            let mut live = initialized.iter().find(|live| live.metadata.name == shard.metadata.name)?.clone();
            live.status.get_or_insert_default().initialized = Truth::True;
            Some(live)
        });
        wanted.retain(|shard| shard.spec.leads_database());
        let [MultiShard { spec, .. }] = &wanted[..] else { panic!("{} leads", wanted.len()) };
        (spec.table_group.clone(), spec.database_record.as_ref().unwrap().shards.len())
    }

    #[test]
    fn a_new_table_group_leads_only_once_it_is_initialized() {
        for group in ["archive", "default"] {
            let mut initialized = shards(None);
            assert_eq!(lead(group, &[]), (group.to_owned(), 3), "a new database");
            assert_eq!(lead(group, &initialized), ("orders_tg".to_owned(), 3));
            initialized.push(shards(Some(group)).remove(0));
            assert_eq!(lead(group, &initialized), (group.to_owned(), 3));
        }
    }
}
