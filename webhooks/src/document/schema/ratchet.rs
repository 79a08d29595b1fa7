//! Ignores violations that an update does not change.
//!
//! This works like `CRDValidationRatcheting` of the API server: a value that equals its previous version is not
//! checked. A list item has a previous version only if the list has a key.

use std::collections::HashMap;

use serde_json::Value;

use crate::document::path::{FieldPath, PathSet};
use crate::document::schema::openapi::OpenApi;
use crate::document::schema::violations::{Violation, ViolationOrigin, of_lists};

/// Splits violations into new ones and those that the old object already had.
pub(super) fn ratchet(
    schema: &OpenApi,
    violations: Vec<Violation>,
    new: &Value,
    old: &Value,
) -> (Vec<Violation>, Vec<Violation>) {
    let mut unchanged = PathSet::default();
    if is_unchanged(schema, new, old, &FieldPath::default(), &mut unchanged) {
        unchanged.insert(&FieldPath::default());
    }
    let old_repeats_keys = !of_lists(schema, old).is_empty();
    violations.into_iter().partition(|violation| match violation.origin {
        ViolationOrigin::ListKeys => !old_repeats_keys,
        ViolationOrigin::Value | ViolationOrigin::Typed => !unchanged.covers(&violation.path),
        ViolationOrigin::Parent => !unchanged.covers(&violation.path.parent()),
    })
}

/// True if nothing has changed. Otherwise adds the unchanged parts to the set.
fn is_unchanged(
    schema: &OpenApi,
    new: &Value,
    old: &Value,
    path: &FieldPath,
    unchanged: &mut PathSet,
) -> bool {
    if new == old {
        return true;
    }
    let mut compare = |schema, new, old, path: FieldPath| {
        if is_unchanged(schema, new, old, &path, unchanged) {
            unchanged.insert(&path);
        }
    };
    match (new, old) {
        (Value::Object(new), Value::Object(old)) => {
            for (name, new) in new {
                if let Some((schema, old)) = schema.property(name).zip(old.get(name)) {
                    compare(schema, new, old, path.clone().field(name));
                }
            }
        }
        (Value::Array(new), Value::Array(old)) => {
            let Some((key, schema)) = schema.list_key().zip(schema.items.as_deref()) else { return false };
            let key = |item: &'_ Value| item.get(key).and_then(Value::as_str).map(str::to_owned);
            let old: HashMap<String, &Value> =
                old.iter().filter_map(|item| Some((key(item)?, item))).collect();
            for (index, new) in new.iter().enumerate() {
                if let Some(old) = key(new).and_then(|key| old.get(&key)) {
                    compare(schema, new, old, path.clone().item(index, ""));
                }
            }
        }
        _ => {}
    }
    false
}
