//! Volumes that are expanded, full, or lost.

use std::time::Duration;

use anyhow::{Context, bail, ensure};
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::api::ListParams;
use kube::runtime::wait::await_condition;
use kube::{Api, ResourceExt};
use multigres_crds::labels;
use multigres_crds::v1alpha1::Truth;
use serde_json::json;
use testbed::Node;
use tokio::time::{sleep, timeout};

use super::backups::newest_backup;
use super::failover::{container, postmaster, primary};
use crate::bench::Bench;
use crate::cluster::{Cluster, INTERVAL, PATIENCE, Seen};
use crate::episode::Episode;

/// Name of the volume with the data of an instance, in the spec of its pod.
const DATA: &str = "data";
/// Start of the storage request of the data volumes.
const LIMITED: &str = "storageClassName: limited, resources: {requests: {storage: ";
/// A size that no other scenario uses.
const LARGER: &str = "2000Mi";
/// Fills the data volume completely.
pub const FILLER: &str = "dd if=/dev/zero of=/data/filler bs=1M count=4096; sync; df -m /data";

/// Volumes are expanded without a restart, and PostgreSQL can use the space.
pub async fn volumes_grow_online(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let before = cluster.see().await?;
    let episode = Episode::begin(cluster, "volumes expanded to 1200Mi").disrupting_none();
    grow(cluster, "1200Mi").await?;
    episode.end(cluster).await?;
    let after = cluster.see().await?;
    ensure!(uids(&before) == uids(&after), "pods were replaced");
    let pod = after.standby().context("there is a standby")?;
    let room = cluster.show(&["exec", &pod, "-c", "multipooler", "--", "df", "-m", "/data"]).await?;
    ensure!(room.contains("1200"), "{room}");
    Ok(())
}

/// The primary has no space for another WAL segment. A standby becomes the primary, and no acknowledged write is
/// lost. The shard recovers after the user has requested a larger volume.
pub async fn a_full_volume_causes_a_failover(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let full = primary(cluster).await?;
    let episode = Episode::begin(cluster, "the primary's volume full, and expanded");
    let filled = cluster.exec(&full, &["sh", "-c", FILLER]).await?;
    cluster.report.command(&format!("kubectl exec {full} -- dd if=/dev/zero of=/data/filler"), &filled);
    let leads = |seen: &Seen| {
        seen.primary().is_some_and(|primary| primary != full) && seen.database().serving_writes == Truth::True
    };
    tokio::select! {
        seen = cluster.until("a standby leads", leads) => drop(seen?),
        () = use_up_wal(cluster, &full) => {}
    }
    cluster.advance(100).await?;
    cluster.report.note("a standby leads and takes writes");

    grow(cluster, "1400Mi").await?;
    episode.end(cluster).await?;
    let pods: Vec<_> = cluster.see().await?.pods.iter().map(ResourceExt::name_any).collect();
    ensure!(pods.contains(&full));
    cluster.exec(&full, &["rm", "-f", "/data/filler"]).await.map(drop)
}

/// One update expands the volumes and removes two instances of a pool. The StatefulSet is recreated for the new
/// volumes, and the instances are removed one at a time.
pub async fn volumes_grow_while_a_pool_shrinks(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    cluster.change(&[("replica: {replicas: 1}", "replica: {replicas: 3}")]).await?;
    cluster.until("five instances are wanted", |seen| seen.database().desired_instances == 5).await?;
    let before = cluster.settled().await?;
    let surplus: Vec<String> =
        before.pods.iter().map(ResourceExt::name_any).filter(|pod| !pod.ends_with("-pg-0")).collect();
    ensure!(surplus.len() == 2, "{surplus:?}");

    let size = data_size(&cluster.manifest.text)?;
    let episode = Episode::begin(cluster, "volumes expanded, and two of five instances removed");
    cluster.watch.expect_removal(surplus.iter().cloned());
    let (from, to) = (format!("{LIMITED}{size}"), format!("{LIMITED}{LARGER}"));
    cluster.change(&[(&from, &to), ("replica: {replicas: 3}", "replica: {replicas: 1}")]).await?;
    cluster.until("three instances are wanted", |seen| seen.database().desired_instances == 3).await?;
    episode.end(cluster).await?;
    let after = cluster.see().await?;
    let kept: Vec<_> = before.pods.iter().filter(|pod| !surplus.contains(&pod.name_any())).collect();
    ensure!(
        kept.len() == after.pods.len() && kept.iter().all(|pod| after.pod(&pod.name_any()).is_some()),
        "others were removed than {surplus:?}"
    );
    have_room(cluster, LARGER).await
}

/// Expands the data volumes, and waits for the new size.
async fn grow(cluster: &mut Cluster, to: &str) -> anyhow::Result<()> {
    let size = data_size(&cluster.manifest.text)?;
    cluster.change(&[(&format!("{LIMITED}{size}"), &format!("{LIMITED}{to}"))]).await?;
    have_room(cluster, to).await
}

/// The size of the data volumes in the sample; etcd has volumes of another class.
fn data_size(manifest: &str) -> anyhow::Result<String> {
    let (_, size) = manifest.split_once(LIMITED).context("data is on volumes of limited size")?;
    Ok(size.chars().take_while(char::is_ascii_alphanumeric).collect())
}

/// The volume of a standby is deleted. The new instance starts from a backup and the archived WAL. A failover just
/// before has left WAL in the archive that belongs to no current timeline.
pub async fn a_lost_volume_is_restored_from_a_backup(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    replace_standby(cluster).await
}

/// Deletes the volume of a standby, and checks that the new instance starts from the newest backup.
pub async fn replace_standby(cluster: &Cluster) -> anyhow::Result<()> {
    let seen = cluster.see().await?;
    let standby = seen.standby().context("there is a standby")?;
    let episode = Episode::begin(cluster, "the volume of a standby lost");
    lose_volume(cluster, &standby).await?;
    episode.end(cluster).await?;
    // Only WAL after the newest backup has to be replayed.
    let newest = newest_backup(cluster).await?;
    let log = copy_log(cluster, &standby).await?;
    let began = log.lines().find(|line| line.contains("restore backup set ")).unwrap_or_default();
    ensure!(began.contains(&newest), "it did not begin with {newest}: {began:?}");
    cluster.report.note(&format!("{standby} began with backup {newest}, the newest"));
    cluster.show_recovery(&standby).await?;
    cluster.copied_to(&standby).await
}

/// Deletes a pod with its data volume, and waits for the new volume.
pub async fn lose_volume(cluster: &Cluster, pod: &str) -> anyhow::Result<()> {
    let claim = data_claim(&cluster.api::<Pod>().get(pod).await?)?;
    let claims: Api<PersistentVolumeClaim> = cluster.api();
    let lost = claims.get(&claim).await?.uid();
    cluster.show(&["delete", "pvc", &claim, "--wait=false"]).await?;
    cluster.show(&["delete", "pod", pod, "--wait=false"]).await?;
    let is_another = |claim: Option<&PersistentVolumeClaim>| claim.is_some_and(|claim| claim.uid() != lost);
    timeout(PATIENCE, await_condition(claims, &claim, is_another))
        .await
        .context("the volume is not replaced")??;
    Ok(())
}

/// The log of pgBackRest from the first copy of an instance.
pub async fn copy_log(cluster: &Cluster, pod: &str) -> anyhow::Result<String> {
    cluster.kubectl(&["logs", pod, "--container=copy-data"]).await
}

/// Time for the failed rewind of an instance, and for the wait before its volume is replaced.
const REPLACEMENT_TIMEOUT: Duration = Duration::from_mins(15);

/// PostgreSQL can neither start with its data nor rewind it. If the user allows it, the operator deletes the volume
/// once two other copies have worked for some time, and recreates the instance.
pub async fn a_lost_instance_is_recreated(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let database = "    - name: users_db\n      spec:\n";
    let allowed = format!("{database}        replaceLostInstances: true\n");
    cluster.change(&[(database, &allowed)]).await?;
    let (standby, episode) = destroy_standby(cluster, node).await?;
    let claim = data_claim(&cluster.api::<Pod>().get(&standby).await?)?;
    let claims: Api<PersistentVolumeClaim> = cluster.api();
    let lost = claims.get(&claim).await?.uid();
    let is_another = |claim: Option<&PersistentVolumeClaim>| claim.is_some_and(|claim| claim.uid() != lost);
    timeout(REPLACEMENT_TIMEOUT, await_condition(claims, &claim, is_another))
        .await
        .context("the volume is not replaced")??;
    cluster.show(&["get", "events", "--field-selector", "reason=RewindFailed"]).await?;
    cluster.show(&["get", "events", "--field-selector", "reason=InstanceReplaced"]).await?;
    episode.end(cluster).await?;
    cluster.copied_to(&standby).await
}

/// Without `replaceLostInstances`, the status names the command that gives such an instance a new volume.
pub async fn the_status_names_the_remedy(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let (standby, episode) = destroy_standby(cluster, node).await?;
    let remedy = |seen: &Seen| {
        let conditions = json!(seen.shard_status())["conditions"].take();
        let mut messages =
            conditions.as_array()?.iter().filter_map(|condition| condition["message"].as_str());
        messages.find_map(|message| Some(message.split_once("kubectl ")?.1.to_owned()))
    };
    let seen =
        cluster.within(REPLACEMENT_TIMEOUT, "a remedy is named", |seen| remedy(seen).is_some()).await?;
    let command = remedy(&seen).context("it was named")?;
    cluster.show(&command.split(' ').collect::<Vec<_>>()).await?;
    episode.end(cluster).await?;
    cluster.copied_to(&standby).await
}

/// Damages the data of a standby beyond what a rewind mends, and returns its pod.
async fn destroy_standby(cluster: &Cluster, node: &Node) -> anyhow::Result<(String, Episode)> {
    let seen = cluster.settled().await?;
    let standby = member(cluster, &seen).await?;
    let container = container(seen.pod(&standby).context("it is a pod")?, "pgctld")?;
    let episode = Episode::begin(cluster, "the data of a standby destroyed");
    let destroy = ["rm", "/data/pg_data/global/pg_control"];
    cluster.exec(&standby, &destroy).await?;
    let killed = postmaster(&node.processes(&container).await?).context("no postmaster")?;
    node.signal("KILL", &killed).await?;
    cluster
        .report
        .command(&format!("kubectl exec {standby} -- {}; kill -9 {}", destroy.join(" "), killed.pid), "");
    Ok((standby, episode))
}

/// A standby that has promised a term. An instance that was created after the last failover has not.
async fn member(cluster: &Cluster, seen: &Seen) -> anyhow::Result<String> {
    for pod in seen.pods.iter().map(ResourceExt::name_any).filter(|pod| Some(pod.as_str()) != seen.primary())
    {
        if cluster.exec(&pod, &["test", "-s", "/data/consensus_term.json"]).await.is_ok() {
            return Ok(pod);
        }
    }
    bail!("no standby has promised anything")
}

/// The claim of a pod's data volume.
pub fn data_claim(pod: &Pod) -> anyhow::Result<String> {
    let volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
    let mut claims = volumes.filter(|volume| volume.name == DATA);
    let claim = claims.find_map(|volume| volume.persistent_volume_claim.as_ref());
    claim.map(|claim| claim.claim_name.clone()).context("the pod claims no volume for data")
}

/// Uses up WAL segments without end. After it has stopped for lack of space, PostgreSQL may find a few more segments and
/// continue.
pub async fn use_up_wal(cluster: &Cluster, pod: &str) {
    let switch = "select pg_logical_emit_message(true, 'filler', ''), pg_switch_wal()";
    loop {
        drop(cluster.local_sql(pod, switch).await);
    }
}

pub async fn have_room(cluster: &Cluster, size: &str) -> anyhow::Result<()> {
    let grown = |seen: &[PersistentVolumeClaim]| {
        seen.iter().all(|claim| {
            let capacity = claim.status.as_ref().and_then(|status| status.capacity.as_ref()?.get("storage"));
            capacity.is_some_and(|capacity| capacity.0 == size)
        })
    };
    let api: Api<PersistentVolumeClaim> = cluster.api();
    let data = ListParams::default().labels(labels::POOL);
    let wait = async {
        loop {
            let claims = api.list(&data).await?.items;
            if grown(&claims) {
                return anyhow::Ok(());
            }
            sleep(INTERVAL).await;
        }
    };
    let what = || format!("not all volumes have grown to {size}");
    timeout(PATIENCE, wait).await.with_context(what)??;
    cluster.show(&["get", "pvc", "-l", labels::POOL]).await.map(drop)
}

fn uids(seen: &Seen) -> Vec<Option<String>> {
    seen.pods.iter().map(ResourceExt::uid).collect()
}
