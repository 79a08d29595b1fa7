//! Decides which shards are units, with a topology root, gateways and orchestrators of their own.
//!
//! Every shard is a unit, except the first data version of the only shard of the table group `default` of the default database.
//! Gateways outlive a data version: they keep the names of the first one, and join the root of the one that serves.

use std::collections::BTreeSet;

use super::pools::{key_ranges, table_group, table_groups};
use crate::kind::ChildKind;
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

/// The database that may use the cluster's own topology root: the one that is named, or the first that the gateways of
/// the cells can serve, or the first one. None without any of them.
pub fn default_database(spec: &MultigresClusterSpec) -> Option<&str> {
    let section = spec.databases.as_ref()?;
    let first = || templates(spec).find(|it| has_default_shard(&it.spec)).or(section.templates.first());
    section.default_database.as_deref().or_else(|| Some(&first()?.name))
}

/// True if a shard of a cluster is a unit.
pub fn is_unit(spec: &MultigresClusterSpec, shard: &names::Shard<'_>) -> bool {
    shard.version > 1 || !shard.is_default() || default_database(spec) != Some(shard.database)
}

/// True if the table group `default` of a database has one shard.
pub fn has_default_shard(database: &DatabaseTemplateSpec) -> bool {
    if database.table_groups.is_empty() {
        return !database.pools.is_empty() || database.is_short();
    }
    let mut groups = database.table_groups.iter();
    groups.any(|group| group.name == defaults::TABLE_GROUP && group.partitioning.shards == 1)
}

/// The units of all databases in their first data version, also of unmanaged ones.
pub fn units(spec: &MultigresClusterSpec) -> Vec<UnitSource<'_>> {
    let mut units = Vec::new();
    for database in templates(spec) {
        for group in table_groups(&database.spec) {
            for range in key_ranges(group.shards) {
                let shard = names::Shard {
                    cluster: "",
                    database: &database.name,
                    table_group: group.name,
                    shard: &range,
                    version: 1,
                };
                if is_unit(spec, &shard) {
                    units.push(UnitSource { unit: Unit::of(&shard), database });
                }
            }
        }
    }
    units
}

/// The unit of a later data version that replaces a unit, or the shard in the cluster's own root.
pub(super) fn later_version<'a>(
    spec: &'a MultigresClusterSpec,
    unit: Option<&UnitSource<'a>>,
) -> Option<UnitSource<'a>> {
    let database = unit
        .map(|source| source.database)
        .or_else(|| own_database(spec))
        .filter(|it| it.spec.version() > 1)?;
    let (table_group, shard) =
        unit.map_or((defaults::TABLE_GROUP, defaults::ALL_KEYS), |it| (&it.unit.table_group, &it.unit.shard));
    let names = names::Shard {
        cluster: "",
        database: &database.name,
        table_group,
        shard,
        version: database.spec.version(),
    };
    Some(UnitSource { unit: Unit::of(&names), database })
}

/// Number of units, without listing them.
pub fn unit_count(spec: &MultigresClusterSpec) -> i64 {
    let shards = |DatabaseTemplate { spec, .. }: &DatabaseTemplate| -> i64 {
        if spec.table_groups.is_empty() {
            return has_default_shard(spec).into();
        }
        spec.table_groups.iter().map(|group| i64::from(group.partitioning.shards.max(0))).sum()
    };
    templates(spec).map(shards).sum::<i64>() - i64::from(own_database(spec).is_some())
}

/// The database that has a shard in the cluster's own topology root.
pub(super) fn own_database(spec: &MultigresClusterSpec) -> Option<&DatabaseTemplate> {
    spec.database(default_database(spec)?).filter(|database| has_default_shard(&database.spec))
}

/// True if the cluster's own root has no shard. Its gateways then have no pods: without a pooler, they would never be ready.
/// And they would ignore the primary of a database that returns, because its term is lower than the one that they know.
pub(super) fn is_own_root_empty(spec: &MultigresClusterSpec) -> bool {
    let is_managed = spec.databases.as_ref().is_some_and(|databases| super::is_managed(databases.managed));
    is_managed && default_database(spec).is_some() && own_database(spec).is_none()
}

/// The cells in which a unit has readers, or the shard in the cluster's own topology root.
pub(super) fn reader_cells<'a>(
    spec: &'a MultigresClusterSpec,
    unit: Option<&UnitSource<'a>>,
) -> BTreeSet<&'a str> {
    if !super::section_is_managed(spec, ChildKind::MultiShard) {
        return BTreeSet::new();
    }
    let group = match unit {
        Some(source) => table_group(&source.database.spec, &source.unit.table_group),
        None => own_database(spec).and_then(|database| table_group(&database.spec, defaults::TABLE_GROUP)),
    };
    let pools = group.into_iter().flat_map(|group| group.pools);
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
