//! Tests of an engine with changes that must wait, or must not.

use async_trait::async_trait;
use multigres_crds::resolve;
use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec, Truth};
use multigres_planner::import::STATE;
use serde_json::{Value, from_value, json};

use super::super::*;
use super::repairs::create_instances;
use super::server::Server;
use super::{cluster, dependencies, run_engine};
use crate::build::job::REQUEST;
use crate::components::{Access, Error, Mode, PoolerId, Poolers, Roles, Sql};

async fn settle() {
    tokio::time::sleep(Duration::from_mins(10)).await;
}

/// Changes the spec of an object, and lets the controllers act.
async fn update(server: &Server, resource: &str, name: &str, fields: Value) {
    let mut object = server.get(resource, "shop", name).unwrap();
    json_patch::merge(&mut object["spec"], &fields);
    object["metadata"]["generation"] = json!(object["metadata"]["generation"].as_i64().unwrap() + 1);
    server.create(resource, object);
    settle().await;
}

fn shard_of(cluster: Value) -> MultiShard {
    resolve::shards(&from_value(cluster).unwrap()).next().unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_shard_gets_delete_only_after_retain_has_reached_its_volumes() {
    const POLICY: &str = "persistentVolumeClaimRetentionPolicy";
    let (server, spec) = (Server::default(), shard_of(cluster("shop")).spec);
    server.create("multigresclusters", cluster("shop"));
    let policy = || server.get("multishards", "shop", &spec.names().name()).unwrap()["spec"][POLICY].take();
    run_engine(Engine::new(&Scope::All, dependencies(server.client(), Components::new(Mode::Absent))), async {
        settle().await;
        // No controller of StatefulSets runs, so this owner from an earlier `Delete` stays.
        let set = server.get("statefulsets", "shop", &spec.names().pool(&spec.pools[0].name)).unwrap();
        let set = &set["metadata"];
        let owner =
            json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": set["name"], "uid": set["uid"]});
        let metadata =
            json!({"name": "data", "namespace": "shop", "labels": set["labels"], "ownerReferences": [owner]});
        server.create(
            "persistentvolumeclaims",
            json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata}),
        );
        settle().await;
        let delete = json!({"whenDeleted": "Delete", "whenScaled": "Delete"});
        update(&server, "multigresclusters", "shop", json!({POLICY: delete})).await;
        assert_eq!(policy(), json!({"whenDeleted": "Retain", "whenScaled": "Delete"}));

        let mut claim = server.get("persistentvolumeclaims", "shop", "data").unwrap();
        claim["metadata"]["ownerReferences"] = json!([]);
        server.create("persistentvolumeclaims", claim);
        settle().await;
        assert_eq!(policy(), delete);
    })
    .await;
}

/// A shard that serves, and the state of its import.
struct Importing(Roles, Value);

#[async_trait]
impl Poolers for Importing {
    async fn roles(&self, _: &Access, _: &MultiShardSpec) -> Roles {
        self.0.clone()
    }
}

#[async_trait]
impl Sql for Importing {
    async fn execute(
        &self,
        _: &Access,
        _: &MultiShardSpec,
        statements: String,
    ) -> Result<Option<String>, Error> {
        Ok(Some(if statements == STATE { self.1.to_string() } else { "[]".to_owned() }))
    }

    async fn query(&self, _: &Access, _: &PoolerId, _: String) -> Result<Option<String>, Error> {
        Err(Error::Absent)
    }
}

impl From<Importing> for Components {
    fn from(fake: Importing) -> Self {
        let fake = Arc::new(fake);
        Self { poolers: fake.clone(), sql: fake, ..Self::new(Mode::Simulated) }
    }
}

/// Creates a shard with this `importFrom` that serves.
fn importing(from: &Value) -> (Server, MultiShard, Roles) {
    let (server, mut manifest) = (Server::default(), cluster("shop"));
    manifest["spec"]["databases"]["templates"][0]["spec"]["importFrom"] = from.clone();
    let mut shard = shard_of(manifest);
    shard.spec.pools.truncate(1);
    shard.spec.pools[0].replicas = 3;
    let mut roles = create_instances(&server, &shard, &json!({}));
    roles.serving_writes = Truth::True;
    for member in roles.members.values_mut() {
        member.hidden_fault = None;
    }
    let secret = &shard.spec.password.secret_key_ref;
    let (metadata, data) = (json!({"name": secret.name, "namespace": "shop"}), json!({&secret.key: "b2xk"}));
    server
        .create("secrets", json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data}));
    server.create("multishards", json!(shard));
    (server, shard, roles)
}

#[tokio::test(start_paused = true)]
async fn earlier_data_counts_as_imported_only_for_its_own_request() {
    let from = |source: &str, cutover: bool| json!({"method": "Logical", "secretRef": {"name": source}, "cutover": cutover});
    for (wanted, step, words) in [
        (from("old", true), "Done", "from before this database was created"),
        (from("old", false), "Failed", "not the result of this importFrom"),
        (from("other", true), "Failed", "not the result of this importFrom"),
    ] {
        let (server, shard, roles) = importing(&wanted);
        let record = json!({"from": {"method": "Logical", "secretRef": {"name": "old"}}, "stage": "Imported", "copied": -1});
        let state = json!({"record": record, "hasTables": true, "bytes": 1, "copiedTables": 1});
        run_engine(Engine::new(&Scope::All, dependencies(server.client(), Importing(roles, state))), async {
            settle().await;
            let status =
                server.get("multishards", "shop", &shard.spec.names().name()).unwrap()["status"]["import"]
                    .take();
            assert!(status["step"] == step && status.to_string().contains(words), "{wanted}: {status}");
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_job_of_a_withdrawn_cutover_is_replaced_in_a_pause() {
    let (server, shard, roles) =
        importing(&json!({"method": "Logical", "secretRef": {"name": "old"}, "cutover": true}));
    let from = shard.spec.import_from.as_ref().unwrap().request();
    let record = json!({"from": from, "stage": "CuttingOver", "slot": "slot"});
    let state = json!({"record": record, "hasTables": true, "bytes": 1, "copiedTables": 1});
    let (name, job) = (shard.spec.names().name(), shard.spec.names().import());
    let request = || server.get("jobs", "shop", &job).unwrap()["metadata"]["labels"][REQUEST].take();
    run_engine(Engine::new(&Scope::All, dependencies(server.client(), Importing(roles, state))), async {
        settle().await;
        let cutover = request();
        update(&server, "multishards", &name, json!({"paused": true})).await;
        assert_eq!(request(), cutover);
        update(&server, "multishards", &name, json!({"importFrom": {"cutover": null}})).await;
        assert_ne!(request(), cutover);
    })
    .await;
}
