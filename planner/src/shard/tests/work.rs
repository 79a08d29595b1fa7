//! Tests the long steps of `a-0`, and the restore of its data in place.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use multigres_crds::v1alpha1::Switchover;

use super::*;

/// The first action, if the pod reports its work every five seconds.
fn first_action(change: Change, work: impl Fn(i64) -> Work) -> String {
    let mut passes = Passes::new(shard(), |shard| {
        (shard.may_recreate, shard.backups.restorable) = (true, Some(Ok(())));
        shard.stop("a-0");
        change(shard);
    });
    let action = (5..30_000_u32).step_by(5).find_map(|second| {
        passes.memory.note_work("a-0", work(second.into()), Moment(Duration::from_secs(second.into())));
        Some(format!("{second}: {}", in_words(&passes.at(second.into()).action?)))
    });
    action.unwrap_or_default()
}

#[test]
fn a_step_is_interrupted_only_a_minute_after_its_last_progress() {
    let cases: [(Change, &str); 5] = [
        (|_| {}, "restart"),
        (ShardState::unlead, "restart"),
        (|shard| shard.member("a-0").has_taken_part = false, "restart"),
        (|shard| shard.member("a-0").is_locked_up = true, "restart"),
        (
            |shard| {
                shard.roles.members.remove("a-0");
                shard.outdate();
            },
            "delete",
        ),
    ];
    for (change, remedy) in cases {
        let action = first_action(change, |second| Work::Measured { step: 1, mark: second.min(25_000) });
        assert_eq!(action, format!("25060: {remedy} a-0"));
    }
}

#[test]
fn steps_that_lead_nowhere_are_not_awaited_forever() {
    assert_eq!(first_action(|_| {}, |step| Work::Measured { step, mark: 0 }), "65: restart a-0");
    assert_eq!(first_action(|_| {}, |step| Work::Measured { step, mark: 1 }), "110: restart a-0");
    assert_eq!(first_action(|_| {}, |_| Work::Unmeasured), "21660: restart a-0");
    let crashes = |second| if second % 15 == 0 { Work::Idle } else { Work::Unmeasured };
    assert_eq!(first_action(|_| {}, crashes), "205: restart a-0");
    let succeeds_at =
        |last: i64, second: i64| Work::Measured { step: second.min(last), mark: (second - last).max(1) };
    assert_eq!(first_action(|_| {}, |second| succeeds_at(70, second)), "", "the last attempt gets further");
    let after_a_long_one = |second: i64| match second {
        ..1200 => Work::Measured { step: 1, mark: second },
        _ => succeeds_at(1280, second),
    };
    assert_eq!(first_action(|_| {}, after_a_long_one), "", "one long recovery sets no standard");
    let flickers = |second| if second % 10 == 0 { Work::Unmeasured } else { Work::Idle };
    assert_eq!(first_action(|_| {}, flickers), "65: restart a-0");
}

#[test]
fn no_pod_is_ended_for_a_full_volume_unless_another_can_lead() {
    let stopped: Change = |shard| shard.stop("a-0");
    let refusing: Change = |shard| {
        let primary = shard.roles.primary.clone().unwrap();
        shard.member(&primary).hidden_fault = Some(HiddenFault::FullVolume);
        shard.roles.serving_writes = Truth::False;
    };
    let all: Vec<String> = shard().pods.into_iter().map(|pod| pod.name).collect();
    for (change, spared, ends) in
        [(stopped, "", false), (stopped, "a-0", true), (refusing, "", false), (refusing, "a-0", true)]
    {
        let mut passes = Passes::new(shard(), change);
        passes.shard.full_volumes = all.iter().filter(|pod| *pod != spared).cloned().collect();
        let has_ended = (1..60).any(|pass| matches!(passes.at(pass * 5).action, Some(Action::End { .. })));
        assert_eq!(has_ended, ends, "all but {spared:?} are full");
    }
}

#[test]
fn an_instance_has_a_minute_to_start_once_its_volume_has_room() {
    let cases: [Change; 3] = [|_| {}, ShardState::unlead, |shard| shard.member("a-0").has_taken_part = false];
    for change in cases {
        let mut passes = Passes::new(shard(), |shard| {
            shard.stop("a-0");
            change(shard);
        });
        let ended = (5..900).step_by(5).find(|second| {
            passes.shard.full_volumes = (*second < 300).then(|| "a-0".to_owned()).into_iter().collect();
            matches!(passes.at(*second).action, Some(Action::End { .. }))
        });
        assert_eq!(ended, Some(360));
    }
}

#[test]
fn a_stopped_instance_is_not_rewound_while_its_volume_is_full() {
    let mut passes = Passes::new(shard(), |shard| shard.stop("a-0"));
    passes.shard.full_volumes = ["a-0".to_owned()].into();
    assert_eq!(passes.during(0..300), "");
    passes.shard.full_volumes = [].into();
    assert_eq!(passes.during(300..361), "360: restart a-0");
}

#[test]
fn no_pod_is_ended_for_a_failure_that_the_next_one_would_meet() {
    let cases: [Change; 3] = [|_| {}, ShardState::unlead, |shard| shard.member("a-0").has_taken_part = false];
    for (change, lasts) in cases.into_iter().flat_map(|change| [(change, true), (change, false)]) {
        let mut passes = Passes::new(shard(), |shard| {
            shard.stop("a-0");
            change(shard);
        });
        passes.shard.failing.extend(lasts.then(|| "a-0".to_owned()));
        let has_ended = (1..60).any(|pass| matches!(passes.at(pass * 5).action, Some(Action::End { .. })));
        assert_eq!(has_ended, !lasts);
    }
}

#[test]
fn a_standby_may_catch_up_for_days() {
    let mut passes = Passes::new(shard(), |shard| shard.detach("a-0"));
    for hour in 0..72 {
        let member = passes.shard.member("a-0");
        (member.replayed, member.is_behind) = (format!("{hour:X}/0"), true);
        assert_eq!(passes.at(hour * 3600).action, None);
    }
}

fn unrewindable(failures: &[u64], change: Change) -> Passes {
    let mut passes = Passes::new(shard(), |shard| {
        shard.backups.restorable = Some(Ok(()));
        shard.detach("a-0");
        change(shard);
    });
    for second in failures {
        passes.memory.note_unrewindable("a-0", Moment(Duration::from_secs(*second)));
    }
    passes
}

#[test]
fn no_data_may_be_replaced_while_the_consensus_is_lost() {
    let mut passes = unrewindable(&[0, 50], |_| {});
    passes.shard.is_consensus_lost = true;
    assert_eq!((passes.during(0..200).as_str(), passes.memory.replaceable()), ("", None));
    passes.shard.is_consensus_lost = false;
    assert_eq!(passes.during(200..206), "205: restart a-0");
}

#[test]
fn data_is_restored_in_place_only_beside_a_backup_and_two_copies() {
    let obstacles: [Change; 5] = [
        |shard| shard.backups.restorable = Some(Err("it is lost".to_owned())),
        |shard| shard.backups.is_urgent = true,
        |shard| shard.member("b-0").in_cohort = false,
        |shard| shard.member("a-0").streaming = true,
        ShardState::unlead,
    ];
    for obstacle in obstacles {
        let mut passes = unrewindable(&[0, 50], obstacle);
        assert!(!passes.during(0..200).contains("restart") && passes.memory.replaceable().is_none());

        let mut passes = unrewindable(&[0, 50], |_| {});
        assert_eq!(passes.during(0..200), "65: restart a-0, 126: rewind a-0");
        assert_eq!(passes.memory.replaceable(), Some("a-0"));
        obstacle(&mut passes.shard);
        passes.at(200);
        assert_eq!(passes.memory.replaceable(), None, "the permission ends");
    }
    let delays: [Change; 2] =
        [|shard| shard.backups.restorable = None, |shard| shard.backups.backlog = Some(17)];
    for delay in delays {
        assert!(!unrewindable(&[0, 50], delay).during(0..200).contains("restart"));
    }
    let mut passes = unrewindable(&[0, 50], |_| {});
    passes.during(0..70);
    passes.shard.backups.restorable = None;
    passes.at(70);
    assert_eq!(passes.memory.replaceable(), Some("a-0"), "the next pod does not wait for another survey");
    assert_eq!(unrewindable(&[0, 20], |_| {}).during(0..200), "60: rewind a-0", "after one failure");
}

#[test]
fn postponed_handovers_lead_to_no_eviction() {
    let mut passes = Passes::new(shard(), |shard| shard.named("a-1").outdated = Some(Outdated::Template));
    for minute in 0..9 {
        assert_eq!(summary(&passes.at(minute * 60)), "hand over to a-0");
        passes.memory.note_postponed_handover();
    }
}

#[test]
fn a_request_outlasts_its_checkpoint() {
    for (is_postponed, has_ended) in [(true, false), (false, true)] {
        let mut passes = Passes::new(shard(), |shard| {
            shard.handovers.request =
                Some(Switchover { at: Time(shard.time), from: "a-1".to_owned(), to: None });
        });
        assert_eq!(summary(&passes.at(0)), "hand over to a-0");
        if is_postponed {
            passes.memory.note_postponed_handover();
        }
        passes.shard.time += Duration::from_mins(10);
        assert_eq!(passes.at(600).switchover.unwrap().has_ended, has_ended);
    }
}
