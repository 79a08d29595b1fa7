//! Tests the repair of `a-0`, which does not follow the primary.

use super::*;

fn lost(change: impl FnOnce(&mut ShardState)) -> Passes {
    Passes::new(shard(), |shard| {
        shard.detach("a-0");
        change(shard);
    })
}

/// The same, where the user allows the deletion of volumes, and a backup exists.
fn recreatable(change: impl FnOnce(&mut ShardState)) -> Passes {
    lost(|shard| {
        (shard.may_recreate, shard.backups.restorable) = (true, Some(Ok(())));
        change(shard);
    })
}

#[test]
fn a_lost_instance_is_rewound_if_all_others_work() {
    assert_eq!(lost(|_| {}).during(0..700), "60: rewind a-0, 360: rewind a-0, 660: rewind a-0");
    let cases: [(&str, Change); 12] = [
        ("nobody serves", ShardState::unlead),
        ("somebody does not answer", |shard| shard.roles.unseen.push("cell c".to_owned())),
        ("a pod is being replaced", |shard| shard.named("b-0").terminating = true),
        ("a pod is being removed", |shard| (shard.pools[1].desired, shard.pools[1].current) = (0, Some(0))),
        ("a volume grows", |shard| shard.growth = Some(Growth::default())),
        ("a rewind runs", |shard| shard.rewinding = Some("b-0".to_owned())),
        ("the backups are foreign", |shard| {
            shard.foreign = Some((crate::Reason::ForeignBackups, String::new()));
        }),
        ("the primary does not run", |shard| shard.member("a-1").stopped = true),
        ("another one does not follow", |shard| shard.detach("b-0")),
        ("it has never taken part, or knows a later term", |shard| {
            shard.member("a-0").has_taken_part = false;
        }),
        ("it is locked out", |shard| shard.member("a-0").locked_out = true),
        ("the shard is paused", |shard| shard.is_paused = true),
    ];
    for (why, change) in cases {
        assert_eq!(recreatable(change).during(0..500), "", "{why}");
    }
    // A new instance that does not count yet causes no delay.
    let with_new = |shard: &mut ShardState| {
        *shard = shard_of(&[("a", 2), ("b", 2)]);
        shard.detach("a-0");
        *shard.member("b-1") = PoolerState::default();
    };
    assert_eq!(lost(with_new).during(0..100), "60: rewind a-0");
}

#[test]
fn a_deadlocked_pooler_is_restarted_although_a_task_waits_for_it() {
    let cases: [(&str, Change, &str); 5] = [
        ("nothing waits", |_| {}, "20: restart a-0"),
        ("a handover waits", |shard| shard.handovers.is_under_way = true, "20: restart a-0"),
        ("its rewind waits", |shard| shard.rewinding = Some("a-0".to_owned()), "20: restart a-0"),
        ("nobody serves", ShardState::unlead, "20: restart a-0"),
        ("another one is rewound", |shard| shard.rewinding = Some("b-0".to_owned()), ""),
    ];
    for (what, change, expected) in cases {
        let mut passes = lost(|shard| {
            *shard.member("a-0") = PoolerState { is_locked_up: true, ..PoolerState::default() };
            shard.roles.unseen.push("pooler a-0".to_owned());
            change(shard);
        });
        assert_eq!(passes.during(0..21), expected, "{what}");
    }
}

#[test]
fn a_standby_that_refuses_queries_is_restarted_if_no_write_waits_for_it() {
    let cases: [(&str, Change, &str); 6] = [
        ("a-0", |_| {}, "0: restart a-0"),
        ("a-1", |_| {}, ""),
        ("a-0", |shard| shard.detach("b-0"), ""),
        ("a-0", |shard| shard.is_paused = true, ""),
        ("a-0", |shard| shard.handovers.is_under_way = true, ""),
        ("a-0", |shard| *shard = shard_of(&[("a", 2)]), ""),
    ];
    for (index, (pod, change, expected)) in cases.into_iter().enumerate() {
        let mut passes = Passes::new(shard(), change);
        passes.shard.refusing = Some(pod.to_owned());
        assert_eq!(passes.during(0..3), expected, "{index}");
    }
}

#[test]
fn a_hung_primary_ends_at_once_only_if_the_others_can_take_over() {
    let cases: [(Change, &str); 4] = [
        (|_| {}, "0: restart a-1"),
        (|shard| shard.handovers.is_under_way = true, "0: restart a-1"),
        (|shard| shard.detach("b-0"), "60: restart a-1"),
        (|shard| shard.is_paused = true, ""),
    ];
    for (index, (change, expected)) in cases.into_iter().enumerate() {
        let mut passes = Passes::new(shard(), change);
        (passes.shard.hung, passes.shard.roles.serving_writes) = (Some("a-1".to_owned()), Truth::False);
        assert_eq!(passes.during(0..61), expected, "{index}");
    }
}

#[test]
fn a_deposed_primary_is_replaced_as_soon_as_it_stays_locked_up() {
    for (locked_for, expected) in [(3, ""), (4, "3: restart a-0")] {
        let mut passes = lost(|shard| {
            *shard.member("a-0") =
                PoolerState { is_locked_up: true, is_deposed: true, ..PoolerState::default() };
        });
        assert_eq!(passes.during(0..locked_for), expected);
        passes.shard.member("a-0").is_locked_up = false;
        assert_eq!(passes.during(locked_for..30), "");
    }
}

#[test]
fn a_pooler_that_rewinds_its_instance_itself_is_not_asked_again() {
    let mut passes = recreatable(|_| {});
    assert_eq!(passes.during(0..61), "60: rewind a-0");
    passes.memory.note_rewind("a-0", false, passes.shard.now);
    assert_eq!(passes.during(61..1000), "");
}

#[test]
fn an_instance_is_lost_after_not_following_without_interruption() {
    let mut passes = lost(|_| {});
    assert_eq!(passes.during(0..60), "");
    passes.shard.member("a-0").streaming = true;
    assert_eq!(passes.during(60..61), "");
    passes.shard.detach("a-0");
    assert_eq!(passes.during(61..100), "");
    // An instance that does not answer is not known to follow.
    let unseen = Roles { unseen: vec!["topology".to_owned()], ..Roles::default() };
    let roles = std::mem::replace(&mut passes.shard.roles, unseen);
    assert_eq!(passes.during(100..120), "");
    passes.shard.roles = roles;
    assert_eq!(passes.during(120..130), "121: rewind a-0");
}

#[test]
fn the_outage_of_its_node_does_not_count_against_an_instance() {
    let mut passes = lost(|shard| shard.roles.unseen.push(Roles::unseen_pooler("a-0")));
    assert_eq!(passes.during(0..100), "");
    passes.shard.roles.unseen.clear();
    assert_eq!(passes.during(100..170), "160: rewind a-0");
}

#[test]
fn an_instance_that_replays_the_archive_is_not_lost() {
    const HOURS: u64 = 6 * 60;
    let at = |passes: &mut Passes, minute: u64, replayed: u64| {
        passes.shard.member("a-0").replayed = format!("0/{replayed:X}");
        summary(&passes.at(60 * minute))
    };
    let mut slow = lost(|_| {});
    for minute in 0..HOURS {
        assert_eq!(at(&mut slow, minute, minute), "nothing", "{minute}");
    }
    assert_eq!(at(&mut slow, HOURS, HOURS), "rewind a-0", "it takes too long");
    let mut stuck = lost(|_| {});
    assert_eq!([at(&mut stuck, 0, 1), at(&mut stuck, 1, 1)], ["nothing", "rewind a-0"]);
    // The time starts after the restore of its volume.
    let mut restored = lost(|shard| shard.member("a-0").has_taken_part = false);
    restored.at(0);
    restored.shard.member("a-0").has_taken_part = true;
    assert_eq!([at(&mut restored, HOURS, 1), at(&mut restored, HOURS + 1, 2)], ["nothing"; 2]);
}

#[test]
fn an_instance_that_accepts_no_connections_is_first_restarted() {
    let silent = |shard: &mut ShardState| shard.stop("a-0");
    let expected = "60: restart a-0, 121: rewind a-0, 421: rewind a-0, 660: restart a-0";
    assert_eq!(lost(silent).during(0..700), expected);
    assert_eq!(recreatable(silent).during(0..500), "60: restart a-0, 121: rewind a-0, 481: recreate a-0");
}

#[test]
fn a_restart_that_has_helped_does_not_delay_the_next_repair() {
    let mut passes = lost(|shard| shard.stop("a-0"));
    assert_eq!(passes.during(0..70), "60: restart a-0");
    *passes.shard.member("a-0") = shard().member("a-0").clone();
    assert_eq!(passes.during(70..130), "");
    passes.shard.stop("a-0");
    passes.shard.unlead();
    assert_eq!(passes.during(130..200), "190: restart a-0");
}

#[test]
fn a_new_instance_is_restarted_if_postgresql_does_not_start_after_its_first_copy() {
    let mut passes = lost(|shard| {
        shard.crash("a-0");
        (shard.member("a-0").has_taken_part, shard.member("a-0").in_cohort) = (false, false);
    });
    assert_eq!(passes.during(0..1000), "");
    passes.shard.stop("a-0");
    assert_eq!(passes.during(1000..1700), "1060: restart a-0, 1660: restart a-0");
    passes.shard.member("a-0").abandoned = true;
    assert!(!passes.during(1700..2400).contains("restart"));
}

#[test]
fn stopped_instances_without_a_primary_are_restarted_in_turn() {
    let stopped = |change: Change| {
        Passes::new(shard(), |shard| {
            shard.stop("a-0");
            shard.stop("a-1");
            shard.detach("b-0");
            (shard.roles.primary, shard.roles.serving_writes) = (None, Truth::False);
            change(shard);
        })
    };
    let in_turn = "60: restart a-0, 120: restart a-1, 660: restart a-0";
    let unseen = |change: Change| {
        let mut passes = stopped(change);
        passes.shard.roles.unseen.push("pooler c-0".to_owned());
        passes.during(0..700)
    };
    assert_eq!(stopped(|_| {}).during(0..700), in_turn);
    assert_eq!(stopped(|shard| shard.named("b-0").terminating = true).during(0..700), "");
    // The one that does not answer may be the primary, unless a running standby follows nobody.
    assert_eq!(unseen(|_| {}), in_turn);
    assert_eq!(unseen(|shard| shard.member("b-0").role = None), "");
    assert_eq!(unseen(|shard| shard.member("b-0").streaming = true), "");
}

#[test]
fn a_volume_is_recreated_if_two_other_copies_exist() {
    const RECREATED: &str = "60: rewind a-0, 420: recreate a-0";
    const REWOUND: &str = "60: rewind a-0, 360: rewind a-0";
    let one_cell = |shard: &mut ShardState| {
        (shard.durability, shard.named("b-0").cell) = (DurabilityPolicy::MultiCellAtLeast2, "a".to_owned());
    };
    let cases: [(&str, Change, &str); 8] = [
        ("all is well", |_| {}, RECREATED),
        (
            "the copies are in two cells",
            |shard| shard.durability = DurabilityPolicy::MultiCellAtLeast2,
            RECREATED,
        ),
        (
            "it has left the cohort in an earlier attempt",
            |shard| shard.member("a-0").in_cohort = false,
            RECREATED,
        ),
        ("the user does not allow it", |shard| shard.may_recreate = false, REWOUND),
        ("the other copy does not count", |shard| shard.member("b-0").in_cohort = false, REWOUND),
        ("both copies are in one cell", one_cell, REWOUND),
        ("the backups were not listed", |shard| shard.backups.restorable = None, "60: rewind a-0"),
        (
            "no backup exists",
            |shard| shard.backups.restorable = Some(Err(String::new())),
            "60: rewind a-0, 420: keep a-0",
        ),
    ];
    for (why, change, expected) in cases {
        assert_eq!(recreatable(change).during(0..450), expected, "{why}");
    }
}

#[test]
fn one_bad_observation_restarts_the_countdown_for_a_volume() {
    let interruptions: [Change; 3] = [
        ShardState::unlead,
        |shard| shard.is_paused = true,
        |shard| shard.backups.restorable = Some(Err(String::new())),
    ];
    for interruption in interruptions {
        let mut passes = recreatable(|_| {});
        assert_eq!(passes.during(0..420), "60: rewind a-0");
        let needs_backup =
            |passes: &Passes, second| passes.memory.needs_backup(Moment(Duration::from_secs(second)));
        assert!(!needs_backup(&passes, 419) && needs_backup(&passes, 420));
        let sound = passes.shard.clone();
        interruption(&mut passes.shard);
        passes.at(420);
        passes.shard = sound;
        assert_eq!(passes.during(421..730), "721: recreate a-0");
    }
}

#[test]
fn a_short_doubt_only_delays_the_deletion_of_a_volume() {
    const BUSY: Change = |shard| (shard.member("b-0").unsure, shard.member("b-0").streaming) = (true, false);
    let cases: [(&str, Change, u64, &str); 5] = [
        ("a pooler is busy", BUSY, 20, "430: recreate a-0"),
        (
            "a pooler is silent",
            |shard| shard.roles.unseen.push("pooler a-0".to_owned()),
            20,
            "430: recreate a-0",
        ),
        (
            "a copy is not proven",
            |shard| (shard.member("b-0").unsure, shard.member("b-0").in_cohort) = (true, false),
            20,
            "430: recreate a-0",
        ),
        ("it is busy for long", BUSY, 40, "750: recreate a-0"),
        (
            "its probe fails too",
            |shard| {
                BUSY(shard);
                shard.named("b-0").serving = false;
            },
            20,
            "730: recreate a-0",
        ),
    ];
    for (why, doubt, seconds, expected) in cases {
        let mut passes = recreatable(|_| {});
        assert_eq!(passes.during(0..410), "60: rewind a-0");
        let sound = passes.shard.clone();
        doubt(&mut passes.shard);
        assert_eq!(passes.during(410..410 + seconds), "", "{why}");
        passes.shard = sound;
        let actions = passes.during(410 + seconds..760);
        assert_eq!(actions.split(", ").next(), Some(expected), "{why}");
    }
}

#[test]
fn a_person_is_asked_to_delete_a_volume_only_while_that_is_safe() {
    let cases: [(&str, Change, Option<&str>); 10] = [
        ("the rewind has not helped", |_| {}, Some("a-0")),
        ("it has helped", |shard| shard.member("a-0").streaming = true, None),
        ("the operator may delete it", |shard| shard.may_recreate = true, None),
        ("nobody serves", ShardState::unlead, None),
        ("the other copy does not count", |shard| shard.member("b-0").in_cohort = false, None),
        ("the backups were not listed", |shard| shard.backups.restorable = None, None),
        ("none is complete", |shard| shard.backups.restorable = Some(Err(String::new())), None),
        ("a backup is needed", |shard| shard.backups.is_urgent = true, None),
        ("the backups move", |shard| shard.backups.is_moving = true, None),
        ("a restore would follow another timeline", |shard| shard.backups.is_misled = true, None),
    ];
    for (why, change, expected) in cases {
        let mut passes = lost(|shard| shard.backups.restorable = Some(Ok(())));
        assert_eq!(passes.during(0..119), "60: rewind a-0");
        assert_eq!(passes.at(119).beyond_repair, None);
        change(&mut passes.shard);
        assert_eq!(passes.at(120).beyond_repair.as_deref(), expected, "{why}");
    }
}
