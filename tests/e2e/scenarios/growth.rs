//! Volumes that grow by themselves.

use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use kube::ResourceExt;
use tokio::time::sleep;

use super::failover::primary;
use super::rollout::untouched;
use super::volumes::{FILLER, have_room, use_up_wal};
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::{Cluster, Seen};
use crate::episode::Episode;

pub const NAMESPACE: &str = "growing";
/// Writes 1,200 MiB, 8 of them in each second at most.
const LOAD: &str = "do $$ begin for round in 1..150 loop
    insert into ballast select repeat(md5(i::text), 62) from generate_series(1, 4096) i; commit; perform pg_sleep(1);
    end loop; end $$";
/// Longer than the operator waits for an instance that does not start.
const FULL: Duration = Duration::from_secs(90);

/// Takes the space that PostgreSQL frees, as when a restartpoint removes WAL.
async fn keep_full(cluster: &Cluster, pods: &[String]) {
    loop {
        sleep(Duration::from_secs(2)).await;
        for pod in pods {
            drop(cluster.exec(pod, &["sh", "-c", "cat /dev/zero >>/data/filler"]).await);
        }
    }
}

/// A client writes three times their first size. Then all volumes fill up at their limit, until that is raised.
pub async fn volumes_grow_before_they_fill(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let mut manifest = two_cells().within(NAMESPACE);
    manifest.text = manifest.text.replace("{storage: 1000Mi}}", "{storage: 400Mi}}, growUpTo: 2Gi");
    let mut cluster = Cluster::online(&bench.node, &bench.report, manifest).await?;
    let (before, leader) = (cluster.see().await?, primary(&cluster).await?);
    let episode = Episode::begin(&cluster, "three times the first size is written").disrupting_none();
    cluster.local_sql(&leader, "create table ballast (filler text)").await?;
    cluster.local_sql(&leader, LOAD).await?;
    cluster.local_sql(&leader, "select 1 / (pg_relation_size('ballast') >= 1200 << 20)::int").await?;
    episode.end(&cluster).await?;
    ensure!(cluster.journal.record().failures.is_empty(), "statements have failed");
    let sizes = "jsonpath={.items[*].spec.volumeClaimTemplates[0].spec.resources.requests.storage}";
    let sizes =
        cluster.show(&["get", "statefulsets", "-l", multigres_crds::labels::POOL, "-o", sizes]).await?;
    ensure!(!sizes.contains("400Mi"), "new volumes would be too small: {sizes}");

    let episode = Episode::begin(&cluster, "all volumes full").disrupting_all();
    let limit = cluster
        .see()
        .await?
        .shard_status()
        .grown_volumes
        .into_values()
        .next()
        .context("no size")?
        .0
        .to_string();
    let at_limit = format!("growUpTo: {limit}");
    cluster.change(&[("growUpTo: 2Gi", &at_limit)]).await?;
    have_room(&cluster, &limit).await?;
    let pods: Vec<String> = cluster.settled().await?.pods.iter().map(ResourceExt::name_any).collect();
    for pod in &pods {
        cluster.exec(pod, &["sh", "-c", FILLER]).await?;
    }
    let is_named = |seen: &Seen| {
        let stalled = seen.condition("Stalled").unwrap_or_default();
        stalled.1 == "VolumeFull"
            && pods.iter().all(|pod| stalled.2.contains(pod))
            && seen.is("VolumeFilling", "True")
    };
    let stays = async {
        cluster.until("the status names the volumes", is_named).await?;
        let began = Instant::now();
        while began.elapsed() < FULL {
            sleep(Duration::from_secs(5)).await;
            let seen = cluster.see().await?;
            ensure!(untouched(&before, &seen, false).is_empty(), "a pod was replaced");
            ensure!(seen.shard_reports("VolumeFull"), "the status no longer names a full volume");
        }
        // A volume that was measured just after a restartpoint had room, and is measured again a minute later.
        cluster.within(FULL, "the status still names the volumes", is_named).await.map(drop)
    };
    tokio::select! {
        stayed = stays => stayed?,
        () = use_up_wal(&cluster, &leader) => {}
        () = keep_full(&cluster, &pods) => {}
    }
    cluster.change(&[(&at_limit, "growUpTo: 2900Mi")]).await?;
    have_room(&cluster, "2900Mi").await?;
    // A pooler that refuses queries after the outage would keep its last measurement.
    let are_measured = |seen: &Seen| {
        let volumes = seen.shard_status().volumes;
        volumes.len() == pods.len() && volumes.values().all(|volume| volume.used_percent < 100)
    };
    cluster.until("each grown volume is measured", are_measured).await?;
    episode.end(&cluster).await?;
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
}
