//! Units: shards with a topology root, gateways and orchestrators of their own.
//!
//! A gateway of Multigres v0.1.0 knows one primary, whatever database a client names, and a pooler runs only as the
//! shard `0-inf` of the table group `default`. So one topology root can serve only one shard.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::gateway::GatewayService;
use super::pods::ResourceRequirements;
use crate::names;

/// A shard with a topology root, gateways and orchestrators of its own.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Unit {
    /// Name of the database.
    #[schemars(length(min = 1, max = 63))]
    pub database: String,
    /// Name of the table group.
    #[schemars(length(min = 1, max = 25))]
    pub table_group: String,
    /// Key range of the shard, for example `0-inf` or `80-inf`.
    #[schemars(length(min = 1, max = 16))]
    pub shard: String,
    /// The `dataVersion` of the database. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 2, max = 999_999))]
    pub data_version: Option<i32>,
}

impl Unit {
    /// The unit of a shard.
    pub fn of(shard: &names::Shard<'_>) -> Self {
        Self {
            database: shard.database.to_owned(),
            table_group: shard.table_group.to_owned(),
            shard: shard.shard.to_owned(),
            data_version: (shard.version > 1).then_some(shard.version),
        }
    }

    /// Names of the unit's objects.
    pub fn names<'a>(&'a self, cluster: &'a str) -> names::Shard<'a> {
        names::Shard {
            cluster,
            database: &self.database,
            table_group: &self.table_group,
            shard: &self.shard,
            version: self.data_version.unwrap_or(1),
        }
    }
}

/// `orders` for the only shard of the table group `default`, and `orders/orders_tg/0-80` for others.
impl fmt::Display for Unit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.names("").path().join("/"))?;
        self.data_version.iter().try_for_each(|version| write!(f, " v{version}"))
    }
}

/// The gateways that each shard of a database has in each cell.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UnitGateway {
    /// Number of gateway pods. Default: that of the cell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 100))]
    pub replicas: Option<i32>,
    /// CPU and memory of each gateway pod. Default: those of the cell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourceRequirements>,
    /// The gateways' Service. Here, `type` is `ClusterIP` by default, and other absent fields are those of the cell. A
    /// Service of this type does not get the cell's annotations, and none gets those that name an address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<GatewayService>,
}

/// The address of a shard for clients.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ShardAddress {
    /// Name of the table group.
    #[schemars(length(min = 1, max = 25))]
    pub table_group: String,
    /// Key range of the shard; see docs/sharding.md.
    #[schemars(length(min = 1, max = 16))]
    pub key_range: String,
    /// DNS name of the shard's primary or of its gateway, according to `connection`.
    #[schemars(length(min = 1, max = 253))]
    pub host: String,
    /// Port of that host.
    #[schemars(range(min = 1, max = 65535))]
    pub port: i32,
    /// The connection Secret of the superuser.
    #[schemars(length(min = 1, max = 253))]
    pub secret: String,
}
