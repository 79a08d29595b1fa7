//! The client of the topology. It reads records from etcd, and asks poolers and orchestrators for their state.
//!
//! It keeps no connections. Calls are rare, and addresses, certificates and members may change in between.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::join_all;
use multigres_crds::v1alpha1::{MultiCellSpec, MultiShardSpec, Truth};
use prost::Message;

use super::cohort::CohortLeader;
use super::desired::{CELL, DATABASE, cell_key, database_key, desired_cell, desired_database, pooler_key};
use super::etcd::Etcd;
use super::merge::{MalformedMessage, WireFields, merge};
use super::proto::etcd::KeyValue;
use super::proto::multigres::{Cell, Id, MultiOrch, MultiPooler, Status, StatusResponse};
use super::registered::Registered;
use super::roles::{ObservedPooler, Roles, cohort_leader, roles};
use super::{
    Access, BackupOrder, Error, EtcdState, Expiry, MemberChange, RecordWrite, StoredBackup, Topology,
    backups, orch, poolers, repair, sql,
};

/// Number of attempts to write a record that others write at the same time.
const ATTEMPTS: usize = 4;
/// Longest duration of a transaction. It may change the rights to thousands of tables.
const TRANSACTION: Duration = Duration::from_secs(15);

/// A client of running Multigres components.
#[derive(Clone, Copy, Debug, Default)]
pub struct Client;

/// A record that the operator writes.
struct Record {
    key: String,
    value: Vec<u8>,
    owned: WireFields,
}

impl Record {
    fn of_cell(global: &Access, cell: &MultiCellSpec) -> Self {
        let value = desired_cell(cell).encode_to_vec();
        Self { key: cell_key(&global.root, &cell.cell), value, owned: CELL }
    }

    fn of_database(global: &Access, shard: &MultiShardSpec) -> Option<Self> {
        let value = desired_database(shard)?.encode_to_vec();
        Some(Self { key: database_key(&global.root, &shard.database), value, owned: DATABASE })
    }

    /// The bytes that should replace the existing ones. None if nothing changes.
    fn update(&self, existing: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        merge(existing, &self.value, self.owned).map_err(|error| unreadable(&self.key, error))
    }

    async fn ensure(&self, etcd: &Etcd) -> Result<RecordWrite, Error> {
        for _ in 0..ATTEMPTS {
            let (value, revision, written) = match etcd.get(&self.key).await? {
                None => (self.value.clone(), 0, RecordWrite::Created),
                Some(found) => match self.update(&found.value)? {
                    None => return Ok(RecordWrite::Unchanged),
                    Some(value) => (value, found.mod_revision, RecordWrite::Updated),
                },
            };
            if etcd.put_if(&self.key, value, revision).await? {
                return Ok(written);
            }
        }
        Err(Error::Conflict { key: self.key.clone() })
    }

    /// Removes the record if it still has the operator's values, and has not changed since it was read.
    async fn remove(&self, etcd: &Etcd) -> Result<(), Error> {
        let Some(found) = etcd.get(&self.key).await? else { return Ok(()) };
        if self.update(&found.value)?.is_none() {
            etcd.delete_if(&self.key, found.mod_revision).await?;
        }
        Ok(())
    }
}

impl Access {
    fn etcd(&self) -> Result<Etcd, Error> {
        Etcd::new(&self.address, self.credentials.as_ref())
    }

    /// Access to the topology of a cell. Like the components, the operator uses the credentials of the global
    /// topology for it.
    fn of_cell(&self, cell: &Cell) -> Self {
        Self {
            address: cell.server_addresses.join(","),
            root: cell.root.clone(),
            credentials: self.credentials.clone(),
            components: self.components.clone(),
        }
    }

    async fn cell(&self, name: &str) -> Result<Self, Error> {
        let key = cell_key(&self.root, name);
        let found = self.etcd()?.get(&key).await?;
        let found = found.ok_or_else(|| Error::NotRegistered { what: format!("cell {name}") })?;
        Ok(self.of_cell(&decode(&found)?))
    }

    async fn cells(&self) -> Result<Vec<Cell>, Error> {
        self.list("cells", "/Cell").await
    }

    async fn poolers(&self) -> Result<Vec<Registered<MultiPooler>>, Error> {
        self.registered("poolers", "/Pooler").await
    }

    /// The registration of a pooler.
    async fn pooler(&self, id: &Id) -> Result<Registered<MultiPooler>, Error> {
        let cell = self.cell(&id.cell).await?;
        let found = cell.etcd()?.get(&pooler_key(&cell.root, id)).await?;
        let found = found.ok_or_else(|| Error::NotRegistered { what: format!("pooler {}", id.name) })?;
        Ok(Registered::new(decode(&found)?, self.components.as_ref()))
    }

    async fn orchs(&self) -> Result<Vec<Registered<MultiOrch>>, Error> {
        self.registered("orchs", "/Orch").await
    }

    /// All components of one kind.
    async fn registered<M: Message + Default>(
        &self,
        directory: &str,
        file: &str,
    ) -> Result<Vec<Registered<M>>, Error> {
        let records = self.list(directory, file).await?.into_iter();
        Ok(records.map(|record| Registered::new(record, self.components.as_ref())).collect())
    }

    /// All records of one kind. Other keys in the same directory are ignored.
    async fn list<M: Message + Default>(&self, directory: &str, file: &str) -> Result<Vec<M>, Error> {
        let found = self.etcd()?.list(&format!("{}/{directory}/", self.root)).await?;
        found.iter().filter(|found| found.key.ends_with(file.as_bytes())).map(decode).collect()
    }
}

fn decode<M: Message + Default>(found: &KeyValue) -> Result<M, Error> {
    M::decode(found.value.as_slice())
        .map_err(|_| unreadable(&String::from_utf8_lossy(&found.key), MalformedMessage))
}

fn unreadable(key: &str, source: MalformedMessage) -> Error {
    Error::Unreadable { key: key.to_owned(), source }
}

async fn observe_roles(global: &Access, shard: &MultiShardSpec) -> Roles {
    let (poolers, unseen) = observe_poolers(global, shard).await;
    roles(&poolers, unseen, shard.durability_policy)
}

/// Asks every cell for its registered poolers of the shard, and these for their status. Also returns the names of
/// cells and poolers that did not answer. Cells without a pool are included, because they may still have the primary.
async fn observe_poolers(global: &Access, shard: &MultiShardSpec) -> (Vec<ObservedPooler>, Vec<String>) {
    let cells = match global.cells().await {
        Ok(cells) => cells,
        Err(error) => {
            tracing::debug!(%error, "the cells are not known");
            return (Vec::new(), vec![format!("topology {}", global.address)]);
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
    (join_all(registered.into_iter().map(ask)).await, unseen)
}

/// Asks a pooler for its status, and why it cannot log in to PostgreSQL, if this is the case.
async fn ask(pooler: Registered<MultiPooler>) -> ObservedPooler {
    let answer = poolers::status(&pooler).await;
    if let Err(error) = &answer {
        tracing::debug!(%error, pod = pooler.pod(), "its status is not known");
    }
    let kept_out = |answer: &StatusResponse| answer.status.as_ref().is_some_and(Status::is_kept_out);
    let failure =
        if answer.as_ref().is_ok_and(kept_out) { poolers::login_failure(&pooler).await } else { None };
    ObservedPooler::new(pooler, answer.ok()).with_login_failure(failure)
}

async fn remove_from_cohort(global: &Access, shard: &MultiShardSpec, pooler: &Id) -> Result<(), Error> {
    let (poolers, _) = observe_poolers(global, shard).await;
    leader_of(&poolers)?.remove(pooler).await
}

/// Calls one orchestrator of the cell. Registrations of orchestrators that were killed still exist, so each one is
/// tried until a call arrives. Two orchestrators that handle the same failure would replace each other's primaries.
async fn trigger_recovery(global: &Access, cell: &str) -> Result<Option<Vec<String>>, Error> {
    let mut result = Err(Error::NotRegistered { what: format!("an orchestrator of cell {cell}") });
    for orch in global.cell(cell).await?.orchs().await? {
        match orch::trigger_recovery_now(&orch).await {
            Ok(problems) => return Ok(Some(problems)),
            Err(error) if error.may_be_at_work() => return Ok(None),
            Err(error) => result = Err(error),
        }
    }
    result
}

/// Rewinds a pooler, but only while the shard still has the same primary, and the pooler is a standby.
async fn rewind(global: &Access, shard: &MultiShardSpec, pooler: &Id) -> Result<(), Error> {
    let (poolers, _) = observe_poolers(global, shard).await;
    let leader = leader_of(&poolers)?;
    let is_target = |observed: &&ObservedPooler| observed.record().id.as_ref() == Some(pooler);
    let lost = poolers.iter().find(is_target).filter(|_| leader.pooler.id.as_ref() != Some(pooler));
    let lost = lost.ok_or_else(|| Error::NotRegistered { what: format!("a standby {}", pooler.name) })?;
    repair::rewind(lost.record(), leader.pooler).await
}

fn leader_of(poolers: &[ObservedPooler]) -> Result<CohortLeader<'_>, Error> {
    cohort_leader(poolers).ok_or_else(|| Error::NotRegistered { what: "a leader of the shard".to_owned() })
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
        match change {
            MemberChange::Remove(id) => etcd.remove_member(*id).await,
            MemberChange::AddLearner(url) => etcd.add_learner(url).await,
            MemberChange::Promote(id) => etcd.promote_member(*id).await,
        }
    }

    async fn roles(&self, global: &Access, shard: &MultiShardSpec) -> Roles {
        observe_roles(global, shard).await
    }

    async fn ensure_cell(&self, global: &Access, cell: &MultiCellSpec) -> Result<RecordWrite, Error> {
        Record::of_cell(global, cell).ensure(&global.etcd()?).await
    }

    async fn ensure_database(&self, global: &Access, shard: &MultiShardSpec) -> Result<RecordWrite, Error> {
        match Record::of_database(global, shard) {
            Some(record) => record.ensure(&global.etcd()?).await,
            None => Ok(RecordWrite::Unchanged),
        }
    }

    async fn remove_cell(&self, global: &Access, cell: &MultiCellSpec) -> Result<(), Error> {
        Record::of_cell(global, cell).remove(&global.etcd()?).await
    }

    async fn remove_database(&self, global: &Access, shard: &MultiShardSpec) -> Result<(), Error> {
        match Record::of_database(global, shard) {
            Some(record) => record.remove(&global.etcd()?).await,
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
        for cell in global.cells().await? {
            let cell = global.of_cell(&cell);
            let poolers = cell.poolers().await?;
            let left = poolers.iter().filter(|pooler| databases.contains(pooler.database()));
            for id in left.filter_map(|pooler| pooler.id.as_ref()) {
                cell.etcd()?.delete(&pooler_key(&cell.root, id)).await?;
            }
        }
        for database in databases {
            global.etcd()?.delete(&database_key(&global.root, database)).await?;
        }
        Ok(())
    }

    async fn remove_pooler(&self, global: &Access, shard: &MultiShardSpec, pooler: &Id) -> Result<(), Error> {
        remove_from_cohort(global, shard, pooler).await?;
        let cell = global.cell(&pooler.cell).await?;
        cell.etcd()?.delete(&pooler_key(&cell.root, pooler)).await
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

    async fn backups(&self, global: &Access, shard: &MultiShardSpec) -> Result<Vec<StoredBackup>, Error> {
        let (poolers, _) = observe_poolers(global, shard).await;
        // Ask a standby, because listing backups blocks a pooler.
        let follower = poolers.iter().find(|observed| observed.streams());
        let follower = follower.ok_or_else(|| Error::NotRegistered { what: "a standby".to_owned() })?;
        backups::list(follower.record()).await
    }

    async fn back_up(&self, global: &Access, order: &BackupOrder) -> Result<String, Error> {
        backups::back_up(&global.pooler(&order.pooler).await?, order).await
    }

    async fn find_backup(&self, global: &Access, id: &Id, job: &str) -> Result<Option<StoredBackup>, Error> {
        backups::find(&global.pooler(id).await?, job).await
    }

    async fn expire_backups(&self, global: &Access, id: &Id, expiry: &Expiry) -> Result<Vec<String>, Error> {
        backups::expire(&global.pooler(id).await?, expiry).await
    }

    async fn failed_segment(&self, global: &Access, shard: &MultiShardSpec) -> Result<Option<String>, Error> {
        let (poolers, _) = observe_poolers(global, shard).await;
        backups::failed_segment(leader_of(&poolers)?.pooler).await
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

    async fn trigger_recovery(&self, global: &Access, cell: &str) -> Result<Option<Vec<String>>, Error> {
        trigger_recovery(global, cell).await
    }
}
