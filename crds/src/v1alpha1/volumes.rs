//! Volume claims, and their retention.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::fast::ShortList;
use crate::quantity::Quantity;

/// Access modes of a volume.
pub type AccessModes = ShortList<AccessMode>;

/// A PersistentVolumeClaim (PVC) that is created for each pod (or once for a shard's backups).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct VolumeClaimTemplate {
    /// Access modes of the volume. Default in a MultigresCluster: `ReadWriteOnce`.
    #[serde(default, skip_serializing_if = "AccessModes::is_empty")]
    #[schemars(with = "Vec<AccessMode>", length(max = 4))]
    pub access_modes: AccessModes,
    /// The StorageClass. Default: that of Kubernetes. An empty name asks for a statically provisioned volume. Cannot be
    /// changed later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253))]
    pub storage_class_name: Option<String>,
    /// The size of the volume.
    #[serde(default)]
    pub resources: VolumeResources,
    /// The operator grows the volume by half whenever it is 80% full, up to this size. Not for etcd.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grow_up_to: Option<Quantity>,
}

/// The use of an instance's data volume. It is updated when it has changed by five percent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct VolumeUse {
    /// Size of its file system.
    pub size_bytes: i64,
    /// Percentage of its file system that is used.
    pub used_percent: i64,
    /// What retains WAL, if that fills at least 5% of the volume: `the archive`, or `slot NAME`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held_by: Option<String>,
}

/// Access mode of a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
#[expect(clippy::enum_variant_names, reason = "the names are Kubernetes' own")]
pub enum AccessMode {
    ReadWriteOnce,
    ReadOnlyMany,
    ReadWriteMany,
    ReadWriteOncePod,
}

impl AccessMode {
    /// The Kubernetes spelling.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::ReadWriteOnce => "ReadWriteOnce",
            Self::ReadOnlyMany => "ReadOnlyMany",
            Self::ReadWriteMany => "ReadWriteMany",
            Self::ReadWriteOncePod => "ReadWriteOncePod",
        }
    }
}

/// The size of a volume.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct VolumeResources {
    /// Requested amounts.
    #[serde(default)]
    pub requests: VolumeRequests,
}

/// Requested amounts of a volume.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct VolumeRequests {
    /// Bytes of storage, for example `100Gi`. It may grow later, never shrink.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage: Option<Quantity>,
}

/// Retention of PVCs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RetentionPolicy {
    /// Applies when the cluster, the database or the pool is deleted. Default: `Retain`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when_deleted: Option<Retention>,
    /// Applies when a pool is scaled down. Default: `Retain`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when_scaled: Option<Retention>,
}

impl RetentionPolicy {
    /// Retention on deletion, with the default applied.
    pub fn deleted(self) -> Retention {
        self.when_deleted.unwrap_or_default()
    }

    /// Retention on a scale-down, with the default applied.
    pub fn scaled(self) -> Retention {
        self.when_scaled.unwrap_or_default()
    }
}

/// Keep a PVC or delete it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum Retention {
    #[default]
    Retain,
    Delete,
}

impl Retention {
    /// The fate of the volumes of a part that runs with this policy, if it leaves a spec with that one. They are
    /// deleted only if both say so.
    #[must_use]
    pub fn on_leaving(self, spec: Self) -> Self {
        if spec == Self::Delete { self } else { Self::Retain }
    }

    /// The Kubernetes spelling.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Retain => "Retain",
            Self::Delete => "Delete",
        }
    }
}
