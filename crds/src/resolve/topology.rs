//! Resolves how the components of a cluster reach its topology.

use std::collections::BTreeSet;

use kube::ResourceExt;

use super::section_is_managed;
use crate::address::Endpoint;
use crate::kind::ChildKind;
use crate::v1alpha1::*;
use crate::{address, defaults, names};

/// The Secret with the certificate that the components of a cluster present to each other. None if they do not use
/// TLS.
pub fn internal_tls(cluster: &MultigresCluster) -> Option<LocalObjectReference> {
    let is_on = cluster.spec.tls.and_then(|tls| tls.internal).unwrap_or(true);
    is_on.then(|| LocalObjectReference { name: names::internal_tls(&cluster.name_any()) })
}

/// The same for the cluster's own etcds, which keep the certificate when they are released. They have none beside an
/// external global etcd, because a component has one certificate for all etcds.
pub fn etcd_tls(cluster: &MultigresCluster) -> Option<LocalObjectReference> {
    internal_tls(cluster).filter(|_| foreign_address(cluster).is_none())
}

/// A section whose children the operator cannot take to TLS, because it does not manage them. No component needs the admin.
pub fn unmanaged_peer(cluster: &MultigresCluster) -> Option<ChildKind> {
    let own_etcd = foreign_address(cluster).is_none().then_some(ChildKind::TopoServer);
    let mut kinds =
        own_etcd.into_iter().chain([ChildKind::MultiOrch, ChildKind::MultiCell, ChildKind::MultiShard]);
    kinds.find(|kind| !section_is_managed(&cluster.spec, *kind))
}

/// The address of the global etcd, unless that is the cluster's own.
fn foreign_address(cluster: &MultigresCluster) -> Option<&str> {
    let address = cluster.spec.global_topo_server.external.as_ref()?.address.as_deref()?;
    let is_own =
        address::is_managed_etcd(address, &cluster.name_any(), &cluster.namespace().unwrap_or_default());
    (!is_own).then_some(address)
}

/// The global topology, as the cluster's pods get it. The address of a managed etcd always has the same form, so that
/// an upgrade restarts no pod.
pub fn global_topology(cluster: &MultigresCluster) -> TopologyReference {
    let (name, namespace) = (cluster.name_any(), cluster.namespace().unwrap_or_default());
    let topology = &cluster.spec.global_topo_server;
    let written = topology.external.as_ref().and_then(|external| external.tls.clone());
    TopologyReference {
        address: foreign_address(cluster)
            .map_or_else(|| address::managed_etcd(&name, &namespace), str::to_owned),
        root_path: topology.root_path.clone(),
        tls: written.or_else(|| etcd_tls(cluster).as_ref().map(TopologyTls::of)),
    }
}

/// The endpoints of the etcd with the global topology, in normal form. Empty if they are unknown.
pub fn global_endpoints(cluster: &MultigresCluster) -> BTreeSet<Endpoint> {
    let (name, namespace) = (cluster.name_any(), cluster.namespace().unwrap_or_default());
    let topology = &cluster.spec.global_topo_server;
    if let Some(address) = foreign_address(cluster) {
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
