use multigres_crds::resolve;
use serde_json::json;

use super::*;

const SAMPLE: &str = include_str!("../../../tests/samples/proposal-cluster.yaml");

/// The sample cluster with all children, which report this availability.
fn view(available: Truth) -> ClusterView {
    let cluster: MultigresCluster = serde_saphyr::from_str(SAMPLE).unwrap();
    let mut children = resolve::children(&cluster);
    let topo = children.topo_server.as_mut().unwrap();
    topo.status = Some(TopoServerStatus { available, ..TopoServerStatus::default() });
    let admin = children.admin.as_mut().unwrap();
    admin.status = Some(MultiAdminStatus { available, ..MultiAdminStatus::default() });
    let orch = children.orch.as_mut().unwrap();
    orch.status = Some(MultiOrchStatus { available, ..MultiOrchStatus::default() });
    for cell in &mut children.cells {
        cell.status = Some(MultiCellStatus { gateway_available: available, ..MultiCellStatus::default() });
    }
    for shard in &mut children.shards {
        shard.spec.connection = Some(Connection::Gateway);
        shard.status = Some(MultiShardStatus { serving_writes: available, ..MultiShardStatus::default() });
    }
    ClusterView {
        topology_managed: true,
        children,
        expected_cells: vec!["us-east-1".to_owned(), "us-west-2".to_owned()],
        expected_databases: [("users_db".to_owned(), 6)].into(),
        ..ClusterView::default()
    }
}

fn condition_of(view: &ClusterView, type_: &str) -> (Truth, &'static str) {
    let (_, conditions) = cluster_status(view);
    let condition = conditions.iter().find(|condition| condition.type_ == type_).unwrap();
    (condition.status, condition.reason.as_str())
}

#[test]
fn the_cluster_is_available_if_every_part_is() {
    assert_eq!(condition_of(&view(Truth::True), "Available"), (Truth::True, "Available"));
    assert_eq!(condition_of(&view(Truth::True), "Ready"), (Truth::True, "Ready"));
    assert_eq!(condition_of(&view(Truth::Unknown), "Available"), (Truth::Unknown, "Unknown"));
    assert_eq!(condition_of(&view(Truth::False), "Ready"), (Truth::False, "Unavailable"));
}

#[test]
fn a_rehearsal_is_progress_and_its_failure_needs_a_person() {
    for (passed, ready, progressing, stalled) in [
        (Truth::Unknown, "Rehearsing", Truth::True, Truth::False),
        (Truth::False, "RehearsalFailed", Truth::False, Truth::True),
        (Truth::True, "Ready", Truth::False, Truth::False),
    ] {
        let mut view = view(Truth::True);
        let changes = json!({"waiting": ["a restart"], "nextWindow": "2027-01-03T02:00:00Z"});
        view.changes = serde_json::from_value(changes).unwrap();
        let (shard, of) = (&mut view.children.shards[0], Rehearsal::default());
        shard.spec.pods.rehearsals.push(of.clone());
        shard.status.as_mut().unwrap().rehearsals.push(RehearsalStatus {
            of,
            passed,
            message: String::new(),
        });
        assert_eq!(condition_of(&view, "Ready"), (passed.eq(&Truth::True).into(), ready));
        let found =
            ["Progressing", "Stalled", "ChangesWaiting", "Available"].map(|it| condition_of(&view, it).0);
        assert_eq!(found, [progressing, stalled, Truth::True, Truth::True], "{ready}");
    }
}

#[test]
fn the_summary_covers_all_databases() {
    let of = |view: &ClusterView| cluster_status(view).0.summary.unwrap();
    let mut view = view(Truth::True);
    for cell in &mut view.children.cells {
        cell.spec.multi_gateway.image = "multigres:v0.1.0".to_owned();
    }
    for pool in &mut view.children.shards[0].spec.pools {
        pool.multi_pooler.image = "multigres:v0.1.0".to_owned();
    }
    let status = view.children.shards[0].status.as_mut().unwrap();
    (status.ready_instances, status.primary_cell) = (5, Some("us-west-2".to_owned()));
    let expected = ClusterSummary {
        instances: "5/6".to_owned(),
        writes: Some(Truth::True),
        primary_cell: Some("us-west-2".to_owned()),
        version: Some("v0.1.0".to_owned()),
    };
    assert_eq!(of(&view), expected);

    let mut shard = view.children.shards[0].clone();
    shard.spec.pools[0].multi_pooler.image = "registry:5000/multigres:v0.2.0".to_owned();
    shard.status.as_mut().unwrap().primary_cell = Some("us-east-1".to_owned());
    view.children.shards.push(shard);
    let summary = of(&view);
    assert_eq!(summary.primary_cell.as_deref(), Some("us-east-1,us-west-2"));
    assert_eq!(summary.version.as_deref(), Some("v0.1.0,v0.2.0"));

    view.expected_databases.clear();
    let summary = of(&view);
    assert_eq!((summary.instances.as_str(), summary.writes), ("0/0", None));
}

#[test]
fn one_part_of_unknown_status_makes_readiness_unknown() {
    for break_it in [
        (|view| view.children.topo_server.as_mut().unwrap().status = None) as fn(&mut ClusterView),
        |view| view.children.admin.as_mut().unwrap().status = None,
        |view| view.children.cells[1].status = None,
        |view| view.children.shards[0].status = None,
    ] {
        let mut view = view(Truth::True);
        break_it(&mut view);
        assert_eq!(condition_of(&view, "Ready").0, Truth::Unknown);
    }
}

const SERVED: (Truth, &str) = (Truth::True, "ChildNotReady");
const DOWN: (Truth, &str) = (Truth::False, "Unavailable");

/// The condition `Available` after a fault that ends the readiness.
fn available_after(fault: impl FnOnce(&mut ClusterView)) -> (Truth, &'static str) {
    let mut view = view(Truth::True);
    fault(&mut view);
    assert_eq!(condition_of(&view, "Ready"), DOWN);
    condition_of(&view, "Available")
}

fn stop_orchestrator(view: &mut ClusterView) {
    view.children.orch.as_mut().unwrap().status.as_mut().unwrap().available = Truth::False;
}

fn stop_etcd(view: &mut ClusterView) {
    view.children.topo_server.as_mut().unwrap().status.as_mut().unwrap().available = Truth::False;
}

fn stop_gateway(view: &mut ClusterView, cell: usize) {
    view.children.cells[cell].status.as_mut().unwrap().gateway_available = Truth::False;
}

#[test]
fn the_cluster_stays_available_without_parts_that_clients_do_not_need() {
    let stop_admin = |view: &mut ClusterView| {
        view.children.admin.as_mut().unwrap().status.as_mut().unwrap().available = Truth::False;
    };
    assert_eq!(available_after(stop_admin), SERVED);
    assert_eq!(available_after(stop_orchestrator), SERVED);
    assert_eq!(available_after(stop_etcd), SERVED);
    for (kind, expected) in [("MultiOrch", SERVED), ("MultiAdmin", SERVED), ("MultiShard", DOWN)] {
        let child = ChildReference { kind: kind.to_owned(), ..ChildReference::default() };
        assert_eq!(available_after(|view| view.missing.push(child)), expected, "{kind}");
    }
}

#[test]
fn availability_follows_the_writes_while_an_orchestrator_is_missing() {
    for (writes, message) in [
        (Truth::True, "Clients are served. The orchestrator is not available."),
        (Truth::False, "Database \"users_db\" is not available."),
        (Truth::Unknown, "Database \"users_db\": its availability is unknown."),
    ] {
        let mut view = view(Truth::True);
        stop_orchestrator(&mut view);
        view.children.shards[0].status.as_mut().unwrap().serving_writes = writes;
        let (_, conditions) = cluster_status(&view);
        let available = conditions.iter().find(|condition| condition.type_ == AVAILABLE).unwrap();
        assert_eq!((available.status, available.message.as_str()), (writes, message));
    }
}

#[test]
fn a_lost_topology_counts_unless_writes_are_known_to_be_served() {
    let found = available_after(|view| {
        stop_etcd(view);
        view.children.shards[0].status.as_mut().unwrap().serving_writes = Truth::Unknown;
    });
    assert_eq!(found, DOWN);
}

#[test]
fn clients_need_the_gateways_to_which_secrets_lead() {
    assert_eq!(available_after(|view| stop_gateway(view, 0)), DOWN);
    assert_eq!(available_after(|view| stop_gateway(view, 1)), SERVED);
    assert_eq!(available_after(|view| view.children.cells.clear()), DOWN);
    for (of_role, expected) in [("Direct", SERVED), ("Gateway", DOWN)] {
        let roles = json!([{"name": "web", "access": "owner", "connection": of_role}]);
        let found = available_after(|view| {
            let shard = &mut view.children.shards[0].spec;
            shard.connection = Some(Connection::Direct);
            shard.database_record.as_mut().unwrap().roles = serde_json::from_value(roles).unwrap();
            stop_gateway(view, 0);
        });
        assert_eq!(found, expected, "{of_role}");
    }
}

#[test]
fn the_clients_of_a_unit_need_its_gateway() {
    for (cell, expected) in [(0, DOWN), (1, SERVED)] {
        let found = available_after(|view| {
            let shard = &mut view.children.shards[0].spec;
            let host = format!("{}.multigres.svc", shard.names().multigateway("us-east-1"));
            shard.database_record.as_mut().unwrap().host = host;
            let mut own = view.children.cells[cell].clone();
            own.spec.unit = Some(Box::new(Unit::of(&shard.names())));
            view.children.cells.push(own);
            stop_gateway(view, 2);
        });
        assert_eq!(found, expected, "{cell}");
    }
}

#[test]
fn a_cluster_without_databases_needs_its_topology_and_gateways() {
    let after = |fault: fn(&mut ClusterView)| {
        available_after(|view| {
            view.expected_databases.clear();
            view.children.shards.clear();
            fault(view);
        })
    };
    assert_eq!(after(stop_etcd), DOWN);
    assert_eq!(after(|view| stop_gateway(view, 1)), DOWN);
    assert_eq!(after(stop_orchestrator), SERVED);
}

#[test]
fn outdated_statuses_are_ignored() {
    let mut view = view(Truth::True);
    view.children.shards[0].metadata.generation = Some(2);
    assert_eq!(condition_of(&view, "Available"), (Truth::Unknown, "Unknown"));
    assert_eq!(condition_of(&view, "Progressing"), (Truth::True, "Reconciling"));
}

#[test]
fn a_database_stays_initialized() {
    fn of(change: impl FnOnce(&mut ClusterView)) -> Truth {
        let mut view = view(Truth::True);
        view.children.shards.push(view.children.shards[0].clone());
        for shard in &mut view.children.shards {
            shard.status.as_mut().unwrap().initialized = Truth::False;
        }
        change(&mut view);
        cluster_status(&view).0.databases["users_db"].initialized
    }
    fn status(view: &mut ClusterView) -> &mut MultiShardStatus {
        view.children.shards[1].status.as_mut().unwrap()
    }
    let missing = || vec![ChildReference { kind: "MultiShard".to_owned(), ..ChildReference::default() }];
    assert_eq!(of(|_| ()), Truth::False);
    assert_eq!(of(|view| status(view).initialized = Truth::Unknown), Truth::Unknown);
    assert_eq!(of(|view| status(view).initialized = Truth::True), Truth::True);
    assert_eq!(of(|view| view.children.shards[1].status = None), Truth::Unknown);
    assert_eq!(of(|view| view.children.shards.clear()), Truth::Unknown);
    assert_eq!(of(|view| view.missing = missing()), Truth::Unknown);
    // The cluster keeps what its shards no longer know.
    let before = |view: &mut ClusterView| {
        view.initialized_databases.insert("users_db".to_owned());
    };
    assert_eq!(of(before), Truth::True);
    let other = |view: &mut ClusterView| {
        view.initialized_databases.insert("other".to_owned());
    };
    assert_eq!(of(other), Truth::False);
    // The value is about the past, so a newer spec does not matter.
    assert_eq!(of(|view| view.children.shards[1].metadata.generation = Some(2)), Truth::False);
}

#[test]
fn components_scaled_to_zero_are_not_required() {
    let mut view = view(Truth::True);
    view.children.admin.as_mut().unwrap().spec.replicas = 0;
    view.children.admin.as_mut().unwrap().status.as_mut().unwrap().available = Truth::False;
    assert_eq!(condition_of(&view, "Available"), (Truth::True, "Available"));
}

/// A condition that is true.
fn condition(type_: &str, reason: &str) -> Condition {
    Condition {
        type_: type_.to_owned(),
        status: "True".to_owned(),
        reason: reason.to_owned(),
        message: "m".to_owned(),
        observed_generation: None,
        last_transition_time: k8s_openapi::apimachinery::pkg::apis::meta::v1::Time(
            k8s_openapi::jiff::Timestamp::UNIX_EPOCH,
        ),
    }
}

#[test]
fn an_expiring_certificate_does_not_affect_readiness() {
    let mut view = view(Truth::True);
    let expiring = condition(CERTIFICATE_EXPIRING, CERTIFICATE_EXPIRING);
    view.children.cells[1].status.as_mut().unwrap().conditions.push(expiring);
    assert_eq!(condition_of(&view, CERTIFICATE_EXPIRING), (Truth::True, "CertificateExpiring"));
    assert_eq!(condition_of(&view, "Ready"), (Truth::True, "Ready"));
}

#[test]
fn an_instance_that_cannot_start_is_named_before_other_pods() {
    for (of_etcd, expected) in [("PodCannotStart", "MultiShard"), ("RollingOut", "TopoServer")] {
        let mut view = view(Truth::True);
        let etcd = view.children.topo_server.as_mut().unwrap().status.as_mut().unwrap();
        etcd.conditions = vec![condition("Progressing", of_etcd)];
        view.children.shards[0].status.as_mut().unwrap().conditions =
            vec![condition("Progressing", "PodCannotStart")];
        let (_, conditions) = cluster_status(&view);
        assert!(conditions[0].message.starts_with(expected), "{}", conditions[0].message);
    }
}

#[test]
fn a_stalled_child_stalls_the_cluster() {
    let mut view = view(Truth::True);
    let conditions = [condition("Stalled", "NameTaken"), condition("Progressing", "Creating")];
    view.children.cells[0].status.as_mut().unwrap().conditions.extend(conditions);
    assert_eq!(condition_of(&view, "Stalled"), (Truth::True, "NameTaken"));
    assert_eq!(condition_of(&view, "Progressing"), (Truth::True, "Creating"));
    assert_eq!(condition_of(&view, "Reconciling"), (Truth::False, "NameTaken"));
}

#[test]
fn the_etcd_of_a_cell_must_be_available() {
    for available in [Truth::True, Truth::False, Truth::Unknown] {
        let mut view = view(Truth::True);
        let mut etcd = view.children.topo_server.clone().unwrap();
        etcd.spec.cell = Some("us-west-2".to_owned());
        etcd.status = Some(TopoServerStatus { available, ..TopoServerStatus::default() });
        view.children.cell_topo_servers.push(etcd);
        assert_eq!(condition_of(&view, "Ready").0, available);
        assert_eq!(condition_of(&view, "Available").0, Truth::True);
        let cells = cluster_status(&view).0.cells.into_values();
        assert_eq!(cells.map(|cell| cell.topo_server_available).collect::<Vec<_>>(), [None, Some(available)]);
    }
}

/// etcd accepts 1.5 MB, and a spec can have 660 KB.
#[test]
fn the_status_of_the_largest_cluster_leaves_room_for_its_spec() {
    let pools = json!([{"type": "replica", "cell": "a"}]);
    let group = |index: usize| json!({"name": format!("g{index:024}"), "partitioning": {"shards": 61}, "shardTemplate": {"pools": pools}});
    let database =
        |name: &str| json!({"name": name, "spec": {"tableGroups": (0..11).map(group).collect::<Vec<_>>()}});
    let cluster = json!({"metadata": {"name": "c".repeat(40), "namespace": "n".repeat(63)}, "spec": {
        "globalTopoServer": {"rootPath": "/m"},
        "cells": {"templates": [{"name": "a"}]},
        "databases": {"defaultDatabase": "a", "templates": [database("a"), database("b")]},
    }});
    let children = resolve::children(&serde_json::from_value(cluster).unwrap());
    let expected_databases = ["a", "b"].map(|name| (name.to_owned(), 0)).into();
    let (status, _) = cluster_status(&ClusterView { children, expected_databases, ..ClusterView::default() });
    let bytes = serde_json::to_vec(&status).unwrap().len();
    assert!(status.children.len() > 4000 && bytes < 800_000, "{bytes}");
}
