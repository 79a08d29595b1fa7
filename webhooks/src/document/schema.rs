//! Checks objects against the schemas of the CRDs, with the same texts as the API server.

mod hints;
pub(crate) mod normalize;
pub(crate) mod openapi;
mod ratchet;
mod violations;

use std::sync::OnceLock;

use jsonschema::Validator;
use multigres_crds::kind::{HasKind, Kind};
use multigres_crds::v1alpha1::VERSION;
use multigres_crds::{GROUP, with_type};
use serde_json::{Map, Value, json};

use crate::document::path::FieldPath;
use crate::document::schema::openapi::{OpenApi, is_date_time};
use crate::json::Json;
use crate::lazy::{self, Lazy};
use crate::report::Cause;

pub use hints::odd_space;
pub use openapi::Strictness;
pub(crate) use violations::step;
pub use violations::{UNKNOWN_FIELD, Violation, ViolationOrigin};

/// The schema of one kind.
#[derive(Debug)]
pub struct Schema {
    kind: Kind,
    root: OpenApi,
    server: OnceLock<Option<Validator>>,
    offline: OnceLock<Option<Validator>>,
}

impl Schema {
    /// The schema of a kind. It is created when it is first needed, because the commands need only one or two.
    pub fn of(kind: Kind) -> Option<&'static Self> {
        with_type!(kind, K => {
            static SCHEMA: Lazy<Option<Schema>> = Lazy::new(|| Schema::defined(K::KIND));
            SCHEMA.as_ref()
        })
    }

    fn defined(kind: Kind) -> Option<Self> {
        let root = serde_json::from_value(definition(kind)?).ok()?;
        Some(Self { kind, root, server: OnceLock::new(), offline: OnceLock::new() })
    }

    /// Compiles the validator that finds violations, before it is needed.
    pub(crate) fn warm(&self, strictness: Strictness) {
        self.validator(strictness);
    }

    /// The error for the first list that is too long.
    pub(crate) fn overlong(&self, json: Json<'_>) -> Option<Cause> {
        violations::overlong(&self.root, json, &FieldPath::default())
    }

    /// Finds all violations of an object. First normalizes the object like the API server.
    pub fn violations(&self, object: &mut Value, strictness: Strictness) -> Vec<Violation> {
        normalize::normalize(&self.root, object);
        let mut violations = violations::of_lists(&self.root, object);
        if let Some(validator) = self.validator(strictness).filter(|validator| !validator.is_valid(object)) {
            violations.extend(violations::of_values(validator, object));
        }
        for violation in violations.iter_mut().filter(|violation| violation.message == UNKNOWN_FIELD) {
            violation.message = self.unknown_field(&violation.path);
        }
        violations
    }

    /// The message for a field that the schema lacks. It begins with [`UNKNOWN_FIELD`].
    pub fn unknown_field(&self, path: &FieldPath) -> String {
        hints::for_unknown(&self.root, path)
            .map_or_else(|| UNKNOWN_FIELD.to_owned(), |hint| format!("{UNKNOWN_FIELD}; {hint}"))
    }

    /// Drops null fields that must not be null, and converts whole numbers, as the API server does.
    pub fn normalize(&self, object: &mut Value) {
        normalize::normalize(&self.root, object);
    }

    /// Null fields that must not be null. Server-side apply does not drop them.
    pub fn nulls(&self, object: &Value) -> Vec<FieldPath> {
        let mut found = Vec::new();
        normalize::nulls(&self.root, object, &FieldPath::default(), &mut found);
        found
    }

    /// Splits violations into new ones and those that the old object already had.
    pub fn ratchet(
        &self,
        violations: Vec<Violation>,
        mut new: Value,
        mut old: Value,
    ) -> (Vec<Violation>, Vec<Violation>) {
        normalize::normalize(&self.root, &mut new);
        normalize::normalize(&self.root, &mut old);
        ratchet::ratchet(&self.root, violations, &new, &old)
    }

    /// A neutral value that is valid at a path.
    pub fn placeholder(&self, path: &FieldPath) -> Value {
        let names = path.names();
        let schema = names.iter().try_fold(&self.root, |schema, name| schema.child(name));
        schema.map_or(Value::Null, placeholder)
    }

    fn validator(&self, strictness: Strictness) -> Option<&Validator> {
        let validator = match strictness {
            Strictness::Server => self.server.get_or_init(|| {
                lazy::count();
                compile(self.kind, strictness)
            }),
            // Not counted, because only commands need the offline validator.
            Strictness::Offline => self.offline.get_or_init(|| compile(self.kind, strictness)),
        };
        validator.as_ref()
    }
}

/// The schema of the parts that users write, as JSON. `status` belongs to the operator, and `metadata` is checked
/// separately.
fn definition(kind: Kind) -> Option<Value> {
    let version = multigres_crds::schema::crd(kind)?.spec.versions.into_iter().next()?;
    let mut root = serde_json::to_value(version.schema?.open_api_v3_schema?).ok()?;
    let anything = json!({ "x-kubernetes-preserve-unknown-fields": true });
    for name in ["apiVersion", "kind", "metadata", "status"] {
        root["properties"][name] = anything.clone();
    }
    for name in ["apiVersion", "kind"] {
        root["properties"][name]["type"] = "string".into();
    }
    Some(root)
}

fn placeholder(schema: &OpenApi) -> Value {
    if schema.nullable {
        return Value::Null;
    }
    if let Some(first) = schema.options.iter().flatten().next() {
        return first.clone();
    }
    match schema.type_.as_deref() {
        Some("object") => {
            let field = |name: &String| Some((name.clone(), placeholder(schema.property(name)?)));
            Value::Object(schema.required.iter().filter_map(field).collect())
        }
        Some("array") => json!([]),
        Some("integer") => json!(schema.minimum.map_or(0, minimum)),
        Some("boolean") => json!(false),
        Some("string") => json!(""),
        _ => json!(0),
    }
}

#[expect(clippy::cast_possible_truncation, reason = "bounds of integers are integers")]
fn minimum(bound: f64) -> i64 {
    bound as i64
}

/// Compiles the schema. None if this fails, which a test excludes.
fn compile(kind: Kind, strictness: Strictness) -> Option<Validator> {
    let mut schema = definition(kind)?;
    translate(&mut schema, strictness, Descriptions::Dropped);
    jsonschema::options()
        .should_validate_formats(true)
        .with_format("date-time", is_date_time)
        .build(&schema)
        .ok()
}

/// The JSON Schema of a kind, with which editors complete and check manifests.
pub fn for_editors(kind: Kind) -> Option<Value> {
    let mut schema = definition(kind)?;
    translate(&mut schema, Strictness::Offline, Descriptions::Kept);
    schema["$schema"] = json!("http://json-schema.org/draft-07/schema#");
    schema["properties"]["apiVersion"]["const"] = json!(format!("{GROUP}/{VERSION}"));
    schema["properties"]["kind"]["const"] = json!(kind.as_str());
    schema["required"] = json!(["apiVersion", "kind", "metadata", "spec"]);
    Some(schema)
}

/// A validator would keep a copy of each description.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Descriptions {
    Kept,
    Dropped,
}

/// Converts Kubernetes' OpenAPI schema to JSON Schema.
fn translate(schema: &mut Value, strictness: Strictness, descriptions: Descriptions) {
    let Value::Object(schema) = schema else { return };
    if descriptions == Descriptions::Dropped {
        schema.remove("description");
    }
    let is_true = |schema: &Map<String, Value>, key: &str| schema.get(key) == Some(&Value::Bool(true));
    let mut types: Vec<Value> = schema.remove("type").into_iter().collect();
    if is_true(schema, "x-kubernetes-int-or-string") {
        types = vec![json!("integer"), json!("string")];
    }
    if is_true(schema, "nullable") && !types.is_empty() {
        types.push(json!("null"));
    }
    if !types.is_empty() {
        schema.insert("type".to_owned(), Value::Array(types));
    }
    // For the API server, null is never a valid option, even if it is listed.
    if let Some(Value::Array(options)) = schema.get_mut("enum") {
        options.retain(|option| !option.is_null());
    }
    let range = match schema.get("format").and_then(Value::as_str) {
        Some("int32") => Some((i64::from(i32::MIN), i64::from(i32::MAX))),
        Some("int64") => Some((i64::MIN, i64::MAX)),
        _ => None,
    };
    if let Some((minimum, maximum)) = range {
        schema.entry("minimum").or_insert(json!(minimum));
        schema.entry("maximum").or_insert(json!(maximum));
    }
    let open = is_true(schema, "x-kubernetes-preserve-unknown-fields");
    if strictness == Strictness::Offline && schema.contains_key("properties") && !open {
        schema.entry("additionalProperties").or_insert(Value::Bool(false));
    }
    if let Some(Value::Object(properties)) = schema.get_mut("properties") {
        properties.values_mut().for_each(|property| translate(property, strictness, descriptions));
    }
    for nested in ["items", "additionalProperties"] {
        if let Some(nested) = schema.get_mut(nested) {
            translate(nested, strictness, descriptions);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{sample, sharded_sample, small};

    #[test]
    fn every_schema_compiles() {
        for kind in Kind::ALL {
            let schema = Schema::of(kind).unwrap();
            for strictness in [Strictness::Server, Strictness::Offline] {
                assert!(schema.validator(strictness).is_some(), "{kind:?}");
            }
        }
    }

    /// Finds schema keywords that admission does not support.
    #[test]
    fn schemas_use_only_supported_keywords() {
        const UNDERSTOOD: &[&str] = &[
            "additionalProperties",
            "description",
            "enum",
            "format",
            "items",
            "maximum",
            "maxItems",
            "maxLength",
            "maxProperties",
            "minimum",
            "minLength",
            "nullable",
            "properties",
            "required",
            "title",
            "type",
            "x-kubernetes-int-or-string",
            "x-kubernetes-list-map-keys",
            "x-kubernetes-list-type",
            "x-kubernetes-map-type",
            "x-kubernetes-preserve-unknown-fields",
            "x-kubernetes-validations",
        ];
        for (kind, root) in Kind::ALL.map(|kind| (kind.as_str(), definition(kind).unwrap())) {
            multigres_crds::schema::visit(&mut serde_json::from_value(root).unwrap(), &mut |schema| {
                let Value::Object(keywords) = serde_json::to_value(&*schema).unwrap() else {
                    panic!("{kind}")
                };
                let foreign = keywords.keys().find(|keyword| !UNDERSTOOD.contains(&keyword.as_str()));
                assert_eq!(foreign, None, "{kind}");
                assert!(schema.x_kubernetes_list_map_keys.iter().flatten().count() <= 1, "{kind}");
                let format = schema.format.as_deref();
                assert!(matches!(format, None | Some("int32" | "int64" | "date-time")), "{kind}: {format:?}");
            });
        }
    }

    #[test]
    fn an_unknown_field_is_told_its_place() {
        let database = "spec.databases.templates[0]";
        for (path, expected) in [
            (format!("{database}.instances"), format!("; it exists in {database}.spec")),
            ("spec.instances".to_owned(), "; it exists in spec.databases.templates[].spec".to_owned()),
            (format!("{database}.spec.parameters"), format!("; it exists in {database}.spec.postgresql")),
            (format!("{database}.spec.deletionProtection"), "; it exists in spec".to_owned()),
            (format!("{database}.spec.storageClass"), "; did you mean \"storageClassName\"?".to_owned()),
            ("spec.unheardOf".to_owned(), String::new()),
        ] {
            let message = Schema::of(Kind::Cluster).unwrap().unknown_field(&FieldPath::parse(&path));
            assert_eq!(message, format!("{UNKNOWN_FIELD}{expected}"), "{path}");
        }
    }

    #[test]
    fn the_samples_match_the_schema() {
        let schema = Schema::of(Kind::Cluster).unwrap();
        for mut object in [sample(), sharded_sample(), small()] {
            assert!(schema.violations(&mut object, Strictness::Offline).is_empty());
        }
    }
}
