//! The rule for changes of the number of etcd members.

use kube::ResourceExt;
use multigres_crds::defaults;
use multigres_crds::resolve::{cell_etcds, topology_is_managed};
use multigres_crds::revision::Feature;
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
    /// The number of etcd members can change once all have started, from `workloadRevision` 2 on.
    U03 = cluster: members_of_cluster, child: members_of_child
);

fn members_of_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = &cx.old else { return };
    let (spec, before) = (cx.new.spec(), old.spec());
    let mut check = |path: FieldPath, cell: Option<&str>, members: [i32; 2]| {
        let (namespace, cluster) =
            (cx.new.cluster.namespace().unwrap_or_default(), cx.new.cluster.name_any());
        let revisions = [before.workload_revision, spec.workload_revision];
        check(path, members, revisions, is_forming(cx.lookup, &namespace, &cluster, cell), report);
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
        let revisions = [before.pods.workload_revision, new.pods.workload_revision];
        let is_forming = is_forming(cx.lookup, cx.new.namespace, &new.cluster, new.cell.as_deref());
        check(FieldPath::from(&REPLICAS), [before.replicas, new.replicas], revisions, is_forming, report);
    }
}

/// True if the etcd exists, and not all of its members have started. Members with different lists would form two etcds.
fn is_forming(lookup: &dyn Lookup, namespace: &str, cluster: &str, cell: Option<&str>) -> bool {
    let Known::Yes(children) = lookup.children(namespace, cluster) else { return false };
    let is_formed = |etcd: &TopoServer| etcd.status.as_ref().is_some_and(|status| status.formed);
    let mut etcds = children.topo_server.iter().chain(&children.cell_topo_servers);
    etcds.any(|etcd| etcd.spec.cell.as_deref() == cell && !is_formed(etcd))
}

fn check(
    path: FieldPath,
    [before, new]: [i32; 2],
    revisions: [Option<i32>; 2],
    is_forming: bool,
    report: &mut Reporter<'_>,
) {
    let feature = Feature::EtcdMemberReplacement;
    let obstacle = if !revisions.into_iter().all(|revision| feature.is_in(revision)) {
        format!("with workloadRevision 1; set that to {} or more first", feature.since())
    } else if is_forming {
        format!(
            "before all {before} members have started; wait for them, or delete the cluster and its volumes if it is new"
        )
    } else {
        return;
    };
    report.error(path, Reason::Invalid, new, format!("cannot be changed from {before} to {new} {obstacle}"));
}

#[cfg(test)]
mod tests {
    use multigres_crds::kind::ChildKind;
    use serde_json::json;

    use crate::engine::testing::{Children, found, update};
    use crate::testing::reviews::children;
    use crate::testing::{cell_etcd, edit, edited, small};

    const GLOBAL: &str = "/spec/globalTopoServer";
    const REFUSED: &[&str] = &["Invalid spec.globalTopoServer.managedSpec.replicas"];

    #[test]
    fn the_first_revision_keeps_its_members() {
        let replicas = |replicas: i32| edit(GLOBAL, "/managedSpec", json!({"replicas": replicas}));
        let revision = |revision: i32| edit("/spec", "/workloadRevision", json!(revision));
        update(
            "U03",
            &[
                (vec![], vec![replicas(3)], &[]),
                (vec![], vec![cell_etcd(&json!({"replicas": 5}))], &[]),
                (
                    vec![cell_etcd(&json!({"replicas": 5}))],
                    vec![cell_etcd(&json!({}))],
                    &["Invalid spec.cells.templates[0].spec.topoServer.managedSpec.replicas"],
                ),
                (vec![], vec![replicas(5)], REFUSED),
                (vec![replicas(5)], vec![edit(GLOBAL, "/managedSpec", json!(null))], REFUSED),
                (vec![], vec![replicas(5), revision(2)], REFUSED),
                (vec![revision(2)], vec![replicas(5), revision(1)], REFUSED),
                (vec![revision(2)], vec![replicas(5)], &[]),
            ],
        );
    }

    #[test]
    fn members_change_only_after_all_have_started() {
        let old = edited(small(), &[edit("/spec", "/workloadRevision", json!(2))]);
        let new = edited(old.clone(), &[edit(GLOBAL, "/managedSpec", json!({"replicas": 1}))]);
        for (formed, expected) in [(false, REFUSED), (true, &[])] {
            let mut etcd =
                children(ChildKind::TopoServer, &serde_json::from_value(old.clone()).unwrap()).remove(0);
            etcd["status"] = json!({"formed": formed});
            let lookup = Children::of([(ChildKind::TopoServer, etcd)].into_iter());
            assert_eq!(found("U03", &new, Some(&old), &lookup), expected);
        }
    }
}
