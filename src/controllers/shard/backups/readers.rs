//! Finds out if a Job reads the backups of a shard: a restore of another database, or the shard's own drill or rehearsal. The
//! retention waits for it, because it might remove the backup that the Job reads.

use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::{Api, LogParams};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, RestoreRepository};
use multigres_planner::upkeep::restore::{awaits, may_read};
use tokio::time::timeout;

use crate::controllers::shard::Context;
use crate::controllers::shard::restore::{job_message, source_names};
use crate::observe::ObjectKey;

/// Seconds without output after which an overdue Job counts as stuck.
const SILENCE: i64 = 3600;
/// Time for which the retention rests after it has found that such a Job advances.
const INTERVAL: Duration = Duration::from_mins(5);
/// Longest wait for a log. A kubelet that is down must not delay the shard.
const BOUND: Duration = Duration::from_secs(2);

/// True while a Job reads the backups of a shard, or a restore has failed and may be tried again.
pub async fn has_reader(shard: &MultiShard, cx: &Context) -> bool {
    let (now, moment) = (cx.clock.now().0, cx.clock.moment());
    if cx.memory.backups.known(shard, |known| !moment.is_due(known.slow_reader, INTERVAL)) {
        return true;
    }
    let (own, shards) = (shard.namespace_str(), cx.stores.shards.state());
    let names = shard.spec.names();
    let mut jobs = vec![(own, names.drill(), "drill"), (own, names.rehearsal(), "rehearse")];
    for other in shards.iter().filter(|other| is_restored_from(other, shard)) {
        jobs.push((other.namespace_str(), other.spec.names().restore(), "data"));
    }
    let (mut readers, mut is_slow) = (Vec::new(), false);
    for (namespace, name, container) in jobs {
        let Some(job) = cx.objects.get(&ObjectKey::new("Job", namespace, &name)) else { continue };
        let job = job.job.as_deref().copied().unwrap_or_default();
        if may_read(job, now) && (job.ended.is_none() || container == "data") {
            readers.push(namespace);
        } else if job.ended.is_none() && advances(cx, namespace, &name, container).await {
            readers.push(namespace);
            is_slow = true;
        }
    }
    cx.memory.backups.known(shard, |known| {
        let waits = awaits(own, &readers, &mut known.far_readers, now);
        known.slow_reader = (waits && is_slow).then_some(moment);
        waits
    })
}

/// True if the container of a Job runs, unless it is known to be silent. It prints the progress of its copy and its replay.
async fn advances(cx: &Context, namespace: &str, job: &str, container: &str) -> bool {
    let pods = job_message::pods(cx, namespace, job).await;
    let Some(pod) = pods.first().filter(|pod| is_running(pod, container)) else { return false };
    let recent = LogParams {
        container: Some(container.to_owned()),
        since_seconds: Some(SILENCE),
        tail_lines: Some(1),
        ..LogParams::default()
    };
    let api: Api<Pod> = Api::namespaced(cx.client.clone(), namespace);
    let log = timeout(BOUND, api.logs(&pod.name_any(), &recent)).await;
    !matches!(log, Ok(Ok(log)) if log.is_empty())
}

fn is_running(pod: &Pod, container: &str) -> bool {
    let Some(status) = &pod.status else { return false };
    let mut all =
        [&status.container_statuses, &status.init_container_statuses].into_iter().flatten().flatten();
    pod.metadata.deletion_timestamp.is_none()
        && all.any(|one| {
            one.name == container && one.state.as_ref().is_some_and(|state| state.running.is_some())
        })
}

/// True if a pod of the shard has lately reported progress in copying a backup.
pub fn is_copying(shard: &MultiShard) -> bool {
    shard.status.as_ref().is_some_and(|status| !status.copies.is_empty())
}

/// True if a shard is restored from a backup of the source.
fn is_restored_from(shard: &MultiShard, source: &MultiShard) -> bool {
    let Some(from) = shard.spec.restore_from.as_deref() else { return false };
    let (names, theirs) = (source_names(shard, from), &source.spec);
    let names =
        multigres_crds::names::Shard { version: from.data_version.unwrap_or(theirs.version()), ..names };
    let is_near = shard.namespace() == source.namespace();
    match &from.repository {
        Some(RestoreRepository { s3: Some(read), .. }) => theirs.backup.s3.as_ref().is_some_and(|written| {
            // Namespaces may have different names for one endpoint.
            read.bucket == written.bucket && read.shard_prefix(&names) == theirs.backup_prefix(written)
        }),
        Some(RestoreRepository { claim: Some(claim), .. }) => {
            is_near
                && multigres_crds::names::backup_claim_number(&theirs.first_backup_claim(), &claim.name)
                    .is_some()
        }
        _ => is_near && names.name() == theirs.names().name() && shard.metadata.name != source.metadata.name,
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
}
