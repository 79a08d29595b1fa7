//! Tests of an engine with a shard whose primary has failed.

use async_trait::async_trait;
use multigres_crds::labels::{self, Labels};
use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec, Truth};
use multigres_crds::{names, resolve};
use serde_json::{Value, json};

use super::super::*;
use super::server::{PROTECTED, Server};
use super::{cluster, dependencies, eventually, run_engine};
use crate::components::{Access, HiddenFault, Mode, PoolerState, Poolers, Role, Roles};

/// A shard whose roles never change.
pub struct Fixed(pub Roles);

#[async_trait]
impl Poolers for Fixed {
    async fn roles(&self, _: &Access, _: &MultiShardSpec) -> Roles {
        self.0.clone()
    }
}

impl From<Fixed> for Components {
    fn from(fake: Fixed) -> Self {
        let fake = Arc::new(fake);
        Self { poolers: fake, ..Self::new(Mode::Simulated) }
    }
}

/// Creates the pods and a volume of a shard. Returns their roles.
pub fn create_instances(server: &Server, shard: &MultiShard, status: &Value) -> Roles {
    super::certificates::create_certificate(server);
    let (names, pool) = (shard.spec.names(), &shard.spec.pools[0].name);
    let mut own = json!({labels::POOL: pool});
    for (key, value) in &Labels::of_shard(&names).selector() {
        own[key.as_str()] = value.as_str().into();
    }
    own[labels::POOLER_ROLE] = "true".into();
    let owner = json!({"kind": "StatefulSet", "name": names.pool(pool), "uid": "set", "controller": true});
    let mut roles = Roles { serving_writes: Truth::False, initialized: Truth::True, ..Roles::default() };
    for ordinal in 0..3 {
        let name = names::instance(&names.pool(pool), ordinal);
        let metadata = json!({"name": name, "namespace": "shop", "labels": own, "ownerReferences": [owner]});
        server.create(
            "pods",
            json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "status": status}),
        );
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
    let roles = create_instances(&server, &shard, &json!({}));
    server.create("multishards", json!(shard));
    let status =
        || server.get("multishards", "shop", &shard.spec.names().name()).unwrap()["status"].to_string();
    run_engine(Engine::new(&Scope::All, dependencies(server.client(), Fixed(roles))), async {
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

#[tokio::test(start_paused = true)]
async fn no_budget_keeps_a_deadlocked_pod_of_a_shard_without_a_primary() {
    let server = Server::default();
    let mut shard: MultiShard =
        resolve::shards(&serde_json::from_value(cluster("shop")).unwrap()).next().unwrap();
    shard.spec.pools.truncate(1);
    shard.spec.pools[0].replicas = 3;
    let mut roles = create_instances(&server, &shard, &json!({"reason": PROTECTED}));
    let deadlocked = roles.primary.take().unwrap();
    roles.members.insert(deadlocked.clone(), PoolerState { is_locked_up: true, ..Default::default() });
    let secret = &shard.spec.password.secret_key_ref;
    let (metadata, data) = (json!({"name": secret.name, "namespace": "shop"}), json!({&secret.key: "b2xk"}));
    server
        .create("secrets", json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data}));
    server.create("multishards", json!(shard));
    run_engine(Engine::new(&Scope::All, dependencies(server.client(), Fixed(roles))), async {
        tokio::time::sleep(Duration::from_mins(2)).await;
        assert_eq!((server.get("pods", "shop", &deadlocked), server.count("pods", "shop")), (None, 2));
        assert_eq!(server.graces(), [Some(1); 2], "the refused eviction, and the deletion");
    })
    .await;
}
