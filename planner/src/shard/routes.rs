//! Chooses the pods to which the Services of a shard lead.
//!
//! The Service of a primary never leads to two pods, because it selects a pod's name. It moves only to a proven primary, and
//! stays while the roles are unknown.

use std::collections::BTreeSet;
use std::time::Duration;

use multigres_crds::v1alpha1::Truth;

use super::{Pod, ShardState};
use crate::Moment;
use crate::roles::Roles;
use crate::succession::lsn;

/// A standby lags if it has not replayed what the primary had written at least this long ago.
const LAG: Duration = Duration::from_secs(10);

/// The state of the Service that leads to the primary.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PrimaryRoute {
    /// The pod to which it leads.
    pub pod: Option<String>,
    /// The term in which a primary was last proven.
    pub term: Option<i64>,
    /// The moment at which the pod last changed.
    pub moved: Option<Moment>,
}

impl PrimaryRoute {
    /// The route after an observation of the roles that began at `asked`.
    ///
    /// Without news, the route stays, because only the operator may be cut off. A handover moves it by itself, and the
    /// former primary must not get it back meanwhile.
    #[must_use]
    pub fn after(&self, roles: &Roles, asked: Moment, hands_over: bool) -> Self {
        if roles.primary.is_none() || self.moved > Some(asked) || (hands_over && roles.term <= self.term) {
            return self.clone();
        }
        if roles.is_led() {
            return Self { pod: roles.primary.clone(), term: roles.term, ..*self };
        }
        // A former primary restarts as a standby, on which the pools of clients would stay.
        let has_resigned = roles.serving_writes == Truth::False && roles.promised > roles.term;
        let is_former = roles.term >= self.term && (roles.primary != self.pod || has_resigned);
        Self { pod: self.pod.clone().filter(|_| !is_former), ..*self }
    }
}

/// Earlier positions of the primary's WAL, by which the lag of standbys is measured without their clocks.
#[derive(Clone, Debug, Default)]
pub struct ReadRoutes {
    term: Option<i64>,
    /// The position that each standby must have replayed by now.
    due: Option<u64>,
    /// The position that is due next, and the moment at which it was seen.
    next: Option<(u64, Moment)>,
}

impl ReadRoutes {
    /// The pods that serve reads instead of the `current` ones: the readers that keep up, or else such voters. Without a
    /// known primary, they stay. A single instance serves them itself.
    pub fn choose(&mut self, shard: &ShardState, current: &BTreeSet<String>) -> BTreeSet<String> {
        let roles = &shard.roles;
        let Some(written) = roles.written else { return current.clone() };
        if shard.durability.is_single() {
            return roles.primary.iter().cloned().collect();
        }
        if self.term != roles.term {
            *self = Self { term: roles.term, ..Self::default() };
        }
        let (next, seen) = *self.next.get_or_insert((written, shard.now));
        if shard.now.since(seen) >= LAG {
            (self.due, self.next) = (Some(next), Some((written, shard.now)));
        }
        let keeps_up = |pod: &&Pod| {
            let Some(member) = roles.members.get(&pod.name) else { return false };
            // A standby that does not stream for a moment, as in a handover, stays until it lags. So does one whose
            // pooler is too busy to tell.
            let (may_serve, due) = if current.contains(&pod.name) {
                (true, self.due.filter(|_| !(member.unsure && member.replayed.is_empty())))
            } else {
                (member.streaming, self.due.or(Some(next)))
            };
            may_serve && !member.is_behind && lsn(&member.replayed) >= due
        };
        let is_standby =
            |pod: &&Pod| pod.serving && !pod.terminating && roles.primary.as_ref() != Some(&pod.name);
        let able = shard.pods.iter().filter(is_standby).filter(keeps_up).map(|pod| pod.name.clone());
        let (readers, voters): (BTreeSet<String>, _) = able.partition(|pod| roles.is_reader(pod));
        if readers.is_empty() { voters } else { readers }
    }
}
