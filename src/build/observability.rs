//! Metrics of the pods, and the PodMonitor by which the Prometheus operator finds them.
//!
//! The components of Multigres serve metrics only if environment variables of OpenTelemetry ask for it. etcd and
//! the PostgreSQL exporter always serve theirs.

use k8s_openapi::api::core::v1::Container;
use kube::ResourceExt;
use kube::api::ApiResource;
use kube::core::GroupVersionKind;
use multigres_crds::labels;
use multigres_crds::v1alpha1::{MultigresCluster, PodSettings};
use serde_json::{Value, json};

use super::container::{env, port};
use super::ports::{METRICS, PGCTLD_METRICS};
use super::{Manifest, Ownership};

/// Kind of the object that selects the pods that Prometheus scrapes.
pub const POD_MONITOR: &str = "PodMonitor";
/// Name of the port with the metrics of a component. The port of etcd and that of the PostgreSQL exporter are named
/// `metrics`.
pub const METRICS_PORT: &str = "otel-metrics";
/// Name of the port with the metrics of pgctld, which shares its pod with a pooler.
const PGCTLD_METRICS_PORT: &str = "pgctld-metrics";
/// Names of all ports with metrics.
pub const SCRAPED_PORTS: [&str; 3] = ["metrics", METRICS_PORT, PGCTLD_METRICS_PORT];

/// Labels of pods that become labels of their metrics.
pub const TARGET_LABELS: [&str; 7] = [
    labels::CLUSTER,
    labels::COMPONENT,
    labels::CELL,
    labels::DATABASE,
    labels::TABLE_GROUP,
    labels::SHARD,
    labels::POOL,
];

/// Lets a component of Multigres serve its metrics, if the cluster asks for them.
pub fn with_metrics(container: Container, pods: &PodSettings) -> Container {
    with_metrics_port(container, pods, METRICS_PORT, METRICS)
}

/// Lets pgctld serve its metrics, if the cluster asks for them.
///
/// Every program that is started in the container inherits the variables. A second pgctld would exit at once,
/// because the port is in use. So probes and the agent must not start one, or must unset `OTEL_METRICS_EXPORTER`.
pub fn with_pgctld_metrics(container: Container, pods: &PodSettings) -> Container {
    with_metrics_port(container, pods, PGCTLD_METRICS_PORT, PGCTLD_METRICS)
}

fn with_metrics_port(mut container: Container, pods: &PodSettings, name: &str, number: i32) -> Container {
    if pods.has_metrics() {
        container.env.get_or_insert_default().extend([
            env("OTEL_METRICS_EXPORTER", "prometheus"),
            // The default is localhost. A Go program that listens on this address accepts connections over IPv6
            // too.
            env("OTEL_EXPORTER_PROMETHEUS_HOST", "0.0.0.0"),
            env("OTEL_EXPORTER_PROMETHEUS_PORT", &number.to_string()),
        ]);
        container.ports.get_or_insert_default().push(port(name, number));
    }
    container
}

/// The API of PodMonitors, which exists only where the Prometheus operator is installed.
pub fn pod_monitors() -> ApiResource {
    let kind = GroupVersionKind::gvk("monitoring.coreos.com", "v1", POD_MONITOR);
    ApiResource::from_gvk_with_plural(&kind, "podmonitors")
}

/// The PodMonitor for all pods of a cluster, if the cluster asks for it.
pub fn pod_monitor(cluster: &MultigresCluster) -> Option<Manifest> {
    let settings = cluster.spec.pod_monitor()?;
    // During the admission of a cluster with `generateName`, the name does not exist yet.
    let name = cluster.metadata.name.clone().filter(|name| !name.is_empty())?;
    let (resource, namespace) = (pod_monitors(), cluster.namespace().unwrap_or_default());
    let mut labels = cluster.spec.object_labels();
    labels.extend(settings.labels.clone());
    labels.extend(labels::of_cluster(&name));
    let endpoint = |port: &str| match &settings.interval {
        Some(interval) => json!({ "port": port, "interval": interval }),
        None => json!({ "port": port }),
    };
    let endpoints: Vec<Value> = SCRAPED_PORTS.into_iter().map(endpoint).collect();
    let body = json!({
        "apiVersion": resource.api_version,
        "kind": resource.kind,
        "metadata": { "name": name, "namespace": namespace, "labels": labels },
        "spec": {
            "selector": { "matchLabels": { labels::CLUSTER: name } },
            "podTargetLabels": TARGET_LABELS,
            "podMetricsEndpoints": endpoints,
        },
    });
    Some(Manifest { resource, namespace, name, ownership: Ownership::Controlled, body: body.into() })
}
