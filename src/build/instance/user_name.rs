//! Gives a name to the user id of a pod, because initdb refuses a user without one. An image may not know the id: those of
//! CloudNativePG have user 26, and a platform may assign any. Their type `minimal` also gets the locale that pgctld configures.

use k8s_openapi::api::core::v1::{Container, PodTemplateSpec, VolumeMount};
use multigres_crds::resolve::{image_name, is_official_postgres};
use multigres_crds::v1alpha1::{PodSettings, ShardPool};

use crate::build::container::container;
use crate::build::{agent, volume};

const VOLUME: &str = "users";

/// Adds an init container that writes `/etc/passwd` for the containers with the pool's PostgreSQL, if it may lack the id.
pub fn add(template: &mut PodTemplateSpec, pool: &ShardPool, settings: &PodSettings) {
    let knows_999 =
        image_name(&pool.postgres.image) == "pgctld" || is_official_postgres(&pool.postgres.image);
    let may_lack_id = settings.assigned_user_ids == Some(true) || !knows_999;
    let Some(pod) = template.spec.as_mut().filter(|_| may_lack_id) else {
        return;
    };
    let lacks_locale =
        ["cloudnative-", "-minimal"].into_iter().all(|part| pool.postgres.image.contains(part));
    let mount = |name: &str, path: &str| VolumeMount {
        sub_path: Some(name.to_owned()),
        ..volume::mount_read_only(VOLUME, path)
    };
    let init_containers = pod.init_containers.get_or_insert_default();
    let has_postgresql = |container: &&mut Container| container.image.as_ref() == Some(&pool.postgres.image);
    for container in init_containers.iter_mut().chain(&mut pod.containers).filter(has_postgresql) {
        let mounts = container.volume_mounts.get_or_insert_default();
        mounts.push(mount("passwd", "/etc/passwd"));
        mounts.extend(lacks_locale.then(|| mount("locale", "/usr/lib/locale/en_US.utf8")));
    }
    let writer = Container {
        command: Some(agent::command(if lacks_locale { &["name-user", "en_US"] } else { &["name-user"] })),
        image_pull_policy: settings.image_pull_policy.map(|policy| policy.as_str().to_owned()),
        volume_mounts: Some(vec![volume::mount(VOLUME, "/users")]),
        ..container("name-user", &pool.postgres.image, &pool.postgres.resources)
    };
    init_containers.insert(0, writer);
    pod.volumes.get_or_insert_default().push(volume::empty(VOLUME));
}
