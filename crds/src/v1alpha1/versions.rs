//! Data versions: new data is built beside the old, and then takes over its name.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{DatabaseTemplateSpec, HIBERNATED, MultiShard, MultiShardSpec, is_true};
use crate::defaults;

/// The place of a data version that does not serve the clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum Standing {
    Next,
    Former,
}

/// A version of the data of a database.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DataVersion {
    /// Its `dataVersion`.
    pub number: i32,
    /// `Next` while it is built, and `Former` once it is replaced. Absent while it serves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standing: Option<Standing>,
    /// Its image of PostgreSQL.
    pub image: String,
    /// The backup from which it was restored, and the time of the last commit in it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
}

impl DatabaseTemplateSpec {
    /// The data version that is to serve.
    pub fn version(&self) -> i32 {
        self.data_version.unwrap_or(1)
    }

    /// Number of replaced data versions that stay.
    pub fn kept_versions(&self) -> usize {
        usize::try_from(self.kept_data_versions.unwrap_or(defaults::KEPT_DATA_VERSIONS)).unwrap_or_default()
    }
}

impl MultiShardSpec {
    /// The data version.
    pub fn version(&self) -> i32 {
        self.data_version.unwrap_or(1)
    }

    /// True if the shard has the Services and the Secrets of the clients.
    pub fn is_published(&self) -> bool {
        self.standing.is_none()
    }

    /// True if the shard is to run no pod.
    pub fn rests(&self) -> bool {
        self.pods.hibernated || self.standing == Some(Standing::Former)
    }

    /// The image of PostgreSQL in the first pool.
    pub fn image(&self) -> &str {
        self.pools.first().map_or("", |pool| &pool.postgres.image)
    }
}

impl MultiShard {
    /// True if the status of the current spec says that no instance runs.
    pub fn is_stopped(&self) -> bool {
        self.status.as_ref().is_some_and(|status| {
            status.observed_generation == self.metadata.generation && is_true(&status.conditions, HIBERNATED)
        })
    }
}
