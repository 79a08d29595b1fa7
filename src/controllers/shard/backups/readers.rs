//! Finds out if a Job reads the backups of a shard: a restore of another database, or the shard's own drill. The
//! retention waits for it, because it might remove the backup that the Job reads.

use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, RestoreRepository};

use crate::controllers::runtime::context::Context;
use crate::controllers::shard::restore::source_names;
use crate::observe::{JobRun, ObjectKey};

/// Longest time for which the retention waits for a Job. Its pod may never start, or nobody may correct a failed
/// restore, and the archive would grow until its volume is full.
const JOB_TIMEOUT: SignedDuration = SignedDuration::from_hours(24);
/// Longest time for which it waits for other namespaces, which could keep the backups forever.
const FAR_TIMEOUT: SignedDuration = SignedDuration::from_hours(72);

/// True while a Job reads the backups of a shard, or a restore has failed and may be tried again.
pub fn has_reader(shard: &MultiShard, cx: &Context) -> bool {
    let job = |of: &MultiShard, name: String| {
        let job = cx.objects.get(&ObjectKey::new("Job", of.namespace_str(), &name))?;
        Some(job.job.as_deref().copied().unwrap_or_default())
    };
    let now = cx.clock.now().0;
    let restores = |other: &MultiShard| {
        job(other, other.spec.names().restore())
            .is_some_and(|job| may_read(job, now) || (is_copying(other) && job.ended.is_none()))
    };
    let shards = cx.stores.shards.state();
    let readers = shards.iter().filter(|other| is_restored_from(other, shard) && restores(other));
    let readers: Vec<&str> = readers.map(|reader| reader.namespace_str()).collect();
    let namespace = shard.namespace_str();
    cx.shards.backups.known(shard.uid_str(), |known| awaits(namespace, &readers, &mut known.far_readers, now))
        || job(shard, shard.spec.names().drill()).is_some_and(|job| job.ended.is_none() && may_read(job, now))
}

/// True if a shard waits for restores in these namespaces. `far_since` keeps the time since which other namespaces read.
fn awaits(namespace: &str, readers: &[&str], far_since: &mut Option<Timestamp>, now: Timestamp) -> bool {
    *far_since = readers.iter().any(|reader| *reader != namespace).then(|| far_since.unwrap_or(now));
    readers.contains(&namespace) || far_since.is_some_and(|since| now.duration_since(since) < FAR_TIMEOUT)
}

/// True if a pod of the shard has lately reported progress in copying a backup.
pub fn is_copying(shard: &MultiShard) -> bool {
    shard.status.as_ref().is_some_and(|status| !status.copies.is_empty())
}

/// True if a shard is restored from a backup of the source.
fn is_restored_from(shard: &MultiShard, source: &MultiShard) -> bool {
    let Some(from) = shard.spec.restore_from.as_deref() else { return false };
    let (names, theirs) = (source_names(shard, from), &source.spec);
    let is_near = shard.namespace() == source.namespace();
    match &from.repository {
        Some(RestoreRepository { s3: Some(read), .. }) => theirs.backup.s3.as_ref().is_some_and(|written| {
            // Namespaces may have different names for one endpoint.
            read.bucket == written.bucket && read.shard_prefix(&names) == theirs.backup_prefix(written)
        }),
        Some(RestoreRepository { claim: Some(claim), .. }) => {
            is_near && claim.name == theirs.names().backup()
        }
        _ => is_near && names.name() == theirs.names().name(),
    }
}

fn may_read(job: JobRun, now: Timestamp) -> bool {
    let is_recent = |time: Timestamp| now.duration_since(time) < JOB_TIMEOUT;
    match job.ended {
        Some((ended, has_succeeded)) => !has_succeeded && is_recent(ended),
        None => job.began.is_none_or(is_recent),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn shard(namespace: &str, database: &str, restore_from: &Value) -> MultiShard {
        serde_json::from_value(json!({
            "apiVersion": "multigres.com/v1alpha1",
            "kind": "MultiShard",
            "metadata": { "name": database, "namespace": namespace },
            "spec": {
                "cluster": "prod", "database": database, "tableGroup": "default", "shard": "0-inf",
                "globalTopology": { "address": "etcd:2379", "rootPath": "/m" },
                "password": { "secretKeyRef": { "name": "s", "key": "k" } },
                "backup": {"s3": {"bucket": "b", "region": "r"}}, "restoreFrom": restore_from,
            },
        }))
        .unwrap()
    }

    #[test]
    fn restores_that_read_from_the_database_are_found() {
        let source = shard("ns", "orders", &Value::Null);
        for (namespace, restore_from, expected) in [
            ("ns", json!({"database": "orders"}), true),
            ("ns", json!({"cluster": "prod", "database": "orders"}), true),
            ("ns", json!({"cluster": "test", "database": "orders"}), false),
            ("ns", json!({"cluster": "test"}), false),
            ("other", json!({"database": "orders"}), false),
            (
                "other",
                json!({"database": "orders", "repository": {"s3": {"bucket": "b", "region": "r"}}}),
                true,
            ),
            (
                "other",
                json!({"database": "users", "repository": {"s3": {"bucket": "b", "region": "r"}}}),
                false,
            ),
            (
                "ns",
                json!({"database": "orders", "repository": {"s3": {"bucket": "c", "region": "r"}}}),
                false,
            ),
            ("ns", Value::Null, false),
        ] {
            let restored = shard(namespace, "restored", &restore_from);
            assert_eq!(is_restored_from(&restored, &source), expected, "{namespace} {restore_from}");
        }
    }

    #[test]
    fn each_shard_waits_only_for_its_own_reader() {
        let placed = |mut shard: MultiShard, (group, range): (&str, &str)| {
            (shard.spec.table_group, shard.spec.shard) = (group.to_owned(), range.to_owned());
            shard
        };
        let source = placed(shard("ns", "orders", &Value::Null), ("tg", "0-80"));
        for (place, range, expected) in [
            (("tg", "0-80"), None, true),
            (("tg", "80-inf"), None, false),
            (("other", "0-80"), None, false),
            (("tg", "0-inf"), Some("0-80"), true),
            (("tg", "0-80"), Some("80-inf"), false),
        ] {
            let restored =
                placed(shard("ns", "restored", &json!({"database": "orders", "shard": range})), place);
            assert_eq!(is_restored_from(&restored, &source), expected, "{place:?} {range:?}");
        }
    }

    #[test]
    fn backups_wait_for_other_namespaces_for_at_most_three_days_in_a_row() {
        let mut far_since = None;
        for (hour, readers, expected) in [
            (0, "", false),
            (1, "other", true),
            (72, "third", true),
            (73, "other", false),
            (74, "other own", true),
            (75, "other", false),
            (76, "", false),
            (77, "other", true),
        ] {
            let readers: Vec<&str> = readers.split_whitespace().collect();
            let now = Timestamp::UNIX_EPOCH + SignedDuration::from_hours(hour);
            assert_eq!(awaits("own", &readers, &mut far_since, now), expected, "{hour} {readers:?}");
        }
    }

    #[test]
    fn backups_wait_for_a_restore_job_for_at_most_a_day() {
        let began: Timestamp = "2026-11-30T02:00:00Z".parse().unwrap();
        let running = JobRun { began: Some(began), ..JobRun::default() };
        for (job, hours, expected) in [
            (JobRun::default(), 0, true),
            (running, 23, true),
            (running, 24, false),
            (JobRun { ended: Some((began, false)), ..running }, 23, true),
            (JobRun { ended: Some((began, false)), ..running }, 24, false),
            (JobRun { ended: Some((began, true)), ..running }, 0, false),
        ] {
            assert_eq!(may_read(job, began + SignedDuration::from_hours(hours)), expected, "{job:?}");
        }
    }
}
