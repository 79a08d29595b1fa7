//! Passes the shard map of a database on to the shard that leads it.

use k8s_openapi::api::core::v1::ConfigMap;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_crds::{labels, names};

use crate::controllers::child::secrets::{of_database, other_shards};
use crate::controllers::child::wanted::Holds;
use crate::controllers::shard::Context;
use crate::observe::ObjectKey;

/// Leaves the ConfigMap with the shard map to its owner until the next leading shard takes it. Pods of applications
/// mount it, and could not start without it.
pub async fn pass_on(shard: &MultiShard, cx: &Context, holds: &mut Holds) {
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
        holds.objects.extend((!others.is_empty()).then_some(key));
        return;
    }
    if others.iter().all(|other| owner.uid != other.uid_str())
        && of_database(shard, cx).iter().any(|it| owner.uid == it.uid_str())
    {
        return;
    }
    let is_held = others.iter().any(|other| owner.uid == other.uid_str() && has_map(other));
    if is_held || cx.remove_owner::<ConfigMap>(&key, &owner.uid).await.is_err() {
        holds.objects.push(key);
    }
}

fn has_map(shard: &MultiShard) -> bool {
    shard.spec.database_record.as_ref().is_some_and(|record| !record.shards.is_empty())
}
