//! A benchmark of the start and the CPU time of the README's cluster. `make upgrade` runs it on an earlier commit.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::ListParams;
use multigres_crds::labels;
use tokio::process::Command;
use tokio::time::sleep;

use super::nodes::short_form;
use super::sizing::median;
use crate::bench::{Bench, delete_namespace};
use crate::cluster::{Cluster, create_namespace};
use crate::soak;

/// Time for which a cluster is measured, after it has settled for half as long. The watchdog and autovacuum run once in it.
const IDLE: Duration = Duration::from_mins(1);
/// Prints the milliseconds of CPU time of each process of container `$0` with its name, and those of its ended children.
const USED: &str = r#"grep -ls "${0#*://}" /proc/[0-9]*/cgroup | sed 's/cgroup$/stat/' | xargs cat 2>/dev/null | awk '{
    name = $2; sub(/.*\) /, ""); print ($12 + $13) * 10, name; print ($14 + $15) * 10, name " children" }'"#;

type Figures = BTreeMap<String, f64>;

pub async fn idle_clusters_are_compared(bench: &mut Bench) -> anyhow::Result<()> {
    let mut figures = BTreeMap::<String, Vec<f64>>::new();
    for _ in 0..soak::rounds(1) {
        let manifest = short_form()?;
        let namespace = manifest.namespace;
        create_namespace(&bench.node, namespace).await?;
        let cluster = Cluster::applied(&bench.node, &bench.report, manifest).await?;
        cluster.journal.retire();
        for (name, figure) in steps(&cluster).await?.into_iter().chain(millicores(&cluster).await?) {
            figures.entry(name).or_default().push(figure);
        }
        delete_namespace(&bench.node, namespace).await?;
    }
    for (name, runs) in figures {
        bench.report.note(&format!("{name}: {:.1}", median(runs)));
    }
    Ok(())
}

/// The seconds from the creation of a cluster to the end of each step. Kubernetes records them in whole seconds.
async fn steps(cluster: &Cluster) -> anyhow::Result<Figures> {
    let seen = cluster.see().await?.cluster;
    let created = seen.creation_timestamp().context("it was created")?.0;
    let conditions = seen.status.iter().flat_map(|status| &status.conditions);
    let mut ends: Vec<_> =
        conditions.map(|it| ("cluster".to_owned(), it.type_.clone(), it.last_transition_time.0)).collect();
    for pod in cluster.api::<Pod>().list(&ListParams::default()).await? {
        let component = pod.labels().get(labels::COMPONENT).cloned().unwrap_or_default();
        let conditions = pod.status.and_then(|status| status.conditions).unwrap_or_default();
        ends.extend(
            conditions
                .into_iter()
                .filter_map(|it| Some((component.clone(), it.type_, it.last_transition_time?.0))),
        );
    }
    let mut figures =
        Figures::from([("seconds until the first write".to_owned(), cluster.first_write.as_secs_f64())]);
    for (what, step, end) in ends {
        if ["PodScheduled", "Initialized", "Ready"].contains(&step.as_str()) {
            let last = figures.entry(format!("seconds until {what} is {step}")).or_default();
            *last = last.max(end.duration_since(created).as_secs_f64());
        }
    }
    Ok(figures)
}

/// The CPU time of an idle cluster: that of the processes of each name, of the containers of each name, and of all.
async fn millicores(cluster: &Cluster) -> anyhow::Result<Figures> {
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
    let mut figures = Figures::new();
    for (before, began, container, id) in first {
        let after = used(&id).await?;
        let earlier = before.into_iter().map(|(process, time)| (process, -time));
        for (process, time) in earlier.chain(after) {
            for key in [format!("{container} {process}"), container.clone(), "all containers".to_owned()] {
                *figures.entry(format!("millicores of {key}")).or_default() +=
                    time / began.elapsed().as_secs_f64();
            }
        }
    }
    figures.retain(|_, rate| *rate >= 0.1);
    Ok(figures)
}

/// This runs outside of the nodes, because none of them sees the processes of another.
async fn used(container: &str) -> anyhow::Result<Vec<(String, f64)>> {
    let output = Command::new("sh").args(["-c", USED, container]).output().await?;
    let lines = String::from_utf8(output.stdout)?;
    ensure!(!lines.is_empty(), "container {container} has ended");
    let times = lines.lines().filter_map(|line| line.split_once(' '));
    times.map(|(time, process)| Ok((process.to_owned(), time.parse()?))).collect()
}
