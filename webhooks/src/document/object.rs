//! The top level of an object, for decisions that need no more.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use serde::Deserialize;

use crate::json::Json;
use crate::report::{Cause, Reason};

/// An object whose parts are not deserialized yet.
#[derive(Clone, Copy, Debug, Default)]
pub struct Object<'a> {
    /// Metadata of the object.
    pub metadata: Option<Json<'a>>,
    /// The object's spec.
    pub spec: Option<Json<'a>>,
}

/// The metadata that admission uses.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Metadata {
    /// Labels, by key.
    pub labels: Option<BTreeMap<String, String>>,
    /// Annotations, by key.
    pub annotations: Option<BTreeMap<String, String>>,
    /// Finalizers.
    pub finalizers: Option<Vec<String>>,
    /// Owner references.
    pub owner_references: Option<Vec<OwnerReference>>,
}

/// The minimal metadata, which is read for every object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ObjectIdentity {
    name: Option<String>,
    generate_name: Option<String>,
    deletion_timestamp: Option<String>,
}

impl<'a> Object<'a> {
    /// Splits a value into the parts of an object. All parts are absent if the value is not an object.
    pub fn read(json: Option<Json<'a>>) -> Self {
        let part = |name| json?.field(name).filter(|part| !part.is_null());
        Self { metadata: part("metadata"), spec: part("spec") }
    }

    /// Name of the object, or its `generateName`.
    pub fn name(&self) -> String {
        let ObjectIdentity { name, generate_name, .. } = self.identity();
        name.filter(|name| !name.is_empty()).or(generate_name).unwrap_or_default()
    }

    /// True if the object is being deleted.
    pub fn is_terminating(&self) -> bool {
        self.identity().deletion_timestamp.is_some()
    }

    /// True if both objects have the same spec, in the same order. The API server serializes equal values
    /// identically.
    pub fn has_spec_of(&self, other: &Self) -> bool {
        self.spec == other.spec
    }

    /// Deserializes the metadata.
    ///
    /// # Errors
    /// The first invalid field.
    pub fn metadata(&self) -> Result<Metadata, Cause> {
        let Some(json) = self.metadata else { return Ok(Metadata::default()) };
        serde_path_to_error::deserialize(&mut json.reader()).map_err(|error| {
            // An error about the whole value has no path.
            let field = match error.path().to_string().as_str() {
                "." => "metadata".to_owned(),
                path => format!("metadata.{path}"),
            };
            Cause::new(Reason::TypeInvalid, field, format!("cannot be read: {}", error.inner()))
        })
    }

    fn identity(&self) -> ObjectIdentity {
        self.metadata.and_then(|json| json.read().ok()).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::parsed;

    #[test]
    fn the_name_and_deletion_of_an_object_are_read() {
        for (json, name, terminating) in [
            (r#"{"metadata":{"name":"c"},"spec":{}}"#, "c", false),
            (r#"{"metadata":{"name":"c","deletionTimestamp":"2025-10-08T12:00:00Z"}}"#, "c", true),
            (r#"{"metadata":{"generateName":"c-"}}"#, "c-", false),
            (r#"{"metadata":{"name":"","generateName":"c-","labels":7}}"#, "c-", false),
            (r#"{"metadata":7}"#, "", false),
            ("[1]", "", false),
        ] {
            let object = Object::read(Some(parsed(json)));
            assert_eq!((object.name().as_str(), object.is_terminating()), (name, terminating), "{json}");
        }
    }

    #[test]
    fn errors_name_the_invalid_field_of_metadata() {
        for (json, field) in [
            (r#"{"metadata":{"labels":{"a":"b","c":1}}}"#, "metadata.labels.c"),
            (r#"{"metadata":"2026-01-02"}"#, "metadata"),
        ] {
            assert_eq!(Object::read(Some(parsed(json))).metadata().unwrap_err().field, field);
        }
        assert!(Object::read(None).metadata().unwrap().labels.is_none());
    }
}
