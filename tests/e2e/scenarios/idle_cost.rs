//! A benchmark of the start and the CPU time of idle clusters. The long form with revision 7 takes turns with the same with the newest
//! revision, and with the short form.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use multigres_crds::revision::{NEWEST, REVISION_7};
use tokio::process::Command;
use tokio::time::sleep;

use super::nodes::{long_form, short_form};
use super::sizing::median;
use crate::bench::{Bench, delete_namespace};
use crate::cluster::{Cluster, Manifest, create_namespace};
use crate::soak;

/// Time for which a cluster is measured, after it has settled for half as long. The watchdog and autovacuum run once in it.
const IDLE: Duration = Duration::from_mins(1);
/// Prints the milliseconds of CPU time of the processes of container `$0`, with those of their ended children.
const USED: &str = r#"grep -ls "${0#*://}" /proc/[0-9]*/cgroup | sed 's/cgroup$/stat/' | xargs cat 2>/dev/null |
    awk '{ sub(/.*\) /, ""); ticks += $12 + $13 + $14 + $15 } END { print NR ? ticks * 10 : -1 }'"#;

pub async fn idle_clusters_are_compared(bench: &mut Bench) -> anyhow::Result<()> {
    let mut figures = BTreeMap::<String, [Vec<f64>; 3]>::new();
    for _ in 0..soak::rounds(1) {
        let mut older = long_form()?;
        older.text =
            older.text.replacen("\nspec:\n", &format!("\nspec:\n  workloadRevision: {REVISION_7}\n"), 1);
        for (turn, manifest) in [older, long_form()?, short_form()?].into_iter().enumerate() {
            let namespace = manifest.namespace;
            for (name, figure) in measure(bench, manifest).await? {
                figures.entry(name).or_default()[turn].push(figure);
            }
            delete_namespace(&bench.node, namespace).await?;
        }
    }
    for (name, runs) in figures {
        let [old, new, short] = runs.map(|runs| if runs.is_empty() { 0.0 } else { median(runs) });
        bench.report.note(&format!(
            "{name}: {old:.1} with revision 7, {new:.1} with {NEWEST}, {short:.1} in the short form"
        ));
    }
    Ok(())
}

/// The seconds until a cluster is Ready, and the millicores of the containers of each name, and of all.
async fn measure(bench: &Bench, manifest: Manifest) -> anyhow::Result<BTreeMap<String, f64>> {
    create_namespace(&bench.node, manifest.namespace).await?;
    let began = Instant::now();
    let cluster = Cluster::applied_directly(&bench.node, &bench.report, manifest).await?;
    let mut figures = BTreeMap::from([("seconds until Ready".to_owned(), began.elapsed().as_secs_f64())]);
    cluster.journal.retire();
    sleep(IDLE / 2).await;
    let mut first = Vec::new();
    for pod in cluster.api::<Pod>().list(&ListParams::default()).await? {
        let status = pod.status.unwrap_or_default();
        let mut containers = status.container_statuses.unwrap_or_default();
        containers.extend(status.init_container_statuses.unwrap_or_default());
        containers.retain(|container| container.state.as_ref().is_some_and(|state| state.running.is_some()));
        for container in containers {
            let id = container.container_id.context("a running container has an id")?;
            first.push((used(&id).await?, Instant::now(), container.name, id));
        }
    }
    sleep(IDLE).await;
    for (before, began, name, id) in first {
        let rate = (used(&id).await? - before) / began.elapsed().as_secs_f64();
        for key in [name, "all containers".to_owned()] {
            *figures.entry(key).or_default() += rate;
        }
    }
    Ok(figures)
}

/// This runs outside of the nodes, because none of them sees the processes of another.
async fn used(container: &str) -> anyhow::Result<f64> {
    let output = Command::new("sh").args(["-c", USED, container]).output().await?;
    let milliseconds: f64 = String::from_utf8(output.stdout)?.trim().parse()?;
    ensure!(milliseconds >= 0.0, "container {container} has ended");
    Ok(milliseconds)
}
