//! Tests single decisions on a shard with three instances, and whole histories in random worlds.

mod backup;
mod backup_days;
mod depose;
mod election;
mod handover;
mod hold;
mod nodes;
mod precedence;
mod reached;
mod readers;
mod removal;
mod repair;
mod rollout;
mod routes;
mod server;
mod single;
mod steady_status;
mod work;
mod world;

use std::cell::Cell;
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::{CopyProgress, DurabilityPolicy, Truth};

use super::safety::Guard;
use super::*;
use crate::Moment;
use crate::roles::{Failure, HiddenFault, PoolerState, Role, Roles, Vacancy};

thread_local! {
    /// A guard that is not checked, to show that the random world needs it.
    pub static REMOVED: Cell<Option<Guard>> = const { Cell::new(None) };
}

type Change = fn(&mut ShardState);

/// Healthy instances in pools, which are named like their cells. The second one of pool `a` is the primary.
fn shard_of(pools: &[(&str, i32)]) -> ShardState {
    let mut shard = ShardState { time: "2026-11-30T02:00:00Z".parse().unwrap(), ..ShardState::default() };
    for (pool, desired) in pools.iter().map(|(pool, desired)| ((*pool).to_owned(), *desired)) {
        for ordinal in 0..desired {
            let name = format!("{pool}-{ordinal}");
            let standby =
                PoolerState { role: Some(Role::Standby), streaming: true, ..PoolerState::default() };
            shard
                .roles
                .members
                .insert(name.clone(), PoolerState { in_cohort: true, has_taken_part: true, ..standby });
            shard.pods.push(Pod {
                uid: name.clone(),
                name,
                pool: pool.clone(),
                ordinal,
                cell: pool.clone(),
                ready: true,
                running: true,
                serving: true,
                ready_for: Duration::from_hours(1),
                ..Pod::default()
            });
        }
        shard.pools.push(Pool {
            set: pool.clone(),
            name: pool,
            desired,
            current: Some(desired),
            ..Pool::default()
        });
    }
    shard.lead("a-1");
    shard
}

/// The instances `a-0`, `a-1` and `b-0`.
fn shard() -> ShardState {
    shard_of(&[("a", 2), ("b", 1)])
}

impl ShardState {
    fn member(&mut self, pod: &str) -> &mut PoolerState {
        self.roles.members.get_mut(pod).unwrap()
    }

    fn named(&mut self, name: &str) -> &mut Pod {
        self.pods.iter_mut().find(|pod| pod.name == name).unwrap()
    }

    /// Makes an instance the primary, which the former one follows.
    fn lead(&mut self, pod: &str) {
        for (name, member) in &mut self.roles.members {
            if name == pod {
                (member.role, member.streaming) = (Some(Role::Primary), false);
            } else if member.role == Some(Role::Primary) {
                (member.role, member.streaming) = (Some(Role::Standby), true);
            }
        }
        (self.roles.primary, self.roles.serving_writes) = (Some(pod.to_owned()), Truth::True);
    }

    /// No writes are known to be served.
    fn unlead(&mut self) {
        self.roles.serving_writes = Truth::Unknown;
    }

    /// An instance answers, but does not follow.
    fn detach(&mut self, pod: &str) {
        let member = self.member(pod);
        (member.role, member.streaming) = (Some(Role::Standby), false);
    }

    /// The containers of a pod have ended.
    fn crash(&mut self, name: &str) {
        let pod = self.named(name);
        (pod.ready, pod.serving, pod.running) = (false, false, false);
        let member = self.member(name);
        (member.role, member.streaming) = (None, false);
    }

    /// The containers of a pod run, but its PostgreSQL does not.
    fn stop(&mut self, name: &str) {
        self.crash(name);
        (self.named(name).running, self.member(name).stopped) = (true, true);
    }

    /// A pod is gone, and so is its pooler.
    fn forget(&mut self, name: &str) {
        self.pods.retain(|pod| pod.name != name);
        self.roles.members.remove(name);
    }

    fn outdate(&mut self) {
        for pod in &mut self.pods {
            pod.outdated = Some(Outdated::Template);
        }
    }

    /// Requests a backup.
    fn ask(&mut self, record: &str, ago: Duration) {
        self.backups.from_standbys = true;
        let request =
            BackupRequest { record: record.to_owned(), created: self.time - ago, ..BackupRequest::default() };
        self.backups.requests.push(request);
    }
}

/// The progress of a backup that was seen running at a time.
fn seen_at(time: Timestamp) -> CopyProgress {
    CopyProgress { time: Time(time), bytes: 0, total_bytes: 0, bytes_per_second: 0, seconds_left: None }
}

fn in_words(action: &Action) -> String {
    match action {
        Action::End { pod, cause, .. } if cause.deposes() => format!("depose {pod}"),
        Action::End { pod, cause, .. } if cause.restarts() => format!("restart {pod}"),
        Action::End { pod, cause, .. } if cause.is_idle() => format!("delete {pod}"),
        Action::End { pod, .. } => format!("evict {pod}"),
        Action::HandOver { to, .. } => format!("hand over to {to}"),
        Action::Elect { to, .. } => format!("elect {to}"),
        Action::Reelect(pod) => format!("reelect {pod}"),
        Action::Follow(pod) => format!("tell {pod}"),
        Action::Admit(pod) => format!("admit {pod}"),
        Action::Free(pod) => format!("free {pod}"),
        Action::Rewind(pod) => format!("rewind {pod}"),
        Action::Recreate { pod, .. } => format!("recreate {pod}"),
        Action::KeepVolume { pod, .. } => format!("keep {pod}"),
        Action::ChangePassword => "change the password".to_owned(),
        Action::Move(pods) => format!("move {}", pods.len()),
        Action::LeaveCohort(pod) => format!("{pod} leaves the cohort"),
        Action::Shrink { pool, replicas, .. } => format!("{pool} to {replicas}"),
        Action::Backup(BackupStep::Take { record, pod, from_primary }) => {
            format!("{record} from {pod}{}", if *from_primary { ", which leads" } else { "" })
        }
        Action::Backup(BackupStep::Find { record, pod }) => format!("ask {pod} for {record}"),
        Action::Backup(BackupStep::GiveUp { record }) => format!("give {record} up"),
    }
}

/// The action, or the reason to wait.
fn summary(decision: &Decision) -> String {
    let waits = [&decision.password_wait, &decision.rollout_wait].into_iter().flatten().map(Wait::reason);
    let wait = decision.backup_wait.iter().map(BackupWait::reason).chain(waits).next();
    decision
        .action
        .as_ref()
        .map_or_else(|| wait.map_or("nothing", crate::Reason::as_str).to_owned(), in_words)
}

/// The first decision about a changed shard.
fn outcome(mut shard: ShardState, change: impl FnOnce(&mut ShardState)) -> String {
    change(&mut shard);
    summary(&decide(&mut shard, &mut ShardMemory::default()))
}

/// Passes over a shard, whose actions change nothing unless a test does.
struct Passes {
    shard: ShardState,
    memory: ShardMemory,
    outcome: Outcome,
}

impl Passes {
    fn new(mut shard: ShardState, change: impl FnOnce(&mut ShardState)) -> Self {
        change(&mut shard);
        Self { shard, memory: ShardMemory::default(), outcome: Outcome::Done }
    }

    /// One pass at a second. An ended pod is replaced at once, and a rewind ends at once.
    fn at(&mut self, second: u64) -> Decision {
        let now = Moment(Duration::from_secs(second));
        self.shard.now = now;
        let decision = decide(&mut self.shard, &mut self.memory);
        let Some(action) = &decision.action else { return decision };
        self.memory.note(action, self.outcome, now);
        match action {
            _ if self.outcome == Outcome::Failed => {}
            Action::End { pod, .. } | Action::Recreate { pod, .. } => self.shard.named(pod).uid.push('+'),
            Action::Rewind(pod) => self.memory.note_rewind(&self.shard.named(pod).uid, true, now),
            _ => {}
        }
        decision
    }

    /// The actions of one pass in each second, with their times.
    fn during(&mut self, seconds: std::ops::Range<u64>) -> String {
        let actions =
            seconds.filter_map(|second| Some(format!("{second}: {}", in_words(&self.at(second).action?))));
        actions.collect::<Vec<_>>().join(", ")
    }
}
