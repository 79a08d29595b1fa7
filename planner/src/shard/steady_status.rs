//! Keeps the status of a shard steady while a pooler is too busy to answer.
//!
//! Under load, a pooler may not find out in time if its PostgreSQL works (Multigres v0.1.0). This does not prove a
//! failure, so the status shows the last proven roles for some seconds. All decisions use the current ones.

use std::time::Duration;

use multigres_crds::v1alpha1::Truth;

use super::ShardState;
use crate::Moment;
use crate::roles::Roles;

/// Longest time for which the status shows roles that are no longer proven.
const MAX_DOUBT: Duration = Duration::from_secs(5);

/// The last roles of a shard that prove that it serves writes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Proven {
    roles: Option<Roles>,
    /// Moment since which the proof has been missing.
    doubted: Option<Moment>,
}

impl Proven {
    /// Stores the current roles. Returns the last proven ones if the status should still show them.
    pub(super) fn keep(&mut self, shard: &ShardState) -> Option<Roles> {
        if let Some(last) = self.roles.as_ref().filter(|last| lacks_only_proof(last, shard)) {
            let since = *self.doubted.get_or_insert(shard.now);
            return (shard.now.since(since) < MAX_DOUBT).then(|| last.clone());
        }
        let roles = (shard.roles.serving_writes == Truth::True).then(|| shard.roles.clone());
        *self = Self { roles, doubted: None };
        None
    }
}

/// True if nothing contradicts the last roles, but the pooler of a ready pod does not know the state of its
/// PostgreSQL.
fn lacks_only_proof(last: &Roles, shard: &ShardState) -> bool {
    let (Some(primary), current) = (last.primary.as_deref(), &shard.roles) else { return false };
    let is_unsure =
        |pod: &str| current.members.get(pod).map_or(!current.unseen.is_empty(), |member| member.unsure);
    shard.living(primary).is_some_and(|pod| pod.serving)
        && current.lost_primary.is_none()
        && current.primary.as_deref().is_none_or(|pod| pod == primary)
        // A later promise means that an orchestrator is electing another primary.
        && current.promised <= last.promised
        && (current.serving_writes != Truth::False || is_unsure(primary))
        && shard.pods.iter().any(|pod| pod.serving && !pod.terminating && is_unsure(&pod.name))
}
