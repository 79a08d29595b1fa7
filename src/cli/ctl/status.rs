//! `status`: shows clusters as trees, with problems first.

mod lag;
mod moves;
mod objects;
mod problems;
mod text;
mod tree;

use std::io::{self, Write};
use std::process::ExitCode;
use std::time::Duration;

use clap::ValueEnum;
use futures::{FutureExt, Stream, StreamExt, stream};
use k8s_openapi::api::core::v1::Pod;
use kube::runtime::{WatchStreamExt, watcher};
use multigres_crds::labels;
use multigres_crds::v1alpha1::{MultiShard, MultigresCluster};
use multigres_webhooks::report::quote;
use tokio::time::sleep;

use self::tree::Tree;
use super::session::Session;
use crate::cli::Exit;

/// Show the problems, components, databases and pods of clusters
///
/// If there is a single cluster, and you may execute commands in pods, each standby has its lag: the WAL of the primary
/// that it has not applied yet. Failovers and switchovers are shown for as long as the API server keeps Events, one hour by default.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Name of a cluster. Default: all clusters of the namespace
    name: Option<String>,
    /// Show the clusters of all namespaces
    #[arg(short = 'A', long, conflicts_with = "name")]
    all_namespaces: bool,
    /// Keep running, and show the state again whenever it changes
    #[arg(short, long)]
    watch: bool,
    /// Output format
    #[arg(short, long, value_enum, default_value = "text")]
    output: StatusFormat,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum StatusFormat {
    /// For people
    Text,
    /// One object for a named cluster, otherwise a list
    Json,
}

/// Time for which changes are collected before the state is shown again.
const PAUSE: Duration = Duration::from_millis(500);
/// Time after which the server ends a watch. A broken connection is detected 5 s later.
const WATCH_SECONDS: u32 = 30;
/// Clears a terminal. It is left out of other output, as colors are.
const CLEAR: &str = "\u{1b}[H\u{1b}[2J";

/// Shows the state once, or until the user ends the command.
pub async fn run(session: &Session, args: &Args) -> Exit {
    let session = &if args.all_namespaces { session.in_all_namespaces() } else { session.clone() };
    let mut shown = show(session, args, None).await?;
    if args.watch {
        let mut changes = std::pin::pin!(changes(session));
        while changes.next().await.is_some() {
            sleep(PAUSE).await;
            while let Some(Some(())) = changes.next().now_or_never() {}
            shown = show(session, args, Some(&shown)).await?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// The current state of one cluster, without colors.
pub async fn plain(session: &Session, name: &str) -> anyhow::Result<String> {
    let objects = objects::read(session, Some(name)).await?;
    let text: String = objects.iter().map(|objects| text::of(&Tree::new(objects))).collect();
    Ok(anstream::adapter::strip_str(&text).to_string())
}

/// Shows the current state, unless it equals the previous one. Returns the text.
async fn show(session: &Session, args: &Args, before: Option<&str>) -> anyhow::Result<String> {
    let name = args.name.as_deref();
    let trees: Vec<Tree> = objects::read(session, name).await?.iter().map(Tree::new).collect();
    let text = match (args.output, &trees[..]) {
        (StatusFormat::Text, trees) => trees.iter().map(text::of).collect::<Vec<_>>().join("\n"),
        (StatusFormat::Json, [tree]) if name.is_some() => serde_json::to_string_pretty(tree)? + "\n",
        (StatusFormat::Json, trees) => serde_json::to_string_pretty(trees)? + "\n",
    };
    if before != Some(text.as_str()) {
        if trees.is_empty() {
            let place = if args.all_namespaces {
                "any namespace".to_owned()
            } else {
                format!("namespace {}", quote(&session.namespace))
            };
            eprintln!("there is no MultigresCluster in {place}");
        }
        let clear = if args.watch && args.output == StatusFormat::Text { CLEAR } else { "" };
        print(&[clear, &text])?;
    }
    Ok(text)
}

fn print(parts: &[&str]) -> io::Result<()> {
    let mut out = anstream::stdout().lock();
    parts.iter().try_for_each(|part| out.write_all(part.as_bytes()))?;
    out.flush()
}

/// An item for each change. Errors are items too, because the next call shows if the API server is unreachable.
fn changes(session: &Session) -> impl Stream<Item = ()> {
    let config = || watcher::Config::default().timeout(WATCH_SECONDS);
    let clusters = watcher(session.watched::<MultigresCluster>(), config()).default_backoff().map(drop);
    let shards = watcher(session.watched::<MultiShard>(), config()).default_backoff().map(drop);
    let pods =
        watcher(session.watched::<Pod>(), config().labels(labels::CLUSTER)).default_backoff().map(drop);
    stream::select(clusters, stream::select(shards, pods))
}

#[cfg(test)]
mod tests;
