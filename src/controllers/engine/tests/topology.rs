//! Tests of an engine with a scripted topology.

use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;

use async_trait::async_trait;
use multigres_crds::v1alpha1::{MultiCellSpec, MultiShard, MultiShardSpec, MultiShardStatus, Truth};
use multigres_crds::{labels, resolve};
use multigres_planner::logins::{backlog, is_verifier_of};
use postgres_protocol::password::scram_sha_256;
use serde_json::{Value, json};

use super::certificates::create_certificate;
use super::server::Server;
use super::{cluster, dependencies, eventually, run_engine};
use crate::apply::MANAGER;
use crate::build::secrets;
use crate::components::{
    Access, Error, EtcdState, Mode, PoolerId, PoolerState, Poolers, RecordWrite, Records, Roles, Servers, Sql,
};
use crate::controllers::child::finalizer::FINALIZER;
use crate::controllers::engine::*;

/// Runs an engine until a condition holds.
async fn run_until(server: &Server, topology: impl Into<Components>, what: &str, holds: impl Fn() -> bool) {
    let engine = Engine::new(&Scope::All, dependencies(server.client(), topology));
    run_engine(engine, eventually(what, holds)).await;
}

/// The roles of a shard whose primary serves.
fn led() -> Roles {
    let primary = Some("primary".to_owned());
    Roles { primary, serving_writes: Truth::True, ..Roles::default() }
}

/// A primary that serves, and whose superuser has this password.
struct Serving(&'static str);

#[async_trait]
impl Poolers for Serving {
    async fn roles(&self, _: &Access, _: &MultiShardSpec) -> Roles {
        led()
    }
}

#[async_trait]
impl Sql for Serving {
    async fn execute(
        &self,
        _: &Access,
        _: &MultiShardSpec,
        statements: String,
    ) -> Result<Option<String>, Error> {
        Ok((statements != backlog::databases()).then(|| scram_sha_256(self.0.as_bytes())))
    }

    async fn query(&self, _: &Access, _: &PoolerId, _: String) -> Result<Option<String>, Error> {
        Err(Error::Absent)
    }
}

impl From<Serving> for Components {
    fn from(fake: Serving) -> Self {
        let fake = Arc::new(fake);
        Self { poolers: fake.clone(), sql: fake, ..Self::new(Mode::Simulated) }
    }
}

/// Creates a shard with data, a primary, and a connection Secret with the password `old`, but without its password
/// Secret.
fn create_shard_without_password(server: &Server) -> MultiShard {
    let cluster = serde_json::from_value(cluster("shop")).unwrap();
    let mut shard = resolve::children(&cluster).shards.remove(0);
    shard.status = Some(MultiShardStatus { serving_writes: Truth::True, ..MultiShardStatus::default() });
    create_certificate(server);
    server.create("multishards", json!(shard));
    server.create(
        "persistentvolumeclaims",
        json!({"metadata": {"name": "data", "namespace": "shop", "labels": {
            labels::CLUSTER: shard.spec.cluster, labels::DATABASE: shard.spec.database,
        }}}),
    );
    let record = shard.spec.database_record.as_ref().unwrap();
    let mut connection = secrets::connection(&shard, record, Some("old"), None).into_body();
    connection["metadata"]["managedFields"] = json!([{
        "manager": MANAGER, "operation": "Apply", "fieldsType": "FieldsV1",
        "fieldsV1": {"f:data": {"f:password": {}}},
    }]);
    server.create("secrets", connection);
    shard
}

#[tokio::test]
async fn a_lost_password_is_restored_only_if_postgresql_accepts_it() {
    for (accepted, restored) in [("old", Some(json!("b2xk"))), ("new", None)] {
        let server = Server::default();
        let shard = create_shard_without_password(&server);
        let reference = &shard.spec.password.secret_key_ref;
        let password =
            || Some(server.get("secrets", "shop", &reference.name)?["data"][&reference.key].clone());
        let name = shard.metadata.name.as_deref().unwrap();
        let status = || server.get("multishards", "shop", name).unwrap()["status"].to_string();
        let is_judged = || password().is_some() || status().contains("PasswordMissing");
        run_until(&server, Serving(accepted), "the password is judged", is_judged).await;
        assert_eq!(password(), restored, "PostgreSQL has the password {accepted}");
    }
}

/// A primary that serves and has no roles yet, with the statements that it got.
#[derive(Clone, Default)]
struct WithoutRoles(Arc<Mutex<Vec<String>>>);

#[async_trait]
impl Poolers for WithoutRoles {
    async fn roles(&self, _: &Access, _: &MultiShardSpec) -> Roles {
        led()
    }
}

#[async_trait]
impl Sql for WithoutRoles {
    async fn execute(
        &self,
        _: &Access,
        _: &MultiShardSpec,
        statements: String,
    ) -> Result<Option<String>, Error> {
        self.0.lock().unwrap().push(statements);
        Ok(Some("[]".to_owned()))
    }

    async fn query(&self, _: &Access, _: &PoolerId, _: String) -> Result<Option<String>, Error> {
        Err(Error::Absent)
    }
}

impl From<WithoutRoles> for Components {
    fn from(fake: WithoutRoles) -> Self {
        let fake = Arc::new(fake);
        Self { poolers: fake.clone(), sql: fake, ..Self::new(Mode::Simulated) }
    }
}

#[tokio::test]
async fn the_exporter_gets_a_role_with_the_password_of_its_secret() {
    let server = Server::default();
    let mut cluster = cluster("shop");
    cluster["spec"]["databases"]["templates"][0]["spec"]["postgresExporter"] = json!({"enabled": true});
    let shard = resolve::children(&serde_json::from_value(cluster).unwrap()).shards.remove(0);
    create_certificate(&server);
    server.create("multishards", json!(shard));
    let primary = WithoutRoles::default();
    let created = || {
        let statements = primary.0.lock().unwrap();
        statements.iter().find(|statement| statement.contains("grant pg_monitor")).cloned()
    };
    run_until(&server, primary.clone(), "the role is created", || created().is_some()).await;
    let secret = server.get("secrets", "shop", &shard.spec.names().monitor()).unwrap();
    let secret: Secret = serde_json::from_value(secret).unwrap();
    let password = String::from_utf8(secret.data.unwrap()["password"].0.clone()).unwrap();
    let created = created().unwrap();
    let verifier = created.split('\'').find(|part| part.starts_with("SCRAM-SHA-256$")).unwrap();
    assert!(is_verifier_of(verifier, &password), "{created}");
}

/// An etcd that has reached its quota. It still answers reads.
struct Full;

#[async_trait]
impl Servers for Full {
    async fn reachable(&self, _: &Access) -> Truth {
        Truth::True
    }

    async fn etcd(&self, _: &Access) -> Result<EtcdState, Error> {
        Ok(EtcdState { out_of_space: true, ..EtcdState::default() })
    }
}

impl From<Full> for Components {
    fn from(fake: Full) -> Self {
        let fake = Arc::new(fake);
        Self { servers: fake, ..Self::new(Mode::Simulated) }
    }
}

/// A cluster with an external topology.
fn external_cluster() -> Value {
    let mut cluster = cluster("shop");
    cluster["spec"]["globalTopoServer"] = json!({"rootPath": "/shop", "external": {"address": "etcd:2379"}});
    cluster
}

#[tokio::test]
async fn an_external_etcd_that_is_out_of_space_is_reported() {
    let server = Server::default();
    server.create("multigresclusters", external_cluster());
    let status = || server.get("multigresclusters", "shop", "shop").unwrap()["status"].clone();
    let is_reported = || status().to_string().contains("TopologyOutOfSpace");
    run_until(&server, Full, "the cluster reports it", is_reported).await;
    assert_eq!(status()["globalTopoServer"]["etcd"]["available"], "False");
}

/// Two cells were removed from the spec. One of them still has an instance.
#[tokio::test]
async fn a_removed_cell_is_kept_while_it_has_instances() {
    let server = Server::default();
    let mut cluster = external_cluster();
    server.create("multigresclusters", cluster.clone());
    let uid = server.get("multigresclusters", "shop", "shop").unwrap()["metadata"]["uid"].clone();
    cluster["spec"]["cells"]["templates"] = json!([{"name": "a"}, {"name": "b"}]);
    let before = resolve::children(&serde_json::from_value(cluster).unwrap());
    for cell in &before.cells {
        let mut cell = json!(cell);
        cell["metadata"]["finalizers"] = json!([FINALIZER]);
        cell["metadata"]["ownerReferences"] = json!([{
            "apiVersion": "multigres.com/v1alpha1", "kind": "MultigresCluster", "name": "shop", "uid": uid,
            "controller": true,
        }]);
        server.create("multicells", cell);
    }
    let labels = json!({labels::CLUSTER: "shop", labels::CELL: "a"});
    server.create("pods", json!({"metadata": {"name": "instance", "namespace": "shop", "labels": labels}}));
    let is_there = |name: &str| server.get("multicells", "shop", name).is_some();
    assert!(is_there("shop-a") && is_there("shop-b"));
    run_until(&server, Components::new(Mode::Absent), "the other cell is deleted", || !is_there("shop-b"))
        .await;
    assert!(is_there("shop-a"));
}

/// A topology with the pooler of a removed instance, until it is deregistered. The pooler answers only TLS.
struct Leaving(Arc<AtomicBool>);

#[async_trait]
impl Records for Leaving {
    async fn check_root(&self, _: &Access) -> Result<(), Error> {
        Err(Error::Absent)
    }

    async fn claim_root(&self, _: &Access) -> Result<(), Error> {
        Err(Error::Absent)
    }

    async fn ensure_cell(&self, _: &Access, _: &MultiCellSpec) -> Result<RecordWrite, Error> {
        Err(Error::Absent)
    }

    async fn remove_cell(&self, _: &Access, _: &MultiCellSpec) -> Result<(), Error> {
        let is_deregistered = self.0.load(SeqCst);
        assert!(is_deregistered, "nobody would find the pooler any more");
        Ok(())
    }
}

#[async_trait]
impl Poolers for Leaving {
    async fn roles(&self, access: &Access, _: &MultiShardSpec) -> Roles {
        let mut roles = Roles::default();
        if access.components.is_some() && !self.0.load(SeqCst) {
            let id = PoolerId { cell: "us-east-1".to_owned(), ..PoolerId::default() };
            roles.members.insert("instance".to_owned(), PoolerState { id, ..PoolerState::default() });
        }
        roles
    }
}

impl From<Leaving> for Components {
    fn from(fake: Leaving) -> Self {
        let fake = Arc::new(fake);
        Self { records: fake.clone(), poolers: fake, ..Self::new(Mode::Simulated) }
    }
}

#[tokio::test]
async fn the_topology_record_of_a_cell_is_kept_while_it_has_poolers() {
    let server = Server::default();
    create_certificate(&server);
    let mut cluster = external_cluster();
    cluster["spec"]["tls"] = json!({"internal": true});
    let mut children = resolve::children(&serde_json::from_value(cluster).unwrap());
    server.create("multishards", json!(children.shards.remove(0)));
    let mut cell = json!(children.cells.remove(0));
    cell["metadata"]["finalizers"] = json!([FINALIZER]);
    cell["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z".into();
    server.create("multicells", cell);
    let cell = || server.get("multicells", "shop", "shop-us-east-1").unwrap();
    let is_deregistered = Arc::new(AtomicBool::new(false));
    let is_released = || {
        let cell = cell();
        if cell["status"].to_string().contains("pod instance is still registered in cell us-east-1") {
            is_deregistered.store(true, SeqCst);
        }
        cell["metadata"]["finalizers"] == json!([])
    };
    run_until(&server, Leaving(is_deregistered.clone()), "the finalizer is removed", is_released).await;
    assert!(is_deregistered.load(SeqCst), "the deletion did not wait");
}
