//! Runs pgctld and pgBackRest in a PostgreSQL image that lacks them.
//!
//! One init container copies both programs from another image to a volume. A second one checks that the PostgreSQL
//! image has everything else that is needed. If an image cannot be used, one of them fails, and the status of the
//! shard contains its message.

use k8s_openapi::api::core::v1::{Container, Volume};
use multigres_crds::resolve::image_name;
use multigres_crds::v1alpha1::ShardPool;

use crate::build::container::container;
use crate::build::{agent, volume};

/// Names of the init containers. `observe/instance.rs` reads their messages.
const INIT_CONTAINERS: [&str; 2] = ["install-pgctld", "check-image"];

/// Path of pgctld in the volume.
pub const PGCTLD: &str = "/multigres/bin/pgctld";
const VOLUME: &str = "multigres";
const VOLUME_PATH: &str = "/multigres";

/// The init containers that prepare the PostgreSQL image of a pool. Empty if that image has pgctld.
pub fn init_containers(pool: &ShardPool) -> Vec<Container> {
    let Some(pgctld) = &pool.pgctld_image else { return Vec::new() };
    let [install, check] = INIT_CONTAINERS;
    let run = |name, image: &str| Container {
        command: Some(agent::command(&[name])),
        volume_mounts: Some(vec![volume::mount(VOLUME, VOLUME_PATH)]),
        // With the resources of PostgreSQL, the init containers change neither the pod's requests nor its quality
        // of service.
        ..container(name, image, &pool.postgres.resources)
    };
    vec![run(install, pgctld), run(check, &pool.postgres.image)]
}

/// The init container that checks an image that is only assumed to have pgctld, at this path.
pub fn assumption_check(pool: &ShardPool, pgctld: &str) -> Option<Container> {
    let image = &pool.postgres.image;
    let is_assumed = pool.pgctld_image.is_none() && image_name(image) != "pgctld";
    is_assumed.then(|| Container {
        command: Some(agent::command(&["check-programs", pgctld])),
        ..container(INIT_CONTAINERS[1], image, &pool.postgres.resources)
    })
}

/// The volume with the programs, if the pool needs one.
pub fn volume(pool: &ShardPool) -> Option<Volume> {
    pool.pgctld_image.is_some().then(|| volume::empty(VOLUME))
}

/// Lets a container with the PostgreSQL image of a pool use the programs of the volume, if the pool needs one.
pub fn with_programs(pool: &ShardPool, mut container: Container) -> Container {
    let mount = pool.pgctld_image.is_some().then(|| volume::mount(VOLUME, VOLUME_PATH));
    container.volume_mounts.get_or_insert_default().extend(mount);
    container
}
