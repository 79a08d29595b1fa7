//! Rules for databases that are created from a backup.

mod libraries;
mod range;
mod shards;
#[cfg(test)]
mod tests;

use std::ptr;
use std::sync::Arc;

use multigres_crds::names;
use multigres_crds::resolve::{backup_location, key_ranges, table_groups};
use multigres_crds::v1alpha1::{
    BackupStatus, DataVersion, DatabaseTemplate, MultigresBackup, MultigresCluster, RestoreFrom,
    RestoreTarget, S3Backup, ShardBackup, Standing,
};

pub(crate) use self::libraries::W41;
pub(super) use self::libraries::preloaded;
use self::range::{Unreachable, begin_of, last_moment, offers_nothing, position, unreachable};
pub(super) use self::shards::all_have_volumes;
use crate::document::path::{FieldPath, Path};
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::{Database, View};
use crate::knowledge::footprint::paths_overlap;
use crate::knowledge::lookup::Known;
use crate::knowledge::versions::Way;
use crate::report::{Reason, quote};
use crate::rules::backups::disasters::may_come_back;
use crate::rules::images::PostgresImage;
use crate::rules::names::problem_with_database;
use crate::rules::requested_backups::{Missing, missing};
use crate::rules::standalone::is_key_range;
use crate::rules::versions::way;
use crate::rules::volumes::{Volumes, manages_databases};

const NANOS: i128 = 1_000_000_000;

/// A database that is created from a backup.
struct Restore<'c> {
    database: &'c Database<'c>,
    from: &'c RestoreFrom,
    /// Cluster and database of the source.
    source: (&'c str, &'c str),
    /// The source cluster, if it exists and is known.
    cluster: Option<Arc<MultigresCluster>>,
}

impl Restore<'_> {
    fn template(&self) -> Option<&DatabaseTemplate> {
        self.cluster.as_ref()?.spec.database(self.source.1)
    }

    /// The backups that all shards of the source have, according to its cluster's status. None if only one of several
    /// is restored, which may have more.
    fn backups(&self) -> Option<&BackupStatus> {
        let is_part = self.from.shard.is_some()
            && shards::of_source(self).is_some_and(|groups| groups.values().copied().ne([1]));
        let status = self.cluster.as_ref()?.status.as_ref().filter(|_| !is_part && self.reads_present())?;
        status.databases.get(self.source.1)?.backup.as_ref()
    }

    /// The data versions of the source, as far as its status lists them.
    fn versions(&self) -> &[DataVersion] {
        let status = self.cluster.as_ref().and_then(|it| it.status.as_ref()?.databases.get(self.source.1));
        status.map_or(&[], |status| &status.data_versions)
    }

    /// False if it names another data version than the one that the status of its source describes.
    fn reads_present(&self) -> bool {
        let present =
            self.versions().first().map(|it| it.number).or_else(|| Some(self.template()?.spec.version()));
        self.from.data_version.is_none_or(|version| Some(version) == present)
    }

    /// The parts of a MultigresBackup that are restored, one for each shard.
    fn parts<'b>(&self, backup: &'b MultigresBackup) -> impl Iterator<Item = &'b ShardBackup> {
        backup.status.iter().flat_map(|status| &status.shards).filter(move |part| {
            self.from.shard.as_ref().is_none_or(|shard| *shard == part.shard)
                && self.database.groups.iter().any(|group| group.name == part.table_group)
        })
    }

    /// Name of the source in messages.
    fn name(&self) -> String {
        quote(&format!("{}/{}", self.source.0, self.source.1))
    }
}

/// Calls `f` with each database that will be restored and has no data yet, and its path.
fn each_restore(cx: &ClusterContext<'_>, mut f: impl FnMut(&Path<'_>, &Restore<'_>)) {
    if !manages_databases(&cx.new) {
        return;
    }
    let meta = &cx.new.cluster.metadata;
    let (namespace, own) =
        (meta.namespace.as_deref().unwrap_or_default(), meta.name.as_deref().unwrap_or_default());
    cx.new.each_database(|path, database| {
        let DatabaseTemplate { name, spec } = database.template;
        let Some(from) = spec.restore_from.as_deref() else { return };
        let path = path.field("spec.restoreFrom");
        let is_new =
            || !cx.old.as_ref().is_some_and(|old| has_data(old, name)) && !all_have_volumes(cx, database);
        if !cx.new.knows(&path) || !way(cx, name).map_or_else(is_new, |way| way == Way::Restore) {
            return;
        }
        let source = from.source(own, name);
        let is_named = from.repository.is_none();
        let cluster = is_named.then(|| cx.lookup.cluster(namespace, source.0)).flatten();
        let stored =
            || Some(Arc::new(cx.old.as_ref().filter(|_| is_named && source == (own, name))?.cluster.clone()));
        let cluster = stored().or(cluster);
        f(&path, &Restore { database, from, source, cluster });
    });
}

/// True unless a database is new, or is known never to have had data.
fn has_data(old: &View<'_>, name: &str) -> bool {
    old.databases.iter().any(|database| database.template.name == name) && old.may_have_data(name)
}

rule!(
    /// A restore names an existing source with the same shards, and a time to which all of them can be restored.
    R01 = { restore: one_moment }, cluster: source_is_there
);

fn one_moment(path: &Path<'_>, from: &RestoreFrom, report: &mut Reporter<'_>) {
    if let Some(shard) = from.shard.as_ref().filter(|shard| !is_key_range(shard)) {
        let message = format!("{} is not a key range; use for example \"0-inf\"", quote(shard));
        report.error(&path.field("shard"), Reason::Invalid, shard, message);
    }
    if let Some(repository) = &from.repository
        && repository.s3.is_some() == repository.claim.is_some()
    {
        let message = "must have one location; set either s3 or claim";
        report.error(&path.field("repository"), Reason::Invalid, "", message);
    }
    legal_repository(path, from, report);
    let Some(target) = &from.target else { return };
    let path = path.field("target");
    let RestoreTarget { time, lsn, name, backup } = target;
    let set = [time.is_some(), lsn.is_some(), name.is_some(), backup.is_some()];
    if set.into_iter().filter(|is_set| *is_set).count() > 1 {
        report.error(
            &path,
            Reason::Invalid,
            "",
            "names several moments; keep one of time, lsn, name and backup",
        );
    }
    if let Some(lsn) = lsn.as_ref().filter(|lsn| position(lsn).is_none()) {
        let message = format!("{} is not a WAL position; use for example \"0/3000000\"", quote(lsn));
        report.error(&path.field("lsn"), Reason::Invalid, lsn, message);
    }
    // With such a name, PostgreSQL could not read its configuration.
    if let Some(name) = name.as_ref().filter(|name| name.contains(char::is_control)) {
        let message = format!("{} has a control character; remove it", quote(name));
        report.error(&path.field("name"), Reason::Invalid, name, message);
    }
    if let Some(backup) = backup.as_ref().filter(|backup| begin_of(backup).is_none()) {
        let message = format!(
            "{} is not a backup; use a backupId from the status of a MultigresBackup, for example \"20261130-020003F\"",
            quote(backup)
        );
        report.error(&path.field("backup"), Reason::Invalid, backup, message);
    }
}

/// Checks the names that lead to the repository: the directory on a volume, or those in the keys of a bucket.
fn legal_repository(path: &Path<'_>, from: &RestoreFrom, report: &mut Reporter<'_>) {
    let Some(repository) = &from.repository else { return };
    let directory = repository.claim.as_ref().and_then(|claim| claim.path.as_ref());
    if let Some(directory) = directory.filter(|directory| !is_on_volume(directory)) {
        let message = format!(
            "{} is not a directory of the volume; use names separated by single '/'",
            quote(directory)
        );
        report.error(&path.field("repository.claim.path"), Reason::Invalid, directory, message);
    }
    let cluster = from.cluster.as_ref().filter(|_| repository.s3.is_some());
    if let Some(cluster) = cluster.filter(|cluster| !names::is_dns_label(cluster)) {
        let message = format!(
            "{} is not a possible name of a cluster; use the name of the cluster that made the backups",
            quote(cluster)
        );
        report.error(&path.field("cluster"), Reason::Invalid, cluster, message);
    }
    if let Some(database) = from.database.as_ref().filter(|_| repository.s3.is_some())
        && let Some(message) = problem_with_database(database)
    {
        report.error(&path.field("database"), Reason::Invalid, database, message);
    }
}

/// True if pgBackRest accepts the directory, and its path does not begin outside of the volume.
fn is_on_volume(directory: &str) -> bool {
    let directory = directory.trim_matches('/');
    !directory.contains("//") && directory.split('/').next() != Some("..")
}

fn source_is_there(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let namespace = cx.new.cluster.metadata.namespace.as_deref().unwrap_or_default();
    each_restore(cx, |path, restore| {
        let (cluster, database) = restore.source;
        if !shards::suits_all(path, restore, report) {
            return;
        }
        let DatabaseTemplate { name, spec } = restore.database.template;
        let is_own = restore.source == (cx.new.identity().1, name) && spec.version() > 1;
        // The manifest of restored data finds that data again.
        if is_own && restore.cluster.is_none() && may_come_back(cx.new.spec(), spec) {
            return;
        }
        let is_kept = |version| {
            restore.versions().iter().any(|it| it.number == version && it.standing != Some(Standing::Next))
        };
        if let Some(version) = restore.from.data_version
            && restore.cluster.as_ref().is_some_and(|it| it.status.is_some())
            && !restore.reads_present()
            && !is_kept(version)
        {
            let message =
                format!("{} keeps no version {version}; see dataVersions in its status", restore.name());
            return report.error(&path.field("dataVersion"), Reason::NotFound, version, message);
        }
        if restore.from.repository.is_none() {
            let missing = missing(cx.lookup, namespace, cluster, database);
            if !missing.is_empty() && !shards::match_retained_volumes(cx, path, restore, report) {
                for Missing { field, name, message } in missing {
                    // After a disaster, the source may be gone for good.
                    if may_come_back(cx.new.spec(), &restore.database.template.spec) {
                        report.warn_of(&FieldPath::from(&path.field(field)), message);
                    } else {
                        report.error(&path.field(field), Reason::NotFound, name, message);
                    }
                }
                return;
            }
            shards::match_the_source(path, restore, report);
        }
        let target = restore.from.target.clone().unwrap_or_default();
        let name = quote(&restore.database.template.name);
        if target.time.is_none() && target.backup.is_none() && offers_nothing(restore) {
            report.warn(format!("{name}: the restore may fail or lack commits; see BackedUp of its source"));
        }
        if let Some(end) = last_moment(restore).filter(|_| target == RestoreTarget::default()) {
            report.warn(format!(
                "{name}: its source can be restored only up to {end}; set restoreFrom.target.time"
            ));
        }
        for Unreachable { field, value, message } in unreachable(cx, restore, &target) {
            report.error(&path.field(field), Reason::Invalid, value, message);
        }
    });
}

rule!(
    /// A restored database does not store its backups in the repository of its source.
    R02 = cluster: repositories_are_apart
);

fn repositories_are_apart(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let own = cx.new.cluster.metadata.name.as_deref().unwrap_or_default();
    each_restore(cx, |path, restore| {
        let DatabaseTemplate { name, spec } = restore.database.template;
        let Some(repository) = &restore.from.repository else {
            if restore.source == (own, name.as_str()) && spec.version() == 1 {
                let message = "names the new database itself; name the source, or use backup.ifExists: Restore for its own backups";
                report.error(path, Reason::Invalid, restore.name(), message);
            }
            return;
        };
        let location = backup_location(cx.new.spec(), spec);
        if let Some(claim) = repository.claim.as_ref().filter(|_| location.s3.is_none())
            && is_own_volume(&cx.new, restore.database, &claim.name)
        {
            let message = format!(
                "{} holds the backups to restore, and the new database would store its own there too; give the new \
                 database or cluster another name",
                quote(&claim.name)
            );
            report.error(&path.field("repository.claim"), Reason::Forbidden, &claim.name, message);
        }
        let Some((theirs, ours)) = repository.s3.as_ref().zip(location.s3.as_ref()) else { return };
        let namespace = cx.new.identity().0;
        let is_same_server = theirs.server(namespace) == ours.server(namespace);
        let (theirs, ours) = (place(theirs, restore.source), place(ours, (own, name)));
        // Each data version has its own place.
        if is_same_server && paths_overlap(&theirs, &ours) && !(theirs == ours && spec.version() > 1) {
            let advice = if theirs == ours {
                "to go on with them, replace restoreFrom by backup.ifExists: Restore; for a copy, use another name or keyPrefix"
            } else {
                "give the new database another name, or a backup.s3 with another keyPrefix"
            };
            let message = format!(
                "{} holds the backups to restore, and the new database would store its own in {}; {advice}",
                quote(&theirs),
                quote(&ours)
            );
            report.error(&path.field("repository.s3"), Reason::Forbidden, &theirs, message);
        }
    });
}

/// True if a claim is the one on which a shard of a database has its backups.
pub(super) fn is_own_volume(view: &View<'_>, database: &Database<'_>, claim: &str) -> bool {
    let (cluster, volume) =
        (view.identity().1, backup_location(view.spec(), &database.template.spec).volume_name());
    let version = database.template.spec.version();
    database.groups.iter().any(|group| {
        key_ranges(group.shards).iter().any(|shard| {
            let (database, table_group) = (database.template.name.as_str(), group.name);
            let names = names::Shard { cluster, database, table_group, shard, version };
            volume.map_or_else(|| names.base(), |name| names.volume_base(name)).backup() == claim
        })
    })
}

/// Path of a database's backups on their server.
fn place(s3: &S3Backup, (cluster, database): (&str, &str)) -> String {
    format!("{}/{}", s3.bucket, s3.prefix(cluster, database))
}

rule!(
    /// A backup replaces data only with a new `dataVersion`. All shards are restored together.
    R03 = cluster: data_is_kept
);

fn data_is_kept(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let managed = manages_databases(&cx.new);
    let Some(old) = cx.old.as_ref().filter(|old| managed && manages_databases(old)) else { return };
    cx.new.each_kept_database(old, |path, database, before| {
        let (name, from) = (&database.template.name, &database.template.spec.restore_from);
        let path = path.field("spec.restoreFrom");
        let former = &before.template.spec.restore_from;
        let version = database.template.spec.version();
        if !old.knows(&path)
            || version != before.template.spec.version()
            || !shards::stay_together(cx, &path, (database, before), old, report)
        {
            return;
        }
        if from.is_none() || from == former {
            return;
        }
        // Without a restore to wait for, its instances were created at once.
        let is_made = former.is_none() && old.spec().paused != Some(true);
        let problem = match (old.may_have_data(name), is_made) {
            (true, _) => "has data",
            (false, true) => "has volumes already",
            (false, false) => return,
        };
        let highest = old.cluster.status.as_ref().and_then(|it| it.databases.get(name)?.highest_data_version);
        let next = highest.unwrap_or(version).max(version) + 1;
        let message = if old.may_have_data(name) {
            format!("{} {problem}; to replace it, also set dataVersion: {next}", quote(name))
        } else {
            format!("{} {problem}; add a database with another name and this restoreFrom", quote(name))
        };
        report.error(&path, Reason::Forbidden, name, message);
    });
}

rule!(
    /// The data volumes of a restored database are larger than the backup.
    R04 = cluster: backup_fits
);

fn backup_fits(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    each_restore(cx, |_, restore| {
        let Some(backup) = newest(cx, restore) else { return };
        cx.new.each_volume(&mut |path, volume| {
            let group = restore.database.groups.iter().find(|group| {
                let mut claims = group.pools.iter().filter_map(|pool| pool.claim());
                claims.any(|claim| ptr::eq(claim, volume.claim))
            });
            // A volume that may grow begins with the size of its source.
            let limit = volume.claim.grow_up_to.as_ref().filter(|_| restore.template().is_some());
            let storage = limit
                .or(volume.claim.resources.requests.storage.as_ref())
                .filter(|_| !volume.is_for_backups());
            let Some((group, storage)) = group.zip(storage) else { return };
            let parts = restore.parts(&backup).filter(|part| part.table_group == group.name);
            let Some(needed) = parts.filter_map(|part| part.size_bytes).max() else { return };
            if storage.value().is_some_and(|bytes| bytes.0 <= i128::from(needed) * NANOS) {
                let message = format!(
                    "{} is too small: the data of {} takes {}; use a larger volume",
                    quote(&storage.0),
                    restore.name(),
                    size(needed)
                );
                report.error(
                    if limit.is_some() { path().field("growUpTo") } else { path().size() },
                    Reason::Invalid,
                    &storage.0,
                    message,
                );
            }
        });
    });
}

/// The newest recorded backup of the source that started before the target.
fn newest(cx: &ClusterContext<'_>, restore: &Restore<'_>) -> Option<Arc<MultigresBackup>> {
    let target = restore.from.target.as_ref();
    let time = target.and_then(|target| target.time.as_ref()).map(|time| time.0);
    let lsn = target.and_then(|target| position(target.lsn.as_deref()?));
    let end = |backup: &MultigresBackup| {
        let status = backup.status.as_ref().filter(|status| status.is_complete())?;
        let end = status.completion_time.as_ref()?.0;
        let stops = restore.parts(backup).filter_map(|shard| position(shard.stop_lsn.as_deref()?));
        let is_before = time.is_none_or(|time| end <= time) && lsn.is_none_or(|lsn| stops.max() <= Some(lsn));
        is_before.then_some(end)
    };
    let is_meant = |backup: &Arc<MultigresBackup>| {
        let id = target.and_then(|target| target.backup.as_ref());
        id.is_none() || restore.parts(backup).any(|part| part.backup_id.as_ref() == id)
    };
    let known = records(cx, restore)?
        .into_iter()
        .filter(|backup| restore.from.repository.is_none() && is_meant(backup));
    known
        .filter_map(|backup| Some((end(&backup)?, backup)))
        .max_by_key(|(end, _)| *end)
        .map(|(_, backup)| backup)
}

/// The MultigresBackups of the source. None if they are unknown.
fn records(cx: &ClusterContext<'_>, restore: &Restore<'_>) -> Option<Vec<Arc<MultigresBackup>>> {
    let namespace = cx.new.cluster.metadata.namespace.as_deref()?;
    let (cluster, database) = restore.reads_present().then_some(restore.source)?;
    match cx.lookup.backups(namespace, cluster, database) {
        Known::Yes(backups) => Some(backups),
        Known::NotYet => None,
    }
}

/// Formats a number of bytes with the largest suitable unit.
fn size(bytes: i64) -> String {
    let units = [("GiB", 30), ("MiB", 20), ("KiB", 10)];
    let unit = units.iter().find(|(_, bits)| bytes >> bits > 0);
    unit.map_or_else(|| format!("{bytes} bytes"), |(unit, bits)| format!("{} {unit}", bytes >> bits))
}

rule!(
    /// A restored database has the same major version of PostgreSQL as its backup.
    R05 = cluster: major_is_the_same
);

fn major_is_the_same(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    each_restore(cx, |path, restore| {
        let Some((template, cluster)) = restore.template().zip(restore.cluster.as_ref()) else { return };
        let source = table_groups(&template.spec);
        let Some(theirs) = source.iter().flat_map(|group| &group.pools).next() else { return };
        let read = restore
            .versions()
            .iter()
            .find(|it| restore.from.data_version.is_none_or(|version| it.number == version));
        let of_spec = PostgresImage::of(&cluster.spec, &template.spec, theirs);
        let theirs =
            read.filter(|it| it.image != of_spec.name).map_or(of_spec, |it| PostgresImage::named(&it.image));
        let spec = &restore.database.template.spec;
        let pools = restore.database.groups.iter().flat_map(|group| &group.pools);
        let ours = pools
            .map(|pool| PostgresImage::of(cx.new.spec(), spec, pool))
            .find(|ours| theirs.major().zip(ours.major()).is_some_and(|(theirs, ours)| theirs != ours));
        if let Some(ours) = ours {
            let message = format!(
                "{} runs {}, whose data {} cannot read; use an image of the same major version",
                restore.name(),
                quote(theirs.name),
                quote(ours.name)
            );
            report.error(path, Reason::Forbidden, ours.name, message);
        }
    });
}

rule!(
    /// A restore is announced: its backup, its target, and that the source is only read.
    W21 = cluster: restores_are_told
);

fn restores_are_told(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    each_restore(cx, |_, restore| {
        let target = restore.from.target.clone().unwrap_or_default();
        // Only the WAL shows which backups are from before a restore point.
        let backup = newest(cx, restore).filter(|_| target.name.is_none());
        let unknown = match &target {
            RestoreTarget { backup: Some(id), .. } => quote(id),
            target if *target == RestoreTarget::default() => "the newest backup".to_owned(),
            _ => "the last backup before the target".to_owned(),
        };
        let found = backup.as_ref().and_then(|backup| {
            let part = restore.parts(backup).next()?;
            Some(format!("{} ({})", part.backup_id.as_ref()?, size(part.size_bytes.unwrap_or_default())))
        });
        let wal = match target {
            RestoreTarget { time: Some(time), .. } => format!(" and WAL up to {}", time.0),
            RestoreTarget { lsn: Some(lsn), .. } => format!(" and WAL up to {lsn}"),
            RestoreTarget { name: Some(name), .. } => format!(" and WAL up to {}", quote(&name)),
            RestoreTarget { backup: Some(_), .. } => String::new(),
            RestoreTarget { .. } => " and all WAL".to_owned(),
        };
        let name = quote(&restore.database.template.name);
        let backup = match shards::total(restore.database) {
            ..=1 => found.unwrap_or(unknown),
            total => format!("a backup of each of {total} shards"),
        };
        report.warn(format!("{name}: restored from {backup}{wal}; the source is only read"));
        if restore.database.template.spec.version() == 1 {
            report.warn(format!(
                "{name}: after the restore, its passwords are those of this cluster, not of the source"
            ));
        }
    });
}
