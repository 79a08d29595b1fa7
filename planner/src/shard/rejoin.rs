//! Tells when a voter that has returned is in the cohort for good.
//!
//! A pooler that ends asks to leave the cohort. An orchestrator of Multigres v0.1.0 acts on that request until it has reached
//! the new pod, so it removes this again and again while another one adds it. Each time, the shard has a voter less.

use std::time::Duration;

use super::ShardState;
use crate::Moment;

/// Time for which a cohort must stay as it is. The removals follow each other within about 3 s. Planned steps wait longer, so
/// that the disruption budget is open again before they begin.
const STEADY: Duration = Duration::from_secs(7);

/// The state of a shard's voters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Voters {
    /// They have never been seen together in the cohort.
    #[default]
    Forming,
    Complete,
    /// One of them was missing, and the cohort has not been steady since.
    Returning,
}

impl Voters {
    /// Remembers an observation. True if all pods are back, but the cohort may still lose one.
    pub(super) fn update(&mut self, shard: &ShardState, cohort_changed: Option<Moment>) -> bool {
        let names = shard.pod_names();
        let voters = || names.iter().filter(|name| !shard.roles.is_reader(name));
        let ready_for = |name: &String| shard.living(name).filter(|pod| pod.ready).map(|pod| pod.ready_for);
        // None, for a missing pod, is less than any time.
        let youngest = voters().map(ready_for).min().flatten();
        let have_joined = voters().all(|name| shard.roles.has_joined(name));
        let is_steady = youngest >= Some(STEADY) && shard.now.is_due(cohort_changed, STEADY);
        *self = match (*self, youngest) {
            (Self::Complete, None) => Self::Returning,
            (Self::Forming, Some(_)) if have_joined => Self::Complete,
            (Self::Returning, _) if have_joined && is_steady => Self::Complete,
            (same, _) => same,
        };
        *self == Self::Returning && youngest.is_some()
    }
}
