//! Members and alarms of an etcd.

use multigres_planner::etcd::EtcdMember;

use crate::topology::proto::etcd::Member;

/// Members and alarms of an etcd.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EtcdState {
    /// Its members.
    pub members: Vec<EtcdMember>,
    /// True if the database has reached its quota. etcd then refuses every write until the alarm is disarmed.
    pub out_of_space: bool,
}

impl From<Member> for EtcdMember {
    fn from(member: Member) -> Self {
        Self {
            id: member.id,
            peer_urls: member.peer_urls,
            // A member publishes its client URLs when it first starts.
            started: !member.client_urls.is_empty(),
            learner: member.is_learner,
        }
    }
}
