//! The place of a shard's primary, and requests to move it.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{DurabilityPolicy, MultiShard, Truth};

/// The instances to which a primary returns after a failover.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PrimaryPreference {
    /// The preferred cells.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20))]
    pub cells: Vec<String>,
    /// The preferred pools. Without cells and pools, the pool in `pools[].primary` is preferred.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20))]
    pub pools: Vec<String>,
    /// Seconds for which the shard must be healthy first. They double with each move within a day. Default: 300.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 10, max = 86400))]
    pub after_seconds: Option<i32>,
}

/// A request to move the primary of one shard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Switchover {
    /// The current time. The request is carried out once, within five minutes.
    pub at: Time,
    /// The pod of the primary. Nothing happens if another pod is the primary by now.
    #[schemars(length(min = 1, max = 63))]
    pub from: String,
    /// The pod that is to become the primary. Default: the operator chooses one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub to: Option<String>,
}

/// The state of a switchover.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SwitchoverStatus {
    /// The time in the request.
    pub at: Time,
    /// True if the operator no longer works on it.
    #[serde(default)]
    pub ended: bool,
    /// Its result, or the reason why it waits.
    pub message: String,
}

/// The way of a shard from a single instance to several.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FirstStandbys {
    /// The pool of the single instance.
    pub pool: String,
    /// `Restarting`: that instance gets its new pod. `Copying`: the others copy its data. `Enlisting`: they become voters, and
    /// there is no way back. `Done`: the shard can fail over.
    pub step: FirstStandbysStep,
}

/// A step on that way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum FirstStandbysStep {
    Restarting,
    Copying,
    Enlisting,
    Done,
}

impl MultiShard {
    /// The step of a shard whose spec asks for standbys, and whose data is still that of a single instance.
    pub fn first_standbys(&self) -> Option<FirstStandbys> {
        let status =
            self.status.as_ref().filter(|_| self.spec.durability_policy == DurabilityPolicy::AtLeast2)?;
        if let Some(recorded) = &status.first_standbys {
            return Some(recorded.clone()).filter(|recorded| recorded.step != FirstStandbysStep::Done);
        }
        // No other policy allows exactly one instance.
        let mut pools = status.pools.iter().filter(|(_, pool)| pool.desired_instances > 0);
        let (name, pool) = pools.next().filter(|_| pools.next().is_none())?;
        let had_one = pool.desired_instances == 1 && status.initialized != Truth::False;
        had_one.then(|| FirstStandbys { pool: name.clone(), step: FirstStandbysStep::Restarting })
    }

    /// The pool of the only instance that has ever voted, unless others do or are about to.
    pub fn only_voter(&self) -> Option<String> {
        let recorded = self.status.as_ref().and_then(|status| status.first_standbys.clone());
        if let Some(first) = recorded.or_else(|| self.first_standbys()) {
            return (first.step < FirstStandbysStep::Enlisting).then_some(first.pool);
        }
        let pool = self.spec.voting_pools().find(|pool| pool.replicas > 0);
        pool.filter(|_| self.spec.durability_policy.is_single()).map(|pool| pool.name.clone())
    }
}
