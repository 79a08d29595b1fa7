//! Tests the removal of instances.

use super::*;

/// A shard with a single pool that shrinks from five instances to three.
fn five() -> ShardState {
    let mut shard = shard_of(&[("a", 5)]);
    shard.pools[0].desired = 3;
    shard
}

fn orphan(shard: &mut ShardState) {
    (shard.pools[0].desired, shard.pools[0].current, shard.pools[0].leftover) = (0, None, true);
}

/// An instance has died, and has left the cohort.
fn bury(shard: &mut ShardState, pod: &str) {
    shard.crash(pod);
    shard.member(pod).in_cohort = false;
}

fn check(shard: &ShardState, cases: &[(Change, &str)]) {
    for (index, (change, expected)) in cases.iter().enumerate() {
        assert_eq!(outcome(shard.clone(), change), *expected, "{index}");
    }
}

#[test]
fn a_pool_shrinks_one_by_one_and_keeps_its_primary() {
    let mut shard = shard();
    shard.pools[0].desired = 0;
    assert_eq!(outcome(shard.clone(), |_| {}), "hand over to b-0");
    shard.lead("b-0");
    assert_eq!(outcome(shard.clone(), |_| {}), "a to 1");
    shard.pools[0].current = Some(1);
    check(&shard, &[(|_| {}, "ScalingDown"), (|shard| shard.forget("a-1"), "AwaitingQuorum")]);
}

#[test]
fn replicas_are_kept_until_they_may_be_removed() {
    let replicas = |mut shard: ShardState| decide(&mut shard, &mut ShardMemory::default()).replicas;
    let mut shard = shard();
    (shard.pools[0].desired, shard.pools[1].desired) = (1, 3);
    assert_eq!(replicas(shard), [("a".to_owned(), 2), ("b".to_owned(), 3)].into());
    assert_eq!(replicas(five())["a"], 4);
    assert_eq!(replicas(ShardState { rewinding: Some("a-0".to_owned()), ..five() })["a"], 5);
}

#[test]
fn a_removal_is_taken_back_only_after_its_pod_has_begun_to_end() {
    for outcome in [Outcome::Done, Outcome::Failed] {
        let mut passes = Passes { outcome, ..Passes::new(five(), |_| {}) };
        assert_eq!(passes.during(0..1), "0: a to 4");
        (passes.shard.pools[0].current, passes.shard.pools[0].desired) = (Some(4), 5);
        assert_eq!(passes.at(1).replicas["a"], 4);
        passes.shard.named("a-4").terminating = true;
        assert_eq!(passes.at(2).replicas["a"], 5);
    }
    // A scale-down by somebody else is reverted at once.
    let mut drifted = Passes::new(shard(), |shard| shard.pools[0].current = Some(1));
    assert_eq!(drifted.at(0).replicas["a"], 2);
}

/// The new StatefulSet must have as many replicas as there are pods. Otherwise it would delete some of them at
/// once.
#[test]
fn a_recreated_statefulset_has_a_replica_for_every_existing_pod() {
    let cases: [(Change, i32); 7] = [
        (|_| {}, 5),
        (ShardState::unlead, 5),
        (|shard| shard.named("a-4").terminating = true, 5),
        (|shard| shard.crash("a-4"), 5),
        (|shard| shard.pods.truncate(4), 4),
        (|shard| shard.pods.truncate(2), 3),
        (|shard| shard.pods.clear(), 3),
    ];
    for (index, (change, expected)) in cases.into_iter().enumerate() {
        let mut shard = five();
        shard.pools[0].current = None;
        assert!(shard.has_work());
        change(&mut shard);
        let decision = decide(&mut shard, &mut ShardMemory::default());
        assert_eq!((decision.action, decision.replicas["a"]), (None, expected), "{index}");
    }
    // The pods of other pools are not replaced in the meantime.
    let others = |shard: &mut ShardState| {
        shard.pools[0].current = None;
        shard.named("b-0").outdated = Some(Outdated::Template);
    };
    assert_eq!(outcome(shard(), others), "RollingOut");
}

#[test]
fn orphaned_pods_are_removed_one_by_one() {
    let mut shard = shard_of(&[("a", 2), ("b", 2)]);
    orphan(&mut shard);
    let former_primary = |shard: &mut ShardState| {
        shard.lead("a-0");
        bury(shard, "a-1");
    };
    check(
        &shard,
        &[
            (|_| {}, "evict a-0"),
            (|shard| shard.named("a-1").terminating = true, "RollingOut"),
            // A lower ordinal may be missing, because no StatefulSet would recreate it.
            (|shard| shard.forget("a-0"), "hand over to b-0"),
            (|shard| bury(shard, "a-0"), "delete a-0"),
            (former_primary, "delete a-1"),
            (ShardState::unlead, "AwaitingTopology"),
        ],
    );
    assert_eq!(shard.expected(), 4);
    shard.forget("a-0");
    assert_eq!(shard.expected(), 3);
}

/// During an outage, a pool does not shrink below a quorum.
#[test]
fn no_instance_is_removed_without_a_quorum_of_others() {
    let mut out = five();
    for pod in out.pod_names() {
        out.crash(&pod);
    }
    out.roles = Roles::default();
    check(
        &out,
        &[
            (|_| {}, "AwaitingQuorum"),
            (|shard| shard.pods.truncate(4), "AwaitingQuorum"),
            // Replacing a broken pod needs no quorum.
            (ShardState::outdate, "delete a-0"),
        ],
    );
    let mut two = five();
    for pod in ["a-2", "a-3", "a-4"] {
        bury(&mut two, pod);
    }
    check(&two, &[(|_| {}, "a to 4"), (|shard| bury(shard, "a-0"), "AwaitingQuorum")]);
}

#[test]
fn an_instance_that_is_being_removed_does_not_count_as_a_copy() {
    let mut shard = shard_of(&[("a", 2), ("b", 1), ("c", 1)]);
    shard.pools[2].desired = 0;
    for pod in ["a-0", "c-0"] {
        bury(&mut shard, pod);
    }
    let released = |shard: &mut ShardState| (shard.pools[1].desired, shard.pools[1].current) = (0, Some(0));
    check(&shard, &[(|_| {}, "c to 0"), (released, "AwaitingQuorum")]);
}

/// If dead instances stayed in the cohort, an election would wait for them, although they never answer.
#[test]
fn a_dead_instance_leaves_the_cohort_before_it_is_removed() {
    let mut shard = five();
    shard.crash("a-4");
    // Orchestrators would add a running instance to the cohort again, so it is removed only if all others are healthy.
    let runs = |shard: &mut ShardState| {
        (shard.named("a-4").running, shard.named("a-4").serving) = (true, true);
        shard.detach("a-4");
    };
    check(&shard, &[(runs, "a to 4")]);
    shard.crash("a-3");
    check(
        &shard,
        &[
            (|_| {}, "a-4 leaves the cohort"),
            (|shard| shard.pods.truncate(4), "a-4 leaves the cohort"),
            (|shard| shard.member("a-4").in_cohort = false, "a to 4"),
            (runs, "RollingOut"),
        ],
    );
}

/// The removal must not wait until the instance is ready, because it never is. Orchestrators cannot add it to the
/// cohort again.
#[test]
fn an_instance_whose_postgresql_cannot_start_is_removed() {
    let mut stopped = five();
    stopped.stop("a-4");
    let orphaned = |shard: &mut ShardState| {
        orphan(shard);
        shard.member("a-4").in_cohort = false;
    };
    check(
        &stopped,
        &[
            (|_| {}, "a-4 leaves the cohort"),
            (|shard| shard.detach("a-4"), "a-4 leaves the cohort"),
            (|shard| shard.member("a-4").in_cohort = false, "a to 4"),
            (|shard| shard.member("a-4").stopped = false, "RollingOut"),
            (|shard| shard.named("a-4").terminating = true, "RollingOut"),
            (ShardState::unlead, "AwaitingQuorum"),
            (|shard| ["a-0", "a-2", "a-3"].into_iter().for_each(|pod| shard.stop(pod)), "AwaitingQuorum"),
            (orphaned, "delete a-4"),
            // A primary may be the only one with the newest commits.
            (|shard| shard.lead("a-4"), "RollingOut"),
        ],
    );
    // An orchestrator may be rewinding an instance that stays.
    let stays = |shard: &mut ShardState| {
        shard.outdate();
        shard.stop("b-0");
    };
    assert_eq!(outcome(shard(), stays), "RollingOut");
}

#[test]
fn no_pod_is_disrupted_until_a_removed_one_has_left_the_cohort() {
    let mut shard = shard();
    shard.outdate();
    shard.roles.members.insert("a-9".to_owned(), PoolerState { in_cohort: true, ..PoolerState::default() });
    check(
        &shard,
        &[
            (|_| {}, "ScalingDown"),
            (|shard| shard.forget("a-9"), "evict a-0"),
            // Pods that serve nothing are replaced at once.
            (|shard| shard.crash("b-0"), "delete b-0"),
        ],
    );
}

/// A pod on a lost node terminates until a person intervenes.
#[test]
fn a_pooler_departs_once_its_pod_is_gone_or_has_ended() {
    let (gone, ended) = (Departure::Gone("a-4".to_owned()), Departure::Ended("a-4".to_owned()));
    let removed = |shard: &mut ShardState| {
        shard.pods.truncate(4);
        shard.pools[0].current = Some(4);
    };
    let unled = |shard: &mut ShardState| shard.unlead();
    let cases: [(Change, Option<&Departure>); 8] = [
        (|_| {}, Some(&ended)),
        (|shard| shard.pools[0].current = Some(4), Some(&ended)),
        (|shard| shard.pools[0].desired = 5, None),
        (|shard| shard.named("a-4").terminating = false, None),
        (|shard| shard.detach("a-4"), None),
        (|shard| shard.member("a-4").in_cohort = false, None),
        (removed, Some(&gone)),
        (unled, None),
    ];
    for (index, (change, expected)) in cases.into_iter().enumerate() {
        let mut shard = five();
        for pod in ["a-0", "a-4"] {
            shard.crash(pod);
            shard.named(pod).terminating = true;
        }
        change(&mut shard);
        let departures = decide(&mut shard, &mut ShardMemory::default()).departures;
        assert_eq!(departures, Vec::from_iter(expected.cloned()), "{index}");
    }
}

#[test]
fn only_pods_that_serve_and_stay_are_registered_again() {
    let cases: [(&str, Change, &[&str]); 7] = [
        ("its record is lost", |_| {}, &["a-0"]),
        ("another pooler is silent", |shard| shard.roles.unseen.push(Roles::unseen_pooler("b-0")), &["a-0"]),
        ("a topology is silent", |shard| shard.roles.unseen.push("cell a".to_owned()), &[]),
        ("it starts", |shard| shard.named("a-0").serving = false, &[]),
        ("it ends", |shard| shard.named("a-0").terminating = true, &[]),
        ("it is in another root", |shard| shard.named("a-0").is_left_behind = true, &[]),
        ("the shard is paused", |shard| shard.is_paused = true, &[]),
    ];
    for (what, change, expected) in cases {
        let mut passes = Passes::new(shard(), |shard| {
            shard.roles.members.remove("a-0");
            change(shard);
        });
        assert_eq!(passes.at(0).unregistered, expected, "{what}");
    }
}

#[test]
fn a_blank_shard_is_initialized_only_if_no_voter_may_know_better() {
    let cases: [(Change, bool); 5] = [
        (|_| (), true),
        (|shard| drop(shard.roles.members.remove("a-0")), true),
        (|shard| shard.roles.members.get_mut("a-0").unwrap().role = None, false),
        (|shard| shard.roles.unseen.push("cell a".to_owned()), false),
        (|shard| shard.roles.is_blank = false, false),
    ];
    for (number, (change, expected)) in cases.into_iter().enumerate() {
        let mut shard = shard();
        shard.roles.is_blank = true;
        change(&mut shard);
        assert_eq!(shard.awaits_initialization(), expected, "{number}");
    }
}

#[test]
fn a_voter_that_has_returned_counts_once_the_cohort_is_steady() {
    let mut new_shard =
        Passes::new(shard(), |shard| shard.pods.iter_mut().for_each(|pod| pod.ready_for = Duration::ZERO));
    new_shard.at(0);
    assert!(!new_shard.shard.is_rejoining);

    for (last_removal, counts_after) in [(0, 7), (2, 9), (30, 37), (60, 45)] {
        let mut passes = Passes::new(shard(), |shard| {
            shard.roles.term = Some(1);
            shard.pods.iter_mut().for_each(|pod| pod.ready_for = Duration::from_hours(1));
        });
        for second in 0..50 {
            passes.shard.named("a-0").ready_for = Duration::from_secs(second);
            // Each pass sees the pod in the cohort, although it was removed in between.
            passes.shard.roles.subterm += if (1..=last_removal).contains(&second) { 2 } else { 0 };
            passes.at(second);
            let waits = second < counts_after;
            assert_eq!((passes.shard.is_rejoining, passes.shard.awaits_voter()), (waits, waits), "{second}");
        }
    }
}

#[test]
fn a_drain_waits_until_a_new_pod_is_in_the_cohort() {
    let new = |shard: &mut ShardState| shard.named("a-0").ready_for = Duration::from_secs(2);
    let outside = |shard: &mut ShardState| shard.member("a-0").in_cohort = false;
    let reader = |shard: &mut ShardState| shard.member("a-0").is_reader = true;
    let gone = |shard: &mut ShardState| shard.pods.retain(|pod| pod.name != "a-0");
    let unled = |shard: &mut ShardState| shard.roles.primary = None;
    let unknown = |shard: &mut ShardState| {
        shard.roles = Roles { unseen: vec!["topology".to_owned()], ..Roles::default() }
    };
    let cases: [(&[Change], bool); 12] = [
        (&[], false),
        (&[gone], true),
        (&[new, outside], true),
        (&[new], false),
        (&[outside], true),
        (&[gone, reader], false),
        (&[gone, unled], true),
        (&[new, unled], true),
        (&[outside, unled], true),
        (&[outside, reader], false),
        (&[unknown], false),
        (&[new, unknown], true),
    ];
    for (index, (changes, expected)) in cases.into_iter().enumerate() {
        let mut shard = shard();
        for change in changes {
            change(&mut shard);
        }
        assert_eq!(shard.awaits_voter(), expected, "{index}");
    }
}
