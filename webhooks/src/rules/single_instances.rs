//! The rule for databases with a single instance.

use multigres_crds::resolve::{TableGroupSource, is_single};
use multigres_crds::v1alpha1::PoolType;

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::View;
use crate::report::Reason;
use crate::rules::pools::is_known;

const POLICY: &str = "spec.durabilityPolicy";

rule!(
    /// With `AT_LEAST_1`, a shard has no second instance, which could lack commits.
    C40 = cluster: only_instance, child: only_instance_of_shard
);

fn only_instance(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|path, database| {
        if is_single(&database.template.spec) {
            let groups = database.groups.iter().filter(|group| is_known(cx, database, group));
            let instances = groups.fold(0, |most, group| group.instances().max(most));
            let has_one_voter = |group: &TableGroupSource<'_>| {
                let voters = group.pools.iter().filter(|pool| pool.type_ == PoolType::Replica);
                voters.map(|pool| i64::from(pool.fields.replicas())).sum::<i64>() == 1
            };
            if instances > 1 && database.groups.iter().all(has_one_voter) {
                let message =
                    "a single instance cannot have read replicas; remove them, or use three instances";
                return report.error(database.policy_path(), Reason::Invalid, instances, message);
            }
            check(&path.field(POLICY), instances, report);
        }
    });
}

fn only_instance_of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let ChildSpec::MultiShard(spec) = cx.new.spec else { return };
    if spec.durability_policy.is_single() && cx.new.knows(&Path::new("spec.pools")) {
        let instances = spec.pools.iter().map(|pool| pool.replicas).fold(0, i32::saturating_add);
        check(&Path::new(POLICY), instances, report);
    }
}

fn check(path: &Path<'_>, instances: i32, report: &mut Reporter<'_>) {
    if instances > 1 {
        let message = format!(
            "AT_LEAST_1 is for one instance, but a shard has {instances}; keep one, or use AT_LEAST_2"
        );
        report.error(path, Reason::Invalid, instances, message);
    }
}

/// True if a cluster has a database with standbys.
pub(super) fn holds_elections(view: &View<'_>) -> bool {
    view.databases.iter().any(|database| !is_single(&database.template.spec))
}

/// True if a cluster has databases, and none with standbys.
pub(super) fn has_only_singles(view: &View<'_>) -> bool {
    !view.databases.is_empty() && !holds_elections(view)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::{create, refusals, update};
    use crate::testing::{Edit, FULL, SHORT, edit, small};

    fn pool(field: &str, value: Value) -> Edit {
        edit(FULL, &format!("/spec/tableGroups/0/shardTemplate/pools/{field}"), value)
    }

    fn single() -> Vec<Edit> {
        vec![
            edit(FULL, "/spec/durabilityPolicy", json!("AT_LEAST_1")),
            pool("0/replicas", json!(1)),
            pool("1/replicas", json!(0)),
        ]
    }

    #[test]
    fn the_only_instance_stays_alone_and_in_its_place() {
        const POOLS: &str = "tableGroups[0].shardTemplate.pools";
        for (id, change, reason, field) in [
            ("C40", pool("0/replicas", json!(2)), "Invalid", "durabilityPolicy"),
            ("C40", pool("1/replicas", json!(1)), "Invalid", "durabilityPolicy"),
            (
                "C12",
                pool("0/replicas", json!(0)),
                "Invalid",
                "tableGroups[0].shardTemplate.pools[0].replicas",
            ),
            (
                "U11",
                edit(FULL, "/spec/durabilityPolicy", json!("MULTI_CELL_AT_LEAST_2")),
                "Forbidden",
                "durabilityPolicy",
            ),
            ("U13", pool("0/name", json!("other")), "Forbidden", POOLS),
        ] {
            create(id, &[(single(), &[])]);
            let error = format!("{reason} spec.databases.templates[1].spec.{field}");
            update(id, &[(single(), vec![change], &[&error])]);
        }
    }

    #[test]
    fn one_instance_becomes_several_but_not_the_reverse() {
        let instances = |count: i32| [edit(SHORT, "/spec", json!({"instances": count, "storage": "1Gi"}))];
        let one_cell = [edit(FULL, "", json!(null)), edit("/spec", "/cells/templates/1", json!(null))];
        for (old, new, expected) in [(1, 3, ""), (3, 1, "set it back, and restore the database to a new one")]
        {
            let said = refusals("U11", &[&one_cell[..], &instances(old)].concat(), &instances(new));
            assert!(said.ends_with(expected) && said.is_empty() == expected.is_empty(), "{said}");
        }
    }

    #[test]
    fn the_warnings_are_about_the_instance_and_not_about_elections() {
        let alone = |orchestrators: i32| {
            let others = vec![
                edit(SHORT, "", json!(null)),
                edit("/spec", "/cells/templates/1", json!(null)),
                edit("/spec", "/globalTopoServer/managedSpec", json!({"replicas": 1})),
                edit("/spec", "/orchestrator", json!({"spec": {"replicas": orchestrators}})),
            ];
            [single(), others].concat()
        };
        let risk =
            "\"full\" has one instance: a restart or a lost node stops it, and a lost volume loses commits";
        create("W06", &[(alone(0), &[risk])]);
        for id in ["W08", "W11", "W24"] {
            create(id, &[(alone(0), &[]), (alone(1), &[])]);
        }
        let standbys = edit("/spec", "/databases", small()["spec"]["databases"].clone());
        let needed =
            "orchestrator.spec.replicas is 0: databases get no primary without an orchestrator; use 1";
        update("W24", &[(alone(0), vec![standbys], &[needed])]);
    }

    #[test]
    fn no_advice_leads_to_another_refusal() {
        let class = || vec![pool("0/dataVolumeClaimTemplate/storageClassName", json!("other"))];
        let policy = || vec![edit(FULL, "/spec/durabilityPolicy", json!(null))];
        let shrink = vec![pool("0/replicas", json!(1)), pool("1/replicas", json!(0))];
        for (id, before, edits, advice) in [
            ("U06", vec![], class(), "add a pool"),
            ("U06", single(), class(), "restore the database"),
            ("C12", vec![], shrink, "restore the database"),
            ("C12", single(), policy(), "set durabilityPolicy"),
        ] {
            let said = refusals(id, &before, &edits);
            assert!(said.contains(advice), "{id}: {said}");
        }
        update("U06", &[(single(), policy(), &[])]);
    }
}
