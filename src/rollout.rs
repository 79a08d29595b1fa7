//! Plans the replacement and removal of instances: one at a time, so that no acknowledged write is lost.
//!
//! [`plan`] is a pure function. It gets the desired and the observed state as a [`ShardView`]. It returns at most
//! one [`RolloutStep`], and the reason for waiting if work remains. StatefulSets cannot do this: each replaces its
//! pods without regard to their roles and to the other pools of the shard.

use std::collections::BTreeMap;
use std::fmt;

use multigres_planner::Reason;

pub mod lost;
pub mod stranded;

mod plan;
mod readiness;
mod shard;
mod without_primary;

#[cfg(test)]
mod properties;

pub use plan::{obstacle, plan};
pub use readiness::ReadySince;
pub use shard::{Membership, Outdated, PodView, PoolView, ShardView};
pub use without_primary::{Leaderless, WithoutPrimary};

/// The next step, and the reason for waiting.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RolloutPlan {
    /// The next step, if there is one.
    pub step: Option<RolloutStep>,
    /// Reason why nothing else happens although work remains.
    pub wait: Option<Wait>,
    /// Replicas that are safe now for each pool's StatefulSet. Pools grow at once, but shrink by one instance at a
    /// time.
    pub replicas: BTreeMap<String, i32>,
}

/// A step, which disrupts at most one instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RolloutStep {
    /// Evicts a pod that serves, so that it is recreated from the current template.
    Evict {
        /// Name of the pod.
        pod: String,
        /// Uid of the pod.
        uid: String,
        /// Human-readable reason.
        why: String,
    },
    /// Deletes a pod that serves nothing.
    Delete {
        /// Name of the pod.
        pod: String,
        /// Uid of the pod.
        uid: String,
        /// Human-readable reason.
        why: String,
    },
    /// Removes the pooler of a dead instance from the cohort, before the instance itself is removed.
    RemoveFromCohort {
        /// Name of the pod, which may not exist.
        pod: String,
        /// Human-readable reason.
        why: String,
    },
    /// Removes the last instance of a pool.
    Remove {
        /// Name of the pool.
        pool: String,
        /// New replicas of its StatefulSet.
        replicas: i32,
        /// Human-readable reason.
        why: String,
    },
}

/// The step in the past tense, for Events and the log.
impl fmt::Display for RolloutStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Evict { pod, why, .. } => write!(f, "Evicted pod {pod}: {why}"),
            Self::Delete { pod, why, .. } => write!(f, "Deleted pod {pod}: {why}"),
            Self::RemoveFromCohort { pod, why } => write!(f, "Removed pod {pod} from the cohort: {why}"),
            Self::Remove { pool, replicas, why } => {
                write!(f, "Scaled pool {pool} down to {replicas}: {why}")
            }
        }
    }
}

/// Reason why a shard does not match its spec yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// Machine-readable reason.
    pub reason: Reason,
    /// Human-readable explanation.
    pub message: String,
}
