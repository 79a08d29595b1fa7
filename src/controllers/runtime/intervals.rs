//! Times between the reconciliations of an object.

use std::time::Duration;

use crate::apply::CACHE_DELAY;
use crate::observe::ObjectKey;

/// Interval at which the controllers poll facts that no watch reports, such as the roles of instances.
pub const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// Interval at which the controllers poll while something waits for such a fact.
pub const FAST_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Interval at which a shard is polled whose roles are about to change. It grows with the time without a primary,
/// because a person may have to act first. The end of an outage is still noticed within a sixtieth of its duration.
pub fn fast_poll(without_primary: Duration) -> Duration {
    (without_primary / 60).clamp(FAST_POLL_INTERVAL, POLL_INTERVAL)
}

/// Interval at which unchanged objects are reconciled. This is only a precaution, because watches report every
/// change. It causes no writes.
pub const RESYNC_INTERVAL: Duration = Duration::from_mins(10);

/// Interval at which the API server is asked why the pods of a child do not start. `waiting` counts all such children.
///
/// It grows by half a second for each of them, so that an outage does not also overload the API server. But it is no longer
/// than this child has `waited` without a change, so that the old problems of others do not delay the report of a new one.
pub fn obstacle_poll(waiting: usize, waited: Duration) -> Duration {
    let turn = Duration::from_millis(500).saturating_mul(u32::try_from(waiting).unwrap_or(u32::MAX));
    turn.min(waited).clamp(POLL_INTERVAL, RESYNC_INTERVAL)
}

/// Time after which objects are looked up if they were created, but their watch has not reported them.
pub fn cache_poll(uncached: &[ObjectKey]) -> Option<Duration> {
    (!uncached.is_empty()).then_some(CACHE_DELAY)
}

/// Time until a reconciliation with problems is repeated. A lasting problem must not delay the polls, except fast
/// ones, which are slowed to [`POLL_INTERVAL`].
pub fn retry(backoff: Duration, next_poll: Option<Duration>) -> Duration {
    next_poll.map_or(backoff, |interval| backoff.min(interval.max(POLL_INTERVAL)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_waiting_children_ask_less_often_unless_their_problem_is_new() {
        for (waiting, waited, expected) in
            [(1, 3600, 10), (20, 3600, 10), (200, 3600, 100), (6000, 3600, 600), (6000, 30, 30)]
        {
            let interval = obstacle_poll(waiting, Duration::from_secs(waited));
            assert_eq!(interval.as_secs(), expected, "{waiting} children, {waited} s");
        }
    }

    #[test]
    fn shards_without_a_primary_are_polled_less_often_after_minutes() {
        for (without_primary, expected) in [(0, 1), (60, 1), (300, 5), (600, 10), (100_000, 10)] {
            assert_eq!(fast_poll(Duration::from_secs(without_primary)).as_secs(), expected);
        }
    }

    #[test]
    fn the_backoff_does_not_delay_observations() {
        for (backoff, next_poll, expected) in [(1, 10, 1), (60, 1, 10), (60, 10, 10), (60, 30, 30)] {
            let [backoff, next_poll, expected] = [backoff, next_poll, expected].map(Duration::from_secs);
            assert_eq!(retry(backoff, Some(next_poll)), expected);
            assert_eq!(retry(backoff, None), backoff);
        }
    }
}
