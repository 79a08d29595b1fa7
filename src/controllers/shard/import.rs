//! Imports the data of a shard. A Job copies it into the running primary, and clients get their Secrets afterwards.

mod deletion;
mod report;

use std::sync::Arc;

use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{Api, ApiResource, Patch};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{BackupType, ImportFrom, ImportStatus, ImportStep, MultiShard, Truth};
use multigres_planner::import::{self, Found, Next, Stage, Task};
use multigres_planner::shard::ShardState;
use serde_json::json;

pub use self::deletion::{guard_slot, release_source};
use self::report::{Obstacle, Progress};
pub use self::report::{condition, trouble};
use super::restore::{job_message, recovery};
use super::{Context, backups};
use crate::apply::patch_params;
use crate::build::import::Import;
use crate::build::job::REQUEST;
use crate::controllers::child;
use crate::controllers::child::objects::apply;
use crate::controllers::child::pods::{self, JOB_NAME};
use crate::controllers::child::topology;
use crate::controllers::child::wanted::Wanted;
use crate::events::EventReason;
use crate::observe::{ObjectKey, Observed};
use crate::status::Trouble;

/// The import that the status of a shard shows.
pub fn recorded(shard: &MultiShard) -> Option<&ImportStatus> {
    shard.status.as_ref()?.import.as_ref()
}

/// True while clients must not get at the database.
pub fn is_unfinished(status: Option<&ImportStatus>) -> bool {
    status.is_some_and(|status| !status.step.is_final())
}

/// Name of a shard that follows this one through a replication slot. One that has failed can still recover.
pub fn importer(source: &MultiShard, cx: &child::Context) -> Option<String> {
    let follows = |other: &MultiShard| {
        recorded(other).is_some_and(|status| status.slot.is_some())
            && other.spec.import_from.as_deref().is_some_and(|from| is_source(source, other, from))
    };
    cx.stores.shards.find(follows).map(|other| other.name_any())
}

fn is_source(source: &MultiShard, of: &MultiShard, from: &ImportFrom) -> bool {
    let names = (source.spec.cluster.as_str(), source.spec.database.as_str());
    from.source(&of.spec.cluster, &of.spec.database) == Some(names)
        && source.namespace_str() == of.namespace_str()
        && source.uid_str() != of.uid_str()
        && source.spec.is_published()
}

/// Takes the next step of a shard's import, if it has one.
pub async fn plan(
    shard: &MultiShard,
    cx: &Context,
    seen: &ShardState,
    wanted: &mut Wanted,
) -> Option<ImportStatus> {
    let (from, before) = (shard.spec.import_from.as_deref(), recorded(shard));
    if let Some(ended) = before.filter(|before| before.step.is_final()) {
        return (from.is_some() || ended.step == ImportStep::Abandoned).then(|| ended.clone());
    }
    let importer = Importer::of(shard, cx);
    if from.is_none() && before.is_none() && importer.job.is_none() {
        return None;
    }
    let status = match importer.step(seen, wanted).await {
        Ok(status) => status,
        Err(obstacle) => {
            wanted
                .kept
                .extend(["Job", "PersistentVolumeClaim", "NetworkPolicy"].map(|kind| importer.key(kind)));
            return Some(report::waiting(before, &obstacle));
        }
    };
    let status = if shard.spec.is_published() { status } else { report::of_upgrade(status) };
    if status.step.is_final() {
        cx.events.once(shard, EventReason::ImportEnded, status.message.clone()).await;
    }
    Some(status)
}

/// The only step of a paused shard: the Job of a withdrawn cutover gives way to one that lifts the fence. The status
/// stays until then, because it is the only sign that something is left to do.
pub async fn while_paused(
    shard: &MultiShard,
    cx: &Context,
    seen: &ShardState,
    troubles: &mut Vec<Trouble>,
) -> Option<ImportStatus> {
    let before = recorded(shard)?.clone();
    if before.step != ImportStep::CuttingOver
        || shard.spec.import_from.as_deref().is_some_and(ImportFrom::cuts_over)
    {
        return Some(before);
    }
    let key = ObjectKey::new("Job", shard.namespace_str(), &shard.spec.names().import());
    let (job, mut wanted) = (cx.objects.get(&key).filter(|job| !job.deleting), Wanted::all(&[]));
    let status = plan(shard, cx, seen, &mut wanted).await;
    troubles.extend(apply(shard, cx, &wanted.manifests).await.troubles);
    if !is_unfinished(status.as_ref()) || (job.is_some() && wanted.kept.contains(&key)) {
        return status;
    }
    if let Some(job) = job {
        let deleted = cx.applier.delete(&ApiResource::erase::<Job>(&()), &key, &job).await;
        troubles.extend(deleted.err().map(Trouble::from));
    }
    Some(before)
}

struct Importer<'a> {
    shard: &'a MultiShard,
    cx: &'a Context,
    /// Name of the Job.
    name: String,
    job: Option<Observed>,
}

impl<'a> Importer<'a> {
    fn of(shard: &'a MultiShard, cx: &'a Context) -> Self {
        let name = shard.spec.names().import();
        let job = cx.objects.get(&ObjectKey::new("Job", shard.namespace_str(), &name));
        Self { shard, cx, name, job }
    }

    /// The shards of the database that a request names.
    fn sources(&self, from: &ImportFrom) -> Vec<Arc<MultiShard>> {
        self.cx
            .stores
            .shards
            .state()
            .into_iter()
            .filter(|source| is_source(source, self.shard, from))
            .collect()
    }

    fn key(&self, kind: &'static str) -> ObjectKey {
        ObjectKey::new(kind, self.shard.namespace_str(), &self.name)
    }

    /// Objects that this does not add to `wanted` are deleted.
    async fn step(&self, seen: &ShardState, wanted: &mut Wanted) -> Result<ImportStatus, Obstacle> {
        let Self { shard, cx, .. } = *self;
        if seen.roles.serving_writes != Truth::True {
            return Err(Obstacle::Pods);
        }
        // This comes first, so that no pod changes the record after it is read.
        let is_idle = self.job.is_none() && self.has_no_pods().await;
        let found = self.read().await?;
        let copied =
            found.record.as_ref().filter(|record| matches!(record.stage, Stage::Copied | Stage::Following));
        let is_backed_up = match copied.and_then(|record| record.copied) {
            Some(copied) => backups::ensure(shard, cx, &format!("import-{copied}"), BackupType::Full).await,
            None => false,
        };
        let from = shard.spec.import_from.as_deref();
        let copied = found.record.as_ref().and_then(|record| Timestamp::from_second(record.copied?).ok());
        let earlier = copied.filter(|copied| shard.creation_timestamp().is_some_and(|made| *copied < made.0));
        let is_of_other = from.is_some_and(|from| match &found.record {
            Some(record) => copied == earlier && !record.fulfills(from),
            None => recovery::condition(shard).is_some_and(|it| it.status == Truth::True.as_str()),
        });
        let progress = match import::next(from, &found, is_backed_up) {
            // A check must see the image that the spec asks for.
            Next::Run(..) if found.record.is_none() && self.job.is_none() && seen.has_work() => {
                return Err(Obstacle::Pods);
            }
            Next::Run(task, from) => self.run(task, from, is_idle, wanted).await,
            Next::AwaitBackup => Progress::AwaitsBackup,
            Next::End(_) if !is_idle => Progress::Stops,
            Next::End(stage) => {
                if let Some(record) = &found.record {
                    self.execute(import::end(record, stage)).await?;
                }
                Progress::Ended(stage)
            }
            Next::Ended(_) | Next::Ignore if is_of_other => Progress::OfOtherRequest,
            Next::Ended(stage) => Progress::Ended(stage),
            Next::Ignore => Progress::Ignored,
        };
        let mut status = report::status(&self.name, &found, is_backed_up, progress);
        if let Some(copied) = earlier.filter(|_| status.step == ImportStep::Done) {
            status.message = format!(
                "{} Its copy is that of {copied}, from before this database was created.",
                status.message
            );
        }
        Ok(status)
    }

    async fn read(&self) -> Result<Found, Obstacle> {
        let found = self.execute(import::STATE.to_owned()).await?.ok_or(Obstacle::Pods)?;
        serde_json::from_str(&found).map_err(|error| {
            Obstacle::Sql(format!("the comment of role multigres_import is damaged: {error}"))
        })
    }

    /// Keeps a failed Job from expiring, as those of earlier releases do. Returns its task, if it can be read.
    async fn keep_failed_job(&self) -> Option<String> {
        let jobs: Api<Job> = Api::namespaced(self.cx.client.clone(), self.shard.namespace_str());
        let spec = jobs.get(&self.name).await.ok()?.spec?;
        if spec.ttl_seconds_after_finished.is_some() {
            let patch = Patch::Merge(json!({"spec": {"ttlSecondsAfterFinished": null}}));
            jobs.patch(&self.name, &patch_params(), &patch).await.ok()?;
        }
        spec.template.spec?.containers.into_iter().next()?.args?.pop()
    }

    async fn execute(&self, statements: String) -> Result<Option<String>, Obstacle> {
        topology::execute(self.shard, self.cx, statements)
            .await
            .map_err(|trouble| Obstacle::Sql(trouble.message))
    }

    /// Lets the Job of a task run. That of another task ends first.
    async fn run(&self, task: Task, from: &ImportFrom, is_idle: bool, wanted: &mut Wanted) -> Progress {
        let Self { shard, cx, .. } = *self;
        let sources = self.sources(from);
        if task == Task::Copy && from.secret_ref.is_none() && sources.len() != 1 {
            return Progress::NoSource(sources.len());
        }
        let import = Import { shard, from, source: sources.first().map(AsRef::as_ref), task };
        wanted.manifests.extend(import.policy(&cx.environment));
        // A Job without an owner is that of a deleted database with this name.
        let own = self.job.as_ref().filter(|job| !job.deleting && job.owner.is_some());
        let has_failed = matches!(own.and_then(|job| job.job.as_deref()?.ended), Some((_, false)));
        let failed_task = if has_failed { self.keep_failed_job().await } else { None };
        // Another image or another host is no request to repeat a cutover.
        let stays =
            has_failed && task == Task::Cutover && failed_task.is_none_or(|name| name == <&str>::from(task));
        let current = self
            .job
            .as_ref()
            .filter(|job| stays || (!job.deleting && job.has_label(REQUEST, &import.request())));
        let claim = cx.objects.get(&self.key("PersistentVolumeClaim"));
        if current.is_some() || (is_idle && claim.is_none()) {
            wanted.kept.extend([self.key("Job"), self.key("PersistentVolumeClaim")]);
            wanted.manifests.extend(import.claim().filter(|_| claim.is_none()));
            wanted.manifests.extend(import.job(&cx.environment).filter(|_| current.is_none()));
        }
        let Some(run) = current.and_then(|job| job.job.as_deref().copied()) else {
            return Progress::Runs(task, None);
        };
        let message = job_message::read(cx, shard.namespace_str(), &self.name).await;
        match run.ended {
            Some((_, false)) => Progress::Failed(message),
            _ => Progress::Runs(task, message),
        }
    }

    /// False if a pod of an earlier Job may still run.
    async fn has_no_pods(&self) -> bool {
        let labels = [(JOB_NAME.to_owned(), self.name.clone())].into();
        pods::list(self.cx, self.shard.namespace_str(), labels).await.is_some_and(|pods| {
            let mut phases = pods.iter().map(|pod| pod.status.as_ref()?.phase.as_deref());
            phases.all(|phase| matches!(phase, Some("Succeeded" | "Failed")))
        })
    }
}
