//! Talks to the consensus of a shard's poolers. Each call that changes the primary or the cohort first observes them again.

mod announcement;
pub mod cohort;
pub mod election;
mod first_standbys;
pub mod handover;
pub mod observe;
mod rewind;
pub mod roles;
pub mod term;
mod votes;

use std::net::SocketAddr;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::BoxFuture;
use multigres_crds::v1alpha1::MultiShardSpec;
use multigres_planner::roles::{Failure, PoolerId};
use multigres_planner::times::REJOINING;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

use self::election::{ElectionOrder, elect};
use self::handover::{DirectClients, Handover, HandoverOrder};
use self::observe::{leader_of, observe_poolers, observe_without};
use self::roles::ObservedPooler;
use super::etcd::root;
use super::proto::multigres::Id;
use super::registered::Pooler;
use super::{Access, Client, Error, poolers, sql};

/// Time after which a handover is postponed if its checkpoint has not ended, so that repairs get a turn.
const CHECKPOINT: Duration = Duration::from_mins(10);
/// The message of a handover that is postponed because of its checkpoint.
pub const POSTPONED: &str = "its checkpoint is still running, so the switchover is postponed";
/// A checkpoint that is shorter than this is not repeated, because clients have written little in the meantime.
const QUICK_CHECKPOINT: Duration = Duration::from_secs(2);
/// Times for which a handover waits for the shutdown of a primary, with and without a checkpoint before. Its pooler first gives
/// open transactions 3 s.
const SHUTDOWN: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(4));
/// Time limit of a probe.
const PROBE: Duration = Duration::from_secs(1);

/// The steps of a failover.
#[async_trait]
pub trait Consensus: Send + Sync {
    /// Elects a primary. Returns its pod, None if the election is no longer needed, or the reason why it has failed.
    async fn elect(
        &self,
        global: &Access,
        shard: &MultiShardSpec,
        order: &ElectionOrder,
        clients: &dyn DirectClients,
    ) -> Result<Option<String>, String>;

    /// Tries a pooler at an interval, and returns once it accepts no connection.
    async fn until_unreachable(&self, pooler: SocketAddr, interval: Duration);
}

#[async_trait]
impl Consensus for Client {
    async fn elect(
        &self,
        global: &Access,
        shard: &MultiShardSpec,
        order: &ElectionOrder,
        clients: &dyn DirectClients,
    ) -> Result<Option<String>, String> {
        let began = Instant::now();
        // Do not wait for the unreachable primary again. If it has returned, its standbys show that.
        let lost = order
            .vacancy
            .as_ref()
            .filter(|vacancy| vacancy.failure == Failure::Unreachable && vacancy.is_confirmed);
        let (poolers, unseen) = observe_without(global, shard, lost.map(|vacancy| vacancy.primary.as_str()))
            .await
            .map_err(|error| error.to_string())?;
        // Bring the time of the order up to date, because the orchestrators hold back for only 4 s from it.
        let order = &ElectionOrder { at: order.at + began.elapsed(), ..order.clone() };
        Box::pin(elect(&poolers, unseen.is_empty(), order, shard.durability_policy, clients)).await
    }

    async fn until_unreachable(&self, pooler: SocketAddr, interval: Duration) {
        loop {
            sleep(interval).await;
            if !matches!(timeout(PROBE, TcpStream::connect(pooler)).await, Ok(Ok(_))) {
                return;
            }
        }
    }
}

/// Replaces the [`Client`] if no pod runs, because a probe has no [`Access`] that could stop it.
pub struct Offline;

#[async_trait]
impl Consensus for Offline {
    async fn elect(
        &self,
        _: &Access,
        _: &MultiShardSpec,
        _: &ElectionOrder,
        _: &dyn DirectClients,
    ) -> Result<Option<String>, String> {
        Err(Error::Absent.to_string())
    }

    async fn until_unreachable(&self, _: SocketAddr, _: Duration) {
        std::future::pending::<()>().await;
    }
}

/// Repeats the checkpoint of a primary for as long as each is much shorter than the one before.
async fn write_checkpoints(primary: &Pooler) -> Result<(), String> {
    let mut last = Duration::MAX;
    loop {
        let began = Instant::now();
        let written =
            timeout(CHECKPOINT, sql::execute(primary, "checkpoint".to_owned(), CHECKPOINT * 2)).await;
        if let Err(error) = written.map_err(|_| POSTPONED)? {
            tracing::warn!(%error, "the handover begins without a checkpoint");
            return Ok(());
        }
        if !(QUICK_CHECKPOINT..last / 2).contains(&began.elapsed()) {
            return Ok(());
        }
        last = began.elapsed();
    }
}

impl Access {
    /// Makes a standby the primary. Returns its pod, or the reason why this failed. Dropping the future leaves the
    /// shard without a primary until an election.
    ///
    /// The primary first writes a checkpoint, so that it has little left to write while statements wait. Once `hurry`
    /// is ready, the handover no longer waits for the checkpoint.
    pub async fn hand_over(
        &self,
        shard: &MultiShardSpec,
        order: &HandoverOrder,
        hurry: BoxFuture<'_, ()>,
        clients: &dyn DirectClients,
    ) -> Result<String, String> {
        let poolers = observe_poolers(self, shard).await.map_err(|error| error.to_string())?;
        let first = Handover::of(&poolers, order)?;
        let primary = leader_of(&poolers).map_err(|error| error.to_string())?;
        let preparation = async {
            write_checkpoints(primary.pooler).await?;
            first.await_replay().await
        };
        let patience = tokio::select! {
            prepared = poolers::unless_lost(primary.pooler, preparation) => prepared.map(|()| SHUTDOWN.0)?,
            () = hurry => {
                tracing::warn!("the handover begins unprepared, because the pod of the primary terminates");
                SHUTDOWN.1
            }
        };
        // An orchestrator that has not reached a new pod yet removes it from the cohort, and the others add it again.
        let deadline = Instant::now() + REJOINING;
        loop {
            let poolers = observe_poolers(self, shard).await.map_err(|error| error.to_string())?;
            let (handover, now) =
                (Handover::of(&poolers, order)?, leader_of(&poolers).map_err(|error| error.to_string())?);
            if !handover.has_all_voters() && Instant::now() < deadline {
                sleep(REJOINING / 15).await;
                continue;
            }
            if primary.rule.cohort_members.iter().any(|id| !now.rule.cohort_members.contains(id)) {
                return Err("the cohort has lost a member during the checkpoint".to_owned());
            }
            return handover.carry_out(shard, clients, patience).await;
        }
    }

    /// Removes a pooler that will not return: its record, and its membership in the cohort, so that commits no longer
    /// depend on it. Multigres does not do this itself.
    pub async fn remove_pooler(&self, shard: &MultiShardSpec, pooler: &PoolerId) -> Result<(), Error> {
        self.remove_from_cohort(shard, pooler).await?;
        root::check(self, &self.etcd()?).await?;
        self.cell(&pooler.cell).await?.deregister(&Id::from(pooler)).await
    }

    /// Removes a pooler from the cohort of a shard, so that the primary no longer counts its copies. The pooler
    /// stays registered.
    pub async fn remove_from_cohort(&self, shard: &MultiShardSpec, pooler: &PoolerId) -> Result<(), Error> {
        let poolers = observe_poolers(self, shard).await?;
        leader_of(&poolers)?.remove(&Id::from(pooler)).await
    }

    /// Adds a standby to the cohort of a shard, as an orchestrator would.
    pub async fn add_to_cohort(&self, shard: &MultiShardSpec, pooler: &PoolerId) -> Result<(), Error> {
        let poolers = observe_poolers(self, shard).await?;
        leader_of(&poolers)?.add(&Id::from(pooler)).await
    }

    /// Makes a standby discard the WAL that its primary does not have. Returns when this is done, which may take long.
    /// The result is false if nothing was discarded.
    pub async fn rewind_pooler(&self, shard: &MultiShardSpec, pooler: &PoolerId) -> Result<bool, Error> {
        let pooler = &Id::from(pooler);
        let poolers = observe_poolers(self, shard).await?;
        let leader = leader_of(&poolers)?;
        let is_target = |observed: &&ObservedPooler| observed.record().id.as_ref() == Some(pooler);
        let standby = poolers.iter().find(is_target).filter(|_| leader.pooler.id.as_ref() != Some(pooler));
        let standby = standby.ok_or(Error::NotRegistered { what: format!("a standby {}", pooler.name) })?;
        tokio::select! {
            rewound = rewind::rewind(standby.record(), leader.pooler) => rewound,
            never = rewind::archive_continually(leader.pooler) => match never {},
        }
    }

    /// Makes a standby follow the primary.
    pub async fn point_standby(&self, shard: &MultiShardSpec, standby: &PoolerId) -> Result<(), Error> {
        let poolers = observe_poolers(self, shard).await?;
        leader_of(&poolers)?.lead(&self.pooler(standby).await?).await
    }
}
