//! Warns about settings of pods that act on other pods than their author meant.

use k8s_openapi::api::core::v1::PodAffinityTerm;
use multigres_crds::labels::{self, Component, Labels};
use multigres_crds::resolve::pool_placement;
use multigres_crds::v1alpha1::StringMap;

use super::apart::{is_about, keeping_apart, labels_of};
use crate::engine::fields::Fields;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};

/// Labels and annotations that ask for a service mesh, each with its value.
const MESHES: [(&str, &str); 6] = [
    ("linkerd.io/inject", "enabled"),
    ("linkerd.io/inject", "ingress"),
    ("sidecar.istio.io/inject", "true"),
    ("istio.io/dataplane-mode", "ambient"),
    ("consul.hashicorp.com/connect-inject", "true"),
    ("kuma.io/sidecar-injection", "enabled"),
];

rule!(
    /// A required anti-affinity of instances selects instances: neither the other pods of the cluster, nor none at all. No pod joins a service mesh.
    W56 = cluster: neighbors
);

fn neighbors(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_pods(&mut |path, pods| {
        for (field, written) in [("podLabels", pods.labels), ("podAnnotations", pods.annotations)] {
            if MESHES.iter().any(|(key, value)| written.get(*key).is_some_and(|it| it == value)) {
                let message = "a service mesh breaks restores and probes; leave the pods out of it";
                report.warn_once(&path.field(field), message.to_owned());
            }
        }
    });
    let cluster = cx.new.identity().1;
    let others = [Component::Etcd, Component::MultiOrch, Component::MultiGateway];
    let others = || others.map(|component| Labels::new(cluster, component).pod(&StringMap::new()));
    for (database, group) in cx.new.groups() {
        for pool in &group.pools {
            let Some(placement) = pool_placement(cx.new.spec(), pool) else { continue };
            for term in keeping_apart(&placement) {
                let own = labels_of(cluster, &database.template.name, group, pool);
                let mut server = own.clone();
                server.retain(|key, _| {
                    ![labels::POOL, labels::POOL_TYPE, labels::CELL].contains(&key.as_str())
                });
                for key in [labels::COMPONENT, labels::APP_COMPONENT] {
                    server.insert(key.to_owned(), labels::REPOSITORY_COMPONENT.to_owned());
                }
                let problem = match (
                    is_about(term, &own),
                    others().iter().chain([&server]).any(|it| is_about(term, it)),
                ) {
                    (true, true) => "also selects etcd or other pods",
                    (false, false) if names_no_pod(term) => "selects no pod",
                    _ => continue,
                };
                let message = format!("podAntiAffinity {problem}; select {}: multipooler", labels::COMPONENT);
                report.warn_once(database.pool_path(pool).field("placement"), message);
            }
        }
    }
}

/// True if a term asks for a component that does not exist, or for a label of CloudNativePG.
fn names_no_pod(term: &PodAffinityTerm) -> bool {
    let Some(selector) = &term.label_selector else { return true };
    let expressions = selector.match_expressions.iter().flatten().filter(|it| it.operator == "In");
    let listed = expressions.flat_map(|it| it.values.iter().flatten().map(move |value| (&it.key, value)));
    selector.match_labels.iter().flatten().chain(listed).any(|(key, value)| {
        let is_unknown = !Component::is_known(value);
        let is_of_database =
            key == labels::APP_COMPONENT && (value == "database" || value.starts_with("postgres"));
        (key == labels::COMPONENT && is_unknown) || is_of_database || key.starts_with("cnpg.io/")
    })
}
