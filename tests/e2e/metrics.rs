//! The operator's metrics, as Prometheus reads them.

use std::net::Ipv4Addr;

use anyhow::Context;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ListParams};
use testbed::Node;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use crate::bench::OPERATOR_NAMESPACE;
use crate::cluster::{INTERVAL, PATIENCE};

const PORT: u16 = 8080;

/// Waits until a replica of the operator exports this line. Only the leader exports metrics of clusters.
pub async fn until(node: &Node, line: &str) -> anyhow::Result<()> {
    let pods: Api<Pod> = Api::namespaced(node.client(), OPERATOR_NAMESPACE);
    let mut ports = Vec::new();
    for pod in pods.list(&ListParams::default()).await?.items {
        let address = pod.status.and_then(|status| status.pod_ip).context("a replica has no address")?;
        ports.push(node.forward(address.parse()?, PORT)?);
    }
    let found = async {
        loop {
            for port in &ports {
                if scrape(*port).await?.lines().any(|found| found == line) {
                    return anyhow::Ok(());
                }
            }
            sleep(INTERVAL).await;
        }
    };
    timeout(PATIENCE, found).await.with_context(|| format!("no metric says {line}"))?
}

pub async fn scrape(port: u16) -> anyhow::Result<String> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
    stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").await?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await?;
    Ok(response)
}
