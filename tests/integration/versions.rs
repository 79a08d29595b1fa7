//! Hibernation, and the objects of a data version that never serves.

use serde_json::{Value, json};

use crate::installation::Namespace;
use crate::samples::{SMALL, condition, converged, small};

async fn objects(namespace: &Namespace<'_>, kinds: &str, fields: &str) -> String {
    namespace
        .must(&[
            "get",
            kinds,
            "-o",
            &format!("jsonpath={{range .items[*]}}{{.metadata.name}} {fields}\n{{end}}"),
        ])
        .await
}

#[tokio::test]
async fn a_hibernated_cluster_keeps_its_volumes_and_takes_changes_when_it_wakes() {
    let namespace = small("hibernation").await;
    let deletes =
        SMALL.replace("\nspec:\n", "\nspec:\n  persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}\n");
    namespace.apply(&deletes).await.unwrap();
    converged(&namespace, "small").await;
    let state = async || {
        [
            objects(&namespace, "pvc", "{.metadata.uid}").await,
            objects(&namespace, "statefulsets,deployments", "{.spec}").await,
        ]
    };
    let before = state().await;

    let asleep = deletes.replace("\nspec:\n", "\nspec:\n  hibernated: true\n");
    assert!(namespace.apply(&asleep).await.unwrap().contains("all pods stop"));
    let sleeps = |cluster: &Value| {
        cluster["status"]["observedGeneration"] == cluster["metadata"]["generation"]
            && condition(cluster, "Hibernated") == Some(("True", "Stopped"))
    };
    let cluster = namespace.until("multigrescluster", "small", "hibernated", sleeps).await;
    assert_eq!((condition(&cluster, "Ready"), objects(&namespace, "pods", "").await), (None, String::new()));

    let told = namespace
        .apply(&asleep.replace("admin: {spec: {replicas: 1}}", "admin: {spec: {replicas: 2}}"))
        .await
        .unwrap();
    assert!(told.contains("until the cluster wakes"), "{told}");
    namespace.until("multigrescluster", "small", "hibernated", sleeps).await;
    assert_eq!(namespace.get("multiadmin", "small-admin").await.unwrap()["spec"]["replicas"], 1);

    namespace.apply(&deletes).await.unwrap();
    assert_eq!(condition(&converged(&namespace, "small").await, "Hibernated"), None);
    assert_eq!(state().await, before);
}

#[tokio::test]
async fn a_withdrawn_version_changes_nothing_for_clients() {
    let namespace = small("withdrawn").await;
    let state = async || {
        let secrets = objects(&namespace, "secrets", "{.metadata.resourceVersion}").await;
        let of_first =
            [secrets, objects(&namespace, "services,statefulsets,deployments", "{.spec}").await].concat();
        of_first
            .lines()
            .filter(|line| !line.split(' ').next().unwrap().contains("-v2"))
            .collect::<Vec<_>>()
            .join("\n")
    };
    let before = state().await;
    let asks = |version: i32| {
        SMALL.replace(
            "        pools:\n",
            &format!("        dataVersion: {version}\n        restoreFrom: {{}}\n        pools:\n"),
        )
    };
    let told = namespace.apply(&asks(2)).await.unwrap();
    for part in ["its data is replaced", "left behind", "writes stop", "needs room for 3 further instances"] {
        assert!(told.contains(part), "{part:?} is not in {told}");
    }
    let versions = |cluster: &Value| {
        cluster["status"]["databases"]["app"]["dataVersions"].as_array().map_or(0, Vec::len)
    };
    let cluster =
        namespace.until("multigrescluster", "small", "building", |cluster| versions(cluster) == 2).await;
    assert_eq!(cluster["status"]["databases"]["app"]["dataVersions"][1]["standing"], json!("Next"));
    assert_eq!(condition(&cluster, "Ready"), Some(("False", "ReplacingData")));
    assert_eq!(state().await, before);

    let told = namespace.apply(SMALL).await.unwrap();
    assert!(told.contains("has never served") && !told.contains("writes stop"), "{told}");
    namespace.until("multigrescluster", "small", "withdrawn", |cluster| versions(cluster) == 1).await;
    converged(&namespace, "small").await;
    assert_eq!(state().await, before);
    assert!(namespace.apply(&asks(2)).await.unwrap_err().contains("use 3"));
}

#[tokio::test]
async fn retain_reaches_a_hibernated_cluster() {
    let namespace = small("retained-asleep").await;
    let with = |lines: &str| SMALL.replace("\nspec:\n", &format!("\nspec:\n{lines}"));
    let deletes = "  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}\n";
    let owners = async || objects(&namespace, "pvc", "{.metadata.ownerReferences[*].kind}").await;
    namespace.apply(&with(deletes)).await.unwrap();
    converged(&namespace, "small").await;
    namespace.apply(&with(&format!("{deletes}  hibernated: true\n"))).await.unwrap();
    let sleeps = |cluster: &Value| condition(cluster, "Hibernated") == Some(("True", "Stopped"));
    namespace.until("multigrescluster", "small", "hibernated", sleeps).await;
    assert!(owners().await.contains("StatefulSet"));

    namespace.apply(&with("  hibernated: true\n")).await.unwrap();
    for line in owners().await.lines() {
        let is_free = |claim: &Value| claim["metadata"]["ownerReferences"].is_null();
        namespace.until("pvc", line.split(' ').next().unwrap(), "retained", is_free).await;
    }
}
