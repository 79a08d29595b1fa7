//! Decisions about the backups of a repository and of a schedule: which runs are due, how long a backup may take, and
//! which backups and records are obsolete. [`crate::shard`] decides when a backup starts.

mod due;
pub mod limit;
pub mod part;
mod pruned;
mod stored;

pub use due::{DueRun, due, latest, next};
pub use pruned::obsolete;
pub use stored::{Expiry, StoredBackup, abandoned, expiry, kind, taken};
