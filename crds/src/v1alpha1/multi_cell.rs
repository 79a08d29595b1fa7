//! `MultiCell`: a failure domain with its own gateway.

use std::fmt;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::common::*;
use super::gateway::{GatewayService, GatewayTls};
use super::pods::*;
use super::status::{ReadSecret, RolloutStatus, Truth};
use super::unit::Unit;
use crate::labels::{self, Component, Labels};
use crate::names;

/// A failure domain of a cluster, with its own gateway.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[kube(
    group = "multigres.com",
    version = "v1alpha1",
    kind = "MultiCell",
    plural = "multicells",
    shortname = "mgcell",
    category = "multigres",
    namespaced,
    status = "MultiCellStatus",
    derive = "PartialEq",
    doc = "A failure domain of a cluster, with its own gateway.",
    printcolumn(name = "Cluster", type_ = "string", json_path = ".spec.cluster"),
    printcolumn(name = "Cell", type_ = "string", json_path = ".spec.cell"),
    printcolumn(name = "Gateway", type_ = "string", json_path = ".status.gatewayAvailable", priority = 1),
    printcolumn(name = "Ready", type_ = "integer", json_path = ".status.readyReplicas"),
    printcolumn(name = "Desired", type_ = "integer", json_path = ".spec.multiGateway.replicas"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
pub struct MultiCellSpec {
    /// The cluster that this belongs to.
    #[schemars(length(min = 1, max = 63))]
    #[x_kube(validation = ("self == oldSelf", "cluster cannot be changed"))]
    pub cluster: String,
    /// Name of the cell.
    #[schemars(length(min = 1, max = 63))]
    #[x_kube(validation = ("self == oldSelf", "cell cannot be changed"))]
    pub cell: String,
    /// The only shard that the gateway serves. Absent for the gateway of the cluster's own topology root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = ("self == oldSelf", "unit cannot be changed"))]
    pub unit: Option<Box<Unit>>,
    /// The global topology.
    pub global_topology: TopologyReference,
    /// The topology of this cell, on the global etcd or on its own.
    pub topology: TopologyReference,
    /// True if the etcd of `topology` has no TLS, although that of `globalTopology` has.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub plain_topology: bool,
    /// The gateway, through which PostgreSQL clients connect.
    pub multi_gateway: Gateway,
    /// The cell whose `readOnly` pools the port for reads prefers. Without it, the gateway does not see such pools.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub readers_cell: Option<String>,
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
    /// Settings that all pods of the cluster share.
    #[serde(default)]
    pub pods: PodSettings,
    /// While true, the operator writes nothing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
}

impl MultiCellSpec {
    /// Name of the gateway's Deployment and Service.
    pub fn gateway_name(&self) -> String {
        match &self.unit {
            Some(unit) => unit.names(&self.cluster).multigateway(&self.cell),
            None => names::multigateway(&self.cluster, &self.cell),
        }
    }

    /// Labels of the gateway's objects.
    pub fn labels(&self) -> Labels {
        let labels = match &self.unit {
            Some(unit) => Labels::of_unit(&unit.names(&self.cluster), Component::UnitGateway),
            None => Labels::new(&self.cluster, Component::MultiGateway),
        };
        labels.with(labels::CELL, &self.cell)
    }
}

/// The cell, and its unit: `us-east-1`, or `us-east-1 of orders`.
impl fmt::Display for MultiCellSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.cell)?;
        self.unit.iter().try_for_each(|unit| write!(f, " of {unit}"))
    }
}

/// A gateway with all values resolved.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Gateway {
    /// Image of multigateway.
    #[schemars(length(min = 1, max = 512))]
    pub image: String,
    /// Number of pods.
    #[schemars(range(min = 0, max = 100))]
    pub replicas: i32,
    /// CPU and memory of each pod.
    #[serde(default)]
    pub resources: ResourceRequirements,
    /// The gateway's Service.
    #[serde(default)]
    pub service: GatewayService,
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

/// Status of a MultiCell.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct MultiCellStatus {
    /// Generation of the spec that this status describes, or -1 before the first reconciliation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Ready, Progressing, Reconciling, Stalled, and others if they apply.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".to_string()]))]
    pub conditions: Vec<Condition>,
    /// `True` if a gateway pod is ready.
    #[serde(default)]
    pub gateway_available: Truth,
    /// `True` if the cell's own topology server answers; absent if the cell uses the global one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topo_server_available: Option<Truth>,
    /// Gateway pods that are ready.
    #[serde(default)]
    #[schemars(range(min = 0))]
    pub ready_replicas: i32,
    /// The Service of the gateway.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub service_name: String,
    /// The Secret with the certificate that the gateway presents to PostgreSQL clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<ReadSecret>,
    /// The Secret with the certificate that the components of the cluster present to each other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub internal_certificate: Option<ReadSecret>,
    /// Last time that the topology was found empty. Running gateways and orchestrators then restart, or they would miss
    /// its changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub topology_lost_at: Option<String>,
    /// Progress of the current rollout. Absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<RolloutStatus>,
}
