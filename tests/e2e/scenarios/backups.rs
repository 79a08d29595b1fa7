//! Backups under a write load: by request and by schedule, during failures of the operator and the primary, and
//! over a long time.

use std::fmt::Write as _;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{Api, ListParams, PostParams};
use multigres_crds::v1alpha1::{MultigresBackup, MultigresBackupStatus, ShardBackup};
use serde_json::{Value, json};
use testbed::Node;
use tokio::time::{sleep, timeout};

use super::failover::{another_primary, primary};
use super::volumes::replace_standby;
use crate::bench::{Bench, operator_is_scaled};
use crate::cluster::{Cluster, INTERVAL, Manifest, PATIENCE, Seen};
use crate::episode::Episode;
use crate::exits::Exits;
use crate::metrics;
use crate::report::Report;
use crate::soak::{Load, is_wanted, repeats, table};
use crate::throttle::Throttle;

/// Insertion point in the manifest, before the databases.
const WITHOUT: &str = "  databases:\n    images:";
/// pgBackRest with the settings of an instance.
pub const PGBACKREST: &str = "pgbackrest --stanza=multigres --config=/data/pgbackrest/pgbackrest.conf";
/// The archived WAL, in the pods of a shard.
const ARCHIVE: &str = "/backups/archive";
/// Number of WAL segments that are written in each round. A segment has 16 MiB.
const SEGMENTS: usize = 3;
/// Number of rounds after the retention is filled.
const ROUNDS: usize = 4;

/// Backups by request and by schedule are taken from standbys, and no write fails.
pub async fn a_standby_takes_backups(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    let often = r#"schedules: [{name: often, type: incremental, cron: "* * * * *"}]"#;
    set_backup(cluster, often).await?;
    let episode = Episode::begin(cluster, "backups taken from a standby").disrupting_none();
    let record = ended(cluster, &request(cluster, "by-hand", json!({"type": "full"})).await?).await?;
    let part = part(&record)?;
    ensure!(record.status.as_ref().is_some_and(MultigresBackupStatus::is_complete), "{record:?}");
    ensure!(part.verified && !part.from_primary && part.pooler != Some(primary(cluster).await?), "{part:?}");
    let scheduled = async {
        loop {
            let records = cluster.api::<MultigresBackup>().list(&ListParams::default()).await?.items;
            let mut scheduled =
                records.into_iter().filter(|record| record.spec.schedule.as_deref() == Some("often"));
            if let Some(record) = scheduled.find(has_ended) {
                return anyhow::Ok(record);
            }
            sleep(INTERVAL).await;
        }
    };
    let scheduled = timeout(PATIENCE, scheduled).await.context("no schedule makes a backup")??;
    ensure!(part_of(&scheduled).is_some_and(|part| part.backup_id.is_some()), "{scheduled:?}");
    set_backup(cluster, "schedules: []").await?;
    let failed = cluster.journal.record().failures;
    ensure!(failed.is_empty(), "writes failed: {failed:?}");
    cluster.show(&["get", "multigresbackups"]).await?;
    episode.end(cluster).await
}

/// The operator's process that requested a backup is killed while pgBackRest is stopped in the middle of it. The
/// next leader finds the running backup, and does not start another one.
pub async fn a_backup_survives_a_killed_operator(bench: &mut Bench) -> anyhow::Result<()> {
    let exits = bench.exits.clone();
    let (cluster, node) = bench.cluster().await?;
    let episode = Episode::begin(cluster, "the operator killed during a backup").disrupting_none();
    let (held, running) = throttled(cluster, node, "interrupted", 0).await?;
    // The id of a backup is the time of its start.
    let latest = Timestamp::now().strftime("%Y%m%d-%H%M%SF").to_string();
    kill_leader(&exits, &cluster.report, node).await?;
    drop(held);
    let part = completed(cluster, "interrupted").await?;
    let is_same = part.job_id == running.job_id && part.backup_id.as_ref().is_some_and(|id| *id <= latest);
    ensure!(is_same, "the backup was started again after {latest}: {running:?} → {part:?}");
    let backups = stored(cluster, &part.job_id).await?;
    ensure!(backups.len() == 1 && backups.first() == part.backup_id.as_ref(), "{backups:?} for {part:?}");
    builds_on(cluster, &backups[0]).await?;
    operator_is_scaled(node).await?;
    episode.end(cluster).await
}

/// Takes a differential backup, and checks that it builds on the newest full one.
async fn builds_on(cluster: &Cluster, full: &str) -> anyhow::Result<()> {
    let name = request(cluster, "differential", json!({"type": "differential"})).await?;
    let id = part(&ended(cluster, &name).await?)?.backup_id.context("there is a backup")?;
    ensure!(id.starts_with(full) && id.ends_with('D'), "{id} does not build on {full}");
    Ok(())
}

/// The shard gets another primary while pgBackRest is stopped in the middle of a backup. The record has the same result
/// as the repository in the end.
pub async fn a_failover_does_not_wait_for_a_backup(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let former = primary(cluster).await?;
    let name = "beside-a-failover";
    let spared = |seen: &Seen| -> Vec<String> {
        let is_spared = |pod: &&Pod| pod.annotations().contains_key("karpenter.sh/do-not-disrupt");
        seen.pods.iter().filter(is_spared).map(ResourceExt::name_any).collect()
    };
    cluster
        .until("one pod keeps the node of the local backup volume", |seen| spared(seen).len() == 1)
        .await?;
    let (held, running) = throttled(cluster, node, name, 0).await?;
    let needed = [&former].into_iter().chain(&running.pooler);
    cluster
        .until("autoscalers spare its pods", |seen| needed.clone().all(|pod| spared(seen).contains(pod)))
        .await?;
    let episode = Episode::begin(cluster, "the primary's pod deleted during a backup");
    cluster.show(&["delete", "pod", &former, "--wait=false"]).await?;
    another_primary(cluster, &former).await?;
    drop(held);
    let record = ended(cluster, name).await?;
    let (part, is_complete) = (part(&record)?, part(&record)?.backup_id.is_some());
    ensure!(record.status.as_ref().is_some_and(|status| status.is_complete() == is_complete), "{record:?}");
    let backups = stored(cluster, &part.job_id).await?;
    ensure!(backups.len() == usize::from(is_complete), "{backups:?} for {part:?}");
    cluster.report.note(&format!("the record: {}", if is_complete { "Complete" } else { "Failed" }));
    cluster.until("autoscalers may evict the other pods again", |seen| spared(seen).len() == 1).await?;
    episode.end(cluster).await
}

/// Each round writes WAL and takes a full backup. After the last round, the archive is as large as after the first
/// round that expired a backup. In a long run, a new instance then starts from the newest backup.
pub async fn the_archive_stops_growing(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, _) = bench.cluster().await?;
    set_backup(cluster, "schedules: [], retention: {full: 1}").await?;
    let episode = Episode::begin(cluster, "rounds of writing and full backups").disrupting_none();
    let (rounds, _load) = (if is_wanted() { repeats().min(20) } else { ROUNDS }, Load::begin());
    let mut segments: Vec<(usize, Duration)> = Vec::new();
    for round in 1..=rounds {
        let began = Instant::now();
        write_log(cluster).await?;
        let record =
            ended(cluster, &request(cluster, &format!("round-{round}"), json!({"type": "full"})).await?)
                .await?;
        ensure!(record.status.as_ref().is_some_and(MultigresBackupStatus::is_complete), "{record:?}");
        until_only_backup(cluster, &part(&record)?).await?;
        let most = segments.first().map_or(usize::MAX, |(first, _)| first + SEGMENTS);
        let left = segments_after_expiry(cluster, most).await?;
        segments.push((left, began.elapsed()));
        cluster.report.note(&format!("round {round} of {rounds}: {left} segments in the archive"));
    }
    let (first, last) = (segments[0].0, segments[segments.len() - 1].0);
    ensure!(last <= first + SEGMENTS, "the archive grows: {segments:?}");
    episode.end(cluster).await?;
    if is_wanted() {
        replace_standby(cluster).await?;
    }
    table(&cluster.report, 1, &rows(&segments));
    Ok(())
}

/// PostgreSQL cannot write to the archive. This is reported long before its volume is full, and no write fails.
pub async fn a_failing_archive_is_reported(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let episode = Episode::begin(cluster, "the archive unreachable").disrupting_none();
    let leader = primary(cluster).await?;
    cluster.show(&["exec", &leader, "-c", "multipooler", "--", "chmod", "u-rwx", ARCHIVE]).await?;
    let reported = archive_is_reported(cluster, node, &leader).await;
    // Repair the archive even after a failure, because other scenarios use it.
    cluster.show(&["exec", &leader, "-c", "multipooler", "--", "chmod", "u+rwx", ARCHIVE]).await?;
    reported?;
    let recovers = |seen: &Seen| seen.condition("BackedUp").is_some_and(|said| said.1 != "ArchiveFailing");
    cluster.until("the archive works again", recovers).await?;
    let failed = cluster.journal.record().failures;
    ensure!(failed.is_empty(), "writes failed: {failed:?}");
    episode.end(cluster).await
}

async fn archive_is_reported(cluster: &Cluster, node: &Node, leader: &str) -> anyhow::Result<()> {
    cluster.local_sql(leader, "select pg_switch_wal()").await?;
    let is_told = |seen: &Seen| seen.condition("BackedUp").is_some_and(|said| said.1 == "ArchiveFailing");
    cluster.until("BackedUp is False because of the archive", is_told).await?;
    let events = cluster.show(&["get", "events", "--field-selector", "reason=ArchiveFailing"]).await?;
    ensure!(events.contains("ArchiveFailing"), "there is no Event");
    let Manifest { namespace, cluster, database, .. } = &cluster.manifest;
    let labels = format!(r#"namespace="{namespace}",cluster="{cluster}",database="{database}""#);
    metrics::until(node, &format!("multigres_operator_archive_failing{{{labels}}} 1")).await
}

fn rows(rounds: &[(usize, Duration)]) -> String {
    let mut rows = "| round | segments in the archive after it | seconds |\n|---|---|---|\n".to_owned();
    for (index, (segments, took)) in rounds.iter().enumerate() {
        // Writing to a text does not fail.
        let _ = writeln!(rows, "| {} | {segments} | {:.1} |", index + 1, took.as_secs_f64());
    }
    rows
}

/// Replaces the backup settings in the cluster's manifest.
pub async fn set_backup(cluster: &mut Cluster, settings: &str) -> anyhow::Result<()> {
    let line = format!("  backup: {{{settings}}}\n");
    let text = cluster.manifest.text.clone();
    match text.split_inclusive('\n').find(|line| line.starts_with("  backup: ")) {
        Some(before) => cluster.change(&[(before, &line)]).await,
        None => cluster.change(&[(WITHOUT, &[&line, WITHOUT].concat())]).await,
    }
}

/// Creates a MultigresBackup.
pub async fn request(cluster: &Cluster, name: &str, mut spec: Value) -> anyhow::Result<String> {
    spec["cluster"] = cluster.manifest.cluster.into();
    spec["database"] = cluster.manifest.database.into();
    let (version, kind) = ("multigres.com/v1alpha1", "MultigresBackup");
    let record = json!({"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec});
    cluster.api::<MultigresBackup>().create(&PostParams::default(), &serde_json::from_value(record)?).await?;
    cluster.report.command(&format!("kubectl create -f - # MultigresBackup {name}: {spec}"), "");
    Ok(name.to_owned())
}

fn has_ended(record: &MultigresBackup) -> bool {
    record.status.as_ref().is_some_and(MultigresBackupStatus::has_ended)
}

fn part_of(record: &MultigresBackup) -> Option<ShardBackup> {
    record.status.as_ref()?.shards.first().cloned()
}

pub fn part(record: &MultigresBackup) -> anyhow::Result<ShardBackup> {
    part_of(record).with_context(|| format!("{} says nothing of the shard", record.name_any()))
}

/// Waits until a condition of a record holds.
async fn until(
    cluster: &Cluster,
    name: &str,
    what: &str,
    holds: impl Fn(&MultigresBackup) -> bool,
) -> anyhow::Result<MultigresBackup> {
    let (api, mut last): (Api<MultigresBackup>, _) = (cluster.api(), None);
    let seen = async {
        loop {
            let record = api.get(name).await?;
            if holds(&record) {
                return anyhow::Ok(record);
            }
            last = record.status;
            sleep(INTERVAL).await;
        }
    };
    let seen = timeout(PATIENCE, seen).await;
    seen.with_context(|| format!("not in {PATIENCE:?}: {name} {what}: {last:?}"))?
}

pub async fn ended(cluster: &Cluster, name: &str) -> anyhow::Result<MultigresBackup> {
    let record = until(cluster, name, "has ended", has_ended).await?;
    let conditions = record.status.iter().flat_map(|status| &status.conditions);
    let current = conditions.filter(|condition| condition.status == "True");
    let current: Vec<_> =
        current.map(|condition| format!("{}: {}", condition.type_, condition.message)).collect();
    cluster.report.note(&format!("{name}: {}", current.join("; ")));
    Ok(record)
}

/// Waits for a backup, which must succeed.
pub async fn completed(cluster: &Cluster, name: &str) -> anyhow::Result<ShardBackup> {
    let record = ended(cluster, name).await?;
    let is_complete = record.status.as_ref().is_some_and(MultigresBackupStatus::is_complete);
    ensure!(is_complete, "backup {name} has failed: {:?}", record.status);
    part(&record)
}

/// Takes a full backup, and waits until the status of the shard lists it.
pub async fn full_backup(cluster: &Cluster, name: &str) -> anyhow::Result<ShardBackup> {
    request(cluster, name, json!({"type": "full"})).await?;
    let backup = completed(cluster, name).await?;
    let end = backup.completion_time.as_ref().context("the backup has no end")?.0;
    let is_listed = |seen: &Seen| seen.backups().full.iter().any(|time| time.0 >= end);
    cluster.until(&format!("the status lists the backup of {end}"), is_listed).await?;
    Ok(backup)
}

/// Waits until the shard and the cluster are backed up, and the present can be restored.
pub async fn backed_up(cluster: &Cluster) -> anyhow::Result<Seen> {
    let holds = |seen: &Seen| {
        seen.is("BackedUp", "True")
            && seen
                .shard_status()
                .conditions
                .iter()
                .any(|one| one.type_ == "BackedUp" && one.status == "True")
            && seen.backups().recoverable.last().is_some_and(|range| range.until.is_none())
    };
    cluster.until("BackedUp is True, and a range reaches the present", holds).await
}

/// Starts a full backup that is slow until the throttle is dropped. A rate of 0 stops it in the middle.
pub async fn throttled(
    cluster: &Cluster,
    node: &Node,
    name: &str,
    bytes_per_second: u32,
) -> anyhow::Result<(Throttle, ShardBackup)> {
    // The throttle would also stop an earlier backup, for which this one waits.
    for earlier in cluster.api::<MultigresBackup>().list(&ListParams::default()).await?.items {
        if !has_ended(&earlier) {
            ended(cluster, &earlier.name_any()).await?;
        }
    }
    let mut throttle = Throttle::start(node, "backup", bytes_per_second)?;
    request(cluster, name, json!({"type": "full"})).await?;
    let runs = |record: &MultigresBackup| part_of(record).is_some_and(|part| part.pooler.is_some());
    let running = part(&until(cluster, name, "runs", runs).await?)?;
    throttle.applies().await?;
    cluster.report.note(&format!("pgBackRest is limited to {bytes_per_second} bytes per second"));
    Ok((throttle, running))
}

/// The pod of the operator that leads.
pub async fn leading_pod(node: &Node) -> anyhow::Result<Pod> {
    let leases: Api<Lease> = Api::namespaced(node.client(), "multigres-system");
    let holder = leases.get("multigres-operator").await?.spec.and_then(|spec| spec.holder_identity);
    let holder = holder.context("nobody leads")?;
    let pod = holder.split('_').next().unwrap_or_default();
    Ok(Api::namespaced(node.client(), "multigres-system").get(pod).await?)
}

/// Kills the leading process of the operator.
pub async fn kill_leader(exits: &Exits, report: &Report, node: &Node) -> anyhow::Result<()> {
    let pod = leading_pod(node).await?;
    let process = exits.kill(node, &pod).await?;
    report.command(&format!("kill -9 {} # the operator that leads, {}", process.pid, pod.name_any()), "");
    Ok(())
}

/// The contents of the repository, as pgBackRest lists them.
async fn info(cluster: &Cluster) -> anyhow::Result<Value> {
    let pod = cluster.see().await?.standby().context("there is a standby")?;
    let info = format!("{PGBACKREST} --output=json --log-level-console=off info");
    Ok(serde_json::from_str(&cluster.exec(&pod, &["sh", "-c", &info]).await?)?)
}

/// The newest backup in the repository.
pub async fn newest_backup(cluster: &Cluster) -> anyhow::Result<String> {
    let info = info(cluster).await?;
    let newest = info[0]["backup"].as_array().and_then(|backups| backups.last()?["label"].as_str());
    newest.map(str::to_owned).context("the repository has a backup")
}

/// The backups of a job.
async fn stored(cluster: &Cluster, job: &str) -> anyhow::Result<Vec<String>> {
    let info = info(cluster).await?;
    let backups = info[0]["backup"].as_array().context("there are backups")?;
    let of_job = backups.iter().filter(|backup| backup["annotation"]["job_id"] == job);
    Ok(of_job.filter_map(|backup| backup["label"].as_str().map(str::to_owned)).collect())
}

async fn write_log(cluster: &Cluster) -> anyhow::Result<()> {
    let primary = primary(cluster).await?;
    for _ in 0..SEGMENTS {
        let fill = "select count(pg_logical_emit_message(true, 'filler', repeat('x', 1000))) from generate_series(1, 1000)";
        cluster.local_sql(&primary, fill).await?;
        cluster.local_sql(&primary, "select pg_switch_wal()").await?;
    }
    Ok(())
}

/// Waits until all backups except this one have expired.
pub async fn until_only_backup(cluster: &Cluster, part: &ShardBackup) -> anyhow::Result<()> {
    let alone = async {
        loop {
            let info = info(cluster).await?;
            let backups = info[0]["backup"].as_array().cloned().unwrap_or_default();
            if backups.len() == 1 && backups[0]["label"].as_str() == part.backup_id.as_deref() {
                return anyhow::Ok(());
            }
            sleep(INTERVAL).await;
        }
    };
    timeout(PATIENCE, alone).await.context("older backups are not expired")?
}

/// Number of WAL segments in the archive once there are at most `most`, or after the time limit. pgBackRest removes the
/// WAL of an expired backup only after it has stopped listing that backup.
async fn segments_after_expiry(cluster: &Cluster, most: usize) -> anyhow::Result<usize> {
    let began = Instant::now();
    loop {
        let left = archived_segments(cluster).await?;
        if left <= most || began.elapsed() > PATIENCE {
            return Ok(left);
        }
        sleep(INTERVAL).await;
    }
}

/// Number of WAL segments in the archive.
async fn archived_segments(cluster: &Cluster) -> anyhow::Result<usize> {
    let pod = cluster.see().await?.standby().context("there is a standby")?;
    let count = format!("find {ARCHIVE} -type f -name '0000*-*' | wc -l");
    Ok(cluster.exec(&pod, &["sh", "-c", &count]).await?.trim().parse()?)
}
