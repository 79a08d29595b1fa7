//! Pods that Kubernetes does not start, and changes that must wait for them.

use multigres_agent::reports::NEEDS_BYTES;
use multigres_crds::labels::{self, Labels};
use multigres_crds::names;
use serde_json::{Value, json};
use testbed::{Options, PodReadiness};

use crate::installation::{Installation, Namespace, eventually};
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

#[tokio::test]
async fn a_restore_gets_other_requests_only_until_a_node_runs_it() {
    let options = Options { fake_nodes: 1, pod_readiness: PodReadiness::ByHand, ..Options::default() };
    let installation = Installation::start(options).await.unwrap();
    let namespace = installation.namespace("restore-too-large").await;
    for (cpu, expected, is_scheduled) in
        [("900k", "900k", false), ("100m", "100m", true), ("200m", "100m", true)]
    {
        let bucket = json!({"s3": {"bucket": "former", "region": "eu-west-1"}});
        let database = json!({
            "storage": "1Gi", "resources": {"requests": {"cpu": cpu}},
            "restoreFrom": {"cluster": "former", "database": "app", "repository": bucket},
        });
        let cluster = json!({
            "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresCluster", "metadata": {"name": "c"},
            "spec": {"databases": {"templates": [{"name": "app", "spec": database}]}},
        });
        namespace.apply(&cluster.to_string()).await.unwrap();
        let has_seen = |shard: &Value| {
            shard["spec"]["pools"][0]["postgres"]["resources"]["requests"]["cpu"] == cpu
                && shard["status"]["observedGeneration"] == shard["metadata"]["generation"]
        };
        namespace.until("multishard", "c-app-default-0-inf", cpu, has_seen).await;
        let asks = |of: &Value| of["spec"]["containers"][0]["resources"]["requests"]["cpu"] == expected;
        namespace
            .until("job", "c-app-default-0-inf-restore", expected, |job| asks(&job["spec"]["template"]))
            .await;
        let has_pod = || async {
            let pods = namespace.must(&["get", "pods", "-l", "job-name", "-o", "json"]).await;
            let pod = serde_json::from_str::<Value>(&pods).unwrap()["items"].get(0)?.clone();
            (asks(&pod) && pod["spec"]["nodeName"].is_string() == is_scheduled).then_some(())
        };
        eventually("the Job has its pod", has_pod).await.unwrap();
    }
}

/// A claim that is left of the shard of a deleted cluster. A finalizer keeps it, also after its deletion.
async fn leave_claim(namespace: &Namespace<'_>, cluster: &str, name: &str, pool: Option<&str>) {
    let shard = names::Shard { cluster, database: "app", table_group: "default", shard: "0-inf", version: 1 };
    let mut labels = Labels::of_shard(&shard).selector();
    labels.extend(pool.map(|pool| (labels::POOL.to_owned(), pool.to_owned())));
    let claim = json!({
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": name, "labels": labels, "finalizers": ["example.com/held"]},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
    });
    namespace.apply(&claim.to_string()).await.unwrap();
}

async fn release_claim(namespace: &Namespace<'_>, name: &str) {
    namespace
        .must(&["patch", "pvc", name, "--type=merge", "-p", r#"{"metadata":{"finalizers":null}}"#])
        .await;
}

#[tokio::test]
async fn a_restore_does_not_guess_among_the_backup_volumes_of_a_deleted_source() {
    let namespace = Installation::shared().await.namespace("restore-moved").await;
    let (first, moved) = ("former-app-default-0-inf-backup", "former-app-default-0-inf-fast-backup");
    for name in [first, moved] {
        leave_claim(&namespace, "former", name, None).await;
    }
    let mut cluster: Value = serde_saphyr::from_str(SMALL).unwrap();
    let mut restoring = |from: Value| {
        cluster["spec"]["databases"]["templates"][0]["spec"]["restoreFrom"] = from;
        cluster.to_string()
    };
    let mut from = json!({"cluster": "former", "database": "app"});
    namespace.apply(&restoring(from.clone())).await.unwrap();
    let parts = ["exactly one volume", "restoreFrom.repository"];
    until_reported(&namespace, "multishard", "small-app-default-0-inf", "RestoreFailed", &parts).await;
    let job = "small-app-default-0-inf-restore";
    assert_eq!(namespace.get("job", job).await, None);

    from["repository"] = json!({"claim": {"name": moved}});
    namespace.apply(&restoring(from)).await.unwrap();
    namespace.until("job", job, "reads the named volume", |job| job.to_string().contains(moved)).await;
    for name in [first, moved] {
        release_claim(&namespace, name).await;
    }
}

#[tokio::test]
async fn a_database_looks_for_its_backups_once_its_former_volumes_are_gone() {
    let namespace = Installation::shared().await.namespace("recovery-waits").await;
    let claim = "data-small-app-default-0-inf-a-primary-pg-0";
    leave_claim(&namespace, "small", claim, Some("a-primary")).await;
    namespace.must(&["delete", "pvc", claim, "--wait=false"]).await;
    // Without its password, the shard would wait for another reason.
    namespace
        .must(&["create", "secret", "generic", "small-app-password", "--from-literal=password=kept"])
        .await;
    let mut cluster: Value = serde_saphyr::from_str(SMALL).unwrap();
    cluster["spec"]["backup"] =
        json!({"ifExists": "Restore", "s3": {"bucket": "own", "region": "eu-west-1"}});
    namespace.apply(&cluster.to_string()).await.unwrap();
    until_reported(
        &namespace,
        "multishard",
        "small-app-default-0-inf",
        "Restoring",
        &["still being deleted"],
    )
    .await;
    assert_eq!(namespace.must(&["get", "statefulsets,jobs", "-l", labels::SHARD, "-o", "name"]).await, "");

    release_claim(&namespace, claim).await;
    namespace.until("job", "small-app-default-0-inf-recover", "is created", |_| true).await;
}

#[tokio::test]
async fn a_database_that_comes_back_gets_volumes_with_room_for_its_backup() {
    let namespace = Installation::shared().await.namespace("recovery-grows").await;
    let mut cluster: Value = serde_saphyr::from_str(SMALL).unwrap();
    let spec = &mut cluster["spec"];
    spec["backup"] = json!({"ifExists": "Restore", "s3": {"bucket": "grows", "region": "eu-west-1"}});
    spec["databases"]["templates"][0]["spec"]["pools"][0]["primary"]["dataVolumeClaimTemplate"] =
        json!({"resources": {"requests": {"storage": "2Gi"}}, "growUpTo": "20Gi"});
    // No fake node may run the pod of the Job.
    spec["cells"]["templates"][0]["spec"]["placement"] = json!({"zone": "nowhere"});
    namespace.apply(&cluster.to_string()).await.unwrap();
    let (shard, job) = ("small-app-default-0-inf", "small-app-default-0-inf-recover");
    let first = namespace.until("job", job, "is created", |_| true).await;
    let containers = first["spec"]["template"]["spec"]["initContainers"].as_array().unwrap();
    assert!(containers.last().unwrap().to_string().contains(r#"\"mayGrow\":true"#), "{containers:?}");
    let message = format!("the volume is too small\n{NEEDS_BYTES}6000000000");

    let selector = format!("job-name={job}");
    let pod = || async {
        let names = namespace.must(&["get", "pods", "-l", &selector, "-o", "name"]).await;
        names.lines().next().map(str::to_owned)
    };
    let pod = eventually("the Job has a pod", pod).await.unwrap();
    let ended = json!({
        "name": "recover", "image": "", "imageID": "", "ready": false, "restartCount": 0,
        "state": {"terminated": {"exitCode": 1, "message": message}},
    });
    let status = json!({"status": {"phase": "Failed", "initContainerStatuses": [ended]}}).to_string();
    namespace.must(&["patch", &pod, "--subresource=status", "--type=merge", "-p", &status]).await;

    let is_grown = |claim: &Value| claim["spec"]["resources"]["requests"]["storage"] == "5723Mi";
    namespace.until("pvc", job, "has the size", is_grown).await;
    namespace
        .until("job", job, "is repeated", |job| job["metadata"]["uid"] != first["metadata"]["uid"])
        .await;
    let status = namespace.get("multishard", shard).await.unwrap()["status"].take();
    assert_eq!(status["grownVolumes"], json!({"a-primary": "5723Mi", "a-replica": "5723Mi"}));
}
