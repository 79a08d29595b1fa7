use multigres_crds::v1alpha1::{MultiShard, MultigresCluster};
use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::json::Parsed;
use crate::testing::{Edit, SHORT, decode, edit, edited, parsed, sample, small};

const CELLS: &str = "/spec/cells/templates";

fn causes(violations: Vec<Violation>) -> Vec<String> {
    let cause = |violation| {
        let Cause { reason, field, message, .. } = Cause::from(violation);
        format!("{} {field}: {message}", reason.as_str())
    };
    violations.into_iter().map(cause).collect()
}

fn violations(edits: &[Edit]) -> Vec<String> {
    let text = edited(small(), edits).to_string();
    causes(check_schema(&decode(&text), None).new)
}

/// The texts of Kubernetes 1.34, without the path.
#[test]
fn messages_equal_those_of_the_api_server() {
    let cell = |field: &str, value: Value| edit(CELLS, &format!("/0{field}"), value);
    let gateway = |value: Value| cell("/spec", json!({"multiGateway": value}));
    for (edit, expected) in [
        (cell("/name", json!(null)), "FieldValueRequired spec.cells.templates[0].name: Required value"),
        (
            gateway(json!({"replicas": "2"})),
            "FieldValueTypeInvalid spec.cells.templates[0].spec.multiGateway.replicas: Invalid value: \"string\": \
             must be of type integer: \"string\"; remove the quotes",
        ),
        (
            gateway(json!({"replicas": "two"})),
            "FieldValueTypeInvalid spec.cells.templates[0].spec.multiGateway.replicas: Invalid value: \"string\": \
             must be of type integer: \"string\"",
        ),
        (
            edit("/spec", "/paused", json!("true")),
            "FieldValueTypeInvalid spec.paused: Invalid value: \"string\": must be of type boolean: \"string\"; \
             remove the quotes",
        ),
        (
            cell("/name", json!(false)),
            "FieldValueTypeInvalid spec.cells.templates[0].name: Invalid value: \"boolean\": must be of type \
             string: \"boolean\"; write it in quotes",
        ),
        (
            gateway(json!({"replicas": 101})),
            "FieldValueInvalid spec.cells.templates[0].spec.multiGateway.replicas: Invalid value: 101: should be less \
             than or equal to 100",
        ),
        (
            gateway(json!({"image": ""})),
            "FieldValueInvalid spec.cells.templates[0].spec.multiGateway.image: Invalid value: \"\": should be at \
             least 1 chars long; set a value, or leave the field out",
        ),
        (
            gateway(json!({"service": {"type": "Loadbalancer"}})),
            "FieldValueNotSupported spec.cells.templates[0].spec.multiGateway.service.type: Unsupported value: \
             \"Loadbalancer\": supported values: \"ClusterIP\", \"NodePort\", \"LoadBalancer\"",
        ),
        (
            gateway(json!({"service": {"type": null}})),
            "FieldValueNotSupported spec.cells.templates[0].spec.multiGateway.service.type: Unsupported value: null: \
             supported values: \"ClusterIP\", \"NodePort\", \"LoadBalancer\"",
        ),
        (
            cell("/name", json!("a".repeat(64))),
            "FieldValueTooLong spec.cells.templates[0].name: Too long: may not be more than 63 bytes",
        ),
        (
            cell("/name", json!("b")),
            "FieldValueDuplicate spec.cells.templates[1].name: Duplicate value: \"b\"",
        ),
        (
            edit(SHORT, "/spec/pools", json!(vec![json!({"cell": "a"}); 21])),
            "FieldValueTooMany spec.databases.templates[0].spec.pools: Too many: 21: must have at most 20 items",
        ),
        (
            edit("/spec", "/restartedAt", json!("now")),
            "FieldValueTypeInvalid spec.restartedAt: Invalid value: \"now\": must be of type date-time: \"now\"; \
             use for example \"2026-01-02T03:04:05Z\"",
        ),
        (
            edit("/spec", "/restartedAt", json!("")),
            "FieldValueTypeInvalid spec.restartedAt: Invalid value: \"\": must be of type date-time: \"\"; set a \
             value, or leave the field out",
        ),
        (
            edit("/spec", "/imagePullPolicy", json!("")),
            "FieldValueNotSupported spec.imagePullPolicy: Unsupported value: \"\": supported values: \"Always\", \
             \"IfNotPresent\", \"Never\"; set a value, or leave the field out",
        ),
        (
            edit("/spec", "/paused", json!("")),
            "FieldValueTypeInvalid spec.paused: Invalid value: \"string\": must be of type boolean: \"string\"; set \
             a value, or leave the field out",
        ),
        (
            edit("/spec", "/forceRolloutAt", json!("soon")),
            "FieldValueTypeInvalid spec.forceRolloutAt: Invalid value: \"soon\": must be of type date-time: \"soon\"; \
             use for example \"2026-01-02T03:04:05Z\"",
        ),
        (
            gateway(json!({"resources": {"requests": {"cpu": 0.5}}})),
            "FieldValueTypeInvalid spec.cells.templates[0].spec.multiGateway.resources.requests.cpu: Invalid value: \
             \"number\": must be of type integer,string: \"number\"; write it in quotes",
        ),
    ] {
        assert_eq!(violations(std::slice::from_ref(&edit)), [expected]);
    }
}

#[test]
fn an_invalid_value_causes_one_violation() {
    let found = violations(&[edit("/spec/globalTopoServer", "/managedSpec", json!({"replicas": 9}))]);
    assert_eq!(found.len(), 1, "{found:?}");
    assert!(found[0].starts_with("FieldValueNotSupported"), "{found:?}");
}

#[test]
fn the_api_servers_tolerances_are_accepted() {
    for edits in [
        // A null in a field that must not be null counts as absent.
        vec![edit("/spec/cells/templates/0", "/spec", json!({"podLabels": null}))],
        vec![
            edit(SHORT, "/spec/tableGroups", json!({"x": 1})),
            edit(SHORT, "/spec", json!({"pools": [], "x": 1})),
        ],
        vec![edit("/spec", "/databases", json!({"managed": null, "templates": []}))],
        // A whole number is an integer, even if it is written as a float.
        vec![edit("/spec/globalTopoServer", "/managedSpec", json!({"replicas": 3.0}))],
    ] {
        assert!(violations(&edits).is_empty(), "{edits:?}");
    }
    let text = small().to_string().replace("\"managed\"", "\"m\"").replace("\"c\"", "\"c\",\"labels\":null");
    assert!(check_schema(&decode(&text), None).new.is_empty());
}

#[test]
fn values_of_a_wrong_type_are_unknown_to_rules() {
    let text = edited(
        small(),
        &[edit("", "/spec/cells/templates/0/name", json!(1)), edit("", "/spec/backup", json!("s3"))],
    )
    .to_string();
    let document = decode(&text);
    assert_eq!(document.object.spec.cells.templates[1].name, "b");
    let unknown = |path: &str| document.unknown().covers(&FieldPath::default().fields(path));
    assert!(unknown("spec.backup") && !unknown("spec.cells"));
    let name = FieldPath::default().fields("spec.cells.templates").item(0, "").field("name");
    assert!(document.unknown().covers(&name));
}

#[test]
fn an_invalid_status_is_ignored() {
    let status = edit("", "/status", json!({"observedGeneration": "one", "conditions": 1}));
    assert!(violations(&[status]).is_empty());
}

#[test]
fn metadata_of_a_wrong_type_is_a_violation() {
    let found = violations(&[edit("/metadata", "/labels", json!({"a": 1}))]);
    assert_eq!(found.len(), 1, "{found:?}");
    assert!(found[0].starts_with("FieldValueInvalid metadata.labels.a: Invalid value: 1"), "{found:?}");
}

/// The schema accepts `1e23`, which is a whole number, but a quantity cannot be read from it.
#[test]
fn a_value_in_a_list_that_cannot_be_read_has_an_indexed_path() {
    let resources = |amount: Value| json!({"multiGateway": {"resources": {"limits": {"memory": amount}}}});
    let of_second = |amount: Value| vec![edit(CELLS, "/1/spec", resources(amount))];
    assert!(violations(&of_second(json!(1_000_000_000))).is_empty());
    let found = violations(&of_second(json!(1e23)));
    let path = "spec.cells.templates[1].spec.multiGateway.resources.limits.memory";
    assert_eq!(found.len(), 1, "{found:?}");
    assert!(found[0].starts_with(&format!("FieldValueInvalid {path}: Invalid value: 1e")), "{found:?}");
}

#[test]
fn unknown_fields_are_errors_only_offline() {
    let text = edited(
        small(),
        &[edit("/spec/cells/templates/0", "/nmae", json!("a")), edit("", "/spce", json!({}))],
    )
    .to_string();
    let found = |strictness| {
        let document = Document::<MultigresCluster>::decode(parsed(&text), strictness).unwrap();
        causes(check_schema(&document, None).new)
    };
    assert!(found(Strictness::Server).is_empty());
    let mut offline = found(Strictness::Offline);
    offline.sort();
    assert_eq!(
        offline,
        [
            "FieldValueInvalid spce: unknown field; did you mean \"spec\"?",
            "FieldValueInvalid spec.cells.templates[0].nmae: unknown field; did you mean \"name\"?"
        ]
    );
}

fn is_decoded(text: &str) -> bool {
    Parsed::parse(&mut Vec::from(text))
        .is_ok_and(|parsed| Document::<MultigresCluster>::decode(parsed.json(), Strictness::Server).is_ok())
}

#[test]
fn json_that_is_not_an_object_is_rejected() {
    let nested = ["[", "]"].map(|end| end.repeat(100_000)).concat();
    let spec = format!(r#"{{"spec":{nested}}}"#);
    for text in ["", "{", "[]", "1", "null", "\"x\"", "{\"spec\":1}", &"[".repeat(10_000), &nested, &spec] {
        assert!(!is_decoded(text), "{text:.20}");
    }
}

/// Like `CRDValidationRatcheting`: an update may keep old violations.
#[test]
fn old_violations_are_kept() {
    let cell = |index: usize, field: &str, value: Value| edit(CELLS, &format!("/{index}{field}"), value);
    let replicas = |count: Value| json!({"multiGateway": {"replicas": count}});
    let long = || json!("a".repeat(64));
    for (before, edits, new, kept) in [
        // The item is unchanged, but something else changes.
        (vec![cell(0, "/spec", replicas(json!(200)))], vec![cell(1, "/name", json!("z"))], 0, 1),
        // The item moves, and its key identifies it.
        (
            vec![cell(0, "/spec", replicas(json!(200)))],
            vec![
                edit(CELLS, "/-", json!({"name": "first"})),
                cell(0, "", json!(null)),
                cell(1, "", json!({"name": "a", "spec": replicas(json!(200))})),
            ],
            0,
            1,
        ),
        // The wrong value is replaced by another one.
        (vec![cell(0, "/spec", replicas(json!(200)))], vec![cell(0, "/spec", replicas(json!(300)))], 1, 0),
        // A missing field is accepted while its parent is unchanged.
        (vec![cell(0, "/name", json!(null))], vec![edit("/spec", "/paused", json!(true))], 0, 1),
        (
            vec![edit("/spec", "/backup", json!({"s3": {"bucket": "a"}}))],
            vec![edit("/spec/backup/s3", "/bucket", json!("b"))],
            1,
            0,
        ),
        // Items without a key are compared as a whole list.
        (vec![edit(SHORT, "/spec/pools/0/cell", long())], vec![edit("/spec", "/paused", json!(true))], 0, 1),
        (
            vec![edit(SHORT, "/spec/pools/0/cell", long())],
            vec![edit(SHORT, "/spec/pools/1/replica/replicas", json!(2))],
            1,
            0,
        ),
        // Duplicate keys are accepted if there were some before.
        (vec![cell(0, "/name", json!("b"))], vec![edit("/spec", "/paused", json!(true))], 0, 1),
        (vec![], vec![cell(0, "/name", json!("b"))], 1, 0),
    ] {
        let old = edited(small(), &before);
        let (new_text, old_text) = (edited(old.clone(), &edits).to_string(), old.to_string());
        let found = check_schema(&decode(&new_text), Some(&decode(&old_text)));
        assert_eq!((found.new.len(), found.kept.len()), (new, kept), "{before:?} {edits:?} {found:?}");
    }
}

/// Lists, maps and strings of any size are checked without delay.
#[test]
fn huge_invalid_objects_are_checked_quickly() {
    let pools: Vec<Value> = (0..20_000).map(|i| json!({"cell": "x".repeat(i % 100)})).collect();
    let long = edited(sample(), &[edit(SHORT, "/spec/pools", json!(pools))]);
    let cause = super::decode::<MultigresCluster, _>(&long, None, Strictness::Server, |_, _| ()).unwrap_err();
    let said = format!("{}: {}", cause.field, cause.message);
    assert_eq!(said, "spec.databases.templates[0].spec.pools: Too many: 20000: must have at most 20 items");

    let requests: serde_json::Map<String, Value> =
        (0..50_000).map(|i| (format!("r{i}"), json!(true))).collect();
    let document = decode(
        &edited(sample(), &[edit("", "/spec/admin/spec/resources/requests", json!(requests))]).to_string(),
    );
    let found = check_schema(&document, Some(&decode(&sample().to_string()))).new.len();
    assert!(found >= 50_000, "{found}");
}

fn any_json() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        any::<f64>().prop_map(Value::from),
        ".{0,8}".prop_map(Value::from),
    ];
    let names = prop_oneof![
        Just("spec".to_owned()),
        Just("metadata".to_owned()),
        Just("name".to_owned()),
        Just("cells".to_owned()),
        Just("templates".to_owned()),
        Just("pools".to_owned()),
        Just("affinity".to_owned()),
        ".{0,4}",
    ];
    leaf.prop_recursive(6, 64, 6, move |inner| {
        prop_oneof![
            proptest::collection::vec(inner.clone(), 0..6).prop_map(Value::from),
            proptest::collection::vec((names.clone(), inner), 0..6)
                .prop_map(|fields| Value::Object(fields.into_iter().collect())),
        ]
    })
}

proptest! {
    #[test]
    fn decoding_any_object_causes_no_panic(
        spec in any_json(), metadata in any_json(), cells in any_json(), templates in any_json()
    ) {
        for kind_spec in [&spec, &json!({"cells": cells, "databases": {"templates": templates}})] {
            let text =
                json!({"apiVersion": "multigres.com/v1alpha1", "kind": "X", "metadata": metadata, "spec": kind_spec});
            let text = text.to_string();
            for strictness in [Strictness::Server, Strictness::Offline] {
                if let Ok(document) = Document::<MultigresCluster>::decode(parsed(&text), strictness) {
                    let _ = check_schema(&document, Some(&document));
                }
                let _ = Document::<MultiShard>::decode(parsed(&text), strictness);
            }
        }
    }

    #[test]
    fn decoding_any_text_causes_no_panic(text in ".{0,64}") {
        prop_assert!(!is_decoded(&text));
    }
}
