//! Decodes objects, including invalid ones.
//!
//! One wrong value must not hide other errors. Each unusable value is reported, replaced by a neutral placeholder, and
//! marked as *unknown*, so that no rule uses it.

pub mod object;
mod object_meta;
pub mod path;
pub mod schema;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use multigres_crds::kind::HasKind;
use serde::de::{self, DeserializeOwned};
use serde_json::{Value, json};
use serde_path_to_error::Segment;

use crate::document::path::{FieldPath, PathSet};
use crate::document::schema::{Schema, Strictness, Violation, ViolationOrigin};
use crate::json::{self, Json};
use crate::report::{self, Cause, Reason};

/// A decoded object, and the violations of its schema.
#[derive(Clone, Debug)]
pub struct Document<'j, T> {
    /// The object, with placeholders for unusable values.
    pub object: T,
    json: Json<'j>,
    unknown: PathSet,
    violations: Vec<Violation>,
}

/// Maximum number of attempts to deserialize an object, each without one more unusable value. The schema check finds
/// nearly all of them before the first attempt.
const ATTEMPTS: usize = 8;
/// Number of keys and values from which a list that is too long is the only reported error. Its items are then not checked.
const LARGE: usize = 5_000;

impl<'j, T: HasKind + DeserializeOwned> Document<'j, T> {
    /// Decodes an object that the API server has already checked. None if it still cannot be deserialized.
    pub fn accepted(json: Json<'j>) -> Option<Self> {
        Some(Self { object: json.read().ok()?, json, unknown: PathSet::default(), violations: Vec::new() })
    }

    /// Decodes an object.
    ///
    /// # Errors
    /// If the text is not an object. Contains the path at which decoding ended.
    pub fn decode(json: Json<'j>, strictness: Strictness) -> Result<Self, Cause> {
        let schema = Schema::of(T::KIND);
        if json.tokens().len() > LARGE
            && let Some(cause) = schema.and_then(|schema| schema.overlong(json))
        {
            return Err(cause);
        }
        let mut value = json.value().map_err(|error| read_error(&error))?;
        let mut violations = schema.map_or_else(Vec::new, |schema| schema.violations(&mut value, strictness));
        let mut unknown = PathSet::default();
        for violation in violations.iter().filter(|violation| violation.unusable) {
            let placeholder = schema.map_or(Value::Null, |schema| schema.placeholder(&violation.path));
            replace(&mut value, &violation.path, placeholder);
            unknown.insert(&violation.path);
        }
        for _ in 0..ATTEMPTS {
            let error = match serde_path_to_error::deserialize(&value) {
                Ok(object) => return Ok(Self { object, json, unknown, violations }),
                Err(error) => error,
            };
            let path = locate(error.path(), &value);
            if path.names().first().is_some_and(|first| first == "status") {
                // The user did not write this field, so do not report it.
                remove(&mut value, &path.truncated(1));
                continue;
            }
            let violation = type_violation(&path, error.inner(), &value);
            if path.names().first().is_some_and(|first| first == "metadata") {
                remove(&mut value, &path.truncated(2));
            } else {
                let placeholder = schema.map_or(Value::Null, |schema| schema.placeholder(&path));
                replace(&mut value, &path, placeholder);
            }
            unknown.insert(&path);
            violations.push(violation);
        }
        let first = violations.into_iter().next().map(Cause::from);
        Err(first
            .unwrap_or_else(|| Cause::new(Reason::Invalid, "", "cannot be read as an object of this kind")))
    }
}

/// Decodes an object and the one that it replaces, and calls `judge` with both.
///
/// # Errors
/// If the text is not an object. Contains the path at which decoding ended.
pub fn decode<T, R>(
    new: &Value,
    old: Option<&Value>,
    strictness: Strictness,
    judge: impl FnOnce(&Document<'_, T>, Option<&Document<'_, T>>) -> R,
) -> Result<R, Cause>
where
    T: HasKind + DeserializeOwned,
{
    json::of(new, |new| {
        let new = Document::decode(new, strictness)?;
        let Some(old) = old else { return Ok(judge(&new, None)) };
        json::of(old, |old| Ok(judge(&new, Some(&Document::decode(old, strictness)?))))
    })
}

impl<T> Document<'_, T> {
    /// The paths of unusable values.
    pub fn unknown(&self) -> &PathSet {
        &self.unknown
    }

    /// The object as it was written, to sort findings by position.
    pub(crate) fn written(&self) -> Value {
        self.json.value().unwrap_or_default()
    }
}

/// Violations of the schema that the API server would report.
#[derive(Clone, Debug, Default)]
pub struct SchemaViolations {
    /// New violations, which are errors.
    pub new: Vec<Violation>,
    /// Violations that the old object already had. An update may keep them.
    pub kept: Vec<Violation>,
}

/// Checks an object against the schema and the rules for metadata. For an update, `old` is the previous object.
pub fn check_schema<T: HasKind>(new: &Document<'_, T>, old: Option<&Document<'_, T>>) -> SchemaViolations {
    let of_metadata = object_meta::violations(new.object.meta(), old.is_some());
    let of_schema = new.violations.clone();
    let mut violations = match old.filter(|_| !of_schema.is_empty()).zip(Schema::of(T::KIND)) {
        None => SchemaViolations { new: of_schema, kept: Vec::new() },
        Some((old, schema)) => {
            let (new, kept) = schema.ratchet(of_schema, new.written(), old.written());
            SchemaViolations { new, kept }
        }
    };
    violations.new.extend(of_metadata);
    violations
}

/// The errors that the API server would find in the labels and annotations of an update.
pub(crate) fn metadata_errors(metadata: &ObjectMeta) -> Vec<Cause> {
    object_meta::violations(metadata, true).into_iter().map(Cause::from).collect()
}

impl From<Violation> for Cause {
    fn from(violation: Violation) -> Self {
        Self::new(violation.reason, violation.path.to_string(), violation.message)
    }
}

fn read_error(error: &de::value::Error) -> Cause {
    Cause::new(Reason::Invalid, "", format!("cannot be read: {error}"))
}

/// The violation for a value that is valid by the schema, but cannot be deserialized.
fn type_violation(path: &FieldPath, error: &serde_json::Error, object: &Value) -> Violation {
    let value = path.find(object).map_or_else(|| "null".to_owned(), report::display);
    let error = error.to_string();
    let detail = report::shorten(&error, 200);
    Violation {
        path: path.clone(),
        reason: Reason::Invalid,
        message: format!("Invalid value: {value}: {detail}"),
        unusable: true,
        origin: ViolationOrigin::Typed,
    }
}

/// The path at which deserialization ended, with the names of list items.
fn locate(path: &serde_path_to_error::Path, object: &Value) -> FieldPath {
    let mut value = Some(object);
    path.iter().fold(FieldPath::default(), |path, segment| {
        let name = if let Segment::Seq { index } = segment { index.to_string() } else { segment.to_string() };
        let (next, path) = schema::step(value, &name, path);
        value = next;
        path
    })
}

fn replace(object: &mut Value, path: &FieldPath, value: Value) {
    let names = path.names();
    let Some((last, _)) = names.split_last() else {
        *object = value;
        return;
    };
    match path.truncated(names.len() - 1).find_mut(object) {
        Some(Value::Object(fields)) => {
            fields.insert(last.to_string(), value);
        }
        Some(Value::Array(items)) => {
            if let Some(item) = last.parse::<usize>().ok().and_then(|index| items.get_mut(index)) {
                *item = value;
            }
        }
        _ => {}
    }
}

fn remove(object: &mut Value, path: &FieldPath) {
    let names = path.names();
    let Some((last, _)) = names.split_last() else {
        *object = json!({});
        return;
    };
    if let Some(Value::Object(fields)) = path.truncated(names.len() - 1).find_mut(object) {
        fields.remove(last.as_ref());
    }
}

#[cfg(test)]
mod tests;
