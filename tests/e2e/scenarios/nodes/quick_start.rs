//! The manifest of the README on three workers, which have only volumes of their own.

use std::time::Duration;

use anyhow::{Context, ensure};
use kube::ResourceExt;
use testbed::NodeFault;

use super::faults::{Fault, make_primary, worker_of, worker_of_primary};
use super::{CLIENTS, WORKERS, layouts, survives};
use crate::bench::Bench;
use crate::cluster::{Cluster, Manifest};
use crate::history::Clients;
use crate::scenarios::backups::backed_up;
use crate::scenarios::failover::primary;
use crate::scenarios::repository::server;
use crate::scenarios::restore::archive;

/// Prints a checksum and the number of the rows that the clients have written.
const ROWS: &str = r#"rows=$(PGPASSWORD=$(cat "$POSTGRES_PASSWORD_FILE") pg_dump --data-only --exclude-table=journal "$0" | grep '^[0-9]' | sort)
    echo "$rows" | md5sum; echo "$rows" | wc -l"#;

/// The first worker that dies has both the primary and the repository.
pub async fn the_quick_start_survives_each_node(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, clients) = layouts::quick_start(bench).await?;
    let (first, seen) = (worker_of(&bench.node, &server(&cluster).await?)?, cluster.ready().await?);
    let neighbor = seen.pods.iter().find(|pod| worker_of(&bench.node, pod).is_ok_and(|own| own == first));
    make_primary(&cluster, &neighbor.context("no instance shares its node")?.name_any()).await?;
    clients.until_steady(&CLIENTS).await?;

    // Each node that had the primary gets it back, so the distances name all three.
    ensure!(worker_of_primary(&bench.node, &cluster).await? == first);
    let kills = WORKERS.map(|distance| (Fault::Node(NodeFault::Killed), distance, Duration::ZERO));
    survives(bench, &cluster, &clients, &[&kills[..], &[(Fault::Drains, 0, Duration::ZERO)]].concat())
        .await?;
    all_rows_are_restored(bench, &cluster, clients).await
}

/// Ends the clients, and restores their rows into a single instance.
pub async fn all_rows_are_restored(bench: &Bench, cluster: &Cluster, clients: Clients) -> anyhow::Result<()> {
    drop(clients);
    tokio::time::sleep(Duration::from_secs(3)).await;

    let written = rows(cluster).await?;
    archive(cluster, &primary(cluster).await?).await?;
    backed_up(cluster).await?;
    let short = layouts::short_form()?;
    let text = short
        .text
        .replace("name: demo", "name: copy")
        .replace("instances: 3", "instances: 1\n        restoreFrom: {cluster: demo}");
    let copy =
        Cluster::applied(&bench.node, &bench.report, Manifest { cluster: "copy", text, ..short }).await?;
    let restored = rows(&copy).await?;
    ensure!(restored == written && !written.trim().ends_with("\n1"), "{restored} instead of {written}");
    let pods = copy
        .kubectl(&[
            "get",
            "pods",
            "-l",
            "multigres.com/cluster=copy",
            "--field-selector=status.phase=Running",
            "-o",
            "name",
        ])
        .await?;
    bench.report.note(&format!("the restore has all rows ({written}), and the pods {pods}"));
    ensure!(pods.lines().count() <= 3, "a single instance has the pods {pods}");
    Ok(())
}

async fn rows(cluster: &Cluster) -> anyhow::Result<String> {
    cluster.exec(&primary(cluster).await?, &["sh", "-ec", ROWS, &cluster.local_url()]).await
}
