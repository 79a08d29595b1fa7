//! The controllers: one for clusters, one for each kind of child, and one for backups.
//!
//! `engine` fills the caches and starts the controllers, and `controller` contains their loop. `cluster` creates
//! the children of a cluster, and `reconcile` creates the objects of a child of any kind. The differences between
//! the kinds are in `children`. Each of the other modules handles one topic, such as `rollout`.
//!
//! A controller is triggered by changes to its resource and to the objects that it creates, so edits are reverted
//! at once.

mod backups;
mod bring_up;
mod cache_tasks;
mod certificates;
mod child;
mod children;
mod cluster;
mod context;
mod controller;
mod drill;
mod engine;
mod etcd;
mod failover;
mod failures;
mod initialized;
mod internal_tls;
mod intervals;
mod job_message;
mod kept_parts;
mod lead;
mod logins;
mod lost;
mod memories;
mod objects;
mod password;
mod plan;
mod proven_roles;
mod reconcile;
mod records;
mod renewal;
mod restore;
mod rollout;
mod roots;
mod rotation;
mod secrets;
mod shared_gateways;
mod stalled;
mod statuses;
mod stores;
mod stranded;
mod superuser;
mod tenant;
mod topology;
mod volumes;
mod wake;
mod work_queue;

pub use context::Context;
pub use engine::{Caches, Dependencies, Engine};
pub use objects::workload_kinds;
pub use records::FINALIZER;
pub use stores::Stores;
pub(crate) use tenant::IDENTITY;
