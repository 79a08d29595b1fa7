//! Fields that Kubernetes does not allow to change.

use multigres_crds::quantity;
use serde_json::{Value, json};

use super::{Drift, MANAGER};

/// Immutable fields of existing objects, as JSON pointers.
fn fields(kind: &str) -> &'static [&'static str] {
    match kind {
        "StatefulSet" => &[
            "/spec/serviceName",
            "/spec/selector",
            "/spec/podManagementPolicy",
            "/spec/volumeClaimTemplates",
        ],
        "Deployment" => &["/spec/selector"],
        "PersistentVolumeClaim" => {
            &["/spec/accessModes", "/spec/storageClassName", "/spec/resources", "/spec/volumeName"]
        }
        _ => &[],
    }
}

/// The field with the StorageClass in the spec of a claim.
const CLASS: &str = "storageClassName";

/// The content of a ConfigMap or Secret. Somebody can make it immutable, which cannot be undone.
const CONTENT: [&str; 2] = ["data", "binaryData"];

/// Replaces the desired content by that of an immutable object. Returns the fields that differ.
fn pin_content(desired: &mut Value, live: &Value) -> Vec<String> {
    desired["immutable"] = true.into();
    let differs = |field: &&str| desired[*field] != live[*field];
    let different: Vec<&str> = CONTENT.into_iter().filter(differs).collect();
    for field in &different {
        desired[*field] = live[*field].clone();
    }
    different.into_iter().map(str::to_owned).collect()
}

/// Keeps the class of an existing claim if the manifest names none. Any class is right then, and it cannot be removed:
/// a retained claim has that of an earlier spec, and Kubernetes adds the default class later if there was none.
fn pin_class(desired: &mut Value, live: &Value) {
    if let (None, Some(class)) = (desired["spec"].get(CLASS), live["spec"].get(CLASS)) {
        desired["spec"][CLASS] = class.clone();
    }
}

/// Keeps the size of an existing claim that is larger, because it has grown or was retained.
fn pin_size(desired: &mut Value, live: &Value) {
    const SIZE: &str = "/spec/resources/requests/storage";
    let bytes = |size: &Value| quantity::parse(size.as_str()?);
    if let Some((wanted, is)) = desired.pointer_mut(SIZE).zip(live.pointer(SIZE))
        && bytes(is) > bytes(wanted)
    {
        *wanted = is.clone();
    }
}

/// A volume that several nodes can mount also does for one.
fn pin_modes(desired: &mut Value, live: &Value) {
    const MODES: &str = "accessModes";
    let is_shared =
        live["spec"][MODES].as_array().is_some_and(|modes| modes.contains(&json!("ReadWriteMany")));
    if is_shared
        && live["spec"]["volumeName"].is_string()
        && desired["spec"][MODES] == json!(["ReadWriteOnce"])
    {
        desired["spec"][MODES] = live["spec"][MODES].clone();
    }
}

/// Keeps the labels of existing claim templates. The claims get new ones directly.
fn pin_claim_labels(desired: &mut Value, live: &Value) {
    const LABELS: &str = "/spec/volumeClaimTemplates/0/metadata/labels";
    if let Some((wanted, is)) = desired.pointer_mut(LABELS).zip(live.pointer(LABELS)) {
        wanted.clone_from(is);
    }
}

/// Returns the desired object with the existing values of immutable fields, and the fields in which these differ.
pub fn pin(kind: &str, mut desired: Value, live: &Value) -> (Value, Vec<String>) {
    let mut different = Vec::new();
    if live["immutable"] == true {
        different.extend(pin_content(&mut desired, live));
    }
    if kind == "PersistentVolumeClaim" {
        pin_class(&mut desired, live);
        pin_size(&mut desired, live);
        pin_modes(&mut desired, live);
    }
    pin_claim_labels(&mut desired, live);
    for pointer in fields(kind) {
        let (Some(wanted), Some(is)) = (desired.pointer(pointer), live.pointer(pointer)) else { continue };
        let (wanted, is) = (json!({ "spec": wanted }), json!({ "spec": is }));
        if !Drift::between(&wanted, &is, MANAGER).is_none() {
            different.push(pointer.trim_start_matches('/').replace('/', "."));
            if let Some(wanted) = desired.pointer_mut(pointer) {
                *wanted = is["spec"].clone();
            }
        }
    }
    (desired, different)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn differences_in_immutable_objects_are_reported() {
        let desired = || json!({ "kind": "Secret", "data": { "host": "aA==" } });
        for (live, different) in [
            (json!({ "data": { "host": "aA==" }, "immutable": true }), &[][..]),
            (json!({ "data": { "host": "aA==", "x": "eQ==" }, "immutable": true }), &["data"]),
            (json!({ "data": { "host": "aB==" }, "immutable": true }), &["data"]),
            (json!({ "immutable": true }), &["data"]),
            (json!({ "data": { "host": "aB==" } }), &[]),
        ] {
            let mut live = live;
            live["kind"] = json!("Secret");
            let (pinned, found) = pin("Secret", desired(), &live);
            assert_eq!(found, different, "{live}");
            if live["immutable"] == true {
                // Neither an apply nor a replacement tries to change an immutable field.
                assert!(Drift::between(&pinned, &live, MANAGER).is_none(), "{live}");
            } else {
                assert_eq!(pinned, desired());
            }
        }
    }

    #[test]
    fn a_claim_keeps_its_class() {
        for (manager, operation) in [(MANAGER, "Apply"), ("kube-controller-manager", "Update")] {
            let owned = json!({ "f:spec": { "f:storageClassName": {} } });
            let live = json!({
                "metadata": { "managedFields": [{ "manager": manager, "operation": operation, "fieldsV1": owned }] },
                "spec": { CLASS: "fast" },
            });
            for (spec, different) in [
                (json!({}), &[][..]),
                (json!({ CLASS: "fast" }), &[]),
                (json!({ CLASS: "slow" }), &["spec.storageClassName"]),
                (json!({ CLASS: "" }), &["spec.storageClassName"]),
            ] {
                let (pinned, found) = pin("PersistentVolumeClaim", json!({ "spec": spec }), &live);
                assert_eq!(found, different, "{spec}");
                assert!(Drift::between(&pinned, &live, MANAGER).is_none(), "{manager}: {spec}");
            }
        }
    }
}
