//! The way from a connection Secret to PostgreSQL.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::common::StringMap;
use super::gateway::{GatewayService, ServiceType};

/// The server to which a connection Secret leads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum Connection {
    Direct,
    #[default]
    Gateway,
}

/// The Service that leads to the primary of a shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PrimaryService {
    /// Type of the Service. Default: `ClusterIP`.
    #[serde(default, skip_serializing_if = "Option::is_none", rename = "type")]
    pub type_: Option<ServiceType>,
    /// Annotations of the Service, for the cloud's load balancer.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub annotations: StringMap,
    /// CIDR ranges from which the load balancer accepts connections.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub load_balancer_source_ranges: Vec<String>,
}

impl PrimaryService {
    /// The settings with their defaults, in the form that rules and builders know from gateways.
    pub fn exposure(&self) -> GatewayService {
        GatewayService {
            type_: Some(self.type_.unwrap_or_default()),
            annotations: self.annotations.clone(),
            load_balancer_source_ranges: self.load_balancer_source_ranges.clone(),
            ..GatewayService::default()
        }
    }
}
