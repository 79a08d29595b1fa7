//! Computes the status of a cluster from that of its children.

mod availability;
mod conditions;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{Children, image_tag};
use multigres_crds::v1alpha1::*;
use multigres_crds::{migration, with_child_type};

use self::conditions::cluster_conditions;
use super::backups::over_all;
use super::conditions::{ConditionState, Trouble};

/// Input of a cluster's status.
#[derive(Debug, Default)]
pub struct ClusterView {
    /// True if the operator manages the topology server.
    pub topology_managed: bool,
    /// True if an external topology server answers.
    pub external_topology: Truth,
    /// The children that exist.
    pub children: Children,
    /// Names of the cells in the spec.
    pub expected_cells: Vec<String>,
    /// Names of the databases in the spec, and their number of instances.
    pub expected_databases: BTreeMap<String, i32>,
    /// Names of the databases that an earlier status reported as initialized.
    pub initialized_databases: BTreeSet<String>,
    /// The data versions of each database, and the highest number so far.
    pub versions: BTreeMap<String, (Vec<DataVersion>, Option<i32>)>,
    /// Children that should exist but do not.
    pub missing: Vec<ChildReference>,
    /// Problems that occurred.
    pub troubles: Vec<Trouble>,
    /// True if the cluster is paused, so that the operator writes nothing.
    pub paused: bool,
    /// The changes of a cluster with windows or rehearsals.
    pub changes: Option<ChangesStatus>,
    /// The rollout that follows an upgrade of the operator.
    pub upgrade: Option<UpgradeStatus>,
    /// The state of a cluster whose components do not all demand TLS.
    pub tls: Option<TlsState>,
    /// True if the former values could not be written into the spec.
    pub is_unmigrated: bool,
}

/// The state of a cluster whose components do not all demand TLS.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsState {
    /// Its stage.
    pub stage: TlsStage,
    /// The reason why the stage waits. None while the spec asks for no TLS, or the change has not begun.
    pub message: Option<String>,
    /// True if only a person can end the stage.
    pub needs_person: bool,
}

/// Reported state of one child of any kind.
struct ChildState<'a> {
    reference: ChildReference,
    current: bool,
    conditions: &'a [Condition],
    rollout: Option<&'a RolloutStatus>,
}

impl ChildState<'_> {
    fn says(&self, what: &str) -> String {
        format!("{} {}: {what}", self.reference.kind, self.reference.name)
    }
}

impl ClusterView {
    fn child_states(&self) -> Vec<ChildState<'_>> {
        let of_kind = |kind: ChildKind| -> Vec<ChildState<'_>> {
            with_child_type!(kind, K => {
                let children = self.children.all::<K>();
                children.map(|K { metadata, status, .. }| ChildState {
                    reference: ChildReference {
                        kind: kind.as_str().to_owned(),
                        name: metadata.name.clone().unwrap_or_default(),
                    },
                    current: status.as_ref().and_then(|status| status.observed_generation) == metadata.generation,
                    conditions: status.as_ref().map_or(&[], |status| &status.conditions),
                    rollout: status.as_ref().and_then(|status| status.rollout.as_ref()),
                })
                .collect()
            })
        };
        ChildKind::ALL.into_iter().flat_map(of_kind).collect()
    }
}

/// The status without its conditions, and the conditions without their transition times.
pub fn cluster_status(view: &ClusterView) -> (MultigresClusterStatus, Vec<ConditionState>) {
    let etcd = topology(view);
    let cells = cells(view);
    let databases = databases(view);
    let admin = view.children.admin.as_ref().map(|admin| AdminStatus {
        available: current(
            admin.metadata.generation,
            admin.status.as_ref().map(|s| (s.observed_generation, s.available)),
        ),
        service_name: admin.status.as_ref().map_or_default(|status| status.service_name.clone()),
    });
    let orchestrator = orchestrator(&view.children);
    let parts = availability::parts(view, etcd, &cells, &databases, admin.as_ref());
    let children = view.child_states();
    let conditions = cluster_conditions(view, &children, &parts);
    let status = MultigresClusterStatus {
        observed_generation: None,
        conditions: Vec::new(),
        summary: Some(summary(&view.children, &databases)),
        global_topo_server: Some(GlobalTopoServerStatus { etcd: EtcdStatus { available: etcd } }),
        cells,
        databases,
        admin,
        orchestrator,
        rollout: rollout(&children),
        children: references(children),
        changes: view.changes.clone(),
        upgrade: view.upgrade.clone(),
        internal_tls: view.tls.as_ref().map(|tls| tls.stage),
        format: (!view.is_unmigrated).then_some(migration::FORMAT),
    };
    (status, conditions)
}

fn summary(children: &Children, databases: &BTreeMap<String, DatabaseStatus>) -> ClusterSummary {
    let ready: i32 = databases.values().map(|database| database.ready_instances).sum();
    let desired: i32 = databases.values().map(|database| database.desired_instances).sum();
    let writes = Truth::all(databases.values().map(|database| database.serving_writes));
    let primary_cells =
        children.shards.iter().filter_map(|shard| shard.status.as_ref()?.primary_cell.as_deref());
    let gateways = children.cells.iter().map(|cell| &cell.spec.multi_gateway.image);
    let pools = children.shards.iter().flat_map(|shard| &shard.spec.pools);
    let poolers = pools.map(|pool| &pool.multi_pooler.image);
    ClusterSummary {
        instances: format!("{ready}/{desired}"),
        writes: (!databases.is_empty()).then_some(writes),
        primary_cell: distinct(primary_cells),
        version: distinct(gateways.chain(poolers).filter_map(|image| image_tag(image))),
    }
}

/// The distinct texts in alphabetical order, separated by commas. None if there are none.
fn distinct<'a>(texts: impl Iterator<Item = &'a str>) -> Option<String> {
    let texts: BTreeSet<&str> = texts.collect();
    (!texts.is_empty()).then(|| texts.into_iter().collect::<Vec<_>>().join(","))
}

/// A value from a child's status. Unknown if the status is of an older generation.
fn current(generation: Option<i64>, reported: Option<(Option<i64>, Truth)>) -> Truth {
    match reported {
        Some((observed, truth)) if observed == generation => truth,
        _ => Truth::Unknown,
    }
}

fn topology(view: &ClusterView) -> Truth {
    match &view.children.topo_server {
        Some(etcd) => etcd_available(etcd),
        None if view.topology_managed => Truth::False,
        None => view.external_topology,
    }
}

/// The orchestrators of all topology roots together. If none is to run, those of the cluster's own root.
fn orchestrator(children: &Children) -> Option<OrchestratorStatus> {
    let mut running = children.all::<MultiOrch>().filter(|orch| orch.spec.has_pods()).peekable();
    let available = match running.peek() {
        Some(_) => Truth::all(running.map(orch_available)),
        None => orch_available(children.orch.as_ref()?),
    };
    Some(OrchestratorStatus { available })
}

fn etcd_available(TopoServer { metadata, status, .. }: &TopoServer) -> Truth {
    current(metadata.generation, status.as_ref().map(|status| (status.observed_generation, status.available)))
}

fn orch_available(MultiOrch { metadata, status, .. }: &MultiOrch) -> Truth {
    current(metadata.generation, status.as_ref().map(|status| (status.observed_generation, status.available)))
}

fn gateway_available(MultiCell { metadata, status, .. }: &MultiCell) -> Truth {
    current(
        metadata.generation,
        status.as_ref().map(|status| (status.observed_generation, status.gateway_available)),
    )
}

fn cells(view: &ClusterView) -> BTreeMap<String, CellStatus> {
    let missing = |name: &String| {
        (name.clone(), CellStatus { gateway_available: Truth::False, topo_server_available: None })
    };
    let mut cells: BTreeMap<String, CellStatus> = view.expected_cells.iter().map(missing).collect();
    for cell in view.children.cells.iter().filter(|cell| cell.spec.unit.is_none()) {
        let mut etcds = view.children.cell_topo_servers.iter();
        let managed = etcds.find(|etcd| etcd.spec.cell.as_ref() == Some(&cell.spec.cell)).map(etcd_available);
        let observed = CellStatus {
            gateway_available: gateway_available(cell),
            topo_server_available: managed.or_else(|| cell.status.as_ref()?.topo_server_available),
        };
        cells.insert(cell.spec.cell.clone(), observed);
    }
    cells
}

fn databases(view: &ClusterView) -> BTreeMap<String, DatabaseStatus> {
    let expected = view.expected_databases.iter().map(|(name, desired_instances)| {
        let shards: Vec<&MultiShard> =
            view.children.shards.iter().filter(|shard| shard.spec.database == *name).collect();
        let ready = shards
            .iter()
            .filter_map(|shard| shard.status.as_ref())
            .map(|status| status.ready_instances)
            .sum();
        let serving = Truth::all(shards.iter().map(|shard| {
            let reported =
                shard.status.as_ref().map(|status| (status.observed_generation, status.serving_writes));
            current(shard.metadata.generation, reported)
        }));
        let statuses = || shards.iter().flat_map(|shard| &shard.status);
        let slots: BTreeSet<&String> = statuses().flat_map(|status| &status.logical_slots).collect();
        let logical_slots: Vec<String> = slots.into_iter().take(100).cloned().collect();
        let follows = |slot: &&String| {
            statuses().all(|it| !it.logical_slots.contains(slot) || it.following_slots.contains(slot))
        };
        let (data_versions, highest_data_version) = view.versions.get(name).cloned().unwrap_or_default();
        let status = DatabaseStatus {
            data_versions,
            highest_data_version,
            following_slots: logical_slots.iter().filter(follows).cloned().collect(),
            logical_slots,
            desired_instances: *desired_instances,
            ready_instances: ready,
            serving_writes: if shards.is_empty() { Truth::False } else { serving },
            initialized: initialized(view, name, &shards),
            shards: shards.iter().filter_map(|shard| shard.address()).collect(),
            backup: over_all(shards.iter().map(|shard| shard.status.as_ref()?.backup.as_ref())),
            import: shards.iter().find_map(|shard| shard.status.as_ref()?.import.clone()),
        };
        (name.clone(), status)
    });
    expected.collect()
}

/// True if a database ever had data. Statuses of older generations count too, because this is about the past. For a
/// missing shard, the value is unknown.
fn initialized(view: &ClusterView, database: &str, shards: &[&MultiShard]) -> Truth {
    let is_missing = shards.is_empty() || view.missing.iter().any(|child| child.kind == "MultiShard");
    let missing = is_missing.then_some(Truth::Unknown);
    let before = view.initialized_databases.contains(database).then_some(Truth::True);
    let reported =
        |shard: &&MultiShard| shard.status.as_ref().map_or(Truth::Unknown, |status| status.initialized);
    Truth::any(shards.iter().map(reported).chain(missing).chain(before))
}

fn rollout(children: &[ChildState<'_>]) -> Option<RolloutStatus> {
    let under_way: Vec<&RolloutStatus> = children.iter().filter_map(|child| child.rollout).collect();
    let first = under_way.first()?;
    Some(RolloutStatus {
        updated: under_way.iter().map(|rollout| rollout.updated).sum(),
        total: under_way.iter().map(|rollout| rollout.total).sum(),
        waiting_for: first.waiting_for.clone(),
    })
}

fn references(children: Vec<ChildState<'_>>) -> Vec<ChildReference> {
    let mut references: Vec<ChildReference> = children.into_iter().map(|child| child.reference).collect();
    references.sort();
    references
}
