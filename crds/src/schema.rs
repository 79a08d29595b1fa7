//! The CustomResourceDefinitions.
//!
//! Generating them from the types takes longer than all other work of `validate`. So `make generate` does it, and a
//! test compares the committed result.

#[cfg(test)]
mod generate;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceDefinition, JSONSchemaProps, JSONSchemaPropsOrArray, JSONSchemaPropsOrBool,
};

use crate::kind::Kind;

/// Largest size of a CRD that can be applied client-side. The annotation `last-applied` could not hold a larger one.
pub const MAX_CRD_BYTES: usize = 262_144;

/// One line of JSON for each kind, in the order of [`Kind::ALL`].
const DEFINITIONS: &str = include_str!("schema/definitions.jsonl");

/// The definitions of all kinds. Those that people write come first.
pub fn crds() -> Vec<CustomResourceDefinition> {
    Kind::ALL.into_iter().filter_map(crd).collect()
}

/// The definition of one kind. None for a new kind until `make generate` has run.
pub fn crd(kind: Kind) -> Option<CustomResourceDefinition> {
    let (_, line) = Kind::ALL.into_iter().zip(DEFINITIONS.lines()).find(|(other, _)| *other == kind)?;
    serde_json::from_str(line).ok()
}

/// Calls `f` with a schema, and then with all schemas within it.
pub fn visit(schema: &mut JSONSchemaProps, f: &mut impl FnMut(&mut JSONSchemaProps)) {
    f(schema);
    for property in schema.properties.iter_mut().flat_map(|properties| properties.values_mut()) {
        visit(property, f);
    }
    if let Some(JSONSchemaPropsOrArray::Schema(items)) = schema.items.as_mut() {
        visit(items, f);
    }
    if let Some(JSONSchemaPropsOrBool::Schema(values)) = schema.additional_properties.as_mut() {
        visit(values, f);
    }
}
