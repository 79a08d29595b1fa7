//! Connections from pods of other namespaces.

use std::collections::BTreeSet;
use std::process::Command;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::ListParams;
use multigres_crds::labels::{self, Component};
use multigres_operator::build::ports::{EXPORTER_METRICS, GATEWAY_POSTGRES, GATEWAY_REPLICA, PGBACKREST};
use procfs::net::{TcpNetEntries, TcpState};
use procfs::{FromBufReadSI, current_system_info};
use testbed::{Image, Kubectl, Node};
use tokio::time::timeout;

use super::rollout::{EXPORTER, exporter, rolled_out};
use crate::bench::{Bench, STAYS, delete_namespace};
use crate::cluster::{Cluster, PATIENCE, POSTGRES, create_namespace};
use crate::connection::Connection;
use crate::episode::Episode;

pub const NAMESPACE: &str = "strangers";
pub const STRANGER: &str = "deployment/stranger";
const CLOSED: &str = "connection: Gateway";
const OPEN: &str = "connection: Gateway\n        directAccess: {enabled: true}";

/// Prints the arguments that accept a connection. Each one is an address with a port.
const REACH: &str = r#"
for target in "$@"; do
    timeout 5 bash -c 'exec 3<>"/dev/tcp/$1/$2"' reach "${target%:*}" "${target##*:}" 2>/dev/null && echo "$target" &
done
wait"#;

/// Addresses with ports.
type Targets = BTreeSet<String>;

/// Without network policies, every pod can reach every open port of a cluster. With them, pods of other namespaces
/// reach only the PostgreSQL ports of the gateways, and of instances with direct access, and the cluster still works.
pub async fn other_namespaces_reach_only_gateways(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    node.load(vec![Image::exporter()]).await?;
    let (database, exporter) = exporter(EXPORTER);
    let change = [(database, exporter.as_str()), (STAYS, &format!("{STAYS}\n        {CLOSED}"))];
    Box::pin(rolled_out(cluster, "an exporter beside each instance", &change)).await?;
    node.enforce_network_policies().await?;
    let kubectl = node.kubectl();
    start_foreign_pod(node, &kubectl).await?;
    let (mut all, mut open) = listening(cluster, node).await?;
    let service = format!("{}:5432", Connection::made(cluster.client(), &cluster.manifest).await?.host);
    all.insert(service.clone());
    open.insert(service);

    let episode = Episode::begin(cluster, "NetworkPolicies removed and created again").disrupting_none();
    enable(cluster, false).await?;
    until_reached(cluster, &kubectl, &all, &all).await.context("without policies")?;
    enable(cluster, true).await?;
    until_reached(cluster, &kubectl, &all, &open).await.context("with policies")?;
    episode.end(cluster).await?;

    let instances = cluster.see().await?.pods.into_iter().filter_map(|pod| pod.status?.pod_ip);
    let with_instances = instances.map(|address| format!("{address}:{POSTGRES}")).chain(open).collect();
    cluster.change(&[(CLOSED, OPEN)]).await?;
    until_reached(cluster, &kubectl, &all, &with_instances).await.context("with direct access")?;
    Box::pin(rolled_out(cluster, "direct connections again", &[(OPEN, "")])).await?;
    let (all, open) = listening(cluster, node).await?;
    let with_instances = all.iter().filter(|target| target.ends_with(":5432")).cloned().chain(open).collect();
    until_reached(cluster, &kubectl, &all, &with_instances).await.context("with connection: Direct")?;

    // The new pod needs connections to and from etcd, the other instances and their pgBackRest.
    let standby = cluster.see().await?.standby().context("there is a standby")?;
    let episode = Episode::begin(cluster, "a standby replaced behind NetworkPolicies");
    cluster.show(&["delete", "pod", &standby]).await?;
    episode.end(cluster).await?;
    delete_namespace(node, NAMESPACE).await
}

/// Starts a pod in another namespace.
pub async fn start_foreign_pod(node: &Node, kubectl: &Kubectl) -> anyhow::Result<()> {
    create_namespace(node, NAMESPACE).await?;
    let image = "--image=localhost/multigres/pgctld:v0.1.0";
    kubectl
        .must(["-n", NAMESPACE, "create", "deployment", "stranger", image, "--", "sleep", "infinity"])
        .await?;
    kubectl.must(["-n", NAMESPACE, "rollout", "status", STRANGER, "--timeout=4m"]).await.map(drop)
}

/// All open ports of the cluster's pods, and those that are for clients.
async fn listening(cluster: &Cluster, node: &Node) -> anyhow::Result<(Targets, Targets)> {
    let of_cluster = format!("{}={}", labels::CLUSTER, cluster.manifest.cluster);
    // Jobs leave pods that have ended.
    let running = ListParams::default().labels(&of_cluster).fields("status.phase=Running");
    let (mut all, mut clients) = (Targets::new(), Targets::new());
    for pod in cluster.api::<Pod>().list(&running).await? {
        let component = pod.labels().get(labels::COMPONENT).map_or_default(String::as_str);
        let ports = ports(node, &pod).await.with_context(|| pod.name_any())?;
        cluster.report.note(&format!("{} listens on {ports:?}", pod.name_any()));
        let is_instance = component == Component::MultiPooler.as_str();
        let listens = [PGBACKREST, EXPORTER_METRICS].iter().all(|port| ports.contains(port));
        ensure!(!is_instance || listens, "{}: pgBackRest or the exporter does not listen", pod.name_any());
        let address = pod.status.as_ref().and_then(|status| status.pod_ip.as_ref()).context("no address")?;
        let target = |port: &i32| format!("{address}:{port}");
        all.extend(ports.iter().map(target));
        if component == Component::MultiGateway.as_str() {
            clients.extend([GATEWAY_POSTGRES, GATEWAY_REPLICA].iter().map(target));
        }
    }
    ensure!(clients.is_subset(&all) && !clients.is_empty(), "gateways do not listen for clients");
    Ok((all, clients))
}

/// Ports on which a pod accepts connections from others, according to its network namespace.
async fn ports(node: &Node, pod: &Pod) -> anyhow::Result<BTreeSet<i32>> {
    let containers = pod.status.as_ref().and_then(|status| status.container_statuses.as_ref());
    let container = containers.and_then(|all| all.first()?.container_id.clone());
    let processes = node.processes(&container.context("no container runs")?).await?;
    let process = processes.first().context("no process runs")?.pid;
    let mut ports = BTreeSet::new();
    for table in ["tcp", "tcp6"] {
        let text = node.exec(Command::new("cat").arg(format!("/proc/{process}/net/{table}"))).await?;
        let TcpNetEntries(entries) = TcpNetEntries::from_buf_read(text.as_bytes(), current_system_info())?;
        let listening = entries.into_iter().filter(|entry| entry.state == TcpState::Listen);
        let open = listening.filter(|entry| !entry.local_address.ip().to_canonical().is_loopback());
        ports.extend(open.map(|entry| i32::from(entry.local_address.port())));
    }
    Ok(ports)
}

/// Waits until a pod of another namespace reaches exactly the expected targets. A new policy takes effect with a
/// delay.
async fn until_reached(
    cluster: &Cluster,
    kubectl: &Kubectl,
    tried: &Targets,
    expected: &Targets,
) -> anyhow::Result<()> {
    let mut reached = Targets::new();
    let found = async {
        while reached != *expected {
            reached = reach(kubectl, tried).await?;
            let list = reached.iter().map(String::as_str).collect::<Vec<_>>().join(" ");
            let count = format!("{} of {}", reached.len(), tried.len());
            cluster.report.note(&format!("a pod of another namespace reaches {count}: {list}"));
        }
        anyhow::Ok(())
    };
    let in_time = timeout(PATIENCE, found).await;
    in_time.with_context(|| format!("a pod of another namespace reaches {reached:?}, not {expected:?}"))?
}

async fn reach(kubectl: &Kubectl, tried: &Targets) -> anyhow::Result<Targets> {
    let script = ["-n", NAMESPACE, "exec", STRANGER, "--", "bash", "-c", REACH, "reach"];
    let output = kubectl.must(script.into_iter().chain(tried.iter().map(String::as_str))).await?;
    Ok(output.lines().map(ToOwned::to_owned).collect())
}

async fn enable(cluster: &Cluster, enabled: bool) -> anyhow::Result<()> {
    let patch = format!(r#"{{"spec":{{"networkPolicy":{{"enabled":{enabled}}}}}}}"#);
    let name = cluster.manifest.cluster;
    cluster.show(&["patch", "multigrescluster", name, "--type=merge", "-p", &patch]).await.map(drop)
}
