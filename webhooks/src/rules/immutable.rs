//! Rules for fields that an update cannot change.

use multigres_crds::defaults;
use multigres_crds::resolve::{cell_etcds, internal_tls, topology_is_managed};
use multigres_crds::v1alpha1::MultigresClusterSpec;

use crate::document::path::{FieldPath, Path};
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::{View, etcd_path};
use crate::report::{Reason, quote};

rule!(
    /// The global root path cannot change, since the topology would be lost.
    U01 in the CRD = cluster: root_path_stays
);

fn root_path_stays(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    const PATH: Path<'_> = Path::new("spec.globalTopoServer.rootPath");
    let Some(old) = &cx.old else { return };
    let root = |view: &View<'_>| view.spec().global_topo_server.root_path.clone();
    let (new_root, old_root) = (root(&cx.new), root(old));
    if new_root != old_root && old.knows(&PATH) {
        let message = format!(
            "cannot be changed from {0} to {1}: the topology would be lost; set it back to {0}",
            quote(&old_root),
            quote(&new_root)
        );
        report.error(&PATH, Reason::Invalid, new_root, message);
    }
}

rule!(
    /// The number of etcd members cannot change, since changing it safely is not implemented.
    U03 in the CRD = cluster: etcd_members_stay
);

fn etcd_members_stay(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    const PATH: Path<'_> = Path::new("spec.globalTopoServer.managedSpec.replicas");
    let Some(old) = &cx.old else { return };
    let written = |spec: &MultigresClusterSpec| spec.global_topo_server.managed_spec.as_ref()?.replicas;
    // Compare the written values even if they are not used, like the CRD does.
    let members = |spec: &MultigresClusterSpec| {
        written(spec).or_else(|| topology_is_managed(spec).then_some(defaults::ETCD_REPLICAS))
    };
    let mut check = |path: FieldPath, new: i32, before: i32| {
        let message = format!(
            "cannot be changed from {before} to {new}: changing etcd's membership is not implemented; set it back to {before}"
        );
        report.error(path, Reason::Invalid, new, message);
    };
    if let Some((new, before)) = members(cx.new.spec()).zip(members(old.spec()))
        && new != before
        && old.knows(&PATH)
    {
        check(FieldPath::from(&PATH), new, before);
    }
    for new in cell_etcds(cx.new.spec()) {
        let before = cell_etcds(old.spec()).find(|before| before.cell.name == new.cell.name);
        if let Some(before) = before.filter(|before| before.replicas != new.replicas)
            && old.knows(etcd_path(&before, "replicas"))
        {
            check(etcd_path(&new, "replicas"), new.replicas, before.replicas);
        }
    }
}

rule!(
    /// The number of shards of a table group cannot change, since resharding is not implemented.
    U04 in the CRD = cluster: shards_stay
);

fn shards_stay(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = &cx.old else { return };
    cx.new.each_kept_database(old, |path, database, old| {
        let spec = path.field("spec");
        for group in &database.groups {
            let Some(before) = old.group(group.name) else { continue };
            if before.shards == group.shards {
                continue;
            }
            let message = format!(
                "cannot be changed from {0} to {1}: resharding is not implemented; set it back to {0}",
                before.shards, group.shards
            );
            match group.index {
                Some(index) => {
                    let groups = spec.field("tableGroups");
                    let path = groups.item(index, group.name);
                    report.error(&path.field("partitioning.shards"), Reason::Invalid, group.shards, message);
                }
                None => report.error(&spec.field("pools"), Reason::Invalid, group.shards, message),
            }
        }
    });
}

rule!(
    /// TLS between the components cannot be turned on or off, since a component speaks either TLS or plain text.
    U14 = cluster: internal_tls_stays
);

fn internal_tls_stays(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    const PATH: Path<'_> = Path::new("spec.tls.internal");
    let Some(old) = cx.old.as_ref().filter(|old| old.knows(&PATH)) else { return };
    let [new, before] = [&cx.new, old].map(|view| internal_tls(view.cluster).is_some());
    if new != before {
        let message = format!(
            "cannot be changed from {before} to {new}: components that already have it would not reach the others; set it \
             back to {before}, or restore the databases into a new cluster (restoreFrom)"
        );
        report.error(&PATH, Reason::Invalid, new, message);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::update;
    use crate::testing::{FULL, SHORT, cell_etcd, edit, volume};

    const GLOBAL: &str = "/spec/globalTopoServer";

    #[test]
    fn the_global_root_path_cannot_change() {
        update(
            "U01",
            &[
                (vec![], vec![edit(GLOBAL, "/managed", json!(true))], &[]),
                (
                    vec![],
                    vec![edit(GLOBAL, "/rootPath", json!("/other"))],
                    &["Invalid spec.globalTopoServer.rootPath"],
                ),
                (
                    vec![edit(GLOBAL, "/rootPath", json!(1))],
                    vec![edit(GLOBAL, "/rootPath", json!("/other"))],
                    &[],
                ),
            ],
        );
    }

    #[test]
    fn the_number_of_etcd_members_cannot_change() {
        let replicas = |replicas: i32| vec![edit(GLOBAL, "/managedSpec", json!({"replicas": replicas}))];
        let changed: &[&str] = &["Invalid spec.globalTopoServer.managedSpec.replicas"];
        let external = || edit(GLOBAL, "/external", json!({"address": "e:1"}));
        update(
            "U03",
            &[
                (vec![], replicas(3), &[]),
                (vec![], vec![cell_etcd(&json!({"replicas": 5}))], &[]),
                (vec![cell_etcd(&json!({}))], vec![cell_etcd(&json!({"replicas": 3}))], &[]),
                (
                    vec![cell_etcd(&json!({"replicas": 5}))],
                    vec![cell_etcd(&json!({}))],
                    &["Invalid spec.cells.templates[0].spec.topoServer.managedSpec.replicas"],
                ),
                (vec![], replicas(5), changed),
                (replicas(5), vec![edit(GLOBAL, "/managedSpec", json!(null))], changed),
                (replicas(5), vec![edit(GLOBAL, "/managedSpec", json!(null)), external()], &[]),
                (replicas(5), replicas(3).into_iter().chain([external()]).collect(), changed),
            ],
        );
    }

    #[test]
    fn shards_cannot_change() {
        let group = |name: &str, shards: i32| {
            let pool = json!({"type": "replica", "cell": "a", "dataVolumeClaimTemplate": volume("1Gi")});
            json!([{"name": name, "partitioning": {"shards": shards}, "shardTemplate": {"pools": [pool]}}])
        };
        let to_full = |name, shards| {
            vec![
                edit(SHORT, "/spec/pools", json!(null)),
                edit(SHORT, "/spec/tableGroups", group(name, shards)),
            ]
        };
        let to_short = vec![
            edit(FULL, "/spec/tableGroups", json!(null)),
            edit(FULL, "/spec/pools", json!([{"cell": "a", "primary": {}}])),
        ];
        update(
            "U04",
            &[
                (
                    vec![],
                    vec![edit(FULL, "/spec/tableGroups/0/partitioning/shards", json!(2))],
                    &["Invalid spec.databases.templates[1].spec.tableGroups[0].partitioning.shards"],
                ),
                (vec![], to_full("default", 1), &[]),
                (vec![], to_full("other", 2), &[]),
                (
                    vec![],
                    to_full("default", 2),
                    &["Invalid spec.databases.templates[0].spec.tableGroups[0].partitioning.shards"],
                ),
                (
                    vec![edit(FULL, "/spec/tableGroups/0/partitioning/shards", json!(2))],
                    to_short,
                    &["Invalid spec.databases.templates[1].spec.pools"],
                ),
                (
                    vec![],
                    vec![
                        edit(FULL, "/name", json!("new")),
                        edit(FULL, "/spec/tableGroups/0/partitioning/shards", json!(2)),
                    ],
                    &[],
                ),
            ],
        );
    }

    #[test]
    fn internal_tls_cannot_change() {
        let tls = |internal: bool| vec![edit("/spec", "/tls", json!({"internal": internal}))];
        let none = || vec![edit("/spec", "/tls", json!(null))];
        let changed: &[&str] = &["Invalid spec.tls.internal"];
        update(
            "U14",
            &[
                (vec![], tls(false), &[]),
                (vec![], tls(true), changed),
                (tls(true), tls(false), changed),
                (tls(true), none(), changed),
                (tls(true), vec![edit("/spec", "/paused", json!(true))], &[]),
            ],
        );
    }
}
