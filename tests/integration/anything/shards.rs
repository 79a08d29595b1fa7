//! A database whose table groups come and go.
//!
//! Other edits do not see it, and its own steps use a copy of the generator. So it does not change the other steps of
//! older seeds.

use rand::RngExt;
use rand::rngs::ChaCha12Rng;
use rand::seq::IndexedRandom;
use serde_json::{Value, json};

use super::edits::items;

/// Name of the step.
pub const CHANGE_SHARDS: &str = "ChangeShards";

const DATABASE: &str = "sharded";
/// Table groups, and the number of their shards.
const GROUPS: [(&str, i32); 3] = [("default", 1), ("big", 2), ("archive", 1)];

/// Makes an edit of a spec without the database, which stays if its cell does.
pub fn hidden_from(spec: &mut Value, edit: impl FnOnce(&mut Value)) {
    let database = take(spec);
    edit(spec);
    let has_cell = |database: &Value| {
        let cell = &database["spec"]["tableGroups"][0]["shardTemplate"]["pools"][0]["cell"];
        spec["cells"]["templates"]
            .as_array()
            .is_some_and(|cells| cells.iter().any(|other| other["name"] == *cell))
    };
    if let Some(database) = database.filter(has_cell) {
        items(spec, "databases").push(database);
    }
}

fn take(spec: &mut Value) -> Option<Value> {
    let databases = spec.pointer_mut("/databases/templates")?.as_array_mut()?;
    Some(databases.remove(databases.iter().position(|database| database["name"] == DATABASE)?))
}

/// Adds or removes a table group. The database comes with its first group, and goes with its last.
pub fn change(spec: &mut Value, rng: &mut ChaCha12Rng) {
    let mut groups = take(spec)
        .and_then(|database| database["spec"]["tableGroups"].as_array().cloned())
        .unwrap_or_default();
    let (name, shards) = *GROUPS.choose(rng).unwrap();
    if let Some(index) = groups.iter().position(|group| group["name"] == name) {
        groups.remove(index);
    } else {
        let mut template = groups.first().map(|group| group["shardTemplate"].clone());
        let template = template.get_or_insert_with(|| {
            let volume = json!({ "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Gi" } } });
            let cell = &spec["cells"]["templates"][0]["name"];
            json!({ "pools": [{ "type": "replica", "cell": cell, "replicas": 2, "dataVolumeClaimTemplate": volume }] })
        });
        let group = json!({ "name": name, "partitioning": { "shards": shards }, "shardTemplate": template });
        groups.insert(rng.random_range(0..=groups.len()), group);
    }
    if !groups.is_empty() {
        let spec_of_database = json!({ "gateway": { "replicas": 1 }, "tableGroups": groups });
        items(spec, "databases").push(json!({ "name": DATABASE, "spec": spec_of_database }));
    }
}
