//! Checks sizes, which API servers and etcd limit for each object.

use multigres_crds::resolve::{placement, pool_placement};
use multigres_crds::v1alpha1::{Placement, StringMap};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::fields::Fields;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext};
use crate::engine::view::CELLS;
use crate::report::Reason;
use crate::rules::parameters::{OF_SHARD, SHARED};

/// Maximum total size of the annotations of an object, in bytes, with a reserve for those of the operator.
const MOST_OF_ANNOTATIONS: usize = 256 * 1024 - 8 * 1024;
/// Maximum total size of PostgreSQL's parameters in one place, in bytes. Those of all databases and those of one are in
/// the same ConfigMap, which has at most 1 MiB, and quoting may double their size.
const MOST_OF_PARAMETERS: usize = 248 * 1024;
/// Maximum total size of the placements in an object as JSON, in bytes. etcd accepts objects of at most 1.5 MiB.
const MOST_OF_PLACEMENTS: usize = 1200 * 1024;
/// Size in bytes up to which placements need not be added up: a MultiOrch combines two of them for each of at most
/// 50 cells.
const SMALL_PLACEMENT: usize = MOST_OF_PLACEMENTS / 100;

pub(super) fn of_annotations(path: &Path<'_>, annotations: &StringMap, report: &mut Reporter<'_>) {
    of_texts(path, annotations, MOST_OF_ANNOTATIONS, report);
}

pub(super) fn of_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    of_parameters(cx, report);
    of_placements(cx, report);
}

/// Checks the placements that are together in one object: those of the orchestrators, and those of a shard's pools. Each
/// cell and pool has its own copy.
fn of_placements(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let mut are_small = true;
    cx.new.each_pods(&mut |_, pods| {
        are_small &= pods.placement.is_none_or(|placement| size(placement) <= SMALL_PLACEMENT);
    });
    if are_small {
        return;
    }
    let spec = cx.new.spec();
    let orchestrator = spec.orchestrator.as_ref().and_then(|section| section.spec.as_ref());
    let own = orchestrator.and_then(|template| template.placement.as_deref());
    let cells = spec.cells.templates.iter();
    let placements = cells.map(|cell| placement(own, cell.spec.placement.as_deref()));
    let path = if own.is_some() { Path::new("spec.orchestrator.spec.placement") } else { CELLS };
    check_total(&path, placements, report);
    cx.new.each_database(|path, database| {
        for group in &database.groups {
            let form = if database.template.spec.is_short() { "spec.placement" } else { "spec.pools" };
            let path = path.field(if group.index.is_some() { "spec.tableGroups" } else { form });
            check_total(&path, group.pools.iter().map(|pool| pool_placement(spec, pool)), report);
        }
    });
}

fn check_total(
    path: &Path<'_>,
    placements: impl Iterator<Item = Option<Box<Placement>>>,
    report: &mut Reporter<'_>,
) {
    let bytes: usize = placements.flatten().map(|placement| size(&placement)).sum();
    if bytes > MOST_OF_PLACEMENTS {
        let message = format!(
            "one object would have placements of {bytes} bytes, and at most {MOST_OF_PLACEMENTS} are possible; give the \
             nodes a common label, and use that"
        );
        report.error(path, Reason::TooLong, "", message);
    }
}

/// Size of a placement as JSON, in bytes.
fn size(placement: &Placement) -> usize {
    // A placement is plain data, so serialization cannot fail.
    serde_json::to_vec(placement).map_or(0, |json| json.len())
}

/// Checks the parameters of PostgreSQL.
fn of_parameters(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let shared = cx.new.spec().databases.as_ref().and_then(|databases| databases.postgresql.as_ref());
    if let Some(shared) = shared {
        of_texts(&SHARED, &shared.parameters, MOST_OF_PARAMETERS, report);
    }
    cx.new.each_database(|path, database| {
        if let Some(own) = &database.template.spec.postgresql {
            let path = path.field("spec.postgresql.parameters");
            of_texts(&path, &own.parameters, MOST_OF_PARAMETERS, report);
        }
    });
}

/// Checks the parameters of a standalone MultiShard, which has them in one place.
pub(super) fn of_child(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if let ChildSpec::MultiShard(shard) = cx.new.spec {
        of_texts(&OF_SHARD, &shard.parameters, 2 * MOST_OF_PARAMETERS, report);
    }
}

fn of_texts(path: &Path<'_>, texts: &StringMap, most: usize, report: &mut Reporter<'_>) {
    let bytes: usize = texts.iter().map(|(key, value)| key.len() + value.len()).sum();
    if bytes > most {
        let message = format!("has {bytes} bytes in all; use at most {most}");
        report.error(path, Reason::TooLong, "", message);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::create;
    use crate::testing::{SHORT, edit};

    #[test]
    fn values_too_large_for_children_are_rejected() {
        // More than half of the limit.
        let nodes = || {
            let names: Vec<String> = (0..10_000).map(|index| format!("{index:060}")).collect();
            let terms = json!([{"matchExpressions": [{"key": "a", "operator": "In", "values": names}]}]);
            let nodes =
                json!({"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}});
            json!({"placement": {"affinity": {"nodeAffinity": nodes}}})
        };
        let parameters = |bytes: usize| json!({"parameters": {"a.b": "x".repeat(bytes / 2), "a.c": "x".repeat(bytes / 2)}});
        let shared = |parameters: Value| vec![edit("/spec/databases", "/postgresql", parameters)];
        let own = |parameters: Value| vec![edit(SHORT, "/spec/postgresql", parameters)];
        create(
            "C23",
            &[
                (vec![edit("/spec", "/admin", json!({"spec": nodes()}))], &[]),
                // The MultiOrch has a copy for each cell.
                (
                    vec![edit("/spec", "/orchestrator", json!({"spec": nodes()}))],
                    &["TooLong spec.orchestrator.spec.placement"],
                ),
                // The MultiShard has a copy for each pool in the cell.
                (
                    vec![edit("/spec/cells/templates/0", "/spec", nodes())],
                    &["TooLong spec.databases.templates[0].spec.pools"],
                ),
                (shared(parameters(250_000)), &[]),
                (shared(parameters(260_000)), &["TooLong spec.databases.postgresql.parameters"]),
                (own(parameters(250_000)), &[]),
                (
                    own(parameters(260_000)),
                    &["TooLong spec.databases.templates[0].spec.postgresql.parameters"],
                ),
            ],
        );
    }
}
