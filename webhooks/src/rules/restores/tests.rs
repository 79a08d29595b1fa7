use serde_json::{Value, json};

use super::*;
use crate::engine::testing::{Recorded, create, found};
use crate::report::Report;
use crate::testing::{Edit, SHORT, edit, edited, small, volume};

const PATH: &str = "spec.databases.templates[0].spec.restoreFrom";

/// The small cluster, whose first database is created from a backup.
fn from(source: Value) -> Vec<Edit> {
    vec![edit(SHORT, "/spec/restoreFrom", source)]
}

/// Cluster `prod` with database `orders`, which has a backup of 41 GiB.
fn prod() -> Recorded {
    prod_with(&[END])
}

/// The end of the backup in [`prod`].
const END: &str = "2026-11-30T02:05:00Z";

/// Like [`prod`], with full backups that ended at these times according to the status, the latest first.
fn prod_with(full: &[&str]) -> Recorded {
    prod_with_status(&json!({"count": full.len(), "full": full, "earliestRecoverable": END}))
}

fn prod_with_status(backups: &Value) -> Recorded {
    let time = END;
    let cluster = edited(
        small(),
        &[
            edit("/metadata", "/name", json!("prod")),
            edit(SHORT, "/name", json!("orders")),
            edit(SHORT, "/spec/images", json!({"postgres": "postgres:16"})),
            edit("", "/status", json!({"databases": {"orders": {"backup": backups}}})),
        ],
    );
    let condition = json!({
        "type": "Complete", "status": "True", "reason": "X", "message": "", "lastTransitionTime": time,
    });
    let shard = json!({
        "tableGroup": "default", "shard": "0-inf", "backupId": "20261130-020003F", "sizeBytes": 41_i64 << 30,
        "stopLSN": "1/A0", "completionTime": time,
    });
    let backup = json!({
        "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresBackup", "metadata": {"name": "b"},
        "spec": {"cluster": "prod", "database": "orders"},
        "status": {"conditions": [condition], "completionTime": time, "shards": [shard]},
    });
    Recorded {
        clusters: vec![Arc::new(serde_json::from_value(cluster).unwrap())],
        backups: vec![Arc::new(serde_json::from_value(backup).unwrap())],
        now: Some("2026-12-01T00:00:00Z".parse().unwrap()),
    }
}

fn orders(target: Value) -> Value {
    let mut source = json!({"cluster": "prod", "database": "orders"});
    source["target"] = target;
    source
}

fn assert_found(rule: &str, table: &[(Vec<Edit>, &[&str])]) {
    for (edits, expected) in table {
        let expected: Vec<String> = expected.iter().map(|error| error.replace('~', PATH)).collect();
        assert_eq!(found(rule, &edited(small(), edits), None, &prod()), expected, "{rule} {edits:?}");
    }
}

#[test]
fn a_restore_has_one_source_and_one_target() {
    let repository = |repository: Value| from(json!({"repository": repository}));
    let directory = |path: &str| repository(json!({"claim": {"name": "a", "path": path}}));
    let target = |target: Value| from(json!({"repository": {"claim": {"name": "a"}}, "target": target}));
    let s3 = json!({"bucket": "b", "region": "us-east-1"});
    let at = |field: &str| format!("Invalid {PATH}{field}");
    create(
        "R01",
        &[
            (repository(json!({"s3": s3})), &[]),
            (repository(json!({})), &[&at(".repository")]),
            (repository(json!({"s3": s3, "claim": {"name": "a"}})), &[&at(".repository")]),
            (directory("/a/b/"), &[]),
            (directory("/"), &[]),
            (directory("a//b"), &[&at(".repository.claim.path")]),
            (directory("../../etc"), &[&at(".repository.claim.path")]),
            (from(json!({"cluster": "old-x", "repository": {"s3": s3}})), &[]),
            (from(json!({"cluster": "Old X", "repository": {"s3": s3}})), &[&at(".cluster")]),
            (from(json!({"database": "users_db", "repository": {"s3": s3}})), &[]),
            (from(json!({"database": "../a", "repository": {"s3": s3}})), &[&at(".database")]),
            (from(json!({"shard": "a"})), &[&at(".shard")]),
            (from(json!({"cluster": "prod", "database": "user"})), &[]),
            (from(json!({"cluster": "Prod"})), &[&format!("NotFound {PATH}.cluster")]),
            (
                from(json!({"cluster": "prod", "database": "users.db"})),
                &[&format!("NotFound {PATH}.database")],
            ),
            (target(json!({})), &[]),
            (target(json!({"lsn": "16/B374D848"})), &[]),
            (target(json!({"lsn": "16B374D848"})), &[&at(".target.lsn")]),
            (target(json!({"name": "before", "lsn": "0/1"})), &[&at(".target")]),
            (target(json!({"name": "it's the end"})), &[]),
            (target(json!({"name": "before\n"})), &[&at(".target.name")]),
            (target(json!({"backup": "20261130-020003F"})), &[]),
            (target(json!({"backup": "20261130-020003F_20261130-030003I"})), &[]),
            (target(json!({"backup": "20261130-020003"})), &[&at(".target.backup")]),
            (target(json!({"backup": "20261330-020003F"})), &[&at(".target.backup")]),
            (target(json!({"backup": "latest"})), &[&at(".target.backup")]),
        ],
    );
}

#[test]
fn a_restore_needs_an_existing_source_and_backup() {
    let time = |time: &str| from(orders(json!({"time": time})));
    assert_found(
        "R01",
        &[
            (from(orders(json!({}))), &[]),
            (from(json!({"cluster": "prd", "database": "orders"})), &["NotFound ~.cluster"]),
            (from(json!({"cluster": "prod"})), &["NotFound ~.database"]),
            (time("2026-11-30T14:03:00Z"), &[]),
            (time("2026-11-30T02:04:00Z"), &["Invalid ~.target.time"]),
            (time("2026-12-01T00:00:01Z"), &["Invalid ~.target.time"]),
            (from(orders(json!({"backup": "20261130-020003F"}))), &[]),
            (from(orders(json!({"backup": "20261129-020003F"}))), &["Invalid ~.target.backup"]),
            (from(orders(json!({"backup": "99991231-235959F"}))), &["Invalid ~.target.backup"]),
            (from(orders(json!({"backup": "20261130-020002F"}))), &["Invalid ~.target.backup"]),
            // The backup may have ended a moment ago, and may not be recorded yet.
            (from(orders(json!({"backup": "20261130-020004F"}))), &[]),
            // Backups that build on a full one may no longer have a MultigresBackup.
            (from(orders(json!({"backup": "20261130-020003F_20261130-031500I"}))), &[]),
            (from(orders(json!({"lsn": "1/A0"}))), &[]),
            (from(orders(json!({"lsn": "1/9F"}))), &["Invalid ~.target.lsn"]),
        ],
    );
    let restore = |time: &str| {
        let new = edited(small(), &from(orders(json!({"time": time}))));
        let new = edited(new, &[edit(SHORT, "/spec/images", json!({"postgres": "postgres:16"}))]);
        let new = crate::testing::decode(&new.to_string());
        let cx = crate::judge::Context { lookup: &prod(), impact: None };
        crate::judge::cluster(&new, None, &cx).errors.remove(0).message
    };
    assert_eq!(
        restore("2026-11-16T00:00:00Z"),
        "2026-11-16T00:00:00Z is before the earliest moment that can be restored; \"prod/orders\" can be restored to \
         any moment from 2026-11-30T02:05:00Z to now"
    );
}

#[test]
fn targets_are_accepted_if_older_backups_may_exist() {
    for (full, expected) in [
        (&[END][..], [1, 1]),
        (&["2026-11-30T14:05:00Z", END], [0, 1]),
        // The oldest backup has no record, and may have taken days.
        (&[END, "2026-11-29T02:05:00Z"], [0, 0]),
        // The status may not list all of them.
        (&[END; 100], [0, 0]),
        (&[], [0, 0]),
    ] {
        let errors = [json!({"lsn": "1/9F"}), json!({"backup": "20261127-020002F"})].map(|target| {
            found("R01", &edited(small(), &from(orders(target))), None, &prod_with(full)).len()
        });
        assert_eq!(errors, expected, "{full:?}");
    }
}

#[test]
fn only_recoverable_times_are_offered() {
    let at = |hour: u8| format!("2026-11-30T{hour:02}:00:00Z");
    let ranges =
        [(4, 6), (8, 10), (12, 14)].map(|(from, until)| json!({"from": at(from), "until": at(until)}));
    let lookup = prod_with_status(&json!({"count": 1, "full": [END], "recoverable": ranges}));
    let restore = |target: Value| edited(small(), &from(orders(target)));
    let range = |from: u8| format!("from {} to {}", at(from), at(from + 2));
    for (hour, nearest) in [
        (3, Some(range(4))),
        (4, None),
        (6, None),
        (7, Some(format!("{}, or {}", range(4), range(8)))),
        (13, None),
        (15, Some(range(12))),
    ] {
        let new = crate::testing::decode(&restore(json!({"time": at(hour)})).to_string());
        let cx = crate::judge::Context { lookup: &lookup, impact: None };
        let errors = crate::judge::cluster(&new, None, &cx).errors;
        let refusal = errors.iter().find(|cause| cause.rule == Some("R01"));
        let offered = refusal.map(|cause| cause.message.split_once("any moment ").unwrap().1);
        assert_eq!(offered, nearest.as_deref(), "{hour}");
    }
    assert!(found("R01", &restore(json!({"backup": "20261130-020003F"})), None, &lookup).is_empty());
    let warned =
        "\"short\": its source can be restored only up to 2026-11-30T14:00:00Z; set restoreFrom.target.time";
    assert_eq!(found("R01", &restore(json!({})), None, &lookup), [warned]);
}

#[test]
fn no_time_is_accepted_while_none_is_offered() {
    let restore = |target: Value, backups: &Value| {
        found("R01", &edited(small(), &from(orders(target))), None, &prod_with_status(backups))
    };
    let (lost, unknown) = (json!({"count": 0, "lastSuccessful": END}), json!({"count": 0}));
    assert_eq!(restore(json!({"time": END}), &lost), [format!("Invalid {PATH}.target.time")]);
    assert!(restore(json!({}), &lost)[0].contains("may fail or lack commits"));
    for target in [json!({"time": END}), json!({})] {
        assert!(restore(target, &unknown).is_empty());
    }
}

#[test]
fn a_restore_must_not_write_into_its_source() {
    let s3 = |prefix: &str| json!({"bucket": "b", "region": "us-east-1", "keyPrefix": prefix});
    let own = edit("/spec", "/backup", json!({"s3": s3("a")}));
    let theirs = |prefix: &str, cluster: &str, database: &str| {
        let source = json!({"repository": {"s3": s3(prefix)}, "cluster": cluster, "database": database});
        [vec![own.clone()], from(source)].concat()
    };
    let shard =
        names::Shard { cluster: "c", database: "short", table_group: "default", shard: "0-inf", version: 1 };
    let volume = || from(json!({"repository": {"claim": {"name": shard.backup()}}, "cluster": "former"}));
    assert_found(
        "R02",
        &[
            (volume(), &["Forbidden ~.repository.claim"]),
            ([vec![own.clone()], volume()].concat(), &[]),
            (from(orders(json!({}))), &[]),
            (from(json!({})), &["Invalid ~"]),
            (from(json!({"cluster": "c", "database": "full"})), &[]),
            (theirs("a", "c", "full"), &[]),
            (theirs("a", "c", "short"), &["Forbidden ~.repository.s3"]),
            (theirs("a/c", "short", "within"), &["Forbidden ~.repository.s3"]),
            (theirs("b", "c", "short"), &[]),
            (from(json!({"repository": {"claim": {"name": "a"}}})), &[]),
        ],
    );
}

#[test]
fn an_initialized_database_cannot_be_restored() {
    let status = |truth: &str| edit("", "/status", json!({"databases": {"short": {"initialized": truth}}}));
    let restored = from(orders(json!({})));
    let refused = format!("Forbidden {PATH}");
    for (before, edits, expected) in [
        (vec![status("True")], &restored, &[refused.as_str()][..]),
        (vec![], &restored, &[&refused]),
        // Its instances exist, and do not wait for a backup.
        (vec![status("False")], &restored, &[&refused]),
        (vec![status("False"), edit("/spec", "/paused", json!(true))], &restored, &[]),
        // The first `restoreFrom` could not be restored.
        ([vec![status("False")], from(orders(json!({"lsn": "0/1"})))].concat(), &restored, &[]),
        // After the restore, the setting may be removed, but not changed.
        ([vec![status("True")], restored.clone()].concat(), &from(json!(null)), &[]),
        ([vec![status("True")], restored.clone()].concat(), &restored, &[]),
        (
            [vec![status("True")], restored.clone()].concat(),
            &from(orders(json!({"lsn": "0/1"}))),
            &[&refused],
        ),
    ] {
        let old = edited(small(), &before);
        let new = edited(old.clone(), edits);
        assert_eq!(found("R03", &new, Some(&old), &prod()), expected, "{before:?} {edits:?}");
        // Without a restore, nothing else is reported.
        let has_data =
            before.first().is_none_or(|status| status.1["databases"]["short"]["initialized"] != "False");
        assert_eq!(found("W21", &new, Some(&old), &prod()).is_empty(), has_data, "{before:?} {edits:?}");
    }
}

#[test]
fn a_restored_backup_must_fit_into_the_volume() {
    let primary = "/spec/pools/0/primary/dataVolumeClaimTemplate";
    let sized = |size: &str| {
        let others = edit(SHORT, "/spec/pools/1/replica/dataVolumeClaimTemplate", volume("1Ti"));
        [from(orders(json!({}))), vec![edit(SHORT, primary, volume(size)), others]].concat()
    };
    let path = "spec.databases.templates[0].spec.pools[0].primary.dataVolumeClaimTemplate";
    let refused = format!("Invalid {path}.resources.requests.storage");
    assert_found("R04", &[(sized("100Gi"), &[]), (sized("41Gi"), &[&refused])]);
}

#[test]
fn a_restore_needs_the_same_major_version() {
    let with = |image: &str| {
        let images = edit(SHORT, "/spec/images", json!({"postgres": image}));
        [from(orders(json!({}))), vec![images]].concat()
    };
    assert_found(
        "R05",
        &[
            (with("postgres:16.4"), &[]),
            (with("postgres:17"), &["Forbidden ~"]),
            // The tag does not show the version.
            (with("example.com/pgctld:v1"), &[]),
        ],
    );
}

#[test]
fn a_restore_is_summarized_in_a_warning() {
    let known = "20261130-020003F (41 GiB)";
    let bucket = json!({"repository": {"claim": {"name": "a"}}, "cluster": "prod", "database": "orders"});
    for (source, backup) in [
        (
            orders(json!({"time": "2026-11-30T14:03:00Z"})),
            format!("{known} and WAL up to 2026-11-30T14:03:00Z"),
        ),
        (orders(json!({"backup": "20261130-020003F"})), known.to_owned()),
        (orders(json!({})), format!("{known} and all WAL")),
        (orders(json!({"lsn": "1/A1"})), format!("{known} and WAL up to 1/A1")),
        // The recorded backup is newer than the target.
        (orders(json!({"lsn": "0/FF"})), "the last backup before the target and WAL up to 0/FF".to_owned()),
        (
            orders(json!({"name": "noon"})),
            "the last backup before the target and WAL up to \"noon\"".to_owned(),
        ),
        (bucket, "the newest backup and all WAL".to_owned()),
    ] {
        let found = found("W21", &edited(small(), &from(source)), None, &prod());
        let expected = [
            format!("\"short\": restored from {backup}; the source is only read"),
            "\"short\": after the restore, its passwords are those of this cluster, not of the source"
                .to_owned(),
        ];
        assert_eq!(found, expected);
        assert!(found.iter().all(|warning| warning.len() <= Report::MAX_WARNING), "{found:?}");
    }
    assert!(found("W21", &small(), None, &prod()).is_empty());
}
