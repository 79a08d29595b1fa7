//! Measures how long the operator takes to create the objects of many clusters, and the resource usage of all
//! programs.
//!
//! `cargo bench --bench scale` prints a table of `docs/performance.md`. `-- --clusters 1000` sets the number of
//! clusters. `--pods` adds the built-in controllers and pods that become ready, as in a real cluster. `--compare`
//! names another operator, which is measured alternately with this one. It fails if their final statuses differ. As a
//! test, without the option `--bench` that cargo adds for benchmarks, it runs with few clusters.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a benchmark fails by panicking")]
#![allow(clippy::cast_precision_loss, reason = "what is measured is far less precise")]

#[path = "../integration/installation/mod.rs"]
#[allow(dead_code, unused_imports, reason = "the tests do more with it")]
mod installation;
mod usage;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, fs};

use anyhow::{Context, bail, ensure};
use clap::Parser;
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt, stream};
use k8s_openapi::api::apps::v1::Deployment;
use kube::Client;
use kube::api::{Api, ApiResource, Patch, PatchParams, PostParams};
use kube::runtime::wait::await_condition;
use multigres_crds::kind::Kind;
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_crds::{names, with_type};
use serde_json::{Value, json};
use tempfile::NamedTempFile;
use testbed::Options;
use testbed::audit::AuditEntry;
use testbed::statuses::Statuses;
use tokio::time::{sleep, timeout};

use installation::{BINARY, Installation, OPERATOR, binary, get};
use usage::Usage;

/// Number of namespaces with clusters.
const NAMESPACES: usize = 10;
/// Number of clusters that are created at the same time.
const AT_ONCE: usize = 16;
const PATIENCE: Duration = Duration::from_hours(1);
/// Time without a request after which the operator is idle. Within this time, the allocator also returns freed
/// memory.
const QUIET: Duration = Duration::from_secs(12);
/// Replaces [`QUIET`] and [`COUNTED`] in a test, which measures nothing.
const BRIEFLY: Duration = Duration::from_secs(1);
const INTERVAL: Duration = Duration::from_millis(200);
/// Time for which writes are counted after everything has converged.
const COUNTED: Duration = Duration::from_mins(1);
/// Endings of the resources whose reads never stop. Without `--pods`, the operator keeps asking why no pod starts. One
/// that `--compare` names may also poll Secrets and webhook configurations.
const POLLED: [&str; 5] = ["deployments", "pods", "events", "secrets", "configurations"];
/// Number of measured scrapes.
const SCRAPES: u32 = 100;
/// Name of the operator in the tables, regardless of the name of its binary.
const PROGRAM: &str = "multigres-operator";
/// Requests are listed if each cluster causes at least this many.
const LISTED: f64 = 0.1;
/// Metric of the time that the API server spent on the allocation of Service addresses, in seconds.
const ALLOCATION: &str = "kube_apiserver_clusterip_allocator_allocation_duration_seconds_sum";
const MIB: f64 = 1024.0 * 1024.0;
const SAMPLE: &str = "tests/samples/two-cells.yaml";
/// The first cell of the sample.
const CELL: &str = "us-east-1";
/// Fields of a status that name a pod, depend on generated passwords and certificates, or may be reworded.
const IGNORED: [&str; 5] = ["primary", "digest", "renewed", "passwordVersion", "message"];

/// Measures the creation of many clusters
#[derive(Parser)]
struct Args {
    /// Measures; without this option, everything runs with few clusters
    #[arg(long)]
    bench: bool,
    /// Number of clusters
    #[arg(long, default_value_t = 200)]
    clusters: usize,
    /// Runs the built-in controllers, and waits until all pods are ready
    #[arg(long)]
    pods: bool,
    /// Another operator, which is measured alternately with this one
    #[arg(long, value_name = "BINARY")]
    compare: Option<PathBuf>,
    /// Number of turns of a comparison
    #[arg(long, default_value_t = 2)]
    turns: usize,
    /// File for the final statuses; nothing is measured at rest then
    #[arg(long, value_name = "FILE", hide = true)]
    statuses: Option<PathBuf>,
}

impl Args {
    fn options(&self) -> Options {
        let fake_nodes = if self.pods { 3 } else { 0 };
        Options { controllers: self.pods, fake_nodes, ..Options::default() }
    }

    /// Measures both operators in turns, and compares the final statuses.
    fn in_turns(&self, other: &Path) -> anyhow::Result<()> {
        let this = PathBuf::from(binary().get_program());
        let mut differences = Vec::new();
        for _ in 0..self.turns {
            let statuses = self.measure(other)?;
            differences.extend(statuses.differences(&self.measure(&this)?));
        }
        println!("\n## Differences between the final statuses: {}\n", differences.len());
        for difference in &differences {
            println!("- {difference}");
        }
        ensure!(differences.is_empty(), "the final statuses differ");
        Ok(())
    }

    /// Measures an operator in a process of its own. Returns the final statuses.
    fn measure(&self, operator: &Path) -> anyhow::Result<Statuses> {
        println!("\n## {}\n", operator.display());
        let statuses = NamedTempFile::new()?;
        let mut command = Command::new(env::current_exe()?);
        command.args(["--clusters", &self.clusters.to_string()]).env(BINARY, operator);
        command.arg("--statuses").arg(statuses.path());
        let flags = [("--bench", self.bench), ("--pods", self.pods)];
        command.args(flags.iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag));
        ensure!(command.status()?.success(), "{} could not be measured", operator.display());
        Ok(serde_json::from_str(&fs::read_to_string(statuses.path())?)?)
    }
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let args = Args::parse();
    if let Some(other) = &args.compare {
        return args.in_turns(other);
    }
    let (clusters, quiet, counted) =
        if args.bench { (args.clusters, QUIET, COUNTED) } else { (3, BRIEFLY, BRIEFLY) };
    let installation = Installation::start(args.options()).await?;
    let (client, audit) = (installation.control_plane.client(), installation.control_plane.audit_log());
    for index in 0..NAMESPACES {
        installation.control_plane.kubectl().must(["create", "namespace", &namespace(index)]).await?;
    }
    let (marker, before) = (audit.marker()?, usage_by_program(&installation)?);
    while_running(&installation, Box::pin(start_clusters(&client, clusters, args.pods))).await?;
    while_running(&installation, until_quiet(&installation, quiet)).await?;
    print_requests(&audit.since(marker)?, clusters);

    println!("\n| program | CPU s | memory at rest, MiB | at most |\n|---|--:|--:|--:|");
    for (program, after) in usage_by_program(&installation)? {
        print_usage(&program, after, before.get(&program).map_or(Duration::ZERO, |before| before.cpu));
    }
    if let Some(file) = &args.statuses {
        let kinds = Kind::ALL.map(|kind| with_type!(kind, K => ApiResource::erase::<K>(&())));
        let statuses = Statuses::read(&client, &kinds, &IGNORED).await?;
        return Ok(fs::write(file, serde_json::to_string(&statuses)?)?);
    }
    let before = before.get(PROGRAM).context("the operator was not measured")?;
    print_rest(&installation, before, clusters, counted).await?;
    print_restart(&installation, quiet).await
}

/// Waits for a step. Fails if it takes too long, or if the operator ends in the meantime.
async fn while_running(
    installation: &Installation,
    step: impl Future<Output = anyhow::Result<()>>,
) -> anyhow::Result<()> {
    let ended = async {
        while installation.operator_runs() {
            sleep(INTERVAL).await;
        }
    };
    tokio::select! {
        done = timeout(PATIENCE, step) => done.context("the operator does not finish")?,
        () = ended => bail!("the operator has ended; see {}", installation.log().display()),
    }
}

/// Creates the clusters, and prints the times until their objects exist and their pods are ready.
async fn start_clusters(client: &Client, clusters: usize, pods: bool) -> anyhow::Result<()> {
    let (expected, began) = (expected(clusters)?, Instant::now());
    let created = stream::iter(0..clusters).map(|index| create(client, index));
    created.buffer_unordered(AT_ONCE).try_collect::<()>().await?;
    println!("{clusters} clusters were admitted after {:.1?}", began.elapsed());
    println!("an edit in the meantime took effect after {:.1?}", edit(client).await?);
    until_made(client, &expected).await?;
    println!("all objects existed after {:.1?}", began.elapsed());
    if pods {
        until_converged(client, clusters).await?;
        println!("all clusters were ready after {:.1?}", began.elapsed());
    }
    println!("the API server allocated addresses of Services for {:.1} s", allocating(client).await?);
    Ok(())
}

/// Restarts the operator, which then lists all objects at once and compares each of them. Prints its usage.
async fn print_restart(installation: &Installation, quiet: Duration) -> anyhow::Result<()> {
    // The operator releases its Lease, so the next one leads at once.
    installation.end_operator().await?;
    installation.start_operator().await?;
    while_running(installation, until_quiet(installation, quiet)).await?;
    println!("\n| after a restart | CPU s | memory at rest, MiB | at most |\n|---|--:|--:|--:|");
    print_usage(PROGRAM, Usage::of(installation.operator_pid().context("it does not run")?)?, Duration::ZERO);
    Ok(())
}

/// Time that the API server has spent on the allocation of Service addresses since its start, in seconds.
async fn allocating(client: &Client) -> anyhow::Result<f64> {
    let metrics = client.request_text(hyper::Request::get("/metrics").body(Vec::new())?).await?;
    let of_metric = metrics.lines().filter(|line| line.starts_with(ALLOCATION));
    Ok(of_metric.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum())
}

fn print_usage(program: &str, usage: Usage, before: Duration) {
    let cpu = usage.cpu.saturating_sub(before).as_secs_f64();
    println!(
        "| {program} | {cpu:.1} | {:.0} | {:.0} |",
        usage.resident as f64 / MIB,
        usage.peak as f64 / MIB
    );
}

/// Prints the memory per cluster, and the requests after everything has converged.
async fn print_rest(
    installation: &Installation,
    before: &Usage,
    clusters: usize,
    counted: Duration,
) -> anyhow::Result<()> {
    let after = Usage::of(installation.operator_pid().context("it does not run")?)?;
    let each = after.resident.saturating_sub(before.resident) as f64 / 1e3 / clusters as f64;
    let audit = installation.control_plane.audit_log();
    let marker = audit.marker()?;
    sleep(counted).await;
    let mut requests = audit.since(marker)?;
    requests.retain(|entry| entry.user == OPERATOR);
    let (of_lease, others): (Vec<AuditEntry>, Vec<AuditEntry>) =
        requests.into_iter().partition(|entry| entry.resource == "leases");
    let writes = |entries: &[AuditEntry]| entries.iter().filter(|entry| entry.is_write()).count();
    // Watches are renewed every minute.
    let reads = others.iter().filter(|entry| !entry.is_write() && entry.verb != "watch").count();
    let a_minute = |count: usize| count as f64 * 60.0 / counted.as_secs_f64();
    println!("\n| at rest | |\n|---|--:|");
    println!("| memory of the operator per cluster, KB | {each:.0} |");
    println!("| writes per minute, except to the Lease | {:.1} |", a_minute(writes(&others)));
    println!("| writes per minute to the Lease | {:.1} |", a_minute(writes(&of_lease)));
    println!("| reads per minute, except watches | {:.1} |", a_minute(reads));
    print_scrape(installation, &cluster(clusters)?, counted).await
}

/// Prints the size of all metrics, and the CPU time of a scrape, also compared with that of a small review.
async fn print_scrape(
    installation: &Installation,
    new: &MultigresCluster,
    counted: Duration,
) -> anyhow::Result<()> {
    let pid = installation.operator_pid().context("it does not run")?;
    let (before, mut size) = (Usage::of(pid)?.cpu, 0);
    for _ in 0..SCRAPES {
        size = get(installation.ports.ops, "/metrics").await?.len();
    }
    let each = Usage::of(pid)?.cpu.saturating_sub(before) / SCRAPES;
    println!("| size of a scrape, KB | {:.0} |", size as f64 / 1e3);
    println!("| CPU of a scrape, ms | {:.1} |", each.as_secs_f64() * 1e3);
    let review = review_cpu(&installation.control_plane.client(), pid, new, counted).await?;
    println!("| CPU of a small review, µs | {:.0} |", review * 1e6);
    println!("| small reviews that cost as much as a scrape | {:.0} |", each.as_secs_f64() / review);
    Ok(())
}

/// Mean CPU time of the operator for a review, in seconds. Creates a cluster repeatedly as a dry run, which causes two
/// reviews each time.
async fn review_cpu(
    client: &Client,
    pid: u32,
    new: &MultigresCluster,
    counted: Duration,
) -> anyhow::Result<f64> {
    let namespace = new.metadata.namespace.as_deref().unwrap_or_default();
    let clusters: Api<MultigresCluster> = Api::namespaced(client.clone(), namespace);
    let params = PostParams { dry_run: true, ..PostParams::default() };
    let (before, began, mut reviews) = (Usage::of(pid)?.cpu, Instant::now(), 0);
    while began.elapsed() < counted {
        reviews += 2 * try_join_all((0..AT_ONCE).map(|_| clusters.create(&params, new))).await?.len();
    }
    let taken = Usage::of(pid)?.cpu.saturating_sub(before);
    Ok(taken.as_secs_f64() / reviews as f64)
}

/// Prints the requests for each cluster, by client and by kind of request.
fn print_requests(entries: &[AuditEntry], clusters: usize) {
    let mut requests: BTreeMap<(&str, String), usize> = BTreeMap::new();
    for entry in entries.iter().filter(|entry| is_work(entry)) {
        let client = entry.user.rsplit(':').next().unwrap_or_default();
        let slash = if entry.subresource.is_empty() { "" } else { "/" };
        let request = format!("{} {}{slash}{} {}", entry.verb, entry.resource, entry.subresource, entry.code);
        *requests.entry((client, request)).or_default() += 1;
        *requests.entry((client, "**all**".to_owned())).or_default() += 1;
    }
    println!("\n| client | request | for each cluster |\n|---|---|--:|");
    for ((client, request), count) in requests {
        let each = count as f64 / clusters as f64;
        if each >= LISTED {
            println!("| {client} | {request} | {each:.2} |");
        }
    }
}

/// True for all requests except watches and those for Leases, which depend on the time and not on the clusters.
fn is_work(entry: &AuditEntry) -> bool {
    entry.verb != "watch" && entry.resource != "leases"
}

fn namespace(index: usize) -> String {
    format!("scale-{}", index % NAMESPACES)
}

fn name(index: usize) -> String {
    format!("cluster-{index}")
}

fn cluster(index: usize) -> anyhow::Result<MultigresCluster> {
    let mut cluster: MultigresCluster = serde_saphyr::from_str(include_str!("../samples/two-cells.yaml"))?;
    cluster.metadata.name = Some(name(index));
    cluster.metadata.namespace = Some(namespace(index));
    Ok(cluster)
}

async fn create(client: &Client, index: usize) -> anyhow::Result<()> {
    let clusters: Api<MultigresCluster> = Api::namespaced(client.clone(), &namespace(index));
    clusters.create(&PostParams::default(), &cluster(index)?).await?;
    Ok(())
}

/// Scales the gateways of the first cluster while the others start. Returns the time until their Deployment follows.
async fn edit(client: &Client) -> anyhow::Result<Duration> {
    let deployments: Api<Deployment> = Api::namespaced(client.clone(), &namespace(0));
    let gateways = names::multigateway(&name(0), CELL);
    let has = |replicas: i32| {
        let is_scaled = move |found: Option<&Deployment>| {
            found.and_then(|deployment| deployment.spec.as_ref()?.replicas) == Some(replicas)
        };
        await_condition(deployments.clone(), &gateways, is_scaled)
    };
    has(1).await?;
    let field = "/spec/cells/templates/0/spec/multiGateway/replicas";
    let patch =
        Patch::<()>::Json(serde_json::from_value(json!([{"op": "replace", "path": field, "value": 2}]))?);
    let clusters: Api<MultigresCluster> = Api::namespaced(client.clone(), &namespace(0));
    clusters.patch(&name(0), &PatchParams::default(), &patch).await?;
    let began = Instant::now();
    has(2).await?;
    Ok(began.elapsed())
}

/// Expected number of objects of each kind, by the path of its list.
fn expected(clusters: usize) -> anyhow::Result<BTreeMap<String, usize>> {
    let output = binary().args(["render", "-f", SAMPLE]).output()?;
    ensure!(output.status.success(), "{output:?}");
    let mut expected = BTreeMap::new();
    for object in serde_saphyr::from_multiple::<Value>(&String::from_utf8(output.stdout)?)? {
        let (version, kind) = (
            object["apiVersion"].as_str().context("no version")?,
            object["kind"].as_str().context("no kind")?,
        );
        let root = if version.contains('/') { "apis" } else { "api" };
        let plural =
            kube::core::discovery::ApiResource::from_gvk(&kube::core::GroupVersionKind::gvk("", "", kind))
                .plural;
        *expected.entry(format!("/{root}/{version}/{plural}")).or_default() += clusters;
    }
    Ok(expected)
}

async fn until_made(client: &Client, expected: &BTreeMap<String, usize>) -> anyhow::Result<()> {
    for (path, count) in expected {
        loop {
            let request = hyper::Request::get(format!("{path}?limit=1")).body(Vec::new())?;
            let list: Value = client.request(request).await?;
            let first = list["items"].as_array().map_or(0, Vec::len) as u64;
            let there = first + list["metadata"]["remainingItemCount"].as_u64().unwrap_or_default();
            if there >= *count as u64 {
                break;
            }
            sleep(INTERVAL).await;
        }
    }
    Ok(())
}

/// Waits until every cluster has all its objects and all pods are ready.
async fn until_converged(client: &Client, clusters: usize) -> anyhow::Result<()> {
    for index in 0..clusters {
        let api = Api::namespaced(client.clone(), &namespace(index));
        await_condition(api, &name(index), is_converged).await?;
    }
    Ok(())
}

fn is_converged(cluster: Option<&MultigresCluster>) -> bool {
    let Some(cluster) = cluster else { return false };
    let Some(status) = &cluster.status else { return false };
    let has = |type_: &str, value: &str| {
        status.conditions.iter().any(|condition| condition.type_ == type_ && condition.status == value)
    };
    status.observed_generation == cluster.metadata.generation
        && has("Progressing", "False")
        && !has("Available", "False")
        && status
            .conditions
            .iter()
            .all(|condition| condition.type_ != "Ready" || condition.reason != "Unavailable")
}

/// Waits until the operator has neither read nor written an object for some time.
async fn until_quiet(installation: &Installation, quiet: Duration) -> anyhow::Result<()> {
    let audit = installation.control_plane.audit_log();
    loop {
        let marker = audit.marker()?;
        sleep(quiet).await;
        let is_polled =
            |entry: &AuditEntry| !entry.is_write() && POLLED.iter().any(|it| entry.resource.ends_with(it));
        let is_active = |entry: &AuditEntry| entry.user == OPERATOR && is_work(entry) && !is_polled(entry);
        if !installation.delays_statuses().await && !audit.since(marker)?.iter().any(is_active) {
            return Ok(());
        }
    }
}

/// Resource usage by program.
fn usage_by_program(installation: &Installation) -> anyhow::Result<BTreeMap<String, Usage>> {
    let mut usage = BTreeMap::new();
    for pid in installation.control_plane.pids() {
        let program = fs::read_to_string(format!("/proc/{pid}/comm"))?;
        usage.insert(program.trim().to_owned(), Usage::of(pid)?);
    }
    let operator = installation.operator_pid().context("it does not run")?;
    usage.insert(PROGRAM.to_owned(), Usage::of(operator)?);
    Ok(usage)
}
