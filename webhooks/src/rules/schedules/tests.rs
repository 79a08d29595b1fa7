//! Tests of the rules for schedules and retention.

use std::sync::Arc;

use serde_json::{Value, json};

use crate::engine::testing::{Recorded, create, decode_child, found, update};
use crate::testing::reviews::{children, cluster};
use crate::testing::{Edit, SHORT, edit, edited, small};

fn shared(field: &str, value: Value) -> Vec<Edit> {
    let mut backup = json!({});
    backup[field] = value;
    vec![edit("/spec", "/backup", backup)]
}

fn nightly(cron: &str, zone: Option<&str>) -> Vec<Edit> {
    let mut schedule = json!({"name": "nightly", "type": "full", "cron": cron});
    if let Some(zone) = zone {
        schedule["timeZone"] = json!(zone);
    }
    shared("schedules", json!([schedule]))
}

fn for_days(cron: &str, days: i32) -> Vec<Edit> {
    [nightly(cron, None), vec![edit("/spec/backup", "/retention", json!({"days": days}))]].concat()
}

#[test]
fn invalid_schedules_are_rejected() {
    let named = |names: &[&str]| {
        let schedules = names.iter().map(|name| json!({"name": name, "type": "full", "cron": "0 2 * * *"}));
        shared("schedules", schedules.collect())
    };
    create(
        "B03",
        &[
            (vec![], &[]),
            (shared("schedules", json!([])), &[]),
            (nightly("0 2 * * *", Some("Europe/Berlin")), &[]),
            (nightly("0 2 * *", None), &["Invalid spec.backup.schedules[0].cron"]),
            (nightly("0 24 * * *", None), &["Invalid spec.backup.schedules[0].cron"]),
            (nightly("0 2 31 6 *", None), &["Invalid spec.backup.schedules[0].cron"]),
            (nightly("0 2 * * *", Some("Berlin")), &["Invalid spec.backup.schedules[0].timeZone"]),
            (named(&["a", "b-1"]), &[]),
            (named(&["Nightly"]), &["Invalid spec.backup.schedules[0].name"]),
            (named(&["a", "b", "a"]), &["Duplicate spec.backup.schedules[2].name"]),
            (shared("drill", json!({"cron": "0 5 * * 0"})), &[]),
            (shared("drill", json!({"cron": "0 5 * * 9"})), &["Invalid spec.backup.drill.cron"]),
            (
                vec![edit(SHORT, "/spec/backup", json!({"drill": {"cron": "0 5 * * 0", "timeZone": "x"}}))],
                &["Invalid spec.databases.templates[0].spec.backup.drill.timeZone"],
            ),
        ],
    );
}

/// A backup of the small cluster that took this long.
fn took(minutes: u32) -> Recorded {
    let backup = json!({
        "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresBackup", "metadata": {"name": "b"},
        "spec": {"cluster": "c", "database": "short"},
        "status": {
            "conditions": [{
                "type": "Complete", "status": "True", "reason": "Complete", "message": "",
                "lastTransitionTime": "2026-11-30T03:00:00Z",
            }],
            "startTime": "2026-11-30T02:00:00Z", "completionTime": format!("2026-11-30T02:{minutes:02}:00Z"),
        },
    });
    Recorded { backups: vec![Arc::new(serde_json::from_value(backup).unwrap())], ..Recorded::default() }
}

#[test]
fn overlapping_schedules_cause_a_warning() {
    let schedules = shared(
        "schedules",
        json!([
            {"name": "nightly", "type": "full", "cron": "0 2 * * *"},
            {"name": "hourly", "type": "incremental", "cron": "15 * * * *"},
        ]),
    );
    let (old, new) = (small(), edited(small(), &schedules));
    let warned = "\"short\": backup \"hourly\" is due 15 min after \"nightly\", but the last backup took 20 min: it will start late";
    assert_eq!(found("B03", &new, Some(&old), &took(20)), [warned]);
    assert!(found("B03", &new, Some(&old), &took(10)).is_empty());
    assert!(found("B03", &new, Some(&new), &took(20)).is_empty(), "nothing changed");
    assert!(found("B03", &new, None, &took(20)).is_empty());
}

#[test]
fn keeping_fewer_backups_causes_a_warning() {
    let keep = |full: i32| shared("retention", json!({"full": full}));
    let status = |days: &[&str]| {
        let ends: Vec<String> = days.iter().map(|day| format!("2026-11-{day}:00Z")).collect();
        let backup = json!({"count": 9, "full": ends, "earliestRecoverable": ends.first()});
        vec![edit("", "/status", json!({"databases": {"short": {"backup": backup}}}))]
    };
    let (daily, twice) = (status(&["22T02:05", "19T02:05", "16T02:05"]), status(&["16T14:05", "16T02:05"]));
    let days = |full: i32, days: i32| shared("retention", json!({"full": full, "days": days}));
    let one = "\"short\": 1 of 3 full backups will be deleted; restores reach back to 19 Nov, not 16 Nov";
    update(
        "B04",
        &[
            ([days(1, 30), daily.clone()].concat(), days(1, 2), &[one]),
            ([days(2, 30), daily.clone()].concat(), keep(2), &[one]),
            ([days(3, 30), daily.clone()].concat(), days(3, 1), &[]),
            ([keep(14), daily.clone()].concat(), days(1, 4), &[]),
            ([keep(14), daily.clone()].concat(), keep(2), &[one]),
            // From the default schedule, and within a day.
            (
                twice,
                keep(1),
                &[
                    "\"short\": 1 of 2 full backups will be deleted; restores reach back to 16 Nov 14:05, not 16 Nov 02:05",
                ],
            ),
            ([keep(14), daily.clone()].concat(), keep(3), &[]),
            ([keep(2), daily].concat(), keep(14), &[]),
            (keep(14), keep(2), &[]),
        ],
    );
}

#[test]
fn a_missing_schedule_of_full_backups_causes_a_warning() {
    let warned = |databases: &str| {
        format!(
            "no full backup is scheduled for {databases}: the WAL archive grows until it is full; set backup.schedules"
        )
    };
    let hourly = json!([{"name": "a", "type": "incremental", "cron": "0 * * * *"}]);
    let own = edit(SHORT, "/spec/backup", json!({"schedules": []}));
    create(
        "B06",
        &[
            (vec![], &[]),
            (shared("schedules", json!([])), &[&warned("\"full\" and 1 more")]),
            (shared("schedules", hourly), &[&warned("\"full\" and 1 more")]),
            (nightly("0 2 * * *", None), &[]),
            ([nightly("0 2 * * *", None), vec![own]].concat(), &[&warned("\"short\"")]),
            (vec![edit("/spec/databases", "/managed", json!(false))], &[]),
        ],
    );
}

#[test]
fn frequent_full_backups_cause_a_warning() {
    let warned = |databases: &str, history: &str, kept: i32| {
        format!(
            "{databases}: only {history} between a full backup and its removal: schedule fewer, or keep more than {kept}"
        )
    };
    let full = |crons: &[&str], kept: i32| {
        let schedule = |cron: &&str| json!({"name": "a", "type": "full", "cron": cron});
        let schedules: Vec<Value> = crons.iter().map(schedule).collect();
        vec![edit("/spec", "/backup", json!({"schedules": schedules, "retention": {"full": kept}}))]
    };
    let own = edit(SHORT, "/spec/backup", json!({"schedules": []}));
    create(
        "B08",
        &[
            (vec![], &[]),
            (nightly("0 2 * * *", None), &[]),
            (nightly("0 */6 * * *", None), &[]),
            (nightly("0 * * * *", None), &[&warned("\"full\" and 1 more", "7 h", 7)]),
            (nightly("*/5 * * * *", None), &[&warned("\"full\" and 1 more", "35 min", 7)]),
            ([nightly("*/5 * * * *", None), vec![own]].concat(), &[&warned("\"full\"", "35 min", 7)]),
            (full(&["0 * * * *"], 24), &[]),
            (full(&["0 * * * *"], 23), &[&warned("\"full\" and 1 more", "23 h", 23)]),
            (full(&["0 2 * * *"], 1), &[]),
            (full(&["0 2 * * *", "0 14 * * *"], 1), &[&warned("\"full\" and 1 more", "12 h", 1)]),
            (full(&["0 2 * * *", "0 14 * * *"], 2), &[]),
            (for_days("0 * * * *", 1), &[]),
            (full(&["nonsense"], 1), &[]),
        ],
    );
}

#[test]
fn a_standalone_shard_without_a_schedule_causes_a_warning() {
    use multigres_crds::kind::ChildKind::MultiShard;

    use crate::judge::{self, Context};

    let warnings = |shard: &Value| {
        let shard = decode_child::<multigres_crds::v1alpha1::MultiShard>(shard);
        let report = judge::object(&shard, None, &Context::OFFLINE);
        report.warnings.iter().filter(|warning| warning.rule == Some("B06")).count()
    };
    let shard = &edited(
        children(MultiShard, &cluster()).remove(0),
        &[edit("/spec/backup", "/schedules", json!(null))],
    );
    assert_eq!(warnings(shard), 1);
    let daily = json!([{"name": "daily", "type": "full", "cron": "0 2 * * *"}]);
    assert_eq!(warnings(&edited(shard.clone(), &[edit("/spec/backup", "/schedules", daily)])), 0);
    // Another shard of the database is responsible for it.
    assert_eq!(warnings(&edited(shard.clone(), &[edit("/spec", "/databaseRecord", json!(null))])), 0);
    let lead = json!({"database": "short", "tableGroup": "big", "shard": "0-80"});
    assert_eq!(warnings(&edited(shard.clone(), &[edit("/spec/databaseRecord", "/lead", lead)])), 0);
}
