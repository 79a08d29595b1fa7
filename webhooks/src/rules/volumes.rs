//! Rules for volume claims and their changes.

pub(super) mod classes;
#[cfg(test)]
mod tests;

use std::collections::{HashMap, HashSet};
use std::ptr;

use kube::api::ObjectMeta;
use multigres_crds::kind::ChildKind;
use multigres_crds::labels::{self, Component, Labels};
use multigres_crds::quantity::Quantity;
use multigres_crds::resolve::{
    Origin, PoolSource, TableGroupSource, backup_location, default_backup, default_values,
    section_is_managed, topology_is_managed,
};
use multigres_crds::v1alpha1::{AccessMode, Backup, StringMap, VolumeClaimTemplate};

use crate::document::path::{FieldPath, Path};
use crate::engine::child::{ChildSpec, ChildView};
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::{Database, View, etcd_path};
use crate::knowledge::lookup::{Claim, Known, Lookup};
use crate::lazy::Lazy;
use crate::report::{Reason, quote};

const ETCD: Path<'static> = Path::new("spec.globalTopoServer.managedSpec.dataVolumeClaimTemplate");
const TOPOLOGY: Path<'static> = Path::new("spec.globalTopoServer");
const DATABASES_MANAGED: Path<'static> = Path::new("spec.databases.managed");
const BACKUP: Path<'static> = Path::new("spec.backup");
const BACKUP_SIZE: Path<'static> = Path::new("spec.databases.backupVolumeSize");
const BACKUP_CLAIM: &str = "filesystem.volumeClaimTemplate";
/// The field of a pool with its volume claim.
const CLAIM: &str = "dataVolumeClaimTemplate";
const LIMIT: &str = "growUpTo";
/// Bytes of the largest volume.
const LARGEST: i64 = 100 << 50;

rule!(
    /// Every volume has a size above zero and up to 100Pi, and in a child an access mode. Its `growUpTo` is no smaller, and etcd has none.
    C13 = { claim: check_claim, backup: backup_claim }, cluster: claims_of_cluster, child: claims_of_child
);

fn backup_claim(path: &Path<'_>, backup: &Backup, report: &mut Reporter<'_>) {
    if let Some(filesystem) = &backup.filesystem {
        check_volume(
            &path.field(BACKUP_CLAIM),
            &filesystem.volume_claim_template,
            AccessMode::ReadWriteMany,
            report,
        );
    }
}

fn check_claim(path: &Path<'_>, claim: &VolumeClaimTemplate, report: &mut Reporter<'_>) {
    check_volume(path, claim, AccessMode::ReadWriteOnce, report);
}

/// Checks a volume. `usual` is the access mode that its use needs.
fn check_volume(path: &Path<'_>, claim: &VolumeClaimTemplate, usual: AccessMode, report: &mut Reporter<'_>) {
    if claim.access_modes.is_empty() {
        let message = format!("the volume has no access mode; use for example [\"{}\"]", usual.as_str());
        report.error(&path.field("accessModes"), Reason::Required, "", message);
    }
    let storage = path.size();
    let Some(size) = &claim.resources.requests.storage else {
        let message = "the volume has no size; use for example \"100Gi\"";
        return report.error(&storage, Reason::Required, "", message);
    };
    check_storage(&storage, size, report);
    let Some(limit) = &claim.grow_up_to else { return };
    let path = path.field(LIMIT);
    check_storage(&path, limit, report);
    if limit.value().is_some_and(|bytes| bytes.0 > 0 && Some(bytes) < size.value()) {
        let (limit, size) = (quote(&limit.0), quote(&size.0));
        report.error(
            &path,
            Reason::Invalid,
            &limit,
            format!("{limit} is less than the request; use {size} or more"),
        );
    }
}

fn check_growth(volumes: &impl Volumes, report: &mut Reporter<'_>) {
    volumes.each_volume(&mut |path, volume| {
        if volume.database().is_none() && volume.claim.grow_up_to.is_some() {
            let message = "the volumes of etcd do not grow by themselves; remove it";
            report.error(path().field(LIMIT), Reason::Forbidden, "", message);
        }
    });
}

fn claims_of_child(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    check_growth(&cx.new, report);
}

fn check_storage(path: &Path<'_>, size: &Quantity, report: &mut Reporter<'_>) {
    let problem = match size.value() {
        None if size.0.is_empty() => {
            "is empty; set for example \"100Gi\", or leave the whole claim out if it has a default"
        }
        None => "is not a quantity; use for example \"100Gi\"",
        Some(bytes) if bytes.0 <= 0 => "is not a volume size; use more than 0",
        Some(_) if size.bytes().is_none_or(|bytes| bytes > LARGEST) => {
            "is larger than any volume; use at most 100Pi"
        }
        Some(_) => return,
    };
    report.error(path, Reason::Invalid, &size.0, format!("{} {problem}", quote(&size.0)));
}

fn claims_of_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let databases = cx.new.spec().databases.as_ref();
    if let Some(size) = databases.and_then(|databases| databases.backup_volume_size.as_ref()) {
        check_storage(&BACKUP_SIZE, size, report);
    }
    check_growth(&cx.new, report);
    for (database, pool) in cx.new.pools() {
        let inherits = matches!(pool.origin, Origin::Replica { .. });
        let inherited = || database.entry_path(pool).field("primary").field(CLAIM);
        if pool.claim().is_some() || inherits && !cx.new.knows(inherited()) {
            continue;
        }
        let message = if inherits {
            "the pool needs a volume, and this entry has no primary to inherit one from; set its storage"
        } else {
            "the pool needs a volume; set its storage"
        };
        report.error(database.pool_path(pool).field(CLAIM), Reason::Required, "", message);
    }
}

rule!(
    /// A volume does not shrink, unless its PVCs are no larger than the request.
    U05 = cluster: shrinking, child: shrinking_of_child
);

fn shrinking(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    each_kept_volume(cx, |kept| {
        let is_default = ptr::eq(kept.new.claim, cx.new.default_backup_volume())
            || ptr::eq(kept.new.claim, cx.new.unshared_backup_volume());
        check_size(kept, is_default.then_some(&BACKUP_SIZE), report);
    });
}

fn shrinking_of_child(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    each_kept_volume_of_child(cx, |kept| check_size(kept, None, report));
}

/// `field` is the path of the size, if it is not in a claim.
fn check_size(kept: &KeptVolume<'_>, field: Option<&Path<'_>>, report: &mut Reporter<'_>) {
    let size = |volume: Volume<'_>| {
        let written = volume.claim.resources.requests.storage.as_ref()?;
        written.value().map(|bytes| (quote(&written.0), bytes))
    };
    let Some(((new_text, new_size), (old_text, old_size))) = size(kept.new).zip(size(kept.old)) else {
        return;
    };
    // The request may shrink if no existing volume is larger, so that a user can revert a failed growth.
    let fits = |claim: &Claim| {
        let capacity = claim.capacity.as_ref().and_then(Quantity::value);
        claim.bound && capacity.is_some_and(|capacity| capacity <= new_size)
    };
    let all_fit = || kept.claims() != Known::Yes(Vec::new()) && kept.all_claims(fits);
    if new_size < old_size && !all_fit() {
        let message = format!(
            "{new_text} is less than the current {old_text}, and a volume cannot shrink; use {old_text} or more"
        );
        let path = field.map_or_else(|| (kept.path)().size(), FieldPath::from);
        report.error(path, Reason::Forbidden, format!("{old_text} {new_text}"), message);
    }
}

/// A volume that exists both before and after an update.
pub(super) struct KeptVolume<'v> {
    pub new: Volume<'v>,
    pub old: Volume<'v>,
    path: ClaimPath<'v>,
    owner: ClaimOwner<'v>,
    lookup: &'v dyn Lookup,
}

/// The cluster that the volumes belong to.
#[derive(Clone, Copy)]
struct ClaimOwner<'v> {
    namespace: &'v str,
    cluster: &'v str,
}

impl KeptVolume<'_> {
    fn claims(&self) -> Known<Vec<Claim>> {
        self.new.claims(self.lookup, self.owner.namespace, self.owner.cluster)
    }

    /// True if the claims are known and every one passes `test` (also when there are none).
    fn all_claims(&self, test: impl Fn(&Claim) -> bool) -> bool {
        matches!(self.claims(), Known::Yes(claims) if claims.iter().all(test))
    }
}

pub(super) fn each_kept_volume(cx: &ClusterContext<'_>, f: impl FnMut(&KeptVolume<'_>)) {
    let Some(old) = &cx.old else { return };
    let ObjectMeta { namespace, name, .. } = &cx.new.cluster.metadata;
    let (namespace, cluster) =
        (namespace.as_deref().unwrap_or_default(), name.as_deref().unwrap_or_default());
    each_kept(&cx.new, old, ClaimOwner { namespace, cluster }, cx.lookup, f);
}

/// Calls `f` with each volume that the old cluster lacks. It may have claims from an earlier one.
pub(super) fn each_added_volume(cx: &ClusterContext<'_>, mut f: impl FnMut(Volume<'_>)) {
    let mut before = HashSet::new();
    if let Some(old) = &cx.old {
        old.each_volume(&mut |_, volume| {
            before.insert(volume.identity);
        });
    }
    cx.new.each_volume(&mut |_, volume| {
        if !before.contains(&volume.identity) {
            f(volume);
        }
    });
}

fn each_kept_volume_of_child(cx: &ChildContext<'_>, f: impl FnMut(&KeptVolume<'_>)) {
    let Some(old) = &cx.old else { return };
    let owner = ClaimOwner { namespace: cx.new.namespace, cluster: cx.new.spec.cluster() };
    each_kept(&cx.new, old, owner, cx.lookup, f);
}

fn each_kept<V: Volumes>(
    new: &V,
    old: &V,
    owner: ClaimOwner<'_>,
    lookup: &dyn Lookup,
    mut f: impl FnMut(&KeptVolume<'_>),
) {
    let mut before = HashMap::new();
    old.each_volume(&mut |_, volume| {
        before.insert(volume.identity, volume);
    });
    new.each_volume(&mut |path, new| {
        if let Some(&old) = before.get(&new.identity) {
            f(&KeptVolume { new, old, path, owner, lookup });
        }
    });
}

/// A volume, or the volumes of a pool's instances.
#[derive(Clone, Copy)]
pub(super) struct Volume<'v> {
    identity: VolumeIdentity<'v>,
    pub claim: &'v VolumeClaimTemplate,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum VolumeIdentity<'v> {
    Etcd {
        /// None for the global etcd.
        cell: Option<&'v str>,
    },
    Backup {
        database: &'v str,
        /// Table group and shard. None for the volumes of all shards.
        shard: Option<(&'v str, &'v str)>,
        name: Option<&'v str>,
    },
    Pool {
        database: &'v str,
        table_group: &'v str,
        /// The shard. None for the volumes of all shards.
        shard: Option<&'v str>,
        pool: &'v str,
    },
}

impl<'v> Volume<'v> {
    /// The database whose data is on the volume.
    pub fn database(&self) -> Option<&'v str> {
        match self.identity {
            VolumeIdentity::Pool { database, .. } | VolumeIdentity::Backup { database, .. } => Some(database),
            VolumeIdentity::Etcd { .. } => None,
        }
    }

    /// The cell whose etcd has the volume.
    pub fn cell(&self) -> Option<&'v str> {
        if let VolumeIdentity::Etcd { cell } = self.identity { cell } else { None }
    }

    /// The way to other volumes, if these cannot change.
    fn other_way(&self, is_single: bool) -> &'static str {
        match self.identity {
            VolumeIdentity::Pool { .. } if is_single => "restore the database to a new one",
            VolumeIdentity::Pool { .. } => "add a pool with such volumes",
            VolumeIdentity::Backup { .. } => "move the backups with another filesystem.name, or to a bucket",
            VolumeIdentity::Etcd { .. } => "keep the former value",
        }
    }

    /// True if the volume has the class that etcd and the backups of a cluster inherit.
    fn inherits_class(&self, view: &View<'_>) -> bool {
        let class = self.claim.storage_class_name.as_deref();
        !matches!(self.identity, VolumeIdentity::Pool { .. }) && class == view.spec().shared_class()
    }

    /// True for a backup volume.
    pub fn is_for_backups(&self) -> bool {
        matches!(self.identity, VolumeIdentity::Backup { .. })
    }

    /// The existing claims of the volume.
    pub fn claims(&self, lookup: &dyn Lookup, namespace: &str, cluster: &str) -> Known<Vec<Claim>> {
        let mut known = lookup.claims(namespace, &self.labels(cluster));
        if let (VolumeIdentity::Backup { .. }, Known::Yes(claims)) = (self.identity, &mut known) {
            // The claims of pools have the same labels, so remove them.
            claims.retain(|claim| claim.pool.is_none());
        }
        known
    }

    /// Labels of its claims.
    fn labels(&self, cluster: &str) -> StringMap {
        let labels = match self.identity {
            VolumeIdentity::Etcd { cell } => Labels::of_etcd(cluster, cell),
            VolumeIdentity::Backup { database, shard, .. } => {
                let labels = Labels::new(cluster, Component::MultiPooler).with(labels::DATABASE, database);
                match shard {
                    Some((table_group, shard)) => {
                        labels.with(labels::TABLE_GROUP, table_group).with(labels::SHARD, shard)
                    }
                    None => labels,
                }
            }
            VolumeIdentity::Pool { database, table_group, shard, pool } => {
                let labels = Labels::new(cluster, Component::MultiPooler)
                    .with(labels::DATABASE, database)
                    .with(labels::TABLE_GROUP, table_group)
                    .with(labels::POOL, pool);
                match shard {
                    Some(shard) => labels.with(labels::SHARD, shard),
                    None => labels,
                }
            }
        };
        labels.selector()
    }
}

/// The default volume of etcd.
static ETCD_VOLUME: Lazy<VolumeClaimTemplate> = Lazy::new(default_values::etcd_volume);

/// Initializes the default volumes before the first request.
pub(super) fn warm() {
    let _: (&VolumeClaimTemplate, &Backup) = (&ETCD_VOLUME, default_backup());
}

/// True if the operator manages the etcd. False if this is unknown.
pub(super) fn manages_topology(view: &View<'_>) -> bool {
    let knows = |field| view.knows(&TOPOLOGY.field(field));
    topology_is_managed(view.spec()) && knows("managed") && knows("external")
}

/// True if the operator manages the databases. False if this is unknown. When they become managed, other rules apply.
pub(super) fn manages_databases(view: &View<'_>) -> bool {
    section_is_managed(view.spec(), ChildKind::MultiShard) && view.knows(&DATABASES_MANAGED)
}

/// Computes the path of a volume's claim, or where it would be. Rules need it only for findings.
type ClaimPath<'p> = &'p dyn Fn() -> FieldPath;

/// An object that needs volumes.
pub(super) trait Volumes {
    /// Calls `visit` with each volume and its path, including inherited and default ones. Skips unknown volumes, and
    /// those of unmanaged sections.
    fn each_volume<'v>(&'v self, visit: &mut dyn FnMut(ClaimPath<'_>, Volume<'v>));
}

impl Volumes for View<'_> {
    fn each_volume<'v>(&'v self, visit: &mut dyn FnMut(ClaimPath<'_>, Volume<'v>)) {
        let spec = self.spec();
        let mut visit = |path: ClaimPath<'_>, volume: Volume<'v>| {
            if self.unknown().is_empty() || self.knows(path()) {
                visit(path, volume);
            }
        };
        if manages_topology(self) {
            let etcd = spec.global_topo_server.managed_spec.as_ref();
            let claim = etcd.and_then(|etcd| etcd.data_volume_claim_template.as_ref());
            let volume = Volume {
                identity: VolumeIdentity::Etcd { cell: None },
                claim: claim.unwrap_or(&ETCD_VOLUME),
            };
            visit(&|| FieldPath::from(&ETCD), volume);
        }
        for etcd in self.cell_etcds() {
            let claim = etcd.spec.data_volume_claim_template.as_ref().unwrap_or(&ETCD_VOLUME);
            let identity = VolumeIdentity::Etcd { cell: Some(&etcd.cell.name) };
            visit(&|| etcd_path(&etcd, CLAIM), Volume { identity, claim });
        }
        if !manages_databases(self) {
            return;
        }
        for (database, group) in self.groups() {
            for pool in &group.pools {
                let Some(volume) = pool_volume(database, group, pool) else { continue };
                if self.knows_name(database, pool) {
                    visit(&|| database.claim_path(pool), volume);
                }
            }
        }
        for database in &self.databases {
            let own = database.template.spec.backup.as_ref();
            let template = database.path();
            let path =
                if own.is_some_and(Backup::has_location) { template.field("spec.backup") } else { BACKUP };
            let name = backup_location(spec, &database.template.spec).volume_name();
            let identity = VolumeIdentity::Backup { database: &database.template.name, shard: None, name };
            if let Some(claim) = self.backup_volume(&database.template.spec) {
                visit(&|| FieldPath::from(&path.field(BACKUP_CLAIM)), Volume { identity, claim });
            }
        }
    }
}

impl Volumes for ChildView<'_> {
    fn each_volume<'v>(&'v self, visit: &mut dyn FnMut(ClaimPath<'_>, Volume<'v>)) {
        let spec = Path::new("spec");
        let mut visit = |path: ClaimPath<'_>, volume: Volume<'v>| {
            if self.unknown().is_empty() || self.knows(path()) {
                visit(path, volume);
            }
        };
        match self.spec {
            ChildSpec::TopoServer(server) => {
                let claim = &server.data_volume_claim_template;
                let volume =
                    Volume { identity: VolumeIdentity::Etcd { cell: server.cell.as_deref() }, claim };
                visit(&|| FieldPath::from(&spec.field(CLAIM)), volume);
            }
            ChildSpec::MultiShard(shard) => {
                let list = spec.field("pools");
                for (index, pool) in shard.pools.iter().enumerate() {
                    let identity = VolumeIdentity::Pool {
                        database: &shard.database,
                        table_group: &shard.table_group,
                        shard: Some(&shard.shard),
                        pool: &pool.name,
                    };
                    let volume = Volume { identity, claim: &pool.data_volume_claim_template };
                    visit(&|| FieldPath::from(&list.item(index, &pool.name).field(CLAIM)), volume);
                }
                let of_shard = Some((shard.table_group.as_str(), shard.shard.as_str()));
                let identity = VolumeIdentity::Backup {
                    database: &shard.database,
                    shard: of_shard,
                    name: shard.backup.volume_name(),
                };
                if let Some(volume) = backup_volume(identity, &shard.backup) {
                    visit(&|| FieldPath::from(&BACKUP.field(BACKUP_CLAIM)), volume);
                }
            }
            ChildSpec::MultiAdmin(_) | ChildSpec::MultiOrch(_) | ChildSpec::MultiCell(_) => {}
        }
    }
}

fn pool_volume<'v>(
    database: &'v Database<'_>,
    group: &'v TableGroupSource<'_>,
    pool: &'v PoolSource<'_>,
) -> Option<Volume<'v>> {
    let identity = VolumeIdentity::Pool {
        database: &database.template.name,
        table_group: group.name,
        shard: None,
        pool: &pool.name,
    };
    Some(Volume { identity, claim: pool.claim()? })
}

fn backup_volume<'v>(identity: VolumeIdentity<'v>, backup: &'v Backup) -> Option<Volume<'v>> {
    let claim = &backup.filesystem.as_ref()?.volume_claim_template;
    Some(Volume { identity, claim })
}
