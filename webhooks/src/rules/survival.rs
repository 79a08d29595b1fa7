//! Warns about layouts whose writes stop with one of several cells.

use std::collections::BTreeMap;

use multigres_crds::v1alpha1::{DurabilityPolicy, PoolType};

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::report::quote;
use crate::rules::availability::each_known_group;
use crate::rules::text::{count, table_group};

/// Number of table groups that get a warning of their own.
const MOST_NAMED: i64 = 10;

rule!(
    /// An election needs a majority of a shard's voters, and with `AT_LEAST_2` all but one, so a cell may have too many.
    W35 = cluster: loss_of_a_cell
);

fn loss_of_a_cell(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    if cx.new.spec().cells.templates.len() < 2 {
        return;
    }
    let mut found = 0;
    for (database, group) in each_known_group(cx) {
        let mut cells: BTreeMap<&str, i32> = BTreeMap::new();
        for pool in group.pools.iter().filter(|pool| pool.type_ == PoolType::Replica) {
            *cells.entry(pool.cell).or_default() += pool.fields.replicas();
        }
        cells.retain(|cell, voters| *voters > 0 && !cell.is_empty());
        let voters: i32 = cells.values().sum();
        let Some((cell, &most)) =
            cells.iter().rev().max_by_key(|(_, voters)| **voters).filter(|_| voters >= 3)
        else {
            continue;
        };
        let policy = database.template.spec.policy();
        let remedy = if cells.len() < 3 {
            "use three cells"
        } else if 2 * most >= voters {
            "put fewer than half of the voters there"
        } else if policy == DurabilityPolicy::AtLeast2 && most > 1 {
            "use one voter per cell, or MULTI_CELL_AT_LEAST_2"
        } else {
            continue;
        };
        found += 1;
        if found <= MOST_NAMED {
            let shard = table_group(&database.template.name, group.name);
            report.warn(format!("{remedy}: writes of {shard} can stop with cell {}", quote(cell)));
        }
    }
    if found > MOST_NAMED {
        report.warn(format!(
            "writes of {} can stop with one cell",
            count(found - MOST_NAMED, "more table group")
        ));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::{create, found};
    use crate::knowledge::lookup::Offline;
    use crate::testing::{FULL, SHORT, edit, edited, small, volume};

    #[test]
    fn a_cell_without_which_no_election_succeeds_is_named() {
        const MULTI: &str = "MULTI_CELL_AT_LEAST_2";
        for (voters, policy, remedy) in [
            (&[1, 1, 1][..], "AT_LEAST_2", None),
            (&[1, 1, 1], MULTI, None),
            (&[2, 2, 2], MULTI, None),
            (&[2, 2, 1], MULTI, None),
            // W06 warns.
            (&[1, 1], MULTI, None),
            (&[2, 2, 2], "AT_LEAST_2", Some("use one voter per cell, or MULTI_CELL_AT_LEAST_2")),
            (&[2, 1, 1], MULTI, Some("put fewer than half of the voters there")),
            (&[3, 3], MULTI, Some("use three cells")),
            (&[2, 1, 0], "AT_LEAST_2", Some("use three cells")),
        ] {
            let pool = |(replicas, cell): (&i32, &str)| json!({"type": "replica", "cell": cell, "replicas": replicas, "dataVolumeClaimTemplate": volume("1Gi")});
            let pools: Value = voters.iter().zip(["a", "b", "c"]).map(pool).collect();
            let edits = vec![
                edit(SHORT, "/spec/pools", json!([])),
                edit(FULL, "/spec/tableGroups/0/shardTemplate/pools", pools),
                edit(FULL, "/spec/durabilityPolicy", json!(policy)),
            ];
            let warning =
                remedy.map(|remedy| format!("{remedy}: writes of \"full\" can stop with cell \"a\""));
            create("W35", &[(edits, warning.as_deref().as_slice())]);
        }
    }

    #[test]
    fn many_table_groups_are_counted() {
        let pool =
            json!({"type": "replica", "cell": "a", "replicas": 3, "dataVolumeClaimTemplate": volume("1Gi")});
        let group = |index| json!({"name": format!("g{index}"), "partitioning": {"shards": 1}, "shardTemplate": {"pools": [pool]}});
        let edits = [
            edit(SHORT, "/spec/pools", json!([])),
            edit(FULL, "/spec/tableGroups", (0..12).map(group).collect()),
        ];
        let warnings = found("W35", &edited(small(), &edits), None, &Offline);
        assert_eq!(warnings[10..], ["writes of 2 more table groups can stop with one cell"]);
    }
}
