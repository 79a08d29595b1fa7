//! The rollout after an upgrade of the operator, with fake nodes. `make upgrade` runs the real releases.

use multigres_crds::labels::APPROVE;
use multigres_crds::migration::FORMAT;
use serde_json::{Value, json};
use testbed::Options;

use crate::ctl::Person;
use crate::installation::{Installation, Namespace};
use crate::samples::{SMALL, condition, converged};

const CLUSTER: &str = "multigrescluster";
const SHARD: &str = "small-app-default-0-inf";
const WORKLOADS: &str = "statefulsets,deployments";

async fn patch(namespace: &Namespace<'_>, object: &str, patch: &Value, options: &[&str]) {
    namespace.must(&[&["patch", object, "--type=merge", "-p", &patch.to_string()], options].concat()).await;
}

async fn each(namespace: &Namespace<'_>, kinds: &str, change: &Value, options: &[&str]) {
    for object in namespace.must(&["get", kinds, "-l", "multigres.com/cluster", "-o", "name"]).await.lines() {
        patch(namespace, object, change, options).await;
    }
}

/// Turns a converged cluster into one that an earlier release has stored: without a format, without the later defaults, with
/// other pod templates, and with Secrets that lead to the gateway.
async fn age(namespace: &Namespace<'_>, changes: Value) {
    namespace.opt_out(true).await;
    let spec = json!({"changes": changes, "databases": {"connection": null, "replaceLostInstances": null}});
    patch(namespace, "multigrescluster/small", &json!({ "spec": spec }), &[]).await;
    patch(
        namespace,
        "multigrescluster/small",
        &json!({"status": {"format": null}}),
        &["--subresource=status"],
    )
    .await;
    let children = "toposervers,multiadmins,multiorches,multicells,multishards";
    each(namespace, children, &json!({"spec": {"pods": {"workloadRevision": 5}}}), &[]).await;
    let earlier = json!({"spec": {"template": {"metadata": {"annotations": {"release": "earlier"}}}}});
    each(namespace, WORKLOADS, &earlier, &[]).await;
    namespace.must(&["delete", "pods", "--all", "--now"]).await;
}

/// The uid and the pod template of each workload.
async fn templates(namespace: &Namespace<'_>) -> String {
    namespace
        .must(&["get", WORKLOADS, "-o", "jsonpath={range .items[*]}{.metadata.uid} {.spec.template}{end}"])
        .await
}

async fn waits(namespace: &Namespace<'_>, reason: &str) -> Value {
    let waits = |cluster: &Value| {
        cluster["status"]["observedGeneration"] == cluster["metadata"]["generation"]
            && condition(cluster, "ChangesWaiting") == Some(("True", reason))
            && condition(cluster, "Progressing") == Some(("False", reason))
    };
    namespace.until(CLUSTER, "small", reason, waits).await
}

async fn gets_todays_templates(namespace: &Namespace<'_>) {
    let has_begun = |cluster: &Value| cluster["status"]["upgrade"]["phase"] == "RollingOut";
    namespace.until(CLUSTER, "small", "rolling out", has_begun).await;
    for workload in namespace.must(&["get", WORKLOADS, "-o", "name"]).await.lines() {
        let (kind, name) = workload.split_once('/').unwrap();
        let is_new = |workload: &Value| !workload["spec"]["template"].to_string().contains("earlier");
        namespace.until(kind, name, "has today's template", is_new).await;
    }
}

#[tokio::test]
async fn an_upgrade_waits_for_approval_its_window_and_its_turn() {
    let installation = Installation::start(Options { fake_nodes: 3, ..Options::default() }).await.unwrap();
    let (first, second) = (installation.namespace("first").await, installation.namespace("second").await);
    let manifest = SMALL.replace("  databases:\n", "  databases:\n    connection: Gateway\n");
    for namespace in [&first, &second] {
        namespace.apply(&manifest).await.unwrap();
    }
    for namespace in [&first, &second] {
        converged(namespace, "small").await;
    }
    let gateway = first.get("secret", "small-app-connection").await.unwrap()["data"]["host"].take();
    installation.end_operator().await.unwrap();
    age(&first, json!({"approval": "Disruptive"})).await;
    age(&second, json!({"windows": [{"cron": "0 0 29 2 *", "duration": "1m"}]})).await;
    let before = [templates(&first).await, templates(&second).await];
    installation.start_operator().await.unwrap();
    for namespace in [&first, &second] {
        namespace.opt_out(false).await;
    }

    // The former value belongs to nobody, so a server-side apply can change it.
    let cluster = waits(&first, "AwaitingApproval").await;
    assert_eq!(cluster["spec"]["databases"]["replaceLostInstances"], false);
    let managers =
        ["get", CLUSTER, "small", "--show-managed-fields", "-o", "jsonpath={.metadata.managedFields}"];
    assert!(!first.must(&managers).await.contains("replaceLostInstances"));
    waits(&second, "AwaitingWindow").await;

    let (person, id) = (Person::of(&first), format!("upgrade-{FORMAT}"));
    let plan = person.run(&["plan", "-f", person.file("small.yaml", SMALL)]).out;
    for part in [
        &id,
        "3 pods restart one at a time, primary last",
        "multiorch a: 2 pods restart",
        "lead to the primary",
    ] {
        assert!(plan.contains(part), "{part}: {plan}");
    }
    person.fails(&["proceed", "small"], &id);

    // Volumes grow meanwhile, in their StatefulSet.
    let told = second.apply(&SMALL.replace("storage: 2048Mi", "storage: 3Gi")).await.unwrap();
    assert!(told.contains("begins with the upgrade"), "{told}");
    let has_grown = |claim: &Value| claim["spec"]["resources"]["requests"]["storage"] == "3Gi";
    second.until("pvc", &format!("data-{SHARD}-a-primary-pg-0"), "has grown", has_grown).await;
    waits(&second, "AwaitingWindow").await;
    assert_eq!([templates(&first).await, templates(&second).await], before);

    first.must(&["annotate", CLUSTER, "small", &format!("{APPROVE}={id}")]).await;
    gets_todays_templates(&first).await;
    // The instances of fake nodes are never replaced, so this rollout does not end, and its Secret stays with the gateway.
    first.until("service", &format!("{SHARD}-primary"), "exists", |_| true).await;
    patch(&second, "multigrescluster/small", &json!({"spec": {"changes": null}}), &[]).await;
    let cluster = waits(&second, "AwaitingTurn").await;
    let message = cluster["status"]["upgrade"]["message"].as_str().unwrap();
    assert!(message.contains(&format!("{}/small", first.name)), "{message}");
    assert_eq!(templates(&second).await, before[1]);
    assert_eq!(first.get("secret", "small-app-connection").await.unwrap()["data"]["host"], gateway);

    assert!(Person::of(&second).must(&["proceed", "small"]).contains("3 pods restart"));
    gets_todays_templates(&second).await;
}

#[tokio::test]
async fn an_upgrade_closes_what_nobody_wrote_and_keeps_the_gateways_of_clients() {
    let installation = Installation::start(Options { fake_nodes: 3, ..Options::default() }).await.unwrap();
    let namespace = installation.namespace("unwritten").await;
    let mut manifest: Value = serde_saphyr::from_str(SMALL).unwrap();
    let annotated = json!({"multiGateway": {"service": {"annotations": {"metallb.io/address-pool": "a"}}}});
    let spec = json!({
        "admin": null,
        "cells": {"templates": [{"name": "a"}, {"name": "b", "spec": annotated}]},
        "databases": {"connection": "Gateway"},
    });
    json_patch::merge(&mut manifest["spec"], &spec);
    namespace.apply(&manifest.to_string()).await.unwrap();
    converged(&namespace, "small").await;
    installation.end_operator().await.unwrap();
    age(&namespace, json!({"approval": "Disruptive"})).await;
    let public = json!({"spec": {"multiGateway": {"service": {"type": "LoadBalancer"}}}});
    each(&namespace, "multicells", &public, &[]).await;
    each(&namespace, "multiadmins", &json!({"spec": {"replicas": 1}}), &[]).await;
    installation.start_operator().await.unwrap();
    namespace.opt_out(false).await;

    let has_type = async |cell: &str, type_: &str| {
        let name = format!("small-multigateway-{cell}");
        namespace.until("service", &name, type_, |service| service["spec"]["type"] == type_).await;
    };
    let has_pods = async |name: &str, pods: i32| {
        namespace.until("deployment", name, "is scaled", |it| it["spec"]["replicas"] == pods).await;
    };
    let told = waits(&namespace, "AwaitingApproval").await["status"]["changes"]["waiting"].to_string();
    for part in ["multiadmin: 1 → 0 pods", "multigateway a: LoadBalancer → ClusterIP"] {
        assert!(told.contains(part), "{part}: {told}");
    }
    has_type("a", "LoadBalancer").await;
    has_pods("small-multiadmin", 1).await;

    namespace.must(&["annotate", CLUSTER, "small", &format!("{APPROVE}=upgrade-{FORMAT}")]).await;
    gets_todays_templates(&namespace).await;
    has_type("a", "ClusterIP").await;
    has_type("b", "LoadBalancer").await;
    has_pods("small-multiadmin", 0).await;
    has_pods("small-multigateway-a", 2).await;
}
