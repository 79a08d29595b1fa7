//! Resolves the children of a cluster.

use kube::ResourceExt;
use kube::api::ObjectMeta;

use super::collection::Children;
use super::components::{admin_replicas, orchestrators_per_cell};
use super::default_values;
use super::gateway::{gateway, reads_port};
use super::observability::pod_observability;
use super::placement::placement;
use super::topology::{
    CellEtcd, cell_etcds, cell_root, etcd_tls, global_topology, internal_tls, managed_etcd,
};
use super::units::{
    UnitSource, in_root, is_own_root_empty, later_version, own_database, reader_cells, units,
};
use crate::kind::ChildKind;
use crate::labels::{Component, Labels};
use crate::v1alpha1::*;
use crate::{address, defaults, migration, names};

/// The children of all managed sections.
pub fn children(cluster: &MultigresCluster) -> Children {
    Children { shards: shards(cluster).collect(), ..children_without_shards(cluster) }
}

/// Only the shards, one by one. A large cluster has too many of them to create all at once.
pub fn shards(cluster: &MultigresCluster) -> impl Iterator<Item = MultiShard> {
    let resolver = ChildResolver::new(cluster);
    let managed = section_is_managed(resolver.spec, ChildKind::MultiShard);
    let databases = resolver.spec.databases.iter().filter(move |_| managed);
    databases.flat_map(|databases| &databases.templates).flat_map(move |database| resolver.shards(database))
}

/// All children except shards.
pub fn children_without_shards(cluster: &MultigresCluster) -> Children {
    let resolver = &ChildResolver::new(cluster);
    let is_managed = |kind| section_is_managed(resolver.spec, kind);
    // Include the units of unmanaged databases: the operator does not manage their shards, but these still need
    // gateways and orchestrators.
    let units = units(resolver.spec);
    let roots = || [None].into_iter().chain(units.iter().map(Some));
    let cells = || resolver.spec.cells.templates.iter().filter(|_| is_managed(ChildKind::MultiCell));
    let later: Vec<_> = roots().filter_map(|unit| later_version(resolver.spec, unit)).collect();
    let with_shard = roots()
        .filter(|unit| unit.is_none_or(|it| it.database.spec.version() == 1))
        .chain(later.iter().map(Some));
    let mut orchs = with_shard.filter(|_| is_managed(ChildKind::MultiOrch)).map(|unit| resolver.orch(unit));
    let global_etcd = || resolver.spec.global_topo_server.managed_spec.clone().unwrap_or_default();
    let etcds = cell_etcds(resolver.spec).filter(|_| is_managed(ChildKind::MultiCell));
    Children {
        topo_server: is_managed(ChildKind::TopoServer).then(|| resolver.topo_server(global_etcd(), None)),
        cell_topo_servers: etcds.map(|etcd| resolver.cell_topo_server(etcd)).collect(),
        admin: is_managed(ChildKind::MultiAdmin).then(|| resolver.admin()),
        orch: orchs.next(),
        unit_orchs: orchs.collect(),
        cells: roots().flat_map(|unit| cells().flat_map(move |cell| resolver.cells(cell, unit))).collect(),
        shards: Vec::new(),
    }
}

/// The retention policy that a cluster gives its children, with its defaults.
pub fn retention(spec: &MultigresClusterSpec) -> RetentionPolicy {
    let policy = spec.persistent_volume_claim_retention_policy.unwrap_or_default();
    RetentionPolicy { when_deleted: Some(policy.deleted()), when_scaled: Some(policy.scaled()) }
}

/// True if the operator manages the topology server. `external` has precedence over `managed`.
pub fn topology_is_managed(spec: &MultigresClusterSpec) -> bool {
    spec.global_topo_server.external.is_none() && is_managed(spec.global_topo_server.managed)
}

/// True if the operator manages the children of a kind. Children of an unmanaged section are released.
pub fn section_is_managed(spec: &MultigresClusterSpec, kind: ChildKind) -> bool {
    is_managed(match kind {
        ChildKind::TopoServer => return topology_is_managed(spec),
        ChildKind::MultiAdmin => spec.admin.as_ref().and_then(|section| section.managed),
        ChildKind::MultiOrch => spec.orchestrator.as_ref().and_then(|section| section.managed),
        ChildKind::MultiCell => spec.cells.managed,
        ChildKind::MultiShard => spec.databases.as_ref().and_then(|section| section.managed),
    })
}

/// True if a section with this value of `managed` is managed, which is the default.
pub fn is_managed(flag: Option<bool>) -> bool {
    flag.unwrap_or(true)
}

/// A cluster, and the values that all of its children share.
pub(super) struct ChildResolver<'a> {
    pub name: String,
    pub namespace: String,
    pub spec: &'a MultigresClusterSpec,
    pub global_topology: TopologyReference,
    etcd_tls: Option<LocalObjectReference>,
    pub pods: PodSettings,
    pub paused: bool,
}

impl<'a> ChildResolver<'a> {
    fn new(cluster: &'a MultigresCluster) -> Self {
        let spec = &cluster.spec;
        Self {
            name: cluster.name_any(),
            namespace: cluster.namespace().unwrap_or_default(),
            spec,
            global_topology: global_topology(cluster),
            etcd_tls: etcd_tls(cluster),
            pods: PodSettings {
                image_pull_secrets: spec.image_pull_secrets.clone(),
                image_pull_policy: spec.image_pull_policy,
                assigned_user_ids: spec.assigned_user_ids.filter(|is_assigned| *is_assigned),
                restarted_at: spec.restarted_at.clone(),
                workload_revision: Some(migration::FORMAT),
                network_policy: spec.has_network_policies().then(|| {
                    let clients =
                        spec.network_policy.as_ref().map_or_default(|policy| policy.clients.clone());
                    Box::new(NetworkPolicySettings { enabled: Some(true), clients })
                }),
                observability: pod_observability(spec),
                internal_tls_secret_ref: internal_tls(cluster),
                object_labels: spec.object_labels(),
                ..PodSettings::default()
            },
            paused: spec.paused.unwrap_or(false),
        }
    }

    fn cell_topo_server(&self, etcd: CellEtcd<'_>) -> TopoServer {
        let template = ManagedTopoServerSpec {
            image: Some(etcd.image.to_owned()),
            replicas: Some(etcd.replicas),
            data_volume_claim_template: etcd.spec.data_volume_claim_template.clone(),
            resources: etcd.spec.resources.clone(),
            placement: etcd.cell.spec.placement.clone(),
            ..ManagedTopoServerSpec::default()
        };
        self.topo_server(template, Some(etcd.cell.name.clone()))
    }

    fn topo_server(&self, template: ManagedTopoServerSpec, cell: Option<String>) -> TopoServer {
        let spec = TopoServerSpec {
            cluster: self.name.clone(),
            cell,
            image: template.image.unwrap_or_else(|| defaults::ETCD_IMAGE.to_owned()),
            replicas: template.replicas.unwrap_or(defaults::ETCD_REPLICAS),
            data_volume_claim_template: template
                .data_volume_claim_template
                .unwrap_or_else(default_values::etcd_volume),
            resources: template.resources.unwrap_or_else(default_values::etcd_resources),
            persistent_volume_claim_retention_policy: self.retention(),
            placement: template.placement,
            pod_labels: template.pod_labels,
            pod_annotations: template.pod_annotations,
            service_account_name: template.service_account_name,
            pods: PodSettings {
                replace_lost_members: self.spec.replaces_lost_members(),
                internal_tls_secret_ref: self.etcd_tls.clone(),
                ..self.pods.clone()
            },
            // The final value. The cluster's controller sets the field while components lack TLS.
            accepts_plain_text: false,
            paused: self.paused,
        };
        TopoServer {
            metadata: self.metadata(spec.names().name().to_owned(), &spec.labels()),
            spec,
            status: None,
        }
    }

    fn admin(&self) -> MultiAdmin {
        let template = self.spec.admin.as_ref().and_then(|admin| admin.spec.clone()).unwrap_or_default();
        let spec = MultiAdminSpec {
            cluster: self.name.clone(),
            global_topology: self.global_topology.clone(),
            replicas: admin_replicas(self.spec, &template),
            image: template.image.unwrap_or_else(|| defaults::MULTIGRES_IMAGE.to_owned()),
            resources: template.resources.unwrap_or_else(default_values::small_resources),
            placement: template.placement,
            pod_labels: template.pod_labels,
            pod_annotations: template.pod_annotations,
            service_account_name: template.service_account_name,
            pods: self.pods.clone(),
            paused: self.paused,
        };
        let labels = self.labels(Component::MultiAdmin);
        MultiAdmin { metadata: self.metadata(names::admin(&self.name), &labels), spec, status: None }
    }

    fn orch(&self, unit: Option<&UnitSource<'_>>) -> MultiOrch {
        let template = self.spec.orchestrator.as_ref().and_then(|orch| orch.spec.clone()).unwrap_or_default();
        let cell = |cell: &CellTemplate| OrchCell {
            name: cell.name.clone(),
            placement: placement(template.placement.as_deref(), cell.spec.placement.as_deref()),
        };
        let names = unit.map(|source| source.unit.names(&self.name));
        let own = || own_database(self.spec).filter(|database| database.spec.version() == 1);
        let database = unit.map(|source| source.database).or_else(own);
        let spec = MultiOrchSpec {
            cluster: self.name.clone(),
            unit: unit.map(|source| Box::new(source.unit.clone())),
            global_topology: in_root(&self.global_topology, names.as_ref()),
            image: template.image.clone().unwrap_or_else(|| defaults::MULTIGRES_IMAGE.to_owned()),
            replicas: orchestrators_per_cell(self.spec),
            // Include unmanaged cells: the operator does not manage them, but they still need an orchestrator.
            cells: self.spec.cells.templates.iter().map(cell).collect(),
            // The final value. During the startup of a cluster, its controller sets the field.
            bring_up_cell: None,
            databases: Vec::from_iter(database.map(|database| database.name.clone())),
            resources: template.resources.clone().unwrap_or_else(default_values::small_resources),
            pod_labels: template.pod_labels.clone(),
            pod_annotations: template.pod_annotations.clone(),
            service_account_name: template.service_account_name.clone(),
            pods: self.pods.clone(),
            paused: self.paused,
        };
        MultiOrch { metadata: self.metadata(spec.name(), &spec.labels()), spec, status: None }
    }

    /// The cell with the gateways. A later data version also has one without any, which writes the record of the cell before
    /// these join its root.
    fn cells(
        &self,
        template: &CellTemplate,
        unit: Option<&UnitSource<'_>>,
    ) -> impl Iterator<Item = MultiCell> + use<> {
        let later = later_version(self.spec, unit);
        let cell = self.cell(template, unit, later.as_ref().or(unit));
        let of_version = later.map(|UnitSource { unit, .. }| {
            let service = GatewayService { type_: Some(ServiceType::ClusterIP), ..GatewayService::default() };
            let multi_gateway = Gateway {
                replicas: 0,
                autoscaled: None,
                tls: None,
                service,
                ..cell.spec.multi_gateway.clone()
            };
            let name = unit.names(&self.name).cell(&template.name);
            let spec = MultiCellSpec { unit: Some(Box::new(unit)), multi_gateway, ..cell.spec.clone() };
            MultiCell { metadata: self.metadata(name, &spec.labels()), spec, status: None }
        });
        [cell].into_iter().chain(of_version)
    }

    fn cell(
        &self,
        template: &CellTemplate,
        unit: Option<&UnitSource<'_>>,
        root: Option<&UnitSource<'_>>,
    ) -> MultiCell {
        let [names, root] =
            [unit.map(|it| &it.unit), root.map(|it| &it.unit)].map(|unit| Some(unit?.names(&self.name)));
        let mut multi_gateway = gateway(self.spec, Some(template), unit.map(|source| &source.database.spec));
        if unit.is_none() && is_own_root_empty(self.spec) {
            multi_gateway.replicas = 0;
        }
        let readers = reader_cells(self.spec, unit);
        let nearest = readers.iter().find(|cell| **cell == template.name).or(readers.first());
        let has_reads = reads_port(&multi_gateway.service).is_some();
        let topology = self.cell_topology(template, root.as_ref());
        let has_own_certificate =
            self.etcd_tls.as_ref().is_some_and(|own| self.global_topology.tls == Some(TopologyTls::of(own)));
        let spec = MultiCellSpec {
            cluster: self.name.clone(),
            cell: template.name.clone(),
            unit: unit.map(|source| Box::new(source.unit.clone())),
            global_topology: in_root(&self.global_topology, root.as_ref()),
            plain_topology: has_own_certificate && topology.tls != self.global_topology.tls,
            topology,
            multi_gateway,
            readers_cell: nearest.filter(|_| has_reads).map(|cell| (*cell).to_owned()),
            placement: template.spec.placement.clone(),
            pod_labels: template.spec.pod_labels.clone(),
            pod_annotations: template.spec.pod_annotations.clone(),
            service_account_name: template.spec.service_account_name.clone(),
            pods: self.pods.clone(),
            paused: self.paused,
        };
        let name = names.map_or_else(|| names::cell(&self.name, &spec.cell), |names| names.cell(&spec.cell));
        MultiCell { metadata: self.metadata(name, &spec.labels()), spec, status: None }
    }

    /// The topology of a cell: its own etcd, or its own root path on the global one.
    fn cell_topology(&self, template: &CellTemplate, unit: Option<&names::Shard<'_>>) -> TopologyReference {
        let external = template.spec.topo_server.as_ref().and_then(|topology| topology.external.clone());
        if let Some(CellExternalTopoServer { address, root_path, tls }) = external {
            return in_root(&TopologyReference { address, root_path, tls }, unit);
        }
        let global = in_root(&self.global_topology, unit);
        let root_path = cell_root(&global.root_path, &template.name);
        if managed_etcd(template).is_none() {
            return TopologyReference { root_path, ..global };
        }
        let address = address::of_etcd(&names::Etcd::of(&self.name, Some(&template.name)), &self.namespace);
        TopologyReference { address, root_path, tls: self.etcd_tls.as_ref().map(TopologyTls::of) }
    }

    pub fn retention(&self) -> RetentionPolicy {
        retention(self.spec)
    }

    fn labels(&self, component: Component) -> Labels {
        Labels::new(&self.name, component)
    }

    pub fn metadata(&self, name: String, labels: &Labels) -> ObjectMeta {
        ObjectMeta {
            name: Some(name),
            namespace: Some(self.namespace.clone()),
            labels: Some(self.pods.object_labels.clone().into_iter().chain(labels.child()).collect()),
            ..ObjectMeta::default()
        }
    }
}
