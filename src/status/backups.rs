//! The status of backups: that of a shard, of a database, and of a MultigresBackup.

mod database;
mod health;
pub mod record;

pub use database::over_all;
pub use health::{BACKED_UP, Health};
