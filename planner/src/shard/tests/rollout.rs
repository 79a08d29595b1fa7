//! Tests the replacement of pods.

use super::*;
use crate::shard::safety::QUIET;
use crate::times::FRESH;

const JUST: Duration = Duration::from_millis(1);

fn outdated() -> ShardState {
    let mut shard = shard();
    shard.outdate();
    shard
}

#[test]
fn an_up_to_date_shard_needs_no_step() {
    assert_eq!(outcome(shard(), |_| {}), "nothing");
    assert_eq!(outcome(shard(), |shard| shard.named("a-0").ready = false), "nothing");
    assert_eq!(outcome(shard(), |shard| shard.pools[0].desired = 3), "nothing");
}

#[test]
fn detached_instances_are_replaced_first_and_the_primary_last() {
    assert_eq!(outcome(outdated(), |_| {}), "evict a-0");
    let two_done =
        |shard: &mut ShardState| (shard.named("a-0").outdated, shard.named("b-0").outdated) = (None, None);
    assert_eq!(outcome(outdated(), two_done), "hand over to a-0");
    assert_eq!(outcome(outdated(), |shard| shard.detach("b-0")), "evict b-0");
    assert_eq!(outcome(outdated(), |shard| drop(shard.roles.members.remove("b-0"))), "evict b-0");
    let locked_out = |shard: &mut ShardState| {
        *shard.member("b-0") = PoolerState { locked_out: true, ..Default::default() }
    };
    assert_eq!(outcome(outdated(), locked_out), "evict b-0");
    assert_eq!(
        outcome(outdated(), |shard| shard.member("b-0").role = None),
        "RollingOut",
        "it does not answer"
    );
}

#[test]
fn the_primary_of_an_imported_shard_stays() {
    let imported = || ShardState { importer: Some("copy".to_owned()), ..outdated() };
    assert_eq!(outcome(imported(), |_| {}), "evict a-0");
    let two_done =
        |shard: &mut ShardState| (shard.named("a-0").outdated, shard.named("b-0").outdated) = (None, None);
    assert_eq!(outcome(imported(), two_done), "AwaitingImport");
}

#[test]
fn pods_that_do_not_serve_are_replaced_first() {
    for serving_writes in [Truth::True, Truth::Unknown] {
        let change = |shard: &mut ShardState| {
            shard.roles.serving_writes = serving_writes;
            shard.crash("b-0");
            shard.named("a-0").ready = false;
        };
        assert_eq!(outcome(outdated(), change), "delete b-0");
    }
}

#[test]
fn an_unreachable_instance_may_still_be_the_primary() {
    let cut_off = |shard: &mut ShardState| {
        shard.roles = Roles::default();
        (shard.named("a-1").ready, shard.named("a-1").serving) = (false, false);
    };
    assert_eq!(outcome(outdated(), cut_off), "RollingOut");
}

#[test]
fn a_step_waits_for_the_previous_one() {
    let cases: [(Change, &str); 9] = [
        (|_| {}, "evict b-0"),
        (|shard| shard.named("a-0").terminating = true, "RollingOut"),
        (|shard| shard.named("a-0").ready = false, "RollingOut"),
        (|shard| shard.detach("a-0"), "RollingOut"),
        (|shard| shard.named("a-0").ready_for = FRESH.saturating_sub(JUST), "RollingOut"),
        (|shard| shard.named("a-0").ready_for = FRESH, "evict b-0"),
        (|shard| shard.forget("a-0"), "RollingOut"),
        (ShardState::unlead, "AwaitingTopology"),
        (|shard| shard.durability = DurabilityPolicy::MultiCellAtLeast2, "AwaitingQuorum"),
    ];
    for (index, (change, expected)) in cases.into_iter().enumerate() {
        let mut shard = outdated();
        shard.named("a-0").outdated = None;
        assert_eq!(outcome(shard, change), expected, "{index}");
    }
    // A pair has no spare copy, so its writes wait until the standby is back.
    assert_eq!(outcome(shard_of(&[("a", 2)]), ShardState::outdate), "evict a-0");
}

#[test]
fn an_eviction_counts_before_the_cache_shows_it() {
    let (shard, mut memory) = (outdated(), ShardMemory::default());
    let action = decide(&mut shard.clone(), &mut memory).action.unwrap();
    memory.note(&action, Outcome::Done, shard.now);
    let next = decide(&mut shard.clone(), &mut memory);
    assert_eq!((next.action, next.rollout_wait), (None, Some(Wait::Terminating("a-0".to_owned()))));
}

/// A failing exporter must not cause the pods that serve to be deleted together.
#[test]
fn a_failing_exporter_does_not_disrupt_the_primary() {
    let cases: [(Change, &str); 7] = [
        (|_| {}, "evict a-0"),
        (|shard| shard.named("a-0").terminating = true, "RollingOut"),
        (ShardState::unlead, "AwaitingTopology"),
        // The new pod fails as well, so the next one is not replaced.
        (|shard| shard.named("a-0").outdated = None, "RollingOut"),
        (|shard| (shard.named("a-0").outdated, shard.named("a-0").ready) = (None, true), "evict b-0"),
        // An instance that just answered as a primary or standby is not idle, whatever state Kubernetes reports.
        (
            |shard| shard.pods.iter_mut().for_each(|pod| (pod.serving, pod.running) = (false, false)),
            "RollingOut",
        ),
        (
            |shard| {
                shard.unlead();
                shard.pods.iter_mut().for_each(|pod| (pod.serving, pod.running) = (false, false));
            },
            "RollingOut",
        ),
    ];
    for (index, (change, expected)) in cases.into_iter().enumerate() {
        let mut shard = outdated();
        shard.pods.iter_mut().for_each(|pod| pod.ready = false);
        assert_eq!(outcome(shard, change), expected, "{index}");
    }
}

/// The decision about an outdated shard that has had no primary for some seconds.
fn without_primary(seconds: u64, forced_ago: Option<i64>, change: impl FnOnce(&mut ShardState)) -> Decision {
    let mut passes = Passes::new(outdated(), |shard| {
        shard.lead("a-0");
        shard.unlead();
        shard.forced_at = forced_ago.map(|ago| Timestamp::from_second(shard.time.as_second() - ago).unwrap());
    });
    passes.at(0);
    change(&mut passes.shard);
    passes.at(seconds)
}

#[test]
fn a_forced_rollout_needs_a_minimum_wait_and_expires() {
    for (waited, forced_ago, expected, has_hint) in [
        (299, None, "AwaitingTopology", false),
        (299, Some(0), "AwaitingTopology", false),
        (300, None, "AwaitingTopology", true),
        (300, Some(0), "evict a-1", true),
        (9000, Some(3599), "evict a-1", true),
        // Values for an earlier rollout, and for a later one.
        (9000, Some(3600), "AwaitingTopology", true),
        (9000, Some(-1), "AwaitingTopology", true),
    ] {
        let decision = without_primary(waited, forced_ago, |_| {});
        assert_eq!(summary(&decision), expected, "{waited} {forced_ago:?}");
        assert_eq!(decision.rollout_wait.unwrap().to_string().contains("spec.forceRolloutAt"), has_hint);
    }
}

#[test]
fn a_forced_rollout_replaces_one_pod_at_a_time_and_removes_none() {
    let forced = |change: &dyn Fn(&mut ShardState)| summary(&without_primary(300, Some(0), change));
    for pod in 0..3 {
        assert_eq!(forced(&|shard| shard.pods[pod].terminating = true), "RollingOut");
        assert_eq!(
            forced(&|shard| (shard.pods[pod].ready, shard.pods[pod].serving) = (false, false)),
            "RollingOut"
        );
        assert_eq!(forced(&|shard| shard.pods[pod].ready_for = QUIET.saturating_sub(JUST)), "RollingOut");
    }
    let shrink = |shard: &mut ShardState| {
        shard.pools[0].desired = 1;
        shard.pods.iter_mut().for_each(|pod| pod.outdated = None);
    };
    assert_eq!(forced(&shrink), "AwaitingQuorum");
    // Without a primary, the cohort could not be changed.
    let gone = |shard: &mut ShardState| {
        shard.roles.members.insert("a-9".to_owned(), PoolerState { in_cohort: true, ..Default::default() });
    };
    assert_eq!(forced(&gone), "evict a-1");
    // As soon as there is a primary, the rollout continues normally.
    let led = |shard: &mut ShardState| {
        shard.lead("a-0");
        shard.member("a-1").role = None;
    };
    assert_eq!(forced(&led), "RollingOut");
}

#[test]
fn the_time_without_a_primary_starts_when_it_is_lost() {
    let mut passes = Passes::new(shard(), |_| {});
    for (second, serving_writes, expected) in
        [(5, Truth::Unknown, 0), (12, Truth::False, 7), (13, Truth::True, 0), (20, Truth::Unknown, 0)]
    {
        passes.shard.roles.serving_writes = serving_writes;
        assert_eq!(passes.at(second).without_primary.as_secs(), expected);
    }
}

#[test]
fn instances_move_to_their_own_root_at_once() {
    let cases: [(Change, &str); 6] = [
        (|_| {}, "move 3"),
        (|shard| shard.named("a-0").terminating = true, "move 2"),
        (|shard| shard.new_root = NewRoot::NoOrchestrator, "SeparatingDatabases"),
        (|shard| shard.new_root = NewRoot::OldTemplates, "SeparatingDatabases"),
        (|shard| shard.password = Password::Missing, "SeparatingDatabases"),
        (|shard| shard.is_paused = true, "SeparatingDatabases"),
    ];
    for (index, (change, expected)) in cases.into_iter().enumerate() {
        let mut shard = ShardState { new_root: NewRoot::Ready, ..outdated() };
        shard.pods.iter_mut().for_each(|pod| pod.is_left_behind = true);
        assert_eq!(outcome(shard, change), expected, "{index}");
    }
}

#[test]
fn a_password_is_changed_only_if_all_pods_can_be_replaced() {
    let cases: [(Change, &str); 10] = [
        (|_| {}, "change the password"),
        (ShardState::outdate, "change the password"),
        (
            |shard| *shard = ShardState { password: Password::New, ..shard_of(&[("a", 2)]) },
            "change the password",
        ),
        // The first pod could be replaced, but not the only one of its cell.
        (|shard| shard.durability = DurabilityPolicy::MultiCellAtLeast2, "AwaitingQuorum"),
        (|shard| shard.backups.task = Some(BackupTask::Take("a-0".to_owned())), "AwaitingBackup"),
        (|shard| shard.crash("b-0"), "RollingOut"),
        (|shard| shard.detach("b-0"), "AwaitingQuorum"),
        (ShardState::unlead, "AwaitingTopology"),
        // This pod was started with the new password.
        (
            |shard| {
                shard.crash("b-0");
                shard.member("b-0").locked_out = true;
            },
            "change the password",
        ),
        (|shard| shard.password = Password::Pending, "nothing"),
    ];
    for (index, (change, expected)) in cases.into_iter().enumerate() {
        assert_eq!(outcome(ShardState { password: Password::New, ..shard() }, change), expected, "{index}");
    }
}
