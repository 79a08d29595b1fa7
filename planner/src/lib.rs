//! Decides what happens to running databases. This crate has no client, no clock and no locks: each function gets
//! what was observed, and returns what to do.

pub mod backup;
pub mod consensus_tables;
pub mod etcd;
pub mod extensions;
pub mod import;
pub mod logins;
pub mod password;
pub mod reload;
pub mod roles;
pub mod settings;
pub mod shard;
pub mod shell;
pub mod succession;
pub mod times;
pub mod upkeep;
pub mod versions;

mod moment;
mod reason;

pub use moment::Moment;
pub use reason::Reason;
