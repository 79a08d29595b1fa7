//! Rules for changes that need approval, or wait for a window or a rehearsal.

use std::collections::BTreeSet;

use k8s_openapi::jiff::SignedDuration;
use kube::ResourceExt;
use multigres_crds::labels::APPROVE;
use multigres_crds::v1alpha1::{Approval, ChangePolicy, MultigresCluster, MultigresClusterStatus};
use multigres_crds::{resolve, window};

use crate::document::path::{FieldPath, Path};
use crate::engine::findings::{Located, Reporter};
use crate::engine::rule::{ClusterContext, Guard, rule};
use crate::knowledge::impact::{Plan, Severity, readable};
use crate::knowledge::lookup::{Known, Lookup};
use crate::plan;
use crate::report::{Cause, Reason, quote};
use crate::rules::cutovers;
use crate::rules::schedules::legal_time;

rule!(
    /// A window has a valid start and length.
    C38 = cluster: legal_windows
);

fn legal_windows(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let list = Path::new("spec.changes.windows");
    for (index, window) in cx.new.spec().changes.iter().flat_map(|changes| &changes.windows).enumerate() {
        let path = list.item(index, &window.cron);
        legal_time(&path, &window.cron, window.time_zone.as_deref(), report);
        if window.length().is_none() {
            let message = format!(
                "{} is not a length from 1m to 744h; use hours and minutes, for example \"4h\" or \"1h30m\"",
                quote(&window.duration)
            );
            report.error(&path.field("duration"), Reason::Invalid, &window.duration, message);
        }
    }
}

/// Rule U21: a change needs approval.
pub(crate) const U21: Guard = Guard::new(
    "U21",
    "With `changes.approval`, an update that is as severe, or that lowers the level, must set the annotation \
     `multigres.com/approve` to the id of its plan. So must a cutover from a cluster with the level `Disruptive`.",
);

/// The error for an update that needs approval, and has none. The stricter level of the two specs applies.
pub(crate) fn unapproved(
    old: &MultigresCluster,
    new: &MultigresCluster,
    plan: &Plan,
    lookup: &dyn Lookup,
) -> Option<Located> {
    let [was, is] = [old, new].map(|cluster| {
        cluster.spec.changes.as_ref().and_then(|changes| changes.approval).unwrap_or_default()
    });
    let is_severe = |severity: Severity| match was.max(is) {
        Approval::None => false,
        Approval::Destructive => severity >= Severity::Destructive,
        Approval::Disruptive => severity >= Severity::Disruptive,
    };
    let lowered =
        (is < was).then(|| format!("changes.approval is lowered from {} to {}", was.as_str(), is.as_str()));
    let (severe, others): (Vec<_>, Vec<_>) =
        plan.added.iter().cloned().partition(|it| is_severe(it.severity));
    let reasons: Vec<String> = lowered
        .into_iter()
        .chain(cutovers::guarded(Some(old), new, lookup))
        .chain(readable(severe))
        .collect();
    reasons.first()?;
    let id = plan::id(&old.spec, &new.spec, plan.deletes_volumes);
    refusal(old.annotations().get(APPROVE), new, &id, &reasons, &readable(others))
}

/// The error for a new cluster whose cutover lacks the approval that its source demands.
pub(crate) fn unapproved_creation(new: &MultigresCluster, lookup: &dyn Lookup) -> Option<Located> {
    let reasons = cutovers::guarded(None, new, lookup);
    reasons.first()?;
    let mut without = new.spec.clone();
    for database in without.databases.iter_mut().flat_map(|databases| &mut databases.templates) {
        database.spec.import_from = None;
    }
    refusal(None, new, &plan::id(&without, &new.spec, false), &reasons, &[])
}

/// The error, unless the annotation changes from `before` to this id. Only the `reasons` need approval.
fn refusal(
    before: Option<&String>,
    new: &MultigresCluster,
    id: &str,
    reasons: &[String],
    others: &[String],
) -> Option<Located> {
    let given = new.annotations().get(APPROVE);
    let problem = match given {
        Some(given) if *given == id && before != Some(given) => return None,
        Some(given) if *given == id => {
            "was set before this change, but approves only the update that sets it; remove it in an update of its own"
                .to_owned()
        }
        Some(given) if before != Some(given) => format!("{} approves another change than this one", quote(given)),
        _ => "this change needs approval".to_owned(),
    };
    let others = others.first().map_or_default(|_| format!(" Other consequences: {}.", others.join("; ")));
    let message = format!(
        "{problem}. To be approved: {}.{others} Add this annotation in the same update: {APPROVE}: \"{id}\"",
        reasons.join("; ")
    );
    let path = FieldPath::from(&Path::new("metadata.annotations").key(APPROVE));
    let reason = if given.is_some() { Reason::Invalid } else { Reason::Required };
    Some(Located {
        cause: Cause { rule: Some(U21.id), ..Cause::new(reason, path.to_string(), message) },
        path,
    })
}

/// Says what an update waits for, or why it does not wait.
pub(crate) fn timing(
    old: &MultigresCluster,
    new: &MultigresCluster,
    is_disruptive: bool,
    lookup: &dyn Lookup,
) -> Vec<String> {
    let (rehearsal, delay) = (rehearsal(old, new, lookup), delay(old, new, is_disruptive, lookup));
    let changes = old.status.as_ref().and_then(|status| status.changes.as_ref());
    let has_no_window = old.rehearses() && changes.is_some_and(|changes| changes.next_window.is_none());
    // What has waited may go on to wait for a rehearsal, or may have been an image that is now taken back.
    let is_wrong = |line: &String| line == WAIT_ENDS && (rehearsal.is_some() || has_no_window);
    let delay = delay.filter(|line| !is_wrong(line));
    rehearsal.into_iter().chain(delay).collect()
}

/// Says which images are tried first, or why they are not.
fn rehearsal(old: &MultigresCluster, new: &MultigresCluster, lookup: &dyn Lookup) -> Option<String> {
    let policy = policy(old, new);
    policy.rehearse.filter(|is_on| *is_on)?;
    let running = match lookup.controlled_children(old) {
        Known::Yes(children) => children.shards,
        Known::NotYet => resolve::shards(old).collect(),
    };
    let stored = MultigresCluster { status: old.status.clone(), ..new.clone() };
    let all = resolve::shards(new).flat_map(|wanted| stored.rehearsals(&running, &wanted));
    let images: BTreeSet<String> = all.map(|rehearsal| rehearsal.image).collect();
    let images = match (images.first()?, images.len() - 1) {
        (first, 0) => format!("image {first}"),
        (first, more) => format!("image {first} and {more} more"),
    };
    Some(if policy.is_start_requested(old.status.as_ref()) {
        format!("no rehearsal of {images} is awaited, because changes.startAt is new")
    } else if policy.is_urgent(old.status.as_ref()) {
        format!("no rehearsal of {images} is awaited, because the cluster needs a repair")
    } else {
        format!(
            "this change waits for a rehearsal of {images} on a restored backup; to skip it, use kubectl multigres proceed"
        )
    })
}

/// The policy that applies to an update.
fn policy(old: &MultigresCluster, new: &MultigresCluster) -> ChangePolicy {
    let mut policy = new.spec.changes.as_deref().cloned().unwrap_or_default();
    // A manifest has no status to say that its `startAt` has had its effect.
    if old.status.is_none() && old.spec.changes.as_ref().is_some_and(|old| old.start_at == policy.start_at) {
        policy.start_at = None;
    }
    policy
}

const WAIT_ENDS: &str = "the changes that have waited for a window start at once";

/// Says when an update takes effect, if it disrupts the cluster outside of its windows, or follows one that does.
fn delay(
    old: &MultigresCluster,
    new: &MultigresCluster,
    is_disruptive: bool,
    lookup: &dyn Lookup,
) -> Option<String> {
    let others_wait = old.status.as_ref().is_some_and(MultigresClusterStatus::has_waiting_changes);
    if !is_disruptive && !others_wait {
        return None;
    }
    let Known::Yes(now) = lookup.now() else { return None };
    let policy = policy(old, new);
    if let Some(upgrade) =
        old.status.as_ref().and_then(|status| status.upgrade.as_ref()).filter(|it| it.waits())
        && !(upgrade.can_proceed() && policy.is_start_requested(old.status.as_ref()))
    {
        return Some(
            "this change begins with the upgrade of the pods; status.upgrade says what that waits for"
                .to_owned(),
        );
    }
    if policy.next_window(now).is_none() {
        return (others_wait && new.spec.paused != Some(true)).then(|| WAIT_ENDS.to_owned());
    }
    let is_ahead =
        policy.start_at.as_ref().is_some_and(|at| at.0.duration_since(now) > SignedDuration::from_mins(15));
    Some(match policy.awaited_by_update(old.status.as_ref(), now) {
        Some(start) => format!(
            "this change {} for the window of {}; to start it now, use kubectl multigres proceed",
            if is_disruptive { "waits" } else { "may wait" },
            window::display(start)
        ),
        None if policy.is_start_requested(old.status.as_ref()) => {
            let advice = if is_ahead { "; to start later, add a window instead" } else { "" };
            format!("this change starts at once, because changes.startAt is new{advice}")
        }
        None => "this change starts at once, outside of the windows, because the cluster needs a repair"
            .to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;
    use crate::engine::testing::{Recorded, create};
    use crate::knowledge::impact::Consequence;
    use crate::knowledge::lookup::Offline;
    use crate::testing::{edit, edited, small};

    #[test]
    fn windows_are_checked() {
        let window = |cron: &str, duration: &str| {
            vec![edit("/spec", "/changes", json!({"windows": [{"cron": cron, "duration": duration}]}))]
        };
        let length: &[&str] = &["Invalid spec.changes.windows[0].duration"];
        create(
            "C38",
            &[
                (window("0 2 * * 0", "1h30m"), &[]),
                (window("0 2 * *", "4h"), &["Invalid spec.changes.windows[0].cron"]),
                (window("@daily", "4"), length),
                (window("@daily", "30s"), length),
                (window("@daily", "-1h"), length),
            ],
        );
    }

    fn cluster(changes: Value, annotation: Option<&str>) -> MultigresCluster {
        let annotations = annotation.map_or(Value::Null, |id| json!({APPROVE: id}));
        let edits = [edit("/spec", "/changes", changes), edit("/metadata", "/annotations", annotations)];
        from_value(edited(small(), &edits)).unwrap()
    }

    fn of(severity: Severity) -> Plan {
        Plan { added: vec![Consequence { severity, text: "3 pods restart".to_owned() }], ..Plan::default() }
    }

    #[test]
    fn the_level_decides_which_changes_need_approval() {
        use Severity::{Destructive, Disruptive, Harmless};
        for (was, is, severity, needs_it) in [
            ("None", "None", Destructive, false),
            ("Destructive", "Destructive", Disruptive, false),
            ("Destructive", "Destructive", Destructive, true),
            ("Disruptive", "Disruptive", Harmless, false),
            ("Disruptive", "Disruptive", Disruptive, true),
            ("Disruptive", "Disruptive", Destructive, true),
            ("None", "Disruptive", Harmless, false),
            ("None", "Disruptive", Disruptive, true),
            ("Disruptive", "Destructive", Harmless, true),
            ("Destructive", "None", Harmless, true),
        ] {
            let [old, new] = [was, is].map(|level| cluster(json!({"approval": level}), None));
            assert_eq!(
                unapproved(&old, &new, &of(severity), &Offline).is_some(),
                needs_it,
                "{was} {is} {severity:?}"
            );
        }
    }

    #[test]
    fn the_consequences_that_need_approval_stand_apart() {
        let (cluster, mut plan) =
            (cluster(json!({"approval": "Destructive"}), None), of(Severity::Disruptive));
        plan.added.push(Consequence { severity: Severity::Destructive, text: "a is removed".to_owned() });
        let message = unapproved(&cluster, &cluster, &plan, &Offline).unwrap().cause.message;
        assert!(message.contains("To be approved: a is removed. Other consequences: 3 pods restart."));
    }

    #[test]
    fn an_id_approves_only_the_update_that_sets_it() {
        let update = |before: Option<&str>, given: Option<&str>| {
            [cluster(json!({"approval": "Disruptive"}), before), cluster(Value::Null, given)]
        };
        let [old, new] = update(None, None);
        let id = plan::id(&old.spec, &new.spec, false);
        let (id, other) = (Some(id.as_str()), Some("0123456789"));
        for (before, given, expected) in [
            (None, id, None),
            (other, id, None),
            (None, None, Some("this change needs approval")),
            (other, other, Some("this change needs approval")),
            (None, other, Some("\"0123456789\" approves another change")),
            (id, id, Some("was set before this change")),
        ] {
            let [old, new] = update(before, given);
            let message =
                unapproved(&old, &new, &of(Severity::Disruptive), &Offline).map(|error| error.cause.message);
            assert_eq!(message.is_some(), expected.is_some(), "{before:?} {given:?}");
            if let Some((message, expected)) = message.zip(expected) {
                let line = format!("multigres.com/approve: \"{}\"", id.unwrap());
                assert!(message.starts_with(expected) && message.ends_with(&line), "{message}");
                assert!(message.contains("from Disruptive to None; 3 pods restart"), "{message}");
            }
        }
    }

    #[test]
    fn a_rehearsal_is_announced_and_so_is_its_absence() {
        let with = |changes: Value, tag: &str| {
            let images = json!({"postgres": format!("postgres:{tag}")});
            let edits = [edit("/spec", "/changes", changes), edit("/spec/databases", "/images", images)];
            from_value::<MultigresCluster>(edited(small(), &edits)).unwrap()
        };
        let lookup = Recorded { now: Some("2027-01-01T12:00:00Z".parse().unwrap()), ..Recorded::default() };
        let (on, waits) =
            (json!({"rehearse": true}), "this change waits for a rehearsal of image postgres:17.6 ");
        let started = json!({"rehearse": true, "startAt": "2027-01-01T12:00:00Z"});
        let window = json!({"rehearse": true, "windows": [{"cron": "0 2 * * 0", "duration": "4h"}]});
        for (changes, tag, expected) in [
            (&on, "17.6", &[waits][..]),
            (&on, "17.5", &[]),
            (&json!({"rehearse": false}), "17.6", &[]),
            (&started, "17.6", &["no rehearsal of image postgres:17.6 is awaited, because changes.startAt"]),
            (&window, "17.6", &[waits, "this change waits for the window"]),
        ] {
            let lines = timing(&with(on.clone(), "17.5"), &with(changes.clone(), tag), true, &lookup);
            assert_eq!(lines.len(), expected.len(), "{changes} {lines:?}");
            assert!(lines.iter().zip(expected).all(|(line, start)| line.starts_with(start)), "{lines:?}");
        }
    }

    #[test]
    fn only_a_disruption_outside_of_the_windows_is_said_to_wait() {
        let cluster = cluster(json!({"windows": [{"cron": "0 2 * * 0", "duration": "4h"}]}), None);
        let told = |now: &str, is_disruptive: bool| {
            let lookup = Recorded { now: Some(now.parse().unwrap()), ..Recorded::default() };
            delay(&cluster, &cluster, is_disruptive, &lookup)
        };
        let waits = told("2027-01-01T12:00:00Z", true).unwrap();
        assert!(waits.starts_with("this change waits for the window of Sun 2027-01-03 02:00 UTC"), "{waits}");
        assert_eq!(told("2027-01-01T12:00:00Z", false), None);
        assert_eq!(told("2027-01-03T03:00:00Z", true), None);

        let old = MultigresCluster {
            status: from_value(json!({"changes": {"waiting": ["a"]}})).unwrap(),
            ..cluster
        };
        let lookup = Recorded { now: Some("2027-01-01T12:00:00Z".parse().unwrap()), ..Recorded::default() };
        assert!(delay(&old, &old, false, &lookup).unwrap().starts_with("this change may wait"));
        let mut without = old.clone();
        without.spec.changes = None;
        assert!(delay(&old, &without, false, &lookup).unwrap().ends_with("start at once"));
    }
}
