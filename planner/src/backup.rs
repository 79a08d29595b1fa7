//! Decisions about the backups of a repository and of a schedule: which runs are due, which times can be restored,
//! and which backups and records are obsolete. [`crate::shard`] decides when a backup starts.

pub mod damage;
mod due;
pub mod limit;
pub mod part;
mod pruned;
pub mod space;
mod stored;
pub mod survey;

pub use due::{DueRun, due, latest, next};
pub use multigres_agent::wal;
pub use pruned::obsolete;
pub use stored::{Expiry, StoredBackup, abandoned, counted, expiry, kind, mark_damaged, mark_lost};
