//! Moves a standby that shares its node with another voter, and replaces an instance whose volume is lost with its node.

use super::state::Membership;
use super::{Action, Cause, Password, Pod, Purpose, ShardState, may_go};

/// Proposes a new volume for an instance. The primary has each acknowledged commit, so the lost one has none of its own.
pub(super) fn replacement(shard: &ShardState) -> Option<Action> {
    let is_lost = |pod: &&Pod| {
        shard.lost_volumes.contains(&pod.uid) && !(pod.running || pod.terminating || shard.is_leaving(pod))
    };
    let can_start =
        shard.backups.can_be_copied() && shard.foreign.is_none() && shard.password != Password::Missing;
    // The guards of `Purpose::Recreate` would wait for the lost volume to grow, and for other lost instances to answer.
    let pod =
        shard.pods.iter().filter(is_lost).find(|pod| may_go(shard, &pod.name, Purpose::Free).is_ok())?;
    can_start.then(|| Action::Recreate { pod: pod.name.clone(), uid: pod.uid.clone() })
}

/// Proposes to evict a standby, so that it gets another node. Unlike a rollout, this never lets writes wait.
pub(super) fn relocation(shard: &ShardState) -> Option<Action> {
    let pod = shard.pods.iter().find(|pod| shard.misplaced.as_ref() == Some(&pod.uid))?;
    (!shard.is_window_closed && is_spare(shard, pod)).then(|| Action::end(pod, Cause::Misplaced))
}

/// True for a working standby that can get a new pod now, while no write waits for it.
pub(super) fn is_spare(shard: &ShardState, pod: &Pod) -> bool {
    shard.is_settled()
        && shard.growth.is_none()
        && shard.membership(pod) == Membership::Joined
        && [Purpose::Replace, Purpose::Remove]
            .iter()
            .all(|purpose| may_go(shard, &pod.name, *purpose).is_ok())
}
