//! Rules for the location of the topology.

use multigres_crds::address::{self, Endpoint};
use multigres_crds::resolve::{self, etcd_tls, topology_is_managed};
use multigres_crds::v1alpha1::{CellTemplate, CellTopoServer, TopologyTls};

use crate::document::path::{FieldPath, Path};
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::{CELLS, etcd_path};
use crate::knowledge::footprint::UsedTopology;
use crate::report::{Reason, quote};

const GLOBAL: Path<'static> = Path::new("spec.globalTopoServer");
/// Path of the root in the template of a cell.
const ROOT_OF_CELL: &str = "spec.topoServer.external.rootPath";

rule!(
    /// A root path is absolute and in normal form, so that equal paths are equal texts.
    C02 = { root_path: root_path }
);

fn root_path(path: &Path<'_>, root: &str, report: &mut Reporter<'_>) {
    if root.is_empty() {
        let message = "an external etcd needs a root path; use for example \"/multigres/global\"";
        report.error(path, Reason::Required, root, message);
    } else if let Some(problem) = root_path_problem(root) {
        report.error(path, Reason::Invalid, root, format!("{} {problem}", quote(root)));
    }
}

fn root_path_problem(root: &str) -> Option<&'static str> {
    let Some(relative) = root.strip_prefix('/') else {
        return Some("is not an absolute path; begin it with '/', for example \"/multigres/global\"");
    };
    let legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    if relative.is_empty() {
        Some("is the root of etcd itself; use a path below it, for example \"/multigres/global\"")
    } else if relative.split('/').any(|part| matches!(part, "" | "." | "..")) {
        Some("is not in normal form; remove empty parts, \".\", \"..\" and a '/' at the end")
    } else if !relative.chars().all(|c| legal(c) || c == '/') {
        Some("has characters other than letters, digits, '-', '_', '.' and '/'; remove them")
    } else {
        None
    }
}

rule!(
    /// An etcd address is a list of `host:port` without URL schemes, Markdown links or duplicates, and at least one
    /// endpoint is outside of the pod.
    C03 = { address: addresses }
);

fn addresses(path: &Path<'_>, list: &str, report: &mut Reporter<'_>) {
    let problem = match address::parse(list) {
        Err(problem) => problem.to_string(),
        // With another endpoint in the list, clients use that one.
        Ok(endpoints) if endpoints.iter().all(Endpoint::is_local) => {
            format!(
                "{} is the pod itself, where no etcd runs; use an address that pods can reach",
                quote(list)
            )
        }
        Ok(_) => return,
    };
    report.error(path, Reason::Invalid, list, problem);
}

rule!(
    /// A global topology that is not managed is external and has an address. With `caSecretRef`, it also has a
    /// client certificate.
    C04 = cluster: global_topology
);

fn global_topology(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    unmanaged_topology(cx, report);
    client_certificate(cx, report);
}

/// Requires a client certificate in addition to an authority, because Multigres v0.1.0 sends plain text without it.
fn client_certificate(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let external = cx.new.spec().global_topo_server.external.as_ref();
    let Some(tls) = external.and_then(|external| external.tls.as_ref()) else { return };
    if tls.ca_secret_ref.is_some() && tls.client_cert_secret_ref.is_none() {
        let message = "is missing, and Multigres ignores caSecretRef without it; set it, or remove tls";
        report.error(&GLOBAL.field("external.tls.clientCertSecretRef"), Reason::Required, "", message);
    }
}

fn unmanaged_topology(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    match &cx.new.spec().global_topo_server.external {
        Some(external) if external.address.is_none() => {
            let message = "external has no address; use \"host:port\" of each endpoint, separated by commas";
            report.error(&GLOBAL.field("external.address"), Reason::Required, "", message);
        }
        None if !topology_is_managed(cx.new.spec()) => {
            let message = if cx.old.is_some() {
                release_advice(cx)
            } else {
                "managed is false and external is not set; set external.address to your etcd, or remove managed"
                    .to_owned()
            };
            report.error(&GLOBAL.field("external"), Reason::Required, "", message);
        }
        _ => {}
    }
}

/// The message for an existing cluster: it contains the address of the etcd that the operator created.
fn release_advice(cx: &ClusterContext<'_>) -> String {
    let meta = &cx.new.cluster.metadata;
    let part = |text: &Option<String>, unknown: &str| text.clone().unwrap_or_else(|| unknown.to_owned());
    let own = address::managed_etcd(&part(&meta.name, "<name>"), &part(&meta.namespace, "<namespace>"));
    format!(
        "managed is false and external is not set; set external.address: \"{own}\" keeps the etcd that the operator made, another address switches to another etcd"
    )
}

rule!(
    /// A cell's etcd is either managed or external. A managed one has an image that no upgrade of the operator changes.
    C34 = cluster: etcds_of_cells
);

fn etcds_of_cells(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_cell(|path, cell| {
        if let Some(CellTopoServer { managed_spec: Some(_), external: Some(_) }) = &cell.spec.topo_server {
            let message = "external is set too; keep managedSpec for an etcd that the operator creates, or external for yours";
            report.error(&path.field("spec.topoServer.managedSpec"), Reason::Forbidden, "", message);
        }
    });
    // The image of a managed global etcd is stored.
    let global = cx.new.spec().global_topo_server.managed_spec.as_ref();
    if topology_is_managed(cx.new.spec()) || global.is_some_and(|etcd| etcd.image.is_some()) {
        return;
    }
    for etcd in cx.new.cell_etcds().filter(|etcd| etcd.spec.image.is_none()) {
        let message = format!(
            "is missing, and the global etcd has none to inherit; use for example {}",
            quote(etcd.image)
        );
        report.error(etcd_path(&etcd, "image"), Reason::Required, "", message);
    }
}

rule!(
    /// Each component has one certificate for all etcds. So managed ones cannot be combined with an external one that
    /// uses TLS.
    C26 = cluster: one_certificate
);

fn one_certificate(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let own = etcd_tls(cx.new.cluster);
    for etcd in cx.new.cell_etcds() {
        // Without a client certificate, the components use plain text.
        let presented =
            resolve::global_topology(cx.new.cluster).tls.filter(|tls| tls.client_cert_secret_ref.is_some());
        if presented != own.as_ref().map(TopologyTls::of)
            && cx.new.knows(&Path::new("spec.tls"))
            && cx.new.knows(&GLOBAL)
        {
            let message = "cannot be used with TLS and an external global etcd: components present the same certificate to \
                           every etcd; remove it, or use an external etcd for the cell";
            report.error(etcd_path(&etcd, "image").parent(), Reason::Forbidden, "", message);
        }
    }
    let Some(own) = own else { return };
    // An external etcd has its own certificates. An etcd that the operator created keeps those of the cluster, even
    // after its release.
    if resolve::global_topology(cx.new.cluster).tls != Some(TopologyTls::of(&own)) {
        return;
    }
    cx.new.each_cell(|path, cell| {
        let topology = cell.spec.topo_server.as_ref().and_then(|topology| topology.external.as_ref());
        if let Some(external) = topology.filter(|it| it.tls.as_ref().is_some_and(|tls| tls.client_cert_secret_ref.is_some())) {
            let message = "cannot use TLS beside a managed etcd: components present the same certificate to every etcd; remove it, \
                           so that the cell uses the etcd of the cluster, or use managedSpec";
            let path = path.field("spec.topoServer.external");
            report.error(&path, Reason::Forbidden, &external.address, message);
        }
    });
}

rule!(
    /// Each cell has its own root path, since components find the others of their cell by it.
    C27 = cluster: separate_roots
);

fn separate_roots(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let topologies = &cx.new.footprint().topologies;
    let Some((global, own)) = topologies.split_first().filter(|(_, own)| !own.is_empty()) else { return };
    let cells = &cx.new.spec().cells.templates;
    let describe = |cell: &CellTemplate| format!("cell {}", quote(&cell.name));
    let has_none = |cell: &&CellTemplate| {
        cell.spec.topo_server.as_ref().is_none_or(|topology| topology.external.is_none())
    };
    // A cell may use the root of the global topology, because their keys differ.
    let shared = cells.iter().filter(has_none).map(|cell| {
        let root = resolve::cell_root(&global.root, &cell.name);
        (UsedTopology { root, ..global.clone() }, describe(cell))
    });
    let mut used: Vec<(UsedTopology, String)> = shared.collect();
    for topology in own {
        let Some((index, cell)) = topology.cell.and_then(|index| Some((index, cells.get(index)?))) else {
            continue;
        };
        if let Some((_, other)) = used.iter().find(|(other, _)| topology.is_same_place(other)) {
            let message = format!(
                "{} is the root of {other} on the same etcd; use another, for example {}",
                quote(&topology.root),
                quote(&resolve::cell_root(&global.root, &cell.name))
            );
            let path = FieldPath::from(&CELLS.item(index, &cell.name).field(ROOT_OF_CELL));
            report.error(path, Reason::Duplicate, format!("{} {other}", topology.root), message);
        }
        used.push((topology.clone(), describe(cell)));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::create;
    use crate::testing::{Edit, cell_etcd, edit};

    const GLOBAL: &str = "/spec/globalTopoServer";

    /// An external topology of cell `a`.
    fn of_cell(external: &Value) -> Vec<Edit> {
        vec![edit("/spec/cells/templates/0", "/spec", json!({"topoServer": {"external": external}}))]
    }

    #[test]
    fn root_paths_are_checked() {
        let global = |path: &str| vec![edit(GLOBAL, "/rootPath", json!(path))];
        let wrong: &[&str] = &["Invalid spec.globalTopoServer.rootPath"];
        create(
            "C02",
            &[
                (global("/multigres"), &[]),
                (global("/a/b-c_d.e"), &[]),
                (global("multigres"), wrong),
                (global("/"), wrong),
                (global("/a/"), wrong),
                (global("/a//b"), wrong),
                (global("/a/../b"), wrong),
                (global("/a b"), wrong),
                (global("/$(HOME)"), wrong),
                (of_cell(&json!({"address": "e:1", "rootPath": "/a"})), &[]),
                (
                    of_cell(&json!({"address": "e:1", "rootPath": "a"})),
                    &["Invalid spec.cells.templates[0].spec.topoServer.external.rootPath"],
                ),
            ],
        );
    }

    #[test]
    fn addresses_are_checked() {
        let global = |address: &str| vec![edit(GLOBAL, "/external", json!({"address": address}))];
        let wrong: &[&str] = &["Invalid spec.globalTopoServer.external.address"];
        create(
            "C03",
            &[
                (global("etcd-0.example.com:2379,etcd-1.example.com:2379"), &[]),
                (global(""), wrong),
                (global("http://etcd:2379"), wrong),
                (global("[etcd:2379](http://etcd:2379)"), wrong),
                (global("etcd:2379,ETCD:2379"), wrong),
                (global("etcd"), wrong),
                (global("localhost:2379"), wrong),
                (global("127.0.0.1:2379,[::1]:2379"), wrong),
                (global("localhost:2379,etcd:2379"), &[]),
                (
                    of_cell(&json!({"address": "etcd:0", "rootPath": "/a"})),
                    &["Invalid spec.cells.templates[0].spec.topoServer.external.address"],
                ),
            ],
        );
    }

    #[test]
    fn the_global_topology_is_managed_or_external() {
        let managed = |managed: bool| edit(GLOBAL, "/managed", json!(managed));
        let external = |external: Value| edit(GLOBAL, "/external", external);
        let secret = || json!({"name": "etcd"});
        create(
            "C04",
            &[
                (vec![managed(true)], &[]),
                (vec![managed(false), external(json!({"address": "e:1"}))], &[]),
                (vec![managed(false)], &["Required spec.globalTopoServer.external"]),
                (vec![external(json!({}))], &["Required spec.globalTopoServer.external.address"]),
                (vec![external(json!({"address": "e:1", "tls": {"clientCertSecretRef": secret()}}))], &[]),
                (
                    vec![external(json!({"address": "e:1", "tls": {"caSecretRef": secret()}}))],
                    &["Required spec.globalTopoServer.external.tls.clientCertSecretRef"],
                ),
            ],
        );
    }

    #[test]
    fn all_topologies_must_accept_the_same_certificate() {
        let tls = |internal: bool| edit("/spec", "/tls", json!({"internal": internal}));
        let own = || {
            of_cell(
                &json!({"address": "e:1", "rootPath": "/a", "tls": {"clientCertSecretRef": {"name": "own"}}}),
            )
        };
        let with = |mut edits: Vec<Edit>, more: Edit| {
            edits.push(more);
            edits
        };
        let external = |external: Value| edit(GLOBAL, "/external", external);
        let with_tls = |topology: Value| with(with(own(), tls(true)), external(topology));
        let managed = || cell_etcd(&json!({}));
        let unreachable: &[&str] = &["Forbidden spec.cells.templates[0].spec.topoServer.managedSpec"];
        let released = "c-etcd-client.ns.svc:2379";
        let refused: &[&str] = &["Forbidden spec.cells.templates[0].spec.topoServer.external"];
        create(
            "C26",
            &[
                (vec![tls(true)], &[]),
                (vec![managed(), tls(true)], &[]),
                (vec![managed(), external(json!({"address": "g:1"}))], &[]),
                (vec![managed(), external(json!({"address": released})), tls(true)], &[]),
                (vec![managed(), external(json!({"address": "g:1"})), tls(true)], &[]),
                (
                    vec![
                        managed(),
                        external(json!({"address": "g:1", "tls": {"clientCertSecretRef": {"name": "own"}}})),
                    ],
                    unreachable,
                ),
                (of_cell(&json!({"address": "e:1", "rootPath": "/a"})), &[]),
                (own(), refused),
                (with(own(), tls(false)), &[]),
                (with(own(), tls(true)), refused),
                (with_tls(json!({"address": "g:1"})), &[]),
                (with_tls(json!({"address": released})), refused),
                (
                    with_tls(json!({"address": released, "tls": {"clientCertSecretRef": {"name": "own"}}})),
                    &[],
                ),
            ],
        );
    }

    #[test]
    fn the_etcd_of_a_cell_is_managed_or_external_and_has_a_stored_image() {
        let (etcd, at) = (|| cell_etcd(&json!({})), "spec.cells.templates[0].spec.topoServer.managedSpec");
        let global = || edit(GLOBAL, "/external", json!({"address": "e:1"}));
        let own = edit(
            "/spec/cells/templates/0/spec/topoServer",
            "/external",
            json!({"address": "e:1", "rootPath": "/a"}),
        );
        create(
            "C34",
            &[
                (vec![etcd()], &[]),
                (vec![etcd(), own], &[&format!("Forbidden {at}")]),
                (vec![etcd(), global()], &[&format!("Required {at}.image")]),
                (vec![cell_etcd(&json!({"image": "etcd:1"})), global()], &[]),
                (vec![etcd(), global(), edit(GLOBAL, "/managedSpec", json!({"image": "etcd:1"}))], &[]),
            ],
        );
    }

    #[test]
    fn every_cell_has_its_own_root() {
        let of = |cell: usize, address: &str, root: &str| {
            let external = json!({"address": address, "rootPath": root});
            let at = format!("/spec/cells/templates/{cell}");
            edit(&at, "/spec", json!({"topoServer": {"external": external}}))
        };
        let global = || edit(GLOBAL, "/external", json!({"address": "e:1,f:1"}));
        let refused =
            |cell: usize| format!("Duplicate spec.cells.templates[{cell}].spec.topoServer.external.rootPath");
        create(
            "C27",
            &[
                (vec![of(0, "e:1", "/a"), of(1, "e:1", "/b")], &[]),
                (vec![of(0, "e:1", "/a"), of(1, "g:1", "/a")], &[]),
                (vec![of(0, "e:1", "/a"), of(1, "E.ns.svc:1", "/a")], &[&refused(1)]),
                // The root path of the global topology is `/m/global`.
                (vec![global(), of(0, "e:1", "/m/global/a")], &[]),
                (vec![global(), of(0, "e:1", "/m/global")], &[]),
                (vec![global(), of(0, "e:1", "/m/global"), of(1, "e:1", "/m/global")], &[&refused(1)]),
                (vec![global(), of(0, "e:1", "/m/global/b")], &[&refused(0)]),
                (vec![of(0, "c-etcd-client:2379", "/m/global/b")], &[&refused(0)]),
                (vec![of(0, "e:1", "/m/global")], &[]),
            ],
        );
    }
}
