//! The files of a repository that no longer have their checksums. A survey lists them like any other, so they are taken out of it.

use std::collections::{BTreeMap, BTreeSet};

use multigres_crds::v1alpha1::{BackupType, RepositoryDamage};

use super::stored::{StoredBackup, mark_unsound};
use super::survey::Survey;
use super::wal::WalFile;

/// The most files that the status lists. The oldest WAL gives way.
const MOST: usize = 1000;

/// The known damage of a repository.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Damage {
    files: BTreeSet<String>,
    /// The label of the newest backup when the damage was found that needs another one.
    after_backup: String,
}

impl From<RepositoryDamage> for Damage {
    fn from(RepositoryDamage { files, after_backup }: RepositoryDamage) -> Self {
        Self { files: files.into_iter().collect(), after_backup }
    }
}

impl Damage {
    /// Its form in the status. None without damage.
    pub fn recorded(&self) -> Option<RepositoryDamage> {
        let files: Vec<String> = self.files.iter().cloned().collect();
        (!files.is_empty()).then(|| RepositoryDamage { files, after_backup: self.after_backup.clone() })
    }

    /// Adds the verdicts of a reading that followed a survey. True if anything has changed.
    pub fn note(&mut self, verdicts: BTreeMap<String, bool>, survey: &Survey) -> bool {
        let before = self.files.clone();
        for (file, is_sound) in verdicts {
            if is_sound {
                self.files.remove(&file)
            } else {
                self.files.insert(file)
            };
        }
        while self.files.len() > MOST {
            self.files.pop_first();
        }
        // Old damage comes to light share by share. A backup for each would push the sound ones out.
        if let Some(newest) = survey.backups.last()
            && self.files.difference(&before).any(|file| before.is_empty() || is_needed(file, newest))
        {
            self.after_backup.clone_from(&newest.id);
        }
        self.files != before
    }

    /// The files that a survey of the whole repository has not found.
    pub fn expired(&self, survey: &Survey) -> Vec<String> {
        let exists = |file: &String| match file.split_once('/') {
            Some((label, _)) => survey.backups.iter().any(|backup| backup.id == label),
            None => WalFile::parse(file).is_some_and(|file| survey.archived.contains(file)),
        };
        self.files.iter().filter(|file| !exists(file)).cloned().collect()
    }

    /// Forgets these files.
    pub fn forget(&mut self, expired: &[String]) {
        self.files.retain(|file| !expired.contains(file));
    }

    /// Takes the files out of a survey. The primary's own copy of a segment does not help, because the archive keeps the first.
    pub fn apply(&self, survey: &mut Survey) {
        let segments = || self.files.iter().filter_map(|file| WalFile::parse(file));
        for files in [&mut survey.archived, &mut survey.kept] {
            segments().for_each(|segment| files.remove(segment));
            if let Some(oldest) = segments().next().filter(|_| self.files.len() == MOST) {
                files.0.retain(|first, _| first.segment.is_none() || *first > oldest);
            }
        }
        mark_unsound(&mut survey.backups, self.labels().map(str::to_owned).collect());
    }

    /// The type of the backup that has yet to follow the last finding.
    pub fn wanted(&self, survey: &Survey) -> Option<BackupType> {
        let is_replaced =
            survey.backups.iter().any(|backup| backup.complete && backup.id > self.after_backup);
        let type_ = if self.labels().next().is_some() { BackupType::Full } else { survey.closing_type() };
        (!self.files.is_empty() && !is_replaced).then_some(type_)
    }

    /// The files for a message.
    pub fn names(&self) -> String {
        let named: Vec<&str> = self.files.iter().rev().take(3).map(String::as_str).collect();
        match self.files.len() - named.len() {
            0 => named.join(", "),
            more => format!("{} and {more} more", named.join(", ")),
        }
    }

    fn labels(&self) -> impl Iterator<Item = &str> {
        self.files.iter().filter_map(|file| Some(file.split_once('/')?.0))
    }
}

/// True if a restore to the present reads a file, or one of the same full backup.
fn is_needed(file: &str, newest: &StoredBackup) -> bool {
    match WalFile::parse(file) {
        Some(file) => file.segment >= Some(newest.start.segment()),
        None => file.split(['/', '_']).next() == newest.id.split('_').next(),
    }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::jiff::Timestamp;

    use super::*;
    use crate::backup::survey::Chain;
    use crate::backup::wal::{Position, WalFiles};

    fn segment(number: u64) -> WalFile {
        WalFile { timeline: 1, segment: Some(number) }
    }

    /// Each backup begins in the segment of its number, and ends in that second.
    fn survey(backups: &[u8]) -> Survey {
        let backup = |&number: &u8| StoredBackup {
            id: format!("{number}F"),
            complete: true,
            timeline: 1,
            start: Position(u64::from(number) << 24),
            ended: Timestamp::from_second(number.into()).unwrap(),
            ..StoredBackup::default()
        };
        let archived: WalFiles = (1..2000).map(segment).collect();
        let (backups, kept) = (backups.iter().map(backup).collect(), archived.clone());
        Survey { backups, current: segment(2000), archived, kept, ..Survey::default() }
    }

    fn with(damage: &Damage, backups: &[u8]) -> Survey {
        let mut survey = survey(backups);
        damage.apply(&mut survey);
        survey
    }

    fn found(files: impl IntoIterator<Item = String>) -> Damage {
        let mut damage = Damage::default();
        assert!(damage.note(files.into_iter().map(|file| (file, false)).collect(), &survey(&[1, 5])));
        damage
    }

    #[test]
    fn damage_narrows_the_window_and_asks_for_one_backup() {
        for (file, chain, open_from, type_) in [
            (segment(3).to_string(), Chain::Whole, Some(5), BackupType::Incremental),
            (segment(6).to_string(), Chain::Broken(segment(6)), None, BackupType::Incremental),
            ("1F/bundle/1".to_owned(), Chain::Whole, Some(5), BackupType::Full),
            ("5F/bundle/1".to_owned(), Chain::NoBackup, None, BackupType::Full),
        ] {
            let damage = found([file.clone()]);
            let survey = with(&damage, &[1, 5]);
            let open = survey.ranges(true).pop().filter(|range| range.until.is_none());
            assert_eq!((survey.chain(), open.map(|it| it.from.0.as_second())), (chain, open_from), "{file}");
            assert_eq!(
                [&survey, &with(&damage, &[1, 5, 8])].map(|it| damage.wanted(it)),
                [Some(type_), None]
            );
            assert_eq!(Damage::from(damage.recorded().unwrap()), damage);
        }
    }

    #[test]
    fn a_file_stays_damaged_until_it_is_sound_or_gone() {
        let mut damage = found(["1F/a".to_owned(), "5F/a".to_owned(), segment(3000).to_string()]);
        assert!(!damage.note([("5F/a".to_owned(), false)].into(), &survey(&[1, 5, 8])));
        assert_eq!(damage.wanted(&survey(&[1, 5, 8])), None, "known damage asks for no further backup");
        for (file, is_wanted) in [
            ("1F/b".to_owned(), false),
            (segment(7).to_string(), false),
            ("8F/a".to_owned(), true),
            (segment(8).to_string(), true),
        ] {
            let mut later = damage.clone();
            assert!(later.note([(file.clone(), false)].into(), &survey(&[1, 5, 8])));
            assert_eq!(later.wanted(&survey(&[1, 5, 8])).is_some(), is_wanted, "{file}");
        }
        damage.forget(&damage.expired(&survey(&[5])));
        assert_eq!(damage.names(), "5F/a");
        assert!(damage.note([("5F/a".to_owned(), true)].into(), &survey(&[5])));
        assert_eq!(damage.recorded(), None);
    }

    #[test]
    fn wal_that_the_status_cannot_list_is_not_offered() {
        let damage = found((3..1500).map(|number| segment(number).to_string()));
        assert_eq!(with(&damage, &[1]).archived, (1500..2000).map(segment).collect());
        assert!(damage.names().ends_with(" and 997 more"));
    }
}
