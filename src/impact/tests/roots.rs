//! Consequences for units, and for the etcds of cells.

use super::*;

/// A cluster with these databases in one cell, each with three instances and a role.
fn with(default: Option<&str>, databases: &[&str]) -> Value {
    let claim = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    let pools = json!([{"type": "replica", "cell": "east", "replicas": 3, "dataVolumeClaimTemplate": claim}]);
    let group = json!({"name": "default", "partitioning": {"shards": 1}, "shardTemplate": {"pools": pools}});
    let spec = json!({"roles": [{"name": "app", "access": "owner"}], "tableGroups": [group]});
    let templates: Vec<Value> = databases.iter().map(|name| json!({"name": name, "spec": spec})).collect();
    json!({"metadata": {"name": "c", "namespace": "n"}, "spec": {
        "globalTopoServer": {"rootPath": "/m"},
        "cells": {"templates": [{"name": "east", "spec": {"multiGateway": {"service": {"type": "LoadBalancer"}}}}]},
        "orchestrator": {"spec": {"replicas": 1}},
        "databases": {"defaultDatabase": default, "backupServer": false, "templates": templates},
    }})
}

const FORGET: &str =
    "the gateways of the cells restart at once, to forget the databases that leave; clients must reconnect";

#[test]
fn the_gateways_of_the_cells_have_pods_only_while_they_have_a_database() {
    let (without, with_it) = (|| with(Some("a"), &["b"]), || with(Some("a"), &["a", "b"]));
    let has = |lines: Vec<String>, end: &str| {
        lines.iter().any(|line| line.starts_with("multigateway ") && line.ends_with(end))
    };
    assert!(has(between(without(), with_it()), ": 0 → 2 pods"));
    assert!(has(between(with_it(), without()), ": 2 → 0 pods"));
}

#[test]
fn a_database_comes_and_goes_without_a_restart_of_the_others() {
    let (one, two) = (|| with(Some("a"), &["a"]), || with(Some("a"), &["b", "a"]));
    let added = ["database \"b\" added: 6 pods, 4 volumes"];
    assert_eq!(between(one(), two()), added);
    assert_eq!(between(with(None, &["a"]), two()), added);
    // Three instances, two gateways and an orchestrator.
    assert_eq!(between(two(), one()), ["database \"b\" removed: 6 pods deleted, 4 volumes kept (Retain)"]);
}

/// The children of a cluster whose shards all run in its own root.
struct Shared(Value);

impl Lookup for Shared {
    fn controlled_children(&self, _: &MultigresCluster) -> Known<Children> {
        let mut children = resolve::children(&cluster(self.0.clone()));
        for shard in &mut children.shards {
            shard.spec.unit = false;
        }
        Known::Yes(children)
    }
}

#[test]
fn a_database_that_leaves_shared_gateways_stops() {
    let (shared, separate) = (with(None, &["a", "b"]), with(Some("a"), &["a", "b"]));
    let expected = [
        "b: 3 pods restart at once (defaultDatabase): the database stops for about a minute",
        "database \"b\": clients must connect to the new host c-multigateway-b-east, as in its Secrets",
        "database \"b\": not reachable from outside of Kubernetes without its gateway.service.type",
        FORGET,
    ];
    assert_eq!(between(shared.clone(), separate.clone()), expected);
    // The same was written while the cluster was paused, or its upgrade waits for this step.
    let mut paused = separate.clone();
    paused["spec"]["paused"] = json!(true);
    let mut blocked = shared.clone();
    blocked["status"] = json!({"changes": {"waiting": ["a restart"]}});
    for old in [paused, blocked] {
        assert_eq!(knowing(&Shared(shared.clone()), old, separate.clone()), expected);
    }
    let mut exposed = separate;
    exposed["spec"]["databases"]["templates"][1]["spec"]["gateway"] =
        json!({"service": {"type": "LoadBalancer"}});
    assert!(!between(shared, exposed).iter().any(|line| line.contains("not reachable")));
}

#[test]
fn gateways_restart_when_they_are_no_longer_shared() {
    for (old, default, new, restart) in [
        (&["a", "b"][..], None, &["a"][..], true),
        (&["a"], Some("b"), &["a", "b"], true),
        (&["a", "b", "c"], None, &["a", "b"], false),
        (&["a"], Some("a"), &["b"], false),
    ] {
        let lines = between(with(None, old), with(default, new));
        assert_eq!(lines.iter().any(|line| line == FORGET), restart, "{old:?} → {new:?}");
    }
}

#[test]
fn the_gateways_of_a_unit_are_told_apart_and_its_roles_are_told_once() {
    let mut old = with(Some("a"), &["a", "b"]);
    old["spec"]["databases"]["templates"][1]["spec"]["tableGroups"][0]["partitioning"]["shards"] = json!(2);
    let mut new = old.clone();
    let database = &mut new["spec"]["databases"]["templates"][1]["spec"];
    database["gateway"] = json!({"replicas": 1, "service": {"port": 6432}});
    database["roles"][0]["access"] = json!("readOnly");
    assert_eq!(
        between(old, new),
        [
            "database \"b\": sessions end and fewer rights for \"app\"",
            "multigateway east of b/default/0-80: port 5432 → 6432: clients must connect to the new one",
            "multigateway east of b/default/80-inf: port 5432 → 6432: clients must connect to the new one",
            "multigateway east of b/0-80: 2 → 1 pods",
            "multigateway east of b/80-inf: 2 → 1 pods",
        ]
    );
}

#[test]
fn the_etcd_of_a_cell_follows_the_section_of_the_cells() {
    let mut old = with(None, &[]);
    old["spec"]["globalTopoServer"]["external"] = json!({"address": "etcd:2379"});
    old["spec"]["persistentVolumeClaimRetentionPolicy"] = json!({"whenDeleted": "Delete"});
    old["spec"]["cells"]["templates"][0]["spec"]["topoServer"] = json!({"managedSpec": {"image": "etcd:1"}});
    let after = |edit: fn(&mut Value)| {
        let mut new = old.clone();
        edit(&mut new["spec"]["cells"]);
        between(old.clone(), new)
    };
    assert_eq!(
        after(|cells| cells["templates"][0]["spec"]["topoServer"]["managedSpec"]["image"] = json!("etcd:2")),
        ["etcd east: 3 pods restart one at a time (image 1 → 2)"]
    );
    assert_eq!(
        after(|cells| cells["templates"][0]["spec"]["topoServer"] = Value::Null),
        ["etcd east removed: 3 pods deleted, 3 volumes deleted (Delete)"]
    );
    assert_eq!(
        after(|cells| cells["managed"] = json!(false)),
        ["MultiCell east", "TopoServer c-etcd-east"]
            .map(|child| format!("cells.managed true → false: {child} released: not deleted, yours to edit"))
    );
}

#[test]
fn the_etcd_of_a_new_cell_restarts_the_pods_only_with_internal_tls() {
    for internal in [false, true] {
        let mut old = with(Some("a"), &["a"]);
        old["spec"]["tls"] = json!({ "internal": internal });
        let mut new = old.clone();
        let cell = json!({"name": "west", "spec": {"topoServer": {"managedSpec": {}}}});
        new["spec"]["cells"]["templates"].as_array_mut().unwrap().push(cell);
        let lines = between(old, new);
        assert_eq!(
            lines
                .iter()
                .filter(|line| !line.contains(" west added: "))
                .map(|line| &line[..16])
                .collect::<Vec<_>>(),
            Vec::from_iter(internal.then_some("all pods restart"))
        );
    }
}

#[test]
fn turning_tls_on_is_named_as_the_cause_of_each_restart() {
    let new = with(Some("a"), &["a"]);
    let mut old = new.clone();
    old["spec"]["tls"] = json!({"internal": false});
    let lines = between(old, new);
    assert!(lines.iter().all(|line| line.contains("tls.internal")), "{lines:#?}");
    assert!(lines.iter().any(|line| line.contains("only the operator elects")), "{lines:#?}");
}
