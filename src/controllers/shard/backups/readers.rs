//! Finds out if a Job reads the backups of a shard: a restore of another database, or the shard's own drill. The
//! retention waits for it, because it might remove the backup that the Job reads.

use kube::ResourceExt;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, RestoreRepository};
use multigres_planner::upkeep::restore::{awaits, may_read};

use crate::controllers::shard::Context;
use crate::controllers::shard::restore::source_names;
use crate::observe::ObjectKey;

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
    cx.memory.backups.known(shard, |known| awaits(namespace, &readers, &mut known.far_readers, now))
        || job(shard, shard.spec.names().drill()).is_some_and(|job| job.ended.is_none() && may_read(job, now))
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
