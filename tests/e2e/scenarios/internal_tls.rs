//! A cluster that has run without TLS between its components gets it.

use std::collections::BTreeSet;
use std::sync::Mutex;

use anyhow::ensure;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;
use kube::api::ListParams;
use multigres_crds::labels::{INTERNAL_TLS, Labels};
use multigres_crds::names;
use multigres_crds::v1alpha1::TlsStage;
use multigres_operator::components::proto::etcd::{MemberListRequest, MemberListResponse};

use super::direct::{login, owner};
use super::logins::written;
use super::ports::are_closed;
use super::single;
use crate::bench::{Bench, OPERATOR_NAMESPACE, delete_namespace, operator_is_scaled, two_cells};
use crate::cluster::{Cluster, Manifest, PATIENCE, Seen, create_namespace, patiently};
use crate::consensus::Consensus;
use crate::episode::Episode;
use crate::journal::Journal;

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
    let secret = owner(&mut cluster).await?;
    let direct = Journal::start(login(&cluster, node, &secret, &secret.own_service()).await?);
    written(&cluster, &direct).await?;
    direct.mark();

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
    written(&cluster, &direct).await?;
    let (record, lost) = (direct.record(), direct.lost(PATIENCE).await?);
    bench.report.time("The longest pause of a direct client", record.longest.length);
    bench.report.note(&format!("its errors: {:?}", record.failures));
    ensure!(lost.is_empty(), "acknowledged to a direct client, and lost: {lost:?}");
    drop(direct);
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
    let answer: MemberListResponse =
        patiently(|| cluster.components.etcd(&etcd, "Cluster/MemberList", request)).await?;
    let urls: Vec<_> = answer.members.into_iter().flat_map(|member| member.peer_urls).collect();
    ensure!(urls.len() == 3 && urls.iter().all(|url| url.starts_with("https:")), "{urls:?}");
    cluster.settled().await?;
    drop(cluster);
    delete_namespace(node, NAMESPACE).await
}

/// The instance restarts once, and loses no write.
pub async fn a_single_instance_gets_tls(bench: &mut Bench) -> anyhow::Result<()> {
    let (node, off) = (&bench.node, format!("\nspec:\n{OFF}"));
    create_namespace(node, single::NAMESPACE).await?;
    let manifest = single::manifest("small", &[("\nspec:\n", &off)])?;
    let mut cluster = Cluster::serving(node, &bench.report, manifest).await?;
    let instances = |seen: &Seen| Vec::from_iter(seen.pods.iter().filter_map(ResourceExt::uid));
    let all = Mutex::new(BTreeSet::from_iter(instances(&cluster.ready().await?)));

    let episode = Episode::begin(&cluster, "TLS turned on beside a single instance");
    cluster.change(&[(OFF, "")]).await?;
    let has_ended = |seen: &Seen| {
        all.lock().unwrap().extend(instances(seen));
        stage_of(seen).is_none() && seen.is_settled()
    };
    cluster.within(2 * PATIENCE, "all components demand TLS", has_ended).await?;
    episode.so_far(&cluster).await?;
    let all = all.into_inner()?;
    ensure!(all.len() == 2, "the instance has had {} pods", all.len());
    are_closed(node, &cluster).await?;
    drop(cluster);
    delete_namespace(node, single::NAMESPACE).await
}

fn stage_of(seen: &Seen) -> Option<TlsStage> {
    seen.cluster.status.as_ref().map_or(Some(TlsStage::Off), |status| status.internal_tls)
}
