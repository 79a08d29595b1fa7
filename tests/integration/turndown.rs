//! Deletion protection without admission: the controllers keep removed parts until the protection is turned off.

use crate::installation::{Installation, Namespace, eventually};
use crate::samples::{SMALL, condition, converged};

const SHARD: &str = "small-app-default-0-inf";
const SET: &str = "small-app-default-0-inf-a-primary-pg";

async fn exists(namespace: &Namespace<'_>, kind: &str, name: &str) -> bool {
    namespace.get(kind, name).await.is_some_and(|object| object["metadata"]["deletionTimestamp"].is_null())
}

#[tokio::test]
async fn a_protected_database_is_kept_until_protection_ends() {
    let namespace = Installation::shared().await.namespace("turndown").await;
    let protected = SMALL.replacen("spec:", "spec:\n  deletionProtection: true", 1);
    namespace.apply(&protected).await.unwrap();
    converged(&namespace, "small").await;

    let without = |manifest: &str| manifest.split("  databases:").next().unwrap().to_owned();
    let refused = namespace.apply(&without(&protected)).await.unwrap_err();
    assert!(refused.contains("cannot be removed while deletionProtection"), "{refused}");
    namespace.opt_out(true).await;
    namespace.apply(&without(&protected)).await.unwrap();
    let blocked = |object: &serde_json::Value| {
        object["status"]["observedGeneration"] == object["metadata"]["generation"]
            && condition(object, "TurndownBlocked") == Some(("True", "TurndownBlocked"))
            && condition(object, "Stalled") == Some(("True", "TurndownBlocked"))
    };
    let cluster = namespace.until("multigrescluster", "small", "turn-down is blocked", blocked).await;
    assert!(cluster.to_string().contains(&format!("MultiShard {SHARD}")), "{cluster:#}");
    let is_reported = || async {
        let events = namespace.must(&["get", "events", "-o", "jsonpath={.items[*].reason}"]).await;
        events.contains("TurndownBlocked").then_some(())
    };
    eventually("an Event tells of it", is_reported).await.unwrap();
    assert!(exists(&namespace, "multishard", SHARD).await && exists(&namespace, "statefulset", SET).await);
    let orch = namespace.get("multiorch", "small-orch").await.unwrap();
    assert_eq!(orch["spec"]["databases"], serde_json::json!(["app"]), "it is looked after as before");

    assert_eq!(cluster["status"]["databases"]["app"]["desiredInstances"], 3, "{cluster:#}");

    let paused = without(&protected).replacen("spec:", "spec:\n  paused: true", 1);
    for (manifest, expected) in [(paused, true), (without(&protected), false)] {
        namespace.apply(&manifest).await.unwrap();
        let follows = |shard: &serde_json::Value| (shard["spec"]["paused"] == true) == expected;
        namespace.until("multishard", SHARD, "paused and resumed with its cluster", follows).await;
    }

    namespace.apply(&without(SMALL)).await.unwrap();
    let gone = || async {
        let shards = namespace
            .must(&["get", "multishard,statefulset", "-l", "multigres.com/database=app", "-o", "name"])
            .await;
        shards.is_empty().then_some(())
    };
    eventually("the database goes once nothing protects it", gone).await.unwrap();
    let resumed = |object: &serde_json::Value| {
        condition(object, "Stalled").is_some_and(|(status, _)| status == "False")
    };
    let cluster = namespace.until("multigrescluster", "small", "nothing is blocked", resumed).await;
    assert_eq!(condition(&cluster, "TurndownBlocked"), None);
    assert!(exists(&namespace, "pvc", "data-small-app-default-0-inf-a-primary-pg-0").await);
}
