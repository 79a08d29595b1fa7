//! A cluster of the short form, as its author sees it.

use super::*;

const SINGLE: &str = "\
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: short}
spec:
  databases:
    templates:
    - name: app
      spec: {instances: 1, storage: 1Gi, growUpTo: 20Gi, resources: {requests: {cpu: 100m, memory: 1Gi}}}
";

#[tokio::test]
async fn its_status_has_only_its_parts_and_its_long_form_changes_nothing() {
    let namespace = Installation::shared().await.namespace("ctl-short").await;
    namespace.apply(SINGLE).await.unwrap();
    converged(&namespace, "short").await;
    let person = Person::of(&namespace);
    let tree = person.must(&["status", "short"]);
    assert!(tree.contains("topology server") && !tree.contains("not available"), "{tree}");

    let long = person.must(&["manifest", "short"]);
    assert!(long.contains("pools:") && !long.contains("instances:"), "{long}");
    let plan = person.run(&["plan", "-f", person.file("long.yaml", &long)]);
    assert!(plan.code == Some(1) && plan.out.contains("would change"), "{plan:?}");
    assert!(!plan.out.contains("consequences") && !plan.out.contains("warning"), "{plan:?}");
}

#[tokio::test]
async fn etcd_follows_the_first_standbys_unless_its_number_is_written() {
    let written = SINGLE.replace(
        "spec:\n  databases:",
        "spec:\n  globalTopoServer: {managedSpec: {replicas: 1}}\n  databases:",
    );
    for side in ["--server-side=false", "--server-side=true"] {
        for (manifest, members) in [(SINGLE, "3"), (&written, "1")] {
            let namespace = Installation::shared().await.namespace("ctl-members").await;
            let paused = manifest.replace("spec:\n  ", "spec:\n  paused: true\n  ");
            namespace.with_input(&["apply", side, "-f", "-"], &paused).await.unwrap();
            let three = paused.replace("instances: 1", "instances: 3");
            namespace.with_input(&["apply", side, "-f", "-"], &three).await.unwrap();
            let field = "jsonpath={.spec.globalTopoServer.managedSpec.replicas}";
            assert_eq!(
                namespace.must(&["get", "multigrescluster", "short", "-o", field]).await,
                members,
                "{side}"
            );
            namespace.with_input(&["diff", side, "-f", "-"], &three).await.unwrap();
        }
    }
}

#[tokio::test]
async fn an_instance_waits_for_a_quota_and_can_stay_single() {
    let namespace = Installation::shared().await.namespace("ctl-quota").await;
    // No etcd runs here, so it could get no members.
    let single = SINGLE.replace(
        "spec:\n  databases:",
        "spec:\n  globalTopoServer: {managedSpec: {replicas: 1}}\n  databases:",
    );
    namespace.apply(&single).await.unwrap();
    converged(&namespace, "short").await;
    let pods = ["get", "pods", "-o", "jsonpath={.items[*].metadata.uid}"];
    let before = namespace.must(&pods).await;
    namespace.must(&["create", "quota", "full", "--hard=pods=2"]).await;
    namespace
        .until("resourcequota", "full", "is counted", |quota| quota["status"]["used"]["pods"] == "2")
        .await;

    let three = single.replace("instances: 1", "instances: 3");
    namespace.apply(&three).await.unwrap();
    let waits =
        |shard: &Value| shard["status"].to_string().contains("ResourceQuota full has too little of pods");
    namespace.until("multishard", "short-app-default-0-inf", "waits for room", waits).await;
    let told = namespace.apply(&single).await.unwrap();
    assert!(told.contains("app: 3 → 1 instances"), "{told}");
    converged(&namespace, "short").await;
    assert_eq!(namespace.must(&pods).await, before);

    namespace.must(&["delete", "quota", "full"]).await;
    namespace.apply(&three).await.unwrap();
    // Fake nodes have no primary, without which the operator replaces no pod.
    let has_room = |shard: &Value| shard["status"].to_string().contains("AwaitingTopology");
    namespace.until("multishard", "short-app-default-0-inf", "has room", has_room).await;
    namespace.must(&["delete", "pod", "short-app-default-0-inf-main-primary-pg-0"]).await;
    converged(&namespace, "short").await;
    let refusal = namespace.apply(&single).await.unwrap_err();
    assert!(refusal.contains("several instances cannot become one"), "{refusal}");
}
