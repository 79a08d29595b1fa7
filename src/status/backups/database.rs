//! Combines the backup statuses of a database's shards into one. A database can be restored to a point in time only
//! if all of its shards can.

use multigres_crds::v1alpha1::{BackupStatus, DrillResult, RecoverableRange};

/// Maximum number of full backups, and of ranges, in a status.
pub const MAX_LISTED: usize = 100;

/// The backup status of a database. None if a shard has no status yet.
pub fn over_all<'a>(shards: impl IntoIterator<Item = Option<&'a BackupStatus>>) -> Option<BackupStatus> {
    let shards: Vec<&BackupStatus> = shards.into_iter().collect::<Option<_>>()?;
    let fewest = shards.iter().min_by_key(|shard| shard.full.len())?;
    // None sorts first: if a shard has no backup, neither has the database.
    let last_successful = shards.iter().map(|shard| &shard.last_successful).min()?;
    let recoverable =
        shards.iter().map(|shard| shard.earliest_recoverable.as_ref()).collect::<Option<Vec<_>>>();
    let ranges =
        shards.iter().map(|shard| shard.recoverable.clone()).reduce(|one, other| common(&one, &other))?;
    let drills = shards.iter().map(|shard| shard.last_drill.as_ref());
    Some(BackupStatus {
        last_successful: last_successful.clone(),
        last_failed: shards.iter().filter_map(|shard| shard.last_failed.clone()).max(),
        count: shards.iter().map(|shard| shard.count).min()?,
        full: fewest.full.clone(),
        earliest_recoverable: recoverable.and_then(|times| times.into_iter().max().cloned()),
        recoverable: ranges,
        next_scheduled: shards.iter().filter_map(|shard| shard.next_scheduled.clone()).min(),
        kept_volumes: shards.iter().flat_map(|shard| shard.kept_volumes.clone()).take(MAX_LISTED).collect(),
        // A failed drill comes first, then a shard without any, then the oldest drill.
        last_drill: drills
            .min_by_key(|drill| {
                let has_failed = drill.is_some_and(|drill| drill.result != DrillResult::Passed);
                (!has_failed, drill.map(|drill| drill.time.clone()))
            })?
            .cloned(),
    })
}

/// Sets the times to which a shard can be restored.
pub fn set_ranges(status: &mut BackupStatus, ranges: Vec<RecoverableRange>) {
    status.earliest_recoverable =
        ranges.last().filter(|range| range.until.is_none()).map(|range| range.from.clone());
    status.recoverable = newest(ranges);
}

fn newest(mut ranges: Vec<RecoverableRange>) -> Vec<RecoverableRange> {
    ranges.split_off(ranges.len().saturating_sub(MAX_LISTED))
}

/// The times that both lists have.
fn common(ones: &[RecoverableRange], others: &[RecoverableRange]) -> Vec<RecoverableRange> {
    let both = |one: &RecoverableRange, other: &RecoverableRange| RecoverableRange {
        from: one.from.clone().max(other.from.clone()),
        until: one.until.iter().chain(&other.until).min().cloned(),
    };
    let ranges = ones.iter().flat_map(|one| others.iter().map(move |other| both(one, other)));
    newest(ranges.filter(|range| range.until.as_ref().is_none_or(|until| range.from <= *until)).collect())
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use multigres_crds::v1alpha1::DrillStatus;

    use super::*;

    fn time(hour: u8) -> Time {
        Time(format!("2026-11-30T{hour:02}:00:00Z").parse().unwrap())
    }

    #[test]
    fn the_status_of_a_database_combines_the_worst_of_its_shards() {
        let shard = |first: u8, last: u8, count: i32| BackupStatus {
            last_successful: Some(time(last)),
            earliest_recoverable: Some(time(first)),
            full: (first..=last).rev().map(time).collect(),
            count,
            ..BackupStatus::default()
        };
        let (one, other) = (shard(1, 5, 9), BackupStatus { next_scheduled: Some(time(9)), ..shard(3, 4, 2) });
        let expected = BackupStatus {
            last_successful: Some(time(4)),
            earliest_recoverable: Some(time(3)),
            full: vec![time(4), time(3)],
            count: 2,
            next_scheduled: Some(time(9)),
            ..BackupStatus::default()
        };
        assert_eq!(over_all([Some(&one), Some(&other)]), Some(expected));
        let none = over_all([Some(&one), Some(&BackupStatus::default())]).unwrap();
        assert_eq!((none.last_successful, none.earliest_recoverable, none.count), (None, None, 0));
        assert_eq!(over_all([Some(&one), None]), None);
        assert_eq!(over_all([]), None);
    }

    #[test]
    fn a_gap_of_one_shard_is_that_of_the_database() {
        let shard = |ranges: &[(u8, Option<u8>)]| {
            let mut status = BackupStatus::default();
            let range = |(from, until): &(u8, Option<u8>)| RecoverableRange {
                from: time(*from),
                until: until.map(time),
            };
            set_ranges(&mut status, ranges.iter().map(range).collect());
            status
        };
        let one = shard(&[(1, Some(3)), (5, None)]);
        for (other, expected) in [
            (shard(&[(2, Some(6)), (8, None)]), shard(&[(2, Some(3)), (5, Some(6)), (8, None)])),
            (shard(&[(4, Some(7))]), shard(&[(5, Some(7))])),
        ] {
            assert_eq!(over_all([Some(&one), Some(&other)]), Some(expected));
        }
    }

    #[test]
    fn a_failed_drill_of_one_shard_is_that_of_the_database() {
        let drill = |hour, result| DrillStatus { time: time(hour), result, seconds: 9, message: None };
        let shard = |last_drill| BackupStatus { last_drill, ..BackupStatus::default() };
        let (early, late) = (drill(1, DrillResult::Passed), drill(3, DrillResult::Passed));
        let failed = drill(2, DrillResult::Failed);
        for (drills, expected) in [
            ([Some(&early), Some(&late)], Some(&early)),
            ([Some(&late), Some(&failed)], Some(&failed)),
            ([Some(&failed), Some(&early)], Some(&failed)),
            ([None, Some(&late)], None),
            ([None, Some(&failed)], Some(&failed)),
            ([None, None], None),
        ] {
            let [one, other] = drills.map(|drill| shard(drill.cloned()));
            let found = over_all([Some(&one), Some(&other)]).unwrap().last_drill;
            assert_eq!(found.as_ref(), expected, "{drills:?}");
        }
    }
}
