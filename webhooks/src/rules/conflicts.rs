//! Rules against names, topologies and places of backups that two clusters would share, or that one cluster would use
//! twice.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use multigres_crds::resolve::{ObjectOrigin, backup_location, each_object};
use multigres_crds::v1alpha1::{Backup, DatabaseTemplate, StringMap};
use multigres_crds::{labels, names};

use crate::document::path::{FieldPath, Path};
use crate::engine::contents::Contents;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::{CELLS, View};
use crate::knowledge::footprint::{Footprint, Neighbor, UsedBucket};
use crate::knowledge::lookup::Known;
use crate::report::{Reason, quote};

rule!(
    /// No two clusters share a part of a topology: the same root path, or a nested one, on the same etcd.
    C19 = cluster: own_topology
);

fn own_topology(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let own = cx.new.footprint();
    for other in neighbors(cx) {
        for topology in &own.topologies {
            if !other.footprint.topologies.iter().any(|theirs| topology.overlaps(theirs)) {
                continue;
            }
            let path = match topology.cell {
                None => FieldPath::from(&Path::new("spec.globalTopoServer.rootPath")),
                Some(cell) => {
                    let name = cx.new.spec().cells.templates.get(cell).map_or("", |cell| &cell.name);
                    FieldPath::from(&CELLS.item(cell, name).field("spec.topoServer.external.rootPath"))
                }
            };
            let advice = match topology.cell {
                None if cx.old.is_some() => {
                    "it cannot be changed, so use another etcd, or create another cluster"
                }
                _ => "choose another",
            };
            let root = quote(&topology.root);
            let message = format!(
                "{root}, or a path above or below it, is in use on the same etcd by {}; {advice}",
                named(&other)
            );
            report.error(path, Reason::Duplicate, format!("{root} {}", named(&other)), message);
        }
    }
}

rule!(
    /// No two objects of a kind get the same name, neither within the cluster nor in another cluster of the
    /// namespace.
    C20 = cluster: own_names
);

fn own_names(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    names_of_objects(cx, report);
    names_of_retained_volumes(cx, report);
}

/// The database `b-c` of the cluster `a` would get the volumes that the database `c` of a cluster `a-b` has left.
fn names_of_retained_volumes(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let (namespace, own) = cx.new.identity();
    cx.new.each_database(|path, database| {
        let name = &database.template.name;
        let is_kept = || cx.old.as_ref().is_some_and(|old| old.spec().database(name).is_some());
        if !(own.contains('-') || name.contains('-')) || is_kept() {
            return;
        }
        let joined = format!("{own}-{name}");
        for (at, _) in joined.match_indices('-').filter(|(at, _)| *at != own.len()) {
            let (cluster, other) = (&joined[..at], &joined[at + 1..]);
            let of = [(labels::CLUSTER, cluster), (labels::DATABASE, other)];
            let of = StringMap::from(of.map(|(key, value)| (key.to_owned(), value.to_owned())));
            if matches!(cx.lookup.claims(namespace, &of), Known::Yes(claims) if !claims.is_empty())
                && names::base(&[cluster, other]) == joined
            {
                let message = format!(
                    "database {} of cluster {} has volumes with the same names; choose another name",
                    quote(other),
                    quote(cluster)
                );
                report.error(&path.field("name"), Reason::Duplicate, name, message);
            }
        }
    });
}

fn names_of_objects(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let mut others = neighbors(cx);
    others.retain(|other| cx.new.footprint().may_share_names(&other.footprint));
    let (mut made, mut told) = (HashMap::new(), HashSet::new());
    each_object(cx.new.cluster, &mut |source, kind, name| {
        let others = others.iter().find(|other| other.objects.has(kind, name)).map(|other| named(other));
        let first = *made.entry((kind, name.to_owned())).or_insert(source);
        let Some(by) = same_within(&cx.new, first, source).or(others) else { return };
        if told.insert(source) {
            let advice = if cx.old.is_some() && source == ObjectOrigin::Cluster {
                "a cluster cannot be renamed, so create one with another name"
            } else {
                "choose another name"
            };
            let message = format!("{kind} {} would also be made by {by}; {advice}", quote(name));
            let (_, path) = place(&cx.new, source);
            report.error(path, Reason::Duplicate, format!("{kind} {name} {by}"), message);
        }
    });
}

rule!(
    /// No two clusters store backups at the same place in a bucket, since each would restore and delete the other's.
    C30 = cluster: own_backups
);

fn own_backups(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let own = &cx.new.footprint().buckets;
    if own.is_empty() {
        return;
    }
    for other in neighbors(cx) {
        for places in own.chunk_by(|one, next| one.database == next.database) {
            let is_shared = |theirs: &&UsedBucket| places.iter().any(|place| theirs.is_same_place(place));
            if let Some(theirs) = other.footprint.buckets.iter().find(is_shared) {
                refuse_bucket(&cx.new, places[0].database, (&other, theirs), report);
            }
        }
    }
}

fn refuse_bucket(
    view: &View<'_>,
    database: usize,
    (other, theirs): (&Neighbor, &UsedBucket),
    report: &mut Reporter<'_>,
) {
    let Some(database) = view.databases.get(database) else { return };
    let DatabaseTemplate { name, spec } = database.template;
    let Some(s3) = &backup_location(view.spec(), spec).s3 else { return };
    let Footprint { namespace, name: cluster, .. } = view.footprint();
    let place = quote(&format!("{}/{}", s3.bucket, s3.prefix(cluster, name)));
    let free = s3
        .key_prefix
        .as_ref()
        .map_or_else(|| namespace.to_string(), |prefix| format!("{prefix}/{namespace}"));
    let holds = if theirs.has_backups { "already holds" } else { "is already meant for" };
    let message = format!(
        "{place} {holds} the backups of {}, and each would restore and delete the other's; set another keyPrefix, \
         for example {}",
        named(other),
        quote(&free)
    );
    let path = if spec.backup.as_ref().is_some_and(Backup::has_location) {
        FieldPath::from(&database.path().field("spec.backup.s3"))
    } else {
        FieldPath::from(&Path::new("spec.backup.s3"))
    };
    report.error(path, Reason::Duplicate, format!("{place} {}", named(other)), message);
}

/// Path of the part of the cluster that creates the same object. None for duplicate names, which other rules report.
fn same_within(view: &View<'_>, first: ObjectOrigin, source: ObjectOrigin) -> Option<String> {
    if first == source {
        return None;
    }
    let ((first, path), (names, _)) = (place(view, first), place(view, source));
    (first != names).then(|| path.to_string())
}

fn neighbors(cx: &ClusterContext<'_>) -> Vec<Arc<Neighbor>> {
    cx.lookup.neighbors(cx.new.footprint()).or_empty()
}

/// The other cluster in messages.
fn named(other: &Neighbor) -> String {
    let Footprint { namespace, name, .. } = &other.footprint;
    format!("MultigresCluster {}", quote(&format!("{namespace}/{name}")))
}

/// The names that identify a part of the cluster, and the path of the last one.
fn place(view: &View<'_>, source: ObjectOrigin) -> (Vec<String>, FieldPath) {
    let (database, group, pool) = match source {
        ObjectOrigin::Cluster => return (Vec::new(), FieldPath::from(&Path::new("metadata.name"))),
        ObjectOrigin::Cell { cell } => {
            let name = view.spec().cells.templates.get(cell).map_or("", |cell| &cell.name);
            return (vec![name.to_owned()], FieldPath::from(&CELLS.item(cell, name).field("name")));
        }
        ObjectOrigin::Role { database, role } => return place_of_role(view, database, role),
        ObjectOrigin::Database { database } => (database, None, None),
        ObjectOrigin::TableGroup { database, group } => (database, Some(group), None),
        ObjectOrigin::Pool { database, group, pool } => (database, Some(group), Some(pool)),
    };
    let Some(database) = view.databases.get(database) else { return (Vec::new(), FieldPath::default()) };
    let group = group.and_then(|group| database.groups.get(group));
    let pool = group.zip(pool).and_then(|(group, pool)| group.pools.get(pool));
    let mut names = vec!["database".to_owned(), database.template.name.clone()];
    names.extend(group.map(|group| group.name.to_owned()));
    names.extend(pool.map(|pool| pool.name.to_string()));
    let path = match (group, pool) {
        (_, Some(pool)) => database.name_path(pool),
        (Some(group), None) => database.group_path(group),
        (None, None) => FieldPath::from(&database.path().field("name")),
    };
    (names, path)
}

/// Like [`place`], for a role of a database.
fn place_of_role(view: &View<'_>, database: usize, role: usize) -> (Vec<String>, FieldPath) {
    let Some(database) = view.databases.get(database) else { return (Vec::new(), FieldPath::default()) };
    let (role, mut found) =
        (database.template.spec.all_roles().nth(role), (Vec::new(), FieldPath::default()));
    Contents::of(database.template).each_role(&database.path().field("spec"), |path, other, _| {
        if role.is_some_and(|role| std::ptr::eq(role, other)) {
            let names = ["database", database.template.name.as_str(), "role", other.name.as_str()];
            found = (names.map(str::to_owned).into(), FieldPath::from(&path.field("name")));
        }
    });
    found
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::engine::testing::{create, found};
    use crate::knowledge::footprint::Neighbors;
    use crate::knowledge::lookup::{Claim, Lookup};
    use crate::testing::{Edit, FULL, SHORT, edit, edited, small};

    struct Others(Neighbors);

    impl Others {
        /// A lookup with the small cluster under another name, and with some edits.
        fn with(namespace: &str, name: &str, edits: &[Edit]) -> Self {
            let mut others = Neighbors::default();
            others.put(Neighbor::of(&serde_json::from_value(cluster(namespace, name, edits)).unwrap()));
            Self(others)
        }
    }

    impl Lookup for Others {
        fn neighbors(&self, of: &Footprint) -> Known<Vec<Arc<Neighbor>>> {
            Known::Yes(self.0.of(of))
        }
    }

    fn cluster(namespace: &str, name: &str, edits: &[Edit]) -> Value {
        let named =
            [edit("/metadata", "/name", json!(name)), edit("/metadata", "/namespace", json!(namespace))];
        edited(edited(small(), &named), edits)
    }

    fn global(address: &str, root: &str) -> Vec<Edit> {
        vec![edit("/spec", "/globalTopoServer", json!({"rootPath": root, "external": {"address": address}}))]
    }

    fn of_cell(address: &str, root: &str) -> Vec<Edit> {
        let external = json!({"external": {"address": address, "rootPath": root}});
        vec![edit("/spec/cells/templates/0", "/spec", json!({"topoServer": external}))]
    }

    #[test]
    fn a_hyphen_does_not_lead_to_the_volumes_of_another_cluster() {
        struct Retained;
        impl Lookup for Retained {
            fn claims(&self, _: &str, of: &StringMap) -> Known<Vec<Claim>> {
                let is_there = of[labels::CLUSTER] == "c-eu" && of[labels::DATABASE] == "orders";
                Known::Yes(is_there.then(Claim::default).into_iter().collect())
            }
        }
        let named =
            |name: &str| found("C20", &edited(small(), &[edit(FULL, "/name", json!(name))]), None, &Retained);
        assert_eq!(named("eu-orders"), ["Duplicate spec.databases.templates[1].name"]);
        assert!(named("us-orders").is_empty());
    }

    #[test]
    fn clusters_must_not_share_a_topology() {
        let global_root: &[&str] = &["Duplicate spec.globalTopoServer.rootPath"];
        let cell_root: &[&str] = &["Duplicate spec.cells.templates[0].spec.topoServer.external.rootPath"];
        let same = || global("e.ns:1", "/m");
        for (ours, theirs, expected) in [
            (global("e.ns.svc.cluster.local:1", "/m"), same(), global_root),
            (global("E.:1,f:1", "/m/n"), same(), global_root),
            (global("e:1", "/m"), global("e.ns:1", "/m/n"), global_root),
            // A host name without a namespace is a different Service in each namespace.
            (global("e:1", "/m"), global("e:1", "/m/n"), &[]),
            (global("e:1", "/mm"), same(), &[]),
            (global("e:2", "/m"), same(), &[]),
            (of_cell("e:1", "/m/a"), same(), cell_root),
            (same(), of_cell("e.ns:1", "/m"), global_root),
            (of_cell("e:1", "/m"), of_cell("e.ns:1", "/m"), cell_root),
            // The root of a unit.
            (global("e:1", "/m/_uabcdefgh"), same(), global_root),
            // First, each cluster has its own etcd. Then one uses that of the other.
            (vec![], vec![], &[]),
            (global("d-etcd-0.d-etcd-peer.other.svc:2379", "/m/global/c"), vec![], global_root),
            (vec![], global("c-etcd-client.ns.svc.cluster.local:2379", "/m"), global_root),
        ] {
            let others = Others::with("other", "d", &theirs);
            assert_eq!(
                found("C19", &cluster("ns", "c", &ours), None, &others),
                expected,
                "{ours:?} {theirs:?}"
            );
        }
        let itself = Others::with("ns", "c", &same());
        assert!(found("C19", &cluster("ns", "c", &same()), None, &itself).is_empty());
    }

    #[test]
    fn backups_must_not_move_to_the_location_of_another_cluster() {
        let at = |bucket: &str| {
            let backup = json!({"s3": {"bucket": bucket, "region": "r"}});
            vec![edit("/spec", "/backup", backup)]
        };
        let (old, new) = (cluster("ns", "c", &at("a")), cluster("ns", "c", &at("b")));
        let others = Others::with("other", "c", &at("b"));
        assert_eq!(found("C30", &new, Some(&old), &others), ["Duplicate spec.backup.s3"]);
    }

    #[test]
    fn clusters_must_not_share_a_backup_location() {
        let s3 = |prefix: &str| json!({"s3": {"bucket": "b", "region": "r", "keyPrefix": prefix}});
        let shared = |prefix: &str| vec![edit("/spec", "/backup", s3(prefix))];
        let own = |prefix: &str| vec![edit(SHORT, "/spec/backup", s3(prefix))];
        let status = json!({"databases": {"short": {"backup": {"count": 1}}}});
        let kept = || [shared("a"), vec![edit("", "/status", status.clone())]].concat();
        let restored = json!({"cluster": "d", "repository": s3("a")});
        let restored = [shared("b"), vec![edit(SHORT, "/spec/restoreFrom", restored)]].concat();
        let of_all: &[&str] = &["Duplicate spec.backup.s3"];
        let groups = json!([{"name": "x", "partitioning": {"shards": 2}, "shardTemplate": {"pools": []}}]);
        let with_groups =
            |edits: Vec<Edit>| [edits, vec![edit(SHORT, "/spec/tableGroups", groups.clone())]].concat();
        let spelled = [shared("a/c/short/shards"), vec![edit(SHORT, "/name", json!("0-80"))]].concat();
        let of_one: &[&str] = &["Duplicate spec.databases.templates[0].spec.backup.s3"];
        for (name, ours, theirs, expected) in [
            ("c", shared("a"), kept(), of_all),
            ("c", own("a"), kept(), of_one),
            ("c", shared("b"), kept(), &[]),
            ("c", vec![], kept(), &[]),
            ("c", restored, kept(), &[]),
            ("d", shared("a"), kept(), &[]),
            // There is no backup yet.
            ("c", shared("a"), shared("a"), of_all),
            // A database is reported once, whatever its shards.
            ("c", with_groups(shared("a")), with_groups(shared("a")), of_all),
            // The names of a cluster and its database spell the prefix of a shard.
            ("x", spelled, with_groups(shared("a")), of_all),
            (
                "c",
                [shared("a"), vec![edit("/spec/databases", "/managed", json!(false))]].concat(),
                kept(),
                &[],
            ),
        ] {
            let others = Others::with("other", "c", &theirs);
            assert_eq!(found("C30", &cluster("ns", name, &ours), None, &others), expected, "{name} {ours:?}");
        }
        let itself = Others::with("ns", "c", &kept());
        assert!(found("C30", &cluster("ns", "c", &kept()), None, &itself).is_empty());
    }

    #[test]
    fn object_names_within_a_cluster_must_differ() {
        let pools = |names: &[&str]| -> Value {
            names.iter().map(|name| json!({"type": "replica", "cell": "a", "name": name})).collect()
        };
        let group = |name: &str, shards: i32, pools: &Value| json!({"name": name, "partitioning": {"shards": shards}, "shardTemplate": {"pools": pools}});
        let groups = |groups: Value| vec![edit(FULL, "/spec/tableGroups", groups)];
        create(
            "C20",
            &[
                (vec![], &[]),
                (groups(json!([group("x", 2, &pools(&["p", "q"])), group("x-0", 1, &pools(&["p"]))])), &[]),
                // The parts `x`, `0-80`, `inf-p` and `x-0`, `80-inf`, `p` result in the same name.
                (
                    groups(json!([group("x", 2, &pools(&["inf-p"])), group("x-0", 2, &pools(&["p"]))])),
                    &[
                        "Duplicate spec.databases.templates[1].spec.tableGroups[1].shardTemplate.pools[0].name",
                    ],
                ),
                // The parts `short`, `a-b` and `short-a`, `b` result in the same name.
                (
                    vec![
                        edit(SHORT, "/spec/roles", json!([{"name": "a-b", "access": "owner"}])),
                        edit(FULL, "/name", json!("short-a")),
                        edit(FULL, "/spec/roles", json!([{"name": "b", "access": "owner"}])),
                    ],
                    &["Duplicate spec.databases.templates[1].spec.roles[0].name"],
                ),
                // Another rule reports duplicates.
                (groups(json!([group("x", 1, &pools(&["p", "p"]))])), &[]),
                (vec![edit("", "/spec/cells/templates/1/name", json!("a"))], &[]),
            ],
        );
    }

    #[test]
    fn object_names_within_a_namespace_must_differ() {
        let cell = |name: &str| vec![edit("", "/spec/cells/templates/0/name", json!(name))];
        let taken: &[&str] = &["Duplicate spec.cells.templates[0].name"];
        for (namespace, ours, theirs, expected) in [
            ("ns", cell("b-x"), cell("x"), taken),
            ("other", cell("b-x"), cell("x"), &[]),
            ("ns", cell("b-y"), cell("x"), &[]),
            // An orchestrator, a gateway and a cell collide. This is reported as one error.
            (
                "ns",
                [cell("b-x"), vec![edit("", "/spec/orchestrator", json!({"managed": false}))]].concat(),
                cell("x"),
                taken,
            ),
            (
                "ns",
                [cell("b-x"), vec![edit("", "/spec/cells/managed", json!(false))]].concat(),
                cell("x"),
                &[],
            ),
        ] {
            let others = Others::with(namespace, "c-b", &theirs);
            assert_eq!(found("C20", &cluster("ns", "c", &ours), None, &others), expected, "{ours:?}");
        }
        // The StatefulSet of one cluster's orchestrators in cell `etcd` has the same name as the other cluster's
        // etcd.
        let others = Others::with("ns", "c", &cell("etcd"));
        let cluster = cluster("ns", "c-multiorch", &[]);
        assert_eq!(found("C20", &cluster, None, &others), ["Duplicate metadata.name"]);
        // A cluster does not conflict with itself, nor does one whose name will be generated.
        let itself = Others::with("ns", "c", &[]);
        assert!(found("C20", &small(), None, &itself).is_empty());
        let generated = edited(small(), &[edit("/metadata", "/name", json!(null))]);
        assert!(found("C20", &generated, None, &itself).is_empty());
    }
}
