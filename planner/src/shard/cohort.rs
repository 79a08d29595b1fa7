//! Removes members from the cohort that would be missing in an election.

use multigres_crds::v1alpha1::Truth;

use super::{Action, Pod, Purpose, ShardMemory, ShardState, may_go};
use crate::roles::{PoolerId, PoolerState};

/// A pooler that will not return, by the name of its pod. Only the operator knows this.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Departure {
    /// Its pod is gone, so it leaves the cohort and the topology.
    Gone(String),
    /// It has exited, but its pod still terminates, on a lost node until a person intervenes. It keeps its record, so
    /// that the operator notices if it joins the cohort again.
    Ended(String),
    /// Its pod has registered with another id, so this one leaves the cohort and the topology.
    Former(PoolerId),
}

/// Proposes to free a standby that an abandoned failover has stranded, while the primary serves.
pub(super) fn propose(shard: &ShardState, memory: &ShardMemory) -> Option<Action> {
    let is_stranded = |(pod, member): &(&String, &PoolerState)| {
        member.in_cohort && member.abandoned && memory.faults.is_abandoned(pod, shard.now)
    };
    let (pod, _) = shard.roles.members.iter().find(is_stranded)?;
    may_go(shard, pod, Purpose::Free).ok()?;
    Some(Action::Free(pod.clone()))
}

/// The poolers of removed instances. Only a primary can remove them from the cohort.
pub(super) fn departures(shard: &ShardState) -> Vec<Departure> {
    if shard.roles.serving_writes != Truth::True {
        return Vec::new();
    }
    let expected = shard.pod_names();
    let is_unwanted = |pod: &Pod| shard.pool_of(pod).is_none_or(|pool| pod.ordinal >= pool.desired);
    let departure = |(name, member): (&String, &PoolerState)| {
        if !expected.contains(name) {
            return Some(Departure::Gone(name.clone()));
        }
        let leaves = shard.pods.iter().any(|pod| pod.name == *name && pod.terminating && is_unwanted(pod));
        // While PostgreSQL runs, orchestrators would add the pooler to the cohort again.
        (leaves && member.role.is_none() && member.in_cohort).then(|| Departure::Ended(name.clone()))
    };
    let former = shard.roles.former.iter().cloned().map(Departure::Former);
    shard.roles.members.iter().filter_map(departure).chain(former).collect()
}

/// The pods that serve and stay, but have no record in a topology that answers.
pub(super) fn unregistered(shard: &ShardState) -> Vec<String> {
    let expected = shard.pod_names();
    let stays = |pod: &&Pod| {
        pod.serving
            && expected.contains(&pod.name)
            && !pod.terminating
            && !pod.is_left_behind
            && !shard.is_leaving(pod)
    };
    let roles = &shard.roles;
    let has_answered = roles.has_all_records() && (roles.has_poolers() || roles.initialized == Truth::False);
    let lost = |pod: &&Pod| has_answered && !roles.members.contains_key(&pod.name);
    shard.pods.iter().filter(stays).filter(lost).map(|pod| pod.name.clone()).collect()
}
