//! Gives a container access to the backups of a shard.

use k8s_openapi::api::core::v1::{EnvVar, Volume, VolumeMount};
use multigres_crds::labels::Labels;
use multigres_crds::v1alpha1::{AccessMode, MultiShardSpec, S3Backup, StringMap};

use super::container::{env, literal};
use super::pooler::{BACKUP_PATH, s3_credentials};
use super::volume;

/// Name of the volume with the repository from which a backup is restored. It is mounted read-only.
pub(super) const SOURCE: &str = "source";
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
    /// The location of this shard's backups.
    pub fn of(shard: &MultiShardSpec) -> Self {
        if let Some(s3) = &shard.backup.s3 {
            return Self::Bucket { s3: s3.clone(), prefix: shard.backup_prefix(s3) };
        }
        let names = shard.names();
        let template = shard.backup.filesystem.as_ref().map(|volume| &volume.volume_claim_template);
        let is_shared =
            template.is_none_or(|volume| volume.access_modes.contains(&AccessMode::ReadWriteMany));
        let beside = (!is_shared).then(|| Labels::of_shard(&names).selector());
        Self::Volume { claim: names.backup(), path: None, beside }
    }

    /// Settings of pgBackRest. For a bucket, they are the same as those of Multigres v0.1.0.
    pub(super) fn settings(&self) -> Vec<EnvVar> {
        let option = |name: &str, value: &str| env(&format!("PGBACKREST_REPO1_{name}"), &literal(value));
        let (s3, prefix) = match self {
            Self::Volume { path, .. } => {
                let path = path.as_deref().unwrap_or_default().trim_matches('/');
                return vec![option("PATH", format!("{BACKUP_PATH}/{path}").trim_end_matches('/'))];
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
        match &s3.endpoint {
            Some(endpoint) => {
                settings.extend([option("S3_ENDPOINT", endpoint), option("S3_URI_STYLE", "path")]);
                settings.push(match &s3.ca_secret_ref {
                    Some(_) => option("STORAGE_CA_FILE", &format!("{CA_PATH}/ca.crt")),
                    None => option("STORAGE_VERIFY_TLS", "n"),
                });
            }
            None => settings.push(option("S3_ENDPOINT", &format!("s3.{}.amazonaws.com", s3.region))),
        }
        settings.extend(s3_credentials(s3));
        settings
    }

    /// The volume with the backups and its mount, if a container needs one.
    pub(super) fn volume(&self, name: &str) -> Option<(Volume, VolumeMount)> {
        match self {
            Self::Volume { claim, .. } => {
                let mount = if name == SOURCE { volume::mount_read_only } else { volume::mount };
                Some((volume::claimed(name, claim.clone()), mount(name, BACKUP_PATH)))
            }
            Self::Bucket { s3, .. } => {
                let secret = s3.endpoint.as_ref().and(s3.ca_secret_ref.as_ref())?;
                Some((volume::secret(name, &secret.name), volume::mount_read_only(name, CA_PATH)))
            }
        }
    }
}
