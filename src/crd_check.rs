//! Compares the CustomResourceDefinitions of the API server with those of this operator.
//!
//! Definitions of a newer version are fine: they only have more fields, and they are upgraded before the operator. If
//! a field is missing, the API server would drop it from everything that the operator writes, and the operator would
//! write it again forever.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::bail;
use futures::future::join_all;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::Api;
use kube::{Client, ResourceExt};
use multigres_crds::kind::Kind;
use multigres_crds::schema::crds;
use multigres_crds::v1alpha1::VERSION;
use serde_json::{Value, json};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::api_error;
use crate::server::Gate;

/// Interval of the check while something is wrong.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// Interval of the check while everything is fine.
const CHECK_INTERVAL: Duration = Duration::from_mins(10);

/// Opens the gate when the API server's definitions are compatible, and cancels `compatible`. The gate stays open if a
/// later check gets no answer, because all replicas would otherwise be unready at once. Returns only if compatible
/// definitions were replaced by incompatible ones, as an error.
pub async fn check_crds(client: Client, gate: Gate, compatible: CancellationToken) -> anyhow::Result<()> {
    let mut reported = None;
    loop {
        let trouble = check(&client).await;
        match &trouble {
            CrdTrouble::None => {
                gate.open();
                compatible.cancel();
            }
            CrdTrouble::Objection(why) if compatible.is_cancelled() => {
                gate.close();
                bail!("{why}");
            }
            CrdTrouble::Objection(why) | CrdTrouble::Unknown(why) => {
                if reported.as_ref() != Some(&trouble) {
                    tracing::warn!("{why}");
                }
            }
        }
        sleep(if matches!(trouble, CrdTrouble::None) { CHECK_INTERVAL } else { RETRY_INTERVAL }).await;
        reported = Some(trouble);
    }
}

#[derive(Debug, PartialEq, Eq)]
enum CrdTrouble {
    None,
    /// A definition is incompatible.
    Objection(String),
    /// A definition does not exist, or the API server does not answer.
    Unknown(String),
}

async fn check(client: &Client) -> CrdTrouble {
    let api: Api<CustomResourceDefinition> = Api::all(client.clone());
    let compiled = crds();
    let found = join_all(compiled.iter().map(async |crd| api.get_opt(&crd.name_any()).await)).await;
    for (compiled, found) in compiled.iter().zip(found) {
        let name = compiled.name_any();
        match found {
            Err(error) => {
                let error = api_error::message(&error);
                return CrdTrouble::Unknown(format!(
                    "CustomResourceDefinition \"{name}\" cannot be read: {error}"
                ));
            }
            Ok(None) => {
                return CrdTrouble::Unknown(format!(
                    "there is no CustomResourceDefinition \"{name}\"; apply those of this version"
                ));
            }
            Ok(Some(found)) => {
                if is_of_go_operator(&found) {
                    return CrdTrouble::Objection(format!(
                        "CustomResourceDefinition \"{name}\" is that of the Go operator of the Multigres project; replacing it \
                         would drop the fields of its clusters. Use another Kubernetes cluster; see docs/go-operator.md"
                    ));
                }
                if let Some(why) = objection(&found, compiled) {
                    return CrdTrouble::Objection(format!(
                        "CustomResourceDefinition \"{name}\" is of another version or of another operator: {why}; apply those \
                         of this version (multigres-operator crds | kubectl apply --server-side -f -)"
                    ));
                }
            }
        }
    }
    CrdTrouble::None
}

/// True for the definition of clusters whose cells are a list.
fn is_of_go_operator(found: &CustomResourceDefinition) -> bool {
    let cells = "/openAPIV3Schema/properties/spec/properties/cells/type";
    found.spec.names.kind == Kind::Cluster.as_str()
        && found
            .spec
            .versions
            .iter()
            .any(|version| json!(version.schema).pointer(cells) == Some(&json!("array")))
}

/// Explains why a definition is incompatible with the one of this operator.
fn objection(found: &CustomResourceDefinition, compiled: &CustomResourceDefinition) -> Option<String> {
    let names = |crd: &CustomResourceDefinition| (crd.spec.names.kind.clone(), crd.spec.scope.clone());
    if names(found) != names(compiled) {
        return Some(format!("its kind is {} and its scope {}", found.spec.names.kind, found.spec.scope));
    }
    let Some(version) = found.spec.versions.iter().find(|version| version.name == VERSION && version.served)
    else {
        return Some(format!("it does not serve version {VERSION}"));
    };
    let ours = compiled.spec.versions.iter().find(|version| version.name == VERSION)?;
    if ours.subresources.as_ref().is_some_and(|subresources| subresources.status.is_some())
        && version.subresources.as_ref().is_none_or(|subresources| subresources.status.is_none())
    {
        return Some("it has no subresource status".to_owned());
    }
    difference(&json!(version.schema), &json!(ours.schema))
}

/// Finds the first field that a schema lacks, or that it requires but the operator does not set.
fn difference(found: &Value, ours: &Value) -> Option<String> {
    let root = |schema: &Value| schema.get("openAPIV3Schema").cloned().unwrap_or_default();
    differs(&root(found), &root(ours), &mut Vec::new())
}

fn differs(found: &Value, ours: &Value, path: &mut Vec<String>) -> Option<String> {
    let at = |path: &[String]| if path.is_empty() { "the object".to_owned() } else { path.join(".") };
    if found["type"] != ours["type"] {
        return Some(format!("{} has another type", at(path)));
    }
    let accepts = |value: &Value| found["enum"].as_array().is_none_or(|values| values.contains(value));
    if let Some(value) = ours["enum"].as_array().into_iter().flatten().find(|value| !accepts(value)) {
        return Some(format!("{} does not accept {value}", at(path)));
    }
    let fields = properties(ours);
    for field in found["required"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        if !fields.is_empty() && !fields.contains_key(field) {
            return Some(format!("{} requires the unknown field \"{field}\"", at(path)));
        }
    }
    let known = properties(found);
    for (name, ours) in fields {
        path.push(name.to_owned());
        let Some(found) = known.get(name) else { return Some(format!("it lacks the field {}", at(path))) };
        let difference = differs(found, ours, path);
        if difference.is_some() {
            return difference;
        }
        path.pop();
    }
    ["items", "additionalProperties"].into_iter().find_map(|part| {
        let (found, ours) = (found.get(part).unwrap_or(&Value::Null), ours.get(part)?);
        ours.is_object().then(|| differs(found, ours, path)).flatten()
    })
}

fn properties(schema: &Value) -> BTreeMap<&str, &Value> {
    let properties = schema["properties"].as_object().into_iter().flatten();
    properties.map(|(name, schema)| (name.as_str(), schema)).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::AtomicBool;
    use std::sync::atomic::Ordering::Relaxed;

    use axum::body::Body as Answer;
    use axum::http::{Request, Response};
    use kube::client::Body;

    use super::*;
    use crate::server::Readiness;

    type Edit = fn(&mut Value);

    /// The definition of a kind, with one change.
    fn edited(
        kind: &str,
        edit: impl FnOnce(&mut Value),
    ) -> (CustomResourceDefinition, CustomResourceDefinition) {
        let compiled = crds().into_iter().find(|crd| crd.spec.names.kind == kind).unwrap();
        let mut found = json!(compiled);
        edit(&mut found);
        (serde_json::from_value(found).unwrap(), compiled)
    }

    fn spec(crd: &mut Value) -> &mut Value {
        crd.pointer_mut("/spec/versions/0/schema/openAPIV3Schema/properties/spec").unwrap()
    }

    #[test]
    fn crds_of_the_same_or_a_newer_version_are_accepted() {
        for compiled in crds() {
            assert_eq!(objection(&compiled, &compiled), None);
        }
        let edits: [Edit; 3] = [
            |crd| spec(crd)["properties"]["novelty"] = json!({ "type": "string" }),
            |crd| spec(crd)["description"] = json!("reworded"),
            |crd| {
                let schema = json!({ "openAPIV3Schema": { "type": "object" } });
                let newer = json!({ "name": "v1", "served": true, "storage": false, "schema": schema });
                crd["spec"]["versions"].as_array_mut().unwrap().insert(0, newer);
            },
        ];
        for edit in edits {
            let (found, compiled) = edited("MultiShard", edit);
            assert_eq!(objection(&found, &compiled), None);
        }
    }

    #[test]
    fn crds_of_an_older_version_or_another_operator_are_rejected() {
        let cases: [(Edit, &str); 6] = [
            (
                |crd| drop(spec(crd)["properties"].as_object_mut().unwrap().remove("pools")),
                "it lacks the field spec.pools",
            ),
            (
                |crd| spec(crd)["required"] = json!(["pools", "replicas"]),
                "spec requires the unknown field \"replicas\"",
            ),
            (|crd| spec(crd)["properties"]["pools"]["type"] = json!("object"), "spec.pools has another type"),
            (
                |crd| crd["spec"]["versions"][0]["name"] = json!("v1beta1"),
                "it does not serve version v1alpha1",
            ),
            (|crd| crd["spec"]["versions"][0]["subresources"] = json!({}), "it has no subresource status"),
            (|crd| crd["spec"]["scope"] = json!("Cluster"), "its kind is MultiShard and its scope Cluster"),
        ];
        for (edit, expected) in cases {
            let (found, compiled) = edited("MultiShard", edit);
            assert_eq!(objection(&found, &compiled).as_deref(), Some(expected));
        }
    }

    /// An API server with the definitions of this version, which can fail.
    fn server(fails: Arc<AtomicBool>) -> Client {
        let served = crds().into_iter().map(|crd| (crd.name_any(), json!(crd).to_string()));
        let served: BTreeMap<String, String> = served.collect();
        let service = tower::service_fn(move |request: Request<Body>| {
            let name = request.uri().path().rsplit('/').next().unwrap_or_default();
            let found = served.get(name).filter(|_| !fails.load(Relaxed)).cloned();
            async move {
                let code = if found.is_some() { 200 } else { 503 };
                Response::builder().status(code).body(Answer::from(found.unwrap_or_default()))
            }
        });
        Client::new(service, "default")
    }

    #[tokio::test(start_paused = true)]
    async fn a_replica_stays_ready_while_the_api_server_does_not_answer() {
        let (fails, readiness) = (Arc::new(AtomicBool::new(true)), Readiness::default());
        let check = check_crds(server(fails.clone()), readiness.gate("crds"), CancellationToken::new());
        tokio::spawn(check);
        for (is_failing, time, closed) in [
            (true, RETRY_INTERVAL * 2, &["crds"][..]),
            (false, RETRY_INTERVAL * 2, &[]),
            (true, CHECK_INTERVAL, &[]),
        ] {
            fails.store(is_failing, Relaxed);
            sleep(time).await;
            assert_eq!(readiness.closed(), closed, "{time:?}");
        }
    }
}
