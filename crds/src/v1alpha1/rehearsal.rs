//! Rehearsals: a new image of PostgreSQL is tried on a restored backup before an instance gets it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{LocalObjectReference, MultiShard, MultigresCluster, ShardPool, Truth};
use crate::parameter;

/// A new image of PostgreSQL, with the settings that arrive together with it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Rehearsal {
    /// The image of PostgreSQL.
    #[schemars(length(min = 1, max = 512))]
    pub image: String,
    /// Image whose pgctld and pgBackRest run in it. Absent if it has its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub pgctld_image: Option<String>,
    /// Secrets for pulling these images.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub image_pull_secrets: Vec<LocalObjectReference>,
    /// The parameter `shared_preload_libraries`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub shared_preload_libraries: String,
    /// The parameter `session_preload_libraries`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub session_preload_libraries: String,
}

/// The state of a rehearsal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RehearsalStatus {
    /// The entry of `spec.pods.rehearsals`.
    pub of: Rehearsal,
    /// `True` is final. `False` if it has failed, or cannot go on without a person. `Unknown` while it waits or runs.
    pub passed: Truth,
    /// Its progress, the reason for its failure, or the digest of the image that has passed.
    pub message: String,
}

impl MultigresCluster {
    /// True if new images of PostgreSQL are tried first.
    pub fn rehearses(&self) -> bool {
        self.spec.changes.as_ref().is_some_and(|changes| changes.rehearse == Some(true))
    }

    /// The rehearsals that a shard must pass before it gets the wanted spec: one for each image that is new to a pool.
    pub fn rehearsals(&self, running: &[MultiShard], wanted: &MultiShard) -> Vec<Rehearsal> {
        let running = running.iter().find(|running| running.metadata.name == wanted.metadata.name);
        let wanted = &wanted.spec;
        // A manifest has no status.
        let may_have_data = self.status.as_ref().is_none_or(|status| {
            status.databases.get(&wanted.database).is_some_and(|it| it.initialized != Truth::False)
        });
        let Some(running) = running.filter(|it| self.rehearses() && may_have_data && it.spec.can_serve())
        else {
            return Vec::new();
        };
        let is_new = |pool: &&ShardPool| {
            let (pools, image) = (&running.spec.pools, &pool.postgres.image);
            match pools.iter().find(|other| other.name == pool.name) {
                Some(same) => same.postgres.image != *image,
                None => pools.iter().all(|other| other.postgres.image != *image),
            }
        };
        let value = |name| parameter::find(&wanted.parameters, name).map(|(_, value)| value.clone());
        let mut all = Vec::new();
        for pool in wanted.pools.iter().filter(is_new) {
            let one = Rehearsal {
                image: pool.postgres.image.clone(),
                pgctld_image: pool.pgctld_image.clone(),
                image_pull_secrets: wanted.pods.image_pull_secrets.clone(),
                shared_preload_libraries: value("shared_preload_libraries").unwrap_or_default(),
                session_preload_libraries: value("session_preload_libraries").unwrap_or_default(),
            };
            if !all.contains(&one) {
                all.push(one);
            }
        }
        all
    }
}

impl MultiShard {
    /// The recorded state of a rehearsal.
    pub fn rehearsal_status(&self, rehearsal: &Rehearsal) -> Option<&RehearsalStatus> {
        self.status.as_ref()?.rehearsals.iter().find(|status| status.of == *rehearsal)
    }

    /// True until the status says that this rehearsal has passed, or that there is no data that an image could harm.
    pub fn awaits(&self, rehearsal: &Rehearsal) -> bool {
        self.status.as_ref().is_none_or(|status| status.initialized != Truth::False)
            && self.rehearsal_status(rehearsal).is_none_or(|status| status.passed != Truth::True)
    }

    /// The rehearsal of the spec whose turn it is.
    pub fn next_rehearsal(&self) -> Option<&Rehearsal> {
        self.spec.pods.rehearsals.iter().find(|rehearsal| self.awaits(rehearsal))
    }
}
