//! Lists what an update adds.

use std::collections::BTreeMap;

use multigres_crds::quantity::Quantity;
use multigres_crds::resolve::Children;
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_webhooks::rules::text::count;

use super::names::Names;
use super::parts::{Part, Parts, ShardName};
use super::{Consequence, Disruption};

/// The new parts that have pods or volumes. Those of a new database are one entry. The parts of a section that was not managed
/// may exist already.
pub fn added(before: &Parts, after: &Parts, old: &MultigresCluster, names: Names<'_>) -> Vec<Consequence> {
    let mut added: BTreeMap<String, [i64; 2]> = BTreeMap::new();
    for (part, built) in
        after.iter().filter(|(part, built)| built.is_managed_by(old) && !before.contains_key(part))
    {
        let what = match part.owner() {
            Some(ShardName { database, .. }) if old.spec.database(database).is_none() => {
                format!("database {database:?}")
            }
            _ => names.of(part),
        };
        let [pods, volumes] = added.entry(what).or_default();
        *pods += built.pods();
        *volumes += built.volumes();
    }
    let line = |(what, [pods, volumes]): (String, [i64; 2])| {
        let things = [(pods, "pod"), (volumes, "volume")].into_iter().filter(|(number, _)| *number > 0);
        let things: Vec<String> = things.map(|(number, thing)| count(number, thing)).collect();
        (!things.is_empty()).then(|| (Disruption::Added, format!("{what} added: {}", things.join(", "))))
    };
    added.into_iter().filter_map(line).collect()
}

/// Lists the volumes whose limit of growth changes.
pub fn limits(before: &Children, after: &Children, names: Names<'_>) -> Vec<Consequence> {
    let limits = |children: &Children| {
        let mut limits = BTreeMap::new();
        for shard in children.shards.iter().map(|shard| &shard.spec) {
            for pool in &shard.pools {
                let part = Part::Pool { shard: ShardName::of(shard), pool: pool.name.clone() };
                limits.insert(part, pool.data_volume_claim_template.grow_up_to.clone());
            }
            if let Some(volume) = &shard.backup.filesystem {
                limits.insert(
                    Part::Backups(ShardName::of(shard)),
                    volume.volume_claim_template.grow_up_to.clone(),
                );
            }
        }
        limits
    };
    let old = limits(before);
    let changed =
        limits(after).into_iter().filter(|(part, limit)| old.get(part).is_some_and(|old| old != limit));
    let line = |(part, limit): (Part, Option<Quantity>)| match limit {
        Some(Quantity(limit)) => {
            format!("{}: a volume that fills grows by itself, up to {limit}", names.of(&part))
        }
        None => format!("{}: a volume that fills no longer grows by itself", names.of(&part)),
    };
    changed.map(|changed| (Disruption::Grown, line(changed))).collect()
}
