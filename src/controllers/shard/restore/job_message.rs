//! Reads the result of a Job from its pods, or the reason why it does not start.

use std::cmp::Reverse;

use k8s_openapi::api::core::v1::{ContainerState, Pod};
use kube::ResourceExt;
use kube::api::{Api, ListParams};

use crate::api_error;
use crate::controllers::child::pods::JOB_NAME;
use crate::controllers::shard::Context;

/// Reasons of a waiting container that need no action.
const PASSING: [&str; 2] = ["ContainerCreating", "PodInitializing"];

/// The message of the Job's newest pod that has one. None if there is none, or if the pods cannot be read.
pub async fn read(cx: &Context, namespace: &str, job: &str) -> Option<String> {
    pods(cx, namespace, job).await.iter().find_map(message_of)
}

/// The pods of a Job, the newest first. Empty if they cannot be read.
pub async fn pods(cx: &Context, namespace: &str, job: &str) -> Vec<Pod> {
    let pods: Api<Pod> = Api::namespaced(cx.client.clone(), namespace);
    let selector = ListParams::default().labels(&format!("{JOB_NAME}={job}"));
    let found = pods.list(&selector).await;
    let unseen = |error: &kube::Error| {
        tracing::warn!(error = api_error::message(error), job, "its pods cannot be listed");
    };
    let mut found = found.inspect_err(unseen).map_or_default(|found| found.items);
    found.sort_by_key(|pod| Reverse(pod.creation_timestamp().map(|created| created.0)));
    found
}

/// The message of the container that ended last, or the reason why the pod does not start.
fn message_of(pod: &Pod) -> Option<String> {
    let status = pod.status.as_ref()?;
    let containers =
        [&status.container_statuses, &status.init_container_statuses].into_iter().flatten().flatten();
    let containers: Vec<&ContainerState> =
        containers.filter_map(|container| container.state.as_ref()).collect();
    // While another container runs, the message of a successful one is not the result of the Job.
    let has_ended = containers.iter().all(|state| state.terminated.is_some());
    let ended = containers.iter().find_map(|state| {
        let ended = state.terminated.as_ref().filter(|ended| has_ended || ended.exit_code != 0)?;
        let message = ended.message.as_deref().map(str::trim).filter(|message| !message.is_empty());
        // A container that was killed has no message, but a reason such as OOMKilled.
        message.or_else(|| ended.reason.as_deref().filter(|_| ended.exit_code != 0)).map(str::to_owned)
    });
    let waits = || {
        let waiting = containers
            .iter()
            .filter_map(|state| state.waiting.as_ref())
            .find(|waiting| waiting.reason.as_deref().is_some_and(|reason| !PASSING.contains(&reason)))?;
        let (reason, message) = (waiting.reason.as_deref()?, waiting.message.as_deref().unwrap_or_default());
        Some(format!("{reason} {message}").trim_end().to_owned())
    };
    let unscheduled = || {
        let mut conditions = status.conditions.iter().flatten();
        let condition =
            conditions.find(|condition| condition.type_ == "PodScheduled" && condition.status == "False");
        condition?.message.clone()
    };
    ended.or_else(waits).or_else(unscheduled)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn pod(status: &Value) -> Pod {
        serde_json::from_value(json!({"status": status})).unwrap()
    }

    #[test]
    fn the_message_explains_why_a_pod_failed_or_does_not_start() {
        let ended = |code: i32, message: &str, reason: &str| {
            json!({"name": "c", "image": "", "imageID": "", "ready": false, "restartCount": 0,
                "state": {"terminated": {"exitCode": code, "message": message, "reason": reason}}})
        };
        let waits = |reason: &str, message: &str| {
            json!({"name": "c", "image": "", "imageID": "", "ready": false, "restartCount": 0,
                "state": {"waiting": {"reason": reason, "message": message}}})
        };
        let unscheduled =
            json!({"conditions": [{"type": "PodScheduled", "status": "False", "message": "no node"}]});
        for (status, expected) in [
            (json!({}), None),
            (json!({"containerStatuses": [ended(1, "step: why\n", "Error")]}), Some("step: why")),
            (json!({"containerStatuses": [ended(137, "", "OOMKilled")]}), Some("OOMKilled")),
            // The second container waits for the first one.
            (
                json!({
                    "initContainerStatuses": [ended(75, "no such backup", "Error")],
                    "containerStatuses": [waits("PodInitializing", "")],
                }),
                Some("no such backup"),
            ),
            (
                json!({
                    "initContainerStatuses": [ended(0, "data", "Completed")],
                    "containerStatuses": [ended(0, "backup", "Completed")],
                }),
                Some("backup"),
            ),
            (
                json!({
                    "initContainerStatuses": [ended(0, "data", "Completed")],
                    "containerStatuses": [waits("PodInitializing", "")],
                }),
                None,
            ),
            (
                json!({"containerStatuses": [waits("CreateContainerConfigError", "secret \"s3\" not found")]}),
                Some("CreateContainerConfigError secret \"s3\" not found"),
            ),
            (json!({"containerStatuses": [waits("ContainerCreating", "")]}), None),
            (unscheduled, Some("no node")),
        ] {
            assert_eq!(message_of(&pod(&status)).as_deref(), expected, "{status}");
        }
    }
}
