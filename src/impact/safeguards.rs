//! Announces that an update gives up a protection of data, or an import. The children do not show this.

use multigres_crds::resolve;
use multigres_crds::v1alpha1::{DatabaseTemplate, MultigresCluster, PROGRESSING, Retention, condition};
use multigres_webhooks::knowledge::impact::{is_held, is_observed};

use super::contents::CUTOVER;
use super::{Consequence, DELETED, Disruption, Line, Volumes};

/// Lists what an update gives up.
pub fn given_up(old: &MultigresCluster, new: &MultigresCluster) -> Vec<Consequence> {
    let mut lines = Vec::new();
    if old.spec.deletion_protection == Some(true) && new.spec.deletion_protection != Some(true) {
        let line = "deletionProtection ends: the cluster can be deleted without approval";
        lines.push((Disruption::GivenUp, line.to_owned()));
    }
    for DatabaseTemplate { name, spec } in
        old.spec.databases.iter().flat_map(|databases| &databases.templates)
    {
        let Some((former, kept)) = spec.import_from.as_deref().zip(new.spec.database(name)) else { continue };
        if let Some(from) = &kept.spec.import_from {
            // The approval of a cutover that waits does not cover another source.
            if former.cuts_over() && from.starts_cutover(Some(former)) {
                lines.push((Disruption::ClientsRestricted, format!("database {name:?}: {CUTOVER}")));
            }
            continue;
        }
        let import = old.status.as_ref().and_then(|status| status.databases.get(name)?.import.as_ref());
        if old.status.is_none() {
            let line = format!(
                "database {name:?}: if its import has not ended, it is abandoned, which may need approval"
            );
            lines.push((Disruption::Released, line));
        } else if import.is_none_or(|import| !import.step.is_final()) {
            lines.push((
                Disruption::GivenUp,
                format!("database {name:?}: its unfinished import is abandoned"),
            ));
        }
    }
    lines
}

/// Announces that `whenScaled: Delete` also reaches a scale-down that has begun.
pub(super) fn shrinking(old: &MultigresCluster, new: &MultigresCluster) -> Option<Line> {
    let scaled = [old, new].map(|cluster| resolve::retention(&cluster.spec).scaled());
    (scaled == [Retention::Retain, Retention::Delete] && may_shrink(old)).then(|| Line {
        kind: Disruption::GivenUp,
        text: format!("whenScaled: if a pool is still shrinking, the volumes that leave it are {DELETED}"),
        volumes: Some(Volumes { are_deleted: true, ..Volumes::default() }),
    })
}

/// True unless all earlier changes have ended. A shard removes its instances one by one, long after its spec has changed.
fn may_shrink(cluster: &MultigresCluster) -> bool {
    let progress = cluster.status.as_ref().and_then(|status| condition(&status.conditions, PROGRESSING));
    is_held(cluster) || !is_observed(cluster) || progress.is_some_and(|progress| progress.status != "False")
}
