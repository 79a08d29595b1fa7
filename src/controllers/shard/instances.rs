//! Follows the instances of a shard, and carries out the planner's actions on them.

pub mod act;
pub mod commits;
pub mod copies;
pub mod ends;
pub mod first_standbys;
pub mod joined;
pub mod long_steps;
pub mod nodes;
pub mod primary;
pub mod readiness;
pub mod room;
pub mod silence;

mod failover;
mod task;

use std::collections::BTreeMap;

use multigres_crds::v1alpha1::CopyProgress;
use multigres_planner::Moment;

/// The state about the instances of a shard.
#[derive(Default)]
pub struct Memory {
    task: Option<Task>,
    /// True if the instances had data at some time.
    had_data: bool,
    primary: primary::Primary,
    commits: Option<commits::Watched>,
    /// The moment at which a hung primary was last replaced.
    last_hang: Option<Moment>,
    room: Option<room::Reading>,
    /// The last term whose failover was announced.
    announced_term: Option<i64>,
    /// The volumes of the instances that have joined, by the uid of the pod.
    joined: BTreeMap<String, joined::Volume>,
    /// The logs of the instances that do not follow, by the uid of the pod.
    logs: BTreeMap<String, long_steps::Log>,
    /// The probes of the instances, by the name of the pod.
    probes: BTreeMap<String, silence::Probe>,
    /// The last end of a server in each pod, by its name.
    ends: BTreeMap<String, ends::Known>,
    /// The last reading of the pods that copy a backup.
    copies: Option<(Moment, BTreeMap<String, CopyProgress>)>,
}

/// Work on the instances that runs in the background. A shard has at most one task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Task {
    /// This pod is rewound, or told about its primary.
    Repair(String),
    /// The primary hands over, or is elected.
    Handover,
}

impl Memory {
    /// The task that runs now.
    pub fn task(&self) -> Option<&Task> {
        self.task.as_ref()
    }

    /// Notes if the instances are known to have data now. Returns true if they ever were.
    pub fn note_data(&mut self, has_data: bool) -> bool {
        self.had_data |= has_data;
        self.had_data
    }
}
