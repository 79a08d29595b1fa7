//! Rules for shards that share a topology root, and so its gateways: those of a stored cluster without
//! `defaultDatabase`, and standalone ones.

use multigres_crds::address::endpoints;
use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{TableGroupSource, behind_own_gateways, default_database, section_is_managed};
use multigres_crds::v1alpha1::{MultiShard, SecretKeyReference, Unit};

use super::default_database::PATH;
use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::{Database, View, is_default_shard};
use crate::knowledge::lookup::Known;
use crate::report::{Reason, and_more, quote};
use crate::rules::text::{count, table_group};
use crate::rules::volumes::manages_databases;

/// True if all shards of the cluster are in its own root.
fn has_one_root(view: &View<'_>) -> bool {
    default_database(view.spec()).is_none() && view.knows(&PATH)
}

rule!(
    /// A cluster without `defaultDatabase` gets no database that would share the gateways, and no shard that cannot run.
    U17 = cluster: no_further_shards
);

fn no_further_shards(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let is_checked =
        |old: &&View<'_>| has_one_root(old) && has_one_root(&cx.new) && manages_databases(&cx.new);
    let Some(old) = cx.old.as_ref().filter(is_checked).filter(|old| old.unknown().is_empty()) else { return };
    // The templates of an unmanaged section have created nothing.
    let (namespace, cluster) = cx.new.identity();
    let standalone = (!section_is_managed(old.spec(), ChildKind::MultiShard))
        .then(|| cx.lookup.databases(namespace, cluster));
    let is_shared = behind_own_gateways(cx.new.spec()).len() > 1;
    for (database, group) in cx.new.groups() {
        let name = &database.template.name;
        let problem = match (is_default_shard(group), is_shared) {
            (true, false) => continue,
            (true, true) => {
                "would share the gateways with another database, and writes could reach the wrong one"
            }
            (false, _) => "cannot run without gateways of its own",
        };
        let is_missing = matches!(&standalone, Some(Known::Yes(existing)) if !existing.contains(name));
        if is_missing || old.group(name, group.name).is_none() {
            let group_name = table_group(name, group.name);
            let message = format!(
                "{group_name} {problem}; set spec.databases.defaultDatabase to the database that keeps the gateways of the \
                 cells: every other shard then gets its own, and one that serves already stops once for about a minute"
            );
            report.error(database.group_path(group), Reason::Forbidden, group_name, message);
        }
    }
}

rule!(
    /// A new standalone shard has a topology root in which no other shard serves.
    K07 = child: own_root
);

fn own_root(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let (ChildSpec::MultiShard(new), None) = (cx.new.spec, &cx.old) else { return };
    let Known::Yes(children) = cx.lookup.children(cx.new.namespace, &new.cluster) else { return };
    let (topology, shard) = (&new.global_topology, Unit::of(&new.names()));
    let own_endpoints = endpoints(&topology.address, cx.new.namespace);
    let shares_root = |MultiShard { spec, .. }: &&MultiShard| {
        spec.can_serve()
            && spec.global_topology.root_path == topology.root_path
            && !endpoints(&spec.global_topology.address, cx.new.namespace).is_disjoint(&own_endpoints)
            && Unit::of(&spec.names()) != shard
    };
    let others = children.shards.iter().filter(shares_root);
    if let Some(other) =
        others.filter_map(|other| other.metadata.name.as_ref()).min().filter(|_| new.can_serve())
    {
        let message = format!(
            "MultiShard {} serves in this root, and its gateways would send writes to the wrong shard; set unit: true \
             and another root, with MultiCells and a MultiOrch of its own",
            quote(other)
        );
        report.error(&Path::new("spec.globalTopology.rootPath"), Reason::Duplicate, other, message);
    }
}

rule!(
    /// In a cluster without `defaultDatabase`, several databases share the gateways, which ignore the database that a
    /// client names. So after a database has left them, only its passwords keep its clients out of the one that stays.
    W23 = cluster: databases_that_are_mixed_up
);

fn databases_that_are_mixed_up(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    clients_that_stay_behind(cx, report);
    if !has_one_root(&cx.new) {
        return;
    }
    if let [one, other, more @ ..] = &behind_own_gateways(cx.new.spec())[..] {
        let (one, other, more) = (quote(one), quote(other), and_more(more.len()));
        report.warn(format!(
            "writes can reach the wrong database: the gateways are shared by {one}, {other}{more}"
        ));
        report.warn("set databases.defaultDatabase to the one that keeps the gateways; each other one stops once, and gets its own");
    }
}

/// Warns about databases that leave the gateways, if a login of theirs also works for the one that stays.
fn clients_that_stay_behind(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = cx.old.as_ref().filter(|old| has_one_root(old)) else { return };
    let (before, after) = (behind_own_gateways(old.spec()), behind_own_gateways(cx.new.spec()));
    let [stays] = after[..] else { return };
    let Some(staying) = cx.new.databases.iter().find(|database| database.template.name == *stays) else {
        return;
    };
    for database in old.databases.iter().filter(|database| database.template.name != *stays) {
        let name = &database.template.name;
        if before.contains(&name) && logins(database).any(|login| logins(staying).any(|other| other == login))
        {
            let (name, stays) = (quote(name), quote(stays));
            report.warn(format!("clients of {name} that keep the old host would write to {stays}: first give them different passwords"));
        }
    }
}

/// The roles whose passwords are not generated, each with its Secret.
fn logins<'a>(database: &Database<'a>) -> impl Iterator<Item = (&'a str, &'a SecretKeyReference)> + use<'a> {
    let spec = &database.template.spec;
    let roles =
        spec.roles.iter().filter_map(|role| Some((role.name.as_str(), role.password_secret_ref.as_ref()?)));
    spec.password_secret_ref.iter().map(|secret| ("postgres", secret)).chain(roles)
}

rule!(
    /// In a cluster without `defaultDatabase`, only the table group `default` with one shard can run.
    W05 = cluster: unserved_shards, child: unserved_shard
);

fn unserved_shards(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let is_unserved = |group: &&TableGroupSource<'_>| !is_default_shard(group);
    for Database { template, groups, .. } in cx.new.databases.iter().filter(|_| has_one_root(&cx.new)) {
        let mut unserved = groups.iter().filter(is_unserved);
        let Some(first) = unserved.next() else { continue };
        let (shards, more) = (count(first.shards, "shard"), and_more(unserved.count()));
        report.warn(format!(
            "set databases.defaultDatabase: without it, pods stay unready in {} ({shards}){more}",
            table_group(&template.name, first.name)
        ));
    }
}

fn unserved_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if matches!(cx.new.spec, ChildSpec::MultiShard(spec) if !spec.can_serve()) {
        report.warn("pods stay unready: only shard 0-inf of table group \"default\" runs without unit: true and a root of its own");
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::json;

    use super::*;
    use crate::engine::testing::{Children, found, found_in_child};
    use crate::knowledge::lookup::{Lookup, Offline};
    use crate::testing::reviews::{children, edited};
    use crate::testing::with_databases;

    fn between(rule: &str, old: &str, new: &str) -> Vec<String> {
        found(rule, &with_databases(new), Some(&with_databases(old)), &Offline)
    }

    #[test]
    fn no_update_adds_a_shard_to_a_root_that_has_one() {
        let name = |index: usize| format!("Forbidden spec.databases.templates[{index}].name");
        let group = "Forbidden spec.databases.templates[0].spec.tableGroups[1].name".to_owned();
        for (old, new, expected) in [
            ("a b", "b a", vec![]),
            ("a b", "a", vec![]),
            ("a b", "c", vec![]),
            ("a b/tg/2", "a b/tg/2", vec![]),
            ("a b", "*a a b c d/tg/2", vec![]),
            ("a b", "a b c", vec![name(2)]),
            ("a b", "c a", vec![name(0)]),
            ("a b", "a/default/1 a/tg/1 b", vec![group.clone()]),
            ("a/tg/1 b c", "a/tg/1 a/default/1 b c", vec![group]),
        ] {
            assert_eq!(between("U17", old, new), expected, "{old} → {new}");
        }
    }

    struct Standalone(&'static [&'static str]);

    impl Lookup for Standalone {
        fn databases(&self, _: &str, _: &str) -> Known<BTreeSet<String>> {
            Known::Yes(self.0.iter().map(ToString::to_string).collect())
        }
    }

    #[test]
    fn a_database_that_becomes_managed_is_new_unless_it_has_a_shard() {
        let managed = with_databases("a b");
        let unmanaged = edited(&managed, "/spec/databases/managed", json!(false));
        let adopting = |existing| found("U17", &managed, Some(&unmanaged), &Standalone(existing));
        assert!(adopting(&["a", "b"]).is_empty());
        assert_eq!(adopting(&["a"]), ["Forbidden spec.databases.templates[1].name"]);
    }

    #[test]
    fn every_update_warns_about_shards_that_need_a_root_of_their_own() {
        let warnings = between("W23", "a b c", "a b c");
        assert_eq!(
            warnings[0],
            "writes can reach the wrong database: the gateways are shared by \"a\", \"b\" and 1 more"
        );
        assert!(warnings[1].starts_with("set databases.defaultDatabase") && warnings[1].len() <= 120);
        let unserved = "a b/default/2 c/default/1 c/tg/1 c/other/1";
        assert_eq!(
            between("W05", unserved, unserved),
            ["\"b/default\" (2 shards)", "\"c/tg\" (1 shard) and 1 more"].map(|groups| format!(
                "set databases.defaultDatabase: without it, pods stay unready in {groups}"
            ))
        );
        for (rule, new) in
            [("W23", "a"), ("W23", "a b/tg/1"), ("W23", "*a a b"), ("W05", "a b"), ("W05", "*a a b/tg/2")]
        {
            assert!(between(rule, "a b", new).is_empty(), "{rule} {new}");
        }
    }

    #[test]
    fn equal_passwords_cause_a_warning_when_a_database_leaves() {
        let with = |databases: &str, secrets: &[&str]| {
            let mut cluster = with_databases(databases);
            for (index, secret) in secrets.iter().enumerate() {
                cluster["spec"]["databases"]["templates"][index]["spec"]["passwordSecretRef"] =
                    json!({"name": secret, "key": "k"});
            }
            cluster
        };
        let warned = |old, new| found("W23", &new, Some(&old), &Offline);
        let warning = [
            "clients of \"b\" that keep the old host would write to \"a\": first give them different passwords",
        ];
        assert_eq!(warned(with("a b", &["s", "s"]), with("*a a b", &["s", "s"])), warning);
        assert_eq!(warned(with("a b", &["s", "s"]), with("a", &["s"])), warning);
        assert!(warned(with("a b", &["s", "t"]), with("*a a b", &["s", "t"])).is_empty());
        assert!(warned(with("a", &["s"]), with("*a a b", &["s", "s"])).is_empty());
    }

    #[test]
    fn a_standalone_shard_needs_a_root_of_its_own() {
        let existing = Children::of_cluster(&with_databases("a"), &[ChildKind::MultiShard]);
        for (databases, shares, is_unserved) in [
            ("a", false, false),
            ("b", true, false),
            ("*a b", false, false),
            ("b/tg/1", false, true),
            ("*a b/tg/1", false, false),
        ] {
            let cluster = serde_json::from_value(with_databases(databases)).unwrap();
            let shard = &children(ChildKind::MultiShard, &cluster)[0];
            let found = |rule, old| found_in_child::<MultiShard>(rule, shard, old, &existing);
            assert_eq!(
                found("K07", None),
                Vec::from_iter(shares.then_some("Duplicate spec.globalTopology.rootPath"))
            );
            assert!(found("K07", Some(shard)).is_empty(), "{databases}");
            assert_eq!(found("W05", None).len(), usize::from(is_unserved), "{databases}");
        }
    }
}
