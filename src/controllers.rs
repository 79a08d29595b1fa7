//! The controllers. Imports point one way: `engine` starts the controllers of the kinds, which use what they share in
//! `child`, which uses the caches and queues of `runtime`.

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
