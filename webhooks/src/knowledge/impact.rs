//! Computes the consequences of a change before it happens.

use multigres_crds::v1alpha1::MultigresCluster;

use super::lookup::{Lookup, Offline};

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
    /// One line for each consequence, the most disruptive first. Empty if neither pods nor clients are affected. If
    /// the cluster is unpaused, its existing children are compared, because changes to its spec had no effect so far.
    fn consequences(
        &self,
        old: &MultigresCluster,
        new: &MultigresCluster,
        lookup: &dyn Lookup,
    ) -> Vec<String>;

    /// All consequences, the most disruptive first. They follow from the two specs alone, so that they are the same
    /// outside of a cluster.
    fn plan(&self, old: &MultigresCluster, new: &MultigresCluster) -> Vec<Consequence> {
        let lines = self.consequences(old, new, &Offline).into_iter();
        lines.map(|text| Consequence { severity: Severity::Disruptive, text }).collect()
    }
}
