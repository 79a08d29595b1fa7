//! Simulates the operator, which observes the shard and carries out the decision.

use multigres_crds::v1alpha1::ShardBackup;

use super::*;
use crate::roles::PoolerId;

/// Durations of a backup and of a rewind, in seconds.
const BACKUP: u64 = 100;
const REWIND: u64 = 40;

impl World {
    pub fn time(&self) -> Timestamp {
        Timestamp::from_second(2_000_000_000 + i64::try_from(self.now).unwrap()).unwrap()
    }

    /// The literal names each field, so that a new fact must be simulated too.
    pub fn observe(&self) -> ShardState {
        let (now, roles) = (Moment(Duration::from_secs(self.now)), self.roles());
        let pool = |(index, set): (usize, &Set)| {
            let exists =
                set.desired.or(set.replicas).is_some() || self.pods.keys().any(|slot| slot.0 == index);
            let (name, desired) = (format!("p{index}"), set.desired.unwrap_or(0));
            exists.then(|| Pool {
                set: name.clone(),
                name,
                desired,
                current: set.replicas,
                leftover: set.desired.is_none(),
                is_read_only: self.read_only == Some(index),
                is_preferred: self.preferred == Some(index),
            })
        };
        let restorable = if self.lacks_backups { Err(String::new()) } else { Ok(()) };
        let (has_logs, has_slots) = (self.now >= self.logs_read_at, self.now >= self.slots_read_at);
        let unread = self.pods.iter().filter(|(slot, _)| !has_logs && !self.works(**slot));
        let lacking = self.without_slot.iter().filter(|slot| has_slots && self.primary != Some(**slot));
        let lost = self.pods.iter().filter(|(slot, _)| self.volumes[slot].is_lost);
        let mut shard = ShardState {
            now,
            time: self.time(),
            durability: self.durability,
            may_recreate: true,
            lacks_orchestrators: false,
            forced_at: self.is_forced.then(|| self.time()),
            pools: self.pools.iter().enumerate().filter_map(pool).collect(),
            pods: self.pods.iter().map(|(slot, pod)| self.pod(*slot, pod, &roles)).collect(),
            password: match self.secret {
                None => Password::Missing,
                Some(secret) if secret == self.password => Password::Right,
                Some(_) if roles.is_led() => Password::New,
                Some(_) => Password::Pending,
            },
            roles,
            growth: self.is_growing.then(Growth::default),
            rewinding: self.rewind.map(|(slot, _)| name(slot)),
            foreign: self.is_foreign.then(|| (crate::Reason::ForeignBackups, String::new())),
            backups: Backups {
                requests: self.request.iter().cloned().collect(),
                task: self
                    .backup
                    .filter(|_| self.awaits_backup)
                    .map(|(slot, _)| BackupTask::Take(name(slot))),
                from_standbys: true,
                is_moving: false,
                is_misled: false,
                restorable: self.memory.needs_backup(now).then_some(restorable),
                is_urgent: self.lacks_backups,
                backlog: self.backlog.map(|_| 1),
            },
            handovers: Handovers {
                request: self.switchover.clone(),
                failback_after: Duration::from_mins(1),
                ..Handovers::default()
            },
            misplaced: self.misplaced.clone(),
            refusing: self.refusing.clone(),
            hung: self.pods.values().find(|pod| pod.is_stalled).map(|pod| pod.uid.clone()),
            lost_volumes: lost.map(|(_, pod)| pod.uid.clone()).collect(),
            is_consensus_lost: self.is_consensus_lost,
            // The backups of this world are in a bucket.
            is_server_away: false,
            is_window_closed: self.is_window_closed,
            unread_logs: unread.map(|(_, pod)| pod.uid.clone()).collect(),
            are_slots_unknown: !has_slots,
            missing_slots: lacking.map(|slot| (name(*slot), vec!["cdc".to_owned()])).collect(),
            is_paused: false,
            is_stale: false,
            has_new_cohort: false,
            is_rejoining: false,
            importer: None,
            claims: BTreeMap::new(),
            recorded_data: BTreeMap::new(),
            lacks_room: self
                .pods
                .keys()
                .filter(|_| self.is_full)
                .map(|slot| (name(*slot), String::new()))
                .collect(),
            full_volumes: BTreeSet::new(),
            failing: BTreeSet::new(),
            new_root: NewRoot::default(),
        };
        OMITTED.get().inspect(|omit| omit(&mut shard));
        shard
    }

    /// A pod as Kubernetes reports it.
    fn pod(&self, slot: Slot, pod: &Instance, roles: &Roles) -> Pod {
        // If the poolers do not tell that an instance works, a wrong report cannot be recognized.
        let running = pod.alive && !(pod.blur == Some(Blur::Misreported) && roles.has_joined(&name(slot)));
        let serving = running && pod.serving && pod.blur != Some(Blur::CutOff);
        Pod {
            name: name(slot),
            uid: pod.uid.clone(),
            pool: format!("p{}", slot.0),
            ordinal: slot.1,
            cell: slot.0.to_string(),
            ready: serving && pod.exporter,
            running,
            serving,
            ready_for: Duration::from_secs(if serving { self.now - pod.since.max(self.started) } else { 0 }),
            terminating: pod.terminating,
            is_overdue: pod.stuck,
            outdated: pod.outdated.then_some(Outdated::Template),
            has_old_password: pod.password != self.password,
            ..Pod::default()
        }
    }

    /// The pod in a slot, if the operator reaches its pooler.
    pub fn reached(&self, slot: Slot) -> Option<&Instance> {
        self.pods
            .get(&slot)
            .filter(|pod| !pod.is_stalled || self.primary.is_some())
            .filter(|pod| pod.alive && pod.blur != Some(Blur::Unreachable) && !self.is_topology_down)
    }

    pub fn answering(&self, slot: Slot) -> Option<&Instance> {
        self.reached(slot).filter(|pod| !pod.is_locked_up)
    }

    /// The roles as the poolers report them.
    pub fn roles(&self) -> Roles {
        if self.is_topology_down {
            return Roles { unseen: vec!["topology".to_owned()], ..Roles::default() };
        }
        let primary = self.primary.filter(|slot| self.answering(*slot).is_some());
        let mut roles = Roles { primary: primary.map(name), vacancy: self.vacancy(), ..Roles::default() };
        for &slot in &self.registered {
            let is_reader = self.readers.contains(&slot);
            if is_reader && self.cohort.contains(&slot) {
                roles.former.push(PoolerId { name: name(slot), ..PoolerId::default() });
            }
            let mut member = PoolerState {
                in_cohort: primary.is_some() && self.votes(slot),
                is_reader,
                is_locked_up: self.reached(slot).is_some_and(|pod| pod.is_locked_up),
                ..Default::default()
            };
            if let Some(pod) = self.answering(slot).filter(|pod| !pod.terminating) {
                let volume = &self.volumes[&slot];
                let is_primary = primary == Some(slot);
                let has_role = pod.serving || (self.keeps_roles && pod.recovery.is_some());
                member.role = has_role.then_some(if is_primary { Role::Primary } else { Role::Standby });
                member.streaming = pod.follows && self.primary.is_some_and(|primary| primary != slot);
                member.locked_out = !pod.serving && !pod.hangs && pod.password != self.password;
                member.stopped =
                    pod.hangs || pod.recovery.is_some() || volume.damage == Some(Damage::Corrupt);
                member.has_taken_part = volume.commit.is_some();
                member.abandoned = primary.is_some() && volume.damage == Some(Damage::Stranded);
                member.hidden_fault = self.fault.filter(|_| is_primary);
                if pod.blur == Some(Blur::Busy) {
                    (member.role, member.streaming, member.unsure) = (None, false, true);
                }
            } else if !is_reader && self.pods.get(&slot).is_some_and(|pod| pod.stuck || !pod.terminating) {
                // A pooler that was shut down says so in its record.
                roles.unseen.push(Roles::unseen_pooler(&name(slot)));
            }
            roles.members.insert(name(slot), member);
        }
        let mut copies = self.copies(None);
        copies.retain(|slot| self.answering(*slot).is_some());
        if primary.is_some() && self.fault.is_none() && self.are_enough(&copies) {
            roles.serving_writes = Truth::True;
        }
        roles
    }

    pub fn pass(&mut self) {
        for (slot, pod) in self.pods.iter().filter(|_| self.now >= self.logs_read_at) {
            let rewind = self.rewind.filter(|(rewound, _)| rewound == slot && !pod.is_locked_up);
            let began = pod.recovery.map(|(began, _)| began).or(rewind.map(|_| self.rewound_at));
            let measured =
                |began: u64| Work::Measured { step: began.cast_signed(), mark: self.now.cast_signed() };
            self.memory.note_work(
                &pod.uid,
                began.map_or(Work::Idle, measured),
                Moment(Duration::from_secs(self.now)),
            );
        }
        let mut shard = self.observe();
        let decision = decide(&mut shard, &mut self.memory);
        self.assert_counted(&shard);
        self.switchover.take_if(|_| decision.switchover.as_ref().is_some_and(|answer| answer.has_ended));
        if let Some(action) = &decision.action {
            self.judge(action, decision.lost_slots.is_some());
            self.actions += 1;
            let outcome = self.take(action);
            self.memory.note(action, outcome, shard.now);
        }
        let departures = if self.refuses_departures { &[] } else { &decision.departures[..] };
        for departure in departures {
            let (Departure::Gone(pod)
            | Departure::Ended(pod)
            | Departure::Former(PoolerId { name: pod, .. })) = departure;
            let slot = slot_of(pod);
            assert!(
                !self.works(slot) || matches!(departure, Departure::Former(_)),
                "{pod} departs although it works"
            );
            if self.cohort.remove(&slot) {
                self.end_promises();
            }
            self.registered.retain(|other| *other != slot || !matches!(departure, Departure::Gone(_)));
        }
        for (index, set) in
            self.pools.iter_mut().enumerate().filter(|(_, set)| set.desired.or(set.replicas).is_some())
        {
            let is_needed = set.desired.is_some() || self.pods.keys().any(|slot| slot.0 == index);
            set.replicas =
                Some(decision.replicas[&format!("p{index}")]).filter(|replicas| *replicas > 0 || is_needed);
        }
        self.follow_consequences();
    }

    fn take(&mut self, action: &Action) -> Outcome {
        match action {
            Action::End { cause, .. }
                if self.refuses_evictions && !(cause.is_idle() || cause.deposes() || cause.restarts()) =>
            {
                return Outcome::Failed;
            }
            Action::Free(_) | Action::LeaveCohort(_) | Action::Recreate { .. } if self.refuses_departures => {
                return Outcome::Failed;
            }
            Action::End { pod, .. } => self.doom(slot_of(pod)),
            Action::HandOver { from, to, .. } if !self.refuses_handovers => {
                self.pods.get_mut(&slot_of(from)).unwrap().follows = true;
                self.promote(slot_of(to));
            }
            Action::Elect { vacancy, to } => self.hold_election(vacancy, to),
            Action::Free(pod) | Action::LeaveCohort(pod) => {
                self.cohort.remove(&slot_of(pod));
                self.end_promises();
            }
            Action::Rewind(pod) => {
                (self.rewind, self.rewound_at) =
                    (Some((slot_of(pod), self.now + REWIND + self.size)), self.now);
            }
            Action::Recreate { pod, .. } => {
                self.cohort.remove(&slot_of(pod));
                self.replicate();
                self.volumes.insert(slot_of(pod), Volume { unreplayed: self.size, ..Volume::default() });
                self.doom(slot_of(pod));
            }
            Action::ChangePassword => {
                self.password = self.secret.unwrap();
                self.outdate();
            }
            Action::Shrink { pool, replicas, .. } => {
                let slot = slot_of(&format!("{pool}-{replicas}"));
                self.doom(slot);
                self.volumes.retain(|other, _| *other != slot || self.pods.contains_key(&slot));
            }
            Action::Backup(BackupStep::Take { pod, .. }) => {
                let part = ShardBackup {
                    pooler: Some(pod.clone()),
                    start_time: Some(Time(self.time())),
                    ..Default::default()
                };
                self.request.as_mut().unwrap().part = Some(part);
                (self.backup, self.awaits_backup) = (Some((slot_of(pod), self.now + BACKUP)), true);
            }
            Action::Backup(BackupStep::Find { .. }) if self.backup.is_some() => self.awaits_backup = true,
            Action::Backup(_) if self.backup.is_none() => self.request.as_mut().unwrap().part = None,
            Action::Backup(_)
            | Action::KeepVolume { .. }
            | Action::Move(_)
            | Action::HandOver { .. }
            | Action::Reelect(_)
            | Action::Follow(_)
            | Action::Admit(_) => {}
        }
        Outcome::Done
    }

    fn doom(&mut self, slot: Slot) {
        if let Some(pod) = self.pods.get_mut(&slot) {
            pod.doomed = true;
        }
    }
}

pub fn slot_of(pod: &str) -> Slot {
    let (pool, ordinal) = pod.strip_prefix('p').unwrap().split_once('-').unwrap();
    (pool.parse().unwrap(), ordinal.parse().unwrap())
}
