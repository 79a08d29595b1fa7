//! Projection of a pod.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use k8s_openapi::jiff::Timestamp;
use serde_json::Value;

use super::autoscalers::Autoscalers;
use super::placement::PodPlacement;
use crate::build::{CHECK_INITDB, ROOT_FLAG, agent, internal_tls, renewed};

/// The containers that serve: the first one runs PostgreSQL, and clients and standbys connect through the second.
/// Other containers, such as an exporter or an injected sidecar, may fail without affecting clients.
const SERVING: [&str; 2] = ["pgctld", "multipooler"];

/// The init containers that prepare the image of PostgreSQL. They fail if an image does not meet the requirements.
const PREPARING: [&str; 3] = ["install-pgctld", "check-image", CHECK_INITDB];
/// The init container that checks the bucket of a new shard.
const CHECK_BUCKET: &str = "check-bucket";
/// The init container that copies the data of a new instance.
pub const COPY_DATA: &str = "copy-data";

/// The reasons for which a container waits without its image.
pub const NO_IMAGE: [&str; 4] = ["ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull"];

/// The label in which a StatefulSet stores the name of each pod.
const POD_NAME: &str = "statefulset.kubernetes.io/pod-name";

/// The projection of a pod, in addition to that of every object.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct Instance {
    /// Time at which the pod was created.
    pub created: Option<Timestamp>,
    /// True if the pod is ready.
    pub ready: bool,
    /// Time of the last change of its readiness.
    pub since: Option<Timestamp>,
    /// True if both serving containers run ([`SERVING`]). A pod whose node is disconnected still runs.
    pub running: bool,
    /// Its address. None once the pod has ended, because another pod can then get it.
    pub ip: Option<IpAddr>,
    /// The node of the pod.
    pub placement: PodPlacement,
    /// True if both serving containers are ready, even if others are not.
    pub serving: bool,
    /// True if the label [`POD_NAME`] names this pod. A copy made by `kubectl debug` has the name of the original.
    pub has_own_name_label: bool,
    /// The images of its containers, by name.
    pub images: BTreeMap<String, String>,
    /// Containers whose image was changed after the pod was created.
    pub edited: BTreeSet<String>,
    /// Version of the password Secret for which the pod was created.
    pub password_version: Option<String>,
    /// The topology root in which its pooler registers.
    pub root: Option<String>,
    /// True if it lacks the certificate of the components.
    pub is_plain: bool,
    /// True while the container [`COPY_DATA`] runs.
    pub is_copying: bool,
    /// True if its node cannot pull the image with the agent.
    pub lacks_agent_image: bool,
    /// The check that keeps the pod from starting.
    pub failed_check: Option<FailedCheck>,
    /// The time at which the container of PostgreSQL was last killed for its memory.
    pub killed_for_memory: Option<Timestamp>,
    /// The image of that container, by its digest.
    pub image_id: Option<String>,
    /// What it asks of autoscalers.
    pub autoscalers: Autoscalers,
}

/// The failure of one of the operator's init containers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FailedCheck {
    /// An image cannot be used.
    Image {
        /// The image.
        image: String,
        /// The requirement that it does not meet.
        why: String,
    },
    /// An image sorts text in another order than the indexes.
    Order {
        /// The image.
        image: String,
        /// The versions that differ.
        why: String,
    },
    /// The data cannot be copied from the repository.
    Copy {
        /// The problem, and what to do about it.
        why: String,
    },
    /// The bucket for the backups cannot be used.
    Bucket {
        /// The problem, and what to do about it.
        why: String,
    },
}

impl Instance {
    /// Projects a pod as the API server has it.
    pub(super) fn project(pod: &Value) -> Self {
        let image = |container: &Value| {
            let (name, image) = (container["name"].as_str()?, container["image"].as_str()?);
            Some((name.to_owned(), image.to_owned()))
        };
        let mut images: BTreeMap<_, _> =
            both(&pod["spec"], ["containers", "initContainers"]).filter_map(image).collect();
        let mut managers = pod["metadata"]["managedFields"].as_array().into_iter().flatten();
        // The operator has given it the same agent from another image.
        if managers.any(|entry| entry["manager"] == agent::LENDER) {
            images.remove(agent::INSTALL);
        }
        let readiness = readiness(pod);
        let has_ended = matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed"));
        let server = init_containers(pod).find(|it| it["name"] == SERVING[0]).unwrap_or(&Value::Null);
        let ends = ["state", "lastState"].map(|state| &server[state]["terminated"]);
        let killed = ends.into_iter().find(|end| end["reason"] == "OOMKilled");
        Self {
            killed_for_memory: killed.and_then(|end| end["finishedAt"].as_str()?.parse().ok()),
            image_id: server["imageID"].as_str().filter(|id| id.contains('@')).map(str::to_owned),
            ip: pod["status"]["podIP"].as_str().filter(|_| !has_ended).and_then(|ip| ip.parse().ok()),
            created: pod["metadata"]["creationTimestamp"].as_str().and_then(|time| time.parse().ok()),
            ready: readiness["status"] == "True",
            since: readiness["lastTransitionTime"].as_str().and_then(|time| time.parse().ok()),
            running: serving_containers(pod, |status| status["state"].get("running").is_some()),
            serving: is_serving(pod),
            has_own_name_label: has_own_name_label(pod),
            placement: PodPlacement::project(pod),
            is_copying: init_containers(pod).any(is_copying),
            lacks_agent_image: init_containers(pod).any(|it| {
                it["name"] == agent::INSTALL
                    && NO_IMAGE.iter().any(|why| it["state"]["waiting"]["reason"] == *why)
            }),
            failed_check: failed_check(pod, &images),
            images,
            edited: edited(pod),
            root: root(pod),
            is_plain: !pod["spec"]["volumes"]
                .as_array()
                .into_iter()
                .flatten()
                .any(|it| it["name"] == internal_tls::VOLUME),
            autoscalers: Autoscalers::project(&pod["metadata"]["annotations"]),
            password_version: pod["metadata"]["annotations"][renewed::PASSWORD].as_str().map(str::to_owned),
        }
    }
}

fn root(pod: &Value) -> Option<String> {
    let containers = pod["spec"]["containers"].as_array()?;
    let mut args = containers.iter().filter_map(|container| container["args"].as_array()).flatten();
    args.find_map(|arg| arg.as_str()?.strip_prefix(ROOT_FLAG)).map(str::to_owned)
}

/// The items of both lists.
fn both<'a>(object: &'a Value, lists: [&str; 2]) -> impl Iterator<Item = &'a Value> {
    lists.into_iter().filter_map(|list| object[list].as_array()).flatten()
}

/// The condition `Ready` of a pod. Null if there is none yet.
fn readiness(pod: &Value) -> &Value {
    condition(pod, "Ready")
}

fn condition<'a>(pod: &'a Value, kind: &str) -> &'a Value {
    let mut conditions = pod["status"]["conditions"].as_array().into_iter().flatten();
    conditions.find(|condition| condition["type"] == kind).unwrap_or(&Value::Null)
}

/// True if each serving container has a status that satisfies a condition.
fn serving_containers(pod: &Value, is_met: impl Fn(&Value) -> bool) -> bool {
    let lists = ["containerStatuses", "initContainerStatuses"];
    let status = |name: &str| both(&pod["status"], lists).find(|status| status["name"] == name);
    SERVING.into_iter().all(|name| status(name).is_some_and(&is_met))
}

/// True if the pod is ready, or if the kubelet reports that only other containers are not ready. For a pod on a
/// lost node, the node controller sets `Ready` to false but does not change the kubelet's `ContainersReady`.
fn is_serving(pod: &Value) -> bool {
    let by_kubelet = condition(pod, "ContainersReady")["status"] == "False";
    readiness(pod)["status"] == "True"
        || (by_kubelet && serving_containers(pod, |status| status["ready"] == true))
}

fn init_containers(pod: &Value) -> impl Iterator<Item = &Value> {
    pod["status"]["initContainerStatuses"].as_array().into_iter().flatten()
}

fn is_copying(container: &Value) -> bool {
    container["name"] == COPY_DATA && container["state"].get("running").is_some()
}

/// The first check that has failed. While the kubelet tries it again, the message is that of the last attempt.
fn failed_check(pod: &Value, images: &BTreeMap<String, String>) -> Option<FailedCheck> {
    // Another attempt at a copy can take hours.
    init_containers(pod).filter(|status| !is_copying(status)).find_map(|status| {
        let ended = ["state", "lastState"].iter().find_map(|state| status[*state].get("terminated"))?;
        let message = ended["message"].as_str().filter(|_| ended["exitCode"] != 0)?.trim();
        let why = (!message.is_empty()).then(|| message.to_owned())?;
        match status["name"].as_str()? {
            CHECK_BUCKET => Some(FailedCheck::Bucket { why }),
            COPY_DATA if ended["exitCode"] == multigres_agent::OTHER_ORDER => {
                Some(FailedCheck::Order { image: images.get(COPY_DATA)?.clone(), why })
            }
            COPY_DATA => Some(FailedCheck::Copy { why }),
            name if PREPARING.contains(&name) => {
                Some(FailedCheck::Image { image: images.get(name)?.clone(), why })
            }
            _ => None,
        }
    })
}

fn has_own_name_label(pod: &Value) -> bool {
    let metadata = &pod["metadata"];
    metadata["name"].is_string() && metadata["labels"][POD_NAME] == metadata["name"]
}

/// Finds images that were changed after the pod was created. The field manager that created the pod owns all of its
/// fields, including those that webhooks changed during creation. If another manager owns an image, it was changed
/// later.
fn edited(pod: &Value) -> BTreeSet<String> {
    let mut edited = BTreeSet::new();
    for entry in pod["metadata"]["managedFields"].as_array().into_iter().flatten() {
        let spec = &entry["fieldsV1"]["f:spec"];
        // Only the creator of a pod owns this field.
        if spec.get("f:restartPolicy").is_some() {
            continue;
        }
        for list in ["f:containers", "f:initContainers"] {
            for (key, fields) in spec[list].as_object().into_iter().flatten() {
                if fields.get("f:image").is_some() {
                    edited.extend(container_of(key));
                }
            }
        }
    }
    edited
}

/// Extracts the name from `k:{"name":"…"}`.
fn container_of(key: &str) -> Option<String> {
    let key: Value = serde_json::from_str(key.strip_prefix("k:")?).ok()?;
    Some(key["name"].as_str()?.to_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_last_words_of_a_failed_init_container_name_its_check() {
        let why = || "no".to_owned();
        for (name, code, expected) in [
            ("check-image", 75, Some(FailedCheck::Image { image: "postgres".to_owned(), why: why() })),
            ("check-bucket", 1, Some(FailedCheck::Bucket { why: why() })),
            ("copy-data", 1, Some(FailedCheck::Copy { why: why() })),
            ("copy-data", 0, None),
        ] {
            let state = json!({ "terminated": { "exitCode": code, "message": "no\n" } });
            let pod = json!({
                "spec": { "initContainers": [{ "name": name, "image": "postgres" }] },
                "status": { "initContainerStatuses": [{ "name": name, "state": state }] },
            });
            assert_eq!(Instance::project(&pod).failed_check, expected);
        }
    }

    #[test]
    fn the_time_of_readiness_is_read_from_the_condition() {
        let at = "2026-01-01T00:00:00Z";
        let condition = json!({ "type": "Ready", "status": "True", "lastTransitionTime": at });
        let pod = Instance::project(&json!({ "status": { "conditions": [condition] } }));
        assert_eq!((pod.ready, pod.since), (true, at.parse().ok()));
        assert_eq!(Instance::project(&json!({})).since, None);
    }

    /// A pod with these states and readiness values of its containers.
    fn pod(ready: [&str; 2], containers: &[(&str, Value, bool)], init: &[(&str, Value, bool)]) -> Instance {
        let statuses = |containers: &[(&str, Value, bool)]| -> Value {
            let status = |(name, state, ready): &(&str, Value, bool)| json!({ "name": name, "state": state, "ready": ready });
            containers.iter().map(status).collect()
        };
        let conditions: Vec<Value> = ["Ready", "ContainersReady"]
            .into_iter()
            .zip(ready)
            .map(|(kind, status)| json!({ "type": kind, "status": status }))
            .collect();
        Instance::project(&json!({ "status": {
            "conditions": conditions,
            "containerStatuses": statuses(containers), "initContainerStatuses": statuses(init),
        }}))
    }

    #[test]
    fn only_containers_that_serve_decide_if_a_pod_serves() {
        let running = || json!({ "running": {} });
        let waiting = || json!({ "waiting": { "reason": "ImagePullBackOff" } });
        let ended = || json!({ "terminated": { "exitCode": 0 } });
        // States of the pooler, the exporter, PostgreSQL and an injected init container; then the expected values of
        // `running` and `serving`.
        for (pooler, exporter, postgres, injected, expected) in [
            ((running(), true), (running(), true), (running(), true), ended(), (true, true)),
            ((running(), true), (waiting(), false), (running(), true), ended(), (true, true)),
            ((running(), true), (running(), true), (running(), false), ended(), (true, false)),
            ((waiting(), false), (running(), true), (running(), true), ended(), (false, false)),
            ((running(), false), (running(), true), (waiting(), false), ended(), (false, false)),
            ((running(), false), (running(), true), (ended(), false), running(), (false, false)),
        ] {
            let containers =
                [("multipooler", pooler.0, pooler.1), ("postgres-exporter", exporter.0, exporter.1)];
            let init = [("istio-init", injected, true), ("pgctld", postgres.0, postgres.1)];
            let seen = pod(["False", "False"], &containers, &init);
            assert_eq!((seen.running, seen.serving), expected, "{containers:?} {init:?}");
        }
        // A pod that no node has accepted yet.
        assert!(!Instance::project(&json!({ "status": {} })).running);
    }

    #[test]
    fn a_missing_program_is_found_in_the_termination_message() {
        let ended =
            |code: i32, message: &str| json!({ "terminated": { "exitCode": code, "message": message } });
        let (running, waiting) =
            (json!({ "running": {} }), json!({ "waiting": { "reason": "CrashLoopBackOff" } }));
        let lacking = ended(75, "it lacks psql\n");
        let image = || Some(FailedCheck::Image { image: "postgres:15".into(), why: "it lacks psql".into() });
        for (name, state, last, expected) in [
            ("check-bucket", &ended(1, "403"), json!({}), Some(FailedCheck::Bucket { why: "403".into() })),
            ("copy-data", &waiting, ended(1, "403"), Some(FailedCheck::Copy { why: "403".into() })),
            ("copy-data", &running, ended(1, "403"), None),
            ("check-image", &lacking, json!({}), image()),
            ("check-image", &waiting, lacking.clone(), image()),
            ("check-image", &running, lacking.clone(), image()),
            ("check-image", &ended(0, ""), lacking.clone(), None),
            ("check-image", &running, json!({}), None),
            // The container was killed and left no message.
            ("check-image", &ended(137, ""), json!({}), None),
            ("istio-init", &lacking, json!({}), None),
        ] {
            let status = json!({ "name": name, "state": state, "lastState": last });
            let seen = Instance::project(&json!({
                "spec": { "initContainers": [{ "name": name, "image": "postgres:15" }] },
                "status": { "initContainerStatuses": [status] },
            }));
            assert_eq!(seen.failed_check, expected, "{status}");
        }
    }

    #[test]
    fn a_pod_on_a_lost_node_does_not_serve() {
        let containers = [("multipooler", json!({ "running": {} }), true)];
        let init = [("pgctld", json!({ "running": {} }), true)];
        for (ready, serving) in
            [(["True", "True"], true), (["False", "True"], false), (["False", "False"], true)]
        {
            let seen = pod(ready, &containers, &init);
            assert_eq!((seen.running, seen.serving), (true, serving), "{ready:?}");
        }
    }

    #[test]
    fn a_copied_pod_is_recognized_by_its_name_label() {
        let named = |label: &str| {
            let metadata = json!({ "name": "a-0", "labels": { POD_NAME: label } });
            Instance::project(&json!({ "metadata": metadata })).has_own_name_label
        };
        assert!(named("a-0"));
        assert!(!named("a-1"));
        assert!(!Instance::project(&json!({})).has_own_name_label);
    }

    #[test]
    fn an_edited_image_is_recognized_by_its_field_manager() {
        let owner = |maker: bool| {
            let mut spec = json!({ "f:containers": { "k:{\"name\":\"multipooler\"}": { "f:image": {} } } });
            if maker {
                spec["f:restartPolicy"] = json!({});
            }
            json!({ "fieldsV1": { "f:spec": spec } })
        };
        let pod = |entries: &[Value]| Instance::project(&json!({ "metadata": { "managedFields": entries } }));
        assert!(pod(&[owner(true)]).edited.is_empty());
        assert!(pod(&[owner(true), owner(false)]).edited.contains("multipooler"));
        assert!(pod(&[owner(true), json!({ "fieldsV1": { "f:status": {} } })]).edited.is_empty());
    }
}
