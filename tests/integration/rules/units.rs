//! Cases of units, of the etcds of cells, and of clusters that were stored without `defaultDatabase`.

use super::warnings::Warned;
use super::*;

pub fn default_database(cluster: &mut Value, name: &str) {
    cluster["spec"]["databases"]["defaultDatabase"] = json!(name);
}

/// Gives the second database this many table groups, each with 64 shards.
fn groups(cluster: &mut Value, count: usize) {
    default_database(cluster, "short");
    group(cluster)["partitioning"]["shards"] = json!(64);
    fill(&mut database(cluster, 1)["spec"]["tableGroups"], count);
}

pub const CASES: &[Case] = &[
    ("C33", |c| groups(c, 15), &[]),
    (
        "C33",
        |c| groups(c, 16),
        &[(
            "TooMany",
            "spec.databases.templates",
            "1024 shards have gateways of their own, and with these cells at most 1000",
        )],
    ),
    ("C34", |c| cell(c)["spec"]["topoServer"] = json!({"managedSpec": {}}), &[]),
    (
        "C34",
        |c| {
            cell(c)["spec"]["topoServer"] = json!({"managedSpec": {}});
            topology(c)["external"] = json!({"address": "etcd.cells.example.com:2379"});
        },
        &[(
            "Required",
            "spec.cells.templates[0].spec.topoServer.managedSpec.image",
            "the global etcd has none to inherit",
        )],
    ),
];

/// Updates of the cluster that [`store`] creates.
pub const STORED: &[Case] = &[
    ("C32", |c| default_database(c, "full"), &[]),
    (
        "C32",
        |c| default_database(c, "ful"),
        &[("NotFound", "spec.databases.defaultDatabase", "did you mean \"full\"?")],
    ),
    ("U18", |c| default_database(c, "full"), &[]),
    (
        "U18",
        |c| {
            default_database(c, "full");
            c["spec"]["cells"]["managed"] = json!(false);
        },
        &[(
            "Forbidden",
            "spec.databases.defaultDatabase",
            "\"short\" cannot move to gateways of its own while cells.managed",
        )],
    ),
];

/// Warnings about updates of the cluster that [`store`] creates.
pub const WARNED: &[Warned] = &[(
    "W23",
    |c| c["spec"]["deletionProtection"] = json!(true),
    "writes can reach the wrong database: the gateways are shared by \"short\", \"full\"",
    |c| default_database(c, "short"),
)];

/// The valid cluster with a second table group, as an earlier operator stored it.
pub fn stored() -> Value {
    edited(sound(), |c| {
        fill(&mut database(c, 1)["spec"]["tableGroups"], 2);
        c["spec"]["databases"]["replaceLostInstances"] = json!(false);
    })
}

pub async fn store(namespace: &Namespace<'_>) {
    namespace.opt_out(true).await;
    namespace.clusters().create(&stored()).await.allowed();
    namespace.opt_out(false).await;
}

#[tokio::test]
async fn the_rules_for_clusters_without_a_default_database_apply() {
    let namespace = Installation::shared().await.namespace("rules-stored").await;
    store(&namespace).await;
    let clusters = namespace.clusters().dry_run();
    let update = async |edit| clusters.update_spec("sound", &edited(stored(), edit)["spec"]).await;
    for (rule, edit, causes) in STORED {
        eprintln!("{rule} {causes:?}");
        match *causes {
            [] => drop(update(*edit).await.allowed()),
            causes => update(*edit).await.assert_invalid(causes),
        }
    }
    for (_, warned, says, silent) in WARNED {
        update(*warned).await.allowed().assert_warns(says);
        update(*silent).await.allowed().assert_silent(says);
    }
    let stops = "full: 3 pods restart at once (defaultDatabase): the database stops for about a minute";
    update(|c| default_database(c, "short")).await.allowed().assert_warns(stops);
    // Null does not keep a new cluster from getting the field.
    let mut new = sound_as("new");
    new["spec"]["databases"]["defaultDatabase"] = json!(null);
    clusters.create(&new).await.allowed().assert_silent("writes can reach the wrong database");
}
