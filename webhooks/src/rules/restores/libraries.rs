//! Warns about libraries that the source of a restore preloads, and the new database does not.

use multigres_crds::resolve::{PRELOADED, implied_libraries, table_groups, written_parameter};
use multigres_crds::v1alpha1::{DatabaseTemplateSpec, MultigresClusterSpec};

use super::each_restore;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::report::{and_more, quote};
use crate::rules::parameters::lists::{libraries, library_name};

rule!(
    /// Extensions in restored data need the libraries that their source preloads, some of them already to replay WAL.
    W41 = cluster: missing_libraries
);

fn missing_libraries(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    each_restore(cx, |_, restore| {
        let Some((source, cluster)) = restore.template().zip(restore.cluster.as_ref()) else { return };
        let ours = preloaded(cx.new.spec(), &restore.database.template.spec);
        let mut missing =
            preloaded(&cluster.spec, &source.spec).into_iter().filter(|name| !ours.contains(name));
        if let Some(first) = missing.next() {
            report.warn(format!(
                "{}: its source preloads {}{}; set the same shared_preload_libraries",
                quote(&restore.database.template.name),
                quote(&first),
                and_more(missing.count())
            ));
        }
    });
}

/// The names in `shared_preload_libraries` of a database.
pub(crate) fn preloaded(spec: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> Vec<String> {
    let files = written_parameter(spec, database, PRELOADED).and_then(libraries).unwrap_or_default();
    let pools: Vec<_> = table_groups(database).into_iter().flat_map(|group| group.pools).collect();
    let names = files.iter().map(|file| library_name(file));
    names.chain(implied_libraries(spec, database, &pools)).map(str::to_owned).collect()
}
