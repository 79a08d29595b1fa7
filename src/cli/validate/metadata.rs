//! Checks the metadata of a manifest. In a cluster, the API server does this, and the protection of children checks
//! the operator's own labels.

use std::borrow::Cow;
use std::sync::LazyLock;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use multigres_crds::kind::Kind;
use multigres_crds::names::is_dns_label;
use multigres_webhooks::document::object::Object;
use multigres_webhooks::document::path::FieldPath;
use multigres_webhooks::document::schema::UNKNOWN_FIELD;
use multigres_webhooks::json;
use multigres_webhooks::report::{Cause, Reason, Report, Warning, quote};
use multigres_webhooks::rules::child_protection;
use multigres_webhooks::syntax::is_key;
use schemars::{Schema, schema_for};
use serde_json::{Map, Value, json};

/// The object with empty metadata if it has none. Like the API server, the checks then report the missing name.
pub fn present(object: &Value) -> Cow<'_, Value> {
    let mut object = Cow::Borrowed(object);
    if object["metadata"].is_null()
        && let Value::Object(fields) = object.to_mut()
    {
        fields.insert("metadata".to_owned(), json!({}));
    }
    object
}

/// Adds the findings about the metadata, before all others.
pub fn judge(report: &mut Report, kind: Kind, new: &Value, old: Option<&Value>) {
    let mut errors = unknown_fields(&new["metadata"]);
    errors.extend(names(&new["metadata"]));
    // As for other fields, errors that existed before an update are only warnings.
    if old.is_some_and(|old| old["metadata"] == new["metadata"]) {
        let kept = errors.drain(..).map(|cause| {
            let message = cause.to_string();
            Warning { rule: cause.rule, field: Some(cause.field), message }
        });
        report.warnings.splice(..0, kept);
    }
    if matches!(kind, Kind::Child(_)) {
        errors.extend(claims(new, old));
    }
    report.errors.splice(..0, errors);
}

fn unknown_fields(metadata: &Value) -> Vec<Cause> {
    static METADATA: LazyLock<Schema> = LazyLock::new(|| schema_for!(ObjectMeta));
    let is_known =
        |name: &str| METADATA.pointer("/properties").is_some_and(|fields| fields.get(name).is_some());
    let names = metadata.as_object().into_iter().flat_map(Map::keys);
    let path = |name: &String| FieldPath::default().field("metadata").field(name).to_string();
    let unknown = names.filter(|name| !is_known(name));
    unknown.map(|name| Cause::new(Reason::Invalid, path(name), UNKNOWN_FIELD)).collect()
}

/// Finds names that an API server would refuse before admission, or after it.
fn names(metadata: &Value) -> Vec<Cause> {
    let invalid = |field: &str, name: &str, advice: &str| {
        Cause::new(Reason::Invalid, field, format!("{} {advice}", quote(name)))
    };
    let namespace = metadata["namespace"].as_str().filter(|name| !name.is_empty() && !is_dns_label(name));
    let namespace = namespace.map(|name| {
        let advice = "is not a namespace; use at most 63 lowercase letters, digits and '-'";
        invalid("metadata.namespace", name, advice)
    });
    let finalizers = metadata["finalizers"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let finalizers = finalizers.filter(|name| !is_key(name)).map(|name| {
        let advice = "is not a finalizer; use a domain, '/' and a name, or remove it";
        invalid("metadata.finalizers", name, advice)
    });
    namespace.into_iter().chain(finalizers).collect()
}

fn claims(new: &Value, old: Option<&Value>) -> Vec<Cause> {
    let of = |old: Option<&Object<'_>>| {
        json::of(new, |new| child_protection::claims(&Object::read(Some(new)), old))
    };
    match old {
        None => of(None),
        Some(old) => json::of(old, |old| of(Some(&Object::read(Some(old))))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::validate::report_of;

    #[test]
    fn names_in_the_metadata_are_checked() {
        for (metadata, expected) in [
            (json!({"name": "a", "namespace": "field", "finalizers": ["example.com/a"]}), &[][..]),
            (
                json!({"name": "a", "namespace": "Field", "finalizers": ["example.com/a", "a b"]}),
                &["metadata.namespace", "metadata.finalizers"],
            ),
            (Value::Null, &["metadata.name"]),
        ] {
            let backup = json!({
                "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresBackup", "metadata": metadata,
                "spec": {"cluster": "harbor", "database": "ledger"},
            });
            let report = report_of(Kind::Backup, &backup, None).unwrap();
            let fields: Vec<&str> = report.errors.iter().map(|cause| cause.field.as_str()).collect();
            assert_eq!(fields, expected, "{metadata}");
        }
    }
}
