//! Tests of the need for an election in a shard whose primary is `a`, in term 3.

use multigres_planner::roles::Failure::{Deserted, Down, Resigned, Unannounced, Unreachable};
use multigres_planner::roles::Vacancy;

use super::*;

fn consensus(observed: &mut ObservedPooler) -> &mut ConsensusStatus {
    observed.answer.as_mut().unwrap().consensus_status.as_mut().unwrap()
}

/// A healthy member of the cohort.
fn member(name: &str) -> ObservedPooler {
    let mut observed = says(name, "a", 3, 1);
    let status = consensus(&mut observed);
    status.current_position.as_mut().unwrap().lsn.push_str("0/10");
    status.term_revocation = Some(TermRevocation { revoked_below_term: 3, ..TermRevocation::default() });
    observed
}

/// A standby whose stream has ended.
fn waiting(name: &str) -> ObservedPooler {
    recruited(member(name), 3, "pod-a")
}

fn lost(name: &str) -> ObservedPooler {
    ObservedPooler { is_unreachable: true, ..silent(name, PoolerType::Primary) }
}

#[test]
fn a_vacancy_needs_a_failed_primary_and_enough_voters() {
    let quiet = |name| ObservedPooler { is_quiet: true, ..member(name) };
    let voted = |name| recruited(member(name), 4, "");
    let copy = |name| recruited(member(name), 0, "");
    let down = |name| with_status(member(name), |status| status.postgres_ready = false);
    let runs_as =
        |observed, role: PostgresStatus| with_status(observed, |status| status.postgres_status = role.into());
    let demoted = runs_as(voted("a"), PostgresStatus::Standby);
    let unknown = ObservedPooler { is_unannounced: true, ..member("a") };
    let busy = silent("a", PoolerType::Primary);
    for (case, poolers, expected) in [
        ("healthy", vec![member("a"), member("b"), member("c")], None),
        ("the standbys reconnect", vec![member("a"), waiting("b"), waiting("c")], None),
        ("nobody hears it", vec![lost("a"), quiet("b"), waiting("c")], Some((Unreachable, true))),
        ("one still hears it", vec![lost("a"), quiet("b"), member("c")], Some((Unreachable, false))),
        ("gateways do not know it", vec![unknown, member("b"), lost("c")], Some((Unannounced, true))),
        ("it is busy", vec![busy, quiet("b"), quiet("c")], None),
        ("it has crashed", vec![down("a"), waiting("b"), waiting("c")], Some((Down, true))),
        ("it is a standby", vec![demoted, member("b"), lost("c")], Some((Resigned, true))),
        ("both have left it", vec![member("a"), voted("b"), voted("c")], Some((Deserted, true))),
        ("one has left it", vec![member("a"), voted("b"), member("c")], Some((Deserted, false))),
        ("an unseen one may follow it", vec![member("a"), voted("b"), lost("c")], Some((Deserted, false))),
        ("it has no other standby", vec![quiet("a"), voted("b"), lost("c")], Some((Deserted, true))),
        ("a voter is lost", vec![lost("a"), waiting("b"), lost("c")], None),
        ("a voter is down", vec![lost("a"), waiting("b"), down("c")], None),
        ("one is outside the cohort", vec![lost("a"), waiting("b"), waiting("d")], None),
        (
            "another version",
            vec![lost("a"), waiting("b"), ObservedPooler { is_of_other_version: true, ..waiting("c") }],
            None,
        ),
        ("only fresh copies", vec![lost("a"), copy("b"), copy("c")], None),
        ("being promoted", vec![lost("a"), voted("b"), runs_as(voted("c"), PostgresStatus::Promoting)], None),
        ("half promoted", vec![lost("a"), voted("b"), runs_as(voted("c"), PostgresStatus::Primary)], None),
    ] {
        let found = roles(&poolers, [], AtLeast2).vacancy;
        assert_eq!(found.map(|found| (found.failure, found.is_confirmed)), expected, "{case}");
    }
    let in_one_cell = [lost("a"), waiting("b"), waiting("c")];
    assert_eq!(roles(&in_one_cell, [], MultiCellAtLeast2).vacancy, None);
}

#[test]
fn only_a_later_term_of_an_orchestrator_is_a_rival() {
    for (elector, promised, has_rival) in [("orch", 3, false), ("orch", 4, true), (OPERATOR, 4, false)] {
        let mut standby = recruited(member("b"), promised, "");
        consensus(&mut standby).term_revocation.as_mut().unwrap().accepted_coordinator_id = Some(id(elector));
        let (primary, voters) = ("pod-a".to_owned(), vec!["pod-b".to_owned(), "pod-c".to_owned()]);
        let expected =
            Vacancy { primary, term: 3, failure: Unreachable, is_confirmed: true, voters, has_rival };
        assert_eq!(roles(&[lost("a"), standby, waiting("c")], [], AtLeast2).vacancy, Some(expected));
    }
}

#[test]
fn a_cohort_of_two_elects_only_together_with_the_third_voter() {
    let of_two = |mut observed: ObservedPooler| {
        let rule = consensus(&mut observed).current_position.as_mut().unwrap().rule.as_mut().unwrap();
        rule.cohort_members.retain(|id| id.name != "c");
        observed
    };
    let standby = |name| of_two(waiting(name));
    let copy = of_two(recruited(member("b"), 0, ""));
    for (case, poolers, expected) in [
        ("it is back", vec![lost("a"), standby("b"), standby("c")], true),
        ("it is away", vec![lost("a"), standby("b"), lost("c")], false),
        ("the standby with the commits is away", vec![lost("a"), lost("b"), standby("c")], false),
        ("that standby has lost its volume", vec![lost("a"), copy, standby("c")], false),
        ("a fourth one may have joined", vec![lost("a"), standby("b"), standby("c"), lost("d")], false),
    ] {
        assert_eq!(roles(&poolers, [], AtLeast2).vacancy.is_some(), expected, "{case}");
    }
}

#[test]
fn a_primary_serves_alone_only_if_both_the_policy_and_its_rule_say_so() {
    let mut alone = says("a", "a", 1, 0);
    let consensus = alone.answer.as_mut().unwrap().consensus_status.as_mut().unwrap();
    consensus.current_position.as_mut().unwrap().rule.as_mut().unwrap().cohort_members.truncate(1);
    for (pooler, policy, expected) in [
        (alone.clone(), DurabilityPolicy::AtLeast1, True),
        (
            ObservedPooler::new(record("a", PoolerType::Replica), alone.answer.clone()),
            DurabilityPolicy::AtLeast1,
            Unknown,
        ),
        (alone, AtLeast2, Unknown),
        (says("a", "a", 1, 0), DurabilityPolicy::AtLeast1, Unknown),
    ] {
        let seen = roles(&[pooler], [], policy);
        assert_eq!((seen.serving_writes, seen.vacancy), (expected, None), "{policy:?}");
    }
}
