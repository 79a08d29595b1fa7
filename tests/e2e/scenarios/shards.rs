//! Databases with several shards: the sharded manifest of the proposal, used as `docs/sharding.md` describes.

mod database;
mod restores;

use anyhow::{Context, ensure};
use serde_json::{Value, json};

use self::database::{Database, MULTIGRES, POSTGRES};
pub use self::restores::{
    all_shards_come_back_or_none, each_shard_is_restored_from_a_bucket, each_shard_is_restored_from_a_volume,
};
use super::external::{self, run_etcd};
use super::proposal::sized;
use crate::bench::{Bench, delete_namespace};
use crate::cluster::{Manifest, create_namespace, patiently};

/// The namespace in the manifest of the proposal.
pub const NAMESPACE: &str = "multigres";
const CLUSTER: &str = "example-sharded-cluster";
const DATABASE: &str = "production_db";
const GROUP: &str = "orders_tg";
const SHARDS: [&str; 3] = ["default/0-inf", "orders_tg/0-80", "orders_tg/80-inf"];
/// The keys of the orders. Each shard gets some of them.
const KEYS: [u32; 6] = [1, 2, 3, 4, 7, 9];
/// Those of the shard `0-80`.
const LOW_KEYS: [u32; 3] = [1, 7, 9];

/// The manifest comes online with smaller sizes, and each shard takes rows through its Secret. The commands of the manual
/// create a table on two shards, route rows to them, and read all of them again.
pub async fn the_proposals_shards_serve(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let bench = &*bench;
    tokio::try_join!(run_etcd(bench), create_namespace(&bench.node, NAMESPACE))?;
    let database = Database::ready(bench, manifest(|_| {})?).await?;
    database.shell("kubectl get multigres").await?;
    start_client(&database).await?;
    each_secret_leads_to_its_shard(&database, &SHARDS).await?;
    rows_are_routed(&database).await?;
    a_failure_on_one_shard_is_reported(&database).await?;

    database.shell(&documented("create extension")?).await?;
    let report = "PGUSER=reports PGPASSWORD=$REPORTS sh -c \"$0\" route default 0 -Atc \"$1\"";
    let sum = "select count(*), sum(total) from all_orders where id > 1";
    let client = documented("# Usage: route")?;
    let sum = database.in_client(&["sh", "-c", report, &client, sum]).await?;
    ensure!(sum.trim() == "5|250", "the report over all shards: {sum}");

    let status = database.plugin(&["status", CLUSTER]).await?;
    for (role, expected) in [(" primary ", 3), (" gateway ", 4)] {
        let rows = status.lines().filter(|row| row.starts_with("    ") && row.contains(role));
        ensure!(rows.count() == expected, "not {expected} times {role:?}: {status}");
    }
    drop(database);
    let node = &bench.node;
    // The operator removes its records from the external etcd.
    delete_namespace(node, NAMESPACE).await?;
    delete_namespace(node, external::ETCD).await
}

/// A smaller version of [`the_proposals_shards_serve`], whose nine instances keep two cores busy: only the table group with
/// two shards, in one cell.
pub async fn two_shards_serve(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let bench = &*bench;
    create_namespace(&bench.node, NAMESPACE).await?;
    let reduce = |spec: &mut Value| {
        spec["cells"]["templates"] = json!([spec["cells"]["templates"][1]]);
        let groups = &mut spec["databases"]["templates"][0]["spec"]["tableGroups"];
        *groups = json!([groups[1]]);
        let pools = &mut groups[0]["shardTemplate"]["pools"];
        *pools = json!([pools[0]]);
    };
    let database = Database::ready(bench, manifest(reduce)?).await?;
    start_client(&database).await?;
    each_secret_leads_to_its_shard(&database, &SHARDS[1..]).await?;
    rows_are_routed(&database).await?;
    drop(database);
    delete_namespace(&bench.node, NAMESPACE).await
}

/// The manifest with the images of the testbed, and with sizes for one node. `edit` changes its spec further.
fn manifest(edit: impl FnOnce(&mut Value)) -> anyhow::Result<Manifest> {
    let text = sized(include_str!("../../samples/tablegroups-cluster.yaml"));
    let text = text.replace("postgres:15.3", POSTGRES).replace("multigres/multigres:latest", MULTIGRES);
    let mut cluster: Value = serde_saphyr::from_str(&text)?;
    let small = json!({"requests": {"cpu": "10m", "memory": "32Mi"}});
    let spec = &mut cluster["spec"];
    spec["globalTopoServer"]["managedSpec"] =
        json!({"image": "localhost/multigres/etcd:v3.6.18", "replicas": 1, "resources": small});
    for section in ["admin", "orchestrator"] {
        spec[section]["spec"] = json!({"image": MULTIGRES, "resources": small});
    }
    for cell in spec["cells"]["templates"].as_array_mut().context("the manifest has cells")? {
        cell["spec"]["multiGateway"] = json!({"image": MULTIGRES, "replicas": 1, "resources": small});
    }
    spec["databases"]["images"] = json!({"multiPooler": MULTIGRES});
    edit(spec);
    Ok(Manifest {
        file: "tablegroups-cluster.yaml",
        namespace: NAMESPACE,
        cluster: CLUSTER,
        database: DATABASE,
        text: cluster.to_string(),
        password: None,
    })
}

/// The shell script of the manual that contains a text, for the cluster of the proposal.
fn documented(text: &str) -> anyhow::Result<String> {
    let blocks = include_str!("../../../docs/sharding.md").split("```sh\n").skip(1);
    let script = blocks.filter_map(|rest| rest.split("```").next()).find(|script| script.contains(text));
    let script = script.with_context(|| format!("the manual has no script with {text:?}"))?;
    Ok(script.replace("shop", CLUSTER).replace("sales", DATABASE))
}

/// Adds the roles of the manual, and starts a client that logs in as `web`.
async fn start_client(database: &Database<'_>) -> anyhow::Result<()> {
    let roles = json!([{"name": "web", "access": "readWrite"}, {"name": "reports", "access": "readOnly"}]);
    let patch = json!([{"op": "add", "path": "/spec/databases/templates/0/spec/roles", "value": roles}]);
    database.shell(&format!("kubectl patch multigrescluster {CLUSTER} --type=json -p '{patch}'")).await?;
    let (web, reports) = (database.role_secret("web").await?, database.role_secret("reports").await?);
    let map = database.shell(&documented("kubectl get configmap")?).await?;
    let map = map.trim().strip_prefix("configmap/").context("there is no ConfigMap with the shard map")?;
    let variables = [
        ("PGUSER", web.as_str(), "username"),
        ("PGPASSWORD", &web, "password"),
        ("PGDATABASE", &web, "database"),
        ("REPORTS", &reports, "password"),
    ];
    database.start_client(&variables, Some(map)).await
}

async fn each_secret_leads_to_its_shard(database: &Database<'_>, shards: &[&str]) -> anyhow::Result<()> {
    ensure!(database.titles() == shards, "the shard map in the status has {:?}", database.titles());
    for (index, shard) in shards.iter().enumerate() {
        database.write(index, "create table if not exists marks (shard text primary key)").await?;
        database
            .write(index, &format!("insert into marks values ('{shard}') on conflict do nothing"))
            .await?;
        let update =
            format!("psql -XAtq \"$GATEWAY_{index}\" -c 'update marks set shard = shard returning shard'");
        let command = ["sh", "-c", &update];
        let mark = patiently(|| database.in_client(&command)).await?;
        ensure!(mark.trim() == *shard, "the gateway of {shard} leads to {mark}");
    }
    let marks = database.on_all("select shard from marks").await?;
    ensure!(marks == shards, "the rows of the shards: {marks:?}");
    Ok(())
}

/// The client of the manual finds the shard that holds a key, and the other shard refuses it. The plugin finds the one that owns it.
async fn rows_are_routed(database: &Database<'_>) -> anyhow::Result<()> {
    let create = documented("create table if not exists orders")?;
    patiently(|| database.shell(&create)).await?;
    let client = &documented("# Usage: route")?;
    let insert = |key: u32| format!("insert into orders values ({key}, {key}0) on conflict do nothing");
    for key in KEYS {
        let (text, insert) = (key.to_string(), insert(key));
        let command = ["sh", "-c", client, "route", GROUP, &text, "-c", &insert];
        patiently(|| database.in_client(&command)).await?;
    }
    let (low, high): (Vec<u32>, Vec<u32>) = KEYS.iter().partition(|key| LOW_KEYS.contains(key));
    for (shard, own, other) in [("0-80", &low, &high), ("80-inf", &high, &low)] {
        let (key, foreign) = own.first().zip(other.first()).context("a shard has no key")?;
        let key = key.to_string();
        let select =
            ["--table-group", GROUP, "--shard", shard, "--", "-Atc", "select id from orders order by id"];
        let ids = patiently(|| database.psql(&select)).await?;
        ensure!(ids.lines().eq(own.iter().map(u32::to_string)), "shard {shard} has {ids}");
        let owns = format!("select multigres_shard.owns('{key}')");
        let ask = ["--table-group", GROUP, "--key", &key, "--", "-Atc", &owns];
        ensure!(
            patiently(|| database.psql(&ask)).await?.trim() == "t",
            "the plugin misses the owner of key {key}"
        );

        let wrong =
            database.in_client(&["sh", "-c", client, "route", GROUP, &key, "-c", &insert(*foreign)]).await;
        let is_refused = |error: &anyhow::Error| error.to_string().contains("violates check constraint");
        ensure!(wrong.as_ref().is_err_and(is_refused), "key {foreign} on the shard of key {key}: {wrong:?}");
    }
    Ok(())
}

/// The table group `default` has no table `orders`.
async fn a_failure_on_one_shard_is_reported(database: &Database<'_>) -> anyhow::Result<()> {
    let count = "select count(*) from orders;";
    let psql =
        format!("echo '{count}' | kubectl multigres psql {CLUSTER} --all-shards -- -At; echo \"status $?\"");
    let printed = database.shell(&psql).await?;
    let expected = "-- default/0-inf: failed\n-- orders_tg/0-80: succeeded\n3\n-- orders_tg/80-inf: succeeded\n3\nstatus 1\n";
    ensure!(printed == expected, "{printed}");
    Ok(())
}
