//! An index of all clusters, to find conflicts between them.

use std::collections::HashSet;
use std::sync::Arc;

use kube::runtime::watcher::Event;
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_webhooks::knowledge::footprint::{Footprint, Neighbor, Neighbors};
use parking_lot::RwLock;

use crate::per_object::Entries;

/// The clusters of all watches.
#[derive(Debug, Default)]
pub struct ClusterIndex(RwLock<Neighbors>);

impl ClusterIndex {
    /// The other clusters that may conflict with this one.
    pub fn neighbors(&self, of: &Footprint) -> Vec<Arc<Neighbor>> {
        self.0.read().of(of)
    }

    /// Returns a function that updates the index from the events of one watch. It removes only clusters of this
    /// watch.
    pub fn follow(self: Arc<Self>) -> impl FnMut(&Event<MultigresCluster>) + Send + 'static {
        let (mut seen, mut unlisted) = (HashSet::new(), HashSet::new());
        move |event| {
            let mut known = self.0.write();
            match event {
                Event::Init => unlisted.clone_from(&seen),
                Event::InitApply(cluster) | Event::Apply(cluster) => {
                    let cluster = Neighbor::of(cluster);
                    let name = (cluster.footprint.namespace.clone(), cluster.footprint.name.clone());
                    unlisted.remove(&name);
                    seen.insert(name);
                    known.put(cluster);
                }
                Event::InitDone => {
                    for name in unlisted.drain() {
                        known.remove(&name.0, &name.1);
                        seen.remove(&name);
                    }
                }
                Event::Delete(cluster) => {
                    let part = |part: &Option<String>| Arc::from(part.as_deref().unwrap_or_default());
                    let name = (part(&cluster.metadata.namespace), part(&cluster.metadata.name));
                    known.remove(&name.0, &name.1);
                    seen.remove(&name);
                }
            }
        }
    }
}

/// The watches update the index, so nothing else needs to be removed.
impl Entries for ClusterIndex {
    fn forget(&self, _: &str) {}

    fn keep_only(&self, _: &dyn Fn(&str) -> bool) {}

    fn count(&self) -> usize {
        self.0.read().entries()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(name: &str) -> MultigresCluster {
        let text = include_str!("../../tests/samples/proposal-cluster.yaml");
        let mut cluster: MultigresCluster = serde_saphyr::from_str(text).unwrap();
        cluster.metadata.name = Some(name.to_owned());
        cluster
    }

    /// All clusters use the same external etcd for a cell.
    #[test]
    fn the_index_follows_the_watch() {
        let known = Arc::new(ClusterIndex::default());
        let neighbors = || -> Vec<String> {
            let found = known.neighbors(&Footprint::of(&cluster("a"))).into_iter();
            found.map(|other| other.footprint.name.to_string()).collect()
        };
        let mut follow = known.clone().follow();
        follow(&Event::Apply(cluster("a")));
        for name in ["b", "c"] {
            follow(&Event::Apply(cluster(name)));
        }
        assert_eq!(neighbors(), ["b", "c"]);
        follow(&Event::Delete(cluster("b")));
        assert_eq!(neighbors(), ["c"]);
        // A watch of another namespace keeps its own clusters.
        let mut elsewhere = known.clone().follow();
        elsewhere(&Event::Apply(cluster("z")));
        follow(&Event::Init);
        follow(&Event::InitApply(cluster("d")));
        follow(&Event::InitDone);
        assert_eq!(neighbors(), ["d", "z"]);
    }
}
