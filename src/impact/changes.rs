//! Finds the children that an update changes. A large cluster has thousands, but few of them change at once.

use std::collections::{HashMap, HashSet};

use kube::ResourceExt;
use kube::core::object::HasSpec;
use multigres_crds::kind::ChildKind;
use multigres_crds::migration::behind_own_gateways;
use multigres_crds::resolve::{self, Children, section_is_managed};
use multigres_crds::v1alpha1::{MultiShard, MultigresCluster};

/// The children before and after an update, without most of those that stay the same.
pub struct Changes {
    pub before: Children,
    pub after: Children,
    /// The managed databases that the gateways of the cells served before.
    pub served: Vec<String>,
}

impl Changes {
    /// The changes from one spec to another.
    pub fn between(old: &MultigresCluster, new: &MultigresCluster) -> Self {
        Self::of_specs(old, new).without_unchanged()
    }

    /// The changes that turn some children into others.
    pub fn of_children(before: Children, after: Children) -> Self {
        let own = before.shards.iter().filter(|shard| !shard.spec.unit && shard.spec.can_serve());
        let served = own.map(|shard| shard.spec.database.clone()).collect();
        Self { before, after, served }.without_unchanged()
    }

    fn without_unchanged(mut self) -> Self {
        let Self { before, after, .. } = &mut self;
        leave_out_unchanged(&mut before.shards, &mut after.shards);
        leave_out_unchanged(&mut before.cells, &mut after.cells);
        leave_out_unchanged(&mut before.unit_orchs, &mut after.unit_orchs);
        self
    }

    /// Shards are large, so those that have neither changed nor moved are dropped one by one.
    fn of_specs(old: &MultigresCluster, new: &MultigresCluster) -> Self {
        let [mut before, mut after] = [old, new].map(resolve::children_without_shards);
        let mut old_shards = shards_before(old, new);
        for new_shard in resolve::shards(new) {
            match old_shards.next() {
                Some(old_shard) if is_unchanged(&old_shard, &new_shard) => {}
                old_shard => {
                    before.shards.extend(old_shard);
                    after.shards.push(new_shard);
                }
            }
        }
        before.shards.extend(old_shards);
        let is_managed = section_is_managed(&old.spec, ChildKind::MultiShard);
        let served = behind_own_gateways(&old.spec).into_iter().filter(|_| is_managed).cloned().collect();
        Self { before, after, served }
    }
}

/// The shards of the old spec. Databases that share gateways become units only with the update that ends the sharing.
pub fn shards_before(old: &MultigresCluster, new: &MultigresCluster) -> impl Iterator<Item = MultiShard> {
    let [shared, staying] = [old, new].map(|cluster| behind_own_gateways(&cluster.spec));
    let is_separated = shared.len() > 1 && staying.len() <= 1;
    resolve::shards(old).map(move |mut shard| {
        shard.spec.unit &= !(is_separated && shard.spec.names().is_default());
        shard
    })
}

fn is_unchanged(old: &MultiShard, new: &MultiShard) -> bool {
    old.metadata.name == new.metadata.name && old.spec == new.spec
}

/// Removes the children that are in both lists, with the same spec.
fn leave_out_unchanged<K: ResourceExt + HasSpec<Spec: PartialEq>>(before: &mut Vec<K>, after: &mut Vec<K>) {
    let unchanged: HashSet<String> = {
        let by_name: HashMap<_, _> = after.iter().map(|child| (&child.meta().name, child.spec())).collect();
        let stays = |old: &&K| by_name.get(&old.meta().name) == Some(&old.spec());
        before.iter().filter(stays).map(ResourceExt::name_any).collect()
    };
    for children in [before, after] {
        children.retain(|child| !unchanged.contains(&child.name_any()));
    }
}
