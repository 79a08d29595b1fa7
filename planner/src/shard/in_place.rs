//! Restores the data of a diverged instance on its own volume, if no rewind works.
//!
//! The operator only gives the permission, and ends the pod. The next one replaces the data if the volume has the marker
//! of a failed rewind, which is written after the diverged WAL was kept.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Action, Cause, Outcome, Pod, Purpose, ShardState, may_go};
use crate::Moment;

/// Time between two reports of a failure after which they are not about the same attempt.
const REPEATED: Duration = Duration::from_secs(40);
/// Time in which the permission reaches the ConfigMap.
const NOTICE: Duration = Duration::from_secs(5);
/// Number of WAL files that a busy primary archives within seconds.
const SMALL_BACKLOG: u32 = 16;

/// The instances whose rewinds fail.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct InPlace {
    /// The first and the last report, by the name of the pod.
    failures: BTreeMap<String, (Moment, Moment)>,
    permit: Option<Permit>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Permit {
    pod: String,
    since: Moment,
    /// True once its pod was ended. If that does not help, the other remedies follow.
    is_used: bool,
}

impl InPlace {
    pub(super) fn note_failure(&mut self, pod: &str, now: Moment) {
        self.failures.entry(pod.to_owned()).or_insert((now, now)).1 = now;
    }

    pub(super) fn note(&mut self, action: &Action, outcome: Outcome) {
        if let (Action::End { pod, .. }, Some(permit)) = (action, &mut self.permit) {
            permit.is_used |= outcome == Outcome::Done && *pod == permit.pod;
        }
    }

    /// Remembers an observation. `lost` is the instance that may be repaired now.
    pub(super) fn update(&mut self, shard: &ShardState, lost: Option<&str>) {
        self.failures.retain(|pod, _| !shard.roles.has_joined(pod) && shard.pod_names().contains(pod));
        let is_spare = |Permit { pod, is_used, .. }: &Permit| {
            // The survey of a large repository may be outdated by the time that the next pod starts.
            let was_surveyed = *is_used && shard.backups.restorable.is_none();
            self.failures.get(pod).is_some_and(|(first, last)| last.since(*first) >= REPEATED)
                && shard.roles.is_led()
                && shard.has_copies_without(pod)
                && (was_surveyed || shard.backups.can_be_copied())
        };
        // Rewound data may only be waiting for WAL that is yet to be archived, and a copy would wait for it too.
        let is_archived = shard.backups.backlog.is_none_or(|files| files <= SMALL_BACKLOG);
        let next = lost.filter(|pod| is_archived && may_go(shard, pod, Purpose::Recreate).is_ok());
        let next = next.map(|pod| Permit { pod: pod.to_owned(), since: shard.now, is_used: false });
        self.permit = self.permit.take().or(next).filter(is_spare);
    }

    /// Withdraws a permit whose pod was not ended yet.
    pub(super) fn withdraw(&mut self) {
        self.permit.take_if(|permit| !permit.is_used);
    }

    pub(super) fn has_failures(&self) -> bool {
        !self.failures.is_empty()
    }

    pub(super) fn permitted(&self) -> Option<&str> {
        self.permit.as_ref().map(|permit| permit.pod.as_str())
    }

    /// True if this remedy comes next for a pod.
    pub(super) fn awaits(&self, pod: &Pod) -> bool {
        self.permit.as_ref().is_some_and(|permit| permit.pod == pod.name && !permit.is_used)
    }

    pub(super) fn propose(&self, shard: &ShardState, lost: &Pod) -> Option<Action> {
        may_go(shard, &lost.name, Purpose::Recreate).ok()?;
        (shard.now.since(self.permit.as_ref()?.since) >= NOTICE).then(|| Action::end(lost, Cause::Silent))
    }
}
