//! Decides when a drill begins and ends.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::schedule::Schedule;
use multigres_crds::v1alpha1::DrillStatus;

use super::JobRun;

/// Longest time after a scheduled run at which the first drill of a shard can still start. Earlier runs do not
/// count, because the schedule may be newer than they are.
const FIRST_WITHIN: Duration = Duration::from_hours(1);

/// The next step for the drills of a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DrillStep {
    /// No drill is due.
    Rest,
    /// A drill is due.
    Begin,
    /// A drill is running.
    Await,
    /// A drill has ended and must be reported.
    Publish(JobRun),
    /// Delete the Job of the last drill, whose pods keep the volume with the copy. The drill has passed, or another
    /// one is due.
    Remove,
}

/// Decides the next step. `requested` is the time of a request that no drill has [answered](answers), `last` the end of the last drill, and
/// `made` the creation time of the shard.
pub fn step(
    schedule: Option<&Schedule>,
    requested: Option<Timestamp>,
    last: Option<Timestamp>,
    made: Timestamp,
    job: Option<JobRun>,
    now: Timestamp,
) -> DrillStep {
    // A schedule that is added to an old shard has missed no run.
    let first = || now.checked_sub(FIRST_WITHIN).map_or(made, |recently| made.max(recently));
    // A time after the next run is from a clock that was ahead.
    let run_after = |time: Timestamp| schedule?.next(time);
    let next = run_after(now);
    let trusted = last.filter(|last| next.is_none_or(|next| *last < next));
    let requested = requested.filter(|requested| *requested > made);
    let is_due =
        [run_after(trusted.unwrap_or_else(first)), requested].into_iter().flatten().any(|it| it <= now);
    match job {
        Some(JobRun { ended: None, .. }) => DrillStep::Await,
        Some(run @ JobRun { ended: Some((ended, _)), .. })
            if last != Some(ended) && trusted.is_none_or(|last| last < ended) =>
        {
            DrillStep::Publish(run)
        }
        // After a failure, the Job is kept because of its log.
        Some(JobRun { ended: Some((_, has_passed)), .. }) if has_passed || is_due => DrillStep::Remove,
        None if is_due => DrillStep::Begin,
        _ => DrillStep::Rest,
    }
}

/// True if a drill has begun since a request. An earlier one may have tested an older backup.
pub fn answers(drill: &DrillStatus, requested: Timestamp) -> bool {
    drill.time.0.as_second() - i64::from(drill.seconds) >= requested.as_second()
}

/// The start of a running drill, if two later ones have become due since then.
pub fn is_stuck(schedule: &Schedule, run: JobRun, now: Timestamp) -> Option<Timestamp> {
    let began = run.began.filter(|_| run.ended.is_none())?;
    (schedule.next(schedule.next(began)?)? <= now).then_some(began)
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use multigres_crds::v1alpha1::DrillResult;

    use super::*;

    fn time(text: &str) -> Timestamp {
        format!("2026-11-{text}:00Z").parse().unwrap()
    }

    #[test]
    fn a_drill_starts_when_due_and_is_reported_once() {
        let schedule = Schedule::parse("0 5 * * *", None).unwrap();
        let made = time("28T12:00");
        let running = JobRun { began: Some(time("29T05:00")), ..JobRun::default() };
        let [ended, failed] =
            [true, false].map(|passed| JobRun { ended: Some((time("29T05:02"), passed)), ..running });
        let ahead = JobRun { ended: Some((time("30T05:02"), true)), ..running };
        for (last, job, now, expected) in [
            (None, None, "28T13:00", DrillStep::Rest),
            (None, None, "29T05:00", DrillStep::Begin),
            // The schedule was added to an old shard.
            (None, None, "30T04:59", DrillStep::Rest),
            (None, None, "30T05:59", DrillStep::Begin),
            (None, Some(running), "29T05:01", DrillStep::Await),
            // The drill takes longer than a day. The next one starts when it has ended.
            (None, Some(running), "30T05:01", DrillStep::Await),
            (None, Some(ended), "29T05:02", DrillStep::Publish(ended)),
            (Some("29T05:02"), Some(ended), "29T05:02", DrillStep::Remove),
            (Some("29T05:02"), Some(failed), "29T06:00", DrillStep::Rest),
            (Some("29T05:02"), Some(failed), "30T05:00", DrillStep::Remove),
            (Some("29T05:02"), None, "30T05:00", DrillStep::Begin),
            (Some("29T05:02"), None, "30T04:59", DrillStep::Rest),
            // The clock was a day ahead when the last drill ended.
            (Some("30T05:02"), None, "29T04:59", DrillStep::Rest),
            (Some("30T05:02"), None, "29T05:00", DrillStep::Begin),
            (Some("30T05:02"), Some(ended), "29T05:02", DrillStep::Publish(ended)),
            (Some("30T05:02"), Some(ahead), "29T05:02", DrillStep::Remove),
        ] {
            let step = step(Some(&schedule), None, last.map(time), made, job, time(now));
            assert_eq!(step, expected, "{last:?} {job:?} {now}");
        }
    }

    #[test]
    fn a_request_starts_one_drill() {
        let failed = JobRun { ended: Some((time("29T05:02"), false)), ..JobRun::default() };
        for (requested, last, job, expected) in [
            ("29T06:00", None, None, DrillStep::Begin),
            ("29T06:00", Some("29T05:02"), Some(failed), DrillStep::Remove),
            ("29T05:00", Some("29T05:02"), Some(failed), DrillStep::Rest),
            ("29T05:00", Some("29T05:02"), None, DrillStep::Rest),
            // The last drill was running at the time of the request.
            ("29T05:01", Some("29T05:02"), None, DrillStep::Begin),
            ("29T06:01", None, None, DrillStep::Rest),
            // The request is older than the shard.
            ("27T06:00", None, None, DrillStep::Rest),
        ] {
            let drill = |end| DrillStatus {
                time: Time(time(end)),
                result: DrillResult::Failed,
                seconds: 120,
                message: None,
            };
            let open =
                Some(time(requested)).filter(|at| !last.map(drill).is_some_and(|it| answers(&it, *at)));
            let step = step(None, open, last.map(time), time("28T12:00"), job, time("29T06:00"));
            assert_eq!(step, expected, "{requested} {last:?} {job:?}");
        }
    }

    #[test]
    fn a_drill_that_does_not_finish_is_reported() {
        let schedule = Schedule::parse("0 5 * * *", None).unwrap();
        let began = Some(time("28T05:00"));
        let running = JobRun { began, ..JobRun::default() };
        assert_eq!(is_stuck(&schedule, running, time("30T04:59")), None);
        assert_eq!(is_stuck(&schedule, running, time("30T05:00")), began);
        let ended = JobRun { ended: Some((time("28T05:02"), true)), ..running };
        assert_eq!(is_stuck(&schedule, ended, time("30T05:00")), None);
    }
}
