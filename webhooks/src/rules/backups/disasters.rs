//! The rule for databases that come back from their own backups, and for encrypted ones.

use multigres_crds::resolve::{backup, backup_setting};
use multigres_crds::revision::Feature;
use multigres_crds::v1alpha1::{Backup, DatabaseTemplateSpec, IfExists, MultigresClusterSpec};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::{Reason, quote};

const BACKUP: Path<'static> = Path::new("spec.backup");

rule!(
    /// `ifExists: Restore`, `takeOverFrom` and encryption need `workloadRevision` 8. `takeOverFrom` names the mark of a bucket.
    B12 = cluster: of_cluster, child: of_shard
);

/// True if a database may get its data from its own backups, so that it needs no other source.
pub(crate) fn may_come_back(cluster: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> bool {
    backup_setting(cluster, database, |backup| backup.if_exists.as_ref()) == Some(&IfExists::Restore)
}

fn of_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let cluster = cx.new.spec();
    if let Some(shared) = &cluster.backup {
        check(&BACKUP, shared, cluster.workload_revision, report);
    }
    cx.new.each_database(|path, database| {
        let (name, spec) = (&database.template.name, &database.template.spec);
        if let Some(own) = &spec.backup {
            check(&path.field("spec.backup"), own, cluster.workload_revision, report);
        }
        let Some(former) = backup_setting(cluster, spec, |backup| backup.take_over_from.as_ref()) else {
            return;
        };
        let before =
            cx.old.as_ref().and_then(|old| Some(backup(old.spec(), &old.spec().database(name)?.spec)));
        if before.is_none_or(|before| before.take_over_from.as_ref() != Some(former)) {
            report.warn(format!(
                "{} takes its backups from {}; stop that cluster first",
                quote(name),
                quote(former)
            ));
        }
    });
}

fn of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if let ChildSpec::MultiShard(spec) = cx.new.spec {
        check(&BACKUP, &spec.backup, spec.pods.workload_revision, report);
    }
}

fn check(path: &Path<'_>, backup: &Backup, revision: Option<i32>, report: &mut Reporter<'_>) {
    let key =
        if backup.s3.is_some() { "s3.encryptionKeySecretRef" } else { "filesystem.encryptionKeySecretRef" };
    let used = [
        ("ifExists", backup.if_exists == Some(IfExists::Restore)),
        ("takeOverFrom", backup.take_over_from.is_some()),
        (key, backup.encryption_key().is_some()),
    ];
    for (field, _) in used.into_iter().filter(|(_, is_used)| *is_used && !Feature::Disasters.is_in(revision))
    {
        report.error(
            &path.field(field),
            Reason::Forbidden,
            "",
            "needs newer pod templates; set workloadRevision to 8",
        );
    }
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    if let Some(mark) =
        backup.take_over_from.as_ref().filter(|it| it.split('_').count() != 3 || !it.chars().all(is_plain))
    {
        let message = format!("{} is not a mark; copy NAMESPACE_CLUSTER_UID from the status", quote(mark));
        report.error(&path.field("takeOverFrom"), Reason::Invalid, mark, message);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::{create, refusals};
    use crate::testing::{Edit, edit};

    fn with(revision: i32, backup: Value) -> Vec<Edit> {
        vec![edit("/spec", "/workloadRevision", json!(revision)), edit("/spec", "/backup", backup)]
    }

    #[test]
    fn each_field_needs_its_revision_and_a_takeover_its_mark() {
        let taken =
            |name: &str| format!("\"{name}\" takes its backups from \"a_b_c\"; stop that cluster first");
        create(
            "B12",
            &[
                (with(8, json!({"ifExists": "Restore"})), &[]),
                (with(7, json!({"ifExists": "Refuse"})), &[]),
                (with(7, json!({"ifExists": "Restore"})), &["Forbidden spec.backup.ifExists"]),
                (with(8, json!({"takeOverFrom": "a_b_c"})), &[&taken("short"), &taken("full")]),
            ],
        );
        assert!(
            refusals("B12", &[], &with(8, json!({"takeOverFrom": "../a_b_c"}))).contains("is not a mark")
        );
    }

    #[test]
    fn encryption_comes_only_with_a_move() {
        let bucket = |prefix: &str, is_encrypted: bool| {
            let key = is_encrypted.then(|| json!({"name": "backups", "key": "key"}));
            with(
                8,
                json!({"s3": {"bucket": "backups", "region": "eu-central-1", "keyPrefix": prefix, "encryptionKeySecretRef": key}}),
            )
        };
        for (old, new, is_refused) in [
            (("a", false), ("a", true), true),
            (("a", true), ("a", false), true),
            (("a", false), ("b", true), false),
        ] {
            let said = refusals("U11", &bucket(old.0, old.1), &bucket(new.0, new.1));
            assert_eq!(said.contains("encryption of existing backups"), is_refused, "{said}");
        }
    }
}
