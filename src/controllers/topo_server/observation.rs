//! The observed state of an etcd.

use multigres_planner::etcd::{MemberPlan, Peer, PodState};

use crate::topology::EtcdState;

/// Observations of an etcd.
#[derive(Clone, Debug, Default)]
pub struct EtcdObservation {
    /// Number of ready members.
    pub(super) ready: i32,
    /// State as reported by a quorum. None if there is no quorum, or if etcd was not asked.
    pub(super) state: Option<EtcdState>,
    /// The members and the states of their pods. Empty if all are ready and have a vote, because the pods are not
    /// inspected then.
    pub(super) pods: Vec<SeenPod>,
    /// True if all members have started at least once.
    pub(super) formed: bool,
    /// The next step of a replacement.
    pub(super) plan: MemberPlan,
}

/// A member and the state of its pod.
#[derive(Clone, Debug)]
pub(super) struct SeenPod {
    pub(super) peer: Peer,
    pub(super) uid: Option<String>,
    pub(super) state: PodState,
    /// True if etcd has exited at least once and is not running now.
    pub(super) crashes: bool,
}

impl EtcdObservation {
    /// Names of the pods with empty volumes.
    pub(super) fn empty(&self) -> impl Iterator<Item = &str> {
        self.pods.iter().filter(|pod| pod.state == PodState::Empty).map(|pod| pod.peer.name.as_str())
    }
}
