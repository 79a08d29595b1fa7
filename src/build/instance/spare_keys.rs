//! Keys of Secrets that the container of PostgreSQL watches for the sake of a disaster.

use k8s_openapi::api::core::v1::{Volume, VolumeMount};
use multigres_crds::v1alpha1::{MultiShardSpec, SecretKeyReference};

use crate::build::volume;

/// The key that allows a new password of the superuser, and that of the backups as it is now.
pub fn volumes(shard: &MultiShardSpec) -> impl Iterator<Item = (Volume, VolumeMount)> {
    let reset =
        SecretKeyReference { name: shard.password.secret_key_ref.name.clone(), key: "reset".to_owned() };
    let encryption = shard.backup.encryption_key().map(|key| ("encryption", key.clone()));
    [("password-reset", reset)].into_iter().chain(encryption).map(|(name, key)| {
        (
            volume::optional_secret_key(name, &key, "key"),
            volume::mount_read_only(name, &format!("/var/run/secrets/{name}")),
        )
    })
}
