//! Tells readers about their primary, because the orchestrators do not see them.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Action, ShardMemory, ShardState};
use crate::Moment;

/// Time after which a reader is told again.
const AGAIN: Duration = Duration::from_secs(5);

/// The moments at which readers were told, by the name of their pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Told(BTreeMap<String, Moment>);

impl Told {
    pub(super) fn update(&mut self, shard: &ShardState) {
        self.0.retain(|pod, _| shard.roles.is_reader(pod));
    }

    pub(super) fn note(&mut self, action: &Action, now: Moment) {
        if let Action::Follow(pod) = action {
            self.0.insert(pod.clone(), now);
        }
    }
}

/// Proposes to tell the reader that has waited longest.
pub(super) fn propose(shard: &ShardState, memory: &ShardMemory) -> Option<Action> {
    let told = |pod: &String| memory.told.0.get(pod).copied();
    let astray =
        shard.roles.members.iter().filter(|(pod, member)| member.is_astray && shard.living(pod).is_some());
    let pod = astray.map(|(pod, _)| pod).min_by_key(|pod| told(pod))?;
    let is_due = shard.roles.is_led() && shard.rewinding.is_none() && shard.now.is_due(told(pod), AGAIN);
    is_due.then(|| Action::Follow(pod.clone()))
}
