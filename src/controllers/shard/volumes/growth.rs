//! Grows the volumes of a shard before they fill, up to their `growUpTo`. The claims grow first. The templates follow once all
//! claims have the size, so a StorageClass that cannot expand holds up nothing else.

use std::collections::BTreeMap;
use std::sync::Arc;

use multigres_crds::kind::StoredObject;
use multigres_crds::names;
use multigres_crds::quantity::Quantity;
use multigres_crds::v1alpha1::{MultiShard, ShardPool, VolumeClaimTemplate};
use multigres_planner::shard::ShardState;

use crate::build::{data_claim, data_claim_name};
use crate::controllers::child::volumes;
use crate::controllers::shard::{Context, restore};
use crate::events::EventReason;
use crate::observe::ObjectKey;
use crate::status::Trouble;
use crate::status::space::Usage;

/// A bound claim that may grow. Sizes are in bytes.
#[derive(Clone, Debug, Default)]
struct Claim {
    name: String,
    /// The request in the spec.
    first: i64,
    requested: i64,
    capacity: i64,
    limit: i64,
    usage: Option<Usage>,
}

/// The result of a pass.
#[derive(Default)]
pub struct Growth {
    /// The sizes that the pools have reached.
    pub reached: BTreeMap<String, Quantity>,
    /// True if a data volume is below its limit, or on its way there, and none refuses to grow.
    pub may_grow: bool,
    /// Says why a claim does not grow.
    pub trouble: Option<Trouble>,
}

fn bytes(size: Option<&Quantity>) -> Option<i64> {
    size?.bytes()
}

fn quantity(bytes: i64) -> Quantity {
    let unit = [("Gi", 30), ("Mi", 20)].into_iter().find(|(_, bits)| bytes.trailing_zeros() >= *bits);
    let (unit, bits) = unit.unwrap_or(("", 0));
    format!("{}{unit}", bytes >> bits).as_str().into()
}

/// The claims that should request more, each with its size. All claims grow together, to `least` or more. A claim that is still
/// growing waits.
fn requests(claims: &[Claim], least: i64) -> Vec<(&str, i64)> {
    let wanted = |claim: &Claim| {
        let next = claim.usage.as_ref().and_then(|usage| usage.next_size(claim.capacity));
        let grown = (claim.requested > claim.first).then_some(claim.requested);
        next.max(grown).unwrap_or_default().min(claim.limit)
    };
    let size = claims.iter().map(wanted).fold(least, i64::max);
    let is_due =
        |claim: &&Claim| claim.capacity >= claim.requested && claim.requested < size.min(claim.limit);
    claims.iter().filter(is_due).map(|claim| (claim.name.as_str(), size.min(claim.limit))).collect()
}

fn claim(shard: &MultiShard, cx: &Context, name: String, template: &VolumeClaimTemplate) -> Option<Claim> {
    let limit = bytes(template.grow_up_to.as_ref())?;
    let found = cx.objects.get(&ObjectKey::new("PersistentVolumeClaim", shard.namespace_str(), &name));
    let found = found.filter(|found| !found.deleting)?;
    let (requested, capacity) = (bytes(found.requested.as_deref())?, bytes(found.claim?.capacity.as_ref())?);
    let first = bytes(template.resources.requests.storage.as_ref())?;
    Some(Claim { name, first, requested, capacity, limit, usage: None })
}

fn backup_claim(shard: &MultiShard, cx: &Context) -> Option<Claim> {
    claim(shard, cx, shard.spec.backup_claim(), &shard.spec.backup.filesystem.as_ref()?.volume_claim_template)
}

/// The shard that a new one is restored from, if it exists.
fn source(shard: &MultiShard, cx: &Context) -> Option<Arc<MultiShard>> {
    restore::source_shard(shard, cx, shard.spec.restore_from.as_deref().filter(|_| !shard.is_initialized())?)
}

fn size_of(shard: &MultiShard, pool: &ShardPool) -> Option<i64> {
    bytes(data_claim(pool, shard.status.as_ref()).resources.requests.storage.as_ref())
}

/// The sizes that the pools have reached: those of their claims, or of the source of a restore.
pub fn reached(shard: &MultiShard, cx: &Context) -> BTreeMap<String, Quantity> {
    let mut sizes = shard.status.as_ref().map_or_default(|status| status.grown_volumes.clone());
    sizes.retain(|name, _| shard.spec.pools.iter().any(|pool| pool.name == *name));
    let of_source =
        source(shard, cx).and_then(|it| it.spec.pools.iter().filter_map(|pool| size_of(&it, pool)).max());
    for pool in &shard.spec.pools {
        let (set, template) = (shard.spec.names().pool(&pool.name), &pool.data_volume_claim_template);
        let claims = (0..pool.replicas)
            .filter_map(|at| claim(shard, cx, data_claim_name(&names::instance(&set, at)), template));
        raise(&mut sizes, pool, claims.map(|claim| claim.capacity.min(claim.requested)).min().max(of_source));
    }
    sizes
}

/// Raises the size of a pool to `wanted`, within its limit.
fn raise(sizes: &mut BTreeMap<String, Quantity>, pool: &ShardPool, wanted: Option<i64>) {
    let template = &pool.data_volume_claim_template;
    let known = bytes(sizes.get(&pool.name)).max(bytes(template.resources.requests.storage.as_ref()));
    // None is the least value, so nothing grows without a wanted size or without a limit.
    if let Some(size) = wanted.min(bytes(template.grow_up_to.as_ref())).filter(|size| Some(*size) > known) {
        sizes.insert(pool.name.clone(), quantity(size));
    }
}

/// Requests larger volumes where they are needed. This needs neither a primary nor a window. `reached` has the sizes of the
/// pools, and `needed` is the size that a Job asks for.
pub async fn keep_up(
    shard: &MultiShard,
    cx: &Context,
    state: &ShardState,
    mut reached: BTreeMap<String, Quantity>,
    needed: Option<i64>,
) -> Growth {
    for pool in &shard.spec.pools {
        raise(&mut reached, pool, needed);
    }
    let readings = cx.memory.with(shard, |known| known.volumes.readings.clone());
    let of_pod = |pod: String| {
        let template = &shard.spec.place_of(&pod)?.0.data_volume_claim_template;
        let usage = readings.get(&pod).map(|reading| reading.data.clone());
        Some(Claim { usage, ..claim(shard, cx, data_claim_name(&pod), template)? })
    };
    let data: Vec<Claim> = state.pod_names().into_iter().filter_map(of_pod).collect();
    let usage = readings.values().find_map(|reading| reading.backups.clone());
    let backups = Vec::from_iter(backup_claim(shard, cx).map(|claim| Claim { usage, ..claim }));
    let of_source =
        source(shard, cx).and_then(|source| backup_claim(&source, cx)).map_or(0, |claim| claim.requested);
    let mut trouble = None;
    for (name, size) in [requests(&data, 0), requests(&backups, of_source)].concat() {
        if shard.spec.paused {
            break;
        }
        let size = quantity(size);
        match volumes::raise(cx, shard.namespace_str(), name, &size).await {
            Ok(true) => {
                let note = format!("Volume {name} grows to {}", size.0);
                cx.events.normal(shard, EventReason::VolumeGrown, note).await;
            }
            Ok(false) => {}
            Err(failure) => trouble = Some(failure),
        }
    }
    let may_grow =
        !shard.spec.paused && trouble.is_none() && data.iter().any(|claim| claim.capacity < claim.limit);
    Growth { reached, may_grow, trouble }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_claims_grow_together_within_their_limits_and_one_step_at_a_time() {
        // Requested, capacity, limit and used, in mebibytes.
        for (claims, expected) in [
            (&[[1000, 1000, 9000, 700], [1000, 1000, 9000, 0]][..], ""),
            (&[[1000, 1000, 9000, 800], [1000, 1000, 9000, 0]], "0:1500Mi 1:1500Mi"),
            (&[[1000, 1000, 9000, 800], [1000, 1000, 1024, 0], [2000, 2000, 2000, 0]], "0:1500Mi 1:1Gi"),
            (&[[1500, 1000, 9000, 990], [1000, 1000, 9000, 0]], "1:1500Mi"),
            (&[[1500, 1500, 9000, 1400], [1500, 1000, 9000, 990]], "0:2250Mi"),
            (&[[1000, 1000, 1000, 990]], ""),
        ] {
            let claim = |(index, sizes): (usize, &[i64; 4])| {
                let [requested, capacity, limit, used] = sizes.map(|size| size << 20);
                let usage = Some(Usage { size: capacity, used, ..Usage::default() });
                let first = if requested == 2000 << 20 { requested } else { 1000 << 20 };
                Claim { name: index.to_string(), first, requested, capacity, limit, usage }
            };
            let claims: Vec<Claim> = claims.iter().enumerate().map(claim).collect();
            let found =
                requests(&claims, 0).into_iter().map(|(name, size)| format!("{name}:{}", quantity(size).0));
            assert_eq!(found.collect::<Vec<_>>().join(" "), expected, "{claims:?}");
        }
    }
}
