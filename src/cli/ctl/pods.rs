//! Facts about pods that several commands need. Pure.

use k8s_openapi::api::core::v1::{ContainerStatus, Pod};
use multigres_crds::names;
use multigres_crds::v1alpha1::{MultiShardSpec, RolloutStatus, ShardPool};

/// States of all containers, init containers first.
pub fn containers(pod: &Pod) -> impl Iterator<Item = &ContainerStatus> {
    let status = pod.status.as_ref();
    let init = status.and_then(|status| status.init_container_statuses.as_ref());
    let others = status.and_then(|status| status.container_statuses.as_ref());
    init.into_iter().chain(others).flatten()
}

/// True if a pod has the condition `Ready`.
pub fn is_ready(pod: &Pod) -> bool {
    let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    conditions.any(|one| one.type_ == "Ready" && one.status == "True")
}

/// Progress of a rollout, and the reason why it waits.
pub fn rollout_progress(rollout: &RolloutStatus) -> String {
    let RolloutStatus { updated, total, waiting_for } = rollout;
    let waits = waiting_for.as_ref().map(|why| format!("; the next step waits: {why}"));
    format!("{updated} of {total} pods are up to date{}", waits.unwrap_or_default())
}

/// The instances that a shard's spec asks for, each with its pool.
pub fn instances(shard: &MultiShardSpec) -> impl Iterator<Item = (String, &ShardPool)> {
    shard.pools.iter().flat_map(move |pool| {
        let set = shard.names().pool(&pool.name);
        (0..pool.replicas).map(move |ordinal| (names::instance(&set, ordinal), pool))
    })
}
