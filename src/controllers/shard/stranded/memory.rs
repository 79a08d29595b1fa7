//! Remembers since when standbys have been stranded, since when a primary has had a hidden fault, and when a primary
//! was last evicted.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use multigres_crds::v1alpha1::{DurabilityPolicy, Truth};

use crate::memory::{Memories, PerObject};
use crate::rollout::stranded::{FreeingStep, StrandedShard};
use crate::topology::{HiddenFault, Roles};

/// Time after which a standby that no longer looks stranded counts as recovered. Orchestrators rewind a stranded
/// standby again and again, and it then follows for some seconds each time.
const RECOVERED: Duration = Duration::from_secs(20);
/// Minimum time between two evictions of a shard's primary.
const EVICTION_INTERVAL: Duration = Duration::from_mins(5);
/// Minimum time between two attempts to evict a primary.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// The observations of each shard that may be stuck, by uid.
#[derive(Debug)]
pub struct StrandedStandbys(PerObject<Watch>);

/// The observations of one shard, with times of this process.
#[derive(Clone, Debug, Default)]
struct Watch {
    /// The period in which each standby has been stranded.
    stranded: BTreeMap<String, Period>,
    /// The period without writes.
    silent: Option<Period>,
    /// The period in which the primary has had a hidden fault.
    fault: Option<(HiddenFault, Period)>,
    /// Time of the last eviction of a primary.
    evicted: Option<Instant>,
    /// Time of the last attempt to evict a primary.
    tried: Option<Instant>,
}

/// A period in which something was observed repeatedly.
#[derive(Clone, Copy, Debug)]
struct Period {
    first: Instant,
    last: Instant,
}

impl Period {
    fn at(now: Instant) -> Self {
        Self { first: now, last: now }
    }

    fn length(self, now: Instant) -> Duration {
        now.duration_since(self.first)
    }

    fn is_over(self, now: Instant) -> bool {
        now.duration_since(self.last) > RECOVERED
    }
}

impl StrandedStandbys {
    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "stranded"))
    }

    /// Stores the current state, and decides on the next step. After a step, the time of the affected standby or
    /// primary starts again.
    pub fn step(
        &self,
        uid: &str,
        roles: &Roles,
        policy: DurabilityPolicy,
        is_calm: bool,
        now: Instant,
    ) -> Option<FreeingStep> {
        let mut watches = self.0.lock();
        let mut watch = watches.remove(uid).unwrap_or_default();
        watch.update(roles, now);
        if watch.stranded.is_empty() && watch.fault.is_none() && watch.evicted.is_none() {
            return None;
        }
        let watch = watches.entry(uid.to_owned()).or_insert(watch);
        let step = watch.shard(roles, policy, is_calm, now).step();
        match &step {
            Some(FreeingStep::Remove { pod, .. }) => {
                watch.stranded.insert(pod.clone(), Period::at(now));
            }
            Some(FreeingStep::Evict { .. }) => watch.tried = Some(now),
            None => {}
        }
        step
    }

    /// Stores that the primary of a shard was evicted. The next one gets some time before it is evicted too.
    pub fn note_eviction(&self, uid: &str, now: Instant) {
        self.0.update(uid, |watch| watch.evicted = Some(now));
    }
}

impl Watch {
    /// Adds the current state to the observed periods.
    fn update(&mut self, roles: &Roles, now: Instant) {
        for (pod, _) in roles.members.iter().filter(|(_, member)| member.abandoned) {
            self.stranded.entry(pod.clone()).or_insert_with(|| Period::at(now)).last = now;
        }
        self.stranded.retain(|pod, span| roles.members.contains_key(pod) && !span.is_over(now));
        if roles.serving_writes != Truth::True {
            self.silent.get_or_insert(Period::at(now)).last = now;
        }
        self.silent = self.silent.filter(|span| !self.stranded.is_empty() && !span.is_over(now));
        if let Some(fault) = roles.hidden_fault() {
            let known = self.fault.filter(|(known, _)| *known == fault);
            let first = known.map_or(now, |(_, period)| period.first);
            self.fault = Some((fault, Period { first, last: now }));
        }
        self.fault = self.fault.filter(|(_, period)| !period.is_over(now));
        // An eviction this old no longer matters.
        self.evicted = self.evicted.filter(|evicted| now.duration_since(*evicted) < EVICTION_INTERVAL);
    }

    /// The input of the decision. `is_calm` is true if no standby is being replaced.
    fn shard<'a>(
        &'a self,
        roles: &'a Roles,
        durability: DurabilityPolicy,
        is_calm: bool,
        now: Instant,
    ) -> StrandedShard<'a> {
        StrandedShard {
            roles,
            durability,
            stranded: self.stranded.iter().map(|(pod, period)| (pod.as_str(), period.length(now))).collect(),
            silent_for: self.silent.map_or(Duration::ZERO, |period| period.length(now)),
            // Another instance may be the primary by now, which does not have the fault.
            fault: self
                .fault
                .filter(|(fault, _)| roles.hidden_fault() == Some(*fault))
                .map(|(fault, period)| (fault, period.length(now))),
            is_calm,
            may_evict: self.evicted.is_none()
                && self.tried.is_none_or(|tried| now.duration_since(tried) >= RETRY_INTERVAL),
        }
    }
}

#[cfg(test)]
mod tests {
    use DurabilityPolicy::AtLeast2;

    use super::*;
    use crate::rollout::stranded::tests::{all_stranded, full, one_stranded, roles, standby};

    fn seconds(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn evictions_are_at_least_five_minutes_apart() {
        let (watches, start) = (StrandedStandbys::new(&Memories::default()), Instant::now());
        let stranded = all_stranded(Truth::Unknown);
        let mut evictions = Vec::new();
        for second in 0..900 {
            // Between two evictions, there is a working primary for a while.
            let well = (61..70).contains(&second);
            let roles = if well { roles(Truth::True, &[]) } else { stranded.clone() };
            let now = start + seconds(second);
            if watches.step("s", &roles, AtLeast2, true, now).is_some() {
                watches.note_eviction("s", now);
                evictions.push(second);
            }
        }
        assert_eq!(evictions, [60, 360, 660]);
    }

    #[test]
    fn a_failed_eviction_is_retried_soon() {
        let (watches, start) = (StrandedStandbys::new(&Memories::default()), Instant::now());
        let stranded = all_stranded(Truth::Unknown);
        let mut attempts = Vec::new();
        for second in 0..400 {
            let now = start + seconds(second);
            if watches.step("s", &stranded, AtLeast2, true, now).is_some() {
                attempts.push(second);
                if attempts.len() == 3 {
                    watches.note_eviction("s", now);
                }
            }
        }
        assert_eq!(attempts, [60, 70, 80, 380, 390]);
    }

    /// A busy pooler may not answer in time, which does not reset the timer.
    #[test]
    fn a_primary_is_evicted_while_its_volume_is_full() {
        let (watches, start) = (StrandedStandbys::new(&Memories::default()), Instant::now());
        let standbys = [("b", standby("1", true, false))];
        let (full, well) = (full(&standbys), roles(Truth::True, &standbys));
        let mut evictions = Vec::new();
        for second in 0..400 {
            let roles = if (25..35).contains(&second) { &well } else { &full };
            let now = start + seconds(second);
            if watches.step("s", roles, AtLeast2, true, now).is_some() {
                watches.note_eviction("s", now);
                evictions.push(second);
            }
        }
        assert_eq!(evictions, [35, 335]);
        assert_eq!(watches.step("s", &well, AtLeast2, true, start + seconds(800)), None);
        assert!(watches.0.lock().is_empty());
    }

    /// Orchestrators restart a stranded standby again and again, and it then follows for a moment. A busy pooler
    /// may not answer in time.
    #[test]
    fn a_brief_recovery_does_not_reset_the_timer() {
        let (watches, start) = (StrandedStandbys::new(&Memories::default()), Instant::now());
        let stranded = all_stranded(Truth::Unknown);
        let mut follows = all_stranded(Truth::True);
        for member in follows.members.values_mut().filter(|member| member.abandoned) {
            (member.streaming, member.abandoned) = (true, false);
        }
        let unled = Roles { primary: None, members: BTreeMap::new(), ..stranded.clone() };
        for second in 0..60 {
            let roles = match second % 15 {
                3..6 => &follows,
                _ => &stranded,
            };
            assert_eq!(watches.step("s", roles, AtLeast2, true, start + seconds(second)), None, "{second}");
        }
        assert!(watches.step("s", &stranded, AtLeast2, true, start + seconds(60)).is_some());
        // If the poolers are unknown, earlier observations are dropped too.
        assert_eq!(watches.step("t", &unled, AtLeast2, true, start), None);
        assert!(!watches.0.contains("t"));
    }

    #[test]
    fn recovered_standbys_are_forgotten() {
        let (watches, start) = (StrandedStandbys::new(&Memories::default()), Instant::now());
        let (stranded, well) =
            (one_stranded(Truth::True, "1"), roles(Truth::True, &[("c", standby("1", true, false))]));
        let step = |roles, second| watches.step("s", roles, AtLeast2, true, start + seconds(second));
        assert_eq!(step(&stranded, 0), None);
        assert_eq!(step(&well, 10), None);
        assert!(!watches.0.lock().is_empty());
        assert_eq!(step(&well, 21), None);
        assert!(watches.0.lock().is_empty());
        assert_eq!(step(&stranded, 25), None);
        assert_eq!(step(&stranded, 40), None);
        assert_eq!(step(&stranded, 54), None);
        assert!(step(&stranded, 55).is_some());
        assert_eq!(step(&stranded, 56), None, "the call is given time");
        watches.0.remove("s");
        assert!(watches.0.lock().is_empty());
    }
}
