//! Computes the consequences of a change before it happens.

use multigres_crds::v1alpha1::{MultigresCluster, MultigresClusterStatus};

use super::lookup::Lookup;

/// The harm that a consequence does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// Something grows, or is left as it is.
    Harmless,
    /// Pods restart or become fewer, or clients lose access.
    Disruptive,
    /// A database stops, or a part of the cluster or its volumes are removed.
    Destructive,
}

/// An effect of a change on pods, volumes or clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Consequence {
    /// The harm that it does.
    pub severity: Severity,
    /// One line for people.
    pub text: String,
}

/// The effects of an update.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// The lines that announce it.
    pub lines: Vec<String>,
    /// The consequences that no earlier update has announced, the most disruptive first. Only these need approval.
    pub added: Vec<Consequence>,
    /// True if a consequence is of a kind that waits for a window.
    pub needs_window: bool,
    /// True if the retention policy lets an added consequence delete volumes.
    pub deletes_volumes: bool,
    /// True if further consequences depend on children that are unknown.
    pub is_incomplete: bool,
}

/// True if the operator has seen the spec of a cluster, or if it is only a manifest.
pub fn is_observed(cluster: &MultigresCluster) -> bool {
    cluster.status.as_ref().and_then(|status| status.observed_generation) == cluster.metadata.generation
}

/// True if a pause, a hibernation or a window keeps the spec of a cluster from its children.
pub fn is_held(cluster: &MultigresCluster) -> bool {
    cluster.spec.paused == Some(true)
        || cluster.spec.is_hibernated()
        || cluster.status.as_ref().is_some_and(MultigresClusterStatus::has_waiting_changes)
}

/// Number of consequences that are listed. Further ones are only counted.
pub const READABLE: usize = 8;

/// The texts of the first consequences, and the number of the others.
pub fn readable(consequences: impl IntoIterator<Item = Consequence>) -> Vec<String> {
    let mut consequences = consequences.into_iter();
    let mut lines: Vec<String> = consequences.by_ref().take(READABLE).map(|one| one.text).collect();
    let more = consequences.count();
    lines.extend((more > 0).then(|| format!("and {more} more")));
    lines
}

/// Compares the objects that the controllers would build for the old and the new cluster, so that the announced
/// consequences are exactly what happens. The operator implements this, because it has the builders.
pub trait Impact: Send + Sync + 'static {
    /// Everything that admission needs to know about an update, also from the children that run.
    fn assess(&self, old: &MultigresCluster, new: &MultigresCluster, lookup: &dyn Lookup) -> Plan;
}
