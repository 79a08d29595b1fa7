//! Objects whose pods an earlier release has built, while the upgrade of their cluster waits.

use serde_json::Value;

use crate::build::renewed;

/// The fields that stay. Claims still grow, but their StatefulSet is not created again, because it would lose its template.
const KEPT: [&str; 3] = ["/spec/template", "/spec/volumeClaimTemplates", "/data"];
const ANNOTATIONS: &str = "/spec/template/metadata/annotations";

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
    kept
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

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
}
