//! Reviews for tests, and the stored objects that they refer to.

use std::sync::Arc;

use multigres_crds::kind::{ChildKind, Kind};
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_crds::{GROUP, resolve, with_child_type};
use serde_json::{Value, json, to_value};

use crate::knowledge::lookup::Lookup;
use crate::testing::{self, edit, sample, sharded_sample};
use crate::wire::review;

/// User name of the operator.
pub const OPERATOR: &str = "system:serviceaccount:multigres-system:multigres-operator";

/// A lookup with at most one cluster.
pub struct Clusters {
    pub synced: bool,
    pub cluster: Option<Arc<MultigresCluster>>,
}

impl Clusters {
    pub fn with(cluster: MultigresCluster) -> Self {
        Self { synced: true, cluster: Some(Arc::new(cluster)) }
    }
}

impl Lookup for Clusters {
    fn synced(&self) -> bool {
        self.synced
    }

    fn cluster(&self, namespace: &str, name: &str) -> Option<Arc<MultigresCluster>> {
        let metadata = |cluster: &Arc<MultigresCluster>| {
            cluster.metadata.namespace.as_deref() == Some(namespace)
                && cluster.metadata.name.as_deref() == Some(name)
        };
        self.cluster.clone().filter(metadata)
    }
}

/// The cluster of the proposal, as it is stored.
pub fn cluster() -> MultigresCluster {
    stored(&sample())
}

/// The cluster of the proposal with table groups.
pub fn sharded_cluster() -> MultigresCluster {
    let mut cluster = sample();
    cluster["spec"]["databases"] = sharded_sample()["spec"]["databases"].take();
    stored(&cluster)
}

fn stored(manifest: &Value) -> MultigresCluster {
    serde_json::from_value(edited(manifest, "/metadata/uid", json!("6f1b8a52"))).unwrap()
}

/// The children of a kind, as the operator writes them.
pub fn children(kind: ChildKind, cluster: &MultigresCluster) -> Vec<Value> {
    let children = resolve::children(cluster);
    let values = with_child_type!(kind, K => to_value(children.all::<K>().collect::<Vec<_>>()));
    let Value::Array(mut values) = values.unwrap() else { panic!("no list") };
    for child in &mut values {
        child["metadata"]["ownerReferences"] = json!([{
            "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresCluster", "controller": true,
            "name": cluster.metadata.name, "uid": cluster.metadata.uid, "blockOwnerDeletion": true,
        }]);
    }
    values
}

/// Returns the value with one edit.
pub fn edited(value: &Value, pointer: &str, to: Value) -> Value {
    testing::edited(value.clone(), &[edit("", pointer, to)])
}

/// A request by an ordinary user. Creates `new`, deletes `old`, or updates `old` to `new`.
pub fn request(kind: Kind, old: Option<&Value>, new: Option<&Value>) -> Value {
    let operation = match (old, new) {
        (None, _) => "CREATE",
        (Some(_), Some(_)) => "UPDATE",
        (Some(_), None) => "DELETE",
    };
    json!({
        "uid": "705ab4f5",
        "kind": {"group": GROUP, "version": "v1alpha1", "kind": kind.as_str()},
        "resource": {"group": GROUP, "version": "v1alpha1", "resource": kind.plural()},
        "name": old.or(new).unwrap()["metadata"]["name"],
        "namespace": "multigres",
        "operation": operation,
        "userInfo": {"username": "jane"},
        "object": new,
        "oldObject": old,
    })
}

/// The review of a request.
pub fn review(request: &Value) -> Vec<u8> {
    let review = json!({"apiVersion": review::API_VERSION, "kind": review::KIND, "request": request});
    review.to_string().into_bytes()
}
