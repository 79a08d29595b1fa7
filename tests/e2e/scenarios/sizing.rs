//! The effect of automatic sizing, measured with pgbench.

use anyhow::{Context, ensure};

use super::failover::primary;
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::{Cluster, Manifest};

/// Namespaces of the clusters without and with automatic sizing.
pub const NAMESPACES: [&str; 2] = ["sizing-none", "sizing-auto"];
const SIZINGS: [&str; 2] = ["None", "Auto"];

/// Size of the data in units of 15 MB. It fits into the shared buffers of `Auto`, a quarter of 1Gi, but not into 64 MB.
const SCALE: &str = "--scale=12";
/// Loads, and the options of pgbench for them.
const LOADS: [(&str, &str); 2] =
    [("reads", "--builtin=select-only"), ("transactions with three updates", "--builtin=tpcb-like")];
/// Number of runs of each load on each cluster.
const ROUNDS: usize = 3;

/// Two clusters that differ only in their sizing run the same loads in turns, because other work on the machine may
/// change its speed.
pub async fn automatic_sizing_is_measured(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let mut clusters = Vec::new();
    for (sizing, namespace) in SIZINGS.into_iter().zip(NAMESPACES) {
        let cluster = Cluster::online(&bench.node, &bench.report, manifest(sizing, namespace)?).await?;
        cluster.journal.stop();
        cluster.local_pgbench(&primary(&cluster).await?, &["--initialize", SCALE]).await?;
        clusters.push(cluster);
    }
    for (load, option) in LOADS {
        let mut rates = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            for (cluster, rates) in clusters.iter().zip(&mut rates) {
                rates.push(rate(cluster, option).await?);
            }
        }
        let [none, auto] = rates.map(median);
        let ratio = auto / none;
        bench.report.note(&format!("{load}: {none:.0}/s without sizing, {auto:.0}/s with it: {ratio:.2}"));
    }
    drop(clusters);
    for namespace in NAMESPACES {
        delete_namespace(&bench.node, namespace).await?;
    }
    Ok(())
}

/// The first cell of the sample, with 1Gi of memory for PostgreSQL and volumes on the disk. Two whole samples would
/// leave pgbench little CPU time on a small node.
fn manifest(sizing: &str, namespace: &'static str) -> anyhow::Result<Manifest> {
    let mut manifest = two_cells().within(namespace);
    let (first_pools, _) = manifest.text.split_once("        - cell: us-west-2").context("no second cell")?;
    manifest.text = first_pools.split_inclusive('\n').filter(|line| !line.contains("us-west-2")).collect();
    let settings = format!("\n  databases:\n    postgresql: {{sizing: {sizing}}}\n");
    for (from, to) in [
        ("\n  databases:\n", settings.as_str()),
        ("{cpu: 20m, memory: 64Mi}}", "{cpu: 20m, memory: 64Mi}, limits: {memory: 1Gi}}"),
        (
            "storageClassName: limited, resources: {requests: {storage: 1000Mi}}",
            "resources: {requests: {storage: 10Gi}}",
        ),
    ] {
        ensure!(manifest.text.contains(from), "{from:?} is not in the manifest");
        manifest.text = manifest.text.replace(from, to);
    }
    Ok(manifest)
}

/// Transactions per second of the primary.
async fn rate(cluster: &Cluster, load: &str) -> anyhow::Result<f64> {
    let options = [load, "--client=4", "--jobs=2", "--time=30"];
    cluster.rate(&primary(cluster).await?, &cluster.local_url(), &options).await
}

pub fn median(mut rates: Vec<f64>) -> f64 {
    rates.sort_by(f64::total_cmp);
    rates[rates.len() / 2]
}
