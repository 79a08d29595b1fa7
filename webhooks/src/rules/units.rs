//! Rules for units: shards with a topology root, gateways and orchestrators of their own.

use std::collections::HashSet;

use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{self, Children, TableGroupSource, key_ranges, section_is_managed, unit_count};
use multigres_crds::v1alpha1::{CellTemplate, MultigresClusterSpec, Unit};

use super::default_database::PATH;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::{DATABASES, Database, View, is_default_shard};
use crate::knowledge::lookup::Known;
use crate::report::{Reason, and_more, quote};

/// Largest number of the children of units. The status lists each child and each shard, and must fit into the 1.5 MB of an
/// object in etcd together with the spec.
const MOST_CHILDREN: i64 = 4000;
/// The sections from which a unit gets its children.
const SECTIONS: [ChildKind; 3] = [ChildKind::MultiCell, ChildKind::MultiOrch, ChildKind::MultiShard];

rule!(
    /// The shards with gateways of their own have at most 4,000 children: each has a MultiShard, a MultiOrch, and a
    /// MultiCell in every cell. That allows 800 shards in three cells.
    C33 = cluster: size
);

fn size(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let spec = cx.new.spec();
    if is_too_large(spec, cx.old.as_ref().map(View::spec)) {
        let (units, each) = (unit_count(spec), children_of_unit(spec));
        let message = format!(
            "{units} shards have gateways of their own, and with these cells at most {} are possible; use fewer shards or \
             cells, or several clusters",
            MOST_CHILDREN / each
        );
        // An error about a list with unknown values would be dropped, and no other rule has been applied.
        let path = if cx.new.knows(&DATABASES) { &DATABASES } else { &PATH };
        report.error(path, Reason::TooMany, units.saturating_mul(each), message);
    }
}

/// True if a cluster has too many children, and more than before.
pub(super) fn is_too_large(new: &MultigresClusterSpec, old: Option<&MultigresClusterSpec>) -> bool {
    let children = |spec| unit_count(spec).saturating_mul(children_of_unit(spec));
    let now = children(new);
    now > MOST_CHILDREN && now > old.map_or(0, children)
}

fn children_of_unit(spec: &MultigresClusterSpec) -> i64 {
    i64::from(u32::try_from(spec.cells.templates.len()).unwrap_or(u32::MAX)) + 2
}

/// A shard that becomes a unit.
struct NewUnit {
    unit: Unit,
    /// True if the gateways of the cells have served it.
    moves: bool,
}

/// The units that the old cluster lacks.
fn new_units(cx: &ClusterContext<'_>) -> Vec<NewUnit> {
    // A cluster has no units as long as its databases share the gateways.
    let was_shared = cx.old.as_ref().is_some_and(View::shares_gateways);
    if was_shared && cx.new.shares_gateways() {
        return Vec::new();
    }
    let of_group = |(database, group): (&Database<'_>, &TableGroupSource<'_>)| {
        let name = &database.template.name;
        let before = cx.old.as_ref().and_then(|old| Some((old, old.group(name, group.name)?)));
        if !cx.new.are_units(database, group)
            || before.is_some_and(|(old, (database, group))| !was_shared && old.are_units(database, group))
        {
            return Vec::new();
        }
        let moves = before.is_some() && is_default_shard(group);
        let unit = |shard| Unit {
            database: name.clone(),
            table_group: group.name.to_owned(),
            shard,
            data_version: None,
        };
        key_ranges(group.shards).into_iter().map(|shard| NewUnit { unit: unit(shard), moves }).collect()
    };
    cx.new.groups().flat_map(of_group).collect()
}

/// The sections that are not managed, and the children that exist. None if all are managed.
fn unmanaged(cx: &ClusterContext<'_>) -> Option<(Vec<ChildKind>, Known<Children>)> {
    let sections: Vec<_> =
        SECTIONS.into_iter().filter(|kind| !section_is_managed(cx.new.spec(), *kind)).collect();
    let (namespace, cluster) = cx.new.identity();
    (!sections.is_empty()).then(|| (sections, cx.lookup.children(namespace, cluster)))
}

/// The topology roots in which children of a kind exist.
fn roots(children: &Known<Children>, kind: ChildKind) -> HashSet<&str> {
    let Known::Yes(children) = children else { return HashSet::new() };
    match kind {
        ChildKind::MultiCell => {
            children.cells.iter().map(|cell| &*cell.spec.global_topology.root_path).collect()
        }
        ChildKind::MultiOrch => {
            children.unit_orchs.iter().map(|orch| &*orch.spec.global_topology.root_path).collect()
        }
        _ => children.shards.iter().map(|shard| &*shard.spec.global_topology.root_path).collect(),
    }
}

fn root(cx: &ClusterContext<'_>, unit: &Unit) -> String {
    unit.names("").root(&cx.new.spec().global_topo_server.root_path)
}

rule!(
    /// A database moves to gateways of its own only if the operator manages its shard, and its new gateways and
    /// orchestrators are managed or exist.
    U18 = cluster: moves
);

fn moves(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some((sections, children)) = unmanaged(cx) else { return };
    // The template of an unmanaged section may have no shard.
    let runs = |unit: &Unit| match &children {
        Known::Yes(children) if sections.contains(&ChildKind::MultiShard) => {
            children.shards.iter().any(|shard| !shard.spec.unit && Unit::of(&shard.spec.names()) == *unit)
        }
        _ => true,
    };
    for NewUnit { unit, .. } in new_units(cx).iter().filter(|new| new.moves && runs(&new.unit)) {
        let root = root(cx, unit);
        let Some(kind) = sections.iter().find(|kind| !roots(&children, **kind).contains(&*root)) else {
            continue;
        };
        let or = match kind {
            ChildKind::MultiShard => " in an update of its own".to_owned(),
            kind => format!(
                ", or first create its {} with this unit and the root path {}",
                kind.as_str(),
                quote(&root)
            ),
        };
        let message = format!(
            "database {} cannot move to gateways of its own while {}.managed is false; set that to true{or}",
            quote(&unit.database),
            kind.section()
        );
        return report.error(&PATH, Reason::Forbidden, &unit.database, message);
    }
}

rule!(
    /// A shard with gateways of its own waits for the children that an unmanaged section does not create.
    W33 = cluster: missing_children
);

fn missing_children(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some((sections, children)) = unmanaged(cx) else { return };
    let units = new_units(cx);
    for kind in sections {
        let existing = roots(&children, kind);
        let mut lacking = units.iter().filter(|new| !existing.contains(&*root(cx, &new.unit)));
        let Some(NewUnit { unit, .. }) = lacking.next() else { continue };
        let (name, more) = (quote(&unit.to_string()), and_more(lacking.count()));
        report.warn(format!(
            "{}.managed is false: {name}{more} stays down without its own {}; see docs/managed.md",
            kind.section(),
            kind.as_str()
        ));
    }
}

rule!(
    /// The gateways of a new database or shard have host names of their own, and present the certificate of their cell.
    W34 = cluster: host_names
);

fn host_names(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let (spec, (_, cluster)) = (cx.new.spec(), cx.new.identity());
    let has_tls =
        |cell: &&CellTemplate| cell.spec.multi_gateway.as_ref().is_some_and(|gateway| gateway.tls.is_some());
    let cells = || spec.cells.templates.iter().filter(has_tls);
    let Some(cell) = cells().next().filter(|_| resolve::is_managed(spec.cells.managed)) else { return };
    let units = new_units(cx);
    let Some(first) = units.first() else { return };
    let host = first.unit.names(cluster).multigateway(&cell.name);
    let more = and_more(units.len() * cells().count() - 1);
    report.warn(format!("the certificate in multiGateway.tls must also name Service {host}{more}"));
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::engine::testing::{Children, found};
    use crate::judge::{self, Context};
    use crate::knowledge::lookup::Offline;
    use crate::testing::reviews::children;
    use crate::testing::reviews::edited;
    use crate::testing::{decode, with_databases};

    /// A cluster in two cells with this many units.
    fn with_units(units: usize) -> Value {
        let group = |index: usize| format!(" d{}/g{index}/{}", index / 20, (units - index * 64).min(64));
        with_databases(&("*a a".to_owned() + &(0..units.div_ceil(64)).map(group).collect::<String>()))
    }

    #[test]
    fn a_cluster_cannot_grow_beyond_the_limit() {
        let refused = ["TooMany spec.databases.templates"];
        for (old, new, expected) in [
            (None, 1000, &[][..]),
            (None, 1001, &refused),
            (Some(1100), 1100, &[]),
            (Some(1100), 1099, &[]),
            (Some(1100), 1101, &refused),
        ] {
            assert_eq!(
                found("C33", &with_units(new), old.map(with_units).as_ref(), &Offline),
                expected,
                "{old:?} {new}"
            );
        }
    }

    #[test]
    fn no_other_rule_looks_at_a_cluster_that_is_too_large() {
        let largest = edited(&with_units(49 * 20 * 64), "/spec/cells/templates/0/name", json!("global"));
        let report = judge::cluster(&decode(&largest.to_string()), None, &Context::OFFLINE);
        assert_eq!(report.errors.iter().map(|cause| cause.rule).collect::<Vec<_>>(), [Some("C33")]);
    }

    fn without(section: &str, databases: &str) -> Value {
        let mut cluster = with_databases(databases);
        cluster["spec"][section]["managed"] = json!(false);
        cluster
    }

    #[test]
    fn a_database_moves_only_to_children_that_will_exist() {
        let refused = ["Forbidden spec.databases.defaultDatabase"];
        // Each database has its shard in the cluster's own root.
        let alone = |name| serde_json::from_value(with_databases(name)).unwrap();
        let of = |(kind, name)| children(kind, &alone(name)).into_iter().map(move |child| (kind, child));
        let parts = SECTIONS.into_iter().map(|kind| (kind, "a")).chain([(ChildKind::MultiShard, "b")]);
        let shared = Children::of(parts.flat_map(of));
        let prepared = Children::of_cluster(&with_databases("*a a b"), &SECTIONS);
        for section in SECTIONS.map(ChildKind::section) {
            let (old, new) = (without(section, "a b"), without(section, "*a a b"));
            assert_eq!(found("U18", &new, Some(&old), &shared), refused, "{section}");
            assert_eq!(found("U18", &new, Some(&old), &Offline), refused, "{section}");
            assert!(found("U18", &new, Some(&old), &prepared).is_empty(), "{section}");
            assert!(found("U18", &new, Some(&without(section, "a")), &shared).is_empty(), "{section}");
        }
        assert!(found("U18", &with_databases("*a a b"), Some(&with_databases("a b")), &shared).is_empty());
    }

    #[test]
    fn new_units_of_an_unmanaged_section_cause_a_warning() {
        let prepared = Children::of_cluster(&with_databases("*a a b/tg/2"), &SECTIONS);
        for kind in SECTIONS {
            let (section, new) = (kind.section(), without(kind.section(), "*a a b/tg/2"));
            let warning = format!(
                "{section}.managed is false: \"b/tg/0-80\" and 1 more stays down without its own {}; see docs/managed.md",
                kind.as_str()
            );
            assert_eq!(found("W33", &new, None, &Offline), [warning]);
            assert!(found("W33", &new, None, &prepared).is_empty(), "{section}");
            assert!(found("W33", &new, Some(&new), &Offline).is_empty(), "{section}");
        }
    }

    #[test]
    fn new_units_need_their_names_in_the_certificate() {
        let gateway = json!({"multiGateway": {"tls": {"secretRef": {"name": "t"}}}});
        let encrypted =
            |databases| edited(&with_databases(databases), "/spec/cells/templates/1/spec", gateway.clone());
        let (old, new) = (encrypted("*a a x"), encrypted("*a a x y z"));
        let warning =
            "the certificate in multiGateway.tls must also name Service c-multigateway-y-b and 1 more";
        assert_eq!(found("W34", &new, Some(&old), &Offline), [warning]);
        assert!(found("W34", &old, Some(&new), &Offline).is_empty());
        assert!(found("W34", &with_databases("*a a x"), None, &Offline).is_empty());
    }
}
