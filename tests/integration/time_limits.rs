//! Evictions that hang or are refused. The operator's engine requests them, based on a simulated topology.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ListParams};
use kube::{Client, ResourceExt};
use multigres_operator::client::evict;
use multigres_operator::{leader_election, signal};
use serde_json::{Value, json};
use testbed::{Answer, Options, ProcessGroup, Proxy};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::engine::{Joined, Leader, config, converged_alone, run_engine};
use crate::installation::{Installation, Namespace, OPERATOR, PATIENCE, eventually};
use crate::leadership::holder;

/// Environment variables for [`leads_until_sigterm`]: its kubeconfig, one with all permissions, and the namespace
/// of the cluster.
const PROCESS: [&str; 3] = ["ENGINE_KUBECONFIG", "ENGINE_ADMIN_KUBECONFIG", "ENGINE_NAMESPACE"];

/// Runs the engine in a process of its own, so that another test can send it a signal.
#[tokio::test]
#[ignore = "a process that another test starts"]
async fn leads_until_sigterm() {
    let [kubeconfig, admin, namespace] = PROCESS.map(|variable| std::env::var(variable).unwrap());
    let shutdown = CancellationToken::new();
    let asked = signal::termination().unwrap();
    let token = shutdown.clone();
    tokio::spawn(async move {
        asked.await;
        token.cancel();
    });
    let client = Client::try_from(config(admin.as_ref()).await).unwrap();
    let topology = Joined { client, namespace };
    run_engine(kubeconfig.as_ref(), topology, leader_election::identity(), shutdown).await.unwrap();
}

/// Changes the pod template of every instance.
async fn roll(namespace: &Namespace<'_>, restarted_at: &str) {
    let patch = json!({ "spec": { "restartedAt": restarted_at } });
    namespace.must(&["patch", "multigrescluster", "small", "--type=merge", "-p", &patch.to_string()]).await;
}

async fn start() -> Installation {
    Installation::start(Options { fake_nodes: 3, ..Options::default() }).await.unwrap()
}

#[tokio::test]
async fn an_eviction_ends_before_the_lease_after_a_sigterm() {
    let installation = start().await;
    let namespace = converged_alone(&installation, "evictions").await;
    let proxy = Proxy::start(installation.operator_kubeconfig()).await.unwrap();
    let log = installation.control_plane.dir().join("engine.log");
    let admin = installation.control_plane.kubeconfig();
    let mut engine = Command::new(std::env::current_exe().unwrap());
    engine.args(["--exact", "time_limits::leads_until_sigterm", "--ignored", "--nocapture"]);
    engine.envs(PROCESS.into_iter().zip([proxy.kubeconfig(), admin, Path::new(&namespace.name)]));
    let mut process = ProcessGroup::new(None).unwrap();
    process.spawn("engine", engine, log.clone()).unwrap();
    let leads = || async { Some(holder(&installation).await).filter(|holder| !holder.is_empty()) };
    let identity = eventually("the engine leads", leads).await.unwrap();
    let marker = installation.control_plane.audit_log().marker().unwrap();
    let eviction = proxy.inject_times(1, Answer::Stall, testbed::Request::is_eviction);
    roll(&namespace, "2026-01-02T03:04:05Z").await;
    tokio::time::timeout(PATIENCE, eviction.hit(1)).await.expect("no eviction");
    let pid = process.pids()[0];
    assert!(Command::new("kill").args(["-TERM", &pid.to_string()]).status().unwrap().success());
    // The eviction ends within its limit of 20 s, and the Lease is renewed in the meantime.
    let begun = Instant::now();
    let renewed = |entry: &testbed::audit::AuditEntry| {
        entry.resource == "leases" && entry.verb == "update" && entry.user_agent.contains(&identity)
    };
    let marker_of_shutdown = installation.control_plane.audit_log().marker().unwrap();
    while begun.elapsed() < Duration::from_secs(7) {
        assert_eq!(holder(&installation).await, identity);
        sleep(Duration::from_millis(500)).await;
    }
    let entries = installation.control_plane.audit_log().since(marker_of_shutdown).unwrap();
    assert!(entries.iter().any(renewed), "the Lease is not renewed: {entries:#?}");
    eviction.release();
    tokio::time::timeout(PATIENCE, process.first_end()).await.expect("the engine does not end");
    let logged = std::fs::read_to_string(log).unwrap();
    assert!(logged.contains("1 passed"), "{logged}");
    assert_eq!(holder(&installation).await, "");
    let entries = installation.control_plane.audit_log().since(marker).unwrap();
    let last = |wanted: &dyn Fn(&testbed::audit::AuditEntry) -> bool| {
        let times = entries.iter().filter(|entry| wanted(entry)).map(|entry| entry.stage_timestamp.as_str());
        times.max().map(str::to_owned)
    };
    let evicted = last(&|entry| entry.subresource == "eviction" && entry.code < 300);
    let given_up = last(&renewed);
    assert!(evicted.is_some() && evicted < given_up, "{evicted:?}, {given_up:?}");
    let wrote = last(&|entry| entry.is_write() && entry.user == OPERATOR && entry.resource != "leases");
    assert!(wrote < given_up, "it wrote at {wrote:?} without the Lease, given up at {given_up:?}");
}

/// A new pod with the name of the evicted one must not be evicted, because its uid differs.
async fn evicts_only_the_same_uid(installation: &Installation, namespace: &Namespace<'_>) {
    let pods = Api::<Pod>::namespaced(installation.control_plane.client(), &namespace.name);
    // No disruption budget covers a gateway.
    let gateways = ListParams::default().labels("multigres.com/component=multigateway");
    let gateway = pods.list(&gateways).await.unwrap().items[0].name_any();
    let refused = evict(&pods, &gateway, "00000000-0000-0000-0000-000000000000", None).await.unwrap_err();
    assert!(matches!(&refused, kube::Error::Api(status) if status.code == 409), "{refused}");
}

#[tokio::test]
async fn a_refused_eviction_is_reported_and_blocks_nothing_else() {
    /// Three times the intended limit.
    const BOUND: Duration = Duration::from_secs(15);
    let installation = start().await;
    let namespace = converged_alone(&installation, "evictions").await;
    evicts_only_the_same_uid(&installation, &namespace).await;
    let proxy = Proxy::start(installation.operator_kubeconfig()).await.unwrap();
    let leader = Leader::start(&installation, &namespace, proxy.kubeconfig()).await;
    // The API server responds like this if a disruption budget does not allow an eviction.
    let refused = proxy.inject(Answer::TooManyRequests(10), testbed::Request::is_eviction);
    roll(&namespace, "2026-01-02T03:04:05Z").await;
    tokio::time::timeout(crate::installation::PATIENCE, refused.hit(1)).await.expect("no eviction");
    let shard = namespace.must(&["get", "multishards", "-o", "jsonpath={.items[0].metadata.name}"]).await;
    let awaits = |shard: &Value| {
        let conditions = shard["status"]["conditions"].as_array().into_iter().flatten();
        conditions.into_iter().any(|condition| condition["reason"] == "AwaitingDisruptionBudget")
    };
    let begun = Instant::now();
    namespace.until("multishard", &shard, "awaits its budget", awaits).await;
    assert!(begun.elapsed() < BOUND, "{:?}", begun.elapsed());

    // The shard is still reconciled, and each reconciliation tries the eviction again.
    let hits = refused.hits();
    roll(&namespace, "2026-01-02T03:04:06Z").await;
    let set = namespace.must(&["get", "statefulsets", "-l", "multigres.com/pool", "-o", "name"]).await;
    let set = set.lines().next().unwrap().trim_start_matches("statefulset.apps/").to_owned();
    let applied = |set: &Value| set["spec"]["template"].to_string().contains("2026-01-02T03:04:06Z");
    let begun = Instant::now();
    namespace.until("statefulset", &set, "the edit is applied", applied).await;
    assert!(begun.elapsed() < BOUND, "{:?}", begun.elapsed());
    let again = || async { (refused.hits() > hits).then_some(()) };
    eventually("it is asked for again", again).await.unwrap();
    // The audit log contains only evictions that the proxy has let pass.
    let marker = installation.control_plane.audit_log().marker().unwrap();
    drop(refused);
    let evicted = || async {
        let entries = installation.control_plane.audit_log().writes_since(marker, OPERATOR).unwrap();
        entries.iter().any(|entry| entry.subresource == "eviction" && entry.code < 300).then_some(())
    };
    eventually("the eviction is made once it is allowed", evicted).await.unwrap();
    leader.end().await;
}
