//! Judges if the primary of a shard archives its WAL.

use std::time::Duration;

use crate::Moment;

/// Interval of the checks.
const INTERVAL: Duration = Duration::from_secs(15);
/// The same while a planned change may wait for them.
const FAST_INTERVAL: Duration = Duration::from_secs(2);
/// Time for which archiving must have failed before it is reported. PostgreSQL retries after a minute.
const FAILING: Duration = Duration::from_secs(90);
/// Time for which a planned change waits for a backlog that does not shrink. The change may be the remedy.
const STALLED: Duration = Duration::from_mins(10);

/// State of a shard's WAL archive.
#[derive(Clone, Debug, Default)]
pub struct Archive {
    /// Time of the last attempt to check it.
    tried: Option<Moment>,
    /// True once a check has found no failure.
    pub has_worked: bool,
    /// The segment that cannot be archived, and the time since which archiving has failed.
    failed: Option<(String, Moment)>,
    /// The size below which the current backlog makes progress, and the time of its last progress.
    backlog: Option<(u32, Moment)>,
    /// The backlog of the last check.
    latest: u32,
    /// Time of the last check at which no file waited.
    pub complete_at: Option<Moment>,
}

impl Archive {
    /// True if the caller must check the archive now. A check that fails is not repeated at once.
    pub fn begin_check(&mut self, is_awaited: bool, now: Moment) -> bool {
        let begins = now.is_due(self.tried, if is_awaited { FAST_INTERVAL } else { INTERVAL });
        if begins {
            self.tried = Some(now);
        }
        begins
    }

    /// Notes the number of files that wait, and the one that has failed.
    pub fn record_check(&mut self, backlog: u32, failed: Option<String>, now: Moment) {
        self.latest = backlog;
        self.has_worked |= failed.is_none();
        if backlog == 0 && failed.is_none() {
            self.complete_at = Some(now);
        }
        let since = self.failed.as_ref().map_or(now, |(_, since)| *since);
        self.failed = failed.map(|segment| (segment, since));
        self.backlog = match self.backlog {
            _ if backlog == 0 => None,
            // Once nothing waits for it, it may grow for hours. It counts again as soon as it shrinks.
            Some((mark, since)) if backlog >= mark => {
                Some((if now.since(since) < STALLED { mark } else { backlog }, since))
            }
            _ => Some((backlog, now)),
        };
    }

    /// Notes that the operator itself keeps the primary from archiving. The time for its progress begins afterwards.
    pub fn excuse(&mut self, now: Moment) {
        self.backlog = self.backlog.map(|_| (self.latest, now));
    }

    /// True if the last attempt of the archiver has failed.
    pub fn fails(&self) -> bool {
        self.failed.is_some()
    }

    /// Number of files that the primary has yet to archive, while there is hope that it will.
    pub fn backlog(&self, now: Moment) -> Option<u32> {
        self.backlog.filter(|(_, since)| now.since(*since) < STALLED).map(|(files, _)| files)
    }

    /// The segment that PostgreSQL has not been able to archive for a while.
    pub fn failing(&self, now: Moment) -> Option<&str> {
        let lasting = self.failed.as_ref().filter(|(_, since)| now.since(*since) >= FAILING);
        lasting.map(|(segment, _)| segment.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minute(minute: u64) -> Moment {
        Moment(Duration::from_mins(minute))
    }

    #[test]
    fn a_failed_check_of_the_archive_is_retried_after_an_interval() {
        let mut archive = Archive::default();
        assert_eq!([0, 0, 1].map(|at| archive.begin_check(false, minute(at))), [true, false, true]);
    }

    #[test]
    fn a_failing_archive_is_reported_after_a_while() {
        let mut archive = Archive::default();
        archive.record_check(1, Some("1".to_owned()), minute(0));
        assert_eq!(
            ([1, 2].map(|at| archive.failing(minute(at))), archive.has_worked),
            ([None, Some("1")], false)
        );
        archive.record_check(0, None, minute(2));
        assert_eq!((archive.failing(minute(2)), archive.has_worked), (None, true));
    }

    #[test]
    fn an_excused_backlog_counts_although_it_has_grown_for_long() {
        let mut archive = Archive::default();
        for (at, backlog) in [(0, 1), (30, 500)] {
            archive.record_check(backlog, None, minute(at));
        }
        assert_eq!(archive.backlog(minute(30)), None);
        archive.excuse(minute(30));
        assert_eq!([39, 40].map(|at| archive.backlog(minute(at))), [Some(500), None]);
    }

    #[test]
    fn a_backlog_counts_while_it_shrinks() {
        let mut archive = Archive::default();
        let wavering = [(0, 9, true), (9, 8, true), (18, 20, true), (19, 8, false), (20, 0, false)];
        let draining = [(21, 1, true), (40, 900, false), (41, 800, true), (50, 400, true), (59, 1, true)];
        for (at, backlog, counts) in [wavering, draining].concat() {
            archive.record_check(backlog, None, minute(at));
            assert_eq!(archive.backlog(minute(at)).is_some(), counts, "{at}");
        }
    }
}
