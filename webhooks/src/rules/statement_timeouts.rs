//! The time after which a gateway cancels a statement.

use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::rule;
use crate::report::{Reason, quote};

rule!(
    /// `statementTimeout` is a duration that a gateway can read.
    C36 = { timeout: check_timeout }
);

fn check_timeout(path: &Path<'_>, timeout: &str, report: &mut Reporter<'_>) {
    if !is_duration(timeout) {
        let message =
            format!("{} is not a duration; use for example 30s, 1h30m, or 0s for no limit", quote(timeout));
        report.error(path, Reason::Invalid, timeout, message);
    }
}

/// True for whole numbers with units. Go refuses more than 292 years, which two numbers of six digits do not reach.
fn is_duration(text: &str) -> bool {
    let numbers = text.split(|c: char| !c.is_ascii_digit());
    let mut units = text.split(|c: char| c.is_ascii_digit()).filter(|unit| !unit.is_empty());
    let is_complete = text.starts_with(|c: char| c.is_ascii_digit()) && text.ends_with(['h', 'm', 's']);
    text == "0"
        || is_complete
            && numbers.into_iter().all(|number| number.len() <= 6)
            && units.all(|unit| ["h", "m", "s", "ms"].contains(&unit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_durations_are_timeouts() {
        for text in ["0", "0s", "30s", "1h30m", "250ms", "999999h999999h"] {
            assert!(is_duration(text), "{text}");
        }
        for text in ["30", "1d", "s", "-1s", "1 s", "1m30", "30sec", "9999999h", "$(A)s"] {
            assert!(!is_duration(text), "{text}");
        }
    }
}
