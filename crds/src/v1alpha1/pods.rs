//! Settings of pods and of their containers.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Affinity, Toleration};
use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::common::{LocalObjectReference, StringMap};
use super::rehearsal::Rehearsal;
use crate::fast::ShortMap;
use crate::quantity::Quantity;

/// Amounts by the name of the resource, for example `cpu` or `example.com/gpu`.
pub type Amounts = ShortMap<Quantity>;

/// CPU and memory of one container, as in a pod.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ResourceRequirements {
    /// Resource requests of the container, such as `cpu` and `memory`.
    #[serde(default, skip_serializing_if = "Amounts::is_empty")]
    #[schemars(with = "BTreeMap<String, Quantity>", extend("maxProperties" = 32))]
    pub requests: Amounts,
    /// Resource limits of the container, not below its requests.
    #[serde(default, skip_serializing_if = "Amounts::is_empty")]
    #[schemars(with = "BTreeMap<String, Quantity>", extend("maxProperties" = 32))]
    pub limits: Amounts,
}

impl ResourceRequirements {
    /// True if a request or limit is set for the resource.
    pub fn names(&self, resource: &str) -> bool {
        [&self.requests, &self.limits].iter().any(|amounts| amounts.get(resource).is_some())
    }
}

/// Constraints on the nodes that pods may run on.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Placement {
    /// Run only on nodes of this zone (label `topology.kubernetes.io/zone`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub zone: Option<String>,
    /// Run only on nodes with all of these labels.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub node_selector: StringMap,
    /// Node taints that the pods tolerate.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub tolerations: Vec<Toleration>,
    /// Affinity of the pods, in addition to their spread over nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub affinity: Option<Affinity>,
    /// The priority class of the pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub priority_class_name: Option<String>,
}

/// Settings that all pods of a cluster share.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct PodSettings {
    /// Secrets with registry credentials, in the same namespace.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub image_pull_secrets: Vec<LocalObjectReference>,
    /// Image pull policy of all containers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image_pull_policy: Option<ImagePullPolicy>,
    /// Leaves the user and group ids of all pods to the platform. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assigned_user_ids: Option<bool>,
    /// Replaces all pods, one at a time, whenever the value changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restarted_at: Option<Time>,
    /// Format in which the operator has written the child. It has no effect in a child that you manage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub workload_revision: Option<i32>,
    /// Connections that the pods accept. Default: all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network_policy: Option<Box<NetworkPolicySettings>>,
    /// Metrics of the pods. If absent, only etcd and the PostgreSQL exporter serve metrics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observability: Option<Box<PodObservability>>,
    /// Secret with keys `ca.crt`, `tls.crt` and `tls.key`, with which the components of the cluster authenticate
    /// each other. Without it, they neither encrypt nor authenticate connections.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub internal_tls_secret_ref: Option<LocalObjectReference>,
    /// Labels of the pods and of all other objects, in addition to the operator's own.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub object_labels: StringMap,
    /// While true, the child runs no pod, and its objects stay as they are.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hibernated: bool,
    /// Only for a TopoServer: gives a member a new volume if the node of its local one is deleted or out of service.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replace_lost_members: bool,
    /// Only for a MultiShard: the number of its backup volumes that were lost and replaced. Leave it out: the operator
    /// takes it from `status.backupClaim`.
    #[serde(default, skip_serializing_if = "is_zero")]
    #[schemars(with = "i32", range(min = 0))]
    pub replaced_backup_claims: u32,
    /// Only for a MultiShard: the pool of its single instance while that gets standbys. Leave it out: the operator takes it
    /// from `status.firstStandbys`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub single_instance_pool: Option<String>,
    /// Only for a MultiShard: new images that are tried on a restored backup, one after the other. Its cluster sets them while
    /// it holds them back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20))]
    pub rehearsals: Vec<Rehearsal>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(number: &u32) -> bool {
    *number == 0
}

/// Connections that the cluster's pods accept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NetworkPolicySettings {
    /// If true, the operator creates a `NetworkPolicy` for each child: all pods accept the operator and the cluster's
    /// own pods. Gateways, and instances with `directAccess`, also accept PostgreSQL clients. Default: true in a
    /// MultigresCluster, and false in a child.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// Peers that may connect to the PostgreSQL ports of gateways, and of instances with `directAccess`. Default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub clients: Vec<NetworkPolicyPeer>,
}

/// Metrics of the cluster's pods.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PodObservability {
    /// Makes the components of Multigres serve metrics for Prometheus. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<bool>,
    /// Peers that may read metrics although a `NetworkPolicy` closes the pods. Default: nobody.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub clients: Vec<NetworkPolicyPeer>,
}

impl PodSettings {
    /// True if the components of Multigres serve metrics.
    pub fn has_metrics(&self) -> bool {
        self.observability.as_ref().is_some_and(|observability| observability.metrics == Some(true))
    }
}

/// Image pull policy of a container.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum ImagePullPolicy {
    Always,
    IfNotPresent,
    Never,
}

impl ImagePullPolicy {
    /// The Kubernetes spelling.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Always => "Always",
            Self::IfNotPresent => "IfNotPresent",
            Self::Never => "Never",
        }
    }
}

/// An image and the resources of its container.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Container {
    /// Image of the container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// CPU and memory of the container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourceRequirements>,
}

/// A container with all values resolved.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ResolvedContainer {
    /// Image of the container.
    #[schemars(length(min = 1, max = 512))]
    pub image: String,
    /// CPU and memory of the container.
    #[serde(default)]
    pub resources: ResourceRequirements,
}
