//! Judges an update against the children that run. With a window, a pause or `managed: false`, these are not the
//! children of the old spec.
//!
//! The way from them to the old spec was announced by earlier updates. So an update answers only for what it adds.

use std::collections::{BTreeSet, HashMap, HashSet};

use k8s_openapi::jiff::SignedDuration;
use kube::ResourceExt;
use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{self, ChildType, Children, section_is_managed};
use multigres_crds::v1alpha1::{
    CHANGES_WAITING, MultigresCluster, MultigresClusterSpec, Retention, condition,
};
use multigres_crds::with_child_type;
use multigres_planner::Reason;
use multigres_webhooks::knowledge::impact::{Plan, Severity, is_held, is_observed, readable};
use multigres_webhooks::knowledge::lookup::{Known, Lookup};

use super::changes::{Changes, shards_before};
use super::{ImpactCalculator, Line, safeguards, slots, typed};

/// The consequences of some changes, and the lines about the logical slots that they lose.
type Outcome = (BTreeSet<Line>, BTreeSet<String>);

/// The plan of an update. Most updates follow from the two specs, and read no cache.
pub fn plan(
    calculator: &ImpactCalculator,
    old: &MultigresCluster,
    new: &MultigresCluster,
    lookup: &dyn Lookup,
) -> Plan {
    // Otherwise, the children may be anywhere on their way to the old spec.
    let stands_still = is_held(old) && old.status.is_some() && is_observed(old) && !is_due(old, lookup);
    let (starts, raises) = (ends_hold(old, new, lookup), raises_policy(old, new));
    let adopts = ChildKind::ALL
        .into_iter()
        .any(|kind| !section_is_managed(&old.spec, kind) && section_is_managed(&new.spec, kind));
    let exchanges = old.spec.databases.iter().flat_map(|it| &it.templates).any(|was| {
        was.spec.data_version.is_some()
            && new.spec.database(&was.name).is_some_and(|is| is.spec.version() != was.spec.version())
    });
    let looks = stands_still || starts || raises || adopts || exchanges || adds_parts(&old.spec, &new.spec);
    let ways = if looks { from_running(calculator, old, new, lookup) } else { None };
    let may_be_held = is_held(old)
        || old.rehearses()
        || old.spec.changes.as_ref().is_some_and(|policy| !policy.windows.is_empty());
    let is_incomplete = ways.is_none()
        && (starts || adopts || (may_be_held && (raises || old.spec.changes != new.spec.changes)));

    let (mut added, mut lost_slots) = if stands_still && ways.is_some() {
        Outcome::default()
    } else {
        outcome(calculator, Changes::between(old, new), old, new)
    };
    let [(earlier, earlier_slots), (mut whole, all_slots)] = ways.unwrap_or_default();
    // If the specs and the cache disagree about volumes, they are not promised to stay.
    let deletions = whole.iter().chain(&added).filter_map(Line::deleted);
    let losses: HashSet<String> = deletions.map(|volumes| volumes.part.clone()).collect();
    for lines in [&mut added, &mut whole] {
        lines.retain(|line| line.kept().is_none_or(|kept| !losses.contains(&kept.part)));
    }
    // To keep volumes after all needs no approval.
    let doomed: HashSet<_> =
        earlier.iter().filter_map(Line::deleted).map(|volumes| (&volumes.part, volumes.counts)).collect();
    added.extend(
        whole
            .difference(&earlier)
            .filter(|line| line.kept().is_none_or(|kept| !doomed.contains(&(&kept.part, kept.counts))))
            .cloned(),
    );
    added.extend(safeguards::given_up(old, new).into_iter().map(Line::from));
    added.extend(super::versions::given_up(old, new).into_iter().map(Line::from));
    added.extend(safeguards::shrinking(old, new));

    let mut told = added.clone();
    // A new policy does not reach the parts that are leaving, which the user may expect.
    told.extend(
        whole
            .iter()
            .filter(|line| starts || !earlier.contains(*line) || (raises && line.kept().is_some()))
            .cloned(),
    );
    let needs_window =
        told.iter().any(|Line { kind, .. }| kind.severity() >= Severity::Disruptive && !kind.is_immediate());
    let mut lines = readable(told.into_iter().map(typed));
    lost_slots
        .extend(all_slots.into_iter().filter(|it| starts || needs_window || !earlier_slots.contains(it)));
    lines.extend(lost_slots);
    if new.spec.paused == Some(true) && !lines.is_empty() {
        lines.insert(0, "paused: no change takes effect until the cluster is unpaused".to_owned());
    }
    if old.spec.is_hibernated() && new.spec.is_hibernated() && !lines.is_empty() {
        lines.insert(0, "hibernated: no change takes effect until the cluster wakes".to_owned());
    }
    let deletes_volumes = added.iter().any(|line| line.deleted().is_some());
    Plan {
        lines,
        added: added.into_iter().map(typed).collect(),
        needs_window,
        deletes_volumes,
        is_incomplete,
    }
}

fn outcome(
    calculator: &ImpactCalculator,
    changes: Changes,
    old: &MultigresCluster,
    new: &MultigresCluster,
) -> Outcome {
    let lost_slots = slots::lost(&changes, old, new, &calculator.environment);
    (calculator.all(changes, old, new), lost_slots)
}

/// True if the awaited window is open or about to open, or if only a running rehearsal or the turn of an upgrade is awaited.
/// The children may then change at any moment.
fn is_due(cluster: &MultigresCluster, lookup: &dyn Lookup) -> bool {
    let (Known::Yes(now), Some(status)) = (lookup.now(), &cluster.status) else { return false };
    match status.changes.as_ref().and_then(|changes| changes.next_window.as_ref()) {
        Some(start) => start.0.duration_since(now) < SignedDuration::from_mins(1),
        None => condition(&status.conditions, CHANGES_WAITING).is_some_and(|waiting| {
            [Reason::Rehearsing, Reason::AwaitingTurn].iter().any(|reason| waiting.reason == reason.as_str())
        }),
    }
}

/// True if an update ends a pause, or the wait for a window.
fn ends_hold(old: &MultigresCluster, new: &MultigresCluster, lookup: &dyn Lookup) -> bool {
    let still_waits = || match (&new.spec.changes, lookup.now()) {
        (Some(policy), Known::Yes(now)) => policy.awaited_by_update(old.status.as_ref(), now).is_some(),
        (policy, _) => policy.is_some(),
    };
    let stands =
        |cluster: &MultigresCluster| cluster.spec.paused == Some(true) || cluster.spec.is_hibernated();
    is_held(old) && !stands(new) && (stands(old) || !still_waits())
}

fn raises_policy(old: &MultigresCluster, new: &MultigresCluster) -> bool {
    let [was, is] = [old, new].map(|cluster| resolve::retention(&cluster.spec));
    [(was.deleted(), is.deleted()), (was.scaled(), is.scaled())]
        .contains(&(Retention::Retain, Retention::Delete))
}

/// True if a cell or a pool enters the spec. It may still run from an earlier time.
fn adds_parts(old: &MultigresClusterSpec, new: &MultigresClusterSpec) -> bool {
    let pools = |spec: &MultigresClusterSpec| {
        let mut names = HashSet::new();
        for database in spec.databases.iter().flat_map(|databases| &databases.templates) {
            for group in resolve::table_groups(&database.spec) {
                names.extend(
                    group.pools.iter().map(|pool| format!("{}/{}/{}", database.name, group.name, pool.name)),
                );
            }
        }
        names
    };
    new.cells.templates.iter().any(|cell| old.cells.templates.iter().all(|other| other.name != cell.name))
        || (old.databases != new.databases && !pools(new).is_subset(&pools(old)))
}

/// The consequences of the old spec and of the new one for the children that run. None if these are unknown.
fn from_running(
    calculator: &ImpactCalculator,
    old: &MultigresCluster,
    new: &MultigresCluster,
    lookup: &dyn Lookup,
) -> Option<[Outcome; 2]> {
    let Known::Yes(mut running) = lookup.controlled_children(old) else { return None };
    let before =
        Children { shards: shards_before(old, new).collect(), ..resolve::children_without_shards(old) };
    let after = resolve::children(new);
    if let Known::Yes(all) = lookup.children(&old.namespace().unwrap_or_default(), &old.name_any()) {
        adopt(&mut running, &after, &all);
    }
    // The cache may lack a child that was just created.
    adopt(&mut running, &before, &before);
    let earlier = outcome(calculator, Changes::of_children(running.clone(), before), old, old);
    Some([earlier, outcome(calculator, Changes::of_children(running, after), old, new)])
}

/// Adds the wanted children that are missing, as they are among the `others`, unless they have a controller there.
pub fn adopt(children: &mut Children, wanted: &Children, others: &Children) {
    for kind in ChildKind::ALL {
        with_child_type!(kind, K => adopt_kind::<K>(children, wanted, others));
    }
}

fn adopt_kind<K: ChildType + Clone + 'static>(children: &mut Children, wanted: &Children, others: &Children) {
    let is_free = |child: &&K| child.owner_references().iter().all(|owner| owner.controller != Some(true));
    let mut free: HashMap<String, &K> =
        others.all::<K>().filter(is_free).map(|child| (child.name_any(), child)).collect();
    for child in children.all::<K>() {
        free.remove(&child.name_any());
    }
    for child in wanted.all::<K>() {
        if let Some(found) = free.remove(&child.name_any()) {
            let mut adopted = found.clone().into_resolved();
            adopted.meta_mut().clone_from(child.meta());
            adopted.add_to(children);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;
    use crate::build::Environment;

    /// Adds a shard that `Delete` has not reached.
    struct Mixed;

    impl Lookup for Mixed {
        fn controlled_children(&self, cluster: &MultigresCluster) -> Known<Children> {
            let mut children = resolve::children(cluster);
            let mut other = children.shards[0].clone();
            (other.metadata.name, other.spec.table_group) = (Some("other".to_owned()), "other".to_owned());
            other.spec.persistent_volume_claim_retention_policy.when_deleted = Some(Retention::Retain);
            children.shards.push(other);
            Known::Yes(children)
        }
    }

    #[test]
    fn a_removal_that_keeps_only_some_volumes_is_announced() {
        let mut old: Value =
            serde_saphyr::from_str(include_str!("../../tests/samples/two-cells.yaml")).unwrap();
        old["spec"]["persistentVolumeClaimRetentionPolicy"] = json!({"whenDeleted": "Delete"});
        old["spec"]["paused"] = json!(true);
        old["status"] = json!({});
        let old: MultigresCluster = from_value(old).unwrap();
        let mut new = old.clone();
        new.spec.databases = None;
        let found = plan(&ImpactCalculator { environment: Environment::default() }, &old, &new, &Mixed);
        assert!(found.deletes_volumes, "{found:?}");
        assert!(
            found.added[0].text.ends_with("4 volumes deleted (Delete), 4 volumes kept (Retain)"),
            "{found:?}"
        );
    }
}
