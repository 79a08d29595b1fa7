//! After faults of the archive in a random order, each time that the status offers is restored with exactly its rows.

use std::time::Duration;

use anyhow::{Context, bail, ensure};
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::{Container, EmptyDirVolumeSource, Pod};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{DeleteParams, ListParams, ObjectMeta, PostParams};
use kube::runtime::wait::await_condition;
use multigres_crds::v1alpha1::{MultiShard, MultigresBackup, RestoreFrom};
use multigres_operator::build::Environment;
use multigres_operator::build::repository::Repository;
use multigres_operator::build::{DATA, restore};
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use testbed::Kubectl;
use tokio::time::timeout;

use super::backups::{backed_up, completed, full_backup, request};
use super::failover::{another_primary, pause, primary, set_paused};
use super::repository::{alone, copy_of, in_a_bucket};
use super::restore::{archive, until_true};
use super::upgrade::pods;
use crate::bench::{Bench, OPERATOR_IMAGE};
use crate::buckets::{BUCKET, SECRET_KEY, restart_server, write_keys};
use crate::cluster::{Cluster, PATIENCE, Seen, patiently};
use crate::soak;

const NAME: &str = "offered";
/// Writes the number of rows in the restored journal, and the number that follows its last one.
const COUNT: &str = "echo \"copy (select count(*), max(number) + 1 from public.journal where number >= 0) \
                     to '/data/rows'\" | postgres --single -D /data/pg_data -c exit_on_error=on orders \
                     && cat /data/rows >/dev/termination-log";

#[derive(Clone, Copy, Debug)]
enum Step {
    Outage,
    FailoverInOutage,
    KeyChange,
    Backup,
    Expiry,
    Gap,
}

/// Each seed has each step once, in its own order, while a client writes.
pub async fn every_offered_time_is_restored(bench: &mut Bench) -> anyhow::Result<()> {
    for seed in (soak::first_seed()..).take(soak::repeats()) {
        play(bench, seed).await.with_context(|| format!("SEED={seed}"))?;
    }
    bench.discard_cluster().await
}

async fn play(bench: &mut Bench, seed: usize) -> anyhow::Result<()> {
    let mut random = StdRng::seed_from_u64(u64::try_from(seed)?);
    let mut steps =
        [Step::Outage, Step::FailoverInOutage, Step::KeyChange, Step::Backup, Step::Expiry, Step::Gap];
    steps.shuffle(&mut random);
    let cluster = &alone(bench, in_a_bucket(NAME)).await?;
    let kubectl = &bench.node.kubectl();
    // The older backup has no journal. It is the one that expires.
    let first = full_backup(cluster, "first").await?.completion_time.context("the backup has no end")?.0;
    backed_up(cluster).await?;
    let (mut key, mut moments) = (SECRET_KEY, Vec::new());
    for step in steps {
        cluster.report.note(&format!("seed {seed}: {step:?}"));
        cluster.advance(random.random_range(10..100)).await?;
        let taken = async {
            match step {
                Step::Outage => moments.push(outage(cluster, kubectl, key, async { Ok(()) }).await?),
                Step::FailoverInOutage if seed.is_multiple_of(2) => {
                    moments.push(outage(cluster, kubectl, key, hand_over(cluster)).await?);
                }
                Step::FailoverInOutage => moments.push(outage(cluster, kubectl, key, crash(cluster)).await?),
                Step::KeyChange => {
                    key = "another-horse-another-staple";
                    change_key(cluster, kubectl, key).await?;
                }
                Step::Backup => {
                    let type_ = if random.random_bool(0.5) { "differential" } else { "incremental" };
                    request(cluster, type_, json!({"type": type_})).await?;
                    completed(cluster, type_).await?;
                }
                Step::Expiry => expire_before(cluster, first).await?,
                Step::Gap => gap(cluster, kubectl).await?,
            }
            backed_up(cluster).await
        };
        taken.await.with_context(|| format!("{step:?} of {steps:?}"))?;
    }
    let history = middle_history(cluster).await?;
    ranges_are_restored(cluster, &moments, &mut random).await?;

    remove_from_archive(cluster, &history).await?;
    match restored_rows(cluster, None).await {
        Ok(rows) => bail!(
            "without {history}, a restore succeeds with {rows} of {} rows",
            cluster.journal.acknowledged()
        ),
        Err(error) if error.to_string().contains("WAL is missing") => {
            cluster.report.note(&format!("without {history}: {error}"));
            Ok(())
        }
        Err(error) => Err(error.context(format!("without {history}, a restore must say `WAL is missing`"))),
    }
}

/// The bucket refuses writes for a while. Returns a time whose WAL it has refused.
async fn outage(
    cluster: &Cluster,
    kubectl: &Kubectl,
    key: &str,
    meanwhile: impl Future<Output = anyhow::Result<()>>,
) -> anyhow::Result<Timestamp> {
    restart_server(kubectl, key, "--readonly").await?;
    let moment = between_writes(cluster).await?;
    let pod = primary(cluster).await?;
    cluster.local_sql(&pod, "select pg_switch_wal()").await?;
    let failed = format!("select last_failed_time > '{moment}' from pg_stat_archiver");
    until_true(cluster, &pod, &failed).await.context("the archive does not fail")?;
    meanwhile.await?;
    restart_server(kubectl, key, "").await?;
    cluster.settled().await?;
    catch_up(cluster).await?;
    Ok(moment)
}

/// The former key stops working, and the instances get the new one without a restart.
async fn change_key(cluster: &Cluster, kubectl: &Kubectl, key: &str) -> anyhow::Result<()> {
    let before = pods(cluster).await?;
    write_keys(kubectl, "s3-keys", key).await?;
    // The kubelet refreshes the Secrets of a pod when the pod changes.
    cluster.kubectl(&["annotate", "pods", "-l", &cluster.manifest.selector(), "keys=changed"]).await?;
    restart_server(kubectl, key, "").await?;
    catch_up(cluster).await.context("the primary does not use the new key")?;
    // The standbys get the key with their next probe.
    cluster.advance(250).await?;
    cluster.settled().await?;
    let after = pods(cluster).await?;
    ensure!(before == after, "pods were restarted for a new key: {before:?} → {after:?}");
    Ok(())
}

/// Takes a full backup with a retention that removes those from before a time.
async fn expire_before(cluster: &Cluster, time: Timestamp) -> anyhow::Result<()> {
    let newer = cluster.see().await?.backups().full.iter().filter(|end| end.0 >= time).count();
    retain(cluster, i32::try_from(newer)? + 1).await?;
    full_backup(cluster, "displacing").await?;
    let expired = |seen: &Seen| seen.backups().recoverable.first().is_some_and(|range| range.from.0 >= time);
    cluster.until(&format!("nothing before {time} is offered"), expired).await?;
    // The status stops offering a backup before that is removed. A higher retention would then keep it, and offer it again.
    patiently(|| async {
        let left = in_repository(cluster, "grep -c '^[0-9-]*F=' backup/multigres/backup.info").await?;
        ensure!(left.trim().parse::<usize>()? <= newer + 1, "{left} full backups are left");
        Ok(())
    })
    .await?;
    retain(cluster, 7).await
}

async fn retain(cluster: &Cluster, full: i32) -> anyhow::Result<()> {
    let patch = json!({"spec": {"backup": {"retention": {"full": full}}}}).to_string();
    cluster.show(&["patch", "multigrescluster", NAME, "--type=merge", "-p", &patch]).await?;
    let has_it = |seen: &Seen| seen.shard().is_some_and(|shard| shard.spec.backup.retention().full() == full);
    cluster.until("the shard has the retention", has_it).await.map(drop)
}

/// All copies of a segment are lost. The operator reports this, takes a backup, and does not offer the lost time.
async fn gap(cluster: &Cluster, kubectl: &Kubectl) -> anyhow::Result<()> {
    let shard = cluster.see().await?.shard().context("there is a shard")?.name_any();
    // The reason lasts only as long as the backup, so it needs a watch.
    let reported = async {
        let reported = await_condition(cluster.api::<MultiShard>(), &shard, reports_gap);
        timeout(PATIENCE, reported).await.context("BackedUp never has the reason ArchiveGap")??;
        anyhow::Ok(())
    };
    let (lost, ()) = tokio::try_join!(lose_segment(cluster), reported)?;
    let is_closed = |seen: &Seen| seen.backups().earliest_recoverable.is_some_and(|from| from.0 > lost);
    let ranges = cluster.until("a range begins after the gap", is_closed).await?.backups().recoverable;
    let before = ranges.iter().rfind(|range| range.from.0 <= lost).and_then(|range| range.until.as_ref());
    ensure!(
        before.is_some_and(|until| until.0 < lost),
        "{lost} is lost, but not between two ranges: {ranges:?}"
    );
    let records = cluster.api::<MultigresBackup>().list(&ListParams::default()).await?.items;
    let is_automatic = records.iter().any(|record| record.spec.schedule.as_deref() == Some("gap"));
    ensure!(is_automatic, "no MultigresBackup has the schedule gap: {records:?}");

    let has_ranges =
        |seen: &Seen| seen.database().backup.is_some_and(|backups| backups.recoverable.len() > 1);
    cluster.until("the cluster has both ranges", has_ranges).await?;
    cluster.settled().await?;
    let copy = copy_of(cluster, &format!("time: \"{lost:.6}\""));
    let answer = kubectl.run_with_stdin(["apply", "--dry-run=server", "-f", "-"], &copy.text).await?;
    cluster
        .report
        .command(&format!("kubectl apply -f copy.yaml   # target: {{time: {lost}}}"), &answer.stderr);
    let is_refused = !answer.status.success() && answer.stderr.contains("restoreFrom.target");
    ensure!(is_refused, "admission does not refuse {lost} with {ranges:?}: {answer:?}");
    Ok(())
}

fn reports_gap(shard: Option<&MultiShard>) -> bool {
    let status = shard.and_then(|shard| shard.status.as_ref());
    status.is_some_and(|status| {
        status.conditions.iter().any(|one| one.reason == "ArchiveGap" && one.status == "False")
    })
}

/// Removes a segment from all instances and from the archive, and changes the primary. Returns a time in the segment.
async fn lose_segment(cluster: &Cluster) -> anyhow::Result<Timestamp> {
    let leader = primary(cluster).await?;
    // Ranges consist of whole seconds. These writes keep the lost time and the last backup apart.
    for _ in 0..2 {
        archive(cluster, &leader).await?;
        cluster.advance(100).await?;
    }
    let lost = between_writes(cluster).await?;
    let segment = archive(cluster, &leader).await?;
    // No instance needs the segment after a later checkpoint, neither for a restart nor for a rewind.
    cluster.local_sql(&leader, "checkpoint").await?;
    cluster.advance(5).await?;
    for pod in cluster.see().await?.pods {
        let pod = pod.name_any();
        cluster.copied_to(&pod).await?;
        cluster.local_sql(&pod, "checkpoint").await?;
        cluster.exec(&pod, &["rm", "-f", &format!("/data/pg_data/pg_wal/{segment}")]).await?;
    }
    remove_from_archive(cluster, &format!("{segment}-*")).await?;
    hand_over(cluster).await?;
    Ok(lost)
}

/// Changes the primary until the archive has two timelines after that of the newest backup. Returns the name of the
/// history file of the first one.
async fn middle_history(cluster: &Cluster) -> anyhow::Result<String> {
    let newest =
        r#"sed -n 's/.*"backup-archive-stop":"\(.\{8\}\).*/\1/p' backup/multigres/backup.info | tail -n 1"#;
    for _ in 0..5 {
        let segment = catch_up(cluster).await?;
        backed_up(cluster).await?;
        let timeline = in_repository(cluster, newest).await?;
        let middle = u32::from_str_radix(timeline.trim(), 16).context("backup.info has no backup")? + 1;
        if u32::from_str_radix(&segment[..8], 16)? > middle {
            return Ok(format!("{middle:08X}.history"));
        }
        hand_over(cluster).await?;
        cluster.settled().await?;
    }
    bail!("changes of the primary cause backups, although the archive works")
}

/// Kills the pod of the primary. A paused operator does not hand over, so the next one is elected.
async fn crash(cluster: &Cluster) -> anyhow::Result<()> {
    let former = primary(cluster).await?;
    pause(cluster).await?;
    cluster.show(&["delete", "pod", &former, "--now"]).await?;
    set_paused(cluster, "null").await?;
    cluster.advance(20).await
}

async fn hand_over(cluster: &Cluster) -> anyhow::Result<()> {
    let former = primary(cluster).await?;
    cluster.show(&["delete", "pod", &former, "--wait=false"]).await?;
    another_primary(cluster, &former).await?;
    cluster.advance(20).await
}

/// Archives all WAL, and returns the last segment. After a failure, PostgreSQL waits for a minute or for the next segment.
async fn catch_up(cluster: &Cluster) -> anyhow::Result<String> {
    let pod = primary(cluster).await?;
    let archived = async {
        loop {
            if let Ok(segment) = timeout(Duration::from_secs(8), archive(cluster, &pod)).await {
                return segment;
            }
        }
    };
    timeout(PATIENCE, archived).await.with_context(|| format!("{pod} does not archive its WAL"))?
}

/// A time with acknowledged writes before and after it.
async fn between_writes(cluster: &Cluster) -> anyhow::Result<Timestamp> {
    cluster.advance(10).await?;
    let moment = Timestamp::from_microsecond(Timestamp::now().as_microsecond())?;
    cluster.advance(10).await?;
    Ok(moment)
}

async fn in_repository(cluster: &Cluster, commands: &str) -> anyhow::Result<String> {
    let script = format!("cd {BUCKET}/{NAME}/orders/multigres && {commands}");
    cluster.kubectl(&["exec", "s3", "--", "sh", "-c", &script]).await
}

async fn remove_from_archive(cluster: &Cluster, name: &str) -> anyhow::Result<()> {
    let remove = format!("find archive -type f -name '{name}' -print -delete");
    let removed = in_repository(cluster, &remove).await?;
    cluster.report.command(&format!("kubectl exec s3 -- {remove}"), &removed);
    ensure!(!removed.trim().is_empty(), "the archive has no {name}");
    Ok(())
}

/// Pauses the cluster. Then restores both ends of each range, a random time and the moments in it, and the latest state.
async fn ranges_are_restored(
    cluster: &Cluster,
    moments: &[Timestamp],
    random: &mut StdRng,
) -> anyhow::Result<()> {
    let ranges = cluster.see().await?.backups().recoverable;
    cluster.report.note(&format!("offered: {}", json!(ranges)));
    ensure!(ranges.len() > 1, "the range before the gap is no longer offered: {ranges:?}");
    let now = between_writes(cluster).await?;
    cluster.journal.stop();
    catch_up(cluster).await?;
    // The operator must neither change the repository nor repair it from now on.
    pause(cluster).await?;
    let mut targets = vec![None];
    for range in &ranges {
        let (from, until) = (range.from.0, range.until.as_ref().map_or(now, |until| until.0));
        ensure!(from <= until, "a range ends before it begins: {range:?}");
        let within = random.random_range(from.as_microsecond()..=until.as_microsecond());
        targets.extend([from, Timestamp::from_microsecond(within)?, until].map(Some));
        targets.extend(moments.iter().copied().filter(|moment| (from..=until).contains(moment)).map(Some));
    }
    let (some, others) = targets.split_at(targets.len() / 2);
    tokio::try_join!(are_exact(cluster, some), are_exact(cluster, others)).map(drop)
}

async fn are_exact(cluster: &Cluster, targets: &[Option<Timestamp>]) -> anyhow::Result<()> {
    for &target in targets {
        let what = target.map_or_else(|| "the latest state".to_owned(), |time| time.to_string());
        let rows = restored_rows(cluster, target).await.with_context(|| format!("{what} is offered"))?;
        let expected = cluster.journal.rows_at(target.unwrap_or(Timestamp::MAX));
        ensure!(expected.contains(&rows), "{what} has {rows} rows, but the client has recorded {expected:?}");
        cluster.report.note(&format!("{what}: {rows} rows, as the client has recorded"));
    }
    Ok(())
}

/// Restores the data, and returns the number of rows in its journal, which must have no holes.
async fn restored_rows(cluster: &Cluster, target: Option<Timestamp>) -> anyhow::Result<usize> {
    let (seen, api) = (cluster.see().await?, cluster.api::<Pod>());
    let pod = restoring_pod(seen.shard().context("there is a shard")?, target)?;
    let name = api.create(&PostParams::default(), &pod).await?.name_any();
    let ended = timeout(PATIENCE, await_condition(api.clone(), &name, has_ended)).await;
    let status = api.get(&name).await?.status.unwrap_or_default();
    let containers =
        [status.init_container_statuses, status.container_statuses].into_iter().flatten().flatten();
    let mut said: Vec<String> =
        containers.filter_map(|container| container.state?.terminated?.message).collect();
    let said = said.pop().unwrap_or_default();
    if status.phase.as_deref() != Some("Succeeded") {
        // A container that has not started has no log.
        drop(cluster.show(&["logs", &name, "-c", "data", "--tail=40"]).await);
        ended.with_context(|| format!("the restore does not end: {:?}", status.conditions))??;
        bail!("the restore fails: {said}");
    }
    api.delete(&name, &DeleteParams::default()).await?;
    let (rows, next) = said.trim().split_once('\t').with_context(|| format!("no count of rows: {said}"))?;
    ensure!(rows == next, "the journal has only {rows} of the rows below {next}");
    Ok(rows.parse()?)
}

fn has_ended(pod: Option<&Pod>) -> bool {
    matches!(pod.and_then(|pod| pod.status.as_ref()?.phase.as_deref()), Some("Succeeded" | "Failed"))
}

/// The pod of the operator's Job for a restore. It counts rows instead of taking the first backup of a new cluster, which
/// would take several times as long.
fn restoring_pod(shard: &MultiShard, target: Option<Timestamp>) -> anyhow::Result<Pod> {
    let target = target.map(|time| json!({"time": format!("{time:.6}")}));
    let from: RestoreFrom = serde_json::from_value(json!({"target": target}))?;
    let manifests = restore::restore(
        shard,
        &from,
        &Repository::of(&shard.spec),
        &Environment { agent_image: OPERATOR_IMAGE.to_owned(), ..Environment::default() },
    );
    let job = manifests.into_iter().find(|manifest| manifest.resource.kind == "Job").context("no Job")?;
    let job: Job = serde_json::from_value(job.into_body())?;
    let mut spec = job.spec.and_then(|spec| spec.template.spec).context("the Job has no pod")?;
    for volume in spec.volumes.iter_mut().flatten().filter(|volume| volume.name == DATA) {
        volume.persistent_volume_claim = None;
        volume.empty_dir = Some(EmptyDirVolumeSource::default());
    }
    let backup = spec.containers.pop().context("the Job has no container")?;
    spec.containers = vec![Container {
        command: Some(["sh", "-c", COUNT].map(str::to_owned).into()),
        args: None,
        termination_message_policy: Some("FallbackToLogsOnError".to_owned()),
        ..backup
    }];
    let metadata = ObjectMeta { generate_name: Some("restore-".to_owned()), ..ObjectMeta::default() };
    Ok(Pod { metadata, spec: Some(spec), status: None })
}
