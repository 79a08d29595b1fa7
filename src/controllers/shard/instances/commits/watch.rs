//! Decides from positions in the WAL and from test commits if a primary's commits work. Pure.
//!
//! A pooler writes a heartbeat each second, so the WAL of a healthy primary never stands still. A standstill is only a reason
//! for a test, because the heartbeat can have faults of its own.

use std::time::Duration;

use multigres_planner::Moment;

/// Time after which a position that has not changed stands still. It is also the shortest time between two tests.
const STILL: Duration = Duration::from_secs(5);
/// Duration of a test from which commits count as stalled, if the WAL stands still too.
const STALLED: Duration = Duration::from_secs(10);
/// Duration of a test from which commits count as stalled in any case. If the primary has written no WAL in that time, it hangs.
const HUNG: Duration = Duration::from_secs(30);
/// The same for the successor of a hung primary. The cause may be the load, or storage that they share.
const HUNG_AGAIN: Duration = Duration::from_mins(5);

/// The state of a test commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Test {
    /// It waits for the primary's own disk.
    Writing,
    /// It waits for a standby.
    Replicating,
    Passed,
    /// PostgreSQL or its pooler has answered with this error.
    Refused(String),
    /// The call was lost, which says nothing about commits.
    Lost,
}

/// The reason why commits do not work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    Unwritten,
    Unacknowledged,
    Refused(String),
}

/// The facts of one pass.
#[derive(Clone, Debug, Default)]
pub struct Observation {
    pub now: Moment,
    /// The end of the primary's WAL.
    pub written: Option<u64>,
    /// The furthest position that a voting standby has received. Their replay may wait for a query, which holds up no commit.
    pub received: Option<u64>,
    /// True if an earlier primary was replaced as hung a short while ago.
    pub is_repeated: bool,
    /// True if the commit of a client may have waited for some seconds.
    pub commits_wait: bool,
    /// True if a test may wait for a connection of the pooler that clients hold.
    pub shares_connections: bool,
    /// The state of the last test.
    pub test: Option<Test>,
}

/// A position, and the moment since which it has not changed.
#[derive(Debug, Default)]
struct Position(Option<(u64, Moment)>);

impl Position {
    /// Stores the position. Returns the time for which it has not changed, or None if it is unknown now.
    fn still_for(&mut self, position: Option<u64>, now: Moment) -> Option<Duration> {
        let position = position?;
        self.0.take_if(|(known, _)| *known != position);
        Some(now.since(self.0.get_or_insert((position, now)).1))
    }
}

/// The knowledge about the commits of one primary.
#[derive(Debug, Default)]
pub struct Watch {
    written: Position,
    received: Position,
    /// The moment at which the last test began.
    tested: Option<Moment>,
    refusal: Option<String>,
    pub fault: Option<Fault>,
    /// The moment since which the primary is to be replaced. Only a commit takes that back.
    pub hung: Option<Moment>,
}

impl Watch {
    /// Judges an observation. Returns true if a test must begin now.
    pub fn note(&mut self, seen: &Observation) -> bool {
        let received = self.received.still_for(seen.received, seen.now);
        // A standby that catches up moves although its primary hangs. One that is ahead proves that the primary has moved.
        let written = seen.written.map(|written| written.max(seen.received.unwrap_or_default()));
        let unwritten = self.written.still_for(written, seen.now).or(received).unwrap_or_default();
        let is_still = unwritten.max(received.unwrap_or_default()) >= STILL;
        let patience = if seen.is_repeated { HUNG_AGAIN } else { HUNG };
        let waited = self.tested.map_or_default(|began| seen.now.since(began));
        let waits_for = match &seen.test {
            Some(Test::Writing) => {
                if waited.min(unwritten) >= patience && (seen.commits_wait || !seen.shares_connections) {
                    self.hung.get_or_insert(seen.now);
                }
                Some(Fault::Unwritten)
            }
            Some(passed @ (Test::Replicating | Test::Passed)) => {
                (self.hung, self.refusal) = (None, None);
                (*passed == Test::Replicating).then_some(Fault::Unacknowledged)
            }
            Some(Test::Refused(why)) => {
                // The last test may be days old. It tells nothing about a standstill that began after it.
                self.refusal = (waited <= unwritten).then(|| why.clone());
                None
            }
            Some(Test::Lost) | None => None,
        };
        self.refusal.take_if(|_| unwritten < STILL);
        let is_due = waits_for.is_none()
            && (is_still || seen.commits_wait || self.hung.is_some())
            && seen.now.is_due(self.tested, STILL);
        self.fault = self
            .hung
            .map(|_| Fault::Unwritten)
            .or(waits_for.filter(|_| waited >= if is_still { STALLED } else { HUNG }))
            .or_else(|| self.refusal.clone().map(Fault::Refused));
        if is_due {
            self.tested = Some(seen.now);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    /// The course of a position over the seconds.
    type Course = fn(u64) -> Option<u64>;
    const MOVES: Course = Some;
    const STANDS: Course = |_| Some(7);
    const STANDS_AHEAD: Course = |_| Some(1000);
    const UNKNOWN: Course = |_| None;
    /// A disk that needs 25 s for each write.
    const CRAWLS: Course = |second| Some(second / 25);

    /// Observes a primary each second for ten minutes. Returns the second of the first fault with that fault, the second from
    /// which it hangs, and the number of tests. `test` gives the state of a test by its age.
    fn watch(
        (written, received): (Course, Course),
        facts: &Observation,
        test: impl Fn(u64) -> Test,
    ) -> (Option<(u64, Fault)>, Option<u64>, usize) {
        let (mut watch, mut began) = (Watch::default(), Vec::new());
        let (mut fault, mut hung) = (None, None);
        for second in 0..600 {
            let seen = Observation {
                now: Moment(Duration::from_secs(second)),
                written: written(second),
                received: received(second),
                test: began.last().map(|began| test(second - began)),
                ..facts.clone()
            };
            began.extend(watch.note(&seen).then_some(second));
            fault = fault.or(watch.fault.clone().map(|fault| (second, fault)));
            hung = hung.or(watch.hung.is_some().then_some(second));
        }
        (fault, hung, began.len())
    }

    #[test]
    fn only_a_primary_that_writes_nothing_hangs() {
        let (calm, waiting) =
            (Observation::default(), Observation { commits_wait: true, ..Default::default() });
        let shared = Observation { shares_connections: true, ..Default::default() };
        let again = Observation { is_repeated: true, ..Default::default() };
        let (unwritten, unacknowledged) = (Some((15, Fault::Unwritten)), Some((15, Fault::Unacknowledged)));
        let refused = || "no".to_owned();
        for (what, courses, facts, test, expected) in [
            ("healthy", (MOVES, MOVES), &calm, Test::Writing, (None, None, 0)),
            ("unobserved", (UNKNOWN, UNKNOWN), &calm, Test::Writing, (None, None, 0)),
            ("no heartbeat", (STANDS, STANDS), &calm, Test::Passed, (None, None, 119)),
            ("cut off", (STANDS, STANDS), &calm, Test::Lost, (None, None, 119)),
            ("hung", (STANDS, STANDS), &calm, Test::Writing, (unwritten.clone(), Some(35), 1)),
            ("hung alone", (STANDS, UNKNOWN), &calm, Test::Writing, (unwritten.clone(), Some(35), 1)),
            ("hung, and mute", (UNKNOWN, STANDS), &calm, Test::Writing, (unwritten.clone(), Some(35), 1)),
            (
                "hung, and ahead",
                (STANDS_AHEAD, MOVES),
                &calm,
                Test::Writing,
                (unwritten.clone(), Some(35), 1),
            ),
            ("hung again", (STANDS, STANDS), &again, Test::Writing, (unwritten.clone(), Some(305), 1)),
            ("cached", (|_| Some(0), MOVES), &calm, Test::Writing, (None, None, 0)),
            ("full pool", (STANDS, STANDS), &shared, Test::Writing, (unwritten.clone(), None, 1)),
            ("crawling", (CRAWLS, CRAWLS), &calm, Test::Writing, (unwritten, None, 1)),
            (
                "stuck pooler",
                (UNKNOWN, MOVES),
                &waiting,
                Test::Writing,
                (Some((30, Fault::Unwritten)), None, 1),
            ),
            ("hung standbys", (STANDS, STANDS), &calm, Test::Replicating, (unacknowledged.clone(), None, 1)),
            ("unheard", (MOVES, STANDS), &calm, Test::Replicating, (unacknowledged, None, 1)),
            (
                "refusing",
                (STANDS, STANDS),
                &calm,
                Test::Refused(refused()),
                (Some((6, Fault::Refused(refused()))), None, 119),
            ),
            ("busy", (MOVES, MOVES), &waiting, Test::Refused(refused()), (None, None, 120)),
        ] {
            assert_eq!(watch(courses, facts, |_| test.clone()), expected, "{what}");
        }
        let slow = |age| if age < 25 { Test::Writing } else { Test::Passed };
        assert_eq!(watch((MOVES, MOVES), &waiting, slow), (None, None, 24));
    }

    proptest! {
        /// Clients commit each second, and no test ever ends. Each answer of a pooler is fresh, missing, or the last one again.
        #[test]
        fn a_primary_that_commits_never_hangs(phases in vec((0..3, any::<bool>(), 1..90_u64), 1..9), commits_wait: bool) {
            let (mut watch, mut second, mut cached) = (Watch::default(), 0, 0);
            for (answer, is_standby_heard, seconds) in phases {
                for _ in 0..seconds {
                    second += 1;
                    if answer == 0 {
                        cached = second;
                    }
                    // Without a standby, only the pooler can tell that its answer is old.
                    let is_heard = answer == 0 || (answer == 1 && is_standby_heard);
                    watch.note(&Observation {
                        now: Moment(Duration::from_secs(second)),
                        written: is_heard.then_some(cached),
                        received: is_standby_heard.then_some(second),
                        test: watch.tested.map(|_| Test::Writing),
                        commits_wait,
                        ..Observation::default()
                    });
                    prop_assert_eq!(watch.hung, None);
                }
            }
        }
    }

    #[test]
    fn a_refusal_does_not_explain_a_later_standstill() {
        let mut watch = Watch::default();
        let refused = || Some(Test::Refused("starting up".to_owned()));
        for (second, written, test, is_refused) in [
            (0, 1, None, false),
            (10, 1, None, false),
            (11, 1, refused(), true),
            (12, 2, refused(), false),
            (900, 3, refused(), false),
            (906, 3, refused(), false),
            (907, 3, Some(Test::Writing), false),
        ] {
            let now = Moment(Duration::from_secs(second));
            watch.note(&Observation { now, written: Some(written), test, ..Observation::default() });
            assert_eq!(watch.fault.is_some(), is_refused, "{second}");
        }
    }

    #[test]
    fn only_a_commit_ends_a_hang() {
        let mut watch = Watch::default();
        for (second, test, is_hung) in [
            (0, None, false),
            (10, None, false),
            (40, Some(Test::Writing), true),
            (50, Some(Test::Lost), true),
            (60, Some(Test::Refused(String::new())), true),
            (70, Some(Test::Passed), false),
        ] {
            let now = Moment(Duration::from_secs(second));
            watch.note(&Observation { now, written: Some(1), test, ..Observation::default() });
            assert_eq!((watch.hung.is_some(), watch.fault.is_some()), (is_hung, is_hung), "{second}");
        }
    }
}
