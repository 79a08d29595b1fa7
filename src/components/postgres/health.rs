//! The figures of an instance that change all the time. See `inspection.sql`.

use std::collections::BTreeMap;

use serde::Deserialize;

/// The figures of an instance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct Health {
    /// The end of its WAL, or of the replay.
    pub position: i64,
    /// The second up to which it shows all commits, by the clock of the primary. None if it has replayed no commit yet.
    pub has_commits_until: Option<i64>,
    /// The sessions of clients and poolers.
    pub connections: i64,
    /// The number of sessions from which it refuses all but superusers.
    pub connection_limit: i64,
    /// The seconds for which its oldest transaction has been open, and a description of that.
    pub oldest_transaction: Option<(i64, String)>,
    /// The ages in its 100 oldest databases. Empty for a standby.
    pub ages: BTreeMap<String, Ages>,
}

/// The ages of the oldest ids in a database.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct Ages {
    /// That of the transaction ids.
    pub transaction_ids: i64,
    /// That of the multixacts.
    pub multixacts: i64,
}
