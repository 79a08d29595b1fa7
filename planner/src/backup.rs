//! Decisions about backups: which request of a shard is next and which instance takes it, which schedules are due,
//! and which backups and records are obsolete.

mod due;
pub mod limit;
pub mod part;
mod plan;
#[cfg(test)]
mod properties;
mod pruned;
mod stored;

pub use due::{DueRun, due, latest, next};
pub use plan::{
    BackupPlan, BackupRequest, BackupSource, BackupStep, BackupView, BackupWait, GIVE_UP, LONGEST_BACKUP,
    ROLLOUT_TIMEOUT, Rollout, is_overdue, plan,
};
pub use pruned::obsolete;
pub use stored::{Expiry, StoredBackup, abandoned, expiry, kind, taken};
