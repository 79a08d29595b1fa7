//! Rules for the place of the primary.

use multigres_crds::resolve::{self, PoolSource};
use multigres_crds::v1alpha1::{MultiShardSpec, PoolType, PrimaryPreference, Switchover};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::{Reason, quote};

rule!(
    /// `primaryPreference` names only cells and pools whose instances can become primary.
    C35 = cluster: preference_of_databases, child: preference_of_shard
);

fn preference_of_databases(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|template, database| {
        let (spec, preference) = (template.field("spec"), &database.template.spec.primary_preference);
        if let Some(preference) = preference.as_deref().filter(|_| cx.new.knows(&spec)) {
            let pools = database.groups.iter().flat_map(|group| &group.pools);
            let voters: Vec<&PoolSource<'_>> = pools.filter(|pool| pool.type_ == PoolType::Replica).collect();
            let places: Vec<[&str; 2]> = voters.iter().map(|pool| [pool.cell, &*pool.name]).collect();
            check_preference(&spec, preference, &places, report);
        }
    });
}

fn preference_of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let (ChildSpec::MultiShard(shard), spec) = (cx.new.spec, Path::new("spec")) else { return };
    if let Some(preference) = shard.primary_preference.as_deref().filter(|_| cx.new.knows(&spec)) {
        let voters = shard.pools.iter().filter(|pool| pool.type_ == PoolType::Replica);
        let places: Vec<[&str; 2]> = voters.map(|pool| [pool.cell.as_str(), &pool.name]).collect();
        check_preference(&spec, preference, &places, report);
    }
}

/// `places` has the cell and the name of each pool that can have the primary.
fn check_preference(
    spec: &Path<'_>,
    preference: &PrimaryPreference,
    places: &[[&str; 2]],
    report: &mut Reporter<'_>,
) {
    let lists =
        [("primaryPreference.cells", &preference.cells), ("primaryPreference.pools", &preference.pools)];
    for (part, (field, names)) in lists.into_iter().enumerate() {
        let list = spec.field(field);
        for (index, name) in names.iter().enumerate() {
            if let Some(first) = places.first().filter(|_| places.iter().all(|place| place[part] != name)) {
                let example = quote(first[part]);
                let message =
                    format!("no instance of {} can become primary; use for example {example}", quote(name));
                report.error(&list.item(index, name), Reason::Invalid, name, message);
            }
        }
    }
}

rule!(
    /// A new `switchover` names an instance, and as its successor one of the same shard that can become primary.
    U19 = cluster: switchover_of_cluster, child: switchover_of_shard
);

fn switchover_of_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let request = &cx.new.spec().switchover;
    let is_new = cx.old.as_ref().is_some_and(|old| old.spec().switchover != *request);
    if let Some(request) = request.as_deref().filter(|_| is_new && cx.new.unknown().is_empty()) {
        let shard = resolve::shards(cx.new.cluster).find(|shard| shard.spec.switchover.is_some());
        check_switchover(request, shard.as_ref().map(|shard| &shard.spec), report);
    }
}

fn switchover_of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let (ChildSpec::MultiShard(new), Some(old)) = (cx.new.spec, &cx.old) else { return };
    let is_new = matches!(old.spec, ChildSpec::MultiShard(old) if old.switchover != new.switchover);
    if let Some(request) = new.switchover.as_deref().filter(|_| is_new && cx.new.knows(&Path::new("spec"))) {
        check_switchover(request, Some(new), report);
    }
}

fn check_switchover(request: &Switchover, shard: Option<&MultiShardSpec>, report: &mut Reporter<'_>) {
    let pool =
        |pod: &str| shard?.place_of(pod).filter(|(pool, at)| *at < pool.replicas).map(|(pool, _)| pool);
    let may_lead =
        |pod: &str| pod != request.from && pool(pod).is_some_and(|pool| pool.type_ == PoolType::Replica);
    if pool(&request.from).is_none() {
        let message = format!("{} is not an instance; name the pod of the primary", quote(&request.from));
        report.error(&Path::new("spec.switchover.from"), Reason::Invalid, &request.from, message);
    } else if let Some(to) = request.to.as_ref().filter(|to| !may_lead(to)) {
        let message =
            format!("{} cannot take over; name a standby of the same shard that is not readOnly", quote(to));
        report.error(&Path::new("spec.switchover.to"), Reason::Invalid, to, message);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::{create, update};
    use crate::testing::{FULL, edit};

    #[test]
    fn a_preference_must_name_voters() {
        let prefer = |preference: Value| vec![edit(FULL, "/spec/primaryPreference", preference)];
        let at = |field: &str| format!("Invalid spec.databases.templates[1].spec.primaryPreference.{field}");
        create(
            "C35",
            &[
                (prefer(json!({"cells": ["a"], "pools": ["a-replica"]})), &[]),
                (prefer(json!({"afterSeconds": 60})), &[]),
                (prefer(json!({"cells": ["a", "b"]})), &[&at("cells[1]")]),
                (prefer(json!({"pools": ["reports", "a"]})), &[&at("pools[0]"), &at("pools[1]")]),
            ],
        );
    }

    #[test]
    fn a_switchover_must_name_instances_of_one_shard() {
        let request = |from: &str, to: Option<&str>| {
            let pod = |name: &str| {
                let [database, pool, ordinal] = name.split('/').collect::<Vec<_>>()[..] else {
                    panic!("{name}")
                };
                let shard = multigres_crds::names::Shard {
                    cluster: "c",
                    database,
                    table_group: "default",
                    shard: "0-inf",
                    version: 1,
                };
                format!("{}-{ordinal}", shard.pool(pool))
            };
            let value = json!({"at": "2026-01-02T03:04:05Z", "from": pod(from), "to": to.map(pod)});
            vec![edit("/spec", "/switchover", value)]
        };
        let (from, to): (&[&str], &[&str]) =
            (&["Invalid spec.switchover.from"], &["Invalid spec.switchover.to"]);
        update(
            "U19",
            &[
                (vec![], request("full/a-replica/0", None), &[]),
                (vec![], request("full/a-replica/0", Some("full/a-replica/1")), &[]),
                (vec![], request("full/a-replica/2", None), from),
                (vec![], request("full/a-replica/0", Some("full/a-replica/0")), to),
                (vec![], request("full/a-replica/0", Some("full/reports/0")), to),
                (vec![], request("full/a-replica/0", Some("short/a-primary/0")), to),
                (request("full/a-replica/2", None), vec![], &[]),
            ],
        );
    }
}
