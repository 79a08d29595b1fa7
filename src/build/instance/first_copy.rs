//! Copies a backup to the volume of a new instance before its pooler starts. In a new shard, one instance creates it first.
//!
//! A pooler gives up after 30 minutes, and cannot resume. If it finds no backup, it creates an empty database, even
//! in a shard that has data.

use k8s_openapi::api::core::v1::Container;
use multigres_crds::v1alpha1::{MultiShardSpec, ShardPool};

use super::parameters::CONFIGURATION_PATH;
use super::{own_image, pgbackrest, recovery};
use crate::build::container::{container, env};
use crate::build::repository::{self, Repository};
use crate::build::volume::{
    BACKUP_PATH, BACKUPS, CONFIGURATION, DATA, PASSWORD, PASSWORD_FILE, PASSWORD_PATH, POOLER_DIR,
};
use crate::build::{agent, volume};

/// Name of the init container.
const NAME: &str = "copy-data";

/// The init container.
pub fn init_container(shard: &MultiShardSpec, pool: &ShardPool, backups: &Repository) -> Container {
    let mut settings = backups.settings();
    settings.extend([recovery::archive_timeout(), env("POSTGRES_PASSWORD_FILE", PASSWORD_FILE)]);
    settings.extend(pgbackrest::compression(shard));
    let mut mounts = vec![
        volume::mount(DATA, POOLER_DIR),
        volume::mount_read_only(CONFIGURATION, CONFIGURATION_PATH),
        volume::mount_read_only(PASSWORD, PASSWORD_PATH),
    ];
    mounts.extend(backups.claim().map(|_| volume::mount(BACKUPS, BACKUP_PATH)));
    mounts.extend(shard.backup.is_served().then(pgbackrest::certificate_mount));
    mounts.extend(repository::authority(shard).map(|(_, mount)| mount));
    let copy = Container {
        command: Some(agent::command(&[NAME])),
        env: Some(settings),
        volume_mounts: Some(mounts),
        ..container(NAME, &pool.postgres.image, &pool.postgres.resources)
    };
    own_image::with_programs(pool, copy)
}
