//! Objects for tests, and helpers to edit them.

pub mod reviews;

use std::fmt::Display;

use multigres_crds::v1alpha1::MultigresCluster;
use serde_json::{Value, json};

use crate::document::Document;
use crate::document::schema::Strictness;
use crate::json::{Json, Parsed};

/// The cluster of the proposal.
pub fn sample() -> Value {
    yaml(include_str!("../../tests/samples/proposal-cluster.yaml"))
}

/// The table groups of the proposal, as a cluster.
pub fn sharded_sample() -> Value {
    yaml(include_str!("../../tests/samples/tablegroups-cluster.yaml"))
}

/// A small valid cluster with two cells, and with one database in each form.
pub fn small() -> Value {
    yaml(
        r"
        apiVersion: multigres.com/v1alpha1
        kind: MultigresCluster
        metadata: {name: c, namespace: ns}
        spec:
          globalTopoServer: {rootPath: /m/global}
          cells: {templates: [{name: a}, {name: b}]}
          databases:
            templates:
              - name: short
                spec:
                  pools:
                    - cell: a
                      primary:
                        replicas: 2
                        dataVolumeClaimTemplate: &volume
                          accessModes: [ReadWriteOnce]
                          resources: {requests: {storage: 10Gi}}
                      replica: {}
                    - {cell: b, replica: {dataVolumeClaimTemplate: *volume}}
              - name: full
                spec:
                  tableGroups:
                    - name: default
                      partitioning: {shards: 1}
                      shardTemplate:
                        pools:
                          - {type: replica, cell: a, replicas: 2, dataVolumeClaimTemplate: *volume}
                          - {type: readOnly, cell: b, name: reports, dataVolumeClaimTemplate: *volume}
        ",
    )
}

/// The small cluster with other databases, separated by spaces. `a` is one in the `pools` form, `a/tg/2` is a table
/// group with two shards, and `*a` is the default database.
pub fn with_databases(databases: &str) -> Value {
    let mut cluster = small();
    let [short, full] = [SHORT, FULL].map(|at| cluster.pointer(at).unwrap()["spec"].clone());
    let (mut section, mut templates) = (json!({}), Vec::<Value>::new());
    for word in databases.split_whitespace() {
        if let Some(name) = word.strip_prefix('*') {
            section["defaultDatabase"] = json!(name);
        } else if let [database, name, shards] = word.split('/').collect::<Vec<_>>()[..] {
            let mut group = full["tableGroups"][0].clone();
            group["name"] = json!(name);
            group["partitioning"]["shards"] = json!(shards.parse::<i32>().unwrap());
            match templates.last_mut().filter(|last| last["name"] == database) {
                Some(last) => last["spec"]["tableGroups"].as_array_mut().unwrap().push(group),
                None => templates.push(json!({"name": database, "spec": {"tableGroups": [group]}})),
            }
        } else {
            templates.push(json!({"name": word, "spec": short}));
        }
    }
    section["templates"] = templates.into();
    cluster["spec"]["databases"] = section;
    cluster
}

/// An edit that gives the first cell a managed etcd.
pub fn cell_etcd(managed_spec: &Value) -> Edit {
    edit("/spec/cells/templates/0", "/spec", json!({"topoServer": {"managedSpec": managed_spec}}))
}

/// Path of the database in the `pools` form.
pub const SHORT: &str = "/spec/databases/templates/0";
/// Path of the database in the full form.
pub const FULL: &str = "/spec/databases/templates/1";

pub fn yaml(text: &str) -> Value {
    serde_saphyr::from_str(text).unwrap()
}

/// An edit: a JSON pointer and a value. The last key of the pointer may be new. Null removes the field.
pub type Edit = (String, Value);

/// Creates an edit. `at` is the pointer of the part to edit, or empty for the whole object.
pub fn edit(at: &str, pointer: &str, value: Value) -> Edit {
    (format!("{at}{pointer}"), value)
}

pub fn edited(mut object: Value, edits: &[Edit]) -> Value {
    for (pointer, value) in edits {
        let (parent, key) = pointer.rsplit_once('/').unwrap();
        let parent = object.pointer_mut(parent).unwrap_or_else(|| panic!("{pointer}"));
        let key = &key.replace("~1", "/");
        match (parent, value) {
            (Value::Object(fields), Value::Null) => drop(fields.remove(key)),
            (Value::Object(fields), value) => drop(fields.insert(key.to_owned(), value.clone())),
            (Value::Array(items), value) if key == "-" => items.push(value.clone()),
            (Value::Array(items), Value::Null) => drop(items.remove(key.parse().unwrap())),
            (parent, value) => parent[key.parse::<usize>().unwrap()] = value.clone(),
        }
    }
    object
}

/// Parses a text. The result is never freed.
pub fn parsed(text: impl Display) -> Json<'static> {
    let text = text.to_string().into_bytes().leak();
    Box::leak(Box::new(Parsed::parse(text).unwrap())).json()
}

pub fn decode(text: &str) -> Document<'static, MultigresCluster> {
    Document::decode(parsed(text), Strictness::Server).unwrap()
}

/// A volume claim of this size.
pub fn volume(size: &str) -> Value {
    json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}})
}
