//! Tests of an engine with three simulated instances: their elections, their rewinds and their password.

mod fake;
mod opening;

use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec, Truth};
use multigres_crds::{labels, resolve};
use multigres_planner::logins::is_verifier_of;
use parking_lot::Mutex;
use postgres_protocol::password::scram_sha_256;
use serde_json::json;
use tokio::time::sleep;

use self::fake::{Instances, State};
use super::super::*;
use super::repairs::create_instances;
use super::server::{PROTECTED, Server};
use super::{cluster, dependencies, run_engine};
use crate::components::{Commit, Finding, Health};

/// Time for several passes.
const SETTLING: Duration = Duration::from_secs(40);

/// Creates a healthy shard with the password `old`.
fn create_shard() -> (Server, Instances, MultiShardSpec) {
    let server = Server::default();
    let mut shard: MultiShard =
        resolve::shards(&serde_json::from_value(cluster("shop")).unwrap()).next().unwrap();
    shard.spec.pools.truncate(1);
    shard.spec.pools[0].replicas = 3;
    let running = ["pgctld", "multipooler"].map(|name| json!({"name": name, "state": {"running": {}}}));
    let ready = json!({"type": "Ready", "status": "True"});
    let status = json!({"containerStatuses": running, "conditions": [ready], "podIP": "127.0.0.1"});
    let mut roles = create_instances(&server, &shard, &status);
    (roles.serving_writes, roles.term) = (Truth::True, Some(1));
    for (pod, member) in &mut roles.members {
        (member.id.name, member.hidden_fault) = (pod.clone(), None);
    }
    let secret = &shard.spec.password.secret_key_ref;
    let (metadata, data) = (json!({"name": secret.name, "namespace": "shop"}), json!({&secret.key: "b2xk"}));
    server
        .create("secrets", json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data}));
    shard.status = serde_json::from_value(json!({"initialized": "True"})).unwrap();
    server.create("multishards", json!(shard));
    let state = Arc::new(Mutex::new(State { roles, verifier: scram_sha_256(b"old"), ..State::default() }));
    (server, Instances { state, unreachable: Arc::default() }, shard.spec)
}

/// Runs an engine that leads, and takes some steps once it has settled.
async fn run(server: &Server, instances: &Instances, steps: impl Future<Output = ()>) {
    let (fence, gate) = Fence::for_tests();
    tokio::spawn(async move {
        loop {
            gate.open();
            sleep(Duration::from_secs(1)).await;
        }
    });
    let dependencies = Dependencies { fence, ..dependencies(server.client(), instances.clone()) };
    run_engine(Engine::new(&Scope::All, dependencies), async {
        sleep(SETTLING).await;
        steps.await;
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn only_a_confirmed_vacancy_leads_to_an_election_and_is_announced_once() {
    for (is_confirmed, failures, elections, events) in
        [(false, 0, 0, [0, 0, 0]), (true, 0, 1, [1, 0, 1]), (true, 2, 3, [1, 2, 1])]
    {
        let (server, instances, _) = create_shard();
        instances.state.lock().failures = failures;
        let steps = async {
            instances.state.lock().vacate(is_confirmed);
            sleep(2 * SETTLING).await;
        };
        run(&server, &instances, steps).await;
        assert_eq!(instances.state.lock().elections, elections);
        let reasons = ["FailoverTriggered", "ElectionFailed", "PrimaryChanged"];
        assert_eq!(reasons.map(|reason| server.notes(reason).len()), events);
    }
}

#[tokio::test(start_paused = true)]
async fn an_unreachable_primary_triggers_a_pass() {
    let (server, instances, _) = create_shard();
    let steps = async {
        // No poll is this frequent.
        for _ in 0..5 {
            let before = instances.state.lock().passes;
            instances.unreachable.notify_one();
            sleep(Duration::from_millis(500)).await;
            assert!(instances.state.lock().passes > before);
        }
    };
    run(&server, &instances, steps).await;
}

#[tokio::test(start_paused = true)]
async fn discarded_wal_is_reported_once() {
    let (server, instances, _) = create_shard();
    let steps = async {
        instances.state.lock().notice = "after 0/10\n";
        // The volumes are read again in each term.
        for term in [2, 3] {
            instances.state.lock().roles.term = Some(term);
            sleep(SETTLING).await;
        }
    };
    run(&server, &instances, steps).await;
    let pod = instances.state.lock().roles.members.keys().next_back().unwrap().clone();
    assert_eq!(server.notes("WalDiscarded"), [format!("A rewind of pod {pod} discarded its WAL after 0/10")]);
}

#[tokio::test(start_paused = true)]
async fn a_new_password_changes_only_pods_without_the_role_of_poolers() {
    for changes_pods in [true, false] {
        let (server, instances, shard) = create_shard();
        let name = instances.state.lock().roles.primary.clone().unwrap();
        let mut pod = server.get("pods", "shop", &name).unwrap();
        pod["metadata"]["labels"][labels::POOLER_ROLE] = (!changes_pods).to_string().into();
        server.create("pods", pod);
        let (reference, set) = (&shard.password.secret_key_ref, shard.names().pool(&shard.pools[0].name));
        let template = || server.get("statefulsets", "shop", &set).unwrap()["spec"]["template"].clone();
        let steps = async {
            let before = template();
            let mut secret = server.get("secrets", "shop", &reference.name).unwrap();
            secret["data"][&reference.key] = "bmV3".into();
            server.create("secrets", secret);
            sleep(SETTLING).await;
            assert!(is_verifier_of(&instances.state.lock().verifier, "new"));
            assert_eq!(template() != before, changes_pods);
            assert!(changes_pods || server.count("pods", "shop") == 3);
        };
        run(&server, &instances, steps).await;
    }
}

/// The answer of a healthy standby with these asynchronous subscriptions.
fn answer(subscriptions: &[&str]) -> Finding {
    answer_with(&json!({"asynchronous_subscriptions": subscriptions}))
}

fn answer_with(changes: &serde_json::Value) -> Finding {
    let mut state = json!({
        "stored": {}, "kept_standbys": "", "includes_kept": true, "is_archiving": true, "is_primary": false,
        "is_paused": false, "is_open": true, "logical_slots": [], "failover_slots": [], "left_slots": [],
        "asynchronous_subscriptions": [], "has_tables": true, "awaits_standby": false, "is_taken_over": false,
        "has_other_order": false,
        "commits_wait": false, "read_only_databases": [], "read_at_start": [],
    });
    json_patch::merge(&mut state, changes);
    Finding::Answer(serde_json::from_value(state).unwrap(), Health::default())
}

#[tokio::test(start_paused = true)]
async fn a_condition_names_asynchronous_subscriptions_until_they_are_corrected() {
    let (server, instances, spec) = create_shard();
    let steps = async {
        for subscriptions in [&["feed in database app"][..], &[]] {
            instances.state.lock().finding = Some(answer(subscriptions));
            sleep(SETTLING).await;
            let status =
                server.get("multishards", "shop", &spec.names().name()).unwrap()["status"].to_string();
            let said = ["SubscriptionsAtRisk", "feed in database app"].map(|part| status.contains(part));
            assert_eq!(said, [!subscriptions.is_empty(); 2], "{status}");
        }
    };
    run(&server, &instances, steps).await;
}

#[tokio::test(start_paused = true)]
async fn the_subscriptions_of_a_primary_are_corrected_unless_it_is_paused() {
    let (server, instances, spec) = create_shard();
    let name = spec.names().name();
    let steps = async {
        for is_paused in [true, false] {
            edit(&server, "multishards", &name, &json!({"spec": {"paused": is_paused}}));
            let changes = json!({"is_primary": true, "asynchronous_subscriptions": ["feed"]});
            sleep(SETTLING).await;
            instances.state.lock().finding = Some(answer_with(&changes));
            sleep(SETTLING).await;
            let status = server.get("multishards", "shop", &name).unwrap()["status"].to_string();
            assert_eq!(status.contains("SubscriptionsAtRisk"), is_paused, "{status}");
            assert_eq!(server.notes("SubscriptionsChanged").is_empty(), is_paused);
            instances.state.lock().finding = None;
        }
    };
    run(&server, &instances, steps).await;
}

#[tokio::test(start_paused = true)]
async fn the_last_answer_of_a_stopped_server_leaves_the_status() {
    for (changes, said) in [
        (json!({"is_primary": true, "read_only_databases": ["app"]}), "ReadOnlyByDefault"),
        (json!({"is_archiving": false}), "without archive_mode"),
    ] {
        let (server, instances, spec) = create_shard();
        let status =
            || server.get("multishards", "shop", &spec.names().name()).unwrap()["status"].to_string();
        let steps = async {
            instances.state.lock().finding = Some(answer_with(&changes));
            sleep(SETTLING).await;
            assert!(status().contains(said), "{}", status());
            {
                let mut state = instances.state.lock();
                let former = state.roles.primary.clone().unwrap();
                let next = state.roles.members.keys().find(|pod| **pod != former).unwrap().clone();
                state.promote(&next, 2);
                state.roles.members.get_mut(&former).unwrap().stopped = true;
                state.finding = Some(answer(&[]));
            }
            sleep(SETTLING).await;
            assert!(!status().contains(said), "{}", status());
        };
        run(&server, &instances, steps).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_primary_that_refuses_clients_serves_no_writes() {
    let (server, instances, spec) = create_shard();
    let steps = async {
        for (cause, expected) in [
            (None, "True"),
            (Some("awaits_standby"), "False"),
            (Some("is_taken_over"), "False"),
            (Some("has_other_order"), "False"),
            (None, "True"),
        ] {
            let mut changes = json!({"is_primary": true});
            if let Some(cause) = cause {
                changes[cause] = true.into();
            }
            instances.state.lock().finding = Some(answer_with(&changes));
            sleep(SETTLING).await;
            let status = server.get("multishards", "shop", &spec.names().name()).unwrap()["status"].take();
            assert_eq!(status["servingWrites"], expected, "{cause:?}: {status}");
        }
    };
    run(&server, &instances, steps).await;
}

#[tokio::test(start_paused = true)]
async fn only_a_lasting_refusal_of_queries_restarts_a_standby() {
    let (server, instances, spec) = create_shard();
    let status = || server.get("multishards", "shop", &spec.names().name()).unwrap()["status"].to_string();
    let steps = async {
        let set = spec.names().pool(&spec.pools[0].name);
        let current =
            json!({"observedGeneration": 99, "replicas": 3, "readyReplicas": 3, "updatedReplicas": 3});
        edit(&server, "statefulsets", &set, &json!({"status": current}));
        for _ in 0..3 {
            instances.state.lock().finding = Some(Finding::Refusal);
            sleep(Duration::from_secs(15)).await;
            instances.state.lock().finding = Some(answer(&[]));
            sleep(SETTLING).await;
        }
        assert_eq!(server.count("pods", "shop"), 3);
        // A paused shard keeps its pods, so the status stays.
        edit(&server, "multishards", &spec.names().name(), &json!({"spec": {"paused": true}}));
        instances.state.lock().finding = Some(Finding::Refusal);
        sleep(3 * SETTLING).await;
        assert!(status().contains("refuses queries"), "{}", status());
        assert_eq!(server.count("pods", "shop"), 3);
        edit(&server, "multishards", &spec.names().name(), &json!({"spec": {"paused": false}}));
        sleep(2 * SETTLING).await;
        let primary = instances.state.lock().roles.primary.clone().unwrap();
        assert!(server.get("pods", "shop", &primary).is_some());
        assert_eq!(server.count("pods", "shop"), 2, "{}", status());
    };
    run(&server, &instances, steps).await;
}

#[tokio::test(start_paused = true)]
async fn stalled_commits_are_reported_and_only_a_hung_primary_is_replaced() {
    // A stuck pod already terminates when the operator starts, and never ends. The last column is the Event that names the hang.
    for (hanging, is_stuck, said, event) in [
        (None, false, "", None),
        (Some(Commit::Replicated), false, "No standby acknowledges the commits", None),
        (Some(Commit::Local), false, "finishes no commit", Some("PodEvicted")),
        (Some(Commit::Local), true, "finishes no commit", Some("FailoverTriggered")),
    ] {
        let (server, instances, spec) = create_shard();
        let primary = instances.state.lock().roles.primary.clone().unwrap();
        if is_stuck {
            edit(
                &server,
                "pods",
                &primary,
                &json!({"metadata": {"deletionTimestamp": "2027-01-01T00:00:00Z"}}),
            );
        }
        let status = || server.get("multishards", "shop", &spec.names().name()).unwrap()["status"].take();
        let has_ended = || server.get("pods", "shop", &primary).is_none();
        let steps = async {
            instances.state.lock().hanging = hanging;
            instances.state.lock().roles.written = Some(7);
            sleep(Duration::from_secs(35)).await;
            assert_eq!(status()["servingWrites"], Truth::from(hanging.is_none()).as_str(), "{hanging:?}");
            assert!(status().to_string().contains(said), "{}", status());
            assert_eq!((instances.state.lock().elections, has_ended()), (0, false));
            for _ in 0..100 {
                sleep(Duration::from_secs(1)).await;
                let mut state = instances.state.lock();
                if state.elections > 0 {
                    state.hanging = None;
                } else if has_ended() {
                    state.vacate(true);
                }
            }
            instances.state.lock().hanging = None;
            sleep(SETTLING).await;
            assert_eq!(status()["servingWrites"], "True", "{hanging:?}");
        };
        run(&server, &instances, steps).await;
        let replaced = usize::from(event.is_some());
        let failovers = server.notes("FailoverTriggered").len();
        assert_eq!((instances.state.lock().elections, failovers), (replaced, replaced), "{event:?}");
        assert_eq!(has_ended(), event == Some("PodEvicted"), "{event:?}");
        if let Some(event) = event {
            let notes = server.notes(event);
            assert!(!notes.is_empty() && notes.iter().all(|note| note.contains("no commit")), "{notes:?}");
        }
    }
}

/// Lowers the replicas while an obstacle lasts that the status names. The pool must shrink only afterwards, with an Event.
async fn assert_shrinks_after(reason: &str, obstruct: impl Fn(&Server, &Instances, bool)) {
    let (server, instances, spec) = create_shard();
    let set = spec.names().pool(&spec.pools[0].name);
    let progress = || {
        let replicas = server.get("statefulsets", "shop", &set).unwrap()["spec"]["replicas"].as_i64();
        (replicas, server.notes("ScaledDown").len())
    };
    let steps = async {
        obstruct(&server, &instances, true);
        sleep(SETTLING).await;
        let mut shard = server.get("multishards", "shop", &spec.names().name()).unwrap();
        assert!(shard["status"].to_string().contains(reason), "{shard}");
        shard["spec"]["pools"][0]["replicas"] = 2.into();
        server.create("multishards", shard);
        sleep(SETTLING).await;
        assert_eq!(progress(), (Some(3), 0));
        obstruct(&server, &instances, false);
        sleep(SETTLING).await;
        assert_eq!(progress(), (Some(2), 1));
    };
    run(&server, &instances, steps).await;
}

#[tokio::test(start_paused = true)]
async fn a_pool_shrinks_only_once_the_consensus_is_back() {
    assert_shrinks_after("ConsensusLost", |_, instances, is_lost| {
        instances.state.lock().finding = Some(if is_lost { Finding::NoDatabase } else { answer(&[]) });
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_pool_shrinks_only_once_its_disruption_budget_is_applied() {
    assert_shrinks_after("PodDisruptionBudget", |server, _, is_refused| {
        server.refuse(is_refused.then_some("poddisruptionbudgets"));
    })
    .await;
}

/// Edits an object, as its controller or a user does.
fn edit(server: &Server, resource: &str, name: &str, changes: &serde_json::Value) {
    let mut object = server.get(resource, "shop", name).unwrap();
    json_patch::merge(&mut object, changes);
    server.create(resource, object);
}

#[tokio::test(start_paused = true)]
async fn a_new_image_reaches_the_server_of_the_backups_only_after_the_primary() {
    let (server, instances, mut spec) = create_shard();
    let volume =
        json!({"server": true, "volumeClaimTemplate": {"resources": {"requests": {"storage": "1Gi"}}}});
    spec.backup = serde_json::from_value(json!({"filesystem": volume})).unwrap();
    let (name, deployment) = (spec.names().name(), spec.backup_server().unwrap());
    let (set, old) = (spec.names().pool(&spec.pools[0].name), spec.pools[0].multi_pooler.image.clone());
    edit(&server, "multishards", &name, &json!({"spec": {"backup": null}}));
    edit(&server, "multishards", &name, &json!({"spec": spec}));
    let runs = |ordinal: i32, image: &str| {
        let containers = json!([
            {"name": "pgctld", "image": spec.pools[0].postgres.image}, {"name": "multipooler", "image": image},
        ]);
        let labels = json!({labels::REPOSITORY: deployment, "controller-revision-hash": image});
        // No rollout can evict it.
        let status = json!({"reason": PROTECTED});
        let pod =
            json!({"metadata": {"labels": labels}, "spec": {"containers": containers}, "status": status});
        edit(&server, "pods", &format!("{set}-{ordinal}"), &pod);
    };
    (0..3).for_each(|ordinal| runs(ordinal, &old));
    let status = |pods: i32, revision: &str| {
        json!({"status": {
            "observedGeneration": 99, "replicas": pods, "readyReplicas": pods, "updatedReplicas": pods, "updateRevision": revision,
        }})
    };
    let image = |server: &Server| {
        let containers = &server.get("deployments", "shop", &deployment).unwrap()["spec"]["template"]["spec"]
            ["containers"];
        containers[1]["image"].as_str().unwrap().to_owned()
    };
    let steps = async {
        edit(&server, "deployments", &deployment, &status(1, ""));
        edit(&server, "statefulsets", &set, &status(3, &old));
        sleep(SETTLING).await;
        // In the first pass, the StatefulSet still calls all pods up to date.
        edit(&server, "statefulsets", &set, &json!({"status": {"observedGeneration": 1}}));
        let mut pools = spec.pools.clone();
        "new".clone_into(&mut pools[0].multi_pooler.image);
        edit(
            &server,
            "multishards",
            &name,
            &json!({"metadata": {"generation": 2}, "spec": {"pools": pools}}),
        );
        sleep(SETTLING).await;
        let said = server.get("multishards", "shop", &name).unwrap()["status"].to_string();
        assert!(said.contains("replaced once the primary runs the new template"), "{said}");
        edit(&server, "statefulsets", &set, &status(3, "new"));
        (1..3).for_each(|ordinal| runs(ordinal, "new"));
        sleep(SETTLING).await;
        assert_eq!(image(&server), old);
    };
    run(&server, &instances, steps).await;
    let restarted = server.copy();
    let steps = async {
        assert_eq!(image(&restarted), old);
        instances.state.lock().promote(&format!("{set}-1"), 2);
        sleep(SETTLING).await;
        assert_eq!(image(&restarted), "new");
    };
    run(&restarted, &instances, steps).await;
}
