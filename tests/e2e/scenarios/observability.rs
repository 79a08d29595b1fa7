//! Metrics of a cluster's pods, read from a pod of another namespace.

use std::collections::BTreeSet;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::ListParams;
use multigres_crds::labels;
use multigres_operator::build::ports::{ETCD_METRICS, EXPORTER_METRICS, METRICS, PGCTLD_METRICS};
use multigres_planner::logins::MONITOR;
use testbed::{Image, Kubectl};
use tokio::time::timeout;

use super::network_policies::{NAMESPACE, STRANGER, start_foreign_pod};
use super::rollout::{EXPORTER, exporter, rolled_out};
use crate::bench::{Bench, delete_namespace};
use crate::cluster::{Cluster, PATIENCE};

/// Reads metrics, and prints the arguments that have them. Each argument consists of an address, a port and a text
/// that the metrics must contain.
const SCRAPE: &str = r#"
for target in "$@"; do
    IFS=/ read -r address port text <<<"$target"
    get='exec 3<>"/dev/tcp/$0/$1"; printf "GET /metrics HTTP/1.0\r\n\r\n" >&3; cat <&3'
    (timeout 5 bash -c "$get" "$address" "$port" 2>/dev/null | grep -F "$text" >/dev/null && echo "$target") &
done
wait"#;

/// Every component serves its metrics, and the NetworkPolicies allow the configured clients to read them. The
/// exporters of PostgreSQL log in without help, and not as the superuser.
pub async fn components_serve_metrics(bench: &mut Bench) -> anyhow::Result<()> {
    const TOPOLOGY: &str = "\n  globalTopoServer:";
    let (cluster, node) = bench.cluster().await?;
    node.enforce_network_policies().await?;
    node.load(vec![Image::exporter()]).await?;
    let kubectl = node.kubectl();
    start_foreign_pod(node, &kubectl).await?;
    let client =
        format!("{{namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {NAMESPACE}}}}}}}");
    let observed = format!("\n  observability: {{metrics: true, clients: [{client}]}}{TOPOLOGY}");
    let (database, exporter) = exporter(EXPORTER);
    let mut changes = vec![(TOPOLOGY, observed.as_str())];
    // An earlier scenario may have added the exporter.
    if !cluster.manifest.text.contains(EXPORTER) {
        changes.push((database, exporter.as_str()));
    }
    Box::pin(rolled_out(cluster, "metrics of all components", &changes)).await?;
    timeout(PATIENCE, all_answer(cluster, &kubectl)).await.context("some metrics cannot be read")??;
    exporters_have_their_own_role(cluster).await?;
    delete_namespace(node, NAMESPACE).await
}

/// Checks that each exporter has a session of its own role. It keeps the session between two scrapes.
async fn exporters_have_their_own_role(cluster: &Cluster) -> anyhow::Result<()> {
    let sql = format!("select usename, client_addr from pg_stat_activity where usename = '{MONITOR}'");
    for pod in cluster.see().await?.pods {
        let sessions = cluster.local_sql(&pod.name_any(), &sql).await?;
        cluster.report.command(&format!("psql -c \"{sql}\"   # in {}", pod.name_any()), &sessions);
        ensure!(sessions.contains(MONITOR), "{}: the exporter has no session", pod.name_any());
    }
    Ok(())
}

/// Waits until all metrics can be read. Pods of gateways may still be replaced.
async fn all_answer(cluster: &Cluster, kubectl: &Kubectl) -> anyhow::Result<()> {
    let script = ["-n", NAMESPACE, "exec", STRANGER, "--", "bash", "-c", SCRAPE, "scrape"];
    loop {
        let targets = targets(cluster).await?;
        let output = kubectl.must(script.into_iter().chain(targets.iter().map(String::as_str))).await?;
        let answered: BTreeSet<String> = output.lines().map(ToOwned::to_owned).collect();
        let list = answered.iter().map(String::as_str).collect::<Vec<_>>().join(" ");
        cluster.report.note(&format!("metrics of {} of {}: {list}", answered.len(), targets.len()));
        if answered == targets {
            return Ok(());
        }
    }
}

/// Address and port of each program with metrics, and a text that only its own metrics contain.
async fn targets(cluster: &Cluster) -> anyhow::Result<BTreeSet<String>> {
    let of_cluster = format!("{}={}", labels::CLUSTER, cluster.manifest.cluster);
    let running = ListParams::default().labels(&of_cluster).fields("status.phase=Running");
    let mut targets = BTreeSet::new();
    for pod in cluster.api::<Pod>().list(&running).await? {
        let component = pod.labels().get(labels::COMPONENT).map_or_default(String::as_str);
        let address = pod.status.as_ref().and_then(|status| status.pod_ip.as_ref()).context("no address")?;
        let of_program = |program: &str| format!("service_name=\"{program}\"");
        let served = match component {
            "etcd" => vec![(ETCD_METRICS, "etcd_server_has_leader".to_owned())],
            "multiadmin" | "multigateway" | "multiorch" => vec![(METRICS, of_program(component))],
            "multipooler" => vec![
                (METRICS, of_program(component)),
                (PGCTLD_METRICS, of_program("pgctld")),
                (EXPORTER_METRICS, "pg_up 1".to_owned()),
            ],
            // Jobs have no metrics.
            _ => Vec::new(),
        };
        targets.extend(served.into_iter().map(|(port, text)| format!("{address}/{port}/{text}")));
    }
    Ok(targets)
}
