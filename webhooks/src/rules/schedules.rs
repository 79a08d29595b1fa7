//! Rules for backup schedules and retention.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use multigres_crds::defaults::BACKUP_CRON;
use multigres_crds::names::is_dns_label;
use multigres_crds::schedule::{self, Closest, Schedule};
use multigres_crds::v1alpha1::{
    Backup, BackupRetention, BackupSchedule, BackupStatus, BackupType, MultigresBackup,
};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::Database;
use crate::knowledge::lookup::Known;
use crate::report::{Reason, and_more, quote};
use crate::rules::backup_sizes::{retention, schedules};
use crate::rules::volumes::manages_databases;

rule!(
    /// Schedules and restore tests have valid names and times.
    B03 = { backup: legal_times }, cluster: crowded_times
);

fn legal_times(path: &Path<'_>, backup: &Backup, report: &mut Reporter<'_>) {
    let list = path.field("schedules");
    let mut names = BTreeSet::new();
    for (index, BackupSchedule { name, cron, time_zone, .. }) in backup.schedules().iter().enumerate() {
        let path = list.item(index, name);
        // The name becomes part of the backups' names.
        if !is_dns_label(name) {
            let message = format!(
                "{} is not the name of a schedule; use lowercase letters, digits and '-', for example \"nightly\"",
                quote(name)
            );
            report.error(&path.field("name"), Reason::Invalid, name, message);
        }
        if !names.insert(name) {
            let message = format!("{} is the name of two schedules; rename one of them", quote(name));
            report.error(&path.field("name"), Reason::Duplicate, name, message);
        }
        legal_time(&path, cron, time_zone.as_deref(), report);
    }
    if let Some(drill) = &backup.drill {
        legal_time(&path.field("drill"), &drill.cron, drill.time_zone.as_deref(), report);
    }
}

pub(super) fn legal_time(path: &Path<'_>, cron: &str, zone: Option<&str>, report: &mut Reporter<'_>) {
    // Most clusters have the default, and parsing takes a twentieth of a small review.
    if cron != BACKUP_CRON
        && let Err(problem) = Schedule::parse(cron, None)
    {
        report.error(&path.field("cron"), Reason::Invalid, cron, format!("{} {problem}", quote(cron)));
    }
    if let Some((zone, problem)) = zone.and_then(|zone| Some((zone, schedule::zone(Some(zone)).err()?))) {
        report.error(&path.field("timeZone"), Reason::Invalid, zone, format!("{} {problem}", quote(zone)));
    }
}

/// Checks the distance between runs. Only for changed schedules, because it takes longer than all other rules.
fn crowded_times(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = &cx.old else { return };
    let meta = &cx.new.cluster.metadata;
    let (Some(namespace), Some(cluster)) = (&meta.namespace, &meta.name) else { return };
    cx.new.each_kept_database(old, |_, database, before| {
        let (is, was) = (schedules(&cx.new, database), schedules(old, before));
        if is == was {
            return;
        }
        let name = &database.template.name;
        let Known::Yes(backups) = cx.lookup.backups(namespace, cluster, name) else { return };
        let last = backups.iter().filter_map(|backup| duration(backup)).max_by_key(|(end, _)| *end);
        let Some((end, duration)) = last else { return };
        let Ok(times) = is.iter().map(Schedule::try_from).collect::<Result<Vec<_>, _>>() else { return };
        let closest = schedule::closest(&times, end).filter(|closest| closest.distance < duration);
        if let Some(Closest { first, second, distance }) = closest {
            report.warn(format!(
                "{}: backup {} is due {} after {}, but the last backup took {}: it will start late",
                quote(name),
                quote(&is[second].name),
                minutes(distance),
                quote(&is[first].name),
                minutes(duration)
            ));
        }
    });
}

/// End and duration of a successful backup.
fn duration(backup: &MultigresBackup) -> Option<(Timestamp, SignedDuration)> {
    let status = backup.status.as_ref().filter(|status| status.is_complete())?;
    let (Time(start), Time(end)) = (status.start_time.as_ref()?, status.completion_time.as_ref()?);
    Some((*end, end.duration_since(*start)))
}

fn minutes(duration: SignedDuration) -> String {
    format!("{} min", duration.as_mins())
}

rule!(
    /// A lower retention deletes the oldest full backups after the next one, so older states can no longer be restored.
    B04 = cluster: fewer_are_kept
);

fn fewer_are_kept(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = &cx.old else { return };
    let Some(status) = &old.cluster.status else { return };
    cx.new.each_kept_database(old, |_, database, before| {
        let name = &database.template.name;
        let Some(backups) = status.databases.get(name).and_then(|status| status.backup.as_ref()) else {
            return;
        };
        let now = match (cx.lookup.now(), backups.full.first()) {
            (Known::Yes(now), _) | (Known::NotYet, Some(&Time(now))) => now,
            (Known::NotYet, None) => return,
        };
        let is = kept_of(backups, retention(&cx.new, database), now);
        if is < kept_of(backups, retention(old, before), now)
            && let Some(loss) = loss(backups, is)
        {
            report.warn(format!("{}: {loss}", quote(name)));
        }
    });
}

/// Number of full backups that are kept whatever their age is.
fn kept(retention: BackupRetention) -> usize {
    usize::try_from(retention.full()).unwrap_or_default()
}

/// Number of these full backups that may stay. `days` keeps those of its days, and the last one before them.
fn kept_of(backups: &BackupStatus, retention: BackupRetention, now: Timestamp) -> usize {
    let for_days = retention.days.map_or(0, |days| {
        let period = SignedDuration::from_hours(24 * i64::from(days));
        backups.full.iter().filter(|end| now.duration_since(end.0) < period).count() + 1
    });
    kept(retention).max(for_days)
}

/// Describes what is lost if only this many full backups are kept.
fn loss(backups: &BackupStatus, kept: usize) -> Option<String> {
    let (all, Time(oldest_kept)) = (backups.full.len(), backups.full.get(kept.checked_sub(1)?)?);
    let Time(oldest) = backups.full.last()?;
    let day = |time: &Timestamp| time.strftime("%-d %b").to_string();
    let moment = |time: &Timestamp| time.strftime("%-d %b %H:%M").to_string();
    let (was, is) = match (day(oldest), day(oldest_kept)) {
        (was, is) if was == is => (moment(oldest), moment(oldest_kept)),
        days => days,
    };
    let gone = all - kept;
    (gone > 0).then(|| {
        format!("{gone} of {all} full backups will be deleted; restores reach back to {is}, not {was}")
    })
}

rule!(
    /// Without regular full backups, the WAL archive grows until it is full, and PostgreSQL stops.
    B06 = cluster: endless_archives, child: endless_archive
);

fn endless_archives(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    if !manages_databases(&cx.new) {
        return;
    }
    let endless = |database: &&Database<'_>| !bounds_archive(schedules(&cx.new, database));
    if let Some(databases) = names_of(cx, endless) {
        report.warn(endless_warning(&databases));
    }
}

/// Names the first database that meets a condition, and counts the others.
fn names_of(cx: &ClusterContext<'_>, is_such: impl Fn(&&Database<'_>) -> bool) -> Option<String> {
    let names: BTreeSet<&str> =
        cx.new.databases.iter().filter(is_such).map(|database| database.template.name.as_str()).collect();
    Some(format!("{}{}", quote(names.first()?), and_more(names.len() - 1)))
}

fn endless_archive(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if let ChildSpec::MultiShard(shard) = cx.new.spec
        && shard.leads_database()
        && !bounds_archive(shard.backup.schedules())
    {
        report.warn(endless_warning(&quote(&shard.database)));
    }
}

fn endless_warning(databases: &str) -> String {
    format!(
        "no full backup is scheduled for {databases}: the WAL archive grows until it is full; set backup.schedules"
    )
}

rule!(
    /// Frequent full backups displace each other, so a database can be restored only to a recent time.
    B08 = cluster: short_histories, child: short_history_of_child
);

fn short_histories(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    if !manages_databases(&cx.new) {
        return;
    }
    let (mut short, mut last) = (BTreeSet::new(), None);
    for database in &cx.new.databases {
        let settings = (schedules(&cx.new, database), retention(&cx.new, database));
        // Databases usually inherit the same settings, and parsing schedules takes longer than all other rules.
        let history = match last {
            Some((known, history)) if known == settings => history,
            _ => short_history(settings.0, settings.1),
        };
        last = Some((settings, history));
        if let Some(history) = history {
            short.insert((history, kept(settings.1), database.template.name.as_str()));
        }
    }
    if let Some((history, kept, name)) = short.first() {
        let databases = format!("{}{}", quote(name), and_more(short.len() - 1));
        report.warn(short_history_warning(&databases, *history, *kept));
    }
}

fn short_history_of_child(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let ChildSpec::MultiShard(shard) = cx.new.spec else { return };
    let retention = shard.backup.retention();
    let history = short_history(shard.backup.schedules(), retention);
    if let Some(history) = history.filter(|_| shard.leads_database()) {
        report.warn(short_history_warning(&quote(&shard.database), history, kept(retention)));
    }
}

fn short_history_warning(databases: &str, history: SignedDuration, kept: usize) -> String {
    let history = if history.as_hours() < 2 { minutes(history) } else { format!("{} h", history.as_hours()) };
    format!(
        "{databases}: only {history} between a full backup and its removal: schedule fewer, or keep more than {kept}"
    )
}

/// Time between a full backup and its removal, if it is less than a day.
fn short_history(schedules: &[BackupSchedule], retention: BackupRetention) -> Option<SignedDuration> {
    if retention.days.is_some() {
        return None;
    }
    let kept = kept(retention);
    let full: Vec<_> = schedules.iter().filter(|schedule| schedule.type_ == BackupType::Full).collect();
    // This is the case for nearly all clusters, and needs no parsing.
    if full.len() <= kept && full.iter().all(|schedule| is_daily(&schedule.cron)) {
        return None;
    }
    let full = full.into_iter().map(Schedule::try_from).collect::<Result<Vec<_>, _>>().ok()?;
    let mut runs = schedule::runs(&full, Timestamp::UNIX_EPOCH).map(|(_, time)| time);
    let first = runs.next()?;
    let is_short = |history: &SignedDuration| *history < SignedDuration::from_hours(24);
    runs.map(|time| time.duration_since(first)).take_while(is_short).nth(kept.checked_sub(1)?)
}

/// True if a cron expression has a fixed minute and hour, and so at most one run a day.
pub(super) fn is_daily(cron: &str) -> bool {
    let mut fields = cron.split_whitespace();
    let mut is_number = || fields.next().is_some_and(|field| field.bytes().all(|c| c.is_ascii_digit()));
    is_number() && is_number()
}

/// True if there are regular full backups. Only these shorten the archive.
fn bounds_archive(schedules: &[BackupSchedule]) -> bool {
    schedules.iter().any(|schedule| schedule.type_ == BackupType::Full)
}
