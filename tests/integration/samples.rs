//! The proposal's own manifests, and a small cluster for all other tests.

use serde_json::Value;

use crate::installation::{Installation, Namespace};

/// The proposal's first sample.
pub const PROPOSAL: &str = include_str!("../samples/proposal-cluster.yaml");
/// The proposal's table groups in a complete cluster.
pub const TABLE_GROUPS: &str = include_str!("../samples/tablegroups-cluster.yaml");

/// A small cluster with one of each component.
pub const SMALL: &str = r#"
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata:
  name: small
spec:
  globalTopoServer:
    rootPath: /multigres/global
    managedSpec:
      replicas: 1
  admin: {spec: {replicas: 1}}
  cells:
    templates:
    - name: a
      spec:
        multiGateway:
          replicas: 1
          service: {type: ClusterIP}
  databases:
    backupServer: false
    templates:
    - name: app
      spec:
        pools:
        - cell: a
          primary:
            dataVolumeClaimTemplate:
              accessModes: [ReadWriteOnce]
              resources: {requests: {storage: 2048Mi}}
            postgres:
              resources: {requests: {cpu: "0.5", memory: 2048Mi}, limits: {memory: 4Gi}}
          replica:
            replicas: 2
"#;

/// Moves a sample to a namespace. Its cell has an external etcd, whose address must differ from that of other tests.
pub fn own(sample: &str, namespace: &str) -> String {
    sample
        .replace("namespace: multigres", &format!("namespace: {namespace}"))
        .replace("my-domain.com", &format!("{namespace}.example.com"))
}

/// Waits until all objects of the cluster exist and all pods are ready.
pub async fn converged(namespace: &Namespace<'_>, cluster: &str) -> Value {
    let condition = |object: &Value, type_: &str, status: &str| {
        let conditions = object["status"]["conditions"].as_array().into_iter().flatten();
        conditions
            .filter(|condition| condition["type"] == type_)
            .any(|condition| condition["status"] == status)
    };
    let settled = |object: &Value| {
        object["status"]["observedGeneration"] == object["metadata"]["generation"]
            && condition(object, "Progressing", "False")
            && !condition(object, "Available", "False")
            && self::condition(object, "Ready") != Some(("False", "Unavailable"))
    };
    namespace.until("multigrescluster", cluster, "settled", settled).await
}

/// Creates a namespace with the small cluster, and waits until it has converged.
pub async fn small(purpose: &str) -> Namespace<'static> {
    let namespace = Installation::shared().await.namespace(purpose).await;
    namespace.apply(SMALL).await.unwrap();
    converged(&namespace, "small").await;
    namespace
}

/// Status and reason of a condition, or None.
pub fn condition<'a>(object: &'a Value, type_: &str) -> Option<(&'a str, &'a str)> {
    let conditions = object["status"]["conditions"].as_array()?;
    let condition = conditions.iter().find(|condition| condition["type"] == type_)?;
    Some((condition["status"].as_str()?, condition["reason"].as_str()?))
}

/// Fails the test if a written field has not kept its value.
fn assert_kept(written: &Value, stored: &Value, path: &str) {
    match (written, stored) {
        (Value::Object(written), Value::Object(_)) => {
            for (key, value) in written {
                assert_kept(value, &stored[key], &format!("{path}.{key}"));
            }
        }
        (Value::Array(written), Value::Array(stored)) => {
            assert_eq!(written.len(), stored.len(), "{path}");
            for (i, (written, stored)) in written.iter().zip(stored).enumerate() {
                assert_kept(written, stored, &format!("{path}[{i}]"));
            }
        }
        _ => assert_eq!(written, stored, "{path}"),
    }
}

async fn admitted_and_reconciled(manifest: &str, purpose: &str) {
    let namespace = Installation::shared().await.namespace(purpose).await;
    // The samples contain a fixed namespace, but this API server is shared with other tests.
    let manifest = manifest.replace("namespace: multigres", &format!("namespace: {}", namespace.name));
    let written: Value = serde_saphyr::from_str(&manifest).unwrap();
    let name = written["metadata"]["name"].as_str().unwrap();
    let output = namespace.apply(&manifest).await.unwrap();
    assert!(output.contains("created"), "{output}");
    let cluster = converged(&namespace, name).await;
    assert_kept(&written["spec"], &cluster["spec"], "spec");
    // Fake nodes run no databases, so the operator cannot know if writes are served, and does not guess.
    for database in cluster["status"]["databases"].as_object().unwrap().values() {
        assert_eq!(database["servingWrites"], "Unknown");
        assert_eq!(database["readyInstances"], database["desiredInstances"]);
    }
    assert_eq!(condition(&cluster, "Available"), Some(("Unknown", "Unknown")));
    assert_ne!(condition(&cluster, "Ready").unwrap().0, "True");
}

#[tokio::test]
async fn the_proposal_sample_is_admitted_and_reconciled() {
    admitted_and_reconciled(PROPOSAL, "proposal").await;
}

#[tokio::test]
async fn the_table_groups_sample_is_admitted_and_reconciled() {
    admitted_and_reconciled(TABLE_GROUPS, "tablegroups").await;
}
