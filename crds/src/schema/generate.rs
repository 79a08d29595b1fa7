//! Generates the CustomResourceDefinitions from the types, and adds what `schemars` cannot express.

use std::collections::BTreeMap;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceDefinition, JSON, JSONSchemaProps, JSONSchemaPropsOrArray,
};
use kube::CustomResourceExt;
use serde_json::json;

use super::visit;
use crate::kind::Kind;
use crate::with_type;

/// Fields whose types are Kubernetes' own.
const OF_KUBERNETES: [&str; 4] = ["affinity", "clients", "conditions", "tolerations"];

/// With `UPDATE=1`, the test writes the file before it compares it.
#[test]
fn generated_definitions_are_up_to_date() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/src/schema/definitions.jsonl");
    let line = |kind| serde_json::to_string(&with_type!(kind, K => finish(K::crd()))).unwrap() + "\n";
    let generated = Kind::ALL.map(line).concat();
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(file, &generated).unwrap();
    }
    assert!(std::fs::read_to_string(file).unwrap() == generated, "{file} is out of date: make generate");
}

fn finish(mut crd: CustomResourceDefinition) -> CustomResourceDefinition {
    for version in &mut crd.spec.versions {
        let Some(root) = version.schema.as_mut().and_then(|schema| schema.open_api_v3_schema.as_mut()) else {
            continue;
        };
        visit(root, &mut |schema| {
            schema.default = None;
            // `x-kubernetes-int-or-string` already says this.
            schema.any_of = None;
            tighten_integer(schema);
            // `nullable` already allows null, and kubectl refuses null among the values of an enum.
            schema.enum_.iter_mut().for_each(|values| values.retain(|value| !value.0.is_null()));
            shorten_fields_of_kubernetes(schema);
        });
        describe_status(root);
    }
    crd
}

/// Adds a default status, so that GitOps tools do not consider an object healthy before the operator has reconciled
/// it.
fn describe_status(root: &mut JSONSchemaProps) {
    if let Some(status) = root.properties.as_mut().and_then(|properties| properties.get_mut("status")) {
        status.default = Some(JSON(json!({ "observedGeneration": -1 })));
        status.description = Some("Observed state of the object.".to_owned());
    }
    if let Some(spec) = root.properties.as_mut().and_then(|properties| properties.get_mut("spec")) {
        spec.description = Some("Desired state of the object.".to_owned());
    }
}

/// Replaces the integer formats of `schemars` by the two that the API server supports.
fn tighten_integer(schema: &mut JSONSchemaProps) {
    if schema.type_.as_deref() == Some("integer") && schema.format.as_deref().is_some_and(|f| f != "int64") {
        schema.format = Some("int32".to_owned());
    }
}

/// Shortens the descriptions within Kubernetes' own types, because of the size limit.
fn shorten_fields_of_kubernetes(schema: &mut JSONSchemaProps) {
    for (name, field) in schema.properties.iter_mut().flatten() {
        if OF_KUBERNETES.contains(&name.as_str()) {
            let own = field.description.take();
            visit(field, &mut if name == "affinity" { refer_to_pods } else { shorten_description });
            field.description = own;
        }
    }
}

/// Seven copies of the descriptions of an affinity would take half of the size that a definition may have.
fn refer_to_pods(schema: &mut JSONSchemaProps) {
    if let Some(JSONSchemaPropsOrArray::Schema(item)) = &mut schema.items {
        item.description = None;
    }
    for field in schema.properties.iter_mut().flat_map(BTreeMap::values_mut) {
        field.description = Some("As in a Pod.".to_owned());
    }
}

/// Shortens a long description to its first sentence.
fn shorten_description(schema: &mut JSONSchemaProps) {
    const LONG: usize = 160;
    if let Some(description) = schema.description.as_mut().filter(|text| text.len() > LONG) {
        let end = description
            .find(". ")
            .or_else(|| description.find(".\n"))
            .map_or(description.len(), |end| end + 1);
        description.truncate(end);
    }
}
