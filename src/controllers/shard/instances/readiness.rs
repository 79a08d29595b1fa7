//! Measures for how long pods have been ready, by this process's own clock.
//!
//! The time in a pod's status comes from the kubelet. If the clocks differ, a pod that has just started could seem
//! to have been ready for long, and the pause between two steps would be skipped.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use multigres_planner::Moment;

use crate::observe::{Change, Instance, Observed};
use crate::per_object::{Memories, PerObject};

/// The time at which this process saw each pod become ready, by uid. For a pod that was ready before, the time of
/// its first observation.
#[derive(Debug)]
pub struct ReadySince(PerObject<ReadyPeriod>);

/// A period in which a pod was ready without interruption.
#[derive(Debug)]
struct ReadyPeriod {
    /// The kubelet's time of its start, which only serves to distinguish two periods.
    kubelet_time: Option<Timestamp>,
    /// Time at which this process first saw it.
    seen: Moment,
}

impl ReadySince {
    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "readiness"))
    }

    /// Updates the state of a changed pod.
    pub fn on_change(&self, change: &Change, now: Moment) {
        let mut periods = self.0.lock();
        let uid = |observed: &Observed| observed.uid.clone();
        if change.before.as_ref().map(uid) != change.after.as_ref().map(uid)
            && let Some(before) = &change.before
        {
            periods.remove(&before.uid);
        }
        let Some(after) = &change.after else { return };
        match after.instance.as_deref().filter(|instance| instance.serving) {
            Some(Instance { since: kubelet_time, .. }) => {
                let is_new =
                    periods.get(&after.uid).is_none_or(|period| period.kubelet_time != *kubelet_time);
                if is_new {
                    periods.insert(after.uid.clone(), ReadyPeriod { kubelet_time: *kubelet_time, seen: now });
                }
            }
            None => {
                periods.remove(&after.uid);
            }
        }
    }

    /// Time for which a pod has been ready. Zero if this process has not seen it ready yet.
    pub fn ready_for(&self, uid: &str, now: Moment) -> Duration {
        self.0.lock().get(uid).map_or_default(|period| now.since(period.seen))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::observe::ObjectKey;

    fn pod(uid: &str, ready: bool, kubelet_time: &str) -> Observed {
        let status = if ready { "True" } else { "False" };
        let condition = json!({ "type": "Ready", "status": status, "lastTransitionTime": kubelet_time });
        Observed::project(&json!({
            "kind": "Pod", "metadata": { "uid": uid }, "status": { "conditions": [condition] },
        }))
    }

    const AHEAD: &str = "2126-01-01T00:00:00Z";
    const BEHIND: &str = "1990-01-01T00:00:00Z";

    #[test]
    fn the_time_of_readiness_does_not_depend_on_the_kubelets_clock() {
        let readiness = ReadySince::new(&Memories::default());
        let at = |seconds: u64| Moment(Duration::from_secs(seconds));
        let becomes = |seconds: u64, before: Option<Observed>, after: Option<Observed>| {
            let change = Change { key: ObjectKey::new("Pod", "n", "p"), before, after };
            readiness.on_change(&change, at(seconds));
        };
        let ready_for = |seconds: u64, uid: &str| readiness.ready_for(uid, at(seconds)).as_secs();
        for (uid, kubelet_time) in [("a", AHEAD), ("b", BEHIND)] {
            assert_eq!(ready_for(5, uid), 0);
            becomes(5, None, Some(pod(uid, true, kubelet_time)));
            // Another part of the pod changes.
            becomes(8, Some(pod(uid, true, kubelet_time)), Some(pod(uid, true, kubelet_time)));
            assert_eq!((ready_for(5, uid), ready_for(12, uid)), (0, 7));
        }
        // Two interruptions: one that this process saw, and one that only the kubelet's time shows.
        becomes(20, Some(pod("a", true, AHEAD)), Some(pod("a", false, AHEAD)));
        assert_eq!(ready_for(25, "a"), 0);
        becomes(30, Some(pod("a", false, AHEAD)), Some(pod("a", true, BEHIND)));
        assert_eq!(ready_for(31, "a"), 1);
        becomes(40, Some(pod("b", true, BEHIND)), Some(pod("b", true, AHEAD)));
        assert_eq!(ready_for(42, "b"), 2);
        // A new pod with the same name, and a deleted pod.
        becomes(50, Some(pod("a", true, BEHIND)), Some(pod("c", true, BEHIND)));
        assert_eq!((ready_for(60, "a"), ready_for(60, "c")), (0, 10));
        for uid in ["b", "c"] {
            becomes(70, Some(pod(uid, true, AHEAD)), None);
        }
        assert!(readiness.0.lock().is_empty());
    }
}
