//! The status of backups: that of a shard, of a database, and of a MultigresBackup.

mod database;
mod health;
pub mod record;
pub mod repository;

pub use database::{MAX_LISTED, over_all, set_ranges};
pub use health::{BACKED_UP, Health};
