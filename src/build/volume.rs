//! Volumes, their mounts and their claims.

use std::cmp;

use k8s_openapi::api::apps::v1::StatefulSetPersistentVolumeClaimRetentionPolicy;
use k8s_openapi::api::core::v1::{
    ConfigMapVolumeSource, EmptyDirVolumeSource, KeyToPath, PersistentVolumeClaim, PersistentVolumeClaimSpec,
    PersistentVolumeClaimVolumeSource, SecretVolumeSource, Volume, VolumeMount, VolumeResourceRequirements,
};
use kube::api::ObjectMeta;
use multigres_crds::quantity::Quantity;
use multigres_crds::v1alpha1::{
    AccessMode, MultiShardStatus, RetentionPolicy, SecretKeyReference, ShardPool, VolumeClaimTemplate,
};

use super::object::unless_empty;

/// Mount path of a shard's backup volume, which is also the `path` in the topology's Database record.
pub const BACKUP_PATH: &str = "/backups";
/// Name of the data volume.
pub const DATA: &str = "data";
/// Mount path of the data volume.
pub const POOLER_DIR: &str = "/data";
/// A subdirectory of the volume, because a restore deletes it while the other files of the pooler must be kept.
pub const PGDATA: &str = "/data/pg_data";
/// Directory of the socket through which the containers of a pod reach PostgreSQL.
pub const SOCKET_DIR: &str = "/data/pg_sockets";
/// The socket of pgctld.
pub const PGCTLD_SOCKET: &str = "/data/pgctld.sock";
/// Name of the volume with the password of the superuser.
pub const PASSWORD: &str = "password";
/// Its mount path.
pub const PASSWORD_PATH: &str = "/var/run/secrets/multigres";
/// The file with the mounted password.
pub const PASSWORD_FILE: &str = "/var/run/secrets/multigres/password";
/// Name of the backup volume.
pub const BACKUPS: &str = "backups";
/// Name of the volume with the shard's ConfigMap, for pgctld and PostgreSQL.
pub const CONFIGURATION: &str = "pg-hba";

/// Files of Secrets are readable for the user and the group of the pod.
const SECRET_MODE: i32 = 0o440;

/// All keys of a Secret as files.
pub fn secret(name: &str, secret: &str) -> Volume {
    secret_source(
        name,
        SecretVolumeSource { secret_name: Some(secret.to_owned()), ..SecretVolumeSource::default() },
    )
}

/// One key of a Secret, as a file with this path.
pub fn secret_key(name: &str, secret: &SecretKeyReference, path: &str) -> Volume {
    let item = KeyToPath { key: secret.key.clone(), path: path.to_owned(), mode: None };
    secret_items(name, secret.name.clone(), vec![item])
}

/// Like [`secret_key`], but the pod starts even if the Secret does not exist. Kubernetes adds the file once it
/// does.
pub fn optional_secret_key(name: &str, secret: &SecretKeyReference, path: &str) -> Volume {
    optional(secret_key(name, secret, path))
}

/// Lets a pod start even if the Secret of a volume, or one of its keys, does not exist.
pub fn optional(volume: Volume) -> Volume {
    let source = volume.secret.map(|source| SecretVolumeSource { optional: Some(true), ..source });
    Volume { secret: source, ..volume }
}

/// Some keys of a Secret, as files with the same names.
pub fn secret_keys(name: &str, secret: String, keys: &[String]) -> Volume {
    secret_files(name, secret, keys.iter().map(|key| (key.as_str(), key.as_str())))
}

/// Some keys of a Secret, each with the path of its file.
pub fn secret_files<'a>(
    name: &str,
    secret: String,
    files: impl Iterator<Item = (&'a str, &'a str)>,
) -> Volume {
    let items = files.map(|(key, path)| KeyToPath { key: key.to_owned(), path: path.to_owned(), mode: None });
    secret_items(name, secret, items.collect())
}

fn secret_items(name: &str, secret: String, items: Vec<KeyToPath>) -> Volume {
    let source =
        SecretVolumeSource { secret_name: Some(secret), items: Some(items), ..SecretVolumeSource::default() };
    secret_source(name, source)
}

fn secret_source(name: &str, source: SecretVolumeSource) -> Volume {
    let source = SecretVolumeSource { default_mode: Some(SECRET_MODE), ..source };
    Volume { name: name.to_owned(), secret: Some(source), ..Volume::default() }
}

/// All keys of a ConfigMap as files.
pub fn config_map(name: &str, config_map: String) -> Volume {
    let source = ConfigMapVolumeSource { name: config_map, ..ConfigMapVolumeSource::default() };
    Volume { name: name.to_owned(), config_map: Some(source), ..Volume::default() }
}

/// Name of the claim that a StatefulSet creates for the data of a pod.
pub fn data_claim_name(pod: &str) -> String {
    format!("{DATA}-{pod}")
}

/// An existing claim as a volume.
pub fn claimed(name: &str, claim: String) -> Volume {
    let source = PersistentVolumeClaimVolumeSource { claim_name: claim, read_only: None };
    Volume { name: name.to_owned(), persistent_volume_claim: Some(source), ..Volume::default() }
}

/// An empty volume that is deleted with its pod.
pub fn empty(name: &str) -> Volume {
    Volume { name: name.to_owned(), empty_dir: Some(EmptyDirVolumeSource::default()), ..Volume::default() }
}

/// A volume in memory.
pub fn memory(name: &str, limit: Option<&Quantity>) -> Volume {
    let source =
        EmptyDirVolumeSource { medium: Some("Memory".to_owned()), size_limit: limit.map(Into::into) };
    Volume { name: name.to_owned(), empty_dir: Some(source), ..Volume::default() }
}

/// Mounts a volume.
pub fn mount(volume: &str, path: &str) -> VolumeMount {
    VolumeMount { name: volume.to_owned(), mount_path: path.to_owned(), ..VolumeMount::default() }
}

/// Mounts a volume read-only.
pub fn mount_read_only(volume: &str, path: &str) -> VolumeMount {
    VolumeMount { read_only: Some(true), ..mount(volume, path) }
}

/// A claim or a claim template.
pub fn claim(metadata: ObjectMeta, template: &VolumeClaimTemplate) -> PersistentVolumeClaim {
    let modes = template.access_modes.iter().copied().map(AccessMode::as_str).map(str::to_owned).collect();
    let storage = template.resources.requests.storage.as_ref();
    let spec = PersistentVolumeClaimSpec {
        access_modes: unless_empty(&modes),
        storage_class_name: template.storage_class_name.clone(),
        resources: Some(VolumeResourceRequirements {
            requests: storage.map(|storage| [("storage".to_owned(), storage.into())].into()),
            limits: None,
        }),
        ..PersistentVolumeClaimSpec::default()
    };
    PersistentVolumeClaim { metadata, spec: Some(spec), status: None }
}

/// The claim of a pool's data volumes, with the size that they have reached. One that may grow also gets that of other pools.
pub fn data_claim(pool: &ShardPool, status: Option<&MultiShardStatus>) -> VolumeClaimTemplate {
    let mut claim = pool.data_volume_claim_template.clone();
    let Some(grown) = status.map(|status| &status.grown_volumes) else { return claim };
    let limit = claim.grow_up_to.as_ref();
    let of_others = grown.values().filter_map(|size| Some(cmp::min_by_key(size, limit?, |it| it.value())));
    let sizes = of_others.chain(grown.get(&pool.name)).chain(&claim.resources.requests.storage);
    claim.resources.requests.storage = sizes.max_by_key(|size| size.value()).cloned();
    claim
}

/// Retention policy for the claims of a StatefulSet.
pub fn retention(policy: RetentionPolicy) -> StatefulSetPersistentVolumeClaimRetentionPolicy {
    StatefulSetPersistentVolumeClaimRetentionPolicy {
        when_deleted: Some(policy.deleted().as_str().to_owned()),
        when_scaled: Some(policy.scaled().as_str().to_owned()),
    }
}
