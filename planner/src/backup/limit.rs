//! Compares the duration of full backups with the time limits of Multigres v0.1.0.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::{BackupType, ShardBackup};

use super::stored::kind;

/// Longest duration of a backup. Multigres v0.1.0 limits the backup itself to 30 minutes, and its verification to 10.
pub const LONGEST_BACKUP: Duration = Duration::from_mins(45);
/// Time after which a backup that is interrupted again and again fails.
pub const GIVE_UP: Duration = Duration::from_hours(6);
/// Time limit of a backup, including its verification.
const BACKUP: Duration = Duration::from_mins(30);
/// Time limit of the verification, which reads the backup again.
const VERIFICATION: Duration = Duration::from_mins(10);
/// A full backup that takes this long, including its verification, causes a warning.
const NEAR: Duration = Duration::from_mins(20);

/// A finished full backup of a shard, from which the duration of the next one is estimated. Ordered by end time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FullBackup {
    ended: Timestamp,
    took: Duration,
    size: u64,
}

impl FullBackup {
    /// The full backup that a part of a MultigresBackup describes. None if its duration is unknown, because this
    /// process did not wait for its end.
    pub fn of(part: &ShardBackup) -> Option<Self> {
        let is_full = kind(part.backup_id.as_deref()?) == Some(BackupType::Full);
        let (began, ended) = (part.start_time.as_ref()?.0, part.completion_time.as_ref()?.0);
        let size = u64::try_from(part.size_bytes?).ok()?;
        (is_full && part.verified).then(|| Self { ended, took: since(began, ended), size })
    }

    /// Estimated duration of a full backup when the database has this size in bytes. None if it is well below the
    /// limit.
    pub fn nears_bound(self, size: u64) -> Option<Duration> {
        // If the pooler did not report the size of that backup, assume that the database has not grown since then.
        let before = if self.size == 0 { size.max(1) } else { self.size };
        let seconds = u128::from(self.took.as_secs()) * u128::from(size.max(before));
        let takes = Duration::from_secs(u64::try_from(seconds / u128::from(before)).ok()?);
        (takes >= NEAR).then_some(takes)
    }
}

/// The warning about full backups that take this long.
pub fn warning(takes: Duration) -> String {
    format!(
        "A full backup takes about {} min, and Multigres v0.1.0 aborts it after {} min: use faster volumes, or keep less \
         data in the database.",
        minutes(takes),
        minutes(BACKUP)
    )
}

/// True if pgBackRest was terminated by a signal instead of failing.
pub fn was_told_to_end(output: &str) -> bool {
    output.contains("terminated on signal") || output.contains("signal: ")
}

/// Names the time limit that ended pgBackRest after the time `took`. None if pgBackRest failed for another reason.
/// The output of pgBackRest mentions only the signal.
pub fn exceeded(output: &str, took: Duration) -> Option<String> {
    let steps = [
        ("pgbackrest backup failed", "the backup", BACKUP),
        // The limit of the backup includes its verification.
        ("pgbackrest verify failed", "the backup with its check", BACKUP),
        ("pgbackrest verify failed", "the check of the backup", VERIFICATION),
    ];
    let (_, step, bound) =
        steps.into_iter().find(|(failed, _, bound)| output.contains(failed) && took >= *bound)?;
    was_told_to_end(output)
        .then(|| format!("{step} took more than the {} min that Multigres v0.1.0 gives it", minutes(bound)))
}

fn minutes(time: Duration) -> u64 {
    time.as_secs() / 60
}

/// Time since a moment. Zero if the moment is in the future, because it comes from the clock of another machine.
pub(crate) fn since(moment: Timestamp, now: Timestamp) -> Duration {
    now.duration_since(moment).try_into().unwrap_or_default()
}

/// True if an incomplete backup has taken so long that it fails. `begun` is the start of its first attempt, or the
/// creation of its MultigresBackup if there was none.
pub fn is_overdue(begun: Timestamp, now: Timestamp) -> bool {
    since(begun, now) > GIVE_UP
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

    use super::*;

    fn part(id: &str, minutes: u64, size: i64) -> ShardBackup {
        let began: Timestamp = "2026-11-30T02:00:00Z".parse().unwrap();
        ShardBackup {
            backup_id: Some(id.to_owned()),
            start_time: Some(Time(began)),
            completion_time: Some(Time(began + Duration::from_mins(minutes))),
            size_bytes: Some(size),
            verified: true,
            ..ShardBackup::default()
        }
    }

    #[test]
    fn a_full_backup_close_to_the_time_limit_causes_a_warning() {
        for (took, size, now, expected) in [
            (19, 100, 100, None),
            (20, 100, 100, Some(20)),
            // The database has grown or shrunk since that backup.
            (10, 100, 150, None),
            (10, 100, 200, Some(20)),
            (20, 100, 50, Some(20)),
            (1, 0, 0, None),
            // The size of that backup is unknown.
            (1, 0, 100, None),
            (20, 0, 100, Some(20)),
        ] {
            let full = FullBackup::of(&part("20261130-020003F", took, size)).unwrap();
            let expected = expected.map(Duration::from_mins);
            assert_eq!(full.nears_bound(now), expected, "{took} min of {size}, now {now}");
        }
        assert_eq!(FullBackup::of(&part("20261130-020003F_20261130-031500I", 25, 1)), None);
        // Another process found the backup, possibly much later, so its duration is unknown.
        assert_eq!(FullBackup::of(&ShardBackup { verified: false, ..part("20261130-020003F", 25, 1) }), None);
    }

    #[test]
    fn errors_caused_by_a_time_limit_name_the_limit() {
        let failed = |what: &str, why: &str| {
            format!("pgbackrest {what} failed: exit status 63\nOutput: ERROR: [063]: {why}")
        };
        let (asked, minutes) = ("terminated on signal [SIGTERM]", Duration::from_mins);
        let expected = "the backup took more than the 30 min that Multigres v0.1.0 gives it";
        assert_eq!(exceeded(&failed("backup", asked), minutes(30)).as_deref(), Some(expected));
        let expected = "the check of the backup took more than the 10 min that Multigres v0.1.0 gives it";
        assert_eq!(exceeded(&failed("verify", asked), minutes(15)).as_deref(), Some(expected));
        let expected = "the backup with its check took more than the 30 min that Multigres v0.1.0 gives it";
        assert_eq!(exceeded(&failed("verify", asked), minutes(30)).as_deref(), Some(expected));
        // Something else terminated it, or it failed for another reason.
        assert_eq!(exceeded(&failed("backup", asked), minutes(29)), None);
        assert_eq!(exceeded(&failed("backup", "no space left"), minutes(31)), None);
    }
}
