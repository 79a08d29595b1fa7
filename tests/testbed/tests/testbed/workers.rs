//! Tests of workers and their faults.

use std::net::{IpAddr, SocketAddr};
use std::process::Command;
use std::time::Duration;

use anyhow::Context;
use k8s_openapi::api::core::v1::Pod;
use kube::api::Api;
use kube::runtime::wait::await_condition;
use testbed::{Direction, Image, Node, NodeFault, NodeOptions, Peers, Volumes, node};
use tokio::time::timeout;

use crate::common::{assert_all_end, hold};
use crate::conditions::is_ready;
use crate::node::{answers, cgroups, health, processes};

/// An etcd with a volume in each zone.
const SERVERS: &str = "
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ZONE}
spec:
  selector: {matchLabels: {app: ZONE}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  template:
    metadata: {labels: {app: ZONE}}
    spec:
      nodeSelector: {topology.kubernetes.io/zone: ZONE}
      containers:
      - name: etcd
        image: localhost/multigres/etcd:v3.6.18
        command: [etcd, --data-dir=/data/etcd, '--listen-client-urls=http://0.0.0.0:2379', '--advertise-client-urls=http://etcd:2379']
        readinessProbe: {httpGet: {path: /readyz, port: 2379}, periodSeconds: 1}
        volumeMounts: [{name: data, mountPath: /data}]
---
apiVersion: v1
kind: Service
metadata: {name: ZONE}
spec: {selector: {app: ZONE}, ports: [{port: 2379}]}
";
const ZONES: [&str; 3] = ["a", "b", "c"];
const PATIENCE: Duration = Duration::from_mins(3);
/// Time after which a connection counts as impossible.
const SILENCE: Duration = Duration::from_secs(3);

async fn responds(port: u16) -> bool {
    timeout(SILENCE, health(port))
        .await
        .is_ok_and(|answer| answer.is_ok_and(|answer| answer.contains("true")))
}

/// True if a program on a worker can connect to the API server.
async fn reaches_the_api_server(node: &Node, worker: usize) -> bool {
    let mut connect = Command::new("timeout");
    connect.args(["3", "bash", "-c", "exec 3<>/dev/tcp/10.96.0.1/443"]);
    node.workers()[worker].exec(&connect).await.is_ok()
}

/// Number of UDP packets that a worker has received for ports at which nobody listens.
async fn stray_packets(node: &Node, worker: usize) -> anyhow::Result<u32> {
    let counters = node.workers()[worker].exec(Command::new("cat").arg("/proc/net/snmp")).await?;
    let line = counters.lines().rfind(|line| line.starts_with("Udp:"));
    Ok(line.and_then(|line| line.split(' ').nth(2)).context("no counter")?.parse()?)
}

/// True if a single packet of one worker arrives at another.
async fn arrives(node: &Node, from: usize, to: usize) -> anyhow::Result<bool> {
    let before = stray_packets(node, to).await?;
    let send = format!("echo >/dev/udp/10.88.{}.10/9; sleep 0.5", to + 1);
    node.workers()[from].exec(Command::new("bash").args(["-c", &send])).await?;
    Ok(stray_packets(node, to).await? > before)
}

#[tokio::test]
#[ignore = "starts four kubelets"]
async fn workers_fail_and_return() -> anyhow::Result<()> {
    if !node::is_wanted() {
        return Ok(());
    }
    let options = NodeOptions {
        images: vec![Image::etcd()],
        workers: ZONES.map(String::from).into(),
        ..NodeOptions::default()
    };
    let mut node = Node::start(options).await?;
    let (kubectl, pods) = (node.kubectl(), Api::<Pod>::namespaced(node.client(), "default"));
    let mut services: Vec<IpAddr> = Vec::new();
    for zone in ZONES {
        kubectl.must_with_stdin(["apply", "-f", "-"], &SERVERS.replace("ZONE", zone)).await?;
        services.push(node.service_address("default", zone).await?);
    }
    let mut way =
        |from: usize, to: usize| node.workers_mut()[from].forward(SocketAddr::new(services[to], 2379));
    let (own, outward, inward, elsewhere) = (way(0, 0)?, way(0, 1)?, way(1, 0)?, way(1, 2)?);
    let all_answer = async || {
        for port in [own, outward, inward, elsewhere] {
            timeout(PATIENCE, answers(port)).await.context("a Service leads nowhere")?;
        }
        anyhow::Ok(())
    };
    all_answer().await?;
    let bound =
        "jsonpath={.items[*].spec.nodeAffinity.required.nodeSelectorTerms[0].matchExpressions[0].values[0]}";
    let bound = kubectl.must(["get", "pv", "--sort-by=.spec.claimRef.name", "-o", bound]).await?;
    assert_eq!(bound, "worker1 worker2 worker3");

    // Whether the first worker reaches its own pod, another worker and the API server, and whether its packets and those
    // for it arrive.
    for (peers, direction, expected) in [
        (Peers::All, Direction::Both, [true, false, false, false, false]),
        (Peers::All, Direction::Inbound, [true, false, false, true, false]),
        (Peers::All, Direction::Outbound, [true, false, false, false, true]),
        (Peers::ApiServer, Direction::Both, [true, true, false, true, true]),
        (Peers::OtherNodes, Direction::Both, [true, false, true, false, false]),
    ] {
        node.fail(0, NodeFault::CutOff(peers, direction)).await?;
        let reached = tokio::join!(responds(own), responds(outward), reaches_the_api_server(&node, 0));
        let seen =
            [reached.0, reached.1, reached.2, arrives(&node, 0, 1).await?, arrives(&node, 1, 0).await?];
        assert_eq!(seen, expected, "{peers:?}, {direction:?}");
        assert!(responds(elsewhere).await, "{peers:?}, {direction:?}");
        node.bring_back(0).await?;
    }

    for fault in [NodeFault::Frozen, NodeFault::Killed] {
        all_answer().await?;
        node.fail(0, fault).await?;
        assert!(node.fail(0, fault).await.is_err());
        assert_eq!(
            tokio::join!(responds(own), responds(inward), responds(elsewhere)),
            (false, false, true),
            "{fault}"
        );
        node.bring_back(0).await?;
    }
    all_answer().await?;
    let restarts = ["get", "pod", "a-0", "-o", "jsonpath={.status.containerStatuses[0].restartCount}"];
    assert_eq!(kubectl.must(restarts).await?, "1", "only the kill restarts a container");

    // The pod waits for the node of its volume.
    kubectl.must(["drain", "worker1", "--timeout=3m"]).await?;
    assert!(!responds(inward).await);
    kubectl.must(["uncordon", "worker1"]).await?;
    timeout(PATIENCE, await_condition(pods, "a-0", is_ready)).await??;

    // Nothing remains, also of a frozen worker.
    node.fail(0, NodeFault::Frozen).await?;
    let mut running = Vec::new();
    for worker in node.workers() {
        running.extend(processes(worker.dir())?);
    }
    let (cgroups, processes, dir) =
        (cgroups(&running)?, hold(&running)?, node.control_plane().dir().to_owned());
    assert!(!cgroups.is_empty());
    drop(node);
    assert_all_end(&processes)?;
    assert!(!dir.exists() && cgroups.iter().all(|group| !group.exists()), "{cgroups:?}");
    Ok(())
}

#[tokio::test]
#[ignore = "starts nine kubelets, two at a time"]
async fn a_volume_follows_its_pod_to_new_workers() -> anyhow::Result<()> {
    const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute";
    if !node::is_wanted() {
        return Ok(());
    }
    let options = NodeOptions {
        images: vec![Image::etcd()],
        workers: vec!["a".to_owned()],
        volumes: Volumes::Network,
        node_grace: Some(Duration::from_secs(20)),
        ..NodeOptions::default()
    };
    let mut node = Node::start(options).await?;
    let (kubectl, pods) = (node.kubectl(), Api::<Pod>::namespaced(node.client(), "default"));
    let runs_on = async |worker: &str| {
        let is_there = |pod: Option<&Pod>| {
            is_ready(pod) && pod.and_then(|pod| pod.spec.as_ref()?.node_name.as_deref()) == Some(worker)
        };
        timeout(PATIENCE, await_condition(pods.clone(), "a-0", is_there))
            .await
            .context(worker.to_owned())??;
        anyhow::Ok(())
    };
    kubectl.must_with_stdin(["apply", "-f", "-"], &SERVERS.replace("ZONE", "a")).await?;
    runs_on("worker1").await?;
    let volume = kubectl.must(["get", "pv", "-o", "jsonpath={.items[*].spec.local.path}"]).await?;

    let first = hold(&processes(node.workers()[0].dir())?)?;
    node.destroy(0).await?;
    assert_all_end(&first)?;
    assert!(node.bring_back(0).await.is_err());
    assert!(!node.workers()[0].dir().join("containerd").exists());
    kubectl.must(["taint", "node", "worker1", OUT_OF_SERVICE]).await?;

    // After six further workers, the next one gets the addresses of the first.
    for _ in 0..6 {
        let passing = node.add_worker("b").await?;
        node.destroy(passing).await?;
        kubectl.must(["delete", "node", node.workers()[passing].name()]).await?;
    }
    let last = node.add_worker("a").await?;
    assert_eq!(node.workers()[last].name(), "worker8");
    runs_on("worker8").await?;
    let mounts = node.workers()[last].exec(Command::new("cat").arg("/proc/self/mountinfo")).await?;
    assert!(
        volume.contains("/pvc-") && mounts.contains(&volume[volume.rfind('/').unwrap_or(0)..]),
        "{volume}"
    );
    let port = node.forward_service("default", "a", 2379).await?;
    timeout(PATIENCE, answers(port)).await.context("the new worker cannot be reached")?;
    Ok(())
}
