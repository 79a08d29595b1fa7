//! Rules for standalone children. Managed ones always satisfy them.

#[cfg(test)]
mod tests;

use kube::api::ObjectMeta;
use multigres_crds::address;
use multigres_crds::resolve::{etcd_tls, internal_tls};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::knowledge::lookup::{Known, Lookup};
use crate::report::{Reason, quote};

const SHARD: Path<'static> = Path::new("spec.shard");

rule!(
    /// A standalone child names its own dependencies: a separate root path for a cell, pools and a key range for a
    /// shard, and the certificate of a cluster that uses TLS internally.
    K03 = child: dependencies
);

fn dependencies(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    certificate_of_the_cluster(cx, report);
    if let ChildSpec::MultiCell(spec) = cx.new.spec {
        let endpoints = |address: &str| address::endpoints(address, cx.new.namespace);
        let (global, own) = (&spec.global_topology, &spec.topology);
        let path = Path::new("spec.topology.rootPath");
        if own.root_path == global.root_path
            && !endpoints(&own.address).is_disjoint(&endpoints(&global.address))
            && cx.new.knows(&Path::new("spec.globalTopology"))
        {
            let message = format!(
                "is the root of the global topology; give the cell a root of its own, for example {}",
                quote(&format!("{}/{}", global.root_path, spec.cell))
            );
            report.error(&path, Reason::Invalid, &own.root_path, message);
        }
    }
    if let ChildSpec::MultiShard(spec) = cx.new.spec {
        if spec.pools.is_empty() {
            let message = "the shard has no pools; add at least one of type replica";
            report.error(&Path::new("spec.pools"), Reason::Required, "", message);
        }
        check_key_range(&SHARD, &spec.shard, report);
    } else if let Some(unit) = cx.new.spec.fields().unit() {
        check_key_range(&Path::new("spec.unit.shard"), &unit.shard, report);
    }
}

fn check_key_range(path: &Path<'_>, range: &str, report: &mut Reporter<'_>) {
    if !is_key_range(range) {
        let message = format!(
            "{} is not a key range; use for example \"0-inf\", or \"0-80\" and \"80-inf\"",
            quote(range)
        );
        report.error(path, Reason::Invalid, range, message);
    }
}

/// Checks that the child uses TLS if and only if its cluster does, because otherwise the components could not reach
/// each other.
fn certificate_of_the_cluster(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let name = cx.new.spec.cluster();
    let Some(cluster) = cx.lookup.cluster(cx.new.namespace, name) else { return };
    let wanted = if matches!(cx.new.spec, ChildSpec::TopoServer(_)) {
        etcd_tls(&cluster)
    } else {
        internal_tls(&cluster)
    };
    let written = &cx.new.spec.pods().internal_tls_secret_ref;
    if wanted == *written {
        return;
    }
    let (reason, what_to_do) = match &wanted {
        Some(secret) => (Reason::Required, format!("uses TLS internally; set name: {}", secret.name)),
        None => (Reason::Invalid, "does not use TLS internally; remove this field".to_owned()),
    };
    let written = written.as_ref().map_or("", |secret| &secret.name);
    let message = format!("cluster {} {what_to_do}", quote(name));
    report.error(&Path::new("spec.pods.internalTlsSecretRef"), reason, written, message);
}

/// True for two hexadecimal boundaries in ascending order. The last boundary is `inf`.
pub(super) fn is_key_range(range: &str) -> bool {
    let boundary = |text: &str| {
        let digits = text.bytes().all(|c| c.is_ascii_digit() || (b'a'..=b'f').contains(&c));
        u64::from_str_radix(text, 16).ok().filter(|_| digits)
    };
    range.split_once('-').is_some_and(|(from, to)| {
        boundary(from).is_some_and(|from| to == "inf" || boundary(to).is_some_and(|to| from < to))
    })
}

rule!(
    /// A standalone child waits for a cell or topology server that it names and that does not exist yet.
    W17 = child: dependencies_exist, cluster: topology_is_there
);

fn dependencies_exist(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let (namespace, cluster) = (cx.new.namespace, cx.new.spec.cluster());
    for (path, topology) in cx.new.spec.fields().topologies() {
        let path = format!("{path}.address");
        topo_server_is_there(cx.lookup, namespace, cluster, (&path, &topology.address), report);
    }
    cells_are_there(cx, report);
}

fn topology_is_there(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let ObjectMeta { namespace: Some(namespace), name: Some(cluster), .. } = &cx.new.cluster.metadata else {
        return;
    };
    let external = cx.new.spec().global_topo_server.external.as_ref();
    if let Some(address) = external.and_then(|external| external.address.as_deref()) {
        let path = "spec.globalTopoServer.external.address";
        topo_server_is_there(cx.lookup, namespace, cluster, (path, address), report);
    }
}

/// Checks if the topology server exists. Only the address of the cluster's own etcd is known to belong to a
/// `TopoServer`.
fn topo_server_is_there(
    lookup: &dyn Lookup,
    namespace: &str,
    cluster: &str,
    (path, address): (&str, &str),
    report: &mut Reporter<'_>,
) {
    if address::is_managed_etcd(address, cluster, namespace)
        && lookup.has_topo_server(namespace, cluster) == Known::Yes(false)
    {
        report.warn(format!("TopoServer of cluster {} does not exist yet ({path})", quote(cluster)));
    }
}

fn cells_are_there(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let cluster = cx.new.spec.cluster();
    let unit = cx.new.spec.fields().unit();
    let there = if unit.is_some() {
        let Known::Yes(children) = cx.lookup.children(cx.new.namespace, cluster) else { return };
        let of_unit = children.cells.into_iter().filter(|cell| cell.spec.unit.as_deref() == unit.as_ref());
        of_unit.map(|cell| cell.spec.cell).collect()
    } else {
        let Known::Yes(cells) = cx.lookup.cells(cx.new.namespace, cluster) else { return };
        cells
    };
    let of_unit = unit.map_or_default(|unit| format!(" for unit {}", quote(&unit.to_string())));
    for cell in cx.new.spec.fields().used_cells().into_iter().filter(|cell| !there.contains(*cell)) {
        report.warn(format!(
            "MultiCell of cell {}{of_unit} in cluster {} does not exist yet",
            quote(cell),
            quote(cluster)
        ));
    }
}

rule!(
    /// The identity of a child and its durability policy cannot change, except that a single instance can get standbys.
    K04 in the CRD = child: identity_stays
);

fn identity_stays(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = &cx.old else { return };
    let before = identity(old.spec);
    let spec = Path::new("spec");
    for (field, new) in identity(cx.new.spec) {
        let path = spec.field(field);
        let Some((_, before)) = before.iter().find(|(name, _)| *name == field) else { continue };
        let gets_standbys = field == "durabilityPolicy" && before == "AT_LEAST_1" && new == "AT_LEAST_2";
        if *before != new && !gets_standbys && old.knows(&path) {
            let message = format!(
                "cannot be changed from {before} to {new}; create another object, or set it back to {before}"
            );
            report.error(&path, Reason::Invalid, &new, message);
        }
    }
}

/// Immutable fields and their values.
fn identity(spec: ChildSpec<'_>) -> Vec<(&'static str, String)> {
    let cluster = ("cluster", quote(spec.cluster()));
    [cluster].into_iter().chain(spec.fields().identity()).collect()
}
