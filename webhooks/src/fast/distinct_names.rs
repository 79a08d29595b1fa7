//! Decides for most clusters that all of their objects have different names, without computing the names.

use crate::engine::view::View;

/// True if all objects of a cluster certainly have different names. False if that is uncertain.
///
/// If the parts of a name contain no `-`, they can be recovered from it. Shortened names end with a hash of all parts.
pub(crate) fn has_distinct_names(view: &View<'_>) -> bool {
    let cells = &view.spec().cells.templates;
    let mut databases = view.databases.iter();
    // The name of a unit precedes that of its cell, and may look like the beginning of another cell.
    let has_units = || view.databases.iter().any(|database| view.has_units(database));
    let ends_with_cell = |name: &str| {
        cells.iter().any(|cell| name.strip_suffix(&cell.name).is_some_and(|rest| rest.ends_with('-')))
    };
    are_distinct(cells.iter().map(|cell| &*cell.name))
        && !(has_units() && cells.iter().any(|cell| ends_with_cell(&cell.name)))
        && are_distinct(view.databases.iter().map(|database| &*database.template.name))
        && databases.all(|database| {
            let (name, mut groups) = (&*database.template.name, database.groups.iter());
            let mut roles = database.template.spec.all_roles().map(|role| &*role.name);
            !name.contains('-')
                && are_distinct(roles.clone())
                && roles.all(|role| !role.contains('-'))
                && !NAMES_BY_CELL.contains(&name)
                && are_distinct(database.groups.iter().map(|group| group.name))
                && groups.all(|group| {
                    !group.name.contains('-') && are_distinct(group.pools.iter().map(|pool| &*pool.name))
                })
        })
}

/// Name segments of per-cell objects; a database with one of these names would collide with them.
const NAMES_BY_CELL: [&str; 3] = ["multiorch", "multigateway", "etcd"];

/// True if no name occurs twice. Compares all pairs, so it is only for short lists.
fn are_distinct<'a>(mut names: impl Iterator<Item = &'a str> + Clone) -> bool {
    while let Some(name) = names.next() {
        if names.clone().any(|other| other == name) {
            return false;
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use multigres_crds::resolve::each_object;
    use multigres_crds::v1alpha1::MultigresCluster;
    use proptest::prelude::*;
    use proptest::sample::{select, subsequence};
    use serde_json::{Value, json};

    use super::*;
    use crate::document::path::PathSet;
    use crate::engine::testing::found;
    use crate::knowledge::lookup::Offline;
    use crate::testing::{cell_etcd, edit, edited, small, with_databases};

    /// One or two names that may collide.
    fn some_of<S: Strategy>(
        names: &'static [&'static str],
        of_each: impl Fn(&'static str) -> S,
    ) -> impl Strategy<Value = Vec<S::Value>> {
        let of_each = names.iter().map(|name| of_each(name)).collect::<Vec<_>>();
        (of_each, subsequence((0..names.len()).collect::<Vec<_>>(), 1..=3)).prop_map(|(all, chosen)| {
            let is_chosen = |(index, value)| chosen.contains(&index).then_some(value);
            all.into_iter().enumerate().filter_map(is_chosen).collect()
        })
    }

    fn any_group(name: &'static str) -> impl Strategy<Value = Value> {
        let pool = |name| Just(json!({"type": "replica", "cell": "a", "name": name}));
        let pools = some_of(&["p", "inf-p", "p-0-inf-p", "p-pg"], pool);
        (pools, 1..3).prop_map(move |(pools, shards)| {
            json!({"name": name, "partitioning": {"shards": shards}, "shardTemplate": {"pools": pools}})
        })
    }

    fn any_database(name: &'static str) -> impl Strategy<Value = Value> {
        let groups = some_of(&["a", "b", "a-0", "a-0-inf-p"], any_group);
        let roles = some_of(&["a", "a-b", "b"], |name| Just(json!({"name": name, "access": "owner"})));
        (groups, roles).prop_map(
            move |(groups, roles)| json!({"name": name, "spec": {"tableGroups": groups, "roles": roles}}),
        )
    }

    #[test]
    fn a_cell_can_have_the_name_of_a_unit_in_another_cell() {
        let renamed = [edit("", "/spec/cells/templates/0/name", json!("x-b"))];
        for (databases, expected) in
            [("*a a x", &["Duplicate spec.databases.templates[1].name"][..]), ("*x a x", &[])]
        {
            assert_eq!(found("C20", &edited(with_databases(databases), &renamed), None, &Offline), expected);
        }
    }

    proptest! {
        /// If the check succeeds, no names are equal.
        #[test]
        fn the_check_of_names_misses_no_collision(
            databases in some_of(&["d", "e_f", "d-a", "multiorch", "multigateway", "etcd", "orch"], any_database),
            cell in select(&["a", "a-0-inf-p-pg", "b-0-inf-p-pg-0", "d-a-0-inf-b", "orch-b-0-80-b"][..]),
            default in select(&[None, Some("d")][..]),
        ) {
            let edits = [
                edit("", "/spec/databases/templates", json!(databases)),
                edit("", "/spec/cells/templates/0/name", json!(cell)),
                edit("", "/spec/databases/defaultDatabase", json!(default)),
                edit("", "/spec/networkPolicy", json!({"enabled": true})),
                cell_etcd(&json!({})),
            ];
            let cluster: MultigresCluster = serde_json::from_value(edited(small(), &edits)).unwrap();
            let (mut names, mut distinct) = (HashSet::new(), true);
            each_object(&cluster, &mut |_, kind, name| distinct &= names.insert((kind, name.to_owned())));
            let unknown = PathSet::default();
            prop_assert!(distinct || !has_distinct_names(&View::of(&cluster, &unknown)));
        }
    }
}
