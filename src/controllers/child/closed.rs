//! Keeps clients out of a new shard until it can fail over without losing a commit.
//!
//! That needs a backup from after its first election. A shard opens only once its status says so, and no status closes it again.

use multigres_crds::v1alpha1::MultiShard;

use super::{Context, volumes};

/// True while a shard has no connection Secrets, and neither its Services nor those of its gateways lead to it.
pub fn is_closed(shard: &MultiShard, cx: &Context) -> bool {
    // Fake nodes take no backups, and a single instance has no elections.
    if !cx.components.finds_backups || shard.spec.durability_policy.is_single() {
        return false;
    }
    match shard.status.as_ref().filter(|_| shard.is_initialized()) {
        Some(status) => status.closed == Some(true),
        None => !volumes::has_retained(shard, cx),
    }
}
