//! Tests of passwords with an engine whose primaries remember only their verifiers.

use std::collections::BTreeMap;
use std::sync::Mutex;

use async_trait::async_trait;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, DeleteParams};
use multigres_crds::resolve;
use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec, Truth};
use multigres_planner::logins::{ROLES, backlog, is_verifier_of};
use multigres_planner::password::StoredPassword;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::server::Server;
use super::{dependencies, eventually, run_engine};
use crate::components::{Access, Error, Mode, PoolerId, PoolerState, Poolers, Roles, Sql};
use crate::controllers::engine::*;

const NAMESPACE: &str = "multigres";
const ROLE: &str = "app";
const SUPERUSER: &str = "postgres";
/// Keys beside the names of roles: the connection limit of the role, and the limit that the last query has returned.
const LIMIT: &str = "limit";
const READ_LIMIT: &str = "read limit";

/// Primaries that serve, with the verifiers of their roles by the name of the shard and of the role.
#[derive(Clone, Default)]
struct Primaries(Arc<Mutex<BTreeMap<(String, &'static str), String>>>);

impl Primaries {
    fn verifier(&self, shard: &MultiShardSpec, role: &'static str) -> Option<String> {
        self.0.lock().unwrap().get(&(shard.names().name(), role)).cloned()
    }
}

#[async_trait]
impl Poolers for Primaries {
    async fn roles(&self, _: &Access, _: &MultiShardSpec) -> Roles {
        let (primary, members) =
            (Some("primary".to_owned()), [("primary".to_owned(), PoolerState::default())]);
        Roles { primary, members: members.into(), serving_writes: Truth::True, ..Roles::default() }
    }
}

#[async_trait]
impl Sql for Primaries {
    async fn execute(
        &self,
        _: &Access,
        shard: &MultiShardSpec,
        statements: String,
    ) -> Result<Option<String>, Error> {
        if statements == backlog::databases() {
            return Ok(None);
        }
        for role in [ROLE, SUPERUSER] {
            if let Some((_, rest)) = statements.split_once(&format!("alter role \"{role}\" password '")) {
                let verifier = rest.split('\'').next().unwrap().to_owned();
                self.0.lock().unwrap().insert((shard.names().name(), role), verifier);
            }
        }
        if let Some((_, rest)) = statements.split_once("connection limit ") {
            let limit = rest.split(';').next().unwrap().to_owned();
            self.0.lock().unwrap().insert((shard.names().name(), LIMIT), limit);
        }
        if !statements.starts_with(ROLES) {
            return Ok(Some(self.verifier(shard, SUPERUSER).unwrap_or_else(|| "set by hand".to_owned())));
        }
        let limit = self.verifier(shard, LIMIT).unwrap_or_else(|| "-1".to_owned());
        if self.verifier(shard, ROLE).is_some() {
            self.0.lock().unwrap().insert((shard.names().name(), READ_LIMIT), limit.clone());
        }
        let limit: i32 = limit.parse().unwrap();
        let found = |name: &str| {
            json!({
                "name": name, "superuser": false, "login": name == ROLE, "limit": limit, "sessions": 0,
                "verifier": self.verifier(shard, ROLE), "comment": "managed by multigres-operator",
                "memberships": [{"group": "multigres_owner"}],
            })
        };
        let roles = [ROLE, "multigres_owner", "multigres_read_write", "multigres_read_only"];
        Ok(Some(json!(roles.map(found)).to_string()))
    }

    async fn query(&self, _: &Access, _: &PoolerId, _: String) -> Result<Option<String>, Error> {
        Err(Error::Absent)
    }
}

impl From<Primaries> for Components {
    fn from(fake: Primaries) -> Self {
        let fake = Arc::new(fake);
        Self { poolers: fake.clone(), sql: fake, ..Self::new(Mode::Simulated) }
    }
}

/// Creates or updates the shards of a database with a role, and with these table groups of the sharded sample.
fn apply(server: &Server, groups: &[&str]) -> Vec<MultiShard> {
    let mut cluster: Value =
        serde_saphyr::from_str(include_str!("../../../../tests/samples/tablegroups-cluster.yaml")).unwrap();
    cluster["spec"]["databases"]["ownersActAs"] = "Group".into();
    let database = &mut cluster["spec"]["databases"]["templates"][0]["spec"];
    database["roles"] = json!([{"name": ROLE, "access": "owner"}]);
    database["tableGroups"]
        .as_array_mut()
        .unwrap()
        .retain(|group| groups.contains(&group["name"].as_str().unwrap()));
    let shards = resolve::children(&serde_json::from_value(cluster).unwrap()).shards;
    for shard in &shards {
        let mut object = json!(shard);
        if let Some(mut stored) = server.get("multishards", NAMESPACE, &shard.spec.names().name()) {
            stored["spec"] = object["spec"].take();
            stored["metadata"]["generation"] =
                (stored["metadata"]["generation"].as_i64().unwrap() + 1).into();
            object = stored;
        }
        super::certificates::create_certificate_of(server, &shard.spec.cluster, NAMESPACE);
        server.create("multishards", object);
    }
    shards
}

fn password(server: &Server, secret: &str) -> Option<String> {
    let secret: Secret = serde_json::from_value(server.get("secrets", NAMESPACE, secret)?).unwrap();
    StoredPassword::of(Some(&secret), "password").into_password()
}

/// Waits until all shards have published one password of the role that is not `former`, and accept it.
async fn common_password(
    server: &Server,
    primaries: &Primaries,
    shards: &[MultiShard],
    former: &str,
) -> String {
    let of = |shard: &MultiShard| {
        let stored = server.get("multishards", NAMESPACE, &shard.spec.names().name())?;
        let password = password(server, &shard.spec.published_as().role_connection(ROLE))?;
        (stored["status"]["roles"] == json!([ROLE]) && password != former).then_some(password)
    };
    eventually("all shards have published a password", || shards.iter().all(|shard| of(shard).is_some()))
        .await;
    let common = of(&shards[0]).unwrap();
    for shard in shards {
        assert_eq!(of(shard).as_ref(), Some(&common), "{}", shard.spec.shard);
        assert!(
            is_verifier_of(&primaries.verifier(&shard.spec, ROLE).unwrap(), &common),
            "{}",
            shard.spec.shard
        );
    }
    common
}

#[tokio::test]
async fn a_role_has_one_password_on_all_shards() {
    let (server, primaries) = (Server::default(), Primaries::default());
    let engine = Engine::new(&Scope::All, dependencies(server.client(), primaries.clone()));
    let steps = async {
        let shards = apply(&server, &["orders_tg"]);
        let first = common_password(&server, &primaries, &shards, "").await;

        let lead = shards.iter().find(|shard| shard.spec.leads_database()).unwrap();
        let secrets: Api<Secret> = Api::namespaced(server.client(), NAMESPACE);
        secrets
            .delete(&lead.spec.published_as().role_connection(ROLE), &DeleteParams::default())
            .await
            .unwrap();
        let second = common_password(&server, &primaries, &shards, &first).await;

        let shards = apply(&server, &["default", "orders_tg"]);
        assert!(shards[0].spec.leads_database() && shards[0].spec.names().is_default());
        assert_eq!(common_password(&server, &primaries, &shards, "").await, second);
    };
    run_engine(engine, steps).await;
}

#[tokio::test]
async fn a_change_of_a_role_that_is_taken_back_at_once_is_reverted() {
    let (server, primaries) = (Server::default(), Primaries::default());
    let shard = apply(&server, &["default"]).remove(0).spec;
    let engine = Engine::new(&Scope::All, dependencies(server.client(), primaries.clone()));
    let is = |key, value: &str| primaries.verifier(&shard, key).as_deref() == Some(value);
    let steps = async {
        eventually("the role is known to be right", || is(READ_LIMIT, "-1")).await;
        let mut stored = server.get("multishards", NAMESPACE, &shard.names().name()).unwrap();
        stored["spec"]["databaseRecord"]["roles"][0]["connectionLimit"] = 5.into();
        stored["metadata"]["generation"] = 10.into();
        server.create("multishards", stored);
        eventually("the role has a limit", || is(LIMIT, "5")).await;
        apply(&server, &["default"]);
        // The regular check, after ten minutes, would also revert it.
        timeout(Duration::from_mins(2), eventually("it has none", || is(LIMIT, "-1"))).await.unwrap();
    };
    run_engine(engine, steps).await;
}

#[tokio::test(start_paused = true)]
async fn the_roles_in_the_status_are_corrected_after_a_lost_write() {
    let (server, primaries) = (Server::default(), Primaries::default());
    let name = apply(&server, &["default"]).remove(0).spec.names().name();
    let engine = Engine::new(&Scope::All, dependencies(server.client(), primaries));
    let stored = || server.get("multishards", NAMESPACE, &name).unwrap();
    let steps = async {
        for outdated in [json!([ROLE, "removed"]), json!([])] {
            sleep(Duration::from_secs(30)).await;
            let mut shard = stored();
            assert_eq!(shard["status"]["roles"], json!([ROLE]));
            shard["status"]["roles"] = outdated;
            server.create("multishards", shard);
        }
        sleep(Duration::from_secs(30)).await;
        assert_eq!(stored()["status"]["roles"], json!([ROLE]));
    };
    run_engine(engine, steps).await;
}

#[tokio::test]
async fn a_password_of_the_superuser_that_was_set_by_hand_is_reverted() {
    let (server, primaries) = (Server::default(), Primaries::default());
    let shard = apply(&server, &["default"]).remove(0).spec;
    let engine = Engine::new(&Scope::All, dependencies(server.client(), primaries.clone()));
    let verifier = || primaries.verifier(&shard, SUPERUSER);
    run_engine(engine, eventually("the password is set", || verifier().is_some())).await;
    let right = password(&server, &shard.password.secret_key_ref.name).unwrap();
    assert!(is_verifier_of(&verifier().unwrap(), &right));
    let stored = server.get("multishards", NAMESPACE, &shard.names().name()).unwrap();
    assert_eq!(stored["status"]["passwordVersion"], Value::Null, "pods would be replaced");
}

#[tokio::test(start_paused = true)]
async fn the_status_names_what_the_secret_of_a_role_lacks() {
    let (server, primaries) = (Server::default(), Primaries::default());
    let shard = apply(&server, &["default"]).remove(0).spec;
    let stored = || server.get("multishards", NAMESPACE, &shard.names().name()).unwrap();
    let mut edited = stored();
    edited["spec"]["databaseRecord"]["roles"][0]["passwordSecretRef"] =
        json!({"name": "mine", "key": "word"});
    server.create("multishards", edited);
    let save = |key: &str| {
        let metadata = json!({"name": "mine", "namespace": NAMESPACE});
        let data = json!({ key: "c2VjcmV0" });
        server.create(
            "secrets",
            json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data}),
        );
    };
    let says = async |problem: &str| {
        sleep(Duration::from_mins(2)).await;
        let conditions = stored()["status"]["conditions"].to_string().replace('\\', "");
        assert!(conditions.contains(&format!(r#"Role "app": Secret mine {problem}"#)), "{conditions}");
        assert_eq!(primaries.verifier(&shard, ROLE), None);
    };
    let engine = Engine::new(&Scope::All, dependencies(server.client(), primaries.clone()));
    let steps = async {
        says(r#"does not exist. Create it, with the password in key "word"."#).await;
        save("other");
        says(r#"has no password in key "word". Add it."#).await;
        save("word");
        sleep(Duration::from_mins(2)).await;
        assert!(is_verifier_of(&primaries.verifier(&shard, ROLE).unwrap(), "secret"));
    };
    run_engine(engine, steps).await;
}
