//! Finds the times to which a repository restores a shard, and the gaps between them.
//!
//! For a time, pgBackRest takes the last backup before it. PostgreSQL then finds the newest timeline by asking for one
//! history file after another, and reads each segment from the timeline that has completed it.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ops::Range;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::{BackupType, RecoverableRange};

use super::space::Space;
use super::wal::{Position, WalFile, WalFiles};
use super::{StoredBackup, kind};

/// Number of segments in which the last commit before a gap is searched.
const SEARCHED: usize = 8;

/// The contents of a repository, and the WAL of the primary.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Survey {
    /// True if the spec has another location, so that the primary is about to stop archiving here.
    pub is_former: bool,
    /// Reason why the contents are unknown.
    pub fault: Option<Fault>,
    /// The backups, oldest first.
    pub backups: Vec<StoredBackup>,
    /// The segment in which the primary writes.
    pub current: WalFile,
    /// The earlier timelines of the primary, oldest first, and the positions at which they end.
    pub ancestors: Vec<(u32, Position)>,
    /// The files in the archive.
    pub archived: WalFiles,
    /// The files that the primary has yet to archive.
    pub queued: WalFiles,
    /// The other complete files that the primary has.
    pub kept: WalFiles,
    /// Time of the last commit up to the end of some segments. See [`Self::last_segments`].
    pub commits: BTreeMap<WalFile, Timestamp>,
    /// The use of the volume, unless the repository is in a bucket.
    pub space: Option<Space>,
    /// The damaged files that the repository no longer has.
    pub expired: Vec<String>,
}

/// Reason why nothing can be restored from a repository.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// There is no repository.
    Missing,
    /// It cannot be used, for this reason.
    Unusable(String),
}

/// The state of the way from the newest backup to the present.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Chain {
    /// At most the newest files are missing, which the primary is about to archive.
    Whole,
    /// Files are missing, but the primary has all of them.
    Mendable,
    /// This file is lost.
    Broken(WalFile),
    /// There is no backup, or the newest one is lost or from a timeline that was abandoned.
    NoBackup,
    /// A restore would follow this timeline, which is not that of the primary.
    Misled(u32),
}

/// Segments that follow a backup without a gap.
struct Stretch {
    from: Timestamp,
    segments: Range<u64>,
    /// The time from which pgBackRest takes a backup that is lost or of an abandoned timeline.
    spoiled: Option<Timestamp>,
}

impl Survey {
    /// The state of the way from the newest backup to the present.
    pub fn chain(&self) -> Chain {
        let next = self.current.timeline.saturating_add(1);
        if self.archived.contains(WalFile::history(next)) {
            return Chain::Misled(next);
        }
        let Some(newest) = self.backups.last().filter(|backup| self.descends_from(backup)) else {
            return Chain::NoBackup;
        };
        let is_archived = |file: &WalFile| self.archived.contains(*file);
        let missing = || self.needed(newest).filter(|file| !is_archived(file));
        let mut rest = self.needed(newest).skip_while(is_archived);
        if let Some(lost) = missing().find(|file| !self.queued.contains(*file) && !self.kept.contains(*file))
        {
            Chain::Broken(lost)
        } else if rest.all(|file| self.queued.contains(file)) {
            // Parallel pushes end in any order, but a file stays queued until those before it are archived.
            Chain::Whole
        } else {
            Chain::Mendable
        }
    }

    /// The oldest backup that is lost. pgBackRest chooses such backups for restores until it has taken another one.
    pub fn lost(&self) -> Option<&StoredBackup> {
        self.backups.iter().find(|backup| backup.is_lost)
    }

    /// The type of the backup that closes a gap. An incremental one is quick, and displaces no full one. But it would
    /// expire early with a differential one, and pgBackRest refuses its label if that of a lost backup is later.
    pub fn closing_type(&self) -> BackupType {
        let base = self
            .backups
            .iter()
            .rfind(|one| !one.has_files() || kind(&one.id) != Some(BackupType::Incremental));
        if base.is_some_and(|base| base.is_full() && base.has_files()) {
            BackupType::Incremental
        } else {
            BackupType::Full
        }
    }

    /// Files that the archive lacks, and that the primary has but would not archive, because it got them as a standby.
    pub fn forgotten(&self) -> impl Iterator<Item = WalFile> {
        let oldest = self.backups.iter().find(|backup| self.descends_from(backup));
        let needed = oldest.into_iter().flat_map(|oldest| self.needed(oldest));
        needed.filter(|file| !self.archived.contains(*file) && self.kept.contains(*file))
    }

    /// The times that can be restored. The last range has no end only if the archive `grows`.
    pub fn ranges(&self, grows: bool) -> Vec<RecoverableRange> {
        let (closed, open) = self.stretches(grows);
        let range = |stretch: Stretch| {
            let commit = *self.commits.get(&self.file(stretch.segments.clone().next_back()?))?;
            // A restore ends at the first commit after its target, and fails if there is none.
            let end = stretch.spoiled.map_or(commit, |spoiled| spoiled.min(commit));
            let until = Timestamp::from_second((end.as_microsecond() - 1).div_euclid(1_000_000)).ok()?;
            (stretch.from <= until)
                .then_some(RecoverableRange { from: Time(stretch.from), until: Some(Time(until)) })
        };
        let open = open.map(|stretch| RecoverableRange { from: Time(stretch.from), until: None });
        closed.into_iter().filter_map(range).chain(open).collect()
    }

    /// The last segments of each range that has an end, the newest first. The last commit in them belongs into
    /// `commits`, under the newest one.
    pub fn last_segments(&self, grows: bool) -> Vec<Vec<WalFile>> {
        let last = |stretch: Stretch| stretch.segments.rev().take(SEARCHED).map(|at| self.file(at)).collect();
        self.stretches(grows).0.into_iter().map(last).collect()
    }

    /// The stretches that have ended, and the one that reaches the present.
    fn stretches(&self, grows: bool) -> (Vec<Stretch>, Option<Stretch>) {
        let (mut all, chain) = (Vec::<Stretch>::new(), self.chain());
        for backup in self.backups.iter().filter(|_| !matches!(chain, Chain::Misled(_))) {
            let (start, last) =
                (backup.start.segment(), all.last_mut().filter(|last| last.spoiled.is_none()));
            match last {
                Some(last) if !self.descends_from(backup) => last.spoiled = Some(backup.ended),
                Some(last) if last.segments.contains(&start) => {}
                _ if self.descends_from(backup) => {
                    let read = self.needed(backup).take_while(|file| self.archived.contains(*file));
                    let end = read.filter_map(|file| file.segment).last().map_or(start, |last| last + 1);
                    all.push(Stretch { from: backup.ended, segments: start..end, spoiled: None });
                }
                _ => {}
            }
        }
        let open = all.pop_if(|_| grows && !self.is_former && chain == Chain::Whole);
        (all, open)
    }

    /// The complete files that lead from a backup to the present, in their order.
    fn needed(&self, backup: &StoredBackup) -> impl Iterator<Item = WalFile> {
        let (mut known, current) = (backup.timeline, self.current.segment.unwrap_or_default());
        (backup.start.segment()..=current).flat_map(move |segment| {
            let file = self.file(segment);
            let histories = (known..file.timeline).map(|before| WalFile::history(before + 1));
            known = known.max(file.timeline);
            histories.chain((segment < current).then_some(file))
        })
    }

    /// The file of a segment. A new timeline begins with a copy of the segment in which the former one has ended.
    fn file(&self, segment: u64) -> WalFile {
        let ended = self.ancestors.partition_point(|(_, end)| end.segment() <= segment);
        let timeline = self.ancestors.get(ended).map_or(self.current.timeline, |(timeline, _)| *timeline);
        WalFile { timeline, segment: Some(segment) }
    }

    /// True if the data of a backup exists, and is an earlier state of the primary's.
    fn descends_from(&self, backup: &StoredBackup) -> bool {
        let includes =
            |(timeline, end): &(u32, Position)| *timeline == backup.timeline && backup.stop <= *end;
        backup.has_files()
            && (backup.timeline == self.current.timeline || self.ancestors.iter().any(includes))
    }
}
