//! Tells standbys about their primary if no orchestrator does. Those do not see readers, and take any stream of WAL for
//! that of the primary. While none runs, the operator also adds standbys to the cohort.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Action, ShardMemory, ShardState};
use crate::Moment;

/// Time after which a standby is told again.
const AGAIN: Duration = Duration::from_secs(5);

/// The moments at which standbys were told, by the name of their pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Told(BTreeMap<String, Moment>);

impl Told {
    pub(super) fn update(&mut self, shard: &ShardState) {
        self.0.retain(|pod, _| shard.roles.members.contains_key(pod));
    }

    pub(super) fn note(&mut self, action: &Action, now: Moment) {
        if let Action::Follow(pod) | Action::Admit(pod) = action {
            self.0.insert(pod.clone(), now);
        }
    }
}

/// Proposes to tell the standby that has waited longest. Writes may be waiting for a voter, but not for a reader.
pub(super) fn propose(shard: &ShardState, memory: &ShardMemory) -> Option<Action> {
    let roles = &shard.roles;
    let told = |pod: &String| memory.told.0.get(pod).copied();
    let is_unopposed = roles.primary.is_some() && roles.promised <= roles.term;
    let is_left_out = |pod: &str| {
        shard.lacks_orchestrators
            && roles.is_led()
            && !roles.has_joined(pod)
            && shard
                .living(pod)
                .is_some_and(|pod| pod.serving && pod.ordinal < shard.pool_of(pod).map_or(0, |it| it.desired))
    };
    let astray = roles.members.iter().filter(|(pod, member)| {
        (member.is_astray || (member.role.is_some() && is_left_out(pod)))
            && shard.living(pod).is_some()
            && (roles.is_led() || (is_unopposed && !member.is_reader))
    });
    let (pod, member) = astray.min_by_key(|(pod, _)| told(pod))?;
    let is_due = shard.rewinding.is_none() && shard.now.is_due(told(pod), AGAIN);
    let action = if member.streaming && !member.is_astray { Action::Admit } else { Action::Follow };
    is_due.then(|| action(pod.clone()))
}
