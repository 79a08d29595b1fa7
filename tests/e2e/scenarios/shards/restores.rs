//! Failovers, backups, restores and drills of a database with two shards.

use anyhow::{Context, ensure};
use k8s_openapi::jiff::Timestamp;
use kube::api::{Api, ListParams};
use multigres_crds::labels;
use multigres_crds::resolve::key_byte;
use multigres_crds::v1alpha1::{DrillResult, MultiShard};
use serde_json::{Value, json};

use super::NAMESPACE;
use super::database::Database;
use crate::bench::{Bench, delete_namespace};
use crate::buckets::serve_buckets;
use crate::cluster::{Manifest, create_namespace, patiently};
use crate::scenarios::disasters::{KEY, write_key};

const SOURCE: &str = "source";
const RANGES: [&str; 2] = ["0-80", "80-inf"];
/// Number of keys that are written in each step.
const STEP: u32 = 10;
const ROWS: &str = "select string_agg(id::text, ',' order by id) from orders";

/// The cluster is deleted, and its shards are restored to their ends from the volumes that it has left.
pub async fn each_shard_is_restored_from_a_volume(bench: &mut Bench) -> anyhow::Result<()> {
    each_shard_is_restored(bench, None).await
}

/// The cluster is deleted, and its shards are restored from the bucket, to a time before their last rows.
pub async fn each_shard_is_restored_from_a_bucket(bench: &mut Bench) -> anyhow::Result<()> {
    let s3 = json!({
        "bucket": "backups", "region": "us-east-1", "endpoint": "https://s3.multigres.svc:7070",
        "credentialsSecretRef": {"name": "s3-keys"}, "caSecretRef": {"name": "s3-ca"},
    });
    each_shard_is_restored(bench, Some(&s3)).await
}

/// Rows are written before and after a failover of each shard, and twice after a backup. Each restored shard has exactly
/// its own rows, and passes a drill of its own backups.
async fn each_shard_is_restored(bench: &mut Bench, s3: Option<&Value>) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let bench = &*bench;
    create_namespace(&bench.node, NAMESPACE).await?;
    if s3.is_some() {
        serve_buckets(&bench.node.kubectl(), &bench.report).await?;
    }
    let source = Database::ready(bench, manifest(SOURCE, "sales", s3, |_| {})?).await?;
    let moment = write_steps(&source).await?;
    source.shell(&format!("kubectl delete multigrescluster {SOURCE}")).await?;
    patiently(|| async { shards(bench).await?.is_empty().then_some(()).context("the source has shards") })
        .await?;
    drop(source);

    let (mut from, mut last) = (json!({"cluster": SOURCE, "database": "sales"}), 4 * STEP);
    if let Some(s3) = s3 {
        from["repository"] = json!({"s3": s3});
        from["target"] = json!({"time": format!("{moment:.6}")});
        last = 3 * STEP;
    }
    let restore = |database: &mut Value| {
        database["restoreFrom"] = from;
        database["backup"]["drill"] = json!({"cron": "* * * * *"});
        database["tableGroups"][0]["shardTemplate"]["pools"][0]["replicas"] = json!(2);
    };
    let restored = Database::ready(bench, manifest("restored", "again", s3, restore)?).await?;
    let rows = restored.on_all(ROWS).await?;
    ensure!(rows == [0, 1].map(|shard| keys(shard, 1, last)), "the restored shards have {rows:?}");
    patiently(|| each_shard_passes_a_drill(bench)).await?;
    drop(restored);
    delete_namespace(&bench.node, NAMESPACE).await
}

/// The same manifest finds two encrypted backup volumes. Then one of these is lost too, and its shard does not start empty.
pub async fn all_shards_come_back_or_none(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let bench = &*bench;
    create_namespace(&bench.node, NAMESPACE).await?;
    write_key(&bench.node, NAMESPACE, KEY).await?;
    let same = || {
        manifest(SOURCE, "sales", None, |database| {
            let volume = json!({"resources": {"requests": {"storage": "2Gi"}}});
            let key = json!({"name": "encryption", "key": "key"});
            let filesystem = json!({"encryptionKeySecretRef": key, "volumeClaimTemplate": volume});
            database["backup"] = json!({"ifExists": "Restore", "filesystem": filesystem});
            database["tableGroups"][0]["shardTemplate"]["pools"][0]["replicas"] = json!(2);
        })
    };
    let lose = format!(
        "set -e; kubectl delete multigrescluster {SOURCE} --cascade=foreground; kubectl delete pods --all --now
        kubectl delete $(kubectl get pvc -o name | grep -v -e '-backup$')"
    );
    let first = Database::ready(bench, same()?).await?;
    create_table(&first).await?;
    write(&first, 1).await?;
    archive(&first).await?;
    first.shell(&lose).await?;
    drop(first);

    let second = Database::ready(bench, same()?).await?;
    let rows = second.on_all(ROWS).await?;
    ensure!(rows == [0, 1].map(|shard| keys(shard, 1, STEP)), "the shards have {rows:?}");
    second.shell(&format!("{lose} $(kubectl get pvc -o name | grep -m 1 -e '-backup$')")).await?;

    bench.node.kubectl().must_with_stdin(["apply", "-f", "-"], &same()?.text).await?;
    patiently(|| async {
        let said = second.shell("kubectl get multishards -o jsonpath='{..conditions[*].message}'").await?;
        ensure!(said.contains("has data. Bring the backups back"), "{said}");
        Ok(())
    })
    .await?;
    let sets = second.shell(&format!("kubectl get statefulsets -l {} -o name", labels::POOL)).await?;
    ensure!(sets.lines().count() <= 1, "the shard without backups has started: {sets}");
    drop(second);
    delete_namespace(&bench.node, NAMESPACE).await
}

async fn create_table(database: &Database<'_>) -> anyhow::Result<()> {
    database.start_client(&[], None).await?;
    let table =
        "create table if not exists orders (id int primary key check (multigres_shard.owns(id::text)))";
    database.on_all(table).await.map(drop)
}

/// Writes four steps of rows, and waits until they are archived. Returns a time between the last two.
async fn write_steps(database: &Database<'_>) -> anyhow::Result<Timestamp> {
    create_table(database).await?;
    write(database, 1).await?;
    for range in RANGES {
        // The command succeeds once another instance leads, and refuses while the shard is not ready.
        let switchover = ["switchover", SOURCE, "--shard", range, "--yes"];
        patiently(|| database.plugin(&switchover)).await?;
    }
    write(database, 2).await?;
    database.until_ready().await?;
    let backup = database.plugin(&["backup", SOURCE]).await?;
    ensure!(RANGES.iter().all(|range| backup.contains(&format!("shard default/{range}: "))), "{backup}");
    write(database, 3).await?;
    let moment = Timestamp::now();
    write(database, 4).await?;
    archive(database).await?;
    Ok(moment)
}

/// Waits until all rows are archived.
async fn archive(database: &Database<'_>) -> anyhow::Result<()> {
    let segments = database.on_all("select pg_walfile_name(pg_switch_wal())").await?;
    patiently(|| async {
        let archived = database.on_all("select last_archived_wal from pg_stat_archiver").await?;
        let is_archived = archived.iter().zip(&segments).all(|(archived, segment)| archived >= segment);
        is_archived.then_some(()).context("the WAL is not archived")
    })
    .await
}

/// Writes the keys of a step through the Secrets of their shards.
async fn write(database: &Database<'_>, step: u32) -> anyhow::Result<()> {
    for shard in 0..RANGES.len() {
        let keys = keys(shard, (step - 1) * STEP + 1, step * STEP);
        database
            .write(
                shard,
                &format!("insert into orders select unnest('{{{keys}}}'::int[]) on conflict do nothing"),
            )
            .await?;
    }
    Ok(())
}

/// The keys of a shard among some numbers, separated by commas.
fn keys(shard: usize, first: u32, last: u32) -> String {
    let keys = (first..=last).map(|key| key.to_string());
    keys.filter(|key| usize::from(key_byte(key) / 0x80) == shard).collect::<Vec<_>>().join(",")
}

async fn shards(bench: &Bench) -> anyhow::Result<Vec<MultiShard>> {
    Ok(Api::namespaced(bench.node.client(), NAMESPACE).list(&ListParams::default()).await?.items)
}

async fn each_shard_passes_a_drill(bench: &Bench) -> anyhow::Result<()> {
    let last = |shard: MultiShard| shard.status?.backup?.last_drill;
    let drills: Vec<_> = shards(bench).await?.into_iter().filter_map(last).collect();
    let passed = drills.iter().filter(|drill| drill.result == DrillResult::Passed);
    ensure!(passed.count() == RANGES.len(), "the drills of the shards: {drills:?}");
    Ok(())
}

/// A cluster with backups in a bucket or on volumes. `edit` changes the spec of its database.
fn manifest(
    cluster: &'static str,
    database: &'static str,
    s3: Option<&Value>,
    edit: impl FnOnce(&mut Value),
) -> anyhow::Result<Manifest> {
    let mut object: Value = serde_saphyr::from_str(include_str!("two-shards.yaml"))?;
    object["metadata"]["name"] = json!(cluster);
    if let Some(s3) = s3 {
        object["spec"]["backup"] = json!({"s3": s3});
    }
    let template = &mut object["spec"]["databases"]["templates"][0];
    template["name"] = json!(database);
    edit(&mut template["spec"]);
    let text = object.to_string();
    Ok(Manifest { file: "two-shards.yaml", namespace: NAMESPACE, cluster, database, text, password: None })
}
