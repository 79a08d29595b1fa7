//! Tests if a primary can commit.

use std::time::Duration;

use multigres_planner::roles::PoolerId;
use tokio::time::sleep;

use crate::components::{Access, Error, poolers, sql};

/// Longest duration of a test. A commit that hangs cannot be canceled, so each further test would take another connection.
const PATIENCE: Duration = Duration::from_hours(24);
/// Time after which a test asks again for a connection.
const RETRY: Duration = Duration::from_secs(2);

/// Writes WAL, because a commit waits for nothing otherwise. A large object needs no table, and no subscriber sees it. While a client
/// holds the lock on those, a restore point serves instead, which needs no lock, but is logged.
const WRITE: &str = "do $$ begin perform pg_catalog.lo_unlink(pg_catalog.lo_create(0)); \
    exception when lock_not_available then \
    perform pg_catalog.pg_current_xact_id(), pg_catalog.pg_create_restore_point('test commit'); end $$";

/// The copies for which a commit waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Commit {
    /// Only the WAL of the primary.
    Local,
    /// That of a standby too.
    Replicated,
}

impl Access {
    /// Commits a transaction that leaves nothing behind. The error has the text of a refusal, or None if the call was lost.
    pub(super) async fn test_commit(&self, primary: &PoolerId, commit: Commit) -> Result<(), Option<String>> {
        let pooler = self.pooler(primary).await.map_err(|_| None)?;
        let level = if commit == Commit::Local { "local" } else { "on" };
        let query = format!("set local synchronous_commit = {level}; set local lock_timeout = '1s'; {WRITE}");
        let commits = async {
            loop {
                match sql::as_pooler(&pooler, &query, PATIENCE).await {
                    // The clients of a hung primary soon have all its connections.
                    Err(error) if error.why().contains("too many clients") => sleep(RETRY).await,
                    Err(Error::Refused { why, .. }) => return Ok(Err(why)),
                    answer => return answer.map(|_| Ok(())),
                }
            }
        };
        poolers::unless_lost(&pooler, commits).await.map_err(|_| None)?.map_err(Some)
    }
}
