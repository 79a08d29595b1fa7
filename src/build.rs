//! Builds the Kubernetes objects of a resource.
//!
//! Pure: the same child resource always results in the same complete objects, byte for byte. The controllers,
//! `render` and the warnings about consequences all use it, so admission announces exactly what the controllers do.
//!
//! There is one module per kind. Code that several kinds share is in `pod`, `container`, `topology`, `volume` and
//! `object`. `instance` builds the pod of PostgreSQL, and `agent` brings the program that runs in it.

pub mod agent;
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
use multigres_crds::v1alpha1::StringMap;

pub use instance::entry::LOG_VARIABLE;
pub use instance::initdb::CHECK_INITDB;
pub use instance::parameters::needs_restart;
pub use instance::pooler::pooler_host;
pub use instance::{direct, pgbackrest, pooler_role, reload};
pub use manifest::{Manifest, Ownership};
pub use multi_cell::READS;
pub use multi_shard::{ShardFacts, shard_objects};
pub use observability::{METRICS_PORT, POD_MONITOR, SCRAPED_PORTS, TARGET_LABELS, pod_monitor, pod_monitors};
pub use pod::{RESTARTED_AT, renewed, restart_time};
pub use render::{manifests, render};
pub use topo_server::{etcd_settings, has_peer_tls, peers};
pub use topology::ROOT_FLAG;
pub use volume::{BACKUP_PATH, DATA, PGDATA, POOLER_DIR, SOCKET_DIR, data_claim, data_claim_name};

/// Default DNS domain of a Kubernetes cluster.
pub const CLUSTER_DOMAIN: &str = "cluster.local";
/// Default image of the operator.
pub const OPERATOR_IMAGE: &str = concat!("multigres-operator:", env!("CARGO_PKG_VERSION"));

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
    /// The image of the operator, from which pods copy the agent.
    pub agent_image: String,
    /// Earlier images with the same version of the agent, by the names of the workloads that keep them.
    pub kept_agent_images: StringMap,
}

impl Environment {
    fn agent_image_of(&self, workload: &str) -> &String {
        self.kept_agent_images.get(workload).unwrap_or(&self.agent_image)
    }
}

impl Default for Environment {
    fn default() -> Self {
        Self {
            cluster_domain: CLUSTER_DOMAIN.to_owned(),
            operator_namespace: defaults::OPERATOR_NAMESPACE.to_owned(),
            certificates: Timing::default(),
            internal_lifetime: internal_tls::LIFETIME,
            agent_image: OPERATOR_IMAGE.to_owned(),
            kept_agent_images: StringMap::new(),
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
