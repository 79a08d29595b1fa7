//! Rules for parts of a cluster that cannot be removed, and for the volumes of those that are.

use std::collections::BTreeSet;

use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{each_child, retention};
use multigres_crds::v1alpha1::{MultigresCluster, PoolType, Retention, RetentionPolicy, condition};

use crate::document::path::{FieldPath, Path};
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::{DATABASES, View};
use crate::knowledge::impact::is_observed;
use crate::knowledge::lookup::{Known, Lookup};
use crate::report::{Reason, quote};

const SPEC: Path<'static> = Path::new("spec");

rule!(
    /// While `deletionProtection` is true, no database, table group or pool can be removed. In any cluster, `whenDeleted` becomes `Delete` only after earlier updates have reached the children.
    U09 = cluster: protected_parts
);

fn protected_parts(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    kept_volumes(cx, report);
    let is_protected = |view: &&View<'_>| view.spec().deletion_protection == Some(true);
    let Some(old) = cx.old.as_ref().filter(is_protected) else { return };
    let mut check = |path: FieldPath, kind: &str, old: BTreeSet<String>, new: BTreeSet<String>| {
        let removed: Vec<String> = old.difference(&new).map(|name| quote(name)).collect();
        if !removed.is_empty() {
            let removed = removed.join(", ");
            let message = format!(
                "{kind} {removed} cannot be removed while deletionProtection is true; first set deletionProtection to false in an update of its own"
            );
            report.error(path, Reason::Forbidden, removed, message);
        }
    };
    check(FieldPath::from(&DATABASES), "database", old.database_names(), cx.new.database_names());
    cx.new.each_kept_database(old, |path, database, before| {
        let Some(first) = database.groups.first().filter(|_| cx.new.knows_pools(database)) else { return };
        let groups = first
            .index
            .map_or_else(|| database.pools_path(first), |_| FieldPath::from(&path.field("spec.tableGroups")));
        check(groups, "table group", before.group_names(), database.group_names());
        for group in &database.groups {
            let Some(former) = before.group(group.name) else { continue };
            let gone = former.pools.iter().filter(|was| group.pools.iter().all(|is| is.name != was.name));
            if database.template.spec.is_short() && before.template.spec.is_short() {
                for pool in gone {
                    let kind = if pool.type_ == PoolType::ReadOnly {
                        "the read replicas of cell"
                    } else {
                        "the instances of cell"
                    };
                    check(database.count_path(pool), kind, [pool.cell.to_owned()].into(), BTreeSet::new());
                }
            } else {
                check(
                    database.pools_path(group),
                    "pool",
                    gone.map(|pool| pool.name.to_string()).collect(),
                    BTreeSet::new(),
                );
            }
        }
    });
}

/// Refuses a `Delete` that could overtake a `Retain`. The operator sees only the newest spec, so it would delete the
/// volumes of a part whose removal was announced with them kept.
fn kept_volumes(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    // The first spec has removed nothing.
    let Some(old) = cx.old.as_ref().filter(|old| old.cluster.metadata.generation > Some(1)) else { return };
    if retention(old.spec()).deleted() == Retention::Retain
        && retention(cx.new.spec()).deleted() == Retention::Delete
        && !cx.lookup.is_offline()
        && !has_settled(old.cluster, cx.new.identity(), cx.lookup)
    {
        let policy = SPEC.field("persistentVolumeClaimRetentionPolicy");
        let path = policy.field("whenDeleted");
        let message = "cannot become Delete until the operator has passed earlier updates on, which may keep volumes; try again shortly, or first resume a paused or stalled cluster with Retain";
        report.error(&path, Reason::Forbidden, "Delete", message);
    }
}

/// True if the `Retain` of a cluster is in effect for all children that it controls or is about to adopt.
fn has_settled(cluster: &MultigresCluster, (namespace, name): (&str, &str), lookup: &dyn Lookup) -> bool {
    if !is_observed(cluster) {
        return false;
    }
    // The status also follows a pass whose writes have failed.
    let (Known::Yes(own), Known::Yes(all)) =
        (lookup.controlled_children(cluster), lookup.children(namespace, name))
    else {
        let found = |type_: &str| condition(&cluster.status.as_ref()?.conditions, type_);
        return ["Reconciling", "Stalled"].into_iter().filter_map(found).all(|one| one.status != "True");
    };
    let retains = |policy: RetentionPolicy| policy.deleted() == Retention::Retain;
    let mut unsettled = BTreeSet::new();
    for shard in &all.shards {
        // Its controller can skip a spec too, and with it the policy for a pool that leaves.
        let is_behind = shard
            .status
            .as_ref()
            .is_some_and(|status| status.observed_generation < shard.metadata.generation);
        if is_behind || !retains(shard.spec.persistent_volume_claim_retention_policy) {
            unsettled.extend(shard.metadata.name.clone());
        }
    }
    let mut waits = own
        .shards
        .iter()
        .filter_map(|shard| shard.metadata.name.as_ref())
        .any(|shard| unsettled.contains(shard));
    each_child(cluster, &mut |kind, child| {
        waits |= kind == ChildKind::MultiShard && unsettled.contains(child);
    });
    let mut etcds = own.topo_server.iter().chain(&own.cell_topo_servers);
    !waits && etcds.all(|etcd| retains(etcd.spec.persistent_volume_claim_retention_policy))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::update;
    use crate::testing::{Edit, FULL, SHORT, edit};

    #[test]
    fn parts_of_a_protected_cluster_cannot_be_removed() {
        let protected = || vec![edit("/spec", "/deletionProtection", json!(true))];
        let remove = |at: &str| -> Vec<Edit> { vec![edit("", at, json!(null))] };
        let pools = format!("{FULL}/spec/tableGroups/0/shardTemplate/pools");
        let list: &[&str] = &["Forbidden spec.databases.templates"];
        update(
            "U09",
            &[
                (vec![], remove(FULL), &[]),
                (protected(), remove(FULL), list),
                (protected(), remove("/spec/databases"), list),
                (protected(), vec![edit(FULL, "/name", json!("new"))], list),
                // Protection is still effective if the same update removes it.
                (protected(), [remove(FULL), remove("/spec/deletionProtection")].concat(), list),
                (protected(), remove("/spec/deletionProtection"), &[]),
                (
                    protected(),
                    vec![edit(FULL, "/spec/tableGroups/0/name", json!("tg"))],
                    &["Forbidden spec.databases.templates[1].spec.tableGroups"],
                ),
                (
                    protected(),
                    remove(&format!("{pools}/1")),
                    &["Forbidden spec.databases.templates[1].spec.tableGroups[0].shardTemplate.pools"],
                ),
                (
                    protected(),
                    remove(&format!("{SHORT}/spec/pools/0/replica")),
                    &["Forbidden spec.databases.templates[0].spec.pools"],
                ),
                // The current pools are unknown.
                (protected(), vec![edit(SHORT, "/spec/pools", json!(1))], &[]),
                (protected(), vec![edit(SHORT, "/spec/pools/0/replica", json!({"replicas": 0}))], &[]),
            ],
        );
    }

    #[test]
    fn delete_waits_for_earlier_updates() {
        let at = |generation: i64, observed: i64, stalled: &str| {
            let condition = json!({
                "type": "Stalled", "status": stalled, "reason": "Any", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z",
            });
            let status = json!({"observedGeneration": observed, "conditions": [condition]});
            vec![edit("/metadata", "/generation", json!(generation)), edit("", "/status", status)]
        };
        let delete =
            || vec![edit("/spec", "/persistentVolumeClaimRetentionPolicy", json!({"whenDeleted": "Delete"}))];
        let refused: &[&str] = &["Forbidden spec.persistentVolumeClaimRetentionPolicy.whenDeleted"];
        update(
            "U09",
            &[
                (vec![], delete(), &[]),
                (at(1, 0, "False"), delete(), &[]),
                (at(2, 2, "False"), delete(), &[]),
                (at(2, 1, "False"), delete(), refused),
                (at(2, 2, "True"), delete(), refused),
            ],
        );
    }
}
