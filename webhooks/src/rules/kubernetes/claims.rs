//! Checks volume claims: StorageClasses and access modes.

use multigres_crds::v1alpha1::{AccessMode, Backup, VolumeClaimTemplate};

use super::object_name;
use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::report::Reason;

pub(super) fn check(path: &Path<'_>, claim: &VolumeClaimTemplate, report: &mut Reporter<'_>) {
    check_volume(path, claim, AccessMode::ReadWriteOnce, report);
}

/// Checks a volume. `usual` is the access mode that its use needs.
fn check_volume(path: &Path<'_>, claim: &VolumeClaimTemplate, usual: AccessMode, report: &mut Reporter<'_>) {
    let modes = &claim.access_modes;
    if !modes.is_empty() && modes.iter().all(|mode| *mode == AccessMode::ReadOnlyMany) {
        let usual = usual.as_str();
        let message = format!("ReadOnlyMany lets nobody write to the volume; use for example [\"{usual}\"]");
        report.error(&path.field("accessModes"), Reason::Invalid, format!("{modes:?}"), message);
    }
    if modes.len() > 1 && modes.contains(&AccessMode::ReadWriteOncePod) {
        let message = "ReadWriteOncePod excludes other modes; keep one of them";
        report.error(&path.field("accessModes"), Reason::Forbidden, format!("{modes:?}"), message);
    }
}

pub(super) fn of_backup(path: &Path<'_>, backup: &Backup, report: &mut Reporter<'_>) {
    if let Some(filesystem) = &backup.filesystem {
        let (path, claim) = (path.field("filesystem.volumeClaimTemplate"), &filesystem.volume_claim_template);
        check_volume(&path, claim, AccessMode::ReadWriteMany, report);
        if *claim.access_modes == [AccessMode::ReadWriteOncePod] {
            let message = "ReadWriteOncePod lets one pod use the volume, but all instances of a shard share it; \
                           write [\"ReadWriteMany\"]";
            report.error(&path.field("accessModes"), Reason::Invalid, "ReadWriteOncePod", message);
        }
    }
}

pub(super) fn class(path: &Path<'_>, name: &str, report: &mut Reporter<'_>) {
    // An empty name requests a volume without a class.
    if !name.is_empty() {
        object_name(path, name, report);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::create;
    use crate::testing::{SHORT, edit};

    #[test]
    fn data_volume_claims_are_checked() {
        const CLAIM: &str = "/spec/pools/0/primary/dataVolumeClaimTemplate";
        let path = "spec.databases.templates[0].spec.pools[0].primary.dataVolumeClaimTemplate";
        let of = |field: &str, value: Value| vec![edit(SHORT, &format!("{CLAIM}/{field}"), value)];
        let modes = |reason: &str| format!("{reason} {path}.accessModes");
        create(
            "C23",
            &[
                (of("storageClassName", json!("Fast")), &[&format!("Invalid {path}.storageClassName")]),
                (of("storageClassName", json!("")), &[]),
                (of("accessModes", json!(["ReadWriteOncePod"])), &[]),
                (of("accessModes", json!(["ReadWriteOnce", "ReadOnlyMany"])), &[]),
                (of("accessModes", json!(["ReadOnlyMany"])), &[&modes("Invalid")]),
                (of("accessModes", json!(["ReadWriteOncePod", "ReadWriteMany"])), &[&modes("Forbidden")]),
            ],
        );
    }

    #[test]
    fn backup_volume_claims_are_checked() {
        let backup = |backup: Value| vec![edit("/spec", "/backup", backup)];
        let modes =
            |modes: Value| backup(json!({"filesystem": {"volumeClaimTemplate": {"accessModes": modes}}}));
        let path = "spec.backup.filesystem.volumeClaimTemplate.accessModes";
        let credentials =
            json!({"bucket": "b", "region": "us-east-1", "credentialsSecretRef": {"name": "C"}});
        create(
            "C23",
            &[
                (modes(json!(["ReadWriteMany"])), &[]),
                (modes(json!(["ReadOnlyMany"])), &[&format!("Invalid {path}")]),
                (modes(json!(["ReadWriteOncePod"])), &[&format!("Invalid {path}")]),
                (modes(json!(["ReadWriteOncePod", "ReadWriteMany"])), &[&format!("Forbidden {path}")]),
                (backup(json!({"s3": credentials})), &["Invalid spec.backup.s3.credentialsSecretRef.name"]),
            ],
        );
    }
}
