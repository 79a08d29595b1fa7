//! Rules for cutovers, which make the source of an import read-only.

use multigres_crds::v1alpha1::{Approval, ImportFrom, MultigresCluster};

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::knowledge::lookup::Lookup;
use crate::report::quote;

rule!(
    /// A new cluster with `cutover: true` makes the source of its import read-only, without a further step.
    W49 = cluster: from_the_start
);

fn from_the_start(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    // The plan of an update has this consequence.
    if cx.old.is_none() {
        for (name, _) in started(None, cx.new.cluster) {
            report.warn(format!(
                "{}: its source becomes read-only after the copy; to choose the time, set cutover later",
                quote(name)
            ));
        }
    }
}

/// The databases whose cutover is new.
fn started<'c>(old: Option<&MultigresCluster>, new: &'c MultigresCluster) -> Vec<(&'c str, &'c ImportFrom)> {
    let templates = new.spec.databases.iter().flat_map(|databases| &databases.templates);
    let found = templates.filter_map(|template| {
        let from = template.spec.import_from.as_deref()?;
        let former = old.and_then(|old| old.spec.database(&template.name)?.spec.import_from.as_deref());
        from.starts_cutover(former).then_some((template.name.as_str(), from))
    });
    found.collect()
}

/// One line for each new cutover from another cluster that demands approval of disruptions.
pub(super) fn guarded(
    old: Option<&MultigresCluster>,
    new: &MultigresCluster,
    lookup: &dyn Lookup,
) -> Vec<String> {
    let namespace = new.metadata.namespace.as_deref().unwrap_or_default();
    let own = new.metadata.name.as_deref().unwrap_or_default();
    let lines = started(old, new).into_iter().filter_map(|(name, from)| {
        let (cluster, database) = from.source(own, name).filter(|(cluster, _)| *cluster != own)?;
        let level = lookup.cluster(namespace, cluster)?.spec.changes.as_ref()?.approval?;
        (level == Approval::Disruptive).then(|| {
            format!(
                "database {} of cluster {}, which demands approval, becomes read-only",
                quote(database),
                quote(cluster)
            )
        })
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use multigres_crds::labels::APPROVE;
    use serde_json::{from_value, json};

    use super::*;
    use crate::engine::testing::Recorded;
    use crate::knowledge::impact::Plan;
    use crate::rules::changes::{unapproved, unapproved_creation};
    use crate::testing::{SHORT, edit, edited, small};

    #[test]
    fn a_cutover_needs_the_approval_that_its_source_demands() {
        let copy = |cutover: bool| -> MultigresCluster {
            let from = json!({"method": "Logical", "cluster": "prod", "cutover": cutover});
            from_value(edited(small(), &[edit(SHORT, "/spec/importFrom", from)])).unwrap()
        };
        for (level, needs_it) in [("Destructive", false), ("Disruptive", true)] {
            let edits = [
                edit("/metadata", "/name", json!("prod")),
                edit("/spec", "/changes", json!({"approval": level})),
            ];
            let clusters = vec![Arc::new(from_value(edited(small(), &edits)).unwrap())];
            let lookup = Recorded { clusters, ..Recorded::default() };
            let mut new = copy(true);
            assert_eq!(unapproved(&copy(false), &new, &Plan::default(), &lookup).is_some(), needs_it);
            assert!(unapproved(&new, &new, &Plan::default(), &lookup).is_none());
            assert!(unapproved_creation(&copy(false), &lookup).is_none());
            let refusal = unapproved_creation(&new, &lookup);
            assert_eq!(refusal.is_some(), needs_it);
            if let Some(refusal) = refusal {
                let id = refusal.cause.message.rsplit('"').nth(1).unwrap();
                new.metadata.annotations = Some([(APPROVE.to_owned(), id.to_owned())].into());
                assert!(unapproved_creation(&new, &lookup).is_none());
            }
        }
    }
}
