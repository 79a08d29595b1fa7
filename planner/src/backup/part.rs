//! The part of a MultigresBackup's status that describes one shard, from the first attempt to the end.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use k8s_openapi::jiff::civil::DateTime;
use k8s_openapi::jiff::tz::TimeZone;
use multigres_crds::kind::StoredObject;
use multigres_crds::names;
use multigres_crds::v1alpha1::{BackupReclaimPolicy, MultigresBackup, ShardBackup};

use super::StoredBackup;

/// Format of the time at the beginning of a job id.
const TIME: &str = "%Y%m%d-%H%M%S";
/// Suffix of the job id if the backup is deleted together with its MultigresBackup. The repository stores the job
/// id, so the backup is found even if no process saw the deletion. Therefore, no finalizer is needed.
const EXPENDABLE: &str = "_expire";

/// The creation time of the MultigresBackup, if the backup of this job is deleted with it.
pub fn expendable(job: &str) -> Option<Timestamp> {
    let time = job.strip_suffix(EXPENDABLE)?.get(..15)?;
    Some(DateTime::strptime(TIME, time).ok()?.to_zoned(TimeZone::UTC).ok()?.timestamp())
}

/// A shard of a database.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ShardId {
    /// Name of the table group.
    pub table_group: String,
    /// Key range.
    pub shard: String,
}

/// An attempt to take a backup.
#[derive(Clone, Copy, Debug)]
pub struct Attempt<'a> {
    /// The pod that takes the backup.
    pub pod: &'a str,
    /// True if this pod is the primary.
    pub from_primary: bool,
    /// The time now.
    pub now: Timestamp,
}

impl ShardId {
    /// True if a part describes this shard.
    pub fn is_of(&self, part: &ShardBackup) -> bool {
        part.table_group == self.table_group && part.shard == self.shard
    }

    /// The name by which the repository knows the shard's backup for a MultigresBackup. It begins with a time, as in
    /// Multigres' own names, and is the same for each attempt.
    pub fn job(&self, record: &MultigresBackup) -> String {
        let created = record.metadata.creation_timestamp.as_ref().map_or_default(|created| created.0);
        let job = names::backup_job(record.uid_str(), &self.table_group, &self.shard);
        let fate = if record.spec.reclaim_policy == BackupReclaimPolicy::Expire { EXPENDABLE } else { "" };
        format!("{}.000000_{job}{fate}", created.strftime(TIME))
    }

    /// The part before the first attempt.
    pub fn unbegun(&self, job: String) -> ShardBackup {
        let Self { table_group, shard } = self.clone();
        ShardBackup { table_group, shard, job_id: job, ..ShardBackup::default() }
    }

    /// The part that is recorded before a pod starts to take the backup.
    pub fn begin(&self, job: String, attempt: Attempt<'_>) -> ShardBackup {
        ShardBackup {
            pooler: Some(attempt.pod.to_owned()),
            from_primary: attempt.from_primary,
            start_time: Some(Time(attempt.now)),
            ..self.unbegun(job)
        }
    }
}

/// The part after an interrupted attempt, which will be repeated.
pub fn interrupted(part: &ShardBackup) -> ShardBackup {
    ShardBackup { pooler: None, from_primary: false, ..part.clone() }
}

/// The part of a backup that was taken and verified.
pub fn completed(part: &ShardBackup, backup: &StoredBackup) -> ShardBackup {
    ShardBackup {
        backup_id: Some(backup.id.clone()),
        from_primary: backup.from_primary,
        size_bytes: i64::try_from(backup.size).ok(),
        stop_lsn: Some(backup.stop.to_string()),
        verified: true,
        completion_time: Some(Time(backup.ended)),
        progress: None,
        ..part.clone()
    }
}

/// The part of a failed backup, with the reason.
pub fn failed(part: &ShardBackup, why: String, now: Timestamp) -> ShardBackup {
    ShardBackup { error: Some(why), completion_time: Some(Time(now)), progress: None, ..part.clone() }
}

/// True if the backup has succeeded or failed.
pub fn has_ended(part: &ShardBackup) -> bool {
    part.completion_time.is_some()
}
