//! Resolves how the components of a cluster reach its topology.

use std::collections::BTreeSet;

use kube::ResourceExt;

use crate::address::Endpoint;
use crate::v1alpha1::*;
use crate::{address, defaults, names};

/// The Secret with the certificate that the components of a cluster present to each other. None if they do not use
/// TLS.
pub fn internal_tls(cluster: &MultigresCluster) -> Option<LocalObjectReference> {
    let is_on = cluster.spec.tls.is_some_and(|tls| tls.internal == Some(true));
    is_on.then(|| LocalObjectReference { name: names::internal_tls(&cluster.name_any()) })
}

/// The global topology, as the cluster's pods get it. The address of a managed etcd always has the same form, so that
/// an upgrade restarts no pod.
pub fn global_topology(cluster: &MultigresCluster) -> TopologyReference {
    let (name, namespace) = (cluster.name_any(), cluster.namespace().unwrap_or_default());
    let topology = &cluster.spec.global_topo_server;
    let external = topology.external.as_ref();
    let foreign = external
        .and_then(|external| external.address.clone())
        .filter(|address| !address::is_managed_etcd(address, &name, &namespace));
    let written = external.and_then(|external| external.tls.clone());
    // The etcd that the operator created keeps its certificate when it is released.
    let own = if foreign.is_none() { internal_tls(cluster) } else { None };
    TopologyReference {
        address: foreign.unwrap_or_else(|| address::managed_etcd(&name, &namespace)),
        root_path: topology.root_path.clone(),
        tls: written.or_else(|| own.as_ref().map(TopologyTls::of)),
    }
}

/// The endpoints of the etcd with the global topology, in normal form. Empty if they are unknown.
pub fn global_endpoints(cluster: &MultigresCluster) -> BTreeSet<Endpoint> {
    let (name, namespace) = (cluster.name_any(), cluster.namespace().unwrap_or_default());
    let topology = &cluster.spec.global_topo_server;
    let external = topology.external.as_ref().and_then(|external| external.address.as_deref());
    if let Some(address) = external.filter(|address| !address::is_managed_etcd(address, &name, &namespace)) {
        return address::endpoints(address, &namespace);
    }
    let replicas = topology.managed_spec.as_ref().and_then(|template| template.replicas);
    address::managed_endpoints(&name, &namespace, replicas.unwrap_or(defaults::ETCD_REPLICAS))
}

/// The root path of a cell without its own topology.
pub fn cell_root(global_root: &str, cell: &str) -> String {
    format!("{global_root}/{cell}")
}
