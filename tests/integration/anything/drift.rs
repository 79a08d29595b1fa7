//! Edits of the operator's objects by others, and changes of the state of pods.

use multigres_crds::names::connection;
use rand::RngExt;
use rand::rngs::ChaCha12Rng;
use rand::seq::IndexedRandom;
use serde_json::{Value, json};
use strum::{IntoStaticStr, VariantArray};

use super::compare::is_instance;
use super::objects::{CHILDREN, PODS, Requests, Resource, SECRETS, STATEFUL_SETS, WORKLOADS, path, text};
use super::world::CLUSTER;
use crate::installation::Namespace;

/// A kind of drift.
#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray, IntoStaticStr)]
pub enum Drift {
    EditObject,
    DeleteObject,
    OrphanPods,
    DeletePod,
    BreakInstance,
    HealInstance,
    EditChild,
    DeleteChild,
}

impl Drift {
    /// Applies the drift to a random object of the namespace. Returns the response code, or None if there is no
    /// such object.
    pub async fn apply(
        self,
        requests: &Requests,
        within: &Namespace<'_>,
        rng: &mut ChaCha12Rng,
    ) -> Option<u16> {
        let namespace = &within.name;
        let one =
            async |resource, rng: &mut ChaCha12Rng| random_object(requests, resource, namespace, rng).await;
        match self {
            Self::EditObject => {
                let resource = *WORKLOADS.choose(rng).unwrap();
                let object = one(resource, rng).await?;
                let at = path(resource, namespace, &text(&object["metadata"]["name"]));
                Some(requests.patch(&at, edit(&object, rng)?).await.0)
            }
            Self::DeleteObject => {
                let resource = *WORKLOADS.choose(rng).unwrap();
                let object = one(resource, rng).await?;
                let at = path(resource, namespace, &text(&object["metadata"]["name"]));
                Some(requests.delete(&at, "Background").await.0)
            }
            Self::OrphanPods => {
                let object = one(STATEFUL_SETS, rng).await?;
                let at = path(STATEFUL_SETS, namespace, &text(&object["metadata"]["name"]));
                Some(requests.delete(&at, "Orphan").await.0)
            }
            Self::DeletePod => {
                let pod = one(PODS, rng).await?;
                Some(
                    requests
                        .delete(&path(PODS, namespace, &text(&pod["metadata"]["name"])), "Background")
                        .await
                        .0,
                )
            }
            Self::BreakInstance | Self::HealInstance => {
                let mut pods = requests.list(PODS, Some(namespace)).await;
                pods.retain(is_instance);
                Some(set_running(requests, pods.choose(rng)?, self == Self::HealInstance).await)
            }
            Self::EditChild | Self::DeleteChild => {
                let resource = *CHILDREN.choose(rng).unwrap();
                let child = one(resource, rng).await?;
                let at = path(resource, namespace, &text(&child["metadata"]["name"]));
                within.opt_out(true).await;
                let code = if self == Self::EditChild {
                    requests.merge(&at, json!({ "spec": { "podLabels": { "drifted": "yes" } } })).await.0
                } else {
                    requests.delete(&at, "Background").await.0
                };
                within.opt_out(false).await;
                Some(code)
            }
        }
    }
}

/// Edits or deletes the connection Secret of a cluster's first database. Clients read the password there, and so
/// does the operator after a loss.
pub async fn edit_secret(requests: &Requests, namespace: &str, rng: &mut ChaCha12Rng) -> u16 {
    let at = path(SECRETS, namespace, &connection(CLUSTER, "users_db"));
    let add = |key: &str| json!([{ "op": "add", "path": format!("/data/{key}"), "value": "d3Jvbmc=" }]);
    match rng.random_range(0..4) {
        0 => requests.delete(&at, "Background").await.0,
        1 => requests.patch(&at, add("drifted")).await.0,
        2 => requests.patch(&at, add("password")).await.0,
        _ => requests.patch(&at, json!([{ "op": "remove", "path": "/data/host" }])).await.0,
    }
}

/// A random object that is not being deleted.
async fn random_object(
    requests: &Requests,
    resource: Resource,
    namespace: &str,
    rng: &mut ChaCha12Rng,
) -> Option<Value> {
    let mut objects = requests.list(resource, Some(namespace)).await;
    objects.retain(|object| object["metadata"]["deletionTimestamp"].is_null());
    objects.choose(rng).cloned()
}

/// A JSON patch that changes a field of the operator.
fn edit(object: &Value, rng: &mut ChaCha12Rng) -> Option<Value> {
    let replace = |path: &str, value: Value| json!([{ "op": "replace", "path": path, "value": value }]);
    let add = |path: &str, value: Value| json!([{ "op": "add", "path": path, "value": value }]);
    let second = rng.random();
    let patch = match object["kind"].as_str()? {
        "StatefulSet" | "Deployment" => match rng.random_range(0..3) {
            0 => add("/spec/template/metadata/annotations", json!({ "drifted": "yes" })),
            1 => replace("/spec/template/spec/containers/0/image", "drifted:v1".into()),
            _ if object["kind"] == "Deployment" => add("/spec/replicas", 4.into()),
            _ => add("/spec/minReadySeconds", 3.into()),
        },
        "Service" if second => add("/spec/selector/drifted", "yes".into()),
        "Service" => replace("/spec/ports/0/port", 15_001.into()),
        "ConfigMap" => add("/data/drifted", "yes".into()),
        "PodDisruptionBudget" if second => replace("/spec/minAvailable", 0.into()),
        "PodDisruptionBudget" => add("/spec/selector/matchLabels/drifted", "yes".into()),
        "NetworkPolicy" if second => replace("/spec/ingress", json!([{}])),
        "NetworkPolicy" => add("/spec/podSelector/matchLabels/drifted", "yes".into()),
        _ => return None,
    };
    Some(patch)
}

/// Replaces the kubelet: makes all containers of a pod run and be ready, or wait.
pub async fn set_running(requests: &Requests, pod: &Value, running: bool) -> u16 {
    let statuses = |list: &str| -> Value {
        let containers = pod["spec"][list].as_array().into_iter().flatten();
        let status = |container: &Value| {
            let state = if running {
                json!({ "running": { "startedAt": "2026-01-01T00:00:00Z" } })
            } else {
                json!({ "waiting": { "reason": "ImagePullBackOff" } })
            };
            json!({
                "name": container["name"], "image": container["image"], "imageID": "", "restartCount": 0,
                "ready": running, "state": state,
            })
        };
        containers.map(status).collect()
    };
    let mut conditions = pod["status"]["conditions"].as_array().cloned().unwrap_or_default();
    for condition in &mut conditions {
        if matches!(condition["type"].as_str(), Some("Ready" | "ContainersReady")) {
            condition["status"] = if running { "True" } else { "False" }.into();
        }
    }
    let status = json!({ "status": {
        "containerStatuses": statuses("containers"), "initContainerStatuses": statuses("initContainers"),
        "conditions": conditions,
    }});
    let namespace = text(&pod["metadata"]["namespace"]);
    let at = path(PODS, &namespace, &text(&pod["metadata"]["name"]));
    requests.merge(&format!("{at}/status"), status).await.0
}
