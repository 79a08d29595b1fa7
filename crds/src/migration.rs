//! Opens the resources that earlier releases have stored. No other code asks for their format.
//!
//! A child has its format in `pods.workloadRevision`, and a cluster in `status.format`. A child of an earlier format
//! keeps its spec and its pod templates until the upgrade of its cluster begins.

mod steps;
mod stored;

pub use self::steps::{CHOOSE_DATABASE, privileged_roles, shares_gateways, step_for_backups, step_for_roles};
pub use self::stored::{behind_own_gateways, former_values};
use crate::kind::ChildKind;
use crate::v1alpha1::{MultigresCluster, PodSettings};

/// The format that this release stores. It rises when a pod template or a resolved value changes.
pub const FORMAT: i32 = 10;

/// The first format in which a kind has today's pod templates.
const fn templates_since(kind: ChildKind) -> i32 {
    match kind {
        ChildKind::MultiAdmin => 6,
        ChildKind::MultiCell => 7,
        ChildKind::TopoServer | ChildKind::MultiOrch | ChildKind::MultiShard => 9,
    }
}

fn format_of(pods: &PodSettings) -> i32 {
    pods.workload_revision.unwrap_or(1)
}

/// True if an earlier release has resolved a child with these settings.
pub fn is_earlier(pods: &PodSettings) -> bool {
    format_of(pods) < FORMAT
}

/// True if an earlier release has built other pod templates from a child than this one does.
pub fn has_earlier_templates(kind: ChildKind, pods: &PodSettings) -> bool {
    format_of(pods) < templates_since(kind)
}

/// True if an earlier release has reconciled a cluster, whose spec may still lack its former values.
pub fn is_unmigrated(cluster: &MultigresCluster) -> bool {
    cluster.status.as_ref().is_some_and(|status| status.format.is_none() && !status.conditions.is_empty())
}
