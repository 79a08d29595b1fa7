//! Warns about backup volumes.

use multigres_crds::quantity::{Nanos, Quantity};
use multigres_crds::resolve::{
    backup_limit, backup_schedules, backup_setting, configured_backup_location, gibibytes, has_backup_server,
    is_single, kept_full_backups, suitable_size,
};
use multigres_crds::v1alpha1::{BackupRetention, BackupSchedule, VolumeClaimTemplate};

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::{Database, View};
use crate::report::{and_more, quote};
use crate::rules::text::count;
use crate::rules::volumes::manages_databases;

/// Factor by which a volume may be below the estimate without a warning.
const TOLERANCE: i128 = 3;

/// The schedules of a database, either its own or inherited.
pub(super) fn schedules<'a>(view: &View<'a>, database: &Database<'a>) -> &'a [BackupSchedule] {
    backup_schedules(view.spec(), &database.template.spec)
}

/// The retention of a database, either its own or inherited.
pub(super) fn retention(view: &View<'_>, database: &Database<'_>) -> BackupRetention {
    let written = backup_setting(view.spec(), &database.template.spec, |backup| backup.retention.as_ref());
    written.copied().unwrap_or_default()
}

rule!(
    /// Backups on a volume are lost with it. It needs room for those that are kept, also when the data has reached its `growUpTo`.
    W11 = cluster: backup_volumes
);

fn backup_volumes(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let view = &cx.new;
    if !manages_databases(view) {
        return;
    }
    let is_on_one = |database: &Database<'_>| {
        let spec = &database.template.spec;
        has_backup_server(view.spec(), spec) || (has_default(view, database) && !is_single(spec))
    };
    if view.databases.iter().any(is_on_one) {
        report.warn("backups are on one volume: its loss costs all earlier times, but no data of the instances; use backup.s3");
    }
    let small: Vec<_> = view
        .databases
        .iter()
        .filter_map(|database| Some((shortage(view, database)?, &database.template.name)))
        .collect();
    if let Some(((_, problem), name)) = small.iter().max() {
        report.warn(format!("{}{}: {problem}", quote(name), and_more(small.len() - 1)));
    }
}

fn has_default(view: &View<'_>, database: &Database<'_>) -> bool {
    configured_backup_location(view.spec(), &database.template.spec).is_none()
}

fn storage(claim: &VolumeClaimTemplate) -> Option<&Quantity> {
    claim.resources.requests.storage.as_ref()
}

/// The size that a volume can reach.
fn largest(claim: &VolumeClaimTemplate) -> Option<&Quantity> {
    claim.grow_up_to.iter().chain(storage(claim)).max_by_key(|size| size.value())
}

/// The size that the backup volume of a database should have, and the advice. None unless it is far smaller.
fn shortage(view: &View<'_>, database: &Database<'_>) -> Option<(Nanos, String)> {
    if has_default(view, database) && backup_limit(view.spec(), &database.template.spec).is_some() {
        return None;
    }
    let volume = view.backup_volume(&database.template.spec)?;
    let size = largest(volume)?;
    let pools = database.groups.iter().flat_map(|group| &group.pools);
    let claims = pools.filter_map(|pool| pool.claim());
    let claim = claims.max_by_key(|claim| largest(claim).and_then(Quantity::value))?;
    let data = largest(claim)?;
    let kept = kept_full_backups(schedules(view, database), retention(view, database));
    let compression =
        backup_setting(view.spec(), &database.template.spec, |backup| backup.compression.as_ref());
    let suitable = suitable_size(data.value()?, kept, compression.copied());
    (1..suitable.0 / TOLERANCE).contains(&size.value()?.0).then(|| {
        let grows = storage(claim) != Some(data);
        let field = if has_default(view, database) {
            "databases.backupVolumeSize"
        } else if grows || volume.grow_up_to.is_some() {
            "growUpTo of the backup volume"
        } else {
            "the backup volume"
        };
        let limit = if grows { format!(" of up to {}", data.0) } else { String::new() };
        let backups = count(kept, "full backup");
        (
            suitable,
            format!("{} is too small for {backups}{limit}; set {field} to {}", size.0, gibibytes(suitable)),
        )
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::{create, update};
    use crate::testing::{Edit, SHORT, edit, volume};

    fn sized(size: &str) -> Vec<Edit> {
        vec![edit("/spec/databases", "/backupVolumeSize", json!(size))]
    }

    fn s3() -> Value {
        json!({"s3": {"bucket": "b", "region": "r"}})
    }

    fn explicit(size: &str, full: i32) -> Vec<Edit> {
        let backup =
            json!({"filesystem": {"volumeClaimTemplate": volume(size)}, "retention": {"full": full}});
        vec![edit("/spec", "/backup", backup)]
    }

    const ON_ONE_VOLUME: &str = "backups are on one volume: its loss costs all earlier times, but no data of the instances; use backup.s3";

    #[test]
    fn default_and_small_backup_volumes_cause_a_warning() {
        let unserved = || vec![edit("/spec/databases", "/backupServer", json!(false))];
        let fixed = edit("/spec/databases", "/backupVolumeFollowsData", json!(false));
        let large = edit(SHORT, "/spec/pools/0/primary/dataVolumeClaimTemplate", volume("300Gi"));
        let for_data =
            "\"short\": 10Gi is too small for 7 full backups; set databases.backupVolumeSize to 800Gi";
        let for_retention =
            "\"short\" and 1 more: 9Gi is too small for 14 full backups; set the backup volume to 50Gi";
        let plain = vec![edit("/spec/backup", "/compression", json!("none"))];
        let for_plain =
            "\"short\" and 1 more: 9Gi is too small for 7 full backups; set the backup volume to 80Gi";
        create(
            "W11",
            &[
                (vec![], &[ON_ONE_VOLUME]),
                ([unserved(), sized("27Gi")].concat(), &[ON_ONE_VOLUME]),
                (vec![large, fixed], &[ON_ONE_VOLUME, for_data]),
                (explicit("9Gi", 7), &[]),
                (explicit("9Gi", 14), &[for_retention]),
                ([explicit("9Gi", 7), plain].concat(), &[for_plain]),
                (vec![edit(SHORT, "/spec/backup", s3())], &[ON_ONE_VOLUME]),
                (vec![edit("/spec", "/backup", s3())], &[]),
                (vec![edit("/spec", "/databases", json!(null))], &[]),
                (vec![edit("/spec/databases", "/managed", json!(false))], &[]),
            ],
        );
    }

    #[test]
    fn the_limits_of_growing_volumes_count() {
        let data = |limit: &str| {
            vec![edit(SHORT, "/spec/pools/0/primary/dataVolumeClaimTemplate/growUpTo", json!(limit))]
        };
        let backups = |limit: &str| {
            vec![edit("/spec/backup", "/filesystem/volumeClaimTemplate/growUpTo", json!(limit))]
        };
        let small = |size: &str, field: &str| {
            format!("\"short\": {size} is too small for 7 full backups of up to 500Gi; set {field} to 1334Gi")
        };
        let limit = "growUpTo of the backup volume";
        create(
            "W11",
            &[
                (
                    [sized("27Gi"), data("500Gi")].concat(),
                    &[ON_ONE_VOLUME, &small("27Gi", "databases.backupVolumeSize")],
                ),
                ([explicit("27Gi", 7), data("20Gi")].concat(), &[]),
                ([explicit("27Gi", 7), data("500Gi")].concat(), &[&small("27Gi", limit)]),
                ([explicit("27Gi", 7), data("500Gi"), backups("50Gi")].concat(), &[&small("50Gi", limit)]),
                ([explicit("27Gi", 7), data("500Gi"), backups("1Ti")].concat(), &[]),
                ([explicit("1Gi", 7), backups("27Gi")].concat(), &[]),
            ],
        );
    }

    #[test]
    fn the_default_size_is_a_quantity_that_does_not_shrink() {
        let invalid: &[&str] = &["Invalid spec.databases.backupVolumeSize"];
        create("C13", &[(sized("1Ti"), &[]), (sized("0"), invalid), (sized("1 TB"), invalid)]);
        let of_claim = "Forbidden spec.backup.filesystem.volumeClaimTemplate.resources.requests.storage";
        update(
            "U05",
            &[
                (vec![], sized("27Gi"), &[]),
                (sized("27Gi"), sized("20Gi"), &["Forbidden spec.databases.backupVolumeSize"]),
                (sized("27Gi"), explicit("27Gi", 7), &[]),
                (sized("27Gi"), explicit("20Gi", 7), &[of_claim]),
                (sized("27Gi"), vec![edit("/spec", "/backup", s3())], &[]),
            ],
        );
    }
}
