//! Rules for fields that an update can change only before there is data.

use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::View;
use crate::report::{Reason, quote};
use crate::rules::corrections::{may_correct_cluster, may_correct_database};

rule!(
    /// The global root path cannot change once a database may have data, since the topology would be lost.
    U01 in the CRD = cluster: root_path_stays
);

fn root_path_stays(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    const PATH: Path<'_> = Path::new("spec.globalTopoServer.rootPath");
    let Some(old) = &cx.old else { return };
    let root = |view: &View<'_>| view.spec().global_topo_server.root_path.clone();
    let (new_root, old_root) = (root(&cx.new), root(old));
    if new_root != old_root && old.knows(&PATH) && !may_correct_cluster(cx) {
        let message = format!(
            "cannot be changed from {0} to {1}: the topology would be lost; set it back to {0}",
            quote(&old_root),
            quote(&new_root)
        );
        report.error(&PATH, Reason::Invalid, new_root, message);
    }
}

rule!(
    /// The number of shards cannot change once the database may have data, since resharding is not implemented. The
    /// CRD checks this only if the list of its table groups stays.
    U04 in the CRD = cluster: shards_stay
);

fn shards_stay(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = &cx.old else { return };
    // The former shards would be kept.
    let is_protected = [old, &cx.new].iter().any(|view| view.spec().deletion_protection == Some(true));
    cx.new.each_kept_database(old, |path, database, before| {
        let spec = path.field("spec");
        for group in &database.groups {
            let Some(before) = before.group(group.name) else { continue };
            if before.shards == group.shards
                || !is_protected && may_correct_database(cx, &database.template.name)
            {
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
                None => report.error(database.pools_path(group), Reason::Invalid, group.shards, message),
            }
        }
    });
}

rule!(
    /// `assignedUserIds` cannot be turned on or off once a database may have data, since the files on the volumes belong
    /// to the user that wrote them.
    U20 = cluster: user_ids_stay
);

fn user_ids_stay(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    const PATH: Path<'_> = Path::new("spec.assignedUserIds");
    let Some(old) = cx.old.as_ref().filter(|old| old.knows(&PATH)) else { return };
    let [new, before] = [&cx.new, old].map(|view| view.spec().assigned_user_ids == Some(true));
    if new != before && may_correct_cluster(cx) {
        report.warn("assignedUserIds changes: if a pod has run as the former user and cannot open its volume, delete its PVC");
    } else if new != before {
        let message = format!(
            "cannot be changed from {before} to {new}: another user could not open the volumes; set it back to {before}, \
             or create a new cluster, with restoreFrom if this one has data"
        );
        report.error(&PATH, Reason::Invalid, new, message);
    }
}

#[cfg(test)]
mod tests {
    use std::slice;

    use multigres_crds::labels;
    use multigres_crds::v1alpha1::StringMap;
    use serde_json::{Value, json};

    use crate::engine::testing::{found, update};
    use crate::knowledge::lookup::{Claim, Known, Lookup, Offline};
    use crate::testing::{FULL, SHORT, edit, edited, small, volume};

    const GLOBAL: &str = "/spec/globalTopoServer";

    /// Knows a claim that belongs to the cluster, but to none of its databases.
    struct RemovedDatabase;

    impl Lookup for RemovedDatabase {
        fn claims(&self, _: &str, of: &StringMap) -> Known<Vec<Claim>> {
            let claim = Claim { pool: Some("a".to_owned()), ..Claim::default() };
            Known::Yes(if of.contains_key(labels::DATABASE) { Vec::new() } else { vec![claim] })
        }
    }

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
    fn fields_can_be_corrected_before_there_is_data() {
        let status = |short: &str, full: &str| {
            edit(
                "",
                "/status",
                json!({"databases": {"short": {"initialized": short}, "full": {"initialized": full}}}),
            )
        };
        let external = |address: &str| edit(GLOBAL, "/external", json!({"address": address}));
        let of_databases = |pointer, value| edit("/spec/databases", pointer, value);
        let corrections = [
            ("U01", edit(GLOBAL, "/rootPath", json!("/other"))),
            ("U02", external("other:2379")),
            ("U04", edit(FULL, "/spec/tableGroups/0/partitioning/shards", json!(2))),
            ("U14", edit("/spec", "/tls", json!({"internal": false}))),
            ("U16", of_databases("/defaultDatabase", json!("full"))),
            ("U20", edit("/spec", "/assignedUserIds", json!(true))),
        ];
        let cluster =
            edited(small(), &[external("etcd:2379"), of_databases("/defaultDatabase", json!("short"))]);
        for (rule, correction) in corrections {
            let is_refused_with = |old: &Value, lookup: &dyn Lookup| {
                let found =
                    found(rule, &edited(old.clone(), slice::from_ref(&correction)), Some(old), lookup);
                found.iter().any(|line| line.starts_with("Invalid ") || line.starts_with("Forbidden "))
            };
            let is_refused = |old: &Value| is_refused_with(old, &Offline);
            let with = |short, full| edited(cluster.clone(), &[status(short, full)]);
            assert!(!is_refused(&with("False", "False")), "{rule}");
            for full in ["True", "Unknown"] {
                assert!(is_refused(&with("False", full)), "{rule} {full}");
            }
            // Only the number of shards concerns a single database.
            assert_eq!(is_refused(&with("True", "False")), rule != "U04", "{rule}");
            assert_eq!(is_refused_with(&with("False", "False"), &RemovedDatabase), rule != "U04", "{rule}");
            for (circumstance, expected) in [
                (edit(GLOBAL, "/external", json!(null)), rule == "U14"),
                (edit("/spec", "/deletionProtection", json!(true)), rule == "U04"),
                (edit("/spec", "/paused", json!(true)), true),
                (edit("/status", "/changes", json!({"waiting": ["a restart"]})), true),
            ] {
                let old = edited(with("False", "False"), slice::from_ref(&circumstance));
                assert_eq!(is_refused(&old), expected, "{rule} {circumstance:?}");
            }
        }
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
    fn the_source_of_user_ids_cannot_change() {
        let assigned = |value| vec![edit("/spec", "/assignedUserIds", value)];
        let changed: &[&str] = &["Invalid spec.assignedUserIds"];
        update(
            "U20",
            &[
                (vec![], assigned(json!(false)), &[]),
                (vec![], assigned(json!(true)), changed),
                (assigned(json!(true)), assigned(json!(null)), changed),
                (assigned(json!(true)), vec![edit("/spec", "/paused", json!(true))], &[]),
            ],
        );
    }
}
