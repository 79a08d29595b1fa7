//! Tests of an engine with broken clusters, in virtual time.

use async_trait::async_trait;
use multigres_crds::resolve;
use multigres_crds::v1alpha1::{MultiShardSpec, Truth};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::server::Server;
use super::{cluster, dependencies, eventually, run_engine};
use crate::components::{Access, Error, EtcdState, Mode, Poolers, Roles, Servers};
use crate::controllers::engine::*;

const MINUTE: Duration = Duration::from_mins(1);

/// A cluster with an external etcd.
fn external(namespace: &str, name: &str, etcd: &str) -> Value {
    let mut cluster = cluster(name);
    cluster["metadata"]["namespace"] = namespace.into();
    let root = format!("/{name}");
    cluster["spec"]["globalTopoServer"] = json!({"rootPath": root, "external": {"address": etcd}});
    cluster
}

/// Topologies that do not answer if their address begins with `silent`.
struct Silent;

impl Silent {
    async fn wait(topology: &Access) {
        if topology.address.starts_with("silent") {
            sleep(Duration::from_secs(10)).await;
        }
    }
}

#[async_trait]
impl Servers for Silent {
    async fn reachable(&self, topology: &Access) -> Truth {
        Self::wait(topology).await;
        Truth::False
    }

    async fn etcd(&self, _: &Access) -> Result<EtcdState, Error> {
        Err(Error::Absent)
    }
}

#[async_trait]
impl Poolers for Silent {
    async fn roles(&self, global: &Access, _: &MultiShardSpec) -> Roles {
        Self::wait(global).await;
        Roles::default()
    }
}

impl From<Silent> for Components {
    fn from(fake: Silent) -> Self {
        let fake = Arc::new(fake);
        Self { servers: fake.clone(), poolers: fake, ..Self::new(Mode::Simulated) }
    }
}

#[tokio::test(start_paused = true)]
async fn a_namespace_with_broken_clusters_delays_no_other() {
    let server = Server::default();
    for number in 0..100 {
        let broken = external("broken", &format!("broken-{number}"), "silent:2379");
        server.create("multigresclusters", broken);
    }
    server.create("multigresclusters", cluster("sound"));
    let engine = Engine::new(&Scope::All, dependencies(server.client(), Silent));
    let sound = || server.get("multigresclusters", "sound", "sound").unwrap();
    let observed = async {
        // At first, all clusters are new. Later, the broken ones are polled.
        for generation in 1..4 {
            let is_reconciled = || sound()["status"]["observedGeneration"] == generation;
            let reconciled = eventually("the sound cluster is reconciled", is_reconciled);
            timeout(Duration::from_secs(5), reconciled).await.unwrap();
            sleep(MINUTE).await;
            let mut edited = sound();
            edited["metadata"]["generation"] = (generation + 1).into();
            server.create("multigresclusters", edited);
        }
    };
    run_engine(engine, observed).await;
}

#[tokio::test(start_paused = true)]
async fn a_missing_secret_is_read_rarely_and_found_soon() {
    let server = Server::default();
    let mut cluster = external("shop", "shop", "etcd:2379");
    cluster["spec"]["globalTopoServer"]["external"]["tls"] =
        json!({"clientCertSecretRef": {"name": "client"}});
    server.create("multigresclusters", cluster.clone());
    let shard = resolve::children(&serde_json::from_value(cluster).unwrap()).shards.remove(0);
    let shard = shard.metadata.name.unwrap();
    let is_missing = || {
        let shard = server.get("multishards", "shop", &shard).unwrap_or_default();
        shard["status"].to_string().contains("Secret client does not exist")
    };
    let engine = Engine::new(&Scope::All, dependencies(server.client(), Components::new(Mode::Absent)));
    let observed = async {
        eventually("the shard reports it", is_missing).await;
        sleep(MINUTE).await;
        let reads = || server.reads("secrets", "shop", "client");
        let before = reads();
        sleep(5 * MINUTE).await;
        // The cluster and its shard look for the Secret every ten seconds.
        let each_minute = (reads() - before) / 5;
        assert!((1..=15).contains(&each_minute), "{each_minute} reads per minute");
        let metadata = json!({"name": "client", "namespace": "shop"});
        let data = json!({"tls.crt": "YQ==", "tls.key": "YQ=="});
        server.create("secrets", json!({"metadata": metadata, "data": data}));
        let found = eventually("the shard finds it", || !is_missing());
        timeout(Duration::from_secs(15), found).await.unwrap();
    };
    run_engine(engine, observed).await;
}
