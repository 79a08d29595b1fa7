//! Formats the state of a cluster as colored text. Pure.

use std::fmt::Write as _;

use clap::builder::styling::{AnsiColor, Style};
use multigres_crds::v1alpha1::{BackupStatus, DrillStatus, Truth};
use multigres_webhooks::rules::text::count;

use super::moves::{Moves, second};
use super::tree::{Database, Part, PodState, Role, ShardState, Tree};
use crate::cli::ctl::pods::rollout_progress;
use crate::status::progress::{bar, import_bar};
use crate::status::space::in_words;

const GOOD: Style = AnsiColor::Green.on_default();
const BAD: Style = AnsiColor::Red.on_default();
const DOUBTFUL: Style = AnsiColor::Yellow.on_default();

/// Spaces between two columns.
const GAP: usize = 2;

/// A line: a title, its state, and further columns.
struct Row {
    depth: usize,
    title: String,
    style: Style,
    columns: Vec<String>,
}

impl Row {
    fn new(depth: usize, title: impl Into<String>, truth: Truth, state: String) -> Self {
        let style = match truth {
            Truth::True => GOOD,
            Truth::False => BAD,
            Truth::Unknown => DOUBTFUL,
        };
        Self { depth, title: title.into(), style, columns: vec![state] }
    }

    /// Width of the title with its indentation.
    fn width(&self) -> usize {
        2 * self.depth + self.title.chars().count()
    }
}

/// The tree as lines, with colors.
pub fn of(tree: &Tree) -> String {
    let mut text = heading(tree);
    if tree.hibernated {
        return text + "  hibernated: no pod runs, and the data is kept\n";
    }
    // Writing to a string cannot fail.
    for row in table(&rows(tree)) {
        let _ = writeln!(text, "{row}");
    }
    for reason in &tree.hidden {
        let _ = writeln!(text, "{DOUBTFUL}not shown{DOUBTFUL:#}: {reason}");
    }
    text
}

fn heading(tree: &Tree) -> String {
    let Tree { namespace, name, problems, .. } = tree;
    let (style, state) = match &problems[..] {
        [] => (GOOD, "no problems".to_owned()),
        [_] => (BAD, "1 problem".to_owned()),
        all => (BAD, format!("{} problems", all.len())),
    };
    let mut text = format!("MultigresCluster {namespace}/{name}: {style}{state}{style:#}\n");
    for problem in problems {
        let _ = writeln!(text, "  {BAD}{}{BAD:#}: {}", problem.reason, problem.message);
    }
    if let Some(rollout) = &tree.rollout {
        let _ = writeln!(text, "  rollout: {}", rollout_progress(rollout));
    }
    if let Some(waiting) = &tree.waiting {
        let _ = writeln!(text, "  {waiting}");
    }
    text
}

fn rows(tree: &Tree) -> Vec<Row> {
    let mut rows = part("topology server", &tree.topology_server);
    rows.extend(tree.admin.iter().flat_map(|admin| part("admin server", admin)));
    rows.extend(tree.orchestrator.iter().flat_map(|orchestrator| part("orchestrator", orchestrator)));
    for cell in &tree.cells {
        if !cell.has_no_gateway || !cell.gateways.is_empty() {
            let state = format!("gateway {}", availability(cell.gateway_available));
            rows.push(Row::new(0, format!("cell {}", cell.name), cell.gateway_available, state));
        } else if cell.topology_server.is_some() {
            rows.push(Row::new(0, format!("cell {}", cell.name), Truth::True, "needs no gateway".to_owned()));
        }
        rows.extend(cell.gateways.iter().map(|pod| pod_row(1, pod)));
        let etcd = cell.topology_server.iter().flat_map(|etcd| part("topology server", etcd));
        rows.extend(etcd.map(|row| Row { depth: row.depth + 1, ..row }));
    }
    rows.extend(tree.databases.iter().flat_map(database));
    rows
}

fn part(title: &str, part: &Part) -> Vec<Row> {
    if part.is_left_out && part.pods.is_empty() {
        return Vec::new();
    }
    let state = availability(part.available).to_owned();
    let pods = part.pods.iter().map(|pod| pod_row(1, pod));
    std::iter::once(Row::new(0, title, part.available, state)).chain(pods).collect()
}

fn availability(truth: Truth) -> &'static str {
    match truth {
        Truth::True => "available",
        Truth::False => "not available",
        Truth::Unknown => "not known to be available",
    }
}

fn writes(truth: Truth) -> &'static str {
    match truth {
        Truth::True => "takes writes",
        Truth::False => "takes no writes",
        Truth::Unknown => "not known to take writes",
    }
}

fn database(database: &Database) -> Vec<Row> {
    let status = &database.status;
    let (ready, desired) = (status.ready_instances, status.desired_instances);
    let state = format!("{}, {ready} of {desired} instances ready", writes(status.serving_writes));
    let mut rows = vec![Row::new(0, format!("database {}", database.name), status.serving_writes, state)];
    let plain =
        |title: &str, text: String| Row { style: Style::new(), ..Row::new(1, title, Truth::Unknown, text) };
    rows.extend(status.backup.as_ref().map(|backup| plain("backups", backups(backup))));
    for version in &status.data_versions {
        let standing = version.standing.map_or("serves", |it| {
            if it == multigres_crds::v1alpha1::Standing::Next { "is being built" } else { "is kept" }
        });
        let origin = version.origin.as_ref().map_or_default(|origin| format!(". {}", origin.trim_end()));
        rows.push(plain(&format!("dataVersion {}", version.number), format!("{standing}{origin}")));
    }
    let Moves { last_failover, last_switchover } = &database.moves;
    for (title, last) in [("last failover", last_failover), ("last switchover", last_switchover)] {
        rows.extend(last.as_ref().map(|last| plain(title, format!("{}: {}", last.time, last.message))));
    }
    rows.extend(database.shards.iter().flat_map(shard));
    rows
}

fn backups(backup: &BackupStatus) -> String {
    let mut parts = vec![format!("{} kept", backup.count)];
    let times = [
        ("last", &backup.last_successful),
        ("last failure", &backup.last_failed),
        ("restorable since", &backup.earliest_recoverable),
        ("next", &backup.next_scheduled),
    ];
    let told = times.into_iter().filter_map(|(what, time)| Some((what, time.as_ref()?)));
    parts.extend(told.map(|(what, time)| format!("{what} {}", second(time.0))));
    parts.extend(backup.recoverable.iter().filter_map(|range| {
        Some(format!("restorable from {} to {}", second(range.from.0), second(range.until.as_ref()?.0)))
    }));
    parts.extend(backup.last_drill.as_ref().map(|DrillStatus { time, result, .. }| {
        format!("restore test {} {}", result.as_str().to_lowercase(), second(time.0))
    }));
    parts.extend(
        backup.kept_volumes.iter().map(|kept| {
            format!("PVC {} is kept{}", kept.claim, if kept.returned { "" } else { " but away" })
        }),
    );
    parts.join(", ")
}

fn shard(shard: &ShardState) -> Vec<Row> {
    let title = format!("shard {}/{}", shard.table_group, shard.shard);
    let state = shard.next_data_version.map_or_else(
        || writes(shard.serving_writes).to_owned(),
        |version| format!("of dataVersion {version}, without clients"),
    );
    let instances = shard.instances.iter().map(|pod| {
        let mut row = pod_row(2, pod);
        row.columns.extend(shard.volumes.get(&pod.name).map(|volume| format!("volume {}", in_words(volume))));
        row
    });
    let gateways = shard.gateways.iter().map(|pod| row_as(2, pod, "gateway"));
    let orchestrators = shard.orchestrators.iter().map(|pod| row_as(2, pod, "orchestrator"));
    let copies = shard
        .copies
        .iter()
        .map(|(pod, progress)| Row::new(2, format!("copy to {pod}"), Truth::Unknown, bar(progress)));
    let import = shard
        .import
        .iter()
        .map(|import| Row::new(2, "import".to_owned(), Truth::Unknown, import_bar(import)));
    let pods = instances.chain(copies).chain(import).chain(gateways).chain(orchestrators);
    std::iter::once(Row::new(1, title, shard.serving_writes, state)).chain(pods).collect()
}

fn pod_row(depth: usize, pod: &PodState) -> Row {
    let role = match pod.role {
        Some(Role::Primary) => "primary",
        Some(Role::Standby) => "standby",
        None => "",
    };
    row_as(depth, pod, role)
}

fn row_as(depth: usize, pod: &PodState, role: &str) -> Row {
    let joined = match pod.joined {
        Some(true) => "joined",
        Some(false) => "not joined",
        None => "",
    };
    let lag = pod.lag_bytes.map_or_default(lag);
    let restarts = if pod.restarts > 0 { count(pod.restarts, "restart") } else { String::new() };
    let image = pod.image.as_deref().and_then(|image| image.rsplit('/').next()).unwrap_or_default();
    let is_ready = Truth::from(pod.state == "ready");
    let mut row = Row::new(depth, pod.name.as_str(), is_ready, pod.state.clone());
    row.columns.extend([role.to_owned(), joined.to_owned(), lag, restarts, image.to_owned()]);
    row
}

fn lag(bytes: u64) -> String {
    match bytes {
        0 => "no lag".to_owned(),
        1..1_048_576 => format!("lag {} KiB", bytes.div_ceil(1 << 10)),
        _ => format!("lag {} MiB", bytes >> 20),
    }
}

/// Aligns the columns. The last one of each line may be of any length.
fn table(rows: &[Row]) -> Vec<String> {
    let first = rows.iter().map(Row::width).max().unwrap_or_default();
    let width = |column: usize| {
        let aligned = rows.iter().filter(|row| column + 1 < row.columns.len());
        aligned.map(|row| row.columns[column].chars().count()).max().unwrap_or_default()
    };
    let columns = rows.iter().map(|row| row.columns.len()).max().unwrap_or_default();
    let widths: Vec<usize> = (0..columns).map(width).collect();
    rows.iter().map(|row| line(row, first, &widths)).collect()
}

/// A line without spaces at its end. `first` is the width of the titles, `widths` are those of the columns.
fn line(row: &Row, first: usize, widths: &[usize]) -> String {
    let mut line = " ".repeat(2 * row.depth) + &row.title;
    let mut gap = first - row.width() + GAP;
    for (column, (cell, width)) in row.columns.iter().zip(widths).enumerate() {
        let room = if *width > 0 { width + GAP } else { 0 };
        if cell.is_empty() {
            gap += room;
            continue;
        }
        let style = if column == 0 { row.style } else { Style::new() };
        let _ = write!(line, "{:gap$}{style}{cell}{style:#}", "");
        gap = room.saturating_sub(cell.chars().count());
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lag_is_shown_with_a_unit() {
        for (bytes, expected) in
            [(0, "no lag"), (1, "lag 1 KiB"), (2048, "lag 2 KiB"), (5 << 20, "lag 5 MiB")]
        {
            assert_eq!(lag(bytes), expected);
        }
    }

    #[test]
    fn only_columns_of_pods_are_aligned() {
        let row = |depth, title: &str, columns: &[&str]| Row {
            depth,
            title: title.to_owned(),
            style: GOOD,
            columns: columns.iter().map(|column| (*column).to_owned()).collect(),
        };
        let rows = [
            row(0, "cell", &["a long text about the whole cell"]),
            row(1, "pod-0", &["ready", "primary", "", "image"]),
            row(1, "pod-10", &["terminating", "", "", "image"]),
        ];
        let lines: Vec<String> =
            table(&rows).iter().map(|line| anstream::adapter::strip_str(line).to_string()).collect();
        assert_eq!(
            lines,
            [
                "cell      a long text about the whole cell",
                "  pod-0   ready        primary  image",
                "  pod-10  terminating           image",
            ]
        );
    }
}
