//! Gives the three ways to write a database one form: table groups with pools, each of which knows where it is written.

use std::borrow::Cow;
use std::collections::HashSet;
use std::ops::Range;

use sha2::{Digest, Sha256};

use crate::v1alpha1::{
    AccessMode, Container, DatabaseTemplateSpec, Placement, Pool, PoolType, ShortPool, StringMap,
    VolumeClaimTemplate,
};
use crate::{ShortString, defaults};

/// A table group, in any form.
#[derive(Clone, Debug)]
pub struct TableGroupSource<'a> {
    /// Name of the table group.
    pub name: &'a str,
    /// Number of shards.
    pub shards: i32,
    /// The pools of each shard.
    pub pools: Vec<PoolSource<'a>>,
    /// Index in `tableGroups`. None in the other forms.
    pub index: Option<usize>,
}

/// A pool, in any form.
#[derive(Clone, Debug)]
pub struct PoolSource<'a> {
    /// Name of the pool, either written or derived.
    pub name: ShortString,
    /// Name of its cell.
    pub cell: &'a str,
    /// The pool's type.
    pub type_: PoolType,
    /// The written fields of the pool, with inherited blocks.
    pub fields: PoolFields<'a>,
    /// Position of the pool in the database's spec.
    pub origin: Origin,
}

/// Position of a pool, relative to the database's spec.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The fields beside `instances`.
    Short {
        /// True if the pool is `primary` in the long form.
        is_primary: bool,
    },
    /// `pools[entry].primary`
    Primary {
        /// Index of the entry.
        entry: usize,
    },
    /// `pools[entry].replica`
    Replica {
        /// Index of the entry.
        entry: usize,
    },
    /// `tableGroups[group].shardTemplate.pools[pool]`
    Pool {
        /// Index of the table group.
        group: usize,
        /// Index of the pool.
        pool: usize,
    },
}

/// The written fields of a pool, except name, type and cell.
#[derive(Clone, Debug, Default)]
#[expect(missing_docs, reason = "the fields are those of `ShortPool`")]
pub struct PoolFields<'a> {
    pub replicas: Option<i32>,
    pub data_volume_claim_template: Option<Cow<'a, VolumeClaimTemplate>>,
    pub postgres: ContainerRef<'a>,
    pub multi_pooler: ContainerRef<'a>,
    pub placement: Option<&'a Placement>,
    pub pod_labels: Option<&'a StringMap>,
    pub pod_annotations: Option<&'a StringMap>,
    pub service_account_name: Option<&'a String>,
}

/// The written fields of a container.
#[derive(Clone, Copy, Debug, Default)]
#[expect(missing_docs, reason = "the fields are those of `Container`")]
pub struct ContainerRef<'a> {
    pub image: Option<&'a String>,
    pub resources: Option<&'a crate::v1alpha1::ResourceRequirements>,
}

impl TableGroupSource<'_> {
    /// Number of instances of each shard.
    pub fn instances(&self) -> i32 {
        self.pools.iter().fold(0_i32, |all, pool| all.saturating_add(pool.fields.replicas()))
    }
}

impl PoolSource<'_> {
    /// True for the pool in which the primary should run.
    pub fn is_primary(&self) -> bool {
        matches!(self.origin, Origin::Primary { .. } | Origin::Short { is_primary: true })
    }

    /// True if the pool follows from the fields beside `instances`.
    pub fn is_short(&self) -> bool {
        matches!(self.origin, Origin::Short { .. })
    }

    /// The data volume of each instance.
    pub fn claim(&self) -> Option<&VolumeClaimTemplate> {
        self.fields.data_volume_claim_template.as_deref()
    }
}

impl PoolFields<'_> {
    /// Number of instances, or the default.
    pub fn replicas(&self) -> i32 {
        self.replicas.unwrap_or(defaults::POOL_REPLICAS)
    }

    /// Adds the blocks that a replica inherits from the primary of the same entry. Each block is inherited as a
    /// whole. The number of instances is not inherited.
    fn inheriting(self, primary: Self) -> Self {
        Self {
            replicas: self.replicas,
            data_volume_claim_template: self
                .data_volume_claim_template
                .or(primary.data_volume_claim_template),
            postgres: self.postgres.inheriting(primary.postgres),
            multi_pooler: self.multi_pooler.inheriting(primary.multi_pooler),
            placement: self.placement.or(primary.placement),
            pod_labels: self.pod_labels,
            pod_annotations: self.pod_annotations,
            service_account_name: self.service_account_name,
        }
    }
}

impl ContainerRef<'_> {
    fn inheriting(self, primary: Self) -> Self {
        Self { image: self.image.or(primary.image), resources: self.resources.or(primary.resources) }
    }
}

impl<'a> From<Option<&'a Container>> for ContainerRef<'a> {
    fn from(container: Option<&'a Container>) -> Self {
        container.map_or_else(Self::default, |container| Self {
            image: container.image.as_ref(),
            resources: container.resources.as_ref(),
        })
    }
}

macro_rules! pool_fields {
    ($written:ident) => {
        PoolFields {
            replicas: $written.replicas,
            data_volume_claim_template: $written.data_volume_claim_template.as_ref().map(Cow::Borrowed),
            postgres: $written.postgres.as_ref().into(),
            multi_pooler: $written.multi_pooler.as_ref().or($written.multipooler.as_deref()).into(),
            placement: $written.placement.as_deref(),
            pod_labels: Some(&$written.pod_labels),
            pod_annotations: Some(&$written.pod_annotations),
            service_account_name: $written.service_account_name.as_ref(),
        }
    };
}

impl<'a> From<&'a ShortPool> for PoolFields<'a> {
    fn from(fields: &'a ShortPool) -> Self {
        pool_fields!(fields)
    }
}

impl<'a> From<&'a Pool> for PoolFields<'a> {
    fn from(pool: &'a Pool) -> Self {
        pool_fields!(pool)
    }
}

/// The table groups of a database. Without `tableGroups`, there is one group with one shard.
pub fn table_groups(database: &DatabaseTemplateSpec) -> Vec<TableGroupSource<'_>> {
    let pools = if database.is_short() {
        short_form(database)
    } else if database.table_groups.is_empty() && !database.pools.is_empty() {
        database.pools.iter().enumerate().flat_map(|(entry, pools)| of_entry(entry, pools)).collect()
    } else {
        return database
            .table_groups
            .iter()
            .enumerate()
            .map(|(index, group)| full_form(index, group))
            .collect();
    };
    vec![TableGroupSource { name: defaults::TABLE_GROUP, shards: 1, pools, index: None }]
}

/// One table group of a database, without resolving the others.
pub(super) fn table_group<'a>(
    database: &'a DatabaseTemplateSpec,
    name: &str,
) -> Option<TableGroupSource<'a>> {
    if database.table_groups.is_empty() {
        return table_groups(database).pop().filter(|group| group.name == name);
    }
    let (index, group) = database.table_groups.iter().enumerate().find(|(_, group)| group.name == name)?;
    Some(full_form(index, group))
}

fn full_form(group: usize, source: &crate::v1alpha1::TableGroup) -> TableGroupSource<'_> {
    let pools = source.shard_template.pools.iter().enumerate().map(|(index, pool)| PoolSource {
        name: pool.resolved_name(),
        cell: &pool.cell,
        type_: pool.type_,
        fields: pool.into(),
        origin: Origin::Pool { group, pool: index },
    });
    TableGroupSource {
        name: &source.name,
        shards: source.partitioning.shards,
        pools: pools.collect(),
        index: Some(group),
    }
}

fn short_form(database: &DatabaseTemplateSpec) -> Vec<PoolSource<'_>> {
    let mut claim = VolumeClaimTemplate {
        access_modes: AccessMode::ReadWriteOnce.into(),
        storage_class_name: database.storage_class_name.clone(),
        grow_up_to: database.grow_up_to.clone(),
        ..VolumeClaimTemplate::default()
    };
    claim.resources.requests.storage.clone_from(&database.storage);
    let fields = PoolFields {
        data_volume_claim_template: Some(Cow::Owned(claim)),
        postgres: ContainerRef { image: None, resources: database.resources.as_ref() },
        placement: database.placement.as_deref(),
        pod_labels: Some(&database.pod_labels),
        pod_annotations: Some(&database.pod_annotations),
        service_account_name: database.service_account_name.as_ref(),
        ..PoolFields::default()
    };
    let pool = |(cell, replicas), role: &str, type_| PoolSource {
        name: ShortString::concat(&[cell, "-", role]),
        cell,
        type_,
        fields: PoolFields { replicas: Some(replicas), ..fields.clone() },
        origin: Origin::Short { is_primary: role == "primary" && !database.has_read_replicas() },
    };
    let voters = shares(database.instances.unwrap_or(defaults::INSTANCES), &database.cells).enumerate();
    let voters = voters
        .map(|(index, share)| pool(share, if index == 0 { "primary" } else { "replica" }, PoolType::Replica));
    let readers = database.read_replicas.filter(|_| database.has_read_replicas());
    let readers = readers.into_iter().flat_map(|readers| shares(readers, &database.cells));
    voters.chain(readers.map(|share| pool(share, "readOnly", PoolType::ReadOnly))).collect()
}

/// Deals instances out to the cells in turn. A cell without one is left out, unless it is the first. Without any cell, its
/// name is empty, and admission asks for one.
fn shares(instances: i32, written: &[String]) -> impl Iterator<Item = (&str, i32)> {
    let mut seen = HashSet::new();
    let mut cells: Vec<&str> = written.iter().map(String::as_str).filter(|cell| seen.insert(*cell)).collect();
    cells.resize(cells.len().max(1), "");
    let count = i32::try_from(cells.len()).unwrap_or(i32::MAX);
    let cells = (0..instances.max(1)).zip(cells);
    cells.map(move |(index, cell)| (cell, instances / count + i32::from(index < instances % count)))
}

fn of_entry(entry: usize, pools: &crate::v1alpha1::CellPools) -> impl Iterator<Item = PoolSource<'_>> {
    let primary = pools.primary.as_ref().map(PoolFields::from);
    let replica = pools.replica.as_ref().map(PoolFields::from);
    let replica = replica.map(|replica| replica.inheriting(primary.clone().unwrap_or_default()));
    let pool = move |role: &str, fields, origin| PoolSource {
        name: ShortString::concat(&[&pools.cell, "-", role]),
        cell: &pools.cell,
        type_: PoolType::Replica,
        fields,
        origin,
    };
    let primary = primary.map(|fields| pool("primary", fields, Origin::Primary { entry }));
    let replica = replica.map(|fields| pool("replica", fields, Origin::Replica { entry }));
    primary.into_iter().chain(replica)
}

/// The values of a key's byte that a key range contains: `0..128` for `0-80`. None for a text that is not such a range.
pub fn key_bytes(range: &str) -> Option<Range<u16>> {
    let boundary = |text: &str| u8::from_str_radix(text, 16).ok().map(u16::from);
    let (from, to) = range.split_once('-')?;
    Some(boundary(from)?..if to == "inf" { 256 } else { boundary(to)? })
}

/// The byte that decides the shard of a key: the first one of the SHA-256 of its text in UTF-8.
pub fn key_byte(key: &str) -> u8 {
    Sha256::digest(key)[0]
}

/// The key ranges of `shards` shards of equal size: `0-inf` for one, `0-80` and `80-inf` for two.
pub fn key_ranges(shards: i32) -> Vec<String> {
    let boundary = |i: i32| match i {
        0 => "0".to_owned(),
        i if i == shards => "inf".to_owned(),
        i => format!("{:02x}", 256 * i64::from(i) / i64::from(shards)),
    };
    (0..shards).map(|i| format!("{}-{}", boundary(i), boundary(i + 1))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_ranges_cover_the_key_space_without_overlap() {
        assert_eq!(key_ranges(1), ["0-inf"]);
        assert_eq!(key_ranges(2), ["0-80", "80-inf"]);
        assert_eq!(key_ranges(3), ["0-55", "55-aa", "aa-inf"]);
        assert_eq!(key_ranges(64)[1], "04-08");
        assert!(key_ranges(0).is_empty() && key_ranges(-1).is_empty());
    }
}
