//! Finds out if a Job reads the backups of a shard: a restore of another database, or the shard's own drill. The
//! retention waits for it, because it might remove the backup that the Job reads.

use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;

use crate::controllers::context::Context;
use crate::observe::{JobRun, ObjectKey};

/// Longest time for which the retention waits for a Job. Its pod may never start, and the archive would grow until
/// its volume is full.
const JOB_TIMEOUT: SignedDuration = SignedDuration::from_hours(24);

/// True while a Job reads the backups of a shard.
pub fn has_reader(shard: &MultiShard, cx: &Context) -> bool {
    let namespace = shard.namespace_str();
    let runs = |job: &str| {
        let job = cx.objects.get(&ObjectKey::new("Job", namespace, job));
        job.is_some_and(|job| is_running(job.job.as_deref().copied().unwrap_or_default(), cx.clock.now().0))
    };
    let others = cx.stores.shards.state();
    let mut restored = others.iter().filter(|other| is_restored_from(other, shard));
    runs(&shard.spec.names().drill()) || restored.any(|other| runs(&other.spec.names().restore()))
}

/// True if a shard is restored from a backup of the source.
fn is_restored_from(shard: &MultiShard, source: &MultiShard) -> bool {
    let Some(from) = shard.spec.restore_from.as_deref() else { return false };
    let (own, theirs) = (&shard.spec, &source.spec);
    shard.namespace() == source.namespace()
        && from.source(&own.cluster, &own.database) == (theirs.cluster.as_str(), theirs.database.as_str())
        && own.table_group == theirs.table_group
        && *from.shard.as_ref().unwrap_or(&own.shard) == theirs.shard
}

fn is_running(job: JobRun, now: Timestamp) -> bool {
    job.ended.is_none() && job.began.is_none_or(|began| now.duration_since(began) < JOB_TIMEOUT)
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
                "backup": {}, "restoreFrom": restore_from,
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
    fn backups_wait_for_a_restore_job_for_at_most_a_day() {
        let began: Timestamp = "2026-11-30T02:00:00Z".parse().unwrap();
        let running = JobRun { began: Some(began), ..JobRun::default() };
        for (job, hours, expected) in [
            (JobRun::default(), 0, true),
            (running, 23, true),
            (running, 24, false),
            (JobRun { ended: Some((began, false)), ..running }, 0, false),
            (JobRun { ended: Some((began, true)), ..running }, 0, false),
        ] {
            assert_eq!(is_running(job, began + SignedDuration::from_hours(hours)), expected, "{job:?}");
        }
    }
}
