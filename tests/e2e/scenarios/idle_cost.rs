//! A benchmark of the CPU time of idle clusters: revision 7 in turns with the newest.

use std::collections::BTreeMap;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use multigres_crds::revision::{NEWEST, REVISION_7};
use tokio::time::sleep;

use super::handover::NAMESPACE;
use super::sizing::median;
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::Cluster;
use crate::soak;

/// Time for which a cluster settles, and then for which it is measured. The watchdog and autovacuum run once in it.
const IDLE: Duration = Duration::from_mins(1);
/// Prints the milliseconds of CPU time of the processes of container `$0`, with those of their ended children.
const USED: &str = r#"grep -ls "${0#*://}" /proc/[0-9]*/cgroup | sed 's/cgroup$/stat/' | xargs cat 2>/dev/null |
    awk '{ sub(/.*\) /, ""); ticks += $12 + $13 + $14 + $15 } END { print ticks * 10 }'"#;

pub async fn idle_clusters_are_compared(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let mut figures = BTreeMap::<String, [Vec<f64>; 2]>::new();
    for _ in 0..soak::rounds(1) {
        for (turn, revision) in [REVISION_7, NEWEST].into_iter().enumerate() {
            for (name, millicores) in measure(bench, revision).await? {
                figures.entry(name).or_default()[turn].push(millicores);
            }
            delete_namespace(&bench.node, NAMESPACE).await?;
        }
    }
    for (name, runs) in figures {
        let [old, new] = runs.map(median);
        bench.report.note(&format!(
            "{name}: {old:.1} millicores with revision 7, {new:.1} with {NEWEST}: {:.2}",
            new / old
        ));
    }
    Ok(())
}

/// The millicores of the containers of each name, and of all.
async fn measure(bench: &Bench, revision: i32) -> anyhow::Result<BTreeMap<String, f64>> {
    let mut manifest = two_cells().within(NAMESPACE);
    manifest.text =
        manifest.text.replacen("\nspec:\n", &format!("\nspec:\n  workloadRevision: {revision}\n"), 1);
    let cluster = Cluster::online(&bench.node, &bench.report, manifest).await?;
    cluster.journal.retire();
    sleep(IDLE).await;
    let mut first = Vec::new();
    for pod in cluster.api::<Pod>().list(&ListParams::default()).await? {
        let status = pod.status.unwrap_or_default();
        let mut containers = status.container_statuses.unwrap_or_default();
        containers.extend(status.init_container_statuses.unwrap_or_default());
        containers.retain(|container| container.state.as_ref().is_some_and(|state| state.running.is_some()));
        for container in containers {
            let id = container.container_id.context("a running container has an id")?;
            first.push((used(bench, &id).await?, Instant::now(), container.name, id));
        }
    }
    sleep(IDLE).await;
    let mut millicores = BTreeMap::<String, f64>::new();
    for (before, began, name, id) in first {
        let rate = (used(bench, &id).await? - before) / began.elapsed().as_secs_f64();
        for key in [name, "all containers".to_owned()] {
            *millicores.entry(key).or_default() += rate;
        }
    }
    Ok(millicores)
}

async fn used(bench: &Bench, container: &str) -> anyhow::Result<f64> {
    let mut shell = Command::new("sh");
    shell.args(["-c", USED, container]);
    let milliseconds: f64 = bench.node.exec(&shell).await?.trim().parse()?;
    ensure!(milliseconds > 0.0, "container {container} has ended");
    Ok(milliseconds)
}
