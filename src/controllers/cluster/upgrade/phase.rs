//! Decides the phase of an upgrade. Pure.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use multigres_crds::labels::APPROVE;
use multigres_crds::v1alpha1::UpgradePhase::{
    AwaitingApproval, AwaitingTurn, AwaitingWindow, BackingUp, Blocked, RollingOut,
};
use multigres_crds::v1alpha1::{
    AVAILABLE, Approval, ChangesStatus, MultigresCluster, MultigresClusterStatus, PROGRESSING,
    SHARED_GATEWAYS, STALLED, UpgradePhase, UpgradeStatus, condition,
};
use multigres_crds::{migration, window};

const PROCEED: &str = "To start it now, use kubectl multigres proceed";
const UNCHECKED: &str =
    "The upgrade waits until each database answers which roles would get the rights of a superuser";

/// The result of the checks that precede an upgrade.
pub enum Obstacle {
    None,
    /// A database has not answered.
    Unknown,
    /// A person must take this step.
    Step(String),
}

/// The upgrade of a cluster whose children are of an earlier release. `take_turn` is called only if nothing else is
/// missing, and returns the cluster that has the turn.
pub fn before(
    cluster: &MultigresCluster,
    obstacle: Obstacle,
    now: Timestamp,
    take_turn: impl FnOnce() -> Option<String>,
) -> UpgradeStatus {
    let (policy, status) =
        (cluster.spec.changes.as_deref().cloned().unwrap_or_default(), cluster.status.as_ref());
    let recorded = status.and_then(|status| status.upgrade.as_ref());
    let id = format!("upgrade-{}", migration::FORMAT);
    // The annotation may be needed for another change before the window opens.
    let approved = recorded.is_some_and(|it| it.approved) || cluster.annotations().get(APPROVE) == Some(&id);
    let (phase, message) = if cluster.spec.paused == Some(true) {
        (Blocked, "The upgrade waits because the cluster is paused. Use kubectl multigres resume".to_owned())
    } else if recorded
        .is_some_and(|it| !it.waits() || status.is_some_and(MultigresClusterStatus::is_getting_tls))
    {
        // The children get their new specs in the stages of TLS, or the cache does not show them yet.
        (RollingOut, String::new())
    } else if let Obstacle::Step(step) = obstacle {
        (Blocked, format!("The upgrade waits because {step}"))
    } else if policy.approval == Some(Approval::Disruptive) && !approved {
        (AwaitingApproval, format!("The upgrade waits for approval. Add the annotation {APPROVE}: \"{id}\""))
    } else if recorded.is_some() && policy.is_start_requested(status) {
        (RollingOut, String::new())
    } else if let Some(start) = policy.next_window(now) {
        (AwaitingWindow, format!("The upgrade waits for the window of {}. {PROCEED}", window::display(start)))
    } else if recorded.is_none() {
        // The status announces the upgrade first. Its next version is this operator's own view of the cluster.
        (AwaitingTurn, "The upgrade is about to begin".to_owned())
    } else if matches!(obstacle, Obstacle::Unknown) {
        (AwaitingTurn, format!("{UNCHECKED}. {PROCEED}, which skips that check"))
    } else if has(cluster, AVAILABLE, "False") || would_stay_stalled(cluster) {
        (AwaitingTurn, format!("The upgrade waits until the cluster is available and not stalled. {PROCEED}"))
    } else if let Some(other) = take_turn() {
        (AwaitingTurn, format!("The upgrade waits for that of MultigresCluster {other}. {PROCEED}"))
    } else {
        (RollingOut, String::new())
    };
    UpgradeStatus { phase, message, approved }
}

/// The changes that wait with an upgrade. A `startAt` that cannot start it now does not start it later either.
pub fn waiting(
    cluster: &MultigresCluster,
    upgrade: &UpgradeStatus,
    waiting: Vec<String>,
    now: Timestamp,
) -> ChangesStatus {
    let policy = cluster.spec.changes.as_deref();
    let recorded = cluster.status.as_ref().and_then(|status| status.changes.as_ref());
    ChangesStatus {
        started_generation: recorded.and_then(|changes| changes.started_generation),
        start_at: policy.and_then(|policy| policy.start_at.clone()),
        waiting,
        next_window: policy
            .filter(|_| upgrade.phase == AwaitingWindow)
            .and_then(|it| it.next_window(now))
            .map(Time),
    }
}

/// The upgrade of a cluster whose children have their new specs. None once it has ended. `lacks_backup` names a shard
/// that has no backup from after the rollout.
pub fn after(
    cluster: &MultigresCluster,
    recorded: &UpgradeStatus,
    lacks_backup: impl FnOnce() -> Option<String>,
) -> Option<UpgradeStatus> {
    let at = |phase: UpgradePhase, message| UpgradeStatus { phase, message, approved: recorded.approved };
    let has_rolled_out = cluster.status.as_ref().is_some_and(|status| status.rollout.is_none())
        && !has(cluster, AVAILABLE, "False")
        && has(cluster, PROGRESSING, "False")
        && has(cluster, STALLED, "False")
        && cluster.spec.paused != Some(true);
    if recorded.phase == BackingUp || (recorded.phase == RollingOut && has_rolled_out) {
        return lacks_backup()
            .map(|shard| at(BackingUp, format!("The upgrade ends with a backup of MultiShard {shard}")));
    }
    Some(at(RollingOut, String::new()))
}

/// True if a rollout could not end, and would keep the turn from all others. Shared gateways end with the rollout itself.
fn would_stay_stalled(cluster: &MultigresCluster) -> bool {
    has(cluster, STALLED, "True") && !has(cluster, SHARED_GATEWAYS, "True")
}

fn has(cluster: &MultigresCluster, type_: &str, value: &str) -> bool {
    let found = cluster.status.as_ref().and_then(|status| condition(&status.conditions, type_));
    found.is_some_and(|found| found.status == value)
}

#[cfg(test)]
mod tests;
