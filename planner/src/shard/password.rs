//! Decides when PostgreSQL gets a changed password of the superuser.
//!
//! Poolers without a role of their own read the password only when they start. Until their pods are replaced, they work with their existing
//! connections, and lose the last ones within hours. So the password is changed only while all pods can be replaced.

use std::time::Duration;

use super::{Action, Outdated, Password, Purpose, ShardState, Wait, may_go};
use crate::roles::Role;

/// Proposes the change, or says what it waits for.
pub(super) fn propose(shard: &ShardState) -> Option<Result<Action, Wait>> {
    (shard.password == Password::New).then(|| {
        let changed = after_change(shard);
        changed.pod_names().iter().try_for_each(|pod| may_go(&changed, pod, Purpose::Replace))?;
        Ok(Action::ChangePassword)
    })
}

/// The shard after the change: all pods are outdated, and those that were started with the new password follow.
fn after_change(shard: &ShardState) -> ShardState {
    let mut shard = ShardState { password: Password::Right, ..shard.clone() };
    for pod in &mut shard.pods {
        pod.outdated = Some(Outdated::Template);
        if let Some(member) = shard.roles.members.get_mut(&pod.name).filter(|member| member.locked_out) {
            (pod.ready, pod.serving, pod.ready_for) = (true, true, Duration::MAX);
            (member.role, member.streaming, member.in_cohort) = (Some(Role::Standby), true, true);
        }
    }
    shard
}
