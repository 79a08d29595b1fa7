//! Warnings about databases that get no primary, or that a single failure interrupts.

use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{
    MAX_WAL_SENDERS, TableGroupSource, is_single, section_is_managed, topology_is_managed,
};
use multigres_crds::v1alpha1::{MultigresClusterSpec, PoolType};

use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::Database;
use crate::report::quote;
use crate::rules::single_instances::{has_only_singles, holds_elections};
use crate::rules::text::table_group;

rule!(
    /// Databases with standbys get their first primary from an orchestrator.
    W24 = cluster: no_orchestrator
);

fn no_orchestrator(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let spec = cx.new.spec();
    let makes_databases = section_is_managed(spec, ChildKind::MultiShard) && holds_elections(&cx.new);
    if !makes_databases || !cx.new.knows(&Path::new("spec.orchestrator")) {
        return;
    }
    let replicas = |spec: &MultigresClusterSpec| spec.orchestrator.as_ref()?.spec.as_ref()?.replicas;
    let has_none = replicas(spec) == Some(0);
    if let Some(old) = cx.old.as_ref().filter(|old| !has_only_singles(old)) {
        if has_none && replicas(old.spec()) != Some(0) && section_is_managed(spec, ChildKind::MultiOrch) {
            report.warn("orchestrator.spec.replicas is 0: no failover without the operator; use 1");
        }
    } else if !section_is_managed(spec, ChildKind::MultiOrch) {
        report.warn("orchestrator.managed is false: databases get no primary before you create a MultiOrch");
    } else if has_none {
        report
            .warn("orchestrator.spec.replicas is 0: databases get no primary without an orchestrator; use 1");
    }
}

rule!(
    /// At most `max_wal_senders` standbys can follow a primary.
    W25 = cluster: many_instances
);

fn many_instances(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    for (database, group) in each_known_group(cx) {
        let instances = group.instances();
        let standbys = MAX_WAL_SENDERS.of(cx.new.spec(), &database.template.spec);
        if instances - 1 > standbys {
            report.warn(format!(
                "{} has {instances} instances, but only {standbys} standbys can follow a primary: raise max_wal_senders",
                table_group(&database.template.name, group.name)
            ));
        }
    }
}

rule!(
    /// With fewer than three primary-eligible instances, writes stop while one is down. With `AT_LEAST_1`, a lost volume also
    /// loses the commits that are not archived.
    W06 = cluster: few_instances
);

fn few_instances(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    for (database, group) in each_known_group(cx) {
        let eligible = group.pools.iter().filter(|pool| pool.type_ == PoolType::Replica);
        let instances: i32 = eligible.map(|pool| pool.fields.replicas()).sum();
        if is_single(&database.template.spec) {
            report.warn(format!(
                "{} has one instance: a restart or a lost node stops it, and a lost volume loses commits",
                table_group(&database.template.name, group.name)
            ));
        } else if instances < 3 {
            report.warn(format!(
                "writes stop while one instance is down: only {instances} can become primary in {}",
                table_group(&database.template.name, group.name)
            ));
        }
    }
}

/// The table groups of databases whose pools are all known.
pub(super) fn each_known_group<'c>(
    cx: &'c ClusterContext<'c>,
) -> impl Iterator<Item = (&'c Database<'c>, &'c TableGroupSource<'c>)> {
    cx.new.groups().filter(move |(database, _)| cx.new.knows_pools(database))
}

rule!(
    /// An etcd with one member is unavailable while that member is down.
    W08 = cluster: single_etcd
);

fn single_etcd(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let spec = cx.new.spec();
    let replicas = spec.global_topo_server.managed_spec.as_ref().and_then(|etcd| etcd.replicas);
    if topology_is_managed(spec) && replicas == Some(1) && !has_only_singles(&cx.new) {
        report.warn("etcd has 1 replica: while it is down, no failover is possible");
    }
    for etcd in cx.new.cell_etcds().filter(|etcd| etcd.replicas == 1) {
        let cell = quote(&etcd.cell.name);
        report.warn(format!(
            "etcd of cell {cell} has 1 replica: while it is down, the cell's instances cannot be found"
        ));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::{create, update};
    use crate::testing::{FULL, cell_etcd, edit};

    const GLOBAL: &str = "/spec/globalTopoServer";

    #[test]
    fn unsuitable_numbers_of_instances_cause_warnings() {
        let few: &[&str] = &["writes stop while one instance is down: only 2 can become primary in \"full\""];
        let replicas =
            |replicas: Value| edit(FULL, "/spec/tableGroups/0/shardTemplate/pools/0/replicas", replicas);
        create("W06", &[(vec![], few), (vec![replicas(json!(3))], &[]), (vec![replicas(json!("2"))], &[])]);
        let many: &[&str] =
            &["\"full\" has 7 instances, but only 5 standbys can follow a primary: raise max_wal_senders"];
        let fixed = || edit("/spec/databases", "/postgresql", json!({"sizing": "None"}));
        create(
            "W25",
            &[
                (vec![replicas(json!(5)), fixed()], &[]),
                (vec![replicas(json!(6)), fixed()], many),
                (vec![replicas(json!(6))], &[]),
            ],
        );
    }

    #[test]
    fn a_database_without_an_orchestrator_causes_a_warning() {
        let orchestrator = |section: Value| edit("/spec", "/orchestrator", section);
        let none = || orchestrator(json!({"spec": {"replicas": 0}}));
        create(
            "W24",
            &[
                (vec![], &[]),
                (vec![orchestrator(json!({"spec": {"replicas": 1}}))], &[]),
                (vec![orchestrator(json!({"spec": {"replicas": "0"}}))], &[]),
                (vec![none(), edit("/spec", "/databases", json!(null))], &[]),
                (
                    vec![none()],
                    &[
                        "orchestrator.spec.replicas is 0: databases get no primary without an orchestrator; use 1",
                    ],
                ),
                (
                    vec![orchestrator(json!({"managed": false}))],
                    &[
                        "orchestrator.managed is false: databases get no primary before you create a MultiOrch",
                    ],
                ),
            ],
        );
        let fails: &[&str] = &["orchestrator.spec.replicas is 0: no failover without the operator; use 1"];
        update("W24", &[(vec![], vec![none()], fails), (vec![none()], vec![orchestrator(json!({}))], &[])]);
    }

    #[test]
    fn single_points_of_failure_cause_a_warning() {
        let replicas = |replicas: i32| edit(GLOBAL, "/managedSpec", json!({"replicas": replicas}));
        create(
            "W08",
            &[
                (vec![replicas(3), cell_etcd(&json!({}))], &[]),
                (
                    vec![cell_etcd(&json!({"replicas": 1}))],
                    &[
                        "etcd of cell \"a\" has 1 replica: while it is down, the cell's instances cannot be found",
                    ],
                ),
                (vec![replicas(1)], &["etcd has 1 replica: while it is down, no failover is possible"]),
                (vec![replicas(1), edit(GLOBAL, "/external", json!({"address": "e:1"}))], &[]),
            ],
        );
    }
}
