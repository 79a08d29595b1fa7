//! The container of PostgreSQL: its first process, its watchdog, and what stands in for the programs that pgctld runs.

pub mod access;
pub mod configuration;
pub mod consensus;
pub mod entry;
mod log;
pub mod pg_ctl;
pub mod rewind;
mod secrets;
mod slots;
pub mod status;
pub mod steps;
pub mod watchdog;
