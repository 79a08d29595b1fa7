//! Calls to running components. `etcd` keeps the records of Multigres, `consensus` asks the poolers for their [`Roles`]
//! and changes the primary, and `postgres` administers instances through their poolers. The other modules serve all three.
//!
//! The operator acts for one [`Tenant`] at a time: it calls only the pods of that cluster, and writes only in roots
//! that have its mark.
//!
//! Each call has a time limit and returns only observed facts. Everything else is unknown, never guessed.

pub mod proto;

mod access;
mod agent;
mod client;
mod consensus;
mod credentials;
mod error;
mod etcd;
mod owner;
mod poolers;
mod postgres;
mod registered;
mod rpc;
mod sql;
mod tenant;
#[cfg(test)]
pub(crate) mod testing;

pub use access::{Access, Client, Silence};
pub use client::{Components, Mode};
pub use consensus::election::ElectionOrder;
pub use consensus::handover::{DirectClients, HandoverOrder};
pub use consensus::observe::Poolers;
pub use consensus::{Consensus, POSTPONED};
pub use credentials::{ClientCredentials, ComponentTls};
pub use error::Error;
pub use etcd::merge::{self, MalformedMessage};
pub use etcd::records::{RecordWrite, Records};
pub use etcd::servers::Servers;
pub use etcd::{Etcd, EtcdState, desired};
pub use multigres_planner::backup::{Expiry, StoredBackup};
pub use multigres_planner::etcd::{EtcdMember, MemberChange};
pub use multigres_planner::roles::{HiddenFault, PoolerId, PoolerState, Role, Roles};
pub use owner::Owner;
pub use poolers::is_unreachable;
pub use postgres::Sql;
pub use postgres::administration::{Finding, Inspection, SYNCHRONIZE_SUBSCRIPTIONS};
pub use postgres::backups::{Archiver, BackupOrder, Backups, Coverage, Recheck, Run, SurveyOrder};
pub use postgres::commits::Commit;
pub use postgres::health::{Ages, Health};
pub use postgres::instance::{Measurement, NotReloaded};
pub use tenant::{Pods, Tenant};
