//! The common parts of the Jobs of restores, drills and imports.

use k8s_openapi::api::batch::v1::{
    Job, JobSpec, PodFailurePolicy, PodFailurePolicyOnExitCodesRequirement,
    PodFailurePolicyOnPodConditionsPattern, PodFailurePolicyRule,
};
use k8s_openapi::api::core::v1::{
    Container, EnvVar, PodAffinity, Volume, VolumeMount, WeightedPodAffinityTerm,
};
use kube::ResourceExt;
use kube::api::ObjectMeta;
use multigres_agent::REFUSED;
use multigres_crds::labels::{self, Component, Labels};
use multigres_crds::v1alpha1::{MultiShard, Placement, ShardPool, StringMap};

use super::container::container;
use super::digest::digest;
use super::instance::pooler::DEFAULT_CONTAINER;
use super::instance::{own_image, user_name};
use super::object::metadata;
use super::pod::{Pod, beside};
use super::volume::{DATA, POOLER_DIR};
use super::{Environment, Manifest, agent, volume};

/// Label with a digest of the request that a restore or an import works on.
pub const REQUEST: &str = "multigres.com/restore";
/// Label of a Job with a digest of what its pod needs to start. See [`needs`].
pub const NEEDS: &str = "multigres.com/needs";
/// Number of further attempts of a restore or an import, which take about ten minutes.
pub(super) const RETRIES: i32 = 6;

/// Time for which a finished Job is kept because of its log.
const KEPT_SECONDS: i32 = 7 * 24 * 60 * 60;
/// Prefix of annotations that end with the name of a container. API servers refuse pods without this container.
const APP_ARMOR: &str = "container.apparmor.security.beta.kubernetes.io/";

/// A Job that processes the data of a shard like an instance of its first pool: with the same image, on the same
/// nodes, and on the same kind of volume.
pub(super) struct Work<'a> {
    pub shard: &'a MultiShard,
    pub pool: &'a ShardPool,
    pub name: String,
    pub labels: Labels,
    /// Time for which the finished Job is kept. None keeps it until it is deleted.
    pub kept_seconds: Option<i32>,
    /// Time after which the Job fails.
    pub deadline_seconds: Option<i64>,
    retries: i32,
}

impl<'a> Work<'a> {
    /// None if the shard has no pool.
    pub fn of(shard: &'a MultiShard, name: String, retries: i32) -> Option<Self> {
        let labels = Labels::of_shard(&shard.spec.names()).of(Component::Restore);
        Some(Self {
            shard,
            pool: shard.spec.pools.first()?,
            name,
            labels,
            kept_seconds: Some(KEPT_SECONDS),
            deadline_seconds: None,
            retries,
        })
    }

    /// A container that runs a command of the agent in the image of PostgreSQL. It also mounts the volume [`DATA`].
    pub fn container(
        &self,
        name: &str,
        command: &str,
        env: Vec<EnvVar>,
        mounts: Vec<VolumeMount>,
    ) -> Container {
        let container = Container {
            command: Some(agent::command(&[command])),
            env: Some(env),
            volume_mounts: Some([vec![volume::mount(DATA, POOLER_DIR)], mounts].concat()),
            ..container(name, &self.pool.postgres.image, &self.pool.postgres.resources)
        };
        own_image::with_programs(self.pool, container)
    }

    pub fn metadata(&self) -> ObjectMeta {
        metadata(
            self.name.clone(),
            &self.shard.namespace().unwrap_or_default(),
            self.labels.object(),
            &self.shard.spec.pods.object_labels,
        )
    }

    /// A claim like that of an instance.
    pub fn claim(&self) -> Manifest {
        Manifest::new(&volume::claim(
            self.metadata(),
            &volume::data_claim(self.pool, self.shard.status.as_ref()),
        ))
    }

    /// The Job. It prefers the node of the pods with the labels `near`.
    pub fn job(
        &self,
        first: Vec<Container>,
        last: Container,
        mut volumes: Vec<Volume>,
        near: Option<&StringMap>,
        env: &Environment,
    ) -> Manifest {
        volumes.extend(own_image::volume(self.pool));
        let annotations = annotations_of_others(self.pool);
        let (placement, custom_labels) = if near.is_some_and(|near| near.contains_key(labels::REPOSITORY)) {
            apart(self.pool, false)
        } else {
            (self.pool.placement.as_deref().cloned(), self.pool.pod_labels.clone())
        };
        let pod = Pod {
            settings: &self.shard.spec.pods,
            placement: placement.as_ref(),
            custom_labels: &custom_labels,
            custom_annotations: &annotations,
            service_account: self.pool.service_account_name.as_ref(),
            sidecars: own_image::init_containers(self.pool).into_iter().chain(first).collect(),
            containers: vec![last],
            volumes,
            labels: &self.labels,
            spread: self.labels.selector(),
        };
        let mut template = pod.template();
        user_name::add(&mut template, self.pool, &self.shard.spec.pods);
        agent::install(&mut template, &env.agent_image);
        if let Some(spec) = &mut template.spec {
            // Keep a failed pod with its log, and continue in a new one.
            spec.restart_policy = Some("Never".to_owned());
            if let Some(labels) = near {
                prefer(spec.affinity.get_or_insert_default().pod_affinity.get_or_insert_default(), labels);
            }
        }
        let spec = JobSpec {
            template,
            backoff_limit: Some(self.retries),
            ttl_seconds_after_finished: self.kept_seconds,
            active_deadline_seconds: self.deadline_seconds,
            pod_failure_policy: Some(failure_policy()),
            ..JobSpec::default()
        };
        let mut metadata = self.metadata();
        metadata.labels.get_or_insert_default().insert(NEEDS.to_owned(), needs(self.shard));
        Manifest::new(&Job { metadata, spec: Some(spec), status: None })
    }
}

/// A digest of the settings for which a quota, the API server or the scheduler can refuse the pod of a Job.
pub(super) fn needs(shard: &MultiShard) -> String {
    let pool = shard.spec.pools.first();
    let needs = pool.map(|pool| (&pool.postgres.resources, &pool.placement, &pool.service_account_name));
    digest(&serde_json::json!(needs).to_string())
}

/// The annotations of a pool for a pod with other containers.
pub(super) fn annotations_of_others(pool: &ShardPool) -> StringMap {
    let mut annotations = pool.pod_annotations.clone();
    annotations.retain(|key, _| !key.starts_with(APP_ARMOR) && key != DEFAULT_CONTAINER);
    annotations
}

/// The placement and the labels of a pool, for a pod that goes where the backup volume is. That cannot follow the pool to
/// another zone. And instances that avoid each other may take all nodes, so the pod must not count as one of them.
pub(super) fn apart(pool: &ShardPool, keeps_nodes: bool) -> (Option<Placement>, StringMap) {
    let Some(mut placement) = pool.placement.as_deref().cloned() else {
        return (None, pool.pod_labels.clone());
    };
    let is_avoided = placement.affinity.as_mut().is_some_and(|it| it.pod_anti_affinity.take().is_some());
    placement.zone = None;
    if !keeps_nodes {
        (placement.node_selector, placement.affinity) = Default::default();
    }
    (Some(placement), if is_avoided { StringMap::new() } else { pool.pod_labels.clone() })
}

/// Adds a preference for the node of the pods with these labels. The server of a volume always has it, so no other will do.
fn prefer(affinity: &mut PodAffinity, labels: &StringMap) {
    if labels.contains_key(labels::REPOSITORY) {
        let required = affinity.required_during_scheduling_ignored_during_execution.get_or_insert_default();
        return required.push(beside(labels.clone()));
    }
    affinity
        .preferred_during_scheduling_ignored_during_execution
        .get_or_insert_default()
        .push(WeightedPodAffinityTerm { pod_affinity_term: beside(labels.clone()), weight: 100 });
}

/// Rules for failed pods. A pod that was removed from its node does not count as a failure. If the agent refuses,
/// the Job fails without another attempt.
fn failure_policy() -> PodFailurePolicy {
    let taken_off = PodFailurePolicyOnPodConditionsPattern {
        type_: "DisruptionTarget".to_owned(),
        status: "True".to_owned(),
    };
    let refused = PodFailurePolicyOnExitCodesRequirement {
        container_name: None,
        operator: "In".to_owned(),
        values: vec![REFUSED],
    };
    PodFailurePolicy {
        rules: vec![
            PodFailurePolicyRule {
                action: "Ignore".to_owned(),
                on_pod_conditions: Some(vec![taken_off]),
                ..PodFailurePolicyRule::default()
            },
            PodFailurePolicyRule {
                action: "FailJob".to_owned(),
                on_exit_codes: Some(refused),
                ..PodFailurePolicyRule::default()
            },
        ],
    }
}
