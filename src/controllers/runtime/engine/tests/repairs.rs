//! Tests of an engine with a shard whose primary has a full volume.

use async_trait::async_trait;
use multigres_crds::labels::{self, Labels};
use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec, Truth};
use multigres_crds::{names, resolve};
use serde_json::json;

use super::super::*;
use super::server::Server;
use super::{cluster, dependencies, eventually, run_engine};
use crate::topology::{Access, HiddenFault, PoolerState, Role, Roles};

struct Full(Roles);

#[async_trait]
impl Topology for Full {
    async fn roles(&self, _: &Access, _: &MultiShardSpec) -> Roles {
        self.0.clone()
    }
}

/// Creates the pods and a volume of a shard. Returns their roles.
fn create_instances(server: &Server, shard: &MultiShard) -> Roles {
    let (names, pool) = (shard.spec.names(), &shard.spec.pools[0].name);
    let mut own = json!({labels::POOL: pool});
    for (key, value) in &Labels::of_shard(&names).selector() {
        own[key.as_str()] = value.as_str().into();
    }
    let owner = json!({"kind": "StatefulSet", "name": names.pool(pool), "uid": "set", "controller": true});
    let mut roles = Roles { serving_writes: Truth::False, initialized: Truth::True, ..Roles::default() };
    for ordinal in 0..3 {
        let name = names::instance(&names.pool(pool), ordinal);
        let metadata = json!({"name": name, "namespace": "shop", "labels": own, "ownerReferences": [owner]});
        server.create("pods", json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata}));
        let mut member =
            PoolerState { role: Some(Role::Standby), streaming: true, in_cohort: true, ..Default::default() };
        if ordinal == 0 {
            (member.role, member.hidden_fault) = (Some(Role::Primary), Some(HiddenFault::FullVolume));
            roles.primary = Some(name.clone());
        }
        roles.members.insert(name, member);
    }
    let metadata = json!({"name": "data", "namespace": "shop", "labels": own});
    server.create(
        "persistentvolumeclaims",
        json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata}),
    );
    roles
}

/// The new pod would need the Secret to start.
#[tokio::test(start_paused = true)]
async fn a_repair_waits_for_a_missing_password() {
    let server = Server::default();
    let mut shard: MultiShard =
        resolve::shards(&serde_json::from_value(cluster("shop")).unwrap()).next().unwrap();
    shard.spec.pools[0].replicas = 3;
    let roles = create_instances(&server, &shard);
    server.create("multishards", json!(shard));
    let status =
        || server.get("multishards", "shop", &shard.spec.names().name()).unwrap()["status"].to_string();
    run_engine(Engine::new(&Scope::All, dependencies(server.client(), Full(roles))), async {
        tokio::time::sleep(Duration::from_mins(5)).await;
        assert!(status().contains("PasswordMissing"), "{}", status());
        assert_eq!(server.count("pods", "shop"), 3);
        let secret = &shard.spec.password.secret_key_ref;
        let (metadata, data) =
            (json!({"name": secret.name, "namespace": "shop"}), json!({&secret.key: "b2xk"}));
        server.create(
            "secrets",
            json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data}),
        );
        timeout(
            Duration::from_mins(5),
            eventually("the primary is evicted", || server.count("pods", "shop") == 2),
        )
        .await
        .unwrap();
    })
    .await;
}
