//! Objects as API servers store them, compared with what was applied.

use serde_json::json;

use super::*;

const US: &str = "multigres-operator";

fn live(spec: &Value, foreign: &Value) -> Value {
    let nothing = foreign.as_object().is_some_and(Map::is_empty);
    let owned = if nothing { json!({}) } else { json!({ "f:spec": foreign }) };
    json!({
        "metadata": { "managedFields": [
            { "manager": US, "operation": "Apply", "fieldsV1": { "f:spec": { "f:replicas": {} } } },
            { "manager": "kubectl-edit", "operation": "Update", "fieldsV1": owned },
            { "manager": "kubelet", "operation": "Update", "subresource": "status", "fieldsV1": { "f:status": {} } },
        ]},
        "spec": spec,
    })
}

fn drift(desired: &Value, spec: &Value, foreign: &Value) -> Drift {
    Drift::between(&json!({ "spec": desired }), &live(spec, foreign), US)
}

#[test]
fn a_key_added_to_a_map_with_one_owner_is_found() {
    let desired = json!({ "spec": { "selector": { "matchLabels": { "a": "b" } } } });
    let live = |labels: Value| {
        let fields = json!({ "f:spec": { "f:selector": {} } });
        json!({
            "metadata": { "managedFields": [
                { "manager": "kubectl", "operation": "Update", "fieldsV1": fields },
            ]},
            "spec": { "selector": { "matchLabels": labels } },
        })
    };
    for (labels, added) in [
        (json!({ "a": "b" }), &[][..]),
        (json!({ "a": "b", "absent": null }), &[]),
        (json!({ "a": "b", "extra": "label" }), &["/spec/selector/matchLabels/extra"]),
    ] {
        assert_eq!(Drift::between(&desired, &live(labels), "us").added, added);
    }
}

#[test]
fn a_field_in_a_list_with_one_owner_is_found() {
    let ports = json!([{ "port": 5432 }]);
    let desired = json!({ "spec": { "ingress": [{ "ports": ports }], "volumeClaimTemplates": [{}] } });
    let fields = json!({ "f:spec": { "f:ingress": {}, "f:volumeClaimTemplates": {} } });
    for (rule, unwanted) in [
        (json!({ "ports": ports }), &[][..]),
        (json!({ "ports": ports, "from": [{ "podSelector": {} }] }), &["/spec/ingress/0/from"]),
        (json!({ "ports": [{ "port": 5432, "endPort": 9000 }] }), &["/spec/ingress/0/ports/0/endPort"]),
    ] {
        let between = |manager: &str| {
            let entry = json!({ "manager": manager, "operation": "Apply", "fieldsV1": fields });
            let spec =
                json!({ "ingress": [rule], "volumeClaimTemplates": [{ "status": { "phase": "Pending" } }] });
            Drift::between(&desired, &json!({ "metadata": { "managedFields": [entry] }, "spec": spec }), US)
        };
        assert_eq!(between(US).dropped, unwanted);
        assert_eq!(between("other").added, unwanted);
    }
}

#[test]
fn a_service_account_is_removed_together_with_its_alias() {
    let with_pod = |pod: Value| json!({ "template": { "spec": pod } });
    let desired = json!({ "spec": with_pod(json!({})) });
    let spec = with_pod(json!({ "serviceAccountName": "old", "serviceAccount": "old" }));
    for (manager, field) in
        [(US, "f:serviceAccountName"), ("other", "f:serviceAccountName"), ("other", "f:serviceAccount")]
    {
        let fields = json!({ "f:spec": { "f:template": { "f:spec": { field: {} } } } });
        let entry = json!({ "manager": manager, "operation": "Apply", "fieldsV1": fields });
        let live = json!({ "metadata": { "managedFields": [entry] }, "spec": spec });
        let drift = Drift::between(&desired, &live, US);
        assert!(!drift.added.is_empty(), "an apply would keep the alias");
        assert_eq!(repaired(&desired, &live, &drift)["spec"], desired["spec"], "{manager} {field}");
    }
    // A mutating webhook owns no fields, and may choose the ServiceAccount.
    assert!(Drift::between(&desired, &live(&spec, &json!({})), US).is_none());
}

#[test]
fn a_policy_of_address_families_is_reset_to_its_default() {
    let desired = json!({ "spec": {} });
    for manager in [US, "other"] {
        let fields = json!({ "f:spec": { "f:ipFamilyPolicy": {} } });
        let entry = json!({ "manager": manager, "operation": "Apply", "fieldsV1": fields });
        let live = json!({ "metadata": { "managedFields": [entry] }, "spec": { "ipFamilyPolicy": "PreferDualStack" } });
        let drift = Drift::between(&desired, &live, US);
        assert_eq!(drift.added, ["/spec/ipFamilyPolicy"], "an apply would keep the policy");
        assert_eq!(repaired(&desired, &live, &drift)["spec"], json!({ "ipFamilyPolicy": "SingleStack" }));
    }
}

/// `kubectl rollout restart` adds an annotation to a template without any.
#[test]
fn an_annotation_added_to_a_template_is_named() {
    let annotations = json!({ "a/b": "c" });
    let owned = json!({ "f:metadata": { "f:annotations": { ".": {}, "f:a/b": {} } } });
    let live = live(&json!({ "replicas": 1, "metadata": { "annotations": annotations } }), &owned);
    let found = Drift::between(&json!({ "spec": { "replicas": 2, "metadata": {} } }), &live, US);
    assert_eq!(found.added, ["/spec/metadata/annotations"]);
    assert_eq!(found.paths(&live), "spec.replicas, spec.metadata.annotations.a~1b");
}

#[test]
fn defaults_set_by_the_api_server_are_not_drift() {
    let desired = json!({ "replicas": 2, "resources": { "requests": { "memory": "2048Mi", "cpu": "0.5" } } });
    let spec = json!({
        "replicas": 2, "revisionHistoryLimit": 10,
        "resources": { "requests": { "memory": "2Gi", "cpu": "500m" } },
    });
    assert!(drift(&desired, &spec, &json!({})).is_none());
}

#[test]
fn changed_and_removed_values_are_found() {
    let desired = json!({ "replicas": 2, "args": ["a", "b"], "cpu": "1", "limits": { "cpu": "1" } });
    let spec = json!({ "args": ["a", "c"], "cpu": "1000m", "limits": { "cpu": "2" } });
    let found = drift(&desired, &spec, &json!({}));
    assert_eq!(found.changed, ["/spec/replicas", "/spec/args/1", "/spec/cpu", "/spec/limits/cpu"]);
}

#[test]
fn fields_added_by_other_managers_are_found() {
    let desired = json!({ "containers": [{ "name": "a", "image": "x" }], "labels": { "a": "1" } });
    let spec = json!({
        "containers": [{ "name": "a", "image": "x", "tty": true, "imagePullPolicy": "Always" }, { "name": "b" }],
        "labels": { "a": "1", "b/c": "2" }, "paused": true,
    });
    let owned = json!({
        "f:paused": {}, "f:labels": { "f:b/c": {} }, "f:gone": {},
        "f:containers": { "k:{\"name\":\"a\"}": { "f:tty": {} }, "k:{\"name\":\"b\"}": { ".": {}, "f:name": {} } },
    });
    let found = drift(&desired, &spec, &owned);
    assert_eq!(
        found.added,
        ["/spec/containers/0/tty", "/spec/containers/1", "/spec/labels/b~1c", "/spec/paused"]
    );
    assert_eq!(found.changed, ["/spec/containers"]);
    let fixed = repaired(&json!({ "spec": desired }), &live(&spec, &owned), &found);
    assert_eq!(
        fixed["spec"],
        json!({ "containers": [{ "name": "a", "image": "x", "imagePullPolicy": "Always" }], "labels": { "a": "1" } })
    );
}

#[test]
fn applied_fields_that_are_no_longer_desired_are_found() {
    let live = json!({
        "metadata": {
            "labels": { "a": "1", "b": "2", "c": "3" },
            "managedFields": [{ "manager": US, "operation": "Apply", "fieldsV1": {
                "f:metadata": { "f:labels": { "f:a": {}, "f:b": {} } },
                "f:spec": {
                    "f:limits": { "f:cpu": {}, "f:memory": {} },
                    "f:containers": { "k:{\"name\":\"a\"}": { ".": {}, "f:name": {} }, "k:{\"name\":\"b\"}": { ".": {} } },
                    "f:gone": {},
                },
            }}],
        },
        "spec": {
            "limits": { "cpu": "1", "memory": "1Gi", "storage": "1Gi" },
            "containers": [{ "name": "a", "image": "x" }, { "name": "b" }],
        },
    });
    let desired = json!({
        "metadata": { "labels": { "a": "1" } },
        "spec": { "limits": { "cpu": "1" }, "containers": [{ "name": "a" }] },
    });
    let found = Drift::between(&desired, &live, US);
    assert_eq!(found.dropped, ["/metadata/labels/b", "/spec/containers/1", "/spec/limits/memory"]);
    assert!(found.added.is_empty());
    let fixed = repaired(&desired, &live, &found);
    assert_eq!(fixed["metadata"]["labels"], json!({ "a": "1", "c": "3" }));
    assert_eq!(
        fixed["spec"],
        json!({ "limits": { "cpu": "1", "storage": "1Gi" }, "containers": [{ "name": "a", "image": "x" }] })
    );
}

#[test]
fn an_edited_port_number_keeps_its_node_port() {
    let desired = json!({ "ports": [{ "name": "pg", "port": 5432, "targetPort": 15432 }] });
    let spec = json!({
        "clusterIP": "10.0.0.1",
        "ports": [{ "name": "pg", "port": 5433, "targetPort": 15432, "protocol": "TCP", "nodePort": 30000 }],
    });
    let key = "k:{\"port\":5433,\"protocol\":\"TCP\"}";
    let owned = json!({ "f:clusterIP": {}, "f:ports": { key: { ".": {}, "f:port": {}, "f:nodePort": {}, "f:name": {} } } });
    let found = drift(&desired, &spec, &owned);
    assert_eq!(found, Drift { changed: vec!["/spec/ports/0/port".into()], ..Drift::default() });
    let fixed = repaired(&json!({ "spec": desired }), &live(&spec, &owned), &found);
    assert_eq!(fixed["spec"]["ports"][0]["port"], 5432);
    assert_eq!(fixed["spec"]["ports"][0]["nodePort"], 30000);
    assert_eq!(fixed["spec"]["clusterIP"], "10.0.0.1");
}

#[test]
fn additions_to_an_atomic_map_are_drift() {
    let desired = json!({ "selector": { "a": "1" } });
    let selector = json!({ "a": "1", "b": "2", "apiVersion": "filled in" });
    let found = drift(&desired, &json!({ "selector": selector }), &json!({ "f:selector": {} }));
    assert_eq!(found.added, ["/spec/selector/b"]);
}

#[test]
fn other_owner_references_are_not_drift() {
    let desired = json!({ "metadata": { "ownerReferences": [{ "uid": "1", "controller": true }] } });
    let with = |owners: Value| json!({ "metadata": { "ownerReferences": owners } });
    let ours = json!({ "uid": "1", "controller": true, "kind": "MultiCell" });
    assert!(Drift::between(&desired, &with(json!([{ "uid": "2" }, ours])), US).is_none());
    assert!(!Drift::between(&desired, &with(json!([{ "uid": "2" }])), US).is_none());
}

#[test]
fn values_are_compared_as_the_api_server_stores_them() {
    let nothing = json!({});
    for (desired, stored, is_equal) in [
        (
            json!({ "tolerations": [{ "key": "", "operator": "Exists", "effect": "" }] }),
            json!({ "tolerations": [{ "operator": "Exists" }] }),
            true,
        ),
        (json!({ "priorityClassName": "" }), json!({}), true),
        (json!({ "priorityClassName": "" }), json!({ "priorityClassName": "high" }), false),
        (json!({ "podAffinity": { "x": [] } }), json!({ "podAffinity": {} }), true),
        (json!({ "storageClassName": "" }), json!({ "storageClassName": "" }), true),
        (json!({ "storageClassName": "" }), json!({}), false),
        (json!({ "nodeSelector": { "a": "" } }), json!({ "nodeSelector": { "a": "" } }), true),
        (json!({ "nodeSelector": { "a": "" } }), json!({ "nodeSelector": {} }), false),
        (json!({ "nodeSelector": {} }), json!({}), true),
        (json!({ "namespaceSelector": {} }), json!({ "namespaceSelector": {} }), true),
        (json!({ "namespaceSelector": {} }), json!({}), false),
        (
            json!({ "requests": { "memory": "0.3333Gi" } }),
            json!({ "requests": { "memory": "357878149940m" } }),
            true,
        ),
        (json!({ "limits": { "cpu": "1n" } }), json!({ "limits": { "cpu": "1m" } }), true),
        (json!({ "limits": { "cpu": "0" } }), json!({ "limits": { "cpu": "1m" } }), false),
        (json!({ "limits": { "cpu": "1.0001" } }), json!({ "limits": { "cpu": "1001m" } }), true),
        (json!({ "limits": { "cpu": "1.0001" } }), json!({ "limits": { "cpu": "1" } }), false),
        (json!({ "limits": { "memory": "1e3" } }), json!({ "limits": { "memory": "1e3" } }), true),
        (json!({ "limits": { "memory": "1e3" } }), json!({ "limits": { "memory": "1k" } }), true),
        (json!({ "sizeLimit": "0.5Gi" }), json!({ "sizeLimit": "512Mi" }), true),
    ] {
        let found = drift(&desired, &stored, &nothing);
        assert_eq!(found.is_none(), is_equal, "{desired} as {stored}: {found:?}");
    }
}

#[test]
fn the_managers_of_a_field_are_found() {
    let owned = json!({ "f:image": {}, "f:list": { "k:{\"name\":\"a\"}": { "f:x": {} } } });
    let live = live(&json!({ "image": "m/a", "list": [{ "name": "b" }, { "name": "a", "x": 1 }] }), &owned);
    for (pointer, managers) in [
        ("/spec/image", &["kubectl-edit"][..]),
        ("/spec/list/1/x", &["kubectl-edit"]),
        ("/spec/list/1", &["kubectl-edit"]),
        ("/spec/list/0", &[]),
        ("/spec/replicas", &[]),
    ] {
        let drift = Drift { changed: vec![pointer.to_owned()], ..Drift::default() };
        assert_eq!(drift.others(&live, US), managers, "{pointer}");
    }
}

#[test]
fn update_entries_of_the_operator_are_found() {
    let mut object = live(&json!({}), &json!({}));
    assert_eq!(update_entry(&object, US), None);
    object["metadata"]["managedFields"][1]["manager"] = US.into();
    assert_eq!(update_entry(&object, US), Some(1));
}

proptest::proptest! {
    /// A repaired object equals the desired one after any change.
    #[test]
    fn a_repaired_object_has_no_drift(replicas in 0..5_i32, names in proptest::collection::vec("[a-c]", 0..4), paused: bool) {
        let desired = json!({ "spec": { "replicas": 2, "items": [{ "name": "a", "x": 1 }, { "name": "b" }] } });
        let items: Vec<Value> = names.iter().map(|name| json!({ "name": name, "y": 1 })).collect();
        let mut owned = json!({ "f:replicas": {} });
        if paused {
            owned["f:paused"] = json!({});
        }
        let live = live(&json!({ "replicas": replicas, "items": items, "paused": paused }), &owned);
        let fixed = repaired(&desired, &live, &Drift::between(&desired, &live, US));
        proptest::prop_assert!(Drift::between(&desired, &fixed, US).is_none());
    }
}
