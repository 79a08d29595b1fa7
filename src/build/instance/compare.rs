//! Keeps the instances of a shard from serving data that is older than its archive, or not the requested one.

use kube::ResourceExt;
use multigres_crds::names;
use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec};
use multigres_planner::logins::IS_NEW_COPY;
use multigres_planner::shell;

use super::parameters::set_script;
use super::pooler::pooler_host;
use crate::build::{Environment, Manifest, restore};

/// Key of the script in the ConfigMap, where `copy_data.sh` looks for it.
pub const FILE: &str = "compare.sh";
const SCRIPT: &str = include_str!("../../pod/live/compare.sh");

/// The script and its key.
pub fn file(shard: &MultiShardSpec, namespace: &str, env: &Environment) -> (&'static str, String) {
    let voters = shard.voting_pools().flat_map(|pool| {
        let set = shard.names().pool(&pool.name);
        (0..pool.replicas).map(move |ordinal| pooler_host(&names::instance(&set, ordinal), namespace, env))
    });
    let to_catch_up = if shard.backup.restores_existing() { "" } else { "backup.ifExists: Restore" };
    let variables = [
        ("PEERS", voters.collect::<Vec<_>>().join(" ")),
        ("DATABASE", shard.database.clone()),
        ("IS_NEW_COPY", IS_NEW_COPY.to_owned()),
        ("TO_CATCH_UP", to_catch_up.to_owned()),
        ("REQUEST", shard.restore_from.as_deref().map_or_default(restore::request)),
    ];
    let lines = variables.map(|(name, value)| format!("{name}={}\n", shell::quote(&value)));
    (FILE, lines.concat() + SCRIPT)
}

/// Tells the script how many bytes of WAL the data of these pods has, unless it was rolled back.
pub fn name_reached(
    shard: &MultiShard,
    reached: &[(String, u64)],
    env: &Environment,
    manifests: &mut [Manifest],
) {
    if !reached.is_empty() {
        let (name, script) = file(&shard.spec, &shard.namespace().unwrap_or_default(), env);
        let words: Vec<_> = reached.iter().map(|(pod, bytes)| format!("{pod}={bytes}")).collect();
        set_script(shard, manifests, name, format!("REACHED='{}'\n{script}", words.join(" ")));
    }
}
