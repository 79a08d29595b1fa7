//! The times of the process that depend on each other: those of the Lease, of the shutdown, and of calls to Multigres.
//! The times of a shard are in [`multigres_planner::times`].

use std::time::Duration;

/// Interval of renewals, and of reads by candidates.
pub const PERIOD: Duration = Duration::from_secs(2);
/// Longest duration of a renewal or read. If one hangs, there is still time for another one before the deadline.
pub const ATTEMPT: Duration = Duration::from_secs(4);
/// Time without a successful renewal after which a leader stops, well before others take over.
pub const DEADLINE: Duration = Duration::from_secs(10);
/// Time without a renewal after which others consider the leader dead.
pub const DURATION: Duration = Duration::from_secs(15);
/// Longest duration of a call about the Lease. Two of them fit between a renewal and its deadline.
pub const LEASE_CALL: Duration = Duration::from_secs(4);

/// Longest time for which the engine waits for rewinds when it ends, because an aborted one leaves unusable data
/// behind. Meanwhile, the controllers finish their work. The time is shorter than the one that the whole engine
/// has, so that the Lease is released even if a rewind takes longer.
pub const REWIND_TIMEOUT: Duration = Duration::from_secs(15);
/// Longest time for the controllers to finish at shutdown. If they take longer, the Lease is not released but
/// expires.
pub const FINISH: Duration = Duration::from_secs(20);
/// Longest time for tasks to end after they were aborted. A task that takes longer is blocked, so the process exits,
/// before another replica takes over.
pub const ABORT: Duration = Duration::from_secs(2);

/// Time limit of one attempt to connect to an endpoint. A Service leads to the pods of a dead node for a minute, so a
/// further attempt may reach another pod.
pub const CONNECT_ATTEMPT: Duration = Duration::from_millis(700);
/// Time limit to connect to a pod. It is shorter than [`BOUND`], so that a lost node differs from a busy server.
pub const CONNECT: Duration = Duration::from_secs(2);
/// Default time limit of a call, including all endpoints that it tries.
pub const BOUND: Duration = Duration::from_secs(3);
/// Shortest duration of a slow reconciliation. A call to a server that does not answer takes three seconds.
pub const SLOW: Duration = Duration::from_secs(2);

#[cfg(test)]
mod tests;
