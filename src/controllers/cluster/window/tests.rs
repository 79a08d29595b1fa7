use proptest::prelude::*;
use serde_json::{Value, from_value, json};

use super::*;
use crate::impact::tests::any_change;

fn sample() -> Value {
    let mut cluster: Value =
        serde_saphyr::from_str(include_str!("../../../../tests/samples/two-cells.yaml")).unwrap();
    cluster["spec"]["databases"]["postgresql"] = json!({"sizing": "Auto"});
    cluster["spec"]["changes"] = json!({"windows": [{"cron": "0 2 * * 0", "duration": "4h"}]});
    cluster["metadata"]["generation"] = json!(2);
    cluster
}

/// The consequences of the part of a change that does not wait.
fn at_once(old: &MultigresCluster, new: &MultigresCluster) -> Vec<(Severity, String)> {
    let existing = resolve::children(old);
    let held = meanwhile(new, &existing, &resolve::children(new));
    let all = ImpactCalculator { environment: Environment::default() }.between(existing, held, new);
    all.into_iter().map(|one| (one.severity, one.text)).collect()
}

#[test]
fn instances_and_volumes_grow_while_a_restart_waits() {
    let mut new = sample();
    new["spec"]["restartedAt"] = json!("2027-01-01T12:00:00Z");
    let pool = &mut new["spec"]["databases"]["templates"][0]["spec"]["pools"][0]["primary"];
    pool["replicas"] = json!(4);
    pool["dataVolumeClaimTemplate"]["resources"]["requests"]["storage"] = json!("1Ti");
    let found = at_once(&from_value(sample()).unwrap(), &from_value(new).unwrap());
    assert!(found.iter().all(|(severity, _)| *severity == Severity::Harmless), "{found:?}");
    for part in ["→ 4 instances", "→ 1Ti online"] {
        assert!(found.iter().any(|(_, text)| text.contains(part)), "{part}: {found:?}");
    }
}

#[test]
fn a_waiting_change_of_a_short_manifest_names_no_pool() {
    let database = json!({"storage": "1Gi", "readReplicas": 1});
    let [old, new] = ["2027-01-01T10:00:00Z", "2027-01-01T11:00:00Z"].map(|at| -> MultigresCluster {
        let mut cluster = sample();
        let databases =
            json!({"onlyNeededComponents": true, "templates": [{"name": "app", "spec": database}]});
        cluster["spec"] =
            json!({"restartedAt": at, "changes": cluster["spec"]["changes"], "databases": databases});
        cluster["status"] = json!({"observedGeneration": 1});
        from_value(cluster).unwrap()
    });
    let (mut children, now) = (resolve::children(&new), "2027-01-01T12:00:00Z".parse().unwrap());
    let running = |_: &Children| resolve::children(&old);
    let status = decide(&new, running, |_, _| false, &Environment::default(), now, &mut children);
    let said = status.unwrap().waiting.join("\n");
    assert!(said.contains("app: 4 pods restart") && said.contains("multiorch: "), "{said}");
    assert!(!said.contains("main") && !said.contains("0-inf"), "{said}");
}

#[test]
fn children_keep_their_labels_while_new_ones_wait() {
    let [old, new] = ["old", "new"].map(|team| -> MultigresCluster {
        let mut cluster = sample();
        cluster["spec"]["observability"] = json!({"objectLabels": {"team": team}});
        from_value(cluster).unwrap()
    });
    let held = meanwhile(&new, &resolve::children(&old), &resolve::children(&new));
    assert_eq!(held.shards[0].labels()["team"], "old");
}

#[test]
fn no_change_of_a_roles_connection_restarts_or_moves_anything_early() {
    let with = |connection: Option<&str>| {
        let roles = connection.map(|way| json!({"name": "app", "access": "owner", "connection": way}));
        let mut cluster = sample();
        cluster["spec"]["databases"]["connection"] = json!("Gateway");
        cluster["spec"]["databases"]["templates"][0]["spec"]["roles"] = roles.into_iter().collect();
        from_value(cluster).unwrap()
    };
    let all = [None, Some("Direct"), Some("Gateway")];
    for (old, new) in all.into_iter().flat_map(|old| all.map(|new| (old, new))) {
        let found = at_once(&with(old), &with(new));
        // The first direct role waits, because the instances restart for it.
        let is_added = (old, new) == (None, Some("Gateway"));
        assert_eq!(found.len(), usize::from(is_added), "{old:?} → {new:?}: {found:?}");
        assert!(found.iter().all(|(_, text)| text.ends_with("roles are added: app")), "{found:?}");
    }
}

#[test]
fn what_keeps_data_does_not_wait() {
    let [mut old, mut new] = [sample(), sample()];
    old["spec"]["persistentVolumeClaimRetentionPolicy"] = json!({"whenDeleted": "Delete"});
    new["spec"]["restartedAt"] = json!("2027-01-01T12:00:00Z");
    new["spec"]["backup"]["retention"] = json!({"full": 30});
    let existing = resolve::children(&from_value(old).unwrap());
    let held = |new: &Value| {
        let new = from_value(new.clone()).unwrap();
        meanwhile(&new, &existing, &resolve::children(&new))
    };
    assert_eq!(json!(held(&new).shards[0].spec.backup.retention)["full"], 30);
    new["spec"]["databases"] = json!(null);
    let Children { topo_server, shards, .. } = held(&new);
    for spec in [json!(topo_server.unwrap().spec), json!(shards[0].spec)] {
        assert_eq!(spec["persistentVolumeClaimRetentionPolicy"]["whenDeleted"], "Retain");
    }
}

#[test]
fn the_replacement_of_lost_volumes_does_not_wait() {
    for (was, is) in [(false, true), (true, false)] {
        let [old, new] = [was, is].map(|value| {
            let mut cluster = sample();
            cluster["spec"]["databases"]["replaceLostInstances"] = json!(value);
            from_value(cluster).unwrap()
        });
        let held = meanwhile(&new, &resolve::children(&old), &resolve::children(&new));
        assert_eq!(held.shards[0].spec.replace_lost_instances, is);
        assert_eq!(held.topo_server.unwrap().spec.pods.replace_lost_members, is);
    }
}

#[test]
fn a_change_waits_until_it_has_begun() {
    let broken = json!([{
        "type": "Available", "status": "False", "reason": "Unavailable", "message": "",
        "lastTransitionTime": "2027-01-01T11:00:00Z",
    }]);
    let waiting = json!({"startedGeneration": 1, "waiting": ["a restart"]});
    for (status, waits) in [
        (json!({"observedGeneration": 1}), true),
        (json!({"observedGeneration": 2, "changes": {"startedGeneration": 2}}), false),
        (json!({"observedGeneration": 1, "changes": waiting, "conditions": broken}), true),
        (json!({"observedGeneration": 1, "conditions": broken}), false),
        (json!({"observedGeneration": 2, "changes": waiting, "conditions": broken}), true),
    ] {
        let mut cluster = sample();
        cluster["status"] = status.clone();
        let cluster: MultigresCluster = from_value(cluster).unwrap();
        assert_eq!(may_wait(&cluster, cluster.spec.changes.as_ref().unwrap()), waits, "{status}");
    }
}

/// The sample with rehearsals, data, and another image.
fn with_new_image() -> Value {
    let mut new = sample();
    let database = new["spec"]["databases"]["templates"][0]["name"].as_str().unwrap().to_owned();
    new["spec"]["changes"] = json!({"rehearse": true});
    new["status"] = json!({"databases": {database: {"initialized": "True"}}});
    new["spec"]["databases"]["images"]["postgres"] = json!("pgctld:new");
    new
}

fn broken(new: &mut Value) {
    new["status"]["conditions"] = json!([{
        "type": "Available", "status": "False", "reason": "Unavailable", "message": "",
        "lastTransitionTime": "2027-01-01T11:00:00Z",
    }]);
}

/// The decision about an edit of that sample: the status, and the first shard.
fn rehearsed(edit: fn(&mut Value), has_passed: bool) -> (ChangesStatus, MultiShardSpec) {
    let mut new = with_new_image();
    edit(&mut new);
    let (old, new) = (from_value(sample()).unwrap(), from_value(new).unwrap());
    let (mut children, now) = (resolve::children(&new), "2027-01-01T12:00:00Z".parse().unwrap());
    let running = |_: &Children| resolve::children(&old);
    let status = decide(&new, running, |_, _| !has_passed, &Environment::default(), now, &mut children);
    (status.unwrap(), children.shards.remove(0).spec)
}

fn has_new_image(shard: &MultiShardSpec) -> bool {
    shard.pools.iter().any(|pool| pool.postgres.image == "pgctld:new")
}

fn old_image(new: &mut Value) {
    new["spec"]["databases"]["images"] = sample()["spec"]["databases"]["images"].take();
}

#[test]
fn a_new_image_waits_until_it_has_passed_unless_it_is_urgent_or_meets_no_data() {
    type Edit = fn(&mut Value);
    let window: Edit =
        |new| new["spec"]["changes"]["windows"] = sample()["spec"]["changes"]["windows"].take();
    let empty: Edit = |new| {
        let databases = new["status"]["databases"].as_object_mut().unwrap();
        databases.values_mut().for_each(|database| database["initialized"] = json!("False"));
    };
    let new_pool: Edit = |new| {
        old_image(new);
        let pools = new["spec"]["databases"]["templates"][0]["spec"]["pools"].as_array_mut().unwrap();
        let mut pool = pools[1].clone();
        (pool["cell"], pool["replica"]["postgres"]["image"]) = (json!("eu-1"), json!("pgctld:new"));
        pools.push(pool);
    };
    let cases: [(&str, Edit, [bool; 2]); 7] = [
        ("alone", |_| {}, [true, false]),
        ("window", window, [true, true]),
        ("new pool", new_pool, [true, false]),
        ("proceed", |new| new["spec"]["changes"]["startAt"] = json!("2027-01-01T12:00:00Z"), [false; 2]),
        ("begun", |new| new["status"]["changes"] = json!({"startedGeneration": 2}), [false; 2]),
        ("repair", broken, [false; 2]),
        ("no data", empty, [false; 2]),
    ];
    for (case, edit, expected) in cases {
        for (has_passed, waits) in [false, true].into_iter().zip(expected) {
            let (status, shard) = rehearsed(edit, has_passed);
            let found = (status.are_waiting(), has_new_image(&shard), shard.pods.rehearsals.len());
            assert_eq!(found, (waits, !waits, usize::from(waits)), "{case} {has_passed}");
            assert_eq!(status.next_window.is_some(), case == "window", "{case}");
        }
    }
}

#[test]
fn an_untried_image_is_no_repair_of_a_cluster_that_breaks_during_a_pause() {
    let (status, held) = rehearsed(|_| {}, false);
    let old: MultigresCluster = from_value(sample()).unwrap();
    let mut running = resolve::children(&old);
    running.shards[0].spec = held;
    let mut new = with_new_image();
    new["status"]["changes"] = json!(status);
    broken(&mut new);
    let (environment, now) = (Environment::default(), "2027-01-01T12:00:00Z".parse::<Timestamp>().unwrap());
    for is_paused in [true, false] {
        new["spec"]["paused"] = json!(is_paused);
        let cluster: MultigresCluster = from_value(new.clone()).unwrap();
        let mut children = resolve::children(&cluster);
        let status = decide(&cluster, |_| running.clone(), |_, _| true, &environment, now, &mut children);
        // A paused cluster applies no children.
        assert!(is_paused || !has_new_image(&children.shards[0].spec));
        new["status"]["changes"] = json!(status);
    }
}

#[test]
fn a_restart_waits_only_together_with_an_image_and_its_libraries_are_rehearsed() {
    fn preload(new: &mut Value) {
        new["spec"]["databases"]["postgresql"]["parameters"] = json!({"shared_preload_libraries": "a"});
    }
    let (_, shard) = rehearsed(preload, false);
    assert_eq!(shard.pods.rehearsals[0].shared_preload_libraries, "a");
    assert!(!shard.parameters.contains_key("shared_preload_libraries"));
    let taken_back = |new: &mut Value| {
        preload(new);
        old_image(new);
    };
    let (status, shard) = rehearsed(taken_back, false);
    assert!(!status.are_waiting() && shard.pods.rehearsals.is_empty());
    assert_eq!(shard.parameters["shared_preload_libraries"], "a");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn nothing_is_disrupted_while_a_change_waits((old, new) in any_change()) {
        let found = at_once(&old, &new);
        prop_assert!(found.iter().all(|(severity, _)| *severity == Severity::Harmless), "{:#?}", found);
    }
}
