//! Tells the client of the topology for which cluster it acts, and where the pods of that cluster are.

use std::net::IpAddr;
use std::sync::Arc;

use k8s_openapi::api::core::v1::Namespace;
use kube::api::Api;
use kube::{Client, Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::v1alpha1::*;
use multigres_planner::Reason;

use super::Context;
use crate::api_error;
use crate::components::{Pods, Tenant};
use crate::observe::{ObjectKey, Objects};
use crate::status::Trouble;

/// The namespace whose uid identifies a Kubernetes cluster. It cannot be deleted.
pub const IDENTITY: &str = "kube-system";

/// A cluster, or a child of one.
pub trait InCluster: Resource {
    /// Name of the cluster.
    fn cluster_name(&self) -> &str;

    /// True for a child that no cluster controls.
    fn is_standalone(&self) -> bool {
        let mut owners = self.meta().owner_references.iter().flatten();
        !owners.any(|owner| owner.controller == Some(true) && owner.kind == "MultigresCluster")
    }

    /// The roots in which its pods work, beginning with the global one, without those that are below another.
    fn roots(&self) -> Vec<TopologyReference> {
        Vec::new()
    }
}

impl InCluster for MultigresCluster {
    fn cluster_name(&self) -> &str {
        self.metadata.name.as_deref().unwrap_or_default()
    }

    fn is_standalone(&self) -> bool {
        false
    }
}

macro_rules! in_cluster {
    ($($child:ty: |$spec:pat_param| $roots:expr;)+) => {
        $(impl InCluster for $child {
            fn cluster_name(&self) -> &str {
                &self.spec.cluster
            }

            fn roots(&self) -> Vec<TopologyReference> {
                let $spec = &self.spec;
                $roots
            }
        })+
    };
}

in_cluster! {
    TopoServer: |_| Vec::new();
    MultiAdmin: |spec| vec![spec.global_topology.clone()];
    MultiOrch: |spec| vec![top(&spec.global_topology, spec.unit.is_some())];
    MultiShard: |spec| vec![top(&spec.global_topology, spec.unit)];
    MultiCell: |spec| roots_of_cell(spec);
}

/// The root of the cluster, whose mark covers those of its units.
fn top(topology: &TopologyReference, is_unit: bool) -> TopologyReference {
    let root = &topology.root_path;
    let above = root.rsplit_once('/').filter(|(_, last)| is_unit && last.starts_with("_u"));
    let root_path = above.map_or(root.as_str(), |(above, _)| above).to_owned();
    TopologyReference { root_path, ..topology.clone() }
}

fn roots_of_cell(cell: &MultiCellSpec) -> Vec<TopologyReference> {
    let [global, own] = [&cell.global_topology, &cell.topology].map(|root| top(root, cell.unit.is_some()));
    let is_below =
        own.address == global.address && own.root_path.starts_with(&format!("{}/", global.root_path));
    if is_below { vec![global] } else { vec![global, own] }
}

/// The tenant to which an object belongs.
pub async fn of(cx: &Context, object: &impl InCluster) -> Result<Tenant, Trouble> {
    let (namespace, cluster) = (object.namespace_str().to_owned(), object.cluster_name().to_owned());
    let is_standalone = object.is_standalone();
    let pods = NamespacePods { namespace: namespace.clone(), objects: cx.objects.clone() };
    let kubernetes = cx.kubernetes.get_or_try_init(|| identity(&cx.client)).await?.clone();
    Ok(Tenant { namespace, cluster, is_standalone, kubernetes, pods: Arc::new(pods) })
}

/// The identity of the Kubernetes cluster. Empty if the permissions are those of an earlier installation.
async fn identity(client: &Client) -> Result<String, Trouble> {
    match Api::<Namespace>::all(client.clone()).get(IDENTITY).await {
        Ok(namespace) => Ok(namespace.uid().unwrap_or_default()),
        Err(kube::Error::Api(status)) if status.code == 403 => {
            tracing::warn!(
                "may not get namespace {IDENTITY}, so marks do not tell Kubernetes clusters apart; apply the \
                 permissions of this version, and restart the operator"
            );
            Ok(String::new())
        }
        Err(error) => {
            let message = format!("namespace {IDENTITY}: {}", api_error::message(&error));
            Err(Trouble::passing(Reason::ApiServerUnreachable, message))
        }
    }
}

struct NamespacePods {
    namespace: String,
    objects: Arc<Objects>,
}

impl Pods for NamespacePods {
    fn instance(&self, name: &str) -> Option<(String, Option<IpAddr>)> {
        let pod = self.objects.get(&ObjectKey::new("Pod", &self.namespace, name))?;
        Some((pod.labels.get(labels::CLUSTER)?.to_string(), pod.instance?.ip))
    }

    fn is_plain(&self, name: &str) -> bool {
        let pod = self.objects.get(&ObjectKey::new("Pod", &self.namespace, name));
        pod.and_then(|pod| pod.instance).is_some_and(|instance| instance.is_plain)
    }

    fn has_pooler_role(&self, name: &str) -> bool {
        let pod = self.objects.get(&ObjectKey::new("Pod", &self.namespace, name));
        pod.is_some_and(|pod| pod.has_label(labels::POOLER_ROLE, "true"))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use multigres_crds::resolve;
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn the_roots_of_a_cluster_cover_those_of_its_units() {
        let mut cluster: Value =
            serde_saphyr::from_str(include_str!("../../../tests/samples/two-cells.yaml")).unwrap();
        cluster["spec"]["databases"]["defaultDatabase"] = "another".into();
        cluster["spec"]["cells"]["templates"][0]["spec"]["topoServer"] =
            json!({"external": {"address": "east:2379", "rootPath": "/east"}});
        let children = resolve::children(&serde_json::from_value(cluster).unwrap());
        assert!(children.shards.iter().all(|shard| shard.spec.unit));
        let roots = children.cells.iter().flat_map(InCluster::roots);
        let roots = roots.chain(children.shards.iter().flat_map(InCluster::roots));
        let roots = roots.chain(children.all::<MultiOrch>().flat_map(InCluster::roots));
        let roots: BTreeSet<String> = roots.map(|root| root.root_path).collect();
        assert_eq!(roots, ["/east", "/multigres/global"].map(str::to_owned).into());
    }
}
