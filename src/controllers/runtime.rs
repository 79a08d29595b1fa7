//! Runs the controllers: fills the caches, and decides which object is reconciled when.
//!
//! A controller is triggered by changes to its resource and to the objects that it creates, so edits are reverted
//! at once.

pub mod controller;
pub mod engine;
pub mod failures;
pub mod intervals;
pub mod statuses;
pub mod stores;

mod cache_tasks;
mod wake;
mod work_queue;
