//! Checks a table group or a pool that returns to the spec while it still runs. The old spec says nothing about it.

use multigres_crds::resolve::{self, TableGroupSource, key_ranges};
use multigres_crds::v1alpha1::MultiShard;
use serde_json::json;

use super::{conflicts, other_initdb};
use crate::engine::findings::Reporter;
use crate::engine::rule::ClusterContext;
use crate::knowledge::impact::{is_held, is_observed};
use crate::knowledge::lookup::Known;
use crate::report::{Reason, quote};

pub(super) fn check(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = cx.old.as_ref().filter(|old| is_held(old.cluster) || !is_observed(old.cluster)) else {
        return;
    };
    let mut added = Vec::new();
    for (database, group) in cx.new.groups() {
        let before = old.group(&database.template.name, group.name).map(|(_, group)| group);
        let pools = group.pools.iter().filter(|pool| {
            before.is_none_or(|before| before.pools.iter().all(|other| other.name != pool.name))
        });
        let pools: Vec<String> = pools.map(|pool| pool.name.to_string()).collect();
        if !pools.is_empty() {
            added.push((database, group, before.is_none(), pools));
        }
    }
    if added.is_empty() {
        return;
    }
    let Known::Yes(existing) = cx.lookup.controlled_children(old.cluster) else { return };
    let desired: Vec<MultiShard> = resolve::shards(cx.new.cluster).collect();
    for (database, group, is_whole, pools) in added {
        let name = &database.template.name;
        let is_of_group =
            |shard: &&MultiShard| shard.spec.database == *name && shard.spec.table_group == group.name;
        let running: Vec<&MultiShard> = existing.shards.iter().filter(is_of_group).collect();
        let returns = is_whole
            || running.iter().flat_map(|shard| &shard.spec.pools).any(|pool| pools.contains(&pool.name));
        let Some(wanted) = desired.iter().find(is_of_group).filter(|_| returns) else { continue };
        // A rule has one error for each path.
        let problem = problems(&running, wanted, group, cx).join(". Its ");
        if !problem.is_empty() {
            let message = format!("{} still runs as before the removal, and its {problem}", quote(name));
            report.error(database.group_path(group), Reason::Forbidden, problem, message);
        }
    }
}

/// The reasons for which the running shards of a group cannot become like the first wanted one.
fn problems(
    running: &[&MultiShard],
    wanted: &MultiShard,
    group: &TableGroupSource<'_>,
    cx: &ClusterContext<'_>,
) -> Vec<String> {
    let ranges = key_ranges(group.shards);
    if running.iter().any(|shard| !ranges.contains(&shard.spec.shard)) {
        return vec![format!("number of shards cannot be changed; set it back to {}", running.len())];
    }
    let Some(same) = running.iter().find(|shard| shard.spec.shard == wanted.spec.shard) else {
        return Vec::new();
    };
    let (new, old) = (json!(wanted), json!(same));
    let causes =
        crate::json::of(&new, |new| crate::json::of(&old, |old| conflicts::<MultiShard>(new, old, cx)));
    let causes = causes.into_iter().chain(other_initdb(&same.spec, &wanted.spec));
    causes.map(|cause| format!("{} {}", cause.field, cause.message)).collect()
}
