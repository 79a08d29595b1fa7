//! Decides if a candidate may take the Lease of another replica.

use tokio::time::Instant;

use crate::times::DURATION;

/// State of the Lease when it was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Seen {
    /// It does not exist.
    Missing,
    /// Its holder has released it.
    GivenUp,
    /// It has a holder.
    Held {
        /// The holder.
        holder: String,
        /// The version of the object.
        version: Option<String>,
    },
}

/// The last state of the Lease, and since when it has not changed.
///
/// A leader counts as alive while its Lease changes. Only our own clock is used, because the clocks of the nodes may
/// differ.
#[derive(Debug, Default)]
pub(super) struct SeenLease(Option<(Seen, Instant)>);

impl SeenLease {
    /// Stores what was read, and returns true if this candidate may take the Lease.
    pub(super) fn may_take(&mut self, seen: Seen, own: &str, now: Instant) -> bool {
        let free = match &seen {
            Seen::GivenUp => true,
            Seen::Held { holder, .. } => holder == own,
            // No leader was seen before.
            Seen::Missing if self.0.is_none() => return true,
            // It was deleted while there was a leader, which needs time to notice this.
            Seen::Missing => false,
        };
        match &self.0 {
            Some((before, since)) if *before == seen => free || now.duration_since(*since) >= DURATION,
            _ => {
                self.0 = Some((seen, now));
                free
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn held(holder: &str, version: &str) -> Seen {
        Seen::Held { holder: holder.to_owned(), version: Some(version.to_owned()) }
    }

    /// For each observation and its time in seconds, true if the Lease may be taken.
    fn judged(readings: &[(u64, Seen)]) -> Vec<bool> {
        let (mut sighting, begin) = (SeenLease::default(), Instant::now());
        let judge = |(after, seen): &(u64, Seen)| {
            sighting.may_take(seen.clone(), "me", begin + Duration::from_secs(*after))
        };
        readings.iter().map(judge).collect()
    }

    #[test]
    fn a_lease_is_acquired_once_unchanged_for_its_duration() {
        let seconds = DURATION.as_secs();
        let cases = [
            (
                "never renewed",
                vec![(0, held("a", "1")), (seconds - 1, held("a", "1")), (seconds, held("a", "1"))],
            ),
            ("renewed late", vec![(0, held("a", "1")), (14, held("a", "2")), (14 + seconds, held("a", "2"))]),
            ("deleted", vec![(0, held("a", "1")), (1, Seen::Missing), (1 + seconds, Seen::Missing)]),
        ];
        for (what, readings) in cases {
            let judged = judged(&readings);
            assert!(judged[..readings.len() - 1].iter().all(|free| !free), "{what}: {judged:?}");
            assert!(judged[readings.len() - 1], "{what}: {judged:?}");
        }
    }

    #[test]
    fn a_free_lease_is_acquired_at_once() {
        for (what, readings) in [
            ("the first of all", vec![(0, Seen::Missing)]),
            ("given up", vec![(0, held("a", "1")), (1, Seen::GivenUp)]),
            ("our own, after an answer that was lost", vec![(0, held("a", "1")), (1, held("me", "2"))]),
        ] {
            assert_eq!(judged(&readings).last(), Some(&true), "{what}");
        }
    }
}
