//! TLS between the components of a cluster.

use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Secret;
use multigres_crds::names;
use multigres_crds::v1alpha1::MultigresBackupStatus;
use serde_json::json;
use testbed::Node;
use tokio::time::timeout;
use tonic::Request;
use tonic::client::Grpc;
use tonic::transport::{Certificate, ClientTlsConfig, Endpoint, Identity};
use tonic_prost::ProstCodec;

use super::backups::{ended, request};
use super::failover::{another_primary, primary};
use super::handover::switch_in_turns;
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::{Cluster, Manifest, Seen, create_namespace};
use crate::episode::Episode;

pub const NAMESPACE: &str = "encrypted";
const POOLER: u16 = 16001;
const ETCD: u16 = 2379;
/// Time after which a silent server counts as refusing.
const SILENCE: Duration = Duration::from_secs(10);

/// A cluster with internal TLS serves SQL, hands over, survives a deletion, takes a backup, and gets another instance. Poolers
/// and etcd accept only clients with the certificate.
pub async fn a_cluster_works_with_internal_tls(bench: &mut Bench) -> anyhow::Result<()> {
    create_namespace(&bench.node, NAMESPACE).await?;
    let mut cluster = Cluster::serving(&bench.node, &bench.report, manifest()).await?;
    whole(&cluster, 3).await?;
    switch_in_turns(&cluster, 3).await?;
    whole(&cluster, 3).await?;

    let former = primary(&cluster).await?;
    let episode = Episode::begin(&cluster, "the primary's pod deleted, with TLS between the components");
    cluster.show(&["delete", "pod", &former, "--wait=false"]).await?;
    another_primary(&cluster, &former).await?;
    whole(&cluster, 3).await?;
    episode.so_far(&cluster).await?;

    let record = ended(&cluster, &request(&cluster, "encrypted", json!({"type": "full"})).await?).await?;
    ensure!(record.status.as_ref().is_some_and(MultigresBackupStatus::is_complete), "{record:?}");
    cluster.change(&[("replica: {replicas: 1}", "replica: {replicas: 2}")]).await?;
    whole(&cluster, 4).await?;

    only_the_certificate_is_answered(&cluster, &bench.node).await?;
    drop(cluster);
    delete_namespace(&bench.node, NAMESPACE).await
}

pub fn manifest() -> Manifest {
    let sample = two_cells().within(NAMESPACE);
    let topology = "  globalTopoServer:\n";
    let text = sample.text.replace(topology, &format!("  tls: {{internal: true}}\n{topology}"));
    Manifest { text, ..sample }
}

/// Waits until the cluster is Ready with this number of instances. The roles cannot be compared here, because the
/// admin server responds only within its pod.
async fn whole(cluster: &Cluster, instances: i32) -> anyhow::Result<()> {
    let is_whole = |seen: &Seen| {
        let observed = seen.cluster.status.as_ref().and_then(|status| status.observed_generation);
        let database = seen.database();
        observed == seen.cluster.metadata.generation
            && seen.is("Ready", "True")
            && (database.desired_instances, database.ready_instances) == (instances, instances)
    };
    cluster.until(&format!("the cluster is Ready with {instances} instances"), is_whole).await.map(drop)
}

async fn only_the_certificate_is_answered(cluster: &Cluster, node: &Node) -> anyhow::Result<()> {
    let name = cluster.manifest.cluster;
    let secret = cluster.api::<Secret>().get(&names::internal_tls(name)).await?;
    let value = |key: &str| secret.data.as_ref()?.get(key).map(|value| value.0.clone());
    let values = value("ca.crt").zip(value("tls.crt")).zip(value("tls.key"));
    let ((authority, certificate), key) = values.context("the Secret lacks a key")?;
    let etcd = names::etcd_client(name);
    for (service, port, server_name) in [
        (primary(cluster).await?, POOLER, names::internal_server(name, NAMESPACE)),
        (etcd.clone(), ETCD, format!("{etcd}.{NAMESPACE}.svc")),
    ] {
        let port = node.forward_service(NAMESPACE, &service, port).await?;
        let anonymous =
            ClientTlsConfig::new().domain_name(server_name).ca_certificate(Certificate::from_pem(&authority));
        let known = anonymous.clone().identity(Identity::from_pem(&certificate, &key));
        ask(port, Some(known)).await.with_context(|| format!("{service} refuses the certificate"))?;
        for (who, tls) in [("a client without a certificate", Some(anonymous)), ("plain text", None)] {
            let is_answered = timeout(SILENCE, ask(port, tls)).await.is_ok_and(|answer| answer.is_ok());
            ensure!(!is_answered, "{service} answers {who}");
        }
        cluster.report.note(&format!("{service} answers only clients with the certificate"));
    }
    Ok(())
}

/// Checks the health of a gRPC server.
async fn ask(port: u16, tls: Option<ClientTlsConfig>) -> anyhow::Result<()> {
    let scheme = if tls.is_some() { "https" } else { "http" };
    let mut endpoint = Endpoint::from_shared(format!("{scheme}://127.0.0.1:{port}"))?;
    if let Some(tls) = tls {
        endpoint = endpoint.tls_config(tls)?;
    }
    let mut server = Grpc::new(endpoint.connect().await?);
    server.ready().await?;
    let codec = ProstCodec::<(), ()>::default();
    server.unary(Request::new(()), "/grpc.health.v1.Health/Check".parse()?, codec).await?;
    Ok(())
}
