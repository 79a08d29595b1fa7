//! The client of the topology. It reads records from etcd, and asks poolers for their state.
//!
//! It keeps no connections. Calls are rare, and addresses, certificates and members may change in between.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::{BoxFuture, join_all};
use multigres_crds::revision::Feature;
use multigres_crds::v1alpha1::{MultiCellSpec, MultiShardSpec, Truth};
use multigres_planner::roles::Failure;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

use super::desired::database_key;
use super::election::{ElectionOrder, elect};
use super::handover::{DirectClients, Handover, HandoverOrder};
use super::lookup::decode;
use super::observe::{leader_of, observe_poolers, observe_without};
use super::proto::multigres::{Cell, Id, MultiPooler};
use super::records::Record;
use super::roles::{ObservedPooler, roles};
use super::rpc::BOUND;
use super::{
    Access, Archiver, BackupOrder, Error, EtcdState, Expiry, MemberChange, RecordWrite, Roles, Run,
    StoredBackup, Survey, SurveyOrder, Topology, backups, poolers, prefix, readers, reconnect, repair, root,
    sql,
};

/// Longest duration of a transaction. It may change the rights to thousands of tables.
const TRANSACTION: Duration = Duration::from_secs(15);
/// Longest duration of the checkpoint before a handover.
const CHECKPOINT: Duration = Duration::from_mins(2);
/// Longest time for which a handover waits until all standbys are in the cohort.
const REJOINING: Duration = Duration::from_secs(3);
/// Interval and time limit of the probes of a primary.
const PROBE: Duration = Duration::from_secs(1);

/// A client of running Multigres components.
#[derive(Clone, Copy, Debug, Default)]
pub struct Client;

async fn observe_roles(global: &Access, shard: &MultiShardSpec) -> Roles {
    let (poolers, unseen) = observe_poolers(global, shard).await;
    roles(&poolers, unseen, shard.durability_policy)
}

async fn remove_from_cohort(global: &Access, shard: &MultiShardSpec, pooler: &Id) -> Result<(), Error> {
    let (poolers, _) = observe_poolers(global, shard).await;
    leader_of(&poolers)?.remove(pooler).await
}

/// Rewinds a pooler, but only while the shard still has the same primary, and the pooler is a standby.
async fn rewind(global: &Access, shard: &MultiShardSpec, pooler: &Id) -> Result<(), Error> {
    let (poolers, _) = observe_poolers(global, shard).await;
    let leader = leader_of(&poolers)?;
    let is_target = |observed: &&ObservedPooler| observed.record().id.as_ref() == Some(pooler);
    let lost = poolers.iter().find(is_target).filter(|_| leader.pooler.id.as_ref() != Some(pooler));
    let lost = lost.ok_or_else(|| Error::NotRegistered { what: format!("a standby {}", pooler.name) })?;
    tokio::select! {
        rewound = repair::rewind(lost.record(), leader.pooler) => rewound,
        never = repair::archive_continually(leader.pooler) => match never {},
    }
}

/// Makes a standby follow the current primary.
async fn point_standby(global: &Access, shard: &MultiShardSpec, reader: &Id) -> Result<(), Error> {
    let (poolers, _) = observe_poolers(global, shard).await;
    leader_of(&poolers)?.lead(&global.pooler(reader).await?).await
}

async fn hand_over(
    global: &Access,
    shard: &MultiShardSpec,
    order: &HandoverOrder,
    hurry: BoxFuture<'_, ()>,
    clients: &dyn DirectClients,
) -> Result<String, String> {
    let (poolers, _) = observe_poolers(global, shard).await;
    let first = Handover::of(&poolers, order)?;
    let primary = leader_of(&poolers).map_err(|error| error.to_string())?;
    let preparation = async {
        if let Err(error) = sql::execute(primary.pooler, "checkpoint".to_owned(), CHECKPOINT).await {
            tracing::warn!(%error, "the handover begins without a checkpoint");
        }
        first.await_replay().await
    };
    tokio::select! {
        prepared = poolers::unless_lost(primary.pooler, preparation) => prepared?,
        () = hurry => tracing::warn!("the handover begins unprepared, because the pod of the primary terminates"),
    }
    // An orchestrator that has not reached a new pod yet removes it from the cohort, and the others add it again.
    let deadline = Instant::now() + REJOINING;
    loop {
        let (poolers, _) = observe_poolers(global, shard).await;
        let (handover, now) =
            (Handover::of(&poolers, order)?, leader_of(&poolers).map_err(|error| error.to_string())?);
        if !handover.has_all_voters() && Instant::now() < deadline {
            sleep(REJOINING / 15).await;
            continue;
        }
        if primary.rule.cohort_members.iter().any(|id| !now.rule.cohort_members.contains(id)) {
            return Err("the cohort has lost a member during the checkpoint".to_owned());
        }
        return handover.carry_out(shard, clients).await;
    }
}

#[async_trait]
impl Topology for Client {
    async fn reachable(&self, topology: &Access) -> Truth {
        // The key need not exist. Like every read of the components, this needs a quorum.
        let answer = async { topology.etcd()?.get(&topology.root).await };
        answer.await.inspect_err(|error| tracing::debug!(%error, "the topology")).is_ok().into()
    }

    async fn etcd(&self, topology: &Access) -> Result<EtcdState, Error> {
        topology.etcd()?.state().await
    }

    async fn change_members(&self, topology: &Access, change: &MemberChange) -> Result<(), Error> {
        let etcd = topology.etcd()?;
        // The name of the Service may be an alias.
        if etcd.state().await?.members.iter().any(|member| topology.tenant.has_member(member) == Some(false))
        {
            let (what, why) =
                (topology.address.clone(), "it leads to the etcd of another cluster".to_owned());
            return Err(Error::Invalid { what, why });
        }
        match change {
            MemberChange::Remove(id) => etcd.remove_member(*id).await,
            MemberChange::AddLearner(url) => etcd.add_learner(url).await,
            MemberChange::Promote(id) => etcd.promote_member(*id).await,
        }
    }

    async fn roles(&self, global: &Access, shard: &MultiShardSpec) -> Roles {
        observe_roles(global, shard).await
    }

    async fn register_pooler(&self, global: &Access, record: MultiPooler) -> Result<bool, Error> {
        global.register(record).await
    }

    async fn check_root(&self, access: &Access) -> Result<(), Error> {
        root::check(access, &access.etcd()?).await
    }

    async fn claim_root(&self, access: &Access) -> Result<(), Error> {
        root::claim(access, &access.etcd()?).await
    }

    async fn release_root(&self, access: &Access) -> Result<(), Error> {
        root::release(access, &access.etcd()?).await
    }

    async fn mark_backups(&self, global: &Access, shard: &MultiShardSpec) -> Result<Option<String>, Error> {
        let (poolers, _) = observe_poolers(global, shard).await;
        prefix::mark(leader_of(&poolers)?.pooler, &global.tenant.owner_of_backups()).await
    }

    async fn ensure_cell(&self, global: &Access, cell: &MultiCellSpec) -> Result<RecordWrite, Error> {
        Record::of_cell(global, cell).ensure(global).await
    }

    async fn ensure_database(&self, global: &Access, shard: &MultiShardSpec) -> Result<RecordWrite, Error> {
        match Record::of_database(global, shard) {
            Some(record) => {
                let written = record.ensure(global).await?;
                readers::ensure(global, shard).await?;
                Ok(written)
            }
            None => Ok(RecordWrite::Unchanged),
        }
    }

    async fn remove_cell(&self, global: &Access, cell: &MultiCellSpec) -> Result<(), Error> {
        Record::of_cell(global, cell).remove(global).await
    }

    async fn remove_database(&self, global: &Access, shard: &MultiShardSpec) -> Result<(), Error> {
        match Record::of_database(global, shard) {
            Some(record) => {
                readers::remove(global, shard).await?;
                record.remove(global).await
            }
            None => Ok(()),
        }
    }

    async fn registered_databases(&self, global: &Access) -> Result<BTreeSet<String>, Error> {
        let mut databases = BTreeSet::new();
        for cell in global.cells().await? {
            let poolers = global.of_cell(&cell).poolers().await?;
            databases.extend(poolers.iter().map(|pooler| pooler.database().to_owned()));
        }
        Ok(databases)
    }

    async fn forget_databases(&self, global: &Access, databases: &BTreeSet<String>) -> Result<(), Error> {
        let etcd = global.etcd()?;
        root::check(global, &etcd).await?;
        for cell in global.cells().await? {
            let cell = global.of_cell(&cell);
            let poolers = cell.poolers().await?;
            let left = poolers.iter().filter(|pooler| databases.contains(pooler.database()));
            for id in left.filter_map(|pooler| pooler.id.as_ref()) {
                cell.deregister(id).await?;
            }
        }
        for database in databases {
            etcd.delete(&database_key(&global.root, database)).await?;
        }
        Ok(())
    }

    async fn forget_etcd(&self, global: &Access, address: &str) -> Result<(), Error> {
        let etcd = global.etcd()?;
        root::check(global, &etcd).await?;
        for found in etcd.list(&format!("{}/", global.root)).await? {
            let key = String::from_utf8_lossy(&found.key);
            let leads_there = |cell: Cell| cell.server_addresses == [address];
            if key.ends_with("/Cell") && decode(&found).is_ok_and(leads_there) {
                etcd.delete_if(&key, found.mod_revision).await?;
            }
        }
        Ok(())
    }

    async fn remove_pooler(&self, global: &Access, shard: &MultiShardSpec, pooler: &Id) -> Result<(), Error> {
        remove_from_cohort(global, shard, pooler).await?;
        root::check(global, &global.etcd()?).await?;
        global.cell(&pooler.cell).await?.deregister(pooler).await
    }

    async fn reconnect_gateways(&self, global: &Access, pooler: &Id) -> Result<(), Error> {
        reconnect::gateways(global, pooler).await
    }

    async fn remove_from_cohort(
        &self,
        global: &Access,
        shard: &MultiShardSpec,
        pooler: &Id,
    ) -> Result<(), Error> {
        remove_from_cohort(global, shard, pooler).await
    }

    async fn rewind_pooler(&self, global: &Access, shard: &MultiShardSpec, pooler: &Id) -> Result<(), Error> {
        rewind(global, shard, pooler).await
    }

    async fn end_sessions(&self, global: &Access, standby: &Id, age: Duration) -> Result<(), Error> {
        sql::end_sessions_on_standby(&global.pooler(standby).await?, age).await
    }

    async fn free_reserve(&self, global: &Access, shard: &MultiShardSpec, pooler: &Id) -> Result<u32, Error> {
        let pooler = global.pooler(pooler).await?.with_own_role(shard.pods.has(Feature::PoolerRole));
        Ok(sql::ask(&pooler, include_str!("free_reserve.sql")).await?.parse().unwrap_or_default())
    }

    async fn point_standby(&self, global: &Access, shard: &MultiShardSpec, reader: &Id) -> Result<(), Error> {
        point_standby(global, shard, reader).await
    }

    async fn hand_over(
        &self,
        global: &Access,
        shard: &MultiShardSpec,
        order: &HandoverOrder,
        hurry: BoxFuture<'_, ()>,
        clients: &dyn DirectClients,
    ) -> Result<String, String> {
        hand_over(global, shard, order, hurry, clients).await
    }

    async fn elect(
        &self,
        global: &Access,
        shard: &MultiShardSpec,
        order: &ElectionOrder,
        clients: &dyn DirectClients,
    ) -> Result<Option<String>, String> {
        let began = Instant::now();
        // The standbys tell if it has returned.
        let lost = order
            .vacancy
            .as_ref()
            .filter(|vacancy| vacancy.failure == Failure::Unreachable && vacancy.is_confirmed);
        let (poolers, unseen) =
            observe_without(global, shard, lost.map(|vacancy| vacancy.primary.as_str())).await;
        // The orchestrators leave an election alone for 4 s from this time.
        let order = &ElectionOrder { at: order.at + began.elapsed(), ..order.clone() };
        Box::pin(elect(&poolers, unseen.is_empty(), order, shard.durability_policy, clients)).await
    }

    async fn until_unreachable(&self, pooler: SocketAddr) {
        loop {
            sleep(PROBE).await;
            if !matches!(timeout(PROBE, TcpStream::connect(pooler)).await, Ok(Ok(_))) {
                return;
            }
        }
    }

    async fn query(&self, global: &Access, pooler: &Id, statements: String) -> Result<Option<String>, Error> {
        sql::in_session(&global.pooler(pooler).await?, None, statements, BOUND).await
    }

    async fn survey(
        &self,
        global: &Access,
        shard: &MultiShardSpec,
        order: &SurveyOrder,
    ) -> Result<Survey, Error> {
        backups::survey(&global.pooler(&order.primary).await?, shard, order).await
    }

    async fn begin_backup(
        &self,
        global: &Access,
        shard: &MultiShardSpec,
        order: &BackupOrder,
    ) -> Result<(), Error> {
        let primary = match &order.primary {
            Some(primary) => Some(global.pooler(primary).await?.hostname.clone()),
            None => None,
        };
        backups::begin(&global.pooler(&order.pooler).await?, primary.as_deref(), shard, order).await
    }

    async fn look_at_backup(&self, global: &Access, order: &BackupOrder) -> Result<Run<StoredBackup>, Error> {
        backups::look(&global.pooler(&order.pooler).await?, order).await
    }

    async fn expire_backups(&self, global: &Access, primary: &Id, expiry: &Expiry) -> Result<(), Error> {
        backups::expire(&global.pooler(primary).await?, expiry).await
    }

    async fn archiver(&self, global: &Access, primary: &Id) -> Result<Archiver, Error> {
        backups::archiver(&global.pooler(primary).await?).await
    }

    async fn execute(
        &self,
        global: &Access,
        shard: &MultiShardSpec,
        statements: String,
    ) -> Result<Option<String>, Error> {
        let (poolers, _) = observe_poolers(global, shard).await;
        sql::execute(leader_of(&poolers)?.pooler, statements, TRANSACTION).await
    }

    async fn open_connections(&self, global: &Access, shard: &MultiShardSpec) {
        let (poolers, _) = observe_poolers(global, shard).await;
        join_all(poolers.iter().map(|observed| sql::open_connections(observed.record()))).await;
    }
}
