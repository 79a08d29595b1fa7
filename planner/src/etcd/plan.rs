//! Plans which members are replaced, added and removed.

use super::{EtcdMember, MemberChange, Peer, PodState, quorum};

/// A single change. The next one is planned after its result was observed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberStep {
    /// The affected pod.
    pub pod: String,
    /// The change.
    pub action: MemberAction,
}

/// Kind of change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberAction {
    /// Change etcd's members.
    Change(MemberChange),
    /// Delete the pod. Its etcd may join now, but the kubelet would restart it only after a back-off.
    Restart,
    /// Delete the pod, which is outdated and serves nothing.
    Renew,
    /// Evict the pod, which is outdated.
    Evict,
}

/// The next step, or the reason for waiting.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberPlan {
    /// The next step.
    pub step: Option<MemberStep>,
    /// Reason why the next step is not taken yet, as text.
    pub wait: Option<String>,
}

/// Makes the first `wanted` peers the members, one step at a time. A member with an empty volume is removed. A missing
/// one is added without a vote, started and promoted. The other peers are removed, and those that serve come last.
///
/// A member that is only down is not replaced, because its data may come back. All empty members are removed before
/// the first one is added, because etcd adds a member only while it is connected to all voters.
pub fn plan(peers: &[(Peer, PodState)], wanted: usize, members: &[EtcdMember]) -> MemberPlan {
    let voters = members.iter().filter(|member| !member.learner).count();
    let serves = |(peer, state): &&(Peer, PodState)| {
        let entry = peer.entry(members);
        *state == PodState::Ready && entry.is_some_and(|entry| entry.started && !entry.learner)
    };
    let healthy = peers.iter().filter(serves).count();
    let step = |peer: &Peer, action| MemberPlan {
        step: Some(MemberStep { pod: peer.name.clone(), action }),
        wait: None,
    };
    let wait = |why| MemberPlan { step: None, wait: Some(why) };
    let change = |peer: &Peer, change| {
        if healthy < quorum(voters) {
            let needed = quorum(voters);
            return wait(format!(
                "member {} is changed once {needed} members serve; {healthy} do",
                peer.name
            ));
        }
        step(peer, MemberAction::Change(change))
    };

    let (peers, surplus) = peers.split_at(wanted.min(peers.len()));
    let surplus = surplus.iter().rev().filter_map(|pod| Some((pod, pod.0.entry(members)?)));
    if let Some(((peer, _), entry)) = surplus.clone().find(|(pod, _)| !serves(pod)) {
        return change(peer, MemberChange::Remove(entry.id));
    }
    let entries = || peers.iter().filter_map(|(peer, state)| Some((peer, *state, peer.entry(members)?)));
    let is_new = |entry: &EtcdMember| entry.learner && !entry.started;
    let mut empty = entries().filter(|(_, state, _)| *state == PodState::Empty);
    if let Some((peer, _, entry)) = empty.clone().find(|(_, _, entry)| !is_new(entry)) {
        return change(peer, MemberChange::Remove(entry.id));
    }
    if let Some((peer, ..)) = empty.next() {
        return step(peer, MemberAction::Restart);
    }
    if let Some((peer, _, entry)) = entries().find(|(.., entry)| entry.learner && entry.started) {
        return change(peer, MemberChange::Promote(entry.id));
    }
    let missing = peers.iter().find(|(peer, _)| peer.entry(members).is_none());
    let Some((peer, _)) = missing else {
        return match (surplus.clone().next(), peers.iter().find(|pod| !serves(pod))) {
            (None, _) => MemberPlan::default(),
            (Some(((peer, _), entry)), None) => change(peer, MemberChange::Remove(entry.id)),
            (Some(((peer, _), _)), Some((down, _))) => {
                wait(format!("member {} is removed once {} serves", peer.name, down.name))
            }
        };
    };
    if let Some(joining) = members.iter().find(|member| member.learner) {
        let url = joining.peer_urls.first().map_or("", String::as_str);
        return wait(format!("member {} is added once {url} has joined", peer.name));
    }
    change(peer, MemberChange::AddLearner(peer.url.clone()))
}

#[cfg(test)]
mod tests;
