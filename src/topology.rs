//! Communication with the running components of Multigres: records of cells and databases, the roles in shards, and
//! if writes are served.
//!
//! The records are in etcd ([`Etcd`]), under Multigres' own keys ([`desired`]). The registrations of poolers there
//! can be outdated, so the operator asks the poolers themselves: see [`Roles`]. It acts for one [`Tenant`] at a time:
//! it calls only the pods of that cluster, and writes only in roots that have its mark.
//!
//! Each call has a time limit and returns only observed facts. Everything else is unknown, never guessed.

pub mod desired;
pub mod proto;

mod access;
mod administration;
mod announcement;
mod backups;
mod client;
mod cohort;
mod consensus;
mod credentials;
mod election;
mod error;
mod etcd;
mod handover;
mod instance;
mod lookup;
mod members;
pub mod merge;
mod observe;
mod owner;
mod poolers;
mod prefix;
mod queries;
mod readers;
mod reconnect;
mod records;
mod registered;
mod repair;
mod roles;
mod root;
mod rpc;
mod servers;
mod sql;
mod tenant;
mod term;
#[cfg(test)]
pub(crate) mod testing;
mod votes;

pub use access::{Access, Client};
pub use administration::{Finding, Inspection};
pub use backups::{Archiver, BackupOrder, Backups, Coverage, Recheck, Run, SurveyOrder};
pub use client::{Mode, Topology};
pub use consensus::{Consensus, POSTPONED};
pub use credentials::{ClientCredentials, ComponentTls};
pub use election::ElectionOrder;
pub use error::Error;
pub use etcd::Etcd;
pub use handover::{DirectClients, HandoverOrder};
pub use instance::{Measurement, NotReloaded};
pub use members::EtcdState;
pub use merge::MalformedMessage;
pub use multigres_planner::backup::{Expiry, StoredBackup};
pub use multigres_planner::etcd::{EtcdMember, MemberChange};
pub use multigres_planner::roles::{HiddenFault, PoolerId, PoolerState, Role, Roles};
pub use observe::Poolers;
pub use owner::Owner;
pub use queries::Sql;
pub use records::{RecordWrite, Records};
pub use servers::Servers;
pub use tenant::{Pods, Tenant};
