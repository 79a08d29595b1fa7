//! Rules for changes to the instances of a shard.
//!
//! A new instance restores the last backup, and gets later commits from other instances. If most instances with these
//! commits were removed at once, the commits would be lost. So an update must keep a quorum and the majority of the
//! instances. Larger changes must be made in several steps, which [`plan`] finds.

mod members;

use std::collections::BTreeSet;

use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::section_is_managed;
use multigres_crds::v1alpha1::{DurabilityPolicy, PoolType};

use crate::document::path::{FieldPath, Path};
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::View;
use crate::report::{Reason, quote};
use crate::rules::text::{LONG_FORM, table_group};
use members::{Identity, Members, identity, is_safe, plan, plan_with_one_primary};

rule!(
    /// An update keeps a quorum and the majority of a shard's primary-eligible instances: only they have the writes
    /// since the last backup.
    U13 = cluster: majority_stays, child: majority_of_shard_stays
);

fn majority_stays(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let is_managed = |view: &View<'_>| section_is_managed(view.spec(), ChildKind::MultiShard);
    let Some(old) = cx.old.as_ref().filter(|old| is_managed(old) && is_managed(&cx.new)) else { return };
    cx.new.each_kept_database(old, |_, database, before| {
        if super::corrections::stays_single(cx, &database.template.name) {
            return;
        }
        let policy = before.template.spec.policy();
        for group in &database.groups {
            let Some(before) = before.group(group.name) else { continue };
            let list = || database.pools_path(group);
            let is_known = cx.new.knows_pools(database);
            // A pool without a cell is refused, and has no name that a step could use.
            if !is_known || !old.unknown().is_empty() || group.pools.iter().any(|pool| pool.cell.is_empty()) {
                continue;
            }
            let change = InstanceChange {
                policy,
                old: Members::of_group(before),
                new: Members::of_group(group),
                form: match (before.index, group.index) {
                    _ if database.template.spec.is_short() => Form::Instances,
                    (None, None) => Form::Short,
                    _ => Form::Full,
                },
                readable: group
                    .pools
                    .iter()
                    .filter(|pool| pool.type_ == PoolType::ReadOnly)
                    .map(identity)
                    .collect(),
            };
            let shard = || table_group(&database.template.name, group.name);
            let path = |changed: Option<&Identity>| {
                let pool =
                    changed.and_then(|changed| group.pools.iter().find(|pool| identity(pool) == *changed));
                pool.map_or_else(list, |pool| database.count_path(pool))
            };
            judge(&change, shard, path, report);
        }
    });
}

fn majority_of_shard_stays(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let list = Path::new("spec.pools");
    let (ChildSpec::MultiShard(new), Some(old)) = (cx.new.spec, &cx.old) else { return };
    let ChildSpec::MultiShard(before) = old.spec else { return };
    if !cx.new.knows(&list) || !old.knows(&list) {
        return;
    }
    let readable = new.pools.iter().filter(|pool| pool.type_ == PoolType::ReadOnly);
    let change = InstanceChange {
        policy: before.durability_policy,
        old: Members::of_shard(before),
        new: Members::of_shard(new),
        form: Form::Full,
        readable: readable
            .map(|pool| Identity { cell: pool.cell.clone(), pool: pool.name.clone() })
            .collect(),
    };
    let path = |changed: Option<&Identity>| {
        let index = changed.and_then(|changed| new.pools.iter().position(|pool| pool.name == changed.pool));
        index.map_or_else(
            || FieldPath::from(&list),
            |index| {
                let name = new.pools.get(index).map_or("", |pool| &pool.name);
                FieldPath::from(&list.item(index, name).field("replicas"))
            },
        )
    };
    judge(&change, || table_group(&new.database, &new.table_group), path, report);
}

/// Refuses a change that removes too many instances. If only one pool is responsible, the error is about this pool.
fn judge(
    change: &InstanceChange,
    shard: impl FnOnce() -> String,
    path: impl FnOnce(Option<&Identity>) -> FieldPath,
    report: &mut Reporter<'_>,
) {
    let (old, kept) = (change.old.total(), change.old.kept_by(&change.new).total());
    if change.is_safe() {
        if let Some(gone) = change.replaced() {
            let loss = match change.form {
                Form::Instances => format!("cell {} loses its instances", quote(&gone.cell)),
                _ => format!("pool {} is removed", quote(&gone.pool)),
            };
            report.warn(format!("{}: {loss}; new instances restore the last backup and catch up", shard()));
        }
        return;
    }
    let shrunk: Vec<&Identity> = change.shrunk().collect();
    let path = path(match shrunk.as_slice() {
        [only] => Some(only),
        _ => None,
    });
    let message = format!(
        "only {kept} of {old} instances that can become primary would stay, so writes since the last backup could be \
         lost; {}",
        change.advice()
    );
    report.error(path, Reason::Forbidden, format!("{:?} {:?}", change.old, change.new), message);
}

/// The form in which the pools are written. It determines the possible intermediate steps.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    /// The fields beside `instances`.
    Instances,
    /// The `pools` form, with one primary pool and derived names.
    Short,
    Full,
}

/// The change of a shard's instances.
struct InstanceChange {
    policy: DurabilityPolicy,
    old: Members,
    new: Members,
    form: Form,
    /// Pools that become read-only.
    readable: BTreeSet<Identity>,
}

impl InstanceChange {
    fn is_safe(&self) -> bool {
        is_safe(self.policy, &self.old, &self.new)
    }

    /// Pools that lose instances.
    fn shrunk(&self) -> impl Iterator<Item = &Identity> {
        self.old
            .pools()
            .iter()
            .filter(|(pool, instances)| self.new.count(pool) < **instances)
            .map(|(pool, _)| pool)
    }

    /// A pool that is removed completely while others are added or stay.
    fn replaced(&self) -> Option<&Identity> {
        self.shrunk().find(|pool| self.new.count(pool) == 0)
    }

    /// The former and the new name of a pool of the `pools` form that is now written as a full one, in the same cell.
    fn renamed(&self) -> Option<(&str, &str)> {
        let has_derived_name = |pool: &&Identity| pool.pool == format!("{}-primary", pool.cell);
        let former = self.shrunk().filter(has_derived_name).find(|pool| self.new.count(pool) == 0)?;
        let is_successor = |pool: &&Identity| pool.cell == former.cell && self.old.count(pool) == 0;
        let new = self.new.pools().keys().find(is_successor).filter(|_| self.form == Form::Full)?;
        Some((&former.pool, &new.pool))
    }

    /// Describes the steps that reach the same result safely.
    fn advice(&self) -> String {
        if let Some((former, new)) = self.renamed() {
            return format!("if {} is the same pool, give it its former name {}", quote(new), quote(former));
        }
        if self.policy.is_single() {
            let kept = if self.form == Form::Instances { "its cell" } else { "its pool and its cell" };
            return format!("keep {kept}, or restore the database to a new one");
        }
        // Pool names are unique in a shard, so a moved pool needs a temporary name.
        let (new, renamed) = self.new.without_names_of(&self.old);
        let names = renamed.iter().map(|(pool, name)| {
            format!(
                "pool {} cannot keep its name in cell {}, call it {} there; ",
                quote(&pool.pool),
                quote(&pool.cell),
                quote(name)
            )
        });
        let names: String = names.collect();
        let states = match self.form {
            Form::Instances | Form::Short => plan_with_one_primary(self.policy, &self.old, &new),
            Form::Full => plan(self.policy, &self.old, &new),
        };
        let needs_pools = self.form == Form::Instances && !self.has_one_pool();
        let end = if needs_pools { LONG_FORM } else { "" };
        match states {
            Some(states) => format!("{names}change it step by step: {}{end}", self.steps(&states, &new)),
            None => format!("keep at least {} instances, and more than half", DurabilityPolicy::COPIES),
        }
    }

    fn has_one_pool(&self) -> bool {
        self.old.pools().len() == 1 && self.old.pools().keys().eq(self.new.pools().keys())
    }

    fn steps(&self, states: &[Members], new: &Members) -> String {
        let states = [&self.old].into_iter().chain(states).chain([new]);
        let states: Vec<&Members> = states.collect();
        let steps = states.windows(2).filter_map(|pair| match pair {
            [before, after] => Some(self.step(before, after)),
            _ => None,
        });
        steps.collect::<Vec<_>>().join("; wait; ")
    }

    fn step(&self, before: &Members, after: &Members) -> String {
        let pools: BTreeSet<&Identity> = before.pools().keys().chain(after.pools().keys()).collect();
        let changes = pools.into_iter().filter_map(|pool| {
            let name = if self.has_one_pool() && pool.pool == format!("{}-primary", pool.cell) {
                "instances".to_owned()
            } else {
                quote(&pool.pool)
            };
            Some(match (before.count(pool), after.count(pool)) {
                (was, is) if was == is => return None,
                (0, is) => format!("add {name}: {is}"),
                (_, 0) if self.readable.contains(pool) => format!("make {name} readOnly"),
                (_, 0) => format!("remove {name}"),
                (was, is) => format!("{name} {was} → {is}"),
            })
        });
        changes.collect::<Vec<_>>().join(", ")
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::members::tests::{any_entries, any_members};
    use super::*;
    use crate::engine::testing::{found, update};
    use crate::knowledge::lookup::Offline;
    use crate::report::Cause;
    use crate::testing::{Edit, FULL, SHORT, decode, edit, edited, sample, small, volume};

    /// Pools in the full form: name, cell and number of instances.
    fn pools(pools: &[(&str, &str, i32)]) -> Vec<Edit> {
        let pools: Vec<Value> = pools
            .iter()
            .map(|(name, cell, replicas)| {
                json!({"name": name, "type": "replica", "cell": cell, "replicas": replicas, "dataVolumeClaimTemplate": volume("1Gi")})
            })
            .collect();
        vec![edit(FULL, "/spec/tableGroups/0/shardTemplate/pools", json!(pools))]
    }

    /// Pools in the `pools` form: cell, and number of instances of the primary and of the replica pool.
    fn entries(entries: &[(&str, i32, i32)]) -> Vec<Edit> {
        let member = |replicas: i32| json!({"replicas": replicas, "dataVolumeClaimTemplate": volume("1Gi")});
        let entry = |(cell, primary, replica): &(&str, i32, i32)| {
            let mut entry = json!({"cell": cell});
            for (role, instances) in [("primary", *primary), ("replica", *replica)] {
                if instances > 0 {
                    entry[role] = member(instances);
                }
            }
            entry
        };
        let entries: Vec<Value> = entries.iter().map(entry).collect();
        vec![edit(SHORT, "/spec/pools", json!(entries))]
    }

    const LIST: &str = "Forbidden spec.databases.templates[1].spec.tableGroups[0].shardTemplate.pools";

    #[test]
    fn a_majority_of_instances_must_remain() {
        let one = |instances: i32| pools(&[("p", "a", instances)]);
        let at_pool = format!("{LIST}[0].replicas");
        let goes = |pool: &str| {
            format!("\"full\": pool {pool:?} is removed; new instances restore the last backup and catch up")
        };
        update(
            "U13",
            &[
                (one(6), one(4), &[]),
                (one(3), one(2), &[]),
                (one(2), one(20), &[]),
                (one(6), one(2), &[&at_pool]),
                (one(4), one(2), &[&at_pool]),
                (one(2), one(1), &[&at_pool]),
                (one(3), pools(&[("q", "a", 3)]), &[LIST]),
                (one(3), pools(&[("p", "b", 3)]), &[LIST]),
                (one(3), pools(&[("p", "a", 3), ("q", "b", 3)]), &[]),
                (
                    pools(&[("p", "a", 2), ("q", "b", 1)]),
                    pools(&[("p", "a", 2), ("r", "b", 1)]),
                    &[&goes("q")],
                ),
                // The order of pools does not matter.
                (pools(&[("p", "a", 2), ("q", "b", 1)]), pools(&[("q", "b", 1), ("p", "a", 2)]), &[]),
                // All instances of p are in one cell, but the policy needs two cells.
                (
                    [
                        pools(&[("p", "a", 2), ("q", "b", 1)]),
                        vec![edit(FULL, "/spec/durabilityPolicy", json!("MULTI_CELL_AT_LEAST_2"))],
                    ]
                    .concat(),
                    pools(&[("p", "a", 2), ("r", "b", 1)]),
                    &[LIST],
                ),
                // A pool that becomes read-only no longer counts.
                (
                    one(3),
                    vec![edit(FULL, "/spec/tableGroups/0/shardTemplate/pools/0/type", json!("readOnly"))],
                    &[&at_pool],
                ),
                // Databases that are not managed, other databases, and unknown values.
                ([one(3), vec![edit("/spec/databases", "/managed", json!(false))]].concat(), one(1), &[]),
                (one(3), [one(1), vec![edit(FULL, "/name", json!("new"))]].concat(), &[]),
                (
                    one(3),
                    vec![edit(FULL, "/spec/tableGroups/0/shardTemplate/pools/0/replicas", json!("1"))],
                    &[],
                ),
            ],
        );
    }

    #[test]
    fn the_form_of_pools_may_change_but_not_their_names() {
        let full = |names: [&str; 3]| {
            let pools: Vec<Value> = [("a", 2), ("a", 1), ("b", 1)].iter().zip(names)
                .map(|((cell, replicas), name)| {
                    json!({"name": name, "type": "replica", "cell": cell, "replicas": replicas, "dataVolumeClaimTemplate": volume("10Gi")})
                })
                .collect();
            let groups = json!([{"name": "default", "partitioning": {"shards": 1}, "shardTemplate": {"pools": pools}}]);
            vec![edit(SHORT, "/spec/pools", json!(null)), edit(SHORT, "/spec/tableGroups", groups)]
        };
        update(
            "U13",
            &[
                (vec![], full(["a-primary", "a-replica", "b-replica"]), &[]),
                (
                    vec![],
                    full(["a", "b", "c"]),
                    &["Forbidden spec.databases.templates[0].spec.tableGroups[0].shardTemplate.pools"],
                ),
            ],
        );
        // The primary pool of the sample moves, which affects one of six instances.
        let mut moved = sample();
        let pools = &mut moved["spec"]["databases"]["templates"][0]["spec"]["pools"];
        let primary = pools[0].as_object_mut().unwrap().remove("primary").unwrap();
        pools[0]["replica"]["dataVolumeClaimTemplate"] = primary["dataVolumeClaimTemplate"].clone();
        pools[1]["primary"] = primary;
        assert_eq!(
            found("U13", &moved, Some(&sample()), &Offline),
            [
                "\"users_db\": pool \"us-east-1-primary\" is removed; new instances restore the last backup and catch up"
            ]
        );
    }

    fn errors(old: &str, new: &str) -> Vec<Cause> {
        crate::judge::cluster(&decode(new), Some(&decode(old)), &crate::judge::Context::OFFLINE).errors
    }

    /// The advice for a change.
    fn advice(old: &[Edit], new: &[Edit]) -> String {
        let manifest = |edits: &[Edit]| edited(small(), edits).to_string();
        let causes = errors(&manifest(old), &manifest(new));
        causes[0].message.split_once("could be lost; ").unwrap().1.to_owned()
    }

    #[test]
    fn the_error_lists_steps_with_numbers_of_instances() {
        let full = |old: &[(&str, &str, i32)], new: &[(&str, &str, i32)]| advice(&pools(old), &pools(new));
        assert_eq!(
            full(&[("a", "a", 3)], &[("b", "b", 3)]),
            "change it step by step: add \"b\": 3; wait; \"a\" 3 → 1; wait; remove \"a\""
        );
        assert_eq!(
            full(&[("a", "a", 6)], &[("a", "a", 2)]),
            "change it step by step: \"a\" 6 → 4; wait; \"a\" 4 → 3; wait; \"a\" 3 → 2"
        );
        assert_eq!(
            full(&[("p", "a", 3)], &[("p", "b", 3)]),
            "pool \"p\" cannot keep its name in cell \"b\", call it \"p-b\" there; change it step by step: add \"p-b\": 3; wait; \
             \"p\" 3 → 1; wait; remove \"p\""
        );
        assert_eq!(
            advice(&entries(&[("a", 3, 0)]), &entries(&[("b", 3, 0)])),
            "change it step by step: add \"b-replica\": 3; wait; \"a-primary\" 3 → 1; wait; remove \"a-primary\", add \
             \"b-primary\": 3; wait; \"b-replica\" 3 → 1; wait; remove \"b-replica\""
        );
    }

    fn every_step_is_admitted(
        old: &Members,
        states: &[Members],
        new: &Members,
        manifest: impl Fn(&Members) -> String,
    ) -> Result<(), TestCaseError> {
        let mut state = manifest(old);
        for next in states.iter().chain([new]) {
            let next = manifest(next);
            let errors = errors(&state, &next);
            prop_assert!(errors.is_empty(), "{:?}", errors);
            state = next;
        }
        Ok(())
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]

        /// Like `every_planned_step_is_safe`, but each step is a manifest that all rules check.
        #[test]
        fn every_suggested_step_is_admitted_in_the_full_form(old in any_members(), new in any_members()) {
            prop_assume!(old.total() >= DurabilityPolicy::COPIES && new.total() >= DurabilityPolicy::COPIES);
            let manifest = |members: &Members| {
                let list: Vec<_> = members.pools().iter().map(|(id, count)| (id.pool.as_str(), id.cell.as_str(), *count)).collect();
                edited(small(), &pools(&list)).to_string()
            };
            let states = plan(DurabilityPolicy::AtLeast2, &old, &new).unwrap();
            every_step_is_admitted(&old, &states, &new, manifest)?;
        }

        #[test]
        fn every_suggested_step_is_admitted_in_the_short_form(old in any_entries(), new in any_entries()) {
            prop_assume!(old.total() >= DurabilityPolicy::COPIES && new.total() >= DurabilityPolicy::COPIES);
            let manifest = |members: &Members| {
                let count = |cell: &str, role: &str| {
                    members.count(&Identity { pool: format!("{cell}-{role}"), cell: cell.to_owned() })
                };
                let list = ["a", "b"].map(|cell| (cell, count(cell, "primary"), count(cell, "replica")));
                let there: Vec<_> = list.into_iter().filter(|(_, primary, replica)| primary + replica > 0).collect();
                edited(small(), &entries(&there)).to_string()
            };
            let states = plan_with_one_primary(DurabilityPolicy::AtLeast2, &old, &new).unwrap();
            every_step_is_admitted(&old, &states, &new, manifest)?;
        }
    }
}
