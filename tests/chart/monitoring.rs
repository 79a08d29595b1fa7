//! Tests of the alerts and dashboards in the chart.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::process::Command;

use multigres_crds::v1alpha1::MultigresCluster;
use multigres_operator::build::{POD_MONITOR, pod_monitor};
use multigres_planner::Reason;
use serde_json::{Value, json};
use strum::IntoEnumIterator;

use super::{read, render};

/// A time series: name of the metric without the operator's prefix, labels, and values in the notation of promtool,
/// every 30 s.
type Series<'a> = (&'a str, &'a str, &'a str);

const PREFIX: &str = "multigres_operator_";
const CLUSTER: &str = r#"namespace="shop",cluster="prod""#;
const CELL: &str = r#"namespace="shop",cluster="prod",cell="a""#;
const DATABASE: &str = r#"namespace="shop",cluster="prod",database="orders""#;
const SHARD: &str = r#"namespace="shop",cluster="prod",database="orders",shard="prod-orders""#;
const AVAILABLE: &str =
    r#"namespace="shop",cluster="prod",type="Available",status="True",reason="Available""#;
const UNAVAILABLE: &str =
    r#"namespace="shop",cluster="prod",type="Available",status="False",reason="Unavailable""#;
const SERVED: &str =
    r#"namespace="shop",cluster="prod",type="Available",status="True",reason="ChildNotReady""#;
const BACKED_UP: &str = r#"namespace="shop",cluster="prod",type="BackedUp",status="True",reason="BackedUp""#;
const BACKUP_STALE: &str =
    r#"namespace="shop",cluster="prod",type="BackedUp",status="False",reason="BackupStale""#;
const BACKUP_FAILED: &str =
    r#"namespace="shop",cluster="prod",type="BackedUp",status="False",reason="BackupFailed""#;
const NO_SCHEDULE: &str =
    r#"namespace="shop",cluster="prod",type="BackedUp",status="False",reason="NoSchedule""#;
const DRILL_FAILED: &str =
    r#"namespace="shop",cluster="prod",type="BackedUp",status="False",reason="DrillFailed""#;
const CERTIFICATE_EXPIRING: &str = r#"namespace="shop",cluster="prod",type="CertificateExpiring",status="True",reason="CertificateExpiring""#;
const SHARED_NODE: &str =
    r#"namespace="shop",cluster="prod",type="DependsOnOneNode",status="True",reason="SharedNode""#;
const BLOCKED: &str =
    r#"namespace="shop",cluster="prod",type="ChangesWaiting",status="True",reason="UpgradeBlocked""#;
const AWAITS_WINDOW: &str =
    r#"namespace="shop",cluster="prod",type="ChangesWaiting",status="True",reason="AwaitingWindow""#;
const NOT_STALLED: &str =
    r#"namespace="shop",cluster="prod",type="Stalled",status="False",reason="Reconciled""#;
const RESTORING: &str =
    r#"namespace="shop",cluster="prod",type="Progressing",status="True",reason="Restoring""#;

/// Time series of a healthy cluster for two hours.
const HEALTHY: [Series; 30] = [
    ("leader", r#"instance="a""#, "1x240"),
    ("leader", r#"instance="b""#, "0x240"),
    ("queue_oldest_seconds", r#"kind="MultiShard""#, "0x240"),
    ("topology_available", CLUSTER, "1x240"),
    ("gateway_available", CELL, "1x240"),
    ("serving_writes", SHARD, "1x240"),
    ("serving_writes_unknown", SHARD, "0x240"),
    ("replication_members_joined", SHARD, "3x240"),
    ("instances_desired", SHARD, "3x240"),
    ("archive_failing", DATABASE, "0x240"),
    ("backup_volume_filling", DATABASE, "0x240"),
    ("data_volume_size_bytes", SHARD, "1000x240"),
    ("data_volume_used_bytes", SHARD, "800x240"),
    ("replay_lag_bytes", SHARD, "8192x240"),
    ("replay_lag_seconds", SHARD, "1x240"),
    ("connections_used", SHARD, "80x240"),
    ("connections_limit", SHARD, "100x240"),
    ("oldest_transaction_seconds", SHARD, "0x240"),
    ("transaction_id_age", SHARD, "200000000x240"),
    ("multixact_age", SHARD, "400000000x240"),
    ("cluster_condition", AVAILABLE, "1x240"),
    ("cluster_condition", BACKED_UP, "1x240"),
    ("cluster_condition", NOT_STALLED, "1x240"),
    ("cluster_spec_pending", CLUSTER, "0x240"),
    ("admission_reviews_total", r#"code="200""#, "0+5x240"),
    ("admission_reviews_total", r#"code="422""#, "0+1x240"),
    ("certificate_expiry_timestamp_seconds", r#"certificate="serving""#, "5184000x240"),
    ("backup_certificate_expiry_timestamp_seconds", SHARD, "5184000x240"),
    ("internal_certificate_expiry_timestamp_seconds", CLUSTER, "5184000x240"),
    ("gateway_certificate_expiry_timestamp_seconds", CELL, "5184000x240"),
];

/// Cases: the time series that differ from those of a healthy cluster, and the expected alert.
const CASES: [(&str, &[Series], Option<&str>); 44] = [
    ("a healthy cluster", &[], None),
    (
        "a rollout",
        &[
            ("cluster_spec_pending", CLUSTER, "0x9 1x2 0x228"),
            ("rollout_pods", CLUSTER, "_x10 3x100 _x129"),
            ("rollout_pods_updated", CLUSTER, "_x10 0x18 1x18 2x62 _x129"),
            ("replication_members_joined", SHARD, "3x12 2x6 3x12 2x6 3x202"),
            ("serving_writes", SHARD, "1x50 0x1 1x188"),
        ],
        None,
    ),
    (
        "a failover",
        &[
            ("serving_writes", SHARD, "1x100 0x2 1x137"),
            ("replication_members_joined", SHARD, "3x100 0x2 2x8 3x128"),
        ],
        None,
    ),
    (
        "another replica leads",
        &[
            ("leader", r#"instance="a""#, "1x100 _x140"),
            ("leader", r#"instance="b""#, "0x102 1x138"),
            ("queue_oldest_seconds", r#"kind="MultiShard""#, "0x102 0+30x8 0x129"),
        ],
        None,
    ),
    (
        "a restore that takes hours",
        &[
            ("rollout_pods", CLUSTER, "3x240"),
            ("rollout_pods_updated", CLUSTER, "0x240"),
            ("cluster_condition", RESTORING, "1x240"),
            ("cluster_condition", AVAILABLE, "_x240"),
            ("cluster_condition", UNAVAILABLE, "1x240"),
        ],
        None,
    ),
    (
        "poolers that do not answer for some minutes",
        &[
            ("serving_writes", SHARD, "1x100 _x10 1x130"),
            ("serving_writes_unknown", SHARD, "0x100 1x9 0x130"),
        ],
        None,
    ),
    (
        "a certificate of a gateway that lives for some days",
        &[("gateway_certificate_expiry_timestamp_seconds", CELL, "518400x240")],
        None,
    ),
    ("no primary", &[("serving_writes", SHARD, "1x100 0x140")], Some("MultigresNotServingWrites")),
    (
        "poolers that do not answer",
        &[("serving_writes", SHARD, "1x100 _x140"), ("serving_writes_unknown", SHARD, "0x100 1x140")],
        Some("MultigresWritesUnknown"),
    ),
    ("no gateway", &[("gateway_available", CELL, "1x100 0x140")], Some("MultigresGatewayDown")),
    (
        "an etcd without a quorum",
        &[("topology_available", CLUSTER, "1x100 0x140")],
        Some("MultigresTopologyDown"),
    ),
    (
        "no admin server",
        &[("cluster_condition", AVAILABLE, "1x100 _x140"), ("cluster_condition", SERVED, "_x100 1x140")],
        Some("MultigresNotAvailable"),
    ),
    (
        "a missing shard",
        &[("cluster_condition", AVAILABLE, "1x100 _x140"), ("cluster_condition", UNAVAILABLE, "_x100 1x140")],
        Some("MultigresNotAvailable"),
    ),
    ("one copy", &[("replication_members_joined", SHARD, "3x100 1x140")], Some("MultigresOneCopyLeft")),
    (
        "voters that share a node during a drain",
        &[("cluster_condition", SHARED_NODE, "_x100 1x18 _x121")],
        None,
    ),
    (
        "voters that stay on one node",
        &[("cluster_condition", SHARED_NODE, "_x100 1x140")],
        Some("MultigresDependsOnOneNode"),
    ),
    ("a change that waits for its window", &[("cluster_condition", AWAITS_WINDOW, "1x240")], None),
    (
        "an upgrade that needs a person",
        &[("cluster_condition", BLOCKED, "1x240")],
        Some("MultigresUpgradeWaiting"),
    ),
    ("a short bulk load", &[("replay_lag_bytes", SHARD, "0x100 900000000x6 0x133")], None),
    ("a slow replay", &[("replay_lag_bytes", SHARD, "0x100 0+9000000x139")], Some("MultigresStandbyBehind")),
    ("a stopped replay", &[("replay_lag_seconds", SHARD, "0x100 0+30x139")], Some("MultigresStandbyBehind")),
    ("a leaking pool", &[("connections_used", SHARD, "80x100 90x140")], Some("MultigresConnectionsFilling")),
    ("a report", &[("oldest_transaction_seconds", SHARD, "0x100 0+30x24 0x115")], None),
    (
        "a forgotten transaction",
        &[("oldest_transaction_seconds", SHARD, "0x100 0+30x139")],
        Some("MultigresLongTransaction"),
    ),
    (
        "old rows",
        &[("transaction_id_age", SHARD, "990000000+100000x240")],
        Some("MultigresOldTransactionIds"),
    ),
    ("old locks", &[("multixact_age", SHARD, "990000000+100000x240")], Some("MultigresOldMultixacts")),
    ("a full archive", &[("archive_failing", DATABASE, "0x100 1x140")], Some("MultigresArchiveFailing")),
    (
        "a growing archive",
        &[("backup_volume_filling", DATABASE, "0x100 1x140")],
        Some("MultigresBackupVolumeFilling"),
    ),
    (
        "growing data",
        &[("data_volume_used_bytes", SHARD, "800x100 850x140")],
        Some("MultigresDataVolumeFilling"),
    ),
    ("no backup", &[("cluster_condition", BACKUP_STALE, "_x100 1x140")], Some("MultigresNotBackedUp")),
    (
        "a backup that fails",
        &[("cluster_condition", BACKUP_FAILED, "_x100 1x140")],
        Some("MultigresNotBackedUp"),
    ),
    ("no schedule", &[("cluster_condition", NO_SCHEDULE, "_x100 1x140")], Some("MultigresNotBackedUp")),
    ("a damaged backup", &[("cluster_condition", DRILL_FAILED, "_x100 1x140")], Some("MultigresDrillFailed")),
    (
        "a new pod that does not start",
        &[("rollout_pods", CLUSTER, "3x240"), ("rollout_pods_updated", CLUSTER, "0x9 1x230")],
        Some("MultigresRolloutStuck"),
    ),
    (
        "a spec that nobody reads",
        &[("cluster_spec_pending", CLUSTER, "0x100 1x140")],
        Some("MultigresSpecPending"),
    ),
    (
        "reconciliations that wait",
        &[("queue_oldest_seconds", r#"kind="MultiShard""#, "0x100 0+30x139")],
        Some("MultigresQueueAgeing"),
    ),
    ("no leader", &[("leader", r#"instance="a""#, "1x100 0x140")], Some("MultigresNoLeader")),
    (
        "no operator",
        &[("leader", r#"instance="a""#, "1x100 _x140"), ("leader", r#"instance="b""#, "0x100 _x140")],
        Some("MultigresNoLeader"),
    ),
    (
        "reviews that take too long",
        &[("admission_reviews_total", r#"code="504""#, "_x100 1+1x139")],
        Some("MultigresReviewsFailing"),
    ),
    (
        "an old certificate of the webhooks",
        &[("certificate_expiry_timestamp_seconds", r#"certificate="serving""#, "518400x240")],
        Some("MultigresCertificateExpires"),
    ),
    (
        "an old certificate of a gateway",
        &[
            ("gateway_certificate_expiry_timestamp_seconds", CELL, "518400x240"),
            ("cluster_condition", CERTIFICATE_EXPIRING, "1x240"),
        ],
        Some("MultigresGatewayCertificateExpires"),
    ),
    (
        "an old certificate of a database",
        &[("cluster_condition", CERTIFICATE_EXPIRING, "1x240")],
        Some("MultigresDatabaseCertificateExpires"),
    ),
    (
        "an old certificate of a shard",
        &[("backup_certificate_expiry_timestamp_seconds", SHARD, "518400x240")],
        Some("MultigresCertificateExpires"),
    ),
    (
        "an old certificate of the components",
        &[("internal_certificate_expiry_timestamp_seconds", CLUSTER, "518400x240")],
        Some("MultigresCertificateExpires"),
    ),
];

/// A case with a stalled cluster, and its expected alert.
fn stalled(reason: Reason) -> (Value, String) {
    let (reason, alert) = (reason.as_str(), format!("Multigres{}", reason.as_str()));
    let labels = format!(r#"{CLUSTER},type="Stalled",status="True",reason="{reason}""#);
    (situation(reason, &[("cluster_condition", &labels, "_x100 1x140")], Some(&alert)), alert)
}

/// A case as a test of promtool. Its expression returns all alerts that fired at any time.
fn situation(case: &str, series: &[Series], alert: Option<&str>) -> Value {
    let series: BTreeMap<String, &str> = HEALTHY
        .iter()
        .chain(series)
        .map(|(name, labels, values)| (format!("{PREFIX}{name}{{{labels}}}"), *values))
        .collect();
    let series: Vec<Value> =
        series.iter().map(|(series, values)| json!({ "series": series, "values": values })).collect();
    let fired: Vec<Value> = alert
        .iter()
        .map(|alert| json!({ "labels": format!("{{alertname={alert:?}}}"), "value": 1 }))
        .collect();
    json!({
        "name": case,
        "interval": "30s",
        "input_series": series,
        "promql_expr_test": [{
            "expr": "group by (alertname) (count_over_time(ALERTS{alertstate=\"firing\"}[2h]))",
            "eval_time": "2h",
            "exp_samples": fired,
        }],
    })
}

/// Runs a command of promtool with the rules, and with tests if there are any.
fn promtool(command: &str, rules: &Value, tests: Option<&Value>) {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("rules.json"), rules.to_string()).unwrap();
    if let Some(tests) = tests {
        fs::write(directory.path().join("tests.json"), tests.to_string()).unwrap();
    }
    let file = if tests.is_some() { "tests.json" } else { "rules.json" };
    let mut promtool = Command::new(testbed::promtool().unwrap());
    let output = promtool.args([command, "rules", file]).current_dir(&directory).output().unwrap();
    let printed = [output.stdout, output.stderr].concat();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&printed));
}

/// Objects of a kind in the chart with all monitoring enabled.
fn rendered(kind: &str) -> Vec<Value> {
    let enabled = json!({ "enabled": true });
    let values = json!({ "monitoring": { "prometheusRule": enabled, "dashboard": enabled } });
    render(&values).unwrap().into_iter().filter(|object| object["kind"] == kind).collect()
}

/// The operator's metrics in a text.
fn metrics(text: &str) -> BTreeSet<&str> {
    let is_other = |c: char| !c.is_ascii_alphanumeric() && c != '_';
    text.split(PREFIX).skip(1).map(|rest| rest.split(is_other).next().unwrap_or_default()).collect()
}

/// Fails the test if a metric in a text is not in `docs/metrics.md`, which is generated from the registry.
fn assert_known(text: &str) {
    let documented = read("docs/metrics.md");
    let known = metrics(&documented);
    for metric in metrics(text) {
        let of_histogram =
            ["_bucket", "_sum", "_count"].into_iter().find_map(|part| metric.strip_suffix(part));
        assert!(
            known.contains(metric) || known.contains(of_histogram.unwrap_or_default()),
            "{PREFIX}{metric}"
        );
    }
}

#[test]
fn each_alert_fires_only_for_its_fault() {
    let rule = rendered("PrometheusRule").remove(0);
    let rules = &rule["spec"];
    assert_known(&rules.to_string());
    promtool("check", rules, None);
    let cases = CASES.iter().map(|(case, series, fires)| situation(case, series, *fires));
    let (stalled, lasting): (Vec<Value>, Vec<String>) =
        Reason::iter().filter(|reason| reason.is_lasting()).map(stalled).unzip();
    // A stall lasts 70 minutes, and needs no look at each sample.
    for (tests, interval) in [(cases.collect(), "30s"), (stalled, "5m")] {
        let tests = json!({ "rule_files": ["rules.json"], "evaluation_interval": interval, "tests": tests });
        promtool("test", rules, Some(&tests));
    }
    let mut tested: BTreeSet<&str> = CASES.iter().filter_map(|(_, _, fires)| *fires).collect();
    tested.extend(lasting.iter().map(String::as_str));
    let alerts = rules["groups"][0]["rules"].as_array().unwrap().iter();
    assert_eq!(alerts.map(|rule| rule["alert"].as_str().unwrap()).collect::<BTreeSet<_>>(), tested);
}

#[test]
fn dashboards_use_existing_metrics() {
    let mut rules = Vec::new();
    for dashboard in rendered("ConfigMap") {
        for text in dashboard["data"].as_object().unwrap().values() {
            let text = text.as_str().unwrap();
            assert_known(text);
            let dashboard: Value = serde_json::from_str(text).unwrap();
            let panels = dashboard["panels"].as_array().unwrap().iter();
            for target in panels.flat_map(|panel| panel["targets"].as_array().unwrap()) {
                let expr = target["expr"].as_str().unwrap().replace("$__rate_interval", "5m");
                rules.push(json!({ "record": format!("expression:{}", rules.len()), "expr": expr }));
            }
        }
    }
    assert!(rules.len() > 20, "{rules:#?}");
    promtool("check", &json!({ "groups": [{ "name": "dashboards", "rules": rules }] }), None);
}

/// The chart can create one PodMonitor for all clusters, and the operator creates one for a single cluster.
#[test]
fn the_pod_monitors_of_chart_and_operator_agree() {
    let cluster = include_str!("../samples/every-field.yaml");
    let cluster: MultigresCluster = serde_saphyr::from_str(cluster).unwrap();
    let own = pod_monitor(&cluster).unwrap().body;
    let values = json!({ "monitoring": { "clusterPodMonitor": { "enabled": true } } });
    let rendered = render(&values).unwrap().into_iter().find(|object| object["kind"] == POD_MONITOR).unwrap();
    for field in ["podTargetLabels", "podMetricsEndpoints"] {
        assert_eq!(rendered["spec"][field], own["spec"][field]);
    }
}
