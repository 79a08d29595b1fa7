//! The Services and the certificates that clients see.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::common::{LocalObjectReference, StringMap};

/// Exposure of a cell's gateway to clients.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct GatewayService {
    /// Type of the Service. Default: `ClusterIP`. Without `databases.onlyNeededComponents`, source ranges or an annotation
    /// with `balancer` in its key make it `LoadBalancer`.
    #[serde(default, skip_serializing_if = "Option::is_none", rename = "type")]
    pub type_: Option<ServiceType>,
    /// Port on which PostgreSQL clients connect. Default: 5432.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
    /// Adds a port on which standbys answer queries: 5433, or 5432 if `port` is 5433. Default in a
    /// MultigresCluster: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reads: Option<bool>,
    /// IP families of the Service. `PreferDualStack` gives it IPv4 and IPv6 addresses where available. Default:
    /// `SingleStack`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ip_family_policy: Option<IpFamilyPolicy>,
    /// Annotations of the Service, for the cloud's load balancer.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub annotations: StringMap,
    /// CIDR ranges from which the load balancer accepts connections.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub load_balancer_source_ranges: Vec<String>,
}

impl GatewayService {
    /// The written type, or else the one that the other fields ask for.
    pub fn resolved_type(&self) -> ServiceType {
        let configures_balancer = !self.load_balancer_source_ranges.is_empty()
            || self.annotations.keys().any(|key| key.to_ascii_lowercase().contains("balancer"));
        self.type_.or(configures_balancer.then_some(ServiceType::LoadBalancer)).unwrap_or_default()
    }
}

/// Type of a Service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum ServiceType {
    #[default]
    ClusterIP,
    NodePort,
    LoadBalancer,
}

impl ServiceType {
    /// The Kubernetes spelling.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::ClusterIP => "ClusterIP",
            Self::NodePort => "NodePort",
            Self::LoadBalancer => "LoadBalancer",
        }
    }
}

/// Address families of a Service. `RequireDualStack` is left out, because an API server with only one family
/// refuses such a Service, which admission cannot foresee.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum IpFamilyPolicy {
    SingleStack,
    PreferDualStack,
}

impl IpFamilyPolicy {
    /// The Kubernetes spelling.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::SingleStack => "SingleStack",
            Self::PreferDualStack => "PreferDualStack",
        }
    }
}

/// The certificate that gateways or instances present to PostgreSQL clients.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GatewayTls {
    /// Secret with keys `tls.crt` and `tls.key`. Clients must then use TLS.
    pub secret_ref: LocalObjectReference,
}
