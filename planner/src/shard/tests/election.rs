//! Tests elections after a failure of the primary `a-1`.

use super::*;

const RUNS: Change = |_| {};
const CRASHED: Change = |shard| shard.crash("a-1");
const TERMINATES: Change = |shard| shard.named("a-1").terminating = true;
const GONE: Change = |shard| shard.forget("a-1");

/// A shard whose standbys confirm that the primary is unreachable.
fn vacant() -> ShardState {
    let mut shard = shard();
    (shard.roles.primary, shard.roles.serving_writes) = (None, Truth::Unknown);
    shard.member("a-1").role = None;
    shard.roles.vacancy = Some(Vacancy {
        primary: "a-1".to_owned(),
        term: 1,
        failure: Failure::Unreachable,
        is_confirmed: true,
        voters: vec!["a-0".to_owned(), "b-0".to_owned()],
        has_rival: false,
    });
    shard
}

fn vacancy(shard: &mut ShardState) -> &mut Vacancy {
    shard.roles.vacancy.as_mut().unwrap()
}

/// The second of the next election.
fn next_election(passes: &mut Passes, from: u64) -> Option<u64> {
    (from..1000).find(|second| matches!(passes.at(*second).action, Some(Action::Elect { .. })))
}

#[test]
fn an_election_needs_a_witness_and_waits_only_for_a_restart() {
    // The last columns are the second of the election if the standbys confirm the failure, and if they do not.
    let cases = [
        (Failure::Unreachable, RUNS, 0, None),
        (Failure::Unreachable, CRASHED, 5, Some(30)),
        (Failure::Unreachable, TERMINATES, 0, None),
        (Failure::Unreachable, GONE, 0, None),
        (Failure::Down, RUNS, 5, None),
        (Failure::Down, CRASHED, 5, None),
        (Failure::Down, TERMINATES, 0, None),
        (Failure::Resigned, RUNS, 0, None),
        (Failure::Deserted, RUNS, 0, None),
    ];
    for (index, (failure, pod, confirmed, unconfirmed)) in cases.into_iter().enumerate() {
        for (is_confirmed, expected) in [(true, Some(confirmed)), (false, unconfirmed)] {
            let mut passes = Passes::new(vacant(), pod);
            let reported = vacancy(&mut passes.shard);
            (reported.failure, reported.is_confirmed) = (failure, is_confirmed);
            assert_eq!(next_election(&mut passes, 0), expected, "{index}, {is_confirmed}");
        }
    }
}

#[test]
fn an_interrupted_vacancy_begins_again() {
    let cases: [(Change, u64); 4] = [
        (|shard| vacancy(shard).failure = Failure::Down, 5),
        (|shard| shard.roles.vacancy = None, 9),
        (|shard| vacancy(shard).is_confirmed = false, 9),
        (|shard| vacancy(shard).term = 2, 9),
    ];
    for (index, (interruption, expected)) in cases.into_iter().enumerate() {
        let mut passes = Passes::new(vacant(), CRASHED);
        assert_eq!(passes.during(0..3), "");
        let before = passes.shard.clone();
        interruption(&mut passes.shard);
        assert_eq!(passes.during(3..4), "");
        passes.shard = before;
        assert_eq!(next_election(&mut passes, 4), Some(expected), "{index}");
    }
}

#[test]
fn only_the_first_election_of_an_orchestrator_gets_time_to_finish() {
    for (rival, expected) in [(false, 5), (true, 10)] {
        let mut passes = Passes::new(vacant(), |shard| vacancy(shard).has_rival = true);
        assert_eq!(passes.during(0..5), "");
        vacancy(&mut passes.shard).has_rival = rival;
        assert_eq!(next_election(&mut passes, 5), Some(expected), "{rival:?}");
    }
}

#[test]
fn an_election_is_repeated_while_the_vacancy_lasts() {
    for result in [Outcome::Done, Outcome::Failed] {
        let mut passes = Passes::new(vacant(), RUNS);
        passes.outcome = result;
        assert_eq!(passes.during(0..7), "0: elect a-0, 3: elect a-0, 6: elect a-0");
    }
}

#[test]
fn only_a_pause_a_rewind_or_a_handover_holds_an_election_back() {
    let cases: [(Change, Option<u64>); 6] = [
        (|shard| shard.is_paused = true, None),
        (|shard| shard.rewinding = Some("b-0".to_owned()), None),
        (|shard| shard.handovers.is_under_way = true, None),
        (|shard| shard.backups.task = Some(BackupTask::Take("b-0".to_owned())), Some(0)),
        (|shard| shard.password = Password::Missing, Some(0)),
        (|shard| shard.growth = Some(Growth::default()), Some(0)),
    ];
    for (index, (change, expected)) in cases.into_iter().enumerate() {
        assert_eq!(next_election(&mut Passes::new(vacant(), change), 0), expected, "{index}");
    }
}

#[test]
fn the_best_voter_is_proposed() {
    // Each change outweighs all earlier ones.
    let steps: [(Change, &str); 8] = [
        (|_| {}, "elect a-0"),
        (|shard| shard.pools[1].is_preferred = true, "elect b-0"),
        (|shard| shard.named("b-0").outdated = Some(Outdated::Template), "elect a-0"),
        (|shard| vacancy(shard).voters[0] = "a-1".to_owned(), "elect b-0"),
        (|shard| shard.pools[1].is_read_only = true, "elect a-1"),
        (|shard| (shard.pools[1].is_read_only, shard.pools[1].desired) = (false, 0), "elect a-1"),
        (TERMINATES, "elect b-0"),
        (|shard| vacancy(shard).voters.truncate(1), "elect a-1"),
    ];
    let mut shard = vacant();
    for (index, (change, expected)) in steps.into_iter().enumerate() {
        change(&mut shard);
        assert_eq!(outcome(shard.clone(), |_| {}), expected, "{index}");
    }
}

#[test]
fn no_restart_is_awaited_after_a_long_time_without_a_quorum() {
    let mut passes = Passes::new(vacant(), CRASHED);
    let reported = passes.shard.roles.vacancy.take();
    assert_eq!(passes.during(0..12), "");
    passes.shard.roles.vacancy = reported;
    assert_eq!(next_election(&mut passes, 12), Some(12));
}
