//! Decides if an update may change fields that are immutable once there is data.

use multigres_crds::labels;
use multigres_crds::resolve::{is_single, shards};
use multigres_crds::v1alpha1::{MultiShard, MultigresClusterStatus, StringMap};

use crate::engine::rule::ClusterContext;
use crate::engine::view::View;
use crate::knowledge::lookup::Lookup;
use crate::rules::volumes::manages_databases;

/// True if a database has had no data, and cannot get any before the update takes effect.
pub(super) fn may_correct_database(cx: &ClusterContext<'_>, database: &str) -> bool {
    let Some(old) = &cx.old else { return false };
    let is_paused =
        [old, &cx.new].iter().any(|view| view.spec().paused == Some(true) || view.spec().is_hibernated());
    let waits = old.cluster.status.as_ref().is_some_and(MultigresClusterStatus::has_waiting_changes);
    manages_databases(old) && !old.may_have_data(database) && !is_paused && !waits
}

/// The same for all databases, also for removed ones.
pub(super) fn may_correct_cluster(cx: &ClusterContext<'_>) -> bool {
    let Some(old) = cx.old.as_ref().filter(|old| !old.databases.is_empty()) else { return false };
    let reported = old.cluster.status.iter().flat_map(|status| status.databases.keys());
    let mut names = old.databases.iter().map(|database| &database.template.name).chain(reported);
    names.all(|name| may_correct_database(cx, name)) && !has_volumes_of_others(old, cx.lookup)
}

/// True if a database that has left the cluster has retained claims.
fn has_volumes_of_others(view: &View<'_>, lookup: &dyn Lookup) -> bool {
    let (namespace, cluster) = view.identity();
    let count = |database: Option<&String>| {
        let mut labels: StringMap = labels::of_cluster(cluster);
        labels.extend(database.map(|name| (labels::DATABASE.to_owned(), name.clone())));
        lookup.claims(namespace, &labels).or_empty().iter().filter(|claim| claim.pool.is_some()).count()
    };
    count(None) > view.databases.iter().map(|database| count(Some(&database.template.name))).sum()
}

/// True if U11 keeps a database from becoming a single instance.
pub(super) fn cannot_become_single(cx: &ClusterContext<'_>, database: &str) -> bool {
    let mut before = cx.old.iter().flat_map(|old| &old.databases);
    before.any(|old| old.template.name == database && !is_single(&old.template.spec))
        && !may_correct_database(cx, database)
        && !stays_single(cx, database)
}

/// True if an update takes back the standbys of a single instance before they vote, and keeps that instance.
pub(super) fn stays_single(cx: &ClusterContext<'_>, database: &str) -> bool {
    let is_single_in = |view: &View<'_>| view.spec().database(database).map(|it| is_single(&it.spec));
    if is_single_in(&cx.new) != Some(true) || cx.old.as_ref().and_then(is_single_in) != Some(false) {
        return false;
    }
    let (namespace, cluster) = cx.new.identity();
    let running = cx.lookup.children(namespace, cluster).or_empty().shards;
    let mut wanted = shards(cx.new.cluster).filter(|shard| shard.spec.database == database).peekable();
    wanted.peek().is_some()
        && wanted.all(|shard| {
            let running = running.iter().find(|running| running.metadata.name == shard.metadata.name);
            running.and_then(MultiShard::only_voter).is_some_and(|pool| Some(pool) == shard.only_voter())
        })
}
