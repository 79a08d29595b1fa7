//! Only one replica writes at a time, despite failures of the Lease, the network or the leader.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use kube::Client;
use kube::api::{Api, Patch, PatchParams};
use serde_json::{Value, json};
use testbed::audit::{AuditEntry, Marker};
use testbed::{Network, Options, Proxy};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use crate::installation::{Installation, NAMESPACE, Namespace, OPERATOR, Ports, Replica, eventually};
use crate::samples::{SMALL, converged};

/// The Deployment that the tests edit, so that the operator has to revert it.
pub const EDITED: &str = "small-multiadmin";
/// Time after which a leader that cannot renew its Lease stops writing.
const DEADLINE: Duration = Duration::from_secs(10);
/// Time after which another replica may take over.
const LEASE_DURATION: Duration = Duration::from_secs(15);

/// The holder of the Lease, or an empty string.
pub async fn holder(installation: &Installation) -> String {
    let arguments = ["-n", NAMESPACE, "get", "lease", "multigres-operator", "--ignore-not-found", "-o"];
    let arguments = arguments.into_iter().chain(["jsonpath={.spec.holderIdentity}"]);
    installation.control_plane.kubectl().must(arguments).await.unwrap()
}

/// Edits a Deployment, so that the operator has to revert it.
pub async fn edit(client: &Client, namespace: &str) {
    let deployments: Api<k8s_openapi::api::apps::v1::Deployment> = Api::namespaced(client.clone(), namespace);
    let patch = Patch::Merge(json!({ "spec": { "replicas": 3 } }));
    deployments.patch(EDITED, &PatchParams::default(), &patch).await.unwrap();
}

/// Edits the Deployment until the task is aborted, so that the leader always has something to write.
fn edit_continuously(namespace: &Namespace<'_>) -> JoinHandle<()> {
    let (client, name) = (namespace.client(), namespace.name.clone());
    tokio::spawn(async move {
        loop {
            edit(&client, &name).await;
            sleep(Duration::from_millis(300)).await;
        }
    })
}

/// Waits until the edit is reverted.
pub async fn put_back(namespace: &Namespace<'_>) {
    let is_back = |deployment: &Value| deployment.pointer("/spec/replicas") != Some(&3.into());
    namespace.until("deployment", EDITED, "put back", is_back).await;
}

/// Successful writes of leaders after a marker, by user agent. Writes of the Lease and of webhook configurations do
/// not count, because candidates make them, too.
fn writes_by_leader(installation: &Installation, marker: Marker) -> BTreeMap<String, Vec<AuditEntry>> {
    let mut writers = BTreeMap::<String, Vec<AuditEntry>>::new();
    for entry in installation.control_plane.audit_log().writes_since(marker, OPERATOR).unwrap() {
        let others = entry.resource == "leases" || entry.resource.ends_with("webhookconfigurations");
        if !others && entry.code < 300 {
            writers.entry(entry.user_agent.clone()).or_default().push(entry);
        }
    }
    writers
}

async fn start() -> Installation {
    Installation::start(Options { fake_nodes: 2, ..Options::default() }).await.unwrap()
}

/// Restarts the operator behind a proxy. Returns the proxy, and the holder of the Lease.
async fn lead_through_proxy(installation: &Installation) -> (Proxy, String) {
    installation.end_operator().await.unwrap();
    let proxy = Proxy::start(installation.operator_kubeconfig()).await.unwrap();
    installation.start_operator_with(proxy.kubeconfig()).await.unwrap();
    let leads = || async { Some(holder(installation).await).filter(|holder| !holder.is_empty()) };
    let first = eventually("it leads", leads).await.unwrap();
    (proxy, first)
}

/// A second replica.
struct Standby {
    replica: Replica,
    ports: Ports,
}

impl Standby {
    async fn start(installation: &Installation, kubeconfig: &std::path::Path) -> Self {
        let ports = Ports::free().unwrap();
        let log = installation.control_plane.dir().join("standby.log");
        let replica = installation.start_replica(ports, kubeconfig, log).await.unwrap();
        Self { replica, ports }
    }

    async fn is_ready(&self) -> bool {
        let answer = crate::installation::get(self.ports.ops, "/readyz").await;
        answer.is_ok_and(|answer| answer.starts_with("HTTP/1.1 200"))
    }
}

#[tokio::test]
async fn an_operator_that_lost_its_lease_ends_without_further_writes() {
    let installation = start().await;
    let namespace = installation.namespace("stolen").await;
    namespace.apply(SMALL).await.unwrap();
    converged(&namespace, "small").await;
    let mut leader = installation.take_operator().unwrap();
    let marker = installation.control_plane.audit_log().marker().unwrap();
    let edits = edit_continuously(&namespace);
    let writes = || async { writes_by_leader(&installation, marker).into_values().next() };
    eventually("the leader reverts an edit", writes).await.unwrap();

    let stolen = json!({ "spec": { "holderIdentity": "somebody" } }).to_string();
    let steal = ["-n", NAMESPACE, "patch", "lease", "multigres-operator", "--type=merge", "-p", &stolen];
    installation.control_plane.kubectl().must(steal).await.unwrap();
    let deadline = Timestamp::now() + LEASE_DURATION;
    leader.until_ended().await.unwrap();
    edits.abort();
    assert_eq!(holder(&installation).await, "somebody");
    let logged = std::fs::read_to_string(installation.log()).unwrap();
    assert!(logged.contains("was taken by") && logged.contains("somebody"), "{logged}");
    let mut late = writes().await.unwrap();
    late.retain(|write| write.stage_timestamp.parse::<Timestamp>().unwrap() > deadline);
    assert!(late.is_empty(), "{late:#?}");
}

#[tokio::test]
async fn a_standby_takes_over_if_the_leader_loses_the_api_server() {
    let installation = start().await;
    let namespace = installation.namespace("away").await;
    namespace.apply(SMALL).await.unwrap();
    converged(&namespace, "small").await;
    let (proxy, first) = lead_through_proxy(&installation).await;
    let standby = Standby::start(&installation, installation.operator_kubeconfig()).await;
    assert!(standby.is_ready().await);

    let marker = installation.control_plane.audit_log().marker().unwrap();
    let edits = edit_continuously(&namespace);
    let has_written = || async { writes_by_leader(&installation, marker).into_values().next() };
    eventually("the leader reverts an edit", has_written).await.unwrap();
    let mut leader = installation.take_operator().unwrap();
    proxy.set(Network::Refuse);
    sleep(LEASE_DURATION).await;
    proxy.set(Network::Pass);
    let ended = Instant::now();
    leader.until_ended().await.unwrap();
    assert!(ended.elapsed() < DEADLINE * 3, "{:?}", ended.elapsed());
    let other = || async { Some(holder(&installation).await).filter(|holder| *holder != first) };
    let second = eventually("another leads", other).await.unwrap();
    let writes = || async {
        let identities = writes_by_leader(&installation, marker);
        let wrote = identities.iter().any(|(agent, writes)| agent.contains(&second) && writes.len() > 3);
        wrote.then_some(identities)
    };
    let identities = eventually("the other one writes", writes).await.unwrap();
    edits.abort();

    assert_eq!(identities.len(), 2, "{identities:#?}");
    let times = |identity: &str| {
        let (_, writes) = identities.iter().find(|(agent, _)| agent.contains(identity)).unwrap();
        let mut times: Vec<&str> = writes.iter().map(|write| write.stage_timestamp.as_str()).collect();
        times.sort_unstable();
        times
    };
    let (before, after) = (times(&first), times(&second));
    assert!(before.last().unwrap() < after.first().unwrap(), "two wrote at once: {before:?}, {after:?}");
    println!("{} writes of {first}, then {} of {second}", before.len(), after.len());
    drop(standby.replica);
}

#[tokio::test]
async fn a_standby_leads_and_reverts_an_edit_after_a_network_outage() {
    const BLACK: Duration = Duration::from_mins(1);
    /// Three times the intended limit.
    const BOUND: Duration = Duration::from_secs(90);
    let installation = start().await;
    let namespace = installation.namespace("black").await;
    namespace.apply(SMALL).await.unwrap();
    converged(&namespace, "small").await;
    let (proxy, first) = lead_through_proxy(&installation).await;
    let standby = Standby::start(&installation, proxy.kubeconfig()).await;
    edit(&installation.control_plane.client(), &namespace.name).await;
    put_back(&namespace).await;

    proxy.set(Network::Stall);
    let mut leader = installation.take_operator().unwrap();
    let begun = Instant::now();
    leader.until_ended().await.unwrap();
    assert!(begun.elapsed() < LEASE_DURATION * 3, "the leader: {:?}", begun.elapsed());
    edit(&installation.control_plane.client(), &namespace.name).await;
    let unready = || async { (!standby.is_ready().await).then_some(()) };
    eventually("a candidate that does not see the Lease is not ready", unready).await.unwrap();
    sleep(BLACK.saturating_sub(begun.elapsed())).await;
    proxy.set(Network::Pass);
    let begun = Instant::now();
    let within_bound = async {
        let other = || async { Some(holder(&installation).await).filter(|holder| *holder != first) };
        eventually("the standby leads", other).await.unwrap();
        let led = begun.elapsed();
        put_back(&namespace).await;
        println!("the standby led after {led:?}, and the edit was put back after {:?}", begun.elapsed());
    };
    tokio::time::timeout(BOUND, within_bound).await.expect("the standby is late");
    eventually("it is ready again", || async { standby.is_ready().await.then_some(()) }).await.unwrap();
    drop(standby.replica);
}
