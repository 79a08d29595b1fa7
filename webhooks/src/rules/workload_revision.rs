//! Rules for the revision of the pod templates.

use multigres_crds::revision::{FIRST, Feature, NEWEST};

use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::Reason;
use crate::rules::volumes::manages_databases;

const PATH: Path<'static> = Path::new("spec.workloadRevision");

rule!(
    /// The revision of the pod templates is one that this operator builds.
    C24 = cluster: revision_is_built, child: revision_of_child_is_built
);

fn revision_is_built(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    check(&PATH, cx.new.spec().workload_revision, report);
}

fn revision_of_child_is_built(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    check(&Path::new("spec.pods.workloadRevision"), cx.new.spec.pods().workload_revision, report);
}

/// Checks the upper limit. The schema checks the lower one.
fn check(path: &Path<'_>, revision: Option<i32>, report: &mut Reporter<'_>) {
    if let Some(revision) = revision.filter(|revision| *revision > NEWEST) {
        let message = format!(
            "this operator does not know revision {revision}: set {FIRST} to {NEWEST}, \
             or upgrade the operator first"
        );
        report.error(path, Reason::Invalid, revision, message);
    }
}

rule!(
    /// A lower revision reverts the fixes of later ones.
    W18 = cluster: lowered
);

fn lowered(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = &cx.old else { return };
    let revision = |revision: Option<i32>| revision.unwrap_or(FIRST);
    let (new, before) = (revision(cx.new.spec().workload_revision), revision(old.spec().workload_revision));
    if new < before {
        report.warn(format!(
            "workloadRevision {before} → {new} reverts the fixes of later revisions: see docs/revisions.md"
        ));
    }
}

rule!(
    /// Before `workloadRevision` 7, acknowledged writes can be lost when the orchestrators elect instead of the operator: a standby that has restarted, or whose replay is stalled, can lose the election although it has the most WAL.
    W46 = cluster: unsafe_elections
);

fn unsafe_elections(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let has_databases = manages_databases(&cx.new) && !cx.new.databases.is_empty();
    if has_databases && !Feature::PoolerRole.is_in(cx.new.spec().workload_revision) {
        report.warn(format!(
            "a failover by the orchestrators can lose acknowledged writes: set workloadRevision to {}",
            Feature::PoolerRole.since()
        ));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::engine::testing::{create, update};
    use crate::testing::{Edit, edit};

    fn revision(revision: i32) -> Vec<Edit> {
        vec![edit("/spec", "/workloadRevision", json!(revision))]
    }

    #[test]
    fn an_unknown_revision_is_rejected() {
        let beyond = ["Invalid spec.workloadRevision"];
        create(
            "C24",
            &[(vec![], &[]), (revision(1), &[]), (revision(NEWEST), &[]), (revision(NEWEST + 1), &beyond)],
        );
    }

    #[test]
    fn databases_of_an_old_revision_cause_a_warning_about_elections() {
        let warned =
            ["a failover by the orchestrators can lose acknowledged writes: set workloadRevision to 7"];
        create(
            "W46",
            &[
                (revision(7), &[]),
                (revision(6), &warned),
                (vec![], &warned),
                (vec![edit("/spec/databases", "/templates", json!([]))], &[]),
                (vec![edit("/spec/databases", "/managed", json!(false))], &[]),
            ],
        );
    }

    #[test]
    fn lowering_the_revision_causes_a_warning() {
        update(
            "W18",
            &[
                (vec![], revision(2), &[]),
                (revision(2), vec![edit("/spec", "/restartedAt", json!("2026-01-02T03:04:05Z"))], &[]),
                (
                    revision(2),
                    revision(1),
                    &["workloadRevision 2 → 1 reverts the fixes of later revisions: see docs/revisions.md"],
                ),
            ],
        );
    }
}
