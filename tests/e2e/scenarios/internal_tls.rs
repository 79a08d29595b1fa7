//! A cluster that has run without TLS between its components gets it.

use anyhow::ensure;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;
use kube::api::ListParams;
use multigres_crds::labels::{INTERNAL_TLS, Labels};
use multigres_crds::names;
use multigres_crds::v1alpha1::TlsStage;
use multigres_operator::topology::proto::etcd::{MemberListRequest, MemberListResponse};

use super::ports::are_closed;
use crate::bench::{Bench, OPERATOR_NAMESPACE, delete_namespace, operator_is_scaled, two_cells};
use crate::cluster::{Cluster, Manifest, PATIENCE, Seen, patiently};
use crate::consensus::Consensus;
use crate::episode::Episode;

pub const NAMESPACE: &str = "encrypted";
const OFF: &str = "  tls: {internal: false}\n";

/// The sample without TLS.
pub fn plain(namespace: &'static str) -> Manifest {
    let sample = two_cells().within(namespace);
    Manifest { text: sample.text.replacen("\nspec:\n", &format!("\nspec:\n{OFF}"), 1), ..sample }
}

/// The operator is killed in each stage, and an instance is added while no orchestrator runs. A direct client sees one
/// switchover. Afterwards, all ports are closed, and the members of etcd find each other after they have restarted together.
pub async fn a_plain_cluster_gets_tls(bench: &mut Bench) -> anyhow::Result<()> {
    let node = &bench.node;
    let mut manifest = plain(NAMESPACE);
    manifest.text = manifest.text.replacen("      replicas: 1\n", "      replicas: 3\n", 1);
    let mut cluster = Cluster::online(node, &bench.report, manifest).await?;
    let (term, _) = Consensus::ask(&cluster).await?.number;

    let episode = Episode::begin(&cluster, "TLS turned on between the components");
    cluster.change(&[(OFF, "")]).await?;
    for stage in [TlsStage::Etcd, TlsStage::Instances, TlsStage::Closing] {
        let has_reached = |seen: &Seen| stage_of(seen).is_none_or(|reached| reached >= stage);
        let seen = cluster.within(2 * PATIENCE, &format!("the stage is {stage:?}"), has_reached).await?;
        bench.report.note(&format!("{:?}", seen.condition("AcceptsPlainText")));
        if stage == TlsStage::Instances {
            cluster.change(&[("replica: {replicas: 1}", "replica: {replicas: 2}")]).await?;
        }
        node.kubectl().must(["-n", OPERATOR_NAMESPACE, "delete", "pods", "--all", "--now"]).await?;
        operator_is_scaled(node).await?;
    }
    cluster.until("all components demand TLS", |seen| stage_of(seen).is_none()).await?;
    episode.end(&cluster).await?;
    let Consensus { number: (later, _), members, .. } = Consensus::ask(&cluster).await?;
    ensure!((later, members) == (term + 1, 4), "from term {term} to {later}, with {members} members");
    are_closed(node, &cluster).await?;

    let name = cluster.manifest.cluster;
    let selector: Vec<_> =
        Labels::of_etcd(name, None).selector().iter().map(|(key, value)| format!("{key}={value}")).collect();
    let claims = cluster
        .api::<PersistentVolumeClaim>()
        .list(&ListParams::default().labels(&selector.join(",")))
        .await?;
    let marked = claims.iter().filter(|claim| claim.labels().contains_key(INTERNAL_TLS)).count();
    ensure!(marked == 3, "{marked} volumes of etcd say that it has TLS");
    cluster.show(&["delete", "pods", "-l", &selector.join(",")]).await?;
    let (etcd, request) = (names::Etcd::of(name, None), MemberListRequest { linearizable: true });
    let list: MemberListResponse =
        patiently(|| cluster.components.etcd(&etcd, "Cluster/MemberList", request)).await?;
    let urls: Vec<_> = list.members.into_iter().flat_map(|member| member.peer_urls).collect();
    ensure!(urls.len() == 3 && urls.iter().all(|url| url.starts_with("https:")), "{urls:?}");
    cluster.settled().await?;
    drop(cluster);
    delete_namespace(node, NAMESPACE).await
}

fn stage_of(seen: &Seen) -> Option<TlsStage> {
    seen.cluster.status.as_ref().map_or(Some(TlsStage::Off), |status| status.internal_tls)
}
