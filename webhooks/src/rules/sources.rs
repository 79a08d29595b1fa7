//! Keeps a database for as long as an import or a restore reads it.

use std::collections::BTreeSet;

use multigres_crds::resolve::retention;
use multigres_crds::v1alpha1::{DatabaseTemplate, MultigresClusterStatus, RestoreFrom, Retention, Truth};

use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::{DATABASES, Database, View};
use crate::knowledge::lookup::Known;
use crate::report::{Reason, quote};
use crate::rules::imports::{is_importing, is_new};
use crate::rules::restores::{all_have_volumes, is_own_volume};
use crate::rules::volumes::manages_databases;

rule!(
    /// An update does not remove the source of an import or a restore that has not finished. A restore from volumes that stay gets a warning.
    I06 = cluster: sources_stay
);

fn sources_stay(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let is_managed = manages_databases(&cx.new) && cx.new.knows(&DATABASES);
    let Some(old) = cx.old.as_ref().filter(|old| is_managed && manages_databases(old)) else { return };
    let (namespace, own) = cx.new.identity();
    let mut running = old.database_names();
    let waits = old.cluster.status.as_ref().is_some_and(MultigresClusterStatus::has_waiting_changes);
    if (waits || old.spec().paused == Some(true))
        && let Known::Yes(names) = cx.lookup.databases(namespace, own)
    {
        running.extend(names);
    }
    for name in running.iter().filter(|name| cx.new.spec().database(name).is_none()) {
        let source = old.databases.iter().find(|database| database.template.name == *name);
        let removal = Removal { cx, old, name, source };
        cx.new.each_database(|path, copy| {
            removal.check_import(&path.field("spec.importFrom"), copy.template, report);
            removal.check_restore(&path.field("spec.restoreFrom"), copy, report);
        });
        if let (Some(_), Known::Yes(clusters)) = (source, cx.lookup.cluster_names(namespace)) {
            removal.check_others(&clusters, report);
        }
    }
}

/// A database that the new spec lacks.
struct Removal<'r> {
    cx: &'r ClusterContext<'r>,
    old: &'r View<'r>,
    name: &'r str,
    /// None if an earlier update removed it, which has not taken effect.
    source: Option<&'r Database<'r>>,
}

impl Removal<'_> {
    fn check_import(&self, path: &Path<'_>, copy: &DatabaseTemplate, report: &mut Reporter<'_>) {
        let (own, before) = (self.cx.new.identity().1, self.old.spec().database(&copy.name));
        // To abandon an import does not complete its data.
        let abandoned = before.filter(|_| is_importing(self.old.cluster, &copy.name));
        let from = copy.spec.import_from.as_deref().or_else(|| abandoned?.spec.import_from.as_deref());
        let Some(from) = from.filter(|from| from.source(own, &copy.name) == Some((own, self.name))) else {
            return;
        };
        let status = self.old.cluster.status.as_ref().and_then(|status| status.databases.get(&copy.name));
        if !status.and_then(|status| status.import.as_ref()).is_some_and(|import| import.step.is_final()) {
            self.object(path, &copy.name, is_new(from, before), report);
        }
    }

    fn check_restore(&self, path: &Path<'_>, copy: &Database<'_>, report: &mut Reporter<'_>) {
        let DatabaseTemplate { name, spec } = copy.template;
        let own = self.cx.new.identity().1;
        if !spec.restore_from.as_deref().is_some_and(|from| self.is_read_by(from, own, name)) {
            return;
        }
        let status = self.old.cluster.status.as_ref().and_then(|status| status.databases.get(name));
        // A database is initialized as soon as one of its shards is.
        let has_one_shard = copy.groups.iter().map(|group| group.shards).eq([1]);
        let is_restored = status.is_some_and(|status| {
            status.serving_writes == Truth::True || has_one_shard && status.initialized == Truth::True
        });
        if is_restored || all_have_volumes(self.cx, copy) {
            return;
        }
        if self.leaves_backups() {
            report.warn(format!(
                "{}: this update removes its source, so a restore may lack the last commits; remove it afterwards",
                quote(name)
            ));
        } else {
            let before = self.old.spec().database(name);
            self.object(
                path,
                name,
                before.is_none_or(|before| before.spec.restore_from != spec.restore_from),
                report,
            );
        }
    }

    /// Checks the copies that other clusters report as unfinished.
    fn check_others(&self, clusters: &BTreeSet<String>, report: &mut Reporter<'_>) {
        let (namespace, own) = self.cx.new.identity();
        for cluster in clusters.iter().filter(|cluster| *cluster != own) {
            let Some(other) = self.cx.lookup.cluster(namespace, cluster) else { continue };
            for (name, status) in other.status.iter().flat_map(|status| &status.databases) {
                let Some(DatabaseTemplate { spec, .. }) = other.spec.database(name) else { continue };
                let imports = is_importing(&other, name)
                    && spec.import_from.as_deref().and_then(|from| from.source(cluster, name))
                        == Some((own, self.name));
                let restores = status.initialized == Truth::False
                    && spec.restore_from.as_deref().is_some_and(|from| self.is_read_by(from, cluster, name));
                if imports || restores && !self.leaves_backups() {
                    self.refuse(&DATABASES, &format!("{cluster}/{name}"), report);
                }
            }
        }
    }

    /// True if the restore of a database needs this one, or its backup volume.
    fn is_read_by(&self, from: &RestoreFrom, cluster: &str, database: &str) -> bool {
        let own = self.cx.new.identity().1;
        let Some(repository) = &from.repository else {
            return from.source(cluster, database) == (own, self.name);
        };
        repository
            .claim
            .as_ref()
            .zip(self.source)
            .is_some_and(|(claim, source)| is_own_volume(self.old, source, &claim.name))
    }

    /// True if a restore still finds the backups. It finds volumes by name, but a bucket only through its database.
    fn leaves_backups(&self) -> bool {
        [self.old.spec(), self.cx.new.spec()]
            .into_iter()
            .all(|spec| retention(spec).deleted() == Retention::Retain)
            && self.source.is_some_and(|source| self.old.backup_volume(&source.template.spec).is_some())
    }

    /// Reports a copy that is not known to be complete. A manifest from a file cannot show that an earlier one is.
    fn object(&self, path: &Path<'_>, copy: &str, begins: bool, report: &mut Reporter<'_>) {
        let is_stored = self.old.cluster.metadata.uid.is_some() || self.old.cluster.status.is_some();
        if begins || is_stored && self.source.is_some() {
            self.refuse(path, copy, report);
        } else {
            report.warn(format!(
                "{}: this update removes its source; check that the copy has finished",
                quote(copy)
            ));
        }
    }

    fn refuse(&self, path: &Path<'_>, copy: &str, report: &mut Reporter<'_>) {
        let (copy, source) = (quote(copy), quote(self.name));
        let message = format!(
            "{copy} is not filled yet, and this update removes its source; keep {source} until the copy has finished"
        );
        report.error(path, Reason::Forbidden, self.name, message);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::sync::Arc;

    use multigres_crds::names;
    use serde_json::{Value, from_value, json};

    use crate::engine::testing::{Recorded, found, update};
    use crate::knowledge::lookup::{Known, Lookup};
    use crate::testing::{Edit, FULL, SHORT, edit, edited, small};

    fn removed() -> Edit {
        edit(FULL, "", Value::Null)
    }

    fn status(of_copy: &Value) -> Edit {
        edit("", "/status", json!({"databases": {"short": of_copy}}))
    }

    fn at(step: &str) -> Edit {
        status(&json!({"import": {"step": step}}))
    }

    #[test]
    fn the_source_of_an_import_stays_until_its_end() {
        let refused: &[&str] = &["Forbidden spec.databases.templates[0].spec.importFrom"];
        let from = |from: Value| edit(SHORT, "/spec/importFrom", from);
        let import = || from(json!({"database": "full"}));
        let unknown = "\"short\": this update removes its source; check that the copy has finished";
        update(
            "I06",
            &[
                (vec![], vec![import(), removed()], refused),
                (vec![], vec![from(json!({"cluster": "other", "database": "full"})), removed()], &[]),
                (vec![import(), at("Following")], vec![removed()], refused),
                (vec![import(), at("Following")], vec![from(Value::Null), removed()], refused),
                (vec![import(), status(&json!({}))], vec![removed()], refused),
                (vec![import(), at("Done")], vec![removed()], &[]),
                (vec![import()], vec![removed()], &[unknown]),
            ],
        );
    }

    #[test]
    fn the_backups_of_a_restore_stay_until_its_end() {
        let refused: &[&str] = &["Forbidden spec.databases.templates[0].spec.restoreFrom"];
        let restore = || edit(SHORT, "/spec/restoreFrom", json!({"database": "full"}));
        let repository = |place: Value| edit(SHORT, "/spec/restoreFrom/repository", place);
        let delete =
            || edit("/spec", "/persistentVolumeClaimRetentionPolicy", json!({"whenDeleted": "Delete"}));
        let bucket = || json!({"s3": {"bucket": "b", "region": "r"}});
        let claim = names::Shard {
            cluster: "c",
            database: "full",
            table_group: "default",
            shard: "0-inf",
            version: 1,
        }
        .backup();
        let kept = "\"short\": this update removes its source, so a restore may lack the last commits; remove it afterwards";
        update(
            "I06",
            &[
                (vec![], vec![restore(), removed()], &[kept]),
                (vec![], vec![restore(), removed(), delete()], refused),
                (vec![edit("/spec", "/backup", bucket())], vec![restore(), removed()], refused),
                (vec![delete()], vec![restore(), repository(bucket()), removed()], &[]),
                (
                    vec![delete()],
                    vec![restore(), repository(json!({"claim": {"name": claim}})), removed()],
                    refused,
                ),
                (
                    vec![delete(), restore(), status(&json!({"initialized": "False"}))],
                    vec![removed()],
                    refused,
                ),
                (vec![delete(), restore(), status(&json!({"initialized": "True"}))], vec![removed()], &[]),
            ],
        );
    }

    /// Knows that the source still runs.
    struct Running;

    impl Lookup for Running {
        fn databases(&self, _: &str, _: &str) -> Known<BTreeSet<String>> {
            Known::Yes(["full".to_owned()].into())
        }
    }

    #[test]
    fn no_copy_begins_from_a_source_whose_removal_waits() {
        let changes = json!({"waiting": ["a removal"], "nextWindow": "2027-01-03T02:00:00Z"});
        for hold in [edit("/spec", "/paused", json!(true)), edit("", "/status", json!({"changes": changes}))]
        {
            let old = edited(small(), &[removed(), hold]);
            for field in ["importFrom", "restoreFrom"] {
                let mut new = old.clone();
                new["spec"]["databases"]["templates"][0]["spec"][field] = json!({"database": "full"});
                let refused = format!("Forbidden spec.databases.templates[0].spec.{field}");
                assert_eq!(found("I06", &new, Some(&old), &Running), [refused]);
                assert!(found("I06", &new, Some(&old), &Recorded::default()).is_empty());
            }
        }
    }

    #[test]
    fn a_source_stays_for_another_cluster() {
        let beside = |step: &str| {
            let import = edit(SHORT, "/spec/importFrom", json!({"cluster": "c", "database": "full"}));
            let other = edited(small(), &[edit("/metadata", "/name", json!("other")), import, at(step)]);
            let lookup =
                Recorded { clusters: vec![Arc::new(from_value(other).unwrap())], ..Recorded::default() };
            found("I06", &edited(small(), &[removed()]), Some(&small()), &lookup)
        };
        assert_eq!(beside("Copying"), ["Forbidden spec.databases.templates"]);
        assert!(beside("Done").is_empty());
    }
}
