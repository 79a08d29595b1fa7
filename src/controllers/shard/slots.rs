//! Tells which logical slots follow the primary, and lets planned handovers wait for their copies. The pods make these
//! themselves (`src/pod/live/slots.sh`).

use std::time::Duration;

use kube::Resource;
use multigres_crds::v1alpha1::{MultiShard, ShardPool};
use multigres_planner::Reason;
use multigres_planner::shard::{Action, Pod, ShardState};
use multigres_webhooks::report::shorten;

use super::Context;
use crate::events::EventReason;

/// Longest time for which a handover waits. A copy is finished only once its consumer has confirmed newer changes.
const PATIENCE: Duration = Duration::from_mins(3);

/// The slots of the primary.
pub struct Slots {
    pub logical: Vec<String>,
    /// Those of which the standbys have a copy.
    pub following: Vec<String>,
    /// Those that could have a copy, but lack one.
    missing: Vec<String>,
}

/// The slots of the primary, and their copies on some of the voters. None until the primary was inspected.
fn compare(
    shard: &MultiShard,
    cx: &Context,
    state: &ShardState,
    counts: impl Fn(&Pod, &ShardPool) -> bool,
) -> Option<Slots> {
    let spec = &shard.spec;
    let is_primary = |pod: &&Pod| state.roles.primary.as_ref() == Some(&pod.name);
    let votes = |pod: &&Pod| {
        spec.place_of(&pod.name).is_some_and(|(pool, _)| pool.slot_failover && counts(pod, pool))
    };
    cx.memory.with(shard, |known| {
        let primary =
            known.inspected.answer(state.pods.iter().find(is_primary)?).filter(|it| it.is_primary)?;
        let is_copied = |slot: &String| {
            let mut standbys = state.pods.iter().filter(|pod| !is_primary(pod)).filter(votes);
            standbys.all(|pod| known.inspected.answer(pod).is_some_and(|it| it.failover_slots.contains(slot)))
        };
        let candidates = primary.failover_slots.iter().filter(|_| spec.has_slot_failover());
        let (following, missing) = candidates.cloned().partition(is_copied);
        Some(Slots { logical: primary.logical_slots.clone(), following, missing })
    })
}

/// The slots for the status.
pub fn of(shard: &MultiShard, cx: &Context, state: &ShardState) -> Option<Slots> {
    compare(shard, cx, state, |_, _| true)
}

/// True if a return to the preferred pools could lose a slot. No slot is worth that.
pub fn prevent_failback(shard: &MultiShard, cx: &Context, state: &ShardState) -> bool {
    shard.spec.has_slot_failover()
        && compare(shard, cx, state, |_, pool| shard.spec.prefers(pool))
            .is_none_or(|it| !it.missing.is_empty())
}

/// The reason for which a planned action waits, if it does.
pub async fn delay(
    shard: &MultiShard,
    cx: &Context,
    state: &ShardState,
    action: Option<&Action>,
) -> Option<(Reason, String)> {
    let Some(Action::HandOver { to, .. }) = action.filter(|_| shard.spec.has_slot_failover()) else {
        cx.memory
            .with(shard, |known| known.awaits_slots.take_if(|since| state.now.since(*since) > 2 * PATIENCE));
        return None;
    };
    let missing = compare(shard, cx, state, |pod, _| pod.name == *to).map(|slots| slots.missing);
    if missing.as_ref().is_some_and(Vec::is_empty) {
        cx.memory.with(shard, |known| known.awaits_slots = None);
        return None;
    }
    let names =
        missing.map_or_else(|| "the slots".to_owned(), |it| shorten(&it.join(", "), 200).into_owned());
    let since = cx.memory.with(shard, |known| *known.awaits_slots.get_or_insert(state.now));
    if state.now.since(since) < PATIENCE {
        let message = format!("the handover waits up to three minutes for pod {to} to copy {names}");
        return Some((Reason::AwaitingSlots, message));
    }
    cx.memory.with(shard, |known| known.awaits_slots = None);
    let note =
        format!("Pod {to} becomes the primary without a copy of {names}; their consumers must start anew");
    cx.events.warning(&shard.object_ref(&()), EventReason::SlotDropped, note).await;
    None
}
