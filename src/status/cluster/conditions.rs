//! Computes the conditions of a cluster.

use std::slice;

use kube::ResourceExt;
use multigres_crds::v1alpha1::*;
use multigres_planner::Reason;

use super::availability::{Part, available, outage};
use super::{ChildState, ClusterView};
use crate::status::backups::BACKED_UP;
use crate::status::conditions::{ConditionState, Trouble, awaiting_window, paused, reconciling};

/// The reasons of a shard that say more than which part is not available.
const CAUSES: [Reason; 6] = [
    Reason::CommitsHang,
    Reason::WritesRefused,
    Reason::NoAnswer,
    Reason::PostgresFailed,
    Reason::OutOfMemory,
    Reason::CollationChanged,
];

/// The conditions, with those of the children.
pub(super) fn cluster_conditions(
    view: &ClusterView,
    children: &[ChildState<'_>],
    parts: &[Part],
) -> Vec<ConditionState> {
    let waiting = waiting(view);
    // Everything else that is wrong comes first, because the former image still serves.
    let told =
        |reason| waiting.as_ref().filter(|it| it.reason == reason).map(|it| (reason, it.message.clone()));
    let progress = progress(view, children).or_else(|| told(Reason::Rehearsing));
    let failure = told(Reason::RehearsalFailed);
    let progressing = match &progress {
        Some((reason, message)) => ConditionState::new(PROGRESSING, true, *reason, message),
        // GitOps tools must not wait for a window, because they would give up.
        None => match &waiting {
            Some(waiting) => ConditionState::new(PROGRESSING, false, waiting.reason, &waiting.message),
            None => ConditionState::new(
                PROGRESSING,
                false,
                Reason::Reconciled,
                "Cluster reconciliation complete.",
            ),
        },
    };
    let ready = if let Some(trouble) = view.troubles.first() {
        ConditionState::new(READY, false, trouble.reason, &trouble.message)
    } else if let Some(lost) = lost_volumes(children) {
        lost
    } else if let Some((reason, message)) =
        children_with(children, READY, "False").find(|(reason, _)| CAUSES.contains(reason))
    {
        ConditionState::new(READY, false, reason, message)
    } else if let Some(unready) = outage(READY, parts.iter()) {
        unready
    } else if let Some((reason, message)) = progress {
        ConditionState::new(READY, false, reason, message)
    } else {
        let message = waiting.as_ref().map_or_default(|waiting| format!(" {}", waiting.message));
        let everything =
            || ConditionState::new(READY, true, Reason::Ready, format!("The cluster is ready.{message}"));
        child_with(children, READY, "False")
            .or_else(|| failure.clone())
            .map_or_else(everything, |(reason, message)| ConditionState::new(READY, false, reason, message))
    };
    let stalled = stalled(view, children, failure);
    let reconciling = reconciling(&progressing, &stalled);
    let mut conditions = vec![ready, available(parts), progressing, reconciling, stalled];
    if let Some(blocked) = view.troubles.iter().find(|trouble| trouble.reason == Reason::TurndownBlocked) {
        conditions.push(ConditionState::new("TurndownBlocked", true, blocked.reason, &blocked.message));
    }
    let is_sharing =
        |trouble: &&Trouble| matches!(trouble.reason, Reason::SharedGateways | Reason::SeparatingDatabases);
    if let Some(shared) = view.troubles.iter().find(is_sharing) {
        conditions.push(ConditionState::new(SHARED_GATEWAYS, true, shared.reason, &shared.message));
    }
    if let Some(message) = view.tls.as_ref().and_then(|tls| tls.message.as_ref()) {
        conditions.push(ConditionState::new("AcceptsPlainText", true, Reason::IntroducingTls, message));
    }
    conditions.extend(backed_up(children));
    let notice = |type_| {
        child_with(children, type_, "True")
            .map(|(reason, message)| ConditionState::new(type_, true, reason, message))
    };
    conditions.extend(
        [
            POSTGRES_CRASHED,
            CERTIFICATE_EXPIRING,
            VERSION_MISMATCH,
            COLLATION_CHANGED,
            PASSWORD_IS_HASH,
            PARAMETERS_OVERRIDDEN,
            SUBSCRIPTIONS_AT_RISK,
            VOLUME_FILLING,
            DEPENDS_ON_ONE_NODE,
            READ_ONLY,
            STANDBY_BEHIND,
            CONNECTIONS_FILLING,
            LONG_TRANSACTION,
            WRAPAROUND_RISK,
        ]
        .into_iter()
        .filter_map(notice),
    );
    conditions.extend(waiting.or_else(|| notice(CHANGES_WAITING)));
    conditions.extend(view.paused.then(paused));
    conditions
}

/// The readiness while volumes are lost. It names them all, because one node often takes those of several children.
fn lost_volumes(children: &[ChildState<'_>]) -> Option<ConditionState> {
    /// Most children that a message names.
    const NAMED: usize = 10;
    let lost = children_with(children, READY, "False").filter(|(reason, _)| *reason == Reason::VolumeLost);
    let messages: Vec<String> = lost.map(|(_, message)| message).take(NAMED).collect();
    (!messages.is_empty()).then(|| ConditionState::new(READY, false, Reason::VolumeLost, messages.join(" ")))
}

/// The condition about changes of the spec that wait for an upgrade, a rehearsal or a window.
fn waiting(view: &ClusterView) -> Option<ConditionState> {
    let changes = view.changes.as_ref()?;
    let what = changes.waiting.first()?;
    if let Some(upgrade) =
        view.upgrade.as_ref().filter(|upgrade| !upgrade.message.is_empty() && upgrade.waits())
    {
        let reason = match upgrade.phase {
            UpgradePhase::Blocked => Reason::UpgradeBlocked,
            UpgradePhase::AwaitingApproval => Reason::AwaitingApproval,
            UpgradePhase::AwaitingWindow => Reason::AwaitingWindow,
            _ => Reason::AwaitingTurn,
        };
        let message = format!("{}. Its first consequence: {what}.", upgrade.message);
        return Some(ConditionState::new(CHANGES_WAITING, true, reason, message));
    }
    let (reason, message) = match (rehearsal(&view.children.shards), &changes.next_window) {
        (Some(found), _) => found,
        (None, Some(start)) => return Some(awaiting_window(what, start.0)),
        // The cache does not show the rehearsal yet.
        (None, None) => (Reason::Rehearsing, format!("A change waits for a rehearsal: {what}")),
    };
    let message = format!("{message}. To start the change all the same, use kubectl multigres proceed.");
    Some(ConditionState::new(CHANGES_WAITING, true, reason, message))
}

/// The first rehearsal that has failed, or else the first that has not ended.
fn rehearsal(shards: &[MultiShard]) -> Option<(Reason, String)> {
    let all = shards.iter().filter_map(|shard| {
        let next = shard.next_rehearsal()?;
        let (status, image, name) = (shard.rehearsal_status(next), &next.image, shard.name_any());
        let why = status.map_or("it is about to begin", |status| status.message.trim_end_matches('.'));
        Some(if status.is_some_and(|status| status.passed == Truth::False) {
            let message = format!(
                "Image {image} has failed its rehearsal for MultiShard {name}, so no instance gets it: {why}"
            );
            (Reason::RehearsalFailed, message)
        } else {
            (
                Reason::Rehearsing,
                format!("A change waits for the rehearsal of image {image} for MultiShard {name}: {why}"),
            )
        })
    });
    all.min_by_key(|(reason, _)| *reason != Reason::RehearsalFailed)
}

/// The condition about backups: that of the first shard with a problem, or True. None if no shard has a status yet. It
/// does not affect the readiness of the cluster.
fn backed_up(children: &[ChildState<'_>]) -> Option<ConditionState> {
    let of = |status| child_with(children, BACKED_UP, status);
    let lacks = of("False").map(|(reason, message)| ConditionState::new(BACKED_UP, false, reason, message));
    let filling = || {
        let (reason, message) = children_with(children, BACKED_UP, "True")
            .find(|(reason, _)| *reason == Reason::BackupVolumeFilling)?;
        Some(ConditionState::new(BACKED_UP, true, reason, message))
    };
    let message = "Backups of all databases are taken, and their WAL is archived.";
    lacks
        .or_else(|| {
            of("Unknown")
                .map(|(reason, message)| ConditionState::new(BACKED_UP, Truth::Unknown, reason, message))
        })
        .or_else(filling)
        .or_else(|| of("True").map(|(reason, _)| ConditionState::new(BACKED_UP, true, reason, message)))
}

fn progress(view: &ClusterView, children: &[ChildState<'_>]) -> Option<(Reason, String)> {
    if let Some(trouble) = view.troubles.iter().find(|trouble| !trouble.lasting) {
        return Some((trouble.reason, trouble.message.clone()));
    }
    // If a permanent problem prevents the creation, nothing is in progress.
    let stalled = view.troubles.iter().any(|trouble| trouble.lasting);
    if let Some(child) = view.missing.first().filter(|_| !stalled) {
        return Some((Reason::Creating, format!("{} {} does not exist yet.", child.kind, child.name)));
    }
    if let Some(child) = children.iter().find(|child| !child.current) {
        return Some((Reason::Reconciling, child.says("its current spec has not been reconciled yet")));
    }
    let Some(first) = child_with(children, PROGRESSING, "True") else {
        let tls = view.tls.as_ref().filter(|tls| !tls.needs_person && !view.paused)?;
        return Some((Reason::IntroducingTls, tls.message.clone()?));
    };
    // A drain leaves several pods without a node, but it waits for the instances.
    let shards = children.iter().filter(|child| child.reference.kind == "MultiShard");
    let mut of_shards = shards.filter_map(|shard| child_with(slice::from_ref(shard), PROGRESSING, "True"));
    let of_instance = of_shards.find(|(reason, _)| *reason == Reason::PodCannotStart && *reason == first.0);
    Some(of_instance.unwrap_or(first))
}

/// Reason and message of the first child whose condition has this status.
fn child_with(children: &[ChildState<'_>], type_: &str, status: &str) -> Option<(Reason, String)> {
    children_with(children, type_, status).next()
}

/// Reason and message of each child whose condition has this status.
fn children_with<'a>(
    children: &'a [ChildState<'_>],
    type_: &'a str,
    status: &'a str,
) -> impl Iterator<Item = (Reason, String)> {
    children.iter().filter_map(move |child| {
        let found = condition(child.conditions, type_).filter(|condition| condition.status == status)?;
        let reason = found.reason.parse().unwrap_or(Reason::ChildNotReady);
        Some((reason, child.says(&found.message)))
    })
}

fn stalled(
    view: &ClusterView,
    children: &[ChildState<'_>],
    failure: Option<(Reason, String)>,
) -> ConditionState {
    if let Some(trouble) = view.troubles.iter().find(|trouble| trouble.lasting) {
        return ConditionState::new(STALLED, true, trouble.reason, &trouble.message);
    }
    match child_with(children, STALLED, "True").or(failure) {
        Some((reason, message)) => ConditionState::new(STALLED, true, reason, message),
        None => ConditionState::new(STALLED, false, Reason::Reconciled, "Nothing blocks the reconciliation."),
    }
}
