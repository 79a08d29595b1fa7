//! Warns about an update after which a cluster differs from the one that its manifest would create.
//!
//! Some stored defaults depend on the manifest at the time of the creation, and others outlast the removal of their field.
//! A cluster that is created again from Git, as after a disaster, would then be another one.

use std::collections::BTreeMap;

use multigres_crds::v1alpha1::MultigresCluster;
use serde_json::Value;

use super::{noise, wrapped};
use crate::defaulting;
use crate::document::Document;
use crate::json;
use crate::report::{Warning, shorten};
use crate::rules::manifests::W52;

const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
/// The number of members of etcd, in a spec.
pub(crate) const MEMBERS: &str = "/globalTopoServer/managedSpec/replicas";
const ONLY_NEEDED: &str = "databases.onlyNeededComponents";
/// Fields that make no other cluster, because they follow other fields or have no effect.
const DERIVED: [&str; 4] = [
    "databases.backupVolumeSize",
    "databases.backupVolumeFollowsData",
    "databases.images.pgctld",
    "workloadRevision",
];

/// The warnings about an update of `old` to `new`, which lacks only the defaults of this update. `manifests` are the
/// specs that were written for the new and the old cluster. Without them, the metadata tells which fields were written.
pub fn warnings(
    new: &Document<'_, MultigresCluster>,
    old: &Document<'_, MultigresCluster>,
    manifests: [Option<&Value>; 2],
) -> Vec<Warning> {
    let (object, before) = (new.written(), old.written());
    let Some(manifest) = manifests[0].cloned().or_else(|| manifest_of(&object)) else { return Vec::new() };
    // The number of members of etcd is the one stored default that an update replaces.
    let mut stored = defaulted(&object["spec"], &before["spec"]);
    if let Some((kept, renewed)) =
        stored.pointer_mut(MEMBERS).zip(defaulted(&manifest, &before["spec"]).pointer(MEMBERS))
        && (*kept == 1 || *renewed == 1)
    {
        kept.clone_from(renewed);
    }
    let found = differences(&manifest, &stored);
    if found.is_empty() {
        return Vec::new();
    }
    let former = manifests[1].cloned().or_else(|| manifest_of(&before));
    let known =
        differences(&former.unwrap_or_else(|| pruned(&before["spec"], &[&manifest])), &before["spec"]);
    let news = found.into_iter().filter(|(field, _)| !known.contains_key(field));
    let warnings = news.map(|(field, stored)| warning(&field, &stored)).collect();
    wrapped(noise::without_acknowledged(warnings, &new.object.metadata))
}

fn warning(field: &str, stored: &Value) -> Warning {
    let stored = stored.to_string();
    let message = format!(
        "this manifest would create another cluster than this one; add {field}: {} to it",
        shorten(&stored, 80)
    );
    Warning { rule: Some(W52.id), field: Some(format!("spec.{field}")), message }
}

/// True if the metadata shows that nobody has written the field of the spec with this pointer.
pub(crate) fn is_unwritten(cluster: &Document<'_, MultigresCluster>, pointer: &str) -> bool {
    manifest_of(&cluster.written()).is_some_and(|manifest| manifest.pointer(pointer).is_none())
}

/// The part of an object's spec that somebody has written. None if its metadata does not tell.
fn manifest_of(object: &Value) -> Option<Value> {
    let metadata = &object["metadata"];
    let applied = metadata["annotations"][LAST_APPLIED].as_str();
    let applied: Option<Value> = applied.and_then(|text| serde_json::from_str(text).ok());
    let managers = metadata["managedFields"].as_array().into_iter().flatten();
    let masks = managers.filter_map(|manager| manager["fieldsV1"].get("f:spec"));
    let masks: Vec<&Value> = masks.chain(applied.as_ref().and_then(|it| it.get("spec"))).collect();
    (!masks.is_empty()).then(|| pruned(&object["spec"], &masks))
}

/// A value with only those fields outside of lists that one of the masks has. A mask is a manifest, or a set of managed fields.
fn pruned(value: &Value, masks: &[&Value]) -> Value {
    let Value::Object(fields) = value else { return value.clone() };
    let kept = fields.iter().filter_map(|(name, field)| {
        let below = masks.iter().filter_map(|mask| mask.get(name).or_else(|| mask.get(format!("f:{name}"))));
        let below: Vec<&Value> = below.filter(|mask| !mask.is_null()).collect();
        (!below.is_empty()).then(|| (name.clone(), pruned(field, &below)))
    });
    Value::Object(kept.collect())
}

fn defaulted(spec: &Value, old: &Value) -> Value {
    let defaults = json::of(spec, |new| json::of(old, |old| defaulting::cluster(new, old)));
    let mut object = serde_json::json!({ "spec": spec });
    // Defaults are only added to maps that exist, so this does not fail.
    let _ = json_patch::patch(&mut object, &defaults.patch);
    object["spec"].take()
}

/// The stored value of each field in which a cluster differs from the one that its manifest creates.
fn differences(manifest: &Value, stored: &Value) -> BTreeMap<String, Value> {
    let mut found = BTreeMap::new();
    compare([stored, &defaulted(manifest, &Value::Null)], "", &mut found);
    // The defaults of etcd follow from that field.
    let is_explained = found.contains_key(ONLY_NEEDED);
    found.retain(|field, _| {
        !(DERIVED.contains(&&**field) || is_explained && field.starts_with("globalTopoServer."))
    });
    found
}

fn compare([stored, anew]: [&Value; 2], path: &str, found: &mut BTreeMap<String, Value>) {
    if stored.is_object() || anew.is_object() {
        for name in [stored, anew].into_iter().filter_map(Value::as_object).flat_map(|map| map.keys()) {
            let (values, dot) = ([&stored[name], &anew[name]], if path.is_empty() { "" } else { "." });
            if values[0] != values[1] {
                compare(values, &format!("{path}{dot}{name}"), found);
            }
        }
    } else if !stored.is_null() {
        found.insert(path.to_owned(), stored.clone());
    } else if path == ONLY_NEEDED && *anew == true {
        // Every other absent field means what a new cluster gets.
        found.insert(path.to_owned(), Value::Bool(false));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::decode;

    /// The warnings about the last of some manifests, which are applied in turn by kubectl.
    fn after(manifests: &[Value]) -> Vec<String> {
        let (mut stored, mut said) = (Value::Null, Vec::new());
        for spec in manifests {
            let metadata =
                json!({"name": "c", "annotations": {LAST_APPLIED: json!({"spec": spec}).to_string()}});
            let mut new = json!({"metadata": metadata, "spec": spec});
            if !stored.is_null() {
                let found = warnings(&decode(&new.to_string()), &decode(&stored.to_string()), [None; 2]);
                said = found.into_iter().map(|warning| warning.message).collect();
            }
            new["spec"] = defaulted(spec, &stored["spec"]);
            stored = new;
        }
        said
    }

    fn with(databases: &[&str], more: &Value) -> Value {
        let template = |name: &&str| json!({"name": name, "spec": {"instances": 3, "storage": "10Gi"}});
        let mut spec =
            json!({"databases": {"templates": databases.iter().map(template).collect::<Vec<_>>()}});
        json_patch::merge(&mut spec, more);
        spec
    }

    #[test]
    fn the_update_that_parts_a_cluster_from_its_manifest_names_the_field_once() {
        let (plain, cell) = (with(&["a"], &json!({})), json!({"cells": {"templates": [{"name": "main"}]}}));
        let image = json!({"databases": {"images": {"postgres": "postgres:16.4"}}});
        for (old, new, expected) in [
            (&plain, with(&["a"], &cell), "add databases.onlyNeededComponents: true to it"),
            (&with(&["a"], &cell), plain.clone(), "add databases.onlyNeededComponents: false to it"),
            (&plain, with(&["b", "a"], &json!({})), "add databases.defaultDatabase: \"a\" to it"),
            (&with(&["a"], &image), plain.clone(), "add databases.images.postgres: \"postgres:16.4\" to it"),
        ] {
            let said = after(&[old.clone(), new.clone()]).join(" ");
            assert!(said.ends_with(expected) && said.matches("add ").count() == 1, "{said}");
            let mut later = new.clone();
            later["paused"] = json!(true);
            assert_eq!(after(&[old.clone(), new, later]), [""; 0]);
        }
    }

    #[test]
    fn a_manifest_that_means_what_runs_causes_no_warning() {
        let plain = with(&["a"], &json!({}));
        let pinned =
            json!({"cells": {"templates": [{"name": "main"}]}, "databases": {"onlyNeededComponents": true}});
        let mut larger = plain.clone();
        larger["databases"]["templates"][0]["spec"]["storage"] = json!("100Gi");
        for new in [with(&["a"], &pinned), with(&["a", "b"], &json!({})), larger] {
            assert_eq!(after(&[plain.clone(), new]), [""; 0]);
        }
    }
}
