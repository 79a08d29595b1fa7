//! Observes every metric once, and generates `docs/metrics.md` from the result.

use std::path::Path;
use std::{env, fs};

use kube::Resource;
use kube::runtime::reflector::{self, Store};
use kube::runtime::watcher::Event;
use multigres_crds::v1alpha1::{MultiCell, MultiShard, MultigresCluster, Truth};
use multigres_webhooks::wire::metrics::Metrics as _;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use super::*;
use crate::components::{Ages, Health};
use crate::leader_election::Fence;
use crate::status::health::Figures;

const DENIED: ReviewAnswer = ReviewAnswer {
    phase: multigres_webhooks::admit::Phase::Validate,
    kind: Some(Kind::Cluster),
    operation: Some(Operation::Create),
    code: 422,
    duration: Duration::from_millis(3),
};

const SAMPLE: &str = include_str!("../../tests/samples/two-cells.yaml");

fn cached<K: Resource<DynamicType = ()> + Clone + 'static>(object: K) -> Store<K> {
    let (store, mut writer) = reflector::store();
    writer.apply_watcher_event(&Event::Apply(object));
    store
}

/// A cluster during a rollout.
fn cluster() -> MultigresCluster {
    let mut cluster: MultigresCluster = serde_saphyr::from_str(SAMPLE).unwrap();
    cluster.metadata = serde_json::from_value(json!({
        "name": "prod", "namespace": "ns", "uid": "p", "generation": 2,
    }))
    .unwrap();
    cluster.status = serde_json::from_value(json!({
        "observedGeneration": 1,
        "rollout": { "updated": 1, "total": 3 },
        "globalTopoServer": { "etcd": { "available": "False" } },
        "conditions": [{
            "type": "Ready", "status": "False", "reason": "RollingOut", "message": "m",
            "lastTransitionTime": "2026-01-01T00:00:00Z",
        }],
    }))
    .unwrap();
    cluster
}

fn cell() -> MultiCell {
    let topology = json!({ "address": "etcd:2379", "rootPath": "/m" });
    let tls = json!({ "secretRef": { "name": "gateway" } });
    serde_json::from_value(json!({
        "apiVersion": "multigres.com/v1alpha1",
        "kind": "MultiCell",
        "metadata": { "name": "prod-a", "namespace": "ns", "uid": "c" },
        "spec": {
            "cluster": "prod", "cell": "a", "globalTopology": topology, "topology": topology,
            "multiGateway": { "image": "i", "replicas": 2, "tls": tls },
        },
        "status": {
            "gatewayAvailable": "True",
            "certificate": { "name": "gateway", "expires": "1970-01-01T00:00:07Z" },
        },
    }))
    .unwrap()
}

fn shard() -> MultiShard {
    serde_json::from_value(json!({
        "apiVersion": "multigres.com/v1alpha1",
        "kind": "MultiShard",
        "metadata": { "name": "prod-orders", "namespace": "ns", "uid": "s" },
        "spec": {
            "cluster": "prod", "database": "orders", "tableGroup": "default", "shard": "0-inf",
            "globalTopology": { "address": "etcd:2379", "rootPath": "/m" },
            "password": { "secretKeyRef": { "name": "s", "key": "k" } },
            "backup": {},
        },
        "status": {
            "desiredInstances": 3, "readyInstances": 2, "primary": "prod-orders-0",
            "servingWrites": "True", "initialized": "True",
        },
    }))
    .unwrap()
}

/// The sources of an engine that leads.
fn watched(memories: &Memories) -> Watched {
    let (fence, gate) = Fence::for_tests();
    gate.open();
    // The fence closes when its gate is dropped.
    std::mem::forget(gate);
    let (facts, complete) = (PerObject::new(memories, "facts"), CancellationToken::new());
    complete.cancel();
    facts.update("s", |facts: &mut ShardFacts| {
        facts.observe(Some(2), Truth::True, true);
        facts.count_failover();
        facts.volumes.insert("pod".to_owned(), crate::status::space::Usage::default());
        let ages = [("app".to_owned(), Ages::default())].into();
        let health = Health { oldest_transaction: Some((1, String::new())), ages, ..Health::default() };
        facts.figures.insert("pod".to_owned(), Figures::of(health, Some(&Health::default())));
        facts.certificate_expires(Some(SystemTime::UNIX_EPOCH + Duration::from_secs(9)));
    });
    let internal_certificates = PerObject::new(memories, "certificates");
    internal_certificates.insert("p", SystemTime::UNIX_EPOCH + Duration::from_secs(8));
    let (clusters, cells, shards) = (cached(cluster()), cached(cell()), cached(shard()));
    Watched { clusters, cells, shards, facts, internal_certificates, complete, fence }
}

/// The text after at least one observation for each metric.
fn observed() -> String {
    let metrics = Metrics::new();
    metrics.answered(DENIED);
    metrics.answered(DENIED);
    metrics.denied("C05");
    metrics.answered(ReviewAnswer { kind: None, operation: None, code: 400, ..DENIED });
    metrics.reconciled("MultiShard", Duration::from_secs(1), Ok(()));
    metrics.reconciled("MultiShard", Duration::from_secs(1), Err("topology"));
    metrics.wrote("StatefulSet", "apply");
    metrics.api_requests().count("patch", 409);
    metrics.repaired(RepairKind::Rewound);
    metrics.expires(CertificateKind::Serving, SystemTime::UNIX_EPOCH + Duration::from_secs(5));
    metrics.secret_is_readable(true);
    metrics.tls_failures().inc();
    let memories = Memories::default();
    PerObject::new(&memories, "statuses").insert("uid", ());
    let backups = PerObject::new(&memories, "gauges");
    let database = ["ns", "prod", "orders"].map(str::to_owned);
    let shard = ShardGauges { database, last_success: 5, size: 7, count: 2, ..ShardGauges::default() };
    backups.insert("a", ShardGauges { last_success: 3, drill: Some(9), ..shard.clone() });
    backups.insert("b", shard);
    metrics.backups().add(backups);
    metrics.clusters().add(watched(&memories));
    let queue = PerObject::new(&memories, "queue");
    queue.enqueue(Kind::Cluster, "c");
    metrics.queues().add(queue);
    metrics.memories().add(memories);
    metrics.encode().unwrap()
}

#[test]
fn observations_appear_in_the_metrics() {
    let text = observed();
    for line in [
        r#"multigres_operator_admission_reviews_total{phase="validate",kind="MultigresCluster",operation="CREATE",code="422"} 2"#,
        r#"multigres_operator_admission_reviews_total{phase="validate",kind="unknown",operation="unknown",code="400"} 1"#,
        r#"multigres_operator_admission_review_duration_seconds_count{phase="validate"} 3"#,
        r#"multigres_operator_admission_review_duration_seconds_bucket{le="0.0032",phase="validate"} 3"#,
        r#"multigres_operator_reconcile_duration_seconds_count{kind="MultiShard"} 2"#,
        r#"multigres_operator_reconcile_errors_total{kind="MultiShard",category="topology"} 1"#,
        r#"multigres_operator_writes_total{kind="StatefulSet",verb="apply"} 1"#,
        r#"multigres_operator_instance_repairs_total{how="rewound"} 1"#,
        "multigres_operator_tls_failures_total 1",
        r#"multigres_operator_remembered{memory="statuses"} 1"#,
        r#"multigres_operator_backup_last_success_timestamp_seconds{namespace="ns",cluster="prod",database="orders"} 3"#,
        r#"multigres_operator_backup_size_bytes{namespace="ns",cluster="prod",database="orders"} 14"#,
        r#"multigres_operator_backups{namespace="ns",cluster="prod",database="orders"} 2"#,
        r#"multigres_operator_backup_drill_seconds{namespace="ns",cluster="prod",database="orders"} 9"#,
        r#"multigres_operator_archive_failing{namespace="ns",cluster="prod",database="orders"} 0"#,
        r#"multigres_operator_admission_denials_total{rule="C05"} 1"#,
        r#"multigres_operator_api_requests_total{verb="patch",code="409"} 1"#,
        "multigres_operator_leader 1",
        "multigres_operator_caches_synced 1",
        r#"multigres_operator_cluster_spec_pending{namespace="ns",cluster="prod"} 1"#,
        r#"multigres_operator_cluster_condition{namespace="ns",cluster="prod",type="Ready",status="False",reason="RollingOut"} 1"#,
        r#"multigres_operator_rollout_pods_updated{namespace="ns",cluster="prod"} 1"#,
        r#"multigres_operator_topology_available{namespace="ns",cluster="prod"} 0"#,
        r#"multigres_operator_internal_certificate_expiry_timestamp_seconds{namespace="ns",cluster="prod"} 8"#,
        r#"multigres_operator_gateway_available{namespace="ns",cluster="prod",cell="a"} 1"#,
        r#"multigres_operator_gateway_certificate_expiry_timestamp_seconds{namespace="ns",cluster="prod",cell="a"} 7"#,
        r#"multigres_operator_instances_ready{namespace="ns",cluster="prod",database="orders",shard="prod-orders"} 2"#,
        r#"multigres_operator_serving_writes{namespace="ns",cluster="prod",database="orders",shard="prod-orders"} 1"#,
        r#"multigres_operator_serving_writes_unknown{namespace="ns",cluster="prod",database="orders",shard="prod-orders"} 0"#,
        r#"multigres_operator_failovers_triggered_total{namespace="ns",cluster="prod",database="orders",shard="prod-orders"} 1"#,
        r#"multigres_operator_primary_info{namespace="ns",cluster="prod",database="orders",shard="prod-orders",pod="prod-orders-0"} 1"#,
        r#"multigres_operator_queue_depth{kind="MultigresCluster"} 1"#,
        r#"multigres_operator_queue_depth{kind="MultiCell"} 0"#,
        r#"multigres_operator_queue_oldest_seconds{kind="MultigresCluster"} 0"#,
        "# UNIT multigres_operator_reconcile_duration_seconds seconds",
        "# EOF",
    ] {
        assert!(text.lines().any(|have| have == line), "{line} is not in\n{text}");
    }
}

#[test]
fn the_gateways_of_each_unit_have_their_own_series() {
    let mut of_unit = cell();
    of_unit.metadata.name = Some("prod-orders-a".to_owned());
    let unit = json!({ "database": "orders", "tableGroup": "big", "shard": "0-80" });
    of_unit.spec.unit = serde_json::from_value(unit).unwrap();
    of_unit.status.as_mut().unwrap().gateway_available = Truth::False;
    let (cells, mut writer) = reflector::store();
    for cell in [cell(), of_unit] {
        writer.apply_watcher_event(&Event::Apply(cell));
    }
    let metrics = Metrics::new();
    metrics.clusters().add(Watched { cells, ..watched(&Memories::default()) });
    let text = metrics.encode().unwrap();
    let mut series: Vec<&str> =
        text.lines().filter_map(|line| line.strip_prefix("multigres_operator_gateway_available")).collect();
    series.sort_unstable();
    assert_eq!(
        series,
        [
            r#"{namespace="ns",cluster="prod",cell="a",database="orders",shard="prod-orders-big-0-80"} 0"#,
            r#"{namespace="ns",cluster="prod",cell="a"} 1"#,
        ]
    );
}

#[test]
fn only_the_leader_exports_metrics_of_clusters() {
    let metrics = Metrics::new();
    let fence = Fence::for_tests().0;
    metrics.clusters().add(Watched { fence, ..watched(&Memories::default()) });
    let text = metrics.encode().unwrap();
    assert!(text.contains("multigres_operator_leader 0\n") && !text.contains("prod"), "{text}");
}

const INTRODUCTION: &str = "\
# Metrics

<!-- Generated by make generate; do not edit. -->

Every replica serves its metrics on port 8080, path `/metrics`. The chart can create a PodMonitor, alerts with
[runbooks](runbooks.md), and dashboards for Grafana (`monitoring` in its values).

- **Scrape with `honor_labels: true`**, as the chart's PodMonitor does. Otherwise Prometheus renames the labels
  `namespace` and `pod`, which are those of the database, and the alerts and dashboards find nothing.
- Only the leader reports about clusters, so a sum over all replicas counts nothing twice. These counters start again at 0
  when another replica leads.
- The metrics of a cluster end when it is deleted.
- `shard` is the name of the MultiShard.
- The metrics of the gateways of a [unit](sharding.md#units) also have the labels `database` and `shard`.

| metric | type | labels | meaning |
|---|---|---|---|
";

/// The row of a family, from its part of the text.
fn row(family: &str) -> String {
    let mut lines = family.lines();
    let (name, help) = lines.next().unwrap().split_once(' ').unwrap();
    let (_, kind) = lines.next().unwrap().rsplit_once(' ').unwrap();
    let sample = lines.find(|line| !line.starts_with('#'));
    let sample = sample.unwrap_or_else(|| panic!("`observed` has no observation of {name}"));
    let suffix = match kind {
        "counter" => "_total",
        "info" => "_info",
        _ => "",
    };
    let labels = sample.split_once('{').map_or("", |(_, labels)| labels);
    let labels = labels.split(',').filter_map(|label| Some(format!("`{}`", label.split_once('=')?.0)));
    let labels: Vec<String> = labels.collect();
    format!("| `{name}{suffix}` | {kind} | {} | {}. |\n", labels.join(", "), help.trim_end_matches('.'))
}

/// `UPDATE=1` writes the file instead of comparing it.
#[test]
fn the_documentation_is_up_to_date() {
    let rows: String = observed().split("# HELP ").skip(1).map(row).collect();
    let document = format!("{INTRODUCTION}{rows}");
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/metrics.md");
    if env::var_os("UPDATE").is_some() {
        fs::write(&path, &document).unwrap();
    }
    let committed = fs::read_to_string(&path).unwrap_or_default();
    assert!(committed == document, "docs/metrics.md is out of date: make generate");
}
