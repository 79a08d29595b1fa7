use super::*;

/// The instance `b-0` waits for a node that is gone with its volume.
fn with_lost_volume(change: Change) -> Passes {
    let mut passes = Passes::new(shard(), |shard| {
        shard.crash("b-0");
        shard.roles.unseen = vec![Roles::unseen_pooler("b-0")];
        shard.backups.restorable = Some(Ok(()));
        change(shard);
    });
    passes.shard.lost_volumes.insert("b-0".to_owned());
    passes
}

#[test]
fn a_lost_volume_is_replaced_only_while_the_others_have_all_data() {
    let cases: [(Change, &str); 10] = [
        (|_| {}, "0: recreate b-0"),
        // A lost volume never reaches its new size.
        (|shard| shard.growth = Some(Growth::default()), "0: recreate b-0"),
        (|shard| shard.unlead(), ""),
        (|shard| shard.detach("a-0"), ""),
        (|shard| shard.backups.restorable = None, ""),
        (|shard| shard.backups.restorable = Some(Err(String::new())), ""),
        (|shard| shard.backups.is_urgent = true, ""),
        (|shard| shard.password = Password::Missing, ""),
        (|shard| shard.is_paused = true, ""),
        (|shard| shard.named("b-0").running = true, ""),
    ];
    for (index, (change, expected)) in cases.into_iter().enumerate() {
        let mut passes = with_lost_volume(change);
        assert_eq!(passes.during(0..3), expected, "{index}");
        assert!(passes.memory.needs_backup(passes.shard.now), "{index}");
    }
}

#[test]
fn a_standby_moves_only_if_no_write_waits_for_it() {
    let cases: [(&str, Change, &str); 8] = [
        ("a-0", |_| {}, "0: evict a-0"),
        ("a-1", |_| {}, ""),
        ("a-0", |shard| shard.detach("b-0"), ""),
        ("a-0", |shard| shard.named("b-0").ready_for = Duration::ZERO, ""),
        ("a-0", |shard| shard.is_paused = true, ""),
        ("a-0", |shard| shard.backups.task = Some(BackupTask::Take("b-0".to_owned())), ""),
        ("a-0", |shard| *shard = shard_of(&[("a", 2)]), ""),
        ("a-0", |shard| shard.password = Password::Pending, ""),
    ];
    for (index, (pod, change, expected)) in cases.into_iter().enumerate() {
        for is_window_closed in [false, true] {
            let mut passes = Passes::new(shard(), change);
            (passes.shard.misplaced, passes.shard.is_window_closed) =
                (Some(pod.to_owned()), is_window_closed);
            assert_eq!(passes.during(0..3), if is_window_closed { "" } else { expected }, "{index}");
        }
    }
}

#[test]
fn a_pod_on_a_dead_node_blocks_no_repair_of_another() {
    let without_writes: Change = |shard| {
        shard.stop("a-0");
        shard.unlead();
    };
    let cases: [(i32, Change, &str); 3] = [
        (2, without_writes, "60: restart a-0"),
        (3, |shard| shard.stop("a-0"), "60: restart a-0"),
        (3, |shard| shard.detach("a-0"), "60: rewind a-0"),
    ];
    for (size, change, expected) in cases {
        // The pod either does not terminate, or gets no node.
        for (is_overdue, terminating) in [(true, true), (true, false), (false, true)] {
            let mut passes = Passes::new(shard_of(&[("a", size), ("b", 1)]), change);
            passes.shard.crash("b-0");
            passes.shard.member("b-0").has_taken_part = false;
            passes.shard.roles.unseen = vec![Roles::unseen_pooler("b-0")];
            let pod = passes.shard.named("b-0");
            (pod.is_overdue, pod.terminating) = (is_overdue, terminating);
            assert_eq!(passes.during(0..61), if is_overdue { expected } else { "" }, "{size} {terminating}");
        }
    }
}

#[test]
fn a_drain_waits_for_as_long_as_a_voter_catches_up() {
    let mut passes = Passes::new(shard(), |_| {});
    let steps: [(Change, bool); 7] = [
        (|_| {}, false),
        // A standby that has been a copy all along stays one while its replay lags.
        (|shard| shard.member("a-0").is_behind = true, false),
        (|shard| shard.detach("a-0"), true),
        (|_| {}, true),
        (|shard| shard.member("a-0").streaming = true, true),
        (|shard| shard.member("a-0").is_behind = false, false),
        (|shard| shard.member("a-0").is_behind = true, false),
    ];
    for (hour, (change, expected)) in (0..).zip(steps) {
        change(&mut passes.shard);
        passes.at(hour * 3600);
        assert_eq!(passes.shard.awaits_voter(), expected, "{hour}");
    }
    // A drain may evict the operator too.
    passes.memory = ShardMemory::default();
    passes.at(0);
    assert!(passes.shard.awaits_voter());
}

#[test]
fn a_rollout_begins_with_a_standby_that_keeps_the_budget_closed() {
    let lags = |shard: &mut ShardState| {
        shard.outdate();
        shard.member("b-0").is_behind = true;
    };
    assert_eq!(outcome(shard(), lags), "evict b-0");
}
