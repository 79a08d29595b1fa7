//! Creates the MultigresBackups of schedules when they are due, and deletes old ones.

use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::ObjectMeta;
use multigres_crds::schedule::Schedule;
use multigres_crds::v1alpha1::{
    BackupSchedule, BackupType, MultiShard, MultigresBackup, MultigresBackupSpec, MultigresBackupStatus,
    ShardBackup,
};
use multigres_crds::{labels, names};
use multigres_planner::backup::survey::Fault;
use multigres_planner::backup::{due, next, obsolete};
use multigres_planner::upkeep::repository::Found;

use super::leftovers;
use super::records::{api, is_about, key, of_database, place, update};
use crate::api_error;
use crate::apply::post_params;
use crate::controllers::shard::Context;
use crate::status::backups::record::{overtaken, serves_next_run};

/// The valid schedules, parsed. Admission refuses invalid ones.
pub fn schedules(shard: &MultiShard) -> Vec<(&BackupSchedule, Schedule)> {
    let written = shard.spec.backup.schedules().iter();
    written.filter_map(|written| Some((written, Schedule::try_from(written).ok()?))).collect()
}

/// Creates the MultigresBackups that are due. Only the leading shard does this, so each run gets
/// one MultigresBackup. `expected` is the stored time of the next run. Returns the new one.
pub async fn follow(shard: &MultiShard, cx: &Context, expected: Option<Timestamp>) -> Option<Timestamp> {
    let (written, schedules): (Vec<_>, Vec<_>) = schedules(shard).into_iter().unzip();
    let now = cx.clock.now().0;
    let runs = due(&schedules, expected, now);
    if !runs.is_empty() {
        let records = records(shard, cx);
        for run in &runs {
            let schedule = written[run.schedule];
            let open = || records.iter().filter(|record| is_of(record, schedule) && !has_ended(record));
            if open().any(|record| serves_next_run(record)) {
                continue;
            }
            for record in open() {
                overtake(cx, record, now).await;
            }
            let minute = run.at.strftime("%Y%m%d%H%M").to_string();
            let name =
                names::scheduled_backup(&shard.spec.cluster, &shard.spec.database, &schedule.name, &minute);
            if let Err(error) = create(cx, &new_record(shard, name, &schedule.name, schedule.type_)).await {
                tracing::warn!(schedule = schedule.name, "no backup is made: {}", api_error::message(&error));
                // The run stays due, so it is tried again at the next reconciliation.
                return expected;
            }
        }
        prune(cx, &records).await;
    }
    // If a schedule was changed, its next run may be earlier than expected.
    next(&schedules, now)
}

/// Creates the MultigresBackup that a repository needs, after a gap or the first election. It is only for this shard, so that it
/// displaces no backup of another one. Returns true if it exists.
pub async fn request_for(shard: &MultiShard, cx: &Context, type_: BackupType, found: &Found) -> bool {
    let occasion = if found.lacks_election() && !found.needs_backup() { "first" } else { "gap" };
    let name = format!("{}-{occasion}-{}", shard.name_any(), cx.clock.now().0.strftime("%Y%m%d%H%M%S"));
    let mut record = record_of_shard(shard, name, occasion, type_);
    record.spec.new_repository = (found.survey.fault == Some(Fault::Missing)).then_some(true);
    prune(cx, &records(shard, cx)).await;
    let created = create(cx, &record).await;
    created
        .inspect_err(|error| tracing::warn!(occasion, "no backup is made: {}", api_error::message(error)))
        .is_ok()
}

/// True once a backup of the shard for an occasion such as `import-7` is complete. Requests one, at most once a minute,
/// unless one is open.
pub async fn ensure(shard: &MultiShard, cx: &Context, occasion: &str, type_: BackupType) -> bool {
    let (prefix, records) = (format!("{}-{occasion}-", shard.name_any()), records(shard, cx));
    let attempts = || records.iter().filter(|record| record.name_any().starts_with(&prefix));
    if attempts().any(|record| record.status.as_ref().is_some_and(MultigresBackupStatus::is_complete)) {
        return true;
    }
    if attempts().all(|record| has_ended(record)) {
        prune(cx, &records).await;
        let name = format!("{prefix}{}", cx.clock.now().0.strftime("%d%H%M"));
        let schedule = occasion.split_once('-').map_or(occasion, |(kind, _)| kind);
        if let Err(error) = create(cx, &record_of_shard(shard, name, schedule, type_)).await {
            tracing::warn!(occasion, "no backup is made: {}", api_error::message(&error));
        }
    }
    false
}

fn record_of_shard(shard: &MultiShard, name: String, schedule: &str, type_: BackupType) -> MultigresBackup {
    let mut record = new_record(shard, name, schedule, type_);
    record.labels_mut().extend(place(shard).map(|(label, value)| (label.to_owned(), value)));
    record
}

/// Lets a MultigresBackup fail for the shards that have not begun it, so that they report this and no requests pile up.
async fn overtake(cx: &Context, record: &MultigresBackup, now: Timestamp) {
    for shard in of_database(&cx.stores, record) {
        let key = key(&shard);
        let known = record.status.as_ref().map_or(&[][..], |status| &status.shards);
        if overtaken(record, known, &key, now).is_none() {
            continue;
        }
        cx.memory.backups.known(&shard, |known| known.failed = Some(now));
        let fail = |parts: &mut Vec<ShardBackup>| {
            if let Some(failed) = overtaken(record, parts, &key, now) {
                parts.retain(|part| !key.is_of(part));
                parts.push(failed);
            }
        };
        if let Err(error) = update(cx, record, None, fail).await {
            tracing::warn!(record = record.name_any(), "not marked as failed: {}", api_error::chain(&error));
        }
    }
}

/// A backup after a gap is for one shard, and does not count for a user's schedule with the same name.
fn is_of(record: &MultigresBackup, schedule: &BackupSchedule) -> bool {
    record.spec.schedule.as_ref() == Some(&schedule.name) && !record.labels().contains_key(labels::SHARD)
}

fn has_ended(record: &MultigresBackup) -> bool {
    record.status.as_ref().is_some_and(MultigresBackupStatus::has_ended)
}

/// The MultigresBackups of a shard's database.
pub fn records(shard: &MultiShard, cx: &Context) -> Vec<Arc<MultigresBackup>> {
    cx.stores.backups.state().into_iter().filter(|record| is_about(record, shard)).collect()
}

fn new_record(shard: &MultiShard, name: String, schedule: &str, type_: BackupType) -> MultigresBackup {
    let (cluster, database) = (&shard.spec.cluster, &shard.spec.database);
    let mut all_labels = shard.spec.pods.object_labels.clone();
    all_labels.extend(labels::of_scheduled_backup(cluster, database, schedule));
    MultigresBackup {
        metadata: ObjectMeta {
            name: Some(name),
            namespace: shard.namespace(),
            labels: Some(all_labels),
            ..ObjectMeta::default()
        },
        spec: MultigresBackupSpec {
            cluster: cluster.clone(),
            database: database.clone(),
            type_,
            schedule: Some(schedule.to_owned()),
            ..MultigresBackupSpec::default()
        },
        status: None,
    }
}

/// Creates a MultigresBackup. The name of a run's depends only on the run, so it is created only once.
async fn create(cx: &Context, record: &MultigresBackup) -> kube::Result<()> {
    match api(cx, record).create(&post_params(), record).await {
        Ok(_) => {
            tracing::info!(record = record.name_any(), "a backup is due");
            cx.metrics.wrote("MultigresBackup", "create");
            Ok(())
        }
        Err(kube::Error::Api(status)) if status.code == 409 => Ok(()),
        // The database is deleted with its namespace.
        Err(error) if api_error::is_namespace_terminating(&error) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Deletes old MultigresBackups of schedules. Their backups stay.
async fn prune(cx: &Context, records: &[Arc<MultigresBackup>]) {
    for record in obsolete(records) {
        leftovers::delete(record, cx).await;
    }
}

/// Converts a timestamp to the type of the Kubernetes API, without fractions of a second.
pub fn time(moment: Timestamp) -> Time {
    Time(Timestamp::from_second(moment.as_second()).unwrap_or(moment))
}
