//! Cases of imports, encodings and extensions.

use super::*;

pub fn set(cluster: &mut Value, field: &str, value: Value) {
    database(cluster, 0)["spec"][field] = value;
}

fn import_into(cluster: &mut Value, image: &str) {
    set(cluster, "importFrom", json!({"database": "full"}));
    set(cluster, "images", json!({"postgres": image}));
}

/// Replaces the second database by an import.
pub fn replace_by_copy(cluster: &mut Value, source: &str) {
    database(cluster, 1)["name"] = json!("copy");
    database(cluster, 1)["spec"]["importFrom"] = json!({"database": source});
}

pub const CASES: &[Case] = &[
    (
        "I01",
        |c| set(c, "importFrom", json!({"secretRef": {"name": "old"}, "method": "Logical", "cutover": true})),
        &[],
    ),
    (
        "I01",
        |c| set(c, "importFrom", json!({"secretRef": {"name": "old"}, "cutover": true})),
        &[("Invalid", "spec.databases.templates[0].spec.importFrom.cutover", "needs the method Logical")],
    ),
    (
        "C42",
        |c| {
            set(
                c,
                "images",
                json!({"postgres": "postgres:19.0", "pgctld": "example.com/pgctld:v0.1.0-2", "multiPooler": "example.com/multigres:v0.1.0-2"}),
            );
        },
        &[],
    ),
    (
        "C42",
        |c| set(c, "images", json!({"postgres": "postgres:19.0"})),
        &[(
            "NotSupported",
            "spec.databases.templates[0].spec.images.postgres",
            "cannot back up PostgreSQL 19",
        )],
    ),
    ("C41", |c| c["spec"]["hibernated"] = json!(true), &[]),
    (
        "C41",
        |c| {
            c["spec"]["hibernated"] = json!(true);
            c["spec"]["orchestrator"] = json!({"managed": false});
        },
        &[("Forbidden", "spec.hibernated", "orchestrator.managed is false")],
    ),
    ("I02", |c| set(c, "importFrom", json!({"database": "full"})), &[]),
    (
        "I02",
        |c| {
            set(c, "importFrom", json!({"database": "full"}));
            group(c)["partitioning"]["shards"] = json!(2);
        },
        &[("Forbidden", "spec.databases.templates[0].spec.importFrom", "\"full\" has several shards")],
    ),
    ("I05", |c| import_into(c, "postgres:18.1"), &[]),
    (
        "I05",
        |c| import_into(c, "postgres:16.6"),
        &[("Forbidden", "spec.databases.templates[0].spec.importFrom", "cannot be imported into 16")],
    ),
    ("C39", |c| set(c, "initdb", json!({"encoding": "LATIN1", "locale": "C"})), &[]),
    (
        "C39",
        |c| set(c, "initdb", json!({"encoding": "LATIN1"})),
        &[("Invalid", "spec.databases.templates[0].spec.initdb.encoding", "does not fit a locale for UTF-8")],
    ),
];
