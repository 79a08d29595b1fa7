//! Runs the controllers: fills the caches, and decides which object is reconciled when.
//!
//! A controller is triggered by changes to its resource and to the objects that it creates, so edits are reverted
//! at once.

pub mod backoff;
pub mod cache_tasks;
pub mod context;
pub mod controller;
pub mod intervals;
pub mod reported;
pub mod statuses;
pub mod stores;
pub mod wake;

mod work_queue;
