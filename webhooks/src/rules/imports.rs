//! Rules for databases that are filled from a running PostgreSQL.

mod fit;

use multigres_crds::resolve::{TableGroupSource, table_groups};
use multigres_crds::v1alpha1::{DatabaseTemplate, ImportFrom, ImportStatus, MultigresCluster};

pub(crate) use self::fit::I05;
use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::{DATABASES, View};
use crate::knowledge::lookup::Known;
use crate::report::{Reason, quote};
use crate::rules::backups::disasters::may_come_back;
use crate::rules::corrections::may_correct_database;
use crate::rules::requested_backups::{Missing, missing};
use crate::rules::text::suggestion;
use crate::rules::volumes::manages_databases;

/// Calls `f` with each database that has `importFrom`, the path of that field, and the template before the update.
fn each_import<'c>(
    cx: &'c ClusterContext<'c>,
    mut f: impl FnMut(&Path<'_>, &DatabaseTemplate, &ImportFrom, Option<&DatabaseTemplate>),
) {
    cx.new.each_database(|path, database| {
        let (template, path) = (database.template, path.field("spec.importFrom"));
        let Some(from) = template.spec.import_from.as_deref() else { return };
        // Only the first data version is imported.
        if manages_databases(&cx.new) && cx.new.knows(&path) && template.spec.version() == 1 {
            f(
                &path,
                template,
                from,
                cx.old.as_ref().and_then(|old| old.cluster.spec.database(&template.name)),
            );
        }
    });
}

/// True unless an update keeps the request.
pub(super) fn is_new(from: &ImportFrom, before: Option<&DatabaseTemplate>) -> bool {
    before
        .and_then(|before| before.spec.import_from.as_deref())
        .is_none_or(|former| former.request() != from.request())
}

fn status<'v>(view: &View<'v>, database: &str) -> Option<&'v ImportStatus> {
    view.cluster.status.as_ref()?.databases.get(database)?.import.as_ref()
}

/// True if the status shows an import that has not ended.
pub(super) fn is_importing(cluster: &MultigresCluster, database: &str) -> bool {
    let import = cluster.status.as_ref().and_then(|status| status.databases.get(database)?.import.as_ref());
    import.is_some_and(|import| !import.step.is_final())
}

pub(super) fn is_sharded(groups: &[TableGroupSource<'_>]) -> bool {
    groups.len() > 1 || groups.iter().any(|group| group.shards > 1)
}

rule!(
    /// An import has one source, and fills a database with one shard that is not restored from a backup. What it excludes has valid names.
    I01 = cluster: well_formed, child: well_formed_in_shard
);

fn well_formed(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    each_import(cx, |path, DatabaseTemplate { name, spec }, from, before| {
        check_form(path, from, (cx.new.identity().1, name), spec.restore_from.is_some(), report);
        if is_new(from, before) && is_sharded(&table_groups(spec)) {
            let message = "cannot fill several shards, because no manifest says where a row belongs; use one table group with one shard";
            report.error(path, Reason::Forbidden, name, message);
        }
    });
}

fn well_formed_in_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if let ChildSpec::MultiShard(spec) = cx.new.spec
        && let Some(from) = &spec.import_from
    {
        let own = (spec.cluster.as_str(), spec.database.as_str());
        check_form(&Path::new("spec.importFrom"), from, own, spec.restore_from.is_some(), report);
    }
}

fn check_form(
    path: &Path<'_>,
    from: &ImportFrom,
    own: (&str, &str),
    is_restored: bool,
    report: &mut Reporter<'_>,
) {
    if is_restored {
        report.error(
            path,
            Reason::Forbidden,
            "",
            "cannot be set together with restoreFrom; remove one of them",
        );
    }
    if let Some(cluster) = from.cluster.as_ref().filter(|_| from.secret_ref.is_some()) {
        report.error(
            &path.field("cluster"),
            Reason::Forbidden,
            cluster,
            "names a second source; remove it or secretRef",
        );
    }
    if from.source(own.0, own.1) == Some(own) {
        report.error(
            path,
            Reason::Invalid,
            "",
            "names no other database; set secretRef, cluster or database",
        );
    }
    if from.cutover == Some(true) && !from.is_logical() {
        report.error(
            &path.field("cutover"),
            Reason::Invalid,
            true,
            "needs the method Logical; set that, or remove cutover",
        );
    }
    let Some(exclude) = &from.exclude else { return };
    for (field, names) in [
        ("exclude.schemas", &exclude.schemas),
        ("exclude.extensions", &exclude.extensions),
        ("exclude.eventTriggers", &exclude.event_triggers),
    ] {
        let is_invalid = |name: &&String| !(1..=63).contains(&name.len()) || name.contains(char::is_control);
        if let Some(name) = names.iter().find(is_invalid) {
            let message = "has an invalid name; use 1 to 63 bytes without control characters";
            report.error(&path.field(field), Reason::Invalid, name, message);
        }
    }
}

rule!(
    /// The database from which a new import copies exists in the namespace, and has one shard.
    I02 = cluster: source_is_there
);

fn source_is_there(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let (namespace, own) = cx.new.identity();
    each_import(cx, |path, template, from, before| {
        let source = from.source(own, &template.name).filter(|source| *source != (own, &template.name));
        let Some((cluster, database)) = source.filter(|_| is_new(from, before)) else { return };
        let other = cx.lookup.cluster(namespace, cluster);
        let holder = if cluster == own { Some(cx.new.cluster) } else { other.as_deref() };
        if let Some(source) = holder.and_then(|holder| holder.spec.database(database)) {
            if is_sharded(&table_groups(&source.spec)) {
                let message = format!(
                    "{} has several shards, which an import cannot merge; copy each with pg_dump",
                    quote(database)
                );
                report.error(path, Reason::Forbidden, database, message);
            }
            return;
        }
        // After a disaster, the source may be gone for good.
        if may_come_back(cx.new.spec(), &template.spec) {
            return;
        }
        if cluster == own && cx.new.knows(&DATABASES) {
            let names = cx.new.database_names();
            let meant =
                suggestion(database, names.iter().map(String::as_str).filter(|it| *it != template.name));
            let advice = meant.unwrap_or_else(|| "name one of its databases, or set cluster".to_owned());
            let message = format!("this cluster has no database {}; {advice}", quote(database));
            // Another rule objects to the removal of a source.
            let is_standing =
                matches!(cx.lookup.databases(namespace, own), Known::Yes(all) if all.contains(database));
            if !is_standing && cx.old.as_ref().is_none_or(|old| old.spec().database(database).is_none()) {
                report.error(&path.field("database"), Reason::NotFound, database, message);
            }
            return;
        }
        for Missing { field, name, message } in missing(cx.lookup, namespace, cluster, database) {
            report.error(&path.field(field), Reason::NotFound, name, message);
        }
    });
}

rule!(
    /// An import fills only a new database. Its source and method can change until it has ended.
    I03 = cluster: data_is_kept
);

fn data_is_kept(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = cx.old.as_ref().filter(|old| manages_databases(old)) else { return };
    each_import(cx, |path, DatabaseTemplate { name, .. }, from, before| {
        let Some(former) = before.map(|before| &before.spec.import_from).filter(|_| is_new(from, before))
        else {
            return;
        };
        let is_open = match status(old, name) {
            Some(status) => !status.step.is_final(),
            None => former.is_some() || may_correct_database(cx, name),
        };
        if !is_open && old.knows(path) {
            let message = format!(
                "{} has data, which an import never replaces; add a database with another name and this importFrom",
                quote(name)
            );
            report.error(path, Reason::Forbidden, name, message);
        }
    });
}

rule!(
    /// A logical import keeps a slot in its source until it ends or is given up.
    I04 = cluster: effects
);

fn effects(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    each_import(cx, |_, DatabaseTemplate { name, .. }, from, before| {
        if from.is_logical() && is_new(from, before) {
            let effect = "a slot keeps WAL in the source until the cutover; to give up, remove importFrom";
            report.warn(format!("{}: {effect}", quote(name)));
        }
    });
    let Some(old) = &cx.old else { return };
    for DatabaseTemplate { name, spec } in old.databases.iter().map(|database| database.template) {
        let Some(status) =
            status(old, name).filter(|status| spec.import_from.is_some() && !status.step.is_final())
        else {
            continue;
        };
        match (cx.new.cluster.spec.database(name), &status.slot) {
            (Some(new), _) if new.spec.import_from.is_none() => {
                report.warn(format!(
                    "{}: the import is abandoned; clients get the incomplete data",
                    quote(name)
                ));
            }
            (None, Some(slot)) => report.warn(format!(
                "if the source keeps its slot, run there: SELECT pg_drop_replication_slot('{slot}')"
            )),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::{create, update};
    use crate::testing::{Edit, FULL, SHORT, edit};

    const PATH: &str = "spec.databases.templates[0].spec.importFrom";

    fn from(from: Value) -> Vec<Edit> {
        vec![edit(SHORT, "/spec/importFrom", from)]
    }

    fn logical(secret: &str) -> Vec<Edit> {
        from(json!({"secretRef": {"name": secret}, "method": "Logical"}))
    }

    fn at(step: &str) -> Vec<Edit> {
        let status = json!({"databases": {"short": {"import": {"step": step, "slot": "s"}}}});
        [logical("a"), vec![edit("", "/status", status)]].concat()
    }

    fn two_shards() -> Edit {
        edit(FULL, "/spec/tableGroups/0/partitioning/shards", json!(2))
    }

    #[test]
    fn an_import_has_one_source_and_one_shard() {
        let restored = edit(SHORT, "/spec/restoreFrom", json!({"cluster": "a"}));
        let sharded = vec![two_shards(), edit(FULL, "/spec/importFrom", json!({"cluster": "a"}))];
        create(
            "I01",
            &[
                (logical("a"), &[]),
                (from(json!({"database": "full"})), &[]),
                (from(json!({})), &[&format!("Invalid {PATH}")]),
                (
                    from(json!({"secretRef": {"name": "a"}, "cluster": "b"})),
                    &[&format!("Forbidden {PATH}.cluster")],
                ),
                (from(json!({"cluster": "b", "cutover": true})), &[&format!("Invalid {PATH}.cutover")]),
                ([logical("a"), vec![restored]].concat(), &[&format!("Forbidden {PATH}")]),
                (from(json!({"cluster": "b", "exclude": {"schemas": ["Odd *"]}})), &[]),
                (
                    from(json!({"cluster": "b", "exclude": {"schemas": ["a\nb"]}})),
                    &[&format!("Invalid {PATH}.exclude.schemas")],
                ),
                (sharded, &["Forbidden spec.databases.templates[1].spec.importFrom"]),
            ],
        );
        create(
            "I02",
            &[
                (from(json!({"cluster": "unseen"})), &[]),
                (from(json!({"cluster": "No Name"})), &[&format!("NotFound {PATH}.cluster")]),
                (
                    [from(json!({"database": "full"})), vec![two_shards()]].concat(),
                    &[&format!("Forbidden {PATH}")],
                ),
            ],
        );
    }

    #[test]
    fn an_import_never_replaces_data() {
        let refused: &[&str] = &[&format!("Forbidden {PATH}")];
        let no_data = vec![edit("", "/status", json!({"databases": {"short": {"initialized": "False"}}}))];
        update(
            "I03",
            &[
                (vec![], logical("a"), refused),
                (no_data, logical("a"), &[]),
                (at("Failed"), logical("b"), &[]),
                (at("Done"), logical("b"), refused),
                (at("Done"), vec![edit(SHORT, "/spec/importFrom/cutover", json!(true))], &[]),
                (at("Done"), from(json!(null)), &[]),
            ],
        );
    }

    #[test]
    fn an_import_that_is_given_up_causes_a_warning() {
        let abandoned = "\"short\": the import is abandoned; clients get the incomplete data";
        let slot = "if the source keeps its slot, run there: SELECT pg_drop_replication_slot('s')";
        let removed =
            || vec![edit(SHORT, "/name", json!("other")), edit(SHORT, "/spec/importFrom", json!(null))];
        update(
            "I04",
            &[
                (at("Following"), from(json!(null)), &[abandoned]),
                (at("Following"), removed(), &[slot]),
                (at("Done"), from(json!(null)), &[]),
                (at("Done"), removed(), &[]),
            ],
        );
    }
}
