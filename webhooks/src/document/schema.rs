//! Checks objects against the schemas of the CRDs.
//!
//! Each schema has two readers. [`schema_check`] only decides if an object is valid, which is fast. For an invalid
//! object, [`violations`] finds the reasons, with the same texts as the API server.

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
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::document::path::FieldPath;
use crate::document::schema::openapi::{OpenApi, is_date_time};
use crate::fast::json::Json;
use crate::fast::schema_check;
use crate::fast::schema_node::SchemaNode;
use crate::lazy::{self, Lazy};
use crate::report::Cause;

pub use openapi::Strictness;
pub(crate) use violations::step;
pub use violations::{UNKNOWN_FIELD, Violation, ViolationOrigin};

/// The schema of one kind.
#[derive(Debug)]
pub struct Schema {
    kind: Kind,
    root: OpenApi,
    node: SchemaNode,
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
        Some(Self {
            kind,
            node: SchemaNode::of(&root),
            root,
            server: OnceLock::new(),
            offline: OnceLock::new(),
        })
    }

    /// Compiles the validator that finds violations, before it is needed.
    pub(crate) fn warm(&self, strictness: Strictness) {
        self.validator(strictness);
    }

    /// Deserializes a value if it is valid.
    pub fn read<'de, T: Deserialize<'de>>(&self, json: Json<'de>, strictness: Strictness) -> Option<T> {
        schema_check::is_sound(&self.node, json, strictness).then(|| json.read().ok())?
    }

    /// The error for the first list that is too long.
    pub(crate) fn overlong(&self, json: Json<'_>) -> Option<Cause> {
        violations::overlong(&self.root, json, &FieldPath::default())
    }

    /// Finds all violations of an object. First normalizes the object like the API server.
    pub fn violations(&self, object: &mut Value, strictness: Strictness) -> Vec<Violation> {
        normalize::normalize(&self.root, object);
        let mut violations = violations::of_lists(&self.root, object);
        if let Some(validator) = self.validator(strictness) {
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
    use proptest::prelude::*;
    use proptest::sample::Index;
    use serde::de::IgnoredAny;

    use super::*;
    use crate::testing::{parsed, sample, sharded_sample, small};

    #[test]
    fn every_schema_compiles() {
        for kind in Kind::ALL {
            let schema = Schema::of(kind).unwrap();
            for strictness in [Strictness::Server, Strictness::Offline] {
                assert!(schema.validator(strictness).is_some(), "{kind:?}");
            }
        }
    }

    /// Finds schema keywords that neither reader supports.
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
                let keys = schema.x_kubernetes_list_map_keys.iter().flatten().count();
                assert!(keys <= 1 && (keys == 0 || schema.max_items.is_some_and(|max| max <= 50)), "{kind}");
                let format = schema.format.as_deref();
                assert!(matches!(format, None | Some("int32" | "int64" | "date-time")), "{kind}: {format:?}");
                assert!(schema.required.iter().flatten().count() <= 64, "{kind}");
                let is_typed = match schema.type_.as_deref() {
                    Some("object" | "array" | "string" | "integer" | "boolean") => true,
                    Some(_) => false,
                    None => {
                        let of_any = schema.x_kubernetes_preserve_unknown_fields;
                        schema.x_kubernetes_int_or_string.or(of_any) == Some(true)
                    }
                };
                assert!(is_typed, "{kind}: {:?}", schema.type_);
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
            assert!(schema.read::<IgnoredAny>(parsed(&object), Strictness::Offline).is_some());
            assert!(schema.violations(&mut object, Strictness::Offline).is_empty());
        }
    }

    /// Changes an object at a random position.
    fn mutate(object: &mut Value, steps: &[Index], with: &Value, rename: Option<&str>) {
        let (Some((step, rest)), false) = (steps.split_first(), steps.is_empty()) else { return };
        match object {
            Value::Object(fields) if !fields.is_empty() => {
                let name = fields.keys().nth(step.index(fields.len())).unwrap().clone();
                if rest.is_empty() {
                    let value = fields.remove(&name).unwrap();
                    match rename {
                        Some(new) => drop(fields.insert(new.to_owned(), value)),
                        None => drop(fields.insert(name, with.clone())),
                    }
                } else {
                    mutate(fields.get_mut(&name).unwrap(), rest, with, rename);
                }
            }
            Value::Array(items) if !items.is_empty() => {
                let index = step.index(items.len());
                if rest.is_empty() {
                    match rename {
                        Some(_) => items.push(items[index].clone()),
                        None => items[index] = with.clone(),
                    }
                } else {
                    mutate(&mut items[index], rest, with, rename);
                }
            }
            other => *other = with.clone(),
        }
    }

    fn any_value() -> impl Strategy<Value = Value> {
        prop_oneof![
            Just(Value::Null),
            any::<bool>().prop_map(Value::from),
            (-3_i64..120).prop_map(Value::from),
            any::<i64>().prop_map(Value::from),
            (-4_i32..300).prop_map(|half| json!(f64::from(half) / 2.0)),
            Just(json!("")),
            Just(json!("2024-01-01T00:00:00Z")),
            "[a-zA-Z0-9/-]{1,8}".prop_map(Value::from),
            (0_usize..700).prop_map(|length| json!("é".repeat(length))),
            Just(json!([])),
            Just(json!({})),
            Just(json!([{}])),
            Just(json!({"name": "us-east-1"})),
            Just(
                json!({"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 1}]}})
            ),
        ]
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 1024, ..ProptestConfig::default() })]

        /// The fast check and the library agree about every object.
        #[test]
        fn the_fast_check_agrees_with_the_schema_library(
            base in prop_oneof![Just(sample()), Just(sharded_sample()), Just(small())],
            changes in proptest::collection::vec(
                (proptest::collection::vec(any::<Index>(), 1..9), any_value(), proptest::option::of("[a-zA-Z]{1,9}")),
                0..4,
            ),
        ) {
            let mut object = base;
            for (steps, with, rename) in &changes {
                mutate(&mut object, steps, with, rename.as_deref());
            }
            let schema = Schema::of(Kind::Cluster).unwrap();
            for strictness in [Strictness::Server, Strictness::Offline] {
                let accepted = schema.read::<IgnoredAny>(parsed(&object), strictness).is_some();
                let violations = schema.violations(&mut object.clone(), strictness);
                prop_assert_eq!(accepted, violations.is_empty(), "{:#?}\n{}", violations, object);
            }
        }
    }
}
