//! Checks that all shards of a database are restored, each from its own counterpart, and to the same moment.

use std::collections::{BTreeMap, BTreeSet};

use multigres_crds::labels::{self, Component, Labels};
use multigres_crds::names;
use multigres_crds::resolve::{key_ranges, table_groups};
use multigres_crds::v1alpha1::{RestoreTarget, StringMap};

use super::Restore;
use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::ClusterContext;
use crate::engine::view::{Database, View};
use crate::knowledge::lookup::Claim;
use crate::report::{Reason, quote};
use crate::rules::text::{advice, count};

/// Number of shards of a database.
pub(super) fn total(database: &Database<'_>) -> i64 {
    database.groups.iter().map(|group| i64::from(group.shards)).sum()
}

/// Refuses the fields that can describe only one shard, if the database has several. Returns true if there are none.
pub(super) fn suits_all(path: &Path<'_>, restore: &Restore<'_>, report: &mut Reporter<'_>) -> bool {
    const TIME: &str = "use target.time, or no target";
    let total = total(restore.database);
    if total <= 1 {
        return true;
    }
    let from = restore.from;
    let RestoreTarget { lsn, name, backup, .. } = from.target.clone().unwrap_or_default();
    let claim = from.repository.as_ref().and_then(|repository| repository.claim.as_ref());
    let mut suits = true;
    for (field, value, what, remedy) in [
        ("target.lsn", lsn.as_ref(), "is a position in the WAL of one shard", TIME),
        ("target.name", name.as_ref(), "is a restore point of one shard", TIME),
        ("target.backup", backup.as_ref(), "is a backup of one shard", TIME),
        ("shard", from.shard.as_ref(), "would give every shard the same rows", "remove it"),
        (
            "repository.claim",
            claim.map(|claim| &claim.name),
            "has the backups of one shard",
            "remove repository, so that each shard finds the volume of its source by name",
        ),
    ] {
        let Some(value) = value else { continue };
        let database = quote(&restore.database.template.name);
        let message = format!("{} {what}, but {database} has {total} shards; {remedy}", quote(value));
        report.error(&path.field(field), Reason::Forbidden, value, message);
        suits = false;
    }
    suits
}

/// The number of shards in each table group of the source. None if this is unknown.
pub(super) fn of_source<'r>(restore: &'r Restore<'_>) -> Option<BTreeMap<&'r str, i32>> {
    let groups = table_groups(&restore.template()?.spec);
    (!groups.is_empty()).then(|| groups.iter().map(|group| (group.name, group.shards)).collect())
}

/// Compares the table groups with those in the spec of the source.
pub(super) fn match_the_source(path: &Path<'_>, restore: &Restore<'_>, report: &mut Reporter<'_>) {
    let Some(mut theirs) = of_source(restore) else { return };
    let source = restore.name();
    let mut refuse = |group: &str, message: String| report.error(path, Reason::Forbidden, group, message);
    for own in &restore.database.groups {
        let group = quote(own.name);
        let message = match (theirs.remove(own.name), &restore.from.shard) {
            (None, _) => {
                format!("{source} has no data in a table group {group}; add this group after the restore")
            }
            (Some(shards), Some(range)) => {
                let ranges = key_ranges(shards);
                if ranges.contains(range) {
                    continue;
                }
                let advice = advice("", ranges.iter().map(String::as_str));
                format!("table group {group} of {source} has no shard {}; {advice}", quote(range))
            }
            (Some(shards), None) if shards == own.shards => continue,
            (Some(shards), None) => format!(
                "table group {group} of {source} has {}, and a restore does not move rows between shards; set \
                 partitioning.shards to {shards}",
                count(shards, "shard")
            ),
        };
        refuse(own.name, message);
    }
    // With `shard`, the user asks for a part of the source.
    for (group, shards) in theirs.into_iter().filter(|_| restore.from.shard.is_none()) {
        let message = format!(
            "{source} also has the table group {}, and all shards are restored together; add it with {}",
            quote(group),
            count(shards, "shard")
        );
        refuse(group, message);
    }
}

fn claims(cx: &ClusterContext<'_>, labels: &StringMap) -> Vec<Claim> {
    cx.lookup.claims(cx.new.identity().0, labels).or_empty()
}

/// Compares the shards with the backup volumes of a source that no longer exists. Returns false if it has left none.
pub(super) fn match_retained_volumes(
    cx: &ClusterContext<'_>,
    path: &Path<'_>,
    restore: &Restore<'_>,
    report: &mut Reporter<'_>,
) -> bool {
    let (cluster, database) = restore.source;
    let labels = Labels::new(cluster, Component::MultiPooler).with(labels::DATABASE, database);
    let of_backups = claims(cx, &labels.selector()).into_iter().filter(|claim| claim.pool.is_none());
    let mut unused: BTreeSet<String> = of_backups.map(|claim| claim.name).collect();
    if unused.is_empty() {
        return false;
    }
    let (mut without, version) = (Vec::new(), restore.from.data_version.unwrap_or(1));
    for group in &restore.database.groups {
        for range in key_ranges(group.shards) {
            let shard = restore.from.shard.as_deref().unwrap_or(&range);
            if !unused
                .remove(&names::Shard { cluster, database, table_group: group.name, shard, version }.backup())
            {
                without.push(format!("{}/{shard}", group.name));
            }
        }
    }
    if let Some(shard) = without.first() {
        let message = format!(
            "{} has left no volume with backups of shard {shard}; use the table groups and numbers of shards that it had",
            restore.name()
        );
        report.error(path, Reason::NotFound, shard, message);
    } else if let Some(claim) = unused.first().filter(|_| restore.from.shard.is_none()) {
        // It may be that of a table group that was removed long ago.
        report.warn(format!(
            "no shard is restored from volume {}: add its table group, or name it in repository.claim",
            quote(claim)
        ));
    }
    true
}

/// Refuses updates after which only some shards of a database would come from its `restoreFrom`. Returns true if the
/// update is not one of them.
pub(super) fn stay_together(
    cx: &ClusterContext<'_>,
    path: &Path<'_>,
    (database, before): (&Database<'_>, &Database<'_>),
    old: &View<'_>,
    report: &mut Reporter<'_>,
) -> bool {
    let name = &database.template.name;
    let (from, former) = (&database.template.spec.restore_from, &before.template.spec.restore_from);
    if former.is_none() {
        return true;
    }
    let message = if from == former {
        let mut groups = database.groups.iter().map(|group| group.name);
        let added = groups.find(|group| before.groups.iter().all(|other| other.name != *group));
        added.filter(|_| old.may_have_data(name)).map(|group| {
            format!("would restore the new table group {} later than the others; remove it", quote(group))
        })
    } else {
        let (started, all) = started(cx, before);
        (0 < started && started < all).then(|| {
            format!(
                "cannot be changed or removed while {started} of {all} shards are restored; wait for the others, or \
                 restore into a database with another name"
            )
        })
    };
    message.map(|message| report.error(path, Reason::Forbidden, name, message)).is_none()
}

/// True if no shard is restored, because each has data volumes, for example those of an earlier cluster.
pub(crate) fn all_have_volumes(cx: &ClusterContext<'_>, database: &Database<'_>) -> bool {
    let labels = Labels::new(cx.new.identity().1, Component::MultiPooler)
        .with(labels::DATABASE, &database.template.name);
    // Most new databases have no claims, so do not look up each shard.
    if claims(cx, &labels.selector()).is_empty() {
        return false;
    }
    let (started, all) = started(cx, database);
    started > 0 && started == all
}

/// The number of shards whose instances have volumes, which they get after their restore, and that of all shards with
/// instances.
fn started(cx: &ClusterContext<'_>, database: &Database<'_>) -> (usize, usize) {
    let cluster = cx.new.cluster.metadata.name.as_deref().unwrap_or_default();
    let (mut started, mut all) = (0, 0);
    for group in database.groups.iter().filter(|group| group.instances() > 0) {
        for shard in &key_ranges(group.shards) {
            let shard = names::Shard {
                cluster,
                database: &database.template.name,
                table_group: group.name,
                shard,
                version: database.template.spec.version(),
            };
            let claims = claims(cx, &Labels::of_shard(&shard).selector());
            started += usize::from(claims.iter().any(|claim| claim.pool.is_some()));
            all += 1;
        }
    }
    (started, all)
}

#[cfg(test)]
mod tests;
