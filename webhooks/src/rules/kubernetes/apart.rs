//! Finds pools whose instances keep each other away from the only place where they may run.

use k8s_openapi::api::core::v1::PodAffinityTerm;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use multigres_crds::labels::{self, Component, Labels};
use multigres_crds::resolve::{PoolSource, TableGroupSource, key_ranges, pool_placement};
use multigres_crds::v1alpha1::{Placement, StringMap};

use super::nodes::ZONE;
use crate::engine::fields::Fields;
use crate::engine::findings::Reporter;
use crate::engine::rule::ClusterContext;
use crate::report::{Reason, quote};

pub(super) fn of_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let mut is_needed = false;
    cx.new.each_pods(&mut |_, pods| {
        is_needed |= pods.placement.is_some_and(|placement| !keeping_apart(placement).is_empty());
    });
    if !is_needed {
        return;
    }
    let cluster = cx.new.cluster.metadata.name.as_deref().unwrap_or_default();
    for (database, group) in cx.new.groups() {
        for pool in group.pools.iter().filter(|pool| pool.fields.replicas() > 1) {
            let Some(placement) = pool_placement(cx.new.spec(), pool) else { continue };
            let labels = || labels_of(cluster, &database.template.name, group, pool);
            let Some((key, value)) = only_place(&placement, labels) else { continue };
            let replicas = pool.fields.replicas();
            let message = format!(
                "{replicas} instances cannot run: podAntiAffinity allows one for each {key}, and placement only {}; use \
                 another topologyKey, for example kubernetes.io/hostname",
                quote(value)
            );
            report.error(database.count_path(pool), Reason::Invalid, replicas, message);
        }
    }
}

/// Labels of the instances of a pool, in its first shard.
pub(super) fn labels_of(
    cluster: &str,
    database: &str,
    group: &TableGroupSource<'_>,
    pool: &PoolSource<'_>,
) -> StringMap {
    let labels = Labels::new(cluster, Component::MultiPooler)
        .with(labels::DATABASE, database)
        .with(labels::TABLE_GROUP, group.name)
        .with(labels::POOL, &pool.name)
        .with(labels::POOL_TYPE, pool.type_.as_str())
        .with(labels::CELL, pool.cell);
    let labels = match key_ranges(group.shards).first() {
        Some(shard) => labels.with(labels::SHARD, shard),
        None => labels,
    };
    labels.pod(pool.fields.pod_labels.unwrap_or(&StringMap::new()))
}

/// The node label and its value that the placement requires, although the anti-affinity allows only one pod there.
/// Calls `labels` only if the placement requires the label of an anti-affinity term.
fn only_place(placement: &Placement, labels: impl Fn() -> StringMap) -> Option<(&str, &str)> {
    keeping_apart(placement).iter().find_map(|term| {
        let key = term.topology_key.as_str();
        let zone = placement.zone.as_ref().filter(|_| key == ZONE);
        let value = zone.or_else(|| placement.node_selector.get(key))?;
        is_about(term, &labels()).then_some((key, value.as_str()))
    })
}

/// The required terms of the pod anti-affinity.
pub(super) fn keeping_apart(placement: &Placement) -> &[PodAffinityTerm] {
    let anti = placement.affinity.as_ref().and_then(|affinity| affinity.pod_anti_affinity.as_ref());
    anti.and_then(|anti| anti.required_during_scheduling_ignored_during_execution.as_deref())
        .unwrap_or_default()
}

/// True if a term certainly selects pods with these labels in their own namespace.
pub(super) fn is_about(term: &PodAffinityTerm, labels: &StringMap) -> bool {
    let lists = [&term.namespaces, &term.match_label_keys, &term.mismatch_label_keys];
    lists.into_iter().flatten().all(Vec::is_empty)
        && term.namespace_selector.is_none()
        && term.label_selector.as_ref().is_some_and(|selector| selects(selector, labels))
}

fn selects(selector: &LabelSelector, labels: &StringMap) -> bool {
    let mut pairs = selector.match_labels.iter().flatten();
    let mut expressions = selector.match_expressions.iter().flatten();
    pairs.all(|(key, value)| labels.get(key) == Some(value))
        && expressions.all(|expression| {
            let value = labels.get(&expression.key);
            let is_listed =
                value.is_some_and(|value| expression.values.iter().flatten().any(|it| it == value));
            match expression.operator.as_str() {
                "In" => is_listed,
                "NotIn" => !is_listed,
                "Exists" => value.is_some(),
                "DoesNotExist" => value.is_none(),
                _ => false,
            }
        })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::create;
    use crate::testing::{Edit, SHORT, edit};

    #[test]
    fn instances_must_not_exclude_each_other_from_their_only_place() {
        let zone = "topology.kubernetes.io/zone";
        let apart = |key: &str, selector: Value, mut placement: Value| -> Vec<Edit> {
            let terms = json!([{"topologyKey": key, "labelSelector": selector}]);
            let anti = json!({"requiredDuringSchedulingIgnoredDuringExecution": terms});
            placement["affinity"] = json!({"podAntiAffinity": anti});
            vec![edit(SHORT, "/spec/pools/0/primary/placement", placement)]
        };
        let labels = |key: &str, value: &str| json!({"matchLabels": {key: value}});
        let of_cluster = || labels("multigres.com/cluster", "c");
        let among = |operator: &str| json!({"matchExpressions": [{"key": "multigres.com/cell", "operator": operator, "values": ["a"]}]});
        let in_zone = || json!({"zone": "z"});
        let refused: &[&str] = &["Invalid spec.databases.templates[0].spec.pools[0].primary.replicas"];
        create(
            "C23",
            &[
                (apart(zone, of_cluster(), in_zone()), refused),
                (apart(zone, json!({}), json!({"nodeSelector": {zone: "z"}})), refused),
                (apart(zone, among("In"), in_zone()), refused),
                (apart(zone, among("NotIn"), in_zone()), &[]),
                (apart(zone, labels("multigres.com/cluster", "d"), in_zone()), &[]),
                (apart(zone, of_cluster(), json!({})), &[]),
                (apart("kubernetes.io/hostname", of_cluster(), in_zone()), &[]),
                // The cell provides the zone.
                (
                    [
                        apart(zone, of_cluster(), json!({})),
                        vec![edit("/spec/cells/templates/0", "/spec", json!({"placement": in_zone()}))],
                    ]
                    .concat(),
                    refused,
                ),
                // A single instance has no other to keep away from.
                (
                    [
                        apart(zone, of_cluster(), in_zone()),
                        vec![edit(SHORT, "/spec/pools/0/primary/replicas", json!(1))],
                    ]
                    .concat(),
                    &[],
                ),
            ],
        );
    }
}
