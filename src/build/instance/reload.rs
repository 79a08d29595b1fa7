//! The configuration that running instances reload.
//!
//! A kubelet updates the files of a ConfigMap within a minute or so, on all instances at once, and poolers reload for reasons
//! of their own. So each pod has a copy in memory, which the operator replaces through `live/reload.sh`.

use k8s_openapi::api::core::v1::{ConfigMap, Container, Volume};
use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec};

use super::parameters::{self, CONFIGURATION_PATH};
use super::pg_hba;
use crate::build::container::env;
use crate::build::digest::digest;
use crate::build::{Manifest, volume};

const VOLUME: &str = "settings";
const PATH: &str = "/run/settings";
/// The parameter with the digest.
const DIGEST: &str = "multigres_operator.configuration";

/// The parameters and the rules for logins of a shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Configuration {
    /// The value of `multigres_operator.configuration`: a digest of what needs a restart, a slash, and one of everything.
    pub digest: String,
    /// The file with the parameters, which includes that one.
    pub parameters: String,
    /// The file with the user's rules.
    pub rules: String,
}

impl Configuration {
    /// The configuration that the spec of a shard asks for.
    pub fn of(shard: &MultiShardSpec) -> Self {
        let (all, (_, rules)) = (parameters::all(shard), pg_hba::file(shard).unwrap_or_default());
        let digest =
            format!("{}/{}", digest(&parameters::read_at_start(shard)), digest(&format!("{all}\n{rules}")));
        Self { parameters: format!("{all}{DIGEST} = '{digest}'\n"), digest, rules }
    }

    /// The command that loads it.
    pub fn command(&self) -> String {
        format!("sh {CONFIGURATION_PATH}/reload.sh {}", self.digest)
    }
}

/// The digest of the configuration in a ConfigMap.
pub fn stored_digest(existing: &ConfigMap) -> Option<&str> {
    let last = existing.data.as_ref()?.get(parameters::FILE)?.lines().next_back()?;
    last.strip_prefix(DIGEST)?.split('\'').nth(1)
}

/// Keeps the parameters and the rules of an `existing` ConfigMap among the manifests of its shard.
pub fn keep_files(shard: &MultiShard, existing: &ConfigMap, manifests: &mut [Manifest]) {
    for key in [parameters::FILE, pg_hba::FILE] {
        let text = existing.data.as_ref().and_then(|data| data.get(key)).cloned();
        parameters::set_script(shard, manifests, key, text.unwrap_or_default());
    }
}

/// The volume for a pod's copy.
pub fn volume() -> Volume {
    volume::memory(VOLUME, None)
}

/// Gives the container of pgctld that volume.
pub fn in_pgctld(mut container: Container) -> Container {
    container.env.get_or_insert_default().push(env("OWN_SETTINGS", PATH));
    container.volume_mounts.get_or_insert_default().push(volume::mount(VOLUME, PATH));
    container
}
