//! The objects that run the operator in a cluster.

use serde_json::{Value, json};

use super::values::{Texts, Values};
use super::{Installation, NAME, SERVICE_PORT, selector, without_empty};
use crate::build::CLUSTER_DOMAIN;
use crate::build::agent;
use crate::{logging, server};

/// Default port of the metrics and of the readiness.
pub const OPS_PORT: u16 = 8080;

/// The flags that values set, with the operator's defaults.
pub(super) const FLAGS: [(&str, &str); 5] = [
    ("log-level", logging::FILTER),
    ("log-format", logging::FORMAT),
    ("webhook-address", server::WEBHOOK_ADDRESS),
    ("ops-address", server::OPS_ADDRESS),
    ("cluster-domain", CLUSTER_DOMAIN),
];

/// Service and Deployment, and the disruption budget and the NetworkPolicy if they are enabled.
pub(super) fn objects(installation: &Installation) -> Vec<Value> {
    let values = &installation.values;
    let mut objects = vec![service(installation), deployment(installation)];
    objects.extend(values.pod_disruption_budget.enabled.then(|| disruption_budget(installation)));
    objects.extend(values.network_policy.enabled.then(|| network_policy(installation)));
    objects
}

fn service(installation: &Installation) -> Value {
    let service = &installation.values.service;
    let spec = without_empty(json!({
        "selector": selector(),
        "ipFamilyPolicy": service.ip_family_policy,
        "ipFamilies": service.ip_families,
        "ports": [{ "name": "webhooks", "port": SERVICE_PORT, "targetPort": "webhooks", "protocol": "TCP" }],
    }));
    json!({ "apiVersion": "v1", "kind": "Service", "metadata": installation.metadata(NAME), "spec": spec })
}

fn deployment(installation: &Installation) -> Value {
    let values = &installation.values;
    let labels: Texts = values.pod_labels.clone().into_iter().chain(selector()).collect();
    // The commands of the docs replace each `image: …` of a manifest, and so this one too.
    let mut annotations = values.pod_annotations.clone();
    annotations.insert(agent::IMAGE.to_owned(), installation.image.clone());
    let metadata = json!({ "labels": labels, "annotations": annotations });
    json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": installation.metadata(installation.name()),
        "spec": without_empty(json!({
            "replicas": values.replicas,
            "strategy": values.update_strategy,
            "selector": { "matchLabels": selector() },
            "template": { "metadata": metadata, "spec": pod_spec(installation) },
        })),
    })
}

/// Without a running replica, clusters cannot be changed.
fn disruption_budget(installation: &Installation) -> Value {
    json!({
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": installation.metadata(installation.name()),
        "spec": {
            "maxUnavailable": 1,
            // A broken replica must not prevent a node from being drained.
            "unhealthyPodEvictionPolicy": "AlwaysAllow",
            "selector": { "matchLabels": selector() },
        },
    })
}

fn network_policy(installation: &Installation) -> Value {
    let ports = |name: &str| json!([{ "port": name, "protocol": "TCP" }]);
    let metrics_clients = &installation.values.network_policy.metrics_clients;
    json!({
        "apiVersion": "networking.k8s.io/v1",
        "kind": "NetworkPolicy",
        "metadata": installation.metadata(installation.name()),
        "spec": {
            "podSelector": { "matchLabels": selector() },
            "policyTypes": ["Ingress"],
            "ingress": [
                // API servers connect from addresses that no selector covers.
                { "ports": ports("webhooks") },
                without_empty(json!({ "ports": ports("ops"), "from": metrics_clients })),
            ],
        },
    })
}

fn pod_spec(installation: &Installation) -> Value {
    let values = &installation.values;
    without_empty(json!({
        "serviceAccountName": installation.service_account(),
        // Longer than draining and finishing take together.
        "terminationGracePeriodSeconds": 30,
        "hostNetwork": values.host_network,
        "dnsPolicy": dns_policy(values),
        "priorityClassName": values.priority_class_name,
        "securityContext": values.pod_security_context,
        "imagePullSecrets": values.image_pull_secrets,
        "topologySpreadConstraints": spread_constraints(values),
        "nodeSelector": values.node_selector,
        "tolerations": values.tolerations,
        "affinity": values.affinity,
        "containers": [container(installation)],
    }))
}

/// None for the default of Kubernetes. The operator needs the names of Services, also in the network of its node.
fn dns_policy(values: &Values) -> Option<&str> {
    match values.dns_policy.as_str() {
        "ClusterFirst" => values.host_network.then_some("ClusterFirstWithHostNet"),
        other => Some(other),
    }
}

/// By default, the pods are spread over nodes if possible.
fn spread_constraints(values: &Values) -> Value {
    if !values.topology_spread_constraints.is_empty() {
        return json!(values.topology_spread_constraints);
    }
    json!([{
        "maxSkew": 1,
        "topologyKey": "kubernetes.io/hostname",
        "whenUnsatisfiable": "ScheduleAnyway",
        "labelSelector": { "matchLabels": selector() },
    }])
}

fn container(installation: &Installation) -> Value {
    let values = &installation.values;
    let mut env = vec![
        json!({ "name": "POD_NAMESPACE", "valueFrom": field("metadata.namespace") }),
        json!({ "name": "AGENT_IMAGE", "valueFrom": field(&format!("metadata.annotations['{}']", agent::IMAGE)) }),
    ];
    env.extend(values.extra_env.iter().map(|variable| json!(variable)));
    without_empty(json!({
        "name": "operator",
        "image": installation.image,
        "imagePullPolicy": values.image.pull_policy(),
        "args": arguments(installation),
        "env": env,
        "ports": [
            { "name": "webhooks", "containerPort": values.webhook.port, "protocol": "TCP" },
            { "name": "ops", "containerPort": values.ops.port, "protocol": "TCP" },
        ],
        "livenessProbe": { "httpGet": { "path": "/livez", "port": "ops" } },
        // A short interval, so that a starting or stopping replica is detected at once.
        "readinessProbe": { "httpGet": { "path": "/readyz", "port": "ops" }, "periodSeconds": 2 },
        "resources": values.resources,
        "securityContext": values.container_security_context,
    }))
}

/// Arguments of the operator, without those that have their default.
fn arguments(installation: &Installation) -> Vec<String> {
    let values = &installation.values;
    let address = |port: u16| format!("{}:{port}", values.listen_address);
    let (log, domain) = (&values.log, values.cluster_domain.clone());
    let given = [
        log.level.clone(),
        log.format.to_string(),
        address(values.webhook.port),
        address(values.ops.port),
        domain,
    ];
    let changed = FLAGS.into_iter().zip(given).filter(|((_, default), value)| value != default);
    let user = (!values.service_account.name.is_empty()).then(|| installation.service_account_user());
    let options = changed
        .map(|((name, _), value)| (name, value))
        .chain(user.map(|user| ("user", user)))
        .chain(values.watch_namespaces.iter().map(|namespace| ("watch-namespace", namespace.clone())))
        .chain(installation.certificate_secret().map(|secret| ("certificate-secret", secret)))
        .map(|(name, value)| format!("--{name}={value}"));
    ["run".to_owned()].into_iter().chain(options).chain(values.extra_args.iter().cloned()).collect()
}

/// A flag that both a value and the further arguments set. The operator would refuse to start, or lack permissions.
pub(super) fn repeated_flag(installation: &Installation) -> Option<&'static str> {
    let arguments = arguments(installation);
    let (of_values, further) = arguments.split_at(arguments.len() - installation.values.extra_args.len());
    let has = |arguments: &[String], flag: &str| arguments.iter().any(|argument| argument.starts_with(flag));
    let mut flags =
        ["--webhook-address", "--ops-address", "--cluster-domain", "--watch-namespace"].into_iter();
    flags.find(|flag| has(of_values, flag) && has(further, flag))
}

/// The API version is the default, but it must be explicit. Otherwise, other appliers would get a conflict about it.
fn field(path: &str) -> Value {
    json!({ "fieldRef": { "apiVersion": "v1", "fieldPath": path } })
}
