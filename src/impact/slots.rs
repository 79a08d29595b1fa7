//! Names the logical slots that an update loses, because it moves their primary.

use std::collections::BTreeSet;

use multigres_crds::resolve::Children;
use multigres_crds::v1alpha1::{MultiShard, MultigresCluster};
use multigres_webhooks::report::{quote, shorten};

use super::changes::Changes;
use super::names::Names;
use super::parts::parts;
use super::{Reasons, restarts};
use crate::build::Environment;

/// Names the slots that a change of the primary loses. None if there are none.
pub fn lost_slots(slots: &[String], following: &[String]) -> Option<String> {
    let lost: Vec<&str> = slots.iter().filter(|slot| !following.contains(slot)).map(String::as_str).collect();
    let names = (!lost.is_empty()).then(|| lost.join(", "))?;
    Some(format!("logical slots will not follow the primary: {}", shorten(&names, 200)))
}

/// One line for each database that has logical slots, and whose primary these changes may move.
pub fn lost(
    Changes { before, after, .. }: &Changes,
    old: &MultigresCluster,
    new: &MultigresCluster,
    environment: &Environment,
) -> BTreeSet<String> {
    let names = Names([new, old]);
    let moves = |old: &MultiShard| {
        let new = after.shards.iter().find(|new| new.metadata.name == old.metadata.name);
        new.is_some_and(|new| may_move_primary(old, new, environment, names))
    };
    let databases = old.status.iter().flat_map(|status| &status.databases);
    let losses = databases.filter_map(|(name, it)| {
        let are_kept = new.spec.database(name).is_some_and(|it| it.spec.slot_failover == Some(true));
        let loss = lost_slots(&it.logical_slots, if are_kept { &it.following_slots } else { &[] })?;
        let is_moved = before.shards.iter().any(|shard| shard.spec.database == *name && moves(shard));
        is_moved.then(|| format!("database {}: {loss}", quote(name)))
    });
    losses.collect()
}

fn may_move_primary(old: &MultiShard, new: &MultiShard, environment: &Environment, names: Names<'_>) -> bool {
    let (was, is) = (&old.spec, &new.spec);
    let built = |shard: &MultiShard| {
        parts(Children { shards: vec![shard.clone()], ..Children::default() }, environment)
    };
    let shrinks = was
        .voting_pools()
        .any(|pool| !is.voting_pools().any(|it| it.name == pool.name && it.replicas >= pool.replicas));
    !is.durability_policy.is_single()
        && (shrinks
            || (is.switchover.is_some() && is.switchover != was.switchover)
            || is.voting_pools().any(|pool| is.prefers(pool) && !was.prefers(pool))
            || !restarts(&built(old), &built(new), &Reasons::default(), names).is_empty())
}
