//! Tests of instances that have promised a term, or follow another instance than the primary.

use super::*;

#[test]
fn the_latest_promised_term_of_any_pooler_counts() {
    let promised = |poolers: &[ObservedPooler]| roles(poolers, [], AtLeast2).promised;
    assert_eq!(promised(&healthy()), None);
    let [early, late] = [("b", 4), ("c", 5)].map(|(name, term)| recruited(says(name, "a", 3, 1), term, ""));
    assert_eq!(promised(&[says("a", "a", 3, 1), late, early]), Some(5));
}

#[test]
fn a_standby_recruited_for_a_missing_leader_is_abandoned() {
    for (what, standby, expected) in [
        ("promised to a later term", recruited(says("b", "a", 3, 1), 4, ""), true),
        ("promised to the term that leads", recruited(says("b", "a", 3, 1), 3, ""), false),
        ("told whom to follow", recruited(says("b", "a", 3, 1), 4, "pod-a"), false),
        ("streams", says("b", "a", 3, 1), false),
        (
            "its PostgreSQL is being restarted",
            with_status(recruited(says("b", "a", 3, 1), 4, ""), |status| {
                status.postgres_status = PostgresStatus::Unknown.into();
                status.replication_status = None;
            }),
            true,
        ),
        (
            "is on its way out of recovery",
            with_status(recruited(says("b", "a", 3, 1), 4, ""), |status| {
                status.postgres_status = PostgresStatus::Promoting.into();
            }),
            false,
        ),
    ] {
        let seen = roles(&[says("a", "a", 3, 1), standby], [], AtLeast2);
        assert_eq!(seen.members["pod-b"].abandoned, expected, "{what}");
        assert!(!seen.members["pod-a"].abandoned);
    }
    // Without a primary, there is no instance to follow.
    let leaderless = roles(&[recruited(says("b", "a", 3, 1), 4, "")], [], AtLeast2);
    assert!(!leaderless.members["pod-b"].abandoned);
}

#[test]
fn an_instance_has_taken_part_once_it_has_promised_a_term() {
    let acts = |action: PostgresAction| {
        with_status(recruited(says("b", "a", 3, 1), 3, "pod-a"), |status| {
            status.postgres_action = action.into();
        })
    };
    for (what, standby, expected) in [
        ("promised", recruited(says("b", "a", 3, 1), 3, "pod-a"), true),
        ("promised nothing", says("b", "a", 3, 1), false),
        ("its PostgreSQL does not start", without_rule(acts(PostgresAction::Starting)), true),
        ("being restored", acts(PostgresAction::RestoringFromBackup), false),
        ("being initialized", acts(PostgresAction::CreatingFirstBackup), false),
        (
            "without data",
            with_status(acts(PostgresAction::Unspecified), |status| status.is_initialized = false),
            false,
        ),
        ("silent", silent("b", PoolerType::Replica), false),
    ] {
        let seen = roles(&[says("a", "a", 3, 1), standby], [], AtLeast2);
        assert_eq!(seen.members["pod-b"].has_taken_part, expected, "{what}");
        assert_eq!(seen.term, Some(3));
    }
}

#[test]
fn only_the_winner_of_the_last_election_counts_as_half_promoted() {
    let promoted = |name, revoked_below_term| {
        let mut observed = says(name, "a", 3, 1);
        observed.answer.as_mut().unwrap().consensus_status.as_mut().unwrap().term_revocation =
            Some(TermRevocation { revoked_below_term, ..TermRevocation::default() });
        with_status(observed, |status| status.postgres_status = PostgresStatus::Primary.into())
    };
    for (other, expected) in [
        (says("c", "a", 3, 1), Some("b")),
        (says("c", "a", 5, 0), None),
        (promoted("c", 5), Some("c")),
        (promoted("c", 4), None),
    ] {
        assert_eq!(half_promoted(&[promoted("b", 4), other]).map(ObservedPooler::id), expected.map(id));
    }
}

#[test]
fn a_standby_that_streams_from_another_standby_acknowledges_nothing() {
    let following = |name: &str, source: &str| {
        let mut pooler = says(name, "a", 2, 0);
        let status = pooler.answer.as_mut().unwrap().status.as_mut().unwrap();
        let source = PrimaryConnInfo { host: record(source, PoolerType::Replica).hostname.clone() };
        status.replication_status.as_mut().unwrap().primary_conn_info = Some(source);
        pooler
    };
    for (source, is_astray, serves) in [("a", false, True), ("b", true, Unknown)] {
        let roles = roles(&[says("a", "a", 2, 0), following("c", source)], [], AtLeast2);
        let member = &roles.members["pod-c"];
        assert_eq!(
            (member.is_astray, member.streaming, roles.serving_writes),
            (is_astray, !is_astray, serves)
        );
    }
}

#[test]
fn a_standby_that_waits_for_another_instance_is_astray() {
    let host = |name| record(name, PoolerType::Replica).hostname.clone();
    for (source, expected) in [(host("a"), false), (host("c"), true), (String::new(), false)] {
        let seen = roles(&but(recruited(says("b", "a", 3, 1), 3, &source)), [], AtLeast2);
        assert_eq!(seen.members["pod-b"].is_astray, expected, "{source}");
    }
}

#[test]
fn a_primary_is_lost_if_it_accepts_no_connection_and_no_election_has_begun() {
    let silent = |name| ObservedPooler::new(record(name, PoolerType::Primary), None);
    let mut recruited = says("b", "a", 2, 0);
    let consensus = recruited.answer.as_mut().unwrap().consensus_status.as_mut().unwrap();
    consensus.term_revocation = Some(TermRevocation { revoked_below_term: 3, ..Default::default() });
    for (what, poolers, expected) in [
        (
            "unreachable",
            [ObservedPooler { is_unreachable: true, ..silent("a") }, says("b", "a", 2, 0)],
            Some(("pod-a".to_owned(), 2)),
        ),
        ("busy", [silent("a"), says("b", "a", 2, 0)], None),
        ("replaced", [ObservedPooler { is_unreachable: true, ..silent("a") }, says("b", "b", 3, 0)], None),
        ("being replaced", [ObservedPooler { is_unreachable: true, ..silent("a") }, recruited], None),
    ] {
        assert_eq!(roles(&poolers, [], AtLeast2).lost_primary, expected, "{what}");
    }
}
