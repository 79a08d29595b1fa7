//! Refuses imports whose failure the manifests already show.

use multigres_crds::resolve::table_groups;
use multigres_crds::v1alpha1::{DatabaseTemplateSpec, MultigresClusterSpec};

use super::{each_import, is_importing, is_new};
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::report::{Reason, quote};
use crate::rules::images::PostgresImage;
use crate::rules::initdb::Settings;

/// The longest circle of imports that is found.
const LONGEST_CIRCLE: usize = 64;

rule!(
    /// The source of an import has no further databases and no later version of PostgreSQL, has the same encoding and locale unless `convert` is set, and does not wait for its own copy.
    I05 = cluster: source_fits
);

fn source_fits(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let (namespace, own) = cx.new.identity();
    each_import(cx, |path, template, from, _| {
        let Some(first) = awaited(cx, own, &template.name) else { return };
        let (cluster, database) = (first.0.as_str(), first.1.as_str());
        let name = quote(database);
        let chain = std::iter::successors(Some(first.clone()), |link| awaited(cx, &link.0, &link.1));
        if chain.take(LONGEST_CIRCLE).any(|link| link.0 == own && link.1 == template.name) {
            let message = format!(
                "{name} waits for the data of this database, so the imports form a circle; remove one"
            );
            return report.error(path, Reason::Forbidden, "circle", message);
        }
        let other = cx.lookup.cluster(namespace, cluster);
        let holder = if cluster == own { Some(cx.new.cluster) } else { other.as_deref() };
        let Some(holder) = holder else { return };
        let Some(source) = holder.spec.database(database) else { return };
        if !source.spec.further_databases.is_empty() {
            let message = format!(
                "{name} has furtherDatabases, which an import would leave behind; use restoreFrom, or copy each with pg_dump"
            );
            return report.error(path, Reason::Forbidden, "further", message);
        }
        let ends = [(&holder.spec, &source.spec), (cx.new.spec(), &template.spec)];
        if let [Some(theirs), Some(ours)] = ends.map(|(spec, of)| major(spec, of))
            && theirs > ours
        {
            let message = format!(
                "{name} runs PostgreSQL {theirs}, which cannot be imported into {ours}; use an image of {theirs} or later"
            );
            return report.error(path, Reason::Forbidden, ours, message);
        }
        // A restored database has the settings of its backup.
        if from.convert == Some(true) || source.spec.restore_from.is_some() {
            return;
        }
        let [theirs, ours] = ends.map(|(spec, of)| Settings::of(of.initdb.as_deref(), spec, of));
        let Some(field) = ours.difference(&theirs) else { return };
        let message = format!(
            "{name} has another initdb.{field} than its copy; use the same, or set importFrom.convert"
        );
        // An existing source may have been restored too, by a `restoreFrom` that is gone.
        let exists =
            cluster != own || cx.old.as_ref().is_some_and(|old| old.spec().database(database).is_some());
        if exists && source.spec.initdb.is_none() {
            report.warn(message);
        } else {
            report.error(path, Reason::Forbidden, field, message);
        }
    });
}

/// Cluster and name of the other database from which one has yet to import.
fn awaited(cx: &ClusterContext<'_>, cluster: &str, database: &str) -> Option<(String, String)> {
    let (namespace, own) = cx.new.identity();
    let other = cx.lookup.cluster(namespace, cluster);
    let (holder, stored) = if cluster == own {
        (cx.new.cluster, cx.old.as_ref().map(|old| old.cluster))
    } else {
        (other.as_deref()?, other.as_deref())
    };
    let from = holder.spec.database(database)?.spec.import_from.as_deref()?;
    let is_open = stored
        .is_none_or(|stored| is_importing(stored, database) || is_new(from, stored.spec.database(database)));
    let source = from.source(cluster, database).filter(|source| is_open && *source != (cluster, database))?;
    Some((source.0.to_owned(), source.1.to_owned()))
}

fn major(spec: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> Option<u32> {
    let groups = table_groups(database);
    groups
        .iter()
        .flat_map(|group| &group.pools)
        .find_map(|pool| PostgresImage::of(spec, database, pool).major())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::{create, update};
    use crate::testing::{Edit, FULL, SHORT, edit};

    const REFUSED: &str = "Forbidden spec.databases.templates[0].spec.importFrom";

    fn import() -> Edit {
        edit(SHORT, "/spec/importFrom", json!({"database": "full"}))
    }

    #[test]
    fn only_the_target_may_have_further_databases() {
        let with = |of: &str| vec![import(), edit(of, "/spec/furtherDatabases", json!([{"name": "wiki"}]))];
        create("I05", &[(with(FULL), &[REFUSED]), (with(SHORT), &[])]);
    }

    #[test]
    fn version_and_locale_must_fit_the_source() {
        let image = |of: &str, name: &str| edit(of, "/spec/images", json!({"postgres": name}));
        let initdb = |settings: Value| edit(SHORT, "/spec/initdb", settings);
        let locale = || initdb(json!({"locale": "C"}));
        create(
            "I05",
            &[
                (vec![import(), image(SHORT, "postgres:16.6")], &[REFUSED]),
                (vec![import(), image(FULL, "postgres:16.6")], &[]),
                (vec![import(), locale()], &[REFUSED]),
                (vec![import(), initdb(json!({"collation": "C"}))], &[REFUSED]),
                (vec![import(), initdb(json!({"encoding": "SQL_ASCII"}))], &[REFUSED]),
                (vec![import(), initdb(json!({"icuLocale": "de"}))], &[REFUSED]),
                (vec![import(), initdb(json!({"encoding": "unicode", "locale": "en_US.utf8"}))], &[]),
                (vec![import(), locale(), edit(SHORT, "/spec/importFrom/convert", json!(true))], &[]),
                (vec![import(), locale(), image(FULL, "example.com/ours:1")], &[]),
                (vec![import(), locale(), edit(FULL, "/spec/restoreFrom", json!({"cluster": "a"}))], &[]),
            ],
        );
        let doubt =
            "\"full\" has another initdb.locale than its copy; use the same, or set importFrom.convert";
        update("I05", &[(vec![], vec![import(), locale()], &[doubt])]);
    }

    #[test]
    fn only_unfinished_imports_form_a_circle() {
        let both: &[&str] = &[REFUSED, "Forbidden spec.databases.templates[1].spec.importFrom"];
        let back = || edit(FULL, "/spec/importFrom", json!({"database": "short"}));
        let at = |step: &str| edit("", "/status", json!({"databases": {"full": {"import": {"step": step}}}}));
        create("I05", &[(vec![import(), back()], both)]);
        update(
            "I05",
            &[
                (vec![back(), at("Waiting")], vec![import()], both),
                (vec![back(), at("Done")], vec![import()], &[]),
            ],
        );
    }
}
