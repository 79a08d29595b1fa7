//! Tests the labels that a user adds to all objects.

use std::collections::BTreeSet;

use multigres_crds::resolve;
use multigres_crds::v1alpha1::SecretMetadata;

use super::*;

const SAMPLES: [&str; 3] = [
    include_str!("../../../tests/samples/every-field.yaml"),
    include_str!("../../../tests/samples/proposal-cluster.yaml"),
    include_str!("../../../tests/samples/short.yaml"),
];

fn with_labels(sample: &str, labels: Value) -> MultigresCluster {
    let mut cluster: MultigresCluster = serde_saphyr::from_str(sample).unwrap();
    cluster.spec.observability.get_or_insert_default().object_labels =
        serde_json::from_value(labels).unwrap();
    cluster
}

/// The rendered objects, and some of those that only controllers create.
fn objects(cluster: &MultigresCluster) -> Vec<Manifest> {
    let mut manifests = rendered(cluster);
    for shard in resolve::shards(cluster) {
        manifests.extend(crate::build::restore::drill(&shard, &Environment::default()));
        manifests.push(secrets::password(&shard, "password"));
    }
    manifests
}

#[test]
fn labels_reach_each_object_and_pod_but_no_selector_or_claim_template() {
    let mut kinds = BTreeSet::new();
    for sample in SAMPLES {
        let labels =
            json!({"cost": "7", "app.kubernetes.io/managed-by": "Helm", "multigres.com/pool": "other"});
        let [before, after] = [json!({}), labels].map(|labels| objects(&with_labels(sample, labels)));
        assert_eq!(before.len(), after.len());
        for (plain, labeled) in before.into_iter().zip(after) {
            let (resource, mut body) = (plain.resource.clone(), plain.into_body());
            for pointer in ["/metadata/labels", "/spec/template/metadata/labels"] {
                if let Some(labels) = body.pointer_mut(pointer) {
                    labels["cost"] = json!("7");
                }
            }
            if resource.group == multigres_crds::GROUP {
                body["spec"]["pods"]["objectLabels"] = json!({"cost": "7"});
            }
            assert_eq!(*labeled.body, body);
            kinds.insert(resource.kind);
        }
    }
    for kind in ["MultiShard", "StatefulSet", "Job", "PersistentVolumeClaim", "Secret", POD_MONITOR] {
        assert!(kinds.contains(kind), "{kind}");
    }
}

#[test]
fn labels_of_single_pods_and_secrets_win() {
    let cluster = with_labels(SAMPLES[1], json!({"team": "all"}));
    let mut shard = resolve::shards(&cluster).next().unwrap();
    let own = SecretMetadata {
        labels: [("team".to_owned(), "own".to_owned())].into(),
        ..SecretMetadata::default()
    };
    shard.spec.pools[0].pod_labels.clone_from(&own.labels);
    shard.spec.connection_secret = Some(Box::new(own));
    let secret = secrets::connection(&shard, shard.spec.database_record.as_ref().unwrap(), None, None);
    assert_eq!(secret.label("team"), Some("own"));
    let set = shard.workloads(&Environment::default()).remove(0);
    assert_eq!(set.label("team"), Some("all"));
    assert_eq!(set.pod_template().unwrap()["metadata"]["labels"]["team"], "own");
}
