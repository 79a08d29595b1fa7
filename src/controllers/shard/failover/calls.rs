//! Calls to orchestrators until a shard has a new primary.

use std::fmt;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout_at};

use super::memory::Leader;
use crate::topology::Roles;

/// Interval between two calls.
pub(super) const CALL_INTERVAL: Duration = Duration::from_millis(400);
/// Longest time for which orchestrators are called. After that, they have noticed the failure themselves.
const FAILOVER_TIMEOUT: Duration = Duration::from_mins(1);
/// Number of consecutive calls without a problem after which the failover counts as done, if the pod is gone.
const QUIET: u32 = 10;

/// The observations and the action that a failover needs. Tests replace them.
pub(super) trait Failover {
    /// The state of the election that replaces the old primary.
    fn election(&self) -> impl Future<Output = ElectionState> + Send;

    /// True if the pod of the old primary is gone.
    fn is_gone(&self) -> bool;

    /// Name of another shard of the same orchestrators that never had data, and may be about to get its first
    /// primary.
    fn initializing(&self) -> Option<String>;

    /// Makes an orchestrator handle problems at once. Returns the problems that remain, or None if no orchestrator
    /// answers.
    fn trigger(&self) -> impl Future<Output = Option<Vec<String>>> + Send;
}

/// State of an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ElectionState {
    /// No orchestrator is known to have begun it.
    Awaited,
    /// An orchestrator has begun it: a pooler has promised to wait for a later term.
    Begun,
    /// The shard has a primary with a later term.
    Won,
}

/// Reason why the failover ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FailoverEnd {
    /// The shard has a primary with a later term.
    NewPrimary,
    /// The orchestrators report no problem.
    NothingLeft,
    /// The time is over. The orchestrators have noticed the failure themselves.
    TimedOut,
}

impl fmt::Display for FailoverEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NewPrimary => "there is a new primary",
            Self::NothingLeft => "no problem remains",
            Self::TimedOut => "timed out",
        })
    }
}

/// Calls an orchestrator until one has begun an election, and waits for the new primary. Each call makes the
/// orchestrator skip its delay for all of its shards. More calls than necessary could therefore replace a primary
/// that is only slow for a moment, or one that was just elected and has not reported this yet. The orchestrator
/// repeats a failed election without a call.
pub(super) async fn call_until_led(failover: &impl Failover) -> FailoverEnd {
    let deadline = Instant::now() + FAILOVER_TIMEOUT;
    tokio::select! {
        biased;
        () = wait_for(failover, ElectionState::Begun) => {}
        end = call_until_quiet(failover) => return end,
    }
    match timeout_at(deadline, wait_for(failover, ElectionState::Won)).await {
        Ok(()) => FailoverEnd::NewPrimary,
        Err(_) => FailoverEnd::TimedOut,
    }
}

/// Waits until an election has reached this state.
async fn wait_for(failover: &impl Failover, state: ElectionState) {
    while failover.election().await < state {
        sleep(CALL_INTERVAL).await;
    }
}

/// Calls an orchestrator until no problem remains. Makes no call while another shard is being initialized: without
/// the delay, the first primary of that shard would be replaced before its standbys follow it.
async fn call_until_quiet(failover: &impl Failover) -> FailoverEnd {
    let (started, mut found, mut quiet) = (Instant::now(), false, 0);
    while started.elapsed() < FAILOVER_TIMEOUT {
        if let Some(shard) = failover.initializing() {
            tracing::debug!(shard, "another shard is being initialized; multiorch is not told yet");
            sleep(CALL_INTERVAL).await;
            continue;
        }
        match failover.trigger().await {
            Some(problems) if problems.is_empty() => {
                quiet += u32::from(failover.is_gone());
                if found || quiet > QUIET {
                    return FailoverEnd::NothingLeft;
                }
            }
            Some(problems) => {
                tracing::debug!(problems = %problems.join(", "), "multiorch is already handling the failover");
                (found, quiet) = (true, 0);
            }
            None => {}
        }
        sleep(CALL_INTERVAL).await;
    }
    FailoverEnd::TimedOut
}

/// The state of the election that replaces a primary. An earlier promise does not count, because its election has
/// failed.
pub(super) fn election(leader: &Leader, roles: &Roles) -> ElectionState {
    if is_later(roles.term, leader.term) {
        ElectionState::Won
    } else if is_later(roles.promised, leader.promised.max(leader.term)) {
        ElectionState::Begun
    } else {
        ElectionState::Awaited
    }
}

/// True if a term is later than another one. False if either is unknown.
fn is_later(term: Option<i64>, than: Option<i64>) -> bool {
    term.zip(than).is_some_and(|(term, than)| term > than)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;
    use std::sync::atomic::Ordering::SeqCst;

    use kube::runtime::reflector::ObjectRef;

    use super::*;

    /// A scripted failover.
    #[derive(Default)]
    struct Script {
        /// Number of calls after which an election has begun.
        begun_after: Option<usize>,
        /// Number of checks after which there is a new primary.
        led_after: Option<usize>,
        /// Number of checks during which another shard is being initialized.
        initializing_for: usize,
        /// Problems that remain after each call. Empty after the last one.
        answers: Vec<&'static str>,
        looks: AtomicUsize,
        calls: AtomicUsize,
        checks: AtomicUsize,
    }

    impl Script {
        fn calls(&self) -> usize {
            self.calls.load(SeqCst)
        }
    }

    impl Failover for Script {
        async fn election(&self) -> ElectionState {
            let check = self.checks.fetch_add(1, SeqCst);
            if self.led_after.is_some_and(|checks| check >= checks) {
                ElectionState::Won
            } else if self.begun_after.is_some_and(|calls| self.calls() >= calls) {
                ElectionState::Begun
            } else {
                ElectionState::Awaited
            }
        }

        fn is_gone(&self) -> bool {
            true
        }

        fn initializing(&self) -> Option<String> {
            let look = self.looks.fetch_add(1, SeqCst);
            (look < self.initializing_for).then(|| "another".to_owned())
        }

        async fn trigger(&self) -> Option<Vec<String>> {
            let call = self.calls.fetch_add(1, SeqCst);
            Some(self.answers.get(call).map(|problem| (*problem).to_owned()).into_iter().collect())
        }
    }

    /// Without this limit, a problem of another shard would cause calls for as long as it lasts.
    #[tokio::test(start_paused = true)]
    async fn calls_to_orchestrators_stop_once_an_election_has_begun() {
        for (begun_after, led_after, end, calls) in [
            (Some(3), Some(10), FailoverEnd::NewPrimary, 3),
            (None, Some(3), FailoverEnd::NewPrimary, 3),
            (None, Some(0), FailoverEnd::NewPrimary, 0),
            (Some(1), None, FailoverEnd::TimedOut, 1),
        ] {
            let answers = vec!["LeaderIsDead"; 1000];
            let script = Script { begun_after, led_after, answers, ..Script::default() };
            assert_eq!((call_until_led(&script).await, script.calls()), (end, calls));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn no_orchestrator_is_called_while_another_shard_is_initialized() {
        let script = Script { initializing_for: usize::MAX, ..Script::default() };
        assert_eq!((call_until_led(&script).await, script.calls()), (FailoverEnd::TimedOut, 0));
        let script = Script { initializing_for: 5, answers: vec!["LeaderIsDead"; 2], ..Script::default() };
        assert_eq!((call_until_led(&script).await, script.calls()), (FailoverEnd::NothingLeft, 3));
    }

    #[tokio::test(start_paused = true)]
    async fn an_orchestrator_is_called_until_no_problem_remains_or_a_timeout() {
        let quiet = usize::try_from(QUIET).unwrap() + 1;
        for (answers, end, calls) in [
            (vec!["LeaderResigned", "LeaderIsDead"], FailoverEnd::NothingLeft, 3),
            (vec![], FailoverEnd::NothingLeft, quiet),
            (vec!["LeaderIsDead"; 1000], FailoverEnd::TimedOut, 150),
        ] {
            let script = Script { answers, ..Script::default() };
            assert_eq!((call_until_led(&script).await, script.calls()), (end, calls));
        }
    }

    fn leader(term: Option<i64>, promised: Option<i64>) -> Leader {
        let shard = ObjectRef::new("shard");
        Leader { shard, shard_uid: "s".to_owned(), cell: "a".to_owned(), term, promised }
    }

    #[test]
    fn a_later_term_begins_an_election_and_a_later_leader_ends_it() {
        for (before, now, expected) in [
            ((Some(3), Some(3)), (Some(3), Some(3)), ElectionState::Awaited),
            ((Some(3), Some(3)), (Some(3), Some(4)), ElectionState::Begun),
            ((Some(3), Some(3)), (None, Some(4)), ElectionState::Begun),
            ((Some(3), Some(3)), (Some(4), Some(4)), ElectionState::Won),
            // An election had failed before.
            ((Some(3), Some(5)), (Some(3), Some(5)), ElectionState::Awaited),
            ((Some(3), Some(5)), (None, Some(6)), ElectionState::Begun),
            ((Some(3), None), (None, Some(3)), ElectionState::Awaited),
            ((Some(3), None), (None, Some(4)), ElectionState::Begun),
            // An unknown term is not later.
            ((None, None), (Some(4), Some(4)), ElectionState::Awaited),
            ((Some(3), Some(3)), (None, None), ElectionState::Awaited),
        ] {
            let leader = leader(before.0, before.1);
            let roles = Roles { term: now.0, promised: now.1, ..Roles::default() };
            assert_eq!(election(&leader, &roles), expected, "{before:?}, then {now:?}");
        }
    }
}
