//! The results of a series of faults.

use std::time::Duration;

use testbed::history::{Anomaly, Outcome, Write};

use super::faults::{FAULTS, Fault};

const HEAD: &str = "\
| fault | count | acknowledged | refused | unknown | lost | stale reads | without any write | without a write of one client |
|---|--:|--:|--:|--:|--:|--:|--:|--:|
";

/// The results of the clients from the start of a fault until everything had recovered.
#[derive(Debug)]
pub struct Row {
    pub fault: Fault,
    /// Numbers of acknowledged, refused and unknown writes.
    pub outcomes: [usize; 3],
    pub stale_reads: usize,
    /// Longest time in which no client could write.
    pub pause_of_all: Duration,
    /// Longest time in which one client on a working node could not write.
    pub pause_of_one: Duration,
    /// True if the clients on working nodes could not write before the fault ended.
    pub is_stuck: bool,
    pub anomalies: Vec<Anomaly>,
}

pub fn outcomes(writes: &[Write]) -> [usize; 3] {
    let refused = writes.iter().filter(|write| matches!(write.outcome, Outcome::Refused(_))).count();
    let unknown = writes.iter().filter(|write| write.outcome == Outcome::Unknown).count();
    [writes.len() - refused - unknown, refused, unknown]
}

/// A Markdown table with a line for each kind of fault. It has the sums of numbers, and the longest times.
pub fn of(rows: &[Row]) -> String {
    let line = |fault: Fault| {
        let rows: Vec<&Row> = rows.iter().filter(|row| row.fault == fault).collect();
        let [acknowledged, refused, unknown] =
            [0, 1, 2].map(|kind| rows.iter().map(|row| row.outcomes[kind]).sum::<usize>());
        let lost =
            rows.iter().flat_map(|row| &row.anomalies).filter(|one| matches!(one, Anomaly::Lost(_))).count();
        let stale: usize = rows.iter().map(|row| row.stale_reads).sum();
        let all = rows.iter().map(|row| row.pause_of_all).max()?.as_secs_f64();
        let one = rows.iter().map(|row| row.pause_of_one).max()?.as_secs_f64();
        let count = rows.len();
        Some(format!(
            "| {fault} | {count} | {acknowledged} | {refused} | {unknown} | {lost} | {stale} | {all:.0} s | {one:.0} s |\n"
        ))
    };
    [HEAD.to_owned()].into_iter().chain(FAULTS.into_iter().filter_map(line)).collect()
}
