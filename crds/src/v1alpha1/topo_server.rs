//! `TopoServer`: the etcd of a cluster's topology.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use serde::{Deserialize, Serialize};

use super::common::*;
use super::pods::*;
use super::status::{ReadSecret, RolloutStatus, Truth};
use super::volumes::{RetentionPolicy, VolumeClaimTemplate};
use crate::kind::ChildKind;
use crate::labels::Labels;
use crate::names;

/// The etcd of a cluster's topology.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[kube(
    group = "multigres.com",
    version = "v1alpha1",
    kind = "TopoServer",
    plural = "toposervers",
    shortname = "mgts",
    category = "multigres",
    namespaced,
    status = "TopoServerStatus",
    derive = "PartialEq",
    doc = "The etcd of a cluster's topology.",
    printcolumn(name = "Cluster", type_ = "string", json_path = ".spec.cluster"),
    printcolumn(name = "Available", type_ = "string", json_path = ".status.available"),
    printcolumn(name = "Ready", type_ = "integer", json_path = ".status.readyReplicas"),
    printcolumn(name = "Desired", type_ = "integer", json_path = ".spec.replicas"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
pub struct TopoServerSpec {
    /// The cluster that this belongs to.
    #[schemars(length(min = 1, max = 63))]
    #[x_kube(validation = ("self == oldSelf", "cluster cannot be changed"))]
    pub cluster: String,
    /// The cell whose topology this etcd stores. Absent for the global topology.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    #[x_kube(validation = ("self == oldSelf", "cell cannot be changed"))]
    pub cell: Option<String>,
    /// Image of etcd.
    #[schemars(length(min = 1, max = 512))]
    pub image: String,
    /// Members of etcd: 1, 3, 5 or 7.
    #[schemars(range(min = 1, max = 7), extend("enum" = [1, 3, 5, 7]))]
    pub replicas: i32,
    /// The volume of each member.
    pub data_volume_claim_template: VolumeClaimTemplate,
    /// CPU and memory of each member.
    #[serde(default)]
    pub resources: ResourceRequirements,
    /// Retention of the volumes.
    #[serde(default)]
    pub persistent_volume_claim_retention_policy: RetentionPolicy,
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
    /// Settings that all pods of the cluster share.
    #[serde(default)]
    pub pods: PodSettings,
    /// With `pods.internalTlsSecretRef`: also accepts plain text. An etcd that has run without TLS needs this until
    /// `status.readyForTls` is true, and its clients have the certificate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accepts_plain_text: bool,
    /// While true, the operator writes nothing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
}

impl TopoServerSpec {
    /// Names of the etcd's objects.
    pub fn names(&self) -> names::Etcd {
        names::Etcd::of(&self.cluster, self.cell.as_deref())
    }

    /// Labels of the etcd's objects.
    pub fn labels(&self) -> Labels {
        Labels::of_etcd(&self.cluster, self.cell.as_deref())
    }

    /// The Secret with the certificate, if the members accept only clients that have it.
    pub fn demanded_certificate(&self) -> Option<&LocalObjectReference> {
        self.pods.internal_tls_secret_ref.as_ref().filter(|_| !self.accepts_plain_text)
    }

    /// The kind whose section of the cluster decides if this etcd is managed.
    pub fn section(&self) -> ChildKind {
        if self.cell.is_some() { ChildKind::MultiCell } else { ChildKind::TopoServer }
    }
}

/// Status of a TopoServer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct TopoServerStatus {
    /// Generation of the spec that this status describes, or -1 before the first reconciliation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Ready, Progressing, Reconciling, Stalled, and others if they apply.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".to_string()]))]
    pub conditions: Vec<Condition>,
    /// `True` if a quorum of members is ready.
    #[serde(default)]
    pub available: Truth,
    /// True once all members have started. From then on, a member whose volume is empty must be replaced.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub formed: bool,
    /// With `spec.acceptsPlainText`: true once each member also accepts TLS, and the others know its address for that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ready_for_tls: bool,
    /// Number of pods up to the last member with a vote, when etcd last answered. It follows `spec.replicas`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub members: Option<i32>,
    /// Members that are ready.
    #[serde(default)]
    #[schemars(range(min = 0))]
    pub ready_replicas: i32,
    /// The Secret with the certificate that the components of the cluster present to each other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub internal_certificate: Option<ReadSecret>,
    /// Progress of the current rollout. Absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<RolloutStatus>,
}
