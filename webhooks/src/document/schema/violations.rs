//! Finds violations of the schema, and describes them like the API server.
//!
//! Paths, reasons and texts are those of `k8s.io/apiextensions-apiserver`, with three differences. A text does not
//! repeat the path. Some texts end with advice. And there is only one violation for each value, even if the API server
//! would report several: the first of type, enum and bounds.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use jsonschema::error::{TypeKind, ValidationErrorKind};
use jsonschema::paths::{Location, LocationSegment};
use jsonschema::{ValidationError, Validator};
use serde_json::{Map, Value};

use crate::document::path::{FieldPath, Path};
use crate::document::schema::normalize::integer;
use crate::document::schema::openapi::OpenApi;
use crate::json::Json;
use crate::report::{self, Cause, Reason};

/// Message for a field that does not exist in the schema.
pub const UNKNOWN_FIELD: &str = "unknown field";

/// An error that the API server itself would report.
#[derive(Clone, Debug)]
pub struct Violation {
    /// The path of the offending field.
    pub path: FieldPath,
    /// The kind of problem.
    pub reason: Reason,
    /// The problem.
    pub message: String,
    /// True if rules cannot use the value. Only duplicate names and unknown fields are still usable.
    pub unusable: bool,
    /// The check that found the violation.
    pub origin: ViolationOrigin,
}

/// The check that found a violation. It determines when an update may keep the violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ViolationOrigin {
    /// The schema of the value itself.
    Value,
    /// The schema of the parent.
    Parent,
    /// The uniqueness of list keys.
    ListKeys,
    /// The deserialization of a value that is valid by the schema.
    Typed,
}

/// Finds the first list that is too long, without a copy of the value.
pub(super) fn overlong(schema: &OpenApi, json: Json<'_>, path: &FieldPath) -> Option<Cause> {
    let Some(items) = schema.items.as_deref() else {
        let mut fields =
            schema.properties.iter().filter_map(|(name, schema)| Some((name, schema, json.field(name)?)));
        return fields.find_map(|(name, schema, field)| overlong(schema, field, &path.clone().field(name)));
    };
    let length = json.items().count();
    if let Some(most) = schema.max_items.filter(|most| length > *most) {
        let message = format!("Too many: {length}: must have at most {most} items");
        return Some(Cause::new(Reason::TooMany, path.to_string(), message));
    }
    json.items().enumerate().find_map(|(index, item)| overlong(items, item, &path.clone().item(index, "")))
}

/// Finds duplicate keys in lists.
pub(super) fn of_lists(schema: &OpenApi, object: &Value) -> Vec<Violation> {
    let mut found = Vec::new();
    if let Some((schema, spec)) = schema.property("spec").zip(object.get("spec")) {
        repeated_keys(schema, spec, &Path::new("spec"), &mut found);
    }
    found
}

fn repeated_keys(schema: &OpenApi, value: &Value, path: &Path<'_>, found: &mut Vec<Violation>) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                if let Some(schema) = schema.property(name).filter(|_| value.is_object() || value.is_array())
                {
                    repeated_keys(schema, value, &path.field(name), found);
                }
            }
        }
        Value::Array(values) => {
            let mut seen = HashMap::new();
            for (index, value) in values.iter().enumerate() {
                let item = path.item(index, name_of(value));
                let key = schema.list_key().and_then(|key| Some((key, value.get(key)?.as_str()?)));
                if let Some((field, key)) = key {
                    // The API server reports each duplicate key only once.
                    let times = seen.entry(key).or_insert(0);
                    *times += 1;
                    if *times == 2 {
                        found.push(Violation {
                            path: FieldPath::from(&item.field(field)),
                            reason: Reason::Duplicate,
                            message: format!("Duplicate value: {}", report::quote(key)),
                            unusable: false,
                            origin: ViolationOrigin::ListKeys,
                        });
                    }
                }
                if let Some(schema) =
                    schema.items.as_deref().filter(|_| value.is_object() || value.is_array())
                {
                    repeated_keys(schema, value, &item, found);
                }
            }
        }
        _ => {}
    }
}

/// Finds invalid values. Returns only the most important violation of each path.
pub(super) fn of_values(validator: &Validator, object: &Value) -> Vec<Violation> {
    let mut found: Vec<(u8, Violation)> = Vec::new();
    let mut positions: HashMap<String, usize> = HashMap::new();
    for error in validator.iter_errors(object) {
        let path = locate(error.instance_path(), object);
        for (weight, violation) in explain(&error, &path) {
            match positions.entry(violation.path.to_string()) {
                Entry::Vacant(entry) => {
                    entry.insert(found.len());
                    found.push((weight, violation));
                }
                Entry::Occupied(entry) => {
                    if let Some(earlier) = found.get_mut(*entry.get()).filter(|earlier| earlier.0 > weight) {
                        *earlier = (weight, violation);
                    }
                }
            }
        }
    }
    found.into_iter().map(|(_, violation)| violation).collect()
}

/// The violations for an error of the library, each with its rank. Of several violations at the same path, only the
/// one with the lowest rank is reported.
fn explain(error: &ValidationError<'_>, path: &FieldPath) -> Vec<(u8, Violation)> {
    let value = error.instance().as_ref();
    let violation = |reason, message: String| Violation {
        path: path.clone(),
        reason,
        message,
        unusable: true,
        origin: ViolationOrigin::Value,
    };
    let of_field = |name: &str, reason, message: &str, unusable| Violation {
        path: path.clone().field(name),
        reason,
        message: message.to_owned(),
        unusable,
        origin: ViolationOrigin::Parent,
    };
    // Charts often render an empty string for a missing value.
    let with_advice = |message: String, otherwise: &str| {
        message + if value == "" { "; set a value, or leave the field out" } else { otherwise }
    };
    let invalid = |detail: String| {
        let message = format!("Invalid value: {}: {detail}", report::display(value));
        violation(Reason::Invalid, with_advice(message, ""))
    };
    let out_of_bounds = |comparison: &str, limit: &Value| {
        invalid(format!("should be {comparison} than or equal to {}", bound(limit)))
    };
    match error.kind() {
        ValidationErrorKind::Type { kind } => {
            let (expected, actual) = (expected_types(kind), type_of(value));
            let message = format!("Invalid value: {actual:?}: must be of type {expected}: {actual:?}");
            let advice =
                super::hints::for_type(path, &expected, value).map_or_default(|hint| format!("; {hint}"));
            vec![(0, violation(Reason::TypeInvalid, with_advice(message, &advice)))]
        }
        ValidationErrorKind::Format { format } => {
            let shown = report::display(value);
            let message = format!("Invalid value: {shown}: must be of type {format}: {shown}");
            let example =
                if format == "date-time" { "; use for example \"2026-01-02T03:04:05Z\"" } else { "" };
            vec![(0, violation(Reason::TypeInvalid, with_advice(message, example)))]
        }
        ValidationErrorKind::Enum { options } => {
            let options = options.as_array().into_iter().flatten();
            let options: Vec<String> = options.map(|option| format!("\"{}\"", plain(option))).collect();
            let (shown, options) = (report::display(value), options.join(", "));
            let message = format!("Unsupported value: {shown}: supported values: {options}");
            vec![(1, violation(Reason::NotSupported, with_advice(message, "")))]
        }
        ValidationErrorKind::Required { property } => {
            let name = property.as_str().unwrap_or_default();
            vec![(0, of_field(name, Reason::Required, "Required value", true))]
        }
        ValidationErrorKind::AdditionalProperties { unexpected } => {
            let unknown = |name: &String| (3, of_field(name, Reason::Invalid, UNKNOWN_FIELD, false));
            unexpected.iter().map(unknown).collect()
        }
        ValidationErrorKind::MaxLength { limit } => {
            let message = format!("Too long: may not be more than {limit} bytes");
            vec![(2, violation(Reason::TooLong, message))]
        }
        ValidationErrorKind::MinLength { limit } => {
            vec![(2, invalid(format!("should be at least {limit} chars long")))]
        }
        ValidationErrorKind::MaxItems { limit } | ValidationErrorKind::MaxProperties { limit } => {
            let length = value.as_array().map_or_else(|| value.as_object().map_or(0, Map::len), Vec::len);
            let message = format!("Too many: {length}: must have at most {limit} items");
            vec![(2, violation(Reason::TooMany, message))]
        }
        ValidationErrorKind::Maximum { limit } => vec![(2, out_of_bounds("less", limit))],
        ValidationErrorKind::Minimum { limit } => vec![(2, out_of_bounds("greater", limit))],
        _ => vec![(2, invalid(error.to_string()))],
    }
}

/// Converts a JSON pointer to a path. The object shows if a step is an index or a key.
fn locate(location: &Location, object: &Value) -> FieldPath {
    let mut value = Some(object);
    location.into_iter().fold(FieldPath::default(), |path, segment| {
        let text = match segment {
            LocationSegment::Property(name) => name.into_owned(),
            LocationSegment::Index(index) => index.to_string(),
        };
        let (next, path) = step(value, &text, path);
        value = next;
        path
    })
}

/// The child of a value, by field name or index, and its path.
pub(crate) fn step<'v>(
    value: Option<&'v Value>,
    text: &str,
    path: FieldPath,
) -> (Option<&'v Value>, FieldPath) {
    match (value, text.parse::<usize>()) {
        (Some(Value::Array(items)), Ok(index)) => {
            let item = items.get(index);
            (item, path.item(index, item.map_or("", name_of)))
        }
        (value, _) => (value.and_then(|value| value.get(text)), path.field(text)),
    }
}

/// The name of a list item.
fn name_of(item: &Value) -> &str {
    ["name", "cell"].iter().find_map(|field| item.get(field)?.as_str()).unwrap_or_default()
}

fn expected_types(kind: &TypeKind) -> String {
    let types: Vec<String> = match kind {
        TypeKind::Single(type_) => vec![type_.to_string()],
        TypeKind::Multiple(types) => types.iter().map(|type_| type_.to_string()).collect(),
    };
    let without_null: Vec<String> = types.into_iter().filter(|type_| type_ != "null").collect();
    without_null.join(",")
}

fn type_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.is_f64() => "number",
        Value::Number(_) => "integer",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}

/// Formats a limit. The library returns limits as decimal fractions, but they are integers.
fn bound(limit: &Value) -> String {
    limit.as_f64().and_then(integer).map_or_else(|| limit.to_string(), |limit| limit.to_string())
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
