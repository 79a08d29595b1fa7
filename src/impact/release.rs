//! Announces the children that a cluster releases. Neither they nor their objects are deleted.

use kube::ResourceExt;
use multigres_crds::kind::ChildKind;
use multigres_crds::resolve::{Children, section_is_managed};
use multigres_crds::v1alpha1::{MultigresCluster, MultigresClusterSpec, TopoServer};
use multigres_crds::with_child_type;
use multigres_webhooks::report::Report;

use super::{Consequence, Disruption, ShardName};

/// Lists the children that the cluster no longer manages. They and their objects stay as they are.
pub fn released(children: &Children, new: &MultigresCluster) -> Vec<Consequence> {
    let released = ChildKind::ALL.into_iter().filter(|kind| !section_is_managed(&new.spec, *kind));
    let lines = released.flat_map(|kind| {
        let etcds = children.all::<TopoServer>().filter(|etcd| etcd.spec.section() == kind);
        let (why, etcds): (_, Vec<_>) = (why(kind, &new.spec), etcds.map(ResourceExt::name_any).collect());
        [line(&why, kind, &names(kind, children)), line(&why, ChildKind::TopoServer, &etcds)]
    });
    lines.flatten().map(|line| (Disruption::Released, line)).collect()
}

/// The change that causes the release.
fn why(kind: ChildKind, new: &MultigresClusterSpec) -> String {
    if kind == ChildKind::TopoServer && new.global_topo_server.external.is_some() {
        return "globalTopoServer.external set".to_owned();
    }
    format!("{}.managed true → false", kind.section())
}

/// Names of the children except etcds, as messages contain them.
fn names(kind: ChildKind, children: &Children) -> Vec<String> {
    match kind {
        ChildKind::TopoServer => Vec::new(),
        ChildKind::MultiCell => children.cells.iter().map(|cell| cell.spec.to_string()).collect(),
        ChildKind::MultiShard => {
            children.shards.iter().map(|shard| ShardName::of(&shard.spec).to_string()).collect()
        }
        kind => with_child_type!(kind, K => children.all::<K>().map(ResourceExt::name_any).collect()),
    }
}

/// One line about the released children: as many names as fit, and the number of the others.
fn line(why: &str, kind: ChildKind, names: &[String]) -> Option<String> {
    let with = |shown: usize| {
        let (shown, more) = names.split_at(shown);
        let more = match (shown.len(), more.len()) {
            (_, 0) => String::new(),
            (0, more) => format!("{more} objects"),
            (_, more) => format!(" and {more} more"),
        };
        format!("{why}: {} {}{more} released: not deleted, yours to edit", kind.as_str(), shown.join(", "))
    };
    let fits = |line: &String| line.chars().count() <= Report::MAX_WARNING;
    // Each name has at least one character.
    let mut lines = (0..=names.len().min(Report::MAX_WARNING)).rev().map(with);
    (!names.is_empty()).then(|| lines.find(fits).unwrap_or_else(|| with(0)))
}
