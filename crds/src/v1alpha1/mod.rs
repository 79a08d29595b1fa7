//! Version `v1alpha1` of the API: one module per kind, and modules for shared types.

mod backup;
mod changes;
mod cluster;
mod common;
mod completion;
mod connection;
mod contents;
mod databases;
mod gateway;
mod import;
mod logins;
mod multi_admin;
mod multi_cell;
mod multi_orch;
mod multi_shard;
mod multigres_backup;
mod pods;
mod postgresql;
mod primaries;
mod rehearsal;
mod roles;
mod shard_status;
mod short;
mod status;
mod topo_server;
mod unit;
mod versions;
mod volumes;

pub use backup::*;
pub use changes::*;
pub use cluster::*;
pub use common::*;
pub use connection::*;
pub use databases::*;
pub use gateway::*;
pub use import::*;
pub use logins::*;
pub use multi_admin::*;
pub use multi_cell::*;
pub use multi_orch::*;
pub use multi_shard::*;
pub use multigres_backup::*;
pub use pods::*;
pub use postgresql::*;
pub use primaries::*;
pub use rehearsal::*;
pub use roles::*;
pub use shard_status::*;
pub use status::*;
pub use topo_server::*;
pub use unit::*;
pub use versions::*;
pub use volumes::*;

/// The version of the API in this module.
pub const VERSION: &str = "v1alpha1";
