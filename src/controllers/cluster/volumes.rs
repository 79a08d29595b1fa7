//! Lets a child take its volumes along only if both it and the cluster's spec say `Delete`.

use multigres_crds::kind::{ChildKind, StoredObject};
use multigres_crds::resolve;
use multigres_crds::v1alpha1::{MultiShard, MultigresCluster, Retention};
use serde_json::{Value, json};

use super::Context;
use crate::controllers::child::volumes::retention::Holder;
use crate::observe::ObjectKey;
use crate::status::Trouble;

fn has_volumes(kind: ChildKind) -> bool {
    matches!(kind, ChildKind::MultiShard | ChildKind::TopoServer)
}

/// The fields that pass `Retain` on to a child that gets no new spec, because it is paused or leaves.
pub fn retaining(cluster: &MultigresCluster, kind: ChildKind) -> Option<Value> {
    let policy = resolve::retention(&cluster.spec).deleted();
    (has_volumes(kind) && policy == Retention::Retain)
        .then(|| json!({ "persistentVolumeClaimRetentionPolicy": { "whenDeleted": policy.as_str() } }))
}

/// Keeps `Delete` from shards whose `Retain` has not reached their volumes yet. A pool may be leaving under it.
pub async fn defer_delete(cx: &Context, shards: &mut [MultiShard]) -> Vec<Trouble> {
    let mut troubles = Vec::new();
    for shard in shards {
        if shard.spec.persistent_volume_claim_retention_policy.deleted() == Retention::Delete
            && let Some(child) = Holder::of(cx, &ObjectKey::of(&*shard))
            && child.policy == Retention::Retain
        {
            let unsecured = child.secure(cx).await.err();
            // A cache that lags must not take back a `Delete` that is already written, or the two would alternate.
            let is_latest =
                cx.objects.get(&child.key).is_some_and(|seen| cx.applier.is_shown(&child.key, &seen));
            if unsecured.is_some() || (is_latest && !child.is_current) {
                shard.spec.persistent_volume_claim_retention_policy.when_deleted = Some(Retention::Retain);
            }
            troubles.extend(unsecured);
        }
    }
    troubles
}

/// True once the deletion of a child deletes no volume that must stay. Until then, its status triggers the next attempt.
pub async fn may_delete(
    cluster: &MultigresCluster,
    cx: &Context,
    kind: ChildKind,
    key: &ObjectKey,
) -> Result<bool, Trouble> {
    let Some(child) = Holder::of(cx, key) else {
        return Ok(!has_volumes(kind));
    };
    if let Some(fields) = retaining(cluster, kind) {
        // The cache may not show a `Delete` that was just written.
        let live = cx.applier.amend(&kind.resource(), key, cluster.uid_str(), "retain", fields).await?;
        if live.is_none_or(|live| live.generation != child.generation) {
            return Ok(false);
        }
    }
    if !child.is_current {
        return Ok(false);
    }
    child.secure(cx).await.map(|()| true)
}
