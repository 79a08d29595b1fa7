use std::sync::Arc;

use multigres_crds::v1alpha1::{MultigresBackup, MultigresCluster};
use serde_json::{Value, json};

use super::*;
use crate::engine::testing::{Recorded, found};
use crate::knowledge::lookup::{Known, Lookup, Offline};
use crate::testing::{FULL, edit, edited, small, volume};

const PATH: &str = "spec.databases.templates[1].spec.restoreFrom";
const END: &str = "2026-11-30T02:05:00Z";
/// The table groups of the source.
const GROUPS: &[(&str, i32)] = &[("default", 1), ("big", 2)];

/// The small cluster with units, in which the database `full` has these table groups and this `restoreFrom`.
fn cluster(groups: &[(&str, i32)], from: Value) -> Value {
    let pool =
        json!({"type": "replica", "cell": "a", "replicas": 3, "dataVolumeClaimTemplate": volume("10Gi")});
    let group = |(name, shards): &(&str, i32)| json!({"name": name, "partitioning": {"shards": shards}, "shardTemplate": {"pools": [pool]}});
    let edits = [
        edit("/spec/databases", "/defaultDatabase", json!("short")),
        edit(FULL, "/spec/tableGroups", groups.iter().map(group).collect()),
        edit(FULL, "/spec/restoreFrom", from),
    ];
    edited(small(), &edits)
}

/// Cluster `prod` with a backup, in which only the shard `big/80-inf` has more than 10 GiB.
fn prod() -> Recorded {
    let mut prod = cluster(GROUPS, Value::Null);
    prod["metadata"]["name"] = json!("prod");
    prod["status"] = json!({"databases": {"full": {"backup": {"count": 1, "earliestRecoverable": END}}}});
    let prod: MultigresCluster = serde_json::from_value(prod).unwrap();
    let parts = [("default", "0-inf", 1_i64), ("big", "0-80", 2), ("big", "80-inf", 20)];
    let parts = parts.map(|(group, shard, size)| json!({"tableGroup": group, "shard": shard, "sizeBytes": size << 30, "backupId": "20261130-020003F"}));
    let complete = json!({"type": "Complete", "status": "True", "reason": "X", "message": "", "lastTransitionTime": END});
    let backup: MultigresBackup = serde_json::from_value(json!({
        "metadata": {"name": "b"}, "spec": {"cluster": "prod", "database": "full"},
        "status": {"conditions": [complete], "completionTime": END, "shards": parts},
    }))
    .unwrap();
    Recorded { clusters: vec![Arc::new(prod)], backups: vec![Arc::new(backup)], now: None }
}

/// A namespace without clusters, in which these shards of the database `full` of a cluster have a volume.
struct Volumes {
    cluster: &'static str,
    shards: &'static [(&'static str, &'static str)],
    pool: Option<&'static str>,
}

impl Lookup for Volumes {
    fn cluster_names(&self, _: &str) -> Known<BTreeSet<String>> {
        Known::Yes(BTreeSet::new())
    }

    fn databases(&self, _: &str, _: &str) -> Known<BTreeSet<String>> {
        Known::Yes(BTreeSet::new())
    }

    fn claims(&self, _: &str, wanted: &StringMap) -> Known<Vec<Claim>> {
        let claim = |&(table_group, shard): &(&str, &str)| {
            let shard =
                names::Shard { cluster: self.cluster, database: "full", table_group, shard, version: 1 };
            let labels = Labels::of_shard(&shard).selector();
            let claim =
                Claim { name: shard.backup(), pool: self.pool.map(str::to_owned), ..Claim::default() };
            wanted.iter().all(|(key, value)| labels.get(key) == Some(value)).then_some(claim)
        };
        Known::Yes(self.shards.iter().filter_map(claim).collect())
    }
}

const ALL: &[(&str, &str)] = &[("default", "0-inf"), ("big", "0-80"), ("big", "80-inf")];

fn findings(rule: &str, new: &Value, old: Option<&Value>, lookup: &dyn Lookup) -> Vec<String> {
    found(rule, new, old, lookup).iter().map(|finding| finding.replace(PATH, "~")).collect()
}

#[test]
fn several_shards_are_restored_only_to_a_time_or_to_their_ends() {
    let s3 = json!({"bucket": "b", "region": "us-east-1"});
    for (from, expected) in [
        (json!({}), None),
        (json!({"target": {"time": END}}), None),
        (json!({"repository": {"s3": s3}}), None),
        (json!({"target": {"lsn": "0/1"}}), Some("Forbidden ~.target.lsn")),
        (json!({"target": {"name": "noon"}}), Some("Forbidden ~.target.name")),
        (json!({"target": {"backup": "20261130-020003F"}}), Some("Forbidden ~.target.backup")),
        (json!({"shard": "0-80"}), Some("Forbidden ~.shard")),
        (json!({"repository": {"claim": {"name": "a"}}}), Some("Forbidden ~.repository.claim")),
    ] {
        for groups in [&[("big", 2)][..], &[("default", 1), ("other", 1)]] {
            let found = findings("R01", &cluster(groups, from.clone()), None, &Offline);
            assert_eq!(found, expected.as_slice(), "{from} {groups:?}");
        }
        assert!(findings("R01", &cluster(&[("big", 1)], from.clone()), None, &Offline).is_empty(), "{from}");
    }
}

#[test]
fn the_shards_are_those_of_the_source() {
    let refused = &["Forbidden ~"][..];
    let early = json!({"time": "2026-11-30T02:00:00Z"});
    for (groups, shard, target, expected) in [
        (GROUPS, None, None, &[][..]),
        (&[("big", 2), ("default", 1)], None, None, &[]),
        (&[("default", 1), ("big", 4)], None, None, refused),
        (&[("default", 1)], None, None, refused),
        (&[("default", 1), ("big", 2), ("new", 1)], None, None, refused),
        (GROUPS, None, Some(&early), &["Invalid ~.target.time"]),
        // One shard may reach further back than all of them.
        (&[("big", 1)], Some("80-inf"), Some(&early), &[]),
        (&[("big", 1)], Some("40-80"), None, refused),
    ] {
        let mut from = json!({"cluster": "prod", "shard": shard, "target": target});
        from.as_object_mut().unwrap().retain(|_, value| !value.is_null());
        let found = findings("R01", &cluster(groups, from), None, &prod());
        assert_eq!(found, expected, "{groups:?} {shard:?}");
    }
}

#[test]
fn a_source_that_is_gone_needs_a_volume_for_each_shard() {
    let unused = "no shard is restored from volume \"prod-full-big-0-80-backup\": add its table group, or name it in repository.claim";
    for (groups, shards, pool, expected) in [
        (GROUPS, ALL, None, None),
        (GROUPS, &ALL[..2], None, Some("NotFound ~")),
        (&[("default", 1), ("big", 4)], ALL, None, Some("NotFound ~")),
        (&[("default", 1)], ALL, None, Some(unused)),
        // Only the volumes of instances are left.
        (GROUPS, ALL, Some("a"), Some("NotFound ~.cluster")),
    ] {
        let (new, volumes) =
            (cluster(groups, json!({"cluster": "prod"})), Volumes { cluster: "prod", shards, pool });
        assert_eq!(findings("R01", &new, None, &volumes), expected.as_slice(), "{groups:?} {shards:?}");
    }
}

#[test]
fn no_update_separates_the_shards_of_a_restore() {
    let from = json!({"cluster": "prod"});
    let more = &[("default", 1), ("big", 2), ("new", 1)][..];
    for (restored, groups, then, is_refused) in [
        (0, GROUPS, json!({"cluster": "other"}), false),
        (0, more, from.clone(), false),
        (1, GROUPS, json!({"cluster": "other"}), true),
        (2, GROUPS, Value::Null, true),
        (2, GROUPS, from.clone(), false),
        (3, GROUPS, Value::Null, false),
        (3, more, from.clone(), true),
        (3, more, Value::Null, false),
    ] {
        let mut old = cluster(GROUPS, from.clone());
        // The first instances have volumes before the status says that there is data.
        let initialized = if restored > 1 { "True" } else { "False" };
        old["status"] = json!({"databases": {"full": {"initialized": initialized}}});
        let volumes = Volumes { cluster: "c", shards: &ALL[..restored], pool: Some("a") };
        let found = findings("R03", &cluster(groups, then.clone()), Some(&old), &volumes);
        assert_eq!(found, is_refused.then_some("Forbidden ~").as_slice(), "{restored} {groups:?} {then}");
    }
}

#[test]
fn each_shard_needs_room_only_for_its_own_data() {
    let too_small = |group: usize| {
        format!(
            "Invalid spec.databases.templates[1].spec.tableGroups[{group}].shardTemplate.pools[0].\
             dataVolumeClaimTemplate.resources.requests.storage"
        )
    };
    for (groups, from, expected) in [
        (GROUPS, json!({"cluster": "prod"}), Some(too_small(1))),
        (&[("big", 1)], json!({"cluster": "prod", "shard": "80-inf"}), Some(too_small(0))),
        (&[("big", 1)], json!({"cluster": "prod", "shard": "0-80"}), None),
    ] {
        assert_eq!(found("R04", &cluster(groups, from), None, &prod()), expected.as_slice(), "{groups:?}");
    }
}

#[test]
fn the_warning_names_no_single_backup_for_several_shards() {
    let found = found("W21", &cluster(GROUPS, json!({"cluster": "prod"})), None, &prod());
    assert_eq!(
        found[0],
        "\"full\": restored from a backup of each of 3 shards and all WAL; the source is only read"
    );
}

#[test]
fn a_database_with_retained_data_needs_no_source() {
    let new = cluster(GROUPS, json!({"cluster": "prod"}));
    for (shards, pool, is_restored) in
        [(ALL, Some("a"), false), (&ALL[..2], Some("a"), true), (ALL, None, true)]
    {
        let volumes = Volumes { cluster: "c", shards, pool };
        let expected = is_restored.then_some("NotFound ~.cluster");
        assert_eq!(findings("R01", &new, None, &volumes), expected.as_slice(), "{shards:?} {pool:?}");
        assert_eq!(findings("W21", &new, None, &volumes).is_empty(), !is_restored);
    }
}
