//! A random world for the arbiter. It simulates a shard, Kubernetes and Multigres, and their failures. The planner sees
//! only what the API server and the poolers report, and its actions are judged against the true state.

mod ballot;
mod edits;
mod events;
mod judge;
mod operator;
mod platform;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::catch_unwind;

use multigres_crds::v1alpha1::Switchover;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use strum::IntoEnumIterator;

use self::events::{Event, History, elections, false_alarms, history, holds, sizes};
use super::*;

/// The place of an instance: its pool, which is also its cell, and its ordinal.
type Slot = (usize, i32);

fn name((pool, ordinal): Slot) -> String {
    format!("p{pool}-{ordinal}")
}

/// A pod template.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Template {
    #[default]
    Works,
    /// The image of the serving containers does not exist.
    NoImage,
    /// The image of the exporter does not exist.
    NoExporter,
}

/// The true state of a shard.
#[expect(clippy::struct_excessive_bools, reason = "each may fail by itself")]
#[derive(Debug, Default)]
struct World {
    pools: Vec<Set>,
    pods: BTreeMap<Slot, Instance>,
    volumes: BTreeMap<Slot, Volume>,
    /// The registered poolers, and those in the cohort. Their pods may be gone.
    registered: BTreeSet<Slot>,
    cohort: BTreeSet<Slot>,
    /// The pool that has become `readOnly`, and the poolers that have registered as readers. In the cohort, such a slot
    /// stands for the former voter.
    read_only: Option<usize>,
    readers: BTreeSet<Slot>,
    primary: Option<Slot>,
    term: i64,
    /// The last primary, and the last second at which it led.
    led: Option<(Slot, u64)>,
    /// True if the poolers know the operator's calls for an election. Otherwise the orchestrators elect at once.
    operator_elects: bool,
    /// The primary that catches up with its archive, and the second at which it is done.
    backlog: Option<(Slot, u64)>,
    fault: Option<HiddenFault>,
    /// The newest acknowledged commit.
    acknowledged: u64,
    durability: DurabilityPolicy,
    template: Template,
    /// The passwords in PostgreSQL, and in the Secret if that exists.
    password: u32,
    secret: Option<u32>,
    /// The request for a backup. The instance that takes it, and the second at which it ends.
    request: Option<BackupRequest>,
    backup: Option<(Slot, u64)>,
    /// The instance that is being rewound, and the second at which this ends.
    rewind: Option<(Slot, u64)>,
    /// The second at which the last rewind began.
    rewound_at: u64,
    /// Seconds that the size of the database adds to each rewind, copy and shutdown.
    size: u64,
    is_topology_down: bool,
    is_forced: bool,
    is_growing: bool,
    is_foreign: bool,
    lacks_backups: bool,
    is_consensus_lost: bool,
    is_window_closed: bool,
    /// True if no pod with a new template fits.
    is_full: bool,
    /// Uid of the pod that shares its node.
    misplaced: Option<String>,
    /// Uid of the pod whose pooler refuses queries.
    refusing: Option<String>,
    /// True if a pooler knows its role while its PostgreSQL recovers.
    keeps_roles: bool,
    /// The instances without a copy of the primary's logical slot, and the second at which the first one lacked it.
    without_slot: BTreeSet<Slot>,
    slot_lacked_at: Option<u64>,
    /// The seconds at which a new operator has read the logs of the pods, and the slots of the primary.
    logs_read_at: u64,
    slots_read_at: u64,
    refuses_evictions: bool,
    refuses_departures: bool,
    refuses_handovers: bool,
    /// The request for a switchover, and the preferred pool.
    switchover: Option<Switchover>,
    preferred: Option<usize>,
    now: u64,
    /// Numbers of the pods that were created, and of those with a broken template.
    made: usize,
    wasted: usize,
    /// Number of the operator's actions.
    actions: usize,
    /// The operator's memory, the second at which it started, and true if it follows the running backup.
    memory: ShardMemory,
    started: u64,
    awaits_backup: bool,
}

/// A pool and its StatefulSet.
#[derive(Debug)]
struct Set {
    /// None if the pool was removed from the spec.
    desired: Option<i32>,
    replicas: Option<i32>,
}

#[derive(Debug, Default)]
struct Volume {
    /// Its newest commit. None until it has joined for the first time.
    commit: Option<u64>,
    damage: Option<Damage>,
    /// Seconds that its next start takes. An interrupted one begins anew.
    unreplayed: u64,
    /// True while its node is gone, so that its pod does not start.
    is_lost: bool,
}

/// A reason why a volume does not follow the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Damage {
    /// It has promised a later term.
    Stranded,
    /// A rewind helps.
    Diverged,
    /// Only a new volume helps.
    Hopeless,
    /// Like that, and PostgreSQL does not start.
    Corrupt,
}

/// The true state of a pod.
#[expect(clippy::struct_excessive_bools, reason = "each may fail by itself")]
#[derive(Clone, Debug, Default)]
struct Instance {
    uid: String,
    template: Template,
    password: u32,
    outdated: bool,
    is_reader: bool,
    /// True if it must end, although the cache does not show it yet.
    doomed: bool,
    terminating: bool,
    /// True if its node is down, so that it does not finish terminating.
    stuck: bool,
    /// The second at which its shutdown ends.
    shutdown: Option<u64>,
    /// True if the serving containers run.
    alive: bool,
    /// True if its pooler has connections to a running PostgreSQL.
    serving: bool,
    /// Second since which it serves.
    since: u64,
    /// True if its pooler does not start PostgreSQL again.
    hangs: bool,
    /// True if that pooler does not answer either, because it is deadlocked.
    is_locked_up: bool,
    /// True if its commits have hung since it was the primary. Only a new container ends that.
    is_stalled: bool,
    exporter: bool,
    /// The seconds at which its recovery began and will end.
    recovery: Option<(u64, u64)>,
    /// True if it streams from the primary, if there is one.
    follows: bool,
    /// True if it gets commits only when they need its copy.
    lags: bool,
    /// A fault that leaves the instance working.
    blur: Option<Blur>,
}

/// A wrong picture of a working instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Blur {
    /// Its kubelet is disconnected.
    CutOff,
    /// Kubernetes reports its containers as ended.
    Misreported,
    /// The operator does not reach its pooler.
    Unreachable,
    /// Its pooler answers, but gets no answer from PostgreSQL in time, as under a lock or a heavy load.
    Busy,
}

impl World {
    fn new(sizes: &[i32], durability: DurabilityPolicy) -> Self {
        let pools = sizes.iter().map(|size| Set { desired: Some(*size), replicas: Some(*size) }).collect();
        let mut world = Self { pools, durability, secret: Some(0), ..Self::default() };
        world.settle();
        world
    }

    fn after(History { sizes, durability, events }: &History) -> Self {
        let mut world = Self::new(sizes, *durability);
        for event in events {
            world.happen(event);
        }
        world
    }

    /// Lets everything except the operator settle.
    fn settle(&mut self) {
        for _ in 0..6 {
            self.progress();
        }
        self.now += 70;
    }

    /// Ends all faults that pass, and lets the operator work until the shard matches its spec, for some hours at most.
    fn calm_down(&mut self) {
        self.end_faults();
        for _ in 0..400 {
            if self.is_done() {
                break;
            }
            self.follow_advice();
            let ends = self.pods.values().flat_map(|pod| [pod.recovery.map(|(_, end)| end), pod.shutdown]);
            let end = ends.flatten().chain(self.rewind.map(|(_, end)| end)).max().unwrap_or(0);
            self.now += end.saturating_sub(self.now + 60) * 7 / 8;
            self.happen(&Event::Run { passes: 1, seconds: 15, progress: true });
            self.happen(&Event::Run { passes: 1, seconds: 15, progress: true });
        }
    }

    fn is_done(&self) -> bool {
        let works = |(slot, pod): (&Slot, &Instance)| {
            !pod.outdated && pod.exporter && pod.password == self.password && self.works(*slot)
        };
        self.pools.iter().all(|set| set.replicas.unwrap_or(0) == set.desired.unwrap_or(0))
            && i32::try_from(self.pods.len()) == Ok(self.pools.iter().filter_map(|set| set.desired).sum())
            && self.pods.iter().all(works)
            && self.cohort.iter().eq(self.pods.keys().filter(|slot| !self.readers.contains(slot)))
            && self.registered.iter().eq(self.pods.keys())
            && self.serves_writes()
            && self.secret == Some(self.password)
            && self.request.is_none()
    }
}

/// Number of random histories. `make soak ONLY=world` sets it.
fn histories() -> u32 {
    std::env::var("HISTORIES").map_or(2000, |number| number.parse().unwrap())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: histories(), ..ProptestConfig::default() })]

    /// The judge checks each action, and each pod that a StatefulSet removes.
    #[test]
    fn no_action_breaks_an_invariant(history in history()) {
        World::after(&history);
    }

    #[test]
    fn no_fact_is_ignored(history in holds()) {
        World::after(&history);
    }

    #[test]
    fn a_healthy_database_is_left_alone(history in false_alarms()) {
        let world = World::after(&history);
        prop_assert_eq!(world.actions, 0, "{:#?}", world);
    }

    #[test]
    fn no_election_breaks_an_invariant(history in elections()) {
        World::after(&history);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: histories() / 4, max_global_rejects: u32::MAX, ..ProptestConfig::default() })]

    #[test]
    fn once_faults_stop_the_shard_reaches_its_spec(history in history(), wanted in sizes()) {
        let mut world = World::after(&History { durability: DurabilityPolicy::AtLeast2, ..history });
        for (pool, replicas) in wanted.into_iter().enumerate() {
            world.happen(&if replicas > 0 { Event::Scale(pool, replicas) } else { Event::Drop(pool) });
        }
        world.happen(&Event::Change(Template::Works));
        prop_assume!(world.wanted_voters() >= 2 && !world.needs_a_person());
        world.calm_down();
        prop_assert!(world.is_done(), "{world:#?}\n{:#?}", decide(&mut world.observe(), &mut world.memory.clone()));
    }

    /// An instance whose PostgreSQL can no longer start does not prevent its own removal.
    #[test]
    fn a_corrupt_instance_is_removed(sizes in sizes(), pool in 0..3_usize) {
        prop_assume!(sizes[pool] > 0);
        let mut world = World::new(&sizes, DurabilityPolicy::AtLeast2);
        let last = sizes[..=pool].iter().sum::<i32>() - 1;
        world.happen(&Event::Damage(usize::try_from(last).unwrap(), Damage::Corrupt));
        world.happen(&Event::Scale(pool, sizes[pool] - 1));
        world.happen(&Event::Run { passes: 10, seconds: 5, progress: true });
        prop_assert!(world.is_done(), "{world:#?}");
    }

    #[test]
    fn a_broken_template_disrupts_only_one_instance(sizes in sizes(), exporter: bool) {
        let mut world = World::new(&sizes, DurabilityPolicy::AtLeast2);
        world.happen(&Event::Change(if exporter { Template::NoExporter } else { Template::NoImage }));
        world.happen(&Event::Run { passes: 30, seconds: 15, progress: true });
        let ready = world.pods.iter().filter(|(slot, pod)| pod.exporter && world.works(**slot)).count();
        prop_assert_eq!((world.wasted, ready + 1), (1, world.pods.len()));
    }
}

type Omission = fn(&mut ShardState);

thread_local! {
    /// Hides a fact from the planner, to show that the random world needs it.
    static OMITTED: Cell<Option<Omission>> = const { Cell::new(None) };
}

/// Finds a history that breaks an invariant while `disable(true)` is in effect, and keeps it after `disable(false)`.
fn assert_needed(what: &str, strategy: impl Strategy<Value = History>, disable: impl Fn(bool)) {
    const HISTORIES: usize = 50_000;
    let mut runner = TestRunner::deterministic();
    let mut histories =
        (1..=HISTORIES).map(|number| (number, strategy.new_tree(&mut runner).unwrap().current()));
    disable(true);
    let broken = histories.find_map(|(number, history)| {
        let panic = catch_unwind(|| World::after(&history)).err()?;
        Some((number, history, panic.downcast::<String>().unwrap()))
    });
    disable(false);
    let (number, history, invariant) = broken.unwrap_or_else(|| panic!("no history needs {what}"));
    World::after(&history);
    println!("without {what}, in history {number}: {}", invariant.lines().next().unwrap());
}

#[test]
fn every_guard_is_needed() {
    for guard in Guard::iter() {
        assert_needed(&format!("{guard:?}"), history(), |is_off| REMOVED.set(is_off.then_some(guard)));
    }
}

#[test]
fn every_fact_is_needed() {
    let omissions: [(&str, Omission); 6] = [
        ("lacks_room", |shard| shard.lacks_room.clear()),
        ("is_consensus_lost", |shard| shard.is_consensus_lost = false),
        ("is_window_closed", |shard| shard.is_window_closed = false),
        ("unread_logs", |shard| shard.unread_logs.clear()),
        ("are_slots_unknown", |shard| shard.are_slots_unknown = false),
        ("missing_slots", |shard| shard.missing_slots.clear()),
    ];
    for (fact, omit) in omissions {
        assert_needed(fact, holds(), |is_off| OMITTED.set(is_off.then_some(omit)));
    }
}
