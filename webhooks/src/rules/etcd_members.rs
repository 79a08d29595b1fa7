//! The rule for changes of the number of etcd members.

use kube::ResourceExt;
use multigres_crds::defaults;
use multigres_crds::resolve::{cell_etcds, topology_is_managed};
use multigres_crds::v1alpha1::{MultigresClusterSpec, TopoServer};

use crate::document::path::{FieldPath, Path};
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::etcd_path;
use crate::knowledge::lookup::{Known, Lookup};
use crate::report::Reason;

const GLOBAL: Path<'static> = Path::new("spec.globalTopoServer.managedSpec.replicas");
const REPLICAS: Path<'static> = Path::new("spec.replicas");

rule!(
    /// The number of etcd members can change once all have started.
    U03 = cluster: members_of_cluster, child: members_of_child
);

fn members_of_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = &cx.old else { return };
    let (spec, before) = (cx.new.spec(), old.spec());
    let mut check = |path: FieldPath, cell: Option<&str>, members: [i32; 2]| {
        let (namespace, cluster) =
            (cx.new.cluster.namespace().unwrap_or_default(), cx.new.cluster.name_any());
        check(path, members, is_forming(cx.lookup, &namespace, &cluster, cell), report);
    };
    let members = |spec: &MultigresClusterSpec| {
        let written = spec.global_topo_server.managed_spec.as_ref().and_then(|etcd| etcd.replicas);
        topology_is_managed(spec).then(|| written.unwrap_or(defaults::ETCD_REPLICAS))
    };
    if let Some((before, new)) = members(before).zip(members(spec))
        && new != before
        && old.knows(&GLOBAL)
    {
        check(FieldPath::from(&GLOBAL), None, [before, new]);
    }
    for new in cell_etcds(spec) {
        let before = cell_etcds(before).find(|before| before.cell.name == new.cell.name);
        if let Some(before) = before.filter(|before| before.replicas != new.replicas)
            && old.knows(etcd_path(&before, "replicas"))
        {
            check(etcd_path(&new, "replicas"), Some(&new.cell.name), [before.replicas, new.replicas]);
        }
    }
}

fn members_of_child(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let (ChildSpec::TopoServer(new), Some(old)) = (cx.new.spec, &cx.old) else { return };
    let ChildSpec::TopoServer(before) = old.spec else { return };
    if new.replicas != before.replicas && old.knows(&REPLICAS) {
        let is_forming = is_forming(cx.lookup, cx.new.namespace, &new.cluster, new.cell.as_deref());
        check(FieldPath::from(&REPLICAS), [before.replicas, new.replicas], is_forming, report);
    }
}

/// True if the etcd exists, and not all of its members have started. Members with different lists would form two etcds.
fn is_forming(lookup: &dyn Lookup, namespace: &str, cluster: &str, cell: Option<&str>) -> bool {
    let Known::Yes(children) = lookup.children(namespace, cluster) else { return false };
    let is_formed = |etcd: &TopoServer| etcd.status.as_ref().is_some_and(|status| status.formed);
    let mut etcds = children.topo_server.iter().chain(&children.cell_topo_servers);
    etcds.any(|etcd| etcd.spec.cell.as_deref() == cell && !is_formed(etcd))
}

fn check(path: FieldPath, [before, new]: [i32; 2], is_forming: bool, report: &mut Reporter<'_>) {
    if is_forming {
        let message = format!(
            "cannot be changed from {before} to {new} before all {before} members have started; wait for them, or delete the \
             cluster and its volumes if it is new"
        );
        report.error(path, Reason::Invalid, new, message);
    }
}

#[cfg(test)]
mod tests {
    use multigres_crds::kind::ChildKind;
    use serde_json::json;

    use crate::engine::testing::{Children, found};
    use crate::testing::reviews::children;
    use crate::testing::{cell_etcd, edit, edited, small};

    #[test]
    fn members_change_only_after_all_have_started() {
        let old = edited(small(), &[cell_etcd(&json!({}))]);
        let one = json!({"replicas": 1});
        for (change, field) in [
            (edit("/spec/globalTopoServer", "/managedSpec", one.clone()), "globalTopoServer"),
            (cell_etcd(&one), "cells.templates[0].spec.topoServer"),
        ] {
            let new = edited(old.clone(), &[change]);
            for formed in [false, true] {
                let etcds = children(ChildKind::TopoServer, &serde_json::from_value(old.clone()).unwrap());
                let lookup = Children::of(etcds.into_iter().map(|mut etcd| {
                    etcd["status"] = json!({"formed": formed});
                    (ChildKind::TopoServer, etcd)
                }));
                let expected = (!formed).then(|| format!("Invalid spec.{field}.managedSpec.replicas"));
                assert_eq!(found("U03", &new, Some(&old), &lookup), expected.as_slice());
            }
        }
    }
}
