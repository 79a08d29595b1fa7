//! Backups in a repository, identified by pgBackRest's labels. A full backup has a label such as
//! `20261130-020003F`. The label of a backup that builds on it has a suffix, such as `_20261130-031500D` or
//! `_20261130-031500I`.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::{BackupRetention, BackupType};

use super::part::expendable;
use super::wal::Position;

/// Number of failed full backups that are kept in addition to the good ones. It is less than the number of failed
/// MultigresBackups that are kept, because a backup without its MultigresBackup counts as good.
const FAILED: usize = 3;

/// The backups to expire.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Expiry {
    /// All except this many.
    Beyond {
        /// Number of full backups to keep, with everything that depends on them.
        full: i32,
        /// Number of differential backups to keep.
        differential: i32,
    },
    /// This backup, and those that depend on it.
    Backup(String),
}

/// A backup in a repository.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct StoredBackup {
    /// pgBackRest's label.
    pub id: String,
    /// Job for which it was taken.
    pub job: String,
    /// True if it can be restored.
    pub complete: bool,
    /// True if pgBackRest still lists it, although its manifest is gone, or that of a backup that it builds on.
    pub is_lost: bool,
    /// True if other files of it are missing or damaged, or of a backup that it builds on. pgBackRest keeps it until it expires.
    pub is_damaged: bool,
    /// Label of the backup that it builds on.
    pub prior: Option<String>,
    /// Uncompressed size of the data.
    pub size: u64,
    /// Its size in the repository, without the backups that it builds on.
    pub stored_size: u64,
    /// The timeline on which it was taken.
    pub timeline: u32,
    /// WAL position from which a restore replays.
    pub start: Position,
    /// WAL position at which it is consistent.
    pub stop: Position,
    /// The first time for which pgBackRest restores from it.
    pub ended: Timestamp,
    /// True if the primary took it.
    pub from_primary: bool,
}

/// Type of a backup, by its label.
pub fn kind(id: &str) -> Option<BackupType> {
    match id.chars().last()? {
        'F' => Some(BackupType::Full),
        'D' => Some(BackupType::Differential),
        'I' => Some(BackupType::Incremental),
        _ => None,
    }
}

/// Marks the backups whose manifests are `missing` as lost, and all that build on them. The oldest must come first.
pub fn mark_lost(backups: &mut [StoredBackup], missing: BTreeSet<String>) {
    for backup in with_dependents(backups, missing) {
        (backup.is_lost, backup.complete) = (true, false);
    }
}

/// Marks the backups that have fewer bytes `stored` than were written as damaged, and all that build on them.
pub fn mark_damaged(backups: &mut [StoredBackup], stored: &BTreeMap<String, u64>) {
    let is_short =
        |backup: &&StoredBackup| stored.get(&backup.id).is_none_or(|bytes| *bytes < backup.stored_size);
    let short = backups.iter().filter(is_short).map(|backup| backup.id.clone()).collect();
    mark_unsound(backups, short);
}

/// Marks these backups as damaged, and all that build on them.
pub(super) fn mark_unsound(backups: &mut [StoredBackup], ids: BTreeSet<String>) {
    for backup in with_dependents(backups, ids) {
        (backup.is_damaged, backup.complete) = (true, false);
    }
}

fn with_dependents(
    backups: &mut [StoredBackup],
    mut ids: BTreeSet<String>,
) -> impl Iterator<Item = &mut StoredBackup> {
    backups.iter_mut().filter(move |backup| {
        if backup.prior.as_ref().is_some_and(|prior| ids.contains(prior)) {
            ids.insert(backup.id.clone());
        }
        ids.contains(&backup.id)
    })
}

impl Expiry {
    /// Removes the full backups that this expires, and those that build on them.
    pub fn apply(&self, backups: &mut Vec<StoredBackup>) {
        match self {
            Self::Backup(id) => backups.retain(|backup| !backup.id.starts_with(id)),
            Self::Beyond { full, .. } => {
                let newest_first = backups.iter().enumerate().rev().filter(|(_, backup)| backup.is_full());
                let oldest = newest_first.take(usize::try_from(*full).unwrap_or(usize::MAX)).last();
                backups.drain(..oldest.map_or(0, |(index, _)| index));
            }
        }
    }
}

impl StoredBackup {
    /// True if it builds on no other backup.
    pub fn is_full(&self) -> bool {
        kind(&self.id) == Some(BackupType::Full)
    }

    /// True if the repository has all files that a restore of it reads.
    pub fn has_files(&self) -> bool {
        !self.is_lost && !self.is_damaged
    }
}

/// The retention with a number of full backups that also covers its days: all from these days, and one before.
pub fn counted(
    retention: BackupRetention,
    ends: impl Iterator<Item = Timestamp>,
    now: Timestamp,
) -> BackupRetention {
    let Some(days) = retention.days else { return retention };
    let recent = ends.filter(|ended| now.duration_since(*ended).as_hours() < i64::from(days) * 24).count();
    BackupRetention {
        full: Some(retention.full().max(i32::try_from(recent + 1).unwrap_or(i32::MAX))),
        ..retention
    }
}

/// The command to expire backups, if more exist than the retention keeps. Backups of `failed` jobs do not count.
pub fn expiry(
    backups: &[StoredBackup],
    failed: impl FnOnce() -> BTreeSet<String>,
    retention: BackupRetention,
) -> Option<Expiry> {
    // Usually there is no surplus, and the failed jobs need not be looked up.
    surplus(backups, &BTreeSet::new(), retention)?;
    surplus(backups, &failed(), retention)
}

fn surplus(
    backups: &[StoredBackup],
    failed: &BTreeSet<String>,
    retention: BackupRetention,
) -> Option<Expiry> {
    let is_sound = |backup: &&StoredBackup| backup.complete && !failed.contains(&backup.job);
    let kinds = || backups.iter().filter(is_sound).filter_map(|backup| kind(&backup.id));
    let full = kinds().filter(|kind| *kind == BackupType::Full).count();
    // A differential backup is kept while it is among the newest `retention.differential()` full and differential
    // ones.
    let independent: Vec<BackupType> = kinds().filter(|kind| *kind != BackupType::Incremental).collect();
    let kept = |number: i32| usize::try_from(number).unwrap_or(usize::MAX);
    let old = independent.iter().rev().skip(kept(retention.differential()));
    let is_surplus = full > kept(retention.full()) || old.into_iter().any(|kind| *kind != BackupType::Full);
    // pgBackRest also counts failed backups, and would keep them instead of an older good one. So the number of
    // full backups to keep is raised by the number of failed ones.
    let newest_first = backups.iter().rev().filter(|backup| backup.is_full());
    let mut missing = kept(retention.full());
    let needed = newest_first.take_while(|backup| {
        let is_needed = missing > 0;
        missing = missing.saturating_sub(usize::from(is_sound(backup)));
        is_needed
    });
    let unsound: Vec<&StoredBackup> = needed.filter(|backup| !is_sound(backup)).collect();
    if unsound.len() > FAILED {
        return unsound.last().map(|oldest| Expiry::Backup(oldest.id.clone()));
    }
    let full = retention.full().saturating_add(i32::try_from(unsound.len()).unwrap_or(i32::MAX));
    is_surplus.then(|| Expiry::Beyond { full, differential: retention.differential() })
}

/// The command to expire a backup whose MultigresBackup was deleted with `reclaimPolicy: Expire`, if there is one.
/// `jobs` are the jobs of the existing MultigresBackups, and `failed` those that have failed. Backups from before
/// `since` belong to an earlier shard and are kept, and so is the last good full backup.
pub fn abandoned(
    backups: &[StoredBackup],
    jobs: impl FnOnce() -> BTreeSet<String>,
    failed: impl FnOnce() -> BTreeSet<String>,
    since: Timestamp,
) -> Option<Expiry> {
    let is_expendable = |backup: &&StoredBackup| expendable(&backup.job).is_some_and(|made| made >= since);
    let mut expendable = backups.iter().filter(is_expendable).peekable();
    // Usually there is none, and the jobs need not be collected.
    expendable.peek()?;
    let (jobs, failed) = (jobs(), failed());
    let full = |backup: &&StoredBackup| backup.complete && backup.is_full() && !failed.contains(&backup.job);
    let is_last = |backup: &StoredBackup| full(&backup) && backups.iter().filter(full).count() == 1;
    let abandoned = expendable.find(|backup| !jobs.contains(&backup.job) && !is_last(backup));
    abandoned.map(|backup| Expiry::Backup(backup.id.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_expires_with_its_record_if_its_policy_says_so() {
        let stored = |id: &str, job: &str| StoredBackup {
            id: id.to_owned(),
            job: job.to_owned(),
            complete: true,
            ..StoredBackup::default()
        };
        let since = "2026-11-30T00:00:00Z".parse().unwrap();
        let job = "20261130-020000.000000_abcdefgh_expire";
        let first = || stored("20261129-020003F", "20261129-020000.000000_first");
        let second = || stored("20261130-020003F", job);
        let expired = Some(Expiry::Backup("20261130-020003F".to_owned()));
        let records = || BTreeSet::from([job.to_owned()]);
        let none = BTreeSet::new;
        assert_eq!(abandoned(&[first(), second()], none, none, since), expired);
        assert_eq!(abandoned(&[first(), second()], records, none, since), None, "its record is there");
        assert_eq!(abandoned(&[second()], none, none, since), None, "it is the only one");
        let failed = || BTreeSet::from([first().job]);
        assert_eq!(abandoned(&[first(), second()], none, failed, since), None, "it is the only sound one");
        let later = "2026-12-01T00:00:00Z".parse().unwrap();
        assert_eq!(abandoned(&[first(), second()], none, none, later), None, "it is older than the shard");
    }

    #[test]
    fn a_backup_is_lost_with_any_that_it_builds_on() {
        for (missing, expected) in [("a", "abcd"), ("b", "bc"), ("d", "d"), ("e", "e"), ("z", "")] {
            let priors = [("a", None), ("b", Some("a")), ("c", Some("b")), ("d", Some("a")), ("e", None)];
            let mut backups = priors.map(|(id, prior)| StoredBackup {
                id: id.to_owned(),
                prior: prior.map(str::to_owned),
                complete: true,
                ..StoredBackup::default()
            });
            mark_lost(&mut backups, [missing.to_owned()].into());
            for StoredBackup { id, is_lost, complete, .. } in backups {
                assert_eq!([is_lost, !complete], [expected.contains(&id); 2], "{id} without {missing}");
            }
        }
    }

    #[test]
    fn a_label_tells_the_type() {
        for (id, expected) in [
            ("20261130-020003F", Some(BackupType::Full)),
            ("20261130-020003F_20261130-031500D", Some(BackupType::Differential)),
            ("20261130-020003F_20261201-001500I", Some(BackupType::Incremental)),
            ("", None),
            ("latest", None),
        ] {
            assert_eq!(kind(id), expected, "{id}");
        }
    }

    #[test]
    fn only_backups_beyond_the_retention_expire() {
        // One letter per backup, oldest first. A lowercase letter is an incomplete backup.
        for (backups, full, differential, is_expired) in [
            ("", 1, 1, false),
            ("F", 1, 1, false),
            ("FF", 2, 1, false),
            ("FFF", 2, 1, true),
            ("FFf", 2, 1, false),
            ("FIIII", 1, 1, false),
            ("FD", 1, 1, false),
            ("FDD", 1, 1, true),
            ("FDID", 1, 2, false),
            ("FDIDD", 1, 2, true),
            // Full backups count too.
            ("FDF", 2, 1, true),
            ("FDF", 2, 2, false),
        ] {
            let stored = |letter: char| StoredBackup {
                id: letter.to_uppercase().to_string(),
                complete: letter.is_uppercase(),
                ..StoredBackup::default()
            };
            let stored: Vec<StoredBackup> = backups.chars().map(stored).collect();
            let retention =
                BackupRetention { full: Some(full), differential: Some(differential), days: None };
            let expected = is_expired.then_some(Expiry::Beyond { full, differential });
            assert_eq!(expiry(&stored, BTreeSet::new, retention), expected, "{backups}");
        }
    }

    #[test]
    fn restores_reach_back_as_many_days_as_the_retention_says() {
        let day = |day: i64| Timestamp::from_second(day * 86_400).unwrap();
        for (full, days, expected) in [(2, None, 2), (2, Some(1), 2), (2, Some(5), 4), (9, Some(5), 9)] {
            let retention = BackupRetention { full: Some(full), differential: None, days };
            assert_eq!(counted(retention, [1, 3, 5, 7, 9].map(day).into_iter(), day(9)).full(), expected);
        }
    }

    #[test]
    fn an_expiry_takes_dependent_backups_along() {
        let beyond = |full| Expiry::Beyond { full, differential: 1 };
        for (expiry, expected) in [
            (beyond(1), "2F 2F_3I"),
            (beyond(3), "1F 1F_2D 2F 2F_3I"),
            (Expiry::Backup("2F".to_owned()), "1F 1F_2D"),
        ] {
            let stored = |id: &str| StoredBackup { id: id.to_owned(), ..StoredBackup::default() };
            let mut backups = ["1F", "1F_2D", "2F", "2F_3I"].map(stored).to_vec();
            expiry.apply(&mut backups);
            assert_eq!(backups, expected.split(' ').map(stored).collect::<Vec<_>>());
        }
    }

    #[test]
    fn failed_backups_expire_before_they_fill_the_archive() {
        let stored = |id: &str| StoredBackup {
            id: format!("{id}F"),
            job: id.to_owned(),
            complete: true,
            ..StoredBackup::default()
        };
        let backups = ["1", "2", "3", "4", "5"].map(stored);
        let failed = || BTreeSet::from(["2", "3", "4", "5"].map(str::to_owned));
        let retention = BackupRetention { full: Some(1), differential: Some(1), days: None };
        assert_eq!(expiry(&backups[..4], failed, retention), None);
        assert_eq!(expiry(&backups, failed, retention), Some(Expiry::Backup("2F".to_owned())));
        let damaged = backups.map(|backup| StoredBackup { complete: backup.job == "1", ..backup });
        assert_eq!(expiry(&damaged, BTreeSet::new, retention), Some(Expiry::Backup("2F".to_owned())));
    }

    #[test]
    fn valid_backups_do_not_expire_because_of_damaged_ones() {
        // A lowercase letter is a backup of damaged data, and `X` is a full backup whose MultigresBackup has
        // failed.
        for (backups, full, expected) in [
            ("FX", 1, None),
            ("Ff", 1, None),
            ("FXXF", 1, Some(1)),
            ("FFX", 1, Some(2)),
            ("FFXf", 1, Some(3)),
            ("FXFFX", 2, Some(3)),
            // Only the differential ones are too many.
            ("FDDXX", 1, Some(3)),
        ] {
            let stored = |letter: char| StoredBackup {
                id: if letter == 'X' { 'F' } else { letter.to_ascii_uppercase() }.to_string(),
                job: letter.to_string(),
                complete: letter.is_uppercase(),
                ..StoredBackup::default()
            };
            let stored: Vec<StoredBackup> = backups.chars().map(stored).collect();
            let retention = BackupRetention { full: Some(full), differential: Some(1), days: None };
            let expected = expected.map(|full| Expiry::Beyond { full, differential: 1 });
            let failed = || BTreeSet::from(["X".to_owned()]);
            assert_eq!(expiry(&stored, failed, retention), expected, "{backups}");
        }
    }
}
