//! Explains why a pod does not start: Kubernetes' own reason, and a remedy.

#[cfg(test)]
mod tests;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::{ContainerStateWaiting, Event, Pod};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use multigres_crds::labels;
use multigres_planner::Reason;
use multigres_webhooks::knowledge::lookup::Claim;

use super::Trouble;
use crate::build::data_claim_name;

use crate::build::agent;
use crate::observe::NO_IMAGE;

/// Longest text of Kubernetes that is quoted, in characters.
const LONGEST_CAUSE: usize = 600;

/// Words in the API server's refusal of a pod, and the remedy.
const REFUSALS: [(&[&str], &str); 6] = [
    (&["exceeded quota"], "Raise the ResourceQuota, or lower the resources in the spec"),
    (&["failed quota"], "Set these resources in the spec, or add a LimitRange with defaults"),
    (&["usage per", "ratio per"], "Set resources in the spec that the LimitRange allows"),
    (&["security context constraint"], "On OpenShift, set assignedUserIds: true"),
    (&["PodSecurity"], "Let the security policy admit the pod; see docs/platforms.md"),
    (&["service account"], "Create the ServiceAccount, or correct serviceAccountName"),
];

/// Words in the reasons of the scheduler for a node that cannot use a volume.
const VOLUME_ELSEWHERE: [&str; 2] = ["volume node affinity conflict", "PersistentVolume's node affinity"];

const FITTING_NODE: &str = "Add or uncordon a node that fits, or change resources or placement in the spec";

/// Something that keeps a pod from starting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// Time since which the pod waits.
    pub since: Timestamp,
    /// The cause, and what to do about it.
    pub trouble: Trouble,
}

impl Obstacle {
    fn new(since: Timestamp, problem: &str, cause: &str, remedy: &str) -> Self {
        let cause: String = cause.trim().trim_end_matches('.').chars().take(LONGEST_CAUSE).collect();
        Self {
            since,
            trouble: Trouble::lasting(Reason::PodCannotStart, format!("{problem}: {cause}. {remedy}.")),
        }
    }

    /// The same obstacle, if it may pass without a person: an autoscaler adds a node, or a drain ends.
    fn passing(self) -> Self {
        Self { trouble: Trouble { lasting: false, ..self.trouble }, ..self }
    }
}

/// The refusal of a Deployment's pod.
pub fn of_deployment(deployment: &Deployment) -> Option<Obstacle> {
    let mut conditions = deployment.status.as_ref()?.conditions.iter().flatten();
    let failure = conditions.find(|one| one.type_ == "ReplicaFailure" && one.status == "True")?;
    let workload = format!("Deployment {}", deployment.name_any());
    Some(refusal(&workload, failure.last_transition_time.as_ref()?.0, failure.message.as_deref()?))
}

/// The refusal of a pod or claim of a StatefulSet or a Job, if that is the newest of its Events.
pub fn of_events(workload: &str, events: &[Event]) -> Option<Obstacle> {
    let event = newest(events.iter()).filter(|event| event.reason.as_deref() == Some("FailedCreate"))?;
    let since = event.metadata.creation_timestamp.as_ref()?.0;
    Some(refusal(workload, since, event.message.as_deref()?))
}

fn refusal(workload: &str, since: Timestamp, cause: &str) -> Obstacle {
    let known = REFUSALS.iter().find(|(words, _)| words.iter().any(|word| cause.contains(word)));
    let remedy = known.map_or("Remove the cause; Kubernetes tries again", |(_, remedy)| remedy);
    Obstacle::new(since, &format!("Kubernetes refuses a pod of {workload}"), cause, remedy)
}

/// Names of the claims that a pod uses.
pub fn claims_of(pod: &Pod) -> impl Iterator<Item = &str> {
    let volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
    volumes.filter_map(|volume| Some(volume.persistent_volume_claim.as_ref()?.claim_name.as_str()))
}

/// The reason why a claim of a pod is not bound. None if the claim only waits for the pod to get a node.
pub fn of_claim(claim: &Claim, pod: &Pod, events: &[Event]) -> Option<Obstacle> {
    let warning =
        newest(events.iter().filter(|event| is_warning(event))).and_then(|event| event.message.clone());
    let unserved = || {
        let modes: Vec<&str> = claim.access_modes.iter().map(|mode| mode.as_str()).collect();
        let class = claim.storage_class.as_deref().unwrap_or_default();
        let waits = unscheduled(pod)?.contains("unbound immediate");
        waits.then(|| format!("no {} volume of class {class:?} exists", modes.join(", ")))
    };
    let problem = format!("PVC {} of pod {} is not bound", claim.name, pod.name_any());
    let remedy = "Provide such a volume, or set other accessModes or another storageClassName in the spec: the operator \
                  then replaces the PVC";
    Some(Obstacle::new(claim.created?, &problem, &warning.or_else(unserved)?, remedy))
}

/// True if the pod has a node, but no container has started. Only its Events say why.
pub fn is_being_prepared(pod: &Pod) -> bool {
    if pod.status.as_ref().is_some_and(|status| status.phase.as_deref() == Some("Failed")) {
        return false;
    }
    let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    conditions.any(|one| one.type_ == "PodReadyToStartContainers" && one.status == "False")
}

/// The reason why a pod gets no node, or why its node does not start it.
pub fn of_pod(pod: &Pod, events: &[Event]) -> Option<Obstacle> {
    let (name, since) = (pod.name_any(), pod.creation_timestamp()?.0);
    if let Some(cause) = unscheduled(pod) {
        let problem = format!("Pod {name} cannot be scheduled");
        return Some(Obstacle::new(since, &problem, cause, &scheduling_remedy(pod, cause)).passing());
    }
    let problem = format!("Pod {name} cannot start");
    let of_container = waiting(pod).find_map(|(container, waiting)| {
        let remedy = match waiting.reason.as_deref()? {
            reason if NO_IMAGE.contains(&reason) && container == agent::INSTALL => {
                "Pods copy a program from the operator's image. Name a Secret for its registry in imagePullSecrets of the cluster"
            }
            reason if NO_IMAGE.contains(&reason) => "Correct the image in the spec, or set imagePullSecrets",
            "CreateContainerConfigError" => "Provide what the container needs",
            _ => return None,
        };
        Some(Obstacle::new(
            since,
            &problem,
            waiting.message.as_deref().or(waiting.reason.as_deref())?,
            remedy,
        ))
    });
    let of_node = || {
        let cause = newest(events.iter()).filter(|event| is_warning(event))?.message.as_deref()?;
        let remedy = if cause.contains("Multi-Attach") {
            "The pod starts once no pod of another node uses the volume"
        } else {
            "Remove the cause; the node tries again"
        };
        Some(Obstacle::new(since, &problem, cause, remedy).passing())
    };
    of_container.or_else(of_node)
}

/// The operator has given the pods names that do not resolve.
pub fn of_domain(configured: &str, actual: &str, since: Timestamp) -> Obstacle {
    let cause = format!("the DNS domain of Kubernetes is {actual}, not {configured}");
    let remedy = format!("Set clusterDomain of the operator's chart to {actual}");
    Obstacle::new(since, "The pods cannot find each other", &cause, &remedy)
}

/// The scheduler's reasons, if no node fits the pod. Later sentences are about preemption.
fn unscheduled(pod: &Pod) -> Option<&str> {
    let mut conditions = pod.status.as_ref()?.conditions.iter().flatten();
    let condition = conditions.find(|one| one.type_ == "PodScheduled" && one.status == "False")?;
    condition.message.as_deref()?.split(". ").next()
}

/// The scheduler sums up the reasons of all nodes. Nodes in other zones cannot use a healthy volume either, so a volume
/// may be lost only if no node has another reason.
fn scheduling_remedy(pod: &Pod, cause: &str) -> String {
    let is_about_volume = |reason: &str| VOLUME_ELSEWHERE.iter().any(|words| reason.contains(words));
    let data = data_claim_name(&pod.name_any());
    if cause.contains("were unschedulable") && shares_a_node(pod) {
        "All instances of the shard share a node, because only one can mount their backup volume. A drain of it waits until \
         you uncordon it, or delete the other instances' pods, which stops writes until all run again"
            .to_owned()
    } else if cause.split(", ").all(is_about_volume) && claims_of(pod).any(|claim| claim == data) {
        format!(
            "Bring the node of its volumes back. Only if the volume of PVC {data} is lost for good, delete this PVC \
             and then the pod"
        )
    } else if is_about_volume(cause) {
        format!(
            "{FITTING_NODE}. If the node of its volume is gone for good, run kubectl multigres replace-lost"
        )
    } else {
        FITTING_NODE.to_owned()
    }
}

/// True if the pod must run beside the other instances of its shard.
pub fn shares_a_node(pod: &Pod) -> bool {
    let affinity = pod.spec.as_ref().and_then(|spec| spec.affinity.as_ref()?.pod_affinity.as_ref());
    let terms =
        affinity.iter().flat_map(|affinity| &affinity.required_during_scheduling_ignored_during_execution);
    let mut selectors =
        terms.flatten().filter_map(|term| term.label_selector.as_ref()?.match_labels.as_ref());
    selectors.any(|selector| selector.contains_key(labels::SHARD))
}

/// The containers of a pod whose image cannot be pulled.
pub fn without_image(pod: &Pod) -> impl Iterator<Item = &str> {
    let lacks_it =
        |state: &ContainerStateWaiting| state.reason.as_deref().is_some_and(|it| NO_IMAGE.contains(&it));
    waiting(pod).filter(move |(_, state)| lacks_it(state)).map(|(name, _)| name)
}

fn waiting(pod: &Pod) -> impl Iterator<Item = (&str, &ContainerStateWaiting)> {
    let lists =
        pod.status.iter().flat_map(|status| [&status.init_container_statuses, &status.container_statuses]);
    lists.flatten().flatten().filter_map(|it| Some((it.name.as_str(), it.state.as_ref()?.waiting.as_ref()?)))
}

fn is_warning(event: &Event) -> bool {
    event.type_.as_deref() == Some("Warning")
}

/// Times are in seconds, so a warning wins a tie.
fn newest<'e>(events: impl Iterator<Item = &'e Event>) -> Option<&'e Event> {
    events.max_by_key(|event| (event.last_timestamp.as_ref(), is_warning(event)))
}
