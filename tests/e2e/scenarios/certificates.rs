//! Renewals of certificates: those with which the pgBackRest of a standby reaches the primary, and that of the components.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::{Pod, Secret};
use kube::ResourceExt;
use multigres_certs::Credentials;
use multigres_crds::v1alpha1::MultigresBackupStatus;
use serde_json::json;
use testbed::Node;
use tokio::time::{sleep, timeout};

use super::backups::{ended, part, request};
use super::failover::primary;
use super::internal_tls;
use crate::bench::{Bench, operator_is_scaled, two_cells};
use crate::cluster::{Cluster, INTERVAL, PATIENCE, Seen, create_namespace};
use crate::episode::Episode;
use crate::report::Report;

const OPERATOR: [&str; 3] = ["-n", "multigres-system", "deployment/multigres-operator"];
/// Lifetime of the certificates. They are renewed after a third of it, and pods get the new ones within two
/// minutes.
const LIFETIME: Duration = Duration::from_mins(9);

/// Certificates get a short lifetime. After the first one has expired, standbys still take backups, and no
/// container was restarted.
pub async fn certificates_are_renewed_automatically(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let renewed = are_renewed(cluster, node).await;
    // Restore the operator even after a failure, because the next attempt and other scenarios use it.
    let undone = change_operator(&cluster.report, node, &["rollout", "undo"]).await;
    renewed.and(undone)
}

async fn are_renewed(cluster: &Cluster, node: &Node) -> anyhow::Result<()> {
    let seen = cluster.see().await?;
    let secret = seen.shard().context("there is a shard")?.spec.names().pgbackrest();
    shorten_lifetime(&cluster.report, node).await?;
    let episode = Episode::begin(cluster, "certificates between instances renewed").disrupting_none();

    // The existing certificate would be valid for months, so remove it.
    let removed = json!([{"op": "remove", "path": "/data/pgbackrest.crt"}]).to_string();
    cluster.show(&["patch", "secret", &secret, "--type=json", "-p", &removed]).await?;
    let first = timeout(PATIENCE, presented(cluster, &secret)).await.context("no new certificate")??;
    let left = first.remaining(SystemTime::now());
    ensure!(left <= LIFETIME, "the certificate is valid for {left:?}");
    cluster.report.note(&format!("a certificate that ends in {} s", left.as_secs()));
    sleep(left).await;

    let second = presented(cluster, &secret).await?;
    ensure!(second.remaining(SystemTime::now()) > Duration::ZERO, "the certificate was not renewed");
    cluster.exec(&primary(cluster).await?, &["sh", "-c", &presents_short_lived()]).await?;
    let name = request(cluster, "by-renewed-certificates", json!({"type": "full"})).await?;
    let record = ended(cluster, &name).await?;
    ensure!(record.status.as_ref().is_some_and(MultigresBackupStatus::is_complete), "{record:?}");
    ensure!(!part(&record)?.from_primary, "not from a standby: {record:?}");
    let (before, after) = (restarts(&seen), restarts(&cluster.see().await?));
    ensure!(before == after, "containers were restarted: {before:?}, {after:?}");
    episode.end(cluster).await
}

/// A shard of two instances is rolled out before its certificate expires.
pub async fn a_pair_outlives_its_certificate(bench: &mut Bench) -> anyhow::Result<()> {
    shorten_lifetime(&bench.report, &bench.node).await?;
    let mut manifest = two_cells().within(internal_tls::NAMESPACE);
    manifest.text = manifest.text.replace("          replica: {replicas: 1}\n", "");
    create_namespace(&bench.node, manifest.namespace).await?;
    let cluster = Cluster::serving(&bench.node, &bench.report, manifest).await?;
    let before = cluster.see().await?;
    ensure!(before.pods.len() == 2, "the shard has {} instances", before.pods.len());
    // Unchanged clusters are reconciled less often than such a certificate is renewed.
    for round in 0..LIFETIME.as_secs() / 20 {
        sleep(Duration::from_secs(20)).await;
        let patch = json!({"spec": {"deletionProtection": round % 2 == 0}}).to_string();
        cluster
            .kubectl(&["patch", "multigrescluster", cluster.manifest.cluster, "--type=merge", "-p", &patch])
            .await?;
    }
    let after = cluster.see().await?;
    let kept = after.pods.iter().find(|pod| before.pods.iter().any(|old| old.uid() == pod.uid()));
    ensure!(kept.is_none(), "{:?} has an expired certificate", kept.map(ResourceExt::name_any));
    cluster.advance(20).await?;
    let lost = cluster.journal.lost(PATIENCE).await?;
    ensure!(lost.is_empty(), "acknowledged writes are lost: {lost:?}");
    Ok(())
}

async fn shorten_lifetime(report: &Report, node: &Node) -> anyhow::Result<()> {
    let argument = format!("--certificate-lifetime={}s", LIFETIME.as_secs());
    let shorter =
        json!([{"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": argument}]);
    change_operator(report, node, &["patch", "--type=json", "-p", &shorter.to_string()]).await
}

/// A command that succeeds if the pgBackRest server of a pod presents one of the new certificates. The one with which
/// it has started is still valid, so a backup alone does not prove that.
fn presents_short_lived() -> String {
    let presented = "openssl s_client -connect 127.0.0.1:8432 </dev/null 2>/dev/null";
    format!("{presented} | openssl x509 -noout -checkend {} | grep 'will expire'", LIFETIME.as_secs())
}

/// Changes the Deployment of the operator, and waits until its pods are replaced.
async fn change_operator(report: &Report, node: &Node, change: &[&str]) -> anyhow::Result<()> {
    let kubectl = node.kubectl();
    let output = kubectl.must(change.iter().chain(&OPERATOR)).await?;
    report.command(&format!("kubectl {} {}", change.join(" "), OPERATOR.join(" ")), &output);
    kubectl.must(["rollout", "status", "--timeout=4m"].iter().chain(&OPERATOR)).await?;
    operator_is_scaled(node).await
}

/// The certificate that instances present to each other, once it exists.
async fn presented(cluster: &Cluster, secret: &str) -> anyhow::Result<Credentials> {
    loop {
        let data = cluster.api::<Secret>().get(secret).await?.data.unwrap_or_default();
        let text = |key: &str| String::from_utf8(data.get(key)?.0.clone()).ok();
        if let Some((certificate, key)) = text("pgbackrest.crt").zip(text("pgbackrest.key")) {
            return Ok(Credentials::from_pem(certificate, key)?);
        }
        sleep(INTERVAL).await;
    }
}

/// Number of container restarts of each instance.
fn restarts(seen: &Seen) -> BTreeMap<String, i32> {
    let restarts = |pod: &Pod| {
        let status = pod.status.as_ref();
        let containers = status.iter().flat_map(|status| {
            [&status.init_container_statuses, &status.container_statuses].into_iter().flatten().flatten()
        });
        containers.map(|container| container.restart_count).sum()
    };
    seen.pods.iter().map(|pod| (pod.uid().unwrap_or_default(), restarts(pod))).collect()
}
