//! The certificate of a gateway or a database is renewed in its Secret, as cert-manager does it.

use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use multigres_crds::names;
use serde_json::json;
use testbed::Kubectl;
use testbed::pki::{Authority, Identity};
use tokio::time::{sleep, timeout};

use super::logins::{finish, written};
use super::nodes::short_form;
use crate::bench::Bench;
use crate::cluster::{Cluster, INTERVAL, Manifest, POSTGRES, create_namespace, patiently};
use crate::connection::Connection;
use crate::episode::Episode;
use crate::journal::{Gateway, Journal};
use crate::patients::Patients;

const CELL: &str = "us-west-2";
const SECRET: &str = "gateway-certificate";
const TABLE: &str = "journal_with_tls";
/// The gateway of the cell in the manifest, without and with a certificate.
const WITHOUT_TLS: &str = "us-west-2, spec: {multiGateway: {replicas: 1";
const WITH_TLS: &str =
    "us-west-2, spec: {multiGateway: {tls: {secretRef: {name: gateway-certificate}}, replicas: 1";
/// Timeout for a renewal. The operator reads the Secret every ten minutes.
const RENEWAL: Duration = Duration::from_mins(15);

/// A client that verifies the certificate writes while the gateway gets another one. The renewed certificate contains
/// a further name, so that a client that requires this name connects only after the renewal.
pub async fn clients_get_a_renewed_certificate(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let (kubectl, authority) = (node.kubectl(), Authority::new()?);
    let Manifest { cluster: name, namespace, database, .. } = cluster.manifest;
    let service = names::multigateway(name, CELL);
    let host = format!("{service}.{namespace}.svc");
    let further = format!("renewed.{host}");
    let connection = Connection::made(cluster.client(), &cluster.manifest).await?;
    let password = connection.password.context("the connection Secret has no password")?;
    let port = node.forward_service(namespace, &service, POSTGRES).await?;
    let without_tls = Gateway::new(port, database, password).of("postgres", TABLE);
    let trusted = authority.identity().certificate;
    let renewed = without_tls.clone().verifying(&trusted, &further)?;

    let episode = Episode::begin(cluster, "the certificate of a gateway renewed").disrupting_none();
    store(&kubectl, namespace, &authority.server_named(&[&host])?).await?;
    cluster.change(&[(WITHOUT_TLS, WITH_TLS)]).await?;
    let journal = Journal::start(without_tls.clone().verifying(&trusted, &host)?);
    written(cluster, &journal).await?;
    ensure!(renewed.connect().await.is_err(), "the first certificate has the name of the renewed one");

    journal.mark();
    // These write through the gateway that is replaced, and renew their sessions before it stops waiting for them.
    let verifying = without_tls.clone().verifying(&trusted, &host)?;
    let patients = Patients::with_lifetime(verifying, Duration::from_secs(20)).await?;
    let began = Instant::now();
    store(&kubectl, namespace, &authority.server_named(&[&host, &further])?).await?;
    let replaced = async {
        while renewed.connect().await.is_err() {
            sleep(INTERVAL).await;
        }
    };
    timeout(RENEWAL, replaced).await.context("the gateway keeps its former certificate")?;
    cluster.report.time("From a renewed certificate in its Secret to the gateway", began.elapsed());
    written(cluster, &journal).await?;
    // The former gateway has ended by then.
    sleep(Duration::from_secs(80)).await;
    patients.finish(&cluster.report, "the replacement of a gateway").await?;
    ensure!(without_tls.connect().await.is_err(), "the gateway accepts clients without TLS");
    let record = finish(cluster, journal, "the client with TLS").await?;
    let refused = record.failures.keys().find(|error| error.contains("certificate"));
    ensure!(refused.is_none(), "the client refused a certificate: {refused:?}");
    let events = cluster.show(&["get", "events", "--field-selector", "reason=CertificateRenewed"]).await?;
    ensure!(events.contains(SECRET), "no Event names the Secret");

    cluster.change(&[(WITH_TLS, WITHOUT_TLS)]).await?;
    episode.end(cluster).await?;
    cluster.show(&["delete", "secret", SECRET]).await.map(drop)
}

/// The manifest of the README with a certificate. Its role verifies that one, and then a renewed one.
pub async fn postgresql_presents_the_certificate_of_its_database(bench: &mut Bench) -> anyhow::Result<()> {
    let (node, short, authority) = (&bench.node, short_form()?, Authority::new()?);
    let Manifest { namespace, database, .. } = short;
    let tls = format!("instances: 3\n        tls: {{secretRef: {{name: {SECRET}}}}}");
    let manifest = Manifest { text: short.text.replace("instances: 3", &tls), ..short };
    let names = format!("*.{namespace}.svc");
    let (trusted, host) = (authority.identity().certificate, names.replace('*', "any"));
    create_namespace(node, namespace).await?;
    store(&node.kubectl(), namespace, &authority.server_named(&[&names])?).await?;
    let verifying = |login: Gateway| login.verifying(&trusted, &host);
    let cluster = Cluster::serving_with(node, &bench.report, manifest, verifying).await?;
    cluster.ready().await?;
    let pods = cluster.show(&["get", "pods", "-o", "name"]).await?;
    ensure!(!pods.contains("multigateway") && !pods.contains("multiadmin"), "these run: {pods}");

    let owner = Connection::of_role(cluster.client(), &cluster.manifest, "web").await?;
    let port = node.forward_service(namespace, &owner.own_service(), POSTGRES).await?;
    let without_tls = Gateway::new(port, database, owner.keys["password"].clone()).of("web", TABLE);
    let session = verifying(without_tls.clone())?.connect().await?;
    session.batch_execute("create table of_the_owner ()").await?;
    ensure!(without_tls.connect().await.is_err(), "PostgreSQL accepts clients without TLS");

    let renewed = without_tls.verifying(&trusted, "renewed.test")?;
    ensure!(renewed.connect().await.is_err(), "the first certificate has the name of the renewed one");
    store(&node.kubectl(), namespace, &authority.server_named(&[&names, "renewed.test"])?).await?;
    patiently(|| renewed.connect()).await?;
    session.batch_execute("table of_the_owner").await.context("the renewal has ended a session")
}

/// Writes a certificate to the Secret that the manifests name.
pub async fn store(kubectl: &Kubectl, namespace: &str, server: &Identity) -> anyhow::Result<()> {
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/tls",
        "metadata": {"name": SECRET, "namespace": namespace},
        "stringData": {"tls.crt": server.certificate, "tls.key": server.key},
    });
    kubectl.must_with_stdin(["apply", "-f", "-"], &secret.to_string()).await.map(drop)
}
