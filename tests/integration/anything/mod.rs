//! Random sequences of edits and faults. In the end, the objects are those of the stored spec.
//!
//! A round runs several sequences at the same time. Each has a seed, a namespace and a cluster of its own, but they
//! share the operator and its faults. After twenty steps, the stored spec of each sequence is applied afresh in a
//! second namespace. Both namespaces must get the same objects, and then no more writes may occur.
//!
//! `ANYTHING_SEQUENCES=200` runs 200 sequences, and `ANYTHING_SEEDS=1f,2e` runs those with these seeds. `ROUND=12`
//! sets the number of sequences in a round, and `PARALLEL=3` the number of rounds at the same time. Each round has its
//! own control plane. `regressions.txt` contains the seeds of sequences that have failed before. `make test-api` runs only
//! these. A seed does not fix all steps, because some choose among the objects that exist at that moment.

mod compare;
mod drift;
mod edits;
mod faults;
mod namespaces;
mod objects;
mod report;
mod shards;
mod world;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use futures::future::join_all;
use futures::{StreamExt, stream};
use multigres_crds::defaults::BACKUP_STORAGE;
use serde_json::{Value, json};
use testbed::Options;
use testbed::audit::{AuditEntry, Marker};
use tokio::time::sleep;

use self::compare::{Comparison, compare, is_regenerated, names, without_renewal};
use self::drift::set_running;
use self::faults::Operator;
use self::namespaces::delete_all;
use self::objects::{Key, Objects, Requests};
use self::report::Report;
use self::world::{CLUSTER, World};
use crate::installation::{Installation, OPERATOR, PATIENCE, eventually};

const STEPS: usize = 20;
/// Default number of sequences in a round.
const ROUND: usize = 20;
/// Number of clusters that are applied afresh at the same time. With more, admission could exceed its time limit.
const AT_ONCE: usize = 4;
/// A round has converged after this time without a write. It is longer than the interval of the operator's
/// polls. Several such periods with writes may come first.
const QUIET: Duration = Duration::from_secs(12);
const WINDOWS: usize = 12;
const REGRESSIONS: &str = include_str!("regressions.txt");

/// Each test of this module keeps two cores busy, so they run one after the other.
static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

#[tokio::test]
async fn anything_in_any_order_ends_in_the_state_of_a_fresh_apply() {
    let _turn = TURN.lock().await;
    let mut seeds = regressions();
    let asked = number("ANYTHING_SEQUENCES");
    if let Ok(named) = std::env::var("ANYTHING_SEEDS") {
        seeds = named.split(',').map(seed).collect();
    } else if let Some(wanted) = asked {
        seeds.extend((seeds.len()..wanted).map(|_| rand::random::<u64>()));
    }
    let rounds = Mutex::new(seeds.chunks(number("ROUND").unwrap_or(ROUND)).enumerate());
    let report = Mutex::new(Report::default());
    join_all((0..number("PARALLEL").unwrap_or(1)).map(|_| run_rounds(&rounds, &report))).await;
    let report = report.into_inner().unwrap();
    report.print();
    report.assert_sound(asked.is_some());
}

/// A number from an environment variable.
fn number(variable: &str) -> Option<usize> {
    std::env::var(variable).ok().map(|number| number.parse().unwrap())
}

/// Runs rounds, one after another, until none is left. Each has a control plane of its own. Only the first one ends with
/// the deletion of its namespaces, because Kubernetes takes as long for this as for the whole round.
async fn run_rounds<'s>(rounds: &Mutex<impl Iterator<Item = (usize, &'s [u64])>>, report: &Mutex<Report>) {
    let next = || rounds.lock().unwrap().next();
    while let Some((index, seeds)) = next() {
        let operator = operator().await;
        let requests = Requests(operator.installation.control_plane.client());
        let (mut done, namespaces) = Box::pin(round(index, seeds, &operator, &requests)).await;
        if index == 0 {
            let finished = operator.running(delete_all(&requests, &namespaces, seeds[0])).await;
            (done.namespaces, done.finished) = (namespaces.len(), finished);
        }
        let mut report = report.lock().unwrap();
        report.add(done);
        report.print_progress();
    }
}

fn regressions() -> Vec<u64> {
    let lines = REGRESSIONS.lines().map(|line| line.split('#').next().unwrap().trim());
    lines.filter(|line| !line.is_empty()).map(seed).collect()
}

fn seed(text: &str) -> u64 {
    u64::from_str_radix(text.trim(), 16).unwrap()
}

async fn operator() -> Operator {
    let installation = Installation::start(Options { fake_nodes: 3, ..Options::default() }).await.unwrap();
    let requests = Requests(installation.control_plane.client());
    Operator::new(installation, requests).await
}

/// Name of the namespace for the fresh apply of a sequence's spec.
fn fresh_namespace(world: &World) -> String {
    world.namespace.replace("any-", "new-")
}

/// Creates a namespace with the password that generated clusters name. The operator replaces no pod without it.
async fn create_namespace(requests: &Requests, name: &str) {
    let namespace = json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": name } });
    let password =
        json!({ "metadata": { "name": "password" }, "stringData": { "pg": "theUsersOwnPassword" } });
    let secrets = format!("/api/v1/namespaces/{name}/secrets");
    for (at, object) in [("/api/v1/namespaces", namespace), (secrets.as_str(), password)] {
        let (code, answer) = requests.create(at, &object).await;
        assert_eq!(code, 201, "{answer}");
    }
}

/// Creates a cluster as soon as admission answers, which it does not while the operator is started again.
async fn create_cluster(requests: &Requests, namespace: &str, cluster: &Value) -> (u16, Value) {
    let at = format!("/apis/multigres.com/v1alpha1/namespaces/{namespace}/multigresclusters");
    let created = || async {
        let (code, answer) = requests.create(&at, cluster).await;
        (code < 500).then_some((code, answer))
    };
    eventually("admission answers", created).await.unwrap()
}

/// Runs a round. Returns its report, and its remaining namespaces.
async fn round(
    index: usize,
    seeds: &[u64],
    operator: &Operator,
    requests: &Requests,
) -> (Report, Vec<String>) {
    let mut report = Report::default();
    let audit = operator.installation.control_plane.audit_log();
    let (mut laps, marker) = (Laps(Instant::now()), audit.marker().unwrap());
    let name = |number: usize| format!("any-{index:03}-{number:02}");
    let mut worlds: Vec<World> =
        seeds.iter().enumerate().map(|(number, seed)| World::new(*seed, name(number))).collect();
    for world in &mut worlds {
        create_namespace(requests, &world.namespace).await;
        world.create(requests, &mut report.counts).await;
    }
    for _ in 0..STEPS {
        for world in &mut worlds {
            world.step(operator, requests, &mut report.counts).await;
            operator.check().await;
        }
    }
    for (fault, times) in operator.applied() {
        report.counts.add("fault", fault.into(), times);
    }
    let stepped = laps.lap();
    let settled = async {
        let specs = apply_afresh(&mut worlds, requests).await;
        let applied = laps.lap();
        let outcome = until_converged(&worlds, &specs, requests).await;
        let (sequences, rested) = (worlds.len(), laps.lap());
        println!(
            "round {index}: {sequences} sequences; steps {stepped:.0?}, apply {applied:.0?}, rest {rested:.0?}"
        );
        (outcome, remaining_writes(&worlds, operator).await)
    };
    let (outcome, writes) = operator.running(settled).await;
    let deleted = deleted_data(&worlds, &audit.since(marker).unwrap());
    for (world, comparison) in worlds.iter().zip(outcome) {
        let mut wrong = comparison.differences.clone();
        let here = |entry: &&AuditEntry| {
            entry.namespace == world.namespace || entry.namespace == fresh_namespace(world)
        };
        wrong.extend(writes.iter().filter(here).map(|write| format!("written for ever: {write:?}")));
        wrong.extend(deleted.get(&world.namespace).into_iter().flatten().cloned());
        report.take(world, &comparison, &wrong);
    }
    let namespaces: Vec<String> =
        worlds.iter().flat_map(|world| [world.namespace.clone(), fresh_namespace(world)]).collect();
    (report, namespaces)
}

/// Measures consecutive times.
struct Laps(Instant);

impl Laps {
    /// Time since the last call, or since the start.
    fn lap(&mut self) -> Duration {
        std::mem::replace(&mut self.0, Instant::now()).elapsed()
    }
}

/// Applies the spec of each sequence in a fresh namespace. Returns the specs.
async fn apply_afresh(worlds: &mut [World], requests: &Requests) -> Vec<Option<Value>> {
    let applied = worlds.iter_mut().map(|world| apply_one_afresh(world, requests));
    stream::iter(applied).buffered(AT_ONCE).collect().await
}

/// Applies the stored spec of a sequence in a fresh namespace. Returns the spec.
async fn apply_one_afresh(world: &mut World, requests: &Requests) -> Option<Value> {
    let namespace = fresh_namespace(world);
    create_namespace(requests, &namespace).await;
    let spec = world.finish(requests).await?;
    let mut own: Value =
        serde_json::from_str(&spec.to_string().replace(&world.namespace, &namespace)).unwrap();
    // This size is chosen once, at creation, and is stored only if the default is too small.
    if let Some(databases) = own.get_mut("databases").and_then(Value::as_object_mut) {
        databases.entry("backupVolumeSize").or_insert(BACKUP_STORAGE.into());
    }
    let cluster = json!({
        "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresCluster",
        "metadata": { "name": CLUSTER }, "spec": own,
    });
    let (code, answer) = create_cluster(requests, &namespace, &cluster).await;
    world.log.push(format!("applied afresh: {code} {}", answer["message"]));
    Some(spec)
}

/// Waits until all objects are as expected, or until the differences stop getting fewer. Instances that block a rollout
/// are stopped: with fake nodes, their roles are unknown, so the operator may replace no other instance.
async fn until_converged(worlds: &[World], specs: &[Option<Value>], requests: &Requests) -> Vec<Comparison> {
    let (mut fewest, mut progressed) = (usize::MAX, Instant::now());
    let expected: Vec<Vec<Key>> = specs.iter().map(|spec| expected(spec.as_ref())).collect();
    loop {
        let reading = Instant::now();
        let objects = requests.snapshot().await;
        let compared: Vec<Comparison> = worlds
            .iter()
            .zip(&expected)
            .map(|(world, expected)| compare_world(world, expected, &objects))
            .collect();
        let left: usize = compared.iter().map(|comparison| comparison.differences.len()).sum();
        if left < fewest {
            (fewest, progressed) = (left, Instant::now());
        }
        if left == 0 || progressed.elapsed() > PATIENCE {
            return compared;
        }
        let stale = compared.iter().flat_map(|comparison| &comparison.stale_pods);
        join_all(stale.map(|pod| set_running(requests, pod, false))).await;
        // Reading all objects is expensive, so most of the time is left to the controllers.
        sleep((3 * reading.elapsed()).clamp(Duration::from_secs(1), QUIET)).await;
    }
}

/// The expected objects of a spec, except for claims. The StatefulSet controller creates these at any time.
fn expected(spec: Option<&Value>) -> Vec<Key> {
    let names = spec.map(|spec| names(&json!({ "metadata": { "name": CLUSTER }, "spec": spec })));
    names.into_iter().flatten().filter(|(kind, _)| kind != "PersistentVolumeClaim").collect()
}

fn compare_world(world: &World, expected: &[Key], objects: &BTreeMap<String, Objects>) -> Comparison {
    let none = Objects::new();
    let (there, afresh) = (
        objects.get(&world.namespace).unwrap_or(&none),
        objects.get(&fresh_namespace(world)).unwrap_or(&none),
    );
    let there = if world.was_deleted { &without_renewal(there) } else { there };
    let mut comparison =
        compare((&world.namespace, there), (&fresh_namespace(world), afresh), &world.explained);
    // Two empty namespaces would be equal too.
    let missing = expected.iter().filter(|key| !afresh.contains_key(*key));
    comparison
        .differences
        .extend(missing.map(|(kind, name)| format!("{kind} {name} was not made by a fresh apply")));
    comparison
}

/// Writes that still occur after everything has converged.
async fn remaining_writes(worlds: &[World], operator: &Operator) -> Vec<AuditEntry> {
    let audit = operator.installation.control_plane.audit_log();
    let mut writes = Vec::new();
    for _ in 0..WINDOWS {
        let marker: Marker = audit.marker().unwrap();
        // This does not wait for an event. It checks that nothing is written during this time.
        sleep(QUIET).await;
        writes = audit.writes_since(marker, OPERATOR).unwrap();
        writes.retain(|write| {
            worlds
                .iter()
                .any(|world| write.namespace == world.namespace || write.namespace == fresh_namespace(world))
        });
        if writes.is_empty() && !operator.installation.delays_statuses().await {
            break;
        }
    }
    writes
}

/// Deleted volumes and passwords, by namespace, if no spec has ever allowed their deletion.
fn deleted_data(worlds: &[World], entries: &[AuditEntry]) -> BTreeMap<String, Vec<String>> {
    let mut deleted: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let mut bound = BTreeSet::new();
    for entry in entries.iter().filter(|entry| entry.is_write() && entry.code < 300) {
        let claim = (&entry.namespace, &entry.name);
        if entry.resource == "persistentvolumeclaims" && entry.user.ends_with(":persistent-volume-binder") {
            bound.insert(claim);
        }
        if !entry.verb.starts_with("delete") {
            continue;
        }
        let holds_data = match entry.resource.as_str() {
            // The operator replaces a claim that was never bound, if the spec asks for other access modes.
            "persistentvolumeclaims" => entry.name.is_empty() || bound.contains(&claim),
            // Connection Secrets are derived from the password.
            "secrets" => !entry.name.ends_with("-connection") && !is_regenerated(&entry.name),
            _ => false,
        };
        let is_kept =
            worlds.iter().any(|world| world.namespace == entry.namespace && !world.allows_deletion_of_data);
        if holds_data && is_kept {
            let what = format!("{} {} was deleted by {}", entry.resource, entry.name, entry.user);
            deleted.entry(entry.namespace.clone()).or_default().push(what);
        }
    }
    assert!(!bound.is_empty(), "the audit log shows no claim that was bound");
    deleted
}
