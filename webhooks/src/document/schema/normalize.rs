//! Normalizes objects like the API server, before they are checked.

use serde_json::Value;

use crate::document::path::FieldPath;
use crate::document::schema::openapi::OpenApi;

/// Removes null from fields that must not be null, and converts whole numbers to integers.
pub(crate) fn normalize(schema: &OpenApi, value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|name, value| {
                !value.is_null() || schema.property(name).is_none_or(|schema| schema.nullable)
            });
            for (name, value) in fields {
                if let Some(schema) = schema.property(name) {
                    normalize(schema, value);
                }
            }
        }
        Value::Array(values) => {
            if let Some(schema) = schema.items.as_deref() {
                for value in values {
                    normalize(schema, value);
                }
            }
        }
        Value::Number(number) => {
            if let Some(integer) = number.as_f64().filter(|_| number.is_f64()).and_then(integer) {
                *number = integer.into();
            }
        }
        Value::Null | Value::Bool(_) | Value::String(_) => {}
    }
}

/// Adds the paths of null fields that must not be null. The API server drops them when an object is created. But
/// server-side apply keeps them, and the object is refused.
pub(super) fn nulls(schema: &OpenApi, value: &Value, path: &FieldPath, found: &mut Vec<FieldPath>) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                let Some(schema) = schema.property(name) else { continue };
                let path = path.clone().field(name);
                if value.is_null() && !schema.nullable {
                    found.push(path);
                } else {
                    nulls(schema, value, &path, found);
                }
            }
        }
        Value::Array(values) => {
            for (index, value) in values.iter().enumerate() {
                if let Some(schema) = schema.items.as_deref() {
                    nulls(schema, value, &path.clone().item(index, ""), found);
                }
            }
        }
        _ => {}
    }
}

/// The integer value of a number, if it is an integer and can be represented exactly.
#[expect(
    clippy::cast_possible_truncation,
    reason = "what is outside the range of exact integers is left out"
)]
pub(crate) fn integer(number: f64) -> Option<i64> {
    const EXACT: f64 = 9_007_199_254_740_992.0;
    (number.fract() == 0.0 && number.abs() <= EXACT).then_some(number as i64)
}
