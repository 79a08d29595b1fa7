//! Every state of a cluster, a child or a backup, computed by the operator's own code.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use k8s_openapi::jiff::Timestamp;
use multigres_crds::resolve;
use multigres_crds::v1alpha1::*;
use multigres_operator::observe::{ObjectKey, Workload};
use multigres_operator::status::backups::record;
use multigres_operator::status::{
    Circumstances, ClusterView, ConditionState, Requirement, Survey, Trouble, child_conditions,
    cluster_status, conditions,
};
use multigres_planner::Reason;
use multigres_planner::backup::part::ShardId;
use serde_json::{Value, json};

use crate::samples::SMALL;

/// A state, and the health that tools should derive from it.
pub struct State {
    pub name: &'static str,
    pub object: Value,
    pub kstatus: &'static str,
    pub argo_cd: &'static str,
}

type Expected = (&'static str, &'static str);

const IN_PROGRESS: Expected = ("InProgress", "Progressing");
const CURRENT: Expected = ("Current", "Healthy");
const FAILED: Expected = ("Failed", "Degraded");

/// All states.
pub fn all() -> Vec<State> {
    let states = clusters().into_iter().chain(shards()).chain(backups());
    states.map(|(name, object, (kstatus, argo_cd))| State { name, object, kstatus, argo_cd }).collect()
}

fn clusters() -> Vec<(&'static str, Value, Expected)> {
    let state = |change: fn(&mut ClusterView)| {
        let mut view = serving();
        change(&mut view);
        cluster_with_status(&view)
    };
    let ready = || cluster_with_status(&serving());
    vec![
        ("cluster-just-created", edited(ready(), "/status", json!({"observedGeneration": -1})), IN_PROGRESS),
        (
            "cluster-awaiting-window",
            state(|view| {
                let waiting = vec!["app/0-inf: 3 pods restart one at a time, primary last".to_owned()];
                let next_window = Some(Time("2026-01-04T02:00:00Z".parse().unwrap()));
                view.changes = Some(ChangesStatus { waiting, next_window, ..ChangesStatus::default() });
            }),
            CURRENT,
        ),
        (
            "cluster-creating",
            state(|view| view.missing = vec![child("MultiShard", "small-app-default-0-inf")]),
            IN_PROGRESS,
        ),
        (
            "cluster-pods-not-ready",
            state(|view| add_condition(view, "Progressing", Reason::PodsNotReady)),
            IN_PROGRESS,
        ),
        (
            "cluster-rolling-out",
            state(|view| add_condition(view, "Progressing", Reason::RollingOut)),
            IN_PROGRESS,
        ),
        (
            "cluster-child-not-looked-at",
            state(|view| view.children.shards[0].metadata.generation = Some(2)),
            IN_PROGRESS,
        ),
        (
            "cluster-retrying",
            state(|view| view.troubles = vec![trouble(Reason::ApplyFailed, false)]),
            IN_PROGRESS,
        ),
        ("cluster-not-known-to-serve", state(|view| serve(view, Truth::Unknown)), IN_PROGRESS),
        ("cluster-ready", ready(), CURRENT),
        ("cluster-changed", edited(ready(), "/metadata/generation", json!(2)), IN_PROGRESS),
        // kstatus has no state for a cluster that matches its spec but does not serve.
        ("cluster-not-serving", state(|view| serve(view, Truth::False)), ("InProgress", "Degraded")),
        (
            "cluster-stalled",
            state(|view| view.troubles = vec![trouble(Reason::TopologyConflict, true)]),
            FAILED,
        ),
        ("cluster-child-stalled", state(stalled_child), FAILED),
        ("cluster-paused", state(|view| view.paused = true), ("Current", "Suspended")),
        (
            "cluster-deleted",
            edited(ready(), "/metadata/deletionTimestamp", json!("2026-01-01T00:00:00Z")),
            ("Terminating", "Progressing"),
        ),
    ]
}

fn shards() -> Vec<(&'static str, Value, Expected)> {
    let complete = Workload { current: true, desired: 3, ready: 3, updated: 3, existing: 3 };
    let state = |workload, circumstances: Circumstances| shard(&survey(workload), &circumstances);
    let ready = || state(complete, Circumstances::default());
    let nothing = Circumstances::default;
    let missing = Survey {
        missing: vec![ObjectKey::new("Service", "n", "small-app-default-0-inf")],
        ..survey(complete)
    };
    let requirement = Requirement {
        met: Truth::Unknown,
        reason: Reason::TopologyUnknown,
        message: "no pooler was seen".to_owned(),
    };
    let awaits = Some((Reason::AwaitingTopology, "the topology does not answer".to_owned()));
    let stalled = || Circumstances { troubles: vec![trouble(Reason::NameTaken, true)], ..nothing() };
    vec![
        ("shard-just-created", edited(ready(), "/status", json!({"observedGeneration": -1})), IN_PROGRESS),
        ("shard-creating", shard(&missing, &nothing()), IN_PROGRESS),
        ("shard-pods-not-ready", state(Workload { ready: 1, ..complete }, nothing()), IN_PROGRESS),
        ("shard-rolling-out", state(Workload { updated: 1, ..complete }, nothing()), IN_PROGRESS),
        ("shard-waiting", state(complete, Circumstances { awaits, ..nothing() }), IN_PROGRESS),
        (
            "shard-not-known-to-serve",
            state(complete, Circumstances { requirements: vec![requirement], ..nothing() }),
            IN_PROGRESS,
        ),
        ("shard-ready", ready(), CURRENT),
        // The missing objects are not being created, because a lasting problem prevents it.
        ("shard-stalled", shard(&missing, &stalled()), FAILED),
        (
            "shard-paused",
            state(complete, Circumstances { paused: true, ..nothing() }),
            ("Current", "Suspended"),
        ),
    ]
}

fn backups() -> Vec<(&'static str, Value, Expected)> {
    let now = Time("2026-01-02T03:04:05Z".parse().unwrap());
    let state = |part: ShardBackup| {
        let mut backup = MultigresBackup::new(
            "nightly",
            MultigresBackupSpec { cluster: "small".into(), database: "app".into(), ..Default::default() },
        );
        backup.metadata.generation = Some(1);
        let shard = ShardId { table_group: "default".into(), shard: "0-inf".into() };
        let part = ShardBackup { table_group: "default".into(), shard: "0-inf".into(), ..part };
        backup.status = Some(record::status(&backup, vec![part], &[shard], None, &now));
        serde_json::to_value(backup).unwrap()
    };
    let ended = |error: Option<&str>| ShardBackup {
        completion_time: Some(now.clone()),
        error: error.map(str::to_owned),
        ..ShardBackup::default()
    };
    let pooler = Some("small-app-default-0-inf-a-primary-pg-1".to_owned());
    vec![
        ("backup-running", state(ShardBackup { pooler, ..ShardBackup::default() }), IN_PROGRESS),
        ("backup-complete", state(ended(None)), CURRENT),
        // For kstatus, a failed backup is complete.
        ("backup-failed", state(ended(Some("the repository is full"))), ("Current", "Degraded")),
    ]
}

fn edited(mut object: Value, pointer: &str, value: Value) -> Value {
    let (parent, key) = pointer.rsplit_once('/').unwrap();
    object.pointer_mut(parent).unwrap()[key] = value;
    object
}

fn child(kind: &str, name: &str) -> ChildReference {
    ChildReference { kind: kind.to_owned(), name: name.to_owned() }
}

fn trouble(reason: Reason, lasting: bool) -> Trouble {
    Trouble { reason, message: "another cluster has it".to_owned(), lasting }
}

fn small() -> MultigresCluster {
    let mut cluster: MultigresCluster = serde_saphyr::from_str(SMALL).unwrap();
    cluster.metadata.namespace = Some("multigres".to_owned());
    cluster.metadata.generation = Some(1);
    cluster
}

/// A cluster whose children all serve.
fn serving() -> ClusterView {
    let cluster = small();
    let mut children = resolve::children(&cluster);
    children.topo_server.as_mut().unwrap().status = Some(TopoServerStatus::default());
    children.admin.as_mut().unwrap().status = Some(MultiAdminStatus::default());
    children.orch.as_mut().unwrap().status = Some(MultiOrchStatus::default());
    children.cells[0].status = Some(MultiCellStatus::default());
    children.shards[0].status = Some(MultiShardStatus { ready_instances: 3, ..MultiShardStatus::default() });
    let mut view = ClusterView {
        topology_managed: true,
        expected_cells: children.cells.iter().map(|cell| cell.spec.cell.clone()).collect(),
        children,
        expected_databases: [("app".to_owned(), 3)].into(),
        ..ClusterView::default()
    };
    serve(&mut view, Truth::True);
    view.children.topo_server.as_mut().unwrap().status.as_mut().unwrap().available = Truth::True;
    view.children.admin.as_mut().unwrap().status.as_mut().unwrap().available = Truth::True;
    view.children.orch.as_mut().unwrap().status.as_mut().unwrap().available = Truth::True;
    view.children.cells[0].status.as_mut().unwrap().gateway_available = Truth::True;
    view
}

fn serve(view: &mut ClusterView, serving: Truth) {
    view.children.shards[0].status.as_mut().unwrap().serving_writes = serving;
}

/// Adds a condition to a child.
fn add_condition(view: &mut ClusterView, type_: &'static str, reason: Reason) {
    let added = vec![ConditionState::new(type_, true, reason, "1 of 3 pods are up to date")];
    view.children.shards[0].status.as_mut().unwrap().conditions.extend(first_conditions(added));
}

/// Makes a child stalled, although it still has work to do.
fn stalled_child(view: &mut ClusterView) {
    add_condition(view, "Stalled", Reason::NameTaken);
    add_condition(view, "Progressing", Reason::Creating);
}

fn first_conditions(current: Vec<ConditionState>) -> Vec<Condition> {
    conditions(&[], Some(1), &Time(Timestamp::UNIX_EPOCH), current)
}

fn cluster_with_status(view: &ClusterView) -> Value {
    let (mut status, current) = cluster_status(view);
    status.observed_generation = Some(1);
    status.conditions = first_conditions(current);
    serde_json::to_value(MultigresCluster { status: Some(status), ..small() }).unwrap()
}

fn survey(workload: Workload) -> Survey {
    let key = ObjectKey::new("StatefulSet", "multigres", "small-app-default-0-inf-a-primary-pg");
    Survey { missing: Vec::new(), workloads: [(key, workload)].into() }
}

fn shard(survey: &Survey, circumstances: &Circumstances) -> Value {
    let mut shard = resolve::children(&small()).shards.remove(0);
    shard.metadata.generation = Some(1);
    shard.status = Some(MultiShardStatus {
        observed_generation: Some(1),
        conditions: first_conditions(child_conditions(survey, circumstances)),
        ready_instances: survey.ready(),
        ..MultiShardStatus::default()
    });
    serde_json::to_value(shard).unwrap()
}
