//! The state of a cluster as a tree. Pure.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{Container, Pod};
use kube::ResourceExt;
use multigres_crds::labels::{self, Component};
use multigres_crds::resolve;
use multigres_crds::v1alpha1::*;
use serde::Serialize;

use super::moves::Moves;
use super::objects::Objects;
use super::problems::{self, Problem};
use crate::cli::ctl::pods::{containers, instances, is_ready};
use crate::cli::ctl::shards::order;

/// A cluster with its parts.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Tree {
    pub namespace: String,
    pub name: String,
    /// Problems, the most important first.
    pub problems: Vec<Problem>,
    /// Progress of a change of the pods.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rollout: Option<RolloutStatus>,
    /// The change that waits for a window, and when that begins.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waiting: Option<String>,
    /// True if it runs no pod on purpose.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub hibernated: bool,
    pub topology_server: Part,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub admin: Option<Part>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub orchestrator: Option<Part>,
    pub cells: Vec<Cell>,
    pub databases: Vec<Database>,
    /// Reasons why something is not shown.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hidden: Vec<String>,
}

/// A component that serves the whole cluster, or a whole cell.
#[derive(Clone, Debug, Serialize)]
pub struct Part {
    pub available: Truth,
    /// True if the cluster asks for no pod of it.
    #[serde(skip)]
    pub is_left_out: bool,
    pub pods: Vec<PodState>,
}

/// A cell with its gateways.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Cell {
    pub name: String,
    pub gateway_available: Truth,
    /// True if the cluster asks for no gateway in it.
    #[serde(skip)]
    pub has_no_gateway: bool,
    pub gateways: Vec<PodState>,
    /// The cell's own etcd, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topology_server: Option<Part>,
}

/// A database with its shards.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Database {
    pub name: String,
    #[serde(flatten)]
    pub status: DatabaseStatus,
    pub shards: Vec<ShardState>,
    #[serde(flatten)]
    pub moves: Moves,
}

/// A shard with its instances.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ShardState {
    pub table_group: String,
    pub shard: String,
    /// Its data version, if that is still being built.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_data_version: Option<i32>,
    pub serving_writes: Truth,
    /// The entry of the shard map, if clients can reach the shard.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<ShardAddress>,
    pub instances: Vec<PodState>,
    /// The data volume of each instance.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub volumes: BTreeMap<String, VolumeUse>,
    /// The pods that copy a backup.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub copies: BTreeMap<String, CopyProgress>,
    /// Progress of an unfinished import.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub import: Option<ImportStatus>,
    /// The gateways and orchestrators that serve only this shard.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub gateways: Vec<PodState>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub orchestrators: Vec<PodState>,
}

/// A pod.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PodState {
    pub name: String,
    /// `ready`, or another state.
    pub state: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    /// True if an instance follows the primary, so that its copies of commits count. None if this is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub joined: Option<bool>,
    /// Bytes of the primary's WAL that a standby has not applied yet, if known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lag_bytes: Option<u64>,
    pub restarts: i32,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
}

/// Role of an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    Primary,
    Standby,
}

impl Tree {
    /// Computes the tree of a cluster.
    pub fn new(objects: &Objects) -> Self {
        let status = objects.cluster.status.clone().unwrap_or_default();
        let wanted = resolve::children_without_shards(&objects.cluster);
        let is_left_out = |component| match component {
            Component::MultiAdmin => wanted.admin.as_ref().is_some_and(|admin| admin.spec.replicas == 0),
            Component::MultiOrch => {
                wanted.orch.is_some() && !wanted.all::<MultiOrch>().any(|it| it.spec.has_pods())
            }
            _ => false,
        };
        let part = |component, available| Part {
            available,
            is_left_out: is_left_out(component),
            pods: pods_of(objects, component, &[]),
        };
        let topology = status.global_topo_server.unwrap_or_default().etcd.available;
        let cell = |(name, cell): (String, CellStatus)| Cell {
            gateways: pods_of(objects, Component::MultiGateway, &[(labels::CELL, name.as_str())]),
            gateway_available: cell.gateway_available,
            has_no_gateway: wanted.cells.iter().map(|it| &it.spec).any(|it| {
                it.cell == name
                    && it.unit.is_none()
                    && it.multi_gateway.replicas == 0
                    && it.multi_gateway.autoscaled != Some(true)
            }),
            topology_server: cell.topo_server_available.map(|available| Part {
                available,
                is_left_out: false,
                pods: pods_of(objects, Component::CellEtcd, &[(labels::CELL, name.as_str())]),
            }),
            name,
        };
        Self {
            namespace: objects.cluster.namespace().unwrap_or_default(),
            name: objects.cluster.name_any(),
            problems: problems::of(objects),
            rollout: status.rollout,
            hibernated: is_true(&status.conditions, HIBERNATED),
            waiting: condition(&status.conditions, CHANGES_WAITING).map(|waiting| waiting.message.clone()),
            topology_server: part(Component::Etcd, topology),
            admin: status.admin.map(|admin| part(Component::MultiAdmin, admin.available)),
            orchestrator: status.orchestrator.map(|orch| part(Component::MultiOrch, orch.available)),
            cells: status.cells.into_iter().map(cell).collect(),
            databases: databases(objects),
            hidden: objects.hidden.clone(),
        }
    }
}

/// The databases of the spec, and those that still have a shard.
fn databases(objects: &Objects) -> Vec<Database> {
    let written = objects.cluster.spec.databases.iter().flat_map(|databases| &databases.templates);
    let written = written.map(|template| template.name.as_str());
    let existing = objects.shards.iter().map(|shard| shard.spec.database.as_str());
    let names: BTreeSet<&str> = written.chain(existing).collect();
    names.into_iter().map(|name| database(objects, name)).collect()
}

fn database(objects: &Objects, name: &str) -> Database {
    let status = objects.cluster.status.as_ref().and_then(|status| status.databases.get(name));
    let mut shards: Vec<&MultiShard> =
        objects.shards.iter().filter(|shard| shard.spec.database == name && !shard.spec.rests()).collect();
    shards.sort_by_key(|shard| (!shard.spec.is_published(), order(&shard.spec)));
    Database {
        name: name.to_owned(),
        // The key `shards` is taken. Each shard has its own entry of the map.
        status: DatabaseStatus { shards: Vec::new(), ..status.cloned().unwrap_or_default() },
        moves: Moves::of(&shards, &objects.moves),
        shards: shards.into_iter().map(|found| shard(objects, found)).collect(),
    }
}

fn shard(objects: &Objects, shard: &MultiShard) -> ShardState {
    let MultiShardSpec { database, table_group, shard: range, .. } = &shard.spec;
    let place = [
        (labels::DATABASE, database),
        (labels::TABLE_GROUP, table_group),
        (labels::SHARD, &shard.spec.names().label()),
    ];
    let place = place.map(|(label, value)| (label, value.as_str()));
    let mut found = pods_of(objects, Component::MultiPooler, &place);
    if objects.pods.is_some() {
        let wanted = instances(&shard.spec).map(|(name, _)| name);
        let missing: Vec<String> = wanted.filter(|name| found.iter().all(|pod| pod.name != *name)).collect();
        found.extend(missing.into_iter().map(PodState::missing));
        found.sort_by(|one, another| one.name.cmp(&another.name));
    }
    for pod in &mut found {
        pod.role = role(shard, &pod.name);
        pod.joined = joined(shard, &pod.name);
        pod.lag_bytes = objects.lags.get(&pod.name).copied();
    }
    let status = shard.status.clone().unwrap_or_default();
    ShardState {
        table_group: table_group.clone(),
        shard: range.clone(),
        next_data_version: (!shard.spec.is_published()).then(|| shard.spec.version()),
        serving_writes: status.serving_writes,
        address: shard.address(),
        instances: found,
        volumes: status.volumes,
        copies: status.copies,
        import: status.import.filter(|import| !import.step.is_final()),
        gateways: pods_of(objects, Component::UnitGateway, &place),
        orchestrators: pods_of(objects, Component::UnitOrch, &place),
    }
}

fn role(shard: &MultiShard, pod: &str) -> Option<Role> {
    let primary = shard.status.as_ref()?.primary.as_ref()?;
    Some(if primary == pod { Role::Primary } else { Role::Standby })
}

/// True if an instance follows the primary, according to the condition `Ready` of its shard. A shard is ready only
/// if all of its instances follow the primary. Otherwise, the condition may name one that does not.
fn joined(shard: &MultiShard, pod: &str) -> Option<bool> {
    let ready = condition(&shard.status.as_ref()?.conditions, READY)?;
    let names_it = || ready.message.split(' ').any(|word| word == pod);
    match (ready.status.as_str(), ready.reason.as_str()) {
        ("True", _) => Some(true),
        (_, "NotReplicating") if names_it() => Some(false),
        _ => None,
    }
}

/// The pods of a component that have all of these labels.
fn pods_of(objects: &Objects, component: Component, place: &[(&str, &str)]) -> Vec<PodState> {
    let component = (labels::COMPONENT, component.as_str());
    let has =
        |pod: &Pod, (label, value): (&str, &str)| pod.labels().get(label).is_some_and(|found| found == value);
    let pods = objects.pods.iter().flatten();
    let found = pods.filter(|pod| has(pod, component) && place.iter().all(|label| has(pod, *label)));
    let mut pods: Vec<PodState> = found.map(PodState::new).collect();
    pods.sort_by(|one, another| one.name.cmp(&another.name));
    pods
}

impl PodState {
    fn new(pod: &Pod) -> Self {
        Self {
            name: pod.name_any(),
            state: state(pod),
            restarts: containers(pod).map(|container| container.restart_count).sum(),
            image: main_container(pod).and_then(|container| container.image.clone()),
            ..Self::default()
        }
    }

    /// An instance that should exist.
    fn missing(name: String) -> Self {
        Self { name, state: "missing".to_owned(), ..Self::default() }
    }
}

/// The container that runs PostgreSQL, or else the first one.
fn main_container(pod: &Pod) -> Option<&Container> {
    let spec = pod.spec.as_ref()?;
    let mut sidecars = spec.init_containers.iter().flatten();
    sidecars.find(|container| container.name == "pgctld").or_else(|| spec.containers.first())
}

fn state(pod: &Pod) -> String {
    let status = pod.status.as_ref();
    if pod.metadata.deletion_timestamp.is_some() {
        return "terminating".to_owned();
    }
    if is_ready(pod) {
        return "ready".to_owned();
    }
    let waiting =
        containers(pod).find_map(|container| container.state.as_ref()?.waiting.as_ref()?.reason.clone());
    let phase = status.and_then(|status| status.phase.as_deref()).unwrap_or("Pending");
    waiting.unwrap_or_else(|| if phase == "Running" { "not ready".to_owned() } else { phase.to_lowercase() })
}
