//! A whole application, which gets nothing but a connection Secret.

use std::process::Command;

use anyhow::ensure;

use super::checks::{self, INSTALLED, SCRIPTS};
use crate::bench::Bench;
use crate::buckets::serve_buckets;
use crate::cluster::{Cluster, patiently};
use crate::scenarios::direct::owner;
use crate::scenarios::failover::primary;
use crate::scenarios::handover::switch_in_turns;
use crate::scenarios::restore;
use crate::scenarios::rollout::rolled_out;

/// Gitea installs itself, and keeps running through a switchover and a rollout. Then it finds its issues in a restored
/// database.
pub async fn gitea_keeps_its_data(bench: &mut Bench) -> anyhow::Result<()> {
    checks::install(&["gitea"])?;
    let directory = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
    let gitea = |arguments: &[&str]| {
        let mut command = Command::new("sh");
        command.arg(format!("{SCRIPTS}/gitea.sh")).arg(directory.path()).args(arguments);
        command
    };
    let start = || gitea(&["start", &format!("{INSTALLED}/gitea/bin/gitea")]);
    let (cluster, node) = bench.cluster().await?;
    node.exec(start().envs(owner(cluster).await?.keys)).await?;
    // A request may still meet a connection that the handover has ended.
    let add = async |title| patiently(|| async { node.exec(&gitea(&["add", title])).await }).await;
    add("installed").await?;
    switch_in_turns(cluster, 1).await?;
    add("switched").await?;
    let restart = [
        ("primary:\n", "primary:\n            podAnnotations: {a: b}\n"),
        ("replica:\n", "replica:\n            podAnnotations: {a: b}\n"),
        ("replica: {replicas: 1}", "replica: {replicas: 1, podAnnotations: {a: b}}"),
    ];
    cluster.settled().await?;
    Box::pin(rolled_out(cluster, "a rollout under Gitea", &restart)).await?;
    add("rolled").await?;
    node.exec(&gitea(&["stop"])).await?;
    restore::archive(cluster, &primary(cluster).await?).await?;

    let (node, report) = (&bench.node, &bench.report);
    serve_buckets(&node.kubectl(), report).await?;
    let mut restored = Cluster::serving(node, report, restore::manifest("gitea", "")).await?;
    node.exec(start().envs(owner(&mut restored).await?.keys)).await?;
    let titles = node.exec(&gitea(&["titles"])).await?;
    node.exec(&gitea(&["stop"])).await?;
    ensure!(titles.lines().eq(["installed", "rolled", "switched"]), "the issues after the restore: {titles}");
    drop(restored);
    bench.discard_cluster().await
}
