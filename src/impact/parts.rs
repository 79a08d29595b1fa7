//! The parts of a cluster that run pods or store data, as built by the controllers' builders.

use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;

use kube::ResourceExt;
use kube::core::object::HasSpec;
use multigres_crds::kind::ChildKind;
use multigres_crds::labels::Component;
use multigres_crds::resolve::{ChildType, Children, section_is_managed};
use multigres_crds::v1alpha1::{
    MultiCell, MultiOrch, MultiShard, MultiShardSpec, MultigresCluster, TopologyReference, Unit,
};
use multigres_crds::{defaults, labels, migration, names, with_child_type};
use strum::IntoEnumIterator;

use crate::build::{Build, Environment, Manifest};

/// The name under which the children of all databases are built.
const ANY_DATABASE: &str = "any";
/// Number of different children among which an equal one is sought. Equal ones are close to each other.
const RECENT: usize = 24;

/// The names by which messages identify a shard.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ShardName {
    pub database: String,
    pub table_group: String,
    range: String,
}

impl ShardName {
    /// The shard of a child.
    pub fn of(spec: &MultiShardSpec) -> Self {
        Self {
            database: spec.database.clone(),
            table_group: spec.table_group.clone(),
            range: spec.shard.clone(),
        }
    }

    /// True for the only shard of the table group `default`.
    pub fn is_default(&self) -> bool {
        self.table_group == defaults::TABLE_GROUP && self.range == defaults::ALL_KEYS
    }
}

impl fmt::Display for ShardName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { database, table_group, range } = self;
        if self.is_default() {
            f.write_str(database)
        } else if table_group == defaults::TABLE_GROUP {
            write!(f, "{database}/{range}")
        } else {
            write!(f, "{database}/{table_group}/{range}")
        }
    }
}

/// Identifies a workload or volume independently of its object name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// A component of the whole cluster or of a cell, which may serve only one shard.
    Component { name: &'static str, cell: Option<String>, unit: Option<ShardName> },
    /// The instances of a pool.
    Pool { shard: ShardName, pool: String },
    /// The backup volume of a shard.
    Backups(ShardName),
}

impl Part {
    /// Determines the part from the labels of an object that has pods or is a volume.
    fn of(manifest: &Manifest) -> Option<Self> {
        let label = |key: &str| manifest.label(key).map(str::to_owned);
        let shard = || {
            Some(ShardName {
                database: label(labels::DATABASE)?,
                table_group: label(labels::TABLE_GROUP)?,
                range: label(labels::SHARD)?,
            })
        };
        let is_workload = manifest.pod_template().is_some();
        match (shard(), label(labels::POOL)) {
            (Some(shard), Some(pool)) if is_workload => Some(Self::Pool { shard, pool }),
            (Some(shard), None) if manifest.resource.kind == "PersistentVolumeClaim" => {
                Some(Self::Backups(shard))
            }
            (unit, None) if is_workload => {
                Some(Self::Component { name: program(manifest)?, cell: label(labels::CELL), unit })
            }
            _ => None,
        }
    }

    /// The same part of another shard.
    fn in_shard(&self, shard: ShardName) -> Self {
        match self {
            Self::Component { name, cell, .. } => {
                Self::Component { name, cell: cell.clone(), unit: Some(shard) }
            }
            Self::Pool { pool, .. } => Self::Pool { shard, pool: pool.clone() },
            Self::Backups(_) => Self::Backups(shard),
        }
    }

    /// The shard with which the part is removed.
    pub fn owner(&self) -> Option<&ShardName> {
        if let Self::Component { unit, .. } = self { unit.as_ref() } else { self.shard() }
    }

    /// The shard whose data the part stores.
    pub fn shard(&self) -> Option<&ShardName> {
        match self {
            Self::Component { .. } => None,
            Self::Pool { shard, .. } | Self::Backups(shard) => Some(shard),
        }
    }
}

/// The component of a workload, whether it serves the cluster, a cell or a unit.
fn program(manifest: &Manifest) -> Option<&'static str> {
    let label = manifest.label(labels::COMPONENT)?;
    if label == labels::REPOSITORY_COMPONENT {
        return Some("backup server");
    }
    let component = match Component::iter().find(|component| component.as_str() == label)? {
        Component::UnitOrch => Component::MultiOrch,
        Component::CellEtcd => Component::Etcd,
        component => component,
    };
    Some(component.as_str())
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Component { name, cell, unit } => {
                f.write_str(name)?;
                cell.iter().try_for_each(|cell| write!(f, " {cell}"))?;
                unit.iter().try_for_each(|unit| write!(f, " of {unit}"))
            }
            Self::Pool { shard, pool } => write!(f, "{shard} {pool}"),
            Self::Backups(shard) => write!(f, "{shard} backups"),
        }
    }
}

/// The object of a part.
pub struct Built {
    /// The kind whose section decides if the object is managed.
    section: ChildKind,
    /// The object.
    pub manifest: Rc<Manifest>,
    /// True if its pods run with the template of an earlier release, and not with that of `manifest`.
    pub has_earlier_template: bool,
}

impl Built {
    /// True if a cluster manages the section of the object.
    pub fn is_managed_by(&self, cluster: &MultigresCluster) -> bool {
        section_is_managed(&cluster.spec, self.section)
    }

    /// Number of pods.
    pub fn pods(&self) -> i64 {
        self.manifest.replicas().map_or(0, i64::from)
    }

    /// Number of volumes: one per pod if its template has any, or the object itself.
    pub fn volumes(&self) -> i64 {
        match self.manifest.pod_template() {
            None => 1,
            Some(_) if self.storage().is_some() => self.pods(),
            Some(_) => 0,
        }
    }

    /// True if Kubernetes starts the new pod before it removes the old one.
    pub fn is_deployment(&self) -> bool {
        self.manifest.resource.kind == "Deployment"
    }

    /// True if the pods belong to a shard with a topology root of its own.
    pub fn is_of_unit(&self) -> bool {
        self.manifest.label(labels::UNIT).is_some()
    }

    /// Storage request of each volume, as it was written.
    pub fn storage(&self) -> Option<&str> {
        self.manifest.storage_request()
    }
}

/// All parts of a cluster.
pub type Parts = BTreeMap<Part, Built>;

/// The parts that are built from these children.
pub fn parts(mut children: Children, environment: &Environment) -> Parts {
    let of_units = children.cells.extract_if(.., |cell| cell.spec.unit.is_some());
    let mut parts = Parts::new();
    add_shared(&mut parts, ChildKind::MultiCell, of_units.filter_map(nameless_cell), environment);
    add_shared(
        &mut parts,
        ChildKind::MultiOrch,
        children.unit_orchs.drain(..).filter_map(nameless_orch),
        environment,
    );
    add_shared(&mut parts, ChildKind::MultiShard, children.shards.drain(..).map(nameless_shard), environment);
    for kind in ChildKind::ALL {
        with_child_type!(kind, K => for child in children.all::<K>() {
            // The etcd of a cell belongs to the section of the cells.
            let section = if child.labels().contains_key(labels::CELL) { ChildKind::MultiCell } else { kind };
            let has_earlier_template = migration::has_earlier_templates(kind, &child.spec.pods);
            for manifest in child.workloads(environment) {
                let part = Part::of(&manifest);
                parts.extend(part.map(|part| (part, Built { section, manifest: manifest.into(), has_earlier_template })));
            }
        });
    }
    parts
}

/// Adds the parts of children that belong to a shard. A cluster may have thousands, most of which differ only in their
/// names and roots. So they come without these, and equal ones are built only once.
fn add_shared<K: Build + ChildType + HasSpec<Spec: PartialEq>>(
    parts: &mut Parts,
    section: ChildKind,
    children: impl Iterator<Item = (ShardName, K)>,
    environment: &Environment,
) {
    type Objects = Vec<(Part, Rc<Manifest>)>;
    let mut known: Vec<(K, Objects)> = Vec::new();
    for (shard, child) in children {
        let has_earlier_template = migration::has_earlier_templates(K::CHILD_KIND, child.pods());
        let age = known.iter().rev().take(RECENT).position(|(other, _)| other.spec() == child.spec());
        if age.is_none() {
            let built = child.workloads(environment).into_iter();
            known.push((
                child,
                built.filter_map(|manifest| Some((Part::of(&manifest)?, Rc::new(manifest)))).collect(),
            ));
        }
        for (part, manifest) in &known[known.len() - 1 - age.unwrap_or(0)].1 {
            parts.insert(
                part.in_shard(shard.clone()),
                Built { section, manifest: Rc::clone(manifest), has_earlier_template },
            );
        }
    }
}

fn any_unit() -> Unit {
    Unit {
        database: ANY_DATABASE.to_owned(),
        table_group: defaults::TABLE_GROUP.to_owned(),
        shard: defaults::ALL_KEYS.to_owned(),
        data_version: None,
    }
}

/// Removes the name of a unit from roots, and returns it.
fn take_name<const N: usize>(unit: Unit, topologies: [&mut TopologyReference; N]) -> ShardName {
    let own_root = unit.names("").root("");
    for topology in topologies {
        topology.root_path = topology.root_path.replace(&own_root, "");
    }
    ShardName { database: unit.database, table_group: unit.table_group, range: unit.shard }
}

fn nameless_cell(mut cell: MultiCell) -> Option<(ShardName, MultiCell)> {
    let unit = *cell.spec.unit.take()?;
    Some((take_name(unit, [&mut cell.spec.global_topology, &mut cell.spec.topology]), cell))
}

fn nameless_orch(mut orch: MultiOrch) -> Option<(ShardName, MultiOrch)> {
    let unit = *orch.spec.unit.replace(Box::new(any_unit()))?;
    orch.spec.databases.fill(ANY_DATABASE.to_owned());
    Some((take_name(unit, [&mut orch.spec.global_topology]), orch))
}

fn nameless_shard(mut shard: MultiShard) -> (ShardName, MultiShard) {
    let spec = &mut shard.spec;
    let name = take_name(Unit::of(&spec.names()), [&mut spec.global_topology]);
    if spec.password.secret_key_ref.name == names::password(&spec.cluster, &spec.database) {
        spec.password.secret_key_ref.name.clear();
    }
    let any = any_unit();
    spec.data_version = None;
    (spec.database, spec.table_group, spec.shard) = (any.database, any.table_group, any.shard);
    if let Some(record) = &mut spec.database_record {
        (record.host, record.lead, record.shards) = (String::new(), None, Vec::new());
    }
    if let Some(from) = &mut spec.restore_from {
        from.shard = None;
    }
    (name, shard)
}

/// The parts that the cluster manages after the update.
pub fn managed_by(cluster: &MultigresCluster, mut parts: Parts) -> Parts {
    parts.retain(|_, built| built.is_managed_by(cluster));
    parts
}
