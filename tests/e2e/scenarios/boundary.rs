//! A cluster of another namespace that names the etcd of this one.

use std::time::Duration;

use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::{Api, ListParams};
use multigres_crds::v1alpha1::{READY, condition};
use multigres_crds::{defaults, names};
use multigres_operator::components::Etcd;
use multigres_operator::components::desired::mark_key;
use multigres_operator::components::proto::etcd::KeyValue;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::internal_tls;
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::{Cluster, create_namespace, patiently};
use crate::episode::Episode;

pub const NAMESPACE: &str = "stranger";
/// Namespace of a cluster whose etcd accepts any client, so that only the mark protects it.
pub const VICTIM: &str = "victim";
const ROOT: &str = "/multigres/global";
/// Time in which the operator reconciles every shard again.
const POLL: Duration = Duration::from_secs(11);

/// Everything of the victim that the stranger could change.
#[derive(Debug, PartialEq)]
struct Possessions {
    roles: String,
    records: Vec<KeyValue>,
    mark: Vec<u8>,
    /// The condition `Ready`, with the time of its last change.
    ready: Value,
}

/// The stranger has the name, the database and the root of the victim, and a role of its own. It reports that the root
/// is foreign and gets no pod. Neither it nor its deletion changes anything of the victim.
pub async fn another_namespace_changes_nothing(bench: &mut Bench) -> anyhow::Result<()> {
    let node = &bench.node;
    let victim = &Cluster::online(node, &bench.report, internal_tls::plain(VICTIM)).await?;
    let (name, kubectl) = (victim.manifest.cluster, node.kubectl());
    let port = u16::try_from(defaults::ETCD_CLIENT_PORT)?;
    let local = node.forward_service(victim.manifest.namespace, &names::etcd_client(name), port).await?;
    let etcd = Etcd::new(&format!("127.0.0.1:{local}"), None)?;
    let before = possessions(victim, &etcd).await?;
    let identity =
        kubectl.must(["get", "namespace", "kube-system", "-o", "jsonpath={.metadata.uid}"]).await?;
    ensure!(before.mark == format!("{VICTIM}_{name}_{identity}").as_bytes(), "{before:?}");
    let episode = Episode::begin(victim, "another namespace names its etcd").disrupting_none();

    let member = victim.api::<Pod>().get(&names::instance(&names::etcd(name), 0)).await?;
    let ip = member.status.and_then(|status| status.pod_ip).context("etcd has no address")?;
    let mut stranger: Value = serde_saphyr::from_str(&two_cells().within(NAMESPACE).text)?;
    stranger["spec"]["globalTopoServer"] =
        json!({"rootPath": ROOT, "external": {"address": format!("{ip}:{port}")}});
    stranger["spec"]["databases"]["templates"][0]["spec"]["roles"] =
        json!([{"name": "stranger", "access": "owner"}]);
    create_namespace(node, NAMESPACE).await?;
    // As after an upgrade of the operator, both clusters find no mark.
    etcd.delete(&mark_key(ROOT)).await?;
    let output = kubectl.must_with_stdin(["apply", "-f", "-"], &stranger.to_string()).await?;
    victim.report.command(&format!("kubectl -n {NAMESPACE} apply -f stranger.yaml"), &output);

    let its = async |args: &[&str]| kubectl.must(["-n", NAMESPACE].iter().chain(args)).await;
    let stalled = r#"jsonpath={.status.conditions[?(@.type=="Stalled")].reason}"#;
    its(&["wait", "multigrescluster", name, &format!("--for={stalled}=ForeignTopology"), "--timeout=4m"])
        .await?;
    sleep(POLL).await;
    let mark = mark_key(ROOT);
    patiently(|| async { etcd.get(&mark).await?.context("the root has no mark") }).await?;
    let message =
        its(&["get", "multigrescluster", name, "-o", &stalled.replace("reason", "message")]).await?;
    victim.report.note(&format!("the stranger is Stalled: {message}"));
    ensure!(message.contains(&format!("{ROOT} belongs to")), "{message}");
    let pods = Api::<Pod>::namespaced(node.client(), NAMESPACE).list(&ListParams::default()).await?;
    let pods: Vec<String> = pods.iter().map(ResourceExt::name_any).collect();
    ensure!(pods.is_empty(), "the stranger has pods: {pods:?}");
    let during = possessions(victim, &etcd).await?;
    ensure!(during == before, "the stranger has changed {before:?} to {during:?}");

    its(&["delete", "multigrescluster", name, "--cascade=foreground"]).await?;
    let after = possessions(victim, &etcd).await?;
    ensure!(after == before, "the deletion of the stranger has changed {before:?} to {after:?}");
    kubectl.must(["delete", "namespace", NAMESPACE, "--wait=false"]).await?;
    episode.end(victim).await?;
    victim.journal.stop();
    delete_namespace(node, VICTIM).await
}

async fn possessions(cluster: &Cluster, etcd: &Etcd) -> anyhow::Result<Possessions> {
    const ROLES: &str = "select rolname, rolcanlogin, md5(rolpassword) from pg_authid order by rolname";
    let seen = cluster.see().await?;
    let mut records = etcd.list("/").await?;
    records.retain(|record| record.key.ends_with(b"/Cell") || record.key.ends_with(b"/Database"));
    ensure!(records.len() == 3, "not two cells and a database: {records:?}");
    let conditions = &seen.cluster.status.as_ref().context("it has no status")?.conditions;
    Ok(Possessions {
        roles: cluster.local_sql(seen.primary().context("it has no primary")?, ROLES).await?,
        records,
        mark: etcd.get(&mark_key(ROOT)).await?.context("the root has no mark")?.value,
        ready: json!(condition(conditions, READY)),
    })
}
