//! Default values that have a type of the API: resources, volumes and schedules.

use crate::defaults;
use crate::v1alpha1::{
    AccessMode, BackupSchedule, BackupType, ResourceRequirements, VolumeClaimTemplate, VolumeRequests,
    VolumeResources,
};

/// Resources of an etcd member.
pub fn etcd_resources() -> ResourceRequirements {
    let mut resources = requests("100m", "256Mi");
    resources.limits.set("memory", "512Mi");
    resources
}

/// Resources of the admin server, an orchestrator, a gateway or a pooler.
pub fn small_resources() -> ResourceRequirements {
    requests("100m", "128Mi")
}

/// Resources of the PostgreSQL exporter.
pub fn exporter_resources() -> ResourceRequirements {
    requests("10m", "32Mi")
}

/// Resources of PostgreSQL.
pub fn postgres_resources() -> ResourceRequirements {
    requests("250m", "512Mi")
}

/// Volume of an etcd member.
pub fn etcd_volume() -> VolumeClaimTemplate {
    volume(AccessMode::ReadWriteOnce, defaults::ETCD_STORAGE)
}

/// Backup volume of a shard, which poolers on different nodes may share.
pub fn backup_volume() -> VolumeClaimTemplate {
    volume(AccessMode::ReadWriteMany, defaults::BACKUP_STORAGE)
}

/// Schedules of a database that has none, and inherits none.
pub fn backup_schedules() -> Vec<BackupSchedule> {
    vec![BackupSchedule {
        name: "daily".to_owned(),
        type_: BackupType::Full,
        cron: defaults::BACKUP_CRON.to_owned(),
        time_zone: None,
    }]
}

fn requests(cpu: &str, memory: &str) -> ResourceRequirements {
    let mut resources = ResourceRequirements::default();
    resources.requests.set("cpu", cpu);
    resources.requests.set("memory", memory);
    resources
}

fn volume(mode: AccessMode, storage: &str) -> VolumeClaimTemplate {
    VolumeClaimTemplate {
        access_modes: mode.into(),
        storage_class_name: None,
        resources: VolumeResources { requests: VolumeRequests { storage: Some(storage.into()) } },
        grow_up_to: None,
    }
}
