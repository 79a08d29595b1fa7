//! Mounts the keys with which an instance opens its bucket. The agent passes changed ones on, without a restart.

use k8s_openapi::api::core::v1::{Volume, VolumeMount};
use multigres_crds::v1alpha1::{CredentialsKeys, MultiShardSpec};

use crate::build::volume;

const KEYS: &str = "bucket-keys";
/// Directory of the keys.
const KEYS_PATH: &str = "/var/run/secrets/bucket";
const FILES: [&str; 3] = CredentialsKeys::DEFAULTS;

/// The volume with the keys and its mount, if they come from a Secret.
pub fn volume(shard: &MultiShardSpec) -> Option<(Volume, VolumeMount)> {
    let s3 = shard.backup.s3.as_ref()?;
    let secret = s3.credentials_secret_ref.as_ref()?;
    let files = s3.key_names().into_iter().zip(FILES);
    // Most Secrets have no token.
    let keys = volume::optional(volume::secret_files(KEYS, secret.name.clone(), files));
    Some((keys, volume::mount_read_only(KEYS, KEYS_PATH)))
}
