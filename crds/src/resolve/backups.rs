//! Resolves the backup settings of a database, which inherits absent settings from its cluster.

use std::sync::LazyLock;

use super::backup_sizes::{gibibytes, kept_full_backups, suitable_size};
use super::default_values;
use super::pools::table_groups;
use crate::quantity::Quantity;
use crate::v1alpha1::{
    AccessMode, Backup, BackupSchedule, DatabaseTemplateSpec, FilesystemBackup, MultigresClusterSpec,
    VolumeClaimTemplate,
};

/// The backup settings of a database. The location is inherited as a whole, and the others separately.
pub fn backup(spec: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> Backup {
    let server = has_backup_server(spec, database).then_some(true);
    let (filesystem, s3) = if let Some(location) = configured_backup_location(spec, database) {
        (location.filesystem.clone(), location.s3.clone())
    } else {
        let is_shared = !is_single(database) && server.is_none();
        let mut claim = if is_shared { default_backup_volume(spec) } else { unshared_backup_volume(spec) };
        let size = claim.resources.requests.storage.as_ref().and_then(Quantity::value);
        claim.grow_up_to = backup_limit(spec, database).filter(|limit| limit.value() > size);
        (Some(FilesystemBackup { volume_claim_template: claim, ..FilesystemBackup::default() }), None)
    };
    let filesystem = filesystem.map(|volume| FilesystemBackup { server, ..volume });
    Backup {
        filesystem,
        s3,
        schedules: Some(backup_schedules(spec, database).to_vec()),
        retention: backup_setting(spec, database, |backup| backup.retention.as_ref()).copied(),
        drill: backup_setting(spec, database, |backup| backup.drill.as_ref()).cloned(),
        if_exists: backup_setting(spec, database, |backup| backup.if_exists.as_ref()).copied(),
        take_over_from: backup_setting(spec, database, |backup| backup.take_over_from.as_ref()).cloned(),
        accept_gap_at: backup_setting(spec, database, |backup| backup.accept_gap_at.as_ref()).cloned(),
        compression: backup_setting(spec, database, |backup| backup.compression.as_ref()).copied(),
    }
}

/// The schedules of a database: its own, those of all databases, or a daily full backup.
pub fn backup_schedules<'a>(
    spec: &'a MultigresClusterSpec,
    database: &'a DatabaseTemplateSpec,
) -> &'a [BackupSchedule] {
    static DEFAULT: LazyLock<Vec<BackupSchedule>> = LazyLock::new(default_values::backup_schedules);
    backup_setting(spec, database, |backup| backup.schedules.as_ref()).unwrap_or_else(|| &DEFAULT)
}

/// True if a pod serves the backup volume of each shard of a database.
pub fn has_backup_server(spec: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> bool {
    let by_default = || spec.databases.as_ref().and_then(|it| it.backup_server).unwrap_or(true);
    !is_single(database)
        && configured_backup_location(spec, database).map_or_else(by_default, Backup::is_served)
}

/// The settings that contain the location of a database's backups: its own, those of all databases, or the default.
/// For the size of the default, see [`default_backup_volume`].
pub fn backup_location<'a>(spec: &'a MultigresClusterSpec, database: &'a DatabaseTemplateSpec) -> &'a Backup {
    configured_backup_location(spec, database).unwrap_or(default_backup())
}

/// Like [`backup_location`], but returns None instead of the default.
pub fn configured_backup_location<'a>(
    spec: &'a MultigresClusterSpec,
    database: &'a DatabaseTemplateSpec,
) -> Option<&'a Backup> {
    backup_setting(spec, database, |backup| backup.has_location().then_some(backup))
}

/// A single setting of a database's backups: its own, or that of all databases.
pub fn backup_setting<'a, T>(
    spec: &'a MultigresClusterSpec,
    database: &'a DatabaseTemplateSpec,
    setting: impl Fn(&'a Backup) -> Option<&'a T>,
) -> Option<&'a T> {
    [&database.backup, &spec.backup].into_iter().flatten().find_map(setting)
}

/// The default: one shared volume per shard. There must be a location, because a shard restores its first backup when
/// it is bootstrapped.
pub fn default_backup() -> &'static Backup {
    static DEFAULT: LazyLock<Backup> = LazyLock::new(|| {
        let volume = FilesystemBackup {
            volume_claim_template: default_values::backup_volume(),
            ..FilesystemBackup::default()
        };
        Backup { filesystem: Some(volume), ..Backup::default() }
    });
    &DEFAULT
}

/// The backup volume of each shard whose database has no location, with the size and the class that it has in this cluster.
pub fn default_backup_volume(spec: &MultigresClusterSpec) -> VolumeClaimTemplate {
    let mut volume = default_values::backup_volume();
    if let Some(size) = spec.databases.as_ref().and_then(|databases| databases.backup_volume_size.as_ref()) {
        volume.resources.requests.storage = Some(size.clone());
    }
    volume.storage_class_name = spec.databases.as_ref().and_then(|it| it.backup_storage_class_name.clone());
    volume
}

/// The size up to which the default backup volume of a database grows with `backupVolumeFollowsData`.
pub fn backup_limit(spec: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> Option<Quantity> {
    spec.databases
        .as_ref()
        .filter(|it| it.backup_volume_follows_data.unwrap_or(it.backup_volume_size.is_none()))?;
    let groups = table_groups(database);
    let claims = groups.iter().flat_map(|it| &it.pools).filter_map(|it| it.claim());
    let sizes = claims.flat_map(|claim| [&claim.resources.requests.storage, &claim.grow_up_to]);
    let data = sizes.flatten().filter_map(Quantity::value).max()?;
    let retention = backup_setting(spec, database, |backup| backup.retention.as_ref());
    let kept = kept_full_backups(backup_schedules(spec, database), retention.copied().unwrap_or_default());
    let compression = backup_setting(spec, database, |backup| backup.compression.as_ref());
    Some(Quantity::from(&*gibibytes(suitable_size(data, kept, compression.copied()))))
}

/// The default backup volume of a shard in which only one pod mounts it.
pub fn unshared_backup_volume(spec: &MultigresClusterSpec) -> VolumeClaimTemplate {
    VolumeClaimTemplate { access_modes: AccessMode::ReadWriteOnce.into(), ..default_backup_volume(spec) }
}

/// True if each shard of a database has a single instance.
pub fn is_single(database: &DatabaseTemplateSpec) -> bool {
    database.policy().is_single()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Resolves the settings `own` of a database in a cluster with the settings `shared`.
    fn resolved(shared: &Value, own: &Value) -> Value {
        let spec = json!({"globalTopoServer": {"rootPath": "/m"}, "cells": {}, "backup": shared});
        let spec: MultigresClusterSpec = serde_json::from_value(spec).unwrap();
        let database: DatabaseTemplateSpec = serde_json::from_value(json!({"backup": own})).unwrap();
        serde_json::to_value(backup(&spec, &database)).unwrap()
    }

    fn bucket(name: &str) -> Value {
        json!({"bucket": name, "region": "r"})
    }

    #[test]
    fn the_size_of_the_cluster_applies_only_to_the_default_volume() {
        let databases = json!({"backupVolumeSize": "27Gi"});
        let spec = json!({"globalTopoServer": {"rootPath": "/m"}, "cells": {}, "databases": databases});
        let spec: MultigresClusterSpec = serde_json::from_value(spec).unwrap();
        for (own, expected) in [(json!(null), "27Gi"), (json!(default_backup()), "10Gi")] {
            let database: DatabaseTemplateSpec = serde_json::from_value(json!({"backup": own})).unwrap();
            let volume = backup(&spec, &database).filesystem.unwrap().volume_claim_template;
            assert_eq!(volume.resources.requests.storage, Some(expected.into()));
        }
    }

    #[test]
    fn the_default_volume_may_grow_as_far_as_the_data_calls_for() {
        for (follows, database, expected) in [
            (true, json!({"storage": "10Gi"}), None),
            (true, json!({"storage": "100Gi"}), Some("267Gi")),
            (true, json!({"storage": "10Gi", "growUpTo": "300Gi"}), Some("800Gi")),
            (true, json!({"storage": "100Gi", "backup": {"retention": {"full": 2}}}), Some("100Gi")),
            (true, json!({"storage": "100Gi", "backup": {"filesystem": {}}}), None),
            (false, json!({"storage": "100Gi"}), None),
        ] {
            let templates = json!([{"name": "app", "spec": database}]);
            let databases = json!({"backupVolumeSize": "27Gi", "backupVolumeFollowsData": follows, "templates": templates});
            let spec = json!({"backup": {"retention": {"full": 7}}, "databases": databases});
            let spec: MultigresClusterSpec = serde_json::from_value(spec).unwrap();
            let claim =
                backup(&spec, &spec.database("app").unwrap().spec).filesystem.unwrap().volume_claim_template;
            assert_eq!(claim.resources.requests.storage, Some("27Gi".into()), "{database}");
            assert_eq!(claim.grow_up_to, expected.map(Quantity::from), "{database}");
        }
    }

    #[test]
    fn the_default_volume_follows_the_data_unless_it_has_a_size() {
        for (size, expected) in [(None, Some("267Gi")), (Some("27Gi"), None)] {
            let templates = json!([{"name": "app", "spec": {"storage": "100Gi"}}]);
            let spec = json!({"databases": {"backupVolumeSize": size, "templates": templates}});
            let spec: MultigresClusterSpec = serde_json::from_value(spec).unwrap();
            assert_eq!(
                backup_limit(&spec, &spec.database("app").unwrap().spec),
                expected.map(Quantity::from)
            );
        }
    }

    #[test]
    fn a_database_inherits_backup_settings_that_it_omits() {
        let daily = json!([{"name": "daily", "type": "full", "cron": "0 2 * * *"}]);
        let drill = json!({"cron": "0 5 * * 0"});
        let volume =
            |mode: &str| json!({"accessModes": [mode], "resources": {"requests": {"storage": "10Gi"}}});
        let default = json!({"volumeClaimTemplate": volume("ReadWriteOnce"), "server": true});
        let shared = json!({"volumeClaimTemplate": volume("ReadWriteMany")});
        for (shared, own, mut expected) in [
            (json!(null), json!(null), json!({"filesystem": default})),
            (json!({"s3": bucket("a")}), json!(null), json!({"s3": bucket("a")})),
            (json!({"s3": bucket("a")}), json!({"filesystem": shared}), json!({"filesystem": shared})),
            (json!({"s3": bucket("a")}), json!({"s3": bucket("b")}), json!({"s3": bucket("b")})),
            // The other settings are inherited independently of the location, each as a whole.
            (
                json!({"s3": bucket("a"), "schedules": daily, "retention": {"full": 3, "differential": 2}}),
                json!({"retention": {"full": 5}, "drill": drill}),
                json!({"s3": bucket("a"), "schedules": daily, "retention": {"full": 5}, "drill": drill}),
            ),
            (
                json!({"schedules": daily, "drill": drill}),
                json!({"s3": bucket("b"), "schedules": []}),
                json!({"s3": bucket("b"), "schedules": [], "drill": drill}),
            ),
            (json!({"schedules": daily}), json!(null), json!({"filesystem": default, "schedules": daily})),
            (
                json!({"compression": "lz4"}),
                json!({"s3": bucket("b")}),
                json!({"s3": bucket("b"), "compression": "lz4"}),
            ),
        ] {
            if expected["schedules"].is_null() {
                expected["schedules"] = daily.clone();
            }
            assert_eq!(resolved(&shared, &own), expected, "{shared} {own}");
        }
    }
}
