//! Four ways to lose a primary.

use std::net::IpAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt;
use kube::api::{Api, EvictParams};
use testbed::{Node, Process};
use tokio::time::{sleep, timeout};

use super::restore::archive;
use super::volumes::data_claim;
use crate::bench::Bench;
use crate::cluster::{Cluster, PATIENCE, Seen};
use crate::consensus::Consensus;
use crate::episode::Episode;
use crate::idle::until_served;
use crate::patients::Patients;

/// Asks for a segment as often as PostgreSQL does if its own copy is incomplete. The first answers refer it to that copy.
const RESTORE_WAL: &str =
    "sh -c \"for _ in 1 2 3 4; do /agent/multigres-agent restore-wal 1 \\$0 \\$1 && break; done\"";

pub async fn a_deleted_primary_is_replaced(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let episode = Episode::begin(cluster, "the primary's pod deleted");
    fail_over(cluster).await?;
    episode.end(cluster).await?;
    a_member_can_use_the_archive(cluster).await
}

/// A paused operator neither hands over nor elects. So the pod ends after its wait, and the orchestrators elect a primary.
pub async fn fail_over(cluster: &Cluster) -> anyhow::Result<()> {
    let primary = primary(cluster).await?;
    pause(cluster).await?;
    let mut seen = without_pod(cluster, &primary, another_primary(cluster, &primary)).await?;
    seen.pods.retain(|pod| pod.name_any() != primary);
    cluster.secret_leads_to_primary(&seen).await.context("while the cluster is paused")?;
    set_paused(cluster, "null").await
}

/// Deletes a pod, and keeps it away until a wait has ended. It could otherwise be back before the orchestrators elect.
pub async fn without_pod<T>(
    cluster: &Cluster,
    pod: &str,
    wait: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<T> {
    let machine = cluster.kubectl(&["get", "nodes", "-o", "name"]).await?;
    cluster.show(&["cordon", machine.trim()]).await?;
    let waited = async {
        cluster.show(&["delete", "pod", pod]).await?;
        wait.await
    };
    let waited = waited.await;
    cluster.show(&["uncordon", machine.trim()]).await?;
    waited
}

/// A standby that has voted gets archived WAL only with the consent of its primary. It needs this after a long absence.
async fn a_member_can_use_the_archive(cluster: &Cluster) -> anyhow::Result<()> {
    let seen = cluster.see().await?;
    let (primary, standby) = seen.primary().zip(seen.standby()).context("no primary and standby")?;
    let segment = archive(cluster, primary).await?;
    let fetch = format!("{RESTORE_WAL} {segment} /data/fetched >&2 && test -s /data/fetched");
    cluster.local_sql(&standby, &format!("copy (select where false) to program '{fetch}'")).await?;
    diverged_wal_is_kept(cluster, &standby, &segment).await
}

/// In a directory beside the data, the fetched segment goes beyond a fork at its start.
async fn diverged_wal_is_kept(cluster: &Cluster, pod: &str, segment: &str) -> anyhow::Result<()> {
    let timeline = u32::from_str_radix(&segment[..8], 16)?;
    let fork = format!("{}/{}000028", &segment[8..16], &segment[22..]);
    let script = format!(
        "export MULTIGRES_AGENT_ROOT=/data/diverged; mkdir -p /data/diverged/data/pg_data/pg_wal \
         && cd /data/diverged/data/pg_data && mv /data/fetched pg_wal/{segment} \
         && touch -d @0 postmaster.opts && echo {timeline} {fork} >pg_wal/000000FF.history \
         && {RESTORE_WAL} {segment} cut 2>&1; rm -r /data/diverged"
    );
    let answer = cluster.shell_beside_postgres(pod, &script).await?;
    ensure!(answer.contains("needs a rewind"), "WAL that a rewind needs would be replaced: {answer}");
    Ok(())
}

pub async fn pause(cluster: &Cluster) -> anyhow::Result<()> {
    set_paused(cluster, "true").await?;
    cluster.until("the shard is paused", |seen| seen.shard().is_some_and(|shard| shard.spec.paused)).await?;
    Ok(())
}

pub async fn set_paused(cluster: &Cluster, value: &str) -> anyhow::Result<()> {
    let (name, patch) = (cluster.manifest.cluster, format!(r#"{{"spec":{{"paused":{value}}}}}"#));
    cluster.show(&["patch", "multigrescluster", name, "--type=merge", "-p", &patch]).await.map(drop)
}

/// `kill -9` of the postmaster. The container continues, and either restarts PostgreSQL or leaves the lead to a
/// standby.
pub async fn a_killed_primary_recovers(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let primary = primary(cluster).await?;
    let pod = cluster.api::<Pod>().get(&primary).await?;
    let container = container(&pod, "pgctld")?;
    let killed = postmaster(&node.processes(&container).await?).context("no postmaster")?;
    let episode = Episode::begin(cluster, "the primary's PostgreSQL killed");
    node.signal("KILL", &killed).await?;
    cluster.report.command(&format!("kill -9 {} # the postmaster of {primary}", killed.pid), "");
    let restarted = async {
        while postmaster(&node.processes(&container).await?).is_none_or(|new| new == killed) {
            sleep(Duration::from_millis(100)).await;
        }
        anyhow::Ok(())
    };
    timeout(PATIENCE, restarted).await.context("nobody starts PostgreSQL again")??;
    cluster.report.note("PostgreSQL was started again");
    episode.end(cluster).await
}

/// Writes WAL that no standby has, because the commit does not wait for one.
const OWN_LOG: &str = "set synchronous_commit = local; select count(pg_logical_emit_message(true, 'own', \
                       repeat('x', 1000))) from generate_series(1, 5000)";

/// An isolated primary writes WAL that no other instance has, and its PostgreSQL is killed. When it is reachable
/// again, it follows the new primary on its old volume.
pub async fn a_diverged_primary_follows_the_new_one(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let former = primary(cluster).await?;
    let pod = cluster.api::<Pod>().get(&former).await?;
    let volume = data_volume(cluster, &pod).await?;
    let address: IpAddr =
        pod.status.as_ref().and_then(|status| status.pod_ip.as_ref()).context("no address")?.parse()?;
    let container = container(&pod, "pgctld")?;
    let episode = Episode::begin(cluster, "an isolated primary killed after writing WAL that no standby has");
    node.cut_off(address).await?;
    cluster.report.command(&format!("# {former} is cut off"), "");
    let replaced = async {
        let written = cluster.local_sql(&former, OWN_LOG).await?;
        cluster.report.command(&format!("psql # on {former}: {OWN_LOG}"), &written);
        let killed = postmaster(&node.processes(&container).await?).context("no postmaster")?;
        node.signal("KILL", &killed).await?;
        cluster.report.command(&format!("kill -9 {} # the postmaster of {former}", killed.pid), "");
        another_primary(cluster, &former).await
    };
    let replaced = replaced.await;
    node.reconnect().await?;
    cluster.report.command(&format!("# {former} is reached again"), "");
    let reached = Instant::now();
    replaced?;
    episode.end(cluster).await?;
    cluster.report.time("From reaching a former primary with log of its own to Ready", reached.elapsed());
    let pod = cluster.api::<Pod>().get(&former).await?;
    ensure!(data_volume(cluster, &pod).await? == volume, "the volume was made anew");
    cluster.copied_to(&former).await
}

/// Uid of the claim of a pod's data volume.
async fn data_volume(cluster: &Cluster, pod: &Pod) -> anyhow::Result<Option<String>> {
    Ok(cluster.api::<PersistentVolumeClaim>().get(&data_claim(pod)?).await?.uid())
}

/// Evictions as `kubectl drain` requests them. The disruption budget allows one, and refuses the next until the
/// first instance is back. The primary hands over, so no statement fails.
pub async fn a_drain_evicts_one_instance_at_a_time(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let seen = cluster.see().await?;
    let primary = seen.primary().context("there is a primary")?.to_owned();
    let standby = seen.standby().context("there is a standby")?;
    cluster.show(&["get", "pdb"]).await?;
    let episode = Episode::begin(cluster, "the primary evicted, and a second eviction refused");
    let patients = Patients::start(cluster.journal.gateway()).await?;
    ensure!(evict(cluster, &primary).await?, "the first eviction was refused");
    ensure!(!evict(cluster, &standby).await?, "two instances were evicted at once");
    another_primary(cluster, &primary).await?;
    episode.end(cluster).await?;
    patients.finish(&cluster.report, "a drain of the primary").await.map(drop)
}

async fn evict(cluster: &Cluster, pod: &str) -> anyhow::Result<bool> {
    let pods: Api<Pod> = cluster.api();
    let answer = pods.evict(pod, &EvictParams::default()).await;
    let command = format!("evict pod {pod}");
    match answer {
        Ok(_) => {
            cluster.report.command(&command, "evicted");
            Ok(true)
        }
        Err(kube::Error::Api(status)) if status.code == 429 => {
            cluster.report.command(&command, &status.message);
            Ok(false)
        }
        Err(error) => bail!("{command}: {error}"),
    }
}

pub async fn primary(cluster: &Cluster) -> anyhow::Result<String> {
    cluster.see().await?.primary().map(ToOwned::to_owned).context("nobody leads")
}

pub async fn another_primary(cluster: &Cluster, than: &str) -> anyhow::Result<Seen> {
    let other = |seen: &Seen| seen.primary().is_some_and(|primary| primary != than);
    let seen = cluster.until("another primary", other).await?;
    cluster.report.note(&format!("primary: {than} → {}", seen.primary().unwrap_or_default()));
    Ok(seen)
}

/// The id of a container of a pod.
pub fn container(pod: &Pod, name: &str) -> anyhow::Result<String> {
    let status = pod.status.as_ref().context("the pod has no status")?;
    let all = [&status.init_container_statuses, &status.container_statuses];
    let found = all.into_iter().flatten().flatten().find(|container| container.name == name);
    found.and_then(|container| container.container_id.clone()).with_context(|| format!("no container {name}"))
}

/// The postmaster: the process of PostgreSQL that no other one has started.
pub fn postmaster(processes: &[Process]) -> Option<Process> {
    let servers: Vec<_> = processes.iter().filter(|process| process.name.starts_with("postgres")).collect();
    let root = servers.iter().find(|process| servers.iter().all(|other| other.pid != process.parent));
    root.map(|process| (*process).clone())
}

/// `kill -9` of both containers of an instance. The kubelet starts them again.
pub async fn kill_instance(cluster: &Cluster, node: &Node, pod: &str) -> anyhow::Result<()> {
    for process in first_processes(cluster, node, pod).await? {
        node.signal("KILL", &process).await?;
    }
    cluster.report.command(&format!("kill -9 # all of {pod}"), "");
    Ok(())
}

/// The processes with which the containers of an instance end.
pub async fn first_processes(cluster: &Cluster, node: &Node, pod: &str) -> anyhow::Result<Vec<Process>> {
    let (pod, mut first) = (cluster.api::<Pod>().get(pod).await?, Vec::new());
    for name in ["multipooler", "pgctld"] {
        let processes = node.processes(&container(&pod, name)?).await?;
        first.push(processes.into_iter().find(|process| process.name == name).context("it does not run")?);
    }
    Ok(first)
}

/// Waits until writes are served in a later term than `former` had. The same instance may lead again.
pub async fn another_term(cluster: &Cluster, former: &Consensus) -> anyhow::Result<()> {
    until_served(&cluster.components, &cluster.manifest, (former.number.0, i64::MAX)).await.map(drop)
}
