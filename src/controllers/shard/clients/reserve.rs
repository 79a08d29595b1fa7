//! Keeps connections free for poolers, backups and rewinds. PostgreSQL reserves them for all superusers, and so also for
//! the direct clients of `postgres`. A pooler always has an open connection, through which the operator ends such sessions.

use std::time::Duration;

use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::shard::ShardState;

use crate::controllers::child::topology;
use crate::controllers::shard::Context;
use crate::events::EventReason;

const INTERVAL: Duration = Duration::from_secs(15);

/// Frees the reserve of each instance that answers, if that is due.
pub async fn keep_free(shard: &MultiShard, cx: &Context, state: &ShardState) {
    let is_due = state.now.is_due(cx.memory.with(shard, |known| known.clients.reserve_checked), INTERVAL);
    if !is_due || !shard.spec.is_direct() || state.is_paused || state.handovers.is_under_way {
        return;
    }
    cx.memory.with(shard, |known| known.clients.reserve_checked = Some(state.now));
    for (pod, member) in
        state.roles.members.iter().filter(|(_, member)| member.role.is_some() && !member.stopped)
    {
        if let Ok(global) = topology::of_shard(shard, cx).await
            && let Ok(1..) = global.free_reserve(&member.id).await
        {
            let note = format!(
                "Ended sessions of superusers that had taken the reserved connections of pod {pod}. Give the \
                 application a role, or raise max_connections"
            );
            cx.events.warning(shard, EventReason::SessionsEnded, note).await;
        }
    }
}
