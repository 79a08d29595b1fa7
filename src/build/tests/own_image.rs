//! Pods with a PostgreSQL image that lacks pgctld and pgBackRest.

use k8s_openapi::api::batch::v1::Job;
use multigres_crds::defaults;
use multigres_crds::resolve::shards;
use multigres_crds::v1alpha1::DatabaseImages;

use super::*;

/// The sample, whose image is `postgres:15.3`, with the image that a new cluster gets.
fn stock() -> MultigresCluster {
    let mut cluster = sample();
    let images =
        DatabaseImages { pgctld: Some(defaults::PGCTLD_IMAGE.to_owned()), ..DatabaseImages::default() };
    cluster.spec.databases.as_mut().unwrap().images = Some(images);
    cluster
}

/// Name and image of each init container after that of the agent.
fn init_containers(pod: &PodSpec) -> Vec<(&str, &str)> {
    let containers = pod.init_containers.iter().flatten().skip(1);
    containers.map(|container| (container.name.as_str(), container.image.as_deref().unwrap())).collect()
}

#[test]
fn pgctld_is_installed_into_images_without_it() {
    let pools = pools(&rendered(&stock()));
    assert!(!pools.is_empty());
    for set in pools {
        let pod = set.spec.unwrap().template.spec.unwrap();
        let expected = [
            ("install-pgctld", defaults::PGCTLD_IMAGE),
            ("check-image", "postgres:15.3"),
            ("copy-data", "postgres:15.3"),
            ("pgctld", "postgres:15.3"),
        ];
        assert_eq!(init_containers(&pod), expected);
        let pgctld = container(&pod, "pgctld");
        let start = pgctld.command.as_deref().unwrap();
        assert_eq!(start, agent::command(&["instance", "/multigres/bin/pgctld"]));
        for name in ["install-pgctld", "check-image", "copy-data", "pgctld"] {
            let container = container(&pod, name);
            assert_eq!(mount_path(container, "multigres"), Some("/multigres"), "{name}");
            assert_eq!(container.resources, pgctld.resources, "{name}");
        }
        // The image of multipooler has its own programs there.
        assert_eq!(mount_path(container(&pod, "multipooler"), "multigres"), None);
    }
}

#[test]
fn pgctld_is_installed_for_restores_and_drills() {
    let shard = shards(&stock()).next().unwrap();
    let job: Job = all("Job", &crate::build::restore::drill(&shard, &Environment::default())).remove(0);
    let pod = job.spec.unwrap().template.spec.unwrap();
    let expected = [("install-pgctld", defaults::PGCTLD_IMAGE), ("check-image", "postgres:15.3")];
    assert_eq!(init_containers(&pod), expected);
    assert_eq!(mount_path(container(&pod, "drill"), "multigres"), Some("/multigres"));
    assert!(pod.volumes.iter().flatten().any(|volume| volume.name == "multigres"));
}

#[test]
fn each_container_of_an_own_image_has_its_user_and_locale() {
    let (user, minimal) = (Some("/etc/passwd"), "ghcr.io/cloudnative-pg/postgresql:17-minimal-trixie");
    for (image, expected) in
        [("a/postgis:17", user), (minimal, user), ("a/pgctld:v1", None), (defaults::POSTGRES_IMAGE, None)]
    {
        let mut shard = shards(&stock()).next().unwrap();
        for pool in &mut shard.spec.pools {
            image.clone_into(&mut pool.postgres.image);
        }
        let job: Job = all("Job", &crate::build::restore::drill(&shard, &Environment::default())).remove(0);
        let instances = pods(&shard.build(&Environment::default()));
        for pod in instances.into_iter().chain(job.spec.unwrap().template.spec) {
            for found in containers(&pod).into_iter().filter(|found| found.name != "name-user") {
                let expected = expected.filter(|_| found.image.as_deref() == Some(image));
                assert_eq!(mount_path(found, "users"), expected, "{image}: {}", found.name);
                let has_locale =
                    found.volume_mounts.iter().flatten().any(|mount| mount.mount_path.contains("en_US"));
                assert_eq!(has_locale, expected.is_some() && image == minimal, "{image}: {}", found.name);
            }
        }
    }
}

/// Earlier clusters have no image with pgctld, whatever the name of their PostgreSQL image.
#[test]
fn a_cluster_without_a_pgctld_image_gets_the_default_one() {
    let mut stored = stock();
    stored.spec.databases.as_mut().unwrap().images = None;
    for set in pools(&rendered(&stored)) {
        let pod = set.spec.unwrap().template.spec.unwrap();
        assert_eq!(init_containers(&pod)[0], ("install-pgctld", multigres_crds::defaults::PGCTLD_IMAGE));
    }
}
