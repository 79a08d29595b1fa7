//! NetworkPolicies: the connections that pods accept.
//!
//! Unless a cluster uses TLS internally, Multigres' components do not authenticate connections. Anyone who can
//! reach the gRPC port of a pooler can run SQL as the superuser, and anyone who can reach etcd can change the
//! topology. So pods accept connections only from the pods of the same cluster and from the operator. Gateways also
//! accept PostgreSQL clients. Ports that serve only metrics also accept the clients that the cluster lists for
//! them.

use k8s_openapi::api::networking::v1::{
    NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicyPeer, NetworkPolicyPort, NetworkPolicySpec,
};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::api::ObjectMeta;
use multigres_crds::labels::{self, Labels};
use multigres_crds::v1alpha1::{MultiShardSpec, PodSettings};

use super::object::selector;
use super::ports::{ETCD_METRICS, EXPORTER_METRICS, METRICS, PGCTLD_METRICS, POSTGRES};
use super::{Environment, Manifest, ranges};

/// Label with the name of a namespace, which Kubernetes sets.
const NAMESPACE_NAME: &str = "kubernetes.io/metadata.name";

/// The policy for some pods of a cluster. None if the cluster does not ask for policies.
pub fn policy(
    metadata: ObjectMeta,
    labels: &Labels,
    cluster: &str,
    pods: &PodSettings,
    env: &Environment,
) -> Option<Manifest> {
    with_ingress(metadata, labels, vec![from_cluster(cluster, env)], pods)
}

/// The policy for gateways, and for instances with direct access. They also accept clients on some ports.
pub fn clients_policy(
    metadata: ObjectMeta,
    labels: &Labels,
    cluster: &str,
    pods: &PodSettings,
    env: &Environment,
    ports: Vec<i32>,
) -> Option<Manifest> {
    let clients = ranges::peers(&pods.network_policy.as_ref()?.clients);
    let clients = NetworkPolicyIngressRule {
        // An absent list allows all clients.
        from: Some(clients).filter(|peers| !peers.is_empty()),
        ports: Some(ports.into_iter().map(tcp).collect()),
    };
    with_ingress(metadata, labels, vec![clients, from_cluster(cluster, env)], pods)
}

/// The policy that lets the pods of a database connect to the PostgreSQL of its source in another cluster. It repeats the rule
/// of that cluster, whose pods it would otherwise cut off at the moment at which their own policy is removed.
pub fn import_policy(
    metadata: ObjectMeta,
    source: &MultiShardSpec,
    target: &MultiShardSpec,
    env: &Environment,
) -> Option<Manifest> {
    if source.cluster == target.cluster {
        return None;
    }
    let labels = [(labels::CLUSTER, &target.cluster), (labels::DATABASE, &target.database)];
    let pods = selector(labels.map(|(key, value)| (key.to_owned(), value.clone())).into());
    let importers = NetworkPolicyIngressRule {
        from: Some(vec![NetworkPolicyPeer { pod_selector: Some(pods), ..Default::default() }]),
        ports: Some(vec![tcp(POSTGRES)]),
    };
    let ingress = vec![importers, from_cluster(&source.cluster, env)];
    with_ingress(metadata, &Labels::of_shard(&source.names()), ingress, &source.pods)
}

fn tcp(port: i32) -> NetworkPolicyPort {
    NetworkPolicyPort { port: Some(IntOrString::Int(port)), protocol: Some("TCP".to_owned()), end_port: None }
}

/// The policy with these rules and the one for metrics. None if the cluster does not ask for policies.
fn with_ingress(
    metadata: ObjectMeta,
    labels: &Labels,
    mut ingress: Vec<NetworkPolicyIngressRule>,
    pods: &PodSettings,
) -> Option<Manifest> {
    pods.network_policy.as_ref().filter(|policy| policy.enabled == Some(true))?;
    ingress.extend(metrics_clients(pods));
    let spec = NetworkPolicySpec {
        pod_selector: Some(selector(labels.selector())),
        policy_types: Some(vec!["Ingress".to_owned()]),
        ingress: Some(ingress),
        egress: None,
    };
    Some(Manifest::new(&NetworkPolicy { metadata, spec: Some(spec) }))
}

/// Allows the clients of metrics to connect to the ports that serve nothing else.
fn metrics_clients(pods: &PodSettings) -> Option<NetworkPolicyIngressRule> {
    let clients = &pods.observability.as_ref()?.clients;
    // An empty list would allow all clients.
    (!clients.is_empty()).then(|| NetworkPolicyIngressRule {
        from: Some(ranges::peers(clients)),
        ports: Some([METRICS, PGCTLD_METRICS, EXPORTER_METRICS, ETCD_METRICS].map(tcp).into()),
    })
}

/// Allows the pods of the cluster and the operator to connect to all ports.
fn from_cluster(cluster: &str, env: &Environment) -> NetworkPolicyIngressRule {
    let labeled = |key: &str, value: &str| Some(selector([(key.to_owned(), value.to_owned())].into()));
    let pods = NetworkPolicyPeer { pod_selector: labeled(labels::CLUSTER, cluster), ..Default::default() };
    let operator = NetworkPolicyPeer {
        namespace_selector: labeled(NAMESPACE_NAME, &env.operator_namespace),
        pod_selector: labeled(labels::APP_NAME, labels::OPERATOR),
        ip_block: None,
    };
    NetworkPolicyIngressRule { from: Some(vec![pods, operator]), ports: None }
}
