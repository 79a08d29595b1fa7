//! Resolves the children of a cluster.

use kube::ResourceExt;
use kube::api::ObjectMeta;

use super::backups::backup;
use super::default_values;
use super::gateway::{gateway_service, reads_port};
use super::images::{image, pgctld_image, pooler_image, postgres_image};
use super::observability::pod_observability;
use super::parameters::parameters;
use super::placement::{placement, pool_placement};
use super::pools::{PoolSource, TableGroupSource, key_ranges, table_groups};
use super::topology::{cell_root, global_topology, internal_tls};
use crate::kind::{ChildKind, HasKind};
use crate::labels::{self, Component, Labels};
use crate::v1alpha1::*;
use crate::{defaults, kinds, names, revision};

/// The children of a cluster. Each contains every value that its controller needs.
#[derive(Clone, Debug, Default)]
pub struct Children {
    /// The topology server, if it is managed.
    pub topo_server: Option<TopoServer>,
    /// The admin server, if it is managed.
    pub admin: Option<MultiAdmin>,
    /// The orchestrator, if it is managed.
    pub orch: Option<MultiOrch>,
    /// The cells, if they are managed.
    pub cells: Vec<MultiCell>,
    /// The shards of all databases, if they are managed.
    pub shards: Vec<MultiShard>,
}

impl Children {
    /// The children of one kind.
    pub fn of<K: ChildType>(&self) -> &[K] {
        K::among(self)
    }
}

/// Creates [`Children`] from an expression that lists the children of a type: `children_by!(K => cached::<K>())`.
#[macro_export]
macro_rules! children_by {
    ($type:ident => $list:expr) => {
        $crate::kinds!([$crate::children_by] ($type => $list))
    };
    (($type:ident => $list:expr) written $written:tt children { $($child:ident, $field:ident;)+ }) => {
        $crate::resolve::Children {
            $($field: {
                type $type = $crate::v1alpha1::$child;
                $crate::resolve::ChildField::from_list($list)
            },)+
        }
    };
}

/// A field of [`Children`]: a list, or a child of which a cluster has at most one.
pub trait ChildField<K> {
    /// Keeps as many of the children as the field can hold.
    fn from_list(children: Vec<K>) -> Self;
}

impl<K> ChildField<K> for Vec<K> {
    fn from_list(children: Vec<K>) -> Self {
        children
    }
}

impl<K> ChildField<K> for Option<K> {
    fn from_list(children: Vec<K>) -> Self {
        children.into_iter().next()
    }
}

/// A type of child.
pub trait ChildType: HasKind + Sized {
    /// Its kind.
    const CHILD_KIND: ChildKind;

    /// The children of this type.
    fn among(children: &Children) -> &[Self];

    /// Name of the cluster to which the child belongs.
    fn cluster(&self) -> &str;

    /// An existing child in the form in which it is resolved from a spec: without status, and not paused.
    #[must_use]
    fn into_resolved(self) -> Self;
}

macro_rules! child_types {
    (() written $written:tt children { $($child:ident, $field:ident;)+ }) => {
        $(impl ChildType for $child {
            const CHILD_KIND: ChildKind = ChildKind::$child;

            fn among(children: &Children) -> &[Self] {
                children.$field.as_slice()
            }

            fn cluster(&self) -> &str {
                &self.spec.cluster
            }

            fn into_resolved(mut self) -> Self {
                self.status = None;
                self.spec.paused = false;
                self
            }
        })+
    };
}
kinds!(child_types);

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
    let resolver = ChildResolver::new(cluster);
    let is_managed = |kind| section_is_managed(resolver.spec, kind);
    let cells = resolver.spec.cells.templates.iter().filter(|_| is_managed(ChildKind::MultiCell));
    Children {
        topo_server: is_managed(ChildKind::TopoServer).then(|| resolver.topo_server()),
        admin: is_managed(ChildKind::MultiAdmin).then(|| resolver.admin()),
        orch: is_managed(ChildKind::MultiOrch).then(|| resolver.orch()),
        cells: cells.map(|cell| resolver.cell(cell)).collect(),
        shards: Vec::new(),
    }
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
struct ChildResolver<'a> {
    name: String,
    namespace: String,
    spec: &'a MultigresClusterSpec,
    global_topology: TopologyReference,
    pods: PodSettings,
    paused: bool,
}

impl<'a> ChildResolver<'a> {
    fn new(cluster: &'a MultigresCluster) -> Self {
        let spec = &cluster.spec;
        Self {
            name: cluster.name_any(),
            namespace: cluster.namespace().unwrap_or_default(),
            spec,
            global_topology: global_topology(cluster),
            pods: PodSettings {
                image_pull_secrets: spec.image_pull_secrets.clone(),
                image_pull_policy: spec.image_pull_policy,
                restarted_at: spec.restarted_at.clone(),
                // The field is absent for the first revision. So an operator that supports revisions does not change
                // the children of older clusters.
                workload_revision: spec.workload_revision.filter(|revision| *revision > revision::FIRST),
                // The field is absent if there are no policies, for the same reason.
                network_policy: spec.network_policy.clone().filter(|policy| policy.enabled == Some(true)),
                observability: pod_observability(spec),
                internal_tls_secret_ref: internal_tls(cluster),
            },
            paused: spec.paused.unwrap_or(false),
        }
    }

    fn topo_server(&self) -> TopoServer {
        let template = self.spec.global_topo_server.managed_spec.clone().unwrap_or_default();
        let spec = TopoServerSpec {
            cluster: self.name.clone(),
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
            pods: self.pods.clone(),
            paused: self.paused,
        };
        TopoServer {
            metadata: self.metadata(names::etcd(&self.name), &self.labels(Component::Etcd)),
            spec,
            status: None,
        }
    }

    fn admin(&self) -> MultiAdmin {
        let template = self.spec.admin.as_ref().and_then(|admin| admin.spec.clone()).unwrap_or_default();
        let spec = MultiAdminSpec {
            cluster: self.name.clone(),
            global_topology: self.global_topology.clone(),
            image: template.image.unwrap_or_else(|| defaults::MULTIGRES_IMAGE.to_owned()),
            replicas: template.replicas.unwrap_or(defaults::ADMIN_REPLICAS),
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

    fn orch(&self) -> MultiOrch {
        let template = self.spec.orchestrator.as_ref().and_then(|orch| orch.spec.clone()).unwrap_or_default();
        let cell = |cell: &CellTemplate| OrchCell {
            name: cell.name.clone(),
            placement: placement(template.placement.as_deref(), cell.spec.placement.as_deref()),
        };
        // Include unmanaged databases and cells: the operator does not manage them, but they still need an
        // orchestrator.
        let databases = self.spec.databases.iter().flat_map(|databases| &databases.templates);
        let spec = MultiOrchSpec {
            cluster: self.name.clone(),
            global_topology: self.global_topology.clone(),
            image: template.image.clone().unwrap_or_else(|| defaults::MULTIGRES_IMAGE.to_owned()),
            replicas: template.replicas.unwrap_or(defaults::ORCH_REPLICAS),
            cells: self.spec.cells.templates.iter().map(cell).collect(),
            // The final value. During the startup of a cluster, its controller sets the field.
            bring_up_cell: None,
            databases: databases.map(|database| database.name.clone()).collect(),
            resources: template.resources.clone().unwrap_or_else(default_values::small_resources),
            pod_labels: template.pod_labels.clone(),
            pod_annotations: template.pod_annotations.clone(),
            service_account_name: template.service_account_name.clone(),
            pods: self.pods.clone(),
            paused: self.paused,
        };
        let labels = self.labels(Component::MultiOrch);
        MultiOrch { metadata: self.metadata(names::orch(&self.name), &labels), spec, status: None }
    }

    fn cell(&self, template: &CellTemplate) -> MultiCell {
        let gateway = template.spec.multi_gateway.clone().unwrap_or_default();
        let image = gateway.image.or_else(|| self.spec.cells.multi_gateway_image.clone());
        let spec = MultiCellSpec {
            cluster: self.name.clone(),
            cell: template.name.clone(),
            global_topology: self.global_topology.clone(),
            topology: self.cell_topology(template),
            multi_gateway: Gateway {
                image: image.unwrap_or_else(|| defaults::MULTIGRES_IMAGE.to_owned()),
                replicas: gateway.replicas.unwrap_or(defaults::GATEWAY_REPLICAS),
                resources: gateway.resources.unwrap_or_else(default_values::small_resources),
                service: gateway_service(gateway.service.unwrap_or_default(), self.pods.revision()),
                tls: gateway.tls,
            },
            placement: template.spec.placement.clone(),
            pod_labels: template.spec.pod_labels.clone(),
            pod_annotations: template.spec.pod_annotations.clone(),
            service_account_name: template.spec.service_account_name.clone(),
            pods: self.pods.clone(),
            paused: self.paused,
        };
        let labels = self.labels(Component::MultiGateway).with(labels::CELL, &template.name);
        MultiCell {
            metadata: self.metadata(names::cell(&self.name, &template.name), &labels),
            spec,
            status: None,
        }
    }

    /// The topology of a cell: its own etcd, or its own root path on the global one.
    fn cell_topology(&self, template: &CellTemplate) -> TopologyReference {
        match template.spec.topo_server.as_ref().and_then(|topology| topology.external.clone()) {
            Some(CellExternalTopoServer { address, root_path, tls }) => {
                TopologyReference { address, root_path, tls }
            }
            None => TopologyReference {
                root_path: cell_root(&self.global_topology.root_path, &template.name),
                ..self.global_topology.clone()
            },
        }
    }

    fn shards(&self, database: &DatabaseTemplate) -> Vec<MultiShard> {
        let groups = table_groups(&database.spec);
        let record = self.database_record(database, &groups);
        let mut shards: Vec<MultiShard> = groups
            .iter()
            .flat_map(|group| key_ranges(group.shards).into_iter().map(move |range| (group, range)))
            .map(|(group, range)| self.shard(database, group, range))
            .collect();
        // Only the first shard writes the objects that exist once per database.
        if let Some(first) = shards.first_mut() {
            first.spec.database_record = Some(record);
        }
        shards
    }

    fn shard(&self, database: &DatabaseTemplate, group: &TableGroupSource<'_>, range: String) -> MultiShard {
        let spec = &database.spec;
        let name = names::Shard {
            cluster: &self.name,
            database: &database.name,
            table_group: group.name,
            shard: &range,
        };
        let labels = Labels::of_shard(&name);
        let metadata = self.metadata(name.name(), &labels);
        let spec = MultiShardSpec {
            cluster: self.name.clone(),
            database: database.name.clone(),
            table_group: group.name.to_owned(),
            global_topology: self.global_topology.clone(),
            database_record: None,
            durability_policy: spec.durability_policy.unwrap_or_default(),
            password: self.password(database),
            backup: backup(self.spec, spec),
            restore_from: restore_from(database, &range, &self.name).map(Box::new),
            persistent_volume_claim_retention_policy: self.retention(),
            replace_lost_instances: spec.replace_lost_instances.unwrap_or(false),
            postgres_exporter: self.exporter(spec),
            parameters: parameters(self.spec, spec, group),
            pools: group.pools.iter().map(|pool| self.pool(spec, pool)).collect(),
            pods: self.pods.clone(),
            paused: self.paused,
            force_rollout_at: self.spec.force_rollout_at.clone(),
            shard: range,
        };
        MultiShard { metadata, spec, status: None }
    }

    fn pool(&self, database: &DatabaseTemplateSpec, pool: &PoolSource<'_>) -> ShardPool {
        let fields = pool.fields;
        ShardPool {
            name: pool.name.to_string(),
            cell: pool.cell.to_owned(),
            type_: pool.type_,
            primary_preferred: matches!(pool.origin, super::Origin::Primary { .. }),
            replicas: fields.replicas(),
            data_volume_claim_template: fields.data_volume_claim_template.cloned().unwrap_or_default(),
            postgres: ResolvedContainer {
                image: postgres_image(self.spec, database, pool).to_owned(),
                resources: fields
                    .postgres
                    .resources
                    .cloned()
                    .unwrap_or_else(default_values::postgres_resources),
            },
            pgctld_image: pgctld_image(self.spec, database, pool).map(str::to_owned),
            multi_pooler: ResolvedContainer {
                image: pooler_image(self.spec, database, pool).to_owned(),
                resources: fields
                    .multi_pooler
                    .resources
                    .cloned()
                    .unwrap_or_else(default_values::small_resources),
            },
            placement: pool_placement(self.spec, pool),
            pod_labels: fields.pod_labels.cloned().unwrap_or_default(),
            pod_annotations: fields.pod_annotations.cloned().unwrap_or_default(),
            service_account_name: fields.service_account_name.cloned(),
        }
    }

    fn exporter(&self, database: &DatabaseTemplateSpec) -> Option<ResolvedContainer> {
        let exporter =
            database.postgres_exporter.as_ref().filter(|exporter| exporter.enabled.unwrap_or(false))?;
        let image = exporter
            .image
            .as_ref()
            .or_else(|| image(self.spec, database, |images| images.postgres_exporter.as_ref()));
        Some(ResolvedContainer {
            image: image.cloned().unwrap_or_else(|| defaults::POSTGRES_EXPORTER_IMAGE.to_owned()),
            resources: exporter.resources.clone().unwrap_or_default(),
        })
    }

    fn password(&self, database: &DatabaseTemplate) -> Password {
        match &database.spec.password_secret_ref {
            Some(secret_key_ref) => Password { secret_key_ref: secret_key_ref.clone(), generated: false },
            None => Password {
                secret_key_ref: SecretKeyReference {
                    name: names::password(&self.name, &database.name),
                    key: defaults::PASSWORD_KEY.to_owned(),
                },
                generated: true,
            },
        }
    }

    /// The settings that exist once per database. Clients connect to the cell in which the primary is preferred, so
    /// that their writes stay in one cell.
    fn database_record(
        &self,
        database: &DatabaseTemplate,
        groups: &[TableGroupSource<'_>],
    ) -> DatabaseRecord {
        let pools = || groups.iter().flat_map(|group| &group.pools);
        let preferred = pools().find(|pool| matches!(pool.origin, super::Origin::Primary { .. }));
        let cell = preferred.or_else(|| pools().next()).map_or("", |pool| pool.cell);
        let template = self.spec.cells.templates.iter().find(|template| template.name == cell);
        let gateway = template.and_then(|template| template.spec.multi_gateway.as_ref());
        let service = gateway.and_then(|gateway| gateway.service.clone()).unwrap_or_default();
        let service = gateway_service(service, self.pods.revision());
        let mut cells: Vec<String> = pools().map(|pool| pool.cell.to_owned()).collect();
        cells.sort();
        cells.dedup();
        DatabaseRecord {
            cells,
            host: format!("{}.{}.svc", names::multigateway(&self.name, cell), self.namespace),
            port: service.port.unwrap_or(defaults::GATEWAY_SERVICE_PORT),
            reads_port: reads_port(&service),
            tls: gateway.is_some_and(|gateway| gateway.tls.is_some()),
            roles: database.spec.roles.clone(),
        }
    }

    fn retention(&self) -> RetentionPolicy {
        let policy = self.spec.persistent_volume_claim_retention_policy.unwrap_or_default();
        RetentionPolicy { when_deleted: Some(policy.deleted()), when_scaled: Some(policy.scaled()) }
    }

    fn labels(&self, component: Component) -> Labels {
        Labels::new(&self.name, component)
    }

    fn metadata(&self, name: String, labels: &Labels) -> ObjectMeta {
        ObjectMeta {
            name: Some(name),
            namespace: Some(self.namespace.clone()),
            labels: Some(labels.child()),
            ..ObjectMeta::default()
        }
    }
}

/// The backup from which a shard starts, with the full name of its source.
fn restore_from(database: &DatabaseTemplate, range: &str, cluster: &str) -> Option<RestoreFrom> {
    let from = database.spec.restore_from.as_deref()?;
    let (cluster, name) = from.source(cluster, &database.name);
    Some(RestoreFrom {
        cluster: Some(cluster.to_owned()),
        database: Some(name.to_owned()),
        shard: Some(from.shard.as_deref().unwrap_or(range).to_owned()),
        ..from.clone()
    })
}
