//! Rehearsals: a drill with a new image of PostgreSQL, for which the cluster holds that image back.
//!
//! Only the status remembers a success. A failure lasts as long as its Job, so deleting the Job repeats the rehearsal.

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, Rehearsal, RehearsalStatus, Truth};

use super::{Attempt, job_message};
use crate::build::restore::{self, REHEARSAL};
use crate::controllers::child::objects::apply;
use crate::controllers::child::wanted::{Wanted, missing};
use crate::controllers::child::{pods, topology};
use crate::controllers::shard::Context;
use crate::events::EventReason;
use crate::observe::{ObjectKey, Observed};
use crate::status::Trouble;

/// Ends the segment of WAL that has the last commits, and returns its name.
const SWITCH: &str = "select pg_catalog.pg_walfile_name(pg_catalog.pg_switch_wal() operator(pg_catalog.-) 1::pg_catalog.numeric)";
const RUNS: &str = "its Job restores a backup and checks it";

/// The state about the current rehearsal of a shard.
#[derive(Default)]
pub struct Memory {
    /// The label of the Job that is to be created, and the segment that must be archived first.
    segment: Option<(String, String)>,
    /// The uid of the Job that has ended, and its result.
    ended: Option<(String, Outcome)>,
}

/// The result of a rehearsal, and its message for the status.
type Outcome = (Truth, String);

/// Keeps the Job of the current rehearsal, and its volume until it has ended.
pub fn keep(shard: &MultiShard, cx: &Context, wanted: &mut Wanted) {
    let Some(label) = shard.next_rehearsal().map(restore::rehearsal_label) else { return };
    let Attempt { job, claim, run, volume } = Attempt::observe(shard, cx, &shard.spec.names().rehearsal());
    let is_current = |object: &Observed| object.has_label(REHEARSAL, &label);
    if run.as_ref().is_none_or(is_current) {
        wanted.kept.push(job);
    }
    if volume.as_ref().is_none_or(is_current) && run.as_ref().and_then(has_passed).is_none() {
        wanted.kept.push(claim);
    }
}

/// None until a Job has ended.
fn has_passed(job: &Observed) -> Option<bool> {
    Some(job.job.as_ref()?.ended?.1)
}

/// Takes the next step, and returns the rehearsals for the status.
pub async fn advance(shard: &MultiShard, cx: &Context) -> Vec<RehearsalStatus> {
    let mut current = None;
    if let Some(of) = shard.next_rehearsal().filter(|_| !shard.spec.paused) {
        let (passed, message) = step(shard, cx, of).await;
        current = Some(RehearsalStatus { of: of.clone(), passed, message });
    } else {
        cx.memory.with(shard, |known| known.restore.rehearsal = Memory::default());
    }
    let status = |of: &Rehearsal| {
        current.as_ref().filter(|current| current.of == *of).or_else(|| shard.rehearsal_status(of)).cloned()
    };
    shard.spec.pods.rehearsals.iter().filter_map(status).collect()
}

async fn step(shard: &MultiShard, cx: &Context, of: &Rehearsal) -> Outcome {
    let Attempt { job, run, volume, .. } = Attempt::observe(shard, cx, &shard.spec.names().rehearsal());
    let label = restore::rehearsal_label(of);
    let is_leftover = |object: &Observed| object.deleting || !object.has_label(REHEARSAL, &label);
    if let Some(run) = run.as_ref().filter(|run| !is_leftover(run)) {
        cx.memory.with(shard, |known| known.restore.rehearsal.segment = None);
        if let Some(passed) = has_passed(run) {
            return ended(shard, cx, of, (&job, run), passed).await;
        }
    }
    // The volume of another image has the marks of its checks.
    if run.iter().chain(&volume).any(is_leftover) {
        return (Truth::Unknown, "the objects of an earlier rehearsal are being deleted".to_owned());
    }
    if run.is_none()
        && let Err(why) = archive(shard, cx, &label).await
    {
        return (Truth::Unknown, why);
    }
    let objects = missing(restore::rehearsal(shard, of, &cx.environment), run.is_some(), volume.as_ref());
    let mut trouble = apply(shard, cx, &objects).await.troubles.into_iter().next();
    if let Some(run) = run.filter(|_| trouble.is_none()) {
        trouble = pods::obstacle_of_job(cx, job, run).await;
    }
    match trouble {
        Some(Trouble { lasting: true, message, .. }) => (Truth::False, message),
        Some(Trouble { message, .. }) => (Truth::Unknown, message),
        None => (Truth::Unknown, RUNS.to_owned()),
    }
}

/// Brings all commits into the archive, because the last of them may have created an extension or an index. The error
/// says what the rehearsal waits for.
async fn archive(shard: &MultiShard, cx: &Context, label: &str) -> Result<(), String> {
    // Fake nodes have neither backups nor WAL.
    if cx.components.is_absent() {
        return Ok(());
    }
    let backups = shard.status.as_ref().and_then(|status| status.backup.as_ref());
    if backups.is_none_or(|backups| backups.earliest_recoverable.is_none()) {
        return Err(
            "it waits for a backup whose WAL reaches the present; see the condition BackedUp".to_owned()
        );
    }
    let ask = async |query: String| {
        let answer = topology::execute(shard, cx, query).await;
        answer.map_err(|trouble| format!("it waits for the primary: {}", trouble.message))
    };
    let known = cx.memory.with(shard, |known| known.restore.rehearsal.segment.clone());
    let segment = match known.filter(|(of, _)| of == label) {
        Some((_, segment)) => Some(segment),
        None => ask(SWITCH.to_owned()).await?.filter(|name| name.chars().all(|c| c.is_ascii_hexdigit())),
    };
    let segment = segment.ok_or("it waits for the primary")?;
    let unarchived = format!(
        "select pg_catalog.count(*) from pg_catalog.pg_ls_archive_statusdir() \
         where name operator(pg_catalog.=) '{segment}.ready'"
    );
    let waits = format!("it waits until the primary has archived WAL segment {segment}");
    cx.memory.with(shard, |known| known.restore.rehearsal.segment = Some((label.to_owned(), segment)));
    if ask(unarchived).await?.as_deref() == Some("0") { Ok(()) } else { Err(waits) }
}

/// Reads the result of a Job once, and publishes an Event.
async fn ended(
    shard: &MultiShard,
    cx: &Context,
    of: &Rehearsal,
    (key, job): (&ObjectKey, &Observed),
    passed: bool,
) -> Outcome {
    let known = cx.memory.with(shard, |known| known.restore.rehearsal.ended.clone());
    if let Some((_, outcome)) = known.filter(|(uid, _)| *uid == job.uid) {
        return outcome;
    }
    let message = if passed {
        // A tag may move afterwards.
        let pods = job_message::pods(cx, shard.namespace_str(), &key.name).await;
        let digest = pods.first().and_then(|pod| pod.status.as_ref()?.container_statuses.as_ref()?.first());
        let digest = digest.map(|container| &container.image_id).filter(|id| !id.is_empty());
        format!("{} has passed", digest.unwrap_or(&of.image))
    } else {
        let why = job_message::read(cx, shard.namespace_str(), &key.name).await;
        let why = why.as_deref().unwrap_or("the logs of its pods have the reason");
        format!(
            "{}. Use another image, or remove the cause and delete {key} to try again",
            why.trim_end_matches('.')
        )
    };
    if shard.rehearsal_status(of).is_none_or(|recorded| recorded.message != message) {
        let note = format!("Rehearsal of image {}: {message}", of.image);
        if passed {
            cx.events.normal(shard, EventReason::RehearsalPassed, note).await;
        } else {
            cx.events.warning(shard, EventReason::RehearsalFailed, note).await;
        }
    }
    let outcome = (Truth::from(passed), message);
    cx.memory.with(shard, |known| known.restore.rehearsal.ended = Some((job.uid.clone(), outcome.clone())));
    outcome
}
