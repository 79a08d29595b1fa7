//! Lost or changed passwords. The operator never generates a new one for existing data, and still manages
//! everything else.

use serde_json::{Value, json};

use crate::installation::{Installation, Namespace, eventually};
use crate::samples::{SMALL, condition, converged, small};

const PASSWORD: &str = "small-app-password";
const CONNECTION: &str = "small-app-connection";
const SHARD: &str = "small-app-default-0-inf";
const SET: &str = "small-app-default-0-inf-a-replica-pg";

async fn data(namespace: &Namespace<'_>, secret: &str) -> Option<Value> {
    namespace.get("secret", secret).await.map(|secret| secret["data"].clone())
}

/// Edits a StatefulSet, and waits until the operator has reverted the edit. It has then reconciled the shard.
async fn is_reconciled(namespace: &Namespace<'_>) {
    namespace
        .must(&["patch", "statefulset", SET, "--type=merge", "-p", r#"{"spec":{"minReadySeconds":7}}"#])
        .await;
    let put_back = |set: &Value| set["spec"]["minReadySeconds"].as_i64().unwrap_or(0) == 0;
    namespace.until("statefulset", SET, "put back", put_back).await;
}

/// Gives the connection Secret a wrong password that the operator cannot correct.
async fn forge_connection(namespace: &Namespace<'_>) {
    let patch = r#"{"data":{"password":"d3Jvbmc="},"immutable":true}"#;
    namespace.must(&["patch", "secret", CONNECTION, "-p", patch]).await;
}

/// Pauses or resumes the cluster, and waits until its shard reports that.
async fn set_paused(namespace: &Namespace<'_>, is_paused: bool) {
    let patch = json!({"spec": {"paused": is_paused}}).to_string();
    namespace.must(&["patch", "multigrescluster", "small", "--type=merge", "-p", &patch]).await;
    let follows = |shard: &Value| (condition(shard, "Paused") == Some(("True", "Paused"))) == is_paused;
    namespace.until("multishard", SHARD, "it follows spec.paused", follows).await;
}

async fn scale_up(namespace: &Namespace<'_>) {
    namespace.apply(&SMALL.replace("replicas: 2", "replicas: 3")).await.unwrap();
    namespace.until("statefulset", SET, "three replicas", |set| set["spec"]["replicas"] == 3).await;
}

async fn until_stalled(namespace: &Namespace<'_>, reason: &str) -> Value {
    let stalled = |shard: &Value| {
        shard["status"]["observedGeneration"] == shard["metadata"]["generation"]
            && condition(shard, "Stalled") == Some(("True", reason))
    };
    namespace.until("multishard", SHARD, reason, stalled).await
}

async fn reports_no_problem(namespace: &Namespace<'_>) {
    let quiet = |shard: &Value| condition(shard, "Stalled").is_some_and(|(status, _)| status == "False");
    namespace.until("multishard", SHARD, "nothing is in the way", quiet).await;
}

#[tokio::test]
async fn a_lost_password_is_restored_from_the_connection_secret() {
    let namespace = small("password-lost").await;
    let before = data(&namespace, PASSWORD).await.unwrap();
    namespace.must(&["delete", "secret", PASSWORD]).await;
    let restored = namespace.until("secret", PASSWORD, "is there again", |_| true).await;
    assert_eq!(restored["data"], before);
    scale_up(&namespace).await;
    reports_no_problem(&namespace).await;
}

#[tokio::test]
async fn without_a_password_running_databases_are_still_managed() {
    let namespace = small("password-gone").await;
    let before = namespace.get("secret", PASSWORD).await.unwrap();
    // Otherwise the operator could restore either Secret from what it read before the deletion.
    set_paused(&namespace, true).await;
    namespace.must(&["delete", "secret", PASSWORD, CONNECTION]).await;
    set_paused(&namespace, false).await;
    is_reconciled(&namespace).await;
    until_stalled(&namespace, "PasswordMissing").await;
    scale_up(&namespace).await;
    // Claims may have lost their labels, for example in a restore. The operator then finds them by name.
    namespace.must(&["label", "pvc", "--all", "multigres.com/cluster-", "multigres.com/database-"]).await;
    is_reconciled(&namespace).await;
    scale_up(&namespace).await;
    until_stalled(&namespace, "PasswordMissing").await;
    assert_eq!((data(&namespace, PASSWORD).await, data(&namespace, CONNECTION).await), (None, None));

    let restored = json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"name": PASSWORD, "labels": before["metadata"]["labels"]},
        "data": before["data"],
    });
    namespace.apply(&restored.to_string()).await.unwrap();
    is_reconciled(&namespace).await;
    let connection = namespace.until("secret", CONNECTION, "is there again", |_| true).await;
    assert_eq!(connection["data"]["password"], before["data"]["password"]);
}

#[tokio::test]
async fn a_password_written_by_others_is_not_trusted() {
    let namespace = small("password-forged").await;
    forge_connection(&namespace).await;
    namespace.must(&["delete", "secret", PASSWORD]).await;
    is_reconciled(&namespace).await;
    until_stalled(&namespace, "PasswordMissing").await;
    assert_eq!(data(&namespace, PASSWORD).await, None);
}

#[tokio::test]
async fn connection_secrets_keep_the_password_in_use() {
    let namespace = small("password-changed").await;
    let (before, published) = (data(&namespace, PASSWORD).await.unwrap(), data(&namespace, CONNECTION).await);
    let change = |data: &Value| json!({ "data": data }).to_string();
    let wrong = change(&json!({"password": "d3Jvbmc="}));
    namespace.must(&["patch", "secret", PASSWORD, "-p", &wrong]).await;
    is_reconciled(&namespace).await;
    until_stalled(&namespace, "PasswordMismatch").await;
    assert_eq!(data(&namespace, CONNECTION).await, published);
    scale_up(&namespace).await;
    namespace.must(&["patch", "secret", PASSWORD, "-p", &change(&before)]).await;
    is_reconciled(&namespace).await;
    reports_no_problem(&namespace).await;
    let (mut now, published) = (data(&namespace, CONNECTION).await.unwrap(), published.unwrap());
    // These list the new instances too.
    for key in ["uri_direct", "jdbcUriDirect"] {
        assert_ne!(std::mem::replace(&mut now[key], published[key].clone()), published[key]);
    }
    assert_eq!(now, published);
}

/// A failed first attempt must not look like existing data without a password.
#[tokio::test]
async fn a_failed_creation_of_a_password_is_retried() {
    let namespace = Installation::shared().await.namespace("password-late").await;
    // The certificate of the components and its authority fill it.
    let quota = json!({
        "apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "none"}, "spec": {"hard": {"secrets": "2"}},
    });
    namespace.apply(&quota.to_string()).await.unwrap();
    let holds = |quota: &Value| quota["status"]["hard"]["secrets"] == "2";
    namespace.until("resourcequota", "none", "it holds", holds).await;
    namespace.apply(SMALL).await.unwrap();
    let refused = |shard: &Value| shard["status"].to_string().contains("exceeded quota");
    namespace.until("multishard", SHARD, "the password is refused", refused).await;
    namespace.must(&["delete", "resourcequota", "none"]).await;
    converged(&namespace, "small").await;
    assert!(data(&namespace, PASSWORD).await.is_some());
}

/// The password is deleted together with the data, even if the policy has changed since its creation.
#[tokio::test]
async fn the_owner_of_the_password_follows_the_retention_policy() {
    let namespace = small("password-owners").await;
    let shard = namespace.get("multishard", SHARD).await.unwrap()["metadata"]["uid"].clone();
    let policy = |deleted: &str| {
        format!("{SMALL}  persistentVolumeClaimRetentionPolicy: {{whenDeleted: {deleted}}}\n")
    };
    let owners = |secret: &Value| {
        let owners = secret["metadata"]["ownerReferences"].as_array().cloned().unwrap_or_default();
        owners.iter().map(|owner| owner["uid"].clone()).collect::<Vec<Value>>()
    };
    for (deleted, expected) in [("Delete", vec![shard]), ("Retain", Vec::new())] {
        namespace.apply(&policy(deleted)).await.unwrap();
        namespace.until("secret", PASSWORD, deleted, |secret| owners(secret) == expected).await;
    }
}

/// The garbage collector deletes the password before the volumes.
#[tokio::test]
async fn a_recreated_database_waits_until_its_old_volumes_are_gone() {
    let namespace = Installation::shared().await.namespace("password-recreated").await;
    let manifest = format!("{SMALL}  persistentVolumeClaimRetentionPolicy: {{whenDeleted: Delete}}\n");
    namespace.apply(&manifest).await.unwrap();
    converged(&namespace, "small").await;
    let claim = namespace
        .must(&["get", "pvc", "-l", "multigres.com/pool", "-o", "jsonpath={.items[0].metadata.name}"])
        .await;
    let set_finalizers = async |finalizers: &[&str]| {
        let patch = json!({ "metadata": { "finalizers": finalizers } }).to_string();
        namespace.must(&["patch", "pvc", &claim, "--type=merge", "-p", &patch]).await;
    };
    set_finalizers(&["example.com/slow"]).await;
    namespace.until("pvc", &claim, "owned", |claim| claim["metadata"]["ownerReferences"].is_array()).await;
    namespace.must(&["delete", "multigrescluster", "small"]).await;
    let secrets_are_gone = || async {
        (data(&namespace, PASSWORD).await.is_none() && data(&namespace, CONNECTION).await.is_none())
            .then_some(())
    };
    eventually("the Secrets are gone", secrets_are_gone).await.unwrap();

    namespace.apply(&manifest).await.unwrap();
    let waits = |shard: &Value| shard["status"].to_string().contains("PVCs of an earlier database");
    namespace.until("multishard", SHARD, "waits for the old volumes", waits).await;
    assert_eq!(namespace.get("statefulset", SET).await, None);
    set_finalizers(&[]).await;
    converged(&namespace, "small").await;
    assert!(data(&namespace, PASSWORD).await.is_some());
}

/// An object that cannot be repaired does not prevent the repair of others.
#[tokio::test]
async fn an_immutable_connection_secret_blocks_nothing_else() {
    let namespace = small("password-immutable").await;
    let patch = r#"{"immutable":true,"stringData":{"host":"elsewhere","extra":"key"}}"#;
    namespace.must(&["patch", "secret", CONNECTION, "-p", patch]).await;
    is_reconciled(&namespace).await;
    until_stalled(&namespace, "ImmutableField").await;
    scale_up(&namespace).await;
    is_reconciled(&namespace).await;
}

/// Standbys could never log in with such a password, and data that was initialized with it would never accept writes.
#[tokio::test]
async fn an_unusable_first_password_is_reported_before_any_volume() {
    let own = "        passwordSecretRef: {name: own, key: password}\n        pools:\n";
    for (purpose, secret, has_label, manifest) in [
        ("password-own", "own", false, SMALL.replace("        pools:\n", own)),
        ("password-prepared", PASSWORD, true, SMALL.to_owned()),
        ("password-unlabeled", PASSWORD, false, SMALL.to_owned()),
    ] {
        let namespace = Installation::shared().await.namespace(purpose).await;
        namespace.must(&["create", "secret", "generic", secret, "--from-literal=password=a:b"]).await;
        if has_label {
            namespace.must(&["label", "secret", secret, "multigres.com/cluster=small"]).await;
        }
        namespace.apply(&manifest).await.unwrap();
        let stalled = until_stalled(&namespace, "SecretUnavailable").await;
        assert!(stalled["status"].to_string().contains("a colon"), "{stalled}");
        assert_eq!(namespace.get("statefulset", SET).await, None);
        namespace.must(&["patch", "secret", secret, "-p", r#"{"stringData":{"password":"a-b"}}"#]).await;
        converged(&namespace, "small").await;
    }
}

/// The cluster with these table groups, each of one shard.
fn with_groups(groups: &[&str]) -> Value {
    let volume = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "2Gi"}}});
    let pool = json!({"type": "replica", "cell": "a", "replicas": 3, "dataVolumeClaimTemplate": volume});
    let group = |name: &&str| json!({"name": name, "partitioning": {"shards": 1}, "shardTemplate": {"pools": [pool]}});
    let mut cluster: Value = serde_saphyr::from_str(SMALL).unwrap();
    cluster["spec"]["databases"]["templates"][0]["spec"] =
        json!({"tableGroups": groups.iter().map(group).collect::<Vec<_>>()});
    cluster
}

#[tokio::test]
async fn a_later_shard_gets_the_password_and_can_restore_it() {
    const LATER: &str = "small-app-orders-0-inf-connection";
    let namespace = Installation::shared().await.namespace("password-shards").await;
    namespace.apply(&with_groups(&["default"]).to_string()).await.unwrap();
    converged(&namespace, "small").await;
    let before = data(&namespace, PASSWORD).await.unwrap();
    namespace.apply(&with_groups(&["default", "orders"]).to_string()).await.unwrap();
    let has_password = |secret: &Value| secret["data"]["password"] == before["password"];
    namespace.until("secret", LATER, "has the password", has_password).await;

    // Only the later shard still knows the password.
    forge_connection(&namespace).await;
    namespace.must(&["delete", "secret", PASSWORD]).await;
    assert_eq!(namespace.until("secret", PASSWORD, "is there again", |_| true).await["data"], before);
}

/// In the first releases, the first shard of a database wrote its connection Secret, whatever its table group.
#[tokio::test]
async fn the_default_shard_takes_over_the_connection_secret() {
    let namespace = Installation::shared().await.namespace("password-units").await;
    let owned_by = |shard: &'static str| {
        move |secret: &Value| {
            let owners = &secret["metadata"]["ownerReferences"];
            owners[0]["name"] == shard && owners[1].is_null()
        }
    };
    namespace.apply(&with_groups(&["orders", "default"]).to_string()).await.unwrap();
    converged(&namespace, "small").await;
    let before = namespace.until("secret", CONNECTION, "exists", owned_by(SHARD)).await;
    let own = namespace.until("secret", "small-app-orders-0-inf-connection", "exists", |_| true).await;
    let mut first = own["metadata"]["ownerReferences"][0].clone();
    first["controller"] = json!(true);
    let of_first = json!({"metadata": {"ownerReferences": [first]}}).to_string();
    namespace.must(&["patch", "secret", CONNECTION, "--type=merge", "-p", &of_first]).await;
    let after = namespace.until("secret", CONNECTION, "of the default shard", owned_by(SHARD)).await;
    assert_eq!((&after["metadata"]["uid"], &after["data"]), (&before["metadata"]["uid"], &before["data"]));
    assert_eq!(own["data"]["password"], before["data"]["password"]);
    reports_no_problem(&namespace).await;
}
