//! The container of PostgreSQL: its first process, its watchdog, and what stands in for the programs that pgctld runs.

pub mod access;
pub mod configuration;
pub mod consensus;
mod ends;
pub mod entry;
mod fence;
mod log;
mod order;
pub mod pg_ctl;
pub mod rewind;
mod secrets;
mod slots;
pub mod status;
pub mod steps;
mod tablespaces;
pub mod watchdog;
