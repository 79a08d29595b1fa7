//! Rules that keep shards out of each other's topology root, and so away from each other's gateways.

use multigres_crds::address::endpoints;
use multigres_crds::migration::behind_own_gateways;
use multigres_crds::v1alpha1::{MultiShard, SecretKeyReference, Unit};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::{Database, View};
use crate::knowledge::lookup::Known;
use crate::report::{Reason, and_more, quote};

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
    /// In a cluster that an earlier release stored without `defaultDatabase`, several databases share the gateways, which
    /// ignore the database that a client names. No change takes effect until that field is set. After a database has left
    /// them, only its passwords keep its clients out of the one that stays.
    W23 = cluster: databases_that_are_mixed_up
);

fn databases_that_are_mixed_up(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = cx.old.as_ref().filter(|old| old.shares_gateways()) else { return };
    clients_that_stay_behind(cx, old, report);
    if let [one, other, more @ ..] = &behind_own_gateways(cx.new.spec())[..] {
        let (one, other, more) = (quote(one), quote(other), and_more(more.len()));
        report.warn(format!(
            "writes can reach the wrong database: the gateways are shared by {one}, {other}{more}"
        ));
        report.warn("no change takes effect until you set databases.defaultDatabase to the database that keeps the gateways");
    }
}

/// Warns about databases that leave the gateways, if a login of theirs also works for the one that stays.
fn clients_that_stay_behind(cx: &ClusterContext<'_>, old: &View<'_>, report: &mut Reporter<'_>) {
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
    /// Without `unit`, a standalone shard runs only if it is the only one of the table group `default`.
    W05 = child: unserved_shard
);

fn unserved_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if matches!(cx.new.spec, ChildSpec::MultiShard(spec) if !spec.can_serve()) {
        report.warn("pods stay unready: only shard 0-inf of table group \"default\" runs without unit: true and a root of its own");
    }
}

#[cfg(test)]
mod tests {
    use multigres_crds::kind::ChildKind;
    use serde_json::json;

    use super::*;
    use crate::engine::testing::{Children, found, found_in_child};
    use crate::knowledge::lookup::Offline;
    use crate::testing::reviews::children;
    use crate::testing::with_databases;

    fn between(rule: &str, old: &str, new: &str) -> Vec<String> {
        found(rule, &with_databases(new), Some(&with_databases(old)), &Offline)
    }

    #[test]
    fn every_update_of_a_cluster_that_shares_its_gateways_names_the_step() {
        let warnings = between("W23", "a b c", "a b c");
        assert_eq!(
            warnings[0],
            "writes can reach the wrong database: the gateways are shared by \"a\", \"b\" and 1 more"
        );
        assert!(warnings[1].contains("set databases.defaultDatabase") && warnings[1].len() <= 120);
        for new in ["a", "a b/tg/1", "*a a b", "*b a b"] {
            assert!(between("W23", "a b", new).is_empty(), "{new}");
        }
        assert!(found("W23", &with_databases("a b"), None, &Offline).is_empty());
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
            let mut shard = children(ChildKind::MultiShard, &cluster).remove(0);
            if is_unserved {
                shard["spec"]["unit"] = json!(false);
            }
            let shard = &shard;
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
