//! Building blocks that several kinds share.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Labels or annotations.
pub type StringMap = BTreeMap<String, String>;

/// An object of the same namespace, by name.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LocalObjectReference {
    /// Name of the object.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
}

/// One key of a Secret of the same namespace.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SecretKeyReference {
    /// Name of the Secret.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Key in the Secret's data.
    #[schemars(length(min = 1, max = 253))]
    pub key: String,
}

/// Number of copies that a commit waits for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum DurabilityPolicy {
    #[default]
    #[serde(rename = "AT_LEAST_2")]
    AtLeast2,
    #[serde(rename = "MULTI_CELL_AT_LEAST_2")]
    MultiCellAtLeast2,
    #[serde(rename = "AT_LEAST_1")]
    AtLeast1,
}

impl DurabilityPolicy {
    /// Number of copies of a commit that every policy with standbys requires.
    pub const COPIES: i32 = 2;

    /// True if each shard has exactly one instance, which is never elected.
    pub fn is_single(self) -> bool {
        self == Self::AtLeast1
    }

    /// Number of copies of a commit. A shard needs at least as many instances to accept writes.
    pub fn copies(self) -> i32 {
        if self.is_single() { 1 } else { Self::COPIES }
    }

    /// Number of cells that must have a copy of a commit.
    pub fn cells(self) -> usize {
        match self {
            Self::AtLeast1 | Self::AtLeast2 => 1,
            Self::MultiCellAtLeast2 => 2,
        }
    }

    /// True if copies in this number of cells are enough.
    pub fn is_met_in(self, cells: usize) -> bool {
        cells >= self.cells()
    }

    /// True if this number of copies, in this number of cells, is enough.
    pub fn is_met_by(self, copies: usize, cells: usize) -> bool {
        i32::try_from(copies).is_ok_and(|copies| copies >= self.copies()) && self.is_met_in(cells)
    }

    /// Name of the policy in Multigres.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::AtLeast1 => "AT_LEAST_1",
            Self::AtLeast2 => "AT_LEAST_2",
            Self::MultiCellAtLeast2 => "MULTI_CELL_AT_LEAST_2",
        }
    }

    /// Name of the quorum type in Multigres.
    pub fn quorum_type(self) -> &'static str {
        match self {
            Self::AtLeast1 | Self::AtLeast2 => "QUORUM_TYPE_AT_LEAST_N",
            Self::MultiCellAtLeast2 => "QUORUM_TYPE_MULTI_CELL_AT_LEAST_N",
        }
    }
}

/// TLS settings for connections to an etcd.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TopologyTls {
    /// Secret with key `ca.crt`: the CA of etcd's certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_secret_ref: Option<LocalObjectReference>,
    /// Secret with keys `tls.crt` and `tls.key`: the certificate that identifies the client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_cert_secret_ref: Option<LocalObjectReference>,
}

impl TopologyTls {
    /// Settings from a Secret that has all three keys.
    pub fn of(secret: &LocalObjectReference) -> Self {
        Self { ca_secret_ref: Some(secret.clone()), client_cert_secret_ref: Some(secret.clone()) }
    }
}

/// Location of a topology.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TopologyReference {
    /// `host:port` of each etcd endpoint, separated by commas.
    #[schemars(length(min = 1, max = 2048))]
    pub address: String,
    /// The key prefix of the topology.
    #[schemars(length(min = 1, max = 255))]
    pub root_path: String,
    /// TLS settings for connections to etcd.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<TopologyTls>,
}

impl TopologyReference {
    /// The Secret with the certificate that components present to this etcd. Without one, they connect in plain text.
    pub fn client_certificate(&self) -> Option<&LocalObjectReference> {
        self.tls.as_ref()?.client_cert_secret_ref.as_ref()
    }
}
