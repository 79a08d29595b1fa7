//! The members of a managed etcd: their number, their rollouts, and the replacement of those that lost their volumes.
//!
//! A member that lost its data must not rejoin under its old identity: it would have forgotten its votes and the
//! writes that it acknowledged, so the quorum could lose them. [`Bootstrap`] therefore keeps the member out until
//! the old identity is removed and a new one without a vote is added. The new identity gets a vote once no pod
//! without data can join under it.

mod addresses;
mod bootstrap;
mod plan;
mod rollout;

pub use addresses::{Listener, readdress};
pub use bootstrap::{Bootstrap, INITIAL_CLUSTER, INITIAL_CLUSTER_STATE};
pub use plan::{MemberAction, MemberPlan, MemberStep, plan};
pub use rollout::{MemberPod, with_rollout};

/// Last message of an etcd that finds no data and is not in the member list.
const FINDS_NO_DATA: &str = "couldn't find local name";

/// An entry of etcd's member list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EtcdMember {
    /// Id of the member. It changes if the member is removed and added again.
    pub id: u64,
    /// URLs by which the other members reach it.
    pub peer_urls: Vec<String>,
    /// True if it has started at least once with this id.
    pub started: bool,
    /// True if it has no vote.
    pub learner: bool,
}

/// A change to etcd's member list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberChange {
    /// Remove the member with this id. Its data can then no longer be used.
    Remove(u64),
    /// Add a member without a vote, at this peer URL.
    AddLearner(String),
    /// Give a member its vote. etcd refuses this until the member has caught up.
    Promote(u64),
    /// Give a member these peer URLs.
    Readdress(u64, Vec<String>),
}

/// A pod that should be a member of etcd.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// Name of the pod, and of the member.
    pub name: String,
    /// URL by which the other members reach it.
    pub url: String,
}

impl Peer {
    /// The peer's entry in etcd's member list.
    pub fn entry<'a>(&self, members: &'a [EtcdMember]) -> Option<&'a EtcdMember> {
        members.iter().find(|member| self.is(member))
    }

    /// True if this is the peer's entry, with TLS or without.
    fn is(&self, member: &EtcdMember) -> bool {
        member.peer_urls.iter().any(|url| authority(url) == authority(&self.url))
    }
}

/// The host and the port of a URL.
fn authority(url: &str) -> &str {
    url.split_once("://").map_or(url, |(_, authority)| authority)
}

/// State of a member's pod.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PodState {
    /// Ready: it serves and sees a quorum.
    Ready,
    /// Not running: its last run ended because the volume was empty and etcd was not allowed to join.
    Empty,
    /// Anything else, for example starting, unreachable, or missing. The data may come back.
    #[default]
    Down,
}

impl PodState {
    /// Determines the state of a pod. `last_message` is the termination message of etcd's last run; `running` is
    /// true if another run has started.
    pub fn of(ready: bool, running: bool, last_message: &str) -> Self {
        match (ready, running) {
            (true, _) => Self::Ready,
            (false, false) if last_message.contains(FINDS_NO_DATA) => Self::Empty,
            _ => Self::Down,
        }
    }
}

/// Number of members that must agree, out of this many voters.
pub fn quorum(voters: usize) -> usize {
    voters / 2 + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_volume_is_empty_if_the_last_run_of_etcd_says_so() {
        let words =
            r#"{"level":"fatal","error":"couldn't find local name \"c-etcd-1\" in the initial cluster"}"#;
        for (ready, running, last_message, expected) in [
            (true, true, "", PodState::Ready),
            // It exited before because it had no data, and is running now.
            (true, true, words, PodState::Ready),
            (false, true, words, PodState::Down),
            (false, false, words, PodState::Empty),
            (false, false, "no space left on device", PodState::Down),
            (false, false, "", PodState::Down),
        ] {
            assert_eq!(
                PodState::of(ready, running, last_message),
                expected,
                "{ready} {running} {last_message}"
            );
        }
    }
}
