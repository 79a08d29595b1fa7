//! Determines the targets to which a source can be restored, from the status of its cluster and its MultigresBackups.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use k8s_openapi::jiff::civil::DateTime;
use k8s_openapi::jiff::tz::TimeZone;
use multigres_crds::v1alpha1::{RecoverableRange, RestoreTarget, ShardBackup};

use super::{Restore, records};
use crate::engine::rule::ClusterContext;
use crate::knowledge::lookup::Known;
use crate::report::quote;

/// Maximum number of full backups in a status, which lists the latest ones.
const MOST_LISTED: usize = 100;

/// A part of a target to which a source cannot be restored.
pub(super) struct Unreachable {
    /// Path of the field below `restoreFrom`.
    pub field: &'static str,
    pub value: String,
    pub message: String,
}

/// The parts of a target to which a source cannot be restored. Empty if it can, or if this is unknown.
pub(super) fn unreachable(
    cx: &ClusterContext<'_>,
    restore: &Restore<'_>,
    target: &RestoreTarget,
) -> Vec<Unreachable> {
    let now = cx.lookup.now();
    let time = target.time.as_ref().and_then(|time| {
        let message = out_of_range(restore, time.0, &now)?;
        Some(Unreachable { field: "target.time", value: time.0.to_string(), message })
    });
    let lsn = target.lsn.as_ref().and_then(|lsn| {
        let message = before_first_backup(cx, restore, lsn)?;
        Some(Unreachable { field: "target.lsn", value: lsn.clone(), message })
    });
    let backup = target.backup.as_ref().and_then(|id| {
        let message = no_such_backup(cx, restore, id, &now)?;
        Some(Unreachable { field: "target.backup", value: id.clone(), message })
    });
    [time, lsn, backup].into_iter().flatten().collect()
}

/// Explains why a source cannot be restored to a time. None if it can, or if this is unknown.
fn out_of_range(restore: &Restore<'_>, time: Timestamp, now: &Known<Timestamp>) -> Option<String> {
    let ranges = ranges(restore);
    let previous = ranges.iter().rfind(|range| range.from.0 <= time);
    let next = ranges.iter().find(|range| range.from.0 > time);
    let problem = match (previous, next) {
        _ if is_future(time, now) => "in the future",
        (None, None) if offers_nothing(restore) => {
            let name = restore.name();
            return Some(format!("no time of {name} can be restored now; see its condition BackedUp"));
        }
        (None, None) => return None,
        (Some(range), _) if range.until.as_ref().is_none_or(|until| time <= until.0) => return None,
        (None, Some(_)) => "before the earliest moment that can be restored",
        (Some(_), Some(_)) => "in a gap of the WAL archive",
        (Some(_), None) => "after the last moment that can be restored",
    };
    let nearest: Vec<String> = previous.into_iter().chain(next).map(in_words).collect();
    let advice = if nearest.is_empty() {
        "use an earlier one".to_owned()
    } else {
        format!("{} can be restored to any moment {}", restore.name(), nearest.join(", or "))
    };
    let former = restore
        .versions()
        .iter()
        .find(|it| it.standing == Some(multigres_crds::v1alpha1::Standing::Former) && previous.is_none());
    let former = former
        .map_or_default(|it| format!(", and its former data with restoreFrom.dataVersion: {}", it.number));
    Some(format!("{time} is {problem}; {advice}{former}"))
}

/// True if a source has or had backups, but no time can be restored from them.
pub(super) fn offers_nothing(restore: &Restore<'_>) -> bool {
    restore.backups().is_some_and(|backups| backups.last_successful.is_some()) && ranges(restore).is_empty()
}

/// The times to which a source can be restored, oldest first. An older operator wrote only `earliestRecoverable`.
fn ranges(restore: &Restore<'_>) -> Vec<RecoverableRange> {
    let Some(backups) = restore.backups() else { return Vec::new() };
    match &backups.earliest_recoverable {
        Some(from) if backups.recoverable.is_empty() => {
            vec![RecoverableRange { from: from.clone(), until: None }]
        }
        _ => backups.recoverable.clone(),
    }
}

fn in_words(range: &RecoverableRange) -> String {
    let until = range.until.as_ref().map_or_else(|| "now".to_owned(), |until| until.0.to_string());
    format!("from {} to {until}", range.from.0)
}

/// The clock of the operator has whole seconds.
fn is_future(time: Timestamp, now: &Known<Timestamp>) -> bool {
    matches!(now, Known::Yes(now) if time.as_second() > now.as_second())
}

/// The last time to which a source can be restored. None if it is the present, or unknown.
pub(super) fn last_moment(restore: &Restore<'_>) -> Option<Timestamp> {
    Some(restore.backups()?.recoverable.last()?.until.as_ref()?.0)
}

/// Explains why a source cannot be restored to a position. None if it can, or if this is unknown.
fn before_first_backup(cx: &ClusterContext<'_>, restore: &Restore<'_>, lsn: &str) -> Option<String> {
    let target = position(lsn)?;
    let recorded = full_backups(cx, restore)?;
    let end = |backup: &ShardBackup| {
        let lsn = backup.stop_lsn.clone()?;
        Some((position(&lsn)?, lsn))
    };
    let ends: Option<Vec<(u64, String)>> = recorded.iter().map(end).collect();
    let (_, earliest) = ends?.into_iter().min().filter(|(earliest, _)| target < *earliest)?;
    Some(format!(
        "{} is before the oldest backup that is kept; {} can be restored to any position from {earliest} on",
        quote(lsn),
        restore.name()
    ))
}

/// Explains why a source has no such backup. None if it has, or if this is unknown.
fn no_such_backup(
    cx: &ClusterContext<'_>,
    restore: &Restore<'_>,
    id: &str,
    now: &Known<Timestamp>,
) -> Option<String> {
    if is_future(begin_of(id)?, now) {
        return Some(format!("{} is in the future; use an earlier backup", quote(id)));
    }
    // The name of a backup that builds on another one begins with that of the full one. Names sort by time.
    let full = id.split('_').next()?;
    if let Some(kept) = full_backups(cx, restore) {
        let ids = || kept.iter().filter_map(|backup| backup.backup_id.as_deref());
        // A newer backup may not be recorded yet.
        let newest = ids().max().filter(|newest| full < *newest && !ids().any(|known| known == full))?;
        let (id, newest) = (quote(id), quote(newest));
        return Some(format!("{id} is not a backup of {}; its newest full one is {newest}", restore.name()));
    }
    // A name has the start of a backup, and the status its end. So only a later backup proves that this one is gone.
    let Time(oldest) = kept_ends(restore)?.last()?;
    let is_proof = |backup: &ShardBackup| {
        backup.backup_id.as_deref() > Some(full)
            && backup.completion_time.as_ref().is_some_and(|end| end.0 <= *oldest)
    };
    recorded_full_backups(cx, restore)?.iter().any(is_proof).then(|| {
        format!(
            "{} is before the oldest backup that is kept; use one that ended at {oldest} or later",
            quote(id)
        )
    })
}

/// The ends of the full backups that a source keeps, the latest first. None unless its status lists all of them.
fn kept_ends<'r>(restore: &'r Restore<'_>) -> Option<&'r [Time]> {
    let ends = restore.backups()?.full.as_slice();
    (1..MOST_LISTED).contains(&ends.len()).then_some(ends)
}

/// The full backups of a source according to its MultigresBackups, including expired ones.
fn recorded_full_backups(cx: &ClusterContext<'_>, restore: &Restore<'_>) -> Option<Vec<ShardBackup>> {
    let is_full = |backup: &&ShardBackup| backup.backup_id.as_ref().is_some_and(|id| id.ends_with('F'));
    let records = records(cx, restore)?;
    let shards = records.iter().filter_map(|record| record.status.as_ref()).flat_map(|status| &status.shards);
    Some(shards.filter(is_full).cloned().collect())
}

/// The full backups that a source keeps. None unless all are recorded. Some have no MultigresBackup, for example the
/// first one, which Multigres takes itself.
fn full_backups(cx: &ClusterContext<'_>, restore: &Restore<'_>) -> Option<Vec<ShardBackup>> {
    let (ends, recorded) = (kept_ends(restore)?, recorded_full_backups(cx, restore)?);
    let ended_at =
        |end: &Time| recorded.iter().find(|backup| backup.completion_time.as_ref() == Some(end)).cloned();
    ends.iter().map(ended_at).collect()
}

/// A position in the log, such as `0/3000000`, as a number.
pub(super) fn position(lsn: &str) -> Option<u64> {
    let half = |half: &str| {
        let is_hexadecimal = (1..=8).contains(&half.len()) && half.bytes().all(|c| c.is_ascii_hexdigit());
        u64::from_str_radix(half, 16).ok().filter(|_| is_hexadecimal)
    };
    let (high, low) = lsn.split_once('/')?;
    Some((half(high)? << 32) | half(low)?)
}

/// Start time of a backup, from its name. This is `20261130-020003F`, or `20261130-020003F_20261201-020003I` if it
/// builds on another one.
pub(super) fn begin_of(backup: &str) -> Option<Timestamp> {
    let time = |text: &str| {
        let time = DateTime::strptime("%Y%m%d-%H%M%S", text).ok()?;
        Some(time.to_zoned(TimeZone::UTC).ok()?.timestamp())
    };
    match backup.split_once('_') {
        None => time(backup.strip_suffix('F')?),
        Some((full, own)) => {
            time(full.strip_suffix('F')?)?;
            time(own.strip_suffix(['D', 'I'])?)
        }
    }
}
