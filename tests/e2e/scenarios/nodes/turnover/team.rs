//! The manifest of the README begins with one instance, and grows by small edits.

use std::collections::BTreeMap;

use anyhow::{Context, ensure};
use kube::ResourceExt;
use multigres_crds::v1alpha1::FirstStandbysStep as Step;
use testbed::Volumes;

use super::super::faults::kill_operator;
use super::super::layouts::{self, CONNECT_TIMEOUT};
use super::super::quick_start;
use super::{CLIENTS, Event, Run};
use crate::bench::Bench;
use crate::buckets::serve_buckets;
use crate::cluster::{Cluster, Manifest, Seen, create_namespace};
use crate::history::Clients;
use crate::journal::Gateway;
use crate::scenarios::backups::backed_up;
use crate::scenarios::restore::archive;

const STORAGE: &str = "        storage: 10Gi\n";
const BUCKET: &str = "  backup:\n    s3: {bucket: backups, region: us-east-1, endpoint: \"https://s3.multigres.svc:7070\",\n      \
                      credentialsSecretRef: {name: s3-keys}, caSecretRef: {name: s3-ca}}\n  databases:\n";

async fn with_one_instance(bench: &mut Bench) -> anyhow::Result<Run<'_>> {
    let short = layouts::short_form()?;
    let manifest = Manifest { text: short.text.replace("instances: 3", "instances: 1"), ..short };
    create_namespace(&bench.node, manifest.namespace).await?;
    serve_buckets(&bench.node.kubectl(), &bench.report).await?;
    let impatient = |gateway: Gateway| Ok(gateway.within(CONNECT_TIMEOUT));
    let cluster = Cluster::serving_with(&bench.node, &bench.report, manifest, impatient).await?;
    cluster.journal.retire();
    let clients = Clients::start(vec![cluster.journal.gateway(); CLIENTS.len()]).await?;
    Ok(Run { bench, volumes: Volumes::Network, cluster, clients, move_pause: None })
}

/// Neither a quota nor a request that fits on no node stops the instance. Then it gets standbys, and loses them before they vote.
pub async fn one_instance_waits_for_room(bench: &mut Bench) -> anyhow::Result<()> {
    const THREE: (&str, &str) = ("instances: 1", "instances: 3");
    let mut run = with_one_instance(bench).await?;
    let before = uids(&run.cluster.ready().await?);
    let huge = format!("{STORAGE}        resources: {{requests: {{cpu: 500, memory: 1Gi}}}}\n");
    run.cluster.show(&["create", "quota", "full", "--hard=pods=3"]).await?;
    run.cluster.show(&["wait", "quota/full", "--for=jsonpath={.status.used.pods}=3"]).await?;
    for ((from, to), words) in [(THREE, "ResourceQuota full"), ((STORAGE, huge.as_str()), "no node has room")]
    {
        run.cluster.change(&[(from, to)]).await?;
        let waits =
            |seen: &Seen| seen.shard_status().rollout.is_some_and(|it| format!("{it:?}").contains(words));
        let seen = run
            .cluster
            .until("the instance waits for room", |seen| waits(seen) || uids(seen) != before)
            .await?;
        ensure!(uids(&seen) == before, "the instance was ended");
        run.clients.until_all_write().await?;
        archive(&run.cluster, seen.primary().context("nobody leads")?).await?;
        run.cluster.change(&[(to, from)]).await?;
        ensure!(uids(&run.cluster.ready().await?) == before, "the instance was ended on the way back");
    }
    run.cluster.show(&["delete", "quota", "full"]).await?;
    run.cluster.change(&[THREE]).await?;
    run.cluster.until("the standbys copy a backup", |seen| seen.pods.len() == 3).await?;
    run.cluster.change(&[(THREE.1, THREE.0)]).await?;
    let is_single =
        |seen: &Seen| seen.is_settled() && seen.pods.len() == 1 && seen.is("Progressing", "False");
    run.cluster.until("one instance is left", is_single).await?;
    backed_up(&run.cluster).await?;
    run.clients.until_all_write().await?;
    run.cluster.change(&[THREE]).await?;
    run.heals().await
}

/// Each edit does what its plan says, the first Secret stays, and the death of the primary's node at the end loses nothing.
pub async fn a_database_grows_with_its_team(bench: &mut Bench) -> anyhow::Result<()> {
    let mut run = with_one_instance(bench).await?;
    let secret = ["get", "secret", "demo-app-connection", "-o", "jsonpath={.metadata.uid} {.data.uri}"];
    let first = run.cluster.kubectl(&secret).await?;

    let beside = |line: &str| format!("{STORAGE}        {line}\n");
    let resources = beside("resources: {requests: {cpu: 100m, memory: 768Mi}}");
    edit(&mut run, (STORAGE, &resources), &["app: 1 pod restarts (resources)"], 1).await?;
    edit(&mut run, (STORAGE, &beside("growUpTo: 30Gi")), &["up to 30Gi", "up to 80Gi"], 0).await?;
    grows_to_three(&mut run).await?;
    edit(&mut run, (STORAGE, &beside("readReplicas: 1")), &["read replicas of app added: 1 pod"], 0).await?;
    edit(&mut run, ("  databases:\n", BUCKET), &["app: 4 pods restart"], 4).await?;
    backed_up(&run.cluster).await?;
    let wiki = format!(
        "{}    - name: wiki\n      spec: {{instances: 1, storage: 1Gi}}\n",
        run.cluster.manifest.text
    );
    let whole = run.cluster.manifest.text.clone();
    edit(&mut run, (&whole, &wiki), &["database \"wiki\" added: "], 0).await?;

    ensure!(run.cluster.kubectl(&secret).await? == first, "the first Secret has changed");
    let seen = run.cluster.ready().await?;
    ensure!(!seen.is("DependsOnOneNode", "True"), "the rollout has left two voters on one node");
    let former = seen.primary().map(str::to_owned);
    let victim = run.victim(Event::Death(0)).await?;
    run.cause(Event::Death(0), victim).await?;
    run.cluster
        .until("another instance is the primary", |seen| {
            seen.is_settled() && seen.primary() != former.as_deref()
        })
        .await?;
    run.clients.until_all_write().await?;
    let anomalies = run.clients.anomalies().await?;
    ensure!(anomalies.is_empty(), "{anomalies:?}");
    run.bench.exits.excuse();
    quick_start::all_rows_are_restored(run.bench, &run.cluster, run.clients).await
}

/// The operator is killed in each step. `Ready` waits until commits do so for a standby.
async fn grows_to_three(run: &mut Run<'_>) -> anyhow::Result<()> {
    let plan = [
        "app: 1 pod restarts (instances)",
        "app: 1 → 3 instances",
        "etcd: 1 → 3 pods",
        "multiorch: 0 → 1 pods",
    ];
    let before = planned(run, ("instances: 1", "instances: 3"), &plan).await?;
    let step = |seen: &Seen| seen.shard_status().first_standbys.map(|it| it.step);
    let mut restarted = None;
    for wanted in [Step::Restarting, Step::Copying, Step::Enlisting, Step::Done] {
        let seen =
            run.cluster.until(&format!("the step is {wanted:?}"), |seen| step(seen) >= Some(wanted)).await?;
        ensure!(step(&seen) == Some(Step::Done) || !seen.is_settled(), "it is Ready without a failover");
        restarted = restarted.or((wanted == Step::Copying).then(|| uids(&seen)));
        kill_operator(&run.bench.node).await?;
    }
    let seen = run.cluster.ready().await?;
    let sql = "select count(*) from pg_stat_replication where sync_priority > 0";
    let standbys = run.cluster.local_sql(seen.primary().context("nobody leads")?, sql).await?;
    ensure!(standbys.split_whitespace().any(|word| word == "2"), "not two synchronous standbys: {standbys}");
    let counts = [&before, &restarted.unwrap_or_default()].map(|uids| replaced(uids, &seen));
    ensure!(counts == [1, 0], "the instance has not restarted exactly once: {counts:?}");
    run.heals().await?;
    run.bench.exits.excuse();
    Ok(())
}

/// Applies an edit with this plan, after which so many instances have other pods.
async fn edit(run: &mut Run<'_>, change: (&str, &str), plan: &[&str], restarts: usize) -> anyhow::Result<()> {
    let before = planned(run, change, plan).await?;
    run.cluster
        .until("the edit has arrived", |seen| seen.is_settled() && replaced(&before, seen) >= restarts)
        .await?;
    run.clients.until_all_write().await?;
    let found = replaced(&before, &run.cluster.ready().await?);
    ensure!(found == restarts, "{found} instances have restarted instead of {restarts}");
    Ok(())
}

/// Checks the plan of an edit, and applies it. Returns the pods from before.
async fn planned(run: &mut Run<'_>, (from, to): (&str, &str), plan: &[&str]) -> anyhow::Result<Uids> {
    let before = uids(&run.cluster.ready().await?);
    let text = run.cluster.manifest.text.replace(from, to);
    let dry_run = ["apply", "--dry-run=server", "-f", "-"];
    let told = run.bench.node.kubectl().run_with_stdin(dry_run, &text).await?.stderr;
    run.bench.report.note(&told);
    let has_restart = |text: &str| text.contains(" pod restarts") || text.contains(" pods restart");
    ensure!(plan.iter().all(|line| told.contains(line)), "the plan lacks one of {plan:?}: {told}");
    ensure!(has_restart(&told) == has_restart(&plan.concat()), "the plan has a restart: {told}");
    run.cluster.change(&[(from, to)]).await?;
    Ok(before)
}

/// The uids of the instances' pods, by name.
type Uids = BTreeMap<String, Option<String>>;

fn uids(seen: &Seen) -> Uids {
    seen.pods.iter().map(|pod| (pod.name_any(), pod.uid())).collect()
}

fn replaced(before: &Uids, seen: &Seen) -> usize {
    before.iter().filter(|(name, uid)| seen.pod(name).and_then(ResourceExt::uid) != **uid).count()
}
