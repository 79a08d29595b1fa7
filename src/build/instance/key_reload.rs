//! Keeps the keys with which an instance opens its bucket up to date, without a restart.

use k8s_openapi::api::core::v1::{Probe, Volume, VolumeMount};
use multigres_crds::revision::Feature;
use multigres_crds::v1alpha1::{CredentialsKeys, MultiShardSpec};

use super::pgbackrest;
use crate::build::container::with_script_before;
use crate::build::volume;

const KEYS: &str = "bucket-keys";
/// Directory of the keys.
pub const KEYS_PATH: &str = "/var/run/secrets/bucket";
const FILES: [&str; 3] = CredentialsKeys::DEFAULTS;
const SCRIPT: &str = include_str!("../../pod/frozen/key_reload.sh");

/// The volume with the keys and its mount, if the instances of a shard reload them.
pub fn volume(shard: &MultiShardSpec) -> Option<(Volume, VolumeMount)> {
    let s3 = shard.backup.s3.as_ref().filter(|_| shard.pods.has(Feature::BucketKeyReload))?;
    let secret = s3.credentials_secret_ref.as_ref()?;
    let files = s3.key_names().into_iter().zip(FILES);
    // Most Secrets have no token.
    let keys = volume::optional(volume::secret_files(KEYS, secret.name.clone(), files));
    Some((keys, volume::mount_read_only(KEYS, KEYS_PATH)))
}

/// Extends a probe, so that it also updates the keys.
pub fn updating(probe: Probe) -> Probe {
    with_script_before(probe, "keys", SCRIPT, &[KEYS_PATH, pgbackrest::SETTINGS])
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    use super::*;

    fn settings(keys: &[&str]) -> String {
        let options = ["key", "key-secret", "token"].iter().zip(keys);
        let lines: Vec<_> = options.map(|(name, value)| format!("repo1-s3-{name}={value}\n")).collect();
        format!("[global]\n{}\n[multigres]\nrepo1-s3-key-type=shared\n", lines.concat())
    }

    #[test]
    fn only_complete_and_changed_keys_are_written() {
        let (old, odd) = (&["a", "b"][..], &[r"&/\n%s", "$(x) `y` *'\"="][..]);
        let with_token = &["c", "d", "e"][..];
        for (before, mounted, after) in [
            (old, old, old),
            (old, odd, odd),
            (old, with_token, with_token),
            (with_token, &["a\n", "b\n"][..], old),
            (old, &["c"][..], old),
            (old, &["c", ""][..], old),
            (&[][..], old, &[][..]),
        ] {
            let directory = tempfile::tempdir().unwrap();
            let at = |name: &str| directory.path().join(name);
            fs::create_dir(at("..data")).unwrap();
            for (name, value) in FILES.iter().zip(mounted) {
                fs::write(at("..data").join(name), value).unwrap();
            }
            fs::write(at("conf"), settings(before)).unwrap();
            fs::set_permissions(at("conf"), fs::Permissions::from_mode(0o600)).unwrap();
            let output = Command::new("sh")
                .args(["-c", SCRIPT, "keys"])
                .args([at("."), at("conf")])
                .args(["sh", "-c", "exit 7"])
                .output()
                .unwrap();
            assert_eq!(output.status.code(), Some(7), "the probe itself decides");
            assert!(output.stderr.is_empty(), "{output:?}");
            assert_eq!(output.stdout.is_empty(), before == after, "{mounted:?}");
            assert_eq!(fs::read_to_string(at("conf")).unwrap(), settings(after));
            assert_eq!(fs::metadata(at("conf")).unwrap().permissions().mode() & 0o777, 0o600);
        }
    }
}
