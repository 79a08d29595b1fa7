//! Deletion of namespaces with clusters.

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use k8s_openapi::api::core::v1::Namespace;
use kube::api::Api;
use kube::runtime::wait::await_condition;
use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use tokio::time::timeout;

use super::edits::cluster;
use super::objects::{CLUSTERS, Requests, STATEFUL_SETS, path};
use super::{create_cluster, create_namespace, operator};
use crate::installation::{PATIENCE, delete_namespace, eventually};

/// Deletes namespaces in a random order, and returns how many of them are gone in the end.
pub async fn delete_all(requests: &Requests, namespaces: &[String], seed: u64) -> usize {
    let mut order: Vec<&String> = namespaces.iter().collect();
    order.shuffle(&mut StdRng::seed_from_u64(seed));
    for namespace in &order {
        delete_namespace(requests.0.clone(), namespace).await;
    }
    let api: Api<Namespace> = Api::all(requests.0.clone());
    let mut going: FuturesUnordered<_> = order
        .iter()
        .map(|namespace| await_condition(api.clone(), namespace, |found: Option<&Namespace>| found.is_none()))
        .collect();
    while let Ok(Some(watched)) = timeout(PATIENCE, going.next()).await {
        watched.unwrap();
    }
    let mut gone = 0;
    for namespace in &order {
        match requests.get(&format!("/api/v1/namespaces/{namespace}")).await {
            (404, _) => gone += 1,
            (_, answer) => println!("namespace {namespace} is left: {}", answer["status"]),
        }
    }
    gone
}

/// The clusters are in different states: just created, partly created, complete, being deleted, or released.
#[tokio::test]
async fn namespaces_with_clusters_can_be_deleted() {
    const COUNT: usize = 20;
    let _turn = super::TURN.lock().await;
    let operator = operator().await;
    let requests = Requests(operator.installation.control_plane.client());
    let namespaces: Vec<String> = (0..COUNT).map(|number| format!("goes-{number}")).collect();
    for (number, namespace) in namespaces.iter().enumerate() {
        create_namespace(&requests, namespace).await;
        let mut cluster = cluster("any");
        if number % 2 == 1 {
            // With an external topology, the children have a finalizer.
            let address = format!("etcd.{namespace}.example.com:2379");
            cluster["spec"]["globalTopoServer"] = serde_json::json!({
                "rootPath": "/multigres/global", "external": { "address": address },
            });
        }
        let (code, answer) = operator.running(create_cluster(&requests, namespace, &cluster)).await;
        assert_eq!(code, 201, "{answer}");
    }
    // Delete the clusters while only some of them have objects.
    let made = || async { (!requests.list(STATEFUL_SETS, Some("goes-0")).await.is_empty()).then_some(()) };
    operator.running(eventually("some are made", made)).await.unwrap();
    requests.delete(&path(CLUSTERS, "goes-2", "any"), "Background").await;
    requests.delete(&path(CLUSTERS, "goes-3", "any"), "Foreground").await;
    let orphaned = requests.delete(&path(CLUSTERS, "goes-4", "any"), "Orphan").await;
    assert_eq!(orphaned.0, 200, "{}", orphaned.1);
    let seed = rand::random();
    assert_eq!(operator.running(delete_all(&requests, &namespaces, seed)).await, COUNT, "seed {seed:016x}");
}
