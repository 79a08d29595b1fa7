//! Finds the runs of backup schedules that are due.
//!
//! The status of a shard contains the time of the next run. Once this time has passed, each schedule that has had a
//! run since then gets one backup, for its latest run.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::schedule::Schedule;

/// A run of a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DueRun {
    /// Index of the schedule.
    pub schedule: usize,
    /// Time at which the run was due.
    pub at: Timestamp,
}

/// The runs that are due. `expected` is the stored time of the next run of any schedule.
pub fn due(schedules: &[Schedule], expected: Option<Timestamp>, now: Timestamp) -> Vec<DueRun> {
    let Some(expected) = expected.filter(|expected| *expected <= now) else { return Vec::new() };
    let latest = schedules.iter().map(|schedule| latest(schedule, expected, now));
    latest.enumerate().filter_map(|(schedule, at)| Some(DueRun { schedule, at: at? })).collect()
}

/// The next run of any schedule.
pub fn next(schedules: &[Schedule], now: Timestamp) -> Option<Timestamp> {
    schedules.iter().filter_map(|schedule| schedule.next(now)).min()
}

/// The latest run of a schedule from `from` to `to`, both inclusive.
pub fn latest(schedule: &Schedule, from: Timestamp, to: Timestamp) -> Option<Timestamp> {
    // Search in growing windows before `to`, instead of stepping through a year of runs every minute.
    let windows = [1, 24, 24 * 32].map(Duration::from_hours);
    let begins =
        windows.iter().filter_map(|window| to.checked_sub(*window).ok()).filter(|begin| *begin > from);
    let begins = begins.chain([from]);
    begins.into_iter().find_map(|begin| {
        let before = begin.checked_sub(Duration::from_secs(1)).ok()?;
        let runs = std::iter::successors(schedule.next(before), |run| schedule.next(*run));
        runs.take_while(|run| *run <= to).last()
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn schedules(crons: &[&str]) -> Vec<Schedule> {
        crons.iter().map(|cron| Schedule::parse(cron, None).unwrap()).collect()
    }

    fn time(text: &str) -> Timestamp {
        text.parse().unwrap()
    }

    #[test]
    fn missed_runs_are_caught_up_once() {
        let schedules = schedules(&["0 2 * * *", "15 * * * *", "0 0 1 1 *"]);
        let expected = Some(time("2026-11-30T02:00:00Z"));
        for (now, runs) in [
            ("2026-11-30T01:59:59Z", &[][..]),
            ("2026-11-30T02:00:00Z", &[(0, "2026-11-30T02:00:00Z")]),
            ("2026-11-30T02:15:04Z", &[(0, "2026-11-30T02:00:00Z"), (1, "2026-11-30T02:15:00Z")]),
            ("2026-12-06T01:00:00Z", &[(0, "2026-12-05T02:00:00Z"), (1, "2026-12-06T00:15:00Z")]),
            (
                "2028-03-01T12:00:00Z",
                &[(0, "2028-03-01T02:00:00Z"), (1, "2028-03-01T11:15:00Z"), (2, "2028-01-01T00:00:00Z")],
            ),
        ] {
            let found = due(&schedules, expected, time(now));
            let runs: Vec<DueRun> =
                runs.iter().map(|(schedule, at)| DueRun { schedule: *schedule, at: time(at) }).collect();
            assert_eq!(found, runs, "{now}");
        }
        assert_eq!(due(&schedules, None, time("2026-11-30T02:00:00Z")), []);
        assert_eq!(next(&schedules, time("2026-11-30T02:00:00Z")), Some(time("2026-11-30T02:15:00Z")));
        assert_eq!(next(&[], time("2026-11-30T02:00:00Z")), None);
    }

    proptest! {
        /// Checks the schedules after pauses of any length: each schedule gets exactly one run for each pause in
        /// which it had any, and never the same run twice.
        #[test]
        fn each_schedule_runs_once_after_a_pause(pauses in prop::collection::vec(prop_oneof![
            1..120_i64, 1..100_000_i64, 1..40_000_000_i64,
        ], 1..60)) {
            let schedules = schedules(&["0 2 * * *", "15 * * * *", "30 5 * * 0"]);
            let mut now = time("2026-11-30T01:23:45Z");
            let mut expected = next(&schedules, now);
            let mut last = vec![now; schedules.len()];
            for pause in pauses {
                let before = now;
                now += Duration::from_secs(pause.unsigned_abs());
                let runs = due(&schedules, expected, now);
                for (index, schedule) in schedules.iter().enumerate() {
                    let had_one = schedule.next(before).is_some_and(|run| run <= now);
                    let of_schedule: Vec<&DueRun> = runs.iter().filter(|run| run.schedule == index).collect();
                    prop_assert_eq!(of_schedule.len(), usize::from(had_one));
                    for run in of_schedule {
                        prop_assert!(run.at > last[index] && run.at <= now);
                        prop_assert!(schedule.next(run.at).is_none_or(|next| next > now));
                        last[index] = run.at;
                    }
                }
                expected = next(&schedules, now);
            }
        }
    }
}
