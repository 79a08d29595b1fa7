//! Surveys the repository of a shard, and requests a backup if the newest commits cannot be restored from it.

use std::sync::{Arc, Weak};
use std::time::Duration;

use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{BackupType, MultiShard, RecoverableRange};
use multigres_planner::Moment;
use multigres_planner::backup::survey::{Chain, Fault, Survey};
use multigres_planner::backup::{Expiry, StoredBackup};
use multigres_planner::shard::{BackupTask, ShardState};
use tokio::time::timeout;

use super::{access, is_moving, pooler, schedules};
use crate::controllers::runtime::context::Context;
use crate::topology::{Roles, SurveyOrder};

/// Interval of the surveys.
const INTERVAL: Duration = Duration::from_mins(5);
/// The same while something is wrong, or a decision waits for one.
const FAST_INTERVAL: Duration = Duration::from_secs(15);
/// The same while the primary archives missing files.
const MENDING_INTERVAL: Duration = Duration::from_secs(3);
/// Age up to which a survey may justify the deletion of a volume.
const FRESH: Duration = Duration::from_mins(1);
/// Longest duration of a survey, and the age from which one says nothing about the present.
const OUTDATED: Duration = Duration::from_mins(15);

/// The circumstances of a survey. Another one is due as soon as they change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Occasion {
    /// The pod and the term of the primary.
    primary: (String, Option<i64>),
    /// False while archiving fails.
    grows: bool,
    /// Generation of the spec.
    generation: Option<i64>,
    /// Number of the backups and expiries of this process.
    changes: u32,
}

/// The result of a survey, with its conclusions.
#[derive(Clone, Debug)]
pub struct Found {
    pub survey: Survey,
    pub chain: Chain,
    pub ranges: Vec<RecoverableRange>,
    occasion: Occasion,
    at: Moment,
}

impl Found {
    fn new(survey: Survey, occasion: Occasion, at: Moment) -> Arc<Self> {
        Arc::new(Self { chain: survey.chain(), ranges: survey.ranges(occasion.grows), survey, occasion, at })
    }

    /// The backup that a new instance copies, if the archive leads from it to the present.
    pub fn base(&self) -> Option<&StoredBackup> {
        let open = self.ranges.last().filter(|range| range.until.is_none())?;
        self.survey.backups.iter().rfind(|backup| backup.complete && backup.ended >= open.from.0)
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
    occasion: Occasion,
    /// The last attempt.
    tried: Option<(Occasion, Moment)>,
    /// Moment of the first attempt.
    began: Option<Moment>,
    /// Alive while a survey runs.
    running: Weak<()>,
    /// Moment at which a backup was requested for the current gap.
    requested: Option<Moment>,
}

impl Repository {
    /// Notes that a backup has ended.
    pub fn note_change(&mut self) {
        self.occasion.changes += 1;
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
    fn begin(&mut self, is_awaited: bool, now: Moment) -> Option<Arc<()>> {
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
    fn end(&mut self, found: Arc<Found>) {
        (self.tried, self.found) = (Some((found.occasion.clone(), found.at)), Some(found));
    }
}

/// Notes the circumstances that outdate a survey.
pub fn observe(shard: &MultiShard, cx: &Context, roles: &Roles) {
    cx.shards.backups.known(shard.uid_str(), |known| {
        let occasion = &mut known.repository.occasion;
        occasion.grows = !known.archive.fails();
        occasion.generation = shard.metadata.generation;
        if let Some(primary) = &roles.primary {
            occasion.primary = (primary.clone(), roles.term);
        }
    });
}

/// Lets the primary survey the repository in the background, if that is due.
pub async fn survey(shard: &MultiShard, cx: &Context, state: &ShardState) {
    let can_answer = state.roles.is_led() && !state.handovers.is_under_way;
    let Some(primary) = state.roles.primary.as_ref().filter(|_| can_answer) else { return };
    let (uid, backups) = (shard.uid_str().to_owned(), cx.shards.backups.clone());
    let is_awaited = cx.shards.with(shard, |known| known.planner.needs_backup(state.now));
    let begun = backups.known(&uid, |known| {
        // An expiry would look like a gap, and a backup closes one only after its verification.
        let is_free = known.task().is_none_or(|task| task != BackupTask::Other && !state.backups.is_urgent);
        let running = is_free.then(|| known.repository.begin(is_awaited, state.now))??;
        Some((running, known.repository.occasion.clone(), known.repository.found.clone()))
    });
    let Some((running, occasion, before)) = begun else { return };
    let Some(global) = access(shard, cx).await else { return };
    let order = SurveyOrder {
        primary: pooler(&state.roles, primary),
        grows: occasion.grows,
        mends: !state.is_paused && state.foreign.is_none(),
        commits: before.map(|before| before.survey.commits.clone()).unwrap_or_default(),
    };
    let (topology, fence, clock, spec) =
        (cx.topology.clone(), cx.fence.clone(), cx.clock, shard.spec.clone());
    let (waker, reference) = (cx.stores.shards.waker.clone(), ObjectRef::from_obj(shard));
    tokio::spawn(async move {
        let survey = tokio::select! {
            survey = timeout(OUTDATED, topology.survey(&global, &spec, &order)) => survey,
            () = fence.closed() => return,
        };
        match survey {
            Ok(Ok(survey)) => {
                let found = Found::new(survey, occasion, clock.moment());
                backups.known(&uid, |known| {
                    // A backup that has ended meanwhile may have removed others.
                    if found.survey.lost().is_none()
                        || found.occasion.changes == known.repository.occasion.changes
                    {
                        known.repository.end(found);
                    }
                });
                drop(running);
                waker.wake(reference);
            }
            Ok(Err(error)) => tracing::info!(shard = reference.name, %error, "the repository is not known"),
            Err(_) => tracing::warn!(shard = reference.name, "the repository does not answer"),
        }
    });
}

/// Requests a backup after a gap or a lost backup, and the first one after a move. A lost repository waits for a person,
/// who may bring it back.
pub async fn close_gap(shard: &MultiShard, cx: &Context, state: &ShardState, found: &Found) {
    let (uid, is_new) = (shard.uid_str(), found.survey.fault == Some(Fault::Missing));
    let has_lost = found.survey.lost().is_some();
    let (requested, archive_fails, is_overdue) = cx.shards.backups.known(uid, |known| {
        known.repository.requested.take_if(|_| found.chain == Chain::Whole && !has_lost);
        (known.repository.requested, known.archive.fails(), known.archive.failing(state.now).is_some())
    });
    // A new pod checks that the location is empty, so one that comes later waits for the end of the move.
    let all_run = state.pools.iter().all(|pool| {
        i32::try_from(state.pods_of(pool).filter(|pod| pod.running).count()) == Ok(state.existing(pool))
    });
    let has_moved =
        is_moving(shard) && !found.survey.is_former && (is_overdue || (all_run && !state.has_work()));
    let can_succeed = if is_new { has_moved } else { !archive_fails };
    if (found.needs_backup() || has_lost) && can_succeed && state.now.is_due(requested, INTERVAL) {
        // If an incremental backup has failed, its base may be damaged.
        let type_ = if requested.is_some() { BackupType::Full } else { found.survey.closing_type() };
        if schedules::request_for_gap(shard, cx, type_, is_new).await {
            cx.shards.backups.known(uid, |known| known.repository.requested = Some(state.now));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
}
