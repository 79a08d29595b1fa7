//! The rule for logical slots that follow the primary.

use multigres_crds::parameter::{find, integer};
use multigres_crds::resolve::{is_single, parameters};
use multigres_crds::v1alpha1::{PoolType, StringMap};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::Reason;
use crate::rules::images::PostgresImage;

/// The first version of PostgreSQL whose standbys copy slots.
const FIRST_MAJOR: u32 = 17;
/// The value of `max_replication_slots` that Multigres v0.1.0 sets.
const DEFAULT_SLOTS: i32 = 5;

rule!(
    /// `slotFailover` needs standbys, PostgreSQL 17, and one replication slot for each instance that votes.
    P09 = cluster: can_follow, child: can_follow_in_shard
);

/// The settings of a shard that decide if its slots can follow the primary.
struct Shard<'a> {
    is_single: bool,
    oldest: Option<u32>,
    voters: i32,
    parameters: &'a StringMap,
}

fn can_follow(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let cluster = cx.new.spec();
    cx.new.each_database(|path, database| {
        let spec = &database.template.spec;
        let problem = database.groups.iter().filter(|_| spec.slot_failover == Some(true)).find_map(|group| {
            let voters = || group.pools.iter().filter(|pool| pool.type_ == PoolType::Replica);
            problem(&Shard {
                is_single: is_single(spec),
                oldest: voters().filter_map(|pool| PostgresImage::of(cluster, spec, pool).major()).min(),
                voters: voters().map(|pool| pool.fields.replicas()).fold(0, i32::saturating_add),
                parameters: &parameters(cluster, spec, group),
            })
        });
        if let Some(problem) = problem {
            report.error(&path.field("spec.slotFailover"), Reason::Invalid, true, problem);
        }
    });
}

fn can_follow_in_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let ChildSpec::MultiShard(spec) = cx.new.spec else { return };
    if !spec.pools.iter().any(|pool| pool.slot_failover) {
        return;
    }
    let is_mixed = spec.pools.iter().any(|pool| pool.slot_failover != (pool.type_ == PoolType::Replica));
    let mixed =
        is_mixed.then(|| "slotFailover is for all pools of the type replica; set it there only".to_owned());
    let shard = Shard {
        is_single: spec.durability_policy.is_single(),
        oldest: spec
            .voting_pools()
            .filter_map(|pool| PostgresImage::named(&pool.postgres.image).major())
            .min(),
        voters: spec.voting_pools().map(|pool| pool.replicas).fold(0, i32::saturating_add),
        parameters: &spec.parameters,
    };
    if let Some(problem) = mixed.or_else(|| problem(&shard)) {
        report.error(&Path::new("spec.pools"), Reason::Invalid, "slotFailover", problem);
    }
}

fn problem(&Shard { is_single, oldest, voters, parameters }: &Shard<'_>) -> Option<String> {
    let slots = find(parameters, "max_replication_slots").and_then(|(_, value)| integer(value));
    let slots = slots.unwrap_or(DEFAULT_SLOTS);
    if is_single {
        Some("a single instance keeps its slots anyway; remove slotFailover".to_owned())
    } else if let Some(major) = oldest.filter(|major| *major < FIRST_MAJOR) {
        Some(format!(
            "PostgreSQL {major} cannot copy slots; use {FIRST_MAJOR} or later, or remove slotFailover"
        ))
    } else {
        (slots <= voters).then(|| {
            format!("{voters} voters leave none of {slots} slots to consumers; raise max_replication_slots")
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::create;
    use crate::testing::{FULL, edit};

    #[test]
    fn slots_follow_only_where_they_can() {
        let with = |change| vec![edit(FULL, "/spec/slotFailover", json!(true)), change];
        let slots = |slots: &str| {
            with(edit(FULL, "/spec/postgresql", json!({"parameters": {"max_replication_slots": slots}})))
        };
        let error: &[&str] = &["Invalid spec.databases.templates[1].spec.slotFailover"];
        create(
            "P09",
            &[
                (slots("4"), &[]),
                (slots("2"), error),
                (with(edit(FULL, "/spec/images", json!({"postgres": "postgres:16.4"}))), error),
                (with(edit(FULL, "/spec/durabilityPolicy", json!("AT_LEAST_1"))), error),
            ],
        );
    }
}
