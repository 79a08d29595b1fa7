//! Decides the steps of a restore, and for how long the backups of its source wait for it.

use k8s_openapi::jiff::{SignedDuration, Timestamp};

use super::JobRun;

/// Time for which the Job of a successful restore is kept because of its log. It is then deleted, because its pod
/// keeps the temporary volume, which is as large as that of an instance.
const LOG_KEPT: SignedDuration = SignedDuration::from_hours(24);
/// Longest time for which the retention waits for a silent Job. Its pod may never start, or nobody may correct a failed
/// restore, and the archive would grow until its volume is full.
const JOB_TIMEOUT: SignedDuration = SignedDuration::from_hours(24);
/// Longest time for which it waits for other namespaces, which could keep the backups forever.
const FAR_TIMEOUT: SignedDuration = SignedDuration::from_hours(72);

/// The state that decides the next step of a restore.
#[expect(clippy::struct_excessive_bools, reason = "each bool is an independent observation")]
#[derive(Clone, Copy, Debug, Default)]
pub struct RestoreSituation {
    /// True if the status says that the restore has succeeded.
    pub is_restored: bool,
    /// True if the shard has its own data, or is about to get it.
    pub has_data: bool,
    /// The Job, and true if it belongs to the current `restoreFrom`.
    pub job: Option<(JobRun, bool)>,
    /// True if the volume of another request still exists, with the data that was restored on it.
    pub has_former_volume: bool,
    /// True if the location of the source's backups is known.
    pub has_source: bool,
}

/// The next step of a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestoreStep {
    /// Start the pods, because the data was restored.
    Start,
    /// Start the pods, because the shard already has data.
    Ignore,
    /// The location of the source's backups is unknown.
    AwaitSource,
    /// Delete the Job and the volume of an earlier `restoreFrom` first.
    Replace,
    /// Create the Job.
    Create,
    /// Wait for the Job.
    Await,
    /// The Job has failed permanently.
    Fail,
}

impl RestoreSituation {
    /// Decides the next step.
    pub fn step(self) -> RestoreStep {
        match self.job {
            _ if self.is_restored => RestoreStep::Start,
            Some((JobRun { ended: Some((_, true)), .. }, true)) => RestoreStep::Start,
            _ if self.has_data => RestoreStep::Ignore,
            Some((_, false)) => RestoreStep::Replace,
            Some((JobRun { ended: Some((_, false)), .. }, true)) => RestoreStep::Fail,
            Some((JobRun { ended: None, .. }, true)) => RestoreStep::Await,
            None if self.has_former_volume => RestoreStep::Replace,
            None if self.has_source => RestoreStep::Create,
            None => RestoreStep::AwaitSource,
        }
    }

    /// True if the Job of a successful restore has been kept for long enough.
    pub fn is_log_old(self, now: Timestamp) -> bool {
        let ended = self.job.and_then(|(run, _)| run.ended).filter(|(_, has_succeeded)| *has_succeeded);
        self.is_restored && ended.is_some_and(|(ended, _)| now.duration_since(ended) >= LOG_KEPT)
    }
}

/// True if a shard waits for restores in these namespaces. `far_since` keeps the time since which other namespaces read.
pub fn awaits(namespace: &str, readers: &[&str], far_since: &mut Option<Timestamp>, now: Timestamp) -> bool {
    *far_since = readers.iter().any(|reader| *reader != namespace).then(|| far_since.unwrap_or(now));
    readers.contains(&namespace) || far_since.is_some_and(|since| now.duration_since(since) < FAR_TIMEOUT)
}

/// True if the retention waits for a Job.
pub fn may_read(job: JobRun, now: Timestamp) -> bool {
    let is_recent = |time: Timestamp| now.duration_since(time) < JOB_TIMEOUT;
    match job.ended {
        Some((ended, has_succeeded)) => !has_succeeded && is_recent(ended),
        None => job.began.is_none_or(is_recent),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pods_start_once_the_data_is_restored() {
        let at = "2026-11-30T02:00:00Z".parse().unwrap();
        let running = JobRun::default();
        let (complete, failed) =
            (JobRun { ended: Some((at, true)), ..running }, JobRun { ended: Some((at, false)), ..running });
        let nothing = RestoreSituation::default();
        let known = RestoreSituation { has_source: true, ..nothing };
        let job = |run, is_current| RestoreSituation { job: Some((run, is_current)), ..known };
        for (what, situation, expected) in [
            ("its source is unknown", nothing, RestoreStep::AwaitSource),
            ("it is new", known, RestoreStep::Create),
            ("the Job runs", job(running, true), RestoreStep::Await),
            (
                "the Job runs, and the source is gone",
                RestoreSituation { has_source: false, ..job(running, true) },
                RestoreStep::Await,
            ),
            ("the Job failed", job(failed, true), RestoreStep::Fail),
            ("the request was corrected", job(failed, false), RestoreStep::Replace),
            ("the request was changed while it runs", job(running, false), RestoreStep::Replace),
            (
                "the volume of the corrected request is still there",
                RestoreSituation { has_former_volume: true, ..known },
                RestoreStep::Replace,
            ),
            ("the Job succeeded", job(complete, true), RestoreStep::Start),
            (
                "the pods have started",
                RestoreSituation { has_data: true, ..job(complete, true) },
                RestoreStep::Start,
            ),
            (
                "the Job is gone by now",
                RestoreSituation { has_data: true, is_restored: true, ..known },
                RestoreStep::Start,
            ),
            (
                "the request was changed afterwards",
                RestoreSituation { is_restored: true, ..job(complete, false) },
                RestoreStep::Start,
            ),
            ("it has data of its own", RestoreSituation { has_data: true, ..known }, RestoreStep::Ignore),
            (
                "it has data, and no source",
                RestoreSituation { has_data: true, ..nothing },
                RestoreStep::Ignore,
            ),
        ] {
            assert_eq!(situation.step(), expected, "{what}");
        }
    }

    #[test]
    fn the_job_of_a_successful_restore_is_kept_for_a_day() {
        let at: Timestamp = "2026-11-30T02:00:00Z".parse().unwrap();
        let job = |passed| Some((JobRun { ended: Some((at, passed)), ..JobRun::default() }, true));
        for (job, is_restored, hours, expected) in [
            (job(true), true, 23, false),
            (job(true), true, 24, true),
            // The result is not stored yet.
            (job(true), false, 24, false),
            (job(false), true, 24, false),
            (Some((JobRun::default(), true)), true, 24, false),
            (None, true, 24, false),
        ] {
            let situation = RestoreSituation { is_restored, job, ..RestoreSituation::default() };
            let now = at + SignedDuration::from_hours(hours);
            assert_eq!(situation.is_log_old(now), expected, "{situation:?} after {hours} h");
        }
    }

    #[test]
    fn backups_wait_for_other_namespaces_for_at_most_three_days_in_a_row() {
        let mut far_since = None;
        for (hour, readers, expected) in [
            (0, "", false),
            (1, "other", true),
            (72, "third", true),
            (73, "other", false),
            (74, "other own", true),
            (75, "other", false),
            (76, "", false),
            (77, "other", true),
        ] {
            let readers: Vec<&str> = readers.split_whitespace().collect();
            let now = Timestamp::UNIX_EPOCH + SignedDuration::from_hours(hour);
            assert_eq!(awaits("own", &readers, &mut far_since, now), expected, "{hour} {readers:?}");
        }
    }

    #[test]
    fn backups_wait_for_a_restore_job_for_at_most_a_day() {
        let began: Timestamp = "2026-11-30T02:00:00Z".parse().unwrap();
        let running = JobRun { began: Some(began), ..JobRun::default() };
        for (job, hours, expected) in [
            (JobRun::default(), 0, true),
            (running, 23, true),
            (running, 24, false),
            (JobRun { ended: Some((began, false)), ..running }, 23, true),
            (JobRun { ended: Some((began, false)), ..running }, 24, false),
            (JobRun { ended: Some((began, true)), ..running }, 0, false),
        ] {
            assert_eq!(may_read(job, began + SignedDuration::from_hours(hours)), expected, "{job:?}");
        }
    }
}
