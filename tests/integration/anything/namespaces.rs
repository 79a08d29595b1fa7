//! Deletion of namespaces with clusters.

use std::time::Duration;

use futures::future::join_all;
use k8s_openapi::api::core::v1::Namespace;
use kube::api::Api;
use kube::runtime::wait::await_condition;
use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use tokio::time::timeout;

use super::edits::cluster;
use super::objects::{CLUSTERS, Requests, STATEFUL_SETS, path};
use super::{create_namespace, operator};
use crate::installation::eventually;

/// Longest time for the deletion of a namespace. Only a failing test takes so long.
const PATIENCE: Duration = Duration::from_mins(5);

/// Deletes namespaces in a random order, and returns how many of them are gone in the end.
pub async fn delete_all(requests: &Requests, namespaces: &[String], seed: u64) -> usize {
    let mut order: Vec<&String> = namespaces.iter().collect();
    order.shuffle(&mut StdRng::seed_from_u64(seed));
    for namespace in &order {
        requests.delete(&format!("/api/v1/namespaces/{namespace}"), "Background").await;
    }
    let api: Api<Namespace> = Api::all(requests.0.clone());
    let gone = order.iter().map(async |namespace| {
        let none = |namespace: Option<&Namespace>| namespace.is_none();
        let gone = timeout(PATIENCE, await_condition(api.clone(), namespace, none)).await;
        let is_gone = matches!(gone, Ok(Ok(_)));
        if !is_gone {
            let (_, answer) = requests.get(&format!("/api/v1/namespaces/{namespace}")).await;
            println!("namespace {namespace} is left: {}", answer["status"]);
        }
        is_gone
    });
    join_all(gone).await.into_iter().filter(|gone| *gone).count()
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
        let at = path(CLUSTERS, namespace, "any");
        let (code, answer) = requests.create(at.rsplit_once('/').unwrap().0, &cluster).await;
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
