//! Objects whose pods an earlier release has built, while the upgrade of their cluster waits.

use serde_json::Value;

use crate::build::{compare, first_copy, renewed};

/// The fields that stay. Claims still grow, but their StatefulSet is not created again, because it would lose its template.
const KEPT: [&str; 3] = ["/spec/template", "/spec/volumeClaimTemplates", "/data"];
const ANNOTATIONS: &str = "/spec/template/metadata/annotations";

/// Scripts that begin with facts about the shard, up to their first comment. Outdated facts would let them discard data.
const WITH_FACTS: [&str; 2] = [first_copy::FILE, compare::FILE];

/// Returns the desired object with what the pods of the existing one run with. Only the restarts that cannot wait for the
/// upgrade get through, such as the one for a renewed certificate.
pub fn keep_pods(desired: &Value, live: &Value) -> Value {
    let mut kept = desired.clone();
    for pointer in KEPT {
        if let Some((wanted, is)) = kept.pointer_mut(pointer).zip(live.pointer(pointer)) {
            wanted.clone_from(is);
        }
    }
    for name in [renewed::CERTIFICATE, renewed::INTERNAL, renewed::PASSWORD, renewed::TOPOLOGY] {
        if let Some(value) = desired.pointer(ANNOTATIONS).and_then(|annotations| annotations.get(name)) {
            kept["spec"]["template"]["metadata"]["annotations"][name] = value.clone();
        }
    }
    for key in WITH_FACTS {
        if let Some(((facts, _), (_, code))) = split(desired, key).zip(split(live, key)) {
            kept["data"][key] = format!("{facts}\n#{code}").into();
        }
    }
    kept
}

fn split<'o>(config_map: &'o Value, key: &str) -> Option<(&'o str, &'o str)> {
    config_map["data"][key].as_str()?.split_once("\n#")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::build::Environment;

    #[test]
    fn only_the_number_of_pods_and_renewals_reach_a_held_workload() {
        let set = |replicas: i32, age: &str, annotations: Value| {
            let template = json!({"metadata": {"annotations": annotations}, "spec": age});
            json!({"spec": {"replicas": replicas, "template": template, "volumeClaimTemplates": [age]}})
        };
        let desired = set(3, "new", json!({renewed::INTERNAL: "2", "configuration": "new"}));
        let live = set(2, "old", json!({renewed::INTERNAL: "1", "configuration": "old"}));
        let expected = set(3, "old", json!({renewed::INTERNAL: "2", "configuration": "old"}));
        assert_eq!(keep_pods(&desired, &live), expected);
        let files = json!({"data": {"a": "old"}});
        assert_eq!(keep_pods(&json!({"data": {"a": "new", "b": "new"}}), &files), files);
    }

    #[test]
    fn the_scripts_of_a_held_shard_get_the_present_facts() {
        let cluster = serde_saphyr::from_str(include_str!("../../tests/samples/two-cells.yaml")).unwrap();
        let shard = multigres_crds::resolve::shards(&cluster).next().unwrap().spec;
        let scripts = [first_copy::file(&shard, None), compare::file(&shard, "ns", &Environment::default())];
        for (key, script) in scripts {
            let live = json!({"data": {key: "OTHERS_SERVE=yes\n# Old.\nrun\n# More.\n"}});
            let kept = keep_pods(&json!({"data": {key: script}}), &live);
            let facts = kept["data"][key].as_str().unwrap().strip_suffix("# Old.\nrun\n# More.\n").unwrap();
            assert!(script.strip_prefix(facts).unwrap().starts_with('#'), "{key}");
            assert!(facts.starts_with("ADVICE=") || facts.contains("\nREQUEST="), "{facts}");
        }
    }
}
