//! Conditions of a shard that need a person, although they stop no reconciliation.

use multigres_crds::v1alpha1::{MultiShard, PASSWORD_IS_HASH, VERSION_MISMATCH};
use multigres_planner::Reason;
use multigres_planner::shard::ShardState;
use multigres_webhooks::report::quote;

use crate::components::Roles;
use crate::controllers::child::startup_secrets;
use crate::controllers::shard::Context;
use crate::status::ConditionState;

/// All conditions that apply.
pub async fn conditions(shard: &MultiShard, cx: &Context, state: &ShardState) -> Vec<ConditionState> {
    let hashed = cx.memory.with(shard, |known| known.logins.role_with_hash().map(hashed_password));
    let certificate = startup_secrets::expiring_certificate(shard, cx).await;
    [other_version(&state.roles), hashed, certificate].into_iter().flatten().collect()
}

fn other_version(roles: &Roles) -> Option<ConditionState> {
    let (pod, _) = roles.members.iter().find(|(_, member)| member.is_of_other_version)?;
    let message =
        format!("The pooler of pod {pod} is of a later version of Multigres. Use an image of v0.1.");
    Some(ConditionState::new(VERSION_MISMATCH, true, Reason::VersionMismatch, message))
}

fn hashed_password(role: &str) -> ConditionState {
    let message = format!(
        "The Secret of role {} has the hash of a password, which is hashed again. Write the password itself into it.",
        quote(role)
    );
    ConditionState::new(PASSWORD_IS_HASH, true, Reason::PasswordIsHash, message)
}

#[cfg(test)]
mod tests {
    use multigres_planner::roles::PoolerState;

    use super::*;

    #[test]
    fn a_pooler_of_another_version_is_named() {
        let member = |pod: &str, is_of_other_version| {
            (pod.to_owned(), PoolerState { is_of_other_version, ..PoolerState::default() })
        };
        let roles = |other| Roles {
            members: [member("a-0", false), member("a-1", other)].into(),
            ..Roles::default()
        };
        assert_eq!(other_version(&roles(false)), None);
        assert!(other_version(&roles(true)).unwrap().message.contains("pod a-1 "));
    }
}
