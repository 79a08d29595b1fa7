//! Gives a container access to the backups of a shard.

use k8s_openapi::api::core::v1::{EnvVar, Volume, VolumeMount};
use multigres_crds::labels::Labels;
use multigres_crds::v1alpha1::{
    AccessMode, CredentialsKeys, MultiShard, MultiShardSpec, RestoreClaim, RestoreRepository, S3Backup,
    SecretKeyReference, StringMap,
};

use super::container::{env, literal, secret_env};
use super::instance::pgbackrest;
use super::ports::PGBACKREST;
use super::volume::BACKUP_PATH;
use super::{Environment, volume};

/// Name of the volume with the repository from which a backup is restored. It is mounted read-only.
pub(super) const SOURCE: &str = "source";
/// Name of the volume of an instance with the authority of its bucket.
const CA: &str = "bucket-ca";
const CA_FILE: &str = "ca.crt";
const CA_PATH: &str = "/var/run/secrets/repository";

/// Location of a shard's backups.
#[derive(Clone, Debug, PartialEq)]
pub enum Repository {
    /// A directory of a volume.
    Volume {
        /// Name of the claim.
        claim: String,
        /// The directory, unless it is the root of the volume.
        path: Option<String>,
        /// Labels of the pods that use the volume, if only one node can mount it.
        beside: Option<StringMap>,
        /// The key of its encryption.
        key: Option<SecretKeyReference>,
    },
    /// A volume that another pod serves.
    Server {
        /// DNS name of that pod's Service.
        host: String,
        /// The certificate that it accepts.
        certificate: Box<Volume>,
        /// The key of its encryption, which the clients send to the server.
        key: Option<SecretKeyReference>,
    },
    /// A prefix in a bucket.
    Bucket {
        /// The bucket.
        s3: S3Backup,
        /// Prefix of the keys.
        prefix: String,
    },
}

impl Repository {
    /// The way to this shard's backups for the pods that write them.
    pub fn for_writers(shard: &MultiShardSpec, namespace: &str, env: &Environment) -> Self {
        shard.backup_server().map_or_else(
            || Self::of(shard),
            |server| Self::Server {
                host: format!("{server}.{namespace}.svc.{}", env.cluster_domain),
                certificate: Box::new(pgbackrest::certificate_volume(shard, namespace, env)),
                key: shard.backup.encryption_key().cloned(),
            },
        )
    }

    /// The location of this shard's backups. Readers mount a volume themselves, also beside its server. So they need neither
    /// its certificate nor its version of pgBackRest.
    pub fn of(shard: &MultiShardSpec) -> Self {
        if let Some(s3) = &shard.backup.s3 {
            return Self::Bucket { s3: s3.clone(), prefix: shard.backup_prefix(s3) };
        }
        let names = shard.names();
        let template = shard.backup.filesystem.as_ref().map(|volume| &volume.volume_claim_template);
        let is_shared =
            template.is_none_or(|volume| volume.access_modes.contains(&AccessMode::ReadWriteMany));
        let users = shard
            .backup_server()
            .map_or_else(|| Labels::of_shard(&names), |it| Labels::of_repository(&names, &it));
        Self::Volume {
            claim: shard.backup_claim(),
            path: None,
            beside: (!is_shared).then(|| users.selector()),
            key: shard.backup.encryption_key().cloned(),
        }
    }

    /// The location that has this shard's backups now: the former one while they move.
    pub fn with_backups(shard: &MultiShard) -> Self {
        let spec = &shard.spec;
        match spec.former_repository(shard.status.as_ref()) {
            Some(RestoreRepository { s3: Some(s3), .. }) => {
                Self::Bucket { s3: s3.clone(), prefix: spec.backup_prefix(s3) }
            }
            Some(RestoreRepository { claim: Some(claim), .. }) => {
                // The spec no longer says if several nodes can mount the volume.
                let beside = Some(Labels::of_shard(&spec.names()).selector());
                Self::of_claim(claim.clone(), beside)
            }
            _ => Self::of(spec),
        }
    }

    /// A volume that is named in a spec or a status.
    pub fn of_claim(claim: RestoreClaim, beside: Option<StringMap>) -> Self {
        let RestoreClaim { name, path, encryption_key_secret_ref } = claim;
        Self::Volume { claim: name, path, beside, key: encryption_key_secret_ref.map(|key| *key) }
    }

    /// Settings of pgBackRest.
    pub(super) fn settings(&self) -> Vec<EnvVar> {
        [self.place(), self.cipher()].concat()
    }

    fn cipher(&self) -> Vec<EnvVar> {
        let key = match self {
            Self::Volume { key, .. } | Self::Server { key, .. } => key.as_ref(),
            Self::Bucket { s3, .. } => s3.encryption_key_secret_ref.as_deref(),
        };
        let settings = |key: &SecretKeyReference| {
            [
                option("CIPHER_TYPE", "aes-256-cbc"),
                secret_env("PGBACKREST_REPO1_CIPHER_PASS", &key.name, &key.key, None),
            ]
        };
        key.into_iter().flat_map(settings).collect()
    }

    /// These settings address a bucket as Multigres v0.1.0 does.
    fn place(&self) -> Vec<EnvVar> {
        let (s3, prefix) = match self {
            Self::Volume { path, .. } => {
                let path = path.as_deref().unwrap_or_default().trim_matches('/');
                return vec![option("PATH", format!("{BACKUP_PATH}/{path}").trim_end_matches('/'))];
            }
            Self::Server { host, .. } => {
                return [vec![option("PATH", BACKUP_PATH)], pgbackrest::client_settings(host, PGBACKREST)]
                    .concat();
            }
            Self::Bucket { s3, prefix } => (s3, prefix),
        };
        let mut settings = vec![
            option("TYPE", "s3"),
            option("PATH", &format!("/{prefix}/multigres")),
            option("S3_BUCKET", &s3.bucket),
            option("S3_REGION", &s3.region),
            option("BUNDLE", "y"),
            option("BLOCK", "y"),
        ];
        settings.push(option("S3_ENDPOINT", &endpoint(s3)));
        if s3.endpoint.is_some() {
            settings.push(option("S3_URI_STYLE", "path"));
            settings.extend(tls_settings(s3));
        }
        settings.extend(s3_credentials(s3));
        settings
    }

    /// The variables of a container that also reads the file of its pooler, which knows only volumes and buckets. A server
    /// has a `port` for each image, because both sides need the same version of pgBackRest.
    pub(super) fn overrides(&self, shard: &MultiShardSpec, port: i32) -> Vec<EnvVar> {
        let name = shard.backup.volume_name().map(|name| env("BACKUP_VOLUME", &literal(name)));
        let settings = match self {
            Self::Volume { .. } => Vec::new(),
            Self::Server { host, .. } => pgbackrest::client_settings(host, port),
            Self::Bucket { s3, .. } => [s3_credentials(s3), verification(s3)].concat(),
        };
        settings.into_iter().chain(name).chain(self.cipher()).collect()
    }

    /// The claim that the instances mount, if there is one.
    pub(super) fn claim(&self) -> Option<&String> {
        if let Self::Volume { claim, .. } = self { Some(claim) } else { None }
    }

    /// The volume with the backups and its mount, if a container needs one.
    pub(super) fn volume(&self, name: &str) -> Option<(Volume, VolumeMount)> {
        match self {
            Self::Volume { claim, .. } => {
                let mount = if name == SOURCE { volume::mount_read_only } else { volume::mount };
                Some((volume::claimed(name, claim.clone()), mount(name, BACKUP_PATH)))
            }
            Self::Server { certificate, .. } => {
                Some(((**certificate).clone(), pgbackrest::certificate_mount()))
            }
            Self::Bucket { s3, .. } => {
                Some((volume::secret(name, ca_secret(s3)?), volume::mount_read_only(name, CA_PATH)))
            }
        }
    }
}

/// The server of a bucket.
pub fn endpoint(s3: &S3Backup) -> String {
    s3.endpoint.clone().unwrap_or_else(|| format!("s3.{}.amazonaws.com", s3.region))
}

/// Settings that override the file of a pooler, which accepts any certificate from an endpoint.
fn verification(s3: &S3Backup) -> Vec<EnvVar> {
    if s3.endpoint.is_some() { tls_settings(s3) } else { Vec::new() }
}

/// The volume with the authority of the bucket and its mount, if the instances of a shard need one.
pub(super) fn authority(shard: &MultiShardSpec) -> Option<(Volume, VolumeMount)> {
    let s3 = shard.backup.s3.as_ref()?;
    let certificate = volume::secret_keys(CA, ca_secret(s3)?.to_owned(), &[CA_FILE.to_owned()]);
    Some((certificate, volume::mount_read_only(CA, CA_PATH)))
}

/// Name of the Secret with the authority of an endpoint, if it is used.
fn ca_secret(s3: &S3Backup) -> Option<&str> {
    let is_used = s3.endpoint.is_some() && s3.insecure_skip_verify != Some(true);
    s3.ca_secret_ref.as_ref().filter(|_| is_used).map(|secret| secret.name.as_str())
}

/// The way in which a pod verifies an endpoint.
fn tls_settings(s3: &S3Backup) -> Vec<EnvVar> {
    let file = ca_secret(s3).map(|_| option("STORAGE_CA_FILE", &format!("{CA_PATH}/{CA_FILE}")));
    let verifies = if s3.insecure_skip_verify == Some(true) { "n" } else { "y" };
    file.into_iter().chain([option("STORAGE_VERIFY_TLS", verifies)]).collect()
}

fn option(name: &str, value: &str) -> EnvVar {
    env(&format!("PGBACKREST_REPO1_{name}"), &literal(value))
}

/// The credentials of a bucket, if they come from a Secret.
fn s3_credentials(s3: &S3Backup) -> Vec<EnvVar> {
    let Some(secret) = &s3.credentials_secret_ref else { return Vec::new() };
    let keys = CredentialsKeys::DEFAULTS.into_iter().zip(s3.key_names()).zip([None, None, Some(true)]);
    keys.map(|((name, key), optional)| secret_env(name, &secret.name, key, optional)).collect()
}
