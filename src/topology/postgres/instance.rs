//! Reloads the configuration of an instance, and measures its volumes.

use multigres_crds::v1alpha1::MultiShardSpec;
use multigres_planner::roles::PoolerId;
use postgres_protocol::escape::escape_literal;
use serde::Deserialize;

use crate::build::POOLER_DIR;
use crate::build::reload::Configuration;
use crate::topology::{Access, Error, sql};

/// The answer to `space.sql`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct Measurement {
    /// A line of `stat` for the data volume, and one for the backup volume if that was asked for.
    pub measured: String,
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
        let run = async {
            let input = [wanted.parameters.as_str(), &wanted.rules];
            sql::shell_with(&self.pooler(id).await?, &wanted.command(), &input, "/dev/shm/multigres-reload")
                .await
        };
        let output = run.await.map_err(|error| NotReloaded::Failed(error.to_string()))?;
        let mut lines: Vec<&str> = output.lines().collect();
        match lines.pop() {
            Some("0") => Ok(()),
            Some("3") => Err(NotReloaded::Refused(lines.join("; "))),
            _ => Err(NotReloaded::Failed(lines.join("; "))),
        }
    }

    /// Measures the data volume of an instance, and on request that of the backups. This writes to neither.
    pub async fn measure(
        &self,
        shard: &MultiShardSpec,
        id: &PoolerId,
        with_backups: bool,
    ) -> Result<Option<Measurement>, Error> {
        const STAT: &str = r#"stat -f -c "%S %b %f %a""#;
        // The backups may be on a server that hangs.
        let backups = if with_backups {
            concat!(include_str!("../../pod/live/backups/space.sh"), "(space 2)")
        } else {
            ""
        };
        let stat =
            escape_literal(&format!("exec >/dev/shm/multigres-space; {STAT} {POOLER_DIR}\n{backups}\ntrue"));
        let pooler = self.pooler_of(shard, id).await?;
        sql::ask(&pooler, &format!("copy (select where false) to program {stat}")).await?;
        Ok(serde_json::from_str(&sql::ask(&pooler, include_str!("space.sql")).await?).ok())
    }
}
