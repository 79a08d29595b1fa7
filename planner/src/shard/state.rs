//! The snapshot of a shard: its spec, and everything that was observed about it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::names;
use multigres_crds::v1alpha1::{DurabilityPolicy, KnownData, Truth};

use super::{Backups, Handovers};
use crate::roles::{Role, Roles};
use crate::times::JOINS_WITHIN;
use crate::{Moment, Reason};

/// The desired and the observed state of a shard.
#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct ShardState {
    /// The moment of the observation.
    pub now: Moment,
    /// Its time of day.
    pub time: Timestamp,
    /// True if the operator may change nothing.
    pub is_paused: bool,
    /// The durability policy, which determines the number of copies.
    pub durability: DurabilityPolicy,
    /// True if the user allows the volumes of lost instances to be deleted.
    pub may_recreate: bool,
    /// `spec.forceRolloutAt`.
    pub forced_at: Option<Timestamp>,
    /// The pools, including removed ones that still have instances.
    pub pools: Vec<Pool>,
    /// The existing pods.
    pub pods: Vec<Pod>,
    /// True if the status of a StatefulSet may not describe the template of the spec yet. Outdated pods may then look up
    /// to date, and the reverse.
    pub is_stale: bool,
    /// The roles that the poolers report.
    pub roles: Roles,
    /// True if the cohort has just changed, and may do so again. The planner sets this from its memory.
    pub has_new_cohort: bool,
    /// True if a voter has just returned, and still catches up or may be removed from the cohort again. The planner sets
    /// this too.
    pub is_rejoining: bool,
    /// The password with which a new pod would start.
    pub password: Password,
    /// A volume that has not reached its size.
    pub growth: Option<Growth>,
    /// The pod that this process rewinds, or tells about its primary.
    pub rewinding: Option<String>,
    /// The MultiShard whose import would start again if the primary changed.
    pub importer: Option<String>,
    /// Reason and message if the topology root or the backups belong to another cluster.
    pub foreign: Option<(Reason, String)>,
    /// The state of the topology root of the shard, while pods are left behind in another one.
    pub new_root: NewRoot,
    /// The backups.
    pub backups: Backups,
    /// The planned changes of the primary.
    pub handovers: Handovers,
    /// True if no orchestrator is to run, as while the instances get TLS. The operator then brings standbys into the cohort.
    pub lacks_orchestrators: bool,
    /// True if the tables of the consensus are lost.
    pub is_consensus_lost: bool,
    /// True while the server of the backup volume does not serve the primary, or is about to be replaced.
    pub is_server_away: bool,
    /// True while the cluster's maintenance window is closed.
    pub is_window_closed: bool,
    /// Uids of the pods that do not follow, and whose logs were not read yet. They may be in a long step.
    pub unread_logs: BTreeSet<String>,
    /// True if logical slots should follow the primary, but it has not listed them yet.
    pub are_slots_unknown: bool,
    /// The logical slots that should follow the primary, by the name of each standby that has no copy of them.
    pub missing_slots: BTreeMap<String, Vec<String>>,
    /// Uid of a pod that shares its node with another voter, and fits on another node.
    pub misplaced: Option<String>,
    /// Uids of the pods whose data volumes are lost with their nodes, and may be replaced.
    pub lost_volumes: BTreeSet<String>,
    /// Names of the pods whose data volumes are full. A new pod would not help them.
    pub full_volumes: BTreeSet<String>,
    /// The pods whose PostgreSQL fails for a cause that a new pod would meet again.
    pub failing: BTreeSet<String>,
    /// Uid of the pod whose PostgreSQL has stopped writing WAL as the primary.
    pub hung: Option<String>,
    /// Uid of a standby that follows the primary, but whose pooler has refused each query for a while.
    pub refusing: Option<String>,
    /// The uids of the data claims, by the names of their pods.
    pub claims: BTreeMap<String, String>,
    /// `status.knownData`.
    pub recorded_data: BTreeMap<String, KnownData>,
    /// The reason why the successor of an outdated pod could not start, by the name of that pod.
    pub lacks_room: BTreeMap<String, String>,
}

/// A pool of a shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pool {
    /// Name of the pool.
    pub name: String,
    /// Name of its StatefulSet.
    pub set: String,
    /// Number of wanted instances.
    pub desired: i32,
    /// Current replicas of the StatefulSet. None if it does not exist.
    pub current: Option<i32>,
    /// True if the pool was removed from the spec, so that its StatefulSet is not recreated.
    pub leftover: bool,
    /// True if the pool is `readOnly`.
    pub is_read_only: bool,
    /// True if the primary should be in this pool.
    pub is_preferred: bool,
}

/// The pod of an instance.
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pod {
    /// Name of the pod.
    pub name: String,
    /// Uid of the pod.
    pub uid: String,
    /// Name of the pool.
    pub pool: String,
    /// Ordinal in the pool.
    pub ordinal: i32,
    /// Name of the cell.
    pub cell: String,
    /// True if the pod is ready.
    pub ready: bool,
    /// True if the containers of PostgreSQL and of the pooler run.
    pub running: bool,
    /// True if these are ready. The pod itself may not be ready because of another container.
    pub serving: bool,
    /// Time for which they have been ready.
    pub ready_for: Duration,
    /// True if the pod is terminating.
    pub terminating: bool,
    /// True if it should have terminated or got a node long ago, so that its node seems to be down.
    pub is_overdue: bool,
    /// Reason why the pod must be replaced.
    pub outdated: Option<Outdated>,
    /// True if it still runs in a former topology root, for example because its shard has become a unit.
    pub is_left_behind: bool,
    /// True if its primary continues to serve for a while after the pod has begun to terminate.
    pub awaits_handover: bool,
    /// True if it was started before the last change of the password, so that its pooler cannot connect again.
    pub has_old_password: bool,
}

/// Reason why a pod must be replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outdated {
    /// The template of its pool has changed.
    Template,
    /// The image of a container was changed after the pod was created.
    Image(String),
    /// Its pooler logs in as `postgres`, although its data now has the role of the poolers.
    Role,
}

/// The password of the superuser in its Secret.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Password {
    /// PostgreSQL has it.
    #[default]
    Right,
    /// It was changed, and PostgreSQL can get it.
    New,
    /// It was changed, and cannot be used or applied now.
    Pending,
    /// It is missing, so that a new pod does not start.
    Missing,
}

/// A volume that is smaller than the spec says.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Growth {
    /// Name of the claim.
    pub volume: String,
    /// Its capacity.
    pub size: String,
    /// The size in the spec.
    pub wanted: String,
}

/// The state of the topology root to which the instances of a shard move.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum NewRoot {
    /// None of its orchestrators is ready.
    #[default]
    NoOrchestrator,
    /// The StatefulSets would still create pods in the former root.
    OldTemplates,
    /// New pods start in it, and can elect a primary.
    Ready,
}

/// Role of an instance in its shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Membership {
    Unknown,
    Primary,
    /// It follows the primary, and its copies of commits count.
    Joined,
    /// It does not follow the primary, or its copies do not count yet.
    Detached,
}

impl Pool {
    /// True if the StatefulSet is gone and will not be recreated. The pods are then removed one by one.
    pub(super) fn is_orphaned(&self) -> bool {
        self.leftover && self.current.is_none()
    }

    /// True if the StatefulSet must be recreated. Until then, nothing is removed, and a deleted pod would not come
    /// back.
    pub(super) fn awaits_stateful_set(&self) -> bool {
        !self.leftover && self.current.is_none()
    }
}

impl ShardState {
    /// Number of instances of a pool that exist or that Kubernetes creates. Without a StatefulSet, this is the
    /// number of existing pods, including one that is being replaced, because a new StatefulSet must not delete any
    /// of them.
    pub fn existing(&self, pool: &Pool) -> i32 {
        let highest = || self.pods_of(pool).map(|pod| pod.ordinal + 1).max().unwrap_or(0);
        pool.current.unwrap_or_else(highest)
    }

    /// Number of instances of a pool that exist or are created now.
    pub(super) fn replicas(&self, pool: &Pool) -> i32 {
        self.existing(pool).max(if self.defers_growth(pool) { 0 } else { pool.desired })
    }

    /// Number of instances that exist or are wanted.
    pub fn expected(&self) -> i32 {
        let of_pool = |pool: &Pool| {
            let pods = i32::try_from(self.pods_of(pool).count()).unwrap_or(i32::MAX);
            if pool.is_orphaned() { pods } else { self.replicas(pool).max(pods) }
        };
        self.pools.iter().map(of_pool).sum()
    }

    /// Names of all pods that exist or are wanted.
    pub fn pod_names(&self) -> BTreeSet<String> {
        let with_stateful_set = self.pools.iter().filter(|pool| !pool.is_orphaned());
        let wanted = with_stateful_set
            .flat_map(|pool| (0..self.replicas(pool)).map(|ordinal| names::instance(&pool.set, ordinal)));
        self.pods.iter().map(|pod| pod.name.clone()).chain(wanted).collect()
    }

    /// The pods of a pool.
    pub fn pods_of(&self, pool: &Pool) -> impl Iterator<Item = &Pod> {
        self.pods.iter().filter(move |pod| pod.pool == pool.name)
    }

    /// The pod with a name, unless it terminates.
    pub fn living(&self, name: &str) -> Option<&Pod> {
        self.pods.iter().find(|pod| pod.name == name && !pod.terminating)
    }

    /// The primary's pod, if it serves writes and the shard is not paused.
    pub fn writable_primary(&self) -> Option<&Pod> {
        let serves = self.roles.serving_writes == Truth::True && !self.is_paused;
        self.living(self.roles.primary.as_deref()?).filter(|_| serves)
    }

    /// True if a voter is missing, or is not in the cohort for good. Kubernetes counts it as soon as it is ready, although it
    /// may replay the archive for hours. A drain would then evict the only other copy. Without a primary, the election needs
    /// the other voters too, because the former primary waits for a rewind.
    pub fn awaits_voter(&self) -> bool {
        let is_awaited = |name: &String| match self.living(name).filter(|pod| pod.serving) {
            // The topology may wait for the end of the same drain, so its silence closes no budget for long.
            Some(_) if !self.roles.has_joined(name) && self.roles.has_all_records() => true,
            Some(pod) => {
                pod.ready_for < JOINS_WITHIN && !(self.roles.is_led() && self.roles.has_joined(name))
            }
            None => true,
        };
        !self.durability.is_single()
            && (self.is_rejoining
                || self.pod_names().iter().filter(|name| !self.roles.is_reader(name)).any(is_awaited))
    }

    /// True if the data is blank, and no voter that cannot tell its rule may know better.
    pub fn awaits_initialization(&self) -> bool {
        let has_told = |pod: &Pod| {
            self.roles.members.get(&pod.name).is_none_or(|member| member.is_reader || member.role.is_some())
        };
        self.roles.is_blank && self.roles.has_all_records() && self.pods.iter().all(has_told)
    }

    /// True if a pod waits for a node that seems to be down. It may do so for good, so no repair of another waits for it.
    pub(super) fn is_stuck(&self, name: &str) -> bool {
        self.pods.iter().any(|pod| pod.name == name && pod.is_overdue)
    }

    /// The first topology or pooler that does not answer, apart from the poolers of stuck pods.
    pub(super) fn first_unseen(&self) -> Option<&String> {
        let stuck = || self.pods.iter().filter(|pod| pod.is_overdue);
        self.roles.unseen.iter().find(|unseen| stuck().all(|pod| Roles::unseen_pooler(&pod.name) != **unseen))
    }

    /// True if something must be replaced or removed, or is in progress.
    pub fn has_work(&self) -> bool {
        self.pools.iter().any(|pool| self.existing(pool) > pool.desired)
            || self.pods.iter().any(|pod| pod.outdated.is_some() || pod.terminating || self.is_leaving(pod))
    }

    /// True if a pool gets no further instances now. These could not catch up from the last backup, or would find none.
    /// Without a primary, a missing StatefulSet is created anyway, because an election may need its volumes.
    pub fn defers_growth(&self, pool: &Pool) -> bool {
        (self.backups.is_urgent || self.backups.is_moving) && (pool.current.is_some() || self.roles.is_led())
    }

    /// True if all pools have their size, and all pods their template.
    pub(super) fn is_settled(&self) -> bool {
        !self.is_stale && !self.has_work() && self.pools.iter().all(|pool| pool.current == Some(pool.desired))
    }

    pub(super) fn pod(&self, pool: &Pool, ordinal: i32) -> Option<&Pod> {
        self.pods_of(pool).find(|pod| pod.ordinal == ordinal)
    }

    pub(super) fn pool_of(&self, pod: &Pod) -> Option<&Pool> {
        self.pools.iter().find(|pool| pool.name == pod.pool)
    }

    /// True if the StatefulSet of a pod no longer wants it.
    pub(super) fn is_leaving(&self, pod: &Pod) -> bool {
        self.pool_of(pod).is_none_or(|pool| pod.ordinal >= self.existing(pool))
    }

    /// The pods that must be replaced. Without its StatefulSet, a deleted pod would not be recreated.
    pub(super) fn outdated(&self) -> impl Iterator<Item = (&Pod, &Outdated)> {
        let returns = |pod: &&Pod| self.pool_of(pod).is_some_and(|pool| pool.current.is_some());
        let pods = self.pods.iter().filter(|pod| !pod.terminating).filter(returns);
        pods.filter_map(|pod| Some((pod, pod.outdated.as_ref()?)))
    }

    /// The instances that can be removed next, each with its pod if that exists. A StatefulSet can only remove its
    /// last one.
    pub(super) fn surplus(&self) -> Vec<(&Pool, Option<&Pod>)> {
        let mut surplus = Vec::new();
        for pool in self.pools.iter().filter(|pool| self.existing(pool) > pool.desired) {
            if pool.is_orphaned() {
                surplus.extend(self.pods_of(pool).map(|pod| (pool, Some(pod))));
            } else if !pool.awaits_stateful_set() {
                surplus.push((pool, self.pod(pool, self.existing(pool) - 1)));
            }
        }
        surplus
    }

    /// The role of a pod. It is unknown if its pooler does not answer.
    pub(super) fn membership(&self, pod: &Pod) -> Membership {
        let member = self.roles.members.get(&pod.name);
        match member.and_then(|member| member.role) {
            Some(Role::Primary) => Membership::Primary,
            Some(Role::Standby) if self.roles.has_joined(&pod.name) => Membership::Joined,
            Some(Role::Standby) => Membership::Detached,
            // A pooler that is not registered, or whose password PostgreSQL refuses, cannot follow a primary.
            None if self.roles.is_led() && member.is_none_or(|member| member.locked_out) => {
                Membership::Detached
            }
            None => Membership::Unknown,
        }
    }

    /// True if a pod is the primary, or follows it as a reader or as a member of the cohort.
    pub(super) fn is_full_member(&self, pod: &Pod) -> bool {
        pod.serving && !pod.terminating && self.roles.has_joined(&pod.name)
    }

    /// The pods that are not readers.
    pub(super) fn voters(&self) -> impl Iterator<Item = &Pod> {
        self.pods.iter().filter(|pod| !self.roles.is_reader(&pod.name))
    }

    /// True if a pod is registered as a voter, and a new one would be a reader. A topology that does not answer may have
    /// such a registration.
    pub(super) fn loses_its_vote(&self, pod: &Pod) -> bool {
        self.pool_of(pod).is_some_and(|pool| pool.is_read_only)
            && self
                .roles
                .members
                .get(&pod.name)
                .map_or(!self.roles.unseen.is_empty(), |member| !member.is_reader)
    }

    /// True if the shard has two working voters, and the spec wants no other number.
    pub(super) fn is_pair(&self) -> bool {
        let wanted: i32 = self.pools.iter().filter(|pool| !pool.is_read_only).map(|pool| pool.desired).sum();
        wanted == 2 && self.voters().count() == 2 && self.has_copies_without("")
    }

    /// True if commits get enough copies for the durability policy without a pod.
    pub(super) fn has_copies_without(&self, leaving: &str) -> bool {
        let counts = |pod: &&Pod| pod.name != leaving && self.is_full_member(pod) && !self.is_leaving(pod);
        self.are_enough(self.voters().filter(counts))
    }

    /// True if a copy on each of these pods meets the durability policy.
    pub(super) fn are_enough<'s>(&self, pods: impl IntoIterator<Item = &'s Pod>) -> bool {
        let copies: Vec<&str> = pods.into_iter().map(|pod| pod.cell.as_str()).collect();
        self.durability.is_met_by(copies.len(), copies.iter().collect::<BTreeSet<_>>().len())
    }
}
