//! Deletion protection of the namespace and the volumes of a cluster.

use serde_json::{Value, json};
use testbed::Options;

use crate::installation::{Installation, Namespace, OPERATOR, eventually};
use crate::samples::{SMALL, converged};

const CLAIM: &str = "data-small-app-default-0-inf-a-replica-pg-1";
const SET: &str = "small-app-default-0-inf-a-replica-pg";

/// [`SMALL`] with a name, and further lines of its spec.
fn cluster(name: &str, lines: &str) -> String {
    SMALL.replace("name: small", &format!("name: {name}")).replacen("spec:", &format!("spec:\n  {lines}"), 1)
}

fn claim(name: &str, cluster: &str, volume: Option<&str>) -> Value {
    json!({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim",
        "metadata": {"name": name, "labels": {"multigres.com/cluster": cluster}},
        "spec": {
            "volumeName": volume, "storageClassName": "", "accessModes": ["ReadWriteOnce"],
            "resources": {"requests": {"storage": "1Gi"}},
        },
    })
}

async fn delete(namespace: &Namespace<'_>, what: &[&str]) -> Result<String, String> {
    namespace.with_input(&[&["delete", "--wait=false"], what].concat(), "").await
}

/// Waits until a dry run is refused, and returns why the deletion itself then is. The API server reads the policies and
/// the clusters from caches.
async fn refusal(namespace: &Namespace<'_>, what: &[&str]) -> String {
    let trial = [what, &["--dry-run=server"]].concat();
    eventually("a dry run is refused", || async { delete(namespace, &trial).await.err() }).await.unwrap();
    delete(namespace, what).await.unwrap_err()
}

async fn until_deleted(namespace: &Namespace<'_>) {
    let deleted = || async { delete(namespace, &["namespace", &namespace.name]).await.ok() };
    eventually("the namespace can be deleted", deleted).await.unwrap();
}

async fn until_gone(namespace: &Namespace<'_>, kind: &str, name: &str) {
    let is_gone = || async { namespace.get(kind, name).await.is_none().then_some(()) };
    eventually(&format!("{kind} {name} is gone"), is_gone).await.unwrap();
}

#[tokio::test]
async fn only_the_namespace_of_a_protected_cluster_stays_while_the_operator_is_down() {
    let installation = Installation::start(Options { fake_nodes: 0, ..Options::default() }).await.unwrap();
    let (kept, ended) = (installation.namespace("kept").await, installation.namespace("ended").await);
    let empty = installation.namespace("empty").await;
    let clusters =
        [(&kept, "shop", true), (&kept, "ledger", true), (&kept, "trial", false), (&ended, "shop", true)];
    for (namespace, name, is_protected) in clusters {
        let lines = format!("paused: true\n  deletionProtection: {is_protected}");
        namespace.apply(&cluster(name, &lines)).await.unwrap();
    }
    refusal(&ended, &["namespace", &ended.name]).await;
    ended.clusters().merge("shop", json!({"spec": {"deletionProtection": false}})).await.allowed();
    installation.end_operator().await.unwrap();

    let refused = refusal(&kept, &["namespace", &kept.name]).await;
    assert!(refused.contains("Error from server (Forbidden)") && !refused.contains("trial"), "{refused}");
    for name in ["shop", "ledger"] {
        let message = format!(
            "MultigresCluster \"{name}\" in this namespace is protected from deletion: set its \
             spec.deletionProtection to false first"
        );
        assert!(refused.contains(&message), "{refused}");
    }
    for other in [&empty, &ended] {
        let said = delete(other, &["namespace", &other.name]).await.unwrap();
        assert!(!said.contains("MultigresCluster"), "{said}");
        until_gone(other, "namespace", &other.name).await;
    }

    // The way out in an emergency.
    kept.must(&["label", "namespace", &kept.name, "multigres.com/admission=disabled"]).await;
    until_deleted(&kept).await;
    until_gone(&kept, "namespace", &kept.name).await;
}

#[tokio::test]
async fn the_policies_block_no_namespace_without_the_definition_of_clusters() {
    let installation = Installation::bare(Options { fake_nodes: 0, ..Options::default() }).await.unwrap();
    let namespace = installation.namespace("other").await;
    namespace.must(&["delete", "crd", "multigresclusters.multigres.com"]).await;
    let (kubectl, manifests) = (namespace.kubectl(), installation.manifests());
    // Strict policies show when the API server has loaded them.
    let strict = manifests.replace("failurePolicy: Ignore", "failurePolicy: Fail");
    kubectl.must_with_stdin(["apply", "-f", "-"], &strict).await.unwrap();
    refusal(&namespace, &["namespace", &namespace.name]).await;
    kubectl.must_with_stdin(["apply", "-f", "-"], &manifests).await.unwrap();
    until_deleted(&namespace).await;
}

#[tokio::test]
async fn a_volume_of_a_protected_cluster_is_deleted_only_on_purpose() {
    let namespace = Installation::shared().await.namespace("protect-volumes").await;
    let lines = "deletionProtection: true\n  \
                 persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}";
    namespace.apply(&cluster("small", lines)).await.unwrap();
    converged(&namespace, "small").await;

    let refused = refusal(&namespace, &["pvc", CLAIM]).await;
    let step =
        format!("--namespace {} annotate pvc {CLAIM} multigres.com/allow-deletion=true", namespace.name);
    let message = format!(
        "it would delete data of MultigresCluster \"small\", which has deletionProtection: if you mean to, first \
         run: kubectl {step}"
    );
    assert!(refused.contains(&message), "{refused}");
    delete(&namespace, &["pvc", "--all"]).await.unwrap_err();
    let collection = format!("/api/v1/namespaces/{}/persistentvolumeclaims", namespace.name);
    let refused = namespace.with_input(&["delete", "--raw", &collection], "").await.unwrap_err();
    assert!(refused.contains("which has deletionProtection"), "{refused}");
    let refused = refusal(&namespace, &["statefulset", SET]).await;
    assert!(refused.contains("which has deletionProtection: use --cascade=orphan"), "{refused}");
    let claims: Value = serde_json::from_str(&namespace.must(&["get", "pvc", "-o", "json"]).await).unwrap();
    let claims = claims["items"].as_array().unwrap();
    let stays = |claim: &Value| claim["metadata"]["deletionTimestamp"].is_null();
    assert!(claims.len() == 5 && claims.iter().all(stays), "{claims:#?}");

    let trial = async |what: &[&str]| delete(&namespace, &[what, &["--dry-run=server"]].concat()).await;
    trial(&["statefulset", SET, "--cascade=orphan"]).await.unwrap();
    trial(&["pvc", CLAIM, "--as", OPERATOR]).await.unwrap();
    // The claim of another cluster, and one without a volume.
    for (name, of, volume) in [("foreign", "other", Some("any")), ("unbound", "small", None)] {
        namespace.apply(&claim(name, of, volume).to_string()).await.unwrap();
        delete(&namespace, &["pvc", name]).await.unwrap();
    }
    namespace.kubectl().must(step.split(' ')).await.unwrap();
    trial(&["pvc", CLAIM]).await.unwrap();
    trial(&["pvc", "data-small-etcd-0"]).await.unwrap_err();

    // The garbage collector is exempt: it deletes the claim of a removed instance together with its pod.
    namespace.must(&["create", "configmap", "owner"]).await;
    let uid = namespace.get("configmap", "owner").await.unwrap()["metadata"]["uid"].take();
    let owner = json!({"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": uid});
    let mut dependent = claim("owned", "small", Some("any"));
    dependent["metadata"]["ownerReferences"] = json!([owner]);
    namespace.apply(&dependent.to_string()).await.unwrap();
    trial(&["pvc", "owned"]).await.unwrap_err();
    namespace.must(&["delete", "configmap", "owner"]).await;
    until_gone(&namespace, "pvc", "owned").await;
}
