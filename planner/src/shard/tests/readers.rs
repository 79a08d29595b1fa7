//! Tests of shards with readers.

use super::depose::{all_stranded, full};
use super::*;
use crate::roles::PoolerId;

/// The voters `a-0` and `a-1`, and the readers `b-0` and `b-1`.
fn with_readers() -> ShardState {
    let mut shard = shard_of(&[("a", 2), ("b", 2)]);
    shard.pools[1].is_read_only = true;
    for pod in ["b-0", "b-1"] {
        (shard.member(pod).is_reader, shard.member(pod).in_cohort) = (true, false);
    }
    shard
}

#[test]
fn readers_are_told_about_the_primary_in_turns() {
    let mut passes = Passes::new(with_readers(), |shard| {
        (shard.member("b-0").is_astray, shard.member("b-1").is_astray) = (true, true);
    });
    assert_eq!(passes.during(0..7), "0: tell b-0, 1: tell b-1, 5: tell b-0, 6: tell b-1");
    passes.shard.unlead();
    assert_eq!(passes.during(7..30), "");
}

#[test]
fn readers_are_no_copies_and_take_no_backups() {
    let cases: [(Change, &str); 4] = [
        (|shard| shard.pools[0].desired = 1, "AwaitingQuorum"),
        (|shard| shard.named("b-0").outdated = Some(Outdated::Template), "evict b-0"),
        (|shard| shard.pools[1].desired = 0, "b to 1"),
        (|shard| shard.ask("backup", Duration::ZERO), "backup from a-0"),
    ];
    for (change, expected) in cases {
        assert_eq!(outcome(with_readers(), change), expected);
    }
    assert_eq!(with_readers().roles.joined(), Some(2));
}

#[test]
fn a_voter_that_became_a_reader_leaves_the_cohort_before_the_next_step() {
    let mut passes = Passes::new(with_readers(), |shard| {
        shard.roles.former.push(PoolerId::default());
        shard.named("b-1").outdated = Some(Outdated::Template);
    });
    let decision = passes.at(0);
    assert_eq!((decision.action, decision.departures), (None, vec![Departure::Former(PoolerId::default())]));
}

#[test]
fn a_voter_becomes_a_reader_only_while_the_shard_can_do_without_its_vote() {
    let converting = || {
        let mut shard = shard_of(&[("a", 2), ("b", 2)]);
        shard.pools[1].is_read_only = true;
        shard.lead("a-0");
        shard.named("b-0").outdated = Some(Outdated::Template);
        shard
    };
    let crashed = |change: Change| {
        outcome(converting(), |shard| {
            shard.crash("b-0");
            change(shard);
        })
    };
    assert_eq!(crashed(|_| {}), "delete b-0");
    assert_eq!(crashed(ShardState::unlead), "AwaitingTopology");
    let unseen: Change =
        |shard| shard.roles = Roles { unseen: vec!["topology".to_owned()], ..Roles::default() };
    assert_eq!(crashed(unseen), "AwaitingTopology");
    assert_eq!(
        crashed(|shard| ["a-1", "b-1"].into_iter().for_each(|pod| shard.detach(pod))),
        "AwaitingQuorum"
    );

    let mut forced = Passes::new(converting(), |shard| {
        shard.unlead();
        shard.forced_at = Some(shard.time);
    });
    forced.at(0);
    assert_eq!(summary(&forced.at(300)), "AwaitingTopology");
    forced.shard.named("a-0").outdated = Some(Outdated::Template);
    assert_eq!(summary(&forced.at(301)), "evict a-0");
}

#[test]
fn a_repair_takes_a_vote_only_if_the_others_can_do_without_it() {
    fn deadlock(shard: &mut ShardState) {
        shard.crash("a-0");
        shard.member("a-0").is_locked_up = true;
    }
    fn no_primary(shard: &mut ShardState) {
        shard.stop("a-1");
        shard.stop("b-0");
        (shard.roles.primary, shard.roles.serving_writes) = (None, Truth::False);
    }
    let cases: [(&[Change], &str); 9] = [
        (&[|shard| shard.stop("a-0")], "60: restart a-0"),
        (&[no_primary], "60: restart b-0"),
        (&[full], "30: depose a-1"),
        (&[all_stranded], "60: depose a-1"),
        (&[full, |shard| shard.member("b-0").in_cohort = false], ""),
        (&[full, |shard| shard.roles.former.push(PoolerId::default())], ""),
        (&[deadlock, ShardState::unlead], "20: restart a-0"),
        (&[deadlock, ShardState::unlead, |shard| shard.crash("b-0")], ""),
        (&[full, deadlock], ""),
    ];
    for (index, (changes, expected)) in cases.into_iter().enumerate() {
        let mut passes = Passes::new(shard(), |shard| shard.pools[0].is_read_only = true);
        for change in changes {
            change(&mut passes.shard);
        }
        assert_eq!(passes.during(0..61).split(", ").next(), Some(expected), "{index}");
    }
}

#[test]
fn a_pair_gets_another_voter_before_it_loses_one() {
    let mut shard = with_readers();
    (shard.pools[0].is_read_only, shard.pools[1].is_read_only) = (true, false);
    assert_eq!(may_go(&shard, "a-0", Purpose::Replace), Err(Wait::Copies("a-0".to_owned())));
    assert_eq!(outcome(shard, ShardState::outdate), "evict b-0");
}

#[test]
fn readers_that_wait_for_a_primary_do_not_delay_it() {
    let mut shard = with_readers();
    shard.pools[1].desired = 3;
    assert!(may_go(&shard, "a-0", Purpose::Force).is_err());
    shard.unlead();
    for pod in &mut shard.pods {
        pod.ready_for = Duration::from_hours(1);
    }
    assert_eq!(
        [Purpose::Force, Purpose::Revive].map(|purpose| may_go(&shard, "a-0", purpose)),
        [Ok(()), Ok(())]
    );
}

#[test]
fn a_voter_that_streams_from_another_standby_is_told_even_without_writes() {
    let mut passes = Passes::new(shard(), |shard| {
        (shard.member("a-0").is_astray, shard.member("a-0").streaming) = (true, false);
        shard.unlead();
        shard.roles.promised = shard.roles.term;
    });
    assert_eq!(passes.during(0..7), "0: tell a-0, 5: tell a-0");
    passes.shard.roles.promised = Some(i64::MAX);
    assert_eq!(passes.during(7..15), "", "an election is under way");
}

#[test]
fn a_rollout_waits_until_the_cohort_has_stopped_changing() {
    let mut passes = Passes::new(shard(), |shard| shard.roles.term = Some(1));
    passes.at(0);
    passes.shard.named("a-0").outdated = Some(Outdated::Template);
    for second in 1..=20 {
        passes.shard.roles.subterm += 2;
        assert_eq!(passes.at(second).rollout_wait, Some(Wait::NewCohort));
    }
    assert_eq!(passes.during(21..31), "30: evict a-0");
}

#[test]
fn without_orchestrators_the_operator_brings_a_voter_into_the_cohort() {
    let cases: [(Change, &str); 4] = [
        (|_| {}, "0: admit a-1, 5: admit a-1"),
        (|shard| shard.member("a-1").streaming = false, "0: tell a-1, 5: tell a-1"),
        (|shard| shard.member("a-1").in_cohort = true, ""),
        (|shard| shard.lacks_orchestrators = false, ""),
    ];
    for (change, expected) in cases {
        let mut shard = shard_of(&[("a", 3)]);
        shard.lead("a-0");
        (shard.lacks_orchestrators, shard.member("a-1").in_cohort) = (true, false);
        assert_eq!(Passes::new(shard, change).during(0..7), expected);
    }
}
