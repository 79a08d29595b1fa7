//! Evaluates the NetworkPolicies like Kubernetes, and checks which ports each client can reach.

use std::collections::BTreeSet;

use generators::admissible;
use k8s_openapi::api::networking::v1::{NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicyPeer};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use multigres_crds::labels::Labels;
use multigres_crds::v1alpha1::{NetworkPolicySettings, Observability, StringMap};
use proptest::prelude::*;

use super::*;
use crate::build::ports::{
    ETCD_METRICS, EXPORTER_METRICS, GATEWAY_POSTGRES, GATEWAY_REPLICA, METRICS, PGCTLD_GRPC, PGCTLD_METRICS,
    POSTGRES,
};

const NAMESPACE: &str = "multigres";

/// The source of a connection.
struct Client<'a> {
    namespace: &'a str,
    labels: StringMap,
}

fn client<'a>(namespace: &'a str, labels: &[(&str, &str)]) -> Client<'a> {
    let labels = labels.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
    Client { namespace, labels }
}

fn selects(selector: &LabelSelector, labels: &StringMap) -> bool {
    let wanted = selector.match_labels.iter().flatten();
    wanted.into_iter().all(|(key, value)| labels.get(key) == Some(value))
}

fn is_peer(peer: &NetworkPolicyPeer, client: &Client<'_>) -> bool {
    let name = [("kubernetes.io/metadata.name".to_owned(), client.namespace.to_owned())].into();
    let in_namespace = match &peer.namespace_selector {
        Some(selector) => selects(selector, &name),
        None => client.namespace == NAMESPACE,
    };
    let is_pod = peer.pod_selector.as_ref().is_none_or(|selector| selects(selector, &client.labels));
    peer.ip_block.is_none() && in_namespace && is_pod
}

fn admits(rule: &NetworkPolicyIngressRule, client: &Client<'_>, port: i32) -> bool {
    let mut ports = rule.ports.iter().flatten();
    let peers = rule.from.iter().flatten();
    (rule.ports.is_none() || ports.any(|open| open.port == Some(IntOrString::Int(port))))
        && (rule.from.is_none() || peers.into_iter().any(|peer| is_peer(peer, client)))
}

/// True if a client can reach a port of pods. Pods that no policy selects accept everything.
fn reaches(policies: &[NetworkPolicy], pods: &StringMap, client: &Client<'_>, port: i32) -> bool {
    let specs = policies.iter().filter_map(|policy| policy.spec.as_ref());
    let mut selecting = specs.filter(|spec| selects(spec.pod_selector.as_ref().unwrap(), pods)).peekable();
    selecting.peek().is_none()
        || selecting.any(|spec| spec.ingress.iter().flatten().any(|rule| admits(rule, client, port)))
}

/// Labels and ports of the pods of all workloads, including ports that are not declared.
fn targets(manifests: &[Manifest]) -> Vec<(StringMap, BTreeSet<i32>)> {
    let targets = templates(manifests).into_iter().map(|template| {
        let pod = template.spec.unwrap();
        let ports = containers(&pod).into_iter().flat_map(|container| container.ports.iter().flatten());
        let undeclared = [PGCTLD_GRPC, EXPORTER_METRICS, ETCD_METRICS, GATEWAY_POSTGRES, GATEWAY_REPLICA, 1];
        let ports = ports.map(|port| port.container_port).chain(undeclared).collect();
        (template.metadata.unwrap().labels.unwrap(), ports)
    });
    targets.collect()
}

/// The cluster with NetworkPolicies that allow these clients.
fn closed(mut cluster: MultigresCluster, clients: Vec<NetworkPolicyPeer>) -> Vec<Manifest> {
    cluster.metadata.namespace = Some(NAMESPACE.to_owned());
    cluster.spec.network_policy = Some(Box::new(NetworkPolicySettings { enabled: Some(true), clients }));
    rendered(&cluster)
}

fn policies(manifests: &[Manifest]) -> Vec<NetworkPolicy> {
    all("NetworkPolicy", manifests)
}

fn is_gateway(pods: &StringMap) -> bool {
    ["multigateway", "unitgateway"].contains(&pods["multigres.com/component"].as_str())
}

/// Ports of gateways for PostgreSQL clients, by the arguments of multigateway.
fn client_ports(manifests: &[Manifest], gateways: &StringMap) -> Vec<i32> {
    let template = templates(manifests)
        .into_iter()
        .find(|template| template.metadata.as_ref().unwrap().labels.as_ref() == Some(gateways));
    let pod = template.unwrap().spec.unwrap();
    let port = |name| arg(container(&pod, "multigateway"), name)?.parse().ok();
    ["pg-port", "pg-replica-port"].into_iter().filter_map(port).collect()
}

/// The ports of PostgreSQL that pods offer to clients: those of gateways, and that of instances with direct access.
fn open_ports(manifests: &[Manifest], pods: &StringMap) -> Vec<i32> {
    if is_gateway(pods) {
        return client_ports(manifests, pods);
    }
    let is_open = |shard: &MultiShard| {
        let instances = Labels::of_shard(&shard.spec.names()).selector();
        shard.spec.has_direct_access() && instances.iter().all(|(key, value)| pods.get(key) == Some(value))
    };
    Vec::from_iter(all("MultiShard", manifests).iter().any(is_open).then_some(POSTGRES))
}

/// A stranger can reach only the [`open_ports`]. The cluster's own pods and the operator can reach
/// everything.
fn check(cluster: MultigresCluster) {
    let name = cluster.metadata.name.clone().unwrap();
    let manifests = closed(cluster, Vec::new());
    let policies = policies(&manifests);
    let operator = client("multigres-system", &[("app.kubernetes.io/name", "multigres-operator")]);
    let own = client(NAMESPACE, &[("multigres.com/cluster", &name)]);
    let strangers = [
        client("elsewhere", &[]),
        client("elsewhere", &[("multigres.com/cluster", &name)]),
        client("elsewhere", &[("app.kubernetes.io/name", "multigres-operator")]),
        client(NAMESPACE, &[("multigres.com/cluster", "another")]),
        client("multigres-system", &[]),
    ];
    for (pods, ports) in targets(&manifests) {
        let open = open_ports(&manifests, &pods);
        for port in ports {
            for trusted in [&own, &operator] {
                assert!(reaches(&policies, &pods, trusted, port), "{pods:?} {port}");
            }
            for stranger in &strangers {
                assert_eq!(
                    reaches(&policies, &pods, stranger, port),
                    open.contains(&port),
                    "{pods:?} {port}"
                );
            }
        }
    }
}

#[test]
fn other_pods_reach_only_postgresql_in_the_samples() {
    check(sample());
    check(every_option());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]
    #[test]
    fn other_pods_reach_only_postgresql_in_any_cluster(cluster in admissible()) {
        check(serde_json::from_value(cluster).unwrap());
    }
}

#[test]
fn only_listed_clients_reach_the_gateways() {
    let web = selector_of("app", "web");
    let clients = vec![NetworkPolicyPeer { pod_selector: Some(web), ..NetworkPolicyPeer::default() }];
    let manifests = closed(sample(), clients);
    let policies = policies(&manifests);
    let (known, unknown) = (client(NAMESPACE, &[("app", "web")]), client("elsewhere", &[("app", "web")]));
    for (pods, _) in targets(&manifests).into_iter().filter(|(pods, _)| is_gateway(pods)) {
        assert!(reaches(&policies, &pods, &known, GATEWAY_POSTGRES));
        assert!(!reaches(&policies, &pods, &known, 15_100));
        assert!(!reaches(&policies, &pods, &unknown, GATEWAY_POSTGRES));
    }
}

#[test]
fn clients_of_metrics_reach_only_ports_with_metrics() {
    let named = selector_of("kubernetes.io/metadata.name", "monitoring");
    let clients = vec![NetworkPolicyPeer { namespace_selector: Some(named), ..NetworkPolicyPeer::default() }];
    let mut cluster = sample();
    let settings = Observability { metrics: Some(true), clients, ..Observability::default() };
    cluster.spec.observability = Some(Box::new(settings));
    let manifests = closed(cluster, Vec::new());
    let policies = policies(&manifests);
    let (known, unknown) = (client("monitoring", &[]), client("elsewhere", &[]));
    for (pods, ports) in targets(&manifests) {
        let open = open_ports(&manifests, &pods);
        for port in ports {
            let is_metrics = [METRICS, PGCTLD_METRICS, EXPORTER_METRICS, ETCD_METRICS].contains(&port);
            let is_open = open.contains(&port);
            assert_eq!(reaches(&policies, &pods, &known, port), is_metrics || is_open, "{pods:?} {port}");
            assert_eq!(reaches(&policies, &pods, &unknown, port), is_open, "{pods:?} {port}");
        }
    }
}

fn selector_of(key: &str, value: &str) -> LabelSelector {
    crate::build::object::selector([(key.to_owned(), value.to_owned())].into())
}

#[test]
fn network_policies_are_on_by_default() {
    for enabled in [None, Some(true), Some(false)] {
        let mut cluster = sample();
        cluster.spec.network_policy =
            Some(Box::new(NetworkPolicySettings { enabled, ..NetworkPolicySettings::default() }));
        assert_eq!(policies(&rendered(&cluster)).is_empty(), enabled == Some(false), "{enabled:?}");
    }
}

#[test]
fn golden_policies() {
    let manifests = closed(sample(), Vec::new());
    let policies = manifests.iter().filter(|manifest| manifest.resource.kind == "NetworkPolicy");
    insta::assert_snapshot!("network-policies", yaml(policies));
}
