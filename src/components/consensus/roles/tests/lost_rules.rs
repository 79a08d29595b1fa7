//! Tests the rule with which lost tables are created again.

use super::*;

/// A pooler of the term 3, which `a` has won, that remembers the rule of this leader and term.
fn remembers(name: &str, leader: &str, term: i64) -> ObservedPooler {
    let status = recruited(says(name, "a", 3, 1), 3, &record("a", PoolerType::Primary).hostname);
    let mut observed = with_status(status, |status| {
        "streaming".clone_into(&mut status.replication_status.as_mut().unwrap().wal_receiver_status);
    });
    let position = says(name, leader, term, 1).answer.unwrap().consensus_status.unwrap().current_position;
    observed.answer.as_mut().unwrap().consensus_status.as_mut().unwrap().current_position = position;
    observed
}

#[test]
fn only_the_primary_that_all_follow_gets_a_new_rule() {
    let all = |leader: &str, term| COHORT.map(|name| remembers(name, leader, term)).to_vec();
    let with = |mut poolers: Vec<ObservedPooler>, last| {
        poolers[2] = last;
        poolers
    };
    let away = || silent("c", PoolerType::Replica);
    for (what, poolers, expected) in [
        ("the remembered one", with(all("a", 3), away()), Some((3, 1))),
        ("after restarts", all("a", 3).into_iter().map(without_rule).collect(), Some((3, 1))),
        ("after a foreign dump", all("x", 9), Some((9, 2))),
        ("the same without a voter", with(all("x", 9), away()), None),
        ("beside a second primary", with(all("a", 3), says("c", "c", 2, 0)), None),
        ("in an election", with(all("a", 3), recruited(says("c", "a", 3, 1), 4, "")), None),
        ("without a primary", all("a", 3).split_off(1), None),
    ] {
        let rule = lost_rule(&poolers, 3).ok().map(|(_, rule)| rule);
        let number = rule.as_ref().and_then(|rule| rule.rule_number);
        assert_eq!(number.map(|it| (it.coordinator_term, it.leader_subterm)), expected, "{what}");
        assert!(
            rule.is_none_or(|rule| rule.leader_id == Some(id("a")) && rule.cohort_members.len() == 3),
            "{what}"
        );
    }
}
