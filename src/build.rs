//! Builds the Kubernetes objects of a resource.
//!
//! Pure: the same child resource always results in the same complete objects, byte for byte. The controllers,
//! `render` and the warnings about consequences all use it, so admission announces exactly what the controllers do.
//!
//! There is one module per kind. Code that several kinds share is in `pod`, `container`, `topology`, `volume` and
//! `object`. `instance` builds the pod of PostgreSQL, whose scripts are in `src/pod/`.

pub mod backup_server;
pub mod internal_tls;
pub mod ports;
pub mod ranges;
pub mod routes;
pub mod secrets;

mod container;
mod digest;
pub mod import;
mod instance;
pub mod job;
mod manifest;
mod multi_admin;
mod multi_cell;
mod multi_orch;
mod multi_shard;
mod network_policy;
mod object;
mod observability;
mod pod;
mod pre_stop;
mod render;
pub mod repository;
pub mod restore;
mod shard_map;
mod topo_server;
mod topology;
mod volume;

#[cfg(test)]
mod tests;

use std::time::Duration;

use multigres_certs::Timing;
use multigres_crds::defaults;

pub use instance::entry::LOG_VARIABLE;
pub use instance::initdb::CHECK_INITDB;
pub use instance::parameters::needs_restart;
pub use instance::pooler::pooler_host;
pub use instance::{bucket_mark, compare, direct, first_copy, pgbackrest, pooler_role, reload};
pub use manifest::{Manifest, Ownership};
pub use multi_cell::READS;
pub use multi_shard::disruption_budget;
pub use observability::{METRICS_PORT, POD_MONITOR, SCRAPED_PORTS, TARGET_LABELS, pod_monitor, pod_monitors};
pub use pod::{RESTARTED_AT, renewed};
pub use render::{manifests, render};
pub use topo_server::{etcd_settings, has_peer_tls, peers};
pub use topology::ROOT_FLAG;
pub use volume::{BACKUP_PATH, DATA, PGDATA, POOLER_DIR, SOCKET_DIR, data_claim, data_claim_name};

/// Default DNS domain of a Kubernetes cluster.
pub const CLUSTER_DOMAIN: &str = "cluster.local";

/// Settings that apply to everything that one operator builds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Environment {
    /// The DNS domain of the Kubernetes cluster.
    pub cluster_domain: String,
    /// The namespace of the operator, whose pods may connect to all others.
    pub operator_namespace: String,
    /// Lifetimes of the certificates that the instances of a shard present to each other.
    pub certificates: Timing,
    /// Lifetime of the certificate that the components of a cluster present to each other.
    pub internal_lifetime: Duration,
}

impl Default for Environment {
    fn default() -> Self {
        Self {
            cluster_domain: CLUSTER_DOMAIN.to_owned(),
            operator_namespace: defaults::OPERATOR_NAMESPACE.to_owned(),
            certificates: Timing::default(),
            internal_lifetime: internal_tls::LIFETIME,
        }
    }
}

/// A resource from which Kubernetes objects are built.
pub trait Build {
    /// All objects, in the order in which they must be applied.
    fn build(&self, env: &Environment) -> Vec<Manifest>;

    /// At least the objects that have pods or are volumes. A cluster may have thousands of some kinds.
    fn workloads(&self, env: &Environment) -> Vec<Manifest> {
        self.build(env)
    }
}
