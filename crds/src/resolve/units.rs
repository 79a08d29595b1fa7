//! Decides which shards are units, with a topology root, gateways and orchestrators of their own.
//!
//! With `defaultDatabase`, every shard is a unit, except the only shard of that database's table group `default`.
//! A stored cluster without the field has no units, so that an upgrade of the operator does not change it.

use std::collections::BTreeSet;

use super::pools::{key_ranges, table_group, table_groups};
use crate::kind::ChildKind;
use crate::revision::Feature;
use crate::v1alpha1::{
    DatabaseTemplate, DatabaseTemplateSpec, MultigresClusterSpec, PoolType, TopologyReference, Unit,
};
use crate::{defaults, names};

/// A unit, and the template of its database.
#[derive(Clone, Debug)]
pub struct UnitSource<'a> {
    /// The unit.
    pub unit: Unit,
    /// The template of its database.
    pub database: &'a DatabaseTemplate,
}

/// The database that may use the cluster's own topology root. None if the cluster has no units.
pub fn default_database(spec: &MultigresClusterSpec) -> Option<&str> {
    spec.databases.as_ref()?.default_database.as_deref()
}

/// True if a shard of a cluster is a unit.
pub fn is_unit(spec: &MultigresClusterSpec, shard: &names::Shard<'_>) -> bool {
    default_database(spec).is_some_and(|default| default != shard.database || !shard.is_default())
}

/// True if the table group `default` of a database has one shard.
pub fn has_default_shard(database: &DatabaseTemplateSpec) -> bool {
    if database.table_groups.is_empty() {
        return !database.pools.is_empty();
    }
    let mut groups = database.table_groups.iter();
    groups.any(|group| group.name == defaults::TABLE_GROUP && group.partitioning.shards == 1)
}

/// The units of all databases, also of unmanaged ones.
pub fn units(spec: &MultigresClusterSpec) -> Vec<UnitSource<'_>> {
    let mut units = Vec::new();
    for database in templates(spec).filter(|_| default_database(spec).is_some()) {
        for group in table_groups(&database.spec) {
            for range in key_ranges(group.shards) {
                let shard = names::Shard {
                    cluster: "",
                    database: &database.name,
                    table_group: group.name,
                    shard: &range,
                };
                if is_unit(spec, &shard) {
                    units.push(UnitSource { unit: Unit::of(&shard), database });
                }
            }
        }
    }
    units
}

/// Number of units, without listing them.
pub fn unit_count(spec: &MultigresClusterSpec) -> i64 {
    if default_database(spec).is_none() {
        return 0;
    }
    let shards = |DatabaseTemplate { spec, .. }: &DatabaseTemplate| -> i64 {
        if spec.table_groups.is_empty() {
            return (!spec.pools.is_empty()).into();
        }
        spec.table_groups.iter().map(|group| i64::from(group.partitioning.shards.max(0))).sum()
    };
    templates(spec).map(shards).sum::<i64>() - i64::from(!behind_own_gateways(spec).is_empty())
}

/// The databases that have a shard in the cluster's own topology root.
pub(super) fn own_databases(spec: &MultigresClusterSpec) -> Vec<&String> {
    match default_database(spec) {
        Some(_) => behind_own_gateways(spec),
        None => templates(spec).map(|database| &database.name).collect(),
    }
}

/// The databases that the gateways of the cluster's own topology root serve. If there are several, the gateways mix
/// them up.
pub fn behind_own_gateways(spec: &MultigresClusterSpec) -> Vec<&String> {
    let may_use_root = |name: &str| default_database(spec).is_none_or(|default| default == name);
    let served =
        templates(spec).filter(|database| may_use_root(&database.name) && has_default_shard(&database.spec));
    served.map(|database| &database.name).collect()
}

/// True if the cluster's own root has no shard. Its gateways then have no pods: without a pooler, they would never be ready.
/// And they would ignore the primary of a database that returns, because its term is lower than the one that they know.
pub(super) fn is_own_root_empty(spec: &MultigresClusterSpec) -> bool {
    let is_managed = spec.databases.as_ref().is_some_and(|databases| super::is_managed(databases.managed));
    is_managed && default_database(spec).is_some() && behind_own_gateways(spec).is_empty()
}

/// The cells in which a unit has readers, or the shard in the cluster's own topology root.
pub(super) fn reader_cells<'a>(
    spec: &'a MultigresClusterSpec,
    unit: Option<&UnitSource<'a>>,
) -> BTreeSet<&'a str> {
    if !Feature::Readers.is_in(spec.workload_revision)
        || !super::section_is_managed(spec, ChildKind::MultiShard)
    {
        return BTreeSet::new();
    }
    let (databases, name): (Vec<&DatabaseTemplate>, &str) = if let Some(source) = unit {
        (vec![source.database], &source.unit.table_group)
    } else {
        let own = behind_own_gateways(spec);
        (templates(spec).filter(|database| own.contains(&&database.name)).collect(), defaults::TABLE_GROUP)
    };
    let groups = databases.into_iter().filter_map(|database| table_group(&database.spec, name));
    let pools = groups.flat_map(|group| group.pools);
    pools.filter(|pool| pool.type_ == PoolType::ReadOnly).map(|pool| pool.cell).collect()
}

/// A topology of the cluster, or the root of a unit in it.
pub(super) fn in_root(topology: &TopologyReference, unit: Option<&names::Shard<'_>>) -> TopologyReference {
    let root_path = unit.map_or_else(|| topology.root_path.clone(), |unit| unit.root(&topology.root_path));
    TopologyReference { address: topology.address.clone(), root_path, tls: topology.tls.clone() }
}

fn templates(spec: &MultigresClusterSpec) -> impl Iterator<Item = &DatabaseTemplate> {
    spec.databases.iter().flat_map(|databases| &databases.templates)
}

#[cfg(test)]
mod tests;
