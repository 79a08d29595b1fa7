//! Reloads the configuration of an instance, and reads the use of its volumes and collations.

use multigres_agent::calls::{Call, Collations, Volumes};
use multigres_planner::roles::PoolerId;
use serde::Deserialize;

use crate::build::reload::Configuration;
use crate::components::{Access, Error, agent, sql};

/// The use of the volumes of an instance. See `space.sql`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct Measurement {
    /// Their file systems.
    #[serde(skip)]
    pub volumes: Volumes,
    /// Bytes of WAL that wait for the archive.
    pub unarchived: i64,
    /// The slot that keeps the most WAL, and its bytes.
    pub slot: Option<(String, i64)>,
}

/// The reason why an instance keeps its configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotReloaded {
    /// PostgreSQL refuses a part of the new one.
    Refused(String),
    /// Another attempt may work.
    Failed(String),
}

impl Access {
    /// Makes an instance use a configuration.
    pub async fn reload(&self, id: &PoolerId, wanted: &Configuration) -> Result<(), NotReloaded> {
        let call =
            async { agent::call(&self.pooler(id).await?, "reload", &Call::Reload(wanted.clone())).await };
        let refusal: Option<String> = call.await.map_err(|error| NotReloaded::Failed(error.to_string()))?;
        refusal.map_or(Ok(()), |why| Err(NotReloaded::Refused(why)))
    }

    /// The collations that the databases of an instance use.
    pub async fn collations(&self, id: &PoolerId) -> Result<Collations, Error> {
        agent::call(&self.pooler(id).await?, "collations", &Call::Collations).await
    }

    /// Measures the data volume of an instance, and on request that of the backups. This writes to neither.
    pub async fn measure(&self, id: &PoolerId, backups: bool) -> Result<Option<Measurement>, Error> {
        let pooler = self.pooler(id).await?;
        let volumes = agent::call(&pooler, "space", &Call::Measure { backups }).await?;
        let wal = serde_json::from_str(&sql::ask(&pooler, include_str!("space.sql")).await?);
        Ok(wal.ok().map(|wal| Measurement { volumes, ..wal }))
    }
}
