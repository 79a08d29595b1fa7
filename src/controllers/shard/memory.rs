//! The state of the controller of shards.

use std::sync::Arc;

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Moment;
use multigres_planner::shard::ShardMemory;
use tokio_util::task::TaskTracker;

use super::backups::memory::Backups;
use super::instances::Task;
use super::instances::readiness::ReadySince;
use super::{clients, inspection, instances, logins, restore, volumes};
use crate::controllers::runtime::stores::Waker;
use crate::metrics::{Metrics, ShardFacts};
use crate::per_object::{Memories, PerObject};

/// The state of the controller of shards.
pub struct Memory {
    /// Facts about the shards, for metrics.
    pub facts: PerObject<ShardFacts>,
    /// Running rewinds and handovers. Closed when the operator stops, so that no new one starts.
    pub tasks: TaskTracker,
    /// In boxes, because up to half of a large map is empty.
    pub(super) shards: PerObject<Box<Remembered>>,
    pub(super) backups: Arc<Backups>,
    pub(super) readiness: ReadySince,
}

/// The state about one shard, with a part for each feature. The fields of a part are private to its folder. The cached
/// status cannot replace this state, because it may be older than the last write.
#[derive(Default)]
pub(super) struct Remembered {
    pub planner: ShardMemory,
    /// The moment from which the copy of an upgrade could take the clients.
    pub cut_over: Option<Moment>,
    pub clients: clients::Memory,
    pub inspection: inspection::Memory,
    pub instances: instances::Memory,
    pub logins: logins::Memory,
    pub restore: restore::Memory,
    pub volumes: volumes::Memory,
}

impl Memory {
    /// Creates an empty memory. The waker triggers the reconciliation of a shard after work in the background.
    pub fn new(memories: &Memories, waker: Waker<MultiShard>, metrics: &Metrics) -> Self {
        Self {
            facts: PerObject::new(memories, "shard facts"),
            tasks: TaskTracker::new(),
            shards: PerObject::new(memories, "shards"),
            backups: Arc::new(Backups::new(memories, waker, metrics.backups())),
            readiness: ReadySince::new(memories),
        }
    }

    /// Forgets a shard, as a new process would not know it.
    pub(super) fn forget(&self, shard: &MultiShard) {
        self.facts.remove(shard.uid_str());
        self.shards.remove(shard.uid_str());
        self.backups.forget(shard.uid_str());
    }

    /// True while the primary of a shard hands over, or is elected.
    pub(super) fn hands_over(&self, shard: &MultiShard) -> bool {
        self.with(shard, |known| known.instances.task() == Some(&Task::Handover))
    }

    /// Reads or changes the state about a shard.
    pub(super) fn with<T>(&self, shard: &MultiShard, change: impl FnOnce(&mut Remembered) -> T) -> T {
        self.shards.update(shard.uid_str(), |known| change(known))
    }
}
