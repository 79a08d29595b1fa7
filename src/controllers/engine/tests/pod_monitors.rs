//! Tests of an engine on an API server that has PodMonitors, and sends the last page of their list late.

use serde_json::json;

use super::server::Server;
use super::{cluster, dependencies, eventually, run_engine};
use crate::build::POD_MONITOR;
use crate::components::Mode;
use crate::controllers::engine::*;
use crate::observe::ObjectKey;

/// Names of clusters. The first flag is true if the cluster wants a PodMonitor, the second one if it has one.
const CLUSTERS: [(&str, bool, bool); 3] =
    [("keeps", true, true), ("gets", true, false), ("loses", false, true)];

/// Longest time until a cluster is reconciled after the list is complete. Without a trigger, it would take ten
/// minutes.
const AT_ONCE: Duration = Duration::from_mins(1);

fn create(server: &Server, (name, is_wanted, exists): (&str, bool, bool)) {
    let mut cluster = cluster(name);
    cluster["spec"]["observability"] = json!({"metrics": false, "podMonitor": {"enabled": is_wanted}});
    server.create("multigresclusters", cluster);
    if exists {
        let cluster = server.get("multigresclusters", name, name).unwrap();
        let owner = json!({
            "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresCluster", "name": name, "controller": true,
            "uid": cluster["metadata"]["uid"],
        });
        let metadata = json!({
            "name": name, "namespace": name, "labels": {labels::CLUSTER: name}, "ownerReferences": [owner],
        });
        server.create("podmonitors", json!({"metadata": metadata}));
    }
}

#[tokio::test]
async fn pod_monitors_are_reconciled_once_all_are_listed() {
    let server = Server::default();
    for cluster in CLUSTERS {
        create(&server, cluster);
    }
    let engine = Engine::new(&Scope::All, dependencies(server.client(), Components::new(Mode::Absent)));
    let objects = engine.caches().objects;
    let is_known = |name: &str| objects.get(&ObjectKey::new(POD_MONITOR, name, name)).is_some();
    eventually("the first page is known", || is_known("keeps") && is_known("loses")).await;

    let is_reconciled =
        |name: &str| !server.get("multigresclusters", name, name).unwrap()["status"].is_null();
    let monitors = || CLUSTERS.map(|(name, ..)| server.get("podmonitors", name, name).is_some());
    let observed = async {
        eventually("all clusters are reconciled", || CLUSTERS.iter().all(|(name, ..)| is_reconciled(name)))
            .await;
        assert_eq!((objects.is_served(POD_MONITOR), objects.is_complete(POD_MONITOR)), (Some(true), false));
        assert_eq!(monitors(), [true, false, false]);
        server.complete_pod_monitors();
        let are_as_wanted = || monitors() == [true, true, false];
        timeout(AT_ONCE, eventually("the missing one is created", are_as_wanted)).await.unwrap();
    };
    run_engine(engine, observed).await;
}
