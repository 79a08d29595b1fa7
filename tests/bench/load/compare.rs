//! A comparison with another build of this benchmark, such as that of an earlier commit.

use std::fmt::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};

use crate::reviews::subjects;
use crate::table::median;

const HEADER: &str = "\
| review | phase | connections | CPU µs, other | CPU µs | ÷ baseline, other | ÷ baseline | this ÷ other |
|---|---|--:|--:|--:|--:|--:|--:|
";

/// A line of the table that a build prints.
struct Row {
    phase: String,
    connections: usize,
    /// CPU time of the server for one request, in microseconds.
    cpu: f64,
}

impl Row {
    /// Parses a line of the table. Returns None for its header.
    fn parse(line: &str) -> Option<Self> {
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        let [_, _, phase, _, connections, _, _, _, _, cpu, ..] = cells[..] else { return None };
        Some(Self { phase: phase.to_owned(), connections: connections.parse().ok()?, cpu: cpu.parse().ok()? })
    }
}

/// Measures each subject with both builds in turns, because the speed of a machine changes. Returns a Markdown table.
pub fn in_turns(other: &Path, runs: usize, only: &str) -> anyhow::Result<String> {
    let this = std::env::current_exe()?;
    let mut table = String::from(HEADER);
    for subject in subjects().iter().filter(|subject| subject.name.contains(only)) {
        let (mut others, mut ours) = (Vec::new(), Vec::new());
        for _ in 0..runs {
            others.push(measure(other, subject.name)?);
            ours.push(measure(&this, subject.name)?);
        }
        let (others, ours) = (medians(&others), medians(&ours));
        ensure!(others.len() == ours.len(), "{} makes other measurements", other.display());
        for (other, our) in others.iter().zip(&ours) {
            let Row { phase, connections, cpu } = our;
            writeln!(
                table,
                "| {} | {phase} | {connections} | {:.1} | {cpu:.1} | {:.2} | {:.2} | {:.2} |",
                subject.name,
                other.cpu,
                per_baseline(other, &others),
                per_baseline(our, &ours),
                cpu / other.cpu,
            )?;
        }
    }
    Ok(table)
}

/// Runs a build once for a subject.
fn measure(build: &Path, subject: &str) -> anyhow::Result<Vec<Row>> {
    let mut command = Command::new(build);
    command.args(["--bench", "--runs", "1", subject]).stderr(Stdio::inherit());
    let output = command.output().with_context(|| format!("cannot start {}", build.display()))?;
    ensure!(output.status.success(), "{} failed", build.display());
    Ok(String::from_utf8(output.stdout)?.lines().filter_map(Row::parse).collect())
}

/// The median of each row over all runs.
fn medians(runs: &[Vec<Row>]) -> Vec<Row> {
    let with_median = |(index, row): (usize, &Row)| Row {
        phase: row.phase.clone(),
        connections: row.connections,
        cpu: median(runs.iter().map(|run| run[index].cpu).collect()),
    };
    runs.iter().take(1).flatten().enumerate().map(with_median).collect()
}

/// CPU time of a row as a multiple of its baseline, which is the first row with the same number of connections.
fn per_baseline(row: &Row, rows: &[Row]) -> f64 {
    let baseline = rows.iter().find(|baseline| baseline.connections == row.connections).unwrap_or(row);
    row.cpu / baseline.cpu
}
