//! The rule for databases that come back from their own backups, and for encrypted ones.

use std::collections::BTreeSet;

use multigres_crds::resolve::{backup, backup_setting, retention};
use multigres_crds::v1alpha1::{Backup, DatabaseTemplateSpec, IfExists, MultigresClusterSpec, Retention};

use crate::document::path::{FieldPath, Path};
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::{Reason, and_more, quote};

const BACKUP: Path<'static> = Path::new("spec.backup");
const VOLUME: &str = "spec.backup.filesystem.persistentVolumeName";

rule!(
    /// `takeOverFrom` names the mark of a bucket, and `acceptGapAt` a WAL position. A `persistentVolumeName` serves one shard, and stays. `ifExists` needs backups that outlive the cluster.
    B12 = cluster: of_cluster, child: of_shard
);

/// True if a database may get its data from its own backups, so that it needs no other source.
pub(crate) fn may_come_back(cluster: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> bool {
    backup_setting(cluster, database, |backup| backup.if_exists.as_ref())
        .is_some_and(|it| *it != IfExists::Refuse)
}

fn of_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let cluster = cx.new.spec();
    if let Some(shared) = &cluster.backup {
        check(&BACKUP, shared, report);
    }
    let mut named = BTreeSet::new();
    // The databases that rely on a backup volume which lasts only as long as its claim.
    let mut on_claims = Vec::new();
    cx.new.each_database(|path, database| {
        let (name, spec) = (&database.template.name, &database.template.spec);
        if let Some(own) = &spec.backup {
            check(&path.field("spec.backup"), own, report);
        }
        let before = cx.old.as_ref().and_then(|old| Some(backup(old.spec(), &old.spec().database(name)?.spec)));
        let now = backup(cluster, spec);
        warn_of_other_data(name, spec, &now, before.as_ref(), report);

        let is_own = spec.backup.as_ref().is_some_and(Backup::has_location);
        let field = if is_own { FieldPath::from(&path.field(VOLUME)) } else { FieldPath::parse(VOLUME) };
        let volume = persistent_volume(&now);
        if now.restores_existing() && now.s3.is_none() && volume.is_none() {
            on_claims.push(quote(name));
        }
        if let Some(volume) = volume
            && (database.groups.iter().map(|group| group.shards).sum::<i32>() > 1 || !named.insert(volume.to_owned()))
        {
            let message = "each shard needs a volume of its own; remove this, and reserve each volume with its claimRef";
            report.error(field, Reason::Forbidden, volume, message);
        } else if let Some(before) = before.filter(|_| cx.old.as_ref().is_some_and(|old| old.may_have_data(name)))
            && (before.filesystem.is_some() && now.filesystem.is_some() && before.volume_name() == now.volume_name())
            && persistent_volume(&before) != volume
        {
            let message = "the backup PVC is already bound; set this back, or move the backups with another filesystem.name";
            report.error(field, Reason::Forbidden, volume.unwrap_or_default(), message);
        }
    });
    if let Some(name) = on_claims.first().filter(|_| retention(cluster).deleted() == Retention::Delete) {
        report.warn(format!(
            "{name}{}: whenDeleted: Delete leaves no backups for ifExists to restore; use Retain, or backup.s3",
            and_more(on_claims.len() - 1)
        ));
    }
}

fn persistent_volume(backup: &Backup) -> Option<&str> {
    backup.filesystem.as_ref()?.persistent_volume_name.as_deref()
}

/// Warns about the settings that decide which data a database gets. `before` are those of an existing database.
fn warn_of_other_data(
    name: &str,
    spec: &DatabaseTemplateSpec,
    now: &Backup,
    before: Option<&Backup>,
    report: &mut Reporter<'_>,
) {
    let name = quote(name);
    let is_new = |value: &&String, of: fn(&Backup) -> Option<&String>| before.and_then(of) != Some(*value);
    if let Some(former) = now.take_over_from.as_ref().filter(|it| is_new(it, |it| it.take_over_from.as_ref()))
    {
        report.warn(format!(
            "{name} takes its backups from {}; that cluster stops serving, or you must stop it",
            quote(former)
        ));
    }
    if let Some(at) = now.accept_gap_at.as_ref().filter(|it| is_new(it, |it| it.accept_gap_at.as_ref())) {
        report.warn(format!(
            "if {name} comes back from its backups, it may lose all commits after {}",
            quote(at)
        ));
    }
    let source = [("restoreFrom", spec.restore_from.is_some()), ("importFrom", spec.import_from.is_some())];
    for (field, _) in
        source.iter().filter(|(_, is_set)| *is_set && before.is_none() && now.restores_existing())
    {
        report.warn(format!(
            "{name}: backups in its own location come before {field}; remove ifExists for a fresh copy"
        ));
    }
}

fn of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if let ChildSpec::MultiShard(spec) = cx.new.spec {
        check(&BACKUP, &spec.backup, report);
    }
}

fn check(path: &Path<'_>, backup: &Backup, report: &mut Reporter<'_>) {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    if let Some(mark) =
        backup.take_over_from.as_ref().filter(|it| it.split('_').count() != 3 || !it.chars().all(is_plain))
    {
        let message = format!("{} is not a mark; copy NAMESPACE_CLUSTER_UID from the status", quote(mark));
        report.error(&path.field("takeOverFrom"), Reason::Invalid, mark, message);
    }
    let is_half =
        |half: &str| u32::from_str_radix(half, 16).is_ok_and(|number| format!("{number:X}") == half);
    let is_position = |at: &str| at.split_once('/').is_some_and(|(high, low)| is_half(high) && is_half(low));
    if let Some(at) = backup.accept_gap_at.as_ref().filter(|at| !is_position(at)) {
        let message =
            format!("{} is not a WAL position such as 0/5000000; copy it from the status", quote(at));
        report.error(&path.field("acceptGapAt"), Reason::Invalid, at, message);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::{create, refusals};
    use crate::testing::{Edit, SHORT, edit};

    fn with(backup: Value) -> Vec<Edit> {
        vec![edit("/spec", "/backup", backup)]
    }

    #[test]
    fn a_takeover_needs_its_mark() {
        let taken = |name: &str| {
            format!(
                "\"{name}\" takes its backups from \"a_b_c\"; that cluster stops serving, or you must stop it"
            )
        };
        create(
            "B12",
            &[
                (with(json!({"ifExists": "Restore"})), &[]),
                (with(json!({"takeOverFrom": "a_b_c"})), &[&taken("short"), &taken("full")]),
            ],
        );
        assert!(refusals("B12", &[], &with(json!({"takeOverFrom": "../a_b_c"}))).contains("is not a mark"));
    }

    #[test]
    fn backups_that_are_deleted_with_the_cluster_cannot_bring_it_back() {
        let on = |policy: &str, backup: Value| {
            let policy =
                edit("/spec", "/persistentVolumeClaimRetentionPolicy", json!({"whenDeleted": policy}));
            [with(backup), vec![policy]].concat()
        };
        let lost: &[&str] = &[
            "\"short\" and 1 more: whenDeleted: Delete leaves no backups for ifExists to restore; use Retain, or backup.s3",
        ];
        create(
            "B12",
            &[
                (on("Delete", json!({"ifExists": "Restore"})), lost),
                (on("Delete", json!({"ifExists": "Require", "filesystem": {"name": "a"}})), lost),
                (on("Delete", json!({"ifExists": "Restore", "s3": {"bucket": "abc", "region": "r"}})), &[]),
                (on("Delete", json!({"ifExists": "Refuse"})), &[]),
                (on("Retain", json!({"ifExists": "Restore"})), &[]),
            ],
        );
    }

    #[test]
    fn a_gap_is_named_as_postgresql_writes_it() {
        for (at, is_refused) in
            [("0/5000000", false), ("A/0", false), ("0/05000000", true), ("0/a", true), ("$(x)", true)]
        {
            let said = refusals("B12", &[], &with(json!({"acceptGapAt": at})));
            assert_eq!(said.contains("is not a WAL position"), is_refused, "{at}: {said}");
        }
    }

    #[test]
    fn a_persistent_volume_serves_one_shard_and_stays() {
        let volume = |name: &str, persistent: Option<&str>| json!({"filesystem": {"name": name, "persistentVolumeName": persistent}});
        let own = |name, persistent| vec![edit(SHORT, "/spec/backup", volume(name, persistent))];
        for (old, new, words) in [
            (own("a", Some("x")), own("a", Some("x")), ""),
            (own("a", Some("x")), own("b", Some("y")), ""),
            (own("a", Some("x")), own("a", None), "set this back"),
            (own("a", None), own("a", Some("x")), "set this back"),
            (Vec::new(), with(volume("a", Some("x"))), "a volume of its own"),
        ] {
            let said = refusals("B12", &old, &new);
            assert!(said.contains(words) && said.is_empty() == words.is_empty(), "{new:?}: {said}");
        }
    }

    #[test]
    fn encryption_comes_only_with_a_move() {
        let bucket = |prefix: &str, is_encrypted: bool| {
            let key = is_encrypted.then(|| json!({"name": "backups", "key": "key"}));
            with(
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
