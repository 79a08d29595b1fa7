//! Restores shards: before a shard gets pods, a Job creates its first backup from that of another shard.

pub mod drill;
pub mod job_message;
pub mod recovery;
pub mod rehearsal;

mod former_volume;

use std::collections::BTreeMap;
use std::mem;
use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use k8s_openapi::jiff::Timestamp;
use multigres_crds::kind::StoredObject;
use multigres_crds::labels::{self, Labels};
use multigres_crds::names;
use multigres_crds::quantity::Quantity;
use multigres_crds::v1alpha1::{self, DrillStatus, MultiShard, RestoreFrom, Truth};
use multigres_planner::Reason;
use multigres_planner::upkeep::restore::{RestoreSituation, RestoreStep};

use super::Context;
use super::backups::kept;
use crate::build::Manifest;
use crate::build::job::{NEEDS, REQUEST};
use crate::build::repository::Repository;
use crate::build::restore;
use crate::controllers::child::pods::{self, JOB_NAME};
use crate::controllers::child::volumes::with_newest_claim;
use crate::controllers::child::wanted::{Wanted, missing};
use crate::events::EventReason;
use crate::observe::{ObjectKey, Observed};
use crate::status::{ConditionState, Trouble};

/// Type of the condition about a restore.
pub const RESTORED: &str = "Restored";

/// The state about the restores and drills of a shard.
#[derive(Default)]
pub struct Memory {
    /// True once a successful restore was announced.
    is_announced: bool,
    /// The last finished drill.
    drill: Option<DrillStatus>,
    /// Reason why the API server refuses the objects of a drill that is due.
    drill_refusal: Option<String>,
    rehearsal: rehearsal::Memory,
}

/// State of a shard's restore.
#[derive(Debug, Default)]
pub struct RestoreReport {
    /// The condition `Restored`.
    pub condition: Option<ConditionState>,
    /// Reason why there are no pods yet.
    pub trouble: Option<Trouble>,
    /// The condition `Recovered`.
    pub recovered: Option<ConditionState>,
    /// The size of the data volumes that a Job has asked for. `status.grownVolumes` keeps it once the Job is gone.
    pub needed_bytes: Option<i64>,
}

/// The Job that restores a shard and its volume, as far as they exist.
pub struct Attempt {
    /// The key of the Job.
    pub job: ObjectKey,
    /// The key of its volume.
    pub claim: ObjectKey,
    run: Option<Observed>,
    volume: Option<Observed>,
}

impl Attempt {
    /// Looks up the Job and the volume with a name.
    pub fn observe(shard: &MultiShard, cx: &Context, name: &str) -> Self {
        let [job, claim] =
            ["Job", "PersistentVolumeClaim"].map(|kind| ObjectKey::new(kind, shard.namespace_str(), name));
        let (run, volume) = (cx.objects.get(&job).filter(|job| !job.deleting), cx.objects.get(&claim));
        Self { job, claim, run, volume }
    }

    /// The state of the Job and its volume. They are current if they have the digest `request`.
    pub fn situation(&self, request: &str) -> RestoreSituation {
        let is_current = |object: &Observed| object.has_label(REQUEST, request);
        let run = |job: &Observed| (job.job.as_deref().copied().unwrap_or_default(), is_current(job));
        RestoreSituation {
            job: self.run.as_ref().map(run),
            has_former_volume: self.volume.as_ref().is_some_and(|it| it.deleting || !is_current(it)),
            ..RestoreSituation::default()
        }
    }

    /// The Job of a restore that has succeeded, for as long as its log is kept.
    pub fn into_log(self, now: Timestamp) -> Option<ObjectKey> {
        let job = self.run.and_then(|job| Some((*job.job?, true)));
        let situation = RestoreSituation { is_restored: true, job, ..RestoreSituation::default() };
        (!situation.is_log_old(now)).then_some(self.job)
    }

    /// The objects of the attempt that must be created.
    pub fn missing(&self, objects: Vec<Manifest>) -> Vec<Manifest> {
        missing(objects, self.run.is_some(), self.volume.as_ref())
    }

    /// The message with which the last pod of the Job ended.
    pub async fn message(&self, cx: &Context) -> Option<String> {
        self.run.as_ref()?;
        job_message::read(cx, &self.job.namespace, &self.job.name).await
    }
}

/// Gives up each Job that no node has run, and whose resources, placement or ServiceAccount have changed in the spec. A Job
/// cannot be edited, so it is deleted and created again.
pub async fn replace_outdated_jobs(shard: &MultiShard, cx: &Context, wanted: &mut Wanted) {
    let is_outdated = |job: Observed| {
        let needs = job.labels.get(NEEDS).map(ToString::to_string);
        job.job.is_some_and(|run| run.ended.is_none())
            && needs.is_some_and(|needs| !restore::current_needs(shard).contains(&needs))
    };
    for key in wanted.kept.clone().iter().filter(|key| cx.objects.get(key).is_some_and(is_outdated)) {
        // The cache has only the pods of instances.
        let pods = pods::list(cx, &key.namespace, [(JOB_NAME.to_owned(), key.name.to_string())].into()).await;
        if pods.is_some_and(|pods| pods.iter().all(|pod| pods::node_of(pod).is_none())) {
            wanted.kept.retain(|other| other != key);
        }
    }
}

/// A shard with the sizes of its volumes, which its status may lack yet.
pub fn with_sizes(shard: &MultiShard, sizes: BTreeMap<String, Quantity>) -> MultiShard {
    let mut grown = shard.clone();
    grown.status.get_or_insert_default().grown_volumes = sizes;
    grown
}

/// Plans the restore that `restoreFrom` asks for. `sizes` are those of the shard's volumes.
pub async fn plan(
    shard: &MultiShard,
    cx: &Context,
    sizes: BTreeMap<String, Quantity>,
    wanted: &mut Wanted,
) -> RestoreReport {
    let Some(from) = shard.spec.restore_from.as_deref() else { return RestoreReport::default() };
    let attempt = Attempt::observe(shard, cx, &shard.spec.names().restore());
    let source = source(shard, cx, from);
    let situation = RestoreSituation {
        is_restored: restored(shard).is_some(),
        has_data: has_data(shard, cx),
        has_source: source.is_some(),
        ..attempt.situation(&restore::request(from))
    };
    let step = situation.step();
    if let (RestoreStep::Create | RestoreStep::Await, Some(source)) = (step, &source) {
        if step == RestoreStep::Create {
            Box::pin(archive_source(shard, cx, from)).await;
        }
        let objects = restore::restore(&with_sizes(shard, sizes), from, source, &cx.environment);
        wanted.manifests.extend(attempt.missing(objects));
    }
    let job_output = if situation.is_restored { None } else { attempt.message(cx).await };
    match step {
        // Keep the volume, so that another attempt can continue.
        RestoreStep::Await | RestoreStep::Fail => wanted.kept.extend([attempt.job, attempt.claim]),
        RestoreStep::Start | RestoreStep::Ignore if !situation.is_log_old(cx.clock.now().0) => {
            wanted.kept.push(attempt.job);
        }
        _ => {}
    }
    let report = report(shard, from, step, job_output.as_deref());
    if step == RestoreStep::Start && !situation.is_restored {
        announce(shard, cx, &report).await;
    }
    report
}

/// Publishes an Event about a restore that has just succeeded. The cached status may not show the success yet, so
/// this can be called several times.
async fn announce(shard: &MultiShard, cx: &Context, report: &RestoreReport) {
    let Some(condition) = &report.condition else { return };
    if !cx.memory.with(shard, |known| mem::replace(&mut known.restore.is_announced, true)) {
        cx.events.normal(shard, EventReason::Restored, condition.message.clone()).await;
    }
}

/// The condition, and the reason why there are no pods. `job_output` is the message with which the Job ended.
fn report(
    shard: &MultiShard,
    from: &RestoreFrom,
    step: RestoreStep,
    job_output: Option<&str>,
) -> RestoreReport {
    let names = source_names(shard, from);
    let part = if names.is_default() {
        String::new()
    } else {
        format!("shard {}/{} of ", names.table_group, names.shard)
    };
    let source = format!("{part}database \"{}\" of cluster \"{}\"", names.database, names.cluster);
    let ended = |status: bool, reason, message: String| RestoreReport {
        condition: Some(ConditionState::new(RESTORED, status, reason, message)),
        ..RestoreReport::default()
    };
    match step {
        RestoreStep::Start => {
            let message = match (restored(shard), job_output) {
                (Some(recorded), _) => recorded.message.clone(),
                (None, Some(output)) => format!("Restored from {source}: {output}"),
                (None, None) => format!("Restored from {source}"),
            };
            ended(true, Reason::Restored, message)
        }
        RestoreStep::Ignore => {
            let message = "The database had data before restoreFrom was read, and keeps it. To restore a backup, \
                           raise dataVersion.";
            ended(false, Reason::HasData, message.to_owned())
        }
        RestoreStep::Replace | RestoreStep::Create | RestoreStep::Await => {
            let failure =
                job_output.map(|output| format!(" An attempt has failed and is repeated: {output}"));
            let message = format!("The backup of {source} is being restored.{}", failure.unwrap_or_default());
            not_restored(Reason::Restoring, message, false)
        }
        RestoreStep::AwaitSource => {
            let message = format!(
                "This namespace has no {source}, nor exactly one volume with its backups. Correct restoreFrom, or set \
                 restoreFrom.repository or restoreFrom.dataVersion."
            );
            not_restored(Reason::RestoreFailed, message, true)
        }
        RestoreStep::Fail => {
            let (job, reason) =
                (shard.spec.names().restore(), job_output.unwrap_or("see the logs of the Job's pods"));
            let message = format!(
                "The backup of {source} could not be restored: {reason}. Correct restoreFrom, or fix the cause and \
                 delete Job {job} to try again."
            );
            not_restored(Reason::RestoreFailed, message, true)
        }
    }
}

/// The report of a restore that has not succeeded yet. It holds back the pods.
fn not_restored(reason: Reason, message: String, lasting: bool) -> RestoreReport {
    RestoreReport {
        condition: Some(ConditionState::new(RESTORED, false, reason, message.clone())),
        trouble: Some(Trouble { reason, message, lasting }),
        ..RestoreReport::default()
    }
}

/// The current condition.
pub fn condition(shard: &MultiShard) -> Option<&Condition> {
    v1alpha1::condition(&shard.status.as_ref()?.conditions, RESTORED)
}

/// The current condition, if the restore has succeeded.
fn restored(shard: &MultiShard) -> Option<&Condition> {
    condition(shard).filter(|condition| condition.status == Truth::True.as_str())
}

/// The condition of a paused shard, whose restore is not planned. It must not get lost, because it is the only
/// record of a restore that has succeeded.
pub fn while_paused(shard: &MultiShard) -> RestoreReport {
    let kept = |recorded: &Condition| {
        ConditionState::new(RESTORED, true, Reason::Restored, recorded.message.clone())
    };
    RestoreReport { condition: restored(shard).map(kept), ..RestoreReport::default() }
}

/// True if a shard has instances or volumes, or had data before.
pub fn has_data(shard: &MultiShard, cx: &Context) -> bool {
    let labels = Labels::of_shard(&shard.spec.names()).selector();
    let namespace = shard.namespace_str();
    let is_of_instance = |(_, object): &(ObjectKey, Observed)| object.labels.get(labels::POOL).is_some();
    shard.is_initialized()
        || ["StatefulSet", "PersistentVolumeClaim"]
            .iter()
            .any(|kind| cx.objects.labeled(namespace, kind, &labels).iter().any(is_of_instance))
}

/// The claims of a shard, which may no longer exist.
pub fn claims(namespace: &str, shard: &names::Shard<'_>, cx: &Context) -> Vec<(ObjectKey, Observed)> {
    cx.objects.labeled(namespace, "PersistentVolumeClaim", &Labels::of_shard(shard).selector())
}

/// The shard from whose backups a shard is restored.
pub fn source_names<'a>(shard: &'a MultiShard, from: &'a RestoreFrom) -> names::Shard<'a> {
    let (cluster, database) = from.source(&shard.spec.cluster, &shard.spec.database);
    let range = from.shard.as_deref().unwrap_or(&shard.spec.shard);
    names::Shard {
        cluster,
        database,
        table_group: &shard.spec.table_group,
        shard: range,
        version: from.data_version.unwrap_or(1),
    }
}

/// The MultiShard from whose backups a shard is restored, if it exists. By default, it is of the data version that serves.
pub fn source_shard(shard: &MultiShard, cx: &Context, from: &RestoreFrom) -> Option<Arc<MultiShard>> {
    let names = source_names(shard, from);
    let is_source = |source: &Arc<MultiShard>| {
        let (spec, is_other) = (&source.spec, source.metadata.name != shard.metadata.name);
        (source.namespace_str(), &*spec.cluster, &*spec.database, &*spec.table_group, &*spec.shard)
            == (shard.namespace_str(), names.cluster, names.database, names.table_group, names.shard)
            && is_other
            && from.data_version.map_or(spec.is_published(), |version| version == spec.version())
    };
    cx.stores.shards.state().into_iter().find(is_source).map(|source| with_newest_claim(source, cx))
}

/// Lets the source archive its latest commits, so that the first attempt reaches a target of a moment ago. Otherwise, a later one does.
async fn archive_source(shard: &MultiShard, cx: &Context, from: &RestoreFrom) {
    let serves =
        |source: &Arc<MultiShard>| source.status.as_ref().is_some_and(|it| it.serving_writes == Truth::True);
    if let Some(source) = source_shard(shard, cx, from).filter(serves)
        && from.repository.is_none()
        && let Ok(global) = crate::controllers::child::topology::of_shard(&source, cx).await
        && let Err(error) = global.archive_now(&source.spec, false).await
    {
        tracing::info!(%error, "the source has not archived its latest commits");
    }
}

/// The location of the backups of an existing source. A shard that cannot serve has none: the prefix in its spec is that
/// of another shard.
fn repository_of(source: &MultiShard) -> Option<Repository> {
    let mut repository = source.spec.can_serve().then(|| Repository::with_backups(source))?;
    if let Repository::Volume { beside, .. } = &mut repository {
        beside.take_if(|_| source.spec.rests());
    }
    Some(repository)
}

/// The location of the source's backups: from `restoreFrom`, from the MultiShard of the source, or the volume that
/// such a shard had.
fn source(shard: &MultiShard, cx: &Context, from: &RestoreFrom) -> Option<Repository> {
    let (namespace, names) = (shard.namespace_str(), source_names(shard, from));
    if let Some(repository) = &from.repository {
        let bucket = repository.s3.clone();
        let bucket = bucket.map(|s3| Repository::Bucket { prefix: s3.shard_prefix(&names), s3 });
        let claim = repository.claim.clone().map(|claim| {
            let is_user = |it: &MultiShard| {
                it.namespace_str() == namespace
                    && names::backup_claim_number(&it.spec.first_backup_claim(), &claim.name).is_some()
            };
            match cx.stores.shards.find(is_user).map(|user| Repository::of(&user.spec)) {
                Some(Repository::Volume { beside, .. }) => Repository::of_claim(claim, beside),
                _ => Repository::of_claim(claim, None),
            }
        });
        return bucket.or(claim);
    }
    if let Some(live) = source_shard(shard, cx, from) {
        let time = from.target.as_ref().and_then(|target| target.time.as_ref());
        return match (repository_of(&live)?, time.and_then(|time| kept::claim_with(&live, time.0))) {
            (Repository::Volume { key, .. }, Some(claim)) => {
                Some(Repository::Volume { claim: claim.to_owned(), path: None, beside: None, key })
            }
            (present, _) => Some(present),
        };
    }
    // After a move to another volume, only the user knows which one is current.
    let claim = names.backup();
    let has_moved = claims(namespace, &names, cx)
        .iter()
        .any(|(key, _)| names::is_backup_claim(&key.name) && key.name != claim);
    let exists = cx.objects.get(&ObjectKey::new("PersistentVolumeClaim", namespace, &claim)).is_some();
    // The same holds for data versions.
    let is_later = |_: &ObjectKey, seen: &Observed| {
        seen.has_label(labels::DATABASE, names.database)
            && seen.labels.get(labels::SHARD).is_some_and(|label| names::Shard::version_in(label) > 1)
    };
    let is_open =
        from.data_version.is_none() && !cx.objects.of_cluster(namespace, names.cluster, is_later).is_empty();
    (exists && !has_moved && !is_open).then_some(Repository::Volume {
        claim,
        path: None,
        beside: None,
        key: None,
    })
}

#[cfg(test)]
mod tests {
    use multigres_crds::v1alpha1::MultiShardStatus;
    use serde_json::json;

    use super::*;

    #[test]
    fn no_two_shards_are_restored_from_the_same_prefix() {
        let text = include_str!("../../../tests/samples/tablegroups-cluster.yaml");
        let mut cluster: v1alpha1::MultigresCluster = serde_saphyr::from_str(text).unwrap();
        cluster.spec.backup = serde_json::from_value(json!({"s3": {"bucket": "b", "region": "r"}})).unwrap();
        let prefix = |shard: MultiShard| match repository_of(&shard)? {
            Repository::Bucket { prefix, .. } => Some(prefix),
            other => panic!("{other:?}"),
        };
        let prefixes: Vec<_> = multigres_crds::resolve::shards(&cluster).map(prefix).collect();
        let full = |end: &str| format!("example-sharded-cluster/production_db{end}");
        assert_eq!(
            prefixes,
            ["", "/shards/orders_tg/0-80", "/shards/orders_tg/80-inf"].map(|end| Some(full(end)))
        );
    }

    #[test]
    fn a_paused_shard_remains_restored() {
        let cluster = serde_saphyr::from_str(include_str!("../../../tests/samples/two-cells.yaml")).unwrap();
        let mut shard = multigres_crds::resolve::shards(&cluster).next().unwrap();
        for (status, expected) in [("True", Some("Restored")), ("False", None)] {
            let condition = json!({
                "type": RESTORED, "status": status, "reason": "Restored", "message": "from a backup",
                "lastTransitionTime": "2026-11-30T02:00:00Z",
            });
            let mut report = MultiShardStatus::default();
            report.conditions.push(serde_json::from_value(condition).unwrap());
            shard.status = Some(report);
            let kept = while_paused(&shard).condition.map(|condition| condition.reason.as_str());
            assert_eq!(kept, expected, "{status}");
        }
    }
}
