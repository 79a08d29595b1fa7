//! The configuration that running instances reload.
//!
//! A kubelet updates the files of a ConfigMap within a minute or so, on all instances at once, and poolers reload for reasons
//! of their own. So each pod has a copy in memory, which the operator replaces through the agent.

use k8s_openapi::api::core::v1::{ConfigMap, Container, Volume};
pub use multigres_agent::calls::Configuration;
use multigres_crds::v1alpha1::MultiShardSpec;

use super::{parameters, pg_hba};
use crate::build::digest::digest;
use crate::build::volume;

const VOLUME: &str = "settings";
const PATH: &str = "/run/settings";
/// The parameter with the digest.
const DIGEST: &str = "multigres_operator.configuration";

/// The configuration that the spec of a shard asks for.
pub fn wanted(shard: &MultiShardSpec) -> Configuration {
    let (all, rules) = (parameters::all(shard), pg_hba::file(shard).unwrap_or_default());
    let digest =
        format!("{}/{}", digest(&parameters::read_at_start(shard)), digest(&format!("{all}\n{rules}")));
    Configuration { parameters: format!("{all}{DIGEST} = '{digest}'\n"), digest, rules }
}

/// The configuration in a ConfigMap.
pub fn stored(existing: ConfigMap) -> Option<Configuration> {
    let mut files = existing.data?;
    let parameters = files.remove(parameters::FILE)?;
    let digest = parameters.lines().next_back()?.strip_prefix(DIGEST)?.split('\'').nth(1)?.to_owned();
    Some(Configuration { digest, parameters, rules: files.remove(pg_hba::FILE).unwrap_or_default() })
}

/// The files of a configuration for the ConfigMap.
pub fn files(configuration: Configuration) -> [(&'static str, String); 2] {
    [(parameters::FILE, configuration.parameters), (pg_hba::FILE, configuration.rules)]
}

/// The volume for a pod's copy.
pub fn volume() -> Volume {
    volume::memory(VOLUME, None)
}

/// Gives the container of pgctld that volume.
pub fn in_pgctld(mut container: Container) -> Container {
    container.volume_mounts.get_or_insert_default().push(volume::mount(VOLUME, PATH));
    container
}
