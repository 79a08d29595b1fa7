//! Real Kubernetes control planes and nodes for integration tests and the demo.
//!
//! A [`ControlPlane`] runs etcd, the API server and optionally the built-in controllers as child processes of the
//! test. It needs no container runtime, no root rights and no installed cluster. A [`Node`] also runs pods, in its
//! own namespaces, which requires root rights. Several of both can run at the same time.

pub mod audit;
mod background;
pub mod binaries;
mod cache;
mod cgroups;
mod command;
mod components;
pub mod conda;
mod control_plane;
pub mod detached;
pub mod evidence;
mod fake_nodes;
pub mod history;
mod images;
mod kubeconfig;
mod kubectl;
mod machine;
mod namespaces;
pub mod node;
mod packages;
pub mod pki;
mod plugin;
mod pods;
mod ports;
mod process;
mod proxy;
mod registry;
mod state;
pub mod statuses;
mod tunnel;
mod volumes;

pub use crate::tunnel::Entrance;
pub use cache::report;
pub use control_plane::{ControlPlane, Options};
pub use fake_nodes::PodReadiness;
pub use images::Image;
pub use kubeconfig::client_config;
pub use kubectl::{Kubectl, KubectlOutput};
pub use node::{Direction, Node, NodeFault, NodeOptions, Peers, Process, Worker};
pub use packages::{install_packages, promtool, shellcheck};
pub use plugin::Plugin;
pub use pods::set_pod_ready;
pub use ports::free_port;
pub use process::{ProcessEnded, ProcessGroup};
pub use proxy::{Answer, Fault, Network, Proxy, Request};
pub use volumes::{KEPT_VOLUME, LIMITED_STORAGE_CLASS, STORAGE_CLASS, Volumes};

/// Path of the chart's values that the operator needs on these API servers.
pub const CHANGE_OWNERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/change-owners.yaml");
