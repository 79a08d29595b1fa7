//! A cluster is closed and safe without any option. `ports.rs` tries its ports.

use std::time::Duration;

use anyhow::{Context, ensure};
use multigres_crds::labels;
use tokio::time::{sleep, timeout};

use crate::bench::Bench;
use crate::cluster::{Cluster, POSTGRES_LOG};

/// Time within which the API server's caches know a change.
const CACHED: Duration = Duration::from_secs(20);

/// Sets a password through a gateway: with success, with an error of PostgreSQL, and with one of the gateway's parser.
pub async fn no_password_is_logged(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let seen = cluster.see().await?;
    let (pod, primary) = seen.standby().zip(seen.primary()).context("the shard is not whole")?;
    let create = "create role discreet password 'hunter2'";
    cluster.psql(&pod, create).await?;
    for failing in [create, "alter role discreet password hunter2"] {
        ensure!(cluster.psql(&pod, failing).await.is_err(), "{failing} has succeeded");
    }
    cluster.psql(&pod, "drop role discreet").await?;
    let selector = format!("--selector={}={}", labels::CLUSTER, cluster.manifest.cluster);
    let mut logs = cluster.kubectl(&["logs", &selector, "--all-containers", "--tail=-1"]).await?;
    logs += &cluster.shell_beside_postgres(primary, &format!("cat {POSTGRES_LOG}")).await?;
    let leak = logs.lines().find(|line| line.contains("hunter2"));
    ensure!(leak.is_none(), "a password is logged: {leak:?}");
    for kept in ["create role discreet password [hidden]", "query execution failed"] {
        ensure!(logs.contains(kept), "no log has {kept:?}");
    }
    Ok(())
}

/// `deletionProtection` covers the namespace and the volumes.
pub async fn protection_covers_the_surroundings(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let claim = format!("data-{}", cluster.see().await?.primary().context("nobody leads")?);
    let protected = ("\nspec:\n", "\nspec:\n  deletionProtection: true\n");
    cluster.change(&[protected]).await?;
    let mut open = Vec::new();
    for object in [["namespace", cluster.manifest.namespace], ["pvc", &claim]] {
        match timeout(CACHED, refusal(cluster, object)).await {
            Ok(refusal) => ensure!(refusal.contains("deletionProtection"), "{refusal}"),
            Err(_) => open.push(object.join("/")),
        }
    }
    cluster.change(&[(protected.1, protected.0)]).await?;
    ensure!(open.is_empty(), "{open:?} can be deleted");
    cluster.settled().await.map(drop)
}

/// Waits until the API server refuses to delete an object, and returns its words.
async fn refusal(cluster: &Cluster, [kind, name]: [&str; 2]) -> String {
    loop {
        match cluster.kubectl(&["delete", kind, name, "--dry-run=server"]).await {
            Ok(_) => sleep(Duration::from_millis(500)).await,
            Err(refusal) => return format!("{refusal:#}"),
        }
    }
}
