//! Simulates days of backups, while the operator, its connections, poolers and primaries fail, pods are replaced,
//! and MultigresBackups are created and deleted.

use multigres_crds::v1alpha1::ShardBackup;
use proptest::prelude::*;

use super::*;
use crate::backup::StoredBackup;
use crate::backup::limit::GIVE_UP;
use crate::backup::part::{self, Attempt, ShardId};

const PODS: usize = 3;
/// Interval at which the operator plans, in seconds.
const LOOK: u64 = 10;
/// Time without a poll after which a backup ends itself.
const UNPOLLED: Duration = Duration::from_mins(30);

#[derive(Clone, Debug)]
enum Event {
    Pass {
        seconds: u64,
    },
    /// The operator crashes.
    Crash,
    /// A user deletes a pod.
    Delete {
        pod: usize,
    },
    /// The connection between a pooler and the operator breaks for a while.
    Part {
        pod: usize,
        seconds: u64,
    },
    Ask {
        from_primary: bool,
        minutes: u64,
        is_sound: bool,
    },
    Forget {
        record: usize,
    },
    ChangeTemplate,
}

fn event() -> impl Strategy<Value = Event> {
    let pod = 0..PODS;
    prop_oneof![
        8 => (1..4000_u64).prop_map(|seconds| Event::Pass { seconds }),
        2 => Just(Event::Crash),
        2 => pod.clone().prop_map(|pod| Event::Delete { pod }),
        2 => (pod, 1..4000_u64).prop_map(|(pod, seconds)| Event::Part { pod, seconds }),
        4 => (any::<bool>(), 0..110_u64, proptest::bool::weighted(0.8))
            .prop_map(|(from_primary, minutes, is_sound)| Event::Ask { from_primary, minutes, is_sound }),
        1 => (0..10_usize).prop_map(|record| Event::Forget { record }),
        1 => Just(Event::ChangeTemplate),
    ]
}

struct Instance {
    /// The pod is being replaced until this time.
    absent_until: Timestamp,
    /// The connection to the operator is broken until this time.
    apart_until: Timestamp,
    is_outdated: bool,
}

/// A backup that an instance is taking.
struct Run {
    record: usize,
    pod: usize,
    ends: Timestamp,
    polled: Timestamp,
}

struct Record {
    created: Timestamp,
    from_primary: bool,
    lasts: Duration,
    /// False if pgBackRest will fail.
    is_sound: bool,
    begun: Option<Timestamp>,
    part: Option<ShardBackup>,
    exists: bool,
    ends: usize,
}

struct World {
    now: Timestamp,
    pods: Vec<Instance>,
    leader: usize,
    records: Vec<Record>,
    run: Option<Run>,
    /// The request that each existing backup belongs to.
    repository: Vec<usize>,
    /// The request whose backup the operator waits for.
    waits_for: Option<usize>,
    /// Time at which the operator runs again.
    operator_from: Timestamp,
}

fn key() -> ShardId {
    ShardId { table_group: "default".to_owned(), shard: "0-inf".to_owned() }
}

fn name(pod: usize) -> String {
    format!("a-{pod}")
}

impl World {
    fn new() -> Self {
        let now: Timestamp = "2026-11-30T00:00:00Z".parse().unwrap();
        let pod = |_| Instance { absent_until: now, apart_until: now, is_outdated: false };
        Self {
            now,
            pods: (0..PODS).map(pod).collect(),
            leader: 0,
            records: Vec::new(),
            run: None,
            repository: Vec::new(),
            waits_for: None,
            operator_from: now,
        }
    }

    fn lives(&self, pod: usize) -> bool {
        self.pods[pod].absent_until <= self.now
    }

    fn answers(&self, pod: usize) -> bool {
        self.lives(pod) && self.pods[pod].apart_until <= self.now
    }

    fn observe(&self) -> ShardState {
        let mut shard = ShardState { time: self.now, ..shard_of(&[("a", 3)]) };
        shard.lead(&name(self.leader));
        for (index, pod) in self.pods.iter().enumerate() {
            shard.pods[index].terminating = !self.lives(index);
            shard.pods[index].outdated = pod.is_outdated.then_some(Outdated::Template);
            if !self.answers(index) {
                *shard.member(&name(index)) = PoolerState { in_cohort: true, ..PoolerState::default() };
            }
        }
        if !self.answers(self.leader) {
            shard.unlead();
        }
        let is_open = |record: &&Record| record.exists && !record.part.as_ref().is_some_and(part::has_ended);
        let request = |record: &Record| BackupRequest {
            record: self.records.iter().position(|other| std::ptr::eq(other, record)).unwrap().to_string(),
            created: record.created,
            begun: record.begun,
            from_primary: record.from_primary,
            part: record.part.clone(),
        };
        shard.backups = Backups {
            requests: self.records.iter().filter(is_open).map(request).collect(),
            task: self.waits_for.and(self.run.as_ref()).map(|run| BackupTask::Take(name(run.pod))),
            from_standbys: true,
            ..Backups::default()
        };
        shard
    }

    fn end(&mut self, record: usize, part: ShardBackup) {
        let record = &mut self.records[record];
        assert!(!record.part.as_ref().is_some_and(part::has_ended), "a record ended twice");
        record.ends += usize::from(record.exists);
        record.part = Some(part);
    }

    fn stored(&self, record: usize) -> Option<StoredBackup> {
        let found = self.repository.iter().find(|found| **found == record)?;
        Some(StoredBackup { id: found.to_string(), ended: self.now, ..StoredBackup::default() })
    }

    /// One reconciliation: a step of a rollout, or a step of the backups.
    fn look(&mut self) {
        let is_open = |record: &Record| record.exists && record.ends == 0;
        let has_work = self.records.iter().any(is_open) || self.pods.iter().any(|pod| pod.is_outdated);
        if self.operator_from > self.now || !has_work {
            return;
        }
        let step = match decide(&mut self.observe(), &mut ShardMemory::default()).action {
            Some(Action::Backup(step)) => step,
            Some(Action::End { pod, .. } | Action::HandOver { from: pod, .. }) => {
                assert!(self.run.is_none(), "a pod is replaced while a backup is taken");
                self.pods[pod_of(&pod)].is_outdated = false;
                return self.delete(pod_of(&pod));
            }
            other => return assert_eq!(other, None),
        };
        match step {
            BackupStep::Find { record, pod } => {
                let (record, pod): (usize, _) = (record.parse().unwrap(), pod_of(&pod));
                assert!(self.answers(pod));
                if self.run.as_ref().is_some_and(|run| run.pod == pod) {
                    self.waits_for = Some(record);
                    return;
                }
                let part = self.records[record].part.clone().unwrap();
                match self.stored(record) {
                    Some(backup) => self.end(record, part::completed(&part, &backup)),
                    None => self.records[record].part = Some(part::interrupted(&part)),
                }
            }
            BackupStep::Take { record, pod, from_primary } => {
                let (record, pod): (usize, _) = (record.parse().unwrap(), pod_of(&pod));
                assert_eq!(from_primary, pod == self.leader);
                assert!(self.answers(pod));
                assert!(self.run.is_none(), "two backups at once");
                assert!((0..PODS).all(|pod| self.lives(pod)), "a backup begins while a pod is replaced");
                assert!(!self.repository.contains(&record), "a record gets two backups");
                let attempt = Attempt { pod: &name(pod), from_primary, now: self.now };
                let lasts = self.records[record].lasts;
                self.records[record].part = Some(key().begin(record.to_string(), attempt));
                self.records[record].begun.get_or_insert(self.now);
                self.run = Some(Run { record, pod, ends: self.now + lasts, polled: self.now });
                self.waits_for = Some(record);
            }
            BackupStep::GiveUp { record } => {
                let record: usize = record.parse().unwrap();
                let part = self.records[record].part.clone().unwrap();
                self.end(record, part::failed(&part, "interrupted".to_owned(), self.now));
            }
        }
    }

    /// Replaces a pod. The shard gets another primary.
    fn delete(&mut self, pod: usize) {
        self.pods[pod].absent_until = self.now + Duration::from_secs(40);
        let depends = |run: &Run| run.pod == pod || self.leader == pod;
        if self.run.as_ref().is_some_and(depends) {
            self.run = None;
            self.waits_for = None;
        }
        if self.leader == pod {
            self.leader = (0..PODS).find(|other| self.answers(*other)).unwrap_or(pod);
        }
    }

    fn tick(&mut self) {
        self.waits_for =
            self.waits_for.filter(|_| self.run.as_ref().is_some_and(|run| self.answers(run.pod)));
        if let Some(run) = &mut self.run {
            let is_connected = self.waits_for == Some(run.record);
            if is_connected {
                run.polled = self.now;
                self.records[run.record].part.as_mut().unwrap().progress = Some(seen_at(self.now));
            }
            if run.polled + UNPOLLED <= self.now {
                self.run = None;
            } else if run.ends <= self.now {
                let (record, is_sound) = (run.record, self.records[run.record].is_sound);
                self.run = None;
                if is_sound {
                    self.repository.push(record);
                }
                if is_connected {
                    self.waits_for = None;
                    let part = self.records[record].part.clone().unwrap();
                    let part = match self.stored(record) {
                        Some(backup) => part::completed(&part, &backup),
                        None => part::failed(&part, "pgBackRest".to_owned(), self.now),
                    };
                    self.end(record, part);
                }
            }
        }
    }

    fn pass(&mut self, seconds: u64) {
        for _ in 0..seconds.div_ceil(LOOK) {
            self.now += Duration::from_secs(LOOK);
            self.tick();
            self.look();
        }
    }

    fn suffer(&mut self, event: &Event) {
        match event {
            Event::Pass { seconds } => self.pass(*seconds),
            Event::Crash => {
                self.waits_for = None;
                // Another process becomes the leader after a while.
                self.operator_from = self.now + Duration::from_secs(15);
            }
            Event::Delete { pod } => self.delete(*pod),
            Event::Part { pod, seconds } => {
                self.pods[*pod].apart_until = self.now + Duration::from_secs(*seconds);
            }
            Event::Ask { from_primary, minutes, is_sound } => self.records.push(Record {
                created: self.now,
                from_primary: *from_primary,
                lasts: Duration::from_mins(*minutes),
                is_sound: *is_sound,
                begun: None,
                part: None,
                exists: true,
                ends: 0,
            }),
            Event::Forget { record } => self.forget(*record),
            Event::ChangeTemplate => self.pods.iter_mut().for_each(|pod| pod.is_outdated = true),
        }
        self.pass(1);
    }

    /// Deletes a request. If the operator waits for its backup, the backup ends too. Otherwise, the backup would
    /// go on for a while without a record, so the simulation does not delete such a request.
    fn forget(&mut self, record: usize) {
        let is_unheard =
            self.run.as_ref().is_some_and(|run| run.record == record) && self.waits_for.is_none();
        if record >= self.records.len() || is_unheard {
            return;
        }
        self.records[record].exists = false;
        if self.waits_for == Some(record) {
            (self.waits_for, self.run) = (None, None);
        }
    }
}

fn pod_of(name: &str) -> usize {
    name.strip_prefix("a-").unwrap().parse().unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]

    #[test]
    fn each_record_finishes_once_and_has_at_most_one_backup(events in prop::collection::vec(event(), 1..60)) {
        let mut world = World::new();
        for event in &events {
            world.suffer(event);
        }
        // Enough time for all requests, one after the other.
        world.pass(7200 * (5 + world.records.len() as u64));
        for (index, record) in world.records.iter().enumerate() {
            let backups = world.repository.iter().filter(|found| **found == index).count();
            prop_assert!(backups <= 1);
            if record.exists {
                prop_assert_eq!(record.ends, 1, "record {}: {:?}", index, record.part);
                let part = record.part.as_ref().unwrap();
                prop_assert_eq!(part.backup_id.is_some(), backups == 1);
                let took = part.completion_time.as_ref().unwrap().0.duration_since(record.begun.unwrap());
                prop_assert!(part.error.is_none() || !record.is_sound || took.unsigned_abs() > GIVE_UP);
            }
        }
        prop_assert!(world.run.is_none() && world.waits_for.is_none());
    }
}
