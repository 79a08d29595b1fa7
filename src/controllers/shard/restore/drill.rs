//! Drills: a Job restores the newest backup of a shard, starts PostgreSQL on it, reads all data, and deletes the
//! copy.

use std::mem;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use multigres_crds::kind::StoredObject;
use multigres_crds::schedule::Schedule;
use multigres_crds::v1alpha1::{DrillResult, DrillStatus, MultiShard, condition};
use multigres_planner::Reason;
use multigres_planner::upkeep::JobRun;
use multigres_planner::upkeep::drill::{DrillStep, answers, is_stuck, step};

use super::job_message;
use crate::build::{Manifest, restore};
use crate::controllers::child::wanted::{Wanted, missing};
use crate::controllers::child::{pods, upgrade};
use crate::controllers::shard::Context;
use crate::events::EventReason;
use crate::observe::{ObjectKey, Observed};
use crate::status::Trouble;
use crate::status::backups::BACKED_UP;

/// Returns the missing objects of a drill that is due, and reports a drill that has ended.
pub async fn plan(shard: &MultiShard, cx: &Context, wanted: &mut Wanted) -> Vec<Manifest> {
    let schedule = shard.spec.backup.drill.as_ref().and_then(|drill| Schedule::try_from(drill).ok());
    let requested = shard.spec.drill_at.as_ref().map(|time| time.0);
    let is_wanted = shard.is_initialized() && (schedule.is_some() || requested.is_some());
    let Some(made) = shard.creation_timestamp().filter(|_| is_wanted) else { return Vec::new() };
    let namespace = shard.namespace_str();
    let key = ObjectKey::new("Job", namespace, &shard.spec.names().drill());
    let volume = ObjectKey::new("PersistentVolumeClaim", namespace, &key.name);
    let job = cx.objects.get(&key);
    let run = job.as_ref().map(|job| job.job.as_deref().copied().unwrap_or_default());
    let last = self::last(shard, cx);
    let requested = requested.filter(|at| !last.as_ref().is_some_and(|drill| answers(drill, *at)));
    let last = last.map(|drill| drill.time.0);
    // If the first drill could not start, it stays due, also after a restart of the operator.
    let last = last.or_else(|| (refusal(shard, cx).is_some() || has_failed(shard)).then_some(made.0));
    let step = step(schedule.as_ref(), requested, last, made.0, run, cx.clock.now().0);
    if step != DrillStep::Remove {
        wanted.kept.push(key.clone());
    }
    match step {
        // Today's Job needs today's ConfigMap.
        DrillStep::Begin if upgrade::is_held(shard) => {}
        DrillStep::Begin | DrillStep::Await => {
            wanted.kept.push(volume.clone());
            return missing(
                restore::drill(shard, &cx.environment),
                step == DrillStep::Await,
                cx.objects.get(&volume).as_ref(),
            );
        }
        DrillStep::Publish(run) => publish(shard, cx, &key, run).await,
        DrillStep::Rest | DrillStep::Remove => {}
    }
    Vec::new()
}

/// The last drill of a shard, from this process or from its status. Their times are not compared, because the clock may
/// have been ahead.
pub fn last(shard: &MultiShard, cx: &Context) -> Option<DrillStatus> {
    let recorded = || shard.status.as_ref()?.backup.as_ref()?.last_drill.clone();
    cx.memory.with(shard, |known| known.restore.drill.clone()).or_else(recorded)
}

/// The reason why the API server refuses the objects of a drill that is due.
pub fn refusal(shard: &MultiShard, cx: &Context) -> Option<String> {
    cx.memory.with(shard, |known| known.restore.drill_refusal.clone())
}

/// True if the status says that a drill has failed or could not start.
fn has_failed(shard: &MultiShard) -> bool {
    let status = shard.status.as_ref();
    let backed_up = status.and_then(|status| condition(&status.conditions, BACKED_UP));
    backed_up.is_some_and(|said| said.reason == Reason::DrillFailed.as_str())
}

/// Remembers the problem if the API server refuses the objects of a drill, and publishes an Event the first time.
/// `troubles` are the problems of the last attempt to create them, if any were due. Temporary problems are ignored.
pub async fn note_attempt(shard: &MultiShard, cx: &Context, troubles: &[Trouble]) {
    let obstacle = obstacle_of_request(shard, cx).await;
    let refusal = troubles
        .iter()
        .find(|trouble| trouble.lasting)
        .or(obstacle.as_ref())
        .map(|trouble| trouble.message.clone());
    if refusal.is_none() && !troubles.is_empty() {
        return;
    }
    let is_news = cx
        .memory
        .with(shard, |known| mem::replace(&mut known.restore.drill_refusal, refusal.clone()).is_none());
    if let Some(why) = refusal.filter(|_| is_news) {
        let note = format!("A restore test is due but cannot start: {why}");
        cx.events.warning(shard, EventReason::DrillFailed, note).await;
    }
}

/// The reason why the pod of a drill without a schedule does not start. With a schedule, it counts as [`stuck`] in time.
async fn obstacle_of_request(shard: &MultiShard, cx: &Context) -> Option<Trouble> {
    let key = ObjectKey::new("Job", shard.namespace_str(), &shard.spec.names().drill());
    let is_open = |job: &Observed| job.job.as_ref().is_some_and(|run| run.ended.is_none());
    let job = cx.objects.get(&key).filter(|job| shard.spec.backup.drill.is_none() && is_open(job))?;
    pods::obstacle_of_job(cx, key, job).await
}

/// The start of a drill that does not end. Its pod may be waiting for a node or a volume.
pub fn stuck(shard: &MultiShard, cx: &Context) -> Option<Timestamp> {
    let schedule = Schedule::try_from(shard.spec.backup.drill.as_ref()?).ok()?;
    let name = shard.spec.names().drill();
    let job = cx.objects.get(&ObjectKey::new("Job", shard.namespace_str(), &name))?;
    is_stuck(&schedule, job.job.as_deref().copied()?, cx.clock.now().0)
}

/// Stores the result of a drill, and publishes an Event.
async fn publish(shard: &MultiShard, cx: &Context, key: &ObjectKey, run: JobRun) {
    let Some((ended, passed)) = run.ended else { return };
    let took = run.began.map_or_default(|began| ended.duration_since(began).as_secs());
    let message = if passed { None } else { job_message::read(cx, &key.namespace, &key.name).await };
    let drill = DrillStatus {
        time: Time(ended),
        result: if passed { DrillResult::Passed } else { DrillResult::Failed },
        seconds: i32::try_from(took).unwrap_or(i32::MAX),
        message,
    };
    match &drill.message {
        _ if passed => {
            let note = format!("The newest backup was restored and verified in {took} s");
            cx.events.normal(shard, EventReason::DrillPassed, note).await;
        }
        message => {
            let why = message.as_deref().unwrap_or("the pods of its Job have the reason in their logs");
            let note = format!("The newest backup could not be restored: {why}");
            cx.events.warning(shard, EventReason::DrillFailed, note).await;
        }
    }
    cx.memory.with(shard, |known| known.restore.drill = Some(drill));
}
