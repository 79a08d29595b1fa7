//! Rules that keep a topology at its location while it is used.

use std::collections::{BTreeSet, HashMap};

use multigres_crds::address::{self, Endpoint};
use multigres_crds::kind::ChildKind;
use multigres_crds::names;
use multigres_crds::resolve::{cell_root, global_endpoints, section_is_managed};
use multigres_crds::v1alpha1::{CellTemplate, TopologyReference, Truth};

use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::View;
use crate::report::{Reason, quote};
use crate::rules::corrections::may_correct_cluster;

const GLOBAL: Path<'static> = Path::new("spec.globalTopoServer");

rule!(
    /// The topology stays on the same etcd while a database may have data, since its records would be lost.
    U02 = cluster: global_stays, child: topologies_stay
);

fn global_stays(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = cx.old.as_ref().filter(|old| !old.databases.is_empty()) else {
        return;
    };
    let external = GLOBAL.field("external");
    let known = |view: &View<'_>| view.knows(&external) && view.knows(&GLOBAL.field("managedSpec.replicas"));
    if known(old)
        && known(&cx.new)
        && moves(&global_endpoints(old.cluster), &global_endpoints(cx.new.cluster))
        && !may_correct_cluster(cx)
    {
        let (from, to) = (etcd(old), etcd(&cx.new));
        let message = format!(
            "the topology would move from {from} to {to} without its records; keep at least one of the endpoints while the cluster has databases"
        );
        let is_external = cx.new.spec().global_topo_server.external.is_some();
        let address = external.field("address");
        report.error(if is_external { &address } else { &external }, Reason::Forbidden, to, message);
    }
}

fn etcd(view: &View<'_>) -> String {
    let external = view.spec().global_topo_server.external.as_ref();
    external
        .and_then(|external| external.address.as_deref())
        .map_or_else(|| "the managed etcd".to_owned(), quote)
}

/// True if no endpoint of the etcd stays the same. False if the endpoints are unknown.
fn moves(old: &BTreeSet<Endpoint>, new: &BTreeSet<Endpoint>) -> bool {
    !old.is_empty() && !new.is_empty() && old.is_disjoint(new)
}

fn topologies_stay(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = cx.old.as_ref().filter(|old| old.initialized != Truth::False) else { return };
    let before: HashMap<&str, &TopologyReference> = old.spec.fields().topologies().into_iter().collect();
    let endpoints = |topology: &TopologyReference| address::endpoints(&topology.address, cx.new.namespace);
    for (at, new) in cx.new.spec.fields().topologies() {
        let path = Path::new(at);
        let Some(before) = before.get(at).filter(|_| old.knows(&path)) else { continue };
        if moves(&endpoints(before), &endpoints(new)) {
            let message = format!(
                "the topology would move from {} to {} without its records; keep at least one of the endpoints",
                quote(&before.address),
                quote(&new.address)
            );
            report.error(&path.field("address"), Reason::Forbidden, &new.address, message);
        }
        if new.root_path != before.root_path {
            let root = quote(&before.root_path);
            let message = format!("cannot be changed: the topology would be lost; set it back to {root}");
            report.error(&path.field("rootPath"), Reason::Forbidden, &new.root_path, message);
        }
    }
}

rule!(
    /// The topology of a cell cannot change while pools use the cell, since their records are in it.
    U08 = cluster: cells_stay
);

fn cells_stay(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let is_managed = |view: &View<'_>| section_is_managed(view.spec(), ChildKind::MultiCell);
    let Some(old) = cx.old.as_ref().filter(|old| is_managed(old) && is_managed(&cx.new)) else { return };
    // With another root, every component restarts, and reads only new records.
    if old.spec().global_topo_server.root_path != cx.new.spec().global_topo_server.root_path
        && may_correct_cluster(cx)
    {
        return;
    }
    let used: BTreeSet<&str> = old.pools().map(|(_, pool)| pool.cell).collect();
    let before: HashMap<&str, &CellTemplate> =
        old.spec().cells.templates.iter().map(|cell| (cell.name.as_str(), cell)).collect();
    cx.new.each_cell(|path, cell| {
        let Some(before) = before.get(cell.name.as_str()) else { return };
        let path = path.field("spec.topoServer");
        let known = cx.new.knows(&path) && old.unknown().is_empty();
        if cell.spec.topo_server.is_none() && before.spec.topo_server.is_none() {
            // Both use the global topology, which other rules protect.
            return;
        }
        // The operator deletes such an etcd, even if `external` names it.
        let is_deleted = old.cell_etcd(&cell.name).is_some() && cx.new.cell_etcd(&cell.name).is_none();
        let ((new, new_root), (old, old_root)) = (topology(&cx.new, cell), topology(old, before));
        if !known || !(is_deleted || new_root != old_root || moves(&old, &new)) {
            return;
        }
        if used.contains(cell.name.as_str()) {
            let message = "cannot be changed while pools use the cell, because their records are in it; add another cell and move the pools there";
            report.error(&path, Reason::Forbidden, format!("{new:?} {new_root}"), message);
        } else {
            let cell = quote(&cell.name);
            report.warn(format!("set restartedAt before pools use cell {cell}: running gateways still watch its former etcd"));
        }
    });
}

/// Endpoints and root path of the topology with a cell's records: its own, or its part of the global one.
fn topology(view: &View<'_>, cell: &CellTemplate) -> (BTreeSet<Endpoint>, String) {
    let (namespace, cluster) = view.identity();
    let root = || cell_root(&view.spec().global_topo_server.root_path, &cell.name);
    match cell.spec.topo_server.as_ref().and_then(|topology| topology.external.as_ref()) {
        Some(own) => (address::endpoints(&own.address, namespace), own.root_path.clone()),
        None if view.cell_etcd(&cell.name).is_some() => {
            let address = address::of_etcd(&names::Etcd::of(cluster, Some(&cell.name)), namespace);
            (address::endpoints(&address, namespace), root())
        }
        None => (global_endpoints(view.cluster), root()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::update;
    use crate::testing::{Edit, edit};

    #[test]
    fn the_global_topology_cannot_move() {
        let external =
            |address: &str| vec![edit("/spec/globalTopoServer", "/external", json!({"address": address}))];
        let managed = || vec![edit("/spec/globalTopoServer", "/external", json!(null))];
        let without_databases = |mut edits: Vec<Edit>| {
            edits.push(edit("/spec", "/databases", json!(null)));
            edits
        };
        let address: &[&str] = &["Forbidden spec.globalTopoServer.external.address"];
        update(
            "U02",
            &[
                (external("a:1,b:1"), external("c:1,B.ns.svc:1"), &[]),
                (external("a:1,b:1"), external("a:2,c:1"), address),
                (external("a:1"), managed(), &["Forbidden spec.globalTopoServer.external"]),
                (vec![], external("a:1"), address),
                // The topology is released, but does not move.
                (vec![], external("c-etcd-client.ns.svc.cluster.local:2379"), &[]),
                (vec![], external("c-etcd-0.c-etcd-peer.ns.svc:2379,c-etcd-1.c-etcd-peer.ns.svc:2379"), &[]),
                (external("c-etcd-client:2379"), managed(), &[]),
                // Nothing is lost, or nothing is known.
                (without_databases(external("a:1")), external("b:1"), &[]),
                (external("a:1"), without_databases(external("b:1")), address),
                (external("a"), external("b:1"), &[]),
                (vec![edit("/spec/globalTopoServer", "/external", json!(1))], external("b:1"), &[]),
            ],
        );
    }

    #[test]
    fn the_topology_of_a_cell_cannot_move() {
        let own = |cell: usize, topology: Value| {
            vec![edit(&format!("/spec/cells/templates/{cell}"), "/spec", json!({"topoServer": topology}))]
        };
        let external =
            |address: &str, root: &str| json!({"external": {"address": address, "rootPath": root}});
        let path: &[&str] = &["Forbidden spec.cells.templates[0].spec.topoServer"];
        let restart: &[&str] =
            &["set restartedAt before pools use cell \"a\": running gateways still watch its former etcd"];
        let managed = || json!({"managedSpec": {}});
        let unused = || vec![edit("/spec", "/databases", json!(null))];
        update(
            "U08",
            &[
                (vec![], own(0, external("a:1", "/a")), path),
                (own(0, external("a:1", "/a")), own(0, json!({})), path),
                // The same topology, written explicitly.
                (vec![], own(0, external("c-etcd-client.ns.svc:2379", "/m/global/a")), &[]),
                (vec![], own(0, external("c-etcd-client.ns.svc:2379", "/m/global/b")), path),
                (own(0, external("a:1", "/a")), own(0, external("a.ns:1,b:1", "/a")), &[]),
                (own(0, external("a:1", "/a")), own(0, external("b:1", "/a")), path),
                (own(0, external("a:1", "/a")), own(0, external("a:1", "/b")), path),
                (unused(), own(0, external("a:1", "/a")), restart),
                (unused(), own(0, managed()), restart),
                (vec![], own(0, managed()), path),
                (own(0, managed()), own(0, json!({})), path),
                (own(0, managed()), own(0, json!({"managedSpec": {"image": "etcd:2"}})), &[]),
                (own(0, managed()), own(0, external("c-etcd-a-client:2379", "/m/global/a")), path),
                (own(0, external("c-etcd-a-client:2379", "/m/global/a")), own(0, managed()), &[]),
                // The order of the cells does not matter.
                (
                    own(0, external("a:1", "/a")),
                    vec![edit(
                        "/spec/cells",
                        "/templates",
                        json!([{"name": "b"}, {"name": "a", "spec": {"topoServer": external("a:1", "/a")}}]),
                    )],
                    &[],
                ),
                (vec![edit("/spec/cells", "/managed", json!(false))], own(0, external("a:1", "/a")), &[]),
            ],
        );
    }
}
