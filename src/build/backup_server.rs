//! The pod that serves the backup volume of a shard with pgBackRest's own TLS server. The instances then need not mount it.

use k8s_openapi::api::apps::v1::{Deployment, DeploymentSpec, DeploymentStrategy};
use k8s_openapi::api::core::v1::{Container, PodTemplateSpec, WeightedPodAffinityTerm};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelectorRequirement;
use multigres_crds::labels::{self, Labels};
use multigres_crds::resolve::default_values;
use multigres_crds::v1alpha1::{MultiShardSpec, ResourceRequirements, ShardPool};

use super::container::{container, port};
use super::instance::pgbackrest;
use super::job::{annotations_of_others, apart};
use super::object::{metadata, selector, service, service_port};
use super::pod::{Pod, beside};
use super::ports::{PGBACKREST, PGBACKREST_OF_POOLERS};
use super::volume::{BACKUP_PATH, BACKUPS};
use super::{Environment, Manifest, agent, network_policy, volume};

/// The containers, and their ports.
pub const SERVERS: [(&str, i32); 2] = [("pgbackrest", PGBACKREST), ("for-poolers", PGBACKREST_OF_POOLERS)];
/// The volume in which both have their locks.
const RUN: (&str, &str) = ("run", "/run/repository");

/// The NetworkPolicy, the Service and the Deployment. Empty unless the shard has such a pod. It runs the `other` images, or else
/// those of the first pool.
pub fn manifests(
    shard: &MultiShardSpec,
    namespace: &str,
    env: &Environment,
    other: Option<&[String; 2]>,
) -> Vec<Manifest> {
    let Some((name, pool)) = shard.backup_server().zip(shard.voting_pools().next()) else {
        return Vec::new();
    };
    let labels = Labels::of_repository(&shard.names(), &name);
    let mut template =
        template(shard, pool, &labels, namespace, env, other.map_or(images(pool), <[_; 2]>::each_ref));
    agent::install(&mut template, env.agent_image_of(&name));
    let metadata = metadata(name, namespace, labels.object(), &shard.pods.object_labels);
    let ports = SERVERS.map(|(name, port)| service_port(name, port, port)).into();
    let spec = DeploymentSpec {
        replicas: Some(1),
        selector: selector(labels.selector()),
        // Only one node can mount the volume.
        strategy: Some(DeploymentStrategy { type_: Some("Recreate".to_owned()), rolling_update: None }),
        template,
        ..DeploymentSpec::default()
    };
    let policy = network_policy::policy(metadata.clone(), &labels, &shard.cluster, &shard.pods, env);
    let service = Manifest::new(&service(metadata.clone(), labels.selector(), ports));
    let deployment = Manifest::new(&Deployment { metadata, spec: Some(spec), status: None });
    policy.into_iter().chain([service, deployment]).collect()
}

/// The images whose pgBackRest the instances of a pool use, in the order of [`SERVERS`].
pub fn images(pool: &ShardPool) -> [&String; 2] {
    [pool.pgctld_image.as_ref().unwrap_or(&pool.postgres.image), &pool.multi_pooler.image]
}

/// A pod for the nodes of a pool.
fn template(
    shard: &MultiShardSpec,
    pool: &ShardPool,
    labels: &Labels,
    namespace: &str,
    env: &Environment,
    images: [&String; 2],
) -> PodTemplateSpec {
    // A quota may demand limits.
    let resources = ResourceRequirements {
        limits: pool.multi_pooler.resources.limits.clone(),
        ..default_values::exporter_resources()
    };
    let server = |((name, number), image): ((&str, i32), &String)| Container {
        command: Some(agent::command(&["repository"])),
        env: Some(pgbackrest::server_settings(number)),
        ports: Some(vec![port(name, number)]),
        volume_mounts: Some(vec![
            volume::mount(BACKUPS, BACKUP_PATH),
            volume::mount(RUN.0, RUN.1),
            pgbackrest::certificate_mount(),
        ]),
        ..container(name, image, &resources)
    };
    let nodes =
        |pool: &ShardPool| pool.placement.as_ref().map(|it| (it.node_selector.clone(), it.affinity.clone()));
    let (placement, custom_labels) =
        apart(pool, shard.voting_pools().all(|other| nodes(other) == nodes(pool)));
    let pod = Pod {
        settings: &shard.pods,
        placement: placement.as_ref(),
        custom_labels: &custom_labels,
        custom_annotations: &annotations_of_others(pool),
        service_account: pool.service_account_name.as_ref(),
        sidecars: Vec::new(),
        containers: SERVERS.into_iter().zip(images).map(server).collect(),
        volumes: vec![
            volume::claimed(BACKUPS, shard.backup_claim()),
            volume::memory(RUN.0, None),
            pgbackrest::certificate_volume(shard, namespace, env),
        ],
        labels,
        spread: labels.selector(),
    };
    let mut template = pod.template();
    let affinity = template.spec.get_or_insert_default().affinity.get_or_insert_default();
    let preferred = &mut affinity
        .pod_affinity
        .get_or_insert_default()
        .preferred_during_scheduling_ignored_during_execution;
    preferred.get_or_insert_default().push(beside_former_users(shard));
    template
}

/// Prefers the node of the instances that still mount the volume themselves.
fn beside_former_users(shard: &MultiShardSpec) -> WeightedPodAffinityTerm {
    let mut term = beside(Labels::of_shard(&shard.names()).selector());
    let has_no_server = LabelSelectorRequirement {
        key: labels::REPOSITORY.to_owned(),
        operator: "DoesNotExist".to_owned(),
        values: None,
    };
    term.label_selector.get_or_insert_default().match_expressions = Some(vec![has_no_server]);
    WeightedPodAffinityTerm { pod_affinity_term: term, weight: 100 }
}
