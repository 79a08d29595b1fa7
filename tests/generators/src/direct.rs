//! Generates clusters with the fields of databases that have direct clients.

use proptest::prelude::*;
use proptest::sample::subsequence;
use serde_json::{Value, json};

use crate::cluster::admissible;
use crate::database::roles;
use crate::fields::{claim, keys, maybe, object, one_of};

/// Valid clusters in namespace `n`, whose default database has direct connections and some of these fields.
pub fn with_direct_clients() -> impl Strategy<Value = Value> {
    (admissible().boxed(), settings().boxed(), claim()).prop_map(|(mut cluster, mut database, claim)| {
        let spec = &mut cluster["spec"];
        let replicas = if database["durabilityPolicy"] == "AT_LEAST_1" { 1 } else { 3 };
        let primary = json!({ "replicas": replicas, "dataVolumeClaimTemplate": claim });
        database["pools"] = json!([{ "cell": spec["cells"]["templates"][0]["name"], "primary": primary }]);
        let mut templates = spec["databases"]["templates"].as_array().cloned().unwrap_or_default();
        templates.push(json!({ "name": "web-shop", "spec": database }));
        spec["databases"]["templates"] = templates.into();
        spec["databases"]["defaultDatabase"] = json!("web-shop");
        cluster
    })
}

fn settings() -> impl Strategy<Value = Value> {
    let rules = vec![
        json!({ "type": "hostssl", "roles": ["app"], "address": "10.0.0.0/8", "method": "scram-sha-256" }),
        json!({ "type": "hostnossl", "databases": ["team-wiki"], "method": "reject" }),
        json!({ "type": "local", "method": "reject" }),
    ];
    let rules = maybe(subsequence(rules, 1..=3).prop_map(Value::from));
    let backup =
        one_of(&["zstd", "lz4", "gzip", "bzip2", "none"]).prop_map(|kind| json!({ "compression": kind }));
    (maybe(further()), rules, maybe(metadata()), maybe(backup), maybe(one_of(&["AT_LEAST_1"]))).prop_map(
        |(further, rules, metadata, backup, policy)| {
            object([
                ("connection", Some(json!("Direct"))),
                ("furtherDatabases", further),
                ("pgHba", rules),
                ("connectionSecret", metadata),
                ("backup", backup),
                ("durabilityPolicy", policy),
            ])
        },
    )
}

fn further() -> impl Strategy<Value = Value> {
    (roles(), subsequence(vec!["createdb", "bypassrls"], 0..=2), metadata()).prop_map(|(roles, attributes, metadata)| {
        let owner = json!({ "name": "wiki-owner", "access": "owner", "attributes": attributes, "connectionSecret": metadata });
        json!([
            { "name": "git", "roles": roles },
            { "name": "team-wiki", "roles": [owner], "extensions": [{ "name": "citext" }] },
        ])
    })
}

fn metadata() -> impl Strategy<Value = Value> {
    (maybe(keys()), maybe(keys()))
        .prop_map(|(labels, annotations)| object([("labels", labels), ("annotations", annotations)]))
}
