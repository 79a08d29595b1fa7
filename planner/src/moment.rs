//! Points in time for measuring durations.

use std::time::Duration;

/// A point in time, as the time since the operator started. Unlike the time of day, it never goes back, and does not
/// depend on the clock of another machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment(pub Duration);

impl Moment {
    /// Time since an earlier moment.
    pub fn since(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }

    /// True if something was never done, or not within the last interval.
    pub fn is_due(self, last: Option<Self>, interval: Duration) -> bool {
        last.is_none_or(|last| self.since(last) >= interval)
    }
}
