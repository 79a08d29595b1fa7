//! Standbys that an orchestrator has recruited for an election that it never finished.

use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, bail, ensure};
use futures::future::try_join_all;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff;
use kube::ResourceExt;
use kube::api::{Api, ListParams};
use multigres_crds::labels;
use multigres_operator::build::ports::POOLER_GRPC;
use multigres_operator::components::proto::multigres::Id;
use multigres_operator::components::proto::multigres::id::ComponentType;
use prost::Message;
use testbed::Node;
use tokio::time::{sleep, timeout};

use super::elections::faults::Step::{Pause, Unpause, Wait, Writes};
use super::elections::faults::Voter::{First, Second};
use super::elections::faults::{ORCHESTRATORS, Trial, Voter};
use crate::bench::{Bench, delete_namespace, two_cells};
use crate::cluster::{INTERVAL, Manifest, PATIENCE, patiently};
use crate::components::Components;
use crate::consensus::Consensus;
use crate::episode::Episode;
use crate::idle;
use crate::report::Report;

/// Namespace of a cluster without a client.
pub const NAMESPACE: &str = "stranded";
/// Longest time until writes are served again.
const BOUND: Duration = Duration::from_mins(2);
/// Sometimes the orchestrators elect another primary before the operator acts. The fault is then caused again.
const ATTEMPTS: usize = 4;
const RECRUIT: &str = "/consensus.MultiPoolerConsensus/Recruit";
const FREED: &str = "reason=StandbyFreed";
/// Events of the operator's remedies. Those after the first are for standbys that cannot vote, or that stream again.
const REMEDIES: [&str; 4] = ["FailoverTriggered", "PodEvicted", "PodDeleted", "StandbyFreed"];

#[derive(Clone, PartialEq, Message)]
struct RecruitRequest {
    #[prost(message, optional, tag = "1")]
    term_revocation: Option<TermRevocation>,
}

#[derive(Clone, PartialEq, Message)]
struct TermRevocation {
    #[prost(int64, tag = "1")]
    revoked_below_term: i64,
    #[prost(message, optional, tag = "2")]
    accepted_coordinator_id: Option<Id>,
    #[prost(message, optional, tag = "3")]
    coordinator_initiated_at: Option<Timestamp>,
    #[prost(message, optional, tag = "4")]
    outgoing_rule: Option<RuleNumber>,
}

#[derive(Clone, PartialEq, Message)]
struct Timestamp {
    #[prost(int64, tag = "1")]
    seconds: i64,
}

#[derive(Clone, PartialEq, Message)]
struct RuleNumber {
    #[prost(int64, tag = "1")]
    coordinator_term: i64,
    #[prost(int64, tag = "2")]
    leader_subterm: i64,
}

#[derive(Clone, PartialEq, Message)]
struct RecruitResponse {}

/// An orchestrator recruits a standby for the next term, and does nothing more. The other standby still
/// acknowledges writes, and the operator makes the first one follow again.
pub async fn a_stranded_standby_follows_again(bench: &mut Bench) -> anyhow::Result<()> {
    let (cluster, node) = bench.cluster().await?;
    let standby = cluster.see().await?.standby().context("there is a standby")?;
    let rule = Consensus::ask(cluster).await?.number;
    let episode = Episode::begin(cluster, "a standby stranded by an unfinished election");
    // An earlier scenario may have left such an Event.
    let events =
        ["get", "events", "--field-selector", FREED, "-o", "jsonpath={.items[*].metadata.resourceVersion}"];
    let earlier = cluster.kubectl(&events).await?;
    let is_earlier = |version: &str| earlier.split_whitespace().any(|known| known == version);
    recruit(node, &cluster.report, &cluster.manifest, &standby, rule).await?;
    let freed = async {
        while cluster.kubectl(&events).await?.split_whitespace().all(is_earlier) {
            sleep(INTERVAL).await;
        }
        anyhow::Ok(())
    };
    timeout(PATIENCE, freed).await.context("the operator does not free it")??;
    episode.end(cluster).await?;
    cluster.copied_to(&standby).await?;
    // The standby keeps its promise, so a handover needs a later term.
    super::handover::switch_in_turns(cluster, 1).await
}

/// An orchestrator repairs a recruited standby in vain. If it then stopped PostgreSQL for a rewind, it would also stop one that
/// has won its election in the meantime.
pub async fn a_failed_repair_stops_no_instance(bench: &mut Bench) -> anyhow::Result<()> {
    const STARTED: &str = "select pg_postmaster_start_time()";
    let trial = Trial::begin(bench, "an orchestrator fails to repair a standby").await?;
    let (cluster, started) = (trial.cluster, trial.sql(First, STARTED).await?);
    strand_beyond_a_repair(&trial, &[First]).await?;
    let now = trial.sql(First, STARTED).await;
    trial.end_after(&[]).await?;
    ensure!(
        now.as_ref().is_ok_and(|now| *now == started),
        "PostgreSQL started at {started}, then at {now:?}"
    );
    // A new term ends the promise, which would refuse the recruitment of the next scenario.
    super::handover::switch_in_turns(cluster, 1).await
}

/// Both standbys are recruited while a client writes. No repair lets one of them acknowledge a write of the former term.
pub async fn stranded_standbys_keep_their_promise(bench: &mut Bench) -> anyhow::Result<()> {
    const STREAMS: &str = "select count(*) from pg_stat_wal_receiver";
    let trial = Trial::begin(bench, "both standbys are stranded while a client writes").await?;
    strand_beyond_a_repair(&trial, &[First, Second]).await?;
    let receivers = [trial.sql(First, STREAMS).await, trial.sql(Second, STREAMS).await];
    trial.end_after(&[Unpause, Writes]).await?;
    ensure!(receivers.iter().all(|it| it.as_ref().is_ok_and(|it| it == "0")), "WAL receivers: {receivers:?}");
    Ok(())
}

/// Pauses the cluster, recruits standbys, and waits until an orchestrator has given up on one and had the time to restart it.
async fn strand_beyond_a_repair(trial: &Trial<'_>, standbys: &[Voter]) -> anyhow::Result<()> {
    let cluster = trial.cluster;
    trial.run(&[Pause]).await?;
    let rule = Consensus::ask(cluster).await?.number;
    let since = format!("--since-time={}", jiff::Timestamp::now());
    let strand = |&voter| recruit(trial.node, &cluster.report, &cluster.manifest, trial.pod(voter), rule);
    try_join_all(standbys.iter().map(strand)).await?;
    patiently(|| async {
        let log = cluster.kubectl(&["logs", "-l", ORCHESTRATORS, "--tail=-1", &since]).await?;
        ensure!(log.contains("replication did not start"), "no repair has failed");
        Ok(())
    })
    .await?;
    trial.run(&[Wait(Duration::from_secs(10))]).await
}

/// All standbys are recruited for an election that never ends. No standby then acknowledges writes, and the
/// orchestrators usually elect no other leader, because they can reach the old one. The operator elects one.
pub async fn a_primary_with_only_stranded_standbys_is_replaced(bench: &mut Bench) -> anyhow::Result<()> {
    let (node, report) = (&bench.node, &bench.report);
    let (client, manifest) = (node.client(), two_cells().within(NAMESPACE));
    idle::apply_and_wait(node, report, &manifest).await?;
    let events = ["-n", NAMESPACE, "get", "events", "--output=jsonpath={.items[*].reason}"];
    for _ in 0..ATTEMPTS {
        strand_all(node, report, &manifest).await?;
        let events = node.kubectl().must(events).await?;
        idle::until_ready(&client, &manifest).await?;
        if REMEDIES.iter().any(|reason| events.contains(reason)) {
            return delete_namespace(node, NAMESPACE).await;
        }
        report.note("the orchestrators were faster than the operator");
    }
    bail!("the operator did nothing")
}

/// Recruits all standbys, and waits until writes are served again.
async fn strand_all(node: &Node, report: &Report, manifest: &Manifest) -> anyhow::Result<()> {
    let client = node.client();
    let Consensus { leader, number: rule, .. } =
        idle::until_led(&Components::of(node, manifest.namespace), manifest, "").await?;
    let poolers = format!("{}={}", labels::COMPONENT, labels::Component::MultiPooler.as_str());
    let pods = Api::<Pod>::namespaced(client.clone(), NAMESPACE);
    let pods = pods.list(&ListParams::default().labels(&poolers)).await?;
    let standbys: Vec<String> =
        pods.iter().map(ResourceExt::name_any).filter(|pod| Some(pod) != leader.as_ref()).collect();
    let [one, other] = &standbys[..] else { bail!("these are to follow {leader:?}: {standbys:?}") };
    tokio::try_join!(
        recruit(node, report, manifest, one, rule),
        recruit(node, report, manifest, other, rule)
    )?;

    let stranded = Instant::now();
    let components = Components::of(node, manifest.namespace);
    let served = timeout(BOUND, idle::until_served(&components, manifest, rule)).await;
    let served = served.with_context(|| format!("no writes are served after {BOUND:?}"))??;
    report.time("From standbys that follow nobody to served writes", stranded.elapsed());
    report.note(&format!("leads: {} → {}", leader.unwrap_or_default(), served.leader.unwrap_or_default()));
    Ok(())
}

/// Makes a pooler promise an orchestrator that does not exist to follow no leader of the current term. A primary
/// steps down.
pub async fn recruit(
    node: &Node,
    report: &Report,
    manifest: &Manifest,
    pod: &str,
    (coordinator_term, leader_subterm): (i64, i64),
) -> anyhow::Result<()> {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH)?;
    let coordinator = Id {
        component: ComponentType::Multiorch.into(),
        cell: "us-east-1".to_owned(),
        name: "an-orchestrator-that-is-gone".to_owned(),
    };
    let revocation = TermRevocation {
        revoked_below_term: coordinator_term + 1,
        accepted_coordinator_id: Some(coordinator),
        coordinator_initiated_at: Some(Timestamp { seconds: i64::try_from(now.as_secs())? }),
        outgoing_rule: Some(RuleNumber { coordinator_term, leader_subterm }),
    };
    let components = Components::of(node, manifest.namespace);
    let request = RecruitRequest { term_revocation: Some(revocation) };
    let recruited: anyhow::Result<RecruitResponse> =
        components.call(&components.pods.get(pod).await?, POOLER_GRPC, RECRUIT, request).await;
    recruited.with_context(|| format!("{pod} is not recruited"))?;
    report.command(&format!("Recruit {{term: {}}} # {pod}", coordinator_term + 1), "");
    Ok(())
}
