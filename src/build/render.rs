//! Builds all objects of a cluster without access to Kubernetes.

use kube::Resource;
use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{self, Children};
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_crds::with_child_type;
use serde::Serialize;

use super::{Build, Environment, Manifest, pod_monitor};

/// The children of a cluster, each followed by its objects: topology, admin server, orchestrators, cells, shards.
/// Then the objects of the cluster itself.
pub fn render(cluster: &MultigresCluster, env: &Environment) -> Vec<Manifest> {
    let mut manifests = render_children(&resolve::children(cluster), env);
    manifests.extend(pod_monitor(cluster));
    manifests
}

/// Children, each followed by its objects.
pub(super) fn render_children(children: &Children, env: &Environment) -> Vec<Manifest> {
    let of_kind = |kind| -> Vec<Manifest> {
        with_child_type!(kind, K => {
            children.all::<K>().flat_map(|child| with_objects(child, env)).collect()
        })
    };
    ChildKind::ALL.into_iter().flat_map(of_kind).collect()
}

/// The manifests of the children themselves.
pub fn manifests(children: &Children) -> Vec<Manifest> {
    let of_kind = |kind| -> Vec<Manifest> {
        with_child_type!(kind, K => children.all::<K>().map(Manifest::new).collect())
    };
    ChildKind::ALL.into_iter().flat_map(of_kind).collect()
}

fn with_objects<K>(child: &K, env: &Environment) -> Vec<Manifest>
where
    K: Build + Resource<DynamicType = ()> + Serialize,
{
    let mut manifests = vec![Manifest::new(child)];
    manifests.extend(child.build(env));
    manifests
}
