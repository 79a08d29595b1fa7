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

/// The etcd that a cell asks the operator to create.
#[derive(Clone, Copy, Debug)]
pub struct CellEtcd<'a> {
    /// Index of the cell's template.
    pub index: usize,
    /// The template.
    pub cell: &'a CellTemplate,
    /// The written fields of the etcd.
    pub spec: &'a ManagedCellTopoServer,
    /// Its own image, or that of the global etcd.
    pub image: &'a str,
    /// Number of members.
    pub replicas: i32,
}

/// The etcds of the cells, also of unmanaged ones.
pub fn cell_etcds(cluster: &MultigresClusterSpec) -> impl Iterator<Item = CellEtcd<'_>> {
    let global = cluster.global_topo_server.managed_spec.as_ref().and_then(|etcd| etcd.image.as_deref());
    cluster.cells.templates.iter().enumerate().filter_map(move |(index, cell)| {
        let spec = managed_etcd(cell)?;
        let image = spec.image.as_deref().or(global).unwrap_or(defaults::ETCD_IMAGE);
        Some(CellEtcd {
            index,
            cell,
            spec,
            image,
            replicas: spec.replicas.unwrap_or(defaults::ETCD_REPLICAS),
        })
    })
}

/// The template of a cell's etcd. `external` has precedence over it.
pub(super) fn managed_etcd(cell: &CellTemplate) -> Option<&ManagedCellTopoServer> {
    cell.spec.topo_server.as_ref().filter(|topology| topology.external.is_none())?.managed_spec.as_deref()
}

/// The root path of a cell without an external topology.
pub fn cell_root(global_root: &str, cell: &str) -> String {
    format!("{global_root}/{cell}")
}
