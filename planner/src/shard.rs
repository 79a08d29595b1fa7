//! The arbiter of a shard: [`decide`] gets one [`ShardState`] and one [`ShardMemory`], and returns at most one
//! [`Action`].
//!
//! `election`, `recover`, `handover`, `repoint_standby`, `cohort`, `repair`, `password`, `rollout` and `backup` only propose actions. Each
//! asks [`may_go`] before it proposes to disrupt an instance.

mod action;
mod backup;
mod cohort;
mod decide;
mod election;
mod handover;
mod in_place;
mod memory;
mod password;
mod recover;
mod rejoin;
mod repair;
mod repoint_standby;
mod rollout;
mod routes;
mod safety;
mod state;
mod steady_status;
#[cfg(test)]
mod tests;
mod wait;
mod work;

pub use action::{Action, Cause, Outcome};
pub use backup::{Activity, BackupRequest, BackupStep, BackupTask, Backups, ROLLOUT_TIMEOUT, SILENCE};
pub use cohort::Departure;
pub use decide::{Decision, decide};
pub use handover::{Answer, Handovers};
pub use memory::ShardMemory;
pub use routes::{PrimaryRoute, ReadRoutes};
pub use safety::{Purpose, may_go};
pub use state::{Growth, NewRoot, Outdated, Password, Pod, Pool, ShardState};
pub use wait::{BackupWait, Wait};
pub use work::Work;
