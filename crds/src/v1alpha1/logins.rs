//! Settings of logins: attributes of roles, metadata of their Secrets, and rules of `pg_hba.conf`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use strum::{EnumIter, IntoStaticStr};

use super::common::StringMap;

/// An attribute of a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, EnumIter, IntoStaticStr)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum RoleAttribute {
    CreateDb,
    Replication,
    BypassRls,
    CreateRole,
    Superuser,
}

impl RoleAttribute {
    /// Its name in the API and in SQL.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// Metadata of connection Secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SecretMetadata {
    /// Labels, in addition to the operator's own.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub labels: StringMap,
    /// Annotations, for example for a tool that copies Secrets to other namespaces.
    #[serde(default, skip_serializing_if = "StringMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub annotations: StringMap,
}

/// A rule of `pg_hba.conf`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HbaRule {
    /// `host` matches direct clients, `hostssl` those with TLS, and `hostnossl` those without. Only `local` matches
    /// clients of gateways.
    #[serde(rename = "type")]
    pub type_: HbaType,
    /// Names of databases. Default: all, and physical replication.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    pub databases: Vec<String>,
    /// Names of roles. Default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    pub roles: Vec<String>,
    /// CIDR range of the clients. Default: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub address: Option<String>,
    /// `scram-sha-256` asks for the password, and `reject` refuses the client.
    pub method: HbaMethod,
}

/// The connections that a rule matches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum HbaType {
    Local,
    Host,
    HostSsl,
    HostNoSsl,
}

/// The treatment of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum HbaMethod {
    #[serde(rename = "scram-sha-256")]
    Password,
    #[serde(rename = "reject")]
    Reject,
}
