//! Runs the real controllers with a simulated API server, from the watches to the writes.

use std::time::Instant;

use serde_json::{Value, json};

use self::server::Server;
use super::*;
use crate::components::Mode;

mod broken;
mod certificates;
mod ending;
mod events;
mod foreign;
mod instances;
mod logins;
mod new_objects;
mod nodes;
mod obstacles;
mod pod_monitors;
mod repairs;
mod server;
mod topology;
mod waiting;

/// Number of clusters, unless `CLUSTERS` sets another one. `make soak ONLY=memory` uses 2,000.
const CLUSTERS: usize = 300;
/// Number of clusters that exist at the same time.
const AT_ONCE: usize = 100;
const PATIENCE: Duration = Duration::from_mins(10);

/// A cluster that uses every kind of object.
fn cluster(name: &str) -> Value {
    let text = include_str!("../../../tests/samples/two-cells.yaml");
    let mut cluster: Value = serde_saphyr::from_str(text).unwrap();
    cluster["metadata"] = json!({"name": name, "namespace": name});
    cluster["spec"]["cells"]["templates"].as_array_mut().unwrap().truncate(1);
    let pools = &mut cluster["spec"]["databases"]["templates"][0]["spec"]["pools"];
    pools.as_array_mut().unwrap().truncate(1);
    cluster
}

fn dependencies(client: Client, topology: impl Into<Components>) -> Dependencies {
    Dependencies {
        client: client.clone(),
        watches: client,
        fence: Fence::for_tests().0,
        environment: Environment::default(),
        components: topology.into(),
        server_clock: ServerClock::default(),
        metrics: Arc::new(Metrics::new()),
        cluster_index: Arc::default(),
    }
}

async fn eventually(what: &str, holds: impl Fn() -> bool) {
    let started = Instant::now();
    while !holds() {
        assert!(started.elapsed() < PATIENCE, "waited in vain: {what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Runs an engine until `observed` ends.
async fn run_engine(engine: Engine, observed: impl Future<Output = ()>) {
    let (elected, finish) = (CancellationToken::new(), CancellationToken::new());
    elected.cancel();
    let running = tokio::spawn(engine.run(elected, finish.clone()));
    observed.await;
    finish.cancel();
    running.await.unwrap().unwrap();
}

/// Creates and deletes many clusters. Each is deleted while the controllers are working on it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_remembered_of_deleted_clusters() {
    let server = Server::default();
    let dependencies = dependencies(server.client(), Components::new(Mode::Absent));
    let metrics = dependencies.metrics.clone();
    let engine = Engine::new(&Scope::All, dependencies);
    let caches = engine.caches();
    let (elected, shutdown) = (CancellationToken::new(), CancellationToken::new());
    elected.cancel();
    let running = tokio::spawn(engine.run(elected, shutdown.clone()));
    let mut most = std::collections::BTreeMap::new();
    let clusters = std::env::var("CLUSTERS").map_or(CLUSTERS, |count| count.parse().unwrap());
    for wave in 0..clusters / AT_ONCE {
        let names: Vec<String> = (0..AT_ONCE).map(|number| format!("c{wave}-{number}")).collect();
        for name in &names {
            server.create("multigresclusters", cluster(name));
        }
        // The StatefulSet of the shard is the last object that is created for a cluster.
        let is_made = |name: &String| server.count("statefulsets", name) >= 3;
        eventually("all clusters are made", || names.iter().all(is_made)).await;
        for (memory, count) in metrics.memories().counts() {
            let known: &mut usize = most.entry(memory).or_default();
            *known = count.max(*known);
        }
        for name in &names {
            server.delete_namespace(name);
        }
    }
    let left = || metrics.memories().counts().into_iter().filter(|(_, count)| *count > 0).collect::<Vec<_>>();
    eventually("nothing is remembered", || left().is_empty() || running.is_finished()).await;
    assert_eq!(left(), []);
    let stores = &caches.stores;
    assert!(stores.clusters.state().is_empty() && stores.shards.state().is_empty());
    assert!(stores.cells.state().is_empty() && stores.orch.state().is_empty());
    // The memories must not have been empty all the time.
    for memory in ["objects", "statuses", "verified", "clusters", "shards", "neighbourhood"] {
        assert!(most[memory] >= AT_ONCE / 2, "{memory}: {most:?}");
    }
    shutdown.cancel();
    running.await.unwrap().unwrap();
}
