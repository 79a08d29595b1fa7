//! The state of the controller of shards.

use std::collections::BTreeMap;
use std::sync::Arc;

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{CopyProgress, DrillStatus, MultiShard};
use multigres_planner::Moment;
use multigres_planner::shard::{PrimaryRoute, ReadRoutes, ShardMemory};
use tokio_util::task::TaskTracker;

use super::administration::Inspected;
use super::backups::memory::Backups;
use super::extensions::CheckedExtensions;
use super::gateway_connections::Lost;
use super::joined::Joined;
use super::logins::CheckedLogins;
use super::notices::Collations;
use super::primary::Primary;
use super::readiness::ReadySince;
use super::superuser::memory::KnownPassword;
use super::work::Readings;
use super::{reload, space};
use crate::controllers::runtime::reported::Reported;
use crate::controllers::runtime::stores::Waker;
use crate::memory::{Memories, PerObject};
use crate::metrics::{Metrics, ShardFacts};

/// The state of the controller of shards.
pub struct Memory {
    /// Facts about the shards, for metrics.
    pub facts: PerObject<ShardFacts>,
    /// Running rewinds and handovers. Closed when the operator stops, so that no new one starts.
    pub tasks: TaskTracker,
    pub(super) shards: PerObject<Remembered>,
    pub(super) backups: Arc<Backups>,
    pub(super) readiness: ReadySince,
}

/// The state about one shard. The cached status cannot replace it, because it may be older than the last write.
#[derive(Default)]
pub(super) struct Remembered {
    pub planner: ShardMemory,
    /// The work on its instances that runs in the background.
    pub task: Option<Task>,
    /// True if the shard had data at some time.
    pub had_data: bool,
    pub password: KnownPassword,
    pub logins: Option<CheckedLogins>,
    pub extensions: Option<CheckedExtensions>,
    /// A role whose Secret has the hash of a password.
    pub role_with_hash: Option<String>,
    pub lost: Lost,
    pub readings: Readings,
    pub inspected: Inspected,
    pub failed_reload: Option<reload::Failure>,
    /// Moment since which a handover has waited for copies of slots.
    pub awaits_slots: Option<Moment>,
    pub space: space::Readings,
    pub primary: Primary,
    pub joined: Joined,
    pub collations: Option<Collations>,
    /// Moment at which each Secret with a certificate was last valid.
    pub certificates_checked: BTreeMap<String, Moment>,
    /// See [`Memory::authority`].
    pub authority: Option<String>,
    /// The state of the primary's Service, once it was read.
    pub primary_route: Option<PrimaryRoute>,
    /// The pods that this Service has left and that may still have its sessions, with the moment of leaving.
    pub left: BTreeMap<String, Moment>,
    /// Moment at which the reserved connections were last checked.
    pub reserve_checked: Option<Moment>,
    pub read_routes: ReadRoutes,
    /// Reason of the condition `BackedUp`.
    pub backed_up: Reported,
    /// The last finished drill.
    pub drill: Option<DrillStatus>,
    /// Reason why the API server refuses the objects of a drill that is due.
    pub drill_refusal: Option<String>,
    /// The last reading of the pods that copy a backup.
    pub copies: Option<(Moment, BTreeMap<String, CopyProgress>)>,
    /// True once a successful restore was announced.
    pub is_restore_announced: bool,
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

    /// The authority of the certificate that the operator has issued for the direct clients of a shard.
    pub fn authority(&self, shard: &MultiShard) -> Option<String> {
        self.with(shard, |known| known.authority.clone()).filter(|_| shard.spec.has_issued_certificate())
    }

    /// True while the primary of a shard hands over, or is elected.
    pub(super) fn hands_over(&self, shard: &MultiShard) -> bool {
        self.with(shard, |known| known.task == Some(Task::Handover))
    }

    /// Reads or changes the state about a shard.
    pub(super) fn with<T>(&self, shard: &MultiShard, change: impl FnOnce(&mut Remembered) -> T) -> T {
        self.shards.update(shard.uid_str(), change)
    }
}

/// Work in the background. A shard has at most one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Task {
    /// This pod is rewound, or told about its primary.
    Repair(String),
    /// The primary hands over, or is elected.
    Handover,
}
