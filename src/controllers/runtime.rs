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

use self::backoff::Backoffs;
use self::statuses::Statuses;
use crate::memory::{Memories, PerObject};
use crate::metrics::QueuedObject;

/// The state about objects of every kind.
pub struct Memory {
    /// Registry of all state about objects, through which deleted objects are forgotten.
    pub memories: Memories,
    pub backoffs: Backoffs,
    pub statuses: Statuses,
    /// Objects that wait for their reconciliation.
    pub queue: PerObject<QueuedObject>,
}
