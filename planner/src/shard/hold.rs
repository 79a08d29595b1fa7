//! Holds back the chosen action while the consensus is lost, a log is unread, or a successor lacks slots.

use std::time::Duration;

use super::{Action, MissingSlots, Pod, ShardState, Wait};
use crate::Moment;

/// Longest time for which a handover waits for slots. A copy is finished only once its consumer has confirmed newer changes.
const PATIENCE: Duration = Duration::from_mins(3);

/// The slots that a planned handover would leave behind. An urgent one waits for no slot.
pub(super) fn slots_left_by(action: &Action, shard: &ShardState) -> Option<MissingSlots> {
    let Action::HandOver { to, .. } = action else { return None };
    let names = shard.missing_slots.get(to).cloned().unwrap_or_default();
    (action.is_planned() && (shard.are_slots_unknown || !names.is_empty()))
        .then(|| MissingSlots { pod: to.clone(), names })
}

/// True if a return to the preferred pools could lose a slot. Such a return is never worth a slot.
pub(super) fn slots_prevent_failback(shard: &ShardState) -> bool {
    let lacks = |pod: &Pod| shard.missing_slots.get(&pod.name).is_some_and(|names| !names.is_empty());
    let mut preferred = shard.pools.iter().filter(|pool| pool.is_preferred);
    shard.are_slots_unknown || preferred.any(|pool| shard.pods_of(pool).any(lacks))
}

/// The reason to hold an action back. `awaits_slots` is the moment since which a handover has waited for slots.
pub(super) fn of(
    action: Option<&Action>,
    shard: &ShardState,
    awaits_slots: &mut Option<Moment>,
) -> Option<Wait> {
    let now = shard.now;
    // A handover keeps the time that it has waited through a short interruption, but not through a long one.
    if shard.is_consensus_lost || !matches!(action, Some(Action::HandOver { .. })) {
        awaits_slots.take_if(|since| now.since(*since) > 2 * PATIENCE);
    }
    let action = action?;
    match action {
        _ if shard.is_consensus_lost => Some(Wait::Consensus),
        _ if !action.is_planned() => None,
        Action::End { pod, uid, .. } => shard.unread_logs.contains(uid).then(|| Wait::UnreadLog(pod.clone())),
        Action::HandOver { .. } => {
            let since = awaits_slots.take().unwrap_or(now);
            let missing = slots_left_by(action, shard).filter(|_| now.since(since) < PATIENCE)?;
            *awaits_slots = Some(since);
            Some(Wait::Slots(missing))
        }
        _ => None,
    }
}
