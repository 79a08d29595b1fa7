//! Several databases and shards in one cluster.

use std::collections::BTreeSet;

use multigres_crds::{migration, resolve};
use serde_json::{Value, json};

use crate::installation::{Installation, Namespace, eventually};
use crate::samples::{SMALL, condition, converged, small};

pub const SHARDED: &str = "    - name: orders
      spec:
        tableGroups:
        - name: big
          partitioning: {shards: 2}
          shardTemplate:
            pools:
            - type: replica
              cell: a
              replicas: 2
              dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
";
const NO_UNIT: &str = "!multigres.com/unit";

/// The small cluster with its database twice.
fn two_databases() -> String {
    let (_, database) = SMALL.split_once("    - name: app\n").unwrap();
    format!("{SMALL}    - name: audit\n{database}")
}

/// The uids of the selected objects.
async fn uids(namespace: &Namespace<'_>, kinds: &str, selector: &str) -> BTreeSet<String> {
    let found =
        namespace.must(&["get", kinds, "-l", selector, "-o", "jsonpath={.items[*].metadata.uid}"]).await;
    found.split_whitespace().map(str::to_owned).collect()
}

#[tokio::test]
async fn shards_come_and_go_without_a_restart_of_other_databases() {
    let namespace = small("units").await;
    let before = uids(&namespace, "pods", NO_UNIT).await;
    namespace.apply(&format!("{SMALL}{SHARDED}")).await.unwrap();
    let cluster = converged(&namespace, "small").await;
    assert_eq!(uids(&namespace, "pods", NO_UNIT).await, before);

    let map = namespace.get("configmap", "small-orders-shards").await.unwrap();
    let map: Value = serde_json::from_str(map["data"]["shards.json"].as_str().unwrap()).unwrap();
    let shards = map["shards"].as_array().unwrap();
    let ranges: Vec<Value> = shards.iter().map(|shard| json!([shard["from"], shard["until"]])).collect();
    assert_eq!(ranges, [json!([0, 128]), json!([128, 256])]);
    let in_status = &cluster["status"]["databases"]["orders"]["shards"];
    let mut services = vec!["small-multigateway-a".to_owned()];
    for (index, shard) in shards.iter().enumerate() {
        assert_eq!(
            (&shard["host"], &shard["secret"]),
            (&in_status[index]["host"], &in_status[index]["secret"])
        );
        let hosts = "go-template={{.data.host | base64decode}} {{.data.host_gateway | base64decode}}";
        let hosts = namespace.must(&["get", "secret", shard["secret"].as_str().unwrap(), "-o", hosts]).await;
        let (host, gateway) = hosts.split_once(' ').unwrap();
        assert_eq!(shard["host"], host);
        let primary = namespace.get("service", host.split('.').next().unwrap()).await.unwrap();
        assert_eq!(primary["spec"]["selector"]["multigres.com/shard"], shard["keyRange"]);
        services.push(gateway.split('.').next().unwrap().to_owned());
    }
    let mut gateways = BTreeSet::new();
    for service in services {
        let service = namespace.get("service", &service).await.unwrap();
        let selector = service["spec"]["selector"].as_object().unwrap().iter();
        let selector: Vec<String> =
            selector.map(|(key, value)| format!("{key}={}", value.as_str().unwrap())).collect();
        let selected = uids(&namespace, "pods", &selector.join(",")).await;
        assert!(selected.len() == 1 && gateways.insert(selected), "{selector:?}");
    }

    namespace.apply(SMALL).await.unwrap();
    let kinds = "multigres,deployments,statefulsets,services,configmaps,networkpolicies,pods";
    let is_gone =
        || async { uids(&namespace, kinds, "multigres.com/database=orders").await.is_empty().then_some(()) };
    eventually("everything of the removed database is gone", is_gone).await.unwrap();
    assert_eq!(uids(&namespace, "pods", NO_UNIT).await, before);
}

#[tokio::test]
async fn the_etcd_of_a_cell_is_deleted_with_the_cell() {
    let namespace = small("cell-etcd").await;
    let cell = json!({"name": "b", "spec": {"topoServer": {"managedSpec": {"replicas": 1}}}});
    let patch = async |operation: Value| {
        let patch = json!([operation]).to_string();
        namespace.must(&["patch", "multigrescluster", "small", "--type=json", "-p", &patch]).await
    };
    patch(json!({"op": "add", "path": "/spec/cells/templates/1", "value": cell})).await;
    let is_available = |etcd: &Value| etcd["status"]["available"] == "True";
    namespace.until("toposerver", "small-etcd-b", "it is available", is_available).await;
    patch(json!({"op": "remove", "path": "/spec/cells/templates/1"})).await;
    let is_gone = || async { namespace.get("toposerver", "small-etcd-b").await.is_none().then_some(()) };
    eventually("the etcd is gone", is_gone).await.unwrap();
}

#[tokio::test]
async fn the_gateways_of_the_cells_stop_while_all_shards_are_units() {
    let namespace = small("only-units").await;
    let gateways = || uids(&namespace, "pods", "multigres.com/component=multigateway");
    let (rest, _) = SMALL.split_once("    - name: app\n").unwrap();
    namespace.apply(&format!("{rest}{SHARDED}")).await.unwrap();
    converged(&namespace, "small").await;
    eventually("the gateways are gone", || async { gateways().await.is_empty().then_some(()) })
        .await
        .unwrap();

    namespace.apply(&format!("{SMALL}{SHARDED}")).await.unwrap();
    eventually("a gateway runs", || async { (gateways().await.len() == 1).then_some(()) }).await.unwrap();
}

#[tokio::test]
async fn the_shard_map_outlasts_a_change_of_the_leading_shard() {
    let namespace = small("shard-map").await;
    namespace.apply(&format!("{SMALL}{SHARDED}")).await.unwrap();
    converged(&namespace, "small").await;
    let before = namespace.get("configmap", "small-orders-shards").await.unwrap();

    let (_, group) = SHARDED.split_once("        tableGroups:\n").unwrap();
    let first = group.replace("name: big", "name: all").replace("shards: 2", "shards: 1");
    namespace.apply(&format!("{SMALL}{SHARDED}{first}")).await.unwrap();
    let has_all =
        |map: &Value| map["data"]["shards.txt"].as_str().is_some_and(|text| text.lines().count() == 3);
    let after = namespace.until("configmap", "small-orders-shards", "it has three shards", has_all).await;
    assert_eq!(after["metadata"]["uid"], before["metadata"]["uid"]);
    assert_eq!(after["metadata"]["labels"], before["metadata"]["labels"]);
    assert_ne!(after["metadata"]["ownerReferences"], before["metadata"]["ownerReferences"]);
}

/// Stores the cluster with two databases as an earlier release did: both shards are in the cluster's own root.
async fn store_with_shared_gateways(namespace: &Namespace<'_>) {
    namespace.opt_out(true).await;
    namespace.apply(SMALL).await.unwrap();
    converged(namespace, "small").await;
    namespace.apply(&two_databases().replacen("\nspec:\n", "\nspec:\n  paused: true\n", 1)).await.unwrap();
    let mut alone = namespace.get("multigrescluster", "small").await.unwrap();
    alone["spec"]["databases"]["defaultDatabase"] = json!("audit");
    let alone = serde_json::from_value(alone).unwrap();
    let mut shard = json!(resolve::shards(&alone).find(|shard| shard.spec.database == "audit").unwrap());
    shard["spec"]["pods"]["workloadRevision"] = json!(migration::FORMAT - 1);
    let earlier = json!({"spec": {"pods": shard["spec"]["pods"]}}).to_string();
    namespace.must(&["patch", "multishard", "small-app-default-0-inf", "--type=merge", "-p", &earlier]).await;
    let mut other = namespace.get("multishard", "small-app-default-0-inf").await.unwrap();
    shard["metadata"]["ownerReferences"] = other["metadata"]["ownerReferences"].take();
    namespace.with_input(&["create", "-f", "-"], &shard.to_string()).await.unwrap();
    namespace.apply(&two_databases()).await.unwrap();
    let runs = |shard: &Value| shard["status"]["readyInstances"] == 3;
    namespace.until("multishard", "small-audit-default-0-inf", "its instances run", runs).await;
    namespace.opt_out(false).await;
}

#[tokio::test]
async fn stored_databases_that_share_gateways_are_reported_and_can_be_separated() {
    let namespace = Installation::shared().await.namespace("shared-gateways").await;
    store_with_shared_gateways(&namespace).await;
    let cluster = converged(&namespace, "small").await;
    for (type_, status) in [("Ready", "False"), ("Stalled", "True"), ("SharedGateways", "True")] {
        assert_eq!(condition(&cluster, type_), Some((status, "SharedGateways")), "{type_}");
    }
    let (gateways, instances) =
        ("multigres.com/component=multigateway", "multigres.com/pool,multigres.com/database");
    let (staying, moving) = (format!("{instances}=app"), format!("{instances}=audit"));
    let (old_gateways, kept) =
        (uids(&namespace, "pods", gateways).await, uids(&namespace, "pods", &staying).await);
    let volumes = uids(&namespace, "pvc", "multigres.com/database").await;

    // The new orchestrators start only after everything else has come to rest.
    let no_pods = json!({
        "apiVersion": "v1", "kind": "LimitRange", "metadata": { "name": "no-pods" },
        "spec": { "limits": [{ "type": "Pod", "max": { "cpu": "1m" } }] },
    });
    namespace.apply(&no_pods.to_string()).await.unwrap();
    let separate = two_databases().replace("  databases:\n", "  databases:\n    defaultDatabase: app\n");
    namespace.apply(&separate).await.unwrap();
    let waits = || async {
        namespace
            .must(&["get", "multishards", "-o", "json"])
            .await
            .contains("one of its orchestrators")
            .then_some(())
    };
    eventually("the instances wait for an orchestrator", waits).await.unwrap();
    tokio::time::sleep(std::time::Duration::from_secs(3)).await;
    namespace.must(&["delete", "limitrange", "no-pods"]).await;
    let is_separate = |cluster: &Value| condition(cluster, "SharedGateways").is_none();
    namespace.until("multigrescluster", "small", "the gateways serve one database", is_separate).await;
    converged(&namespace, "small").await;
    assert_eq!(uids(&namespace, "pods", &format!("{moving},multigres.com/unit")).await.len(), 3);
    assert_eq!(uids(&namespace, "pods", &staying).await, kept);
    assert_eq!(uids(&namespace, "pvc", "multigres.com/database").await, volumes);
    let are_replaced = || async {
        let now = uids(&namespace, "pods", gateways).await;
        (!now.is_empty() && now.is_disjoint(&old_gateways)).then_some(())
    };
    eventually("the gateways have restarted", are_replaced).await.unwrap();
}
