//! The time after which an interrupted backup fails.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;

/// Time after which a backup that is interrupted again and again fails.
pub const GIVE_UP: Duration = Duration::from_hours(6);

/// Time since a moment. Zero if the moment is in the future, because it comes from the clock of another machine.
pub(crate) fn since(moment: Timestamp, now: Timestamp) -> Duration {
    now.duration_since(moment).try_into().unwrap_or_default()
}

/// True if an incomplete backup has taken so long that it fails. `begun` is the start of its first attempt, or the
/// creation of its MultigresBackup if there was none.
pub fn is_overdue(begun: Timestamp, now: Timestamp) -> bool {
    since(begun, now) > GIVE_UP
}
