//! Rules for the database that the gateways of the cells serve.

use multigres_crds::resolve::default_database;

use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::{Database, View};
use crate::report::{Reason, quote};
use crate::rules::corrections::may_correct_cluster;
use crate::rules::text::advice;

pub(super) const PATH: Path<'static> = Path::new("spec.databases.defaultDatabase");

fn written<'a>(view: &View<'a>) -> Option<&'a str> {
    view.spec().databases.as_ref()?.default_database.as_deref()
}

rule!(
    /// An update that first sets `defaultDatabase` names a database of the cluster. That database may be removed later, so
    /// a new cluster only gets a warning.
    C32 = cluster: names_a_database
);

fn names_a_database(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(name) = written(&cx.new) else { return };
    let has_it = |view: &View<'_>| view.databases.iter().any(|database| database.template.name == name);
    let was_known = |old: &View<'_>| written(old).is_some() || has_it(old);
    let mut paths = cx.new.databases.iter().map(Database::path);
    if has_it(&cx.new)
        || cx.old.as_ref().is_some_and(was_known)
        || !paths.all(|path| cx.new.knows(&path.field("name")))
    {
        return;
    }
    if cx.old.is_none() {
        return report.warn(format!(
            "defaultDatabase {} is not a database: the gateways of the cells serve none",
            quote(name)
        ));
    }
    let names = cx.new.databases.iter().map(|database| database.template.name.as_str());
    let message = format!("{} is not a database of this cluster; {}", quote(name), advice(name, names));
    report.error(&PATH, Reason::NotFound, name, message);
}

rule!(
    /// `defaultDatabase` cannot change once a database may have data, since a gateway never forgets the primary that it
    /// has served.
    U16 = cluster: stays
);

fn stays(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let old = cx.old.as_ref().filter(|old| written(old) != written(&cx.new) && !old.shares_gateways());
    let Some(before) = old.and_then(|old| default_database(old.spec())) else { return };
    if cx.new.spec().databases.is_none() {
        return;
    }
    let new = default_database(cx.new.spec());
    let exists = cx.new.databases.iter().any(|database| Some(database.template.name.as_str()) == new);
    if new != Some(before) && !(exists && may_correct_cluster(cx)) {
        let (before, new) = (quote(before), new.map_or_else(|| "none".to_owned(), quote));
        let message = format!(
            "cannot be changed from {before} to {new}: the gateways of the cells can serve only one database, ever; set \
             it back to {before}"
        );
        report.error(&PATH, Reason::Invalid, new, message);
    }
}

#[cfg(test)]
mod tests {
    use crate::engine::testing::found;
    use crate::knowledge::lookup::Offline;
    use crate::testing::with_databases;

    #[test]
    fn a_cluster_whose_default_database_was_removed_can_be_created_again() {
        let warning = "defaultDatabase \"a\" is not a database: the gateways of the cells serve none";
        assert_eq!(found("C32", &with_databases("*a b"), None, &Offline), [warning]);
    }

    #[test]
    fn the_default_database_exists_at_first_and_never_changes() {
        for (old, new, exists, stays) in [
            (None, "a", true, true),
            (None, "*b a b/tg/2", true, true),
            (Some("a"), "*a b", true, true),
            (Some("a"), "*b a b", true, false),
            (Some("a b"), "*a a b", true, true),
            (Some("a b"), "*b a b", true, true),
            (Some("a b"), "*c a b", false, true),
            (Some("*a b"), "*a b c", true, true),
            (Some("*a a b"), "*b a b", true, false),
            (Some("*a a b"), "a b", true, true),
            (Some("*a a b"), "b a", true, false),
        ] {
            let (before, after) = (old.map(with_databases), with_databases(new));
            for (rule, holds, reason) in [("C32", exists, "NotFound"), ("U16", stays, "Invalid")] {
                let expected =
                    Vec::from_iter((!holds).then(|| format!("{reason} spec.databases.defaultDatabase")));
                assert_eq!(found(rule, &after, before.as_ref(), &Offline), expected, "{old:?} → {new}");
            }
        }
    }
}
