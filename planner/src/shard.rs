//! The arbiter of a shard: [`decide()`] gets a [`ShardState`] and a [`ShardMemory`], and returns a [`Decision`] with at most
//! one [`Action`].
//!
//! `election`, `depose`, `handover`, `repoint_standby`, `cohort`, `repair`, `nodes`, `password`, `rollout` and `backup` only propose
//! actions. Each asks [`may_go`] before it proposes to disrupt an instance.

mod action;
mod backup;
mod cohort;
mod decide;
mod depose;
mod election;
mod handover;
mod hold;
mod in_place;
mod memory;
mod nodes;
mod password;
mod reached;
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
pub use wait::{BackupWait, MissingSlots, Wait};
pub use work::Work;
