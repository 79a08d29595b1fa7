//! The controllers, by the kind that owns them. `runtime` runs them, and `child` has what all kinds of children share.

mod child;
mod cluster;
mod engine;
mod lost_topology;
mod runtime;
mod shard;
mod stateless;
mod topo_server;

pub use child::finalizer::{FINALIZER, IMPORT_FINALIZER};
pub use child::objects::workload_kinds;
pub(crate) use child::tenant::IDENTITY;
pub use engine::{Caches, Dependencies, Engine};
pub use runtime::context::Context;
pub use runtime::stores::Stores;
