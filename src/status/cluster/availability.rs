//! Finds the parts of a cluster that do not serve, and whether clients need them.

use std::collections::BTreeMap;

use multigres_crds::names;
use multigres_crds::resolve::Children;
use multigres_crds::v1alpha1::*;
use multigres_planner::Reason;
use multigres_webhooks::report::quote;

use super::{ClusterView, etcd_available, gateway_available, orch_available};
use crate::status::conditions::ConditionState;

/// A component or a database.
pub(super) struct Part {
    name: String,
    available: Truth,
    /// True if clients are not served without it.
    is_needed: bool,
    /// What keeps it from being ready.
    why: Option<String>,
}

/// Everything in the spec that should serve. Components without pods are ignored.
///
/// Clients need the databases, and the gateways to which connection Secrets lead. A cluster without databases of its
/// own offers only its topology server and its gateways, so these count instead.
pub(super) fn parts(
    view: &ClusterView,
    etcd: Truth,
    cells: &BTreeMap<String, CellStatus>,
    databases: &BTreeMap<String, DatabaseStatus>,
    admin: Option<&AdminStatus>,
) -> Vec<Part> {
    // All kinds are listed, so that the compiler reports a new one. Shards are covered by their databases.
    let Children {
        topo_server: _,
        cell_topo_servers,
        admin: admin_server,
        orch,
        unit_orchs,
        cells: gateways,
        shards,
    } = &view.children;
    let scaled_to_zero = |name: &str| {
        gateways.iter().any(|MultiCell { spec, .. }| {
            spec.unit.is_none() && spec.cell == name && spec.multi_gateway.replicas == 0
        })
    };
    let used: BTreeMap<&str, &MultiShardSpec> =
        shards.iter().filter_map(|shard| Some((used_gateway(&shard.spec)?, &shard.spec))).collect();
    let is_used = |service: &str| databases.is_empty() || used.contains_key(service);
    let cluster = shards.first().map_or("", |shard| shard.spec.cluster.as_str());
    // Without the topology, even a complete outage leaves the writes unknown. Its repair must not wait for a window.
    let needs_topology =
        databases.is_empty() || databases.values().any(|database| database.serving_writes != Truth::True);

    let mut parts = Vec::new();
    let mut add = |name: String, available: Truth, is_needed: bool| {
        parts.push(Part { name, available, is_needed, why: None });
    };
    add("The topology server".to_owned(), etcd, needs_topology);
    for etcd in cell_topo_servers {
        let cell = quote(etcd.spec.cell.as_deref().unwrap_or_default());
        add(format!("The topology server of cell {cell}"), etcd_available(etcd), needs_topology);
    }
    if let Some(admin) = admin
        && admin_server.as_ref().is_some_and(|server| server.spec.replicas > 0)
    {
        add("The admin server".to_owned(), admin.available, false);
    }
    for orch in orch.iter().chain(unit_orchs).filter(|orch| orch.spec.has_pods()) {
        let of = orch.spec.unit.as_ref().map_or_default(|unit| format!(" of {unit}"));
        add(format!("The orchestrator{of}"), orch_available(orch), false);
    }
    for (name, cell) in cells.iter().filter(|(name, _)| !scaled_to_zero(name)) {
        let is_needed = is_used(&names::multigateway(cluster, name));
        add(format!("The gateway of cell {}", quote(name)), cell.gateway_available, is_needed);
    }
    for cell in gateways.iter().filter(|cell| cell.spec.multi_gateway.replicas > 0) {
        if let Some(unit) = &cell.spec.unit {
            let name = format!("The gateway of {unit} in cell {}", quote(&cell.spec.cell));
            add(name, gateway_available(cell), is_used(&unit.names(cluster).multigateway(&cell.spec.cell)));
        }
    }
    for (name, database) in databases {
        let unsure = shards
            .iter()
            .filter(|shard| shard.spec.database == *name)
            .filter_map(|shard| shard.status.as_ref());
        let mut ready = unsure
            .filter(|it| it.serving_writes == Truth::Unknown)
            .filter_map(|it| condition(&it.conditions, READY));
        let why = ready.find(|ready| ready.status != "True").map(|ready| ready.message.clone());
        parts.push(Part {
            name: format!("Database {}", quote(name)),
            available: database.serving_writes,
            is_needed: true,
            why,
        });
    }
    // `cells` covers missing cells, except for those of units. Any of these may be in use.
    let units_use_gateways = used.values().any(|shard| shard.unit);
    for ChildReference { kind, name } in &view.missing {
        let is_needed = kind == "MultiShard" || (kind == "MultiCell" && units_use_gateways);
        parts.push(Part { name: format!("{kind} {name}"), available: Truth::False, is_needed, why: None });
    }
    parts
}

/// The Service of the gateway to which a connection Secret of the shard leads, if one does.
fn used_gateway(shard: &MultiShardSpec) -> Option<&str> {
    let record = shard.database_record.as_ref()?;
    record
        .host
        .split('.')
        .next()
        .filter(|_| Connection::Gateway.is_used(shard.connection.unwrap_or_default(), &record.roles))
}

/// The condition `Available`, which is true while clients are served. Its reason is `Available` only if all parts are,
/// and an alert relies on that.
pub(super) fn available(parts: &[Part]) -> ConditionState {
    let needed = parts.iter().filter(|part| part.is_needed);
    outage(AVAILABLE, needed).unwrap_or_else(|| match outage(AVAILABLE, parts.iter()) {
        Some(ConditionState { message, .. }) => ConditionState::new(
            AVAILABLE,
            true,
            Reason::ChildNotReady,
            format!("Clients are served. {message}"),
        ),
        None => ConditionState::new(AVAILABLE, true, Reason::Available, "All components are available."),
    })
}

/// A condition that names the first part that is not available, or else the first unknown one. None if all serve.
pub(super) fn outage<'a>(
    type_: &'static str,
    parts: impl Iterator<Item = &'a Part>,
) -> Option<ConditionState> {
    let lacking = parts.filter(|part| part.available != Truth::True);
    let Part { name, available, why, .. } = lacking.min_by_key(|part| part.available == Truth::Unknown)?;
    let (reason, message) = if *available == Truth::False {
        (Reason::Unavailable, format!("{name} is not available."))
    } else {
        let why = why.as_ref().map_or_default(|why| format!(" {why}"));
        (Reason::Unknown, format!("{name}: its availability is unknown.{why}"))
    };
    Some(ConditionState::new(type_, *available, reason, message))
}
