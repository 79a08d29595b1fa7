//! Checks each action against the true state of a shard.

use super::operator::slot_of;
use super::*;

impl World {
    pub fn judge(&self, action: &Action, announces_lost_slots: bool) {
        let check = |holds: bool, invariant: &str| assert!(holds, "{invariant}\n{action:?}\n{self:#?}");
        check(!self.is_consensus_lost, "an action is taken without a consensus");
        if let Action::HandOver { to, cause, .. } = action {
            let is_failback = *cause == Cause::NotPreferred;
            check(!(is_failback && self.is_window_closed), "a failback ignores the window");
            if action.is_planned() && self.without_slot.contains(&slot_of(to)) {
                check(!is_failback, "a failback loses a slot");
                check(announces_lost_slots, "a slot is lost in silence");
                let has_waited = self.slot_lacked_at.is_some_and(|at| self.now - at >= 180);
                check(has_waited, "a handover does not wait for a slot");
            }
        }
        if action.is_planned() || *action == Action::ChangePassword {
            check(self.rewind.is_none(), "a planned change disturbs a rewind");
            check(self.backup.is_none(), "a planned change disturbs a backup");
        }
        if let Action::End { pod, .. } | Action::HandOver { from: pod, .. } = action {
            // A forced rollout cannot spare a primary that it does not know.
            let archives = |(slot, _)| slot == slot_of(pod) && self.answering(slot).is_some();
            check(!(action.is_planned() && self.backlog.is_some_and(archives)), "WAL is left unarchived");
        }
        if let Action::End { pod, .. } | Action::Rewind(pod) | Action::Recreate { pod, .. } = action {
            let is_removed = self.pools[slot_of(pod).0].desired.is_none();
            check(
                is_removed || self.pods[&slot_of(pod)].recovery.is_none(),
                "a step that makes progress is interrupted",
            );
        }
        match action {
            Action::End { pod, cause, .. } => self.judge_end(slot_of(pod), cause, &check),
            Action::HandOver { from, to, .. } => {
                let (from, to) = (slot_of(from), slot_of(to));
                let can_resign = self.serves_writes() || self.fault == Some(HiddenFault::UnfinishedPromotion);
                check(self.primary == Some(from) && can_resign, "a standby hands over");
                check(self.works(to) && self.is_present(to), "the successor does not work");
                check(self.pods[&from].password == self.password, "the former primary cannot log in");
                check(self.voters().all(|member| self.is_present(*member)), "a voter is away");
            }
            Action::Free(pod) | Action::LeaveCohort(pod) => {
                check(!self.works(slot_of(pod)), "a working instance leaves the cohort");
                self.judge_copies(slot_of(pod), &check);
            }
            Action::Rewind(pod) => self.judge_repair(slot_of(pod), &check),
            Action::Recreate { pod, .. } => {
                if self.volumes[&slot_of(pod)].is_lost {
                    check(!self.is_foreign, "a repair depends on foreign backups");
                } else {
                    self.judge_repair(slot_of(pod), &check);
                }
                self.judge_copies(slot_of(pod), &check);
                check(self.secret.is_some(), "the new pod cannot start");
                check(!self.lacks_backups, "the new volume cannot be restored");
            }
            Action::ChangePassword => {
                check(
                    self.pods.values().all(|pod| pod.alive && !pod.doomed),
                    "the rollout of a password cannot begin",
                );
            }
            Action::Shrink { pool, replicas, .. } => {
                let slot = slot_of(&format!("{pool}-{replicas}"));
                check(self.primary != Some(slot), "the primary is removed");
                self.judge_removal(slot, &check);
            }
            Action::Backup(BackupStep::Take { pod, .. }) => {
                check(self.backup.is_none(), "two backups run at once");
                check(self.works(slot_of(pod)) && !self.is_foreign, "a backup cannot succeed");
                check(
                    self.pods.values().all(|pod| pod.stuck || !pod.terminating),
                    "a backup begins during a step",
                );
            }
            Action::Elect { to, .. } => {
                check(!self.serves_writes(), "a primary that serves is deposed");
                let commit = self.volumes[&self.winner(to)].commit;
                check(commit == Some(self.acknowledged), "the elected primary lacks an acknowledged commit");
            }
            Action::Reelect(_) => {
                check(!self.serves_writes(), "an election is repeated while writes are served");
            }
            Action::Backup(_) | Action::KeepVolume { .. } | Action::Move(_) | Action::Follow(_) => {}
            Action::Admit(_) => check(false, "a standby is admitted although orchestrators run"),
        }
    }

    fn judge_end(&self, slot: Slot, cause: &Cause, check: &dyn Fn(bool, &str)) {
        check(!self.pods[&slot].terminating, "a pod is ended twice");
        if let Cause::Unhanded(cause) = cause {
            return self.judge_end(slot, cause, check);
        }
        if let Cause::Orphaned { .. } = cause {
            return self.judge_removal(slot, check);
        }
        check(self.secret.is_some(), "the new pod cannot start");
        let lacks_room = matches!(cause, Cause::Outdated(_)) && self.is_full && !self.is_forced;
        check(!lacks_room, "a pod is ended for a change that cannot finish");
        self.judge_vote(slot, check);
        if matches!(cause, Cause::Misplaced | Cause::NotPreferred) {
            check(!self.is_window_closed, "a move ignores the window");
            check(self.primary != Some(slot), "the primary is moved");
            self.judge_copies(slot, check);
        }
        if cause.deposes() {
            check(!self.serves_writes(), "a primary that serves is deposed");
            let can_vote = |other: &Slot| {
                *other == slot || (self.is_present(*other) && self.answering(*other).is_some())
            };
            check(self.voters().all(can_vote), "the primary is deposed while a standby is away");
        } else if cause.restarts() && self.refusing.as_ref() == Some(&self.pods[&slot].uid) {
            check(self.primary != Some(slot), "the primary is restarted");
            self.judge_copies(slot, check);
            self.judge_disruption(slot, false, check);
        } else if cause.restarts() {
            self.judge_repair(slot, check);
        } else if self.works(slot) || !cause.is_idle() {
            check(self.secret == Some(self.password), "the new pod cannot log in");
            self.judge_disruption(slot, *cause == Cause::Forced, check);
        }
    }

    /// A voter returns as a reader only if the others serve writes without it, or can elect a primary that does.
    fn judge_vote(&self, slot: Slot, check: &dyn Fn(bool, &str)) {
        if self.read_only == Some(slot.0) && self.votes(slot) && !self.pods[&slot].is_reader {
            let others: Vec<Slot> = self.cohort.iter().copied().filter(|other| *other != slot).collect();
            let can_vote =
                |other: &Slot| self.votes(*other) && self.is_present(*other) && self.pods[other].serving;
            let can_elect = others.iter().all(can_vote) && self.are_enough(&others);
            let writes_go_on = self.primary != Some(slot)
                && self.serves_writes()
                && self.are_enough(&self.copies(Some(slot)));
            check(writes_go_on || can_elect, "a needed vote is given up");
        }
    }

    /// A repair touches nothing that works, and is the only thing that happens to the shard.
    fn judge_repair(&self, slot: Slot, check: &dyn Fn(bool, &str)) {
        check(!self.works(slot), "a working instance is repaired");
        let is_stuck = |(rewound, _)| rewound == slot && self.pods[&slot].is_locked_up;
        check(self.rewind.is_none_or(is_stuck), "two repairs run at once");
        check(!self.is_growing, "a repair runs while volumes grow");
        check(!self.is_foreign, "a repair depends on foreign backups");
        let is_on_dead_node = |other: &Slot| self.pods.get(other).is_some_and(|pod| pod.stuck);
        let is_alone = self.wanted().all(|other| self.is_present(other) || is_on_dead_node(&other));
        check(is_alone, "a repair disrupts a second instance");
        if self.pods[&slot].serving {
            let is_locked_out =
                |other: &Slot| self.pods.get(other).is_some_and(|pod| pod.password != self.password);
            let others_work = self.voters().all(|other| {
                *other == slot || self.works(*other) || is_locked_out(other) || is_on_dead_node(other)
            });
            check(others_work, "a running instance is repaired although others fail too");
        }
    }

    fn judge_removal(&self, slot: Slot, check: &dyn Fn(bool, &str)) {
        self.judge_copies(slot, check);
        // Together with a second missing member, it would prevent each election.
        let others_return = self.cohort.iter().all(|other| *other == slot || self.returns(*other));
        check(others_return || !self.cohort.contains(&slot), "two members of the cohort are gone");
        if self.works(slot) {
            self.judge_disruption(slot, false, check);
        }
    }

    /// All other instances have been serving for long enough that all components know this.
    fn judge_disruption(&self, slot: Slot, is_forced: bool, check: &dyn Fn(bool, &str)) {
        check(self.wanted().all(|other| self.is_present(other)), "a second instance is disrupted");
        for (other, pod) in self.pods.iter().filter(|(other, _)| **other != slot) {
            check(pod.serving, "an instance is disrupted while another one is down");
            check(
                self.now - pod.since >= if is_forced { 60 } else { 10 },
                "another instance has only just started",
            );
            let is_due = pod.outdated || other.1 >= self.pools[other.0].desired.unwrap_or(0);
            check(pod.exporter || is_due, "a rollout continues although a new pod fails");
            check(
                self.works(*other) || is_due || is_forced,
                "a rollout continues although a new pod does not follow",
            );
        }
        if is_forced {
            check(self.is_forced, "nobody has forced the rollout");
        } else {
            check(self.cohort.iter().all(|member| self.is_present(*member)), "no election would be possible");
            // The one exception: the writes of two voters wait while one is replaced. A removal needs its copies.
            let is_pair =
                self.pods.values().filter(|pod| !pod.is_reader).count() == 2 && self.wanted_voters() == 2;
            if is_pair {
                check(self.serves_writes(), "one of two instances is replaced while no writes are served");
            } else {
                self.judge_copies(slot, check);
            }
        }
    }

    fn judge_copies(&self, slot: Slot, check: &dyn Fn(bool, &str)) {
        check(self.serves_writes(), "an instance is given up while no writes are served");
        check(self.are_enough(&self.copies(Some(slot))), "a copy of the quorum is given up");
    }

    /// The disruption budget counts exactly the instances.
    pub fn assert_counted(&self, shard: &ShardState) {
        let of_pool = |(index, set): (usize, &Set)| {
            let pods = self.pods.keys().filter(|slot| slot.0 == index);
            let highest = pods.clone().map(|slot| slot.1 + 1).max().unwrap_or(0);
            let made = set.replicas.or(set.desired.map(|_| highest)).unwrap_or(0);
            i32::try_from(pods.count()).unwrap().max(made).max(self.grows_to(set).unwrap_or(0))
        };
        assert_eq!(shard.expected(), self.pools.iter().enumerate().map(of_pool).sum::<i32>());
    }

    /// Without backups, pools do not grow, except that a shard without a primary gets its StatefulSets.
    fn grows_to(&self, set: &Set) -> Option<i32> {
        set.desired.filter(|_| !self.lacks_backups || (set.replicas.is_none() && !self.roles().is_led()))
    }

    /// The instances that exist or should exist. Without writes, nothing waits for those of a `readOnly` pool.
    fn wanted(&self) -> impl Iterator<Item = Slot> {
        let of_pool = |(index, set): (usize, &Set)| {
            (0..self.grows_to(set).max(set.replicas).unwrap_or(0)).map(move |at| (index, at))
        };
        let held = self.read_only.filter(|_| !self.roles().is_led());
        let slots = self.pools.iter().enumerate().flat_map(of_pool).chain(self.pods.keys().copied());
        slots.filter(move |slot| held != Some(slot.0))
    }

    pub fn wanted_voters(&self) -> i32 {
        let pools = self.pools.iter().enumerate().filter(|(index, _)| self.read_only != Some(*index));
        pools.filter_map(|(_, set)| set.desired).sum()
    }

    fn voters(&self) -> impl Iterator<Item = &Slot> {
        self.cohort.difference(&self.readers)
    }

    fn is_present(&self, slot: Slot) -> bool {
        self.pods.get(&slot).is_some_and(|pod| !pod.terminating && !pod.doomed)
    }

    /// False if a member of the cohort will never answer again.
    fn returns(&self, slot: Slot) -> bool {
        let set = &self.pools[slot.0];
        let mut pods = self.pods.keys().filter(|other| other.0 == slot.0);
        let is_wanted = match (set.replicas, set.desired) {
            (Some(replicas), _) => slot.1 < replicas,
            // The new StatefulSet recreates all ordinals up to the highest one that exists.
            (None, Some(desired)) => slot.1 < desired || pods.any(|other| slot.1 <= other.1),
            (None, None) => self.is_present(slot) && self.pods[&slot].template != Template::NoImage,
        };
        is_wanted && self.volumes.get(&slot).is_some_and(|volume| volume.damage != Some(Damage::Corrupt))
    }

    /// True if two instances have faults that only the operator mends, or that nobody does. It repairs an instance only
    /// while the rest of the cohort works, and deletes a volume only beside two other copies. Stranded standbys count as one
    /// fault.
    pub fn needs_a_person(&self) -> bool {
        let damage = |slot: &Slot| self.volumes.get(slot).and_then(|volume| volume.damage);
        // A faulty primary must be deposed, which needs two other voters if it returns as a reader.
        let must_go =
            |slot: Slot| self.fault.is_some() && self.primary == Some(slot) && self.cohort.len() < 3;
        let keeps_vote = |slot: Slot| {
            self.is_present(slot) && self.pods[&slot].serving && self.votes(slot) && !must_go(slot)
        };
        let is_unusable = |slot: &Slot| matches!(damage(slot), Some(Damage::Hopeless | Damage::Corrupt));
        let is_faulty = |slot: &&Slot| {
            damage(slot).is_some_and(|damage| damage != Damage::Stranded)
                || self.pods.get(slot).is_some_and(|pod| pod.hangs)
                || (self.cohort.contains(slot) && !self.returns(**slot))
                || (self.cohort.contains(slot) && self.read_only == Some(slot.0) && !keeps_vote(**slot))
                // No standby can connect to a primary with a full volume.
                || (self.fault == Some(HiddenFault::FullVolume) && !(self.works(**slot) && self.is_present(**slot)))
        };
        let is_stranded = self.cohort.iter().any(|slot| damage(slot) == Some(Damage::Stranded));
        let faults = self.registered.iter().filter(is_faulty).count();
        faults + usize::from(is_stranded) + usize::from(self.fault.is_some()) > 1
            || (self.wanted_voters() < 3 && self.volumes.keys().any(is_unusable))
    }
}
