//! Warns about windows that are valid, but open more often than is probably meant.

use k8s_openapi::jiff::{SignedDuration, Timestamp};
use multigres_crds::schedule::{self, Schedule};
use multigres_crds::v1alpha1::ChangeWindow;

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::report::quote;

/// The time from which a gap is searched, 1 January 2027. It is fixed, so that a manifest always gets the same answer.
const START: Timestamp = Timestamp::constant(1_798_761_600, 0);
/// The most starts of windows that are computed: one for each minute of a day, and a few more.
const MOST_STARTS: usize = 1500;

rule!(
    /// A window with both a day of month and a day of week opens on each of them. Windows that never close delay nothing.
    W48 = cluster: slips
);

fn slips(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(changes) = &cx.new.spec().changes else { return };
    for ChangeWindow { cron, .. } in &changes.windows {
        // With `+` before the day of week, both days must match.
        if matches!(restricted(cron), Some([true, _, true]))
            && !cron.contains('+')
            && schedule::expression(cron).is_ok()
        {
            report.warn(format!(
                "window {} opens if either day matches; set one to *, as in \"0 2 * * Tue#2\" (second Tuesday)",
                quote(cron)
            ));
        }
    }
    if are_always_open(&changes.windows) {
        report.warn("changes.windows never close, so no change waits; shorten a duration, or remove them");
    }
}

/// Tells which of day of month, month and day of week are restricted. None for a form such as `@daily`.
fn restricted(cron: &str) -> Option<[bool; 3]> {
    let fields: Vec<bool> =
        cron.split_whitespace().skip(2).map(|field| !matches!(field, "*" | "?")).collect();
    fields.try_into().ok()
}

/// The number of days after which the starts of a window repeat.
fn period(window: &ChangeWindow) -> i64 {
    match restricted(&window.cron) {
        Some([false, false, false]) => 1,
        Some([false, false, true]) => 7,
        None if window.cron == "@hourly" => 1,
        _ => 366,
    }
}

/// True if the windows together are known to leave no gap.
fn are_always_open(windows: &[ChangeWindow]) -> bool {
    let Some(days) = windows.iter().map(period).max() else { return false };
    let parsed: Vec<(Schedule, SignedDuration)> = windows
        .iter()
        .filter_map(|window| {
            Schedule::parse(&window.cron, window.time_zone.as_deref()).ok().zip(window.length())
        })
        .collect();
    let ends = std::iter::successors(Some(START), |now| {
        let of_open = parsed.iter().filter_map(|(schedule, length)| {
            let start = schedule.next(now.checked_sub(*length).ok()?).filter(|start| start <= now)?;
            start.checked_add(*length).ok()
        });
        of_open.max()
    });
    ends.take(MOST_STARTS / windows.len()).any(|end| end.duration_since(START).as_hours() >= 24 * days)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::create;
    use crate::testing::{Edit, edit};

    fn windows(all: &[(&str, &str)]) -> Vec<Edit> {
        let all: Vec<Value> =
            all.iter().map(|(cron, duration)| json!({"cron": cron, "duration": duration})).collect();
        vec![edit("/spec", "/changes", json!({"windows": all}))]
    }

    #[test]
    fn windows_that_open_too_often_cause_a_warning() {
        let either = "window \"0 19 1-7 * 3\" opens if either day matches; set one to *, as in \"0 2 * * Tue#2\" (second Tuesday)";
        let always = "changes.windows never close, so no change waits; shorten a duration, or remove them";
        create(
            "W48",
            &[
                (windows(&[]), &[]),
                (windows(&[("0 19 1-7 * 3", "4h")]), &[either]),
                (windows(&[("0 19 ? * Wed#1", "4h")]), &[]),
                (windows(&[("0 2 * * *", "24h")]), &[always]),
                (windows(&[("0 2 * * *", "23h59m")]), &[]),
                (windows(&[("* * * * *", "1m")]), &[always]),
                (windows(&[("0 0 * * 0,1,2,3,5,6", "24h")]), &[]),
                (windows(&[("0 0 * * 1-5", "24h"), ("0 0 * * 6", "48h")]), &[always]),
                (windows(&[("@monthly", "744h")]), &[always]),
                (windows(&[("0 0 1 1-11 *", "744h")]), &[]),
            ],
        );
    }
}
