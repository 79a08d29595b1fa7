//! Finds the problems of a cluster. Pure.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt;
use multigres_crds::v1alpha1::{
    CERTIFICATE_EXPIRING, COLLATION_CHANGED, CONNECTIONS_FILLING, DEPENDS_ON_ONE_NODE, LONG_TRANSACTION,
    PARAMETERS_OVERRIDDEN, PASSWORD_IS_HASH, POSTGRES_CRASHED, READ_ONLY, READY, SHARED_GATEWAYS, STALLED,
    STANDBY_BEHIND, SUBSCRIPTIONS_AT_RISK, VERSION_MISMATCH, VOLUME_FILLING, WRAPAROUND_RISK, condition,
};
use serde::Serialize;

use super::objects::Objects;
use crate::cli::ctl::pods::containers;

/// Something that is wrong.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Problem {
    /// Reason of the condition, as `docs/status.md` explains it, or Kubernetes' own reason for a pod.
    pub reason: String,
    pub message: String,
}

/// Conditions of a cluster, with the statuses that mean a problem. The most important ones are first.
const OF_CLUSTER: [(&str, &[&str]); 20] = [
    (SHARED_GATEWAYS, &["True"]),
    (STALLED, &["True"]),
    (READY, &["False", "Unknown"]),
    ("TurndownBlocked", &["True"]),
    ("BackedUp", &["False"]),
    (POSTGRES_CRASHED, &["True"]),
    (WRAPAROUND_RISK, &["True"]),
    (READ_ONLY, &["True"]),
    (CONNECTIONS_FILLING, &["True"]),
    (STANDBY_BEHIND, &["True"]),
    (LONG_TRANSACTION, &["True"]),
    (DEPENDS_ON_ONE_NODE, &["True"]),
    (CERTIFICATE_EXPIRING, &["True"]),
    (VERSION_MISMATCH, &["True"]),
    (COLLATION_CHANGED, &["True"]),
    (PASSWORD_IS_HASH, &["True"]),
    (PARAMETERS_OVERRIDDEN, &["True"]),
    (SUBSCRIPTIONS_AT_RISK, &["True"]),
    (VOLUME_FILLING, &["True"]),
    ("Paused", &["True"]),
];
/// Conditions of a shard, with the statuses that mean a problem.
const OF_SHARD: [(&str, &[&str]); 4] = [
    (STALLED, &["True"]),
    (READY, &["False", "Unknown"]),
    ("ImmutableField", &["True"]),
    ("ImageRewritten", &["True"]),
];

/// Reasons why a container waits although nothing is wrong.
const STARTING: [&str; 2] = ["ContainerCreating", "PodInitializing"];

/// All problems, the most important first. Problems of children that the cluster reports too are not repeated.
pub fn of(objects: &Objects) -> Vec<Problem> {
    let cluster = &objects.cluster;
    let status = cluster.status.as_ref();
    let mut problems = Vec::new();
    if status.and_then(|status| status.observed_generation) != cluster.metadata.generation {
        let message = "The operator has not reconciled the current spec yet. If this persists, check that the \
                       operator is running.";
        problems.push(Problem { reason: "Reconciling".to_owned(), message: message.to_owned() });
    }
    let conditions = status.map_or(&[][..], |status| &status.conditions);
    problems.extend(of_conditions(conditions, &OF_CLUSTER, ""));
    for shard in &objects.shards {
        let about = format!("MultiShard {}: ", shard.name_any());
        let conditions = shard.status.as_ref().map_or(&[][..], |status| &status.conditions);
        problems.extend(of_conditions(conditions, &OF_SHARD, &about));
    }
    problems.extend(objects.pods.iter().flatten().flat_map(of_pod));
    let mut messages = BTreeSet::new();
    problems.retain(|problem| messages.insert(problem.message.clone()));
    problems
}

/// The conditions with one of these statuses, as problems. `about` precedes their messages.
fn of_conditions(conditions: &[Condition], bad: &[(&str, &[&str])], about: &str) -> Vec<Problem> {
    let find = |(type_, statuses): &(&str, &[&str])| {
        let condition = condition(conditions, type_)?;
        let is_bad = statuses.contains(&condition.status.as_str());
        is_bad.then(|| Problem {
            reason: condition.reason.clone(),
            message: format!("{about}{}", condition.message),
        })
    };
    bad.iter().filter_map(find).collect()
}

/// Containers that cannot start, and a pod that no node can take.
fn of_pod(pod: &Pod) -> Vec<Problem> {
    let name = pod.name_any();
    let conditions = pod.status.as_ref().and_then(|status| status.conditions.as_ref());
    let unscheduled = conditions
        .into_iter()
        .flatten()
        .find(|condition| condition.type_ == "PodScheduled" && condition.status == "False");
    let unscheduled = unscheduled.map(|condition| Problem {
        reason: condition.reason.clone().unwrap_or_default(),
        message: format!("Pod {name}: {}", condition.message.as_deref().unwrap_or("no node can take it")),
    });
    let waits = containers(pod).filter_map(|container| {
        let waiting = container.state.as_ref()?.waiting.as_ref()?;
        let reason = waiting.reason.as_deref().filter(|reason| !STARTING.contains(reason))?;
        let why = waiting.message.as_deref().unwrap_or(reason);
        let message = format!("Pod {name}: container {}: {why}", container.name);
        Some(Problem { reason: reason.to_owned(), message })
    });
    unscheduled.into_iter().chain(waits).collect()
}
