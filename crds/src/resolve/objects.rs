//! Predicts kind and name of every object that a cluster produces.
//!
//! Long names are shortened, so two objects could get the same name. Admission refuses such a cluster.

use super::backups::{backup_location, has_backup_server};
use super::children::section_is_managed;
use super::connections::{direct_tls, is_direct};
use super::gateway::gateways_have_budget;
use super::pools::{TableGroupSource, key_ranges, table_groups};
use super::topology::{cell_etcds, internal_tls};
use super::units::{has_default_shard, is_unit};
use crate::kind::ChildKind;
use crate::names;
use crate::v1alpha1::{CellTemplate, DatabaseRole, DatabaseTemplate, MultigresCluster, MultigresClusterSpec};

/// The part of a cluster from which an object is derived.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[expect(
    missing_docs,
    reason = "the fields are indices: of templates, of their roles, of `table_groups` and of their pools"
)]
pub enum ObjectOrigin {
    /// The cluster as a whole.
    Cluster,
    /// A cell.
    Cell { cell: usize },
    /// A database.
    Database { database: usize },
    /// A role of a database, or of one of its further databases.
    Role { database: usize, role: usize },
    /// A table group.
    TableGroup { database: usize, group: usize },
    /// A pool.
    Pool { database: usize, group: usize, pool: usize },
}

/// Calls `f` with the origin, kind and name of every object of the cluster's managed sections.
pub fn each_object(cluster: &MultigresCluster, f: &mut dyn FnMut(ObjectOrigin, &'static str, &str)) {
    // With `generateName`, the API server will choose a unique name.
    let Some(name) = cluster.metadata.name.as_deref().filter(|name| !name.is_empty()) else { return };
    let spec = &cluster.spec;
    let is_managed = |kind| section_is_managed(spec, kind);
    let has_policies = spec.has_network_policies();
    let mut own = |kind, name: &str| f(ObjectOrigin::Cluster, kind, name);
    if spec.pod_monitor().is_some() {
        own("PodMonitor", name);
    }
    if internal_tls(cluster).is_some() {
        own("Secret", &names::internal_tls(name));
        own("Secret", &names::internal_tls_authority(name));
    }
    if is_managed(ChildKind::TopoServer) {
        each_of_etcd(&names::Etcd::of(name, None), spec, &mut own);
    }
    if is_managed(ChildKind::MultiAdmin) {
        own("MultiAdmin", &names::admin(name));
        own("Deployment", &names::multiadmin(name));
        if has_policies {
            own("NetworkPolicy", &names::multiadmin(name));
        }
        own("Service", &names::admin(name));
    }
    let orch = is_managed(ChildKind::MultiOrch);
    if orch {
        orch_kinds(spec).for_each(|kind| own(kind, &names::orch(name)));
    }
    for (index, template) in spec.cells.templates.iter().enumerate() {
        let cell = template.name.as_str();
        let mut of_cell = |kind, name: &str| f(ObjectOrigin::Cell { cell: index }, kind, name);
        if orch {
            of_cell("StatefulSet", &names::multiorch(name, cell));
        }
        if is_managed(ChildKind::MultiCell) {
            of_cell("MultiCell", &names::cell(name, cell));
            let gateways = names::multigateway(name, cell);
            gateway_kinds(spec, template).for_each(|kind| of_cell(kind, &gateways));
        }
    }
    for etcd in cell_etcds(spec).filter(|_| is_managed(ChildKind::MultiCell)) {
        each_of_etcd(&names::Etcd::of(name, Some(&etcd.cell.name)), spec, &mut |kind, name| {
            f(ObjectOrigin::Cell { cell: etcd.index }, kind, name);
        });
    }
    for (database, template) in spec.databases.iter().flat_map(|databases| &databases.templates).enumerate() {
        if is_managed(ChildKind::MultiShard) {
            each_of_database(name, database, template, spec, f);
        }
        each_unit(name, template, spec, &mut |group, unit, has_orch| {
            each_of_unit(unit, has_orch, spec, &mut |kind, name| {
                f(ObjectOrigin::TableGroup { database, group }, kind, name);
            });
        });
    }
}

/// Calls `f` with the kind and name of every child of the cluster's managed sections.
pub fn each_child(cluster: &MultigresCluster, f: &mut dyn FnMut(ChildKind, &str)) {
    let Some(name) = cluster.metadata.name.as_deref().filter(|name| !name.is_empty()) else { return };
    let spec = &cluster.spec;
    let databases = || spec.databases.iter().flat_map(|databases| &databases.templates);
    let cells = || spec.cells.templates.iter().map(|cell| cell.name.as_str());
    for kind in ChildKind::ALL.into_iter().filter(|kind| section_is_managed(spec, *kind)) {
        match kind {
            ChildKind::TopoServer => f(kind, &names::etcd(name)),
            ChildKind::MultiAdmin => f(kind, &names::admin(name)),
            ChildKind::MultiOrch => {
                f(kind, &names::orch(name));
                for database in databases() {
                    each_unit(name, database, spec, &mut |_, unit, has_orch| {
                        if has_orch {
                            f(kind, &unit.orch());
                        }
                    });
                }
            }
            ChildKind::MultiCell => {
                for etcd in cell_etcds(spec) {
                    f(ChildKind::TopoServer, names::Etcd::of(name, Some(&etcd.cell.name)).name());
                }
                cells().for_each(|cell| f(kind, &names::cell(name, cell)));
                for database in databases() {
                    each_unit(name, database, spec, &mut |_, unit, _| {
                        cells().for_each(|cell| f(kind, &unit.cell(cell)));
                    });
                }
            }
            ChildKind::MultiShard => {
                for database in databases() {
                    each_shard(name, database, &mut |_, _, shard| f(kind, shard.base().name()));
                }
            }
        }
    }
}

fn each_of_etcd(etcd: &names::Etcd, spec: &MultigresClusterSpec, f: &mut dyn FnMut(&'static str, &str)) {
    let policy = spec.has_network_policies().then_some("NetworkPolicy");
    for kind in ["TopoServer", "StatefulSet", "PodDisruptionBudget"].into_iter().chain(policy) {
        f(kind, etcd.name());
    }
    f("Service", &etcd.peer());
    f("Service", &etcd.client());
    f("ConfigMap", &etcd.settings());
}

fn each_shard(
    cluster: &str,
    template: &DatabaseTemplate,
    f: &mut dyn FnMut(usize, &TableGroupSource<'_>, &names::Shard<'_>),
) {
    for (group, source) in table_groups(&template.spec).iter().enumerate() {
        for range in key_ranges(source.shards) {
            let (database, table_group) = (&template.name, source.name);
            f(
                group,
                source,
                &names::Shard {
                    cluster,
                    database,
                    table_group,
                    shard: &range,
                    version: template.spec.version(),
                },
            );
        }
    }
}

/// Calls `f` with each unit of a database, the index of its table group, and true if it has orchestrators.
fn each_unit(
    cluster: &str,
    template: &DatabaseTemplate,
    spec: &MultigresClusterSpec,
    f: &mut dyn FnMut(usize, &names::Shard<'_>, bool),
) {
    each_shard(cluster, template, &mut |group, _, shard| {
        if shard.version > 1 && is_unit(spec, &shard.first()) {
            f(group, &shard.first(), false);
        }
        if is_unit(spec, shard) {
            f(group, shard, true);
        }
    });
}

/// The orchestrators and gateways of a unit.
fn each_of_unit(
    unit: &names::Shard<'_>,
    has_orch: bool,
    spec: &MultigresClusterSpec,
    f: &mut dyn FnMut(&'static str, &str),
) {
    let cells = || spec.cells.templates.iter();
    if has_orch && section_is_managed(spec, ChildKind::MultiOrch) {
        let name = unit.orch();
        orch_kinds(spec).for_each(|kind| f(kind, &name));
        cells().for_each(|cell| f("StatefulSet", &unit.multiorch(&cell.name)));
    }
    for cell in cells().filter(|_| section_is_managed(spec, ChildKind::MultiCell)) {
        f("MultiCell", &unit.cell(&cell.name));
        let name = unit.multigateway(&cell.name);
        gateway_kinds(spec, cell).for_each(|kind| f(kind, &name));
    }
}

/// The kinds of the objects that have the name of a MultiOrch.
fn orch_kinds(spec: &MultigresClusterSpec) -> impl Iterator<Item = &'static str> {
    let policy = spec.has_network_policies().then_some("NetworkPolicy");
    ["MultiOrch"].into_iter().chain(policy).chain(["PodDisruptionBudget"])
}

/// The kinds of the objects that have the name of a cell's gateways.
fn gateway_kinds(spec: &MultigresClusterSpec, cell: &CellTemplate) -> impl Iterator<Item = &'static str> {
    let has_budget = gateways_have_budget(cell.spec.placement.as_deref());
    let policy = spec.has_network_policies().then_some("NetworkPolicy");
    ["Deployment", "Service"].into_iter().chain(policy).chain(has_budget.then_some("PodDisruptionBudget"))
}

fn each_of_database(
    cluster: &str,
    database: usize,
    template: &DatabaseTemplate,
    spec: &MultigresClusterSpec,
    f: &mut dyn FnMut(ObjectOrigin, &'static str, &str),
) {
    let logins = || template.spec.all_roles().enumerate().filter(|(_, role)| role.can_log_in());
    if has_default_shard(&template.spec) {
        f(ObjectOrigin::Database { database }, "Secret", &names::connection(cluster, &template.name));
        for (role, DatabaseRole { name, .. }) in logins() {
            let secret = names::role_connection(cluster, &template.name, name);
            f(ObjectOrigin::Role { database, role }, "Secret", &secret);
        }
    }
    if template.spec.password_secret_ref.is_none() {
        f(ObjectOrigin::Database { database }, "Secret", &names::password(cluster, &template.name));
    }
    let mut has_map = false;
    let is_direct = is_direct(spec, &template.spec);
    let has_policies = spec.has_network_policies();
    let backup_volume = backup_location(spec, &template.spec).filesystem.as_ref();
    let has_server = has_backup_server(spec, &template.spec);
    let exporter = template.spec.postgres_exporter.as_ref();
    let has_monitor = exporter.is_some_and(|exporter| exporter.enabled == Some(true));
    each_shard(cluster, template, &mut |group, source, shard| {
        if !shard.is_default() {
            has_map = true;
            f(ObjectOrigin::TableGroup { database, group }, "Secret", &shard.connection());
            for (role, DatabaseRole { name, .. }) in logins() {
                f(ObjectOrigin::Role { database, role }, "Secret", &shard.role_connection(name));
            }
        }
        let mut of_shard = |kind, name: &str| f(ObjectOrigin::TableGroup { database, group }, kind, name);
        let mut base = shard.base();
        of_shard("MultiShard", base.name());
        of_shard("PodDisruptionBudget", base.name());
        if has_policies {
            of_shard("NetworkPolicy", base.name());
        }
        of_shard("ConfigMap", base.pg_hba());
        if let Some(volume) = backup_volume {
            let mut base =
                volume.name.as_deref().map_or_else(|| base.clone(), |name| shard.volume_base(name));
            of_shard("PersistentVolumeClaim", base.backup());
            let kinds = ["Deployment", "Service"].into_iter().chain(has_policies.then_some("NetworkPolicy"));
            kinds.filter(|_| has_server).for_each(|kind| of_shard(kind, base.repository()));
        }
        of_shard("Secret", base.pgbackrest());
        if is_direct {
            let mut base = if shard.version > 1 { shard.first().base() } else { base.clone() };
            of_shard("Service", base.primary());
            of_shard("Service", base.standbys());
            if direct_tls(spec, &template.spec, source).is_none() {
                of_shard("Secret", base.server_tls());
            }
        }
        if has_monitor {
            of_shard("Secret", base.monitor());
        }
        for (index, pool) in source.pools.iter().enumerate() {
            let mut of_pool =
                |kind, name: &str| f(ObjectOrigin::Pool { database, group, pool: index }, kind, name);
            let mut base = shard.pool_base(&pool.name);
            for ordinal in 0..pool.fields.replicas() {
                of_pool("Service", base.instance(ordinal));
            }
            if shard.version > 1 && pool.type_ == crate::v1alpha1::PoolType::Replica {
                let mut first = shard.first().pool_base(&pool.name);
                (0..pool.fields.replicas()).for_each(|ordinal| of_pool("Service", first.instance(ordinal)));
            }
            of_pool("StatefulSet", base.stateful_set());
            of_pool("Service", base.headless());
        }
    });
    if has_map {
        f(ObjectOrigin::Database { database }, "ConfigMap", &names::shard_map(cluster, &template.name));
    }
}
