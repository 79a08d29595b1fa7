//! Pods that Kubernetes does not start, and changes that must wait for them.

use serde_json::{Value, json};

use crate::installation::{Installation, Namespace};
use crate::samples::{SMALL, converged};

/// Waits until an object is progressing for this reason, with a message that has all of these parts.
async fn until_reported(namespace: &Namespace<'_>, kind: &str, name: &str, reason: &str, parts: &[&str]) {
    let is_reported = |object: &Value| {
        object["status"]["conditions"].as_array().into_iter().flatten().any(|condition| {
            let message = condition["message"].as_str().unwrap();
            condition["reason"] == reason && parts.iter().all(|part| message.contains(part))
        })
    };
    namespace.until(kind, name, &format!("{reason} {parts:?}"), is_reported).await;
}

#[tokio::test]
async fn pods_that_cannot_start_say_why_and_can_be_corrected() {
    let namespace = Installation::shared().await.namespace("obstacles").await;
    let with = |class: &str, account: &str, zone: Option<&str>| {
        let mut cluster: Value = serde_saphyr::from_str(SMALL).unwrap();
        let spec = &mut cluster["spec"];
        let volume =
            &mut spec["databases"]["templates"][0]["spec"]["pools"][0]["primary"]["dataVolumeClaimTemplate"];
        volume["storageClassName"] = json!(class);
        spec["backup"] = json!({"filesystem": {"volumeClaimTemplate": volume.clone()}});
        spec["admin"] = json!({"spec": {"serviceAccountName": account}});
        if let Some(zone) = zone {
            spec["cells"]["templates"][0]["spec"]["placement"] = json!({"zone": zone});
        }
        cluster.to_string()
    };
    namespace.apply(&with("missing", "nobody", Some("nowhere"))).await.unwrap();
    for (kind, name, parts) in [
        ("multishard", "small-app-default-0-inf", ["is not bound", "missing", "storageClassName"]),
        ("multiadmin", "small-admin", ["refuses a pod of Deployment", "nobody", "Create the ServiceAccount"]),
        ("multicell", "small-a", ["cannot be scheduled", "node affinity/selector", "placement"]),
    ] {
        until_reported(&namespace, kind, name, "PodCannotStart", &parts).await;
    }
    until_reported(&namespace, "multigrescluster", "small", "PodCannotStart", &[]).await;

    namespace.apply(&with("standard", "default", None)).await.unwrap();
    converged(&namespace, "small").await;
    // The backup volume is ReadWriteOnce.
    let instances = ["get", "pods", "-l", "multigres.com/shard", "-o", "jsonpath={.items[*].spec.nodeName}"];
    let nodes = namespace.must(&instances).await;
    let nodes: Vec<&str> = nodes.split(' ').collect();
    assert_eq!(nodes, [nodes[0]; 3]);
}

#[tokio::test]
async fn etcd_is_not_rolled_out_while_a_member_is_missing() {
    let namespace = Installation::shared().await.namespace("etcd-rollout").await;
    let with = |label: &str, cell: Value| {
        let spec = json!({
            "globalTopoServer": {"rootPath": "/m", "managedSpec": {"podLabels": {"version": label}}},
            "cells": {"templates": [{"name": "a", "spec": cell}]},
        });
        json!({"apiVersion": "multigres.com/v1alpha1", "kind": "MultigresCluster", "metadata": {"name": "c"}, "spec": spec})
            .to_string()
    };
    let cell = || json!({"multiGateway": {"service": {"type": "ClusterIP"}}});
    let versions = async || {
        let labels = "jsonpath={.items[*].metadata.labels.version}";
        namespace.must(&["get", "pods", "-l", "multigres.com/component=etcd", "-o", labels]).await
    };
    namespace.apply(&with("1", cell())).await.unwrap();
    converged(&namespace, "c").await;
    namespace.must(&["create", "quota", "none", "--hard=pods=0"]).await;
    namespace.until("quota", "none", "enforced", |quota| quota["status"]["used"].is_object()).await;
    namespace.must(&["delete", "pod", "c-etcd-0"]).await;

    namespace.apply(&with("2", cell())).await.unwrap();
    until_reported(&namespace, "toposerver", "c-etcd", "RollingOut", &["once c-etcd-0 is ready"]).await;
    until_reported(&namespace, "toposerver", "c-etcd", "PodCannotStart", &["exceeded quota: none"]).await;
    assert_eq!(versions().await, "1 1");

    namespace.must(&["delete", "quota", "none"]).await;
    assert!(namespace.get("pdb", "c-multigateway-a").await.is_some());
    let mut in_zone = cell();
    in_zone["placement"] = json!({"zone": "zone1"});
    namespace.apply(&with("3", in_zone)).await.unwrap();
    converged(&namespace, "c").await;
    assert_eq!(versions().await, "3 3 3");
    assert_eq!(namespace.get("pdb", "c-multigateway-a").await, None);
}

#[tokio::test]
async fn the_refused_pod_of_a_restore_is_reported() {
    let namespace = Installation::shared().await.namespace("restore-refused").await;
    let mut cluster: Value = serde_saphyr::from_str(SMALL).unwrap();
    let database = &mut cluster["spec"]["databases"]["templates"][0]["spec"];
    database["pools"][0]["primary"]["serviceAccountName"] = json!("nobody");
    let bucket = json!({"s3": {"bucket": "former", "region": "eu-west-1"}});
    database["restoreFrom"] = json!({"cluster": "former", "database": "app", "repository": bucket});
    namespace.apply(&cluster.to_string()).await.unwrap();
    let parts = ["refuses a pod of Job", "Create the ServiceAccount"];
    until_reported(&namespace, "multishard", "small-app-default-0-inf", "PodCannotStart", &parts).await;
}
