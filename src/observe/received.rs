//! Objects from the API server that have not been parsed yet.

use std::borrow::Cow;

use kube::Resource;
use kube::api::{ApiResource, DynamicObject, ObjectMeta};
use kube::core::DynamicResourceScope;
use serde::de::Error;
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use serde_json::value::RawValue;

/// An object of any kind as JSON text, without its `managedFields`.
///
/// A parsed object takes about ten times the memory of its text. So the items of a list stay text, and are parsed one
/// at a time. The `managedFields` are never parsed, because they are half of an object and the caches do not need them.
///
/// With `ONLY_METADATA`, the API server is asked to send only the metadata.
#[derive(Clone, Debug)]
pub struct Received<const ONLY_METADATA: bool = false> {
    /// Only the resource version, from which a watch continues.
    metadata: ObjectMeta,
    text: String,
}

/// The parts of an object that are read when it arrives.
#[derive(Deserialize)]
struct Head<'a> {
    #[serde(borrow)]
    metadata: HeadMetadata<'a>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct HeadMetadata<'a> {
    resource_version: Option<String>,
    #[serde(borrow)]
    managed_fields: Option<&'a RawValue>,
}

impl<const ONLY_METADATA: bool> Received<ONLY_METADATA> {
    /// Parses the object. Fails only if it is nested too deeply.
    pub fn parse(&self) -> serde_json::Result<Value> {
        serde_json::from_str(&self.text)
    }
}

impl<'de, const ONLY_METADATA: bool> Deserialize<'de> for Received<ONLY_METADATA> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let whole = Box::<RawValue>::deserialize(deserializer)?;
        let Head { metadata } = serde_json::from_str(whole.get()).map_err(D::Error::custom)?;
        let text = match metadata.managed_fields {
            Some(managed_fields) => with_null(whole.get(), managed_fields.get()),
            None => whole.get().to_owned(),
        };
        Ok(Self {
            metadata: ObjectMeta { resource_version: metadata.resource_version, ..ObjectMeta::default() },
            text,
        })
    }
}

/// Replaces `part`, which must be a slice of `whole`, by `null`.
fn with_null(whole: &str, part: &str) -> String {
    let start = part.as_ptr().addr() - whole.as_ptr().addr();
    [&whole[..start], "null", &whole[start + part.len()..]].concat()
}

impl<const ONLY_METADATA: bool> Resource for Received<ONLY_METADATA> {
    type DynamicType = ApiResource;
    type Scope = DynamicResourceScope;

    fn kind(resource: &ApiResource) -> Cow<'_, str> {
        DynamicObject::kind(resource)
    }

    fn group(resource: &ApiResource) -> Cow<'_, str> {
        DynamicObject::group(resource)
    }

    fn version(resource: &ApiResource) -> Cow<'_, str> {
        DynamicObject::version(resource)
    }

    fn plural(resource: &ApiResource) -> Cow<'_, str> {
        DynamicObject::plural(resource)
    }

    fn metadata_api() -> bool {
        ONLY_METADATA
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

#[cfg(test)]
mod tests {
    use kube::ResourceExt;
    use serde_json::json;

    use super::*;
    use crate::observe::content;

    fn received(object: &Value) -> Received<false> {
        serde_json::from_str(&object.to_string()).unwrap()
    }

    #[test]
    fn only_the_managed_fields_are_dropped() {
        for managed_fields in [json!([]), json!([{ "manager": "ä", "fieldsV1": { "f:data": {} } }])] {
            let mut object = json!({
                "before": managed_fields,
                "metadata": { "name": "ü", "managedFields": managed_fields, "resourceVersion": "7" },
                "after": { "managedFields": managed_fields },
            });
            let received = received(&object);
            assert_eq!(received.resource_version().as_deref(), Some("7"));
            object["metadata"]["managedFields"] = Value::Null;
            assert_eq!(received.parse().unwrap(), object);
        }
    }

    /// Otherwise, each reconciliation would read the object again.
    #[test]
    fn a_watched_object_has_the_same_digest_as_one_that_was_read() {
        let owner = json!({ "apiVersion": "v1", "kind": "A", "name": "a", "uid": "1", "controller": true });
        let object = json!({
            "binaryData": {},
            "metadata": {
                "name": "a", "uid": "2", "ownerReferences": [owner], "labels": { "b": "", "a": "" },
                "annotations": { "b": "", "a": "" }, "managedFields": [{ "manager": "a" }],
            },
            "data": { "a": "b" },
        });
        let read = json!(serde_json::from_value::<DynamicObject>(object.clone()).unwrap());
        assert_eq!(content(&received(&object).parse().unwrap()), content(&read));
    }
}
