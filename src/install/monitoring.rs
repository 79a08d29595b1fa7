//! The objects of an installation for Prometheus and Grafana.

use std::io;

use multigres_crds::labels;
use serde_json::{Value, json};

use super::{Installation, NAMESPACE, alerts, dashboards, selector};
use crate::build::{SCRAPED_PORTS, TARGET_LABELS};

const API_VERSION: &str = "monitoring.coreos.com/v1";

/// The objects that the values enable.
pub(super) fn objects(installation: &Installation) -> io::Result<Vec<Value>> {
    let monitoring = &installation.values.monitoring;
    let mut objects = Vec::new();
    if monitoring.pod_monitor.enabled && installation.has_pods() {
        objects.push(operator_monitor(installation));
    }
    if monitoring.cluster_pod_monitor.enabled {
        objects.push(cluster_monitor(installation));
    }
    if monitoring.prometheus_rule.enabled {
        objects.push(alert_rules(installation)?);
    }
    if monitoring.dashboard.enabled {
        let dashboards = dashboards::dashboards()?.into_iter();
        objects.extend(
            dashboards.map(|(name, dashboard)| dashboard_config_map(installation, &name, &dashboard)),
        );
    }
    Ok(objects)
}

/// The PodMonitor for the pods of the operator.
fn operator_monitor(installation: &Installation) -> Value {
    let monitor = &installation.values.monitoring.pod_monitor;
    json!({
        "apiVersion": API_VERSION,
        "kind": "PodMonitor",
        "metadata": installation.labeled_metadata(installation.name(), &monitor.labels),
        "spec": {
            "selector": { "matchLabels": selector() },
            // The labels namespace and pod of some metrics are those of a database.
            "podMetricsEndpoints": [{ "port": "ops", "path": "/metrics", "honorLabels": true, "interval": monitor.interval }],
        },
    })
}

/// The PodMonitor for the pods of all clusters.
fn cluster_monitor(installation: &Installation) -> Value {
    let (monitor, watched) =
        (&installation.values.monitoring.cluster_pod_monitor, &installation.values.watch_namespaces);
    let endpoint = |port| json!({ "port": port, "interval": monitor.interval });
    let endpoints = SCRAPED_PORTS.map(endpoint);
    json!({
        "apiVersion": API_VERSION,
        "kind": "PodMonitor",
        "metadata": installation.labeled_metadata(&format!("{}-clusters", installation.name()), &monitor.labels),
        "spec": {
            "namespaceSelector": if watched.is_empty() { json!({ "any": true }) } else { json!({ "matchNames": watched }) },
            "selector": { "matchExpressions": [{ "key": labels::CLUSTER, "operator": "Exists" }] },
            "podTargetLabels": TARGET_LABELS,
            "podMetricsEndpoints": endpoints,
        },
    })
}

fn alert_rules(installation: &Installation) -> io::Result<Value> {
    // Some alerts name the namespace of the operator.
    let rules = alerts::rules()?.to_string().replace(NAMESPACE, &installation.namespace);
    let labels = &installation.values.monitoring.prometheus_rule.labels;
    Ok(json!({
        "apiVersion": API_VERSION,
        "kind": "PrometheusRule",
        "metadata": installation.labeled_metadata(installation.name(), labels),
        "spec": serde_json::from_str::<Value>(&rules)?,
    }))
}

fn dashboard_config_map(installation: &Installation, name: &str, dashboard: &Value) -> Value {
    let labels = &installation.values.monitoring.dashboard.labels;
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": installation.labeled_metadata(&format!("{}-dashboard-{name}", installation.name()), labels),
        "data": { format!("{name}.json"): format!("{dashboard:#}\n") },
    })
}
