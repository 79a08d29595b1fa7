//! Tests of an engine with a healthy shard whose nodes change. The tests play the scheduler.

use multigres_crds::labels::Labels;
use multigres_crds::v1alpha1::{DEPENDS_ON_ONE_NODE, MultiShard, Truth};
use multigres_crds::{labels, names, resolve};
use serde_json::{Value, json};
use tokio::time::{advance, sleep};

use super::super::*;
use super::repairs::{Fixed, create_instances};
use super::server::Server;
use super::{dependencies, run_engine};
use crate::build::data_claim_name;
use crate::components::Roles;

const HOSTNAME: &str = "kubernetes.io/hostname";
const CLAIMS: &str = "persistentvolumeclaims";
/// Time for many passes.
const LONG: Duration = Duration::from_mins(5);

/// A shard of the short form with three instances. The first is the primary.
struct Shard {
    server: Server,
    child: MultiShard,
    roles: Roles,
}

impl Shard {
    /// `nodes` has a letter for the node of each instance.
    fn on(nodes: &str, are_volumes_local: bool, replaces: bool) -> Self {
        let database = json!({"name": "app", "spec": {"instances": 3, "storage": "1Gi", "replaceLostInstances": replaces}});
        let backup = json!({"filesystem": {"server": true, "volumeClaimTemplate": {
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}},
        }}});
        let spec = json!({"backup": backup, "databases": {"templates": [database]}});
        let cluster = json!({"metadata": {"name": "shop", "namespace": "shop"}, "spec": spec});
        let shard = resolve::shards(&serde_json::from_value(cluster).unwrap()).next().unwrap();
        let server = Server::default();
        let mut roles = create_instances(&server, &shard, &json!({}));
        roles.serving_writes = Truth::True;
        roles.members.values_mut().for_each(|member| member.hidden_fault = None);
        let secret = &shard.spec.password.secret_key_ref;
        let metadata = json!({"name": secret.name, "namespace": "shop"});
        server.create(
            "secrets",
            json!({"kind": "Secret", "metadata": metadata, "data": {&secret.key: "b2xk"}}),
        );
        server.create("multishards", json!(shard));
        let this = Self { server, child: shard, roles };
        for (ordinal, node) in (0..).zip(nodes.chars()) {
            let node = node.to_string();
            this.add_node(&node, 110);
            this.bind(&data_claim_name(&this.pod(ordinal)), are_volumes_local.then_some(&node));
            this.schedule(ordinal, Some(&node));
        }
        this
    }

    fn pod(&self, ordinal: i32) -> String {
        names::instance(&self.set(), ordinal)
    }

    fn set(&self) -> String {
        self.child.spec.names().pool(&self.child.spec.pools[0].name)
    }

    fn add_node(&self, name: &str, pods: u8) {
        let status = json!({"conditions": [{"type": "Ready", "status": "True"}], "allocatable": {"pods": pods.to_string()}});
        self.server.create(
            "nodes",
            json!({"metadata": {"name": name, "labels": {HOSTNAME: name}}, "status": status}),
        );
    }

    /// Gives a claim a volume, which only `node` can use.
    fn bind(&self, claim: &str, node: Option<&str>) {
        let term =
            |node| json!({"matchExpressions": [{"key": HOSTNAME, "operator": "In", "values": [node]}]});
        let required = node.map(|node| json!({"nodeSelectorTerms": [term(node)]}));
        let spec = json!({"nodeAffinity": {"required": required}});
        self.server.create("persistentvolumes", json!({"metadata": {"name": claim}, "spec": spec}));
        let labels = Labels::of_shard(&self.child.spec.names()).object();
        let new = json!({"metadata": {"name": claim, "namespace": "shop", "labels": labels}});
        let mut object = self.server.get(CLAIMS, "shop", claim).unwrap_or(new);
        object["spec"]["volumeName"] = claim.into();
        object["status"]["phase"] = "Bound".into();
        self.server.create(CLAIMS, object);
    }

    /// Creates the pod of an instance, or changes it. It is ready if it has a node.
    fn schedule(&self, ordinal: i32, node: Option<&str>) {
        let name = self.pod(ordinal);
        let like = |name: &str| self.server.get("pods", "shop", name);
        let mut pod = like(&name).or_else(|| like(&self.pod(0))).unwrap();
        pod["metadata"]["name"] = name.as_str().into();
        pod["spec"] = pod_spec(&data_claim_name(&name), node);
        let running = |name| json!({"name": name, "ready": true, "state": {"running": {}}, "image": "", "imageID": "", "restartCount": 0});
        let ready = json!({
            "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z"}],
            "containerStatuses": [running("pgctld"), running("multipooler")],
        });
        pod["status"] = if node.is_some() { ready } else { json!({}) };
        self.server.create("pods", pod);
    }

    /// Runs a new operator on a copy of the API server, beside a test.
    async fn run(&mut self, test: impl AsyncFnOnce(&Self)) {
        self.server = self.server.copy();
        let engine = Engine::new(&Scope::All, dependencies(self.server.client(), Fixed(self.roles.clone())));
        run_engine(engine, async {
            sleep(Duration::from_secs(5)).await;
            let mut set = self.server.get("statefulsets", "shop", &self.set()).unwrap();
            set["status"] = json!({
                "observedGeneration": set["metadata"]["generation"], "replicas": 3, "readyReplicas": 3, "updatedReplicas": 3,
            });
            self.server.create("statefulsets", set);
            sleep(LONG).await;
            test(self).await;
        })
        .await;
    }

    fn says(&self, type_: &str) -> String {
        let shard = self.server.get("multishards", "shop", &self.child.spec.names().name()).unwrap();
        let conditions = shard["status"]["conditions"].as_array().unwrap();
        conditions.iter().find(|one| one["type"] == type_).map_or_default(Value::to_string)
    }

    #[track_caller]
    fn assert_says(&self, type_: &str, words: &str) {
        assert!(self.says(type_).contains(words), "{}", self.says(type_));
    }

    fn evictions(&self) -> usize {
        self.server.graces().len()
    }
}

/// Lets minutes pass at once, and then enough time for some passes.
async fn skip(minutes: u64) {
    advance(Duration::from_mins(minutes)).await;
    sleep(Duration::from_secs(45)).await;
}

fn pod_spec(claim: &str, node: Option<&str>) -> Value {
    json!({"nodeName": node, "containers": [], "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": claim}}]})
}

#[tokio::test(start_paused = true)]
async fn a_standby_moves_once_a_node_has_room() {
    let test = async |shard: &Shard| {
        shard.assert_says(DEPENDS_ON_ONE_NODE, "Add or uncordon a node");
        shard.add_node("c", 1);
        sleep(LONG).await;
        shard.assert_says(DEPENDS_ON_ONE_NODE, "Make room");
        assert_eq!(shard.evictions(), 0);
        shard.add_node("c", 110);
        sleep(LONG).await;
        assert_eq!((shard.evictions(), shard.server.get("pods", "shop", &shard.pod(1))), (1, None));
        shard.schedule(1, Some("c"));
        sleep(LONG).await;
        assert_eq!((shard.evictions(), shard.says(DEPENDS_ON_ONE_NODE)), (1, String::new()));
    };
    Shard::on("aab", false, false).run(test).await;
}

#[tokio::test(start_paused = true)]
async fn a_local_volume_keeps_its_pod() {
    let mut shard = Shard::on("aab", true, true);
    shard.add_node("c", 110);
    shard.run(async |shard| shard.assert_says(DEPENDS_ON_ONE_NODE, "volumes cannot move")).await;
    assert_eq!(shard.evictions(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_move_that_has_failed_is_repeated_only_for_another_node() {
    let mut shard = Shard::on("aab", false, false);
    shard.add_node("c", 110);
    let first = async |shard: &Shard| {
        shard.schedule(1, Some("a"));
        sleep(LONG).await;
        shard.assert_says(DEPENDS_ON_ONE_NODE, "MoveFailed");
        assert_eq!(shard.evictions(), 1);
    };
    shard.run(first).await;
    let second = async |shard: &Shard| {
        assert_eq!(shard.evictions(), 0);
        shard.add_node("d", 110);
        sleep(LONG).await;
        assert_eq!(shard.evictions(), 1);
    };
    shard.run(second).await;
}

/// No backup can be restored here, so the data volume must stay.
#[tokio::test(start_paused = true)]
async fn lost_backups_get_a_new_claim_only_with_consent_and_a_primary() {
    // The simulated API server creates all pods at this time.
    let (just_now, long_ago) = (Some("1767225600"), Some("1767220000"));
    for (replaces, label, has_primary, is_replaced) in [
        (false, None, true, false),
        (true, None, true, true),
        (false, just_now, true, true),
        (false, long_ago, true, false),
        (true, just_now, false, false),
    ] {
        let mut shard = Shard::on("abc", true, replaces);
        shard.roles.serving_writes = has_primary.into();
        let (data, backups) = (data_claim_name(&shard.pod(2)), shard.child.spec.backup_claim());
        let test = async |shard: &Shard| {
            shard.bind(&data, Some("gone"));
            shard.schedule(2, None);
            shard.bind(&backups, Some("gone"));
            let mut claim = shard.server.get(CLAIMS, "shop", &backups).unwrap();
            claim["metadata"]["labels"][labels::LOST] = label.unwrap_or_default().into();
            shard.server.create(CLAIMS, claim);
            let metadata = json!({"name": "server", "namespace": "shop"});
            shard.server.create("pods", json!({"metadata": metadata, "spec": pod_spec(&backups, None)}));
            skip(0).await;
            skip(15).await;

            shard.assert_says("Ready", &format!("The volume of PVC {data} is lost with node gone"));
            assert_eq!(shard.says("Ready").contains(&format!("PVC {backups} ")), !is_replaced);
            assert_eq!(shard.says("Stalled").contains("replace-lost"), !replaces);
            let server = shard.server.get("deployments", "shop", &shard.child.spec.backup_server().unwrap());
            let next = names::backup_claim(&backups, 1);
            assert_eq!(server.unwrap().to_string().contains(&next), is_replaced);
            let exists = |claim: &str| shard.server.get(CLAIMS, "shop", claim).is_some();
            let claims =
                [&data, &backups, &next, &names::backup_claim(&backups, 2)].map(|claim| exists(claim));
            assert_eq!(claims, [true, true, is_replaced, false]);
        };
        shard.run(test).await;
    }
}

impl Shard {
    /// Lets the server of the backups wait for a volume on node `d`. Returns its claim.
    fn strand_backups(&self) -> String {
        let backups = self.child.spec.backup_claim();
        self.bind(&backups, Some("d"));
        let metadata = json!({"name": "server", "namespace": "shop"});
        self.server.create("pods", json!({"metadata": metadata, "spec": pod_spec(&backups, None)}));
        backups
    }

    fn stop_node(&self, name: &str) {
        let spec = json!({"taints": [{"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}]});
        self.server
            .create("nodes", json!({"metadata": {"name": name, "labels": {HOSTNAME: name}}, "spec": spec}));
    }
}

#[tokio::test(start_paused = true)]
async fn a_machine_that_returns_in_time_costs_no_volume() {
    let test = async |shard: &Shard| {
        shard.add_node("d", 110);
        let next = names::backup_claim(&shard.strand_backups(), 1);
        let is_replaced = || shard.server.get(CLAIMS, "shop", &next).is_some();
        // The time for which its pod has waited for another reason does not count, nor does an earlier absence.
        for returns in [true, false] {
            skip(60).await;
            shard.stop_node("d");
            for (patience, is_deleted) in [(60, false), (15, true)] {
                if is_deleted {
                    shard.server.delete("nodes", "", "d");
                }
                skip(0).await;
                skip(patience - 2).await;
                shard.assert_says("Ready", &format!("if the node stays away for {patience} minutes"));
                assert!(!is_replaced());
            }
            if returns {
                shard.add_node("d", 110);
            }
        }
        skip(1).await;
        assert!(is_replaced());
    };
    Shard::on("abc", true, true).run(test).await;
}

#[tokio::test(start_paused = true)]
async fn autoscalers_spare_the_server_of_a_local_backup_volume() {
    for node in [Some("a"), None] {
        let test = async |shard: &Shard| {
            let backups = shard.child.spec.backup_claim();
            let labels =
                Labels::of_repository(&shard.child.spec.names(), &shard.child.spec.backup_server().unwrap());
            let metadata = json!({"name": "server", "namespace": "shop", "labels": labels.object()});
            shard.server.create(
                "pods",
                json!({"kind": "Pod", "metadata": metadata, "spec": pod_spec(&backups, Some("a"))}),
            );
            shard.bind(&backups, node);
            skip(0).await;
            let server = shard.server.get("pods", "shop", "server").unwrap();
            assert_eq!(server.to_string().contains("do-not-disrupt"), node.is_some());
        };
        Shard::on("abc", true, true).run(test).await;
    }
}
