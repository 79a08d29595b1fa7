//! The times of a shard that depend on each other, on the agent or on Multigres: those of elections, recoveries, handovers,
//! returning instances and backups. The operator's `times/tests.rs` asserts their order.

use std::time::Duration;

/// Time for a primary to start again in its pod. That is as quick as an election, and needs no rewind.
pub const RESTART: Duration = Duration::from_secs(5);
/// Time without writes after which no restart is awaited, so that the operator stays ahead of the orchestrators.
pub const OVERDUE: Duration = Duration::from_secs(10);
/// Time for an orchestrator to finish its election. Those of earlier releases rewind its recruited standbys after 15 s.
pub const RIVAL: Duration = Duration::from_secs(10);
/// Longest duration of a promotion, including the first acknowledgment of a standby.
pub const PROMOTION: Duration = Duration::from_secs(40);

/// Time after which a promotion does not end any more. A pooler waits 30 seconds for PostgreSQL.
pub const PROMOTION_TIMEOUT: Duration = Duration::from_mins(1);
/// Time after which a failover counts as abandoned. A successful one takes some seconds.
pub const ABANDONED_AFTER: Duration = Duration::from_secs(30);
/// Time without writes after which the primary is replaced.
pub const REPLACE_AFTER: Duration = Duration::from_mins(1);
/// Time without writes after which a standby that is not stranded is no longer awaited. It may have been the candidate of
/// the failover, which has diverged, and which only a primary that serves writes lets the operator rewind.
pub const DIVERGED_AFTER: Duration = Duration::from_mins(2);
/// Interval at which a primary archives its WAL during a rewind.
pub const SWITCH_INTERVAL: Duration = Duration::from_secs(10);

/// Time for which a handover still waits for its checkpoint once the pod of the primary terminates.
pub const HURRIED_CHECKPOINT: Duration = Duration::from_secs(8);
/// Longest time for which a handover waits until all standbys are in the cohort.
pub const REJOINING: Duration = Duration::from_secs(3);

/// Time for which a cohort must stay as it is. The removals follow each other within about 3 s. Planned steps wait longer, so
/// that the disruption budget is open again before they begin.
pub const STEADY: Duration = Duration::from_secs(7);
/// Time for which all pods must be ready before a step. Orchestrators and gateways check the instances every five
/// seconds, and must know the current state.
pub const FRESH: Duration = Duration::from_secs(10);
/// Time in which an orchestrator adds a ready instance to the cohort, unless it fails to repair another one.
pub const JOINS_WITHIN: Duration = Duration::from_secs(45);
/// Time without following after which an instance counts as lost. A slow instance follows again by then, or replays
/// WAL from the archive.
pub const LOST_AFTER: Duration = Duration::from_mins(1);
/// Longest time for which a step is awaited whose progress is unknown.
pub(crate) const UNMEASURED: Duration = Duration::from_hours(6);

/// Shortest and longest time between two looks at a backup. Each starts programs beside the copy, and slows it.
pub const LOOK_INTERVALS: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(10));
/// Time without a sign of life after which an attempt is over. The agent ends it after 30 minutes without a poll.
pub const SILENCE: Duration = Duration::from_mins(45);
