//! The things that happen to a shard.

use proptest::sample::select;

use super::*;

/// A shard, and what happens to it.
#[derive(Clone, Debug)]
pub struct History {
    pub sizes: Vec<i32>,
    pub durability: DurabilityPolicy,
    pub events: Vec<Event>,
}

/// Numbers of pods are taken modulo the number of existing ones.
#[derive(Clone, Debug)]
pub enum Event {
    /// The operator makes passes, some seconds apart. Without `progress`, Kubernetes and Multigres stand still.
    Run {
        passes: usize,
        seconds: u64,
        progress: bool,
    },
    /// The template of all pools changes.
    Change(Template),
    Scale(usize, i32),
    /// A pool is removed from the spec.
    Drop(usize),
    /// A pool becomes `readOnly`, unless another one is.
    ReadOnly(usize),
    /// A StatefulSet is deleted without its pods.
    Vanish(usize),
    /// Volumes grow, for which a StatefulSet is deleted without its pods.
    Grow(usize),
    /// The Secret gets another password, or is deleted.
    Secret {
        exists: bool,
    },
    /// A backup is requested. It may have waited for long already.
    Ask {
        is_old: bool,
    },
    /// A person allows the rollout to continue without a primary.
    Force,
    /// A person asks for a switchover, perhaps to this pod.
    Switch(Option<usize>),
    /// The primary is preferred in a pool.
    Prefer(usize),
    /// A person deletes a pod.
    Delete(usize),
    /// The containers of a pod crash.
    Crash(usize),
    /// Like that, and its recovery takes this many seconds.
    CrashUnderLoad(usize, u64),
    /// From now on, each rewind, copy and shutdown takes this many seconds more.
    Fill(u64),
    /// PostgreSQL of a pod ends, and its pooler does not start it again.
    Hang(usize),
    /// The pooler of a pod deadlocks.
    Deadlock(usize),
    /// The commits of the primary hang, and the operator has found that out.
    Stall,
    /// The node of a pod goes down.
    LoseNode(usize),
    /// The node of a pod is deleted with its volume.
    LoseVolume(usize),
    /// A pod shares its node, and fits on another one.
    Misplace(usize),
    /// A standby falls behind.
    Lag(usize),
    /// PostgreSQL of a standby restarts. It can vote before it streams again.
    Bounce(usize),
    /// The containers of the primary crash.
    CrashPrimary,
    /// Only the operator no longer reaches the primary.
    CutOffPrimary,
    /// From now on, the orchestrators let the operator elect first.
    OperatorElects,
    FailExporter(usize),
    Blur(usize, Blur),
    Damage(usize, Damage),
    /// A failover is abandoned after it has reached all standbys.
    StrandAll,
    Fault(HiddenFault),
    TopologyDown,
    /// The backups get the mark of another cluster.
    Foreign,
    LoseBackups,
    /// The tables of Multigres are dropped.
    LoseConsensus,
    /// From now on, a pooler knows its role while its PostgreSQL recovers.
    KeepRoles,
    /// The maintenance window closes.
    CloseWindow,
    /// A quota or the nodes have no room for changed pods.
    FillUp,
    /// An instance lacks its copy of the primary's logical slot.
    LackSlot(usize),
    /// The primary needs five minutes to catch up with its archive.
    Backlog,
    /// A user's disruption budget refuses all evictions.
    RefuseEvictions,
    /// The primary fails to remove members from the cohort.
    RefuseDepartures,
    /// The poolers refuse handovers.
    RefuseHandovers,
    /// The operator restarts.
    Restart,
    /// All faults end that pass without the operator.
    EndFaults,
}

pub fn sizes() -> impl Strategy<Value = Vec<i32>> {
    proptest::collection::vec(0..3_i32, 3)
        .prop_filter("three instances", |sizes| sizes.iter().sum::<i32>() >= 3)
}

fn event() -> impl Strategy<Value = Event> {
    let (pod, pool) = (|| 0..6_usize, || 0..3_usize);
    let people = prop_oneof![
        4 => select(&[Template::Works, Template::Works, Template::NoImage, Template::NoExporter]).prop_map(Event::Change),
        4 => (pool(), 0..4_i32).prop_map(|(pool, replicas)| Event::Scale(pool, replicas)),
        1 => pool().prop_map(Event::Drop),
        1 => pool().prop_map(Event::ReadOnly),
        1 => pool().prop_map(Event::Vanish),
        1 => pool().prop_map(Event::Grow),
        2 => any::<bool>().prop_map(|exists| Event::Secret { exists }),
        2 => any::<bool>().prop_map(|is_old| Event::Ask { is_old }),
        1 => Just(Event::Force),
        1 => proptest::option::of(pod()).prop_map(Event::Switch),
        1 => pool().prop_map(Event::Prefer),
        1 => pod().prop_map(Event::Delete),
    ];
    let damages = &[Damage::Stranded, Damage::Diverged, Damage::Hopeless, Damage::Corrupt];
    let instances = prop_oneof![
        2 => pod().prop_map(Event::Crash),
        1 => (pod(), 0..17).prop_map(|(pod, bits)| Event::CrashUnderLoad(pod, 1_u64 << bits)),
        1 => (0..17).prop_map(|bits| Event::Fill(1_u64 << bits)),
        2 => pod().prop_map(Event::Hang),
        1 => pod().prop_map(Event::Deadlock),
        1 => Just(Event::Stall),
        1 => pod().prop_map(Event::LoseNode),
        1 => pod().prop_map(Event::FailExporter),
        2 => (pod(), select(&[Blur::CutOff, Blur::Misreported, Blur::Unreachable])).prop_map(|(pod, blur)| Event::Blur(pod, blur)),
        4 => (pod(), select(damages)).prop_map(|(pod, damage)| Event::Damage(pod, damage)),
        1 => Just(Event::StrandAll),
        1 => pod().prop_map(Event::LackSlot),
        2 => select(&[HiddenFault::FullVolume, HiddenFault::UnfinishedPromotion]).prop_map(Event::Fault),
    ];
    let others = select(&[
        Event::TopologyDown,
        Event::Foreign,
        Event::LoseBackups,
        Event::LoseConsensus,
        Event::CloseWindow,
        Event::Backlog,
        Event::RefuseEvictions,
        Event::RefuseDepartures,
        Event::RefuseHandovers,
        Event::Restart,
        Event::EndFaults,
    ]);
    let run = (1..10_usize, select(&[1, 5, 15, 15, 70]), proptest::bool::weighted(0.8))
        .prop_map(|(passes, seconds, progress)| Event::Run { passes, seconds, progress });
    prop_oneof![4 => run, 3 => people, 3 => instances, 1 => others]
}

pub fn history() -> impl Strategy<Value = History> {
    history_of(event())
}

/// Histories in which the operator elects, and often has a reason to.
pub fn elections() -> impl Strategy<Value = History> {
    let events = prop_oneof![
        8 => event(),
        2 => (0..6_usize).prop_map(Event::Lag),
        1 => (0..6_usize).prop_map(Event::Bounce),
        3 => select(&[Event::CrashPrimary, Event::CutOffPrimary, Event::EndFaults]),
        3 => any::<bool>().prop_map(|progress| Event::Run { passes: 3, seconds: 5, progress }),
    ];
    history_of(events).prop_map(|mut history| {
        history.events.insert(0, Event::OperatorElects);
        history
    })
}

/// Histories in which a fact often speaks against the action that is due.
pub fn holds() -> impl Strategy<Value = History> {
    let pod = || 0..6_usize;
    let histories = history_of(prop_oneof![
        6 => event(),
        2 => pod().prop_map(Event::LackSlot),
        1 => pod().prop_map(Event::LoseVolume),
        1 => Just(Event::FillUp),
        2 => pod().prop_map(Event::Misplace),
        2 => (0..3_usize).prop_map(Event::Prefer),
        2 => select(&[Event::Change(Template::Works), Event::Switch(None)]),
        2 => select(&[Event::Restart, Event::Restart, Event::CloseWindow, Event::LoseConsensus, Event::EndFaults]),
        4 => select(&[5, 15, 70]).prop_map(|seconds| Event::Run { passes: 4, seconds, progress: true }),
    ]);
    // Some histories begin with a new operator that finds a long recovery.
    (histories, proptest::option::weighted(0.2, pod())).prop_map(|(mut history, recovering)| {
        let run = Event::Run { passes: 3, seconds: 5, progress: true };
        let first =
            recovering.map(|pod| [Event::KeepRoles, Event::CrashUnderLoad(pod, 600), run, Event::Restart]);
        history.events.splice(..0, first.into_iter().flatten());
        history
    })
}

/// Histories in which all instances work, although the kubelets, the poolers or the topology say otherwise.
pub fn false_alarms() -> impl Strategy<Value = History> {
    let blurs = select(&[Blur::CutOff, Blur::Misreported, Blur::Unreachable, Blur::Busy]);
    history_of(prop_oneof![
        4 => (0..6_usize, blurs).prop_map(|(pod, blur)| Event::Blur(pod, blur)),
        1 => (0..6_usize).prop_map(Event::Lag),
        3 => select(&[Event::TopologyDown, Event::CutOffPrimary, Event::OperatorElects, Event::Restart, Event::EndFaults]),
        4 => (1..10_usize, select(&[5, 15, 70])).prop_map(|(passes, seconds)| Event::Run { passes, seconds, progress: true }),
    ])
}

fn history_of(event: impl Strategy<Value = Event>) -> impl Strategy<Value = History> {
    let durability = select(&[DurabilityPolicy::AtLeast2, DurabilityPolicy::MultiCellAtLeast2]);
    (sizes(), durability, proptest::collection::vec(event, 0..24))
        .prop_map(|(sizes, durability, events)| History { sizes, durability, events })
}

impl World {
    pub fn happen(&mut self, event: &Event) {
        match *event {
            Event::Run { passes, seconds, progress } => {
                for _ in 0..passes {
                    self.pass();
                    self.now += seconds;
                    if progress {
                        self.progress();
                    }
                }
            }
            Event::Change(template) => {
                self.template = template;
                self.outdate();
            }
            Event::Scale(pool, replicas) => self.pools[pool].desired = Some(replicas),
            Event::Drop(pool) => self.pools[pool].desired = None,
            Event::ReadOnly(pool) => {
                let pool = *self.read_only.get_or_insert(pool);
                self.pods.iter_mut().for_each(|(slot, pod)| pod.outdated |= slot.0 == pool);
            }
            Event::Backlog => self.backlog = self.primary.map(|slot| (slot, self.now + 300)),
            Event::Vanish(pool) => self.vanish(pool),
            Event::Grow(pool) => {
                self.vanish(pool);
                self.is_growing = true;
            }
            Event::Secret { exists } => self.secret = exists.then_some(self.password + 1),
            Event::Ask { is_old } => {
                let created = self.time() - Duration::from_hours(is_old.into());
                self.request.get_or_insert(BackupRequest { created, ..BackupRequest::default() });
            }
            Event::Force => self.is_forced = true,
            Event::Switch(to) => {
                let (at, to) = (Time(self.time()), to.and_then(|pod| self.slot(pod)).map(name));
                self.switchover = self.primary.map(|from| Switchover { at, from: name(from), to });
            }
            Event::Prefer(pool) => self.preferred = Some(pool),
            Event::RefuseHandovers => self.refuses_handovers = true,
            Event::Delete(pod) => self.hurt(pod, |pod| pod.terminating = true),
            Event::Crash(pod) => self.hurt(pod, |pod| pod.alive = false),
            Event::CrashUnderLoad(pod, seconds) => {
                self.hurt(pod, |pod| pod.alive = false);
                if let Some(volume) = self.slot(pod).and_then(|slot| self.volumes.get_mut(&slot)) {
                    volume.unreplayed = seconds;
                }
            }
            Event::Fill(seconds) => self.size = seconds,
            Event::Hang(pod) => self.hurt(pod, |pod| pod.hangs = true),
            Event::Deadlock(pod) => self.hurt(pod, |pod| (pod.hangs, pod.is_locked_up) = (true, true)),
            Event::Stall => self.hurt_primary(|pod| (pod.hangs, pod.is_stalled) = (true, true)),
            Event::LoseNode(pod) => {
                self.hurt(pod, |pod| (pod.alive, pod.terminating, pod.stuck) = (false, true, true));
            }
            Event::LoseVolume(pod) => {
                self.hurt(pod, |pod| pod.alive = false);
                self.slot(pod)
                    .into_iter()
                    .for_each(|slot| self.volumes.get_mut(&slot).unwrap().is_lost = true);
            }
            Event::Misplace(pod) => self.misplaced = self.slot(pod).map(|slot| self.pods[&slot].uid.clone()),
            Event::Lag(pod) => self.hurt(pod, |pod| pod.lags = true),
            Event::Bounce(pod) => self.hurt(pod, |pod| pod.follows = false),
            Event::CrashPrimary => self.hurt_primary(|pod| pod.alive = false),
            Event::CutOffPrimary => self.hurt_primary(|pod| pod.blur = Some(Blur::Unreachable)),
            Event::OperatorElects => self.operator_elects = true,
            Event::FailExporter(pod) => self.hurt(pod, |pod| pod.exporter = false),
            Event::Blur(pod, blur) => self.hurt(pod, |pod| pod.blur = Some(blur)),
            Event::Damage(pod, damage) => {
                self.slot(pod).into_iter().for_each(|slot| self.damage(slot, damage));
            }
            Event::StrandAll => {
                self.cohort.clone().into_iter().for_each(|slot| self.damage(slot, Damage::Stranded));
            }
            Event::Fault(fault) => self.fault = self.primary.map(|_| fault),
            Event::TopologyDown => self.is_topology_down = true,
            Event::Foreign => self.is_foreign = true,
            Event::LoseBackups => self.lacks_backups = true,
            Event::LoseConsensus => self.is_consensus_lost = true,
            Event::KeepRoles => self.keeps_roles = true,
            Event::FillUp => self.is_full = true,
            Event::CloseWindow => self.is_window_closed = true,
            Event::LackSlot(pod) => {
                self.without_slot.extend(self.slot(pod));
                self.slot_lacked_at.get_or_insert(self.now);
            }
            Event::RefuseEvictions => self.refuses_evictions = true,
            Event::RefuseDepartures => self.refuses_departures = true,
            Event::Restart => {
                (self.memory, self.started, self.awaits_backup) = (ShardMemory::default(), self.now, false);
                (self.logs_read_at, self.slots_read_at) = (self.now + 3, self.now + 20);
                // The rewind ends with its caller, and the new process lists the pods.
                self.rewind = None;
                self.pods.values_mut().for_each(|pod| pod.terminating |= pod.doomed);
            }
            Event::EndFaults => self.end_faults(),
        }
        self.follow_consequences();
    }

    pub fn end_faults(&mut self) {
        (self.is_topology_down, self.is_growing, self.is_foreign) = (false, false, false);
        (self.lacks_backups, self.refuses_evictions, self.refuses_departures) = (false, false, false);
        (self.is_consensus_lost, self.is_window_closed, self.is_full) = (false, false, false);
        self.without_slot.clear();
        self.volumes.values_mut().for_each(|volume| volume.is_lost = false);
        self.secret.get_or_insert(self.password);
        self.pods.values_mut().for_each(|pod| (pod.stuck, pod.lags, pod.blur) = (false, false, None));
    }

    /// A person does what the status says about pods that were started with a wrong password while no primary serves.
    pub fn follow_advice(&mut self) {
        if !self.serves_writes() {
            self.secret = Some(self.password);
            for pod in self.pods.values_mut().filter(|pod| !pod.serving && pod.password != self.password) {
                pod.terminating = true;
            }
        }
    }

    pub fn outdate(&mut self) {
        self.pods.values_mut().for_each(|pod| pod.outdated = true);
    }

    /// Deletes a StatefulSet, which has ended its surplus pods before.
    fn vanish(&mut self, pool: usize) {
        self.pools[pool].replicas = None;
        for (slot, pod) in &mut self.pods {
            pod.terminating |= pod.doomed && slot.0 == pool;
        }
    }

    fn slot(&self, pod: usize) -> Option<Slot> {
        self.pods.keys().nth(pod % self.pods.len().max(1)).copied()
    }

    fn hurt(&mut self, pod: usize, harm: impl FnOnce(&mut Instance)) {
        if let Some(pod) = self.slot(pod).and_then(|slot| self.pods.get_mut(&slot)) {
            harm(pod);
        }
    }

    fn hurt_primary(&mut self, harm: impl FnOnce(&mut Instance)) {
        if let Some(pod) = self.primary.and_then(|slot| self.pods.get_mut(&slot)) {
            harm(pod);
        }
    }

    /// Only corruption can hit a primary, and only members of the cohort are recruited.
    fn damage(&mut self, slot: Slot, damage: Damage) {
        let is_standby = self.primary.is_some_and(|primary| primary != slot) && self.votes(slot);
        if let Some(volume) = self.volumes.get_mut(&slot).filter(|volume| volume.commit.is_some())
            && (is_standby || damage == Damage::Corrupt)
        {
            volume.damage.get_or_insert(damage);
        }
    }
}
