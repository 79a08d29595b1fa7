//! Decides when a voluntary disruption may begin.

use k8s_openapi::jiff::{SignedDuration, Timestamp};

use crate::schedule::Schedule;
use crate::v1alpha1::{
    AVAILABLE, ChangePolicy, ChangeWindow, ChangesStatus, MultigresClusterStatus, STALLED, TlsStage,
    condition,
};

/// Time for which `startAt` also lets renewals and failbacks begin. Their controllers do not watch the cluster.
const START_LASTS: SignedDuration = SignedDuration::from_mins(15);
/// Reasons of a stalled cluster whose pods do not start with the current spec.
const NEED_ANOTHER_SPEC: [&str; 2] = ["PodCannotStart", "ImageUnsuitable"];

impl ChangeWindow {
    /// The length of the window. None if it is invalid.
    pub fn length(&self) -> Option<SignedDuration> {
        let lengths = SignedDuration::from_mins(1)..=SignedDuration::from_hours(744);
        self.duration.parse().ok().filter(|length| lengths.contains(length))
    }

    /// Start of the window that is open now, or else of the next one. None if the window is invalid.
    fn start(&self, now: Timestamp) -> Option<Timestamp> {
        let schedule = Schedule::parse(&self.cron, self.time_zone.as_deref()).ok()?;
        schedule.next(now.checked_sub(self.length()?).ok()?)
    }
}

impl ChangePolicy {
    /// Start of the next window. None if one is open, or if there is none.
    pub fn next_window(&self, now: Timestamp) -> Option<Timestamp> {
        self.windows.iter().filter_map(|window| window.start(now)).min().filter(|start| *start > now)
    }

    /// True if `startAt` has a value that has not had its effect yet.
    pub fn is_start_requested(&self, status: Option<&MultigresClusterStatus>) -> bool {
        let done = status.and_then(|status| status.changes.as_ref()?.start_at.as_ref());
        self.start_at
            .as_ref()
            .is_some_and(|at| done.is_none_or(|done| done.0.as_second() != at.0.as_second()))
    }

    /// True if a new spec waits for neither a window nor a rehearsal, in a cluster with this status. A change to a cluster
    /// that is broken is taken for its repair, unless it would also start changes that wait. The move to TLS cannot pause.
    pub fn is_urgent(&self, status: Option<&MultigresClusterStatus>) -> bool {
        self.is_start_requested(status)
            || status.is_some_and(MultigresClusterStatus::is_getting_tls)
            || status.is_some_and(|status| is_broken(status) && !status.has_waiting_changes())
    }

    /// The window for which a new spec waits if it disrupts a cluster with this status.
    pub fn awaited_by_update(
        &self,
        status: Option<&MultigresClusterStatus>,
        now: Timestamp,
    ) -> Option<Timestamp> {
        self.next_window(now).filter(|_| !self.is_urgent(status))
    }

    /// The window for which disruptions wait that no change of the spec causes.
    pub fn awaited_by_upkeep(&self, now: Timestamp) -> Option<Timestamp> {
        // The time comes from the clock of a user.
        let is_started =
            self.start_at.as_ref().is_some_and(|at| now.duration_since(at.0).abs() < START_LASTS);
        self.next_window(now).filter(|_| !is_started)
    }
}

impl MultigresClusterStatus {
    /// True from the first restart for TLS until each instance has it. No orchestrator runs for much of that time.
    pub fn is_getting_tls(&self) -> bool {
        matches!(self.internal_tls, Some(TlsStage::Etcd | TlsStage::Instances))
    }

    /// True if a change of the spec waits for a window or a rehearsal.
    pub fn has_waiting_changes(&self) -> bool {
        self.changes.as_ref().is_some_and(ChangesStatus::are_waiting)
    }
}

fn is_broken(status: &MultigresClusterStatus) -> bool {
    let of = |type_| condition(&status.conditions, type_);
    of(AVAILABLE).is_some_and(|available| available.status == "False")
        || of(STALLED).is_some_and(|stalled| NEED_ANOTHER_SPEC.contains(&stalled.reason.as_str()))
}

/// The start of a window, as messages show it.
pub fn display(start: Timestamp) -> String {
    start.strftime("%a %Y-%m-%d %H:%M UTC").to_string()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    const SUNDAY: &str = "2027-01-03T01:00:00Z";

    fn time(text: &str) -> Timestamp {
        text.parse().unwrap()
    }

    fn sundays(start_at: Option<&str>) -> ChangePolicy {
        let window = json!({"cron": "0 2 * * 0", "duration": "4h", "timeZone": "Europe/Berlin"});
        from_value(json!({"windows": [window], "startAt": start_at})).unwrap()
    }

    #[test]
    fn a_window_is_open_from_its_start_to_its_end() {
        for (now, expected) in [
            ("2027-01-03T00:59:59Z", Some(SUNDAY)),
            (SUNDAY, None),
            ("2027-01-03T04:59:59Z", None),
            ("2027-01-03T05:00:00Z", Some("2027-01-10T01:00:00Z")),
            ("2027-07-01T12:00:00Z", Some("2027-07-04T00:00:00Z")),
        ] {
            assert_eq!(sundays(None).next_window(time(now)), expected.map(time), "{now}");
        }
        assert_eq!(ChangePolicy::default().next_window(time(SUNDAY)), None);
    }

    #[test]
    fn the_earliest_of_several_windows_counts() {
        let mut policy = sundays(None);
        policy.windows.push(from_value(json!({"cron": "0 22 * * *", "duration": "1h30m"})).unwrap());
        assert_eq!(policy.next_window(time("2027-01-01T12:00:00Z")), Some(time("2027-01-01T22:00:00Z")));
        assert_eq!(policy.next_window(time("2027-01-01T23:29:00Z")), None);
    }

    #[test]
    fn an_update_waits_unless_it_is_started_or_repairs_the_cluster() {
        let at = "2027-01-01T11:59:00.5Z";
        let with = |type_: &str, status: &str, reason: &str| {
            let condition = json!({"type": type_, "status": status, "reason": reason, "message": "", "lastTransitionTime": SUNDAY});
            json!({"conditions": [condition]})
        };
        let started = |at: &str| json!({"changes": {"startAt": at}});
        for (start_at, status, waits) in [
            (None, Value::Null, true),
            (None, with("Available", "Unknown", "Unknown"), true),
            (None, with("Available", "False", "Unavailable"), false),
            (None, with("Stalled", "True", "ImageUnsuitable"), false),
            (None, with("Stalled", "True", "SharedGateways"), true),
            (Some(at), Value::Null, false),
            (Some(at), started("2026-01-01T00:00:00Z"), false),
            (Some(at), started("2027-01-01T11:59:00Z"), true),
        ] {
            let stored: Option<MultigresClusterStatus> = from_value(status.clone()).unwrap();
            let awaited = sundays(start_at).awaited_by_update(stored.as_ref(), time("2027-01-01T12:00:00Z"));
            assert_eq!(awaited, waits.then(|| time(SUNDAY)), "{start_at:?} {status}");
        }
    }

    #[test]
    fn upkeep_may_begin_shortly_after_a_start() {
        let policy = sundays(Some("2027-01-01T12:00:00Z"));
        assert_eq!(policy.awaited_by_upkeep(time("2027-01-01T12:14:00Z")), None);
        assert_eq!(policy.awaited_by_upkeep(time("2027-01-01T12:15:00Z")), Some(time(SUNDAY)));
    }
}
