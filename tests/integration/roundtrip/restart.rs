//! A restarted operator compares all objects again, but changes none of them.

use std::time::Duration;

use testbed::Options;
use testbed::audit::{AuditEntry, Marker};

use super::*;
use crate::installation::{OPERATOR, eventually, get};

/// Number of clusters.
const CLUSTERS: usize = 64;
/// The operator is idle after this time without a write. It is longer than the interval of its polls.
const QUIET: Duration = Duration::from_secs(11);
/// Longest time until the operator reports a pod that cannot start.
const OBSTACLES: Duration = Duration::from_mins(1);
/// Longest time until the operator is idle.
const PATIENCE: Duration = Duration::from_mins(10);
/// Reasons of conditions that show a problem.
const FAILURES: [&str; 3] = ["ApplyFailed", "ApiServerUnreachable", "ImmutableField"];

/// Reduces the number of pods of a cluster.
fn small(mut cluster: Value) -> Value {
    fn shrink(value: &mut Value) {
        match value {
            Value::Object(fields) => {
                for (name, value) in fields {
                    match (name.as_str(), value.as_i64()) {
                        ("replicas", Some(count)) if count > 2 => *value = json!(2),
                        ("shards", Some(count)) if count > 1 => *value = json!(1),
                        _ => shrink(value),
                    }
                }
            }
            Value::Array(items) => items.iter_mut().for_each(shrink),
            _ => {}
        }
    }
    shrink(&mut cluster["spec"]);
    if let Some(etcd) = cluster.pointer_mut("/spec/globalTopoServer/managedSpec").filter(|it| it.is_object())
    {
        etcd["replicas"] = json!(1);
    }
    cluster["spec"]["paused"] = json!(false);
    cluster
}

/// Writes of the operator to objects of clusters after a marker.
fn writes(installation: &Installation, since: Marker) -> Vec<AuditEntry> {
    let mut writes = installation.control_plane.audit_log().writes_since(since, OPERATOR).unwrap();
    // Besides its Lease and webhooks, ignore requests for its own identity. They are creations that store nothing.
    let is_own = |write: &AuditEntry| {
        write.resource == "leases"
            || ["admissionregistration.k8s.io", "authentication.k8s.io"].contains(&write.group.as_str())
    };
    writes.retain(|write| !is_own(write));
    writes
}

/// Waits until the operator makes no more writes.
async fn until_quiet(installation: &Installation) {
    let quiet = async {
        loop {
            let marker = installation.control_plane.audit_log().marker().unwrap();
            tokio::time::sleep(QUIET).await;
            if !installation.delays_statuses().await && writes(installation, marker).is_empty() {
                return;
            }
        }
    };
    tokio::time::timeout(PATIENCE, quiet).await.expect("the operator goes on writing");
}

/// All objects of this API group.
async fn objects(installation: &Installation) -> Vec<Value> {
    let listed = installation.control_plane.kubectl().must(["get", "multigres", "-A", "-o", "json"]).await;
    let listed: Value = serde_json::from_str(&listed.unwrap()).unwrap();
    listed["items"].as_array().unwrap().clone()
}

/// Pods that cannot be scheduled because of an error. Others may wait for a node.
async fn unscheduled(installation: &Installation) -> Vec<Value> {
    let listed = installation.control_plane.kubectl().must(["get", "pods", "-A", "-o", "json"]).await;
    let mut listed: Value = serde_json::from_str(&listed.unwrap()).unwrap();
    let Value::Array(mut pods) = listed["items"].take() else { panic!("no list") };
    pods.retain(|pod| {
        let mut conditions = pod["status"]["conditions"].as_array().into_iter().flatten();
        conditions.any(|it| it["type"] == "PodScheduled" && it["reason"] == "SchedulerError")
    });
    pods
}

/// Some value if the operator has reconciled all of these objects since its start.
async fn has_reconciled(installation: &Installation, objects: &[Value]) -> Option<()> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for object in objects {
        *counts.entry(object["kind"].as_str()?).or_default() += 1;
    }
    let metrics = get(installation.ports.ops, "/metrics").await.ok()?;
    let reconciled = |kind: &str| {
        let name = format!("multigres_operator_reconcile_duration_seconds_count{{kind=\"{kind}\"}} ");
        metrics.lines().find_map(|line| line.strip_prefix(&name)?.parse::<usize>().ok()).unwrap_or_default()
    };
    counts.into_iter().all(|(kind, count)| reconciled(kind) >= count).then_some(())
}

#[tokio::test]
async fn a_restarted_operator_does_not_change_running_clusters() {
    let installation = Installation::start(Options { fake_nodes: 3, ..Options::default() }).await.unwrap();
    // Without this class, many of the clusters would have no pods.
    let class = ["create", "priorityclass", "high", "--value=1000"];
    installation.control_plane.kubectl().must(class).await.unwrap();
    let mut generated = Clusters::of("any");
    let mut applied = 0;
    let mut namespace = installation.namespace("restart").await;
    while applied < CLUSTERS {
        let mut cluster = small(generated.next());
        cluster["metadata"]["namespace"] = json!(namespace.name);
        if namespace.clusters().create(&cluster).await.is_allowed() {
            applied += 1;
            namespace = installation.namespace("restart").await;
        }
    }
    until_quiet(&installation).await;
    tokio::time::sleep(OBSTACLES).await;
    until_quiet(&installation).await;
    let objects = objects(&installation).await;
    let failed: Vec<&Value> = objects
        .iter()
        .filter(|object| {
            let conditions = object["status"]["conditions"].as_array().into_iter().flatten();
            conditions.into_iter().any(|it| it["reason"].as_str().is_some_and(|it| FAILURES.contains(&it)))
        })
        .collect();
    assert!(failed.is_empty(), "{failed:#?}");
    let unscheduled = unscheduled(&installation).await;
    assert!(unscheduled.is_empty(), "{unscheduled:#?}");

    installation.end_operator().await.unwrap();
    let marker = installation.control_plane.audit_log().marker().unwrap();
    installation.start_operator().await.unwrap();
    eventually("everything is looked at", || has_reconciled(&installation, &objects)).await.unwrap();
    until_quiet(&installation).await;
    println!("{applied} clusters applied, {} objects of this API", objects.len());
    let needless = writes(&installation, marker);
    assert!(needless.is_empty(), "{needless:#?}");
}
