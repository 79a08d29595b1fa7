//! Rules for MultigresBackups.

use std::collections::BTreeSet;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use multigres_crds::names;
use multigres_crds::resolve::backup_schedules;
use multigres_crds::v1alpha1::{BackupReclaimPolicy, BackupType, MultigresBackup, MultigresBackupStatus};

use crate::document::object::Object;
use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::{BackupContext, Guard, rule};
use crate::knowledge::lookup::{Known, Lookup};
use crate::report::{Cause, Reason, quote};
use crate::rules::names::{problem_with_cluster, problem_with_database};
use crate::rules::text::advice;
use crate::verdict::Denial;

const SPEC: Path<'static> = Path::new("spec");

rule!(
    /// A backup names an existing cluster and database.
    B01 = multigres_backup: database_is_there
);

fn database_is_there(cx: &BackupContext<'_>, report: &mut Reporter<'_>) {
    let (namespace, spec) = (namespace(cx.new), &cx.new.spec);
    if cx.old.is_some() {
        return;
    }
    for Missing { field, name, message } in missing(cx.lookup, namespace, &spec.cluster, &spec.database) {
        report.error(&SPEC.field(field), Reason::NotFound, name, message);
    }
}

fn namespace(backup: &MultigresBackup) -> &str {
    backup.metadata.namespace.as_deref().unwrap_or_default()
}

/// A cluster or database that does not exist.
pub(super) struct Missing<'n> {
    /// The field that names it: `cluster` or `database`.
    pub field: &'static str,
    pub name: &'n str,
    pub message: String,
}

/// Determines if the cluster or the database is missing. If this is unknown, reports only names that no cluster or
/// database can have.
pub(super) fn missing<'n>(
    lookup: &dyn Lookup,
    namespace: &str,
    cluster: &'n str,
    database: &'n str,
) -> Vec<Missing<'n>> {
    let Known::Yes(mut databases) = lookup.databases(namespace, cluster) else {
        return impossible(cluster, database);
    };
    let found = lookup.cluster(namespace, cluster);
    let templates = found.iter().flat_map(|cluster| &cluster.spec.databases).flat_map(|it| &it.templates);
    databases.extend(templates.map(|template| template.name.clone()));
    if databases.contains(database) {
        return Vec::new();
    }
    let names = |names: &BTreeSet<String>, name: &str| advice(name, names.iter().map(String::as_str));
    if found.is_none() && databases.is_empty() {
        let Known::Yes(clusters) = lookup.cluster_names(namespace) else { return Vec::new() };
        let message = format!(
            "cluster {} does not exist in this namespace; {}",
            quote(cluster),
            names(&clusters, cluster)
        );
        return vec![Missing { field: "cluster", name: cluster, message }];
    }
    let message = format!(
        "cluster {} has no database {}; {}",
        quote(cluster),
        quote(database),
        names(&databases, database)
    );
    vec![Missing { field: "database", name: database, message }]
}

/// The names that no cluster or database can have. Other rules report empty names.
fn impossible<'n>(cluster: &'n str, database: &'n str) -> Vec<Missing<'n>> {
    let problems = [
        ("cluster", cluster, problem_with_cluster(cluster)),
        ("database", database, problem_with_database(database)),
    ];
    let named = problems.into_iter().filter(|(_, name, _)| !name.is_empty());
    named.filter_map(|(field, name, message)| Some(Missing { field, name, message: message? })).collect()
}

rule!(
    /// A database has one backup at a time.
    B02 = multigres_backup: none_runs
);

fn none_runs(cx: &BackupContext<'_>, report: &mut Reporter<'_>) {
    let (namespace, spec) = (namespace(cx.new), &cx.new.spec);
    // Backups of schedules wait until the running one has ended.
    if cx.old.is_some() || spec.schedule.is_some() {
        return;
    }
    let Known::Yes(backups) = cx.lookup.backups(namespace, &spec.cluster, &spec.database) else { return };
    let since = |backup: &MultigresBackup| {
        let status = backup.status.as_ref().filter(|status| !status.has_ended())?;
        Some((status.start_time.clone()?, backup.metadata.name.clone()?))
    };
    if let Some((Time(since), name)) = backups.iter().find_map(|backup| since(backup)) {
        let message = format!(
            "backup {} of {} has been running since {since}; wait until it is complete",
            quote(&name),
            quote(&spec.database)
        );
        report.error(&SPEC.field("database"), Reason::Forbidden, &spec.database, message);
    }
}

rule!(
    /// A backup cannot be changed after it was created, and only the operator creates those of schedules.
    B07 in the CRD = multigres_backup: is_not_changed_nor_scheduled
);

fn is_not_changed_nor_scheduled(cx: &BackupContext<'_>, report: &mut Reporter<'_>) {
    let spec = &cx.new.spec;
    if let Some(old) = cx.old {
        if old.spec != *spec {
            report.error(&SPEC, Reason::Invalid, "", "a backup cannot be changed; create another one");
        }
        return;
    }
    if let Some(schedule) = &spec.schedule {
        let message = "is set only by the operator, for scheduled backups; remove it";
        report.error(&SPEC.field("schedule"), Reason::Forbidden, schedule, message);
    }
    if let Some((name, schedule)) = taken_name(cx) {
        let message = format!(
            "{} is reserved for a backup of schedule {}; choose another name",
            quote(name),
            quote(&schedule)
        );
        report.error(&Path::new("metadata.name"), Reason::Forbidden, name, message);
    }
}

/// The name of the new MultigresBackup, and the schedule that will use it, if there is one.
fn taken_name<'a>(cx: &BackupContext<'a>) -> Option<(&'a str, String)> {
    let (name, spec) = (cx.new.metadata.name.as_deref()?, &cx.new.spec);
    let (_, minute) = name.rsplit_once('-')?;
    let cluster = cx.lookup.cluster(namespace(cx.new), &spec.cluster)?;
    let database = cluster.spec.database(&spec.database)?;
    let schedules = backup_schedules(&cluster.spec, &database.spec);
    let is_its =
        |schedule: &&str| names::scheduled_backup(&spec.cluster, &spec.database, schedule, minute) == name;
    let schedule = schedules.iter().map(|schedule| schedule.name.as_str()).find(is_its)?;
    Some((name, schedule.to_owned()))
}

/// Rule B05: the last full backup is not deleted with its data.
pub(crate) const B05: Guard = Guard::new(
    "B05",
    "The last full backup of a database cannot be deleted together with its data (`reclaimPolicy: Expire`), unless the \
     database is deleted too.",
);

/// Rule K06: only the operator writes the status of a backup.
pub(crate) const K06: Guard =
    Guard::new("K06", "Only the operator writes the status of a backup, because restores rely on it.");

/// Decides if a MultigresBackup may be deleted.
///
/// # Errors
/// The denial, which says what to do first.
pub fn keep_last(backup: &MultigresBackup, lookup: &dyn Lookup) -> Result<(), Denial> {
    if !holds_the_last(backup, lookup) {
        return Ok(());
    }
    let database = quote(&backup.spec.database);
    let message = format!(
        "MultigresBackup {} is the last full backup of {database}, and its data would be deleted too: take another full \
         backup first",
        quote(backup.metadata.name.as_deref().unwrap_or_default())
    );
    let cause = "is \"Expire\", but the database has no other full backup; take one first";
    let causes = vec![Cause::new(Reason::Forbidden, "spec.reclaimPolicy", cause)];
    Err(Denial::Forbidden { message, causes })
}

/// True if a database would have no full backup without this one, and is not being removed.
fn holds_the_last(backup: &MultigresBackup, lookup: &dyn Lookup) -> bool {
    let is_full = |backup: &MultigresBackup| {
        let is_complete = backup.status.as_ref().is_some_and(MultigresBackupStatus::is_complete);
        is_complete && backup.spec.type_ == BackupType::Full
    };
    let (namespace, spec) = (namespace(backup), &backup.spec);
    if spec.reclaim_policy != BackupReclaimPolicy::Expire || !is_full(backup) {
        return false;
    }
    let Some(cluster) = lookup.cluster(namespace, &spec.cluster) else { return false };
    let stays =
        cluster.metadata.deletion_timestamp.is_none() && cluster.spec.database(&spec.database).is_some();
    let said =
        cluster.status.as_ref().and_then(|status| status.databases.get(&spec.database)?.backup.as_ref());
    let others = || match lookup.backups(namespace, &spec.cluster, &spec.database) {
        Known::Yes(backups) => backups.iter().filter(|backup| is_full(backup)).count(),
        Known::NotYet => 0,
    };
    // If the retention has already removed the data, deleting the record loses nothing.
    let ended = backup.status.as_ref().and_then(|status| status.completion_time.as_ref());
    let oldest = said.and_then(|backups| backups.full.last());
    // The status rounds the end of a backup up to the next second.
    let is_gone =
        ended.zip(oldest).is_some_and(|(ended, oldest)| ended.0.as_second() + 1 < oldest.0.as_second());
    stays && !is_gone && said.map_or_else(others, |backups| backups.full.len()) <= 1
}

/// The denial of a change to a backup's status.
pub fn status_is_the_operators(old: &Object<'_>) -> Denial {
    let message = format!("MultigresBackup {}: only the operator writes its status", quote(&old.name()));
    Denial::Forbidden { message, causes: Vec::new() }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::{Value, json};

    use super::*;
    use crate::engine::testing::{Recorded, found_in_backup};
    use crate::knowledge::lookup::Offline;
    use crate::testing::{Edit, edit, edited, small};

    /// A MultigresBackup of the small cluster, with this name and some fields of its spec.
    fn backup(name: &str, fields: Value) -> Value {
        let mut backup = json!({
            "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresBackup",
            "metadata": {"name": name, "namespace": "ns"}, "spec": {"cluster": "c", "database": "short"},
        });
        let Value::Object(fields) = fields else { panic!("{fields}") };
        backup["spec"].as_object_mut().unwrap().extend(fields);
        backup
    }

    /// The same MultigresBackup with a condition that is true.
    fn ended(backup: &Value, condition: &str) -> Value {
        let time = "2026-11-30T02:00:00Z";
        let condition = json!({
            "type": condition, "status": "True", "reason": "X", "message": "", "lastTransitionTime": time,
        });
        let status = json!({"startTime": time, "completionTime": time, "conditions": [condition]});
        edited(backup.clone(), &[edit("", "/status", status)])
    }

    fn there(edits: &[Edit], backups: &[Value]) -> Recorded {
        let cluster = serde_json::from_value(edited(small(), edits)).unwrap();
        let backups = backups.iter().map(|it| Arc::new(serde_json::from_value(it.clone()).unwrap()));
        Recorded { clusters: vec![Arc::new(cluster)], backups: backups.collect(), now: None }
    }

    #[test]
    fn a_backup_needs_an_existing_database() {
        for (fields, expected) in [
            (json!({}), &[][..]),
            (json!({"cluster": "d"}), &["NotFound spec.cluster"]),
            (json!({"database": "shirt"}), &["NotFound spec.database"]),
        ] {
            let backup = backup("b", fields);
            assert_eq!(found_in_backup("B01", &backup, None, &there(&[], &[])), expected, "{backup}");
            assert!(found_in_backup("B01", &backup, None, &Offline).is_empty());
            assert!(found_in_backup("B01", &backup, Some(&backup), &there(&[], &[])).is_empty());
        }
        for (cluster, database, expected) in [
            ("c", "shirt", "cluster \"c\" has no database \"shirt\"; did you mean \"short\"?"),
            ("prod", "short", "cluster \"prod\" does not exist in this namespace; there is \"c\""),
        ] {
            let there = there(&[], &[]);
            let missing = missing(&there, "ns", cluster, database);
            let messages: Vec<&str> = missing.iter().map(|missing| missing.message.as_str()).collect();
            assert_eq!(messages, [expected]);
        }
    }

    #[test]
    fn names_that_cannot_exist_are_refused_without_other_objects() {
        let long = "a".repeat(41);
        for (cluster, database, expected) in [
            ("c", "users_db", &[][..]),
            ("c", "user", &[]),
            ("Prod", "short", &["NotFound spec.cluster"]),
            (long.as_str(), "short", &["NotFound spec.cluster"]),
            ("c", "users.db", &["NotFound spec.database"]),
            ("c", "template1", &["NotFound spec.database"]),
            ("a.b", "Short", &["NotFound spec.cluster", "NotFound spec.database"]),
        ] {
            let backup = backup("b", json!({"cluster": cluster, "database": database}));
            assert_eq!(found_in_backup("B01", &backup, None, &Offline), expected, "{backup}");
        }
    }

    #[test]
    fn only_one_backup_of_a_database_may_run() {
        let (new, other) = (backup("new", json!({})), backup("other", json!({"database": "full"})));
        let waits = backup("waits", json!({}));
        let runs =
            edited(waits.clone(), &[edit("", "/status", json!({"startTime": "2026-11-30T02:00:00Z"}))]);
        let refused: &[&str] = &["Forbidden spec.database"];
        for (new, there_is, expected) in [
            (&new, &waits, &[][..]),
            (&new, &runs, refused),
            (&new, &ended(&runs, "Complete"), &[]),
            (&new, &ended(&runs, "Failed"), &[]),
            (&other, &runs, &[]),
        ] {
            let there = there(&[], std::slice::from_ref(there_is));
            assert_eq!(found_in_backup("B02", new, None, &there), expected, "{new} {there_is}");
        }
    }

    #[test]
    fn the_spec_of_a_backup_cannot_change() {
        let nightly = json!([{"name": "nightly", "type": "full", "cron": "0 2 * * *"}]);
        let there = there(&[edit("/spec", "/backup", json!({"schedules": nightly}))], &[]);
        let found = |new: &Value, old: Option<&Value>| found_in_backup("B07", new, old, &there);
        let plain = backup("b", json!({}));
        assert!(found(&plain, None).is_empty());
        assert!(found(&backup("b", json!({"newRepository": true})), None).is_empty());
        // An absent field equals its default.
        assert!(found(&backup("b", json!({"type": "full"})), Some(&plain)).is_empty());
        assert_eq!(found(&backup("b", json!({"type": "incremental"})), Some(&plain)), ["Invalid spec"]);
        assert_eq!(found(&backup("b", json!({"schedule": "nightly"})), None), ["Forbidden spec.schedule"]);
        assert_eq!(
            found(&backup("c-short-nightly-202611300200", json!({})), None),
            ["Forbidden metadata.name"]
        );
        assert!(found(&backup("c-short-before-202611300200", json!({})), None).is_empty());
    }

    #[test]
    fn the_last_full_backup_cannot_be_deleted() {
        let expires = || backup("b", json!({"reclaimPolicy": "Expire"}));
        let full = ended(&expires(), "Complete");
        let known = |backups: i32| {
            let ends: Vec<&str> = (0..backups).map(|_| "2026-11-30T02:00:01Z").collect();
            edit("", "/status", json!({"databases": {"short": {"backup": {"count": backups, "full": ends}}}}))
        };
        let later = json!({"count": 1, "full": ["2026-12-01T02:00:00Z"]});
        let by_retention = edit("", "/status", json!({"databases": {"short": {"backup": later}}}));
        let terminating = edit("/metadata", "/deletionTimestamp", json!("2026-11-30T02:00:00Z"));
        let gone = edit("/spec/databases/templates", "/0", json!(null));
        let incremental = backup("b", json!({"reclaimPolicy": "Expire", "type": "incremental"}));
        for (backup, there, kept) in [
            (&full, there(&[], std::slice::from_ref(&full)), true),
            (&full, there(&[], &[full.clone(), full.clone()]), false),
            (&full, there(&[known(1)], &[full.clone(), full.clone()]), true),
            (&full, there(&[known(2)], &[]), false),
            // The retention has removed its data, so the last full backup is another one.
            (&full, there(&[by_retention], &[]), false),
            (&full, there(&[known(1), terminating], &[]), false),
            (&full, there(&[gone], &[]), false),
            (&full, Recorded::default(), false),
            (&ended(&expires(), "Failed"), there(&[known(1)], &[]), false),
            (&ended(&backup("b", json!({})), "Complete"), there(&[known(1)], &[]), false),
            (&ended(&incremental, "Complete"), there(&[known(1)], &[]), false),
        ] {
            let backup = serde_json::from_value(backup.clone()).unwrap();
            assert_eq!(keep_last(&backup, &there).is_err(), kept, "{backup:?}");
        }
    }
}
