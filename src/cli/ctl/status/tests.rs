use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Event, Pod};
use multigres_crds::resolve;
use multigres_crds::v1alpha1::{MultiShard, MultigresCluster};
use serde_json::{Value, json};

use super::objects::Objects;
use super::text;
use super::tree::{PodState, Role, Tree};

const CLUSTER: &str = "
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: small, namespace: shop, generation: 1}
spec:
  globalTopoServer: {rootPath: /multigres/global}
  cells: {templates: [{name: a}]}
  databases:
    templates:
    - name: app
      spec: {pools: [{cell: a, primary: {}, replica: {replicas: 2}}]}
";

const SHARD: &str = "small-app-default-0-inf";

/// The pod with this ordinal in one of the two pools.
fn instance(pool: &str, ordinal: i32) -> String {
    format!("{SHARD}-a-{pool}-pg-{ordinal}")
}

fn condition(type_: &str, status: &str, reason: &str, message: &str) -> Value {
    json!({
        "type": type_, "status": status, "reason": reason, "message": message,
        "lastTransitionTime": "2026-11-30T02:00:00Z",
    })
}

/// A pod of a component. `labels` are those of its place, `container` is the status of its first container.
fn pod(name: &str, component: &str, labels: &Value, container: &Value) -> Pod {
    let mut metadata = json!({ "name": name, "namespace": "shop", "labels": labels });
    metadata["labels"]["multigres.com/cluster"] = json!("small");
    metadata["labels"]["multigres.com/component"] = json!(component);
    let ready = if container["ready"] == true { "True" } else { "False" };
    let mut status = json!({ "name": "main", "image": "", "imageID": "", "restartCount": 0, "ready": false });
    for (key, value) in container.as_object().unwrap() {
        status[key] = value.clone();
    }
    serde_json::from_value(json!({
        "metadata": metadata,
        "spec": { "containers": [{ "name": "main", "image": "registry.example:5000/team/main:v1" }] },
        "status": {
            "phase": "Running",
            "conditions": [{ "type": "Ready", "status": ready }],
            "containerStatuses": [status],
        },
    }))
    .unwrap()
}

fn pooler(name: &str, container: &Value) -> Pod {
    let labels = json!({
        "multigres.com/database": "app", "multigres.com/tablegroup": "default", "multigres.com/shard": "0-inf",
    });
    pod(name, "multipooler", &labels, container)
}

/// The objects of a cluster in which everything is well.
fn healthy() -> Objects {
    let mut cluster: MultigresCluster = serde_saphyr::from_str(CLUSTER).unwrap();
    let mut shards: Vec<MultiShard> = resolve::children(&cluster).shards;
    let ready = |message: &str| condition("Ready", "True", "Ready", message);
    let backup = json!({
        "count": 7, "lastSuccessful": "2026-11-30T02:05:00Z", "earliestRecoverable": "2026-11-23T02:05:00Z",
        "nextScheduled": "2026-12-01T02:00:00Z",
        "lastDrill": { "time": "2026-11-29T05:10:00Z", "result": "Passed", "seconds": 600 },
    });
    let status = json!({
        "observedGeneration": 1,
        "conditions": [ready("The cluster is ready.")],
        "globalTopoServer": { "etcd": { "available": "True" } },
        "admin": { "available": "True", "serviceName": "small-admin" },
        "orchestrator": { "available": "True" },
        "cells": { "a": { "gatewayAvailable": "True" } },
        "databases": { "app": {
            "desiredInstances": 3, "readyInstances": 3, "servingWrites": "True", "initialized": "True",
            "backup": backup, "shards": [shards[0].address()],
        } },
    });
    cluster.status = Some(serde_json::from_value(status).unwrap());
    let status = json!({
        "conditions": [ready("Everything is ready.")], "servingWrites": "True", "primary": instance("primary", 0),
    });
    shards[0].status = Some(serde_json::from_value(status).unwrap());
    let (up, nowhere) = (json!({ "ready": true }), json!({}));
    let pods = vec![
        pod("small-etcd-0", "etcd", &nowhere, &up),
        pod("small-multiadmin-0", "multiadmin", &nowhere, &up),
        pod("small-multiorch-a-0", "multiorch", &nowhere, &up),
        pod("small-multigateway-a-0", "multigateway", &json!({ "multigres.com/cell": "a" }), &up),
        pooler(&instance("primary", 0), &json!({ "ready": true, "restartCount": 2 })),
        pooler(&instance("replica", 0), &up),
        pooler(&instance("replica", 1), &up),
    ];
    let failover = json!({
        "metadata": { "name": "e" },
        "involvedObject": { "kind": "MultiShard", "name": SHARD },
        "reason": "FailoverTriggered", "message": "Pod x of the primary is terminating",
        "eventTime": "2026-11-30T01:02:03.456789Z",
    });
    let moves: Vec<Event> = vec![serde_json::from_value(failover).unwrap()];
    Objects { cluster, shards, pods: Some(pods), lags: BTreeMap::new(), moves, hidden: Vec::new() }
}

/// The instances of the only shard.
fn instances(objects: &Objects) -> Vec<PodState> {
    Tree::new(objects).databases.remove(0).shards.remove(0).instances
}

fn problems(objects: &Objects) -> Vec<String> {
    let problems = Tree::new(objects).problems;
    problems.into_iter().map(|problem| format!("{}: {}", problem.reason, problem.message)).collect()
}

#[test]
fn a_healthy_cluster_is_a_tree() {
    let tree = Tree::new(&healthy());
    insta::assert_snapshot!(anstream::adapter::strip_str(&text::of(&tree)).to_string());
    insta::assert_snapshot!(serde_json::to_string_pretty(&tree).unwrap());
}

#[test]
fn the_manual_shows_a_healthy_cluster() {
    let shown = anstream::adapter::strip_str(&text::of(&Tree::new(&healthy()))).to_string();
    let manual = include_str!("../../../../docs/plugin.md");
    assert!(manual.contains(shown.trim_end()), "docs/plugin.md must have:\n{shown}");
}

#[test]
fn the_gateways_and_orchestrators_of_a_unit_are_shown_with_its_shard() {
    let mut objects = healthy();
    let labels = json!({
        "multigres.com/database": "app", "multigres.com/tablegroup": "default", "multigres.com/shard": "0-inf",
        "multigres.com/cell": "a",
    });
    let mut of_another = labels.clone();
    of_another["multigres.com/shard"] = json!("0-80");
    let up = json!({ "ready": true });
    objects.pods.as_mut().unwrap().extend([
        pod("own-gateway", "unitgateway", &labels, &json!({})),
        pod("own-orch", "unitorch", &labels, &up),
        pod("another", "unitgateway", &of_another, &up),
    ]);
    let text = anstream::adapter::strip_str(&text::of(&Tree::new(&objects))).to_string();
    let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    let (before, of_shard) = text.split_once("shard default/0-inf").unwrap();
    let rows: Vec<String> = of_shard.lines().skip(4).map(words).collect();
    assert_eq!(rows, ["own-gateway not ready gateway main:v1", "own-orch ready orchestrator main:v1"]);
    assert!(!before.contains("own-") && !before.contains("another"), "{text}");
}

#[test]
fn the_etcd_of_a_cell_is_shown_with_its_cell() {
    let mut objects = healthy();
    let cell = objects.cluster.status.as_mut().unwrap().cells.get_mut("a").unwrap();
    cell.topo_server_available = Some(false.into());
    let labels = json!({ "multigres.com/cell": "a" });
    objects.pods.as_mut().unwrap().push(pod("of-cell", "celletcd", &labels, &json!({})));
    let text = anstream::adapter::strip_str(&text::of(&Tree::new(&objects))).to_string();
    let rows: Vec<&str> = text.lines().skip_while(|row| !row.starts_with("cell a")).skip(2).collect();
    assert!(rows[0].starts_with("  topology server ") && rows[0].ends_with("not available"), "{text}");
    assert!(rows[1].starts_with("    of-cell "), "{text}");
}

#[test]
fn instances_are_shown_with_role_lag_and_problems() {
    let mut objects = healthy();
    let roles: Vec<_> =
        instances(&objects).into_iter().map(|pod| (pod.role, pod.joined, pod.restarts)).collect();
    let standby = (Some(Role::Standby), Some(true), 0);
    assert_eq!(roles, [(Some(Role::Primary), Some(true), 2), standby, standby]);

    objects.lags = [(instance("replica", 0), 4096)].into();
    let lags: Vec<_> = instances(&objects).into_iter().map(|pod| pod.lag_bytes).collect();
    assert_eq!(lags, [None, Some(4096), None]);

    // A shard that is not ready names one instance that does not follow.
    let message = format!("Pod {} does not follow the primary.", instance("replica", 1));
    let status = objects.shards[0].status.as_mut().unwrap();
    status.conditions =
        vec![serde_json::from_value(condition("Ready", "False", "NotReplicating", &message)).unwrap()];
    let joined = |objects: &Objects| -> Vec<_> { instances(objects).iter().map(|pod| pod.joined).collect() };
    assert_eq!(joined(&objects), [None, None, Some(false)]);
    assert_eq!(problems(&objects), [format!("NotReplicating: MultiShard {SHARD}: {message}")]);

    // An instance without a pod is missing, unless the user may not see pods.
    objects.pods.as_mut().unwrap().pop();
    let seen =
        |objects: &Objects| -> Vec<_> { instances(objects).into_iter().map(|pod| pod.state).collect() };
    assert_eq!(seen(&objects), ["ready", "ready", "missing"]);
    objects.pods = None;
    assert!(seen(&objects).is_empty());
}

#[test]
fn problems_are_listed_once_in_order_of_importance() {
    let mut objects = healthy();
    assert_eq!(problems(&objects), [""; 0]);

    let serving = "No primary serves writes.";
    let of_shard = format!("MultiShard {SHARD}: {serving}");
    let conditions = [
        condition("Ready", "False", "NotServingWrites", &of_shard),
        condition("BackedUp", "False", "BackupFailed", "The backup failed."),
        condition("Stalled", "True", "NameTaken", "Service x belongs to somebody else."),
        condition("Paused", "False", "Paused", "not told"),
        condition("DependsOnOneNode", "True", "SharedNode", "Two voters run on node x."),
        condition(
            "CertificateExpiring",
            "True",
            "CertificateExpiring",
            "The certificate in Secret x ends soon.",
        ),
    ];
    let status = objects.cluster.status.as_mut().unwrap();
    status.conditions = serde_json::from_value(conditions.into_iter().collect()).unwrap();
    let status = objects.shards[0].status.as_mut().unwrap();
    let conditions = [
        condition("Ready", "False", "NotServingWrites", serving),
        condition("ImageRewritten", "True", "ImageRewritten", "Container pgctld runs another image."),
    ];
    status.conditions = serde_json::from_value(conditions.into_iter().collect()).unwrap();
    let waiting =
        |reason: &str| json!({ "state": { "waiting": { "reason": reason, "message": "no such image" } } });
    objects.pods =
        Some(vec![pooler("p", &waiting("ImagePullBackOff")), pooler("q", &waiting("PodInitializing"))]);
    objects.cluster.metadata.generation = Some(2);
    assert_eq!(
        problems(&objects),
        [
            "Reconciling: The operator has not reconciled the current spec yet. If this persists, check that the operator is running.",
            "NameTaken: Service x belongs to somebody else.",
            &format!("NotServingWrites: {of_shard}"),
            "BackupFailed: The backup failed.",
            "SharedNode: Two voters run on node x.",
            "CertificateExpiring: The certificate in Secret x ends soon.",
            "ImageRewritten: MultiShard small-app-default-0-inf: Container pgctld runs another image.",
            "ImagePullBackOff: Pod p: container main: no such image",
        ]
    );
}
