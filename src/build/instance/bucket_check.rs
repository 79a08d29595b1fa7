//! Keeps the instances of a new shard from starting while its bucket cannot be used.
//!
//! Poolers only log the errors of a bucket. If they find the backups of another database, they start from them, and
//! write into the same archive. So an init container checks the bucket first. The facts of the shard ask for that only
//! until the shard has data, and while its backups move. So no pod template changes when the check ends.

use k8s_openapi::api::core::v1::Container;
use multigres_crds::v1alpha1::{MultiShardSpec, ShardPool};

use super::own_image;
use super::parameters::CONFIGURATION_PATH;
use crate::build::container::container;
use crate::build::repository::{self, Repository};
use crate::build::volume::{CONFIGURATION, DATA, POOLER_DIR};
use crate::build::{agent, volume};

/// Name of the init container. `observe/instance.rs` reads its message.
const NAME: &str = "check-bucket";

/// The init container, if the shard has a bucket.
pub fn init_container(shard: &MultiShardSpec, pool: &ShardPool) -> Option<Container> {
    let s3 = shard.backup.s3.clone()?;
    let mut mounts =
        vec![volume::mount(DATA, POOLER_DIR), volume::mount_read_only(CONFIGURATION, CONFIGURATION_PATH)];
    mounts.extend(repository::authority(shard).map(|(_, mount)| mount));
    let repository = Repository::Bucket { prefix: shard.backup_prefix(&s3), s3 };
    let check = Container {
        command: Some(agent::command(&[NAME])),
        env: Some(repository.settings()),
        volume_mounts: Some(mounts),
        ..container(NAME, &pool.postgres.image, &pool.postgres.resources)
    };
    Some(own_image::with_programs(pool, check))
}
