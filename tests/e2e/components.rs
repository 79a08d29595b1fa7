//! Calls poolers and etcd as the other components do: with the certificate of their cluster, if their pod has it.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use anyhow::Context;
use k8s_openapi::api::core::v1::{Pod, Secret};
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt};
use multigres_crds::{defaults, labels, names};
use multigres_operator::build::internal_tls::VOLUME;
use multigres_operator::components::proto::etcd::{RangeRequest, RangeResponse};
use prost::Message;
use testbed::{Entrance, Node};
use tokio::time::timeout;
use tonic::Request;
use tonic::client::Grpc;
use tonic::transport::{Certificate, ClientTlsConfig, Endpoint, Identity};
use tonic_prost::ProstCodec;

use crate::cluster::is_ready;

/// The components of the clusters in a namespace.
#[derive(Clone)]
pub struct Components {
    pub pods: Api<Pod>,
    secrets: Api<Secret>,
    entrance: Entrance,
    pub client: Client,
}

impl Components {
    pub fn of(node: &Node, namespace: &str) -> Self {
        let client = node.client();
        let (pods, secrets) =
            (Api::namespaced(client.clone(), namespace), Api::namespaced(client.clone(), namespace));
        Self { pods, secrets, entrance: node.entrance(), client }
    }

    /// The port of the loopback interface that leads to a port of a pod.
    pub fn forward(&self, pod: &Pod, port: i32) -> anyhow::Result<u16> {
        let ip = pod
            .status
            .as_ref()
            .and_then(|status| status.pod_ip.as_ref())
            .context("the pod has no address")?;
        self.entrance.port_of(SocketAddr::new(ip.parse::<IpAddr>()?, port.try_into()?))
    }

    /// Calls a method of the gRPC server at a port of a pod.
    pub async fn call<Q, A>(&self, pod: &Pod, port: i32, method: &str, request: Q) -> anyhow::Result<A>
    where
        Q: Message + 'static,
        A: Message + Default + 'static,
    {
        let mut volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
        let tls = if volumes.any(|volume| volume.name == VOLUME) { Some(self.tls(pod).await?) } else { None };
        call(self.forward(pod, port)?, tls, method, request).await
    }

    /// Calls a method of a member of an etcd that is ready.
    pub async fn etcd<Q, A>(&self, etcd: &names::Etcd, method: &str, request: Q) -> anyhow::Result<A>
    where
        Q: Message + 'static,
        A: Message + Default + 'static,
    {
        let pods = self.pods.list(&ListParams::default()).await?;
        let is_member =
            |pod: &&Pod| pod.name_any().rsplit_once('-').is_some_and(|(set, _)| set == etcd.name());
        let member =
            pods.iter().filter(is_member).find(|pod| is_ready(pod)).context("no member of etcd is ready")?;
        let method = format!("/etcdserverpb.{method}");
        timeout(Duration::from_secs(10), self.call(member, defaults::ETCD_CLIENT_PORT, &method, request))
            .await?
    }

    /// The keys in an etcd.
    pub async fn keys(&self, etcd: &names::Etcd) -> anyhow::Result<Vec<String>> {
        let all = RangeRequest { key: "/".into(), range_end: "0".into() };
        let found: RangeResponse = self.etcd(etcd, "KV/Range", all).await?;
        Ok(found.kvs.iter().map(|found| String::from_utf8_lossy(&found.key).into_owned()).collect())
    }

    async fn tls(&self, pod: &Pod) -> anyhow::Result<ClientTlsConfig> {
        let cluster = &pod.labels()[labels::CLUSTER];
        let data =
            self.secrets.get(&names::internal_tls(cluster)).await?.data.context("the Secret is empty")?;
        Ok(ClientTlsConfig::new()
            .domain_name(names::internal_server(cluster, &pod.namespace().unwrap_or_default()))
            .ca_certificate(Certificate::from_pem(&data["ca.crt"].0))
            .identity(Identity::from_pem(&data["tls.crt"].0, &data["tls.key"].0)))
    }
}

/// Calls a method of the gRPC server at a port of the loopback interface.
pub async fn call<Q, A>(
    port: u16,
    tls: Option<ClientTlsConfig>,
    method: &str,
    request: Q,
) -> anyhow::Result<A>
where
    Q: Message + 'static,
    A: Message + Default + 'static,
{
    let scheme = if tls.is_some() { "https" } else { "http" };
    let mut endpoint = Endpoint::from_shared(format!("{scheme}://127.0.0.1:{port}"))?;
    if let Some(tls) = tls {
        endpoint = endpoint.tls_config(tls)?;
    }
    let mut server = Grpc::new(endpoint.connect().await?);
    server.ready().await?;
    Ok(server
        .unary(Request::new(request), method.parse()?, ProstCodec::<Q, A>::default())
        .await?
        .into_inner())
}
