//! A cluster in the form that rules use: its written fields with their paths, and their resolved values.

use std::cell::OnceCell;
use std::collections::{BTreeSet, HashMap};

use multigres_crds::defaults;
use multigres_crds::kind::ChildKind;
use multigres_crds::migration::behind_own_gateways;
use multigres_crds::resolve::{
    CellEtcd, Origin, PoolSource, TableGroupSource, cell_etcds, configured_backup_location,
    default_backup_volume, default_database, has_backup_server, is_single, section_is_managed, table_groups,
    unshared_backup_volume,
};
use multigres_crds::v1alpha1::{
    CellTemplate, DatabaseTemplate, DatabaseTemplateSpec, MultigresCluster, MultigresClusterSpec, Pool,
    PoolType, ShortPool, TableGroup, Truth, VolumeClaimTemplate,
};

use crate::document::path::{FieldPath, Path, PathSet};
use crate::engine::pods::{WrittenPool, pods, shard_containers};
use crate::knowledge::footprint::Footprint;

/// Path of the cells' templates.
pub(crate) const CELLS: Path<'static> = Path::new("spec.cells.templates");
/// Path of the databases' templates.
pub(crate) const DATABASES: Path<'static> = Path::new("spec.databases.templates");

/// Path of a field of a cell's etcd.
pub(crate) fn etcd_path(etcd: &CellEtcd<'_>, field: &str) -> FieldPath {
    FieldPath::from(&CELLS.item(etcd.index, &etcd.cell.name).field("spec.topoServer.managedSpec"))
        .fields(field)
}

/// True if Multigres can run a table group under its own name: it is `default`, and has one shard.
pub(crate) fn is_default_shard(group: &TableGroupSource<'_>) -> bool {
    group.name == defaults::TABLE_GROUP && group.shards <= 1
}

/// A cluster whose databases are in a uniform form, whichever form they were written in.
pub struct View<'a> {
    /// The object.
    pub cluster: &'a MultigresCluster,
    /// The databases, in order.
    pub databases: Vec<Database<'a>>,
    unknown: &'a PathSet,
    footprint: OnceCell<Footprint>,
    default_backup_volume: OnceCell<VolumeClaimTemplate>,
    unshared_backup_volume: OnceCell<VolumeClaimTemplate>,
}

/// A database and its table groups.
pub struct Database<'a> {
    /// Index in the list of templates.
    pub index: usize,
    /// The template.
    pub template: &'a DatabaseTemplate,
    /// Its table groups, in order.
    pub groups: Vec<TableGroupSource<'a>>,
}

impl<'a> View<'a> {
    pub(crate) fn of(cluster: &'a MultigresCluster, unknown: &'a PathSet) -> Self {
        let templates = cluster.spec.databases.iter().flat_map(|databases| &databases.templates);
        let database = |(index, template): (usize, &'a DatabaseTemplate)| Database {
            index,
            template,
            groups: table_groups(&template.spec),
        };
        Self {
            cluster,
            databases: templates.enumerate().map(database).collect(),
            unknown,
            footprint: OnceCell::new(),
            default_backup_volume: OnceCell::new(),
            unshared_backup_volume: OnceCell::new(),
        }
    }

    /// The spec.
    pub fn spec(&self) -> &'a MultigresClusterSpec {
        &self.cluster.spec
    }

    /// Paths of values that could not be decoded.
    pub(crate) fn unknown(&self) -> &'a PathSet {
        self.unknown
    }

    /// The cluster's footprint.
    pub(crate) fn footprint(&self) -> &Footprint {
        self.footprint.get_or_init(|| Footprint::of(self.cluster))
    }

    /// The backup volume of databases without a location.
    pub(crate) fn default_backup_volume(&self) -> &VolumeClaimTemplate {
        self.default_backup_volume.get_or_init(|| default_backup_volume(self.spec()))
    }

    /// The same for those in which only one pod mounts it.
    pub(crate) fn unshared_backup_volume(&self) -> &VolumeClaimTemplate {
        self.unshared_backup_volume.get_or_init(|| unshared_backup_volume(self.spec()))
    }

    /// The backup volume of each shard of a database. None if it uses a bucket.
    pub(crate) fn backup_volume<'v>(
        &'v self,
        database: &'v DatabaseTemplateSpec,
    ) -> Option<&'v VolumeClaimTemplate> {
        match configured_backup_location(self.spec(), database) {
            Some(location) => Some(&location.filesystem.as_ref()?.volume_claim_template),
            None if is_single(database) || has_backup_server(self.spec(), database) => {
                Some(self.unshared_backup_volume())
            }
            None => Some(self.default_backup_volume()),
        }
    }

    /// True if a database may have data. Only the status can exclude this, because volumes exist before the data, and
    /// backups exist longer.
    pub(crate) fn may_have_data(&self, database: &str) -> bool {
        let said = self.cluster.status.as_ref().and_then(|status| status.databases.get(database));
        said.is_none_or(|status| status.initialized != Truth::False)
    }

    /// True if all values at a path are known.
    pub(crate) fn knows<P>(&self, path: P) -> bool
    where
        FieldPath: From<P>,
    {
        self.unknown.is_empty() || !self.unknown.touches(&FieldPath::from(path))
    }

    /// Calls `f` with each cell and its path.
    pub(crate) fn each_cell(&self, mut f: impl FnMut(&Path<'_>, &'a CellTemplate)) {
        for (index, cell) in self.spec().cells.templates.iter().enumerate() {
            f(&CELLS.item(index, &cell.name), cell);
        }
    }

    /// The etcds that the operator creates for cells.
    pub(crate) fn cell_etcds(&self) -> impl Iterator<Item = CellEtcd<'a>> {
        let is_managed = section_is_managed(self.spec(), ChildKind::MultiCell);
        cell_etcds(self.spec()).filter(move |_| is_managed)
    }

    /// The etcd that the operator creates for a cell.
    pub(crate) fn cell_etcd(&self, cell: &str) -> Option<CellEtcd<'a>> {
        self.cell_etcds().find(|etcd| etcd.cell.name == cell)
    }

    /// True if the shards of a table group are units.
    pub(crate) fn are_units(&self, database: &Database<'_>, group: &TableGroupSource<'_>) -> bool {
        !is_default_shard(group) || default_database(self.spec()) != Some(&*database.template.name)
    }

    /// True if several databases share the gateways of the cells, until a person chooses the one that keeps them.
    pub(crate) fn shares_gateways(&self) -> bool {
        behind_own_gateways(self.spec()).len() > 1
    }

    /// True if any shard of a database is a unit.
    pub(crate) fn has_units(&self, database: &Database<'_>) -> bool {
        database.groups.iter().any(|group| self.are_units(database, group))
    }

    /// A table group by the name of its database and its own.
    pub(crate) fn group(&self, database: &str, name: &str) -> Option<(&Database<'a>, &TableGroupSource<'a>)> {
        let database = self.databases.iter().find(|other| other.template.name == database)?;
        Some((database, database.group(name)?))
    }

    /// Namespace and name of the cluster. Each is empty if it is absent.
    pub(crate) fn identity(&self) -> (&'a str, &'a str) {
        let metadata = &self.cluster.metadata;
        (metadata.namespace.as_deref().unwrap_or_default(), metadata.name.as_deref().unwrap_or_default())
    }

    /// Calls `f` with each database and the path of its spec.
    pub(crate) fn each_database<'v>(&'v self, mut f: impl FnMut(&Path<'_>, &'v Database<'a>)) {
        for database in &self.databases {
            f(&database.path(), database);
        }
    }

    /// Calls `f` with each database that also existed before, and its previous version. If the old cluster had
    /// several with the same name, which another rule reports, the first one is used.
    pub(crate) fn each_kept_database(
        &self,
        old: &View<'a>,
        mut f: impl FnMut(&Path<'_>, &Database<'a>, &Database<'a>),
    ) {
        let mut before: HashMap<&str, &Database<'a>> =
            old.databases.iter().map(|database| (database.template.name.as_str(), database)).collect();
        self.each_database(|path, database| {
            if let Some(before) = before.remove(database.template.name.as_str()) {
                f(path, database, before);
            }
        });
    }

    /// All table groups, each with its database.
    pub(crate) fn groups(&self) -> impl Iterator<Item = (&Database<'a>, &TableGroupSource<'a>)> {
        self.databases.iter().flat_map(|database| database.groups.iter().map(move |group| (database, group)))
    }

    /// All pools, each with its database.
    pub(crate) fn pools(&self) -> impl Iterator<Item = (&Database<'a>, &PoolSource<'a>)> {
        self.groups().flat_map(|(database, group)| group.pools.iter().map(move |pool| (database, pool)))
    }

    /// Calls `f` with the written fields of each pool, in any form.
    pub(crate) fn each_written(&self, mut f: impl FnMut(&Path<'_>, WrittenPool<'a>)) {
        self.each_database(|path, database| {
            let exporter = database.template.spec.postgres_exporter.as_ref();
            let containers =
                shard_containers(exporter.is_some_and(|exporter| exporter.enabled == Some(true)));
            let spec = path.field("spec");
            if database.template.spec.is_short() {
                return f(
                    &spec,
                    WrittenPool {
                        pods: pods!(database.template.spec, containers),
                        claim: None,
                        postgres: None,
                        multi_pooler: None,
                        multipooler: None,
                    },
                );
            }
            let list = spec.field("pools");
            for (index, entry) in database.template.spec.pools.iter().enumerate() {
                let path = list.item(index, &entry.cell);
                for (role, member) in [("primary", &entry.primary), ("replica", &entry.replica)] {
                    if let Some(member) = member {
                        f(&path.field(role), WrittenPool::short(member, containers));
                    }
                }
            }
            database.each_full_pool(path, |path, pool| f(path, WrittenPool::full(pool, containers)));
        });
    }

    /// True if the name of a pool is known. A missing name is derived from cell and type.
    pub(crate) fn knows_name(&self, database: &Database<'_>, pool: &PoolSource<'_>) -> bool {
        let written = |group: usize, index: usize| {
            let pools = &database.template.spec.table_groups.get(group)?.shard_template.pools;
            pools.get(index)?.name.as_deref().filter(|name| !name.is_empty())
        };
        let knows = |field: &str| self.knows(database.entry_path(pool).field(field));
        self.unknown.is_empty()
            || match pool.origin {
                Origin::Pool { group, pool } if written(group, pool).is_some() => true,
                Origin::Pool { .. } => knows("name") && knows("type") && knows("cell"),
                _ => self.knows(database.cell_path(pool)),
            }
    }

    /// True if all fields are known that give a database its pools.
    pub(crate) fn knows_pools(&self, database: &Database<'_>) -> bool {
        let fields = ["spec.pools", "spec.tableGroups", "spec.instances", "spec.readReplicas", "spec.cells"];
        fields.iter().all(|field| self.knows(&database.path().field(field)))
    }

    /// Names of the databases.
    pub(crate) fn database_names(&self) -> BTreeSet<String> {
        self.databases.iter().map(|database| database.template.name.clone()).collect()
    }

    /// Names of the cells. None if any name is unknown.
    pub(crate) fn cell_names(&self) -> Option<BTreeSet<&'a str>> {
        let mut known = !self.unknown.covers(&FieldPath::from(&CELLS));
        self.each_cell(|path, _| known &= self.knows(&path.field("name")));
        known.then(|| self.spec().cells.templates.iter().map(|cell| cell.name.as_str()).collect())
    }
}

impl<'a> Database<'a> {
    /// A table group by name.
    pub(crate) fn group(&self, name: &str) -> Option<&TableGroupSource<'a>> {
        self.groups.iter().find(|group| group.name == name)
    }

    /// Names of the table groups.
    pub(crate) fn group_names(&self) -> BTreeSet<String> {
        self.groups.iter().map(|group| group.name.to_owned()).collect()
    }

    /// Calls `f` with each table group of the full form and its path.
    pub(crate) fn each_group(&self, database: &Path<'_>, mut f: impl FnMut(&Path<'_>, &'a TableGroup)) {
        let spec = database.field("spec");
        let list = spec.field("tableGroups");
        for (index, group) in self.template.spec.table_groups.iter().enumerate() {
            f(&list.item(index, &group.name), group);
        }
    }

    /// Calls `f` with each pool of the full form and its path.
    pub(crate) fn each_full_pool(&self, database: &Path<'_>, mut f: impl FnMut(&Path<'_>, &'a Pool)) {
        // In the full form, the groups of the view are those of the spec.
        let mut groups = self.groups.iter();
        self.each_group(database, |path, group| {
            let list = path.field("shardTemplate.pools");
            let sources = groups.next().map_or(&[][..], |group| &group.pools);
            for (index, (pool, source)) in group.shard_template.pools.iter().zip(sources).enumerate() {
                f(&list.item(index, &source.name), pool);
            }
        });
    }

    /// Path of the template.
    pub(crate) fn path(&self) -> Path<'_> {
        DATABASES.item(self.index, &self.template.name)
    }

    /// Path of the name of a table group. Without `tableGroups`, that of the database.
    pub(crate) fn group_path(&self, group: &TableGroupSource<'_>) -> FieldPath {
        let template = FieldPath::from(&self.path());
        match group.index {
            Some(index) => template.fields("spec.tableGroups").item(index, group.name).field("name"),
            None => template.field("name"),
        }
    }

    /// Path of a pool, or of the spec in the short form. Allocates, so rules should call this only for findings and for unknown values.
    pub(crate) fn pool_path(&self, pool: &PoolSource<'_>) -> FieldPath {
        let entry = self.entry_path(pool);
        match pool.origin {
            Origin::Primary { .. } => entry.field("primary"),
            Origin::Replica { .. } => entry.field("replica"),
            Origin::Pool { .. } | Origin::Short { .. } => entry,
        }
    }

    /// Path of the list with the pools of a table group, or of the number that stands for it.
    pub(crate) fn pools_path(&self, group: &TableGroupSource<'_>) -> FieldPath {
        let spec = FieldPath::from(&self.path()).field("spec");
        match group.index {
            Some(index) => spec.field("tableGroups").item(index, group.name).fields("shardTemplate.pools"),
            None => spec.field(if self.template.spec.is_short() { "instances" } else { "pools" }),
        }
    }

    /// Path of the durability policy, or of the number that implies it.
    pub(crate) fn policy_path(&self) -> FieldPath {
        let spec = &self.template.spec;
        let is_implied = spec.is_short() && spec.durability_policy.is_none();
        FieldPath::from(&self.path().field(if is_implied {
            "spec.instances"
        } else {
            "spec.durabilityPolicy"
        }))
    }

    /// Path of the number of a pool's instances.
    pub(crate) fn count_path(&self, pool: &PoolSource<'_>) -> FieldPath {
        self.pool_path(pool).field(match (pool.is_short(), pool.type_) {
            (true, PoolType::ReadOnly) => "readReplicas",
            (true, PoolType::Replica) => "instances",
            (false, _) => "replicas",
        })
    }

    /// Path of the cell of a pool.
    pub(crate) fn cell_path(&self, pool: &PoolSource<'_>) -> FieldPath {
        self.entry_path(pool).field(if pool.is_short() { "cells" } else { "cell" })
    }

    /// Path of the name of a pool, or of the cell from which it is derived.
    pub(crate) fn name_path(&self, pool: &PoolSource<'_>) -> FieldPath {
        match pool.origin {
            Origin::Pool { .. } => self.entry_path(pool).field("name"),
            _ => self.cell_path(pool),
        }
    }

    /// Path of the data volume of a pool.
    pub(crate) fn claim_path(&self, pool: &PoolSource<'_>) -> FieldPath {
        let block = self.block_path(pool, |member| member.data_volume_claim_template.is_some());
        if pool.is_short() { block } else { block.field("dataVolumeClaimTemplate") }
    }

    /// Path of the object that has the cell of a pool. In the `pools` form, this is the entry, and otherwise the pool
    /// itself.
    pub(crate) fn entry_path(&self, pool: &PoolSource<'_>) -> FieldPath {
        let template = self.path();
        let spec = template.field("spec");
        match pool.origin {
            Origin::Short { .. } => FieldPath::from(&spec),
            Origin::Primary { entry } | Origin::Replica { entry } => {
                FieldPath::from(&spec.field("pools").item(entry, pool.cell))
            }
            Origin::Pool { group, pool: index } => {
                let name = self.template.spec.table_groups.get(group).map_or("", |group| &group.name);
                let groups = spec.field("tableGroups");
                let group = groups.item(group, name);
                FieldPath::from(&group.field("shardTemplate.pools").item(index, &pool.name))
            }
        }
    }

    /// Path of the pool in which a block is written. A replica inherits a block that it lacks from the primary of its
    /// entry.
    pub(crate) fn block_path(
        &self,
        pool: &PoolSource<'_>,
        has_block: impl Fn(&ShortPool) -> bool,
    ) -> FieldPath {
        let replica = |entry: usize| self.template.spec.pools.get(entry)?.replica.as_ref();
        match pool.origin {
            Origin::Replica { entry } if !replica(entry).is_some_and(has_block) => {
                self.entry_path(pool).field("primary")
            }
            _ => self.pool_path(pool),
        }
    }
}
