//! Names the parts of a cluster in the words of its manifest. The author of a short database has written no pools.

use multigres_crds::defaults::CELL;
use multigres_crds::resolve::{PoolSource, table_groups};
use multigres_crds::v1alpha1::{MultigresCluster, PoolType};

use super::parts::Part;

/// The cluster after a change, and before it.
#[derive(Clone, Copy)]
pub struct Names<'c>(pub [&'c MultigresCluster; 2]);

impl Names<'_> {
    /// The name of a part.
    pub fn of(self, part: &Part) -> String {
        let cells = || self.0.iter().flat_map(|cluster| &cluster.spec.cells.templates);
        match part {
            Part::Component { name, unit, .. } if cells().all(|cell| cell.name == CELL) => {
                Part::Component { name, cell: None, unit: unit.clone() }.to_string()
            }
            Part::Pool { shard, pool } if shard.is_default() => {
                let databases = self.0.iter().filter_map(|cluster| cluster.spec.database(&shard.database));
                let mut pools = databases.flat_map(|it| table_groups(&it.spec)).flat_map(|group| group.pools);
                let Some(found) = pools.find(|it| *it.name == **pool).filter(PoolSource::is_short) else {
                    return part.to_string();
                };
                let kind = if found.type_ == PoolType::ReadOnly { "read replicas of " } else { "" };
                if cells().all(|cell| cell.name == found.cell) {
                    format!("{kind}{shard}")
                } else {
                    format!("{kind}{shard} in {}", found.cell)
                }
            }
            _ => part.to_string(),
        }
    }
}
