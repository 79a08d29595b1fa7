//! What new and restored data have in common.

use multigres_agent::facts::{FirstBackup, FirstRule};
use multigres_crds::v1alpha1::MultiShardSpec;

/// The rule with which the consensus begins.
pub fn first_rule(shard: &MultiShardSpec, coordinator: String) -> FirstRule {
    let policy = shard.durability_policy;
    FirstRule {
        coordinator,
        policy: policy.as_str().to_owned(),
        quorum: policy.quorum_type().to_owned(),
        copies: policy.copies(),
    }
}

/// The first backup. Poolers see only backups with these annotations.
pub fn first_backup(shard: &MultiShardSpec, job: String) -> FirstBackup {
    let names = shard.in_multigres();
    let annotations = [("table_group", names.table_group), ("shard", names.shard)];
    FirstBackup {
        job,
        annotations: annotations.map(|(key, value)| (key.to_owned(), value.to_owned())).into(),
    }
}
