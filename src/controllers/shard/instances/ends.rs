//! Says why PostgreSQL has ended or does not start. The agent tells that in its log and in a file, and the kubelet in the pod.

use std::collections::BTreeSet;
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use multigres_agent::reports::{Cause, End};
use multigres_crds::v1alpha1::{MultiShard, POSTGRES_CRASHED};
use multigres_planner::roles::PoolerState;
use multigres_planner::shard::ShardState;
use multigres_planner::{Moment, Reason};

use crate::controllers::shard::Context;
use crate::events::EventReason;
use crate::observe::{ObjectKey, Observed};
use crate::status::{ConditionState, Trouble};

/// The time for which an end explains why an instance is absent. A start that fails is repeated within seconds.
const RECENT: Duration = Duration::from_mins(1);
/// Seconds for which the status names an end.
const REMEMBERED: i64 = 3600;

/// The last end in a pod.
pub struct Known {
    end: End,
    seen: Moment,
    /// True once the instance has come back.
    is_over: bool,
}

impl Known {
    /// True if it explains why the instance is absent now.
    fn is_current(&self, now: Moment) -> bool {
        !self.is_over && now.since(self.seen) < RECENT
    }
}

/// Notes an end. One with a new cause gets an Event.
pub async fn note(shard: &MultiShard, cx: &Context, pod: &str, end: End) {
    let (age, seen) = (cx.clock.now().0.as_second() - end.at, cx.clock.moment());
    let (_, note) = explain(pod, &end.cause);
    let is_news = cx.memory.with(shard, |known| {
        let last = known.instances.ends.get(pod);
        if age >= REMEMBERED || last.is_some_and(|last| !supersedes(&end, &last.end)) {
            return false;
        }
        let is_repeated =
            last.is_some_and(|last| last.end.cause == end.cause && seen.since(last.seen) < RECENT);
        known.instances.ends.insert(pod.to_owned(), Known { end, seen, is_over: false });
        // A former process has told the older ones.
        !is_repeated && age.unsigned_abs() < RECENT.as_secs()
    });
    if is_news {
        cx.events.warning(shard, EventReason::PostgresFailed, note).await;
    }
}

/// The agent of a new container knows nothing of the kill that has ended the former one.
fn supersedes(end: &End, last: &End) -> bool {
    let is_near = end.at.abs_diff(last.at) < RECENT.as_secs();
    match (&end.cause, &last.cause) {
        (Cause::Unknown, Cause::Memory) if is_near => false,
        (Cause::Memory, Cause::Unknown) if is_near => true,
        _ => end.at > last.at,
    }
}

/// Notes the kills that the kubelets report. Returns the pods whose servers fail for a cause that a new pod would meet again.
pub async fn observe(shard: &MultiShard, cx: &Context, pods: &[(ObjectKey, Observed)]) -> BTreeSet<String> {
    for (key, pod) in pods {
        if let Some(at) = pod.instance.as_ref().and_then(|it| it.killed_for_memory) {
            note(shard, cx, &key.name, End { at: at.as_second(), cause: Cause::Memory }).await;
        }
    }
    let (time, now) = (cx.clock.now().0.as_second(), cx.clock.moment());
    cx.memory.with(shard, |known| {
        known.instances.ends.retain(|_, it| time - it.end.at < REMEMBERED);
        let lasts =
            |it: &Known| matches!(it.end.cause, Cause::Message { lasts: true, .. }) && it.is_current(now);
        known.instances.ends.iter().filter(|(_, it)| lasts(it)).map(|(pod, _)| pod.clone()).collect()
    })
}

/// The problem of an instance that has not come back since its last end, and the condition about the newest end.
pub fn report(
    shard: &MultiShard,
    cx: &Context,
    state: &ShardState,
) -> (Option<Trouble>, Option<ConditionState>) {
    cx.memory.with(shard, |known| {
        for (name, it) in &mut known.instances.ends {
            it.is_over |= state.roles.members.get(name).is_some_and(PoolerState::is_up_to_date)
                && state.living(name).is_some_and(|pod| pod.serving);
        }
        let is_down = |(name, it): &(&String, &Known)| {
            it.is_current(state.now)
                && state.living(name).is_some_and(|pod| !known.planner.is_working(&pod.uid, state.now))
        };
        let ends = &known.instances.ends;
        if let Some((pod, down)) = ends.iter().find(is_down) {
            // A time would change the status at each attempt.
            let (reason, message) = explain(pod, &down.end.cause);
            return (
                Some(Trouble::passing(reason, &message)),
                Some(ConditionState::new(POSTGRES_CRASHED, true, reason, message)),
            );
        }
        let notice = ends.iter().max_by_key(|(_, it)| it.end.at).and_then(|(pod, Known { end, .. })| {
            let ((reason, message), at) = (explain(pod, &end.cause), Timestamp::from_second(end.at).ok()?);
            Some(ConditionState::new(POSTGRES_CRASHED, true, reason, format!("At {at}, {message}")))
        });
        (None, notice)
    })
}

fn explain(pod: &str, cause: &Cause) -> (Reason, String) {
    let log = "See its log: kubectl multigres logs CLUSTER --component postgresql";
    match cause {
        Cause::Memory => {
            let advice = "Raise the memory in resources, or lower work_mem or the number of sessions.";
            (
                Reason::OutOfMemory,
                format!(
                    "PostgreSQL in pod {pod} was killed, because its container ran out of memory. {advice}"
                ),
            )
        }
        Cause::Message { text, hint, .. } => {
            let (text, advice) = (text.trim_end_matches('.'), hint.as_deref().unwrap_or(log));
            (Reason::PostgresFailed, format!("PostgreSQL in pod {pod} has failed: {text}. {advice}"))
        }
        Cause::Unknown => {
            (Reason::PostgresFailed, format!("PostgreSQL in pod {pod} has ended without a message. {log}"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kill_for_memory_is_not_hidden_by_the_start_after_it() {
        let end = |at, cause| End { at, cause };
        for (next, last, expected) in [
            (end(9, Cause::Unknown), end(1, Cause::Memory), false),
            (end(1, Cause::Memory), end(9, Cause::Unknown), true),
            (end(99, Cause::Unknown), end(1, Cause::Memory), true),
            (end(1, Cause::Memory), end(99, Cause::Unknown), false),
            (end(1, Cause::Memory), end(1, Cause::Memory), false),
        ] {
            assert_eq!(supersedes(&next, &last), expected, "{next:?} after {last:?}");
        }
    }
}
