//! Builds the Jobs for restores and drills.
//!
//! Poolers start from the newest backup of their shard. So before a restored shard gets pods, a Job creates its first
//! backup from a backup of the source. One container fetches the data, and the next one takes the backup. Each has
//! access to only one repository, so nothing can write into that of the source.

#[cfg(test)]
mod tests;

use k8s_openapi::api::batch::v1::{
    Job, JobSpec, PodFailurePolicy, PodFailurePolicyOnExitCodesRequirement,
    PodFailurePolicyOnPodConditionsPattern, PodFailurePolicyRule,
};
use k8s_openapi::api::core::v1::{Container, PodAffinity, PodTemplateSpec, Volume, WeightedPodAffinityTerm};
use kube::ResourceExt;
use kube::api::ObjectMeta;
use multigres_crds::labels::{Component, Labels};
use multigres_crds::v1alpha1::{
    DurabilityPolicy, MultiShard, RestoreFrom, RestoreTarget, ShardPool, StringMap,
};
use multigres_planner::logins::settings_of_superuser;
use sha2::{Digest, Sha256};

use super::container::{container, env, literal};
use super::object::metadata;
use super::parameters::CONFIGURATION_PATH;
use super::pod::{Pod, beside};
use super::pooler::{CONFIGURATION, DATA, PASSWORD, PASSWORD_FILE, PASSWORD_PATH, PG_HBA_FILE, POOLER_DIR};
use super::repository::{Repository, SOURCE};
use super::{Manifest, own_image, recovery, user_name, volume};

/// Label with a digest of `restoreFrom`.
pub const REQUEST: &str = "multigres.com/restore";

/// The script with all parts of a restore and of a drill.
const SCRIPT: &str = concat!(
    include_str!("bucket_keys.sh"),
    include_str!("progress.sh"),
    include_str!("fetch.sh"),
    include_str!("restore.sh")
);
/// Exit code of the script if another attempt would fail in the same way.
const REFUSED: i32 = 75;
/// Number of further attempts of a restore, which take about ten minutes.
const RETRIES: i32 = 6;
/// Number of further attempts of a drill.
const RETRIES_OF_DRILL: i32 = 1;
/// Time for which a finished Job is kept because of its log.
const KEPT_SECONDS: i32 = 7 * 24 * 60 * 60;

/// Name of the volume with the shard's own repository.
const OWN: &str = "own";
/// Prefix of annotations that end with the name of a container. API servers refuse pods without this container.
const APP_ARMOR: &str = "container.apparmor.security.beta.kubernetes.io/";

/// Value of the label [`REQUEST`].
pub fn request(from: &RestoreFrom) -> String {
    // This is plain data, so serialization cannot fail.
    let text = serde_json::to_string(from).unwrap_or_default();
    Sha256::digest(text).iter().take(8).fold(String::new(), |digest, byte| digest + &format!("{byte:02x}"))
}

/// The objects that restore a shard from the backups of a source. Empty if the shard has no pool.
pub fn restore(shard: &MultiShard, from: &RestoreFrom, source: &Repository) -> Vec<Manifest> {
    let Some(mut work) = Work::of(shard, shard.spec.names().restore(), RETRIES) else {
        return Vec::new();
    };
    work.labels = work.labels.with(REQUEST, &request(from));
    let spec = &shard.spec;
    let own = Repository::of(spec);
    let mut data = work.container("data", source, SOURCE, target(from.target.as_ref()));
    data.env.get_or_insert_default().extend([
        env("SOURCE_DATABASE", &literal(from.source(&spec.cluster, &spec.database).1)),
        env("DATABASE", &spec.database),
        env("COORDINATOR", &format!("{}_restore", work.pool.cell)),
        env("DURABILITY_POLICY", spec.durability_policy.as_str()),
        env("QUORUM_TYPE", spec.durability_policy.quorum_type()),
        env("COPIES", &DurabilityPolicy::COPIES.to_string()),
        env("POSTGRES_PASSWORD_FILE", PASSWORD_FILE),
        // Without the shard's parameters, because a Job cannot be changed. The operator adds them later.
        env("SETTINGS_OF_SUPERUSER", &literal(&settings_of_superuser(&StringMap::new()))),
        env("PG_HBA", &format!("{CONFIGURATION_PATH}/{PG_HBA_FILE}")),
    ]);
    data.volume_mounts.get_or_insert_default().push(volume::mount_read_only(PASSWORD, PASSWORD_PATH));
    let mut backup = work.container("backup", &own, OWN, Vec::new());
    backup.env.get_or_insert_default().extend([
        env("TABLE_GROUP", spec.in_multigres().table_group),
        env("SHARD", spec.in_multigres().shard),
        // A changed request results in another backup.
        env("JOB_ID", &format!("restore-{}-{}", shard.uid().unwrap_or_default(), request(from))),
    ]);
    let password = volume::secret_key(PASSWORD, &spec.password.secret_key_ref, "password");
    let volumes = [source.volume(SOURCE), own.volume(OWN)].into_iter().flatten();
    let volumes = volumes.map(|(volume, _)| volume).chain([password]).collect();
    work.manifests(source, vec![data], backup, volumes)
}

/// The objects that test the newest backup of a shard.
pub fn drill(shard: &MultiShard) -> Vec<Manifest> {
    let Some(work) = Work::of(shard, shard.spec.names().drill(), RETRIES_OF_DRILL) else {
        return Vec::new();
    };
    let source = Repository::with_backups(shard);
    let drill = work.container("drill", &source, SOURCE, target(None));
    let volumes = source.volume(SOURCE).into_iter().map(|(volume, _)| volume).collect();
    work.manifests(&source, Vec::new(), drill, volumes)
}

/// pgBackRest's options for a target.
fn target(target: Option<&RestoreTarget>) -> Vec<String> {
    let RestoreTarget { time, lsn, name, backup } = target.cloned().unwrap_or_default();
    let options = match (time, lsn, name, backup) {
        (Some(time), ..) => {
            let time = time.0.strftime("%Y-%m-%d %H:%M:%S%.6f+00");
            vec!["--type=time".to_owned(), format!("--target={time}"), "--target-exclusive".to_owned()]
        }
        (_, Some(lsn), ..) => vec!["--type=lsn".to_owned(), format!("--target={lsn}")],
        (_, _, Some(name), _) => {
            // pgBackRest puts the name between quotes in the configuration of PostgreSQL, without escaping it.
            let name = name.replace('\\', r"\\").replace('\'', "''");
            vec!["--type=name".to_owned(), format!("--target={name}")]
        }
        (.., Some(backup)) => vec!["--type=immediate".to_owned(), format!("--set={backup}")],
        _ => return vec!["--type=default".to_owned()],
    };
    let options = options.iter().map(|option| literal(option));
    options.chain(["--target-action=promote".to_owned()]).collect()
}

/// A Job that processes the data of a shard like an instance of its first pool: with the same image, on the same
/// nodes, and on the same kind of volume.
struct Work<'a> {
    shard: &'a MultiShard,
    pool: &'a ShardPool,
    name: String,
    labels: Labels,
    retries: i32,
}

impl<'a> Work<'a> {
    fn of(shard: &'a MultiShard, name: String, retries: i32) -> Option<Self> {
        let labels = Labels::of_shard(&shard.spec.names()).of(Component::Restore);
        Some(Self { shard, pool: shard.spec.pools.first()?, name, labels, retries })
    }

    /// A container that runs one part of the script, with access to one repository.
    fn container(
        &self,
        part: &str,
        repository: &Repository,
        volume: &str,
        options: Vec<String>,
    ) -> Container {
        let command = ["sh", "-c", SCRIPT, "restore"].map(str::to_owned);
        let mut mounts =
            vec![volume::mount(DATA, POOLER_DIR), volume::mount_read_only(CONFIGURATION, CONFIGURATION_PATH)];
        mounts.extend(repository.volume(volume).map(|(_, mount)| mount));
        let settings = [recovery::restore_command(CONFIGURATION_PATH)].into_iter();
        let container = Container {
            command: Some(command.into()),
            args: Some([part.to_owned()].into_iter().chain(options).collect()),
            env: Some(settings.chain(repository.settings(&self.shard.spec)).collect()),
            volume_mounts: Some(mounts),
            ..container(part, &self.pool.postgres.image, &self.pool.postgres.resources)
        };
        own_image::with_programs(self.pool, container)
    }

    fn metadata(&self) -> ObjectMeta {
        metadata(self.name.clone(), &self.shard.namespace().unwrap_or_default(), self.labels.object())
    }

    fn manifests(
        &self,
        source: &Repository,
        first: Vec<Container>,
        last: Container,
        volumes: Vec<Volume>,
    ) -> Vec<Manifest> {
        let claim = volume::claim(self.metadata(), &self.pool.data_volume_claim_template);
        let spec = JobSpec {
            template: self.template(source, first, last, volumes),
            backoff_limit: Some(self.retries),
            ttl_seconds_after_finished: Some(KEPT_SECONDS),
            pod_failure_policy: Some(failure_policy()),
            ..JobSpec::default()
        };
        let job = Job { metadata: self.metadata(), spec: Some(spec), status: None };
        vec![Manifest::new(&claim), Manifest::new(&job)]
    }

    fn template(
        &self,
        source: &Repository,
        first: Vec<Container>,
        last: Container,
        mut volumes: Vec<Volume>,
    ) -> PodTemplateSpec {
        volumes.push(volume::claimed(DATA, self.name.clone()));
        volumes.push(volume::config_map(CONFIGURATION, self.shard.spec.names().pg_hba()));
        volumes.extend(own_image::volume(self.pool));
        let mut annotations = self.pool.pod_annotations.clone();
        annotations.retain(|key, _| !key.starts_with(APP_ARMOR));
        let pod = Pod {
            settings: &self.shard.spec.pods,
            placement: self.pool.placement.as_deref(),
            custom_labels: &self.pool.pod_labels,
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
        if let Some(spec) = &mut template.spec {
            // Keep a failed pod with its log, and continue in a new one.
            spec.restart_policy = Some("Never".to_owned());
            if let Repository::Volume { beside: Some(labels), .. } = source {
                let affinity = spec.affinity.get_or_insert_default().pod_affinity.get_or_insert_default();
                prefer(affinity, labels);
            }
        }
        template
    }
}

/// Adds a preference for the node of the pods with these labels.
fn prefer(affinity: &mut PodAffinity, labels: &StringMap) {
    affinity
        .preferred_during_scheduling_ignored_during_execution
        .get_or_insert_default()
        .push(WeightedPodAffinityTerm { pod_affinity_term: beside(labels.clone()), weight: 100 });
}

/// Rules for failed pods. A pod that was removed from its node does not count as a failure. If the script refuses,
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
