//! Backups and first copies of instances that take long.

use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use kube::ResourceExt;
use multigres_crds::v1alpha1::{CopyProgress, MultiShard, MultigresBackup};
use serde_json::json;
use testbed::Node;
use tokio::time::{sleep, timeout};

use super::backups::{PGBACKREST, completed, full_backup, part, set_backup, throttled};
use super::failover::primary;
use super::repository::{alone, copy_of, on_a_volume};
use super::restore::archive;
use super::volumes::{copy_log, lose_volume};
use crate::bench::Bench;
use crate::cluster::{Cluster, INTERVAL, PATIENCE};
use crate::episode::Episode;
use crate::soak;
use crate::throttle::Throttle;

/// Name of the slow MultigresBackup.
const SLOW: &str = "slow";
/// Longer than the poolers of Multigres v0.1.0 allow for a copy.
const LONG: Duration = Duration::from_mins(31);
/// Rows of a table that pgBackRest copies as a file of its own, about 3 MB.
const ROWS: usize = 3_000;
const BACKUP_LOG: &str = "/data/tasks/backup/log";
/// The log that names each file of a first copy. It is removed after the copy.
const COPY_LOG: &str = "/data/copy-data/multigres-restore.log";
/// A hard link to that log, which stays.
const KEPT_LOG: &str = "/data/first-copy.log";
const ROUNDS: usize = 3;

/// A slow backup and a slow first copy show their progress. The copy resumes after its pod was deleted. In a long run,
/// both take more than half an hour, at the same time.
pub async fn a_slow_copy_resumes(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    // The backup that the new instance copies must not expire.
    set_backup(cluster, "schedules: [], retention: {full: 7}").await?;
    let (cluster, node) = (&*cluster, &*node);
    the_log_reaches_kubectl(cluster).await?;
    let (tables, rate, lasts) =
        if soak::is_wanted() { (100, 40_000, LONG) } else { (40, 1_500_000, Duration::ZERO) };
    fill(cluster, tables, ROWS).await?;
    if soak::is_wanted() {
        full_backup(cluster, "before-the-slow-one").await?;
    }
    let episode = Episode::begin(cluster, "a slow backup, and a slow first copy that is interrupted");
    let (throttle, running) = throttled(cluster, node, SLOW, rate).await?;
    let standby = standby_beside(cluster, running.pooler.as_deref()).await?;
    let backup = slow_backup(cluster, throttle, lasts);
    // A backup has half the size of the data.
    let copy = slow_copy(cluster, node, &standby, 2 * rate, lasts);
    if soak::is_wanted() {
        tokio::try_join!(backup, copy)?;
    } else {
        backup.await?;
        copy.await?;
    }
    episode.end(cluster).await?;
    cluster.copied_to(&standby).await?;
    let log = cluster.exec(&standby, &["cat", KEPT_LOG]).await?;
    let kept = log.lines().filter(|line| line.contains("exists and matches backup")).count();
    ensure!(kept > 0, "{standby} has copied all files again: {:?}", log.lines().next());
    cluster.report.note(&format!("the second pod kept {kept} files of the first one"));
    cluster.until("status.copies is empty", |seen| seen.shard_status().copies.is_empty()).await?;
    cluster.local_sql(&primary(cluster).await?, "drop schema ballast cascade").await.map(drop)
}

async fn slow_backup(cluster: &Cluster, throttle: Throttle, lasts: Duration) -> anyhow::Result<()> {
    let progress = || async {
        let running = part(&cluster.api::<MultigresBackup>().get(SLOW).await?)?;
        ensure!(running.backup_id.is_none() && running.error.is_none(), "it has ended early: {running:?}");
        Ok(running.progress)
    };
    grows(cluster, "the backup", lasts, progress).await?;
    drop(throttle);
    completed(cluster, SLOW).await.map(drop)
}

async fn slow_copy(
    cluster: &Cluster,
    node: &Node,
    pod: &str,
    rate: u32,
    lasts: Duration,
) -> anyhow::Result<()> {
    let mut throttle = Throttle::start(node, "restore", rate)?;
    lose_volume(cluster, pod).await?;
    throttle.applies().await?;
    let progress = || async { Ok(cluster.see().await?.shard_status().copies.remove(pod)) };
    grows(cluster, "the first copy", lasts, progress).await?;
    cluster.kubectl(&["exec", pod, "-c", "copy-data", "--", "ln", COPY_LOG, KEPT_LOG]).await?;
    cluster.show(&["delete", "pod", pod, "--now"]).await.map(drop)
}

/// The Job that restores another database shows its progress too.
pub async fn a_slow_restore_shows_its_progress(bench: &mut Bench) -> anyhow::Result<()> {
    let source = alone(bench, on_a_volume("large")).await?;
    fill(&source, 40, ROWS).await?;
    full_backup(&source, "with-ballast").await?;
    let mut throttle = Throttle::start(&bench.node, "restore", 3_000_000)?;
    let watched = async {
        throttle.applies().await?;
        let progress = || async {
            let shard = source.api::<MultiShard>().get("copy-orders-default-0-inf").await?;
            Ok(shard.status.and_then(|status| status.copies.into_values().next()))
        };
        grows(&source, "the restore", Duration::ZERO, progress).await?;
        drop(throttle);
        Ok(())
    };
    let (copy, ()) =
        tokio::try_join!(Cluster::serving(&bench.node, &bench.report, copy_of(&source, "")), watched)?;
    copy.until("status.copies is empty", |seen| seen.shard_status().copies.is_empty()).await?;
    drop((source, copy));
    bench.discard_cluster().await
}

/// Waits until a copy has lasted long enough, and its progress has grown twice. It must not be finished by then.
async fn grows<Reading: Future<Output = anyhow::Result<Option<CopyProgress>>>>(
    cluster: &Cluster,
    what: &str,
    lasts: Duration,
    progress: impl Fn() -> Reading,
) -> anyhow::Result<()> {
    let (until, mut bytes) = (Instant::now() + lasts, Vec::new());
    let grown = async {
        loop {
            if let Some(progress) = progress().await? {
                let last = bytes.last().copied().unwrap_or(0);
                ensure!(progress.bytes >= last, "{what} has begun again after {last} bytes: {progress:?}");
                if progress.bytes > last {
                    let is_partial = progress.bytes < progress.total_bytes;
                    ensure!(is_partial, "{what} was too fast for this test: {progress:?}");
                    cluster.report.note(&format!("{what}: {}", json!(progress)));
                    bytes.push(progress.bytes);
                }
                if bytes.len() >= 2 && progress.seconds_left.is_some() && Instant::now() >= until {
                    return Ok(());
                }
            }
            sleep(Duration::from_secs(1)).await;
        }
    };
    let grown = timeout(lasts + PATIENCE, grown).await;
    grown.with_context(|| format!("{what} shows no growing progress: {bytes:?} bytes"))?
}

async fn the_log_reaches_kubectl(cluster: &Cluster) -> anyhow::Result<()> {
    const MARK: &str = "a line for kubectl logs";
    let pod = primary(cluster).await?;
    cluster.local_sql(&pod, &format!("do 'begin raise log ''{MARK}''; end'")).await?;
    let logged = async {
        while !cluster.kubectl(&["logs", &pod, "-c", "pgctld", "--since=5m"]).await?.contains(MARK) {
            sleep(INTERVAL).await;
        }
        anyhow::Ok(())
    };
    timeout(PATIENCE, logged).await.context("the log of container pgctld lacks a line of PostgreSQL")?
}

/// Creates tables with rows of 1 kB, which can be compressed to a half.
pub async fn fill(cluster: &Cluster, tables: usize, rows: usize) -> anyhow::Result<()> {
    let pod = primary(cluster).await?;
    let create = format!(
        "do $$ begin create schema ballast; create table ballast.t1 as \
         select (select string_agg(md5(r || ' ' || n), '') from generate_series(1, 30) n) as filler \
         from generate_series(1, {rows}) r; \
         for i in 2..{tables} loop execute format('create table ballast.t%s as table ballast.t1', i); commit; \
         end loop; end $$"
    );
    cluster.local_sql(&pod, &create).await?;
    // Otherwise, autovacuum would write all pages again during the first copy.
    cluster.local_sql(&pod, "vacuum (freeze, analyze)").await?;
    cluster.local_sql(&pod, "checkpoint").await?;
    archive(cluster, &pod).await?;
    cluster.settled().await.map(drop)
}

/// A standby other than the one that takes backups.
async fn standby_beside(cluster: &Cluster, busy: Option<&str>) -> anyhow::Result<String> {
    let seen = cluster.see().await?;
    let mut pods = seen.pods.iter().map(ResourceExt::name_any);
    pods.find(|pod| ![seen.primary(), busy].contains(&Some(pod.as_str()))).context("no second standby")
}

/// The operator and plain pgBackRest copy 2 GB in turns. The report has the times that pgBackRest logs, and their ratios.
pub async fn copies_are_compared(bench: &mut Bench) -> anyhow::Result<()> {
    let mut manifest = on_a_volume("compared");
    manifest.text = manifest.text.replace("storage: 2Gi", "storage: 10Gi");
    let cluster = alone(bench, manifest).await?;
    fill(&cluster, 100, 20_000).await?;
    let mut rows = vec!["| copy | operator, s | plain pgBackRest, s | ratio |\n|---|--:|--:|--:|".to_owned()];
    for round in 1..=ROUNDS {
        let backup = full_backup(&cluster, &format!("round-{round}")).await?;
        let source = backup.pooler.context("the backup names no pod")?;
        let backup_log = cluster.exec(&source, &["cat", BACKUP_LOG]).await?;
        let new = standby_beside(&cluster, Some(&source)).await?;
        lose_volume(&cluster, &new).await?;
        cluster.settled().await?;
        let restore_log = copy_log(&cluster, &new).await?;
        rows.push(compare(&cluster, &new, "restore", "--pg1-path=/data/plain", &restore_log).await?);
        cluster.exec(&new, &["rm", "-r", "/data/plain"]).await?;
        rows.push(compare(&cluster, &source, "backup", "--type=full --no-expire-auto", &backup_log).await?);
    }
    cluster.report.table("Copies of 2 GB", &rows.join("\n"));
    drop(cluster);
    bench.discard_cluster().await
}

/// Runs a command of pgBackRest with the processes and the hosts in the log of the operator's run. Returns a row of the
/// table.
async fn compare(
    cluster: &Cluster,
    pod: &str,
    command: &str,
    options: &str,
    log: &str,
) -> anyhow::Result<String> {
    const SAME: [&str; 3] = ["--process-max=", "--pg2-", "--backup-standby"];
    let words = after(log, &format!("{command} command begin"))?.split_whitespace();
    let same: Vec<&str> = words.filter(|word| SAME.iter().any(|start| word.starts_with(*start))).collect();
    let plain = format!(
        "{PGBACKREST} --log-level-console=info --log-level-file=off {} {options} {command}",
        same.join(" ")
    );
    // After a failure, the error about the missing duration shows the log.
    let script = format!(r#"PGPASSWORD=$(cat "$POSTGRES_PASSWORD_FILE") {plain} 2>&1 || true"#);
    let output = cluster.shell_beside_postgres(pod, &script).await?;
    cluster.report.command(&plain, "");
    let (own, plain) = (seconds(log, command)?, seconds(&output, command)?);
    Ok(format!("| {command} | {own:.1} | {plain:.1} | {:.2} |", own / plain))
}

/// The duration of a command according to its log.
fn seconds(log: &str, command: &str) -> anyhow::Result<f64> {
    let took = after(log, &format!("{command} command end: completed successfully ("))?;
    Ok(took.trim_end_matches("ms)").parse::<f64>()? / 1000.0)
}

/// The rest of the last line that contains a text.
fn after<'a>(log: &'a str, text: &str) -> anyhow::Result<&'a str> {
    let rest = log.lines().rev().find_map(|line| Some(line.split_once(text)?.1));
    rest.with_context(|| {
        format!("no {text:?} in a log that ends with {:?}", log.lines().rev().take(8).collect::<Vec<_>>())
    })
}
