use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use multigres_crds::kind::ChildKind;
use multigres_crds::migration;
use proptest::prelude::*;
use serde_json::{Value, json, to_value};

use super::Phase::{Mutate, Validate};
use super::*;
use crate::admit::exemption::{GARBAGE_COLLECTOR, KUBE_CONTROLLER_MANAGER, NAMESPACE_CONTROLLER};
use crate::testing::reviews::{self, Clusters, OPERATOR, children, edited, request};
use crate::testing::{sample, with_databases, yaml};

const CLUSTER: Kind = Kind::Cluster;
const CELL: Kind = Kind::Child(ChildKind::MultiCell);

fn admission() -> Admission {
    let lookup = Arc::new(Clusters::with(reviews::cluster()));
    Admission { lookup, impact: None, operator_user: OPERATOR.to_owned() }
}

/// The response to a request.
fn respond(phase: Phase, request: &Value) -> Value {
    let answer = handle(phase, &reviews::review(request), &admission()).unwrap();
    let response = to_value(answer.review).unwrap()["response"].take();
    assert_eq!(response["uid"], request["uid"]);
    response
}

/// The group of rules that decided a request, and the status code.
fn decision(phase: Phase, request: &Value) -> (String, u64) {
    let response = respond(phase, request);
    let decided_by = response["auditAnnotations"]["decided-by"].as_str().unwrap().to_owned();
    (decided_by, if response["allowed"] == true { 200 } else { response["status"]["code"].as_u64().unwrap() })
}

fn patch(response: &Value) -> Value {
    let bytes = STANDARD.decode(response["patch"].as_str().unwrap()).unwrap();
    serde_json::from_slice(&bytes).unwrap()
}

fn fields(response: &Value) -> Vec<&str> {
    let causes = response["status"]["details"]["causes"].as_array().unwrap();
    causes.iter().map(|cause| cause["field"].as_str().unwrap()).collect()
}

/// The request as sent by another user.
fn by(user: &str, request: &Value) -> Value {
    edited(request, "/userInfo/username", json!(user))
}

fn terminating(object: &Value) -> Value {
    edited(object, "/metadata/deletionTimestamp", json!("2025-10-08T12:00:00Z"))
}

/// A cluster that violates the schema and a rule.
fn broken() -> Value {
    let broken = edited(&sample(), "/spec/imagePullPolicy", json!("Sometimes"));
    edited(&broken, "/spec/databases/templates/0/name", json!("template0"))
}

/// A child without a managing cluster.
fn standalone() -> Value {
    edited(&children(ChildKind::MultiCell, &reviews::cluster())[0], "/metadata/ownerReferences", json!(null))
}

#[test]
fn the_sample_gets_defaults_and_is_admitted() {
    let create = request(CLUSTER, None, Some(&sample()));
    let response = respond(Mutate, &create);
    assert_eq!(response["allowed"], true);
    assert_eq!(response["auditAnnotations"], json!({"decided-by": "defaulting", "defaulted-fields": "15"}));
    let mut stored = sample();
    json_patch::patch(&mut stored, &serde_json::from_value::<json_patch::Patch>(patch(&response)).unwrap())
        .unwrap();

    let create = request(CLUSTER, None, Some(&stored));
    assert!(respond(Mutate, &create).get("patch").is_none());
    assert_eq!(decision(Validate, &create), ("cluster".to_owned(), 200));
}

#[test]
fn mutation_reports_all_errors_that_prevent_validation() {
    let create = request(CLUSTER, None, Some(&broken()));
    for phase in [Mutate, Validate] {
        let response = respond(phase, &create);
        assert_eq!(
            fields(&response),
            ["spec.databases.templates[0].name", "spec.imagePullPolicy"],
            "{phase:?}"
        );
        assert_eq!(response["status"]["code"], 422);
    }
    // If the API server accepts the object, the validating webhook checks it.
    let create = request(CLUSTER, None, Some(&edited(&broken(), "/spec/imagePullPolicy", json!(null))));
    assert_eq!(decision(Mutate, &create), ("defaulting".to_owned(), 200));
    assert_eq!(decision(Validate, &create), ("cluster".to_owned(), 422));
}

#[test]
fn a_manifest_of_the_go_operator_is_recognized_after_defaulting() {
    for (spec, is_recognized) in [
        (json!({"cells": [{"name": "a", "zoneId": "z"}]}), true),
        (json!({"globalTopoServer": {"etcd": {}}, "databases": [{"name": "app", "default": true}]}), true),
        (json!({"databases": [{"name": "app", "spec": {"instances": 3, "storage": "1Gi"}}]}), false),
    ] {
        let response = respond(Mutate, &request(CLUSTER, None, Some(&edited(&sample(), "/spec", spec))));
        assert_eq!(response["allowed"], false, "{response}");
        assert_eq!(response.to_string().contains("the Go operator"), is_recognized, "{response}");
    }
}

/// The schema check takes a sixth of the time for a large cluster. The mutating webhook and the API server have
/// already done it.
#[test]
fn validation_at_a_creation_does_not_repeat_the_schema_check() {
    let unsound = edited(&sample(), "/spec/cells/templates/0/spec/multiGateway/replicas", json!(101));
    let create = request(CLUSTER, None, Some(&unsound));
    assert_eq!(decision(Mutate, &create), ("cluster".to_owned(), 422));
    assert_eq!(decision(Validate, &create), ("cluster".to_owned(), 200));
    let update = request(CLUSTER, Some(&sample()), Some(&unsound));
    for phase in [Mutate, Validate] {
        assert_eq!(decision(phase, &update), ("cluster".to_owned(), 403), "{phase:?}");
    }
}

#[test]
fn exempt_updates_are_not_checked() {
    let old = broken();
    let labeled = edited(&old, "/metadata/labels", json!({"team": "payments"}));
    let grown = edited(&old, "/spec/cells/templates/1/spec/multiGateway/replicas", json!(-1));
    let update = |old: &Value, new: &Value| request(CLUSTER, Some(old), Some(new));
    for (request, decided_by, code) in [
        (update(&old, &labeled), "metadata", 200),
        (update(&terminating(&old), &terminating(&grown)), "termination", 200),
        (by(OPERATOR, &update(&old, &grown)), "exemption", 200),
        (by(KUBE_CONTROLLER_MANAGER, &update(&old, &grown)), "exemption", 200),
        (update(&old, &grown), "cluster", 403),
        (by(GARBAGE_COLLECTOR, &update(&old, &grown)), "cluster", 403),
    ] {
        for phase in [Mutate, Validate] {
            assert_eq!(decision(phase, &request), (decided_by.to_owned(), code), "{phase:?} {request}");
        }
    }
}

/// The cluster as it is stored after an update has passed both webhooks, and the warnings about it.
fn updated(old: &Value, new: &Value) -> (Value, String) {
    let (mut stored, mut warnings) = (new.clone(), String::new());
    for phase in [Mutate, Validate] {
        let response = respond(phase, &request(CLUSTER, Some(old), Some(&stored)));
        assert_eq!(response["allowed"], true, "{phase:?} {response}");
        if response.get("patch").is_some() {
            let patch: json_patch::Patch = serde_json::from_value(patch(&response)).unwrap();
            json_patch::patch(&mut stored, &patch).unwrap();
        }
        warnings.extend(response["warnings"].as_array().into_iter().flatten().map(Value::to_string));
    }
    (stored, warnings)
}

/// A cluster with this spec that an earlier release has reconciled, and whose changes need approval.
fn unmigrated(spec: &Value) -> Value {
    let ready = json!({"type": "Ready", "status": "True", "reason": "Ready", "message": "", "lastTransitionTime": "2025-10-08T12:00:00Z"});
    let mut cluster = edited(&sample(), "/spec", spec.clone());
    cluster["spec"]["changes"] = json!({"approval": "Disruptive"});
    edited(&cluster, "/status", json!({"conditions": [ready]}))
}

#[test]
fn a_cluster_of_each_release_is_treated_as_if_it_had_its_former_values() {
    for case in yaml(include_str!("../../../crds/src/migration/stored.yaml")).as_array().unwrap() {
        let old = unmigrated(&case["spec"]);
        let mut migrated = old.clone();
        json_patch::merge(&mut migrated["spec"], &case["patch"]);
        assert_eq!(updated(&old, &migrated), (migrated.clone(), String::new()), "{}", case["release"]);

        let protected = |cluster: &Value| edited(cluster, "/spec/deletionProtection", json!(true));
        assert_eq!(updated(&old, &protected(&old)).0, protected(&migrated), "{}", case["release"]);
        let current = edited(&old, "/status/format", json!(migration::FORMAT));
        let (stored, _) = updated(&current, &protected(&current));
        assert_eq!(
            stored["spec"]["databases"]["replaceLostInstances"],
            old["spec"]["databases"]["replaceLostInstances"]
        );
    }
}

#[test]
fn a_former_value_is_what_a_change_is_compared_with() {
    let mut old = unmigrated(&with_databases("a")["spec"]);
    old["spec"]["databases"]["postgresql"] = json!({"parameters": {"jit": "off"}});
    // Without the former `sizing: None`, this would lower the limits of `Auto`.
    updated(&old, &edited(&old, "/spec/databases/postgresql/sizing", json!("None")));
    let (stored, _) = updated(&old, &edited(&old, "/spec/databases/replaceLostInstances", json!(true)));
    assert_eq!(stored["spec"]["databases"]["postgresql"]["sizing"], "None");
}

#[test]
fn only_a_person_chooses_among_databases_that_share_the_gateways() {
    let earlier = unmigrated(&with_databases("a b c/tg/2")["spec"]);
    for old in [edited(&earlier, "/status/format", json!(migration::FORMAT)), earlier] {
        let (stored, warnings) = updated(&old, &edited(&old, "/spec/deletionProtection", json!(true)));
        assert_eq!(stored["spec"]["databases"]["defaultDatabase"], Value::Null);
        assert!(warnings.contains("set databases.defaultDatabase"), "{warnings}");
        for name in ["a", "b"] {
            let (_, warnings) = updated(&old, &edited(&old, "/spec/databases/defaultDatabase", json!(name)));
            assert!(!warnings.contains("set databases.defaultDatabase"), "{warnings}");
        }
    }
}

#[test]
fn an_update_of_the_metadata_is_checked_before_the_api_server_does() {
    let update =
        |key: &str, value: Value| request(CLUSTER, Some(&sample()), Some(&edited(&sample(), key, value)));
    let mislabeled = update("/metadata/labels", json!({"team": "a b"}));
    assert_eq!(decision(Mutate, &mislabeled), ("metadata".to_owned(), 403));
    assert_eq!(fields(&respond(Mutate, &mislabeled)), ["metadata.labels"]);
    for (acknowledged, warnings) in [("", 1), ("W50", 0)] {
        let annotations = json!({
            "argocd.argoproj.io/sync-options": "Force=true,Replace=true", multigres_crds::labels::ACKNOWLEDGE: acknowledged,
        });
        let response = respond(Validate, &update("/metadata/annotations", annotations));
        assert_eq!(response["warnings"].as_array().map_or(0, Vec::len), warnings, "{response}");
    }
}

#[test]
fn a_protected_cluster_cannot_be_deleted() {
    let protected = edited(&sample(), "/spec/deletionProtection", json!(true));
    let unreadable = edited(&sample(), "/spec/deletionProtection", json!("true"));
    let delete = |old: &Value| request(CLUSTER, Some(old), None);
    for (request, code) in [
        (delete(&sample()), 200),
        (delete(&unreadable), 200),
        (delete(&protected), 403),
        (by(GARBAGE_COLLECTOR, &delete(&protected)), 403),
        (by(NAMESPACE_CONTROLLER, &delete(&protected)), 200),
        (by(OPERATOR, &delete(&protected)), 200),
    ] {
        assert_eq!(decision(Validate, &request).1, code, "{request}");
        assert_eq!(decision(Mutate, &request).1, 200, "{request}");
    }
    let response = respond(Validate, &delete(&protected));
    assert_eq!(fields(&response), ["spec.deletionProtection"]);
    assert_eq!(
        response["status"]["message"],
        "MultigresCluster \"example-multigres-cluster\" is protected from deletion: \
         set spec.deletionProtection to false first"
    );
}

#[test]
fn a_dry_run_gets_the_same_response() {
    for cluster in [sample(), broken()] {
        let create = request(CLUSTER, None, Some(&cluster));
        for phase in [Mutate, Validate] {
            assert_eq!(respond(phase, &create), respond(phase, &edited(&create, "/dryRun", json!(true))));
        }
    }
}

#[test]
fn messages_contain_generate_name_if_there_is_no_name() {
    let mut cluster = edited(&broken(), "/metadata/name", json!(null));
    cluster["metadata"]["generateName"] = json!("preview-");
    let create = edited(&request(CLUSTER, None, Some(&cluster)), "/name", json!(""));
    let response = respond(Validate, &create);
    assert_eq!(response["status"]["details"]["name"], "preview-");
    assert!(response["status"]["message"].as_str().unwrap().starts_with(
        "MultigresCluster \"preview-\" is invalid: 2 errors\nspec.databases.templates[0].name: "
    ));
}

#[test]
fn unsupported_requests_are_rejected() {
    let create = request(CLUSTER, None, Some(&sample()));
    let update = request(CLUSTER, Some(&sample()), Some(&sample()));
    for (request, code) in [
        (edited(&create, "/resource/resource", json!("pods")), 400),
        (edited(&create, "/resource/group", json!("apps")), 400),
        (edited(&create, "/operation", json!("CONNECT")), 400),
        (edited(&create, "/operation", json!("PATCH")), 422),
        (edited(&create, "/object", json!(null)), 422),
        (edited(&update, "/oldObject", json!(null)), 403),
        (edited(&update, "/userInfo", json!(7)), 422),
    ] {
        for phase in [Mutate, Validate] {
            assert_eq!(decision(phase, &request), ("review".to_owned(), code), "{phase:?} {request}");
        }
    }
    assert!(handle(Validate, b"{}", &admission()).is_err());
    let late = timed_out(&reviews::review(&create)).unwrap();
    assert_eq!(late.review.code(), 504);
}

#[test]
fn errors_name_the_field_that_cannot_be_decoded() {
    for (pointer, value, field) in [
        ("/object", json!(5), "request.object"),
        ("/object", json!([]), "request.object"),
        ("/object/spec", json!([5]), "spec"),
        ("/object/metadata/labels", json!(7), "metadata.labels"),
    ] {
        for (kind, object) in [(CLUSTER, sample()), (CELL, standalone())] {
            let create = edited(&request(kind, None, Some(&object)), pointer, value.clone());
            for phase in [Mutate, Validate] {
                let response = respond(phase, &create);
                assert_eq!(response["status"]["code"], 422, "{phase:?} {kind:?} {pointer}");
                assert_eq!(fields(&response), [field], "{phase:?} {kind:?} {pointer}");
            }
        }
    }
}

#[test]
fn a_standalone_child_gets_the_label_of_its_cluster() {
    let unlabeled = edited(&standalone(), "/metadata/labels", json!(null));
    let response = respond(Mutate, &request(CELL, None, Some(&unlabeled)));
    assert_eq!(
        patch(&response),
        json!([{
            "op": "add", "path": "/metadata/labels",
            "value": {"multigres.com/cluster": "example-multigres-cluster"},
        }])
    );
    let labeled = request(CELL, None, Some(&standalone()));
    assert_eq!(decision(Mutate, &labeled), ("defaulting".to_owned(), 200));
    assert_eq!(decision(Validate, &labeled), ("child".to_owned(), 200));
}

#[test]
fn child_protection_comes_before_the_other_rules() {
    let managed = &children(ChildKind::MultiCell, &reviews::cluster())[0];
    let unsound = |child: &Value| edited(child, "/spec/multiGateway/replicas", json!("many"));
    let update = |old: &Value, new: &Value| request(CELL, Some(old), Some(new));
    let drift = edited(managed, "/spec/multiGateway/replicas", json!(7));
    for (phase, request, decided_by, code) in [
        (Validate, update(managed, &drift), "child-protection", 403),
        (Mutate, update(managed, &drift), "defaulting", 200),
        (Mutate, update(managed, &unsound(managed)), "child-protection", 403),
        (Mutate, update(&standalone(), &unsound(&standalone())), "child", 403),
        (Validate, update(&standalone(), &unsound(&standalone())), "child", 403),
        (Validate, by(OPERATOR, &update(managed, &drift)), "exemption", 200),
        (Validate, by(GARBAGE_COLLECTOR, &update(managed, &drift)), "exemption", 200),
        (Validate, update(&terminating(managed), &terminating(&drift)), "termination", 200),
        (Validate, request(CELL, Some(managed), None), "child-protection", 403),
        (Validate, by(GARBAGE_COLLECTOR, &request(CELL, Some(managed), None)), "exemption", 200),
        (Validate, request(CELL, Some(&standalone()), None), "child-protection", 200),
    ] {
        assert_eq!(decision(phase, &request), (decided_by.to_owned(), code), "{phase:?} {request}");
    }
}

/// Random JSON with field names that exist in the API.
fn anything() -> impl Strategy<Value = Value> {
    let key =
        prop::sample::select(vec!["metadata", "spec", "name", "labels", "cells", "templates", "cluster"]);
    let leaf = prop_oneof![
        Just(json!(null)),
        any::<bool>().prop_map(Value::from),
        any::<f64>().prop_map(Value::from),
        "\\PC{0,8}".prop_map(Value::from),
    ];
    leaf.prop_recursive(4, 24, 4, move |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
            prop::collection::btree_map(key.clone().prop_map(str::to_owned), inner, 0..4)
                .prop_map(|map| Value::Object(map.into_iter().collect())),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// For any objects, the response has the uid of the request, and nothing panics.
    #[test]
    fn every_request_gets_a_response_with_its_uid(object in anything(), old in anything()) {
        for kind in [CLUSTER, CELL] {
            let template = request(kind, Some(&sample()), Some(&sample()));
            let request = edited(&edited(&template, "/object", object.clone()), "/oldObject", old.clone());
            for phase in [Mutate, Validate] {
                respond(phase, &request);
            }
        }
    }

    #[test]
    fn arbitrary_bodies_are_rejected_without_a_panic(body in prop::collection::vec(any::<u8>(), 0..64)) {
        prop_assert!(handle(Mutate, &body, &admission()).is_err());
    }
}
