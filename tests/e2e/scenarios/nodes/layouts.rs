//! The clusters on three workers, and their clients.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, ensure};
use kube::ResourceExt;
use multigres_crds::defaults;
use serde_json::json;
use testbed::pki::Authority;
use testbed::{Image, NodeOptions, Volumes};

use super::faults::worker_of;
use super::{CLIENTS, WORKERS};
use crate::bench::Bench;
use crate::buckets::serve_buckets;
use crate::cluster::{Cluster, Manifest, POSTGRES, create_namespace};
use crate::connection::Connection;
use crate::history::Clients;
use crate::journal::Gateway;
use crate::scenarios::renewal::store;

/// The namespace of the S3 server's Secrets.
const NAMESPACE: &str = "multigres";
/// The Service for the gateways of all cells that `docs/logins.md` recommends.
const SERVICE: &str = "shop-gateways";
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const BUCKET: (&str, &str) = (
    "{bucket: shop-backups, region: eu-central-1, credentialsSecretRef: {name: shop-backups}}",
    "{bucket: backups, region: us-east-1, endpoint: 'https://s3.multigres.svc:7070', \
     credentialsSecretRef: {name: s3-keys}, caSecretRef: {name: s3-ca}}",
);

/// Words of the warnings about layouts whose writes stop with one of the workers.
const WARNINGS: [&str; 3] = ["can stop with cell", "share a node", "no failover if"];
const SURVIVES: Forecast = Forecast { warning: None, workers: WORKERS.len() };

/// Expectations of a layout before any fault.
struct Forecast {
    /// Words of admission's warning that writes stop with a worker. None if there must be no such warning.
    warning: Option<&'static str>,
    /// Number of workers with instances.
    workers: usize,
}

/// A worker in each zone of `docs/production.md`, and images with the default names.
pub fn workers() -> NodeOptions {
    let images = vec![
        Image::etcd().named(defaults::ETCD_IMAGE),
        Image::multigres().named(defaults::MULTIGRES_IMAGE),
        Image::pgctld().named(defaults::PGCTLD_IMAGE),
        Image::base_of_pgctld("17").named(defaults::POSTGRES_IMAGE),
        // An earlier build, which `make upgrade` installs, has this default.
        Image::etcd().named("gcr.io/etcd-development/etcd:v3.6.6"),
    ];
    let workers = ["a", "b", "c"].map(|zone| format!("eu-central-1{zone}")).into();
    NodeOptions { images, workers, labels: Vec::new(), ..NodeOptions::default() }
}

/// The workers for a series of replacements, in which Kubernetes notices a dead one in half the time.
pub fn local_volumes() -> NodeOptions {
    NodeOptions { node_grace: Some(Duration::from_secs(25)), ..workers() }
}

/// The same with volumes that follow their pod.
pub fn network_volumes() -> NodeOptions {
    NodeOptions { volumes: Volumes::Network, ..local_volumes() }
}

/// The manifest of `docs/production.md`, with the testbed's bucket, gateways, less CPU and memory, and further changes.
pub async fn production(bench: &mut Bench, changes: &[(&str, &str)]) -> anyhow::Result<(Cluster, Clients)> {
    let page = include_str!("../../../../docs/production.md");
    let text = page.split("```").find_map(|block| block.strip_prefix("yaml\n")).context("no manifest")?;
    let smaller = (
        r#"{requests: {cpu: "2", memory: 8Gi}, limits: {memory: 8Gi}}"#,
        "{requests: {cpu: 250m, memory: 1Gi}, limits: {memory: 1Gi}}",
    );
    let gateways =
        ("spec: {placement:", "spec: {multiGateway: {tls: {secretRef: {name: shop-tls}}}, placement:");
    let always = [BUCKET, smaller, gateways, ("shop-tls", "gateway-certificate")];
    let manifest = manifest("production.yaml", text, &[&always, changes].concat())?;
    let authority = Authority::new()?;
    create_namespace(&bench.node, NAMESPACE).await?;
    store(&bench.node.kubectl(), NAMESPACE, &authority.server_named(&[SERVICE])?).await?;
    let secure = |gateway: Gateway| gateway.verifying(&authority.identity().certificate, SERVICE);
    online(bench, manifest, &SURVIVES, secure).await
}

pub async fn one_cell(bench: &mut Bench) -> anyhow::Result<(Cluster, Clients)> {
    plain(bench, manifest("one-cell.yaml", include_str!("../../one-cell.yaml"), &[BUCKET])?, &SURVIVES).await
}

/// The same with a single orchestrator.
pub async fn one_orchestrator(bench: &mut Bench) -> anyhow::Result<(Cluster, Clients)> {
    let changes = [BUCKET, ("\n  cells:", "\n  orchestrator: {spec: {replicas: 1}}\n  cells:")];
    let manifest = manifest("one-cell.yaml", include_str!("../../one-cell.yaml"), &changes)?;
    plain(bench, manifest, &Forecast { warning: Some("no failover if"), ..SURVIVES }).await
}

/// Two instances in the cell of the first worker, and one in that of the second.
pub async fn two_and_one(bench: &mut Bench) -> anyhow::Result<(Cluster, Clients)> {
    let manifest = manifest("two-and-one.yaml", include_str!("../../two-and-one.yaml"), &[BUCKET])?;
    plain(bench, manifest, &Forecast { warning: Some("can stop with cell \"zone-a\""), workers: 2 }).await
}

pub async fn shared_node(bench: &mut Bench) -> anyhow::Result<(Cluster, Clients)> {
    let forecast = Forecast { warning: Some("share a node"), workers: 1 };
    plain(bench, long_form()?, &forecast).await
}

/// Three instances as a release has needed them written.
pub fn long_form() -> anyhow::Result<Manifest> {
    manifest("shared-node.yaml", include_str!("../../shared-node.yaml"), &[])
}

/// The first manifest of the README. Only its namespace is added.
pub fn short_form() -> anyhow::Result<Manifest> {
    let page = include_str!("../../../../README.md");
    let text = page.split("```").find_map(|block| block.strip_prefix("yaml\n")).context("no manifest")?;
    let manifest =
        manifest("demo.yaml", text, &[("metadata:\n", &format!("metadata:\n  namespace: {NAMESPACE}\n"))])?;
    Ok(Manifest { cluster: "demo", database: "app", ..manifest })
}

pub async fn quick_start(bench: &mut Bench) -> anyhow::Result<(Cluster, Clients)> {
    plain(bench, short_form()?, &SURVIVES).await
}

async fn plain(
    bench: &mut Bench,
    manifest: Manifest,
    forecast: &Forecast,
) -> anyhow::Result<(Cluster, Clients)> {
    create_namespace(&bench.node, NAMESPACE).await?;
    online(bench, manifest, forecast, Ok).await
}

fn manifest(file: &'static str, text: &str, changes: &[(&str, &str)]) -> anyhow::Result<Manifest> {
    let mut text = text.to_owned();
    for (from, to) in changes {
        ensure!(text.contains(from), "{from:?} is not in {file}");
        text = text.replace(from, to);
    }
    let manifest =
        Manifest { file, namespace: "shop", cluster: "shop", database: "orders", text, password: None };
    Ok(manifest.within(NAMESPACE))
}

/// Brings a cluster online, and starts a client on each worker. `secure` gives a client its settings for TLS.
async fn online(
    bench: &mut Bench,
    manifest: Manifest,
    forecast: &Forecast,
    secure: impl FnOnce(Gateway) -> anyhow::Result<Gateway>,
) -> anyhow::Result<(Cluster, Clients)> {
    let kubectl = bench.node.kubectl();
    serve_buckets(&kubectl, &bench.report).await?;
    let told = kubectl.run_with_stdin(["apply", "--dry-run=server", "-f", "-"], &manifest.text).await?.stderr;
    match forecast.warning {
        Some(warning) => ensure!(told.contains(warning), "admission does not warn: {told}"),
        None => ensure!(!WARNINGS.iter().any(|words| told.contains(words)), "admission warns: {told}"),
    }
    let service = json!({
        "apiVersion": "v1", "kind": "Service", "metadata": {"name": SERVICE, "namespace": NAMESPACE},
        "spec": {
            "selector": {"multigres.com/cluster": manifest.cluster, "multigres.com/component": "multigateway"},
            "ports": [{"port": POSTGRES, "targetPort": "postgres"}],
        },
    });
    kubectl.must_with_stdin(["apply", "-f", "-"], &service.to_string()).await?;
    let patient = |gateway| Ok(secure(gateway)?.within(CONNECT_TIMEOUT));
    let cluster = Cluster::serving_with(&bench.node, &bench.report, manifest, patient).await?;
    cluster.journal.retire();
    let seen = cluster.ready().await?;
    cluster.show(&["get", "pods", "--all-namespaces", "-o", "wide"]).await?;
    let used =
        seen.pods.iter().map(|pod| worker_of(&bench.node, pod)).collect::<anyhow::Result<BTreeSet<_>>>()?;
    ensure!(used.len() == forecast.workers, "the instances run on the workers {used:?}");

    let secret = Connection::made(cluster.client(), &cluster.manifest).await?;
    let (primary, mut logins) = (secret.own_service(), Vec::new());
    for service in [if secret.service == primary { &primary } else { SERVICE }, &primary] {
        let service = SocketAddr::new(bench.node.service_address(NAMESPACE, service).await?, POSTGRES);
        for worker in bench.node.workers_mut() {
            logins.push(cluster.journal.gateway().at(worker.forward(service)?));
        }
    }
    let mut readers = Vec::new();
    for pod in &seen.pods {
        // A client on its node still reaches an instance that is cut off.
        let service =
            SocketAddr::new(bench.node.service_address(NAMESPACE, &pod.name_any()).await?, POSTGRES);
        let worker = worker_of(&bench.node, pod)?;
        readers.push(cluster.journal.gateway().at(bench.node.workers_mut()[worker].forward(service)?));
    }
    let mut clients = Clients::start(logins).await?;
    clients.read_directly(readers);
    clients.until_steady(&CLIENTS).await?;
    Ok((cluster, clients))
}
