//! The id of a plan: a digest of the fields that an update changes.

use std::collections::{BTreeMap, BTreeSet};

use multigres_crds::v1alpha1::MultigresClusterSpec;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

/// Fields whose stored default depends on the release that has created the cluster, or on its spec at that time. A
/// manifest does not show their old value, so only the new one counts.
const STORED: [&str; 18] = [
    "/admin/spec/image",
    "/backup/retention/full",
    "/backup/schedules",
    "/cells/multiGatewayImage",
    "/databases/backupVolumeFollowsData",
    "/databases/backupVolumeSize",
    "/databases/connection",
    "/databases/defaultDatabase",
    "/databases/images/multiPooler",
    "/databases/images/multipooler",
    "/databases/images/pgctld",
    "/databases/images/postgres",
    "/databases/images/postgresExporter",
    "/databases/postgresql/sizing",
    "/databases/replaceLostInstances",
    "/globalTopoServer/managedSpec/image",
    "/networkPolicy/enabled",
    "/orchestrator/spec/image",
];

/// The id of the plan that leads from one spec to another, both with their defaults. A plan that deletes volumes has another id
/// than the same change of fields that keeps them.
pub fn id(old: &MultigresClusterSpec, new: &MultigresClusterSpec, deletes_volumes: bool) -> String {
    let specs = [old, new].map(|spec| json!(spec));
    let [old, new] = specs.each_ref().map(|spec| {
        let mut fields = BTreeMap::new();
        add_fields(spec, String::new(), &mut fields);
        // This field has no effect.
        fields.remove("/workloadRevision");
        fields
    });
    let mut digest = Sha256::new();
    if deletes_volumes {
        digest.update("deletes volumes");
    }
    for path in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
        let (was, is) = (old.get(path), new.get(path));
        if was != is {
            digest.update(json!([path, was.filter(|_| !STORED.contains(&path.as_str())), is]).to_string());
        }
    }
    let start =
        digest.finalize().into_iter().take(5).fold(0_u64, |start, byte| (start << 8) | u64::from(byte));
    format!("{start:010x}")
}

/// Collects the fields that hold a value, by path. Items with a name count by it, so that their order has no effect.
fn add_fields<'v>(value: &'v Value, path: String, fields: &mut BTreeMap<String, &'v Value>) {
    let parts: Vec<(String, &Value)> = match value {
        _ if STORED.contains(&path.as_str()) => Vec::new(),
        Value::Object(parts) => parts.iter().map(|(key, part)| (key.clone(), part)).collect(),
        Value::Array(items) => {
            let key =
                |index: usize, item: &Value| item.get("name").map_or(index.to_string(), Value::to_string);
            items.iter().enumerate().map(|(index, item)| (key(index, item), item)).collect()
        }
        _ => Vec::new(),
    };
    for (key, part) in &parts {
        add_fields(part, format!("{path}/{key}"), fields);
    }
    if parts.is_empty() {
        fields.insert(path, value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::defaulting;
    use crate::testing::{Edit, SHORT, edit, edited, parsed, small};

    /// A manifest with its defaults, after it was applied to this stored cluster.
    fn applied(mut manifest: Value, stored: &Value) -> Value {
        let defaults = defaulting::cluster(parsed(&manifest["spec"]), parsed(&stored["spec"]));
        json_patch::patch(&mut manifest, &defaults.patch).unwrap();
        manifest
    }

    fn id_of(stored: &Value, manifest: Value) -> String {
        let [old, new] =
            [stored, &applied(manifest, stored)].map(|one| serde_json::from_value(one["spec"].clone()));
        id(&old.unwrap(), &new.unwrap(), false)
    }

    fn replicas(number: i32) -> Edit {
        edit(SHORT, "/spec/pools/0/primary/replicas", json!(number))
    }

    #[test]
    fn the_id_depends_on_the_old_and_the_new_values_of_changed_fields() {
        let between = |before: &[Edit], after: &[Edit]| {
            let old = edited(small(), before);
            id_of(&applied(old.clone(), &Value::Null), edited(old, after))
        };
        let base = between(&[], &[replicas(1)]);
        assert_eq!(base.len(), 10);
        let cells = edit("/spec/cells", "/templates", json!([{"name": "b"}, {"name": "a"}]));
        let protected = edit("/spec", "/deletionProtection", json!(true));
        assert_eq!(between(std::slice::from_ref(&protected), &[replicas(1), cells]), base);
        assert_eq!(between(&[], &[replicas(1), edit("/spec", "/workloadRevision", json!(5))]), base);
        assert_ne!(between(&[replicas(3)], &[replicas(1)]), base);
        assert_ne!(between(&[], &[replicas(0)]), base);
        assert_ne!(between(&[], &[replicas(1), protected]), base);
    }

    /// The first cluster has the defaults of the first release, and the second one those of today.
    #[test]
    fn the_id_does_not_depend_on_stored_defaults() {
        let stored = [applied(small(), &small()), applied(small(), &Value::Null)];
        assert_ne!(stored[0], stored[1]);
        let images = json!({"postgresExporter": "exporter:1", "pgctld": "pgctld:1"});
        let backup =
            json!({"schedules": [{"name": "a", "type": "full", "cron": "@daily"}], "retention": {"full": 9}});
        for change in [
            replicas(1),
            edit("/spec/databases", "/images", images),
            edit("/spec", "/backup", backup),
            edit("/spec", "/networkPolicy", json!({"enabled": false})),
            edit("/spec/databases", "/backupVolumeSize", json!("9Ti")),
            edit("/spec/databases", "/replaceLostInstances", json!(false)),
        ] {
            let [first, second] =
                stored.each_ref().map(|stored| id_of(stored, edited(small(), std::slice::from_ref(&change))));
            assert_eq!(first, second, "{change:?}");
        }
    }
}
