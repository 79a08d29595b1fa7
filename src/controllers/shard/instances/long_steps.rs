//! Reads the long steps of instances from their logs. This runs in the background, because the kubelet of a failed primary
//! must not delay its election.

use std::collections::BTreeSet;
use std::time::Duration;

use k8s_openapi::api::core::v1;
use kube::api::{Api, LogParams};
use multigres_agent::reports::Advance;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::roles::PoolerState;
use multigres_planner::shard::{Pod, ShardState, Work};
use multigres_planner::{Moment, Reason};
use tokio::time::timeout;

use super::ends;
use crate::controllers::child::topology;
use crate::controllers::child::upgrade;
use crate::controllers::shard::Context;
use crate::events::EventReason;
use crate::status::space::Usage;
use crate::status::work;

/// Shortest time between two readings of a pod.
const INTERVAL: Duration = Duration::from_secs(3);
/// Longest wait for a log.
const BOUND: Duration = Duration::from_secs(5);

/// The findings in the log of a pod.
#[derive(Default)]
pub struct Log {
    /// Moment at which the last reading ended. None while one runs.
    at: Option<Moment>,
    step: Option<Advance>,
    is_read: bool,
    /// True once an Event has said why the instance cannot be rewound.
    is_explained: bool,
}

/// The uids of the pods that may be in a long step of which the planner has not heard yet.
pub fn unread_logs(shard: &MultiShard, cx: &Context, state: &ShardState) -> BTreeSet<String> {
    let uids = absent(state).map(|(pod, _)| pod.uid.clone());
    cx.memory.with(shard, |known| {
        uids.filter(|uid| !known.instances.logs.get(uid).is_some_and(|log| log.is_read)).collect()
    })
}

/// The instances that run, but do not follow.
fn absent(state: &ShardState) -> impl Iterator<Item = (&Pod, &PoolerState)> {
    let members = state.pods.iter().filter_map(|pod| Some((pod, state.roles.members.get(&pod.name)?)));
    members
        .filter(|(pod, member)| (pod.running || pod.terminating) && !(pod.serving && member.is_up_to_date()))
}

/// Begins the readings that are due. Returns the reason and the message for the steps that make progress.
pub fn follow(shard: &MultiShard, cx: &Context, state: &ShardState) -> Option<(Reason, String)> {
    let (mut due, mut steps) = (Vec::new(), Vec::new());
    cx.memory.with(shard, |known| {
        let mut before = std::mem::take(&mut known.instances.logs);
        for (pod, member) in absent(state) {
            // Most instances follow again before the first reading.
            let mut reading =
                before.remove(&pod.uid).unwrap_or(Log { at: Some(state.now), ..Log::default() });
            if reading.at.take_if(|at| state.now.since(*at) >= INTERVAL).is_some() {
                due.push((pod.clone(), member.clone()));
            }
            let step = reading.step.as_ref().filter(|_| known.planner.is_working(&pod.uid, state.now));
            steps.extend(step.map(|step| work::of_pod(step, &pod.name)));
            known.instances.logs.insert(pod.uid.clone(), reading);
        }
    });
    for (pod, member) in due {
        cx.memory.tasks.spawn(read(shard.clone(), cx.clone(), pod, member));
    }
    (!steps.is_empty()).then(|| (Reason::Recovering, steps.join("; ")))
}

async fn read(shard: MultiShard, cx: Context, pod: Pod, member: PoolerState) {
    let log = log(&shard, &cx, &pod.name).await;
    let (step, failure) = (log.as_deref().and_then(work::step), log.as_deref().and_then(work::unrewindable));
    if let Some(end) = log.as_deref().and_then(work::end) {
        ends::note(&shard, &cx, &pod.name, end).await;
    }
    let recovers = step.is_none() && member.stopped && refuses_logins(&shard, &cx, &member).await;
    let news = cx.memory.with(&shard, |known| {
        let (reading, now) = (known.instances.logs.get_mut(&pod.uid)?, cx.clock.moment());
        let work = match &step {
            Some(step) => Work::Measured { step: step.began, mark: step.advanced },
            None if recovers || (log.is_none() && reading.step.is_some() && !pod.terminating) => {
                Work::Unmeasured
            }
            None => Work::Idle,
        };
        known.planner.note_work(&pod.uid, work, now);
        if let Some(usage) = log.as_deref().and_then(work::space).and_then(Usage::of) {
            known.volumes.note_use(&pod.name, usage.size, usage.used, now);
        }
        (reading.at, reading.is_read) = (Some(now), true);
        if log.is_some() {
            reading.step = step;
        }
        let failure = failure?;
        // The permission to replace the data reaches a pod through the ConfigMap.
        if !upgrade::is_held(&shard) {
            known.planner.note_unrewindable(&pod.name, now);
        }
        (!std::mem::replace(&mut reading.is_explained, true)).then_some(failure)
    });
    if let Some(why) = news {
        tell_failure(&shard, &cx, &pod.name, &why).await;
    }
}

async fn refuses_logins(shard: &MultiShard, cx: &Context, member: &PoolerState) -> bool {
    let Ok(global) = topology::of_shard(shard, cx).await else { return false };
    global.refuses_logins(&member.id).await
}

/// Reports that a call for a rewind has failed. Nothing is reported if only the call has timed out, and the rewind goes on.
pub async fn explain_rewind(shard: &MultiShard, cx: &Context, pod: &str, error: String) {
    let log = log(shard, cx, pod).await.unwrap_or_default();
    let own = work::error_of_rewind(&log);
    if own.is_some() || work::step(&log).is_none() {
        tell_failure(shard, cx, pod, &own.unwrap_or(error)).await;
    }
}

async fn tell_failure(shard: &MultiShard, cx: &Context, pod: &str, why: &str) {
    let note = format!("Pod {pod} does not follow the primary and could not be rewound: {why}");
    cx.events.warning(shard, EventReason::RewindFailed, note).await;
}

/// The newest lines of PostgreSQL's container. Refused clients may add many.
async fn log(shard: &MultiShard, cx: &Context, pod: &str) -> Option<String> {
    let recent = LogParams {
        container: Some("pgctld".to_owned()),
        since_seconds: Some(20),
        tail_lines: Some(10_000),
        limit_bytes: Some(4 << 20),
        ..LogParams::default()
    };
    let api: Api<v1::Pod> = Api::namespaced(cx.client.clone(), shard.namespace_str());
    timeout(BOUND, api.logs(pod, &recent)).await.ok()?.ok()
}
