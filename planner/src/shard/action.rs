//! The actions on a shard, and their reasons.

use std::fmt;

use k8s_openapi::jiff::Timestamp;

use super::{BackupStep, Outdated, Pod};
use crate::roles::{HiddenFault, Vacancy};

/// An action that disrupts or occupies instances. Texts in the variants are names of pods.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Evicts or deletes a pod. Its volume stays.
    End {
        /// Name of the pod.
        pod: String,
        /// Its uid, because another pod may have the name by now.
        uid: String,
        /// The reason.
        cause: Cause,
    },
    /// Makes a standby the primary, while statements wait in the gateways.
    HandOver {
        /// The primary.
        from: String,
        /// The standby.
        to: String,
        /// The reason.
        cause: Cause,
    },
    /// Replaces a primary that does not lead.
    Elect {
        /// The state of the shard, which the election checks again.
        vacancy: Vacancy,
        /// The voter that wins unless another one has more WAL.
        to: String,
    },
    /// Repeats the election of a half-promoted instance.
    Reelect(String),
    /// Tells a standby about the primary.
    Follow(String),
    /// Adds a standby that follows to the cohort.
    Admit(String),
    /// Removes a stranded standby from the cohort. This creates a newer rule, so that it can follow again.
    Free(String),
    /// Discards the WAL of a lost instance that its primary does not have.
    Rewind(String),
    /// Removes a lost instance from the cohort, and deletes its volume and its pod.
    Recreate {
        /// Name of the pod.
        pod: String,
        /// Its uid.
        uid: String,
    },
    /// Reports that a lost instance is not recreated.
    KeepVolume {
        /// Name of the pod.
        pod: String,
        /// Reason why its volume could not be restored.
        why: String,
    },
    /// Gives PostgreSQL the changed password of the superuser, after which all pods must be replaced.
    ChangePassword,
    /// Deletes all pods that are left behind in another topology root, by name and uid. Orchestrators see only the
    /// poolers of one root, so a rollout would split the shard.
    Move(Vec<(String, String)>),
    /// Removes a dead instance from the cohort, before the instance itself is removed. Its pod may not exist.
    LeaveCohort(String),
    /// Removes the last instance of a pool.
    Shrink {
        /// Name of the pool.
        pool: String,
        /// New replicas of its StatefulSet.
        replicas: i32,
        /// Replicas in the spec.
        desired: i32,
    },
    /// Works on a requested backup.
    Backup(BackupStep),
}

/// Reason why a pod is ended, or hands over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    /// An abandoned failover left no standby that follows this primary.
    Abandoned,
    /// This primary has a fault that the orchestrators do not notice.
    Fault(HiddenFault),
    /// Its PostgreSQL accepts no connections.
    Silent,
    /// Its PostgreSQL does not run, and the shard has no primary.
    Stopped,
    /// Its pooler is deadlocked.
    Deadlocked,
    /// It is outdated.
    Outdated(Outdated),
    /// It is outdated, and serves nothing.
    Idle(Outdated),
    /// It is outdated, and a person has allowed the rollout without a primary.
    Forced,
    /// It is the primary, and its pool shrinks.
    Surplus,
    /// Its pool has left the spec, and has no StatefulSet that could remove it.
    Orphaned {
        /// Name of the pool.
        pool: String,
        /// True if it serves nothing.
        is_idle: bool,
    },
    /// It is the primary, and terminates.
    Drained,
    /// It is the primary, and a person has asked for another one at this time.
    Requested(Timestamp),
    /// It is the primary, and another pool is preferred.
    NotPreferred,
    /// It is a standby, and shares its node with another voter.
    Misplaced,
    /// It is the primary, and the archive has a later timeline, which restores would follow.
    Timeline,
    /// It is the primary, and must go for this reason, but cannot hand over.
    Unhanded(Box<Cause>),
}

/// The result of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It was carried out.
    Done,
    /// It was refused, or its result is unknown. If its pods end nevertheless, the memory notices this.
    Failed,
}

impl Action {
    pub(super) fn end(pod: &Pod, cause: Cause) -> Self {
        Self::End { pod: pod.name.clone(), uid: pod.uid.clone(), cause }
    }

    /// True if the spec asks for the action. It then needs objects that match the spec.
    pub fn is_planned(&self) -> bool {
        match self {
            Self::End { cause, .. } => !cause.deposes() && !cause.restarts(),
            Self::HandOver { cause, .. } => !cause.is_urgent(),
            Self::Move(_) | Self::LeaveCohort(_) | Self::Shrink { .. } => true,
            _ => false,
        }
    }

    /// The reason for a step of a rollout.
    pub fn why(&self) -> String {
        match self {
            Self::End { cause, .. } | Self::HandOver { cause, .. } => cause.to_string(),
            Self::LeaveCohort(_) => "it is not serving, and the spec no longer contains it".to_owned(),
            Self::Shrink { pool, replicas, desired } => {
                format!("pool {pool} has {} instances and needs only {desired}", replicas + 1)
            }
            Self::Move(_) => "its shard moves to other gateways".to_owned(),
            _ => String::new(),
        }
    }

    /// Uids of the pods that the action ends.
    pub(super) fn ended(&self) -> Vec<&String> {
        match self {
            Self::End { uid, .. } | Self::Recreate { uid, .. } => vec![uid],
            Self::Move(pods) => pods.iter().map(|(_, uid)| uid).collect(),
            _ => Vec::new(),
        }
    }
}

impl Cause {
    /// True if the pod serves nothing, so that it is deleted. Others are evicted, which respects disruption budgets.
    pub fn is_idle(&self) -> bool {
        matches!(self, Self::Idle(_) | Self::Orphaned { is_idle: true, .. })
    }

    /// True if a faulty primary makes way. It is deleted if a budget refuses, because budgets count ready pods, and
    /// PostgreSQL of a stranded standby is often down.
    pub fn deposes(&self) -> bool {
        matches!(self, Self::Abandoned | Self::Fault(_))
    }

    /// True if a handover cannot wait, because the primary serves no writes, or soon will not.
    pub(super) fn is_urgent(&self) -> bool {
        *self == Self::Drained || self.deposes()
    }

    /// True if a lost instance gets a new pod.
    pub fn restarts(&self) -> bool {
        matches!(self, Self::Silent | Self::Stopped | Self::Deadlocked)
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Abandoned => {
                "an abandoned failover left no standby that follows it, and no write is acknowledged"
            }
            Self::Fault(HiddenFault::FullVolume) => {
                "its data volume is full, and PostgreSQL opens no session; request a larger volume"
            }
            Self::Fault(HiddenFault::UnfinishedPromotion) => {
                "its promotion or switchover did not finish, and its pooler refuses queries"
            }
            Self::Silent => {
                "its PostgreSQL has accepted no connections for a minute, while all other instances do"
            }
            Self::Stopped => "its PostgreSQL has not run for a minute, and without it no primary is elected",
            Self::Deadlocked => "its pooler is deadlocked, and does nothing until it is restarted",
            Self::Outdated(Outdated::Template) => "its template has changed",
            Self::Outdated(Outdated::Role) => "it was started before its data had the role of the poolers",
            Self::Outdated(Outdated::Image(container)) => {
                return write!(f, "the image of its container {container} was changed by somebody else");
            }
            Self::Idle(why) => return write!(f, "it is not serving, and {}", Self::Outdated(why.clone())),
            Self::Forced => {
                "it is outdated, no primary is known, and spec.forceRolloutAt allows the replacement"
            }
            Self::Surplus => "the pool shrinks, so another instance must become primary first",
            Self::Drained => "it terminates",
            Self::Requested(_) => "a switchover was requested",
            Self::NotPreferred => "another pool is preferred for the primary",
            Self::Misplaced => "it shares its node with another voter",
            Self::Timeline => {
                "restores would follow the timeline of an abandoned promotion, until a later one begins"
            }
            Self::Unhanded(cause) => {
                return write!(f, "{cause}; no switchover is possible, so statements may fail");
            }
            Self::Orphaned { pool, .. } => {
                return write!(
                    f,
                    "pool {pool} was removed from the spec, and its StatefulSet no longer exists"
                );
            }
        })
    }
}
