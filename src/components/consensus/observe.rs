//! Asks the poolers of a shard for their state.

use std::time::Duration;

use async_trait::async_trait;
use futures::FutureExt;
use futures::future::join_all;
use multigres_crds::v1alpha1::MultiShardSpec;
use multigres_planner::roles::{PoolerId, Roles};

use super::announcement;
use super::cohort::CohortLeader;
use super::roles::{ObservedPooler, cohort_leader, leader, roles, vacancy};
use crate::components::poolers::LoginFailure;
use crate::components::proto::multigres::{Status, StatusResponse};
use crate::components::registered::Pooler;
use crate::components::{Access, Client, Error, Silence, poolers, sql};

/// Query: does this instance hear neither a primary nor a synchronous standby? A primary writes a heartbeat each second.
const IS_QUIET: &str = "select not exists (select from pg_catalog.pg_stat_wal_receiver \
                        where status = 'streaming' and pg_catalog.now() - last_msg_receipt_time < '3 s') \
                        and not exists (select from pg_catalog.pg_stat_replication where sync_priority > 0)";
/// Query: was this standby started with a wrong password?
const HAS_WRONG_PASSWORD: &str =
    "select pg_catalog.pg_read_file('/data/pgbackrest/pgbackrest.pgpass.wrong', 0, 0, true) is not null";

/// The state of poolers.
#[async_trait]
pub trait Poolers: Send + Sync {
    /// The roles in a shard.
    async fn roles(&self, global: &Access, shard: &MultiShardSpec) -> Roles;

    /// The roles in a shard, as if the `lost` pod accepted no connection.
    async fn roles_without(&self, global: &Access, shard: &MultiShardSpec, _lost: Option<&str>) -> Roles {
        self.roles(global, shard).await
    }
}

#[async_trait]
impl Poolers for Client {
    async fn roles(&self, global: &Access, shard: &MultiShardSpec) -> Roles {
        self.roles_without(global, shard, None).await
    }

    async fn roles_without(&self, global: &Access, shard: &MultiShardSpec, lost: Option<&str>) -> Roles {
        let Ok((poolers, unseen)) = observe_without(global, shard, lost).await else {
            return Roles::default();
        };
        roles(&poolers, unseen, shard.durability_policy)
    }
}

/// Asks every cell for its registered poolers of the shard, and these for their status. Cells without a pool are
/// included, because they may still have the primary. Fails only if the access is not online.
pub async fn observe_poolers(global: &Access, shard: &MultiShardSpec) -> Result<Vec<ObservedPooler>, Error> {
    Ok(observe_without(global, shard, None).boxed().await?.0)
}

/// Like [`observe_poolers`], but takes the `lost` pod as unreachable without a call. Also returns the cells that did not answer.
pub async fn observe_without(
    global: &Access,
    shard: &MultiShardSpec,
    lost: Option<&str>,
) -> Result<(Vec<ObservedPooler>, Vec<String>), Error> {
    global.check_online()?;
    let cells = match global.all_cells().await {
        Ok(cells) => cells,
        Err(error) => {
            tracing::debug!(%error, "the cells are not known");
            return Ok((Vec::new(), vec![format!("topology {}", global.address)]));
        }
    };
    let found = join_all(cells.iter().map(async |cell| (cell, global.of_cell(cell).poolers().await))).await;
    let (mut registered, mut unseen) = (Vec::new(), Vec::new());
    for (cell, poolers) in found {
        match poolers {
            Ok(poolers) => registered.extend(poolers.into_iter().filter(|pooler| pooler.is_of(shard))),
            Err(error) => {
                tracing::debug!(%error, cell = cell.name, "its poolers are not known");
                unseen.push(format!("cell {}", cell.name));
            }
        }
    }
    let is_single = shard.durability_policy.is_single();
    let observe = |pooler: Pooler| {
        let known = (lost == Some(pooler.pod())).then_some(Silence::Unreachable);
        let known = known.or(global.silent.get(pooler.pod()).copied());
        observe_pooler(pooler, known, is_single)
    };
    let mut poolers = join_all(registered.into_iter().map(observe)).await;
    let unannounced = Box::pin(announcement::unannounced(&poolers)).await;
    for observed in &mut poolers {
        observed.is_unannounced = unannounced.as_deref() == Some(observed.record().pod());
    }
    let is_vacant = vacancy(&poolers, shard.durability_policy).is_some();
    let primary = leader(&poolers).cloned();
    let further = poolers.into_iter().map(|observed| {
        // A voter that is cut off from its primary still claims to stream for a minute.
        let lags = !observed.record().is_reader()
            && primary.as_ref().is_some_and(|primary| observed.lag(primary) > 0);
        diagnose(observed, is_vacant || lags)
    });
    Ok((join_all(further).await, unseen))
}

/// Adds facts that the status lacks: whether an instance that `may_be_cut_off` still hears others, or why it does not stream.
async fn diagnose(observed: ObservedPooler, may_be_cut_off: bool) -> ObservedPooler {
    if may_be_cut_off && (observed.streams() || observed.is_promoted()) {
        let is_quiet = sql::confirms(observed.record(), IS_QUIET).await;
        return ObservedPooler { is_quiet, ..observed };
    }
    let is_locked_out = observed.record().has_own_role
        && observed.fails_to_stream()
        && sql::confirms(observed.record(), HAS_WRONG_PASSWORD).await;
    let login_failure = is_locked_out.then_some(LoginFailure::WrongPassword).or(observed.login_failure);
    ObservedPooler { login_failure, ..observed }
}

/// Asks a pooler for its status. If it does not answer, or cannot log in to PostgreSQL, looks for the reason.
async fn observe_pooler(pooler: Pooler, known: Option<Silence>, is_single: bool) -> ObservedPooler {
    if let Some(silence) = known {
        return ObservedPooler {
            is_unreachable: silence == Silence::Unreachable,
            ..ObservedPooler::new(pooler, None)
        };
    }
    let (answer, is_of_other_version) = poolers::status(&pooler).await;
    if let Err(error) = &answer {
        tracing::debug!(%error, pod = pooler.pod(), "its status is not known");
    }
    // pgctld reports a server in crash recovery as stopped. Only a login shows that it runs.
    let has_no_session = |status: &Status| status.is_kept_out() || (is_single && status.is_stopped());
    let kept_out = |answer: &StatusResponse| answer.status.as_ref().is_some_and(has_no_session);
    let login_failure =
        if answer.as_ref().is_ok_and(kept_out) { poolers::login_failure(&pooler).await } else { None };
    let is_locked_up =
        answer.as_ref().is_err_and(Error::may_be_at_work) && poolers::is_locked_up(&pooler).await;
    let is_unreachable = answer.as_ref().is_err_and(Error::is_unsent);
    let observed = ObservedPooler::new(pooler, answer.ok());
    ObservedPooler { login_failure, is_locked_up, is_unreachable, is_of_other_version, ..observed }
}

impl Access {
    /// Tells `note` again and again how a pooler lets calls wait. Returns as soon as it answers or refuses.
    pub async fn follow_silence(&self, pooler: &PoolerId, mut note: impl FnMut(Silence)) {
        let Ok(pooler) = self.pooler(pooler).await else { return };
        while let Some(silence) = poolers::silence(&pooler).await {
            note(silence);
            // A missing route fails at once.
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
    }

    /// True if the PostgreSQL of a pooler runs, but refuses logins, as during a recovery.
    pub async fn refuses_logins(&self, pooler: &PoolerId) -> bool {
        let Ok(pooler) = self.pooler(pooler).await else { return false };
        poolers::login_failure(&pooler).await == Some(LoginFailure::Refused)
    }
}

/// The primary among these poolers.
pub fn leader_of(poolers: &[ObservedPooler]) -> Result<CohortLeader<'_>, Error> {
    cohort_leader(poolers).ok_or_else(|| Error::NotRegistered { what: "a leader of the shard".to_owned() })
}
