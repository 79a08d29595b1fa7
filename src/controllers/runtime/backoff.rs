//! Counts failed reconciliations, and delays their repetition.

use std::time::Duration;

use crate::per_object::{Memories, PerObject};

/// Number of consecutive failures, by object. The wait doubles with each one.
pub struct Backoffs(PerObject<u32>);

impl Backoffs {
    const FIRST_BACKOFF: Duration = Duration::from_millis(250);
    const MAX_BACKOFF: Duration = Duration::from_mins(1);

    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "failures"))
    }

    /// Counts a failure, and returns the time to wait.
    pub fn next(&self, uid: &str) -> Duration {
        let before = self.0.update(uid, |count| std::mem::replace(count, count.saturating_add(1)));
        Self::FIRST_BACKOFF.saturating_mul(1 << before.min(10)).min(Self::MAX_BACKOFF)
    }

    /// Resets the count after a success.
    pub fn reset(&self, uid: &str) {
        self.0.remove(uid);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_backoff_doubles_up_to_a_minute() {
        let failures = Backoffs::new(&Memories::default());
        let waits: Vec<u128> = (0..12).map(|_| failures.next("a").as_millis()).collect();
        assert_eq!(waits[..3], [250, 500, 1000]);
        assert_eq!(waits[11], 60_000);
        failures.reset("a");
        assert_eq!(failures.next("a"), Backoffs::FIRST_BACKOFF);
    }
}
