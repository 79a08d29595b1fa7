//! Foresees that a backup volume fills up.

use k8s_openapi::jiff::{SignedDuration, Timestamp};
use multigres_crds::v1alpha1::BackupRetention;

use super::{StoredBackup, counted};

/// Time that the forecast covers.
const HORIZON: SignedDuration = SignedDuration::from_hours(72);
/// Shortest time over which the growth is averaged, so that the first import does not count as a trend.
const TREND: SignedDuration = SignedDuration::from_hours(24);

/// The use of a backup volume, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Space {
    /// Free space.
    pub free: u64,
    /// Size of the WAL archive.
    pub archive: u64,
}

impl Space {
    /// True if the volume is nine tenths full within three days. `runs` are the times of the next full backups.
    pub fn fills_up(
        self,
        backups: &[StoredBackup],
        retention: BackupRetention,
        runs: impl Iterator<Item = Timestamp>,
        now: Timestamp,
    ) -> bool {
        let (full, partial): (Vec<&StoredBackup>, _) = backups.iter().partition(|backup| backup.is_full());
        let mut ends: Vec<Timestamp> = full.iter().map(|backup| backup.ended).collect();
        let age = ends.first().map_or(TREND, |oldest| now.duration_since(*oldest).max(TREND));
        // The repository grows until the retention removes a full backup, which it does after the next one.
        let mut growing = HORIZON;
        for run in runs.take_while(|run| run.duration_since(now) <= HORIZON) {
            ends.push(run);
            if usize::try_from(counted(retention, ends.iter().copied(), run).full())
                .is_ok_and(|kept| ends.len() > kept)
            {
                growing = run.duration_since(now);
                break;
            }
        }
        let size = |backups: &[&StoredBackup]| {
            backups.iter().map(|backup| u128::from(backup.stored_size)).sum::<u128>()
        };
        let changes = u128::from(self.archive) + size(&partial);
        let next = full.last().map_or(0, |newest| u128::from(newest.stored_size))
            * (ends.len() - full.len()) as u128;
        let growth = next + changes * growing.unsigned_abs().as_millis() / age.unsigned_abs().as_millis();
        growth + (changes + size(&full) + u128::from(self.free)) / 10 > self.free.into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_volume_is_reported_days_before_it_is_full() {
        let day = |day: i64| Timestamp::from_second(day * 86_400).unwrap();
        // Each day adds a backup of 80, and 20 of WAL. Returns the first day with a warning.
        let warns = |capacity: u64, full, days| {
            let retention = BackupRetention { full: Some(full), differential: None, days };
            (0..30).find(|today| {
                let kept = counted(retention, (0..=*today).map(day), day(*today)).full();
                let backup = |at| StoredBackup {
                    id: "F".to_owned(),
                    stored_size: 80,
                    ended: day(at),
                    ..StoredBackup::default()
                };
                let backups: Vec<_> = ((today + 1 - i64::from(kept)).max(0)..=*today).map(backup).collect();
                let count = backups.len() as u64;
                let space = Space { free: capacity + 20 - count * 100, archive: (count - 1) * 20 };
                space.fills_up(&backups, retention, (today + 1..).map(day), day(*today))
            })
        };
        assert_eq!(warns(1000, 7, None), None, "the retention keeps it at 780");
        assert_eq!(warns(700, 7, None), Some(3), "it is full on day 7");
        assert_eq!(warns(1000, 7, Some(20)), Some(6), "it is full on day 10");
    }
}
