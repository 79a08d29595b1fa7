//! Communication with the running components of Multigres: records of cells and databases, the roles in shards, and
//! if writes are served.
//!
//! The records are in etcd ([`Etcd`]), under Multigres' own keys ([`desired`]). The registrations of poolers there
//! can be outdated, so the operator asks the poolers themselves: see [`Roles`]. It acts for one [`Tenant`] at a time:
//! it calls only the pods of that cluster, and writes only in roots that have its mark.

pub mod desired;
pub mod proto;

mod access;
mod announcement;
mod backups;
mod client;
mod cohort;
mod credentials;
mod election;
mod error;
mod etcd;
mod handover;
mod lookup;
mod members;
pub mod merge;
mod observe;
mod owner;
mod poolers;
mod prefix;
mod readers;
mod reconnect;
mod records;
mod registered;
mod repair;
mod roles;
mod root;
mod rpc;
mod sql;
mod tenant;
mod term;
#[cfg(test)]
pub(crate) mod testing;
mod votes;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::BoxFuture;
use multigres_crds::v1alpha1::{MultiCellSpec, MultiShardSpec, Truth};
use multigres_planner::backup::survey::Survey;

pub use access::Access;
pub use backups::{Archiver, BackupOrder, Run, SurveyOrder};
pub use client::Client;
pub use credentials::{ClientCredentials, ComponentTls};
pub use election::ElectionOrder;
pub use error::Error;
pub use etcd::Etcd;
pub use handover::{DirectClients, HandoverOrder};
pub use members::EtcdState;
pub use merge::MalformedMessage;
pub use multigres_planner::backup::{Expiry, StoredBackup};
pub use multigres_planner::etcd::{EtcdMember, MemberChange};
pub use multigres_planner::roles::{HiddenFault, PoolerId, PoolerState, Role, Roles};
pub use owner::Owner;
pub use proto::multigres::{Id, MultiPooler};
pub use records::RecordWrite;
pub use tenant::{Pods, Tenant};

/// A client of the topology.
///
/// Each call has a time limit and returns only observed facts. Everything else is unknown, never guessed. By
/// default, a client observes and writes nothing.
#[async_trait]
pub trait Topology: Send + Sync + 'static {
    /// True if this client cannot observe anything.
    fn is_absent(&self) -> bool {
        false
    }

    /// True if a topology server answers.
    async fn reachable(&self, _topology: &Access) -> Truth {
        Truth::Unknown
    }

    /// Members and alarms of an etcd, as reported by a quorum.
    async fn etcd(&self, _topology: &Access) -> Result<EtcdState, Error> {
        Err(Error::Absent)
    }

    /// Changes the members of an etcd.
    async fn change_members(&self, _topology: &Access, _change: &MemberChange) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// The roles in a shard.
    async fn roles(&self, _global: &Access, _shard: &MultiShardSpec) -> Roles {
        Roles::default()
    }

    /// Fails with [`Error::Foreign`] if a root belongs to another cluster.
    async fn check_root(&self, _root: &Access) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// Like [`Self::check_root`], and marks the root as that of the tenant. Every write of a record does this first.
    async fn claim_root(&self, _root: &Access) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// Removes the tenant's mark from a root that has no records any more.
    async fn release_root(&self, _root: &Access) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// Marks the prefix of a shard in its bucket as that of the tenant. If it has a foreign mark, returns what to do.
    async fn mark_backups(&self, _global: &Access, _shard: &MultiShardSpec) -> Result<Option<String>, Error> {
        Err(Error::Absent)
    }

    /// Writes the record of a cell if it is missing or different.
    async fn ensure_cell(&self, _global: &Access, _cell: &MultiCellSpec) -> Result<RecordWrite, Error> {
        Err(Error::Absent)
    }

    /// Writes the record of a shard's database if it is missing or different, and if this shard is responsible for
    /// it.
    async fn ensure_database(&self, _global: &Access, _shard: &MultiShardSpec) -> Result<RecordWrite, Error> {
        Err(Error::Absent)
    }

    /// Removes the record of a cell, if it still has the operator's values.
    async fn remove_cell(&self, _global: &Access, _cell: &MultiCellSpec) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// Removes the record of a shard's database, if this shard is responsible for it and it still has the operator's
    /// values.
    async fn remove_database(&self, _global: &Access, _shard: &MultiShardSpec) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// The tenant's databases that have a pooler registered in a topology root.
    async fn registered_databases(&self, _global: &Access) -> Result<BTreeSet<String>, Error> {
        Err(Error::Absent)
    }

    /// Removes the records of databases that have left a topology root, and those of their poolers.
    async fn forget_databases(&self, _global: &Access, _databases: &BTreeSet<String>) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// Removes the records that lead to the etcd of a cell, also from the roots of units that no longer exist.
    async fn forget_etcd(&self, _global: &Access, _address: &str) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// Completes the record of a running pooler from its status, and writes it unless one exists. Returns true if it did.
    async fn register_pooler(&self, _global: &Access, _record: MultiPooler) -> Result<bool, Error> {
        Err(Error::Absent)
    }

    /// Removes a pooler that will not return: its record, and its membership in the cohort, so that commits no longer
    /// depend on it. Multigres does not do this itself.
    async fn remove_pooler(
        &self,
        _global: &Access,
        _shard: &MultiShardSpec,
        _pooler: &Id,
    ) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// Removes a pooler from the cohort of a shard, so that the primary no longer counts its copies. The pooler
    /// stays registered.
    async fn remove_from_cohort(
        &self,
        _global: &Access,
        _shard: &MultiShardSpec,
        _pooler: &Id,
    ) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// Makes a pooler discard the WAL that its primary does not have. Returns when this is done, which may take long.
    async fn rewind_pooler(
        &self,
        _global: &Access,
        _shard: &MultiShardSpec,
        _pooler: &Id,
    ) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// Makes the gateways close their connection to a pooler, and open another one. This needs the tenant's own etcd.
    async fn reconnect_gateways(&self, _global: &Access, _pooler: &Id) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// Ends the sessions of direct clients on a standby that have at least an age.
    async fn end_sessions(&self, _global: &Access, _standby: &Id, _age: Duration) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// Ends sessions of direct clients that have taken the reserved connections of an instance. Returns their number.
    async fn free_reserve(
        &self,
        _global: &Access,
        _shard: &MultiShardSpec,
        _pooler: &Id,
    ) -> Result<u32, Error> {
        Err(Error::Absent)
    }

    /// Makes a standby follow the primary.
    async fn point_standby(
        &self,
        _global: &Access,
        _shard: &MultiShardSpec,
        _reader: &Id,
    ) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// Makes a standby the primary. Returns its pod, or the reason why this failed. Dropping the future leaves the
    /// shard without a primary until an election.
    ///
    /// The primary first writes a checkpoint, so that it has little left to write while statements wait. The handover
    /// waits for it until `hurry` is ready.
    async fn hand_over(
        &self,
        _global: &Access,
        _shard: &MultiShardSpec,
        _order: &HandoverOrder,
        _hurry: BoxFuture<'_, ()>,
        _clients: &dyn DirectClients,
    ) -> Result<String, String> {
        Err(Error::Absent.to_string())
    }

    /// Elects a primary. Returns its pod, None if the election is no longer needed, or the reason why it has failed.
    async fn elect(
        &self,
        _global: &Access,
        _shard: &MultiShardSpec,
        _order: &ElectionOrder,
        _clients: &dyn DirectClients,
    ) -> Result<Option<String>, String> {
        Err(Error::Absent.to_string())
    }

    /// Returns once a pooler accepts no connection.
    async fn until_unreachable(&self, _pooler: SocketAddr) {
        std::future::pending::<()>().await;
    }

    /// Like [`Self::execute`], on one instance, which may be a standby.
    async fn query(
        &self,
        _global: &Access,
        _pooler: &Id,
        _statements: String,
    ) -> Result<Option<String>, Error> {
        Err(Error::Absent)
    }

    /// The contents of a shard's repository, as its primary sees them.
    async fn survey(
        &self,
        _global: &Access,
        _shard: &MultiShardSpec,
        _order: &SurveyOrder,
    ) -> Result<Survey, Error> {
        Err(Error::Absent)
    }

    /// Starts a backup. It goes on without the caller for half an hour after each look at it.
    async fn begin_backup(
        &self,
        _global: &Access,
        _shard: &MultiShardSpec,
        _order: &BackupOrder,
    ) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// The state of an attempt at a backup. Ends any other attempt on its instance.
    async fn look_at_backup(
        &self,
        _global: &Access,
        _order: &BackupOrder,
    ) -> Result<Run<StoredBackup>, Error> {
        Err(Error::Absent)
    }

    /// Makes a primary expire backups of its shard.
    async fn expire_backups(&self, _global: &Access, _primary: &Id, _expiry: &Expiry) -> Result<(), Error> {
        Err(Error::Absent)
    }

    /// The state of the archiver of a primary.
    async fn archiver(&self, _global: &Access, _primary: &Id) -> Result<Archiver, Error> {
        Err(Error::Absent)
    }

    /// Runs SQL on the primary of a shard as the superuser, in one transaction. Returns the first value, if the first
    /// statement has a result.
    async fn execute(
        &self,
        _global: &Access,
        _shard: &MultiShardSpec,
        _statements: String,
    ) -> Result<Option<String>, Error> {
        Err(Error::Absent)
    }

    /// Lets all poolers of a shard open spare connections to PostgreSQL, before the password of the superuser changes.
    async fn open_connections(&self, _global: &Access, _shard: &MultiShardSpec) {}
}

/// Replaces the client for clusters with fake nodes. Everything is unknown, and nothing is written.
#[derive(Clone, Copy, Debug, Default)]
pub struct Absent;

#[async_trait]
impl Topology for Absent {
    fn is_absent(&self) -> bool {
        true
    }
}
