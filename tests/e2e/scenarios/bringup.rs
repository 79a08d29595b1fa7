//! The creation of clusters, one after another or several at a time.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::ensure;
use futures::future::join_all;

use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::Cluster;
use crate::soak::{Load, parallel, repeats, table};

/// One namespace for each cluster that is created at the same time.
pub const NAMESPACES: [&str; 4] = ["bringup", "bringup-2", "bringup-3", "bringup-4"];

/// Each cluster is created in a new namespace while all cores are busy, and comes online after one `kubectl apply`.
/// After a failure, the state of the cluster is printed, and the remaining ones are still created.
pub async fn clusters_come_up_without_help(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let (bench, repeats, _load) = (&*bench, repeats(), Load::begin());
    let begun = AtomicUsize::new(0);
    let lane = |namespace: &'static str| {
        let begun = &begun;
        async move {
            let mut runs = Vec::new();
            loop {
                let run = begun.fetch_add(1, Ordering::Relaxed) + 1;
                if run > repeats {
                    return runs;
                }
                let outcome = bring_up(bench, namespace).await;
                bench.report.note(&format!("bring-up {run} of {repeats}: {outcome:?}"));
                runs.push((run, outcome));
            }
        }
    };
    let parallel = parallel(NAMESPACES.len());
    let lanes = NAMESPACES.into_iter().take(parallel).map(lane);
    let runs: BTreeMap<usize, anyhow::Result<Run>> = join_all(lanes).await.into_iter().flatten().collect();
    table(&bench.report, parallel, &rows(&runs));
    let failures: Vec<String> = runs
        .iter()
        .filter_map(|(run, outcome)| Some(format!("bring-up {run}: {:#}", outcome.as_ref().err()?)))
        .collect();
    ensure!(failures.is_empty(), "{} of {repeats} did not come up: {}", failures.len(), failures.join("; "));
    let longest = runs.values().flatten().map(|run| run.took).max().unwrap_or_default();
    bench.report.time(&format!("{repeats} of {repeats} bring-ups; the longest"), longest);
    Ok(())
}

#[derive(Debug)]
struct Run {
    /// Time from the creation until the cluster is Ready.
    took: Duration,
    /// Number of times that orchestrators tried to rewind a new replica.
    rewinds: usize,
}

/// Creates a cluster in a new namespace, and deletes both.
async fn bring_up(bench: &Bench, namespace: &'static str) -> anyhow::Result<Run> {
    let began = Instant::now();
    let cluster = Cluster::online(&bench.node, &bench.report, two_cells().within(namespace)).await;
    let took = began.elapsed();
    let run = match &cluster {
        Ok(cluster) => rewinds(cluster).await.map(|rewinds| Run { took, rewinds }),
        Err(_) => bench.diagnose().await.map(|()| Run { took, rewinds: 0 }),
    };
    let cluster = cluster.map(drop);
    delete_namespace(&bench.node, namespace).await?;
    cluster.and(run)
}

fn rows(runs: &BTreeMap<usize, anyhow::Result<Run>>) -> String {
    let row = |(number, run): (&usize, &anyhow::Result<Run>)| match run {
        Ok(Run { took, rewinds }) => format!("| {number} | {:.1} | {rewinds} |\n", took.as_secs_f64()),
        Err(_) => format!("| {number} | did not come up | |\n"),
    };
    let rows: String = runs.iter().map(row).collect();
    format!("| bring-up | seconds to Ready | rewinds attempted |\n|---|---|---|\n{rows}")
}

/// Number of rewinds in the logs of the orchestrators.
async fn rewinds(cluster: &Cluster) -> anyhow::Result<usize> {
    let logs = ["logs", "-l", "multigres.com/component=multiorch", "--tail=-1"];
    let output = cluster.kubectl(&logs).await?;
    Ok(output.lines().filter(|line| line.contains("attempting pg_rewind")).count())
}
