//! Decides when the repository of a shard is surveyed, and which backups it needs or can spare.
//!
//! An expiry has no way back. So it needs a fresh survey that finds the newer backups, this cluster's mark on the prefix, and
//! no restore that reads them.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::{BackupRetention, BackupType, RecoverableRange};

use super::archive::Archive;
use crate::Moment;
use crate::backup::damage::Damage;
use crate::backup::survey::{Chain, Fault, Survey};
use crate::backup::{Expiry, StoredBackup, abandoned, counted, expiry};
use crate::shard::{Activity, ROLLOUT_TIMEOUT, ShardState};

/// Interval of the surveys.
const INTERVAL: Duration = Duration::from_mins(5);
/// The same while something is wrong, or a decision waits for one.
const FAST_INTERVAL: Duration = Duration::from_secs(15);
/// The same while the primary archives missing files.
const MENDING_INTERVAL: Duration = Duration::from_secs(3);
/// Age up to which a survey may justify the deletion of a volume.
const FRESH: Duration = Duration::from_mins(1);
/// Longest duration of a survey, and the age from which one says nothing about the present.
pub const OUTDATED: Duration = Duration::from_mins(15);
/// Time after which a failed expiry is repeated.
const EXPIRY_INTERVAL: Duration = Duration::from_mins(5);

/// The beginning of the job of a backup that a restore or a recovery takes, before its shard has an instance.
pub const OF_RESTORE: &str = "restore-";

/// The circumstances of a survey. Another one is due as soon as they change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Occasion {
    /// The pod and the term of the primary.
    pub primary: (String, Option<i64>),
    /// False while archiving fails.
    pub grows: bool,
    /// Generation of the spec.
    pub generation: Option<i64>,
    /// Number of the backups and expiries of this process.
    changes: u32,
}

/// The result of a survey, with its conclusions.
#[derive(Clone, Debug)]
pub struct Found {
    /// The result.
    pub survey: Survey,
    /// Its [`Survey::chain`].
    pub chain: Chain,
    /// Its [`Survey::ranges`].
    pub ranges: Vec<RecoverableRange>,
    occasion: Occasion,
    at: Moment,
}

impl Found {
    /// Draws the conclusions.
    pub fn new(survey: Survey, occasion: Occasion, at: Moment) -> Arc<Self> {
        Arc::new(Self { chain: survey.chain(), ranges: survey.ranges(occasion.grows), survey, occasion, at })
    }

    /// The backup that a new instance copies, if the archive leads from it to the present.
    pub fn base(&self) -> Option<&StoredBackup> {
        let open = self.ranges.last().filter(|range| range.until.is_none())?;
        self.survey.backups.iter().rfind(|backup| backup.complete && backup.ended >= open.from.0)
    }

    /// The backups to remove. See [`abandoned`] for the arguments.
    pub fn surplus(
        &self,
        jobs: impl FnOnce() -> BTreeSet<String>,
        failed: impl Fn() -> BTreeSet<String>,
        since: Timestamp,
        retention: BackupRetention,
        now: Timestamp,
    ) -> Option<Expiry> {
        // pgBackRest forgets lost backups before it counts.
        let backups: Vec<_> = self.survey.backups.iter().filter(|backup| !backup.is_lost).cloned().collect();
        let ends = backups.iter().filter(|one| one.complete && one.is_full()).map(|full| full.ended);
        abandoned(&backups, jobs, &failed, since)
            .or_else(|| expiry(&backups, failed, counted(retention, ends, now)))
            // The newest backup may be of an abandoned timeline or lack its WAL, and must not displace the one that restores.
            .filter(|_| match self.chain {
                Chain::Broken(lost) => {
                    lost.segment.zip(backups.last()).is_none_or(|(lost, newest)| lost > newest.stop.segment())
                }
                chain => chain != Chain::NoBackup,
            })
    }

    /// True if the newest backup is older than the first election of its shard. A copy of it does not know that it is one, so
    /// orchestrators could get its vote while it lacks acknowledged commits.
    pub fn lacks_election(&self) -> bool {
        let is_first = |backup: &StoredBackup| backup.timeline == 1 || backup.job.starts_with(OF_RESTORE);
        let newest = self.survey.backups.iter().rfind(|backup| backup.complete);
        newest.is_some_and(|newest| is_first(newest) && newest.timeline < self.survey.current.timeline)
    }

    /// True if there is a backup whose copies know that they are copies.
    pub fn has_election(&self) -> bool {
        self.survey.backups.iter().any(|backup| backup.complete) && !self.lacks_election()
    }

    /// True if only a new backup makes the newest commits restorable.
    pub fn needs_backup(&self) -> bool {
        let is_unusable = matches!(self.survey.fault, Some(Fault::Unusable(_)));
        matches!(self.chain, Chain::Broken(_) | Chain::NoBackup) && !is_unusable
    }
}

/// The surveys of a repository.
#[derive(Debug, Default)]
pub struct Repository {
    /// The last result.
    pub found: Option<Arc<Found>>,
    /// The present circumstances.
    pub occasion: Occasion,
    /// The files that were found damaged.
    pub damage: Damage,
    /// The beginning of the last reading, with the newest backup at that time.
    read: Option<(Moment, String)>,
    /// Alive while a reading runs.
    reading: Weak<()>,
    /// The last attempt.
    tried: Option<(Occasion, Moment)>,
    /// Moment of the first attempt.
    began: Option<Moment>,
    /// Alive while a survey runs.
    running: Weak<()>,
    /// Moment at which a backup was requested for the current gap.
    pub requested: Option<Moment>,
    /// Time at which expiring backups last failed.
    pub expiry_failed: Option<Moment>,
    /// Time since which changes to the pods have been waiting.
    held_up: Option<Moment>,
    /// True if the volume replaces a lost one, and has never had a backup.
    is_new_volume: bool,
    /// The arguments of the last call of [`Self::note_volume`].
    volume: (Option<String>, bool),
}

impl Repository {
    /// Notes that a backup has ended.
    pub fn note_change(&mut self) {
        self.occasion.changes += 1;
    }

    /// Notes the uid of the claim of the backups, and if its server runs. The surveys say nothing about another claim, and a
    /// server may return with an empty disk.
    pub fn note_volume(&mut self, claim: Option<String>, is_served: bool) {
        let (before, was_served) = std::mem::replace(&mut self.volume, (claim, is_served));
        let is_other = before.is_some() && before != self.volume.0;
        if is_other || (before.is_some() && is_served && !was_served) {
            self.note_change();
        }
        self.found.take_if(|_| is_other);
    }

    /// Notes that the backups move. The surveys are then of the former volume, whatever happens to the next one.
    pub fn note_move(&mut self) {
        self.volume = (None, false);
    }

    /// Notes if the volume replaces a lost one, and has never had a backup. It then gets a new repository.
    pub fn note_new_volume(&mut self, is_new: bool) {
        self.is_new_volume = is_new;
    }

    /// Stops offering the backups that are about to expire.
    pub fn note_expiry(&mut self, expiry: &Expiry) {
        self.note_change();
        self.found = self.found.take().map(Arc::unwrap_or_clone).map(|mut found| {
            expiry.apply(&mut found.survey.backups);
            Found::new(found.survey, found.occasion, found.at)
        });
    }

    /// The last result, if nothing has happened since then, and no other is under way.
    pub fn current(&self) -> Option<Arc<Found>> {
        self.found.clone().filter(|found| found.occasion == self.occasion && self.running.strong_count() == 0)
    }

    /// True if the last result is old, or from another primary. Before the first one, the status of the earlier process
    /// counts, which has seen the `recorded` primary.
    pub fn is_in_doubt(&self, recorded: Option<&str>, now: Moment) -> bool {
        let (is_other, since) = match &self.found {
            Some(found) => (found.occasion.primary != self.occasion.primary, Some(found.at)),
            None => (recorded != Some(&self.occasion.primary.0), self.began),
        };
        is_other || since.is_some_and(|since| now.since(since) > OUTDATED)
    }

    /// Fails with the reason if no volume could be restored. None without a fresh survey.
    pub fn restorable(&self, now: Moment) -> Option<Result<(), String>> {
        let found = self
            .found
            .as_ref()
            .filter(|found| found.occasion == self.occasion && now.since(found.at) < FRESH)?;
        Some(match &found.survey.fault {
            Some(Fault::Unusable(why)) => Err(format!("the backups of its shard cannot be listed: {why}")),
            _ if found.survey.lost().is_some() => Err("a backup of its shard is missing".to_owned()),
            _ if found.survey.backups.last().is_some_and(|newest| newest.is_damaged) => {
                Err("the newest backup of its shard lacks files, or has damaged ones".to_owned())
            }
            _ if !found.survey.backups.iter().any(|backup| backup.complete) => {
                Err("no backup of its shard is complete".to_owned())
            }
            _ if found.base().is_none() => {
                Err("the WAL archive of its shard does not reach the present".to_owned())
            }
            _ => Ok(()),
        })
    }

    /// Begins a survey if one is due. It lasts until the result is dropped.
    pub fn begin(&mut self, is_awaited: bool, now: Moment) -> Option<Arc<()>> {
        let interval = match self.current().map(|found| found.chain) {
            Some(Chain::Whole) if !is_awaited => INTERVAL,
            Some(Chain::Mendable) | None => MENDING_INTERVAL,
            Some(_) => FAST_INTERVAL,
        };
        let tried = self.tried.as_ref().filter(|(occasion, _)| *occasion == self.occasion);
        if self.running.strong_count() > 0 || !now.is_due(tried.map(|(_, at)| *at), interval) {
            return None;
        }
        let running = Arc::new(());
        (self.running, self.tried) = (Arc::downgrade(&running), Some((self.occasion.clone(), now)));
        self.began.get_or_insert(now);
        Some(running)
    }

    /// The interval counts from here, so that there is time to act on the result of a slow survey.
    pub fn end(&mut self, found: Arc<Found>) {
        self.damage.forget(&found.survey.expired);
        // A backup that has ended meanwhile may have removed others.
        let have_files = found.survey.backups.iter().all(StoredBackup::has_files);
        if have_files || found.occasion.changes == self.occasion.changes {
            (self.tried, self.found) = (Some((found.occasion.clone(), found.at)), Some(found));
        }
    }

    /// Begins to read the next share of the repository, after a survey or a new backup. It lasts until the result is dropped.
    pub fn begin_reading(&mut self, now: Moment) -> Option<Arc<()>> {
        let survey = &self.found.as_ref()?.survey;
        let newest = &survey.backups.last().filter(|_| survey.fault.is_none())?.id;
        let last = self.read.as_ref().filter(|(_, backup)| backup == newest).map(|(at, _)| *at);
        if self.reading.strong_count() > 0 || !now.is_due(last, INTERVAL) {
            return None;
        }
        let reading = Arc::new(());
        (self.reading, self.read) = (Arc::downgrade(&reading), Some((now, newest.clone())));
        Some(reading)
    }

    /// The backup to request after a gap, damage or a lost backup, or as the first one after a move, an election or the replacement of a
    /// volume. Otherwise, a lost repository waits for a person, who may bring it back.
    pub fn wanted(&mut self, found: &Found, archive: &Archive, state: &ShardState) -> Option<BackupType> {
        let (has_lost, is_overdue) = (found.survey.lost().is_some(), archive.failing(state.now).is_some());
        let replacement = self.damage.wanted(&found.survey);
        let is_due = has_lost
            || replacement.is_some()
            || (found.lacks_election() && (!state.durability.is_single() || state.backups.is_urgent));
        self.requested.take_if(|_| found.chain == Chain::Whole && !is_due);
        // A new pod checks that the location is empty, so one that comes later waits for the end of the move.
        let all_run = state.pools.iter().all(|pool| {
            i32::try_from(state.pods_of(pool).filter(|pod| pod.running).count()) == Ok(state.existing(pool))
        });
        let has_moved = state.backups.is_moving
            && !found.survey.is_former
            && (is_overdue || (all_run && !state.has_work()));
        let can_succeed = if found.survey.fault == Some(Fault::Missing) {
            has_moved || self.is_new_volume
        } else {
            !archive.fails()
        };
        // If an incremental backup has failed, its base may be damaged.
        ((found.needs_backup() || is_due) && can_succeed && state.now.is_due(self.requested, INTERVAL)).then(
            || {
                if self.requested.is_some() {
                    BackupType::Full
                } else {
                    replacement.unwrap_or(found.survey.closing_type())
                }
            },
        )
    }

    /// True if backups may be expired now. A rollout comes first, but only for a limited time: it may wait for an
    /// instance that is lost for good, and the archive would grow until its volume is full. A new instance
    /// may take as long as it makes progress, because it would have to begin again without its backup.
    pub fn may_expire(&mut self, activity: Activity, is_copying: bool, now: Moment) -> bool {
        let is_quiet = match activity {
            Activity::Idle => {
                self.held_up = None;
                true
            }
            Activity::Waits => now.since(*self.held_up.get_or_insert(now)) > ROLLOUT_TIMEOUT,
            Activity::Steps => false,
        };
        is_quiet && !is_copying && now.is_due(self.expiry_failed, EXPIRY_INTERVAL)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backup::wal::WalFile;

    fn minute(minute: u64) -> Moment {
        Moment(Duration::from_mins(minute))
    }

    fn surveyed() -> Repository {
        let mut repository = Repository::default();
        repository.occasion.grows = true;
        repository.begin(false, minute(0)).unwrap();
        let backups = vec![StoredBackup { complete: true, ..StoredBackup::default() }];
        repository.found =
            Some(Found::new(Survey { backups, ..Survey::default() }, repository.occasion.clone(), minute(0)));
        repository
    }

    #[test]
    fn a_survey_counts_only_for_its_primary_and_for_a_while() {
        let mut repository = surveyed();
        assert_eq!([15, 16].map(|at| repository.is_in_doubt(None, minute(at))), [false, true]);
        assert_eq!([0, 1].map(|at| repository.restorable(minute(at))), [Some(Ok(())), None]);
        repository.occasion.primary.1 = Some(2);
        assert!(repository.is_in_doubt(None, minute(0)) && repository.restorable(minute(0)).is_none());
    }

    #[test]
    fn another_claim_or_a_returning_server_needs_another_survey() {
        for (steps, is_current, is_known) in [
            ([(Some("a"), true), (Some("a"), false)], true, true),
            ([(Some("a"), false), (Some("a"), true)], false, true),
            ([(Some("a"), true), (Some("b"), true)], false, false),
            ([(Some("a"), true), (None, true)], false, false),
        ] {
            let mut repository = surveyed();
            for (claim, is_served) in steps {
                repository.note_volume(claim.map(str::to_owned), is_served);
            }
            assert_eq!(
                (repository.current().is_some(), repository.found.is_some()),
                (is_current, is_known),
                "{steps:?}"
            );
        }
    }

    #[test]
    fn a_move_keeps_the_survey() {
        let mut repository = surveyed();
        repository.note_volume(Some("a".to_owned()), true);
        repository.note_move();
        repository.note_volume(Some("b".to_owned()), true);
        assert!(repository.current().is_some());
    }

    #[test]
    fn a_lost_backup_or_an_unanswered_listing_permits_no_deletion() {
        let good = || StoredBackup { complete: true, ..StoredBackup::default() };
        let lost = || StoredBackup { is_lost: true, ..StoredBackup::default() };
        for (backups, fault, is_urgent) in [
            (vec![good(), lost()], None, true),
            (vec![lost(), good()], None, false),
            (vec![], Some(Fault::Unusable("no answer".to_owned())), false),
        ] {
            let mut repository = surveyed();
            let survey = Survey { fault, backups, ..Survey::default() };
            let found = Found::new(survey, repository.occasion.clone(), minute(0));
            assert_eq!(found.needs_backup(), is_urgent, "{found:?}");
            repository.end(found);
            assert!(matches!(repository.restorable(minute(0)), Some(Err(_))), "{repository:?}");
        }
    }

    #[test]
    fn only_a_backup_from_before_the_first_election_lacks_it() {
        let backup = |timeline, job: &str| StoredBackup {
            timeline,
            job: job.to_owned(),
            complete: true,
            ..StoredBackup::default()
        };
        for (backups, expected) in [
            (vec![backup(1, "")], true),
            (vec![backup(2, "nightly"), backup(3, "restore-8a3f-own")], true),
            (vec![backup(1, ""), StoredBackup { complete: false, ..backup(4, "first") }], true),
            (vec![backup(1, ""), backup(2, "first")], false),
            (vec![backup(4, "restore-8a3f-own")], false),
        ] {
            let survey =
                Survey { backups, current: WalFile { timeline: 4, segment: Some(9) }, ..Survey::default() };
            let found = Found::new(survey, Occasion::default(), minute(0));
            assert_eq!(found.lacks_election(), expected, "{found:?}");
        }
    }

    #[test]
    fn a_backup_lacks_files_only_if_none_was_removed_during_the_survey() {
        let mut repository = surveyed();
        let backups = vec![StoredBackup { is_damaged: true, ..StoredBackup::default() }];
        let survey = Survey { backups, ..Survey::default() };
        let overtaken = Found::new(survey.clone(), repository.occasion.clone(), minute(0));
        repository.note_change();
        repository.end(overtaken);
        assert_eq!(repository.found.as_ref().unwrap().chain, Chain::Whole);
        repository.end(Found::new(survey, repository.occasion.clone(), minute(0)));
        assert!(repository.restorable(minute(0)).unwrap().unwrap_err().contains("lacks files"));
    }

    #[test]
    fn a_backup_without_its_wal_displaces_no_other() {
        let full = |id: &str| StoredBackup { id: id.to_owned(), complete: true, ..StoredBackup::default() };
        let survey = Survey { backups: vec![full("1F"), full("2F")], ..Survey::default() };
        let mut found = Arc::unwrap_or_clone(Found::new(survey, Occasion::default(), minute(0)));
        for (lost, expires) in [(0, false), (1, true)] {
            found.chain = Chain::Broken(WalFile { timeline: 0, segment: Some(lost) });
            let retention = BackupRetention { full: Some(1), ..BackupRetention::default() };
            let now = Timestamp::UNIX_EPOCH;
            assert_eq!(found.surplus(BTreeSet::new, BTreeSet::new, now, retention, now).is_some(), expires);
        }
    }

    #[test]
    fn surveys_follow_changes_one_at_a_time() {
        let mut repository = surveyed();
        assert!(repository.begin(false, minute(4)).is_none());
        repository.note_change();
        let running = repository.begin(false, minute(4)).unwrap();
        assert!(repository.begin(true, minute(10)).is_none() && repository.current().is_none());
        drop(running);
        assert!(repository.begin(false, minute(10)).is_some());
        repository.end(Found::new(Survey::default(), repository.occasion.clone(), minute(20)));
        assert!(repository.begin(true, minute(20)).is_none() && repository.current().is_some());
    }

    #[test]
    fn backups_expire_even_if_a_rollout_is_stuck() {
        let mut known = Repository::default();
        let mut tidies = |activity, at| known.may_expire(activity, false, minute(at));
        assert!(tidies(Activity::Idle, 0));
        assert!(!tidies(Activity::Waits, 0) && !tidies(Activity::Steps, 0) && !tidies(Activity::Waits, 30));
        assert!(tidies(Activity::Waits, 31) && !tidies(Activity::Steps, 31));
        // Another rollout gets the full time again.
        assert!(tidies(Activity::Idle, 31) && !tidies(Activity::Waits, 31));
    }

    #[test]
    fn backups_wait_for_a_first_copy_of_any_length() {
        let mut known = Repository::default();
        for (at, is_copying, expires) in [(0, true, false), (600, true, false), (601, false, true)] {
            assert_eq!(known.may_expire(Activity::Waits, is_copying, minute(at)), expires, "{at}");
        }
    }

    #[test]
    fn a_failed_expiry_is_retried_after_an_interval() {
        let mut known = Repository { expiry_failed: Some(minute(0)), ..Repository::default() };
        assert_eq!([4, 5].map(|at| known.may_expire(Activity::Idle, false, minute(at))), [false, true]);
    }
}
