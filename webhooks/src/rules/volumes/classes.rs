//! Refuses changes of the class and the access modes of volumes.

use std::ptr;

use multigres_crds::resolve::{has_backup_server, is_single};
use multigres_crds::v1alpha1::AccessMode;

use super::{KeptVolume, each_kept_volume, each_kept_volume_of_child};
use crate::document::path::FieldPath;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::knowledge::lookup::Claim;
use crate::report::{Reason, quote};
use crate::rules::corrections::cannot_become_single;
use crate::rules::text::LONG_FORM;

rule!(
    /// The StorageClass and the access modes of a volume cannot change once its PVC is bound.
    U06 = cluster: class_and_modes, child: class_and_modes_of_child
);

fn class_and_modes(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    each_kept_volume(cx, |kept| {
        let name = kept.new.database().unwrap_or_default();
        let single =
            cx.new.databases.iter().any(|it| is_single(&it.template.spec) && it.template.name == name);
        // The default backup volume follows the policy, whose change U11 refuses.
        if !(kept.new.is_for_backups() && single && cannot_become_single(cx, name)) {
            let is_served =
                cx.new.spec().database(name).is_some_and(|it| has_backup_server(cx.new.spec(), &it.spec));
            let source = cx.new.spec().class_source().filter(|_| kept.new.inherits_class(&cx.new));
            let source =
                cx.new.databases.iter().find(|it| source.is_some_and(|source| ptr::eq(source, it.template)));
            let is_inherited = cx.old.as_ref().is_some_and(|old| kept.old.inherits_class(old));
            let origin = source.filter(|_| is_inherited).map(|it| FieldPath::from(&it.path().field("spec")));
            check_class_and_modes(kept, (single, is_served), origin, report);
        }
    });
}

fn class_and_modes_of_child(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let single = matches!(cx.new.spec, ChildSpec::MultiShard(spec) if spec.durability_policy.is_single());
    let is_served = matches!(cx.new.spec, ChildSpec::MultiShard(spec) if spec.backup.is_served());
    each_kept_volume_of_child(cx, |kept| check_class_and_modes(kept, (single, is_served), None, report));
}

/// `origin` is the database from which the volume has its class.
fn check_class_and_modes(
    kept: &KeptVolume<'_>,
    (single, is_served): (bool, bool),
    origin: Option<FieldPath>,
    report: &mut Reporter<'_>,
) {
    let KeptVolume { new, old, path, .. } = kept;
    let (new_class, old_class) = (&new.claim.storage_class_name, &old.claim.storage_class_name);
    // The operator replaces claims that are not bound, but does not know which class is the default.
    let has_class =
        |claim: &Claim| claim.storage_class == *new_class || (!claim.bound && new_class.is_some());
    if new_class != old_class && !kept.all_claims(has_class) {
        let name = |class: &Option<String>| match class.as_deref() {
            None => "the default class".to_owned(),
            Some("") => "no class".to_owned(),
            Some(class) => quote(class),
        };
        let remedy =
            if kept.all_claims(|claim| !claim.bound) { "name the class" } else { new.other_way(single) };
        let message = format!(
            "the class of an existing volume cannot change from {} to {}; {remedy} instead{}",
            name(old_class),
            name(new_class),
            if path().is_short() && !single { LONG_FORM } else { "" }
        );
        report.error(
            origin.unwrap_or_else(path).field("storageClassName"),
            Reason::Forbidden,
            name(new_class),
            message,
        );
    }
    let (new_modes, old_modes) = (sorted(&new.claim.access_modes), sorted(&old.claim.access_modes));
    let has_modes = |claim: &Claim| !claim.bound || sorted(&claim.access_modes) == new_modes;
    // A shared volume stays as it is if only one pod needs it from now on.
    let is_enough = new.is_for_backups()
        && new_modes == ["ReadWriteOnce"]
        && old_modes.contains(&"ReadWriteMany")
        && is_served;
    if new_modes != old_modes && !new_modes.is_empty() && !is_enough && !kept.all_claims(has_modes) {
        let needs_server = new.is_for_backups() && old_modes == ["ReadWriteOnce"] && !is_served && !single;
        let message = format!(
            "the access modes of an existing volume cannot change from {} to {}; {} instead",
            old_modes.join(", "),
            new_modes.join(", "),
            if needs_server {
                "give it a server with databases.backupServer or filesystem.server"
            } else {
                new.other_way(single)
            }
        );
        report.error(path().field("accessModes"), Reason::Forbidden, new_modes.join(" "), message);
    }
}

fn sorted(modes: &[AccessMode]) -> Vec<&'static str> {
    let mut names: Vec<&str> = modes.iter().map(|mode| mode.as_str()).collect();
    names.sort_unstable();
    names.dedup();
    names
}
