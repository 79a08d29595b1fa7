//! Cases of backup schedules, MultigresBackups and restores.

use kube::Client;
use kube::api::{Api, Patch, PatchParams};
use multigres_crds::v1alpha1::MultigresBackup;
use testbed::client_config;

use super::*;
use crate::installation::eventually;

/// Kind and resource of a MultigresBackup.
pub const BACKUP: (&str, &str) = ("MultigresBackup", "multigresbackups");

/// Creates a cluster with a backup of each database. One backup is small, the other is larger than the volumes of
/// the valid cluster. Another backup of the second database is running.
pub async fn create_source(namespace: &Namespace<'_>) {
    let mut cluster = sound_as("source");
    cluster["spec"]["databases"]["images"] = json!({"postgres": "example.com/postgres:16.4"});
    namespace.clusters().create(&cluster).await.allowed();
    let kept = json!({"count": 1, "full": [END], "earliestRecoverable": END});
    let status = json!({"status": {"databases": {"short": {"backup": kept}, "full": {"backup": kept}}}});
    namespace.clusters().merge_subresource("status", "source", status).await.allowed();
    for (name, database, status) in [
        ("small", "short", complete(1 << 30)),
        ("large", "full", complete(20 << 30)),
        ("running", "full", json!({"startTime": END})),
    ] {
        record(namespace, name, database, status).await;
    }
    let (backups, second) = (namespace.resource(BACKUP.1).dry_run(), edited(valid_backup(), of_full));
    let is_known = || async { (!backups.create(&second).await.is_allowed()).then_some(()) };
    eventually("admission knows of the backups", is_known).await.unwrap();
}

/// Writes a status of the valid cluster with two full backups of its first database, and with an expiring
/// certificate.
pub async fn write_status_with_backups(namespace: &Namespace<'_>) {
    let ends = ["2026-01-02T03:04:05Z", "2026-01-01T03:04:05Z"];
    let kept = json!({"count": 2, "full": ends, "earliestRecoverable": ends[1]});
    let expiring = json!({
        "type": "CertificateExpiring", "status": "True", "reason": "CertificateExpiring", "lastTransitionTime": ends[0],
        "message": "MultiCell sound-zone-a: the certificate in Secret gateway expires on 2026-01-16 at 03:04 UTC",
    });
    let status = json!({"databases": {"short": {"backup": kept}}, "conditions": [expiring]});
    namespace.clusters().merge_subresource("status", "sound", json!({"status": status})).await.allowed();
}

/// End time of both backups.
const END: &str = "2026-01-02T03:04:05Z";

fn complete(bytes: i64) -> Value {
    let condition = json!({
        "type": "Complete", "status": "True", "reason": "Complete", "message": "", "lastTransitionTime": END,
    });
    let shard = json!({
        "tableGroup": "default", "shard": "0-inf", "backupId": "20260102-030003F", "sizeBytes": bytes,
        "stopLSN": "0/3000100", "completionTime": END,
    });
    json!({"startTime": END, "completionTime": END, "conditions": [condition], "shards": [shard]})
}

/// Creates a MultigresBackup with a status.
async fn record(namespace: &Namespace<'_>, name: &str, database: &str, status: Value) {
    let mut backup = valid_backup();
    backup["metadata"]["name"] = json!(name);
    backup["spec"]["database"] = json!(database);
    backup["spec"]["reclaimPolicy"] = json!("Expire");
    namespace.resource(BACKUP.1).create(&backup).await.allowed();
    // kubectl would first read the object, for which the operator has no permission.
    let operator = client_config(namespace.installation.operator_kubeconfig()).await.unwrap();
    let backups: Api<MultigresBackup> = Api::namespaced(Client::try_from(operator).unwrap(), &namespace.name);
    let patch = Patch::Merge(json!({ "status": status }));
    backups.patch_status(name, &PatchParams::default(), &patch).await.unwrap();
}

/// A valid MultigresBackup.
pub fn valid_backup() -> Value {
    json!({
        "apiVersion": "multigres.com/v1alpha1", "kind": BACKUP.0, "metadata": {"name": "asked-for"},
        "spec": {"cluster": "source", "database": "short"},
    })
}

fn of_full(backup: &mut Value) {
    backup["spec"]["database"] = json!("full");
}

/// Sets a backup schedule.
fn scheduled(cluster: &mut Value, cron: &str, zone: &str) {
    let schedule = json!({"name": "nightly", "type": "full", "cron": cron, "timeZone": zone});
    cluster["spec"]["backup"] = json!({"schedules": [schedule]});
}

/// Restores the first database from a backup of the source.
fn restored(cluster: &mut Value, database: &str, target: Value) {
    let mut from = json!({"cluster": "source", "database": database});
    from["target"] = target;
    super::database(cluster, 0)["spec"]["restoreFrom"] = from;
    cluster["spec"]["databases"]["images"] = json!({"postgres": "example.com/postgres:16.4"});
}

/// Gives the second database two shards, and restores it from a database with one.
fn restored_in_two_shards(cluster: &mut Value, target: Value) {
    let spec = &mut database(cluster, 1)["spec"];
    spec["tableGroups"][0]["partitioning"]["shards"] = json!(2);
    spec["restoreFrom"] = json!({"cluster": "source", "database": "short"});
    spec["restoreFrom"]["target"] = target;
    cluster["spec"]["databases"]["images"] = json!({"postgres": "example.com/postgres:16.4"});
}

/// Restores the first database from a bucket into its own one.
fn restored_from_bucket(cluster: &mut Value, prefix: &str) {
    let s3 = |prefix: &str| json!({"bucket": "backups", "region": "us-east-1", "keyPrefix": prefix});
    cluster["spec"]["backup"] = json!({"s3": s3("a")});
    let from = json!({"cluster": "sound", "database": "short", "repository": {"s3": s3(prefix)}});
    database(cluster, 0)["spec"]["restoreFrom"] = from;
}

/// Restores the first database from a directory of a volume.
fn restored_from_directory(cluster: &mut Value, path: &str) {
    let from = json!({"cluster": "former", "repository": {"claim": {"name": "former", "path": path}}});
    database(cluster, 0)["spec"]["restoreFrom"] = from;
}

/// Cases of new clusters in the namespace of the source.
pub const CASES: &[Case] = &[
    ("B12", |c| c["spec"]["backup"] = json!({"ifExists": "Restore"}), &[]),
    (
        "B12",
        |c| c["spec"]["backup"] = json!({"takeOverFrom": "../elsewhere"}),
        &[("Invalid", "spec.backup.takeOverFrom", "is not a mark")],
    ),
    ("B03", |c| scheduled(c, "0 2 * * *", "Europe/Berlin"), &[]),
    (
        "B03",
        |c| scheduled(c, "0 24 * * *", "Europe/Bärlin"),
        &[
            ("Invalid", "spec.backup.schedules[0].cron", "has an invalid hour; use 0 to 23"),
            ("Invalid", "spec.backup.schedules[0].timeZone", "is not a time zone; use for example"),
        ],
    ),
    ("R01", |c| restored(c, "short", json!({"time": "2026-01-02T03:04:05Z"})), &[]),
    (
        "R01",
        |c| restored(c, "shirt", json!({})),
        &[(
            "NotFound",
            "spec.databases.templates[0].spec.restoreFrom.database",
            "cluster \"source\" has no database \"shirt\"; did you mean \"short\"?",
        )],
    ),
    (
        "R01",
        |c| restored(c, "short", json!({"time": "2026-01-01T00:00:00Z"})),
        &[(
            "Invalid",
            "spec.databases.templates[0].spec.restoreFrom.target.time",
            "\"source/short\" can be restored to any moment from 2026-01-02T03:04:05Z to now",
        )],
    ),
    ("R01", |c| restored(c, "short", json!({"lsn": "0/3000100"})), &[]),
    (
        "R01",
        |c| restored(c, "short", json!({"lsn": "0/3000000"})),
        &[(
            "Invalid",
            "spec.databases.templates[0].spec.restoreFrom.target.lsn",
            "\"source/short\" can be restored to any position from 0/3000100 on",
        )],
    ),
    (
        "R01",
        |c| restored(c, "short", json!({"backup": "20260102-030002F"})),
        &[(
            "Invalid",
            "spec.databases.templates[0].spec.restoreFrom.target.backup",
            "is not a backup of \"source/short\"; its newest full one is \"20260102-030003F\"",
        )],
    ),
    (
        "R01",
        |c| restored_in_two_shards(c, json!({})),
        &[(
            "Forbidden",
            "spec.databases.templates[1].spec.restoreFrom",
            "table group \"default\" of \"source/short\" has 1 shard, and a restore does not move rows between shards",
        )],
    ),
    (
        "R01",
        |c| restored_in_two_shards(c, json!({"lsn": "0/3000100"})),
        &[(
            "Forbidden",
            "spec.databases.templates[1].spec.restoreFrom.target.lsn",
            "is a position in the WAL of one shard, but \"full\" has 2 shards; use target.time, or no target",
        )],
    ),
    ("R01", |c| restored_from_directory(c, "old/backups"), &[]),
    (
        "R01",
        |c| restored_from_directory(c, "old//backups"),
        &[(
            "Invalid",
            "spec.databases.templates[0].spec.restoreFrom.repository.claim.path",
            "\"old//backups\" is not a directory of the volume; use names separated by single '/'",
        )],
    ),
    ("R02", |c| restored_from_bucket(c, "b"), &[]),
    (
        "R02",
        |c| restored_from_bucket(c, "a"),
        &[(
            "Forbidden",
            "spec.databases.templates[0].spec.restoreFrom.repository.s3",
            "\"backups/a/sound/short\" holds the backups to restore",
        )],
    ),
    ("R04", |c| restored(c, "short", json!({})), &[]),
    (
        "R04",
        |c| {
            restored(c, "full", json!({}));
            let large =
                json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "30Gi"}}});
            entries(c)[1]["replica"]["dataVolumeClaimTemplate"] = large;
        },
        &[(
            "Invalid",
            "spec.databases.templates[0].spec.pools[0].primary.dataVolumeClaimTemplate.resources.requests.storage",
            "\"10Gi\" is too small: the data of \"source/full\" takes 20 GiB",
        )],
    ),
    (
        "R05",
        |c| {
            restored(c, "short", json!({}));
            database(c, 0)["spec"]["images"] = json!({"postgres": "example.com/postgres:16.5"});
        },
        &[],
    ),
    (
        "R05",
        |c| {
            restored(c, "short", json!({}));
            database(c, 0)["spec"]["images"] = json!({"postgres": "example.com/postgres:17.2"});
        },
        &[(
            "Forbidden",
            "spec.databases.templates[0].spec.restoreFrom",
            "\"source/short\" runs \"example.com/postgres:16.4\", whose data \"example.com/postgres:17.2\" cannot read",
        )],
    ),
];

/// Cases of MultigresBackups in the namespace of the source.
pub const REQUESTED: &[Case] = &[
    ("B01", |_| {}, &[]),
    (
        "B01",
        |b| b["spec"]["cluster"] = json!("sauce"),
        &[(
            "NotFound",
            "spec.cluster",
            "cluster \"sauce\" does not exist in this namespace; there is \"source\"",
        )],
    ),
    ("B02", |_| {}, &[]),
    (
        "B02",
        of_full,
        &[(
            "Forbidden",
            "spec.database",
            "backup \"running\" of \"full\" has been running since 2026-01-02T03:04:05Z",
        )],
    ),
    ("B07", |_| {}, &[]),
    (
        "B07",
        |b| b["spec"]["schedule"] = json!("nightly"),
        &[("Forbidden", "spec.schedule", "is set only by the operator, for scheduled backups; remove it")],
    ),
];

#[tokio::test]
async fn the_rules_for_backups_and_restores_apply() {
    let namespace = Installation::shared().await.namespace("rules-backups").await;
    create_source(&namespace).await;
    for (rule, edit, causes) in CASES {
        eprintln!("{rule} {causes:?}");
        let answer = namespace.clusters().dry_run().create(&edited(sound(), *edit)).await;
        match *causes {
            [] => drop(answer.allowed()),
            causes => answer.assert_invalid(causes),
        }
    }
    let backups = namespace.resource(BACKUP.1);
    for (rule, edit, causes) in REQUESTED {
        eprintln!("{rule} {causes:?}");
        let answer = namespace.resource(BACKUP.1).dry_run().create(&edited(valid_backup(), *edit)).await;
        match *causes {
            [] => drop(answer.allowed()),
            causes => answer.assert_invalid_of(BACKUP.0, causes),
        }
    }
    let restored = edited(sound(), |c| restored(c, "short", json!({"backup": "20260102-030003F"})));
    let warning = "\"short\": restored from 20260102-030003F (1 GiB); the source is only read";
    namespace.clusters().dry_run().create(&restored).await.allowed().assert_warns(warning);

    let changed = backups.merge("small", json!({"spec": {"type": "incremental"}})).await;
    assert_eq!(changed.code, 403, "{changed:#?}");
    assert!(changed.message().contains("a backup cannot be changed; create another one"), "{changed:#?}");
    let status = json!({"status": {"conditions": []}});
    let written = backups.merge_subresource("status", "small", status).await;
    assert_eq!(written.code, 403, "{written:#?}");
    assert!(written.message().ends_with("only the operator writes its status"), "{written:#?}");
    let deleted = backups.delete("small").await;
    assert_eq!(deleted.code, 403, "{deleted:#?}");
    assert!(deleted.message().contains("is the last full backup of \"short\""), "{deleted:#?}");
    backups.delete("running").await.allowed();
}
