//! Rules for data versions and for hibernation.

use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::section_is_managed;
use multigres_crds::v1alpha1::MultiShardSpec;

use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::Database;
use crate::knowledge::versions::{Exchange, Way, major};
use crate::report::{Reason, quote};
use crate::rules::imports::{is_importing, is_sharded};

/// The way in which an update replaces the data of a database, if it does.
pub(super) fn way(cx: &ClusterContext<'_>, database: &str) -> Option<Way> {
    Exchange::of(cx.old.as_ref()?.cluster, cx.new.cluster, database).map(|(exchange, _)| exchange.way)
}

rule!(
    /// `hibernated` and `dataVersion` need the operator to manage the databases, the cells and the orchestrator.
    C41 = cluster: all_is_managed
);

fn all_is_managed(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let sections = [
        (ChildKind::MultiShard, "databases"),
        (ChildKind::MultiCell, "cells"),
        (ChildKind::MultiOrch, "orchestrator"),
    ];
    let Some((_, section)) = sections.into_iter().find(|(kind, _)| !section_is_managed(cx.new.spec(), *kind))
    else {
        return;
    };
    let message = format!("cannot work while spec.{section}.managed is false; remove one of them");
    if cx.new.spec().is_hibernated() {
        report.error(&Path::new("spec.hibernated"), Reason::Forbidden, true, &message);
    }
    cx.new.each_database(|path, database| {
        let version = database.template.spec.version();
        if version > 1 {
            report.error(&path.field("spec.dataVersion"), Reason::Forbidden, version, &message);
        }
    });
}

rule!(
    /// `dataVersion` changes to a new number with a source for its data, or to a version that is kept, with its major version of PostgreSQL.
    U23 = cluster: version_is_possible
);

fn version_is_possible(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = &cx.old else { return };
    cx.new.each_kept_database(old, |path, database, before| {
        let name = &database.template.name;
        let Some((exchange, shard)) = Exchange::of(old.cluster, cx.new.cluster, name) else { return };
        let is_filled = || old.may_have_data(name) && !is_importing(old.cluster, name);
        let message = match exchange.way {
            Way::Spent => Some(format!(
                "the data of version {} is not kept; for new data, use {}",
                shard.version(),
                exchange.highest + 1
            )),
            Way::Return | Way::Withdrawal => other_major(&exchange, &shard),
            _ if !is_filled() => Some(format!(
                "{} has no data to replace yet; correct its source, and keep {}",
                quote(name),
                before.template.spec.version()
            )),
            Way::Upgrade if shard.restore_from.is_some() && database.template.spec.restore_from != before.template.spec.restore_from => {
                Some("a backup cannot be restored into a later major version; restore first, and upgrade afterwards".to_owned())
            }
            Way::Upgrade => not_copied(&exchange, &shard, [database, before]),
            Way::Restore => None,
        };
        if let Some(message) = message {
            report.error(&path.field("spec.dataVersion"), Reason::Forbidden, shard.version(), message);
        }
    });
}

fn other_major(exchange: &Exchange, shard: &MultiShardSpec) -> Option<String> {
    let kept = exchange
        .former
        .iter()
        .flatten()
        .chain([&exchange.serving])
        .find(|it| it.number == shard.version())?;
    let (theirs, _) = major(&kept.image).zip(major(shard.image())).filter(|(theirs, ours)| theirs != ours)?;
    Some(format!(
        "version {} has data of PostgreSQL {theirs}; also set the image back to {}",
        kept.number,
        quote(&kept.image)
    ))
}

/// The reason why logical replication cannot make the new version, as far as the manifests show it.
fn not_copied(exchange: &Exchange, shard: &MultiShardSpec, databases: [&Database<'_>; 2]) -> Option<String> {
    let majors = major(&exchange.serving.image).zip(major(shard.image()));
    let problem = if exchange.serving.image == shard.image() || majors.is_some_and(|(old, new)| old == new) {
        "nothing says where the new data comes from; add restoreFrom, or an image of a later major version"
    } else if majors.is_some_and(|(old, new)| old > new) {
        "the data cannot be copied into an earlier major version; set the number of a version that is kept"
    } else if databases.iter().any(|it| is_sharded(&it.groups)) {
        "an upgrade cannot copy several shards; copy each into a new cluster with pg_dump"
    } else if databases.iter().any(|it| !it.template.spec.further_databases.is_empty()) {
        "an upgrade would leave furtherDatabases behind; copy each into a new cluster with pg_dump"
    } else {
        return None;
    };
    Some(problem.to_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::refusals;
    use crate::testing::{SHORT, edit};

    fn asks(version: i32, major: u8, restores: bool) -> Vec<crate::testing::Edit> {
        vec![
            edit(SHORT, "/spec/dataVersion", json!(version)),
            edit(SHORT, "/spec/images", json!({"postgres": format!("postgres:{major}.1")})),
            edit(SHORT, "/spec/restoreFrom", if restores { json!({}) } else { Value::Null }),
        ]
    }

    #[test]
    fn a_number_is_new_with_a_source_or_kept_with_its_major_version() {
        let versions = json!([{"number": 3, "image": "postgres:17.1"}, {"number": 1, "standing": "Former", "image": "postgres:16.1"}]);
        let status = json!({"databases": {"short": {"initialized": "True", "dataVersions": versions, "highestDataVersion": 4}}});
        let before = [asks(3, 17, true), vec![edit("", "/status", status)]].concat();
        for ((version, major, restores), words) in [
            ((5, 17, true), ""),
            ((5, 18, false), ""),
            ((5, 18, true), ""),
            ((1, 16, false), ""),
            ((1, 17, false), "set the image back"),
            ((2, 17, true), "use 5"),
            ((4, 17, true), "use 5"),
            ((5, 17, false), "add restoreFrom"),
            ((5, 16, false), "earlier major"),
            ((3, 18, true), "raise dataVersion"),
        ] {
            let said = ["U23", "U07", "R02", "R03", "R05"]
                .map(|id| refusals(id, &before, &asks(version, major, restores)))
                .concat();
            assert!(
                said.contains(words) && said.is_empty() == words.is_empty(),
                "{version} {major} {restores}: {said}"
            );
        }
        let of = |from| [asks(5, 18, true), vec![edit(SHORT, "/spec/restoreFrom", from)]].concat();
        assert!(refusals("U23", &before, &of(json!({"dataVersion": 1}))).contains("restore first"));
        assert_eq!(refusals("U23", &before, &of(json!({"cluster": "other"}))), "");
        let further =
            [asks(5, 18, false), vec![edit(SHORT, "/spec/furtherDatabases", json!([{"name": "wiki"}]))]]
                .concat();
        assert!(refusals("U23", &before, &further).contains("furtherDatabases"));
    }
}
