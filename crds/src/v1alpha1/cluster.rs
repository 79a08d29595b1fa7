//! `MultigresCluster`: a database cluster, as a user describes it.

#![allow(
    dead_code,
    reason = "for a spec with `remote`, `KubeSchema` derives a copy whose fields nothing reads"
)]

use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::backup::Backup;
use super::changes::ChangePolicy;
use super::common::*;
use super::databases::{DatabaseTemplate, DatabaseTemplateSpec, DatabasesSection};
use super::gateway::{GatewayService, GatewayTls, ServiceType};
use super::pods::*;
use super::primaries::Switchover;
use super::roles::OwnersActAs;
use super::status::MultigresClusterStatus;
use super::volumes::{RetentionPolicy, VolumeClaimTemplate};

/// The root path may be corrected only as long as the status says that no database has had data.
const ROOT_PATH_STAYS: &str = "!has(oldSelf.spec.globalTopoServer) || !has(oldSelf.spec.globalTopoServer.rootPath) \
    || self.spec.globalTopoServer.rootPath == oldSelf.spec.globalTopoServer.rootPath \
    || has(oldSelf.status) && has(oldSelf.status.databases) && oldSelf.status.databases.all(name, \
    has(oldSelf.status.databases[name].initialized) && oldSelf.status.databases[name].initialized == 'False')";

/// The same for the shards of each database. A search for each table group would exceed the cost that the API server
/// allows, so only lists with the same names are compared.
const SHARDS_STAY: &str = "!has(self.spec.databases) || !has(self.spec.databases.templates) \
    || !has(oldSelf.spec.databases) || !has(oldSelf.spec.databases.templates) \
    || self.spec.databases.templates.all(d, oldSelf.spec.databases.templates.all(o, \
    o.name != d.name || !has(d.spec.tableGroups) || !has(o.spec.tableGroups) \
    || d.spec.tableGroups.map(g, g.partitioning.shards) == o.spec.tableGroups.map(g, g.partitioning.shards) \
    || d.spec.tableGroups.map(g, g.name) != o.spec.tableGroups.map(g, g.name) \
    || has(oldSelf.status) && has(oldSelf.status.databases) && d.name in oldSelf.status.databases \
    && has(oldSelf.status.databases[d.name].initialized) && oldSelf.status.databases[d.name].initialized == 'False'))";

/// A PostgreSQL cluster: its databases, the cells (failure domains) in which they run, and the gateways to which
/// clients connect.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[kube(
    group = "multigres.com",
    version = "v1alpha1",
    kind = "MultigresCluster",
    plural = "multigresclusters",
    shortname = "mgc",
    category = "multigres",
    namespaced,
    status = "MultigresClusterStatus",
    derive = "PartialEq",
    validation = Rule::new(ROOT_PATH_STAYS)
        .message("rootPath cannot be changed: the topology would be lost")
        .field_path(".spec.globalTopoServer.rootPath"),
    validation = Rule::new(SHARDS_STAY)
        .message("shards cannot be changed: resharding is not implemented")
        .field_path(".spec.databases.templates"),
    doc = "A PostgreSQL cluster: its databases, the cells (failure domains) in which they run, and the gateways to which clients connect.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type=='Ready')].status"
    ),
    printcolumn(
        name = "Reason",
        type_ = "string",
        json_path = ".status.conditions[?(@.type=='Ready')].reason"
    ),
    printcolumn(name = "Instances", type_ = "string", json_path = ".status.summary.instances"),
    printcolumn(name = "Writes", type_ = "string", json_path = ".status.summary.writes"),
    printcolumn(name = "Primary cell", type_ = "string", json_path = ".status.summary.primaryCell"),
    printcolumn(name = "Version", type_ = "string", json_path = ".status.summary.version"),
    printcolumn(
        name = "Available",
        type_ = "string",
        json_path = ".status.conditions[?(@.type=='Available')].status",
        priority = 1
    ),
    printcolumn(
        name = "Progressing",
        type_ = "string",
        json_path = ".status.conditions[?(@.type=='Progressing')].status",
        priority = 1
    ),
    printcolumn(
        name = "Backed up",
        type_ = "string",
        json_path = ".status.conditions[?(@.type=='BackedUp')].status",
        priority = 1
    ),
    printcolumn(name = "Paused", type_ = "boolean", json_path = ".spec.paused", priority = 1),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
// `short.rs` completes each spec that is read.
#[serde(remote = "Self", rename_all = "camelCase")]
pub struct MultigresClusterSpec {
    /// The topology server: an etcd through which the components of the cluster find each other. Default: a managed one.
    #[serde(default = "GlobalTopoServer::absent")]
    pub global_topo_server: GlobalTopoServer,
    /// The admin server. By default, none runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admin: Option<AdminSection>,
    /// The orchestrators, which elect a primary if the operator does not. If absent, defaults apply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub orchestrator: Option<OrchestratorSection>,
    /// The cells: failure domains, such as zones, each with its own gateway. Default: one cell, `main`.
    #[serde(default)]
    pub cells: CellsSection,
    /// The databases, and the settings that they share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub databases: Option<DatabasesSection>,
    /// Backups of all databases. Each database can override them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<Backup>,
    /// Secrets with registry credentials, in the same namespace.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub image_pull_secrets: Vec<LocalObjectReference>,
    /// Image pull policy of all containers. Default: that of Kubernetes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image_pull_policy: Option<ImagePullPolicy>,
    /// Leaves the user and group ids of all pods to a platform that assigns them, such as OpenShift. It cannot be changed
    /// once there is data. Default: false, and the pods run as 999.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assigned_user_ids: Option<bool>,
    /// Keeps or deletes the volumes of data, backups and etcd. By default, they are kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub persistent_volume_claim_retention_policy: Option<RetentionPolicy>,
    /// While true, the cluster, its namespace and its volumes cannot be deleted, and no database, table group or pool can be removed from it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deletion_protection: Option<bool>,
    /// While true, the operator changes nothing and elects no primary, and you can edit the cluster's objects by hand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused: Option<bool>,
    /// While true, the cluster runs no pod, and keeps its data. Other changes wait until it wakes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hibernated: Option<bool>,
    /// Replaces all pods, one at a time, whenever the value changes. Set it to the current time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restarted_at: Option<Time>,
    /// Has no effect. All clusters have the same pod templates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub workload_revision: Option<i32>,
    /// Connections that the cluster's pods accept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network_policy: Option<Box<NetworkPolicySettings>>,
    /// Metrics of the cluster's pods for Prometheus, and labels of its objects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observability: Option<Box<Observability>>,
    /// Encryption of the connections within the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<ClusterTls>,
    /// For one hour from this time, allows a rollout although no primary is known. It begins after five minutes
    /// without a primary, and replaces one pod at a time, only while every instance is ready. Use it if the rollout
    /// that contains the fix waits with the reason `AwaitingTopology`. It also ends a wait with `AwaitingRoom`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub force_rollout_at: Option<Time>,
    /// Requests one restore test of each database at this time. `kubectl multigres drill` sets this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drill_at: Option<Time>,
    /// Requests a planned change of one shard's primary. `kubectl multigres switchover` sets this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub switchover: Option<Box<Switchover>>,
    /// Approval and windows for changes that disrupt the cluster; see docs/changes.md.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changes: Option<Box<ChangePolicy>>,
    /// Version of Multigres in the images whose tags do not show it, for example `v0.1.0`. Only admission reads it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 32))]
    pub multigres_version: Option<String>,
}

/// Metrics of the cluster's pods for Prometheus, and labels of its objects.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Observability {
    /// Makes gateways, poolers, pgctld, orchestrators and the admin server serve metrics, which replaces their
    /// pods. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<bool>,
    /// A PodMonitor, by which the Prometheus operator finds the pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod_monitor: Option<PodMonitorSettings>,
    /// Peers that may read the metrics while `networkPolicy.enabled` is true. Default: none outside this cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub clients: Vec<NetworkPolicyPeer>,
    /// Labels of all objects and pods that the operator creates for the cluster, for policies and cost reports. A change
    /// replaces the pods.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub object_labels: StringMap,
}

/// The PodMonitor of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PodMonitorSettings {
    /// If true, the operator creates a PodMonitor with the name of the cluster. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// Labels of the PodMonitor, by which a Prometheus selects it.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub labels: StringMap,
    /// Time between two scrapes, for example `30s`. Default: that of the Prometheus.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 16))]
    pub interval: Option<String>,
}

impl MultigresClusterSpec {
    /// The database with a name.
    pub fn database(&self, name: &str) -> Option<&DatabaseTemplate> {
        self.databases.as_ref()?.templates.iter().find(|template| template.name == name)
    }

    /// True if the cluster is to run no pod.
    pub fn is_hibernated(&self) -> bool {
        self.hibernated == Some(true)
    }

    /// True if only a number of replicas starts a component that no database needs.
    pub fn has_only_needed_components(&self) -> bool {
        self.databases.as_ref().is_some_and(|section| section.only_needed_components == Some(true))
    }

    /// True if the lost volumes of a database are replaced.
    pub fn replaces_lost_instances(&self, database: &DatabaseTemplateSpec) -> bool {
        let shared = || self.databases.as_ref()?.replace_lost_instances;
        database.replace_lost_instances.or_else(shared).unwrap_or(true)
    }

    /// True if the lost volumes of etcd are replaced. The section `databases` decides that.
    pub fn replaces_lost_members(&self) -> bool {
        self.databases.as_ref().is_some_and(|section| section.replace_lost_instances.unwrap_or(true))
    }

    /// The role as which the sessions of owners act.
    pub fn owners_act_as(&self) -> OwnersActAs {
        self.databases.as_ref().and_then(|section| section.owners_act_as).unwrap_or(OwnersActAs::Themselves)
    }

    /// The settings of the PodMonitor, if there is to be one.
    pub fn pod_monitor(&self) -> Option<&PodMonitorSettings> {
        let settings = self.observability.as_ref()?.pod_monitor.as_ref()?;
        Some(settings).filter(|settings| settings.enabled == Some(true))
    }

    /// The labels that the user adds to all objects, without those that the operator sets.
    pub fn object_labels(&self) -> StringMap {
        let mut labels = self.observability.as_ref().map_or_default(|it| it.object_labels.clone());
        labels.retain(|key, _| !crate::labels::is_own(key));
        labels
    }

    /// True if a NetworkPolicy is created for each child.
    pub fn has_network_policies(&self) -> bool {
        self.network_policy.as_ref().and_then(|policy| policy.enabled).unwrap_or(true)
    }
}

/// Encryption of the connections within a cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterTls {
    /// Requires mutual TLS between the components, the managed etcd and the operator, which issues and renews the
    /// certificate. Default: true. Turning it on replaces all pods. It cannot be turned off afterwards.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub internal: Option<bool>,
}

/// The topology server: an etcd through which the components of the cluster find each other.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GlobalTopoServer {
    /// If true, the operator creates and manages an etcd. Default: true, unless `external` is set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub managed: Option<bool>,
    /// The key prefix of this cluster's topology. Cannot be changed once there is data. Default, unless `external` is set:
    /// `/multigres/global`.
    #[serde(default)]
    #[schemars(length(min = 1, max = 200))]
    pub root_path: String,
    /// The etcd that the operator creates if `managed` is true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub managed_spec: Option<ManagedTopoServerSpec>,
    /// An existing etcd. If set, the operator creates none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external: Option<ExternalTopoServer>,
}

impl GlobalTopoServer {
    fn absent() -> Self {
        Self { managed: None, root_path: String::new(), managed_spec: None, external: None }
    }
}

/// The etcd that the operator creates.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ManagedTopoServerSpec {
    /// Image of etcd.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// Members of etcd: 1, 3, 5 or 7. Default: 3, or 1 for a new cluster of single instances without `cells.templates`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 7), extend("enum" = [1, 3, 5, 7]))]
    pub replicas: Option<i32>,
    /// The volume of each member. Default: 10Gi, or 1Gi for a new cluster without `cells.templates`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_volume_claim_template: Option<VolumeClaimTemplate>,
    /// CPU and memory of each member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourceRequirements>,
    /// Scheduling constraints of the members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placement: Option<Box<Placement>>,
    /// Labels of the pods, in addition to the operator's own.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_labels: StringMap,
    /// Annotations of the pods.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_annotations: StringMap,
    /// Service account of the pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub service_account_name: Option<String>,
}

/// An existing etcd.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ExternalTopoServer {
    /// `host:port` of each endpoint, separated by commas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 2048))]
    pub address: Option<String>,
    /// TLS settings for connections to etcd.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<TopologyTls>,
}

/// The admin server: whether it is managed, and its template.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AdminSection {
    /// If true, the operator creates and manages the MultiAdmin. Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub managed: Option<bool>,
    /// Template of the MultiAdmin.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spec: Option<AdminTemplate>,
}

/// Template of the MultiAdmin.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct AdminTemplate {
    /// Image of multiadmin.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// Number of pods. Default: 0. Without `databases.onlyNeededComponents`, any other field but `image` makes it 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 10))]
    pub replicas: Option<i32>,
    /// CPU and memory of each pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourceRequirements>,
    /// Scheduling constraints of the pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placement: Option<Box<Placement>>,
    /// Labels of the pods, in addition to the operator's own.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_labels: StringMap,
    /// Annotations of the pods.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_annotations: StringMap,
    /// Service account of the pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub service_account_name: Option<String>,
}

/// The orchestrator: whether it is managed, and its template.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct OrchestratorSection {
    /// If true, the operator creates and manages the MultiOrch. Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub managed: Option<bool>,
    /// Template of the MultiOrch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spec: Option<OrchestratorTemplate>,
}

/// Template of the MultiOrch.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct OrchestratorTemplate {
    /// Image of multiorch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// Number of pods in each cell. Default: 0 if all databases are single instances. Otherwise 1, or 2 in a cluster with
    /// one cell and without `databases.onlyNeededComponents`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 3))]
    pub replicas: Option<i32>,
    /// CPU and memory of each pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourceRequirements>,
    /// Scheduling constraints of the pods. Absent fields come from the cell's placement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placement: Option<Box<Placement>>,
    /// Labels of the pods, in addition to the operator's own.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_labels: StringMap,
    /// Annotations of the pods.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_annotations: StringMap,
    /// Service account of the pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub service_account_name: Option<String>,
}

/// The cells of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct CellsSection {
    /// If true, the operator creates and manages a MultiCell for each template. Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub managed: Option<bool>,
    /// Image of the gateways, unless a cell has its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub multi_gateway_image: Option<String>,
    /// Runs the gateways also while no connection Secret leads to them, for clients that still have their address.
    /// Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep_gateways: Option<bool>,
    /// Gives a load balancer to each gateway that has `tls` or any annotation of its Service, and no `service.type`.
    /// Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub implied_load_balancers: Option<bool>,
    /// One template per cell.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".to_string()]))]
    pub templates: Vec<CellTemplate>,
}

/// Template of a MultiCell.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CellTemplate {
    /// Name of the cell, unique in the cluster.
    #[schemars(length(max = 63))]
    pub name: String,
    /// The cell's settings.
    #[serde(default)]
    pub spec: CellTemplateSpec,
}

/// Settings of a cell.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CellTemplateSpec {
    /// The gateway, through which PostgreSQL clients connect. If absent, it runs only if a connection Secret leads to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub multi_gateway: Option<GatewayTemplate>,
    /// A separate topology server for this cell. Default: the global one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topo_server: Option<CellTopoServer>,
    /// Scheduling constraints of the cell's pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placement: Option<Box<Placement>>,
    /// Labels of the gateway's pods, in addition to the operator's own.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_labels: StringMap,
    /// Annotations of the gateway's pods.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub pod_annotations: StringMap,
    /// Service account of the gateway's pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub service_account_name: Option<String>,
}

/// Template of a cell's gateway.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GatewayTemplate {
    /// Image of multigateway. Default: `cells.multiGatewayImage`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// Number of gateway pods. Default: 2. With `databases.onlyNeededComponents`, it is 0 unless a connection Secret leads to them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 100))]
    pub replicas: Option<i32>,
    /// CPU and memory of each gateway pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourceRequirements>,
    /// The gateway's Service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<GatewayService>,
    /// TLS for PostgreSQL clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<GatewayTls>,
    /// Time after which a statement is canceled, such as `30s` or `1h30m`. `0s` is no limit. Default: `0s`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 16))]
    pub statement_timeout: Option<String>,
    /// Seconds for which a terminating gateway waits for its sessions to end. Default: 60.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 3600))]
    pub drain_seconds: Option<i32>,
    /// Lets an autoscaler scale the gateways' Deployment. `replicas` is then only the initial number. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub autoscaled: Option<bool>,
}

impl GatewayTemplate {
    /// True if `cells.impliedLoadBalancers` changes the type of its Service.
    pub fn may_imply_load_balancer(&self) -> bool {
        let default = GatewayService::default();
        let service = self.service.as_ref().unwrap_or(&default);
        let is_inside = service.type_.is_none() && service.resolved_type() == ServiceType::ClusterIP;
        is_inside && (self.tls.is_some() || !service.annotations.is_empty())
    }
}

/// A cell's own topology server. Set either `managedSpec` or `external`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CellTopoServer {
    /// An etcd that the operator creates, with the placement of the cell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub managed_spec: Option<Box<ManagedCellTopoServer>>,
    /// An existing etcd.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external: Option<CellExternalTopoServer>,
}

/// The etcd that the operator creates for one cell.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ManagedCellTopoServer {
    /// Image of etcd. Default: `globalTopoServer.managedSpec.image`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// Members of etcd: 1, 3, 5 or 7. Default: 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 7), extend("enum" = [1, 3, 5, 7]))]
    pub replicas: Option<i32>,
    /// The volume of each member. Default: 10Gi, `ReadWriteOnce`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_volume_claim_template: Option<VolumeClaimTemplate>,
    /// CPU and memory of each member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourceRequirements>,
}

/// An existing etcd that serves one cell.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CellExternalTopoServer {
    /// `host:port` of each endpoint, separated by commas.
    #[schemars(length(max = 2048))]
    pub address: String,
    /// The key prefix of this cell's topology.
    #[schemars(length(max = 200))]
    pub root_path: String,
    /// TLS settings for connections to etcd.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<TopologyTls>,
}
