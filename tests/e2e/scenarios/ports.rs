//! What a caller without credentials gets from each port of a cluster. It calls from the node, which no NetworkPolicy stops.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::ListParams;
use multigres_crds::defaults::{ETCD_CLIENT_PORT, ETCD_PEER_PORT};
use multigres_crds::labels;
use multigres_operator::build::ports::*;
use testbed::Node;
use tokio::time::timeout;

use crate::bench::Bench;
use crate::cluster::{Cluster, is_ready};
use crate::components::call;
use crate::connection::Connection;
use crate::journal::Gateway;

/// Prints the sockets in the network namespace of the pod `$0`.
const SOCKETS: &str = r#"file=$(grep -lsxz "HOSTNAME=$0" /proc/[0-9]*/environ | head -n 1)
cat "${file%environ}net/tcp" "${file%environ}net/tcp6" 2>/dev/null; true"#;
const LOOPBACK: [&str; 2] = ["0100007F", "00000000000000000000000001000000"];

/// Each port of a cluster with default settings refuses a caller without credentials, or only tells it about its health.
pub async fn no_port_serves_a_stranger(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    are_closed(node, cluster).await
}

/// Lists the ports at which the pods of a cluster listen, and tries each.
pub async fn are_closed(node: &Node, cluster: &Cluster) -> anyhow::Result<()> {
    let password =
        Connection::made(&node.client(), &cluster.manifest).await?.password.context("no password")?;
    let of_cluster =
        ListParams::default().labels(&format!("{}={}", labels::CLUSTER, cluster.manifest.cluster));
    let pods = cluster.components.pods.list(&of_cluster).await?;
    for pod in pods.iter().filter(|pod| is_ready(pod) && pod.metadata.deletion_timestamp.is_none()) {
        let (name, mut found) = (pod.name_any(), Vec::new());
        for port in listening(node, pod).await? {
            let answer = try_port(cluster, pod, port, &password).await;
            found.push(format!("{port} {}", answer.with_context(|| format!("port {port} of {name}"))?));
        }
        ensure!(!found.is_empty(), "no port of {name} was found");
        cluster.report.note(&format!("{name}: {}", found.join("; ")));
    }
    Ok(())
}

/// The ports of a pod that others can reach.
async fn listening(node: &Node, pod: &Pod) -> anyhow::Result<BTreeSet<i32>> {
    let sockets = node.exec(Command::new("sh").args(["-c", SOCKETS, &pod.name_any()])).await?;
    let port = |line: &str| {
        let [_, local, _, "0A", ..] = line.split_whitespace().collect::<Vec<_>>()[..] else { return None };
        let (_, port) = local.split_once(':').filter(|(address, _)| !LOOPBACK.contains(address))?;
        i32::from_str_radix(port, 16).ok()
    };
    Ok(sockets.lines().filter_map(port).collect())
}

async fn try_port(cluster: &Cluster, pod: &Pod, port: i32, password: &str) -> anyhow::Result<&'static str> {
    let local = cluster.components.forward(pod, port)?;
    match port {
        POSTGRES | GATEWAY_POSTGRES | GATEWAY_REPLICA => {
            let refusal =
                Gateway::new(local, cluster.manifest.database, "unknown".to_owned()).connect().await.err();
            let refusal = format!("{:#}", refusal.context("it accepts any password")?);
            ensure!(refusal.contains("password authentication failed"), "{refusal}");
            Ok("demands a password")
        }
        POOLER_GRPC | GATEWAY_GRPC | ORCH_GRPC | ADMIN_GRPC | ETCD_CLIENT_PORT | ETCD_PEER_PORT => {
            let plain = timeout(
                Duration::from_secs(5),
                call::<(), ()>(local, None, "/grpc.health.v1.Health/Check", ()),
            )
            .await;
            ensure!(!plain.is_ok_and(|answer| answer.is_ok()), "it answers gRPC in plain text");
            let (plain, anonymous) =
                (get("http", local, "/version").await?, get("https", local, "/version").await?);
            ensure!(!plain.contains("etcdserver"), "it answers in plain text: {plain}");
            ensure!(
                anonymous.starts_with("curl: ") && !anonymous.contains("wrong version"),
                "without a certificate: {anonymous}"
            );
            Ok("demands the certificate")
        }
        PGBACKREST | PGBACKREST_OF_POOLERS => {
            let command = r#"{"cmd":"config","param":[["--stanza=multigres","--remote-type=repo","--process=0","info:remote"]]}"#;
            let client = format!(
                "(echo '{command}'; sleep 1) | openssl s_client -brief -connect 127.0.0.1:{local} 2>&1"
            );
            let answer = output(tokio::process::Command::new("sh").args(["-c", &client])).await?;
            ensure!(answer.contains("TLSv1") && !answer.contains("{}"), "without a certificate: {answer}");
            Ok("demands the certificate of the shard")
        }
        POOLER_HTTP | PGCTLD_HTTP | GATEWAY_HTTP | ORCH_HTTP | ETCD_METRICS | METRICS | PGCTLD_METRICS
        | EXPORTER_METRICS => {
            for (path, harm) in [
                ("/debug/pprof/", "Types of profiles"),
                ("/config?format=json", password),
                ("/api/v1/poolers", "shard_key"),
                ("/v3/kv/range", "Method Not Allowed"),
            ] {
                let answer = get("http", local, path).await?;
                ensure!(
                    !answer.starts_with("curl: ") && !answer.contains(harm),
                    "it serves {path}: {answer}"
                );
            }
            Ok("serves health, metrics or its own flags")
        }
        _ => bail!("it is open, and not known to be harmless"),
    }
}

/// The body of an answer, or the error of curl.
async fn get(scheme: &str, port: u16, path: &str) -> anyhow::Result<String> {
    let options =
        ["--silent", "--show-error", "--stderr", "-", "--insecure", "--noproxy", "*", "--max-time", "10"];
    output(
        tokio::process::Command::new("curl").args(options).arg(format!("{scheme}://127.0.0.1:{port}{path}")),
    )
    .await
}

async fn output(command: &mut tokio::process::Command) -> anyhow::Result<String> {
    Ok(String::from_utf8_lossy(&command.output().await?.stdout).into_owned())
}
