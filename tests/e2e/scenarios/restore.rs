//! Restores to a point in time into another database, and drills that restore a database's own backups.

use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{Api, ListParams};
use multigres_crds::names;
use multigres_crds::v1alpha1::{DrillResult, DrillStatus, MultiShard, MultigresBackupStatus};
use serde_json::json;
use testbed::Node;
use tokio::time::{sleep, timeout};

use super::backups::{ended, newest_backup, part, request, set_backup, until_only_backup};
use super::failover::primary;
use crate::bench::{Bench, with_wanted_postgresql};
use crate::buckets::{BUCKET, end_buckets, files, serve_buckets, write_keys};
use crate::cluster::{Cluster, INTERVAL, Manifest, PATIENCE, Seen};
use crate::metrics;
use crate::report::Report;

const NAMESPACE: &str = "multigres";
const ROWS: usize = 10_000;
/// Number of the last row before the point in time.
const LAST: usize = 5_000;
/// Number of rows that are written before each target.
const STEP: usize = 100;
/// Name of the MultigresBackup that is a target.
const BETWEEN: &str = "between-steps";

/// A new database gets exactly the rows that were committed before a point in time. A target that does not exist is
/// reported, and can be corrected. The source is not changed.
pub async fn a_database_is_restored_to_a_point_in_time(bench: &mut Bench) -> anyhow::Result<()> {
    let (source, _) = bench.cluster().await?;
    let moment = commit_rows(source).await?;
    let missing = missing_backup(source).await?;
    let (node, report) = (&bench.node, &bench.report);
    let kubectl = node.kubectl();
    serve_buckets(&kubectl, report).await?;

    let restored = Cluster::serving(node, report, manifest("restored", &format!("backup: {missing}")));
    let correct = async {
        until_condition_contains(node, report, ("restored", "Stalled"), &missing).await?;
        let corrected = manifest("restored", &format!("time: \"{moment}\""));
        let output = kubectl.must_with_stdin(["apply", "-f", "-"], &corrected.text).await?;
        report.command(&format!("kubectl apply -f restored.yaml   # target: {{time: {moment}}}"), &output);
        anyhow::Ok(())
    };
    let (restored, ()) = tokio::try_join!(restored, correct)?;
    restored.show(&["get", "multishard,job,pvc"]).await?;
    let events = restored.show(&["get", "events", "--field-selector", "reason=Restored"]).await?;
    ensure!(events.contains("Restored"), "there is no Event");

    let kept = row_range(&restored).await?;
    ensure!(has_words(&kept, &[LAST, 1, LAST]), "not exactly the rows from before {moment}: {kept}");
    let (source, _) = bench.cluster().await?;
    let untouched = row_range(source).await?;
    ensure!(has_words(&untouched, &[ROWS, 1, ROWS]), "the source has changed: {untouched}");

    delete(restored).await?;
    end_buckets(&kubectl).await
}

/// Id of a backup that does not exist. Admission accepts it, because it starts like that of the newest full backup.
async fn missing_backup(cluster: &Cluster) -> anyhow::Result<String> {
    let newest = newest_backup(cluster).await?;
    let full = newest.split('_').next().unwrap_or_default();
    Ok(format!("{full}_{}I", full.trim_end_matches('F')))
}

/// Runs a query at the primary until it answers. On a slow node, the orchestrators of v0.1.0 may replace the first
/// primary of a new shard at once.
pub async fn read(cluster: &Cluster, sql: &str) -> anyhow::Result<String> {
    let began = Instant::now();
    loop {
        match async { cluster.local_sql(&primary(cluster).await?, sql).await }.await {
            Err(_) if began.elapsed() < PATIENCE => sleep(INTERVAL).await,
            answer => return answer,
        }
    }
}

/// Number of rows, and the first and the last one.
async fn row_range(cluster: &Cluster) -> anyhow::Result<String> {
    let sql = "select count(*), min(number), max(number), max(at) from moments";
    let rows = read(cluster, sql).await?;
    cluster.report.command(&format!("psql -d {} -c \"{sql}\"", cluster.manifest.database), &rows);
    Ok(rows)
}

/// The backups of a restored database are in a bucket. A drill succeeds. After the files of the backup were
/// damaged, the next drill fails.
pub async fn a_damaged_backup_is_found(bench: &mut Bench) -> anyhow::Result<()> {
    bench.cluster().await?;
    let (node, report) = (&bench.node, &bench.report);
    let kubectl = node.kubectl();
    serve_buckets(&kubectl, report).await?;
    let drilled = Cluster::serving(node, report, manifest("drilled", "")).await?;
    let record = ended(&drilled, &request(&drilled, "drilled", json!({"type": "full"})).await?).await?;
    ensure!(record.status.as_ref().is_some_and(MultigresBackupStatus::is_complete), "{record:?}");
    drills_detect_damage(node, &drilled).await?;
    delete(drilled).await?;
    end_buckets(&kubectl).await
}

/// Rows are written in steps, with a target after each of the first three. A restore to a target has exactly the
/// rows before it, and a restore without a target has all.
pub async fn every_target_is_restored(bench: &mut Bench) -> anyhow::Result<()> {
    let targets = write_steps(bench.cluster().await?.0).await?;
    let (node, report) = (&bench.node, &bench.report);
    serve_buckets(&node.kubectl(), report).await?;
    for (step, (name, target)) in (1..).zip(targets) {
        delete(with_first_rows(node, report, manifest(name, &target), step * STEP).await?).await?;
    }
    end_buckets(&node.kubectl()).await
}

/// A restore from a volume survives the deletion of its pod. A restore from the bucket of a deleted cluster works,
/// too. Unusable repositories are reported and not changed.
pub async fn every_repository_is_restored(bench: &mut Bench) -> anyhow::Result<()> {
    const FORMER: &str = "from-volume";
    let (source, _) = bench.cluster().await?;
    let all = write_steps(source).await?.len() * STEP;
    let volume = source.see().await?.shard().context("there is a shard")?.spec.names().backup();
    let origin = (source.manifest.cluster, source.manifest.database);
    let (node, report) = (&bench.node, &bench.report);
    serve_buckets(&node.kubectl(), report).await?;

    let from_volume = from_repository(FORMER, origin, &format!("claim: {{name: {volume}}}"));
    let restored = with_first_rows(node, report, from_volume, all);
    let (restored, ()) = tokio::try_join!(restored, interrupt_restore(node, report, FORMER))?;
    backs_up_to_bucket(&restored).await?;
    delete(restored).await?;

    let from_bucket = from_repository("from-bucket", (FORMER, "orders"), &bucket("s3-keys"));
    delete(with_first_rows(node, report, from_bucket, all).await?).await?;
    unusable_repositories_are_reported(node, report, FORMER).await?;
    end_buckets(&node.kubectl()).await
}

/// Drills would only slow down the node.
pub fn without_drills(manifest: Manifest) -> Manifest {
    let text = manifest.text.split_inclusive('\n').filter(|line| !line.contains("drill:")).collect();
    Manifest { text, ..manifest }
}

/// Restores a database, and checks that it has exactly the first rows.
async fn with_first_rows(
    node: &Node,
    report: &Report,
    manifest: Manifest,
    rows: usize,
) -> anyhow::Result<Cluster> {
    let restored = Cluster::serving(node, report, without_drills(manifest)).await?;
    let name = restored.manifest.cluster;
    let kept = read(&restored, "select count(*), max(number) from steps").await?;
    ensure!(has_words(&kept, &[rows, rows]), "{name}: not the first {rows} rows: {kept}");
    report.note(&format!("{name}: the first {rows} rows, and no other"));
    Ok(restored)
}

/// Deletes a restored cluster. Its backups stay in the bucket.
pub async fn delete(cluster: Cluster) -> anyhow::Result<()> {
    cluster.show(&["delete", "multigrescluster", cluster.manifest.cluster]).await.map(drop)
}

/// A standby takes a full backup into the bucket, and the older one expires.
async fn backs_up_to_bucket(cluster: &Cluster) -> anyhow::Result<()> {
    cluster.until("the cluster is Ready", |seen| seen.is("Ready", "True")).await?;
    let patch = r#"{"spec": {"backup": {"retention": {"full": 1}}}}"#;
    cluster
        .show(&["patch", "multigrescluster", cluster.manifest.cluster, "--type=merge", "-p", patch])
        .await?;
    let record = ended(cluster, &request(cluster, "into-the-bucket", json!({"type": "full"})).await?).await?;
    ensure!(record.status.as_ref().is_some_and(MultigresBackupStatus::is_complete), "{record:?}");
    ensure!(!part(&record)?.from_primary, "not from a standby: {record:?}");
    until_only_backup(cluster, &part(&record)?).await
}

/// Deletes the pod of a restore after it has restored the data. The next pod must not restore it again.
async fn interrupt_restore(node: &Node, report: &Report, cluster: &str) -> anyhow::Result<()> {
    let shard =
        names::Shard { cluster, database: "orders", table_group: "default", shard: "0-inf", version: 1 };
    let job = shard.restore();
    let (pods, kubectl): (Api<Pod>, _) = (Api::namespaced(node.client(), NAMESPACE), node.kubectl());
    let of_job = ListParams::default().labels(&format!("job-name={job}"));
    let fetched = async {
        loop {
            if let Some(pod) = pods.list(&of_job).await?.items.iter().find(|pod| has_fetched(pod)) {
                return anyhow::Ok(pod.name_any());
            }
            sleep(INTERVAL).await;
        }
    };
    let first = timeout(PATIENCE, fetched).await.context("the restore does not fetch its data")??;
    let output = kubectl.must(["-n", NAMESPACE, "delete", "pod", &first, "--now"]).await?;
    report.command(&format!("kubectl delete pod {first} --now"), &output);
    let job = format!("job/{job}");
    let log = ["-n", NAMESPACE, "logs", &job, "--container=data"];
    let resumed = async {
        while !kubectl.run(log).await?.stdout.contains("restore the backup: done before") {
            sleep(INTERVAL).await;
        }
        anyhow::Ok(())
    };
    timeout(PATIENCE, resumed).await.context("the next pod does not go on from there")??;
    report.note("the next pod: the backup was restored before");
    Ok(())
}

/// True if the first container of a restore's pod has succeeded.
fn has_fetched(pod: &Pod) -> bool {
    let containers = pod.status.iter().flat_map(|status| status.init_container_statuses.iter().flatten());
    let mut states = containers.filter(|container| container.name == "data").flat_map(|data| &data.state);
    states.any(|state| state.terminated.as_ref().is_some_and(|ended| ended.exit_code == 0))
}

/// Writes the rows in steps. Returns a name and the restore target after each of them.
async fn write_steps(cluster: &mut Cluster) -> anyhow::Result<[(&'static str, String); 4]> {
    // The first targets are from before the new backup.
    set_backup(cluster, "schedules: [], retention: {full: 7}").await?;
    let cluster = &*cluster;
    let pod = &primary(cluster).await?;
    // An earlier scenario may have written the same steps.
    cluster.kubectl(&["delete", "multigresbackup", BETWEEN, "--ignore-not-found"]).await?;
    cluster.local_sql(pod, "drop table if exists steps").await?;
    cluster.local_sql(pod, "create table steps (number int primary key)").await?;
    let write = |step: usize| async move {
        let (first, last) = ((step - 1) * STEP + 1, step * STEP);
        let insert = format!("insert into steps select generate_series({first}, {last})");
        cluster.local_sql(pod, &insert).await.map(drop)
    };
    write(1).await?;
    let position = cluster.local_sql(pod, "select pg_current_wal_insert_lsn()").await?;
    let position = position.split_whitespace().find(|word| word.contains('/')).context("a position")?;
    write(2).await?;
    cluster.local_sql(pod, r"select pg_create_restore_point('bob''s invalid \point')").await?;
    write(3).await?;
    let record = ended(cluster, &request(cluster, BETWEEN, json!({"type": "full"})).await?).await?;
    let backup = part(&record)?.backup_id.context("there is a backup")?;
    write(4).await?;
    archive(cluster, pod).await?;
    Ok([
        ("by-position", format!("lsn: \"{position}\"")),
        ("by-name", r#"name: "bob's invalid \\point""#.to_owned()),
        ("by-backup", format!("backup: {backup}")),
        ("latest", String::new()),
    ])
}

/// The repository of a deleted cluster is neither used by another cluster with its name, nor read with wrong keys.
async fn unusable_repositories_are_reported(
    node: &Node,
    report: &Report,
    former: &'static str,
) -> anyhow::Result<()> {
    let kubectl = node.kubectl();
    let before = files(&kubectl, former).await?;
    ensure!(!before.is_empty(), "{former} has no repository");
    write_keys(&kubectl, "s3-wrong", "wrong").await?;
    let without_rights = from_repository("without-rights", (former, "orders"), &bucket("s3-wrong"));
    for (manifest, type_, what) in [
        (manifest(former, ""), "Stalled", "has other backups already"),
        // The restore is retried for some minutes, because the keys may be corrected.
        (without_rights, "Restored", "403"),
    ] {
        let output = kubectl.must_with_stdin(["apply", "-f", "-"], &manifest.text).await?;
        report.command(&format!("kubectl apply -f {}.yaml", manifest.cluster), &output);
        until_condition_contains(node, report, (manifest.cluster, type_), what).await?;
        kubectl.must(["-n", NAMESPACE, "delete", "multigrescluster", manifest.cluster]).await?;
    }
    let after = files(&kubectl, former).await?;
    ensure!(after == before, "the repository of {former} was changed: {before}{after}");
    kubectl.must(["-n", NAMESPACE, "delete", "secret", "s3-wrong"]).await.map(drop)
}

async fn drills_detect_damage(node: &Node, cluster: &Cluster) -> anyhow::Result<()> {
    let passed = drill(cluster, "passed", |drill| drill.result == DrillResult::Passed).await?;
    cluster.report.note(&format!("a drill passed in {} s", passed.seconds));
    let damage = format!(
        "find {BUCKET} -path '*/backup/multigres/*' -type f -size +64k ! -name '*.manifest*' | \
         while read -r file; do dd if=/dev/urandom of=\"$file\" bs=1k seek=8 count=8 conv=notrunc status=none && echo \"$file\"; done"
    );
    let damaged = cluster.kubectl(&["exec", "s3", "--", "sh", "-c", &damage]).await?;
    cluster.report.command("kubectl exec s3 -- dd if=/dev/urandom of=…   # files of the backup", &damaged);
    ensure!(!damaged.trim().is_empty(), "nothing was damaged");
    // A drill that was already running may have read the files before the damage.
    let since = Timestamp::now();
    let began = |drill: &DrillStatus| drill.time.0 - Duration::from_secs(drill.seconds.unsigned_abs().into());
    let tells = |drill: &DrillStatus| drill.result == DrillResult::Failed || began(drill) > since;
    let next = drill(cluster, "begun after the damage", tells).await?;
    ensure!(next.result == DrillResult::Failed && next.message.is_some(), "not found at once: {next:?}");
    cluster.report.note(&format!("the next drill failed: {}", next.message.unwrap_or_default()));
    let events = cluster.show(&["get", "events", "--field-selector", "reason=DrillFailed"]).await?;
    ensure!(events.contains("DrillFailed"), "there is no Event");
    let is_told = |seen: &Seen| {
        let condition = seen.condition("BackedUp");
        condition.is_some_and(|(status, reason, _)| (status, reason) == ("False", "DrillFailed"))
    };
    cluster.until("BackedUp is False because of the drill", is_told).await?;
    let labels =
        r#"namespace="multigres",cluster="drilled",type="BackedUp",status="False",reason="DrillFailed""#;
    metrics::until(node, &format!("multigres_operator_cluster_condition{{{labels}}} 1")).await
}

/// Waits for a finished drill that meets a condition.
pub async fn drill(
    cluster: &Cluster,
    what: &str,
    is_such: impl Fn(&DrillStatus) -> bool,
) -> anyhow::Result<DrillStatus> {
    let last = |seen: &Seen| seen.shard()?.status.as_ref()?.backup.as_ref()?.last_drill.clone();
    let has_ended = |seen: &Seen| last(seen).is_some_and(|drill| is_such(&drill));
    let seen = cluster.until(&format!("the last drill has {what}"), has_ended).await?;
    last(&seen).context("it is in the status")
}

/// Commits rows one after another, each with its time, and waits until the WAL is archived. Returns a time between
/// the commit of row [`LAST`] and that of the next row.
async fn commit_rows(cluster: &Cluster) -> anyhow::Result<String> {
    let pod = primary(cluster).await?;
    let commit = format!(
        "do $$ begin perform set_config('synchronous_commit', 'off', false); \
         create table moments (number int primary key, at timestamptz); commit; \
         for i in 1..{ROWS} loop insert into moments values (i, clock_timestamp()); commit; end loop; end $$"
    );
    cluster.local_sql(&pod, &commit).await?;
    cluster.report.note(&format!("{ROWS} rows, each committed by itself, with its time"));
    // The time in a row is between the commit of the previous row and its own.
    let moment = format!(
        "select to_char(at at time zone 'utc', 'YYYY-MM-DD\"T\"HH24:MI:SS.US\"Z\"') from moments where number = {}",
        LAST + 1
    );
    let moment = cluster.local_sql(&pod, &moment).await?;
    let moment =
        moment.split_whitespace().find(|word| word.ends_with('Z')).context("the row has a time")?.to_owned();
    archive(cluster, &pod).await?;
    Ok(moment)
}

/// Waits until all WAL of a primary is archived, and returns the name of the last segment.
pub async fn archive(cluster: &Cluster, pod: &str) -> anyhow::Result<String> {
    let segment = cluster.local_sql(pod, "select pg_walfile_name(pg_switch_wal())").await?;
    let segment = segment.split_whitespace().find(|word| word.len() == 24).context("a segment")?.to_owned();
    let archived = format!(
        "select count(*) = 0 from pg_ls_archive_statusdir() \
         where name like '%.ready' and left(name, 24) collate \"C\" <= '{segment}'"
    );
    until_true(cluster, pod, &archived).await.context("the log is not archived")?;
    Ok(segment)
}

/// Waits until a query in a pod returns true.
pub async fn until_true(cluster: &Cluster, pod: &str, sql: &str) -> anyhow::Result<()> {
    let wait = async {
        while !cluster.local_sql(pod, sql).await?.split_whitespace().any(|word| word == "t") {
            sleep(INTERVAL).await;
        }
        anyhow::Ok(())
    };
    timeout(PATIENCE, wait).await?
}

/// Waits until a condition of a cluster's shards contains a text.
pub async fn until_condition_contains(
    node: &Node,
    report: &Report,
    (cluster, type_): (&str, &str),
    what: &str,
) -> anyhow::Result<()> {
    let shards: Api<MultiShard> = Api::namespaced(node.client(), NAMESPACE);
    let of_cluster = ListParams::default().labels(&format!("multigres.com/cluster={cluster}"));
    let message = async {
        loop {
            let shards = shards.list(&of_cluster).await?.items;
            let conditions =
                shards.iter().filter_map(|shard| shard.status.as_ref()).flat_map(|status| &status.conditions);
            let mut such =
                conditions.filter(|condition| condition.type_ == type_ && condition.message.contains(what));
            if let Some(condition) = such.next() {
                return anyhow::Ok(condition.message.clone());
            }
            sleep(INTERVAL).await;
        }
    };
    let message =
        timeout(PATIENCE, message).await.with_context(|| format!("{cluster} does not say {what:?}"))??;
    report.note(&format!("{cluster}, {type_}: {message}"));
    Ok(())
}

/// The restore target in the file `restored.yaml`.
const TARGET: &str = "lsn: \"0/10\"";

/// A cluster whose database is restored to a target of the source.
pub fn manifest(cluster: &'static str, target: &str) -> Manifest {
    let text = with_wanted_postgresql(include_str!("../restored.yaml")).replace("restored", cluster);
    Manifest {
        file: "restored.yaml",
        namespace: NAMESPACE,
        cluster,
        database: "orders",
        text: text.replace(TARGET, target),
        password: None,
    }
}

/// A cluster whose database is restored from the newest backup of a repository. `source` contains the names of the
/// cluster and database that wrote it.
fn from_repository(cluster: &'static str, source: (&str, &str), repository: &str) -> Manifest {
    let mut manifest = manifest(cluster, "");
    let (former, database) = source;
    let from = format!("cluster: {former}\n          repository: {{{repository}}}");
    manifest.text = manifest.text.replace("cluster: two-cells", &from);
    manifest.text = manifest.text.replace("database: users_db", &format!("database: {database}"));
    manifest
}

/// The bucket of all restored databases, with the keys of a Secret.
pub fn bucket(keys: &str) -> String {
    format!(
        "s3: {{bucket: backups, region: us-east-1, endpoint: \"https://s3.multigres.svc:7070\", \
         credentialsSecretRef: {{name: {keys}}}, caSecretRef: {{name: s3-ca}}}}"
    )
}

/// True if the output of psql starts with these numbers.
pub fn has_words(printed: &str, expected: &[usize]) -> bool {
    let numbers = printed.split_whitespace().filter_map(|word| word.parse::<usize>().ok());
    numbers.take(expected.len()).eq(expected.iter().copied())
}
