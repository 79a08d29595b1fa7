//! Takes, surveys and expires the backups of a shard, by running pgBackRest beside PostgreSQL.
//!
//! Poolers have calls for this, but end them after 30 minutes, and take part in no election meanwhile. The container of
//! PostgreSQL has the program, the data, and the access to the repository.

mod listing;

use std::collections::BTreeMap;

use async_trait::async_trait;
use k8s_openapi::jiff::Timestamp;
use multigres_agent::calls::{Attempt, Call, Listing, Reread, Work};
pub use multigres_agent::calls::{Coverage, Recheck, Run};
use multigres_agent::facts::Claim;
use multigres_agent::info::Info;
use multigres_crds::v1alpha1::{BackupType, MultiShardSpec};
use multigres_planner::backup::damage::Damage;
use multigres_planner::backup::survey::Survey;
use multigres_planner::backup::wal::WalFile;
use multigres_planner::backup::{Expiry, StoredBackup};
use multigres_planner::roles::PoolerId;
use serde::de::IgnoredAny;

use crate::build::pgbackrest;
use crate::components::consensus::observe::{leader_of, observe_poolers};
use crate::components::{Access, Client, Error, agent, sql};
use crate::times::BOUND;

/// The topics of the calls.
const BACKUP: &str = "backup";
const SURVEY: &str = "survey";
/// Returns the number of files that have waited for the archiver, and the last one that it failed to archive, if none
/// was archived since, or else the first one that has waited for ten minutes.
const ARCHIVER: &str = "with waiting as (select name, pg_catalog.now() operator(pg_catalog.-) modification as age \
     from pg_catalog.pg_ls_archive_statusdir() where name operator(pg_catalog.~~) '%.ready') \
     select pg_catalog.concat_ws(' ', \
     (select pg_catalog.count(*) from waiting where age operator(pg_catalog.>) interval '5 s'), \
     coalesce((select last_failed_wal from pg_catalog.pg_stat_archiver \
     where last_failed_time operator(pg_catalog.>) coalesce(last_archived_time, '-infinity')), \
     (select pg_catalog.left(pg_catalog.min(name), -6) from waiting where age operator(pg_catalog.>) interval '10 min')))";
const CURRENT_SEGMENT: &str = "select pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_flush_lsn())";
/// Also wakes the archiver.
const SWITCH_SEGMENT: &str = "select pg_catalog.pg_switch_wal()";
/// Number of files that one survey queues.
const MAX_QUEUED: usize = 2000;

/// An attempt to take a backup.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BackupOrder {
    /// The pooler of the instance that takes it.
    pub pooler: PoolerId,
    /// The pooler of the primary, unless it is that one.
    pub primary: Option<PoolerId>,
    /// Type of the backup.
    pub type_: BackupType,
    /// ID by which the backup can be found later.
    pub job: String,
    /// ID of this attempt.
    pub attempt: String,
    /// True if a missing repository is created.
    pub creates_repository: bool,
}

impl BackupOrder {
    fn attempt(&self) -> Attempt {
        Attempt { place: BACKUP.to_owned(), id: self.attempt.clone() }
    }
}

/// A request for a survey.
#[derive(Clone, Debug, Default)]
pub struct SurveyOrder {
    /// The pooler of the primary.
    pub primary: PoolerId,
    /// False if the end of the last range is needed too.
    pub grows: bool,
    /// True if the primary is told to archive files that the archive lacks.
    pub mends: bool,
    /// The commits that the last survey has found.
    pub commits: BTreeMap<WalFile, Timestamp>,
    /// What is listed although the primary remembers it.
    pub recheck: Recheck,
    /// The files that do not count.
    pub damage: Damage,
}

/// The state of a primary's archiver.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Archiver {
    /// Number of files that have waited for some seconds.
    pub backlog: u32,
    /// The file that it fails to archive, or to archive in time.
    pub failed: Option<String>,
}

/// The steps of a backup.
#[async_trait]
pub trait Backups: Send + Sync {
    /// Marks the prefix of a shard in its bucket as that of the tenant. If it has a foreign mark, returns what to do.
    async fn mark_backups(&self, global: &Access, shard: &MultiShardSpec) -> Result<Option<String>, Error>;

    /// Starts a backup. It goes on without the caller for half an hour after each look at it.
    async fn begin_backup(
        &self,
        global: &Access,
        shard: &MultiShardSpec,
        order: &BackupOrder,
    ) -> Result<(), Error>;

    /// The state of an attempt at a backup. Ends any other attempt on its instance.
    async fn look_at_backup(&self, global: &Access, order: &BackupOrder) -> Result<Run<StoredBackup>, Error>;

    /// Compares the repository of a shard with the WAL of its primary.
    async fn survey(
        &self,
        global: &Access,
        shard: &MultiShardSpec,
        order: &SurveyOrder,
    ) -> Result<(Survey, Coverage), Error> {
        global.survey(shard, order).await
    }
}

#[async_trait]
impl Backups for Client {
    async fn mark_backups(&self, global: &Access, shard: &MultiShardSpec) -> Result<Option<String>, Error> {
        let poolers = observe_poolers(global, shard).await?;
        let (owner, former) =
            (global.tenant.owner_of_backups().to_string(), shard.backup.take_over_from.clone());
        let claim = Claim { owner, former, ..Claim::default() };
        agent::call(leader_of(&poolers)?.pooler, "mark", &Call::Mark(claim)).await
    }

    async fn begin_backup(
        &self,
        global: &Access,
        shard: &MultiShardSpec,
        order: &BackupOrder,
    ) -> Result<(), Error> {
        // A standby needs the host of its primary, where the backup begins and ends.
        let primary = match &order.primary {
            Some(primary) => Some(global.pooler(primary).await?.hostname.clone()),
            None => None,
        };
        let pooler = &global.pooler(&order.pooler).await?;
        let type_ = match order.type_ {
            BackupType::Full => "full",
            BackupType::Differential => "diff",
            BackupType::Incremental => "incr",
        };
        let names = shard.in_multigres();
        let mut options = vec![
            format!("--type={type_}"),
            // Poolers and multiadmin see only backups with these annotations.
            format!("--annotation=table_group={}", names.table_group),
            format!("--annotation=shard={}", names.shard),
            format!("--annotation=multipooler_id={}", order.pooler.name),
            format!("--annotation=pooler_type={}", if primary.is_some() { "REPLICA" } else { "PRIMARY" }),
            "--no-expire-auto".to_owned(),
        ];
        options.extend(primary.as_deref().into_iter().flat_map(pgbackrest::standby_options));
        let work = Work::Backup { job: order.job.clone(), creates: order.creates_repository, options };
        agent::call::<IgnoredAny>(pooler, BACKUP, &Call::Start(order.attempt(), work)).await.map(drop)
    }

    async fn look_at_backup(&self, global: &Access, order: &BackupOrder) -> Result<Run<StoredBackup>, Error> {
        let pooler = &global.pooler(&order.pooler).await?;
        Ok(match agent::call::<Run<Info>>(pooler, BACKUP, &Call::Look(order.attempt())).await? {
            Run::Absent => Run::Absent,
            Run::Running(progress) => Run::Running(progress),
            Run::Failed(why) => Run::Failed(why),
            // If the repository could not be read at the end, the next attempt finds the backup.
            Run::Done(info) => {
                let mut backups = listing::backups(&info).into_iter().flatten();
                backups.rfind(|backup| backup.job == order.job).map_or(Run::Absent, Run::Done)
            }
        })
    }
}

impl Access {
    /// Compares the repository of a shard with the WAL of its primary.
    pub async fn survey(
        &self,
        shard: &MultiShardSpec,
        order: &SurveyOrder,
    ) -> Result<(Survey, Coverage), Error> {
        let primary = &self.pooler(&order.primary).await?;
        let current = sql::execute(primary, CURRENT_SEGMENT.to_owned(), BOUND).await?.unwrap_or_default();
        let current = WalFile::parse(&current).ok_or_else(|| Error::Invalid {
            what: "the survey".to_owned(),
            why: "the primary names no segment".to_owned(),
        })?;
        let found: Listing =
            agent::finish(primary, SURVEY, Work::Survey(current.timeline, order.recheck)).await?;
        let coverage = found.contents.as_ref().map_or_default(|contents| contents.coverage);
        let mut survey = listing::survey(found, shard, current);
        if survey.fault.is_none() && !coverage.is_partial {
            survey.expired = order.damage.expired(&survey);
        }
        order.damage.apply(&mut survey);

        let forgotten: Vec<WalFile> = survey.forgotten().take(MAX_QUEUED).collect();
        if order.mends && !forgotten.is_empty() {
            tracing::info!(first = %forgotten[0], files = forgotten.len(), "the primary archives WAL that is missing");
            agent::finish::<()>(primary, SURVEY, Work::Queue(forgotten)).await?;
            sql::execute(primary, SWITCH_SEGMENT.to_owned(), BOUND).await?;
        }
        for files in survey.last_segments(order.grows) {
            let Some(&last) = files.first() else { continue };
            let commit = match order.commits.get(&last) {
                Some(&commit) => Some(commit),
                None => agent::finish(primary, SURVEY, Work::LastCommit(files)).await.unwrap_or_default(),
            };
            survey.commits.extend(commit.map(|commit| (last, commit)));
        }
        Ok((survey, coverage))
    }

    /// Lets the primary of a shard archive all commits so far. False if that takes too long. One that `closes` refuses clients first.
    pub async fn archive_now(&self, shard: &MultiShardSpec, closes: bool) -> Result<bool, Error> {
        let poolers = observe_poolers(self, shard).await?;
        agent::call(leader_of(&poolers)?.pooler, "archive", &Call::Archive { closes }).await
    }

    /// Notes in a bucket that the data version of a shard serves.
    pub async fn mark_version(&self, shard: &MultiShardSpec, prefix: String) -> Result<(), Error> {
        let (poolers, versions) =
            (observe_poolers(self, shard).await?, multigres_agent::calls::Versions { prefix });
        agent::call(leader_of(&poolers)?.pooler, "version", &Call::Serve(versions, shard.version())).await
    }

    /// Lets a primary read the next share of its repository again.
    pub async fn reread(&self, primary: &PoolerId) -> Result<Reread, Error> {
        agent::finish(&self.pooler(primary).await?, "reading", Work::Reread).await
    }

    /// Expires backups, and WAL that no remaining backup needs. On the primary, pgBackRest's lock keeps backups out.
    pub async fn expire_backups(&self, primary: &PoolerId, expiry: &Expiry) -> Result<(), Error> {
        let primary = &self.pooler(primary).await?;
        let options = match expiry {
            Expiry::Beyond { full, differential } => {
                [format!("--repo1-retention-full={full}"), format!("--repo1-retention-diff={differential}")]
            }
            // pgBackRest also removes WAL that is older than the retention in its configuration, which is 7 full backups in
            // Multigres v0.1.0. A database that keeps more could no longer be restored to every moment.
            Expiry::Backup(id) => [format!("--set={id}"), "--repo1-retention-archive=9999999".to_owned()],
        };
        agent::finish(primary, "expiry", Work::Expire(options.into())).await
    }

    /// The state of the archiver of a primary.
    pub async fn archiver(&self, primary: &PoolerId) -> Result<Archiver, Error> {
        let primary = &self.pooler(primary).await?;
        let answer = sql::execute(primary, ARCHIVER.to_owned(), BOUND).await?.unwrap_or_default();
        let mut words = answer.split(' ');
        let backlog = words.next().and_then(|count| count.parse().ok()).unwrap_or_default();
        Ok(Archiver { backlog, failed: words.next().map(str::to_owned) })
    }
}
